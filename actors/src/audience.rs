//! An audience: the sessions of this node that receive one room. [`state`] decides and pushes; this file decides
//! when.
//!
//! An actor handles one message at a time and can't look into its mailbox. If more groups wait there, this one is
//! only collected, and the audience casts a `Flush` to itself. That lands behind the groups that are queued already,
//! so they all leave in one write per session.

pub(crate) mod batch;
mod leaving;
mod replay;
mod spans;
pub(crate) mod state;
mod streaming;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use protocol::{RoomId, Seq, SessionId, UserId, entry::Durability, server::Ack};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, MessagingErr};

use self::{leaving::Leaving, state::AudienceState};
use crate::{
    children::{Child, Children},
    counters::RoomCounters,
    environment::Environment,
    flush_scheduler::FlushScheduler,
    messages::{AdmittedSession, Delivery, ReplyTo, RoomSnapshot},
    recent::size,
    remote::{
        RemoteNodes,
        wire::{PeerMessage, RawId, WireAck},
    },
    session::{FrameEncoder, Notice, Session},
    streamed::StreamedUpdate,
};

/// Most bytes of bodies that wait in an audience's mailbox: sixteen full groups. Beyond it, sessions read the entries
/// from the log.
const MAX_MAILBOX_BYTES: usize = 1024 * 1024;
/// The resolution of tokio's timer. For a shorter pause the flush is cast at once and waits for its turn in the
/// mailbox.
const TIMER_GRAIN: Duration = Duration::from_millis(1);
/// Typing users who are announced at a time. Clients name two, and add "and others" from three on.
pub(crate) const MAX_TYPISTS: usize = 3;

/// A message to an audience.
pub(crate) enum AudienceMessage {
    /// The room has a new owner, and this is the state of its stream.
    Snapshot(Box<RoomSnapshot>),
    /// The room admits a session.
    Admit { epoch: u64, admit: Box<AdmittedSession> },
    /// A session that was behind has caught up.
    Rejoin { session: Session, at: Seq },
    /// A session may read the log from this entry on.
    ReadableFrom { session: SessionId, first: Seq },
    /// A session does not want the room any more.
    Leave(SessionId),
    /// A committed group.
    Deliver { epoch: u64, delivery: Box<Delivery> },
    /// A committed group that is too much to queue: only its answers are passed on.
    Skip { head: Seq, acks: Vec<(ReplyTo, Ack)> },
    /// The newest entry of the room. Everything up to it was sent to this node.
    HeadIs { epoch: u64, head: Seq },
    /// A user is typing.
    Typing(UserId),
    /// Push `typing` to the next members. It queues behind the entries that have come meanwhile.
    ContinueTyping,
    /// A streamed message has changed after the entry `head`.
    Streamed { epoch: u64, head: Seq, update: Box<StreamedUpdate> },
    /// Push what members lack of the streamed messages.
    PushStreamed,
    /// Entries below this one are not stored any more.
    DropBelow { below: Seq },
    /// What this user has written was erased.
    EraseUser(UserId),
    /// The room's actor has ended.
    RoomEnded,
    /// Push what was collected.
    Flush,
    /// End if no session is left.
    Retire,
    /// Fail, for tests of supervision.
    #[cfg(test)]
    Panic,
}

/// Never leaves this process.
impl ractor::Message for AudienceMessage {}

type AudienceMap = Children<RoomId, AudienceMessage, Arc<AudienceStatus>>;

/// What others can see of an audience.
#[derive(Debug, Default)]
pub(crate) struct AudienceStatus {
    /// Bytes that wait in the mailbox.
    pub(crate) waiting: AtomicUsize,
    /// Updates of streamed messages that wait there.
    waiting_updates: AtomicUsize,
    /// The newest entry that was flushed.
    head: AtomicU64,
    /// The newest entry that was passed to the audience, flushed or not.
    received: AtomicU64,
    /// Set before the first session is told that a durable room is open.
    is_durable: AtomicBool,
    /// The newest epoch of the room that was seen.
    epoch: AtomicU64,
    leaving: Leaving,
}

impl AudienceStatus {
    fn position(&self, room: RoomId) -> (RoomId, Seq, u64) {
        (room, self.head.load(Ordering::Relaxed), self.epoch.load(Ordering::Relaxed))
    }
}

/// All audiences of this node. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Audiences {
    pub(crate) map: Arc<AudienceMap>,
    pub(crate) supervisor: ActorCell,
    pub(crate) environment: Environment,
    pub(crate) remote: Arc<RemoteNodes>,
    pub(crate) counters: Arc<RoomCounters>,
    pub(crate) scheduler: Arc<FlushScheduler>,
}

impl Audiences {
    /// The audience of a room, if there is one.
    pub(crate) fn existing(&self, room: RoomId) -> Option<AudienceHandle> {
        self.map.get(room).map(AudienceHandle)
    }

    /// The audience of a room, started with the state of its stream if there is none.
    pub(crate) fn start(&self, room: RoomId, snapshot: RoomSnapshot) -> Option<AudienceHandle> {
        let status = Arc::new(AudienceStatus::default());
        status.head.store(snapshot.head, Ordering::Relaxed);
        status.epoch.store(snapshot.epoch, Ordering::Relaxed);
        let mut first = Some(snapshot);
        let child = self.map.get_or_spawn(room, &self.supervisor, || {
            let arguments = (first.take().expect("made once"), Arc::clone(&status));
            let (environment, map) = (self.environment.clone(), Arc::clone(&self.map));
            let (counters, scheduler) = (Arc::clone(&self.counters), Arc::clone(&self.scheduler));
            (AudienceActor { room, environment, map, counters, scheduler }, arguments, status)
        });
        let link = AudienceHandle(child.ok()?);
        if let Some(snapshot) = first {
            link.snapshot(snapshot);
        }
        Some(link)
    }

    pub(crate) fn rejoin(&self, room: RoomId, session: &Session, at: Seq) {
        let message = AudienceMessage::Rejoin { session: session.clone(), at };
        let cast = self.map.get(room).map(|child| child.actor.cast(message));
        if !matches!(cast, Some(Ok(()))) {
            session.outbox.notify(Notice::AudienceEnded { room, at });
        }
    }

    pub(crate) fn readable_from(&self, room: RoomId, session: SessionId, first: Seq) {
        if let Some(child) = self.map.get(room) {
            let _ = child.actor.cast(AudienceMessage::ReadableFrom { session, first }); // it has ended, and has no members
        }
    }

    pub(crate) fn leave(&self, room: RoomId, session: SessionId) {
        if let Some(child) = self.map.get(room) {
            child.extra.leaving.add(session);
            let _ = child.actor.cast(AudienceMessage::Leave(session)); // it has ended, and has no members
        }
    }

    pub(crate) fn room_ended(&self, room: RoomId) {
        if let Some(child) = self.map.get(room) {
            let _ = child.actor.cast(AudienceMessage::RoomEnded); // it has ended, and its members were told
        }
    }

    /// Tells everybody who may wait for an answer of a room's actor that it has failed: messages in its mailbox are
    /// lost.
    pub(crate) fn room_failed(&self, room: RoomId) {
        self.room_ended(room);
        for peer in self.remote.subscriptions.subscribers(room) {
            // If it is lost, sessions repeat their sends after a while.
            let _ = self.remote.send(peer, &PeerMessage::OwnerEnded { room: RawId(room), next: None });
        }
    }

    /// Answers a send whose author does not get the entry in the room's stream.
    pub(crate) fn ack(&self, to: ReplyTo, ack: Ack) {
        match to {
            ReplyTo::Request(reply) => _ = reply.send(Ok((ack.seq, ack.at))),
            ReplyTo::Session { session, attempt } => match session.outbox.peer() {
                None => batch::ack_session(&*self.environment.encode, &session, ack),
                Some(peer) => {
                    let acks = vec![WireAck::new(session.id, attempt, &ack)];
                    // If it is lost, the session repeats the send.
                    let _ = self.remote.send(peer, &PeerMessage::Acks { room: RawId(ack.room), acks });
                }
            },
        }
    }

    /// The newest entry that this node has received of a durable room that is open here.
    pub(crate) fn durable_head(&self, room: RoomId) -> Option<Seq> {
        let status = &self.map.get(room)?.extra;
        let head = status.head.load(Ordering::Relaxed).max(status.received.load(Ordering::Relaxed));
        status.is_durable.load(Ordering::Relaxed).then_some(head)
    }

    /// All rooms with an audience here, each with the newest flushed entry and its epoch.
    pub(crate) fn heads(&self) -> Vec<(RoomId, Seq, u64)> {
        self.map.all().into_iter().map(|(room, audience)| audience.extra.position(room)).collect()
    }

    /// The same for one room.
    pub(crate) fn head(&self, room: RoomId) -> Option<(RoomId, Seq, u64)> {
        self.map.get(room).map(|audience| audience.extra.position(room))
    }

    /// The newest epoch of a room that was seen here.
    pub(crate) fn epoch(&self, room: RoomId) -> Option<u64> {
        self.map.get(room).map(|audience| audience.extra.epoch.load(Ordering::Relaxed))
    }
}

/// The handle to one audience.
pub(crate) struct AudienceHandle(Arc<Child<AudienceMessage, Arc<AudienceStatus>>>);

impl AudienceHandle {
    pub(crate) fn snapshot(&self, snapshot: RoomSnapshot) {
        let _ = self.0.actor.cast(AudienceMessage::Snapshot(Box::new(snapshot))); // it has ended, and its members were told
    }

    /// Adds a session.
    ///
    /// # Errors
    /// Returns the session when the audience has ended.
    pub(crate) fn admit(&self, epoch: u64, admit: Box<AdmittedSession>) -> Result<(), Box<AdmittedSession>> {
        match self.0.actor.send_message(AudienceMessage::Admit { epoch, admit }) {
            Err(MessagingErr::SendErr(AudienceMessage::Admit { admit, .. })) => Err(admit),
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Passes a committed group to the audience.
    ///
    /// # Errors
    /// Returns the group when the audience has ended.
    pub(crate) fn deliver(&self, epoch: u64, delivery: Delivery) -> Result<(), Box<Delivery>> {
        let bytes = bytes_of(&delivery);
        let waiting = self.0.extra.waiting.fetch_add(bytes, Ordering::Relaxed);
        let head = delivery.entries.last().map_or(0, |entry| entry.seq);
        self.0.extra.received.fetch_max(head, Ordering::Relaxed);
        let message = if waiting > MAX_MAILBOX_BYTES {
            self.0.extra.waiting.fetch_sub(bytes, Ordering::Relaxed);
            AudienceMessage::Skip { head, acks: delivery.acks }
        } else {
            AudienceMessage::Deliver { epoch, delivery: Box::new(delivery) }
        };
        match self.0.actor.send_message(message) {
            Err(MessagingErr::SendErr(AudienceMessage::Deliver { delivery, .. })) => Err(delivery),
            Err(MessagingErr::SendErr(AudienceMessage::Skip { acks, .. })) => {
                Err(Box::new(Delivery::only_acks(acks)))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    pub(crate) fn drop_below(&self, below: Seq) {
        let _ = self.0.actor.cast(AudienceMessage::DropBelow { below }); // it has ended, and holds nothing
    }

    pub(crate) fn erase_user(&self, user: UserId) {
        let _ = self.0.actor.cast(AudienceMessage::EraseUser(user)); // it has ended, and holds nothing
    }

    pub(crate) fn head_is(&self, epoch: u64, head: Seq) {
        let _ = self.0.actor.cast(AudienceMessage::HeadIs { epoch, head }); // it has ended, and has no members
    }

    pub(crate) fn typing(&self, user: UserId) {
        let _ = self.0.actor.cast(AudienceMessage::Typing(user)); // it has ended, and has no members
    }
}

/// The memory that a group takes while it waits: its bodies, and some for each entry.
fn bytes_of(delivery: &Delivery) -> usize {
    delivery.entries.iter().map(|entry| 128 + size(entry)).sum()
}

/// The actor. Its state is in [`AudienceActorState`].
pub(crate) struct AudienceActor {
    room: RoomId,
    environment: Environment,
    map: Arc<AudienceMap>,
    counters: Arc<RoomCounters>,
    scheduler: Arc<FlushScheduler>,
}

/// What the actor keeps between messages.
pub(crate) struct AudienceActorState {
    state: AudienceState,
    status: Arc<AudienceStatus>,
    counters: Arc<RoomCounters>,
    scheduler: Arc<FlushScheduler>,
    collected: usize,
    flush_is_due: bool,
    typing_is_due: bool,
    paused_until: Instant,
    /// The earliest time for the next [`AudienceMessage::PushStreamed`]; `None` while one is on its way.
    next_round: Option<tokio::time::Instant>,
}

impl Actor for AudienceActor {
    type Msg = AudienceMessage;
    type State = AudienceActorState;
    type Arguments = (RoomSnapshot, Arc<AudienceStatus>);

    async fn pre_start(
        &self,
        _: ActorRef<AudienceMessage>,
        (snapshot, status): (RoomSnapshot, Arc<AudienceStatus>),
    ) -> Result<AudienceActorState, ActorProcessingErr> {
        let encode: Arc<dyn FrameEncoder> = Arc::clone(&self.environment.encode);
        let state = AudienceState::new(self.room, encode, snapshot);
        let (counters, scheduler) = (Arc::clone(&self.counters), Arc::clone(&self.scheduler));
        let paused_until = Instant::now();
        Ok(AudienceActorState {
            state,
            status,
            counters,
            scheduler,
            collected: 0,
            flush_is_due: false,
            typing_is_due: false,
            paused_until,
            next_round: Some(tokio::time::Instant::now()),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<AudienceMessage>,
        message: AudienceMessage,
        actor: &mut AudienceActorState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            AudienceMessage::Deliver { epoch, mut delivery } => {
                self.begin_deliver_span(&mut delivery);
                actor.collected += bytes_of(&delivery);
                if let Some(upto) = actor.state.missing_before(epoch, &delivery) {
                    // A group was lost between two nodes: members read it in the log.
                    actor.flush().await;
                    actor.state.skip(upto, Vec::new());
                }
                actor.state.collect(epoch, *delivery);
                if actor.is_caught_up() {
                    actor.flush_and_pause().await;
                } else {
                    actor.schedule(&myself);
                }
            }
            AudienceMessage::Flush => {
                actor.flush_is_due = false;
                actor.flush_and_pause().await;
            }
            AudienceMessage::Snapshot(snapshot) => {
                actor.flush().await;
                if actor.state.collect_missed(&snapshot) {
                    actor.flush().await;
                    // These entries come without their acks.
                    actor.state.room_ended();
                }
                actor.state.snapshot(*snapshot);
            }
            AudienceMessage::Admit { epoch, admit } => {
                actor.flush().await;
                // The session may close the room as soon as it is told of it, before its first entries are pushed.
                let _burst = actor.status.leaving.begin_burst([admit.session.id]);
                actor
                    .status
                    .is_durable
                    .store(admit.opened.durability == Durability::Durable, Ordering::Relaxed);
                actor.state.admit(epoch, *admit);
            }
            AudienceMessage::Rejoin { session, at } => {
                actor.flush().await;
                let burst = actor.status.leaving.begin_burst([session.id]);
                if !burst.skips(session.id) {
                    actor.state.rejoin(&session, at);
                }
            }
            AudienceMessage::ReadableFrom { session, first } => actor.state.readable_from(session, first),
            AudienceMessage::Skip { head, acks } => {
                actor.flush().await;
                actor.state.skip(head, acks);
            }
            AudienceMessage::HeadIs { epoch, head } => {
                actor.flush().await;
                actor.state.head_is(epoch, head);
            }
            AudienceMessage::Leave(session) => {
                actor.state.leave(session);
                actor.status.leaving.remove(session);
            }
            AudienceMessage::Typing(user) => {
                actor.state.add_typing(user);
                if !actor.typing_is_due {
                    actor.push_typing(&myself).await;
                }
            }
            AudienceMessage::ContinueTyping => actor.push_typing(&myself).await,
            AudienceMessage::Streamed { epoch, head, update } => {
                actor.update_streamed(epoch, head, *update).await
            }
            AudienceMessage::PushStreamed => {
                actor.push_streamed().await;
                return Ok(());
            }
            AudienceMessage::DropBelow { below } => actor.state.drop_below(below),
            AudienceMessage::EraseUser(user) => actor.state.erase_user(user),
            AudienceMessage::RoomEnded => actor.state.room_ended(),
            AudienceMessage::Retire => {
                actor.flush().await;
                if actor.state.is_empty() {
                    self.map.remove(self.room, myself.get_id());
                    let _ = myself.drain();
                }
            }
            #[cfg(test)]
            AudienceMessage::Panic => panic!("asked to fail"),
        }
        actor.schedule_streamed(&myself);
        actor.status.head.store(actor.state.head(), Ordering::Relaxed);
        actor.status.epoch.store(actor.state.epoch(), Ordering::Relaxed);
        Ok(())
    }

    /// Flushes what came after the decision to end.
    async fn post_stop(
        &self,
        _: ActorRef<AudienceMessage>,
        actor: &mut AudienceActorState,
    ) -> Result<(), ActorProcessingErr> {
        actor.flush().await;
        Ok(())
    }
}

impl AudienceActorState {
    /// Whether nothing else waits in the mailbox and no pause is due: then the group is flushed at once.
    fn is_caught_up(&self) -> bool {
        let waiting = self.status.waiting.load(Ordering::Relaxed);
        !self.flush_is_due && waiting == self.collected && self.paused_until <= Instant::now()
    }

    fn schedule(&mut self, myself: &ActorRef<AudienceMessage>) {
        if std::mem::replace(&mut self.flush_is_due, true) {
            return;
        }
        let pause = self.paused_until.saturating_duration_since(Instant::now());
        if pause < TIMER_GRAIN {
            let _ = myself.cast(AudienceMessage::Flush); // it is ending: nobody is left to be served
        } else {
            myself.send_after(pause, || AudienceMessage::Flush);
        }
    }

    async fn push_typing(&mut self, myself: &ActorRef<AudienceMessage>) {
        self.typing_is_due = self.state.push_typing();
        if self.typing_is_due {
            tokio::task::yield_now().await;
            let _ = myself.cast(AudienceMessage::ContinueTyping); // it is ending: nobody is left to be served
        }
    }

    async fn flush(&mut self) {
        while let Some(mut batch) = self.state.next_batch() {
            while !self.state.push_burst(&mut batch, &self.status.leaving) {
                tokio::task::yield_now().await;
            }
            self.counters.deliveries.add(batch.deliveries());
            self.state.finish(batch);
        }
        self.status.waiting.fetch_sub(std::mem::take(&mut self.collected), Ordering::Relaxed);
    }

    /// Flushes. If that begins a pause, the next flush waits for its end. A room with nothing to flush until then is not
    /// delayed.
    async fn flush_and_pause(&mut self) {
        let began = Instant::now();
        self.flush().await;
        let now = Instant::now();
        let took = now.duration_since(began);
        self.counters.fan_out_times.record_time(took);
        self.paused_until = now + self.scheduler.room_pause(took, now);
    }
}
