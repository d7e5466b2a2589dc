//! Writes a plan: addresses, then classes, then claims.
//!
//! # Guarantees
//! * A new class appears only when all its addresses in use are recorded, so no waiting claim gets one of them.
//! * A claim appears only when the core has seen the addresses that name it, so it gets no others.
//! * Each write is a create or a compare-and-swap. After a failure, the same import plans the rest.

use std::time::Duration;

use futures::stream::{self, StreamExt};
use ipledger_core::api::{
    AddressPhase, IPAddress, IPAddressClaim, IPAddressClass, IPAddressSpec, Key, ObjectMeta,
    ReclaimPolicy, Resource, ResourceSpec, names,
};
use ipledger_core::net::IpRange;
use ipledger_drivers::range;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::classes::Class;
use super::model::{DESCRIPTION, Place, Use, shortened};
use super::plan::{Ledger, Plan, Step};
use crate::cli::apply::POLL;
use crate::cli::claim::family_of;
use crate::cli::client::{Client, ClientError};
use crate::cli::exit::{CliError, about};
use crate::cli::import::Progress;
use crate::cli::output::Terminal;
use crate::cli::reserve::{Purpose, reserve};

/// Requests in flight. The store commits concurrent writes together, and shares its time with the binding core, which has 128.
const AT_ONCE: usize = 256;
/// The pause after a request that was one too many.
const BACK_OFF: Duration = Duration::from_secs(1);
/// How long the core may take to catch up with the addresses, and the server to accept a request.
const CATCH_UP: Duration = Duration::from_secs(300);
const DESCRIPTION_BYTES: usize = 4_096;
const GO_ON: &str = "what is imported so far stays, and the same command continues from there";

pub(super) async fn write(
    client: &Client,
    plan: &Plan,
    ledger: &Ledger,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    // Each request in flight has a connection, and some systems allow a process 256 files.
    let _ = rlimit::increase_nofile_limit(4 * AT_ONCE as u64);
    let addresses = plan.steps.iter().filter(|step| step.writes_address);
    let claims = plan.claims();
    let total = addresses.clone().count() + plan.classes.len() + claims.len();
    let mut writer = Writer {
        client,
        progress: Progress::new(total, terminal),
        done: 0,
    };
    let work = async {
        let addresses = addresses.map(|step| (&step.entry.at, address(step, ledger)));
        let newest = writer.all(addresses).await?;
        let classes = plan.classes.iter();
        let classes = classes.map(|(name, new)| (&new.at, class(name, new)));
        writer.all(classes).await?;
        // An import that was cut off may have written them a moment ago.
        let earlier = || {
            ledger
                .addresses
                .values()
                .max_by_key(|a| a.metadata.resource_version)
        };
        if !claims.is_empty()
            && let Some(newest) = newest.as_ref().or_else(earlier)
        {
            seen_by_core(client, newest).await?;
        }
        let claims = claims.iter().filter_map(|(key, steps)| claim(key, steps));
        writer.all(claims).await
    };
    let result = work.await;
    writer.progress.end();
    result
        .map(drop)
        .map_err(|e| CliError::Ledger(e.exit(), format!("{e}; {GO_ON}")))
}

struct Writer<'a> {
    client: &'a Client,
    progress: Progress<'a>,
    done: usize,
}

impl Writer<'_> {
    /// Writes the objects, and returns the one that the store took last.
    async fn all<S: ResourceSpec>(
        &mut self,
        objects: impl Iterator<Item = (&Place, Resource<S>)>,
    ) -> Result<Option<Resource<S>>, CliError> {
        let client = self.client;
        let writes = stream::iter(objects).map(|(at, object)| async move {
            put(client, &object).await.map_err(|error| {
                let error = about(&object.key(), error);
                CliError::Ledger(error.exit(), format!("{at}: {error}"))
            })
        });
        let (mut writes, mut newest) = (writes.buffer_unordered(AT_ONCE), None);
        while let Some(written) = writes.next().await {
            newest = [written?]
                .into_iter()
                .chain(newest)
                .max_by_key(|object| object.metadata.resource_version);
            self.done += 1;
            self.progress.show(self.done);
        }
        Ok(newest)
    }
}

/// Creates or replaces an object. A server that finds the requests too many has written nothing, and is asked again.
async fn put<S: ResourceSpec>(
    client: &Client,
    object: &Resource<S>,
) -> Result<Resource<S>, ClientError> {
    let end = Instant::now() + CATCH_UP;
    loop {
        let written = match object.uid() {
            "" => client.create_as(object).await,
            _ => client.replace_as(object).await,
        };
        match written {
            Err(e) if e.code() == 429 && Instant::now() < end => sleep(BACK_OFF).await,
            written => return written,
        }
    }
}

/// Waits until the core has answered this write with a status. Its watch is ordered, so it knows all earlier ones then.
async fn seen_by_core(client: &Client, written: &IPAddress) -> Result<(), CliError> {
    let end = Instant::now() + CATCH_UP;
    while let Some(address) = client.find_as::<IPAddressSpec>(&written.key()).await? {
        let is_taken = address.spec.claim_ref.is_some() || !address.spec.in_use_by.is_empty();
        let is_stale = is_taken && address.phase() == Some(AddressPhase::Available);
        if address.phase().is_some() && !is_stale {
            break;
        }
        if Instant::now() > end {
            return Err(CliError::TimeOut(
                "the binding core does not look at the new addresses; check that it runs"
                    .to_owned(),
            ));
        }
        sleep(POLL).await;
    }
    Ok(())
}

fn address(step: &Step, ledger: &Ledger) -> IPAddress {
    let entry = &step.entry;
    let mut address = ledger.address(entry.ip).cloned().unwrap_or_default();
    address.metadata.name = entry.ip.object_name();
    address.spec.address = entry.ip.to_string();
    address.spec.class_name.clone_from(&step.class);
    // The core would add it with a write of its own.
    address.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    let purpose = match entry.used.claim() {
        Some(claim) => Purpose::Claim(claim.clone()),
        None => Purpose::Outside(entry.user().to_owned()),
    };
    reserve(&mut address, &purpose);
    match entry.used {
        // Releasing the claim is to free the address.
        Use::Claim(_) => drop(address.metadata.annotations.remove(names::RESERVED)),
        Use::Reserved(_) => describe(&mut address.metadata, &entry.description),
        Use::Outside => {}
    }
    address
}

fn class(name: &str, new: &Class) -> IPAddressClass {
    let mut class = IPAddressClass::named("", name);
    describe(&mut class.metadata, &new.description);
    range::NAME.clone_into(&mut class.spec.provisioner);
    class.spec.reclaim_policy = ReclaimPolicy::Delete;
    class.spec.parameters = Some(json!({
        "addresses": Vec::from_iter(new.listed.iter().map(IpRange::to_string)),
        "exclude": Vec::from_iter(new.excluded().ranges().map(|range| range.to_string())),
    }));
    class
}

fn claim<'a>(key: &Key, steps: &[&'a Step]) -> Option<(&'a Place, IPAddressClaim)> {
    let first = steps.first()?;
    let mut claim = IPAddressClaim::named(&key.namespace, &key.name);
    describe(&mut claim.metadata, &first.entry.description);
    claim.spec.family = family_of(steps.iter().map(|step| step.entry.ip));
    // A claim without a class takes the addresses that name it from any class.
    if steps.iter().all(|step| step.class == first.class) {
        claim.spec.class_name.clone_from(&first.class);
    }
    Some((&first.entry.at, claim))
}

fn describe(metadata: &mut ObjectMeta, description: &str) {
    if !description.is_empty() {
        metadata.annotations.insert(
            DESCRIPTION.to_owned(),
            shortened(description, DESCRIPTION_BYTES).to_owned(),
        );
    }
}
