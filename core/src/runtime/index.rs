use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

/// Values by key, in order. A key without values takes no room.
#[derive(Clone, Debug, PartialEq)]
pub struct Index<K, V>(BTreeMap<K, BTreeSet<V>>);

impl<K: Ord, V: Ord> Index<K, V> {
    /// Adds a value to those of the key.
    pub fn insert(&mut self, key: K, value: V) {
        self.0.entry(key).or_default().insert(value);
    }

    /// Removes a value from those of the key.
    pub fn remove(&mut self, key: &K, value: &V) {
        if let Some(values) = self.0.get_mut(key)
            && values.remove(value)
            && values.is_empty()
        {
            self.0.remove(key);
        }
    }

    /// The values of the key, smallest first.
    pub fn get<Q: Ord + ?Sized>(
        &self,
        key: &Q,
    ) -> impl DoubleEndedIterator<Item = &V> + use<'_, K, V, Q>
    where
        K: Borrow<Q>,
    {
        self.0.get(key).into_iter().flatten()
    }
}

impl<K, V> Default for Index<K, V> {
    fn default() -> Index<K, V> {
        Index(BTreeMap::new())
    }
}
