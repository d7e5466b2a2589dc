//! The plan for an address.

use super::held::{
    is_bound_by_core, is_given_up, is_leaving, is_parked, is_valid, mark_bound, says_bound_to,
};
use super::{AddressView, surplus};
use crate::api::{
    AddressPhase, ClaimPhase, ClaimRef, ConditionStatus, IPAddress, IPAddressClaim, ReclaimPolicy,
    Timestamp, Verdict, find_condition, names,
};
use crate::runtime::{Need, Plan, Write};
use names::{condition, reason};

/// Plans one pass over an address.
///
/// # Errors
/// What has to be proven first.
pub fn plan(view: &AddressView) -> Result<Plan, Vec<Need>> {
    let address = view.address.as_ref();
    // Step 1.
    if address.metadata.is_deleting() {
        return deletion(view);
    }
    // Step 2.
    let mut plan = Plan::default();
    let mut protected = address.clone();
    protected.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    if protected.metadata != address.metadata {
        plan.writes.push(Write::update(protected.clone()));
    }
    // Steps 3 to 6.
    plan.extend(settle(view, &protected)?);
    Ok(plan)
}

/// Who the claimRef leads to.
enum Holder<'a> {
    /// A claim with the claimRef's uid.
    Live(&'a IPAddressClaim),
    /// That claim, giving up what it holds.
    Leaving,
    /// No such claim, proven by a read at `Latest`.
    Gone,
    /// No such claim as far as the cache knows.
    Unproven,
}

fn holder<'a>(view: &'a AddressView, claim_ref: &ClaimRef) -> Holder<'a> {
    match view.claim.object.as_deref() {
        Some(claim) if claim.metadata.uid == claim_ref.uid => match is_leaving(claim) {
            true => Holder::Leaving,
            false => Holder::Live(claim),
        },
        _ if view.claim.proven => Holder::Gone,
        _ => Holder::Unproven,
    }
}

/// The protection goes only from an address that is marked for deletion and that no live claim
/// holds (address step 1, rule held-means-held). One that a claim has been bound without is let go by the claim's own
/// plan, which knows what the claim has instead.
fn deletion(view: &AddressView) -> Result<Plan, Vec<Need>> {
    let address = view.address.as_ref();
    if !address.metadata.has_finalizer(names::ADDRESS_PROTECTION) {
        return Ok(Plan::default());
    }
    if let Some(claim_ref) = &address.spec.claim_ref
        && !claim_ref.uid.is_empty()
    {
        match holder(view, claim_ref) {
            Holder::Live(_) if !is_parked(address, &claim_ref.uid) => {
                let stands = says_bound_to(address, &claim_ref.uid);
                return Ok(Plan::of(stands.then(|| confirmation(address)).flatten()));
            }
            Holder::Unproven => return Err(vec![Need::Read(claim_ref.key())]),
            Holder::Live(_) | Holder::Leaving | Holder::Gone => {}
        }
    }
    Ok(Plan::of(let_go(address, view.now)))
}

/// Takes the protection off an address that is marked for deletion. Where the object stays for a while, because
/// its driver tears down, its IP rests or a workload uses it, it says so: it is neither held nor free nor
/// `Released`, and nobody can free it by hand.
pub(super) fn let_go(address: &IPAddress, now: Timestamp) -> Vec<Write> {
    let mut writes = Vec::new();
    let mut freed = address.clone();
    // An address that was made by hand may have no driver that waits for the workload.
    let is_in_use = address.spec.source.is_none() && address.is_associated();
    if is_in_use || address.metadata.finalizers.len() > 1 {
        enter(&mut freed, AddressPhase::Pending);
        let message = match is_in_use {
            true => "no claim holds it any more; it is gone once no workload uses it",
            false => "nobody holds it any more; it is gone once its finalizers are done",
        };
        let verdict = Verdict::no(reason::DELETING, message);
        freed.say(condition::BOUND, verdict, now);
        if freed.status != address.status {
            writes.push(Write::update_status(freed.clone()));
        }
    }
    if !is_in_use {
        freed.metadata.remove_finalizer(names::ADDRESS_PROTECTION);
        writes.push(Write::update(freed));
    }
    writes
}

fn settle(view: &AddressView, address: &IPAddress) -> Result<Plan, Vec<Need>> {
    let Some(claim_ref) = &address.spec.claim_ref else {
        if !address.spec.in_use_by.is_empty() {
            return Ok(in_use(view, address));
        }
        // Step 5, also the way back from Released: an admin cleared the claimRef.
        let phase = AddressPhase::Available;
        return Ok(status(view, address, phase, |address| {
            address.unsay(condition::BOUND);
            address.unsay(condition::RECLAIMED);
        }));
    };
    if claim_ref.uid.is_empty() {
        return pre_bound(view, address, claim_ref);
    }
    match holder(view, claim_ref) {
        Holder::Live(claim) => bound(view, address, claim),
        // The claim's own plan reclaims it (address step 6).
        Holder::Leaving => {
            let phase = address.phase().unwrap_or(AddressPhase::Bound);
            Ok(status(view, address, phase, |_| {}))
        }
        Holder::Unproven if is_reclaimed(address) && confirmation(address).is_none() => {
            Ok(Plan::default())
        }
        Holder::Gone if is_reclaimed(address) => Ok(Plan::of(confirmation(address))),
        Holder::Unproven => Err(vec![Need::Read(claim_ref.key())]),
        Holder::Gone => Ok(reclaim(view, address)),
    }
}

/// Held by a live claim: phase `Bound`, and the condition once the claim reports it (rule one-address-a-family), or
/// that it is parked for the claim (rule extras-are-parked).
fn bound(
    view: &AddressView,
    address: &IPAddress,
    claim: &IPAddressClaim,
) -> Result<Plan, Vec<Need>> {
    if is_given_up(address) && !view.claim.proven {
        return Err(vec![Need::Read(claim.key())]);
    }
    if is_parked(address, &claim.metadata.uid) {
        return Ok(unbound(view, address, AddressPhase::Bound, parked(claim)));
    }
    let is_reported = claim.reported().any(|e| e.name == address.metadata.name);
    if is_valid(address) && is_reported && !says_bound_to(address, &claim.metadata.uid) {
        let mut marked = address.clone();
        let for_good = claim.phase() != Some(ClaimPhase::Pending);
        mark_bound(&mut marked, claim, for_good, view.now);
        return Ok(Plan::of([Write::update_status(marked)]));
    }
    let held = |address: &mut IPAddress| {
        address.unsay(condition::RECLAIMED);
        if says_bound_to(address, &claim.metadata.uid) {
            confirm(address);
        }
    };
    Ok(status(view, address, AddressPhase::Bound, held))
}

fn parked(claim: &IPAddressClaim) -> Verdict {
    let message = format!(
        "kept aside for claim {}, which has another or does not ask for it; it goes with the \
         claim, or serves once an admin lets it",
        claim.reference()
    );
    Verdict::no(reason::PARKED, message)
}

/// Says that the conditions of the core hold for this generation, too: clients that wait ignore a condition of an older one.
/// Their text stays, because it records how the address was bound.
fn confirm(address: &mut IPAddress) {
    let own = [condition::BOUND, condition::RECLAIMED, condition::VALID];
    let conditions = address.status.iter_mut().flat_map(|s| &mut s.conditions);
    for said in conditions.filter(|said| own.contains(&&*said.type_)) {
        if let Some(observed) = &mut said.observed_generation {
            *observed = address.metadata.generation.max(*observed);
        }
    }
}

/// The write that does nothing but [`confirm`], if one is needed.
fn confirmation(address: &IPAddress) -> Option<Write> {
    let mut confirmed = address.clone();
    confirm(&mut confirmed);
    (confirmed.status != address.status).then(|| Write::update_status(confirmed))
}

/// Used by something outside the ledger: offered to nobody until an admin clears the mark.
fn in_use(view: &AddressView, address: &IPAddress) -> Plan {
    let message = format!(
        "in use by {}; clear spec.inUseBy to offer it",
        address.spec.in_use_by
    );
    let verdict = Verdict::no(reason::IN_USE, message);
    unbound(view, address, AddressPhase::Pending, verdict)
}

/// Named for a claim without its uid: reserved until that claim completes it (rule kept-for-a-name).
fn pre_bound(
    view: &AddressView,
    address: &IPAddress,
    claim_ref: &ClaimRef,
) -> Result<Plan, Vec<Need>> {
    let waits_for_ever = view.claim.object.is_some()
        || address.spec.reclaim_policy == ReclaimPolicy::Retain
        || address.is_reserved()
        || view.grace.is_zero();
    if !waits_for_ever && view.waited >= view.grace {
        return if view.claim.proven {
            Ok(Plan::of([Write::delete(address)]))
        } else {
            Err(vec![Need::Read(claim_ref.key())])
        };
    }
    let may_be_parked =
        address.metadata.annotation(names::PARKED_FOR).is_some() && !address.is_reserved();
    let verdict = match &view.claim.object {
        Some(claim) if may_be_parked && is_parked(address, &claim.metadata.uid) => parked(claim),
        _ => Verdict::no(
            reason::WAITING_FOR_CLAIM,
            format!("kept for claim {claim_ref}"),
        ),
    };
    let mut plan = unbound(view, address, AddressPhase::Pending, verdict);
    // Two cores whose caches differ on the claim would overwrite each other's reason.
    if may_be_parked && !plan.writes.is_empty() && !view.claim.proven {
        return Err(vec![Need::Read(claim_ref.key())]);
    }
    plan.again_after = (!waits_for_ever).then(|| view.grace - view.waited);
    Ok(plan)
}

/// Whether the safety net has nothing left to do for an address whose claim is gone.
fn is_reclaimed(address: &IPAddress) -> bool {
    if address.spec.reclaim_policy == ReclaimPolicy::Delete {
        return false;
    }
    let valid = is_valid(address);
    let says_invalid = address.says(condition::VALID, ConditionStatus::False);
    match address.phase() {
        Some(AddressPhase::Released) => valid,
        Some(phase) if phase.is_sticky() => says_reclaimed(address),
        Some(AddressPhase::Pending) if !valid => says_reclaimed(address) && says_invalid,
        _ => false,
    }
}

fn says_reclaimed(address: &IPAddress) -> bool {
    address.says(condition::RECLAIMED, ConditionStatus::True)
}

/// The safety net: the claim is gone without its own flow having run (address step 6).
fn reclaim(view: &AddressView, address: &IPAddress) -> Plan {
    // A match that never took effect is undone (rule one-address-a-family): the condition comes before the report.
    // Where the status was wiped or is that of an earlier end, the policy decides.
    let undone = is_bound_by_core(address)
        && address.status.is_some()
        && find_condition(address.conditions(), condition::BOUND).is_none()
        && !says_reclaimed(address);
    if undone {
        return Plan::of([surplus::undo(address)]);
    }
    match address.spec.reclaim_policy {
        ReclaimPolicy::Delete => Plan::of([Write::delete(address)]),
        ReclaimPolicy::Retain => Plan::of(release(address, view.now)),
    }
}

/// `Released`; where a driver's phase stands or the object is invalid, the condition `Reclaimed`
/// records it (rule phases-of-drivers). Nothing if that is said already.
pub(super) fn release(address: &IPAddress, now: Timestamp) -> Option<Write> {
    if is_reclaimed(address) {
        return None;
    }
    let mut released = address.clone();
    let held = address.spec.claim_ref.clone().unwrap_or_default();
    let message =
        format!("claim {held} is gone; clear spec.claimRef to make the address available again");
    let status = released.status.get_or_insert_default();
    let keeps_phase = status.phase.is_some_and(AddressPhase::is_sticky);
    if keeps_phase || !is_valid(address) {
        let verdict = Verdict::yes(reason::CLAIM_GONE, message.clone());
        released.say(condition::RECLAIMED, verdict, now);
        if !is_valid(address) {
            enter(&mut released, AddressPhase::Pending);
            released.say(condition::VALID, invalid(address), now);
        }
    } else {
        status.phase = Some(AddressPhase::Released);
        released.unsay(condition::RECLAIMED);
    }
    let verdict = Verdict::no(reason::CLAIM_GONE, message);
    released.say(condition::BOUND, verdict, now);
    Some(Write::update_status(released))
}

/// Brings phase and conditions to what they should be. An invalid object stays `Pending` (address
/// step 3, rule one-ip-one-name); a driver's phase stays (rule phases-of-drivers).
fn status(
    view: &AddressView,
    address: &IPAddress,
    phase: AddressPhase,
    edit: impl FnOnce(&mut IPAddress),
) -> Plan {
    let (mut desired, valid) = (address.clone(), is_valid(address));
    let phase = if valid { phase } else { AddressPhase::Pending };
    enter(&mut desired, phase);
    edit(&mut desired);
    match valid {
        true => desired.unsay(condition::VALID),
        false => desired.say(condition::VALID, invalid(address), view.now),
    }
    let differs = desired.status != address.status;
    Plan::of(differs.then(|| Write::update_status(desired)))
}

/// The [`status`] of an address that serves no claim and is not reclaimed; `why` becomes its condition `Bound`.
fn unbound(view: &AddressView, address: &IPAddress, phase: AddressPhase, why: Verdict) -> Plan {
    status(view, address, phase, |address| {
        address.say(condition::BOUND, why, view.now);
        address.unsay(condition::RECLAIMED);
    })
}

/// Sets the phase, unless it is one of a driver (rule phases-of-drivers).
fn enter(address: &mut IPAddress, phase: AddressPhase) {
    if !address.phase().is_some_and(AddressPhase::is_sticky) {
        address.status.get_or_insert_default().phase = Some(phase);
    }
}

fn invalid(address: &IPAddress) -> Verdict {
    match crate::net::Ip::parse(&address.spec.address) {
        Ok(ip) => Verdict::no(
            reason::NAME_MISMATCH,
            format!("the object for {ip} must be named {}", ip.object_name()),
        ),
        Err(e) => Verdict::no(reason::INVALID_ADDRESS, format!("spec.address: {e}")),
    }
}
