use serde_json::{Value, json};

use super::*;
use crate::cli::holder::tests::{address, now, typed, web};

fn named(uid: &str) -> Value {
    json!({"claimRef": {"namespace": "n", "name": "web", "uid": uid}})
}

/// Class c of the range driver, which gives addresses back.
fn class(addresses: Value) -> IPAddressClass {
    typed(
        "c",
        json!({"spec": {"provisioner": ipledger_drivers::range::NAME, "reclaimPolicy": "Delete",
            "parameters": {"addresses": addresses}}}),
    )
}

fn reserved(mut address: IPAddress) -> IPAddress {
    let annotations = &mut address.metadata.annotations;
    annotations.insert(names::RESERVED.to_owned(), "true".to_owned());
    address
}

fn planned(address: &IPAddress, holder: &Holder, asked: Asked) -> Step {
    let class = class(json!(["192.0.2.0/24"]));
    plan(address, holder, asked, Some(&class), now())
}

/// The address that is written.
fn written(step: Step) -> IPAddress {
    match step {
        Step::Write(address, _) => *address,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_address_whose_rest_has_yet_to_begin_is_not_called_free() {
    let mut freed = address(json!({}), "Available");
    freed.metadata.add_finalizer(range::FINALIZER);
    let step = |address: &IPAddress| planned(address, &Holder::Nobody, Asked::Address);
    assert!(matches!(step(&freed), Step::Done(_)));
    let rest = (range::REUSE_AFTER.to_owned(), "1h".to_owned());
    freed.metadata.annotations.extend([rest]);
    assert_eq!(step(&freed), Step::Wait);
}

#[test]
fn what_a_living_claim_has_is_refused_with_the_command_that_releases_the_claim() {
    let held = address(named("u-1"), "Bound");
    for holder in [
        Holder::Claim(Box::new(web(&["ip-192-0-2-7"]))),
        Holder::Hidden,
    ] {
        let Step::Refuse(text) = planned(&held, &holder, Asked::Address) else {
            panic!("{holder:?}");
        };
        assert!(
            text.starts_with("192.0.2.7 is held by claim n/web"),
            "{text}"
        );
        let way_out = "`ipledger release n/web` releases that claim";
        assert_eq!(text.ends_with(way_out), holder != Holder::Hidden, "{text}");
        // The next holder of what a claim has left is none of our business.
        assert!(matches!(
            planned(&held, &holder, Asked::Claim),
            Step::Done(_)
        ));
    }
}

#[test]
fn what_is_kept_by_hand_is_free_again_with_nothing_left_on_it() {
    let mut by_hand = class(json!([]));
    by_hand.spec.provisioner = "none.example.com".to_owned();
    for (mut kept, holder, taken_from) in [
        (address(named("u-0"), "Released"), Holder::Gone, None),
        (address(named("u-0"), "Conflict"), Holder::Gone, Some("u-0")),
        (address(named(""), "Pending"), Holder::Awaited(None), None),
        (
            address(named(""), "Pending"),
            Holder::Awaited(Some(Box::new(web(&[])))),
            None,
        ),
        (
            address(json!({"inUseBy": "a printer"}), "Pending"),
            Holder::Outside,
            None,
        ),
        (
            address(named("u-1"), "Bound"),
            Holder::Parked(Box::new(web(&["x"]))),
            Some("u-1"),
        ),
    ] {
        kept.metadata
            .annotations
            .insert(names::PARKED_FOR.to_owned(), "u-1".to_owned());
        let kept = reserved(kept);
        let step = plan(&kept, &holder, Asked::Address, Some(&by_hand), now());
        let free = written(step);
        assert_eq!(
            (&free.spec.claim_ref, free.spec.in_use_by.as_str()),
            (&None, "")
        );
        let annotations: Vec<(&str, &str)> = free
            .metadata
            .annotations
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .collect();
        let expected: Vec<(&str, &str)> = taken_from
            .map(|uid| (names::TAKE_FROM, uid))
            .into_iter()
            .collect();
        assert_eq!(annotations, expected, "{holder:?}");
        assert_eq!(
            free.spec.reclaim_policy,
            ReclaimPolicy::Delete,
            "as its class says"
        );
    }
}

#[test]
fn a_reservation_outlives_the_release_of_its_claim() {
    let released = reserved(address(named("u-0"), "Released"));
    let kept = written(planned(&released, &Holder::Gone, Asked::Claim));
    assert_eq!(kept.spec.claim_ref.as_ref().unwrap().uid, "");
    assert!(kept.is_reserved());
    let Step::Done(text) = planned(&kept, &Holder::Awaited(None), Asked::Claim) else {
        panic!("nothing is left to write");
    };
    assert_eq!(
        text,
        "stays reserved for claim n/web; `ipledger release 192.0.2.7` frees it for others"
    );
    // Without the annotation nobody has meant it to stay.
    let plain = address(named("u-0"), "Released");
    assert_eq!(
        written(planned(&plain, &Holder::Gone, Asked::Claim))
            .spec
            .claim_ref,
        None
    );
}

#[test]
fn what_a_controller_is_about_to_take_back_is_left_to_it() {
    let mut leaving = web(&[]);
    leaving.metadata.deletion_timestamp = Some(now());
    let deleted = address(
        json!({"reclaimPolicy": "Delete", "claimRef": named("u-0")["claimRef"]}),
        "Bound",
    );
    let mut marked = address(named("u-0"), "Released");
    marked.metadata.deletion_timestamp = Some(now());
    for (address, holder) in [
        (marked, Holder::Gone),
        (
            address(named("u-1"), "Bound"),
            Holder::Claim(Box::new(leaving)),
        ),
        (address(named("u-0"), "Bound"), Holder::Gone),
        (deleted, Holder::Gone),
    ] {
        assert_eq!(
            planned(&address, &holder, Asked::Address),
            Step::Wait,
            "{holder:?}"
        );
    }
}

#[test]
fn what_is_free_already_is_not_written_again() {
    let free = address(json!({}), "Available");
    let done = Step::Done("is free, in class c".to_owned());
    assert_eq!(planned(&free, &Holder::Nobody, Asked::Address), done);
}

#[test]
fn what_its_class_does_not_hand_out_is_no_record_any_more_instead_of_on_offer() {
    let elsewhere = class(json!(["198.51.100.0/24"]));
    let router = address(json!({"inUseBy": "a router"}), "Pending");
    let from_range = json!({"claimRef": named("u-0")["claimRef"], "source": {"fromClass": {}}});
    let from_range = address(from_range, "Released");
    for (address, holder) in [
        (router, Holder::Outside),
        (address(named(""), "Pending"), Holder::Awaited(None)),
        (from_range, Holder::Gone),
        (reserved(address(named("u-0"), "Released")), Holder::Gone),
    ] {
        let step = plan(&address, &holder, Asked::Address, Some(&elsewhere), now());
        let text = "is given to nobody: class c does not hand it out";
        assert_eq!(step, Step::Delete(text.to_owned()), "{holder:?}");
        // A range has its IPs without records, except for what its driver has made.
        let step = planned(&address, &holder, Asked::Address);
        assert_eq!(matches!(step, Step::Write(..)), holder == Holder::Gone);
    }
    // What was made by hand for claims stays for them.
    let by_hand = address(named("u-0"), "Released");
    let step = plan(
        &by_hand,
        &Holder::Gone,
        Asked::Address,
        Some(&elsewhere),
        now(),
    );
    assert!(matches!(step, Step::Write(..)));
}
