//! `ipledger delete`.

use std::time::Duration;

use ipledger_core::api::{AddressPhase, IPAddress, Key, Kind, Object};
use ipledger_core::store::Preconditions;
use tokio::time::{Instant, sleep};

use super::args::DeleteArgs;
use super::client::{Client, ClientError};
use super::exit::{CliError, Failures, about};
use super::holder::word;
use super::manifest::{self, Check};
use super::output::{Terminal, key_name, plain_name};
use super::target;

const POLL: Duration = Duration::from_millis(100);

/// Deletes the objects that are named, or those of manifests.
///
/// # Errors
/// A name cannot be one. Else everything was reported; the exit code is that of a manifest error if there was one, else
/// that of the first object that failed.
pub(super) async fn run(
    client: &Client,
    args: DeleteArgs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let (documents, checked) =
        manifest::usable(&args.filename, namespace, Check::Identity, terminal);
    let keys = match &args.kind {
        Some(kind) => target::some("delete", kind, &args.names, namespace)?,
        // What is written last leans on what is written first.
        None => documents.iter().rev().map(|d| d.object.key()).collect(),
    };
    let mut failures = Failures::default();
    let mut marked = Vec::new();
    for key in &keys {
        match client.delete(key, &Preconditions::default()).await {
            Ok(None) => {
                terminal.report(key, "deleted");
                if let Some(text) = left_behind(client, key).await {
                    terminal.warn(&text);
                }
            }
            Ok(Some(object)) if args.wait => marked.push((key, object)),
            Ok(Some(object)) => terminal.report(key, &waiting_for(&object)),
            Err(error) => failures.add(about(key, error), terminal),
        }
    }
    let end = Instant::now() + Duration::from_secs(args.timeout);
    for (key, object) in marked {
        match gone(client, key, &object.metadata.uid, end).await {
            Ok(None) => terminal.report(key, "deleted"),
            Ok(Some(left)) => {
                let message = format!(
                    "{} is still there after {}s: {}",
                    key_name(key),
                    args.timeout,
                    waiting_for(&left)
                );
                failures.add(CliError::TimeOut(message), terminal);
            }
            Err(error) => failures.add(about(key, error), terminal),
        }
    }
    checked.and(failures.end(terminal))
}

/// How many addresses of a deleted class claims still hold; `None` if there are none, or it was no class.
async fn left_behind(client: &Client, key: &Key) -> Option<String> {
    if key.kind != Kind::IPAddressClass {
        return None;
    }
    // The class is deleted, whether or not that can be counted.
    let addresses = client.addresses_of_class(&key.name).await.ok()?;
    let is_held = |address: &&IPAddress| address.phase() == Some(AddressPhase::Bound);
    let class = plain_name(key);
    match addresses.iter().filter(is_held).count() {
        0 => None,
        1 => Some(format!("1 address of {class} stays with its claim")),
        n => Some(format!("{n} addresses of {class} stay with their claims")),
    }
}

/// Why a marked object is still there.
pub(super) fn waiting_for(object: &Object) -> String {
    if let Ok(address) = IPAddress::from_object(object)
        && address.phase() == Some(AddressPhase::Bound)
        && let Some(claim_ref) = &address.spec.claim_ref
    {
        let claim = claim_ref.key();
        return format!(
            "marked for deletion, and still held by {}; it is deleted when you run `ipledger release {}`",
            plain_name(&claim),
            word(&claim)
        );
    }
    if object.kind == Kind::IPPool {
        let name = &object.metadata.name;
        return format!(
            "marked for deletion, and goes with its last block; `ipledger ipam show --pool {name} --blocks` names the \
             nodes that have some"
        );
    }
    format!(
        "marked for deletion, waits for {}",
        object.metadata.finalizers.join(", ")
    )
}

/// Waits until this very object is gone; the object if it is still there at `end`.
pub(super) async fn gone(
    client: &Client,
    key: &Key,
    uid: &str,
    end: Instant,
) -> Result<Option<Object>, ClientError> {
    loop {
        let left = client.find(key).await?.filter(|o| o.metadata.uid == uid);
        if left.is_none() || Instant::now() >= end {
            return Ok(left);
        }
        sleep(POLL).await;
    }
}
