//! Runs the passes of the provider driver, one at a time.
//!
//! One failure can then hold up all calls of its scope, a sweep never overlaps an allocation, and Nautobot, which picks an
//! address before it takes its lock, is not raced by its own driver.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ipledger_core::api::{Key, Kind, Resource, ResourceSpec, Verdict, names, set_condition};
use ipledger_core::runtime::{Change, Clock, EventSink, Next, Pass, Progress, Reconciler};
use ipledger_core::store::{Part, Revision, Store, StoreError};
use parking_lot::{Mutex, MutexGuard};

use super::allocation::Doubt;
use super::attachment::Attempt;
use super::contract::shortened;
use super::pace::{Pace, Scope};
use super::view::View;
use super::{Failure, Inventory, Provider, ProviderError, condition};
use crate::kit::{Driver, Writer, failed, revision_of};

/// How long a pass waits for the view to catch up with the store.
const BARRIER: Duration = Duration::from_secs(30);

/// How a provider driver works.
#[derive(Clone, Debug)]
pub struct Options {
    /// Tells this ledger's reservations from those of others at the same provider. It has no slash.
    pub cluster: String,
    /// How long the provider may take to carry a request out and show it.
    pub delay: Duration,
    /// Between two surveys, and on average between two calls for what the provider refuses.
    pub interval: Duration,
    /// How long a reservation has to be unrecorded before the sweep releases it.
    pub grace: Duration,
}

/// What a pass is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Task {
    /// Everything at the provider.
    Survey,
    /// A class, a claim or an address.
    Object(Key),
}

impl fmt::Display for Task {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Task::Survey => f.write_str("the survey of the provider"),
            Task::Object(key) => key.fmt(f),
        }
    }
}

/// The driver of one provider on one store. Run it in a [`Controller`](ipledger_core::runtime::Controller).
pub struct ProviderDriver {
    pub(super) provider: Arc<dyn Provider>,
    pub(super) driver: Driver,
    pub(super) options: Options,
    pub(super) store: Arc<dyn Store>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) events: Arc<dyn EventSink>,
    pub(super) writer: Writer,
    pub(super) started: Duration,
    progress: Progress,
    is_surveying: AtomicBool,
    view: Mutex<View>,
    /// Whoever holds it has the turn.
    memory: tokio::sync::Mutex<Memory>,
}

/// What passes remember. Losing it only makes the driver wait longer.
pub(super) struct Memory {
    pub(super) pace: Pace,
    /// Notes on claims whose outcome is not known.
    pub(super) doubts: BTreeMap<Key, Doubt>,
    /// When reservations were released. The provider may still show them.
    pub(super) released: BTreeMap<String, Duration>,
    /// Attachments that the provider may not show yet.
    pub(super) attempts: BTreeMap<String, Attempt>,
}

/// One pass.
pub(super) struct Turn<'a> {
    pub(super) on: &'a ProviderDriver,
    pub(super) memory: &'a mut Memory,
    pub(super) wrote: Vec<(Kind, Revision)>,
    pub(super) wake: Vec<Key>,
}

/// Why a pass ends early.
pub(super) enum Stop {
    Store(StoreError),
    /// It goes on after this time.
    Rest(Duration),
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Stop {
        Stop::Store(error)
    }
}

impl ProviderDriver {
    /// A driver that knows nothing yet. `progress` is that of its controller.
    pub fn new(
        provider: Arc<dyn Provider>,
        options: Options,
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        progress: Progress,
        events: Arc<dyn EventSink>,
    ) -> ProviderDriver {
        let driver = provider.driver();
        ProviderDriver {
            writer: Writer::new(driver, Arc::clone(&store), Arc::clone(&clock)),
            started: clock.monotonic(),
            is_surveying: AtomicBool::new(false),
            view: Mutex::new(View::new(driver)),
            memory: tokio::sync::Mutex::new(Memory {
                pace: Pace::new(options.interval),
                doubts: BTreeMap::new(),
                released: BTreeMap::new(),
                attempts: BTreeMap::new(),
            }),
            provider,
            driver,
            options,
            store,
            clock,
            events,
            progress,
        }
    }

    /// What is reserved at the provider, as last seen.
    pub fn inventory(&self) -> Inventory {
        self.view().inventory(self.provider.attaches())
    }

    pub(super) fn view(&self) -> MutexGuard<'_, View> {
        self.view.lock()
    }

    /// Returns when the view of a kind is as new as the store is now.
    pub(super) async fn catch_up(&self, kind: Kind) -> Result<(), StoreError> {
        self.progress
            .barrier(&*self.store, kind, &*self.clock, BARRIER)
            .await
    }
}

impl Turn<'_> {
    pub(super) fn now(&self) -> Duration {
        self.on.clock.monotonic()
    }

    /// Ends the pass if the calls of this scope rest.
    pub(super) fn may_call(&self, scope: &Scope) -> Result<(), Stop> {
        let left = self.memory.pace.left(scope, self.now());
        left.map_or(Ok(()), |left| Err(Stop::Rest(left)))
    }

    /// Lets a scope rest after a failure.
    pub(super) fn rest(&mut self, scope: &Scope, error: ProviderError) -> Stop {
        self.rest_after(scope.calls(), scope, error)
    }

    /// The same for an attempt that has ended early, after so many calls.
    pub(super) fn rest_after(&mut self, calls: u32, scope: &Scope, error: ProviderError) -> Stop {
        tracing::warn!(?scope, "{error}");
        if matches!(scope, Scope::Release(_)) {
            self.on.view().release_failures += 1;
        }
        Stop::Rest(self.memory.pace.failed(scope, calls, error, self.now()))
    }

    /// Does some work at the provider, unless its scope rests.
    pub(super) async fn call<T>(
        &mut self,
        scope: &Scope,
        work: impl Future<Output = Result<T, ProviderError>>,
    ) -> Result<T, Stop> {
        self.may_call(scope)?;
        let answer = work.await.map_err(|e| self.rest(scope, e))?;
        self.memory.pace.succeeded(scope);
        Ok(answer)
    }

    /// Retries at once whatever failed like this.
    pub(super) fn relieve(&mut self, failure: Failure) {
        if self.memory.pace.relieve(failure) {
            self.wake = self.on.view().keys();
        }
    }

    /// Reason and message, if the last call of this scope failed.
    pub(super) fn complaint(&self, scope: &Scope) -> Option<(&'static str, String)> {
        let error = self.memory.pace.error(scope)?;
        Some((error.failure.reason(), error.to_string()))
    }

    /// Writes one part of an object by compare-and-swap, and replaces the object with what is stored.
    pub(super) async fn write<S: ResourceSpec>(
        &mut self,
        object: &mut Resource<S>,
        part: Part,
    ) -> Result<(), StoreError> {
        *object = self.on.writer.update(object, part).await?;
        self.wrote.extend(revision_of(object));
        Ok(())
    }

    /// Makes a pass of the kit a step of this one.
    pub(super) fn absorb(&mut self, pass: Pass<Key>) -> Next {
        self.wrote.extend(pass.wrote);
        self.wake.extend(pass.wake);
        pass.next
    }

    async fn class_pass(&mut self, name: &str) -> Next {
        let (on, complaint) = (self.on, self.complaint(&Scope::Survey));
        let report = |now| {
            let class = on.view().class(name)?;
            let ready = match (on.provider.families(&class), complaint) {
                (Err(problem), _) => {
                    Verdict::no(names::reason::INVALID_PARAMETERS, shortened(&problem))
                }
                (_, Some((reason, message))) => Verdict::no(reason, message),
                _ => Verdict::yes("ParametersValid", "the parameters of the class are in use"),
            };
            let mut status = class.status.clone().unwrap_or_default();
            set_condition(
                &mut status.conditions,
                condition::READY,
                ready,
                class.metadata.generation,
                now,
            );
            Some((class, status))
        };
        self.absorb(on.writer.class_pass(name, report).await)
    }
}

#[async_trait]
impl Reconciler for ProviderDriver {
    type Key = Task;

    fn kinds(&self) -> &'static [Kind] {
        match self.provider.attaches() {
            true => &[
                Kind::IPAddressClass,
                Kind::IPAddress,
                Kind::IPAddressClaim,
                Kind::Service,
            ],
            false => &[Kind::IPAddressClass, Kind::IPAddress, Kind::IPAddressClaim],
        }
    }

    fn observe(&self, change: &Change) -> Vec<Task> {
        // The first survey schedules all others.
        let first = (!self.is_surveying.swap(true, Ordering::Relaxed)).then_some(Task::Survey);
        let objects = self.view().observe(change).into_iter().map(Task::Object);
        first.into_iter().chain(objects).collect()
    }

    async fn reconcile(&self, task: &Task) -> Pass<Task> {
        let mut memory = self.memory.lock().await;
        let mut turn = Turn {
            on: self,
            memory: &mut memory,
            wrote: Vec::new(),
            wake: Vec::new(),
        };
        let outcome = match task {
            Task::Survey => turn.survey().await,
            Task::Object(key) => match key.kind {
                Kind::IPAddressClaim => turn.claim_pass(key).await,
                Kind::IPAddress => turn.address_pass(key).await,
                _ => Ok(turn.class_pass(&key.name).await),
            },
        };
        Pass {
            next: outcome.unwrap_or_else(|stop| match stop {
                Stop::Store(error) => failed(&error).next,
                Stop::Rest(left) => Next::After(left),
            }),
            wrote: turn.wrote,
            wake: turn.wake.into_iter().map(Task::Object).collect(),
        }
    }

    fn all_keys(&self) -> Vec<Task> {
        self.view().keys().into_iter().map(Task::Object).collect()
    }
}
