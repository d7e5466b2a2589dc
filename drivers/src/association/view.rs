//! What is known of Services, claims, addresses and classes, and how they refer to each other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ipledger_core::api::{
    IPAddress, IPAddressClaimSpec, IPAddressClassSpec, IPAddressSpec, Key, Kind, Objects, Resource,
    ResourceSpec, Service, ServiceSpec, Typed,
};
use ipledger_core::net::{Ip, RangeSet};
use ipledger_core::runtime::{Around, Change, Facts, Need};
use ipledger_core::store::rules::check_name;

use super::intruders::is_odd;
use super::pins::Annotation;
use super::{CLAIM, FINALIZER, PINNED};
use crate::range::Parameters;

/// The workloads that this driver looks after, in `status.associatedTo`.
pub(super) const SERVICE: &str = Kind::Service.name();

/// Something that an object says, by which it is looked up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    /// A Service asks for this claim.
    Asks(Key),
    /// An address is associated to this Service.
    Has(Key),
    /// By its annotations, a Service was given this IP and still has it.
    Remembers(Ip),
    /// The load balancer of a Service takes traffic on this IP.
    Shows(Ip),
}

/// Everything that was observed, but for addresses that nobody holds.
#[derive(Default)]
pub(super) struct View {
    objects: Objects<Typed>,
    links: BTreeSet<(Link, Key)>,
    /// The addresses that each class hands out.
    ranges: BTreeMap<String, RangeSet>,
}

/// The claim that a Service asks for, if its name is one.
pub(super) fn asked(service: &Service) -> Option<Key> {
    let name = service.metadata.annotation(CLAIM)?;
    check_name(name).ok()?;
    Some(Key::claim(&service.metadata.namespace, name))
}

/// The Service that has an address.
pub(crate) fn associate(address: &IPAddress) -> Option<Key> {
    let workload = address.status.as_ref()?.associated_to.as_ref()?;
    (workload.kind == SERVICE).then(|| Key {
        kind: Kind::Service,
        namespace: workload.namespace.clone(),
        name: workload.name.clone(),
    })
}

/// The addresses that a Service was given by this driver and still has, whatever the addresses say.
pub(super) fn remembered(service: &Service) -> BTreeSet<Ip> {
    if service.metadata.annotation(PINNED).is_none() {
        return BTreeSet::new();
    }
    let written = Annotation::written_to(service);
    let pinned = written.iter().flat_map(Annotation::ips);
    pinned.chain(service.ingress()).collect()
}

fn links(object: &Typed) -> Vec<Link> {
    if let Some(service) = object.get::<ServiceSpec>() {
        let mut links: Vec<Link> = asked(&service).map(Link::Asks).into_iter().collect();
        links.extend(remembered(&service).into_iter().map(Link::Remembers));
        links.extend(service.ingress().map(Link::Shows));
        return links;
    }
    let address = object.get::<IPAddressSpec>();
    let service = address.and_then(|address| associate(&address));
    service.map(Link::Has).into_iter().collect()
}

/// Whether this driver may ever have to do with the object.
fn matters(object: &Typed) -> bool {
    object.get::<IPAddressSpec>().is_none_or(|address| {
        address.spec.claim_ref.is_some()
            || address.is_associated()
            || address.metadata.has_finalizer(FINALIZER)
            || is_odd(&address)
    })
}

impl View {
    /// Takes in a change, and names the Services and addresses that it concerns.
    pub(super) fn observe(&mut self, change: &Change) -> BTreeSet<Key> {
        let key = &change.key;
        let mut concerned = BTreeSet::new();
        if key.kind == Kind::IPAddressClass {
            let class = change.after::<IPAddressClassSpec>();
            match class.and_then(|class| Parameters::parse(class.spec.parameters.as_ref()).ok()) {
                Some(parameters) => self.ranges.insert(key.name.clone(), parameters.usable),
                None => self.ranges.remove(&key.name),
            };
        }
        let before = self.objects.remove(key);
        for object in before.iter() {
            self.name_concerned(object, &mut concerned);
            for link in links(object) {
                self.links.remove(&(link, key.clone()));
            }
        }
        if let Some(now) = change.now().filter(|now| matters(now)) {
            for link in links(now) {
                self.links.insert((link, key.clone()));
            }
            self.name_concerned(now, &mut concerned);
            self.objects.insert(now.clone());
        }
        concerned
    }

    fn name_concerned(&self, object: &Typed, concerned: &mut BTreeSet<Key>) {
        let key = object.key();
        if let Some(address) = object.get::<IPAddressSpec>() {
            self.concerned_by(&address, concerned);
        }
        for link in links(object) {
            match link {
                Link::Has(service) => drop(concerned.insert(service)),
                Link::Shows(ip) | Link::Remembers(ip) => {
                    let address = Key::address(ip.object_name());
                    if let Some(address) = self.observed::<IPAddressSpec>(&address) {
                        self.concerned_by(&address, concerned);
                    }
                }
                Link::Asks(_) => {}
            }
        }
        match key.kind {
            Kind::Service => drop(concerned.insert(key)),
            Kind::IPAddressClaim => concerned.extend(self.linked(Link::Asks(key))),
            // It may name another load balancer now.
            Kind::IPAddressClass => concerned.extend(self.keys(Kind::Service)),
            _ => {}
        }
    }

    /// What has to do with an address: the Services that want it or had it, and itself if something is wrong with it.
    fn concerned_by(&self, address: &IPAddress, concerned: &mut BTreeSet<Key>) {
        if let Some(claim) = &address.spec.claim_ref {
            concerned.extend(self.linked(Link::Asks(claim.key())));
        }
        let Some(ip) = address.ip() else { return };
        concerned.extend(self.linked(Link::Remembers(ip)));
        if is_odd(address) || self.linked(Link::Shows(ip)).next().is_some() {
            concerned.insert(address.key());
        }
    }

    /// A class whose ranges have this address.
    pub(super) fn class_with(&self, ip: Ip) -> Option<&String> {
        let found = self.ranges.iter().find(|(_, ranges)| ranges.contains(ip));
        found.map(|(name, _)| name)
    }

    /// The objects that say this.
    pub(super) fn linked(&self, link: Link) -> impl Iterator<Item = Key> {
        let from = (link.clone(), Key::cluster(Kind::ALL[0], ""));
        let all = self.links.range(from..);
        all.take_while(move |(other, _)| *other == link)
            .map(|(_, key)| key.clone())
    }

    /// The addresses that a claim says it has.
    pub(super) fn addresses_of(&self, claim: &Key) -> Vec<Key> {
        let claim = self.observed::<IPAddressClaimSpec>(claim);
        let status = claim.as_ref().and_then(|claim| claim.status.as_ref());
        let listed = status.into_iter().flat_map(|status| &status.addresses);
        listed.map(|address| Key::address(&address.name)).collect()
    }

    /// Every object of a kind.
    pub(super) fn keys(&self, kind: Kind) -> impl Iterator<Item = Key> {
        self.objects.of_kind(kind).map(Typed::key)
    }

    /// An object as the pass knows it; `None` if it does not exist (rule absence-needs-proof).
    pub(super) fn find<S: ResourceSpec>(
        &self,
        key: &Key,
        facts: &Facts,
    ) -> Result<Option<Arc<Resource<S>>>, Vec<Need>> {
        facts.see(key, self.observed(key).as_ref()).found(key)
    }

    /// An object as it was read in this pass, after all that the pass goes by was observed.
    pub(super) fn read<S: ResourceSpec>(
        &self,
        key: &Key,
        facts: &Facts,
    ) -> Result<Option<Arc<Resource<S>>>, Vec<Need>> {
        facts.see(key, self.observed(key).as_ref()).read(key)
    }

    /// The objects with these keys and their revisions.
    pub(super) fn around(&self, keys: impl IntoIterator<Item = Key>) -> Around {
        let revision = |key: &Key| self.objects.get(key)?.meta().resource_version;
        let keys = keys.into_iter();
        keys.map(|key| (key.clone(), revision(&key))).collect()
    }

    /// An object as it was observed last.
    pub(super) fn observed<S: ResourceSpec>(&self, key: &Key) -> Option<Arc<Resource<S>>> {
        self.objects.get(key)?.get()
    }
}
