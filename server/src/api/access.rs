//! Who asks: tokens, client certificates, users, and what somebody may do.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::{FromRequestParts, Path, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get};
use axum::{Extension, Json, Router};
use futures::{TryStreamExt, stream};
use ipledger_core::api::{Role, User};
use serde_json::{Value, json};
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::JoinError;

use super::body::ObjectBody;
use super::error::{ApiError, Reason};
use super::query::{Query, Run};
use super::turns::Subject;
use super::{ApiState, MAX_BODY_BYTES};
use crate::access::{
    Access, Account, Act, Caller, NewUser, NoUser, SignIn, TooMuch, Turn, UserReport, UsersReport,
    Written, fingerprint, is_active, is_issued, revoke, time_left,
};

/// Asked by those who watch over the server, which have no credentials.
const OPEN: [&str; 3] = ["/healthz", "/livez", "/readyz"];
const SIGNED_OUT: &str = "the token or certificate is not known here, has expired or was revoked";
/// Longer ones name nothing.
const LONGEST_PATH: usize = 512;
/// Users that the admin of some namespaces may have there.
const USERS_OF_AN_ADMIN: usize = 100;
/// A new user is known here within this time.
const KNOWN_WITHIN: Duration = Duration::from_secs(5);

/// What a request has written, for the audit log. An answer carries it where the path does not say it.
#[derive(Clone)]
pub(super) struct Wrote(pub(super) String);

/// An answer for which much of the ledger was read. Its turn lasts until the client has taken it.
#[derive(Clone)]
pub(super) struct LongAnswer(
    #[expect(unused, reason = "it is held")] Arc<Option<OwnedSemaphorePermit>>,
);

impl LongAnswer {
    pub(super) fn new(turn: Option<OwnedSemaphorePermit>) -> LongAnswer {
        LongAnswer(Arc::new(turn))
    }
}

/// Sends a large answer piece by piece. What keeps it from being too many at once is held until the client has taken the last
/// one.
fn piecewise(response: Response, turn: Turn) -> Response {
    let is_large = match response.body().size_hint().exact() {
        Some(bytes) => bytes > PIECE as u64,
        // A list of several pages. Watches have a limit of their own.
        None => response.extensions().get::<LongAnswer>().is_some(),
    };
    if !is_large {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let held = (turn, parts.extensions.remove::<LongAnswer>());
    let pieces = body.into_data_stream().map_ok(move |bytes| {
        let _ = &held;
        let starts = (0..bytes.len()).step_by(PIECE);
        // Copies, because a slice that waits in the connection would keep the whole in memory.
        stream::iter(starts.map(move |from| {
            Ok::<_, axum::Error>(bytes.slice(from..bytes.len().min(from + PIECE)).to_vec())
        }))
    });
    Response::from_parts(parts, Body::from_stream(pieces.try_flatten()))
}

/// So much of an answer is handed to the connection at once.
const PIECE: usize = 64 * 1024;

/// The other end of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    pub(crate) address: SocketAddr,
    /// The fingerprint of the certificate that it has shown.
    pub(crate) certificate: Option<String>,
}

pub(super) fn router() -> Router<ApiState> {
    Router::new()
        .route("/access/v1/users", get(users).post(create))
        .route("/access/v1/users/{name}", delete(end))
}

/// Finds out who asks, and lets nobody ask too much. Writes are noted.
pub(super) async fn sign_in(
    State(api): State<ApiState>,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(access) = api.access else {
        request.extensions_mut().insert(Caller::Anybody);
        return next.run(request).await;
    };
    let (method, uri) = (request.method().clone(), request.uri().clone());
    if OPEN.contains(&uri.path()) {
        return next.run(request).await;
    }
    let peer = request.extensions().get::<Peer>().cloned();
    let account = identify(&access, request.headers(), peer.as_ref()).await;
    let user = account
        .as_ref()
        .map_or("", |account| account.name())
        .to_owned();
    let admitted = admit(&access, account, &mut request).await;
    let answer = async move {
        match admitted {
            Ok(turn) => piecewise(next.run(request).await, turn),
            Err(refused) => refused.into_response(),
        }
    };
    let is_review = uri.path().starts_with("/apis/authorization.k8s.io/");
    if method == Method::GET || method == Method::HEAD || is_review {
        return answer.await;
    }
    // In a task of its own, so that the outcome is noted also if the client does not wait for it.
    let noted = tokio::spawn(async move {
        let response = answer.await;
        let wrote = response.extensions().get::<Wrote>();
        access.audit.add(&Written {
            user: &user,
            from: &peer.map_or_else(String::new, |peer| peer.address.to_string()),
            method: method.as_str(),
            path: &uri.path().chars().take(LONGEST_PATH).collect::<String>(),
            object: wrote.map_or("", |Wrote(what)| what),
            dry_run: response.extensions().get() == Some(&Run::Dry),
            code: response.status().as_u16(),
        });
        response
    });
    let failed = |e: JoinError| ApiError::internal(e.to_string()).into_response();
    noted.await.unwrap_or_else(failed)
}

/// Waits for the turn of a request, and tells it who asks.
async fn admit(
    access: &Access,
    account: Result<Arc<Account>, ApiError>,
    request: &mut Request,
) -> Result<Turn, ApiError> {
    let account = account?;
    let length = request.headers().get(header::CONTENT_LENGTH);
    let length = length.and_then(|length| length.to_str().ok()?.parse().ok());
    let is_chunked = request.headers().contains_key(header::TRANSFER_ENCODING);
    let length = length.unwrap_or(if is_chunked { MAX_BODY_BYTES as u64 } else { 0 });
    let turn = account.limits.request(length).await?;
    check_signed_in(access, &account)?;
    request.extensions_mut().insert(Caller::User(account));
    Ok(turn)
}

/// Refuses a user who was revoked, or has expired, since the head of the request. A client can make that take long.
pub(super) fn check_signed_in(access: &Access, account: &Account) -> Result<(), ApiError> {
    match access.users.still_counts(account) {
        true => Ok(()),
        false => Err(ApiError::new(Reason::Unauthorized, SIGNED_OUT)),
    }
}

async fn identify(
    access: &Access,
    headers: &HeaderMap,
    peer: Option<&Peer>,
) -> Result<Arc<Account>, ApiError> {
    if headers
        .keys()
        .any(|name| name.as_str().starts_with("impersonate-"))
    {
        let message = "nobody can act as somebody else here: leave the Impersonate headers out";
        return Err(ApiError::forbidden(message));
    }
    let refuse = |message: &str| Err(ApiError::new(Reason::Unauthorized, message));
    let shown = match headers.get(header::AUTHORIZATION) {
        Some(value) => {
            let (scheme, token) = value
                .to_str()
                .unwrap_or_default()
                .split_once(' ')
                .unwrap_or_default();
            if !scheme.eq_ignore_ascii_case("bearer") {
                return refuse("the Authorization header must be: Bearer TOKEN");
            }
            let token = token.trim();
            if let Some(issuer) = access.issuer.as_ref().filter(|_| is_issued(token)) {
                return match issuer.subject(token).await {
                    Ok(subject) => {
                        let account = access.users.with_subject(&subject);
                        let account = account.filter(|account| account.is_valid());
                        let unknown = format!("there is no user who is called {subject} elsewhere");
                        account.ok_or_else(|| ApiError::new(Reason::Unauthorized, unknown))
                    }
                    Err(reason) => refuse(&format!("the token does not count: {reason}")),
                };
            }
            Some(fingerprint(token.as_bytes()))
        }
        None => peer.and_then(|peer| peer.certificate.clone()),
    };
    let Some(shown) = shown else {
        return refuse(
            "sign in with a token or a client certificate; `ipledger --kubeconfig FILE` does, and an admin makes that \
             file with `ipledger user create`",
        );
    };
    match access.users.with_credential(&shown) {
        Some(account) if account.is_valid() => Ok(account),
        _ => refuse(SIGNED_OUT),
    }
}

/// For how long the token of a request counts, if it is one of an issuer. Ours end with their users.
pub(super) fn token_time_left(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    time_left(value.split_once(' ')?.1.trim())
}

impl From<TooMuch> for ApiError {
    fn from(too_much: TooMuch) -> ApiError {
        ApiError::too_many(match too_much {
            TooMuch::Requests => "you send more requests than one user may; send fewer at a time",
            TooMuch::Watches => "you have more watches open than one user may; close some",
        })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Caller, ApiError> {
        let caller = parts.extensions.get::<Caller>().cloned();
        caller.ok_or_else(|| ApiError::internal("nobody asked who this is"))
    }
}

/// What is said to somebody who may not do this. It is the same whether the object exists or not.
pub(super) fn forbidden(caller: &Caller, act: &Act<'_>) -> ApiError {
    let status = if act.status { "/status" } else { "" };
    let place = match act.namespace {
        Some(namespace) => format!(" in namespace {namespace}"),
        None if act.kind.namespaced() => " in all namespaces".to_owned(),
        None => String::new(),
    };
    let (who, what) = (caller.name(), act.kind.plural());
    let message = format!(
        "{who} may not {} {what}{status}{place}; an admin of the ledger decides who may",
        act.verb.name()
    );
    ApiError::forbidden(message)
}

fn managers_only(caller: &Caller) -> Result<(), ApiError> {
    match caller.bounds() {
        Some(user) if user.role != Role::Admin => {
            Err(ApiError::forbidden("only admins see and make users"))
        }
        _ => Ok(()),
    }
}

fn access(api: &ApiState) -> Result<&Access, ApiError> {
    let message = "this server was started with --insecure-dev and has no users";
    let missing = || ApiError::new(Reason::NotFound, message);
    api.access.as_deref().ok_or_else(missing)
}

/// The users whom the caller could have made. Others are not shown to him.
fn managed(access: &Access, caller: &Caller) -> Vec<Arc<User>> {
    let mut users = access.users.all();
    users.retain(|user| caller.may_give(user.spec.role, &user.spec.namespaces, &user.spec.classes));
    users
}

async fn users(State(api): State<ApiState>, caller: Caller) -> Result<Json<UsersReport>, ApiError> {
    managers_only(&caller)?;
    let users = managed(access(&api)?, &caller);
    let users = users.iter().map(|user| UserReport::from(&**user)).collect();
    Ok(Json(UsersReport { users }))
}

async fn create(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
    body: ObjectBody,
) -> Result<(StatusCode, Extension<Wrote>, Json<SignIn>), ApiError> {
    managers_only(&caller)?;
    query.must_be_real()?;
    let access = access(&api)?;
    let new: NewUser = body.read()?;
    if let Some(mistake) = new.mistake() {
        return Err(ApiError::bad_request(mistake));
    }
    if !caller.may_give(new.role, &new.namespaces, &new.classes) {
        let message = "nobody can give others more than he may do himself: a role, namespaces or classes are too many";
        return Err(ApiError::forbidden(message));
    }
    let _turn = api.turns.of(Subject::Users).await;
    if caller.bounds().is_some() {
        if !new.subject.is_empty() {
            let message = "only an admin of everything says who somebody is at the OpenID issuer";
            return Err(ApiError::forbidden(message));
        }
        if managed(access, &caller).len() >= USERS_OF_AN_ADMIN {
            let message =
                format!("there are {USERS_OF_AN_ADMIN} users already whom you manage; revoke some");
            return Err(ApiError::forbidden(message));
        }
    }
    let (record, sign_in) = match access.create(&*api.store, &caller, &new).await {
        Ok(made) => made,
        Err(NoUser::Store(e)) => return Err(e.into()),
        Err(e @ (NoUser::Exists(_) | NoUser::Called(_))) => {
            return Err(ApiError::new(Reason::AlreadyExists, e.to_string()));
        }
        Err(e @ NoUser::NoIssuer) => return Err(ApiError::bad_request(e.to_string())),
        Err(e) => return Err(ApiError::internal(e.to_string())),
    };
    let revision = record.revision().unwrap_or_default();
    within(|| access.users.have_reached(revision)).await;
    let wrote = Wrote(record.key().to_string());
    Ok((StatusCode::CREATED, Extension(wrote), Json(sign_in)))
}

async fn end(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
    Path(name): Path<String>,
) -> Result<Json<Value>, ApiError> {
    managers_only(&caller)?;
    query.must_be_real()?;
    let access = access(&api)?;
    let missing = || {
        ApiError::new(
            Reason::NotFound,
            format!("there is no user {name} who can sign in"),
        )
    };
    let users = managed(access, &caller);
    let user = users.iter().find(|user| user.metadata.name == name);
    let uid = user.ok_or_else(missing)?.uid();
    revoke(&*api.store, &name, uid).await?.ok_or_else(missing)?;
    let is_still_in = |user: &Arc<User>| user.uid() == uid && is_active(user);
    within(|| !access.users.all().iter().any(is_still_in)).await;
    Ok(Json(json!({"revoked": name})))
}

/// Waits until this server has observed what was written. Others do a moment later.
async fn within(known: impl Fn() -> bool) {
    let observed = async {
        while !known() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    };
    let _ = tokio::time::timeout(KNOWN_WITHIN, observed).await;
}

#[cfg(test)]
mod tests;
