//! The same driver on the real Nautobot and the real NetBox.

use ipledger_core::api::Kind::{IPAddress, IPAddressClaim, IPAddressClass};
use ipledger_tests::python::Python;
use serde_json::{Value, json};

use crate::site::{Driver, Site, name_of, text, until};

const LAUNCHER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tools/ipam.py");
const PREFIXES: [&str; 3] = ["192.0.2.0/30", "198.51.100.0/30", "2001:db8::/64"];

struct Ipam {
    name: &'static str,
    server: Python,
    token: String,
    /// What the product wants to be told of every object.
    common: Value,
    site: Site,
}

impl Ipam {
    fn start(name: &'static str, common: Value) -> Ipam {
        let server = Python::serve(name, &[], |folder| {
            [LAUNCHER, "serve", name, folder]
                .map(str::to_owned)
                .to_vec()
        });
        let token = std::fs::read_to_string(server.folder.path().join("token")).unwrap();
        Ipam {
            name,
            server,
            token,
            common,
            site: Site::new(),
        }
    }

    fn ask(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let headers = format!(
            "Authorization: Token {}\r\nContent-Type: application/json\r\nAccept: application/json\r\n",
            self.token
        );
        let (status, text) = self.server.ask(
            method,
            &format!("/api/{path}/"),
            &headers,
            &body.to_string(),
        );
        assert!(
            status < 300 || (status, method) == (404, "GET"),
            "{method} {path}: {text}"
        );
        (status, serde_json::from_str(&text).unwrap_or_default())
    }

    fn create(&self, path: &str, fields: &Value) -> String {
        let mut object = self.common.as_object().unwrap().clone();
        object.extend(fields.as_object().unwrap().clone());
        self.ask("POST", path, &object.into()).1["id"]
            .to_string()
            .replace('"', "")
    }

    fn has(&self, id: &str) -> bool {
        self.ask("GET", &format!("ipam/ip-addresses/{id}"), &json!({}))
            .0
            == 200
    }

    fn class(&self, name: &str, parameters: &Value) {
        let provisioner = format!("{}.drivers.local.sdn.cozystack.io", self.name);
        self.site.class(name, &provisioner, "Delete", parameters);
    }

    /// Starts a driver whose token is wrong at first.
    fn drive(&self) -> Driver {
        let file = self.site.folder.path().join("token");
        std::fs::write(&file, "wrong").unwrap();
        let driver = self.site.drive("", &format!(
            "{} --url http://{}/api/ --api-token-file {} --cluster-id one --provider-delay 1s --check-interval 2s --sweep-grace 1s",
            self.name, self.server.address, file.display()
        ));
        self.site
            .until_reason(IPAddressClass, "lan", "ProviderDenied");
        std::fs::write(&file, format!("{}\n", self.token)).unwrap();
        driver
    }

    /// `apart` is the field that puts an object into another namespace or VRF; `assign` gives an address to an interface.
    fn prove(&self, apart: (&str, Value), assign: impl Fn(&str)) {
        // The first write loads much of the product, which can take longer than a driver waits.
        self.create("ipam/prefixes", &json!({"prefix": "198.18.0.0/24"}));
        self.create("ipam/ip-addresses", &json!({"address": "198.18.0.1/24"}));
        for prefix in PREFIXES {
            self.create("ipam/prefixes", &json!({"prefix": prefix}));
        }
        for prefix in [PREFIXES[0], "203.0.113.0/24"] {
            self.create(
                "ipam/prefixes",
                &json!({"prefix": prefix, apart.0: apart.1}),
            );
        }
        self.class("lan", &json!({"prefixes": PREFIXES}));
        self.class(
            "apart",
            &json!({"prefixes": ["203.0.113.0/24"], apart.0: apart.1}),
        );
        self.class("absent", &json!({"prefixes": ["203.0.113.0/24"]}));
        let driver = self.drive();
        self.fills_its_prefixes_and_releases();
        self.adopts_and_reports_copies(&driver);
        self.loses_and_keeps(assign);
    }

    fn fills_its_prefixes_and_releases(&self) {
        let site = &self.site;
        site.create(
            IPAddressClaim,
            &json!({"name": "dual"}),
            &json!({"className": "lan", "family": "Dual"}),
        );
        assert_eq!(site.bound("dual").0, name_of("192.0.2.1"));
        let long = "long".repeat(60);
        let [_, (address, id), _] = ["a", "b", &long].map(|claim| site.obtain(claim, "lan"));
        assert_eq!(address, name_of("198.51.100.1"));
        for (claim, class, reason) in [
            ("late", "lan", "ProviderQuotaExceeded"),
            ("astray", "absent", "ProviderRefused"),
        ] {
            site.claim(claim, class);
            site.until_reason(IPAddressClaim, claim, reason);
        }
        site.delete(IPAddressClaim, "astray");
        site.delete(IPAddressClaim, "b");
        assert_eq!(site.bound("late").0, address);
        assert!(!self.has(&id));
    }

    fn adopts_and_reports_copies(&self, driver: &Driver) {
        let site = &self.site;
        let class = text(&site.get(IPAddressClass, "lan")["metadata"]["uid"]);
        let served = text(&site.get(IPAddressClaim, "a")["metadata"]["uid"]);
        let make = |n: u8, cluster: &str, claim: &str| {
            let description = format!("ipledger:{cluster}:{claim}:{class} ticket 7");
            self.create(
                "ipam/ip-addresses",
                &json!({"address": format!("2001:db8::a{n}/64"), "description": description}),
            )
        };
        let adopted = make(1, "one", &served);
        let address = site.adopt(&adopted, "2001:db8::a1", "lan");
        site.until_reason(IPAddress, &address, "Adopted");
        let (_, kept) = self.ask("GET", &format!("ipam/ip-addresses/{adopted}"), &json!({}));
        assert_eq!(kept["description"], "ticket 7");
        site.delete(IPAddress, &address);
        site.until_gone(&address);
        site.until_phase(
            IPAddress,
            &site.adopt("../prefixes/1", "2001:db8::b", "lan"),
            "Lost",
        );
        // An IPAM cannot tell whether a claim that a restored ledger lacks still uses this.
        let forgotten = make(0, "one", "unknown");
        // They lie on a later page.
        let (theirs, copy) = (make(2, "one-more", &served), make(3, "one", &served));
        until("the copy is reported", || {
            let said = driver.said();
            said.lines()
                .any(|line| line.contains("is kept") && line.contains("2001:db8::a3"))
        });
        assert!(self.has(&copy));
        assert!(self.has(&theirs) && self.has(&adopted) && self.has(&forgotten));
    }

    fn loses_and_keeps(&self, assign: impl Fn(&str)) {
        let site = &self.site;
        let (lost, id) = site.obtain("lost", "apart");
        self.ask("DELETE", &format!("ipam/ip-addresses/{id}"), &json!({}));
        site.until_phase(IPAddressClaim, "lost", "Lost");
        // The IPAM offers the lost IP first.
        let (address, id) = site.obtain("next", "apart");
        assert_eq!(address, name_of("203.0.113.2"));
        site.give_up("lost", &lost);
        assign(&id);
        site.delete(IPAddressClaim, "next");
        site.until_reason(IPAddress, &address, "InUseAtProvider");
        assert!(self.has(&id));
    }

    fn interface(&self) -> String {
        let kind = self.create(
            "virtualization/cluster-types",
            &json!({"name": "t", "slug": "t"}),
        );
        let cluster = self.create(
            "virtualization/clusters",
            &json!({"name": "c", "type": kind, "cluster_type": kind}),
        );
        let machine = self.create(
            "virtualization/virtual-machines",
            &json!({"name": "m", "cluster": cluster}),
        );
        self.create(
            "virtualization/interfaces",
            &json!({"name": "eth0", "virtual_machine": machine}),
        )
    }
}

#[test]
fn nautobot_allocates_runs_full_adopts_loses_and_releases() {
    let ipam = Ipam::start(
        "nautobot",
        json!({"status": "Active", "namespace": "Global"}),
    );
    ipam.create("ipam/namespaces", &json!({"name": "Apart"}));
    ipam.prove(("namespace", json!("Apart")), |id| {
        ipam.create(
            "ipam/ip-address-to-interface",
            &json!({"ip_address": id, "vm_interface": ipam.interface()}),
        );
    });
}

#[test]
fn netbox_allocates_runs_full_adopts_loses_and_releases() {
    let ipam = Ipam::start("netbox", json!({}));
    let vrf: u64 = ipam
        .create("ipam/vrfs", &json!({"name": "Apart"}))
        .parse()
        .unwrap();
    ipam.prove(("vrf", json!(vrf)), |id| {
        let assigned = json!({"assigned_object_type": "virtualization.vminterface", "assigned_object_id": ipam.interface()});
        ipam.ask("PATCH", &format!("ipam/ip-addresses/{id}"), &assigned);
    });
}
