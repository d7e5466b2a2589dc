//! Lists: order, scope, pages, selectors, revisions.

use ipledger_core::api::{Key, Kind, crd};
use ipledger_core::store::Revision;

use super::*;

/// Claims a, b, c in team-a and d in team-b.
async fn filled() -> Server {
    let server = Server::new();
    for (name, labels, family) in [
        ("c", json!({"tier": "gold"}), "Dual"),
        ("a", json!({"tier": "gold"}), "IPv4"),
        ("b", json!({}), "IPv6"),
    ] {
        let mut body = claim(name);
        body["metadata"]["labels"] = labels;
        body["spec"]["family"] = json!(family);
        server.made(CLAIMS, &body).await;
    }
    server
        .made(&CLAIMS.replace("team-a", "team-b"), &claim("d"))
        .await;
    server
}

#[tokio::test]
async fn a_list_is_in_key_order_within_its_scope() {
    let server = filled().await;
    let list = server.get(CLAIMS).await;
    assert_eq!(list.names(), ["a", "b", "c"]);
    assert_eq!(list.body["kind"], "IPAddressClaimList");
    assert_eq!(list.body["apiVersion"], "local.sdn.cozystack.io/v1alpha1");
    assert!(list.body["metadata"]["resourceVersion"].is_string());
    assert_eq!(list.body["items"][0]["kind"], "IPAddressClaim");
    assert_eq!(server.get(ALL_CLAIMS).await.names(), ["a", "b", "c", "d"]);
    assert_eq!(
        server.get(&CLAIMS.replace("team-a", "none")).await.names(),
        Vec::<&str>::new()
    );
    assert_eq!(server.get(ADDRESSES).await.body["items"], json!([]));
}

#[tokio::test]
async fn pages_show_one_revision_and_end() {
    let server = filled().await;
    let first = server.get(&format!("{ALL_CLAIMS}?limit=3")).await;
    assert_eq!(first.names(), ["a", "b", "c"]);
    let token = first.body["metadata"]["continue"].as_str().unwrap();
    server.made(CLAIMS, &claim("aa")).await;
    server
        .made(&CLAIMS.replace("team-a", "team-b"), &claim("e"))
        .await;
    let token: String = token.bytes().map(|b| format!("%{b:02x}")).collect();
    let second = server
        .get(&format!("{ALL_CLAIMS}?limit=3&continue={token}"))
        .await;
    assert_eq!(second.names(), ["d"]);
    assert_eq!(second.body["metadata"].get("continue"), None);
    let revision = |a: &Answer| a.body["metadata"]["resourceVersion"].clone();
    assert_eq!(revision(&first), revision(&second));
    assert_eq!(
        server
            .get(&format!("{ALL_CLAIMS}?limit=0"))
            .await
            .names()
            .len(),
        6
    );
}

#[tokio::test]
async fn a_token_that_is_too_old_is_expired_and_one_that_is_none_refused() {
    let server = filled().await;
    let first = server.get(&format!("{ALL_CLAIMS}?limit=1")).await;
    let token = first.body["metadata"]["continue"]
        .as_str()
        .unwrap()
        .to_owned();
    server.made(CLAIMS, &claim("x")).await;
    server.store.compact(Revision(u64::MAX));
    let token: String = token.bytes().map(|b| format!("%{b:02x}")).collect();
    let late = server
        .get(&format!("{ALL_CLAIMS}?limit=1&continue={token}"))
        .await;
    late.refused(410, "Expired");
    let none = server.get(&format!("{ALL_CLAIMS}?continue=x")).await;
    assert!((400..=422).contains(&none.code), "{}", none.body);
}

#[tokio::test]
async fn selectors_choose() {
    let server = filled().await;
    for (query, names) in [
        ("labelSelector=tier%3Dgold", vec!["a", "c"]),
        ("labelSelector=tier!%3Dgold", vec!["b", "d"]),
        ("labelSelector=!tier", vec!["b", "d"]),
        ("fieldSelector=metadata.name%3Db", vec!["b"]),
        ("fieldSelector=metadata.namespace%3Dteam-b", vec!["d"]),
        ("fieldSelector=spec.family%3DIPv4", vec!["a", "d"]),
        (
            "fieldSelector=spec.className%3D,status.phase%3D",
            vec!["a", "b", "c", "d"],
        ),
        (
            "labelSelector=tier&fieldSelector=spec.family!%3DDual",
            vec!["a"],
        ),
    ] {
        assert_eq!(
            server.get(&format!("{ALL_CLAIMS}?{query}")).await.names(),
            names,
            "{query}"
        );
    }
}

/// The paths of all fields of a schema.
fn paths(schema: &Value, path: &str, into: &mut Vec<String>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        paths(field, &path, into);
        into.push(path);
    }
}

/// What works against this server works against a cluster, and the other way round.
#[tokio::test]
async fn a_list_is_selected_by_the_fields_that_the_definition_for_kubernetes_names() {
    let server = Server::new();
    for kind in Kind::for_kubernetes() {
        let list = format!("{}/{}", kind.api_path(), kind.plural());
        let version = &crd::definition(kind)["spec"]["versions"][0];
        let named = version["selectableFields"].as_array();
        let named = named.cloned().unwrap_or_default();
        let mut all = Vec::new();
        paths(&version["schema"]["openAPIV3Schema"], "", &mut all);
        assert!(all.len() > 3);
        for path in all {
            let field = path.trim_start_matches('.');
            let answer = server
                .get(&format!("{list}?fieldSelector={field}%3Dx"))
                .await;
            if named.contains(&json!({"jsonPath": path})) {
                assert_eq!(answer.code, 200, "{kind} {field}: {}", answer.body);
            } else {
                let message = answer.refused(400, "BadRequest");
                assert!(message.contains(field), "{message}");
            }
        }
        for (field, code) in [
            ("metadata.name", 200),
            ("metadata.namespace", 200),
            ("metadata.uid", 400),
            ("spec.other", 400),
        ] {
            let answer = server
                .get(&format!("{list}?fieldSelector={field}%3Dx"))
                .await;
            assert_eq!(answer.code, code, "{kind} {field}: {}", answer.body);
        }
    }
}

#[tokio::test]
async fn parameters_that_cannot_be_read_are_refused_by_name() {
    let server = Server::new();
    for query in [
        "limit=x",
        "limit=-1",
        "watch=maybe",
        "resourceVersion=abc",
        "resourceVersion=-1",
        "resourceVersionMatch=Exact",
        "resourceVersion=1&resourceVersionMatch=About",
        "labelSelector=%3D%3D",
        "fieldSelector=x",
        "watch=1&timeoutSeconds=soon",
        "watch=1&sendInitialEvents=2",
        "watch=1&resourceVersion=x",
    ] {
        server
            .get(&format!("{CLAIMS}?{query}"))
            .await
            .refused(400, "BadRequest");
    }
}

#[tokio::test]
async fn a_limit_that_is_too_large_is_told_the_largest_one() {
    let server = Server::new();
    let (largest, huge) = (u32::MAX, u64::MAX);
    let answer = server.get(&format!("{CLAIMS}?limit={huge}")).await;
    assert_eq!(
        answer.refused(400, "BadRequest"),
        format!("the parameter limit must be a whole number from 0 to {largest}, not \"{huge}\"")
    );
    let answer = server.get(&format!("{CLAIMS}?limit={largest}")).await;
    assert_eq!(answer.code, 200);
}

#[tokio::test]
async fn a_revision_of_the_future_is_not_answered_with_the_present() {
    let server = filled().await;
    for path in [
        format!("{CLAIMS}?resourceVersion=999"),
        format!("{CLAIMS}/a?resourceVersion=999"),
        format!("{CLAIMS}?watch=1&resourceVersion=999"),
        format!("{CLAIMS}?watch=1&sendInitialEvents=true&resourceVersion=999"),
    ] {
        let answer = server.get(&path).await;
        answer.refused(504, "Timeout");
        let cause = &answer.body["details"]["causes"][0]["reason"];
        assert_eq!(cause, "ResourceVersionTooLarge", "{path}");
    }
}

#[tokio::test]
async fn a_revision_of_the_past_is_satisfied_by_the_present_unless_it_must_be_exact() {
    let server = filled().await;
    let now = server.get(CLAIMS).await.body["metadata"]["resourceVersion"].clone();
    let now = now.as_str().unwrap();
    for query in [
        "resourceVersion=0".to_owned(),
        "resourceVersion=1".to_owned(),
        "resourceVersion=0&resourceVersionMatch=NotOlderThan".to_owned(),
        format!("resourceVersion={now}&resourceVersionMatch=Exact"),
    ] {
        assert_eq!(
            server.get(&format!("{CLAIMS}?{query}")).await.names().len(),
            3,
            "{query}"
        );
    }
    assert_eq!(
        server
            .get(&format!("{CLAIMS}/a?resourceVersion=1"))
            .await
            .code,
        200
    );
    let past = server
        .get(&format!(
            "{CLAIMS}?resourceVersion=1&resourceVersionMatch=Exact"
        ))
        .await;
    past.refused(410, "Expired");
}

#[tokio::test]
async fn an_object_that_cannot_be_read_stalls_no_list() {
    let server = filled().await;
    server
        .store
        .inject_unreadable(&Key::claim("team-a", "b"), "half a page");
    let list = server.get(CLAIMS).await;
    assert_eq!(list.names(), ["a", "c"]);
    assert!(
        list.warnings()[0].contains("team-a/b"),
        "{:?}",
        list.warnings()
    );
    server
        .get(&format!("{CLAIMS}/b"))
        .await
        .refused(500, "InternalError");
}

#[tokio::test]
async fn a_table_has_the_columns_of_the_kind_and_a_row_for_each_object() {
    let server = Server::new();
    server.made(CLAIMS, &claim("web")).await;
    let table = async |path: &str| {
        let mut request = request("GET", path, None);
        let accept = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";
        let headers = request.headers_mut();
        headers.insert(header::ACCEPT, accept.parse().unwrap());
        server.send(request).await
    };
    for path in [CLAIMS.to_owned(), format!("{CLAIMS}/web")] {
        let table = table(&path).await.body;
        let columns = table["columnDefinitions"].as_array().unwrap().iter();
        let columns = columns.filter(|column| column["priority"] == 0);
        let columns: Vec<&str> = columns.map(|c| c["name"].as_str().unwrap()).collect();
        let expected = ["Name", "Phase", "Family", "Class", "Addresses", "Age"];
        assert_eq!(columns, expected);
        let rows = table["rows"].as_array().unwrap();
        let cells = &rows[0]["cells"];
        assert_eq!(
            (rows.len(), &cells[0], &cells[2]),
            (1, &json!("web"), &json!("IPv4"))
        );
        assert_eq!(rows[0]["object"]["kind"], "PartialObjectMetadata");
        assert_eq!(rows[0]["object"]["metadata"]["name"], "web");
    }
    let whole = table(&format!("{CLAIMS}?includeObject=Object")).await.body;
    assert_eq!(whole["rows"][0]["object"]["spec"]["family"], "IPv4");
    let wrong = table(&format!("{CLAIMS}?includeObject=All")).await;
    wrong.refused(400, "BadRequest");
}

#[tokio::test]
async fn a_long_list_comes_in_pieces_that_show_one_revision() {
    let server = Server::new();
    let claim = |name: String| json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClaim", "metadata": {"name": name}});
    for n in 0..1_100 {
        server.made(CLAIMS, &claim(format!("c{n:04}"))).await;
    }
    let page = server.get(&format!("{CLAIMS}?limit=700")).await.body;
    assert_eq!(page["items"].as_array().unwrap().len(), 700);
    let token = page["metadata"]["continue"].as_str().unwrap();
    let rest = server.get(&format!("{CLAIMS}?continue={token}")).await.body;
    assert_eq!(rest["items"][0]["metadata"]["name"], "c0700");

    let begin = async || {
        let answer = server.router.clone().oneshot(request("GET", CLAIMS, None));
        answer.await.unwrap().into_body().into_data_stream()
    };
    let (whole, too_slow) = (begin().await, begin().await);
    server.delete(&format!("{CLAIMS}/c1099")).await;
    let late = server.made(CLAIMS, &claim("late".to_owned())).await;
    let pieces: Vec<Bytes> = whole.map(Result::unwrap).collect().await;
    assert_eq!(pieces.len(), 3);
    let list: Value = serde_json::from_slice(&pieces.concat()).unwrap();
    assert_eq!(list["items"].as_array().unwrap().len(), 1_100);
    assert_eq!(list["items"][1_099]["metadata"]["name"], "c1099");
    assert_eq!(list["metadata"], rest["metadata"]);

    let now = late["metadata"]["resourceVersion"].as_str().unwrap();
    server.store.compact(now.parse().unwrap());
    let pieces: Vec<bool> = too_slow.map(|piece| piece.is_ok()).collect().await;
    assert_eq!(
        pieces,
        [true, false],
        "it is cut off, and does not end early"
    );
}
