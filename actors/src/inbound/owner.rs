//! What other nodes ask of the rooms on this one.

use protocol::{Body, Incarnation, Kind, RoomId};
use telemetry::TraceContext;
use tokio::time::Instant;

use super::Inbound;
use crate::{
    messages::{NewEntry, OpenAttempt, OpenRequest, ReplyTo, Seen, SendRequest},
    peers::PeerId,
    remote::{
        Location, proxy,
        rpc::{CallOutcome, RoomRequest},
        wire::{PeerMessage, RawId, WireHandOver, WireOpen, WireSend},
    },
    room::RoomMessage,
    rooms::OPEN_BYTES,
    session::Notice,
};

impl Inbound {
    pub(super) fn open(&self, peer: PeerId, asked: WireOpen, trace: TraceContext) {
        let WireOpen { room, session, user, device, id, after, incarnation, listening } = asked;
        let room = room.0;
        if !self.check_owner(peer, room) {
            return;
        }
        let session = proxy::session(self.remote(), peer, session.0, user.0, device.0);
        if listening.is_none() {
            self.remote().subscriptions.unsubscribe(room, peer);
            self.cast_to_room(room, RoomMessage::Unsubscribe(peer));
        }
        let incarnation = incarnation.map(Incarnation);
        let open = OpenRequest { session, id, room, after, incarnation, trace };
        let (session, id) = (open.session.clone(), open.id);
        let opening = |permit| RoomMessage::Open(Box::new(OpenAttempt::new(open, Some(permit))));
        if let Err(refusal) = self.rooms.cast(room, OPEN_BYTES, opening) {
            session.outbox.notify(Notice::RoomClosed { room, id, code: refusal.code });
        }
    }

    pub(super) fn send(&self, peer: PeerId, asked: WireSend<'_>, seen: Seen, trace: TraceContext) {
        let WireSend { room, session, user, device, attempt, writer, n, kind, target, body } = asked;
        let room = room.0;
        if !self.check_owner(peer, room) {
            return;
        }
        let Ok(body) = Body::from_stored(body.to_owned()) else {
            return tracing::error!(%peer, room.id = %room, "the body of a peer's send is not JSON");
        };
        let session = proxy::session(self.remote(), peer, session.0, user.0, device.0);
        let (user, writer, kind) = (user.0, writer.0, Kind::from_name(kind));
        let draft = NewEntry { user, writer, n, kind, target, body, seen, trace };
        let bytes = draft.body.as_json().len();
        let reply = ReplyTo::Session { session: session.clone(), attempt };
        let told = self.rooms.cast(room, bytes, |permit| {
            RoomMessage::Send(Box::new(SendRequest::new(draft, reply, Some(permit))))
        });
        if let Err(refusal) = told {
            session.outbox.notify(Notice::Refused { room, writer, n, attempt, refusal });
        }
    }

    pub(super) fn subscribe(&self, peer: PeerId, room: RoomId, heard: (protocol::Seq, u64)) {
        if !self.check_owner(peer, room) {
            return;
        }
        self.remote().subscriptions.subscribe(room, peer, Instant::now());
        // Claims the room if nobody owns it: its last owner may have failed before everybody got what it had
        // committed.
        let listen = |_| RoomMessage::Subscribe { peer, heard };
        if self.rooms.cast(room, OPEN_BYTES, listen).is_err() {
            self.remote().interrupted_streams.add((room, peer));
        }
    }

    pub(super) fn call(
        &self,
        peer: PeerId,
        call: u64,
        (room, request): (RoomId, &[u8]),
        trace: TraceContext,
    ) {
        let request = match serde_json::from_slice::<RoomRequest>(request) {
            Ok(request) => request.with_trace(trace),
            Err(error) => return tracing::error!(%peer, %error, "can't decode a peer's request"),
        };
        if self.rooms.locate(room) != Location::Local {
            return self.reply(peer, call, &CallOutcome::Moved);
        }
        let this = self.clone();
        tokio::spawn(async move {
            let called = CallOutcome::Answered(this.rooms.request_local(room, request).await);
            this.reply(peer, call, &called);
        });
    }

    fn reply(&self, peer: PeerId, call: u64, called: &CallOutcome) {
        let answer = serde_json::to_vec(called).expect("an answer has a JSON form");
        // It may be lost with the link, or be larger than a message may be: the caller has a deadline.
        let _ = self.remote().send(peer, &PeerMessage::Reply { call, answer: &answer });
    }

    /// The next owner wants the room.
    pub(super) fn hand_over(&self, peer: PeerId, room: RoomId) {
        match self.rooms.context.rooms.get(room) {
            // If this node still places the room on itself, it hands it over as soon as it learns of the change.
            Some(child) => _ = child.actor.cast(RoomMessage::HandOver { permit: None }),
            None => self.tell_moved(peer, room),
        }
    }

    pub(super) fn take_over(&self, peer: PeerId, handed: WireHandOver) {
        let room = handed.room.0;
        tracing::debug!(%peer, room.id = %room, epoch = handed.epoch, "taking over a room");
        let now = Instant::now();
        for listener in handed.listeners {
            if self.remote().peers().is_some_and(|peers| peers.me() != listener) {
                self.remote().subscriptions.subscribe(room, listener, now);
                // The room may have been claimed here without waiting for the handover.
                self.resume_stream(room, listener);
            }
        }
        let from = store::rules::owner::HandOver {
            room,
            bucket: handed.bucket,
            epoch: handed.epoch,
            last_seq: handed.last_seq,
            marks_upto: handed.marks_upto,
            member_seq: handed.member_seq,
        };
        // If it is refused or lost, the room is claimed when somebody uses it.
        let _ = self.rooms.cast(room, OPEN_BYTES, |_| RoomMessage::TakeOver(from));
        self.handle_locally(room);
    }

    /// Whether the room is on this node. If not, the peer is told so.
    fn check_owner(&self, peer: PeerId, room: RoomId) -> bool {
        let is_here = self.rooms.locate(room) == Location::Local;
        if !is_here {
            self.tell_moved(peer, room);
        }
        is_here
    }

    fn tell_moved(&self, peer: PeerId, room: RoomId) {
        // If it is lost, the peer repeats its request.
        let moved = PeerMessage::Moved { room: RawId(room), next: self.remote().next_owner(room) };
        let _ = self.remote().send(peer, &moved);
    }
}
