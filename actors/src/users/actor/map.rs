//! All users whose home is on this node, with a running actor or without.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use dashmap::{DashMap, mapref::entry::Entry};
use protocol::{SessionId, UserId, client::PresenceStatus};
use ractor::{ActorCell, ActorId, ActorRef, ActorRuntime, ActorStatus, MessagingErr};
use tokio::time::{Instant, sleep_until};

use super::{ConnectReply, UserActor, UserMessage, state::UserState};
use crate::{
    environment::Environment,
    peers::PeerId,
    remote::RemoteNodes,
    session::Session,
    users::{last_seen::LastSeenWriter, presence::PresenceHandle, unread::UnreadHandle},
};

/// Messages that wait while a user's actor is ending. Beyond it they are dropped: a session without an answer asks
/// again.
const MAX_WAITING: usize = 64;

/// Users with their actor, or with the state that an ended one has left.
pub(crate) struct UserMap {
    pub(crate) slots: DashMap<UserId, Slot>,
    pub(crate) supervisor: ActorCell,
    pub(crate) environment: Environment,
    pub(crate) remote: Arc<RemoteNodes>,
    pub(crate) presence: PresenceHandle,
    pub(crate) unread: UnreadHandle,
    pub(crate) last_seen: Arc<LastSeenWriter>,
    /// Users whose last session has gone, with the end of their pause. All pauses have the same length, so the first
    /// in the queue ends first.
    pub(crate) leaving: Mutex<VecDeque<(Instant, UserId)>>,
}

pub(crate) enum Slot {
    Awake { actor: ActorRef<UserMessage>, waiting: Vec<UserMessage> },
    Passive(Box<UserState>),
}

impl UserMap {
    /// Adds a session. `status` is what the user had chosen on it before.
    pub(crate) fn connect(
        self: &Arc<Self>,
        session: Session,
        status: Option<PresenceStatus>,
        reply: ConnectReply,
    ) {
        let user = session.user;
        let mut slot = self.slots.entry(user).or_insert_with(|| Slot::Passive(Box::default()));
        self.cast_to_slot(user, &mut slot, UserMessage::Connect { session, status, reply });
    }

    pub(crate) fn disconnect(self: &Arc<Self>, user: UserId, session: SessionId) {
        self.cast(user, UserMessage::Disconnect(session));
    }

    pub(crate) fn set_status(self: &Arc<Self>, user: UserId, session: SessionId, status: PresenceStatus) {
        self.cast(user, UserMessage::SetStatus { session, status });
    }

    /// Passes an encoded message on to the user's nodes, except `from`.
    pub(crate) fn relay(self: &Arc<Self>, user: UserId, message: Bytes, from: Option<PeerId>) {
        let Some(mut slot) = self.slots.get_mut(&user) else { return };
        match &mut *slot {
            Slot::Passive(state) => self.user(user).relay(state, &message, from),
            awake @ Slot::Awake { .. } => {
                self.cast_to_slot(user, awake, UserMessage::Relay { message, from })
            }
        }
    }

    /// Removes the sessions of a node that is gone.
    pub(crate) fn forget_peer(self: &Arc<Self>, peer: PeerId) {
        self.drop_lost(Some(peer), None);
    }

    /// Removes sessions of other nodes that were not renewed since `before`.
    pub(crate) fn expire(self: &Arc<Self>, before: Instant) {
        self.drop_lost(None, Some(before));
    }

    fn drop_lost(self: &Arc<Self>, peer: Option<PeerId>, before: Option<Instant>) {
        for user in self.users() {
            let Some(mut slot) = self.slots.get_mut(&user) else { continue };
            match &mut *slot {
                Slot::Passive(state) => {
                    for session in state.lost(peer, before) {
                        self.cast_to_slot(user, &mut slot, UserMessage::Disconnect(session));
                    }
                }
                Slot::Awake { actor, .. } => {
                    let _ = actor.cast(UserMessage::DropLost { peer, before }); // it is ending: the next renewal finds it
                }
            }
        }
    }

    /// Drops users whose home is on another node now; their sessions are registered there.
    pub(crate) fn release(self: &Arc<Self>, is_elsewhere: impl Fn(UserId) -> bool) {
        for user in self.users().into_iter().filter(|user| is_elsewhere(*user)) {
            let Entry::Occupied(mut slot) = self.slots.entry(user) else { continue };
            match slot.get_mut() {
                Slot::Passive(_) => {
                    slot.remove();
                    self.user(user).release();
                }
                Slot::Awake { actor, .. } => {
                    let _ = actor.cast(UserMessage::Release); // it is ending: the next change of placement finds it
                }
            }
        }
    }

    /// Removes a user whose actor has dropped its state.
    pub(crate) fn forget(&self, user: UserId, actor: ActorId) {
        self.slots.remove_if(
            &user,
            |_, slot| matches!(slot, Slot::Awake { actor: awake, .. } if awake.get_id() == actor),
        );
    }

    fn users(&self) -> Vec<UserId> {
        self.slots.iter().map(|slot| *slot.key()).collect()
    }

    /// Whether the session is known. `false` while the actor runs, which is told of the session once more.
    pub(crate) fn knows(&self, user: UserId, session: SessionId) -> bool {
        self.slots.get(&user).is_some_and(|slot| match &*slot {
            Slot::Passive(state) => state.sessions().any(|known| known.id == session),
            Slot::Awake { .. } => false,
        })
    }

    /// How many users have their home here.
    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }

    /// Casts a message to a user's actor, which is started for it. Nothing happens if the user is not connected.
    pub(crate) fn cast(self: &Arc<Self>, user: UserId, message: UserMessage) {
        if let Some(mut slot) = self.slots.get_mut(&user) {
            self.cast_to_slot(user, &mut slot, message);
        }
    }

    pub(crate) fn passive(&self) -> usize {
        self.slots.iter().filter(|slot| matches!(slot.value(), Slot::Passive(_))).count()
    }

    fn cast_to_slot(self: &Arc<Self>, user: UserId, slot: &mut Slot, mut message: UserMessage) {
        if let Slot::Awake { actor, waiting } = slot {
            let Err(MessagingErr::SendErr(unsent)) = actor.send_message(message) else { return };
            // A stopped actor puts its state into the map. If it is not there, the actor has failed, and its sessions
            // register again.
            if actor.get_status() != ActorStatus::Stopped {
                if waiting.len() < MAX_WAITING {
                    waiting.push(unsent);
                }
                return;
            }
            *slot = Slot::Passive(Box::default());
            message = unsent;
        }
        let Slot::Passive(state) = slot else { return };
        match message {
            // Handled without an actor: after a network failure thousands connect at once.
            UserMessage::Connect { session, status, reply } => {
                self.user(user).connect_passive(state, session, status, reply);
            }
            UserMessage::Disconnect(session) => self.user(user).disconnect_passive(state, session),
            message => {
                if let Some(awake) = self.wake(user, Box::new(state.take()), vec![message]) {
                    *slot = awake;
                }
            }
        }
    }

    fn user(self: &Arc<Self>, id: UserId) -> UserActor {
        UserActor {
            id,
            environment: self.environment.clone(),
            presence: self.presence.clone(),
            map: Arc::clone(self),
        }
    }

    fn wake(self: &Arc<Self>, id: UserId, state: Box<UserState>, messages: Vec<UserMessage>) -> Option<Slot> {
        let user = self.user(id);
        let spawned =
            ActorRuntime::<UserActor>::spawn_linked_instant(None, user, state, self.supervisor.clone());
        let (actor, _) =
            spawned.inspect_err(|error| tracing::error!(%error, "can't start a user's actor")).ok()?;
        for message in messages {
            let _ = actor.cast(message); // it has just started
        }
        Some(Slot::Awake { actor, waiting: Vec::new() })
    }

    /// Keeps the state of an actor that ends, unless the user has left. Messages that came meanwhile start the next
    /// actor.
    pub(crate) fn put_away(self: &Arc<Self>, user: UserId, actor: ActorId, state: Box<UserState>) {
        let Entry::Occupied(mut entry) = self.slots.entry(user) else { return };
        let Slot::Awake { actor: awake, waiting } = entry.get_mut() else { return };
        if awake.get_id() != actor {
            return;
        }
        let waiting = std::mem::take(waiting);
        if !waiting.is_empty() {
            if let Some(slot) = self.wake(user, state, waiting) {
                entry.insert(slot);
            }
        } else if state.is_over() {
            entry.remove();
        } else {
            entry.insert(Slot::Passive(state));
        }
    }
}

/// Users whose last session has gone.
impl UserMap {
    /// Starts the pause after which others see the user as offline, unless they are back; returns its end.
    pub(crate) fn await_return(self: &Arc<Self>, user: UserId) -> Instant {
        let until = Instant::now() + Duration::from_millis(self.environment.settings.offline_after_ms);
        let mut leaving = self.leaving();
        leaving.push_back((until, user));
        if leaving.len() == 1 {
            tokio::spawn(Arc::clone(self).run_departures());
        }
        until
    }

    /// Runs until no pause is left.
    async fn run_departures(self: Arc<Self>) {
        let mut next = self.leaving().front().copied();
        while let Some((until, user)) = next {
            sleep_until(until).await;
            self.pause_over(user, until);
            let mut leaving = self.leaving();
            leaving.pop_front();
            next = leaving.front().copied();
        }
    }

    fn pause_over(self: &Arc<Self>, user: UserId, until: Instant) {
        let Entry::Occupied(mut slot) = self.slots.entry(user) else { return };
        match slot.get_mut() {
            Slot::Passive(state) => {
                if self.user(user).pause_over(state, until) {
                    slot.remove();
                }
            }
            awake @ Slot::Awake { .. } => self.cast_to_slot(user, awake, UserMessage::PauseOver(until)),
        }
    }

    fn leaving(&self) -> MutexGuard<'_, VecDeque<(Instant, UserId)>> {
        self.leaving.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
