//! The plan for a claim that is being deleted.

use super::address::release;
use super::counts::reported_for;
use super::held::{
    family, holder_uid, is_bound_by_core, is_leaving, is_parked, names_claim, says_bound_to,
};
use super::{ClaimView, surplus};
use crate::api::{IPAddress, IPAddressClaim, Key, ReclaimPolicy, names};
use crate::runtime::{Need, Plan, Write};

/// Plans one pass over a claim that is marked for deletion: every address first, the claim's
/// finalizer last, so that a crash in between only delays the rest.
///
/// # Errors
/// What has to be proven first.
pub fn plan(view: &ClaimView, claim: &IPAddressClaim) -> Result<Plan, Vec<Need>> {
    if !claim.metadata.has_finalizer(names::CLAIM_PROTECTION) || !is_leaving(claim) {
        return Ok(Plan::default());
    }
    // Which addresses took effect is what the status says, so it must not be an old one.
    if !view.claim.proven {
        return Err(vec![Need::Read(claim.key())]);
    }
    let mut plan = Plan::default();
    let mut own = Vec::new();
    for address in view.addresses.iter().filter(|a| !a.metadata.is_deleting()) {
        if is_bound_by_core(address) && !took_effect(view, claim, address)? {
            // First, as long as what the claim had instead is there to tell it by.
            plan.writes.push(surplus::undo(address));
        } else {
            own.push(address);
        }
    }
    for address in own {
        reclaim(view, claim, address, &mut plan);
    }
    let mut freed = claim.clone();
    freed.metadata.remove_finalizer(names::CLAIM_PROTECTION);
    plan.writes.push(Write::update(freed));
    Ok(plan)
}

fn reclaim(view: &ClaimView, claim: &IPAddressClaim, address: &IPAddress, plan: &mut Plan) {
    let uid = claim.metadata.uid.as_str();
    let waits = address.is_reserved();
    if holder_uid(address).is_empty() && waits {
        return;
    }
    match address.spec.reclaim_policy {
        ReclaimPolicy::Delete => plan.writes.push(Write::delete(address)),
        ReclaimPolicy::Retain => {
            let mut dying = address.clone();
            if let Some(r) = &mut dying.spec.claim_ref
                && r.uid.is_empty()
            {
                // So that the next claim of this name does not inherit it (rule kept-for-a-name).
                r.uid = uid.to_owned();
                plan.writes.push(Write::update(dying.clone()));
                // As the store will count it.
                dying.metadata.generation += 1;
            }
            plan.writes.extend(release(&dying, view.now));
        }
    }
}

/// Whether the binding ever took effect: the claim reports the address; or the address says that it
/// is bound to the claim, and the claim has no other of its family. What the status names counts only
/// if it is there and serves the claim: the status may be wrong.
fn took_effect(
    view: &ClaimView,
    claim: &IPAddressClaim,
    address: &IPAddress,
) -> Result<bool, Vec<Need>> {
    if claim.reported().any(|e| e.name == address.metadata.name) {
        return Ok(true);
    }
    if !says_bound_to(address, &claim.metadata.uid) {
        return Ok(false);
    }
    let Some(other) = family(address).and_then(|f| reported_for(claim, f)) else {
        return Ok(true);
    };
    if !view.is_proven(&other.name) {
        // The claim last: what is read before an address proves nothing about that (rule absence-needs-proof).
        let address = Need::Read(Key::address(&other.name));
        return Err(vec![address, Need::Read(claim.key())]);
    }
    let other = view.address(&other.name);
    Ok(!other.is_some_and(|other| names_claim(other, claim) && !is_parked(other, claim.uid())))
}
