//! Writes that would race with each other take turns within one server.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ipledger_core::api::Key;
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
pub(super) struct Turns(Mutex<BTreeMap<Subject, Arc<tokio::sync::Mutex<()>>>>);

impl Turns {
    /// Waits for a turn. It lasts as long as the value.
    pub(super) async fn of(&self, subject: Subject) -> OwnedMutexGuard<()> {
        let turn = {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            // Forgets those that nobody waits for.
            all.retain(|_, turn| Arc::strong_count(turn) > 1);
            Arc::clone(all.entry(subject).or_default())
        };
        turn.lock_owned().await
    }
}
