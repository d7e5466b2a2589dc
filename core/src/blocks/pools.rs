use std::collections::BTreeMap;
use std::sync::Arc;

use super::Space;
use crate::api::names::{POOL_PROTECTION, condition::ALLOCATABLE};
use crate::api::{
    IPBlockSpec, IPPool, IPPoolSpec, IPPoolStatus, Key, Kind, Timestamp, Verdict, set_condition,
};
use crate::net::IpRange;
use crate::runtime::{Around, Change, Facts, Moment, Need, Plan, Planner, Write};

/// Keeps each pool until its last block is gone, so that whoever still has an address of it can ask for its router,
/// and says on the pool whether nodes take blocks from it.
///
/// No address is safe only because of that: whoever takes a block looks for rivals.
#[derive(Debug, Default)]
pub struct PoolKeeper {
    pools: BTreeMap<String, Arc<IPPool>>,
    space: Space,
}

impl Planner for PoolKeeper {
    const KINDS: &'static [Kind] = &[Kind::IPPool, Kind::IPReservation, Kind::IPBlock];

    fn observe(&mut self, change: &Change) -> Vec<Key> {
        self.space.observe(change);
        let name = &change.key.name;
        match change.key.kind {
            Kind::IPPool => match change.after::<IPPoolSpec>() {
                Some(pool) => drop(self.pools.insert(name.clone(), pool)),
                None => drop(self.pools.remove(name)),
            },
            Kind::IPBlock => {
                let block = change.after::<IPBlockSpec>().or_else(|| change.before());
                let pool = block.map(|block| Key::cluster(Kind::IPPool, &block.spec.pool.name));
                return pool.into_iter().collect();
            }
            _ => {}
        }
        // Other pools may have the same addresses.
        self.all_keys()
    }

    fn plan(&mut self, key: &Key, facts: &Facts, moment: Moment) -> Result<Plan, Vec<Need>> {
        let observed = self.pools.get(&key.name);
        let Some(pool) = facts.see(key, observed).object else {
            return Ok(Plan::default());
        };
        let mut kept = IPPool::clone(&pool);
        let blocks = self.space.blocks_of(&key.name);
        if pool.metadata.is_deleting() && blocks == 0 {
            if !pool.metadata.has_finalizer(POOL_PROTECTION) {
                return Ok(Plan::default());
            }
            if !facts.is_current(Kind::IPBlock, pool.metadata.resource_version) {
                return Err(vec![Need::Barrier(Kind::IPBlock)]);
            }
            kept.metadata.remove_finalizer(POOL_PROTECTION);
            return Ok(Plan::of([Write::update(kept)]));
        }
        let mut plan = Plan::default();
        if !pool.metadata.is_deleting() && !pool.metadata.has_finalizer(POOL_PROTECTION) {
            kept.metadata.add_finalizer(POOL_PROTECTION);
            plan.writes.push(Write::update(kept.clone()));
        }
        kept.status = Some(self.status(&pool, blocks, moment.now));
        if kept.status != pool.status {
            plan.writes.push(Write::update_status(kept));
        }
        Ok(plan)
    }

    fn around(&self, key: &Key) -> Around {
        let pool = self.pools.get(&key.name);
        let revision = pool.and_then(|pool| pool.metadata.resource_version);
        Around::from([(key.clone(), revision)])
    }

    fn all_keys(&self) -> Vec<Key> {
        let names = self.pools.keys();
        names.map(|name| Key::cluster(Kind::IPPool, name)).collect()
    }
}

impl PoolKeeper {
    /// What the pool is to say, from scratch. How many addresses are held is not in it: each assignment would be a
    /// write to the pool, too.
    fn status(&self, pool: &IPPool, blocks: usize, now: Timestamp) -> IPPoolStatus {
        let mut status = pool.status.clone().unwrap_or_default();
        let range = pool.range();
        status.capacity = range.map_or(0, |range| range.size()).to_string();
        status.reserved = range
            .map_or(0, |range| self.space.reserved_in(range))
            .to_string();
        status.blocks = blocks as u64;
        let verdict = if pool.metadata.is_deleting() {
            let message = format!(
                "it is deleted when nodes have given up its last block, of {blocks}; `ipledger ipam show --pool {} \
                 --blocks` names them",
                pool.metadata.name
            );
            Verdict::no("Deleting", message)
        } else if let Err(error) = IpRange::parse(&pool.spec.cidr) {
            Verdict::no("InvalidRange", format!("spec.cidr: {error}"))
        } else if pool.spec.disabled {
            Verdict::no("Disabled", "spec.disabled is set; what is assigned stays")
        } else if let Some(older) = self.space.older_than(&pool.metadata.name) {
            let message =
                format!("the older pool {older} has some of its addresses; delete one of the two");
            Verdict::no("Overlaps", message)
        } else {
            Verdict::yes("Open", "nodes take blocks from it")
        };
        let generation = pool.metadata.generation;
        set_condition(
            &mut status.conditions,
            ALLOCATABLE,
            verdict,
            generation,
            now,
        );
        status
    }
}
