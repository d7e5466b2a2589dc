//! What the callers fight for: pools that are a little too small, on nodes that are too many for them, and an admin
//! who changes them all the time. It is written to the ledger directly, so that it is the same on every store.

use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use futures::{StreamExt, TryStreamExt, stream};
use ipledger_core::api::{
    IPAMConfigSpec, IPHolderSpec, IPPool, IPPoolSpec, IPReservationSpec, Key, Kind, Node, Object,
    Pod, Resource, ResourceSpec,
};
use ipledger_core::net::{Family, Ip, RangeSet};
use ipledger_core::store::{ListOptions, Part, Preconditions, ReadAt, Store, StoreError, StoreExt};
use tokio::time::{Instant, sleep};

use super::audit::Ledger;
use super::fleet::Fleet;
use super::journal::Finding;
use crate::cli::exit::{CliError, or_gone};

/// Between two changes of the admin.
const PAUSE: Duration = Duration::from_millis(200);
/// Between two tries of one write, and how often it is tried.
const AGAIN: (Duration, usize) = (Duration::from_millis(20), 1_000);
/// Nodes that are made or deleted at once.
const AT_ONCE: usize = 16;
/// Where the pools begin. The admin edits the first one, and replaces the second.
const EDITED: u128 = 0x0a00_0000;
const REPLACED: u128 = 0x0a40_0000;
/// Where the second one is moves between so many places.
const PARTS: u128 = 4;
/// How long an address is left alone whose pod has ended without a word, in seconds.
const LEAK_GRACE: u64 = 1;
/// What all names begin with but that of the configuration.
pub(super) const NODES: &str = "hammer-";
/// The pools: one that is edited, one of IPv6, and one that is replaced.
const POOLS: [&str; 3] = ["hammer-edited", "hammer-six", "hammer-replaced"];
/// The reservations: one that stays, and one that moves.
const KEPT: &str = "hammer-kept";
const MOVED: &str = "hammer-moved";
/// The label of the nodes. No other node may use the pools.
const HALF: &str = "half";
/// By then the collector has given back what is left of nodes that are gone, or does not do it. What was lent to somebody who
/// was cut off takes more than a minute.
const PATIENCE: Duration = Duration::from_secs(180);
/// The namespace of the pods.
pub(super) const NAMESPACE: &str = "default";

/// The pools and nodes.
pub(super) struct Site {
    /// The names of the nodes.
    pub(super) nodes: Vec<String>,
    /// Whether workloads may be pods: a Kubernetes cluster has its own ideas of what becomes of those.
    pub(super) has_pods: bool,
    store: Arc<dyn Store>,
    /// The number of addresses of each IPv4 pool is two to the power of this; the IPv6 pool has twice as many.
    bits: u32,
}

impl Site {
    pub(super) fn new(store: Arc<dyn Store>, nodes: usize, has_pods: bool) -> Site {
        Site {
            nodes: (0..nodes).map(|n| format!("{NODES}{n}")).collect(),
            has_pods,
            store,
            bits: nodes.max(2).ilog2() + 1,
        }
    }

    /// How many workloads want addresses: more than there are.
    pub(super) fn workloads(&self) -> usize {
        3 << self.bits
    }

    /// An IPv4 address of a pool.
    pub(super) fn any(&self, random: &mut Rng) -> Option<Ip> {
        let (start, parts) = match random.bool() {
            true => (EDITED, 1),
            false => (REPLACED, PARTS),
        };
        Ip::from_number(Family::V4, start + random.u128(0..parts << self.bits))
    }

    /// Makes everything.
    pub(super) async fn furnish(&self, random: &mut Rng) -> Result<(), CliError> {
        let kept = IPReservationSpec {
            addresses: vec!["10.0.0.0/31".to_owned()],
            ..IPReservationSpec::default()
        };
        self.put(KEPT, &kept).await?;
        self.settle().await?;
        self.replace(random).await?;
        self.each_node(async |node| self.register(node).await).await
    }

    /// Deletes all pods and nodes. The collector has to give back what they had, and nothing may be left then.
    pub(super) async fn close(&self) -> Result<Vec<Finding>, CliError> {
        if self.has_pods {
            let pods = self.all(Kind::Pod).await?;
            let deleted = stream::iter(pods.iter().map(|pod| self.delete(pod)));
            deleted
                .buffer_unordered(AT_ONCE)
                .try_collect::<()>()
                .await?;
        }
        self.each_node(async |node| self.delete(&Key::cluster(Kind::Node, node)).await)
            .await?;
        let began = Instant::now();
        loop {
            let mut left = Vec::new();
            for kind in [Kind::IPHolder, Kind::IPBlock] {
                left.extend(self.all(kind).await?.into_iter().map(Finding::Left));
            }
            if left.is_empty() || began.elapsed() >= PATIENCE {
                return Ok(left);
            }
            sleep(PAUSE).await;
        }
    }

    async fn all(&self, kind: Kind) -> Result<Vec<Key>, CliError> {
        let all = self.store.list(kind, &ListOptions::default()).await?;
        Ok(all.items.iter().map(Object::key).collect())
    }

    /// Does something with every node, some of them at once.
    async fn each_node(
        &self,
        what: impl AsyncFn(&str) -> Result<(), CliError>,
    ) -> Result<(), CliError> {
        let all = self.nodes.iter().map(|node| what(node));
        stream::iter(all)
            .buffer_unordered(AT_ONCE)
            .try_collect()
            .await
    }

    /// Takes back what the admin has changed, so that each address in use lies in a pool.
    pub(super) async fn settle(&self) -> Result<(), CliError> {
        self.put(MOVED, &IPReservationSpec::default()).await?;
        self.put("default", &config()).await?;
        self.put(POOLS[0], &self.pool(EDITED, self.bits, 30))
            .await?;
        self.put(POOLS[1], &self.six()).await?;
        // It would stay for its blocks, and pools that were deleted before they had a finalizer have left addresses elsewhere.
        let key = Key::cluster(Kind::IPPool, POOLS[2]);
        self.delete(&key).await?;
        let let_go = |pool: &mut IPPool| !std::mem::take(&mut pool.metadata.finalizers).is_empty();
        insist(async || or_gone(self.store.update_with(&key, Part::Main, let_go).await)).await?;
        let all = self.pool(REPLACED, self.bits + PARTS.ilog2(), 30);
        self.make_anew(all).await
    }

    /// Changes something until it is over.
    pub(super) async fn edit(
        &self,
        random: &mut Rng,
        is_over: &impl Fn() -> bool,
    ) -> Result<usize, CliError> {
        let mut edits = 0;
        while !is_over() {
            match random.u8(0..7) {
                0 | 1 => {
                    let mut pool = self.pool(EDITED, self.bits, 30);
                    let selector = random.choice([HALF, "half=0", "half=1"]);
                    pool.node_selector = selector.unwrap_or_default().to_owned();
                    self.put(POOLS[0], &pool).await?;
                }
                2 | 3 => self.replace(random).await?,
                4 => {
                    let addresses = (0..3).filter_map(|_| self.any(random));
                    let moved = IPReservationSpec {
                        addresses: addresses.map(|ip| ip.to_string()).collect(),
                        ..IPReservationSpec::default()
                    };
                    self.put(MOVED, &moved).await?;
                }
                5 => {
                    let mut pool = self.six();
                    pool.disabled = random.bool();
                    self.put(POOLS[1], &pool).await?;
                }
                _ => {
                    let config = IPAMConfigSpec {
                        cooldown_seconds: random.u64(0..2),
                        strict_affinity: random.u8(0..4) == 0,
                        ..config()
                    };
                    self.put("default", &config).await?;
                }
            }
            edits += 1;
            sleep(PAUSE).await;
        }
        Ok(edits)
    }

    /// Moves a pool that is in use to other addresses, for which everybody comes at once, and then changes the size
    /// of its blocks.
    async fn replace(&self, random: &mut Rng) -> Result<(), CliError> {
        let start = REPLACED + (random.u128(0..PARTS) << self.bits);
        let size = random.u64(30..32);
        for size in [size, 61 - size] {
            self.make_anew(self.pool(start, self.bits, size)).await?;
            sleep(Duration::from_millis(random.u64(0..50))).await;
        }
        Ok(())
    }

    async fn make_anew(&self, spec: IPPoolSpec) -> Result<(), CliError> {
        self.delete(&Key::cluster(Kind::IPPool, POOLS[2])).await?;
        let mut pool = IPPool::named("", POOLS[2]);
        pool.spec = spec;
        self.create(&pool).await
    }

    /// Makes a node known.
    pub(super) async fn register(&self, node: &str) -> Result<(), CliError> {
        let half = node.ends_with(['1', '3', '5', '7', '9']);
        let mut object = Node::named("", node);
        let label = (HALF.to_owned(), u8::from(half).to_string());
        object.metadata.labels.extend([label]);
        self.create(&object).await?;
        // Where no pod is shown at all, that one is missing says nothing.
        self.run(node, &format!("daemon-{node}")).await
    }

    /// Starts a pod.
    pub(super) async fn run(&self, node: &str, name: &str) -> Result<(), CliError> {
        if !self.has_pods {
            return Ok(());
        }
        let mut pod = Pod::named(NAMESPACE, name);
        pod.spec.node_name = node.to_owned();
        self.create(&pod).await
    }

    fn pool(&self, start: u128, bits: u32, block_size: u64) -> IPPoolSpec {
        let first = Ip::from_number(Family::V4, start);
        let cidr = first.map(|first| format!("{first}/{}", 32 - bits));
        IPPoolSpec {
            cidr: cidr.unwrap_or_default(),
            block_size: Some(block_size),
            node_selector: HALF.to_owned(),
            ..IPPoolSpec::default()
        }
    }

    fn six(&self) -> IPPoolSpec {
        IPPoolSpec {
            cidr: format!("fd00::/{}", 127 - self.bits),
            block_size: Some(126),
            node_selector: HALF.to_owned(),
            ..IPPoolSpec::default()
        }
    }

    /// Reads the whole ledger, while nobody writes to it.
    pub(super) async fn read(&self, fleet: &Fleet, random: &mut Rng) -> Result<Ledger, CliError> {
        let reservations = self.store.list_all::<IPReservationSpec>().await?;
        let reserved = reservations.iter().map(|one| one.ranges());
        Ok(Ledger {
            records: self.store.list_all::<IPHolderSpec>().await?,
            reserved: reserved.fold(RangeSet::new(), |all, one| all.union(&one)),
            usage: fleet.any(random).report("usage", &[]).await?,
        })
    }

    /// Deletes an object, if it is there.
    pub(super) async fn delete(&self, key: &Key) -> Result<(), CliError> {
        let any = Preconditions::default();
        insist(async || or_gone(self.store.delete(key, &any).await)).await
    }

    /// Creates an object, unless it is there.
    async fn create<S: ResourceSpec>(&self, object: &Resource<S>) -> Result<(), CliError> {
        insist(async || match self.store.create_resource(object).await {
            Ok(_) | Err(StoreError::AlreadyExists { .. }) => Ok(()),
            Err(e) => Err(e),
        })
        .await
    }

    /// Makes an object like this, whether it is there or not.
    async fn put<S: ResourceSpec>(&self, name: &str, spec: &S) -> Result<(), CliError> {
        let key = Key::cluster(S::KIND, name);
        insist(async || {
            let found = self.store.find::<S>(&key, ReadAt::Latest).await?;
            let mut object = found.unwrap_or_default();
            object.spec = spec.clone();
            if object.metadata.uid.is_empty() {
                name.clone_into(&mut object.metadata.name);
                self.store.create_resource(&object).await?;
            } else {
                self.store.update(object.to_object()?, Part::Main).await?;
            }
            Ok(())
        })
        .await
    }
}

fn config() -> IPAMConfigSpec {
    IPAMConfigSpec {
        leak_grace_seconds: LEAK_GRACE,
        ..IPAMConfigSpec::default()
    }
}

/// Does something that can be repeated until it is done.
async fn insist(what: impl AsyncFn() -> Result<(), StoreError>) -> Result<(), CliError> {
    let (pause, mut left) = AGAIN;
    while let Err(e) = what().await {
        left -= 1;
        if left == 0 {
            return Err(e.into());
        }
        sleep(pause).await;
    }
    Ok(())
}
