//! What is said, to whom, and how often.

use ipledger_core::api::{AddressPhase, IPAddress, Key, Kind, find_condition, names};
use ipledger_core::runtime::{Event, EventKind};
use ipledger_core::store::{Part, ReadAt, Store};

use crate::store::Fault;
use crate::world::{World, bound_message, bound_reason, dual, names_claim, of_class};

#[tokio::test]
async fn a_provisioned_bind_costs_the_core_five_writes() {
    let mut w = World::new().await;
    w.class("c").await;
    let claim = w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.address_with("192.0.2.1", "c", |a| {
        a.spec.claim_ref = names_claim("a", &claim.metadata.uid);
        a.metadata
            .finalizers
            .push("driver.example.com/teardown".to_owned());
    })
    .await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.1"]).await;
    assert_eq!(
        w.core.log(),
        [
            "IPAddressClaim ns/a main",
            "IPAddressClaim ns/a status",
            "IPAddress ip-192-0-2-1 main",
            "IPAddress ip-192-0-2-1 status",
            "IPAddressClaim ns/a status",
        ]
    );
}

#[tokio::test]
async fn wiped_status_of_everything_is_recomputed_and_every_claim_keeps_its_address() {
    let mut w = World::new().await;
    w.class("c").await;
    for n in 1..=4 {
        w.address(&format!("192.0.2.{n}"), "c").await;
    }
    w.settle().await;
    for name in ["a", "b", "d"] {
        w.claim_with(name, of_class("c")).await;
    }
    w.settle().await;
    let mut before = Vec::new();
    for name in ["a", "b", "d"] {
        before.push(w.get_claim(name).await.status.unwrap().address_text);
        w.edit_claim_status(name, |c| c.status = None).await;
    }
    for n in 1..=4 {
        w.edit_address_status(&format!("192.0.2.{n}"), |a| a.status = None)
            .await;
    }
    w.restart().await;
    w.settle_and_stay_quiet().await;
    for (name, ip) in ["a", "b", "d"].into_iter().zip(before) {
        w.assert_bound(name, &[&ip]).await;
    }
    w.assert_phase("192.0.2.4", AddressPhase::Available).await;
}

#[tokio::test]
async fn a_dual_claim_with_one_family_says_which_is_missing() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    w.claim_with("a", dual("c")).await;
    w.settle_and_stay_quiet().await;
    w.assert_pending("a", "PartiallyBound").await;
    assert!(bound_message(&w.get_claim("a").await).contains("IPv6 is missing"));
    w.address("2001:db8::1", "c").await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.1", "2001:db8::1"]).await;
}

#[tokio::test]
async fn clearing_only_the_uid_gives_the_same_ip_to_the_next_claim_of_that_name() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.5", "c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.delete_claim("a").await;
    w.settle().await;
    w.edit_address("192.0.2.5", |a| {
        a.metadata
            .annotations
            .insert(names::RESERVED.to_owned(), "true".to_owned());
        a.spec.claim_ref.as_mut().unwrap().uid.clear();
    })
    .await;
    w.address("192.0.2.1", "c").await;
    w.claim_with("b", of_class("c")).await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("b", &["192.0.2.1"]).await;
    w.assert_phase("192.0.2.5", AddressPhase::Pending).await;
    w.claim_with("a", of_class("c")).await;
    w.settle_and_stay_quiet().await;
    w.assert_bound("a", &["192.0.2.5"]).await;
}

#[tokio::test]
async fn a_satisfied_claim_leaves_a_reserved_address_of_its_name_alone() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.address_with("192.0.2.9", "c", |a| {
        a.metadata
            .annotations
            .insert(names::RESERVED.to_owned(), "true".to_owned());
        a.spec.claim_ref = names_claim("a", "");
    })
    .await;
    w.settle_and_stay_quiet().await;
    let kept = w.get_address("192.0.2.9").await;
    assert_eq!(kept.metadata.annotation(names::PARKED_FOR), None);
    w.delete_claim("a").await;
    w.settle_and_stay_quiet().await;
    assert_eq!(
        w.get_address("192.0.2.9").await.spec.claim_ref,
        names_claim("a", "")
    );
}

#[tokio::test]
async fn what_the_stamped_driver_says_is_shown_and_what_another_says_is_not() {
    let mut w = World::new().await;
    w.class("c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    let say = |driver: &str, reason: &str| {
        format!(r#"{{"provisioner":"{driver}","reason":"{reason}","class":"c","message":"full"}}"#)
    };
    for (driver, shown) in [
        ("other.example.com", "WaitingForProvisioning"),
        ("c.example.com", "PoolExhausted"),
    ] {
        let text = say(driver, "PoolExhausted");
        w.edit_claim("a", |c| {
            c.metadata
                .annotations
                .insert(names::PROVISIONING_STATUS.to_owned(), text.clone());
        })
        .await;
        w.settle_and_stay_quiet().await;
        assert_eq!(bound_reason(&w.get_claim("a").await), shown);
    }
    w.edit_claim("a", |c| {
        c.metadata
            .annotations
            .insert(names::PROVISIONING_STATUS.to_owned(), "{broken".to_owned());
    })
    .await;
    w.settle_and_stay_quiet().await;
    w.assert_pending("a", "WaitingForProvisioning").await;
}

#[tokio::test]
async fn events_come_on_change_only_and_to_the_owner() {
    let mut w = World::new().await;
    w.class("c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.address("192.0.2.1", "c").await;
    w.settle_and_stay_quiet().await;
    let events = w.core.events();
    let reasons: Vec<&str> = events.iter().map(|e| e.reason.as_str()).collect();
    assert_eq!(reasons, ["WaitingForProvisioning", "Bound"]);
    assert!(
        events
            .iter()
            .all(|e| e.about.name == "a" && e.kind == EventKind::Normal)
    );
}

#[tokio::test]
async fn good_news_after_a_warning_are_told_as_such_also_by_a_core_that_did_not_warn() {
    let mut w = World::new().await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    let mut other = w.another_core().await;
    w.class("c").await;
    other.settle().await;
    w.address("192.0.2.1", "c").await;
    other.settle().await;
    let told = |events: Vec<Event>| -> Vec<(EventKind, String)> {
        events.into_iter().map(|e| (e.kind, e.reason)).collect()
    };
    let told_of = |kind, reason: &str| (kind, reason.to_owned());
    assert_eq!(
        told(w.core.events()),
        [told_of(EventKind::Warning, "ClassNotFound")]
    );
    assert_eq!(
        told(other.events()),
        [
            told_of(EventKind::Recovery, "WaitingForProvisioning"),
            told_of(EventKind::Normal, "Bound"),
        ]
    );
}

/// Two cores at work get into each other's way after any write. The next pass finds the claim bound, and has
/// nothing to tell.
#[tokio::test]
async fn good_news_are_told_once_whichever_write_of_the_pass_fails() {
    for succeed in 0..5 {
        let mut w = World::new().await;
        w.claim_with("a", of_class("c")).await;
        w.settle().await;
        w.address("192.0.2.1", "c").await;
        w.settle().await;
        w.class("c").await;
        let writes = w.core.writes() as u64;
        *w.core.store.fault.lock().unwrap() = Fault::CrashAfter(writes + succeed);
        w.core.sync();
        w.core.pass().await;
        *w.core.store.fault.lock().unwrap() = Fault::None;
        w.settle_and_stay_quiet().await;
        let events = w.core.events();
        let told: Vec<_> = events.iter().map(|e| (e.kind, e.reason.as_str())).collect();
        let warning = (EventKind::Warning, "ClassNotFound");
        let good = (EventKind::Recovery, "Bound");
        assert_eq!(told, [warning, good], "after {succeed} writes");
    }
}

#[tokio::test]
async fn a_core_that_has_not_seen_the_deletion_does_not_take_back_what_another_says_of_it() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    let mut other = w.another_core().await;
    other.settle().await;
    w.delete_address("192.0.2.1").await;
    w.settle().await;
    // It sees what the first one wrote into the claim, and of the address nothing new.
    other.sync_only(&[Kind::IPAddressClaim]);
    let before = other.writes();
    other.pass_over(Key::claim("ns", "a")).await;
    assert_eq!(other.writes(), before);
    let claim = w.get_claim("a").await;
    assert!(find_condition(claim.conditions(), "AddressDeleting").is_some());
}

#[tokio::test]
async fn the_conditions_of_an_address_are_of_the_generation_that_the_core_made() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    w.address_with("192.0.2.2", "c", |a| {
        a.spec.claim_ref = names_claim("b", "")
    })
    .await;
    w.claim_with("a", of_class("c")).await;
    w.claim_with("b", of_class("c")).await;
    w.settle().await;
    w.assert_bound("a", &["192.0.2.1"]).await;
    w.assert_bound("b", &["192.0.2.2"]).await;
    w.delete_claim("b").await;
    // Its claim goes before it is completed.
    w.address_with("192.0.2.3", "c", |a| {
        a.spec.claim_ref = names_claim("b", "")
    })
    .await;
    w.settle_and_stay_quiet().await;
    for ip in ["192.0.2.1", "192.0.2.2", "192.0.2.3"] {
        let address = w.get_address(ip).await;
        let bound = find_condition(address.conditions(), "Bound").unwrap();
        let generation = Some(address.metadata.generation);
        assert_eq!(bound.observed_generation, generation, "{ip}");
    }
}

#[tokio::test]
async fn the_condition_of_an_address_follows_an_edit_of_its_spec_and_says_what_it_said() {
    for state in ["held", "lost", "marked for deletion", "released"] {
        let mut w = World::new().await;
        w.class("c").await;
        w.address("192.0.2.1", "c").await;
        w.claim_with("a", of_class("c")).await;
        w.settle().await;
        let lose = |a: &mut IPAddress| {
            a.status.get_or_insert_default().phase = Some(AddressPhase::Lost);
        };
        match state {
            "lost" => w.edit_address_status("192.0.2.1", lose).await,
            "marked for deletion" => w.delete_address("192.0.2.1").await,
            "released" => w.delete_claim("a").await,
            _ => {}
        }
        w.settle().await;
        let bound = |a: &IPAddress| find_condition(a.conditions(), "Bound").unwrap().clone();
        let mut said = bound(&w.get_address("192.0.2.1").await);
        w.edit_address("192.0.2.1", |a| a.spec.class_name = "d".to_owned())
            .await;
        w.settle_and_stay_quiet().await;
        let address = w.get_address("192.0.2.1").await;
        said.observed_generation = Some(address.metadata.generation);
        assert_eq!(bound(&address), said, "{state}");
    }
}

#[tokio::test]
async fn an_address_that_is_parked_before_it_has_the_uid_of_the_claim_says_that_it_is_parked() {
    let mut w = World::new().await;
    w.class("c").await;
    w.address("192.0.2.1", "c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.address_with("192.0.2.2", "c", |a| {
        a.spec.claim_ref = names_claim("a", "")
    })
    .await;
    w.settle_and_stay_quiet().await;
    let address = w.get_address("192.0.2.2").await;
    let bound = find_condition(address.conditions(), "Bound").unwrap();
    assert_eq!(bound.reason, "Parked");
    // A core that has not heard of the claim does not say otherwise.
    let mut other = w.another_core().await;
    other.sync_only(&[Kind::IPAddress]);
    other.pass_over(address.key()).await;
    assert_eq!(other.log(), [] as [String; 0]);
}

#[tokio::test]
async fn a_released_address_is_not_confirmed_as_released_for_a_claim_that_the_cache_lacks() {
    let mut w = World::new().await;
    w.class("c").await;
    let address = w.address("192.0.2.1", "c").await;
    w.claim_with("a", of_class("c")).await;
    w.settle().await;
    w.delete_claim("a").await;
    w.settle().await;
    let next = names_claim("b", w.claim_with("b", of_class("c")).await.uid());
    w.edit_address("192.0.2.1", |a| a.spec.claim_ref = next.clone())
        .await;
    w.core.sync_only(&[Kind::IPAddress]);
    w.core.pass_over(address.key()).await;
    w.assert_phase("192.0.2.1", AddressPhase::Bound).await;
}

#[tokio::test]
async fn a_time_that_another_program_has_written_hinders_nothing_and_stays_as_it_is() {
    for time in [
        "2026-01-01T00:00:00+02:00",
        "2026-01-01t00:00:00.123456z",
        "0001-01-01T00:00:00Z",
        "2026-01-01T00:00:00,5Z",
    ] {
        let mut w = World::new().await;
        w.class("c").await;
        w.address("192.0.2.1", "c").await;
        let key = w.get_address("192.0.2.1").await.key();
        let said = serde_json::json!({"type": "Announced", "status": "True", "reason": "Sent",
            "message": "", "lastTransitionTime": time});
        let mut object = w.store.get(&key, ReadAt::Latest).await.unwrap();
        let status = serde_json::json!({"conditions": [said]});
        object.fields.insert("status".to_owned(), status);
        w.store.update(object, Part::Status).await.unwrap();
        w.claim_with("a", of_class("c")).await;
        w.settle_and_stay_quiet().await;
        w.assert_bound("a", &["192.0.2.1"]).await;
        let object = w.store.get(&key, ReadAt::Latest).await.unwrap();
        assert_eq!(object.fields["status"]["conditions"][0], said);
    }
}

#[tokio::test]
async fn a_core_with_a_stale_cache_gives_no_false_reason_to_a_claim_that_names_an_address() {
    // The re-read shows the address as free, or as bound to this very claim by another core.
    for is_bound in [false, true] {
        let mut w = World::new().await;
        w.class("c").await;
        let claim = w
            .claim_with("k", |c| {
                c.spec.class_name = "c".to_owned();
                c.spec.address_name = "ip-192-0-2-1".to_owned();
            })
            .await;
        w.settle().await;
        w.address("192.0.2.1", "c").await;
        w.core.sync();
        w.core.pass_over(Key::address("ip-192-0-2-1")).await;
        if is_bound {
            let holder = names_claim("k", claim.uid());
            w.edit_address("192.0.2.1", |a| a.spec.claim_ref = holder.clone())
                .await;
        }
        w.core.pass_over(claim.key()).await;
        w.assert_pending("k", "AddressNotFound").await;
        w.settle().await;
        w.assert_bound("k", &["192.0.2.1"]).await;
    }
}

#[tokio::test]
async fn a_claim_that_came_before_the_address_that_it_names_has_the_class_of_that_address() {
    let mut w = World::new().await;
    w.default_class("standard").await;
    w.class("static").await;
    w.claim_with("k", |c| c.spec.address_name = "ip-192-0-2-1".to_owned())
        .await;
    w.settle().await;
    w.address_with("192.0.2.1", "static", |a| {
        a.spec.claim_ref = names_claim("k", "");
    })
    .await;
    w.settle_and_stay_quiet().await;
    let claim = w.get_claim("k").await;
    assert_eq!(claim.resolved_class(), "static");
    assert_eq!(claim.stamp(), Some("static.example.com"));
}
