//! `ipledger serve`: starts the server, applies manifests through its own API, shows what becomes
//! of their claims, and serves until it is told to stop.

use std::collections::BTreeSet;
use std::path::PathBuf;

use ipledger_core::api::Kind;
use sd_notify::NotifyState;
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::client::{Client, ClientError};
use super::exit::{CliError, Exit};
use super::manifest::{self, Check, Document};
use super::output::Terminal;
use super::{apply, live};
use crate::serve::{ServeError, ServeOptions, Server};

/// Serves until a signal. With errors in the manifests nothing is started or written.
///
/// # Errors
/// A manifest is wrong, the server cannot start, or a part of it failed. After a stop: that some
/// of the manifests' objects were refused, or not applied yet.
pub(super) async fn run(
    options: ServeOptions,
    manifests: &[PathBuf],
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    // Whoever holds the output up must not hold up the signals.
    terminal.detach();
    let documents = check(manifests, namespace, terminal)?;
    let mut signals = Signals::new()?;
    let mut server = Server::start(&options).await?;
    let client = client(&server)?;
    let announce = format!(
        "serving {} from {}; ctrl-C stops",
        client.server(),
        options.ledger
    );
    // How applying ended; `None` while it goes on.
    let mut applied = documents.is_empty().then_some(Exit::Ok);
    let ready = server.ready();
    let front = async {
        applied = Some(apply_documents(&client, &documents, terminal).await);
        if let Err(error) = present(&client, &documents, terminal).await {
            terminal.error(&error);
        }
        terminal.warnings(&client);
        // That nobody reads the output is no reason not to serve.
        let _ = terminal.line(&announce);
        ready.await;
        notify(NotifyState::Ready);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        biased;
        () = signals.next() => {}
        error = server.failed() => return Err(error.into()),
        () = front => {}
    }
    notify(NotifyState::Stopping);
    tokio::select! {
        biased;
        () = signals.next() => return Err(CliError::Reported(Exit::Interrupted)),
        result = server.stop() => result?,
    }
    match applied {
        Some(Exit::Ok) => Ok(()),
        Some(exit) => Err(CliError::Reported(exit)),
        None => {
            terminal.warn("stopped before all objects of the manifests were applied");
            Err(CliError::Reported(Exit::Other))
        }
    }
}

/// Tells the service manager, if one has started this process.
fn notify(state: NotifyState<'_>) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!("the service manager cannot be reached at NOTIFY_SOCKET: {error}");
    }
}

/// A client of this server, for its owner.
pub(super) fn client(server: &Server) -> Result<Client, ClientError> {
    match server.kubeconfig() {
        Some(file) => Client::signed_in(&file, None, None),
        None => Client::new(&server.url()),
    }
}

/// The documents of all manifests, if there is no error in any.
pub(super) fn check(
    manifests: &[PathBuf],
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<Vec<Document>, CliError> {
    let (documents, checked) = manifest::usable(manifests, namespace, Check::Creation, terminal);
    checked?;
    manifest::note_ignored(&documents, terminal);
    Ok(documents)
}

/// Applies the documents and returns the exit code for the end of the process.
pub(super) async fn apply_documents(
    client: &Client,
    documents: &[Document],
    terminal: &mut Terminal,
) -> Exit {
    match apply::apply_all(client, documents, false, terminal).await {
        // That nobody reads the reports is no reason not to serve.
        Ok(()) | Err(CliError::Output(_)) => Exit::Ok,
        Err(error) => {
            terminal.error(&error);
            terminal.warn(&format!(
                "some objects of the manifests were refused (see above); the server goes on \
                 without them and ends with exit code {} when it is stopped",
                error.exit() as u8
            ));
            error.exit()
        }
    }
}

/// Shows the claims of the documents until they are settled.
async fn present(
    client: &Client,
    documents: &[Document],
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let keys = documents.iter().map(|d| d.object.key());
    let claims = BTreeSet::from_iter(keys.filter(|key| key.kind == Kind::IPAddressClaim));
    if claims.is_empty() {
        return Ok(());
    }
    terminal.print("\n")?;
    live::show(client, claims, terminal).await?;
    terminal.print("\n")
}

/// What tells a process to stop.
pub(super) struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    pub(super) fn new() -> Result<Signals, ServeError> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate()).map_err(ServeError::Signals)?,
            interrupt: signal(SignalKind::interrupt()).map_err(ServeError::Signals)?,
        })
    }

    /// Returns at the next one.
    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }
}
