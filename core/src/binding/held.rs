//! What an address object says about its relation to a claim: who wrote what on it, and whether
//! it may serve.

use crate::api::{
    AddressPhase, ConditionStatus, IPAddress, IPAddressClaim, Timestamp, Verdict, find_condition,
    names,
};
use crate::net::Family;

/// Whether name and address can be trusted (rule one-ip-one-name): only such an object is ever available, bound,
/// completed or counted.
pub fn is_valid(address: &IPAddress) -> bool {
    address
        .ip()
        .is_some_and(|ip| ip.is_named(&address.metadata.name))
}

/// Whether nobody holds the address or uses it, and nothing is wrong with it.
pub fn is_unused(address: &IPAddress) -> bool {
    address.spec.claim_ref.is_none()
        && address.spec.in_use_by.is_empty()
        && !address.phase().is_some_and(AddressPhase::is_sticky)
        && !address.metadata.is_deleting()
        && !address.is_associated()
        && !address.is_seen_in_use()
        && is_valid(address)
}

/// Whether the range driver lets the address rest before it serves again (rule cool-down).
pub fn has_to_rest(address: &IPAddress) -> bool {
    address.metadata.annotation(names::REUSE_AFTER).is_some()
        && address.metadata.has_finalizer(names::RANGE_FINALIZER)
}

/// Whether an address is free, or will be once the core has looked at it.
pub(super) fn will_be_free(address: &IPAddress) -> bool {
    is_unused(address) && !has_to_rest(address)
}

/// Whether an address is free to be matched with any claim of its class and family (claim step 7).
pub fn is_matchable(address: &IPAddress) -> bool {
    address.phase() == Some(AddressPhase::Available) && will_be_free(address)
}

/// Whether an address is free, and says so and nothing else: a pass over it would write nothing.
pub(super) fn is_settled(address: &IPAddress) -> bool {
    is_matchable(address)
        && address.metadata.has_finalizer(names::ADDRESS_PROTECTION)
        && address.conditions().is_empty()
}

/// The family of a valid address.
pub(super) fn family(address: &IPAddress) -> Option<Family> {
    address.ip().map(|ip| ip.family())
}

/// The uid in the claimRef; empty without one.
pub(super) fn holder_uid(address: &IPAddress) -> &str {
    address.spec.claim_ref.as_ref().map_or("", |r| &r.uid)
}

/// Whether the claimRef names this claim: with its uid, or without any (claim step 3).
pub(super) fn names_claim(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    address.spec.claim_ref.as_ref().is_some_and(|r| {
        r.namespace == claim.metadata.namespace
            && r.name == claim.metadata.name
            && (r.uid.is_empty() || r.uid == claim.metadata.uid)
    })
}

/// Whether the claim gives up what it holds: it is being deleted, and nobody else has work to do with it
/// first. Whoever detaches a workload behind a finalizer needs the address until that is done.
pub(super) fn is_leaving(claim: &IPAddressClaim) -> bool {
    let others = |finalizer: &String| finalizer != names::CLAIM_PROTECTION;
    claim.metadata.is_deleting() && !claim.metadata.finalizers.iter().any(others)
}

/// Whether the core wrote the claimRef that stands (rule one-address-a-family).
pub(super) fn is_bound_by_core(address: &IPAddress) -> bool {
    let uid = holder_uid(address);
    !uid.is_empty() && address.metadata.annotation(names::BOUND_BY_CORE) == Some(uid)
}

/// Whether the address is surplus for the claim of this uid (rule extras-are-parked). Once an admin lets it serve it
/// is no longer.
pub(super) fn is_parked(address: &IPAddress, claim_uid: &str) -> bool {
    address.metadata.annotation(names::PARKED_FOR) == Some(claim_uid)
}

/// Whether an admin lets this surplus address serve the claim of this uid (rule extras-are-parked).
pub(super) fn is_let_serve(address: &IPAddress, claim_uid: &str) -> bool {
    address
        .metadata
        .annotation(names::PARKED_FOR)
        .and_then(|v| v.strip_suffix(names::SERVE_SUFFIX))
        == Some(claim_uid)
}

/// Whether the address was reclaimed: its claim was proven to be gone.
pub fn is_given_up(address: &IPAddress) -> bool {
    address.phase() == Some(AddressPhase::Released)
        || address.says(names::condition::RECLAIMED, ConditionStatus::True)
}

// Class and uid stand at the end of the message, because fields of their own would be dropped by a
// server whose schema does not know them.
const CLASS_MARK: &str = " of class ";
const UID_MARK: &str = " with uid ";

/// What the address says of the claim of this uid, if it says that the claim holds it.
fn said_of<'a>(address: &'a IPAddress, claim_uid: &str) -> Option<&'a str> {
    let said = find_condition(address.conditions(), names::condition::BOUND)?;
    let (claim, uid) = said.message.rsplit_once(UID_MARK)?;
    (said.status == ConditionStatus::True && uid == claim_uid).then_some(claim)
}

/// Whether the address carries the condition that the claim of this uid holds it (rule one-address-a-family).
pub(super) fn says_bound_to(address: &IPAddress, claim_uid: &str) -> bool {
    said_of(address, claim_uid).is_some()
}

/// Whether the class of the address is no reason to take it from the claim. The core and drivers choose by class.
/// Whoever names a claim by hand, reserves an address for it or lets one serve does so on purpose, whatever the class.
pub(super) fn is_of_class_asked(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    let asked = &claim.spec.class_name;
    let uid = claim.metadata.uid.as_str();
    let by_hand = address.is_reserved() || is_let_serve(address, uid);
    let by_driver = address.spec.source.is_some() && !by_hand;
    // An administrator may move an address to another class, and it stays with the claim that it was bound to. Only
    // if the claim asked for another class then, it was edited. (Earlier versions did not record the class.)
    let was_asked = |said: &str| {
        let class = said.rsplit_once(CLASS_MARK);
        class.is_none_or(|(_, class)| class == asked)
    };
    asked.is_empty()
        || *asked == address.spec.class_name
        || !(by_driver || is_bound_by_core(address))
        || said_of(address, uid).is_some_and(was_asked)
}

/// Whether the core's own records on the address say that the claim of this uid, which its claimRef
/// names, was really bound to it. A driver that makes an address again leaves none.
pub(super) fn was_bound_to(address: &IPAddress, claim_uid: &str) -> bool {
    holder_uid(address) == claim_uid
        && (says_bound_to(address, claim_uid) || is_bound_by_core(address))
}

/// Whether the address says that nobody is bound to it.
pub(super) fn says_unbound(address: &IPAddress) -> bool {
    address.says(names::condition::BOUND, ConditionStatus::False)
}

/// Whether the address says that the claim of this uid holds it for good, and not as half of a pair.
pub(super) fn says_held_for_good(address: &IPAddress, claim_uid: &str) -> bool {
    says_bound_to(address, claim_uid)
        && find_condition(address.conditions(), names::condition::BOUND)
            .is_some_and(|c| c.reason == names::reason::BOUND)
}

/// Whether the address says that its claim misses another one with it, or is let go for that already.
pub fn is_half(address: &IPAddress) -> bool {
    let halves = [names::reason::PARTIALLY_BOUND, names::reason::DELETING];
    find_condition(address.conditions(), names::condition::BOUND)
        .is_some_and(|c| halves.contains(&c.reason.as_str()))
}

/// Writes phase and condition of an address that the claim holds, for good or as half of a pair. A driver's
/// phase stays (rule phases-of-drivers).
pub(super) fn mark_bound(
    address: &mut IPAddress,
    claim: &IPAddressClaim,
    for_good: bool,
    now: Timestamp,
) {
    let class = match claim.spec.class_name.as_str() {
        "" => &address.spec.class_name,
        class => class,
    };
    let status = address.status.get_or_insert_default();
    if !status.phase.is_some_and(AddressPhase::is_sticky) {
        status.phase = Some(AddressPhase::Bound);
    }
    let (reason, how) = match for_good {
        true => (names::reason::BOUND, "held"),
        false => (names::reason::PARTIALLY_BOUND, "half of what is asked for"),
    };
    let (holder, uid) = (claim.reference(), claim.uid());
    let message = format!("{how} by claim {holder}{CLASS_MARK}{class}{UID_MARK}{uid}");
    address.say(names::condition::BOUND, Verdict::yes(reason, message), now);
}
