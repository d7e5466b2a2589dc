//! What clients of Kubernetes rely on beyond the written conventions.

use axum::http::header;
use serde_json::json;

use crate::{CLAIMS, CLASSES, Server, claim, class, request};

#[tokio::test]
async fn nothing_is_stored_that_would_break_the_lists_of_typed_clients() {
    let server = Server::new();
    let mut owned = claim("a");
    owned["metadata"]["ownerReferences"] = json!("x");
    let name = json!({"name": "a"});
    for (path, object, field) in [
        (CLAIMS, owned, "metadata.ownerReferences"),
        (
            "/api/v1/namespaces/team-a/services",
            json!({"metadata": {"name": "a", "ownerReferences": [{}]}}),
            "metadata.ownerReferences[0].apiVersion",
        ),
        (
            "/api/v1/namespaces/team-a/services",
            json!({"metadata": name, "spec": {"ports": [{}]}}),
            "spec.ports[0].port",
        ),
        (
            "/apis/coordination.k8s.io/v1/namespaces/team-a/leases",
            json!({"metadata": name, "spec": {"renewTime": "2026-11-30 17:06:41.000000Z"}}),
            "spec.renewTime",
        ),
        (
            "/apis/coordination.k8s.io/v1/namespaces/team-a/leases",
            json!({"metadata": name, "spec": {"renewTime": "2026-11-30T17:06:41Z"}}),
            "spec.renewTime",
        ),
        (
            "/api/v1/namespaces/team-a/services",
            json!({"metadata": name, "spec": {"ports": [{"port": "80"}]}}),
            "spec.ports[0].port",
        ),
        (
            "/api/v1/namespaces/team-a/events",
            json!({"metadata": name, "involvedObject": {"namespace": "team-a"}, "series": 1}),
            "series",
        ),
    ] {
        let answer = server.post(path, &object).await;
        answer.refused(400, "BadRequest");
        assert_eq!(answer.blamed(), [field]);
    }
}

#[tokio::test]
async fn a_namespace_on_a_class_is_ignored_and_a_label_without_a_value_is_empty() {
    let server = Server::new();
    let mut sent = class("c");
    sent["metadata"] = json!({"name": "c", "namespace": "x", "labels": {"a": null}});
    let made = server.made(CLASSES, &sent).await;
    assert_eq!(made["metadata"]["labels"], json!({"a": ""}));
    let patch = json!({"metadata": {"namespace": "x"}});
    assert_eq!(
        server.patch(&format!("{CLASSES}/c"), &patch).await.body,
        made
    );
}

#[tokio::test]
async fn a_json_patch_takes_an_absent_field_for_null() {
    let server = Server::new();
    server.made(CLAIMS, &claim("a")).await;
    let first_finalizer = json!([
        {"op": "test", "path": "/metadata/finalizers", "value": null},
        {"op": "replace", "path": "/metadata/finalizers", "value": ["example.org/mine"]},
    ]);
    for code in [200, 422] {
        let (form, path) = ("application/json-patch+json", format!("{CLAIMS}/a"));
        let answer = server.patch_as(form, &path, &first_finalizer).await;
        assert_eq!(answer.code, code, "{}", answer.body);
    }
}

#[tokio::test]
async fn a_client_that_asks_for_metadata_gets_that_alone() {
    let server = Server::new();
    let made = server.made(CLAIMS, &claim("a")).await;
    let partial = json!({"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1",
        "metadata": made["metadata"]});
    for (rest, form, at) in [
        ("/a", "PartialObjectMetadata", ""),
        ("", "PartialObjectMetadataList", "/items/0"),
        (
            "?watch=true&timeoutSeconds=1",
            "PartialObjectMetadata",
            "/object",
        ),
    ] {
        let mut asked = request("GET", &format!("{CLAIMS}{rest}"), None);
        let accept = format!("application/json;as={form};g=meta.k8s.io;v=v1");
        asked
            .headers_mut()
            .insert(header::ACCEPT, accept.parse().unwrap());
        assert_eq!(server.send(asked).await.body.pointer(at), Some(&partial));
    }
}

#[tokio::test]
async fn a_collection_is_deleted_only_up_to_the_limit() {
    let server = Server::new();
    for name in ["a", "b"] {
        server.made(CLASSES, &class(name)).await;
    }
    server.delete(&format!("{CLASSES}?limit=1")).await;
    assert_eq!(server.get(CLASSES).await.names(), ["b"]);
}

#[tokio::test]
async fn neither_the_default_namespace_nor_all_at_once_are_deleted() {
    let server = Server::new();
    assert_eq!(server.delete("/api/v1/namespaces/default").await.code, 403);
    assert_eq!(server.delete("/api/v1/namespaces").await.code, 405);
}
