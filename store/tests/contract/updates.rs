//! Finalisation, and the record of conversions.

use std::sync::Arc;

use async_trait::async_trait;
use protocol::{RoomId, UserId};
use rookery_store::{
    Accounts, RoomLog, Store, StoreError, Updates,
    drivers::{
        memory::MemoryStore,
        scylla::{
            MigrationOptions, MigrationReport, PendingUpdate, ScyllaOptions, ScyllaStore, UpdateDecision,
            UpdateOutcome, migrate,
        },
    },
    records::request_writers::request_writer,
    rules::recovery::{
        copy::{Progress, copy},
        restores,
    },
    traits::{
        log::WriterMark,
        members::DerivedUpdates,
        updates::{
            Conversion::{BotList, ErasedNames},
            Release::{V0_3, V0_4},
        },
    },
};

use crate::support::{
    ALICE, BOB, ROOM, TAB, account,
    keyspaces::{Keyspace, session},
};

pub(super) struct Silent;

#[async_trait]
impl Progress for Silent {
    async fn room(&mut self, _: RoomId, _: u64) {}
}

pub(super) async fn copied_and_restored_data_gets_the_conversions_that_it_lacks(store: Arc<dyn Store>) {
    let converted =
        async || [store.is_converted(BotList).await.unwrap(), store.is_converted(ErasedNames).await.unwrap()];
    store.set_converted(BotList, true).await.unwrap();
    assert_eq!(converted().await, [true, false]);
    copy(&MemoryStore::new(), &*store, 0, &mut Silent).await.unwrap();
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
    assert_eq!(migrate(&locking, 1, &mut |_| {}).await, Ok(MigrationReport { from: 1, to: 2 }));
    let store = ScyllaStore::open(options).await.unwrap();
    let next_update = store.change_update(|_| UpdateDecision::Wait).await;
    assert_eq!(next_update, Ok(UpdateOutcome::Pending(PendingUpdate::default())));
    store.change_update(|_| UpdateDecision::Finalise).await.unwrap();
}

pub(super) async fn only_finalisation_raises_the_schema_version() {
    let keyspace = Keyspace::take().await;
    let (options, open) = (keyspace.options(), async || ScyllaStore::open(keyspace.options()).await.unwrap());
    assert_eq!(open().await.is_finalised(V0_4).await, Ok(true), "a new keyspace");
    set_version(options, 2).await;
    assert_eq!(migrate(options, 1, &mut |_| {}).await, Ok(MigrationReport { from: 2, to: 2 }));

    let (one, other) = (open().await, open().await);
    let reads = one.stats().reads;
    assert_eq!((one.is_finalised(V0_3).await, one.stats().reads), (Ok(true), reads));
    assert_eq!(one.is_finalised(V0_4).await, Ok(false));
    let held = PendingUpdate { is_held: true, old_renewals: 1, ..PendingUpdate::default() };
    let hold = |update: &mut PendingUpdate| {
        update.is_held = true;
        UpdateDecision::Wait
    };
    one.change_update(hold).await.unwrap();
    // Only the renewal in the manner of 0.3.0 counts.
    let renew = format!(
        "UPDATE {}.schema_lock USING TTL 60 SET holder = 0x{:032x}, version = 2 WHERE slot = 1 IF EXISTS",
        options.keyspace, 1
    );
    assert_eq!(one.acquire_lease(1, None).await, Ok(true));
    session(options).await.query_unpaged(renew, ()).await.unwrap();
    for store in [&other, &one] {
        assert_eq!(store.acquire_lease(1, None).await, Ok(true));
    }
    assert_eq!(other.change_update(|_| UpdateDecision::Wait).await, Ok(UpdateOutcome::Pending(held)));
    assert!(matches!(
        copy(&MemoryStore::new(), &other, 0, &mut Silent).await,
        Err(StoreError::NotFinalised(_))
    ));

    assert_eq!(one.change_update(|_| UpdateDecision::Finalise).await, Ok(UpdateOutcome::FinalisedNow));
    assert_eq!(other.change_update(hold).await, Ok(UpdateOutcome::FinalisedBefore), "it is too late to hold");
    let reads = other.stats().reads;
    assert_eq!((other.is_finalised(V0_4).await, other.stats().reads), (Ok(true), reads));
    assert_eq!(migrate(options, 1, &mut |_| {}).await, Ok(MigrationReport { from: 3, to: 3 }));
}

pub(super) async fn a_listing_of_accounts_continues_across_finalisation() {
    let keyspace = Keyspace::take().await;
    set_version(keyspace.options(), 2).await;
    let store = ScyllaStore::open(keyspace.options()).await.unwrap();
    for (user, name) in [(ALICE, "alice"), (BOB, "bob")] {
        store.create_user(&account(user, name)).await.unwrap();
    }
    let first = store.all_users(None, 1).await.unwrap();
    let cursor = first.next.unwrap();
    assert!(cursor.parse::<UserId>().is_err(), "0.3.0 would take an id for a paging state");
    store.change_update(|_| UpdateDecision::Finalise).await.unwrap();
    let rest = store.all_users(Some(&cursor), 9).await.unwrap().items;
    assert_eq!([first.items, rest].concat(), store.all_users(None, 9).await.unwrap().items);
}

pub(super) async fn marks_of_requests_get_a_time_to_live_after_finalisation() {
    let keyspace = Keyspace::take().await;
    let (options, writers) = (keyspace.options(), [TAB, request_writer(1)]);
    let session = session(options).await;
    let query = format!("SELECT TTL(n) FROM {}.writer_mark WHERE room = ? AND writer = ?", options.keyspace);
    for (version, hours) in [(2, [None, None]), (3, [None, Some(24)])] {
        set_version(options, version).await;
        let marks = writers.map(|writer| WriterMark { writer, n: 1, seq: version.into() }).into();
        let store = ScyllaStore::open(options).await.unwrap();
        store.put_derived(ROOM, &DerivedUpdates { marks, ..DerivedUpdates::default() }).await.unwrap();
        for (writer, hours) in writers.into_iter().zip(hours) {
            let found = session.query_unpaged(&*query, (ROOM.to_bytes(), writer.to_bytes())).await.unwrap();
            let (seconds,): (Option<i32>,) = found.into_rows_result().unwrap().single_row().unwrap();
            assert_eq!(seconds.map(|seconds| seconds.unsigned_abs().div_ceil(3_600)), hours);
        }
    }
}
