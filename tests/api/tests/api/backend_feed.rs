//! The feed of a backend, by request and by webhook. `node/tests` kills servers.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU16, Ordering::SeqCst},
    },
};

use axum::response::IntoResponse;
use http::StatusCode;
use integrations::signature;
use operations::{Principal::Operator, backends::KeyWish};
use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::traits::notifications::RoomNotifications;
use tokio::time::timeout;
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

use crate::support::{
    PATIENCE,
    backends::TestBackend,
    eventually,
    other_servers::{MOST_FAILURES, OtherServer, Received},
    rest::{RestServer, server},
    socket::{SocketClient, gateway_of},
};

fn run_feeds(server: &RestServer) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(tokio::spawn(server.integrations.feeds.clone().run(CancellationToken::new())))
}

/// Reads until so many events of this type have come, and returns all events.
async fn read(shop: &TestBackend<'_>, cursor: &mut String, (count, kind): (usize, &str)) -> Vec<Value> {
    let mut events: Vec<Value> = Vec::new();
    let read = async {
        while events.iter().filter(|event| event["type"] == kind).count() < count {
            let batch = shop.get(&format!("feed?wait=25&after={cursor}")).await;
            assert!(batch["gap"].is_null() && batch.to_string().len() < 100_000);
            batch["cursor"].as_str().unwrap().clone_into(cursor);
            events.extend(batch["events"].as_array().unwrap().iter().cloned());
        }
    };
    timeout(PATIENCE, read).await.unwrap_or_else(|_| panic!("{count} events {kind} come"));
    events
}

#[tokio::test]
async fn one_cursor_covers_all_rooms_in_order_also_those_that_changed_while_nothing_kept_the_journal() {
    let server = server().await;
    let (shop, other) = (server.backend("shop").await, server.backend("other").await);
    let send = async |backend: &TestBackend<'_>, room: usize, id: usize, bytes: usize| {
        backend.room(&room.to_string(), &[]).await;
        backend.done(&format!("PUT rooms/{room}/messages/{id}"), json!({ "text": "x".repeat(bytes) })).await;
    };
    for number in 0..130 {
        send(&shop, 0, number, 1_500).await;
    }
    let _feeds = run_feeds(&server);
    for number in 0..120 {
        send(&shop, number % 60, 1_000 + number, 1).await;
    }
    send(&other, 99, 0, 1).await;
    let mut cursor = String::new();
    let events = read(&shop, &mut cursor, (250, "message")).await;
    let mut heads = BTreeMap::new();
    for event in &events {
        let head = heads.entry(event["room"].as_str().unwrap()).or_insert(0);
        *head += 1;
        assert_eq!(event["seq"], *head, "{event}");
    }
    assert!(heads.len() == 60 && !heads.contains_key("99"));

    let (waited, ()) = tokio::join!(read(&shop, &mut cursor, (1, "message")), send(&shop, 7, 0, 3));
    assert_eq!(
        (waited.len(), &waited[0]["body"]["text"], &waited[0]["system"]),
        (1, &json!("xxx"), &json!(true))
    );
    assert_eq!(
        read(&shop, &mut String::new(), (251, "message")).await[..events.len()],
        events,
        "it can be read again"
    );

    // The last one is lost: no page has that time.
    for stored in [cursor.as_str(), "0-0-0-0", "0-99999-0-0-7"] {
        shop.done("PUT cursors/mail", json!({ "cursor": stored })).await;
    }
    assert_eq!(
        (shop.get("cursors/mail").await, other.get("cursors/mail").await),
        (json!({ "cursor": cursor }), json!({ "cursor": null }))
    );
    shop.ask("PUT cursors/mail", json!({ "cursor": "0-99999-0-0" })).await.refused("invalid");
    shop.ask("GET feed?after=yesterday", Value::Null).await.refused("invalid");
}

#[tokio::test]
async fn one_event_says_who_has_not_read_the_newest_message_also_after_a_restart() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let room = shop.room("order", &["author", "reader", "away", "disabled"]).await;
    let (author, reader) = (shop.sign_in("author").await, shop.sign_in("reader").await);
    let (feeds, mut cursor) = (run_feeds(&server), String::new());
    server.send_message(&author, room, "Hello").await;
    let seq = server.send_message(&author, room, "Anybody there?").await;
    server
        .put(&format!("/v1/rooms/{room}/read"))
        .by(&reader)
        .json(json!({ "seq": seq }))
        .send()
        .await
        .expect(204);
    assert!(read(&shop, &mut cursor, (2, "message")).await.iter().all(|event| event["type"] != "unread"));
    drop(feeds);
    shop.done("PUT users/disabled", json!({ "disabled": true })).await;
    shop.done("PUT rooms/order/members/late", Value::Null).await;
    shop.done(&format!("PATCH rooms/order/entries/{seq}"), json!({ "text": "Edited" })).await;
    shop.done("PUT settings", json!({ "unread_after_s": 1 })).await;
    server.clock.advance(1_000);
    let _feeds = run_feeds(&server);
    let events = read(&shop, &mut cursor, (1, "unread")).await;
    let unread = Vec::from_iter(events.iter().filter(|event| event["type"] == "unread"));
    let shown = Vec::from_iter(
        unread.iter().map(|event| json!([event["user"], event["from"], event["seq"], event["body"]["text"]])),
    );
    assert_eq!(shown, [json!(["away", "author", seq, "Edited"])]);

    shop.done("DELETE rooms/order", Value::Null).await;
    let events = read(&shop, &mut String::new(), (2, "room")).await;
    assert_eq!(events.last().unwrap()["body"], json!({ "deleted": true }));
    assert!(!json!(events).to_string().contains("text"), "a deleted room has no messages");
}

#[tokio::test]
async fn an_unread_event_names_the_newest_message_that_still_notifies() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let room = shop.room("item", &["buyer", "seller", "muted", "blocking"]).await;
    let buyer = shop.sign_in("buyer").await;
    let muted = RoomNotifications { level: None, muted_until: 2 * START };
    server.store.set_room_notifications(shop.sign_in("muted").await.id, room, muted).await.unwrap();
    server.store.block(shop.sign_in("blocking").await.id, buyer.id).await.unwrap();
    let question = server.send_message(&buyer, room, "Is it available?").await;
    let last = server.send_message(&buyer, room, "Oops").await;
    server.clock.advance(60_000);
    let _feeds = run_feeds(&server);
    let told = async |until| -> Value {
        let events = read(&shop, &mut String::new(), until).await;
        let unread = events.iter().filter(|event| event["type"] == "unread");
        unread.map(|event| json!([event["user"], event["seq"]])).collect()
    };
    assert_eq!(told((1, "unread")).await, json!([["seller", last]]));
    shop.done(&format!("DELETE rooms/item/entries/{last}"), Value::Null).await;
    assert_eq!(told((1, "deletion")).await, json!([["seller", question]]));
    shop.done(&format!("DELETE rooms/item/entries/{question}"), Value::Null).await;
    assert_eq!(told((2, "deletion")).await, json!([]));
}

#[tokio::test]
async fn a_webhook_gets_signed_batches_and_never_gives_up() {
    let server = server().await;
    let (shop, _feeds, status) =
        (server.backend("shop").await, run_feeds(&server), Arc::new(AtomicU16::new(410)));
    let answered = Arc::clone(&status);
    let receiver =
        OtherServer::start(move |_| StatusCode::from_u16(answered.load(SeqCst)).unwrap().into_response())
            .await;
    shop.ask("PUT webhook", json!({ "url": "http://127.0.0.2/" })).await.refused("invalid");
    let hook = shop.done("PUT webhook", json!({ "url": receiver.url })).await;
    assert_eq!(shop.done("PUT webhook", json!({ "url": receiver.url })).await, hook);
    shop.room("order", &["42"]).await;
    receiver.wait_for(MOST_FAILURES as usize + 2).await;
    assert_eq!(shop.get("webhook").await["last_error"], "the receiver has answered 410 Gone");

    status.store(204, SeqCst);
    shop.done("PUT rooms/order/messages/1", json!({ "text": "The last word" })).await;
    let has_message = |request: &Received| request.body.contains("The last word");
    eventually("the message is delivered", || receiver.received().iter().any(has_message)).await;
    let mut seqs = Vec::new();
    for Received { headers, body, .. } in receiver.received() {
        let (secret, id) = (hook["secret"].as_str().unwrap(), headers["webhook-id"].to_str().unwrap());
        assert_eq!(
            headers["webhook-signature"],
            signature::headers(secret, id, START / 1_000, body.as_bytes())[2].1
        );
        for event in serde_json::from_str::<Value>(&body).unwrap()["events"].as_array().unwrap() {
            seqs.extend(event["seq"].as_u64().filter(|seq| !seqs.contains(seq)));
        }
    }
    assert_eq!(seqs, [1, 2, 3, 4]);
}

#[tokio::test]
async fn an_administrator_deletes_the_hooks_that_a_leaked_key_has_set() {
    let server = server().await;
    let (leaked, shop, _feeds) =
        (server.backend("shop").await, server.backend("shop").await, run_feeds(&server));
    let (room, buyer) = (shop.room("item", &["buyer"]).await, shop.sign_in("buyer").await);
    let has = |receiver: &OtherServer, text| receiver.received().iter().any(|one| one.body.contains(text));
    let accept = |_: &Received| ().into_response();
    let (thief, owner) = (OtherServer::start(accept).await, OtherServer::start(accept).await);
    let cursor = shop.get("feed").await["cursor"].take();
    let known = leaked.done("PUT webhook", json!({ "url": thief.url })).await;
    leaked.done("PUT message-hook", json!({ "url": thief.url, "timeout_ms": 3_000 })).await;
    server.send_message(&buyer, room, "before").await;
    let requests = || thief.received().iter().filter(|request| request.body.contains("before")).count();
    eventually("both hooks have the message", || requests() >= 2).await;

    server.operations.backends.revoke_key(Operator, "shop", leaked.key_id).await.unwrap();
    let boss = server.administrator("boss").await;
    server.administer(&boss, "DELETE backends/depot/hooks", json!({})).await.refused("not_found");
    server.administer(&boss, "DELETE backends/shop/hooks", json!({})).await.expect(204);
    assert_eq!(server.actions().await.last().unwrap(), "backend_hooks.deleted");
    server.send_message(&buyer, room, "meanwhile").await;
    let new = shop.done("PUT webhook", json!({ "url": owner.url, "after": cursor })).await;
    eventually("the owner has what it missed", || has(&owner, "before") && has(&owner, "meanwhile")).await;
    assert!(!has(&thief, "meanwhile"));
    assert_ne!(new["secret"], known["secret"]);
}

#[tokio::test]
async fn only_the_answers_of_the_backend_are_marked_as_such() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let room = shop.room("help", &["ada"]).await;
    for id in ["answer-1", "mail-1"] {
        shop.done(&format!("PUT rooms/help/messages/{id}"), json!({ "text": "Hi", "from": "ada" })).await;
    }
    let forged = json!({ "kind": "message", "body": { "text": "Hi", "answer_id": "answer-1" } });
    server.send_entry(&shop.sign_in("ada").await, room, forged).await.expect(201);
    let events = shop.get("rooms/help/entries").await;
    let messages = events["items"].as_array().unwrap().iter().filter(|event| event["type"] == "message");
    assert_eq!(json!(messages.map(|event| &event["answer"]).collect::<Vec<_>>()), json!([true, null, null]));
}

#[tokio::test]
async fn an_agent_who_is_assigned_after_the_delay_gets_an_unread_event() {
    let server = server().await;
    let (shop, mut cursor) = (server.backend("shop").await, String::new());
    shop.room("ticket", &["42", "early"]).await;
    shop.done("PUT rooms/ticket/messages/1", json!({ "text": "Help", "from": "42" })).await;
    for agent in ["early", "late"] {
        shop.done(&format!("PUT rooms/ticket/members/{agent}"), json!({ "unread": true })).await;
        server.clock.advance(61_000);
        let _feeds = run_feeds(&server);
        let event = read(&shop, &mut cursor, (1, "unread")).await.pop().unwrap();
        assert_eq!(json!([event["user"], event["body"]["text"]]), json!([agent, "Help"]));
    }
}

#[tokio::test]
async fn reports_blocks_and_erasures_are_events_between_the_entries() {
    let server = server().await;
    let (shop, mut cursor, _feeds) = (server.backend("shop").await, String::new(), run_feeds(&server));
    let (room, buyer, seller) = (
        shop.room("item", &["buyer", "seller"]).await,
        shop.sign_in("buyer").await,
        shop.sign_in("seller").await,
    );
    let seq = server.send_message(&seller, room, "Pay me elsewhere").await;
    read(&shop, &mut cursor, (1, "message")).await;
    server
        .post(&format!("/v1/rooms/{room}/entries/{seq}/report"))
        .by(&buyer)
        .json(json!({ "reason": "Fraud" }))
        .send()
        .await
        .expect(204);
    let block = format!("/v1/me/blocks/{}", seller.id);
    server.put(&block).by(&buyer).send().await.expect(204);
    server.delete(&block).by(&buyer).send().await.expect(204);
    server.send_message(&seller, room, "Sorry").await;
    let events = read(&shop, &mut cursor, (1, "message")).await;
    let told: Vec<_> = events
        .iter()
        .map(|event| json!([event["type"], event["room"], event["user"], event["other"]]))
        .collect();
    assert_eq!(
        told[..3],
        [("report", "item"), ("block", ""), ("unblock", "")]
            .map(|(kind, room)| json!([kind, room, "buyer", "seller"]))
    );
    assert_eq!(json!([events.len(), events[0]["target"], events[0]["reason"]]), json!([4, seq, "Fraud"]));

    shop.done("DELETE users/buyer", Value::Null).await;
    assert_eq!(read(&shop, &mut cursor, (1, "erasure")).await.pop().unwrap()["user_id"], json!(buyer.id));
    assert!(!shop.get("feed").await.to_string().contains("Fraud"));
}

#[tokio::test]
async fn a_bot_is_labelled_and_has_no_unread_events_and_no_receipts() {
    let server = server().await;
    let shop = server.backend("shop").await;
    shop.done("PUT users/robot", json!({ "bot": true })).await;
    let robot = shop.done("PUT users/robot", json!({ "name": "Robot" })).await;
    assert_eq!(robot["bot"], true);
    shop.done("PUT settings", json!({ "read_receipts": true })).await;
    let (room, buyer) = (shop.room("item", &["buyer", "robot", "seller"]).await, shop.sign_in("buyer").await);
    shop.done("PUT rooms/item/messages/1", json!({ "text": "Welcome", "from": "robot" })).await;
    server.send_message(&buyer, room, "Is it available?").await;
    let get = async |path: String| server.get(&path).by(&buyer).send().await.expect(200).json();
    let profile = get(format!("/v1/users/{}", robot["user_id"].as_str().unwrap())).await;
    assert_eq!([&profile["bot"], &profile["external"]], [true, true]);
    let receipts = get(format!("/v1/rooms/{room}/receipts")).await.to_string();
    assert!(receipts.contains(&shop.sign_in("seller").await.id.to_string()));
    assert!(!receipts.contains(robot["user_id"].as_str().unwrap()));

    server.clock.advance(60_000);
    let _feeds = run_feeds(&server);
    let events = read(&shop, &mut String::new(), (1, "unread")).await;
    let unread = events.iter().filter(|event| event["type"] == "unread");
    assert_eq!(Vec::from_iter(unread.map(|event| &event["user"])), ["seller"]);
}

#[tokio::test]
async fn a_cursor_keeps_the_events_that_are_finished_after_it_until_it_advances() {
    let server = server().await;
    let (shop, mut cursor, _feeds) = (server.backend("shop").await, String::new(), run_feeds(&server));
    shop.room("help", &[]).await;
    let mut cursors = Vec::new();
    for id in 0..2 {
        shop.done(&format!("PUT rooms/help/messages/{id}"), json!({ "text": "Hello" })).await;
        read(&shop, &mut cursor, (1, "message")).await;
        cursors.push(cursor.clone());
    }
    let put = async |at: usize, finished: Value| {
        shop.done("PUT cursors/robot", json!({ "cursor": cursors[at], "finished": finished })).await;
        shop.get("cursors/robot").await["finished"].take()
    };
    assert_eq!(put(0, json!(["a"])).await, json!(["a"]));
    assert_eq!(put(0, json!(["b", "a"])).await, json!(["a", "b"]));
    let many = Vec::from_iter((0..201).map(|id| id.to_string()));
    assert_eq!(put(0, json!(many[..200])).await, json!(many[..200]));
    shop.ask("PUT cursors/robot", json!({ "cursor": cursor, "finished": many })).await.refused("invalid");
    assert_eq!(put(1, json!(["c"])).await, json!(["c"]));
    assert_eq!(put(0, json!(["d"])).await, json!(["c"]));
}

#[tokio::test]
async fn the_backend_hears_when_the_last_agent_of_an_open_room_leaves_the_company() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let mut agents = BTreeMap::new();
    for (name, rooms) in [("ann", "a shared closed"), ("bob", "b shared"), ("eve", "e")] {
        agents.insert(name, server.sign_up(name).await.id);
        server.operations.backends.add_staff(Operator, "shop", agents[name]).await.unwrap();
        for room in rooms.split(' ') {
            shop.room(room, &["42"]).await;
            shop.done(&format!("PUT rooms/{room}/staff/{name}"), json!({})).await;
        }
    }
    shop.done("PUT rooms/closed", json!({ "archived": true })).await;
    let mut cursor = String::new();
    let mut unattended = async |count| {
        let events = read(&shop, &mut cursor, (count, "unattended")).await;
        let events = events.iter().filter(|event| event["type"] == "unattended");
        json!(BTreeMap::from_iter(
            events.map(|event| (event["room"].as_str().unwrap(), event["staff"].is_string()))
        ))
    };

    server.operations.administration.disable_account(Operator, agents["ann"]).await.unwrap();
    assert_eq!(unattended(1).await, json!({ "a": true }));
    let members = shop.get("rooms/shared/members").await["items"].take();
    let disabled = members.as_array().unwrap().iter().filter(|member| member["disabled"] == true);
    assert_eq!(Vec::from_iter(disabled.map(|member| &member["staff"])), ["ann"]);

    server.operations.backends.remove_staff(Operator, "shop", agents["bob"]).await.unwrap();
    assert_eq!(unattended(2).await, json!({ "b": true, "shared": true }));

    server.operations.deletion.erase_user(Operator, agents["eve"], &()).await.unwrap();
    assert_eq!(unattended(1).await, json!({ "e": false }));
    assert!(
        shop.get("rooms/e/members").await["items"]
            .as_array()
            .unwrap()
            .iter()
            .any(|one| one["disabled"] == true)
    );

    shop.done("PUT rooms/closed", json!({ "archived": false })).await;
    assert_eq!(unattended(1).await, json!({ "closed": true }));
}

#[tokio::test]
async fn a_blocked_user_is_not_counted_as_unread_and_sees_no_receipts() {
    let server = server().await;
    let (shop, gateway) = (server.backend("shop").await, gateway_of(&server).await);
    shop.done("PUT settings", json!({ "read_receipts": true })).await;
    let (ada, sam) = (shop.sign_in("ada").await, shop.sign_in("sam").await);
    let rooms = [shop.room("deal", &["ada", "sam"]).await, shop.room("group", &["ada", "sam"]).await];
    let identify = json!({ "type": "identify", "token": ada.token });
    let mut other_device = SocketClient::identified_by(&gateway, identify).await;
    server.put(&format!("/v1/me/blocks/{}", sam.id)).by(&ada).send().await.expect(204);
    assert_eq!(other_device.receive("changed").await["preferences"], true);
    for room in rooms {
        server.send_message(&sam, room, "An insult").await;
    }
    shop.done("PUT rooms/group/messages/1", json!({ "text": "A notice" })).await;
    assert_eq!(
        shop.get("users/ada/unread").await["items"],
        json!([{ "room": "group", "unread": 1, "mentions": 0 }])
    );
    let receipts =
        server.get(&format!("/v1/rooms/{}/receipts", rooms[0])).by(&sam).send().await.expect(200).json();
    assert_eq!(receipts["items"], json!([]));
}

#[tokio::test]
async fn revoking_a_key_pauses_the_hooks_that_it_has_set_until_they_are_set_again() {
    let server = server().await;
    let (leaked, shop, _feeds) =
        (server.backend("shop").await, server.backend("shop").await, run_feeds(&server));
    let (room, spare) = (shop.room("item", &["buyer"]).await, server.backend("shop").await);
    let has = |receiver: &OtherServer, text| receiver.received().iter().any(|one| one.body.contains(text));
    let accept = |_: &Received| ().into_response();
    let (thief, owner) = (OtherServer::start(accept).await, OtherServer::start(accept).await);
    let known = leaked.done("PUT webhook", json!({ "url": thief.url })).await;
    leaked.done("PUT message-hook", json!({ "url": thief.url, "timeout_ms": 3_000 })).await;
    assert!(
        !server.operations.backends.revoke_key(Operator, "shop", spare.key_id).await.unwrap(),
        "it has set none"
    );
    server.send_message(&shop.sign_in("buyer").await, room, "before").await;
    let requests = || thief.received().iter().filter(|request| request.body.contains("before")).count();
    eventually("both hooks have the message", || requests() >= 2).await;

    assert!(server.operations.backends.revoke_key(Operator, "shop", leaked.key_id).await.unwrap());
    let unchecked = json!({ "kind": "message", "body": { "text": "unchecked" } });
    server.send_entry(&shop.sign_in("buyer").await, room, unchecked).await.refused("rejected");
    shop.done("PUT rooms/item/messages/1", json!({ "text": "meanwhile" })).await;
    let new = shop.done("PUT webhook", json!({ "url": owner.url })).await;
    eventually("the owner has what it missed", || has(&owner, "meanwhile")).await;
    assert!(!has(&thief, "meanwhile") && !has(&thief, "unchecked"));
    assert_ne!(new["secret"], known["secret"]);
}

#[tokio::test]
async fn a_replaced_key_keeps_its_webhook_after_it_has_expired() {
    let server = server().await;
    let (old, _feeds) = (server.backend("shop").await, run_feeds(&server));
    let receiver = OtherServer::start(|_| ().into_response()).await;
    old.done("PUT webhook", json!({ "url": receiver.url })).await;
    let new = server.backend_with("shop", KeyWish { replaces: Some(old.key_id), ..KeyWish::default() }).await;
    server.clock.advance(25 * 3_600_000);
    new.room("item", &["buyer"]).await;
    new.done("PUT rooms/item/messages/1", json!({ "text": "later" })).await;
    eventually("the message is delivered", || {
        receiver.received().iter().any(|one| one.body.contains("later"))
    })
    .await;
}
