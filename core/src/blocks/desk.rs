//! How requests to one holder become a compare-and-swap of its record, and how the record comes by blocks.
//!
//! # Guarantees
//! * A block that a record lists has a live lock of that uid: an [`IPBlock`](type@crate::api::IPBlock), or the entry of
//!   the holder that has lent the one address.
//! * No address is in two records.
//!
//! Three steps carry that (rule one-record-a-node):
//! * The record is read before anything about a new block is proven, and the swap that lists the block is one on
//!   what was read.
//! * A block that is given up is marked in the record before it is deleted. What is marked is never listed.
//! * Whoever has created a block looks for another one over the same addresses before using it. Of two such
//!   blocks, at most one is ever listed.
//!
//! `tests/blocks` visits every order of these steps.

mod block;
mod loan;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use parking_lot::{RwLock, RwLockReadGuard};

use super::record::Cannot;
use super::space::{Source, Tried};
use super::{Refused, Reply, Request, Space, Tidy, index};
use crate::api::{
    HeldBlock, IPBlock, IPHolder, IPHolderSpec, Key, Kind, NodeSpec, Object, Resource, Timestamp,
};
use crate::net::{Family, Ip};
use crate::runtime::{Clock, Progress};
use crate::store::{ErrorClass, Part, ReadAt, Revision, Store, StoreError, StoreExt};
use block::{Found, held};

/// How often a round begins anew because somebody else has written to the record.
const ATTEMPTS: usize = 64;
/// Whoever borrows an address lists it within this time, or never.
pub(crate) const OLD_LOAN: Duration = Duration::from_secs(60);
/// A year, in seconds.
const LONGEST_REST: u64 = 365 * 24 * 3600;
/// How long the view may take to become current.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(5);

/// What all desks of a process share.
pub(super) struct Ground {
    pub(super) store: Arc<dyn Store>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) progress: Progress,
    pub(super) space: RwLock<Space>,
}

impl Ground {
    /// The view.
    pub(super) fn space(&self) -> RwLockReadGuard<'_, Space> {
        self.space.read()
    }

    /// Returns when everything was seen once: before that, nothing is known to be reserved.
    pub(super) async fn loaded(&self) -> Result<(), StoreError> {
        for kind in Space::KINDS {
            let seen =
                self.progress
                    .wait_for(*kind, Revision::default(), &*self.clock, BARRIER_TIMEOUT);
            seen.await?;
        }
        Ok(())
    }

    /// Returns when the view covers every block that was there when this one was created.
    async fn see(&self, created: &IPBlock) -> Result<(), StoreError> {
        let revision = created.metadata.resource_version.unwrap_or_default();
        self.progress
            .wait_for(Kind::IPBlock, revision, &*self.clock, BARRIER_TIMEOUT)
            .await
    }

    /// Returns when the view covers everything of these kinds that was committed before now.
    async fn catch_up(&self, kinds: &[Kind]) -> Result<(), StoreError> {
        // At once: on Kubernetes each may take more than a second.
        let barrier = |kind: &Kind| {
            self.progress
                .barrier(&*self.store, *kind, &*self.clock, BARRIER_TIMEOUT)
        };
        try_join_all(kinds.iter().map(barrier)).await.map(|_| ())
    }
}

/// One holder, as this process knows it.
pub(super) struct Desk {
    node: String,
    /// The record as it was last read or written here.
    record: Option<IPHolder>,
    /// The uids of blocks that are marked as leaving and do not exist any more.
    gone: BTreeSet<String>,
    /// Since when this process has watched each released address rest.
    resting: BTreeMap<(Ip, Timestamp), Duration>,
    /// What was taken and may be in no record, because the swap that was to list it has failed.
    taken: Vec<HeldBlock>,
    /// A block that was created together with the record, before anything was proven about it, and whether both came to
    /// be in one step.
    first: Option<(IPBlock, bool)>,
    /// When this process has last looked whether the borrower of each lent address knows of it.
    loans: BTreeMap<String, Duration>,
}

type Replies = Vec<Result<Reply, Refused>>;

impl Desk {
    pub(super) fn new(node: impl Into<String>) -> Desk {
        Desk {
            node: node.into(),
            record: None,
            gone: BTreeSet::new(),
            resting: BTreeMap::new(),
            taken: Vec::new(),
            first: None,
            loans: BTreeMap::new(),
        }
    }

    /// Carries all requests out with one swap. Each has its answer, in order.
    pub(super) async fn serve(&mut self, requests: &[Request], on: &Ground) -> Replies {
        let recalls = |request: &Request| match request {
            Request::Vacate => true,
            Request::Tidy(tidy) => tidy.loans,
            _ => false,
        };
        if requests.iter().any(recalls)
            && let Ok(Some(record)) = on
                .store
                .find::<IPHolderSpec>(&self.key(), ReadAt::Latest)
                .await
        {
            self.recall(&record.spec.lent, Duration::ZERO, on).await;
        }
        let mut last = None;
        for _ in 0..ATTEMPTS {
            // Whatever cuts this off, what is known now may be old then.
            let record = self.record.take();
            match self.attempt(record, requests, on).await {
                Ok(replies) => return replies,
                // After an unknown outcome, too, the record says what was done: a handle gets the same again.
                Err(e) if is_passing(&e) => last = Some(e),
                Err(StoreError::TooLarge { .. }) if requests.len() > 1 => {
                    // Only one of them may be too much, for the store or for the node.
                    let mut replies = Vec::new();
                    for request in requests {
                        let alone = std::slice::from_ref(request);
                        replies.extend(Box::pin(self.serve(alone, on)).await);
                    }
                    return replies;
                }
                Err(StoreError::TooLarge { .. }) => {
                    return vec![Err(Refused::RecordFull(self.node.clone()))];
                }
                Err(e) => return requests.iter().map(|_| Err(e.clone().into())).collect(),
            }
        }
        let reason = match last {
            Some(e) => format!(
                "others write to the record of node {} all the time ({e}); try again",
                self.node
            ),
            None => "no attempt was made".to_owned(),
        };
        let error = StoreError::Unavailable { reason };
        requests.iter().map(|_| Err(error.clone().into())).collect()
    }

    async fn attempt(
        &mut self,
        known: Option<IPHolder>,
        requests: &[Request],
        on: &Ground,
    ) -> Result<Replies, StoreError> {
        // What an earlier attempt did not take may be gone.
        self.first = None;
        let is_assign = |request: &Request| matches!(request, Request::Assign(_));
        let assigns = requests.iter().any(is_assign);
        let has_node = !assigns || self.has_node(on).await?;
        let is_cached = known.is_some();
        let is_new = assigns && has_node && on.space().of_holder(&self.node).next().is_none();
        let mut record = match known {
            Some(record) => record,
            None if is_new => self.settle(requests, on).await?,
            None => match on.store.find(&self.key(), ReadAt::Latest).await? {
                Some(record) => record,
                None if assigns && has_node => self.create(on).await?,
                None => IPHolder::default(),
            },
        };

        let mut unlisted = Vec::new();
        let looks = |request: &Request| matches!(request, Request::Vacate | Request::Tidy(_));
        if requests.iter().any(looks) {
            unlisted = self.unlisted(&record.spec, on).await?;
            self.taken.extend(unlisted.iter().cloned());
        }
        if record.uid().is_empty() && !self.taken.is_empty() {
            record = self.create(on).await?;
        }
        let (mut taken, mut tried, mut is_current) = (Vec::new(), Tried::default(), false);
        tried.useless = unlisted;
        let (spec, replies) = loop {
            let mut spec = self.begin(&record.spec, on);
            taken
                .iter()
                .for_each(|block: &HeldBlock| spec.blocks.push(block.clone()));
            let (mut replies, mut missing, mut is_short) = (Vec::new(), None, false);
            let mut lacking = None;
            for request in requests {
                let reply = match request {
                    Request::Assign(_) if !has_node => {
                        Err(Refused::UnknownNode(self.node.clone()).into())
                    }
                    request => self.apply(request, &mut spec, record.uid(), &tried, on),
                };
                match reply {
                    Ok(reply) => replies.push(Ok(reply)),
                    Err(Obstacle::Refused(refused)) => replies.push(Err(refused)),
                    Err(Obstacle::Short(refused)) => {
                        is_short = true;
                        if let (Refused::Exhausted { family, .. }, Request::Assign(ask)) =
                            (&refused, request)
                            && tried.has_asked(*family)
                        {
                            lacking = Some((*family, ask));
                        }
                        replies.push(Err(refused));
                    }
                    Err(Obstacle::Source(source)) => {
                        missing = Some(source);
                        break;
                    }
                }
            }
            let Some(source) = missing else {
                if let Some((family, ask)) = lacking.filter(|_| is_current) {
                    let others = on.store.list_all::<IPHolderSpec>().await?;
                    let space = on.space();
                    let has_none = |other: &IPHolder| {
                        let (node, own) = (&other.metadata.name, other.spec.own_blocks());
                        let has_windows = space.has_windows(node);
                        let usable = space.usable(&self.node, ask, &own, has_windows);
                        !other.spec.can_lend(family, &usable)
                    };
                    let others = others.into_iter().filter(has_none);
                    let others = others.map(|other| other.metadata.name);
                    tried.lenders[index(family)] = others.collect();
                    tried.knows_lenders[index(family)] = true;
                    continue;
                }
                if !is_short || is_current {
                    break (spec, replies);
                }
                // What would have helped may have come a moment ago, also to nodes that had nothing to lend.
                on.catch_up(Space::KINDS).await?;
                if self.recall(&record.spec.lent, OLD_LOAN, on).await {
                    return Err(StoreError::Conflict { key: self.key() });
                }
                tried.lenders = Default::default();
                is_current = true;
                continue;
            };
            let found = match &*source {
                Source::Block(candidate) => self.take(candidate, on).await?,
                Source::Loan(loan) => self.borrow(loan, &record.spec, &taken, on).await?,
            };
            if let Found::Ours(block) | Found::Useless(block) = &found {
                self.taken.push(block.clone());
            }
            match found {
                Found::Ours(block) => taken.push(block),
                Found::Useless(block) => {
                    tried.add(&source);
                    tried.useless.push(block);
                }
                Found::Nothing => tried.add(&source),
            }
        };
        if is_cached && spec == record.spec {
            // A swap proves that the record was known as it is. Without one, it is read again.
            return Err(StoreError::Conflict { key: self.key() });
        }
        // Each request may have made room for a block, in which the next one finds an address after all.
        let most = on.space().config().max_blocks_per_host as usize;
        let used = |spec: &IPHolderSpec, family| {
            let used = spec.own_of(family).filter(|block| !spec.is_unused(block));
            used.count()
        };
        // Which blocks are empty takes a look at each address: first it is asked how many there are.
        let exceeds = |family| {
            spec.own_of(family).count() > most
                && used(&spec, family) > most.max(used(&record.spec, family))
        };
        if requests.len() > 1 && Family::ALL.into_iter().any(exceeds) {
            return Err(StoreError::TooLarge {
                key: self.key(),
                size: spec.blocks.len(),
                limit: most,
            });
        }
        self.swap(record, spec, &taken, on).await?;
        Ok(replies)
    }

    /// The record as it is now, before any request.
    fn begin(&mut self, spec: &IPHolderSpec, on: &Ground) -> IPHolderSpec {
        let mut spec = spec.clone();
        spec.leaving.retain(|uid, _| !self.gone.contains(uid));
        let cooldown = Duration::from_secs(on.space().config().cooldown_seconds.min(LONGEST_REST));
        let (now, monotonic) = (on.clock.now(), on.clock.monotonic());
        // The clocks of nodes differ, and a node may have written a time that is wrong. A whole cool-down that was
        // watched counts; otherwise twice as much, so that a clock may be wrong by some minutes.
        let unseen = (2 * cooldown).max(cooldown + Duration::from_secs(300));
        let rests: BTreeSet<_> = spec
            .cooling
            .iter()
            .map(|rest| (rest.ip, rest.released_at))
            .collect();
        self.resting.retain(|rest, _| rests.contains(rest));
        let resting = &mut self.resting;
        spec.thaw(|rest| {
            let since = *resting
                .entry((rest.ip, rest.released_at))
                .or_insert(monotonic);
            monotonic - since >= cooldown || now.since(rest.released_at) >= unseen
        });
        spec
    }

    /// What a request makes of the record.
    fn apply(
        &self,
        request: &Request,
        spec: &mut IPHolderSpec,
        uid: &str,
        tried: &Tried,
        on: &Ground,
    ) -> Result<Reply, Obstacle> {
        let (space, now) = (on.space(), on.clock.now());
        match request {
            Request::Assign(ask) => {
                if space.config().cooldown_seconds > 0
                    && !spec.has_room_to_rest(ask, on.store.capabilities().max_object_bytes)
                {
                    return Err(Refused::RecordFull(self.node.clone()).into());
                }
                let has_windows = space.has_windows(&self.node);
                let usable = space.usable(&self.node, ask, &spec.blocks, has_windows);
                let lack = match spec.assign(ask, &usable, now) {
                    Ok((ips, sequence)) => {
                        let record = uid.to_owned();
                        return Ok(Reply::Assigned {
                            ips,
                            sequence,
                            record,
                        });
                    }
                    Err(Cannot::Refuse(refused)) => return Err(refused.into()),
                    Err(Cannot::Lack(lack)) => lack,
                };
                let source = space.source(&self.node, spec, ask, lack, tried);
                Err(source.map_or_else(Obstacle::Short, |source| Obstacle::Source(source.into())))
            }
            Request::Release(ask) => {
                let cools = space.config().cooldown_seconds > 0;
                Ok(Reply::Released(spec.release(uid, ask, cools, now)?))
            }
            Request::Tidy(tidy) => {
                let Tidy { rested, blocks, .. } = tidy;
                let cools = space.config().cooldown_seconds > 0;
                let releases = tidy.releases.iter();
                let released = releases.flat_map(|ask| spec.release(uid, ask, cools, now));
                let released = released.flatten().collect();
                spec.thaw(|rest| rested.contains(&(rest.ip, rest.released_at)));
                let is_old =
                    |block: &HeldBlock| blocks.as_ref().is_none_or(|b| b.contains(&block.uid));
                spec.give_up(is_old);
                Ok(Reply::Released(released))
            }
            Request::Vacate => {
                // Nobody is there any more who could still use one.
                let ips = spec.release_all(now);
                let blocks = spec.give_up(|_| true) + tried.useless.len();
                Ok(Reply::Vacated { ips, blocks })
            }
        }
    }

    /// Writes the record, if it is another one now.
    async fn swap(
        &mut self,
        mut record: IPHolder,
        mut spec: IPHolderSpec,
        taken: &[HeldBlock],
        on: &Ground,
    ) -> Result<(), StoreError> {
        // Neither what is of no use any more is kept, nor what was taken for a request that was refused in the end.
        {
            let space = on.space();
            let most = space.config().max_blocks_per_host;
            let is_too_many = Family::ALL.map(|family| spec.own_of(family).count() as u64 > most);
            spec.give_up(|block| {
                let is_unwanted = || space.is_unwanted(&self.node, &block.pool, block.cidr);
                let is_one_of_too_many = is_too_many[index(block.cidr.family())];
                block.lender.is_some()
                    || taken.contains(block)
                    || is_one_of_too_many
                    || is_unwanted()
            });
        }
        // Neither is what cannot be used, or what an earlier attempt has taken and this one does without.
        for block in &self.taken {
            if !spec.knows(&block.uid) {
                spec.leaving.insert(block.uid.clone(), block.clone());
            }
        }
        if spec != record.spec && !record.uid().is_empty() {
            record.spec = spec;
            let stored = on.store.update(record.to_object()?, Part::Main).await?;
            record.metadata = stored.metadata;
            self.gone
                .retain(|uid| record.spec.leaving.contains_key(uid));
        }
        self.taken.clear();
        let now = on.clock.monotonic();
        for rest in &record.spec.cooling {
            self.resting
                .entry((rest.ip, rest.released_at))
                .or_insert(now);
        }
        self.record = (!record.uid().is_empty()).then_some(record);
        Ok(())
    }

    fn key(&self) -> Key {
        Key::cluster(Kind::IPHolder, &self.node)
    }

    async fn has_node(&self, on: &Ground) -> Result<bool, StoreError> {
        Ok(on.space().has_node(&self.node) || self.is_registered(on).await?)
    }

    /// The same, without the view, which may be old.
    async fn is_registered(&self, on: &Ground) -> Result<bool, StoreError> {
        let node = Key::cluster(Kind::Node, &self.node);
        let node = on.store.find::<NodeSpec>(&node, ReadAt::Latest).await?;
        Ok(node.is_some())
    }

    /// The record of a node that seems to have nothing yet: it is created together with the first block.
    async fn settle(&mut self, requests: &[Request], on: &Ground) -> Result<IPHolder, StoreError> {
        let (empty, tried) = (IPHolderSpec::default(), Tried::default());
        let needs = |request| match self.apply(request, &mut empty.clone(), "", &tried, on) {
            Err(Obstacle::Source(source)) => Some(*source),
            _ => None,
        };
        let record = match requests.iter().find_map(needs) {
            Some(Source::Block(wanted)) => {
                let record = self.empty().to_object()?;
                let block = self.block(&wanted).to_object()?;
                let [record, block] = on.store.create_both(record, block).await;
                if let Ok(block) = block {
                    let revision = record.as_ref().ok().and_then(Object::revision);
                    let at_once = revision == block.revision();
                    let block = Resource::try_from(block)?;
                    self.taken.push(held(wanted.cidr, &block));
                    self.first = Some((block, at_once));
                }
                record.and_then(|record| Ok(record.try_into()?))
            }
            _ => self.create(on).await,
        };
        match record {
            Err(StoreError::AlreadyExists { key, .. }) => {
                let found = on.store.find(&key, ReadAt::Latest).await?;
                found.ok_or(StoreError::Conflict { key })
            }
            record => record,
        }
    }

    /// Creates the empty record. A record is never created with a block in it: whoever had seen the holder without a
    /// record could not tell that it had lost the block meanwhile.
    async fn create(&self, on: &Ground) -> Result<IPHolder, StoreError> {
        on.store.create_resource(&self.empty()).await
    }

    fn empty(&self) -> IPHolder {
        let mut record = IPHolder::default();
        record.metadata.name.clone_from(&self.node);
        record
    }

    /// Whether it knows the record.
    pub(super) fn has_record(&self) -> bool {
        self.record.is_some()
    }
}

/// Why a request cannot be carried out with the blocks of the record.
enum Obstacle {
    Refused(Refused),
    /// Pools and blocks, as they are known, cannot help.
    Short(Refused),
    /// This might help.
    Source(Box<Source>),
}

impl From<Refused> for Obstacle {
    fn from(refused: Refused) -> Obstacle {
        Obstacle::Refused(refused)
    }
}

/// Whether it is enough to read again what is there now.
fn is_passing(e: &StoreError) -> bool {
    matches!(e.class(), ErrorClass::Refresh | ErrorClass::Unknown)
}
