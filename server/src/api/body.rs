//! Request bodies: by content type, bounded in size, depth and time.

use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use ipledger_core::api::Kind;
use json_patch::PatchOperation;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use serde_saphyr::budget::BudgetBreach as Breach;
use serde_saphyr::{Error as YamlError, UserMessageFormatter};

use super::access::check_signed_in;
use super::error::{ApiError, Reason};
use super::json;
use super::protobuf;
use super::{ApiState, MAX_BODY_BYTES};
use crate::access::Caller;
use crate::connections::ARRIVAL_AT_STOP;

/// A body that takes longer to arrive is given up.
const ARRIVAL: Duration = Duration::from_secs(30);
/// Reading a larger body takes longer than others should wait.
const LARGE: usize = 32 * 1024;
/// Lists and objects within each other, in a body.
pub(super) const MAX_DEPTH: usize = 64;
/// How both parsers begin what they say about a body that is far deeper.
const TOO_DEEP: &str = "recursion limit exceeded";
/// Lists, objects and texts of a YAML body.
const MAX_NODES: usize = 25_000;
/// Nodes that the aliases of a YAML body may add.
const MAX_ALIASED: usize = 10_000;
/// Text that they may add.
const MAX_ALIASED_BYTES: usize = 256 * 1024;

/// Content types of an object. A browser sends none of them without asking first. The last is only for what
/// [`protobuf`] reads.
const OBJECT_TYPES: [MediaType; 3] = [MediaType::Json, MediaType::Yaml, MediaType::Protobuf];

/// Content types of a patch. The first is only for kinds that Kubernetes itself owns.
const PATCH_TYPES: [MediaType; 4] = [
    MediaType::StrategicPatch,
    MediaType::MergePatch,
    MediaType::JsonPatch,
    MediaType::ApplyPatch,
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MediaType {
    Json,
    Yaml,
    MergePatch,
    StrategicPatch,
    JsonPatch,
    ApplyPatch,
    Protobuf,
}

impl MediaType {
    fn as_str(self) -> &'static str {
        match self {
            MediaType::Json => "application/json",
            MediaType::Yaml => "application/yaml",
            MediaType::MergePatch => "application/merge-patch+json",
            MediaType::StrategicPatch => "application/strategic-merge-patch+json",
            MediaType::ApplyPatch => "application/apply-patch+yaml",
            MediaType::Protobuf => "application/vnd.kubernetes.protobuf",
            MediaType::JsonPatch => "application/json-patch+json",
        }
    }
}

/// An object (or options) as JSON or YAML; `None` for an empty body.
#[derive(Debug)]
pub(super) struct ObjectBody(pub(super) Option<Value>);

/// What is to be changed in an object.
#[derive(Debug)]
pub(super) enum PatchBody {
    /// What one manager of fields wants them to be.
    Apply(Value),
    Change(Change),
}

/// A patch that says what is to become different.
#[derive(Debug)]
pub(super) enum Change {
    /// A JSON merge patch (RFC 7386).
    Merge(Value),
    /// One that knows which lists of Kubernetes are merged.
    Strategic(Value),
    /// The steps of a JSON patch (RFC 6902).
    Steps(Vec<PatchOperation>),
}

impl ObjectBody {
    /// The body of a request that cannot be without.
    pub(super) fn required(self) -> Result<Value, ApiError> {
        self.0
            .ok_or_else(|| ApiError::bad_request("the request has no body; send the object"))
    }

    /// The same, deserialized: a request to one of our own paths.
    pub(super) fn read<T: DeserializeOwned>(self) -> Result<T, ApiError> {
        serde_json::from_value(self.required()?)
            .map_err(|e| ApiError::bad_request(format!("the request cannot be read: {e}")))
    }
}

impl FromRequest<ApiState> for ObjectBody {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &ApiState) -> Result<ObjectBody, ApiError> {
        let headers = object_headers(&request, state);
        let types = match (request.method(), request.extensions().get::<Kind>()) {
            (&Method::POST, Some(Kind::Namespace)) => &OBJECT_TYPES[..],
            _ => &OBJECT_TYPES[..2],
        };
        let bytes = receive(request, state).await?;
        if bytes.is_empty() {
            return Ok(ObjectBody(None));
        }
        let parse = match media_type(&headers, types)? {
            MediaType::Protobuf => protobuf::namespace,
            MediaType::Yaml => yaml,
            _ => json,
        };
        Ok(ObjectBody(Some(parsed(bytes, parse).await?)))
    }
}

/// A question about rights, which kubectl asks in a form of its own.
pub(super) struct ReviewBody(pub(super) Value);

impl FromRequest<ApiState> for ReviewBody {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &ApiState) -> Result<ReviewBody, ApiError> {
        let parse = match media_type(&object_headers(&request, state), &OBJECT_TYPES)? {
            MediaType::Protobuf => protobuf::review,
            MediaType::Yaml => yaml,
            _ => json,
        };
        let review = parsed(receive(request, state).await?, parse).await?;
        match review.is_object() {
            true => Ok(ReviewBody(review)),
            false => Err(ApiError::bad_request("a review must be an object")),
        }
    }
}

impl FromRequest<ApiState> for PatchBody {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &ApiState) -> Result<PatchBody, ApiError> {
        let kind = request.extensions().get::<Kind>();
        let is_of_kubernetes = kind.is_some_and(|kind| kind.is_built_in());
        // As for every kind that a definition adds to Kubernetes: nobody knows how its lists are merged.
        let types: &[MediaType] = match is_of_kubernetes {
            true => &PATCH_TYPES,
            false => &PATCH_TYPES[1..],
        };
        let form = media_type(request.headers(), types)?;
        let parse = match form {
            MediaType::ApplyPatch => json_or_yaml,
            _ => json,
        };
        let patch = parsed(receive(request, state).await?, parse).await?;
        if form == MediaType::JsonPatch {
            let steps = Vec::deserialize(patch).map_err(|e| {
                ApiError::bad_request(format!("the body is not a JSON patch (RFC 6902): {e}"))
            })?;
            return Ok(PatchBody::Change(Change::Steps(steps)));
        }
        if !patch.is_object() {
            return Err(ApiError::bad_request(
                "a merge patch of an object must be a JSON object",
            ));
        }
        Ok(match form {
            MediaType::ApplyPatch => PatchBody::Apply(patch),
            MediaType::StrategicPatch => PatchBody::Change(Change::Strategic(patch)),
            _ => PatchBody::Change(Change::Merge(patch)),
        })
    }
}

/// The request with a changed body. One that cannot be read stays as it is, for the handler to refuse.
pub(super) async fn rewritten(
    request: Request,
    state: &ApiState,
    change: fn(&mut Value),
) -> Result<Request, ApiError> {
    let (parts, body) = request.into_parts();
    let mut bytes = receive(Request::from_parts(parts.clone(), body), state).await?;
    if !bytes.is_empty()
        && let Ok(mut value) = parsed(bytes.clone(), json_or_yaml).await
    {
        change(&mut value);
        bytes = value.to_string().into();
    }
    Ok(Request::from_parts(parts, bytes.into()))
}

/// As in Kubernetes, an object without a content type is JSON: the Python client names none. A web page can send such a body,
/// too, so that this holds only where callers sign in.
fn object_headers(request: &Request, state: &ApiState) -> HeaderMap {
    let mut headers = request.headers().clone();
    if state.access.is_some() {
        headers
            .entry(header::CONTENT_TYPE)
            .or_insert(HeaderValue::from_static(MediaType::Json.as_str()));
    }
    headers
}

fn media_type(headers: &HeaderMap, accepted: &[MediaType]) -> Result<MediaType, ApiError> {
    let refuse = |what: String| {
        let accepted: Vec<&str> = accepted.iter().map(|m| m.as_str()).collect();
        let message = format!("{what}; accepted are: {}", accepted.join(", "));
        ApiError::new(Reason::UnsupportedMediaType, message)
    };
    if let Some(encoding) = headers.get(header::CONTENT_ENCODING)
        && encoding != "identity"
    {
        return Err(refuse(
            "bodies with a Content-Encoding are not read".to_owned(),
        ));
    }
    let text = headers
        .get(header::CONTENT_TYPE)
        .and_then(|v| v.to_str().ok())
        .unwrap_or_default();
    let essence = text.split(';').next().unwrap_or_default().trim();
    accepted
        .iter()
        .copied()
        .find(|m| m.as_str().eq_ignore_ascii_case(essence))
        .ok_or_else(|| refuse(format!("the Content-Type {essence:?} is not read here")))
}

async fn receive(request: Request, state: &ApiState) -> Result<Bytes, ApiError> {
    let stop = async {
        state.clone().stopped().await;
        tokio::time::sleep(ARRIVAL_AT_STOP).await;
    };
    let caller = request.extensions().get::<Caller>().cloned();
    let body = tokio::select! {
        biased;
        body = Bytes::from_request(request, state) => body,
        () = tokio::time::sleep(ARRIVAL) => {
            let message = format!(
                "the body did not arrive within {} s; send the request again",
                ARRIVAL.as_secs()
            );
            return Err(ApiError::new(Reason::RequestTimeout, message));
        }
        () = stop => return Err(ApiError::stopping()),
    };
    if let (Some(access), Some(Caller::User(account))) = (&state.access, caller) {
        check_signed_in(access, &account)?;
    }
    body.map_err(|rejection| {
        if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE {
            let message = format!("the body has more than {MAX_BODY_BYTES} bytes");
            return ApiError::new(Reason::RequestEntityTooLarge, message);
        }
        ApiError::bad_request(rejection.body_text())
    })
}

/// Reads a body. A large one is read by a thread of its own, so that others are answered meanwhile.
async fn parsed(
    bytes: Bytes,
    parse: fn(&[u8]) -> Result<Value, ApiError>,
) -> Result<Value, ApiError> {
    if bytes.len() < LARGE {
        return parse(&bytes);
    }
    let parsed = tokio::task::spawn_blocking(move || parse(&bytes)).await;
    parsed.map_err(|e| ApiError::internal(e.to_string()))?
}

fn json(bytes: &[u8]) -> Result<Value, ApiError> {
    let value = json::read(bytes).map_err(|e| {
        let text = e.to_string();
        if text.starts_with(TOO_DEEP) {
            return too_deep();
        }
        if text.starts_with(json::TOO_MUCH) {
            return ApiError::bad_request(format!("the JSON body has {text}; send less"));
        }
        if text.starts_with(json::TWICE) {
            return ApiError::bad_request(format!("the JSON body has {text}"));
        }
        ApiError::bad_request(format!("the body is not JSON that can be read: {text}"))
    })?;
    bounded(value)
}

/// Clients send JSON where the content type says YAML, and the JSON parser is much faster.
fn json_or_yaml(bytes: &[u8]) -> Result<Value, ApiError> {
    json(bytes).or_else(|_| yaml(bytes))
}

fn yaml(bytes: &[u8]) -> Result<Value, ApiError> {
    let options = serde_saphyr::options! {
        with_snippet: false,
        strict_booleans: true,
        reject_unsupported_tags: true,
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            max_nodes: MAX_NODES,
            max_total_scalar_bytes: bytes.len() + MAX_ALIASED_BYTES,
        },
        alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: MAX_ALIASED },
    };
    let value =
        serde_saphyr::from_slice_with_options(bytes, options).map_err(|e| yaml_error(&e))?;
    bounded(value)
}

/// The parser's errors speak to who calls it; these speak to who wrote the body.
fn yaml_error(error: &YamlError) -> ApiError {
    let error = error.without_snippet();
    let line = error.location().map(|at| at.line()).filter(|n| *n > 0);
    let at = line.map_or_else(String::new, |n| format!(" (line {n})"));
    let bad = |text: String| ApiError::bad_request(format!("the YAML body {text}{at}"));
    match error {
        YamlError::AliasError { error, .. } => yaml_error(error),
        YamlError::MultipleDocuments { .. } => {
            bad("has several documents; send one object a request".to_owned())
        }
        YamlError::Budget {
            breach: Breach::Depth { .. },
            ..
        } => too_deep(),
        YamlError::Budget {
            breach:
                Breach::Aliases { .. }
                | Breach::Anchors { .. }
                | Breach::ScalarBytes { .. }
                | Breach::AliasAnchorRatio { .. }
                | Breach::MergeKeys { .. }
                | Breach::RecordedAnchorEvents { .. }
                | Breach::RecordedAnchorBytes { .. },
            ..
        }
        | YamlError::AliasReplayCounterOverflow { .. }
        | YamlError::AliasReplayLimitExceeded { .. }
        | YamlError::AliasExpansionLimitExceeded { .. }
        | YamlError::AliasReplayStackDepthExceeded { .. } => {
            bad("uses too many anchors and aliases; write the values out".to_owned())
        }
        YamlError::RecursiveReferencesRequireWeakTypes { .. } => {
            bad("has an alias within its own anchor; write the value out".to_owned())
        }
        YamlError::Budget {
            breach: Breach::SequenceUnbalanced,
            ..
        } => bad("closes a bracket that it has not opened".to_owned()),
        YamlError::Budget { .. } => bad("has too many fields and items; send less".to_owned()),
        YamlError::DuplicateMappingKey { key: Some(key), .. } => bad(format!(
            "has the field {key:?} twice in one mapping; remove one of them"
        )),
        YamlError::InvalidUtf8Input => bad("is not UTF-8 text".to_owned()),
        YamlError::Eof { .. } => bad("ends too early".to_owned()),
        other => {
            let text = other.render_with_formatter(&UserMessageFormatter);
            if text.starts_with(TOO_DEEP) {
                return too_deep();
            }
            ApiError::bad_request(format!("the body is not YAML that can be read: {text}"))
        }
    }
}

/// What is stored must be readable again where it stands in lists and events, by parsers that
/// bound the depth too; so both forms of a body have one limit well below theirs.
fn bounded(value: Value) -> Result<Value, ApiError> {
    if depth(&value) > MAX_DEPTH {
        return Err(too_deep());
    }
    Ok(value)
}

/// Lists and objects within each other. The parsers have bounded the recursion already.
pub(super) fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

pub(super) fn too_deep() -> ApiError {
    ApiError::bad_request(format!(
        "the body has more than {MAX_DEPTH} lists and objects within each other; make it flatter"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn yaml_is_read_as_the_json_it_stands_for() {
        let text = b"a: &x {b: [1, 2.5, true, yes, null, '7']}\nc: *x\n";
        let inner = json!({"b": [1, 2.5, true, "yes", null, "7"]});
        assert_eq!(yaml(text).unwrap(), json!({"a": inner, "c": inner}));
    }

    #[test]
    fn bodies_that_grow_or_nest_without_bound_are_refused() {
        let mut laughs = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
        for i in 1..9 {
            let last = format!("*a{}", i - 1);
            laughs.push_str(&format!("a{i}: &a{i} [{}]\n", vec![last; 10].join(", ")));
        }
        assert!(yaml(laughs.as_bytes()).is_err());
        assert!(yaml("[".repeat(100_000).as_bytes()).is_err());
        assert!(yaml(b"a: 1\na: 2\n").is_err());
        assert!(yaml(b"a: 1\n---\nb: 2\n").is_err());
        assert!(json("[".repeat(100_000).as_bytes()).is_err());
        assert!(json(&"{\"a\":".repeat(100_000).into_bytes()).is_err());
        assert!(json(b"{} {}").is_err());
        assert!(json(b"\xff").is_err());
        assert!(yaml(b"\xff\xfe").is_err());
    }

    #[test]
    fn the_line_of_a_mistake_is_named() {
        let e = yaml(b"a: 1\nb: [\n").unwrap_err().to_status();
        assert!(e["message"].as_str().unwrap().contains("line"), "{e}");
        let e = json(b"{\n\"a\": }").unwrap_err().to_status();
        assert!(e["message"].as_str().unwrap().contains("line 2"), "{e}");
    }

    #[test]
    fn only_the_types_that_are_accepted_are_read() {
        let with = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::CONTENT_TYPE, text.parse().unwrap());
            media_type(&headers, &OBJECT_TYPES)
        };
        assert_eq!(with("application/json").unwrap(), MediaType::Json);
        assert_eq!(
            with("Application/JSON; charset=utf-8").unwrap(),
            MediaType::Json
        );
        assert_eq!(with("application/yaml").unwrap(), MediaType::Yaml);
        for other in [
            "text/plain",
            "application/x-www-form-urlencoded",
            "application/jsonx",
            "",
        ] {
            assert_eq!(
                with(other).unwrap_err().reason,
                Reason::UnsupportedMediaType,
                "{other}"
            );
        }
        assert!(media_type(&HeaderMap::new(), &OBJECT_TYPES).is_err());
        let mut packed = HeaderMap::new();
        packed.insert(header::CONTENT_TYPE, "application/json".parse().unwrap());
        packed.insert(header::CONTENT_ENCODING, "gzip".parse().unwrap());
        assert!(media_type(&packed, &OBJECT_TYPES).is_err());
    }
}
