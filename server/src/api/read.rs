//! GET: one object, and the way into a list or a watch.

use axum::Json;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use ipledger_core::api::Kind;
use ipledger_core::store::{ListOptions, ReadAt, Revision, Store, StoreError};

use super::access::token_time_left;
use super::error::ApiError;
use super::query::Query;
use super::table::{Form, partial};
use super::target::Target;
use super::{ApiState, list, watch};

/// GET on one object or on its `status`, which is answered with the whole object.
pub(super) async fn object(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let form = Form::of(&headers, &query)?;
    let revision = query.revision()?;
    let at = revision.map_or(ReadAt::Latest, ReadAt::NotOlderThan);
    let read = match (api.store.get(&target.key(), at).await, revision) {
        (Ok(object), _) => Ok(object),
        (Err(e), Some(revision)) => Err(explain(&*api.store, target.kind, e, revision).await),
        (Err(e), None) => Err(e.into()),
    };
    let object = target.shown(read)?;
    Ok(match form {
        Form::Objects => Json(object).into_response(),
        Form::Metadata => Json(partial(&object.metadata)).into_response(),
        Form::Table(table) => Json(table.of(&object)).into_response(),
    })
}

/// GET on a collection: a list, or with `watch` a stream.
pub(super) async fn collection(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    let form = Form::of(&headers, &query)?;
    if query.flag("watch")? == Some(true) {
        return watch::start(api, target, &query, form, token_time_left(&headers)).await;
    }
    list::answer(api.store, target, &query, form).await
}

/// The revision at which a list would show this kind now.
pub(super) async fn current_revision(
    store: &dyn Store,
    kind: Kind,
) -> Result<Revision, StoreError> {
    Ok(store.list(kind, &ListOptions::paged(1)).await?.revision)
}

/// An error of a read from `revision` on: a store says `Unavailable` also for one of the future,
/// but a client should know.
pub(super) async fn explain(
    store: &dyn Store,
    kind: Kind,
    error: StoreError,
    revision: Revision,
) -> ApiError {
    if matches!(error, StoreError::Unavailable { .. })
        && let Ok(current) = current_revision(store, kind).await
        && revision > current
    {
        return ApiError::from_the_future(current);
    }
    error.into()
}
