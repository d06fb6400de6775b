//! A user's actor. It runs while the user does something, and ends when idle: then only the small [`UserState`]
//! stays. Sessions that connect or disconnect do not start it.

pub(crate) mod map;
pub(crate) mod state;

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
pub(crate) use map::UserMap;
use protocol::{CloseCode, ServerFrame, SessionId, UserId, client::PresenceStatus, server::OwnStatus};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::{sync::oneshot, time::Instant};

use self::state::{UserOutput, UserState};
use super::presence::{PresenceHandle, PresenceMessage};
use crate::{
    environment::Environment,
    peers::PeerId,
    remote::{
        RemoteNodes,
        wire::{PeerMessage, RawId, WireRefusal},
    },
    session::{FrameClass, Notice, Refusal, Session},
};

/// Who is told whether a session may stay.
pub(crate) enum ConnectReply {
    /// A session of this node.
    Local(oneshot::Sender<Result<(), Refusal>>),
    /// The session's node.
    Remote(PeerId),
    /// Nobody waits: a session that may not stay is ended.
    Nobody,
}

/// A message to a user's actor.
pub(crate) enum UserMessage {
    /// A session was identified. `status` is what the user had chosen on it before.
    Connect { session: Session, status: Option<PresenceStatus>, reply: ConnectReply },
    /// A session is gone.
    Disconnect(SessionId),
    /// The user has chosen a status on a session.
    SetStatus { session: SessionId, status: PresenceStatus },
    /// Pass this encoded message on to the user's other nodes.
    Relay { message: Bytes, from: Option<PeerId> },
    /// Sessions are lost: those of this node, or those that were not renewed since `before`.
    DropLost { peer: Option<PeerId>, before: Option<Instant> },
    /// The user's home is on another node now.
    Release,
    /// The pause after the last session has ended.
    PauseOver(Instant),
    /// The idle time is over, unless something came since `turn`.
    Idle { turn: u64 },
    /// Fail, for tests of supervision.
    #[cfg(test)]
    Panic,
}

/// Never leaves this process.
impl ractor::Message for UserMessage {}

/// The actor. Its state is in [`UserActorState`].
pub(crate) struct UserActor {
    pub(crate) id: UserId,
    pub(crate) environment: Environment,
    pub(crate) presence: PresenceHandle,
    pub(crate) map: Arc<UserMap>,
}

/// What the actor keeps between messages.
pub(crate) struct UserActorState {
    /// `None` once the map has it back.
    state: Option<Box<UserState>>,
    turn: u64,
}

impl Actor for UserActor {
    type Msg = UserMessage;
    type State = UserActorState;
    type Arguments = Box<UserState>;

    async fn pre_start(
        &self,
        myself: ActorRef<UserMessage>,
        state: Box<UserState>,
    ) -> Result<UserActorState, ActorProcessingErr> {
        self.await_idleness(&myself, 0);
        Ok(UserActorState { state: Some(state), turn: 0 })
    }

    async fn handle(
        &self,
        myself: ActorRef<UserMessage>,
        message: UserMessage,
        actor: &mut UserActorState,
    ) -> Result<(), ActorProcessingErr> {
        let Some(state) = &mut actor.state else { return Ok(()) };
        let mut outputs = Vec::new();
        match message {
            UserMessage::Connect { session, status, reply } => {
                self.connect(state, session, status, reply, &mut outputs);
            }
            UserMessage::Disconnect(session) => state.disconnect(session, &mut outputs),
            UserMessage::SetStatus { session, status } => state.set_status(session, status, &mut outputs),
            UserMessage::Relay { message, from } => {
                self.relay(state, &message, from);
                return Ok(());
            }
            UserMessage::DropLost { peer, before } => {
                for session in state.lost(peer, before) {
                    state.disconnect(session, &mut outputs);
                }
                if outputs.is_empty() {
                    return Ok(());
                }
            }
            UserMessage::Release => {
                self.release();
                actor.state = None;
                self.map.forget(self.id, myself.get_id());
                myself.stop(None);
                return Ok(());
            }
            UserMessage::PauseOver(until) => _ = self.pause_over(state, until),
            UserMessage::Idle { turn } if turn == actor.turn => {
                let _ = myself.drain(); // what arrives now starts the next actor
                return Ok(());
            }
            UserMessage::Idle { .. } => {
                self.await_idleness(&myself, actor.turn);
                return Ok(());
            }
            #[cfg(test)]
            UserMessage::Panic => panic!("asked to fail"),
        }
        actor.turn += 1;
        self.apply(state, &outputs);
        Ok(())
    }

    async fn post_stop(
        &self,
        myself: ActorRef<UserMessage>,
        actor: &mut UserActorState,
    ) -> Result<(), ActorProcessingErr> {
        if let Some(state) = actor.state.take() {
            self.map.put_away(self.id, myself.get_id(), state);
        }
        Ok(())
    }
}

impl UserActor {
    /// Adds a session without starting the actor.
    pub(crate) fn connect_passive(
        &self,
        state: &mut UserState,
        session: Session,
        status: Option<PresenceStatus>,
        reply: ConnectReply,
    ) {
        let mut outputs = Vec::new();
        self.connect(state, session, status, reply, &mut outputs);
        self.apply(state, &outputs);
    }

    /// Removes a session without starting the actor.
    pub(crate) fn disconnect_passive(&self, state: &mut UserState, session: SessionId) {
        let mut outputs = Vec::new();
        state.disconnect(session, &mut outputs);
        self.apply(state, &outputs);
    }

    /// Ends the pause after the last session. Returns whether the user has left; a user who is back has not left in
    /// the eyes of others.
    pub(crate) fn pause_over(&self, state: &mut UserState, until: Instant) -> bool {
        let mut outputs = Vec::new();
        let has_left = state.pause_over(until, &mut outputs);
        self.apply(state, &outputs);
        if has_left {
            self.remote().sessions.forget(self.id);
            self.map.unread.left(self.id);
        }
        has_left
    }

    fn connect(
        &self,
        state: &mut UserState,
        session: Session,
        status: Option<PresenceStatus>,
        reply: ConnectReply,
        out: &mut Vec<UserOutput>,
    ) {
        let id = session.id;
        if matches!(reply, ConnectReply::Remote(_)) && state.renew(id, status, out) {
            return; // a renewal of a known session
        }
        let outbox = Arc::clone(&session.outbox);
        let result = state.connect(session, status, self.environment.settings.user_sessions, out);
        let is_in = result.is_ok();
        match reply {
            ConnectReply::Local(reply) => {
                if reply.send(result).is_err() && is_in {
                    state.disconnect(id, out); // it has closed before it was answered
                }
            }
            ConnectReply::Nobody if !is_in => outbox.notify(Notice::End(CloseCode::TooManyConnections)),
            ConnectReply::Nobody => {}
            ConnectReply::Remote(peer) => {
                let (user, session) = (RawId(self.id), RawId(id));
                let refusal = result.err().map(WireRefusal::from);
                // If it is lost, the node keeps the session and registers it again before long.
                let _ = self.remote().send(peer, &PeerMessage::Registered { user, session, refusal });
            }
        }
    }

    /// Tells others and the user's own sessions.
    fn apply(&self, state: &mut UserState, outputs: &[UserOutput]) {
        for output in outputs {
            match *output {
                UserOutput::Show(status) => self.show(status),
                UserOutput::TellOwn(status) => self.send_own_status(state.sessions(), state, Some(status)),
                UserOutput::TellNewest(status) => {
                    self.send_own_status(state.sessions().last(), state, Some(status))
                }
                UserOutput::Share => self.send_own_status(None, state, None),
                UserOutput::AwaitReturn => state.await_until(self.map.await_return(self.id)),
            }
        }
    }

    /// Sends these sessions the user's own status, and the user's nodes that status and how many nodes share the rate
    /// limit.
    fn send_own_status<'a>(
        &self,
        sessions: impl IntoIterator<Item = &'a Session>,
        state: &UserState,
        status: Option<PresenceStatus>,
    ) {
        let nodes = state.nodes();
        self.remote().sessions.share(self.id, nodes);
        for peer in state.peers() {
            // If it is lost, the next change makes up for it.
            let _ =
                self.remote().send(peer, &PeerMessage::UserUpdate { user: RawId(self.id), nodes, status });
        }
        let Some(status) = status else { return };
        let frame = ServerFrame::Status(OwnStatus { status });
        for session in sessions.into_iter().filter(|session| session.outbox.peer().is_none()) {
            let bytes = self.environment.encode.encode(&frame, session.outbox.encoding());
            let _ = session.outbox.push(&[bytes], FrameClass::Answer); // if it is full, the outbox closes the connection
        }
    }

    /// Passes a message on to the user's other nodes.
    pub(crate) fn relay(&self, state: &UserState, message: &Bytes, from: Option<PeerId>) {
        for peer in state.peers().into_iter().filter(|peer| Some(*peer) != from) {
            self.remote().announce_to(peer, message);
        }
    }

    /// Drops this home's presence record: another home has one now.
    pub(crate) fn release(&self) {
        if let Some(peers) = self.remote().peers() {
            peers.show(self.id, PresenceStatus::Offline, self.environment.clock.now());
        }
    }

    fn show(&self, status: PresenceStatus) {
        let (user, at) = (self.id, self.environment.clock.now());
        match self.remote().peers() {
            Some(peers) => peers.show(user, status, at),
            None => self.presence.cast(PresenceMessage::Shown { user, status, at }),
        }
        if status == PresenceStatus::Offline {
            self.map.last_seen.add(user, at);
        }
    }

    fn remote(&self) -> &RemoteNodes {
        &self.map.remote
    }

    fn await_idleness(&self, myself: &ActorRef<UserMessage>, turn: u64) {
        let idle = Duration::from_millis(self.environment.settings.user_idle_ms);
        myself.send_after(idle, move || UserMessage::Idle { turn });
    }
}
