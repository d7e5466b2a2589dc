use std::collections::BTreeMap;

use crate::api::IPHolder;
use crate::net::Ip;

/// The numbers of one pool on one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Addresses that are held.
    pub in_use: u64,
    /// Those of them that another node has lent.
    pub borrowed: u64,
    /// Blocks of the node.
    pub blocks: u64,
    /// Addresses that no living workload has, and that are not released yet.
    pub candidates: u64,
    /// Addresses that were released because nobody had them.
    pub reclaimed: u64,
}

/// The tallies by pool and node.
pub type Tallies = BTreeMap<(String, String), Tally>;

/// The pool of an address of a record; empty if no block of it has the address.
pub(super) fn pool(holder: &IPHolder, ip: Ip) -> String {
    let mut blocks = holder.spec.blocks.iter();
    let block = blocks.find(|block| block.cidr.contains(ip));
    block.map(|block| block.pool.clone()).unwrap_or_default()
}

/// The tally that an address or a block of a record counts in.
pub(super) fn of<'a>(all: &'a mut Tallies, holder: &IPHolder, ip: Ip) -> &'a mut Tally {
    all.entry((pool(holder, ip), holder.metadata.name.clone()))
        .or_default()
}

/// Counts what a record has.
pub(super) fn count(all: &mut Tallies, holder: &IPHolder) {
    for block in &holder.spec.blocks {
        let place = (block.pool.clone(), holder.metadata.name.clone());
        let tally = all.entry(place).or_default();
        match block.lender {
            None => tally.blocks += 1,
            Some(_) => tally.borrowed += 1,
        }
    }
    for ip in holder.spec.allocations.values().flat_map(|a| &a.ips) {
        of(all, holder, *ip).in_use += 1;
    }
}
