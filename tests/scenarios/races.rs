//! Several at once: an address has one holder in every state that anybody sees, and a lost race is
//! nobody's business.

use ipledger_core::api::ReclaimPolicy::Delete;
use ipledger_core::api::{AddressPhase, IPAddressClaim, Key, names};
use ipledger_drivers::range::{FINALIZER, REUSE_AFTER};
use serde_json::json;

use crate::order::in_every_order;
use crate::world::{World, dual, for_claim};

/// As in openshift/origin#4829 and kubernetes#16432: two claims are bound to one volume.
#[test]
fn two_cores_and_two_claims_on_one_free_address_end_with_one_holder() {
    in_every_order(|order| {
        let mut w = World::of(2, 0);
        w.static_class("c");
        w.address("10.0.0.1", |_| ());
        w.settle();
        let mut claims = ["a", "b"];
        order.shuffle(&mut claims);
        w.claim(claims[0]);
        w.one_is_late(order);
        w.steps(order.choose(6));
        w.claim(claims[1]);
        // For a while the other one of the two goes on.
        let other = order.choose(2);
        w.send_away(other);
        w.steps(order.choose(4) * 2);
        w.call_back();
        w.settle_and_stay_quiet();
        let bound = ["a", "b"].map(|name| w.bound(name));
        assert!(bound.contains(&"10.0.0.1".to_owned()), "{bound:?}");
        assert!(bound.contains(&String::new()), "{bound:?}");
    });
}

/// Two cores are given one claim: it reports one address, and the other is free again.
#[test]
fn two_cores_that_bind_one_claim_leave_it_with_one_address() {
    in_every_order(|order| {
        let mut w = World::of(2, 0);
        w.static_class("c");
        w.address("10.0.0.2", |_| ());
        w.settle();
        w.claim("a");
        w.all_dawdle(order);
        w.steps(order.choose(4) * 2);
        w.address("10.0.0.1", |_| ());
        w.settle_and_stay_quiet();
        let ip = w.bound("a");
        let other = if ip == "10.0.0.1" {
            "10.0.0.2"
        } else {
            "10.0.0.1"
        };
        assert_eq!(w.get_address(&ip).spec.claim_ref.unwrap().name, "a");
        assert_eq!(w.get_address(other).spec.claim_ref, None);
    });
}

/// As in cluster-api-ipam-provider-in-cluster#98 and kube-vip#400: what is taken is looked for in
/// one namespace only.
#[test]
fn claims_of_one_name_in_two_namespaces_get_two_addresses() {
    in_every_order(|order| {
        let mut w = World::new();
        w.class("c", Delete, json!({"addresses": ["10.0.0.0/29"]}));
        w.all_dawdle(order);
        w.claim("a");
        w.claim_with("a", |c| c.metadata.namespace = "other".to_owned());
        w.settle_and_stay_quiet();
        let claims = w.claims();
        let text = |n: usize| claims[n].status.clone().unwrap().address_text;
        assert_eq!((claims.len(), w.addresses().len()), (2, 2));
        assert!(text(0) != text(1) && !text(0).is_empty() && !text(1).is_empty());
    });
}

/// As in CAPO#1869 and #1870: one claim that asks for two gets the same one twice; and as in
/// kube-rs#964: two controllers write their finalizers at once.
#[test]
fn a_dual_claim_holds_one_address_a_family_and_each_carries_each_finalizer_once() {
    in_every_order(|order| {
        let mut w = World::new();
        w.class(
            "c",
            Delete,
            json!({"addresses": ["10.0.0.0/30", "fd00::/126"]}),
        );
        w.all_dawdle(order);
        w.claim_with("a", dual);
        w.settle_and_stay_quiet();
        assert_eq!(w.bound("a"), "10.0.0.0,fd00::");
        for address in w.addresses() {
            let mut finalizers = address.metadata.finalizers.clone();
            finalizers.sort();
            assert_eq!(finalizers, [names::ADDRESS_PROTECTION, FINALIZER]);
            // Nothing else owns it, so that no collector removes it with its owner.
            assert!(!format!("{:?}", address.metadata).contains("ownerReferences"));
        }
    });
}

/// As in kube-vip-cloud-provider#14: "the object has been modified" is shown to the user.
#[test]
fn one_lost_race_for_each_write_of_everybody_is_not_noticed() {
    in_every_order(|order| {
        let mut w = World::new();
        w.class("c", Delete, json!({"addresses": ["10.0.0.0/30"]}));
        w.address("10.0.0.9", |_| ());
        for process in &mut w.processes {
            process.loses_races();
        }
        w.one_is_late(order);
        for name in ["a", "b"] {
            w.claim(name);
        }
        w.settle();
        assert!(!w.bound("a").is_empty() && !w.bound("b").is_empty());
        w.delete_claim("a");
        w.delete_claim("b");
        w.settle_and_stay_quiet();
        assert_eq!(w.claims(), []);
        assert_eq!(w.warnings(), []);
    });
}

/// Somebody creates a claim and corrects its class at once, while core and driver serve it.
#[test]
fn a_claim_whose_class_is_edited_while_it_is_served_gets_an_address_of_the_new_class() {
    in_every_order(|order| {
        let mut w = World::new();
        w.class("c", Delete, json!({"addresses": ["10.0.0.0/31"]}));
        w.class("d", Delete, json!({"addresses": ["10.9.0.0/31"]}));
        w.settle();
        w.claim("a");
        w.one_is_late(order);
        w.steps(order.choose(24));
        if !w.bound("a").is_empty() {
            return;
        }
        let asks_for_d = |c: &mut IPAddressClaim| c.spec.class_name = "d".to_owned();
        w.edit(&Key::claim("ns", "a"), asks_for_d);
        w.settle_and_stay_quiet();
        assert_eq!(w.holders(), ["10.9.0.0 a Bound"]);
    });
}

/// Several cores and drivers, each with its own view, and more claims than addresses.
#[test]
fn two_cores_and_two_drivers_share_out_a_range_exactly() {
    in_every_order(|order| {
        let mut w = World::of(2, 2);
        w.class("c", Delete, json!({"addresses": ["10.0.0.0/30"]}));
        w.one_is_late(order);
        for name in ["a", "b", "c", "d", "e"] {
            w.claim(name);
            w.steps(3);
        }
        w.settle();
        let bound = ["a", "b", "c", "d", "e"].map(|name| w.bound(name));
        assert_eq!(
            bound.iter().filter(|b| b.is_empty()).count(),
            1,
            "{bound:?}"
        );
        assert_eq!(w.addresses().len(), 4);
    });
}

/// What a driver sends for a claim before it has seen that another driver has served it.
fn late(w: &World, ip: &str, claim: &str) {
    let uid = w.get_claim(claim).metadata.uid;
    w.address(ip, |address| {
        address.metadata.add_finalizer(FINALIZER);
        address
            .metadata
            .annotations
            .insert(REUSE_AFTER.to_owned(), "1h".to_owned());
        address.spec.reclaim_policy = Delete;
        address.spec.claim_ref = for_claim(claim);
        address.spec.claim_ref.as_mut().unwrap().uid = uid;
    });
}

/// Two servers on one ledger provide an address each for one claim, again and again, until a small
/// range is used up.
#[test]
fn an_address_that_a_driver_provided_beside_the_one_that_serves_goes_back_to_the_range_at_once() {
    in_every_order(|order| {
        let mut w = World::of(2, 2);
        let parameters = json!({"addresses": ["10.0.0.1-10.0.0.2"], "reuseAfter": "1h"});
        w.class("c", Delete, parameters);
        w.claim("a");
        w.settle();
        late(&w, "10.0.0.2", "a");
        w.one_is_late(order);
        w.claim("b");
        w.act_at_once();
        assert_eq!(
            (w.bound("a"), w.bound("b")),
            ("10.0.0.1".into(), "10.0.0.2".into())
        );
        w.settle_and_stay_quiet();
    });
}

/// An administrator may let the other address serve a claim that has lost its own.
#[test]
fn a_claim_keeps_the_other_address_for_as_long_as_its_own_one_is_lost() {
    in_every_order(|order| {
        let mut w = World::of(1, 2);
        w.class("c", Delete, json!({"addresses": ["10.0.0.1-10.0.0.2"]}));
        w.claim("a");
        w.settle();
        w.phase("10.0.0.1", AddressPhase::Lost);
        w.settle();
        w.one_is_late(order);
        late(&w, "10.0.0.2", "a");
        w.settle_and_stay_quiet();
        assert_eq!(w.holders(), ["10.0.0.1 a Lost", "10.0.0.2 a Bound"]);
        w.phase("10.0.0.1", AddressPhase::Bound);
        w.settle_and_stay_quiet();
        assert_eq!(w.holders(), ["10.0.0.1 a Bound"]);
    });
}

/// The core has chosen the address for the claim, and has not bound it yet.
#[test]
fn an_address_that_moves_to_another_class_is_not_bound_to_a_claim_of_its_old_class() {
    for steps in 0..12 {
        in_every_order(|order| {
            let mut w = World::of(1, 0);
            w.static_class("c");
            w.static_class("other");
            w.address("10.0.0.1", |_| ());
            w.settle();
            w.all_dawdle(order);
            w.claim("x");
            w.steps(steps);
            if w.get_address("10.0.0.1").spec.claim_ref.is_some() {
                return;
            }
            w.edit_address("10.0.0.1", |a| a.spec.class_name = "other".to_owned());
            w.settle_and_stay_quiet();
            assert_eq!(w.bound("x"), "");
            w.claim_with("y", |claim| claim.spec.class_name = "other".to_owned());
            w.settle_and_stay_quiet();
            assert_eq!(w.bound("y"), "10.0.0.1");
        });
    }
}
