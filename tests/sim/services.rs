//! Services that are to have the addresses of claims, a load balancer that does as it is told, and the association drivers
//! between them. What must hold at every revision is in `oracle/pins.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ipledger_core::api::{
    ClaimPhase, IPAddress, IPAddressClaimSpec, IPAddressSpec, Key, LoadBalancerIngress,
    LoadBalancerStatus, Service, ServiceSpec,
};
use ipledger_core::runtime::{Executor, LogEvents};
use ipledger_core::store::Part;
pub use ipledger_drivers::association::CLAIM;
use ipledger_drivers::association::{Association, FENCE, FINALIZER, PINNED, Pin};

use crate::ledger::{Ledger, Who};
use crate::rng::Rng;
use crate::world::{Failure, World};

/// Where the load balancer reads which addresses a Service is to have.
pub const PINS: &str = "metallb.io/loadBalancerIPs";
/// Where it reads from which pool they are to come.
const POOL: &str = "metallb.io/address-pool";

/// An annotation of the tenant.
pub const OWN: &str = "example.com/owner";

/// Starts association drivers, which all work.
pub fn start(world: &mut World, drivers: usize) {
    for n in 0..drivers {
        world.run(
            format!("association-{n}"),
            Who::Driver,
            Box::new(|store, clock, progress| {
                let pin = Pin::named("metallb").expect("it is known");
                let events = Arc::new(LogEvents);
                Executor::new(Association::new(pin), store, clock, progress, events)
            }),
        );
    }
}

/// Has a Service ask for a claim, whether or not it is there already.
pub fn ask(ledger: &Ledger, key: &Key, claim: &str) {
    let wanted = (CLAIM.to_owned(), claim.to_owned());
    let asks = |service: &mut Service| service.metadata.annotations.extend([wanted.clone()]);
    if !ledger.edit(Who::Tenant, key, Part::Main, asks) {
        let mut service = Service::default();
        service.metadata.namespace.clone_from(&key.namespace);
        service.metadata.name.clone_from(&key.name);
        service.spec.type_ = "LoadBalancer".to_owned();
        let own = (OWN.to_owned(), "the tenant".to_owned());
        service.metadata.annotations.extend([own]);
        asks(&mut service);
        ledger.add(Who::Tenant, &service);
    }
}

/// Has a Service ask for nothing any more.
pub fn ask_nothing(ledger: &Ledger, key: &Key) {
    ledger.edit(Who::Tenant, key, Part::Main, |service: &mut Service| {
        service.metadata.annotations.remove(CLAIM);
    });
}

/// A tool that knows only the manifest takes away what it did not write. (An association is recorded on the address, too. If
/// both records are lost at once, nobody can tell who had the address.)
pub fn strip(ledger: &Ledger, key: &Key) {
    if ledger.all::<IPAddressSpec>().iter().any(is_wiped) {
        return;
    }
    ledger.edit(Who::Tenant, key, Part::Main, |service: &mut Service| {
        service.metadata.annotations.retain(|name, _| name == CLAIM);
    });
}

/// What a Service is made from again after it was deleted: a copy of what it was, with all annotations in it.
pub fn copy(ledger: &Ledger, key: &Key) -> Option<Service> {
    let service = Service::from_object(&ledger.get(key).ok()?).ok()?;
    let mut copy = Service::default();
    copy.metadata.namespace = service.metadata.namespace;
    copy.metadata.name = service.metadata.name;
    copy.metadata.annotations = service.metadata.annotations;
    copy.spec = service.spec;
    Some(copy)
}

fn is_wiped(address: &IPAddress) -> bool {
    address.metadata.has_finalizer(FINALIZER) && !address.is_associated()
}

/// Wipes what an address says of its Service.
pub fn wipe(ledger: &Ledger, rng: &mut Rng) {
    let addresses = ledger.all::<IPAddressSpec>();
    let associated: Vec<_> = addresses.iter().filter(|a| a.is_associated()).collect();
    let services = ledger.all::<ServiceSpec>();
    let mut using = services.iter().filter(|service| !shown(service).is_empty());
    let is_recorded = using.all(|service| service.metadata.annotation(PINNED).is_some());
    if is_recorded && !associated.is_empty() {
        let key = rng.pick(&associated).key();
        ledger.edit(
            Who::Driver,
            &key,
            Part::Status,
            |address: &mut IPAddress| {
                address.status.get_or_insert_default().associated_to = None;
            },
        );
    }
}

/// What the load balancer of a Service takes traffic on.
pub fn shown(service: &Service) -> BTreeSet<String> {
    let balancer = service.status.iter().flat_map(|s| &s.load_balancer);
    let ingress = balancer.flat_map(|balancer| &balancer.ingress);
    ingress.map(|entry| entry.ip.clone()).collect()
}

/// The load balancer. It looks at a Service when that has changed, and at all of them when one is deleted.
#[derive(Default)]
pub struct Balancer {
    /// The Services that it knows, and how it has seen them.
    seen: BTreeMap<Key, Option<u64>>,
}

impl Balancer {
    /// Looks at one Service, if there is a reason to. Returns whether there was.
    pub fn look(&mut self, ledger: &Ledger, key: &Key) -> bool {
        let services = ledger.all::<ServiceSpec>();
        let Some(service) = services.iter().find(|service| service.key() == *key) else {
            let is_deleted = self.seen.contains_key(key);
            if is_deleted {
                self.seen.clear();
            }
            return is_deleted;
        };
        let now = service.metadata.resource_version.map(|revision| revision.0);
        let is_news = self.seen.insert(key.clone(), now) != Some(now);
        if is_news {
            balance(ledger, service, &services);
        }
        is_news
    }
}

/// The load balancer keeps the address of a Service that asks for none, and gives none to two.
fn balance(ledger: &Ledger, service: &Service, services: &[Service]) {
    let pins = service.metadata.annotation(PINS).unwrap_or_default();
    let pins: BTreeSet<String> = pins
        .split(',')
        .map(str::to_owned)
        .filter(|ip| !ip.is_empty())
        .collect();
    let now = shown(service);
    let others = services.iter().filter(|other| other.key() != service.key());
    let taken: BTreeSet<String> = others.flat_map(shown).collect();
    let next = if pins.is_empty() {
        match service.metadata.annotation(POOL) {
            Some(_) => BTreeSet::new(),
            None => now.clone(),
        }
    } else if now == pins || pins.is_disjoint(&taken) {
        pins
    } else {
        BTreeSet::new()
    };
    if now != next {
        show(ledger, &service.key(), next);
    }
}

/// The load balancer says that it takes traffic for a Service on these addresses.
pub fn show(ledger: &Ledger, key: &Key, ips: impl IntoIterator<Item = String>) {
    let ingress = ips.into_iter().map(|ip| LoadBalancerIngress {
        ip,
        ..LoadBalancerIngress::default()
    });
    let balancer = LoadBalancerStatus {
        ingress: ingress.collect(),
        ..LoadBalancerStatus::default()
    };
    let show = |service: &mut Service| {
        service.status.get_or_insert_default().load_balancer = Some(balancer);
    };
    ledger.edit(Who::Sketch, key, Part::Status, show);
}

/// Each claim that has addresses serves one of the Services that ask for it, and nothing is left of the others.
pub fn at_rest(ledger: &Ledger) -> Result<(), Failure> {
    let services = ledger.all::<ServiceSpec>();
    let addresses = ledger.all::<IPAddressSpec>();
    for claim in ledger.all::<IPAddressClaimSpec>() {
        let name = claim.metadata.name.as_str();
        let asks = |service: &&Service| service.metadata.annotation(CLAIM) == Some(name);
        let asking: Vec<_> = services.iter().filter(asks).collect();
        let serving = asking.iter().filter(|service| !shown(service).is_empty());
        let expected = usize::from(claim.phase() == Some(ClaimPhase::Bound) && !asking.is_empty());
        if serving.count() < expected {
            return Err(format!(
                "at rest: {} serves nobody who asks for it",
                claim.key()
            ));
        }
    }
    for service in &services {
        let key = service.key();
        let has = |address: &&IPAddress| {
            let workload = address
                .status
                .as_ref()
                .and_then(|s| s.associated_to.as_ref());
            workload.is_some_and(|workload| workload.uid == service.metadata.uid)
        };
        let ips: BTreeSet<String> = addresses
            .iter()
            .filter(has)
            .map(|a| a.spec.address.clone())
            .collect();
        if shown(service) != ips {
            return Err(format!(
                "at rest: {key} has {ips:?} and shows {:?}",
                shown(service)
            ));
        }
        let annotation = |name| service.metadata.annotation(name);
        // A Service that waits for a claim is kept from other pools.
        let is_kept_off = annotation(CLAIM).is_some() && annotation(PINS).is_none();
        let has_some = [PINS, POOL, PINNED]
            .iter()
            .any(|name| annotation(name).is_some());
        if ips.is_empty() && has_some && !is_kept_off || annotation(FENCE).is_some() {
            return Err(format!("at rest: something is left on {key}"));
        }
    }
    let left = addresses.iter().find(|address| is_wiped(address));
    match left {
        Some(left) => Err(format!(
            "at rest: {} has a finalizer that nobody needs",
            left.key()
        )),
        None => Ok(()),
    }
}
