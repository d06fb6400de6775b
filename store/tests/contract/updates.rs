//! Finalisation, and the record of conversions.

use std::sync::Arc;

use rookery_store::{
    RoomLog, Store, StoreError, Updates,
    drivers::{
        memory::MemoryStore,
        scylla::{
            MigrationOptions, MigrationReport, PendingUpdate, SCHEMA_VERSION, ScyllaOptions, ScyllaStore,
            UpdateDecision, UpdateOutcome, migrate,
        },
    },
    records::request_writers::request_writer,
    rules::recovery::{copy::copy, restores},
    traits::{
        log::WriterMark,
        members::DerivedUpdates,
        updates::{
            Conversion::{BotList, ErasedNames},
            Release::{V0_4, V0_5},
        },
    },
};

use crate::support::{
    ROOM, TAB,
    keyspaces::{Keyspace, session},
};

const PREVIOUS_VERSION: u32 = SCHEMA_VERSION - 1;

pub(super) async fn copied_and_restored_data_gets_the_conversions_that_it_lacks(store: Arc<dyn Store>) {
    let converted =
        async || [store.is_converted(BotList).await.unwrap(), store.is_converted(ErasedNames).await.unwrap()];
    store.set_converted(BotList, true).await.unwrap();
    assert_eq!(converted().await, [true, false]);
    copy(&MemoryStore::new(), &*store, 0, &mut ()).await.unwrap();
    assert_eq!(converted().await, [false, false]);
    store.set_converted(ErasedNames, true).await.unwrap();
    restores::expire_sessions(&*store, 0).await.unwrap();
    assert_eq!(converted().await, [false, false]);
}

async fn set_version(options: &ScyllaOptions, version: u32) {
    let set = format!(
        "UPDATE {}.schema_version SET version = {version} WHERE slot = 0 IF EXISTS",
        options.keyspace
    );
    session(options).await.query_unpaged(set, ()).await.unwrap();
}

pub(super) async fn old_releases_are_locked_out_only_while_no_server_runs() {
    let keyspace = Keyspace::take().await;
    let options = keyspace.options();
    let migration = MigrationOptions { lock_out_old_releases: true, ..MigrationOptions::default() };
    let locking = ScyllaOptions { migration, ..options.clone() };
    let (server, session) = (ScyllaStore::open(options).await.unwrap(), session(options).await);
    let run = async |statement: &str| {
        session.query_unpaged(statement.replace("{}", &options.keyspace), ()).await.unwrap()
    };
    // An update from 0.2.0 that a vanished server blocks.
    set_version(options, 1).await;
    run(r#"UPDATE {}.schema_version SET pending_update =
        '{"is_held":true,"old_servers":{"a":{"generation":1,"has_stopped":false}},"old_renewals":0}' WHERE slot = 0 IF EXISTS"#)
    .await;
    assert_eq!(migrate(options, 1, &mut |_| {}).await, Err(StoreError::OutdatedKeyspace));

    let renew = async || assert_eq!(server.acquire_lease(1, None).await, Ok(true));
    renew().await;
    let refused = tokio::select! {
        refused = async { migrate(&locking, 1, &mut |_| {}).await } => refused,
        never = async { loop { renew().await } } => never,
    };
    assert!(matches!(refused, Err(StoreError::InUse(_))), "{refused:?}");
    assert_eq!(ScyllaStore::open(options).await.err(), Some(StoreError::OutdatedKeyspace));

    run("DELETE FROM {}.schema_lock WHERE slot = 1 IF EXISTS").await;
    assert_eq!(
        migrate(&locking, 1, &mut |_| {}).await,
        Ok(MigrationReport { from: 1, to: PREVIOUS_VERSION })
    );
    let store = ScyllaStore::open(options).await.unwrap();
    let next_update = store.change_update(|_| UpdateDecision::Wait).await;
    assert_eq!(next_update, Ok(UpdateOutcome::Pending(PendingUpdate::default())));
    store.change_update(|_| UpdateDecision::Finalise).await.unwrap();
}

pub(super) async fn only_finalisation_raises_the_schema_version() {
    let keyspace = Keyspace::take().await;
    let (options, open) = (keyspace.options(), async || ScyllaStore::open(keyspace.options()).await.unwrap());
    assert_eq!(open().await.is_finalised(V0_5).await, Ok(true), "a new keyspace");
    set_version(options, PREVIOUS_VERSION).await;
    assert_eq!(
        migrate(options, 1, &mut |_| {}).await,
        Ok(MigrationReport { from: PREVIOUS_VERSION, to: PREVIOUS_VERSION })
    );

    let (one, other) = (open().await, open().await);
    let reads = one.stats().reads;
    assert_eq!((one.is_finalised(V0_4).await, one.stats().reads), (Ok(true), reads));
    assert_eq!(one.is_finalised(V0_5).await, Ok(false));
    let held = PendingUpdate { is_held: true, old_renewals: 1, ..PendingUpdate::default() };
    let hold = |update: &mut PendingUpdate| {
        update.is_held = true;
        UpdateDecision::Wait
    };
    one.change_update(hold).await.unwrap();
    // Only the renewal of the previous release counts.
    let renew = format!(
        "UPDATE {}.schema_lock USING TTL 60 SET holder = 0x{:032x}, version = {PREVIOUS_VERSION} WHERE slot = 1 IF EXISTS",
        options.keyspace, 1
    );
    assert_eq!(one.acquire_lease(1, None).await, Ok(true));
    session(options).await.query_unpaged(renew, ()).await.unwrap();
    for store in [&other, &one] {
        assert_eq!(store.acquire_lease(1, None).await, Ok(true));
    }
    assert_eq!(other.change_update(|_| UpdateDecision::Wait).await, Ok(UpdateOutcome::Pending(held)));
    assert!(matches!(copy(&MemoryStore::new(), &other, 0, &mut ()).await, Err(StoreError::NotFinalised(_))));

    assert_eq!(one.change_update(|_| UpdateDecision::Finalise).await, Ok(UpdateOutcome::FinalisedNow));
    assert_eq!(other.change_update(hold).await, Ok(UpdateOutcome::FinalisedBefore), "it is too late to hold");
    let reads = other.stats().reads;
    assert_eq!((other.is_finalised(V0_5).await, other.stats().reads), (Ok(true), reads));
    assert_eq!(
        migrate(options, 1, &mut |_| {}).await,
        Ok(MigrationReport { from: SCHEMA_VERSION, to: SCHEMA_VERSION })
    );
}

pub(super) async fn marks_of_requests_get_a_time_to_live() {
    let keyspace = Keyspace::take().await;
    let (options, writers) = (keyspace.options(), [TAB, request_writer(1)]);
    let marks = writers.map(|writer| WriterMark { writer, n: 1, seq: 1 }).into();
    let store = ScyllaStore::open(options).await.unwrap();
    store.put_derived(ROOM, &DerivedUpdates { marks, ..DerivedUpdates::default() }).await.unwrap();
    let session = session(options).await;
    let query = format!("SELECT TTL(n) FROM {}.writer_mark WHERE room = ? AND writer = ?", options.keyspace);
    for (writer, hours) in writers.into_iter().zip([None, Some(24)]) {
        let found = session.query_unpaged(&*query, (ROOM.to_bytes(), writer.to_bytes())).await.unwrap();
        let (seconds,): (Option<i32>,) = found.into_rows_result().unwrap().single_row().unwrap();
        assert_eq!(seconds.map(|seconds| seconds.unsigned_abs().div_ceil(3_600)), hours);
    }
}
