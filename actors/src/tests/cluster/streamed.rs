//! What the readers of a streamed message receive while links and nodes fail.

use std::{sync::Arc, time::Duration};

use protocol::{Body, LeaseId, ServerFrame, WriterId, entry::Durability};
use serde_json::Value;
use store::rules::programs::streamed::UnfinishedMessage;
use tokio::time::sleep;

use super::{Cluster, listener, net::Cut, peer};
use crate::{
    Clock,
    environment::ActorSettings,
    messages::RoomCommand,
    streamed::{Addition, StreamedReply, StreamedRequest, WriteAccess},
    test_support::{ANN, BOB, ROOM, RecordingOutbox},
};

/// Time is paused, so these waits are exact: an addition reaches all readers within this time.
const DELIVERY: Duration = Duration::from_millis(60);
const REFRESH: Duration = Duration::from_secs(2);
const ACCESS: WriteAccess =
    WriteAccess { writer: WriterId::from_u128(7), account: ANN, lease: LeaseId::from_u128(8) };

/// Node 1 owns the room, Ann writes through node 3, and Bob has received "a" on node 2.
async fn started() -> (Cluster, Arc<RecordingOutbox>) {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    restore(&cluster).await;
    write(&cluster, 0, "a").await;
    let (_, bob) = listener(cluster.at(2), BOB, 1).await;
    assert_eq!(delivered(&bob).await, ["a"]);
    (cluster, bob)
}

async fn restore(cluster: &Cluster) {
    let checkpoint = UnfinishedMessage {
        room: ROOM,
        writer: ACCESS.writer,
        account: ANN,
        from: ANN,
        target: None,
        asked_by: None,
        fields: Body::empty(),
        started_at: cluster.net.clock.now(),
        lease: ACCESS.lease,
        attempt: 1,
        text: String::new(),
        is_text_inherited: false,
    };
    cluster.at(3).rooms.streamed(ROOM, StreamedRequest::Restore(Box::new(checkpoint))).await.unwrap();
}

async fn write(cluster: &Cluster, offset: usize, text: &str) -> StreamedReply {
    let addition = Addition { offset, text: text.to_owned(), status: None, end: None };
    cluster.at(3).rooms.streamed(ROOM, StreamedRequest::Write(ACCESS, Some(addition))).await.unwrap()
}

/// The text of each frame.
async fn delivered(reader: &RecordingOutbox) -> Vec<String> {
    sleep(DELIVERY).await;
    let text = |frame: &ServerFrame| match frame {
        ServerFrame::Streamed(message) => {
            message.body.parse::<Value>().unwrap()["text"].as_str().unwrap().to_owned()
        }
        ServerFrame::StreamedText(addition) => addition.text.clone(),
        ServerFrame::StreamedEnd(_) => "END".to_owned(),
        other => panic!("{other:?}"),
    };
    reader.streamed.lock().unwrap().iter().map(text).collect()
}

#[tokio::test(start_paused = true)]
async fn a_reader_gets_each_byte_once_in_at_most_twenty_frames_a_second() {
    let (cluster, bob) = started().await;
    let began = tokio::time::Instant::now();
    for offset in 1..300 {
        write(&cluster, offset, "a").await;
        sleep(Duration::from_millis(10)).await;
    }
    let frames = delivered(&bob).await;
    assert_eq!(frames.concat(), "a".repeat(300));
    assert!(frames.len() as u128 <= 2 + began.elapsed().as_millis() / 50, "{}", frames.len());
}

#[tokio::test(start_paused = true)]
async fn a_slow_reader_skips_ahead() {
    let (cluster, bob) = started().await;
    *bob.is_slow.lock().unwrap() = true;
    write(&cluster, 1, "b").await;
    assert_eq!(delivered(&bob).await, ["a"]);
    *bob.is_slow.lock().unwrap() = false;
    write(&cluster, 2, "c").await;
    assert_eq!(delivered(&bob).await, ["a", "bc"]);
}

#[tokio::test(start_paused = true)]
async fn an_addition_that_a_link_has_lost_comes_with_the_next_refresh() {
    let (cluster, bob) = started().await;
    cluster.net.cut(peer(1), peer(2), Cut::Loses);
    write(&cluster, 1, "b").await;
    sleep(DELIVERY).await;
    cluster.net.heal_silently(peer(1), peer(2));
    write(&cluster, 2, "c").await;
    assert_eq!(delivered(&bob).await, ["a"]);
    sleep(REFRESH).await;
    write(&cluster, 3, "").await;
    assert_eq!(delivered(&bob).await, ["a", "bc"]);
}

#[tokio::test(start_paused = true)]
async fn a_removed_reader_gets_no_further_word_even_if_its_node_has_missed_the_removal() {
    for is_missed in [false, true] {
        let (cluster, bob) = started().await;
        if is_missed {
            cluster.net.cut(peer(1), peer(2), Cut::Loses);
        }
        cluster.at(1).rooms.command(ROOM, ANN, RoomCommand::Kick(BOB)).await.unwrap();
        sleep(DELIVERY).await;
        cluster.net.heal_silently(peer(1), peer(2));
        write(&cluster, 1, "secret").await;
        assert_eq!(delivered(&bob).await, ["a"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_reader_loses_and_repeats_nothing_when_the_owner_dies() {
    let (cluster, bob) = started().await;
    write(&cluster, 1, "b").await;
    assert_eq!(delivered(&bob).await, ["a", "b"]);
    cluster.net.kill(peer(1));
    [3, 2].into_iter().for_each(|node| cluster.net.see(peer(node), &[peer(3)]));
    assert_eq!(write(&cluster, 2, "c").await, StreamedReply::Unknown);
    restore(&cluster).await;
    assert!(matches!(write(&cluster, 2, "c").await, StreamedReply::Open { length: 0, .. }));
    write(&cluster, 0, "a").await;
    assert_eq!(delivered(&bob).await, ["a", "b"]);
    write(&cluster, 1, "bc").await;
    assert_eq!(delivered(&bob).await, ["a", "b", "c"]);
}

#[tokio::test(start_paused = true)]
async fn a_message_whose_end_was_missed_is_dropped() {
    let (cluster, bob) = started().await;
    sleep(Duration::from_mins(4)).await;
    assert_eq!(delivered(&bob).await, ["a", "END"]);
    assert_eq!(write(&cluster, 1, "b").await, StreamedReply::Unknown);
    assert_eq!(cluster.at(1).rooms.unfinished_messages(), 0);
}
