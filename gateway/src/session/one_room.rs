//! Keeps other rooms from a session whose token is limited to one.

use std::sync::Arc;

use actors::{
    Notice, Outbox, Session,
    session::{FrameClass, PushOutcome},
};
use bytes::Bytes;
use protocol::{Encoding, RoomId, WriterId};

/// The session as the actors of users get it. They speak of all the user's rooms, so without a right to these it takes no frames
/// from them. Rooms get the session itself.
pub(super) fn for_users(session: &Session, only_room: Option<RoomId>) -> Session {
    let Some(room) = only_room else { return session.clone() };
    Session { outbox: Arc::new(NoticesOnly { outbox: Arc::clone(&session.outbox), room }), ..session.clone() }
}

struct NoticesOnly {
    outbox: Arc<dyn Outbox>,
    room: RoomId,
}

impl Outbox for NoticesOnly {
    fn encoding(&self) -> Encoding {
        self.outbox.encoding()
    }

    /// The acknowledgements of a room on another node come this way, too.
    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome {
        if class == FrameClass::Acks { self.outbox.push(frames, class) } else { PushOutcome::Taken }
    }

    fn settle(&self, room: RoomId, writer: WriterId, n: u64) -> bool {
        self.outbox.settle(room, writer, n)
    }

    fn notify(&self, notice: Notice) {
        if !matches!(notice, Notice::Removed { room, .. } if room != self.room) {
            self.outbox.notify(notice);
        }
    }

    fn request_report(&self) {
        self.outbox.request_report();
    }
}
