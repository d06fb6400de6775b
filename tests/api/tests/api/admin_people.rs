//! What administrators see of people, and do to their accounts.

use operations::NOTICES_BOT;
use serde_json::{Value, json};
use store::{
    rules::programs::integrations::{HookState, OutgoingHook},
    traits::documents::{Record, Records},
};

use crate::support::{
    administrators::{column, token_in},
    rest::{PASSWORD, RestServer, SignedInUser, TestResponse, server, server_without_mail},
};

const DAY: u64 = 24 * 60 * 60_000;

async fn reset_link(server: &RestServer, by: &SignedInUser, user: &SignedInUser) -> Value {
    let made = server
        .administer(by, &format!("POST users/{}/reset-link", user.id), json!({}))
        .await
        .expect(201)
        .json();
    json!({ "token": token_in(made["url"].as_str().unwrap()), "new_password": "a brand new password" })
}

async fn reset(server: &RestServer, link: &Value) -> TestResponse {
    server.put("/v1/password-reset").json(link.clone()).send().await
}

#[tokio::test]
async fn the_list_has_disabled_people_and_no_bots() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    server.register_with("cleo", json!({ "display_name": "Cléo Annecy" })).await.expect(201);
    server.create_bot(&ann, "announcer", json!({ "scopes": ["read"] })).await;
    server.administer(&boss, &format!("POST users/{}/disable", ann.id), json!({})).await.expect(204);
    let found = server.admin_get(&boss, "users?q=ANN").await["items"].take();
    assert_eq!(
        (column(&found, "/user/name"), &found[0]["user"]["disabled"]),
        (vec!["ann".into(), "cleo".into()], &json!(true))
    );
    let first = server.admin_get(&boss, "users?limit=2").await;
    let second = server.admin_get(&boss, &format!("users?cursor={}", first["next"].as_str().unwrap())).await;
    assert_eq!(
        [&first, &second].map(|page| column(&page["items"], "/user/name")).concat(),
        ["ann", "boss", "cleo"]
    );
}

#[tokio::test]
async fn an_account_shows_rooms_and_devices_but_no_conversations_and_no_secrets() {
    let server = server().await;
    let (boss, (ann, _)) = (server.administrator("boss").await, server.ann_and_room().await);
    let (bob, cleo) = (server.sign_up("bob").await, server.sign_up("cleo").await);
    server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200);
    assert!(
        server
            .put("/v1/groups")
            .by(&ann)
            .json(json!({ "users": [bob.id, cleo.id] }))
            .send()
            .await
            .status
            .is_success()
    );
    server.store.put_last_seen(ann.id, 77).await.unwrap();
    let account = server.admin_get(&boss, &format!("users/{}", ann.id)).await;
    assert_eq!(account["rooms"].as_array().unwrap().len(), 1);
    assert_eq!(
        [&account["rooms"][0]["name"], &account["rooms"][0]["role"], &account["devices"][0]["label"]],
        ["Ovens", "owner", "test"]
    );
    assert_eq!(account["last_visit"], 77);
    assert!(!["argon2", "token", "hash"].iter().any(|word| account.to_string().contains(word)), "{account}");
}

#[tokio::test]
async fn a_reset_link_works_once_without_mail_and_its_owner_is_told() {
    let server = server_without_mail().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    server.put(&format!("/v1/me/blocks/{NOTICES_BOT}")).by(&ann).send().await.refused("invalid");
    let (replaced, link) = (reset_link(&server, &boss, &ann).await, reset_link(&server, &boss, &ann).await);
    assert_eq!(server.notices(&ann).await, vec![json!({ "type": "reset_link", "by": "boss" }); 2]);
    assert_eq!(column(&server.admin_get(&boss, "reset-links").await["items"], "/user/name"), ["ann"]);
    reset(&server, &replaced).await.refused("not_found");
    reset(&server, &link).await.expect(204);
    reset(&server, &link).await.refused("not_found");
    server.get("/v1/me").by(&ann).send().await.refused("unauthenticated");
    server
        .post("/v1/sessions")
        .json(json!({ "name": "ann", "password": link["new_password"] }))
        .send()
        .await
        .expect(200);
    assert_eq!(server.admin_get(&boss, "reset-links").await["items"], json!([]));
}

#[tokio::test]
async fn a_reset_link_ends_when_revoked_with_a_disabled_account_with_a_new_password_and_after_a_day() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    server.store.confirm_email(ann.id, "ann@example.org").await.unwrap();
    let link = reset_link(&server, &boss, &ann).await;
    let mail = server.mails().await.pop().unwrap();
    assert!(mail.to == "ann@example.org" && !mail.text.contains(link["token"].as_str().unwrap()));
    let change = json!({ "old_password": PASSWORD, "new_password": "Ann's own choice" });
    server.put("/v1/me/password").by(&ann).json(change).send().await.expect(204);
    reset(&server, &link).await.refused("not_found");
    for requests in [&["DELETE users/ID/reset-link"][..], &["POST users/ID/disable", "POST users/ID/enable"]]
    {
        let link = reset_link(&server, &boss, &ann).await;
        for request in requests {
            server
                .administer(&boss, &request.replace("ID", &ann.id.to_string()), json!({}))
                .await
                .expect(204);
        }
        reset(&server, &link).await.refused("not_found");
    }
    let link = reset_link(&server, &boss, &ann).await;
    server.clock.advance(DAY);
    reset(&server, &link).await.refused("not_found");
}

#[tokio::test]
async fn a_renamed_user_signs_in_with_the_new_name_and_an_erased_one_stays_erased() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let rename = async |names| server.administer(&boss, &format!("PATCH users/{}", ann.id), names).await;
    rename(json!({ "name": "BOSS", "display_name": "Not stored" })).await.refused("taken");
    assert_eq!(server.get("/v1/me").by(&ann).send().await.json()["display_name"], "ann");
    assert_eq!(
        rename(json!({ "name": "Anna", "display_name": "Anna B" })).await.json()["user"]["display_name"],
        "Anna B"
    );
    assert_eq!(server.sign_in("anna").await.id, ann.id);
    server.administer(&boss, &format!("POST users/{}/erase", ann.id), json!({})).await.expect(204);
    rename(json!({ "display_name": "Back" })).await.refused("conflict");
    server.administer(&boss, &format!("POST users/{}/enable", ann.id), json!({})).await.refused("conflict");
}

#[tokio::test]
async fn replacing_secrets_switches_off_webhooks_in_a_skipped_room() {
    let server = server().await;
    let (boss, (ann, room), bob) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("bob").await);
    server.moderate(&ann, room, bob.id, "ban").await.expect(204);
    let outgoing = format!("/v1/rooms/{room}/outgoing-hooks");
    server.post(&outgoing).by(&ann).json(json!({ "url": "http://127.0.0.1:9/" })).send().await.expect(201);
    let request = json!({ "to": bob.id, "replace_secrets": true });
    server.administer(&boss, &format!("POST users/{}/hand-over", ann.id), request).await.expect(200);
    let hooks = Records::<OutgoingHook>::new(&*server.store).list(room.as_u128()).await.unwrap();
    assert_eq!((hooks[0].created_by, hooks[0].switched_off), (ann.id, true));
}

#[tokio::test]
async fn rooms_bots_and_webhooks_go_on_after_a_hand_over() {
    let server = server().await;
    let (boss, (ann, room), bob) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("bob").await);
    let cleo = server.sign_up("cleo").await;
    let foreign = server.create_room(&cleo, json!({ "name": "Cleo's", "visibility": "public" })).await;
    let banning = server.create_room(&ann, json!({ "name": "No Bob", "visibility": "private" })).await;
    server.moderate(&ann, banning, bob.id, "ban").await.expect(204);
    server.join(&ann, foreign).await;
    let bot = server.create_bot(&ann, "timer", json!({ "scopes": ["read", "write"] })).await;
    for room in [room, foreign] {
        server.add_bot(&ann, &bot, room).await;
    }
    let hook = server.create_hook(&ann, room).await;
    let outgoing = format!("/v1/rooms/{room}/outgoing-hooks");
    server.post(&outgoing).by(&ann).json(json!({ "url": "http://127.0.0.1:9/" })).send().await.expect(201);
    let hooks = Records::<OutgoingHook>::new(&*server.store);
    let key = hooks.list(room.as_u128()).await.unwrap()[0].key();
    hooks.change(key, |hook| Some(OutgoingHook { state: HookState::Forbidden, ..hook? })).await.unwrap();

    let done = server
        .administer(
            &boss,
            &format!("POST users/{}/hand-over", ann.id),
            json!({ "to": bob.id, "replace_secrets": false }),
        )
        .await
        .expect(200);
    let mut done = done.json();
    assert!(done.as_object_mut().unwrap().remove("working_secrets").is_some());
    assert_eq!(
        done,
        json!({ "rooms": 1, "bots": 1, "webhooks": 2, "renewed": [], "skipped": [{ "id": banning, "name": "No Bob" }] })
    );
    assert_eq!(server.notices(&ann).await, [json!({ "type": "hand_over", "by": "boss", "to": "bob" })]);
    server.post(&format!("/v1/rooms/{room}/leave")).by(&ann).send().await.expect(204);
    server.administer(&boss, &format!("POST users/{}/erase", ann.id), json!({})).await.expect(204);

    assert_eq!(column(&server.admin_get(&boss, &format!("rooms/{room}")).await["owners"], "/name"), ["bob"]);
    let handed_over = hooks.get(key).await.unwrap().unwrap();
    assert_eq!((handed_over.created_by, handed_over.state), (bob.id, HookState::Active));
    assert_eq!(server.room_names(&bot).await, ["Ovens"], "it has left the room that its new owner is not in");
    server.send_message(&bot, room, "still here").await;
    server.post(&hook).json(json!({ "text": "me too" })).send().await.expect(200);
}
