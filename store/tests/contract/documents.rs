//! Documents, as records.

use std::sync::Arc;

use futures_util::future::join_all;
use protocol::{RoomId, UserId, WriterId};
use rookery_store::{
    Store,
    drivers::memory::MemoryStore,
    rules::programs::{
        bots::{ListedBot, OwnedBot, Position},
        integrations::{PreviewPicture, RecordId},
    },
    traits::{
        documents::{DocumentKey, Lifetime, MAX_DOCUMENTS, Record, Records},
        kinds::SLOTS,
    },
};

use crate::support::{ALICE, BOB};

fn position(user: UserId, room: u128, after: u64) -> Position {
    Position { user, room: RoomId::from_u128(room), after, seed: WriterId::from_u128(7) }
}

pub(crate) async fn records_are_listed_by_parent_and_deleted(store: Arc<dyn Store>) {
    let positions = Records::<Position>::new(&*store);
    let (last, first) = (position(ALICE, u128::MAX, 1), position(ALICE, 1, 2));
    for record in [&last, &first, &position(BOB, 1, 3)] {
        assert!(positions.create(record).await.unwrap());
    }
    assert!(!positions.create(&position(ALICE, 1, 9)).await.unwrap());
    assert_eq!(positions.list(ALICE.as_u128()).await.unwrap(), [first.clone(), last.clone()]);
    for (ids, limit) in [((1, u128::MAX), 1), ((1, 1), 2)] {
        let found = store.document_range(Position::KIND.name, ALICE.as_u128(), ids, limit).await.unwrap();
        assert!(matches!(found[..], [(1, _)]), "{found:?}");
    }
    assert_eq!(Records::<OwnedBot>::new(&*store).list(ALICE.as_u128()).await.unwrap(), []);
    assert!(positions.delete(first.key()).await.unwrap());
    assert!(!positions.delete(first.key()).await.unwrap());
    assert_eq!(positions.get(first.key()).await.unwrap(), None);
    assert_eq!(positions.change(first.key(), |old| old).await.unwrap(), None);

    let pictures = Records::<PreviewPicture>::new(&*store);
    let lifetime = Lifetime { from: 1_000, until: 3_600_000 };
    let picture = PreviewPicture { id: RecordId::from_u128(1), webp: "A".repeat(140_000), lifetime };
    assert!(pictures.create(&picture).await.unwrap());
    store.delete_expired(lifetime.until - 1).await.unwrap();
    assert_eq!(pictures.get(picture.key()).await.unwrap(), Some(picture));
    store.delete_expired(lifetime.until).await.unwrap();
    assert_eq!(positions.list(ALICE.as_u128()).await.unwrap(), [last], "only what has a lifetime expires");
}

pub(crate) async fn the_records_of_all_slots_are_listed_by_key(store: Arc<dyn Store>) {
    let records = Records::<ListedBot>::new(&*store);
    assert_eq!(records.list_slots().await.unwrap(), []);
    let bots = [SLOTS, 3, SLOTS + 3, SLOTS - 1].map(|id| ListedBot { bot: UserId::from_u128(id) });
    for bot in bots.iter().rev() {
        assert!(records.create(bot).await.unwrap());
    }
    assert!(Records::new(&*store).create(&position(UserId::from_u128(3), 1, 1)).await.unwrap());
    assert_eq!(records.list_slots().await.unwrap(), bots);
}

/// Only in memory, because the other stores would take too long to write so many.
#[tokio::test]
async fn a_slot_with_more_than_a_page_is_listed_whole() {
    let store = MemoryStore::new();
    let records = Records::<ListedBot>::new(&store);
    let bot = |number| ListedBot { bot: UserId::from_u128(number * SLOTS) };
    let bots = Vec::from_iter((0..=MAX_DOCUMENTS as u128).map(bot));
    for bot in &bots {
        assert!(records.create(bot).await.unwrap());
    }
    assert_eq!(records.list_all(0).await.unwrap(), bots);
    assert_eq!(records.list_slots().await.unwrap(), bots);
}

pub(crate) async fn no_concurrent_change_of_a_record_is_lost(store: Arc<dyn Store>) {
    let (positions, key) = (Records::<Position>::new(&*store), position(ALICE, 1, 0).key());
    let count = |old: Option<Position>| Some(position(ALICE, 1, old.map_or(0, |old| old.after) + 1));
    let changes = join_all([(); 4].map(|()| positions.change(key, count))).await;
    // Under contention, a CQL database may not know the outcome.
    let succeeded = changes.iter().filter(|change| change.is_ok()).count() as u64;
    let counted = positions.get(key).await.unwrap().unwrap().after;
    assert!(succeeded > 0 && counted >= succeeded, "{counted} after {changes:?}");
}

pub(crate) async fn a_document_holds_the_largest_commit(store: Arc<dyn Store>) {
    let (key, large) = (DocumentKey { kind: "commit", parent: 1, id: 1 }, "x".repeat(2_200_000));
    assert!(store.replace_document(key, None, &large, None).await.unwrap());
    assert!(store.documents("commit", 1, 0).await.unwrap() == [(1, large)]);
}

pub(super) async fn a_late_deletion_spares_the_next_document_with_its_key(store: Arc<dyn Store>) {
    let key = rookery_store::traits::documents::DocumentKey { kind: "job", parent: 1, id: 1 };
    assert_eq!(store.replace_document(key, None, "1", None).await, Ok(true));
    assert_eq!(store.delete_unchanged_document(key, "1").await, Ok(true));
    assert_eq!(store.replace_document(key, None, "2", None).await, Ok(true));
    assert_eq!(store.delete_unchanged_document(key, "1").await, Ok(false));
    assert_eq!(store.document(key).await.unwrap().as_deref(), Some("2"));
}
