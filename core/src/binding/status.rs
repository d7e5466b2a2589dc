//! The status of a claim, recomputed from scratch (claim step 8, rule status-from-scratch). What the claim has and what
//! it has lost is decided in `counts.rs`.

use super::ClaimView;
use super::claim::wanted_by_others;
use super::class::{found, is_recorded, recorded_driver};
use super::counts::{Assignment, Slot, entry};
use super::held::is_parked;
use crate::api::{
    ClaimFamily, ClaimPhase, Condition, IPAddress, IPAddressClaim, IPAddressClaimStatus,
    IPAddressClass, ProvisioningStatus, Verdict, find_condition, names, remove_condition,
    set_condition,
};
use names::{condition, reason};

/// What a pass found out about a claim, for its status.
pub(super) struct Findings<'a> {
    /// What it has after this pass.
    pub(super) assignment: &'a Assignment,
    /// Whether its class was asked for in this pass.
    pub(super) class_consulted: bool,
    /// Why nothing else can be had, if the spec itself is the reason.
    pub(super) obstacle: Option<Verdict>,
}

/// The phase that the assignment makes.
pub(super) fn phase(findings: &Findings<'_>) -> ClaimPhase {
    if findings.assignment.is_complete() {
        ClaimPhase::Bound
    } else if findings.assignment.has_lost() {
        ClaimPhase::Lost
    } else {
        ClaimPhase::Pending
    }
}

/// The claim's status as it should be.
pub(super) fn compute(
    view: &ClaimView,
    claim: &IPAddressClaim,
    findings: &Findings<'_>,
) -> IPAddressClaimStatus {
    let mut status = claim.status.clone().unwrap_or_default();
    let phase = phase(findings);
    let mut held: Vec<&IPAddress> = findings.assignment.held().map(AsRef::as_ref).collect();
    held.sort_by(|a, b| a.metadata.name.cmp(&b.metadata.name));
    status.phase = Some(phase);
    status.addresses = held.iter().map(|a| entry(a)).collect();
    status.lost_addresses = Vec::new();
    if phase == ClaimPhase::Lost {
        let lost = findings.assignment.lost().cloned();
        if prunes_additions(view, claim) {
            status.addresses.extend(lost);
            status.addresses.sort_by(|a, b| a.name.cmp(&b.name));
        } else {
            status.lost_addresses = lost.collect();
        }
    }
    let texts = status.addresses.iter().map(|entry| entry.address.as_str());
    status.address_text = Vec::from_iter(texts).join(",");
    write_conditions(view, claim, findings, phase, &held, &mut status);
    if findings.class_consulted
        && let Some(class) = view.class.class()
    {
        status.class_name = class.metadata.name.clone();
    } else if phase != ClaimPhase::Lost && !is_recorded(&status.conditions, &status.class_name) {
        // Somebody has changed it, or the claim is bound without having asked for a class (the address
        // knows which one it is of).
        let address = held.first().filter(|_| phase == ClaimPhase::Bound);
        status.class_name = address.map_or(String::new(), |a| a.spec.class_name.clone());
    }
    record_class(view, claim, phase, &mut status);
    status
}

/// Records the class of a claim that is bound and about to be stamped, so that it can have its stamp
/// back after a loss (rule match-before-stamp).
fn record_class(
    view: &ClaimView,
    claim: &IPAddressClaim,
    phase: ClaimPhase,
    status: &mut IPAddressClaimStatus,
) {
    let is_known = claim.stamp().is_some() || recorded_driver(&status.conditions).is_some();
    if phase == ClaimPhase::Bound
        && !is_known
        && let Some(class) = &view.stamp_class
        && class.metadata.name == status.class_name
    {
        let (all, generation) = (&mut status.conditions, claim.metadata.generation);
        let verdict = found(class);
        set_condition(
            all,
            condition::CLASS_RESOLVED,
            verdict,
            generation,
            view.now,
        );
    }
}

fn write_conditions(
    view: &ClaimView,
    claim: &IPAddressClaim,
    findings: &Findings<'_>,
    phase: ClaimPhase,
    held: &[&IPAddress],
    status: &mut IPAddressClaimStatus,
) {
    let (generation, now) = (claim.metadata.generation, view.now);
    // Until the address that a claim names exists, the default class is only a guess at who will make it.
    let is_wrong_guess = claim.phase() == Some(ClaimPhase::Pending)
        && held.iter().any(|address| {
            address.metadata.name == claim.spec.address_name
                && address.spec.class_name != status.class_name
        });
    let all: &mut Vec<Condition> = &mut status.conditions;
    if findings.class_consulted {
        let verdict = view.class.verdict();
        set_condition(all, condition::CLASS_RESOLVED, verdict, generation, now);
    } else if phase == ClaimPhase::Pending || is_wrong_guess {
        remove_condition(all, condition::CLASS_RESOLVED);
    }
    let verdict = match phase {
        ClaimPhase::Bound => Verdict::yes(
            reason::BOUND,
            format!("holds {}", status.address_text.replace(',', " and ")),
        ),
        ClaimPhase::Lost => Verdict::no(reason::ADDRESS_LOST, lost_message(findings)),
        ClaimPhase::Pending => pending(view, claim, findings, held),
    };
    set_condition(all, condition::BOUND, verdict, generation, now);
    let deleting = held.iter().copied().filter(|a| a.metadata.is_deleting());
    let what = "marked for deletion: when this claim is deleted, it goes";
    let verdict = naming(deleting, reason::ADDRESS_DELETING, what);
    set_condition(all, condition::ADDRESS_DELETING, verdict, generation, now);
    let parked = view.addresses.iter().filter(|a| is_parked(a, claim.uid()));
    let what = "kept aside, bound to this claim beside what it asks for, until this claim is deleted or an admin \
                lets it serve";
    let verdict = naming(parked.map(AsRef::as_ref), reason::ADDRESS_PARKED, what);
    set_condition(all, condition::ADDRESS_PARKED, verdict, generation, now);
}

/// Says `what` of these addresses, if there are any.
fn naming<'a>(
    all: impl Iterator<Item = &'a IPAddress>,
    reason: &str,
    what: &str,
) -> Option<Verdict> {
    let names: Vec<&str> = all.map(|address| address.metadata.name.as_str()).collect();
    (!names.is_empty()).then(|| Verdict::yes(reason, format!("{}: {what}", names.join(", "))))
}

fn lost_message(findings: &Findings<'_>) -> String {
    let lost: Vec<String> = findings
        .assignment
        .slots
        .iter()
        .filter_map(|(family, slot)| match slot {
            Slot::Held(_) => None,
            Slot::Lost(entry) => Some(format!("{} ({})", entry.address, entry.name)),
            Slot::Missing => Some(format!("its {family} address")),
        })
        .collect();
    format!(
        "lost {}; it is bound again when that address is back; delete the claim to give up",
        lost.join(" and ")
    )
}

/// Why a claim waits.
fn pending(
    view: &ClaimView,
    claim: &IPAddressClaim,
    findings: &Findings<'_>,
    held: &[&IPAddress],
) -> Verdict {
    if let Some(obstacle) = &findings.obstacle {
        // The driver of its class may make an address that does not exist, and knows why it does not.
        if obstacle.reason == reason::ADDRESS_NOT_FOUND && findings.class_consulted {
            let Some(class) = view.class.class() else {
                let why = view.class.verdict().message;
                let message = format!("{}, and no driver provides it: {why}", obstacle.message);
                return Verdict::no(reason::ADDRESS_NOT_FOUND, message);
            };
            if view.is_behind {
                return wanted_by_others(&claim.spec.address_name);
            }
            if let Some(said) = said_by_driver(claim, class) {
                return Verdict::no(said.reason, said.message);
            }
        }
        return obstacle.clone();
    }
    let Some(class) = view.class.class() else {
        return view.class.verdict();
    };
    let provisioner = class.spec.provisioner.as_str();
    let (reason, message) = match said_by_driver(claim, class) {
        Some(s) => (s.reason, s.message),
        None => (
            reason::WAITING_FOR_PROVISIONING.to_owned(),
            format!(
                "waits for {provisioner} to provide an address of class {}",
                class.metadata.name
            ),
        ),
    };
    match held.first() {
        Some(address) if claim.spec.family == ClaimFamily::Dual => {
            let missing = findings.assignment.missing();
            let missing = missing.first().map(ToString::to_string).unwrap_or_default();
            Verdict::no(
                reason::PARTIALLY_BOUND,
                format!(
                    "holds {}; {missing} is missing: {reason}: {message}",
                    address.spec.address
                ),
            )
        }
        _ => Verdict::no(reason, message),
    }
}

/// Whether the driver of the class never provides the address that the claim names, unless one of them is edited.
pub(super) fn is_refused_for_good(claim: &IPAddressClaim, class: &IPAddressClass) -> bool {
    said_by_driver(claim, class).is_some_and(|said| said.reason != reason::ADDRESS_IN_USE)
}

/// What the driver of the class says of the claim. It counts only if the class that it speaks of is still
/// the one (rule reasons-of-drivers).
fn said_by_driver(claim: &IPAddressClaim, class: &IPAddressClass) -> Option<ProvisioningStatus> {
    let said = claim.provisioning_status().and_then(sound)?;
    let is_its = said.provisioner == class.spec.provisioner;
    (is_its && said.class == class.metadata.name && !said.reason.is_empty()).then_some(said)
}

/// Longest message of a driver that is shown, in characters.
const MAX_MESSAGE: usize = 1_024;

/// The annotation is in the tenant's reach, so that it may say anything (rule what-is-asked-for): only what has the
/// form of a reason, and is not one of the core's good news, is shown.
fn sound(mut said: ProvisioningStatus) -> Option<ProvisioningStatus> {
    let form = |c: char| c.is_ascii_alphanumeric() || c == '_';
    let first = said.reason.chars().next()?;
    if !first.is_ascii_alphabetic()
        || !said.reason.chars().all(form)
        || said.reason.len() > 128
        || said.reason == reason::BOUND
    {
        return None;
    }
    said.message = said.message.chars().take(MAX_MESSAGE).collect();
    Some(said)
}

/// Whether the server that keeps this claim drops our additions to its status: none was ever seen,
/// and this claim was written with addresses and is without the text that is always written with
/// them.
fn prunes_additions(view: &ClaimView, claim: &IPAddressClaim) -> bool {
    !view.additions_kept && claim.status.iter().any(|status| status.lacks_additions())
}

/// Whether writing `desired` would change what the server keeps. A field that it drops is not
/// written again and again (rule status-from-scratch).
pub(super) fn differs(
    view: &ClaimView,
    claim: &IPAddressClaim,
    desired: &IPAddressClaimStatus,
) -> bool {
    let Some(current) = &claim.status else {
        return true;
    };
    if prunes_additions(view, claim) {
        let mut kept = desired.clone();
        kept.address_text = String::new();
        return *current != kept;
    }
    current != desired
}

/// The reason of the claim's `Bound` condition.
pub(super) fn bound_reason(conditions: &[Condition]) -> &str {
    find_condition(conditions, condition::BOUND).map_or("", |c| c.reason.as_str())
}
