use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::{Change, Next, Pass, Reconciler, WorkQueue};
use crate::api::Kind;
use crate::store::Revision;

/// What a controller has done since it was made, and where it stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ControllerStats {
    /// Passes that were finished, however they ended.
    pub passes: u64,
    /// Passes that failed.
    pub failures: u64,
    /// Passes that lost a race and were repeated.
    pub conflicts: u64,
    /// How often every key was given a pass although nothing had changed.
    pub resyncs: u64,
    /// Passes that only a resync had asked for and that wrote something. More than zero says that
    /// a change went unnoticed.
    pub resync_found_work: u64,
    /// Keys that are ready for a pass.
    pub queue_length: usize,
    /// Whether nothing is to be done now; see [`Engine::is_idle`].
    pub idle: bool,
    /// Whether every kind has been listed once.
    pub synced: bool,
}

/// A controller without its I/O: which keys are due for a pass, and what each pass leads to. The
/// [`Controller`](super::Controller), the simulation, the scenarios and the unit tests drive the same one.
///
/// # Guarantees
/// * No key is in two passes at once, and none in one before the changes that its last pass wrote were
///   observed.
pub struct Engine<R: Reconciler> {
    reconciler: Arc<R>,
    queue: WorkQueue<R::Key>,
    /// Keys that nothing but a resync has asked for.
    resynced: BTreeSet<R::Key>,
    /// Those of them that are in a pass now, each with the changes that have asked for it since; `None` for
    /// one without a revision.
    in_resync: BTreeMap<R::Key, Vec<Option<Revision>>>,
    /// Those that a change has asked for and whose pass waits for that over another key.
    to_be_woken: BTreeSet<R::Key>,
    stats: ControllerStats,
}

impl<R: Reconciler> Engine<R> {
    /// An engine that knows of nothing.
    pub fn new(reconciler: Arc<R>) -> Engine<R> {
        Engine {
            reconciler,
            queue: WorkQueue::new(),
            resynced: BTreeSet::new(),
            in_resync: BTreeMap::new(),
            to_be_woken: BTreeSet::new(),
            stats: ControllerStats::default(),
        }
    }

    /// The reconciler that it works for.
    pub fn reconciler(&self) -> &Arc<R> {
        &self.reconciler
    }

    /// Takes in changes, in order.
    pub fn observe(&mut self, changes: &[Change]) {
        for change in changes {
            for key in self.reconciler.observe(change) {
                self.add(&key, change.revision());
            }
        }
    }

    /// Everything of the kind up to this revision was observed: keys that rested for that are free.
    pub fn reached(&mut self, kind: Kind, revision: Revision) {
        self.queue.reached(kind, revision);
    }

    /// The next key that is due. It is in a pass from now on, which [`finish`](Self::finish) ends.
    pub fn next(&mut self, now: Duration) -> Option<R::Key> {
        let key = self.queue.next(now)?;
        self.to_be_woken.remove(&key);
        if self.resynced.remove(&key) {
            self.in_resync.insert(key.clone(), Vec::new());
        }
        Some(key)
    }

    /// More is known to have changed than was observed. So what the pass over this key finds to do is not
    /// the merit of a resync.
    pub fn is_behind(&mut self, key: &R::Key) {
        self.in_resync.remove(key);
    }

    /// Books what a pass did and gives its key back.
    pub fn finish(&mut self, key: &R::Key, pass: &Pass<R::Key>, now: Duration) {
        self.stats.passes += 1;
        // It may have seen what others wrote meanwhile.
        let is_own = |revision: &Option<Revision>| {
            revision.is_some_and(|r| pass.wrote.iter().any(|(_, wrote)| *wrote == r))
        };
        let heard = self.in_resync.remove(key);
        let from_resync = heard.is_some_and(|heard| heard.iter().all(is_own));
        if from_resync && !pass.wrote.is_empty() {
            self.stats.resync_found_work += 1;
            tracing::warn!(%key, "a resync found work: a change went unnoticed");
        }
        self.hold(key, &pass.wrote);
        if !matches!(pass.next, Next::Again | Next::Failed(_)) {
            self.queue.succeeded(key);
        }
        match &pass.next {
            Next::Wait => {}
            Next::Woken if from_resync => {}
            Next::Woken => {
                self.to_be_woken.insert(key.clone());
            }
            Next::After(wait) => self.queue.add_after(key, now.saturating_add(*wait)),
            Next::Seen(revisions) => {
                self.hold(key, revisions);
                self.queue.add(key);
            }
            Next::Again => {
                self.stats.conflicts += 1;
                let wait = self.queue.retry_soon(key, now);
                tracing::debug!(%key, ?wait, "overtaken, again");
            }
            Next::Failed(reason) => {
                self.stats.failures += 1;
                let wait = self.queue.retry(key, now);
                tracing::warn!(%key, %reason, ?wait, "a pass failed, again");
            }
        }
        self.queue.done(key);
        for other in &pass.wake {
            if from_resync {
                self.add_for_resync(other);
            } else {
                self.add(other, None);
            }
        }
    }

    /// Asks for a pass over every key although nothing has changed. At rest these passes find nothing
    /// to write, unless a change went unnoticed: see [`ControllerStats::resync_found_work`].
    pub fn resync(&mut self) {
        self.stats.resyncs += 1;
        for key in self.reconciler.all_keys() {
            self.add_for_resync(&key);
        }
    }

    /// When the next key will be due that is not now.
    pub fn next_deadline(&self) -> Option<Duration> {
        self.queue.next_deadline()
    }

    /// Whether a key is due.
    pub fn is_due(&self, now: Duration) -> bool {
        !self.queue.is_empty() || self.next_deadline().is_some_and(|at| at <= now)
    }

    /// Whether nothing is to be done now: no key waits, rests, is in a pass or has failed. Delayed passes may be
    /// ahead.
    pub fn is_idle(&self) -> bool {
        self.queue.is_idle()
    }

    /// What it has done and where it stands.
    pub fn stats(&self) -> ControllerStats {
        ControllerStats {
            queue_length: self.queue.len(),
            idle: self.is_idle(),
            ..self.stats
        }
    }

    /// Lets the key rest until these revisions were observed. Those of other kinds would never be.
    fn hold(&mut self, key: &R::Key, until: &[(Kind, Revision)]) {
        let mut until = until.to_vec();
        until.retain(|(kind, _)| self.reconciler.kinds().contains(kind));
        self.queue.hold(key, &until);
    }

    /// A change, of this revision, or another pass asks for a pass over this key.
    fn add(&mut self, key: &R::Key, revision: Option<Revision>) {
        self.resynced.remove(key);
        if let Some(heard) = self.in_resync.get_mut(key) {
            heard.push(revision);
        }
        self.queue.add(key);
    }

    /// A key that is known anyway has another reason for its next pass.
    fn add_for_resync(&mut self, key: &R::Key) {
        let is_due = self.queue.is_known(key) || self.to_be_woken.contains(key);
        if !is_due || self.in_resync.contains_key(key) {
            self.resynced.insert(key.clone());
        }
        self.queue.add(key);
    }
}
