//! What actors send each other. A message is built once and passed on whole. This module only holds data, and every
//! actor may import it.

use std::collections::BTreeMap;

use protocol::{
    Body, Entry, ErrorCode, FileId, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId,
    client::{HistoryFrom, RequestId},
    encryption::CommitEntry,
    entry::{Durability, HistoryAccess, Role, Visibility},
    moderation::{Permitted, RoomPermissions},
    server::{Ack, Gap, Opened, Page, Reset},
};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::bots::is_bot,
    traits::{
        log::LogCounts,
        members::{InviteRecord, Mention, RoomRecord},
    },
};
use telemetry::{Span, TraceContext};
use tokio::sync::oneshot;

use crate::{
    admission::AdmissionPermit,
    room_counts::{Deletions, unread_for},
    session::{Notice, Refusal, Session},
};

/// A request to receive a room's stream.
#[derive(Debug, Clone)]
pub struct OpenRequest {
    /// The session that asks.
    pub session: Session,
    /// The client's request id; `None` when the client resumes.
    pub id: Option<RequestId>,
    /// The room to open.
    pub room: RoomId,
    /// The last entry that the client has; `None` begins with the newest entries.
    pub after: Option<Seq>,
    /// The incarnation of the room that `after` belongs to.
    pub incarnation: Option<Incarnation>,
    /// The trace of the request.
    pub trace: TraceContext,
}

/// An entry that a user wants to add to a room.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NewEntry {
    /// The author.
    pub user: UserId,
    /// Who counts the sends; a repeat has the same writer and `n`.
    pub writer: WriterId,
    /// The writer's counter, from 1 without gaps.
    pub n: u64,
    /// Message, reply, edit, deletion or reaction.
    pub kind: Kind,
    /// The entry that it refers to.
    pub target: Option<Seq>,
    /// The content.
    pub body: Body,
    /// What its author had been shown of the room.
    #[serde(default, skip_serializing_if = "Seen::is_all")]
    pub seen: Seen,
    /// The trace of the send. Between nodes it travels in the envelope.
    #[serde(skip)]
    pub trace: TraceContext,
}

/// What the author of a message had been shown of its room. The message moves their read mark only past that.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Seen {
    /// Every message.
    #[default]
    All,
    /// The messages up to this entry.
    UpTo(Seq),
    /// The messages up to the author's read mark.
    Marked,
    /// Every message, except those after the author's read mark that mention them.
    AllButMentions,
}

impl Seen {
    /// What a client has said, or else `default`. A bot has seen everything, because most bots set no read marks.
    pub fn of(author: UserId, said: Option<Seq>, default: Self) -> Self {
        if is_bot(author) { Self::All } else { said.map_or(default, Self::UpTo) }
    }

    pub(crate) fn is_all(&self) -> bool {
        *self == Self::All
    }
}

/// A room to create.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NewRoom {
    /// Its id: random, or [`crate::rooms::direct_room`].
    pub room: RoomId,
    /// The user who creates it and becomes its owner.
    pub by: UserId,
    /// In a direct room, the other user, who becomes an owner, too.
    pub peer: Option<UserId>,
    /// The shown name.
    pub name: String,
    /// What the room is about.
    pub topic: String,
    /// Who finds the room.
    pub visibility: Visibility,
    /// Whether its messages are stored.
    pub durability: Durability,
    /// How far back members can read.
    pub history: HistoryAccess,
}

/// A change of a room or its members. Becomes an entry of the log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RoomCommand {
    /// Join a public room, or a private one as invited or with this invitation.
    Join {
        /// The invitation as it is stored.
        invite: Option<InviteRecord>,
    },
    /// Leave the room.
    Leave,
    /// Allow a user to join.
    Invite(UserId),
    /// Remove a user, who may join again.
    Kick(UserId),
    /// Remove a user, who may not join again.
    Ban(UserId),
    /// Allow a banned user to join again.
    Unban(UserId),
    /// Keep a user from sending.
    Mute {
        /// The user to mute.
        user: UserId,
        /// When the mute ends; `None` is never.
        until: Option<Millis>,
    },
    /// End a mute.
    Unmute(UserId),
    /// Change the role of a user.
    SetRole {
        /// The user whose role changes.
        user: UserId,
        /// The new role.
        role: Role,
    },
    /// Change the room; what is `None` stays.
    Update {
        /// The shown name.
        name: Option<String>,
        /// What the room is about.
        topic: Option<String>,
        /// Who finds the room. Direct rooms stay direct, and no other room becomes direct.
        visibility: Option<Visibility>,
        /// How far back members can read.
        history: Option<HistoryAccess>,
        /// Least seconds between two sends of one member.
        slow_mode_s: Option<u32>,
    },
    /// In a direct room: refuse messages of the other user.
    Block,
    /// End a block.
    Unblock,
    /// Delete the room.
    Delete,
    /// Set or remove the room's picture.
    SetAvatar(Option<FileId>),
    /// Give the room a new key.
    Commit {
        /// The entry for a commit that is checked and stored.
        entry: CommitEntry,
        /// It was checked against the log up to here. If somebody was removed or their keys have changed since, it is a `conflict`.
        checked_upto: Seq,
    },
    /// The user has new keys, or has lost a device.
    KeysChanged,
    /// A change for which no role in the room is needed. The caller has checked the rights.
    Administer(AdminCommand),
    /// Change who may do what.
    SetPermissions(PermissionChange),
}

/// New values for the fields of [`RoomPermissions`]; what is `None` stays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `RoomPermissions`")]
pub struct PermissionChange {
    pub post: Option<Permitted>,
    pub pin: Option<Permitted>,
    pub invite: Option<Permitted>,
    pub mention_all: Option<Permitted>,
}

impl PermissionChange {
    pub(crate) fn applied_to(self, mut permissions: RoomPermissions) -> RoomPermissions {
        permissions.post = self.post.unwrap_or(permissions.post);
        permissions.pin = self.pin.unwrap_or(permissions.pin);
        permissions.invite = self.invite.unwrap_or(permissions.invite);
        permissions.mention_all = self.mention_all.unwrap_or(permissions.mention_all);
        permissions
    }
}

/// What the administrators of a server can do to any room but direct rooms and group conversations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdminCommand {
    /// The user who gives the command joins, unless they were in the room before. For the first rooms of a new account.
    Admit,
    /// Make a user a member.
    Add(UserId),
    /// Remove a member with their bots, or withdraw an invitation.
    Remove(UserId),
    /// Change the role of a member.
    SetRole {
        /// The member.
        user: UserId,
        /// The new role.
        role: Role,
    },
    /// Make the room read-only, or writable again.
    SetArchived(bool),
    /// Delete the room.
    Delete,
    /// Add a `room` entry that changes nothing, on which clients read the room again.
    Announce,
    /// Make a user a member, for whom earlier messages are unread. For a backend and its staff.
    Assign(UserId),
}

/// The result of a retention run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RetentionOutcome {
    /// The oldest entry that is still stored.
    pub first: Seq,
    /// How many entries were removed.
    pub removed: u64,
}

/// A send on its way into the room, with the way to answer it.
#[derive(Debug)]
pub(crate) struct SendRequest {
    pub(crate) entry: NewEntry,
    pub(crate) reply: ReplyTo,
    pub(crate) permit: Option<AdmissionPermit>,
    /// Covers the send from its arrival in the room until it is durable; empty if it is not traced.
    pub(crate) span: Span,
    /// For a bot in a direct room: whether the store has said that its owner is not blocked.
    pub(crate) is_block_checked: bool,
    /// Its author's read mark; 0 if that is of no use. `None` until the room has decided whether to read it.
    pub(crate) read_mark: Option<Seq>,
    /// Whether its author was erased while it waited in the room.
    pub(crate) is_author_erased: bool,
    /// For a deletion by an administrator of the server, who need not be a member: when its target was reported.
    pub(crate) reported_at: Option<Millis>,
    /// Whether the room's backend sends it, as the system or as one of its users.
    pub(crate) is_from_backend: bool,
    pub(crate) hook: HookState,
}

/// How far a send is with the message hook of the room's backend.
#[derive(Debug)]
pub(crate) enum HookState {
    /// There is no hook for it, or the hook has accepted it.
    Passed,
    /// The hook has to be asked.
    Due,
    /// The entry has the hook's body. Repeats have this original one.
    Replaced(Box<Body>),
}

impl SendRequest {
    pub(crate) fn new(entry: NewEntry, reply: ReplyTo, permit: Option<AdmissionPermit>) -> Self {
        Self {
            entry,
            reply,
            permit,
            span: Span::NONE,
            is_block_checked: false,
            read_mark: None,
            is_author_erased: false,
            reported_at: None,
            is_from_backend: false,
            hook: HookState::Passed,
        }
    }
}

/// An [`OpenRequest`] on its way into the room.
#[derive(Debug)]
pub(crate) struct OpenAttempt {
    pub(crate) open: OpenRequest,
    pub(crate) guard: OpenGuard,
    /// Held until the room has decided.
    pub(crate) permit: Option<AdmissionPermit>,
    /// Whether the store has confirmed the owner since the request arrived.
    pub(crate) is_confirmed: bool,
}

impl OpenAttempt {
    pub(crate) fn new(open: OpenRequest, permit: Option<AdmissionPermit>) -> Self {
        Self { guard: OpenGuard::new(&open), open, permit, is_confirmed: false }
    }

    /// A request that another owner was asked before; its guard goes on.
    pub(crate) fn with(open: OpenRequest, permit: AdmissionPermit, guard: OpenGuard) -> Self {
        Self { open, guard, permit: Some(permit), is_confirmed: false }
    }
}

/// A room's newest entry, how far a member has read, and what is left.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReadPosition {
    /// The newest entry; 0 if there is none.
    pub head: Seq,
    /// Everything up to here is read.
    pub read: Seq,
    /// Messages and replies behind it; in an ephemeral room, all entries.
    pub unread: u64,
    /// Those of them that mention the member or everybody in the room.
    pub mentions: u64,
}

impl ReadPosition {
    /// In a durable room, whose log was counted from the mark `read` on.
    pub(crate) fn counted(read: Seq, log: &LogCounts, mentions: impl Iterator<Item = Mention>) -> Self {
        let (unread, mentions) =
            unread_for(read, log.head, log.total.since(log.read), &log.deleted, mentions);
        Self { head: log.head, read, unread, mentions }
    }
}

/// A request for the entries of a room that members are told of who don't have it open.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LatestRequest {
    pub(crate) room: RoomId,
    /// The head that they were told last.
    pub(crate) after: Seq,
    /// The head that they are told now.
    pub(crate) upto: Seq,
    pub(crate) users: Vec<UserId>,
}

/// The answer to a [`LatestRequest`]. Entries and rights are of one moment.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct LatestEntries {
    pub(crate) entries: Vec<Entry>,
    /// For each user of the request, the first entry that they may read; `None` if there is none.
    pub(crate) firsts: Vec<Option<Seq>>,
    /// Whether sessions that ask for previews get only these.
    pub(crate) has_previews: bool,
}

/// A request for the newest entries of an ephemeral room, which exist in memory only.
#[derive(Debug)]
pub(crate) struct RecentRequest {
    pub(crate) user: UserId,
    pub(crate) from: Option<HistoryFrom>,
    pub(crate) limit: usize,
    pub(crate) reply: Responder<Page>,
    /// Whether the store has confirmed the owner since the request arrived.
    pub(crate) is_confirmed: bool,
}

/// A command with the way to answer it.
pub(crate) struct CommandRequest {
    pub(crate) by: UserId,
    pub(crate) command: RoomCommand,
    /// The bot that joins or is invited, if it has an owner.
    pub(crate) bots: BotOwners,
    pub(crate) reply: CommandResponder,
    pub(crate) trace: TraceContext,
}

/// Users' bots, each with its owner. The bots of webhooks and commands have none.
pub(crate) type BotOwners = BTreeMap<UserId, UserId>;

/// The way to answer a request. Dropped without an answer if the room ends first. Holds the mailbox permit until
/// then.
#[derive(Debug)]
pub(crate) struct Responder<T> {
    to: oneshot::Sender<Result<T, Refusal>>,
    _permit: Option<AdmissionPermit>,
}

/// The way to answer a command.
pub(crate) type CommandResponder = Responder<RoomRecord>;

impl<T> Responder<T> {
    pub(crate) fn new(to: oneshot::Sender<Result<T, Refusal>>, permit: Option<AdmissionPermit>) -> Self {
        Self { to, _permit: permit }
    }

    /// Answers. Whoever asked may have stopped waiting.
    pub(crate) fn send(self, result: Result<T, Refusal>) {
        let _ = self.to.send(result);
    }
}

/// Makes sure that a session which asked to open a room gets an answer: dropped while armed, it tells the session to
/// ask again.
#[derive(Debug)]
pub(crate) struct OpenGuard(Option<(Session, RoomId, Option<u64>)>);

impl OpenGuard {
    pub(crate) fn new(open: &OpenRequest) -> Self {
        Self(Some((open.session.clone(), open.room, open.id)))
    }

    /// The session was answered.
    pub(crate) fn disarm(&mut self) {
        self.0 = None;
    }
}

impl Drop for OpenGuard {
    fn drop(&mut self) {
        if let Some((session, room, id)) = self.0.take() {
            session.outbox.notify(Notice::RoomClosed { room, id, code: ErrorCode::Unavailable });
        }
    }
}

/// Who waits for the answer to a send.
#[derive(Debug)]
pub(crate) enum ReplyTo {
    /// A session, which may repeat the send.
    Session { session: Session, attempt: u32 },
    /// A request (REST), which is sent once.
    Request(oneshot::Sender<Result<(Seq, Millis), Refusal>>),
}

impl ReplyTo {
    pub(crate) fn is_same_session(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Session { session, .. }, Self::Session { session: other, .. }) => session.id == other.id,
            (Self::Session { .. } | Self::Request(_), _) => false,
        }
    }

    pub(crate) fn is_repeat(&self) -> bool {
        matches!(self, Self::Session { attempt: 2.., .. })
    }
}

/// The state of a room's stream. An audience gets it when it starts, and whenever the room has a new owner.
pub(crate) struct RoomSnapshot {
    pub(crate) epoch: u64,
    pub(crate) incarnation: Incarnation,
    pub(crate) head: Seq,
    /// The newest entries up to `head`, oldest first.
    pub(crate) recent: Vec<Entry>,
}

/// A committed group of entries, for everybody who receives the room.
#[derive(Debug)]
pub(crate) struct Delivery {
    /// In order, without gaps.
    pub(crate) entries: Vec<Entry>,
    /// The answers to the sends in the group.
    pub(crate) acks: Vec<(ReplyTo, Ack)>,
    /// How these entries count for single users.
    pub(crate) mentioned: Vec<Mention>,
    /// The messages that these entries delete.
    pub(crate) deletions: Deletions,
    /// The user whose membership ends with this group, and why: they get nothing after it.
    pub(crate) removed: Option<(UserId, ErrorCode)>,
    /// The room was deleted: nobody gets anything after this group.
    pub(crate) room_deleted: bool,
    /// The trace of the group's first traced message.
    pub(crate) trace: TraceContext,
    /// Spans that end when the group is handed on: those of the room first, then those of the audience.
    pub(crate) spans: Vec<Span>,
    /// The traced entries. Only on the room's node.
    pub(crate) entry_traces: Vec<(Seq, TraceContext)>,
}

impl Delivery {
    /// A delivery of answers alone.
    pub(crate) fn only_acks(acks: Vec<(ReplyTo, Ack)>) -> Self {
        Self {
            entries: Vec::new(),
            acks,
            mentioned: Vec::new(),
            deletions: Deletions::default(),
            removed: None,
            room_deleted: false,
            trace: TraceContext::NONE,
            spans: Vec::new(),
            entry_traces: Vec::new(),
        }
    }
}

/// A session that may receive the room, and where its stream begins.
#[derive(Debug)]
pub(crate) struct AdmittedSession {
    pub(crate) session: Session,
    /// Sent first if the position of the client is void.
    pub(crate) reset: Option<Reset>,
    pub(crate) opened: Opened,
    /// Names the entries that are left out before the stream.
    pub(crate) gap: Option<Gap>,
    /// The stream begins after this entry.
    pub(crate) start: Seq,
    /// The session may read the log from this entry on, and perhaps from an earlier one.
    pub(crate) first: Seq,
    pub(crate) guard: OpenGuard,
}
