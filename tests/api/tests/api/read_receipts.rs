//! Who sees how far others have read.

use protocol::{RoomId, Seq};
use serde_json::{Value, json};

use crate::support::{
    rest::{RestServer, SignedInUser, server},
    socket::{SocketClient, gateway_of},
};

/// Null if they are off.
async fn receipts(server: &RestServer, user: &SignedInUser, room: RoomId) -> Value {
    let mut answer =
        server.get(&format!("/v1/rooms/{room}/receipts")).by(user).send().await.expect(200).json();
    if answer == json!({ "enabled": false, "items": [] }) { Value::Null } else { answer["items"].take() }
}

async fn read(server: &RestServer, user: &SignedInUser, room: RoomId, seq: Seq) {
    let answer =
        server.put(&format!("/v1/rooms/{room}/read")).by(user).json(json!({ "seq": seq })).send().await;
    assert!(answer.status.is_success(), "{}", answer.text);
}

#[tokio::test]
async fn a_backend_switches_receipts_on_for_rooms_of_up_to_twenty_people() {
    let server = server().await;
    let (shop, gateway) = (server.backend("shop").await, gateway_of(&server).await);
    let (room, buyer, seller) = (
        shop.room("item", &["buyer", "seller"]).await,
        shop.sign_in("buyer").await,
        shop.sign_in("seller").await,
    );
    let mut socket = SocketClient::identified(&gateway, &buyer.token).await;
    let seq = server.send_message(&buyer, room, "Available?").await;
    assert_eq!(receipts(&server, &buyer, room).await, Value::Null);
    shop.done("PUT settings", json!({ "read_receipts": true })).await;
    read(&server, &seller, room, seq).await;
    assert_eq!(
        socket.receive("receipt").await,
        json!({ "type": "receipt", "room": room, "user": seller.id, "seq": seq })
    );
    assert_eq!(receipts(&server, &buyer, room).await, json!([{ "user": seller.id, "seq": seq }]));
    for (added, others) in [(18, Some(19)), (19, None)] {
        shop.done("PUT rooms/item", json!({ "members": Vec::from_iter(0..added) })).await;
        assert_eq!(receipts(&server, &buyer, room).await.as_array().map(Vec::len), others);
    }
}

#[tokio::test]
async fn users_exchange_receipts_only_in_accepted_conversations_while_both_want_them() {
    let server = server().await;
    let ((ann, named), gateway) = (server.ann_and_room().await, gateway_of(&server).await);
    let bob = server.new_member(&ann, named, "bob").await;
    let switch = async |user, is_on: bool| {
        server
            .patch("/v1/me/preferences")
            .by(user)
            .json(json!({ "values": { "read-receipts": is_on } }))
            .send()
            .await
            .expect(200);
    };
    server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200);
    let room = actors::rooms::direct_room(ann.id, bob.id);
    let seq = server.send_message(&ann, room, "Hello").await;
    switch(&ann, true).await;
    switch(&bob, true).await;
    assert_eq!(
        (receipts(&server, &ann, room).await, receipts(&server, &ann, named).await),
        (json!([]), Value::Null)
    );
    server.put(&format!("/v1/direct/{}", ann.id)).by(&bob).send().await.expect(200);
    let mut socket = SocketClient::identified(&gateway, &ann.token).await;
    read(&server, &bob, named, 2).await;
    read(&server, &bob, room, seq).await;
    assert_eq!(
        socket.receive("receipt").await,
        json!({ "type": "receipt", "room": room, "user": bob.id, "seq": seq })
    );

    switch(&bob, false).await;
    assert_eq!(
        (receipts(&server, &ann, room).await, receipts(&server, &bob, room).await),
        (json!([]), Value::Null)
    );
    switch(&bob, true).await;
    server.put(&format!("/v1/me/blocks/{}", ann.id)).by(&bob).send().await.expect(204);
    assert_eq!(
        (receipts(&server, &ann, room).await, receipts(&server, &bob, room).await),
        (Value::Null, json!([]))
    );
}
