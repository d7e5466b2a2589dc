//! The controllers of a process, and when they work: always, or only while this server leads.
//!
//! # Guarantees
//! * A server that no longer leads cuts its controllers off at once, as a crash would, and starts new
//!   ones when it leads again.
//! * A server that is stopped lets another one lead at once.
//! * SIGUSR1 makes the controllers that work look at everything again at once, as they do every ten minutes.

mod association;
mod binding_core;
mod collector;
mod history;
mod namespaces;
mod pools;
#[cfg(feature = "kube")]
mod provider_driver;
mod range_driver;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, try_join_all};
use ipledger_core::binding::BinderOptions;
use ipledger_core::runtime::{
    Clock, Controller, ControllerError, ControllerOptions, Election, EventSink, Executor, Observer,
    Planner, Progress, Reconciler, Term, Watches,
};
use ipledger_core::store::Store;
use ipledger_drivers::association::Pin;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch as flag;

use crate::connections::stopped;
use crate::metrics::{Metrics, Role};
pub(crate) use namespaces::{CONTENT, is_content};
#[cfg(feature = "kube")]
pub(crate) use provider_driver::provider_driver;
// On Kubernetes these run in processes of their own.
#[cfg(feature = "kube")]
pub use {
    association::{ASSOCIATION, METALLB_POOL},
    binding_core::BINDING_CORE,
    collector::COLLECTOR,
    pools::POOLS,
    range_driver::RANGE_DRIVER,
};

/// A controller of this program. Each has its own file. `serve` runs those in the list `ALL`; on Kubernetes each
/// command has its own list, in `cli/mod.rs`.
#[derive(Clone, Copy)]
pub struct Component {
    /// Its name in logs and metrics.
    pub(crate) name: &'static str,
    /// Its name in `metadata.managedFields` on Kubernetes.
    #[cfg_attr(not(feature = "kube"), allow(dead_code))]
    pub(crate) field_manager: &'static str,
    /// Begins it anew, with an empty view.
    begin: &'static (dyn Fn(&Beginning<'_>) -> Arc<dyn Working> + Sync),
}

impl std::fmt::Debug for Component {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Those of a server that is a whole ledger.
pub(crate) const ALL: &[Component] = &[
    binding_core::BINDING_CORE,
    range_driver::RANGE_DRIVER,
    association::ASSOCIATION,
    pools::POOLS,
    collector::COLLECTOR,
    history::HISTORY,
    namespaces::NAMESPACES,
];

/// For how long the history is kept if nobody says it.
pub(crate) const HISTORY_KEPT: Duration = Duration::from_secs(90 * 24 * 3600);

/// How the controllers work that can work in several ways.
#[derive(Clone, Debug)]
pub struct Settings {
    /// How the binding core binds.
    pub binding: BinderOptions,
    /// For how long it is known who had an address.
    pub history: Duration,
    /// Whether the ledger is a Kubernetes cluster, where every pod has an object.
    pub in_cluster: bool,
    /// The load balancer of classes that name none.
    pub pin: Pin,
    /// The namespace of MetalLB.
    #[cfg(feature = "kube")]
    pub metallb: String,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            binding: BinderOptions::default(),
            history: HISTORY_KEPT,
            in_cluster: false,
            pin: Pin::NONE,
            #[cfg(feature = "kube")]
            metallb: "metallb-system".to_owned(),
        }
    }
}

/// What a controller begins with.
struct Beginning<'a> {
    name: &'static str,
    on: &'a Controllers,
    progress: &'a Progress,
}

impl Beginning<'_> {
    fn store(&self) -> Arc<dyn Store> {
        Arc::clone(&self.on.store)
    }

    fn clock(&self) -> Arc<dyn Clock> {
        Arc::clone(&self.on.clock)
    }

    /// The reconciler of a planner.
    fn executor<P: Planner>(&self, planner: P) -> Arc<Executor<P>> {
        let events = Arc::clone(&self.on.events);
        let progress = self.progress.clone();
        let executor = Executor::new(planner, self.store(), self.clock(), progress, events);
        Arc::new(executor)
    }

    /// The controller that runs a reconciler.
    fn controller<R: Reconciler>(&self, reconciler: Arc<R>) -> Arc<dyn Working> {
        self.controller_of(ControllerOptions::default().workers, reconciler)
    }

    /// The same with so many passes at once.
    fn controller_of<R: Reconciler>(&self, workers: usize, reconciler: Arc<R>) -> Arc<dyn Working> {
        let controller = Controller::new(
            self.name,
            self.store(),
            reconciler,
            self.clock(),
            self.progress.clone(),
            ControllerOptions {
                workers,
                ..ControllerOptions::default()
            },
        );
        let stats = Arc::clone(&controller);
        let metrics = &self.on.metrics;
        metrics.add_controller(self.name, move || stats.stats());
        controller
    }
}

/// A controller, whatever it is about.
trait Working: Observer {
    fn run<'a>(
        self: Arc<Self>,
        stopped: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<(), ControllerError>>;
    fn resync(&self);
}

impl<R: Reconciler> Working for Controller<R> {
    fn run<'a>(
        self: Arc<Self>,
        stopped: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<(), ControllerError>> {
        Controller::run(self, stopped).boxed()
    }

    fn resync(&self) {
        Controller::resync(self);
    }
}

/// What the controllers work on.
pub(crate) struct Controllers {
    /// Which of them there are.
    pub(crate) components: Vec<Component>,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) watches: Watches,
    /// Where the binding core tells what becomes of claims.
    pub(crate) events: Arc<dyn EventSink>,
    pub(crate) settings: Settings,
    pub(crate) metrics: Arc<Metrics>,
    /// `None`: they work all the time.
    pub(crate) election: Option<Arc<dyn Election>>,
}

impl Controllers {
    /// Works until the stop whenever this server leads.
    ///
    /// # Errors
    /// A controller has failed.
    pub(crate) async fn run(self, stop: flag::Receiver<bool>) -> Result<(), String> {
        // Taken before there is anything to resync: without it the signal would end the process.
        let mut resync = signal(SignalKind::user_defined1()).map_err(|e| e.to_string())?;
        let Some(election) = &self.election else {
            return self.work(&stop, &mut resync).await;
        };
        loop {
            let waiting = |reason: &str| {
                tracing::info!("the controllers of this server stand by: {reason}");
                self.metrics.set_role(Role::StandsBy);
            };
            let mut term: Box<dyn Term> = tokio::select! {
                biased;
                () = stopped(stop.clone()) => return Ok(()),
                term = election.win(&waiting) => term,
            };
            tracing::info!("this server leads: its controllers work");
            let ended = tokio::select! {
                ended = self.work(&stop, &mut resync) => Some(ended),
                reason = term.over() => {
                    tracing::warn!("this server does not lead any more, its controllers are cut off: {reason}");
                    None
                }
            };
            self.metrics.end_term();
            if let Some(ended) = ended {
                term.resign().await;
                return ended;
            }
        }
    }

    /// Runs new controllers until the stop.
    async fn work(&self, stop: &flag::Receiver<bool>, resync: &mut Signal) -> Result<(), String> {
        let progress = Progress::new();
        let begin = |component: &Component| {
            (component.begin)(&Beginning {
                name: component.name,
                on: self,
                progress: &progress,
            })
        };
        let all: Vec<Arc<dyn Working>> = self.components.iter().map(begin).collect();
        let observers = all.iter().map(|one| Arc::clone(one) as Arc<dyn Observer>);
        let informer = self.watches.informer(progress, observers.collect());
        self.metrics.set_role(Role::Leads);
        let resyncs = async {
            while resync.recv().await.is_some() {
                all.iter().for_each(|one| one.resync());
            }
            std::future::pending::<Infallible>().await
        };
        let running = all
            .iter()
            .map(|one| Arc::clone(one).run(stopped(stop.clone()).boxed()));
        let work = informer.during(try_join_all(running));
        let ended = tokio::select! {
            ended = work => ended,
            never = resyncs => match never {},
        };
        ended.map(|_| ()).map_err(|e| e.to_string())
    }
}
