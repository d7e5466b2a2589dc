use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use tokio::sync::oneshot::{self, error::TryRecvError};

use super::desk::{Desk, Ground};
use super::{Refused, Reply, Request, Space};
use crate::api::Kind;
use crate::runtime::{Change, Clock, Observer, Progress};
use crate::store::{Revision, Store, rules};

/// How many requests share one swap.
const BATCH: usize = 256;

/// Assigns and releases addresses of blocks, for any node. Requests to one node that come while its record is being
/// written share the next write.
///
/// It observes pools and blocks: an [`Informer`](crate::runtime::Informer) has to feed it.
pub struct Blocks {
    ground: Ground,
    counters: Mutex<BTreeMap<String, Arc<Counter>>>,
}

/// Where the requests to one holder come together.
struct Counter {
    waiting: Mutex<Vec<Waiting>>,
    desk: tokio::sync::Mutex<Desk>,
}

struct Waiting {
    request: Request,
    reply: oneshot::Sender<Result<Reply, Refused>>,
}

impl Counter {
    /// Puts a request into the queue; returns where its answer comes.
    fn enter(&self, request: &Request) -> oneshot::Receiver<Result<Reply, Refused>> {
        let (reply, answer) = oneshot::channel();
        let request = request.clone();
        self.waiting.lock().push(Waiting { request, reply });
        answer
    }

    /// The requests that are served together, and where their answers go.
    fn batch(&self) -> (Vec<Request>, Vec<oneshot::Sender<Result<Reply, Refused>>>) {
        let mut waiting = self.waiting.lock();
        // Nobody waits any more for the answer to a request that was cut off.
        waiting.retain(|one| !one.reply.is_closed());
        let count = waiting.len().min(BATCH);
        let batch = waiting.drain(..count);
        batch.map(|one| (one.request, one.reply)).unzip()
    }
}

impl Blocks {
    /// The service on a store. `progress` is that of the informer that feeds it.
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>, progress: Progress) -> Blocks {
        Blocks {
            ground: Ground {
                store,
                clock,
                progress,
                space: RwLock::default(),
            },
            counters: Mutex::default(),
        }
    }

    /// Whether pools and blocks were read once. Until then requests wait.
    pub fn is_loaded(&self) -> bool {
        self.ground.progress.is_synced(Space::KINDS)
    }

    /// What is known of pools and blocks.
    pub fn space(&self) -> RwLockReadGuard<'_, Space> {
        self.ground.space()
    }

    /// Has a request carried out by the holder of this node.
    ///
    /// # Errors
    /// [`Refused`]: nothing of it was done; after a store error it may have been, and can be asked for again.
    pub async fn ask(&self, node: &str, request: Request) -> Result<Reply, Refused> {
        request.check()?;
        let wrong = |reason| Refused::Invalid(format!("the name of a node: {reason}"));
        rules::check_name(node).map_err(wrong)?;

        self.ground.loaded().await?;
        let counter = self.counter(node);
        let mut answered = counter.enter(&request);

        let mut desk = tokio::select! {
            biased;
            // Whoever was at the desk has taken this request along.
            Ok(reply) = &mut answered => return reply,
            desk = counter.desk.lock() => desk,
        };
        loop {
            match answered.try_recv() {
                Ok(reply) => return reply,
                // Whoever had taken this request along was cut off. It can be made again.
                Err(TryRecvError::Closed) => answered = counter.enter(&request),
                Err(TryRecvError::Empty) => {}
            }
            let (requests, replies) = counter.batch();
            let answers = desk.serve(&requests, &self.ground).await;
            for (to, answer) in replies.into_iter().zip(answers) {
                // Whoever is gone gets the same again under the same handle.
                let _ = to.send(answer);
            }
            if desk.is_untidy()
                && let Err(e) = desk.tidy(&self.ground).await
            {
                tracing::warn!(node, error = %e, "blocks that are given up are deleted later");
            }
        }
    }

    fn counter(&self, node: &str) -> Arc<Counter> {
        let mut counters = self.counters.lock();
        // Those that nobody is at are of no use if they know nothing, or their node is gone.
        if !counters.contains_key(node) {
            let space = self.space();
            counters.retain(|name, counter| {
                let idle = Arc::strong_count(counter) == 1;
                let knows = || counter.desk.try_lock().is_ok_and(|desk| desk.has_record());
                !idle || (space.has_node(name) && knows())
            });
        }
        let new = || Counter {
            waiting: Mutex::default(),
            desk: tokio::sync::Mutex::new(Desk::new(node)),
        };
        let counter = counters.entry(node.to_owned());
        Arc::clone(counter.or_insert_with(|| Arc::new(new())))
    }
}

impl Observer for Blocks {
    fn kinds(&self) -> &'static [Kind] {
        Space::KINDS
    }

    fn observe(&self, changes: &[Change]) {
        let mut space = self.ground.space.write();
        changes.iter().for_each(|change| space.observe(change));
    }

    fn reached(&self, _kind: Kind, _revision: Revision) {}
}
