//! Who has an address: what `who` and `describe` say, and what `release` and `reserve` decide by.

use ipledger_core::api::{
    ClaimPhase, Condition, ConditionStatus, IPAddress, IPAddressClaim, Key, Timestamp,
    find_condition, names,
};
use ipledger_drivers::range::Rest;

use super::client::{Client, ClientError};
use super::output::plain_name;
use crate::tables::explained::{age, explain, reason_of_address, workload};

/// Who has an address.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Holder {
    /// No claim, and nothing else.
    Nobody,
    /// Something outside the ledger.
    Outside,
    /// It is kept for whichever claim has that name; the claim if there is one.
    Awaited(Option<Box<IPAddressClaim>>),
    /// This claim, which may be on its way out.
    Claim(Box<IPAddressClaim>),
    /// This claim has another one in its place, and does not use it.
    Parked(Box<IPAddressClaim>),
    /// A claim that we may not look at. It must be taken for a living one.
    Hidden,
    /// The claim that had it is gone.
    Gone,
}

impl Holder {
    /// Asks the server who has this address. What it answers was true after the address was read, so a
    /// write must be a compare-and-swap on that address.
    pub(super) async fn of(client: &Client, address: &IPAddress) -> Result<Holder, ClientError> {
        let Some(claim_ref) = &address.spec.claim_ref else {
            return Ok(Holder::new(address, None));
        };
        let claim = match client.find_as(&claim_ref.key()).await {
            Err(e) if e.code() == 403 => return Ok(Holder::Hidden),
            claim => claim?,
        };
        Ok(Holder::new(address, claim))
    }

    /// Who has this address, of which the claimRef names this claim, or none that exists.
    pub(super) fn new(address: &IPAddress, claim: Option<IPAddressClaim>) -> Holder {
        let Some(claim_ref) = &address.spec.claim_ref else {
            return match address.spec.in_use_by.as_str() {
                "" => Holder::Nobody,
                _ => Holder::Outside,
            };
        };
        match claim.map(Box::new) {
            Some(claim) if is_parked(address, &claim_ref.uid, &claim) => Holder::Parked(claim),
            claim if claim_ref.uid.is_empty() => Holder::Awaited(claim),
            Some(claim) if claim.uid() == claim_ref.uid => Holder::Claim(claim),
            _ => Holder::Gone,
        }
    }
}

/// Whether the core has put the address aside, because the claim has another one. An administrator may
/// have let it serve in place of a lost one; then the claim needs it. `uid` is that of the claimRef.
fn is_parked(address: &IPAddress, uid: &str, claim: &IPAddressClaim) -> bool {
    // It may be parked before it has the uid. If it is reserved, it waits for the next claim of that name.
    let is_its = uid == claim.uid() || (uid.is_empty() && !address.is_reserved());
    let mut held = claim.status.iter().flat_map(|status| &status.addresses);
    let serves = held.any(|held| held.name == address.metadata.name);
    is_its && address.metadata.annotation(names::PARKED_FOR) == Some(claim.uid()) && !serves
}

/// What is to be said of an address, behind its IP: `is held by claim default/web since ...`.
pub(super) fn standing(address: &IPAddress, holder: &Holder, now: Timestamp) -> String {
    let claim_ref = address.spec.claim_ref.as_ref();
    let claim = claim_ref.map_or(String::new(), |r| plain_name(&r.key()));
    let since = since(address.conditions(), now);
    let used = match workload(address).as_str() {
        "" => String::new(),
        workload => format!(", for {workload}"),
    };
    let leaving = address.metadata.is_deleting();
    let is_protected = address.metadata.has_finalizer(names::ADDRESS_PROTECTION);
    let mut text = match holder {
        // No claimRef brings it back.
        _ if leaving && !is_protected => return given_back(address, now),
        Holder::Claim(_) | Holder::Hidden if leaving => {
            format!("is held by {claim}{since}{used}, and is deleted when that claim is")
        }
        Holder::Claim(held) if held.metadata.is_deleting() => {
            format!("is held by {claim}{since}{used}, which is being deleted")
        }
        Holder::Claim(_) | Holder::Hidden => format!("is held by {claim}{since}{used}"),
        _ if leaving => return given_back(address, now),
        Holder::Nobody => return free(address),
        Holder::Outside => format!("is in use by {}{since}", address.spec.in_use_by),
        Holder::Awaited(None) => format!("is kept for {claim}, which does not exist yet"),
        Holder::Awaited(Some(found)) if found.phase() != Some(ClaimPhase::Bound) => {
            format!("is kept for {claim}")
        }
        Holder::Awaited(Some(_)) if address.is_reserved() => {
            format!("is kept for the next {claim}: this one has all that it asks for")
        }
        Holder::Awaited(Some(found)) => format!(
            "names {claim}, which has all that it asks for; `ipledger reserve {} --for {}` keeps it for the next claim \
             of that name",
            address.spec.address,
            word(&found.key())
        ),
        Holder::Parked(parked) if parked.phase() == Some(ClaimPhase::Lost) => {
            format!("is parked for {claim}, which has lost another address")
        }
        Holder::Parked(parked) if parked.phase() == Some(ClaimPhase::Pending) => {
            format!("is parked for {claim}, which was edited to ask for another address")
        }
        Holder::Parked(_) => format!("is parked for {claim}, which has another address"),
        Holder::Gone => format!("was released by {claim}, which is gone{since}"),
    };
    let is_free = matches!(
        holder,
        Holder::Gone | Holder::Awaited(_) | Holder::Parked(_)
    );
    if is_free && !used.is_empty() {
        text.push_str(&format!(", and is still used by {}", workload(address)));
    } else if claim_ref.is_none() && address.is_seen_in_use() {
        text.push_str(", but goes to no claim until it is detached at the provider");
    }
    if let Some(trouble) = trouble(address) {
        text.push_str(&format!("; {trouble}"));
    }
    text
}

/// What is to be said of an address that nothing keeps. Until the core has looked at it, its status may still
/// tell of what kept it before.
fn free(address: &IPAddress) -> String {
    let class = &address.spec.class_name;
    match (trouble(address), workload(address).as_str()) {
        (Some(trouble), _) => format!("is held by no claim, but cannot be given: {trouble}"),
        (None, "") => format!("is free, in class {class}"),
        (None, workload) => format!("is free in class {class} when {workload} no longer uses it"),
    }
}

/// What is wrong with an address, whoever has it.
fn trouble(address: &IPAddress) -> Option<String> {
    let phase = address.phase().filter(|phase| phase.is_sticky());
    let invalid = find_condition(address.conditions(), names::condition::VALID)
        .filter(|c| c.status == ConditionStatus::False);
    match (phase, reason_of_address(address).as_str()) {
        (Some(phase), "") => Some(phase.as_str().to_owned()),
        (Some(phase), reason) => Some(format!("{}, {reason}", phase.as_str())),
        (None, _) => invalid.map(explain),
    }
}

fn given_back(address: &IPAddress, now: Timestamp) -> String {
    match Rest::of(&address.metadata) {
        Some(Rest::Until(time)) if time > now => {
            format!("was given back, and rests until {time} before it is free")
        }
        _ => match workload(address).as_str() {
            "" => "is being given back".to_owned(),
            workload => format!("is given back when {workload} no longer uses it"),
        },
    }
}

/// What can be done about an address that no claim uses; `None` if there is nothing to do.
pub(super) fn advice(address: &IPAddress, holder: &Holder) -> Option<String> {
    let release = format!("`ipledger release {}`", address.spec.address);
    match holder {
        _ if address.metadata.is_deleting() => None,
        Holder::Parked(claim) if claim.phase() == Some(ClaimPhase::Lost) => Some(format!(
            "{release} frees it for the next claim; `ipledger edit address/{}` lets it serve this one: set the annotation \
             {} to {}{}",
            address.spec.address,
            names::PARKED_FOR,
            claim.uid(),
            names::SERVE_SUFFIX
        )),
        Holder::Gone | Holder::Awaited(_) | Holder::Parked(_) => {
            Some(format!("{release} frees it for the next claim"))
        }
        Holder::Outside => Some(format!("run {release} when it is no longer used")),
        Holder::Nobody | Holder::Claim(_) | Holder::Hidden => None,
    }
}

/// What gives the address back to everybody, whoever has it.
pub(super) fn way_out(address: &IPAddress, holder: &Holder) -> Option<String> {
    match (holder, &address.spec.claim_ref) {
        (Holder::Claim(_), Some(claim_ref)) => Some(format!(
            "`ipledger release {}` releases that claim",
            word(&claim_ref.key())
        )),
        _ => advice(address, holder),
    }
}

/// Takes everything off an address that keeps it from others.
pub(super) fn let_go(address: &mut IPAddress) {
    address.spec.claim_ref = None;
    address.spec.in_use_by.clear();
    for annotation in [names::RESERVED, names::PARKED_FOR] {
        address.metadata.annotations.remove(annotation);
    }
}

/// Since when the condition `Bound` says what it says: ` since ...`, or nothing if that is not known.
pub(super) fn since(conditions: &[Condition], now: Timestamp) -> String {
    let bound = find_condition(conditions, names::condition::BOUND);
    let time = bound.and_then(|c| c.last_transition_time.as_ref()?.at());
    time.map_or(String::new(), |time| {
        format!(" since {time} ({} ago)", age(Some(time), now))
    })
}

/// How a claim is named on the command line.
pub(super) fn word(claim: &Key) -> String {
    if claim.namespace == super::DEFAULT_NAMESPACE {
        claim.name.clone()
    } else {
        format!("{}/{}", claim.namespace, claim.name)
    }
}

#[cfg(test)]
pub(super) mod tests;
