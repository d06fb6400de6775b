//! What the previous owner keeps after a hand-over, and what the recipient is told.

use serde_json::json;
use store::traits::accounts::AccountState;

use crate::{admin_integrations::one_of_each, support::rest::server};

#[tokio::test]
async fn secrets_are_replaced_on_request_and_the_recipient_is_told() {
    for replaces in [false, true] {
        let server = server().await;
        let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
        let ((bot, alerts, _receiver), bob) =
            (one_of_each(&server, &ann, room).await, server.sign_up("bob").await);
        let wish = json!({ "to": bob.id, "replace_secrets": replaces.then_some(true) });
        server.administer(&boss, &format!("POST users/{}/hand-over", ann.id), wish).await.expect(200);
        server.get("/v1/me").by(&bot).send().await.expect(if replaces { 401 } else { 200 });
        assert!(server.post(&alerts).json(json!({ "text": "fire" })).send().await.status.is_success());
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
