//! Finalisation, and the record of conversions.

use std::sync::Arc;

use async_trait::async_trait;
use protocol::RoomId;
use rookery_store::{
    Store, StoreError, Updates,
    copy::{Progress, copy},
    memory::MemoryStore,
    restores,
    scylla::{MigrationReport, PendingUpdate, ScyllaStore, UpdateDecision, UpdateOutcome, migrate},
    updates::Conversion::{BotList, ErasedNames},
};

use crate::support::keyspaces::{Keyspace, session};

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

pub(super) async fn only_finalisation_raises_the_schema_version() {
    let keyspace = Keyspace::take().await;
    let (options, open) = (keyspace.options(), async || ScyllaStore::open(keyspace.options()).await.unwrap());
    assert_eq!(open().await.is_finalised().await, Ok(true), "a new keyspace");
    let age = format!("UPDATE {}.schema_version SET version = 1 WHERE slot = 0 IF EXISTS", options.keyspace);
    session(options).await.query_unpaged(age, ()).await.unwrap();
    assert_eq!(migrate(options, 1, &mut |_| {}).await, Ok(MigrationReport { from: 1, to: 1 }));

    let (one, other) = (open().await, open().await);
    let held = PendingUpdate { is_held: true, old_renewals: 1, ..PendingUpdate::default() };
    let hold = |update: &mut PendingUpdate| {
        update.is_held = true;
        UpdateDecision::Wait
    };
    one.change_update(hold).await.unwrap();
    // Only the renewal in the manner of 0.2.0 counts.
    let renew = format!(
        "UPDATE {}.schema_lock USING TTL 60 SET holder = 0x{:032x} WHERE slot = 1 IF EXISTS",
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
    assert_eq!((other.is_finalised().await, other.stats().reads), (Ok(true), reads));
    assert_eq!(migrate(options, 1, &mut |_| {}).await, Ok(MigrationReport { from: 2, to: 2 }));
}
