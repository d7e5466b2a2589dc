mod fields;
mod users;

use std::collections::BTreeMap;

use axum::body::{Body, to_bytes};
use ipledger_core::api::Kind;
use ipledger_core::runtime::{Informer, Progress};
use ipledger_core::store::{MemoryStore, Store};
use serde_json::json;
use tower::ServiceExt;

use super::*;
use crate::access::AccessOptions;
use crate::api;
use crate::clock::SystemClock;

const LOCAL: &str = "/apis/local.sdn.cozystack.io/v1alpha1";
/// How a refusal for the role ends. Others are for what is written.
const BY_ROLE: &str = "an admin of the ledger decides who may";

/// A server with a user of each role.
struct World {
    routes: Router,
    tokens: BTreeMap<&'static str, String>,
    _folder: tempfile::TempDir,
}

impl World {
    async fn new() -> World {
        let folder = tempfile::tempdir().unwrap();
        let store: Arc<dyn Store> = Arc::new(MemoryStore::default());
        let options = AccessOptions {
            folder: folder.path().join("access"),
            hosts: Vec::new(),
            oidc: None,
        };
        let listen = "192.0.2.1:7440".parse().unwrap();
        let access = Arc::new(Access::open(&options, listen, &*store).await.unwrap());
        let clock = Arc::new(SystemClock::new());
        let users = access.users.clone();
        let informer = Informer::new(store.clone(), clock, Progress::new(), vec![users]);
        tokio::spawn(informer.during(std::future::pending::<Result<(), _>>()));
        access.users.loaded().await;
        let state = ApiState {
            access: Some(access),
            ..ApiState::new(store)
        };
        let owner = std::fs::read_to_string(options.folder.join("token")).unwrap();
        let mut world = World {
            routes: api::router(state),
            tokens: BTreeMap::from([("owner", owner)]),
            _folder: folder,
        };
        for (name, user) in [
            ("viewer", json!({"role": "viewer", "namespaces": ["a"]})),
            (
                "editor",
                json!({"role": "editor", "namespaces": ["a"], "classes": ["lan"]}),
            ),
            (
                "admin",
                json!({"role": "admin", "namespaces": ["a"], "classes": ["*"]}),
            ),
            ("everywhere", json!({"role": "viewer", "namespaces": ["*"]})),
            ("driver", json!({"role": "driver"})),
            ("controller", json!({"role": "controller"})),
            ("host", json!({"role": "host", "node": "n1"})),
            ("reporter", json!({"role": "reporter"})),
        ] {
            let token = world.make("owner", name, user).await.unwrap();
            world.tokens.insert(name, token);
        }
        world
    }

    /// Makes a user; returns the token, or the code of the refusal.
    async fn make(&self, by: &str, name: &str, mut user: Value) -> Result<String, u16> {
        user["name"] = json!(name);
        let (code, made) = self.ask(by, "POST", "/access/v1/users", Some(&user)).await;
        if code != 201 {
            return Err(code);
        }
        let config: Value = serde_json::from_str(made["kubeconfig"].as_str().unwrap()).unwrap();
        Ok(config["users"][0]["user"]["token"]
            .as_str()
            .unwrap()
            .to_owned())
    }

    async fn ask(&self, who: &str, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        let form = if method == "PATCH" {
            "merge-patch+json"
        } else {
            "json"
        };
        self.send(who, (method, form), path, body).await
    }

    async fn send(
        &self,
        who: &str,
        (method, form): (&str, &str),
        path: &str,
        body: Option<&Value>,
    ) -> (u16, Value) {
        let token = self.tokens.get(who).map_or(who, String::as_str);
        let request = Request::builder().method(method).uri(path);
        let request = request
            .header(header::AUTHORIZATION, format!("Bearer {token}"))
            .header(header::HOST, "ledger.example:7440")
            .header(header::CONTENT_TYPE, format!("application/{form}"));
        let body = body.map_or_else(Body::empty, |body| Body::from(body.to_string()));
        let answer = self.routes.clone().oneshot(request.body(body).unwrap());
        let answer = answer.await.unwrap();
        let code = answer.status().as_u16();
        if code == 200 && path.contains("watch=true") {
            // It has no end.
            return (code, Value::Null);
        }
        let text = to_bytes(answer.into_body(), usize::MAX).await.unwrap();
        (code, serde_json::from_slice(&text).unwrap_or_default())
    }

    /// Whether an access review says that somebody may do this.
    async fn may(&self, who: &str, verb: &str, kind: Kind, status: bool) -> bool {
        let attributes = json!({
            "verb": verb, "group": kind.group(), "resource": kind.plural(),
            "subresource": if status { "status" } else { "" },
            "namespace": if kind.namespaced() { "a" } else { "" },
            "name": if ["list", "watch", "create"].contains(&verb) { "" } else { "n1" },
        });
        let review = json!({"spec": {"resourceAttributes": attributes}});
        let path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";
        let (code, review) = self.ask(who, "POST", path, Some(&review)).await;
        assert_eq!(code, 201, "{review}");
        review["status"]["allowed"].as_bool().unwrap()
    }
}

fn path_of(kind: Kind, namespace: &str) -> String {
    let scope = match kind.namespaced() {
        true => format!("/namespaces/{namespace}"),
        false => String::new(),
    };
    format!("{}{scope}/{}", kind.api_path(), kind.plural())
}

#[tokio::test]
async fn what_a_role_may_do_is_what_an_access_review_says() {
    let world = World::new().await;
    let mut refused = 0;
    for who in world.tokens.keys() {
        for kind in Kind::OFFERED {
            for (verb, method, status) in [
                ("get", "GET", false),
                ("list", "GET", false),
                ("watch", "GET", false),
                ("create", "POST", false),
                ("update", "PUT", false),
                ("patch", "PATCH", false),
                ("delete", "DELETE", false),
                ("deletecollection", "DELETE", false),
                ("get", "GET", true),
                ("update", "PUT", true),
                ("patch", "PATCH", true),
            ] {
                let mut path = path_of(kind, "a");
                if !["list", "watch", "create", "deletecollection"].contains(&verb) {
                    path += "/n1";
                }
                if status {
                    path += "/status";
                }
                let object = json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": {"name": "n1"}});
                let body = (method != "GET" && method != "DELETE").then_some(&object);
                let path = format!("{path}?dryRun=All&watch={}", verb == "watch");
                let (code, answer) = world.ask(who, method, &path, body).await;
                let message = answer["message"].as_str().unwrap_or_default();
                let is_refused = code == 403 && message.ends_with(BY_ROLE);
                let may = world.may(who, verb, kind, status).await;
                assert_eq!(is_refused, !may, "{who} {method} {path}: {code} {answer}");
                refused += usize::from(is_refused);
            }
        }
    }
    assert!(refused > 300, "{refused}");
}

#[tokio::test]
async fn a_tenant_sees_what_his_claims_have_and_nothing_of_others() {
    let world = World::new().await;
    for (ip, namespace) in [(1, "a"), (2, "b")] {
        let address = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
            "metadata": {"name": format!("ip-192-0-2-{ip}")},
            "spec": {"address": format!("192.0.2.{ip}"), "className": "lan", "claimRef": {"namespace": namespace, "name": "web"}}});
        let (code, answer) = world
            .ask(
                "owner",
                "POST",
                &path_of(Kind::IPAddress, ""),
                Some(&address),
            )
            .await;
        assert_eq!(code, 201, "{answer}");
    }
    let all = format!("{LOCAL}/ipaddresses");
    let mut said = Vec::new();
    for (path, expected) in [
        (format!("{all}/ip-192-0-2-1"), 200),
        (format!("{all}/ip-192-0-2-2"), 403),
        (format!("{all}/ip-192-0-2-3"), 403),
        (
            format!("{all}/ip-192-0-2-2?fieldSelector=spec.claimRef.namespace%3Da"),
            403,
        ),
        (all.clone(), 403),
        (
            format!("{all}?fieldSelector=spec.claimRef.namespace%3Da"),
            200,
        ),
        (
            format!("{all}?fieldSelector=spec.claimRef.namespace%3Db"),
            403,
        ),
        (
            format!("{all}?fieldSelector=spec.claimRef.namespace%21%3Da"),
            403,
        ),
        (format!("{LOCAL}/ipaddressclaims"), 403),
        (format!("{LOCAL}/namespaces/b/ipaddressclaims"), 403),
        (format!("{LOCAL}/namespaces/b/ipaddressclaims/web"), 403),
        ("/ipam/v1/usage".to_owned(), 403),
        ("/ipam/v1/leaks".to_owned(), 403),
        ("/metrics".to_owned(), 403),
        ("/access/v1/users".to_owned(), 403),
    ] {
        let (code, answer) = world.ask("viewer", "GET", &path, None).await;
        assert_eq!(code, expected, "{path}: {answer}");
        said.push(answer.to_string());
    }
    // Whether somebody else has an address, or it does not exist, is told alike.
    assert_eq!(said[1], said[2]);
}

#[tokio::test]
async fn whoever_does_not_sign_in_is_told_how_and_learns_nothing() {
    let world = World::new().await;
    for path in [
        "/apis",
        "/version",
        "/metrics",
        "/no/such/path",
        "/ipam/v1/usage",
        "/access/v1/users",
    ] {
        let (code, answer) = world.ask("ipledger-0", "GET", path, None).await;
        assert_eq!(
            (code, &answer["reason"]),
            (401, &json!("Unauthorized")),
            "{path}"
        );
    }
    let token = world.tokens["editor"].clone();
    let (code, _) = world
        .ask("owner", "DELETE", "/access/v1/users/editor", None)
        .await;
    assert_eq!(code, 200);
    assert_eq!(world.ask(&token, "GET", "/apis", None).await.0, 401);
    assert_eq!(world.ask("ipledger-0", "GET", "/readyz", None).await.0, 200);
}

#[tokio::test]
async fn a_host_assigns_on_its_node_alone_and_only_lists_what_lives_there() {
    let world = World::new().await;
    let nodes = path_of(Kind::Node, "");
    for name in ["n1", "n2"] {
        let node = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}});
        assert_eq!(
            world.ask("reporter", "POST", &nodes, Some(&node)).await.0,
            201
        );
    }
    let list = json!({"metadata": {"annotations": {"ipam.local.sdn.cozystack.io/live": "{}"}}});
    let label = json!({"metadata": {"labels": {"zone": "a"}}});
    for (who, name, change, expected) in [
        ("host", "n1", &list, 200),
        ("host", "n2", &list, 403),
        ("host", "n1", &label, 403),
        ("reporter", "n1", &label, 200),
        ("driver", "n1", &label, 403),
    ] {
        let (code, answer) = world
            .ask(who, "PATCH", &format!("{nodes}/{name}"), Some(change))
            .await;
        assert_eq!(code, expected, "{who} {name} {change}: {answer}");
    }
    for (who, node, expected) in [
        ("host", "n2", 403),
        ("editor", "n1", 403),
        ("reporter", "n1", 403),
    ] {
        let request = json!({"node": node, "handle": "web"});
        for what in ["assign", "release"] {
            let (code, answer) = world
                .ask(who, "POST", &format!("/ipam/v1/{what}"), Some(&request))
                .await;
            // There are no blocks here: who is let through hears that.
            assert_eq!(code, expected, "{who} {node} {what}: {answer}");
        }
    }
}

#[tokio::test]
async fn a_user_makes_no_more_claims_than_a_namespace_may_have() {
    let world = World::new().await;
    let user = json!({"role": "editor", "namespaces": ["a"], "classes": ["*"], "maxClaims": 2});
    let token = world.make("owner", "few", user).await.unwrap();
    let path = path_of(Kind::IPAddressClaim, "a");
    for (name, expected) in [("one", 201), ("two", 201), ("three", 403)] {
        let claim = json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
            "metadata": {"name": name}, "spec": {"className": "lan"}});
        let (code, answer) = world.ask(&token, "POST", &path, Some(&claim)).await;
        assert_eq!(code, expected, "{name}: {answer}");
    }
    assert_eq!(
        world
            .ask(&token, "DELETE", &format!("{path}/one"), None)
            .await
            .0,
        200
    );
}

#[tokio::test]
async fn a_claim_without_a_class_gets_the_default_of_now_and_not_that_of_tomorrow() {
    let world = World::new().await;
    let path = path_of(Kind::IPAddressClaim, "a");
    let claim = json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
        "metadata": {"name": "web"}, "spec": {}});
    assert_eq!(
        world.ask("editor", "POST", &path, Some(&claim)).await.0,
        403
    );
    for (name, expected) in [("lan", 201), ("dmz", 403)] {
        let class = json!({"apiVersion": Kind::IPAddressClass.api_version(), "kind": "IPAddressClass",
            "metadata": {"name": name, "annotations": {"ipaddressclass.local.sdn.cozystack.io/is-default-class": "true"}},
            "spec": {"provisioner": "example.com/x"}});
        let classes = path_of(Kind::IPAddressClass, "");
        assert_eq!(
            world.ask("owner", "POST", &classes, Some(&class)).await.0,
            201
        );
        let (code, made) = world.ask("editor", "POST", &path, Some(&claim)).await;
        assert_eq!(code, expected, "{made}");
        if code == 201 {
            assert_eq!(made["spec"]["className"], name);
        }
        let gone = world
            .ask("owner", "DELETE", &format!("{classes}/{name}"), None)
            .await;
        assert_eq!(gone.0, 200);
    }
}

#[tokio::test]
async fn what_cannot_be_tried_is_refused_with_dry_run() {
    let world = World::new().await;
    for (method, path) in [
        ("POST", "/access/v1/users"),
        ("DELETE", "/access/v1/users/editor"),
        ("POST", "/ipam/v1/assign"),
        ("POST", "/ipam/v1/release"),
    ] {
        let path = format!("{path}?dryRun=All");
        let (code, answer) = world.ask("owner", method, &path, Some(&json!({}))).await;
        assert_eq!(code, 400, "{method} {path}: {answer}");
    }
    assert_eq!(world.ask("editor", "GET", "/apis", None).await.0, 200);
}

#[tokio::test]
async fn a_body_without_a_content_type_is_json_for_those_who_sign_in() {
    let world = World::new().await;
    let request = Request::post("/api/v1/nodes")
        .header(
            header::AUTHORIZATION,
            format!("Bearer {}", world.tokens["owner"]),
        )
        .header(header::HOST, "ledger.example:7440")
        .body(Body::from(r#"{"metadata": {"name": "n7"}}"#));
    let answer = world.routes.clone().oneshot(request.unwrap()).await;
    assert_eq!(answer.unwrap().status(), 201);
}

#[tokio::test]
async fn only_an_admin_deletes_the_record_of_a_printer() {
    let world = World::new().await;
    let printer = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
        "metadata": {"name": "ip-192-0-2-20"},
        "spec": {"address": "192.0.2.20", "className": "lan", "inUseBy": "printer"}});
    let all = format!("{LOCAL}/ipaddresses");
    assert_eq!(
        world.ask("owner", "POST", &all, Some(&printer)).await.0,
        201
    );
    for (who, code) in [("driver", 403), ("controller", 403), ("owner", 200)] {
        for path in [&format!("{all}/ip-192-0-2-20"), &all] {
            assert_eq!(world.ask(who, "DELETE", path, None).await.0, code, "{who}");
        }
    }
}

#[tokio::test]
async fn a_binding_core_deletes_only_what_it_reclaims() {
    let world = World::new().await;
    let all = format!("{LOCAL}/ipaddresses");
    let holder = json!({"namespace": "a", "name": "web"});
    let reserved = json!({"local.sdn.cozystack.io/reserved": "true"});
    for (n, policy, holder, annotations, code) in [
        (1, "Delete", &holder, json!({}), 200),
        (2, "Retain", &holder, json!({}), 403),
        (3, "Delete", &holder, reserved, 403),
        (4, "Delete", &Value::Null, json!({}), 403),
    ] {
        let address = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
            "metadata": {"name": format!("ip-192-0-2-{n}"), "annotations": annotations},
            "spec": {"address": format!("192.0.2.{n}"), "className": "lan", "reclaimPolicy": policy, "claimRef": holder}});
        assert_eq!(
            world.ask("owner", "POST", &all, Some(&address)).await.0,
            201
        );
        let one = format!("{all}/ip-192-0-2-{n}");
        assert_eq!(
            world.ask("controller", "DELETE", &one, None).await.0,
            code,
            "{n}"
        );
    }
}

#[tokio::test]
async fn a_tenant_may_shrink_an_object_that_is_too_large_and_not_grow_it() {
    let world = World::new().await;
    let all = path_of(Kind::Service, "a");
    let large = json!({"metadata": {"name": "large", "finalizers": ["example.com/x"],
        "annotations": {"a": "x".repeat(70_000)}}});
    assert_eq!(world.ask("owner", "POST", &all, Some(&large)).await.0, 201);
    for (change, code) in [
        (json!({"metadata": {"labels": {"a": "b"}}}), 403),
        (json!({"metadata": {"finalizers": null}}), 200),
    ] {
        let one = format!("{all}/large");
        assert_eq!(
            world.ask("editor", "PATCH", &one, Some(&change)).await.0,
            code
        );
    }
}

#[tokio::test]
async fn the_list_of_a_tenant_is_read_in_small_pages_and_arrives_whole() {
    let world = World::new().await;
    let path = path_of(Kind::Service, "a");
    for number in 0..40 {
        let service = json!({"metadata": {"name": format!("s{number}")}});
        world.ask("editor", "POST", &path, Some(&service)).await;
    }
    let request = Request::get(format!("{path}?limit=35"))
        .header(
            header::AUTHORIZATION,
            format!("Bearer {}", world.tokens["editor"]),
        )
        .header(header::HOST, "ledger.example:7440");
    let answer = world
        .routes
        .clone()
        .oneshot(request.body(Body::empty()).unwrap());
    let pieces = answer.await.unwrap().into_body().into_data_stream();
    let pieces: Vec<_> = pieces.try_collect().await.unwrap();
    let list: Value = serde_json::from_slice(&pieces.concat()).unwrap();
    assert_eq!(
        (pieces.len(), list["items"].as_array().unwrap().len()),
        (3, 35)
    );
    assert!(list["metadata"]["continue"].is_string());
}
