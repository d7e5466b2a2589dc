//! Held means held: what a status says never changes who holds what, and what is in use is not given.

use ipledger_core::allot::PATIENCE;
use ipledger_core::api::{
    AddressPhase, ClaimFamily, ClaimPhase, IPAddress, IPAddressClaim, Key, names,
};
use ipledger_core::net::Family;

use super::{
    Oracle, Written, family_of, has_derived_name, holder, in_use_by, is_for_good, is_on_offer,
    is_parked, reports, serves,
};
use crate::ledger::Who;

type Found = Vec<String>;

impl Oracle {
    /// What something uses is given to nobody.
    pub(super) fn not_in_use(
        &self,
        w: &Written,
        before: Option<&IPAddress>,
        now: &IPAddress,
        out: &mut Found,
    ) {
        if w.who == Who::Range && before.is_none() {
            let ip = now.ip();
            if ip.is_some_and(|ip| self.history.attached.contains(&ip)) {
                out.push(format!("{} is handed out while a workload uses it", w.key));
            }
        }
        let is_given =
            before.is_some_and(|b| b.spec.claim_ref.is_none()) && now.spec.claim_ref.is_some();
        if let (Who::Core, true, Some(by)) = (w.who, is_given, before.and_then(in_use_by)) {
            out.push(format!("{} is given to a claim while {by} uses it", w.key));
        }
    }

    /// Remembers which addresses went while a workload used them.
    pub(super) fn remember_use(&mut self, w: &Written, now: &IPAddress) {
        // Whoever takes the finalizers off an address answers for its workload.
        if w.who == Who::Vandal && now.metadata.finalizers.is_empty() {
            self.history.unprotected.insert(now.metadata.uid.clone());
        }
        // (Who deletes one before the core has protected it does, too.)
        let was_protected = !self.history.unprotected.contains(&now.metadata.uid);
        if w.gone
            && was_protected
            && now.is_associated()
            && ![Who::Vandal, Who::Admin].contains(&w.who)
        {
            self.history.attached.extend(now.ip());
        }
    }

    /// The only address of a family that names a claim counts for it, whatever its status says.
    pub(super) fn the_only_one_counts(&self, key: &Key, claim: &IPAddressClaim, out: &mut Found) {
        for family in claim.spec.family.families() {
            let uid = &claim.metadata.uid;
            let mut all = self.addresses.values().filter(|a| {
                family_of(&a.spec.address) == Some(*family)
                    && has_derived_name(a)
                    && holder(a) == uid
                    && !a.metadata.is_deleting()
                    && serves(a, claim)
                    && !is_parked(a, uid)
            });
            let (Some(only), None) = (all.next(), all.next()) else {
                continue;
            };
            let wanted = &claim.spec.address_name;
            // It may have one that is marked for deletion and stays with it.
            let has = |a: &IPAddress| {
                family_of(&a.spec.address) == Some(*family) && reports(claim, &a.metadata.name)
            };
            if !self.addresses.values().any(has)
                && ["", &only.metadata.name].contains(&wanted.as_str())
            {
                out.push(format!(
                    "{key} does not have {}, which names no other",
                    only.metadata.name
                ));
            }
        }
    }

    /// The addresses made by hand that would serve a claim which waits: of both families, or none. What
    /// others hold as half of a pair helps nobody there.
    pub(super) fn could_be_given(&self, claim: &IPAddressClaim, class: &str) -> Option<String> {
        let of = |family: Family| {
            let all = self.addresses.values();
            all.filter(move |a| family_of(&a.spec.address) == Some(family))
        };
        let has = |family: &Family| {
            of(*family).any(|a| serves(a, claim) && !a.metadata.is_deleting() && !self.is_half(a))
        };
        let could_have = |family: &Family| {
            let name = |a: &IPAddress| a.metadata.name.clone();
            let mut of_class = of(*family).filter(|a| a.spec.class_name == class);
            let free = of_class.clone().find(|a| is_on_offer(a)).map(name);
            free.or_else(|| {
                Some(format!(
                    "{} (half of a pair)",
                    name(of_class.find(|a| self.is_half_for(a, claim))?)
                ))
            })
        };
        let missing = claim.spec.family.families().iter().filter(|f| !has(f));
        let given: Option<Vec<String>> = missing.map(could_have).collect();
        given
            .filter(|given| !given.is_empty())
            .map(|given| given.join(" and "))
    }

    /// Whether the address is half of a pair, and may go to this claim: those that came much later than the one
    /// that has it wait behind it.
    fn is_half_for(&self, address: &IPAddress, claim: &IPAddressClaim) -> bool {
        let created =
            |claim: &IPAddressClaim| claim.metadata.creation_timestamp.unwrap_or_default();
        let holder = self.live(holder(address)).map(created);
        let is_late = holder.is_some_and(|at| created(claim) > at.plus(PATIENCE));
        self.is_half(address) && !is_late
    }

    /// Whether the core has matched the address to a claim that waits for another one.
    pub(super) fn is_half(&self, address: &IPAddress) -> bool {
        let uid = holder(address);
        let waits = |c: &IPAddressClaim| {
            // All that the claim asked for is its own for good, also if it asks for more since, or if its status
            // tells nothing of that any more.
            let (edited, wiped) = (&self.history.edited, &self.history.wiped);
            let was_whole = is_for_good(address) && (edited.contains(uid) || wiped.contains(uid));
            c.phase() == Some(ClaimPhase::Pending)
                && c.spec.family == ClaimFamily::Dual
                && !was_whole
        };
        address.metadata.annotation(names::BOUND_BY_CORE) == Some(uid)
            && !address.metadata.is_deleting()
            && !address.is_associated()
            && address.phase() != Some(AddressPhase::Lost)
            && self.live(uid).is_some_and(waits)
    }
}
