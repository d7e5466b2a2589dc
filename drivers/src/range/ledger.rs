//! The driver's view of everything, fed by changes: what each claim asks for, and who is given which
//! free address. Pure and incremental: a change costs O(log n) in addresses and claims.
//!
//! Who gets what is decided by the [`Allotment`], after each change. An address that is given to a
//! claim is kept from everybody else until its object is seen or the attempt to create it has failed.
//! So nobody is polled, nobody is forgotten, and exactly those are woken for whom something has
//! changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ipledger_core::allot::{Allotment, Ask, Families, Supply, age};
use ipledger_core::api::{IPAddress, IPAddressClaim, IPAddressClass, Key, Kind};
use ipledger_core::net::{Family, Ip};
use ipledger_core::runtime::{Change, Index};

use super::DRIVER;
use super::class_status::ClassReport;
use super::decide::Refusal;
use super::holdings::{Moves, is_to_be_freed};
use super::stock::Stock;
use crate::kit::{Want, covered};

mod serving;

pub(super) use serving::Attempt;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    /// Whether every kind has been seen; nothing is given out before (rule ledger-before-giving).
    started: bool,
    stock: Stock,
    allotment: Allotment,
    /// Claims that concern this driver, or would if their class were one of its own.
    claims: BTreeMap<Key, Claim>,
    /// Claims that miss an address, by the class that they ask, whether or not it is one of ours.
    asking: Index<String, Key>,
    /// IPs that the store refused to create: they are kept for nobody.
    refused: BTreeSet<Ip>,
}

/// A claim that concerns this driver.
#[derive(Debug, Default)]
struct Claim {
    object: Arc<IPAddressClaim>,
    /// What it misses, if anything.
    wants: Option<Want>,
    /// Addresses whose creation may have been sent: whatever becomes of the class's ranges, these and
    /// no others are tried until the outcome is known (rule creation-decides).
    sent: BTreeSet<Ip>,
    /// Whether an address that named it has changed or gone, or one that may still come was given up.
    /// If it misses a family now, it may have been bound in between, unseen; then it must not get
    /// another one (rule never-renumbered).
    in_doubt: bool,
    /// The store refused to create its address: others go first until its next pass.
    stands_aside: bool,
    /// What its last pass has said.
    told: Option<Refusal>,
}

impl Ledger {
    /// Takes in a change and names the keys that are worth a pass.
    pub(super) fn observe(&mut self, change: &Change) -> BTreeSet<Key> {
        let mut woken = BTreeSet::new();
        let key = &change.key;
        let touched = match key.kind {
            Kind::IPAddress => {
                let moves = match change.is_unreadable() {
                    true => self.stock.holdings.block(&key.name),
                    false => self.stock.holdings.apply(&key.name, change.after()),
                };
                self.observe_address(&key.name, &moves, &mut woken)
            }
            _ if change.is_unreadable() => BTreeSet::new(),
            Kind::IPAddressClass => self.observe_class(&key.name, &change.after(), &mut woken),
            Kind::IPAddressClaim => {
                self.observe_claim(key, change.after().as_ref(), &mut woken);
                BTreeSet::new()
            }
            _ => BTreeSet::new(),
        };
        woken.extend(self.hand_out());
        for key in touched {
            let Some(claim) = self.claims.get(&key) else {
                continue;
            };
            let refusal = self.refusal(&key, claim);
            if claim.told != refusal || (refusal.is_some() && self.half(&key).is_some()) {
                woken.insert(key);
            }
        }
        woken
    }

    /// Gives out what is free once every kind has been seen. Without effect after the first time.
    pub(super) fn start(&mut self) -> BTreeSet<Key> {
        if std::mem::replace(&mut self.started, true) {
            return BTreeSet::new();
        }
        self.hand_out()
    }

    /// The address object of this name.
    pub(super) fn address(&self, name: &str) -> Option<Arc<IPAddress>> {
        self.stock.holdings.get(name).cloned()
    }

    /// What there is to say about a class; `None` if it is not one of this driver.
    pub(super) fn report(&self, name: &str) -> Option<ClassReport> {
        self.stock.report(name)
    }

    /// The classes of this driver.
    pub(super) fn class_names(&self) -> impl Iterator<Item = &String> {
        self.stock.class_names()
    }

    /// Every key, for the safety net.
    pub(super) fn keys(&self) -> Vec<Key> {
        let classes = self.class_names().map(Key::class);
        let claims = self.claims.keys().cloned();
        let addresses = self.stock.holdings.to_free().map(Key::address);
        classes.chain(claims).chain(addresses).collect()
    }

    /// Gives out what is free; names the claims for which that has changed something.
    fn hand_out(&mut self) -> BTreeSet<Key> {
        if !self.started {
            return BTreeSet::new();
        }
        let mut changed = self.allotment.settle(&mut self.stock);
        changed.retain(|key| self.claims.contains_key(key));
        changed
    }

    /// Returns the claims that ask the class, if that has another spec now.
    fn observe_class(
        &mut self,
        name: &str,
        new: &Option<Arc<IPAddressClass>>,
        woken: &mut BTreeSet<Key>,
    ) -> BTreeSet<Key> {
        let (is_edited, reporting) = self.stock.set_class(name, new.as_ref());
        woken.extend(reporting.into_iter().map(Key::class));
        if !is_edited {
            return BTreeSet::new();
        }
        let asking: BTreeSet<Key> = self.asking.get(name).cloned().collect();
        for key in &asking {
            if self.unsent(key).any(|ip| !self.stock.lists(name, ip)) {
                self.allotment.ask(key, None, &mut self.stock);
                self.ask(key);
            }
            let exact = self.claims.get(key).and_then(|claim| claim.wants.as_ref());
            if let Some(ip) = exact.and_then(|want| want.exact)
                && self.stock.offers(name, ip)
            {
                self.allotment.freed(ip, []);
            }
        }
        for family in Family::ALL {
            if let Some(ip) = self.stock.choose(name, family, "") {
                self.allotment.freed(ip, [name.to_owned()]);
            }
        }
        asking
    }

    /// Returns the claims that the address names or named, and those whose choice it has changed.
    fn observe_address(
        &mut self,
        name: &str,
        moves: &Moves,
        woken: &mut BTreeSet<Key>,
    ) -> BTreeSet<Key> {
        let new = &moves.new;
        if new.as_deref().is_some_and(is_to_be_freed) {
            woken.insert(Key::address(name));
        }
        let claim_of = |address: &Arc<IPAddress>| address.spec.claim_ref.as_ref().map(|r| r.key());
        let before = moves.old.as_ref().and_then(claim_of);
        if let Some(claim) = before.as_ref().and_then(|key| self.claims.get_mut(key)) {
            claim.in_doubt = true;
        }
        let named = before.into_iter().chain(new.as_ref().and_then(claim_of));
        let mut touched: BTreeSet<Key> = named.collect();
        for ip in &moves.taken {
            touched.extend(self.taken(*ip, new.as_deref()));
        }
        for key in &touched {
            self.ask(key);
        }
        for ip in &moves.freed {
            self.allotment.freed(*ip, self.stock.classes_with(*ip));
        }
        let reporting = self.stock.recount(name, moves);
        woken.extend(reporting.into_iter().map(Key::class));
        touched
    }

    /// An object stands on this IP now. Returns the claim that has to ask again because the IP was meant for it and
    /// went to another.
    fn taken(&mut self, ip: Ip, by: Option<&IPAddress>) -> Option<Key> {
        let keeper = self.allotment.keeper(ip)?.clone();
        let claim = self.claims.get(&keeper)?;
        if by.is_some_and(|by| covered(&claim.object, by).is_some()) {
            return None;
        }
        self.allotment.taken(ip, None, &mut self.stock);
        Some(keeper)
    }

    fn observe_claim(
        &mut self,
        key: &Key,
        new: Option<&Arc<IPAddressClaim>>,
        woken: &mut BTreeSet<Key>,
    ) {
        // It may be served by now, so that what it has besides can be taken back.
        let held = self.stock.holdings.of_claim(key);
        woken.extend(held.filter(|a| DRIVER.is_surplus(a)).map(IPAddress::key));
        let new = new.filter(|claim| DRIVER.is_concerned(claim));
        let known = self.claims.get(key).map(|claim| claim.object.uid());
        if new.is_none_or(|new| known != Some(new.uid())) {
            self.forget(key);
        }
        let Some(new) = new else { return };
        self.claims.entry(key.clone()).or_default().object = new.clone();
        woken.insert(key.clone());
        self.ask(key);
    }

    /// The claim is gone, or another one has its name.
    fn forget(&mut self, key: &Key) {
        self.allotment.ask(key, None, &mut self.stock);
        self.forgive();
        if let Some(want) = self.claims.remove(key).and_then(|claim| claim.wants) {
            self.asking.remove(&want.class, key);
        }
    }

    /// Finds out again what the claim misses, and asks for it.
    fn ask(&mut self, key: &Key) {
        let Some(claim) = self.claims.get_mut(key) else {
            return;
        };
        let wants = DRIVER.wanted(&claim.object, self.stock.holdings.of_claim(key));
        let place = |want: &Want| (want.class.clone(), want.exact);
        let moved = claim.wants.as_ref().map(place) != wants.as_ref().map(place);
        // What stands there now cannot come any more, for whomever it is.
        let may_come = |ip: &Ip| {
            let misses = |want: &Want| want.families.each().contains(&ip.family());
            !moved && wants.as_ref().is_some_and(misses) && !self.stock.holdings.stands(*ip)
        };
        let count = claim.sent.len();
        claim.sent.retain(may_come);
        claim.in_doubt |= claim.sent.len() < count;
        let fits = |ip: Ip, families| Families::from(ip.family()) == families;
        let families = match &wants {
            Some(_) if claim.stands_aside => Families::of(claim.sent.iter().map(|ip| ip.family())),
            Some(want) => Some(want.families)
                .filter(|families| want.exact.is_none_or(|ip| fits(ip, *families))),
            None => None,
        };
        let ask = wants.as_ref().zip(families).map(|(want, families)| Ask {
            class: want.class.clone(),
            families,
            exact: want.exact,
            age: age(&claim.object),
            takes_halves: false,
            holds: claim.sent.clone(),
        });
        let old = std::mem::replace(&mut claim.wants, wants.clone());
        self.allotment.ask(key, ask, &mut self.stock);
        if let Some(old) = old {
            self.asking.remove(&old.class, key);
        }
        if let Some(want) = wants {
            self.asking.insert(want.class, key.clone());
        }
    }

    /// What is given to the claim and was not sent yet.
    fn unsent(&self, key: &Key) -> impl Iterator<Item = Ip> + '_ {
        let sent = self.claims.get(key).map(|claim| &claim.sent);
        let given = self.allotment.given(key);
        given.filter(move |ip| sent.is_some_and(|sent| !sent.contains(ip)))
    }
}

#[cfg(test)]
mod tests;
