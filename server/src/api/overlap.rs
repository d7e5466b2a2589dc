//! Keeps the addresses of claims and those of pools apart. Each side has its own record of who holds what, so that an address
//! of both would be given twice. What an `IPReservation` covers is left to claims.
//!
//! Two writes at the same moment can both pass, and a reservation can be deleted later. `ipledger ipam check` finds
//! the classes that overlap a pool then.

use ipledger_core::api::{IPAddress, IPAddressClass, IPPool, IPReservationSpec, Key, Kind, Object};
use ipledger_core::net::{IpRange, RangeSet};
use ipledger_core::store::{FieldError, ListOptions, Store, StoreError, StoreExt};
use ipledger_drivers::range;

use super::error::ApiError;
use super::write::WriteError;

/// Objects that are read at once.
const PAGE: usize = 1_000;

/// Refuses a class, address or pool that gains addresses of the other side.
pub(super) async fn check(
    store: &dyn Store,
    old: Option<&Object>,
    new: &Object,
) -> Result<(), WriteError> {
    let field = match (new.kind, old) {
        (Kind::IPAddressClass, _) => "spec.parameters.addresses",
        (Kind::IPAddress, None) => "spec.address",
        (Kind::IPPool, None) => "spec.cidr",
        _ => return Ok(()),
    };
    let gained = addresses(new).subtract(&old.map(addresses).unwrap_or_default());
    match first(store, new.kind, &gained).await? {
        None => Ok(()),
        Some((other, shared)) => {
            let error = FieldError::new(field, format!("{other} has {shared}, too; {ADVICE}"));
            Err(WriteError::Refused(ApiError::invalid(
                &new.key(),
                vec![error],
            )))
        }
    }
}

/// What to do about an overlap.
pub(super) const ADVICE: &str =
    "give them different addresses, or keep those out of the pool with an IPReservation";

/// The first object of the other side that has some of these addresses, and a range of them.
pub(super) async fn first(
    store: &dyn Store,
    kind: Kind,
    own: &RangeSet,
) -> Result<Option<(Key, IpRange)>, StoreError> {
    if own.ranges().next().is_none() {
        return Ok(None);
    }
    let others: &[Kind] = match kind {
        Kind::IPPool => &[Kind::IPAddressClass, Kind::IPAddress],
        _ => &[Kind::IPPool],
    };
    let reservations = store.list_all::<IPReservationSpec>().await?;
    let own = reservations.iter().fold(own.clone(), |own, reserved| {
        own.subtract(&reserved.ranges())
    });
    for kind in others {
        let mut options = ListOptions {
            limit: Some(PAGE),
            ..ListOptions::default()
        };
        loop {
            let page = store.list(*kind, &options).await?;
            let shares = |other: &Object| {
                Some((
                    other.key(),
                    own.intersect(&addresses(other)).ranges().next()?,
                ))
            };
            if let Some(found) = page.items.iter().find_map(shares) {
                return Ok(Some(found));
            }
            options.continue_token = page.continue_token;
            if options.continue_token.is_none() {
                break;
            }
        }
    }
    Ok(None)
}

/// The addresses that an object hands out, or stands for.
pub(super) fn addresses(object: &Object) -> RangeSet {
    let read = || match object.kind {
        Kind::IPAddressClass => {
            let class = IPAddressClass::from_object(object).ok()?.spec;
            let parameters = range::Parameters::parse(class.parameters.as_ref()).ok()?;
            (class.provisioner == range::NAME).then_some(parameters.usable)
        }
        Kind::IPAddress => Some(RangeSet::from_ranges([IPAddress::from_object(object)
            .ok()?
            .ip()?
            .into()])),
        _ => {
            let pool = IPPool::from_object(object).ok()?;
            let never = pool.of_network().into_iter().map(IpRange::from);
            Some(RangeSet::from_ranges(pool.range()).subtract(&never.collect()))
        }
    };
    read().unwrap_or_default()
}
