//! Threads: their replies, followers and read marks.

use std::{sync::Arc, time::Duration};

use protocol::{Body, Kind, RoomId, Seq, UserId};
use rookery_store::{
    Store,
    traits::{
        log::{BUCKET_ROWS, Row},
        marks::{MAX_MENTIONS, mentions_in_rooms},
        members::{Concern, DerivedUpdates, Mention},
        threads::{FollowedThread, Participants, ThreadEntry},
    },
};
use rookery_test_support::Random;
use serde_json::json;

use crate::support::{ALICE, BOB, ROOM, batch, committed, message, owner_of};

fn reply(seq: Seq, epoch: u64, root: Seq, body: serde_json::Value) -> Row {
    Row {
        kind: Kind::Reply,
        target: Some(root),
        body: Some(Body::new(&body).unwrap()),
        ..message(seq, epoch, seq)
    }
}

pub(crate) async fn replies_in_threads_are_found_and_not_counted_in_the_room(store: Arc<dyn Store>) {
    let owner = owner_of(&*store, ROOM).await;
    let epoch = owner.epoch();
    let mentions = json!({ "users": [BOB] });
    let rows = vec![
        message(1, epoch, 1),
        message(2, epoch, 2),
        reply(3, epoch, 2, json!({ "text": "in it", "thread": true, "mentions": mentions })),
        reply(4, epoch, 1, json!({ "text": "an ordinary reply" })),
        reply(5, epoch, 1, json!({ "text": "in both", "thread": true, "also_in_room": true })),
        reply(6, epoch, 2, json!({ "text": "in it", "thread": true })),
    ];
    let owner = committed(owner.append(&*store, batch(rows, &mut Random(1))).await);
    assert_eq!(owner.counts().messages, 4);
    assert_eq!(store.mentions(BOB).await.unwrap(), []);
    let entries = async |first, last, limit| store.thread_entries(ROOM, first, last, limit).await.unwrap();
    let entry = |root, seq| ThreadEntry { root, seq };
    // Databases write these tables after the log.
    while entries(1, 9, 10).await.len() < 3 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(entries(1, BUCKET_ROWS + 1, 10).await, [entry(1, 5), entry(2, 3), entry(2, 6)]);
    assert_eq!(entries(2, 2, 10).await, [entry(2, 3), entry(2, 6)]);
    assert_eq!(entries(1, 9, 1).await, [entry(1, 5)]);
}

pub(crate) async fn only_a_new_mention_makes_somebody_follow_a_thread_again(store: Arc<dyn Store>) {
    let reply = async |seq, at, author, mentioned: &[UserId]| {
        let participants =
            vec![Participants { root: 7, seq, at, author, mentioned: mentioned.to_vec(), marks_read: true }];
        let thread_entries = vec![ThreadEntry { root: 7, seq }];
        let derived = DerivedUpdates { participants, thread_entries, ..DerivedUpdates::default() };
        store.put_derived(ROOM, &derived).await.unwrap();
        store.thread_followers(ROOM, 7).await.unwrap()
    };
    assert_eq!(reply(8, 100, ALICE, &[BOB]).await, [ALICE, BOB]);
    store.follow_thread(BOB, ROOM, 7, false, 200).await.unwrap();
    assert_eq!(reply(8, 100, ALICE, &[BOB]).await, [ALICE], "the same reply again");
    assert_eq!(reply(9, 300, BOB, &[]).await, [ALICE]);
    assert_eq!(reply(10, 400, ALICE, &[BOB]).await, [ALICE, BOB]);
    // A choice from the future is not the last one.
    store.follow_thread(BOB, ROOM, 7, false, 9_000).await.unwrap();
    store.follow_thread(BOB, ROOM, 7, true, 1_001).await.unwrap();
    assert_eq!(store.thread_followers(ROOM, 7).await.unwrap(), [ALICE, BOB]);

    for seq in [12, 11] {
        store.put_thread_mark(ALICE, ROOM, 7, seq).await.unwrap();
    }
    store.put_thread_mark(ALICE, ROOM, 20, 21).await.unwrap();
    let thread = |root, following, read| FollowedThread { room: ROOM, root, following, read };
    assert_eq!(
        store.threads_in(ALICE, ROOM).await.unwrap(),
        [thread(20, None, 21), thread(7, Some(true), 12)]
    );
    assert_eq!(
        store.threads_after(ALICE, None).await.unwrap(),
        [thread(7, Some(true), 12), thread(20, None, 21)]
    );
    assert_eq!(store.threads_after(ALICE, Some(ROOM)).await.unwrap(), []);
    assert_eq!(store.threads_after(UserId::from_u128(999), None).await.unwrap(), []);
    assert_eq!(store.thread_of(BOB, ROOM, 7).await.unwrap(), thread(7, Some(true), 9));
    assert_eq!(store.thread_of(BOB, ROOM, 8).await.unwrap(), thread(8, None, 0));
    let participants = vec![Participants {
        root: 20,
        seq: 21,
        at: 500,
        author: BOB,
        mentioned: vec![ALICE],
        marks_read: true,
    }];
    store.put_derived(ROOM, &DerivedUpdates { participants, ..DerivedUpdates::default() }).await.unwrap();
    let participants = vec![Participants {
        root: 20,
        seq: 22,
        at: 501,
        author: BOB,
        mentioned: Vec::new(),
        marks_read: false,
    }];
    store.put_derived(ROOM, &DerivedUpdates { participants, ..DerivedUpdates::default() }).await.unwrap();
    assert_eq!(store.thread_of(BOB, ROOM, 20).await.unwrap().read, 21, "a scheduled reply reads nothing");
    assert_eq!(store.thread_of(ALICE, ROOM, 20).await.unwrap(), thread(20, Some(true), 21));
}

pub(crate) async fn mentions_in_other_rooms_hide_none(store: Arc<dyn Store>) {
    let (before, strangers) = (RoomId::from_u128(1), RoomId::from_u128(2));
    for (room, count) in [(before, 1), (strangers, MAX_MENTIONS as Seq), (ROOM, 2)] {
        let mentions = (1..=count).map(|seq| Mention::by_name(BOB, seq)).collect();
        store.put_derived(room, &DerivedUpdates { mentions, ..DerivedUpdates::default() }).await.unwrap();
    }
    let found = mentions_in_rooms(&*store, BOB, &[before, ROOM]).await.unwrap();
    assert_eq!(
        found,
        [(before, 1), (ROOM, 1), (ROOM, 2)].map(|(room, seq)| (room, Mention::by_name(BOB, seq)))
    );
}

pub(crate) async fn own_messages_hide_no_mention(store: Arc<dyn Store>) {
    let own = |seq| Mention { user: BOB, seq, concern: Concern::Author { mentions_room: false } };
    let mentions =
        Vec::from_iter([Mention::by_name(BOB, 1)].into_iter().chain((2..=MAX_MENTIONS as Seq + 2).map(own)));
    let updates = DerivedUpdates { mentions: mentions.clone(), ..DerivedUpdates::default() };
    store.put_derived(ROOM, &updates).await.unwrap();
    let found = mentions_in_rooms(&*store, BOB, &[ROOM]).await.unwrap();
    assert_eq!(found, Vec::from_iter(mentions.into_iter().map(|mention| (ROOM, mention))));
}

pub(crate) async fn all_followers_and_the_newest_mentions_are_read(store: Arc<dyn Store>) {
    let count = MAX_MENTIONS as Seq + 1;
    let mentioned = (1..count).map(|number| UserId::from_u128(u128::from(number) << 64)).collect();
    let participants =
        vec![Participants { root: 1, seq: 2, at: 1, author: ALICE, mentioned, marks_read: true }];
    let mentions = (1..=count).map(|seq| Mention::by_name(BOB, seq)).collect();
    store
        .put_derived(ROOM, &DerivedUpdates { participants, mentions, ..DerivedUpdates::default() })
        .await
        .unwrap();
    assert_eq!(store.thread_followers(ROOM, 1).await.unwrap().len() as Seq, count);
    assert_eq!(
        mentions_in_rooms(&*store, BOB, &[ROOM]).await.unwrap(),
        Vec::from_iter((2..=count).map(|seq| (ROOM, Mention::by_name(BOB, seq))))
    );
}
