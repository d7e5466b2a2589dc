//! `/ipam/v1/history`: who had an address, one after the other.

use axum::extract::State;
use axum::routing::get;
use axum::{Extension, Json, Router};
use ipledger_core::api::{IPHistory, Key, Kind, NamespaceSpec, PastHolder};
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
    let mut options = ListOptions {
        limit: Some(PAGE),
        ..ListOptions::default()
    };
    let mut events = Vec::new();
    loop {
        let page = api.store.list(Kind::IPHistory, &options).await?;
        for object in &page.items {
            let piece = IPHistory::from_object(object).map_err(StoreError::from)?;
            events.extend(piece.spec.events.into_iter().filter(|event| event.ip == ip));
        }
        options.continue_token = page.continue_token;
        if options.continue_token.is_none() {
            break;
        }
    }
    let mut holders = Vec::new();
    for span in spans(events) {
        if is_shown(&api, &caller, &span).await? {
            holders.push(report(span));
        }
    }
    let report = HistoryReport { holders };
    Ok((Extension(LongAnswer::new(turn)), Json(report)))
}

async fn is_shown(api: &ApiState, caller: &Caller, span: &Span) -> Result<bool, StoreError> {
    Ok(match &span.holder {
        _ if caller.sees_all() => true,
        PastHolder::Claim(namespace, ..) if may_see_claims(caller, Some(namespace)) => {
            // An earlier namespace of this name may have been somebody else's.
            let key = Key::cluster(Kind::Namespace, namespace);
            let found = api.store.find::<NamespaceSpec>(&key, ReadAt::Latest);
            let made = found.await?.and_then(|n| n.metadata.creation_timestamp);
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
