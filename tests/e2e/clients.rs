//! Kubernetes clients, as they are, on a ledger in a file: controller-runtime, kube-rs, the Python client, Helm and kubectl.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use futures::StreamExt;
use ipledger_core::api::Kind;
use ipledger_core::store::Store;
use ipledger_store_kube::Cluster;
use ipledger_store_sqlite::{Options, SqliteStore};
use ipledger_tests::kubernetes::succeed;
use ipledger_tests::process::Process;
use ipledger_tests::program::{Server, api, claim, wait_for};
use ipledger_tests::tools;
use kube::ResourceExt;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use kube::runtime::reflector::{self, reflector};
use kube::runtime::watcher;
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::access::Site;

const HERE: &str = env!("CARGO_MANIFEST_DIR");
const KUBECONFIG: &str = "ipledger.db.access/kubeconfig";
const CLASS: &str = "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata: {name: theirs}\n\
    spec: {provisioner: third-party.example.com, reclaimPolicy: Delete, parameters: {prefixes: [192.0.2.0/25]}}\n";

/// The resourceVersion of each claim.
type View = BTreeMap<String, String>;

struct Clients {
    reflected: reflector::Store<DynamicObject>,
    python: Process,
    _driver: Process,
}

impl Clients {
    fn start(site: &Site, runtime: &Runtime) -> Clients {
        let path = |name| site.path(name).display().to_string();
        site.user("driver", &["--role", "driver"]);
        let program = tools::folder("driver")
            .expect("tests/tools/build driver")
            .join("driver");
        let flags = [
            "--kubeconfig",
            &path("driver"),
            "--backend",
            &path("backend"),
            "--listen=127.0.0.1:0",
        ];
        let script = [
            format!("{HERE}/e2e/clients.py"),
            path(KUBECONFIG),
            path("view.json"),
        ];
        Clients {
            reflected: runtime.block_on(reflect(site)),
            // Debian's Python, which finds Debian's python3-kubernetes.
            python: Process::start(
                Path::new("/usr/bin/python3"),
                &script,
                &site.path("python.log"),
            ),
            _driver: Process::start(
                &program,
                &flags.map(str::to_owned),
                &site.path("driver.log"),
            ),
        }
    }

    /// Waits until these are the claims, and every client knows them as a fresh list shows them. The Go driver shows its view
    /// by its work: each claim has an address, and no other address is left.
    fn agree(&mut self, site: &Site, names: &[&str]) {
        let agreed = self.python.wait_until(|| {
            let view = fs::read(site.path("view.json")).unwrap_or_default();
            serde_json::from_slice::<View>(&view).is_ok_and(|view| view.keys().eq(names))
        });
        agreed.unwrap_or_else(|said| panic!("{said}"));
        succeeds(site, &[&["wait", "claims", "--timeout=2m"], names].concat());
        wait_for("the driver has torn down the rest", || {
            listed(site, "addresses").len() == names.len()
        });
        wait_for("the views are those of a fresh list", || {
            let python: View =
                serde_json::from_slice(&fs::read(site.path("view.json")).unwrap()).unwrap();
            let rust = self.reflected.state().into_iter();
            let rust: View = rust
                .map(|c| (c.name_any(), c.resource_version().unwrap()))
                .collect();
            python == rust && rust == listed(site, "claims")
        });
    }
}

async fn reflect(site: &Site) -> reflector::Store<DynamicObject> {
    let cluster = Cluster {
        kubeconfig: Some(site.path(KUBECONFIG)),
        context: None,
    };
    let client = kube::Client::try_from(cluster.config().await.unwrap()).unwrap();
    let kind = Kind::IPAddressClaim;
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(
        kind.group(),
        kind.version(),
        kind.name(),
    ));
    let claims = Api::<DynamicObject>::all_with(client, &resource);
    let writer = reflector::store::Writer::new(resource);
    let reader = writer.as_reader();
    let events = reflector(writer, watcher(claims, watcher::Config::default()));
    tokio::spawn(events.for_each(|event| async move {
        if event.is_err() {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }));
    reader
}

fn succeeds(site: &Site, words: &[&str]) -> Vec<u8> {
    let output = site.run(words);
    let driver = fs::read_to_string(site.path("driver.log")).unwrap_or_default();
    assert!(output.status.success(), "{words:?}: {output:?}\n{driver}");
    output.stdout
}

fn listed(site: &Site, kind: &str) -> View {
    let list: Value =
        serde_json::from_slice(&succeeds(site, &["get", kind, "-o", "json"])).unwrap();
    let text = |object: &Value, field: &str| object["metadata"][field].as_str().unwrap().to_owned();
    let items = list["items"].as_array().unwrap().iter();
    items
        .map(|object| (text(object, "name"), text(object, "resourceVersion")))
        .collect()
}

fn install_with_helm(site: &Site, release: &str) {
    let [helm, kubectl] = ["helm", "kubectl"].map(tools::from_conda);
    let mut shell = Command::new("bash");
    shell.args([
        "-o",
        "pipefail",
        "-c",
        r#""$0" template "$2" "$3/cases/chart" | "$1" apply -f -"#,
    ]);
    shell.args([helm, kubectl]).args([release, HERE]);
    succeed(
        shell
            .env("KUBECONFIG", site.path(KUBECONFIG))
            .env("HOME", site.path("")),
    );
}

/// Replaces a claim by another one, through a server that the clients do not know.
fn replace_unseen(site: &Site, old: &str, new: &str) {
    let other = Server::start(&site.path("ipledger.db"), &[]);
    assert!(
        other
            .cli(&["delete", "claim", old, "--wait"])
            .status
            .success()
    );
    let claims = api("namespaces/default/ipaddressclaims");
    assert_eq!(
        other
            .ask("POST", &claims, Some(&claim(new, "theirs")))
            .unwrap()
            .0,
        201
    );
}

async fn compact(file: &Path) {
    let store = SqliteStore::open(file, &Options::default()).await.unwrap();
    let now = store.list(Kind::IPAddressClaim, &Default::default()).await;
    store.compact_to(now.unwrap().revision).await.unwrap();
    store.close().await.unwrap();
}

#[test]
fn the_views_of_real_clients_equal_a_fresh_list_after_a_restart_a_compaction_and_a_restore() {
    let (mut site, runtime) = (Site::start(&[]), Runtime::new().unwrap());
    fs::write(site.path("class.yaml"), CLASS).unwrap();
    succeeds(&site, &["apply", "-f", "class.yaml"]);
    install_with_helm(&site, "helm");
    let mut clients = Clients::start(&site, &runtime);
    let log = site.path("python.log");
    let expiries = || fs::read_to_string(&log).unwrap().matches("expired").count();
    clients.agree(&site, &["helm", "python"]);

    site.restart(|site| replace_unseen(site, "python", "restarted"));
    clients.agree(&site, &["helm", "restarted"]);
    assert_eq!(expiries(), 0, "a watch goes on after a restart");

    site.restart(|site| {
        replace_unseen(site, "restarted", "compacted");
        runtime.block_on(compact(&site.path("ipledger.db")));
    });
    clients.agree(&site, &["compacted", "helm"]);
    assert_eq!(expiries(), 1);

    succeeds(&site, &["backup", "--to", "backup.db"]);
    install_with_helm(&site, "lost");
    clients.agree(&site, &["compacted", "helm", "lost"]);
    site.restart(|site| {
        for ending in ["", "-wal", "-shm"] {
            fs::remove_file(site.path(&format!("ipledger.db{ending}"))).unwrap();
        }
        succeeds(
            site,
            &["restore", "--from", "backup.db", "--to", "ipledger.db"],
        );
    });
    install_with_helm(&site, "restored");
    clients.agree(&site, &["compacted", "helm", "restored"]);
    assert_eq!(expiries(), 2);
}
