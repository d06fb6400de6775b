//! What the tests of this crate share: users and a room, a clock, and an outbox that records.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use protocol::{
    Body, DeviceId, Encoding, Kind, Millis, RoomId, Seq, ServerFrame, SessionId, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
    server::{Changed, DraftChanged, Latest, Totals},
};
use telemetry::TraceContext;

use crate::{
    environment::{Clock, SecureRandom},
    messages::{NewEntry, NewRoom, OpenRequest},
    session::{FrameClass, FrameEncoder, Notice, Outbox, PushOutcome, Session},
};

pub(crate) const ROOM: RoomId = RoomId::from_u128(7);
pub(crate) const ANN: UserId = UserId::from_u128(1);
pub(crate) const BOB: UserId = UserId::from_u128(2);

/// A public room that Ann creates.
pub(crate) fn public_room(durability: Durability) -> NewRoom {
    NewRoom {
        room: ROOM,
        by: ANN,
        peer: None,
        name: "tests".into(),
        topic: String::new(),
        visibility: Visibility::Public,
        durability,
        history: HistoryAccess::All,
    }
}

/// A message of this user, who has one writer.
pub(crate) fn draft(user: UserId, n: u64, text: &str) -> NewEntry {
    NewEntry {
        user,
        writer: WriterId::from_u128(user.as_u128() + 100),
        n,
        kind: Kind::Message,
        target: None,
        body: Body::text(text).unwrap(),
        trace: TraceContext::NONE,
        seen: Default::default(),
    }
}

/// A request to open the room after this entry.
pub(crate) fn open(session: &Session, after: Option<Seq>) -> OpenRequest {
    let (session, trace) = (session.clone(), TraceContext::NONE);
    OpenRequest { session, id: Some(1), room: ROOM, after, incarnation: None, trace }
}

/// A clock that follows tokio's, paused or not, and random numbers that never repeat.
pub(crate) struct TestClock {
    began: tokio::time::Instant,
    bits: AtomicU64,
}

impl TestClock {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self { began: tokio::time::Instant::now(), bits: AtomicU64::new(1) })
    }
}

impl Clock for TestClock {
    fn now(&self) -> Millis {
        1_000_000 + u64::try_from(self.began.elapsed().as_millis()).unwrap()
    }

    fn uptime(&self) -> Duration {
        self.began.elapsed()
    }
}

impl SecureRandom for TestClock {
    fn bits(&self) -> u128 {
        u128::from(self.bits.fetch_add(1, Ordering::Relaxed)) << 64 | 1
    }
}

/// Encodes frames without the header of a WebSocket.
pub(crate) struct PlainFrames;

impl FrameEncoder for PlainFrames {
    fn encode(&self, frame: &ServerFrame, encoding: Encoding) -> Bytes {
        encoding.encode_server(frame).into()
    }
}

/// An outbox that takes everything and records it.
#[derive(Default)]
pub(crate) struct RecordingOutbox {
    /// The frames that have no field of their own.
    pub(crate) frames: Mutex<Vec<ServerFrame>>,
    pub(crate) changes: Mutex<Vec<Changed>>,
    pub(crate) drafts: Mutex<Vec<DraftChanged>>,
    /// `None` unless it asks for them.
    pub(crate) latest: Mutex<Option<Vec<Latest>>>,
    /// `None` unless it asks for them.
    pub(crate) totals: Mutex<Option<Vec<Totals>>>,
    pub(crate) streamed: Mutex<Vec<ServerFrame>>,
    pub(crate) wants_previews: Mutex<bool>,
    /// Whether it drops ephemeral frames.
    pub(crate) is_slow: Mutex<bool>,
    notices: Mutex<Vec<Notice>>,
}

impl Outbox for RecordingOutbox {
    fn encoding(&self) -> Encoding {
        Encoding::Json
    }

    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome {
        if class == FrameClass::Ephemeral && *self.is_slow.lock().unwrap() {
            return PushOutcome::Full;
        }
        for bytes in frames {
            match Encoding::Json.decode_server(bytes).unwrap() {
                ServerFrame::Changed(changed) => self.changes.lock().unwrap().push(changed),
                ServerFrame::Draft(draft) => self.drafts.lock().unwrap().push(draft),
                ServerFrame::Latest(latest) => self.latest.lock().unwrap().as_mut().unwrap().push(latest),
                ServerFrame::Totals(totals) => self.totals.lock().unwrap().as_mut().unwrap().push(totals),
                frame @ (ServerFrame::Streamed(_)
                | ServerFrame::StreamedText(_)
                | ServerFrame::StreamedEnd(_)) => {
                    self.streamed.lock().unwrap().push(frame);
                }
                frame => self.frames.lock().unwrap().push(frame),
            }
        }
        PushOutcome::Taken
    }

    fn wants_latest(&self) -> bool {
        self.latest.lock().unwrap().is_some()
    }

    fn wants_previews(&self) -> bool {
        *self.wants_previews.lock().unwrap()
    }

    fn wants_streamed(&self) -> bool {
        true
    }

    fn wants_totals(&self) -> bool {
        self.totals.lock().unwrap().is_some()
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        true
    }

    fn notify(&self, notice: Notice) {
        self.notices.lock().unwrap().push(notice);
    }
}

impl RecordingOutbox {
    /// The bodies of all messages, as JSON.
    pub(crate) fn texts(&self) -> Vec<String> {
        let frames = self.frames.lock().unwrap();
        let entries = frames.iter().filter_map(|frame| match frame {
            ServerFrame::Entries(entries) => Some(&entries.entries),
            _ => None,
        });
        let messages = entries.flatten().filter(|entry| entry.kind == Kind::Message);
        messages.filter_map(|entry| Some(entry.body.as_ref()?.as_json().to_owned())).collect()
    }

    /// The entries whose bodies it has got.
    pub(crate) fn shown(&self) -> Vec<Seq> {
        let frames = self.frames.lock().unwrap();
        let entries = frames.iter().filter_map(|frame| match frame {
            ServerFrame::Entries(entries) => Some(&entries.entries),
            _ => None,
        });
        entries.flatten().filter(|entry| entry.body.is_some()).map(|entry| entry.seq).collect()
    }

    /// The room's head when it was opened.
    pub(crate) fn opened(&self) -> Option<Seq> {
        let frames = self.frames.lock().unwrap();
        frames.iter().find_map(|frame| match frame {
            ServerFrame::Opened(opened) => Some(opened.head),
            _ => None,
        })
    }

    pub(crate) fn has(&self, wanted: impl Fn(&ServerFrame) -> bool) -> bool {
        self.count(wanted) > 0
    }

    pub(crate) fn count(&self, wanted: impl Fn(&ServerFrame) -> bool) -> usize {
        self.frames.lock().unwrap().iter().filter(|frame| wanted(frame)).count()
    }

    pub(crate) fn noticed(&self, wanted: impl Fn(&Notice) -> bool) -> bool {
        self.notices.lock().unwrap().iter().any(wanted)
    }
}

/// A session of this user, and what it gets.
pub(crate) fn session(user: UserId, number: u128) -> (Session, Arc<RecordingOutbox>) {
    let recorded = Arc::new(RecordingOutbox::default());
    let outbox = Arc::clone(&recorded) as Arc<dyn Outbox>;
    let device = DeviceId::from_u128(number);
    (Session { id: SessionId::from_u128(number), user, device, outbox }, recorded)
}

/// Waits until the condition holds, for at most 20 s.
pub(crate) async fn until(condition: impl Fn() -> bool) {
    let wait = async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), wait).await.expect("it comes true");
}
