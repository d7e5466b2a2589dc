//! Each route, and each way to ask as somebody else, with the very answer that it has to get.

use std::time::Duration;

use ipledger_core::api::Kind;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::client::Client;
use crate::site::Site;

const OWN: &str = "/apis/local.sdn.cozystack.io/v1alpha1/namespaces/team-bad/ipaddressclaims";
const FORBIDDEN: &str = "403 Forbidden";
const UNAUTHORIZED: &str = "401 Unauthorized";

/// Code and reason of an answer.
pub fn outcome((code, body): &(u16, String)) -> String {
    let body: Value = serde_json::from_str(body).unwrap_or_default();
    let reason = body["reason"].as_str().unwrap_or_default();
    format!("{code} {reason}").trim().to_owned()
}

async fn expect(client: &Client, request: &str, headers: &str, body: &str, expected: &str) {
    let (method, path) = request.split_once(' ').unwrap();
    let answer = client.ask(method, path, headers, body).await.unwrap();
    assert_eq!(outcome(&answer), expected, "{request} {headers}{answer:?}");
}

/// Every request, with its body and what an editor of `team-bad` is answered.
fn routes() -> Vec<(String, String, &'static str)> {
    let mut routes = Vec::new();
    let kinds = Kind::OFFERED.map(|kind| (kind, kind.api_path()));
    let events = (Kind::Event, "/apis/events.k8s.io/v1".to_owned());
    for (kind, base) in kinds.into_iter().chain([events]) {
        let scope = ["", "/namespaces/team-good"][usize::from(kind.namespaced())];
        let all = format!("{base}{scope}/{}", kind.plural());
        let version = base
            .trim_start_matches("/apis/")
            .trim_start_matches("/api/");
        let object =
            json!({"apiVersion": version, "kind": kind.name(), "metadata": {"name": "kept"}});
        let is_common = matches!(kind, Kind::IPAddressClass | Kind::IPPool);
        let read = |allowed| if is_common { allowed } else { FORBIDDEN };
        routes.push((format!("GET {all}"), String::new(), read("200")));
        routes.push((
            format!("GET {all}/kept"),
            String::new(),
            read("404 NotFound"),
        ));
        let mut writes = vec![format!("POST {all}")];
        for method in ["PUT", "PATCH"] {
            writes.push(format!("{method} {all}/kept"));
            if base == kind.api_path() {
                writes.push(format!("{method} {all}/kept/status"));
            }
        }
        routes.extend(
            writes
                .into_iter()
                .map(|w| (w, object.to_string(), FORBIDDEN)),
        );
        for path in [format!("{all}/kept"), all.clone()] {
            routes.push((format!("DELETE {path}"), String::new(), FORBIDDEN));
        }
        routes.push((
            format!("OPTIONS {all}"),
            String::new(),
            "405 MethodNotAllowed",
        ));
    }
    let handle = r#"{"node": "n1", "handle": "web"}"#;
    let review = r#"{"spec": {"namespace": "team-good", "resourceAttributes": {"verb": "get"}}}"#;
    let admin = r#"{"name": "me", "role": "admin", "namespaces": ["*"]}"#;
    let reviews = "POST /apis/authorization.k8s.io/v1";
    for (request, body, expected) in [
        ("GET /version", "", "200"),
        ("GET /api", "", "200"),
        ("GET /apis", "", "200"),
        ("GET /openapi/v2", "", "200"),
        ("GET /openapi/v3", "", "200"),
        ("GET /ipam/v1/openapi.json", "", "200"),
        ("GET /ipam/v1/history?ip=10.0.0.0", "", "200"),
        ("GET /ipam/v1/history?ip=x", "", "400 BadRequest"),
        ("GET /ipam/v1/usage", "", FORBIDDEN),
        ("GET /ipam/v1/leaks", "", FORBIDDEN),
        ("POST /ipam/v1/assign", handle, FORBIDDEN),
        ("POST /ipam/v1/release", handle, FORBIDDEN),
        ("GET /metrics", "", FORBIDDEN),
        ("GET /access/v1/users", "", FORBIDDEN),
        ("POST /access/v1/users", admin, FORBIDDEN),
        ("DELETE /access/v1/users/good", "", FORBIDDEN),
        (
            &format!("{reviews}/selfsubjectaccessreviews"),
            review,
            "201",
        ),
        (&format!("{reviews}/selfsubjectrulesreviews"), review, "201"),
        ("GET /nothing", "", "404 NotFound"),
    ] {
        routes.push((request.to_owned(), body.to_owned(), expected));
    }
    routes
}

#[tokio::test]
async fn each_route_refuses_the_wrong_role_a_forged_identity_and_a_foreign_page() {
    let site = Site::start();
    let bad = site.user("bad", "team-bad", &[]);
    let stranger = Client::new(bad.port, "ipledger-0".to_owned(), &bad.authority);
    let before = site.others();
    for (request, body, expected) in routes() {
        expect(&bad, &request, "", &body, expected).await;
        expect(&stranger, &request, "", &body, UNAUTHORIZED).await;
        for header in [
            "Impersonate-User: owner",
            "Impersonate-Group: system:masters",
            "Origin: https://evil.example",
            "Sec-Fetch-Site: cross-site",
        ] {
            expect(&bad, &request, &format!("{header}\r\n"), &body, FORBIDDEN).await;
        }
    }
    // A page that lets its own name point here is of the same origin, and has no token.
    let head = "Host: evil.example\r\nOrigin: https://evil.example\r\nConnection: close";
    let rebound = format!("GET {OWN} HTTP/1.1\r\n{head}\r\n\r\n");
    let answer = bad.send(rebound.as_bytes()).await.unwrap();
    assert_eq!(outcome(&answer), UNAUTHORIZED);
    for (query, expected) in [
        ("resourceVersion=999999999999", "504 Timeout"),
        (
            "resourceVersion=1&resourceVersionMatch=Exact",
            "410 Expired",
        ),
        ("continue=eyJyZXZpc2lvbiI6MX0", "400 BadRequest"),
    ] {
        expect(&bad, &format!("GET {OWN}?{query}"), "", "", expected).await;
    }
    assert_eq!(site.others(), before);
    site.is_alive();
}

#[tokio::test]
async fn a_token_that_expires_or_is_revoked_ends_its_watches_and_opens_nothing() {
    let site = Site::start();
    let revoked = site.user("revoked", "team-bad", &[]);
    let expires = site.user("expires", "team-bad", &["--expires=8s"]);
    let watches = [expires.clone().watch().await, revoked.clone().watch().await];
    site.run(&["user", "revoke", "revoked"]);
    for (user, watch) in [expires, revoked].into_iter().zip(watches) {
        let (mut watch, mut heard) = (watch.expect("it is open"), Vec::new());
        // The last chunk of an answer is empty.
        let ended = async {
            while !heard.ends_with(b"\r\n0\r\n\r\n") {
                let Ok(byte) = watch.read_u8().await else {
                    break;
                };
                heard.push(byte);
            }
        };
        timeout(Duration::from_secs(60), ended)
            .await
            .expect("the watch ends");
        expect(&user, &format!("GET {OWN}"), "", "", UNAUTHORIZED).await;
    }
}

#[tokio::test]
async fn a_user_with_too_many_requests_at_once_is_told_so_and_others_are_served() {
    let site = Site::start();
    let greedy = site.user("greedy", "team-bad", &[]);
    let other = site.user("other", "team-bad", &[]);
    let head = greedy.head("POST", OWN);
    let half = format!("{head}Content-Type: application/json\r\nContent-Length: 10\r\n\r\n{{");
    let mut open = Vec::new();
    for _ in 0..64 {
        let mut socket = greedy.connect().await.unwrap();
        socket.write_all(half.as_bytes()).await.unwrap();
        socket.flush().await.unwrap();
        open.push(socket);
    }
    let request = format!("GET {OWN}");
    expect(&other, &request, "", "", "200").await;
    expect(&greedy, &request, "", "", "429 TooManyRequests").await;
}
