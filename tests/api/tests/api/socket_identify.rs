//! Who opens a socket, and what becomes of one that does not say so properly.

use actors::session::OwnChange;
use std::time::Duration;

use futures_util::StreamExt;
use protocol::{Encoding, ServerFrame, client, limits};
use rookery_gateway::{SocketSettings, limits::Rate};
use serde_json::json;
use tokio_tungstenite::tungstenite::{
    Bytes, Message,
    protocol::frame::{
        Frame,
        coding::{Data, OpCode},
    },
};

use crate::support::{
    eventually,
    socket::{ENDED, room, server, server_of, server_with, settings, user},
};

#[tokio::test]
async fn welcome_is_the_first_frame() {
    let server = server().await;
    server.create_room(1, &[]).await;
    let mut client = server.connect().await;
    client.send_frame(json!({ "type": "identify", "id": 5, "token": "1.4", "client": "test" })).await;
    let welcome = client.next().await;
    assert_eq!(welcome["type"], "welcome");
    assert_eq!((&welcome["id"], &welcome["user"]), (&json!(5), &json!(user(1))));
    assert_eq!(welcome["heartbeat_ms"], 25_000);
    assert_eq!(welcome["limits"]["open_rooms"], limits::OPEN_ROOMS);
    assert_eq!(welcome["rates"]["pings"], json!({ "per_second": 10, "burst": 20 }));
    let heads = client.receive("heads").await;
    assert_eq!(heads["rooms"][0]["head"], 2, "the room's making and its maker's joining: {heads}");
    client.receive("status").await;
}

/// `docs/reference/protocol.md` has the rates that a server announces if the operator has not changed them.
#[test]
fn the_guide_has_the_default_rates() {
    let guide =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/protocol.md"))
            .unwrap();
    let rows = guide.lines().skip_while(|line| !line.starts_with("| rate |")).skip(2);
    let rows = rows.take_while(|line| line.starts_with('|')).map(|line| {
        let cells: Vec<_> = line.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        let number = |cell: &str| cell.parse::<u32>().unwrap();
        (cells[1].to_owned(), json!({ "per_second": number(cells[2]), "burst": number(cells[3]) }))
    });
    let written: serde_json::Map<_, _> = rows.collect();
    assert_eq!(json!(written), json!(SocketSettings::default().rates()));
}

#[tokio::test]
async fn a_client_that_pings_too_often_is_told_to_wait_and_stays_connected() {
    let frames = SocketSettings::default().frames;
    let pings = Rate { per_second: 100, burst: 5 };
    let server = server_with(SocketSettings { frames, pings, ..settings() }).await;
    let mut client = server.client(1).await;
    for n in 0..150 {
        client.send_frame(json!({ "type": "ping", "id": n })).await;
    }
    let last = loop {
        let error = client.receive("error").await;
        assert_eq!(error["code"], "rate_limited");
        if error["id"] == 149 {
            break error;
        }
    };
    // As long as the server has asked for.
    tokio::time::sleep(Duration::from_millis(last["retry_after_ms"].as_u64().unwrap())).await;
    client.send_frame(json!({ "type": "ping", "id": 150 })).await;
    while client.receive("pong").await["id"] != 150 {}
}

#[tokio::test]
async fn what_a_client_does_not_have_may_be_null_or_empty() {
    let server = server().await;
    for identify in [
        json!({ "type": "identify", "token": "1.4", "id": null, "ticket": null, "resume": null, "latest": null }),
        json!({ "type": "identify", "token": "", "ticket": "ticket-1", "client": "", "resume": {} }),
    ] {
        let mut client = server.connect().await;
        client.send_frame(identify).await;
        assert_eq!(client.next().await["type"], "welcome");
    }
}

#[tokio::test]
async fn tickets_are_taken_from_the_frame_and_from_the_address() {
    let server = server().await;
    server.client_with(json!({ "type": "identify", "ticket": "ticket-1" })).await;
    let request = server.request_to("/v1/socket?ticket=ticket-2", &[]);
    let mut client = server.connect_with(request).await.unwrap();
    client.send_frame(json!({ "type": "identify" })).await;
    assert_eq!(client.receive("welcome").await["user"], json!(user(2)));
}

#[tokio::test]
async fn a_client_can_choose_message_pack() {
    let server = server().await;
    let request = server.request(&[("sec-websocket-protocol", "rookery.v1.msgpack")]);
    let mut client = server.connect_with(request).await.unwrap();
    let identify = client::Identify { id: Some(1), token: Some("1".into()), ..Default::default() };
    let bytes = Encoding::MessagePack.encode_client(&protocol::ClientFrame::Identify(Box::new(identify)));
    client.send(Message::binary(bytes)).await;
    let Message::Binary(bytes) = client.socket.next().await.unwrap().unwrap() else { panic!("not binary") };
    let frame = Encoding::MessagePack.decode_server(&bytes).unwrap();
    assert!(matches!(frame, ServerFrame::Welcome(welcome) if welcome.id == Some(1)));
}

#[tokio::test]
async fn refused_credentials_have_a_close_code_of_their_own() {
    let server = server().await;
    for (identify, error, close) in [
        (json!({ "token": "nonsense" }), "unauthenticated", 4101),
        (json!({ "token": "x".repeat(limits::TOKEN_BYTES + 1) }), "unauthenticated", 4101),
        (json!({}), "unauthenticated", 4101),
        (json!({ "ticket": "spent" }), "unauthenticated", 4101),
        (json!({ "token": format!("1.{}", ENDED.as_u128()) }), "unauthenticated", 4101),
        (json!({ "token": "expired" }), "expired", 4102),
        (json!({ "token": "disabled" }), "disabled", 4104),
        (json!({ "token": "away" }), "unavailable", 4004),
    ] {
        let mut client = server.connect().await;
        let mut frame = identify.clone();
        frame["type"] = "identify".into();
        client.send_frame(frame).await;
        assert_eq!(client.close_code().await, close, "{error}");
        assert_eq!(client.receive("error").await["code"], error);
    }
    assert_eq!(server.gateway.counters().sessions.get(), 0);
}

#[tokio::test]
async fn nothing_may_come_before_identify() {
    let server = server().await;
    for first in [
        Message::text(r#"{"type":"ping"}"#),
        Message::text("rubbish"),
        Message::text(r#"{"type":"identify","token":7}"#),
        Message::binary(vec![1, 2, 3]),
    ] {
        let mut client = server.connect().await;
        client.send(first.clone()).await;
        assert_eq!(client.close_code().await, 4200, "{first:?}");
    }
}

#[tokio::test]
async fn identification_has_a_deadline_for_the_client_and_for_the_check() {
    let identify_timeout = Duration::from_millis(100);
    let server = server_with(SocketSettings { identify_timeout, ..settings() }).await;
    let mut silent = server.connect().await;
    assert_eq!(silent.close_code().await, 4100);
    let mut waiting = server.connect().await;
    waiting.send_frame(json!({ "type": "identify", "token": "never" })).await;
    assert_eq!(waiting.close_code().await, 4100);
}

#[tokio::test]
async fn an_address_has_a_maximum_number_of_unidentified_sockets() {
    let server = server_with(SocketSettings { max_unidentified_per_address: 2, ..settings() }).await;
    let mut first = server.connect().await;
    let _second = server.connect().await;
    assert_eq!(server.status(server.request(&[])).await, 429);
    first.send_frame(json!({ "type": "identify", "token": "1" })).await;
    first.receive("welcome").await;
    assert_eq!(server.status(server.request(&[])).await, 101, "who is known does not count");
}

#[tokio::test]
async fn too_many_rooms_are_not_resumed() {
    let server = server().await;
    let mut client = server.connect().await;
    let resume: serde_json::Map<_, _> = (0..=limits::RESUME_ROOMS as u128)
        .map(|number| (room(number).to_string(), json!({ "after": 1 })))
        .collect();
    client.send_frame(json!({ "type": "identify", "token": "1", "resume": resume })).await;
    assert_eq!(client.close_code().await, 4200);
    assert_eq!(client.receive("error").await["code"], "too_many");
}

#[tokio::test]
async fn a_user_has_a_maximum_number_of_sockets() {
    let actors = actors::environment::ActorSettings { user_sessions: 1, ..Default::default() };
    let server = server_of(settings(), actors).await;
    let first = server.client(1).await;
    let mut second = server.connect().await;
    second.send_frame(json!({ "type": "identify", "token": "1" })).await;
    assert_eq!(second.close_code().await, 4203);
    assert_eq!(second.receive("error").await["code"], "too_many");
    drop(first);
    eventually("the first is gone", || server.gateway.counters().sessions.get() == 0).await;
    server.client(1).await;
}

#[tokio::test]
async fn invalid_frames_are_answered_and_harm_no_other_client() {
    let server = server().await;
    let mut other = server.client(2).await;
    let mut client = server.client(1).await;
    for (text, code, id) in [
        ("", "invalid", None),
        ("{", "invalid", None),
        ("[]", "invalid", None),
        (r#"{"type":"open","id":7,"room":5}"#, "invalid", Some(7)),
        (r#"{"type":"dance","id":8}"#, "unsupported", Some(8)),
        (r#"{"type":"identify","id":9,"token":"1"}"#, "conflict", Some(9)),
    ] {
        client.send(Message::text(text)).await;
        let error = client.receive("error").await;
        assert_eq!((&error["code"], error["id"].as_u64()), (&json!(code), id), "{text}");
    }
    client.send_frame(json!({ "type": "ping", "id": 1 })).await;
    assert_eq!(client.receive("pong").await["id"], 1);
    other.send_frame(json!({ "type": "ping", "id": 2 })).await;
    assert_eq!(other.receive("pong").await["id"], 2);
    assert_eq!(server.gateway.counters().refusals(protocol::ErrorCode::Unsupported).get(), 1);
}

#[tokio::test]
async fn a_broken_client_is_closed_with_a_code_that_says_why() {
    let server = server().await;
    let text = |payload: Vec<u8>| {
        Message::Frame(Frame::message(Bytes::from(payload), OpCode::Data(Data::Text), true))
    };
    for (message, code) in [
        (Message::binary(vec![0x81, 0xa1, b'x']), 4200),
        (Message::text("x".repeat(limits::FRAME_BYTES + 1)), 4201),
        (text(vec![0xff, 0xfe]), 4200),
        (Message::Frame(Frame::message(Bytes::new(), OpCode::Data(Data::Continue), true)), 4200),
    ] {
        let mut client = server.client(1).await;
        client.send(message).await;
        assert_eq!(client.close_code().await, code);
    }
    let mut client = server.client(1).await;
    let largest = "x".repeat(limits::FRAME_BYTES);
    client.send(Message::text(largest)).await;
    assert_eq!(client.receive("error").await["code"], "invalid", "the limit itself is allowed");
}

#[tokio::test]
async fn a_flood_is_slowed_down_and_then_closed() {
    let frames = SocketSettings::default().frames;
    let server = server_with(SocketSettings { frames, ..settings() }).await;
    let mut client = server.client(1).await;
    for _ in 0..400 {
        // The server may close while this is being said.
        if futures_util::SinkExt::feed(&mut client.socket, Message::text(r#"{"type":"unwatch","users":[]}"#))
            .await
            .is_err()
        {
            break;
        }
    }
    let _ = futures_util::SinkExt::flush(&mut client.socket).await;
    assert_eq!(client.close_code().await, 4202);
    assert_eq!(client.receive("error").await["code"], "rate_limited");
}

#[tokio::test]
async fn changes_reach_the_user_and_watchers_whatever_their_flags_say() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let mut own = server.client(1).await;
    let mut watcher = server.client_with(json!({ "type": "identify", "token": "2", "changes": false })).await;
    watcher.send_frame(json!({ "type": "watch", "users": [user(1)] })).await;
    watcher.receive("presence").await;
    server.actors.users.own_state_changed(user(1), OwnChange::Settings);
    server.actors.users.profile_changed(user(1));
    assert_eq!(own.receive("changed").await, json!({ "type": "changed", "preferences": true }));
    for client in [&mut own, &mut watcher] {
        assert_eq!(client.receive("changed").await, json!({ "type": "changed", "profiles": [user(1)] }));
    }
}
