//! Counts of messages, from which unread counts follow, and mentions.

use std::sync::Arc;

use protocol::{Body, Kind, RoomId, Seq};
use rookery_store::{
    Store,
    log::{LogCounts, MessageCounts, Row},
    members::{DerivedUpdates, Mention},
    owner,
};
use serde_json::json;

use crate::support::{ALICE, BOB, ROOM, SeededRandom, batch, committed, message, owner_of};

fn counts(messages: u64, room_mentions: u64) -> MessageCounts {
    MessageCounts { messages, room_mentions }
}

/// A reaction after every second message, which mentions everybody.
fn talk(first: Seq, epoch: u64, count: u64) -> Vec<Row> {
    let everybody = Body::new(&json!({ "text": "@room", "mentions": { "room": true } })).unwrap();
    let row = |seq: Seq| match seq % 3 {
        0 => Row { kind: Kind::Reaction, target: Some(seq - 1), ..message(seq, epoch, seq) },
        1 => message(seq, epoch, seq),
        _ => Row { body: Some(everybody.clone()), ..message(seq, epoch, seq) },
    };
    (first..first + count).map(row).collect()
}

pub(crate) async fn messages_are_counted_up_to_any_entry(store: Arc<dyn Store>) {
    let (mut random, other) = (SeededRandom(1), RoomId::from_u128(1));
    let ownership = owner_of(&*store, ROOM).await;
    let rows = talk(1, ownership.epoch(), 6);
    drop(committed(ownership.append(&*store, batch(rows, &mut random)).await));
    // The next owner goes on counting.
    let ownership = owner_of(&*store, ROOM).await;
    assert_eq!(ownership.counts(), counts(4, 2));
    let rows = talk(7, ownership.epoch(), 2);
    drop(committed(ownership.append(&*store, batch(rows, &mut random)).await));

    let read =
        [(0, counts(0, 0)), (1, counts(1, 0)), (3, counts(2, 1)), (7, counts(5, 2)), (8, counts(6, 3))];
    let marks: Vec<_> = read.iter().map(|(mark, _)| (ROOM, *mark)).chain([(other, 0)]).collect();
    let found = store.log_counts(&marks).await.unwrap();
    let expected = read.iter().map(|(_, read)| LogCounts {
        head: 8,
        total: counts(6, 3),
        read: *read,
        last_author: Some(ALICE),
    });
    assert_eq!(found, expected.chain([LogCounts::default()]).collect::<Vec<_>>());
}

pub(crate) async fn rows_of_the_first_release_count_as_messages(store: Arc<dyn Store>) {
    let mut random = SeededRandom(1);
    let ownership = owner_of(&*store, ROOM).await;
    let append = rookery_store::log::Append {
        room: ROOM,
        epoch: ownership.epoch(),
        expected_last: 0,
        write_id: random.nonce(),
        marks_upto: 0,
        member_seq: 0,
        rows: talk(1, ownership.epoch(), 3),
        derived: DerivedUpdates::default(),
    };
    store.append(&append).await.unwrap();
    let claimed = owner::claim(&*store, ROOM, &mut || random.nonce()).await.unwrap();
    let rows = talk(4, claimed.ownership.epoch(), 3);
    drop(committed(claimed.ownership.append(&*store, batch(rows, &mut random)).await));
    let found = store.log_counts(&[(ROOM, 1), (ROOM, 4)]).await.unwrap();
    assert_eq!(found.iter().map(|log| log.unread().messages).collect::<Vec<_>>(), [4, 1]);
}

pub(crate) async fn mentions_are_kept_until_they_are_read(store: Arc<dyn Store>) {
    let other = RoomId::from_u128(1);
    let mention = |user, seq| Mention { user, seq };
    let mentions = vec![mention(ALICE, 3), mention(BOB, 3), mention(ALICE, 5), mention(ALICE, 5)];
    let derived = DerivedUpdates { mentions, ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    store.put_derived(other, &derived).await.unwrap();
    store.delete_mentions(ALICE, ROOM, 4).await.unwrap();
    // A late copy of the same update brings nothing back that was read.
    let mut left = store.mentions(ALICE).await.unwrap();
    left.sort_unstable();
    assert_eq!(left, [(other, 3), (other, 5), (ROOM, 5)]);
    assert_eq!(store.mentions(BOB).await.unwrap().len(), 2);
}
