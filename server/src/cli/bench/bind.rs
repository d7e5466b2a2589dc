//! `ipledger bench bind`: claims, created by many callers at once, until all are bound.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use clap::ValueEnum;
use futures::StreamExt;
use ipledger_core::api::{
    AddressPhase, AddressSource, ClaimPhase, Extra, IPAddress, IPAddressClaim, IPAddressClass,
    Kind, Object, ReclaimPolicy, Resource, ResourceSpec,
};
use ipledger_core::net::{Family, Ip};
use serde_json::json;
use tokio::time::Instant;

use super::machine;
use super::place::{Objects, Place, Standalone, counts_at_rest};
use crate::cli::args::BindSize;
use crate::cli::exit::CliError;
use crate::cli::output::Terminal;
use crate::cli::reserve::record;
use crate::serve::Counts;

/// A run that has not come to its end by then is given up.
const PATIENCE: Duration = Duration::from_secs(600);

/// Where the addresses of the claims come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum Source {
    /// The range driver carves them out of a class.
    Range,
    /// They were made by hand before.
    Static,
}

/// Creates claims on a ledger of its own and waits until all are bound; with `tls`, also over TLS with a token, after that.
///
/// # Errors
/// The server cannot start; a request failed; the claims are not all bound in time.
pub(in crate::cli) async fn bind(
    size: BindSize,
    tls: bool,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    bind_on(Arc::new(Standalone::start(false).await?), size, terminal).await?;
    if tls {
        terminal.print("\n")?;
        bind_on(Arc::new(Standalone::start(true).await?), size, terminal).await?;
    }
    Ok(())
}

/// Measures in this place, and closes it: in a Kubernetes cluster, all that was made is deleted in the end.
pub(super) async fn bind_on(
    place: Arc<dyn Place>,
    size: BindSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let report = tokio::time::timeout(PATIENCE, run(size, &place)).await;
    if let Ok(Ok(report)) = &report {
        terminal.print(report)?;
    }
    let closed = place.close().await;
    report.map_err(|_| {
        CliError::TimeOut(format!("not all claims were bound within {PATIENCE:?}"))
    })??;
    closed
}

async fn run(size: BindSize, place: &Arc<dyn Place>) -> Result<String, CliError> {
    let names = place.names();
    let (prefix, (first, length)) = (&names.prefix, names.network);
    let room = (1_u64 << (32 - length)) - 2;
    if u64::from(size.claims) + u64::from(size.spare) > room {
        return Err(CliError::Usage(format!(
            "there are only {room} addresses in {first}/{length}"
        )));
    }
    let (provisioner, asked_for) = match size.addresses {
        Source::Range => (ipledger_drivers::range::NAME, 0),
        Source::Static => ("example.com/none", size.claims),
    };
    let mut class = IPAddressClass::named("", prefix);
    class.spec.provisioner = provisioner.to_owned();
    class.spec.reclaim_policy = ReclaimPolicy::Delete;
    class.spec.parameters = Some(json!({"addresses": [format!("{first}/{length}")]}));
    place.create(&object(&class)?).await?;

    make_addresses(size, asked_for, place).await?;
    // The last writes for these are counted after a watch tells of them.
    let before = counts_at_rest(&**place).await;
    let claims = place.follow(Kind::IPAddressClaim, "Bound").await?;
    let start = Instant::now();
    let (namespace, class) = (names.namespace, prefix.clone());
    let created = create_all(size.claims, (size.callers, size.rate), place, move |n| {
        let mut claim = IPAddressClaim::named(&namespace, &format!("{class}-{n:07}"));
        claim.spec.class_name.clone_from(&class);
        object(&claim)
    });
    let bound = until(claims, size.claims, move |object| {
        let claim = IPAddressClaim::from_object(object).ok()?;
        let is_bound = claim.phase() == Some(ClaimPhase::Bound);
        (is_bound && claim.spec.class_name == *prefix).then_some(claim.metadata.name)
    });
    let (created, bound) = tokio::try_join!(created, bound)?;
    let took = start.elapsed();
    let mut latencies: Vec<Duration> = created
        .iter()
        .filter_map(|(name, sent)| Some(bound.get(name)?.saturating_duration_since(*sent)))
        .collect();
    latencies.sort();
    // The stamp of the last claims comes after they are bound.
    let after = counts_at_rest(&**place).await;
    Ok(table(size, &names.store, took, &latencies, before, after))
}

/// Makes free addresses and waits until all can be bound: those of the claims, and the spare ones, which
/// are of another class.
async fn make_addresses(
    size: BindSize,
    asked_for: u32,
    place: &Arc<dyn Place>,
) -> Result<(), CliError> {
    let count = asked_for + size.spare;
    let addresses = place.follow(Kind::IPAddress, "Available").await?;
    let names = place.names();
    let (first, class) = (u32::from(names.network.0) + 1, names.prefix.clone());
    let made = create_all(count, (size.callers, None), place, move |n| {
        let ip = Ip::from_number(Family::V4, u128::from(first + n));
        let ip = ip.ok_or_else(|| CliError::Usage(format!("there is no address {n}")))?;
        let spare = if n < asked_for { "" } else { "-spare" };
        let mut address = record(ip, &format!("{class}{spare}"));
        address.spec.source = Some(AddressSource {
            from_class: Some(Extra::new()),
            ..AddressSource::default()
        });
        object(&address)
    });
    let available = until(addresses, count, move |object| {
        let address = IPAddress::from_object(object).ok()?;
        let available = address.phase() == Some(AddressPhase::Available);
        let is_ours = address.spec.class_name.starts_with(&names.prefix);
        (available && is_ours).then_some(address.metadata.name)
    });
    tokio::try_join!(made, available)?;
    Ok(())
}

/// Follows until so many objects have come to what is waited for: when each did, by name.
async fn until(
    mut objects: Objects,
    count: u32,
    there: impl Fn(&Object) -> Option<String>,
) -> Result<BTreeMap<String, Instant>, CliError> {
    let mut seen = BTreeMap::new();
    while seen.len() < count as usize {
        let Some(object) = objects.next().await else {
            return Err(CliError::TimeOut("the watch ended early".to_owned()));
        };
        if let Some(name) = there(&object?) {
            seen.entry(name).or_insert_with(Instant::now);
        }
    }
    Ok(seen)
}

/// Creates objects by their number, several callers at once and at most so many a second; when each was
/// sent, by name.
async fn create_all(
    count: u32,
    (callers, rate): (u32, Option<u32>),
    place: &Arc<dyn Place>,
    make: impl Fn(u32) -> Result<Object, CliError> + Send + Sync + 'static,
) -> Result<Vec<(String, Instant)>, CliError> {
    let (place, began) = (Arc::clone(place), Instant::now());
    let create = move |n: usize| {
        let (place, object) = (Arc::clone(&place), make(n as u32));
        async move {
            let (object, mut at) = (object?, Instant::now());
            if let Some(rate) = rate {
                // What is late because others took long has waited, too.
                at = began + Duration::from_secs_f64(n as f64 / f64::from(rate));
                tokio::time::sleep_until(at).await;
            }
            place.create(&object).await?;
            Ok((object.metadata.name, at))
        }
    };
    super::share_out(callers as usize, count as usize, Duration::MAX, create).await
}

fn table(
    size: BindSize,
    store: &str,
    took: Duration,
    latencies: &[Duration],
    before: Counts,
    after: Counts,
) -> String {
    let claims = f64::from(size.claims.max(1));
    let seconds = took.as_secs_f64();
    let each = |n: u64| format!("{:.2}", n as f64 / claims);
    let at = |percent: usize| super::milliseconds(latencies, percent);
    let source = match size.addresses {
        Source::Range => "range driver",
        Source::Static => "static",
    };
    let pace = size
        .rate
        .map_or_else(|| "as fast as they can".to_owned(), |r| r.to_string());
    let mut rows = vec![
        ("claims", size.claims.to_string()),
        ("callers", size.callers.to_string()),
        ("claims a second", pace),
        ("addresses", source.to_owned()),
        ("free addresses besides", size.spare.to_string()),
        ("store", store.to_owned()),
        ("cores", machine::cores().to_string()),
        ("time until all are bound", format!("{seconds:.2} s")),
        (
            "binds a second",
            format!("{:.0}", claims / seconds.max(1e-9)),
        ),
        ("claim to bound, p50", format!("{:.1} ms", at(50))),
        ("claim to bound, p99", format!("{:.1} ms", at(99))),
        ("core writes a bind", each(after.core - before.core)),
    ];
    if let (Some(before), Some(after)) = (before.file, after.file) {
        rows.push(("writes a bind", each(after.writes - before.writes)));
        rows.push(("commits a bind", each(after.commits - before.commits)));
    }
    // That of the callers is included.
    rows.push(("memory at most", machine::peak_memory()));
    super::facts(26, rows)
}

fn object<S: ResourceSpec>(resource: &Resource<S>) -> Result<Object, CliError> {
    resource
        .to_object()
        .map_err(|e| CliError::Usage(e.to_string()))
}
