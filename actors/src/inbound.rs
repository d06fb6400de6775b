//! Handles the messages of other nodes and the events of the cluster, and renews leases. Nothing here waits.
//!
//! * [`dispatch`]: what each message leads to;
//! * [`owner`]: as the owner of rooms;
//! * [`subscriber`]: as a node whose sessions use rooms on other nodes;
//! * [`renewal`]: renews subscriptions, and repairs those that were lost;
//! * [`reclaim`]: takes rooms back that another node has served.

mod dispatch;
mod owner;
mod reclaim;
mod renewal;
mod subscriber;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use protocol::{Millis, RoomId, UserId, client::PresenceStatus};
use telemetry::TraceContext;
use tokio::time::Instant;

use crate::{
    messages::OpenAttempt,
    peers::{ClusterHandler, PeerId},
    remote::{
        Location, RemoteNodes, forwarder::ask_to_resend, subscriptions::RENEW_EVERY, wire::PeerMessage,
    },
    room::RoomMessage,
    rooms::{OPEN_BYTES, Rooms},
    ticks::PeriodicTask,
    users::{Users, presence::PresenceMessage},
};

/// How often routes are checked whose room has not been located, and subscriptions that were lost.
const CHECK_EVERY: Duration = Duration::from_millis(25);

/// Takes what the cluster delivers to this node. Cheap to clone.
#[derive(Clone)]
pub struct Inbound {
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
}

impl ClusterHandler for Inbound {
    fn received(&self, peer: PeerId, message: &[u8], trace: TraceContext) {
        match PeerMessage::decode(message) {
            Ok(message) => self.dispatch(peer, message, trace),
            Err(error) => {
                tracing::error!(%peer, %error, bytes = message.len(), "can't decode a peer's message")
            }
        }
    }

    fn link_up(&self, peer: PeerId) {
        self.remote().losses.link_up(peer);
        self.remote().send_progress();
        self.renew_subscriptions(|owner| owner == peer);
        // The peer may have subscribed before this end could answer, or may not have noticed the interruption.
        self.remote()
            .subscriptions
            .rooms_of(peer)
            .into_iter()
            .for_each(|room| self.resume_stream(room, peer));
        self.users.register_at_linked(peer);
        self.users.link_up(peer);
        self.remote().feeds.cluster_changed(false);
        self.remote().servers.outdate_settings();
    }

    fn link_lost(&self, peer: PeerId) {
        let remote = self.remote();
        remote.forwarder.link_lost(peer, Instant::now());
        remote.calls.link_lost(peer);
        remote.servers.calls.link_lost(peer);
        self.rooms.context.latest_calls.link_lost(peer);
        self.users.socket_reports.calls.link_lost(peer);
        self.users.link_lost(peer);
        self.users.unread.link_lost(peer);
        for room in remote.subscriptions.rooms_of(peer) {
            self.cast_to_room(room, RoomMessage::Unsubscribe(peer));
        }
    }

    fn peer_refused(&self, peer: PeerId) {
        self.remote().losses.refused(peer);
    }

    fn peer_gone(&self, peer: PeerId) {
        self.link_lost(peer);
        self.remote().subscriptions.remove(peer);
        self.users.peer_gone(peer, self.remote().losses.gone(peer));
        self.users.map.forget_peer(peer);
        self.remote().feeds.cluster_changed(false);
    }

    fn rejoined(&self) {
        self.users.check_sign_ins();
        self.remote().servers.outdate_settings();
        self.users.unread.outdate();
        self.placement_changed();
    }

    fn placement_changed(&self) {
        self.follow_rooms();
        self.users.placement_changed();
    }

    fn silence_changed(&self, silent: &BTreeSet<PeerId>) {
        self.remote().silence.set(silent, Instant::now());
        self.follow_rooms();
        self.users.unread.placement_changed();
    }

    /// Rooms that are placed elsewhere end without waiting for the database, so that sessions use their next owners.
    fn database_lost(&self) {
        for (_, room) in self.rooms.context.rooms.all() {
            let _ = room.actor.cast(RoomMessage::Abandon); // it has ended already
        }
        self.users.unread.rooms_abandoned();
    }

    fn link_pause(&self) -> Duration {
        self.rooms.scheduler().link_pause(Instant::now().into_std())
    }

    fn status_changed(&self, user: UserId, status: PresenceStatus, at: Millis) {
        self.users.presence.cast(PresenceMessage::Shown { user, status, at });
    }

    fn users_dropped(&self, users: Vec<UserId>, at: Millis) {
        self.users.dropped(users, at);
    }
}

/// Periodic work.
impl Inbound {
    /// Starts the periodic work, if there is a cluster.
    pub(crate) fn start(&self) -> Option<PeriodicTask> {
        self.remote().peers()?;
        let inbound = self.clone();
        Some(PeriodicTask(tokio::spawn(async move {
            let mut renewed_at = Instant::now();
            loop {
                tokio::time::sleep(CHECK_EVERY).await;
                let now = Instant::now();
                inbound.check_routes(now, false);
                inbound.repair_subscriptions(now);
                inbound.reclaim_rooms(now);
                if now >= renewed_at + RENEW_EVERY {
                    renewed_at = now;
                    inbound.renew(now);
                }
            }
        })))
    }

    /// Rooms may be placed on other nodes now.
    fn follow_rooms(&self) {
        self.check_routes(Instant::now(), true);
        self.rooms.hand_over_misplaced();
        self.rooms.all_may_have_changed();
        self.renew_subscriptions(|_| true);
        self.claim_received_rooms();
    }

    /// Locates rooms whose routes wait.
    fn check_routes(&self, now: Instant, has_changed: bool) {
        let remote = self.remote();
        let place = |room| match self.rooms.locate(room) {
            Location::Remote(peer) => Some(peer),
            Location::Local | Location::Unknown => None,
        };
        for room in remote.forwarder.due_rooms(now, has_changed, place) {
            self.redirect(room, now);
        }
    }

    /// Points the route of a room to where the room is placed now.
    fn redirect(&self, room: RoomId, now: Instant) {
        let remote = self.remote();
        match self.rooms.locate(room) {
            Location::Remote(peer) => {
                let listening = self.rooms.context.audiences.epoch(room);
                remote.forwarder.redirect(remote, room, peer, listening, now);
            }
            Location::Unknown => remote.forwarder.wait(room, now),
            Location::Local => self.handle_locally(room),
        }
    }

    /// A peer says that it does not own a room. If this node's own view has changed meanwhile, it is followed;
    /// otherwise the peer, since an owner that hands a room over knows of it first.
    fn moved(&self, peer: PeerId, room: RoomId, next: Option<PeerId>) {
        let (remote, now) = (self.remote(), Instant::now());
        self.subscribe_again(room);
        let may_follow = remote.forwarder.moved(room, peer, now);
        if self.rooms.locate(room) != Location::Remote(peer) {
            return self.redirect(room, now);
        }
        let next = next.filter(|next| remote.peers().is_some_and(|peers| peers.me() != *next));
        if let Some(next) = next.filter(|next| may_follow && !remote.silence.is_silent(*next)) {
            let listening = self.rooms.context.audiences.epoch(room);
            remote.forwarder.redirect(remote, room, next, listening, now);
        }
    }

    /// Handles on this node what was waiting for a room that was placed elsewhere.
    fn handle_locally(&self, room: RoomId) {
        let remote = self.remote();
        let Some(left) = remote.forwarder.close(room) else { return };
        for (open, guard) in left.opens {
            let opening = |permit| RoomMessage::Open(Box::new(OpenAttempt::with(open, permit, guard)));
            // If this is refused, its guard tells the session to ask again.
            let _ = self.rooms.cast(room, OPEN_BYTES, opening);
        }
        ask_to_resend(remote, room, &left.senders);
    }

    fn renew(&self, now: Instant) {
        let remote = self.remote();
        remote.forwarder.sweep(now, |session| remote.sessions.session(session).is_some());
        for (room, peer) in remote.subscriptions.expire(now) {
            self.cast_to_room(room, RoomMessage::Unsubscribe(peer));
        }
        remote.received_rooms.retain(|room| self.rooms.context.has_audience(*room));
        remote.silence.sweep(now, |room| self.rooms.context.has_audience(room));
        self.renew_subscriptions(|_| true);
        self.users.renew();
    }
}

impl Inbound {
    fn remote(&self) -> &Arc<RemoteNodes> {
        &self.rooms.context.remote
    }

    /// Casts a message to a room if it has an actor here.
    fn cast_to_room(&self, room: RoomId, message: RoomMessage) {
        if let Some(child) = self.rooms.context.rooms.get(room) {
            let _ = child.actor.cast(message); // it has ended, and holds nothing
        }
    }
}
