//! The data folders that released servers have written and closed.

use std::{fs, path::Path};

use protocol::Seq;
use rookery_store::{
    Accounts, Members, RoomLog,
    drivers::sqlite::{SqliteOptions, SqliteStore},
    records::request_writers::REQUEST_MARK_MS,
};
use rusqlite::Connection;

use crate::{
    formats::{Release, contents::NOW},
    support::owner_of,
};

/// The schema version, and the statements that created the tables.
fn schema(file: &Path) -> (u32, Vec<String>) {
    let db = Connection::open(file).unwrap();
    let version = db.query_row("SELECT version FROM schema_version", [], |row| row.get(0)).unwrap();
    let mut query = db.prepare("SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL ORDER BY name").unwrap();
    let statements = query.query_map([], |row| row.get(0)).unwrap().collect::<Result<_, _>>().unwrap();
    (version, statements)
}

/// `heads` are the last entries of the rooms, by their ids.
async fn assert_migrated_and_used(release: Release, version: u32, users: usize, heads: &[Seq]) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rookery.db");
    fs::copy(release.fixture("data/rookery.db"), &file).unwrap();
    assert_eq!(schema(&file).0, version);

    let store = SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap();
    assert_eq!(store.all_users(None, 100).await.unwrap().items.len(), users);
    let rooms = store.all_rooms(None, 100).await.unwrap().items;
    let rooms: Vec<_> = rooms.iter().map(|record| record.room).collect();
    assert_eq!(store.heads(&rooms).await.unwrap(), heads);
    for (room, head) in rooms.into_iter().zip(heads.iter().copied()) {
        // This also verifies the rows' checksums.
        let rows = store.rows_after(room, 0, Seq::MAX, 1_000).await.unwrap();
        assert!(rows.iter().map(|row| row.seq).eq(1..=head), "{room}");
        assert_eq!(owner_of(&store, room).await.head(), head);
    }
    store.close();
    let new = tempfile::tempdir().unwrap();
    SqliteStore::open(new.path(), SqliteOptions::default()).unwrap().close();
    assert_eq!(schema(&file), schema(&new.path().join("rookery.db")), "the tables of a new database");
}

#[tokio::test]
async fn a_data_folder_with_schema_2_is_migrated_and_used() {
    assert_migrated_and_used(Release::D61934f, 2, 3, &[123, 122, 109]).await;
}

#[tokio::test]
async fn a_data_folder_with_schema_4_is_migrated_and_used() {
    assert_migrated_and_used(Release::A36f68c, 4, 3, &[110, 14, 124, 123]).await;
}

#[tokio::test]
async fn a_data_folder_with_schema_7_is_migrated_and_used() {
    assert_migrated_and_used(Release::R8844b0a6, 7, 6, &[17, 14, 125, 22, 110, 123]).await;
}

#[tokio::test]
async fn a_data_folder_of_0_2_0_is_migrated_and_used() {
    assert_migrated_and_used(Release::R1d93bf12, 7, 18, &[5, 3, 23, 125, 14, 3, 4, 12, 123, 17, 5, 110, 10])
        .await;
}

#[tokio::test]
async fn a_data_folder_with_schema_9_is_migrated_and_used() {
    let heads =
        [23, 6, 110, 5, 6, 2, 3, 5, 5, 5, 6, 3, 6, 5, 10, 5, 126, 17, 17, 5, 3, 15, 3, 12, 4, 14, 4, 123];
    assert_migrated_and_used(Release::Bf25a94f, 9, 32, &heads).await;
}

#[tokio::test]
async fn a_data_folder_with_schema_10_is_migrated_and_used() {
    let heads = [
        6, 110, 5, 6, 126, 7, 5, 5, 15, 17, 6, 3, 5, 5, 6, 3, 23, 5, 5, 7, 4, 16, 17, 2, 10, 123, 15, 3, 4,
        3, 4, 12, 5,
    ];
    assert_migrated_and_used(Release::R652ede7e, 10, 38, &heads).await;
}

#[tokio::test]
async fn the_marks_that_0_4_0_has_stored_for_single_requests_expire() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rookery.db");
    fs::copy(Release::R652ede7e.fixture("data/rookery.db"), &file).unwrap();
    let store = SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap();
    let db = Connection::open(&file).unwrap();
    for (now, left) in [(NOW, 60), (NOW + REQUEST_MARK_MS, 36)] {
        assert_eq!(store.expire_writer_marks(now).await, Ok(false));
        assert_eq!(db.query_row("SELECT count(*) FROM writer_mark", [], |row| row.get(0)), Ok(left));
    }
}

/// Version 0.2.0 has these marks in the columns of the password and the slow mode.
#[tokio::test]
async fn the_marks_of_0_2_0_move_into_their_own_columns() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("rookery.db");
    fs::copy(Release::R1d93bf12.fixture("data/rookery.db"), &file).unwrap();
    let _store = SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap();
    let db = Connection::open(&file).unwrap();
    let texts = |sql: &str| -> Vec<String> {
        db.prepare(sql).unwrap().query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
    };
    assert_eq!(
        texts("SELECT kind || ' ' || state || ' ' || count(*) FROM account GROUP BY kind, state ORDER BY 1"),
        [
            "backend_user active 3",
            "backend_user disabled 1",
            "backend_user erased 1",
            "bot active 1",
            "guest active 1",
            "member active 4",
            "member disabled 1",
            "member erased 1",
            "room_bot active 3",
            "system active 2"
        ]
    );
    assert_eq!(texts("SELECT name FROM account WHERE protected"), ["eve"]);
    assert_eq!(texts("SELECT DISTINCT substr(password_hash, 1, 7) FROM account ORDER BY 1"), ["", "$argon2"]);
    assert_eq!(
        texts("SELECT name || ' ' || slow_mode_s FROM room WHERE archived ORDER BY 1"),
        ["Attic 7", "order-18 0"]
    );
}
