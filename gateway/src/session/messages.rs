//! What happens to a session and what it decides, as values: a test can make all of them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

pub(super) use actors::Now;
use actors::{Notice, rooms::CheckedPosition, session::Refusal, users::Allowance};
use operations::credentials::Identity;
use protocol::{
    ClientFrame, CloseCode, DecodeError, ErrorCode, Incarnation, RoomId, Seq, ServerFrame, UserId, WriterId,
    client::{Authors, History, Open, PresenceStatus, Read, Refresh, RequestId, Resume, Send},
    server::{self, Closed, Goodbye, Page, Refused},
    view::ViewRequest,
};

/// What happens to a session.
#[derive(Debug)]
pub(super) enum SessionInput {
    /// The client is identified and resumes these rooms.
    Welcomed(BTreeMap<RoomId, Resume>),
    /// The client sent a frame, or something that is none.
    Frame(Result<ClientFrame, DecodeError>),
    /// The view needs the stream of a room.
    OpenForView(Open),
    /// The client sent a WebSocket ping or pong.
    ControlFrame,
    /// An actor tells the session something.
    Notice(Notice),
    /// The request to open a room was refused before the room got it.
    OpenRefused { room: RoomId, refusal: Refusal },
    /// The check value of a position was compared with the log.
    PositionChecked { room: RoomId, position: CheckedPosition, is_lost: Result<bool, Refusal> },
    /// Work has ended.
    WorkDone(WorkResult),
    /// Missed entries up to `at` were pushed; `all` of a page, or what fitted into the outbox.
    CaughtUp { room: RoomId, at: Seq, all: bool },
    /// A page did not fit into the outbox: read it again later.
    PageNotPushed(Work),
    /// A deadline has passed.
    Tick,
    /// The gateway stops; the client should reconnect after this time.
    Stop(Duration),
}

/// What a session does next.
#[derive(Debug, PartialEq)]
pub(super) enum SessionAction {
    /// Send a frame to the client.
    SendFrame(ServerFrame),
    /// Ask the room to let the session subscribe.
    OpenRoom { room: RoomId, id: Option<RequestId>, after: Option<Seq>, incarnation: Option<Incarnation> },
    /// Find out whether a restore has lost the client's position.
    CheckPosition(RoomId, CheckedPosition),
    /// Unsubscribe from the room.
    LeaveRoom(RoomId),
    /// Tell the user's home whether the session subscribes to the room, which then needs no unread counts.
    WatchRoom { room: RoomId, open: bool },
    /// Subscribe to the room again, after catching up to `at`.
    RejoinRoom { room: RoomId, at: Seq },
    /// Pass a client's send to its room.
    ForwardSend(Box<Send>),
    /// Queue a client's send that has a key.
    QueueKeyedSend(Box<Send>),
    /// Change what the view shows.
    ChangeView(Box<ViewRequest>),
    /// Add the messages of a room or a thread to the view. `is_open`: whether the session has the room's stream already.
    OpenInView { open: Open, is_open: bool },
    /// Pass all unanswered sends to the room again.
    Resend(RoomId),
    /// The same for all rooms that have not answered for too long.
    ResendOverdue,
    /// A room refused a send.
    RefuseSend { room: RoomId, writer: WriterId, n: u64, attempt: u32, refusal: Refusal },
    /// Tell the room that the user is typing.
    Typing(RoomId),
    /// Set the user's status on this connection.
    SetStatus(PresenceStatus),
    /// Stop watching the status of these users.
    UnwatchUsers(Vec<UserId>),
    /// Push a page that the client asked for. If it does not fit, the work comes back.
    PushPage(Box<Page>, Work),
    /// Push missed entries, as many as fit.
    PushCatchUp { room: RoomId, frames: Vec<CatchUpFrame> },
    /// Send a WebSocket ping.
    Ping,
    /// Add what the outbox has counted to the metrics.
    UpdateCounters,
    /// End the session.
    End(SocketEnd),
}

impl SessionAction {
    /// Answers a request with an error.
    pub(super) fn error(id: Option<RequestId>, room: Option<RoomId>, refusal: Refusal) -> Self {
        Self::SendFrame(error_frame(id, room, refusal))
    }

    /// Tells the client that a room is closed: as an answer with `id`, with a reason if the server closed it.
    pub(super) fn closed(room: RoomId, id: Option<RequestId>, code: Option<ErrorCode>) -> Self {
        Self::SendFrame(ServerFrame::Closed(Closed { id, room, code }))
    }
}

/// A request to the store or the actors. A session does one at a time.
#[derive(Debug, PartialEq)]
pub(crate) enum Work {
    /// Read a page that the client asked for.
    Page(History),
    /// Read entries that the session missed.
    CatchUp { room: RoomId, at: Seq, limit: usize },
    /// Store a read mark.
    Mark(Read),
    /// Watch the status of these users.
    Watch(Vec<UserId>),
    /// Send the profiles of users of an open room.
    Authors(Authors),
    /// Check a new access token.
    Refresh(Refresh),
    /// Register with the user's home again.
    Connect,
}

/// The result of [`Work`], with what is needed to answer the client.
#[derive(Debug)]
pub(crate) enum WorkResult {
    Page(History, Result<Page, Refusal>),
    CatchUp { room: RoomId, at: Seq, read: Result<Page, Refusal> },
    Mark(RoomId, Result<(), Refusal>),
    Watch(Result<(), Refusal>),
    Authors(RequestId, Result<(), Refusal>),
    Refresh(RequestId, Result<Identity, ErrorCode>),
    Connect(Result<Arc<Allowance>, Refusal>),
}

/// A frame of missed entries, or of a gap in them.
#[derive(Debug, PartialEq)]
pub(crate) struct CatchUpFrame {
    pub(crate) frame: ServerFrame,
    /// The client's position after this frame.
    pub(crate) upto: Seq,
    /// The client's own sends among the entries, by writer and counter: the frame acknowledges them.
    pub(crate) own: Vec<(WriterId, u64)>,
}

/// Why a socket ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SocketEnd {
    /// The server closes it and says why.
    Close(CloseCode),
    /// The client is gone.
    Disconnected,
    /// The client reads nothing: the connection is reset, so that the kernel frees its buffers.
    Reset,
}

impl SocketEnd {
    /// The server's reason to close, if it has one.
    pub(super) fn code(self) -> Option<CloseCode> {
        match self {
            Self::Close(code) => Some(code),
            Self::Reset => Some(CloseCode::Slow),
            Self::Disconnected => None,
        }
    }
}

/// What the last poll of a socket has written.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct WriteProgress {
    /// Bytes written.
    pub(super) written: usize,
    /// Whether bytes wait that the socket does not take.
    pub(super) is_blocked: bool,
}

/// The `error` frame of a refusal.
pub(super) fn error_frame(id: Option<RequestId>, room: Option<RoomId>, refusal: Refusal) -> ServerFrame {
    let Refusal { code, message, retry_after_ms, .. } = refusal;
    ServerFrame::Error(server::Error { id, code, message, room, retry_after_ms })
}

/// The `refused` frame of a refusal.
pub(super) fn refused_frame(room: RoomId, writer: WriterId, n: u64, refusal: Refusal) -> ServerFrame {
    let Refusal { code, message, retry_after_ms, definite, expected, seq } = refusal;
    ServerFrame::Refused(Refused { room, writer, n, code, message, definite, expected, seq, retry_after_ms })
}

/// Tells the client why it is closed, and when to reconnect.
pub(super) fn goodbye_frame(code: CloseCode, after: Duration) -> ServerFrame {
    let after_ms = after.as_millis() as u64;
    ServerFrame::Goodbye(Goodbye {
        code: code.code(),
        reason: code.reason().into(),
        reconnect: true,
        after_ms,
    })
}
