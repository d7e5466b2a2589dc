//! How full pools are, and whether records, blocks, pools and nodes fit together: from one reading of them all.

use std::collections::{BTreeMap, BTreeSet};

use crate::api::{
    IPBlock, IPBlockSpec, IPHolder, IPHolderSpec, IPPool, IPPoolSpec, IPReservationSpec, Key, Node,
    NodeSpec, Resource, ResourceSpec,
};
use crate::net::{Ip, IpRange, RangeSet};
use crate::store::{ListOptions, Store, StoreError, StoreExt};

/// Everything that block allocation keeps.
#[derive(Clone, Debug, Default)]
pub struct Usage {
    /// The pools.
    pub pools: Vec<IPPool>,
    /// The blocks.
    pub blocks: Vec<IPBlock>,
    /// The records of the nodes.
    pub holders: Vec<IPHolder>,
    nodes: BTreeSet<String>,
    reserved: RangeSet,
    invalid: Vec<Problem>,
}

/// The numbers of one pool.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PoolUsage {
    /// Its name.
    pub name: String,
    /// Its range.
    pub cidr: String,
    /// How many addresses it has.
    pub size: u128,
    /// How many nodes hold.
    pub used: u128,
    /// How many were released and rest.
    pub cooling: u128,
    /// How many are never assigned.
    pub reserved: u128,
    /// How many blocks are taken.
    pub blocks: usize,
}

/// Something that does not fit together.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// An object breaks a rule of its kind that its server could not check.
    #[error("{key} cannot be used as it is: {reason}; correct it")]
    Invalid {
        /// The object.
        key: Key,
        /// The field, and what is wrong with it.
        reason: String,
    },
    /// Two allocations have one address.
    #[error("{ip} is held by {one} and by {other}")]
    Twice {
        /// The address.
        ip: Ip,
        /// `node/handle`.
        one: String,
        /// `node/handle`.
        other: String,
    },
    /// A node lists a block that is not its own.
    #[error(
        "node {node} takes addresses from {cidr}, and the block of that name is gone or another one"
    )]
    NoBlock {
        /// The node.
        node: String,
        /// The block.
        cidr: IpRange,
    },
    /// The node of a record is deleted.
    #[error(
        "node {node} is deleted, and still has {count} addresses and {blocks} blocks; `ipledger who {node}` names their \
         workloads, and `ipledger ipam release --node {node}` gives everything back once none of those lives"
    )]
    NodeGone {
        /// The node.
        node: String,
        /// How many addresses.
        count: usize,
        /// How many blocks.
        blocks: usize,
    },
    /// Others on the network are told that it is their router.
    #[error(
        "{ip} is held by {by}, and is the gateway of pool {pool}; release it, or correct the gateway"
    )]
    Gateway {
        /// The address.
        ip: Ip,
        /// `node/handle`.
        by: String,
        /// The pool.
        pool: String,
    },
    /// An address lies in no pool any more.
    #[error("{ip} is held by {by}, and lies in no pool")]
    NoPool {
        /// The address.
        ip: Ip,
        /// `node/handle`.
        by: String,
    },
}

impl Usage {
    /// Reads everything, one kind after the other.
    ///
    /// # Errors
    /// That of the store.
    pub async fn read(store: &dyn Store) -> Result<Usage, StoreError> {
        let mut invalid = Vec::new();
        let reservations = list::<IPReservationSpec>(store, &mut invalid).await?;
        let holders = list::<IPHolderSpec>(store, &mut invalid).await?;
        let nodes: Vec<Node> = store.list_all::<NodeSpec>().await?;
        Ok(Usage {
            pools: list::<IPPoolSpec>(store, &mut invalid).await?,
            blocks: store.list_all::<IPBlockSpec>().await?,
            holders,
            invalid,
            nodes: nodes.into_iter().map(|node| node.metadata.name).collect(),
            reserved: reservations
                .iter()
                .flat_map(|r| r.ranges().ranges().collect::<Vec<_>>())
                .collect(),
        })
    }

    /// Each address that is held, with its node and handle.
    pub fn held(&self) -> impl Iterator<Item = (Ip, &str, &str)> {
        self.holders.iter().flat_map(|holder| {
            let node = holder.metadata.name.as_str();
            let all = holder.spec.allocations.iter();
            all.flat_map(move |(handle, a)| {
                a.ips.iter().map(move |ip| (*ip, node, handle.as_str()))
            })
        })
    }

    /// The numbers of each pool.
    pub fn of_pools(&self) -> Vec<PoolUsage> {
        let cooling = || {
            self.holders
                .iter()
                .flat_map(|h| &h.spec.cooling)
                .map(|rest| rest.ip)
        };
        let one = |pool: &IPPool| {
            let range = pool.range()?;
            let count = |ips: &mut dyn Iterator<Item = Ip>| {
                ips.filter(|ip| range.contains(*ip)).count() as u128
            };
            let all = RangeSet::from_ranges([range]);
            let of_network = pool.of_network().into_iter().map(IpRange::from);
            let reserved = self.reserved.ranges().chain(of_network).collect();
            let of_pool = |block: &&IPBlock| block.spec.pool.uid == pool.metadata.uid;
            Some(PoolUsage {
                name: pool.metadata.name.clone(),
                cidr: pool.spec.cidr.clone(),
                size: range.size(),
                used: count(&mut self.held().map(|(ip, ..)| ip)),
                cooling: count(&mut cooling()),
                reserved: all.intersect(&reserved).size(range.family()),
                blocks: self.blocks.iter().filter(of_pool).count(),
            })
        };
        self.pools.iter().filter_map(one).collect()
    }

    /// What does not fit together.
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = self.invalid.clone();
        let pools: RangeSet = self.pools.iter().filter_map(IPPool::range).collect();
        // Of pools with one gateway, the first one is named.
        let gateways = self.pools.iter().rev().filter_map(|pool| {
            let gateway = Ip::parse(&pool.spec.gateway).ok()?;
            Some((gateway, &pool.metadata.name))
        });
        let gateways: BTreeMap<Ip, &String> = gateways.collect();
        let mut seen: BTreeMap<Ip, String> = BTreeMap::new();
        for (ip, node, handle) in self.held() {
            let by = format!("{node}/{handle}");
            if let Some(pool) = gateways.get(&ip) {
                let (by, pool) = (by.clone(), (*pool).clone());
                problems.push(Problem::Gateway { ip, by, pool });
            }
            if !pools.contains(ip) {
                problems.push(Problem::NoPool { ip, by: by.clone() });
            }
            if let Some(one) = seen.insert(ip, by.clone()) {
                problems.push(Problem::Twice { ip, one, other: by });
            }
        }
        let blocks: BTreeSet<&str> = self.blocks.iter().map(|block| block.uid()).collect();
        for holder in &self.holders {
            let node = holder.metadata.name.clone();
            let own = holder
                .spec
                .blocks
                .iter()
                .filter(|block| block.lender.is_none());
            for block in own.filter(|block| !blocks.contains(block.uid.as_str())) {
                let (node, cidr) = (node.clone(), block.cidr);
                problems.push(Problem::NoBlock { node, cidr });
            }
        }
        let of_blocks = self.blocks.iter().map(|block| block.spec.holder.as_str());
        let of_records = self.held().map(|(_, node, _)| node);
        let gone: BTreeSet<&str> = of_blocks
            .chain(of_records)
            .filter(|node| !self.nodes.contains(*node))
            .collect();
        let is_waiting = |node: &str| {
            let mut all = self.holders.iter().filter(|h| h.metadata.name == node);
            all.any(|holder| !holder.spec.lent.is_empty() || !holder.spec.cooling.is_empty())
        };
        for node in gone {
            let count = self.held().filter(|(_, holder, _)| *holder == node).count();
            // Its blocks go when the others have given back what it has lent, and what was released has rested.
            if count == 0 && is_waiting(node) {
                continue;
            }
            problems.push(Problem::NodeGone {
                node: node.to_owned(),
                count,
                blocks: self
                    .blocks
                    .iter()
                    .filter(|block| block.spec.holder == node)
                    .count(),
            });
        }
        problems
    }
}

/// Lists a kind, and notes the objects that are invalid.
async fn list<S: ResourceSpec>(
    store: &dyn Store,
    invalid: &mut Vec<Problem>,
) -> Result<Vec<Resource<S>>, StoreError> {
    let (mut pages, mut all) = (store.pages(S::KIND, ListOptions::default()), Vec::new());
    while let Some(page) = pages.next().await? {
        for object in page.items {
            let key = object.key();
            let mut reason = (S::DEFINITION.errors)(&object)
                .first()
                .map(ToString::to_string);
            match Resource::try_from(object) {
                Ok(resource) => all.push(resource),
                Err(e) => reason = Some(e.reason),
            }
            invalid.extend(reason.map(|reason| Problem::Invalid { key, reason }));
        }
    }
    Ok(all)
}
