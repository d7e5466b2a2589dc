//! `/ipam/v1/history`: who had an address, one after the other.

use std::collections::BTreeMap;

use axum::extract::State;
use axum::routing::get;
use axum::{Extension, Json, Router};
use ipledger_core::api::{IPHistory, Key, Kind, NamespaceSpec, PastHolder, Timestamp};
use ipledger_core::history::{Span, spans};
use ipledger_core::net::Ip;
use ipledger_core::store::{ListOptions, ReadAt, StoreError, StoreExt};

use super::ApiState;
use super::access::LongAnswer;
use super::error::ApiError;
use super::query::Query;
use super::target::may_see_claims;
use crate::access::Caller;
use crate::ipam::{HistoryReport, HolderReport};

/// Pieces of the history that are read at once.
const PAGE: usize = 20;

pub(super) fn router() -> Router<ApiState> {
    Router::new().route("/ipam/v1/history", get(history))
}

async fn history(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
) -> Result<(Extension<LongAnswer>, Json<HistoryReport>), ApiError> {
    let ip = Ip::parse(query.text("ip").unwrap_or_default())
        .map_err(|e| ApiError::bad_request(format!("the parameter ip: {e}")))?;
    let turn = caller.long_answer().await?;
    let mut pages = api.store.pages(Kind::IPHistory, ListOptions::paged(PAGE));
    let mut events = Vec::new();
    while let Some(page) = pages.next().await? {
        for object in &page.items {
            let piece = IPHistory::from_object(object).map_err(StoreError::from)?;
            events.extend(piece.spec.events.into_iter().filter(|event| event.ip == ip));
        }
    }
    let (mut holders, mut made) = (Vec::new(), BTreeMap::new());
    for span in spans(events) {
        if is_shown(&api, &caller, &span, &mut made).await? {
            holders.push(report(span));
        }
    }
    let report = HistoryReport { holders };
    Ok((Extension(LongAnswer::new(turn)), Json(report)))
}

/// Whether the caller may know of this holder. `made` remembers when each namespace was created, so that it is read once.
async fn is_shown(
    api: &ApiState,
    caller: &Caller,
    span: &Span,
    made: &mut BTreeMap<String, Option<Timestamp>>,
) -> Result<bool, StoreError> {
    Ok(match &span.holder {
        _ if caller.sees_all() => true,
        PastHolder::Claim(namespace, ..) if may_see_claims(caller, Some(namespace)) => {
            // An earlier namespace of this name may have been somebody else's.
            if !made.contains_key(namespace) {
                let key = Key::cluster(Kind::Namespace, namespace);
                let found = api.store.find::<NamespaceSpec>(&key, ReadAt::Latest);
                let created = found.await?.and_then(|n| n.metadata.creation_timestamp);
                made.insert(namespace.clone(), created);
            }
            let made = made.get(namespace).copied().flatten();
            span.until
                .is_none_or(|until| made.is_some_and(|made| made <= until))
        }
        PastHolder::Workload(node, ..) => caller.node() == Ok(Some(node)),
        PastHolder::Claim(..) | PastHolder::Outside(_) => false,
    })
}

fn report(span: Span) -> HolderReport {
    HolderReport {
        holder: match span.holder {
            PastHolder::Claim(namespace, name, _) => format!("claim {namespace}/{name}"),
            PastHolder::Workload(node, handle, _) => format!("{handle} on node {node}"),
            PastHolder::Outside(what) => what,
        },
        from: span.from.to_string(),
        until: span.until.map(|until| until.to_string()),
    }
}
