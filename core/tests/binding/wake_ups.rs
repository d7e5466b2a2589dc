//! A claim that waits is woken by the event that can help it, and one impossible claim delays
//! no other.

use ipledger_core::api::{
    AddressPhase, ClaimFamily, ClaimPhase, IPAddress, IPAddressClass, Key, Kind, names,
};
use ipledger_core::runtime::Next;
use ipledger_core::store::{Part, StoreExt};

use crate::world::{World, delete_policy, dual, names_claim, of_class};

#[tokio::test]
async fn one_free_address_wakes_one_of_a_thousand_waiting_claims() {
    let mut w = World::new().await;
    w.class("c").await;
    for n in 0..1_000 {
        w.claim_with(&format!("a{n:04}"), of_class("c")).await;
    }
    w.settle().await;
    let before = w.core.passes;
    w.address("192.0.2.1", "c").await;
    w.settle().await;
    w.assert_bound("a0000", &["192.0.2.1"]).await;
    let passes = w.core.passes - before;
    assert!(passes < 20, "{passes} passes for one address");
}

#[tokio::test]
async fn as_many_waiting_claims_are_served_as_addresses_appear() {
    let mut w = World::new().await;
    w.class("c").await;
    for n in 0..40 {
        w.claim_with(&format!("a{n:02}"), of_class("c")).await;
    }
    w.settle().await;
    for n in 1..=30 {
        w.address(&format!("192.0.2.{n}"), "c").await;
    }
    w.settle_and_stay_quiet().await;
    let mut bound = 0;
    for n in 0..40 {
        let claim = w.get_claim(&format!("a{n:02}")).await;
        bound += usize::from(claim.phase() == Some(ClaimPhase::Bound));
    }
    assert_eq!(bound, 30);
}

#[tokio::test]
async fn a_claim_that_was_woken_and_is_gone_passes_the_address_on() {
    let mut w = World::new().await;
    w.class("c").await;
    for name in ["a", "b"] {
        w.claim_with(name, of_class("c")).await;
    }
    w.settle().await;
    w.address("192.0.2.1", "c").await;
    // The address becomes available, which wakes the first claim; that goes before its pass.
    w.core.sync();
    for key in w.core.take_due() {
        w.core.skip(&key, key.kind == Kind::IPAddress);
    }
    w.core.pass().await;
    w.core.sync();
    w.delete_claim("a").await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("b", &["192.0.2.1"]).await;
}

#[tokio::test]
async fn an_impossible_claim_at_the_head_delays_no_other() {
    let mut w = World::new().await;
    w.class("c").await;
    w.claim_with("a", |c| {
        c.spec.class_name = "c".to_owned();
        c.spec.family = ClaimFamily::IPv6;
    })
    .await;
    for name in ["b", "d", "e"] {
        w.claim_with(name, of_class("c")).await;
    }
    w.settle().await;
    for n in 1..=3 {
        w.address(&format!("192.0.2.{n}"), "c").await;
    }
    w.settle_and_stay_quiet().await;
    for name in ["b", "d", "e"] {
        assert_eq!(
            w.get_claim(name).await.phase().map(|p| p.as_str()),
            Some("Bound")
        );
    }
    w.assert_pending("a", "WaitingForProvisioning").await;
}

#[tokio::test]
async fn claims_that_cannot_use_an_address_do_not_wake_each_other_for_ever() {
    let mut w = World::new().await;
    // The class is not there, so the free address of that class helps none of them.
    w.class("c").await;
    for name in ["a", "b", "d"] {
        w.claim_with(name, of_class("c")).await;
    }
    w.settle().await;
    w.delete_class("c").await;
    w.settle().await;
    w.address("192.0.2.1", "c").await;
    w.settle_and_stay_quiet().await;
    w.assert_pending("a", "ClassNotFound").await;
    w.assert_phase("192.0.2.1", AddressPhase::Available).await;
    w.class("c").await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.1"]).await;
}

#[tokio::test]
async fn who_loses_the_race_for_an_address_wakes_nobody_until_its_view_has_moved() {
    let mut w = World::new().await;
    w.class("c").await;
    for name in ["a", "b", "d"] {
        w.claim_with(name, of_class("c")).await;
    }
    w.settle().await;
    w.address("192.0.2.1", "c").await;
    // It is protected and available, and the first in line is woken for it.
    w.core.sync();
    w.core.pass().await;
    w.core.sync();
    // Somebody else gives it to the last one; this core does not hear of it.
    let uid = w.get_claim("d").await.metadata.uid;
    let give = |a: &mut IPAddress| a.spec.claim_ref = names_claim("d", &uid);
    w.edit_address("192.0.2.1", give).await;
    let first = Key::claim("ns", "a");
    for key in w.core.take_due() {
        w.core.skip(&key, false);
    }
    for _ in 0..20 {
        let next = w.core.pass_over(first.clone()).await;
        assert_eq!(next, Some(Next::Again));
        assert_eq!(w.core.take_due(), std::slice::from_ref(&first));
    }
    w.core.skip(&first, true);
    w.settle_and_stay_quiet().await;
    w.assert_bound("d", &["192.0.2.1"]).await;
    // And no turn is lost.
    w.address("192.0.2.2", "c").await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.2"]).await;
}

#[tokio::test]
async fn what_a_driver_reports_in_a_class_wakes_no_claim() {
    let mut w = World::new().await;
    w.class("c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    let before = w.core.passes;
    let report = |c: &mut IPAddressClass| {
        c.status.get_or_insert_default().out_of_range = vec!["ip-192-0-2-1".to_owned()];
        true
    };
    w.store
        .update_with(&Key::class("c"), Part::Status, report)
        .await
        .unwrap();
    w.settle().await;
    assert_eq!(w.core.passes, before);
}

#[tokio::test]
async fn of_two_dual_claims_with_one_half_each_the_older_one_is_bound() {
    let mut w = World::new().await;
    w.class("c").await;
    // Two cores have bound them at the same moment.
    w.claim_with("a", dual("c")).await;
    w.claim_with("b", dual("c")).await;
    w.address("192.0.2.1", "c").await;
    w.settle().await;
    w.assert_pending("a", "PartiallyBound").await;
    let uid = w.get_claim("b").await.metadata.uid;
    w.address_with("2001:db8::1", "c", |a| {
        a.spec.claim_ref = names_claim("b", &uid);
        let mark = (names::BOUND_BY_CORE.to_owned(), uid.clone());
        a.metadata.annotations.extend([mark]);
    })
    .await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.1", "2001:db8::1"]).await;
    w.assert_pending("b", "WaitingForProvisioning").await;
}

#[tokio::test]
async fn an_address_that_a_dual_claim_cannot_use_alone_goes_to_a_claim_that_can() {
    let mut w = World::new().await;
    w.class("c").await;
    w.claim_with("both", dual("c")).await;
    w.address("192.0.2.1", "c").await;
    w.settle().await;
    w.assert_pending("both", "PartiallyBound").await;
    w.claim_with("one", of_class("c")).await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("one", &["192.0.2.1"]).await;
    w.assert_pending("both", "WaitingForProvisioning").await;
}

#[tokio::test]
async fn the_oldest_claim_is_served_first_whatever_its_name() {
    let mut w = World::new().await;
    w.class("c").await;
    for name in ["z", "m", "a"] {
        w.claim_with(name, of_class("c")).await;
        w.settle().await;
    }
    for (name, ip) in [("z", "192.0.2.1"), ("m", "192.0.2.2"), ("a", "192.0.2.3")] {
        w.address(ip, "c").await;
        w.settle_and_stay_quiet().await;
        w.assert_bound(name, &[ip]).await;
    }
}

#[tokio::test]
async fn a_released_address_costs_few_writes_however_many_claims_wait() {
    for family in [ClaimFamily::IPv4, ClaimFamily::Dual] {
        let mut w = World::new().await;
        w.class("c").await;
        for n in 0..150 {
            w.claim_with(&format!("a{n:03}"), |c| {
                c.spec.class_name = "c".to_owned();
                c.spec.family = family;
            })
            .await;
        }
        w.settle().await;
        let before = w.core.writes();
        w.address("192.0.2.1", "c").await;
        w.settle_and_stay_quiet().await;
        let writes = w.core.writes() - before;
        assert!(writes <= 12, "{writes} writes for one address");
    }
}

#[tokio::test]
async fn a_released_address_costs_few_writes_however_many_claims_name_it() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    for n in 0..150 {
        w.claim_with(&format!("a{n:03}"), |c| {
            c.spec.address_name = "ip-192-0-2-1".to_owned();
        })
        .await;
    }
    w.settle().await;
    w.assert_bound("a000", &["192.0.2.1"]).await;
    w.assert_pending("a001", "AddressInUse").await;
    w.assert_pending("a002", "AddressWanted").await;
    let before = w.core.writes();
    w.delete_claim("a000").await;
    w.settle().await;
    w.assert_phase("192.0.2.1", AddressPhase::Released).await;
    w.assert_pending("a001", "AddressReleased").await;
    let released = w.core.writes();
    w.edit_address("192.0.2.1", |a| a.spec.claim_ref = None)
        .await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a001", &["192.0.2.1"]).await;
    w.assert_pending("a002", "AddressInUse").await;
    let writes = [released - before, w.core.writes() - released];
    assert!(writes.iter().all(|writes| *writes <= 12), "{writes:?}");
}

/// As a driver does that makes an address for one claim, and deletes it with that claim.
#[tokio::test]
async fn an_address_that_comes_and_goes_costs_few_writes_however_many_claims_name_it() {
    let mut w = World::new().await;
    w.class("c").await;
    for n in 0..150 {
        w.claim_with(&format!("a{n:03}"), |c| {
            c.spec.address_name = "ip-192-0-2-1".to_owned();
            c.spec.class_name = "c".to_owned();
        })
        .await;
    }
    w.settle_and_stay_quiet().await;
    for holder in ["a000", "a001"] {
        let before = w.core.writes();
        w.address_with("192.0.2.1", "c", |a| {
            delete_policy(a);
            a.spec.claim_ref = names_claim(holder, "");
        })
        .await;
        w.settle_and_stay_quiet().await;
        w.assert_bound(holder, &["192.0.2.1"]).await;
        w.delete_claim(holder).await;
        w.settle_and_stay_quiet().await;
        assert!(w.find_address("192.0.2.1").await.is_none());
        let writes = w.core.writes() - before;
        assert!(writes <= 24, "{writes} writes");
    }
}
