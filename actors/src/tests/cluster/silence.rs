//! Node 1 owns the room and falls silent, and node 2 is its substitute.

use std::time::Duration;

use protocol::{Seq, ServerFrame, entry::Durability};
use tokio::time::{sleep, timeout};

use super::{Cluster, listener, net::Cut, peer};
use crate::{
    environment::ActorSettings,
    session::Notice,
    test_support::{ANN, BOB, ROOM, RecordingOutbox, draft, until},
};

const SECOND: Duration = Duration::from_secs(1);

async fn cluster(durability: Durability) -> Cluster {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    // Twice, so that no node asks an earlier home for the room.
    (0..2).for_each(|_| cluster.place(&[peer(1)]));
    cluster.room(durability).await;
    cluster
}

fn set_silent(cluster: &Cluster, is_silent: bool) {
    [2, 3].into_iter().for_each(|node| cluster.net.substitute(peer(node), is_silent.then_some(peer(2))));
}

async fn post(cluster: &Cluster) -> Seq {
    cluster.at(3).rooms.post(ROOM, draft(BOB, 1, "hello")).await.unwrap().0
}

fn has_entry(outbox: &RecordingOutbox, seq: Seq) -> bool {
    outbox.has(
        |frame| matches!(frame, ServerFrame::Entries(it) if it.entries.iter().any(|entry| entry.seq == seq)),
    )
}

#[tokio::test(start_paused = true)]
async fn a_node_that_learns_of_the_silence_first_waits_for_the_substitute() {
    let cluster = cluster(Durability::Durable).await;
    cluster.net.pause(peer(1));
    cluster.net.substitute(peer(3), Some(peer(2)));
    let later = async {
        sleep(SECOND + SECOND / 10).await; // the session's registration waits for a second
        cluster.net.substitute(peer(2), Some(peer(2)));
    };
    let opened = timeout(2 * SECOND, listener(cluster.at(3), BOB, 1));
    assert!(tokio::join!(opened, later).0.is_ok());
}

#[tokio::test(start_paused = true)]
async fn an_ephemeral_room_stays_on_a_silent_node() {
    for is_open in [true, false] {
        let cluster = cluster(Durability::Ephemeral).await;
        let (_, ann) = listener(cluster.at(if is_open { 3 } else { 1 }), ANN, 1).await;
        let epoch = cluster.net.epoch(ROOM).await;
        cluster.net.pause(peer(1));
        set_silent(&cluster, true);
        let returns = async {
            sleep(SECOND).await;
            cluster.net.resume(peer(1));
            set_silent(&cluster, false);
        };
        let (seq, ()) = tokio::join!(post(&cluster), returns);
        until(|| has_entry(&ann, seq)).await;
        assert_eq!(cluster.net.epoch(ROOM).await, epoch);
        assert!(!ann.noticed(|notice| matches!(notice, Notice::RoomEnded { .. })));
    }
}

#[tokio::test(start_paused = true)]
async fn readers_on_a_node_that_was_silent_get_what_its_substitute_has_stored() {
    for is_handover_lost in [false, true] {
        let cluster = cluster(Durability::Durable).await;
        let (_, ann) = listener(cluster.at(1), ANN, 1).await;
        cluster.net.cut(peer(1), peer(2), Cut::Loses);
        set_silent(&cluster, true);
        let seq = post(&cluster).await;
        set_silent(&cluster, false);
        if is_handover_lost {
            sleep(SECOND).await;
        }
        cluster.net.heal_silently(peer(1), peer(2));
        sleep(if is_handover_lost { 2 * SECOND } else { SECOND / 5 }).await;
        assert!(has_entry(&ann, seq), "{is_handover_lost}");
    }
}

#[tokio::test(start_paused = true)]
async fn they_also_get_it_if_the_substitute_fails_before_it_has_told_anybody() {
    let cluster = cluster(Durability::Durable).await;
    let (_, ann) = listener(cluster.at(1), ANN, 1).await;
    cluster.net.cut(peer(1), peer(2), Cut::Loses);
    set_silent(&cluster, true);
    let seq = post(&cluster).await;
    cluster.net.kill(peer(2));
    cluster.net.substitute(peer(3), None);
    sleep(5 * SECOND).await;
    assert!(has_entry(&ann, seq));
}
