//! A room decides who may post, pin, invite and mention everybody, and its owner can archive it.

use actors::rooms::AdminCommand;
use operations::Principal::Operator;
use protocol::{RoomId, UserId};
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser, lenient, server, server_on};

async fn permit(server: &RestServer, by: &SignedInUser, room: RoomId, change: Value) -> Value {
    server.patch(&format!("/v1/rooms/{room}/permissions")).by(by).json(change).send().await.expect(200).json()
        ["permissions"]
        .take()
}

#[tokio::test]
async fn in_an_announcement_room_members_and_their_bots_only_react_and_reply_in_threads() {
    let first = server().await;
    let (ann, room) = first.ann_and_room().await;
    let bob = first.new_member(&ann, room, "bob").await;
    let (bot, hook) = (
        first.create_bot(&bob, "helper", json!({ "scopes": ["write", "join"] })).await,
        first.create_hook(&ann, room).await,
    );
    first.moderate(&ann, room, bot.id, "invite").await.expect(204);
    first.join(&bot, room).await;
    assert_eq!(permit(&first, &ann, room, json!({ "post": "admins" })).await, json!({ "post": "admins" }));
    let news = first.send_message(&ann, room, "News").await;
    first.post(&hook).json(json!({ "text": "Alert" })).send().await.expect(200);
    for (kind, body, status) in [
        ("message", json!({ "text": "Hi", "thread": true }), 403),
        ("reply", json!({ "text": "Hi" }), 403),
        ("reply", json!({ "text": "Hi", "thread": true, "also_in_room": true }), 403),
        ("reply", json!({ "text": "Hi", "thread": true }), 201),
        ("reaction", json!({ "emoji": "👍" }), 201),
    ] {
        for user in [&bob, &bot] {
            first
                .send_entry(
                    user,
                    room,
                    json!({ "kind": kind, "target": (kind != "message").then_some(news), "body": body }),
                )
                .await
                .expect(status);
        }
    }
    first
        .put(&format!("/v1/rooms/{room}/streams/1"))
        .by(&bot)
        .json(json!({ "lease": room }))
        .send()
        .await
        .refused("forbidden");

    let next = server_on(first.store.clone(), lenient().0, lenient().1).await;
    let message = json!({ "kind": "message", "body": { "text": "Hi" }, "writer": "7".repeat(32), "n": 1 });
    next.send_entry(&bob, room, message.clone()).await.refused("forbidden");
    assert_eq!(permit(&next, &ann, room, json!({ "post": "default" })).await, Value::Null);
    next.send_entry(&bob, room, message).await.expect(201);
}

#[tokio::test]
async fn members_pin_invite_and_mention_as_the_room_permits_but_undo_no_moderation() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, eve) = (server.new_member(&ann, room, "bob").await, server.sign_up("eve").await);
    let pin = format!("/v1/rooms/{room}/pins/{}", server.send_message(&ann, room, "Rules").await);
    let mention = json!({ "kind": "message", "body": { "text": "@channel", "mentions": { "room": true } } });
    let attempts = async || {
        [
            server.put(&pin).by(&bob).send().await,
            server.moderate(&bob, room, eve.id, "invite").await,
            server.send_entry(&bob, room, mention.clone()).await,
        ]
        .map(|answer| answer.code())
    };
    assert_eq!(attempts().await, ["forbidden", "forbidden", ""]);
    permit(&server, &ann, room, json!({ "pin": "members" })).await;
    permit(&server, &ann, room, json!({ "invite": "members", "mention_all": "admins" })).await;
    assert_eq!(attempts().await, ["", "", "forbidden"]);
    server.post(&format!("/v1/rooms/{room}/invites")).by(&bob).send().await.refused("forbidden");
    server.moderate(&ann, room, eve.id, "kick").await.expect(204);
    assert_eq!(attempts().await[1], "forbidden");
    server.moderate(&ann, room, bob.id, "mute").await.expect(204);
    assert_eq!(attempts().await, ["muted"; 3]);
}

#[tokio::test]
async fn an_owner_reopens_only_what_no_administrator_has_archived() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let path = format!("/v1/rooms/{room}/archive");
    let archive_and_reopen = async || {
        server.put(&path).by(&ann).send().await.expect(204);
        server
            .send_entry(&ann, room, json!({ "kind": "message", "body": { "text": "Hi" } }))
            .await
            .refused("forbidden");
        server.delete(&path).by(&ann).send().await
    };
    // As version 0.2.0 did it, without a lock.
    server
        .actors
        .rooms
        .administer(room, UserId::from_u128(0), AdminCommand::SetArchived(true))
        .await
        .unwrap();
    archive_and_reopen().await.refused("forbidden");
    server.operations.room_management.set_archived(Operator, room, false).await.unwrap();
    archive_and_reopen().await.expect(204);
    server.send_message(&ann, room, "Back").await;
    server.operations.room_management.set_archived(Operator, room, true).await.unwrap();
    archive_and_reopen().await.refused("forbidden");
}
