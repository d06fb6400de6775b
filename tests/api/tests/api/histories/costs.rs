//! The database reads of a page, in a room with some changes and in one with ten times as many. `docs/internals/benchmarks.md` publishes what
//! these tests print.

use std::sync::Arc;

use protocol::{Kind, Seq};
use serde_json::json;
use store::{Store, drivers::metrics::StoreMetrics};

use super::{cql, sqlite, steps::append_all};
use crate::{
    rest_current::get,
    support::rest::{RestServer, lenient, server_on},
};

/// The reads of the oldest page, the newest page and a thread. The oldest 50 messages get `size` edits, reactions and thread replies
/// each in all, and as many messages follow.
async fn reads(server: &RestServer, metrics: &StoreMetrics, size: Seq) -> Vec<u64> {
    let ann = server.sign_up(&format!("ann{size}")).await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "private" })).await;
    let first = server.send_message(&ann, room, "First").await;
    let messages = |count| (0..count).map(|_| (Kind::Message, None, json!({ "text": "Sent" }))).collect();
    append_all(server, room, ann.id, messages(49)).await;
    let changes = (0..size).flat_map(|number| {
        let target = Some(first + number % 50);
        [
            (Kind::Edit, target, json!({ "text": "Edited" })),
            (Kind::Reaction, target, json!({ "emoji": "👍", "remove": number % 100 < 50 })),
            (Kind::Reply, Some(first), json!({ "text": "Aside", "thread": true })),
        ]
    });
    append_all(server, room, ann.id, changes.collect()).await;
    append_all(server, room, ann.id, messages(size)).await;

    let mut counts = Vec::new();
    for query in ["after=0", "", &format!("thread={first}")] {
        // The first request extends the index, and the indexer of the search reads, too.
        let mut lowest = u64::MAX;
        for _ in 0..8 {
            let before = metrics.reads.read().count();
            let page = get(server, &ann, &format!("/v1/rooms/{room}/timeline?{query}")).await;
            lowest = lowest.min(metrics.reads.read().count() - before);
            assert_eq!(page["items"].as_array().unwrap().len(), 50);
        }
        counts.push(lowest);
    }
    counts
}

async fn check(store: Arc<dyn Store>, metrics: &StoreMetrics, published: [[u64; 3]; 2]) {
    let (auth, rest) = lenient();
    let server = server_on(store, auth, rest).await;
    let (small, large) = (reads(&server, metrics, 200).await, reads(&server, metrics, 2_000).await);
    println!(
        "reads of the oldest page, the newest page and a thread: {small:?}; at ten times the size: {large:?}"
    );
    for (reads, most) in small.iter().chain(&large).zip(published.as_flattened()) {
        assert!(reads <= most, "{small:?} and {large:?} exceed {published:?}");
    }
}

#[tokio::test]
async fn ten_times_the_history_costs_a_page_about_the_same_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let store = sqlite(&folder);
    check(Arc::clone(&store) as _, store.metrics(), [[17, 14, 19], [18, 14, 20]]).await;
}

#[tokio::test]
async fn ten_times_the_history_costs_a_page_about_the_same_on_cql() {
    let store = cql("costs").await;
    // The larger room has two buckets. A query covers only one, and a read of a full bucket also checks its retention.
    check(Arc::clone(&store) as _, store.metrics(), [[16, 13, 18], [20, 13, 24]]).await;
}
