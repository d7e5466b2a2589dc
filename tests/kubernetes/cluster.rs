//! An API server that serves our definitions, as they are checked in.

use std::io::Write as _;
use std::ops::{Deref, DerefMut};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ipledger_core::api::Kind;
use ipledger_store_kube::{KubeStore, Options};
use ipledger_tests::kubernetes::{ADMIN, Answer, Kubernetes, succeed};
use ipledger_tests::program::PATIENCE;
use serde_json::{Value, json};

use crate::chart::SYSTEM;

const DEFINITIONS: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../deploy/chart/ipledger/files/crds.yaml"
);
pub(crate) const TEAM: &str = "team-a";

pub(crate) struct Cluster {
    server: Kubernetes,
    /// Of so many answers a case has seen that they deny what it had taken away.
    meant: usize,
}

impl Deref for Cluster {
    type Target = Kubernetes;

    fn deref(&self) -> &Kubernetes {
        &self.server
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Kubernetes {
        &mut self.server
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.assert_nothing_was_denied();
        }
    }
}

impl Cluster {
    pub(crate) fn start() -> Cluster {
        let cluster = Cluster::bare();
        cluster.define();
        cluster
    }

    /// One that does not know our kinds.
    pub(crate) fn bare() -> Cluster {
        let cluster = Cluster {
            server: Kubernetes::start().expect("it is built"),
            meant: 0,
        };
        let team = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": TEAM}});
        cluster.create(&team);
        cluster
    }

    pub(crate) fn define(&self) {
        self.apply(&std::fs::read_to_string(DEFINITIONS).unwrap());
        self.wait_until_served();
    }

    /// Our definitions as the server has them, by name.
    pub(crate) fn definitions(&self) -> Vec<(String, Value)> {
        let list: Value = serde_json::from_str(&self.ctl(&["get", "crd", "-o", "json"])).unwrap();
        let all = list["items"].as_array().unwrap().iter();
        let all = all.map(|d| {
            (
                d["metadata"]["name"].as_str().unwrap().to_owned(),
                d.clone(),
            )
        });
        let all: Vec<_> = all.collect();
        assert_eq!(all.len(), 8);
        all
    }

    pub(crate) async fn store(&self, patience: Duration) -> Arc<KubeStore> {
        self.store_of(ADMIN, patience).await
    }

    /// As this user; a call may take so long.
    pub(crate) async fn store_of(&self, user: &str, patience: Duration) -> Arc<KubeStore> {
        let options = Options {
            request_timeout: patience,
            ..Options::default()
        };
        let cluster = ipledger_store_kube::Cluster {
            kubeconfig: Some(self.kubeconfig(user)),
            context: None,
        };
        let config = cluster.config().await.unwrap();
        Arc::new(KubeStore::open(config, options).unwrap())
    }

    /// `kubectl` that must succeed; what it printed.
    pub(crate) fn ctl(&self, arguments: &[&str]) -> String {
        succeed(&mut self.kubectl(arguments))
    }

    /// No component of the chart has tried what its account may not. (kubectl has, where a case tries it
    /// on purpose with the token of one.)
    pub(crate) fn assert_nothing_was_denied(&self) {
        let answers = self.audit_after(self.meant).into_iter();
        let denied: Vec<Answer> = answers.filter(is_denied_to_us).collect();
        assert!(denied.is_empty(), "{denied:#?}");
    }

    /// What was denied until now was denied on purpose.
    pub(crate) fn denials_were_meant(&mut self) {
        self.meant = self.audit_length();
    }

    /// Creates an object, which must be taken.
    pub(crate) fn create(&self, object: &Value) {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let kind = Kind::find(&text(&object["apiVersion"]), &text(&object["kind"]));
        let Some(kind) = kind else {
            let (taken, said) = self.send(&["create"], object);
            return assert!(taken, "{said}");
        };
        let namespace = object["metadata"]["namespace"].as_str();
        let path = path(kind, namespace.unwrap_or("default"));
        let path = format!("{path}?fieldValidation=Strict");
        let (code, said) = self.ask("POST", &path, Some(object)).unwrap();
        assert_eq!(code, 201, "{said}");
    }

    /// A new token of a service account.
    pub(crate) fn token(&self, namespace: &str, account: &str) -> String {
        let path = format!("/api/v1/namespaces/{namespace}/serviceaccounts/{account}/token");
        let (code, said) = self.ask("POST", &path, Some(&json!({}))).unwrap();
        assert_eq!(code, 201, "{said}");
        said["status"]["token"].as_str().unwrap().to_owned()
    }

    /// All objects of a kind.
    pub(crate) fn items(&self, kind: &str) -> Vec<Value> {
        let mut list = match Kind::find_resource(kind) {
            Some(kind) => {
                let path = format!("{}/{}", kind.api_path(), kind.plural());
                self.ask("GET", &path, None).unwrap().1
            }
            None => serde_json::from_str(&self.ctl(&["get", kind, "-A", "-o", "json"])).unwrap(),
        };
        match list["items"].take() {
            Value::Array(items) => items,
            _ => panic!("{list}"),
        }
    }

    /// An object of a kind, which must be there; of the namespace [`TEAM`] if the kind has any.
    pub(crate) fn get(&self, kind: &str, name: &str) -> Value {
        let known = Kind::find_resource(kind).expect("a kind of ours");
        let path = format!("{}/{name}", path(known, TEAM));
        let (code, object) = self.ask("GET", &path, None).unwrap();
        assert_eq!(code, 200, "{object}");
        object
    }

    /// An API server refuses claims until it has found the kind that a policy of the chart reads.
    pub(crate) fn until_claims_are_taken(&self) {
        let probe = claim("probe", json!({"className": "public"}));
        let path = format!("{}?dryRun=All", path(Kind::IPAddressClaim, TEAM));
        eventually("claims are taken", || {
            self.ask("POST", &path, Some(&probe))
                .is_ok_and(|(code, _)| code == 201)
        });
    }

    /// Waits until these claims of a namespace are bound.
    pub(crate) fn wait_bound(&self, namespace: &str, names: &[&str]) {
        eventually("the claims are bound", || {
            let claims = self.items("ipaddrclaim");
            let bound = claims.iter().filter(|claim| {
                let name = claim["metadata"]["name"].as_str().unwrap();
                claim["metadata"]["namespace"] == namespace
                    && names.contains(&name)
                    && claim["status"]["phase"] == "Bound"
            });
            bound.count() == names.len()
        });
    }

    /// Sends an object to kubectl, which may fail: whether it did not, and what it said.
    pub(crate) fn send(&self, arguments: &[&str], object: &Value) -> (bool, String) {
        self.send_text(arguments, &object.to_string())
    }

    /// Sends manifests to kubectl, as [`Cluster::send`].
    pub(crate) fn send_text(&self, arguments: &[&str], manifests: &str) -> (bool, String) {
        let mut child = self
            .kubectl(arguments)
            .args(["-f", "-"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut input = child.stdin.take().unwrap();
        input.write_all(manifests.as_bytes()).unwrap();
        drop(input);
        let output = child.wait_with_output().unwrap();
        let said = [output.stdout, output.stderr].concat();
        (
            output.status.success(),
            String::from_utf8_lossy(&said).into_owned(),
        )
    }
}

/// Where the objects of a kind are, those of a namespace if it has any.
pub(crate) fn path(kind: Kind, namespace: &str) -> String {
    let (start, plural) = (kind.api_path(), kind.plural());
    match kind.namespaced() {
        true => format!("{start}/namespaces/{namespace}/{plural}"),
        false => format!("{start}/{plural}"),
    }
}

fn is_denied_to_us(answer: &Answer) -> bool {
    let program = answer.program.as_str();
    answer.is_denial() && !program.starts_with("kubectl") && program != "test"
}

/// Waits until it holds.
pub(crate) fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let end = Instant::now() + PATIENCE;
    while !holds() {
        assert!(Instant::now() < end, "{what}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

pub(crate) fn claim(name: &str, spec: Value) -> Value {
    object(
        "IPAddressClaim",
        json!({"name": name, "namespace": TEAM}),
        spec,
    )
}

pub(crate) fn address(name: &str, spec: Value) -> Value {
    object("IPAddress", json!({"name": name}), spec)
}

pub(crate) fn class(name: &str, spec: Value) -> Value {
    object("IPAddressClass", json!({"name": name}), spec)
}

/// An object of the kinds that blocks need.
pub(crate) fn ipam(kind: &str, name: &str, spec: Value) -> Value {
    let mut object = object(kind, json!({"name": name}), spec);
    object["apiVersion"] = json!("ipam.local.sdn.cozystack.io/v1alpha1");
    object
}

fn object(kind: &str, metadata: Value, spec: Value) -> Value {
    json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": kind, "metadata": metadata,
        "spec": spec})
}

/// The role that a driver of somebody else brings with it, and that its account of this name has it.
pub(crate) fn driver_role(account: &str) -> [Value; 2] {
    let group = "rbac.authorization.k8s.io";
    let object = |kind: &str| json!({"apiVersion": format!("{group}/v1"), "kind": kind, "metadata": {"name": account}});
    let may = |group: &str, resources: &[&str], verbs: &[&str]| json!({"apiGroups": [group], "resources": resources, "verbs": verbs});
    let ours = "local.sdn.cozystack.io";
    let read = ["get", "list", "watch"];
    let write = [&read[..], &["create", "delete", "patch", "update"]].concat();
    let mut role = object("ClusterRole");
    role["rules"] = json!([
        may(ours, &["ipaddresses"], &write),
        may(
            ours,
            &["ipaddresses/status", "ipaddressclasses/status"],
            &["get", "patch", "update"]
        ),
        may(
            ours,
            &["ipaddressclaims"],
            &["get", "list", "watch", "patch", "update"]
        ),
        may(ours, &["ipaddressclasses"], &read),
        may("", &["services"], &read),
    ]);
    let mut binding = object("ClusterRoleBinding");
    binding["roleRef"] = json!({"apiGroup": group, "kind": "ClusterRole", "name": account});
    let account = json!({"kind": "ServiceAccount", "name": account, "namespace": SYSTEM});
    binding["subjects"] = json!([account]);
    [role, binding]
}

/// Objects to be applied at once.
pub(crate) fn list(items: &[Value]) -> Value {
    json!({"apiVersion": "v1", "kind": "List", "items": items})
}
