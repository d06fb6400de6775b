//! Erasure removes all content of a user, permanently, and nothing else.

use std::sync::Arc;

use protocol::{Body, Kind, Seq, entry::Mask};
use rookery_store::{
    Store, StoreError,
    rules::{
        owner::Ownership,
        reading::reader,
        removal::erasure::{EraseError, Erased, run},
    },
    traits::{
        log::{BUCKET_ROWS, Row},
        members::{DerivedUpdates, MemberRecord, RoomRecord},
    },
};
use rookery_test_support::Random;

use crate::{
    contract::{
        check::{all_rows, checked_rows},
        faults::Faulty,
    },
    support::{ALICE, BOB, ROOM, batch, claimed, committed, fill, message, record},
};

/// Two messages of Bob's, and between them Alice's membership entry and message.
async fn said(store: &dyn Store) -> (Box<Ownership>, Vec<Row>) {
    let mut random = Random(41);
    let owner = claimed(store, ROOM, &mut random).await.ownership;
    let of = |seq, n| message(seq, owner.epoch(), n);
    let rows = vec![
        Row { from: BOB, ..of(1, 1) },
        of(2, 2),
        Row { kind: Kind::Membership, ..of(3, 3) },
        Row { from: BOB, ..of(4, 4) },
    ];
    let owner = committed(owner.append(store, batch(rows, &mut random)).await);
    (owner, self::rows(store).await)
}

async fn rows(store: &dyn Store) -> Vec<Row> {
    store.rows_after(ROOM, 0, 99, 99).await.unwrap()
}

pub(crate) async fn rows_are_erased_together_if_they_are_what_they_were(store: Arc<dyn Store>) {
    let (_, before) = said(&*store).await;
    let header = store.bucket_header(ROOM, 0).await.unwrap();
    let other = Row { body: Some(Body::text("never said").unwrap()), ..before[3].clone() };
    assert_eq!(store.erase(ROOM, &[before[0].clone(), other]).await, Ok(false), "one is another");
    assert_eq!(rows(&*store).await, before, "so none was erased");

    let both = [before[0].clone(), before[3].clone()];
    assert_eq!(store.erase(ROOM, &both).await, Ok(true));
    let after = rows(&*store).await;
    assert_eq!(after, [before[0].erased(), before[1].clone(), before[2].clone(), before[3].erased()]);
    assert!(after[0].checksum() != before[0].checksum(), "an erased row has a checksum of its own");
    assert_eq!(store.erase(ROOM, &both).await, Ok(false), "once");
    assert_eq!(store.bucket_header(ROOM, 0).await.unwrap(), header, "the bucket knows nothing of it");
    assert_eq!(reader::to_entry(&after[0], None).masked, Some(Mask::Erased));
}

pub(crate) async fn readers_see_no_rows_from_before_a_change(store: Arc<dyn Store>) {
    let mut random = Random(44);
    let owner = claimed(&*store, ROOM, &mut random).await.ownership;
    let head = fill(&*store, owner, BUCKET_ROWS + 300, &mut random).await.head();
    let check = async || {
        for after in [0, 1, 64, 100, BUCKET_ROWS - 70, head - 64, head] {
            for (upto, limit) in [(head, 1), (head, 200), (head, 1_000), (head - 1, 200), (after + 65, 64)] {
                let stored = store.rows_after(ROOM, after, upto, limit).await.unwrap();
                let read = store.committed_rows_after(ROOM, after, upto, limit).await.unwrap();
                assert_eq!(*read, stored, "{limit} after {after} up to {upto}");
            }
        }
    };
    check().await;
    let rows = store.rows_after(ROOM, 99, 110, 10).await.unwrap();
    assert_eq!(store.erase(ROOM, &rows).await, Ok(true));
    check().await;
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    check().await;
}

pub(crate) async fn a_room_entry_gets_another_body_if_it_is_what_it_was(store: Arc<dyn Store>) {
    let mut random = Random(43);
    let owner = claimed(&*store, ROOM, &mut random).await.ownership;
    let new = vec![Row { kind: Kind::Room, ..message(1, owner.epoch(), 1) }, message(2, owner.epoch(), 2)];
    committed(owner.append(&*store, batch(new, &mut random)).await);
    let before = store.committed_rows_after(ROOM, 0, 2, 10).await.unwrap();
    let body = Body::text("another name").unwrap();
    assert!(matches!(store.replace_body(ROOM, &before[1], &body).await, Err(StoreError::Invalid(_))));
    assert_eq!(store.replace_body(ROOM, &before[0], &body).await, Ok(true));
    assert_eq!(store.replace_body(ROOM, &before[0], &Body::empty()).await, Ok(false), "once");
    let expected = [Row { body: Some(body), ..before[0].clone() }, before[1].clone()];
    assert_eq!(*store.committed_rows_after(ROOM, 0, 2, 10).await.unwrap(), expected);
}

pub(crate) async fn what_may_not_be_erased_is_refused(store: Arc<dyn Store>) {
    let (owner, before) = said(&*store).await;
    let refused =
        async |rows: Vec<Row>| matches!(store.erase(ROOM, &rows).await, Err(StoreError::Invalid(_)));
    assert!(refused(Vec::new()).await);
    assert!(refused(vec![before[2].clone()]).await, "rosters are folded from it");
    assert!(refused(vec![before[0].erased()]).await);
    assert!(refused(vec![before[3].clone(), before[0].clone()]).await, "out of order");
    assert!(
        refused(vec![before[3].clone(), message(BUCKET_ROWS + 1, owner.epoch(), 5)]).await,
        "two buckets"
    );
    assert_eq!(rows(&*store).await, before);
}

pub(crate) async fn a_row_that_is_gone_does_not_come_back_by_its_erasure(store: Arc<dyn Store>) {
    let mut random = Random(42);
    let owner = claimed(&*store, ROOM, &mut random).await.ownership;
    fill(&*store, owner, BUCKET_ROWS + 5, &mut random).await;
    let old = store.rows_after(ROOM, 9, 11, 2).await.unwrap();
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    // The real time, because databases that compare timestamps must delete the rows too.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    store.empty_bucket(ROOM, 0, u64::try_from(now).unwrap()).await.unwrap();
    assert_eq!(store.erase(ROOM, &old).await, Ok(false));
    assert_eq!(all_rows(&*store, ROOM).await.len(), 5);
}

pub(crate) async fn a_run_erases_all_that_somebody_has_said_and_no_more(store: Arc<dyn Store>) {
    let mut random = Random(43);
    let (owner, _) = said(&*store).await;
    // Alice's messages fill the first bucket.
    let owner = fill(&*store, owner, BUCKET_ROWS + 300, &mut random).await;
    let (head, epoch) = (owner.head(), owner.epoch());
    let count = head - 3;
    assert_eq!(run(&*store, ROOM, epoch, ALICE, 0, head).await, Ok(Erased { erased: count, already: 0 }));
    assert_eq!(run(&*store, ROOM, epoch, ALICE, 0, head).await, Ok(Erased { erased: 0, already: count }));
    let rows = checked_rows(&*store, ROOM).await;
    let full: Vec<Seq> = rows.iter().filter(|row| row.body.is_some()).map(|row| row.seq).collect();
    assert_eq!(full, [1, 3, 4], "Bob's, and what rosters are folded from");
    let after = run(&*store, ROOM, epoch, BOB, 1, 3).await;
    assert_eq!(after, Ok(Erased::default()), "outside of the range");
    fill(&*store, owner, 3, &mut random).await;
    let found = claimed(&*store, ROOM, &mut random).await;
    assert_eq!(found.rows.iter().filter(|row| row.body.is_some()).count(), 3, "a claim reads erased rows");
}

pub(crate) async fn a_run_of_an_owner_that_was_replaced_fails(store: Arc<dyn Store>) {
    let (owner, before) = said(&*store).await;
    let new = claimed(&*store, ROOM, &mut Random(44)).await.ownership;
    assert_eq!(run(&*store, ROOM, owner.epoch(), BOB, 0, 4).await, Err(EraseError::Fenced));
    assert_eq!(rows(&*store).await[0], before[0].erased(), "what it did is what was asked for");
    let again = run(&*store, ROOM, new.epoch(), BOB, 0, 4).await;
    assert_eq!(again, Ok(Erased { erased: 0, already: 2 }));
}

pub(crate) async fn appends_and_erasures_do_not_hinder_each_other(store: Arc<dyn Store>) {
    let mut random = Random(45);
    let (owner, _) = said(&*store).await;
    let epoch = owner.epoch();
    let (owner, erased) =
        tokio::join!(fill(&*store, owner, 600, &mut random), run(&*store, ROOM, epoch, BOB, 0, 4));
    assert_eq!((owner.head(), erased), (604, Ok(Erased { erased: 2, already: 0 })));
    assert_eq!(checked_rows(&*store, ROOM).await.iter().filter(|row| row.body.is_none()).count(), 2);
}

/// Responses are lost before and after the effect. A failed run is repeated, as an operator would do.
pub(crate) async fn a_run_over_a_faulty_log_is_repeated_until_it_is_through(store: Arc<dyn Store>) {
    let mut random = Random(46);
    let (owner, _) = said(&*store).await;
    let owner = fill(&*store, owner, 700, &mut random).await;
    let faulty = Faulty::new(store.clone(), 47);
    let mut tries = 0;
    while run(&faulty, ROOM, owner.epoch(), ALICE, 0, owner.head()).await.is_err() {
        tries += 1;
        assert!(tries < 50, "it comes through");
    }
    let rows = checked_rows(&*store, ROOM).await;
    assert!(rows.iter().all(|row| row.body.is_none() == row.is_erasable(ALICE)));
}

pub(crate) async fn all_rooms_of_somebody_are_found(store: Arc<dyn Store>) {
    use protocol::RoomId;
    use rookery_store::traits::members::MemberState::{Banned, Invited, Joined, Kicked, Left};
    let rooms: Vec<RoomId> = (1..=5).map(RoomId::from_u128).collect();
    for (room, state) in rooms.iter().zip([Joined, Left, Kicked, Banned, Invited]) {
        let member = MemberRecord { state, changed_seq: 2, ..MemberRecord::non_member(BOB) };
        let room = RoomRecord { deleted: state == Joined, applied_seq: 2, ..record(*room, "somewhere") };
        let derived =
            DerivedUpdates { members: vec![member], room: Some(room.clone()), ..DerivedUpdates::default() };
        store.put_derived(room.room, &derived).await.unwrap();
    }
    let first = store.rooms_ever_of(BOB, None, 3).await.unwrap();
    let rest = store.rooms_ever_of(BOB, first.next.as_deref(), 3).await.unwrap();
    assert_eq!(([first.items, rest.items].concat(), rest.next), (rooms, None));
    assert!(store.rooms_ever_of(ALICE, None, 3).await.unwrap().items.is_empty());
}
