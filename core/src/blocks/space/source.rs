//! Where a node takes what its blocks lack.

use std::collections::BTreeSet;

use super::pool::Pool;
use super::{Block, Space};
use crate::api::{HeldBlock, IPHolderSpec, PoolRef};
use crate::blocks::record::Lack;
use crate::blocks::{Assign, Refused, index};
use crate::net::{Family, Ip, IpRange, RangeSet, spread};

/// How many other nodes a request asks for an address before it lists the records of all.
const LENDERS: usize = 16;

/// What a request has tried in vain.
#[derive(Default)]
pub(in crate::blocks) struct Tried {
    /// Blocks that are somebody else's, whatever the view says.
    pub(in crate::blocks) blocks: BTreeSet<IpRange>,
    /// Holders that had nothing of each family to lend.
    pub(in crate::blocks) lenders: [BTreeSet<String>; 2],
    /// Whether these are all of them.
    pub(in crate::blocks) knows_lenders: [bool; 2],
    /// Blocks that were taken and cannot be used.
    pub(in crate::blocks) useless: Vec<HeldBlock>,
}

impl Tried {
    /// Nothing came of this.
    pub(in crate::blocks) fn add(&mut self, source: &Source) {
        match source {
            Source::Block(candidate) => self.blocks.insert(candidate.cidr),
            Source::Loan(loan) => self.lenders[index(loan.family)].insert(loan.lender.clone()),
        };
    }

    /// Whether so many were asked for an address of this family in vain that all are to be looked at.
    pub(in crate::blocks) fn has_asked(&self, family: Family) -> bool {
        self.lenders[index(family)].len() >= LENDERS && !self.knows_lenders[index(family)]
    }
}

/// Where an address that no own block has may come from.
#[derive(Clone, Debug)]
pub(in crate::blocks) enum Source {
    /// This block, which is free or was taken by the same node and never listed.
    Block(Candidate),
    /// One address of another holder's block.
    Loan(Loan),
}

/// An address that another holder may lend.
#[derive(Clone, Debug)]
pub(in crate::blocks) struct Loan {
    pub(in crate::blocks) lender: String,
    pub(in crate::blocks) family: Family,
    /// This very one.
    pub(in crate::blocks) ip: Option<Ip>,
    /// The request that it is for.
    pub(in crate::blocks) ask: Assign,
}

/// A block that a node may take.
#[derive(Clone, Debug)]
pub(in crate::blocks) struct Candidate {
    pub(in crate::blocks) cidr: IpRange,
    pub(in crate::blocks) pool: PoolRef,
}

impl Space {
    /// Where to take what the blocks of the holder lack.
    pub(in crate::blocks) fn source(
        &self,
        node: &str,
        spec: &IPHolderSpec,
        ask: &Assign,
        lack: Lack,
        tried: &Tried,
    ) -> Result<Source, Refused> {
        if let Lack::Ip(ip) = lack
            && self.reserved.contains(ip)
        {
            let by = "it is reserved, or the gateway of its pool".to_owned();
            return Err(Refused::Taken { ip, by });
        }
        let family = match lack {
            Lack::Count(family, _) => family,
            Lack::Ip(ip) => ip.family(),
        };
        let pools = self.pools_for(node, ask, lack)?;
        // One that is empty and of no use to this request makes room for another one.
        let is_useful = |block: &&HeldBlock| {
            let usable = || self.usable(node, ask, std::slice::from_ref(*block), false);
            let is_named = ask.ips.iter().any(|ip| block.cidr.contains(*ip));
            let is_asked = is_named || ask.counts[index(family)] > 0;
            !spec.is_unused(block) || (is_asked && usable() != RangeSet::new())
        };
        let own = spec.own_of(family).filter(is_useful).count();
        let room = self.config.max_blocks_per_host.saturating_sub(own as u64);
        let is_new = |cidr: IpRange| {
            let names = |block: &HeldBlock| block.cidr == cidr;
            let leaving = spec.leaving.values();
            !spec.blocks.iter().chain(leaving).any(names) && !tried.blocks.contains(&cidr)
        };
        if room > 0
            && let Some(candidate) = self.candidate(&pools, node, lack, room, &is_new)
        {
            return Ok(Source::Block(candidate));
        }
        if !self.config.strict_affinity && !tried.has_asked(family) {
            let in_vain = &tried.lenders[index(family)];
            for (_, pool) in &pools {
                let ip = match lack {
                    Lack::Ip(ip) => Some(ip),
                    Lack::Count(..) => None,
                };
                let lender = match ip {
                    Some(ip) => self.holder_of(ip).filter(|lender| *lender != node),
                    None => self.lender(pool, node, &ask.handle, in_vain),
                };
                if let Some(lender) = lender.filter(|lender| !in_vain.contains(*lender)) {
                    return Ok(Source::Loan(Loan {
                        lender: lender.clone(),
                        family,
                        ip,
                        ask: ask.clone(),
                    }));
                }
            }
        }
        if let Lack::Ip(ip) = lack {
            let by = match self.holder_of(ip) {
                Some(other) if self.config.strict_affinity => {
                    format!("its block is that of node {other}")
                }
                Some(other) => format!("it is held or rests in a block of node {other}"),
                None if room == 0 => {
                    "it lies in a free block, and the node has all that maxBlocksPerHost allows"
                        .to_owned()
                }
                None => "it is reserved, or its block cannot be had".to_owned(),
            };
            return Err(Refused::Taken { ip, by });
        }
        let mut why = format!(
            "the node has {own} of at most {} blocks",
            self.config.max_blocks_per_host
        );
        if let (Lack::Count(_, missing), asked @ 2..) = (lack, ask.counts[index(family)]) {
            why = format!(
                "{missing} of the {asked} asked for are missing, so none is assigned; with the others {why}"
            );
        }
        for (name, pool) in &pools {
            let taken = pool.taken.len();
            why += &format!(
                "; {taken} of {} blocks of pool {name} are taken",
                pool.blocks()
            );
        }
        why += match self.config.strict_affinity {
            true => ", and strictAffinity forbids to borrow from other nodes",
            false => ", and no other node has an address to lend",
        };
        let resting = spec
            .cooling
            .iter()
            .filter(|rest| rest.ip.family() == family);
        if let resting @ 1.. = resting.count() {
            why += &format!(
                "; {resting} of its addresses rest for cooldownSeconds after their release"
            );
        }
        why += match room {
            0 => "; raise maxBlocksPerHost in the IPAMConfig, or release addresses",
            _ => "; add a pool, or release addresses",
        };
        let node = node.to_owned();
        Err(Refused::Exhausted { family, node, why })
    }

    /// The next block of a node that may take `room` more.
    fn candidate(
        &self,
        pools: &[(&String, &Pool)],
        node: &str,
        lack: Lack,
        room: u64,
        is_new: &impl Fn(IpRange) -> bool,
    ) -> Option<Candidate> {
        let with_at_least = |least: u128| {
            let fits =
                |cidr: IpRange| is_new(cidr) && cidr.size() - self.reserved_in(cidr) >= least;
            let mut pools = pools.iter().filter(|(_, pool)| pool.step >= least);
            pools.find_map(|(name, pool)| {
                let cidr = match lack {
                    Lack::Ip(ip) => pool.block_of(ip).filter(|cidr| {
                        let taken = self.over(*cidr).next();
                        fits(*cidr) && taken.is_none_or(|(_, block)| block.holder == node)
                    }),
                    Lack::Count(..) => self.next_block(pool, node, &fits),
                }?;
                let pool = pool.reference(name);
                Some(Candidate { cidr, pool })
            })
        };
        // Small or mostly reserved blocks come last if they would use up the quota before the request is served.
        let share = match lack {
            Lack::Count(_, count) => (count as u128).div_ceil(room.into()),
            Lack::Ip(_) => 1,
        };
        match with_at_least(share) {
            None if share > 1 => with_at_least(1),
            found => found,
        }
    }

    /// The pools that may serve a request, the preferred one first.
    fn pools_for(
        &self,
        node: &str,
        ask: &Assign,
        lack: Lack,
    ) -> Result<Vec<(&String, &Pool)>, Refused> {
        let has = |pool: &Pool| match lack {
            Lack::Count(family, _) => pool.range.family() == family,
            Lack::Ip(ip) => pool.range.contains(ip),
        };
        let pools = self.pools.iter().filter(|(_, pool)| has(pool));
        let mut pools: Vec<_> = pools
            .filter(|(name, pool)| self.serves(name, pool, node, ask))
            .collect();
        if pools.is_empty() {
            let what = match lack {
                Lack::Count(family, _) => format!("{family} addresses"),
                Lack::Ip(ip) => ip.to_string(),
            };
            let mut named = ask.pools.iter();
            let unknown = named.find(|name| !self.pools.contains_key(*name));
            let which = match unknown {
                Some(name) => format!("there is no pool {name}"),
                None if ask.pools.is_empty() => {
                    format!("no pool serves node {node} with {what} for this workload")
                }
                None => {
                    let named = ask.pools.join(" and ");
                    format!("pool {named} does not serve node {node} with {what} for this workload")
                }
            };
            let advice = "see `ipledger get ippools`";
            return Err(Refused::NoPool(format!("{which}; {advice}")));
        }
        pools.sort_by_key(|(_, pool)| std::cmp::Reverse(pool.spec.priority));
        Ok(pools)
    }

    /// A block that the node has taken and never listed, or the first free one from where the node's name points.
    fn next_block(
        &self,
        pool: &Pool,
        node: &str,
        is_new: &impl Fn(IpRange) -> bool,
    ) -> Option<IpRange> {
        let own = self.of_holder(node);
        let mut own = own.filter(|cidr| cidr.size() == pool.step && pool.contains(*cidr));
        if let Some(unlisted) = own.find(|cidr| is_new(*cidr)) {
            return Some(unlisted);
        }
        let family = pool.range.family();
        let reserved = self
            .reserved
            .ranges()
            .filter_map(|range| pool.marks_within(range));
        let marks = RangeSet::from_ranges(pool.marks(pool.range)).subtract(&reserved.collect());
        let (mut from, mut first) = (spread(node, family), None);
        loop {
            let mark = pool.taken.first_free_from(&marks, family, from)?;
            if first == Some(mark) {
                return None;
            }
            first = first.or(Some(mark));
            let ordinal = mark.number() - pool.range.first();
            if let Some(cidr) = pool.block(ordinal).filter(|cidr| is_new(*cidr)) {
                return Some(cidr);
            }
            from = ordinal + 1;
        }
    }

    /// Another node with a block of the pool.
    fn lender(
        &self,
        pool: &Pool,
        node: &str,
        handle: &str,
        in_vain: &BTreeSet<String>,
    ) -> Option<&String> {
        let (family, size) = (pool.range.family(), pool.range.size());
        // Others are asked first each time.
        let start = pool.range.first() + spread(handle, family).checked_rem(size)?;
        let from = IpRange::new(family, start, start)?;
        let in_pool = |(cidr, _): &(&IpRange, &Block)| pool.contains(**cidr);
        let behind = self.blocks.range(from..).take_while(in_pool);
        let all = behind.chain(self.blocks.range(pool.range.start()..).take_while(in_pool));
        let mut holders = all.map(|(_, block)| &block.holder);
        holders.find(|holder| *holder != node && !in_vain.contains(*holder))
    }
}
