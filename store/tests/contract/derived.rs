//! What follows from an entry for users: read marks of authors, followers of threads, pins. It is derived again after a crash.

use std::{sync::Arc, time::Duration};

use protocol::{Body, Kind, Seq, UserId, moderation::PINS};
use rookery_store::{
    Store,
    drivers::memory::MemoryStore,
    rules::{
        owner::{HandOver, take_over},
        reading::{
            pins,
            reader::{current_room, room_members_for_owner},
        },
        recovery::copy,
    },
    traits::{
        log::{Append, CasOutcome, MessageCounts, Row},
        marks::count_unread,
        members::{DerivedUpdates, MemberRecord, MemberState},
    },
};
use rookery_test_support::Random;
use serde_json::json;

use crate::support::{ALICE, BOB, ROOM, account, batch, committed, message, owner_of, record};

const CAROL: UserId = UserId::from_u128(0xc3);
const DAVE: UserId = UserId::from_u128(0xd4);
/// The entries of [`talk`].
const LAST: Seq = 6;

/// Alice begins a thread, in which Bob mentions Carol. Dave writes in the room, reacts and pins. `pause` is between entries.
fn talk(pause: u64) -> Vec<Row> {
    let row = |seq, from, kind, target, body| Row {
        from,
        kind,
        target,
        at: seq * pause,
        body: Some(Body::new(&body).unwrap()),
        counts: Some(MessageCounts::default()),
        ..message(seq, 1, seq)
    };
    let reply = json!({ "text": "@carol", "thread": true, "mentions": { "users": [CAROL] } });
    vec![
        row(1, ALICE, Kind::Message, None, json!({ "text": "a question" })),
        row(2, DAVE, Kind::Message, None, json!({ "text": "one" })),
        row(3, BOB, Kind::Reply, Some(1), reply),
        row(4, DAVE, Kind::Message, None, json!({ "text": "two" })),
        row(5, DAVE, Kind::Reaction, Some(1), json!({ "emoji": "x" })),
        row(6, DAVE, Kind::from_name(PINS), None, json!({ "pins": [1], "changed": 1 })),
    ]
}

/// Read marks of Alice, Bob and Dave; the followers of the thread; how far Bob has read it; the position of the pins.
type State = ([Seq; 3], Vec<UserId>, Seq, Seq);

fn complete() -> State {
    ([1, 0, 4], vec![ALICE, BOB, CAROL], 3, 6)
}

async fn state(store: &dyn Store) -> State {
    let mark = async |user| store.read_marks(user, &[ROOM]).await.unwrap()[0];
    (
        [mark(ALICE).await, mark(BOB).await, mark(DAVE).await],
        store.thread_followers(ROOM, 1).await.unwrap(),
        store.thread_of(BOB, ROOM, 1).await.unwrap().read,
        pins::position(store, ROOM).await.unwrap(),
    )
}

/// Leaves the rows in the log and nothing in the tables, as an owner does that crashes after its append.
async fn crash_after(store: &dyn Store, rows: Vec<Row>, marks_upto: Seq) {
    let (epoch, derived) = (owner_of(store, ROOM).await.epoch(), DerivedUpdates::default());
    let append =
        Append { room: ROOM, epoch, expected_last: 0, write_id: 1, marks_upto, member_seq: 0, rows, derived };
    assert!(matches!(store.append(&append).await, Ok(CasOutcome::Applied(_))));
    assert_eq!(state(store).await, State::default());
}

pub(crate) async fn a_reply_in_a_thread_is_acknowledged_with_its_followers(store: Arc<dyn Store>) {
    let owner = owner_of(&*store, ROOM).await;
    committed(owner.append(&*store, batch(talk(1), &mut Random(1))).await);
    assert_eq!(state(&*store).await, complete());
    assert_eq!(store.thread_of(CAROL, ROOM, 1).await.unwrap().following, Some(true));
}

pub(crate) async fn a_message_moves_the_read_mark_of_its_author(store: Arc<dyn Store>) {
    let (mut owner, mut random) = (owner_of(&*store, ROOM).await, Random(1));
    let large = Some(Body::text(&"x".repeat(4_000)).unwrap());
    for row in [message(1, 1, 1), Row { body: large, ..message(2, 1, 2) }, message(3, 1, 3)] {
        owner = committed(owner.append(&*store, batch(vec![row], &mut random)).await);
        // Databases write it after the log.
        for attempt in 0.. {
            if store.read_marks(ALICE, &[ROOM]).await.unwrap() == [owner.head()] {
                break;
            }
            assert!(attempt < 2_000, "message {} stays unread", owner.head());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(store.put_read_mark(ALICE, ROOM, 0).await, Ok(owner.head()));
    }
}

pub(crate) async fn a_claim_derives_what_a_crashed_owner_left_out(store: Arc<dyn Store>) {
    crash_after(&*store, talk(60_000), 0).await;
    owner_of(&*store, ROOM).await;
    assert_eq!(state(&*store).await, complete());
}

pub(crate) async fn so_does_the_next_owner_in_a_handover(store: Arc<dyn Store>) {
    crash_after(&*store, talk(60_000), 0).await;
    let handed = HandOver { room: ROOM, bucket: 0, epoch: 1, last_seq: LAST, marks_upto: 0, member_seq: 0 };
    take_over(&*store, handed, 7).await.unwrap();
    assert_eq!(state(&*store).await, complete());
}

pub(crate) async fn so_does_a_copy(store: Arc<dyn Store>) {
    struct Quiet;
    #[async_trait::async_trait]
    impl copy::Progress for Quiet {
        async fn room(&mut self, _: protocol::RoomId, _: u64) {}
    }
    crash_after(&*store, talk(60_000), 0).await;
    let members = vec![MemberRecord {
        state: MemberState::Joined,
        joined_seq: 1,
        changed_seq: 1,
        ..MemberRecord::non_member(CAROL)
    }];
    let room = DerivedUpdates { room: Some(record(ROOM, "room")), members, ..DerivedUpdates::default() };
    store.put_derived(ROOM, &room).await.unwrap();
    store.create_user(&account(CAROL, "carol")).await.unwrap();
    let target = MemoryStore::new();
    copy::copy(&*store, &target, 0, &mut Quiet).await.unwrap();
    assert_eq!(state(&target).await.1, [CAROL], "the only one with an account");
}

/// Earlier versions recorded the tables as complete before they wrote followers and read marks.
pub(crate) async fn the_last_entries_of_an_earlier_version_are_derived_again(store: Arc<dyn Store>) {
    crash_after(&*store, talk(600), LAST).await;
    owner_of(&*store, ROOM).await;
    let (_, followers, read, pins) = complete();
    assert_eq!(state(&*store).await, ([0, 0, 4], followers, read, pins), "Alice's is three seconds older");
}

pub(crate) async fn deriving_again_undoes_nothing_that_users_have_done(store: Arc<dyn Store>) {
    crash_after(&*store, talk(1), 0).await;
    store.follow_thread(ALICE, ROOM, 1, false, 1_000).await.unwrap();
    store.put_read_mark(DAVE, ROOM, LAST).await.unwrap();
    store.put_thread_mark(BOB, ROOM, 1, 5).await.unwrap();
    owner_of(&*store, ROOM).await;
    store.follow_thread(CAROL, ROOM, 1, false, 1_000).await.unwrap();
    owner_of(&*store, ROOM).await;
    assert_eq!(state(&*store).await, ([1, 0, LAST], vec![BOB], 5, 6));
    assert_eq!(store.thread_of(CAROL, ROOM, 1).await.unwrap().following, Some(false));
}

pub(crate) async fn erased_replies_and_rows_of_the_first_release_move_no_mark(store: Arc<dyn Store>) {
    let mut rows = talk(1);
    rows[0].counts = None;
    rows[2] = rows[2].erased();
    crash_after(&*store, rows, 0).await;
    owner_of(&*store, ROOM).await;
    assert_eq!(state(&*store).await.0, [0, 0, 4]);
}

pub(crate) async fn an_own_last_message_is_read_before_the_room_is_claimed_again(store: Arc<dyn Store>) {
    crash_after(
        &*store,
        vec![Row { counts: Some(MessageCounts { messages: 1, room_mentions: 0 }), ..message(1, 1, 1) }],
        0,
    )
    .await;
    for (user, read, unread) in [(ALICE, 1, 0), (BOB, 0, 1)] {
        let (mark, log) = count_unread(&*store, user, &[(ROOM, 0)]).await.unwrap().remove(0);
        assert_eq!((mark, log.unread().messages), (read, unread));
        assert_eq!(store.read_marks(user, &[ROOM]).await.unwrap(), [read], "it can't go back");
    }
}

pub(crate) async fn pins_that_are_not_recorded_yet_are_found_in_the_log(store: Arc<dyn Store>) {
    crash_after(&*store, talk(1), 0).await;
    pins::find_newer(&*store, ROOM, 0).await.unwrap();
    assert_eq!(pins::read(&*store, ROOM).await.unwrap(), [1]);
}

pub(crate) async fn the_key_of_a_room_is_recovered_from_its_log_and_stored(store: Arc<dyn Store>) {
    let entries = [
        ("room", json!({ "created": true, "visibility": "private" }), None),
        ("membership", json!({ "user": ALICE, "change": "joined" }), None),
        ("commit", json!({ "number": 1, "key": "a", "id": 7 }), Some((1, false))),
        ("membership", json!({ "user": BOB, "change": "invited" }), Some((1, false))),
        ("membership", json!({ "user": BOB, "change": "left" }), Some((1, true))),
        ("commit", json!({ "number": 2, "key": "b", "id": 8, "needs_commit": true }), Some((2, true))),
        ("commit", json!({ "number": 3, "key": "c", "id": 9 }), Some((3, false))),
        ("keys_changed", json!({}), Some((3, true))),
    ];
    let (mut owner, mut random) = (owner_of(&*store, ROOM).await, Random(1));
    for ((kind, body, expected), seq) in entries.into_iter().zip(1..) {
        let row = Row {
            kind: Kind::from_name(kind),
            body: Body::new(&body).ok(),
            ..message(seq, owner.epoch(), 0)
        };
        assert!(!row.is_erasable(ALICE));
        owner = committed(owner.append(&*store, batch(vec![row], &mut random)).await);
        let member_seq = store.bucket_header(ROOM, 0).await.unwrap().unwrap().member_seq;
        let current = current_room(&*store, ROOM).await.unwrap().unwrap();
        let recovered = room_members_for_owner(&*store, ROOM, member_seq).await.unwrap().unwrap();
        assert_eq!(current.encryption, recovered.room.encryption);
        assert_eq!(store.room(ROOM).await.unwrap().as_ref(), Some(&recovered.room));
        assert_eq!(store.members(ROOM, None, None, 9).await.unwrap().items, recovered.members);
        assert_eq!(recovered.room.encryption.map(|key| (key.number, key.needs_commit())), expected, "{seq}");
    }
}
