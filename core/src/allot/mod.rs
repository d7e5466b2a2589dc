//! Who gets which free address: one plain value, for addresses that were made by hand and for those
//! that a driver carves out of ranges. Each [`Supply`] chooses one of several: the object with the smallest name
//! (`binding/cache/free.rs`), or in a range as the class says (`drivers/src/range/decide.rs`).
//!
//! It is told what each claim asks for ([`Allotment::ask`]) and what becomes of addresses
//! ([`freed`](Allotment::freed), [`taken`](Allotment::taken)). [`settle`](Allotment::settle) then gives
//! out what is free and names the claims for which something has changed. So after each change nobody
//! waits for an address that is free.
//!
//! * Namespaces take turns. Within a namespace the oldest claim goes first.
//! * A claim that asks for one certain address goes before those that take any.
//! * A claim for both families gets both at once. If it holds only one while it waits ([`Ask::takes_halves`]),
//!   another claim may take that one, unless it came more than [`PATIENCE`] later. Of two claims with one
//!   address each, the older one gets both. Where pairs are only made whole, the last free address of a family is kept from
//!   such late claims instead.
//! * Of several classes over one range, the one with the oldest claim goes first.

mod families;
mod line;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use families::Families;

use crate::api::{IPAddressClaim, Key, Timestamp};
use crate::net::{Family, Ip};
use crate::runtime::Index;
use line::{Line, Missing, Place};

/// When a claim was created, and its uid, which decides within a second.
pub type Age = (Timestamp, String);

/// The age of a claim.
pub fn age(claim: &IPAddressClaim) -> Age {
    let created = claim.metadata.creation_timestamp.unwrap_or_default();
    (created, claim.uid().to_owned())
}

/// How much later than a claim for both families another one may come and still be served with half of it.
/// Ages are in the ledger, so that all processes decide alike.
pub const PATIENCE: Duration = Duration::from_secs(600);

/// What a claim asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The class of the address.
    pub class: String,
    /// The families that the claim misses.
    pub families: Families,
    /// This address and no other.
    pub exact: Option<Ip>,
    /// How old the claim is.
    pub age: Age,
    /// Whether the claim takes one address of two while it waits for the other.
    pub takes_halves: bool,
    /// Addresses that the ledger shows as the claim's already and that can still be taken back.
    pub holds: BTreeSet<Ip>,
}

impl Ask {
    /// Takes out what the claim may not have alone.
    fn drop_halves(&self, given: &mut BTreeMap<Family, Ip>) {
        let whole = self.families.each().iter().all(|f| given.contains_key(f));
        if !self.takes_halves && !whole {
            given.retain(|_, ip| self.holds.contains(ip));
        }
    }
}

/// What there is to give.
pub trait Supply {
    /// The free address of this class and family that the claim of this uid would get.
    fn choose(&self, class: &str, family: Family, uid: &str) -> Option<Ip>;
    /// Whether this address is free and of this class.
    fn offers(&self, class: &str, ip: Ip) -> bool;
    /// The address is kept for a claim of this class: it is not free, whatever the ledger shows.
    fn keep(&mut self, class: &str, ip: Ip);
    /// The address is no longer kept. Returns the classes that can give it out now: none if the ledger
    /// does not show it as free.
    fn put_back(&mut self, ip: Ip) -> Vec<String>;
    /// Whether this class has both families, and gives a claim for both either a whole pair or nothing.
    fn makes_pairs(&self, _class: &str) -> bool {
        false
    }
}

/// See the [module](self).
#[derive(Clone, Debug, Default)]
pub struct Allotment {
    claims: BTreeMap<Key, Claim>,
    lines: BTreeMap<String, Line>,
    /// Claims that ask for one certain address, oldest first.
    exact: Index<Ip, (Age, Key)>,
    /// The claim that each address is kept for.
    kept: BTreeMap<Ip, Key>,
    /// The claim that the ledger shows as the holder of half of what it asks for.
    holders: BTreeMap<Ip, Key>,
    /// Those of them that may be kept for nobody any more: they stay with their holders.
    loose: BTreeSet<Ip>,
    /// How often a namespace was served; the turn of one that comes now.
    turn: u64,
    /// Classes and addresses for which something may be possible that was not before.
    classes: BTreeSet<String>,
    ips: BTreeSet<Ip>,
    /// Claims whose addresses have changed.
    changed: BTreeSet<Key>,
}

#[derive(Clone, Debug)]
struct Claim {
    ask: Ask,
    given: BTreeMap<Family, Ip>,
    /// The store refuses the claim what it is given, so that it gets only what nobody else wants.
    stands_aside: bool,
    /// The turn of its namespace when it was last in the line.
    turn: u64,
}

impl Claim {
    /// What is still missing; `None` if nothing is.
    fn missing(&self) -> Option<Missing> {
        let wanted = self.ask.families.each().iter().copied();
        let missing = Families::of(wanted.filter(|f| !self.given.contains_key(f)))?;
        Some(Missing::new(missing, !self.given.is_empty()))
    }
}

impl Allotment {
    /// What the claim asks for from now on; `None` for nothing. What it was given and no longer fits is
    /// put back.
    pub fn ask(&mut self, key: &Key, ask: Option<Ask>, supply: &mut impl Supply) {
        if self.claims.get(key).map(|claim| &claim.ask) == ask.as_ref() {
            return;
        }
        let old = self.remove(key);
        let turn = old.as_ref().map_or(self.turn, |old| old.turn);
        let before = old.as_ref().map(|c| c.given.clone()).unwrap_or_default();
        let mut given = BTreeMap::new();
        if let Some(ask) = &ask {
            // One of each family, and the same one in every process.
            for ip in &ask.holds {
                let family = ip.family();
                if ask.families.each().contains(&family)
                    && !given.contains_key(&family)
                    && self.adopts(key, ask, *ip, supply)
                {
                    given.insert(family, *ip);
                }
            }
            let same =
                |old: &Ask| (&old.age, &old.class, old.exact) == (&ask.age, &ask.class, ask.exact);
            if old.is_some_and(|old| same(&old.ask)) {
                for (family, ip) in &before {
                    if ask.families.each().contains(family) {
                        given.entry(*family).or_insert(*ip);
                    }
                }
            }
            ask.drop_halves(&mut given);
        }
        if given != before {
            self.changed.insert(key.clone());
        }
        for ip in before
            .values()
            .filter(|ip| given.get(&ip.family()) != Some(ip))
        {
            self.release(*ip, supply);
        }
        if let Some(ask) = ask {
            for ip in given.values() {
                self.kept.insert(*ip, key.clone());
                supply.keep(&ask.class, *ip);
            }
            self.classes.insert(ask.class.clone());
            self.ips.extend(ask.exact);
            // What is half of what it needs now may be all that another one asks for.
            self.ips.extend(given.values());
            let claim = Claim {
                ask,
                given,
                stands_aside: false,
                turn,
            };
            self.insert(key, claim);
        }
    }

    /// The addresses that are given to the claim.
    pub fn given(&self, claim: &Key) -> impl Iterator<Item = Ip> + '_ {
        let claim = self.claims.get(claim).into_iter();
        claim.flat_map(|claim| claim.given.values().copied())
    }

    /// The addresses that the claim had when it asked last.
    pub fn held(&self, claim: &Key) -> BTreeSet<Ip> {
        let claim = self.claims.get(claim);
        claim
            .map(|claim| claim.ask.holds.clone())
            .unwrap_or_default()
    }

    /// The addresses that the claim has to give back: those that the ledger shows as its own and that it is
    /// not to have.
    pub fn taken_back(&self, claim: &Key) -> impl Iterator<Item = Ip> + '_ {
        let claim = self.claims.get(claim).into_iter();
        claim.flat_map(|claim| {
            let given = |ip: &&Ip| claim.given.get(&ip.family()) == Some(ip);
            claim.ask.holds.iter().filter(move |ip| !given(ip)).copied()
        })
    }

    /// Whether the claim asks for one certain address and another claim goes before it.
    pub fn is_behind(&self, key: &Key) -> bool {
        let Some(ask) = self.claims.get(key).map(|claim| &claim.ask) else {
            return false;
        };
        ask.exact.is_some_and(|ip| match self.kept.get(&ip) {
            Some(keeper) => keeper != key,
            None => {
                let first = self.exact.get(&ip).next();
                first.is_some_and(|(age, _)| *age < ask.age)
            }
        })
    }

    /// The claim that this address is kept for.
    pub fn keeper(&self, ip: Ip) -> Option<&Key> {
        self.kept.get(&ip)
    }

    /// The class that this address is kept in.
    pub fn class_of(&self, ip: Ip) -> Option<&str> {
        Some(&self.claims.get(self.kept.get(&ip)?)?.ask.class)
    }

    /// The addresses that are kept, each with its claim.
    pub fn kept(&self) -> impl Iterator<Item = (Ip, &Key)> {
        self.kept.iter().map(|(ip, claim)| (*ip, claim))
    }

    /// The ledger shows that the address is free, and that these classes can give it out.
    pub fn freed(&mut self, ip: Ip, classes: impl IntoIterator<Item = String>) {
        // Whoever waited for its holder to give it back can take it now.
        self.changed.extend(self.kept.get(&ip).cloned());
        self.ips.insert(ip);
        self.classes.extend(classes);
    }

    /// The ledger shows that the address is this claim's, or nobody's and not free. What the claim asks for
    /// since then is known already.
    pub fn taken(&mut self, ip: Ip, by: Option<&Key>, supply: &mut impl Supply) {
        let Some(keeper) = self.kept.get(&ip).cloned() else {
            return;
        };
        // It stays with that claim for now, or is to be taken back from it.
        let holder = by.and_then(|by| self.claims.get(by));
        if holder.is_none_or(|holder| !holder.ask.holds.contains(&ip)) {
            if let Some(holder) = self.holders.get(&ip).cloned()
                && let Some(mut claim) = self.remove(&holder)
            {
                claim.ask.holds.remove(&ip);
                self.insert(&holder, claim);
            }
            self.take(&keeper, ip, supply);
            self.release(ip, supply);
        }
    }

    /// The store refuses to write what the claim was given. Others go first until
    /// [`retry`](Self::retry), so that one impossible claim holds up nobody.
    pub fn refused(&mut self, key: &Key, supply: &mut impl Supply) {
        if let Some(mut claim) = self.remove(key) {
            for ip in std::mem::take(&mut claim.given).into_values() {
                self.release(ip, supply);
            }
            claim.stands_aside = true;
            self.insert(key, claim);
        }
    }

    /// A claim that was refused is tried again.
    pub fn retry(&mut self, key: &Key) {
        if self.claims.get(key).is_some_and(|claim| claim.stands_aside)
            && let Some(mut claim) = self.remove(key)
        {
            self.classes.insert(claim.ask.class.clone());
            self.ips.extend(claim.ask.exact);
            claim.stands_aside = false;
            self.insert(key, claim);
        }
    }

    /// Gives out what is free. Returns the claims whose addresses have changed.
    pub fn settle(&mut self, supply: &mut impl Supply) -> BTreeSet<Key> {
        loop {
            while let Some(ip) = self.ips.pop_first() {
                self.serve_exact(ip, supply);
            }
            let mut classes = Vec::new();
            while let Some(class) = self.next_class(&mut classes, supply) {
                // Who has waited for long goes before those who ask for one address, the others after them.
                self.lend(&class, supply, |line, family, age| {
                    line.has_waited(family, age)
                });
                while let Some(claim) = self.next(&class, supply) {
                    self.serve(&class, &claim, supply);
                }
                self.lend(&class, supply, |_, _, _| true);
            }
            match self.loose.pop_first() {
                Some(ip) => self.leave_with_holder(ip, supply),
                None => return std::mem::take(&mut self.changed),
            }
        }
    }

    /// The next class to serve. `queue` has those that are sorted already.
    fn next_class(&mut self, queue: &mut Vec<String>, supply: &mut impl Supply) -> Option<String> {
        if queue.is_empty() {
            queue.extend(std::mem::take(&mut self.classes).into_iter().rev());
            queue.sort_by_cached_key(|class| {
                let first = self.claims.get(&self.next(class, supply)?)?;
                Some(Reverse(&first.ask.age))
            });
        }
        queue.pop()
    }

    /// What was to be taken back from a claim stays with it if nobody else can be served with it any more.
    fn leave_with_holder(&mut self, ip: Ip, supply: &mut impl Supply) {
        let holder = self.holders.get(&ip).cloned();
        let claim = holder.as_ref().and_then(|holder| self.claims.get(holder));
        let keeper = self.kept.get(&ip).cloned();
        if let (Some(holder), Some(claim)) = (holder, claim)
            && keeper.as_ref().is_none_or(|keeper| self.has_half(keeper))
            && !claim.given.contains_key(&ip.family())
        {
            self.classes.insert(claim.ask.class.clone());
            if let Some(keeper) = keeper {
                self.take(&keeper, ip, supply);
            }
            self.give(&holder, ip, supply);
        }
    }

    fn serve_exact(&mut self, ip: Ip, supply: &mut impl Supply) {
        let lender = self.kept.get(&ip).filter(|keeper| self.has_half(keeper));
        let lender = lender.cloned();
        let fits = |claim: &Key| {
            let class = self.claims.get(claim).map(|claim| &claim.ask.class);
            lender.is_some() || class.is_some_and(|class| supply.offers(class, ip))
        };
        let served = self.exact.get(&ip).find(|(_, claim)| fits(claim));
        let Some((_, claim)) = served.cloned() else {
            // Another one may be the first now, which alone is told what is in its way.
            let first = self.exact.get(&ip).take(2);
            self.changed.extend(first.map(|(_, claim)| claim.clone()));
            return;
        };
        if let Some(lender) = lender {
            self.take(&lender, ip, supply);
        }
        self.give(&claim, ip, supply);
    }

    /// The claim that can be given all that it misses and whose turn it is.
    fn next(&self, class: &str, supply: &mut impl Supply) -> Option<Key> {
        let line = self.lines.get(class)?;
        let free = |family: &Family| supply.choose(class, *family, "").is_some();
        let mut is_free = Family::ALL.map(|family| free(&family));
        let has_pair = is_free == [true; 2];
        for (family, is_free) in Family::ALL.into_iter().zip(&mut is_free) {
            *is_free &= !is_kept_for_a_pair(line, class, family, supply);
        }
        let free = |family: &Family| is_free[usize::from(*family == Family::V6)];
        let whole = line.next(|missing| match missing.families.each() {
            [family] => free(family),
            _ => has_pair,
        });
        if let Some(claim) = whole {
            return Some(claim.clone());
        }
        // Who asks for one address can use what others have as one of two.
        let lent = |family: &Family| {
            let lender = line.lent(*family);
            free(family) || lender.is_some_and(|(age, _)| !line.has_waited(*family, age))
        };
        let one = line.next(|missing| {
            !missing.has_half && matches!(missing.families.each(), [family] if lent(family))
        });
        if let Some(claim) = one {
            return Some(claim.clone());
        }
        // The oldest that asks for two: by age alone, so that two processes do not take turns in
        // taking a half from each other's claim.
        let lacking = Family::ALL.into_iter().filter_map(|f| line.lacking(f));
        let (_, oldest) = lacking.min()?;
        let missing = self.claims.get(oldest)?.missing()?;
        let lent = |family: &Family| {
            free(family)
                || line
                    .lent(*family)
                    .is_some_and(|(_, lender)| lender != oldest)
        };
        let can = missing.families.each().iter().all(lent);
        can.then(|| oldest.clone())
    }

    /// Gives the claim all that it misses, and its namespace the last turn.
    fn serve(&mut self, class: &str, key: &Key, supply: &mut impl Supply) {
        let Some((missing, uid)) = self.claims.get(key).and_then(|claim| {
            let missing = claim.missing()?;
            Some((missing, claim.ask.age.1.clone()))
        }) else {
            return;
        };
        for family in missing.families.each() {
            let lent = || {
                let (_, lender) = self.lines.get(class)?.lent(*family)?;
                let ip = self.claims.get(lender)?.given.get(family)?;
                Some((lender.clone(), *ip))
            };
            match supply.choose(class, *family, &uid) {
                Some(ip) => self.give(key, ip, supply),
                None => {
                    if let Some((lender, ip)) = lent() {
                        self.take(&lender, ip, supply);
                        self.give(key, ip, supply);
                    }
                }
            }
        }
        self.turn += 1;
        if let Some(line) = self.lines.get_mut(class) {
            line.served(&key.namespace, self.turn);
        }
    }

    /// Lends single addresses to claims that wait for two, oldest first, as long as `may` says so.
    fn lend(
        &mut self,
        class: &str,
        supply: &mut impl Supply,
        may: impl Fn(&Line, Family, &Age) -> bool,
    ) {
        for family in Family::ALL {
            while let Some(line) = self.lines.get(class)
                && let Some((age, claim)) = line.lacking(family)
                && may(line, family, age)
                && let Some(ip) = supply.choose(class, family, &age.1)
            {
                self.give(&claim.clone(), ip, supply);
            }
        }
    }

    fn give(&mut self, key: &Key, ip: Ip, supply: &mut impl Supply) {
        if let Some(mut claim) = self.remove(key) {
            supply.keep(&claim.ask.class, ip);
            claim.given.insert(ip.family(), ip);
            self.insert(key, claim);
            self.kept.insert(ip, key.clone());
            self.changed.insert(key.clone());
        }
    }

    /// Takes an address from a claim, which goes back into the line for it.
    fn take(&mut self, key: &Key, ip: Ip, supply: &mut impl Supply) {
        let Some(mut claim) = self.remove(key) else {
            return;
        };
        claim.given.remove(&ip.family());
        let before = claim.given.clone();
        claim.ask.drop_halves(&mut claim.given);
        let dropped = before.into_values();
        for ip in dropped.filter(|ip| claim.given.get(&ip.family()) != Some(ip)) {
            self.release(ip, supply);
        }
        self.classes.insert(claim.ask.class.clone());
        self.ips.extend(claim.given.values());
        self.loose.extend(claim.given.values());
        self.insert(key, claim);
        self.changed.insert(key.clone());
    }

    fn release(&mut self, ip: Ip, supply: &mut impl Supply) {
        self.kept.remove(&ip);
        self.classes.extend(supply.put_back(ip));
        self.ips.insert(ip);
        self.loose.insert(ip);
    }

    /// Whether an address that the ledger shows as half of what this claim asks for stays with it. It
    /// does not if it is to go to a claim that can be served with it.
    fn adopts(&mut self, key: &Key, ask: &Ask, ip: Ip, supply: &mut impl Supply) -> bool {
        let Some(keeper) = self.kept.get(&ip).filter(|keeper| *keeper != key).cloned() else {
            return true;
        };
        let other = self.claims.get(&keeper).map(|claim| &claim.ask);
        let stands =
            other.is_some_and(|other| other.families != Families::Both || other.age < ask.age);
        if !stands {
            self.take(&keeper, ip, supply);
        }
        !stands
    }

    /// Whether what the claim has is lent: half of what it waits for.
    fn has_half(&self, key: &Key) -> bool {
        let claim = self.claims.get(key).filter(|claim| claim.ask.takes_halves);
        let missing = claim.and_then(Claim::missing);
        missing.is_some_and(|missing| missing.has_half)
    }

    /// Puts a claim into the line if it misses anything. Every change of a claim goes through
    /// [`remove`](Self::remove) and this.
    fn insert(&mut self, key: &Key, claim: Claim) {
        if let Some(missing) = claim.missing().filter(|_| !claim.stands_aside) {
            match claim.ask.exact {
                Some(ip) => self.exact.insert(ip, (claim.ask.age.clone(), key.clone())),
                None => {
                    let line = self.lines.entry(claim.ask.class.clone()).or_default();
                    line.enter(&place(key, &claim, missing), claim.turn);
                }
            }
        }
        for ip in &claim.ask.holds {
            self.holders.insert(*ip, key.clone());
            self.loose.insert(*ip);
        }
        self.claims.insert(key.clone(), claim);
    }

    fn remove(&mut self, key: &Key) -> Option<Claim> {
        let mut claim = self.claims.remove(key)?;
        for ip in &claim.ask.holds {
            if self.holders.get(ip) == Some(key) {
                self.holders.remove(ip);
            }
        }
        if let Some(missing) = claim.missing().filter(|_| !claim.stands_aside) {
            match claim.ask.exact {
                Some(ip) => {
                    self.exact
                        .remove(&ip, &(claim.ask.age.clone(), key.clone()));
                    self.ips.insert(ip);
                }
                None => {
                    if let Some(line) = self.lines.get_mut(&claim.ask.class) {
                        claim.turn = line.turn(&key.namespace).unwrap_or(self.turn);
                        line.leave(&place(key, &claim, missing));
                        if missing.families == Families::Both && !claim.ask.takes_halves {
                            // An address may have been kept for it.
                            self.classes.insert(claim.ask.class.clone());
                        }
                        if line.is_empty() {
                            self.lines.remove(&claim.ask.class);
                        }
                    }
                }
            }
        }
        Some(claim)
    }
}

/// Whether one address of this family is left, and a claim for both has waited long enough for it.
fn is_kept_for_a_pair(line: &Line, class: &str, family: Family, supply: &mut impl Supply) -> bool {
    let pair = line.oldest(Families::Both);
    if !pair.is_some_and(|age| line.has_waited(family, age) && supply.makes_pairs(class)) {
        return false;
    }
    supply.choose(class, family, "").is_some_and(|ip| {
        supply.keep(class, ip);
        let is_last = supply.choose(class, family, "").is_none();
        supply.put_back(ip);
        is_last
    })
}

fn place(key: &Key, claim: &Claim, missing: Missing) -> Place {
    Place {
        claim: key.clone(),
        age: claim.ask.age.clone(),
        missing,
        takes_halves: claim.ask.takes_halves,
    }
}
