//! `release`: what is given back, and who may have it then.

use std::process::{Command, Stdio};

use ipledger_core::api::names::CLAIM_PROTECTION;
use serde_json::json;

use ipledger_tests::program::{api, binary, class, wait_for};

use crate::commands::Ledger;

#[test]
fn a_released_claim_leaves_its_address_free_whatever_the_reclaim_policy_is() {
    let ledger = Ledger::new();
    for (class, ip, becomes) in [
        ("pool", "192.0.2.0", "is given back"),
        (
            "kept",
            "198.51.100.0",
            "is free for the next claim of class kept",
        ),
    ] {
        for name in ["a", "b"] {
            let claimed = ledger.prints(&format!("claim {name} --class {class} --wait"));
            assert_eq!(claimed, format!("{ip}\n"), "the next one gets it");
            let released = ledger.prints(&format!("release {name}"));
            assert_eq!(
                released,
                format!("claim default/{name} is deleted\n{ip} {becomes}\n")
            );
            let free = format!("{ip} is free, in class {class}\n");
            wait_for("the address to be free", || ledger.who(ip) == free);
        }
    }
    let again = ledger.run("release a");
    assert_eq!(again.code, Some(3), "{again:?}");
}

#[test]
fn a_released_address_is_freed_by_its_ip_or_by_the_name_of_its_claim_that_is_gone() {
    let ledger = Ledger::new();
    for release in [
        "release 198.51.100.0",
        "release ip-198-51-100-0",
        "release web",
    ] {
        ledger.prints("claim web --class kept --wait");
        ledger.prints("delete claim web --wait");
        let answer = ledger.who("198.51.100.0");
        let advice = "`ipledger release 198.51.100.0` frees it for the next claim\n";
        assert!(
            answer.starts_with("198.51.100.0 was released by claim default/web, which is gone")
        );
        assert!(answer.ends_with(advice), "{answer}");
        assert!(
            ledger
                .who("web")
                .starts_with("there is no claim default/web\n198.51.100.0 was released")
        );
        let described = ledger.prints("describe address 198.51.100.0");
        assert!(described.contains(advice), "{described}");
        let freed = ledger.prints(release);
        assert_eq!(
            freed,
            "198.51.100.0 is free for the next claim of class kept\n"
        );
        // The driver that made it takes it back into its range.
        let again = "198.51.100.0 is free already, in class kept\n";
        wait_for("the address to be back in the range", || {
            ledger.prints("release 198.51.100.0") == again
        });
    }
    assert_eq!(
        ledger.prints("release 192.0.2.5"),
        "192.0.2.5 is free already, in class pool\n"
    );
}

#[test]
fn an_address_can_be_recorded_anew_as_soon_as_nobody_has_it() {
    let ledger = Ledger::new();
    for ip in (1..6).map(|host| format!("192.0.2.{host}")) {
        ledger.prints(&format!("reserve {ip} --note printer"));
        ledger.prints(&format!("release {ip}"));
        ledger.prints(&format!("reserve {ip} --for web"));
    }
    let mut resting = class("resting", &["203.0.113.0/30"], "Delete");
    resting["spec"]["parameters"]["reuseAfter"] = json!("1h");
    ledger.create("ipaddressclasses", &resting);
    let ip = ledger.prints("claim short --class resting --wait");
    ledger.prints("release short");
    ledger.prints(&format!("reserve {} --note router", ip.trim()));
}

#[test]
fn a_parked_address_can_be_released_and_the_claim_keeps_its_own() {
    let ledger = Ledger::new();
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.0\n"
    );
    let uid =
        ledger.server.get("namespaces/default/ipaddressclaims/web")["metadata"]["uid"].clone();
    let second = serde_json::json!({
        "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress",
        "metadata": {"name": "ip-192-0-2-5"}, "spec": {"address": "192.0.2.5", "className": "pool",
            "claimRef": {"namespace": "default", "name": "web", "uid": uid}}
    });
    ledger.create("ipaddresses", &second);
    let parked = "192.0.2.5 is parked for claim default/web, which has another address\n";
    wait_for("it is parked", || {
        ledger.prints("who 192.0.2.5").starts_with(parked)
    });
    assert!(ledger.prints("who web").contains(parked));
    assert!(ledger.prints("describe claim web").contains("parked"));
    let freed = ledger.prints("release 192.0.2.5");
    assert_eq!(
        freed,
        "192.0.2.5 is free for the next claim of class pool\n"
    );
    assert_eq!(
        ledger.prints("claim api --class pool --wait"),
        "192.0.2.5\n"
    );
    assert_eq!(ledger.prints("claim web --class pool"), "192.0.2.0\n");
    // One that names the claim without its uid is parked, too.
    let mut third = second;
    third["metadata"]["name"] = "ip-192-0-2-6".into();
    third["spec"]["address"] = "192.0.2.6".into();
    third["spec"]["claimRef"]["uid"] = "".into();
    ledger.create("ipaddresses", &third);
    wait_for("it is shown as parked", || {
        let described = ledger.prints("describe claim web");
        let mut lines = described.lines();
        lines.any(|line| line.contains("ip-192-0-2-6") && line.contains("parked"))
    });
}

#[test]
fn a_rest_that_was_set_too_long_is_ended_by_a_release() {
    let ledger = Ledger::new();
    let mut rests = class("rests", &["10.0.0.1"], "Delete");
    rests["spec"]["parameters"]["reuseAfter"] = serde_json::json!("1000h");
    ledger.create("ipaddressclasses", &rests);
    ledger.prints("claim a --class rests --wait");
    ledger.prints("release a");
    wait_for("the address to rest", || {
        ledger.who("10.0.0.1").contains("rest")
    });
    let said = ledger.prints("release 10.0.0.1");
    assert_eq!(said, "10.0.0.1 is free, and rests no longer\n");
    assert_eq!(ledger.prints("claim b --class rests --wait"), "10.0.0.1\n");
}

#[test]
fn recording_an_address_that_rests_never_gives_it_to_a_claim_that_waits() {
    let ledger = Ledger::new();
    let mut rests = class("rests", &["10.0.0.1"], "Retain");
    rests["spec"]["parameters"]["reuseAfter"] = json!("1h");
    ledger.create("ipaddressclasses", &rests);
    ledger.prints("claim a --class rests --wait");
    ledger.run("claim waits --class rests");
    let released = ledger.prints("release a");
    let is_resting = || ledger.who("10.0.0.1").contains("rests until");
    wait_for("the address to rest", is_resting);
    let said = ledger.run("reserve 10.0.0.1 --note printer");
    assert!(said.err.contains("`exclude`") && is_resting(), "{said:?}");
    assert!(released.contains("rests for 1h"), "{released}");
    ledger.prints("release waits");
    ledger.prints("reserve 10.0.0.1 --note printer");
}

#[test]
fn a_slow_release_leaves_alone_who_has_the_address_by_then() {
    let ledger = Ledger::new();
    ledger.prints("claim a --class kept --wait");
    let path = api("namespaces/default/ipaddressclaims/a");
    let claim = || ledger.server.ask("GET", &path, None).unwrap().1;
    let finalize = |finalizers: &[&str]| {
        wait_for("the claim to be written", || {
            let mut claim = claim();
            claim["metadata"]["finalizers"] = json!(finalizers);
            ledger.server.ask("PUT", &path, Some(&claim)).unwrap().0 == 200
        });
    };
    finalize(&[CLAIM_PROTECTION, "example.org/slow"]);
    let url = format!("http://{}", ledger.server.address());
    let mut release = Command::new(binary())
        .args(["--server", &url, "release", "a"])
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let signal = |name: &str| {
        let kill = format!("kill -{name} {}", release.id());
        Command::new("sh").args(["-c", &kill]).status().unwrap()
    };
    wait_for("the deletion", || {
        claim()["metadata"]["deletionTimestamp"].is_string()
    });
    signal("STOP");
    finalize(&[CLAIM_PROTECTION]);
    wait_for("the printer to be recorded", || {
        ledger.run("reserve 198.51.100.0 --note printer").code == Some(0)
    });
    signal("CONT");
    assert!(release.wait().unwrap().success());
    assert!(ledger.who("198.51.100.0").contains("in use by printer"));
}

#[test]
fn a_claim_that_is_released_and_created_again_takes_no_address_from_its_service() {
    let ledger = Ledger::new();
    ledger.prints("claim web --class kept --wait");
    let service = json!({"metadata": {"name": "web",
        "annotations": {"local.sdn.cozystack.io/ip-address-claim": "web"}}});
    let services = "/api/v1/namespaces/default/services";
    ledger.server.ask("POST", services, Some(&service)).unwrap();
    let is_served = || ledger.who("198.51.100.0").contains("Service default/web");
    wait_for("the Service to have it", is_served);
    ledger.prints("release web");
    ledger.prints("claim web --class kept --wait");
    ledger.server.wait_until_at_rest().unwrap();
    assert!(is_served());
}

#[test]
fn what_an_earlier_claim_of_the_name_has_retained_is_not_released_with_a_later_one() {
    let ledger = Ledger::new();
    ledger.prints("claim web --class kept --wait");
    ledger.prints("delete claim web --wait");
    ledger.prints("claim web --class kept --wait");
    let released = ledger.prints("release web");
    assert!(!released.contains("198.51.100.0"), "{released}");
    let next = ledger.prints("claim other --class kept --wait");
    assert_eq!(next, "198.51.100.1\n");
}
