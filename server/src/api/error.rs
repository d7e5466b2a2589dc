//! Errors as Kubernetes `Status` objects.

use axum::Json;
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use ipledger_core::api::{Key, Kind};
use ipledger_core::store::{FieldError, SelectorError, StoreError};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::managers::Conflict;

/// Seconds after which a client may try again what was not available.
const RETRY_AFTER: u64 = 1;
/// The detail of a `Status` that says so.
const RETRY_DETAIL: &str = "retryAfterSeconds";

/// Why a request failed, in the words of Kubernetes (which has none for a request that does not
/// arrive: `RequestTimeout` is ours).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum Reason {
    BadRequest,
    Unauthorized,
    Forbidden,
    NotFound,
    MethodNotAllowed,
    AlreadyExists,
    Conflict,
    Expired,
    RequestEntityTooLarge,
    UnsupportedMediaType,
    Invalid,
    InternalError,
    ServiceUnavailable,
    Timeout,
    RequestTimeout,
    InsufficientStorage,
    TooManyRequests,
}

impl Reason {
    fn code(self) -> StatusCode {
        match self {
            Reason::BadRequest => StatusCode::BAD_REQUEST,
            Reason::Unauthorized => StatusCode::UNAUTHORIZED,
            Reason::Forbidden => StatusCode::FORBIDDEN,
            Reason::NotFound => StatusCode::NOT_FOUND,
            Reason::MethodNotAllowed => StatusCode::METHOD_NOT_ALLOWED,
            Reason::AlreadyExists | Reason::Conflict => StatusCode::CONFLICT,
            Reason::Expired => StatusCode::GONE,
            Reason::RequestEntityTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            Reason::UnsupportedMediaType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            Reason::Invalid => StatusCode::UNPROCESSABLE_ENTITY,
            Reason::InternalError => StatusCode::INTERNAL_SERVER_ERROR,
            Reason::ServiceUnavailable => StatusCode::SERVICE_UNAVAILABLE,
            Reason::Timeout => StatusCode::GATEWAY_TIMEOUT,
            Reason::RequestTimeout => StatusCode::REQUEST_TIMEOUT,
            Reason::InsufficientStorage => StatusCode::INSUFFICIENT_STORAGE,
            Reason::TooManyRequests => StatusCode::TOO_MANY_REQUESTS,
        }
    }
}

/// A refusal or failure, as it is answered.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ApiError {
    pub(super) reason: Reason,
    message: String,
    details: Map<String, Value>,
    /// Another writer came between the read and the write; on a newer state the write may succeed.
    pub(super) is_race: bool,
}

impl ApiError {
    pub(super) fn new(reason: Reason, message: impl Into<String>) -> ApiError {
        ApiError {
            reason,
            message: message.into(),
            details: Map::new(),
            is_race: false,
        }
    }

    pub(super) fn bad_request(message: impl Into<String>) -> ApiError {
        ApiError::new(Reason::BadRequest, message)
    }

    /// 403: the caller may not do this.
    pub(super) fn forbidden(message: impl Into<String>) -> ApiError {
        ApiError::new(Reason::Forbidden, message)
    }

    /// 500: a fault of the server.
    pub(super) fn internal(message: impl Into<String>) -> ApiError {
        ApiError::new(Reason::InternalError, message)
    }

    /// The object is refused for what its fields say.
    pub(super) fn invalid(key: &Key, errors: Vec<FieldError>) -> ApiError {
        StoreError::Invalid {
            key: key.clone(),
            errors,
        }
        .into()
    }

    /// The object is refused because it cannot even be read, for these fields.
    pub(super) fn unreadable(key: &Key, errors: &[FieldError]) -> ApiError {
        let kind = key.kind.name();
        let message = format!(
            "{} {:?} cannot be read: {}",
            in_group(kind, key),
            key.name,
            all_of(errors)
        );
        ApiError::bad_request(message)
            .about(key, kind)
            .with_causes(errors)
    }

    /// The server stops and reads no further.
    pub(super) fn stopping() -> ApiError {
        let message = "the server stops and does not wait for the rest of the body; nothing was \
                       written, send the request again";
        ApiError::new(Reason::ServiceUnavailable, message).retry()
    }

    /// One user asks too much.
    pub(super) fn too_many(message: &str) -> ApiError {
        ApiError::new(Reason::TooManyRequests, message).retry()
    }

    /// A revision that the store has not reached.
    pub(super) fn from_the_future(current: impl std::fmt::Display) -> ApiError {
        let message = format!("Too large resource version: the store is at {current}");
        let causes = json!([{"reason": "ResourceVersionTooLarge", "message": message}]);
        let error = ApiError::new(Reason::Timeout, message).retry();
        error.with("causes", causes)
    }

    /// Names the fields that are to blame.
    pub(super) fn with_causes(self, errors: &[FieldError]) -> ApiError {
        let cause = |e: &FieldError| json!({"reason": "FieldValueInvalid", "message": e.message, "field": e.field});
        self.with("causes", Value::from_iter(errors.iter().map(cause)))
    }

    /// Others have set fields that an apply wants to be different.
    pub(super) fn apply_conflict(conflicts: &[Conflict]) -> ApiError {
        let with = |conflict: &Conflict| format!("conflict with {:?}", conflict.manager);
        let all: Vec<String> = conflicts
            .iter()
            .map(|conflict| format!("{}: {}", with(conflict), conflict.field))
            .collect();
        let message = format!(
            "Apply failed with {} conflict{}: {}; leave these fields out, or take them with force=true",
            all.len(),
            if all.len() == 1 { "" } else { "s" },
            all.join("; ")
        );
        let causes = conflicts.iter().map(|conflict| {
            json!({"reason": "FieldManagerConflict",
            "message": with(conflict), "field": conflict.field})
        });
        ApiError::new(Reason::Conflict, message).with("causes", Value::from_iter(causes))
    }

    fn about(self, key: &Key, kind: &str) -> ApiError {
        self.with("name", key.name.as_str())
            .with("group", key.kind.group())
            .with("kind", kind)
    }

    /// Only where nothing was written: clients repeat any request that is answered with it.
    fn retry(self) -> ApiError {
        self.with(RETRY_DETAIL, RETRY_AFTER)
    }

    fn with(mut self, detail: &str, value: impl Into<Value>) -> ApiError {
        self.details.insert(detail.to_owned(), value.into());
        self
    }

    /// The `Status` object.
    pub(super) fn to_status(&self) -> Value {
        let mut status = json!({
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
            "message": self.message, "reason": self.reason,
            "code": self.reason.code().as_u16(),
        });
        if !self.details.is_empty() {
            status["details"] = self.details.clone().into();
        }
        status
    }
}

/// The one place that says what an error of the store is to a client.
impl From<StoreError> for ApiError {
    fn from(e: StoreError) -> ApiError {
        let text = e.to_string();
        let about = |reason, key: &Key, message: String| {
            ApiError::new(reason, message).about(key, key.kind.plural())
        };
        let is_race = matches!(
            e,
            StoreError::Conflict { .. } | StoreError::AlreadyExists { .. }
        );
        let error = match e {
            StoreError::NotFound { key } => about(
                Reason::NotFound,
                &key,
                format!("{} not found", resource(&key)),
            ),
            StoreError::AlreadyExists { key, uid, .. } => {
                let message = format!("{} already exists", resource(&key));
                about(Reason::AlreadyExists, &key, message).with("uid", uid)
            }
            StoreError::Conflict { key } => {
                let message = format!(
                    "Operation cannot be fulfilled on {}: the object has been modified; please \
                     apply your changes to the latest version and try again",
                    resource(&key)
                );
                about(Reason::Conflict, &key, message)
            }
            StoreError::PreconditionFailed { key, reason } => {
                let message = format!(
                    "Operation cannot be fulfilled on {}: Precondition failed: {reason}",
                    resource(&key)
                );
                about(Reason::Conflict, &key, message)
            }
            StoreError::Expired { .. } => ApiError::new(Reason::Expired, text),
            StoreError::Invalid { key, errors } => {
                let all = all_of(&errors);
                let kind = key.kind.name();
                let message = format!("{} {:?} is invalid: {all}", in_group(kind, &key), key.name);
                ApiError::new(Reason::Invalid, message)
                    .about(&key, kind)
                    .with_causes(&errors)
            }
            StoreError::BadRequest { .. } => ApiError::bad_request(text),
            StoreError::TooLarge { key, .. } => about(Reason::RequestEntityTooLarge, &key, text),
            StoreError::Forbidden { key, reason } => {
                let message = format!("{} is forbidden: {reason}", resource(&key));
                about(Reason::Forbidden, &key, message)
            }
            StoreError::Unavailable { .. } | StoreError::TooSlow { .. } => {
                ApiError::new(Reason::ServiceUnavailable, text).retry()
            }
            StoreError::OutcomeUnknown { key, .. } => about(Reason::Timeout, &key, text),
            StoreError::Corrupt { key, .. } => about(Reason::InternalError, &key, text),
            // `StoreError` may grow; what is not known here is never taken for a success.
            _ => ApiError::internal(text),
        };
        ApiError { is_race, ..error }
    }
}

/// `spec.a: x`, or `[spec.a: x, spec.b: y]`.
pub(super) fn all_of(errors: &[FieldError]) -> String {
    let all: Vec<String> = errors.iter().map(ToString::to_string).collect();
    match all.as_slice() {
        [one] => one.clone(),
        many => format!("[{}]", many.join(", ")),
    }
}

/// `ipaddressclaims.local.sdn.cozystack.io "web"`.
fn resource(key: &Key) -> String {
    format!("{} {:?}", in_group(key.kind.plural(), key), key.name)
}

/// A word for a kind with the group behind it, if there is one.
fn in_group(word: &str, key: &Key) -> String {
    match key.kind.group() {
        "" => word.to_owned(),
        group => format!("{word}.{group}"),
    }
}

impl From<SelectorError> for ApiError {
    fn from(e: SelectorError) -> ApiError {
        ApiError::bad_request(e.to_string())
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        if self.reason == Reason::InternalError {
            tracing::error!(message = %self.message, "a request failed");
        }
        let mut response = (self.reason.code(), Json(self.to_status())).into_response();
        let headers = response.headers_mut();
        if matches!(self.reason, Reason::TooManyRequests | Reason::Unauthorized) {
            // What else comes on this connection is not worth its memory.
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        if self.reason == Reason::Unauthorized {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if self.details.contains_key(RETRY_DETAIL) {
            headers.insert(header::RETRY_AFTER, RETRY_AFTER.into());
        }
        response
    }
}

/// The answer for a path that does not exist.
pub(super) async fn no_such_path(uri: Uri) -> ApiError {
    let groups = Kind::OFFERED.map(Kind::api_version);
    let known = groups.first().map_or("", String::as_str);
    ApiError::new(
        Reason::NotFound,
        format!(
            "the server could not find the requested resource ({}); see /apis/{known} for what is \
             here",
            uri.path()
        ),
    )
}

/// The answer for a method that a path does not have.
pub(super) async fn no_such_method(method: Method, uri: Uri) -> ApiError {
    ApiError::new(
        Reason::MethodNotAllowed,
        format!(
            "the server does not allow this method on the requested resource ({method} {})",
            uri.path()
        ),
    )
}

#[cfg(test)]
mod tests;
