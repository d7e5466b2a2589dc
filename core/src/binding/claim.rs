//! The plan for a claim.

use std::sync::Arc;

use super::class::{is_recorded, recorded_driver};
use super::counts::{Assignment, Past, Slot, assign};
use super::held::{
    has_to_rest, holder_uid, is_given_up, is_matchable, mark_bound, says_bound_to,
    says_held_for_good, says_unbound,
};
use super::status::{self, Findings};
use super::{ClaimView, Resolution, reclaim, surplus};
use crate::api::{
    AddressPhase, ClaimFamily, ClaimPhase, Condition, ConditionStatus, IPAddress, IPAddressClaim,
    IPAddressClaimStatus, Key, Kind, Verdict, find_condition, names,
};
use crate::net::Ip;
use crate::runtime::{Event, EventKind, Need, Plan, Write};
use names::{condition, reason};

/// Plans one pass over a claim.
///
/// # Errors
/// What has to be proven first.
pub fn plan(view: &ClaimView) -> Result<Plan, Vec<Need>> {
    let Some(claim) = view.claim.object.as_deref() else {
        return Ok(Plan::default());
    };
    // Step 1.
    if claim.metadata.is_deleting() {
        return reclaim::plan(view, claim);
    }
    decide(view, claim)
}

fn decide(view: &ClaimView, claim: &IPAddressClaim) -> Result<Plan, Vec<Need>> {
    // Step 3, and which of the collected addresses count.
    let mut assignment = assign(view, claim)?;
    // The cached claim may be deleted or edited already. Re-read it before binding a pre-bound address to it (rules
    // kept-for-a-name, soft-release), or an address that was reclaimed or taken from it.
    if !view.claim.proven
        && assignment
            .held()
            .any(|a| holder_uid(a).is_empty() || is_given_up(a) || says_unbound(a))
    {
        return Err(vec![Need::Read(claim.key())]);
    }
    let held: Vec<Arc<IPAddress>> = assignment.held().cloned().collect();
    let mut matched = Vec::new();
    // Steps 5 to 7, only with families missing and never for a claim that was bound (rule never-renumbered).
    let obstacle = obstacle(view, claim, &assignment);
    let mut class_consulted = false;
    if !assignment.missing().is_empty() && !assignment.has_lost() {
        let can_be_made = can_be_made(view, claim);
        class_consulted = match claim.spec.address_name.is_empty() {
            true => obstacle.is_none(),
            false => can_be_made,
        };
        // Make the class cache current before contradicting the published condition, or caches of different age
        // would alternate.
        if class_consulted && contradicts(view, claim) && !view.classes_current {
            return Err(vec![Need::Barrier(Kind::IPAddressClass)]);
        }
        if obstacle.is_none() {
            for (family, slot) in &mut assignment.slots {
                let given = view.given.get(family).filter(|a| is_matchable(a));
                if let (Slot::Missing, Some(address)) = (&slot, given) {
                    *slot = Slot::Held(address.clone());
                    matched.push(address.clone());
                }
            }
            // A match for a dead claim is no match to undo: once it says `Bound`, its policy decides.
            // Without its finalizer the claim is written first, which proves the same.
            let proves_itself = !claim.metadata.has_finalizer(names::CLAIM_PROTECTION);
            if !matched.is_empty() && !proves_itself && !view.claim.proven {
                return Err(vec![Need::Read(claim.key())]);
            }
        }
    }
    let findings = Findings {
        assignment: &assignment,
        class_consulted,
        obstacle,
    };
    let desired = status::compute(view, claim, &findings);
    // A deletion mark is never removed, so a cached address without the reported mark may be stale. Re-read it, or
    // two cores overwrite each other's status for as long as one of them lags.
    if says_deleting(claim.conditions()) && !says_deleting(&desired.conditions) {
        let unproven = assignment.held().filter(|a| {
            let seen = view.named.get(&a.metadata.name);
            seen.is_some_and(|s| !s.proven)
        });
        let needs: Vec<Need> = unproven.map(|a| Need::Read(a.key())).collect();
        if !needs.is_empty() {
            return Err(needs);
        }
    }
    // Re-read the named address before changing the published reason, or caches of different age would alternate.
    let told = status::bound_reason(claim.conditions());
    let is_old = view
        .named
        .get(&claim.spec.address_name)
        .is_some_and(|seen| {
            // If the address is absent and the claim already says so, another read adds nothing.
            let by_driver =
                told == reason::ADDRESS_NOT_FOUND || claim.provisioning_status().is_some();
            !seen.proven && (seen.object.is_some() || !by_driver)
        });
    if !told.is_empty() && told != status::bound_reason(&desired.conditions) && is_old {
        return Err(vec![Need::Read(Key::address(&claim.spec.address_name))]);
    }
    // The address was read ahead of the cache, and only the cache knows which claim is next for it.
    let is_ahead = view.ahead_of_cache.contains(&claim.spec.address_name);
    if is_ahead && desired.phase == Some(ClaimPhase::Pending) && !view.addresses_current {
        return Err(vec![Need::Barrier(Kind::IPAddress)]);
    }
    // A parked address may be gone again, so that condition changes only with a current cache.
    let parked = |all| find_condition(all, condition::ADDRESS_PARKED).map(|c| c.message.clone());
    if parked(claim.conditions()) != parked(&desired.conditions) && !view.addresses_current {
        return Err(vec![Need::Barrier(Kind::IPAddress)]);
    }
    let stamp = stamp(view, claim, &desired, findings.obstacle.is_some())?;

    // The order of the writes (rule order-of-writes) is: the claim's protection, the addresses, the claim's status, and
    // the stamp last if there was something to match first (rule match-before-stamp).
    let mut plan = Plan::default();
    let mut main = claim.clone();
    main.metadata.add_finalizer(names::CLAIM_PROTECTION);
    // An address says that it is the claim's for good once all of them are: another core may win one of them.
    let mut marks = Vec::new();
    for address in held.iter().chain(&matched) {
        let is_match = matched.iter().any(|one| Arc::ptr_eq(one, address));
        let (taking, marking) = write_address(view, claim, address, is_match, &assignment);
        if taking.is_none() && marking.is_none() {
            prove_held(view, claim, address, assignment.past)?;
        }
        plan.writes.extend(taking);
        marks.extend(marking);
    }
    plan.writes.extend(marks);
    let stamp_first = plan.writes.is_empty() && desired.phase == Some(ClaimPhase::Pending);
    match stamp {
        None => drop(main.metadata.annotations.remove(names::PROVISIONER)),
        Some(driver) if stamp_first => main.metadata.annotate(names::PROVISIONER, driver),
        Some(_) => {}
    }
    if main.metadata != claim.metadata {
        plan.writes.insert(0, Write::update(main.clone()));
    }
    if status::differs(view, claim, &desired) {
        let mut object = main.clone();
        object.status = Some(desired.clone());
        plan.writes.push(Write::update_status(object));
        if let Some(event) = event(claim, &desired) {
            plan.tell(event);
        }
    }
    if let Some(driver) = stamp.filter(|_| !stamp_first && claim.stamp() != stamp) {
        main.metadata.annotate(names::PROVISIONER, driver);
        plan.writes.push(Write::update(main));
    }
    if plan.writes.is_empty() {
        // Surplus is looked at only once everything else is settled (rule one-address-a-family).
        return surplus::plan(view, claim, &assignment);
    }
    Ok(plan)
}

/// A claim that waits can be edited, and another core may be taking from it what it did not ask for
/// a moment ago. So what such a claim is to report anew is written in the same pass, which is a swap,
/// or read after the claim.
fn prove_held(
    view: &ClaimView,
    claim: &IPAddressClaim,
    address: &IPAddress,
    past: Past,
) -> Result<(), Vec<Need>> {
    let name = &address.metadata.name;
    let is_read = view.is_proven(name);
    if past != Past::Waiting || is_read || claim.reported().any(|entry| entry.name == *name) {
        return Ok(());
    }
    Err(vec![Need::Read(claim.key()), Need::Read(address.key())])
}

/// Whether the class resolves now and did not as the claim's status has it, or the other way round, or
/// is of another driver.
fn contradicts(view: &ClaimView, claim: &IPAddressClaim) -> bool {
    let said = claim.conditions();
    let class = view.class.class();
    let other_driver = class.is_some_and(|class| {
        is_recorded(said, &class.metadata.name)
            && recorded_driver(said).is_some_and(|driver| driver != class.spec.provisioner)
    });
    other_driver
        || find_condition(said, condition::CLASS_RESOLVED)
            .is_some_and(|said| (said.status == ConditionStatus::True) != class.is_some())
}

fn says_deleting(conditions: &[Condition]) -> bool {
    find_condition(conditions, condition::ADDRESS_DELETING).is_some()
}

/// Whether a driver may make the very address that the claim names: it is an IP that the claim can have,
/// and there is no object of it, or one of the same class that may go. The driver learns the class from
/// the status; a stamp would ask it for any address (rule match-before-stamp). It has to know it before the address is
/// free: otherwise a claim that takes any address gets it first.
fn can_be_made(view: &ClaimView, claim: &IPAddressClaim) -> bool {
    let name = &claim.spec.address_name;
    let address = view.address(name);
    let class = view.class.class().map(|class| &class.metadata.name);
    let families = claim.spec.family.families();
    let fits = |ip: Ip| families == [ip.family()];
    address.is_none_or(|address| Some(&address.spec.class_name) == class)
        && Ip::from_object_name(name).is_some_and(fits)
}

/// Why the spec itself keeps the claim from being bound (rule what-is-asked-for).
fn obstacle(view: &ClaimView, claim: &IPAddressClaim, assignment: &Assignment) -> Option<Verdict> {
    let name = &claim.spec.address_name;
    if name.is_empty() || assignment.is_complete() || assignment.has_lost() {
        return None;
    }
    if claim.spec.family == ClaimFamily::Dual {
        let message = "spec.addressName names one address and spec.family Dual asks for two; drop one of them";
        return Some(Verdict::no(reason::INVALID_SPEC, message));
    }
    let said = |reason, what: &str| Some(Verdict::no(reason, format!("{} {what}", shown(name))));
    let (address, wanted) = (view.address(name), claim.spec.family.families());
    if let Some(ip) = address.map_or_else(|| Ip::from_object_name(name), |a| a.ip())
        && !wanted.contains(&ip.family())
    {
        let (is, wanted) = (ip.family(), claim.spec.family.as_str());
        let what = format!("is {is} and spec.family asks for {wanted}");
        return said(reason::ADDRESS_FAMILY_MISMATCH, &what);
    }
    let Some(address) = address else {
        let Ok(ip) = Ip::parse(name) else {
            return said(reason::ADDRESS_NOT_FOUND, "is not in the ledger");
        };
        // The user wrote the IP itself, which may well have an object.
        let message = format!(
            "spec.addressName is {name}, and no address object has that name; the one of this IP is {}",
            ip.object_name()
        );
        return Some(Verdict::no(reason::ADDRESS_NOT_FOUND, message));
    };
    let class = &claim.spec.class_name;
    if !class.is_empty() && *class != address.spec.class_name {
        let what = format!("is not of class {class}, which spec.className asks for");
        return said(reason::ADDRESS_CLASS_MISMATCH, &what);
    }
    if view.is_behind {
        return Some(wanted_by_others(name));
    }
    if address.metadata.is_deleting() {
        return said(reason::ADDRESS_DELETING, "is marked for deletion");
    }
    if let Some(holder) = &address.spec.claim_ref {
        if address.phase() == Some(AddressPhase::Released) {
            let what = "is kept after its release, until an administrator frees it";
            return said(reason::ADDRESS_RELEASED, what);
        }
        // Nothing of another namespace may show.
        let by = match holder.namespace == claim.metadata.namespace {
            true => format!("claim {}", holder.name),
            false => "another claim".to_owned(),
        };
        let mut what = match holder.uid.is_empty() {
            true => format!("is reserved for {by}"),
            false => format!("is held by {by}"),
        };
        // The object of a driver goes with its release, and the claim would then ask the default class.
        if class.is_empty() && address.spec.source.is_some() {
            let class = &address.spec.class_name;
            what += &format!("; to be next, set spec.className to {class}");
        }
        return said(reason::ADDRESS_IN_USE, &what);
    }
    if !address.spec.in_use_by.is_empty() {
        return said(reason::ADDRESS_IN_USE, "is in use outside the ledger");
    }
    let what = match address.phase() {
        _ if is_matchable(address) => return None,
        _ if address.is_associated() || address.is_seen_in_use() => "is still used by a workload",
        Some(AddressPhase::Available) if has_to_rest(address) => "has to rest first",
        None => "is not available (phase not seen yet)",
        Some(phase) => &format!("is not available (phase {})", phase.as_str()),
    };
    said(reason::ADDRESS_NOT_AVAILABLE, what)
}

/// Only the first of many claims for one address is told what has become of it. The others have a reason that
/// stays, so that a release writes to none of them.
pub(super) fn wanted_by_others(name: &str) -> Verdict {
    let shown = shown(name);
    let message = format!("an older claim asks for {shown}, too, and goes first");
    Verdict::no(reason::ADDRESS_WANTED, message)
}

/// An address as people know it, by the name of its object.
fn shown(name: &str) -> String {
    match Ip::from_object_name(name) {
        Some(ip) => format!("address {ip}"),
        None => format!("address {name}"),
    }
}

/// The writes that make an address the claim's: claimRef (or its missing uid) and protection in one, then phase
/// and condition.
fn write_address(
    view: &ClaimView,
    claim: &IPAddressClaim,
    seen: &IPAddress,
    is_match: bool,
    assignment: &Assignment,
) -> (Option<Write>, Option<Write>) {
    let uid = claim.metadata.uid.as_str();
    let mut address = seen.clone();
    if holder_uid(&address).is_empty() {
        // It was about the last binding. Left here, it would let anybody undo one to the same claim.
        address.metadata.annotations.remove(names::TAKE_FROM);
    }
    if is_match {
        address.spec.claim_ref = Some(claim.reference());
        address.metadata.annotate(names::BOUND_BY_CORE, uid);
    } else if holder_uid(&address).is_empty()
        && let Some(r) = &mut address.spec.claim_ref
    {
        // Step 4. The claimRef is not the core's, so it gets no mark (rule one-address-a-family).
        r.uid = uid.to_owned();
    }
    if assignment.fence && !is_match {
        // The mark goes, so that a late undoing by another controller loses its swap (rule one-address-a-family).
        address.metadata.annotations.remove(names::BOUND_BY_CORE);
    }
    if !address.metadata.is_deleting() {
        address.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    }
    let taking = (address != *seen).then(|| Write::update(address.clone()));
    // As the store will count it: the condition is about what is written here.
    address.metadata.generation += u64::from(address.spec != seen.spec);
    let mut marked = address.clone();
    // Once said it stays so, whatever becomes of the claim's status.
    let for_good =
        assignment.is_complete() || assignment.has_lost() || says_held_for_good(&address, uid);
    mark_bound(&mut marked, claim, for_good, view.now);
    let settled = says_bound_to(&address, uid)
        && says_held_for_good(&address, uid) == for_good
        && marked.status.as_ref().and_then(|s| s.phase) == address.phase();
    (taking, (!settled).then(|| Write::update_status(marked)))
}

/// The stamp that the claim should have. It mirrors the resolved class while the claim waits, is kept once it is bound,
/// and goes where no driver may provision (rule match-before-stamp). A bound claim without one gets that of the class
/// that its status records, whatever has become of the class since.
fn stamp<'a>(
    view: &'a ClaimView,
    claim: &'a IPAddressClaim,
    desired: &'a IPAddressClaimStatus,
    is_hindered: bool,
) -> Result<Option<&'a str>, Vec<Need>> {
    let kept = claim.stamp();
    match desired.phase {
        Some(ClaimPhase::Bound) => Ok(kept.or(recorded_driver(&desired.conditions))),
        Some(ClaimPhase::Lost) => Ok(None),
        _ if is_hindered || !claim.spec.address_name.is_empty() => Ok(None),
        _ => match &view.class {
            Resolution::Class(class) if class.spec.provisioner.is_empty() => Ok(kept),
            Resolution::Class(class) => Ok(Some(&class.spec.provisioner)),
            _ if kept.is_none() => Ok(None),
            Resolution::NotFound { proven: true, .. } => Ok(None),
            Resolution::NotFound { name, .. } => Err(vec![Need::Read(Key::class(name))]),
            _ if view.classes_current => Ok(None),
            _ => Err(vec![Need::Barrier(Kind::IPAddressClass)]),
        },
    }
}

/// Tells the tenant when the phase or the reason changes (rule events-on-change).
fn event(claim: &IPAddressClaim, desired: &IPAddressClaimStatus) -> Option<Event> {
    let before = (claim.phase(), status::bound_reason(claim.conditions()));
    let after = (desired.phase, status::bound_reason(&desired.conditions));
    if before == after {
        return None;
    }
    let message = find_condition(&desired.conditions, condition::BOUND)
        .map(|c| c.message.clone())
        .unwrap_or_default();
    let kind = match (is_well(after), before) {
        (false, _) => EventKind::Warning,
        (true, (None, _)) => EventKind::Normal,
        (true, before) if is_well(before) => EventKind::Normal,
        // As the claim itself says it, whichever process gave the warning.
        (true, _) => EventKind::Recovery,
    };
    Some(Event {
        about: claim.key(),
        uid: claim.metadata.uid.clone(),
        kind,
        reason: after.1.to_owned(),
        message,
    })
}

/// Whether nobody has to act on a claim of this phase and reason.
fn is_well(said: (Option<ClaimPhase>, &str)) -> bool {
    match said {
        (Some(ClaimPhase::Bound), _) => true,
        (Some(ClaimPhase::Pending), reason) => reason == reason::WAITING_FOR_PROVISIONING,
        _ => false,
    }
}
