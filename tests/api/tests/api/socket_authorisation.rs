//! What every caller may do with each frame, in one table. A kind without a row fails.

use actors::rooms::{NewEntry, RoomCommand};
use protocol::{Body, Kind, WriterId, codec::client_kinds};
use serde_json::{Value, json};
use telemetry::TraceContext;

use crate::support::{
    Caller,
    socket::{SocketClient, SocketServer, message_frame, room, server, user},
};

const ROOM: u128 = 100;
/// User 1 has opened it with [`DirectOnly`].
const DIRECT: u128 = 101;

use Caller::{
    Admin, Anonymous, Banned, Blocked, DirectOnly, Disabled, Member, Muted, NonMember, Owner, RemovedAdmin,
};

/// The user that each caller signs in as.
fn number(caller: Caller) -> u128 {
    match caller {
        Owner => 1,
        Admin => 2,
        Member => 3,
        Muted => 4,
        Banned => 5,
        DirectOnly => 7,
        Blocked => 8,
        RemovedAdmin => 9,
        NonMember | Anonymous | Disabled => 6,
    }
}

fn identify(caller: Caller) -> Value {
    match caller {
        Anonymous => json!({ "type": "identify", "id": 9 }),
        Disabled => json!({ "type": "identify", "id": 9, "token": "disabled" }),
        _ => json!({ "type": "identify", "id": 9, "token": number(caller).to_string() }),
    }
}

/// The answer to each frame: its kind, the code of the refusal, or the code that the socket is closed with.
/// In the order of [`Caller::ALL`]. An anonymous client sends the frame first; a disabled one never gets that far.
const TABLE: &[(&str, [&str; 11])] = &[
    (
        "identify",
        [
            "4101", "welcome", "welcome", "welcome", "welcome", "welcome", "welcome", "welcome", "welcome",
            "welcome", "4104",
        ],
    ),
    (
        "open",
        [
            "4200",
            "not_a_member",
            "not_a_member",
            "not_a_member",
            "opened",
            "opened",
            "opened",
            "banned",
            "opened",
            "opened",
            "4104",
        ],
    ),
    // Closing what is not open changes nothing and says nothing of the room.
    (
        "close",
        [
            "4200", "closed", "closed", "closed", "closed", "closed", "closed", "closed", "closed", "closed",
            "4104",
        ],
    ),
    (
        "send",
        [
            "4200",
            "not_a_member",
            "not_a_member",
            "not_a_member",
            "ack",
            "ack",
            "muted",
            "banned",
            "ack",
            "ack",
            "4104",
        ],
    ),
    // The room is public and its history open: whoever is signed in may read it, unless banned.
    ("history", ["4200", "page", "page", "page", "page", "page", "page", "banned", "page", "page", "4104"]),
    (
        "read",
        [
            "4200",
            "not_a_member",
            "not_a_member",
            "not_a_member",
            "read_mark",
            "read_mark",
            "read_mark",
            "not_a_member",
            "read_mark",
            "read_mark",
            "4104",
        ],
    ),
    (
        "typing",
        [
            "4200", "unheard", "unheard", "unheard", "heard", "heard", "heard", "unheard", "heard", "heard",
            "4104",
        ],
    ),
    // Whom one shares no room with is shown as offline, and so is somebody who has blocked one.
    (
        "watch",
        [
            "4200", "offline", "offline", "offline", "online", "offline", "online", "offline", "online",
            "online", "4104",
        ],
    ),
    (
        "unwatch",
        [
            "4200", "silence", "silence", "silence", "silence", "silence", "silence", "silence", "silence",
            "silence", "4104",
        ],
    ),
    (
        "status",
        [
            "4200", "status", "status", "status", "status", "status", "status", "status", "status", "status",
            "4104",
        ],
    ),
    (
        "refresh",
        [
            "4200",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "refreshed",
            "4104",
        ],
    ),
    ("ping", ["4200", "pong", "pong", "pong", "pong", "pong", "pong", "pong", "pong", "pong", "4104"]),
    // The room has to be open, which only members can achieve.
    (
        "authors",
        [
            "4200", "invalid", "invalid", "invalid", "profiles", "profiles", "profiles", "invalid",
            "profiles", "profiles", "4104",
        ],
    ),
    // None of these connections has asked for a view.
    (
        "view",
        [
            "4200", "invalid", "invalid", "invalid", "invalid", "invalid", "invalid", "invalid", "invalid",
            "invalid", "4104",
        ],
    ),
];

#[tokio::test]
async fn every_frame_has_the_outcome_of_the_table_for_every_caller() {
    let kinds: Vec<&str> = TABLE.iter().map(|(kind, _)| *kind).collect();
    assert_eq!(kinds, client_kinds(), "a row for every kind, in the order of the protocol");
    let server = scene().await;
    let mut somebody_to_be_seen = server.client(1).await;
    somebody_to_be_seen.receive("status").await;
    for (kind, row) in TABLE {
        for (caller, expected) in Caller::ALL.into_iter().zip(row) {
            // A room announces only three typing users at a time.
            let quiet = if *kind == "typing" { Some(scene().await) } else { None };
            let found = outcome(quiet.as_ref().unwrap_or(&server), caller, kind).await;
            assert_eq!(found, *expected, "{kind} by {caller:?}");
        }
    }
}

/// A public room with everybody in their place.
async fn scene() -> SocketServer {
    let server = server().await;
    server.create_room(ROOM, &[2, 3, 4, 5, 8, 9]).await;
    let role = protocol::entry::Role::Admin;
    server.command(ROOM, 1, RoomCommand::SetRole { user: user(2), role }).await;
    server.command(ROOM, 1, RoomCommand::Mute { user: user(4), until: None }).await;
    server.command(ROOM, 1, RoomCommand::Ban(user(5))).await;
    server.create_direct(DIRECT, 1, 7).await;
    server.store.block(user(1), user(8)).await.unwrap();
    server.command(ROOM, 1, RoomCommand::SetRole { user: user(9), role }).await;
    server.command(ROOM, 1, RoomCommand::Kick(user(9))).await;
    server
}

fn frame(kind: &str, caller: Caller, writer: u128) -> Value {
    let room = room(ROOM);
    match kind {
        "identify" => identify(caller),
        "open" | "close" | "history" => json!({ "type": kind, "id": 9, "room": room }),
        "send" => message_frame(ROOM, writer, 1, "hello"),
        "read" => json!({ "type": kind, "room": room, "seq": 2 }),
        "typing" => json!({ "type": kind, "room": room }),
        "watch" | "unwatch" => json!({ "type": kind, "users": [user(1)] }),
        "status" => json!({ "type": kind, "status": "away" }),
        "refresh" => json!({ "type": kind, "id": 9, "token": number(caller).to_string() }),
        "ping" | "view" => json!({ "type": kind, "id": 9 }),
        "authors" => json!({ "type": kind, "id": 9, "room": room, "users": [user(1)] }),
        other => panic!("no frame for {other}"),
    }
}

async fn outcome(server: &SocketServer, caller: Caller, kind: &str) -> String {
    let mut client = server.connect().await;
    if kind != "identify" && caller != Anonymous {
        client.send_frame(identify(caller)).await;
        if caller == Disabled {
            return client.close_code().await.to_string();
        }
        client.receive("welcome").await;
        client.receive("status").await;
    }
    if matches!(kind, "typing" | "authors") && matches!(caller, Member | Muted | Blocked | Admin | Owner) {
        client.open(ROOM, None).await;
    }
    if kind == "typing" && caller != Anonymous {
        return typing_heard(server, &mut client, caller).await;
    }
    client.send_frame(frame(kind, caller, client.writer)).await;
    match kind {
        _ if matches!(caller, Anonymous | Disabled) => client.close_code().await.to_string(),
        "unwatch" => silence(&mut client).await,
        _ => answer(&mut client, kind).await,
    }
}

#[tokio::test]
async fn strangers_can_not_tell_a_hidden_room_from_one_that_never_existed() {
    let server = scene().await;
    let mut eve = server.client(6).await;
    eve.receive("status").await;
    for kind in client_kinds() {
        let mut answers = Vec::new();
        for number in [DIRECT, 404] {
            let text = frame(kind, NonMember, eve.writer).to_string();
            if !text.contains(&room(ROOM).to_string()) {
                continue;
            }
            let text = text.replace(&room(ROOM).to_string(), &room(number).to_string());
            eve.send_frame(serde_json::from_str(&text).unwrap()).await;
            eve.send_frame(json!({ "type": "ping", "id": 99 })).await;
            let mut heard = Vec::new();
            // Rooms answer in their own time: `typing` alone has no answer.
            while heard.len() < if *kind == "typing" { 1 } else { 2 } {
                heard.push(eve.next().await.to_string().replace(&room(number).to_string(), "ROOM"));
            }
            heard.sort();
            answers.push(heard);
        }
        if let [hidden, nothing] = &answers[..] {
            assert_eq!(hidden, nothing, "{kind}");
        }
    }
}

/// The first frame that answers: not what comes by itself.
async fn answer(client: &mut SocketClient, kind: &str) -> String {
    loop {
        let frame = client.next().await;
        match frame["type"].as_str().unwrap() {
            "heads" | "entries" | "typing" | "changed" | "blocks" => {}
            // An earlier message has marked the room as read.
            "read_mark" if kind != "read" => {}
            "error" | "refused" => return frame["code"].as_str().unwrap().to_owned(),
            "presence" => return frame["users"][0]["status"].as_str().unwrap().to_owned(),
            other => return other.to_owned(),
        }
    }
}

/// Whether nothing is said before the answer to a later ping.
async fn silence(client: &mut SocketClient) -> String {
    client.send_frame(json!({ "type": "ping", "id": 99 })).await;
    let heard = answer(client, "ping").await;
    if heard == "pong" { "silence".to_owned() } else { heard }
}

/// Whether another member's socket hears of it: it would, before a message that is sent after it.
async fn typing_heard(server: &SocketServer, client: &mut SocketClient, caller: Caller) -> String {
    let mut listener = server.client(if caller == Member { 2 } else { 3 }).await;
    listener.open(ROOM, None).await;
    client.send_frame(frame("typing", caller, client.writer)).await;
    client.send_frame(json!({ "type": "ping", "id": 99 })).await;
    client.receive("pong").await;
    let text = format!("after {caller:?} typed");
    let draft = NewEntry {
        user: user(1),
        writer: WriterId::from_u128(1_000 + number(caller)),
        n: 1,
        kind: Kind::Message,
        target: None,
        body: Body::text(&text).unwrap(),
        trace: TraceContext::NONE,
        seen: Default::default(),
    };
    server.actors.rooms.post(room(ROOM), draft).await.unwrap();
    loop {
        let frame = listener.next().await;
        match frame["type"].as_str().unwrap() {
            "typing" => return "heard".to_owned(),
            "entries" if frame.to_string().contains(&text) => return "unheard".to_owned(),
            _ => {}
        }
    }
}
