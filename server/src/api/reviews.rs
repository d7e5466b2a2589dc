//! What the caller may do, as `kubectl auth can-i` asks it.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use ipledger_core::api::Kind;
use prost::Message;
use serde_json::{Value, json};

use super::ApiState;
use super::body::ReviewBody;
use super::discovery::served;
use super::error::ApiError;
use crate::access::{Act, Caller, Verb};

pub(super) fn router() -> Router<ApiState> {
    let base = "/apis/authorization.k8s.io/v1";
    Router::new()
        .route(&format!("{base}/selfsubjectaccessreviews"), post(access))
        .route(&format!("{base}/selfsubjectrulesreviews"), post(rules))
}

/// Whether the caller may do something, by the same rules as when he tries.
async fn access(caller: Caller, ReviewBody(mut review): ReviewBody) -> Response {
    let asked = review.pointer("/spec/resourceAttributes").cloned();
    let asked = asked.unwrap_or_default();
    let text = |name: &str| asked.get(name).and_then(Value::as_str).unwrap_or_default();
    let kind =
        served().find(|(group, kind)| (*group, kind.plural()) == (text("group"), text("resource")));
    let is_meant = |verb: &Verb| match text("verb") {
        "*" => true,
        "deletecollection" => *verb == Verb::Delete,
        name => verb.name() == name,
    };
    let verbs: Vec<Verb> = Verb::ALL.into_iter().filter(is_meant).collect();
    let may = |kind: Kind, verb: Verb| {
        caller.may(&Act {
            verb,
            kind,
            status: text("subresource") == "status",
            namespace: Some(text("namespace")).filter(|n| !n.is_empty()),
            name: text("name"),
        })
    };
    let allowed = match kind {
        Some((_, kind)) if !verbs.is_empty() => verbs.iter().all(|verb| may(kind, *verb)),
        _ if review.pointer("/spec/nonResourceAttributes/path") == Some(&json!("/metrics")) => {
            caller.sees_all()
        }
        // Nothing that is not here can be done, and every other page is for all who sign in.
        _ => asked.is_null() || (caller.bounds().is_none() && text("resource") == "*"),
    };
    review["status"] = json!({"allowed": allowed});
    answer(review, "SelfSubjectAccessReview")
}

/// All that the caller may do in a namespace.
async fn rules(caller: Caller, ReviewBody(mut review): ReviewBody) -> Response {
    let namespace = review.pointer("/spec/namespace").and_then(Value::as_str);
    let of = |kind: Kind, status: bool| {
        let may = |verb: &Verb| {
            caller.may(&Act {
                verb: *verb,
                kind,
                status,
                namespace: namespace.filter(|_| kind.namespaced()),
                name: "",
            })
        };
        let verbs: Vec<&str> = Verb::ALL
            .iter()
            .filter(|v| may(v))
            .map(|v| v.name())
            .collect();
        let resource = match status {
            true => format!("{}/status", kind.plural()),
            false => kind.plural().to_owned(),
        };
        (!verbs.is_empty())
            .then(|| json!({"verbs": verbs, "apiGroups": [kind.group()], "resources": [resource]}))
    };
    let all = Kind::OFFERED.into_iter();
    let all: Vec<Value> = all
        .flat_map(|kind| [of(kind, false), of(kind, true)])
        .flatten()
        .collect();
    let pages = json!([{"verbs": ["get"], "nonResourceURLs": ["*"]}]);
    review["status"] =
        json!({"resourceRules": all, "nonResourceRules": pages, "incomplete": false});
    answer(review, "SelfSubjectRulesReview")
}

fn answer(mut review: Value, kind: &str) -> Response {
    review["apiVersion"] = json!("authorization.k8s.io/v1");
    review["kind"] = json!(kind);
    (StatusCode::CREATED, Json(review)).into_response()
}

/// What stands before each object that Kubernetes writes as a protocol buffer.
const MAGIC: &[u8] = b"k8s\0";

/// The frame around the object.
#[derive(Clone, PartialEq, Message)]
struct Unknown {
    #[prost(message, optional, tag = "1")]
    kind: Option<TypeMeta>,
    #[prost(bytes = "vec", tag = "2")]
    raw: Vec<u8>,
}

#[derive(Clone, PartialEq, Message)]
struct TypeMeta {
    #[prost(string, tag = "2")]
    kind: String,
}

#[derive(Clone, PartialEq, Message)]
struct AccessReview {
    #[prost(message, optional, tag = "2")]
    spec: Option<AccessSpec>,
}

#[derive(Clone, PartialEq, Message)]
struct AccessSpec {
    #[prost(message, optional, tag = "1")]
    resource: Option<Resource>,
    #[prost(message, optional, tag = "2")]
    page: Option<Page>,
}

#[derive(Clone, PartialEq, Message)]
struct Resource {
    #[prost(string, tag = "1")]
    namespace: String,
    #[prost(string, tag = "2")]
    verb: String,
    #[prost(string, tag = "3")]
    group: String,
    #[prost(string, tag = "4")]
    version: String,
    #[prost(string, tag = "5")]
    resource: String,
    #[prost(string, tag = "6")]
    subresource: String,
    #[prost(string, tag = "7")]
    name: String,
}

#[derive(Clone, PartialEq, Message)]
struct Page {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(string, tag = "2")]
    verb: String,
}

#[derive(Clone, PartialEq, Message)]
struct RulesReview {
    #[prost(message, optional, tag = "2")]
    spec: Option<RulesSpec>,
}

#[derive(Clone, PartialEq, Message)]
struct RulesSpec {
    #[prost(string, tag = "1")]
    namespace: String,
}

/// Reads a review that kubectl has written as a protocol buffer.
pub(super) fn decode(bytes: &[u8]) -> Result<Value, ApiError> {
    let wrong = |e: &str| {
        let text = format!("the body is no review as a protocol buffer of Kubernetes: {e}");
        ApiError::bad_request(text)
    };
    let bytes = bytes
        .strip_prefix(MAGIC)
        .ok_or_else(|| wrong("it begins differently"))?;
    let read = |e: prost::DecodeError| wrong(&e.to_string());
    let frame = Unknown::decode(bytes).map_err(read)?;
    if frame
        .kind
        .is_some_and(|kind| kind.kind == "SelfSubjectRulesReview")
    {
        let spec = RulesReview::decode(&*frame.raw).map_err(read)?.spec;
        return Ok(json!({"spec": {"namespace": spec.unwrap_or_default().namespace}}));
    }
    let spec = AccessReview::decode(&*frame.raw).map_err(read)?.spec;
    let AccessSpec { resource, page } = spec.unwrap_or_default();
    let mut spec = json!({});
    if let Some(r) = resource {
        spec["resourceAttributes"] = json!({"namespace": r.namespace, "verb": r.verb, "group": r.group,
            "version": r.version, "resource": r.resource, "subresource": r.subresource, "name": r.name});
    }
    if let Some(page) = page {
        spec["nonResourceAttributes"] = json!({"path": page.path, "verb": page.verb});
    }
    Ok(json!({"spec": spec}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_review_is_read_from_a_protocol_buffer() {
        let resource = Resource {
            verb: "get".to_owned(),
            resource: "ipaddresses".to_owned(),
            ..Resource::default()
        };
        let spec = AccessSpec {
            resource: Some(resource),
            page: None,
        };
        let review = AccessReview { spec: Some(spec) };
        let frame = Unknown {
            kind: None,
            raw: review.encode_to_vec(),
        };
        let body = [MAGIC, &frame.encode_to_vec()].concat();
        let read = decode(&body).unwrap();
        assert_eq!(
            read.pointer("/spec/resourceAttributes/resource"),
            Some(&json!("ipaddresses"))
        );
        assert!(decode(b"k8s\0\xff\xff").is_err());
        assert!(decode(b"{}").is_err());
    }
}
