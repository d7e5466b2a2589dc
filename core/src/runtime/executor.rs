use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;

use super::{
    Barriers, Change, Clock, EventSink, Moment, Pass, PlannedPass, Planner, Progress, Reconciler,
    Request, Write,
};
use crate::api::{Key, Kind, Typed};
use crate::store::{Deletion, ReadAt, Revision, Store, StoreError};

/// How long a pass waits for its view to become current.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs a [`Planner`] on a store, as a controller's [`Reconciler`]: lets it decide, and carries its plans out.
pub struct Executor<P> {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    progress: Progress,
    events: Arc<dyn EventSink>,
    planning: Mutex<Planning<P>>,
    writes: AtomicU64,
}

struct Planning<P> {
    planner: P,
    barriers: Barriers,
}

impl<P: Planner> Executor<P> {
    /// An executor that has done nothing yet. `progress` is that of the controller that runs it.
    pub fn new(
        planner: P,
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        progress: Progress,
        events: Arc<dyn EventSink>,
    ) -> Executor<P> {
        Executor {
            store,
            clock,
            progress,
            events,
            planning: Mutex::new(Planning {
                planner,
                barriers: Barriers::default(),
            }),
            writes: AtomicU64::new(0),
        }
    }

    /// How many writes it has made so far.
    pub fn writes(&self) -> u64 {
        self.writes.load(Ordering::Relaxed)
    }

    /// Asks the planner what it knows.
    pub fn ask<T>(&self, question: impl FnOnce(&P) -> T) -> T {
        question(&self.planning.lock().planner)
    }

    fn next(&self, pass: &mut PlannedPass) -> Request {
        let moment = Moment {
            now: self.clock.now(),
            monotonic: self.clock.monotonic(),
        };
        let mut planning = self.planning.lock();
        let Planning { planner, barriers } = &mut *planning;
        pass.next(planner, barriers, moment)
    }

    async fn barrier(&self, kind: Kind) -> Result<(), StoreError> {
        self.progress
            .barrier(&*self.store, kind, &*self.clock, BARRIER_TIMEOUT)
            .await
    }

    async fn read(&self, key: &Key) -> Result<Option<Typed>, StoreError> {
        match self.store.get(key, ReadAt::Latest).await {
            Ok(object) => Ok(Some(Typed::decode(object)?)),
            Err(StoreError::NotFound { .. }) => Ok(None),
            Err(e) => Err(e),
        }
    }

    async fn write(&self, write: &Write) -> Result<Revision, StoreError> {
        let stored = match write {
            Write::Create(object) => self.store.create(object.to_object()?).await?,
            Write::Update { object, part } => self.store.update(object.to_object()?, *part).await?,
            Write::Delete { key, preconditions } => {
                match self.store.delete(key, preconditions).await? {
                    Deletion::Finalizing(object) | Deletion::Gone(object) => object,
                }
            }
        };
        Ok(stored.revision().unwrap_or_default())
    }
}

#[async_trait]
impl<P: Planner> Reconciler for Executor<P> {
    type Key = Key;

    fn kinds(&self) -> &'static [Kind] {
        P::KINDS
    }

    fn observe(&self, change: &Change) -> Vec<Key> {
        let mut planning = self.planning.lock();
        planning.barriers.observe(change);
        planning.planner.observe(change)
    }

    async fn reconcile(&self, key: &Key) -> Pass<Key> {
        let mut pass = PlannedPass::new(key.clone());
        loop {
            match self.next(&mut pass) {
                Request::Barrier(kind) => match self.barrier(kind).await {
                    Ok(()) => pass.reached(),
                    Err(e) => pass.failed(e),
                },
                Request::Read(key) => match self.read(&key).await {
                    Ok(found) => pass.read(found),
                    Err(e) => pass.failed(e),
                },
                Request::Write(write) => match self.write(&write).await {
                    Ok(revision) => {
                        self.writes.fetch_add(1, Ordering::Relaxed);
                        pass.wrote(revision);
                    }
                    Err(e) => {
                        tracing::debug!(object = %write.key(), error = %e, "a write did not succeed");
                        pass.failed(e);
                    }
                },
                Request::Done(done, events) => {
                    events.iter().for_each(|event| self.events.emit(event));
                    return done;
                }
            }
        }
    }

    fn all_keys(&self) -> Vec<Key> {
        self.planning.lock().planner.all_keys()
    }
}
