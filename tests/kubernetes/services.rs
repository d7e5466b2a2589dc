//! The association driver of the chart beside the real controller of MetalLB, which says in the status of a Service which
//! addresses it has.
//!
//! What is known to go wrong with addresses of Services, and the test that shows what happens here:
//!
//! | situation | test, or why there is none |
//! |---|---|
//! | the status of Services of others is cleared | `every_write_is_left_to_whom_it_belongs`: no component may write that status |
//! | two Services want one address, and the first loses it, or both have it | `an_address_moves_from_service_to_service_and_the_world_sees_the_same_ip` |
//! | a tenant writes an address that somebody else has | `services_that_have_addresses_already_keep_them_when_the_ledger_takes_over` warns of it, `an_address_that_another_service_shows_is_in_conflict_until_that_lets_go` |
//! | the Service is deleted, and its address stays taken or goes to somebody else | `an_address_moves_from_service_to_service_and_the_world_sees_the_same_ip` |
//! | one Service is deleted and the next created in one go | simulated in `tests/sim`: no observed state has an address on two Services |
//! | a Service that a gateway controller has made gets nothing | cannot happen: only the annotation counts, whoever wrote it |
//! | a claim of another namespace is named | `a_service_that_gets_nothing_is_told_why_once_that_has_stood_for_a_while`: nothing is looked up there |
//! | a workload that is gone stays recorded | `an_address_moves_from_service_to_service_and_the_world_sees_the_same_ip` |
//! | the claim is deleted under a Service, and created again | `a_claim_that_is_deleted_takes_nothing_from_a_service`, `a_service_keeps_its_address_when_its_claim_is_deleted_and_created_again` |
//! | a tool removes the annotation all the time | `a_pin_that_a_tool_removes_again_and_again_is_written_once_a_minute_and_told` |

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use ipledger_core::api::Kind;
use ipledger_tests::kubernetes::ADMIN;
use ipledger_tests::process::Process;
use ipledger_tests::program::binary;
use ipledger_tests::tools;
use serde_json::{Value, json};

use crate::cases;
use crate::chart;
use crate::cluster::{Cluster, TEAM, address, claim, class, eventually, path};
use crate::components::{Component, Election, Name, Pod};

cases![Alone:
    an_address_moves_from_service_to_service_and_the_world_sees_the_same_ip,
    whatever_becomes_of_ranges_and_classes_no_service_is_renumbered,
    a_claim_that_is_deleted_takes_nothing_from_a_service,
    an_address_that_another_service_shows_is_in_conflict_until_that_lets_go,
    services_that_have_addresses_already_keep_them_when_the_ledger_takes_over,
];

pub(crate) const CLAIM: &str = "local.sdn.cozystack.io/ip-address-claim";
pub(crate) const PINS: &str = "metallb.io/loadBalancerIPs";
const POOL: &str = "metallb.io/address-pool";
const ENABLED: [&str; 2] = ["crds.install=false", "drivers.association.enabled=true"];

/// A cluster with the chart, its components and MetalLB at work.
pub(crate) struct Site {
    pub(crate) cluster: Cluster,
    metallb: Option<Process>,
    components: BTreeMap<&'static str, Component>,
}

impl Site {
    pub(crate) fn prepare(cluster: Cluster) -> Site {
        let tool = tools::folder("metallb").expect("it is built: tests/tools/build metallb");
        let definitions = tool.join("crds").display().to_string();
        cluster.ctl(&["apply", "--server-side", "-f", &definitions]);
        cluster.wait_until_served();
        cluster.ctl(&["create", "namespace", "metallb-system"]);
        // MetalLB does not start without a pod of its own.
        cluster.create(&json!({"apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": "controller", "namespace": "metallb-system"},
            "spec": {"containers": [{"name": "controller", "image": "metallb"}]}}));
        chart::install_with(&cluster, &ENABLED);
        let mut site = Site {
            cluster,
            metallb: None,
            components: BTreeMap::new(),
        };
        site.start_metallb();
        for name in [Name::Core, Name::Range, Name::Association] {
            site.start(name);
        }
        site.cluster.until_claims_are_taken();
        site.define("public", &["203.0.113.0/28", "2001:db8:1::/120"]);
        site
    }

    fn restart_api_server(&mut self) {
        self.cluster.kill();
        self.cluster.start_again();
        self.cluster.wait_until_served();
        self.cluster.until_claims_are_taken();
        // MetalLB may end when it finds no API server, and its node would start it again.
        if !self.metallb.as_mut().is_some_and(Process::is_running) {
            self.start_metallb();
        }
    }

    /// Starts MetalLB, in the place of the one that works.
    fn start_metallb(&mut self) {
        self.metallb = None;
        let tool = tools::folder("metallb").unwrap();
        let variables = [
            format!("KUBECONFIG={}", self.cluster.kubeconfig(ADMIN).display()),
            "METALLB_NAMESPACE=metallb-system".to_owned(),
            "METALLB_DEPLOYMENT=controller".to_owned(),
        ];
        let program = tool.join("controller").display().to_string();
        let flags = [
            "--webhook-mode=disabled",
            "--disable-cert-rotation",
            "--ml-secret-name=",
            "--pod-name=controller",
            // No metrics, and any free port for its health.
            "--port=0",
            "--health-probe-port=0",
        ];
        let flags = flags.map(str::to_owned);
        let arguments: Vec<String> = variables
            .into_iter()
            .chain([program])
            .chain(flags)
            .collect();
        let log = self.cluster.kubeconfig("metallb-log");
        self.metallb = Some(Process::start(Path::new("/usr/bin/env"), &arguments, &log));
    }

    /// Starts a component, in the place of the one that works.
    fn start(&mut self, name: Name) {
        self.components.remove(name.text());
        let pod = Pod::of(&self.cluster, name, Election::None);
        self.components.insert(name.text(), pod.start());
    }

    /// Creates a class, or changes its ranges.
    pub(crate) fn define(&self, name: &str, addresses: &[&str]) {
        let spec = json!({"provisioner": "range.drivers.local.sdn.cozystack.io",
            "reclaimPolicy": "Delete", "parameters": {"addresses": addresses}});
        let (done, said) = self
            .cluster
            .send(&["apply", "--server-side"], &class(name, spec));
        assert!(done, "{said}");
    }

    fn claim(&self, name: &str, family: &str) {
        let spec = json!({"className": "public", "family": family});
        self.cluster.create(&claim(name, spec));
        self.cluster.wait_bound(TEAM, &[name]);
    }

    fn serve(&self, name: &str, claim: &str, families: &[&str]) {
        let policy = ["SingleStack", "RequireDualStack"][families.len() - 1];
        self.cluster
            .create(&json!({"apiVersion": "v1", "kind": "Service",
            "metadata": {"name": name, "namespace": TEAM, "annotations": {CLAIM: claim}},
            "spec": {"type": "LoadBalancer", "allocateLoadBalancerNodePorts": false,
                "ipFamilies": families, "ipFamilyPolicy": policy, "ports": [{"port": 80}]}}));
    }

    fn get(&self, kind: &str, name: &str) -> Value {
        self.cluster.get(kind, name)
    }

    fn delete(&self, kind: &str, name: &str) {
        self.cluster
            .ctl(&["delete", kind, name, "-n", TEAM, "--timeout=60s"]);
    }

    fn annotate(&self, service: &str, annotation: &str) {
        let words = [
            "annotate",
            "--overwrite",
            "service",
            service,
            "-n",
            TEAM,
            annotation,
        ];
        self.cluster.ctl(&words);
    }

    /// Where MetalLB takes traffic for a Service.
    fn ingress(&self, service: &str) -> Vec<String> {
        let service = self.get("service", service);
        let ingress = service["status"]["loadBalancer"]["ingress"].as_array();
        let ips = ingress
            .into_iter()
            .flatten()
            .map(|entry| entry["ip"].as_str());
        let mut ips: Vec<String> = ips.map(|ip| ip.unwrap().to_owned()).collect();
        ips.sort();
        ips
    }

    /// Waits until a Service has the addresses of a claim, and returns them.
    fn until_served(&self, service: &str, claim: &str) -> Vec<String> {
        let status = self.get("ipaddrclaim", claim)["status"]["addresses"].take();
        let ips = status.as_array().unwrap().iter();
        let mut ips: Vec<String> = ips
            .map(|a| a["address"].as_str().unwrap().to_owned())
            .collect();
        ips.sort();
        eventually(&format!("{service} has {ips:?}"), || {
            self.ingress(service) == ips
        });
        ips
    }

    /// The addresses that MetalLB may announce.
    fn pool(&self) -> String {
        let pool = ["get", "ipaddresspool", "ipledger", "-n", "metallb-system"];
        let addresses = ["-o", "jsonpath={.spec.addresses}"];
        self.cluster.ctl(&[pool.as_slice(), &addresses].concat())
    }

    fn until_told(&self, service: &str, words: &str) {
        eventually(&format!("{service} is told: {words}"), || {
            let mut events = self.cluster.items("events").into_iter();
            events.any(|event| {
                event["involvedObject"]["name"] == service
                    && event["message"].as_str().is_some_and(|m| m.contains(words))
            })
        });
    }

    pub(crate) fn finish(self) {
        for component in self.components.values() {
            component.assert_probed();
        }
        self.cluster.assert_nothing_was_denied();
    }
}

async fn an_address_moves_from_service_to_service_and_the_world_sees_the_same_ip(cluster: Cluster) {
    let site = Site::prepare(cluster);
    let families: [(&str, &[&str]); 3] = [
        ("IPv4", &["IPv4"]),
        ("IPv6", &["IPv6"]),
        ("Dual", &["IPv4", "IPv6"]),
    ];
    for (family, stack) in families {
        let name = family.to_lowercase();
        site.claim(&name, family);
        site.serve("first", &name, stack);
        let ips = site.until_served("first", &name);
        assert_eq!(ips.len(), stack.len());
        // One claim serves one workload.
        site.serve("second", &name, stack);
        site.until_told("second", &format!("claim {name} serves Service first"));
        assert_eq!(site.ingress("first"), ips);
        site.delete("service", "first");
        assert_eq!(site.until_served("second", &name), ips);
        site.delete("service", "second");
        assert_eq!(site.get("ipaddrclaim", &name)["status"]["phase"], "Bound");
    }

    // It asks for another claim, and for none.
    site.serve("web", "ipv4", &["IPv4"]);
    let four = site.until_served("web", "ipv4");
    site.claim("other", "IPv4");
    site.annotate("web", &format!("{CLAIM}=other"));
    let other = site.until_served("web", "other");
    assert_ne!(four, other);
    site.serve("next", "ipv4", &["IPv4"]);
    assert_eq!(site.until_served("next", "ipv4"), four);
    site.annotate("web", &format!("{CLAIM}-"));
    eventually("it has nothing any more", || site.ingress("web").is_empty());
    site.serve("last", "other", &["IPv4"]);
    assert_eq!(site.until_served("last", "other"), other);
    let annotations = site.get("service", "web")["metadata"]["annotations"].take();
    let left = annotations.as_object().map_or(0, |all| all.len());
    assert_eq!(left, 0, "{annotations}");

    // The same reason with another holder is another event.
    site.annotate("web", &format!("{CLAIM}=ipv4"));
    site.until_told("web", "claim ipv4 serves Service next");
    site.annotate("web", &format!("{CLAIM}=other"));
    site.until_told("web", "claim other serves Service last");
    site.finish();
}

async fn whatever_becomes_of_ranges_and_classes_no_service_is_renumbered(cluster: Cluster) {
    let mut site = Site::prepare(cluster);
    let mut before = BTreeMap::new();
    for name in ["a", "b", "c"] {
        site.claim(name, "IPv4");
        site.serve(name, name, &["IPv4"]);
        site.until_served(name, name);
        before.insert(name, site.get("service", name));
    }
    let unchanged = |site: &Site, what: &str| {
        // MetalLB looks at every Service when its pools change.
        let pool = site.pool();
        // With its revision, so that an address that was withdrawn for a moment shows at any later step.
        for (name, service) in &before {
            assert_eq!(site.get("service", name), *service, "{what}: {pool}");
        }
    };
    let pool_has = |site: &Site, range: &str| {
        eventually(&format!("the pool has {range}"), || {
            site.pool().contains(range)
        });
    };
    site.define("public", &["203.0.113.0/27"]);
    pool_has(&site, "203.0.113.0/27");
    unchanged(&site, "widened");
    site.define("public", &["203.0.113.1"]);
    pool_has(&site, "203.0.113.0-203.0.113.2");
    unchanged(&site, "shrunk");
    site.define("public", &["203.0.113.64/28"]);
    pool_has(&site, "203.0.113.64/28");
    unchanged(&site, "replaced");
    site.define("younger", &["203.0.113.0/26"]);
    pool_has(&site, "203.0.113.0-203.0.113.79");
    unchanged(&site, "overlapping");
    site.cluster
        .ctl(&["delete", "ipaddrclass", "public", "younger"]);
    pool_has(&site, "203.0.113.0-203.0.113.2");
    unchanged(&site, "deleted");

    site.define("public", &["203.0.113.0/28"]);
    let driver: fn(&mut Site) = |site| site.start(Name::Association);
    let metallb: fn(&mut Site) = Site::start_metallb;
    let api: fn(&mut Site) = Site::restart_api_server;
    // Each of the six orders is three neighbours in this row.
    let restarts = [
        driver, metallb, api, driver, metallb, driver, api, metallb, driver,
    ];
    for (step, restart) in restarts.into_iter().enumerate() {
        restart(&mut site);
        unchanged(&site, &format!("restart {step}"));
        if step % 4 == 0 {
            let name = format!("new-{step}");
            site.claim(&name, "IPv4");
            site.serve(&name, &name, &["IPv4"]);
            site.until_served(&name, &name);
            unchanged(&site, &name);
        }
    }
    site.finish();
}

async fn a_claim_that_is_deleted_takes_nothing_from_a_service(cluster: Cluster) {
    let mut site = Site::prepare(cluster);
    site.claim("web", "IPv4");
    site.serve("web", "web", &["IPv4"]);
    let ips = site.until_served("web", "web");
    // A tool that owns the manifest takes the pin away: it comes back once, and then not before a minute is over.
    site.annotate("web", &format!("{PINS}-"));
    let pinned = || site.get("service", "web")["metadata"]["annotations"][PINS] == json!(ips[0]);
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert!(!pinned(), "it was pinned a moment ago");
    assert_eq!(site.ingress("web"), ips);

    site.delete("ipaddrclaim", "web");
    site.until_told("web", "claim web is deleted");
    assert_eq!(site.ingress("web"), ips);
    let address = format!("ip-{}", ips[0].replace('.', "-"));
    let held = site.get("ipaddr", &address);
    assert_eq!(held["status"]["associatedTo"]["name"], "web", "{held}");
    site.claim("web", "IPv4");
    site.until_told("web", "claim web was deleted and created again");
    assert_eq!(site.ingress("web"), ips);
    site.delete("ipaddrclaim", "web");
    site.delete("service", "web");
    eventually("the address is given back", || {
        site.cluster
            .ctl(&["get", "ipaddr", "-o", "name"])
            .is_empty()
    });
    beside_a_core_that_is_not_ours(&mut site);
    site.finish();
}

/// The test plays the core. It writes the fields of the public contract, and no mark or condition of our core.
fn beside_a_core_that_is_not_ours(site: &mut Site) {
    site.components
        .retain(|name, _| *name == Name::Association.text());
    let patch = |kind: Kind, name: &str, patch: Value| {
        let path = format!("{}/{name}", path(kind, TEAM));
        let (code, said) = site.cluster.ask("PATCH", &path, Some(&patch)).unwrap();
        assert_eq!(code, 200, "{said}");
    };
    let (name, ip) = ("ip-203-0-113-9", "203.0.113.9");
    site.cluster
        .create(&claim("theirs", json!({"className": "public"})));
    let spec = json!({"address": ip, "className": "public", "source": {"fromClass": {}}});
    site.cluster.create(&address(name, spec));
    site.serve("first", "theirs", &["IPv4"]);
    site.until_told("first", "claim theirs has no address yet");

    let uid = site.get("ipaddrclaim", "theirs")["metadata"]["uid"].take();
    let bound = json!({"metadata": {"finalizers": ["local.sdn.cozystack.io/address-protection"]},
        "spec": {"claimRef": {"namespace": TEAM, "name": "theirs", "uid": uid}}});
    patch(Kind::IPAddress, name, bound);
    let status = format!("{name}/status");
    patch(
        Kind::IPAddress,
        &status,
        json!({"status": {"phase": "Bound"}}),
    );
    let holds = json!({"phase": "Bound", "className": "public", "addresses": [{"name": name, "address": ip}]});
    patch(
        Kind::IPAddressClaim,
        "theirs/status",
        json!({ "status": holds }),
    );
    assert_eq!(site.until_served("first", "theirs"), [ip]);
    site.delete("service", "first");
    site.serve("second", "theirs", &["IPv4"]);
    assert_eq!(site.until_served("second", "theirs"), [ip]);

    patch(
        Kind::IPAddress,
        &status,
        json!({"status": {"phase": "Released"}}),
    );
    site.delete("ipaddrclaim", "theirs");
    site.until_told("second", "claim theirs is deleted");
    assert_eq!(site.ingress("second"), [ip]);
    site.delete("service", "second");
    eventually("the address is left to the core", || {
        site.get("ipaddr", name)["status"]["associatedTo"].is_null()
    });
}

async fn an_address_that_another_service_shows_is_in_conflict_until_that_lets_go(cluster: Cluster) {
    let site = Site::prepare(cluster);
    site.claim("web", "IPv4");
    site.serve("web", "web", &["IPv4"]);
    let ips = site.until_served("web", "web");
    // MetalLB leaves it to another load balancer.
    site.cluster
        .create(&json!({"apiVersion": "v1", "kind": "Service",
        "metadata": {"name": "past", "namespace": TEAM},
        "spec": {"type": "LoadBalancer", "loadBalancerClass": "example.org/other",
            "allocateLoadBalancerNodePorts": false, "ports": [{"port": 80}]}}));
    let show = |ingress: Value| {
        let status = json!({"status": {"loadBalancer": {"ingress": ingress}}}).to_string();
        let patch = ["patch", "service", "past", "-n", TEAM, "--type=merge"];
        let status = ["--subresource=status", "-p", &status];
        site.cluster.ctl(&[&patch[..], &status].concat());
    };
    let address = format!("ip-{}", ips[0].replace('.', "-"));
    let phase = || site.get("ipaddr", &address)["status"]["phase"].take();
    show(json!([{"ip": ips[0]}]));
    eventually("it is in conflict", || phase() == "Conflict");
    let said = site.get("ipaddr", &address)["status"].to_string();
    assert!(said.contains(&format!("{TEAM}/past")), "{said}");
    assert_eq!(site.get("ipaddrclaim", "web")["status"]["phase"], "Bound");
    assert_eq!(site.ingress("web"), ips);
    show(json!(null));
    eventually("it is as before", || phase() == "Bound");
    site.finish();
}

async fn services_that_have_addresses_already_keep_them_when_the_ledger_takes_over(
    cluster: Cluster,
) {
    let site = Site::prepare(cluster);
    let pool = json!({"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool",
        "metadata": {"name": "mine", "namespace": "metallb-system"},
        "spec": {"addresses": ["203.0.113.128/28"]}});
    site.cluster.create(&pool);
    site.serve("old", "", &["IPv4"]);
    eventually("MetalLB gives it one", || !site.ingress("old").is_empty());
    let ips = site.ingress("old");
    let import = |more: &[&str]| {
        let mut command = Command::new(binary());
        command.args(["import", "services", "--class=public", "--kubeconfig"]);
        let output = command
            .arg(site.cluster.kubeconfig(ADMIN))
            .args(more)
            .output();
        let output = output.unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let said = import(&["--dry-run"]);
    let line = format!(
        "{TEAM}/old  {}\n1 Services would get claims of class public\n",
        ips[0]
    );
    assert_eq!(said, line);
    assert!(
        site.cluster
            .ctl(&["get", "ipaddr", "-o", "name"])
            .is_empty()
    );
    import(&[]);
    site.cluster.wait_bound(TEAM, &["old"]);
    assert_eq!(site.until_served("old", "old"), ips);
    assert_eq!(import(&[]), "0 Services have claims now of class public\n");
    site.delete("service", "old");
    site.serve("new", "old", &["IPv4"]);
    assert_eq!(site.until_served("new", "old"), ips);

    // The pool is for everybody, but for who waits for a claim.
    site.serve("late", "late", &["IPv4"]);
    let waits = site.get("service", "late")["metadata"]["annotations"][POOL].take();
    assert_eq!(waits, "none-after-ipledger");
    site.until_told("late", "there is no IPAddressClaim late");
    assert!(site.ingress("late").is_empty());
    site.claim("late", "IPv4");
    let late = site.until_served("late", "late");

    // A copy of a Service from another time has the address no longer.
    let mut copy = site.get("service", "late");
    for name in ["uid", "resourceVersion", "managedFields"] {
        copy["metadata"].as_object_mut().unwrap().remove(name);
    }
    let spec = copy["spec"].as_object_mut().unwrap();
    spec.retain(|name, _| !name.starts_with("clusterIP"));
    copy["metadata"]["annotations"]
        .as_object_mut()
        .unwrap()
        .remove(CLAIM);
    assert_eq!(copy["metadata"]["annotations"][PINS], late[0]);
    site.delete("service", "late");
    site.cluster.create(&copy);
    eventually("the copy has another address", || {
        let ingress = site.ingress("late");
        !ingress.is_empty() && ingress != late
    });
    site.serve("right", "late", &["IPv4"]);
    site.until_served("right", "late");

    // Whoever writes a pin by hand is warned.
    site.serve("past", "", &["IPv4"]);
    let verbs = "--verb=get,create,patch,delete";
    let role = ["role", "tenant", verbs, "--resource=services"];
    let binding = ["rolebinding", "tenant", "--role=tenant", "--user=tenant"];
    for what in [role, binding] {
        site.cluster
            .ctl(&[&["create", "-n", TEAM], &what[..]].concat());
    }
    let pin = format!("{PINS}={}", ips[0]);
    for past_the_ledger in [&pin, "metallb.io/address-pool=ipledger"] {
        let annotate = ["annotate", "service", "past", "-n", TEAM, "--as=tenant"];
        let annotate = [&annotate[..], &[past_the_ledger]].concat();
        let said = site.cluster.kubectl(&annotate).output().unwrap().stderr;
        let said = String::from_utf8(said).unwrap();
        assert!(said.contains("takes an address past the ledger"), "{said}");
    }
    let mut odd = site.get("service", "past");
    odd["metadata"] =
        json!({"name": "odd", "namespace": TEAM, "annotations": {"x": "x".repeat(260_000)}});
    odd["spec"] = json!({"type": "LoadBalancer", "ports": [{"port": 80}], "externalIPs": [ips[0]]});
    let (_, said) = site
        .cluster
        .send(&["create", "--dry-run=server", "--as=tenant"], &odd);
    assert!(
        said.contains("leave no room") && said.contains("spec.externalIPs takes"),
        "{said}"
    );
    // But not who replaces a Service by its copy, with the pins of the driver in it.
    let file = site.cluster.kubeconfig("copy.json");
    let right = site.get("service", "right");
    std::fs::write(&file, right.to_string()).unwrap();
    let replace = [
        "replace",
        "--force",
        "--as=tenant",
        "-f",
        file.to_str().unwrap(),
    ];
    let said = site.cluster.kubectl(&replace).output().unwrap();
    let warned = String::from_utf8(said.stderr).unwrap();
    assert!(
        said.status.success() && !warned.contains("past the ledger"),
        "{warned}"
    );
    assert_ne!(
        site.get("service", "right")["metadata"]["uid"],
        right["metadata"]["uid"]
    );
    site.until_served("right", "late");

    // What the value `loadBalancer.pinActions` sets.
    let all = ["get", "validatingadmissionpolicybindings", "-o", "name"];
    let all = site.cluster.ctl(&all);
    let binding = all.lines().find(|name| name.contains("pins")).unwrap();
    let deny = r#"{"spec": {"validationActions": ["Deny"]}}"#;
    site.cluster
        .ctl(&["patch", binding, "--type=merge", "-p", deny]);
    eventually("a pin by hand is refused", || {
        let annotate = ["annotate", "service", "past", "-n", TEAM, "--as=tenant"];
        let pin = ["--dry-run=server", "lbipam.cilium.io/ips=192.0.2.1"];
        let said = site
            .cluster
            .kubectl(&[&annotate[..], &pin].concat())
            .output();
        let said = said.unwrap();
        !said.status.success() && String::from_utf8_lossy(&said.stderr).contains("past the ledger")
    });
    site.finish();
}
