//! What must hold once everything has come to rest: each claim and each address is where it
//! belongs, and every reason that is given is true.

use std::collections::BTreeSet;

use ipledger_core::api::{
    AddressPhase, ClaimFamily, ClaimPhase, ClaimedAddress, ConditionStatus, IPAddressClaim,
    IPAddressClass, Key, find_condition, names,
};
use ipledger_core::net::{Family, Ip};
use ipledger_drivers::range;

use super::{
    Oracle, asks_for, family_of, has_derived_name, holder, in_use_by, is_on_offer, serves,
};
use names::{condition, reason};

/// What the oracle has to be told of the world outside the ledger.
pub struct Outside<'a> {
    /// The drivers that are at work.
    pub alive: BTreeSet<String>,
    /// The finalizers that those drivers take off.
    pub finalizers: BTreeSet<String>,
    /// Whether the driver of a class could still provide an address of the family.
    pub could_provide: &'a dyn Fn(&str, Family) -> bool,
    /// Whether the driver of its class could make the address of this name for a claim.
    pub could_make: &'a dyn Fn(&IPAddressClaim, &str) -> bool,
    /// Why the driver of a class cannot provide an address of the family, if it cannot.
    pub refusal: &'a dyn Fn(&str, Family) -> Option<&'static str>,
}

type Found = Vec<String>;

impl Oracle {
    /// What is wrong with the ledger at rest.
    pub fn at_rest(&self, outside: &Outside<'_>) -> Vec<String> {
        let mut out = Vec::new();
        for (key, claim) in &self.claims {
            if claim.metadata.is_deleting() {
                out.push(format!("{key} is deleted and does not go"));
                continue;
            }
            if !claim.metadata.has_finalizer(names::CLAIM_PROTECTION) {
                out.push(format!("{key} is not protected"));
            }
            let Some(status) = &claim.status else {
                out.push(format!("{key} has no status"));
                continue;
            };
            let text: Vec<&str> = status
                .addresses
                .iter()
                .map(|e| e.address.as_str())
                .collect();
            if text.join(",") != status.address_text {
                out.push(format!("{key} says {:?} for {text:?}", status.address_text));
            }
            match status.phase {
                Some(ClaimPhase::Bound) => self.bound(key, claim, &mut out),
                Some(ClaimPhase::Lost) => self.lost(key, claim, &mut out),
                Some(ClaimPhase::Pending) => self.pending(key, claim, outside, &mut out),
                None => out.push(format!("{key} has no phase")),
            }
            self.the_only_one_counts(key, claim, &mut out);
        }
        for (name, address) in &self.addresses {
            self.address_at_rest(name, address, outside, &mut out);
        }
        for class in self.classes.values() {
            if class.spec.provisioner == range::NAME && outside.alive.contains(range::NAME) {
                self.class_at_rest(class, &mut out);
            }
        }
        out
    }

    fn bound(&self, key: &Key, claim: &IPAddressClaim, out: &mut Found) {
        if said(claim) != (Some(ConditionStatus::True), reason::BOUND) {
            out.push(format!("{key} is Bound and says {:?}", said(claim)));
        }
        if claim
            .status
            .as_ref()
            .is_some_and(|s| !s.lost_addresses.is_empty())
        {
            out.push(format!("{key} is Bound and names something lost"));
        }
        let class = self.classes.get(claim.resolved_class());
        if claim.stamp().is_none() && class.is_some_and(|c| !c.spec.provisioner.is_empty()) {
            out.push(format!(
                "{key} is Bound without a stamp although its class is there (rule match-before-stamp)"
            ));
        }
        self.held_at_rest(key, claim, out);
    }

    /// The addresses that a claim shows are all that they should be.
    fn held_at_rest(&self, key: &Key, claim: &IPAddressClaim, out: &mut Found) {
        let mut deleting = false;
        for entry in claim.status.iter().flat_map(|s| &s.addresses) {
            let Some(address) = self.addresses.get(&entry.name) else {
                out.push(format!("{key} shows {}, which is not there", entry.name));
                continue;
            };
            deleting |= address.metadata.is_deleting();
            let protected = address.metadata.has_finalizer(names::ADDRESS_PROTECTION)
                || address.metadata.is_deleting();
            let uid = &claim.metadata.uid;
            let (wiped, reserved) = (&self.history.wiped, &self.history.reserved);
            // A claim keeps what it had before a status was wiped, and what was reserved for it or let serve.
            let is_kept = [uid, &address.metadata.uid]
                .iter()
                .any(|uid| wiped.contains(*uid))
                || self
                    .history
                    .served
                    .contains(&(uid.clone(), entry.name.clone()))
                || reserved.contains(&address.metadata.uid);
            if !asks_for(claim, address) && !is_kept {
                out.push(format!(
                    "{key} shows {}, which it does not ask for (rule what-is-asked-for)",
                    entry.name
                ));
            }
            if !serves(address, claim) || holder(address) != uid || !protected {
                out.push(format!(
                    "{key} shows {}, which does not serve it",
                    entry.name
                ));
            }
            if !matches!(
                address.phase(),
                Some(AddressPhase::Bound | AddressPhase::Conflict)
            ) {
                out.push(format!(
                    "{key} shows {} in phase {:?}",
                    entry.name,
                    address.phase()
                ));
            }
        }
        let told = find_condition(claim.conditions(), condition::ADDRESS_DELETING).is_some();
        if told != deleting {
            out.push(format!(
                "{key} says AddressDeleting: {told}, and it is {deleting} (rule held-means-held)"
            ));
        }
    }

    fn lost(&self, key: &Key, claim: &IPAddressClaim, out: &mut Found) {
        if claim.stamp().is_some() {
            out.push(format!(
                "{key} is Lost and stamped (rule match-before-stamp)"
            ));
        }
        if said(claim) != (Some(ConditionStatus::False), reason::ADDRESS_LOST) {
            out.push(format!("{key} is Lost and says {:?}", said(claim)));
        }
        self.held_at_rest(key, claim, out);
        let uid = &claim.metadata.uid;
        let lost = claim.status.iter().flat_map(|s| &s.lost_addresses);
        let mut any = false;
        for entry in lost {
            any = true;
            let back = self
                .addresses
                .get(&entry.name)
                .filter(|a| serves(a, claim) && (!a.metadata.is_deleting() || holder(a) == uid));
            if back.is_some() {
                out.push(format!(
                    "{key} says that it lost {}, which is there",
                    entry.name
                ));
            }
            let family = family_of(&entry.address);
            let let_serve = self.addresses.values().find(|a| {
                a.metadata.annotation(names::PARKED_FOR)
                    == Some(&format!("{uid}{}", names::SERVE_SUFFIX))
                    && family_of(&a.spec.address) == family
                    && serves(a, claim)
                    && !a.metadata.is_deleting()
            });
            if let Some(other) = let_serve {
                out.push(format!(
                    "{key} is Lost although {} may serve (rule extras-are-parked)",
                    other.metadata.name
                ));
            }
        }
        let kept = self.addresses.values().find(|a| {
            let pair = (uid.clone(), a.metadata.uid.clone());
            let family = family_of(&a.spec.address);
            let shows = |e: &ClaimedAddress| family_of(&e.address) == family;
            holder(a) == uid
                && serves(a, claim)
                && asks_for(claim, a)
                && !a.metadata.is_deleting()
                && self.history.said_held.contains(&pair)
                && !claim.status.iter().flat_map(|s| &s.addresses).any(shows)
        });
        if let Some(kept) = kept {
            out.push(format!(
                "{key} is Lost although {} is bound to it",
                kept.metadata.name
            ));
        }
        // After a wipe it need not be known.
        if !any && !self.history.wiped.contains(uid) {
            out.push(format!("{key} is Lost and does not say what"));
        }
    }

    fn pending(&self, key: &Key, claim: &IPAddressClaim, outside: &Outside<'_>, out: &mut Found) {
        self.held_at_rest(key, claim, out);
        let shown: Vec<Family> = claim
            .status
            .iter()
            .flat_map(|s| &s.addresses)
            .filter_map(|e| family_of(&e.address))
            .collect();
        let asked = claim.spec.family.families();
        let missing: Vec<Family> = asked
            .iter()
            .copied()
            .filter(|f| !shown.contains(f))
            .collect();
        if missing.is_empty() {
            out.push(format!("{key} has everything and is Pending"));
        }
        let wanted = &claim.spec.address_name;
        for (name, address) in &self.addresses {
            let of_missing = family_of(&address.spec.address).is_some_and(|f| missing.contains(&f));
            if of_missing
                && serves(address, claim)
                && asks_for(claim, address)
                && !address.metadata.is_deleting()
            {
                out.push(format!("{key} waits although {name} names it"));
            }
        }
        let (status, told) = said(claim);
        if status != Some(ConditionStatus::False) {
            out.push(format!("{key} is Pending and says {:?}", said(claim)));
        }
        if wanted.is_empty() {
            self.pending_by_class(key, claim, &missing, told, outside, out);
        } else {
            if claim.stamp().is_some() {
                out.push(format!(
                    "{key} names an address and is stamped (rule match-before-stamp)"
                ));
            }
            let truths = self.obstacles(claim, wanted);
            if (outside.could_make)(claim, wanted) {
                out.push(format!(
                    "{key} waits although {wanted} could be made for it"
                ));
            } else if truths.is_empty() {
                out.push(format!("{key} waits although {wanted} is free"));
            } else if !truths.contains(&told) {
                out.push(format!("{key} says {told}; true is {truths:?}"));
            }
        }
    }

    /// Every true reason why a claim cannot have the address that it names (rule what-is-asked-for).
    fn obstacles(&self, claim: &IPAddressClaim, wanted: &str) -> Vec<&'static str> {
        if claim.spec.family == ClaimFamily::Dual {
            return vec![reason::INVALID_SPEC];
        }
        let Some(address) = self.addresses.get(wanted) else {
            let family = Ip::from_object_name(wanted).map(|ip| ip.family());
            if family.is_some_and(|family| !claim.spec.family.families().contains(&family)) {
                return vec![reason::ADDRESS_FAMILY_MISMATCH];
            }
            // Or what the driver of its class says, which may make it.
            let said = claim.provisioning_status().map(|said| said.reason);
            if self.class_of(claim).is_ok() && self.is_wanted_by_older(claim) {
                return vec![
                    reason::ADDRESS_WANTED,
                    reason::ADDRESS_CLASS_MISMATCH,
                    reason::ADDRESS_NOT_AVAILABLE,
                    reason::INVALID_PARAMETERS,
                ];
            }
            let ours = [
                reason::ADDRESS_IN_USE,
                reason::ADDRESS_CLASS_MISMATCH,
                reason::ADDRESS_FAMILY_MISMATCH,
                reason::ADDRESS_NOT_AVAILABLE,
                reason::POOL_EXHAUSTED,
                reason::FAMILY_UNAVAILABLE,
                reason::INVALID_PARAMETERS,
            ];
            let said = ours.into_iter().find(|ours| said.as_deref() == Some(*ours));
            return said
                .into_iter()
                .chain([reason::ADDRESS_NOT_FOUND])
                .collect();
        };
        let mut all = Vec::new();
        let family = family_of(&address.spec.address);
        if family.is_some_and(|f| !claim.spec.family.families().contains(&f)) {
            all.push(reason::ADDRESS_FAMILY_MISMATCH);
        }
        let class = &claim.spec.class_name;
        if !class.is_empty() && *class != address.spec.class_name {
            all.push(reason::ADDRESS_CLASS_MISMATCH);
        }
        // One that is never bound keeps nobody waiting in a line.
        if all.is_empty() && has_derived_name(address) && self.is_wanted_by_older(claim) {
            return vec![reason::ADDRESS_WANTED];
        }
        if address.metadata.is_deleting() {
            all.push(reason::ADDRESS_DELETING);
        }
        if address.spec.claim_ref.is_some() {
            let released = address.phase() == Some(AddressPhase::Released);
            all.push(if released {
                reason::ADDRESS_RELEASED
            } else {
                reason::ADDRESS_IN_USE
            });
        } else if in_use_by(address).is_some() {
            all.push(reason::ADDRESS_IN_USE);
        } else if !is_on_offer(address) {
            all.push(reason::ADDRESS_NOT_AVAILABLE);
        }
        all
    }

    /// Whether an older claim waits for the address that this one names, and could have it.
    fn is_wanted_by_older(&self, claim: &IPAddressClaim) -> bool {
        let age = |claim: &IPAddressClaim| {
            let created = claim.metadata.creation_timestamp.unwrap_or_default();
            (created, claim.metadata.uid.clone())
        };
        let wanted = &claim.spec.address_name;
        let address = self.addresses.get(wanted);
        let family = Ip::from_object_name(wanted).map(|ip| ip.family());
        // Without an object, the driver of the class has to be able to make one.
        let may_be_made = |other: &IPAddressClaim| {
            self.class_of(other).is_ok_and(|class| {
                other.provisioning_status().is_none_or(|said| {
                    said.provisioner != class.spec.provisioner
                        || said.class != class.metadata.name
                        || ["", reason::ADDRESS_IN_USE].contains(&said.reason.as_str())
                })
            })
        };
        self.claims.values().any(|other| {
            let class = &other.spec.class_name;
            other.spec.address_name == *wanted
                && other.phase() == Some(ClaimPhase::Pending)
                && !other.metadata.is_deleting()
                && family.is_some_and(|family| other.spec.family.families() == [family])
                && match address {
                    Some(a) => class.is_empty() || *class == a.spec.class_name,
                    None => may_be_made(other),
                }
                && age(other) < age(claim)
        })
    }

    fn pending_by_class(
        &self,
        key: &Key,
        claim: &IPAddressClaim,
        missing: &[Family],
        told: &str,
        outside: &Outside<'_>,
        out: &mut Found,
    ) {
        let class = match self.class_of(claim) {
            Ok(class) => class,
            Err(why) => {
                if told != why {
                    out.push(format!("{key} says {told}; true is {why}"));
                }
                if claim.stamp().is_some() {
                    out.push(format!(
                        "{key} is stamped although its class does not resolve (rule match-before-stamp)"
                    ));
                }
                return;
            }
        };
        let (name, driver) = (&class.metadata.name, &class.spec.provisioner);
        if claim.resolved_class() != name {
            out.push(format!(
                "{key} resolves to {name} and records {}",
                claim.resolved_class()
            ));
        }
        if !driver.is_empty() && claim.stamp() != Some(driver) {
            out.push(format!(
                "{key} waits for {driver} and is stamped {:?}",
                claim.stamp()
            ));
        }
        if let Some(given) = self.could_be_given(claim, name) {
            out.push(format!("{key} waits although it can be given {given}"));
        }
        let partial = claim.spec.family == ClaimFamily::Dual && missing.len() == 1;
        let driver_says = claim
            .provisioning_status()
            .filter(|s| s.provisioner == *driver && s.class == *name && !s.reason.is_empty());
        let expected = match (partial, &driver_says) {
            (true, _) => reason::PARTIALLY_BOUND,
            (false, Some(said)) => said.reason.as_str(),
            (false, None) => reason::WAITING_FOR_PROVISIONING,
        };
        if told != expected {
            out.push(format!("{key} says {told}; true is {expected}"));
        }
        if outside.alive.contains(driver) && !self.yields_to_a_pair(claim, class, missing) {
            if missing.iter().all(|f| (outside.could_provide)(name, *f)) {
                out.push(format!(
                    "{key} waits although {driver} has addresses: {told}"
                ));
                return;
            }
            let truths = missing.iter().map(|f| (outside.refusal)(name, *f));
            let truths: Vec<&str> = truths.flatten().collect();
            let told = driver_says
                .as_ref()
                .map_or("nothing", |s| s.reason.as_str());
            if !truths.contains(&told) {
                out.push(format!(
                    "{driver} says {told} about {key}; true is {truths:?}"
                ));
            }
        }
    }

    fn class_of(&self, claim: &IPAddressClaim) -> Result<&IPAddressClass, &'static str> {
        let named = [claim.spec.class_name.as_str(), claim.resolved_class()];
        if let Some(name) = named.into_iter().find(|n| !n.is_empty()) {
            return self.classes.get(name).ok_or(reason::CLASS_NOT_FOUND);
        }
        let mut defaults = self.classes.values().filter(|c| c.is_default());
        match (defaults.next(), defaults.next()) {
            (None, _) => Err(reason::NO_DEFAULT_CLASS),
            (Some(class), None) => Ok(class),
            (Some(_), Some(_)) => Err(reason::MULTIPLE_DEFAULT_CLASSES),
        }
    }
}

/// What the claim's condition `Bound` says.
fn said(claim: &IPAddressClaim) -> (Option<ConditionStatus>, &str) {
    match find_condition(claim.conditions(), condition::BOUND) {
        Some(c) => (Some(c.status), c.reason.as_str()),
        None => (None, ""),
    }
}
