//! The sockets of bots.

use actors::session::OwnChange;
use protocol::CloseCode;
use rookery_gateway::Gateway;
use serde_json::{Value, json};
use tokio::net::TcpStream;

use crate::support::{
    rest::{SignedInUser, server},
    socket::{SocketClient, gateway_of},
};

async fn identify(gateway: &Gateway, bot: &SignedInUser, resume: Value) -> SocketClient {
    let (address, url) = (gateway.local_addr(), format!("ws://{}/v1/socket", gateway.local_addr()));
    let (socket, _) =
        tokio_tungstenite::client_async(url, TcpStream::connect(address).await.unwrap()).await.unwrap();
    let mut client = SocketClient::new(socket, 1);
    client.send_frame(json!({ "type": "identify", "token": bot.token, "resume": resume })).await;
    client
}

fn message(room: impl ToString) -> Value {
    json!({ "type": "send", "room": room.to_string(), "kind": "message", "body": { "text": "Beep" } })
}

#[tokio::test]
async fn a_socket_needs_read_and_sends_need_write_and_a_withdrawal_closes_it() {
    let server = server().await;
    let (gateway, (ann, room)) = (gateway_of(&server).await, server.ann_and_room().await);
    let writer = server.create_bot(&ann, "helper", json!({ "scopes": ["write"] })).await;
    server.add_bot(&ann, &writer, room).await;
    let mut refused = identify(&gateway, &writer, json!({})).await;
    assert_eq!(refused.receive("error").await["code"], "forbidden");
    assert_eq!(refused.close_code().await, CloseCode::Unauthenticated.code());

    let reader = server.create_token(&ann, &writer, json!({ "scopes": ["read"] })).await;
    let mut socket = identify(&gateway, &reader, json!({})).await;
    assert_eq!(socket.receive("heads").await["rooms"][0]["room"], json!(room));
    socket.send_frame(message(room)).await;
    assert_eq!(socket.receive("refused").await["code"], "forbidden");
    server
        .delete(&format!("/v1/bots/{}/tokens/{}", reader.id, reader.device))
        .by(&ann)
        .send()
        .await
        .expect(204);
    assert_eq!(socket.close_code().await, CloseCode::SignedOut.code());
}

#[tokio::test]
async fn a_socket_for_one_room_hears_nothing_of_the_others() {
    let server = server().await;
    let (gateway, (ann, room)) = (gateway_of(&server).await, server.ann_and_room().await);
    let other = server.create_room(&ann, json!({ "name": "Secret", "visibility": "private" })).await;
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["read", "write"], "room": room })).await;
    for room in [room, other] {
        server.add_bot(&ann, &bot, room).await;
    }
    let open = json!({ "after": 0, "open": true });
    let mut socket =
        identify(&gateway, &bot, json!({ room.to_string(): open, other.to_string(): open })).await;
    assert_eq!(
        socket.receive("closed").await,
        json!({ "type": "closed", "room": other, "code": "forbidden" })
    );
    for kind in ["open", "history", "read", "typing"] {
        socket.send_frame(json!({ "type": kind, "id": 1, "room": other, "seq": 1 })).await;
        assert_eq!(socket.receive("error").await["code"], "forbidden", "{kind}");
    }
    socket.send_frame(message(other)).await;
    assert_eq!(socket.receive("refused").await["code"], "forbidden");

    // A socket of the same bot for all rooms shows when there is something to hear.
    let mut witness =
        identify(&gateway, &server.create_token(&ann, &bot, json!({ "scopes": ["read"] })).await, json!({}))
            .await;
    witness.receive("heads").await;
    server.post(&format!("/v1/rooms/{other}/members/{}/kick", bot.id)).by(&ann).send().await.expect(204);
    witness.receive("closed").await;
    socket.send_frame(message(room)).await;
    socket.receive("ack").await;
    let heard = json!(socket.set_aside).to_string();
    assert!(heard.contains(&room.to_string()) && !heard.contains(&other.to_string()), "{heard}");
}

#[tokio::test]
async fn changes_drafts_and_receipts_reach_a_socket_without_flags_unless_it_is_for_one_room() {
    let server = server().await;
    let gateway = gateway_of(&server).await;
    let shop = server.backend("shop").await;
    shop.done("PUT settings", json!({ "read_receipts": true })).await;
    let order = shop.room("order", &["buyer", "seller"]).await;
    let (buyer, seller) = (shop.sign_in("buyer").await, shop.sign_in("seller").await);
    let (ann, room) = server.ann_and_room().await;
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["read"], "room": room })).await;
    server.add_bot(&ann, &bot, room).await;
    let mut customer = identify(&gateway, &buyer, json!({})).await;
    let mut limited = identify(&gateway, &bot, json!({})).await;

    let draft = protocol::server::DraftChanged { room: order, thread: None, version: None };
    for user in [bot.id, buyer.id] {
        server.actors.users.own_state_changed(user, OwnChange::Settings);
        server.actors.users.draft_changed(user, &draft);
    }
    let seq = server.send_message(&buyer, order, "Available?").await;
    let read = server.put(&format!("/v1/rooms/{order}/read")).by(&seller).json(json!({ "seq": seq }));
    assert!(read.send().await.status.is_success());
    for kind in ["changed", "draft", "receipt"] {
        customer.receive(kind).await;
    }
    limited.send_frame(json!({ "type": "ping" })).await;
    limited.receive("pong").await;
    assert_eq!(Vec::from_iter(limited.set_aside.iter().map(|frame| &frame["type"])), ["welcome"]);
}
