//! One address belongs to claims or to one pool, never to both.

use ipledger_core::api::Object;
use ipledger_core::store::Store;
use serde_json::{Value, json};

use crate::{CLASSES, Server, class};

const IPAM: &str = "ipam.local.sdn.cozystack.io/v1alpha1";
const RANGE: &str = "10.0.0.10-10.0.0.20";

fn object(kind: &str, name: &str, spec: Value) -> Value {
    json!({"apiVersion": IPAM, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn path(rest: &str) -> String {
    format!("/apis/{IPAM}/{rest}")
}

fn class_in_the_pool() -> Value {
    let mut class = class("c");
    class["spec"] =
        json!({"provisioner": ipledger_drivers::range::NAME, "parameters": {"addresses": [RANGE]}});
    class
}

async fn reserve(server: &Server, name: &str) {
    let reservation = object("IPReservation", name, json!({"addresses": [RANGE]}));
    server.made(&path("ipreservations"), &reservation).await;
}

async fn with_a_reservation() -> Server {
    let server = Server::new();
    let pool = object("IPPool", "p", json!({"cidr": "10.0.0.0/24"}));
    server.made(&path("ippools"), &pool).await;
    reserve(&server, "r").await;
    server
}

#[tokio::test]
async fn a_class_gets_no_reserved_address_that_a_workload_still_holds() {
    let server = with_a_reservation().await;
    let held = json!({"sequence": 1, "since": "2026-12-01T10:00:00Z", "ips": ["10.0.0.12"]});
    let record = object(
        "IPHolder",
        "n1",
        json!({"allocations": {"web": held}, "freed": ["127.0.0.1"]}),
    );
    let record = Object::from_value(record).unwrap();
    server.store.create(record).await.unwrap();
    let answer = server.post(CLASSES, &class_in_the_pool()).await;
    let said = answer.refused(422, "Invalid");
    assert!(said.contains("IPHolder n1 has 10.0.0.12"), "{said}");
}

#[tokio::test]
async fn the_last_reservation_between_a_class_and_a_pool_stays() {
    let server = with_a_reservation().await;
    server.made(CLASSES, &class_in_the_pool()).await;
    let one = path("ipreservations/r");
    let smaller = json!({"spec": {"addresses": ["10.0.0.11-10.0.0.20"]}});
    server.patch(&one, &smaller).await.refused(422, "Invalid");
    server.delete(&one).await.refused(422, "Invalid");
    reserve(&server, "second").await;
    assert_eq!(server.delete(&one).await.code, 200);
    server.delete(&path("ippools/p")).await;
    assert_eq!(
        server.delete(&path("ipreservations/second")).await.code,
        200
    );
}

#[tokio::test]
async fn a_block_is_not_moved_to_another_node() {
    let server = Server::new();
    let spec = json!({"cidr": "10.0.0.0/29", "holder": "n1", "pool": {"name": "p", "uid": "u"}});
    let block = object("IPBlock", "10-0-0-0-29", spec);
    server.made(&path("ipblocks"), &block).await;
    let moved = json!({"spec": {"holder": "n3"}});
    let answer = server.patch(&path("ipblocks/10-0-0-0-29"), &moved).await;
    answer.refused(422, "Invalid");
}

#[tokio::test]
async fn the_check_names_objects_that_another_server_has_let_in_and_that_cannot_be_used() {
    let server = Server::new();
    for (kind, spec) in [
        ("IPHolder", json!({"lent": ["banana"]})),
        (
            "IPPool",
            json!({"cidr": "10.0.0.0/24", "nodeSelector": "a/b/c=d"}),
        ),
        ("IPReservation", json!({"addresses": ["10.0.0.9-10.0.0.3"]})),
    ] {
        let odd = Object::from_value(object(kind, "odd", spec)).unwrap();
        server.store.create(odd).await.unwrap();
        let problems = server.get("/ipam/v1/usage").await.body["problems"].to_string();
        assert!(problems.contains(&format!("{kind} odd")), "{problems}");
    }
}

#[tokio::test]
async fn a_pool_over_another_one_is_refused() {
    let server = with_a_reservation().await;
    let wide = object("IPPool", "wide", json!({"cidr": "10.0.0.0/16"}));
    let answer = server.post(&path("ippools"), &wide).await;
    assert!(answer.refused(422, "Invalid").contains("IPPool p has"));
}

#[tokio::test]
async fn the_check_finds_an_overlap_that_another_server_has_let_in() {
    let server = with_a_reservation().await;
    server.delete(&path("ipreservations/r")).await;
    let class = Object::from_value(class_in_the_pool()).unwrap();
    server.store.create(class).await.unwrap();
    let problems = server.get("/ipam/v1/usage").await.body["problems"].to_string();
    assert!(
        problems.contains("class c and a pool hand out the same addresses: IPPool p"),
        "{problems}"
    );
}

#[tokio::test]
async fn a_reservation_that_is_being_deleted_covers_nothing() {
    let server = with_a_reservation().await;
    server.made(CLASSES, &class_in_the_pool()).await;
    reserve(&server, "second").await;
    let held = json!({"metadata": {"finalizers": ["example.com/x"]}});
    server.patch(&path("ipreservations/r"), &held).await;
    assert_eq!(server.delete(&path("ipreservations/r")).await.code, 200);
    let last = server.delete(&path("ipreservations/second")).await;
    last.refused(422, "Invalid");
}

#[tokio::test]
async fn a_class_gets_no_address_that_rests() {
    let server = with_a_reservation().await;
    let rest = json!({"ip": "10.0.0.12", "handle": "web", "releasedAt": "2026-12-01T10:00:00Z"});
    let record = object("IPHolder", "n1", json!({"cooling": [rest]}));
    let record = Object::from_value(record).unwrap();
    server.store.create(record).await.unwrap();
    let answer = server.post(CLASSES, &class_in_the_pool()).await;
    answer.refused(422, "Invalid");
}

#[tokio::test]
async fn a_class_gets_no_address_of_a_workload_whose_pool_is_gone() {
    let server = Server::new();
    let held = json!({"sequence": 1, "since": "2026-12-01T10:00:00Z", "ips": ["10.0.0.12"]});
    let record = object("IPHolder", "n1", json!({"allocations": {"web": held}}));
    let record = Object::from_value(record).unwrap();
    server.store.create(record).await.unwrap();
    let answer = server.post(CLASSES, &class_in_the_pool()).await;
    let said = answer.refused(422, "Invalid");
    assert!(said.contains("IPHolder n1 has 10.0.0.12"), "{said}");
}
