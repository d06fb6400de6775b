//! Migrations, and checks of the schema version.

use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use rookery_store::{
    StoreError,
    drivers::scylla::{MigrationReport, SCHEMA_VERSION, ScyllaOptions, ScyllaStore, migrate},
};
use rookery_test_cassandra::{Fault, Request, Rule};
use tokio::time::{sleep, timeout};

use crate::support::{
    database::Database,
    keyspaces::{options, session},
};

#[tokio::test]
async fn tables_are_created_once_with_progress() {
    let options = options("made_once".to_owned());
    let error = ScyllaStore::open(&options).await.unwrap_err();
    assert!(matches!(error, StoreError::OlderSchema { found: 0, .. }), "{error}");
    assert!(error.to_string().contains("rookery migrate"), "{error}");
    let told = AtomicUsize::new(0);
    let mut progress = |_: &str| {
        told.fetch_add(1, Ordering::Relaxed);
    };
    let made = migrate(&options, 1, &mut progress).await.unwrap();
    assert_eq!(made, MigrationReport { from: 0, to: SCHEMA_VERSION });
    assert!(told.load(Ordering::Relaxed) > 10, "each table is told");
    let again = migrate(&options, 2, &mut |_| {}).await.unwrap();
    assert_eq!(again, MigrationReport { from: SCHEMA_VERSION, to: SCHEMA_VERSION });
    ScyllaStore::open(&options).await.unwrap();
}

#[tokio::test]
async fn newer_tables_are_refused_and_unchanged() {
    let options = options("later".to_owned());
    migrate(&options, 1, &mut |_| {}).await.unwrap();
    let newer = "UPDATE later.schema_version SET version = 99 WHERE slot = 0 IF EXISTS";
    session(&options).await.query_unpaged(newer, ()).await.unwrap();
    let newer = StoreError::NewerSchema { found: 99, known: SCHEMA_VERSION };
    assert_eq!(ScyllaStore::open(&options).await.unwrap_err(), newer);
    assert_eq!(migrate(&options, 2, &mut |_| {}).await.unwrap_err(), newer);
}

#[tokio::test]
async fn a_running_migration_locks_out_others() {
    let options = options("locked".to_owned());
    let session = session(&options).await;
    for statement in [
        "CREATE KEYSPACE locked WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
        "CREATE TABLE locked.schema_lock (slot int PRIMARY KEY, holder blob)",
        "INSERT INTO locked.schema_lock (slot, holder) VALUES (0, 0x77) IF NOT EXISTS",
    ] {
        session.query_unpaged(statement, ()).await.unwrap();
    }
    let error = migrate(&options, 1, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, StoreError::InUse(_)), "{error}");
    session.query_unpaged("DELETE FROM locked.schema_lock WHERE slot = 0 IF EXISTS", ()).await.unwrap();
    migrate(&options, 1, &mut |_| {}).await.unwrap();
    let left = session.query_unpaged("SELECT holder FROM locked.schema_lock", ()).await.unwrap();
    assert_eq!(left.into_rows_result().unwrap().rows_num(), 0, "the lock is given back");
}

#[tokio::test]
async fn a_migration_survives_lost_responses_to_its_lock() {
    let database = Database::take().await;
    for unheard in
        ["INSERT INTO unheard.schema_lock", "UPDATE unheard.schema_lock", "UPDATE unheard.schema_version"]
    {
        let rule = Rule::new(Fault::LoseAnswer).of(&[Request::Query]).containing(unheard);
        database.proxy.inject(rule);
    }
    database.store("unheard").await;
    assert_eq!(database.proxy.counts().answers_lost, 3);
}

#[tokio::test]
async fn a_migration_survives_broken_connections_and_an_outage_while_it_changes_tables() {
    const OUTAGE: Duration = Duration::from_secs(8);
    let database = Database::take().await;
    for (fault, statement) in [
        (Fault::LoseRequest, "CREATE TABLE IF NOT EXISTS broken.room_log"),
        (Fault::LoseAnswer, "CREATE TABLE IF NOT EXISTS broken.document"),
        (Fault::LoseAnswer, "ALTER TABLE broken.room ADD avatar"),
    ] {
        database.proxy.inject(Rule::new(fault).of(&[Request::Query]).containing(statement));
    }
    let outage = async {
        while database.proxy.counts().requests_lost == 0 {
            sleep(Duration::from_millis(10)).await;
        }
        database.proxy.refuse();
        database.proxy.cut();
        sleep(OUTAGE).await;
        database.proxy.accept();
    };
    let (_, outage) = tokio::join!(database.store("broken"), timeout(Duration::from_secs(120), outage));
    outage.expect("the proxy has lost a request");
    let counts = database.proxy.counts();
    assert_eq!((counts.requests_lost, counts.answers_lost), (1, 2));
}

#[tokio::test]
async fn two_migrations_at_once_make_one() {
    let options = options("at_once".to_owned());
    let (mut quiet, mut silent) = (|_: &str| {}, |_: &str| {});
    let (one, other) = tokio::join!(migrate(&options, 1, &mut quiet), migrate(&options, 2, &mut silent));
    for outcome in [&one, &other] {
        assert!(matches!(outcome, Ok(_) | Err(StoreError::InUse(_))), "{outcome:?}");
    }
    assert!(one.is_ok() || other.is_ok());
    ScyllaStore::open(&options).await.unwrap();
}

#[tokio::test]
async fn an_unreachable_database_is_reported_with_its_address() {
    let options =
        ScyllaOptions { contact_points: vec!["127.0.0.1:1".to_owned()], ..ScyllaOptions::default() };
    let error = ScyllaStore::open(&options).await.unwrap_err();
    assert!(
        matches!(error, StoreError::Unavailable(_)) && error.to_string().contains("127.0.0.1:1"),
        "{error}"
    );
}
