//! What the caller may do, as `kubectl auth can-i` asks it.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Json, Router};
use ipledger_core::api::Kind;
use serde_json::{Value, json};

use super::ApiState;
use super::body::ReviewBody;
use super::discovery::served;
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
