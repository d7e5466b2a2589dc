//! What a holder's record says, and what a request makes of it.

use std::collections::BTreeMap;

use super::space::Loan;
use super::{Assign, Refused, Release, index};
use crate::api::{Allocation, Cooling, HeldBlock, IPHolderSpec, Lent, Timestamp};
use crate::net::{Family, Ip, Occupancy, RangeSet};

/// The longest entry of one address in a record, without handle and attributes.
const ENTRY_BYTES: usize = 100;

/// What no block of the record can give.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lack {
    /// So many addresses of a family.
    Count(Family, usize),
    /// This address.
    Ip(Ip),
}

/// Why a record alone cannot serve a request.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Cannot {
    /// Another block might.
    Lack(Lack),
    /// Nothing could.
    Refuse(Refused),
}

impl From<Refused> for Cannot {
    fn from(refused: Refused) -> Cannot {
        Cannot::Refuse(refused)
    }
}

impl IPHolderSpec {
    /// Assigns what is asked for, from these addresses. Changes nothing if it cannot.
    pub(super) fn assign(
        &mut self,
        ask: &Assign,
        usable: &RangeSet,
        now: Timestamp,
    ) -> Result<(Vec<Ip>, u64), Cannot> {
        if let Some(held) = self.allocations.get_mut(&ask.handle) {
            let pool_of = |ip: &Ip| {
                let mut blocks = self.blocks.iter();
                blocks
                    .find(|block| block.cidr.contains(*ip))
                    .map(|block| &block.pool)
            };
            let is_named = |ip| pool_of(ip).is_some_and(|pool| ask.pools.contains(pool));
            let is_of_pools = ask.pools.is_empty() || held.ips.iter().all(is_named);
            if !is_answer(held, ask) || !is_of_pools {
                let (handle, has) = (ask.handle.clone(), held.ips.clone());
                return Err(Refused::HandleInUse { handle, has }.into());
            }
            // A release that has judged the allocation before must miss it.
            self.sequence = self.sequence.saturating_add(1);
            held.sequence = self.sequence;
            return Ok((held.ips.clone(), held.sequence));
        }
        let mut used = self.used(&ask.handle);
        let mut ips = Vec::new();
        // A sandbox that lost its power gave nothing back, and its pod keeps the collector from doing so.
        let pod = pod_of(&ask.attributes);
        let is_earlier = |held: &Allocation| pod.is_some() && held.pod() == pod;
        for ip in &ask.ips {
            let mut all = self.allocations.values();
            if !used.insert(*ip) && !all.any(|held| is_earlier(held) && held.ips.contains(ip)) {
                let by = self.who(*ip);
                return Err(Refused::Taken { ip: *ip, by }.into());
            }
            if !usable.contains(*ip) {
                return Err(Cannot::Lack(Lack::Ip(*ip)));
            }
            ips.push(*ip);
        }
        for family in Family::ALL {
            let wanted = ask.counts[index(family)];
            for got in 0..wanted {
                let Some(ip) = self.pick(family, &ask.handle, usable, &used) else {
                    return Err(Cannot::Lack(Lack::Count(family, wanted - got)));
                };
                used.insert(ip);
                ips.push(ip);
            }
        }
        if !ask.ips.is_empty() {
            self.allocations.retain(|_, held| {
                held.ips.retain(|ip| !ask.ips.contains(ip));
                !held.ips.is_empty()
            });
        }
        self.freed.retain(|ip| !ips.contains(ip));
        self.cooling.retain(|rest| !ips.contains(&rest.ip));
        self.sequence = self.sequence.saturating_add(1);
        let allocation = Allocation {
            sequence: self.sequence,
            since: now,
            ips: ips.clone(),
            attributes: ask.attributes.clone(),
        };
        self.allocations.insert(ask.handle.clone(), allocation);
        Ok((ips, self.sequence))
    }

    /// Gives back what is asked for; it rests first if `cools`. Nothing held is no error.
    pub(super) fn release(
        &mut self,
        uid: &str,
        ask: &Release,
        cools: bool,
        now: Timestamp,
    ) -> Result<Vec<Ip>, Refused> {
        let Some(held) = self.allocations.get_mut(&ask.handle) else {
            return Ok(Vec::new());
        };
        if let Some((holder, sequence)) = &ask.stamp
            && (holder != uid || *sequence != held.sequence)
        {
            let (handle, now) = (ask.handle.clone(), held.sequence);
            return Err(Refused::Stale { handle, now });
        }
        let is_meant = |ip: &Ip| ask.ip.is_none_or(|only| only == *ip);
        let ips: Vec<Ip> = held.ips.extract_if(.., |ip| is_meant(ip)).collect();
        if held.ips.is_empty() {
            self.allocations.remove(&ask.handle);
        }
        if cools {
            self.cooling.extend(ips.iter().map(|ip| Cooling {
                ip: *ip,
                handle: ask.handle.clone(),
                released_at: now,
            }));
        } else {
            self.freed.extend(&ips);
        }
        Ok(ips)
    }

    /// Whether the record stays within `limit` bytes if this request is served and any of its addresses are released
    /// afterwards. A resting address can be larger than a held one, and a release must not fail for lack of room.
    pub(super) fn has_room_to_rest(&self, ask: &Assign, limit: usize) -> bool {
        let rests = |handle: &str, count: usize| count * (ENTRY_BYTES + json_bytes(handle));
        let holds = |handle: &str, count: usize, attributes: &BTreeMap<String, String>| {
            let texts = attributes.iter().flat_map(|(name, value)| [name, value]);
            rests(handle, count) + texts.map(|text| json_bytes(text)).sum::<usize>()
        };
        let held = self.allocations.iter();
        let held = held.map(|(handle, a)| holds(handle, a.ips.len(), &a.attributes));
        let resting = self.cooling.iter().map(|rest| rests(&rest.handle, 1));
        let count = ask.ips.len() + ask.counts.iter().sum::<usize>();
        let bytes = held.chain(resting).sum::<usize>() + holds(&ask.handle, count, &ask.attributes);
        // The last quarter is for metadata, blocks, loans and free addresses.
        self.allocations.contains_key(&ask.handle) || bytes <= limit / 4 * 3
    }

    /// Gives everything back; returns how many addresses that were.
    pub(super) fn release_all(&mut self, now: Timestamp) -> usize {
        self.thaw(|_| true);
        let handles: Vec<String> = self.allocations.keys().cloned().collect();
        let release = |handle| Release {
            handle,
            ip: None,
            stamp: None,
        };
        let released = handles.into_iter().map(release);
        let released = released.map(|ask| self.release("", &ask, false, now));
        released.flatten().map(|ips| ips.len()).sum()
    }

    /// Frees what has rested long enough.
    pub(super) fn thaw(&mut self, mut has_rested: impl FnMut(&Cooling) -> bool) {
        let rested = self.cooling.extract_if(.., |rest| has_rested(rest));
        self.freed.extend(rested.map(|rest| rest.ip));
    }

    /// The blocks that are not lent by another holder.
    pub(super) fn own_blocks(&self) -> Vec<HeldBlock> {
        let own = self.blocks.iter().filter(|block| block.lender.is_none());
        own.cloned().collect()
    }

    /// The same of one family.
    pub(super) fn own_of(&self, family: Family) -> impl Iterator<Item = &HeldBlock> {
        let own = self.blocks.iter().filter(|block| block.lender.is_none());
        own.filter(move |block| block.cidr.family() == family)
    }

    /// Marks the blocks that nothing is held in as leaving; returns how many.
    pub(super) fn give_up(&mut self, which: impl Fn(&HeldBlock) -> bool) -> usize {
        // Most requests have no such block, and need not know what is used.
        if !self.blocks.iter().any(&which) {
            return 0;
        }
        let used = self.used("");
        let is_empty = |block: &HeldBlock| {
            let all = RangeSet::from_ranges([block.cidr]);
            used.count_in(&all, block.cidr.family()) == 0
        };
        let gone = self
            .blocks
            .extract_if(.., |block| is_empty(block) && which(block));
        let gone: Vec<HeldBlock> = gone.collect();
        let (count, freed) = (gone.len(), &mut self.freed);
        for block in gone {
            freed.retain(|ip| !block.cidr.contains(*ip));
            self.leaving.insert(block.uid.clone(), block);
        }
        count
    }

    /// Whether nobody has an address of this block, or had one a moment ago.
    pub(crate) fn is_unused(&self, block: &HeldBlock) -> bool {
        let held = self.allocations.values().flat_map(|a| &a.ips);
        let rests = self.cooling.iter().map(|rest| &rest.ip);
        let lent = self.lent.iter().map(|lent| &lent.ip);
        let mut all = held.chain(rests).chain(lent);
        !all.any(|ip| block.cidr.contains(*ip))
    }

    /// Whether one of these addresses is free.
    pub(super) fn can_lend(&self, family: Family, usable: &RangeSet) -> bool {
        self.used("").first_free(usable, family).is_some()
    }

    /// Lends an address to another holder.
    pub(super) fn lend(
        &mut self,
        uid: &str,
        to: &str,
        loan: &Loan,
        usable: &RangeSet,
    ) -> Option<Lent> {
        let used = self.used("");
        let ip = match loan.ip {
            Some(ip) => (usable.contains(ip) && !used.contains(ip)).then_some(ip)?,
            None => self.pick(loan.family, "", usable, &used)?,
        };
        self.freed.retain(|freed| *freed != ip);
        self.sequence = self.sequence.saturating_add(1);
        let lent = Lent {
            ip,
            to: to.to_owned(),
            uid: format!("{uid}/{}", self.sequence),
        };
        self.lent.push(lent.clone());
        Some(lent)
    }

    /// Takes a lent address back.
    pub(super) fn take_back(&mut self, uid: &str) -> bool {
        let lent = self.lent.extract_if(.., |lent| lent.uid == uid);
        let back: Vec<Ip> = lent.map(|lent| lent.ip).collect();
        self.freed.extend(&back);
        !back.is_empty()
    }

    /// Whether it lists this block, or gives it up.
    pub(crate) fn knows(&self, uid: &str) -> bool {
        self.leaving.contains_key(uid) || self.blocks.iter().any(|block| block.uid == uid)
    }

    /// Whether nothing is left that anybody could miss.
    pub(super) fn is_empty(&self) -> bool {
        self.blocks.is_empty() && self.allocations.is_empty() && self.leaving.is_empty()
    }

    /// Who has an address of this record, for people.
    fn who(&self, ip: Ip) -> String {
        let holds = self.allocations.iter().find(|(_, a)| a.ips.contains(&ip));
        if let Some((handle, _)) = holds {
            return format!("{handle} holds it");
        }
        match self.lent.iter().find(|lent| lent.ip == ip) {
            Some(lent) => format!("it is lent to node {}", lent.to),
            None => "it was released a moment ago and rests".to_owned(),
        }
    }

    /// The address that is next: one that nobody ever had, or else the one that is free longest. Whoever had one
    /// that rests gets that.
    fn pick(
        &self,
        family: Family,
        handle: &str,
        usable: &RangeSet,
        used: &Occupancy,
    ) -> Option<Ip> {
        let is_fit = |ip: &Ip| ip.family() == family && usable.contains(*ip) && !used.contains(*ip);
        let mut own = self.cooling.iter().filter(|rest| rest.handle == handle);
        if let Some(rest) = own.find(|rest| is_fit(&rest.ip)) {
            return Some(rest.ip);
        }
        let mut passed = used.clone();
        self.freed.iter().for_each(|ip| {
            passed.insert(*ip);
        });
        let new = passed.first_free(usable, family);
        new.or_else(|| self.freed.iter().copied().find(is_fit))
    }

    /// The addresses that `handle` cannot have.
    fn used(&self, handle: &str) -> Occupancy {
        let held = self.allocations.values().flat_map(|a| &a.ips).copied();
        let rests = self.cooling.iter().filter(|rest| rest.handle != handle);
        let lent = self.lent.iter().map(|lent| lent.ip);
        Occupancy::of(held.chain(rests.map(|rest| rest.ip)).chain(lent))
    }
}

impl Allocation {
    /// Namespace, name and, if it was told, uid of the pod that it is for.
    pub(crate) fn pod(&self) -> Option<PodName<'_>> {
        pod_of(&self.attributes)
    }
}

type PodName<'a> = (&'a str, &'a str, Option<&'a str>);

fn pod_of(attributes: &BTreeMap<String, String>) -> Option<PodName<'_>> {
    let says = |name| attributes.get(name).map(String::as_str);
    Some((says("namespace")?, says("pod")?, says("uid")))
}

/// Whether an allocation is what the request would have got.
fn is_answer(held: &Allocation, ask: &Assign) -> bool {
    let others = held.ips.iter().filter(|ip| !ask.ips.contains(ip));
    let mut counts = [0, 0];
    others.for_each(|ip| counts[index(ip.family())] += 1);
    let all_named = ask.ips.iter().all(|ip| held.ips.contains(ip));
    all_named && counts == ask.counts && held.attributes == ask.attributes
}

/// An upper bound for a text in JSON, with its quotes and separator. Kubernetes escapes more than JSON asks for.
fn json_bytes(text: &str) -> usize {
    let is_escaped = |c: &char| c.is_control() || "\"\\<>&\u{2028}\u{2029}".contains(*c);
    3 + text.len() + 5 * text.chars().filter(is_escaped).count()
}
