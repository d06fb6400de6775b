//! A new owner tells users what follows from entries whose owner has crashed.

use protocol::{Body, WriterId};
use serde_json::json;
use store::{
    RoomLog,
    traits::{
        log::{Append, MessageCounts, Row},
        members::DerivedUpdates,
    },
};

use super::*;

#[tokio::test]
async fn followers_and_authors_are_told_of_what_a_claim_has_derived() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    let ((ann, ann_got), (bob, bob_got)) = (session(ANN, 1), session(BOB, 2));
    for (session, got) in [(&ann, &ann_got), (&bob, &bob_got)] {
        node.actors.users.connect(session.clone()).await.unwrap();
        until(|| got.has(|frame| matches!(frame, ServerFrame::Heads(_)))).await;
    }

    // The owner appends a message and a reply in its thread, and fails before anything else.
    let joined = node.store.rows_before(ROOM, u64::MAX, 1).await.unwrap().remove(0);
    let row = |seq, kind, target, body| Row {
        seq,
        writer: WriterId::from_u128(9),
        n: seq - 3,
        from: ANN,
        kind,
        target,
        body: Some(Body::new(&body).unwrap()),
        counts: Some(MessageCounts { messages: 1, room_mentions: 0 }),
        ..joined.clone()
    };
    let reply = json!({ "text": "@bob", "thread": true, "mentions": { "users": [BOB] } });
    let rows =
        vec![row(4, Kind::Message, None, json!({ "text": "first" })), row(5, Kind::Reply, Some(4), reply)];
    let (epoch, derived) = (joined.epoch, DerivedUpdates::default());
    let append = Append {
        room: ROOM,
        epoch,
        expected_last: 3,
        write_id: 1,
        marks_upto: 3,
        member_seq: 3,
        rows,
        derived,
    };
    node.store.append(&append).await.unwrap();
    let rooms = &node.actors.rooms.context.rooms;
    rooms.get(ROOM).unwrap().actor.cast(RoomMessage::Panic).unwrap();
    until(|| rooms.get(ROOM).is_none()).await;

    node.open(&ann);
    until(|| ann_got.has(|frame| matches!(frame, ServerFrame::ReadMark(mark) if mark.seq == 4))).await;
    let tells_of_reply = |frame: &ServerFrame| matches!(frame, ServerFrame::Heads(heads) if heads.threads.iter().any(|thread| thread.head == Some(5)));
    until(|| bob_got.has(tells_of_reply)).await;
}
