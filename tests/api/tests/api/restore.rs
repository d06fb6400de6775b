//! The rules of a restore, with changes that began after the backup or were partly undone. Both databases are in memory.

use std::sync::Arc;

use actors::Clock;
use operations::{Principal::Operator, administration::KeptSecrets};
use protocol::{RoomId, UserId};
use serde_json::{Value, json};
use store::{
    Store,
    drivers::memory::MemoryStore,
    rules::recovery::{copy::copy, restores::expire_sessions},
};

use crate::{
    rest_team::add_emoji,
    support::rest::{PASSWORD, PICTURE, RestServer, SignedInUser, server, server_after},
};

const NO_DIFFERENCE: [&str; 0] = [];

async fn back_up(server: &RestServer) -> Arc<dyn Store> {
    let backup = Arc::new(MemoryStore::new());
    copy(&*server.store, &*backup, server.clock.now(), &mut ()).await.unwrap();
    server.clock.advance(1_000);
    backup
}

/// A server on the backup, with the changes of `replaced`. Each difference is given as its kind, room, user and both values.
async fn restore(replaced: &RestServer, backup: Arc<dyn Store>) -> (RestServer, Vec<String>) {
    replaced.clock.advance(1_000);
    expire_sessions(&*backup, replaced.clock.now()).await.unwrap();
    let server = server_after(replaced, backup).await;
    let outcome =
        Box::pin(server.operations.restore.repeat_revocations(&*replaced.store, &[])).await.unwrap();
    let summary = |difference: Value| {
        let text = |field: &str| {
            difference[field].as_str().map_or_else(|| difference[field].to_string(), str::to_owned)
        };
        ["difference", "room_name", "user_name", "before", "after"].map(text).join(" ")
    };
    let mut differences = Vec::from_iter(outcome.differences.iter().map(|one| summary(json!(one))));
    differences.extend(outcome.not_repeated);
    differences.sort();
    (server, differences)
}

/// A private room with a message.
async fn private_room(server: &RestServer, owner: &SignedInUser, name: &str, members: &[UserId]) -> RoomId {
    let room = server.create_room(owner, json!({ "name": name, "visibility": "private" })).await;
    for member in members {
        server.operations.room_management.add_member(Operator, room, *member).await.unwrap();
    }
    server.send_message(owner, room, "Early secret").await;
    room
}

async fn get(server: &RestServer, by: &SignedInUser, path: &str) -> Value {
    server.get(path).by(by).send().await.expect(200).json()
}

async fn readable(server: &RestServer, by: &SignedInUser, room: RoomId) -> String {
    server.get(&format!("/v1/rooms/{room}/entries?after=0")).by(by).send().await.text
}

#[tokio::test]
async fn a_hand_over_is_repeated_and_leaves_no_difference() {
    let server = server().await;
    let (ada, leaver, gus) =
        (server.sign_up("ada").await, server.administrator("leaver").await, server.sign_up("gus").await);
    let operations = &server.operations;
    operations.accounts.set_guest(Operator, gus.id, true).await.unwrap();
    let room = private_room(&server, &leaver, "plans", &[gus.id]).await;
    let bot = server.create_bot(&leaver, "helper", json!({ "scopes": ["read"] })).await;
    server.add_bot(&leaver, &bot, room).await;
    let backup = back_up(&server).await;

    operations.administrators.appoint(Operator, ada.id).await.unwrap();
    operations
        .administration
        .hand_over(Operator, leaver.id, ada.id, KeptSecrets { readers: true, urls: true })
        .await
        .unwrap();
    server.moderate(&ada, room, leaver.id, "kick").await.expect(204);
    operations.administration.disable_account(Operator, leaver.id).await.unwrap();
    let (server, differences) = restore(&server, backup).await;

    assert_eq!(differences, NO_DIFFERENCE);
    let (ada, gus) = (server.sign_in("ada").await, server.sign_in("gus").await);
    server
        .post("/v1/sessions")
        .json(json!({ "name": "leaver", "password": PASSWORD }))
        .send()
        .await
        .refused("disabled");
    assert!(server.admin_get(&ada, "users").await.to_string().contains("leaver"));
    assert!(readable(&server, &bot, room).await.contains("Early secret"));
    for (user, is_owner) in [(&gus, false), (&ada, true)] {
        server.delete(&format!("/v1/rooms/{room}")).by(user).send().await;
        assert_eq!(readable(&server, &gus, room).await.contains("Early secret"), !is_owner);
    }
}

#[tokio::test]
async fn what_a_lost_successor_has_received_can_be_handed_over_again() {
    let server = server().await;
    let (leaver, max) = (server.sign_up("leaver").await, server.sign_up("max").await);
    let room = private_room(&server, &leaver, "plans", &[max.id]).await;
    server.create_bot(&leaver, "helper", json!({ "scopes": ["read"] })).await;
    server.create_hook(&leaver, room).await;
    let backup = back_up(&server).await;

    let hand_over = async |server: &RestServer, to| {
        server
            .operations
            .administration
            .hand_over(Operator, leaver.id, to, KeptSecrets::default())
            .await
            .unwrap()
    };
    hand_over(&server, server.sign_up("heir").await.id).await;
    server.operations.administration.disable_account(Operator, leaver.id).await.unwrap();
    let (server, differences) = restore(&server, backup).await;

    assert!(differences.contains(&"member plans max member owner".to_owned()), "{differences:?}");
    let handed_over = hand_over(&server, max.id).await;
    assert_eq!((handed_over.bots, handed_over.webhooks), (1, 1));
}

#[tokio::test]
async fn closed_reports_and_withdrawn_profiles_are_not_shown_again() {
    let server = server().await;
    let (ada, pest) = (server.administrator("ada").await, server.sign_up("pest").await);
    let room = private_room(&server, &pest, "plans", &[ada.id]).await;
    let seq = server.send_message(&pest, room, "An insult").await;
    server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(&ada).send().await.expect(204);
    let call_oneself = async |name: &str| {
        server.patch("/v1/me").by(&pest).json(json!({ "display_name": name })).send().await.expect(200);
    };
    let shown = async |server: &RestServer, ada: &SignedInUser| {
        let profile = get(server, ada, &format!("/v1/users/{}", pest.id)).await;
        format!("{} {profile}", get(server, ada, "/v1/reports").await).matches("insult").count()
    };
    call_oneself("Another insult").await;
    assert!(shown(&server, &ada).await >= 2);
    let backup = back_up(&server).await;

    call_oneself("Pest").await;
    server.delete(&format!("/v1/reports/{room}/{seq}")).by(&ada).send().await.expect(204);
    let (server, differences) = restore(&server, backup).await;

    assert_eq!(differences, NO_DIFFERENCE);
    assert_eq!(shown(&server, &server.sign_in("ada").await).await, 0);
}

#[tokio::test]
async fn a_member_who_is_added_again_reads_no_more_history_than_before() {
    let server = server().await;
    let (ann, eve) = (server.sign_up("ann").await, server.sign_up("eve").await);
    let opened = private_room(&server, &ann, "opened", &[]).await;
    let closed_again = private_room(&server, &ann, "closed", &[]).await;
    let backup = back_up(&server).await;

    for room in [opened, closed_again] {
        server.change_room(&ann, room, json!({ "visibility": "public" })).await;
        server.join(&eve, room).await;
    }
    server.change_room(&ann, closed_again, json!({ "visibility": "private" })).await;
    let (server, differences) = restore(&server, backup).await;

    assert_eq!(differences, ["member closed eve member null", "reads_from closed null 4 1"]);
    let eve = server.sign_in("eve").await;
    assert_eq!(server.room_names(&eve).await, ["opened"]);
    for room in [opened, closed_again] {
        assert!(!readable(&server, &eve, room).await.contains("Early secret"));
    }
}

#[tokio::test]
async fn a_deletion_of_what_is_gone_anyway_leaves_no_difference() {
    let server = server().await;
    let (ada, bob) = (server.sign_up("ada").await, server.sign_up("bob").await);
    let room = private_room(&server, &ada, "plans", &[bob.id]).await;
    let (erased, edited) = (
        server.send_message(&bob, room, "Withdrawn").await,
        server.send_message(&ada, room, "Withdrawn").await,
    );
    let edit = json!({ "kind": "edit", "target": edited, "body": { "text": "Withdrawn" } });
    let edit = server.send_entry(&ada, room, edit).await.expect(201).json()["seq"].as_u64().unwrap();
    server.operations.deletion.erase_user(Operator, bob.id, &()).await.unwrap();
    let backup = back_up(&server).await;

    for target in [erased, edit, edited] {
        server
            .send_entry(&ada, room, json!({ "kind": "deletion", "target": target, "body": {} }))
            .await
            .expect(201);
    }
    let (server, differences) = restore(&server, backup).await;

    assert_eq!(differences, NO_DIFFERENCE);
    let entries = readable(&server, &server.sign_in("ada").await, room).await;
    assert!(entries.contains("Early secret") && !entries.contains("Withdrawn"), "{entries}");
}

#[tokio::test]
async fn a_mute_a_pause_a_removed_job_title_and_disabled_previews_are_repeated() {
    let server = server().await;
    let ada = server.sign_up("ada").await;
    let room = format!("/v1/rooms/{}", private_room(&server, &ada, "plans", &[]).await);
    server.patch("/v1/me").by(&ada).json(json!({ "title": "Intern" })).send().await.expect(200);
    let backup = back_up(&server).await;

    let tomorrow = server.clock.now() + 86_400_000;
    for (request, change) in [
        (server.put(&format!("{room}/notifications")), json!({ "level": "nothing" })),
        (server.put(&format!("{room}/previews/settings")), json!({ "enabled": false })),
        (server.patch("/v1/me/notifications"), json!({ "paused_until": tomorrow })),
        (server.patch("/v1/me"), json!({ "title": "" })),
    ] {
        assert!(request.by(&ada).json(change).send().await.status.is_success());
    }
    let (server, _) = restore(&server, backup).await;

    let ada = server.sign_in("ada").await;
    let settings = get(&server, &ada, "/v1/me/notifications").await;
    assert_eq!(
        json!([settings["rooms"][0]["level"], settings["paused_until"]]),
        json!(["nothing", tomorrow])
    );
    assert!(server.me(&ada).await["title"].is_null());
    assert_eq!(get(&server, &ada, &format!("{room}/previews/settings")).await["enabled"], false);
}

#[tokio::test]
async fn changes_of_drafts_groups_and_emoji_are_repeated() {
    let server = server().await;
    let ada = server.administrator("ada").await;
    let (sent, unsent) =
        (private_room(&server, &ada, "sent", &[]).await, private_room(&server, &ada, "unsent", &[]).await);
    let put =
        async |path: &str, body: Value| server.put(path).by(&ada).json(body).send().await.expect(200).json();
    let picture_of_new = async |name: &str| {
        let emoji = add_emoji(&server, &ada, name, PICTURE).await.expect(201).json();
        format!("/v1/emoji-pictures/{}", emoji["picture"].as_str().unwrap())
    };
    let draft = put(&format!("/v1/rooms/{sent}/draft"), json!({ "body": { "text": "Sent" } })).await;
    put("/v1/admin/user-groups/old", json!({ "members": [ada.id] })).await;
    let deleted = picture_of_new("rude").await;
    let backup = back_up(&server).await;

    let (added, newcomer) = (picture_of_new("rook").await, server.sign_up("bob").await);
    let draft = format!("/v1/rooms/{sent}/draft?base={}", draft["version"].as_str().unwrap());
    for path in ["/v1/admin/emoji/rude", "/v1/admin/user-groups/old", &draft] {
        server.delete(path).by(&ada).send().await.expect(204);
    }
    put("/v1/admin/user-groups/new", json!({ "members": [ada.id, newcomer.id] })).await;
    put(&format!("/v1/rooms/{unsent}/draft"), json!({ "body": { "text": "Unsent" } })).await;
    let before = get(&server, &ada, "/v1/me/drafts").await;
    let (server, _) = restore(&server, backup).await;

    let ada = server.sign_in("ada").await;
    let after = get(&server, &ada, "/v1/me/drafts").await;
    assert_eq!(after["items"], before["items"]);
    assert_ne!(after["incarnation"], before["incarnation"]);
    let groups = get(&server, &ada, "/v1/user-groups").await;
    assert_eq!(groups["items"], json!([{ "name": "new", "description": "", "members": [ada.id] }]));
    assert_eq!(get(&server, &ada, "/v1/emoji").await["items"][0]["name"], "rook");
    for (picture, status) in [(deleted, 404), (added, 200)] {
        server.get(&picture).send().await.expect(status);
    }
}
