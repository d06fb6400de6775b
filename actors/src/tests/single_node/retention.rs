//! Old entries are removed while the room is used.

use protocol::{Seq, client::HistoryFrom, server::Gap};
use store::{
    Members, RoomLog,
    rules::removal::retention::RetentionPolicy,
    traits::log::{BUCKET_ROWS, RetentionState},
};

use super::*;

/// The first two entries create the room and add its owner.
const MADE: u64 = 2;

fn newest(entries: u64) -> ActorSettings {
    let retention = RetentionPolicy { max_entries: Some(entries), max_age_days: None };
    ActorSettings { retention, ..ActorSettings::default() }
}

impl TestNode {
    /// Sends messages until the log has `upto` entries.
    async fn send_until(&self, from: Seq, upto: Seq) {
        for seq in from..=upto {
            assert_eq!(self.post(seq - MADE, "words").await, Ok(seq));
        }
    }

    async fn until_kept(&self, wanted: RetentionState) {
        let wait = async {
            while self.store.retention_state(ROOM).await != Ok(wanted) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), wait).await.expect("it comes true");
    }

    fn open_after(&self, session: &Session, after: Seq) {
        self.actors.rooms.open(open(session, Some(after))).unwrap();
    }

    async fn fail(&self) {
        let room = self.actors.rooms.context.rooms.get(ROOM).unwrap();
        let before = room.actor.get_id();
        room.actor.cast(RoomMessage::Panic).unwrap();
        until(|| self.actors.rooms.context.rooms.get(ROOM).is_none_or(|room| room.actor.get_id() != before))
            .await;
    }
}

#[tokio::test]
async fn a_full_bucket_is_removed_after_the_next_one_began_and_clients_get_a_gap() {
    let node = TestNode::room(newest(1), Durability::Durable).await;
    let (_, listener) = node.listener(ANN, 1).await;
    node.send_until(MADE + 1, BUCKET_ROWS).await;
    assert_eq!(
        node.store.retention_state(ROOM).await,
        Ok(RetentionState::default()),
        "the newest bucket stays"
    );
    node.send_until(BUCKET_ROWS + 1, BUCKET_ROWS + 5).await;
    node.until_kept(RetentionState { oldest: 1, emptied: 1, expired: 0 }).await;
    let first = BUCKET_ROWS + 1;
    let retained = node.actors.rooms.retain(ROOM).await.unwrap();
    assert_eq!((retained.first, retained.removed), (first, 0), "there is nothing more to do");

    // The memory of room and audience reached further back.
    let (late, heard) = session(ANN, 2);
    node.open_after(&late, BUCKET_ROWS - 3);
    until(|| heard.has(|frame| matches!(frame, ServerFrame::Entries(_)))).await;
    let gap = Gap { room: ROOM, after: BUCKET_ROWS - 3, upto: BUCKET_ROWS };
    assert!(heard.has(|frame| *frame == ServerFrame::Gap(gap)));
    let begins = |frame: &ServerFrame| matches!(frame, ServerFrame::Entries(entries) if entries.entries[0].seq == first);
    assert!(heard.has(begins));

    let page = node.actors.rooms.page(ANN, ROOM, Some(HistoryFrom::After(0)), 10).await.unwrap();
    assert_eq!((page.first, page.entries[0].seq, page.entries.len()), (first, first, 5));
    let to_gone =
        NewEntry { kind: Kind::Reply, target: Some(9), ..draft(ANN, BUCKET_ROWS + 6 - MADE, "to whom?") };
    let refused = node.actors.rooms.post(ROOM, to_gone).await;
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(ErrorCode::NotFound));
    node.send_until(BUCKET_ROWS + 6, BUCKET_ROWS + 6).await;
    until(|| listener.texts().len() as u64 == BUCKET_ROWS + 6 - MADE).await;
}

#[tokio::test]
async fn a_retention_run_continues_after_the_actor_has_failed() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    node.send_until(MADE + 1, BUCKET_ROWS + 5).await;
    assert_eq!(node.store.retention_state(ROOM).await, Ok(RetentionState::default()), "off by default");
    node.store.set_oldest_bucket(ROOM, 1).await.unwrap();
    node.fail().await;
    node.send_until(BUCKET_ROWS + 6, BUCKET_ROWS + 6).await;
    node.until_kept(RetentionState { oldest: 1, emptied: 1, expired: 0 }).await;
    let page = node.actors.rooms.page(ANN, ROOM, Some(HistoryFrom::After(0)), 10).await.unwrap();
    assert_eq!((page.first, page.entries.len()), (BUCKET_ROWS + 1, 6), "nothing above it is lost");
}

#[tokio::test]
async fn a_rooms_own_policy_applies_and_repeats_of_removed_sends_are_recognised() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    node.send_until(MADE + 1, BUCKET_ROWS + 5).await;
    let own = RetentionPolicy { max_entries: Some(1), max_age_days: None };
    node.store.set_retention_policy(ROOM, Some(own)).await.unwrap();
    let retained = node.actors.rooms.retain(ROOM).await.unwrap();
    assert_eq!((retained.first, retained.removed), (BUCKET_ROWS + 1, BUCKET_ROWS));
    node.fail().await;
    assert_eq!(node.post(1, "words").await, Err(ErrorCode::Stored), "a repeat of what is gone");
    node.send_until(BUCKET_ROWS + 6, BUCKET_ROWS + 6).await;
}

#[tokio::test]
async fn retention_of_an_unknown_room_is_refused() {
    let node = TestNode::with(newest(1)).await;
    let refused = node.actors.rooms.retain(ROOM).await;
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(ErrorCode::NotFound));
}
