//! The agents of two nodes assign addresses of blocks, each as the pod that the chart gives it on its node. Where no
//! address is left for one, the other lends; beside that neither writes what is the other's.

use std::process::Command;

use ipledger_tests::kubernetes::ADMIN;
use ipledger_tests::program::{Server, binary, free_port};
use serde_json::{Value, json};

use crate::cases;
use crate::chart::{self, RELEASE, SYSTEM};
use crate::cluster::{Cluster, eventually, ipam};
use crate::node::{self, Secrets, User};

cases![Alone:
    agents_assign_borrow_and_come_back_with_what_they_had,
    an_agent_writes_what_belongs_to_its_node_alone,
];

const ENABLED: [&str; 2] = ["crds.install=false", "agent.enabled=true"];

/// The pod of the agent on a node, which the API server knows.
struct Pod {
    spec: Value,
    node: String,
    token: String,
}

impl Pod {
    /// There is nobody to place it: it is created where it is to run.
    fn on(cluster: &Cluster, node: &str) -> Pod {
        let object = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": node}});
        cluster.create(&object);
        let mut pod =
            chart::rendered(cluster, "DaemonSet", "agent", &ENABLED)["spec"]["template"].take();
        let name = format!("agent-{node}");
        pod["apiVersion"] = json!("v1");
        pod["kind"] = json!("Pod");
        pod["metadata"]["name"] = json!(name);
        pod["metadata"]["namespace"] = json!(SYSTEM);
        pod["spec"]["nodeName"] = json!(node);
        cluster.create(&pod);
        let account = format!("{RELEASE}-agent");
        let token = ["create", "token", &account, "-n", SYSTEM];
        let bound = ["--bound-object-kind=Pod", "--bound-object-name", &name];
        let token = cluster.ctl(&[&token[..], &bound].concat());
        Pod {
            spec: pod["spec"].take(),
            node: node.to_owned(),
            token: token.trim().to_owned(),
        }
    }

    /// Starts its program and waits until that is ready.
    fn start(&self, cluster: &Cluster) -> Agent {
        let port = free_port();
        let (command, secrets) = self.command(cluster, port);
        Agent {
            server: Server::launch(command, port),
            _secrets: secrets,
        }
    }

    fn command(&self, cluster: &Cluster, port: u16) -> (Command, Secrets) {
        let number = |name: &str| {
            let number = self.spec["securityContext"][name].as_u64().unwrap();
            u32::try_from(number).unwrap()
        };
        let user = User {
            id: number("runAsUser"),
            group: number("runAsGroup"),
        };
        let secrets = Secrets::of(SYSTEM, &self.token, cluster.authority(), user);
        let environment = [
            ("KUBERNETES_SERVICE_HOST", "127.0.0.1".to_owned()),
            ("KUBERNETES_SERVICE_PORT", cluster.port().to_string()),
        ];
        let environment = environment.map(|(name, value)| (name.to_owned(), value));
        let mut command = node::container(user, &secrets, &environment);
        let container = &self.spec["containers"][0];
        let of_node = &container["env"][1];
        assert_eq!(of_node["name"], "NODE_NAME");
        assert_eq!(
            of_node["valueFrom"]["fieldRef"]["fieldPath"],
            "spec.nodeName"
        );
        for argument in container["args"].as_array().unwrap() {
            let argument = argument.as_str().unwrap();
            let argument = argument.replace("$(NODE_NAME)", &self.node);
            command.arg(argument.replace(":7440", &format!(":{port}")));
        }
        (command, secrets)
    }
}

/// A process of the pod; it is killed with this.
struct Agent {
    server: Server,
    _secrets: Secrets,
}

impl Agent {
    /// Runs `ipledger ipam` against it: the exit code, and what it printed.
    fn runs(&self, words: &str) -> (Option<i32>, String) {
        let words: Vec<&str> = ["ipam"].into_iter().chain(words.split(' ')).collect();
        let output = self.server.cli(&words);
        let said = [output.stdout, output.stderr].concat();
        (
            output.status.code(),
            String::from_utf8_lossy(&said).into_owned(),
        )
    }

    fn prints(&self, words: &str) -> String {
        let (code, said) = self.runs(words);
        assert_eq!(code, Some(0), "{words}: {said}");
        said
    }
}

fn record(cluster: &Cluster, node: &str) -> Value {
    cluster.get("ipholder", node)
}

/// The chart with its agents, and a pool of two blocks with 16 addresses each.
fn install(cluster: &Cluster) {
    chart::install_with(cluster, &ENABLED);
    cluster.create(&ipam(
        "IPPool",
        "pods",
        json!({"cidr": "10.9.0.0/27", "blockSize": 28}),
    ));
}

async fn agents_assign_borrow_and_come_back_with_what_they_had(cluster: Cluster) {
    install(&cluster);
    let [one, two] = ["n1", "n2"].map(|node| Pod::on(&cluster, node));
    let (agent, other) = (one.start(&cluster), two.start(&cluster));
    let web = agent.prints("assign web --attr pod=web-0");
    assert!(
        web.starts_with("10.9.0.") && web.ends_with("/27\n"),
        "{web}"
    );
    assert_ne!(other.prints("assign web --node n2"), web);
    let (code, said) = agent.runs("assign x --node n2");
    assert!(
        code == Some(2) && said.contains("ask the one on node n2"),
        "{said}"
    );
    let (code, said) = agent.runs("release web --node n2");
    assert!(
        code == Some(2) && said.contains("ask the one on node n2"),
        "{said}"
    );

    // Its block has 15 addresses left.
    agent.prints("assign many --ipv4 15");
    let borrowed = agent.prints("assign guest");
    let lent = record(&cluster, "n2")["spec"]["lent"].take();
    let ip = lent[0]["ip"].as_str().unwrap();
    assert_eq!(
        (&lent[0]["to"], borrowed),
        (&json!("n1"), format!("{ip}/27\n"))
    );
    assert!(agent.prints("routes").contains(&format!("{ip}/32 n1\n")));
    agent.prints("check");

    // Whoever comes back asks again for what it had.
    agent.server.kill();
    let agent = one.start(&cluster);
    assert_eq!(agent.prints("assign web --attr pod=web-0"), web);
    assert_eq!(agent.prints("assign guest"), format!("{ip}/27\n"));

    assert_eq!(
        agent.prints("release guest"),
        format!("{ip} is given back\n")
    );
    eventually("what is not needed goes back to its node", || {
        record(&cluster, "n2")["spec"]["lent"].is_null()
    });
    agent.prints("release many");
    assert!(agent.prints("show").contains("pods"));
    // The server keeps one owner for the whole record, and not one for each address in it.
    let owners = [
        "get",
        "ipholder",
        "n1",
        "--show-managed-fields",
        "-o",
        "json",
    ];
    let owners: Value = serde_json::from_str(&cluster.ctl(&owners)).unwrap();
    let owned = &owners["metadata"]["managedFields"][0]["fieldsV1"];
    assert_eq!(owned, &json!({"f:spec": {}}), "{owners}");
    for agent in [agent, other] {
        let said = agent.server.printed();
        assert!(agent.server.stop().success(), "{said}");
    }
    // Its agent is gone with it. Somebody who may work for any node gives back what it had.
    cluster.ctl(&["delete", "node", "n2"]);
    let port = free_port();
    let mut command = Command::new(binary());
    command.args([
        "agent",
        "--node",
        "n2",
        "--listen",
        &format!("127.0.0.1:{port}"),
    ]);
    command.arg("--kubeconfig").arg(cluster.kubeconfig(ADMIN));
    let server = Server::launch(command, port);
    let words = ["ipam", "release", "--node", "n2"];
    assert_eq!(server.cli(&words).stdout, b"1 addresses are given back\n");
    eventually("nothing is left of it", || {
        !cluster.ctl(&["get", "ipholder,ipblock"]).contains("n2")
    });

    cluster.assert_nothing_was_denied();
    let asked = cluster.audit().into_iter();
    let mut asked = asked.filter(|answer| answer.account == format!("{RELEASE}-agent"));
    assert!(asked.all(
        |answer| !answer.request.starts_with("watch") || !answer.request.contains("ipholders")
    ));
}

async fn an_agent_writes_what_belongs_to_its_node_alone(cluster: Cluster) {
    install(&cluster);
    let block = |last: u8, holder: &str| {
        let spec = json!({"cidr": format!("10.9.0.{last}/28"), "holder": holder,
            "pool": {"name": "pods", "uid": "u"}});
        ipam("IPBlock", &format!("10-9-0-{last}-28"), spec)
    };
    let holder = |name: &str, spec: Value| ipam("IPHolder", name, spec);
    let lent = |to: &str| json!({"ip": "10.9.0.20", "to": to, "uid": "u/1"});
    let theirs = json!({"sequence": 1, "lent": [lent("n3")],
        "blocks": [{"cidr": "10.9.0.16/28", "uid": "u", "pool": "pods"}],
        "allocations": {"web": {"sequence": 1, "since": "2026-12-01T10:00:00Z", "ips": ["10.9.0.17"]}}});
    let with = |field: &str, value: Value| {
        let mut spec = theirs.clone();
        spec["sequence"] = json!(2);
        spec[field] = value;
        holder("n2", spec)
    };
    let mut owned = with("freed", json!([]));
    owned["metadata"]["finalizers"] = json!(["example.org/mine"]);
    for object in [holder("n2", theirs.clone()), block(16, "n2")] {
        cluster.create(&object);
    }
    let bound = Pod::on(&cluster, "n1").token;
    let unbound = cluster.ctl(&["create", "token", &format!("{RELEASE}-agent"), "-n", SYSTEM]);
    let tries = |token: &str, verb: &str, object: &Value| {
        let how = [verb, "--dry-run=server", "--token", token.trim()];
        cluster.send(&how, object)
    };
    eventually("the policies are in force", || {
        !tries(&unbound, "create", &holder("n1", json!({"sequence": 0}))).0
    });
    let loans = json!([lent("n3"), {"ip": "10.9.0.21", "to": "n1", "uid": "u/2"}]);
    for (verb, object, taken) in [
        ("create", holder("n1", json!({"sequence": 0})), true),
        ("create", holder("n3", json!({"sequence": 0})), false),
        ("create", block(0, "n1"), true),
        ("create", block(0, "n2"), false),
        ("delete", block(16, "n2"), false),
        ("delete", holder("n2", theirs.clone()), false),
        ("replace", with("lent", loans), true),
        ("replace", with("freed", json!(["10.9.0.22"])), true),
        ("replace", with("lent", json!([])), false),
        ("replace", with("blocks", json!([])), false),
        ("replace", with("allocations", json!({})), false),
        (
            "replace",
            with(
                "lent",
                json!([lent("n3"), {"ip": "127.0.0.1", "to": "n1", "uid": "u/2"}]),
            ),
            false,
        ),
        ("replace", with("sequence", json!(0)), false),
        ("replace", with("sequence", json!(i64::MAX)), false),
        ("replace", owned, false),
    ] {
        let (done, said) = tries(&bound, verb, &object);
        let right = done == taken && (taken || said.contains("may only borrow from"));
        assert!(right, "{verb} {object}: {said}");
    }
    eventually("an administrator cannot delete a block by a slip", || {
        let (_, said) = cluster.send(&["delete", "--dry-run=server"], &block(16, "n2"));
        said.contains("it goes by itself")
    });
}
