//! Addresses that name a claim and do not count for it: undone if the core bound them (rule one-address-a-family),
//! parked if a driver or admin did (rule extras-are-parked), let go if they are marked for deletion.

use super::ClaimView;
use super::address::let_go;
use super::counts::{Assignment, Past, Slot, is_asked_for};
use super::held::{
    family, holder_uid, is_bound_by_core, is_half, is_let_serve, is_parked, is_valid, says_bound_to,
};
use crate::api::{IPAddress, IPAddressClaim, Key, Timestamp, Verdict, names};
use crate::runtime::{Event, EventKind, Need, Plan, Write};
use names::{condition, reason};

/// Why an address does not count for the claim that it names.
#[derive(Clone, Copy)]
enum PassedOver<'a> {
    /// The claim has, or had, the address of this name for the family.
    Other(&'a str),
    /// The claim does not ask for it.
    Unasked,
    /// The claim misses the other one of two, and others can be served with this one.
    TakenBack,
}

/// Plans for the surplus of a claim that is otherwise settled.
///
/// Two controllers may bind two addresses to one claim, because they swap on different objects;
/// the claim's status decides. So nothing is touched before reads at `Latest` show that it did, and
/// that the address which it decided for names the claim: the only one that does is never touched.
pub(super) fn plan(
    view: &ClaimView,
    claim: &IPAddressClaim,
    assignment: &Assignment,
) -> Result<Plan, Vec<Need>> {
    let mut plan = Plan::default();
    let uid = claim.metadata.uid.as_str();
    for address in &view.addresses {
        let Some(why) = passed_over(view, claim, assignment, address) else {
            continue;
        };
        // The read of the claim may be older than that state (rule absence-needs-proof). Its watch event requeues the claim.
        if view.ahead_of_cache.contains(&address.metadata.name) {
            continue;
        }
        prove(view, claim, why)?;
        if address.metadata.is_deleting() {
            plan.writes.extend(let_go(address, view.now));
        } else if assignment.past == Past::Waiting && says_bound_to(address, uid) {
            plan.writes.push(announce(address, claim, why, view.now));
        } else if is_bound_by_core(address) {
            plan.writes.push(undo(address));
        } else {
            park(claim, address, why, &mut plan);
        }
    }
    Ok(plan)
}

fn passed_over<'a>(
    view: &ClaimView,
    claim: &IPAddressClaim,
    assignment: &'a Assignment,
    address: &IPAddress,
) -> Option<PassedOver<'a>> {
    let uid = claim.metadata.uid.as_str();
    // An admin keeps a reserved one for the next claim of this name (rule soft-release).
    let is_kept = holder_uid(address).is_empty() && address.is_reserved();
    let is_done = address.metadata.is_deleting()
        && !address.metadata.has_finalizer(names::ADDRESS_PROTECTION)
        || is_parked(address, uid);
    if !is_valid(address) || is_kept || is_done || is_let_serve(address, uid) {
        return None;
    }
    let is_decided = assignment.past == Past::Whole;
    if !is_decided {
        // It may be edited: what it holds and asks for no more is not kept from others. Nor does what a driver has
        // made for it stand in the place of what it asks for now.
        let is_its_own = holder_uid(address) == uid || address.spec.source.is_some();
        let is_left = assignment.past == Past::Waiting && is_its_own;
        // A driver takes a pair apart by deleting the half that it has made.
        let is_taken_back = view.taken_back.contains(&address.metadata.name)
            || address.metadata.is_deleting() && is_half(address) && !address.is_associated();
        return match is_asked_for(address, claim) {
            _ if !is_left => None,
            false => Some(PassedOver::Unasked),
            true => is_taken_back.then_some(PassedOver::TakenBack),
        };
    }
    let of = family(address)?;
    let Some((_, slot)) = assignment.slots.iter().find(|(family, _)| *family == of) else {
        return Some(PassedOver::Unasked);
    };
    let other = match slot {
        Slot::Held(held) => &held.metadata.name,
        Slot::Lost(lost) => &lost.name,
        Slot::Missing => return None,
    };
    (*other != address.metadata.name).then_some(PassedOver::Other(other))
}

fn prove(view: &ClaimView, claim: &IPAddressClaim, why: PassedOver<'_>) -> Result<(), Vec<Need>> {
    // The claim last: what is read before an address proves nothing about that (rule absence-needs-proof).
    match why {
        PassedOver::Other(name) if !view.is_proven(name) => Err(vec![
            Need::Read(Key::address(name)),
            Need::Read(claim.key()),
        ]),
        _ if !view.claim.proven => Err(vec![Need::Read(claim.key())]),
        _ => Ok(()),
    }
}

/// Says on the address that a waiting claim is to have it no more, before it is taken from the claim
/// in a later pass, which reads the claim again.
///
/// Should the claim be edited back in between, another core may bind it to this very address. It has
/// to see and to change what is said here first, so that one of the two loses its swap.
fn announce(
    address: &IPAddress,
    claim: &IPAddressClaim,
    why: PassedOver<'_>,
    now: Timestamp,
) -> Write {
    let mut told = address.clone();
    let cause = match why {
        PassedOver::TakenBack => "misses another one with it, and others are served with this one",
        PassedOver::Other(_) | PassedOver::Unasked => "does not ask for it any more",
    };
    let message = format!("claim {} {cause}", claim.reference());
    let verdict = Verdict::no(reason::NOT_ASKED_FOR, message);
    told.say(condition::BOUND, verdict, now);
    Write::update_status(told)
}

/// Takes back a binding that the core made and that does not count.
pub(super) fn undo(address: &IPAddress) -> Write {
    let mut free = address.clone();
    free.spec.claim_ref = None;
    free.metadata.annotations.remove(names::BOUND_BY_CORE);
    Write::update(free)
}

/// Puts aside what a driver or admin has bound.
fn park(claim: &IPAddressClaim, address: &IPAddress, why: PassedOver<'_>, plan: &mut Plan) {
    let uid = claim.metadata.uid.clone();
    let mut parked = address.clone();
    parked.metadata.annotate(names::PARKED_FOR, &uid);
    plan.writes.push(Write::update(parked));
    let cause = match why {
        PassedOver::Other(_) => "was bound to this claim in addition to what it asks for",
        PassedOver::Unasked | PassedOver::TakenBack => {
            "is bound to this claim, which does not ask for it"
        }
    };
    plan.tell(Event {
        about: claim.key(),
        uid,
        kind: EventKind::Warning,
        reason: reason::ADDRESS_PARKED.to_owned(),
        message: format!(
            "{} ({}) {cause}; it is kept aside until the claim is deleted, or until an admin lets \
             it serve",
            address.spec.address, address.metadata.name
        ),
    });
}
