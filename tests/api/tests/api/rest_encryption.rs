//! Encrypted rooms, with real devices: who may switch encryption on, and what such a room takes.

mod cluster;
mod commits;
mod features;
mod files;
mod reports;
mod sign_outs;

use std::sync::Arc;

use actors::{Clock, rooms::RoomCommand};
use axum::body::Body;
use encryption::Draft;
use http::header;
use http_body_util::BodyExt;
use protocol::{Kind, RoomId, Seq, UserId};
use rookery_test_fakes::devices::{TestDevice, Transport};
use serde_json::{Value, json};
use tower::ServiceExt;

use crate::support::rest::{RestServer, SignedInUser, server};

fn transport(server: &RestServer, person: &SignedInUser) -> Transport {
    let (router, token) = (server.router.clone(), format!("Bearer {}", person.token));
    Arc::new(move |asked| {
        let request = http::Request::builder().method(asked.method).uri(asked.path);
        let request =
            request.header(header::AUTHORIZATION, &token).header(header::CONTENT_TYPE, "application/json");
        let answer =
            router.clone().oneshot(request.body(Body::from(asked.body.unwrap_or_default())).unwrap());
        Box::pin(async move {
            let (parts, body) = answer.await.unwrap().into_parts();
            let bytes = body.collect().await.unwrap().to_bytes();
            (parts.status.as_u16(), serde_json::from_slice(&bytes).unwrap_or_default())
        })
    })
}

fn device(server: &RestServer, person: &SignedInUser) -> TestDevice {
    TestDevice::new(transport(server, person), person.id, person.device, server.clock.now())
}

/// A new user with keys.
async fn person(server: &RestServer, name: &str) -> TestDevice {
    device(server, &server.sign_up(name).await).with_new_keys().await
}

/// Ann, who owns an encrypted room, and Bob in it.
async fn ann_and_bob(server: &RestServer) -> (TestDevice, TestDevice, RoomId) {
    let (mut ann, bob) = (person(server, "ann").await, person(server, "bob").await);
    let room = ann.create_encrypted_room(&[&bob]).await;
    (ann, bob, room)
}

/// Seals and sends an entry.
async fn send(device: &mut TestDevice, room: RoomId, edits: Option<Seq>, body: Value) -> Seq {
    let kind = if edits.is_some() { Kind::Edit } else { Kind::Message };
    let draft =
        Draft { id: body.to_string(), kind, target: edits, body: protocol::Body::new(&body).unwrap() };
    let body = device.keys.seal(room, &draft, true).await.unwrap();
    let entry = json!({ "kind": draft.kind, "target": edits, "body": body });
    device.call("POST", &format!("/v1/rooms/{room}/entries"), entry).await.unwrap()["seq"].as_u64().unwrap()
}

#[tokio::test]
async fn a_page_has_each_sealed_message_with_its_newest_edit_and_its_reactions() {
    let server = server().await;
    let (mut ann, _, room) = ann_and_bob(&server).await;
    let (path, seq) =
        (format!("/v1/rooms/{room}"), send(&mut ann, room, None, json!({ "text": "At 8" })).await);
    for text in ["At 9", "At 10"] {
        send(&mut ann, room, Some(seq), json!({ "text": text })).await;
    }
    for emoji in ["👍", "🍋"] {
        let body = protocol::Body::new(&json!({ "emoji": emoji })).unwrap();
        let draft = Draft { id: emoji.to_owned(), kind: Kind::Reaction, target: Some(seq), body };
        let body = ann.keys.seal(room, &draft, true).await.unwrap();
        let entry = json!({ "kind": "reaction", "target": seq, "body": body });
        ann.call("POST", &format!("{path}/entries"), entry).await.unwrap();
    }
    let mut log = ann.get(&format!("{path}/entries?after={}", seq - 1)).await["entries"].take();
    log[0]["changes"] = json!([log[2], log[3], log[4]]);
    assert_eq!(ann.get(&format!("{path}/timeline")).await["items"], json!([log[0]]));
}

#[tokio::test]
async fn members_read_each_other_and_only_messages_count_as_unread() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    ann.say(room, "Hello").await;
    let shown = bob.get(&format!("/v1/rooms/{room}")).await;
    assert_eq!((&shown["encrypted"], &shown["unread"]), (&json!(true), &json!(1)));
    bob.say(room, "Hi").await;
    assert_eq!([ann.read(room).await, bob.read(room).await], [["Hello", "Hi"]; 2]);
    let plain = ann.create_room(&[]).await;
    assert_eq!(ann.get(&format!("/v1/rooms/{plain}")).await.get("encrypted"), None);
    assert!(server.actions().await.contains(&"room.encrypted".to_owned()));
}

#[tokio::test]
async fn administrators_of_the_server_add_nobody_to_an_encrypted_room() {
    let server = server().await;
    let ((_, bob, room), boss) = (ann_and_bob(&server).await, server.administrator("boss").await);
    for request in [format!("PUT rooms/{room}/members/{}", boss.id), format!("PUT rooms/{room}/owner")] {
        server.administer(&boss, &request, json!({ "user": boss.id })).await.refused("encrypted");
    }
    server.administer(&boss, "PATCH settings", json!({ "default_rooms": [room] })).await.refused("invalid");
    server
        .administer(&boss, &format!("PUT rooms/{room}/owner"), json!({ "user": bob.user }))
        .await
        .expect(204);
}

#[tokio::test]
async fn a_room_takes_nothing_but_what_is_sealed_with_its_newest_key() {
    let server = server().await;
    let (mut ann, _, room) = ann_and_bob(&server).await;
    let (sealed, target) = (ann.seal(room, "Hello").await, ann.say(room, "First").await);
    let entries = format!("/v1/rooms/{room}/entries");
    for (kind, target) in
        [("message", None), ("reply", Some(target)), ("edit", Some(target)), ("reaction", Some(target))]
    {
        let entry = json!({ "kind": kind, "target": target, "body": { "text": "Hello", "emoji": "👍" } });
        assert_eq!(ann.call("POST", &entries, entry).await.unwrap_err(), "encrypted", "{kind}");
    }
    let answer =
        ann.call("PUT", &format!("{entries}/{target}/answer"), json!({ "body": { "text": "Hi" } })).await;
    assert_eq!(answer.unwrap_err(), "encrypted");
    for (field, value, code) in [
        ("text", json!("Hello"), Some("encrypted")),
        ("files", json!([{ "id": room, "name": "plan.pdf" }]), Some("encrypted")),
        ("files", json!([{ "id": room }]), None),
        ("commit", json!(2), Some("stale_keys")),
        ("key", json!("AAAAAAAAAAAAAAAAAAAAAA=="), Some("stale_keys")),
        ("mentions", Value::Null, None),
    ] {
        let mut body = sealed.clone();
        body[field] = value;
        assert_eq!(ann.post(room, body).await.err().as_deref(), code, "{field}");
    }
    ann.call("POST", &entries, json!({ "kind": "deletion", "target": target, "body": {} })).await.unwrap();
    let plain = ann.create_room(&[]).await;
    assert_eq!(ann.post(plain, sealed).await.unwrap_err(), "stale_keys");
    ann.post(plain, json!({ "text": "A field of my own", "sealed": true })).await.unwrap();
}

#[tokio::test]
async fn clients_neither_forge_nor_delete_the_entries_of_keys() {
    let server = server().await;
    let (ann, _, room) = ann_and_bob(&server).await;
    let entries = format!("/v1/rooms/{room}/entries");
    let commit = ann.get(&format!("{entries}?limit=1")).await["entries"][0].take();
    assert_eq!((&commit["kind"], &commit["body"]["started"]), (&json!("commit"), &json!(true)));
    for (kind, target) in
        [("commit", &Value::Null), ("keys_changed", &Value::Null), ("deletion", &commit["seq"])]
    {
        let entry = json!({ "kind": kind, "target": target, "body": commit["body"] });
        let code = ann.call("POST", &entries, entry).await.unwrap_err();
        assert!(["invalid", "unsupported"].contains(&&*code), "{kind}: {code}");
    }
}

#[tokio::test]
async fn after_each_kind_of_removal_only_repeats_are_taken_until_the_next_commit() {
    let server = server().await;
    let (mut ann, bob) = (person(&server, "ann").await, person(&server, "bob").await);
    for removal in ["leave", "kick", "ban", "decline"] {
        let room = ann.create_encrypted_room(&[]).await;
        let path = format!("/v1/rooms/{room}");
        ann.moderate(room, bob.user, "invite").await.unwrap();
        ann.keys.add(room, &[bob.user]).await.unwrap();
        assert_eq!(bob.call("GET", &format!("{path}/group"), Value::Null).await.unwrap_err(), "not_a_member");
        if removal != "decline" {
            bob.call("POST", &format!("{path}/join"), Value::Null).await.unwrap();
        }
        let sent =
            json!({ "kind": "message", "writer": room, "n": 1, "body": ann.seal(room, "Before").await });
        let first = ann.call("POST", &format!("{path}/entries"), sent.clone()).await.unwrap();
        match removal {
            "kick" | "ban" => ann.moderate(room, bob.user, removal).await.unwrap(),
            _ => bob.call("POST", &format!("{path}/leave"), Value::Null).await.unwrap(),
        };
        assert_eq!(ann.post(room, sent["body"].clone()).await.unwrap_err(), "stale_keys", "{removal}");
        assert_eq!(ann.call("POST", &format!("{path}/entries"), sent).await, Ok(first));
        ann.say(room, "After").await;
        assert_eq!(
            ann.get(&format!("{path}/entries?limit=2")).await["entries"][0]["body"]["removed"],
            json!([bob.user])
        );
    }
}

#[tokio::test]
async fn who_leaves_a_direct_room_keeps_its_keys() {
    let server = server().await;
    let (mut ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let room = ann.direct_room(bob.user).await;
    bob.keys.encrypt(room, &[ann.user]).await.unwrap();
    bob.call("POST", &format!("/v1/rooms/{room}/leave"), Value::Null).await.unwrap();
    assert!(!ann.needs_commit(room).await);
    ann.say(room, "Come back").await;
    assert_eq!(bob.read(room).await, ["Come back"]);
}

#[tokio::test]
async fn who_has_left_a_direct_room_still_lets_the_recipient_in_but_reads_nothing_there() {
    let server = server().await;
    let writer = server.sign_up("ann").await;
    let (mut ann, bob) = (device(&server, &writer).with_new_keys().await, server.sign_up("bob").await);
    let room = ann.direct_room(bob.id).await;
    ann.keys.encrypt(room, &[bob.id]).await.unwrap();
    ann.say(room, "Goodbye").await;
    ann.call("POST", &format!("/v1/rooms/{room}/leave"), Value::Null).await.unwrap();
    let (group, socket) = (format!("/v1/rooms/{room}/group"), server.connect(&writer).await);
    assert_eq!(ann.call("GET", &group, Value::Null).await.unwrap_err(), "not_a_member");

    let mut bob = device(&server, &bob).with_new_keys().await;
    assert!(socket.changes()[0].preferences);
    ann.keys.sync().await.unwrap();
    assert_eq!(bob.read(room).await, ["Goodbye"]);
    assert_eq!(ann.get("/v1/me/keys/rooms").await["rooms"], json!([]));
    for path in [group, format!("/v1/rooms/{room}/entries")] {
        assert_eq!(ann.call("GET", &path, Value::Null).await.unwrap_err(), "not_a_member");
    }
    bob.say(room, "Wait").await;
}

#[tokio::test]
async fn only_administrators_and_equals_switch_encryption_on() {
    let server = server().await;
    let (ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let mut refused = vec![(ann.create_room(&[&bob]).await, "forbidden")];
    for (visibility, durability) in [("public", "durable"), ("private", "ephemeral")] {
        let wish = json!({ "name": "Mine", "visibility": visibility, "durability": durability });
        let room = bob.call("POST", "/v1/rooms", wish).await.unwrap();
        refused.push((room["id"].as_str().unwrap().parse().unwrap(), "forbidden"));
    }
    let users = [bob.user, server.sign_up("cleo").await.id];
    let group = ann.call("PUT", "/v1/groups", json!({ "users": users })).await.unwrap();
    bob.keys.encrypt(group["id"].as_str().unwrap().parse().unwrap(), &[ann.user]).await.unwrap();
    refused.push((bob.direct_room(ann.user).await, "blocked"));
    ann.call("PUT", &format!("/v1/me/blocks/{}", bob.user), Value::Null).await.unwrap();
    for (room, code) in refused {
        assert_eq!(bob.keys.encrypt(room, &[]).await.unwrap_err().code(), code);
        assert_eq!(server.store.room(room).await.unwrap().unwrap().encryption, None);
    }
}

#[tokio::test]
async fn an_encrypted_room_has_at_most_a_hundred_people() {
    let server = server().await;
    let (mut ann, bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let room = ann.create_room(&[]).await;
    for user in (1..=100).map(UserId::from_u128) {
        server.actors.rooms.command(room, ann.user, RoomCommand::Invite(user)).await.unwrap();
    }
    assert_eq!(ann.keys.encrypt(room, &[]).await.unwrap_err().code(), "too_many");
    ann.moderate(room, UserId::from_u128(1), "kick").await.unwrap();
    ann.keys.encrypt(room, &[]).await.unwrap();
    assert_eq!(ann.moderate(room, bob.user, "invite").await.unwrap_err(), "too_many");
    let link = ann.call("POST", &format!("/v1/rooms/{room}/invites"), json!({})).await.unwrap();
    let join = json!({ "invite_secret": link["secret"] });
    assert_eq!(bob.call("POST", &format!("/v1/rooms/{room}/join"), join).await.unwrap_err(), "too_many");
    server
        .actors
        .rooms
        .command(room, UserId::from_u128(2), RoomCommand::Join { invite: None })
        .await
        .unwrap();
}

#[tokio::test]
async fn a_muted_member_confirms_a_new_device_which_joins_and_reads() {
    use encryption::AccountStatus::Waiting;
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    ann.say(room, "Before").await;
    ann.moderate(room, bob.user, "mute").await.unwrap();
    let signed_in = server.sign_in("bob").await;
    let (socket, mut phone) = (server.connect(&signed_in).await, device(&server, &signed_in));
    phone.keys.request_approval().await.unwrap();
    assert!(socket.changes()[0].preferences);
    let request = bob.get("/v1/me/keys").await["approvals"][0].take();
    assert_eq!(ann.call("PUT", "/v1/me/keys/approvals", request).await.unwrap_err(), "not_found");
    bob.keys.begin_approval(phone.device).await.unwrap();
    let Ok(Waiting { digits: Some(digits) }) = phone.keys.account().await else { panic!("no digits") };
    bob.keys.approve(phone.device, &digits).await.unwrap();
    phone.keys.finish_approval().await.unwrap();
    phone.keys.sync().await.unwrap();
    ann.say(room, "After").await;
    assert_eq!(phone.read(room).await, ["Before", "After"]);
    server.clock.advance(10 * 60_000);
    assert_eq!(
        device(&server, &server.sign_in("bob").await).get("/v1/me/keys").await["approvals"],
        json!([])
    );
}
