//! Nodes that take each other for release 0.3.0 use its messages, in both directions.

use super::{super::net::Cut, *};
use crate::remote::wire::PeerMessage;

#[tokio::test(start_paused = true)]
async fn counts_and_lists_are_right_with_the_messages_of_the_previous_release() {
    let mut cluster = Cluster { net: Net::of_previous_release(), nodes: Vec::new() };
    cluster.net.record();
    for node in 1..=3 {
        cluster.start(node).await;
    }
    for number in 0..6 {
        cluster.create(room(number), Durability::Durable).await;
        cluster.say(room(number), mention(BOB)).await;
    }
    let bob = cluster.device(1, BOB).await;
    for number in 0..6 {
        let seq = cluster.say(room(number), mention(BOB)).await;
        if number % 2 == 0 {
            cluster.delete(2, room(number), seq).await
        } else {
            cluster.read(3, room(number), seq - 1).await
        }
    }
    sleep(SETTLE).await;
    assert_eq!(Vec::from_iter(bob.counts().into_values()), [(1, 1); 6]);
    assert_eq!(cluster.list(2, BOB, 100).await, cluster.stored_list(BOB).await);

    cluster.net.cut(peer(1), peer(3), Cut::Loses);
    for number in 0..6 {
        cluster.post(2, room(number), draft(ANN, 1, "more")).await;
    }
    sleep(SETTLE).await;
    cluster.crash(3);
    until(|| bob.counts().values().all(|counts| *counts == (2, 1))).await;
    let is_new = |sent: PeerMessage<'_>| {
        matches!(
            sent,
            PeerMessage::Announcement { .. }
                | PeerMessage::Progress(_)
                | PeerMessage::RequestSummaries { .. }
        )
    };
    assert_eq!(cluster.net.receivers(is_new), []);
}
