//! A server of this program as a process of its own, on a ledger that is thrown away.

use std::ffi::OsString;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use super::LOG_ENV;
use super::exit::CliError;
use crate::ledger::Location;

/// The process ends with this value.
pub(super) struct Served {
    process: Child,
    url: String,
}

impl Served {
    /// Starts one with this command on a free port, and returns when it serves.
    pub(super) async fn start(words: &[OsString]) -> Result<Served, CliError> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(words).args(["--listen", "127.0.0.1:0"]);
        if words.first().is_some_and(|word| word == "serve") {
            command.arg("--insecure-dev");
        }
        command.stdout(Stdio::piped());
        if std::env::var_os(LOG_ENV).is_none() {
            // Warnings are about what is done to it.
            command.env(LOG_ENV, "error");
        }
        let mut server = Served {
            process: command.spawn()?,
            url: String::new(),
        };
        let output = server.process.stdout.take();
        let mut output = BufReader::new(output.ok_or_else(|| failed("has no output"))?);
        let first_line = tokio::task::spawn_blocking(move || {
            let mut line = String::new();
            output.read_line(&mut line).map(|_| (output, line))
        });
        let (output, line) = first_line.await.map_err(std::io::Error::other)??;
        // Kept open: the server may have more to say.
        server.process.stdout = Some(output.into_inner());
        let mut words = line.split_whitespace();
        let url = words.find(|word| word.starts_with("http"));
        let url = url.ok_or_else(|| failed("does not say where it serves"))?;
        server.url = url.trim_end_matches(';').to_owned();
        Ok(server)
    }

    /// Where it is asked.
    pub(super) fn url(&self) -> &str {
        &self.url
    }

    /// Its process.
    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        // Its ledger is thrown away: there is nothing to stop in order.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A server under test has failed.
pub(super) fn failed(what: &str) -> CliError {
    CliError::unavailable(format!("the server under test {what}"))
}

/// The command that serves a ledger.
pub(super) fn serve(ledger: &Location) -> Vec<OsString> {
    let etcd = match ledger {
        Location::File(file) => return command(&["serve"], &[("--db", Some(file.into()))]),
        Location::Etcd(etcd) => etcd.clone(),
    };
    let (certificate, key) = etcd.identity.unzip();
    let options = [
        ("--store", Some(etcd.url.into())),
        ("--store-ca", etcd.ca.map(Into::into)),
        ("--store-cert", certificate.map(Into::into)),
        ("--store-key", key.map(Into::into)),
        ("--store-user", etcd.user.map(Into::into)),
        ("--store-password-file", etcd.password_file.map(Into::into)),
    ];
    command(&["serve"], &options)
}

/// These words, and those of the options that have a value.
pub(super) fn command(words: &[&str], options: &[(&str, Option<OsString>)]) -> Vec<OsString> {
    let given = options
        .iter()
        .filter_map(|(name, value)| Some([name.into(), value.clone()?]));
    words
        .iter()
        .map(Into::into)
        .chain(given.flatten())
        .collect()
}
