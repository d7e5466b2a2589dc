use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::{JoinError, JoinSet};

use super::{Change, Clock, ControllerStats, Engine, Observer, Pass, Progress, Reconciler};
use crate::api::Kind;
use crate::store::{Revision, Store, StoreError};

/// How long [`Controller::barrier`] waits for the watch.
const BARRIER_TIMEOUT: Duration = Duration::from_secs(30);

/// How a controller works.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerOptions {
    /// Passes at once, at least one.
    pub workers: usize,
    /// How often every key gets a pass although nothing has changed: a safety net. `None`: never.
    pub resync: Option<Duration>,
}

impl Default for ControllerOptions {
    fn default() -> ControllerOptions {
        ControllerOptions {
            // Most of a pass is waiting for the store. With half as many, claims that come as fast as an
            // API server takes them from 16 callers outran the binding: p99 16 s for 10,000 where it is 2 s.
            workers: 128,
            resync: Some(Duration::from_secs(600)),
        }
    }
}

/// Why a controller ended although nobody stopped it: a pass panicked, or a task ended. Both are faults of ipledger; the
/// process should end and be started again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("controller {controller}: {reason}")]
pub struct ControllerError {
    controller: String,
    reason: String,
}

impl ControllerError {
    /// A task of this controller has ended, which none does.
    pub(super) fn task_ended(controller: &str, error: JoinError) -> Self {
        let how = match error.try_into_panic() {
            Ok(panic) => format!("it panicked: {}", message_of(&*panic)),
            Err(cancelled) => cancelled.to_string(),
        };
        ControllerError {
            controller: controller.to_owned(),
            reason: format!("a task ended that never should: {how}"),
        }
    }
}

/// Runs a [`Reconciler`]: observes what an [`Informer`](super::Informer) tells it, queues the keys that
/// changes concern and carries out passes. What it promises to the reconciler stands there.
///
/// # Guarantees
/// * It does nothing before each kind was listed.
/// * A stop lets the passes in work finish and starts no new one.
/// * Dropping the future of [`run`](Self::run) ends everything that it has started.
///
/// # Assumptions
/// * It is run once, within a tokio runtime.
pub struct Controller<R: Reconciler> {
    name: String,
    store: Arc<dyn Store>,
    reconciler: Arc<R>,
    clock: Arc<dyn Clock>,
    progress: Progress,
    options: ControllerOptions,
    engine: Mutex<Engine<R>>,
    /// Wakes the one task that hands out keys.
    changed: Notify,
}

/// A pass that has come to its end, one way or the other.
struct Finished<K> {
    key: K,
    result: Result<Pass<K>, Box<dyn Any + Send>>,
}

impl<R: Reconciler> Controller<R> {
    /// A controller that is not running yet. `progress` is that of its informer, and may be given to the
    /// reconciler, too.
    pub fn new(
        name: impl Into<String>,
        store: Arc<dyn Store>,
        reconciler: Arc<R>,
        clock: Arc<dyn Clock>,
        progress: Progress,
        options: ControllerOptions,
    ) -> Arc<Controller<R>> {
        Arc::new(Controller {
            name: name.into(),
            store,
            reconciler: Arc::clone(&reconciler),
            clock,
            progress,
            options,
            engine: Mutex::new(Engine::new(reconciler)),
            changed: Notify::new(),
        })
    }

    /// Works until `shutdown` is ready and the passes in work are finished.
    ///
    /// # Errors
    /// A pass or an observer panicked. It is logged, and the other passes in work are finished.
    pub async fn run(
        self: Arc<Self>,
        shutdown: impl Future<Output = ()> + Send,
    ) -> Result<(), ControllerError> {
        let mut passes = JoinSet::new();
        let mut result = self.hand_out(pin!(shutdown), &mut passes).await;
        while let Some(joined) = passes.join_next().await {
            result = result.and(self.finish(joined));
        }
        if let Err(error) = &result {
            tracing::error!(controller = %self.name, %error, "the controller has ended");
        }
        result
    }

    /// Hands out keys until the stop or a panic.
    async fn hand_out(
        self: &Arc<Self>,
        mut shutdown: Pin<&mut (impl Future<Output = ()> + Send)>,
        passes: &mut JoinSet<Finished<R::Key>>,
    ) -> Result<(), ControllerError> {
        let workers = self.options.workers.max(1);
        let mut next_resync = None;
        loop {
            let now = self.clock.monotonic();
            let mut wake_at = None;
            if self.is_synced() {
                next_resync = self.resync_if_due(next_resync, now);
                while passes.len() < workers {
                    let Some(key) = self.engine.lock().next(now) else {
                        break;
                    };
                    passes.spawn(Arc::clone(self).pass(key));
                }
                // With all workers busy, whatever becomes due has to wait for one of them anyway.
                let due = self.engine.lock().next_deadline();
                let due = due.filter(|_| passes.len() < workers);
                wake_at = due.into_iter().chain(next_resync).min();
            }
            let wake_up = async {
                match wake_at {
                    Some(at) => self.clock.sleep(at.saturating_sub(now)).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = &mut shutdown => return Ok(()),
                Some(joined) = passes.join_next() => self.finish(joined)?,
                () = self.changed.notified() => {}
                () = wake_up => {}
            }
        }
    }

    async fn pass(self: Arc<Self>, key: R::Key) -> Finished<R::Key> {
        // The panic is caught so that its key is known; the reconciler is not used any more then.
        let result = AssertUnwindSafe(self.reconciler.reconcile(&key))
            .catch_unwind()
            .await;
        Finished { key, result }
    }

    /// Books what a pass did and gives its key back.
    fn finish(&self, joined: Result<Finished<R::Key>, JoinError>) -> Result<(), ControllerError> {
        let Finished { key, result } =
            joined.map_err(|e| ControllerError::task_ended(&self.name, e))?;
        let pass = result.map_err(|panic| ControllerError {
            controller: self.name.clone(),
            reason: format!("the pass over {key} panicked: {}", message_of(&*panic)),
        })?;
        self.engine
            .lock()
            .finish(&key, &pass, self.clock.monotonic());
        Ok(())
    }

    /// Resyncs when it is time to; returns when it is time again.
    fn resync_if_due(&self, due: Option<Duration>, now: Duration) -> Option<Duration> {
        let interval = self.options.resync?;
        match due {
            Some(at) if at > now => return due,
            Some(_) => self.resync(),
            None => {}
        }
        Some(now.saturating_add(interval))
    }

    /// As [`Engine::resync`].
    pub fn resync(&self) {
        self.engine.lock().resync();
        self.changed.notify_one();
    }

    /// Returns when every kind has been listed once and its objects were observed.
    pub async fn wait_synced(&self) {
        self.progress.synced(self.reconciler.kinds()).await;
    }

    /// Whether every kind was listed and nothing is to be done now; see [`Engine::is_idle`].
    /// What the store has not delivered yet is not known here: take a [`barrier`](Self::barrier)
    /// first.
    pub fn is_idle(&self) -> bool {
        self.is_synced() && self.engine.lock().is_idle()
    }

    /// Returns when everything of the kind that was committed before the call was observed.
    ///
    /// # Errors
    /// As [`Progress::barrier`].
    pub async fn barrier(&self, kind: Kind) -> Result<(), StoreError> {
        self.progress
            .barrier(&*self.store, kind, &*self.clock, BARRIER_TIMEOUT)
            .await
    }

    /// What it has done and where it stands.
    pub fn stats(&self) -> ControllerStats {
        let (synced, stats) = (self.is_synced(), self.engine.lock().stats());
        ControllerStats {
            idle: synced && stats.idle,
            synced,
            ..stats
        }
    }

    fn is_synced(&self) -> bool {
        self.progress.is_synced(self.reconciler.kinds())
    }
}

impl<R: Reconciler> Observer for Controller<R> {
    fn kinds(&self) -> &'static [Kind] {
        self.reconciler.kinds()
    }

    fn observe(&self, changes: &[Change]) {
        self.engine.lock().observe(changes);
    }

    fn reached(&self, kind: Kind, revision: Revision) {
        self.engine.lock().reached(kind, revision);
        self.changed.notify_one();
    }
}

fn message_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|s| (*s).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "without a message".to_owned())
}
