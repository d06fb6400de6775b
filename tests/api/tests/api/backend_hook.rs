//! A backend's message hook. `node/tests/cluster/message_hook.rs` runs the delivery checker with one.

use std::sync::Arc;

use actors::Clock;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use integrations::signature;
use protocol::RoomId;
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use crate::support::{
    administrators::column,
    backends::TestBackend,
    other_servers::{OtherServer, Received},
    rest::{RestServer, SignedInUser, lenient, server, server_on},
    socket::{SocketClient, gateway_of},
};

const NUMBER: &str = "call 555-0123";

fn decide(request: &Received) -> Response {
    let answer = match serde_json::from_str::<Value>(&request.body).unwrap()["text"].as_str().unwrap() {
        NUMBER => json!({ "action": "replace", "text": "call …", "reason": "No numbers" }),
        "scam" => json!({ "action": "reject", "reason": "Not here" }),
        "huge" => json!({ "action": "replace", "text": "x".repeat(20_000) }),
        "nothing" => json!({ "action": "replace" }),
        "nonsense" => json!({ "action": "maybe" }),
        "crash" => return StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        _ => return ().into_response(),
    };
    answer.to_string().into_response()
}

/// A hook that holds the texts `slow` and `scam` until the semaphore is closed.
async fn slow_hook() -> (OtherServer, Arc<Semaphore>) {
    let gate = Arc::new(Semaphore::new(0));
    let held = Arc::clone(&gate);
    let hook = OtherServer::start_at("127.0.0.1", move |request| {
        let held = Arc::clone(&held);
        async move {
            if request.body.contains("slow") || request.body.contains("scam") {
                _ = held.acquire().await;
            }
            decide(&request)
        }
    });
    (hook.await, gate)
}

async fn market<'a>(server: &'a RestServer, hook: &OtherServer) -> (TestBackend<'a>, RoomId, SignedInUser) {
    let shop = server.backend("shop").await;
    let (room, buyer) = (shop.room("item", &["buyer", "seller"]).await, shop.sign_in("buyer").await);
    // The server now remembers that there is no hook.
    server.send_message(&buyer, room, "first").await;
    shop.done("PUT message-hook", json!({ "url": hook.url, "timeout_ms": 3_000 })).await;
    (shop, room, buyer)
}

fn message(room: RoomId, n: u64, text: &str) -> Value {
    json!({ "type": "send", "room": room, "writer": "7".repeat(32), "n": n, "kind": "message", "body": { "text": text } })
}

/// The first message of the same writer, for REST.
fn entry(text: &str) -> Value {
    json!({ "writer": "7".repeat(32), "n": 1, "kind": "message", "body": { "text": text } })
}

#[tokio::test]
async fn every_kind_of_text_is_checked_by_a_signed_request_and_the_original_is_not_stored() {
    let (server, hook) = (server().await, OtherServer::start(decide).await);
    let (shop, room, buyer) = market(&server, &hook).await;
    let first = server.send_message(&buyer, room, "fine").await;
    for (kind, field) in [("message", "text"), ("reply", "text"), ("edit", "text"), ("reaction", "emoji")] {
        let entry = |text| json!({ "kind": kind, "target": (kind != "message").then_some(first), "body": { field: text, "data": { "a": 1 } } });
        assert_eq!(
            server.send_entry(&buyer, room, entry("scam")).await.refused("rejected").json()["detail"],
            "Not here"
        );
        server.send_entry(&buyer, room, entry(NUMBER)).await.expect(201);
        let body = &server.entries_of_kind(&buyer, room, kind).await.pop().unwrap()["body"];
        assert_eq!(
            json!([body[field], body["data"]["a"], body["replaced"]["reason"]]),
            json!(["call …", 1, "No numbers"])
        );
    }
    let log = shop.get("rooms/item/entries").await.to_string();
    assert!(!log.contains(NUMBER) && !log.contains("scam"), "{log}");

    server
        .send_entry(&buyer, room, json!({ "kind": "reaction", "target": first, "body": { "emoji": "👍🏽" } }))
        .await
        .expect(201);
    shop.done("PUT rooms/item/messages/1", json!({ "text": "scam", "from": "buyer" })).await;
    server.send_entry(&shop.sign_in("stranger").await, room, entry("scam")).await.refused("not_found");
    let (requests, secret) = (hook.received(), shop.get("message-hook").await["secret"].take());
    assert_eq!(requests.len(), 9);
    let asked: Value = serde_json::from_str(&requests[0].body).unwrap();
    assert_eq!(json!([asked["type"], asked["room"], asked["from"]]), json!(["message", "item", "buyer"]));
    let (secret, id) = (secret.as_str().unwrap(), asked["id"].as_str().unwrap());
    for (name, value) in
        signature::headers(secret, id, server.clock.now() / 1_000, requests[0].body.as_bytes())
    {
        assert_eq!(requests[0].headers[name], value);
    }
    shop.done("DELETE message-hook", Value::Null).await;
    server.send_message(&buyer, room, "scam").await;
}

#[tokio::test]
async fn the_backend_chooses_what_a_failure_means_but_a_bad_replacement_never_lets_the_original_through() {
    let (server, (hook, _gate)) = (server().await, slow_hook().await);
    let (shop, room, buyer) = market(&server, &hook).await;
    let send = async |text| {
        server.send_entry(&buyer, room, json!({ "kind": "message", "body": { "text": text } })).await
    };
    send("crash").await.refused("rejected");
    assert_eq!(shop.get("message-hook").await["last_error"], "it answered 500 Internal Server Error");
    shop.done("PUT message-hook", json!({ "url": hook.url, "on_failure": "accept" })).await;
    for (text, status) in [("crash", 201), ("nonsense", 201), ("huge", 403), ("nothing", 403)] {
        send(text).await.expect(status);
    }
    for (policy, status) in [("accept", 201), ("reject", 403)] {
        shop.done("PUT message-hook", json!({ "url": hook.url, "on_failure": policy, "timeout_ms": 100 }))
            .await;
        send("slow").await.expect(status);
    }
}

#[tokio::test]
async fn a_slow_check_delays_only_the_later_messages_of_its_sender() {
    let (server, (hook, gate)) = (server().await, slow_hook().await);
    let ((shop, room, buyer), gateway) = (market(&server, &hook).await, gateway_of(&server).await);
    let (seller, mut socket) =
        (shop.sign_in("seller").await, SocketClient::identified(&gateway, &buyer.token).await);
    socket.send_frame(message(room, 1, "slow")).await;
    socket.send_frame(message(room, 2, "quick")).await;
    hook.wait_for(1).await;
    server.send_message(&seller, room, "other").await;
    gate.close();
    for n in 1..=2 {
        assert_eq!(socket.receive("ack").await["n"], n);
    }
    assert_eq!(
        column(&shop.get("rooms/item/entries").await["items"], "/body/text"),
        ["first", "other", "slow", "quick"]
    );
}

#[tokio::test]
async fn a_message_that_waits_for_the_hook_does_not_outlive_the_erasure_of_its_author() {
    let (server, (hook, gate)) = (server().await, slow_hook().await);
    let (shop, room, buyer) = market(&server, &hook).await;
    let erasure = async {
        hook.wait_for(1).await;
        shop.done("DELETE users/buyer", Value::Null).await;
        gate.close();
    };
    let (answer, ()) = tokio::join!(server.send_entry(&buyer, room, entry("slow")), erasure);
    answer.expect(403);
    assert!(!shop.get("rooms/item/entries").await.to_string().contains("slow"));
}

#[tokio::test]
async fn a_rejection_covers_all_waiting_attempts_and_is_definite_only_for_a_single_one() {
    let (server, (hook, gate)) = (server().await, slow_hook().await);
    let ((_, room, buyer), gateway) = (market(&server, &hook).await, gateway_of(&server).await);
    let connect = || SocketClient::identified(&gateway, &buyer.token);
    let mut sockets = [connect().await, connect().await];
    for socket in &mut sockets {
        socket.send_frame(message(room, 1, "scam")).await;
        // The room takes a connection's requests in order.
        socket.send_frame(json!({ "type": "open", "id": 1, "room": room })).await;
        socket.receive("opened").await;
    }
    gate.close();
    for socket in &mut sockets {
        assert_eq!(socket.receive("refused").await["definite"], false);
    }
    assert_eq!(hook.received().len(), 1);
    sockets[0].send_frame(message(room, 1, "scam")).await;
    let refused = sockets[0].receive("refused").await;
    assert_eq!(
        json!([refused["code"], refused["message"], refused["definite"]]),
        json!(["rejected", "Not here", true])
    );
}

#[tokio::test]
async fn the_repeat_of_a_replaced_message_is_acknowledged_also_by_the_next_owner() {
    let (first, hook) = (server().await, OtherServer::start(decide).await);
    let (_, room, buyer) = market(&first, &hook).await;
    let stored = first.send_entry(&buyer, room, entry(NUMBER)).await.expect(201).json();
    let next = server_on(first.store.clone(), lenient().0, lenient().1).await;
    for server in [&first, &next] {
        assert_eq!(server.send_entry(&buyer, room, entry(NUMBER)).await.expect(201).json(), stored);
        server.send_entry(&buyer, room, entry("call 555-0124")).await.refused("conflict");
    }
    assert_eq!(hook.received().len(), 1);
}

#[tokio::test]
async fn a_file_loses_the_name_that_the_hook_has_replaced() {
    let rename = |request: &Received| {
        let mut body = serde_json::from_str::<Value>(&request.body).unwrap()["body"].take();
        body["files"][0]["name"] = "hidden.txt".into();
        json!({ "action": "replace", "body": body }).to_string().into_response()
    };
    let (server, hook) = (server().await, OtherServer::start(rename).await);
    let (_, room, buyer) = market(&server, &hook).await;
    let file = server.upload(&buyer, room, "555-0123.txt", b"Hi").await;
    let seq = server.send_files(&buyer, room, &[&file]).await;
    let url = server.links(&buyer, room, &[(seq, &file)]).await[0]["url"].take();
    let download = server.get(url.as_str().unwrap()).send().await.expect(200);
    assert!(download.headers["content-disposition"].to_str().unwrap().contains("hidden.txt"));
}

#[tokio::test]
async fn others_do_not_see_a_status_text_while_a_hook_is_set() {
    let (server, hook) = (server().await, OtherServer::start(decide).await);
    let (shop, room, buyer) = market(&server, &hook).await;
    let seller = shop.sign_in("seller").await;
    server.put("/v1/me/status").by(&buyer).json(json!({ "text": NUMBER })).send().await.expect(204);
    assert_eq!(server.me(&buyer).await["status"]["text"], NUMBER);
    let gateway = gateway_of(&server).await;
    let mut socket = SocketClient::identified(&gateway, &seller.token).await;
    socket.send_frame(json!({ "type": "open", "id": 1, "room": room })).await;
    socket.receive("opened").await;
    socket.send_frame(json!({ "type": "authors", "id": 2, "room": room, "users": [buyer.id] })).await;
    let profile = socket.receive("profiles").await["users"][0].take();
    assert_eq!(json!([profile["id"], profile["status"]]), json!([buyer.id, null]));
    for is_shown in [false, true] {
        let query = server.post("/v1/users/query").json(json!({ "ids": [buyer.id] }));
        let others = [format!("/v1/users/{}", buyer.id), format!("/v1/rooms/{room}/timeline")];
        for request in others.iter().map(|path| server.get(path)).chain([query]) {
            let text = request.by(&seller).send().await.expect(200).text;
            assert_eq!(text.contains(NUMBER), is_shown, "{text}");
        }
        shop.done("DELETE message-hook", Value::Null).await;
    }
}

#[tokio::test]
async fn the_openapi_document_describes_the_request() {
    let (server, hook) = (server().await, OtherServer::start(decide).await);
    let (_shop, room, buyer) = market(&server, &hook).await;
    let target = server.send_message(&buyer, room, "fine").await;
    server
        .send_entry(&buyer, room, json!({ "kind": "reply", "target": target, "body": { "text": "fine" } }))
        .await;
    let (request, api) = (hook.received().pop().unwrap(), server.get("/v1/openapi.json").send().await.json());
    let described = &api["webhooks"]["message_hook"]["post"];
    let schema = described["requestBody"]["content"]["application/json"]["schema"]["$ref"].as_str().unwrap();
    let names =
        |value: &Value| std::collections::BTreeSet::from_iter(value.as_object().unwrap().keys().cloned());
    assert_eq!(
        names(&api.pointer(&schema[1..]).unwrap()["properties"]),
        names(&serde_json::from_str(&request.body).unwrap())
    );
    for header in described["parameters"].as_array().unwrap() {
        assert!(request.headers.contains_key(header["name"].as_str().unwrap()), "{header}");
    }
}

#[tokio::test]
async fn users_write_no_data_past_the_hook() {
    let (server, hook) = (server().await, OtherServer::start(decide).await);
    let (shop, _, buyer) = market(&server, &hook).await;
    let write = async || {
        server.put("/v1/me/data").by(&buyer).json(json!({ "data": { "note": NUMBER } })).send().await
    };
    write().await.refused("forbidden");
    assert!(!shop.get("users/buyer").await.to_string().contains(NUMBER));
    shop.done("DELETE message-hook", Value::Null).await;
    write().await;
    assert_eq!(shop.get("users/buyer").await["data"]["note"], NUMBER);
}
