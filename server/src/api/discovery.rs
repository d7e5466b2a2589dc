//! What clients ask before anything else: groups, versions, resources.

use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use ipledger_core::api::Kind;
use serde_json::{Value, json};

use super::table::prefers;
use super::{ApiState, events};

/// The parameters of the media type of aggregated discovery, which tells everything in one answer.
const AGGREGATED: [&str; 3] = ["g=apidiscovery.k8s.io", "v=v2", "as=APIGroupDiscoveryList"];

pub(super) fn router() -> Router<ApiState> {
    let mut pages = vec![
        (
            "/api".to_owned(),
            get(async |headers: HeaderMap| root(&headers, true)),
        ),
        (
            "/apis".to_owned(),
            get(async |headers: HeaderMap| root(&headers, false)),
        ),
        ("/version".to_owned(), get(async || Json(version()))),
    ];
    for (group, version) in group_versions() {
        let list = get(async move || Json(resource_list(group, version)));
        if group.is_empty() {
            pages.push((format!("/api/{version}"), list));
            continue;
        }
        pages.push((format!("/apis/{group}/{version}"), list));
        pages.push((
            format!("/apis/{group}"),
            get(async move || Json(group_object(group, version))),
        ));
    }
    // The Python client asks with a slash at the end.
    pages
        .into_iter()
        .fold(Router::new(), |router, (path, page)| {
            router
                .route(&path, page.clone())
                .route(&format!("{path}/"), page)
        })
}

/// Each kind with the group under which it is served. Events have two.
pub(super) fn served() -> impl Iterator<Item = (&'static str, Kind)> {
    let own = Kind::OFFERED.into_iter().map(|kind| (kind.group(), kind));
    own.chain([(events::GROUP, Kind::Event)])
}

/// `/api` with the core group, or `/apis` with all others.
fn root(headers: &HeaderMap, is_core: bool) -> Response {
    if !prefers(headers, AGGREGATED) {
        return Json(if is_core {
            core_versions()
        } else {
            group_list()
        })
        .into_response();
    }
    let groups = group_versions()
        .into_iter()
        .filter(|(group, _)| group.is_empty() == is_core);
    let groups = groups.map(|(group, version)| {
        let resources: Vec<Value> = kinds(group, version).map(|kind| aggregated(group, kind)).collect();
        json!({"metadata": {"name": group}, "versions": [{"version": version, "resources": resources, "freshness": "Current"}]})
    });
    let list = json!({"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {},
        "items": groups.collect::<Vec<_>>()});
    let media_type = format!("application/json;{}", AGGREGATED.join(";"));
    ([(header::CONTENT_TYPE, media_type)], list.to_string()).into_response()
}

/// The `GroupVersionKind` of Kubernetes.
pub(super) fn identity(group: &str, kind: Kind) -> Value {
    json!({"group": group, "version": kind.version(), "kind": kind.name()})
}

fn aggregated(group: &str, kind: Kind) -> Value {
    let answer = identity(group, kind);
    let (main, status) = resources(group, kind);
    let status = status.map(
        |status| json!({"subresource": "status", "responseKind": answer, "verbs": status["verbs"]}),
    );
    json!({"resource": main["name"], "singularResource": main["singularName"], "responseKind": answer,
        "scope": if kind.namespaced() { "Namespaced" } else { "Cluster" }, "verbs": main["verbs"],
        "shortNames": main["shortNames"], "categories": main["categories"], "subresources": Vec::from_iter(status)})
}

pub(super) fn kinds(group: &str, version: &str) -> impl Iterator<Item = Kind> {
    served().filter_map(move |(g, kind)| ((g, kind.version()) == (group, version)).then_some(kind))
}

/// Each group with its version, once.
pub(super) fn group_versions() -> Vec<(&'static str, &'static str)> {
    let mut all: Vec<_> = served()
        .map(|(group, kind)| (group, kind.version()))
        .collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// Those of the kinds that Kubernetes itself owns.
fn core_versions() -> Value {
    let versions = group_versions().into_iter().filter(|(g, _)| g.is_empty());
    let versions: Vec<&str> = versions.map(|(_, version)| version).collect();
    json!({"kind": "APIVersions", "versions": versions, "serverAddressByClientCIDRs": []})
}

fn group_list() -> Value {
    let groups: Vec<Value> = group_versions()
        .into_iter()
        .filter(|(group, _)| !group.is_empty())
        .map(|(g, v)| group_entry(g, v))
        .collect();
    json!({"kind": "APIGroupList", "apiVersion": "v1", "groups": groups})
}

fn group_object(group: &str, version: &str) -> Value {
    let mut object = group_entry(group, version);
    object["kind"] = json!("APIGroup");
    object["apiVersion"] = json!("v1");
    object
}

fn group_entry(group: &str, version: &str) -> Value {
    let entry = json!({"groupVersion": format!("{group}/{version}"), "version": version});
    json!({"name": group, "versions": [entry], "preferredVersion": entry})
}

fn resource_list(group: &str, version: &str) -> Value {
    let resources = kinds(group, version).map(|kind| resources(group, kind));
    let resources: Vec<Value> = resources
        .flat_map(|(main, status)| [Some(main), status])
        .flatten()
        .collect();
    let name = match group {
        "" => version.to_owned(),
        group => format!("{group}/{version}"),
    };
    json!({"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": name, "resources": resources})
}

/// A kind and its `status`. The verbs are those of the router.
fn resources(group: &str, kind: Kind) -> (Value, Option<Value>) {
    let short = Some(kind.short_name()).filter(|name| !name.is_empty());
    let main = json!({"name": kind.plural(), "singularName": kind.singular(), "kind": kind.name(),
        "namespaced": kind.namespaced(), "shortNames": Vec::from_iter(short),
        "categories": Vec::from_iter((!kind.is_built_in()).then_some("ipledger")),
        "verbs": ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]});
    let status = json!({"name": format!("{}/status", kind.plural()), "singularName": "",
        "kind": kind.name(), "namespaced": kind.namespaced(), "verbs": ["get", "patch", "update"]});
    (main, (group == kind.group()).then_some(status))
}

/// The Kubernetes version whose conventions are followed, with ours as build metadata.
fn version() -> Value {
    json!({"major": "1", "minor": "37",
        "gitVersion": concat!("v1.37.0+ipledger.", env!("CARGO_PKG_VERSION")),
        "gitCommit": "", "gitTreeState": "", "buildDate": "", "goVersion": "", "compiler": "rustc",
        "platform": format!("{}/{}", std::env::consts::OS, std::env::consts::ARCH)})
}
