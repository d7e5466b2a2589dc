use std::collections::BTreeMap;
use std::future::pending;
use std::sync::{Arc, Weak};

use futures::future::{BoxFuture, Shared, join_all};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use tokio::task::JoinSet;

use super::reflector::{Reflector, Sink};
use super::{Change, Clock, ControllerError, Listing, Mirror, Progress};
use crate::api::Kind;
use crate::store::{ListOptions, Revision, Store, WatchEvent};

/// Receives the changes that an [`Informer`] sees.
pub trait Observer: Send + Sync + 'static {
    /// The kinds to hear of.
    fn kinds(&self) -> &'static [Kind];

    /// Takes in what has changed, in order.
    fn observe(&self, changes: &[Change]);

    /// Everything of the kind up to this revision was observed.
    fn reached(&self, kind: Kind, revision: Revision);
}

/// The watches of a process: one for each kind that an [`Informer`] follows at the moment. Clones share them.
///
/// A server assigns addresses all the time and runs its controllers only while it leads. So it has two informers, and
/// a kind that both follow is read and cached once.
#[derive(Clone)]
pub struct Watches {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    open: Arc<Mutex<BTreeMap<Kind, Weak<Watch>>>>,
}

/// The reflector of a kind. It stops when the last informer drops it.
struct Watch {
    cache: Arc<Mutex<Cache>>,
    failed: Shared<BoxFuture<'static, ControllerError>>,
}

/// The objects of a kind, and the informers to tell. It is locked while they are told, which keeps changes in order.
#[derive(Default)]
struct Cache {
    mirror: Mirror,
    informers: Vec<Weak<Informer>>,
}

/// Tells observers the changes of their kinds. They share the objects that it has read.
///
/// # Guarantees
/// * Each observer hears of every change of its kinds, in order and once, and of one kind at a time.
/// * [`Progress`] goes on after all observers have heard.
///
/// # Caveats
/// * An informer that joins an open watch begins with that watch's cache, which may be stale like any cache.
pub struct Informer {
    watches: Watches,
    progress: Progress,
    /// Each with a lock of its own, so that a slow one holds up only the kinds that it hears of.
    observers: Vec<(Arc<dyn Observer>, Mutex<()>)>,
}

impl Informer {
    /// An informer with watches of its own. The progress is that of its observers, too.
    pub fn new(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        progress: Progress,
        observers: Vec<Arc<dyn Observer>>,
    ) -> Informer {
        Watches::new(store, clock).informer(progress, observers)
    }

    /// Follows the kinds of all observers until their work ends.
    ///
    /// # Errors
    /// That of the work. If an observer panics, the work is cut off as by a crash.
    pub async fn during<T>(
        self,
        work: impl Future<Output = Result<T, ControllerError>>,
    ) -> Result<T, ControllerError> {
        tokio::select! {
            biased;
            ended = work => ended,
            error = self.follow() => {
                tracing::error!(%error, "nothing is followed any more");
                Err(error)
            }
        }
    }

    async fn follow(self) -> ControllerError {
        let informer = Arc::new(self);
        let is_wanted = |kind: &Kind| informer.of(*kind).next().is_some();
        let kinds = Kind::ALL.into_iter().filter(is_wanted);
        let watches = join_all(kinds.map(|kind| informer.join(kind))).await;
        let failures = watches.iter().map(|watch| watch.failed.clone());
        match FuturesUnordered::from_iter(failures).next().await {
            Some(error) => error,
            // No observer wants any kind.
            None => pending().await,
        }
    }

    /// Tells the observers what is cached of the kind, and from then on each change.
    async fn join(self: &Arc<Self>, kind: Kind) -> Arc<Watch> {
        self.watches.disown_if_ahead(kind).await;
        let watch = self.watches.of(kind);
        let mut cache = watch.cache.lock();
        self.tell(kind, &cache.mirror, &cache.mirror.replay());
        cache.informers.retain(|other| other.strong_count() > 0);
        cache.informers.push(Arc::downgrade(self));
        drop(cache);
        watch
    }

    fn of(&self, kind: Kind) -> impl Iterator<Item = &(Arc<dyn Observer>, Mutex<()>)> {
        let all = self.observers.iter();
        all.filter(move |(observer, _)| observer.kinds().contains(&kind))
    }

    fn tell(&self, kind: Kind, mirror: &Mirror, changes: &[Change]) {
        let each = |tell: &dyn Fn(&dyn Observer)| {
            for (observer, turn) in self.of(kind) {
                let _turn = turn.lock();
                tell(&**observer);
            }
        };
        each(&|observer| observer.observe(changes));
        let revision = mirror.reached(kind);
        if revision == Revision::default() {
            // The first listing goes on.
            return;
        }
        self.progress.advance(kind, revision);
        each(&|observer| observer.reached(kind, revision));
    }
}

impl Watches {
    /// None is open yet.
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> Watches {
        Watches {
            store,
            clock,
            open: Arc::default(),
        }
    }

    /// An informer that shares these watches. The progress is that of its observers, too.
    pub fn informer(&self, progress: Progress, observers: Vec<Arc<dyn Observer>>) -> Informer {
        let observers = observers.into_iter().map(|one| (one, Mutex::default()));
        Informer {
            watches: self.clone(),
            progress,
            observers: observers.collect(),
        }
    }

    /// Keeps new informers from a cache that may be ahead of the store, whose data were set back then. Such a cache
    /// passes every barrier, and a collector would take the nodes that it lacks for deleted.
    async fn disown_if_ahead(&self, kind: Kind) {
        let open = self.open.lock().get(&kind).and_then(Weak::upgrade);
        let reached = open.map(|watch| watch.cache.lock().mirror.reached(kind));
        let Some(reached) = reached.filter(|reached| *reached > Revision::default()) else {
            return;
        };
        let now = self.store.list(kind, &ListOptions::paged(1)).await;
        if !now.is_ok_and(|page| page.revision >= reached) {
            self.open.lock().remove(&kind);
        }
    }

    /// The watch of this kind, which is opened if need be.
    fn of(&self, kind: Kind) -> Arc<Watch> {
        let mut open = self.open.lock();
        if let Some(watch) = open.get(&kind).and_then(Weak::upgrade) {
            return watch;
        }
        let cache = Arc::<Mutex<Cache>>::default();
        let reflector = Reflector {
            store: Arc::clone(&self.store),
            clock: Arc::clone(&self.clock),
            kind,
            sink: Arc::clone(&cache),
        };
        // A set, because it aborts its task when it is dropped.
        let mut task = JoinSet::new();
        task.spawn(reflector.run());
        let failed = async move {
            match task.join_next().await {
                Some(Err(error)) => ControllerError::task_ended("informer", error),
                None => pending().await,
            }
        };
        let failed = failed.boxed().shared();
        let watch = Arc::new(Watch { cache, failed });
        open.insert(kind, Arc::downgrade(&watch));
        watch
    }
}

impl Cache {
    fn update(&mut self, kind: Kind, change: impl FnOnce(&mut Mirror) -> Vec<Change>) {
        let changes = change(&mut self.mirror);
        for informer in self.informers.iter().filter_map(Weak::upgrade) {
            informer.tell(kind, &self.mirror, &changes);
        }
    }
}

impl Sink for Mutex<Cache> {
    fn replace(&self, kind: Kind, listing: Listing) {
        self.lock()
            .update(kind, |mirror| mirror.replace(kind, listing));
    }

    fn event(&self, kind: Kind, event: &WatchEvent) {
        self.lock().update(kind, |mirror| mirror.apply(kind, event));
    }
}
