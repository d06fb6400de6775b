//! Read marks of open rooms, which are stored together.

use store::Marks;

use super::{super::listener, *};
use crate::test_support::ROOM;

fn confirmed(outbox: &RecordingOutbox) -> Vec<Seq> {
    let mark =
        |frame: &ServerFrame| if let ServerFrame::ReadMark(mark) = frame { Some(mark.seq) } else { None };
    outbox.frames.lock().unwrap().iter().filter_map(mark).collect()
}

impl Cluster {
    /// A room with ten messages of Ann, which Bob has open on the second node. Returns its head.
    async fn with_reader() -> (Self, Arc<RecordingOutbox>, Seq) {
        let cluster = Self::of(3, ActorSettings::default()).await;
        cluster.room(Durability::Durable).await;
        let (_, bob) = listener(cluster.at(2), BOB, 1).await;
        let mut head = 0;
        for _ in 0..10 {
            head = cluster.say(ROOM, json!({ "text": "hello" })).await;
        }
        sleep(SETTLE).await;
        (cluster, bob, head)
    }

    async fn stored_mark(&self) -> Seq {
        self.net.store.read_marks(BOB, &[ROOM]).await.unwrap()[0]
    }
}

#[tokio::test(start_paused = true)]
async fn the_marks_of_one_second_cost_one_write_and_no_read() {
    let (cluster, bob, head) = Cluster::with_reader().await;
    // A node reads once, for all users, who has read receipts on.
    cluster.at(2).users.show_read_mark(BOB, protocol::RoomId::from_u128(0xdead), 1);
    sleep(SETTLE).await;
    let read = async {
        for seq in (head - 5..=head - 1).chain([head - 7]) {
            assert!(cluster.at(2).rooms.mark_read_later(BOB, ROOM, seq));
            sleep(Duration::from_millis(100)).await;
        }
    };
    let ((), accesses) = cluster.reads(read).await;
    assert_eq!((accesses, confirmed(&bob)), (2, vec![head - 5, head - 1]), "the first is stored at once");
    assert_eq!(cluster.stored_mark().await, head - 1);
}

#[tokio::test(start_paused = true)]
async fn an_older_mark_moves_nothing_back() {
    let (cluster, bob, head) = Cluster::with_reader().await;
    for seq in [head, head - 3] {
        assert!(cluster.at(2).rooms.mark_read_later(BOB, ROOM, seq));
        sleep(SETTLE).await;
    }
    assert_eq!((confirmed(&bob), cluster.stored_mark().await), (vec![head, head], head));
}

#[tokio::test(start_paused = true)]
async fn a_mark_beyond_the_head_or_in_an_ephemeral_room_is_not_deferred() {
    let (cluster, _, head) = Cluster::with_reader().await;
    assert!(!cluster.at(2).rooms.mark_read_later(BOB, ROOM, head + 1));
    let cluster = Cluster::of(1, ActorSettings::default()).await;
    cluster.room(Durability::Ephemeral).await;
    listener(cluster.at(1), BOB, 1).await;
    assert!(!cluster.at(1).rooms.mark_read_later(BOB, ROOM, 1));
}

#[tokio::test(start_paused = true)]
async fn a_server_that_stops_stores_the_marks_that_wait() {
    let (mut cluster, bob, head) = Cluster::with_reader().await;
    assert!(cluster.at(2).rooms.mark_read_later(BOB, ROOM, head - 1));
    until(|| !confirmed(&bob).is_empty()).await;
    assert!(cluster.at(2).rooms.mark_read_later(BOB, ROOM, head));
    sleep(Duration::from_millis(100)).await;
    assert_eq!(
        (confirmed(&bob), cluster.stored_mark().await),
        (vec![head - 1], head - 1),
        "it waits unconfirmed"
    );
    cluster.stop(2).await;
    assert_eq!(cluster.stored_mark().await, head);
}
