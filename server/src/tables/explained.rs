//! Columns of claims, addresses and classes that no JSONPath of a definition can give: counts, and reasons in whole sentences.

use ipledger_core::api::{
    AddressPhase, ClaimPhase, Condition, ConditionStatus, FamilyCapacity, IPAddress,
    IPAddressClaim, IPAddressClass, Kind, Object, ReclaimPolicy, Resource, ResourceSpec, Timestamp,
    find_condition, names,
};
use ipledger_drivers::range::condition::{COOLING_DOWN, READY};

use super::{AGE, Head, NOTE};

/// The columns after the name; `None` if those of the definition say everything.
pub(super) fn heads(kind: Kind) -> Option<Vec<Head>> {
    let (always, wide): (&[&str], &[&str]) = match kind {
        Kind::IPAddressClaim => (
            &["Phase", "Family", "Class", "Addresses", AGE],
            &["Wants", "Provisioner"],
        ),
        Kind::IPAddress => (
            &["Address", "Phase", "Class", "Claim", "Policy", AGE],
            &["Workload", "Source"],
        ),
        Kind::IPAddressClass => (
            &["Provisioner", "Policy", "Default", "Free/Total", "Ready"],
            &["Cooling", "Excluded", "Out of range", AGE],
        ),
        _ => return None,
    };
    let always = always.iter().map(|name| Head::new(name, "", false));
    let wide = wide.iter().map(|name| Head::new(name, "", true));
    let reason = Head::new("Reason", "What is wrong, and what to do.", false).with_format(NOTE);
    Some(always.chain(wide).chain([reason]).collect())
}

/// The cells below [`heads`].
pub(super) fn cells(object: &Object, age: &str) -> Option<Vec<String>> {
    match object.kind {
        Kind::IPAddressClaim => Some(typed(object, age, claim)),
        Kind::IPAddress => Some(typed(object, age, address)),
        Kind::IPAddressClass => Some(typed(object, age, class)),
        _ => None,
    }
}

/// An object that cannot be read as its kind still has a row that says so.
fn typed<S: ResourceSpec>(
    object: &Object,
    age: &str,
    cells: fn(&Resource<S>, &str) -> Vec<String>,
) -> Vec<String> {
    match Resource::from_object(object) {
        Ok(resource) => cells(&resource, age),
        Err(e) => {
            let cell = |head: Head| match head.format == NOTE {
                true => format!("cannot be read: {}", e.reason),
                false => "?".to_owned(),
            };
            heads(object.kind).into_iter().flatten().map(cell).collect()
        }
    }
}

fn claim(claim: &IPAddressClaim, age: &str) -> Vec<String> {
    let phase = claim.phase();
    let class = match (claim.resolved_class(), claim.spec.class_name.as_str()) {
        ("", asked) => asked,
        (resolved, _) => resolved,
    };
    vec![
        phase.map_or("", ClaimPhase::as_str).into(),
        claim.spec.family.as_str().into(),
        class.into(),
        claim.address_texts().join(","),
        age.into(),
        claim.spec.address_name.clone(),
        claim.stamp().unwrap_or_default().into(),
        reason_of_claim(claim),
    ]
}

/// Why a claim is not bound; empty if it is and nothing threatens that.
pub(crate) fn reason_of_claim(claim: &IPAddressClaim) -> String {
    let conditions = claim.conditions();
    if claim.metadata.is_deleting() {
        return "being deleted".to_owned();
    }
    let deleting = find_condition(conditions, names::condition::ADDRESS_DELETING)
        .filter(|c| c.status == ConditionStatus::True);
    let bound = find_condition(conditions, names::condition::BOUND)
        .filter(|c| c.status != ConditionStatus::True);
    match (bound.or(deleting), claim.phase()) {
        (Some(condition), _) => explain(condition),
        (None, None) => "no controller has looked at it yet".to_owned(),
        (None, Some(_)) => String::new(),
    }
}

/// `Reason: message`.
pub(crate) fn explain(condition: &Condition) -> String {
    match (condition.reason.as_str(), condition.message.as_str()) {
        (reason, "") => reason.to_owned(),
        ("", message) => message.to_owned(),
        (reason, message) => format!("{reason}: {message}"),
    }
}

fn address(address: &IPAddress, age: &str) -> Vec<String> {
    let phase = address.phase();
    let claim = address
        .spec
        .claim_ref
        .as_ref()
        .map(|r| format!("{}/{}", r.namespace, r.name));
    vec![
        address.spec.address.clone(),
        phase.map_or("", AddressPhase::as_str).into(),
        address.spec.class_name.clone(),
        claim.unwrap_or_default(),
        policy(address.spec.reclaim_policy).into(),
        age.into(),
        workload(address),
        source(address),
        reason_of_address(address),
    ]
}

/// Why an address cannot be used; empty if it can.
pub(crate) fn reason_of_address(address: &IPAddress) -> String {
    if address.metadata.is_deleting() {
        return deletion_of_address(address);
    }
    let user = &address.spec.in_use_by;
    match address.phase() {
        Some(AddressPhase::Pending) | None if !user.is_empty() => format!("in use by {user}"),
        // Held, and of no use to its claim: parked, for example.
        Some(AddressPhase::Bound) => find_condition(address.conditions(), names::condition::BOUND)
            .filter(|c| c.status == ConditionStatus::False)
            .map_or(String::new(), explain),
        Some(AddressPhase::Available | AddressPhase::Released) => String::new(),
        Some(AddressPhase::Pending | AddressPhase::Conflict | AddressPhase::Lost) => {
            let conditions = address.conditions();
            let unmet = conditions
                .iter()
                .find(|c| c.status == ConditionStatus::False);
            unmet.map_or(String::new(), explain)
        }
        None => "no controller has looked at it yet".to_owned(),
    }
}

/// What an address that is marked for deletion still waits for.
fn deletion_of_address(address: &IPAddress) -> String {
    let is_held = address.says(names::condition::BOUND, ConditionStatus::True);
    let rest = find_condition(address.conditions(), COOLING_DOWN);
    match rest.filter(|c| c.status == ConditionStatus::True) {
        _ if is_held => "being deleted: it goes when its claim is deleted".to_owned(),
        Some(rest) => format!("being deleted: {}", rest.message),
        None => "being deleted".to_owned(),
    }
}

/// The workload that an address is announced for: `Service team-a/web`; empty if there is none.
pub(crate) fn workload(address: &IPAddress) -> String {
    let to = address
        .status
        .as_ref()
        .and_then(|s| s.associated_to.as_ref());
    to.map_or(String::new(), |w| {
        format!("{} {}/{}", w.kind, w.namespace, w.name)
    })
}

/// Where the reservation of an address comes from; empty if it was made by hand.
pub(crate) fn source(address: &IPAddress) -> String {
    match &address.spec.source {
        Some(source) => match &source.provider_ref {
            Some(provider) => format!("provider {}", provider.id),
            None => "class".to_owned(),
        },
        None => String::new(),
    }
}

/// The word of a reclaim policy on the wire.
pub(crate) fn policy(policy: ReclaimPolicy) -> &'static str {
    match policy {
        ReclaimPolicy::Retain => "Retain",
        ReclaimPolicy::Delete => "Delete",
    }
}

fn class(class: &IPAddressClass, age: &str) -> Vec<String> {
    let status = class.status.clone().unwrap_or_default();
    let ready = find_condition(&status.conditions, READY);
    let word = ready.map_or("", |c| c.status.as_str());
    // A family that the class does not have is not worth a word.
    let has = |c: &&FamilyCapacity| c.total != "0" || c.out_of_range != "0";
    let counts = |count: &dyn Fn(&FamilyCapacity) -> String| {
        let one = |c: &FamilyCapacity| format!("{} {}", c.family, count(c));
        let all: Vec<String> = status.capacity.iter().filter(has).map(one).collect();
        all.join(", ")
    };
    let free = |c: &FamilyCapacity| format!("{}/{}", short(&c.free), short(&c.total));
    let unmet = ready.filter(|c| c.status != ConditionStatus::True);
    vec![
        class.spec.provisioner.clone(),
        policy(class.spec.reclaim_policy).into(),
        if class.is_default() { "yes" } else { "" }.into(),
        counts(&free),
        word.into(),
        counts(&|c| short(&c.cooling)),
        counts(&|c| short(&c.excluded)),
        counts(&|c| short(&c.out_of_range)),
        age.into(),
        unmet.map_or(String::new(), explain),
    ]
}

/// A count as it is, or `1.8e19` if it is long.
pub(crate) fn short(count: &str) -> String {
    let mut digits = count.chars();
    match (count.len(), digits.next(), digits.next()) {
        (10.., Some(first), Some(second)) => format!("{first}.{second}e{}", count.len() - 1),
        _ => count.to_owned(),
    }
}

/// How long ago something was.
pub(crate) fn age(then: Option<Timestamp>, now: Timestamp) -> String {
    then.map_or_else(String::new, |then| then.age(now))
}
