//! Erasures while others receive the room.

use protocol::{Entry, entry::Mask, server::Page};
use store::RoomLog;

use super::*;

impl TestNode {
    /// A room with messages of Ann (4, 6) and Bob (5). Ann deletes 6 with 7.
    async fn with_messages() -> Self {
        let node = Self::room(ActorSettings::default(), Durability::Durable).await;
        node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
        assert_eq!(node.post(1, "ann's").await, Ok(4));
        assert_eq!(node.actors.rooms.post(ROOM, draft(BOB, 1, "bob's")).await.unwrap().0, 5);
        assert_eq!(node.post(2, "ann's, deleted").await, Ok(6));
        let deletion = NewEntry { kind: Kind::Deletion, target: Some(6), ..draft(ANN, 3, "why") };
        assert_eq!(node.actors.rooms.post(ROOM, deletion).await.unwrap().0, 7);
        let emptied = async {
            while node.store.rows_after(ROOM, 5, 6, 1).await.unwrap()[0].body.is_some() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(20), emptied).await.expect("what is deleted leaves the log");
        node
    }

    async fn page(&self) -> Page {
        self.actors.rooms.page(BOB, ROOM, None, 10).await.unwrap()
    }
}

fn masks(entries: &[Entry]) -> Vec<(u64, Option<Mask>)> {
    entries.iter().map(|entry| (entry.seq, entry.masked)).collect()
}

fn entries_of(heard: &RecordingOutbox) -> Vec<Entry> {
    let frames = heard.frames.lock().unwrap();
    let entries = frames.iter().filter_map(|frame| match frame {
        ServerFrame::Entries(entries) => Some(entries.entries.clone()),
        _ => None,
    });
    entries.flatten().collect()
}

const AFTER: [(u64, Option<Mask>); 7] = [
    (1, None),
    (2, None),
    (3, None),
    (4, Some(Mask::Erased)),
    (5, None),
    (6, Some(Mask::Deleted)),
    (7, Some(Mask::Erased)),
];

#[tokio::test]
async fn erased_messages_are_gone_from_the_log_and_from_memory() {
    let node = TestNode::with_messages().await;
    let (_, early) = node.listener(BOB, 1).await;
    let erased = node.actors.rooms.erase(ROOM, ANN).await.unwrap();
    assert_eq!((erased.erased, erased.already), (2, 1));
    assert_eq!(masks(&node.page().await.entries), AFTER);

    // From the audience's memory, …
    let (_, heard) = node.listener(BOB, 2).await;
    until(|| entries_of(&heard).len() == 7).await;
    assert_eq!(masks(&entries_of(&heard)), AFTER);
    // … and from the room's, once the audience has failed.
    let audience = node.actors.rooms.context.audiences.map.get(ROOM).unwrap();
    audience.actor.cast(AudienceMessage::Panic).unwrap();
    until(|| early.noticed(|notice| matches!(notice, Notice::AudienceEnded { .. }))).await;
    let (_, heard) = node.listener(BOB, 3).await;
    until(|| entries_of(&heard).len() == 7).await;
    assert_eq!(masks(&entries_of(&heard)), AFTER);

    let again = node.actors.rooms.erase(ROOM, ANN).await.unwrap();
    assert_eq!((again.erased, again.already), (0, 3), "once is enough");
    assert_eq!(node.post(1, "ann's").await, Ok(4), "a repeat has its answer still");
    assert_eq!(node.post(1, "or this?").await, Ok(4), "with nothing left to compare it with");
}

#[tokio::test]
async fn messages_that_an_earlier_owner_has_erased_are_dropped_from_memory() {
    let node = TestNode::with_messages().await;
    // An earlier owner has erased the rows, and its audience did not learn of it.
    let rows = node.store.rows_after(ROOM, 3, 7, 9).await.unwrap();
    let anns: Vec<_> = rows.into_iter().filter(|row| row.is_erasable(ANN) && row.body.is_some()).collect();
    assert_eq!(node.store.erase(ROOM, &anns).await, Ok(true));
    let erased = node.actors.rooms.erase(ROOM, ANN).await.unwrap();
    assert_eq!((erased.erased, erased.already), (0, 3));
    let (_, heard) = node.listener(BOB, 2).await;
    until(|| entries_of(&heard).len() == 7).await;
    assert_eq!(masks(&entries_of(&heard)), AFTER);
}

#[tokio::test]
async fn a_replaced_owner_does_not_report_an_erasure_as_done() {
    let node = TestNode::with_messages().await;
    let mut nonces = || 99;
    store::rules::owner::claim(&*node.store, ROOM, &mut nonces).await.unwrap();
    let refused = node.actors.rooms.erase(ROOM, ANN).await;
    assert_eq!(refused.map_err(|refusal| refusal.code), Err(ErrorCode::Unavailable));
    // The room notices with its next append, which the next owner then makes.
    assert_eq!(node.post(4, "late").await, Ok(8));
    assert_eq!(node.actors.rooms.erase(ROOM, ANN).await.map(|done| done.already), Ok(3));
}

#[tokio::test]
async fn erasure_covers_ephemeral_and_deleted_rooms() {
    let node = TestNode::room(ActorSettings::default(), Durability::Ephemeral).await;
    assert!(node.post(1, "now").await.is_ok());
    assert_eq!(node.actors.rooms.erase(ROOM, ANN).await.map(|done| done.erased), Ok(0));
    let page = node.actors.rooms.page(ANN, ROOM, None, 10).await.unwrap();
    assert_eq!(page.entries.last().and_then(|entry| entry.masked), Some(Mask::Erased));

    let node = TestNode::with_messages().await;
    node.actors.rooms.command(ROOM, ANN, RoomCommand::Delete).await.unwrap();
    until(|| node.actors.rooms.active() == 0).await;
    assert_eq!(node.actors.rooms.erase(ROOM, ANN).await.map(|done| done.erased), Ok(2));
}

#[tokio::test]
async fn a_reaction_to_an_old_edit_of_a_deleted_message_is_not_shown_from_memory() {
    // From the memory of an audience that has seen the deletion, and from the room's.
    for has_audience in [true, false] {
        let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
        if has_audience {
            node.listener(ANN, 1).await;
        }
        let post = async |n, kind, target| {
            let entry = NewEntry { kind, target: Some(target), ..draft(ANN, n, "secret") };
            node.actors.rooms.post(ROOM, entry).await.map(|(seq, _)| seq).map_err(|refusal| refusal.code)
        };
        let message = node.post(1, "secret").await.unwrap();
        let edit = post(2, Kind::Edit, message).await.unwrap();
        for n in 3..=150 {
            node.post(n, "later").await.unwrap();
        }
        let reaction = post(151, Kind::Reaction, edit).await.unwrap();
        let indirect = post(152, Kind::Reaction, reaction).await.unwrap();
        let deletion = post(153, Kind::Deletion, message).await.unwrap();
        assert_eq!(post(154, Kind::Reaction, reaction).await, Err(ErrorCode::Invalid));

        for (number, at) in [(2, reaction - 1), (3, reaction)] {
            let (session, heard) = session(ANN, number);
            node.actors.rooms.open(open(&session, Some(at))).unwrap();
            let reads_the_log = || heard.noticed(|notice| matches!(notice, Notice::Behind { .. }));
            until(|| reads_the_log() || !heard.shown().is_empty()).await;
            assert!(heard.shown().is_empty(), "{:?}", heard.shown());
        }
        let page = node.actors.rooms.page(ANN, ROOM, None, 3).await.unwrap();
        let deleted = Some(Mask::Deleted);
        assert_eq!(masks(&page.entries), [(reaction, deleted), (indirect, deleted), (deletion, None)]);
        // What follows still comes from memory.
        let (session, heard) = session(ANN, 4);
        node.actors.rooms.open(open(&session, Some(indirect))).unwrap();
        until(|| heard.shown() == [deletion]).await;
    }
}
