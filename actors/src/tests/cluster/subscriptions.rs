//! Subscriptions that get lost while rooms move or links fail are repaired long before their renewal.

use std::{sync::Arc, time::Duration};

use protocol::{Seq, ServerFrame, entry::Durability};
use tokio::time::{sleep, timeout};

use super::{Cluster, listener, net::Cut, peer};
use crate::{
    ClusterHandler,
    environment::ActorSettings,
    session::Notice,
    test_support::{ANN, BOB, ROOM, RecordingOutbox, draft, until},
};

/// Far less than the time between two renewals.
const SOON: Duration = Duration::from_millis(500);
/// Everything that is under way between the nodes has arrived by then. Time is paused, so this is exact.
const SETTLED: Duration = Duration::from_millis(10);

/// Three nodes. Node 1 owns the room, and Ann receives it on this one.
async fn with_listener_at(number: u64) -> (Cluster, Arc<RecordingOutbox>) {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (_, ann) = listener(cluster.at(number), ANN, 1).await;
    (cluster, ann)
}

async fn post(cluster: &Cluster, number: u64, n: u64) -> Seq {
    cluster.at(number).rooms.post(ROOM, draft(BOB, n, "hello")).await.unwrap().0
}

/// The session gets the entry, or is told to read it in the log.
async fn assert_arrives_soon(session: &RecordingOutbox, seq: Seq) {
    let is_behind = |notice: &Notice| matches!(notice, Notice::Behind { head, .. } if *head >= seq);
    let arrives = until(|| session.shown().contains(&seq) || session.noticed(is_behind));
    assert!(timeout(SOON, arrives).await.is_ok(), "entry {seq} is late");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_subscribes_before_the_next_owner_knows_of_the_room_tries_again() {
    let (cluster, ann) = with_listener_at(2).await;
    cluster.net.kill(peer(1));
    cluster.net.see(peer(2), &[peer(3)]);
    sleep(SETTLED).await;
    cluster.net.see(peer(3), &[peer(3)]);
    assert_arrives_soon(&ann, post(&cluster, 3, 1).await).await;
}

#[tokio::test(start_paused = true)]
async fn the_last_owner_receives_a_room_that_was_claimed_before_its_handover() {
    let (cluster, ann) = with_listener_at(1).await;
    cluster.net.see(peer(3), &[peer(3)]);
    let seq = post(&cluster, 3, 1).await;
    cluster.net.see(peer(1), &[peer(3)]);
    assert_arrives_soon(&ann, seq).await;
}

#[tokio::test(start_paused = true)]
async fn the_last_owner_receives_a_room_whose_handover_was_lost() {
    let (cluster, ann) = with_listener_at(1).await;
    cluster.net.see(peer(3), &[peer(3)]);
    cluster.net.cut(peer(1), peer(3), Cut::Down);
    cluster.net.see(peer(1), &[peer(3)]);
    sleep(SETTLED).await;
    cluster.net.heal_silently(peer(1), peer(3));
    assert_arrives_soon(&ann, post(&cluster, 3, 1).await).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_receives_a_room_and_gets_it_shows_what_the_last_owner_has_not_sent() {
    let (cluster, ann) = with_listener_at(2).await;
    cluster.net.cut(peer(1), peer(2), Cut::Loses);
    let seq = post(&cluster, 1, 1).await;
    cluster.net.kill(peer(1));
    cluster.place(&[peer(2)]);
    assert_arrives_soon(&ann, seq).await;
}

#[tokio::test(start_paused = true)]
async fn a_stream_continues_after_a_link_has_refused_a_group() {
    let (cluster, ann) = with_listener_at(2).await;
    cluster.net.refuse_silently(peer(1), peer(2));
    let seq = post(&cluster, 1, 1).await;
    cluster.net.heal_silently(peer(1), peer(2));
    assert_arrives_soon(&ann, seq).await;
}

#[tokio::test(start_paused = true)]
async fn a_stream_continues_after_an_interruption_that_only_the_owner_has_noticed() {
    let (cluster, ann) = with_listener_at(2).await;
    cluster.at(1).inbound.link_lost(peer(2));
    let seq = post(&cluster, 1, 1).await;
    cluster.at(1).inbound.link_up(peer(2));
    assert_arrives_soon(&ann, seq).await;
}

#[tokio::test(start_paused = true)]
async fn sessions_of_a_node_without_its_database_use_the_next_owner() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (session, ann) = listener(cluster.at(1), ANN, 1).await;
    let send =
        |n, attempt| cluster.at(1).rooms.send(ROOM, draft(ANN, n, "hello"), &session, attempt).unwrap();
    let acks = || ann.count(|frame| matches!(frame, ServerFrame::Ack(_)));
    send(1, 1);
    until(|| acks() == 1).await;
    cluster.net.cut_database(Some(peer(1)));
    send(2, 1);
    sleep(SETTLED).await;

    cluster.place(&[peer(2)]);
    cluster.at(1).inbound.database_lost();
    until(|| ann.noticed(|notice| *notice == Notice::RoomEnded { room: ROOM })).await;
    send(2, 2);
    until(|| acks() == 2).await;
    let log = cluster.net.log(ROOM).await;
    assert_arrives_soon(&ann, log.len() as Seq).await;
    cluster.net.cut_database(None);
    sleep(SETTLED).await;
    assert_eq!(cluster.net.log(ROOM).await, log, "the abandoned append is void");
}

#[tokio::test(start_paused = true)]
async fn the_time_from_a_commit_to_the_last_subscribed_node_is_measured() {
    let (cluster, _ann) = with_listener_at(2).await;
    let _bob = listener(cluster.at(3), BOB, 2).await;
    let times = || cluster.at(1).rooms.counters().propagation_times.read();
    let second = Duration::from_secs(1);
    sleep(second).await;

    cluster.net.pause(peer(3));
    post(&cluster, 1, 1).await;
    sleep(second).await;
    assert_eq!(times().count(), 0, "one node has not answered");
    cluster.net.resume(peer(3));
    until(|| times().count() == 1).await;
    assert_eq!(times().sum.round(), 1.0);
    sleep(4 * second).await; // until the next sample is due

    cluster.net.cut(peer(1), peer(3), Cut::Down);
    post(&cluster, 1, 2).await;
    sleep(2 * second).await;
    cluster.net.heal(peer(1), peer(3));
    until(|| times().count() == 3).await;
    assert_eq!(times().sum.round(), 3.0, "one node at once, and one that was not subscribed for 2 s");
}
