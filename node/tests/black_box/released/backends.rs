//! The keys, users, rooms and feed of a backend that releases have stored keep working.

use serde_json::{Value, json};

use super::{
    assert_act, contains,
    integrations::{receive, replace_receiver, text},
    prepare,
};
use crate::support::{
    browser::get,
    programs::{ALLOW_LOOPBACK, ask_with, customer_token, sign_in_customer},
};

#[tokio::test]
async fn a_backend_keeps_its_rights_and_continues_its_feed() {
    for release in ["1d93bf12", "bf25a94f", "652ede7e"] {
        assert_rights_and_feed(release).await;
    }
}

async fn assert_rights_and_feed(release: &str) {
    let (mut server, told) = prepare(release, &[ALLOW_LOOPBACK]);
    let (receiver, told) = (
        replace_receiver(&server, text(&told["integrations"]["receiver"]), &["feed_webhook"]).await,
        &told["backend"],
    );
    server.run();
    let key = |name: &str| text(&told["keys"][name]);
    let backend = server.rest().with_token(key("full"));
    assert_eq!(get(&backend, "/v1/backend/cursors/default").await["cursor"], told["cursor"]);
    let feed = get(&backend, &format!("/v1/backend/feed?after={}", text(&told["cursor"]))).await;
    let posted: Value = serde_json::from_str(&receive(&receiver, &told["secret"]).await.body).unwrap();
    for (place, expected) in told["waiting"].as_array().unwrap().iter().enumerate() {
        assert!(contains(&feed["events"][place], expected), "{feed}");
        assert!(contains(&posted["events"][place], expected), "{posted}");
    }

    let customer = sign_in_customer(&server, key("full"), "42").await;
    for act in told["acts"].as_array().unwrap() {
        assert_act(act, |name| server.rest().with_token(told["keys"][name].as_str().unwrap_or(&customer)))
            .await;
    }
    for case in told["tokens"].as_array().unwrap() {
        let token = json!({ "token": customer_token(key(text(&case[0])), text(&case[1])) });
        let (status, session) = ask_with(&server, "", "POST /v1/sessions/external", &token).await;
        assert_eq!((&Value::from(status), &session["user"]["id"]), (&case[2], &case[3]), "{case}");
    }
}
