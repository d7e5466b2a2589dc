//! Shell completions, man pages and the command reference, all from the definition of the command line.

use std::fmt::Write;
use std::path::Path;

use clap::{Command, CommandFactory};
use clap_complete::Shell;

use super::args::Cli;
use super::exit::CliError;
use super::output::Terminal;

const HEAD: &str = "\
# Commands

Generated from the program: `cargo run --all-features -- manual >docs/commands.md`. The package has the same text as man pages.
The options of `ipledger` itself go with every command that asks a server. The [guide](guide.md#the-server) has the exit codes.
";

pub(super) fn completions(shell: Shell, terminal: &mut Terminal) -> Result<(), CliError> {
    // The generator panics when it cannot write, so it gets a buffer.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "ipledger", &mut script);
    terminal.print(&String::from_utf8_lossy(&script))
}

/// Writes a man page for each command into the folder; without one, prints the reference as Markdown.
pub(super) fn run(man: Option<&Path>, terminal: &mut Terminal) -> Result<(), CliError> {
    if let Some(folder) = man {
        let written = std::fs::create_dir_all(folder)
            .and_then(|()| clap_mangen::generate_to(Cli::command(), folder));
        return written.map_err(|e| {
            CliError::Usage(format!("{}: {e}; choose another folder", folder.display()))
        });
    }
    let mut text = HEAD.to_owned();
    section(&Cli::command(), "ipledger", &mut text);
    terminal.print(&text)
}

fn section(command: &Command, path: &str, text: &mut String) {
    // Taken out of its parent, a command does not repeat the global options. Some refer to `--server`, though.
    let mut alone = command
        .clone()
        .bin_name(path)
        .disable_help_subcommand(true)
        .disable_help_flag(true);
    if alone.get_arguments().all(|arg| arg.get_id() != "server") {
        alone = alone.arg(clap::Arg::new("server").long("server").hide(true));
    }
    let help = alone.term_width(0).render_help().to_string();
    let help = Vec::from_iter(help.lines().map(str::trim_end)).join("\n");
    let _ = write!(text, "\n## {path}\n\n```text\n{help}\n```\n");
    for inner in command
        .get_subcommands()
        .filter(|inner| !inner.is_hide_set())
    {
        section(inner, &format!("{path} {}", inner.get_name()), text);
    }
}
