//! Unread counts over REST.

use protocol::Seq;
use serde_json::{Value, json};

use crate::support::rest::server;

#[tokio::test]
async fn counts_leave_out_what_is_deleted_and_what_may_not_be_read() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let wish = json!({ "name": "Garden", "visibility": "public", "history": "since_joined" });
    let room = server.create_room(&ann, wish).await;
    let post = async |entry: Value| {
        let posted = server.post(&format!("/v1/rooms/{room}/entries")).by(&ann).json(entry).send().await;
        posted.expect(201).json()["seq"].as_u64().unwrap()
    };
    let before = server.send_message(&ann, room, "before Bob").await;
    server.send_message(&ann, room, "also before Bob").await;
    server.join(&bob, room).await;
    let mention = json!({ "kind": "message", "body": { "text": "@bob", "mentions": { "users": [bob.id] } } });
    let (first, second) = (post(mention.clone()).await, post(mention).await);
    let last = server.send_message(&ann, room, "last").await;
    post(json!({ "kind": "edit", "target": last, "body": { "text": "Last" } })).await;
    for target in [before, second] {
        post(json!({ "kind": "deletion", "target": target, "body": {} })).await;
    }

    let listed = server.get("/v1/rooms").by(&bob).send().await.expect(200).json()["items"][0].clone();
    let shown = server.get(&format!("/v1/rooms/{room}")).by(&bob).send().await.expect(200).json();
    for room in [listed, shown] {
        assert_eq!((&room["unread"], &room["mentions"]), (&json!(2), &json!(1)));
    }
    let path = |after: Seq| format!("/v1/rooms/{room}/unread?after={after}");
    for (who, after, unread) in
        [(&bob, 0, 2), (&bob, first, 1), (&bob, second, 1), (&bob, last, 0), (&bob, 9_999, 0), (&ann, 0, 3)]
    {
        let answer = server.get(&path(after)).by(who).send().await.expect(200).json();
        assert_eq!(answer, json!({ "unread": unread }), "after {after}");
    }
    server.get(&path(Seq::MAX)).by(&bob).send().await.expect(400).refused("invalid");
}
