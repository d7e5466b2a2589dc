//! Who uses an address without a right to, and what a broken association has left on an address.

use std::collections::BTreeMap;
use std::time::Duration;

use ipledger_core::api::{
    AddressPhase, IPAddress, IPAddressSpec, Key, Kind, Verdict, find_condition, remove_condition,
    set_condition,
};
use ipledger_core::runtime::{Facts, Moment, Need, Plan, Write};

use super::view::{Link, View, associate};
use super::{FINALIZER, condition};

/// How long a Service has to use an address before that is a conflict: longer than an address takes from one Service to
/// another.
const HAND_OVER: Duration = Duration::from_secs(30);

/// Since when something is wrong with addresses.
#[derive(Default)]
pub(super) struct Intruders(BTreeMap<Key, Duration>);

impl Intruders {
    /// One pass over an address.
    pub(super) fn plan(
        &mut self,
        key: &Key,
        view: &View,
        facts: &Facts,
        at: Moment,
    ) -> Result<Plan, Vec<Need>> {
        let observed = view.observed::<IPAddressSpec>(key);
        let Some(address) = facts.see(key, observed.as_ref()).object else {
            self.0.remove(key);
            return Ok(Plan::default());
        };
        if is_unfinished(&address) {
            let left = self.left(key, at);
            return match left.is_zero() {
                true => abandon(&address, view, facts),
                false => Ok(later(left)),
            };
        }
        let owner = associate(&address);
        let shown = address.ip().map(|ip| view.linked(Link::Shows(ip)));
        let mut others = shown.into_iter().flatten();
        let intruder = others.find(|service| Some(service) != owner.as_ref());
        let is_told = find_condition(address.conditions(), condition::INTRUDER).is_some();
        // Once it is in conflict, it is kept from the next claim, too.
        let intruder = intruder.filter(|_| address.spec.claim_ref.is_some() || is_told);
        let mut next = IPAddress::clone(&address);
        let status = next.status.get_or_insert_default();
        let Some(intruder) = intruder else {
            self.0.remove(key);
            if !is_told {
                return Ok(Plan::default());
            }
            remove_condition(&mut status.conditions, condition::INTRUDER);
            if status.phase == Some(AddressPhase::Conflict) {
                // The core says what it is now.
                status.phase = None;
            }
            return Ok(Plan::of([Write::update_status(next)]));
        };
        let left = self.left(key, at);
        if is_told || status.phase == Some(AddressPhase::Lost) {
            return Ok(Plan::default());
        }
        if !left.is_zero() {
            return Ok(later(left));
        }
        let message = format!(
            "Service {}/{} takes traffic on this address, and no claim gives it the right to; delete it, or have its \
             load balancer give it another address",
            intruder.namespace, intruder.name
        );
        let generation = address.metadata.generation;
        set_condition(
            &mut status.conditions,
            condition::INTRUDER,
            Verdict::yes("UsedElsewhere", message),
            generation,
            at.now,
        );
        status.phase = Some(AddressPhase::Conflict);
        Ok(Plan::of([Write::update_status(next)]))
    }

    /// For how long what is wrong with this address may still pass by itself.
    fn left(&mut self, key: &Key, at: Moment) -> Duration {
        let since = *self.0.entry(key.clone()).or_insert(at.monotonic);
        (since + HAND_OVER).saturating_sub(at.monotonic)
    }
}

fn later(left: Duration) -> Plan {
    Plan {
        again_after: Some(left),
        ..Plan::default()
    }
}

/// Whether an address may have to be looked at for its own sake.
pub(super) fn is_odd(address: &IPAddress) -> bool {
    let is_told = find_condition(address.conditions(), condition::INTRUDER).is_some();
    is_told || is_unfinished(address)
}

/// Whether somebody has begun to associate the address, or its status was wiped.
pub(crate) fn is_unfinished(address: &IPAddress) -> bool {
    address.metadata.has_finalizer(FINALIZER) && !address.is_associated()
}

/// Takes the finalizer off an address that no Service is to have.
fn abandon(address: &IPAddress, view: &View, facts: &Facts) -> Result<Plan, Vec<Need>> {
    if !facts.is_current(Kind::Service, address.metadata.resource_version) {
        return Err(vec![Need::Barrier(Kind::Service)]);
    }
    let mut pinned = address
        .ip()
        .into_iter()
        .flat_map(|ip| view.linked(Link::Remembers(ip)));
    if pinned.next().is_some() {
        return Ok(Plan::default());
    }
    let mut next = address.clone();
    next.metadata.remove_finalizer(FINALIZER);
    Ok(Plan::of([Write::update(next)]))
}
