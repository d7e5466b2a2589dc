//! What an object says of itself, read without the code that is judged.

use ipledger_core::api::{
    AddressPhase, ClaimPhase, ConditionStatus, IPAddress, IPAddressClaim, find_condition, names,
};
use ipledger_core::net::{Family, Ip};
use ipledger_drivers::range;

/// The family of an address in text form.
pub(super) fn family_of(text: &str) -> Option<Family> {
    Ip::parse(text).ok().map(Ip::family)
}

/// Whether an object has the name that its address gives (rule one-ip-one-name).
pub(super) fn has_derived_name(address: &IPAddress) -> bool {
    Ip::parse(&address.spec.address).is_ok_and(|ip| ip.object_name() == address.metadata.name)
}

pub(super) fn holder(address: &IPAddress) -> &str {
    address
        .spec
        .claim_ref
        .as_ref()
        .map_or("", |r| r.uid.as_str())
}

/// What an address is in use by outside of the ledger.
pub fn in_use_by(address: &IPAddress) -> Option<&str> {
    Some(address.spec.in_use_by.as_str()).filter(|by| !by.is_empty())
}

/// Whether the claim's status lists the address among those that it has.
pub(super) fn reports(claim: &IPAddressClaim, name: &str) -> bool {
    claim
        .status
        .as_ref()
        .is_some_and(|s| s.addresses.iter().any(|e| e.name == name))
}

/// Whether the address carries the condition that the claim of this uid holds it (rule one-address-a-family).
pub(super) fn says_held_by(address: &IPAddress, uid: &str) -> bool {
    !uid.is_empty()
        && find_condition(address.conditions(), names::condition::BOUND)
            .is_some_and(|c| c.status == ConditionStatus::True && c.message.ends_with(uid))
}

/// Whether the address says that its claim, which still waits, is about to lose it.
pub(super) fn is_taken_back(address: &IPAddress) -> bool {
    find_condition(address.conditions(), names::condition::BOUND)
        .is_some_and(|c| c.reason == names::reason::NOT_ASKED_FOR)
}

/// Whether the address says that its claim holds it, and not as half of a pair.
pub(super) fn is_for_good(address: &IPAddress) -> bool {
    find_condition(address.conditions(), names::condition::BOUND)
        .is_some_and(|c| c.reason == names::reason::BOUND)
}

/// Whether the range driver takes back this half of a pair, by deleting it.
pub(super) fn is_taken_apart(address: &IPAddress) -> bool {
    let half = [names::reason::PARTIALLY_BOUND, names::reason::DELETING];
    let said = find_condition(address.conditions(), names::condition::BOUND);
    address.metadata.is_deleting() && said.is_some_and(|c| half.contains(&c.reason.as_str()))
}

/// Whether the core has left a record on the address that it was bound to the claim of this uid.
pub(super) fn was_bound_to(address: &IPAddress, uid: &str) -> bool {
    let marked = address.metadata.annotation(names::BOUND_BY_CORE) == Some(uid);
    holder(address) == uid && (marked || says_held_by(address, uid))
}

/// Whether the address says that its claim is gone.
pub(super) fn is_given_up(address: &IPAddress) -> bool {
    address.phase() == Some(AddressPhase::Released)
        || find_condition(address.conditions(), names::condition::RECLAIMED)
            .is_some_and(|c| c.status == ConditionStatus::True)
}

pub(super) fn is_parked(address: &IPAddress, uid: &str) -> bool {
    address.metadata.annotation(names::PARKED_FOR) == Some(uid)
}

/// Whether an address that a claim was bound to is still what it was bound to (rule never-renumbered).
pub(super) fn serves(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    let names_it = address.spec.claim_ref.as_ref().is_some_and(|r| {
        r.key() == claim.key() && (r.uid.is_empty() || r.uid == claim.metadata.uid)
    });
    has_derived_name(address)
        && names_it
        && address.phase() != Some(AddressPhase::Lost)
        && !is_parked(address, &claim.metadata.uid)
}

/// Whether the claim was wholly bound once: all parts of its status say so, except for a phase that
/// was wiped (rule never-renumbered).
pub(super) fn is_decided(claim: &IPAddressClaim) -> bool {
    let Some(status) = &claim.status else {
        return false;
    };
    let said = find_condition(&status.conditions, names::condition::BOUND).is_some_and(|c| {
        c.status == ConditionStatus::True || c.reason == names::reason::ADDRESS_LOST
    });
    let entries = status.addresses.iter().chain(&status.lost_addresses);
    let named: Vec<_> = entries.map(|e| family_of(&e.address)).collect();
    let mut asked = claim.spec.family.families().iter();
    said && status.phase != Some(ClaimPhase::Pending)
        && asked.all(|family| named.contains(&Some(*family)))
}

/// Whether the claim asks for what this address is. The class counts only where the core or a driver has chosen
/// the address: who names a claim by hand does so on purpose.
pub(super) fn asks_for(claim: &IPAddressClaim, address: &IPAddress) -> bool {
    let (spec, uid) = (&claim.spec, claim.metadata.uid.as_str());
    let by_core = address.metadata.annotation(names::BOUND_BY_CORE) == Some(uid);
    let parked = address.metadata.annotation(names::PARKED_FOR);
    let may_serve = parked.is_some_and(|parked| parked.ends_with(names::SERVE_SUFFIX));
    let by_driver = address.spec.source.is_some() && !address.is_reserved() && !may_serve;
    family_of(&address.spec.address).is_some_and(|f| spec.family.families().contains(&f))
        && (spec.address_name.is_empty() || spec.address_name == address.metadata.name)
        && (["", &address.spec.class_name].contains(&spec.class_name.as_str())
            || !(by_core || by_driver))
}

/// Whether the core has recorded that the claim is of this class, and not somebody else.
pub(super) fn is_resolved_to(claim: &IPAddressClaim, class: &str) -> bool {
    let said = find_condition(claim.conditions(), names::condition::CLASS_RESOLVED);
    let mut words = said.iter().flat_map(|said| said.message.split([' ', ',']));
    claim.resolved_class() == class && words.any(|word| word == class)
}

/// Whether the claim does not ask for the address, or its status names another one of this family:
/// the condition under which an extra address may be touched (rule one-address-a-family).
pub(super) fn is_extra(claim: &IPAddressClaim, address: &IPAddress) -> bool {
    let Some(family) = family_of(&address.spec.address) else {
        return false;
    };
    let status = claim.status.as_ref();
    let mut entries = status
        .iter()
        .flat_map(|s| s.addresses.iter().chain(&s.lost_addresses));
    let has_another =
        entries.any(|e| e.name != address.metadata.name && family_of(&e.address) == Some(family));
    !asks_for(claim, address) || (is_decided(claim) && has_another)
}

/// Whether an address can be matched with any claim of its class and family.
pub(super) fn is_on_offer(address: &IPAddress) -> bool {
    let rests = address.metadata.annotation(range::REUSE_AFTER).is_some()
        && address.metadata.has_finalizer(range::FINALIZER);
    is_free(address) && !rests
}

/// Whether an address is available, and nobody holds it or uses it.
pub(super) fn is_free(address: &IPAddress) -> bool {
    address.spec.claim_ref.is_none()
        && address.phase() == Some(AddressPhase::Available)
        && !address.metadata.is_deleting()
        && !address.is_associated()
        && in_use_by(address).is_none()
        && has_derived_name(address)
}
