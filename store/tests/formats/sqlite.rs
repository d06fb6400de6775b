//! The embedded store. Each release's `sqlite.sql` contains its schema with rows in every table.

use std::{collections::BTreeSet, fs, path::Path};

use rookery_store::drivers::sqlite::{SqliteOptions, SqliteStore};
use rusqlite::Connection;

use crate::formats::{Release, assert_same_rows, contents};

fn open(folder: &Path) -> SqliteStore {
    SqliteStore::open(folder, SqliteOptions::default()).unwrap()
}

fn file(folder: &Path) -> Connection {
    Connection::open(folder.join("rookery.db")).unwrap()
}

/// All tables with their columns.
fn columns(db: &Connection) -> Vec<(String, Vec<String>)> {
    let mut query = db
        .prepare(
            "SELECT tables.name, group_concat(columns.name, ', ' ORDER BY cid)
             FROM sqlite_schema AS tables JOIN pragma_table_info(tables.name) AS columns
             WHERE tables.type = 'table' GROUP BY tables.name",
        )
        .unwrap();
    let tables = query.query_map([], |row| Ok((row.get(0)?, row.get::<_, String>(1)?))).unwrap();
    let split = |columns: String| columns.split(", ").map(str::to_owned).collect();
    tables.map(|table| table.map(|(name, columns)| (name, split(columns))).unwrap()).collect()
}

/// All rows of these columns as INSERT statements.
fn rows(db: &Connection, columns: &[(String, Vec<String>)]) -> BTreeSet<String> {
    let mut rows = BTreeSet::new();
    for (table, columns) in columns {
        let names = columns.join(", ");
        let quoted: Vec<String> = columns.iter().map(|column| format!("quote({column})")).collect();
        let mut query = db.prepare(&format!("SELECT {} FROM {table}", quoted.join(" || ', ' || "))).unwrap();
        let values = query.query_map([], |row| row.get::<_, String>(0)).unwrap();
        rows.extend(
            values.map(|values| format!("INSERT INTO {table} ({names}) VALUES ({});", values.unwrap())),
        );
    }
    rows
}

/// All rows that today's store writes for the contents of a release.
async fn written(release: Release, columns: &[(String, Vec<String>)]) -> BTreeSet<String> {
    loop {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path());
        release.write(&store).await;
        // Moves all rows to their rooms' logs.
        store.close();
        drop(store);
        let store = open(folder.path());
        contents::write_recent(&store).await;
        let db = file(folder.path());
        // Locks the file, so that the store can't move the rows of the last append.
        db.execute_batch("BEGIN IMMEDIATE").unwrap();
        if db.query_row("SELECT count(*) FROM arrival", [], |row| row.get::<_, i64>(0)).unwrap() > 0 {
            return rows(&db, columns);
        }
        // The store has moved them already: try again.
    }
}

async fn assert_read_and_written_alike(release: Release) {
    let folder = tempfile::tempdir().unwrap();
    let db = file(folder.path());
    db.execute_batch(&fs::read_to_string(release.fixture("sqlite.sql")).unwrap()).unwrap();
    let mut columns = columns(&db);
    columns.retain(|(table, _)| table != "schema_version");
    let fixture = rows(&db, &columns);
    drop(db);
    assert_same_rows(&written(release, &columns).await, &fixture, &format!("{}.sql", release.name()));
    for (table, _) in &columns {
        assert!(
            fixture.iter().any(|row| row.starts_with(&format!("INSERT INTO {table} "))),
            "no row in {table}"
        );
    }
    let store = open(folder.path());
    release.read_and_go_on(&store).await;
    contents::assert_recent(&store).await;
}

#[tokio::test]
async fn rows_of_schema_2_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::D61934f).await;
}

#[tokio::test]
async fn rows_of_schema_4_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::A36f68c).await;
}

#[tokio::test]
async fn rows_of_schema_7_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::R8844b0a6).await;
}

#[tokio::test]
async fn rows_of_schema_9_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::Bf25a94f).await;
}

#[tokio::test]
async fn rows_of_schema_10_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::R652ede7e).await;
}
