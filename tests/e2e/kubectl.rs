//! kubectl, as it is, on a ledger in a file.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use ipledger_tests::program::{Server, wait_for};
use ipledger_tests::tools;

const MANIFEST: &str = r#"
apiVersion: local.sdn.cozystack.io/v1alpha1
kind: IPAddressClass
metadata: { name: office }
spec:
  provisioner: range.drivers.local.sdn.cozystack.io
  parameters: { addresses: ["10.9.0.7"] }
---
apiVersion: local.sdn.cozystack.io/v1alpha1
kind: IPAddressClaim
metadata: { name: web, namespace: default }
spec: { className: office }
"#;

const WAITS: &str = r#"
apiVersion: local.sdn.cozystack.io/v1alpha1
kind: IPAddressClaim
metadata: { name: waits, namespace: default }
spec: { className: office, addressName: ip-192-0-2-1 }
"#;

const SERVICE: &str = r#"
apiVersion: v1
kind: Service
metadata: { name: web, namespace: default }
spec: { type: LoadBalancer, ports: [{ name: web, port: 80 }] }
"#;

/// kubectl, and the server that it asks.
struct Kubectl<'a> {
    program: PathBuf,
    folder: &'a Path,
    server: Server,
}

impl Kubectl<'_> {
    fn new(folder: &TempDir) -> Kubectl<'_> {
        Kubectl {
            program: tools::from_conda("kubectl"),
            folder: folder.path(),
            server: Server::start(&folder.path().join("ledger.db"), &[]),
        }
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.folder.join(file), text).unwrap();
    }

    /// The exit code and all that it said.
    fn run(&self, arguments: &str) -> (Option<i32>, String) {
        let mut command = Command::new(&self.program);
        command.current_dir(self.folder).env("HOME", self.folder);
        command.args(["--server", &self.server.url]);
        let output = command.args(arguments.split(' ')).output().unwrap();
        let said = [output.stdout, output.stderr].concat();
        (
            output.status.code(),
            String::from_utf8_lossy(&said).into_owned(),
        )
    }

    fn shows(&self, arguments: &str, words: &[&str]) {
        let (code, text) = self.run(arguments);
        assert_eq!(code, Some(0), "{arguments}: {text}");
        for word in words {
            assert!(text.contains(word), "{arguments} lacks {word}: {text}");
        }
    }
}

#[test]
fn kubectl_works_on_a_ledger_in_a_file_as_on_a_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let kubectl = Kubectl::new(&folder);
    let shows = |arguments: &str, words: &[&str]| kubectl.shows(arguments, words);
    let run = |arguments: &str| kubectl.run(arguments);
    kubectl.write("waits.yaml", WAITS);
    kubectl.write("office.yaml", MANIFEST);
    shows("apply -f office.yaml", &["office created", "web created"]);
    let bound = "wait --for=condition=Bound ipaddrclaim/web --timeout=30s";
    shows(bound, &["condition met"]);
    shows(
        "get ipaddrclaim",
        &["PHASE", "ADDRESSES", "Bound", "10.9.0.7"],
    );
    shows("get ipaddr -o wide", &["CLAIM NS", "ip-10-9-0-7"]);
    shows(
        "explain ipaddrclaim.spec.family",
        &["FIELD: family", "IPv6"],
    );
    let labels = r#"patch ipaddrclaim web --type json -p [{"op":"add","path":"/metadata/labels","value":{"a":"b"}}]"#;
    shows(labels, &["patched"]);
    shows("get ipaddrclaim -l a=b -o name", &["web"]);

    assert_eq!(run("diff -f office.yaml"), (Some(0), String::new()));
    kubectl.write("office.yaml", &MANIFEST.replace("10.9.0.7", "10.9.0.0/24"));
    let (code, difference) = run("diff -f office.yaml");
    assert_eq!(code, Some(1));
    assert!(difference.contains("+    - 10.9.0.0/24"), "{difference}");
    shows(
        "apply -f office.yaml",
        &["office configured", "web unchanged"],
    );
    shows("auth can-i delete ipaddresses", &["yes"]);
    shows("auth can-i --list", &["ipaddressclaims", "[get list watch"]);

    // A claim that has to wait says why.
    shows("create -f waits.yaml", &["waits created"]);
    let told = || run("get events").1.contains("waits");
    wait_for("an event tells why it waits", told);
    shows("describe ipaddrclaim waits", &["Events:", "Warning"]);
    shows("delete ipaddrclaim --all", &["deleted"]);
}

/// What a driver of somebody else keeps beside the ledger, and where it lives.
const BESIDE: &str = r"
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: driver, namespace: team }
spec: { holderIdentity: one, leaseDurationSeconds: 15 }
---
apiVersion: v1
kind: Event
metadata: { name: web.1, namespace: team }
involvedObject: { kind: IPAddressClaim, name: web, namespace: team }
reason: Provided
message: It has an address.
type: Normal
eventTime: null
source: {}
";

#[test]
fn a_namespace_is_there_with_its_first_object_and_goes_with_all_that_is_in_it() {
    let folder = tempfile::tempdir().unwrap();
    let kubectl = Kubectl::new(&folder);
    kubectl.write("beside.yaml", BESIDE);
    kubectl.write(
        "claim.yaml",
        &WAITS.replace("namespace: default", "namespace: team"),
    );
    kubectl.shows("apply -f beside.yaml", &["driver created", "web.1 created"]);
    kubectl.shows("apply -f claim.yaml", &["waits created"]);
    kubectl.shows(
        "get events -n team --field-selector reason=Provided",
        &["It has an address."],
    );
    kubectl.shows("get lease -A", &["team", "driver", "one"]);
    let patch = r#"patch lease driver -n team -p {"spec":{"holderIdentity":"two"}}"#;
    kubectl.shows(patch, &["patched"]);
    kubectl.shows(
        "wait ns/team --for=jsonpath={.status.phase}=Active",
        &["condition met"],
    );
    kubectl.shows("get ns", &["team", "Active"]);
    kubectl.shows("delete ns team --timeout=30s", &["deleted"]);
    let (_, left) = kubectl.run("get ns,lease,events,ipaddrclaim -A");
    assert!(left.contains("No resources found"), "{left}");
    kubectl.shows("create namespace other --save-config", &["other created"]);
    kubectl.shows(
        "get namespace other -o yaml",
        &["last-applied-configuration"],
    );
    kubectl.write(
        "node.yaml",
        "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n",
    );
    kubectl.shows("create -f node.yaml", &["n1 created"]);
    kubectl.shows("describe node n1", &["Non-terminated Pods"]);
}

#[test]
fn what_several_managers_apply_from_the_server_side_stands_side_by_side() {
    let folder = tempfile::tempdir().unwrap();
    let kubectl = Kubectl::new(&folder);
    let apply = "apply --server-side -f office.yaml";
    kubectl.write("office.yaml", MANIFEST);
    kubectl.shows(
        apply,
        &["office serverside-applied", "web serverside-applied"],
    );
    kubectl.shows(apply, &["office serverside-applied"]);
    kubectl.write(
        "office.yaml",
        &MANIFEST.replace("name: office }", "name: office, labels: { by: other } }"),
    );
    kubectl.shows(
        &format!("{apply} --field-manager=other"),
        &["office serverside-applied"],
    );
    kubectl.write("office.yaml", &MANIFEST.replace("10.9.0.7", "10.9.0.8"));
    let (code, said) = kubectl.run(&format!("{apply} --field-manager=third"));
    assert_eq!(code, Some(1));
    assert!(said.contains("conflict"), "{said}");
    kubectl.shows(
        &format!("{apply} --field-manager=third --force-conflicts"),
        &["office serverside-applied"],
    );
    kubectl.shows("get ipaddrclass office -o yaml", &["10.9.0.8", "by: other"]);

    kubectl.write("service.yaml", SERVICE);
    for (port, said) in [
        ("80", "web created"),
        ("80", "web unchanged"),
        ("443", "web configured"),
    ] {
        kubectl.write("service.yaml", &SERVICE.replace("80", port));
        kubectl.shows("apply -f service.yaml", &[said]);
    }
    kubectl.shows("label service web a=b", &["labeled"]);
    kubectl.shows("annotate service web a=b", &["annotated"]);
    kubectl.shows("get service web -o jsonpath={.spec.ports}", &["443"]);
}
