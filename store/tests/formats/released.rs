//! The data folders that released servers have written and closed.

use std::{fs, path::Path};

use protocol::Seq;
use rookery_store::{
    Accounts, Members, RoomLog,
    members::DerivedUpdates,
    sqlite::{SqliteOptions, SqliteStore},
};
use rusqlite::Connection;

use crate::{formats::Release, support::owner_of};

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

/// Version 0.2.0 has these marks in the columns of the password and the slow mode. The CQL store uses the same encoding.
#[tokio::test]
async fn guests_second_factors_and_archived_rooms_are_marked_as_in_0_2_0() {
    let marks = |folder: &Path| -> Vec<String> {
        let db = Connection::open(folder.join("rookery.db")).unwrap();
        let sql = "SELECT name || password_hash || disabled FROM account UNION SELECT name || slow_mode_s FROM room";
        db.prepare(sql).unwrap().query_map([], |row| row.get(0)).unwrap().map(Result::unwrap).collect()
    };
    let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    fs::copy(Release::R1d93bf12.fixture("data/rookery.db"), folders[0].path().join("rookery.db")).unwrap();
    let expected = marks(folders[0].path());
    let [released, new] =
        folders.each_ref().map(|folder| SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap());
    let (users, rooms) = (
        released.all_users(None, 100).await.unwrap().items,
        released.all_rooms(None, 100).await.unwrap().items,
    );
    assert!(
        users.iter().any(|user| user.restricted)
            && users.iter().any(|user| user.protected)
            && rooms.iter().any(|room| room.archived)
    );
    for user in users {
        new.create_user(&user).await.unwrap();
    }
    for room in rooms {
        new.put_derived(room.room, &DerivedUpdates { room: Some(room), ..DerivedUpdates::default() })
            .await
            .unwrap();
    }
    assert_eq!(marks(folders[1].path()), expected);
}
