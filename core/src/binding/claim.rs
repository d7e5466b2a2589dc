//! The plan for a claim.

use std::sync::Arc;

use super::class::{is_recorded, recorded_driver};
use super::counts::{Assignment, Past, Slot, assign, reported};
use super::held::{
    has_to_rest, holder_uid, is_given_up, is_matchable, mark_bound, says_bound_to,
    says_held_for_good, says_unbound,
};
use super::status::{self, Findings};
use super::{ClaimView, Resolution, reclaim, surplus};
use crate::api::{
    AddressPhase, ClaimFamily, ClaimPhase, Condition, ConditionStatus, IPAddress, IPAddressClaim,
    IPAddressClaimStatus, IPAddressClass, Key, Kind, find_condition, names,
};
use crate::net::{Family, Ip};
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

/// What an address is to become for a claim, and how it is seen now.
struct Taken {
    now: Arc<IPAddress>,
    matched: bool,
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
    let mut taken: Vec<Taken> = assignment
        .held()
        .map(|address| Taken {
            now: address.clone(),
            matched: false,
        })
        .collect();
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
            let found = matches(view, &assignment);
            // A match for a dead claim is no match to undo: once it says `Bound`, its policy decides.
            // Without its finalizer the claim is written first, which proves the same.
            let proves_itself = !claim.metadata.has_finalizer(names::CLAIM_PROTECTION);
            if !found.is_empty() && !proves_itself && !view.claim.proven {
                return Err(vec![Need::Read(claim.key())]);
            }
            for (address, family) in found {
                taken.push(Taken {
                    now: address.clone(),
                    matched: true,
                });
                for slot in assignment.slots.iter_mut().filter(|(f, _)| *f == family) {
                    slot.1 = Slot::Held(address.clone());
                }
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
    for t in &taken {
        let (taking, marking) = write_address(view, claim, t, &assignment);
        if taking.is_none() && marking.is_none() {
            prove_held(view, claim, &t.now, assignment.past)?;
        }
        plan.writes.extend(taking);
        marks.extend(marking);
    }
    plan.writes.extend(marks);
    let stamp_first = match &stamp {
        Stamp::Remove => true,
        Stamp::Write(_) => plan.writes.is_empty() && desired.phase == Some(ClaimPhase::Pending),
        Stamp::Keep => false,
    };
    if stamp_first {
        stamp.apply(&mut main);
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
    if !stamp_first {
        let mut stamped = main.clone();
        stamp.apply(&mut stamped);
        if stamped.metadata != main.metadata {
            plan.writes.push(Write::update(stamped));
        }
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
    let is_read = view.named.get(name).is_some_and(|seen| seen.proven);
    if past != Past::Waiting || is_read || reported(claim).any(|entry| entry.name == *name) {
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
    let address = view.named.get(name).and_then(|s| s.object.as_ref());
    let class = view.class.class().map(|class| &class.metadata.name);
    let families = claim.spec.family.families();
    let fits = |ip: Ip| families == [ip.family()];
    address.is_none_or(|address| Some(&address.spec.class_name) == class)
        && Ip::from_object_name(name).is_some_and(fits)
}

/// Why the spec itself keeps the claim from being bound (rule what-is-asked-for).
fn obstacle(
    view: &ClaimView,
    claim: &IPAddressClaim,
    assignment: &Assignment,
) -> Option<(&'static str, String)> {
    if claim.spec.address_name.is_empty() || assignment.is_complete() || assignment.has_lost() {
        return None;
    }
    let name = &claim.spec.address_name;
    if claim.spec.family == ClaimFamily::Dual {
        return Some((
            reason::INVALID_SPEC,
            "spec.addressName names one address and spec.family Dual asks for two; drop one of \
             them"
                .to_owned(),
        ));
    }
    let Some(address) = view.named.get(name).and_then(|s| s.object.as_deref()) else {
        if let Some(ip) = Ip::from_object_name(name)
            && !claim.spec.family.families().contains(&ip.family())
        {
            return Some(other_family(name, ip, claim));
        }
        // What looks like the address itself is told from the object that it may well have.
        let message = match Ip::parse(name) {
            Ok(ip) => format!(
                "spec.addressName is {name}, and no address object has that name; the one of this \
                 IP is {}",
                ip.object_name()
            ),
            Err(_) => format!("{} is not in the ledger", shown(name)),
        };
        return Some((reason::ADDRESS_NOT_FOUND, message));
    };
    let shown = shown(name);
    let wanted = claim.spec.family.families();
    if let Some(ip) = address.ip()
        && !wanted.contains(&ip.family())
    {
        return Some(other_family(name, ip, claim));
    }
    let class = &claim.spec.class_name;
    if !class.is_empty() && *class != address.spec.class_name {
        return Some((
            reason::ADDRESS_CLASS_MISMATCH,
            format!("{shown} is not of class {class}, which spec.className asks for"),
        ));
    }
    if view.is_behind {
        return Some(wanted_by_others(name));
    }
    if address.metadata.is_deleting() {
        return Some((
            reason::ADDRESS_DELETING,
            format!("{shown} is marked for deletion"),
        ));
    }
    if let Some(holder) = &address.spec.claim_ref {
        if address.phase() == Some(AddressPhase::Released) {
            return Some((
                reason::ADDRESS_RELEASED,
                format!("{shown} is kept after its release, until an administrator frees it"),
            ));
        }
        // Nothing of another namespace may show.
        let by = if holder.namespace == claim.metadata.namespace {
            format!("claim {}", holder.name)
        } else {
            "another claim".to_owned()
        };
        let how = if holder.uid.is_empty() {
            "reserved for"
        } else {
            "held by"
        };
        let mut message = format!("{shown} is {how} {by}");
        // The object of a driver goes with its release, and the claim would then ask the default class.
        if class.is_empty() && address.spec.source.is_some() {
            message += &format!(
                "; to be next, set spec.className to {}",
                address.spec.class_name
            );
        }
        return Some((reason::ADDRESS_IN_USE, message));
    }
    if !address.spec.in_use_by.is_empty() {
        return Some((
            reason::ADDRESS_IN_USE,
            format!("{shown} is in use outside the ledger"),
        ));
    }
    if !is_matchable(address) {
        let message = match address.phase() {
            _ if address.is_associated() || address.is_seen_in_use() => {
                "is still used by a workload".to_owned()
            }
            Some(AddressPhase::Available) if has_to_rest(address) => "has to rest first".to_owned(),
            None => "is not available (phase not seen yet)".to_owned(),
            Some(phase) => format!("is not available (phase {})", phase.as_str()),
        };
        return Some((reason::ADDRESS_NOT_AVAILABLE, format!("{shown} {message}")));
    }
    None
}

/// Only the first of many claims for one address is told what has become of it. The others have a reason that
/// stays, so that a release writes to none of them.
pub(super) fn wanted_by_others(name: &str) -> (&'static str, String) {
    let message = format!(
        "an older claim asks for {}, too, and goes first",
        shown(name)
    );
    (reason::ADDRESS_WANTED, message)
}

/// An address as people know it, by the name of its object.
fn shown(name: &str) -> String {
    match Ip::from_object_name(name) {
        Some(ip) => format!("address {ip}"),
        None => format!("address {name}"),
    }
}

fn other_family(name: &str, ip: Ip, claim: &IPAddressClaim) -> (&'static str, String) {
    let (is, wanted) = (ip.family(), claim.spec.family.as_str());
    let message = format!("{} is {is} and spec.family asks for {wanted}", shown(name));
    (reason::ADDRESS_FAMILY_MISMATCH, message)
}

/// The free addresses that are given to the claim for its missing families (claim step 7).
fn matches(view: &ClaimView, assignment: &Assignment) -> Vec<(Arc<IPAddress>, Family)> {
    let missing = assignment.missing().into_iter();
    let given = missing.filter_map(|family| {
        let address = view.given.get(&family).filter(|a| is_matchable(a))?;
        Some((address.clone(), family))
    });
    given.collect()
}

/// The writes that make an address the claim's: claimRef (or its missing uid) and protection in one, then phase
/// and condition.
fn write_address(
    view: &ClaimView,
    claim: &IPAddressClaim,
    taken: &Taken,
    assignment: &Assignment,
) -> (Option<Write>, Option<Write>) {
    let uid = claim.metadata.uid.as_str();
    let mut address = IPAddress::clone(&taken.now);
    if holder_uid(&address).is_empty() {
        // It was about the last binding. Left here, it would let anybody undo one to the same claim.
        address.metadata.annotations.remove(names::TAKE_FROM);
    }
    if taken.matched {
        address.spec.claim_ref = Some(claim.reference());
        address
            .metadata
            .annotations
            .insert(names::BOUND_BY_CORE.to_owned(), uid.to_owned());
    } else if holder_uid(&address).is_empty()
        && let Some(r) = &mut address.spec.claim_ref
    {
        // Step 4. The claimRef is not the core's, so it gets no mark (rule one-address-a-family).
        r.uid = uid.to_owned();
    }
    if assignment.fence && !taken.matched {
        // The mark goes, so that a late undoing by another controller loses its swap (rule one-address-a-family).
        address.metadata.annotations.remove(names::BOUND_BY_CORE);
    }
    if !address.metadata.is_deleting() {
        address.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    }
    let taking = (address != *taken.now).then(|| Write::update(address.clone()));
    // As the store will count it: the condition is about what is written here.
    address.metadata.generation += u64::from(address.spec != taken.now.spec);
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

/// What is to happen to the claim's stamp.
enum Stamp {
    Keep,
    Remove,
    Write(String),
}

impl Stamp {
    fn apply(&self, claim: &mut IPAddressClaim) {
        match self {
            Stamp::Keep => {}
            Stamp::Remove => {
                claim.metadata.annotations.remove(names::PROVISIONER);
            }
            Stamp::Write(driver) => {
                claim
                    .metadata
                    .annotations
                    .insert(names::PROVISIONER.to_owned(), driver.clone());
            }
        }
    }
}

/// The stamp mirrors the resolved class while the claim waits, is kept once it is bound, and goes
/// where no driver may provision (rule match-before-stamp). A bound claim without one gets that of the class that its
/// status records, whatever has become of the class since.
fn stamp(
    view: &ClaimView,
    claim: &IPAddressClaim,
    desired: &IPAddressClaimStatus,
    is_hindered: bool,
) -> Result<Stamp, Vec<Need>> {
    let driver_of = |class: Option<&Arc<IPAddressClass>>| match class {
        Some(class) if !class.spec.provisioner.is_empty() => {
            Stamp::Write(class.spec.provisioner.clone())
        }
        _ => Stamp::Keep,
    };
    match desired.phase {
        Some(ClaimPhase::Bound) => Ok(match recorded_driver(&desired.conditions) {
            Some(driver) if claim.stamp().is_none() => Stamp::Write(driver.to_owned()),
            _ => Stamp::Keep,
        }),
        Some(ClaimPhase::Lost) => Ok(Stamp::Remove),
        _ if is_hindered || !claim.spec.address_name.is_empty() => Ok(Stamp::Remove),
        _ => match &view.class {
            Resolution::Class(class) => Ok(driver_of(Some(class))),
            _ if claim.stamp().is_none() => Ok(Stamp::Keep),
            Resolution::NotFound { proven: true, .. } => Ok(Stamp::Remove),
            Resolution::NotFound { name, .. } => Err(vec![Need::Read(Key::class(name))]),
            Resolution::NoDefault | Resolution::ManyDefaults(_) if view.classes_current => {
                Ok(Stamp::Remove)
            }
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
