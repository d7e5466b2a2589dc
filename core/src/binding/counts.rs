//! Which address counts for each family that a claim asks for, and when the claim is `Lost` (rules never-renumbered,
//! one-address-a-family, extras-are-parked).

use std::cmp::Reverse;
use std::sync::Arc;

use super::ClaimView;
use super::held::{
    family, holder_uid, is_let_serve, is_of_class_asked, is_parked, is_valid, names_claim,
    says_bound_to, says_held_for_good, says_unbound, was_bound_to,
};
use crate::api::{
    AddressPhase, ClaimPhase, ClaimedAddress, ConditionStatus, IPAddress, IPAddressClaim, Key,
    Kind, find_condition, names,
};
use crate::net::{Family, Ip};
use crate::runtime::Need;
use names::{condition, reason};

/// What a claim has of one family.
#[derive(Clone, Debug)]
pub(super) enum Slot {
    /// This address counts.
    Held(Arc<IPAddress>),
    /// This one counted and is gone, lost or somebody else's; nothing replaces it by itself.
    Lost(ClaimedAddress),
    /// Nothing counts.
    Missing,
}

/// What a claim has.
#[derive(Clone, Debug)]
pub(super) struct Assignment {
    /// What decided: the status, or what exists.
    pub(super) past: Past,
    /// One entry for each family that is asked for, IPv4 first.
    pub(super) slots: Vec<(Family, Slot)>,
    /// Whether the winners were chosen without or against the status, so that each is to be swapped
    /// before it is reported (rule one-address-a-family).
    pub(super) fence: bool,
}

impl Assignment {
    /// The addresses that count.
    pub(super) fn held(&self) -> impl DoubleEndedIterator<Item = &Arc<IPAddress>> {
        self.slots.iter().filter_map(|(_, slot)| match slot {
            Slot::Held(address) => Some(address),
            _ => None,
        })
    }

    /// Whether every family has its address.
    pub(super) fn is_complete(&self) -> bool {
        self.held().count() == self.slots.len()
    }

    /// The families of which nothing counts and nothing was lost: those that may be matched.
    pub(super) fn missing(&self) -> Vec<Family> {
        self.slots
            .iter()
            .filter(|(_, slot)| matches!(slot, Slot::Missing))
            .map(|(family, _)| *family)
            .collect()
    }

    /// Whether an address that counted is lost.
    pub(super) fn has_lost(&self) -> bool {
        self.lost().next().is_some()
    }

    /// The addresses that counted and are lost.
    pub(super) fn lost(&self) -> impl Iterator<Item = &ClaimedAddress> {
        self.slots.iter().filter_map(|(_, slot)| match slot {
            Slot::Lost(entry) => Some(entry),
            _ => None,
        })
    }
}

/// What a claim's status tells of its past, as far as it can be believed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Past {
    /// It was wholly bound, so that its status decides which address counts (rule never-renumbered).
    Whole,
    /// It never was.
    Waiting,
    /// Somebody has wiped or changed the status, in part or wholly: what exists decides.
    Unclear,
}

/// Reads the past from the status. The core writes it as a whole, so that what was bound shows in
/// three places: the phase, an address of every family, and the condition. One that is wrong alone
/// makes nobody `Lost`, and takes nothing away.
pub(super) fn past(claim: &IPAddressClaim) -> Past {
    let written = claim.status.as_ref().filter(|s| **s != Default::default());
    let Some(status) = written else {
        return match claim.metadata.has_finalizer(names::CLAIM_PROTECTION) {
            true => Past::Unclear,
            false => Past::Waiting,
        };
    };
    let by_phase = status.phase.map(|phase| phase != ClaimPhase::Pending);
    let by_condition = find_condition(&status.conditions, condition::BOUND)
        .map(|c| c.status == ConditionStatus::True || c.reason == reason::ADDRESS_LOST);
    let mut families = claim.spec.family.families().iter();
    let by_addresses = families.all(|family| reported_for(claim, *family).is_some());
    match (by_phase, by_condition, by_addresses) {
        (Some(true) | None, Some(true), true) => Past::Whole,
        // It may name all that is asked for, if it was edited to ask for less.
        (Some(false), Some(false), _) => Past::Waiting,
        _ => Past::Unclear,
    }
}

/// The addresses of this family that the claim's status names.
fn reported_of(claim: &IPAddressClaim, family: Family) -> impl Iterator<Item = &ClaimedAddress> {
    claim
        .reported()
        .filter(move |e| Ip::parse(&e.address).is_ok_and(|ip| ip.family() == family))
}

/// The address that the claim's status names for this family.
pub(super) fn reported_for(claim: &IPAddressClaim, family: Family) -> Option<&ClaimedAddress> {
    reported_of(claim, family).next()
}

/// Assigns an address to each family, or says which facts are missing to decide.
pub(super) fn assign(view: &ClaimView, claim: &IPAddressClaim) -> Result<Assignment, Vec<Need>> {
    let past = past(claim);
    // What the claim had is not known: look at all that is committed before choosing (rule one-address-a-family).
    if past == Past::Unclear && !view.addresses_current {
        return Err(vec![Need::Barrier(Kind::IPAddress)]);
    }
    let mut slots = Vec::new();
    let mut fence = false;
    for family in claim.spec.family.families() {
        let (slot, several) = match past {
            Past::Whole => reported_slot(view, claim, *family)?,
            _ => found_slot(view, claim, *family, past),
        };
        fence |= several;
        slots.push((*family, slot));
    }
    // A claim that was never wholly bound has nothing to lose (rule never-renumbered): where the status does not tell,
    // only what it has or had of every family says that it was.
    if past != Past::Whole && slots.iter().any(|(_, s)| matches!(s, Slot::Missing)) {
        for (_, slot) in slots.iter_mut().filter(|(_, s)| matches!(s, Slot::Lost(_))) {
            *slot = Slot::Missing;
        }
    }
    Ok(Assignment { past, slots, fence })
}

/// The valid addresses of a family that name the claim.
fn of_family(view: &ClaimView, wanted: Family) -> impl DoubleEndedIterator<Item = &Arc<IPAddress>> {
    let all = view.addresses.iter();
    all.filter(move |a| is_valid(a) && family(a) == Some(wanted))
}

/// The status decides: the address that it names counts, and no other (rules never-renumbered, one-address-a-family),
/// unless that one is gone or lost and an admin lets a parked one serve (rule extras-are-parked). It never takes away
/// the only address that the claim was bound to. The flag is that of [`Assignment::fence`].
fn reported_slot(
    view: &ClaimView,
    claim: &IPAddressClaim,
    wanted: Family,
) -> Result<(Slot, bool), Vec<Need>> {
    let uid = claim.metadata.uid.as_str();
    // The core names one address for a family, held or lost. Where there are more, somebody has added
    // to them: the one that serves is its own, or else the one on record as lost, which stands last.
    let is_kept = |entry: &&ClaimedAddress| {
        let seen = view.address(&entry.name);
        seen.is_some_and(|a| keeps(a, claim, wanted))
    };
    let named = || reported_of(claim, wanted);
    let Some(reported) = named().find(is_kept).or_else(|| named().last()) else {
        return Ok((Slot::Missing, false));
    };
    // An entry that is on record as lost needs no second proof: nothing is published by it.
    let on_record = claim.status.as_ref().is_some_and(|s| {
        let names_it = |all: &[ClaimedAddress]| all.iter().any(|e| e.name == reported.name);
        names_it(&s.lost_addresses) && !names_it(&s.addresses)
    });
    let prove = || vec![Need::Read(Key::address(&reported.name))];
    let had = || {
        of_family(view, wanted)
            .filter(|a| was_bound_to(a, uid) && !is_parked(a, uid) && (lives(a) || is_held(a)))
            .min_by_key(|a| preference(a, claim))
    };
    // The core completes the uid before it reports an address. Where it is missing, the status does not decide
    // against an address that the claim was bound to.
    let decides = |a: &IPAddress| !holder_uid(a).is_empty() || had().is_none();
    let address = view.address(&reported.name).filter(|a| decides(a));
    if let Some(address) = address.filter(|a| keeps(a, claim, wanted)) {
        // A view that lags may still show what was lost.
        if on_record && !view.is_proven(&reported.name) {
            return Err(prove());
        }
        return Ok((Slot::Held(address.clone()), false));
    }
    if !on_record && !view.is_proven(&reported.name) {
        return Err(prove());
    }
    let chosen = of_family(view, wanted)
        .find(|a| is_let_serve(a, uid) && lives(a) && a.phase() != Some(AddressPhase::Lost));
    if let Some(address) = chosen {
        return Ok((Slot::Held(address.clone()), false));
    }
    let is_its_own = address.is_some_and(|a| {
        is_valid(a) && family(a) == Some(wanted) && names_claim(a, claim) && !is_parked(a, uid)
    });
    if let Some(had) = had().filter(|_| !is_its_own) {
        // The status is wrong. Nothing is said of either address on an old view.
        let names = [&reported.name, &had.metadata.name];
        let unproven = names.into_iter().filter(|name| !view.is_proven(name));
        let needs: Vec<Need> = unproven.map(|n| Need::Read(Key::address(n))).collect();
        return match had.phase() {
            _ if !needs.is_empty() => Err(needs),
            Some(AddressPhase::Lost) => Ok((Slot::Lost(entry(had)), false)),
            _ => Ok((Slot::Held(had.clone()), true)),
        };
    }
    let lost = Slot::Lost(reported.clone());
    Ok((lost, false))
}

/// Whether an address that the claim reports still serves it. `Conflict` and a deletion mark do
/// not break a binding; phase `Lost` does.
fn keeps(address: &IPAddress, claim: &IPAddressClaim, wanted: Family) -> bool {
    is_valid(address)
        && family(address) == Some(wanted)
        && names_claim(address, claim)
        && (lives(address) || is_held(address))
        && address.phase() != Some(AddressPhase::Lost)
        && !is_parked(address, &claim.metadata.uid)
}

/// No status decides: what is bound to the claim counts, else the first that is pre-bound.
fn found_slot(
    view: &ClaimView,
    claim: &IPAddressClaim,
    wanted: Family,
    past: Past,
) -> (Slot, bool) {
    let uid = claim.metadata.uid.as_str();
    let is_unclear = past == Past::Unclear;
    let candidates = || {
        of_family(view, wanted).filter(|a| match past {
            // What is taken back is listed until the address says so. So the claim is written in between, and
            // whoever binds it with an older view of the two loses a swap.
            Past::Waiting => {
                let is_gone = view.taken_back.contains(&a.metadata.name) && says_unbound(a);
                is_asked_for(a, claim) && !is_gone
            }
            // Where the address was wiped, too, only its claimRef tells. One that the core has not protected yet is new.
            _ => {
                let is_wiped =
                    a.status.is_none() && a.metadata.has_finalizer(names::ADDRESS_PROTECTION);
                has_the_name(a, claim) && (is_wiped || is_of_class_asked(a, claim))
            }
        })
    };
    // What the claim held before its status was changed is held still, also if it waits for deletion
    // or was lost meanwhile (rules held-means-held, never-renumbered).
    let was_bound = |a: &IPAddress| is_unclear && (a.status.is_none() || says_bound_to(a, uid));
    // It was marked for deletion as it was bound. A claim that names it can have no other one, and would keep it
    // from going without being served by it.
    let is_the_one = |a: &IPAddress| {
        a.metadata.name == claim.spec.address_name && claim.spec.family.families() == [wanted]
    };
    let keeps = |a: &IPAddress| was_bound(a) || says_held_for_good(a, uid) || is_the_one(a);
    let bound: Vec<&Arc<IPAddress>> = candidates()
        .filter(|a| holder_uid(a) == uid)
        .filter(|a| serves(a, uid) || (keeps(a) && is_held(a) && !gone_or_parked(a, uid)))
        .collect();
    let several = is_unclear && bound.len() > 1;
    let first = bound.iter().copied().min_by_key(|a| preference(a, claim));
    let choice = first.or_else(|| {
        let mut pre_bound = candidates().filter(|a| holder_uid(a).is_empty() && serves(a, uid));
        pre_bound.next()
    });
    if let Some(address) = choice {
        return (Slot::Held(address.clone()), several);
    }
    let lost = candidates()
        .find(|a| holder_uid(a) == uid && was_bound(a) && a.phase() == Some(AddressPhase::Lost));
    (lost.map_or(Slot::Missing, |a| Slot::Lost(entry(a))), false)
}

/// Whether a waiting claim asks for what this address is.
pub(super) fn is_asked_for(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    family(address).is_some_and(|f| claim.spec.family.families().contains(&f))
        && has_the_name(address, claim)
        && is_of_class_asked(address, claim)
}

fn has_the_name(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    let name = &claim.spec.address_name;
    name.is_empty() || *name == address.metadata.name
}

/// Whether an address may newly count for the claim of this uid (rule never-renumbered, last sentence).
pub(super) fn serves(address: &IPAddress, uid: &str) -> bool {
    lives(address) && !gone_or_parked(address, uid)
}

fn gone_or_parked(address: &IPAddress, uid: &str) -> bool {
    address.phase() == Some(AddressPhase::Lost) || is_parked(address, uid)
}

fn lives(address: &IPAddress) -> bool {
    !address.metadata.is_deleting()
}

/// Whether a claim's hold keeps the object there, marked for deletion or not (rule held-means-held). Once the
/// protection is gone from a marked object it cannot be put back.
fn is_held(address: &IPAddress) -> bool {
    !holder_uid(address).is_empty() && address.metadata.has_finalizer(names::ADDRESS_PROTECTION)
}

/// How a claim's status names the address.
pub(super) fn entry(address: &IPAddress) -> ClaimedAddress {
    ClaimedAddress {
        name: address.metadata.name.clone(),
        address: address
            .ip()
            .map_or_else(|| address.spec.address.clone(), |ip| ip.to_string()),
    }
}

/// The order among several that are bound (rule one-address-a-family): smallest first. What the claim was told to have
/// comes before what merely names it, and of these what its status names.
fn preference(address: &IPAddress, claim: &IPAddressClaim) -> impl Ord + use<> {
    (
        !says_bound_to(address, &claim.metadata.uid),
        !claim
            .reported()
            .any(|entry| entry.name == address.metadata.name),
        address.metadata.is_deleting(),
        Reverse(address.is_associated()),
        Reverse(address.phase() == Some(AddressPhase::Bound)),
        address.metadata.creation_timestamp,
        address.metadata.name.clone(),
    )
}
