//! Writes that would race with each other take turns within one server.

use std::collections::BTreeMap;
use std::sync::Arc;

use ipledger_core::api::Key;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

/// What a write reads first, and relies on. A request that needs several takes them in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Subject {
    /// The object that is patched.
    Object(Key),
    /// The number of objects in a namespace.
    Quota(String),
    /// The ranges of all classes, pools and reservations.
    Ranges,
    /// The number of users.
    Users,
}

#[derive(Default)]
pub(super) struct Turns(InUse<Subject, tokio::sync::Mutex<()>>);

impl Turns {
    /// Waits for a turn. It lasts as long as the value.
    pub(super) async fn of(&self, subject: Subject) -> OwnedMutexGuard<()> {
        self.0.get(subject).lock_owned().await
    }
}

/// One `V` for each key that somebody is at work on.
pub(super) struct InUse<K, V>(Mutex<BTreeMap<K, Arc<V>>>);

impl<K, V> Default for InUse<K, V> {
    fn default() -> Self {
        InUse(Mutex::default())
    }
}

impl<K: Ord, V: Default> InUse<K, V> {
    /// The one that others hold for this key, or a new one.
    pub(super) fn get(&self, key: K) -> Arc<V> {
        let mut all = self.0.lock();
        // Forgets those that nobody holds.
        all.retain(|_, value| Arc::strong_count(value) > 1);
        Arc::clone(all.entry(key).or_default())
    }
}
