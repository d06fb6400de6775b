//! Pinned messages, the reason of a ban, who has invited somebody, and the rooms that two users share.

use actors::rooms::NewEntry;
use protocol::{
    Body, Kind, RoomId,
    moderation::{PINS, Pins},
};
use serde_json::{Value, json};
use store::rules::reading::pins;
use telemetry::TraceContext;

use crate::support::rest::{RestServer, SignedInUser, server};

/// The texts of the pinned messages.
async fn pinned(server: &RestServer, who: &SignedInUser, room: RoomId) -> Vec<String> {
    let pins = server.get(&format!("/v1/rooms/{room}/pins")).by(who).send().await.expect(200).json();
    let text = |entry: &Value| entry["body"]["text"].as_str().unwrap().to_owned();
    pins["items"].as_array().unwrap().iter().map(text).collect()
}

#[tokio::test]
async fn administrators_pin_messages_for_everybody() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "public" })).await;
    server.join(&bob, room).await;
    let rules = server.send_message(&ann, room, "the rules").await;
    let menu = server.send_message(&bob, room, "the menu").await;
    let pin = |seq: u64| format!("/v1/rooms/{room}/pins/{seq}");
    server.put(&pin(rules)).by(&bob).send().await.expect(403).refused("forbidden");
    for seq in [rules, menu, rules] {
        server.put(&pin(seq)).by(&ann).send().await.expect(204);
    }
    assert_eq!(pinned(&server, &bob, room).await, ["the menu", "the rules"]);
    // The first entry of the room is no message.
    server.put(&pin(1)).by(&ann).send().await.expect(404).refused("not_found");
    server.delete(&pin(menu)).by(&ann).send().await.expect(204);
    assert_eq!(pinned(&server, &bob, room).await, ["the rules"]);
    let deletion = json!({ "kind": "deletion", "target": rules, "body": {} });
    server.post(&format!("/v1/rooms/{room}/entries")).by(&ann).json(deletion).send().await.expect(201);
    assert!(pinned(&server, &bob, room).await.is_empty());

    let page = server.get(&format!("/v1/rooms/{room}/entries")).by(&bob).send().await.expect(200).json();
    let changes: Vec<&Value> =
        page["entries"].as_array().unwrap().iter().filter(|entry| entry["kind"] == "pins").collect();
    assert_eq!(changes.len(), 3, "a second pin of the same message changes nothing");
    assert_eq!(changes[1]["body"], json!({ "pins": [menu, rules], "changed": menu }));
}

#[tokio::test]
async fn a_pin_by_another_server_at_the_same_time_is_kept() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "private" })).await;
    let rules = server.send_message(&ann, room, "the rules").await;
    let menu = server.send_message(&ann, room, "the menu").await;
    let map = server.send_message(&ann, room, "the map").await;
    let pin = |seq: u64| format!("/v1/rooms/{room}/pins/{seq}");
    server.put(&pin(rules)).by(&ann).send().await.expect(204);

    // The other server has not recorded yet where its list is.
    let position = pins::position(&*server.store, room).await.unwrap();
    let change = Pins { pins: vec![menu, rules], changed: menu };
    let entry = NewEntry {
        user: ann.id,
        writer: pins::writer(position),
        n: 1,
        kind: Kind::from_name(PINS),
        target: None,
        body: Body::new(&serde_json::to_value(change).unwrap()).unwrap(),
        trace: TraceContext::NONE,
        seen: Default::default(),
    };
    server.actors.rooms.post(room, entry).await.unwrap();
    server.put(&pin(map)).by(&ann).send().await.expect(204);
    assert_eq!(pinned(&server, &ann, room).await, ["the map", "the menu", "the rules"]);
}

#[tokio::test]
async fn a_banned_user_reads_why() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "public" })).await;
    let (ban, show) = (format!("/v1/rooms/{room}/members/{}/ban", bob.id), format!("/v1/rooms/{room}"));
    server.join(&bob, room).await;
    let reason = json!({ "reason": "x".repeat(257) });
    server.post(&ban).by(&ann).json(reason).send().await.expect(400).refused("invalid");
    server.post(&ban).by(&ann).json(json!({ "reason": "Advertising" })).send().await.expect(204);
    let refusal = server.get(&show).by(&bob).send().await.expect(403).json();
    assert_eq!(refusal["code"], "banned");
    assert_eq!(refusal["fields"], json!([{ "field": "reason", "message": "Advertising" }]));

    // The reason of an earlier ban is none of the next.
    let unban = format!("/v1/rooms/{room}/members/{}/unban", bob.id);
    server.post(&unban).by(&ann).send().await.expect(204);
    server.post(&ban).by(&ann).send().await.expect(204);
    let refusal = server.get(&show).by(&bob).send().await.expect(403).json();
    assert_eq!((&refusal["code"], refusal.get("fields")), (&json!("banned"), None));
}

#[tokio::test]
async fn an_invitation_says_who_invites() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "private" })).await;
    let link = server.post(&format!("/v1/rooms/{room}/invites")).by(&ann).send().await.expect(201).json();
    let link = json!({ "room": room, "secret": link["secret"] });
    let preview = server.post("/v1/invites/preview").by(&bob).json(link).send().await.expect(200).json();
    assert_eq!(preview["invited_by"]["name"], "ann");

    let invite = format!("/v1/rooms/{room}/members/{}/invite", bob.id);
    server.post(&invite).by(&ann).send().await.expect(204);
    let show = format!("/v1/rooms/{room}");
    let invited = server.get(&show).by(&bob).send().await.expect(200).json();
    assert_eq!((&invited["state"], &invited["invited_by"]["name"]), (&json!("invited"), &json!("ann")));
    server.join(&bob, room).await;
    let joined = server.get(&show).by(&bob).send().await.expect(200).json();
    assert_eq!(joined.get("invited_by"), None);
}

#[tokio::test]
async fn two_users_see_the_rooms_that_they_share() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let mut rooms = Vec::new();
    for (name, has_both) in [("Shared", true), ("Own", false)] {
        let room = server.create_room(&ann, json!({ "name": name, "visibility": "public" })).await;
        if has_both {
            server.join(&bob, room).await;
        }
        rooms.push(room);
    }
    server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200);
    let shared = server.get(&format!("/v1/users/{}/rooms", ann.id)).by(&bob).send().await.expect(200).json();
    let shared: Vec<&Value> = shared["items"].as_array().unwrap().iter().map(|room| &room["id"]).collect();
    assert_eq!(shared, [&json!(rooms[0])]);
}
