//! Which IPs are taken, by address objects and for claims whose address is not created yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ipledger_core::api::{AddressPhase, IPAddress, Key, Objects};
use ipledger_core::binding::{is_matchable, is_unused};
use ipledger_core::net::{Family, Ip, Occupancy, RangeSet};

use super::idle::Idle;
use super::{DRIVER, FINALIZER};

/// All address objects by IP, claim and class, and the IPs that are kept for claims. Each change costs
/// O(log n) in the number of objects.
#[derive(Debug, Default)]
pub(super) struct Holdings {
    objects: Objects<Arc<IPAddress>>,
    /// Names of objects that cannot be read.
    unreadable: BTreeSet<String>,
    /// IPs with an object.
    standing: Occupancy,
    /// How many more objects stand on an IP than one. Normally none does.
    doubled: BTreeMap<Ip, usize>,
    /// IPs that are kept for a claim.
    kept: BTreeSet<Ip>,
    /// IPs with an object, and those that are kept.
    occupied: Occupancy,
    by_claim: Index<Key>,
    by_class: Index<String>,
    /// Objects that this driver has to let go or to take back.
    to_free: BTreeSet<String>,
    /// IPs that have an object and serve no claim.
    unserving: BTreeMap<Unserving, Occupancy>,
}

/// What an IP that has an object and serves no claim counts as.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Unserving {
    /// Something keeps it from claims.
    Idle(Idle),
    /// The next claim of this class may have it.
    Offered(String),
}

/// One object; `None` if it cannot be read.
type Entry = Option<Arc<IPAddress>>;

/// The IP in the spec of an object and the one that its name stands for, because a second object of that name
/// cannot be created. Normally they are the same.
fn ips(name: &str, entry: &Entry) -> BTreeSet<Ip> {
    let ip = entry.as_ref().and_then(|object| object.ip());
    let is_named = ip.is_some_and(|ip| ip.is_named(name));
    let by_name = (!is_named).then(|| Ip::from_object_name(name)).flatten();
    ip.into_iter().chain(by_name).collect()
}

/// What a change of one object has done.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Moves {
    /// The object before the change.
    pub(super) old: Option<Arc<IPAddress>>,
    /// The object after it.
    pub(super) new: Option<Arc<IPAddress>>,
    /// IPs that no object stands on any more.
    pub(super) freed: Vec<Ip>,
    /// IPs that an object stands on now.
    pub(super) taken: Vec<Ip>,
    /// IPs that count as something else than before.
    pub(super) recounted: Vec<Ip>,
}

impl Holdings {
    /// Takes in the new state of the object of this name; `None` if it is gone.
    pub(super) fn apply(&mut self, name: &str, new: Option<Arc<IPAddress>>) -> Moves {
        self.replace(name, new.map(Some))
    }

    /// Takes in that there is an object of this name which cannot be read: its name alone takes
    /// an IP. Ends with the next [`apply`](Self::apply).
    pub(super) fn block(&mut self, name: &str) -> Moves {
        self.replace(name, Some(None))
    }

    fn replace(&mut self, name: &str, new: Option<Entry>) -> Moves {
        let mut moves = Moves::default();
        let was_unreadable = self.unreadable.remove(name);
        let old = match &new {
            Some(Some(object)) => self.objects.insert(object.clone()),
            _ => self.objects.remove(&Key::address(name)),
        };
        let old = old.map(Some).or(was_unreadable.then_some(None));
        let ips = |entry: &Option<Entry>| entry.as_ref().map(|entry| ips(name, entry));
        // First what comes, so that an IP that stays is neither freed nor taken.
        for ip in ips(&new).into_iter().flatten() {
            if self.standing.insert(ip) {
                self.occupied.insert(ip);
                moves.taken.push(ip);
            } else {
                *self.doubled.entry(ip).or_insert(0) += 1;
            }
        }
        for ip in ips(&old).into_iter().flatten() {
            if let Some(more) = self.doubled.get_mut(&ip) {
                *more -= 1;
                if *more == 0 {
                    self.doubled.remove(&ip);
                }
            } else {
                self.standing.remove(ip);
                if !self.kept.contains(&ip) {
                    self.occupied.remove(ip);
                }
                moves.freed.push(ip);
            }
        }
        let old = old.flatten();
        let was = old.as_ref().and_then(|o| self.index(name, o, false));
        let is = new.as_ref().and_then(Option::as_ref);
        let is = is.and_then(|o| self.index(name, o, true));
        if was != is {
            let moved = was.into_iter().chain(is);
            moves.recounted.extend(moved.map(|(_, ip)| ip));
        }
        if new == Some(None) {
            self.unreadable.insert(name.to_owned());
        }
        moves.old = old;
        moves.new = new.flatten();
        moves
    }

    /// Puts an object into the indexes, or takes it out. Says what its IP counts as, if it serves no claim.
    fn index(
        &mut self,
        name: &str,
        object: &Arc<IPAddress>,
        is_there: bool,
    ) -> Option<(Unserving, Ip)> {
        if let Some(claim) = &object.spec.claim_ref {
            index_by(&mut self.by_claim, claim.key(), object, is_there);
        }
        let class = object.spec.class_name.clone();
        index_by(&mut self.by_class, class, object, is_there);
        if is_there && is_to_be_freed(object) {
            self.to_free.insert(name.to_owned());
        } else {
            self.to_free.remove(name);
        }
        let (what, ip) = unserving(name, object)?;
        let ips = self.unserving.entry(what.clone()).or_default();
        if is_there {
            ips.insert(ip);
        } else {
            ips.remove(ip);
        }
        if ips.is_empty() {
            self.unserving.remove(&what);
        }
        Some((what, ip))
    }

    /// Keeps an IP for a claim until [`put_back`](Self::put_back).
    pub(super) fn keep(&mut self, ip: Ip) {
        self.kept.insert(ip);
        self.occupied.insert(ip);
    }

    /// The IP is no longer kept. Returns whether it is free.
    pub(super) fn put_back(&mut self, ip: Ip) -> bool {
        let is_free = self.kept.remove(&ip) && !self.stands(ip);
        if is_free {
            self.occupied.remove(ip);
        }
        is_free
    }

    /// IPs with an object, and those that are kept.
    pub(super) fn occupied(&self) -> &Occupancy {
        &self.occupied
    }

    /// Whether an object stands on this IP.
    pub(super) fn stands(&self, ip: Ip) -> bool {
        self.standing.contains(ip)
    }

    /// IPs that are kept and have no object yet.
    pub(super) fn to_come(&self) -> impl Iterator<Item = Ip> + '_ {
        let kept = self.kept.iter().copied();
        kept.filter(|ip| !self.stands(*ip))
    }

    /// How many IPs of a set and family serve no claim for this reason.
    pub(super) fn idle(&self, why: Idle, of: &RangeSet, family: Family) -> u128 {
        self.count(&Unserving::Idle(why), of, family)
    }

    /// How many IPs of a set and family have an object that the next claim of this class may have.
    pub(super) fn offered(&self, class: &str, of: &RangeSet, family: Family) -> u128 {
        self.count(&Unserving::Offered(class.to_owned()), of, family)
    }

    fn count(&self, what: &Unserving, of: &RangeSet, family: Family) -> u128 {
        let ips = self.unserving.get(what);
        ips.map_or(0, |ips| ips.count_in(of, family))
    }

    /// The object of this name.
    pub(super) fn get(&self, name: &str) -> Option<&Arc<IPAddress>> {
        self.objects.get(&Key::address(name))
    }

    /// The objects whose claimRef names this claim, whatever uid it has.
    pub(super) fn of_claim(&self, claim: &Key) -> impl Iterator<Item = &IPAddress> {
        all(self.by_claim.get(claim))
    }

    /// The objects that say they are of this class.
    pub(super) fn of_class(&self, class: &str) -> impl Iterator<Item = &IPAddress> {
        all(self.by_class.get(class))
    }

    /// Names of objects that this driver has to let go or to take back.
    pub(super) fn to_free(&self) -> impl Iterator<Item = &String> {
        self.to_free.iter()
    }
}

type Index<K> = BTreeMap<K, Objects<Arc<IPAddress>>>;

fn index_by<K: Ord>(index: &mut Index<K>, key: K, object: &Arc<IPAddress>, is_there: bool) {
    if is_there {
        index.entry(key).or_default().insert(object.clone());
    } else if let Some(objects) = index.get_mut(&key) {
        objects.remove(&object.key());
        if objects.is_empty() {
            index.remove(&key);
        }
    }
}

fn all(objects: Option<&Objects<Arc<IPAddress>>>) -> impl Iterator<Item = &IPAddress> {
    let objects = objects.into_iter().flat_map(Objects::values);
    objects.map(|object| &**object)
}

/// Whether the object is worth a pass of its own: this driver lets it go or takes it back.
pub(super) fn is_to_be_freed(object: &IPAddress) -> bool {
    DRIVER.is_leaving(object) || DRIVER.is_surplus(object) || is_free(object)
}

/// Whether this driver has made the address and it is free. It goes back to the range: which of its IPs a class hands
/// out, and how long they rest, is for the class to say, as it is then (rule back-to-the-range).
pub(super) fn is_free(object: &IPAddress) -> bool {
    object.metadata.has_finalizer(FINALIZER)
        && object.phase() == Some(AddressPhase::Available)
        && is_unused(object)
}

/// Only the object that blocks the IP by its name counts, so that an IP counts once.
fn unserving(name: &str, object: &IPAddress) -> Option<(Unserving, Ip)> {
    let ip = object.ip().filter(|ip| ip.is_named(name))?;
    let what = if is_matchable(object) {
        Unserving::Offered(object.spec.class_name.clone())
    } else {
        Unserving::Idle(Idle::of(object)?)
    };
    Some((what, ip))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{parked, workload};
    use ipledger_core::api::Timestamp;

    fn ip(text: &str) -> Ip {
        Ip::parse(text).unwrap()
    }

    fn object(name: &str, address: &str) -> Option<Arc<IPAddress>> {
        let mut object = IPAddress::default();
        object.metadata.name = name.to_owned();
        object.spec.address = address.to_owned();
        Some(Arc::new(object))
    }

    #[test]
    fn an_ip_is_free_when_its_last_object_is_gone_whatever_their_names_and_spellings() {
        let mut holdings = Holdings::default();
        holdings.apply("my-ip", object("my-ip", "2001:DB8:0::7"));
        holdings.apply("ip-2001-db8--7", object("ip-2001-db8--7", "2001:db8::7"));
        assert!(holdings.occupied().contains(ip("2001:db8::7")));
        assert_eq!(holdings.apply("my-ip", None).freed, []);
        assert_eq!(
            holdings.apply("ip-2001-db8--7", None).freed,
            [ip("2001:db8::7")]
        );
        assert!(holdings.occupied().is_empty());
    }

    #[test]
    fn a_name_takes_its_ip_even_if_the_object_says_something_else_or_nothing() {
        let mut holdings = Holdings::default();
        holdings.apply("ip-10-0-0-1", object("ip-10-0-0-1", "10.0.0.9"));
        holdings.apply("ip-10-0-0-2", object("ip-10-0-0-2", "nonsense"));
        holdings.block("ip-2001-db8--0");
        for taken in ["10.0.0.1", "10.0.0.9", "10.0.0.2", "2001:db8::"] {
            assert!(holdings.occupied().contains(ip(taken)), "{taken}");
        }
        assert_eq!(holdings.occupied().len(), 4);
    }

    #[test]
    fn an_ip_is_free_when_it_is_neither_kept_nor_has_an_object() {
        let mut holdings = Holdings::default();
        let (name, ip) = ("ip-10-0-0-1", ip("10.0.0.1"));
        holdings.keep(ip);
        assert_eq!(holdings.to_come().collect::<Vec<_>>(), [ip]);
        let moves = holdings.apply(name, object(name, "10.0.0.1"));
        assert_eq!(moves.taken, [ip]);
        assert_eq!(holdings.to_come().count(), 0);
        let again = holdings.apply(name, object(name, "10.0.0.1"));
        assert_eq!((again.freed, again.taken), (vec![], vec![]));
        holdings.apply(name, None);
        assert!(holdings.occupied().contains(ip));
        assert!(holdings.put_back(ip));
        assert!(!holdings.occupied().contains(ip));
        assert!(!holdings.put_back(ip));
    }

    #[test]
    fn a_change_of_claim_and_class_moves_the_object_in_both_indexes() {
        let mut holdings = Holdings::default();
        let named = |claim: &str, class: &str| {
            let mut object = IPAddress::default();
            object.metadata.name = "x".to_owned();
            object.spec.class_name = class.to_owned();
            object.spec.claim_ref = Some(ipledger_core::api::ClaimRef {
                namespace: "a".to_owned(),
                name: claim.to_owned(),
                ..Default::default()
            });
            Some(Arc::new(object))
        };
        holdings.apply("x", named("one", "first"));
        holdings.apply("x", named("two", "second"));
        assert_eq!(holdings.of_claim(&Key::claim("a", "one")).count(), 0);
        assert_eq!(holdings.of_claim(&Key::claim("a", "two")).count(), 1);
        assert_eq!(holdings.of_class("first").count(), 0);
        assert_eq!(holdings.of_class("second").count(), 1);
        holdings.apply("x", None);
        assert!(holdings.by_claim.is_empty() && holdings.by_class.is_empty());
    }

    #[test]
    fn an_address_that_this_driver_made_is_free_once_nobody_has_it_or_uses_it() {
        let mut free = parked("10.0.0.1", "one");
        free.metadata.annotations.clear();
        free.spec.claim_ref = None;
        free.status.get_or_insert_default().phase = Some(AddressPhase::Available);
        assert!(is_free(&free));
        type Change = fn(&mut IPAddress);
        let changes: [Change; 5] = [
            |a| a.metadata.finalizers.clear(),
            |a| a.spec.in_use_by = "a printer".to_owned(),
            |a| a.status.as_mut().unwrap().associated_to = Some(workload()),
            |a| a.status.as_mut().unwrap().phase = Some(AddressPhase::Conflict),
            |a| a.metadata.deletion_timestamp = Some(Timestamp::default()),
        ];
        for change in changes {
            let mut other = free.clone();
            change(&mut other);
            assert!(!is_free(&other), "{other:?}");
        }
    }
}
