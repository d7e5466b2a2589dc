//! `ipledger apply`: make objects as manifests say. The server merges them (server-side apply).

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::stream::{self, StreamExt};
use ipledger_core::api::{Kind, Object, names};
use ipledger_drivers::range;
use tokio::time::{Instant, sleep};

use super::args::ApplyArgs;
use super::client::{Client, ClientError};
use super::exit::{CliError, Exit, Failures, about, client_exit};
use super::manifest::{self, Check, Document};
use super::output::{Terminal, key_name};
use super::printed::{to_apply, without_server_fields};

/// A write that loses that many races in a row is given up.
pub(super) const RACES: usize = 8;
/// How long an object of the same name that is being deleted gets to go.
pub(super) const FAREWELL: Duration = Duration::from_secs(5);
/// Objects of one kind that are applied at the same time.
const AT_ONCE: usize = 16;
pub(super) const POLL: Duration = Duration::from_millis(50);

/// Applies the manifests of these files. Documents with errors are reported and not sent, the
/// others are applied.
///
/// # Errors
/// Everything was reported; the exit code is that of a manifest error if there was one, else that
/// of the first object that failed.
pub(super) async fn run(
    client: &Client,
    args: &ApplyArgs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let (documents, checked) =
        manifest::usable(&args.filename, namespace, Check::Creation, terminal);
    manifest::note_ignored(&documents, terminal);
    let applied = apply_all(client, &documents, args.dry_run, terminal).await;
    checked.and(applied)
}

/// Applies documents in order, addresses first and claims and Services last, and warns of classes that their drivers will refuse. When the server
/// cannot be reached or refuses the caller, what was not begun yet is reported as not tried.
///
/// # Errors
/// Everything was reported; the exit code is that of the first object that failed. If none failed,
/// that a report could not be written.
pub(crate) async fn apply_all(
    client: &Client,
    documents: &[Document],
    dry_run: bool,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let mut failures = Failures::default();
    let hopeless = &AtomicBool::new(false);
    let documents = in_order(documents);
    // Objects of one kind do not lean on each other; those of another may.
    for run in documents.chunk_by(|a, b| a.object.kind == b.object.kind) {
        let mut results = stream::iter(run.iter().copied())
            .map(|document| async move {
                if hopeless.load(Ordering::Relaxed) {
                    return (document, None);
                }
                let result = apply_one(client, &document.object, dry_run).await;
                if result.as_ref().is_err_and(stops_all) {
                    hopeless.store(true, Ordering::Relaxed);
                }
                (document, Some(result))
            })
            .buffered(AT_ONCE);
        while let Some((document, result)) = results.next().await {
            let key = document.object.key();
            match result {
                None => terminal.report(&key, "not tried"),
                Some(Ok((outcome, now))) => {
                    let suffix = if dry_run { " (dry run)" } else { "" };
                    terminal.report(&key, &format!("{outcome}{suffix}"));
                    warn_of(&now, terminal);
                }
                Some(Err(error)) => {
                    for error in located(document, error) {
                        failures.add(error, terminal);
                    }
                }
            }
        }
    }
    failures.end(terminal)
}

/// The order in which documents are applied. Addresses come before classes and claims, or a claim could get one from a new
/// range before its document is there.
fn in_order(documents: &[Document]) -> Vec<&Document> {
    let has_addresses = documents.iter().any(|d| d.object.kind == Kind::IPAddress);
    let mut documents: Vec<&Document> = documents.iter().collect();
    documents.sort_by_key(|document| match document.object.kind {
        // An address within a pool needs its reservation. Otherwise one may have to follow a class that shrinks.
        Kind::IPReservation if has_addresses => 0,
        Kind::IPAddress => 1,
        Kind::IPAddressClaim | Kind::Service => 3,
        _ => 2,
    });
    documents
}

/// Whether what stopped one object will stop the others, too.
fn stops_all(error: &ClientError) -> bool {
    matches!(client_exit(error), Exit::Unavailable | Exit::Unauthorised)
}

/// An answer of the server about fields is shown with the lines of the fields.
pub(super) fn located(document: &Document, error: ClientError) -> Vec<CliError> {
    match &error {
        ClientError::Status(status) if status.code == 422 && !status.causes.is_empty() => {
            let causes = status.causes.iter();
            causes
                .map(|cause| CliError::Manifest(document.error(cause)))
                .collect()
        }
        _ => vec![about(&document.object.key(), error)],
    }
}

/// What is being deleted cannot be changed into what the manifest wants, and would be gone soon
/// if it were left alone.
fn still_there(live: &Object) -> ClientError {
    let finalizers = live.metadata.finalizers.join(", ");
    let message =
        format!("is being deleted and waits for {finalizers}; apply again when it is gone");
    ClientError::refusal(409, "Conflict", message)
}

/// What was done to the object, and how it is now.
async fn apply_one(
    client: &Client,
    manifest: &Object,
    dry_run: bool,
) -> Result<(&'static str, Object), ClientError> {
    let key = manifest.key();
    let mut races = 0;
    let end = Instant::now() + if dry_run { Duration::ZERO } else { FAREWELL };
    loop {
        let live = client.find(&key).await?;
        if let Some(live) = live.as_ref().filter(|live| live.metadata.is_deleting()) {
            if Instant::now() >= end {
                return Err(still_there(live));
            }
            sleep(POLL).await;
            continue;
        }
        let Some(mut wanted) = to_apply(manifest, live.as_ref()) else {
            return Ok(("unchanged", manifest.clone()));
        };
        if races == RACES {
            // Others write to it all the time, and the server can retry faster.
            wanted.metadata.resource_version = None;
        }
        let outcome = |now: &Object| match live.as_ref().map(without_server_fields) {
            None => "created",
            Some(before) if before == without_server_fields(now) => "unchanged",
            Some(_) => "configured",
        };
        match client.apply(&wanted, dry_run).await {
            // It has changed between the read and the write, or has gone and is to be created.
            Err(e) if matches!(e.code(), 404 | 409) && races < RACES => races += 1,
            written => return written.map(|now| (outcome(&now), now)),
        }
    }
}

/// Warns if the driver of a class will refuse the class as it is now. Merging a manifest leaves the parameters
/// that somebody else has added.
pub(super) fn warn_of(object: &Object, terminal: &mut Terminal) {
    if let Some(objection) = objection(object) {
        terminal.warn(&format!("{}: {objection}", key_name(&object.key())));
    }
}

/// What the driver of a class will say against its parameters, as far as it can be known here: the
/// API takes them as they are.
fn objection(object: &Object) -> Option<String> {
    let spec = object.fields.get("spec")?;
    if object.kind != Kind::IPAddressClass || spec.get("provisioner")?.as_str()? != range::NAME {
        return None;
    }
    let error = range::Parameters::parse(spec.get("parameters")).err()?;
    Some(format!("{}: {error}", names::reason::INVALID_PARAMETERS))
}
