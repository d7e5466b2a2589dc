//! `events.k8s.io/v1`: the events of `v1` under other field names. As in Kubernetes they are stored once, and requests and
//! answers are translated.

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::http::Uri;
use axum::middleware::Next;
use axum::response::Response;
use futures::TryStreamExt;
use serde_json::Value;

use super::error::ApiError;
use super::query::Query;
use super::{ApiState, body};

pub(super) const GROUP: &str = "events.k8s.io";
pub(super) const API_VERSION: &str = "events.k8s.io/v1";

/// Each pair has the word of `v1` first.
const VERSIONS: [&str; 2] = ["v1", API_VERSION];
const FIELDS: [[&str; 2]; 7] = [
    ["involvedObject", "regarding"],
    ["message", "note"],
    ["reportingComponent", "reportingController"],
    ["source", "deprecatedSource"],
    ["firstTimestamp", "deprecatedFirstTimestamp"],
    ["lastTimestamp", "deprecatedLastTimestamp"],
    ["count", "deprecatedCount"],
];

/// Orders a pair as `[from, to]`.
type Direction = fn([&'static str; 2]) -> [&'static str; 2];
const INWARDS: Direction = |[stored, shown]| [shown, stored];
const OUTWARDS: Direction = |pair| pair;

pub(super) async fn translate(
    State(api): State<ApiState>,
    query: Query,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let mut request = body::rewritten(request, &api, translate_body).await?;
    if let Some(uri) = translate_selector(request.uri()) {
        *request.uri_mut() = uri;
    }
    let is_watch = query.flag("watch")? == Some(true);
    let (mut parts, answer) = next.run(request).await.into_parts();
    parts.headers.remove(axum::http::header::CONTENT_LENGTH);
    let answer = if is_watch {
        // Each piece of a watch has whole lines.
        Body::from_stream(answer.into_data_stream().map_ok(translate_lines))
    } else {
        // Events are bounded in number and size.
        let whole = to_bytes(answer, usize::MAX).await;
        let whole = whole.map_err(|e| ApiError::internal(e.to_string()))?;
        Body::from(translate_lines(whole))
    };
    Ok(Response::from_parts(parts, answer))
}

/// Makes the schema of an event of `v1` that of this group.
pub(super) fn translate_schema(schema: &mut Value) {
    rename(&mut schema["properties"], OUTWARDS);
    schema["required"] = ["regarding"].into();
}

fn translate_selector(uri: &Uri) -> Option<Uri> {
    let translated = |parameter: &str| match parameter.starts_with("fieldSelector=") {
        true => ["fieldSelector=", ",", "%2C", "%2c"].iter().fold(
            parameter.to_owned(),
            |text, before| {
                text.replace(
                    &format!("{before}regarding."),
                    &format!("{before}involvedObject."),
                )
            },
        ),
        false => parameter.to_owned(),
    };
    let parameters: Vec<String> = uri.query()?.split('&').map(translated).collect();
    format!("{}?{}", uri.path(), parameters.join("&"))
        .parse()
        .ok()
}

/// An event, a part of one, or the steps of a JSON patch.
fn translate_body(body: &mut Value) {
    rename(body, INWARDS);
    for step in body.as_array_mut().into_iter().flatten() {
        for pointer in ["path", "from"] {
            if let Some(Value::String(path)) = step.get_mut(pointer)
                && let Some([stored, shown]) = FIELDS
                    .iter()
                    .find(|[_, shown]| path.split('/').nth(1) == Some(shown))
            {
                *path = path.replacen(shown, stored, 1);
            }
        }
    }
}

fn translate_lines(lines: Bytes) -> String {
    let values = serde_json::Deserializer::from_slice(&lines).into_iter::<Value>();
    let translated = values.map_while(Result::ok).map(|mut value| {
        translate_answer(&mut value);
        format!("{value}\n")
    });
    translated.collect()
}

/// Translates the events in a list, a table or a line of a watch. A `Status` keeps its `message`.
fn translate_answer(answer: &mut Value) {
    if answer["kind"] == "Event" {
        return rename(answer, OUTWARDS);
    }
    if answer["kind"] == "EventList" {
        rename(answer, OUTWARDS);
    }
    for inner in ["items", "rows", "object"] {
        match answer.get_mut(inner) {
            Some(Value::Array(items)) => items.iter_mut().for_each(translate_answer),
            Some(object) => translate_answer(object),
            None => {}
        }
    }
}

fn rename(event: &mut Value, direction: Direction) {
    let Value::Object(fields) = event else {
        return;
    };
    for [from, to] in FIELDS.map(direction) {
        if let Some(value) = fields.remove(from) {
            fields.insert(to.to_owned(), value);
        }
    }
    let [from, to] = direction(VERSIONS);
    if let Some(version) = fields
        .get_mut("apiVersion")
        .filter(|version| *version == from)
    {
        *version = to.into();
    }
}
