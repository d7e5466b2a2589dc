//! `ipledger bench blocks`: how many addresses of blocks are assigned and released a second, beside what bare
//! compare-and-swaps of records of the same size cost on the same store.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use ipledger_core::api::{IPBlock, IPHolder, IPHolderSpec, IPPool, Key, Kind, Node, PoolRef};
use ipledger_core::blocks::{Assign, Blocks, Release, Request};
use ipledger_core::net::{Family, IpRange};
use ipledger_core::store::{Part, ReadAt, Store, StoreError, StoreExt};

use super::{machine, milliseconds};
use crate::cli::args::BlocksSize;
use crate::cli::exit::CliError;
use crate::cli::folder::Folder;
use crate::cli::output::Terminal;

/// What workloads hold on each node all the time.
const HELD: usize = 50;
/// How many blocks each of the other nodes has.
const BLOCKS: usize = 15;
/// How many new nodes get a first address.
const FIRSTS: usize = 20;
/// Writes at once while the ledger is made.
const WRITERS: usize = 64;
/// What all names begin with.
pub(super) const NODES: &str = "bench-";
/// The label of the nodes.
const LABEL: &str = "bench";

/// Measures a backend of this name, in a new and empty ledger each time.
pub(super) async fn measure(
    name: String,
    open: impl AsyncFn(&Path) -> Result<Arc<dyn Store>, CliError>,
    size: &BlocksSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let outer = super::folder(size.dir.as_deref())?;
    let work = format!(
        "{} s of assigning and releasing one IPv4 address with the attributes of a pod, {HELD} held on each node; the \
         same time of bare swaps; {} other nodes with {} blocks each",
        size.seconds,
        size.others,
        if size.others > 0 { BLOCKS } else { 0 },
    );
    let named = [("store", name), ("work", work)].into_iter();
    let head = super::facts(16, named.chain(machine::facts(outer.path())?));
    terminal.print(&format!("{head}\n{HEADER}"))?;
    for callers in &size.callers {
        let folder = Folder::within(outer.path(), "run")?;
        let store = open(folder.path()).await?;
        terminal.print(&run(store, size, *callers).await?)?;
    }
    Ok(())
}

/// The same in a Kubernetes cluster, where nobody may use blocks. Nothing is left there.
#[cfg(feature = "kube")]
pub(super) async fn in_cluster(
    cluster: ipledger_store_kube::Cluster,
    size: &BlocksSize,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let idle = crate::cli::idle_cluster::IdleCluster::open(&cluster, NODES).await?;
    let open = async |_: &Path| {
        idle.clear().await?;
        Ok(idle.store())
    };
    let measured = measure("kubernetes".to_owned(), open, size, terminal).await;
    idle.clear().await?;
    measured
}

const HEADER: &str = "callers  nodes | requests a second  p50 ms  p99 ms | bare swaps a second | bytes a write | \
                      first of a new node, p50 ms\n";

/// One line of the table.
async fn run(store: Arc<dyn Store>, size: &BlocksSize, callers: usize) -> Result<String, CliError> {
    let (nodes, each) = (size.nodes.min(callers), Duration::from_secs(size.seconds));
    let measured = async |blocks: &Blocks| {
        furnish(&*store, nodes, size.others).await?;
        let all = (0..nodes).flat_map(|node| (0..HELD).map(move |held| (node, held)));
        let assigned = all.map(|(node, held)| assign(blocks, name(node), format!("held-{held}")));
        try_join_all(assigned).await?;
        let pairs = (0..callers).map(|caller| async move {
            let (node, handle) = (name(caller % nodes), format!("caller-{caller}"));
            repeat(each, async || {
                assign(blocks, node.clone(), handle.clone()).await?;
                release(blocks, &node, handle.clone()).await
            })
            .await
        });
        let pairs = try_join_all(pairs).await?;
        let mut records = Vec::new();
        for node in 0..nodes {
            let key = Key::cluster(Kind::IPHolder, name(node));
            records.extend(store.find::<IPHolderSpec>(&key, ReadAt::Latest).await?);
        }
        let bytes = records
            .first()
            .map(|record| record.to_object().map(|o| o.to_value().to_string().len()));
        let bare = records
            .into_iter()
            .map(|record| bare(&*store, record, each));
        let bare = try_join_all(bare).await?;
        let firsts = firsts(&*store, blocks).await?;
        Ok((pairs, bare, bytes.transpose(), firsts))
    };
    let (pairs, bare, bytes, firsts) = super::with_blocks(&store, measured).await?;
    let mut times: Vec<Duration> = pairs.into_iter().flatten().collect();
    times.sort_unstable();
    let seconds = each.as_secs_f64();
    Ok(format!(
        "{callers:>7} {nodes:>6} |{:>18.0} {:>7.2} {:>7.2} |{:>20.0} |{:>14} |{:>28.2}\n",
        2.0 * times.len() as f64 / seconds,
        milliseconds(&times, 50) / 2.0,
        milliseconds(&times, 99) / 2.0,
        bare.iter().map(Vec::len).sum::<usize>() as f64 / seconds,
        bytes.map_err(CliError::unavailable)?.unwrap_or_default(),
        milliseconds(&firsts, 50),
    ))
}

/// Does something until the time is over; how long each took.
pub(super) async fn repeat(
    each: Duration,
    mut what: impl AsyncFnMut() -> Result<(), CliError>,
) -> Result<Vec<Duration>, CliError> {
    let (began, mut times) = (Instant::now(), Vec::new());
    while began.elapsed() < each {
        let start = Instant::now();
        what().await?;
        times.push(start.elapsed());
    }
    Ok(times)
}

/// Swaps of a record that change one number.
async fn bare(
    store: &dyn Store,
    mut record: IPHolder,
    each: Duration,
) -> Result<Vec<Duration>, CliError> {
    repeat(each, async || {
        record.spec.sequence += 1;
        let stored = store
            .update(record.to_object().map_err(StoreError::from)?, Part::Main)
            .await?;
        record.metadata = stored.metadata;
        Ok(())
    })
    .await
}

/// How long the first address of each of some new nodes takes.
async fn firsts(store: &dyn Store, blocks: &Blocks) -> Result<Vec<Duration>, CliError> {
    let mut times = Vec::new();
    for node in (0..FIRSTS).map(|n| format!("{NODES}new-{n}")) {
        register(store, &node).await?;
        // As soon as it is known.
        tokio::time::sleep(Duration::from_millis(20)).await;
        let start = Instant::now();
        assign(blocks, node, "first".to_owned()).await?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    Ok(times)
}

/// A pool, the nodes, and others that have blocks.
pub(super) async fn furnish(
    store: &dyn Store,
    nodes: usize,
    others: usize,
) -> Result<(), CliError> {
    let mut pool = IPPool::named("", &format!("{NODES}pool"));
    pool.spec.cidr = "10.0.0.0/8".to_owned();
    // No other node may use it.
    pool.spec.node_selector = LABEL.to_owned();
    let pool = store.create_resource(&pool).await?;
    for node in (0..nodes).map(name) {
        register(store, &node).await?;
    }
    let pool = PoolRef {
        name: pool.metadata.name.clone(),
        uid: pool.uid().to_owned(),
        ..PoolRef::default()
    };
    let other = async |other: usize| {
        let name = format!("{NODES}other-{other}");
        register(store, &name).await?;
        for number in 0..BLOCKS {
            take(store, &name, &pool, other * BLOCKS + number).await?;
        }
        Ok::<_, CliError>(())
    };
    let others = stream::iter((0..others).map(other));
    others.buffer_unordered(WRITERS).try_collect().await
}

/// A block of a node, by its number. They lie apart.
async fn take(
    store: &dyn Store,
    node: &str,
    pool: &PoolRef,
    number: usize,
) -> Result<(), CliError> {
    let first = (10 << 24) + number as u128 * 512;
    let Some(cidr) = IpRange::new(Family::V4, first, first + 63) else {
        return Ok(());
    };
    let mut block = IPBlock::named("", &IPBlock::name_of(cidr));
    block.spec.cidr = cidr.to_string();
    block.spec.pool = pool.clone();
    block.spec.holder = node.to_owned();
    store.create_resource(&block).await?;
    Ok(())
}

async fn register(store: &dyn Store, node: &str) -> Result<(), CliError> {
    let mut object = Node::named("", node);
    let label = (LABEL.to_owned(), String::new());
    object.metadata.labels.extend([label]);
    store.create_resource(&object).await?;
    Ok(())
}

fn name(node: usize) -> String {
    format!("{NODES}{node}")
}

/// As a CNI plugin asks for a pod.
pub(super) async fn assign(blocks: &Blocks, node: String, handle: String) -> Result<(), CliError> {
    let attributes = [
        ("namespace", "a-namespace".to_owned()),
        ("pod", format!("{handle}-6d4cf56db6-x7k2p")),
        ("node", node.clone()),
    ];
    let request = Assign {
        handle,
        counts: [1, 0],
        attributes: attributes.map(|(k, v)| (k.to_owned(), v)).into(),
        ..Assign::default()
    };
    let reply = blocks.ask(&node, Request::Assign(request)).await;
    reply.map(drop).map_err(CliError::unavailable)
}

pub(super) async fn release(blocks: &Blocks, node: &str, handle: String) -> Result<(), CliError> {
    let request = Release {
        handle,
        ip: None,
        stamp: None,
    };
    let reply = blocks.ask(node, Request::Release(request)).await;
    reply.map(drop).map_err(CliError::unavailable)
}
