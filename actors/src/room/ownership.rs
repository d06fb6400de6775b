//! Which node owns the room: claims it from the store, and hands it over to the node on which it is placed.

use std::{sync::Arc, time::Duration};

use protocol::{ErrorCode, RoomId, Seq, entry::Durability};
use ractor::ActorRef;
use store::{
    Store, StoreError,
    rules::{
        owner::{self, ClaimError, HandOver, Ownership, RecoveredRoom},
        reading::{
            deleted,
            reader::{self, RoomMembers},
        },
    },
    traits::members::DerivedUpdates,
};
use tokio::sync::OwnedSemaphorePermit;

use super::{
    Phase, RoomActor, RoomActorState, RoomMessage,
    originals::Originals,
    refuse_send,
    state::{self, Recovery, RoomState, io::RoomInput},
};
use crate::{
    bot_owners,
    environment::Environment,
    messages::ReplyTo,
    peers::PeerId,
    remote::{
        Location,
        wire::{PeerMessage, RawId, WireHandOver},
    },
    session::{Notice, Refusal},
    users::unread::ClaimStart,
};

/// How long to wait for the last owner to hand the room over: longer than an append that it has to finish first.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(250);

/// A claimed room.
pub(crate) struct ClaimedRoom {
    ownership: Box<Ownership>,
    recovery: Recovery,
    /// What the claim has derived again.
    derived: DerivedUpdates,
}

/// Why a claim failed.
pub(crate) enum ClaimFailure {
    /// The room does not exist.
    NotFound,
    /// Another node is claiming the room, too.
    Contended,
    /// The room is ephemeral and has its home on another node, so a claim would lose its messages.
    Ephemeral,
    /// The store failed.
    Unavailable(String),
}

/// Claiming the room.
impl RoomActor {
    /// Claims the room. If another node may still own it because placement has just changed, that one hands it over first:
    /// if both claimed it by turns, nobody would be served meanwhile.
    pub(super) fn request_room(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        claim: Claim,
    ) {
        if !self.context.remote.request_handover(self.id) {
            return self.claim(myself, claim);
        }
        actor.waiting_claim = Some(claim);
        myself.send_after(HANDOVER_TIMEOUT, || RoomMessage::NoHandover);
    }

    /// Claims the room although nothing was requested of it, because somebody receives it.
    pub(super) fn claim_for_subscribers(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        if matches!(actor.phase, Phase::Unclaimed) {
            self.request_room(myself, actor, Claim::new(false));
            actor.phase = Phase::Claiming(Vec::new());
        }
    }

    /// An actor that finds that it was replaced ends, and has the next one claim the room.
    pub(super) fn reclaim(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        if matches!(actor.phase, Phase::Serving { .. }) {
            self.read_epoch(myself, actor);
        } else {
            self.claim_for_subscribers(myself, actor);
        }
    }

    pub(super) fn claim_without_handover(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        if let Some(claim) = actor.waiting_claim.take() {
            self.claim(myself, claim);
        }
    }

    pub(super) fn claim(&self, myself: &ActorRef<RoomMessage>, claim: Claim) {
        let (context, id, myself) = (Arc::clone(&self.context), self.id, myself.clone());
        tokio::spawn(async move {
            let result = {
                let _one = context.claims.acquire().await;
                let start = context.unread.summaries().begin_claim(id);
                claim.run(&context.environment, id).await.map(|claimed| (claimed, start))
            };
            if matches!(result, Err(ClaimFailure::NotFound)) {
                // Requests for ids that don't exist must not displace the summaries of rooms.
                context.unread.summaries().forget(id);
            }
            // If the actor has ended, the next one claims the room again.
            let _ = myself.cast(RoomMessage::Claimed(Box::new(result)));
        });
    }

    pub(super) fn claimed(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        result: Result<(ClaimedRoom, ClaimStart), ClaimFailure>,
    ) {
        let waiting = match std::mem::replace(&mut actor.phase, Phase::Stopped) {
            Phase::Claiming(waiting) => waiting,
            Phase::Unclaimed | Phase::Serving { .. } => Vec::new(),
            Phase::Stopped => return, // it was abandoned meanwhile
        };
        if matches!(result, Err(ClaimFailure::NotFound)) && waiting.iter().any(RoomInput::creates) {
            // An open request came before the request that creates the room.
            self.claim(myself, Claim::new(true));
            actor.phase = Phase::Claiming(waiting);
            return;
        }
        match result {
            Ok((ClaimedRoom { ownership, recovery, derived }, start)) => {
                let record = recovery.roster.as_ref().map(|roster| &roster.room);
                let is_current =
                    self.summaries().claimed(self.id, start, record, &recovery.rows, recovery.log_head);
                let state = Box::new(RoomState::new(self.id, recovery));
                // The claim has completed the derived tables.
                self.summaries()
                    .set_overview(self.id, state.overview(ownership.member_seq()).filter(|_| is_current));
                tracing::debug!(room.id = %self.id, epoch = state.epoch(), head = state.head(), "room claimed");
                self.announce_owner(actor, &state, &derived);
                let looks_back = state::retention::may_have_old_buckets(ownership.head());
                actor.phase = Phase::Serving { state, ownership: Some(ownership) };
                if looks_back {
                    self.take(myself, actor, RoomInput::Retain { reply: None });
                }
                for input in waiting {
                    self.take(myself, actor, input);
                }
                if actor.handover.is_some() {
                    self.hand_over_if_idle(myself, actor);
                }
            }
            Err(ClaimFailure::Contended) if self.context.remote.room_location(self.id) != Location::Local => {
                self.retire(myself, actor);
                self.reroute(waiting);
            }
            Err(failure) => {
                let refusal = match failure {
                    ClaimFailure::NotFound => Refusal::new(ErrorCode::NotFound, "no such room"),
                    ClaimFailure::Ephemeral => {
                        self.context.remote.silence.note_ephemeral(self.id);
                        self.retire(myself, actor);
                        return self.reroute(waiting);
                    }
                    ClaimFailure::Contended => {
                        tracing::warn!(room.id = %self.id, "room not claimed: another node is claiming it");
                        Refusal::new(ErrorCode::Unavailable, "the room is moving to another node")
                            .retry_after(200)
                    }
                    ClaimFailure::Unavailable(reason) => {
                        tracing::warn!(room.id = %self.id, reason, "room not claimed");
                        Refusal::new(ErrorCode::Unavailable, "the database is not available")
                            .retry_after(1_000)
                    }
                };
                waiting.into_iter().for_each(|input| self.refuse(input, &refusal));
                self.retire(myself, actor);
            }
        }
    }
}

/// A handover under way.
pub(super) struct Handover {
    /// Requests that came meanwhile, for the next owner. Limited by the room's mailbox permits.
    pub(super) held: Vec<RoomInput>,
    /// Limits how many rooms are handed over at once.
    _permit: Option<OwnedSemaphorePermit>,
}

/// Handing the room over. The owner first finishes what it has accepted, then tells the next owner, then reroutes
/// newer requests.
impl RoomActor {
    /// Accepts the room from its last owner.
    pub(super) fn take_over(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        from: HandOver,
    ) {
        if actor.waiting_claim.take().is_some() {
            self.claim(myself, Claim::handed_over(from));
        } else if matches!(actor.phase, Phase::Unclaimed) {
            self.claim(myself, Claim::handed_over(from));
            actor.phase = Phase::Claiming(Vec::new());
        } else if matches!(&actor.phase, Phase::Serving { state, .. } if state.epoch() < from.epoch) {
            self.read_epoch(myself, actor);
        }
    }

    /// Starts the handover if the room is placed on another node.
    pub(super) fn start_handover(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        permit: Option<OwnedSemaphorePermit>,
    ) {
        let Location::Remote(_) = self.context.remote.room_location(self.id) else { return };
        match actor.phase {
            Phase::Unclaimed => self.retire(myself, actor),
            Phase::Claiming(_) | Phase::Serving { .. } if actor.handover.is_none() => {
                actor.handover = Some(Handover { held: Vec::new(), _permit: permit });
                self.hand_over_if_idle(myself, actor);
            }
            Phase::Claiming(_) | Phase::Serving { .. } | Phase::Stopped => {}
        }
    }

    /// Hands the room over once nothing is under way. If the message is lost, the next owner claims the room as after
    /// a crash.
    pub(super) fn hand_over_if_idle(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let Phase::Serving { state, ownership } = &mut actor.phase else { return };
        if !state.is_idle() {
            return;
        }
        let Some(ownership) = ownership.take() else { return };
        let remote = &self.context.remote;
        if let Some(next) = remote.next_owner(self.id) {
            let HandOver { bucket, epoch, last_seq, marks_upto, member_seq, .. } = ownership.hand_over();
            let (room, listeners) = (RawId(self.id), self.listeners(actor));
            let handed = WireHandOver { room, bucket, epoch, last_seq, marks_upto, member_seq, listeners };
            let _ = remote.send(next, &PeerMessage::HandOver(handed));
        }
        self.retire(myself, actor);
        self.announce_end(actor);
        let held = actor.handover.take().map(|handover| handover.held).unwrap_or_default();
        self.reroute(held);
    }

    /// Hands the room over if nothing is under way, and otherwise ends as if this node had crashed: the next owner's claim
    /// decides what becomes of an append without an outcome, and its senders ask there.
    pub(super) fn abandon(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        self.start_handover(myself, actor, None);
        if matches!(actor.phase, Phase::Stopped) || self.context.remote.next_owner(self.id).is_none() {
            return;
        }
        let mut waiting = match &mut actor.phase {
            Phase::Claiming(waiting) => std::mem::take(waiting),
            Phase::Unclaimed | Phase::Serving { .. } | Phase::Stopped => Vec::new(),
        };
        waiting.extend(actor.handover.take().into_iter().flat_map(|handover| handover.held));
        actor.waiting_claim = None;
        self.retire(myself, actor);
        self.announce_end(actor);
        self.reroute(waiting);
    }

    /// The nodes that receive the room, including this one if it has an audience.
    fn listeners(&self, actor: &RoomActorState) -> Vec<PeerId> {
        let here = self.context.remote.peers().filter(|_| self.context.has_audience(self.id));
        actor.remote_subscribers.subscribers().iter().copied().chain(here.map(|peers| peers.me())).collect()
    }

    /// Tells everybody who waits for an answer to ask the next owner.
    pub(super) fn announce_end(&self, actor: &RoomActorState) {
        self.context.audiences.room_ended(self.id);
        let remote = &self.context.remote;
        let ended = PeerMessage::OwnerEnded { room: RawId(self.id), next: remote.next_owner(self.id) };
        for peer in actor.remote_subscribers.with_senders() {
            let _ = remote.send(peer, &ended); // if it is lost, sessions repeat their sends after a while
        }
    }

    /// Passes requests to the next owner. A request of another node is repeated by that node.
    pub(super) fn reroute(&self, inputs: Vec<RoomInput>) {
        for input in inputs {
            match input {
                RoomInput::Open(opening) => (self.context.reopen)(&self.context, opening),
                RoomInput::Send(send) => match &send.reply {
                    ReplyTo::Session { session, .. } => {
                        session.outbox.notify(Notice::RoomEnded { room: self.id });
                    }
                    ReplyTo::Request(_) => {
                        refuse_send(self.id, send.reply, send.entry.writer, send.entry.n, room_moves());
                    }
                },
                other => self.refuse(other, &room_moves()),
            }
        }
    }
}

/// Definite, so that the caller looks for the room again.
pub(super) fn room_moves() -> Refusal {
    Refusal::new(ErrorCode::Unavailable, "the room is moving to another node").retry_after(50)
}

/// How to claim a room.
#[derive(Debug, Clone, Copy)]
pub(super) struct Claim {
    creates: bool,
    from: Option<HandOver>,
}

impl Claim {
    /// Claims an existing room, or with `creates` also one that does not exist yet.
    pub(super) fn new(creates: bool) -> Self {
        Self { creates, from: None }
    }

    /// Claims a room that its last owner hands over: one conditional write, no recovery.
    pub(super) fn handed_over(from: HandOver) -> Self {
        Self { creates: false, from: Some(from) }
    }

    pub(super) async fn run(
        self,
        environment: &Environment,
        id: RoomId,
    ) -> Result<ClaimedRoom, ClaimFailure> {
        let store: &dyn Store = &*environment.store;
        if let Some(from) = self.from {
            let taken = tokio::join!(
                owner::take_over(store, from, environment.random.bits()),
                RoomTables::read(store, id, from.member_seq)
            );
            // On any failure the full claim below finds out what is wrong.
            if let (Ok(recovered), Ok(rest)) = taken {
                return self.complete(store, recovered, rest).await;
            }
        }
        let recovered = self.claim(environment, id).await?;
        let ownership = &recovered.ownership;
        let rest = RoomTables::read(store, id, ownership.member_seq()).await;
        self.complete(store, recovered, rest.map_err(unavailable)?).await
    }

    async fn claim(self, environment: &Environment, id: RoomId) -> Result<RecoveredRoom, ClaimFailure> {
        let store: &dyn Store = &*environment.store;
        let record = store.room(id).await.map_err(unavailable)?;
        let is_ephemeral = record.as_ref().is_some_and(|record| record.durability == Durability::Ephemeral);
        if is_ephemeral && self.from.is_none() && has_other_home(environment, id) {
            return Err(ClaimFailure::Ephemeral);
        }
        // Claiming writes to the store. Without this check, anybody could fill it by asking for ids that don't exist.
        let known = record.is_some() || store.bucket_header(id, 0).await.map_err(unavailable)?.is_some();
        if !known && !self.creates {
            return Err(ClaimFailure::NotFound);
        }
        let mut nonces = || environment.random.bits();
        owner::claim(store, id, &mut nonces).await.map_err(|error| match error {
            ClaimError::Contended => ClaimFailure::Contended,
            ClaimError::Store(error) => unavailable(error),
        })
    }

    async fn complete(
        self,
        store: &dyn Store,
        recovered: RecoveredRoom,
        rest: RoomTables,
    ) -> Result<ClaimedRoom, ClaimFailure> {
        let (RecoveredRoom { ownership, rows, marks, derived }, RoomTables { roster, first_kept }) =
            (recovered, rest);
        if roster.is_none() && !self.creates {
            return Err(ClaimFailure::NotFound);
        }
        let deleted =
            deleted::deleted_entries_for_owner(store, ownership.room(), &rows).await.map_err(unavailable)?;
        let bot_owners = bot_owners::of_members(store, roster.as_ref()).await.map_err(unavailable)?;
        let originals = Originals::load(store, ownership.room(), &rows).await.map_err(unavailable)?;
        let (epoch, log_head) = (ownership.epoch(), ownership.head());
        let recovery = Recovery {
            incarnation_offset: store.incarnation_offset(),
            epoch,
            log_head,
            counts: ownership.counts(),
            rows,
            marks,
            roster,
            bot_owners,
            deleted,
            first_kept,
            originals,
        };
        Ok(ClaimedRoom { ownership, recovery, derived })
    }
}

/// What the room needs besides its log.
struct RoomTables {
    roster: Option<RoomMembers>,
    first_kept: Seq,
}

impl RoomTables {
    /// Reads the tables as of this entry.
    async fn read(store: &dyn Store, id: RoomId, member_seq: Seq) -> Result<Self, StoreError> {
        let (roster, kept) = tokio::try_join!(
            reader::room_members_for_owner(store, id, member_seq),
            store.retention_state(id)
        )?;
        Ok(Self { roster, first_kept: kept.first() })
    }
}

fn has_other_home(environment: &Environment, id: RoomId) -> bool {
    environment.peers.iter().any(|peers| peers.home(id.as_u128()).is_some_and(|home| home != peers.me()))
}

fn unavailable(error: StoreError) -> ClaimFailure {
    ClaimFailure::Unavailable(error.to_string())
}
