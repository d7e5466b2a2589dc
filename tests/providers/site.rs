//! A ledger with provider drivers beside it.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use ipledger_core::api::Kind;
use ipledger_core::net::Ip;
use ipledger_drivers::association::CLAIM;
use ipledger_drivers::provider::{AWS, INTERFACE};
use ipledger_tests::http;
use ipledger_tests::moto::{Account, CREDENTIALS, Moto, REGION};
use ipledger_tests::process::Process;
use ipledger_tests::program::{Server, binary};
use serde_json::{Value, json};
use tempfile::TempDir;

/// For tests that are not about the default times.
pub const QUICK: &str = "--provider-delay 2s --check-interval 1s --sweep-grace 2s";
/// Several of the driver's default intervals.
const PATIENCE: Duration = Duration::from_secs(300);

/// An empty account, in the moto that the tests of this moment share.
pub fn account() -> Arc<Account> {
    static SHARED: Mutex<Weak<Moto>> = Mutex::new(Weak::new());
    let mut shared = SHARED.lock().unwrap();
    let moto = shared.upgrade().unwrap_or_else(|| Arc::new(Moto::start()));
    *shared = Arc::downgrade(&moto);
    drop(shared);
    Account::open(moto)
}

/// Looks ever more rarely, because many tests wait at once.
pub fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < PATIENCE, "still not: {what}");
        std::thread::sleep(
            (start.elapsed() / 10).clamp(Duration::from_millis(30), Duration::from_secs(1)),
        );
    }
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

pub fn name_of(ip: &str) -> String {
    Ip::parse(ip).unwrap().object_name()
}

pub fn credentials() -> String {
    CREDENTIALS
        .map(|(name, value)| format!("{name}={value}"))
        .join(" ")
}

/// A driver's process, which is killed on drop.
pub struct Driver {
    pub process: Process,
    log: PathBuf,
}

impl Driver {
    pub fn said(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Waits for a line of its metrics, without the common prefix.
    pub fn until_metric(&self, line: &str) {
        let metrics = || {
            let said = self.said();
            let (address, _) = said
                .split_once("metrics are at http://")?
                .1
                .split_once(';')?;
            http::text(address, "/metrics").ok()
        };
        until(line, || {
            metrics().is_some_and(|all| all.contains(&format!("\nipledger_provider_{line}\n")))
        });
    }
}

pub struct Site {
    pub server: Server,
    pub folder: TempDir,
    drivers: AtomicU32,
}

impl Site {
    pub fn new() -> Site {
        let folder = tempfile::tempdir().unwrap();
        let server = Server::start(&folder.path().join("ledger.db"), &[]);
        let config = json!({"apiVersion": "v1", "kind": "Config", "current-context": "l",
            "clusters": [{"name": "l", "cluster": {"server": server.url}}],
            "contexts": [{"name": "l", "context": {"cluster": "l"}}]});
        std::fs::write(folder.path().join("config"), config.to_string()).unwrap();
        Site {
            server,
            folder,
            drivers: AtomicU32::new(0),
        }
    }

    /// One with the classes `keep` and `drop` of the AWS driver.
    pub fn for_aws() -> Site {
        let site = Site::new();
        site.class("keep", AWS.name, "Retain", &json!({}));
        site.class(
            "drop",
            AWS.name,
            "Delete",
            &json!({"tags": {"team": "a&b"}}),
        );
        site
    }

    /// For `env`: the program on this ledger, with these variables and no others.
    fn command(&self, variables: &str, words: &str) -> Vec<String> {
        let split =
            |text: &str| -> Vec<String> { text.split_whitespace().map(str::to_owned).collect() };
        let variables = format!(
            "-i IPLEDGER_LOG=info AWS_EC2_METADATA_DISABLED=true AWS_REGION={REGION} {variables}"
        );
        let folder = self.folder.path().display();
        let program = vec![format!("HOME={folder}"), binary().display().to_string()];
        [
            split(&variables),
            program,
            split(words),
            vec![format!("--kubeconfig={folder}/config")],
        ]
        .concat()
    }

    /// Exit code and all output of a command.
    pub fn run(&self, variables: &str, words: &str) -> (i32, String) {
        let ran = std::process::Command::new("env")
            .args(self.command(variables, words))
            .output()
            .unwrap();
        (
            ran.status.code().unwrap(),
            String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap(),
        )
    }

    pub fn drive(&self, variables: &str, words: &str) -> Driver {
        let log = self.log(self.drivers.fetch_add(1, Ordering::Relaxed));
        let command = self.command(variables, &format!("driver {words} --listen 127.0.0.1:0"));
        Driver {
            process: Process::start(Path::new("/usr/bin/env"), &command, &log),
            log,
        }
    }

    pub fn drive_aws(&self, aws: &Account, flags: &str) -> Driver {
        self.drive(
            &credentials(),
            &format!("aws --cluster-id one --endpoint-url {} {flags}", aws.url),
        )
    }

    fn log(&self, n: u32) -> PathBuf {
        self.folder.path().join(format!("driver-{n}.log"))
    }

    fn ask(&self, method: &str, kind: Kind, name: &str, body: Option<&Value>) -> Value {
        let within = if kind.definition().namespaced {
            "/namespaces/default"
        } else {
            ""
        };
        let path = format!("{}{within}/{}/{name}", kind.api_path(), kind.plural());
        match self
            .server
            .ask(method, path.trim_end_matches('/'), body)
            .unwrap()
        {
            (200..300, answer) => answer,
            (404, _) if method == "GET" => Value::Null,
            other => panic!("{method} {path}: {other:?}"),
        }
    }

    /// `null` if there is none.
    pub fn get(&self, kind: Kind, name: &str) -> Value {
        self.ask("GET", kind, name, None)
    }

    pub fn all(&self, kind: Kind) -> Vec<Value> {
        self.get(kind, "")["items"].as_array().unwrap().clone()
    }

    pub fn create(&self, kind: Kind, metadata: &Value, spec: &Value) {
        let object = json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec});
        self.ask("POST", kind, "", Some(&object));
    }

    pub fn patch(&self, kind: Kind, name: &str, patch: &Value) {
        self.ask("PATCH", kind, name, Some(patch));
    }

    pub fn annotate(&self, kind: Kind, name: &str, annotations: &Value) {
        self.patch(
            kind,
            name,
            &json!({"metadata": {"annotations": annotations}}),
        );
    }

    pub fn delete(&self, kind: Kind, name: &str) {
        self.ask("DELETE", kind, name, None);
    }

    pub fn class(&self, name: &str, provisioner: &str, policy: &str, parameters: &Value) {
        let spec =
            json!({"provisioner": provisioner, "reclaimPolicy": policy, "parameters": parameters});
        self.create(Kind::IPAddressClass, &json!({"name": name}), &spec);
    }

    pub fn claim(&self, name: &str, class: &str) {
        self.create(
            Kind::IPAddressClaim,
            &json!({"name": name}),
            &json!({"className": class}),
        );
    }

    /// Records a reservation by hand, with the policy `Delete`. Returns the name of the address.
    pub fn adopt(&self, id: &str, ip: &str, class: &str) -> String {
        let spec = json!({"address": ip, "className": class, "reclaimPolicy": "Delete", "source": {"providerRef": {"id": id}}});
        self.create(Kind::IPAddress, &json!({"name": name_of(ip)}), &spec);
        name_of(ip)
    }

    /// A Service that wants the address of a claim on a network interface.
    pub fn workload(&self, name: &str, claim: &str, interface: &str) {
        let metadata = json!({"name": name, "annotations": {CLAIM: claim, INTERFACE: interface}});
        self.create(Kind::Service, &metadata, &json!({}));
    }

    pub fn phase(&self, kind: Kind, name: &str) -> String {
        text(&self.get(kind, name)["status"]["phase"])
    }

    pub fn until_phase(&self, kind: Kind, name: &str, phase: &str) {
        until(&format!("{name} is {phase}"), || {
            self.phase(kind, name) == phase
        });
    }

    /// Waits for a condition with this reason, and returns it.
    pub fn until_reason(&self, kind: Kind, name: &str, reason: &str) -> Value {
        let mut found = None;
        until(&format!("{name} says {reason}"), || {
            let object = self.get(kind, name);
            let mut all = object["status"]["conditions"]
                .as_array()
                .into_iter()
                .flatten();
            found = all.find(|condition| condition["reason"] == reason).cloned();
            found.is_some()
        });
        found.unwrap()
    }

    /// Waits until a claim is bound: the name of its first address, and the id of the reservation.
    pub fn bound(&self, claim: &str) -> (String, String) {
        self.until_phase(Kind::IPAddressClaim, claim, "Bound");
        let name = text(&self.get(Kind::IPAddressClaim, claim)["status"]["addresses"][0]["name"]);
        let id = text(&self.get(Kind::IPAddress, &name)["spec"]["source"]["providerRef"]["id"]);
        (name, id)
    }

    pub fn obtain(&self, claim: &str, class: &str) -> (String, String) {
        self.claim(claim, class);
        self.bound(claim)
    }

    pub fn until_gone(&self, address: &str) {
        until(&format!("{address} is gone"), || {
            self.get(Kind::IPAddress, address).is_null()
        });
    }

    /// Deletes a claim, and waits until its address is gone too.
    pub fn give_up(&self, claim: &str, address: &str) {
        self.delete(Kind::IPAddressClaim, claim);
        self.until_gone(address);
    }

    pub fn until_event(&self, service: &str, reason: &str) {
        let is_it =
            |event: &Value| event["involvedObject"]["name"] == service && event["reason"] == reason;
        until(&format!("{service} is told {reason}"), || {
            let (_, events) = self
                .server
                .ask("GET", "/api/v1/namespaces/default/events", None)
                .unwrap();
            events["items"].as_array().unwrap().iter().any(is_it)
        });
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for n in (0..*self.drivers.get_mut()).rev().take(3) {
                eprintln!(
                    "driver {n}:\n{}",
                    std::fs::read_to_string(self.log(n)).unwrap_or_default()
                );
            }
        }
    }
}

/// Waits until a driver with [`QUICK`] times has had every chance to sweep.
pub fn let_sweeps_pass(aws: &Account) {
    let surveys = || {
        aws.calls("DescribeAddresses")
            .iter()
            .filter(|call| !call.form.contains("Filter"))
            .count()
    };
    let before = surveys();
    until("the provider was surveyed", || surveys() >= before + 6);
}
