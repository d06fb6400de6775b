//! The inputs of a room's state, and the outputs that the actor carries out.

use protocol::{
    ErrorCode, Seq, UserId, WriterId,
    server::{Ack, Page},
};
use store::{
    StoreError,
    rules::{
        people::group_names::GroupNames,
        removal::{
            erasure::{EraseError, Erased},
            retention::RemovedEntries,
        },
    },
    traits::{
        log::{Row, WriterMark},
        members::{DerivedUpdates, MemberState, RoomRecord},
    },
};
use telemetry::{Span, TraceContext};

use crate::{
    admission::AdmissionPermit,
    imported::{ImportBatch, ImportedContent},
    message_hooks::Verdict,
    messages::{
        AdmittedSession, BotOwners, CommandResponder, Delivery, NewEntry, NewRoom, OpenAttempt,
        RecentRequest, ReplyTo, Responder, RetentionOutcome, RoomCommand, SendRequest,
    },
    session::{Refusal, Session},
    streamed::{StreamedCall, StreamedReply, StreamedUpdate},
};

/// What the store has done in a part of an erasure.
#[derive(Debug)]
pub(crate) struct ErasedPart {
    pub(crate) rows: Erased,
    /// Only in a group conversation with erased people.
    pub(crate) names: Option<Box<GroupNames>>,
}

/// A batch of an import. It is answered like a send, with the position of its last entry.
#[derive(Debug)]
pub(crate) struct ImportCall {
    pub(crate) batch: ImportBatch,
    pub(crate) reply: ReplyTo,
    pub(crate) permit: Option<AdmissionPermit>,
}

impl ImportCall {
    pub(super) fn refused(self, refusal: Refusal) -> RoomOutput {
        let Self { reply: to, permit, .. } = self;
        RoomOutput::Refuse { to, writer: WriterId::default(), n: 0, refusal, span: Span::NONE, permit }
    }
}

/// An input: a request, or an answer of the store.
#[derive(Debug)]
pub(crate) enum RoomInput {
    /// A session wants to receive the room.
    Open(OpenAttempt),
    /// A user sends an entry.
    Send(SendRequest),
    /// A user changes the room or its members.
    Command {
        by: UserId,
        command: RoomCommand,
        bots: BotOwners,
        reply: CommandResponder,
        trace: TraceContext,
    },
    /// A user creates the room.
    Create { new: Box<NewRoom>, bots: BotOwners, reply: CommandResponder },
    /// How far the store knows a writer to have counted.
    WriterLoaded { writer: WriterId, mark: Result<Option<WriterMark>, StoreError> },
    /// The entry that a waiting send refers to.
    TargetLoaded { writer: WriterId, target: Seq, found: Result<Option<TargetEntry>, StoreError> },
    /// Whether the owner of a bot whose send waits is blocked.
    BlockLoaded { writer: WriterId, is_blocked: Result<bool, StoreError> },
    /// The read mark of the author whose send waits.
    ReadMarkLoaded { writer: WriterId, mark: Result<Seq, StoreError> },
    /// What the message hook says about the first waiting send of a writer.
    HookAnswered { writer: WriterId, verdict: Verdict },
    /// A user reads the newest entries of an ephemeral room.
    Recent(RecentRequest),
    /// A request about a streamed message.
    Streamed(Box<StreamedCall>),
    /// An import adds entries.
    Import(Box<ImportCall>),
    /// The append that was requested may start now.
    AppendPermitted,
    /// Apply the retention policy. Without `reply`, the room itself looks whether something is due.
    Retain { reply: Option<Responder<RetentionOutcome>> },
    /// The store has finished a part of the retention run.
    RetentionPartDone(Result<RemovedEntries, StoreError>),
    /// Remove everything that this user has written.
    Erase { user: UserId, reply: Responder<Erased> },
    /// The store has finished a part of the erasure.
    ErasurePartDone(Result<ErasedPart, EraseError>),
    /// The group is in the log. Up to `marked_upto` the store's marks of writers are complete.
    Appended { marked_upto: Seq },
    /// A run over deleted content has ended. If it has failed, it has to be repeated from this deletion on.
    DeletedErased { repeat_from: Option<Seq> },
    /// The group is not in the log and never will be.
    AppendRefused(StoreError),
}

/// What the room decides from its memory alone. Another node may have claimed the room meanwhile.
#[derive(Debug)]
pub(crate) enum Unconfirmed {
    /// A request that is decided once the owner is confirmed.
    Request(Box<RoomInput>),
    /// An answer: a [`RoomOutput::Refuse`], `AnswerCommand`, `AnswerStreamed` or `AnswerErasure`.
    Answer(Box<RoomOutput>),
}

impl Unconfirmed {
    /// Whether the store has confirmed the owner since the request arrived.
    pub(crate) fn is_confirmed(&self) -> bool {
        let Self::Request(request) = self else { return false };
        match &**request {
            RoomInput::Open(opening) => opening.is_confirmed,
            RoomInput::Recent(recent) => recent.is_confirmed,
            _ => false,
        }
    }
}

impl RoomInput {
    /// Notes that the store has confirmed the owner since the request arrived.
    pub(crate) fn set_confirmed(&mut self) {
        match self {
            Self::Open(opening) => opening.is_confirmed = true,
            Self::Recent(recent) => recent.is_confirmed = true,
            _ => {}
        }
    }

    /// Whether it may create the room.
    pub(crate) fn creates(&self) -> bool {
        match self {
            Self::Import(call) => call
                .batch
                .entries
                .first()
                .is_some_and(|first| matches!(first.content, ImportedContent::Room(_))),
            other => matches!(other, Self::Create { .. }),
        }
    }

    /// Whether it is a request; otherwise it is an answer to the room.
    pub(crate) fn is_request(&self) -> bool {
        match self {
            Self::Open(_)
            | Self::Send(_)
            | Self::Command { .. }
            | Self::Create { .. }
            | Self::Recent(_)
            | Self::Streamed(_)
            | Self::Import(_)
            | Self::Retain { reply: Some(_) }
            | Self::Erase { .. } => true,
            Self::WriterLoaded { .. }
            | Self::TargetLoaded { .. }
            | Self::BlockLoaded { .. }
            | Self::ReadMarkLoaded { .. }
            | Self::HookAnswered { .. }
            | Self::AppendPermitted
            | Self::Retain { reply: None }
            | Self::RetentionPartDone(_)
            | Self::ErasurePartDone(_)
            | Self::Appended { .. }
            | Self::DeletedErased { .. }
            | Self::AppendRefused(_) => false,
        }
    }
}

/// An output, which the actor carries out.
#[derive(Debug)]
pub(crate) enum RoomOutput {
    /// Request a permit to append; answered by `AppendPermitted`. Until then the group grows.
    RequestAppendPermit,
    /// Append these rows; answered by `Appended` or `AppendRefused`. `traces` belong to the traced sends among them.
    Append { rows: Vec<Row>, derived: Box<DerivedUpdates>, traces: Vec<TraceContext> },
    /// Look up how far a writer has counted.
    LoadWriter(WriterId),
    /// Look up the entry that a send refers to.
    LoadTarget { writer: WriterId, target: Seq },
    /// Look up whether `person` has blocked `owner`.
    LoadBlock { writer: WriterId, person: UserId, owner: UserId },
    /// Look up the user's read mark in the room, or in a thread. If the mark is before `mentions_upto`, also look up whether an unread
    /// message mentions the user: only that matters, and the room no longer has those entries in memory.
    LoadReadMark { writer: WriterId, user: UserId, thread: Option<Seq>, mentions_upto: Seq },
    /// Ask the message hook of the room's backend; answered by `HookAnswered`.
    CallHook(NewEntry),
    /// Pass a committed group to everybody who receives the room, with the answers.
    Deliver(Delivery),
    /// Answer a repeated send.
    Ack { to: ReplyTo, ack: Ack },
    /// Refuse a send.
    Refuse {
        to: ReplyTo,
        writer: WriterId,
        n: u64,
        refusal: Refusal,
        span: Span,
        permit: Option<AdmissionPermit>,
    },
    /// Answer a command.
    AnswerCommand { to: CommandResponder, result: Result<RoomRecord, Refusal> },
    /// Answer a reader.
    AnswerReader { to: Responder<Page>, page: Result<Page, Refusal> },
    /// Answer a request about a streamed message.
    AnswerStreamed { to: Responder<StreamedReply>, result: Result<StreamedReply, Refusal> },
    /// Tell everybody who receives the room of a streamed message.
    Streamed(StreamedUpdate),
    /// Look in the store whether this is still the owner. Nothing waits for the result.
    CheckEpoch,
    /// Run one step of retention; answered by `RetentionPartDone`.
    Retain,
    /// Drop entries below this one from all memory.
    DropBelow { below: Seq },
    /// Answer a retention request.
    AnswerRetention { to: Responder<RetentionOutcome>, result: Result<RetentionOutcome, Refusal> },
    /// Remove what this user has written from these entries; answered by `ErasurePartDone`.
    Erase { user: UserId, after: Seq, upto: Seq },
    /// Remove from the log what the deletions from `first` to `head` hide; answered by `DeletedErased`.
    EraseDeleted { first: Seq, head: Seq },
    /// Remove what this user has written from the memory of everybody who receives the room.
    EraseFromMemory { user: UserId },
    /// Answer an erasure request.
    AnswerErasure { to: Responder<Erased>, result: Result<Erased, Refusal> },
    /// Let a session receive the room.
    Admit(AdmittedSession),
    /// Confirm in the store that this is still the owner, and wait until the log is durable up to `upto`. Then go on
    /// with the request or give the answer.
    Confirm { what: Unconfirmed, upto: Seq },
    /// Refuse to open the room.
    RefuseOpen { session: Session, id: Option<u64>, code: ErrorCode },
    /// A user's membership has changed: update their list of rooms.
    MembershipChanged { user: UserId, state: MemberState, head: Seq },
    /// End the actor.
    Retire,
}

impl RoomOutput {
    /// The same answer with this result.
    pub(crate) fn refused(self, refusal: Refusal) -> Self {
        match self {
            Self::Refuse { to, writer, n, span, permit, .. } => {
                Self::Refuse { to, writer, n, refusal, span, permit }
            }
            Self::AnswerCommand { to, .. } => Self::AnswerCommand { to, result: Err(refusal) },
            Self::AnswerErasure { to, .. } => Self::AnswerErasure { to, result: Err(refusal) },
            Self::AnswerStreamed { to, .. } => Self::AnswerStreamed { to, result: Err(refusal) },
            other => other,
        }
    }
}

/// What has to be known of an entry to edit or delete it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TargetEntry {
    pub(crate) author: UserId,
    /// Whether a user has sent it: the server's own entries can't be deleted.
    pub(crate) is_user_content: bool,
    /// Whether it is a message or reply: nothing else can be edited.
    pub(crate) is_message: bool,
    /// Whether it is a reply in a thread, which begins no thread of its own.
    pub(crate) is_in_thread: bool,
    /// Whether it is deleted already: then nothing can be added to it.
    pub(crate) is_masked: bool,
    /// Whether its body has the field `trusted`.
    pub(crate) has_trusted: bool,
}
