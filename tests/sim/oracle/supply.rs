//! What must hold of addresses and classes once everything has come to rest.

use std::collections::BTreeSet;

use ipledger_core::allot::PATIENCE;
use ipledger_core::api::{
    AddressPhase, ClaimFamily, ClaimPhase, ConditionStatus, IPAddress, IPAddressClaim,
    IPAddressClass, ReclaimPolicy, find_condition, names,
};
use ipledger_core::net::{Family, Ip};
use ipledger_drivers::range;
use names::condition;

use super::facts::reports;
use super::{
    Oracle, Outside, has_derived_name, holder, in_use_by, is_decided, is_extra, is_on_offer,
    is_parked,
};
use crate::pool::Pool;

type Found = Vec<String>;

impl Oracle {
    /// What the range driver publishes of a class is true (rules edits-renumber-nobody, capacity-is-published).
    pub(super) fn class_at_rest(&self, class: &IPAddressClass, out: &mut Found) {
        let name = &class.metadata.name;
        let Some(status) = &class.status else {
            out.push(format!(
                "class {name} has no status (rule capacity-is-published)"
            ));
            return;
        };
        let pool = Pool::of(class);
        let ready = find_condition(&status.conditions, range::condition::READY);
        let should_be = match pool {
            Some(_) => ConditionStatus::True,
            None => ConditionStatus::False,
        };
        if ready.map(|c| c.status) != Some(should_be) {
            out.push(format!(
                "class {name} is not called ready: {should_be:?} (rule capacity-is-published)"
            ));
        }
        let Some(Pool { listed, usable }) = pool else {
            return;
        };
        let names = self.addresses.keys().chain(&self.unreadable);
        let by_name = names.filter_map(|name| Ip::from_object_name(name));
        let by_spec = self.addresses.values().filter_map(IPAddress::ip);
        let taken: BTreeSet<Ip> = by_name.chain(by_spec).collect();
        for capacity in &status.capacity {
            let of_family = |ip: &Ip| ip.family().to_string() == capacity.family;
            let total = usable.iter().filter(|ip| of_family(ip)).count();
            let excluded = listed
                .difference(&usable)
                .filter(|ip| of_family(ip))
                .count();
            let used = taken.intersection(&usable).filter(|ip| of_family(ip));
            let used = used.filter(|ip| !self.is_offered(name, **ip)).count();
            let outside = self.addresses.values().filter(|a| {
                a.spec.class_name == *name
                    && a.ip()
                        .is_some_and(|ip| of_family(&ip) && !usable.contains(&ip))
            });
            let outside = outside.count();
            let told = [
                &capacity.total,
                &capacity.used,
                &capacity.out_of_range,
                &capacity.excluded,
            ];
            let truth = [total, used, outside, excluded].map(|n| n.to_string());
            if told != truth.each_ref() {
                out.push(format!(
                    "class {name} says {told:?}; true is {truth:?} (rules edits-renumber-nobody, capacity-is-published)"
                ));
            }
        }
    }

    /// Whether the claim misses the last free address of a range, and a much older claim waits for a pair.
    pub(super) fn yields_to_a_pair(
        &self,
        claim: &IPAddressClaim,
        class: &IPAddressClass,
        missing: &[Family],
    ) -> bool {
        let usable = Pool::of(class).unwrap_or_default().usable;
        let free = usable
            .iter()
            .filter(|ip| [ip.family()] == missing && !self.is_taken(**ip));
        let created =
            |claim: &IPAddressClaim| claim.metadata.creation_timestamp.unwrap_or_default();
        class.spec.provisioner == range::NAME
            && free.count() == 1
            && self.claims.values().any(|pair| {
                pair.spec.family == ClaimFamily::Dual
                    && pair.phase() == Some(ClaimPhase::Pending)
                    && pair.resolved_class() == class.metadata.name
                    && created(claim) > created(pair).plus(PATIENCE)
            })
    }

    /// Whether the next claim of this class may have the object of this IP.
    fn is_offered(&self, class: &str, ip: Ip) -> bool {
        let address = self.addresses.get(&ip.object_name());
        address.is_some_and(|address| address.spec.class_name == class && is_on_offer(address))
    }

    /// Whether an object stands on the IP, by its name or by what it says.
    pub fn is_taken(&self, ip: Ip) -> bool {
        let name = ip.object_name();
        self.unreadable.contains(&name)
            || self.addresses.contains_key(&name)
            || self.addresses.values().any(|a| a.ip() == Some(ip))
    }

    /// Whether the range driver has made an address that its claim does not need, because it has or asks for another.
    pub fn is_in_vain(&self, ip: Ip) -> bool {
        let address = self.addresses.get(&ip.object_name());
        let is_spare = |a: &&IPAddress| {
            let claim = self.live(holder(a));
            claim.is_some_and(|claim| {
                claim.phase() != Some(ClaimPhase::Lost)
                    && !claim.metadata.is_deleting()
                    && !is_kept_for(a, claim)
            })
        };
        address
            .filter(|a| !a.is_associated())
            .filter(is_spare)
            .is_some_and(|a| a.metadata.has_finalizer(range::FINALIZER) && is_parked(a, holder(a)))
    }

    pub(super) fn address_at_rest(
        &self,
        name: &str,
        address: &IPAddress,
        outside: &Outside<'_>,
        out: &mut Found,
    ) {
        let uid = holder(address);
        let live = self.live(uid);
        let meta = &address.metadata;
        let protected = meta.has_finalizer(names::ADDRESS_PROTECTION);
        if meta.is_deleting() {
            let held = live.is_some() && !is_parked(address, uid);
            // No driver waits for the workload of an address that was made by hand.
            let used = address.spec.source.is_none() && address.is_associated();
            if protected && !held && !used {
                out.push(format!("{name} is deleted, held by nobody, and protected"));
            }
            if let Some(claim) = live.filter(|_| held)
                && claim.spec.address_name == *name
                && claim.phase() == Some(ClaimPhase::Pending)
                // One that could never serve the claim stays for its workload.
                && (!used || claim.spec.family.families() == address.ip().map(|ip| ip.family()).as_slice())
                && !reports(claim, name)
            {
                out.push(format!(
                    "{name} is deleted and kept by a claim that waits for it"
                ));
            }
            if !protected
                && !address.is_associated()
                && meta
                    .finalizers
                    .iter()
                    .all(|f| outside.finalizers.contains(f))
            {
                out.push(format!(
                    "{name} is deleted and its driver does not let it go"
                ));
            }
            return;
        }
        if !protected {
            out.push(format!("{name} is not protected"));
        }
        let valid = has_derived_name(address);
        let phase = address.phase();
        let sticky = phase.is_some_and(AddressPhase::is_sticky);
        let expect = |wanted: AddressPhase, out: &mut Found| {
            let wanted = if valid { wanted } else { AddressPhase::Pending };
            if !sticky && phase != Some(wanted) {
                out.push(format!("{name} is {phase:?} and should be {wanted:?}"));
            }
        };
        let says_invalid = find_condition(address.conditions(), condition::VALID)
            .is_some_and(|c| c.status == ConditionStatus::False);
        if says_invalid == valid && !sticky {
            out.push(format!(
                "{name} says invalid: {says_invalid}, and valid is {valid} (rule one-ip-one-name)"
            ));
        }
        let Some(claim_ref) = &address.spec.claim_ref else {
            expect(
                match in_use_by(address) {
                    Some(_) => AddressPhase::Pending,
                    None => AddressPhase::Available,
                },
                out,
            );
            return;
        };
        if uid.is_empty() {
            let claim = self.claims.get(&claim_ref.key());
            let kept =
                address.spec.reclaim_policy == ReclaimPolicy::Retain || address.is_reserved();
            if claim.is_none() && !kept {
                out.push(format!(
                    "{name} waits for a claim beyond its grace (rule kept-for-a-name)"
                ));
            }
            if let Some(claim) = claim
                && is_decided(claim)
                && !address.is_reserved()
            {
                self.extra_at_rest(name, address, claim, outside, out);
            }
            expect(AddressPhase::Pending, out);
            return;
        }
        if let Some(claim) = live {
            expect(AddressPhase::Bound, out);
            self.extra_at_rest(name, address, claim, outside, out);
            return;
        }
        if address.spec.reclaim_policy == ReclaimPolicy::Delete {
            out.push(format!("{name} is not deleted although its claim is gone"));
        }
        expect(AddressPhase::Released, out);
        let reclaimed = find_condition(address.conditions(), condition::RECLAIMED)
            .is_some_and(|c| c.status == ConditionStatus::True);
        if (sticky || !valid) && !reclaimed {
            out.push(format!(
                "{name} does not say that its claim is gone (rule phases-of-drivers)"
            ));
        }
        let by_core = meta.annotation(names::BOUND_BY_CORE) == Some(uid);
        let h = &self.history;
        let took_effect = h.said_held.contains(&(uid.to_owned(), meta.uid.clone()));
        if by_core && !took_effect && !h.wiped.contains(&meta.uid) {
            out.push(format!(
                "{name} is kept for a match that never took effect (rule one-address-a-family)"
            ));
        }
    }

    /// An extra address of a claim that is settled is parked (rule extras-are-parked) or was undone (rule
    /// one-address-a-family).
    pub(super) fn extra_at_rest(
        &self,
        name: &str,
        address: &IPAddress,
        claim: &IPAddressClaim,
        outside: &Outside<'_>,
        out: &mut Found,
    ) {
        let uid = &claim.metadata.uid;
        let parked = address
            .metadata
            .annotation(names::PARKED_FOR)
            .is_some_and(|v| v.strip_suffix(names::SERVE_SUFFIX).unwrap_or(v) == uid);
        let status = claim.status.iter();
        let shown = status
            .flat_map(|s| s.addresses.iter().chain(&s.lost_addresses))
            .any(|e| e.name == name);
        if is_extra(claim, address) && !shown && !parked && has_derived_name(address) {
            out.push(format!(
                "{name} is an extra of {} and not parked",
                claim.key()
            ));
        }
        let in_vain = outside.alive.contains(range::NAME)
            && is_parked(address, uid)
            && address.metadata.has_finalizer(range::FINALIZER);
        // An address without a uid is kept for the next claim of that name.
        let may_need = claim.phase() == Some(ClaimPhase::Lost)
            || address.is_associated()
            || is_kept_for(address, claim)
            || holder(address).is_empty();
        if in_vain && !may_need {
            out.push(format!("{name} was provided in vain and is not taken back"));
        }
    }
}

/// Whether an admin keeps the address for the name of the claim: it is reserved, or was made for an earlier claim.
fn is_kept_for(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    address.is_reserved() || address.metadata.creation_timestamp < claim.metadata.creation_timestamp
}
