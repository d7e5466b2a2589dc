//! A server of this program as a process of its own, on a ledger that is thrown away.

use std::ffi::OsString;
use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};

use super::LOG_ENV;
use super::exit::CliError;
use crate::ledger::{EtcdLocation, Location};

/// The process ends with this value.
pub(super) struct Served {
    process: Child,
    /// Kept open: the server may have more to say.
    _output: Option<BufReader<ChildStdout>>,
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
        let mut process = command.spawn()?;
        let output = process.stdout.take().map(BufReader::new);
        let mut server = Served {
            process,
            _output: None,
            url: String::new(),
        };
        let first_line = tokio::task::spawn_blocking(move || {
            let (mut output, mut line) = (output, String::new());
            let read = output.as_mut().map(|output| output.read_line(&mut line));
            read.transpose().map(|_| (output, line))
        });
        let line;
        (server._output, line) = first_line.await.map_err(std::io::Error::other)??;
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
    let serve = OsString::from("serve");
    [serve].into_iter().chain(arguments(ledger)).collect()
}

/// The options of `serve` that name a ledger.
fn arguments(ledger: &Location) -> Vec<OsString> {
    let EtcdLocation {
        url,
        ca,
        identity,
        user,
        password_file,
    } = match ledger {
        Location::File(file) => return vec!["--db".into(), file.into()],
        Location::Etcd(etcd) => etcd,
    };
    let identity = identity.as_ref();
    let options: [(&str, Option<OsString>); 6] = [
        ("--store", Some(url.into())),
        ("--store-ca", ca.as_ref().map(Into::into)),
        ("--store-cert", identity.map(|(own, _)| own.into())),
        ("--store-key", identity.map(|(_, key)| key.into())),
        ("--store-user", user.as_ref().map(Into::into)),
        (
            "--store-password-file",
            password_file.as_ref().map(Into::into),
        ),
    ];
    let given = options
        .into_iter()
        .filter_map(|(name, value)| Some([name.into(), value?]));
    given.flatten().collect()
}
