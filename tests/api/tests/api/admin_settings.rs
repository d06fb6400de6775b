//! The settings of the server, its logo, and how much it is used.

use std::sync::Arc;

use operations::{Allowed, Policy, Registration};
use serde_json::{Value, json};
use store::drivers::memory::MemoryStore;

use crate::support::{
    administrators::column,
    rest::{PICTURE, server, server_with_policy, signed_in},
};

const DAY: u64 = 24 * 60 * 60_000;

#[tokio::test]
async fn restrictions_hold_for_members_and_not_for_administrators() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let only = "administrators";
    server
        .change_settings(
            &boss,
            json!({ "registration": "closed", "room_creators": only, "bot_creators": only }),
        )
        .await;
    server.register_with("eve", json!({})).await.refused("forbidden");
    for path in ["/v1/rooms", "/v1/bots"] {
        let create = async |by| {
            server.post(path).by(by).send_known(json!({ "name": "mine", "visibility": "public" })).await
        };
        create(&ann).await.refused("forbidden");
        create(&boss).await.expect(201);
    }
    server.put(&format!("/v1/direct/{}", boss.id)).by(&ann).send().await.expect(200);
    let permissions = server.refresh(&ann.refresh).await.json()["user"]["permissions"].take();
    assert_eq!(permissions, json!({ "invite": false, "create_rooms": false, "create_bots": false }));
}

#[tokio::test]
async fn what_the_configuration_sets_is_fixed() {
    let policy = Policy {
        registration: Some(Registration::Open),
        bot_creators: Some(Allowed::Everybody),
        ..Policy::default()
    };
    let server = server_with_policy(Arc::new(MemoryStore::new()), policy).await;
    let boss = server.administrator("boss").await;
    let change = json!({ "name": "Not stored", "registration": "closed", "bot_creators": "administrators" });
    assert_eq!(
        server.administer(&boss, "PATCH settings", change).await.fields(),
        ["registration", "bot_creators"]
    );
    let settings = server.change_settings(&boss, json!({ "registration": "open" })).await;
    assert_eq!(
        [&settings["fixed"], &settings["name"]],
        [&json!(["registration", "bot_creators"]), &Value::Null]
    );
}

#[tokio::test]
async fn name_colour_and_logo_are_public_and_can_be_removed() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    let wrong = json!({ "name": "two\nlines", "colour": "red;" });
    assert_eq!(server.administer(&boss, "PATCH settings", wrong).await.fields(), ["name", "colour"]);
    server.change_settings(&boss, json!({ "name": " Corvid Bakery ", "colour": "#AA3300" })).await;
    let logo =
        server.put("/v1/admin/logo").by(&boss).raw(PICTURE).send().await.expect(200).json()["avatar"].take();
    let expected = json!({ "name": "Corvid Bakery", "colour": "#aa3300", "logo": logo });
    assert_eq!(server.get("/v1/registration").send().await.json()["server"], expected);
    assert_eq!(server.refresh(&boss.refresh).await.json()["server"], expected);

    server.clock.advance(2 * DAY);
    server.files.remove_due().await.unwrap();
    let (boss, picture) = (server.sign_in("boss").await, format!("/v1/avatars/{}", logo.as_str().unwrap()));
    server.get(&picture).send().await.expect(200);
    server.change_settings(&boss, json!({ "name": "", "colour": "" })).await;
    server.administer(&boss, "DELETE logo", json!({})).await.expect(204);
    server.files.remove_due().await.unwrap();
    server.get(&picture).send().await.expect(404);
    assert_eq!(server.get("/v1/server").send().await.json(), json!({}));
}

#[tokio::test]
async fn each_day_has_its_active_people_and_messages() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    server.sign_in("ann").await;
    let seq = server.send_message(&ann, room, "hello").await;
    server
        .send_entry(&ann, room, json!({ "kind": "reaction", "target": seq, "body": { "emoji": "🍞" } }))
        .await
        .expect(201);
    server.admin_get(&boss, "usage").await;
    server.clock.advance(DAY);
    let days =
        server.admin_get(&signed_in(&server.refresh(&boss.refresh).await), "usage").await["items"].take();
    let counts: Vec<_> =
        days.as_array().unwrap().iter().map(|day| [&day["active_users"], &day["messages"]]).collect();
    assert_eq!(
        (counts.len(), &counts[27..]),
        (30, &[[&json!(0); 2], [&json!(2), &json!(1)], [&json!(1), &json!(0)]][..])
    );
}

#[tokio::test]
async fn the_largest_users_are_measured_on_request() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    server.upload(&ann, room, "small.txt", b"rye").await;
    server.upload(&server.new_member(&ann, room, "bob").await, room, "large.txt", b"sourdough").await;
    assert_eq!(server.admin_get(&boss, "storage").await, json!({ "files": 0, "bytes": 0, "largest": [] }));
    let measured = server.administer(&boss, "POST storage/measure", json!({})).await.expect(200).json();
    assert_eq!(
        (column(&measured["largest"], "/user/name"), &measured["bytes"]),
        (vec!["bob".into(), "ann".into()], &json!(12))
    );
    assert_eq!(server.admin_get(&boss, "storage").await, measured);
}

#[tokio::test]
async fn an_archived_room_cannot_be_chosen_for_newcomers() {
    let server = server().await;
    let (boss, (_, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    server
        .administer(&boss, &format!("PUT rooms/{room}/archived"), json!({ "archived": true }))
        .await
        .expect(204);
    let response = server.administer(&boss, "PATCH settings", json!({ "default_rooms": [room] })).await;
    assert_eq!(response.fields(), ["default_rooms"]);
}
