//! Direct rooms over sockets: what the two see of each other, before and after both have accepted the room.

use actors::rooms::RoomCommand;
use serde_json::{Value, json};

use crate::support::socket::{SocketClient, SocketServer, room, server, user};

/// What a client is told when it watches this user.
async fn watch(client: &mut SocketClient, number: u128) -> Value {
    client.send_frame(json!({ "type": "unwatch", "users": [user(number)] })).await;
    client.send_frame(json!({ "type": "ping", "id": 99 })).await;
    client.receive("pong").await;
    client.set_aside.retain(|frame| frame["type"] != "presence");
    client.send_frame(json!({ "type": "watch", "users": [user(number)] })).await;
    client.receive("presence").await["users"][0]["status"].clone()
}

/// Waits until a client is told that the user whom it watches is offline.
async fn goes_offline(client: &mut SocketClient) {
    while client.receive("presence").await["users"][0]["status"] != "offline" {}
}

/// Two users who are connected; the first one has opened a direct room with the second.
async fn opened() -> (SocketServer, SocketClient, SocketClient) {
    let server = server().await;
    server.create_direct(1, 1, 2).await;
    let (mut ann, mut bob) = (server.client(1).await, server.client(2).await);
    ann.receive("status").await;
    bob.receive("status").await;
    (server, ann, bob)
}

#[tokio::test]
async fn presence_is_shown_once_the_other_one_has_answered() {
    let (_server, mut ann, mut bob) = opened().await;
    assert_eq!(watch(&mut ann, 2).await, "offline");
    assert_eq!(watch(&mut bob, 1).await, "offline", "the answer is the same for both");
    ann.send_message(1, 1, "hello?").await;
    ann.receive("ack").await;
    assert_eq!(watch(&mut ann, 2).await, "offline", "writing is no consent of the other one");
    bob.send_message(1, 1, "hello!").await;
    bob.receive("ack").await;
    assert_eq!(watch(&mut ann, 2).await, "online");
    assert_eq!(watch(&mut bob, 1).await, "online");
}

#[tokio::test]
async fn typing_is_shown_once_both_have_accepted_the_room() {
    let (_server, mut ann, mut bob) = opened().await;
    ann.open(1, None).await;
    bob.open(1, None).await;
    for (n, expected) in [(1, false), (2, true)] {
        bob.send_frame(json!({ "type": "typing", "room": room(1) })).await;
        bob.send_message(1, n, "a message").await;
        let is_message =
            |frame: &Value| frame["type"] == "entries" && frame.to_string().contains("a message");
        let mut heard = false;
        loop {
            let frame = ann.next().await;
            heard |= frame["type"] == "typing";
            if is_message(&frame) {
                break;
            }
        }
        assert_eq!(heard, expected, "message {n}");
    }
}

#[tokio::test]
async fn a_block_ends_at_once_what_both_see_of_each_other() {
    let (server, mut ann, mut bob) = opened().await;
    server.create_room(2, &[2]).await;
    assert_eq!((watch(&mut ann, 2).await, watch(&mut bob, 1).await), (json!("online"), json!("online")));
    server.store.block(user(2), user(1)).await.unwrap();
    server.actors.users.blocked(user(2));
    for client in [&mut ann, &mut bob] {
        goes_offline(client).await;
    }
    assert_eq!((watch(&mut ann, 2).await, watch(&mut bob, 1).await), (json!("offline"), json!("offline")));
}

#[tokio::test]
async fn a_message_brings_back_who_has_left_but_not_their_presence() {
    let (server, mut ann, mut bob) = opened().await;
    bob.send_message(1, 1, "bye").await;
    bob.receive("ack").await;
    assert_eq!(watch(&mut ann, 2).await, "online");
    server.command(1, 2, RoomCommand::Leave).await;
    goes_offline(&mut ann).await;
    bob.receive("closed").await;
    bob.set_aside.clear();

    ann.send_message(1, 1, "one more thing").await;
    ann.receive("ack").await;
    while bob.receive("heads").await["rooms"][0]["unread"] != 1 {}
    bob.open(1, None).await;
    assert_eq!(watch(&mut ann, 2).await, "offline");
    server.command(1, 2, RoomCommand::Join { invite: None }).await;
    assert_eq!(watch(&mut ann, 2).await, "online", "opening it again accepts it");
}
