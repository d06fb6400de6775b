//! Drafts that follow a user between devices. `rest_encryption/features.rs` tests encrypted rooms.

use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::{
    administrators::column,
    eventually_async,
    rest::{RestServer, SignedInUser, TestResponse, server},
    socket::{SocketClient, gateway_of},
};

async fn save(server: &RestServer, by: &SignedInUser, room: RoomId, request: Value) -> TestResponse {
    server.put(&format!("/v1/rooms/{room}/draft")).by(by).json(request).send().await
}

async fn delete(server: &RestServer, by: &SignedInUser, draft: &Value) -> TestResponse {
    let [room, version] = ["room", "version"].map(|field| draft[field].as_str().unwrap());
    let thread = draft["thread"].as_u64().map(|root| format!("&thread={root}")).unwrap_or_default();
    server.delete(&format!("/v1/rooms/{room}/draft?base={version}{thread}")).by(by).send().await
}

fn replacing(base: &Value, text: &str) -> Value {
    json!({ "thread": base["thread"], "base": base["version"], "body": { "text": text } })
}

fn first(text: &str) -> Value {
    replacing(&Value::Null, text)
}

async fn texts(server: &RestServer, by: &SignedInUser, query: &str) -> Vec<String> {
    let list = server.get(&format!("/v1/me/drafts{query}")).by(by).send().await.expect(200).json();
    column(&list["items"], "/body/text")
}

async fn documents(server: &RestServer, user: &SignedInUser) -> usize {
    server.store.documents("drafts", user.id.as_u128(), 0).await.unwrap().len()
}

#[tokio::test]
async fn a_device_replaces_and_deletes_only_the_version_that_it_has_seen() {
    let server = server().await;
    let (desk, room) = server.ann_and_room().await;
    let (phone, bob) = (server.sign_in("ann").await, server.new_member(&desk, room, "bob").await);
    let old = save(&server, &desk, room, first("Dear")).await.expect(200).json();
    save(&server, &phone, room, first("Hello")).await.refused("conflict");
    let new = save(&server, &phone, room, replacing(&old, "Dear Bob")).await.expect(200).json();
    let repeated = save(&server, &phone, room, replacing(&old, "Dear Bob")).await.expect(200).json();
    assert_eq!(repeated, new, "the first response may have been lost");
    save(&server, &desk, room, replacing(&old, "Dear all")).await.refused("conflict");
    delete(&server, &desk, &old).await.refused("conflict");

    server.clock.advance(1);
    let reply = json!({ "thread": 2, "body": { "text": "Aside" } });
    let reply = save(&server, &desk, room, reply).await.expect(200).json();
    assert_eq!(texts(&server, &desk, "").await, ["Aside", "Dear Bob"]);
    assert!(texts(&server, &bob, &format!("?room={room}")).await.is_empty());
    for _ in 0..2 {
        delete(&server, &desk, &new).await.expect(204);
    }
    save(&server, &phone, room, replacing(&new, "Dear Bob,")).await.refused("conflict");
    assert_eq!(texts(&server, &phone, &format!("?room={room}")).await, ["Aside"]);
    delete(&server, &phone, &reply).await.expect(204);
    assert_eq!(documents(&server, &desk).await, 0);
}

#[tokio::test]
async fn the_users_connections_hear_of_each_change() {
    let server = server().await;
    let ((ann, room), gateway) = (server.ann_and_room().await, gateway_of(&server).await);
    let mut phone = SocketClient::identified(&gateway, &server.sign_in("ann").await.token).await;
    phone.receive("heads").await;
    let draft =
        save(&server, &ann, room, json!({ "thread": 2, "body": {"text": "Hi"} })).await.expect(200).json();
    let frame = json!({ "type": "draft", "room": room, "thread": 2, "version": draft["version"] });
    assert_eq!(phone.receive("draft").await, frame);
    delete(&server, &ann, &draft).await.expect(204);
    assert_eq!(phone.receive("draft").await, json!({ "type": "draft", "room": room, "thread": 2 }));
}

#[tokio::test]
async fn drafts_go_with_the_membership_and_with_the_room() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    for loss in ["kick", "ban"] {
        let user = server.new_member(&ann, room, loss).await;
        save(&server, &user, room, first("Unsent")).await.expect(200);
        server.moderate(&ann, room, user.id, loss).await.expect(204);
        assert!(texts(&server, &user, "").await.is_empty());
        assert_eq!(documents(&server, &user).await, 0);
    }
    save(&server, &ann, room, first("Unsent")).await.expect(200);
    server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(204);
    server.run_jobs();
    eventually_async("the draft is deleted", async || documents(&server, &ann).await == 0).await;
}

#[tokio::test]
async fn drafts_are_limited_in_each_room_and_in_their_number_of_rooms() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let mut rooms = Vec::new();
    for number in 0..=100 {
        let room = server.create_room(&ann, json!({ "name": "Room", "visibility": "private" })).await;
        let answer = save(&server, &ann, room, first("Unsent")).await;
        assert_eq!(answer.code(), if number < 100 { "" } else { "too_many" });
        rooms.push(room);
    }
    assert_eq!(documents(&server, &ann).await, 100);
    server.delete(&format!("/v1/rooms/{}", rooms[99])).by(&ann).send().await.expect(204);
    save(&server, &ann, rooms[100], first("Unsent")).await.expect(200);

    for (room, text, fitting) in [(rooms[0], "a".to_owned(), 19), (rooms[1], "a".repeat(16_000), 4)] {
        for thread in 1..=fitting + 1 {
            let answer =
                save(&server, &ann, room, json!({ "thread": thread, "body": { "text": text } })).await;
            assert_eq!(answer.code(), if thread <= fitting { "" } else { "too_many" });
        }
    }
}
