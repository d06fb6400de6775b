//! A user's home is the node that knows all their sessions. Sessions are registered there under a lease. When the
//! home is placed on another node, they are registered there.

use std::time::Duration;

use protocol::{
    CloseCode, ErrorCode, ServerFrame, SessionId, UserId, client::PresenceStatus, server::OwnStatus,
};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

use super::{Users, actor::ConnectReply};
use crate::{
    local_sessions::LocalSession,
    peers::PeerId,
    remote::{
        Location, proxy,
        wire::{PeerMessage, RawId, WireRegistration},
    },
    session::{FrameClass, Notice, Refusal, Session},
};

/// How long a session waits for a home on this node.
const CONNECT_DEADLINE: Duration = Duration::from_secs(5);
/// How long a session waits for a home on another node. Then it goes on without an answer, and the next renewal
/// registers it.
const REGISTER_DEADLINE: Duration = Duration::from_secs(1);
/// How long a registration lasts without renewal: some renewals may be lost.
pub(super) const LEASE: Duration = Duration::from_secs(100);
/// How long the old home keeps a user after a change of placement. Meanwhile the new one publishes the user's
/// presence.
const HANDOVER_PAUSE: Duration = Duration::from_secs(5);
/// Registrations in one message: some 60 KB.
const MAX_REGISTRATIONS: usize = 1_000;

/// Removes a session that was added, unless it is kept.
pub(super) struct AddedSession<'a> {
    pub(super) users: &'a Users,
    pub(super) session: &'a Session,
    pub(super) stays: bool,
}

impl AddedSession<'_> {
    pub(super) fn keep(mut self) {
        self.stays = true;
    }
}

impl Drop for AddedSession<'_> {
    fn drop(&mut self) {
        if !self.stays {
            self.users.disconnect(self.session.user, self.session.id);
        }
    }
}

/// As the node of the session.
impl Users {
    /// Asks the home whether the session may stay.
    pub(super) async fn register(&self, session: &Session) -> Result<(), Refusal> {
        match self.remote.home_location(session.user) {
            Location::Local => {
                let (reply, answer) = oneshot::channel();
                self.map.connect(session.clone(), None, ConnectReply::Local(reply));
                match timeout(CONNECT_DEADLINE, answer).await {
                    Ok(Ok(result)) => result,
                    Ok(Err(_)) | Err(_) => {
                        Err(Refusal::new(ErrorCode::Overloaded, "try again").retry_after(1_000))
                    }
                }
            }
            Location::Remote(home) => self.register_at_peer(home, session).await,
            // It is registered as soon as the home is known.
            Location::Unknown => Ok(()),
        }
    }

    async fn register_at_peer(&self, home: PeerId, session: &Session) -> Result<(), Refusal> {
        let answer = self.remote.sessions.await_registration(session.id);
        let registration = registration(session, None);
        if self.remote.send(home, &PeerMessage::Register(registration)).is_err() {
            return Ok(());
        }
        match timeout(REGISTER_DEADLINE, answer).await {
            Ok(Ok(Some(refusal))) => Err(refusal),
            Ok(Ok(None) | Err(_)) | Err(_) => Ok(()),
        }
    }

    /// Handles the home's answer.
    pub(crate) fn registered(&self, user: UserId, session: SessionId, refusal: Option<Refusal>) {
        let Err(refusal) = self.remote.sessions.registration_answered(session, refusal) else { return };
        let Some(refusal) = refusal else {
            // A renewal was new to the home. Until then it has passed no read marks on to this node.
            self.unread.outdate_marks(user);
            return;
        };
        tracing::debug!(user.id = %user, session.id = %session, %refusal, "too many connections of a user: one is closed");
        if let Some(session) = self.remote.sessions.session(session) {
            session.outbox.notify(Notice::End(CloseCode::TooManyConnections));
        }
    }

    pub(super) fn unregister(&self, user: UserId, session: SessionId) {
        // Also when the home is elsewhere or not known: it may be here again before this node has released the user.
        self.map.disconnect(user, session);
        match self.remote.home_location(user) {
            Location::Local => {}
            Location::Remote(home) => {
                self.closed.add(user, session);
                self.unregister_at(home, user, session);
            }
            Location::Unknown => self.closed.add(user, session),
        }
    }

    fn unregister_at(&self, home: PeerId, user: UserId, session: SessionId) {
        let (user, session) = (RawId(user), RawId(session));
        // If it is lost, it is sent again when a link comes up.
        let _ = self.remote.send(home, &PeerMessage::Unregister { user, session });
    }

    /// Unregisters sessions again that have closed since then, at the homes on other nodes that `which` selects.
    fn unregister_closed(&self, which: impl Fn(PeerId) -> bool, since: Option<Instant>) {
        for (user, session) in self.closed.since(since) {
            match self.remote.home_location(user) {
                Location::Remote(home) if which(home) => self.unregister_at(home, user, session),
                Location::Remote(_) | Location::Local | Location::Unknown => {}
            }
        }
    }

    /// The link to a node is up. What the one before has lost is sent again.
    pub(crate) fn register_at_linked(&self, peer: PeerId) {
        self.register_at(|home| home == peer);
        self.unregister_closed(|home| home == peer, None);
    }

    /// Handles news of the home: how many nodes share the rate limit, and the user's own status.
    pub(crate) fn home_updated(&self, user: UserId, nodes: u16, status: Option<PresenceStatus>) {
        self.remote.sessions.share(user, nodes);
        let Some(status) = status else { return };
        let frame = ServerFrame::Status(OwnStatus { status });
        for LocalSession { session, .. } in self.remote.sessions.of(user) {
            let bytes = self.environment.encode.encode(&frame, session.outbox.encoding());
            let _ = session.outbox.push(&[bytes], FrameClass::Answer); // if it is full, the outbox closes the connection
        }
    }

    /// Registers sessions at the homes on other nodes that `which` selects.
    fn register_at(&self, which: impl Fn(PeerId) -> bool) {
        let began = Instant::now();
        let mut by_home: std::collections::HashMap<PeerId, Vec<WireRegistration>> =
            std::collections::HashMap::new();
        for user in self.remote.sessions.users() {
            let Location::Remote(home) = self.remote.home_location(user) else { continue };
            if which(home) {
                let sockets = self.remote.sessions.of(user);
                let registrations = sockets.iter().map(|socket| registration(&socket.session, socket.status));
                by_home.entry(home).or_default().extend(registrations);
            }
        }
        for (home, mut sockets) in by_home {
            while !sockets.is_empty() {
                let rest = sockets.split_off(sockets.len().min(MAX_REGISTRATIONS));
                // If it is lost, the next renewal makes up for it.
                let _ = self.remote.send(home, &PeerMessage::RenewRegistrations { sockets });
                sockets = rest;
            }
        }
        // They may have been listed above while they closed.
        self.unregister_closed(which, Some(began));
    }

    /// Registers sessions at their new homes. Users who had their home here are dropped some seconds later, so that
    /// nobody sees them leave.
    pub(crate) fn placement_changed(&self) {
        self.register_at(|_| true);
        self.take_home();
        self.outdate_moved();
        self.unread.placement_changed();
        let users = self.clone();
        tokio::spawn(async move {
            sleep(HANDOVER_PAUSE).await;
            users.map.release(|user| matches!(users.remote.home_location(user), Location::Remote(_)));
        });
    }

    /// A home may move on, or back, before it has answered a registration. It has passed no read marks on then.
    fn outdate_moved(&self) {
        let Some(peers) = self.remote.peers() else { return };
        for user in self.remote.sessions.users() {
            let key = user.as_u128();
            if peers.last_home(key).is_some_and(|last| Some(last) != peers.home(key)) {
                self.unread.outdate_marks(user);
            }
        }
    }

    /// Registers local sessions of users whose home is here now.
    fn take_home(&self) {
        for user in self.remote.sessions.users() {
            if self.remote.home_location(user) != Location::Local {
                continue;
            }
            for LocalSession { session, status, .. } in self.remote.sessions.of(user) {
                if self.map.knows(user, session.id) {
                    continue;
                }
                let id = session.id;
                self.map.connect(session, status, ConnectReply::Nobody);
                self.unread.outdate_marks(user);
                if self.remote.sessions.session(id).is_none() {
                    self.map.disconnect(user, id); // it has closed while it was listed
                }
            }
        }
    }

    /// Renews the registrations of local sessions, and drops those of other nodes that were not renewed.
    pub(crate) fn renew(&self) {
        self.register_at(|_| true);
        if let Some(before) = Instant::now().checked_sub(LEASE) {
            self.map.expire(before);
        }
    }
}

/// As the home of a user.
impl Users {
    pub(crate) fn register_remote(&self, peer: PeerId, registration: &WireRegistration) {
        let WireRegistration { user, session, device, status } = *registration;
        // The home is another node: the sender finds it when its view has changed.
        if self.remote.home_location(user.0) != Location::Local {
            return;
        }
        let session = proxy::session(&self.remote, peer, session.0, user.0, device.0);
        self.map.connect(session, status, ConnectReply::Remote(peer));
    }
}

fn registration(session: &Session, status: Option<PresenceStatus>) -> WireRegistration {
    WireRegistration {
        user: RawId(session.user),
        session: RawId(session.id),
        device: RawId(session.device),
        status,
    }
}
