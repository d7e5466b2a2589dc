//! The kinds as OpenAPI v3 documents, one for each group. `kubectl explain` prints them, and other commands read there that the
//! server itself checks the fields of an object.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::LazyLock;

use axum::http::header;
use axum::response::IntoResponse;
use axum::routing::get;
use axum::{Json, Router};
use ipledger_core::api::{Kind, crd};
use prost::Message;
use serde_json::{Map, Value, json};

use super::ApiState;
use super::discovery::{group_versions, identity, kinds};
use super::events;

/// What Kubernetes calls the schema of the metadata.
const METADATA: &str = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta";

pub(super) fn router() -> Router<ApiState> {
    // kubectl asks for it with each command, and it takes all documents to make it.
    static INDEX: LazyLock<Value> = LazyLock::new(index);
    let mut router = Router::new()
        .route("/openapi/v3", get(async || Json(&*INDEX)))
        .route("/openapi/v2", get(async || old_document()));
    for (group, version) in group_versions() {
        let path = format!("/openapi/v3/{}", folder(group, version));
        router = router.route(&path, get(async move || Json(document(group, version))));
    }
    router
}

/// The form before, which kubectl asks for when it is given several objects as a `List`. One without kinds makes it leave the
/// checks to the server.
fn old_document() -> impl IntoResponse {
    let document = OldDocument {
        swagger: "2.0".to_owned(),
        info: Some(Info {
            title: "ipledger".to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
        }),
    };
    let form = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";
    ([(header::CONTENT_TYPE, form)], document.encode_to_vec())
}

#[derive(Clone, PartialEq, Message)]
struct OldDocument {
    #[prost(string, tag = "1")]
    swagger: String,
    #[prost(message, optional, tag = "2")]
    info: Option<Info>,
}

#[derive(Clone, PartialEq, Message)]
struct Info {
    #[prost(string, tag = "1")]
    title: String,
    #[prost(string, tag = "2")]
    version: String,
}

fn folder(group: &str, version: &str) -> String {
    match group {
        "" => format!("api/{version}"),
        group => format!("apis/{group}/{version}"),
    }
}

/// Where each document is. Clients keep one as long as its hash is the same.
fn index() -> Value {
    let paths = group_versions().into_iter().map(|(group, version)| {
        let mut hasher = DefaultHasher::new();
        document(group, version).to_string().hash(&mut hasher);
        let folder = folder(group, version);
        let url = format!("/openapi/v3/{folder}?hash={:016X}", hasher.finish());
        (folder, json!({"serverRelativeURL": url}))
    });
    json!({"paths": paths.collect::<Map<_, _>>()})
}

fn document(group: &str, version: &str) -> Value {
    let (mut paths, mut schemas) = (Map::new(), Map::new());
    schemas.insert(METADATA.to_owned(), metadata());
    for kind in kinds(group, version) {
        let name = schema_name(group, kind);
        paths.extend(operations(group, kind, &json!({"$ref": reference(&name)})));
        schemas.insert(name, schema(group, kind));
    }
    json!({"openapi": "3.0.0", "info": {"title": "ipledger", "version": env!("CARGO_PKG_VERSION")},
        "paths": paths, "components": {"schemas": schemas}})
}

fn reference(schema: &str) -> String {
    format!("#/components/schemas/{schema}")
}

/// The group backwards, the version and the kind, as Kubernetes does.
fn schema_name(group: &str, kind: Kind) -> String {
    let group = group.split('.').rev().filter(|part| !part.is_empty());
    let parts: Vec<&str> = group.chain([kind.version(), kind.name()]).collect();
    parts.join(".")
}

fn schema(group: &str, kind: Kind) -> Value {
    let mut definition = crd::definition(kind);
    let mut schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"].take();
    schema["properties"]["metadata"] = json!({"allOf": [{"$ref": reference(METADATA)}],
        "default": {}, "description": "Name, namespace, labels and the like."});
    if group == events::GROUP {
        events::translate_schema(&mut schema);
    }
    schema["x-kubernetes-group-version-kind"] = json!([identity(group, kind)]);
    schema
}

/// What can be done with the objects of a kind, by path.
fn operations(group: &str, kind: Kind, object: &Value) -> [(String, Value); 2] {
    let checks = json!([
        {"name": "fieldValidation", "in": "query", "schema": {"type": "string"},
            "description": "What is done about unknown fields: Ignore, Warn or Strict."},
        {"name": "dryRun", "in": "query", "schema": {"type": "string"},
            "description": "With All, nothing is stored."},
    ]);
    let one = |action: &str, parameters: &Value| {
        json!({"x-kubernetes-action": action, "x-kubernetes-group-version-kind": identity(group, kind),
            "parameters": parameters, "responses": {"200": {"description": "OK",
                "content": {"application/json": {"schema": object}}}}})
    };
    let none = json!([]);
    let scope = if kind.namespaced() {
        "/namespaces/{namespace}"
    } else {
        ""
    };
    let collection = format!(
        "/{}{scope}/{}",
        folder(group, kind.version()),
        kind.plural()
    );
    let of_object = json!({"get": one("get", &none), "put": one("put", &checks),
        "patch": one("patch", &checks), "delete": one("delete", &none)});
    [
        (format!("{collection}/{{name}}"), of_object),
        (
            collection,
            json!({"get": one("list", &none), "post": one("post", &checks)}),
        ),
    ]
}

fn metadata() -> Value {
    let text = |about: &str| json!({"type": "string", "description": about});
    let texts = |about: &str| json!({"type": "object", "additionalProperties": {"type": "string"}, "description": about});
    json!({"type": "object", "description": "The standard metadata of an object.", "properties": {
        "name": text("Unique within kind and namespace. It cannot be changed."),
        "namespace": text("The namespace, for kinds that have one."),
        "labels": texts("Labels, for selection."),
        "annotations": texts("Notes of people and programs."),
        "finalizers": {"type": "array", "items": {"type": "string"},
            "description": "Who still has work to do before the object may go."},
        "uid": text("Identity in time: an object that is created anew has another one. Set by the server."),
        "resourceVersion": text("The revision of the last write to this object. Set by the server."),
        "generation": {"type": "integer", "format": "int64",
            "description": "Counts changes of the spec. Set by the server."},
        "creationTimestamp": text("When the object was created. Set by the server."),
        "deletionTimestamp": text("When deletion was asked for. Set by the server."),
    }})
}
