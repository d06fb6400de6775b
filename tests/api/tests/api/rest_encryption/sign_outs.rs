//! What follows when a device, a user or a room is gone.

use std::time::Duration;

use actors::Clock;
use operations::Principal;
use serde_json::{Value, json};
use store::rules::recovery::restores::expire_sessions;
use tokio::time::sleep;

use super::{ann_and_bob, commits::stored, device, person, transport};
use crate::{
    rest_mail::{confirmed, secret},
    rest_session_ends::resume,
    support::rest::{PASSWORD, RestServer, server, signed_in},
};

/// After this time a requested check is done.
pub(super) const CHECKED: Duration = Duration::from_secs(31);

async fn ids(server: &RestServer, kind: &'static str, parent: u128) -> Vec<u128> {
    server.store.documents(kind, parent, 0).await.unwrap().into_iter().map(|(id, _)| id).collect()
}

#[tokio::test]
async fn every_end_of_a_sign_in_with_keys_outdates_the_keys_of_its_rooms() {
    let server = server().await;
    let (mut ann, bob, room) = ann_and_bob(&server).await;
    server.delete("/v1/sessions/current").by(&server.sign_in("bob").await).send().await.expect(204);
    assert!(!ann.needs_commit(room).await, "that device had no keys");
    for way in ["itself", "refresh token", "other device", "reuse", "password", "everywhere"] {
        let lost = server.sign_in("bob").await;
        device(&server, &lost).recovered(&bob).await;
        let (sealed, other) = (ann.seal(room, way).await, server.sign_in("bob").await);
        assert!(ids(&server, "key_packages", bob.user.as_u128()).await.contains(&lost.device.as_u128()));
        let refresh = json!({ "refresh_token": lost.refresh });
        let password = json!({ "old_password": PASSWORD, "new_password": PASSWORD });
        let request = match way {
            "itself" => server.delete("/v1/sessions/current").by(&lost),
            "refresh token" => server.delete("/v1/sessions/current").json(refresh),
            "other device" => server.delete(&format!("/v1/sessions/{}", lost.device)).by(&other),
            "reuse" => {
                let thief = signed_in(&server.refresh(&lost.refresh).await.expect(200));
                server.get("/v1/me").by(&thief).send().await.expect(200);
                server.clock.advance(2 * 60_000);
                server.post("/v1/sessions/refresh").json(refresh)
            }
            "password" => server.put("/v1/me/password").by(&other).json(password),
            _ => server.delete("/v1/sessions").by(&other),
        };
        request.send().await;
        assert_eq!(ann.post(room, sealed).await.unwrap_err(), "stale_keys", "{way}");
        assert_eq!(ann.get("/v1/me/keys/rooms").await["rooms"][0]["needs_commit"], true);
        assert!(!ids(&server, "key_packages", bob.user.as_u128()).await.contains(&lost.device.as_u128()));
        ann.say(room, way).await;
    }
    let mut back = device(&server, &server.sign_in("bob").await).recovered(&bob).await;
    assert_eq!(
        back.read(room).await.len(),
        6,
        "also what was written while he had no device, without Ann's help"
    );
}

#[tokio::test]
async fn a_sign_out_also_reaches_a_direct_room_that_was_left_and_an_invitation() {
    let server = server().await;
    let (mut ann, bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let rooms = [ann.direct_room(bob.user).await, ann.create_room(&[]).await];
    ann.moderate(rooms[1], bob.user, "invite").await.unwrap();
    for room in rooms {
        ann.keys.encrypt(room, &[bob.user]).await.unwrap();
    }
    bob.call("POST", &format!("/v1/rooms/{}/leave", rooms[0]), Value::Null).await.unwrap();
    bob.call("DELETE", "/v1/sessions/current", Value::Null).await.unwrap();
    assert!(ann.needs_commit(rooms[0]).await && ann.needs_commit(rooms[1]).await);
}

#[tokio::test]
async fn a_bot_reads_with_its_own_keys_until_its_token_is_revoked() {
    let server = server().await;
    let (mut ann, _, room) = ann_and_bob(&server).await;
    let (owner, other) = (server.sign_in("ann").await, ann.create_encrypted_room(&[]).await);
    let account = server.create_bot(&owner, "scribe", json!({ "scopes": ["read"], "room": room })).await;
    let mut bot = device(&server, &account).with_new_keys().await;
    server.add_bot(&owner, &account, room).await;
    server.add_bot(&owner, &account, other).await;
    ann.keys.add(room, &[bot.user]).await.unwrap();
    ann.say(room, "Take notes").await;
    assert_eq!(bot.read(room).await, ["Take notes"]);
    assert_eq!(bot.get("/v1/me/keys/rooms").await["rooms"].as_array().unwrap().len(), 1);
    server
        .delete(&format!("/v1/bots/{}/tokens/{}", bot.user, bot.device))
        .by(&owner)
        .send()
        .await
        .expect(204);
    assert!(ann.needs_commit(room).await);
    server.delete(&format!("/v1/bots/{}", bot.user)).by(&owner).send().await.expect(204);
    assert!(ids(&server, "key_box", bot.user.as_u128()).await.is_empty());
}

#[tokio::test]
async fn rooms_learn_of_a_sign_out_after_a_crash_and_of_one_that_no_request_has_seen() {
    let server = server().await;
    let (mut ann, bob, room) = ann_and_bob(&server).await;
    let phone = device(&server, &server.sign_in("bob").await).recovered(&bob).await;
    tokio::time::pause();
    server.run_jobs();
    sleep(CHECKED).await;
    assert!(!ann.needs_commit(room).await);
    // The server ends before it has told any room.
    server.operations.sessions.schedule_key_check(bob.user).await.unwrap();
    server.store.end_sign_in(phone.device).await.unwrap();
    sleep(CHECKED).await;
    assert!(ann.needs_commit(room).await);
    ann.say(room, "Without the phone").await;
    // Without a check, as when it expires.
    server.store.end_sign_in(bob.device).await.unwrap();
    sleep(CHECKED).await;
    assert!(!ann.needs_commit(room).await);
    sleep(Duration::from_secs(60 * 60)).await;
    assert!(ann.needs_commit(room).await);
}

#[tokio::test]
async fn keys_go_with_their_user_and_commits_with_their_room() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    bob.say(room, "Hello").await;
    assert_eq!(ids(&server, "key_backup", room.as_u128()).await.len(), 2);
    server.operations.deletion.erase_user(Principal::Operator, bob.user, &()).await.unwrap();
    for kind in ["key_box", "key_packages"] {
        assert!(ids(&server, kind, bob.user.as_u128()).await.is_empty(), "{kind:?}");
    }
    assert_eq!(ids(&server, "key_backup", room.as_u128()).await, [ann.user.as_u128()]);
    ann.say(room, "Alone").await;
    ann.call("DELETE", &format!("/v1/rooms/{room}"), Value::Null).await.unwrap();
    let kept = async || {
        let mut counts = vec![ids(&server, "key_backup", room.as_u128()).await.len()];
        for (kind, number) in [("commit", 1), ("commit", 2), ("commit_group", 2), ("commit_summary", 1)] {
            counts.push(stored(&server, kind, room, number).await.len());
        }
        counts
    };
    assert!(!kept().await.contains(&0));
    tokio::time::pause();
    server.run_jobs();
    sleep(CHECKED).await;
    assert_eq!(kept().await, [0; 5]);
}

#[tokio::test]
async fn a_forgotten_password_ends_the_devices_but_not_the_keys() {
    let server = server().await;
    let mut ann = device(&server, &confirmed(&server, "ann", "ann@example.org").await).with_new_keys().await;
    let room = ann.create_encrypted_room(&[]).await;
    ann.say(room, "A note").await;
    server.post("/v1/password-reset").json(json!({ "name": "ann" })).send().await;
    let reset = json!({ "token": secret(&server, "ann@example.org", "reset-password").await, "new_password": PASSWORD });
    let mut careful = reset.clone();
    careful["unless_keys"] = true.into();
    server.put("/v1/password-reset").json(careful).send().await.expect(409);
    assert!(!ann.needs_commit(room).await);
    server.put("/v1/password-reset").json(reset).send().await.expect(204);
    let again = device(&server, &server.sign_in("ann").await);
    assert!(again.needs_commit(room).await);
    assert_eq!(again.recovered(&ann).await.read(room).await, ["A note"]);
}

#[tokio::test]
async fn a_resumed_device_reads_what_it_has_missed_and_its_next_sign_out_reaches_the_room() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    ann.say(room, "Before").await;
    expire_sessions(&*server.store, server.clock.now()).await.unwrap();
    ann.replace_transport(transport(&server, &resume(&server, "ann", ann.device).await));
    tokio::time::pause();
    server.run_jobs();
    sleep(Duration::from_secs(61 * 60)).await;
    // Paused time would run past the request's deadline while another thread hashes Bob's password.
    tokio::time::resume();
    assert!(ann.needs_commit(room).await);
    ann.say(room, "Meanwhile").await;

    bob.replace_transport(transport(&server, &resume(&server, "bob", bob.device).await));
    bob.keys.sync().await.unwrap();
    ann.keys.sync().await.unwrap();
    assert_eq!(bob.read(room).await, ["Before", "Meanwhile"]);
    bob.say(room, "Back").await;
    bob.call("DELETE", "/v1/sessions/current", Value::Null).await.unwrap();
    assert!(ann.needs_commit(room).await);
}

#[tokio::test]
async fn a_device_whose_session_has_expired_early_stays_unlocked_while_others_go_on() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    let mut phone = device(&server, &server.sign_in("bob").await).recovered(&bob).await;
    let devices = [phone.device, server.sign_in("bob").await.device];
    server.operations.sessions.expire_devices(bob.user, &devices, "logout at the provider").await.unwrap();
    assert!(ann.needs_commit(room).await);
    bob.keys.sync().await.unwrap();
    bob.say(room, "Meanwhile").await;
    let listed = bob.get("/v1/sessions").await["items"].as_array().unwrap().clone();
    let expired: Vec<_> =
        listed.iter().filter(|one| one["expired"] == true).map(|one| &one["device"]).collect();
    assert_eq!(expired, [&json!(phone.device)], "so that it can be signed out");

    phone.replace_transport(transport(&server, &resume(&server, "bob", phone.device).await));
    phone.keys.sync().await.unwrap();
    assert_eq!(phone.read(room).await, ["Meanwhile"]);
    phone.say(room, "Back").await;
    assert_eq!(ann.read(room).await, ["Meanwhile", "Back"]);
}
