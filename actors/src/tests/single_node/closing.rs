//! No entries follow the answer to `close`.

use std::sync::{Mutex, mpsc};

use bytes::Bytes;
use protocol::{Body, Encoding, Entry, RoomId, WriterId, server::Closed};

use super::*;
use crate::{
    messages::Delivery,
    session::{FrameClass, Outbox, PushOutcome},
};

impl TestNode {
    /// What a session does when its client closes the room.
    fn close(&self, session: &Session, heard: &RecordingOutbox) {
        self.actors.rooms.close(ROOM, session.id);
        heard.frames.lock().unwrap().push(ServerFrame::Closed(Closed {
            id: Some(2),
            room: ROOM,
            code: None,
        }));
    }
}

fn ends_with_closed(heard: &RecordingOutbox) -> bool {
    matches!(heard.frames.lock().unwrap().last(), Some(ServerFrame::Closed(_)))
}

#[tokio::test]
async fn entries_that_wait_for_the_audience_do_not_follow_closed() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    let mut listeners = Vec::new();
    // Several bursts.
    for number in 1..=70 {
        listeners.push(node.listener(ANN, number).await);
    }
    let (_, staying) = listeners.pop().unwrap();
    let (kind, body) = (Kind::Message, Some(Body::text("late").unwrap()));
    let entry =
        Entry { seq: 3, at: 0, from: ANN, kind, target: None, body, masked: None, writer: None, n: None };
    let delivery = Delivery { entries: vec![entry], ..Delivery::only_acks(Vec::new()) };
    let audiences = &node.actors.rooms.context.audiences;
    // The audience doesn't run before the next `await`.
    assert!(audiences.existing(ROOM).unwrap().deliver(audiences.epoch(ROOM).unwrap(), delivery).is_ok());
    for (session, heard) in &listeners {
        node.actors.rooms.rejoin(ROOM, session, 0);
        node.close(session, heard);
    }
    let _ = node.listener(ANN, 71).await;
    assert_eq!(staying.texts().len(), 1);
    assert!(listeners.iter().all(|(_, heard)| ends_with_closed(heard)));
}

/// Holds the push of entries until `closed` is answered, or for 100 ms if that answer waits for the push.
struct HeldOutbox {
    heard: Arc<RecordingOutbox>,
    pushing: mpsc::SyncSender<()>,
    closed: Mutex<mpsc::Receiver<()>>,
}

impl Outbox for HeldOutbox {
    fn encoding(&self) -> Encoding {
        Encoding::Json
    }

    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome {
        if matches!(class, FrameClass::Stream | FrameClass::Deferrable) {
            self.pushing.send(()).unwrap();
            let _ = self.closed.lock().unwrap().recv_timeout(Duration::from_millis(100));
        }
        self.heard.push(frames, class)
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        true
    }

    fn notify(&self, notice: Notice) {
        self.heard.notify(notice);
    }
}

// The test has a thread of its own, beside the worker.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn closed_waits_for_a_push_that_another_thread_has_begun() {
    // The first entries of a session that opens the room, and new ones.
    for after in [0, 2] {
        let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
        let (session, heard) = session(ANN, 1);
        let ((pushing, is_pushing), (is_closed, closed)) = (mpsc::sync_channel(1), mpsc::sync_channel(1));
        let outbox = Arc::new(HeldOutbox { heard: Arc::clone(&heard), pushing, closed: Mutex::new(closed) });
        let session = Session { outbox, ..session };
        node.actors.rooms.open(open(&session, Some(after))).unwrap();
        if after > 0 {
            node.post(1, "new").await.unwrap();
        }
        is_pushing.recv_timeout(Duration::from_secs(20)).unwrap();
        node.close(&session, &heard);
        is_closed.send(()).unwrap();
        until(|| !heard.shown().is_empty()).await;
        assert!(ends_with_closed(&heard), "after {after}");
    }
}
