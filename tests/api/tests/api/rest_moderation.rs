//! What holds after moderation: who may come back, what is left of deleted messages, and how far back others read.

use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser, TestResponse, server};

async fn act(server: &RestServer, by: &SignedInUser, room: RoomId, on: &SignedInUser, act: &str) {
    let path = format!("/v1/rooms/{room}/members/{}/{act}", on.id);
    server.post(&path).by(by).send().await.expect(204);
}

async fn set_role(server: &RestServer, by: &SignedInUser, room: RoomId, on: &SignedInUser, role: &str) {
    let path = format!("/v1/rooms/{room}/members/{}/role", on.id);
    server.put(&path).by(by).json(json!({ "role": role })).send().await.expect(204);
}

/// The secret of a new invitation link.
async fn link(server: &RestServer, by: &SignedInUser, room: RoomId) -> Value {
    let path = format!("/v1/rooms/{room}/invites");
    server.post(&path).by(by).send().await.expect(201).json()["secret"].clone()
}

async fn join(server: &RestServer, who: &SignedInUser, room: RoomId, secret: &Value) -> TestResponse {
    let body = json!({ "invite_secret": secret });
    server.post(&format!("/v1/rooms/{room}/join")).by(who).json(body).send().await
}

async fn post(server: &RestServer, who: &SignedInUser, room: RoomId, entry: Value) -> TestResponse {
    server.post(&format!("/v1/rooms/{room}/entries")).by(who).json(entry).send().await
}

async fn texts(server: &RestServer, who: &SignedInUser, room: RoomId) -> Vec<String> {
    let page = server.get(&format!("/v1/rooms/{room}/entries")).by(who).send().await.expect(200).json();
    let entries = page["entries"].as_array().unwrap();
    entries.iter().filter_map(|entry| Some(entry["body"]["text"].as_str()?.to_owned())).collect()
}

#[tokio::test]
async fn the_links_of_a_former_administrator_end() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let cleo = server.sign_up("cleo").await;
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "private" })).await;
    let entrance = link(&server, &ann, room).await;
    for ending in ["kick", "demote", "leave"] {
        server.clock.advance(1_000);
        let again = link(&server, &ann, room).await;
        join(&server, &bob, room, &again).await.expect(200);
        set_role(&server, &ann, room, &bob, "admin").await;
        let secret = link(&server, &bob, room).await;
        let preview = json!({ "room": room, "secret": secret });
        server.post("/v1/invites/preview").by(&cleo).json(preview.clone()).send().await.expect(200);
        match ending {
            "kick" => act(&server, &ann, room, &bob, "kick").await,
            "demote" => set_role(&server, &ann, room, &bob, "member").await,
            _ => _ = server.post(&format!("/v1/rooms/{room}/leave")).by(&bob).send().await.expect(204),
        }
        if ending != "demote" {
            join(&server, &bob, room, &secret).await.expect(410).refused("invite_invalid");
        }
        join(&server, &cleo, room, &secret).await.expect(410).refused("invite_invalid");
        server.post("/v1/invites/preview").by(&cleo).json(preview).send().await.expect(410);
        if ending == "demote" {
            set_role(&server, &ann, room, &bob, "admin").await;
            join(&server, &cleo, room, &secret).await.expect(410).refused("invite_invalid");
        }
    }
    join(&server, &cleo, room, &entrance).await.expect(200);
}

#[tokio::test]
async fn who_was_put_out_needs_a_newer_invitation() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    for visibility in ["private", "public"] {
        let room = server.create_room(&ann, json!({ "name": "Club", "visibility": visibility })).await;
        let old = link(&server, &ann, room).await;
        join(&server, &bob, room, &old).await.expect(200);
        act(&server, &ann, room, &bob, "kick").await;
        if visibility == "public" {
            join(&server, &bob, room, &old).await.expect(200);
            continue;
        }
        join(&server, &bob, room, &old).await.expect(410).refused("invite_invalid");
        server.clock.advance(1_000);
        let new = link(&server, &ann, room).await;
        join(&server, &bob, room, &new).await.expect(200);
        act(&server, &ann, room, &bob, "ban").await;
        act(&server, &ann, room, &bob, "unban").await;
        join(&server, &bob, room, &new).await.expect(410).refused("invite_invalid");
    }
}

#[tokio::test]
async fn in_a_direct_room_only_the_author_deletes() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let direct = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200).json();
    let room: RoomId = direct["id"].as_str().unwrap().parse().unwrap();
    let threat = server.send_message(&ann, room, "a threat").await;
    server.send_message(&bob, room, "stop").await;
    let delete = json!({ "kind": "deletion", "target": threat, "body": {} });
    post(&server, &bob, room, delete.clone()).await.expect(403).refused("forbidden");
    let other = server.send_message(&bob, room, "evidence").await;
    let others = json!({ "kind": "deletion", "target": other, "body": {} });
    post(&server, &ann, room, others).await.expect(403).refused("forbidden");
    assert_eq!(texts(&server, &ann, room).await, ["a threat", "stop", "evidence"]);
    post(&server, &ann, room, delete).await.expect(201);
    assert_eq!(texts(&server, &bob, room).await, ["stop", "evidence"]);
}

#[tokio::test]
async fn nothing_of_a_deleted_message_is_left() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "private" })).await;
    let seq = server.send_message(&ann, room, "secret").await;
    let amend =
        |kind: &str, target: u64| json!({ "kind": kind, "target": target, "body": { "text": "secret" } });
    let edit =
        post(&server, &ann, room, amend("edit", seq)).await.expect(201).json()["seq"].as_u64().unwrap();
    post(&server, &ann, room, amend("reaction", seq)).await.expect(201);
    post(&server, &ann, room, amend("edit", edit)).await.expect(400).refused("invalid");
    post(&server, &ann, room, amend("deletion", seq)).await.expect(201);
    for kind in ["edit", "reaction"] {
        post(&server, &ann, room, amend(kind, seq)).await.expect(400).refused("invalid");
    }
    assert!(texts(&server, &ann, room).await.is_empty());
    let stored = async || {
        let rows = server.store.rows_after(room, 0, 99, 99).await.unwrap();
        rows.iter()
            .filter(|row| row.body.as_ref().is_some_and(|body| body.as_json().contains("secret")))
            .count()
    };
    let emptied = async {
        while stored().await > 0 {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(crate::support::PATIENCE, emptied).await.expect("the database forgets it, too");
}

#[tokio::test]
async fn a_longer_history_does_not_show_what_was_said_before() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let cleo = server.sign_up("cleo").await;
    for durability in ["durable", "ephemeral"] {
        let wish = json!({ "name": "Club", "visibility": "private", "history": "since_joined", "durability": durability });
        let room = server.create_room(&ann, wish).await;
        server.send_message(&ann, room, "before").await;
        act(&server, &ann, room, &bob, "invite").await;
        server.join(&bob, room).await;
        set_role(&server, &ann, room, &bob, "admin").await;
        server.send_message(&ann, room, "with bob").await;
        assert_eq!(texts(&server, &bob, room).await, ["with bob"], "{durability}");
        let change = json!({ "history": "all", "visibility": "public" });
        server.patch(&format!("/v1/rooms/{room}")).by(&bob).json(change).send().await.expect(200);
        server.send_message(&ann, room, "open").await;
        assert_eq!(texts(&server, &bob, room).await, ["with bob", "open"], "{durability}");
        server.join(&cleo, room).await;
        assert_eq!(texts(&server, &cleo, room).await, ["open"], "{durability}");
        assert_eq!(texts(&server, &ann, room).await, ["before", "with bob", "open"], "{durability}");
    }
}

#[tokio::test]
async fn a_direct_room_can_be_left_and_opened_again() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let to_ann = format!("/v1/direct/{}", ann.id);
    let direct = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200).json();
    let room: RoomId = direct["id"].as_str().unwrap().parse().unwrap();
    let count = async || {
        let list = server.get("/v1/rooms").by(&bob).send().await.expect(200).json();
        list["items"].as_array().unwrap().len()
    };
    server.send_message(&ann, room, "hello").await;
    assert_eq!(count().await, 1, "a message arrives without consent");
    let leave = format!("/v1/rooms/{room}/leave");
    server.post(&leave).by(&bob).send().await.expect(204);
    server.post(&leave).by(&bob).send().await.expect(204);
    assert_eq!(count().await, 0);
    server.send_message(&ann, room, "still there?").await;
    assert_eq!((count().await, texts(&server, &bob, room).await.len()), (1, 2));
    server.post(&leave).by(&bob).send().await.expect(204);
    server.put(&to_ann).by(&bob).send().await.expect(200);
    assert_eq!(count().await, 1);

    server.post(&leave).by(&bob).send().await.expect(204);
    server.put(&format!("/v1/me/blocks/{}", ann.id)).by(&bob).send().await.expect(204);
    let hello = json!({ "kind": "message", "body": { "text": "hello?" } });
    post(&server, &ann, room, hello).await.expect(403).refused("blocked");
    assert_eq!(count().await, 0, "nobody whom one has blocked brings one back");
}
