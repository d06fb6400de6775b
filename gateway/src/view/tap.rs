//! The outbox that actors get in place of a socket's. It queues their frames for the view.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use actors::{
    Notice, Outbox,
    session::{FrameClass, OwnChange, PushOutcome},
};
use bytes::Bytes;
use protocol::{
    CloseCode, Encoding, RoomId, Seq, WriterId,
    client::{Read, RequestId},
    view::ViewRequest,
};
use tokio::sync::Notify;

/// Bytes of events that wait for the view: some seconds of a busy room. With more, the connection closes, and its client gets a new
/// snapshot when it returns.
const MAX_BYTES: usize = 2 << 20;
/// What an event counts besides its frame, so that at most some thousand wait.
const EVENT_BYTES: usize = 512;

/// What happens to a view.
pub(super) enum Event {
    /// An actor has pushed this frame.
    Frame(Bytes),
    /// The user's own state has changed.
    Changed(OwnChange),
    /// The user is no longer in this room.
    Removed(RoomId),
    /// The client shows something else.
    Request(Box<ViewRequest>),
    /// The client has opened a room or a thread.
    Show { id: RequestId, room: RoomId, thread: Option<Seq>, messages: usize },
    /// The room is no longer open.
    Hide(RoomId),
    /// The client has shown everything up to this entry.
    Read(Read),
}

impl Event {
    fn bytes(&self) -> usize {
        EVENT_BYTES
            + match self {
                Self::Frame(frame) => frame.len(),
                Self::Request(request) => {
                    request.known.iter().flatten().map(|tag| size_of::<String>() + tag.len()).sum()
                }
                _ => 0,
            }
    }
}

#[derive(Default)]
struct Queue {
    events: VecDeque<Event>,
    bytes: usize,
    has_overflowed: bool,
}

pub(super) struct Tap {
    pub(super) socket: Arc<dyn Outbox>,
    queue: Mutex<Queue>,
    added: Notify,
}

impl Tap {
    pub(super) fn new(socket: Arc<dyn Outbox>) -> Self {
        Self { socket, queue: Mutex::default(), added: Notify::new() }
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn add(&self, event: Event) {
        let mut queue = self.queue();
        if queue.has_overflowed {
            return;
        }
        queue.bytes += event.bytes();
        queue.events.push_back(event);
        if queue.bytes <= MAX_BYTES {
            return self.added.notify_one();
        }
        *queue = Queue { has_overflowed: true, ..Queue::default() };
        drop(queue);
        self.socket.notify(Notice::End(CloseCode::Overloaded));
    }

    pub(super) async fn next(&self) -> Event {
        loop {
            if let Some(event) = self.take() {
                return event;
            }
            self.added.notified().await;
        }
    }

    fn take(&self) -> Option<Event> {
        let mut queue = self.queue();
        let event = queue.events.pop_front()?;
        queue.bytes -= event.bytes();
        if queue.events.is_empty() {
            // An idle view keeps no memory for them.
            queue.events = VecDeque::new();
        }
        Some(event)
    }
}

impl Outbox for Tap {
    fn encoding(&self) -> Encoding {
        self.socket.encoding()
    }

    /// Acknowledgements don't wait for the view.
    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome {
        let (own, acks) = frames.split_at(match class {
            FrameClass::Acks => 0,
            FrameClass::EntriesAndAcks => 1,
            FrameClass::Stream | FrameClass::Deferrable | FrameClass::Answer | FrameClass::Ephemeral => {
                frames.len()
            }
        });
        own.iter().for_each(|frame| self.add(Event::Frame(frame.clone())));
        if acks.is_empty() { PushOutcome::Taken } else { self.socket.push(acks, FrameClass::Acks) }
    }

    fn wants_latest(&self) -> bool {
        true
    }

    fn wants_streamed(&self) -> bool {
        self.socket.wants_streamed()
    }

    fn wants_view(&self) -> bool {
        true
    }

    fn settle(&self, room: RoomId, writer: WriterId, n: u64) -> bool {
        self.socket.settle(room, writer, n)
    }

    fn notify(&self, notice: Notice) {
        match notice {
            Notice::Changed(change) => return self.add(Event::Changed(change)),
            Notice::Removed { room, .. } => self.add(Event::Removed(room)),
            _ => {}
        }
        self.socket.notify(notice);
    }

    fn request_report(&self) {
        self.socket.request_report();
    }
}
