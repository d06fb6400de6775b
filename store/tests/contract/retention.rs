//! Retention removes whole buckets in order, and keeps what a claim needs.

use std::{collections::BTreeSet, sync::Arc};

use protocol::{
    Kind, Seq,
    client::HistoryFrom,
    entry::{Membership, MembershipChange},
};
use rookery_store::{
    Store, StoreError,
    rules::{
        owner::AppendBatch,
        reading::{history, reader::ReadAs},
        removal::{
            expiry::{self, Expired},
            retention::{
                RemovedEntries, RetentionPolicy,
                RunTime::{Trusted, Untrusted},
                run,
            },
        },
    },
    traits::{
        log::{Append, BUCKET_ROWS, BucketHeader, CasOutcome, RetentionState},
        members::{DerivedUpdates, MemberRecord, RoomRecord},
    },
};
use rookery_test_support::Random;

use crate::{
    contract::check::all_rows,
    support::{ALICE, ROOM, batch, claimed, committed, fill, message, messages, record},
};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;
const EVERYTHING: RetentionPolicy = RetentionPolicy { max_age_days: None, max_entries: None };

fn newest(entries: u64) -> RetentionPolicy {
    RetentionPolicy { max_entries: Some(entries), ..EVERYTHING }
}

fn days(days: u32) -> RetentionPolicy {
    RetentionPolicy { max_age_days: Some(days), ..EVERYTHING }
}

/// Appends messages of Alice's. The writer marks include all but the last append.
async fn filled(store: &dyn Store, rows: u64) {
    let mut random = Random(31);
    let owner = claimed(store, ROOM, &mut random).await.ownership;
    fill(store, owner, rows - 1, &mut random).await;
    reflect_marks(store, &mut random).await;
}

/// Claims the room, which updates the writer marks, and appends a message, which stores their position.
async fn reflect_marks(store: &dyn Store, random: &mut Random) {
    let owner = claimed(store, ROOM, random).await.ownership;
    fill(store, owner, 1, random).await;
}

async fn first_row(store: &dyn Store) -> Seq {
    store.rows_after(ROOM, 0, Seq::MAX >> 1, 1).await.unwrap().first().map_or(0, |row| row.seq)
}

fn removed(first: Seq, buckets: u64) -> RemovedEntries {
    RemovedEntries { first, buckets, more: false }
}

pub(crate) async fn rows_below_the_oldest_are_not_read(store: Arc<dyn Store>) {
    filled(&*store, BUCKET_ROWS + 300).await;
    assert_eq!(store.retention_state(ROOM).await.unwrap(), RetentionState::default());
    let scattered: BTreeSet<Seq> = (1..=BUCKET_ROWS + 300).step_by(17).collect();
    let found = store.rows_at(ROOM, &scattered).await.unwrap();
    assert!(found.iter().map(|row| &row.seq).eq(&scattered), "all are read at first");
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    store.set_oldest_bucket(ROOM, 0).await.unwrap();
    assert_eq!(
        store.retention_state(ROOM).await.unwrap(),
        RetentionState { oldest: 1, emptied: 0, expired: 0 },
        "never moves back"
    );
    let seqs =
        |rows: Vec<rookery_store::traits::log::Row>| rows.iter().map(|row| row.seq).collect::<Vec<_>>();
    let first = BUCKET_ROWS + 1;
    assert_eq!(seqs(store.rows_after(ROOM, 0, Seq::MAX >> 1, 2).await.unwrap()), [first, first + 1]);
    assert_eq!(seqs(store.rows_after(ROOM, 7, first, 9).await.unwrap()), [first]);
    assert!(store.rows_after(ROOM, 7, BUCKET_ROWS, 9).await.unwrap().is_empty());
    assert_eq!(seqs(store.rows_before(ROOM, first + 2, 9).await.unwrap()), [first, first + 1]);
    assert!(store.rows_before(ROOM, first, 9).await.unwrap().is_empty());
    assert_eq!(all_rows(&*store, ROOM).await.len(), 300);
    let listed = [0, 7, BUCKET_ROWS, first, first + 40, first + 999].into();
    assert_eq!(seqs(store.rows_at(ROOM, &listed).await.unwrap()), [first, first + 40]);
}

pub(crate) async fn an_emptied_bucket_keeps_its_header(store: Arc<dyn Store>) {
    filled(&*store, 2 * BUCKET_ROWS + 10).await;
    let header = store.bucket_header(ROOM, 0).await.unwrap();
    let out_of_turn = async |bucket| store.empty_bucket(ROOM, bucket, 9_000).await;
    assert!(matches!(out_of_turn(0).await, Err(StoreError::Invalid(_))), "nothing was given up yet");
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    assert!(matches!(out_of_turn(1).await, Err(StoreError::Invalid(_))), "it is kept");
    store.empty_bucket(ROOM, 0, 9_000).await.unwrap();
    assert_eq!(
        store.retention_state(ROOM).await.unwrap(),
        RetentionState { oldest: 1, emptied: 1, expired: 0 }
    );
    assert!(matches!(out_of_turn(0).await, Err(StoreError::Invalid(_))), "it is empty");
    assert!(header.is_some() && store.bucket_header(ROOM, 0).await.unwrap() == header);
    assert_eq!(all_rows(&*store, ROOM).await.len() as u64, BUCKET_ROWS + 10);
}

pub(crate) async fn a_room_with_empty_buckets_is_claimed_and_goes_on(store: Arc<dyn Store>) {
    let mut random = Random(32);
    filled(&*store, 2 * BUCKET_ROWS).await;
    // The owner has created the third bucket and crashes before it appends to it.
    let full = store.bucket_header(ROOM, 1).await.unwrap().unwrap();
    let next = BucketHeader { marks_upto: full.last_seq, ..full };
    assert_eq!(store.create_bucket(ROOM, 2, next).await, Ok(CasOutcome::Applied(())));
    let now = 2 * DAY_MS;
    assert_eq!(run(&*store, ROOM, days(1), Trusted(now), 9).await, Ok(removed(2 * BUCKET_ROWS + 1, 2)));
    assert_eq!(first_row(&*store).await, 0);
    let found = claimed(&*store, ROOM, &mut random).await;
    assert_eq!((found.ownership.head(), found.rows.len()), (2 * BUCKET_ROWS, 0));
    let rows = messages(&found.ownership, 2 * BUCKET_ROWS, 3);
    committed(found.ownership.append(&*store, batch(rows, &mut random)).await);
    assert_eq!(first_row(&*store).await, 2 * BUCKET_ROWS + 1);
    assert_eq!(store.heads(&[ROOM]).await.unwrap(), [2 * BUCKET_ROWS + 3]);
}

pub(crate) async fn whole_buckets_go_by_age_or_number(store: Arc<dyn Store>) {
    filled(&*store, 3 * BUCKET_ROWS + 10).await;
    // The newest row of bucket b has the time 1,000 + (b + 1) · 4,096 ms.
    let old = |bucket: u64| 1_000 + (bucket + 1) * BUCKET_ROWS + DAY_MS;
    let go = async |policy, now| run(&*store, ROOM, policy, Trusted(now), 9).await.unwrap();
    assert_eq!(go(EVERYTHING, Seq::MAX >> 1).await, removed(1, 0));
    assert_eq!(go(newest(3 * BUCKET_ROWS), old(0)).await, removed(1, 0), "as many are kept at least");
    assert_eq!(go(days(1), old(0)).await, removed(1, 0), "its newest entry is just young enough");
    assert_eq!(go(days(1), old(0) + 1).await, removed(BUCKET_ROWS + 1, 1));
    assert_eq!(go(newest(BUCKET_ROWS + 10), old(0)).await, removed(2 * BUCKET_ROWS + 1, 1));
    assert_eq!(go(newest(1), old(9)).await, removed(3 * BUCKET_ROWS + 1, 1));
    assert_eq!(
        go(RetentionPolicy { ..days(1) }, old(99)).await,
        removed(3 * BUCKET_ROWS + 1, 0),
        "never the newest"
    );
    assert_eq!(all_rows(&*store, ROOM).await.len(), 10);
}

pub(crate) async fn without_a_trusted_clock_only_the_number_of_entries_counts(store: Arc<dyn Store>) {
    filled(&*store, 2 * BUCKET_ROWS + 10).await;
    let both = RetentionPolicy { max_age_days: Some(1), max_entries: Some(BUCKET_ROWS) };
    assert_eq!(run(&*store, ROOM, both, Untrusted(9 * DAY_MS), 9).await, Ok(removed(BUCKET_ROWS + 1, 1)));
}

pub(crate) async fn entries_from_the_future_are_as_old_as_the_next_one(store: Arc<dyn Store>) {
    let mut random = Random(33);
    let owner = claimed(&*store, ROOM, &mut random).await.ownership;
    let mut owner = fill(&*store, owner, BUCKET_ROWS - 1, &mut random).await;
    // The last entry of the bucket, and 20 more. Then one entry on each day, from the second on.
    let days_written = [1_000; 21].into_iter().chain(2..40);
    for day in days_written {
        let mut rows = messages(&owner, owner.head(), 1);
        rows[0].at = day * DAY_MS;
        owner = committed(owner.append(&*store, batch(rows, &mut random)).await);
    }
    reflect_marks(&*store, &mut random).await;
    let go = async |now| run(&*store, ROOM, days(40), Trusted(now), 9).await.unwrap();
    assert_eq!(go(42 * DAY_MS).await, removed(1, 0));
    assert_eq!(go(42 * DAY_MS + 1).await, removed(BUCKET_ROWS + 1, 1));
}

pub(crate) async fn a_room_may_have_a_policy_of_its_own(store: Arc<dyn Store>) {
    filled(&*store, 2 * BUCKET_ROWS + 10).await;
    assert_eq!(store.retention_policy(ROOM).await.unwrap(), None);
    store.set_retention_policy(ROOM, Some(EVERYTHING)).await.unwrap();
    assert_eq!(store.retention_policy(ROOM).await.unwrap(), Some(EVERYTHING));
    assert_eq!(run(&*store, ROOM, newest(1), Trusted(0), 9).await, Ok(removed(1, 0)));
    let own = RetentionPolicy { max_age_days: Some(30), max_entries: Some(BUCKET_ROWS) };
    store.set_retention_policy(ROOM, Some(own)).await.unwrap();
    assert_eq!(store.retention_policy(ROOM).await.unwrap(), Some(own));
    assert_eq!(run(&*store, ROOM, EVERYTHING, Trusted(0), 9).await, Ok(removed(BUCKET_ROWS + 1, 1)));
    store.set_retention_policy(ROOM, None).await.unwrap();
    assert_eq!(store.retention_policy(ROOM).await.unwrap(), None);
}

pub(crate) async fn a_run_that_was_cut_short_is_resumed(store: Arc<dyn Store>) {
    filled(&*store, 3 * BUCKET_ROWS + 10).await;
    let part = run(&*store, ROOM, newest(1), Trusted(0), 1).await.unwrap();
    assert_eq!(part, RemovedEntries { first: BUCKET_ROWS + 1, buckets: 1, more: true });
    // The server crashes after it has released two more buckets and before it empties them.
    store.set_oldest_bucket(ROOM, 3).await.unwrap();
    let part = run(&*store, ROOM, EVERYTHING, Trusted(0), 1).await.unwrap();
    assert_eq!(
        part,
        RemovedEntries { first: 3 * BUCKET_ROWS + 1, buckets: 1, more: true },
        "whatever the policy is"
    );
    assert_eq!(run(&*store, ROOM, EVERYTHING, Trusted(0), 9).await, Ok(removed(3 * BUCKET_ROWS + 1, 1)));
    assert_eq!(
        store.retention_state(ROOM).await.unwrap(),
        RetentionState { oldest: 3, emptied: 3, expired: 0 }
    );
    let rows = all_rows(&*store, ROOM).await;
    assert_eq!((rows[0].seq, rows.len()), (3 * BUCKET_ROWS + 1, 10), "what is above is all there");
}

pub(crate) async fn nothing_goes_that_the_members_table_does_not_reflect(store: Arc<dyn Store>) {
    let mut random = Random(33);
    let owner = claimed(&*store, ROOM, &mut random).await.ownership;
    let change =
        MembershipChange { user: ALICE, change: Membership::Joined, role: None, until: None, invite: None };
    let body = Some(protocol::Body::new(&serde_json::to_value(&change).unwrap()).unwrap());
    let joined = rookery_store::traits::log::Row {
        kind: Kind::Membership,
        body,
        n: 0,
        ..message(1, owner.epoch(), 0)
    };
    let first = AppendBatch { rows: vec![joined], write_id: 1, derived: DerivedUpdates::default() };
    let owner = committed(owner.append(&*store, first).await);
    fill(&*store, owner, BUCKET_ROWS, &mut random).await;
    reflect_marks(&*store, &mut random).await;
    assert_eq!(
        run(&*store, ROOM, newest(1), Trusted(0), 9).await,
        Ok(removed(1, 0)),
        "nobody else knows of the joining"
    );

    let mut alice = MemberRecord::non_member(ALICE);
    alice.apply(&change, 1);
    let room = RoomRecord { applied_seq: 1, ..record(ROOM, "here") };
    let derived = DerivedUpdates { room: Some(room), members: vec![alice], ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    assert_eq!(run(&*store, ROOM, newest(1), Trusted(0), 9).await, Ok(removed(BUCKET_ROWS + 1, 1)));
    let page =
        history::page(&*store, ALICE, ReadAs::Member, ROOM, Some(HistoryFrom::After(0)), 2).await.unwrap();
    let seqs: Vec<Seq> = page.entries.iter().map(|entry| entry.seq).collect();
    assert_eq!((page.first, seqs), (BUCKET_ROWS + 1, vec![BUCKET_ROWS + 1, BUCKET_ROWS + 2]));
    let page =
        history::page(&*store, ALICE, ReadAs::Member, ROOM, Some(HistoryFrom::Before(9)), 2).await.unwrap();
    assert_eq!((page.first, page.entries.len()), (BUCKET_ROWS + 1, 0), "what is gone is named");
}

pub(crate) async fn nothing_goes_that_the_writers_marks_do_not_reflect(store: Arc<dyn Store>) {
    let header = |last_seq, marks_upto| BucketHeader {
        epoch: 1,
        last_seq,
        owner: 1,
        write_id: 2,
        marks_upto,
        member_seq: 0,
    };
    let append = async |expected_last: Seq, count: u64, marks_upto: Seq| {
        let rows = (1..=count).map(|i| message(expected_last + i, 1, expected_last + i)).collect();
        let (write_id, member_seq) = (u128::from(expected_last) + 100, 0);
        let derived = DerivedUpdates::default();
        let append =
            Append { room: ROOM, epoch: 1, expected_last, write_id, marks_upto, member_seq, rows, derived };
        assert!(matches!(store.append(&append).await.unwrap(), CasOutcome::Applied(_)));
    };
    store.create_bucket(ROOM, 0, header(0, 0)).await.unwrap();
    for group in 0..BUCKET_ROWS / 256 {
        append(group * 256, 256, BUCKET_ROWS - 1).await;
    }
    store.create_bucket(ROOM, 1, header(BUCKET_ROWS, BUCKET_ROWS - 1)).await.unwrap();
    append(BUCKET_ROWS, 1, BUCKET_ROWS - 1).await;
    assert_eq!(run(&*store, ROOM, newest(1), Trusted(0), 9).await, Ok(removed(1, 0)));
    append(BUCKET_ROWS + 1, 1, BUCKET_ROWS).await;
    assert_eq!(run(&*store, ROOM, newest(1), Trusted(0), 9).await, Ok(removed(BUCKET_ROWS + 1, 1)));
}

pub(crate) async fn messages_expire_one_by_one_and_the_room_is_claimed_again(store: Arc<dyn Store>) {
    // The entry N has the time 1,000 + N. Some stores read a full bucket in another way.
    filled(&*store, BUCKET_ROWS).await;
    let expire = async |upto: Seq| expiry::run(&*store, ROOM, days(1), DAY_MS + 1_001 + upto).await.unwrap();
    assert_eq!(expire(5).await, Expired { entries: 5, next: Some(DAY_MS + 1_006) });
    assert_eq!(expire(5).await.entries, 0);
    store.set_expired(ROOM, 3).await.unwrap();
    assert_eq!(store.retention_state(ROOM).await.unwrap().first(), 6, "never moves back");
    let with_text = async || all_rows(&*store, ROOM).await.iter().filter(|row| row.body.is_some()).count();
    assert_eq!(with_text().await as u64, BUCKET_ROWS - 5);
    assert_eq!(first_row(&*store).await, 1, "a claim needs the rows");
    assert_eq!(claimed(&*store, ROOM, &mut Random(7)).await.ownership.head(), BUCKET_ROWS);
}
