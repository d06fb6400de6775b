//! Forwards sends and open requests of this node's sessions to rooms on other nodes, and keeps them until they are
//! answered.
//!
//! Each room has a route to its owner. When the owner is not known (the room moved, the link broke, gossip has no
//! answer yet), the route waits for a change of placement or a pause, whichever comes first. Then the forwarder
//! repeats the open requests. Sends are repeated by their sessions, which know the order.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use dashmap::{DashMap, mapref::entry::Entry};
use protocol::{RoomId, SessionId};
use tokio::time::Instant;

use super::{
    RemoteNodes,
    wire::{OWN_VIEWS, PeerMessage, RawId, WireOpen, WireSend},
};
use crate::{
    messages::{NewEntry, OpenGuard, OpenRequest},
    peers::{PeerId, Priority},
    session::{Notice, Session},
};

/// First and longest pause before a route looks for its room again.
const RETRY_PAUSE: std::ops::RangeInclusive<Duration> = Duration::from_millis(50)..=Duration::from_secs(1);
/// How often in a row a route follows a peer that names another owner at once. Without a limit, two nodes that take each other for the
/// owner would send it back and forth.
const MAX_REDIRECTS: u8 = 3;
/// An open request without an answer is repeated after this time, which is longer than a claim should take.
const OPEN_RETRY: Duration = Duration::from_secs(3);
/// After this time without an answer, the session is told that the room is not available.
const OPEN_DEADLINE: Duration = Duration::from_secs(15);
/// A route that nobody has used for this long is dropped.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// All routes: one for each room on another node that sessions of this node have used lately.
#[derive(Default)]
pub(crate) struct Forwarder(DashMap<RoomId, Route>);

struct Route {
    /// The node that gets the requests; `None` while the route waits.
    at: Option<PeerId>,
    retry_at: Instant,
    pause: Duration,
    /// Redirects that were followed since an owner last responded.
    redirects: u8,
    /// Sessions that have sent something lately. When the room moves, they repeat what is unanswered.
    senders: HashSet<SessionId>,
    opens: HashMap<SessionId, PendingOpen>,
    used_at: Instant,
}

/// An open request without an answer.
struct PendingOpen {
    open: OpenRequest,
    guard: OpenGuard,
    since: Instant,
    sent_at: Instant,
}

/// What waited on a route, to be handled on this node.
pub(crate) struct UnsentRequests {
    pub(crate) opens: Vec<(OpenRequest, OpenGuard)>,
    pub(crate) senders: Vec<SessionId>,
}

impl Route {
    fn new(at: Option<PeerId>, now: Instant) -> Self {
        Self {
            at,
            retry_at: now + *RETRY_PAUSE.start(),
            pause: *RETRY_PAUSE.start(),
            redirects: 0,
            senders: HashSet::new(),
            opens: HashMap::new(),
            used_at: now,
        }
    }

    /// Sends nothing until the pause is over. Each pause is twice the last one.
    fn wait(&mut self, now: Instant) {
        self.at = None;
        self.retry_at = now + self.pause;
        self.pause = (self.pause * 2).min(*RETRY_PAUSE.end());
    }
}

impl Forwarder {
    /// Sends an entry to a room that is placed at `at`.
    pub(crate) fn send(
        &self,
        remote: &RemoteNodes,
        at: Option<PeerId>,
        room: RoomId,
        session: &Session,
        (draft, attempt): (&NewEntry, u32),
        now: Instant,
    ) {
        let mut route = self.0.entry(room).or_insert_with(|| Route::new(at, now));
        route.used_at = now;
        route.senders.insert(session.id);
        let Some(peer) = route.at else { return };
        let send = WireSend {
            room: RawId(room),
            session: RawId(session.id),
            user: RawId(session.user),
            device: RawId(session.device),
            attempt,
            writer: RawId(draft.writer),
            n: draft.n,
            kind: draft.kind.as_str(),
            target: draft.target,
            body: draft.body.as_json(),
        };
        let message = if !draft.seen.is_all() && remote.knows(peer, OWN_VIEWS) {
            PeerMessage::SendUnseen(send, draft.seen)
        } else {
            PeerMessage::Send(send)
        };
        if remote.send_bytes(peer, Priority::Required, message.encode().into(), draft.trace).is_err() {
            route.wait(now);
        }
    }

    /// Asks to open a room that is placed at `at`.
    pub(crate) fn open(
        &self,
        remote: &RemoteNodes,
        at: Option<PeerId>,
        (open, guard): (OpenRequest, OpenGuard),
        listening: Option<u64>,
        now: Instant,
    ) {
        let (room, session) = (open.room, open.session.id);
        let mut route = self.0.entry(room).or_insert_with(|| Route::new(at, now));
        route.used_at = now;
        let asked = PendingOpen { open, guard, since: now, sent_at: now };
        let is_asked = route.at.is_none_or(|peer| send_open(remote, peer, &asked.open, listening));
        if let Some(mut earlier) = route.opens.insert(session, asked) {
            earlier.guard.disarm(); // it was replaced by this request
        }
        if !is_asked {
            route.wait(now);
        }
    }

    /// Removes the open request of a session if this is its answer. It may also be a late one to an earlier request.
    pub(crate) fn take_open(
        &self,
        room: RoomId,
        session: SessionId,
        is_answered: impl FnOnce(&OpenRequest) -> bool,
    ) -> Option<(OpenRequest, OpenGuard)> {
        let mut route = self.0.get_mut(&room)?;
        if !is_answered(&route.opens.get(&session)?.open) {
            return None;
        }
        let asked = route.opens.remove(&session)?;
        Some((asked.open, asked.guard))
    }

    /// Whether a session waits for the answer to an open request.
    pub(crate) fn is_opening(&self, room: RoomId) -> bool {
        self.0.get(&room).is_some_and(|route| !route.opens.is_empty())
    }

    /// Repeats an open request after a pause: the owner has refused it for now.
    pub(crate) fn retry_open(&self, room: RoomId, session: SessionId, now: Instant) -> bool {
        let Some(mut route) = self.0.get_mut(&room) else { return false };
        if !route.opens.contains_key(&session) {
            return false;
        }
        route.wait(now);
        true
    }

    /// The room is not at `peer`, or not any more. Returns whether to follow at once to the node that `peer` names.
    pub(crate) fn moved(&self, room: RoomId, peer: PeerId, now: Instant) -> bool {
        let route = self.0.get_mut(&room).filter(|route| route.at == Some(peer));
        route.is_some_and(|mut route| {
            let may_follow = route.redirects < MAX_REDIRECTS;
            route.wait(now);
            if may_follow {
                // A redirect takes only a round trip, so it must not lengthen the pause that follows it.
                route.redirects += 1;
                route.pause = *RETRY_PAUSE.start();
            }
            may_follow
        })
    }

    /// The link to a peer is lost.
    pub(crate) fn link_lost(&self, peer: PeerId, now: Instant) {
        for mut route in self.0.iter_mut().filter(|route| route.at == Some(peer)) {
            route.wait(now);
        }
    }

    /// Rooms that are to be located now: those whose pause is over; after a change of placement, all that wait or
    /// whose owner is not the one that `place` gives.
    pub(crate) fn due_rooms(
        &self,
        now: Instant,
        has_changed: bool,
        place: impl Fn(RoomId) -> Option<PeerId>,
    ) -> Vec<RoomId> {
        let is_due = |room: RoomId, route: &Route| match route.at {
            None => has_changed || route.retry_at <= now,
            Some(at) => has_changed && place(room) != Some(at),
        };
        self.0.iter().filter(|route| is_due(*route.key(), route)).map(|route| *route.key()).collect()
    }

    /// The room is at `peer` now: repeats the open requests there, and tells the senders to repeat their sends.
    pub(crate) fn redirect(
        &self,
        remote: &RemoteNodes,
        room: RoomId,
        peer: PeerId,
        listening: Option<u64>,
        now: Instant,
    ) {
        let Some(mut route) = self.0.get_mut(&room) else { return };
        route.at = Some(peer);
        let is_asked = route.opens.values_mut().all(|asked| {
            asked.sent_at = now;
            send_open(remote, peer, &asked.open, listening)
        });
        if !is_asked {
            return route.wait(now);
        }
        let senders: Vec<SessionId> = route.senders.drain().collect();
        drop(route);
        ask_to_resend(remote, room, &senders);
    }

    /// The room can't be located now.
    pub(crate) fn wait(&self, room: RoomId, now: Instant) {
        if let Some(mut route) = self.0.get_mut(&room) {
            route.wait(now);
        }
    }

    /// The room is on this node now: ends the route and returns what waited on it.
    pub(crate) fn close(&self, room: RoomId) -> Option<UnsentRequests> {
        let (_, route) = self.0.remove(&room)?;
        let opens = route.opens.into_values().map(|asked| (asked.open, asked.guard)).collect();
        Some(UnsentRequests { opens, senders: route.senders.into_iter().collect() })
    }

    /// The owner has responded: the next pause is a short one again.
    pub(crate) fn owner_responded(&self, room: RoomId, peer: PeerId) {
        if let Some(mut route) = self.0.get_mut(&room)
            && route.at == Some(peer)
        {
            route.pause = *RETRY_PAUSE.start();
            route.redirects = 0;
        }
    }

    /// Repeats open requests that get no answer, gives up on those that are too old (their guard tells the session),
    /// and drops routes that nobody uses.
    pub(crate) fn sweep(&self, now: Instant, is_here: impl Fn(SessionId) -> bool) {
        self.0.retain(|_, route| {
            route.senders.retain(|session| is_here(*session));
            route.opens.retain(|_, asked| now < asked.since + OPEN_DEADLINE);
            if route.at.is_some() && route.opens.values().any(|asked| now >= asked.sent_at + OPEN_RETRY) {
                route.wait(now);
            }
            !route.opens.is_empty() || now < route.used_at + IDLE_TIMEOUT
        });
    }

    /// Drops what waits for a session that has closed the room.
    pub(crate) fn leave(&self, room: RoomId, session: SessionId) {
        if let Entry::Occupied(mut route) = self.0.entry(room) {
            route.get_mut().senders.remove(&session);
            if let Some(mut asked) = route.get_mut().opens.remove(&session) {
                asked.guard.disarm();
            }
        }
    }
}

/// Tells sessions to repeat what is unanswered.
pub(crate) fn ask_to_resend(remote: &RemoteNodes, room: RoomId, senders: &[SessionId]) {
    for session in senders.iter().filter_map(|session| remote.sessions.session(*session)) {
        session.outbox.notify(Notice::RoomEnded { room });
    }
}

fn send_open(remote: &RemoteNodes, peer: PeerId, open: &OpenRequest, listening: Option<u64>) -> bool {
    let OpenRequest { session, id, room, after, incarnation, trace } = open;
    let message = PeerMessage::Open(WireOpen {
        room: RawId(*room),
        session: RawId(session.id),
        user: RawId(session.user),
        device: RawId(session.device),
        id: *id,
        after: *after,
        incarnation: incarnation.map(|incarnation| incarnation.0),
        listening,
    });
    remote.send_bytes(peer, Priority::Required, message.encode().into(), *trace).is_ok()
}
