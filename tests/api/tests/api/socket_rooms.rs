//! Rooms over sockets: say, hear, come back.

use std::time::Duration;

use actors::rooms::RoomCommand;
use protocol::{
    ErrorCode,
    entry::{Durability, HistoryAccess},
    limits,
};
use rookery_gateway::SocketSettings;
use serde_json::json;

use crate::support::socket::{message_frame, room, server, server_with, settings, user};

#[tokio::test]
async fn a_message_reaches_all_members_and_is_acknowledged() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let (mut alice, mut bob) = (server.client(1).await, server.client(2).await);
    let opened = alice.open(1, None).await;
    assert_eq!((&opened["head"], &opened["durability"]), (&json!(3), &json!("durable")));
    bob.open(1, Some(3)).await;
    alice.send_message(1, 1, "hello").await;
    let ack = alice.receive("ack").await;
    assert_eq!((&ack["n"], &ack["seq"]), (&json!(1), &json!(4)));
    let heard = bob.receive("entries").await;
    assert_eq!(heard["entries"][0]["body"]["text"], "hello");
    assert_eq!(heard["entries"][0]["from"], json!(user(1)));
}

#[tokio::test]
async fn a_repeated_send_gets_the_same_answer() {
    let server = server().await;
    server.create_room(1, &[]).await;
    let mut alice = server.client(1).await;
    alice.send_message(1, 1, "hello").await;
    let first = alice.receive("ack").await;
    alice.send_message(1, 1, "hello").await;
    assert_eq!(alice.receive("ack").await, first);
    alice.send_message(1, 1, "something else").await;
    assert_eq!(alice.receive("refused").await["code"], "conflict");
    alice.send_message(1, 5, "too far").await;
    let refused = alice.receive("refused").await;
    assert_eq!((&refused["code"], &refused["expected"]), (&json!("out_of_order"), &json!(2)));
    assert_eq!(server.gateway.counters().refusals(ErrorCode::Conflict).get(), 1);
}

#[tokio::test]
async fn nobody_sends_entries_that_only_the_server_creates() {
    let server = server().await;
    server.create_room(1, &[]).await;
    let mut owner = server.client(1).await;
    for kind in ["membership", "pins", "ban_reason"] {
        let body = json!({ "text": "this would outlive an erasure" });
        owner.send_frame(json!({ "type": "send", "room": room(1), "kind": kind, "body": body })).await;
        assert_eq!(owner.receive("refused").await["code"], "unsupported", "{kind}");
    }
}

#[tokio::test]
async fn the_server_numbers_messages_that_have_no_number() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let (mut alice, mut bob) = (server.client(1).await, server.client(2).await);
    bob.open(1, Some(3)).await;
    let say =
        |text: &str| json!({ "type": "send", "room": room(1), "kind": "message", "body": { "text": text } });
    for text in ["one", "one"] {
        alice.send_frame(say(text)).await;
        assert_eq!(bob.receive("entries").await["entries"][0]["body"]["text"], text);
    }
    let acks = [alice.receive("ack").await, alice.receive("ack").await];
    assert_eq!((&acks[0]["n"], &acks[1]["n"]), (&json!(1), &json!(2)));
    assert_eq!(acks[0]["writer"], acks[1]["writer"]);

    // A refused number would be missing: the next message has another writer.
    alice
        .send_frame(json!({ "type": "send", "room": room(1), "kind": "edit", "target": 1, "body": {} }))
        .await;
    assert_eq!(alice.receive("refused").await["writer"], acks[0]["writer"]);
    alice.send_frame(say("two")).await;
    let ack = alice.receive("ack").await;
    assert_eq!(ack["n"], 1);
    assert_ne!(ack["writer"], acks[0]["writer"]);

    let mut half = say("half a number");
    half["n"] = json!(1);
    alice.send_frame(half).await;
    assert_eq!(alice.receive("error").await["code"], "invalid");
}

#[tokio::test]
async fn many_sends_at_once_are_answered_in_order() {
    let server = server().await;
    server.create_room(1, &[]).await;
    let mut alice = server.client(1).await;
    for n in 1..=limits::WINDOW_SENDS as u64 {
        alice.send_message(1, n, "hello").await;
    }
    for n in 1..=limits::WINDOW_SENDS as u64 {
        assert_eq!(alice.receive("ack").await["n"], n);
    }
}

#[tokio::test]
async fn a_refused_room_says_why() {
    let server = server().await;
    server.create_room(1, &[]).await;
    let mut eve = server.client(3).await;
    eve.send_frame(json!({ "type": "open", "id": 4, "room": room(1) })).await;
    let error = eve.receive("error").await;
    assert_eq!((&error["id"], &error["code"]), (&json!(4), &json!("not_a_member")));
    eve.send_frame(json!({ "type": "open", "id": 5, "room": room(77) })).await;
    assert_eq!(eve.receive("error").await["code"], "not_found");
    eve.send_message(1, 1, "let me in").await;
    let refused = eve.receive("refused").await;
    assert_eq!((&refused["code"], &refused["definite"]), (&json!("not_a_member"), &json!(true)));
}

#[tokio::test]
async fn a_room_is_closed_on_request_and_when_the_member_is_removed() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let mut bob = server.client(2).await;
    bob.open(1, None).await;
    bob.send_frame(json!({ "type": "close", "id": 6, "room": room(1) })).await;
    assert_eq!(bob.receive("closed").await["id"], 6);
    bob.open(1, None).await;
    server.command(1, 1, RoomCommand::Kick(user(2))).await;
    let closed = bob.receive("closed").await;
    assert_eq!((&closed["code"], &closed["room"]), (&json!("not_a_member"), &json!(room(1))));
    bob.send_message(1, 1, "hey").await;
    assert_eq!(bob.receive("refused").await["code"], "not_a_member");
}

#[tokio::test]
async fn one_frame_resumes_all_rooms_and_names_what_is_left_out() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    server.create_room(2, &[2]).await;
    server.create_room(3, &[2]).await;
    let mut alice = server.client(1).await;
    let said = 150;
    for n in 1..=said {
        alice.send_message(1, n, "one").await;
        alice.receive("ack").await;
    }
    alice.send_message(2, 1, "two").await;
    alice.receive("ack").await;
    let resume = json!({
        room(1).to_string(): { "after": 10, "open": true },
        room(2).to_string(): { "after": 3, "open": true },
        room(3).to_string(): { "after": 3 },
        room(99).to_string(): { "after": 3, "open": true },
    });
    let identify = json!({ "type": "identify", "token": "2", "resume": resume });
    let mut bob = server.client_with(identify).await;
    let gap = bob.receive("gap").await;
    assert_eq!((&gap["after"], &gap["upto"]), (&json!(10), &json!(said + 3 - 100)));
    let closed = bob.receive("closed").await;
    assert_eq!((&closed["room"], &closed["code"]), (&json!(room(99)), &json!("not_found")));
    let mut seqs = std::collections::BTreeMap::<String, Vec<u64>>::new();
    while seqs.values().map(Vec::len).sum::<usize>() < 101 {
        let frame = bob.receive("entries").await;
        let entries = frame["entries"].as_array().unwrap();
        let of_room = seqs.entry(frame["room"].as_str().unwrap().to_owned()).or_default();
        of_room.extend(entries.iter().map(|entry| entry["seq"].as_u64().unwrap()));
    }
    assert_eq!(seqs[&room(1).to_string()], (said + 4 - 100..=said + 3).collect::<Vec<_>>());
    assert_eq!(seqs[&room(2).to_string()], [4]);
    let page = json!({ "type": "history", "id": 3, "room": room(1), "from": { "before": 54 }, "limit": 200 });
    bob.send_frame(page).await;
    let page = bob.receive("page").await;
    assert_eq!(page["entries"].as_array().unwrap().len(), 53);
}

#[tokio::test]
async fn read_marks_reach_the_other_devices() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let mut phone = server.client_with(json!({ "type": "identify", "token": "2.1" })).await;
    let mut desk = server.client_with(json!({ "type": "identify", "token": "2.2" })).await;
    phone.send_frame(json!({ "type": "read", "room": room(1), "seq": 2 })).await;
    let mark = desk.receive("read_mark").await;
    assert_eq!((&mark["seq"], &mark["unread"]), (&json!(3), &json!(0)), "who joins has read what was before");
    phone.send_frame(json!({ "type": "read", "room": room(99), "seq": 2 })).await;
    let error = phone.receive("error").await;
    assert_eq!((&error["code"], &error["room"]), (&json!("not_a_member"), &json!(room(99))));
}

#[tokio::test]
async fn typing_presence_and_status_are_passed_on() {
    let server = server().await;
    server.create_room(1, &[2]).await;
    let (mut alice, mut bob) = (server.client(1).await, server.client(2).await);
    alice.open(1, None).await;
    bob.open(1, None).await;
    alice.send_frame(json!({ "type": "typing", "room": room(1) })).await;
    assert_eq!(bob.receive("typing").await["user"], json!(user(1)));
    alice.receive("status").await;
    alice.send_frame(json!({ "type": "status", "status": "away" })).await;
    assert_eq!(alice.receive("status").await["status"], "away");
    bob.send_frame(json!({ "type": "watch", "users": [user(1)] })).await;
    let presence = bob.receive("presence").await;
    assert_eq!(presence["users"][0]["status"], "away");
}

#[tokio::test]
async fn a_refreshed_token_keeps_the_session_and_an_expired_one_ends_it() {
    let heartbeat = Duration::from_millis(300);
    let server = server_with(SocketSettings { heartbeat, ..settings() }).await;
    let mut client = server.client(1).await;
    client.send_frame(json!({ "type": "refresh", "id": 3, "token": "2" })).await;
    assert_eq!(client.receive("error").await["code"], "forbidden");
    client.send_frame(json!({ "type": "refresh", "id": 4, "token": "1" })).await;
    assert_eq!(client.receive("refreshed").await["id"], 4);
    server.clock.advance(631_000);
    assert_eq!(client.close_code().await, 4102);
}

#[tokio::test]
async fn an_ephemeral_room_delivers_like_any_other() {
    let server = server().await;
    server.create_room_with(1, &[2], Durability::Ephemeral).await;
    let (mut alice, mut bob) = (server.client(1).await, server.client(2).await);
    assert_eq!(alice.open(1, None).await["durability"], "ephemeral");
    let head = bob.open(1, None).await["head"].as_u64().unwrap();
    alice.send_message(1, 1, "hello").await;
    assert_eq!(alice.receive("ack").await["seq"], head + 1);
    assert_eq!(bob.entries_upto(head + 1).await.last(), Some(&(head + 1)));
}

#[tokio::test]
async fn an_ephemeral_room_can_be_read_to_its_newest_message() {
    let server = server().await;
    server.create_room_with(1, &[2], Durability::Ephemeral).await;
    let (mut alice, mut bob) = (server.client(1).await, server.client(2).await);
    alice.open(1, None).await;
    for n in 1..=5 {
        alice.send_message(1, n, "hello").await;
        alice.receive("ack").await;
    }
    let head = alice.set_aside.iter().filter_map(|frame| frame["entries"][0]["seq"].as_u64()).max().unwrap();
    assert!(head >= 5, "{head}");
    bob.send_frame(json!({ "type": "read", "room": room(1), "seq": head - 1 })).await;
    let mark = bob.receive("read_mark").await;
    assert_eq!((&mark["seq"], &mark["unread"]), (&json!(head - 1), &json!(1)));
    let mut phone = server.client(2).await;
    let heads = phone.receive("heads").await;
    assert_eq!(heads["rooms"], json!([{ "room": room(1), "head": head, "unread": 1 }]));
    bob.send_frame(json!({ "type": "read", "room": room(1), "seq": head + 9 })).await;
    let mark = bob.receive("read_mark").await;
    assert_eq!((&mark["seq"], &mark["unread"]), (&json!(head), &json!(0)), "no further than the newest one");
}

#[tokio::test]
async fn each_connection_is_told_once_that_a_room_is_closed() {
    let server = server().await;
    for (number, command) in [(1, RoomCommand::Kick(user(2))), (2, RoomCommand::Delete)] {
        server.create_room(number, &[2]).await;
        let (mut open, mut other) = (server.client(2).await, server.client(2).await);
        open.open(number, None).await;
        other.receive("heads").await;
        server.command(number, 1, command).await;
        for client in [&mut open, &mut other] {
            assert_eq!(client.receive("closed").await["room"], json!(room(number)));
        }
        for client in [&mut open, &mut other] {
            for n in 0..3 {
                client.send_frame(json!({ "type": "ping", "id": n })).await;
                client.receive("pong").await;
            }
            assert!(client.set_aside.iter().all(|frame| frame["type"] != "closed"), "{:?}", client.set_aside);
        }
    }
}

#[tokio::test]
async fn signing_out_closes_the_users_sockets_at_once() {
    let server = server().await;
    let mut client = server.client_with(json!({ "type": "identify", "token": "1.4" })).await;
    let device = protocol::DeviceId::from_u128(4);
    let which = actors::users::SignOutScope::Device(device);
    server.actors.users.sign_out(user(1), which, protocol::CloseCode::SignedOut);
    assert_eq!(client.close_code().await, 4103);
}

#[tokio::test]
async fn a_stream_has_no_edits_of_messages_from_before_one_has_joined() {
    for durability in [Durability::Durable, Durability::Ephemeral] {
        let server = server().await;
        server.create_room_with(1, &[], durability).await;
        let history = Some(HistoryAccess::SinceJoined);
        let update =
            RoomCommand::Update { name: None, topic: None, visibility: None, history, slow_mode_s: None };
        server.command(1, 1, update).await;
        let mut ann = server.client(1).await;
        ann.open(1, None).await;
        ann.send_message(1, 1, "a secret").await;
        let old = ann.receive("ack").await["seq"].clone();
        server.command(1, 2, RoomCommand::Join { invite: None }).await;
        let (mut live, mut later) = (server.client(2).await, server.client(2).await);
        live.open(1, None).await;
        let mut edit = message_frame(1, ann.writer, 2, "a secret!");
        (edit["kind"], edit["target"]) = (json!("edit"), old);
        ann.send_frame(edit).await;
        ann.receive("ack").await;
        later.open(1, None).await;
        for (client, expected) in
            [(&mut ann, json!({ "text": "a secret!" })), (&mut live, json!({})), (&mut later, json!({}))]
        {
            let body = loop {
                let frame = client.receive("entries").await;
                if let Some(edit) =
                    frame["entries"].as_array().unwrap().iter().find(|entry| entry["kind"] == "edit")
                {
                    break edit["body"].clone();
                }
            };
            assert_eq!(body, expected, "{durability:?}");
        }
    }
}
