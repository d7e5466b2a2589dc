//! Probes and metrics.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Extension, Router};

use super::ApiState;
use super::error::ApiError;
use crate::access::Caller;

pub(super) fn router() -> Router<ApiState> {
    Router::new()
        .route("/healthz", get(async || "ok"))
        .route("/livez", get(async || "ok"))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics))
}

/// Ready means: what the server answers is up to date and what it is asked for gets done.
async fn ready(State(api): State<ApiState>) -> Result<&'static str, (StatusCode, String)> {
    (api.ready)().map(|()| "ok").map_err(|reason| {
        (
            StatusCode::SERVICE_UNAVAILABLE,
            format!("not ready: {reason}\n"),
        )
    })
}

/// They name classes and pools. A controller has no users, and tells them everybody who reaches it.
async fn metrics(
    State(api): State<ApiState>,
    caller: Option<Extension<Caller>>,
) -> Result<impl IntoResponse, ApiError> {
    if caller.is_some_and(|Extension(caller)| !caller.sees_all()) {
        let message = "metrics are for those who see all namespaces: `ipledger user create NAME --role viewer --everywhere`";
        return Err(ApiError::forbidden(message));
    }
    let content_type = "text/plain; version=0.0.4; charset=utf-8";
    Ok(([(header::CONTENT_TYPE, content_type)], (api.metrics)()))
}
