//! Which class an address comes from if nobody says so, and what becomes of the addresses of a deleted class.

use serde_json::{Value, json};

use ipledger_tests::program::{api, class, wait_for};

use crate::commands::Ledger;

fn default_class(name: &str, addresses: &[&str]) -> Value {
    let mut class = class(name, addresses, "Delete");
    class["metadata"]["annotations"] =
        json!({"ipaddressclass.local.sdn.cozystack.io/is-default-class": "true"});
    class
}

#[test]
fn a_claim_for_one_address_finds_the_class_that_has_it() {
    let ledger = Ledger::new();
    ledger.create(
        "ipaddressclasses",
        &default_class("office", &["10.0.0.0/29"]),
    );
    let said = ledger.run("claim a --address 198.51.100.3 --wait");
    assert_eq!(
        (said.out.as_str(), said.err.as_str()),
        ("198.51.100.3\n", "claim default/a created in class kept\n")
    );
    let again = ledger.run("claim a --address 198.51.100.3");
    assert_eq!(again.err, "claim default/a exists already\n");
    let nowhere = ledger.run("claim b --address 172.16.0.1");
    assert_eq!(nowhere.code, Some(2), "{nowhere:?}");
    assert!(
        nowhere.err.contains("no class") && nowhere.err.contains("kept, office, pool"),
        "{nowhere:?}"
    );
    assert_eq!(ledger.server.claims("default").len(), 1);
}

#[test]
fn an_address_is_moved_by_a_claim_that_waits_for_it() {
    let ledger = Ledger::new();
    ledger.create(
        "ipaddressclasses",
        &default_class("office", &["10.0.0.0/29"]),
    );
    for (class, ip) in [("pool", "192.0.2.0"), ("kept", "198.51.100.0")] {
        ledger.prints(&format!("claim old --class {class} --wait"));
        let taken = ledger.run(&format!("reserve {ip} --for new"));
        assert_eq!(taken.code, Some(4), "{taken:?}");
        let advice = format!("`ipledger claim new --address {ip}`, then `ipledger release old`");
        assert!(taken.err.contains(&advice), "{taken:?}");
        let waits = ledger.run(&format!("claim new --address {ip}"));
        assert!(waits.err.contains("held by claim old"), "{waits:?}");
        // It wants any address of the class, and has waited for it no shorter.
        ledger.prints("release old");
        let moved = ledger.prints(&format!("claim new --address {ip} --wait"));
        assert_eq!(moved, format!("{ip}\n"));
        ledger.prints("release new");
    }
}

#[test]
fn a_claim_without_a_class_is_told_which_one_it_gets_or_why_it_gets_none() {
    let ledger = Ledger::new();
    let none = ledger.run("claim web");
    assert_eq!(none.code, Some(2), "{none:?}");
    assert!(
        none.err.contains("--class") && none.err.contains("kept, pool"),
        "{none:?}"
    );
    ledger.create(
        "ipaddressclasses",
        &default_class("office", &["10.0.0.0/29"]),
    );
    let one = ledger.run("claim web --wait");
    assert_eq!(one.out, "10.0.0.0\n");
    assert_eq!(
        one.err,
        "claim default/web created in class office (the default)\n"
    );
    ledger.create("ipaddressclasses", &default_class("lan", &["10.0.1.0/29"]));
    let two = ledger.run("claim five");
    assert_eq!(two.code, Some(2), "{two:?}");
    for part in ["lan, office", "--class", "`ipledger edit class lan`"] {
        assert!(two.err.contains(part), "`{part}` is missing: {two:?}");
    }
    // What was refused is not in the way.
    assert_eq!(ledger.prints("claim five --class lan --wait"), "10.0.1.0\n");
    // What is reserved for a claim needs no class.
    ledger.prints("reserve 192.0.2.5 --for mail");
    assert_eq!(ledger.prints("claim mail --wait"), "192.0.2.5\n");
}

#[test]
fn whoever_deletes_a_class_is_told_what_claims_hold_of_it_and_that_is_given_back_later() {
    let ledger = Ledger::new();
    ledger.prints("claim a --class kept --wait");
    ledger.prints("claim b --class kept --wait");
    ledger.prints("claim c --class pool --wait");
    ledger.prints("reserve 198.51.100.5 --note printer");
    let deleted = ledger.run("delete class kept");
    assert_eq!(deleted.out, "ipaddressclass/kept deleted\n");
    assert_eq!(
        deleted.err,
        "warning: 2 addresses of class kept stay with their claims\n"
    );
    let released = ledger.prints("release a");
    assert_eq!(
        released,
        "claim default/a is deleted\n198.51.100.0 is given back; its class kept is deleted\n"
    );
    let released = ledger.prints("release 198.51.100.5");
    assert_eq!(
        released,
        "198.51.100.5 is given back; its class kept is deleted\n"
    );
    wait_for("no address is left behind", || {
        ledger
            .server
            .ask("GET", &api("ipaddresses/ip-198-51-100-0"), None)
            .unwrap()
            .0
            == 404
    });
    let deleted = ledger.run("delete class pool");
    assert!(
        deleted
            .err
            .contains("1 address of class pool stays with its claim"),
        "{deleted:?}"
    );
}

#[test]
fn patches_of_one_object_at_the_same_moment_all_pass() {
    let server = &Ledger::new().server;
    let path = &api("ipaddressclasses/pool");
    std::thread::scope(|scope| {
        for writer in 0..48 {
            scope.spawn(move || {
                for round in 0..4 {
                    let patch =
                        json!({"metadata": {"labels": {format!("l{writer}"): round.to_string()}}});
                    assert_eq!(server.ask("PATCH", path, Some(&patch)).unwrap().0, 200);
                }
            });
        }
    });
}
