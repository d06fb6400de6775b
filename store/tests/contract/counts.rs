//! Counts of messages, from which unread counts follow, and mentions.

use std::sync::Arc;

use protocol::{Body, Kind, RoomId, Seq};
use rookery_store::{
    Store,
    drivers::scylla::ScyllaStore,
    rules::{
        owner,
        read_marks::{
            log_summary::{LogSummary, read_tail},
            unread::erased,
        },
        removal::erasure,
    },
    traits::{
        log::{Append, BUCKET_ROWS, LogCounts, MessageCounts, Row},
        marks::count_unread,
        members::{Concern, DerivedUpdates, Mention},
    },
};
use rookery_test_support::Random;
use serde_json::json;

use crate::support::{ALICE, BOB, ROOM, batch, committed, fill, keyspaces::Keyspace, message, owner_of};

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
    let (mut random, other) = (Random(1), RoomId::from_u128(1));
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
    let found: Vec<_> = found.iter().map(|log| (log.head, log.total, log.read)).collect();
    let expected = read.iter().map(|(_, read)| (8, counts(6, 3), *read));
    assert_eq!(found, expected.chain([Default::default()]).collect::<Vec<_>>());
}

pub(crate) async fn rows_of_the_first_release_count_as_messages(store: Arc<dyn Store>) {
    let mut random = Random(1);
    let ownership = owner_of(&*store, ROOM).await;
    let append = Append {
        room: ROOM,
        epoch: ownership.epoch(),
        expected_last: 0,
        write_id: random.draw_u128(),
        marks_upto: 0,
        member_seq: 0,
        rows: talk(1, ownership.epoch(), 3),
        derived: DerivedUpdates::default(),
    };
    store.append(&append).await.unwrap();
    let claimed = owner::claim(&*store, ROOM, &mut || random.draw_u128()).await.unwrap();
    let rows = talk(4, claimed.ownership.epoch(), 3);
    drop(committed(claimed.ownership.append(&*store, batch(rows, &mut random)).await));
    let found = store.log_counts(&[(ROOM, 1), (ROOM, 4)]).await.unwrap();
    assert_eq!(found.iter().map(|log| log.unread().messages).collect::<Vec<_>>(), [4, 1]);
}

fn about(seq: Seq, epoch: u64, kind: Kind, target: Seq) -> Row {
    Row { kind, target: Some(target), ..message(seq, epoch, seq) }
}

async fn unread(store: &dyn Store, marks: &[Seq]) -> Vec<MessageCounts> {
    let marks: Vec<_> = marks.iter().map(|mark| (ROOM, *mark)).collect();
    store.log_counts(&marks).await.unwrap().iter().map(LogCounts::unread).collect()
}

pub(crate) async fn deleted_messages_behind_the_mark_are_not_unread(store: Arc<dyn Store>) {
    let mut random = Random(1);
    // The second message, which mentions everybody, is the first row of a bucket.
    let base = BUCKET_ROWS - 1;
    let ownership = fill(&*store, owner_of(&*store, ROOM).await, base, &mut random).await;
    let epoch = ownership.epoch();
    let ownership = fill(&*store, ownership, 1, &mut random).await;
    let reply =
        |seq, body| Row { body: Some(Body::new(&body).unwrap()), ..about(seq, epoch, Kind::Reply, 1) };
    let mut rows = vec![
        reply(base + 2, json!({ "text": "@room", "mentions": { "room": true } })),
        about(base + 3, epoch, Kind::Reaction, 1),
        about(base + 4, epoch, Kind::Edit, 1),
        reply(base + 5, json!({ "text": "aside", "thread": true })),
        reply(base + 6, json!({ "text": "both", "thread": true, "also_in_room": true })),
        message(base + 7, epoch, base + 7),
    ];
    let targets = [base + 2, base + 2, base + 3, base + 4, base + 5, base + 6, 5];
    rows.extend(
        targets.iter().zip(base + 8..).map(|(target, seq)| about(seq, epoch, Kind::Deletion, *target)),
    );
    let ownership = committed(ownership.append(&*store, batch(rows, &mut random)).await);

    let marks = [0, 5, base, base + 2, base + 6, base + 7];
    let expected = [base + 1, base - 3, 2, 1, 1, 0].map(|messages| counts(messages, 0));
    assert_eq!(unread(&*store, &marks).await, expected);
    erasure::run_deleted(&*store, ROOM, base + 8, ownership.head(), 0).await.unwrap();
    assert_eq!(unread(&*store, &marks).await, expected, "without their bodies");
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    assert_eq!(unread(&*store, &[0]).await[0].messages, 1, "what retention has removed is subtracted once");
}

pub(crate) async fn erased_messages_behind_the_mark_are_not_unread(store: Arc<dyn Store>) {
    let ownership = owner_of(&*store, ROOM).await;
    let epoch = ownership.epoch();
    let mut rows = talk(1, epoch, 8);
    rows.iter_mut().for_each(|row| row.from = if row.seq % 2 == 0 { BOB } else { ALICE });
    drop(committed(ownership.append(&*store, batch(rows, &mut Random(1))).await));
    for (after, upto) in [(0, 3), (3, 8), (0, 8)] {
        erased::record(&*store, ROOM, Some(BOB), after, upto).await.unwrap();
        erasure::run(&*store, ROOM, epoch, BOB, after, upto).await.unwrap();
    }
    assert_eq!(
        unread(&*store, &[0, 2, 6, 7]).await,
        [counts(3, 1), counts(2, 1), counts(1, 0), counts(0, 0)]
    );
}

pub(crate) async fn a_summary_counts_as_the_store_does(store: Arc<dyn Store>) {
    let (mut random, base) = (Random(1), BUCKET_ROWS - 6);
    let ownership = fill(&*store, owner_of(&*store, ROOM).await, base, &mut random).await;
    let epoch = ownership.epoch();
    let ownership = committed(ownership.append(&*store, batch(talk(base + 1, epoch, 6), &mut random)).await);
    let mut rows = talk(base + 7, epoch, 9);
    let targets = [5, base + 2, base + 7, base + 10, base + 11, base + 12, base + 12];
    rows.extend(
        targets.iter().zip(base + 16..).map(|(target, seq)| about(seq, epoch, Kind::Deletion, *target)),
    );
    let head = committed(ownership.append(&*store, batch(rows, &mut random)).await).head();
    erasure::run_deleted(&*store, ROOM, base + 16, head, 0).await.unwrap();
    for (oldest, near) in [(0, 0), (0, head), (1, 1)] {
        store.set_oldest_bucket(ROOM, oldest).await.unwrap();
        let (rows, derived_upto) = read_tail(&*store, ROOM, near).await.unwrap();
        let mut summary = LogSummary::of(&rows, derived_upto);
        let marks = Vec::from_iter((base..=head + 1).rev().chain([0, 5, 4]).map(|mark| (ROOM, mark)));
        for ((_, mark), together) in marks.iter().copied().zip(store.log_counts(&marks).await.unwrap()) {
            let stored = store.log_counts(&[(ROOM, mark)]).await.unwrap().remove(0);
            if summary.counts(mark).is_none() {
                assert!(mark <= BUCKET_ROWS, "{mark} is among the newest rows");
                summary.learn(mark, &stored);
            }
            let known = summary.counts(mark).unwrap();
            let parts = |log: LogCounts| (log.head, log.total, log.read, log.removed_upto, log.deleted);
            assert_eq!(parts(together), parts(stored.clone()), "{mark} together with the other marks");
            assert_eq!(parts(known), parts(stored), "behind {mark}, from bucket {oldest} on");
        }
    }
}

#[tokio::test]
async fn the_end_of_a_log_is_one_partition_over_cql() {
    let keyspace = Keyspace::take().await;
    let (store, mut random) = (ScyllaStore::open(keyspace.options()).await.unwrap(), Random(1));
    let ownership = owner_of(&store, ROOM).await;
    let rows = talk(1, ownership.epoch(), 30);
    drop(committed(ownership.append(&store, batch(rows, &mut random)).await));
    // The writer still reads the targets of replies.
    let reader = ScyllaStore::open(keyspace.options()).await.unwrap();
    let before = reader.stats().reads;
    assert_eq!(read_tail(&reader, ROOM, 3).await.unwrap().0.len(), 30);
    assert_eq!(reader.stats().reads - before, 1);
}

#[tokio::test]
async fn a_count_with_many_deletions_takes_few_queries_over_cql() {
    let keyspace = Keyspace::take().await;
    let (store, mut random) = (ScyllaStore::open(keyspace.options()).await.unwrap(), Random(1));
    let ownership = fill(&store, owner_of(&store, ROOM).await, 2_000, &mut random).await;
    let epoch = ownership.epoch();
    let rows = (1..=40).map(|n| about(2_000 + n, epoch, Kind::Deletion, n * 50)).collect();
    drop(committed(ownership.append(&store, batch(rows, &mut random)).await));
    let before = store.stats().reads;
    assert_eq!(unread(&store, &[10]).await[0].messages, 1_950);
    // The newest bucket, the end of the log, what the tables may lack, the mark's row, the deletions, their rows, and the erasures.
    assert!(store.stats().reads - before <= 7, "{} reads", store.stats().reads - before);

    let (before, marks) = (store.stats().reads, Vec::from_iter(10..40));
    assert_eq!(unread(&store, &marks).await[29].messages, 1_921);
    // At most four counts begin at once. The others wait, and then share one count and one read of their marks' rows.
    assert!(store.stats().reads - before <= 5 * 7 + 1, "{} reads", store.stats().reads - before);
}

/// The first rows of a log, as a server wrote them that ended before it updated the derived tables.
async fn append_bare(store: &dyn Store, epoch: u64, rows: Vec<Row>, derived: DerivedUpdates) {
    let append = Append {
        room: ROOM,
        epoch,
        expected_last: 0,
        write_id: 1,
        marks_upto: 0,
        member_seq: 0,
        rows,
        derived,
    };
    store.append(&append).await.unwrap();
}

pub(crate) async fn deletions_of_the_first_release_are_not_unread(store: Arc<dyn Store>) {
    let epoch = owner_of(&*store, ROOM).await.epoch();
    let mut rows: Vec<_> = (1..=3).map(|seq| message(seq, epoch, seq)).collect();
    rows.push(about(4, epoch, Kind::Deletion, 2));
    let deletions = rows.iter().filter_map(Row::deletion).collect();
    append_bare(&*store, epoch, rows, DerivedUpdates { deletions, ..DerivedUpdates::default() }).await;
    assert_eq!(unread(&*store, &[0, 1]).await, [counts(2, 0), counts(1, 0)]);
}

pub(crate) async fn deletions_and_own_messages_count_before_the_tables_have_them(store: Arc<dyn Store>) {
    if !store.is_shared() {
        return; // it writes log and tables in one transaction
    }
    let epoch = owner_of(&*store, ROOM).await.epoch();
    let mut rows: Vec<_> = (1..=9).map(|seq| message(seq, epoch, seq)).collect();
    rows[1].from = BOB;
    rows[3] = about(4, epoch, Kind::Deletion, 3);
    let mut total = MessageCounts::default();
    for row in &mut rows {
        total = total.with(row);
        row.counts = Some(total);
    }
    append_bare(&*store, epoch, rows, DerivedUpdates::default()).await;
    let (mark, log) = count_unread(&*store, BOB, &[(ROOM, 0)]).await.unwrap().remove(0);
    assert_eq!((mark, log.unread()), (2, counts(5, 0)));
    assert_eq!(store.read_marks(BOB, &[ROOM]).await.unwrap(), [2]);
}

pub(crate) async fn a_deleted_message_that_kept_the_read_mark_does_not_move_it(store: Arc<dyn Store>) {
    let ownership = owner_of(&*store, ROOM).await;
    let epoch = ownership.epoch();
    let body = Some(Body::new(&json!({ "text": "later", "mark_read": false })).unwrap());
    let own = Row { from: BOB, body, ..message(2, epoch, 2) };
    let rows = vec![message(1, epoch, 1), own, about(3, epoch, Kind::Deletion, 2)];
    drop(committed(ownership.append(&*store, batch(rows, &mut Random(1))).await));
    assert_eq!(erasure::run_deleted(&*store, ROOM, 3, 3, 0).await, Ok(1));
    // A claim derives the marks of the newest rows again.
    drop(owner_of(&*store, ROOM).await);
    let (mark, log) = count_unread(&*store, BOB, &[(ROOM, 0)]).await.unwrap().remove(0);
    assert_eq!((mark, log.unread()), (0, counts(1, 0)));
    assert_eq!(store.read_marks(BOB, &[ROOM]).await.unwrap(), [0]);
}

pub(crate) async fn mentions_are_kept_until_they_are_read(store: Arc<dyn Store>) {
    let other = RoomId::from_u128(1);
    let (mention, own) = (
        Mention::by_name,
        Mention { user: ALICE, seq: 6, concern: Concern::Author { mentions_room: false } },
    );
    let mentions = vec![mention(ALICE, 3), mention(BOB, 3), mention(ALICE, 5), mention(ALICE, 5), own];
    let derived = DerivedUpdates { mentions, ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    store.put_derived(other, &derived).await.unwrap();
    store.delete_mentions(ALICE, ROOM, 4).await.unwrap();
    // A late copy of the same update brings nothing back that was read.
    let left = Vec::from_iter(store.mentions(ALICE).await.unwrap().iter().map(|(room, it)| (*room, it.seq)));
    assert_eq!(left, [(other, 3), (other, 5), (other, 6), (ROOM, 5), (ROOM, 6)]);
    assert_eq!(store.mentions_in(ALICE, ROOM).await.unwrap(), [mention(ALICE, 5), own]);
    assert_eq!(store.mentions(BOB).await.unwrap().len(), 2);
}
