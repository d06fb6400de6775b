//! What the previous owner keeps after a hand-over, and what the recipient is told.

use std::sync::Arc;

use operations::administration::problems::HealthSource;
use serde_json::{Value, json};
use store::traits::accounts::AccountState;

use crate::{
    admin_integrations::one_of_each,
    sign_in::provider_health::HealthyCluster,
    support::{administrators::column, programs::path_of, rest::server},
};

#[tokio::test]
async fn secrets_are_replaced_by_default_and_the_recipient_is_told() {
    for replaces in [false, true] {
        let server = server().await;
        let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
        let ((bot, alerts, _receiver), bob) =
            (one_of_each(&server, &ann, room).await, server.sign_up("bob").await);
        let wish = json!({ "to": bob.id, "replace_secrets": (!replaces).then_some(false) });
        server.administer(&boss, &format!("POST users/{}/hand-over", ann.id), wish).await.expect(200);
        server.get("/v1/me").by(&bot).send().await.expect(if replaces { 401 } else { 200 });
        server.post(&alerts).json(json!({ "text": "fire" })).send().await.expect(if replaces {
            404
        } else {
            200
        });
        for one in server.admin_get(&boss, "integrations").await["items"].as_array().unwrap() {
            let sends_out = one["kind"] == "command" || one["kind"] == "outgoing_webhook";
            assert_eq!(one["switched_off"], replaces && sends_out, "{one}");
        }
        let notice = json!({
            "type": "hand_over_received", "by": "boss", "user": "ann",
            "has_integrations": true, "secrets_replaced": replaces,
        });
        assert_eq!(server.notices(&bob).await, [notice]);
    }
}

#[tokio::test]
async fn a_suspended_user_receives_nothing() {
    let server = server().await;
    let (boss, (ann, room), bob) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("bob").await);
    server.store.change_state(bob.id, AccountState::Active, AccountState::Suspended).await.unwrap();
    server
        .administer(&boss, &format!("POST users/{}/hand-over", ann.id), json!({ "to": bob.id }))
        .await
        .refused("conflict");
    server
        .administer(&boss, &format!("PUT rooms/{room}/owner"), json!({ "user": bob.id }))
        .await
        .refused("conflict");
}

fn kinds_in(response: &Value) -> Vec<String> {
    let mut kinds = column(&response["working_secrets"], "/integration/kind");
    kinds.sort();
    kinds
}

#[tokio::test]
async fn the_secrets_of_a_leaver_are_listed_until_they_are_replaced() {
    const ALL: [&str; 4] = ["bot", "command", "incoming_webhook", "outgoing_webhook"];
    let (server, source): (_, Arc<dyn HealthSource>) = (server().await, Arc::new(HealthyCluster));
    server.operations.administration.set_health_source(Arc::downgrade(&source));
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let ((bot, alerts, _receiver), bob) =
        (one_of_each(&server, &ann, room).await, server.sign_up("bob").await);
    let hand_over = async |replaces: bool| {
        let wish = json!({ "to": bob.id, "replace_secrets": replaces, "renew_urls": false });
        server.administer(&boss, &format!("POST users/{}/hand-over", ann.id), wish).await.expect(200).json()
    };
    let health = async || server.admin_get(&boss, "health").await;
    assert_eq!(kinds_in(&hand_over(false).await), ALL);
    assert_eq!(health().await["working_secrets"], json!([]), "she has not left yet");
    server.administer(&boss, &format!("POST users/{}/disable", ann.id), json!({})).await.expect(204);
    assert_eq!(kinds_in(&health().await), ALL);
    assert_eq!(column(&health().await["working_secrets"], "/holder/name"), ["ann"; 4]);
    assert_eq!(column(&health().await["problems"], "/code"), ["working_secrets"]);

    let renew =
        async |id: &str| server.administer(&boss, &format!("POST integrations/{id}/renew"), json!({})).await;
    renew(&bot.id.to_string()).await.refused("conflict");
    let tokens =
        server.post(&format!("/v1/bots/{}/tokens", bot.id)).by(&bob).json(json!({ "scopes": ["read"] }));
    let own = tokens.send().await.expect(201).json();
    let left = hand_over(true).await;
    assert_eq!(kinds_in(&left), ["incoming_webhook"]);
    server.get("/v1/me").by(&bot).send().await.expect(401);
    server.get("/v1/me").token(own["token"].as_str().unwrap()).send().await.expect(200);

    let renewed = renew(&column(&left["working_secrets"], "/integration/id")[0]).await.expect(200).json();
    for (path, text) in [(alerts, "old"), (path_of(&renewed["url"]), "new")] {
        server.post(&path).json(json!({ "text": text })).send().await;
    }
    assert_eq!(column(&server.entries_of_kind(&bob, room, "message").await.into(), "/body/text"), ["new"]);
    assert_eq!(health().await["problems"], json!([]));
}

#[tokio::test]
async fn the_incoming_webhook_of_a_user_who_was_removed_from_its_room_waits_for_a_new_url() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let old = server.create_hook(&ann, room).await;
    let post = async |path: &str, text| server.post(path).json(json!({ "text": text })).send().await;
    server
        .administer(&boss, &format!("PUT rooms/{room}/owner"), json!({ "user": boss.id }))
        .await
        .expect(204);
    post(&old, "before").await;
    server
        .administer(&boss, &format!("DELETE rooms/{room}/members/{}", ann.id), Value::Null)
        .await
        .expect(204);
    post(&old, "after").await;
    let id = &column(&server.admin_get(&boss, "integrations").await["items"], "/id")[0];
    let renewed = server
        .administer(&boss, &format!("POST integrations/{id}/renew"), json!({}))
        .await
        .expect(200)
        .json();
    post(&path_of(&renewed["url"]), "renewed").await;
    assert_eq!(
        column(&server.entries_of_kind(&boss, room, "message").await.into(), "/body/text"),
        ["before", "renewed"]
    );
}
