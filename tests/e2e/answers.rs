//! What the commands answer: who has an address, and what was typed wrong.

use std::collections::BTreeSet;

use tempfile::tempdir;

use ipledger_tests::program::{class, wait_for};

use crate::commands::Ledger;

#[test]
fn who_answers_for_every_address_and_every_claim() {
    let ledger = Ledger::new();
    let both = class("both", &["198.51.100.0/30", "203.0.113.0/24"], "Retain");
    ledger.create("ipaddressclasses", &both);
    let mut router = class("router", &["10.0.0.0/24"], "Delete");
    router["spec"]["parameters"]["exclude"] = serde_json::json!(["10.0.0.1"]);
    ledger.create("ipaddressclasses", &router);
    ledger.prints("claim web --class pool --wait");
    for (what, answer) in [
        ("192.0.2.0", "192.0.2.0 is held by claim default/web since "),
        ("web", "claim default/web has 192.0.2.0 since "),
        ("192.0.2.7", "192.0.2.7 is free, in class pool\n"),
        (
            "198.51.100.1",
            "198.51.100.1 is free, in classes both, kept\n",
        ),
        (
            "10.0.0.1",
            "10.0.0.1 is given to nobody: class router leaves it out\n",
        ),
        ("172.16.0.1", "172.16.0.1 is not in any class\n"),
    ] {
        let said = ledger.prints(&format!("who {what}"));
        assert!(said.starts_with(answer), "{what}: {said}");
    }
}

#[test]
fn a_name_that_looks_like_an_address_is_told_apart() {
    let ledger = Ledger::new();
    ledger.prints("claim claim/ip-192-0-2-5 --class pool --wait");
    let both = ledger.prints("who ip-192-0-2-5");
    assert!(both.starts_with("192.0.2.5 is free"), "{both}");
    assert!(
        both.contains("\nclaim default/ip-192-0-2-5 has 192.0.2.0 since "),
        "{both}"
    );
    let unclear = ledger.run("release ip-192-0-2-5");
    assert_eq!(unclear.code, Some(2));
    assert!(
        unclear
            .err
            .contains("write address/192.0.2.5 or claim/ip-192-0-2-5"),
        "{unclear:?}"
    );
    ledger.prints("release claim/ip-192-0-2-5");
    assert!(
        ledger
            .prints("release ip-192-0-2-5")
            .contains("free already")
    );
}

#[test]
fn what_is_typed_wrong_is_named_with_what_to_write_instead() {
    let ledger = Ledger::new();
    assert_eq!(
        ledger.prints("claim web --class pool --wait"),
        "192.0.2.0\n"
    );
    for (words, code, parts) in [
        ("claim", 2, vec!["<NAME>"]),
        ("claim Web", 2, vec!["`Web`", "lower-case"]),
        (
            "claim 192.0.2.1",
            2,
            vec!["`ipledger claim NAME --address 192.0.2.1`"],
        ),
        (
            "claim a --class poole",
            3,
            vec!["`poole`", "did you mean `pool`?"],
        ),
        (
            "claim a --class zzzzz",
            3,
            vec!["`zzzzz`", "there are kept, pool"],
        ),
        (
            "claim a --family IPv5",
            2,
            vec!["IPv5", "IPv4, IPv6 or Dual"],
        ),
        (
            "claim a --address 192.0.2.007",
            2,
            vec!["192.0.2.007", "leading zero"],
        ),
        ("claim a --address ::ffff:192.0.2.1", 2, vec!["IPv4-mapped"]),
        (
            "claim a --address 2001:db8::1 --family 4",
            2,
            vec!["2001:db8::1", "leave --family out"],
        ),
        ("claim a --timeout 5", 2, vec!["--wait"]),
        ("release", 2, vec!["<CLAIM|IP>"]),
        (
            "release nobody",
            3,
            vec!["claim default/nobody", "`ipledger get claims -n default`"],
        ),
        (
            "release web -n team-a",
            3,
            vec!["claim team-a/web", "there is claim default/web"],
        ),
        (
            "release 192.0.2.0",
            4,
            vec!["held by claim default/web", "`ipledger release web`"],
        ),
        ("release 10.0.0.1", 3, vec!["10.0.0.1 is in no class"]),
        ("release 192.0.2", 2, vec!["\"192.0.2\" is not an address"]),
        ("release class/pool", 2, vec!["`class/pool` is neither"]),
        ("reserve web", 2, vec!["web", "is not an address"]),
        (
            "reserve 192.0.2.0 --for api",
            4,
            vec!["held by claim default/web", "`ipledger release web`"],
        ),
        ("reserve 192.0.2.0", 4, vec!["held by claim default/web"]),
        ("reserve 192.0.2.1 --for a --note b", 2, vec!["--note"]),
        (
            "reserve 192.0.2.1 --for 192.0.2.9",
            2,
            vec!["write the name of a claim"],
        ),
        ("reserve 192.0.2.1 --note ", 2, vec!["the note is empty"]),
        (
            "reserve 192.0.2.0 --class kept --for web",
            4,
            vec!["in class pool, not in kept"],
        ),
        (
            "reserve 10.0.0.1",
            2,
            vec!["10.0.0.1", "--class", "kept, pool"],
        ),
        ("who", 2, vec!["<IP|CLAIM>"]),
        ("who nobody", 3, vec!["claim default/nobody"]),
        ("who 192.0.2.300", 2, vec!["192.0.2.300"]),
        ("who 192.0.2.0/24", 2, vec!["prefix"]),
    ] {
        let said = ledger.run(words);
        assert_eq!(said.code, Some(code), "{words}: {said:?}");
        assert_eq!(said.out, "", "{words}");
        for part in parts {
            assert!(
                said.err.contains(part),
                "{words}: `{part}` is missing in {}",
                said.err
            );
        }
    }
    assert_eq!(
        ledger.server.claims("default").len(),
        1,
        "nothing was created"
    );
    assert_eq!(
        ledger.server.get("ipaddresses")["items"]
            .as_array()
            .unwrap()
            .len(),
        1
    );
}

/// Whoever keeps what `get` prints as a copy has his ledger back with it.

#[test]
fn what_a_ledger_has_printed_makes_the_same_bindings_in_another_one() {
    let old = Ledger::new();
    for name in ["a", "b", "c"] {
        old.prints(&format!("claim {name} --class kept --wait"));
    }
    old.prints("release b");
    old.prints("claim d --class pool --wait");
    let bound = |ledger: &Ledger| ledger.prints("get claims -o json");
    let bound = |ledger: &Ledger| -> BTreeSet<(String, String)> {
        let claims: serde_json::Value = serde_json::from_str(&bound(ledger)).unwrap();
        let claims = claims["items"].as_array().unwrap().iter();
        let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().to_owned();
        let pair = |claim: &serde_json::Value| {
            (
                text(&claim["metadata"]["name"]),
                text(&claim["status"]["addressText"]),
            )
        };
        claims.map(pair).collect()
    };
    let folder = tempdir().unwrap();
    let file = folder.path().join("all.yaml");
    let parts = [
        "get classes -o yaml",
        "get addresses -o yaml",
        "get claims -o yaml",
    ];
    std::fs::write(&file, parts.map(|part| old.prints(part)).join("---\n")).unwrap();
    let new = Ledger::new();
    new.prints(&format!("apply -f {}", file.display()));
    wait_for("the claims to be bound as they were", || {
        bound(&new) == bound(&old)
    });
}
