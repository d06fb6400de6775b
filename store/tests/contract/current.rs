//! Messages as they are now. These logs are written without their index, as released versions write them.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use protocol::{Body, Kind, Seq, current::CurrentMessage, entry::Mask};
use rookery_store::{
    Store,
    rules::{
        notifications::inbox::{self, KEPT_FOR, Reason},
        owner::Ownership,
        reading::{readable::Readable, reader::ReadAs},
    },
    traits::{
        log::{BUCKET_ROWS, Row},
        log_index::{BucketIndex, EditRecord, MAX_EDITS},
        members::{DerivedUpdates, MemberRecord, MemberState},
    },
};
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::support::{ALICE, BOB, ROOM, batch, committed, message, owner_of, record};

/// A public room that Alice writes in.
pub(super) struct Room {
    store: Arc<dyn Store>,
    owner: Option<Box<Ownership>>,
    random: Random,
}

impl Room {
    pub(super) async fn new(store: Arc<dyn Store>) -> Self {
        let member =
            MemberRecord { state: MemberState::Joined, changed_seq: 1, ..MemberRecord::non_member(ALICE) };
        let derived = DerivedUpdates {
            room: Some(record(ROOM, "Den")),
            members: vec![member],
            ..DerivedUpdates::default()
        };
        store.put_derived(ROOM, &derived).await.unwrap();
        Self { owner: Some(owner_of(&*store, ROOM).await), store, random: Random(3) }
    }

    /// Appends so many rows like this one, and returns the last one's number.
    pub(super) async fn append(&mut self, count: u64, like: Row) -> Seq {
        let mut owner = self.owner.take().unwrap();
        let end = owner.head() + count;
        while owner.head() < end {
            let seqs = owner.head() + 1..=end.min(owner.head() + owner.free_rows());
            let rows = seqs.map(|seq| Row { seq, epoch: owner.epoch(), n: seq, ..like.clone() }).collect();
            owner = committed(owner.append(&*self.store, batch(rows, &mut self.random)).await);
        }
        self.owner = Some(owner);
        end
    }

    pub(super) async fn readable(&self) -> Readable<'_> {
        Readable::of(&*self.store, ALICE, ReadAs::Member, ROOM).await.unwrap()
    }

    async fn texts(&self, seqs: &[Seq]) -> Vec<Option<String>> {
        self.readable().await.messages(seqs).await.unwrap().iter().map(CurrentMessage::plain_text).collect()
    }

    async fn last(&self) -> Option<Seq> {
        self.readable().await.last_message().await.unwrap().map(|last| last.entry.seq)
    }
}

pub(super) fn row(kind: Kind, target: Option<Seq>, body: &Value) -> Row {
    Row { kind, target, body: Some(Body::new(body).unwrap()), ..message(1, 1, 1) }
}

pub(super) fn saying(kind: Kind, target: Option<Seq>, text: &str) -> Row {
    row(kind, target, &json!({ "text": text }))
}

pub(crate) async fn a_message_has_its_newest_edit_however_the_log_was_written(store: Arc<dyn Store>) {
    let mut room = Room::new(store).await;
    let text = |text: &str| Some(text.to_owned());
    let other = room.append(2, saying(Kind::Message, None, "sent")).await;
    let first = room.append(1, saying(Kind::Edit, Some(1), "first")).await;
    assert_eq!(room.texts(&[other, 1, first, 1, 0, 99]).await, [text("sent"), text("first")]);

    room.append(BUCKET_ROWS, saying(Kind::Reaction, Some(other), "")).await;
    let second = room.append(1, saying(Kind::Edit, Some(1), "second")).await;
    room.append(1, Row { from: BOB, ..saying(Kind::Edit, Some(1), "not by its author") }).await;
    let head = room.append(100, saying(Kind::Message, None, "later")).await;
    for _from_the_log_and_then_from_the_index in 0..2 {
        assert_eq!(room.texts(&[1, other]).await, [text("second"), text("sent")]);
        let indexed = room.store.bucket_indexes(ROOM, 0).await.unwrap();
        assert_eq!(indexed.iter().map(|index| index.upto).collect::<Vec<_>>(), [BUCKET_ROWS, head]);
    }
    let third = room.append(1, saying(Kind::Edit, Some(1), "behind the index")).await;
    assert_eq!(room.texts(&[1]).await, [text("behind the index")]);
    for edit in [second, third] {
        room.append(1, row(Kind::Deletion, Some(edit), &json!({}))).await;
    }
    assert_eq!(room.texts(&[1]).await, [text("first")]);
    room.append(1, row(Kind::Deletion, Some(1), &json!({}))).await;
    let CurrentMessage { entry, edited_at } = room.readable().await.messages(&[1]).await.unwrap().remove(0);
    assert_eq!((entry.body, entry.masked, edited_at), (None, Some(Mask::Deleted), None));
}

pub(crate) async fn the_last_message_is_found_behind_whatever_follows_it(store: Arc<dyn Store>) {
    let mut room = Room::new(store).await;
    room.append(9, saying(Kind::Reaction, Some(1), "")).await;
    assert_eq!(room.last().await, None);
    let last = room.append(2, saying(Kind::Message, None, "sent")).await;
    assert_eq!(room.last().await, Some(last));
    room.append(BUCKET_ROWS, saying(Kind::Reaction, Some(last), "")).await;
    let reply =
        room.append(3, row(Kind::Reply, Some(last), &json!({ "text": "aside", "thread": true }))).await;
    // Without its body, a reply does not say that it was in a thread.
    let rows = room.store.rows_after(ROOM, reply - 1, reply, 1).await.unwrap();
    assert!(room.store.erase(ROOM, &rows).await.unwrap());
    for _from_the_log_and_then_from_the_index in 0..2 {
        assert_eq!(room.last().await, Some(last));
    }
    let both = json!({ "text": "to all", "thread": true, "also_in_room": true });
    let shown = room.append(1, row(Kind::Reply, Some(last), &both)).await;
    room.append(10, saying(Kind::Edit, Some(last), "edited")).await;
    assert_eq!(room.last().await, Some(shown));
}

pub(crate) async fn the_index_of_a_bucket_only_moves_forward(store: Arc<dyn Store>) {
    // Retention empties only buckets that exist.
    owner_of(&*store, ROOM).await;
    let index = |bucket, upto| BucketIndex { bucket, upto, last_message: upto - 1 };
    let edits = [EditRecord { target: 3, seq: 5 }, EditRecord { target: 4, seq: 6 }];
    for one in [index(0, 90), index(0, 70), index(1, BUCKET_ROWS + 9)] {
        store.put_bucket_index(ROOM, one, &edits).await.unwrap();
    }
    assert_eq!(store.bucket_indexes(ROOM, 0).await.unwrap(), [index(0, 90), index(1, BUCKET_ROWS + 9)]);
    assert_eq!(store.edits(ROOM, &[4, 7]).await.unwrap(), edits[1..]);
    store.set_oldest_bucket(ROOM, 1).await.unwrap();
    store.empty_bucket(ROOM, 0, 9_000).await.unwrap();
    assert_eq!(store.bucket_indexes(ROOM, 0).await.unwrap(), [index(1, BUCKET_ROWS + 9)]);
    assert_eq!(store.edits(ROOM, &[3, 4]).await.unwrap(), []);
}

pub(crate) async fn the_limit_of_edits_applies_to_each_message(store: Arc<dyn Store>) {
    let newest = 2 * BUCKET_ROWS;
    let of_one = (newest - MAX_EDITS as u64..=newest).map(|seq| EditRecord { target: 3, seq });
    let of_others = [4, 150, BUCKET_ROWS + 1].map(|target| EditRecord { target, seq: newest + target });
    let edits: Vec<_> = of_one.chain(of_others).collect();
    store.put_bucket_index(ROOM, BucketIndex { bucket: 0, upto: 9, last_message: 8 }, &edits).await.unwrap();

    let targets: Vec<Seq> = (1..=150).chain([BUCKET_ROWS + 1]).collect();
    let mut found = store.edits(ROOM, &targets).await.unwrap();
    found.sort_unstable();
    assert_eq!(found, edits[1..]);
}

pub(crate) async fn the_inbox_has_answers_to_a_message_for_30_days(store: Arc<dyn Store>) {
    let mut room = Room::new(store).await;
    let question = room.append(1, saying(Kind::Message, None, "Who waters?")).await;
    let by_bob = |at, row: Row| Row { from: BOB, at, ..row };
    let reply = room.append(1, by_bob(1_000, saying(Kind::Reply, Some(question), "I do"))).await;
    room.append(1, by_bob(1_500, saying(Kind::Reply, Some(reply), "not to her"))).await;
    let reaction =
        room.append(1, by_bob(2_000, row(Kind::Reaction, Some(question), &json!({ "emoji": "x" })))).await;
    let read = async |now| {
        let page = inbox::page(&*room.store, ALICE, None, 10, now).await.unwrap();
        page.items.iter().map(|item| (item.reason, item.entry.entry.seq)).collect::<Vec<_>>()
    };
    // A store may write derived tables after the append.
    let began = Instant::now();
    while read(2_000).await != [(Reason::Reaction, reaction), (Reason::Reply, reply)] {
        assert!(began.elapsed() < Duration::from_secs(30), "{:?}", read(2_000).await);
    }
    assert_eq!(read(1_000 + KEPT_FOR).await, [(Reason::Reaction, reaction)]);
}
