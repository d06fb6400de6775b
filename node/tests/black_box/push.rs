//! Notifications through a push service of the operator's.

use std::sync::{Arc, Mutex};

use client::rest::HttpMethod;
use http::{HeaderMap, Response};
use rookery_test_support::https::HttpsServer;
use serde_json::{Value, json};

use crate::support::{Server, until};

const PUSH: &str = "/v1/me/push";

async fn public_key(rest: &client::Rest) -> Value {
    rest.call(HttpMethod::GET, PUSH, None).await.unwrap().body["public_key"].clone()
}

#[tokio::test]
async fn a_message_reaches_the_configured_push_service_also_after_a_restart_and_a_crash() {
    let requests = Arc::new(Mutex::new(Vec::<(String, HeaderMap)>::new()));
    let log = Arc::clone(&requests);
    let service = HttpsServer::start(move |request| {
        log.lock().unwrap().push((request.uri().path().to_owned(), request.headers().clone()));
        async { Response::default() }
    })
    .await;
    let mut server = Server::start(&[
        ("OUTBOUND__NETWORKS", "127.0.0.0/8,::1"),
        ("OUTBOUND__CA_FILE", service.ca_file.to_str().unwrap()),
        ("PUSH__CONTACT", "mailto:admin@chat.example"),
    ]);
    let (ann, bob) = (server.user("ann").await, server.user("bob").await);
    let key = public_key(&bob).await;
    let p256dh = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
    let keys = json!({ "p256dh": p256dh, "auth": "BTBZMqHH6r4Tts7J_aSIgg" });
    let subscription = json!({ "endpoint": service.url("/bob"), "keys": keys });
    assert_eq!(bob.call(HttpMethod::PUT, PUSH, Some(subscription)).await.unwrap().status, 200);

    server.signal("INT");
    server.ended().await;
    server.run();
    assert_eq!(public_key(&bob).await, key);

    let direct = format!("/v1/direct/{}", bob.session().user.id);
    let room: Value = ann.call(HttpMethod::PUT, &direct, None).await.unwrap().parse().unwrap();
    let entries = format!("/v1/rooms/{}/entries", room["id"].as_str().unwrap());
    let message = json!({ "kind": "message", "body": { "text": "Hello" } });
    assert_eq!(ann.call(HttpMethod::POST, &entries, Some(message)).await.unwrap().status, 201);
    // The notification waits for some seconds.
    server.kill();
    server.run();
    until("the notification", || !requests.lock().unwrap().is_empty()).await;
    let (path, headers) = requests.lock().unwrap()[0].clone();
    let authorization = headers["authorization"].to_str().unwrap();
    assert_eq!(path, "/bob");
    assert!(authorization.ends_with(&format!(", k={}", key.as_str().unwrap())), "{authorization}");
}
