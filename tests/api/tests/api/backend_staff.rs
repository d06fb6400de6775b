//! Staff, and members for whom a waiting question stays unread.

use operations::Principal::Operator;
use serde_json::{Value, json};

use crate::support::{
    administrators::column,
    rest::{ROUTES, server},
    socket::{SocketClient, gateway_of},
};

#[tokio::test]
async fn staff_answer_bring_in_a_colleague_and_close_until_they_are_dismissed() {
    let server = server().await;
    let (shop, boss, ann, bob) = (
        server.backend("shop").await,
        server.administrator("boss").await,
        server.sign_up("ann").await,
        server.sign_up("bob").await,
    );
    let (room, customer) = (shop.room("ticket", &["42"]).await, shop.sign_in("42").await);
    server.send_message(&customer, room, "Help").await;
    for agent in [&ann, &bob] {
        server
            .administer(&boss, &format!("PUT backends/shop/staff/{}", agent.id), json!({}))
            .await
            .expect(204);
    }
    server
        .administer(&boss, &format!("PUT backends/shop/staff/{}", customer.id), json!({}))
        .await
        .refused("conflict");
    assert_eq!(column(&shop.get("staff").await["items"], "/name"), ["ann", "bob"]);
    shop.done("PUT rooms/ticket/staff/ann", json!({})).await;
    server.send_message(&ann, room, "Hello").await;
    server.operations.room_management.add_member(Operator, room, boss.id).await.unwrap();
    let (archive, staff) = (format!("/v1/rooms/{room}/archive"), format!("/v1/rooms/{room}/staff"));
    for (user, code) in [(&customer, "forbidden"), (&boss, "forbidden"), (&bob, "not_found")] {
        server.put(&archive).by(user).send().await.refused(code);
        server.get(&staff).by(user).send().await.refused(code);
        server.put(&format!("{staff}/{}", bob.id)).by(user).send().await.refused(code);
    }
    server.put(&format!("{staff}/{}", boss.id)).by(&ann).send().await.refused("not_found");
    server.put(&format!("{staff}/{}", bob.id)).by(&ann).send().await.expect(204);
    assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&bob).send().await.json()["unread"], 2);
    server.put(&archive).by(&bob).send().await.expect(204);
    assert_eq!(shop.get("rooms/ticket").await["archived"], true);
    server.delete(&archive).by(&ann).send().await.expect(204);

    server.administer(&boss, &format!("DELETE backends/shop/staff/{}", ann.id), json!({})).await.expect(204);
    shop.done(&format!("DELETE rooms/ticket/staff/{}", bob.id), Value::Null).await;
    for agent in [&ann, &bob] {
        server.get(&format!("/v1/rooms/{room}/entries")).by(agent).send().await.refused("not_a_member");
    }
    shop.ask("PUT rooms/ticket/staff/ann", json!({})).await.refused("not_found");
    let events = shop.get("rooms/ticket/entries").await["items"].take();
    assert_eq!(column(&events, "/from_staff"), ["ann", "ann", "bob", "ann"]);
    assert_eq!(column(&events, "/staff"), ["ann", "bob", "ann", "bob"]);
    assert_eq!([column(&events, "/from"), column(&events, "/user")], [["42"], ["42"]]);

    let remove =
        async |user| server.administer(&boss, &format!("DELETE backends/shop/staff/{user}"), json!({})).await;
    remove(customer.id).await.refused("conflict");
    remove(boss.id).await.expect(204);
    server.get(&format!("/v1/rooms/{room}/entries")).by(&boss).send().await.refused("not_a_member");
}

#[tokio::test]
async fn no_route_of_a_key_acts_as_staff_or_reaches_their_other_rooms() {
    let server = server().await;
    let (shop, other, (ann, own)) =
        (server.backend("shop").await, server.backend("other").await, server.ann_and_room().await);
    server.operations.backends.add_staff(Operator, "shop", ann.id).await.unwrap();
    let (ticket, _) = (shop.room("ticket", &[]).await, other.room("ticket", &[]).await);
    shop.done("PUT rooms/ticket/staff/ann", json!({})).await;
    let (seq, secret) =
        (server.send_message(&ann, ticket, "Hello").await, server.send_message(&ann, own, "Secret").await);
    let refusal = async |name| {
        other.ask(&format!("PUT rooms/ticket/staff/{name}"), json!({})).await.refused("not_found").text
    };
    assert_eq!(refusal("ann").await, refusal("nobody").await);
    shop.ask(&format!("PATCH rooms/ticket/entries/{seq}"), json!({ "text": "Forged" }))
        .await
        .refused("forbidden");

    let seen = async || {
        json!([
            server.me(&ann).await,
            server.get(&format!("/v1/rooms/{own}/entries")).by(&ann).send().await.json()
        ])
    };
    let before = seen().await;
    for (name, room) in [(ann.name.clone(), "ticket".to_owned()), (ann.id.to_string(), own.to_string())] {
        assert_ne!(shop.sign_in(&name).await.id, ann.id);
        let mut routes: Vec<_> = ROUTES
            .iter()
            .filter_map(|route| Some((&route.method, route.path.strip_prefix("/v1/backend/")?)))
            .collect();
        routes.retain(|(method, path)| *method != "DELETE" || path.ends_with("{user}"));
        routes.sort_by_key(|(method, _)| *method == "DELETE");
        for (method, path) in routes {
            let path =
                path.replace("{room}", &room).replace("{user}", &name).replace("{seq}", &secret.to_string());
            let body = json!({ "from": name, "name": "Forged", "text": "Forged", "lease": own });
            let answer = shop.ask(&format!("{method} {}", path.replace(['{', '}'], "")), body).await;
            assert!(
                !answer.text.contains("Secret") && !answer.text.contains("Ovens"),
                "{path}: {}",
                answer.text
            );
        }
    }
    assert_eq!(seen().await, before);
    assert_eq!(
        server
            .entries_of_kind(&ann, ticket, "message")
            .await
            .iter()
            .filter(|entry| entry["from"] == json!(ann.id))
            .count(),
        1
    );
}

#[tokio::test]
async fn a_question_stays_unread_for_a_later_agent_and_after_an_automatic_reply() {
    let server = server().await;
    let (shop, gateway) = (server.backend("shop").await, gateway_of(&server).await);
    shop.room("other", &["agent"]).await;
    let (room, agent) = (shop.room("ticket", &["42"]).await, shop.sign_in("agent").await);
    let mut socket = SocketClient::identified(&gateway, &agent.token).await;
    socket.receive("heads").await;
    shop.done("PUT rooms/ticket/messages/1", json!({ "text": "Help", "from": "42" })).await;
    shop.done("PUT rooms/ticket/members/agent", json!({ "unread": true, "role": "admin" })).await;
    shop.done("PUT rooms/ticket/members/plain", json!({})).await;
    let mut head = Value::Null;
    while head["room"] != json!(room) {
        head = socket.receive("heads").await["rooms"][0].take();
    }
    assert_eq!(head["unread"], 1);
    assert_eq!(shop.get("users/plain/unread").await["items"], json!([]));
    for (id, mark_read, unread) in [(2, false, 1), (3, true, 0)] {
        shop.done(
            &format!("PUT rooms/ticket/messages/{id}"),
            json!({ "text": "Away", "from": "agent", "mark_read": mark_read }),
        )
        .await;
        assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&agent).send().await.json()["unread"], unread);
    }
}

#[tokio::test]
async fn an_agent_with_the_role_admin_deletes_messages_but_lets_in_only_colleagues() {
    let server = server().await;
    let (shop, ann, bob) =
        (server.backend("shop").await, server.sign_up("ann").await, server.sign_up("bob").await);
    let (room, customer) = (shop.room("ticket", &["42"]).await, shop.sign_in("42").await);
    for agent in [&ann, &bob] {
        server.operations.backends.add_staff(Operator, "shop", agent.id).await.unwrap();
    }
    let deletion = async || json!({ "kind": "deletion", "target": server.send_message(&customer, room, "My card is 4111").await, "body": {} });
    shop.done("PUT rooms/ticket/staff/ann", json!({ "unread": true })).await;
    server.send_entry(&ann, room, deletion().await).await.refused("forbidden");
    shop.ask("PUT rooms/ticket/staff/ann", json!({ "role": "owner" })).await.refused("invalid");
    shop.done("PUT rooms/ticket/staff/ann", json!({ "role": "admin" })).await;
    server.put(&format!("/v1/rooms/{room}/staff/{}", bob.id)).by(&ann).send().await.expect(204);
    for agent in [&ann, &bob] {
        server.send_entry(agent, room, deletion().await).await;
    }
    let messages = server.entries_of_kind(&customer, room, "message").await;
    assert_eq!(
        Vec::from_iter(messages.iter().map(|entry| entry["masked"] == "deleted")),
        [false, true, true]
    );

    let (eve, bot) =
        (server.sign_up("eve").await, server.create_bot(&ann, "helper", json!({ "scopes": ["read"] })).await);
    let path = |rest: &str| format!("/v1/rooms/{room}/{rest}");
    for request in [
        server.post(&path("invites")).json(json!({})),
        server.post(&path("hooks")).json(json!({ "name": "Hook" })),
        server.post(&path(&format!("members/{}/invite", eve.id))),
        server.put(&format!("/v1/bots/{}/rooms/{room}", bot.id)),
    ] {
        request.by(&ann).send().await.refused("forbidden");
    }
    shop.done("PUT rooms/ticket", json!({ "data": { "state": "open" } })).await;
    server.post(&path("invites")).json(json!({})).by(&bob).send().await.refused("forbidden");

    server.operations.backends.remove_staff(Operator, "shop", ann.id).await.unwrap();
    assert_eq!(column(&shop.get("rooms/ticket/members").await["items"], "/staff"), ["bob"]);
}

#[tokio::test]
async fn staff_have_all_rights_of_a_role_from_an_administrator_until_they_are_dismissed() {
    let server = server().await;
    let (shop, boss, ann) =
        (server.backend("shop").await, server.administrator("boss").await, server.sign_up("ann").await);
    let room = shop.room("ticket", &["42"]).await;
    server.operations.backends.add_staff(Operator, "shop", ann.id).await.unwrap();
    shop.done("PUT rooms/ticket/staff/ann", json!({ "role": "admin" })).await;
    shop.done("DELETE rooms/ticket/staff/ann", Value::Null).await;
    // A former owner becomes an administrator.
    for owner in [&ann, &boss] {
        server.operations.room_management.transfer_room(Operator, room, owner.id).await.unwrap();
    }
    server
        .post(&format!("/v1/rooms/{room}/hooks"))
        .json(json!({ "name": "Hook" }))
        .by(&ann)
        .send()
        .await
        .expect(201);

    server.operations.room_management.transfer_room(Operator, room, ann.id).await.unwrap();
    server.operations.backends.remove_staff(Operator, "shop", ann.id).await.unwrap();
    server.get(&format!("/v1/rooms/{room}/entries")).by(&ann).send().await.refused("not_a_member");
    shop.done("PUT rooms/ticket/members/43", json!({})).await;
}
