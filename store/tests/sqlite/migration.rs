//! An older database is copied before its tables are migrated.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use rookery_store::{
    Marks, StoreError,
    drivers::sqlite::{SqliteOptions, SqliteStore},
};
use rusqlite::Connection;

use crate::support::{ALICE, ROOM};

fn open(folder: &Path) -> Result<SqliteStore, StoreError> {
    SqliteStore::open(folder, SqliteOptions::default())
}

fn version(file: &Path) -> u32 {
    let db = Connection::open(file).unwrap();
    db.query_row("SELECT version FROM schema_version", [], |row| row.get(0)).unwrap()
}

/// Turns the database into one of schema 1.
pub(crate) fn age(folder: &Path) {
    let db = Connection::open(folder.join("rookery.db")).unwrap();
    let added = [
        include_str!("../../src/drivers/sqlite/schema/3.sql"),
        include_str!("../../src/drivers/sqlite/schema/4.sql"),
        include_str!("../../src/drivers/sqlite/schema/5.sql"),
        include_str!("../../src/drivers/sqlite/schema/6.sql"),
        include_str!("../../src/drivers/sqlite/schema/8.sql"),
        include_str!("../../src/drivers/sqlite/schema/9.sql"),
    ];
    for table in
        added.iter().flat_map(|step| step.lines()).filter_map(|line| line.strip_prefix("CREATE TABLE "))
    {
        db.execute_batch(&format!("DROP TABLE {}", table.trim_end_matches(" ("))).unwrap();
    }
    db.execute_batch(
        "DROP TABLE arrival;
         ALTER TABLE room_log DROP COLUMN messages;
         ALTER TABLE room_log DROP COLUMN room_mentions;
         ALTER TABLE room_log DROP COLUMN keeps_mark;
         ALTER TABLE account DROP COLUMN avatar;
         ALTER TABLE room DROP COLUMN avatar;
         ALTER TABLE room DROP COLUMN encryption;
         ALTER TABLE schema_version DROP COLUMN incarnation_offset;
         ALTER TABLE account DROP COLUMN kind;
         ALTER TABLE account DROP COLUMN state;
         ALTER TABLE account DROP COLUMN protected;
         ALTER TABLE room DROP COLUMN archived;
         ALTER TABLE room_kept DROP COLUMN expired;
         ALTER TABLE room DROP COLUMN permissions;
         DROP INDEX writer_mark_by_expiry;
         ALTER TABLE writer_mark DROP COLUMN expires_at;
         UPDATE schema_version SET version = 1",
    )
    .unwrap();
}

/// All files but the lock.
fn databases(folder: &Path) -> Vec<PathBuf> {
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = files.filter(|file| !file.ends_with("rookery.lock")).collect();
    files.sort();
    files
}

#[tokio::test]
async fn an_older_database_is_copied_for_its_user_alone_and_then_brought_up_to_date() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let store = open(folder.path()).unwrap();
    store.put_read_mark(ALICE, ROOM, 5).await.unwrap();
    drop(store);
    assert_eq!(databases(folder.path()), [file("rookery.db")], "a new one needs no copy");

    age(folder.path());
    let store = open(folder.path()).unwrap();
    assert_eq!(store.put_read_mark(ALICE, ROOM, 6).await, Ok(6));
    drop(store);
    drop(open(folder.path()).unwrap());
    let copy = file("rookery.schema-1.db");
    assert_eq!(databases(folder.path()), [file("rookery.db"), copy.clone()], "one copy for one change");
    assert_eq!((version(&file("rookery.db")), version(&copy)), (11, 1));
    assert_eq!(fs::metadata(&copy).unwrap().permissions().mode() & 0o777, 0o600);

    // The copy can be used as a database.
    let back = tempfile::tempdir().unwrap();
    fs::copy(&copy, back.path().join("rookery.db")).unwrap();
    assert_eq!(open(back.path()).unwrap().read_marks(ALICE, &[ROOM]).await.unwrap(), [5]);
}

#[test]
fn a_copy_is_never_overwritten() {
    let folder = tempfile::tempdir().unwrap();
    drop(open(folder.path()).unwrap());
    let first = folder.path().join("rookery.schema-1.db");
    fs::write(&first, "of an earlier start").unwrap();
    fs::write(folder.path().join("rookery.part"), "of one that was interrupted").unwrap();
    age(folder.path());
    drop(open(folder.path()).unwrap());
    let second = folder.path().join("rookery.schema-1.2.db");
    assert_eq!(databases(folder.path()), [folder.path().join("rookery.db"), second.clone(), first.clone()]);
    assert_eq!(fs::read(first).unwrap(), b"of an earlier start");
    assert_eq!(version(&second), 1);
}

#[test]
fn without_a_copy_the_tables_stay_as_they_are() {
    let folder = tempfile::tempdir().unwrap();
    drop(open(folder.path()).unwrap());
    age(folder.path());
    let in_the_way = folder.path().join("rookery.part");
    fs::create_dir(&in_the_way).unwrap();
    let error = open(folder.path()).unwrap_err();
    assert!(error.to_string().contains(in_the_way.to_str().unwrap()), "{error}");
    assert_eq!(version(&folder.path().join("rookery.db")), 1);
    fs::remove_dir(in_the_way).unwrap();
    drop(open(folder.path()).unwrap());
    assert_eq!(version(&folder.path().join("rookery.db")), 11);
}
