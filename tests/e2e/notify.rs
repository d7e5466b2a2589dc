//! What a server tells its service manager.

use std::os::unix::net::UnixDatagram;
use std::process::{Command, Output};

use ipledger_tests::program::{PATIENCE, Server, serve};

fn manager() -> (UnixDatagram, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let socket = UnixDatagram::bind(folder.path().join("notify")).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    (socket, folder)
}

fn managed<'a>(command: &'a mut Command, folder: &tempfile::TempDir) -> &'a mut Command {
    command
        .env("NOTIFY_SOCKET", folder.path().join("notify"))
        .arg("--db")
        .arg(folder.path().join("l.db"))
}

fn next(socket: &UnixDatagram) -> Option<String> {
    let mut message = [0; 64];
    let length = socket.recv(&mut message).ok()?;
    Some(String::from_utf8_lossy(&message[..length]).into_owned())
}

#[test]
fn a_server_says_when_it_is_ready_and_when_it_stops() {
    let (socket, folder) = manager();
    let server = Server::start_with(|command| {
        managed(command, &folder);
    });
    assert_eq!(next(&socket).unwrap(), "READY=1\n");
    assert!(server.stop().success());
    assert_eq!(next(&socket).unwrap(), "STOPPING=1\n");
}

#[test]
fn a_server_that_cannot_open_its_ledger_never_says_that_it_is_ready() {
    let (socket, folder) = manager();
    std::fs::write(folder.path().join("l.db"), "no ledger".repeat(100)).unwrap();
    let Output { status, .. } = managed(&mut serve(0), &folder).output().unwrap();
    assert_eq!(status.code(), Some(8));
    socket.set_nonblocking(true).unwrap();
    assert_eq!(next(&socket), None);
}
