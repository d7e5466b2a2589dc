//! What became of objects lately, for their owners: in the log, and in memory for those who ask the API.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use async_trait::async_trait;
use futures::FutureExt;
use ipledger_core::api::{self, EventSpec, Involved, Key, Kind, Object};
use ipledger_core::runtime::{Event, EventKind, EventSink, LogEvents};
use ipledger_core::store::{
    Capabilities, Deletion, ListOptions, ListPage, MemoryStore, Part, Preconditions, ReadAt,
    Revision, Store, StoreError, StoreExt, WatchOptions, WatchStream,
};
use serde_json::json;
use uuid::Uuid;

use crate::clock::now;

/// So many are remembered; the ones that were told last stay.
const MOST: usize = 2_000;
/// For how long; Kubernetes does the same.
const AGE: Duration = Duration::from_secs(3_600);
/// After so many new ones the oldest are looked for.
const ROUND: usize = 100;
/// Larger ones of other programs are refused.
const LARGEST: usize = 8 * 1_024;
/// Changes that a watch can be behind.
const HISTORY: usize = 1_000;
/// Who tells them. In a cluster the binding core has this name.
const COMPONENT: &str = "ipledger-controller";
/// Where those are that are about an object of the whole ledger. No tenant looks there.
pub(crate) const OF_LEDGER: &str = "kube-system";

/// The events of this server since it was started, and those that others have sent to it.
pub(crate) struct Events {
    store: MemoryStore,
    created: AtomicUsize,
}

impl Default for Events {
    fn default() -> Events {
        let store = MemoryStore::new(now, || Uuid::new_v4().to_string());
        // Higher than before the last start, so that whoever watched then notices.
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        let since = since.unwrap_or_default().as_millis();
        let since = Revision(u64::try_from(since).unwrap_or_default());
        store.advance_to(since);
        store.compact(since);
        let store = store.with_max_object_bytes(LARGEST);
        Events {
            store: store
                .with_history(HISTORY as u64)
                .with_watch_buffer(HISTORY),
            created: AtomicUsize::new(0),
        }
    }
}

impl Events {
    /// Removes what is too old, and, if there are too many, the oldest of the namespaces that have most.
    async fn forget(&self) -> Result<(), StoreError> {
        let mut all: Vec<api::Event> = self.store.list_all().await?;
        all.sort_by_key(|event| Reverse(event.metadata.resource_version));
        let mut counts = BTreeMap::new();
        let mut ranked = Vec::new();
        for event in &all {
            let newer = counts.entry(&event.metadata.namespace).or_insert(0);
            *newer += 1;
            ranked.push((*newer, event));
        }
        ranked.sort_by_key(|(newer, _)| *newer);
        let now = now();
        for (place, (_, event)) in ranked.into_iter().enumerate() {
            let last = event.spec.last_timestamp;
            let last = last.or(event.metadata.creation_timestamp);
            if place >= MOST || last.is_some_and(|last| now.since(last) >= AGE) {
                let any = Preconditions::default();
                match self.store.delete(&event.key(), &any).await {
                    // Somebody else has looked at the same time.
                    Ok(_) | Err(StoreError::NotFound { .. }) => {}
                    Err(e) => return Err(e),
                }
            }
        }
        Ok(())
    }

    async fn create(&self, mut event: Object) -> Result<Object, StoreError> {
        // Nobody keeps one from being forgotten.
        event.metadata.finalizers.clear();
        let created = self.store.create(event).await?;
        if self.created.fetch_add(1, Relaxed) % ROUND == ROUND - 1 {
            self.forget().await?;
        }
        Ok(created)
    }

    /// One that is told again is counted.
    async fn tell(&self, event: &Event) -> Result<(), StoreError> {
        let about = &event.about;
        let mut hasher = DefaultHasher::new();
        (about, &event.uid, &event.reason, &event.message).hash(&mut hasher);
        let start: String = about.name.chars().take(200).collect();
        let namespace = Some(&about.namespace).filter(|n| !n.is_empty());
        let name = format!("{start}.{:x}", hasher.finish());
        let key = Key::new(Kind::Event, namespace.map_or(OF_LEDGER, |n| n), name);
        let now = Some(now());
        let again = self
            .store
            .update_with(&key, Part::Main, |told: &mut api::Event| {
                told.spec.count = Some(told.spec.count.unwrap_or_default().saturating_add(1));
                told.spec.last_timestamp = now;
                event.kind.type_name().clone_into(&mut told.spec.type_);
                true
            });
        match again.await {
            Err(StoreError::NotFound { .. }) => {}
            told => return told.map(drop),
        }
        let spec = EventSpec {
            involved_object: Involved {
                api_version: about.kind.api_version(),
                kind: about.kind.name().to_owned(),
                namespace: about.namespace.clone(),
                name: about.name.clone(),
                uid: event.uid.clone(),
                ..Involved::default()
            },
            reason: event.reason.clone(),
            message: event.message.clone(),
            type_: event.kind.type_name().to_owned(),
            first_timestamp: now,
            last_timestamp: now,
            count: Some(1),
            extra: [
                // The Python client cannot read an event of `events.k8s.io` without it.
                (
                    "eventTime".to_owned(),
                    json!(humantime::format_rfc3339_micros(SystemTime::now()).to_string()),
                ),
                ("source".to_owned(), json!({"component": COMPONENT})),
                ("reportingComponent".to_owned(), json!(COMPONENT)),
            ]
            .into_iter()
            .collect(),
        };
        let mut new = api::Event::named(&key.namespace, &key.name);
        new.spec = spec;
        self.create(new.to_object()?).await.map(drop)
    }
}

impl EventSink for Events {
    fn emit(&self, event: &Event) {
        LogEvents.emit(event);
        // That all is well is in the status of the object.
        if event.kind == EventKind::Normal {
            return;
        }
        // Memory answers at once.
        if let Some(Err(error)) = self.tell(event).now_or_never() {
            tracing::warn!(%error, "an event is not remembered");
        }
    }
}

/// A ledger with the events beside it.
pub(crate) struct WithEvents {
    pub(crate) ledger: Arc<dyn Store>,
    pub(crate) events: Arc<Events>,
}

impl WithEvents {
    fn of(&self, kind: Kind) -> &dyn Store {
        match kind {
            Kind::Event => &self.events.store,
            _ => &*self.ledger,
        }
    }
}

#[async_trait]
impl Store for WithEvents {
    async fn get(&self, key: &Key, at: ReadAt) -> Result<Object, StoreError> {
        self.of(key.kind).get(key, at).await
    }

    async fn list(&self, kind: Kind, options: &ListOptions) -> Result<ListPage, StoreError> {
        if kind == Kind::Event && options.continue_token.is_none() {
            self.events.forget().await?;
        }
        self.of(kind).list(kind, options).await
    }

    async fn create(&self, object: Object) -> Result<Object, StoreError> {
        match object.kind {
            Kind::Event => self.events.create(object).await,
            _ => self.ledger.create(object).await,
        }
    }

    async fn update(&self, mut object: Object, part: Part) -> Result<Object, StoreError> {
        if object.kind == Kind::Event {
            object.metadata.finalizers.clear();
        }
        self.of(object.kind).update(object, part).await
    }

    async fn delete(
        &self,
        key: &Key,
        preconditions: &Preconditions,
    ) -> Result<Deletion, StoreError> {
        self.of(key.kind).delete(key, preconditions).await
    }

    async fn watch(&self, kind: Kind, options: &WatchOptions) -> Result<WatchStream, StoreError> {
        self.of(kind).watch(kind, options).await
    }

    async fn barrier(&self, kind: Kind) -> Result<Revision, StoreError> {
        self.of(kind).barrier(kind).await
    }

    fn capabilities(&self) -> Capabilities {
        self.ledger.capabilities()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(claim: &str, reason: &str) -> Event {
        Event {
            about: Key::claim("a", claim),
            uid: "u".to_owned(),
            kind: EventKind::Warning,
            reason: reason.to_owned(),
            message: "m".to_owned(),
        }
    }

    #[tokio::test]
    async fn what_is_told_again_is_counted_and_the_oldest_is_forgotten() {
        let events = Events::default();
        for reason in ["A", "B", "A"] {
            events.emit(&warning("web", reason));
        }
        let all = || async { events.store.list_all::<EventSpec>().await.unwrap() };
        let told = all().await;
        let mut told: Vec<_> = told
            .iter()
            .map(|t| (&*t.spec.reason, t.spec.count))
            .collect();
        told.sort_unstable();
        assert_eq!(told, [("A", Some(2)), ("B", Some(1))]);
        (0..MOST + ROUND).for_each(|n| events.emit(&warning(&format!("c{n}"), "A")));
        let told = all().await;
        assert!((MOST..MOST + ROUND).contains(&told.len()), "{}", told.len());
        let is_first = |told: &api::Event| told.spec.involved_object.name == "web";
        assert!(!told.iter().any(is_first));
    }
}
