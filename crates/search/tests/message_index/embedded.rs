//! The index of a single server.

use std::{fs, sync::Arc};

use protocol::RoomId;
use rookery_search::{EmbeddedIndex, MessageIndex, embedded::FILE};

use crate::suite;

#[tokio::test]
async fn the_embedded_index_keeps_the_contract() {
    let folder = tempfile::tempdir().unwrap();
    suite::run(Arc::new(EmbeddedIndex::open(folder.path(), 0).unwrap())).await;
}

#[tokio::test]
async fn an_index_is_kept_unless_it_is_damaged_or_of_another_log() {
    let folder = tempfile::tempdir().unwrap();
    let room = RoomId::from_u128(1);
    let position = async |source| {
        let index = EmbeddedIndex::open(folder.path(), source).unwrap();
        let position = index.positions(&[room]).await.unwrap()[0];
        index.update(vec![suite::update(room, 1, 1..=3, |seq| format!("word{seq}"))]).await.unwrap();
        position
    };
    assert_eq!(position(0).await, 0);
    assert_eq!(position(0).await, 3);
    assert_eq!(position(7).await, 0, "the log was restored from a backup");
    assert_eq!(position(7).await, 3);
    fs::write(folder.path().join(FILE), "this is no database, and a little longer than nothing").unwrap();
    assert_eq!(position(7).await, 0);
    fs::remove_file(folder.path().join(FILE)).unwrap();
    assert_eq!(position(7).await, 0);
}

#[tokio::test]
async fn words_of_removed_messages_leave_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let room = RoomId::from_u128(1);
    let index = EmbeddedIndex::open(folder.path(), 0).unwrap();
    let text = |seq| if seq == 500 { "xyzzysecret".to_owned() } else { format!("word{seq} common") };
    index.update(vec![suite::update(room, 1, 1..=1000, text)]).await.unwrap();
    let mut deletion = suite::update(room, 1, 1001..=1001, |_| "later".to_owned());
    deletion.deleted = vec![500];
    index.update(vec![deletion]).await.unwrap();
    index.close();
    drop(index);
    let index = EmbeddedIndex::open(folder.path(), 0).unwrap();
    let begun = std::time::Instant::now();
    while !index.is_compact().await.unwrap() {
        assert!(begun.elapsed().as_secs() < 60, "the compaction does not end");
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    for file in fs::read_dir(folder.path()).unwrap() {
        let path = file.unwrap().path();
        assert!(!fs::read(&path).unwrap().windows(11).any(|part| part == b"xyzzysecret"), "{path:?}");
    }
}
