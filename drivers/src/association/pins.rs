//! How each load balancer is told which addresses a Service is to have.

use ipledger_core::api::{IPAddress, IPAddressClass, Service};
use ipledger_core::net::Ip;
use serde_json::Value;

use super::nlb;
use crate::provider;

/// The name of the pool that MetalLB has of us.
pub(super) const POOL: &str = "ipledger";

/// By which a Service asked MetalLB for a pool in earlier times. It is still read.
const OLD_POOL_KEY: &str = "metallb.universe.tf/address-pool";

/// Older names of pins, which MetalLB and Cilium still read.
const OLD_KEYS: [&str; 2] = [
    "metallb.universe.tf/loadBalancerIPs",
    "io.cilium/lb-ipam-ips",
];

/// The class parameter that chooses the load balancer.
pub(crate) const PARAMETER: &str = "pin";

/// Longest word that an error repeats.
const SHOWN_CHARS: usize = 64;

/// A load balancer, as far as it can be told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pin {
    /// Its name in the class parameter `pin`.
    pub name: &'static str,
    /// The annotation of a Service that it reads; `None` if nobody is to be told.
    pub key: Option<&'static str>,
    /// How many addresses it takes.
    pub most: usize,
    /// What makes it let go of an address that the Service is no longer to have, if the end of the pin alone does not:
    /// an annotation and its value.
    pub release: Option<(&'static str, &'static str)>,
}

impl Pin {
    /// Every load balancer that can be told.
    pub const ALL: [Pin; 7] = [
        Pin {
            // A Service that asks for no address any more keeps the one that it has, unless it asks for a pool that
            // does not have that address.
            release: Some(("metallb.io/address-pool", "none-after-ipledger")),
            ..Pin::of("metallb", "metallb.io/loadBalancerIPs", 2)
        },
        Pin::of("cilium", "lbipam.cilium.io/ips", 2),
        Pin::of("kube-vip", "kube-vip.io/loadbalancerIPs", 2),
        Pin::of("purelb", "purelb.io/addresses", 2),
        Pin::of("openelb", "eip.openelb.kubesphere.io/v1alpha1", 1),
        Pin::AWS,
        Pin::NONE,
    ];

    /// A network load balancer of AWS.
    pub const AWS: Pin = Pin {
        release: Some((nlb::KEY, nlb::WAITING)),
        ..Pin::of("aws", nlb::KEY, 1)
    };

    /// Nobody is told: it is only recorded which Service has an address.
    pub const NONE: Pin = Pin {
        name: "none",
        key: None,
        most: 2,
        release: None,
    };

    const fn of(name: &'static str, key: &'static str, most: usize) -> Pin {
        Pin {
            name,
            key: Some(key),
            most,
            release: None,
        }
    }

    /// The one of this name.
    ///
    /// # Errors
    /// There is none; the message names those that there are.
    pub fn named(name: &str) -> Result<Pin, String> {
        let found = Pin::ALL.into_iter().find(|pin| pin.name == name);
        found.ok_or_else(|| {
            let names = Pin::ALL.map(|pin| pin.name).join(", ");
            let name: String = name.chars().take(SHOWN_CHARS).collect();
            format!("there is no load balancer {name:?}: write one of {names}")
        })
    }

    /// What of a Service keeps its load balancer from giving it an address that is pinned, and what to do.
    pub fn obstacle(&self, service: &Service) -> Option<String> {
        let (key, released) = self.release.filter(|_| *self != Pin::AWS)?;
        if !service.spec.load_balancer_ip.is_empty() {
            let name = self.name;
            return Some(format!(
                "{name} gives no address to a Service that names one in spec.loadBalancerIP, too; remove that field"
            ));
        }
        let pool = |key| service.metadata.annotation(key).map(|pool| (key, pool));
        let (key, pool) = pool(key).or_else(|| pool(OLD_POOL_KEY))?;
        if [released, POOL].contains(&pool) {
            return None;
        }
        Some(format!(
            "the annotation {key} asks for an address of the pool {pool}; remove it, or ask for no claim"
        ))
    }

    /// The one that this Service has an annotation for.
    pub(super) fn of_service(service: &Service) -> Option<Pin> {
        let written = Annotation::written_to(service)?;
        let reads = |pin: &Pin| {
            let keys = pin.key.into_iter().chain(pin.release.map(|(key, _)| key));
            { keys }.any(|key| key == written.key)
        };
        Pin::ALL.into_iter().find(reads)
    }

    /// The one that a class chooses, or this one if it chooses none. Elastic IPs have a default of their own.
    ///
    /// # Errors
    /// The class names one that there is not.
    pub fn of_class(class: &IPAddressClass, default: Pin) -> Result<Pin, String> {
        let parameters = class.spec.parameters.as_ref();
        let chosen = parameters.map_or(Ok(None), Pin::of_parameters);
        let chosen = chosen.map_err(|e| format!("class {}, {e}", class.metadata.name))?;
        let is_elastic = class.spec.provisioner == provider::AWS.name;
        Ok(chosen.unwrap_or(if is_elastic { Pin::AWS } else { default }))
    }

    /// The one that the parameters of a class choose, if they choose one.
    ///
    /// # Errors
    /// There is none of that name.
    pub(crate) fn of_parameters(parameters: &Value) -> Result<Option<Pin>, String> {
        let Some(value) = parameters.get(PARAMETER) else {
            return Ok(None);
        };
        // (What is no text is shown as it is written.)
        let named = value
            .as_str()
            .map_or_else(|| Pin::named(&value.to_string()), Pin::named);
        named
            .map(Some)
            .map_err(|e| format!("parameter `{PARAMETER}`: {e}"))
    }

    /// The annotation that pins these addresses.
    pub(super) fn annotation(&self, ips: &[Ip]) -> Option<Annotation> {
        let ips = ips.iter().take(self.most).map(Ip::to_string);
        let value = ips.collect::<Vec<_>>().join(",");
        Some(Annotation::new(self.key?, value)).filter(|a| !a.value.is_empty())
    }
}

/// Removes every pin of an address that the Service is to let go of, beside the one that the driver has on record. Its owner can
/// remove that record, and an imported Service may have the pin under an older name.
pub(super) fn unpin(service: &mut Service, address: &IPAddress) {
    let is_it = |text: &str| {
        Ip::parse(text).is_ok_and(|ip| Some(ip) == address.ip())
            || Some(text) == nlb::allocation(address)
    };
    let recorded = Annotation::written_to(service).map(|written| written.key);
    let keys = Pin::ALL.iter().filter_map(|pin| pin.key).chain(OLD_KEYS);
    for key in keys.filter(|key| recorded.as_deref() != Some(key)) {
        let pinned = service.metadata.annotation(key).unwrap_or_default();
        if pinned.split(',').map(str::trim).any(is_it) {
            service.metadata.annotations.remove(key);
        }
    }
}

/// An annotation that this driver writes to a Service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Annotation {
    pub(super) key: String,
    pub(super) value: String,
    /// The IP, where the value is a provider's id for it.
    pub(super) stands_for: Option<Ip>,
}

impl Annotation {
    pub(super) fn new(key: &str, value: String) -> Annotation {
        Annotation {
            key: key.to_owned(),
            value,
            stands_for: None,
        }
    }

    /// As [`PINNED`](super::PINNED) records it.
    pub(super) fn record(&self) -> String {
        let ip = self.stands_for.map(|ip| format!(" {ip}"));
        format!("{}={}{}", self.key, self.value, ip.unwrap_or_default())
    }

    /// The one that the driver has written to this Service, if it is still there as it was written.
    pub(super) fn written_to(service: &Service) -> Option<Annotation> {
        let (key, value) = service
            .metadata
            .annotation(super::PINNED)?
            .split_once('=')?;
        let (value, ip) = value.split_once(' ').unwrap_or((value, ""));
        let is_there = service.metadata.annotation(key) == Some(value);
        is_there.then(|| Annotation {
            stands_for: Ip::parse(ip).ok(),
            ..Annotation::new(key, value.to_owned())
        })
    }

    /// The addresses that it pins.
    pub(super) fn ips(&self) -> impl Iterator<Item = Ip> {
        let all = self.value.split(',');
        all.filter_map(|text| Ip::parse(text).ok())
            .chain(self.stands_for)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn ips(texts: &[&str]) -> Vec<Ip> {
        texts.iter().map(|text| Ip::parse(text).unwrap()).collect()
    }

    #[test]
    fn each_load_balancer_reads_its_own_annotation() {
        let both = ips(&["198.18.0.1", "fd00::1"]);
        let told = |name: &str| {
            let annotation = Pin::named(name).unwrap().annotation(&both)?;
            Some(format!("{}={}", annotation.key, annotation.value))
        };
        let expected = [
            (
                "metallb",
                Some("metallb.io/loadBalancerIPs=198.18.0.1,fd00::1"),
            ),
            ("cilium", Some("lbipam.cilium.io/ips=198.18.0.1,fd00::1")),
            (
                "kube-vip",
                Some("kube-vip.io/loadbalancerIPs=198.18.0.1,fd00::1"),
            ),
            ("purelb", Some("purelb.io/addresses=198.18.0.1,fd00::1")),
            (
                "openelb",
                Some("eip.openelb.kubesphere.io/v1alpha1=198.18.0.1"),
            ),
            ("none", None),
        ];
        for (name, text) in expected {
            assert_eq!(told(name).as_deref(), text, "{name}");
        }
        // That of AWS is told no IP.
        assert_eq!(Pin::ALL.len(), expected.len() + 1);
    }

    #[test]
    fn a_class_that_names_no_load_balancer_has_the_default_one() {
        let chosen = |parameters| {
            let mut class = IPAddressClass::default();
            class.metadata.name = "public".to_owned();
            class.spec.parameters = parameters;
            Pin::of_class(&class, Pin::NONE).map(|pin| pin.name)
        };
        assert_eq!(chosen(None), Ok("none"));
        assert_eq!(chosen(Some(json!({"addresses": []}))), Ok("none"));
        assert_eq!(chosen(Some(json!({"pin": "metallb"}))), Ok("metallb"));
        for wrong in [json!("metalLB"), json!(7)] {
            let error = chosen(Some(json!({"pin": wrong}))).unwrap_err();
            assert!(
                error.starts_with("class public, parameter `pin`: "),
                "{error}"
            );
            assert!(error.contains("metallb, cilium, kube-vip"), "{error}");
        }
    }

    #[test]
    fn what_keeps_metallb_from_a_pinned_address_is_named() {
        let metallb = Pin::named("metallb").unwrap();
        let mut service = Service::default();
        let mut pool = |pool: &str| {
            let annotation = ("metallb.io/address-pool".to_owned(), pool.to_owned());
            service.metadata.annotations.extend([annotation]);
            metallb.obstacle(&service)
        };
        assert!(pool("mine").unwrap().contains("the pool mine; remove it"));
        assert_eq!(pool("ipledger"), None);
        assert_eq!(pool("none-after-ipledger"), None);
        service.spec.load_balancer_ip = "192.0.2.7".to_owned();
        assert!(
            metallb
                .obstacle(&service)
                .unwrap()
                .contains("remove that field")
        );
        assert_eq!(Pin::named("cilium").unwrap().obstacle(&service), None);
    }

    #[test]
    fn an_annotation_that_somebody_has_changed_is_not_ours() {
        let mut service = Service::default();
        let mut annotate = |key: &str, value: &str| {
            let annotation = (key.to_owned(), value.to_owned());
            service.metadata.annotations.extend([annotation]);
            Annotation::written_to(&service).map(|a| a.ips().collect::<Vec<_>>())
        };
        assert_eq!(annotate("a", "10.0.0.1"), None);
        assert_eq!(
            annotate(super::super::PINNED, "a=10.0.0.1"),
            Some(ips(&["10.0.0.1"]))
        );
        assert_eq!(annotate("a", "10.0.0.2"), None);
    }
}
