//! What a waiting claim can be matched with (claim step 7).

use super::ClaimView;
use super::counts::{Past, assign, is_asked_for, serves};
use super::held::{is_bound_by_core, is_valid, says_held_for_good};
use super::status::is_refused_for_good;
use crate::allot::{Ask, Families, age};
use crate::api::{IPAddress, IPAddressClaim};
use crate::net::Ip;

/// What the claim asks of the free addresses. `None` if it has all that it wants, was bound before, or
/// others have to act first.
pub fn ask(view: &ClaimView) -> Option<Ask> {
    let claim = view.claim.object.as_deref()?;
    if claim.metadata.is_deleting() {
        return None;
    }
    // Where that needs proof, the claim's next pass fetches it and its status will say more.
    let assignment = assign(view, claim).ok()?;
    let missing = assignment.missing();
    if missing.is_empty() || assignment.has_lost() || assignment.past == Past::Whole {
        return None;
    }
    // What the core has bound while another one is missing is not the claim's for good, unless a workload
    // uses it already.
    let can_go = |address: &IPAddress| {
        is_bound_by_core(address)
            && !address.is_associated()
            && !says_held_for_good(address, &claim.metadata.uid)
    };
    let halves = assignment.held().filter(|address| can_go(address));
    let halves = halves.filter_map(|address| Some(address.ip()?.family()));
    let families = missing.into_iter().chain(halves);
    let uid = claim.metadata.uid.as_str();
    let holds = view
        .addresses
        .iter()
        .filter(|address| can_go(address) && is_asked_for(address, claim) && serves(address, uid));
    let (class, exact) = if claim.spec.address_name.is_empty() {
        (view.class.class()?.metadata.name.clone(), None)
    } else {
        let (class, ip) = named(view, claim)?;
        (class, Some(ip))
    };
    Some(Ask {
        class,
        families: Families::of(families)?,
        exact,
        age: age(claim),
        takes_halves: true,
        holds: holds.filter_map(|address| address.ip()).collect(),
    })
}

/// The address that `spec.addressName` names, and its class, if the claim may have it. A driver may still make it.
fn named(view: &ClaimView, claim: &IPAddressClaim) -> Option<(String, Ip)> {
    let Some(address) = view.address(&claim.spec.address_name) else {
        let ip = Ip::from_object_name(&claim.spec.address_name)?;
        let fits = claim.spec.family.families() == [ip.family()];
        let class = view.class.class()?;
        let may_be_made = fits && !is_refused_for_good(claim, class);
        return may_be_made.then(|| (class.metadata.name.clone(), ip));
    };
    // An object of another name is never bound, so that its IP must not be kept for the claim.
    let ip = address.ip().filter(|_| is_valid(address))?;
    let class = &address.spec.class_name;
    let fits = claim.spec.family.families() == [ip.family()];
    let of_class = ["", class.as_str()].contains(&claim.spec.class_name.as_str());
    (fits && of_class).then(|| (class.clone(), ip))
}
