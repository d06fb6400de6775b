//! `GET` requests that wait because others are running.

use std::{sync::Arc, time::Duration};

use futures_util::future::join_all;
use rookery_gateway_rest::RestSettings;
use serde_json::json;
use store::drivers::memory::{Delay, MemoryStore};
use tokio::{sync::RwLock, time::sleep};

use crate::support::rest::{RestServer, lenient, server_on};

async fn server(store: Arc<MemoryStore>, concurrent_reads: usize) -> RestServer {
    let (auth, settings) = lenient();
    let read_wait = Duration::from_millis(10);
    server_on(store, auth, RestSettings { concurrent_reads, read_wait, ..settings }).await
}

#[tokio::test]
async fn a_request_keeps_its_place_until_the_database_has_responded() {
    let database = Arc::new(RwLock::new(()));
    let of_store = Arc::clone(&database);
    let delay: Delay = Arc::new(move || {
        let available = Arc::clone(&of_store).read_owned();
        Box::pin(async move { drop(available.await) })
    });
    let server = server(Arc::new(MemoryStore::new().shared(delay)), 1).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "public" })).await;

    let stalled = database.write().await;
    let history = server.get(&format!("/v1/rooms/{room}/entries")).by(&ann).send();
    let (history, ()) = tokio::join!(history, async {
        let late = server.get("/v1/me").by(&bob).send().await.expect(503).refused("unavailable");
        assert!(late.json()["retry_after_ms"].as_u64().unwrap() >= 1_000);
        drop(stalled);
    });
    history.expect(200);
    server.get("/v1/me").by(&bob).send().await.expect(200);
}

#[tokio::test]
async fn a_request_waits_before_its_login_session_is_read() {
    let server = server(Arc::default(), 0).await;
    let ann = server.sign_up("ann").await;
    server.delete(&format!("/v1/sessions/{}", ann.device)).by(&ann).send().await.expect(204);
    server.get("/v1/me").by(&ann).send().await.refused("unavailable");
}

#[tokio::test]
async fn changes_uploads_open_routes_and_invalid_tokens_do_not_wait() {
    let server = server(Arc::default(), 0).await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Club", "visibility": "public" })).await;
    let file = server.upload(&ann, room, "notes.txt", b"text").await;
    server.get(&format!("/v1/uploads/{}", file["id"].as_str().unwrap())).by(&ann).send().await.expect(200);
    server.get("/healthz/live").send().await.expect(200);
    server.get("/v1/me").token("invalid").send().await.refused("unauthenticated");
}

#[tokio::test]
async fn searches_and_the_health_report_do_not_wait() {
    let server = server(Arc::default(), 0).await;
    let boss = server.administrator("boss").await;
    server.get("/v1/search?q=roses").by(&boss).send().await.expect(200);
    // This is the handler's response, because the test server has no health report.
    let health = server.get("/v1/admin/health").by(&boss).send().await.json();
    assert_eq!(health["detail"], "this server is starting or stopping");
}

#[tokio::test]
async fn backends_wait_too_but_a_feed_without_events_takes_no_place() {
    let full = server(Arc::default(), 0).await;
    let shop = full.backend("shop").await;
    for request in ["GET cursors/mail", "GET feed"] {
        shop.ask(request, json!(null)).await.refused("unavailable");
    }

    let server = server(Arc::default(), 1).await;
    let shop = server.backend("shop").await;
    tokio::select! {
        biased;
        batch = shop.get("feed?wait=25") => panic!("{batch}"),
        cursor = shop.get("cursors/mail") => assert_eq!(cursor, json!({ "cursor": null })),
    }
}

#[tokio::test(start_paused = true)]
async fn a_backend_reads_its_feed_while_its_other_requests_have_all_its_places() {
    let delay: Delay = Arc::new(|| Box::pin(sleep(Duration::from_millis(100))));
    let server = server(Arc::new(MemoryStore::new().shared(delay)), 64).await;
    let shop = server.backend("shop").await;
    shop.room("order", &["42"]).await;
    let others = join_all((0..33).map(|_| shop.ask("GET rooms/order/entries", json!(null))));
    let (others, feed) = tokio::join!(others, async {
        sleep(Duration::from_millis(5)).await;
        shop.ask("GET feed", json!(null)).await
    });
    assert_eq!(others.iter().filter(|response| response.status == 503).count(), 1);
    feed.expect(200);
}
