//! Events under both of their names.

use super::*;

const OLD: &str = "/api/v1/namespaces/team-a/events";
const NEW: &str = "/apis/events.k8s.io/v1/namespaces/team-a/events";

#[tokio::test]
async fn an_event_is_stored_once_and_read_written_and_watched_in_both_groups() {
    let server = Server::new();
    let mut watch = server.watch(&format!("{NEW}?watch=true")).await;
    let event = json!({"apiVersion": "events.k8s.io/v1", "kind": "Event", "metadata": {"name": "e"},
        "regarding": {"kind": "IPAddressClaim", "namespace": "team-a", "name": "web"}, "note": "first"});
    let made = server.made(NEW, &event).await;
    for field in ["apiVersion", "regarding", "note"] {
        assert_eq!(made[field], event[field]);
    }
    assert_eq!(watch.next().await.unwrap()["object"], made);
    for (name, items) in [("web", json!([made])), ("db", json!([]))] {
        let list = server
            .get(&format!("{NEW}?fieldSelector=regarding.name%3D{name}"))
            .await
            .body;
        assert_eq!(
            (&list["apiVersion"], &list["items"]),
            (&event["apiVersion"], &items)
        );
    }

    let one = format!("{NEW}/e");
    server.patch(&one, &json!({"deprecatedCount": 2})).await;
    let steps = json!([{"op": "replace", "path": "/note", "value": "second"}]);
    server
        .patch_as("application/json-patch+json", &one, &steps)
        .await;
    let old = server.get(&format!("{OLD}/e")).await.body;
    assert_eq!(
        (&old["message"], &old["count"]),
        (&json!("second"), &json!(2))
    );
    assert_eq!(old["involvedObject"], event["regarding"]);

    assert_eq!(server.delete(&one).await.code, 200);
    assert!(
        server
            .get(&one)
            .await
            .refused(404, "NotFound")
            .contains("not found")
    );
}
