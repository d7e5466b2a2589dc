//! `ipledger hammer`: callers race for addresses of blocks while one server after another is killed. Then what they
//! believe that they hold is compared with the ledger.
//!
//! | question | file |
//! |---|---|
//! | what do the callers do? | `caller.rs` |
//! | which pools and nodes are there, and who changes them? | `site.rs` |
//! | how are servers killed, and asked once more? | `fleet.rs` |
//! | what does a caller believe after each answer? | `journal.rs` |
//! | does the ledger agree? | `audit.rs` |

mod audit;
mod caller;
mod fleet;
mod journal;
mod site;

use std::cell::RefCell;
use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use futures::future::try_join_all;
use ipledger_core::store::Store;
use tokio::time::{Instant, sleep};

use super::args::{HammerArgs, HammerSize};
use super::exit::{CliError, Exit};
use super::folder::Folder;
#[cfg(feature = "kube")]
use super::idle_cluster::IdleCluster;
use super::output::Terminal;
#[cfg(feature = "etcd")]
use super::prefix::Prefix;
use super::serve::Signals;
use super::served;
use crate::ledger::{Ledger, Location};
use caller::{Caller, Ground};
use fleet::Fleet;
use journal::{Finding, Journal};
use site::Site;

/// By then the collector has released what pods have left behind, or does not do it.
const PATIENCE: Duration = Duration::from_secs(30);
/// Between two looks at that.
const PAUSE: Duration = Duration::from_millis(200);

/// Where the race is, and which processes are killed in it.
struct Place {
    /// What it is, for people.
    name: String,
    store: Arc<dyn Store>,
    /// What is asked for addresses.
    server: Vec<OsString>,
    /// What works behind that.
    others: Vec<Vec<OsString>>,
    /// See [`Site::has_pods`].
    has_pods: bool,
}

/// Works on a throw-away ledger, of which nothing is left in the end.
///
/// # Errors
/// Something was found; the servers do not start; there is no such store.
pub(super) async fn run(args: HammerArgs, terminal: &mut Terminal) -> Result<(), CliError> {
    let size = args.size;
    #[cfg(feature = "kube")]
    if args.kubeconfig.is_some() {
        let cluster = ipledger_store_kube::Cluster {
            kubeconfig: args.kubeconfig,
            context: args.context,
        };
        return in_cluster(cluster, &size, terminal).await;
    }
    match args.store.location()? {
        None => {
            let folder = Folder::new("hammer")?;
            let file = folder.path().join("hammer.db");
            on(Location::File(file.clone()), &size, terminal).await?;
            let bytes = file.metadata().map_or(0, |file| file.len());
            terminal.line(&format!("the file has grown to {} MiB", bytes >> 20))
        }
        Some(Location::File(_)) => Err(CliError::Usage(
            "the ledger is a throw-away file without --store; name an etcd with it".to_owned(),
        )),
        #[cfg(feature = "etcd")]
        Some(Location::Etcd(etcd)) => {
            let prefix = Prefix::within(&etcd, "hammer").await?;
            let ledger = Location::Etcd(prefix.location.clone());
            let result = on(ledger, &size, terminal).await;
            let bytes = prefix.database_size().await;
            prefix.clear().await?;
            result?;
            terminal.line(&format!("etcd has grown to {} MiB", bytes? >> 20))
        }
        #[cfg(not(feature = "etcd"))]
        Some(Location::Etcd(_)) => Err(crate::ledger::not_built().into()),
    }
}

async fn on(
    location: Location,
    size: &HammerSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let ledger = Ledger::open(&location).await?;
    let place = Place {
        name: location.to_string(),
        store: ledger.store(),
        server: served::serve(&location),
        others: Vec::new(),
        has_pods: true,
    };
    let result = race(&place, size, terminal).await;
    ledger.close().await?;
    result
}

/// Agents for all nodes instead of servers, and a collector behind them.
#[cfg(feature = "kube")]
async fn in_cluster(
    cluster: ipledger_store_kube::Cluster,
    size: &HammerSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let idle = IdleCluster::open(&cluster, site::NODES).await?;
    let options = [
        ("--kubeconfig", cluster.kubeconfig.map(Into::into)),
        ("--context", cluster.context.map(Into::into)),
    ];
    let place = Place {
        name: "Kubernetes".to_owned(),
        store: idle.store(),
        server: served::command(&["agent", "--all-nodes"], &options),
        others: vec![served::command(&["collector"], &options)],
        has_pods: false,
    };
    let result = race(&place, size, terminal).await;
    idle.clear().await?;
    result
}

async fn race(place: &Place, size: &HammerSize, terminal: &mut Terminal) -> Result<(), CliError> {
    let mut signals = Signals::new()?;
    let seed = size.seed.unwrap_or_else(|| fastrand::u64(..));
    terminal.line(&format!(
        "seed {seed}: {} callers on {} nodes, {} servers on {}",
        size.clients, size.nodes, size.servers, place.name
    ))?;
    // Whatever ends first, the servers end with it.
    let (summary, findings) = tokio::select! {
        biased;
        () = signals.next() => return Err(CliError::Reported(Exit::Interrupted)),
        outcome = hammer(place, size, seed) => outcome?,
    };
    terminal.line(&summary)?;
    if findings.is_empty() {
        return terminal.line("the ledger says what the callers hold");
    }
    for finding in &findings {
        terminal.line(&format!("seed {seed}: {finding}"))?;
    }
    Err(CliError::Reported(Exit::Found))
}

/// What was done, in one line, and what was found.
async fn hammer(
    place: &Place,
    size: &HammerSize,
    seed: u64,
) -> Result<(String, Vec<Finding>), CliError> {
    let mut random = Rng::with_seed(seed);
    let fleet = Fleet::start(size.servers, &place.server, &place.others).await?;
    let site = Site::new(Arc::clone(&place.store), size.nodes, place.has_pods);
    let journal = RefCell::new(Journal::default());
    site.furnish(&mut random).await?;
    let (began, time) = (Instant::now(), Duration::from_secs(size.seconds));
    let is_over = || began.elapsed() >= time || !journal.borrow().findings.is_empty();
    let ground = Ground {
        fleet: &fleet,
        site: &site,
        journal: &journal,
    };
    let callers = (0..size.clients)
        .map(|number| Caller::new(ground, number, size.clients, random.fork()).live(&is_over));
    let callers = try_join_all(callers.collect::<Vec<_>>());
    let (_, (), edits) = tokio::try_join!(
        callers,
        fleet.kill_in_turn(&is_over),
        site.edit(&mut random, &is_over),
    )?;
    let took = began.elapsed();
    site.settle().await?;
    let mut ledger = site.read(&fleet, &mut random).await?;
    let ended = Instant::now();
    while audit::waits(&journal.borrow(), &ledger) && ended.elapsed() < PATIENCE {
        sleep(PAUSE).await;
        ledger = site.read(&fleet, &mut random).await?;
    }
    let mut findings = std::mem::take(&mut journal.borrow_mut().findings);
    findings.extend(audit::audit(&journal.borrow(), &ledger));
    if findings.is_empty() {
        findings.extend(site.close().await?);
    }
    let summary = format!(
        "{} requests in {:.1} s, {} of them repetitions after an error; {} servers killed, {edits} changes of pools; \
         at most {} addresses held at once",
        fleet.requests.get(),
        took.as_secs_f64(),
        fleet.repeated.get(),
        fleet.kills.get(),
        journal.borrow().most,
    );
    Ok((summary, findings))
}
