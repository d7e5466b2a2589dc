//! `ipledger bench gc`: how long the collector takes to look through many addresses, and what becomes of those who assign
//! addresses while it releases thousands.

use std::cell::Cell;
use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{join_all, try_join_all};
use ipledger_core::api::{
    Allocation, HeldBlock, IPHolder, Key, Kind, Node, Pod, PodIp, Timestamp, Typed,
};
use ipledger_core::blocks::Blocks;
use ipledger_core::gc::Collector;
use ipledger_core::net::{Family, Ip, IpRange};
use ipledger_core::runtime::{
    Change, Controller, ControllerOptions, Informer, LogEvents, Progress, Reconciler,
};
use ipledger_core::store::{MemoryStore, Preconditions, Store};

use super::blocks::{NODES, assign, furnish, release};
use super::subject::Subject;
use super::{facts, machine};
use crate::cli::args::GcSize;
use crate::cli::exit::CliError;
use crate::cli::output::Terminal;
use crate::clock::SystemClock;

/// Addresses of each node that is looked through, in blocks of 64.
const HELD: usize = 100;
/// Addresses of each node that is deleted.
const LEFT: usize = 40;
/// Callers that assign addresses all the time, each on a node of its own.
const CALLERS: usize = 8;
/// How often everything is looked through.
const LOOKS: usize = 3;

/// Measures both, the second on this backend.
pub(super) async fn measure(
    subject: &dyn Subject,
    size: &GcSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let folder = super::folder(size.dir.as_deref())?;
    let machine = machine::facts(folder.path())?;
    let looked = look(size.nodes).await;
    terminal.print(&facts(26, looked.into_iter().chain(machine)))?;
    let store = subject.open(folder.path()).await?;
    let mut rows = vec![("store", subject.name())];
    let collected = async |blocks: &Blocks| collect(&store, blocks, size).await;
    rows.extend(super::with_blocks(&store, collected).await?);
    terminal.print(&format!("\n{}", facts(26, rows)))
}

type Lines = Vec<(&'static str, String)>;

/// Looks through many addresses whose pods all live.
async fn look(nodes: usize) -> Lines {
    let store = Arc::new(MemoryStore::default());
    let clock = Arc::new(SystemClock::new());
    let collector = Collector::new(store, clock, Progress::new(), Arc::new(LogEvents));
    let resident = || machine::resident(std::process::id()).unwrap_or_default();
    let before = resident();
    for node in 0..nodes {
        for object in workloads(node) {
            drop(collector.observe(&Change::new(object.key(), None, Some(object))));
        }
    }
    let memory = resident().saturating_sub(before);
    let (keys, mut times) = (collector.all_keys(), Vec::new());
    for _ in 0..LOOKS {
        let start = Instant::now();
        for key in &keys {
            collector.reconcile(key).await;
        }
        times.push(format!("{:.2} s", start.elapsed().as_secs_f64()));
    }
    let addresses = nodes * HELD;
    let each = memory / addresses as u64;
    vec![
        ("addresses", format!("{addresses} on {nodes} nodes")),
        ("looking through them", times.join(", ")),
        (
            "memory",
            format!("{} MiB, {each} bytes an address", memory >> 20),
        ),
    ]
}

/// A node with its record and its pods.
fn workloads(number: usize) -> Vec<Typed> {
    let name = format!("node-{number}");
    let (node, mut record) = (Node::named("", &name), IPHolder::named("", &name));
    record.metadata.uid.clone_from(&name);
    let first = (10 << 24) + number as u128 * 128;
    let blocks = [first, first + 64].into_iter();
    let blocks = blocks.filter_map(|first| IpRange::new(Family::V4, first, first + 63));
    record.spec.blocks = blocks
        .map(|cidr| HeldBlock {
            cidr,
            uid: cidr.to_string(),
            pool: "pods".to_owned(),
            lender: None,
        })
        .collect();
    let mut all = vec![Typed::from(node)];
    let ips = (0..HELD).filter_map(|held| Ip::from_number(Family::V4, first + held as u128));
    for (held, ip) in ips.enumerate() {
        let mut pod = Pod::named("a-namespace", &format!("pod-{number}-6d4cf56db6-{held}"));
        pod.spec.node_name.clone_from(&name);
        pod.status.get_or_insert_default().pod_ips = vec![PodIp { ip: ip.to_string() }];
        let attributes = [
            ("namespace", &pod.metadata.namespace),
            ("pod", &pod.metadata.name),
        ];
        let attributes = attributes.map(|(name, value)| (name.to_owned(), value.clone()));
        let allocation = Allocation {
            sequence: held as u64,
            since: Timestamp::default(),
            ips: vec![ip],
            attributes: attributes.into_iter().collect(),
        };
        let handle = format!("container-{held}");
        record.spec.allocations.insert(handle, allocation);
        all.push(Typed::from(pod));
    }
    all.push(Typed::from(record));
    all
}

/// Deletes nodes that have addresses, and releases them while others go on.
async fn collect(
    store: &Arc<dyn Store>,
    blocks: &Blocks,
    size: &GcSize,
) -> Result<Lines, CliError> {
    furnish(&**store, CALLERS + size.gone, 0).await?;
    let gone = (CALLERS..CALLERS + size.gone).map(|node| format!("{NODES}{node}"));
    let gone: Vec<String> = gone.collect();
    for node in &gone {
        let all = (0..LEFT).map(|n| assign(blocks, node.clone(), format!("left-{n}")));
        try_join_all(all).await?;
    }
    let (is_over, count) = (Cell::new(false), Cell::new(0_usize));
    let callers = join_all((0..CALLERS).map(|caller| {
        let node = format!("{NODES}{caller}");
        let (is_over, count) = (&is_over, &count);
        async move {
            while !is_over.get() {
                assign(blocks, node.clone(), "caller".to_owned()).await?;
                release(blocks, &node, "caller".to_owned()).await?;
                count.update(|count| count + 2);
            }
            Ok::<_, CliError>(())
        }
    }));
    let measured = async {
        let rate =
            |requests: usize, since: Instant| requests as f64 / since.elapsed().as_secs_f64();
        // The collector is there all the time: what it costs to follow the ledger is no cost of collecting.
        let deleted = async {
            let began = Instant::now();
            tokio::time::sleep(Duration::from_secs(size.seconds)).await;
            let alone = rate(count.get(), began);
            for node in &gone {
                let node = Key::cluster(Kind::Node, node);
                store.delete(&node, &Preconditions::default()).await?;
            }
            Ok::<_, CliError>((alone, count.get(), Instant::now()))
        };
        let collected = run_collector(store, size.gone);
        let (deleted, collected) = futures::future::join(deleted, collected).await;
        let (alone, before, began) = deleted?;
        collected?;
        let left = format!(
            "{} addresses on {} deleted nodes",
            size.gone * LEFT,
            size.gone
        );
        let (after, meanwhile) = (began.elapsed(), rate(count.get() - before, began));
        let assigned = format!("{meanwhile:.0} requests a second, {alone:.0} before");
        let lines = vec![
            ("left behind", left),
            ("released after", format!("{:.2} s", after.as_secs_f64())),
            ("assigned meanwhile", assigned),
        ];
        is_over.set(true);
        Ok::<_, CliError>(lines)
    };
    let (callers, lines) = futures::future::join(callers, measured).await;
    callers.into_iter().collect::<Result<(), CliError>>()?;
    lines
}

/// Runs a new collector until nothing is left of so many nodes.
async fn run_collector(store: &Arc<dyn Store>, gone: usize) -> Result<(), CliError> {
    let (clock, progress) = (Arc::new(SystemClock::new()), Progress::new());
    let events = Arc::new(LogEvents);
    let collector = Collector::new(store.clone(), clock.clone(), progress.clone(), events);
    let collector = Arc::new(collector);
    let controller = Controller::new(
        "collector",
        store.clone(),
        collector.clone(),
        clock.clone(),
        progress.clone(),
        ControllerOptions::default(),
    );
    let informer = Informer::new(store.clone(), clock, progress, vec![controller.clone()]);
    let done = async {
        let released = || -> u64 { collector.tallies().values().map(|t| t.reclaimed).sum() };
        while released() < (gone * LEFT) as u64 || collector.records() > CALLERS {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        ended = informer.during(controller.run(pending())) => ended.map(|_| ()).map_err(CliError::unavailable),
        () = done => Ok(()),
    }
}
