//! What would give an exhausted class a free address.

use ipledger_core::api::{IPAddress, IPAddressClass};
use ipledger_drivers::range::{Idle, Rest};

use crate::tables::explained::workload;

/// So many addresses are named for each reason.
const NAMED: usize = 5;

/// Whether the class reports a family that it has addresses of, and no free one.
pub(super) fn is_exhausted(class: &IPAddressClass) -> bool {
    let capacity = class.status.iter().flat_map(|status| &status.capacity);
    capacity.into_iter().any(|c| c.free == "0" && c.used != "0")
}

/// What can be done, most likely first, given the addresses of the class.
pub(super) fn ways(class: &IPAddressClass, addresses: &[IPAddress]) -> Vec<String> {
    let idle = |why: Idle| -> Vec<&IPAddress> {
        let all = addresses.iter();
        all.filter(|address| Idle::of(address) == Some(why))
            .collect()
    };
    let mut ways = Vec::new();
    let released = idle(Idle::Released);
    if let Some(first) = released.first() {
        let (texts, first) = (texts(&released), &first.spec.address);
        ways.push(format!(
            "released, and kept until somebody frees them: {texts}; `ipledger release {first}`"
        ));
    }
    let mut cooling = idle(Idle::Cooling);
    let until = |address: &&IPAddress| match Rest::of(&address.metadata) {
        Some(Rest::Until(time)) => Some(time),
        Some(Rest::For(_)) | None => None,
    };
    cooling.sort_by_key(until);
    if let Some(time) = cooling.first().and_then(until) {
        let texts = texts(&cooling);
        ways.push(format!(
            "cooling down: {texts}; the first is free at {time}"
        ));
    }
    let in_use = idle(Idle::InUse);
    if !in_use.is_empty() {
        let by = |address: &&IPAddress| {
            let user = match address.spec.in_use_by.as_str() {
                "" => workload(address),
                user => user.to_owned(),
            };
            format!("{} by {user}", address.spec.address)
        };
        let texts = listed(in_use.iter().map(by));
        ways.push(format!("in use without a claim: {texts}"));
    }
    let parked = idle(Idle::Parked);
    if let Some(first) = parked.first() {
        let (texts, first) = (texts(&parked), &first.spec.address);
        ways.push(format!(
            "parked, because their claims have another address: {texts}; `ipledger release {first}`"
        ));
    }
    let capacity = class.status.iter().flat_map(|status| &status.capacity);
    for family in capacity.filter(|c| c.free == "0" && c.excluded != "0") {
        let (excluded, family) = (&family.excluded, &family.family);
        ways.push(format!("excluded by the parameters: {excluded} {family}"));
    }
    ways.push("widen `addresses` in the parameters, or delete claims".to_owned());
    ways
}

fn texts(addresses: &[&IPAddress]) -> String {
    listed(addresses.iter().map(|a| a.spec.address.clone()))
}

fn listed(all: impl ExactSizeIterator<Item = String>) -> String {
    let more = all.len().saturating_sub(NAMED);
    let mut text = all.take(NAMED).collect::<Vec<_>>().join(", ");
    if more > 0 {
        text.push_str(&format!(" and {more} more"));
    }
    text
}
