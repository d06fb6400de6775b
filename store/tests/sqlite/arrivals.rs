//! The embedded store buffers small appends of all rooms before it moves them to the rooms' logs. This must not be
//! visible.

use std::{fs, path::Path, sync::Arc, time::Duration};

use protocol::{Body, RoomId, Seq, WriterId};
use rookery_store::{
    Marks, RoomLog, StoreError,
    drivers::sqlite::{SqliteOptions, SqliteStore},
    rules::owner::{AppendBatch, AppendResult, Ownership},
    traits::{log::Row, members::DerivedUpdates},
};
use rusqlite::Connection;
use tokio::{
    task::JoinSet,
    time::{interval, sleep, timeout},
};

use crate::{
    sqlite::migration,
    support::{ALICE, ROOM, message, owner_of},
};

fn open(folder: &Path) -> Arc<SqliteStore> {
    Arc::new(SqliteStore::open(folder, SqliteOptions::default()).unwrap())
}

fn file(folder: &Path) -> Connection {
    Connection::open(folder.join("rookery.db")).unwrap()
}

/// The next rows of a room, by several writers.
fn rows(owner: &Ownership, count: u64) -> Vec<Row> {
    let row = |seq| Row {
        writer: WriterId::from_u128(u128::from(seq % 3) + 1),
        body: Some(Body::text(&format!("{} in {}", seq, owner.room())).unwrap()),
        counts: None,
        ..message(seq, owner.epoch(), seq / 3 + 1)
    };
    (owner.head() + 1..).take(count as usize).map(row).collect()
}

async fn append(
    store: &SqliteStore,
    owner: Box<Ownership>,
    count: u64,
) -> Result<Box<Ownership>, (Box<Ownership>, StoreError)> {
    let rows = rows(&owner, count);
    let write_id = u128::from(owner.head()) + 1;
    match owner.append(store, AppendBatch { rows, write_id, derived: DerivedUpdates::default() }).await {
        AppendResult::Committed(owner) => Ok(owner),
        AppendResult::Refused(owner, error) => Err((owner, error)),
        other => panic!("{other:?}"),
    }
}

/// Appends to all rooms at the same time.
#[expect(clippy::vec_box, reason = "an ownership comes in a box")]
async fn round(
    store: &Arc<SqliteStore>,
    owners: Vec<Box<Ownership>>,
    counts: impl Fn(u64) -> u64,
) -> Vec<Box<Ownership>> {
    let mut tasks = JoinSet::new();
    for owner in owners {
        let (store, count) = (Arc::clone(store), counts(owner.head()));
        tasks.spawn(async move { append(&store, owner, count).await.unwrap() });
    }
    tasks.join_all().await
}

/// Reads a part of a room's log with every method.
async fn assert_part(store: &SqliteStore, owner: &Ownership, after: Seq, limit: usize) {
    let (room, head) = (owner.room(), owner.head());
    let seqs = |rows: Vec<Row>| rows.into_iter().map(|row| row.seq).collect::<Vec<_>>();
    let upto = head.min(after + limit as u64);
    let expected: Vec<Seq> = (after + 1..=upto).collect();
    assert_eq!(seqs(store.rows_after(room, after, u64::MAX, limit).await.unwrap()), expected);
    assert_eq!(seqs(store.rows_after(room, after, upto, usize::MAX).await.unwrap()), expected);
    assert_eq!(seqs(store.rows_before(room, upto + 1, expected.len()).await.unwrap()), expected);
    assert_eq!(store.heads(&[room]).await.unwrap(), [head]);
    assert_eq!(store.read_marks(ALICE, &[room]).await.unwrap(), [head], "the author has read it");
    let marks = store.writer_marks(room, None, 10).await.unwrap();
    assert_eq!(marks.iter().map(|mark| mark.seq).max(), Some(head));
    for mark in marks {
        assert_eq!(store.writer_mark(room, mark.writer).await.unwrap(), Some(mark));
    }
}

#[tokio::test]
async fn a_log_reads_the_same_whether_rows_are_buffered_or_not() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let mut owners = Vec::new();
    for room in 1..=150 {
        owners.push(owner_of(&*store, RoomId::from_u128(room)).await);
    }
    // About 72,000 rows, so that some are moved while others are appended.
    for number in 0..64 {
        owners = round(&store, owners, |head| 4 + head % 8).await;
        let owner = &owners[number * 7 % owners.len()];
        for after in [0, owner.head() / 2, owner.head() - 1] {
            assert_part(&store, owner, after, 1 + number).await;
        }
    }
    let db = file(folder.path());
    let moved: i64 = db.query_row("SELECT count(*) FROM room_log", [], |row| row.get(0)).unwrap();
    assert!(moved > 0, "under load, too");
    store.close();
    let waiting: i64 = db.query_row("SELECT count(*) FROM arrival", [], |row| row.get(0)).unwrap();
    assert_eq!(waiting, 0, "a closed store has every row in its place");
    drop((db, store));
    let store = open(folder.path());
    for owner in owners {
        assert_part(&store, &owner, 0, 1_000).await;
    }
}

#[tokio::test]
async fn many_quiet_rooms_write_little_more_than_their_messages() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let mut owners = Vec::new();
    for room in 1..=64 {
        owners.push(owner_of(&*store, RoomId::from_u128(room)).await);
    }
    let log = || fs::metadata(folder.path().join("rookery.db-wal")).unwrap().len();
    let (before, commits) = (log(), store.stats().commits);
    for _ in 0..40 {
        owners = round(&store, owners, |_| 1).await;
    }
    let (written, commits) = (log() - before, store.stats().commits - commits);
    // Some pages per commit, and rows of 200 bytes. Written directly to their rooms' logs, each row would take a page.
    let most = commits * 4 * 4096 + 40 * 64 * 400;
    assert!(written < most, "{written} bytes in {commits} commits, at most {most} expected");
}

/// Returns while rows are buffered, with a connection that locks the file, so that the store can't move them.
async fn with_waiting_rows(
    store: &SqliteStore,
    folder: &Path,
    mut owner: Box<Ownership>,
) -> (Connection, Box<Ownership>) {
    let db = file(folder);
    loop {
        owner = append(store, owner, 1).await.unwrap();
        db.execute_batch("BEGIN IMMEDIATE").unwrap();
        if db.query_row("SELECT count(*) FROM arrival", [], |row| row.get::<_, i64>(0)).unwrap() > 0 {
            return (db, owner);
        }
        db.execute_batch("ROLLBACK").unwrap(); // the store was faster
    }
}

#[tokio::test]
async fn after_a_crash_everything_is_there() {
    let (folder, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = open(folder.path());
    let mut owner = owner_of(&*store, ROOM).await;
    for _ in 0..20 {
        owner = append(&store, owner, 2).await.unwrap();
    }
    let (db, owner) = with_waiting_rows(&store, folder.path(), owner).await;
    for name in ["rookery.db", "rookery.db-wal"] {
        fs::copy(folder.path().join(name), copy.path().join(name)).unwrap();
    }
    drop(db);
    let store = open(copy.path());
    assert_part(&store, &owner, 0, 1_000).await;
    let next = owner_of(&*store, ROOM).await;
    assert_eq!((next.head(), next.epoch()), (owner.head(), owner.epoch() + 1));
    let next = append(&store, next, 2).await.unwrap();
    assert_part(&store, &next, 0, 1_000).await;
}

#[tokio::test]
async fn a_crash_does_not_move_the_mark_of_an_automatic_reply() {
    let (folder, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = open(folder.path());
    let owner = owner_of(&*store, ROOM).await;
    let mut rows = rows(&owner, 1);
    rows[0].body = Body::from_stored(r#"{"mark_read":false}"#.to_owned()).ok();
    let appended =
        owner.append(&*store, AppendBatch { rows, write_id: 1, derived: DerivedUpdates::default() }).await;
    assert!(matches!(appended, AppendResult::Committed(_)));
    file(folder.path()).execute("VACUUM INTO ?1", [copy.path().join("rookery.db").to_str()]).unwrap();
    assert_eq!(open(copy.path()).read_marks(ALICE, &[ROOM]).await.unwrap(), [0]);
}

#[tokio::test]
async fn what_is_erased_is_nowhere_in_the_tables() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let owner = owner_of(&*store, ROOM).await;
    let (db, owner) = with_waiting_rows(&store, folder.path(), owner).await;
    let rows = store.rows_after(owner.room(), 0, u64::MAX, 100).await.unwrap();
    // Immediately, before the store is idle and moves the rows.
    db.execute_batch("ROLLBACK").unwrap();
    assert!(store.erase(owner.room(), &rows).await.unwrap());
    for table in ["arrival", "room_log"] {
        let sql = format!("SELECT count(*) FROM {table} WHERE body IS NOT NULL");
        assert_eq!(db.query_row(&sql, [], |row| row.get::<_, i64>(0)).unwrap(), 0, "{table}");
    }
}

#[tokio::test]
async fn what_is_erased_leaves_the_files_of_a_store_that_stays_open() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let owner = append(&store, owner_of(&*store, ROOM).await, 3).await.unwrap();
    let text = format!("1 in {ROOM}");
    let has_text = || {
        let files = ["rookery.db", "rookery.db-wal"].map(|name| fs::read(folder.path().join(name)).unwrap());
        files.iter().any(|bytes| String::from_utf8_lossy(bytes).contains(&text))
    };
    assert!(has_text());
    assert!(store.erase(ROOM, &store.rows_after(ROOM, 0, owner.head(), 100).await.unwrap()).await.unwrap());
    let gone = async {
        while has_text() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(Duration::from_secs(20), gone)
        .await
        .expect("an erasure does not wait for the next regular merge");
}

#[tokio::test]
async fn messages_with_pauses_between_them_are_moved_together() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let (mut owner, mut pace) = (owner_of(&*store, ROOM).await, interval(Duration::from_millis(400)));
    for _ in 0..5 {
        pace.tick().await;
        owner = append(&store, owner, 1).await.unwrap();
    }
    let buffered: i64 =
        file(folder.path()).query_row("SELECT count(*) FROM arrival", [], |row| row.get(0)).unwrap();
    assert!(buffered >= 2, "{buffered}");
}

#[tokio::test]
async fn the_end_of_a_log_is_read_while_writes_have_to_wait() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let (_lock, owner) = with_waiting_rows(&store, folder.path(), owner_of(&*store, ROOM).await).await;
    assert_eq!(store.bucket_header(ROOM, 0).await.unwrap().unwrap().last_seq, owner.head());
}

#[tokio::test]
async fn a_changed_row_is_never_returned_from_the_buffer() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let owner = owner_of(&*store, ROOM).await;
    let (db, owner) = with_waiting_rows(&store, folder.path(), owner).await;
    db.execute("UPDATE arrival SET body = replace(body, 'in', 'on')", []).unwrap();
    db.execute_batch("COMMIT").unwrap();
    let error = store.rows_before(owner.room(), u64::MAX, 10).await.unwrap_err();
    assert!(matches!(error, StoreError::Corrupt(_)), "{error}");
}

#[tokio::test]
async fn buffered_rows_stay_readable_while_the_file_is_full() {
    let folder = tempfile::tempdir().unwrap();
    let small = SqliteOptions { max_pages: Some(150), ..SqliteOptions::default() };
    let store = SqliteStore::open(folder.path(), small).unwrap();
    let mut owner = owner_of(&store, ROOM).await;
    let owner = loop {
        owner = match append(&store, owner, 1).await {
            Ok(owner) => owner,
            Err((owner, StoreError::Full(_))) => break owner,
            Err((_, other)) => panic!("{other}"),
        }
    };
    assert!(owner.head() > 100);
    assert_part(&store, &owner, 0, 10_000).await;
    store.close();
    drop(store);
    let store = open(folder.path());
    assert_part(&store, &owner, 0, 10_000).await;
    let owner = append(&store, owner_of(&*store, ROOM).await, 3).await.unwrap();
    assert_part(&store, &owner, 0, 10_000).await;
}

#[tokio::test]
async fn a_database_of_schema_1_keeps_its_logs() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path());
    let owner = append(&store, owner_of(&*store, ROOM).await, 5).await.unwrap();
    store.close();
    drop(store);
    migration::age(folder.path());
    let store = open(folder.path());
    assert_part(&store, &owner, 0, 10).await;
    let owner = append(&store, owner_of(&*store, ROOM).await, 5).await.unwrap();
    assert_part(&store, &owner, 0, 20).await;
}
