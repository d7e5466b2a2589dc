//! Whether an address is what the provider says, and who may release it (rules adopted-is-never-released,
//! missing-twice-is-lost): pure.

use std::time::Duration;

use ipledger_core::api::{
    AddressPhase, ConditionStatus, IPAddress, Timestamp, Verdict, find_condition, names,
    remove_condition,
};

use super::{ALLOCATED, INTERFACE, Options, Reservation, condition};
use crate::association::{self, condition::INTRUDER};

/// What the provider last said of a reservation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Sighting {
    There(Reservation),
    /// It was missing in every answer between these two times.
    Missing {
        first: Duration,
        last: Duration,
    },
}

impl Sighting {
    pub(super) fn after(
        earlier: Option<&Sighting>,
        found: Option<&Reservation>,
        now: Duration,
    ) -> Sighting {
        match (found, earlier) {
            (Some(found), _) => Sighting::There(found.clone()),
            (None, Some(&Sighting::Missing { first, .. })) => {
                Sighting::Missing { first, last: now }
            }
            (None, _) => Sighting::Missing {
                first: now,
                last: now,
            },
        }
    }
}

/// What follows from a sighting for the address that records the reservation.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Standing {
    /// The provider agrees with the object.
    Sound(Reservation),
    /// It is missing, and the provider may only be late.
    Undecided,
    /// `Lost` or `Conflict`, with reason and message.
    Wrong(AddressPhase, &'static str, String),
}

/// The reservation that an address records.
pub(crate) fn id_of(address: &IPAddress) -> Option<&str> {
    Some(&address.spec.source.as_ref()?.provider_ref.as_ref()?.id)
}

/// Whether the driver of this cluster allocated the reservation. If not, it is adopted.
pub(super) fn is_allocated(address: &IPAddress, cluster: &str) -> bool {
    let mark = address.metadata.annotation(ALLOCATED);
    let mark = mark.and_then(|mark| mark.split_once('/'));
    id_of(address).is_some_and(|id| mark == Some((cluster, id)))
}

pub(super) fn judge(address: &IPAddress, sighting: &Sighting, options: &Options) -> Standing {
    let id = id_of(address).unwrap_or_default();
    let found = match sighting {
        Sighting::There(found) => found,
        Sighting::Missing { first, last } => {
            let has_existed = is_allocated(address, &options.cluster)
                || find_condition(address.conditions(), condition::RESERVED).is_some();
            if has_existed && last.saturating_sub(*first) < options.delay {
                return Standing::Undecided;
            }
            let message = format!(
                "the provider has no reservation {id}, and no other takes its place; check the account, and that the id is \
                 spelled as the provider does, or delete this address and its claim"
            );
            return Standing::Wrong(AddressPhase::Lost, "NotAtProvider", message);
        }
    };
    if found.ip() != address.ip() {
        let message = format!(
            "reservation {id} is {} at the provider; delete this address and adopt that one",
            found.address
        );
        return Standing::Wrong(AddressPhase::Lost, "AddressDiffers", message);
    }
    if let Some(other) = found.keeper().filter(|other| *other != options.cluster) {
        let message = format!(
            "reservation {id} is tagged for cluster {other}, which may use or release it; if that cluster has given it up, remove \
             the tags at the provider"
        );
        return Standing::Wrong(AddressPhase::Conflict, "OfAnotherCluster", message);
    }
    if let Some(used) = &found.attachment
        && !is_allocated(address, &options.cluster)
        && is_newly_offered(address)
    {
        let message = format!(
            "reservation {id} is attached to {}; detach it, or adopt it with spec.inUseBy or spec.claimRef",
            used.interface
        );
        return Standing::Wrong(AddressPhase::Conflict, "AttachedElsewhere", message);
    }
    Standing::Sound(found.clone())
}

/// Whether the address goes to whichever claim comes, and has never been found sound or given to a workload.
fn is_newly_offered(address: &IPAddress) -> bool {
    let said = find_condition(address.conditions(), condition::RESERVED);
    let is_matched = address.metadata.annotation(names::BOUND_BY_CORE).is_some();
    said.is_none_or(|said| said.status != ConditionStatus::True)
        && address.spec.in_use_by.is_empty()
        && (address.spec.claim_ref.is_none() || is_matched)
        && !address.metadata.has_finalizer(association::FINALIZER)
}

/// Puts a standing into the status of an address.
pub(super) fn publish(address: &mut IPAddress, standing: &Standing, cluster: &str, now: Timestamp) {
    let said = find_condition(address.conditions(), condition::RESERVED);
    let was_wrong = said.is_some_and(|said| said.status == ConditionStatus::False);
    // A conflict that the association driver has found outlasts ours. Any other phase is for the core to say.
    let intruded = find_condition(address.conditions(), INTRUDER).map(|_| AddressPhase::Conflict);
    let cleared = if was_wrong { intruded } else { address.phase() };
    let (phase, verdict) = match standing {
        Standing::Undecided => return,
        Standing::Wrong(phase, reason, message) => (Some(*phase), Verdict::no(*reason, message)),
        Standing::Sound(found) if is_allocated(address, cluster) && found.owner.is_some() => (
            cleared,
            Verdict::yes(
                "Allocated",
                "it is released at the provider when this object is deleted",
            ),
        ),
        Standing::Sound(_) => (
            cleared,
            Verdict::yes(
                "Adopted",
                "it stays at the provider when this object is deleted",
            ),
        ),
    };
    address.status.get_or_insert_default().phase = phase;
    say(address, condition::RESERVED, Some(verdict), now);
}

/// Says whether traffic for the address may reach a machine (rule used-is-not-free).
pub(super) fn publish_use(address: &mut IPAddress, sighting: Option<Sighting>, now: Timestamp) {
    let interface = match (address.metadata.annotation(INTERFACE), sighting) {
        (Some(noted), _) => Some(noted.to_owned()),
        (None, Some(Sighting::There(found))) => found.attachment.map(|used| used.interface),
        (None, _) => return,
    };
    let message = interface.map(|name| format!("no other claim gets it while it is on {name}"));
    let verdict = message.map(|message| Verdict::yes("OnInterface", message));
    say(address, names::condition::IN_USE, verdict, now);
}

/// Sets or removes a condition.
pub(super) fn say(address: &mut IPAddress, type_: &str, verdict: Option<Verdict>, now: Timestamp) {
    if let Some(verdict) = verdict {
        address.say(type_, verdict, now);
    } else if let Some(status) = &mut address.status {
        remove_condition(&mut status.conditions, type_);
    }
}
