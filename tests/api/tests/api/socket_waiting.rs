//! New sessions that wait because others are starting.

use std::time::Duration;

use rookery_gateway::SocketSettings;
use serde_json::json;
use tokio_tungstenite::tungstenite::Message;

use crate::support::{
    PATIENCE, eventually,
    socket::{SLOW, SocketClient, SocketServer, server_with, settings},
};

/// A server on which user 1 has a session, while that of user 2 is starting and no other may.
async fn busy(start_wait: Duration) -> (SocketServer, [SocketClient; 2]) {
    let settings = SocketSettings { starting_sessions: 1, start_wait, work_timeout: PATIENCE, ..settings() };
    let server = server_with(settings).await;
    server.create_room(1, &[3]).await;
    let mut present = server.client(1).await;
    present.receive("heads").await;
    let slow = identify(&server, &format!("2.{}", SLOW.as_u128())).await;
    eventually("the second one is starting", || server.gateway.counters().sessions.get() == 2).await;
    (server, [present, slow])
}

async fn identify(server: &SocketServer, token: &str) -> SocketClient {
    let mut client = server.connect().await;
    client.send_frame(json!({ "type": "identify", "id": 1, "token": token })).await;
    client
}

async fn until_waiting(server: &SocketServer, count: u64) {
    eventually("so many wait", || server.gateway.counters().session_queue.waiting.get() == count).await;
}

#[tokio::test]
async fn a_session_makes_room_when_it_has_its_counts_or_is_refused() {
    let server = server_with(SocketSettings { starting_sessions: 1, ..settings() }).await;
    server.create_room(1, &[]).await;
    assert_eq!(identify(&server, "1.99").await.close_code().await, 4101);
    // With a room, the same one again, and without any.
    let mut clients = Vec::new();
    for user in [1, 1, 2, 3] {
        clients.push(server.client(user).await);
    }
}

#[tokio::test]
async fn what_a_client_sends_while_it_waits_is_answered_in_order_after_welcome() {
    let (server, [mut present, _slow]) = busy(PATIENCE).await;
    let mut waiting = identify(&server, "3").await;
    waiting.send(Message::Ping("there?".into())).await;
    for n in 1..=20 {
        waiting.send_message(1, n, "early").await;
    }
    until_waiting(&server, 1).await;
    present.send_message(1, 1, "not delayed").await;
    let first = present.receive("ack").await["seq"].as_u64().unwrap();

    server.slow_sign_ins.cancel();
    assert_eq!(waiting.next().await["type"], "welcome");
    for n in 1..=20 {
        let ack = waiting.receive("ack").await;
        assert_eq!((&ack["n"], &ack["seq"]), (&json!(n), &json!(first + n)));
    }
}

#[tokio::test]
async fn a_client_that_has_waited_too_long_is_told_when_to_come_again() {
    let (server, _others) = busy(Duration::from_millis(50)).await;
    let mut late = identify(&server, "3").await;
    assert_eq!(late.close_code().await, 4004);
    let (error, goodbye) = (late.receive("error").await, late.receive("goodbye").await);
    assert_eq!((&error["id"], &error["code"]), (&json!(1), &json!("overloaded")));
    assert_eq!((&goodbye["reconnect"], &goodbye["after_ms"]), (&json!(true), &error["retry_after_ms"]));
    assert!(goodbye["after_ms"].as_u64().unwrap() >= 1_000);
}

#[tokio::test]
async fn a_client_that_goes_leaves_the_queue() {
    let (server, _others) = busy(2 * PATIENCE).await;
    let (mut polite, abrupt) = (identify(&server, "3").await, identify(&server, "4").await);
    until_waiting(&server, 2).await;
    polite.send(Message::Close(None)).await;
    drop(abrupt);
    until_waiting(&server, 0).await;
    assert_eq!(server.gateway.counters().sessions.get(), 2);
}

#[tokio::test]
async fn waiting_clients_are_sent_away_with_the_others() {
    let (server, _others) = busy(2 * PATIENCE).await;
    let mut waiting = identify(&server, "3").await;
    for _ in 0..20 {
        waiting.send_frame(json!({ "type": "ping" })).await;
    }
    until_waiting(&server, 1).await;
    server.gateway.send_away()();
    assert_eq!(waiting.next().await["type"], "goodbye");
    assert_eq!(waiting.close_code().await, 4000);
}
