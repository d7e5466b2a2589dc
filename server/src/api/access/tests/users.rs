//! Who may make users, and what they may pass on.

use super::*;

#[tokio::test]
async fn nobody_gives_more_than_he_has() {
    let world = World::new().await;
    for (by, user, expected) in [
        (
            "admin",
            json!({"role": "editor", "namespaces": ["a"], "classes": ["lan"]}),
            None,
        ),
        (
            "admin",
            json!({"role": "editor", "namespaces": ["b"]}),
            Some(403),
        ),
        (
            "admin",
            json!({"role": "viewer", "namespaces": ["*"]}),
            Some(403),
        ),
        ("admin", json!({"role": "driver"}), Some(403)),
        (
            "editor",
            json!({"role": "viewer", "namespaces": ["a"]}),
            Some(403),
        ),
        (
            "owner",
            json!({"role": "editor", "namespaces": []}),
            Some(400),
        ),
        ("owner", json!({"role": "host"}), Some(400)),
        (
            "owner",
            json!({"role": "viewer", "namespaces": ["A b"]}),
            Some(400),
        ),
        (
            "owner",
            json!({"role": "king", "namespaces": ["a"]}),
            Some(400),
        ),
    ] {
        let made = world.make(by, "new", user.clone()).await;
        assert_eq!(made.err(), expected, "{by} {user}");
    }
    let (code, _) = world
        .ask("admin", "DELETE", "/access/v1/users/owner", None)
        .await;
    assert_eq!(code, 404);
    let (code, all) = world.ask("admin", "GET", "/access/v1/users", None).await;
    let names = all["users"]
        .as_array()
        .unwrap()
        .iter()
        .map(|user| user["name"].as_str().unwrap());
    assert_eq!(
        (code, names.collect::<Vec<_>>()),
        (200, vec!["admin", "editor", "new", "viewer"])
    );
}

#[tokio::test]
async fn nobody_passes_on_more_time_or_claims_than_he_has() {
    let world = World::new().await;
    let few = json!({"role": "admin", "namespaces": ["a"], "classes": ["*"], "maxClaims": 2, "expiresInSeconds": 5});
    let few = world.make("owner", "few", few).await.unwrap();
    let more = json!({"role": "editor", "namespaces": ["a"], "classes": ["*"], "maxClaims": 0, "expiresInSeconds": 0});
    let more = world.make(&few, "more", more).await.unwrap();
    let path = path_of(Kind::IPAddressClaim, "a");
    let claim = |name: usize| {
        json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
            "metadata": {"name": format!("c{name}")}, "spec": {"className": "lan"}})
    };
    let claims: Vec<Value> = (0..10).map(claim).collect();
    let all = claims
        .iter()
        .map(|claim| world.ask(&more, "POST", &path, Some(claim)));
    let codes = futures::future::join_all(all).await;
    let made = codes.iter().filter(|(code, _)| *code == 201).count();
    assert_eq!(made, 2, "{codes:?}");
    tokio::time::sleep(Duration::from_millis(6_100)).await;
    assert_eq!(world.ask(&more, "GET", &path, None).await.0, 401);
}

#[tokio::test]
async fn a_request_whose_body_arrives_after_its_user_was_revoked_does_nothing() {
    let world = Arc::new(World::new().await);
    let owner = world.clone();
    let late = stream::once(async move {
        let revoked = owner.ask("owner", "DELETE", "/access/v1/users/admin", None);
        assert_eq!(revoked.await.0, 200);
        let heir = json!({"name": "heir", "role": "admin", "namespaces": ["a"]});
        Ok::<_, axum::Error>(heir.to_string())
    });
    let request = Request::post("/access/v1/users")
        .header(
            header::AUTHORIZATION,
            format!("Bearer {}", world.tokens["admin"]),
        )
        .header(header::HOST, "ledger.example:7440")
        .header(header::CONTENT_TYPE, "application/json")
        .body(Body::from_stream(late));
    let answer = world.routes.clone().oneshot(request.unwrap()).await;
    assert_eq!(answer.unwrap().status(), 401);
}

#[tokio::test]
async fn requests_at_once_keep_to_the_number_of_users_of_an_admin() {
    let world = World::new().await;
    let names: Vec<_> = (0..USERS_OF_AN_ADMIN + 20)
        .map(|n| format!("u{n}"))
        .collect();
    let viewer = json!({"role": "viewer", "namespaces": ["a"]});
    for names in names.chunks(30) {
        let made = names
            .iter()
            .map(|name| world.make("admin", name, viewer.clone()));
        futures::future::join_all(made).await;
    }
    let (_, listed) = world.ask("admin", "GET", "/access/v1/users", None).await;
    assert_eq!(listed["users"].as_array().unwrap().len(), USERS_OF_AN_ADMIN);
}
