//! The handle to all connected users.

pub(crate) mod actor;
pub(crate) mod authors;
mod changes;
pub(crate) mod closed_sessions;
mod home;
pub(crate) mod last_seen;
pub(crate) mod pending_marks;
pub(crate) mod presence;
mod profiles;
pub(crate) mod read_receipts;
mod relay;
pub(crate) mod sign_in_checks;
pub(crate) mod socket_reports;
pub(crate) mod threads;
pub(crate) mod unread;

use std::sync::Arc;

use protocol::{
    CloseCode, ErrorCode, Millis, RoomId, Seq, SessionId, UserId, client::PresenceStatus, limits,
};
use store::traits::{marks::ReadMark, members::MemberState};
use tokio::{sync::oneshot, time::Instant};

pub use self::socket_reports::{NoSocketReport, SocketReporter};
use self::{
    actor::map::UserMap,
    closed_sessions::ClosedSessions,
    home::AddedSession,
    presence::{PresenceHandle, PresenceMessage, WatchAccess},
    profiles::AuthorProfiles,
    read_receipts::ReadReceipts,
    sign_in_checks::SignInChecks,
    socket_reports::SocketReports,
    unread::UnreadHandle,
};
pub use crate::local_sessions::{Allowance, SignOutScope};
use crate::{
    bot_owners,
    environment::Environment,
    local_sessions::Added,
    peers::Priority,
    remote::{
        Location, RemoteNodes,
        wire::{PeerMessage, RawId},
    },
    session::{Refusal, Session, StartGuard, store_is_away},
};

/// All connected users. Cheap to clone.
#[derive(Clone)]
pub struct Users {
    pub(crate) map: Arc<UserMap>,
    pub(crate) environment: Environment,
    pub(crate) remote: Arc<RemoteNodes>,
    pub(crate) presence: PresenceHandle,
    pub(crate) unread: UnreadHandle,
    pub(crate) sign_in_checks: Arc<SignInChecks>,
    pub(crate) closed: Arc<ClosedSessions>,
    pub(crate) receipts: Arc<ReadReceipts>,
    pub(crate) socket_reports: Arc<SocketReports>,
    pub(crate) author_profiles: Arc<AuthorProfiles>,
}

impl Users {
    /// Adds an identified session whose sign-in is valid. Its outbox gets `heads` and the user's `status`.
    ///
    /// # Errors
    /// `too_many` when the user has as many connections as allowed.
    pub async fn connect(&self, session: Session) -> Result<Arc<Allowance>, Refusal> {
        self.connect_if(session, std::future::ready(Ok(())), None).await
    }

    /// Adds a session if `stands` confirms its sign-in. `stands` is awaited only if this node does not know the
    /// sign-in: it remembers the ones of users who were away for a few seconds.
    ///
    /// # Errors
    /// That of `stands`, or one of [`Self::connect`].
    pub async fn connect_if(
        &self,
        session: Session,
        stands: impl Future<Output = Result<(), Refusal>>,
        starting: StartGuard,
    ) -> Result<Arc<Allowance>, Refusal> {
        let Added { allowance, is_signed_in } = self.remote.sessions.add(&session);
        let entered = AddedSession { users: self, session: &session, stays: false };
        if !is_signed_in {
            stands.await?;
            self.remote.sessions.confirm_sign_in(&session);
        }
        self.register(&session).await?;
        self.unread.connect(session.clone(), starting);
        entered.keep();
        Ok(allowance)
    }

    /// Stores when these users were last seen, for those whose home is here. They were connected to a node that is
    /// gone.
    pub(crate) fn dropped(&self, users: Vec<UserId>, at: Millis) {
        let is_ours = |user: &UserId| matches!(self.remote.home_location(*user), Location::Local);
        users.into_iter().filter(is_ours).for_each(|user| self.map.last_seen.add(user, at));
    }

    /// Removes a session that has closed.
    pub fn disconnect(&self, user: UserId, session: SessionId) {
        self.remote.sessions.leave(user, session);
        self.unread.disconnect(user, session);
        self.unregister(user, session);
        self.presence.cast(PresenceMessage::Forget(session));
    }

    /// The session has opened or closed a room. While it is open, the session needs no heads of it.
    pub fn watch_room(&self, session: &Session, room: RoomId, open: bool) {
        self.unread.open(session.user, session.id, room, open);
    }

    /// Sets the status that the user has chosen on this session.
    pub fn set_status(&self, user: UserId, session: SessionId, status: PresenceStatus) {
        self.remote.sessions.set_status(user, session, status);
        // Also when the home is elsewhere or not known: it may be here again before this node has released the user.
        self.map.set_status(user, session, status);
        if let Location::Remote(home) = self.remote.home_location(user) {
            let (user, session) = (RawId(user), RawId(session));
            // If it is lost, the next registration contains it.
            let _ = self.remote.send(home, &PeerMessage::SetStatus { user, session, status });
        }
    }

    /// Sends a stored read mark to the user's sessions.
    pub(crate) fn show_read_mark(&self, user: UserId, room: RoomId, seq: Seq) {
        self.show_read_marks(&[ReadMark { user, room, seq }]);
    }

    /// Ends sessions of a user on all nodes.
    pub fn sign_out(&self, user: UserId, which: SignOutScope, code: CloseCode) {
        self.remote.sessions.sign_out(user, which, code);
        let (device, all_but) = match which {
            SignOutScope::Device(device) => (Some(RawId(device)), false),
            SignOutScope::AllExcept(device) => (device.map(RawId), true),
        };
        let (user, code) = (RawId(user), code.code());
        self.remote.broadcast(Priority::Required, &PeerMessage::SignOut { user, device, all_but, code });
    }

    /// Subscribes a session to the presence of these users. It gets a `presence` frame with all of them. Users whom the
    /// session's user may not see ([`store::Members::sharing_a_room`]) are shown as offline and without the time when they
    /// were last seen.
    ///
    /// # Errors
    /// `too_many` beyond [`protocol::limits::WATCHED_USERS`]; `unavailable` when the store fails.
    pub async fn watch(&self, session: &Session, users: &[UserId]) -> Result<(), Refusal> {
        if users.len() > limits::WATCHED_USERS {
            return Err(Refusal::new(
                ErrorCode::TooMany,
                format!("a connection watches at most {} users", limits::WATCHED_USERS),
            ));
        }
        let (store, since) = (&self.environment.store, Instant::now());
        let sharing = bot_owners::visible_to(&**store, session.user, users)
            .await
            .map_err(|error| store_is_away(&error))?;
        let last_seen = store.last_seen(users).await.map_err(|error| store_is_away(&error))?;
        let visible = users.iter().zip(last_seen).map(|(user, last_seen)| {
            let may_see = *user == session.user || sharing.contains(user);
            (*user, if may_see { WatchAccess::Allowed { last_seen } } else { WatchAccess::Denied })
        });
        let (session, users) = (session.clone(), visible.collect());
        self.presence.cast(PresenceMessage::Watch { session, users, since });
        Ok(())
    }

    /// The user has blocked somebody: ends what the two still see of each other, on all nodes.
    pub fn blocked(&self, user: UserId) {
        self.presence.cast(PresenceMessage::Left(user));
        // Every node looks whom a user may still watch when they leave a room. No room has this id.
        let (room, state) = (RawId(RoomId::from_u128(0)), MemberState::Left.into());
        self.remote.announce(&PeerMessage::Member { room, user: RawId(user), state, head: 0 });
    }

    /// Whether the user is connected and not away, so that they see new messages themselves. A user who is invisible counts only
    /// on a node that they are connected to.
    pub async fn is_attentive(&self, user: UserId) -> bool {
        let is_active = |status| !matches!(status, PresenceStatus::Away | PresenceStatus::Offline);
        if self.remote.sessions.of(user).iter().any(|socket| socket.status.is_some_and(is_active)) {
            return true;
        }
        let (reply, status) = oneshot::channel();
        self.presence.cast(PresenceMessage::Status { user, reply });
        status.await.is_ok_and(is_active)
    }

    /// Whether other users see this user as connected.
    pub async fn is_online(&self, user: UserId) -> bool {
        let (reply, status) = oneshot::channel();
        self.presence.cast(PresenceMessage::Status { user, reply });
        status.await.is_ok_and(|status| status != PresenceStatus::Offline)
    }

    /// How many sessions of identified users are on this node.
    pub fn sockets(&self) -> usize {
        self.remote.sessions.len()
    }

    /// How many users have their home on this node.
    pub fn homed(&self) -> usize {
        self.map.len()
    }

    /// How many of them have no running actor.
    pub fn passive(&self) -> usize {
        self.map.passive()
    }

    /// Ends the subscription to the presence of these users.
    pub fn unwatch(&self, session: SessionId, users: &[UserId]) {
        self.presence.cast(PresenceMessage::Unwatch { session, users: users.to_vec() });
    }
}
