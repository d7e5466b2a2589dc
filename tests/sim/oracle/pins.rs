//! No address is pinned on two Services, at any revision, or on the next one before the load balancer of the last one has let
//! it go (rule one-pin-an-address). A driver leaves the annotations of the tenant alone.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::{Key, Object, Service};

use crate::ledger::Who;
use crate::services::{OWN, PINS, shown};

/// What the drivers have pinned on which Service, or left there.
#[derive(Default)]
pub struct Pins {
    pinned: BTreeMap<String, Key>,
    /// On which Service each address was pinned last, if that is still there.
    last: BTreeMap<String, Key>,
    /// What the load balancer of each Service takes traffic on.
    shown: BTreeMap<Key, BTreeSet<String>>,
    /// The Services that have an annotation of their tenant.
    annotated: BTreeSet<Key>,
}

impl Pins {
    /// Takes in a write to a Service. Returns what is wrong with it.
    pub fn written(&mut self, who: Who, service: &Object, gone: bool) -> Option<String> {
        let key = service.key();
        if !gone && service.metadata.annotation(OWN).is_some() {
            self.annotated.insert(key.clone());
        } else if self.annotated.remove(&key) && who == Who::Driver {
            return Some(format!(
                "a driver removes an annotation of the tenant from {key}"
            ));
        }
        let pins = service.metadata.annotations.get(PINS).filter(|_| !gone);
        let ips: BTreeSet<&str> = pins.into_iter().flat_map(|ips| ips.split(',')).collect();
        self.pinned
            .retain(|ip, other| *other != key || ips.contains(ip.as_str()));
        if gone {
            self.last.retain(|_, last| *last != key);
            self.shown.remove(&key);
        } else {
            let service = Service::from_object(service).expect("it is well-formed");
            self.shown.insert(key.clone(), shown(&service));
        }
        // Nobody keeps a tenant from writing what he likes. The drivers are not to take it over.
        for ip in ips.into_iter().filter(|_| who == Who::Driver) {
            let other = self.pinned.insert(ip.to_owned(), key.clone());
            if let Some(other) = other.filter(|other| *other != key) {
                return Some(format!("{ip} is pinned on {key} and on {other}"));
            }
            let last = self.last.insert(ip.to_owned(), key.clone());
            let last = last.filter(|last| *last != key && self.shown[last].contains(ip));
            if let Some(last) = last {
                return Some(format!(
                    "{ip} is pinned on {key}, and {last} still shows it"
                ));
            }
        }
        None
    }
}
