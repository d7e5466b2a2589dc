use std::borrow::Borrow;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::io::Write as _;
use std::ops::Bound;
use std::sync::Arc;

use super::{Key, Kind, Resource, ResourceSpec, Typed};

/// Objects by key, as in a map. Each object carries its key, so that the map needs no copy of it: a ledger
/// may have a million addresses, and several caches hold all of them.
#[derive(Clone, Debug)]
pub struct Objects<T>(BTreeSet<ByKey<T>>);

/// Kind, namespace and name.
///
/// Most kinds have no namespace, and an empty text is compared at a hundredfold cost by some C libraries: they load from
/// where it would be, and the processor has to suppress the fault.
type Parts<'a> = (Kind, Option<&'a str>, &'a str);

fn parts<'a>(kind: Kind, namespace: &'a str, name: &'a str) -> Parts<'a> {
    (kind, Some(namespace).filter(|n| !n.is_empty()), name)
}

/// The beginning of the parts. Objects are sorted by it first, so that most comparisons need not look at the objects,
/// which lie all over the memory.
type Head = (u64, u64);

fn head((kind, namespace, name): Parts<'_>) -> Head {
    let mut bytes = [0; 16];
    let mut rest = &mut bytes[..];
    let namespace = namespace.unwrap_or_default();
    for part in [&[kind as u8], namespace.as_bytes(), &[0], name.as_bytes()] {
        // What does not fit is cut off.
        let _ = rest.write(part);
    }
    let all = u128::from_be_bytes(bytes);
    ((all >> 64) as u64, all as u64)
}

/// Decides between equal heads. It is kept out of line, so that the comparison of heads is small enough to be inlined.
#[cold]
fn by_parts(one: &dyn Keyed, other: &dyn Keyed) -> Ordering {
    one.parts().cmp(&other.parts())
}

/// Has a key.
pub trait Keyed {
    /// The parts of the [`Key`], which sort as the key does.
    fn parts(&self) -> Parts<'_>;
}

impl Keyed for Key {
    fn parts(&self) -> Parts<'_> {
        parts(self.kind, &self.namespace, &self.name)
    }
}

impl Keyed for Typed {
    fn parts(&self) -> Parts<'_> {
        parts(self.kind(), &self.meta().namespace, &self.meta().name)
    }
}

impl<S: ResourceSpec> Keyed for Arc<Resource<S>> {
    fn parts(&self) -> Parts<'_> {
        parts(S::KIND, &self.metadata.namespace, &self.metadata.name)
    }
}

impl<T: Keyed + 'static> Objects<T> {
    /// The object with this key.
    pub fn get(&self, key: &Key) -> Option<&T> {
        self.0
            .get(&Sought::new(key) as &dyn Sorted)
            .map(|found| &found.object)
    }

    /// Whether there is an object with this key.
    pub fn contains(&self, key: &Key) -> bool {
        self.get(key).is_some()
    }

    /// Puts the object in the place of the one with its key, which is returned.
    pub fn insert(&mut self, object: T) -> Option<T> {
        self.0.replace(ByKey::new(object)).map(|old| old.object)
    }

    /// Takes the object with this key out.
    pub fn remove(&mut self, key: &Key) -> Option<T> {
        self.0
            .take(&Sought::new(key) as &dyn Sorted)
            .map(|old| old.object)
    }

    /// All objects, in the order of their keys.
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|entry| &entry.object)
    }

    /// The objects of this kind, in the order of their keys.
    pub fn of_kind(&self, kind: Kind) -> impl Iterator<Item = &T> {
        let first = Key::cluster(kind, "");
        let first = Sought::new(&first);
        let from = (Bound::Included(&first as &dyn Sorted), Bound::Unbounded);
        let from = self.0.range::<dyn Sorted, _>(from);
        let objects = from.map(|entry| &entry.object);
        objects.take_while(move |object| object.parts().0 == kind)
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<T> Default for Objects<T> {
    fn default() -> Objects<T> {
        Objects(BTreeSet::new())
    }
}

impl<T: Keyed> FromIterator<T> for Objects<T> {
    /// Of several objects with one key, the last one stays.
    fn from_iter<I: IntoIterator<Item = T>>(objects: I) -> Objects<T> {
        Objects(objects.into_iter().map(ByKey::new).collect())
    }
}

/// An object that is sorted and found by its key.
#[derive(Clone, Debug)]
struct ByKey<T> {
    head: Head,
    object: T,
}

impl<T: Keyed> ByKey<T> {
    fn new(object: T) -> ByKey<T> {
        ByKey {
            head: head(object.parts()),
            object,
        }
    }
}

/// A key that an object is found by.
struct Sought<'a> {
    head: Head,
    key: &'a Key,
}

impl Sought<'_> {
    fn new(key: &Key) -> Sought<'_> {
        Sought {
            head: head(key.parts()),
            key,
        }
    }
}

trait Sorted {
    fn by(&self) -> (Head, &dyn Keyed);
}

impl<T: Keyed> Sorted for ByKey<T> {
    fn by(&self) -> (Head, &dyn Keyed) {
        (self.head, &self.object)
    }
}

impl Sorted for Sought<'_> {
    fn by(&self) -> (Head, &dyn Keyed) {
        (self.head, self.key)
    }
}

impl<'a, T: Keyed + 'a> Borrow<dyn Sorted + 'a> for ByKey<T> {
    fn borrow(&self) -> &(dyn Sorted + 'a) {
        self
    }
}

impl Ord for Key {
    fn cmp(&self, other: &Self) -> Ordering {
        self.parts().cmp(&other.parts())
    }
}

impl PartialOrd for Key {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for dyn Sorted + '_ {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        let (own, others) = (self.by(), other.by());
        let by_head = own.0.cmp(&others.0);
        by_head.then_with(|| by_parts(own.1, others.1))
    }
}

impl PartialOrd for dyn Sorted + '_ {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for dyn Sorted + '_ {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for dyn Sorted + '_ {}

impl<T: Keyed> Ord for ByKey<T> {
    #[inline]
    fn cmp(&self, other: &ByKey<T>) -> Ordering {
        let by_head = self.head.cmp(&other.head);
        by_head.then_with(|| by_parts(&self.object, &other.object))
    }
}

impl<T: Keyed> PartialOrd for ByKey<T> {
    fn partial_cmp(&self, other: &ByKey<T>) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Keyed> PartialEq for ByKey<T> {
    fn eq(&self, other: &ByKey<T>) -> bool {
        self.cmp(other).is_eq()
    }
}

impl<T: Keyed> Eq for ByKey<T> {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_sort_as_their_keys_do() {
        let names = [
            "a",
            "a-b",
            "ab",
            "ip-10-0-0-1",
            "ip-10-0-0-10",
            "ip-2001-db8--1",
            "ip-2001-db8--10",
        ];
        let mut keys: Vec<Key> = names.map(|name| Key::cluster(Kind::IPAddress, name)).into();
        for namespace in [
            "a",
            "a-b",
            "b",
            "a-namespace-with-a-long-name",
            "a-namespace-with-a-longer-name",
        ] {
            keys.extend(names.map(|name| Key::claim(namespace, name)));
        }
        for (one, other) in keys
            .iter()
            .flat_map(|one| keys.iter().map(move |other| (one, other)))
        {
            let [a, b] = [one, other].map(Sought::new);
            let sorted = (&a as &dyn Sorted).cmp(&b as &dyn Sorted);
            assert_eq!(sorted, one.cmp(other), "{one} and {other}");
        }
    }
}
