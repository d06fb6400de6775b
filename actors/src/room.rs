//! The actor of one room: the only place that orders its messages. [`state`] decides without I/O; this file and its
//! parts carry the decisions out.
//!
//! In reading order:
//!
//! * [`ownership`]: claims the room from the store, and hands it over;
//! * [`state`]: what the room knows; with [`roster`], [`permissions`], [`dedup`], [`originals`], [`pending`] and [`unfinished`];
//! * [`storage`]: what the room asks of the store; [`hook`]: what it asks of its backend;
//! * [`confirmation`]: makes sure that nobody else owns the room before it answers from memory;
//! * [`fanout`]: passes committed groups to everybody who receives the room, here and on other nodes; with [`typists`];
//! * [`spans`]: what traces show of all this.

mod confirmation;
pub(crate) mod dedup;
mod fanout;
mod hook;
mod originals;
mod ownership;
pub(crate) mod pending;
pub(crate) mod permissions;
mod remote_subscribers;
mod roster;
mod spans;
pub(crate) mod state;
mod storage;
mod typists;
mod unfinished;

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicU64, AtomicUsize, Ordering},
};

use protocol::{RoomId, Seq, UserId, WriterId, entry::Durability};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef};
use store::{
    StoreError,
    rules::{
        owner::{AppendResult, HandOver, Ownership},
        removal::{
            erasure::{EraseError, Erased},
            retention::RemovedEntries,
        },
    },
    traits::{
        log::{AppendPermit, WriterMark},
        members::MemberState,
    },
};
use telemetry::TraceContext;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    time::Instant,
};

use self::{
    confirmation::Confirmations,
    ownership::{Claim, ClaimFailure, ClaimedRoom, Handover},
    remote_subscribers::RemoteSubscribers,
    state::{
        RoomState,
        io::{ErasedPart, ImportCall, RoomInput, RoomOutput, TargetEntry},
    },
    typists::Typists,
};
use crate::{
    admission::Admission,
    audience::{AudienceHandle, Audiences},
    backend_cache::BackendCache,
    changed_rooms::ChangedRooms,
    children::Children,
    committed::{ChangeObserver, CommittedQueue},
    environment::Environment,
    message_hooks::{HookCaller, Verdict},
    messages::{
        BotOwners, CommandRequest, CommandResponder, LatestEntries, LatestRequest, NewRoom, OpenAttempt,
        OpenRequest, RecentRequest, ReplyTo, Responder, RetentionOutcome, SendRequest,
    },
    peers::PeerId,
    remote::{RemoteNodes, receipts::CommitTimes, rpc::PendingCalls},
    session::{Notice, Refusal},
    streamed::{StreamedCall, UnfinishedCounts},
    users::{
        authors::AuthorMarks,
        pending_marks::PendingMarks,
        presence::{PresenceHandle, PresenceMessage},
        threads::ThreadChanges,
        unread::{ClaimStart, UnreadHandle},
    },
};

/// Enough for most inputs. A vector that grows by itself starts with four, a block of over 1 KiB, which glibc is slow
/// to allocate.
const OUTPUTS: usize = 2;

/// Rooms that are handed over at the same time.
pub(crate) const MAX_HANDOVERS: usize = 256;

/// A message to a room's actor: a request of somebody, or the store's answer to the room.
pub(crate) enum RoomMessage {
    /// A session wants to receive the room.
    Open(Box<OpenAttempt>),
    /// A user sends an entry.
    Send(Box<SendRequest>),
    /// A user is typing.
    Typing { user: UserId },
    /// A user changes the room or its members.
    Command(Box<CommandRequest>),
    /// A user creates the room.
    Create(Box<NewRoom>, BotOwners, CommandResponder),
    /// A user reads the newest entries of an ephemeral room.
    Recent(RecentRequest),
    /// A request about a streamed message.
    Streamed(Box<StreamedCall>),
    /// An import adds entries.
    Import(Box<ImportCall>),
    /// A node tells members of new entries. Only a room that is claimed answers.
    Latest(Box<LatestRequest>, oneshot::Sender<LatestEntries>),
    /// The store has answered the claim.
    Claimed(Box<Result<(ClaimedRoom, ClaimStart), ClaimFailure>>),
    /// The store allows the next append.
    AppendPermitted(AppendPermit),
    /// The store has answered the append. Log lines about it name the trace.
    Appended { end: AppendResult, trace: TraceContext },
    /// The store has looked up how far a writer has counted.
    WriterLoaded { writer: WriterId, mark: Result<Option<WriterMark>, StoreError> },
    /// The store has looked up the entry that a send refers to.
    TargetLoaded { writer: WriterId, target: Seq, found: Result<Option<TargetEntry>, StoreError> },
    /// Whether the owner of a bot is blocked.
    BlockLoaded { writer: WriterId, is_blocked: Result<bool, StoreError> },
    /// The read mark of the author whose send waits.
    ReadMarkLoaded { writer: WriterId, mark: Result<Seq, StoreError> },
    /// The backend's message hook has answered, or has failed.
    HookAnswered { writer: WriterId, verdict: Box<Verdict> },
    /// Apply the retention policy now.
    Retain(Responder<RetentionOutcome>),
    /// The store has finished a part of the retention run.
    RetentionPartDone(Result<RemovedEntries, StoreError>),
    /// Remove everything that this user has written.
    Erase { user: UserId, reply: Responder<Erased> },
    /// The store has finished a part of the erasure.
    ErasurePartDone(Result<ErasedPart, EraseError>),
    /// A run over deleted content has ended. If it has failed, it has to be repeated from this deletion on.
    DeletedErased { repeat_from: Option<Seq> },
    /// The store has looked up whether this is still the owner: the newest entry in the log, or `None` if not.
    EpochRead(Result<Option<Seq>, StoreError>),
    /// Answers have waited too long for an append.
    AppendOverdue,
    /// A node subscribes or renews its lease. It has the stream up to this entry, of this epoch.
    Subscribe { peer: PeerId, heard: (Seq, u64) },
    /// A node that has a lease may not get the stream.
    Resume(PeerId),
    /// A subscribed node has received this entry.
    Receipt(Seq),
    /// A node's subscription has ended.
    Unsubscribe(PeerId),
    /// Sessions of this node receive the room, which is placed here now.
    Claim,
    /// Sessions of this node receive the room, which another node may have claimed since.
    Reclaim,
    /// The last owner hands the room to this node.
    TakeOver(HandOver),
    /// The last owner does not have the room any more, or does not answer: claim it.
    NoHandover,
    /// Hand the room over if it is placed on another node. The permit limits how many do so at once.
    HandOver { permit: Option<OwnedSemaphorePermit> },
    /// End without waiting for the store, if the room is placed on another node.
    Abandon,
    /// Nobody has used the room for a while: end if nothing is under way.
    Retire,
    /// Fail, for tests of supervision.
    #[cfg(test)]
    Panic,
}

/// Never leaves this process.
impl ractor::Message for RoomMessage {}

/// What the handle knows of a room's actor.
pub(crate) struct Mailbox {
    pub(crate) admission: Arc<Admission>,
    /// Time of the last use, in milliseconds since [`RoomContext::since`].
    pub(crate) used_at: AtomicU64,
    /// Whether messages are stored; set once the store was asked.
    pub(crate) durability: OnceLock<Durability>,
    /// See [`RoomState::memberships_to_keep`].
    pub(crate) memberships: Arc<AtomicUsize>,
}

impl Mailbox {
    /// Messages that wait in it.
    pub(crate) fn waiting(&self) -> usize {
        self.admission.waiting()
    }
}

pub(crate) type RoomMap = Children<RoomId, RoomMessage, Mailbox>;

/// What all rooms of a node share.
pub(crate) struct RoomContext {
    pub(crate) environment: Environment,
    pub(crate) remote: Arc<RemoteNodes>,
    /// Limits the claims that run at once.
    pub(crate) claims: Semaphore,
    pub(crate) audiences: Audiences,
    pub(crate) unread: UnreadHandle,
    pub(crate) latest_calls: PendingCalls<Option<LatestEntries>>,
    pub(crate) author_marks: AuthorMarks,
    pub(crate) pending_marks: PendingMarks,
    pub(crate) threads: ThreadChanges,
    pub(crate) unfinished: UnfinishedCounts,
    pub(crate) presence: PresenceHandle,
    pub(crate) rooms: Arc<RoomMap>,
    pub(crate) supervisor: ActorCell,
    /// The start of the clock for [`Mailbox::used_at`].
    pub(crate) since: Instant,
    /// Takes what rooms have committed. Set if somebody is notified of it.
    pub(crate) committed: OnceLock<Arc<CommittedQueue>>,
    /// Writes the activity log.
    pub(crate) change_observer: OnceLock<ChangeObserver>,
    pub(crate) backends: Arc<BackendCache>,
    pub(crate) hook_caller: OnceLock<Box<dyn HookCaller>>,
    /// Learns which rooms change.
    pub(crate) changed_rooms: Arc<ChangedRooms>,
    /// The same for the rooms of backends only.
    pub(crate) changed_backend_rooms: Arc<ChangedRooms>,
    /// Limits handovers; see [`MAX_HANDOVERS`].
    pub(crate) handovers: Arc<Semaphore>,
    /// Passes an open request that came too late for this actor to the room's next actor or owner. The handle sets
    /// it: it stands above the actors and starts them, so they can't import it.
    pub(crate) reopen: fn(&Arc<RoomContext>, OpenAttempt),
}

impl RoomContext {
    /// Whether the room has an audience on this node.
    pub(crate) fn has_audience(&self, room: RoomId) -> bool {
        self.audiences.existing(room).is_some()
    }

    /// A user's membership has changed: updates what their sessions on this node see.
    pub(crate) fn membership_changed(&self, room: RoomId, user: UserId, state: MemberState, head: Seq) {
        self.unread.member(user, room, state, head);
        if state != MemberState::Joined {
            self.presence.cast(PresenceMessage::Left(user));
        }
    }
}

/// The actor. Its state is in [`RoomActorState`].
pub(crate) struct RoomActor {
    pub(crate) id: RoomId,
    pub(crate) context: Arc<RoomContext>,
    /// Shared with its [`Mailbox`].
    pub(crate) memberships: Arc<AtomicUsize>,
}

/// What the actor keeps between messages.
pub(crate) struct RoomActorState {
    phase: Phase,
    /// The claim that waits for the last owner to hand the room over.
    waiting_claim: Option<Claim>,
    audience: Option<AudienceHandle>,
    /// The permit for the next append, while the state decides what to append.
    append_permit: Option<AppendPermit>,
    /// The id of the last append. It begins at a random number, so no other owner has it.
    write_id: u128,
    remote_subscribers: RemoteSubscribers,
    commit_times: CommitTimes,
    typists: Typists,
    bucket_indexer: store::traits::log_index::BucketIndexer,
    bucket_watch: store::rules::reading::timeline::BucketWatch,
    /// Set while the room is being handed over.
    handover: Option<Handover>,
    /// Another node owns the room. Set while the append that was under way has no outcome yet.
    is_replaced: bool,
    /// What waits until it is certain that this node owns the room.
    confirmations: Confirmations,
}

enum Phase {
    /// Nothing was requested yet, so the room was not claimed.
    Unclaimed,
    /// The claim is under way. Requests wait here, limited by the room's mailbox permits.
    Claiming(Vec<RoomInput>),
    /// This node owns the room. `ownership` is `None` while an append is under way, so there is one at a time.
    Serving { state: Box<RoomState>, ownership: Option<Box<Ownership>> },
    /// The room was given up. Requests go to the next actor or owner.
    Stopped,
}

impl Actor for RoomActor {
    type Msg = RoomMessage;
    type State = RoomActorState;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<RoomMessage>,
        (): (),
    ) -> Result<RoomActorState, ActorProcessingErr> {
        Ok(RoomActorState {
            phase: Phase::Unclaimed,
            waiting_claim: None,
            audience: None,
            append_permit: None,
            write_id: self.context.environment.random.bits(),
            remote_subscribers: RemoteSubscribers::default(),
            commit_times: CommitTimes::default(),
            typists: Typists::default(),
            bucket_indexer: store::traits::log_index::BucketIndexer::default(),
            bucket_watch: store::rules::reading::timeline::BucketWatch::default(),
            handover: None,
            is_replaced: false,
            confirmations: Confirmations::default(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<RoomMessage>,
        message: RoomMessage,
        actor: &mut RoomActorState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RoomMessage::Open(opening) => self.take(&myself, actor, RoomInput::Open(*opening)),
            RoomMessage::Send(mut send) => {
                actor.remote_subscribers.note_sender(&send.reply);
                self.begin_order_span(&mut send);
                send.hook = self.hook_state(&send);
                self.take(&myself, actor, RoomInput::Send(*send));
            }
            RoomMessage::Command(request) => {
                let CommandRequest { by, command, bots, reply, trace } = *request;
                self.take(&myself, actor, RoomInput::Command { by, command, bots, reply, trace });
            }
            RoomMessage::Create(new, bots, reply) => {
                self.take(&myself, actor, RoomInput::Create { new, bots, reply })
            }
            RoomMessage::Typing { user } => self.typing(actor, user),
            RoomMessage::Recent(recent) => self.take(&myself, actor, RoomInput::Recent(recent)),
            RoomMessage::Streamed(call) => self.take(&myself, actor, RoomInput::Streamed(call)),
            RoomMessage::Import(call) => self.take(&myself, actor, RoomInput::Import(call)),
            RoomMessage::Latest(request, reply) => {
                if let Phase::Serving { state, .. } = &actor.phase {
                    let _ = reply.send(state.latest(&request)); // the caller has stopped waiting
                }
            }
            RoomMessage::Claimed(result) => self.claimed(&myself, actor, *result),
            RoomMessage::AppendPermitted(permit) => self.append_permitted(&myself, actor, permit),
            RoomMessage::Appended { end, trace } => {
                let _named = trace.enter();
                self.appended(&myself, actor, end);
            }
            RoomMessage::WriterLoaded { writer, mark } => {
                self.take(&myself, actor, RoomInput::WriterLoaded { writer, mark });
            }
            RoomMessage::TargetLoaded { writer, target, found } => {
                self.take(&myself, actor, RoomInput::TargetLoaded { writer, target, found });
            }
            RoomMessage::BlockLoaded { writer, is_blocked } => {
                self.take(&myself, actor, RoomInput::BlockLoaded { writer, is_blocked });
            }
            RoomMessage::ReadMarkLoaded { writer, mark } => {
                self.take(&myself, actor, RoomInput::ReadMarkLoaded { writer, mark });
            }
            RoomMessage::HookAnswered { writer, verdict } => {
                self.take(&myself, actor, RoomInput::HookAnswered { writer, verdict: *verdict });
            }
            RoomMessage::Retain(reply) => self.take(&myself, actor, RoomInput::Retain { reply: Some(reply) }),
            RoomMessage::RetentionPartDone(part) => {
                self.take(&myself, actor, RoomInput::RetentionPartDone(part))
            }
            RoomMessage::Erase { user, reply } => self.take(&myself, actor, RoomInput::Erase { user, reply }),
            RoomMessage::ErasurePartDone(part) => {
                // It may have been read from the store before the content was erased there.
                self.summaries().set_overview(self.id, None);
                self.take(&myself, actor, RoomInput::ErasurePartDone(part));
            }
            RoomMessage::DeletedErased { repeat_from } => {
                self.take(&myself, actor, RoomInput::DeletedErased { repeat_from })
            }
            RoomMessage::EpochRead(newest) => self.epoch_read(&myself, actor, newest),
            RoomMessage::AppendOverdue => self.append_overdue(&myself, actor),
            RoomMessage::Subscribe { peer, heard } => self.node_subscribed(&myself, actor, peer, heard),
            RoomMessage::Resume(peer) => self.resume_stream(actor, peer),
            RoomMessage::Receipt(seq) => self.receipt(actor, seq),
            RoomMessage::Claim => self.claim_for_subscribers(&myself, actor),
            RoomMessage::Reclaim => self.reclaim(&myself, actor),
            RoomMessage::Abandon => self.abandon(&myself, actor),
            RoomMessage::Unsubscribe(peer) => actor.remote_subscribers.unsubscribe(peer),
            RoomMessage::TakeOver(from) => self.take_over(&myself, actor, from),
            RoomMessage::NoHandover => self.claim_without_handover(&myself, actor),
            RoomMessage::HandOver { permit } => self.start_handover(&myself, actor, permit),
            RoomMessage::Retire => self.retire_if_idle(&myself, actor),
            #[cfg(test)]
            RoomMessage::Panic => panic!("asked to fail"),
        }
        if let Phase::Serving { state, .. } = &actor.phase {
            self.memberships.store(state.memberships_to_keep(), Ordering::Relaxed);
        }
        Ok(())
    }
}

impl RoomActor {
    /// Passes an input to the state, or keeps it until the room is claimed or handed over.
    fn take(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState, mut input: RoomInput) {
        if let Some(handover) = actor.handover.as_mut().filter(|_| input.is_request()) {
            return handover.held.push(input); // limited by the room's mailbox permits
        }
        match &mut actor.phase {
            Phase::Unclaimed => {
                self.request_room(myself, actor, Claim::new(input.creates()));
                input.set_confirmed(); // by the claim, which begins now
                actor.phase = Phase::Claiming(vec![input]);
            }
            Phase::Claiming(waiting) => waiting.push(input),
            Phase::Serving { .. } => self.decide(myself, actor, input),
            Phase::Stopped if input.is_request() => self.reroute(vec![input]),
            Phase::Stopped => {}
        }
    }

    fn decide(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState, input: RoomInput) {
        let Phase::Serving { state, .. } = &mut actor.phase else { return };
        let mut outputs = Vec::with_capacity(OUTPUTS);
        state.handle(input, self.context.environment.clock.read(), &mut outputs);
        for output in outputs {
            self.perform(myself, actor, output);
        }
        if actor.handover.is_some() {
            self.hand_over_if_idle(myself, actor);
        }
    }

    fn perform(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState, output: RoomOutput) {
        match output {
            RoomOutput::RequestAppendPermit => self.request_append_permit(myself, actor),
            RoomOutput::Append { rows, derived, traces } => {
                self.append(myself, actor, (rows, *derived), &traces)
            }
            RoomOutput::LoadWriter(writer) => self.load_writer(myself, writer),
            RoomOutput::LoadTarget { writer, target } => self.load_target(myself, writer, target),
            RoomOutput::LoadBlock { writer, person, owner } => self.load_block(myself, writer, person, owner),
            RoomOutput::LoadReadMark { writer, user, thread, mentions_upto } => {
                // Later mentions may not be stored yet. While an append is in flight, the room can't tell which.
                let derived_upto = match &actor.phase {
                    Phase::Serving { ownership: Some(ownership), .. } => ownership.marks_upto(),
                    _ => 0,
                };
                self.load_read_mark(myself, writer, user, thread, mentions_upto.min(derived_upto))
            }
            RoomOutput::CallHook(entry) => self.call_hook(myself, actor, entry),
            RoomOutput::Deliver(delivery) => self.deliver(actor, delivery),
            RoomOutput::Ack { to, ack } => self.context.audiences.ack(to, ack),
            RoomOutput::Refuse { to, writer, n, refusal, mut span, permit: _permit } => {
                span.set_error(refusal.code);
                refuse_send(self.id, to, writer, n, refusal);
            }
            RoomOutput::AnswerCommand { to, result } => to.send(result),
            RoomOutput::AnswerReader { to, page } => to.send(page),
            RoomOutput::AnswerStreamed { to, result } => to.send(result),
            RoomOutput::Streamed(update) => self.announce_streamed(actor, update),
            RoomOutput::CheckEpoch if self.context.environment.store.is_shared() => {
                self.read_epoch(myself, actor)
            }
            RoomOutput::CheckEpoch => {}
            RoomOutput::Retain => self.retain(myself),
            RoomOutput::DropBelow { below } => self.drop_below(actor, below),
            RoomOutput::AnswerRetention { to, result } => to.send(result),
            RoomOutput::Erase { user, after, upto } => self.erase(myself, actor, user, after, upto),
            RoomOutput::EraseDeleted { first, head } => self.erase_deleted(myself, first, head),
            RoomOutput::EraseFromMemory { user } => self.erase_from_memory(actor, user),
            RoomOutput::AnswerErasure { to, result } => self.answer_erasure(actor, to, result),
            RoomOutput::Admit(admit) => self.admit(actor, admit),
            RoomOutput::Confirm { what, upto } => self.confirm(myself, actor, what, upto),
            RoomOutput::RefuseOpen { session, id, code } => {
                session.outbox.notify(Notice::RoomClosed { room: self.id, id, code });
            }
            RoomOutput::MembershipChanged { user, state, head } => {
                self.announce_membership(user, state, head)
            }
            RoomOutput::Retire => self.retire(myself, actor),
        }
    }
}

/// Ending the actor.
impl RoomActor {
    fn retire_if_idle(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let idle = match &actor.phase {
            Phase::Unclaimed | Phase::Stopped => true,
            Phase::Claiming(_) => false,
            // The content of an ephemeral room exists in its actor only: it stays while somebody receives it.
            Phase::Serving { state, .. } => {
                let has_listeners =
                    || self.context.has_audience(self.id) || actor.remote_subscribers.has_any();
                state.is_idle()
                    && !state.has_unfinished(self.context.environment.clock.read())
                    && (state.durability() == Durability::Durable || !has_listeners())
            }
        };
        if idle {
            self.retire(myself, actor);
        }
    }

    /// Removes the actor from the map first, so that the next use starts another one. Messages that are in the
    /// mailbox already are still handled.
    fn retire(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let phase = std::mem::replace(&mut actor.phase, Phase::Stopped);
        self.context.rooms.remove(self.id, myself.get_id());
        let _ = myself.drain();
        if self.context.remote.next_owner(self.id).is_some() && self.context.has_audience(self.id) {
            self.context.remote.lost_subscriptions.add(self.id);
        }
        self.reroute_unconfirmed(myself, actor);
        if let Phase::Serving { mut state, .. } = phase {
            self.reroute_queued(myself, actor, &mut state);
        }
    }

    fn refuse(&self, input: RoomInput, refusal: &Refusal) {
        match input {
            RoomInput::Open(mut opening) => {
                opening.guard.disarm();
                let OpenRequest { session, id, .. } = opening.open;
                session.outbox.notify(Notice::RoomClosed { room: self.id, id, code: refusal.code });
            }
            RoomInput::Send(send) => {
                refuse_send(self.id, send.reply, send.entry.writer, send.entry.n, refusal.clone());
            }
            RoomInput::Command { reply, .. } | RoomInput::Create { reply, .. } => {
                reply.send(Err(refusal.clone()))
            }
            RoomInput::Recent(recent) => recent.reply.send(Err(refusal.clone())),
            RoomInput::Streamed(call) => call.reply.send(Err(refusal.clone())),
            RoomInput::Import(call) => {
                refuse_send(self.id, call.reply, WriterId::default(), 0, refusal.clone())
            }
            RoomInput::Erase { reply, .. } => reply.send(Err(refusal.clone())),
            RoomInput::Retain { reply } => _ = reply.map(|reply| reply.send(Err(refusal.clone()))),
            RoomInput::WriterLoaded { .. }
            | RoomInput::TargetLoaded { .. }
            | RoomInput::BlockLoaded { .. }
            | RoomInput::ReadMarkLoaded { .. }
            | RoomInput::HookAnswered { .. }
            | RoomInput::AppendPermitted
            | RoomInput::RetentionPartDone(_)
            | RoomInput::ErasurePartDone(_)
            | RoomInput::Appended { .. }
            | RoomInput::DeletedErased { .. }
            | RoomInput::AppendRefused(_) => {}
        }
    }
}

fn refuse_send(room: RoomId, to: ReplyTo, writer: WriterId, n: u64, refusal: Refusal) {
    match to {
        ReplyTo::Session { session, attempt } => {
            session.outbox.notify(Notice::Refused { room, writer, n, attempt, refusal });
        }
        ReplyTo::Request(reply) => _ = reply.send(Err(refusal)),
    }
}
