//! Controllers that are written for no store in particular work on each.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ipledger_core::api::names::ADDRESS_PROTECTION;
use ipledger_core::api::{Key, Kind, Object};
use ipledger_core::runtime::{
    Controller, ControllerOptions, EachObject, Executor, Informer, LogEvents, Planner, Progress,
};
use ipledger_core::store::Store;
use ipledger_drivers::association::{Association, CLAIM, Pin};
use serde_json::{Value, json};

use crate::backend::Ledger;
use crate::case::{cases, soon};
use crate::make::*;
use crate::sketches::{ADDRESSES, Announcer, Collector, WANTED};
use crate::wrapped::RealClock;

cases![
    a_collector_deletes_the_blocks_of_nodes_that_are_gone_and_no_others,
    a_driver_keeps_the_addresses_of_its_claim_on_a_service,
    an_address_moves_from_one_service_to_the_next,
];

/// Lets a controller work while this is done.
async fn beside(planner: impl Planner, store: &Arc<dyn Store>, acts: impl Future) {
    let (clock, progress) = (Arc::new(RealClock(Instant::now())), Progress::new());
    let executor = Executor::new(
        planner,
        store.clone(),
        clock.clone(),
        progress.clone(),
        Arc::new(LogEvents),
    );
    let controller = Controller::new(
        "sketch",
        store.clone(),
        Arc::new(executor),
        clock.clone(),
        progress.clone(),
        ControllerOptions::default(),
    );
    let informer = Informer::new(store.clone(), clock, progress, vec![controller.clone()]);
    tokio::select! {
        ended = informer.during(controller.run(std::future::pending())) => panic!("{ended:?}"),
        _ = acts => {}
    }
}

async fn until(what: &str, holds: impl AsyncFn() -> bool) {
    soon(what, async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;
}

fn node(name: &str) -> Object {
    from(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}))
}

/// The block of the node of this name.
fn block(node: &str) -> Object {
    from(json!({
        "apiVersion": "ipam.local.sdn.cozystack.io/v1alpha1", "kind": "IPBlock",
        "metadata": {"name": node},
        "spec": {"cidr": "10.0.0.0/26", "pool": {"name": "pods", "uid": "1"}, "holder": node},
    }))
}

async fn a_collector_deletes_the_blocks_of_nodes_that_are_gone_and_no_others(l: Ledger) {
    let store = &l.store;
    let [stays, goes, gone] = ["stays", "goes", "gone"].map(|n| Key::cluster(Kind::IPBlock, n));
    for name in ["stays", "goes"] {
        create(&**store, node(name)).await;
    }
    for name in ["stays", "goes", "gone"] {
        create(&**store, block(name)).await;
    }
    beside(EachObject::new(Collector), store, async {
        until("the block of nobody goes", async || {
            is_absent(&**store, &gone).await
        })
        .await;
        assert!(!is_absent(&**store, &goes).await);
        delete(&**store, &Key::cluster(Kind::Node, "goes")).await;
        until("the block goes with its node", async || {
            is_absent(&**store, &goes).await
        })
        .await;
        assert!(!is_absent(&**store, &stays).await);
    })
    .await;
    // The next case may be given the same API server.
    delete(&**store, &Key::cluster(Kind::Node, "stays")).await;
}

async fn a_driver_keeps_the_addresses_of_its_claim_on_a_service(l: Ledger) {
    let store = &l.store;
    let web = Key {
        kind: Kind::Service,
        namespace: TEAM.to_owned(),
        name: "web".to_owned(),
    };
    let service = json!({
        "apiVersion": "v1", "kind": "Service",
        "metadata": {"name": "web", "namespace": TEAM, "annotations": {WANTED: "web"}},
        "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]},
    });
    create(&**store, from(service)).await;
    let told = async || {
        let service = latest(&**store, &web).await;
        service.metadata.annotation(ADDRESSES).map(str::to_owned)
    };
    let bind = async |status: Value| {
        let claim = latest(&**store, &key("web")).await;
        update_status(&**store, claim.field("status", status)).await;
    };
    beside(EachObject::new(Announcer), store, async {
        create(&**store, claim("web")).await;
        bind(json!({"phase": "Bound", "addressText": "192.0.2.1"})).await;
        let first = Some("192.0.2.1".to_owned());
        until("the service is told", async || told().await == first).await;
        delete(&**store, &key("web")).await;
        until("nothing is told any more", async || told().await.is_none()).await;
    })
    .await;
    delete(&**store, &web).await;
}

/// The test plays the core.
async fn an_address_moves_from_one_service_to_the_next(l: Ledger) {
    let store = &l.store;
    let service = |name: &str| Key {
        kind: Kind::Service,
        namespace: TEAM.to_owned(),
        name: name.to_owned(),
    };
    let ask = async |name: &str| {
        let service = json!({
            "apiVersion": "v1", "kind": "Service",
            "metadata": {"name": name, "namespace": TEAM, "annotations": {CLAIM: "web"}},
            "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]},
        });
        create(&**store, from(service)).await;
    };
    let address = Key::address("ip-192-0-2-1");
    let pinned = async |name: &str| {
        let service = latest(&**store, &service(name)).await;
        service.metadata.annotation("metallb.io/loadBalancerIPs") == Some("192.0.2.1")
    };
    let is_of = async |name: Option<&str>| {
        let address = latest(&**store, &address).await;
        address.to_value()["status"]["associatedTo"]["name"].as_str() == name
    };
    let claim = create(&**store, claim("web")).await;
    let held = json!({
        "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress",
        "metadata": {"name": address.name},
        "spec": {"address": "192.0.2.1", "className": "public",
            "claimRef": {"namespace": TEAM, "name": "web", "uid": claim.metadata.uid}},
    });
    create(&**store, from(held)).await;
    let status =
        json!({"phase": "Bound", "addresses": [{"name": address.name, "address": "192.0.2.1"}]});
    update_status(&**store, claim.field("status", status)).await;
    let driver = Association::new(Pin::named("metallb").unwrap());
    beside(driver, store, async {
        ask("first").await;
        until("it is pinned", async || pinned("first").await).await;
        assert!(is_of(Some("first")).await);
        ask("second").await;
        delete(&**store, &service("first")).await;
        until("it moves", async || pinned("second").await).await;
        assert!(is_of(Some("second")).await);
        delete(&**store, &service("second")).await;
        until("nobody has it", async || is_of(None).await).await;
        delete(&**store, &key("web")).await;
        // Our own API protects an address that is created for a claim.
        update(
            &**store,
            latest(&**store, &address).await.release(ADDRESS_PROTECTION),
        )
        .await;
        delete(&**store, &address).await;
        until("it goes", async || is_absent(&**store, &address).await).await;
    })
    .await;
}
