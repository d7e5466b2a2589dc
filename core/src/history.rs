//! Who had an address, and when: what a change of an object says about it, and what a row of such events tells.

use std::collections::BTreeMap;

use crate::api::names::condition::BOUND;
use crate::api::{
    AddressPhase, HolderEvent, IPAddress, IPHolder, PastHolder, Timestamp, find_condition,
};
use crate::net::Ip;
use crate::runtime::Change;

/// Somebody had an address from then until then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// Who.
    pub holder: PastHolder,
    /// Since when.
    pub from: Timestamp,
    /// Until when; `None` if no end was seen.
    pub until: Option<Timestamp>,
}

/// Who gets an address by this change, or loses it. What begins has the time that the ledger gives it, so that an event is the
/// same whoever sees it and when.
pub fn events(change: &Change, now: Timestamp) -> Vec<HolderEvent> {
    let mut before = BTreeMap::new();
    let mut after = BTreeMap::new();
    for (held, address, node) in [
        (&mut before, change.before(), change.before()),
        (&mut after, change.after(), change.after()),
    ] {
        held.extend(address.and_then(|a| of_address(&a, now)));
        held.extend(node.iter().flat_map(|node| of_node(node)));
    }
    let only_in = |one: &Held, other: &Held, ended: bool| -> Vec<HolderEvent> {
        let only = one.iter().filter(|(key, _)| !other.contains_key(*key));
        only.map(|((ip, _), (holder, since))| HolderEvent {
            at: if ended { now } else { *since },
            ip: *ip,
            holder: holder.clone(),
            ended,
        })
        .collect()
    };
    let mut events = only_in(&before, &after, true);
    events.extend(only_in(&after, &before, false));
    events
}

/// By IP, and what tells one holding from the next.
type Held = BTreeMap<(Ip, String), (PastHolder, Timestamp)>;

fn of_address(
    address: &IPAddress,
    now: Timestamp,
) -> Option<((Ip, String), (PastHolder, Timestamp))> {
    let by = &address.spec.in_use_by;
    if !by.is_empty() {
        let holder = PastHolder::Outside(by.clone());
        return Some(((address.ip()?, by.clone()), (holder, now)));
    }
    let claim = address
        .spec
        .claim_ref
        .as_ref()
        .filter(|r| !r.uid.is_empty())?;
    if address.phase() == Some(AddressPhase::Released) {
        return None;
    }
    let conditions = address.status.as_ref().map_or(&[][..], |s| &s.conditions);
    let bound =
        find_condition(conditions, BOUND).and_then(|c| c.last_transition_time.as_ref()?.at());
    let [namespace, name, uid] = [&claim.namespace, &claim.name, &claim.uid].map(String::clone);
    let holder = PastHolder::Claim(namespace, name, uid.clone());
    Some(((address.ip()?, uid), (holder, bound.unwrap_or(now))))
}

fn of_node(node: &IPHolder) -> Vec<((Ip, String), (PastHolder, Timestamp))> {
    let mut held = Vec::new();
    for (handle, allocation) in &node.spec.allocations {
        let name = node.metadata.name.clone();
        let holder = PastHolder::Workload(name, handle.clone(), allocation.sequence);
        let id = format!("{}/{}", node.uid(), allocation.sequence);
        let entry = |ip: &Ip| ((*ip, id.clone()), (holder.clone(), allocation.since));
        held.extend(allocation.ips.iter().map(entry));
    }
    held
}

/// Who had the address of these events, one after the other. An event that stands there twice counts once. Somebody whose end
/// was not seen had it at most until the next one got it.
pub fn spans(mut events: Vec<HolderEvent>) -> Vec<Span> {
    events.sort_by_key(|event| event.at);
    let mut spans: Vec<Span> = Vec::new();
    for HolderEvent {
        at, holder, ended, ..
    } in events
    {
        let mut latest = spans.iter_mut().rev();
        match latest.find(|span| is_same(&span.holder, &holder)) {
            Some(span) if ended && span.holder == holder => {
                span.until = span.until.or(Some(at));
            }
            // What ended was an older allocation of the same workload.
            Some(_) if ended => {}
            Some(span) if span.until.is_none_or(|until| until >= at) => {
                if span.holder != holder {
                    span.until = None;
                    span.holder = holder;
                }
            }
            _ => spans.push(Span {
                from: at,
                until: ended.then_some(at),
                holder,
            }),
        }
    }
    spans
}

/// Of the events that are too old to keep, those that must stay: they say who had each address when the kept history begins.
pub fn lasting(old: impl IntoIterator<Item = HolderEvent>) -> BTreeMap<Ip, Vec<HolderEvent>> {
    let mut by_ip: BTreeMap<Ip, Vec<HolderEvent>> = BTreeMap::new();
    for event in old {
        by_ip.entry(event.ip).or_default().push(event);
    }
    by_ip.retain(|_, events| {
        let Some(last) = spans(events.clone()).pop().filter(|s| s.until.is_none()) else {
            return false;
        };
        // The first one has the date, and the last one the allocation whose end is to come.
        let is_needed = |e: &HolderEvent| e.at == last.from || e.holder == last.holder;
        events.retain(|e| !e.ended && is_same(&e.holder, &last.holder) && is_needed(e));
        true
    });
    by_ip
}

/// A workload that asks again has a new allocation, and the same address.
fn is_same(one: &PastHolder, other: &PastHolder) -> bool {
    match (one, other) {
        (PastHolder::Workload(node, handle, _), PastHolder::Workload(other, also, _)) => {
            node == other && handle == also
        }
        _ => one == other,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::api::{Kind, Object, Typed};

    fn typed(kind: Kind, name: &str, spec: &Value, status: &Value) -> Typed {
        let object = json!({"apiVersion": kind.api_version(), "kind": kind.name(),
            "metadata": {"name": name, "uid": "r"}, "spec": spec, "status": status});
        Typed::decode(Object::from_value(object).unwrap()).unwrap()
    }

    fn address(claim: Option<&str>, phase: &str) -> Typed {
        let mut spec = json!({"address": "192.0.2.1", "className": "lan"});
        if let Some(uid) = claim {
            spec["claimRef"] = json!({"namespace": "a", "name": "web", "uid": uid});
        }
        typed(
            Kind::IPAddress,
            "ip-192-0-2-1",
            &spec,
            &json!({"phase": phase}),
        )
    }

    fn node(workloads: &[(&str, u64, &[&str])]) -> Typed {
        let allocations = workloads.iter().map(|(handle, sequence, ips)| {
            let allocation =
                json!({"sequence": sequence, "since": "2026-01-01T00:00:00Z", "ips": ips});
            ((*handle).to_owned(), allocation)
        });
        let allocations: serde_json::Map<String, Value> = allocations.collect();
        typed(
            Kind::IPHolder,
            "n1",
            &json!({"allocations": allocations}),
            &Value::Null,
        )
    }

    /// What a change says, in short, with the time of the observer as 7.
    fn said(before: Option<Typed>, after: Option<Typed>) -> Vec<String> {
        let key = before.as_ref().or(after.as_ref()).unwrap().key();
        let events = events(&Change::new(key, before, after), Timestamp::from_unix(7));
        let short = |event: &HolderEvent| {
            let holder = match &event.holder {
                PastHolder::Claim(namespace, name, uid) => format!("{namespace}/{name} {uid}"),
                PastHolder::Workload(node, handle, n) => format!("{node}/{handle} {n}"),
                PastHolder::Outside(what) => what.clone(),
            };
            let verb = if event.ended { "loses" } else { "gets" };
            format!("{holder} {verb} {} at {}", event.ip, event.at.unix())
        };
        events.iter().map(short).collect()
    }

    #[test]
    fn a_change_of_holder_is_an_end_and_a_beginning() {
        assert_eq!(said(None, Some(address(None, "Available"))), [""; 0]);
        let bound = |uid| Some(address(Some(uid), "Bound"));
        assert_eq!(said(None, bound("u")), ["a/web u gets 192.0.2.1 at 7"]);
        assert_eq!(said(bound("u"), bound("u")), [""; 0]);
        assert_eq!(
            said(bound("u"), bound("v")),
            [
                "a/web u loses 192.0.2.1 at 7",
                "a/web v gets 192.0.2.1 at 7"
            ]
        );
        let released = Some(address(Some("u"), "Released"));
        assert_eq!(
            said(bound("u"), released.clone()),
            ["a/web u loses 192.0.2.1 at 7"]
        );
        assert_eq!(said(released, None), [""; 0]);
    }

    #[test]
    fn workloads_come_and_go_with_all_their_addresses() {
        let before = node(&[("c1", 1, &["10.0.0.1"]), ("c2", 2, &["10.0.0.2"])]);
        let after = node(&[
            ("c1", 3, &["10.0.0.1", "fd00::1"]),
            ("c2", 2, &["10.0.0.2"]),
        ]);
        assert_eq!(
            said(Some(before), Some(after)),
            [
                "n1/c1 1 loses 10.0.0.1 at 7",
                "n1/c1 3 gets 10.0.0.1 at 1767225600",
                "n1/c1 3 gets fd00::1 at 1767225600"
            ]
        );
    }

    #[test]
    fn what_was_seen_twice_counts_once_and_a_missed_end_stays_open() {
        let event = |at, who: &str, ended| HolderEvent {
            at: Timestamp::from_unix(at),
            ip: Ip::parse("192.0.2.1").unwrap(),
            holder: PastHolder::Claim("a".to_owned(), who.to_owned(), who.to_owned()),
            ended,
        };
        let seen = vec![
            event(5, "x", true),
            event(1, "x", false),
            event(2, "x", false),
            event(5, "x", true),
            event(6, "y", false),
            event(9, "z", false),
            event(12, "x", false),
        ];
        let told: Vec<_> = spans(seen)
            .into_iter()
            .map(|span| (span.from.unix(), span.until.map(Timestamp::unix)))
            .collect();
        assert_eq!(told, [(1, Some(5)), (6, None), (9, None), (12, None)]);
    }
    #[test]
    fn a_workload_that_asks_again_has_its_address_once() {
        let event = |at, number, ended| HolderEvent {
            at: Timestamp::from_unix(at),
            ip: Ip::parse("10.0.0.1").unwrap(),
            holder: PastHolder::Workload("n1".to_owned(), "web".to_owned(), number),
            ended,
        };
        let seen = vec![
            event(1, 1, false),
            event(3, 1, true),
            event(3, 2, false),
            event(5, 2, true),
            event(9, 3, false),
        ];
        let told: Vec<_> = spans(seen)
            .into_iter()
            .map(|span| (span.from.unix(), span.until.map(Timestamp::unix)))
            .collect();
        assert_eq!(told, [(1, Some(5)), (9, None)]);
    }
}
