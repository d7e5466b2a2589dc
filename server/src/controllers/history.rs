use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use ipledger_core::api::{HolderEvent, IPHistory, IPHistorySpec, Key, Kind, Timestamp};
use ipledger_core::history::{events, lasting};
use ipledger_core::runtime::{Change, Clock, ControllerError, Observer};
use ipledger_core::store::{
    ListOptions, Part, Preconditions, ReadAt, Revision, Store, StoreError, StoreExt,
};
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::{Component, Working};

/// Writes down who gets which address, so that it can be told later. Under load that is one write every few seconds, and at rest
/// none.
pub const HISTORY: Component = Component {
    name: "history",
    field_manager: "ipledger-history",
    begin: &|with| {
        Arc::new(History {
            store: with.store(),
            clock: with.clock(),
            keep: with.on.settings.history,
            seen: Mutex::default(),
            news: Notify::new(),
        })
    },
};

/// What happens within this time is written at once.
const TOGETHER: Duration = Duration::from_secs(2);
/// Events of one object.
const FULL: usize = 1_000;
/// How often what is too old is removed.
const CLEANING: Duration = Duration::from_secs(600);
/// At most so many events are kept, beside those of present holders: to say who had an address, all are read.
const MOST: usize = 1_000_000;
/// The object that further events are added to.
const LATEST: &str = "latest";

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
    /// Ends only between two writes. One that is dropped may still land, and make the last write fail or repeat it.
    async fn write(&self, mut stopped: BoxFuture<'_, ()>) {
        let mut reached = None;
        let mut next_cleaning = Duration::ZERO;
        loop {
            let wait = next_cleaning.saturating_sub(self.clock.monotonic());
            let has_news = tokio::select! {
                biased;
                () = &mut stopped => return,
                () = self.news.notified() => true,
                () = self.clock.sleep(wait) => false,
            };
            if has_news {
                tokio::select! {
                    () = &mut stopped => return,
                    () = self.clock.sleep(TOGETHER) => {}
                }
                if let Err(error) = self.add(&mut reached).await {
                    tracing::warn!(%error, "who has got addresses is written down later");
                    self.news.notify_one();
                }
            }
            if self.clock.monotonic() >= next_cleaning {
                if let Err(error) = self.clean(self.clock.now()).await {
                    tracing::warn!(%error, "old history is removed later");
                }
                next_cleaning = self.clock.monotonic() + self.keep.clamp(TOGETHER, CLEANING);
            }
        }
    }

    /// Writes what was seen. `reached` is up to when everything was written before this process began.
    async fn add(&self, reached: &mut Option<Timestamp>) -> Result<(), StoreError> {
        if self.seen.lock().listed.len() < self.kinds().len() {
            // What is yet to come would count as written.
            return Ok(());
        }
        let (latest, now) = (Key::cluster(Kind::IPHistory, LATEST), self.clock.now());
        let found = self.store.find::<IPHistorySpec>(&latest, ReadAt::Latest);
        let mut record = found.await?.unwrap_or_default();
        let before = *reached.get_or_insert(record.spec.reached);
        let (count, mut events) = {
            let mut seen = self.seen.lock();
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
            old.metadata.name = format!("{:012}-{}", now.unix(), uuid::Uuid::now_v7());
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
        self.seen.lock().events.drain(..count);
        Ok(())
    }

    /// Removes the events that are older than the history is kept, but for those of who had an address then.
    async fn clean(&self, now: Timestamp) -> Result<(), StoreError> {
        let mut pages = self.store.pages(Kind::IPHistory, ListOptions::paged(20));
        // In the order of time, as their names are.
        let mut pieces = Vec::new();
        while let Some(page) = pages.next().await? {
            for object in &page.items {
                let IPHistorySpec {
                    reached, events, ..
                } = IPHistory::from_object(object)?.spec;
                let oldest = events.iter().map(|event| event.at).min();
                pieces.push((object.key(), events.len(), oldest, reached));
            }
        }
        let mut count = 0;
        let too_many = pieces.iter().rev().find_map(|(_, events, _, reached)| {
            count += events;
            (count > MOST).then_some(*reached)
        });
        let is_old = |at: Timestamp| now.since(at) > self.keep || Some(at) < too_many;

        let mut with_old = Vec::new();
        for (key, _, oldest, _) in &pieces {
            if oldest.is_some_and(is_old) {
                let piece = self.store.find::<IPHistorySpec>(key, ReadAt::Latest);
                with_old.extend(piece.await?);
            }
        }
        let events = with_old.iter().flat_map(|piece| &piece.spec.events);
        let lasting = lasting(events.filter(|event| is_old(event.at)).cloned());
        let stays = |event: &HolderEvent| {
            !is_old(event.at) || lasting.get(&event.ip).is_some_and(|of| of.contains(event))
        };
        // Oldest first: if this is cut off, no beginning is left without its end.
        for mut piece in with_old {
            let before = piece.spec.events.len();
            piece.spec.events.retain(stays);
            if piece.spec.events.is_empty() && piece.metadata.name != LATEST {
                let any = Preconditions::default();
                self.store.delete(&piece.key(), &any).await?;
            } else if piece.spec.events.len() < before {
                self.store.update(piece.to_object()?, Part::Main).await?;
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
        let mut seen = self.seen.lock();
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
        let mut seen = self.seen.lock();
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
            self.write(stopped).await;
            if let Err(error) = self.add(&mut None).await {
                tracing::warn!(%error, "the last changes of holders are not in the history");
            }
            Ok(())
        }
        .boxed()
    }

    fn resync(&self) {}
}

#[cfg(test)]
mod tests {
    use std::task::Poll;

    use futures::StreamExt;
    use futures::stream::FuturesUnordered;
    use ipledger_core::api::PastHolder;
    use ipledger_core::history::spans;
    use ipledger_core::net::Ip;
    use ipledger_core::store::MemoryStore;
    use ipledger_store_sqlite::{Options, SqliteStore};

    use super::*;
    use crate::clock::SystemClock;

    fn event(at: u64, ip: &str, name: &str, ended: bool) -> HolderEvent {
        HolderEvent {
            at: Timestamp::from_unix(at),
            ip: Ip::parse(ip).unwrap(),
            holder: PastHolder::Claim("a".to_owned(), name.to_owned(), name.to_owned()),
            ended,
        }
    }

    fn history(store: impl Store) -> Arc<History> {
        Arc::new(History {
            store: Arc::new(store),
            clock: Arc::new(SystemClock::new()),
            keep: Duration::from_secs(100),
            seen: Mutex::default(),
            news: Notify::new(),
        })
    }

    #[tokio::test]
    async fn a_stop_at_any_step_of_a_write_loses_no_event_and_repeats_none() {
        let stop_at = async |mut step: usize| {
            let folder = tempfile::tempdir().unwrap();
            let store = SqliteStore::open(&folder.path().join("db"), &Options::default()).await;
            let history = history(store.unwrap());
            let now = history.clock.now().unix();
            let events = ["10.0.0.1", "10.0.0.2"].map(|ip| event(now, ip, "web", false));
            history.seen.lock().events.push(events[0].clone());
            for kind in history.kinds() {
                history.reached(*kind, Revision(1));
            }
            let stopped = async {
                let reached = std::future::poll_fn(|_| match step.checked_sub(1) {
                    None => Poll::Ready(()),
                    Some(left) => {
                        step = left;
                        Poll::Pending
                    }
                });
                // There may be fewer steps.
                let _ = tokio::time::timeout(2 * TOGETHER, reached).await;
                history.seen.lock().events.push(events[1].clone());
            };
            history.clone().run(stopped.boxed()).await.unwrap();
            let pieces = history.store.list_all::<IPHistorySpec>().await.unwrap();
            assert_eq!(pieces[0].spec.events, events);
        };
        // Whether the stop or the store's answer is seen first is a matter of chance.
        let steps = (0..60).map(|n| stop_at(n % 10));
        FuturesUnordered::from_iter(steps).count().await;
    }

    #[tokio::test]
    async fn a_holder_is_forgotten_when_its_end_is_too_old_and_not_when_its_beginning_is() {
        let history = history(MemoryStore::default());
        let store = &history.store;
        let (one, other) = ("10.0.0.1", "10.0.0.2");
        for (name, events) in [
            ("1", vec![event(10, one, "first", false)]),
            ("2", vec![event(15, other, "stays", false)]),
            (
                LATEST,
                vec![
                    event(20, one, "first", true),
                    event(20, one, "second", false),
                    event(150, one, "second", true),
                ],
            ),
        ] {
            let mut piece = IPHistory::default();
            (piece.metadata.name, piece.spec.events) = (name.to_owned(), events);
            store.create_resource(&piece).await.unwrap();
        }
        let after = async |now| {
            history.clean(Timestamp::from_unix(now)).await.unwrap();
            let pieces = store.list_all::<IPHistorySpec>().await.unwrap();
            let events = pieces.into_iter().flat_map(|piece| piece.spec.events);
            let spans = spans(events.collect()).into_iter();
            let dates = spans.map(|span| (span.from.unix(), span.until.map(Timestamp::unix)));
            dates.collect::<Vec<_>>()
        };
        let (first, stays, second) = ((10, Some(20)), (15, None), (20, Some(150)));
        assert_eq!(after(120).await, [first, stays, second]);
        assert_eq!(after(121).await, [stays, second]);
        assert_eq!(after(251).await, [stays]);
        let revision = store.barrier(Kind::IPHistory).await.unwrap();
        assert_eq!(after(9_999).await, [stays]);
        assert_eq!(store.barrier(Kind::IPHistory).await.unwrap(), revision);
    }
}
