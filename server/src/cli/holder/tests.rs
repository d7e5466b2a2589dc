use ipledger_core::api::{AddressPhase, Object, Resource, ResourceSpec};
use serde_json::{Value, json};

use super::*;

const NOW: u64 = 1_800_000_000;

pub(in crate::cli) fn now() -> Timestamp {
    Timestamp::from_unix(NOW)
}

pub(in crate::cli) fn typed<S: ResourceSpec>(name: &str, value: Value) -> Resource<S> {
    let mut whole =
        json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": S::KIND.name()});
    for (field, v) in value.as_object().unwrap() {
        whole[field] = v.clone();
    }
    whole["metadata"]["name"] = json!(name);
    Resource::from_object(&Object::from_value(whole).unwrap()).unwrap()
}

/// The address 192.0.2.7 of class c with this spec and status besides.
pub(in crate::cli) fn address(spec: Value, phase: &str) -> IPAddress {
    let mut address = json!({"spec": spec, "status": {"phase": phase, "conditions": [
        {"type": "Bound", "status": "Unknown", "reason": "R", "message": "m",
            "lastTransitionTime": Timestamp::from_unix(NOW - 300)}]}});
    address["spec"]["address"] = json!("192.0.2.7");
    address["spec"]["className"] = json!("c");
    typed("ip-192-0-2-7", address)
}

/// The claim `n/web` with uid `u-1`, which reports these addresses.
pub(in crate::cli) fn web(reported: &[&str]) -> IPAddressClaim {
    let reported: Vec<Value> = reported
        .iter()
        .map(|name| json!({"name": name, "address": "x"}))
        .collect();
    typed(
        "web",
        json!({"metadata": {"namespace": "n", "uid": "u-1"},
            "status": {"phase": "Bound", "addresses": reported}}),
    )
}

fn held_by(uid: &str) -> Value {
    json!({"claimRef": {"namespace": "n", "name": "web", "uid": uid}})
}

#[test]
fn each_holder_has_its_sentence_and_what_to_do_next() {
    let since = "since 2027-01-15T07:55:00Z (5m ago)";
    let frees = Some("`ipledger release 192.0.2.7` frees it for the next claim");
    let me = ["ip-192-0-2-7"];
    let mut parked = address(held_by("u-1"), "Bound");
    parked
        .metadata
        .annotations
        .insert(names::PARKED_FOR.to_owned(), "u-1".to_owned());
    let mut parked_early = address(held_by(""), "Pending");
    parked_early.metadata = parked.metadata.clone();
    let mut reserved = parked_early.clone();
    let annotations = &mut reserved.metadata.annotations;
    annotations.insert(names::RESERVED.to_owned(), "true".to_owned());
    let mut let_serve = parked.clone();
    let_serve
        .metadata
        .annotations
        .insert(names::PARKED_FOR.to_owned(), "u-1/serve".to_owned());
    let mut announced = address(held_by("u-1"), "Bound");
    let service = json!({"kind": "Service", "namespace": "n", "name": "s"});
    announced.status.as_mut().unwrap().associated_to = serde_json::from_value(service).unwrap();
    let mut unused = announced.clone();
    unused.spec.claim_ref = None;
    unused.status.as_mut().unwrap().phase = Some(AddressPhase::Available);
    let mut leaving = web(&me);
    leaving.metadata.deletion_timestamp = Some(now());
    for (address, claim, text, next) in [
        (
            address(json!({}), "Available"),
            None,
            "is free, in class c".to_owned(),
            None,
        ),
        (
            unused,
            None,
            "is free in class c when Service n/s no longer uses it".to_owned(),
            None,
        ),
        (
            address(json!({}), "Conflict"),
            None,
            "is held by no claim, but cannot be given: Conflict".to_owned(),
            None,
        ),
        (
            address(json!({"inUseBy": "a printer"}), "Pending"),
            None,
            format!("is in use by a printer {since}"),
            Some("run `ipledger release 192.0.2.7` when it is no longer used"),
        ),
        (
            address(held_by(""), "Pending"),
            None,
            "is kept for claim n/web, which does not exist yet".to_owned(),
            frees,
        ),
        (
            reserved,
            Some(web(&[])),
            "is kept for the next claim n/web: this one has all that it asks for".to_owned(),
            frees,
        ),
        // It is given up with the claim that does not need it.
        (
            address(held_by(""), "Pending"),
            Some(web(&[])),
            "names claim n/web, which has all that it asks for; `ipledger reserve 192.0.2.7 --for n/web` keeps it for \
             the next claim of that name"
                .to_owned(),
            frees,
        ),
        (
            address(held_by("u-1"), "Bound"),
            Some(web(&me)),
            format!("is held by claim n/web {since}"),
            None,
        ),
        (
            announced,
            Some(web(&me)),
            format!("is held by claim n/web {since}, for Service n/s"),
            None,
        ),
        (
            address(held_by("u-1"), "Conflict"),
            Some(web(&me)),
            format!("is held by claim n/web {since}; Conflict"),
            None,
        ),
        (
            address(held_by("u-1"), "Bound"),
            Some(leaving),
            format!("is held by claim n/web {since}, which is being deleted"),
            None,
        ),
        (
            parked.clone(),
            Some(web(&["ip-192-0-2-1"])),
            "is parked for claim n/web, which has another address".to_owned(),
            frees,
        ),
        (
            parked_early,
            Some(web(&["ip-192-0-2-1"])),
            "is parked for claim n/web, which has another address".to_owned(),
            frees,
        ),
        // What the claim reports is in use, whatever an old annotation says.
        (
            parked,
            Some(web(&me)),
            format!("is held by claim n/web {since}"),
            None,
        ),
        (
            let_serve,
            Some(web(&[])),
            format!("is held by claim n/web {since}"),
            None,
        ),
        (
            address(held_by("u-0"), "Released"),
            Some(web(&me)),
            format!("was released by claim n/web, which is gone {since}"),
            frees,
        ),
    ] {
        let holder = Holder::new(&address, claim);
        assert_eq!(standing(&address, &holder, now()), text);
        assert_eq!(advice(&address, &holder).as_deref(), next, "{text}");
    }
}

#[test]
fn an_address_on_its_way_out_says_until_when_it_rests() {
    let mut address = address(held_by("u-0"), "Released");
    address.metadata.deletion_timestamp = Some(now());
    let said = |address: &IPAddress| standing(address, &Holder::Gone, now());
    assert_eq!(said(&address), "is being given back");
    for (name, value) in [
        (ipledger_drivers::range::REUSE_AFTER, "1h"),
        (ipledger_drivers::range::REUSABLE_AT, "2027-01-15T08:30:00Z"),
    ] {
        address
            .metadata
            .annotations
            .insert(name.to_owned(), value.to_owned());
    }
    assert_eq!(
        said(&address),
        "was given back, and rests until 2027-01-15T08:30:00Z before it is free"
    );
    assert_eq!(advice(&address, &Holder::Gone), None);
    let claim = Holder::Claim(Box::new(web(&[])));
    assert_eq!(standing(&address, &claim, now()), said(&address));
    // With its protection it stays as long as a living claim has it.
    let mut address = address.clone();
    address.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    let held = standing(&address, &claim, now());
    assert!(
        held.ends_with("and is deleted when that claim is"),
        "{held}"
    );
}

#[test]
fn a_claim_outside_the_default_namespace_is_named_with_its_own() {
    assert_eq!(word(&Key::claim("default", "web")), "web");
    assert_eq!(word(&Key::claim("team-a", "web")), "team-a/web");
}
