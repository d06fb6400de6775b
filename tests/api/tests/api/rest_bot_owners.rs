//! A user's bot never sees or does more than its owner, and uses its owner's quotas.

mod sequences;

use std::sync::Arc;

use actors::rooms::RoomCommand;
use operations::{Principal, file_service::FileSettings};
use protocol::RoomId;
use serde_json::{Value, json};
use store::{rules::programs::bots::Bot, traits::documents::Records};

use crate::support::rest::{
    RestServer, SignedInUser, TestResponse, lenient, server, server_on, server_with_files,
};

async fn bot_of(server: &RestServer, owner: &SignedInUser, name: &str) -> SignedInUser {
    server.create_bot(owner, name, json!({ "scopes": ["read", "write", "join", "files"] })).await
}

async fn say(server: &RestServer, by: &SignedInUser, room: RoomId) -> TestResponse {
    server.send_entry(by, room, json!({ "kind": "message", "body": { "text": "Hello" } })).await
}

async fn read(server: &RestServer, by: &SignedInUser, room: RoomId) -> TestResponse {
    server.get(&format!("/v1/rooms/{room}/entries?limit=200")).by(by).send().await
}

async fn act(server: &RestServer, by: &SignedInUser, room: RoomId, action: &str) -> TestResponse {
    server.post(&format!("/v1/rooms/{room}/{action}")).by(by).send().await
}

async fn set_role(server: &RestServer, by: &SignedInUser, room: RoomId, of: &SignedInUser, role: &str) {
    server
        .put(&format!("/v1/rooms/{room}/members/{}/role", of.id))
        .by(by)
        .json(json!({ "role": role }))
        .send()
        .await
        .expect(204);
}

async fn public_room(server: &RestServer, owner: &SignedInUser) -> RoomId {
    server.create_room(owner, json!({ "name": "Square", "visibility": "public" })).await
}

fn id(room: &Value) -> RoomId {
    room["id"].as_str().unwrap().parse().unwrap()
}

#[tokio::test]
async fn a_bot_leaves_a_group_with_its_owner_and_every_member_can_remove_it() {
    let server = server().await;
    let (ann, known) = server.ann_and_room().await;
    let (bob, eve) =
        (server.new_member(&ann, known, "bob").await, server.new_member(&ann, known, "eve").await);
    let bot = bot_of(&server, &bob, "scribe").await;
    let open = async |users| server.put("/v1/groups").by(&ann).json(json!({ "users": users })).send().await;
    open([eve.id, bot.id]).await.refused("forbidden");
    let group = id(&open([bob.id, eve.id]).await.expect(200).json());
    server.add_bot(&bob, &bot, group).await;
    server.moderate(&eve, group, bob.id, "kick").await.refused("forbidden");
    server.moderate(&eve, group, bot.id, "kick").await.expect(204);
    read(&server, &bot, group).await.refused("not_a_member");
    server.add_bot(&bob, &bot, group).await;
    read(&server, &bot, group).await.expect(200);
    act(&server, &bob, group, "leave").await.expect(204);
    read(&server, &bot, group).await.refused("not_a_member");
}

#[tokio::test]
async fn bots_and_their_invitations_go_with_a_removed_owner_also_on_the_next_server() {
    let first = server().await;
    let (ann, room) = first.ann_and_room().await;
    let bob = first.new_member(&ann, room, "bob").await;
    set_role(&first, &ann, room, &bob, "admin").await;
    let (joined, invited) = (bot_of(&first, &bob, "joined").await, bot_of(&first, &bob, "invited").await);
    first.add_bot(&bob, &joined, room).await;
    first.moderate(&bob, room, invited.id, "invite").await.expect(204);
    let (auth, rest) = lenient();
    let server = server_on(Arc::clone(&first.store), auth, rest).await;
    server.moderate(&ann, room, bob.id, "kick").await.expect(204);
    read(&server, &joined, room).await.refused("not_a_member");
    act(&server, &invited, room, "join").await.refused("forbidden");
    server.moderate(&ann, room, joined.id, "invite").await.refused("forbidden");
}

#[tokio::test]
async fn a_muted_or_banned_user_does_not_write_through_a_new_bot() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = public_room(&server, &ann).await;
    server.join(&bob, room).await;
    server.moderate(&ann, room, bob.id, "mute").await.expect(204);
    let bot = bot_of(&server, &bob, "parrot").await;
    server.join(&bot, room).await;
    say(&server, &bot, room).await.refused("muted");
    server.begin_upload(&bot, room, "a.txt", 1).await.refused("muted");
    server.moderate(&ann, room, bob.id, "unmute").await.expect(204);
    say(&server, &bot, room).await.expect(201);
    server.moderate(&ann, room, bob.id, "ban").await.expect(204);
    for bot in [bot, bot_of(&server, &bob, "another").await] {
        act(&server, &bot, room, "join").await.refused("banned");
        read(&server, &bot, room).await.refused("banned");
        server.get(&format!("/v1/rooms/{room}/members")).by(&bot).send().await.refused("banned");
    }
}

#[tokio::test]
async fn a_blocked_user_does_not_write_through_a_bot() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let (old, new) = (bot_of(&server, &bob, "old").await, bot_of(&server, &bob, "new").await);
    let (direct, block) = (format!("/v1/direct/{}", ann.id), format!("/v1/me/blocks/{}", bob.id));
    let room = id(&server.put(&direct).by(&old).send().await.expect(200).json());
    say(&server, &old, room).await.expect(201);
    server.put(&block).by(&ann).send().await.expect(204);
    say(&server, &old, room).await.refused("blocked");
    server.put(&direct).by(&new).send().await.refused("blocked");
    server.delete(&block).by(&ann).send().await.expect(204);
    say(&server, &old, room).await.expect(201);
}

#[tokio::test]
async fn the_files_of_bots_count_for_their_owner_also_after_their_deletion() {
    let server =
        server_with_files(FileSettings { user_bytes: Some(100_000), ..FileSettings::default() }).await;
    let (ann, room) = server.ann_and_room().await;
    let (one, other) = (bot_of(&server, &ann, "one").await, bot_of(&server, &ann, "other").await);
    for bot in [&one, &other] {
        server.add_bot(&ann, bot, room).await;
    }
    server.upload(&ann, room, "a.txt", &[b'a'; 40_000]).await;
    server.upload(&one, room, "b.txt", &[b'b'; 40_000]).await;
    server.delete(&format!("/v1/bots/{}", one.id)).by(&ann).send().await.expect(204);
    for account in [&ann, &other] {
        server.begin_upload(account, room, "c.txt", 20_001).await.refused("too_large");
        let rules = server.get(&format!("/v1/rooms/{room}/uploads")).by(account).send().await;
        assert_eq!(rules.json()["left_bytes"], 20_000);
    }
}

#[tokio::test]
async fn a_deleted_bot_is_erased_with_its_owner_and_a_webhook_is_not() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    set_role(&server, &ann, room, &bob, "admin").await;
    let (bot, hook) = (bot_of(&server, &bob, "scribe").await, server.create_hook(&bob, room).await);
    server.add_bot(&bob, &bot, room).await;
    say(&server, &bot, room).await.expect(201);
    server.delete(&format!("/v1/bots/{}", bot.id)).by(&bob).send().await.expect(204);
    server.moderate(&ann, room, bob.id, "ban").await.expect(204);
    server.operations.deletion.erase_user(Principal::Operator, bob.id, &()).await.unwrap();
    assert!(!read(&server, &ann, room).await.text.contains("Hello"));
    assert!(server.store.user(bot.id).await.unwrap().unwrap().is_erased());
    server.post(&hook).json(json!({ "text": "Still here" })).send().await.expect(403);
    let hooks = server.get(&format!("/v1/rooms/{room}/hooks")).by(&ann).send().await.json();
    assert_eq!(hooks["items"].as_array().unwrap().len(), 1, "its URL can be renewed");
}

#[tokio::test]
async fn a_bot_with_the_role_of_an_administrator_administers_nothing_and_forges_no_command() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bot = bot_of(&server, &ann, "janitor").await;
    server.add_bot(&ann, &bot, room).await;
    set_role(&server, &ann, room, &bot, "admin").await;
    let delete = async |target| {
        server.send_entry(&bot, room, json!({ "kind": "deletion", "target": target, "body": {} })).await
    };
    delete(server.send_message(&ann, room, "Mine").await).await.refused("forbidden");
    let own = server.send_message(&bot, room, "Its own").await;
    server.get(&format!("/v1/rooms/{room}/members?state=banned")).by(&bot).send().await.refused("forbidden");
    let forged = json!({ "text": "Done", "command": { "name": "resign", "user": ann.id } });
    server.send_entry(&ann, room, json!({ "kind": "message", "body": forged })).await.refused("forbidden");
    server.send_entry(&bot, room, json!({ "kind": "message", "body": forged })).await.refused("forbidden");
    server
        .send_entry(&bot, room, json!({ "kind": "edit", "target": own, "body": forged }))
        .await
        .refused("forbidden");
    server
        .send_entry(&bot, room, json!({ "kind": "message", "body": { "text": "Ran", "command": "ls" } }))
        .await
        .expect(201);
    delete(own).await.expect(201);
}

#[tokio::test]
async fn a_bot_shares_its_owners_turn_in_slow_mode() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let (room, bot) = (public_room(&server, &ann).await, bot_of(&server, &bob, "parrot").await);
    server.join(&bob, room).await;
    server.join(&bot, room).await;
    set_role(&server, &ann, room, &bot, "admin").await;
    let members = server.get(&format!("/v1/rooms/{room}/members")).by(&bob).send().await;
    assert!(!members.text.contains(r#""role":"admin""#), "the list shows the role that counts");
    server.change_room(&ann, room, json!({ "slow_mode_s": 60 })).await;
    say(&server, &bob, room).await.expect(201);
    say(&server, &bot, room).await.refused("rate_limited");
}

#[tokio::test]
async fn a_bot_that_an_earlier_release_has_left_without_its_owner_stays_and_is_shown_to_administrators() {
    let first = server().await;
    let (ann, room) = first.ann_and_room().await;
    let (bob, eve) = (first.sign_up("bob").await, first.new_member(&ann, room, "eve").await);
    let bot = bot_of(&first, &bob, "old").await;
    // Without this record, the room admits the bot as earlier releases did.
    let bots = Records::<Bot>::new(&*first.store);
    bots.delete((bot.id.as_u128(), 0)).await.unwrap();
    first.actors.rooms.command(room, ann.id, RoomCommand::Invite(bot.id)).await.unwrap();
    first.join(&bot, room).await;
    bots.create(&Bot { id: bot.id, owner: bob.id, room: None }).await.unwrap();
    let (auth, rest) = lenient();
    let server = server_on(Arc::clone(&first.store), auth, rest).await;
    say(&server, &bot, room).await.expect(201);
    read(&server, &bot, room).await.expect(200);
    for (viewer, shown) in [(&ann, 1), (&eve, 0)] {
        let members = server.get(&format!("/v1/rooms/{room}/members")).by(viewer).send().await.expect(200);
        assert_eq!(members.text.matches(r#""without_owner":true"#).count(), shown);
    }
}

#[tokio::test]
async fn refused_invitations_of_a_bot_use_up_no_allowance() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let bot = bot_of(&server, &bob, "scribe").await;
    for _ in 0..21 {
        let room = server.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
        server.moderate(&ann, room, bot.id, "invite").await.refused("forbidden");
    }
}
