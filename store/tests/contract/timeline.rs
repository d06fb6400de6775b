//! The index behind pages of messages. These logs are written without it, as version 0.2.0 writes them.

use std::sync::Arc;

use protocol::{
    Kind, Seq,
    timeline::{TimelinePage, TimelineQuery},
};
use rookery_store::{
    Store,
    drivers::memory::MemoryStore,
    rules::{
        reading::{readable::Readable, timeline},
        removal::erasure::run_deleted,
    },
    traits::{
        log::{BUCKET_ROWS, Row},
        log_index::{BucketLayout, Change, ChangeList},
    },
};
use serde_json::json;

use super::{
    check::all_rows,
    current::{Room, row, saying},
};
use crate::support::{ROOM, owner_of};

async fn newest(log: &Readable<'_>) -> TimelinePage {
    timeline::page(log, TimelineQuery::default()).await.unwrap().unwrap()
}

/// The entries of the reactions to the first message.
async fn reactions(log: &Readable<'_>) -> Vec<Seq> {
    newest(log).await.items[0].reactions.iter().flat_map(|one| &one.users).map(|one| one.seq).collect()
}

fn reaction(emoji: &str, remove: bool) -> Row {
    row(Kind::Reaction, Some(1), &json!({ "emoji": emoji, "remove": remove }))
}

pub(crate) async fn its_records_only_move_forward_and_go_with_their_bucket(store: Arc<dyn Store>) {
    // Retention empties only buckets that exist.
    owner_of(&*store, ROOM).await;
    let layouts = [(0, 90, vec![9]), (0, 70, vec![7]), (1, BUCKET_ROWS + 9, Vec::new())]
        .map(|(bucket, upto, places)| BucketLayout { bucket, upto, places });
    let list = |of: &BucketLayout| ChangeList {
        target: 3,
        bucket: of.bucket,
        changes: [(of.upto, Change::Edit)].into(),
    };
    for layout in &layouts {
        store.put_timeline(ROOM, layout, &[list(layout)]).await.unwrap();
    }
    assert_eq!(store.timeline_layouts(ROOM, 0, 0).await.unwrap(), layouts[..1]);
    assert_eq!(store.timeline_positions(ROOM, 1).await.unwrap(), [(1, BUCKET_ROWS + 9)]);
    let many = Vec::from_iter(1..=250);
    assert_eq!(store.timeline_changes(ROOM, &many).await.unwrap(), [list(&layouts[0]), list(&layouts[2])]);
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    store.empty_bucket(ROOM, 0, 9_000).await.unwrap();
    assert_eq!(store.timeline_layouts(ROOM, 0, 9).await.unwrap(), layouts[2..]);
    assert_eq!(store.timeline_changes(ROOM, &[3]).await.unwrap(), []);
}

pub(crate) async fn a_replaced_reaction_counts_before_its_successor_and_after_its_deletion(
    store: Arc<dyn Store>,
) {
    let mut room = Room::new(Arc::clone(&store)).await;
    room.append(1, saying(Kind::Message, None, "sent")).await;
    let added = room.append(70, reaction("x", false)).await;
    let earlier = Readable::unrestricted(&*store, ROOM).await.unwrap().unwrap();
    assert_eq!(reactions(&earlier).await, [added]);
    let removal = room.append(1, reaction("x", true)).await;
    let other = room.append(70, reaction("y", false)).await;
    assert_eq!(reactions(&room.readable().await).await, [other]);
    let stored = store.timeline_changes(ROOM, &[1]).await.unwrap().remove(0).changes;
    assert_eq!(stored.values().filter(|change| **change == Change::Reaction).count(), 2);
    assert_eq!(reactions(&earlier).await, [added], "the index is ahead of this reader");
    room.append(1, row(Kind::Deletion, Some(removal), &json!({}))).await;
    assert_eq!(reactions(&room.readable().await).await, [added, other]);
}

pub(crate) async fn a_page_spans_buckets_and_ends_where_retention_has_cut(store: Arc<dyn Store>) {
    let mut room = Room::new(Arc::clone(&store)).await;
    room.append(1, saying(Kind::Message, None, "sent")).await;
    let edit = room.append(BUCKET_ROWS, saying(Kind::Edit, Some(1), "edited")).await;
    let reply = room.append(1, saying(Kind::Reply, Some(1), "quoting")).await;
    let log = room.readable().await;
    // This advances only the index that 0.2.0 knows.
    log.messages(&[1]).await.unwrap();
    let shown =
        |page: &TimelinePage| Vec::from_iter(page.all_items().map(|item| (item.entry.seq, item.edit_seq)));
    for _from_the_log_and_then_from_the_index in 0..2 {
        assert_eq!(shown(&newest(&log).await), [(1, Some(edit)), (reply, None)]);
    }
    for (before, expected) in [(Seq::MAX, (201, Some(edit - 199))), (12, (11, None))] {
        let (versions, older) = timeline::versions(&log, 1, before).await.unwrap();
        assert_eq!((versions.len(), older), expected);
    }
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    let page = newest(&room.readable().await).await;
    assert_eq!((shown(&page), page.first, page.older), (vec![(reply, None)], BUCKET_ROWS + 1, None));
}

pub(crate) async fn a_deletion_erases_indexed_and_new_changes_in_all_buckets(store: Arc<dyn Store>) {
    let mut room = Room::new(Arc::clone(&store)).await;
    room.append(2, saying(Kind::Message, None, "sent")).await;
    let mut hidden = vec![1, room.append(1, reaction("x", false)).await];
    for count in [2_000, 2_200] {
        room.append(count, saying(Kind::Edit, Some(2), "stays")).await;
        hidden.push(room.append(1, reaction("x", true)).await);
        hidden.push(room.append(1, saying(Kind::Edit, Some(1), "secret")).await);
        room.append(1, row(Kind::Reply, Some(1), &json!({ "thread": true }))).await;
        newest(&room.readable().await).await;
    }
    hidden.push(room.append(1, row(Kind::Reaction, Some(hidden[3]), &json!({ "emoji": "y" }))).await);
    let deletion = room.append(1, row(Kind::Deletion, Some(1), &json!({}))).await;
    // As after a failover, when the former owner's run goes on.
    let run = || run_deleted(&*store, ROOM, deletion, deletion, 0);
    tokio::try_join!(run(), run()).unwrap();
    let rows = all_rows(&*store, ROOM).await;
    assert_eq!(Vec::from_iter(rows.iter().filter(|row| row.body.is_none()).map(|row| row.seq)), hidden);
}

#[tokio::test]
async fn deleting_an_old_message_does_not_read_the_log_after_it() {
    let store = Arc::new(MemoryStore::new());
    let mut room = Room::new(store.clone()).await;
    room.append(40_000, saying(Kind::Message, None, "sent")).await;
    room.append(1, reaction("x", false)).await;
    timeline::versions(&room.readable().await, 1, Seq::MAX).await.unwrap();
    let deletion = room.append(1, row(Kind::Deletion, Some(1), &json!({}))).await;
    let before = store.accesses();
    assert_eq!(run_deleted(&*store, ROOM, deletion, deletion, 0).await, Ok(2));
    assert!(store.accesses() - before <= 12, "{} requests", store.accesses() - before);
}

#[tokio::test]
async fn one_run_follows_any_number_of_deletions() {
    let store: Arc<dyn Store> = Arc::new(MemoryStore::new());
    let (mut room, count) = (Room::new(Arc::clone(&store)).await, 2_100);
    room.append(count, saying(Kind::Message, None, "sent")).await;
    for target in 1..=count {
        room.append(1, row(Kind::Deletion, Some(target), &json!({}))).await;
    }
    assert_eq!(run_deleted(&*store, ROOM, count + 1, 2 * count, 0).await, Ok(count));
}

#[tokio::test]
async fn a_thread_of_many_buckets_is_counted_and_listed_completely() {
    let store: Arc<dyn Store> = super::stores::memory().await.store();
    let mut room = Room::new(Arc::clone(&store)).await;
    room.append(1, saying(Kind::Message, None, "sent")).await;
    room.append(40_000, row(Kind::Reply, Some(1), &json!({ "thread": true }))).await;
    for _from_the_log_and_then_from_the_index in 0..2 {
        assert_eq!(timeline::thread_replies(&*store, ROOM, 1, 9).await.unwrap().len(), 40_000);
    }
    assert_eq!(newest(&room.readable().await).await.items[0].thread.unwrap().replies, 40_000);
}

#[tokio::test]
async fn a_message_says_that_its_reactions_were_too_large_for_a_page() {
    let mut room = Room::new(super::stores::memory().await.store()).await;
    room.append(1, saying(Kind::Message, None, "sent")).await;
    for number in 0..600 {
        let body = json!({ "emoji": number.to_string(), "more": "x".repeat(16_000) });
        room.append(1, row(Kind::Reaction, Some(1), &body)).await;
    }
    let item = newest(&room.readable().await).await.items.remove(0);
    assert!(item.reactions_truncated && (500..600).contains(&item.reactions.len()));
    assert_eq!(item.reactions.last().unwrap().emoji, "599");
}
