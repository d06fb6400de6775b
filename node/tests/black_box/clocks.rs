//! A wrong clock makes nobody wait, and deletes nothing.

use client::{Rest, rest::HttpMethod};
use protocol::{Encoding, RoomId, WriterId};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{
    retention::send,
    support::{PASSWORD, POLL, Server, connect, until, within},
};

/// Entries that retention deletes together.
const BLOCK: u64 = 4_096;

fn start() -> Server {
    let mut server = Server::prepare(&[
        ("ADMIN__LISTEN", "127.0.0.1:0"),
        ("LOG__FORMAT", "json"),
        ("RETENTION__MAX_AGE_DAYS", "30"),
        ("LIMITS__USER_SENDS_PER_SECOND", "100000"),
        ("LIMITS__USER_SENDS_BURST", "100000"),
        ("LIMITS__FRAMES_PER_SECOND", "100000"),
        ("LIMITS__FRAMES_BURST", "100000"),
    ]);
    server.set_clock("+0");
    server.run();
    server
}

fn restart(server: &mut Server, offset: &str) {
    server.kill();
    server.set_clock(offset);
    server.run();
}

async fn eventually(what: &str, holds: impl AsyncFn() -> bool) {
    within(what, async {
        while !holds().await {
            sleep(5 * POLL).await;
        }
    })
    .await;
}

/// Whether the activity log still says that the first account was created.
fn has_old_activity(server: &Server) -> bool {
    !server.admin(&["audit", "--action", "account.created"], "").is_empty()
}

fn retain(server: &Server, options: &[&str]) -> Value {
    server.admin(&[options, &["retain"]].concat(), "").pop().unwrap()
}

async fn post(person: &Rest, room: RoomId) -> u16 {
    let entry = json!({ "kind": "message", "body": { "text": "hello" } });
    person.call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(entry)).await.unwrap().status
}

#[tokio::test]
#[ignore = "needs libfaketime: make test-services"]
async fn a_clock_that_is_set_back_an_hour_makes_nobody_wait_for_it() {
    let mut server = start();
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("slow").await.unwrap();
    let slow = Some(json!({ "slow_mode_s": 2 }));
    assert_eq!(alice.call(HttpMethod::PATCH, &format!("/v1/rooms/{room}"), slow).await.unwrap().status, 200);
    bob.join(room).await.unwrap();
    for _ in 0..6 {
        assert!(server.rest().sign_in("alice", "not her password").await.is_err());
    }
    eventually("slow mode", async || post(&bob, room).await == 429).await;

    server.set_clock("-1h");
    let ask = async |person: &Rest| person.call(HttpMethod::GET, "/v1/me", None).await.unwrap();
    let old_token = server.rest().with_token(&bob.session().access_token);
    eventually("the earlier time", async || ask(&old_token).await.status != 200).await;
    assert_eq!(
        ask(&old_token).await.code(),
        Some("expired"),
        "his token is from the future, and he stays signed in"
    );
    let bob = bob.refresh().await.unwrap();
    assert_eq!(ask(&bob).await.status, 200);
    eventually("the end of slow mode", async || post(&bob, room).await == 201).await;
    eventually("a sign-in", async || server.rest().sign_in("alice", PASSWORD).await.is_ok()).await;
}

#[tokio::test]
#[ignore = "needs libfaketime: make test-services"]
async fn a_start_far_ahead_deletes_nothing_until_that_clock_has_moved_on_by_a_week() {
    let mut server = start();
    server.confirm_time(0);
    let alice = server.user("alice").await;
    let room = alice.create_room("long").await.unwrap();
    let client = connect(&alice, Encoding::MessagePack, WriterId::from_u128(0xa11ce));
    client.open(room);
    within("the stream", client.wait_live(room)).await.unwrap();
    send(&client, room, "old", BLOCK + 300).await;
    // The bucket can go once a later append says that the writers' marks include it.
    send(&client, room, "last", 1).await;
    drop(client);
    let waits = json!({ "rooms": 1, "removed": 0, "failures": 0, "waiting_for_clock": 1 });

    restart(&mut server, "+400d");
    assert_eq!(retain(&server, &[]), waits);
    assert!(!server.trusts_clock().await && server.log().contains("the clock is far ahead"));
    server.kill();
    assert_eq!(retain(&server, &["--offline"]), waits);

    restart(&mut server, "+0");
    assert!(server.trusts_clock().await && has_old_activity(&server));
    assert_eq!(retain(&server, &[]), json!({ "rooms": 1, "removed": 0, "failures": 0 }));

    // What these starts write to the activity log proves nothing, and the stops don't restart the wait.
    for offset in ["+402d", "+408d"] {
        restart(&mut server, offset);
        assert_eq!(retain(&server, &[]), waits, "{offset}");
        assert!(has_old_activity(&server) && server.export(room).head() > BLOCK, "{offset}");
    }
    restart(&mut server, "+410d");
    retain(&server, &[]);
    assert_eq!(server.export(room).head(), 0, "all messages have expired");
    until("the deletion of old activity", || !has_old_activity(&server)).await;
}

#[tokio::test]
#[ignore = "needs libfaketime: make test-services"]
async fn a_first_start_and_a_jump_wait_until_an_operator_confirms_the_time() {
    let mut server = start();
    server.user("alice").await;
    assert!(!server.trusts_clock().await && server.log().contains("no trusted note of the time"));
    restart(&mut server, "+0");
    assert!(!server.trusts_clock().await, "its own note proves nothing");
    assert!(server.admin_error(&["confirm-time", "2001-02-03"], "").contains("not 2001-02-03"));
    server.confirm_time(0);
    assert!(server.trusts_clock().await);

    server.set_clock("+400d");
    until("the warning", || server.log().contains("the clock is far ahead")).await;
    assert!(!server.trusts_clock().await && has_old_activity(&server));
    server.confirm_time(400);
    assert!(server.trusts_clock().await);
    // The hourly run has just been, and a start has one.
    restart(&mut server, "+400d");
    until("the deletion of old activity", || !has_old_activity(&server)).await;
    assert_eq!(server.admin(&["audit", "--action", "time.confirmed"], "").len(), 1);
}
