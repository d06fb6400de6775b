//! What is logged: each failure, and never a secret. These tests have a file of their own, because what a process logs is shared by its tests.
#![allow(clippy::unwrap_used, reason = "a test that panics says where")]

mod support;

use std::{
    future::pending,
    sync::{Arc, Mutex},
    time::Duration,
};

use rookery_gateway_rest::RestSettings;
use serde_json::json;
use store::drivers::memory::MemoryStore;
use support::rest::{PASSWORD, lenient, server, server_on, signed_in};
use tracing::subscriber::DefaultGuard;

/// Collects what is logged.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

fn capture() -> (Log, DefaultGuard) {
    let log = Log::default();
    let writer = log.clone();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(tracing::Level::TRACE)
        .with_span_events(tracing_subscriber::fmt::format::FmtSpan::FULL)
        .with_writer(move || writer.clone())
        .finish();
    (log, tracing::subscriber::set_default(subscriber))
}

#[tokio::test]
async fn a_request_that_reaches_its_deadline_is_logged_with_its_route_and_reason() {
    let (log, _guard) = capture();
    let (auth, rest) = lenient();
    let stalled = MemoryStore::new().shared(Arc::new(|| Box::pin(pending())));
    let settings = RestSettings { request_timeout: Duration::from_secs(4), ..rest };
    let server = server_on(Arc::new(stalled), auth, settings).await;
    let ann = server.sign_up("ann").await;
    tokio::time::pause();
    server
        .post("/v1/rooms")
        .by(&ann)
        .json(json!({ "name": "Birds", "visibility": "private" }))
        .send()
        .await
        .expect(500);
    let logged = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    let is_failure = |line: &str| {
        ["WARN", "a request failed", "/v1/rooms", "takes too long"].iter().all(|part| line.contains(part))
    };
    assert!(logged.lines().any(is_failure), "{logged}");
}

#[tokio::test]
async fn nothing_secret_is_logged_even_at_the_finest_level() {
    let (log, _guard) = capture();
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let again = signed_in(&server.refresh(&ann.refresh).await.expect(200));
    signed_in(&server.refresh(&again.refresh).await.expect(200));
    server.refresh(&ann.refresh).await.expect(401);
    let ann = server.sign_in("ann").await;
    let ticket = server.post("/v1/tickets").by(&ann).send().await.expect(201).json();
    let ticket = ticket["ticket"].as_str().unwrap();
    server.get(&format!("/v1/users?ticket={ticket}")).by(&ann).send().await.expect(200);
    server.get("/v1/me").token("canary-token").header("cookie", "a=canary-cookie").send().await.expect(401);
    let wrong = json!({ "name": "canary-name canary", "password": "canary-password" });
    server.post("/v1/sessions").json(wrong).send().await.expect(401);
    let room = server.create_room(&ann, json!({ "name": "Birds", "visibility": "private" })).await;
    server.send_message(&ann, room, "canary-text").await;
    let invite = server.post(&format!("/v1/rooms/{room}/invites")).by(&ann).send().await.expect(201).json();
    let hook = server.create_hook(&ann, room).await;
    server.post(&hook).json(json!({ "text": "canary-alert" })).send().await.expect(200);
    server.post(&hook).raw("canary {").send().await.expect(400);
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["read"] })).await;
    server.get("/v1/me").by(&bot).send().await.expect(200);
    let (invite, hook) = (invite["secret"].as_str().unwrap(), hook.rsplit('/').next().unwrap());
    let secrets = ["canary", PASSWORD, &ann.token, &ann.refresh, ticket, invite, hook, &bot.token];
    let logged = String::from_utf8(log.0.lock().unwrap().clone()).unwrap();
    assert!(logged.contains("/v1/rooms/{room}/entries"), "requests leave spans: {logged}");
    for secret in secrets {
        assert!(!logged.contains(secret), "{secret}");
    }
}
