//! How long Services wait until MetalLB takes traffic for them: with an address of a claim, and with one that was written by
//! hand, in turn on the same cluster. `IPLEDGER_SERVICES="100 500 1"` says how many come at 10 a second, how many at once, and how often.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use futures::{StreamExt, future, stream};
use ipledger_core::api::{Kind, Object};
use ipledger_core::store::{Store, WatchEvent, WatchFrom, WatchOptions};
use serde_json::json;

use crate::cases;
use crate::cluster::{Cluster, TEAM, claim, eventually};
use crate::services::{CLAIM, PINS, Site};

cases![Alone: how_long_a_service_waits_for_the_address_of_a_claim_is_measured];

/// Between two Services that do not come at once.
const PACE: Duration = Duration::from_millis(100);
/// Who sends Services that come at once.
const CALLERS: usize = 16;

async fn how_long_a_service_waits_for_the_address_of_a_claim_is_measured(cluster: Cluster) {
    let sizes = std::env::var("IPLEDGER_SERVICES").unwrap_or_else(|_| "20 30 1".to_owned());
    let sizes: Vec<usize> = sizes.split(' ').map(|size| size.parse().unwrap()).collect();
    let site = Site::prepare(cluster);
    site.define("public", &["10.32.0.0/16"]);
    site.cluster.create(
        &json!({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool",
        "metadata": {"name": "by-hand", "namespace": "metallb-system"},
        "spec": {"addresses": ["10.33.0.0/16"], "autoAssign": false}}),
    );
    let store = site.cluster.store(Duration::from_secs(30)).await;

    println!("services              by   p50 ms   p99 ms    last ms");
    let mut next = 0;
    for (how, count, pace) in [
        ("10 a second", sizes[0], PACE),
        ("at once", sizes[1], Duration::ZERO),
    ] {
        for round in 0..sizes[2] {
            for by in ["hand", "claim"] {
                let numbers = next..next + count;
                next += count;
                let name = |number: usize| format!("s{number}");
                if by == "claim" {
                    bind(&site, &numbers.clone().map(name).collect::<Vec<_>>());
                }
                let services = numbers.map(|number| {
                    let annotation = match by {
                        "claim" => (CLAIM, name(number)),
                        _ => (PINS, format!("10.33.{}.{}", number / 250, number % 250 + 1)),
                    };
                    service(&name(number), annotation)
                });
                let waited = serve(&*store, services.collect(), pace).await;
                assert_eq!(waited.len(), count);
                let at = |percent: usize| waited[(count - 1) * percent / 100].as_millis();
                let (median, late, last) = (at(50), at(99), at(100));
                println!("{count:5} {how:>11} {round} {by:>6} {median:8} {late:8} {last:10}");
            }
        }
    }
    site.finish();
}

/// Creates claims, and waits until all are bound.
fn bind(site: &Site, names: &[String]) {
    for name in names {
        site.cluster
            .create(&claim(name, json!({"className": "public"})));
    }
    for name in names {
        eventually("the claim is bound", || {
            site.cluster.get("ipaddrclaim", name)["status"]["phase"] == "Bound"
        });
    }
}

fn service(name: &str, (key, value): (&str, String)) -> Object {
    let service = json!({"apiVersion": "v1", "kind": "Service",
        "metadata": {"name": name, "namespace": TEAM, "annotations": {key: value}},
        "spec": {"type": "LoadBalancer", "allocateLoadBalancerNodePorts": false, "ports": [{"port": 80}]}});
    Object::from_value(service).unwrap()
}

/// Creates Services; how long each had to wait, the shortest first.
async fn serve(store: &dyn Store, services: Vec<Object>, pace: Duration) -> Vec<Duration> {
    let names: BTreeSet<String> = services.iter().map(|s| s.metadata.name.clone()).collect();
    let options = WatchOptions::all(WatchFrom::Start);
    let watch = store.watch(Kind::Service, &options).await.unwrap();
    let begun = Instant::now();
    let callers = if pace.is_zero() { CALLERS } else { names.len() };
    let create = stream::iter(services.into_iter().zip(0..)).map(|(service, number)| async move {
        tokio::time::sleep_until((begun + pace * number).into()).await;
        let sent = Instant::now();
        let service = store.create(service).await.unwrap();
        (service.metadata.name.clone(), sent)
    });
    let create = create.buffer_unordered(callers).collect::<BTreeMap<_, _>>();
    let mut served = BTreeMap::new();
    let listen = async {
        let mut events = watch;
        while served.len() < names.len() {
            let event = events.next().await.unwrap().unwrap();
            if let WatchEvent::Applied(service) = event {
                let ingress = &service.to_value()["status"]["loadBalancer"]["ingress"];
                let name = &service.metadata.name;
                if names.contains(name) && ingress.is_array() {
                    served.entry(name.clone()).or_insert_with(Instant::now);
                }
            }
        }
    };
    let (sent, ()) = future::join(create, listen).await;
    let waited = sent.iter().map(|(name, sent)| served[name] - *sent);
    let mut waited: Vec<Duration> = waited.collect();
    waited.sort();
    waited
}
