//! The operations of administrators, and the jobs that finish them.

use std::{future::pending, time::Duration};

use async_trait::async_trait;
use operations::{Error, Principal, Progress, deletion::erasure::ErasureReport};
use protocol::{ErrorCode, RoomId, UserId};
use serde_json::json;
use store::traits::kinds::{Kind, Owner};
use tokio::{sync::Notify, time::sleep};

use crate::support::rest::{RestServer, SignedInUser, lenient, server, server_on};

/// Longer than the lease of a job.
const LEASE_EXPIRED: Duration = Duration::from_secs(45);

/// The kinds of documents that are stored under this user or room.
async fn kinds_under(server: &RestServer, parent: u128) -> Vec<&'static str> {
    let mut found = Vec::new();
    for kind in Kind::all().iter().filter(|kind| kind.owner != Owner::Nobody) {
        if !server.store.documents(kind.name, parent, 0).await.unwrap().is_empty() {
            found.push(kind.name);
        }
    }
    found
}

async fn texts(server: &RestServer, reader: &SignedInUser, room: RoomId) -> String {
    server.get(&format!("/v1/rooms/{room}/entries")).by(reader).send().await.expect(200).text
}

/// Ann's room, in which Bob and his bot have written.
async fn room_with_bob_and_bot(server: &RestServer) -> (RoomId, [SignedInUser; 3]) {
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&bob, json!({ "name": "Ovens", "visibility": "public" })).await;
    server.join(&ann, room).await;
    let bot = server.create_bot(&bob, "timer", json!({ "scopes": ["read", "write"] })).await;
    server.add_bot(&bob, &bot, room).await;
    server.send_message(&bob, room, "secret of Bob").await;
    let seq = server.send_message(&bot, room, "secret of the bot").await;
    server
        .put(&format!("/v1/rooms/{room}/position"))
        .by(&bot)
        .json(json!({ "after": seq }))
        .send()
        .await
        .expect(200);
    assert_eq!(texts(server, &ann, room).await.matches("secret").count(), 2);
    (room, [ann, bob, bot])
}

/// Starts an erasure and drops it after its first room, as a crash would.
async fn interrupt_erasure(server: &RestServer, user: UserId) {
    struct Stall(Notify);

    #[async_trait]
    impl Progress<ErasureReport> for Stall {
        async fn report(&self, _: ErasureReport) {
            self.0.notify_one();
            pending().await
        }
    }

    let stall = Stall(Notify::new());
    tokio::select! {
        result = server.operations.deletion.erase_user(Principal::Operator, user, &stall) => panic!("{result:?}"),
        () = stall.0.notified() => {}
    }
}

#[tokio::test]
async fn an_erasure_includes_bots_tokens_and_positions() {
    let server = server().await;
    let (room, [ann, bob, bot]) = room_with_bob_and_bot(&server).await;
    assert_eq!(kinds_under(&server, bot.id.as_u128()).await, ["bot", "bot_token", "position"]);
    server.operations.deletion.erase_user(Principal::Operator, bob.id, &()).await.unwrap();
    for account in [bob.id, bot.id] {
        assert_eq!(kinds_under(&server, account.as_u128()).await, [""; 0]);
        assert!(server.store.user(account).await.unwrap().unwrap().is_erased());
    }
    assert!(!texts(&server, &ann, room).await.contains("secret"));
    server.get("/v1/me").by(&bot).send().await.expect(401);
}

#[tokio::test]
async fn the_next_server_finishes_an_interrupted_erasure() {
    let first = server().await;
    let (room, [ann, bob, bot]) = room_with_bob_and_bot(&first).await;
    interrupt_erasure(&first, bob.id).await;
    assert!(texts(&first, &ann, room).await.contains("secret of the bot"));
    let (auth, rest) = lenient();
    let next = server_on(first.store.clone(), auth, rest).await;
    tokio::time::pause();
    next.run_jobs();
    sleep(LEASE_EXPIRED).await;
    assert!(!texts(&next, &ann, room).await.contains("secret"));
    assert_eq!(kinds_under(&next, bot.id.as_u128()).await, [""; 0]);
}

#[tokio::test]
async fn enabling_an_account_finishes_its_interrupted_erasure_first() {
    let server = server().await;
    let (room, [ann, bob, _]) = room_with_bob_and_bot(&server).await;
    interrupt_erasure(&server, bob.id).await;
    server.operations.administration.enable_account(Principal::Operator, bob.id).await.unwrap();
    assert!(!texts(&server, &ann, room).await.contains("secret"));
    tokio::time::pause();
    server.run_jobs();
    sleep(LEASE_EXPIRED).await;
    assert!(!server.store.user(bob.id).await.unwrap().unwrap().is_closed());
    assert_eq!(server.operations.jobs.backlog(), 0);
}

#[tokio::test]
async fn a_deleted_room_loses_its_commands_and_webhooks() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    server.create_hook(&ann, room).await;
    for route in ["commands", "outgoing-hooks"] {
        let wish = json!({ "name": "deploy", "url": "http://127.0.0.1:9/" });
        server.post(&format!("/v1/rooms/{room}/{route}")).by(&ann).send_known(wish).await.expect(201);
    }
    assert_eq!(kinds_under(&server, room.as_u128()).await, ["command", "incoming_hook", "outgoing_hook"]);
    server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(204);
    tokio::time::pause();
    server.run_jobs();
    sleep(Duration::from_secs(1)).await;
    assert_eq!(kinds_under(&server, room.as_u128()).await, [""; 0]);
}

#[tokio::test]
async fn only_administrators_administer_and_the_activity_log_names_them() {
    let server = server().await;
    let (ann, bob) = (server.administrator("ann").await, server.sign_up("bob").await);
    let (operations, address) = (&server.operations, [127, 0, 0, 1].into());
    for other in [Principal::User(bob.id, address), Principal::Anonymous(address)] {
        for result in [
            operations.administration.disable_account(other, ann.id).await,
            operations.administration.enable_account(other, ann.id).await,
            operations.administration.revoke_account(other, ann.id).await,
            operations.administration.set_password(other, ann.id, "a password of Bob's choice").await,
            operations.deletion.erase_user(other, ann.id, &()).await,
            operations.accounts.create_account(other, "eve", "a password of Bob's choice").await.map(drop),
            operations.administrators.appoint(other, bob.id).await,
            operations.deletion.apply_retention(other, None, &()).await,
        ] {
            assert!(
                matches!(&result, Err(Error::Refused(refusal)) if refusal.code == ErrorCode::Forbidden),
                "{result:?}"
            );
        }
    }
    operations.administration.disable_account(Principal::User(ann.id, address), bob.id).await.unwrap();
    let log = server.get("/v1/activity").by(&ann).send().await.expect(200).json();
    let entry =
        log["items"].as_array().unwrap().iter().find(|entry| entry["action"] == "account.disabled").unwrap();
    assert_eq!([&entry["actor"], &entry["subject"]], [&json!(ann.id), &json!(bob.id)]);
}
