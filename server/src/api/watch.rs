//! Watches: one JSON object a line.
//!
//! The store says that an object was applied; Kubernetes says `ADDED` or `MODIFIED`. Clients treat
//! the two alike (their caches know what they hold), people and tests that read the stream do not,
//! so it is decided as follows. An object that this stream has shown and not taken back is
//! `MODIFIED`. One that it shows for the first time is `ADDED`, except in a watch from a revision
//! without selectors when the object has been worked on since its creation (status, a second
//! generation, a deletion mark): then it is older than the watch, and `MODIFIED`. What this cannot
//! tell is an object older than the watch whose only change ever is one of its metadata.

use std::collections::HashSet;
use std::convert::Infallible;
use std::hash::BuildHasher;
use std::ops::Range;
use std::time::Duration;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::future;
use futures::stream::{self, Stream, StreamExt};
use ipledger_core::api::{Kind, Object};
use ipledger_core::store::{Revision, StoreError, WatchEvent, WatchFrom, WatchOptions};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep_until};

use super::ApiState;
use super::error::ApiError;
use super::query::Query;
use super::read::{current_revision, explain};
use super::table::{Form, partial};
use super::target::Target;
use crate::access::Caller;

/// A watch without `timeoutSeconds` ends after 30 to 60 minutes, not all at one time.
const TIMEOUTS: Range<u64> = 30 * 60..60 * 60;
/// Events that are written at once when they are there at once.
const BATCH: usize = 64;

/// Answers with a stream of events.
pub(super) async fn start(
    api: ApiState,
    target: Target,
    query: &Query,
    form: Form,
    at_most: Option<Duration>,
) -> Result<Response, ApiError> {
    let kind = target.kind;
    // Lasts as long as the stream.
    let turn = match &target.caller {
        Caller::Anybody => None,
        Caller::User(account) => Some(account.limits.watch()?),
    };
    let wanted = query.revision()?;
    let initial = query.flag("sendInitialEvents")?;
    let timeout = query.number("timeoutSeconds")?.filter(|n| *n > 0);
    query.revision_match()?;
    let mut options = WatchOptions {
        from: WatchFrom::Start,
        namespace: target.namespace,
        labels: query.labels()?,
        fields: query.fields(kind)?,
    };
    match (initial, wanted) {
        (None | Some(false), Some(revision)) => options.from = WatchFrom::After(revision),
        (Some(false), None) => {
            options.from = WatchFrom::After(current_revision(&*api.store, kind).await?);
        }
        (Some(true), Some(revision)) => {
            let current = current_revision(&*api.store, kind).await?;
            if revision > current {
                return Err(ApiError::from_the_future(current));
            }
        }
        (None | Some(true), None) => {}
    }
    // All that there is is read first.
    let opening = match options.from {
        WatchFrom::Start => target.caller.long_answer().await?,
        WatchFrom::After(_) => None,
    };
    let bookmarks = query.flag("allowWatchBookmarks")? == Some(true);
    let selects = !options.labels.is_empty() || !options.fields.is_empty();
    let encoder = Encoder {
        kind,
        shown: HashSet::new(),
        partial_view: matches!(options.from, WatchFrom::After(_)) && !selects,
        bookmarks,
        mark_initial_end: initial == Some(true),
        form,
        is_first: true,
    };
    let events = match api.store.watch(kind, &options).await {
        Ok(events) => events,
        // Clients look for this one inside the stream.
        Err(e @ StoreError::Expired { .. }) => stream::once(future::ready(Err(e))).boxed(),
        Err(e) => {
            return Err(match options.from {
                WatchFrom::After(revision) => explain(&*api.store, kind, e, revision).await,
                WatchFrom::Start => e.into(),
            });
        }
    };
    let timeout = timeout.map_or_else(|| fastrand::u64(TIMEOUTS), u64::from);
    let timeout = Duration::from_secs(timeout).min(at_most.unwrap_or(Duration::MAX));
    let events = events.take_until(end(api, target.caller, Instant::now() + timeout));
    let body = Body::from_stream(lines(events, encoder, turn, opening));
    Ok(([(header::CONTENT_TYPE, "application/json")], body).into_response())
}

/// Returns at the deadline, when the server stops, and when the user may not have the watch any more.
async fn end(api: ApiState, caller: Caller, deadline: Instant) {
    let signed_out = async {
        match caller {
            Caller::User(account) => account.ended().await,
            Caller::Anybody => future::pending().await,
        }
    };
    tokio::select! {
        () = sleep_until(deadline) => tracing::debug!("a watch has reached its time limit"),
        () = api.stopped() => tracing::debug!("a watch ends because the server stops"),
        () = signed_out => {}
    }
}

/// The stream as it is sent. It holds `turn` to its end, and `opening` until all that there was is sent.
fn lines(
    events: impl Stream<Item = Result<WatchEvent, StoreError>>,
    mut encoder: Encoder,
    turn: Option<OwnedSemaphorePermit>,
    mut opening: Option<OwnedSemaphorePermit>,
) -> impl Stream<Item = Result<Vec<u8>, Infallible>> {
    events.ready_chunks(BATCH).filter_map(move |batch| {
        let _ = &turn;
        if batch.iter().any(|e| matches!(e, Ok(WatchEvent::Synced(_)))) {
            drop(opening.take());
        }
        let lines: Vec<u8> = batch.into_iter().flat_map(|e| encoder.line(e)).collect();
        // A batch may have no event that this watch shows.
        future::ready((!lines.is_empty()).then_some(Ok(lines)))
    })
}

/// Turns events of the store into lines.
struct Encoder {
    kind: Kind,
    /// What the stream has shown and not taken back, as hashes of uids: a collision costs a wrong
    /// word, a set of uids costs five times the memory.
    shown: HashSet<u64>,
    /// Whether an object can be older than the watch and unchanged until it appears.
    partial_view: bool,
    bookmarks: bool,
    /// Whether the end of the initial objects is to be marked.
    mark_initial_end: bool,
    form: Form,
    /// Of tables, only the first one names the columns.
    is_first: bool,
}

#[derive(Serialize)]
struct Line<'a, T> {
    r#type: &'a str,
    object: &'a T,
}

impl Encoder {
    /// The line of an event; empty for what this watch does not show.
    fn line(&mut self, event: Result<WatchEvent, StoreError>) -> Vec<u8> {
        match event {
            Ok(WatchEvent::Applied(object)) => {
                let change = self.applied(&object);
                self.object(change, &object)
            }
            Ok(WatchEvent::Deleted(object)) => {
                self.shown.remove(&self.hash(&object));
                self.object("DELETED", &object)
            }
            Ok(WatchEvent::Bookmark(revision)) => self.bookmark(revision, json!({})),
            Ok(WatchEvent::Synced(revision)) if self.mark_initial_end => {
                self.bookmark(revision, json!({"k8s.io/initial-events-end": "true"}))
            }
            Ok(WatchEvent::Synced(revision)) => self.bookmark(revision, json!({})),
            Ok(WatchEvent::Unreadable { key, reason, .. }) => {
                tracing::error!(%key, reason, "an object cannot be read; a watch leaves it out");
                Vec::new()
            }
            // The end of the stream says it: go on from the last revision.
            Err(e @ StoreError::TooSlow { .. }) => {
                tracing::warn!(kind = %self.kind, error = %e, "a watch is cut off");
                Vec::new()
            }
            Err(e) => line("ERROR", &ApiError::from(e).to_status()),
        }
    }

    fn object(&mut self, change: &str, object: &Object) -> Vec<u8> {
        let mut table = match self.form {
            Form::Objects => return line(change, object),
            Form::Metadata => return line(change, &partial(&object.metadata)),
            Form::Table(table) => table.of(object),
        };
        if !std::mem::take(&mut self.is_first) {
            table["columnDefinitions"] = Value::Null;
        }
        line(change, &table)
    }

    fn hash(&self, object: &Object) -> u64 {
        self.shown.hasher().hash_one(&object.metadata.uid)
    }

    fn applied(&mut self, object: &Object) -> &'static str {
        let first_time = self.shown.insert(self.hash(object));
        let meta = &object.metadata;
        let worked_on =
            meta.generation > 1 || meta.is_deleting() || object.fields.contains_key("status");
        if first_time && !(self.partial_view && worked_on) {
            "ADDED"
        } else {
            "MODIFIED"
        }
    }

    fn bookmark(&self, revision: Revision, annotations: Value) -> Vec<u8> {
        if !self.bookmarks {
            return Vec::new();
        }
        let object = json!({
            "kind": self.kind.name(), "apiVersion": self.kind.api_version(),
            "metadata": {"resourceVersion": revision, "creationTimestamp": null,
                "annotations": annotations},
        });
        match self.form {
            Form::Metadata => line("BOOKMARK", &partial(&object["metadata"])),
            _ => line("BOOKMARK", &object),
        }
    }
}

fn line<T: Serialize>(r#type: &str, object: &T) -> Vec<u8> {
    match serde_json::to_vec(&Line { r#type, object }) {
        Ok(mut line) => {
            line.push(b'\n');
            line
        }
        // Objects came from JSON and are JSON again.
        Err(e) => {
            tracing::error!(error = %e, "an event of a watch cannot be written");
            Vec::new()
        }
    }
}
