//! Claims that wait for an address, and what becomes of them when one is free.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tempfile::tempdir;

use ipledger_tests::program::{Claim, Server, api, binary, claim, class, serve, wait_for};

use crate::commands::Ledger;

const CLAIMS: &str = "namespaces/default/ipaddressclaims";

/// How long a claim may wait beside a free address. It takes milliseconds.
const SOON: Duration = Duration::from_secs(30);

fn create(server: &Server, path: &str, object: &Value) {
    let answer = server.ask("POST", &api(path), Some(object)).unwrap();
    assert_eq!(answer.0, 201, "{answer:?}");
}

fn delete(server: &Server, name: &str) {
    let path = api(&format!("{CLAIMS}/{name}"));
    let answer = server.ask("DELETE", &path, None).unwrap();
    assert_eq!(answer.0, 200, "{answer:?}");
}

/// A claim waits; its class gets an address, which somebody edits at the same moment, while claims come
/// and go whose names sort behind the one that waits.
fn hustle(server: &Server, n: usize) {
    let (own, ip) = (format!("c-{n}"), format!("192.0.2.{n}"));
    let mut by_hand = class(&own, &[], "Retain");
    by_hand["spec"] = json!({"provisioner": "example.com/none"});
    create(server, "ipaddressclasses", &by_hand);
    create(server, CLAIMS, &claim(&format!("waits-{n}"), &own));
    wait_for("it waits", || {
        let path = format!("{CLAIMS}/waits-{n}");
        server.get(&path)["status"]["phase"] == "Pending"
    });
    let address = json!({
        "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress",
        "metadata": {"name": format!("ip-192-0-2-{n}")},
        "spec": {"address": ip, "className": own, "reclaimPolicy": "Retain"}
    });
    let path = api(&format!("ipaddresses/ip-192-0-2-{n}"));
    let over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for edit in 0.. {
                let labels = json!({"metadata": {"labels": {"edit": edit.to_string()}}});
                let answer = server.ask("PATCH", &path, Some(&labels)).unwrap();
                assert!(matches!(answer.0, 200 | 404 | 409), "{answer:?}");
                if over.load(SeqCst) {
                    break;
                }
            }
        });
        scope.spawn(|| create(server, "ipaddresses", &address));
        for passer in 0..5 {
            let name = format!("z-{n}-{passer}");
            create(server, CLAIMS, &claim(&name, &own));
            delete(server, &name);
        }
        over.store(true, SeqCst);
    });
}

#[test]
fn a_claim_that_waits_gets_the_address_that_passers_by_and_editors_fight_over() {
    const TRIES: usize = 60;
    let dir = tempdir().unwrap();
    let server = Server::start(&dir.path().join("l.db"), &[]);
    (0..TRIES).for_each(|n| hustle(&server, n));
    let start = Instant::now();
    loop {
        free_what_is_released(&server);
        let claims = server.claims("default");
        let waiting = claims.iter().filter(|c| c.phase != "Bound").count();
        if waiting == 0 && claims.len() == TRIES {
            break;
        }
        assert!(
            start.elapsed() < SOON,
            "{waiting} of {TRIES} claims still wait beside their free address: {claims:#?}\n{:#}",
            server.get("ipaddresses")
        );
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// As an admin does: what a passer-by had is for anybody again.
fn free_what_is_released(server: &Server) {
    let addresses = server.get("ipaddresses");
    for address in addresses["items"].as_array().unwrap() {
        if address["status"]["phase"] == "Released" {
            let metadata = &address["metadata"];
            let path = api(&format!(
                "ipaddresses/{}",
                metadata["name"].as_str().unwrap()
            ));
            let free = json!({"metadata": {"resourceVersion": metadata["resourceVersion"]},
                              "spec": {"claimRef": null}});
            let answer = server.ask("PATCH", &path, Some(&free)).unwrap();
            assert!(matches!(answer.0, 200 | 409), "{answer:?}");
        }
    }
}

/// How many writes core and driver make in all when a claim gives back what it holds, for which 150 claims
/// wait. The class has one address of each family, and a holder of each of these families.
fn writes_of_a_release(waiting: &str, holders: &[&str]) -> u64 {
    const WAITING: usize = 150;
    let dir = tempdir().unwrap();
    let server = Server::start(&dir.path().join("l.db"), &[]);
    let addresses = ["192.0.2.1", "2001:db8::1"];
    create(
        &server,
        "ipaddressclasses",
        &class("c", &addresses, "Delete"),
    );
    let ask = |name: &str, family: &str| {
        let mut claim = claim(name, "c");
        claim["spec"]["family"] = json!(family);
        create(&server, CLAIMS, &claim);
    };
    let count = |is: &dyn Fn(&Claim) -> bool| {
        let claims = server.claims("default");
        claims.iter().filter(|c| is(c)).count()
    };
    for (n, family) in holders.iter().enumerate() {
        ask(&format!("holder-{n}"), family);
    }
    wait_for("all addresses are held", || {
        count(&|c| c.phase == "Bound") == holders.len()
    });
    (0..WAITING).for_each(|n| ask(&format!("waits-{n:03}"), waiting));
    wait_for("all others wait", || {
        count(&|c| c.reason == "PoolExhausted") == WAITING
    });
    server.wait_until_at_rest().unwrap();
    let before = server.writes();
    delete(&server, "holder-0");
    wait_for("it is gone", || count(&|c| c.name == "holder-0") == 0);
    server.wait_until_at_rest().unwrap();
    // The deletion itself is the tenant's.
    server.writes() - before - 1
}

#[test]
fn a_release_costs_as_many_writes_as_one_claim_needs_however_many_wait() {
    let writes = [
        writes_of_a_release("IPv4", &["IPv4"]),
        // Half of what they wait for, which helps nobody.
        writes_of_a_release("Dual", &["IPv4", "IPv6"]),
        // Two addresses at once.
        writes_of_a_release("Dual", &["Dual"]).div_ceil(2),
    ];
    assert!(writes.iter().all(|w| *w <= 12), "{writes:?}");
}

#[test]
fn wait_ends_with_the_change_that_it_waits_for_or_says_what_is_missing() {
    let ledger = Ledger::new();
    assert_eq!(ledger.run("wait claim web").code, Some(3));
    assert_eq!(ledger.run("wait claim web --for bound").code, Some(2));
    assert_eq!(
        ledger.run("wait claim web --for create --timeout 0").code,
        Some(6)
    );
    ledger.create("namespaces/default/ipaddressclaims", &claim("web", "late"));
    ledger.prints("wait claim/web --for condition=bound=false");
    let late = ledger.run("wait claim web --timeout 100ms");
    assert_eq!(late.code, Some(6));
    assert!(late.err.contains("ClassNotFound"), "{late:?}");
    std::thread::scope(|scope| {
        scope.spawn(|| ledger.prints("wait claim web --for delete"));
        ledger.create("ipaddressclasses", &class("late", &["10.0.0.1"], "Retain"));
        assert_eq!(
            ledger.prints("wait claim web"),
            "ipaddressclaim/default/web condition met\n"
        );
        ledger.prints("delete claim web");
    });
    ledger.prints("wait address 10.0.0.1 --for phase=Released");
}

#[test]
fn a_command_that_waits_for_an_address_outlasts_a_restart_of_the_server() {
    let folder = tempdir().unwrap();
    let file = folder.path().join("l.db");
    let server = Server::start(&file, &[]);
    create(
        &server,
        "ipaddressclasses",
        &class("one", &["192.0.2.1"], "Delete"),
    );
    assert!(
        server
            .cli(&["claim", "first", "--class=one", "--wait"])
            .status
            .success()
    );
    let mut waiter = Command::new(binary())
        .args(["claim", "second", "--class=one", "--wait", "--timeout=120"])
        .env("IPLEDGER_SERVER", &server.url)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = BufReader::new(waiter.stderr.take().unwrap()).lines();
    assert!(said.any(|line| line.unwrap().contains("waits")));
    let port = server.port();
    server.kill();
    std::thread::sleep(Duration::from_millis(300));
    let mut again = serve(port);
    again.arg("--db").arg(&file);
    let server = Server::launch(again, port);
    server.cli(&["release", "first"]);
    assert_eq!(waiter.wait_with_output().unwrap().stdout, b"192.0.2.1\n");
}
