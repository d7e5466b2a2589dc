//! What the binding core knows: the last seen objects and the indexes over them, kept
//! incrementally. Nothing here is authoritative; it can be thrown away and observed again.
//! [`Cache::observe`] names the claims that a change wakes.

mod concerned;
mod free;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::held::{is_settled, names_claim, will_be_free};
use super::{AddressView, ClaimView, ask, is_valid, resolve};
use crate::allot::Allotment;
use crate::api::{
    IPAddress, IPAddressClaim, IPAddressClaimStatus, IPAddressClass, Key, Kind, Objects,
    ReclaimPolicy, Timestamp,
};
use crate::net::Ip;
use crate::runtime::{Around, Change, Facts, Moment, Seen};
use crate::store::Revision;
use concerned::Concerned;
use free::Free;

/// The cache of the binding core.
#[derive(Default)]
pub struct Cache {
    classes: BTreeMap<String, Arc<IPAddressClass>>,
    defaults: BTreeMap<String, Arc<IPAddressClass>>,
    addresses: Objects<Arc<IPAddress>>,
    claims: Objects<Arc<IPAddressClaim>>,
    /// Claim, uid in the claimRef (may be empty), address name.
    by_claim: BTreeSet<(Key, String, String)>,
    free: Free,
    allotment: Allotment,
    concerned: Concerned,
    /// When this process first saw a pre-bound address without its claim: uid, claim and time.
    orphans: BTreeMap<String, (String, Key, Duration)>,
    /// Whether an addition of ours to a claim's status was ever seen: the server keeps them.
    additions_kept: bool,
}

impl Cache {
    /// Takes in a change and names the objects for which it may call for a pass.
    pub fn observe(&mut self, change: &Change) -> Vec<Key> {
        let key = &change.key;
        let mut works = match key.kind {
            _ if change.is_unreadable() => Vec::new(),
            Kind::IPAddressClass => self.observe_class(key, &change.before(), &change.after()),
            Kind::IPAddress => self.observe_address(key, &change.before(), &change.after()),
            Kind::IPAddressClaim => self.observe_claim(key, &change.before(), &change.after()),
            _ => Vec::new(),
        };
        works.extend(self.hand_out());
        works
    }

    /// Gives out what is free; names the claims for which that has changed something.
    fn hand_out(&mut self) -> impl Iterator<Item = Key> + use<> {
        self.allotment.settle(&mut self.free).into_iter()
    }

    /// Finds out again what the claim asks for.
    fn ask(&mut self, key: &Key, facts: &Facts) {
        let mut view = self.claim_view(key, facts, Timestamp::default());
        // What it is to give back is part of what it holds still.
        view.taken_back.clear();
        // A claim that is being bound has no status yet. It goes on asking, and its pass proves what it needs.
        view.addresses_current = true;
        let before = self.allotment.held(key);
        self.allotment.ask(key, ask(&view), &mut self.free);
        // What it keeps for good now is not to be taken back for others any more.
        for ip in before.difference(&self.allotment.held(key)) {
            let address = self.addresses.get(&Key::address(ip.object_name()));
            let holder = address.and_then(|a| a.spec.claim_ref.as_ref());
            if holder.is_some_and(|holder| holder.key() == *key) {
                self.allotment.taken(*ip, Some(key), &mut self.free);
            }
        }
    }

    fn observe_class(
        &mut self,
        key: &Key,
        old: &Option<Arc<IPAddressClass>>,
        new: &Option<Arc<IPAddressClass>>,
    ) -> Vec<Key> {
        match new {
            Some(class) => self.classes.insert(key.name.clone(), class.clone()),
            None => self.classes.remove(&key.name),
        };
        let is_default =
            |c: &Option<Arc<IPAddressClass>>| c.as_ref().is_some_and(|c| c.is_default());
        match new.clone().filter(|class| class.is_default()) {
            Some(class) => self.defaults.insert(key.name.clone(), class),
            None => self.defaults.remove(&key.name),
        };
        let driver =
            |c: &Option<Arc<IPAddressClass>>| c.as_ref().map(|c| c.spec.provisioner.clone());
        // What the driver reports in the status concerns no claim.
        let mut keys = Vec::new();
        if driver(old) != driver(new) {
            keys.extend(self.concerned.by_class.get(&key.name).cloned());
        }
        if is_default(old) != is_default(new) || (is_default(new) && driver(old) != driver(new)) {
            keys.extend(self.concerned.by_class.get("").cloned());
        }
        keys.iter().for_each(|key| self.ask(key, &Facts::default()));
        keys
    }

    fn observe_address(
        &mut self,
        key: &Key,
        old: &Option<Arc<IPAddress>>,
        new: &Option<Arc<IPAddress>>,
    ) -> Vec<Key> {
        let name = &key.name;
        match new {
            Some(address) => self.addresses.insert(address.clone()),
            None => self.addresses.remove(key),
        };
        let mut works = Vec::new();
        for (address, is_new) in [(old, false), (new, true)] {
            let Some(r) = address.as_ref().and_then(|a| a.spec.claim_ref.as_ref()) else {
                continue;
            };
            let entry = (r.key(), r.uid.clone(), name.clone());
            works.push(r.key());
            if is_new {
                self.by_claim.insert(entry);
            } else {
                self.by_claim.remove(&entry);
            }
        }
        // Free addresses may be many, and their passes would do nothing.
        if new.as_deref().is_none_or(is_settled) {
            self.orphans.remove(name);
        } else {
            works.push(key.clone());
        }
        works.extend(self.concerned.by_address.get(name).cloned());
        for claim in works.iter().filter(|key| key.kind == Kind::IPAddressClaim) {
            self.ask(claim, &Facts::default());
        }
        // An object of another name than its address gives it has no say in what is free.
        let (old, new) = (valid(old.as_ref()), valid(new.as_ref()));
        let ips = [old, new].into_iter().flatten().filter_map(|a| a.ip());
        for ip in ips.collect::<BTreeSet<_>>() {
            self.observe_ip(ip, old, new);
        }
        works
    }

    /// Takes in what has become of an IP, after the claims that it concerns.
    fn observe_ip(&mut self, ip: Ip, old: Option<&Arc<IPAddress>>, new: Option<&Arc<IPAddress>>) {
        let of_ip = |address: &&Arc<IPAddress>| address.ip() == Some(ip);
        let (old, new) = (old.filter(of_ip), new.filter(of_ip));
        let is_freed = self.free.observe(ip, old, new);
        // An administrator may move an address to another class after it was given to a claim and before it is bound.
        let unbound = new.filter(|address| address.spec.claim_ref.is_none());
        if unbound.is_some_and(|a| self.allotment.class_of(ip) != Some(&a.spec.class_name)) {
            self.allotment.taken(ip, None, &mut self.free);
        }
        if is_freed {
            let class = new.map(|address| address.spec.class_name.clone());
            self.allotment.freed(ip, class);
        } else if !new.is_some_and(|new| will_be_free(new)) {
            let holder = new.and_then(|address| Some(address.spec.claim_ref.as_ref()?.key()));
            self.allotment.taken(ip, holder.as_ref(), &mut self.free);
        }
    }

    fn observe_claim(
        &mut self,
        key: &Key,
        old: &Option<Arc<IPAddressClaim>>,
        new: &Option<Arc<IPAddressClaim>>,
    ) -> Vec<Key> {
        match new {
            Some(claim) => self.claims.insert(claim.clone()),
            None => self.claims.remove(key),
        };
        let mut works = vec![key.clone()];
        let status = new.as_ref().and_then(|c| c.status.as_ref());
        if !self.additions_kept && status.is_some_and(IPAddressClaimStatus::has_additions) {
            self.additions_kept = true;
            works.extend(self.without_additions());
        }
        self.concerned.observe(key, old.as_deref(), new.as_deref());
        self.ask(key, &Facts::default());
        if new.is_none() {
            self.forgive();
        }
        if new.is_none() || old.is_none() {
            // Addresses of an earlier claim of this name, and of one that is gone.
            works.extend(self.named_by(key).map(|(_, name)| Key::address(name)));
        }
        works
    }

    /// The claims whose status was written when the server dropped what we add to it.
    fn without_additions(&self) -> impl Iterator<Item = Key> {
        let lacks = IPAddressClaimStatus::lacks_additions;
        let claims = self.claims.values();
        claims
            .filter(move |claim| claim.status.as_ref().is_some_and(lacks))
            .map(|claim| claim.key())
    }

    /// The uid and name of each address whose claimRef names this claim.
    fn named_by<'a>(&'a self, key: &Key) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let key = key.clone();
        self.by_claim
            .range((key.clone(), String::new(), String::new())..)
            .take_while(move |(k, _, _)| *k == key)
            .map(|(_, uid, name)| (uid.as_str(), name.as_str()))
    }

    /// The names of the addresses whose claimRef names this claim with exactly this uid.
    fn named_with<'a>(&'a self, key: &Key, uid: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        let (key, uid) = (key.clone(), uid.to_owned());
        self.by_claim
            .range((key.clone(), uid.clone(), String::new())..)
            .take_while(move |(k, u, _)| *k == key && *u == uid)
            .map(|(_, _, name)| name.as_str())
    }

    /// The claim as this pass knows it: what it read at `Latest` wins over what was observed.
    fn claim(&self, key: &Key, facts: &Facts) -> Seen<IPAddressClaim> {
        facts.see(key, self.claims.get(key))
    }

    fn address(&self, name: &str, facts: &Facts) -> Seen<IPAddress> {
        let key = Key::address(name);
        facts.see(&key, self.addresses.get(&key))
    }

    /// The view of a claim.
    pub fn claim_view(&self, key: &Key, facts: &Facts, now: Timestamp) -> ClaimView {
        let claim = self.claim(key, facts);
        let known = claim.object.as_ref();
        let known = known.and_then(|claim| claim.metadata.resource_version);
        let mut view = ClaimView {
            addresses_current: facts.is_current(Kind::IPAddress, known),
            classes_current: facts.is_current(Kind::IPAddressClass, known),
            additions_kept: self.additions_kept,
            is_behind: self.allotment.is_behind(key),
            now,
            ..ClaimView::default()
        };
        let Some(object) = claim.object.clone() else {
            return view;
        };
        view.claim = claim;
        let uid = object.metadata.uid.as_str();
        let mut names: BTreeSet<&str> = self.named_with(key, uid).collect();
        names.extend(self.named_with(key, ""));
        let named = names
            .iter()
            .filter_map(|name| self.address(name, facts).object);
        // A fact may be newer than the index.
        view.addresses = named.filter(|a| names_claim(a, &object)).collect();
        let reported = object.reported().map(|entry| &entry.name);
        let wanted = Some(&object.spec.address_name).filter(|name| !name.is_empty());
        let held = view.addresses.iter().map(|address| &address.metadata.name);
        for name in reported.chain(wanted).chain(held) {
            let seen = self.address(name, facts);
            let revision = |a: Option<&Arc<IPAddress>>| a?.metadata.resource_version;
            let cached = || revision(self.addresses.get(&Key::address(name)));
            if seen.proven && cached() < revision(seen.object.as_ref()) {
                view.ahead_of_cache.insert(name.to_owned());
            }
            view.named.insert(name.to_owned(), seen);
        }
        let class = |name: &str| facts.see(&Key::class(name), self.classes.get(name));
        view.class = resolve(&object, class, &self.defaults);
        let address = view
            .address(&object.spec.address_name)
            .or(view.addresses.first());
        view.stamp_class = match (object.resolved_class(), address) {
            ("", Some(address)) => class(&address.spec.class_name).object,
            (name, _) => class(name).object,
        };
        for ip in self.allotment.given(key) {
            if let Some(address) = self.addresses.get(&Key::address(ip.object_name())) {
                view.given.insert(ip.family(), address.clone());
            }
        }
        let taken_back = self.allotment.taken_back(key);
        view.taken_back = taken_back.map(Ip::object_name).collect();
        view
    }

    /// The view of an address; `None` if it is not known.
    pub fn address_view(
        &mut self,
        name: &str,
        facts: &Facts,
        moment: Moment,
        grace: Duration,
    ) -> Option<AddressView> {
        let Moment { now, monotonic } = moment;
        let address = self.address(name, facts).object?;
        let claim_ref = address.spec.claim_ref.as_ref();
        let claim = claim_ref
            .map(|r| self.claim(&r.key(), facts))
            .unwrap_or_default();
        let waits_for = claim_ref.filter(|r| {
            claim.object.is_none()
                && address.spec.reclaim_policy == ReclaimPolicy::Delete
                && r.uid.is_empty()
        });
        let waited = if let Some(r) = waits_for {
            let fresh = (address.metadata.uid.clone(), r.key(), monotonic);
            let seen = self
                .orphans
                .entry(name.to_owned())
                .or_insert_with(|| fresh.clone());
            if (&seen.0, &seen.1) != (&fresh.0, &fresh.1) {
                *seen = fresh;
            }
            monotonic.saturating_sub(seen.2)
        } else {
            self.orphans.remove(name);
            Duration::ZERO
        };
        Some(AddressView {
            address,
            claim,
            waited,
            grace,
            now,
        })
    }

    /// All that a pass over this object looks at.
    pub fn around(&self, about: &Key) -> Around {
        let mut around = Around::new();
        let mut note_address = |name: &str| {
            let key = Key::address(name);
            let address = self.addresses.get(&key);
            around.insert(key, address.and_then(|a| a.metadata.resource_version));
        };
        let is_claim = about.kind == Kind::IPAddressClaim;
        let key = if is_claim {
            let named = self.named_by(about);
            named.for_each(|(_, name)| note_address(name));
            Some(about.clone())
        } else {
            note_address(&about.name);
            let address = self.addresses.get(about);
            let claim_ref = address.and_then(|a| a.spec.claim_ref.as_ref());
            claim_ref.map(|r| r.key())
        };
        let claim = key.as_ref().and_then(|key| self.claims.get(key));
        if let Some(claim) = claim.filter(|_| is_claim) {
            claim.reported().for_each(|entry| note_address(&entry.name));
            note_address(&claim.spec.address_name);
            // A class is read only where none is known. The status of one that is known moves often
            // and concerns no claim.
            let names = [claim.spec.class_name.as_str(), claim.resolved_class()];
            let unknown = names
                .iter()
                .filter(|name| !self.classes.contains_key(**name));
            around.extend(unknown.map(|name| (Key::class(*name), None)));
        }
        if let Some(key) = key {
            around.insert(key, claim.and_then(|c| c.metadata.resource_version));
        }
        around
    }

    /// The addresses of a claim's own group: those that name it with its uid or without any.
    pub fn group(&self, key: &Key) -> Vec<String> {
        let Some(claim) = self.claims.get(key) else {
            return Vec::new();
        };
        let uid = claim.metadata.uid.as_str();
        self.named_with(key, "")
            .chain(self.named_with(key, uid))
            .map(str::to_owned)
            .collect()
    }

    /// Whether this address is looked after with the claim that it names, rather than alone.
    pub fn group_of(&self, name: &str) -> Option<Key> {
        let address = self.addresses.get(&Key::address(name))?;
        let claim = self.claims.get(&address.spec.claim_ref.as_ref()?.key())?;
        names_claim(address, claim).then(|| claim.key())
    }

    /// The address of this name was written at this revision.
    pub fn wrote(&mut self, name: &str, revision: Revision) {
        let current = valid(self.addresses.get(&Key::address(name)));
        if let Some(ip) = current.and_then(|a| a.ip()) {
            self.free.wrote(ip, revision, current);
        }
    }

    /// The store refuses a write of a pass over a claim for good, not only now. If it is one of an address
    /// that is still as it was seen, another address is tried; otherwise other claims go first. A claim that
    /// gets nothing else is not woken: it tries again after a while.
    pub fn refused(&mut self, claim: &Key, key: &Key, seen: Option<Revision>) -> Vec<Key> {
        if key.kind == Kind::IPAddress {
            let current = valid(self.addresses.get(key));
            let current = current.filter(|address| address.metadata.resource_version == seen);
            if let Some(ip) = current.and_then(|a| a.ip()) {
                self.free.refused(ip, current);
                self.allotment.taken(ip, None, &mut self.free);
            }
        } else {
            self.allotment.refused(claim, &mut self.free);
        }
        let mut works: Vec<Key> = self.hand_out().collect();
        if self.allotment.given(claim).next().is_none() {
            works.retain(|work| work != claim);
        }
        works
    }

    /// What the store has refused may be possible by now. Whoever was refused an address tries again after a
    /// while, or is gone: either way it goes to those who wait for it.
    fn forgive(&mut self) {
        for (ip, class) in self.free.forgive() {
            self.allotment.freed(ip, [class]);
        }
    }

    /// A claim is about to be decided on. If the store refused it or its address before, it gets what is free
    /// now, as it does if these facts tell what it asks for and the view alone did not.
    pub fn begin(&mut self, key: &Key, facts: &Facts) -> Vec<Key> {
        self.allotment.retry(key);
        self.forgive();
        // What was read of a claim that is gone by now would be asked for without an end.
        if facts.has_reads() && self.claims.contains(key) {
            self.ask(key, facts);
        }
        self.hand_out().collect()
    }

    /// Every object that may need a pass.
    pub fn all(&self) -> Vec<Key> {
        let claims = self.claims.values().map(|claim| claim.key());
        let addresses = self.addresses.values();
        let addresses = addresses.filter(|address| !is_settled(address));
        claims.chain(addresses.map(|a| a.key())).collect()
    }
}

/// An address that is what its name says.
fn valid(address: Option<&Arc<IPAddress>>) -> Option<&Arc<IPAddress>> {
    address.filter(|address| is_valid(address))
}
