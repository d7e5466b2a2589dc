use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::try_join_all;
use parking_lot::Mutex;

use super::Leak;
use super::judge;
use super::live_list::LiveList;
use super::patience::{Around, Due, Node, Patience};
use super::tally::{self, Tallies, Tally};
use super::workloads::{EVIDENCE, Workloads};
use crate::api::{
    IPAMConfigSpec, IPBlock, IPBlockSpec, IPHolder, IPHolderSpec, Key, Kind, NodeSpec,
};
use crate::blocks::{Blocks, Refused, Reply, Request, Space, Tidy};
use crate::net::Ip;
use crate::runtime::{
    Change, Clock, Event, EventKind, EventSink, Next, Observer, Pass, Progress, Reconciler,
};
use crate::store::{ListOptions, ReadAt, Store, StoreError, StoreExt};

/// The label of a node whose blocks come from another address management, which has not finished yet.
const MIGRATING: &str = "ipam.local.sdn.cozystack.io/migrating";
/// How long the view may take to become current.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(30);
/// How often every node is looked at although nothing has changed.
const SCAN: Duration = Duration::from_secs(300);

/// Objects that are read at once.
const PAGE: usize = 500;
/// A host that hands over no list for so long has lost its timer.
const SILENCE: Duration = Duration::from_secs(2 * 3_600);
/// After some at once, records are cleaned at this pace: whoever assigns addresses meanwhile needs the store, too.
const AT_ONCE: u32 = 20;
const PACE: Duration = Duration::from_millis(100);

/// Releases what nobody has any more who lives. Run it in a [`Controller`](crate::runtime::Controller).
///
/// # Guarantees (rule unknown-is-not-gone)
/// * Whoever lives when a release is decided keeps his addresses: who lives is looked up in a view that is newer than the
///   record which is judged, and a release names the allocation that was judged.
/// * The addresses of one handle go together or not at all.
pub struct Collector {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    progress: Progress,
    events: Arc<dyn EventSink>,
    blocks: Blocks,
    begun: Duration,
    /// When the next record may be cleaned, if those before it had not come at once.
    turn: Mutex<Duration>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    holders: BTreeMap<String, Arc<IPHolder>>,
    nodes: BTreeMap<String, Node>,
    workloads: Workloads,
    config: IPAMConfigSpec,
    patience: BTreeMap<String, Patience>,
    /// What was released. What becomes of a node that is gone counts under no node.
    reclaimed: Tallies,
    /// How often something derived was not what it was derived from.
    faults: u64,
}

impl State {
    fn observe(&mut self, change: &Change, space: &Space, now: Duration) -> Vec<Key> {
        let mut keys = self.observe_records(change, space, now);
        if EVIDENCE.contains(&change.key.kind) {
            let (mut nodes, ips) = self.workloads.observe(change);
            // It may run elsewhere, or its node may be gone.
            nodes.extend(ips.iter().filter_map(|ip| space.holder_of(*ip).cloned()));
            nodes.retain(|node| self.holders.contains_key(node));
            for node in nodes {
                self.acquit(&node);
                keys.push(Key::cluster(Kind::IPHolder, node));
            }
        }
        keys
    }

    /// Ends the grace of those who live again. The next pass may come too late to see them: a collector that was behind
    /// observes many changes at once.
    fn acquit(&mut self, node: &str) {
        if let (Some(patience), Some(holder)) =
            (self.patience.get_mut(node), self.holders.get(node))
        {
            patience.acquit(judge::living(holder, self.nodes.get(node), &self.workloads));
        }
    }

    fn observe_records(&mut self, change: &Change, space: &Space, now: Duration) -> Vec<Key> {
        let name = &change.key.name;
        match change.key.kind {
            // What cannot be read exists all the same, and condemns nothing (rule unknown-is-not-gone).
            Kind::Node if change.is_unreadable() => {
                self.nodes.insert(name.clone(), Node::default());
            }
            Kind::IPAMConfig if name == "default" && change.is_unreadable() => {
                self.config.leak_grace_seconds = 0;
            }
            Kind::IPHolder => {
                match change.after::<IPHolderSpec>() {
                    Some(holder) => self.holders.insert(name.clone(), holder),
                    None => self.holders.remove(name),
                };
                if !self.holders.contains_key(name) {
                    self.forget(name);
                }
            }
            Kind::Node => {
                match change.after::<NodeSpec>() {
                    Some(node) => {
                        let live = LiveList::of(&node);
                        let before = self.nodes.get(name).filter(|before| before.live == live);
                        let node = Node {
                            uid: node.uid().to_owned(),
                            migrates: node.metadata.labels.contains_key(MIGRATING),
                            listed: before.map_or(now, |before| before.listed),
                            live,
                        };
                        self.nodes.insert(name.clone(), node)
                    }
                    None => self.nodes.remove(name),
                };
            }
            Kind::IPAMConfig if name == "default" => {
                let config = change.after::<IPAMConfigSpec>();
                self.config = config.map(|c| c.spec.clone()).unwrap_or_default();
                return self.keys(space);
            }
            // It may be of no use to the nodes any more that have blocks of it.
            Kind::IPPool => return self.keys(space),
            Kind::IPBlock => {
                let block = change.after::<IPBlockSpec>();
                let key = |block: Arc<IPBlock>| Key::cluster(Kind::IPHolder, &block.spec.holder);
                return block.map(key).into_iter().collect();
            }
            _ => return Vec::new(),
        }
        let known = self.holders.contains_key(name);
        (known || space.of_holder(name).next().is_some())
            .then(|| Key::cluster(Kind::IPHolder, name))
            .into_iter()
            .collect()
    }

    /// The record of this node is gone.
    fn forget(&mut self, node: &str) {
        self.patience.remove(node);
        let of_node = |place: &(String, String), _: &mut Tally| place.1 == node;
        let gone: Tallies = self.reclaimed.extract_if(.., of_node).collect();
        for ((pool, _), tally) in gone {
            let rest = self.reclaimed.entry((pool, String::new())).or_default();
            rest.reclaimed += tally.reclaimed;
        }
    }

    /// Whoever has a record, or a block.
    fn keys(&self, space: &Space) -> Vec<Key> {
        let names: BTreeSet<&String> = self.holders.keys().chain(space.holders()).collect();
        names
            .into_iter()
            .map(|name| Key::cluster(Kind::IPHolder, name))
            .collect()
    }

    fn look(&mut self, holder: &IPHolder, taken: usize, now: Duration) -> Due {
        let name = &holder.metadata.name;
        if !self.holders.contains_key(name) {
            return Due::default();
        }
        let mut patience = self.patience.remove(name).unwrap_or_default();
        let due = patience.look(holder, taken, &self.around(name, now));
        self.patience.insert(name.clone(), patience);
        due
    }

    fn around(&self, node: &str, now: Duration) -> Around<'_> {
        Around {
            node: self.nodes.get(node),
            holders: &self.holders,
            workloads: &self.workloads,
            config: &self.config,
            now,
        }
    }
}

impl Collector {
    /// The kinds to observe: those of [`Space`](crate::blocks::Space), the records, and who lives.
    pub const KINDS: &'static [Kind] = &[
        Kind::IPAMConfig,
        Kind::IPPool,
        Kind::IPReservation,
        Kind::IPBlock,
        Kind::Node,
        Kind::IPHolder,
        Kind::Pod,
        Kind::VirtualMachineInstance,
    ];

    /// A collector that has seen nothing yet. `progress` is that of the informer that tells it.
    pub fn new(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        progress: Progress,
        events: Arc<dyn EventSink>,
    ) -> Collector {
        Collector {
            begun: clock.monotonic(),
            blocks: Blocks::new(store.clone(), clock.clone(), progress.clone()),
            store,
            clock,
            progress,
            events,
            turn: Mutex::default(),
            state: Mutex::default(),
        }
    }

    /// The ledger is a Kubernetes cluster, where every pod has an object. So a pod is gone also if no other one is left
    /// on its node.
    #[must_use]
    pub fn in_cluster(self) -> Collector {
        self.state.lock().workloads.are_all = true;
        self
    }

    /// What nobody has any more, and when it will be released.
    pub fn leaks(&self) -> Vec<Leak> {
        let (state, now) = (self.state.lock(), self.clock.monotonic());
        let new = Patience::default();
        let of = |(name, holder): (&String, &Arc<IPHolder>)| {
            let patience = state.patience.get(name).unwrap_or(&new);
            patience.report(holder, &state.around(name, now))
        };
        state.holders.iter().flat_map(of).collect()
    }

    /// Addresses of pools that a pod shows although the ledger has given them to nobody, or to another pod.
    pub fn strays(&self) -> Vec<(Ip, Key)> {
        let (space, state) = (self.blocks.space(), self.state.lock());
        let all_held = || {
            let records = state.holders.values();
            let allocations = records.flat_map(|holder| holder.spec.allocations.values());
            let held = allocations.flat_map(|held| held.ips.iter().map(move |ip| (*ip, held)));
            held.collect::<BTreeMap<Ip, _>>()
        };
        let elsewhere = OnceCell::new();
        // The node of the block has nearly every address. All records are read only for one that is borrowed or stray.
        let held = |ip: &Ip| {
            let of = |node: &String| {
                let mut all = state.holders.get(node)?.spec.allocations.values();
                all.find(|held| held.ips.contains(ip))
            };
            let node = space.holder_of(*ip);
            // Pods on the network of their host show addresses of no pool.
            if node.is_none() && space.place(*ip).is_none() {
                return None;
            }
            let likely = node.and_then(of);
            likely.or_else(|| elsewhere.get_or_init(all_held).get(ip).copied())
        };
        let is_stray = |(ip, pod): &&(Ip, Key)| match held(ip) {
            Some(held) => held
                .pod()
                .is_some_and(|(namespace, name, _)| Key::pod(namespace, name) != *pod),
            None => space.place(*ip).is_some(),
        };
        let strays = state.workloads.of_pods().filter(is_stray);
        strays.cloned().collect()
    }

    /// The node and the handle that hold an address.
    pub fn holder_of(&self, ip: Ip) -> Option<(String, String)> {
        self.state.lock().holders.iter().find_map(|(node, holder)| {
            let mut all = holder.spec.allocations.iter();
            let (handle, _) = all.find(|(_, held)| held.ips.contains(&ip))?;
            Some((node.clone(), handle.clone()))
        })
    }

    /// The handles on a node that are no leaks, each with the reason.
    pub fn kept(&self, node: &str) -> BTreeMap<String, String> {
        let state = self.state.lock();
        let Some(holder) = state.holders.get(node) else {
            return BTreeMap::new();
        };
        let all = holder.spec.allocations.iter();
        all.filter_map(|(handle, allocation)| {
            let why = judge::why_kept(holder, state.nodes.get(node), allocation, &state.workloads)?;
            Some((handle.clone(), why))
        })
        .collect()
    }

    /// The nodes with addresses of which nobody tells what lives there. An address comes back only with such a node.
    pub fn silent(&self) -> Vec<String> {
        let (state, now) = (self.state.lock(), self.clock.monotonic());
        let is_silent = |(name, holder): &(&String, &Arc<IPHolder>)| {
            let node = state.nodes.get(*name);
            let lists = node.is_none_or(|node| node.live.is_some() && now < node.listed + SILENCE);
            !lists && !holder.spec.allocations.is_empty() && !state.workloads.tells_of(name)
        };
        let silent = state.holders.iter().filter(is_silent);
        silent.map(|(name, _)| name.clone()).collect()
    }

    /// The numbers of each pool on each node, counted anew.
    pub fn tallies(&self) -> Tallies {
        let leaks = self.leaks();
        let state = self.state.lock();
        let mut all = state.reclaimed.clone();
        for holder in state.holders.values() {
            tally::count(&mut all, holder);
        }
        for leak in leaks {
            if let Some(holder) = state.holders.get(&leak.node) {
                for ip in leak.ips {
                    tally::of(&mut all, holder, ip).candidates += 1;
                }
            }
        }
        all
    }

    /// Each pool, with its addresses and how many of them are reserved.
    pub fn pools(&self) -> Vec<(String, u128, u128)> {
        self.blocks.space().sizes()
    }

    /// For how long it has looked. What was before that counts for no grace.
    pub fn uptime(&self) -> Duration {
        self.clock.monotonic().saturating_sub(self.begun)
    }

    /// Whether what it has derived is what it was derived from. Only a fault of ipledger makes that untrue.
    pub fn is_consistent(&self) -> bool {
        let state = self.state.lock();
        let is_known = |node: &String| state.holders.contains_key(node);
        let is_right = state.workloads.is_consistent() && state.patience.keys().all(is_known);
        drop(state);
        is_right && self.blocks.space().is_consistent()
    }

    /// How often that was found to be untrue. It is looked at with every look through the whole ledger.
    pub fn faults(&self) -> u64 {
        self.state.lock().faults
    }

    /// How many nodes have a record.
    pub fn records(&self) -> usize {
        self.state.lock().holders.len()
    }

    /// Whether it knows of nobody.
    pub fn is_empty(&self) -> bool {
        let state = self.state.lock();
        state.holders.is_empty()
            && state.nodes.is_empty()
            && state.patience.is_empty()
            && state.reclaimed.keys().all(|(_, node)| node.is_empty())
            && state.workloads.is_empty()
    }

    /// What is due for a record.
    fn look(&self, holder: &IPHolder) -> Due {
        let taken = self.blocks.space().of_holder(&holder.metadata.name).count();
        let mut due = self
            .state
            .lock()
            .look(holder, taken, self.clock.monotonic());
        let space = self.blocks.space();
        let mut unwanted = space.unwanted(&holder.metadata.name);
        let is_idle = |cidr| {
            let mut listed = holder.spec.blocks.iter();
            let listed = listed.find(|block| block.cidr == cidr);
            listed.is_none_or(|block| holder.spec.is_unused(block))
        };
        if due.tidy.is_none() && unwanted.any(is_idle) {
            due.tidy = Some(Tidy {
                blocks: Some(BTreeSet::new()),
                ..Tidy::default()
            });
        }
        due
    }

    /// Returns when it is time to clean another record.
    async fn take_turn(&self) {
        let now = self.clock.monotonic();
        let wait = {
            let mut turn = self.turn.lock();
            let own = now.max(*turn);
            *turn = own + PACE;
            own.saturating_sub(now + AT_ONCE * PACE)
        };
        if !wait.is_zero() {
            self.clock.sleep(wait).await;
        }
    }

    /// Returns when the view shows who lives now.
    async fn catch_up(&self) -> Result<(), Refused> {
        let current = EVIDENCE.iter().map(|kind| {
            let (store, clock) = (&*self.store, &*self.clock);
            self.progress.barrier(store, *kind, clock, BARRIER_TIMEOUT)
        });
        try_join_all(current).await?;
        Ok(())
    }

    /// Gives up blocks of a node that is gone and has no record: whoever took them was cut off before he listed them.
    async fn collect_blocks(&self, node: &str) -> Result<(), Refused> {
        let is_left = || {
            let has_blocks = self.blocks.space().of_holder(node).next().is_some();
            has_blocks && !self.state.lock().nodes.contains_key(node)
        };
        if is_left() {
            self.catch_up().await?;
            if is_left() {
                let request = Request::Tidy(Tidy::default());
                self.blocks.ask(node, request).await?;
            }
        }
        Ok(())
    }

    /// Does what is due for this record, after another look at who lives.
    async fn collect(&self, holder: &IPHolder) -> Result<(), Refused> {
        self.take_turn().await;
        self.catch_up().await?;
        // The record is the one from before that: whatever was assigned since is not in it.
        let Some(tidy) = self.look(holder).tidy else {
            return Ok(());
        };
        let node = &holder.metadata.name;
        let reply = self.blocks.ask(node, Request::Tidy(tidy)).await?;
        if let Reply::Released(released) = reply
            && !released.is_empty()
        {
            self.tell(holder, &released);
        }
        Ok(())
    }

    /// Counts what was released, and tells of it.
    fn tell(&self, holder: &IPHolder, released: &[Ip]) {
        let name = &holder.metadata.name;
        let mut state = self.state.lock();
        for ip in released {
            tally::of(&mut state.reclaimed, holder, *ip).reclaimed += 1;
        }
        if !state.holders.contains_key(name) {
            state.forget(name);
        }
        let node = state.nodes.get(name).map(|node| node.uid.clone());
        drop(state);
        let emit = |about: Key, uid: String, message: String| {
            self.events.emit(&Event {
                about,
                uid,
                kind: EventKind::Recovery,
                reason: "AddressesCollected".to_owned(),
                message,
            });
        };
        if let Some(uid) = node {
            let count = released.len();
            let message = format!("{count} addresses of workloads that are gone were released");
            return emit(Key::cluster(Kind::Node, name), uid, message);
        }
        let mut by_pool: BTreeMap<String, usize> = BTreeMap::new();
        for ip in released {
            *by_pool.entry(tally::pool(holder, *ip)).or_default() += 1;
        }
        for (pool, count) in by_pool {
            let uid = self.blocks.space().uid_of(&pool).map(str::to_owned);
            let message =
                format!("{count} addresses of node {name}, which is deleted, were released");
            if let Some(uid) = uid {
                emit(Key::cluster(Kind::IPPool, pool), uid, message);
            }
        }
    }
}

#[async_trait]
impl Reconciler for Collector {
    type Key = Key;

    fn kinds(&self) -> &'static [Kind] {
        Collector::KINDS
    }

    fn observe(&self, change: &Change) -> Vec<Key> {
        self.blocks.observe(std::slice::from_ref(change));
        let space = self.blocks.space();
        self.state
            .lock()
            .observe(change, &space, self.clock.monotonic())
    }

    async fn reconcile(&self, key: &Key) -> Pass<Key> {
        let holder = self.state.lock().holders.get(&key.name).cloned();
        let (next, done) = match holder {
            None => (Next::Wait, self.collect_blocks(&key.name).await),
            Some(holder) => {
                let due = self.look(&holder);
                let scan = due.next.map_or(SCAN, |next| next.min(SCAN));
                let done = match due.tidy {
                    None => Ok(()),
                    Some(_) => self.collect(&holder).await,
                };
                (Next::After(scan), done)
            }
        };
        Pass {
            next: done.map_or_else(|e| Next::Failed(e.to_string()), |()| next),
            ..Pass::settled()
        }
    }

    fn all_keys(&self) -> Vec<Key> {
        if !self.is_consistent() {
            tracing::error!(
                "an index of the collector is not what the ledger says; please report it"
            );
            self.state.lock().faults += 1;
        }
        let space = self.blocks.space();
        self.state.lock().keys(&space)
    }
}

/// The handles on a deleted node whose workloads live. It reads the store, so that any process can ask, with or without a
/// collector.
///
/// # Errors
/// Nodes, pods or virtual machines cannot be listed.
pub async fn survivors(store: &dyn Store, node: &str) -> Result<Vec<String>, StoreError> {
    let key = Key::cluster(Kind::IPHolder, node);
    let holder = store.find::<IPHolderSpec>(&key, ReadAt::Latest).await?;
    let Some(holder) = holder.filter(|holder| !holder.spec.allocations.is_empty()) else {
        return Ok(Vec::new());
    };
    let workloads = read_workloads(store).await?;
    Ok(judge::living(&holder, None, &workloads).cloned().collect())
}

/// Who lives now, read from the store.
async fn read_workloads(store: &dyn Store) -> Result<Workloads, StoreError> {
    let mut workloads = Workloads::default();
    for kind in EVIDENCE {
        let mut pages = store.pages(kind, ListOptions::paged(PAGE));
        while let Some(page) = pages.next().await? {
            let page = page.typed();
            for object in page.items {
                workloads.observe(&Change::new(object.key(), None, Some(object)));
            }
            for error in page.corrupt {
                let StoreError::Corrupt { key, .. } = error else {
                    return Err(error);
                };
                workloads.observe(&Change::unreadable(key));
            }
        }
    }
    Ok(workloads)
}
