//! How many requests to the database the actions of a web client take.

use client::rest::HttpMethod;
use serde_json::json;

use crate::support::{POLL, Server, programs::create, within};

#[tokio::test]
async fn a_page_of_search_results_takes_at_most_a_hundred_reads() {
    let server = Server::start(&[("ADMIN__LISTEN", "127.0.0.1:0")]);
    let alice = server.user("alice").await;
    for _ in 0..5 {
        let entries = format!("/v1/rooms/{}/entries", alice.create_room("Kitchen").await.unwrap());
        for text in ["toast", "tea"].repeat(4) {
            create(&alice, &entries, json!({ "kind": "message", "body": { "text": text } })).await;
        }
    }
    let hits = async || {
        let page = alice.call(HttpMethod::GET, "/v1/search?q=toast&limit=20", None).await.unwrap().body;
        page["items"].as_array().map_or(0, Vec::len)
    };
    within("all messages in the index", async {
        while hits().await < 20 {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    // The lowest of several counts, because the indexer and timers read too.
    let mut counts = Vec::new();
    for _ in 0..3 {
        let before = server.metric("rookery_store_read_seconds_count").await;
        assert_eq!(hits().await, 20);
        counts.push(server.metric("rookery_store_read_seconds_count").await - before);
    }
    assert!(counts.iter().any(|reads| (1..=100).contains(reads)), "{counts:?}");
}
