use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt;
use parking_lot::Mutex;

use super::Clock;
use crate::api::{Key, Kind, Object, Typed};
use crate::store::{
    Capabilities, Deletion, ListOptions, ListPage, Part, Preconditions, ReadAt, Revision, Store,
    StoreError, WatchOptions, WatchStream,
};

/// How long something took, counted in buckets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Durations {
    /// How many took at most [`Durations::BOUNDS`] at the same place; not cumulative. The last one
    /// counts what took longer than all bounds.
    pub buckets: [u64; Durations::BOUNDS.len() + 1],
    /// All together.
    pub sum: Duration,
}

impl Durations {
    /// The upper bounds of the buckets, in milliseconds: from what a page in memory takes to what
    /// a user no longer waits for.
    pub const BOUNDS: [u64; 14] = [
        1, 2, 3, 5, 10, 20, 50, 100, 200, 500, 1_000, 2_000, 5_000, 10_000,
    ];

    pub(super) fn add(&mut self, taken: Duration) {
        let is_exceeded = |bound: &u64| Duration::from_millis(*bound) < taken;
        self.buckets[Durations::BOUNDS.partition_point(is_exceeded)] += 1;
        self.sum += taken;
    }

    /// How many were counted.
    pub fn count(&self) -> u64 {
        self.buckets.iter().sum()
    }
}

/// What a [`MeteredStore`] has seen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreStats {
    /// Requests by what was asked (`get`, `list`, …, `update_status`) and how it was answered: `ok`, [`StoreError::code`], or
    /// `cancelled` if the caller stopped waiting.
    pub requests: BTreeMap<(&'static str, &'static str), u64>,
    /// How long the answers took, failed ones too. Those of a watch end when it is open.
    pub durations: BTreeMap<&'static str, Durations>,
    /// Watches that are open now.
    pub open_watches: u64,
    /// Items that all watches have delivered, bookmarks included.
    pub watch_events: u64,
    /// Watches that ended with an error, by [`StoreError::code`].
    pub watch_failures: BTreeMap<&'static str, u64>,
}

/// A store that counts what another one is asked, and how it answers.
///
/// # Guarantees
/// * Nothing of what passes through is changed, held back or repeated: the contract of the store
///   below is that of this one.
#[derive(Clone)]
pub struct MeteredStore {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    stats: Arc<Mutex<StoreStats>>,
}

impl MeteredStore {
    /// Counts what `store` is asked from now on; times are taken from `clock`.
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> MeteredStore {
        MeteredStore {
            store,
            clock,
            stats: Arc::default(),
        }
    }

    /// What was seen so far.
    pub fn stats(&self) -> StoreStats {
        self.stats.lock().clone()
    }

    pub(super) async fn ask<T>(
        &self,
        operation: &'static str,
        answer: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let asked = self.begin(operation);
        let answer = answer.await;
        asked.end(&answer);
        answer
    }

    fn begin(&self, operation: &'static str) -> Asked<'_> {
        Asked {
            store: self,
            operation,
            since: self.clock.monotonic(),
            outcome: "cancelled",
        }
    }
}

/// A request on its way. It is counted when it is dropped, which a caller that stops waiting does too.
struct Asked<'a> {
    store: &'a MeteredStore,
    operation: &'static str,
    since: Duration,
    outcome: &'static str,
}

impl Asked<'_> {
    fn end<T>(mut self, answer: &Result<T, StoreError>) {
        self.outcome = answer.as_ref().map_or_else(StoreError::code, |_| "ok");
    }
}

impl Drop for Asked<'_> {
    fn drop(&mut self) {
        let taken = self.store.clock.monotonic().saturating_sub(self.since);
        let (operation, outcome) = (self.operation, self.outcome);
        let mut stats = self.store.stats.lock();
        *stats.requests.entry((operation, outcome)).or_default() += 1;
        stats.durations.entry(operation).or_default().add(taken);
    }
}

#[async_trait]
impl Store for MeteredStore {
    async fn get(&self, key: &Key, at: ReadAt) -> Result<Object, StoreError> {
        self.ask("get", self.store.get(key, at)).await
    }

    async fn list(&self, kind: Kind, options: &ListOptions) -> Result<ListPage, StoreError> {
        self.ask("list", self.store.list(kind, options)).await
    }

    async fn list_typed(
        &self,
        kind: Kind,
        options: &ListOptions,
    ) -> Result<ListPage<Typed>, StoreError> {
        self.ask("list", self.store.list_typed(kind, options)).await
    }

    async fn create(&self, object: Object) -> Result<Object, StoreError> {
        self.ask("create", self.store.create(object)).await
    }

    async fn create_both(&self, one: Object, other: Object) -> [Result<Object, StoreError>; 2] {
        let asked = ["create"; 2].map(|operation| self.begin(operation));
        let answers = self.store.create_both(one, other).await;
        for (asked, answer) in asked.into_iter().zip(&answers) {
            asked.end(answer);
        }
        answers
    }

    async fn update(&self, object: Object, part: Part) -> Result<Object, StoreError> {
        let operation = match part {
            Part::Main => "update",
            Part::Status => "update_status",
        };
        self.ask(operation, self.store.update(object, part)).await
    }

    async fn delete(
        &self,
        key: &Key,
        preconditions: &Preconditions,
    ) -> Result<Deletion, StoreError> {
        let answer = self.store.delete(key, preconditions);
        self.ask("delete", answer).await
    }

    async fn watch(&self, kind: Kind, options: &WatchOptions) -> Result<WatchStream, StoreError> {
        let answer = self.store.watch(kind, options);
        let inner = self.ask("watch", answer).await?;
        self.stats.lock().open_watches += 1;
        let open = OpenWatch(Arc::clone(&self.stats));
        Ok(Box::pin(inner.inspect(move |item| open.count(item))))
    }

    async fn barrier(&self, kind: Kind) -> Result<Revision, StoreError> {
        self.ask("barrier", self.store.barrier(kind)).await
    }

    fn capabilities(&self) -> Capabilities {
        self.store.capabilities()
    }
}

/// A watch counts as open until this is dropped with its stream.
struct OpenWatch(Arc<Mutex<StoreStats>>);

impl OpenWatch {
    fn count<T>(&self, item: &Result<T, StoreError>) {
        let mut stats = self.0.lock();
        match item {
            Ok(_) => stats.watch_events += 1,
            Err(e) => *stats.watch_failures.entry(e.code()).or_default() += 1,
        }
    }
}

impl Drop for OpenWatch {
    fn drop(&mut self) {
        self.0.lock().open_watches -= 1;
    }
}
