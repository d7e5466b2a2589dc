//! What the driver knows of the ledger and of the provider, and what it counts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ipledger_core::api::{
    IPAddress, IPAddressClaim, IPAddressClaimSpec, IPAddressClass, IPAddressClassSpec,
    IPAddressSpec, Key, Kind, Objects, ReclaimPolicy, Resource, ResourceSpec, Typed,
    find_condition,
};
use ipledger_core::runtime::Change;

use super::intent::Intent;
use super::standing::{Sighting, id_of};
use super::{Reservation, condition};
use crate::association::associate;
use crate::kit::Driver;

/// What is reserved at the provider, as last seen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// By the name of the class.
    pub classes: BTreeMap<String, ClassInventory>,
    /// Reservations with the tags of this cluster that no address records.
    pub unrecorded: u64,
    /// Attempts to release that have failed.
    pub release_failures: u64,
}

/// The reservations of one class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ClassInventory {
    /// Those that the provider holds.
    pub reserved: u64,
    /// Those of them that nothing uses.
    pub idle: u64,
    /// Those that the provider does not show.
    pub missing: u64,
    /// Those with the condition `ReleaseFailed`.
    pub unreleased: u64,
}

pub(super) struct View {
    driver: Driver,
    objects: Objects<Typed>,
    /// Claims and Services, each with an address that names it.
    named: BTreeSet<(Key, Key)>,
    /// Of every claim that this process has seen with a note, deleted ones included: since when neither the ledger nor a
    /// reservation has shown it.
    pub(super) claim_uids: BTreeMap<String, Option<Duration>>,
    /// Of every class that it has last seen with the policy `Delete`, deleted ones included.
    pub(super) class_uids: BTreeSet<String>,
    /// Reservations whose address went without a teardown, as it does when a backup is restored.
    pub(super) vanished: BTreeSet<String>,
    /// By the id of the reservation.
    pub(super) sightings: BTreeMap<String, Sighting>,
    /// Since when reservations of this cluster have been without an address.
    pub(super) unrecorded: BTreeMap<String, Duration>,
    pub(super) release_failures: u64,
}

fn named_by(address: &IPAddress) -> impl Iterator<Item = Key> {
    let claim = address.spec.claim_ref.iter().map(|claim| claim.key());
    claim.chain(associate(address))
}

impl View {
    pub(super) fn new(driver: Driver) -> View {
        View {
            driver,
            objects: Objects::default(),
            named: BTreeSet::new(),
            claim_uids: BTreeMap::new(),
            class_uids: BTreeSet::new(),
            vanished: BTreeSet::new(),
            sightings: BTreeMap::new(),
            unrecorded: BTreeMap::new(),
            release_failures: 0,
        }
    }

    /// Takes in a change, and names the objects that it concerns.
    pub(super) fn observe(&mut self, change: &Change) -> Vec<Key> {
        let key = &change.key;
        match change.now() {
            Some(object) => self.objects.insert(object.clone()),
            None => self.objects.remove(key),
        };
        let mut concerned = vec![key.clone()];
        if let Some(before) = change.before::<IPAddressSpec>() {
            for other in named_by(&before) {
                concerned.push(other.clone());
                self.named.remove(&(other, key.clone()));
            }
            if let (Some(id), None) = (id_of(&before), change.now()) {
                self.sightings.remove(id);
                if !before.metadata.is_deleting()
                    && before.metadata.has_finalizer(self.driver.finalizer)
                {
                    self.vanished.insert(id.to_owned());
                }
            }
        }
        if let Some(after) = change.after::<IPAddressSpec>() {
            concerned.extend(named_by(&after));
            self.named
                .extend(named_by(&after).map(|other| (other, key.clone())));
        }
        let noted = change
            .after::<IPAddressClaimSpec>()
            .filter(|claim| Intent::of(self.driver, claim).is_some());
        self.claim_uids
            .extend(noted.map(|claim| (claim.uid().to_owned(), None)));
        if key.kind == Kind::Service {
            concerned.extend(self.naming(key).iter().map(|address| address.key()));
        }
        if let Some(class) = change
            .after::<IPAddressClassSpec>()
            .filter(|_| self.is_ours(key))
        {
            match class.spec.reclaim_policy {
                ReclaimPolicy::Delete => self.class_uids.insert(class.uid().to_owned()),
                ReclaimPolicy::Retain => self.class_uids.remove(class.uid()),
            };
            return self.keys();
        }
        concerned.retain(|key| self.is_ours(key));
        concerned
    }

    pub(super) fn get<S: ResourceSpec>(&self, key: &Key) -> Option<Arc<Resource<S>>> {
        self.objects.get(key)?.get()
    }

    pub(super) fn all<S: ResourceSpec>(&self) -> impl Iterator<Item = Arc<Resource<S>>> {
        self.objects.of_kind(S::KIND).filter_map(Typed::get)
    }

    /// The class of this name, if it is one of this driver.
    pub(super) fn class(&self, name: &str) -> Option<Arc<IPAddressClass>> {
        let class = self.get::<IPAddressClassSpec>(&Key::class(name));
        class.filter(|class| class.spec.provisioner == self.driver.name)
    }

    /// The addresses that name a claim or a Service.
    pub(super) fn naming(&self, key: &Key) -> Vec<Arc<IPAddress>> {
        let all = self.named.range((key.clone(), Key::address(""))..);
        let all = all.take_while(|(named, _)| named == key);
        all.filter_map(|(_, address)| self.get(address)).collect()
    }

    /// Whether the driver looks after this address. Its finalizer outlives the class.
    pub(super) fn keeps(&self, address: &IPAddress) -> bool {
        address.metadata.has_finalizer(self.driver.finalizer)
            || (id_of(address).is_some()
                && !address.metadata.is_deleting()
                && self.class(&address.spec.class_name).is_some())
    }

    fn serves(&self, claim: &IPAddressClaim) -> bool {
        self.driver.is_concerned(claim) || Intent::of(self.driver, claim).is_some()
    }

    fn is_ours(&self, key: &Key) -> bool {
        match key.kind {
            Kind::IPAddressClass => self.class(&key.name).is_some(),
            Kind::IPAddress => self.get(key).is_some_and(|address| self.keeps(&address)),
            _ => self
                .get::<IPAddressClaimSpec>(key)
                .is_some_and(|claim| self.serves(&claim)),
        }
    }

    /// Every object that the driver looks after.
    pub(super) fn keys(&self) -> Vec<Key> {
        let all = self.objects.values().map(Typed::key);
        all.filter(|key| self.is_ours(key)).collect()
    }

    /// The reservations that its addresses record.
    pub(super) fn recorded(&self) -> BTreeSet<String> {
        let kept = self.all::<IPAddressSpec>().filter(|a| self.keeps(a));
        kept.filter_map(|a| id_of(&a).map(str::to_owned)).collect()
    }

    /// Takes in what the provider has answered when it was asked for these reservations.
    pub(super) fn sight(&mut self, ids: &[String], answer: &[Reservation], now: Duration) {
        let found: BTreeMap<_, _> = answer.iter().map(|one| (&one.id, one)).collect();
        for id in ids {
            let sighting = Sighting::after(self.sightings.get(id), found.get(id).copied(), now);
            self.sightings.insert(id.clone(), sighting);
        }
    }

    /// Forgets the claims that neither the ledger nor a survey has shown for so long.
    pub(super) fn forget_claims(&mut self, survey: &[Reservation], now: Duration, after: Duration) {
        let living = self
            .objects
            .of_kind(Kind::IPAddressClaim)
            .map(|claim| claim.meta().uid.as_str());
        let tagged = survey
            .iter()
            .filter_map(|one| Some(one.owner.as_ref()?.claim_uid.as_str()));
        let shown: BTreeSet<&str> = living.chain(tagged).collect();
        self.claim_uids.retain(|uid, since| {
            *since = since
                .or(Some(now))
                .filter(|_| !shown.contains(uid.as_str()));
            since.is_none_or(|since| now.saturating_sub(since) < after)
        });
    }

    /// Where the provider `attaches`, it alone knows what is used; elsewhere a workload in the ledger counts, too.
    pub(super) fn inventory(&self, attaches: bool) -> Inventory {
        let names = self
            .objects
            .of_kind(Kind::IPAddressClass)
            .map(|class| class.key().name);
        let names = names.filter(|name| self.class(name).is_some());
        let mut classes: BTreeMap<_, _> = names
            .map(|name| (name, ClassInventory::default()))
            .collect();
        for address in self.all::<IPAddressSpec>().filter(|a| self.keeps(a)) {
            let class = classes.entry(address.spec.class_name.clone()).or_default();
            let failed = find_condition(address.conditions(), condition::RELEASE_FAILED);
            class.unreleased += u64::from(failed.is_some());
            match id_of(&address).and_then(|id| self.sightings.get(id)) {
                Some(Sighting::There(found)) if found.ip() == address.ip() => {
                    let is_used =
                        found.attachment.is_some() || (!attaches && address.is_associated());
                    class.reserved += 1;
                    class.idle += u64::from(!is_used);
                }
                Some(_) => class.missing += 1,
                None => {}
            }
        }
        Inventory {
            classes,
            unrecorded: self.unrecorded.len() as u64,
            release_failures: self.release_failures,
        }
    }
}
