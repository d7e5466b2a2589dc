use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use ipledger_core::api::{HolderEvent, IPHistory, IPHistorySpec, Key, Kind, Timestamp};
use ipledger_core::history::events;
use ipledger_core::runtime::{Change, Clock, ControllerError, Observer};
use ipledger_core::store::{
    ListOptions, Part, Preconditions, ReadAt, Revision, Store, StoreError, StoreExt,
};
use tokio::sync::Notify;

use super::{Beginning, Component, Working};

/// Writes down who gets which address, so that it can be told later. Under load that is one write every few seconds, and at rest
/// none.
pub const HISTORY: Component = Component {
    name: "history",
    #[cfg(feature = "kube")]
    field_manager: "ipledger-history",
    begin: &begin,
};

/// What happens within this time is written at once.
const TOGETHER: Duration = Duration::from_secs(2);
/// Events of one object.
const FULL: usize = 1_000;
/// How often what is too old is removed.
const CLEANING: Duration = Duration::from_secs(600);
/// Objects, of which the oldest ones go first: to say who had an address, all are read.
const PIECES: usize = 1_000;
/// The object that further events are added to.
const LATEST: &str = "latest";

fn begin(with: &Beginning<'_>) -> Arc<dyn Working> {
    Arc::new(History {
        store: with.store(),
        clock: with.clock(),
        keep: with.on.settings.history,
        seen: Mutex::default(),
        news: Notify::new(),
    })
}

struct History {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    keep: Duration,
    seen: Mutex<Seen>,
    /// There is something to write.
    news: Notify,
}

/// What is not written yet.
#[derive(Default)]
struct Seen {
    events: Vec<HolderEvent>,
    /// Kinds of which all objects were seen once: from then on, what comes is new.
    listed: Vec<Kind>,
    /// What was there at the start. Most of it was written down by who worked before.
    at_start: Vec<HolderEvent>,
}

impl History {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn write(&self) {
        let latest = Key::cluster(Kind::IPHistory, LATEST);
        let mut reached = None;
        let mut cleaned: Option<Duration> = None;
        loop {
            self.news.notified().await;
            self.clock.sleep(TOGETHER).await;
            let now = self.clock.now();
            if let Err(error) = self.add(&latest, &mut reached, now).await {
                tracing::warn!(%error, "who has got addresses is written down later");
                self.news.notify_one();
                continue;
            }
            let at = self.clock.monotonic();
            if cleaned.is_none_or(|before| at.saturating_sub(before) > CLEANING) {
                cleaned = Some(at);
                if let Err(error) = self.clean(now).await {
                    tracing::warn!(%error, "old history is removed later");
                }
            }
        }
    }

    /// Writes what was seen. `reached` is up to when everything was written before this process began.
    async fn add(
        &self,
        latest: &Key,
        reached: &mut Option<Timestamp>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        if self.seen().listed.len() < self.kinds().len() {
            // What is yet to come would count as written.
            return Ok(());
        }
        let found = self
            .store
            .find::<IPHistorySpec>(latest, ReadAt::Latest)
            .await?;
        let mut record: IPHistory = found.unwrap_or_default();
        let before = *reached.get_or_insert(record.spec.reached);
        let (count, mut events) = {
            let mut seen = self.seen();
            let mut at_start = std::mem::take(&mut seen.at_start);
            // Times are in seconds, so that the last ones may be written already.
            let is_written = |event: &HolderEvent| {
                let mut written = record.spec.events.iter();
                written.any(|one| one.ip == event.ip && one.holder == event.holder)
            };
            at_start.retain(|event| event.at >= before && !is_written(event));
            at_start.append(&mut seen.events);
            seen.events = at_start;
            (seen.events.len(), seen.events.clone())
        };
        if events.is_empty() {
            return Ok(());
        }
        record.spec.events.append(&mut events);
        while record.spec.events.len() > FULL {
            let rest = record.spec.events.split_off(FULL);
            let full = std::mem::replace(&mut record.spec.events, rest);
            let mut old = IPHistory::default();
            // In the order of time.
            let at = full.first().map_or(0, |event| event.at.unix());
            old.metadata.name = format!("{at:012}-{}", uuid::Uuid::new_v4());
            old.spec.reached = now;
            old.spec.events = full;
            self.store.create_resource(&old).await?;
        }
        record.spec.reached = now;
        LATEST.clone_into(&mut record.metadata.name);
        let object = record.to_object()?;
        match record.uid() {
            "" => self.store.create(object).await?,
            _ => self.store.update(object, Part::Main).await?,
        };
        self.seen().events.drain(..count);
        Ok(())
    }

    async fn clean(&self, now: Timestamp) -> Result<(), StoreError> {
        let mut options = ListOptions {
            limit: Some(20),
            ..ListOptions::default()
        };
        let mut pieces = Vec::new();
        loop {
            let page = self.store.list(Kind::IPHistory, &options).await?;
            for object in &page.items {
                let piece = IPHistory::from_object(object)?;
                if piece.metadata.name != LATEST {
                    pieces.push((piece.key(), piece.spec.reached));
                }
            }
            options.continue_token = page.continue_token;
            if options.continue_token.is_none() {
                break;
            }
        }
        // Their names are in the order of time.
        let too_many = pieces.len().saturating_sub(PIECES);
        for (number, (key, reached)) in pieces.iter().enumerate() {
            if number < too_many || now.since(*reached) > self.keep {
                match self.store.delete(key, &Preconditions::default()).await {
                    Ok(_) | Err(StoreError::NotFound { .. }) => {}
                    Err(e) => return Err(e),
                }
            }
        }
        Ok(())
    }
}

impl Observer for History {
    fn kinds(&self) -> &'static [Kind] {
        &[Kind::IPAddress, Kind::IPHolder]
    }

    fn observe(&self, changes: &[Change]) {
        if self.keep.is_zero() {
            return;
        }
        let now = self.clock.now();
        let mut seen = self.seen();
        for change in changes {
            let events = events(change, now);
            match seen.listed.contains(&change.key.kind) {
                true => seen.events.extend(events),
                false => seen.at_start.extend(events),
            }
        }
        if !seen.events.is_empty() || !seen.at_start.is_empty() {
            self.news.notify_one();
        }
    }

    fn reached(&self, kind: Kind, _: Revision) {
        let mut seen = self.seen();
        if !seen.listed.contains(&kind) {
            seen.listed.push(kind);
            self.news.notify_one();
        }
    }
}

impl Working for History {
    fn run<'a>(
        self: Arc<Self>,
        stopped: BoxFuture<'a, ()>,
    ) -> BoxFuture<'a, Result<(), ControllerError>> {
        async move {
            if self.keep.is_zero() {
                stopped.await;
                return Ok(());
            }
            tokio::select! {
                () = self.write() => {}
                () = stopped => {}
            }
            let latest = Key::cluster(Kind::IPHistory, LATEST);
            let last = self.add(&latest, &mut None, self.clock.now()).await;
            if let Err(error) = last {
                tracing::warn!(%error, "the last changes of holders are not in the history");
            }
            Ok(())
        }
        .boxed()
    }

    fn resync(&self) {}
}
