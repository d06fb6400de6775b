//! The CQL store on a real database. Each release's `cql/schema.cql` contains the statements that created its tables,
//! and `cql/rows.cql` rows of every table, with the timestamps that decide which state is newer.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

use rookery_store::{
    Accounts,
    drivers::scylla::{MigrationOptions, Replication, ScyllaOptions, ScyllaStore, migrate},
};
use scylla::{
    client::session::Session,
    value::{CqlValue, Row},
};

use crate::{
    formats::{Release, assert_same_rows},
    support::keyspaces::{options, session},
};

/// Larger timestamps come from the database's clock. Smaller ones are sequence numbers, counts and times given by the
/// store.
const CLOCK: i64 = 1_790_000_000_000_000;
/// The timestamp of the locks on members of encrypted rooms, which is later than any clock.
const MEMBER_LOCK: i64 = 1 << 53;
/// Contains the lease of a cluster and the lock for migrations, which expire by themselves.
const LOCK: &str = "schema_lock";

const DATA_CENTRE: &str = "datacenter1";
/// The id of an account in the fixtures.
const ADA: &str = "0xada00000000000000000000000000001";

/// The rows with the schema version and the number of additions. Both are higher in a new keyspace.
const VERSIONS: &str = "INSERT INTO schema_version ";

/// Whether a row was added since a release: the versions; for `d61934f` also display names
/// and topics, in partitions that it does not read.
fn is_addition(release: Release, row: &str) -> bool {
    let is_topic = || {
        let slot = row.split_once("VALUES (").and_then(|(_, values)| values.split(", ").nth(1));
        slot.and_then(|slot| slot.parse::<u32>().ok()).is_some_and(|slot| slot >= 16)
    };
    let is_for_search = row.starts_with("INSERT INTO account_name ") && row.contains('\n')
        || row.starts_with("INSERT INTO room_directory ") && is_topic();
    row.starts_with(VERSIONS) || release == Release::D61934f && is_for_search
}

/// Whether a row is no longer written: the key of an unconfirmed e-mail address, which only `d61934f` reads.
fn is_obsolete(row: &str) -> bool {
    row.starts_with("INSERT INTO account_key ") && row.contains(", 'email', ")
}

/// Tables, with the type and kind of each column.
type Columns = BTreeMap<String, BTreeMap<String, (String, String)>>;

/// The statements in a file of a release. Texts in them may have line breaks.
fn statements(release: Release, name: &str) -> Vec<String> {
    let text = fs::read_to_string(release.fixture("cql").join(name)).unwrap();
    text.split_inclusive(";\n").map(|statement| statement.trim().to_owned()).collect()
}

async fn run(session: &Session, statement: &str) {
    if let Err(error) = session.query_unpaged(statement, ()).await {
        panic!("{statement}: {error}");
    }
}

/// Creates a keyspace as a release left it.
async fn load(release: Release, session: &Session, keyspace: &str) {
    let replication = format!("{{'class': 'NetworkTopologyStrategy', '{DATA_CENTRE}': 1}}");
    run(session, &format!("CREATE KEYSPACE {keyspace} WITH replication = {replication}")).await;
    for statement in statements(release, "schema.cql") {
        // The fixtures come from Cassandra, and ScyllaDB lacks its unified strategy.
        let statement = statement
            .replace(
                "'UnifiedCompactionStrategy', 'scaling_parameters': 'T4'",
                "'SizeTieredCompactionStrategy'",
            )
            .replace(
                "'UnifiedCompactionStrategy', 'scaling_parameters': 'L10'",
                "'LeveledCompactionStrategy'",
            );
        run(session, &statement.replacen(" TABLE ", &format!(" TABLE {keyspace}."), 1)).await;
    }
    for row in statements(release, "rows.cql") {
        // ScyllaDB needs the type for a clustering column in descending order.
        let row = row.replace(", 0x", ", (blob)0x");
        run(session, &row.replacen("INSERT INTO ", &format!("INSERT INTO {keyspace}."), 1)).await;
    }
}

async fn columns(session: &Session, keyspace: &str) -> Columns {
    let query =
        "SELECT table_name, column_name, type, kind FROM system_schema.columns WHERE keyspace_name = ?";
    let found = session.query_unpaged(query, (keyspace,)).await.unwrap().into_rows_result().unwrap();
    let mut columns = Columns::new();
    for row in found.rows::<(String, String, String, String)>().unwrap() {
        let (table, column, of_type, kind) = row.unwrap();
        columns.entry(table).or_default().insert(column, (of_type, kind));
    }
    // ScyllaDB's own tables for conditional writes.
    columns.retain(|table, _| !table.ends_with("$paxos"));
    columns
}

fn literal(value: &CqlValue) -> String {
    match value {
        CqlValue::Blob(bytes) => bytes.iter().fold("0x".to_owned(), |text, byte| format!("{text}{byte:02x}")),
        CqlValue::Text(text) => format!("'{}'", text.replace('\'', "''")),
        CqlValue::BigInt(number) => number.to_string(),
        CqlValue::Int(number) => number.to_string(),
        CqlValue::Boolean(value) => value.to_string(),
        other => panic!("no column is of this type: {other:?}"),
    }
}

/// The timestamp of a row that has only a key, for which the database tells none. It decides which deletions remove the row.
fn timestamp_without_values(table: &str, key: &[Option<CqlValue>]) -> i64 {
    match (table, key) {
        ("file_use" | "file_in_bucket", _) => 1,
        ("mention", [_room, Some(CqlValue::BigInt(seq)), _user]) => *seq,
        _ => CLOCK,
    }
}

/// All rows of these columns as INSERT statements, one for all values with the same timestamp.
async fn rows(session: &Session, keyspace: &str, columns: &Columns) -> BTreeSet<String> {
    let mut rows = BTreeSet::new();
    for (table, columns) in columns.iter().filter(|(table, _)| *table != LOCK) {
        let (values, keys): (Vec<_>, Vec<_>) =
            columns.iter().partition(|(_, (_, kind))| ["regular", "static"].contains(&&**kind));
        let asked = keys.iter().chain(&values).map(|(name, _)| (*name).clone());
        let asked: Vec<String> =
            asked.chain(values.iter().map(|(name, _)| format!("WRITETIME({name})"))).collect();
        let query = format!("SELECT {} FROM {keyspace}.{table}", asked.join(", "));
        let found = session.query_unpaged(query, ()).await.unwrap().into_rows_result().unwrap();
        for row in found.rows::<Row>().unwrap() {
            let row = row.unwrap().columns;
            let (key, rest) = row.split_at(keys.len());
            let (cells, times) = rest.split_at(values.len());
            let mut writes: BTreeMap<(bool, i64), Vec<(&str, String)>> = BTreeMap::new();
            for ((cell, time), (name, (_, kind))) in cells.iter().zip(times).zip(&values) {
                if let (Some(cell), Some(CqlValue::BigInt(time))) = (cell, time) {
                    let time = if *time == MEMBER_LOCK { *time } else { CLOCK.min(*time) };
                    let write = writes.entry((kind == "static", time)).or_default();
                    write.push((name, literal(cell)));
                }
            }
            // A mention by name leaves the only value of its row empty.
            let is_bare_mention = table == "mention" && writes.is_empty();
            if is_bare_mention || values.iter().all(|(_, (_, kind))| kind == "static") {
                writes.insert((false, timestamp_without_values(table, key)), Vec::new());
            }
            for ((is_static, time), cells) in writes {
                let keys =
                    keys.iter().zip(key).filter(|((_, (_, kind)), _)| !is_static || kind == "partition_key");
                let keys = keys.map(|((name, _), value)| (name.as_str(), literal(value.as_ref().unwrap())));
                let (names, mut cells): (Vec<&str>, Vec<String>) = keys.chain(cells).unzip();
                if let ("audit", Some(id)) = (&**table, names.iter().position(|name| *name == "id")) {
                    // The second half of the id identifies the session.
                    cells[id].replace_range(18.., &"0".repeat(16));
                }
                let (names, cells) = (names.join(", "), cells.join(", "));
                rows.insert(format!(
                    "INSERT INTO {table} ({names}) VALUES ({cells}) USING TIMESTAMP {time};"
                ));
            }
        }
    }
    rows
}

/// Options for a keyspace that no other test uses.
fn keyspace(release: Release, purpose: &str) -> ScyllaOptions {
    let replication = Replication::Network(vec![(DATA_CENTRE.to_owned(), 1)]);
    ScyllaOptions { replication, ..options(format!("{purpose}_{}", release.name())) }
}

/// Every table and column of the release is still there, and gets the rows that the release wrote.
async fn assert_written_alike(release: Release, session: &Session, released: &ScyllaOptions) {
    let today = keyspace(release, "today");
    migrate(&today, 1, &mut |_| {}).await.unwrap();
    let (before, now) = (columns(session, &released.keyspace).await, columns(session, &today.keyspace).await);
    let fixture: BTreeSet<String> = statements(release, "rows.cql").into_iter().collect();
    for (table, columns) in &before {
        for (column, of) in columns {
            assert_eq!(now.get(table).and_then(|columns| columns.get(column)), Some(of), "{table}.{column}");
        }
    }
    release.write(&ScyllaStore::open(&today).await.unwrap()).await;
    // Only `8844b0a6` writes these locks. They replace a cell of the member's row.
    for lock in fixture.iter().filter(|row| row.ends_with(&format!(" USING TIMESTAMP {MEMBER_LOCK};"))) {
        run(session, &lock.replacen("INSERT INTO ", &format!("INSERT INTO {}.", today.keyspace), 1)).await;
    }
    let mut written = rows(session, &today.keyspace, &before).await;
    let mut expected = fixture.clone();
    for rows in [&mut written, &mut expected] {
        rows.retain(|row| !is_addition(release, row));
    }
    expected.retain(|row| !is_obsolete(row));
    assert_same_rows(&written, &expected, &format!("{}.cql", release.name()));
    let loaded = rows(session, &released.keyspace, &before).await;
    assert_same_rows(&loaded, &fixture, &format!("{}-loaded.cql", release.name()));
    for table in before.keys().filter(|table| *table != LOCK) {
        assert!(
            fixture.iter().any(|row| row.starts_with(&format!("INSERT INTO {table} "))),
            "no row in {table}"
        );
    }
}

async fn migrated(options: &ScyllaOptions) -> ScyllaStore {
    let migration = MigrationOptions { lock_out_old_releases: true, ..MigrationOptions::default() };
    let done = migrate(&ScyllaOptions { migration, ..options.clone() }, 1, &mut |_| {}).await;
    assert_eq!(done.map(|report| report.to), Ok(3), "the version of a finalised 0.4.0");
    ScyllaStore::open(options).await.unwrap()
}

#[tokio::test]
async fn rows_without_additions_are_read_and_written_as_in_their_release() {
    let release = Release::D61934f;
    let options = keyspace(release, "released");
    let session = session(&options).await;
    load(release, &session, &options.keyspace).await;
    assert_written_alike(release, &session, &options).await;

    let rename =
        |name| format!("UPDATE {}.account SET display_name = '{name}' WHERE user = {ADA}", options.keyspace);
    run(&session, &rename("Dr. Zoë Ada")).await;
    let store = migrated(&options).await;
    let found = store.users_by_prefix("ZOE", None, 10).await.unwrap().items;
    let found: Vec<_> = found.iter().map(|user| user.display_name.as_str()).collect();
    assert_eq!(found, ["Dr. Zoë Ada"], "after the migration, people are found by their display name");
    run(&session, &rename("Ada")).await;

    release.read_and_go_on(&store).await;
}

async fn assert_read_and_written_alike(release: Release) {
    let options = keyspace(release, "released");
    let session = session(&options).await;
    load(release, &session, &options.keyspace).await;
    assert_written_alike(release, &session, &options).await;
    release.read_and_go_on(&migrated(&options).await).await;
}

#[tokio::test]
async fn rows_with_9_additions_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::A36f68c).await;
}

#[tokio::test]
async fn rows_with_12_additions_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::R8844b0a6).await;
}

#[tokio::test]
async fn rows_with_14_additions_are_read_and_written_as_in_their_release() {
    assert_read_and_written_alike(Release::Bf25a94f).await;
}

#[tokio::test]
async fn rows_with_15_additions_are_read_and_written_as_in_their_release() {
    let release = Release::R652ede7e;
    let options = keyspace(release, "released");
    let session = session(&options).await;
    load(release, &session, &options.keyspace).await;
    assert_written_alike(release, &session, &options).await;
    let done = migrate(&options, 1, &mut |_| {}).await;
    assert_eq!(done.map(|report| (report.from, report.to)), Ok((3, 3)), "the version of a finalised 0.4.0");
    let store = ScyllaStore::open(&options).await.unwrap();
    assert_eq!(store.has_moved_tables().await, Ok(true), "the note `table_id` names another table");
    release.read_and_go_on(&store).await;
}
