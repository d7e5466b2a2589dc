//! Keeps the addresses of claims and those of pools apart. Each side has its own record of who holds what, so that an address
//! of both would be given twice. What an `IPReservation` covers is left to claims, once no workload holds it.
//!
//! Writes to two servers at the same moment can both pass. `ipledger ipam check` finds the overlap then.

use std::sync::Arc;

use futures::TryFutureExt;
use futures::future::OptionFuture;
use ipledger_core::api::{
    IPAddress, IPAddressClass, IPHolder, IPPool, IPPoolSpec, IPReservation, IPReservationSpec, Key,
    Kind, Object,
};
use ipledger_core::net::{IpRange, RangeSet};
use ipledger_core::store::{FieldError, ListOptions, ReadAt, Store, StoreError, StoreExt};
use ipledger_drivers::range;
use tokio::sync::OwnedMutexGuard;

use super::ApiState;
use super::error::ApiError;
use super::turns::Subject;

/// Objects that are read at once.
const PAGE: usize = 1_000;
/// The kinds that give addresses to claims.
const OF_CLAIMS: &[Kind] = &[Kind::IPAddressClass, Kind::IPAddress];

/// Keeps the result of a check true. Hold it until the write is done.
type Turn = Option<OwnedMutexGuard<()>>;

/// Refuses a write by which two objects would hand out one address.
pub(super) async fn check(
    api: &ApiState,
    old: Option<&Object>,
    new: &Object,
) -> Result<Turn, ApiError> {
    let field = match (new.kind, old) {
        (Kind::IPAddressClass, _) => "spec.parameters.addresses",
        (Kind::IPAddress, None) => "spec.address",
        (Kind::IPPool, None) => "spec.cidr",
        (Kind::IPPool, Some(_)) => "spec.gateway",
        (Kind::IPReservation, Some(_)) => "spec.addresses",
        _ => return Ok(None),
    };
    let (before, after) = (old.map(addresses).unwrap_or_default(), addresses(new));
    let gained = match new.kind {
        Kind::IPReservation => before.subtract(&after),
        _ => after.subtract(&before),
    };
    if is_empty(&gained) {
        return Ok(None);
    }
    // Addresses come by the thousand, and do not wait for each other.
    let turn = (new.kind != Kind::IPAddress).then(|| api.turns.of(Subject::Ranges));
    let turn = OptionFuture::from(turn).await;
    let (store, key) = (&*api.store, new.key());
    let read = Pools::read(store, Some(&key)).map_ok(Arc::new);
    let pools = match new.kind {
        Kind::IPAddress => api.pool_reads.share(read).await?,
        _ => read.await?,
    };
    let found = match new.kind {
        Kind::IPPool => pools.against_pool(store, &gained).await?,
        Kind::IPReservation => {
            pools
                .against_claims(store, &gained.intersect(&pools.all()))
                .await?
        }
        // Workloads keep their addresses when the pool is gone.
        _ if may_be_in_a_block(api, new) => pools.against_held(store, &gained, &gained).await?,
        _ => pools.against_blocks(store, &gained).await?,
    };
    match found {
        None => Ok(turn),
        Some(overlap) => {
            let errors = vec![FieldError::new(field, overlap)];
            Err(ApiError::invalid(&key, errors))
        }
    }
}

/// Spares the addresses, which come by the thousand, a look into all records of nodes.
fn may_be_in_a_block(api: &ApiState, object: &Object) -> bool {
    match IPAddress::from_object(object).ok().and_then(|a| a.ip()) {
        Some(ip) => api
            .blocks
            .as_ref()
            .is_some_and(|b| b.space().holder_of(ip).is_some()),
        None => true,
    }
}

/// The same for a deletion: that of a reservation gives its addresses to the pools.
pub(super) async fn check_deletion(api: &ApiState, key: &Key) -> Result<Turn, ApiError> {
    if key.kind != Kind::IPReservation {
        return Ok(None);
    }
    let old = api.store.get(key, ReadAt::Latest).await?;
    let mut emptied = old.clone();
    emptied.fields.clear();
    check(api, Some(&old), &emptied).await
}

/// The pools, and what is reserved in them. Each question is answered with the first overlap, and what to do about it.
pub(super) struct Pools {
    pools: Vec<IPPool>,
    reserved: RangeSet,
}

impl Pools {
    /// Reads them, except for the object that is being written.
    pub(super) async fn read(
        store: &dyn Store,
        written: Option<&Key>,
    ) -> Result<Pools, StoreError> {
        let mut pools = store.list_all::<IPPoolSpec>().await?;
        pools.retain(|pool| Some(&pool.key()) != written);
        let reservations = store.list_all::<IPReservationSpec>().await?;
        // One that is being deleted goes with its last finalizer, without another check.
        let stays = |r: &&IPReservation| Some(&r.key()) != written && !r.metadata.is_deleting();
        let others = reservations.iter().filter(stays);
        let sets: Vec<RangeSet> = others.map(IPReservation::ranges).collect();
        let reserved = sets.iter().flat_map(RangeSet::ranges).collect();
        Ok(Pools { pools, reserved })
    }

    fn all(&self) -> RangeSet {
        self.pools.iter().filter_map(IPPool::range).collect()
    }

    /// Whether workloads have, or can get, some of these addresses for claims.
    pub(super) async fn against_blocks(
        &self,
        store: &dyn Store,
        own: &RangeSet,
    ) -> Result<Option<String>, StoreError> {
        let in_pools = own.intersect(&self.all());
        self.against_held(store, own, &in_pools).await
    }

    /// The same, where workloads may hold the part `assigned` of the addresses.
    async fn against_held(
        &self,
        store: &dyn Store,
        own: &RangeSet,
        assigned: &RangeSet,
    ) -> Result<Option<String>, StoreError> {
        let open = own.subtract(&self.reserved);
        let mut pools = self.pools.iter();
        if let Some(found) = pools.find_map(|pool| shared(&open, pool.key(), &assignable(pool))) {
            return Ok(Some(format!("{found}; {ADVICE}")));
        }
        let found = search(store, &[Kind::IPHolder], assigned).await?;
        Ok(found.map(|found| {
            format!("{found}; its workload has to release it first, and a cool-down has to end: see `ipledger who`")
        }))
    }

    /// Whether claims have, or can get, some of these addresses for workloads.
    async fn against_claims(
        &self,
        store: &dyn Store,
        own: &RangeSet,
    ) -> Result<Option<String>, StoreError> {
        let found = search(store, OF_CLAIMS, &own.subtract(&self.reserved)).await?;
        Ok(found.map(|found| format!("{found}; {ADVICE}")))
    }

    /// The same for a pool, which shares nothing with other pools either. It may wait for one that is being deleted.
    async fn against_pool(
        &self,
        store: &dyn Store,
        own: &RangeSet,
    ) -> Result<Option<String>, StoreError> {
        let mut staying = self
            .pools
            .iter()
            .filter(|pool| !pool.metadata.is_deleting());
        match staying.find_map(|pool| shared(own, pool.key(), &RangeSet::from_ranges(pool.range())))
        {
            Some(found) => Ok(Some(format!(
                "{found}; pools cannot overlap: choose other addresses, or delete that one first"
            ))),
            None => self.against_claims(store, own).await,
        }
    }
}

pub(crate) const ADVICE: &str =
    "give them different addresses, or keep those out of the pool with an IPReservation";

fn is_empty(set: &RangeSet) -> bool {
    set.ranges().next().is_none()
}

fn shared(own: &RangeSet, other: Key, its: &RangeSet) -> Option<String> {
    let range = its.intersect(own).ranges().next()?;
    Some(format!("{other} has {range}, too"))
}

/// Names the first object of these kinds that has some of these addresses.
async fn search(
    store: &dyn Store,
    kinds: &[Kind],
    own: &RangeSet,
) -> Result<Option<String>, StoreError> {
    if is_empty(own) {
        return Ok(None);
    }
    for kind in kinds {
        let mut pages = store.pages(*kind, ListOptions::paged(PAGE));
        while let Some(page) = pages.next().await? {
            let shares = |other: &Object| shared(own, other.key(), &addresses(other));
            if let Some(found) = page.items.iter().find_map(shares) {
                return Ok(Some(found));
            }
        }
    }
    Ok(None)
}

pub(crate) fn assignable(pool: &IPPool) -> RangeSet {
    let never = pool.of_network().into_iter().map(IpRange::from);
    RangeSet::from_ranges(pool.range()).subtract(&never.collect())
}

/// The addresses that an object hands out, holds or stands for.
pub(super) fn addresses(object: &Object) -> RangeSet {
    let read = || match object.kind {
        Kind::IPAddressClass => {
            let class = IPAddressClass::from_object(object).ok()?.spec;
            let parameters = range::Parameters::parse(class.parameters.as_ref()).ok()?;
            (class.provisioner == range::NAME).then_some(parameters.usable)
        }
        Kind::IPAddress => {
            let ip = IPAddress::from_object(object).ok()?.ip()?;
            Some(RangeSet::from_ranges([ip.into()]))
        }
        Kind::IPHolder => {
            let record = IPHolder::from_object(object).ok()?.spec;
            let held = record.allocations.into_values().flat_map(|a| a.ips);
            let resting = record.cooling.into_iter().map(|rest| rest.ip);
            Some(held.chain(resting).map(IpRange::from).collect())
        }
        Kind::IPReservation => Some(IPReservation::from_object(object).ok()?.ranges()),
        _ => Some(assignable(&IPPool::from_object(object).ok()?)),
    };
    read().unwrap_or_default()
}
