//! A server that is written in Python, from the environment that `tests/tools/build` has installed.

use std::net::TcpStream;
use std::path::Path;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::process::{PAUSE, Process};
use crate::{http, tools};

/// Large applications start slowly on a busy machine, and so do their first answers.
const PATIENCE: Duration = Duration::from_secs(600);

/// A running server.
pub struct Python {
    _process: Process,
    /// `HOST:PORT`.
    pub address: String,
    /// Where its files are.
    pub folder: TempDir,
}

impl Python {
    /// Starts a tool's Python with these variables. `arguments` is given the folder, and port 0 comes last.
    pub fn serve(
        tool: &str,
        variables: &[&str],
        arguments: impl Fn(&str) -> Vec<String>,
    ) -> Python {
        let python = tools::folder(tool)
            .unwrap_or_else(|| panic!("run tests/tools/build {tool}"))
            .join("bin/python");
        let folder = tempfile::tempdir().expect("a folder");
        let mut command: Vec<String> = variables.iter().map(|v| (*v).to_owned()).collect();
        command.push(python.display().to_string());
        command.extend(arguments(&folder.path().display().to_string()));
        command.push("0".to_owned());
        let log = folder.path().join("log");
        let mut process = Process::start(Path::new("/usr/bin/env"), &command, &log);
        let start = Instant::now();
        loop {
            let said = std::fs::read_to_string(&log).unwrap_or_default();
            let listens = said
                .split_once("Running on http://")
                .and_then(|(_, rest)| rest.split_once('\n'));
            if let Some((address, _)) = listens {
                return Python {
                    _process: process,
                    address: address.to_owned(),
                    folder,
                };
            }
            assert!(
                process.is_running() && start.elapsed() < PATIENCE,
                "{tool} does not start:\n{said}"
            );
            std::thread::sleep(PAUSE * 10);
        }
    }

    /// One request with these header lines: status and body.
    pub fn ask(&self, method: &str, path: &str, headers: &str, body: &str) -> (u16, String) {
        let socket = TcpStream::connect(&self.address).expect("the server listens");
        socket.set_read_timeout(Some(PATIENCE)).expect("a time-out");
        http::send(socket, &self.address, headers, method, path, body).expect("the server answers")
    }
}
