//! The provider driver of the chart, with its own account and under the policies. What it does at a provider that fails is in
//! `tests/providers`.

use std::sync::Arc;

use ipledger_drivers::provider::{AWS, INTERFACE};
use ipledger_tests::moto::{Account, CREDENTIALS, Moto};
use serde_json::{Value, json};

use crate::cluster::{Cluster, TEAM, claim, class, eventually};
use crate::components::{Election, Name, Pod};
use crate::services::CLAIM;
use crate::{cases, chart};

cases![Alone: the_chart_gives_an_elastic_ip_to_an_interface_and_a_load_balancer_and_releases_it];

const ALLOCATIONS: &str = "service.beta.kubernetes.io/aws-load-balancer-eip-allocations";

fn service(name: &str, type_: &str, annotations: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "spec": {"type": type_, "ports": [{"port": 80}]},
        "metadata": {"name": name, "namespace": TEAM, "annotations": annotations}})
}

async fn the_chart_gives_an_elastic_ip_to_an_interface_and_a_load_balancer_and_releases_it(
    cluster: Cluster,
) {
    let aws = Account::open(Arc::new(Moto::start()));
    let url = format!("provider.url={}", aws.url);
    let values = [
        "crds.install=false",
        "drivers.association.enabled=true",
        "drivers.provider.enabled=true",
        "loadBalancer.pin=aws",
        "provider.clusterId=one",
        "provider.region=eu-central-1",
        &url,
    ];
    chart::install_with(&cluster, &values);
    let pod = |name, election| Pod::with_values(&cluster, name, election, &values);
    let _others = [Name::Core, Name::Association].map(|name| pod(name, Election::None).start());
    let driver = pod(Name::Provider, Election::Lease("15s")).with_variables(&CREDENTIALS);
    let _replicas = [driver.start(), driver.start()];
    cluster.until_claims_are_taken();
    cluster.create(&class(
        "public",
        json!({"provisioner": AWS.name, "reclaimPolicy": "Delete"}),
    ));
    cluster.create(&claim("web", json!({"className": "public"})));
    cluster.wait_bound(TEAM, &["web"]);
    let [id] = aws.ids().try_into().unwrap();

    let interface = aws.interface(&format!("one/{TEAM}"));
    cluster.create(&service(
        "vm",
        "ClusterIP",
        &json!({CLAIM: "web", INTERFACE: interface}),
    ));
    eventually("it is attached", || {
        aws.field(&id, "networkInterfaceId") == interface
    });
    let balanced = service("nlb", "LoadBalancer", &json!({CLAIM: "web"}));
    eventually("a Service begins as one that gets no load balancer", || {
        let (_, made) = cluster.send(&["create", "--dry-run=server", "-o", "json"], &balanced);
        made.contains("waiting-for-ipledger")
    });
    cluster.create(&balanced);
    cluster.ctl(&["delete", "service", "vm", "-n", TEAM]);
    eventually("it has moved", || {
        cluster.get("services", "nlb")["metadata"]["annotations"][ALLOCATIONS] == id
            && aws.field(&id, "networkInterfaceId").is_empty()
    });
    cluster.ctl(&["delete", "service/nlb", "ipaddrclaim/web", "-n", TEAM]);
    eventually("it is released", || {
        aws.ids().is_empty() && cluster.items("ipaddr").is_empty()
    });
    cluster.assert_nothing_was_denied();
}
