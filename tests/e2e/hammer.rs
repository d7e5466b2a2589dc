//! `ipledger hammer` with the program that is shipped.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::tempdir;

use ipledger_tests::program::{binary, signal, wait_for};

use crate::commands::Said;

/// A small race whose throw-away ledger is in this folder.
fn hammer(folder: &Path, seconds: &str) -> Command {
    let mut command = Command::new(binary());
    command.args(["hammer", "--nodes", "6", "--clients", "6", "--servers", "2"]);
    command.args(["--seed", "7", "--seconds", seconds]);
    command.env("TMPDIR", folder);
    command
}

fn assert_nothing_is_left(folder: &Path) {
    let left: Vec<_> = folder.read_dir().unwrap().collect();
    assert!(left.is_empty(), "{left:?}");
    let folder = folder.to_str().unwrap();
    for process in Path::new("/proc").read_dir().unwrap().flatten() {
        let command = std::fs::read(process.path().join("cmdline")).unwrap_or_default();
        let command = String::from_utf8_lossy(&command);
        assert!(!command.contains(folder), "{command} is still running");
    }
}

#[test]
fn servers_that_are_killed_in_a_race_for_addresses_give_none_twice() {
    let folder = tempdir().unwrap();
    let said = Said::of(&hammer(folder.path(), "4").output().unwrap());
    assert_eq!(said.code, Some(0), "{said:?}");
    let lines: Vec<&str> = said.out.lines().collect();
    assert!(
        lines[0].starts_with("seed 7: 6 callers on 6 nodes"),
        "{said:?}"
    );
    assert!(!lines[1].contains(" 0 servers killed"), "{said:?}");
    assert_eq!(lines[2], "the ledger says what the callers hold");
    assert!(lines[3].starts_with("the file has grown to "), "{said:?}");
    assert_nothing_is_left(folder.path());
}

#[test]
fn a_race_that_is_interrupted_ends_with_all_its_servers() {
    let folder = tempdir().unwrap();
    let mut race = hammer(folder.path(), "3600");
    let mut race = race.stdout(Stdio::piped()).spawn().unwrap();
    let mut line = String::new();
    let output = race.stdout.as_mut().unwrap();
    BufReader::new(output).read_line(&mut line).unwrap();
    let files = || folder.path().read_dir().unwrap().flatten();
    wait_for("a ledger is there", || {
        files().any(|file| file.path().join("hammer.db").exists())
    });
    signal(race.id(), "INT");
    assert_eq!(race.wait().unwrap().code(), Some(130));
    assert_nothing_is_left(folder.path());
}
