//! In which order an address is given to a Service, moved and let go (rule one-pin-an-address).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ipledger_core::api::{
    IPAddress, IPAddressClaim, IPAddressClaimSpec, IPAddressClassSpec, IPAddressSpec, Key, Kind,
    Service, ServiceSpec, Timestamp, Verdict, WorkloadRef, find_condition, remove_condition,
};
use ipledger_core::net::Ip;
use ipledger_core::runtime::{
    Around, Change, Event, EventKind, Facts, Moment, Need, Plan, Planner, Write,
};
use ipledger_core::store::Revision;

use super::intruders::{Intruders, is_odd, is_unfinished};
use super::pins::{Annotation, POOL, Pin, unpin};
use super::silence::{Silence, Step};
use super::view::{Link, SERVICE, View, asked, remembered};
use super::wanted::{Refusal, Wanted, asks, is_of, wanted};
use super::{FENCE, FINALIZER, PINNED, THROUGH, condition, nlb};

/// How long a refusal has to stand before the Service is told: a claim on its way from one Service to another, or one that
/// is about to be bound, is no news.
const PATIENCE: Duration = Duration::from_secs(2);
/// A pin that somebody else removes is written again at most so often.
const AGAIN: Duration = Duration::from_secs(60);
/// One that somebody else changes may name an address of another claim.
const SOON: Duration = Duration::from_secs(5);

/// The address is still pinned on the Service that it is taken from.
const STILL_PINNED: &str = "StillPinned";
/// The pin is gone, and the load balancer of the Service still takes traffic on the address.
const STILL_ANNOUNCED: &str = "StillAnnounced";

/// Associates the addresses of claims with Services.
pub struct Association {
    /// Tells the load balancer, where the class of an address names none.
    default: Pin,
    view: View,
    intruders: Intruders,
    silence: Silence,
    /// What stands against the wish of a Service, since when, and whether it was told.
    refused: BTreeMap<Key, (Refusal, Duration, bool)>,
    /// What was last pinned on each Service, and when.
    pins: BTreeMap<Key, (Annotation, Duration)>,
    /// The same for passes that are not over.
    pinning: BTreeMap<Key, (Annotation, Duration)>,
}

impl Association {
    /// An association that has seen nothing. Classes that name no load balancer have this one.
    pub fn new(default: Pin) -> Association {
        Association {
            default,
            view: View::default(),
            intruders: Intruders::default(),
            silence: Silence::default(),
            refused: BTreeMap::new(),
            pins: BTreeMap::new(),
            pinning: BTreeMap::new(),
        }
    }

    /// How many Services were told that they do not get what they ask for, by the reason.
    pub fn refused(&self) -> BTreeMap<&'static str, usize> {
        let mut refused = BTreeMap::new();
        for (refusal, _, told) in self.refused.values() {
            *refused.entry(refusal.reason).or_default() += usize::from(*told);
        }
        refused
    }

    /// The addresses that are associated to a Service of this name.
    fn held(&self, key: &Key, facts: &Facts) -> Result<Vec<Arc<IPAddress>>, Vec<Need>> {
        let mut held = Vec::new();
        for address in self.view.linked(Link::Has(key.clone())) {
            let address = self.view.find::<IPAddressSpec>(&address, facts)?;
            held.extend(address.filter(|a| super::view::associate(a).as_ref() == Some(key)));
        }
        held.sort_by_key(|address| address.ip());
        Ok(held)
    }

    /// The addresses that a Service has although they do not say so any more, because their status was wiped.
    fn wiped(&self, service: &Service, facts: &Facts) -> Result<Vec<Arc<IPAddress>>, Vec<Need>> {
        let mut wiped = Vec::new();
        for ip in remembered(service) {
            let address = Key::address(ip.object_name());
            let address = self.view.find::<IPAddressSpec>(&address, facts)?;
            wiped.extend(address.filter(|address| is_unfinished(address)));
        }
        Ok(wiped)
    }

    fn serve(&mut self, key: &Key, facts: &Facts, at: Moment) -> Result<Plan, Vec<Need>> {
        let held = self.held(key, facts)?;
        let observed = self.view.observed::<ServiceSpec>(key);
        if observed.is_none() && held.is_empty() {
            self.forget(key);
            return Ok(Plan::default());
        }
        let is_its_own = |service: &Service| held.iter().all(|a| is_of(a, service));
        let service = match observed.filter(|service| is_its_own(service)) {
            Some(_) => self.view.find::<ServiceSpec>(key, facts)?,
            // Deleted, or another one under its name.
            None => self.view.read(key, facts)?,
        };
        let Some(service) = service else {
            return Ok(Plan::of(held.iter().flat_map(|a| let_go(a))));
        };
        // A Service that was made from a copy of a deleted one has the pins of that, too, or what it got by them. And one
        // that asks for the same claim is its heir.
        let mut copied = remembered(&service);
        copied.extend(service.ingress());
        let claim = asked(&service).and_then(|key| self.view.observed::<IPAddressClaimSpec>(&key));
        let has = |address: &IPAddress| {
            let holder = address.spec.claim_ref.as_ref();
            let is_heir = |claim: &Arc<IPAddressClaim>| {
                holder.is_some_and(|holder| holder.uid == claim.metadata.uid)
            };
            is_of(address, &service)
                || claim.as_ref().is_some_and(is_heir)
                || address.ip().is_some_and(|ip| copied.contains(&ip))
        };
        let (mut held, orphans): (Vec<_>, Vec<_>) = held.into_iter().partition(|a| has(a));
        if !orphans.is_empty() {
            return Ok(Plan::of(orphans.iter().flat_map(|a| let_go(a))));
        }
        if service.metadata.is_deleting() {
            // Its load balancer may still announce what it has.
            return Ok(Plan::default());
        }
        held.extend(self.wiped(&service, facts)?);
        let wanted = wanted(&service, &held, self.default, &self.view, facts)?;
        let mut wanted = nlb::keep(&service, &held, wanted);
        let step = self.silence.step(&service, &wanted, &self.view, at);
        let tells_again = step == Step::TellAgain;
        let mut plan = self.associate(&service, &held, &wanted, tells_again, facts, at)?;
        match step {
            Step::Nothing | Step::TellAgain => {}
            Step::LookAgain(left) => look_again(&mut plan, left),
            Step::Report(refusal) => drop(wanted.refusal.get_or_insert(refusal)),
        }
        self.tell(&service, wanted.refusal, at, &mut plan);
        Ok(plan)
    }

    fn associate(
        &mut self,
        service: &Service,
        held: &[Arc<IPAddress>],
        wanted: &Wanted,
        tells_again: bool,
        facts: &Facts,
        at: Moment,
    ) -> Result<Plan, Vec<Need>> {
        let key = service.key();
        let mut plan = Plan::default();
        // An address that this plan does not write may have been taken from the Service meanwhile.
        let mut unwritten = Vec::new();
        for address in &wanted.addresses {
            let Some(writes) = self.give(address, service, facts)? else {
                return Ok(Plan::default());
            };
            if writes.is_empty() {
                unwritten.push(address.key());
            }
            plan.writes.extend(writes);
        }
        let is_given = !plan.writes.is_empty();
        if is_given {
            self.pins.remove(&key);
        }

        let is_wanted = |a: &&Arc<IPAddress>| wanted.addresses.iter().any(|w| w.key() == a.key());
        let leaving: Vec<_> = held.iter().filter(|a| !is_wanted(a)).collect();
        let written = Annotation::written_to(service);
        let mut unfenced = Vec::new();
        for address in &leaving {
            let is_pinned =
                written.is_some() || self.pin_of(address, service, facts)?.key.is_some();
            if is_pinned && stage(address) != Some(STILL_ANNOUNCED) {
                unfenced.push(*address);
            }
        }
        for address in unfenced.iter().filter(|a| stage(a).is_none()) {
            let marked = withdrawing(address, STILL_PINNED, service, at.now);
            plan.writes.push(Write::update_status(marked));
        }

        let announces = |address: &IPAddress| service.ingress().any(|ip| Some(ip) == address.ip());
        let mut pinned = wanted.annotation(written.as_ref());
        let is_pinned = pinned.is_some();
        if !is_pinned {
            let announced = leaving.iter().find(|address| announces(address));
            pinned = self.keep_off(service, announced.map(|a| &***a), wanted, facts)?;
        }
        let mut next = annotated(service, pinned.as_ref());
        for address in &leaving {
            unpin(&mut next, address);
        }
        if leaving.is_empty() {
            next.metadata.annotations.remove(FENCE);
        }
        // The load balancer looks at a Service when that has changed, and a driver that was paused finds it changed.
        if (tells_again || !unfenced.is_empty()) && next == *service {
            let seen = unfenced.iter().filter_map(|a| a.metadata.resource_version);
            let revision = seen.chain(service.metadata.resource_version).max();
            let fence = revision.unwrap_or_default().to_string();
            next.metadata.annotations.insert(FENCE.to_owned(), fence);
        }
        if next != *service {
            let again = self.pins.get(&key).filter(|_| written != pinned);
            let again = again.filter(|(last, _)| {
                !is_given && unfenced.is_empty() && Some(last) == pinned.as_ref()
            });
            let left = again.map(|(last, then)| {
                let is_removed = service.metadata.annotation(&last.key).is_none();
                // Without its pin it may have been given the address of somebody else.
                let is_astray =
                    is_pinned && service.ingress().any(|ip| last.ips().all(|own| own != ip));
                let pause = if is_removed && !is_astray {
                    AGAIN
                } else {
                    SOON
                };
                (*then + pause).saturating_sub(at.monotonic)
            });
            if let Some(left) = left.filter(|left| !left.is_zero()) {
                look_again(&mut plan, left);
                return Ok(plan);
            }
            if !is_pinned {
                unwritten.clear();
            }
            // What the Service remembers is about to be forgotten: an address that it has may not say so yet, or no more.
            let known = |key: &Key| held.iter().any(|address| address.key() == *key);
            let remembered = remembered(service).into_iter();
            let remembered = remembered.map(|ip| Key::address(ip.object_name()));
            unwritten.extend(remembered.filter(|key| !known(key)));
            let read = |key| self.view.read::<IPAddressSpec>(key, facts).err();
            let needs: Vec<Need> = unwritten.iter().filter_map(read).flatten().collect();
            if !needs.is_empty() {
                return Err(needs);
            }
            if left.is_some() {
                plan.tell(Event {
                    about: key.clone(),
                    uid: service.metadata.uid.clone(),
                    kind: EventKind::Warning,
                    reason: "PinRemoved".to_owned(),
                    message: format!(
                        "somebody removes or changes the annotation {} of this Service, which gives it the address of its \
                         claim; it is written again after a pause of up to a minute",
                        pinned.as_ref().map_or("", |pinned| &pinned.key)
                    ),
                });
            }
            plan.writes.push(Write::update(next));
            if tells_again {
                self.silence.told_again(&key);
            }
            match pinned {
                Some(pinned) => drop(self.pinning.insert(key, (pinned, at.monotonic))),
                None => drop(self.pins.remove(&key)),
            }
        }

        for address in leaving {
            if !announces(address) {
                plan.writes.extend(let_go(address));
            } else if stage(address) != Some(STILL_ANNOUNCED) {
                let marked = withdrawing(address, STILL_ANNOUNCED, service, at.now);
                plan.writes.push(Write::update_status(marked));
            }
        }
        Ok(plan)
    }

    /// What associates an address to a Service, as far as it is missing; `None` while another Service has the pin.
    fn give(
        &self,
        address: &IPAddress,
        service: &Service,
        facts: &Facts,
    ) -> Result<Option<Vec<Write>>, Vec<Need>> {
        let mut writes = Vec::new();
        let mut next = address.clone();
        let had_finalizer = next.metadata.has_finalizer(FINALIZER);
        if !had_finalizer && !next.metadata.is_deleting() {
            next.metadata.add_finalizer(FINALIZER);
        }
        if let Some(claim) = address
            .spec
            .claim_ref
            .as_ref()
            .filter(|r| !r.uid.is_empty())
        {
            next.metadata
                .annotations
                .insert(THROUGH.to_owned(), claim.name.clone());
        }
        if next.metadata != address.metadata {
            writes.push(Write::update(next.clone()));
        }
        let meta = &service.metadata;
        let status = next.status.get_or_insert_default();
        remove_condition(&mut status.conditions, condition::WITHDRAWN);
        if !is_of(address, service) {
            status.associated_to = Some(WorkloadRef {
                kind: SERVICE.to_owned(),
                namespace: meta.namespace.clone(),
                name: meta.name.clone(),
                uid: meta.uid.clone(),
                ..WorkloadRef::default()
            });
            // It was associated before, and its status was wiped: then another Service may still have the pin.
            if had_finalizer && !facts.is_current(Kind::Service, meta.resource_version) {
                return Err(vec![Need::Barrier(Kind::Service)]);
            }
            let pins = address.ip().map(|ip| self.view.linked(Link::Remembers(ip)));
            if pins
                .into_iter()
                .flatten()
                .any(|other| other != service.key())
            {
                return Ok(None);
            }
        }
        if next.status != address.status {
            writes.push(Write::update_status(next));
        }
        Ok(Some(writes))
    }

    /// What keeps the load balancer from a Service that is to have no address: from one that still has what this driver
    /// gave it, and from one that waits for a claim. It may have pools for everybody.
    fn keep_off(
        &self,
        service: &Service,
        announced: Option<&IPAddress>,
        wanted: &Wanted,
        facts: &Facts,
    ) -> Result<Option<Annotation>, Vec<Need>> {
        let written = Annotation::written_to(service);
        let is_refused = matches!(&wanted.pinned, Some((_, ips)) if ips.is_empty());
        let is_kept_off = match service.ingress().next() {
            Some(_) => written.is_some(),
            None => asks(service) && service.spec.type_ == "LoadBalancer" && !nlb::exists(service),
        };
        let pin = match announced {
            Some(address) => self.pin_of(address, service, facts)?,
            None if is_refused && is_kept_off => Pin::of_service(service).unwrap_or(self.default),
            None => Pin::NONE,
        };
        // A Service that names a pool of its own lets go by that, and keeps its annotation.
        let release = pin.release.filter(|(key, _)| {
            let is_ours = written.as_ref().is_some_and(|written| written.key == *key);
            let pool = service.metadata.annotation(key);
            is_ours || pool.is_none_or(|pool| pool == POOL)
        });
        Ok(release.map(|(key, value)| Annotation::new(key, value.to_owned())))
    }

    fn pin_of(
        &self,
        address: &IPAddress,
        service: &Service,
        facts: &Facts,
    ) -> Result<Pin, Vec<Need>> {
        let class = Key::class(&address.spec.class_name);
        let class = self.view.find::<IPAddressClassSpec>(&class, facts)?;
        let chosen = class.and_then(|class| Pin::of_class(&class, self.default).ok());
        let pin = chosen.or_else(|| Pin::of_service(service));
        Ok(pin.unwrap_or(self.default))
    }

    /// Tells a Service why it does not have what it asks for, once that has stood for a while, and once it has it.
    fn tell(&mut self, service: &Service, refusal: Option<Refusal>, at: Moment, plan: &mut Plan) {
        let key = service.key();
        let before = self.refused.remove(&key);
        let event = |kind, refusal: &Refusal| Event {
            about: service.key(),
            uid: service.metadata.uid.clone(),
            kind,
            reason: refusal.reason.to_owned(),
            message: refusal.message.clone(),
        };
        let Some(refusal) = refusal else {
            if before.is_some_and(|(_, _, told)| told) {
                let associated = Refusal {
                    reason: "Associated",
                    message: "this Service has what it asks for".to_owned(),
                };
                plan.tell(event(EventKind::Recovery, &associated));
            }
            return;
        };
        let same = before.filter(|(other, ..)| *other == refusal);
        let (since, mut told) =
            same.map_or((at.monotonic, false), |(_, since, told)| (since, told));
        let left = (since + PATIENCE).saturating_sub(at.monotonic);
        if !told && left.is_zero() {
            plan.tell(event(EventKind::Warning, &refusal));
            told = true;
        } else if !told {
            look_again(plan, left);
        }
        self.refused.insert(key, (refusal, since, told));
    }

    fn forget(&mut self, service: &Key) {
        self.refused.remove(service);
        self.pins.remove(service);
        self.silence.forget(service);
    }
}

impl Planner for Association {
    const KINDS: &'static [Kind] = &[
        Kind::IPAddressClass,
        Kind::IPAddress,
        Kind::IPAddressClaim,
        Kind::Service,
    ];

    fn observe(&mut self, change: &Change) -> Vec<Key> {
        self.view.observe(change).into_iter().collect()
    }

    fn plan(&mut self, key: &Key, facts: &Facts, at: Moment) -> Result<Plan, Vec<Need>> {
        match key.kind {
            Kind::Service => self.serve(key, facts, at),
            _ => self.intruders.plan(key, &self.view, facts, at),
        }
    }

    fn around(&self, key: &Key) -> Around {
        let held = self.view.linked(Link::Has(key.clone()));
        let mut keys: Vec<Key> = held.chain([key.clone()]).collect();
        if let Some(ip) = Ip::from_object_name(&key.name).filter(|_| key.kind == Kind::IPAddress) {
            keys.extend(self.view.linked(Link::Shows(ip)));
        }
        if let Some(service) = self.view.observed::<ServiceSpec>(key) {
            if let Some(claim) = super::view::asked(&service) {
                keys.extend(self.view.addresses_of(&claim));
                keys.push(claim);
            }
            let remembered = remembered(&service).into_iter();
            keys.extend(remembered.map(|ip| Key::address(ip.object_name())));
        }
        for at in 0..keys.len() {
            let address = self.view.observed::<IPAddressSpec>(&keys[at]);
            keys.extend(address.map(|address| Key::class(&address.spec.class_name)));
        }
        self.view.around(keys)
    }

    fn all_keys(&self) -> Vec<Key> {
        let addresses = self.view.keys(Kind::IPAddress);
        let odd = addresses.filter(|key| self.view.observed(key).is_some_and(|a| is_odd(&a)));
        self.view.keys(Kind::Service).chain(odd).collect()
    }

    fn finish(
        &mut self,
        key: &Key,
        wrote: &BTreeMap<Key, Revision>,
        _refused: Option<&Write>,
    ) -> Vec<Key> {
        let pinning = self.pinning.remove(key).filter(|_| wrote.contains_key(key));
        if let Some(pinned) = pinning {
            self.pins.insert(key.clone(), pinned);
        }
        Vec::new()
    }
}

fn look_again(plan: &mut Plan, left: Duration) {
    plan.again_after = Some(plan.again_after.map_or(left, |after| after.min(left)));
}

/// How far an address is on its way from its Service.
fn stage(address: &IPAddress) -> Option<&str> {
    let condition = find_condition(address.conditions(), condition::WITHDRAWN);
    condition.map(|condition| condition.reason.as_str())
}

fn withdrawing(address: &IPAddress, stage: &str, service: &Service, now: Timestamp) -> IPAddress {
    let mut marked = address.clone();
    let message = format!(
        "Service {}/{} is no longer to have this address, and still announces it",
        service.metadata.namespace, service.metadata.name
    );
    marked.say(condition::WITHDRAWN, Verdict::no(stage, message), now);
    marked
}

/// Ends the association of an address. The finalizer goes first, so that an address without an associate has none.
fn let_go(address: &IPAddress) -> Vec<Write> {
    let mut writes = Vec::new();
    let mut next = address.clone();
    if next.metadata.has_finalizer(FINALIZER) {
        next.metadata.remove_finalizer(FINALIZER);
        next.metadata.annotations.remove(THROUGH);
        writes.push(Write::update(next.clone()));
    }
    if next.metadata.is_deleting() && next.metadata.finalizers.is_empty() {
        return writes;
    }
    let status = next.status.get_or_insert_default();
    status.associated_to = None;
    remove_condition(&mut status.conditions, condition::WITHDRAWN);
    writes.push(Write::update_status(next));
    writes
}

/// The Service with this annotation for its load balancer, in the place of the one that this driver wrote before.
fn annotated(service: &Service, pinned: Option<&Annotation>) -> Service {
    let mut next = service.clone();
    let annotations = &mut next.metadata.annotations;
    if let Some(written) = Annotation::written_to(service) {
        annotations.remove(&written.key);
    }
    annotations.remove(PINNED);
    if let Some(pinned) = pinned {
        annotations.insert(PINNED.to_owned(), pinned.record());
        annotations.insert(pinned.key.clone(), pinned.value.clone());
    }
    next
}
