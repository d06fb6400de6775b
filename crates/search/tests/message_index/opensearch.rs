//! The index of several servers, with a real OpenSearch.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use protocol::RoomId;
use rookery_search::{
    IndexError, MessageIndex, OpenSearchIndex,
    index::{Forget, IndexQuery},
    opensearch::OpenSearchOptions,
};
use rookery_test_opensearch::OpenSearch;

use crate::{opensearch_faults, suite};

/// Somebody waits for the answer.
const PATIENCE: Duration = Duration::from_secs(10);

fn index(url: String) -> Arc<OpenSearchIndex> {
    let prefix = "rookery-test".to_owned();
    let options = OpenSearchOptions { url, prefix, refresh: true, ..OpenSearchOptions::default() };
    Arc::new(OpenSearchIndex::new(options).unwrap())
}

/// The numbers of the messages in the room; an error within the time that people wait.
async fn messages(index: &dyn MessageIndex, room: RoomId) -> Result<usize, IndexError> {
    let query = IndexQuery { rooms: vec![room], limit: 100, ..IndexQuery::default() };
    let found = tokio::time::timeout(PATIENCE, index.find(query)).await.unwrap();
    found.map(|candidates| candidates.found.len())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs OpenSearch: make test-services"]
async fn opensearch_keeps_the_contract_and_is_used_again_after_each_outage() {
    let server = tokio::task::block_in_place(|| OpenSearch::start().unwrap());
    let index = index(server.url());
    assert_eq!(messages(&*index, RoomId::from_u128(99)).await, Ok(0), "nothing is indexed yet");
    suite::run(Arc::clone(&index) as Arc<dyn MessageIndex>).await;
    opensearch_faults::run(&server).await;

    let room = RoomId::from_u128(99);
    index.update(vec![suite::update(room, 1, 1..=3, |seq| format!("word{seq}"))]).await.unwrap();
    server.pause().unwrap();
    assert!(matches!(messages(&*index, room).await, Err(IndexError::Unavailable(_))), "it does not answer");
    server.resume().unwrap();
    let begun = Instant::now();
    while messages(&*index, room).await != Ok(3) {
        assert!(begun.elapsed() < Duration::from_secs(60), "it answers again");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }

    server.stop().unwrap();
    assert!(matches!(messages(&*index, room).await, Err(IndexError::Unavailable(_))), "it is away");
    let update = vec![suite::update(room, 1, 4..=5, |seq| format!("word{seq}"))];
    assert!(matches!(index.update(update.clone()).await, Err(IndexError::Unavailable(_))));
    tokio::task::block_in_place(|| server.restart().unwrap());
    // It answers before it has opened its indexes.
    while index.update(update.clone()).await.is_err() || messages(&*index, room).await != Ok(5) {
        assert_ne!(
            index.positions(&[room]).await,
            Ok(vec![0]),
            "a shard that starts has not lost its positions"
        );
        assert!(begun.elapsed() < Duration::from_secs(180), "it works after a restart");
        tokio::time::sleep(Duration::from_millis(100)).await;
    }

    // Somebody deletes the messages. The positions count no more, and a new index has the right fields.
    assert!(server.ask("DELETE /rookery-test-messages").unwrap().contains("200"));
    let late = vec![suite::update(room, 1, 6..=6, |seq| format!("word{seq}"))];
    assert!(matches!(index.update(late).await, Err(IndexError::Unavailable(_))));
    assert_eq!(index.positions(&[room]).await, Ok(vec![0]));
    index.update(vec![suite::update(room, 1, 1..=6, |seq| format!("word{seq}"))]).await.unwrap();
    assert_eq!(messages(&*index, room).await, Ok(6));

    index.forget(Forget::All).await.unwrap();
    assert_eq!(messages(&*index, room).await, Ok(0));
    assert_eq!(index.positions(&[room]).await, Ok(vec![0]));
}
