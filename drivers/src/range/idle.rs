//! Why an IP that has an address object serves no claim: pure.

use ipledger_core::api::IPAddress;
use ipledger_core::binding::is_given_up;

use super::{DRIVER, REUSABLE_AT};
use crate::kit::{is_parked, still_used};

/// Why an address serves no claim. The status of a class has a number for each reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Idle {
    /// It rests after its release, and is free at a known time.
    Cooling,
    /// Its claim is gone, and an administrator decides what becomes of it.
    Released,
    /// Its claim has another address of this family.
    Parked,
    /// No claim holds it, and something uses it all the same.
    InUse,
}

impl Idle {
    /// That of an address; `None` if it serves a claim, is free to serve one, or is about to go.
    pub fn of(address: &IPAddress) -> Option<Idle> {
        if address.metadata.is_deleting() {
            let rests = address.metadata.annotation(REUSABLE_AT).is_some();
            return match (DRIVER.is_leaving(address), still_used(address).is_some()) {
                (true, true) => Some(Idle::InUse),
                (true, false) if rests => Some(Idle::Cooling),
                _ => None,
            };
        }
        let is_released = is_given_up(address);
        let is_held = address.spec.claim_ref.is_some() && !is_released;
        let is_used = address.is_associated() || !address.spec.in_use_by.is_empty();
        if is_used && !is_held {
            Some(Idle::InUse)
        } else if is_released {
            Some(Idle::Released)
        } else {
            is_parked(address).then_some(Idle::Parked)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{deleting, held, parked, workload};
    use ipledger_core::api::{AddressPhase, names};

    #[test]
    fn an_address_is_idle_for_one_reason_that_says_who_can_change_it() {
        let released = |mut address: IPAddress| {
            address.status.get_or_insert_default().phase = Some(AddressPhase::Released);
            address
        };
        let associated = |mut address: IPAddress| {
            address.status.get_or_insert_default().associated_to = Some(workload());
            address
        };
        let rests = |mut address: IPAddress| {
            let until = (REUSABLE_AT.to_owned(), "2026-12-01T10:00:00Z".to_owned());
            address.metadata.annotations.extend([until]);
            address
        };
        let one = || held("10.0.0.1", "one");
        let mut unclaimed = one();
        unclaimed.spec.claim_ref = None;
        let mut recorded = unclaimed.clone();
        recorded.spec.in_use_by = "a printer".to_owned();
        let mut let_serve = parked("10.0.0.1", "one");
        let value = format!("uid-of-one{}", names::SERVE_SUFFIX);
        let serve = (names::PARKED_FOR.to_owned(), value);
        let_serve.metadata.annotations.extend([serve]);
        for (address, idle) in [
            (one(), None),
            (associated(one()), None),
            (unclaimed.clone(), None),
            (recorded, Some(Idle::InUse)),
            (associated(unclaimed), Some(Idle::InUse)),
            (released(one()), Some(Idle::Released)),
            (associated(released(one())), Some(Idle::InUse)),
            (parked("10.0.0.1", "one"), Some(Idle::Parked)),
            (let_serve, None),
            (deleting(released(one())), None),
            (deleting(associated(one())), Some(Idle::InUse)),
            (deleting(rests(one())), Some(Idle::Cooling)),
            (deleting(associated(rests(one()))), Some(Idle::InUse)),
        ] {
            assert_eq!(Idle::of(&address), idle, "{address:?}");
        }
    }
}
