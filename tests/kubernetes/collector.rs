//! The collector of the chart releases what pods and nodes of a real cluster leave behind, and leaves alone what lives.

use std::process::Command;
use std::time::Duration;

use futures::StreamExt;
use ipledger_core::api::Kind;
use ipledger_core::store::{ListOptions, Store, StoreError, WatchFrom, WatchOptions};
use ipledger_tests::kubernetes::ADMIN;
use ipledger_tests::program::{Server, binary, free_port};
use serde_json::{Value, json};

use crate::cases;
use crate::chart;
use crate::cluster::{Cluster, TEAM, eventually, ipam};
use crate::components::{Election, Name, Pod};

cases![Alone:
    what_pods_and_nodes_leave_behind_comes_back_and_whoever_lives_keeps_his_addresses,
];

const MIGRATING: &str = "ipam.local.sdn.cozystack.io/migrating";

fn pod(cluster: &Cluster, name: &str, node: Option<&str>, status: &Value) {
    let mut pod = json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": TEAM},
        "spec": {"automountServiceAccountToken": false, "containers": [{"name": "c", "image": "none"}]}});
    if let Some(node) = node {
        pod["spec"]["nodeName"] = json!(node);
    }
    cluster.create(&pod);
    let status = json!({ "status": status }).to_string();
    let patch = [
        "patch",
        "pod",
        name,
        "-n",
        TEAM,
        "--subresource=status",
        "-p",
    ];
    cluster.ctl(&[&patch[..], &[&status]].concat());
}

fn delete(cluster: &Cluster, what: &[&str]) {
    cluster.ctl(&[&["delete", "--grace-period=0", "--force"], what].concat());
}

/// The handles that have addresses on a node, and whether it has a record.
fn held(cluster: &Cluster, node: &str) -> Option<Vec<String>> {
    let mut all = cluster.items("ipholder").into_iter();
    let found = all.find(|holder| holder["metadata"]["name"] == node)?;
    let all = found["spec"]["allocations"].as_object();
    Some(
        all.into_iter()
            .flatten()
            .map(|(name, _)| name.clone())
            .collect(),
    )
}

fn until_held(cluster: &Cluster, node: &str, handles: &[&str]) {
    eventually(&format!("{handles:?} have addresses on {node}"), || {
        held(cluster, node).unwrap_or_default() == handles
    });
}

/// KubeVirt is not there; this is what the collector needs of it.
fn define_machines(cluster: &Cluster) {
    let any = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    cluster.create(&json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "virtualmachineinstances.kubevirt.io"}, "spec": {
            "group": "kubevirt.io", "scope": "Namespaced",
            "names": {"kind": "VirtualMachineInstance", "plural": "virtualmachineinstances"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": any}}]}}));
    cluster.wait_until_served();
}

/// Defines virtual machines on the way.
async fn a_kind_that_was_not_served_has_to_be_listed_again(cluster: &Cluster) {
    let (store, kind) = (
        cluster.store(Duration::from_secs(30)).await,
        Kind::VirtualMachineInstance,
    );
    let nothing = store.list(kind, &ListOptions::default()).await.unwrap();
    define_machines(cluster);
    let path = "/apis/kubevirt.io/v1/virtualmachineinstances";
    eventually("they are served", || {
        cluster
            .ask("GET", path, None)
            .is_ok_and(|(code, _)| code == 200)
    });
    let from = WatchOptions::all(WatchFrom::After(nothing.revision));
    let first = store.watch(kind, &from).await.unwrap().next().await;
    let Some(Err(StoreError::Expired { reason })) = first else {
        panic!("the watch goes on: {first:?}");
    };
    assert!(reason.contains("was not served"), "{reason}");
}

async fn what_pods_and_nodes_leave_behind_comes_back_and_whoever_lives_keeps_his_addresses(
    cluster: Cluster,
) {
    chart::install_with(&cluster, &["crds.install=false", "agent.enabled=true"]);
    a_kind_that_was_not_served_has_to_be_listed_again(&cluster).await;
    cluster.ctl(&["create", "serviceaccount", "default", "-n", TEAM]);
    for node in ["n1", "n2"] {
        cluster.create(&json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": node}}));
    }
    for (name, cidr) in [("four", "10.9.0.0/24"), ("six", "fd00:9::/112")] {
        cluster.create(&ipam("IPPool", name, json!({ "cidr": cidr })));
    }
    cluster.create(&ipam(
        "IPAMConfig",
        "default",
        json!({"leakGraceSeconds": 3}),
    ));

    let port = free_port();
    let mut agent = Command::new(binary());
    agent.args([
        "agent",
        "--all-nodes",
        "--listen",
        &format!("127.0.0.1:{port}"),
    ]);
    agent.arg("--kubeconfig").arg(cluster.kubeconfig(ADMIN));
    let agent = Server::launch(agent, port);
    let assign = |handle: &str, node: &str, more: &[&str]| {
        let words = ["ipam", "assign", handle, "--node", node];
        let output = agent.cli(&[&words[..], more].concat());
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8(output.stdout).unwrap();
        text.split('/').next().unwrap().to_owned()
    };
    let team = format!("--attr=namespace={TEAM}");
    let web = assign(
        "web",
        "n1",
        &["--ipv4=1", "--ipv6=1", "--attr=pod=web", &team],
    );
    assign("evicted", "n1", &["--attr=pod=evicted", &team]);
    assign("db", "n2", &["--attr=pod=db-0", &team]);
    let machine = assign("machine", "n2", &["--attr=vm=machine", &team]);
    assign("vxlan", "n2", &["--attr=type=tunnel"]);
    let running = json!({"phase": "Running"});
    pod(&cluster, "other", Some("n1"), &running);
    // Of its two addresses it shows one.
    let shown = json!({"phase": "Running", "podIP": web, "podIPs": [{"ip": web}]});
    pod(&cluster, "web", Some("n1"), &shown);
    pod(
        &cluster,
        "evicted",
        Some("n1"),
        &json!({"phase": "Failed", "reason": "Evicted"}),
    );
    pod(&cluster, "db-0", Some("n2"), &running);
    cluster.create(
        &json!({"apiVersion": "kubevirt.io/v1", "kind": "VirtualMachineInstance",
        "metadata": {"name": "machine", "namespace": TEAM}, "spec": {},
        "status": {"phase": "Running", "nodeName": "n2", "interfaces": [{"ipAddress": machine}]}}),
    );

    let collector = Pod::of(&cluster, Name::Collector, Election::Lease("3s")).start();
    collector.assert_probed();
    until_held(&cluster, "n1", &["web"]);
    eventually("no leak is left", || {
        let (code, leaks) = collector.ask("/ipam/v1/leaks");
        code == 200 && leaks["leaks"] == json!([])
    });
    assert_eq!(held(&cluster, "n2").unwrap(), ["db", "machine", "vxlan"]);
    let who = collector.prints(&["who", &web]);
    assert!(
        who.contains("web on node n1; it stays: a workload shows"),
        "{who}"
    );

    // The next pod of that name waits for a node, and has no address yet.
    delete(&cluster, &["node", "n2"]);
    delete(&cluster, &["pod", "db-0", "-n", TEAM]);
    pod(&cluster, "db-0", None, &json!({"phase": "Pending"}));
    until_held(&cluster, "n2", &["machine", "vxlan"]);
    // An agent has no collector, and finds out by itself who lives.
    let refused = agent.cli(&["ipam", "release", "--node", "n2"]);
    let why = String::from_utf8_lossy(&refused.stderr);
    assert!(why.contains("machine still live"), "{refused:?}");
    delete(&cluster, &["virtualmachineinstance", "machine", "-n", TEAM]);
    eventually("nothing is left of the node", || {
        held(&cluster, "n2").is_none() && !cluster.ctl(&["get", "ipblock"]).contains("n2")
    });

    delete(&cluster, &["pod", "web", "-n", TEAM]);
    until_held(&cluster, "n1", &[]);
    let said = || cluster.ctl(&["get", "events", "-A"]);
    eventually("it is told on nodes and pools", || {
        let said = said();
        let told = |about: &str| {
            said.lines()
                .any(|l| l.contains("AddressesCollected") && l.contains(about))
        };
        told("node/n1") && told("ippool/four")
    });
    let released = r#"ipam_allocations_gc_reclamations{ippool="six",node="n1"} "#;
    eventually("it is counted", || {
        collector.metric(released).as_deref() == Some("1")
    });
    assert!(collector.stop().success());

    // All of this happens while no collector runs, so that the next one starts with empty caches.
    let node = |name: &str, labels: Value| {
        let metadata = json!({"name": name, "labels": labels});
        cluster.create(&json!({"apiVersion": "v1", "kind": "Node", "metadata": metadata}));
    };
    let small = json!({"cidr": "10.10.0.0/24", "blockSize": 31, "mode": "Manual"});
    cluster.create(&ipam("IPPool", "small", small));
    node("moving", json!({MIGRATING: "true"}));
    node("shrinking", json!({}));
    for node in ["moving", "shrinking"] {
        assign("six", node, &["--pool=small", "--ipv4=6"]);
        let released = agent.cli(&["ipam", "release", "six", "--node", node]);
        assert!(released.status.success(), "{released:?}");
    }
    let gone: Vec<String> = (0..8).map(|n| format!("gone-{n}")).collect();
    for name in &gone {
        node(name, json!({"gone": "soon"}));
        assign("dead", name, &["--pool=small", "--attr=pod=dead", &team]);
    }
    assign(
        "unknown",
        &gone[0],
        &["--pool=small", "--attr=type=appliance"],
    );
    delete(&cluster, &["node", "--selector=gone"]);
    assign("other", "n1", &["--attr=pod=other", &team]);

    let collector = Pod::of(&cluster, Name::Collector, Election::Lease("3s")).start();
    let blocks = |node: &str| {
        let all = cluster.items("ipblock").into_iter();
        all.filter(|block| block["spec"]["holder"] == node).count()
    };
    until_held(&cluster, &gone[0], &["unknown"]);
    eventually("the node that cannot be cleaned stops no other", || {
        gone[1..].iter().all(|node| blocks(node) == 0)
    });
    eventually("empty blocks go, but for one", || blocks("shrinking") == 1);
    assert_eq!(blocks("moving"), 3);
    cluster.ctl(&["label", "node", "moving", &format!("{MIGRATING}-")]);
    eventually("the migration is over", || blocks("moving") == 1);
    assert_eq!(held(&cluster, "n1").unwrap(), ["other"]);

    // The last pod of its node has had many sandboxes. Their addresses go together.
    for n in 0..10 {
        assign(&format!("sandbox-{n}"), "n1", &["--attr=pod=other", &team]);
    }
    let writes = || {
        let is_write =
            |request: &str| request.starts_with("update") && request.contains("ipholders");
        let all = cluster.audit().into_iter();
        all.filter(|answer| answer.account.ends_with("-collector") && is_write(&answer.request))
            .count()
    };
    let before = writes();
    delete(&cluster, &["pod", "other", "-n", TEAM]);
    until_held(&cluster, "n1", &[]);
    eventually("the audit log has it", || writes() > before);
    assert!(writes() - before < 5, "{before}, then {}", writes());
    assert!(collector.stop().success());
    cluster.assert_nothing_was_denied();
}
