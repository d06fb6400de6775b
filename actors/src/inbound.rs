//! Handles the messages of other nodes and the events of the cluster, and renews leases. Nothing here waits.
//!
//! * [`owner`]: as the owner of rooms;
//! * [`subscriber`]: as a node whose sessions use rooms on other nodes;
//! * [`renewal`]: renews subscriptions, and repairs those that were lost.

mod owner;
mod renewal;
mod subscriber;

use std::{sync::Arc, time::Duration};

use protocol::{CloseCode, Millis, RoomId, UserId, client::PresenceStatus, server::ThreadHead};
use telemetry::TraceContext;
use tokio::{task::JoinHandle, time::Instant};

use crate::{
    head_update::{Deletions, HeadUpdate},
    messages::OpenAttempt,
    peers::{self, PeerId},
    remote::{
        Location, RemoteNodes, forwarder::ask_to_resend, subscriptions::RENEW_EVERY, wire::PeerMessage,
    },
    room::RoomMessage,
    rooms::{OPEN_BYTES, Rooms},
    session::{Notice, Refusal},
    users::{SignOutScope, Users, presence::PresenceMessage},
};

/// How often routes are checked whose room has not been located, and subscriptions that were lost.
const CHECK_EVERY: Duration = Duration::from_millis(25);

/// Takes what the cluster delivers to this node. Cheap to clone.
#[derive(Clone)]
pub struct Inbound {
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
}

/// A task that checks routes and renews leases; ends when dropped.
pub(crate) struct PeriodicTask(JoinHandle<()>);

impl Drop for PeriodicTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Events of the cluster.
impl Inbound {
    /// Handles a message of a peer. Messages of one peer have to be passed one at a time, in the order in which they
    /// were sent.
    pub fn received(&self, peer: PeerId, message: &[u8], trace: TraceContext) {
        match PeerMessage::decode(message) {
            Ok(message) => self.dispatch(peer, message, trace),
            Err(error) => {
                tracing::error!(%peer, %error, bytes = message.len(), "can't decode a peer's message")
            }
        }
    }

    /// The link to a peer is up.
    pub fn link_up(&self, peer: PeerId) {
        self.renew_subscriptions(|owner| owner == peer);
        // The peer may have subscribed before this end could answer, or may not have noticed the interruption.
        self.remote()
            .subscriptions
            .rooms_of(peer)
            .into_iter()
            .for_each(|room| self.resume_stream(room, peer));
        self.users.register_at_linked(peer);
        self.users.link_up(peer);
    }

    /// The link to a peer is lost, with all messages on it. The peer keeps its leases.
    pub fn link_lost(&self, peer: PeerId) {
        let remote = self.remote();
        remote.forwarder.link_lost(peer, Instant::now());
        remote.calls.link_lost(peer);
        self.users.socket_reports.calls.link_lost(peer);
        self.users.link_lost(peer);
        for room in remote.subscriptions.rooms_of(peer) {
            self.cast_to_room(room, RoomMessage::Unsubscribe(peer));
        }
    }

    /// A peer is dead or was restarted: its sessions are gone.
    pub fn peer_gone(&self, peer: PeerId) {
        self.link_lost(peer);
        self.remote().subscriptions.remove(peer);
        self.users.peer_gone(peer);
        self.users.map.forget_peer(peer);
    }

    /// This node was cut off from most others and is connected again: looks up what it has missed.
    pub fn rejoined(&self) {
        self.users.check_sign_ins();
        self.placement_changed();
    }

    /// Rooms and users may be placed on other nodes now.
    pub fn placement_changed(&self) {
        self.check_routes(Instant::now(), true);
        self.rooms.hand_over_misplaced();
        self.rooms.all_may_have_changed();
        self.renew_subscriptions(|_| true);
        self.claim_received_rooms();
        self.users.placement_changed();
    }

    /// This node is cut off from the database. Its rooms that are placed elsewhere end without waiting for it, so that
    /// the sessions of this node use their next owners.
    pub fn database_lost(&self) {
        for (_, room) in self.rooms.context.rooms.all() {
            let _ = room.actor.cast(RoomMessage::Abandon); // it has ended already
        }
    }

    /// What others see of a user from now on.
    pub fn status_changed(&self, user: UserId, status: PresenceStatus, at: Millis) {
        self.users.presence.cast(PresenceMessage::Shown { user, status, at });
    }

    /// These users were connected to a node that is gone since `at`, and are connected nowhere now. At most a
    /// thousand at once.
    pub fn users_dropped(&self, users: Vec<UserId>, at: Millis) {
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
                if now >= renewed_at + RENEW_EVERY {
                    renewed_at = now;
                    inbound.renew(now);
                }
            }
        })))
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
        if let Some(next) = next.filter(|_| may_follow) {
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
        self.renew_subscriptions(|_| true);
        self.users.renew();
    }
}

impl Inbound {
    fn remote(&self) -> &Arc<RemoteNodes> {
        &self.rooms.context.remote
    }

    fn dispatch(&self, peer: PeerId, message: PeerMessage<'_>, trace: TraceContext) {
        let remote = self.remote();
        match message {
            PeerMessage::Open(asked) => self.open(peer, asked, trace),
            PeerMessage::Send(asked) => self.send(peer, asked, trace),
            PeerMessage::Typing { room, user } => {
                self.cast_to_room(room.0, RoomMessage::Typing { user: user.0 });
            }
            PeerMessage::Call { call, room, request } => self.call(peer, call, (room.0, request), trace),
            PeerMessage::Subscribe { rooms } => {
                rooms.into_iter().for_each(|(room, head, epoch)| self.subscribe(peer, room.0, (head, epoch)));
            }
            PeerMessage::Unsubscribe { room } => {
                remote.subscriptions.unsubscribe(room.0, peer);
                self.cast_to_room(room.0, RoomMessage::Unsubscribe(peer));
            }
            PeerMessage::Receipt { room, seq } => self.cast_to_room(room.0, RoomMessage::Receipt(seq)),
            PeerMessage::HandOver(handed) => self.take_over(peer, handed),
            PeerMessage::RequestHandOver { room } => self.hand_over(peer, room.0),
            PeerMessage::Moved { room, next } => {
                self.cast_to_room(room.0, RoomMessage::NoHandover);
                self.moved(peer, room.0, next);
            }
            PeerMessage::Reply { call, answer } => self.call_answered(peer, call, answer),
            PeerMessage::OwnerEnded { room, next } => {
                // First the route, so that repeated sends go to the new owner.
                self.moved(peer, room.0, next);
                self.rooms.context.audiences.room_ended(room.0);
            }
            PeerMessage::RoomClosed { room, session, id, code } => {
                // The request may have ended the subscription that another session has begun meanwhile.
                self.subscribe_again(room.0);
                self.shut(session.0, Notice::RoomClosed { room: room.0, id, code });
            }
            PeerMessage::Refused(told) => self.send_refused(told),
            PeerMessage::Acks { room, acks } => {
                remote.forwarder.owner_responded(room.0, peer);
                let answers = self.answers(room.0, &acks);
                answers.for_each(|(to, ack)| self.rooms.context.audiences.ack(to, ack));
            }
            message => self.dispatch_to_audience(peer, message, trace),
        }
    }

    fn dispatch_to_audience(&self, peer: PeerId, message: PeerMessage<'_>, trace: TraceContext) {
        let audiences = &self.rooms.context.audiences;
        match message {
            PeerMessage::Snapshot(snapshot) => self.snapshot_received(peer, snapshot),
            PeerMessage::Admit(admission) => self.session_admitted(peer, &admission, admission.start + 1),
            PeerMessage::AdmitFrom { admission, first } => self.session_admitted(peer, &admission, first),
            PeerMessage::Group(batch) => self.deliver(peer, batch, trace),
            PeerMessage::Head { room, epoch, head } => match audiences.existing(room.0) {
                Some(link) => link.head_is(epoch, head),
                None => self.unsubscribe(peer, room.0),
            },
            PeerMessage::RequestReceipt { room, seq } => {
                self.remote().send_best_effort(peer, &PeerMessage::Receipt { room, seq });
            }
            PeerMessage::OthersTyping { room, user } => {
                audiences.existing(room.0).iter().for_each(|link| link.typing(user.0));
            }
            PeerMessage::DropBelow { room, below } => {
                audiences.existing(room.0).iter().for_each(|link| link.drop_below(below));
            }
            PeerMessage::EraseUser { room, user } => {
                audiences.existing(room.0).iter().for_each(|link| link.erase_user(user.0));
            }
            message => self.dispatch_to_users(peer, message),
        }
    }

    fn dispatch_to_users(&self, peer: PeerId, message: PeerMessage<'_>) {
        let users = &self.users;
        match message {
            PeerMessage::Register(registration) => users.register_remote(peer, &registration),
            PeerMessage::RenewRegistrations { sockets } => {
                sockets.iter().for_each(|registration| users.register_remote(peer, registration));
            }
            PeerMessage::Unregister { user, session } => users.map.disconnect(user.0, session.0),
            PeerMessage::SetStatus { user, session, status } => {
                users.map.set_status(user.0, session.0, status);
            }
            PeerMessage::Read { user, room, seq, from_home } => {
                users.read_elsewhere(peer, user.0, room.0, seq, from_home);
            }
            PeerMessage::Registered { user, session, refusal } => {
                users.registered(user.0, session.0, refusal.map(Refusal::from));
            }
            PeerMessage::UserUpdate { user, nodes, status } => users.home_updated(user.0, nodes, status),
            PeerMessage::Heads { rooms } => {
                for (room, head) in rooms {
                    let update = HeadUpdate { head, ..HeadUpdate::default() };
                    users.unread.remote_head_changed(room.0, update, false);
                }
            }
            PeerMessage::CountedHeads { heads } => {
                let tells_deletions = self.remote().knows(peer, peers::CHANGES);
                for head in heads {
                    users.unread.remote_head_changed(head.room.0, head.into(), tells_deletions);
                }
            }
            PeerMessage::Deletions { head, messages, is_incomplete } => {
                let (room, deletions) = (head.room.0, Deletions { messages, is_incomplete });
                users.unread.remote_head_changed(
                    room,
                    HeadUpdate { deletions, ..HeadUpdate::from(head) },
                    true,
                );
            }
            PeerMessage::ProfileChanged { user } => users.show_changed_profile(user.0),
            PeerMessage::PreferencesChanged { user } => users.show_changed_preferences(user.0),
            PeerMessage::RequestSocketReport { call, user } => users.send_socket_report(peer, call, user.0),
            PeerMessage::SocketReport { call, report } => {
                users.socket_reports.calls.complete(peer, call, report.to_vec());
            }
            PeerMessage::Thread { room, root, head, read, users: followers } => {
                let followers = followers.into_iter().map(|user| user.0).collect();
                users.unread.thread(followers, ThreadHead { room: room.0, root, head, read });
            }
            PeerMessage::Member { room, user, state, head } => {
                self.rooms.context.membership_changed(room.0, user.0, state.into(), head);
            }
            PeerMessage::SignOut { user, device, all_but, code } => {
                let device = device.map(|device| device.0);
                let which = match (all_but, device) {
                    (false, Some(device)) => SignOutScope::Device(device),
                    (_, device) => SignOutScope::AllExcept(device),
                };
                let code = CloseCode::from_code(code).unwrap_or(CloseCode::SignedOut);
                self.remote().sessions.sign_out(user.0, which, code);
            }
            _ => debug_assert!(false, "every message has its place above"),
        }
    }

    /// Casts a message to a room if it has an actor here.
    fn cast_to_room(&self, room: RoomId, message: RoomMessage) {
        if let Some(child) = self.rooms.context.rooms.get(room) {
            let _ = child.actor.cast(message); // it has ended, and holds nothing
        }
    }
}
