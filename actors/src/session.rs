//! What a connection is to the actors.
//!
//! A session is a task of the gateway, not an actor. Actors hold its [`Outbox`] and write to it directly. What only
//! the session can decide reaches it as a [`Notice`].

use std::{fmt, sync::Arc};

use bytes::Bytes;
use protocol::{
    CloseCode, DeviceId, Encoding, ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId, WriterId,
};
use serde::{Deserialize, Serialize};
use store::StoreError;
use telemetry::Span;

use crate::peers::PeerId;

/// Turns a frame into the bytes that a socket sends unchanged: WebSocket header and payload. All sockets with the
/// same encoding share them.
pub trait FrameEncoder: Send + Sync + 'static {
    /// Encodes one whole frame.
    fn encode(&self, frame: &ServerFrame, encoding: Encoding) -> Bytes;
}

/// The write half of one client connection. Never blocks.
pub trait Outbox: Send + Sync + 'static {
    /// The encoding that the client has chosen.
    fn encoding(&self) -> Encoding;

    /// Pushes whole frames in order: all of them or none.
    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome;

    /// Whether the client has asked for `latest` frames.
    fn wants_latest(&self) -> bool {
        false
    }

    /// Whether short previews of large rooms are enough for the client.
    fn wants_previews(&self) -> bool {
        false
    }

    /// Whether the client has asked for unfinished messages.
    fn wants_streamed(&self) -> bool {
        false
    }

    /// Whether the client has asked for `totals` frames.
    fn wants_totals(&self) -> bool {
        false
    }

    /// Whether a [view](protocol::view) is made of the frames. It needs the counts of open rooms, and [`Notice::Changed`].
    fn wants_view(&self) -> bool {
        false
    }

    /// Removes a send from the session's unanswered ones. `false` if it was not among them; then the answer is not
    /// pushed.
    fn settle(&self, room: RoomId, writer: WriterId, n: u64) -> bool;

    /// Hands the session a notice. The queue is bounded: a session that does not keep up is ended by its outbox.
    fn notify(&self, notice: Notice);

    /// Ends the span once everything pushed so far is on the socket.
    fn add_span(&self, span: Span) {
        drop(span);
    }

    /// Asks the session to report its state to whoever waits for it on this node.
    fn request_report(&self) {}

    /// The node that holds the socket, if it is another one. Such an outbox takes notices only.
    fn peer(&self) -> Option<PeerId> {
        None
    }
}

/// How a frame is treated when the outbox is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FrameClass {
    /// Part of a room's stream. When the outbox is full, the caller marks the session as behind, and it catches up
    /// from the log.
    Stream,
    /// As `Stream`, but may wait some milliseconds while the socket pauses (see [`crate::FlushScheduler`]), so that
    /// entries of several rooms leave in one write.
    Deferrable,
    /// As `Stream`: entries, and then acknowledgements, which overtake entries that wait for a slow client.
    EntriesAndAcks,
    /// An answer that catch-up does not repeat. Has a reserve of its own; when that is full, the connection closes.
    Answer,
    /// As `Answer`: acknowledgements, which overtake entries that wait for a slow client.
    Acks,
    /// Typing, presence, heads, changes, drafts, receipts, unfinished text: dropped when more than a little is pending. They also
    /// wait while the socket pauses.
    Ephemeral,
}

/// The result of a push.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PushOutcome {
    /// Written or queued.
    Taken,
    /// Not taken: too much is pending.
    Full,
    /// Not taken: the connection is closing.
    Dead,
}

/// Something that only the session can act on.
#[derive(Debug, Clone, PartialEq)]
pub enum Notice {
    /// A send was refused. The session ignores the notice unless `attempt` is its latest one for this send. After an
    /// earlier attempt a refusal is no longer definite: that attempt may have been stored.
    Refused {
        /// The room of the send.
        room: RoomId,
        /// The writer that counted it.
        writer: WriterId,
        /// The writer's counter of the send.
        n: u64,
        /// The session's attempt that is refused, from 1.
        attempt: u32,
        /// The reason.
        refusal: Refusal,
    },
    /// The room's stream continues without this session. It reads the log after `at`, then calls
    /// [`crate::Rooms::rejoin`].
    Behind {
        /// The room of the stream.
        room: RoomId,
        /// The last entry pushed to this session.
        at: Seq,
        /// The newest entry delivered in the room.
        head: Seq,
    },
    /// The session does not receive this room: the user left or was removed, or the request to open it was refused.
    /// The session still has to send `closed`, or `error` if it answers a request.
    RoomClosed {
        /// The room that is closed.
        room: RoomId,
        /// The request to open it, if that is what was refused.
        id: Option<u64>,
        /// The reason.
        code: ErrorCode,
    },
    /// The user is not in this room any more. The session has to send `closed`, unless the end of the room's stream
    /// says it, too.
    Removed {
        /// The room.
        room: RoomId,
        /// The reason.
        code: ErrorCode,
    },
    /// The session receives this room from now on: `opened` was pushed.
    Opened {
        /// The opened room.
        room: RoomId,
    },
    /// The room's actor ended, and what was sent to it may be lost: unanswered sends have to be repeated. Streams
    /// continue by themselves.
    RoomEnded {
        /// The room of the actor.
        room: RoomId,
    },
    /// The audience ended: the session opens the room again after the last entry that it was given.
    AudienceEnded {
        /// The room of the audience.
        room: RoomId,
        /// The last entry pushed to this session.
        at: Seq,
    },
    /// The user's home has dropped this session: it calls [`crate::Users::connect`] again.
    UserEnded,
    /// The user's own state has changed. Only for an outbox that [wants a view](Outbox::wants_view).
    Changed(OwnChange),
    /// The session closes with this code.
    End(CloseCode),
}

/// Which part of a user's own state has changed. Nodes exchange it, so only add variants at the end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnChange {
    /// Any part. A node of the previous release does not say which.
    Any,
    /// Preferences, notification settings or keys.
    Settings,
    /// The blocked users.
    Blocks,
    /// The states of inbox items in this room.
    Inbox(RoomId),
    /// Scheduled messages or reminders.
    Later,
}

/// Why a request was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("{code:?}: {message}")]
pub struct Refusal {
    /// The error code that the client gets.
    pub code: ErrorCode,
    /// An explanation for people.
    pub message: String,
    /// When to try again, in milliseconds.
    pub retry_after_ms: Option<u64>,
    /// Nothing was stored for this request, and nothing will be.
    pub definite: bool,
    /// With `out_of_order`: the counter to continue with.
    pub expected: Option<u64>,
    /// With `stored`: the position of the entry, if it is known.
    pub seq: Option<Seq>,
}

impl Refusal {
    /// A definite refusal.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            retry_after_ms: None,
            definite: true,
            expected: None,
            seq: None,
        }
    }

    /// The store failed and has definitely not done what was asked.
    pub(crate) fn unavailable(error: &StoreError) -> Self {
        let message = match error {
            StoreError::Full(_) => "the server's disk is full",
            _ => "the database is not available",
        };
        Self::new(ErrorCode::Unavailable, message).retry_after(1_000)
    }

    /// Adds when to try again, in milliseconds.
    pub fn retry_after(mut self, millis: u64) -> Self {
        self.retry_after_ms = Some(millis);
        self
    }
}

/// The refusal when the store has failed, which is logged.
pub fn store_is_away(error: &StoreError) -> Refusal {
    tracing::warn!(%error, "the database failed");
    Refusal::unavailable(error)
}

/// Whatever counts a session as starting. It is dropped when the session has its first unread counts, or when it has
/// ended and the reads for it have, too.
pub type StartGuard = Option<Arc<dyn Send + Sync>>;

/// One connection of a user, as actors hold it. Cheap to clone.
#[derive(Clone)]
pub struct Session {
    /// Names the connection, on all nodes.
    pub id: SessionId,
    /// The user who is signed in.
    pub user: UserId,
    /// The sign-in that the connection belongs to.
    pub device: DeviceId,
    /// Its write half.
    pub outbox: Arc<dyn Outbox>,
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("id", &self.id).field("user", &self.user).finish_non_exhaustive()
    }
}
