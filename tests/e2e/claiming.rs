//! `claim` and `reserve`: who gets which address.

use std::collections::BTreeSet;
use std::sync::Mutex;

use serde_json::json;

use ipledger_tests::program::{api, class, wait_for};

use crate::commands::{Ledger, Said};

#[test]
fn a_claim_is_one_command_and_its_address_alone_stands_on_standard_output() {
    let ledger = Ledger::new();
    let first = ledger.run("claim web --class pool");
    assert_eq!(
        (first.code, first.out.as_str()),
        (Some(0), "192.0.2.0\n"),
        "{first:?}"
    );
    assert_eq!(first.err, "claim default/web created\n");
    let again = ledger.run("claim web --class pool");
    assert_eq!(again.out, first.out);
    assert_eq!(again.err, "claim default/web exists already\n");
    let this = ledger.prints("claim this --class pool --address 192.0.2.5");
    assert_eq!(this, "192.0.2.5\n");
    let other = ledger.run("claim web --class kept --family IPv6");
    assert_eq!(other.code, Some(4), "{other:?}");
    assert!(
        other
            .err
            .contains("exists already, for class pool and family IPv4")
            && other.err.contains("`ipledger release web`"),
        "{other:?}"
    );
    let json = ledger.prints("claim team-a/web --class pool --wait -o json");
    let json: serde_json::Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["object"], "ipaddressclaim/team-a/web");
    assert_eq!(json["addresses"], serde_json::json!(["192.0.2.1"]));
}

#[test]
fn a_claim_that_cannot_be_bound_says_why_and_is_waited_for_if_that_is_wanted() {
    let ledger = Ledger::new();
    let six = ledger.run("claim six --class pool --family ipv6");
    assert_eq!((six.code, six.out.as_str()), (Some(0), ""), "{six:?}");
    assert!(
        six.err
            .starts_with("claim default/six created; it waits: FamilyUnavailable: "),
        "{six:?}"
    );
    let waited = ledger.run("claim six --class pool --family 6 --wait --timeout 0");
    assert_eq!(waited.code, Some(6), "{waited:?}");
    assert!(
        waited.err.contains("`ipledger release six` gives it up"),
        "{waited:?}"
    );
    // It is bound as soon as the class has what it asks for.
    std::thread::scope(|scope| {
        let waiting = scope.spawn(|| ledger.run("claim six --class pool --family IPv6 --wait"));
        // The driver writes the status of the class meanwhile.
        wait_for("the class is changed", || {
            let mut pool = ledger.server.get("ipaddressclasses/pool");
            pool["spec"]["parameters"]["addresses"] =
                serde_json::json!(["192.0.2.0/29", "2001:db8::/64"]);
            let path = api("ipaddressclasses/pool");
            ledger.server.ask("PUT", &path, Some(&pool)).unwrap().0 == 200
        });
        let said = waiting.join().unwrap();
        assert_eq!(
            (said.code, said.out.as_str()),
            (Some(0), "2001:db8::\n"),
            "{said:?}"
        );
    });
}

#[test]
fn an_address_reserved_for_a_claim_that_has_one_is_that_of_the_next_claim() {
    let ledger = Ledger::new();
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.0\n"
    );
    let text =
        "192.0.2.5 is kept for the next claim default/web: this one has all that it asks for\n";
    assert_eq!(ledger.prints("reserve 192.0.2.5 --for web"), text);
    assert!(
        ledger
            .prints("describe claim web")
            .contains("kept for the next one")
    );
    ledger.prints("release web");
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.5\n"
    );
}

#[test]
fn an_address_that_a_claim_has_can_be_made_its_own_for_good() {
    let ledger = Ledger::new();
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.0\n"
    );
    ledger.prints("reserve 192.0.2.0 --for web");
    assert!(
        ledger
            .prints("release web")
            .contains("192.0.2.0 stays reserved")
    );
    assert_eq!(
        ledger.prints("claim other --class pool --wait"),
        "192.0.2.1\n"
    );
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.0\n"
    );
}

#[test]
fn a_claim_with_an_address_reserved_for_its_name_can_ask_for_another_one() {
    let ledger = Ledger::new();
    ledger.prints("reserve 192.0.2.5 --for mail");
    let other = ledger.prints("claim mail --address 192.0.2.6 --wait --timeout 20");
    assert_eq!(other, "192.0.2.6\n");
    ledger.prints("release mail");
    assert_eq!(ledger.prints("claim mail --wait"), "192.0.2.5\n");
}

#[test]
fn an_address_that_a_workload_uses_goes_to_nobody_however_it_came_into_the_ledger() {
    let ledger = Ledger::new();
    ledger.prints("reserve 192.0.2.5 --for web");
    ledger.prints("claim web --wait");
    // Who repeats the claim need not know that it was reserved.
    ledger.prints("claim web --address 192.0.2.5");
    let used_by = |workload: serde_json::Value| {
        let path = api("ipaddresses/ip-192-0-2-5/status");
        let status = json!({"status": {"associatedTo": workload}});
        let answer = ledger.server.ask("PATCH", &path, Some(&status)).unwrap();
        assert_eq!(answer.0, 200, "{answer:?}");
    };
    used_by(json!({"kind": "Pod", "namespace": "default", "name": "p"}));
    ledger.run("release web");
    ledger.run("release 192.0.2.5");
    let next = ledger.run("claim next --address 192.0.2.5");
    assert_ne!(next.out, "192.0.2.5\n", "{next:?}");
    used_by(json!(null));
    assert_eq!(
        ledger.prints("claim next --address 192.0.2.5 --wait"),
        "192.0.2.5\n"
    );
}

#[test]
fn what_is_in_use_outside_the_ledger_goes_to_no_claim() {
    let ledger = Ledger::new();
    let said = Said::of(
        &ledger
            .server
            .cli(&["reserve", "192.0.2.0", "--note", "printer, room 4"]),
    );
    assert_eq!(
        said.out, "192.0.2.0 is recorded as in use by printer, room 4\n",
        "{said:?}"
    );
    assert_eq!(ledger.prints("claim a --class pool --wait"), "192.0.2.1\n");
    let taken = ledger.run("reserve 192.0.2.0 --for b");
    assert_eq!(taken.code, Some(4));
    assert!(
        taken.err.contains("is in use by printer, room 4"),
        "{taken:?}"
    );
    assert!(
        ledger
            .who("192.0.2.0")
            .starts_with("192.0.2.0 is in use by printer, room 4")
    );
    let freed = ledger.prints("release 192.0.2.0");
    assert_eq!(
        freed,
        "192.0.2.0 is free for the next claim of class pool\n"
    );
    assert_eq!(ledger.prints("claim b --class pool --wait"), "192.0.2.0\n");
}

#[test]
fn a_router_that_its_class_leaves_out_is_never_on_offer() {
    let ledger = Ledger::new();
    let mut small = class("small", &["10.0.0.0/31"], "Delete");
    small["spec"]["parameters"]["exclude"] = serde_json::json!(["10.0.0.0"]);
    ledger.create("ipaddressclasses", &small);
    ledger.prints("reserve 10.0.0.0 --note router");
    let released = ledger.prints("release 10.0.0.0");
    assert_eq!(
        released,
        "10.0.0.0 is given to nobody: class small does not hand it out\n"
    );
    assert_eq!(ledger.prints("claim a --class small --wait"), "10.0.0.1\n");
    let none = ledger.run("claim b --class small --wait --timeout 1");
    assert_eq!(none.code, Some(6), "{none:?}");
}

#[test]
fn of_many_who_want_one_address_one_gets_it_and_the_others_are_told_who() {
    let ledger = Ledger::new();
    let reserve = |n: usize| ledger.run(&format!("reserve 192.0.2.3 --for c{n}"));
    let said: Vec<Said> = std::thread::scope(|scope| {
        let all: Vec<_> = (0..8).map(|n| scope.spawn(move || reserve(n))).collect();
        all.into_iter().map(|one| one.join().unwrap()).collect()
    });
    let winners: Vec<&Said> = said.iter().filter(|s| s.code == Some(0)).collect();
    assert_eq!(winners.len(), 1, "{said:?}");
    let winner = winners[0].out.trim().rsplit(' ').next().unwrap();
    for other in said.iter().filter(|s| s.code != Some(0)) {
        assert_eq!(other.code, Some(4), "{other:?}");
        assert!(
            other.err.contains(&format!("is kept for claim {winner}")),
            "{other:?}"
        );
    }
    // The same release, often at once.
    let release = || ledger.run("release 192.0.2.3");
    std::thread::scope(|scope| {
        let all: Vec<_> = (0..8).map(|_| scope.spawn(release)).collect();
        for one in all {
            let said = one.join().unwrap();
            assert_eq!(said.code, Some(0), "{said:?}");
        }
    });
    wait_for("it is free", || {
        ledger.who("192.0.2.3").contains("is free, in class pool")
    });
}

#[test]
fn claims_that_come_and_go_at_once_never_share_an_address() {
    let ledger = Ledger::new();
    let held = Mutex::new(BTreeSet::new());
    std::thread::scope(|scope| {
        for n in 0..4 {
            let (ledger, held) = (&ledger, &held);
            scope.spawn(move || {
                for _ in 0..5 {
                    let ip = ledger.prints(&format!("claim c{n} --class kept --wait"));
                    assert!(held.lock().unwrap().insert(ip.clone()), "{ip} is taken");
                    let who = ledger.prints(&format!("who {}", ip.trim()));
                    assert!(
                        who.contains(&format!("held by claim default/c{n} since")),
                        "{who}"
                    );
                    held.lock().unwrap().remove(&ip);
                    let released = ledger.prints(&format!("release c{n}"));
                    assert!(
                        released.contains(&format!("\n{} ", ip.trim())),
                        "{released}"
                    );
                }
            });
        }
    });
    let addresses = ledger.server.get("ipaddresses");
    for address in addresses["items"].as_array().unwrap() {
        assert!(address["spec"]["claimRef"].is_null(), "{address}");
    }
}

#[test]
fn a_reserved_address_is_that_of_its_claim_until_it_is_released_itself() {
    let ledger = Ledger::new();
    let reserved = "198.51.100.5 is reserved for claim default/mail";
    assert_eq!(
        ledger.prints("reserve 198.51.100.5 --for mail"),
        format!("{reserved}\n")
    );
    assert_eq!(
        ledger.prints("reserve 198.51.100.5 --for mail"),
        format!("{reserved} already\n")
    );
    assert!(
        ledger
            .who("198.51.100.5")
            .starts_with("198.51.100.5 is kept for claim default/mail")
    );
    for _ in 0..2 {
        assert_eq!(
            ledger.prints("claim mail --class kept --wait"),
            "198.51.100.5\n"
        );
        let released = ledger.prints("release mail");
        assert!(
            released.contains("198.51.100.5 stays reserved for claim default/mail; "),
            "{released}"
        );
    }
    ledger.prints("release 198.51.100.5");
    assert_eq!(
        ledger.who("198.51.100.5"),
        "198.51.100.5 is free, in class kept\n"
    );
}

#[test]
fn half_of_a_pair_that_is_reserved_for_its_claim_is_given_to_nobody_else() {
    let ledger = Ledger::new();
    let mut by_hand = class("by-hand", &[], "Retain");
    by_hand["spec"] = json!({"provisioner": "example.com/nobody"});
    let address = json!({"apiVersion": by_hand["apiVersion"], "kind": "IPAddress", "metadata": {"name": "ip-10-5-0-1"},
        "spec": {"address": "10.5.0.1", "className": "by-hand"}});
    for (path, object) in [("ipaddressclasses", by_hand), ("ipaddresses", address)] {
        let answer = ledger.server.ask("POST", &api(path), Some(&object));
        assert_eq!(answer.unwrap().0, 201);
    }
    ledger.prints("claim pair --class by-hand --family Dual");
    let holder =
        || ledger.server.get("ipaddresses/ip-10-5-0-1")["spec"]["claimRef"]["name"].clone();
    wait_for("the claim has one half", || holder() == "pair");
    ledger.prints("reserve 10.5.0.1 --for pair");
    let late = ledger.run("claim late --class by-hand --wait --timeout 2");
    assert_eq!((late.code, holder()), (Some(6), "pair".into()), "{late:?}");
}

#[test]
fn a_claim_can_be_repeated_after_its_class_is_deleted() {
    let ledger = Ledger::new();
    let first = ledger.prints("claim web --class pool --wait");
    ledger.prints("delete class pool");
    assert_eq!(ledger.prints("claim web --class pool --wait"), first);
    assert_eq!(ledger.run("claim other --class pool").code, Some(3));
}

#[test]
fn a_file_that_widens_a_class_gives_no_waiting_claim_what_it_records_as_in_use() {
    let ledger = Ledger::new();
    ledger.create("ipaddressclasses", &class("lab", &["10.0.0.1"], "Delete"));
    ledger.prints("claim first --class lab --wait");
    ledger.prints("claim waits --class lab");
    let wider = class("lab", &["10.0.0.1-10.0.0.99"], "Delete");
    let printers = (2..=80).rev().map(|n| {
        json!({"apiVersion": wider["apiVersion"], "kind": "IPAddress", "metadata": {"name": format!("ip-10-0-0-{n}")},
            "spec": {"address": format!("10.0.0.{n}"), "className": "lab", "inUseBy": "a printer"}})
    });
    let documents = [wider.clone()].into_iter().chain(printers);
    let text: String = documents.map(|one| format!("---\n{one}\n")).collect();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    ledger.prints(&format!("apply -f {}", file.path().display()));
    assert_eq!(
        ledger.prints("claim waits --class lab --wait"),
        "10.0.0.81\n"
    );
}

#[test]
fn the_events_of_a_claim_are_listed_in_the_order_in_which_they_happened() {
    let ledger = Ledger::new();
    // Their names are hashes, so some of these would be in order by chance.
    for n in 0..8 {
        ledger.prints(&format!("claim c{n} --class pool --wait"));
    }
    for n in 0..8 {
        ledger.prints(&format!("claim late{n} --class pool"));
        ledger.prints(&format!("release c{n}"));
        let described = || ledger.prints(&format!("describe claim late{n}"));
        let events = || {
            described()
                .split_once("Events:")
                .unwrap_or_default()
                .1
                .to_owned()
        };
        wait_for("it is told", || events().contains("Bound"));
        let events = events();
        assert!(
            events.find("PoolExhausted") < events.find("Bound"),
            "{events}"
        );
    }
}

#[test]
fn one_file_shrinks_a_class_within_a_pool_and_then_its_reservation() {
    let ledger = Ledger::new();
    let ipam = |kind: &str, spec: serde_json::Value| json!({"apiVersion": "ipam.local.sdn.cozystack.io/v1alpha1", "kind": kind, "metadata": {"name": "lab"}, "spec": spec});
    let reservation = |range| ipam("IPReservation", json!({"addresses": [range]}));
    let lab = |range| class("lab", &[range], "Delete");
    let pool = ipam("IPPool", json!({"cidr": "10.0.0.0/24"}));
    let (wide, narrow) = ("10.0.0.0/28", "10.0.0.0/29");
    let file = tempfile::NamedTempFile::new().unwrap();
    for documents in [
        vec![pool, reservation(wide), lab(wide)],
        vec![lab(narrow), reservation(narrow)],
    ] {
        let text: String = documents
            .iter()
            .map(|one| format!("---\n{one}\n"))
            .collect();
        std::fs::write(&file, text).unwrap();
        ledger.prints(&format!("apply -f {}", file.path().display()));
    }
}
