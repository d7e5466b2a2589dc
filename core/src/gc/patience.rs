use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::judge::{Rule, leaks};
use super::live_list::LiveList;
use super::workloads::Workloads;
use crate::api::{HeldBlock, IPAMConfigSpec, IPHolder, Timestamp};
use crate::blocks::{OLD_LOAN, Release, Tidy};
use crate::net::{Family, Ip};

/// Most addresses that are released at once.
const BATCH: usize = 1_000;

/// An address that nobody has, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leak {
    /// The node.
    pub node: String,
    /// The handle.
    pub handle: String,
    /// Its addresses.
    pub ips: Vec<Ip>,
    /// Why nobody has them.
    pub rule: Rule,
    /// When they are released; `None` if they are not as long as the configuration is as it is.
    pub left: Option<Duration>,
}

/// Since when this process has seen what is not needed any more, on one node. The clocks of others, and what was before
/// this process began, do not count.
#[derive(Clone, Debug, Default)]
pub(super) struct Patience {
    leaks: BTreeMap<(String, u64), Duration>,
    empty: BTreeMap<String, Duration>,
    cooling: BTreeMap<(Ip, Timestamp), Duration>,
    /// Addresses that are lent to a node that does not know of it.
    loans: BTreeMap<String, Duration>,
    /// Since when there are blocks that are half taken, or half given up.
    unfinished: Option<Duration>,
}

/// What is known around a record.
pub(super) struct Around<'a> {
    /// The node, if it is there.
    pub(super) node: Option<&'a Node>,
    /// The records of all nodes.
    pub(super) holders: &'a BTreeMap<String, Arc<IPHolder>>,
    pub(super) workloads: &'a Workloads,
    pub(super) config: &'a IPAMConfigSpec,
    pub(super) now: Duration,
}

/// What there is to know of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Node {
    pub(super) uid: String,
    /// What lives there, if the host tells it.
    pub(super) live: Option<LiveList>,
    /// When that was told.
    pub(super) listed: Duration,
    /// Its blocks come from another address management, which has not finished yet.
    pub(super) migrates: bool,
}

/// What is to be done at a node now.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Due {
    pub(super) tidy: Option<Tidy>,
    /// When something else will be, if nothing changes.
    pub(super) next: Option<Duration>,
}

impl Due {
    /// Whether this is due after having lasted since then.
    fn has_lasted(&mut self, since: Duration, grace: Duration, now: Duration) -> bool {
        let left = since.saturating_add(grace).saturating_sub(now);
        if !left.is_zero() {
            self.next = Some(self.next.map_or(left, |next| next.min(left)));
        }
        left.is_zero()
    }
}

impl Patience {
    /// Forgets since when these handles were leaks.
    pub(super) fn acquit<'a>(&mut self, living: impl Iterator<Item = &'a String>) {
        if !self.leaks.is_empty() {
            let living: BTreeSet<&String> = living.collect();
            self.leaks.retain(|(handle, _), _| !living.contains(handle));
        }
    }

    /// Looks at the record of a node that has `taken` blocks, and says what is due.
    pub(super) fn look(&mut self, holder: &IPHolder, taken: usize, around: &Around<'_>) -> Due {
        let mut due = Due::default();
        let releases = self.look_at_leaks(holder, around, &mut due);
        let blocks = self.look_at_blocks(holder, around, &mut due);
        let rested = self.look_at_cooling(holder, around, &mut due);
        let is_left = holder.spec.allocations.len() > releases.len();
        // `None` is all blocks: a node that is gone and has no allocation left keeps none.
        let blocks = (around.node.is_some() || is_left).then_some(blocks);
        let loans = self.look_at_loans(holder, around, &mut due);
        let is_cut_off = self.is_cut_off(holder, taken, around, &mut due);
        let keeps_blocks = blocks.as_ref().is_some_and(BTreeSet::is_empty);
        let is_nothing = releases.is_empty() && rested.is_empty() && keeps_blocks;
        let tidy = Tidy {
            releases,
            rested,
            blocks,
            loans,
        };
        due.tidy = (loans || is_cut_off || !is_nothing).then_some(tidy);
        due
    }

    /// The leaks of a record, and when each will be released.
    pub(super) fn report(&self, holder: &IPHolder, around: &Around<'_>) -> Vec<Leak> {
        let node = &holder.metadata.name;
        let all = leaks(holder, around.node, around.workloads);
        all.map(|(handle, allocation, rule)| {
            let seen = self.leaks.get(&(handle.clone(), allocation.sequence));
            let since = seen.copied().unwrap_or(around.now);
            let grace = rule.grace(around.config);
            Leak {
                node: node.clone(),
                handle: handle.clone(),
                ips: allocation.ips.clone(),
                rule,
                left: grace.map(|grace| since.saturating_add(grace).saturating_sub(around.now)),
            }
        })
        .collect()
    }

    fn look_at_leaks(
        &mut self,
        holder: &IPHolder,
        around: &Around<'_>,
        due: &mut Due,
    ) -> Vec<Release> {
        let (mut known, mut count) = (std::mem::take(&mut self.leaks), 0);
        let mut releases = Vec::new();
        for (handle, allocation, rule) in leaks(holder, around.node, around.workloads) {
            let this = (handle.clone(), allocation.sequence);
            let since = known.remove(&this).unwrap_or(around.now);
            self.leaks.insert(this, since);
            let grace = rule.grace(around.config);
            let is_due = grace.is_some_and(|grace| match around.node {
                // What a host has listed a while ago says nothing of now: the next list decides.
                Some(node) if rule == Rule::NotListed => node.listed >= since.saturating_add(grace),
                _ => due.has_lasted(since, grace, around.now),
            });
            if is_due && count < BATCH {
                count += allocation.ips.len();
                releases.push(Release {
                    handle: handle.clone(),
                    ip: None,
                    stamp: Some((holder.uid().to_owned(), allocation.sequence)),
                });
            }
        }
        releases
    }

    /// The blocks that nothing was held in for long. A node keeps one of each family, so that its next workload does not
    /// have to wait for a new one.
    fn look_at_blocks(
        &mut self,
        holder: &IPHolder,
        around: &Around<'_>,
        due: &mut Due,
    ) -> BTreeSet<String> {
        let known = std::mem::take(&mut self.empty);
        let config = around.config;
        let grace = config.empty_block_grace_seconds;
        let grace = Duration::from_secs(grace.unwrap_or(config.leak_grace_seconds));
        if around.node.is_none_or(|node| node.migrates) || grace.is_zero() {
            return BTreeSet::new();
        }
        let mut old = BTreeSet::new();
        for family in Family::ALL {
            let is_own = |b: &&HeldBlock| b.lender.is_none() && b.cidr.family() == family;
            let own = holder.spec.blocks.iter().filter(is_own);
            let (empty, used): (Vec<_>, Vec<_>) = own.partition(|b| holder.spec.is_unused(b));
            for block in empty.iter().skip(usize::from(used.is_empty())) {
                let since = known.get(&block.uid).copied().unwrap_or(around.now);
                self.empty.insert(block.uid.clone(), since);
                if due.has_lasted(since, grace, around.now) {
                    old.insert(block.uid.clone());
                }
            }
        }
        old
    }

    /// Whether blocks were taken and never listed, or given up and never deleted. Whoever tidies the record finishes that.
    fn is_cut_off(
        &mut self,
        holder: &IPHolder,
        taken: usize,
        around: &Around<'_>,
        due: &mut Due,
    ) -> bool {
        let listed = holder.spec.blocks.iter().filter(|b| b.lender.is_none());
        self.unfinished = match holder.spec.leaving.is_empty() && taken <= listed.count() {
            true => None,
            false => self.unfinished.or(Some(around.now)),
        };
        let since = self.unfinished;
        since.is_some_and(|since| due.has_lasted(since, OLD_LOAN, around.now))
    }

    /// Whether an address is lent to somebody who was cut off before he knew of it.
    fn look_at_loans(&mut self, holder: &IPHolder, around: &Around<'_>, due: &mut Due) -> bool {
        let known = std::mem::take(&mut self.loans);
        for lent in &holder.spec.lent {
            let borrower = around.holders.get(&lent.to);
            if !borrower.is_some_and(|borrower| borrower.spec.knows(&lent.uid)) {
                let since = known.get(&lent.uid).copied().unwrap_or(around.now);
                self.loans.insert(lent.uid.clone(), since);
            }
        }
        let all = self.loans.values();
        let old = all.filter(|since| due.has_lasted(**since, OLD_LOAN, around.now));
        old.count() > 0
    }

    /// The released addresses that have rested for long enough.
    fn look_at_cooling(
        &mut self,
        holder: &IPHolder,
        around: &Around<'_>,
        due: &mut Due,
    ) -> BTreeSet<(Ip, Timestamp)> {
        let known = std::mem::take(&mut self.cooling);
        let grace = Duration::from_secs(around.config.cooldown_seconds);
        for rest in &holder.spec.cooling {
            let this = (rest.ip, rest.released_at);
            let since = known.get(&this).copied().unwrap_or(around.now);
            self.cooling.insert(this, since);
        }
        let all = self.cooling.iter();
        let rested = all.filter(|(_, since)| due.has_lasted(**since, grace, around.now));
        rested.map(|(rest, _)| *rest).collect()
    }
}
