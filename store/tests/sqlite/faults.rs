//! The embedded store with full disks, damaged files, a locked folder and other schema versions.

use std::{
    fs::{self, OpenOptions},
    io::{Seek, SeekFrom, Write},
    os::unix::fs::PermissionsExt,
    path::Path,
    sync::Arc,
};

use protocol::{Body, RoomId, UserId};
use rookery_store::{
    Accounts, Marks, RoomLog, StoreError,
    drivers::sqlite::{SqliteOptions, SqliteStore, Synchronous},
    rules::owner::{AppendBatch, AppendResult, Ownership, claim},
    traits::{
        accounts::{NewUser, UserRecord},
        log::Row,
        members::DerivedUpdates,
    },
};

use crate::support::{ROOM, account, message, owner_of};

fn open(folder: &Path) -> Result<SqliteStore, StoreError> {
    SqliteStore::open(folder, SqliteOptions::default())
}

fn batch(owner: &Ownership, count: u64) -> AppendBatch {
    let row = |seq| Row {
        body: Some(Body::text(&format!("{seq} is the number of this row {}", "~".repeat(150))).unwrap()),
        counts: None,
        ..message(seq, owner.epoch(), seq)
    };
    let rows = (owner.head() + 1..=owner.head() + count).map(row).collect();
    let write_id = u128::from(owner.head()) << 8 | u128::from(count);
    AppendBatch { rows, write_id, derived: DerivedUpdates::default() }
}

/// Appends `count` rows.
async fn fill(store: &SqliteStore, mut owner: Box<Ownership>, count: u64) -> Box<Ownership> {
    let end = owner.head() + count;
    while owner.head() < end {
        let batch = batch(&owner, owner.free_rows().min(end - owner.head()));
        let AppendResult::Committed(next) = owner.append(store, batch).await else { panic!("not committed") };
        owner = next;
    }
    owner
}

/// Appends until the store is full. Any other error fails the test.
async fn fill_up(store: &SqliteStore, mut owner: Box<Ownership>) -> Box<Ownership> {
    loop {
        let batch = batch(&owner, owner.free_rows().min(64));
        owner = match owner.append(store, batch).await {
            AppendResult::Committed(owner) => owner,
            AppendResult::Refused(owner, StoreError::Full(_)) => return owner,
            other => panic!("neither committed nor full: {other:?}"),
        };
    }
}

async fn assert_dense(store: &SqliteStore, head: u64) {
    let rows = store.rows_after(ROOM, 0, u64::MAX, usize::MAX).await.unwrap();
    assert!(rows.iter().map(|row| row.seq).eq(1..=head), "{} rows up to {head}", rows.len());
}

#[tokio::test]
async fn a_full_file_refuses_and_takes_appends_again_once_there_is_room() {
    let folder = tempfile::tempdir().unwrap();
    let small = SqliteOptions { max_pages: Some(120), ..SqliteOptions::default() };
    let store = SqliteStore::open(folder.path(), small).unwrap();
    let owner = fill_up(&store, owner_of(&store, ROOM).await).await;
    let head = owner.head();
    assert_dense(&store, head).await;
    let again = fill_up(&store, owner).await;
    assert_eq!(again.head(), head, "a refused append leaves nothing");
    assert_eq!(store.heads(&[ROOM]).await.unwrap(), [head]);
    drop(store);

    let store = open(folder.path()).unwrap();
    let owner = owner_of(&store, ROOM).await;
    assert_eq!(owner.head(), head);
    fill(&store, owner, 100).await;
    assert_dense(&store, head + 100).await;
}

#[tokio::test]
async fn in_a_full_file_the_others_of_the_group_are_not_lost() {
    let folder = tempfile::tempdir().unwrap();
    let small = SqliteOptions { max_pages: Some(120), ..SqliteOptions::default() };
    let store = Arc::new(SqliteStore::open(folder.path(), small).unwrap());
    let owner = fill_up(&store, owner_of(&*store, ROOM).await).await;
    let head = owner.head();
    let mark = |room| store.put_read_mark(UserId::from_u128(1), RoomId::from_u128(room), 5);
    let batch = batch(&owner, 64);
    let (first, end, second) = tokio::join!(mark(1), owner.append(&*store, batch), mark(2));
    assert!(matches!(end, AppendResult::Refused(_, StoreError::Full(_))), "{end:?}");
    for (room, outcome) in [(1, first), (2, second)] {
        let there = store.read_marks(UserId::from_u128(1), &[RoomId::from_u128(room)]).await.unwrap()[0];
        match outcome {
            Ok(5) => assert_eq!(there, 5, "what was answered is there"),
            Err(StoreError::Full(_)) => assert_eq!(there, 0, "what was refused is not"),
            other => panic!("{other:?}"),
        }
    }
    assert_dense(&store, head).await;
}

/// A 10 MiB file system, unmounted when dropped.
struct SmallDisk(tempfile::TempDir);

impl SmallDisk {
    fn mount() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mount = ["-t", "tmpfs", "-o", "size=10m", "tmpfs"];
        let mounted = std::process::Command::new("mount").args(mount).arg(folder.path()).output().unwrap();
        assert!(mounted.status.success(), "{}", String::from_utf8_lossy(&mounted.stderr));
        Self(folder)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = std::process::Command::new("umount").arg("-l").arg(self.0.path()).output();
    }
}

#[tokio::test]
#[ignore = "needs the right to mount: make test-services"]
async fn a_full_disk_refuses_and_takes_appends_again_once_there_is_room() {
    let disk = SmallDisk::mount();
    let ballast = disk.0.path().join("ballast");
    fs::write(&ballast, vec![1; 6 << 20]).unwrap();
    let store = open(&disk.0.path().join("data")).unwrap();
    let owner = fill_up(&store, owner_of(&store, ROOM).await).await;
    let head = owner.head();
    assert!(head > 0);
    assert_dense(&store, head).await;
    fs::remove_file(&ballast).unwrap();
    let owner = fill(&store, owner, 300).await;
    assert_dense(&store, owner.head()).await;
    drop(store);
    let store = open(&disk.0.path().join("data")).unwrap();
    assert_eq!(owner_of(&store, ROOM).await.head(), head + 300, "nothing was lost on the way");
    assert_dense(&store, head + 300).await;
}

#[test]
fn a_folder_that_cannot_be_made_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file");
    fs::write(&file, "not a folder").unwrap();
    for path in [file.join("data"), file.clone(), Path::new("/proc/rookery").to_owned()] {
        let error = open(&path).unwrap_err();
        assert!(matches!(error, StoreError::Unavailable(_)), "{error}");
        assert!(error.to_string().contains(path.to_str().unwrap()), "{error}");
    }
}

#[test]
fn a_folder_is_for_one_store_at_a_time() {
    let folder = tempfile::tempdir().unwrap();
    let first = open(folder.path()).unwrap();
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, StoreError::InUse(_)), "{error}");
    assert!(error.to_string().contains(folder.path().to_str().unwrap()), "{error}");
    drop(first);
    open(folder.path()).unwrap();
}

#[test]
fn folder_and_files_are_for_their_user_alone() {
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().join("a").join("data");
    let store = open(&data).unwrap();
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&data), 0o700);
    let files: Vec<_> = fs::read_dir(&data).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(files.len() >= 3, "database, log and lock: {files:?}");
    for file in files {
        assert_eq!(mode(&file), 0o600, "{}", file.display());
    }
    drop(store);
}

#[test]
fn a_file_that_is_no_database_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("rookery.db"), "my diary, long enough to be taken for a page\n".repeat(200))
        .unwrap();
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, StoreError::Corrupt(_)) && error.to_string().contains("rookery.db"), "{error}");
}

#[test]
fn another_programs_database_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let db = rusqlite::Connection::open(folder.path().join("rookery.db")).unwrap();
    db.execute_batch("CREATE TABLE songs (title TEXT)").unwrap();
    let error = open(folder.path()).unwrap_err();
    assert!(matches!(error, StoreError::Invalid(_)), "{error}");
    let tables: i64 = db.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0)).unwrap();
    assert_eq!(tables, 1, "and left as it was");
}

#[test]
fn a_store_of_a_later_version_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    drop(open(folder.path()).unwrap());
    let db = rusqlite::Connection::open(folder.path().join("rookery.db")).unwrap();
    db.execute("UPDATE schema_version SET version = 99", []).unwrap();
    let error = open(folder.path()).unwrap_err();
    assert_eq!(error, StoreError::NewerSchema { found: 99, known: 11 });
}

#[tokio::test]
async fn a_changed_row_is_never_returned() {
    let changes = [
        "UPDATE room_log SET body = replace(body, 'number', 'numbre') WHERE seq = 30",
        "UPDATE room_log SET body = NULL WHERE seq = 30",
        "UPDATE room_log SET at = at + 1 WHERE seq = 30",
        "UPDATE room_log SET n = 0 WHERE seq = 30",
        "UPDATE room_log SET kind = 'reply' WHERE seq = 30",
        "UPDATE room_log SET target = 1 WHERE seq = 30",
        "UPDATE room_log SET sender = zeroblob(16) WHERE seq = 30",
        "UPDATE room_log SET crc = crc + 1 WHERE seq = 30",
        "UPDATE room_log SET seq = 3000 WHERE seq = 30",
    ];
    for change in changes {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path()).unwrap();
        let owner = owner_of(&store, ROOM).await;
        fill(&store, owner, 50).await;
        let db = rusqlite::Connection::open(folder.path().join("rookery.db")).unwrap();
        assert_eq!(db.execute(change, []).unwrap(), 1);
        let error = store.rows_after(ROOM, 25, u64::MAX, 100).await.unwrap_err();
        assert!(matches!(error, StoreError::Corrupt(_)), "{change}: {error}");
        assert!(!error.to_string().contains("number"), "contents stay out of errors: {error}");
        assert_eq!(store.rows_after(ROOM, 0, 29, 100).await.unwrap().len(), 29, "the others are readable");
        assert!(claim(&store, ROOM, &mut || 9).await.is_err(), "nobody serves a damaged tail");
    }
}

/// Overwrites each page of the file in turn. The store may refuse to open, but must never return a wrong row.
#[tokio::test]
async fn damaged_pages_never_give_wrong_rows() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    let owner = owner_of(&store, ROOM).await;
    fill(&store, owner, 400).await;
    let rows = store.rows_after(ROOM, 0, u64::MAX, usize::MAX).await.unwrap();
    drop(store);
    let file = folder.path().join("rookery.db");
    let sound = fs::read(&file).unwrap();
    let (mut refused, mut corrupt) = (0, 0);
    for page in 0..sound.len() / 4096 {
        fs::write(&file, &sound).unwrap();
        let mut damaged = OpenOptions::new().write(true).open(&file).unwrap();
        damaged.seek(SeekFrom::Start(page as u64 * 4096)).unwrap();
        let noise: Vec<u8> =
            (0..4096u32).map(|place| (place.wrapping_mul(2_654_435_761) >> 13) as u8).collect();
        damaged.write_all(&noise).unwrap();
        drop(damaged);
        match open(folder.path()) {
            Ok(store) => corrupt += u32::from(!all_rows_or_corrupt(&store, &rows).await),
            Err(StoreError::Corrupt(_)) => refused += 1,
            Err(other) => panic!("page {page}: {other}"),
        }
    }
    assert!(refused > 0, "damage to the first page shows at once");
    assert!(corrupt > 10, "damage to the log shows when it is read: {corrupt}");
}

/// Whether all rows are there. Reads may fail as corrupt, but may not return other rows.
async fn all_rows_or_corrupt(store: &SqliteStore, rows: &[Row]) -> bool {
    let mut whole = true;
    for row in rows {
        match store.rows_after(ROOM, row.seq - 1, row.seq, 1).await {
            Ok(found) if found.is_empty() => whole = false,
            Ok(found) => assert_eq!(&found[..], std::slice::from_ref(row)),
            Err(StoreError::Corrupt(_)) => whole = false,
            Err(other) => panic!("row {}: {other}", row.seq),
        }
    }
    whole
}

#[tokio::test]
async fn a_damaged_head_is_not_served() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    let owner = owner_of(&store, ROOM).await;
    fill(&store, owner, 50).await;
    let db = rusqlite::Connection::open(folder.path().join("rookery.db")).unwrap();
    for change in ["UPDATE room_bucket SET last_seq = 51", "DELETE FROM room_log WHERE seq = 20"] {
        db.execute(change, []).unwrap();
        let error = claim(&store, ROOM, &mut || 9).await.unwrap_err();
        assert!(error.to_string().contains("corrupt"), "{change}: {error}");
        db.execute("UPDATE room_bucket SET last_seq = 50", []).unwrap();
    }
}

#[tokio::test]
async fn what_was_answered_is_there_after_a_reopen_in_both_modes() {
    for synchronous in [Synchronous::Full, Synchronous::Normal] {
        let folder = tempfile::tempdir().unwrap();
        let options = SqliteOptions { synchronous, ..SqliteOptions::default() };
        for round in 1..=3u64 {
            let store = SqliteStore::open(folder.path(), options.clone()).unwrap();
            let owner = owner_of(&store, ROOM).await;
            assert_eq!(owner.epoch(), round);
            fill(&store, owner, 40).await;
            assert_dense(&store, round * 40).await;
            store.close();
        }
        assert!(!folder.path().join("rookery.db-wal").exists(), "a closed store is one file");
    }
}

#[tokio::test]
async fn a_closed_store_refuses_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let store = open(folder.path()).unwrap();
    store.close();
    store.close();
    assert!(matches!(store.heads(&[ROOM]).await, Err(StoreError::Unavailable(_))));
    let write = store.put_read_mark(UserId::from_u128(1), ROOM, 1).await;
    assert!(matches!(write, Err(StoreError::Unavailable(_))), "{write:?}");
}

#[tokio::test]
async fn more_writes_than_may_wait_are_refused_and_leave_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let options = SqliteOptions { write_queue: 4, ..SqliteOptions::default() };
    let store = Arc::new(SqliteStore::open(folder.path(), options).unwrap());
    let user = |id: u128| UserRecord { email: None, ..account(UserId::from_u128(id), &format!("user{id}")) };
    // Locks the file as an operator's tool might, so that all writes wait.
    let mut tool = rusqlite::Connection::open(folder.path().join("rookery.db")).unwrap();
    let lock = tool.transaction_with_behavior(rusqlite::TransactionBehavior::Immediate).unwrap();
    let mut tasks = tokio::task::JoinSet::new();
    for id in 1..=40 {
        let (store, user) = (store.clone(), user(id));
        tasks.spawn(async move { (user.user, store.create_user(&user).await) });
    }
    let mut refused = Vec::new();
    while refused.len() < 30 {
        let (id, outcome) = tasks.join_next().await.unwrap().unwrap();
        assert!(matches!(outcome, Err(StoreError::Unavailable(_))), "{outcome:?}");
        refused.push(id);
    }
    lock.rollback().unwrap();
    let rest = tasks.join_all().await;
    assert!(
        rest.iter().any(|(_, outcome)| *outcome == Ok(NewUser::Created)),
        "what waited is done: {rest:?}"
    );
    assert!(store.users(&refused).await.unwrap().is_empty());
}

#[tokio::test]
async fn waiting_writes_share_a_commit() {
    let folder = tempfile::tempdir().unwrap();
    let store = Arc::new(open(folder.path()).unwrap());
    let mut tasks = tokio::task::JoinSet::new();
    for room in 1..=200 {
        let store = store.clone();
        tasks.spawn(
            async move { store.put_read_mark(UserId::from_u128(1), RoomId::from_u128(room), 5).await },
        );
    }
    assert!(tasks.join_all().await.iter().all(|mark| *mark == Ok(5)));
    let stats = store.stats();
    assert_eq!(stats.writes, 200);
    assert!(stats.commits < 100 && stats.largest_group > 2, "{stats:?}");
}
