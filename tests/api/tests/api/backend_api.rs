//! What a backend does with its users, rooms and messages.

use actors::session::Notice;
use futures_util::future::join_all;
use operations::Principal;
use protocol::CloseCode;
use serde_json::{Value, json};

use crate::support::{administrators::column, eventually, rest::server};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copies_of_a_backend_make_one_user_one_room_and_one_message() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let copy = async |number: usize| {
        let room = shop.room("order%2F17", &["ann@example.org", "7"]).await;
        let sent = shop
            .done("PUT rooms/order%2F17/messages/paid", json!({ "text": format!("Paid, says {number}") }))
            .await;
        shop.done(&format!("PATCH rooms/order%2F17/entries/{}", sent["seq"]), json!({ "text": "Paid" }))
            .await;
        (room, sent["seq"].clone())
    };
    let results = join_all((0..8).map(copy)).await;
    assert!(results.iter().all(|result| *result == results[0]), "{results:?}");
    let deletion = format!("DELETE rooms/order%2F17/entries/{}", results[0].1);
    join_all((0..4).map(|_| shop.done(&deletion, Value::Null))).await;
    let entries = shop.get("rooms/order%2F17/entries").await["items"].take();
    assert_eq!(
        column(&entries, "/type").join(" "),
        "room membership membership membership message edit deletion"
    );
    assert_eq!((&entries[0]["room"], column(&entries, "/user").len()), (&json!("order/17"), 2));
    assert_eq!(column(&shop.get("rooms/order%2F17/members").await["items"], "/user").len(), 2);
}

#[tokio::test]
async fn simultaneous_edits_of_different_fields_keep_all_changes() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (room, customer) = (shop.room("order", &["42"]).await, shop.sign_in("42").await);
    let seq = shop
        .done("PUT rooms/order/messages/1", json!({ "text": "Old", "trusted": { "paid": false } }))
        .await["seq"]
        .take();
    let (request, all) = (
        format!("PATCH rooms/order/entries/{seq}"),
        json!({ "text": "New", "data": { "a": 1 }, "trusted": { "paid": true } }),
    );
    join_all(
        all.as_object().unwrap().iter().map(|(field, value)| shop.done(&request, json!({ field: value }))),
    )
    .await;
    let now = server.get(&format!("/v1/rooms/{room}/messages?seqs={seq}")).by(&customer).send().await.json();
    assert_eq!(now["items"][0]["body"], all);
    assert!(
        !json!(server.entries_of_kind(&customer, room, "membership").await)
            .to_string()
            .contains("by_administrator")
    );
}

#[tokio::test]
async fn a_key_reaches_nothing_of_other_backends_or_of_the_server() {
    let server = server().await;
    let (shop, other, (ann, lobby)) =
        (server.backend("shop").await, server.backend("other").await, server.ann_and_room().await);
    let (room, customer) = (shop.room("order", &["42"]).await, shop.sign_in("42").await);
    for id in ["order".to_owned(), room.to_string(), lobby.to_string()] {
        for request in
            ["GET rooms/{}", "GET rooms/{}/entries", "PUT rooms/{}/messages/1", "PUT rooms/{}/members/42"]
        {
            let body = if request.contains("messages") { json!({ "text": "Hello" }) } else { json!({}) };
            other.ask(&request.replace("{}", &id), body).await.refused("not_found");
        }
    }
    for id in ["42".to_owned(), "ann".to_owned(), customer.id.to_string(), ann.id.to_string()] {
        other.ask(&format!("GET users/{id}"), Value::Null).await.refused("not_found");
    }
    server.get("/v1/external-rooms/order").by(&other.sign_in("42").await).send().await.refused("not_found");
    server.get("/v1/external-rooms/order").by(&shop.sign_in("43").await).send().await.refused("not_found");
    assert_eq!(server.get("/v1/external-rooms/order").by(&customer).send().await.json()["id"], json!(room));

    // Nor do the server's own users reach the customers.
    assert_eq!(column(&server.get("/v1/users").by(&ann).send().await.json()["items"], "/name"), ["ann"]);
    server.get(&format!("/v1/users/{}", customer.id)).by(&ann).send().await.refused("not_found");
    server.put(&format!("/v1/direct/{}", customer.id)).by(&ann).send().await.refused("not_found");
    server
        .post(&format!("/v1/rooms/{lobby}/members/{}/invite", customer.id))
        .by(&ann)
        .send()
        .await
        .refused("conflict");

    server.operations.room_management.add_member(Principal::Operator, room, ann.id).await.unwrap();
    let seq = server.send_message(&ann, room, "I am staff").await;
    shop.ask(&format!("PATCH rooms/order/entries/{seq}"), json!({ "text": "I am not" }))
        .await
        .refused("forbidden");
    server.get(&format!("/v1/users/{}", customer.id)).by(&ann).send().await.expect(200);
}

#[tokio::test]
async fn a_name_or_topic_that_is_long_or_has_several_lines_is_shortened() {
    let server = server().await;
    let shop = server.backend("shop").await;
    for (field, most) in [("name", 64), ("topic", 256)] {
        for (given, stored) in [
            ("e\u{301}".repeat(most), "é".repeat(most)),
            ("é".repeat(most + 1), "é".repeat(most - 1) + "…"),
            ("Oak\r\ntable\u{200e}".to_owned(), "Oak table".to_owned()),
        ] {
            assert_eq!(shop.done("PUT rooms/item", json!({ field: given })).await[field], stored);
        }
    }
}

#[tokio::test]
async fn an_author_can_delete_but_not_edit_a_message_with_trusted() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (room, customer) = (shop.room("order", &["42"]).await, shop.sign_in("42").await);
    let say = async |id: usize, message: Value| {
        shop.done(&format!("PUT rooms/order/messages/{id}"), message).await["seq"].take()
    };
    let change = async |kind: &str, seq: &Value| {
        let entry = json!({ "kind": kind, "target": seq, "body": { "text": "Paid 1000 euros" } });
        server.send_entry(&customer, room, entry).await
    };
    let paid = say(0, json!({ "text": "Paid 10 euros", "from": 42, "trusted": { "paid": true } })).await;
    let plain = say(1, json!({ "text": "trusted", "from": 42, "data": { "trusted": true } })).await;
    change("edit", &paid).await.refused("forbidden");
    change("edit", &plain).await.expect(201);

    // Afterwards, the room has to read the message from the store.
    join_all((2..200).map(|id| say(id, json!({ "text": "Later" })))).await;
    change("edit", &paid).await.refused("forbidden");
    change("deletion", &paid).await.expect(201);
}

#[tokio::test]
async fn only_the_backend_writes_what_is_trusted() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (room, customer, paid) =
        (shop.room("order", &["42"]).await, shop.sign_in("42").await, json!({ "paid": true }));
    let send = async |entry: Value| server.send_entry(&customer, room, entry).await;
    send(json!({ "kind": "message", "body": { "text": "Paid", "trusted": paid } }))
        .await
        .refused("forbidden");
    let escaped = r#"{"kind":"message","body":{"text":"Paid","\u0074rusted":{}}}"#;
    let request = server.post(&format!("/v1/rooms/{room}/entries")).by(&customer).json(Value::Null);
    request.raw(escaped).send().await.refused("forbidden");

    let message = json!({ "text": "Mine", "from": 42, "data": { "size": 1 }, "trusted": paid });
    let seq = shop.done("PUT rooms/order/messages/1", message).await["seq"].take();
    send(json!({ "kind": "edit", "target": seq, "body": { "text": "Mine", "trusted": {} } }))
        .await
        .refused("forbidden");
    shop.done(&format!("PATCH rooms/order/entries/{seq}"), json!({ "text": "Again", "data": { "size": 2 } }))
        .await;
    let now = server.get(&format!("/v1/rooms/{room}/messages?seqs={seq}")).by(&customer).send().await.json();
    assert_eq!(now["items"][0]["body"], json!({ "text": "Again", "data": { "size": 2 }, "trusted": paid }));

    let both = json!({ "data": { "by": "backend" }, "trusted": paid });
    shop.done("PUT users/42", both.clone()).await;
    shop.done("PUT rooms/order", both).await;
    let forged = json!({ "data": { "by": "page" }, "trusted": { "paid": false } });
    server.put("/v1/me/data").by(&customer).json(forged.clone()).send().await.refused("invalid");
    let put = async |path: &str| server.put(path).by(&customer).send_known(forged.clone()).await;
    put(&format!("/v1/rooms/{room}/data")).await.refused("forbidden");
    shop.done("PUT rooms/order/members/42", json!({ "role": "admin" })).await;
    for path in ["/v1/me".to_owned(), format!("/v1/rooms/{room}")] {
        put(&format!("{path}/data")).await.expect(204);
        let shown = server.get(&path).by(&customer).send().await.json();
        assert_eq!((&shown["data"], &shown["trusted"]), (&forged["data"], &paid), "{path}");
    }
    shop.ask("PUT users/42", json!({ "data": { "long": "x".repeat(4_096) } })).await.refused("invalid");

    let system =
        server.get(&format!("/v1/rooms/{room}")).by(&customer).send().await.json()["created_by"].take();
    let system = system.as_str().unwrap();
    assert_eq!(server.get(&format!("/v1/users/{system}")).by(&customer).send().await.json()["system"], true);
    server
        .post(&format!("/v1/rooms/{room}/members/{system}/kick"))
        .by(&customer)
        .send()
        .await
        .refused("forbidden");
    server
        .patch(&format!("/v1/rooms/{room}"))
        .by(&customer)
        .json(json!({ "visibility": "public" }))
        .send()
        .await
        .refused("forbidden");
}

#[tokio::test]
async fn bans_erasures_and_deletions_outlast_repeated_requests() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let members = ["banned", "erased", "stays"];
    let (room, banned, erased) =
        (shop.room("order", &members).await, shop.sign_in("banned").await, shop.sign_in("erased").await);
    shop.done("PUT users/erased", json!({ "name": "Erika", "data": { "city": "Bonn" } })).await;
    server.send_message(&erased, room, "I live in Bonn").await;
    let (socket, under_way) = (server.connect(&erased).await, shop.token("unknown", &Value::Null));
    for request in ["PUT rooms/order/bans/banned", "DELETE users/erased", "DELETE users/unknown"].repeat(2) {
        shop.done(request, Value::Null).await;
    }
    eventually("the socket ends", || socket.notices().contains(&Notice::End(CloseCode::Disabled))).await;
    shop.room("order", &members).await;
    server.get(&format!("/v1/rooms/{room}/entries")).by(&banned).send().await.refused("banned");
    shop.ask("PUT users/erased", json!({ "disabled": false })).await.refused("conflict");
    for request in ["PUT rooms/order/members/erased", "PUT rooms/order/members/banned"] {
        shop.ask(request, json!({})).await.refused("conflict");
    }
    shop.ask("PUT rooms/order/messages/1", json!({ "text": "Back", "from": "erased" }))
        .await
        .refused("disabled");
    for token in [shop.token("erased", &json!({ "name": "Erika" })), under_way] {
        server.exchange(&token).await.refused("disabled");
    }
    let profile = server
        .get(&format!("/v1/users/{}", erased.id))
        .by(&shop.sign_in("stays").await)
        .send()
        .await
        .expect(200);
    let left = format!("{} {}", profile.text, shop.get("rooms/order/entries").await);
    assert!(!["Erika", "Bonn", r#""from":"erased""#].iter().any(|secret| left.contains(secret)), "{left}");

    shop.done("PUT users/stays", json!({ "disabled": true })).await;
    server.exchange(&shop.token("stays", &Value::Null)).await.refused("disabled");
    shop.done("PUT users/stays", json!({ "disabled": false })).await;
    shop.done("PUT rooms/order", json!({ "archived": true })).await;
    server
        .send_entry(
            &shop.sign_in("stays").await,
            room,
            json!({ "kind": "message", "body": { "text": "Hi" } }),
        )
        .await
        .refused("forbidden");
    for _ in 0..2 {
        shop.done("DELETE rooms/order", Value::Null).await;
    }
    shop.ask("PUT rooms/order", Value::Null).await.refused("conflict");
}

#[tokio::test]
async fn a_backend_answers_in_threads_and_reads_unread_counts() {
    let server = server().await;
    let shop = server.backend("shop").await;
    shop.room("quiet", &["42"]).await;
    let (room, customer) = (shop.room("order", &["42"]).await, shop.sign_in("42").await);
    let root = server.send_message(&customer, room, "Where is it?").await;
    let answer =
        |to: Value| json!({ "text": "On its way", "reply_to": to, "thread": true, "mentions": [42] });
    let first = shop.done("PUT rooms/order/messages/1", answer(root.into())).await["seq"].take();
    shop.done("PUT rooms/order/messages/2", answer(first)).await;
    let replies = server.entries_of_kind(&customer, room, "reply").await;
    assert_eq!([&replies[0]["target"], &replies[1]["target"]], [root; 2]);
    assert_eq!(replies[0]["body"]["mentions"], json!({ "users": [customer.id] }));
    shop.done("PUT rooms/order/messages/shipped", json!({ "text": "Shipped", "mentions": [42] })).await;
    let unread = shop.get("users/42/unread").await["items"].take();
    assert_eq!((column(&unread, "/room"), &unread[0]["unread"]), (vec!["order".to_owned()], &json!(1)));
    shop.ask("PUT rooms/order/messages/3", json!({ "text": "Hi", "from": "43" }))
        .await
        .refused("not_a_member");
    shop.ask("PUT rooms/order/messages/3", json!({ "text": " " })).await.refused("invalid");
}

#[tokio::test]
async fn unknown_fields_are_refused_and_a_resource_can_be_sent_back() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let user = shop.done("PUT users/7", json!({ "name": "Kim", "data": { "own": 1 } })).await;
    let refused = shop.ask("PUT users/7", json!({ "disable": true, "name": "Kai" })).await;
    assert_eq!(refused.refused("invalid").fields(), ["disable"]);
    assert_eq!(shop.get("users/7").await, user, "nothing has changed");
    shop.room("order", &[]).await;
    let refused = shop.ask("PUT rooms/order/members/7", json!({ "rôle": "admin", "x": 1 })).await;
    assert_eq!(refused.fields(), ["rôle", "x"]);
    let many: Value = (0..30).map(|number| (format!("field{number}"), 1)).collect();
    assert_eq!(shop.ask("PUT users/7", many).await.fields().len(), 20);

    for path in ["users/7", "rooms/order", "settings"] {
        let read = shop.get(path).await;
        shop.done(&format!("PUT {path}"), read.clone()).await;
        assert_eq!(shop.get(path).await, read);
    }
    let refused = shop.ask("PUT users/7", json!({ "user_id": user["user_id"] })).await;
    assert_eq!(refused.fields(), ["user_id"], "it has no effect, and this is not the resource");
}

#[tokio::test]
async fn only_members_removes_the_other_users() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (room, former) = (shop.room("order", &["ada", "agent-1"]).await, shop.sign_in("agent-1").await);
    let read = async || server.get(&format!("/v1/rooms/{room}/entries")).by(&former).send().await;
    shop.room("order", &["ada", "agent-2"]).await;
    read().await.expect(200);
    shop.ask("PUT rooms/order", json!({ "only_members": true })).await.refused("invalid");
    shop.done("PUT rooms/order", json!({ "members": ["ada", "agent-2"], "only_members": true })).await;
    assert!(read().await.status.is_client_error());
    server.send_message(&shop.sign_in("ada").await, room, "Still here").await;
}
