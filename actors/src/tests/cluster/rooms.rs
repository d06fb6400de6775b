//! Rooms on other nodes.

use std::time::Duration;

use protocol::{
    ErrorCode, Kind, ServerFrame,
    entry::{Durability, Role},
    server::Opened,
};
use store::traits::log::DURABLE_INCARNATION;
use telemetry::TraceContext;

use super::{Cluster, listener, net::Cut, peer};
use crate::{
    ClusterHandler,
    environment::ActorSettings,
    messages::{NewEntry, RoomCommand},
    remote::wire::{PeerMessage, RawId, WireAdmission},
    session::Notice,
    test_support::{ANN, BOB, ROOM, RecordingOutbox, draft, open, session, until},
};

fn acks(recorder: &RecordingOutbox) -> usize {
    recorder.count(|frame| matches!(frame, ServerFrame::Ack(_)))
}

#[tokio::test(start_paused = true)]
async fn all_nodes_get_a_room_in_the_same_order() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (ann_session, ann) = listener(cluster.at(2), ANN, 1).await;
    let (bob_session, bob) = listener(cluster.at(3), BOB, 2).await;
    assert_eq!((cluster.at(1).rooms.active(), cluster.at(2).rooms.active()), (1, 0));
    for n in 1..=20 {
        cluster.at(2).rooms.send(ROOM, draft(ANN, n, &format!("a{n}")), &ann_session, 1).unwrap();
        cluster.at(3).rooms.send(ROOM, draft(BOB, n, &format!("b{n}")), &bob_session, 1).unwrap();
    }
    until(|| ann.texts().len() == 40 && bob.texts().len() == 40).await;
    assert_eq!(ann.texts(), bob.texts());
    assert_eq!((acks(&ann), acks(&bob)), (20, 20));
    assert_eq!(cluster.net.log(ROOM).await.len(), 3 + 40);
}

#[tokio::test(start_paused = true)]
async fn an_edit_of_an_earlier_message_reaches_other_nodes_without_a_read_of_the_log() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (earlier, _) = cluster.at(1).rooms.post(ROOM, draft(BOB, 1, "helo")).await.unwrap();
    let (session, ann) = session(ANN, 1);
    cluster.at(2).users.connect(session.clone()).await.unwrap();
    cluster.at(2).rooms.open(open(&session, Some(earlier))).unwrap();
    until(|| ann.opened().is_some()).await;
    let edit = NewEntry { kind: Kind::Edit, target: Some(earlier), ..draft(BOB, 2, "hello") };
    cluster.at(1).rooms.post(ROOM, edit).await.unwrap();
    until(|| ann.has(|frame| matches!(frame, ServerFrame::Entries(_)))).await;
    assert!(!ann.noticed(|notice| matches!(notice, Notice::Behind { .. })));
}

#[tokio::test(start_paused = true)]
async fn entries_lost_on_a_link_are_read_from_the_log() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (_, ann) = listener(cluster.at(2), ANN, 1).await;
    let post = async |n| cluster.at(1).rooms.post(ROOM, draft(BOB, n, "hello")).await.unwrap().0;
    let first = post(1).await;
    until(|| ann.texts().len() == 1).await;

    cluster.net.cut(peer(1), peer(2), Cut::Loses);
    post(2).await;
    until(|| cluster.net.lost() > 0).await;
    cluster.net.heal(peer(1), peer(2));
    let third = post(3).await;
    let behind = |head| move |notice: &Notice| *notice == Notice::Behind { room: ROOM, at: first, head };
    until(|| ann.noticed(behind(third - 1)) || ann.noticed(behind(third))).await;
    assert_eq!(ann.texts().len(), 1, "nothing comes out of order");
}

#[tokio::test(start_paused = true)]
async fn losing_the_last_entry_on_a_link_is_noticed() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (_, ann) = listener(cluster.at(2), ANN, 1).await;
    cluster.net.cut(peer(1), peer(2), Cut::Loses);
    let (seq, _) = cluster.at(1).rooms.post(ROOM, draft(BOB, 1, "last")).await.unwrap();
    until(|| cluster.net.lost() > 0).await;
    // Neither end knows of the failure: the next renewal of the lease reveals it.
    cluster.net.heal_silently(peer(1), peer(2));
    until(|| ann.noticed(|notice| matches!(notice, Notice::Behind { head, .. } if *head == seq))).await;
}

#[tokio::test(start_paused = true)]
async fn senders_repeat_their_sends_after_the_owner_has_died() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (session, ann) = listener(cluster.at(2), ANN, 1).await;
    let send =
        |n, attempt| cluster.at(2).rooms.send(ROOM, draft(ANN, n, "hello"), &session, attempt).unwrap();
    send(1, 1);
    until(|| acks(&ann) == 1).await;

    cluster.net.kill(peer(1));
    send(2, 1);
    cluster.place(&[peer(3)]);
    until(|| ann.noticed(|notice| *notice == Notice::RoomEnded { room: ROOM })).await;
    send(2, 2);
    until(|| acks(&ann) == 2 && ann.texts().len() == 2).await;
    assert_eq!(cluster.at(3).rooms.active(), 1);
}

#[tokio::test(start_paused = true)]
async fn requests_during_a_handover_reach_the_next_owner() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (_, ann) = listener(cluster.at(2), ANN, 1).await;
    let epoch_before = cluster.net.epoch(ROOM).await;
    cluster.place(&[peer(3)]);
    // From all three nodes, each with its own route.
    for (n, number) in (1..).zip([1, 2, 3, 1, 2, 3]) {
        let posted = cluster.at(number).rooms.post(ROOM, draft(BOB, n, "on the way")).await;
        assert_eq!(posted.map(|(seq, _)| seq).map_err(|refusal| refusal.code), Ok(n + 3));
    }
    until(|| ann.texts().len() == 6).await;
    assert!(!ann.noticed(|notice| matches!(notice, Notice::RoomClosed { .. } | Notice::Behind { .. })));
    until(|| cluster.at(1).rooms.active() == 0 && cluster.at(3).rooms.active() == 1).await;
    assert_eq!(cluster.net.epoch(ROOM).await, epoch_before + 1, "handed over in one claim");
}

#[tokio::test(start_paused = true)]
async fn a_node_with_an_old_view_is_redirected_to_the_next_owner() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    // Nodes 1 and 3 know that the room moves, node 2 does not.
    cluster.net.see(peer(1), &[peer(3)]);
    cluster.net.see(peer(3), &[peer(3)]);
    until(|| cluster.at(1).rooms.active() == 0).await;
    let (session, ann) = session(ANN, 1);
    cluster.at(2).users.connect(session.clone()).await.unwrap();
    cluster.at(2).rooms.open(open(&session, Some(0))).unwrap();
    until(|| ann.has(|frame| matches!(frame, ServerFrame::Opened(_)))).await;
    let two = cluster.at(2).rooms.clone();
    let post = tokio::spawn(async move { two.post(ROOM, draft(BOB, 1, "late")).await });
    cluster.net.see(peer(2), &[peer(3)]);
    until(|| ann.texts().len() == 1).await;
    assert!(post.await.unwrap().is_ok());
    assert!(!ann.noticed(|notice| matches!(notice, Notice::RoomClosed { .. })), "nobody is told of it");
}

#[tokio::test(start_paused = true)]
async fn a_late_answer_to_an_earlier_request_does_not_open_the_room_again() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    listener(cluster.at(2), ANN, 1).await;
    let (session, bob) = session(BOB, 2);
    cluster.at(2).users.connect(session.clone()).await.unwrap();
    cluster.at(2).rooms.open(open(&session, Some(3))).unwrap();
    let admission = WireAdmission {
        room: RawId(ROOM),
        epoch: cluster.net.epoch(ROOM).await,
        session: RawId(session.id),
        id: Some(1),
        incarnation: DURABLE_INCARNATION.0,
        durability: Durability::Durable,
        head: 3,
        after: 1,
        role: Role::Member,
        reset: None,
        gap: None,
        start: 1,
    };
    let late = PeerMessage::AdmitFrom { admission, first: 2 };
    cluster.at(2).inbound.received(peer(1), &late.encode(), TraceContext::NONE);
    until(|| bob.opened().is_some()).await;
    assert!(bob.has(|frame| matches!(frame, ServerFrame::Opened(Opened { after: 3, .. }))));
}

#[tokio::test(start_paused = true)]
async fn a_send_follows_a_handover_before_gossip_knows_of_it() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (session, ann) = listener(cluster.at(2), ANN, 1).await;
    let say = |n| cluster.at(2).rooms.send(ROOM, draft(ANN, n, "hello"), &session, 1).unwrap();
    say(1);
    until(|| acks(&ann) == 1).await;
    // Only the owner knows that the room moves.
    cluster.net.see(peer(1), &[peer(3)]);
    until(|| cluster.at(3).rooms.active() == 1).await;
    let begun = tokio::time::Instant::now();
    say(2);
    until(|| acks(&ann) == 2).await;
    assert!(begun.elapsed() < Duration::from_millis(50), "no pause of a port: {:?}", begun.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_request_waits_only_briefly_for_a_next_owner_that_hears_of_the_move_late() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (session, ann) = session(ANN, 1);
    cluster.at(2).users.connect(session.clone()).await.unwrap();
    cluster.net.cut(peer(1), peer(3), Cut::Loses);
    cluster.net.see(peer(1), &[peer(3)]);
    cluster.net.see(peer(2), &[peer(3)]);
    tokio::time::sleep(Duration::from_millis(1)).await;
    let begun = tokio::time::Instant::now();
    cluster.at(2).rooms.open(open(&session, Some(0))).unwrap();
    // Meanwhile, the last and the next owner name each other.
    tokio::time::sleep(Duration::from_millis(30)).await;
    cluster.net.heal(peer(1), peer(3));
    cluster.net.see(peer(3), &[peer(3)]);
    until(|| ann.has(|frame| matches!(frame, ServerFrame::Opened(_)))).await;
    assert!(begun.elapsed() < Duration::from_millis(200), "{:?}", begun.elapsed());
}

#[tokio::test(start_paused = true)]
async fn an_owner_that_does_not_know_the_next_one_yet_keeps_the_room_until_it_does() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let epoch_before = cluster.net.epoch(ROOM).await;
    cluster.net.see(peer(3), &[peer(3)]);
    let three = cluster.at(3).rooms.clone();
    let early = tokio::spawn(async move { three.post(ROOM, draft(ANN, 1, "early")).await });
    until(|| cluster.at(3).rooms.active() == 1).await;
    cluster.at(1).rooms.post(ROOM, draft(BOB, 1, "meanwhile")).await.unwrap();
    assert!(!early.is_finished());
    cluster.net.see(peer(1), &[peer(3)]);
    early.await.unwrap().unwrap();
    assert_eq!(cluster.net.epoch(ROOM).await, epoch_before + 1, "handed over in one claim");
}

#[tokio::test(start_paused = true)]
async fn a_room_is_claimed_from_an_owner_that_does_not_answer() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let epoch_before = cluster.net.epoch(ROOM).await;
    cluster.net.cut(peer(1), peer(3), Cut::Loses);
    cluster.net.see(peer(3), &[peer(3)]);
    let begun = tokio::time::Instant::now();
    cluster.at(3).rooms.post(ROOM, draft(ANN, 1, "hello")).await.unwrap();
    assert!(cluster.net.lost() > 0 && begun.elapsed() < Duration::from_millis(500), "{:?}", begun.elapsed());
    assert_eq!(cluster.net.epoch(ROOM).await, epoch_before + 1);
}

#[tokio::test(start_paused = true)]
async fn a_room_that_its_last_home_does_not_have_is_claimed_at_once() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(2)]);
    cluster.room(Durability::Durable).await;
    cluster.net.kill(peer(2));
    cluster.place(&[peer(1)]);
    cluster.net.see(peer(3), &[peer(3)]);
    let begun = tokio::time::Instant::now();
    cluster.at(3).rooms.post(ROOM, draft(ANN, 1, "hello")).await.unwrap();
    assert!(begun.elapsed() < Duration::from_millis(50), "{:?}", begun.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_banned_user_gets_nothing_more_on_any_node() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (_, bob) = listener(cluster.at(2), BOB, 2).await;
    cluster.at(2).rooms.command(ROOM, ANN, RoomCommand::Ban(BOB)).await.unwrap();
    cluster.at(2).rooms.post(ROOM, draft(ANN, 1, "without bob")).await.unwrap();
    until(|| bob.noticed(|notice| matches!(notice, Notice::RoomClosed { code: ErrorCode::Banned, .. })))
        .await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(bob.texts().is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_ephemeral_room_is_received_and_read_on_other_nodes() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Ephemeral).await;
    let (_, ann) = listener(cluster.at(2), ANN, 1).await;
    cluster.at(2).rooms.post(ROOM, draft(BOB, 1, "now")).await.unwrap();
    until(|| ann.texts().len() == 1).await;
    let page = cluster.at(2).rooms.page(ANN, ROOM, None, 10).await.unwrap();
    assert_eq!(page.entries.iter().filter(|entry| entry.kind == Kind::Message).count(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_request_to_another_node_for_an_unknown_room_does_not_create_it() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    let (session, ann) = session(ANN, 1);
    cluster.at(2).users.connect(session.clone()).await.unwrap();
    cluster.at(2).rooms.open(open(&session, Some(0))).unwrap();
    until(|| ann.noticed(|notice| matches!(notice, Notice::RoomClosed { code: ErrorCode::NotFound, .. })))
        .await;
}

#[tokio::test(start_paused = true)]
async fn a_message_overtakes_the_typing_of_a_large_room() {
    let cluster = Cluster::of(1, ActorSettings { user_sessions: 2_000, ..ActorSettings::default() }).await;
    cluster.room(Durability::Ephemeral).await;
    let (node, mut readers) = (cluster.at(1), Vec::new());
    for number in 0..1_000 {
        readers.push(listener(node, ANN, number).await.1);
    }
    node.rooms.typing(ROOM, &session(BOB, 1_000).0);
    node.rooms.post(ROOM, draft(ANN, 1, "first")).await.unwrap();
    let last = &readers[999].frames;
    until(|| last.lock().unwrap().iter().any(|frame| matches!(frame, ServerFrame::Typing(_)))).await;
    assert!(matches!(last.lock().unwrap()[..], [.., ServerFrame::Entries(_), ServerFrame::Typing(_)]));
}
