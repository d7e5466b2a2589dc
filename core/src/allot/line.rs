//! Who waits for addresses of one class, and whose turn it is.

use std::collections::BTreeMap;

use super::{Age, Families, PATIENCE};
use crate::api::Key;
use crate::net::Family;
use crate::runtime::Index;

/// What a claim in the line still misses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Missing {
    pub(super) families: Families,
    /// Whether the claim has the other one of two already.
    pub(super) has_half: bool,
}

impl Missing {
    const ALL: [Missing; 5] = [
        Missing::new(Families::V4, false),
        Missing::new(Families::V4, true),
        Missing::new(Families::V6, false),
        Missing::new(Families::V6, true),
        Missing::new(Families::Both, false),
    ];

    pub(super) const fn new(families: Families, has_half: bool) -> Missing {
        Missing { families, has_half }
    }
}

/// A claim in the line.
#[derive(Clone, Debug)]
pub(super) struct Place {
    pub(super) claim: Key,
    pub(super) age: Age,
    pub(super) missing: Missing,
    /// Whether the claim takes one address of two while it waits for the other.
    pub(super) takes_halves: bool,
}

impl Place {
    fn entry(&self) -> (Age, Key) {
        (self.age.clone(), self.claim.clone())
    }

    /// How the claim stands to single addresses of a pair.
    fn halves(&self) -> impl Iterator<Item = (Half, Family)> + use<> {
        let missing = self.missing;
        let takes = self.takes_halves && (missing.has_half || missing.families == Families::Both);
        let families = Family::ALL.into_iter().filter(move |_| takes);
        families.map(move |family| {
            let lacks = missing.families.each().contains(&family);
            (if lacks { Half::Lacked } else { Half::Lent }, family)
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Half {
    /// The claim has it and waits for the other one.
    Lent,
    /// The claim would take it.
    Lacked,
}

/// The line for one class. Each question costs O(log n), however many claims wait.
#[derive(Clone, Debug, Default)]
pub(super) struct Line {
    /// The turn of each namespace with claims in the line, and how many they are. A namespace that
    /// was served or that comes anew stands at the end.
    namespaces: BTreeMap<String, (u64, usize)>,
    /// The claims of a namespace, oldest first.
    waiting: Index<(String, Missing), (Age, Key)>,
    /// The oldest claim of each namespace, in the order of the turns.
    heads: Index<Missing, (u64, Age, Key)>,
    /// Claims that take one address of two, oldest first.
    halves: Index<(Half, Family), (Age, Key)>,
}

impl Line {
    /// Adds a claim. `turn` is that of its namespace if it comes anew.
    pub(super) fn enter(&mut self, place: &Place, turn: u64) {
        let namespace = &place.claim.namespace;
        self.change(namespace, |line| {
            let entry = line.namespaces.entry(namespace.clone());
            entry.or_insert((turn, 0)).1 += 1;
            let key = (namespace.clone(), place.missing);
            line.waiting.insert(key, place.entry());
        });
        for half in place.halves() {
            self.halves.insert(half, place.entry());
        }
    }

    /// Takes out a claim that was entered with this place.
    pub(super) fn leave(&mut self, place: &Place) {
        let namespace = &place.claim.namespace;
        self.change(namespace, |line| {
            let key = (namespace.clone(), place.missing);
            line.waiting.remove(&key, &place.entry());
            if let Some((_, count)) = line.namespaces.get_mut(namespace) {
                *count -= 1;
                if *count == 0 {
                    line.namespaces.remove(namespace);
                }
            }
        });
        for half in place.halves() {
            self.halves.remove(&half, &place.entry());
        }
    }

    /// The turn of a namespace with claims in the line.
    pub(super) fn turn(&self, namespace: &str) -> Option<u64> {
        self.namespaces.get(namespace).map(|(turn, _)| *turn)
    }

    /// The namespace was served: it goes to the end.
    pub(super) fn served(&mut self, namespace: &str, turn: u64) {
        self.change(namespace, |line| {
            if let Some((old, _)) = line.namespaces.get_mut(namespace) {
                *old = turn;
            }
        });
    }

    /// The claim whose turn it is among those that can be helped.
    pub(super) fn next(&self, can_help: impl Fn(Missing) -> bool) -> Option<&Key> {
        let heads = Missing::ALL.iter().filter_map(|missing| {
            let head = self.heads.get(missing).next();
            head.filter(|_| can_help(*missing))
        });
        heads.min().map(|(_, _, claim)| claim)
    }

    /// Whether a claim for both families, of this age, goes before all that ask for nothing but one address of
    /// this family, because they came much later.
    pub(super) fn has_waited(&self, family: Family, age: &Age) -> bool {
        let oldest = self.oldest(Families::from(family));
        oldest.is_some_and(|oldest| oldest.0 > age.0.plus(PATIENCE))
    }

    /// The age of the oldest claim that has nothing yet, and misses just these.
    pub(super) fn oldest(&self, families: Families) -> Option<&Age> {
        let heads = self.heads.get(&Missing::new(families, false));
        heads.map(|(_, age, _)| age).min()
    }

    /// The oldest claim that lacks an address of this family and would take it alone.
    pub(super) fn lacking(&self, family: Family) -> Option<&(Age, Key)> {
        self.halves.get(&(Half::Lacked, family)).next()
    }

    /// The youngest claim that has an address of this family and waits for the other one.
    pub(super) fn lent(&self, family: Family) -> Option<&(Age, Key)> {
        self.halves.get(&(Half::Lent, family)).next_back()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.namespaces.is_empty()
    }

    /// The one place where a namespace changes, so that `heads` cannot fall out of step.
    fn change(&mut self, namespace: &str, change: impl FnOnce(&mut Line)) {
        for missing in Missing::ALL {
            if let Some(head) = self.head(namespace, missing) {
                self.heads.remove(&missing, &head);
            }
        }
        change(self);
        for missing in Missing::ALL {
            if let Some(head) = self.head(namespace, missing) {
                self.heads.insert(missing, head);
            }
        }
    }

    fn head(&self, namespace: &str, missing: Missing) -> Option<(u64, Age, Key)> {
        let (turn, _) = self.namespaces.get(namespace)?;
        let (age, claim) = self.waiting.get(&(namespace.to_owned(), missing)).next()?;
        Some((*turn, age.clone(), claim.clone()))
    }
}
