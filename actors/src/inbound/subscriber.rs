//! What the owners of rooms on other nodes tell this one, whose sessions use them.

use protocol::{ErrorCode, Incarnation, RoomId, Seq, SessionId, entry::Durability, server::Ack};
use telemetry::TraceContext;
use tokio::time::Instant;

use super::Inbound;
use crate::{
    messages::{AdmittedSession, Delivery, OpenRequest, ReplyTo, RoomSnapshot},
    peers::PeerId,
    remote::wire::{self, PeerMessage, RawId, WireAck, WireAdmission, WireGroup, WireSnapshot},
    session::Notice,
};

impl Inbound {
    pub(super) fn call_answered(&self, peer: PeerId, call: u64, answer: &[u8]) {
        match serde_json::from_slice(answer) {
            Ok(called) => self.remote().calls.complete(peer, call, called),
            Err(error) => tracing::error!(%peer, %error, "can't decode a peer's answer"),
        }
    }

    /// Refuses an open request, unless the reason is a passing one: then it is repeated.
    pub(super) fn open_refused(&self, room: RoomId, session: SessionId, id: Option<u64>, code: ErrorCode) {
        let remote = self.remote();
        if code.is_transient() && remote.forwarder.retry_open(room, session, Instant::now()) {
            return;
        }
        if let Some((open, mut guard)) = remote.forwarder.take_open(room, session, |open| open.id == id) {
            guard.disarm();
            open.session.outbox.notify(Notice::RoomClosed { room, id: open.id, code });
        }
    }

    pub(super) fn send_refused(&self, told: wire::WireSendRefusal) {
        let wire::WireSendRefusal { room, session, writer, n, attempt, refusal } = told;
        if let Some(session) = self.remote().sessions.session(session.0) {
            let (room, writer, refusal) = (room.0, writer.0, refusal.into());
            session.outbox.notify(Notice::Refused { room, writer, n, attempt, refusal });
        }
    }

    pub(super) fn answers(&self, room: RoomId, acks: &[WireAck]) -> impl Iterator<Item = (ReplyTo, Ack)> {
        let sockets = &self.remote().sessions;
        acks.iter().filter_map(move |told| {
            let session = sockets.session(told.session.0)?;
            Some((ReplyTo::Session { session, attempt: told.attempt }, told.ack(room)))
        })
    }

    pub(super) fn snapshot_received(&self, peer: PeerId, snapshot: WireSnapshot<'_>) {
        let WireSnapshot { room, epoch, incarnation, head, recent } = snapshot;
        let Ok(recent) = wire::entries(&recent) else {
            return tracing::error!(room.id = %room.0, "the body of a peer's entry is not JSON");
        };
        let snapshot = RoomSnapshot { epoch, incarnation: Incarnation(incarnation), head, recent };
        let (remote, audiences) = (self.remote(), &self.rooms.context.audiences);
        if let Some((_, known, _)) = audiences.head(room.0)
            && known < head
        {
            remote.send_best_effort(peer, &PeerMessage::Receipt { room, seq: known + 1 });
        }
        remote.received_rooms.insert(room.0);
        match audiences.existing(room.0) {
            Some(link) => link.snapshot(snapshot),
            // The state of the stream comes before the first admission.
            None => _ = audiences.start(room.0, snapshot),
        }
    }

    /// `first`: the session may read the log from this entry on.
    pub(super) fn session_admitted(&self, peer: PeerId, admitted: &WireAdmission, first: Seq) {
        let (room, remote) = (admitted.room.0, self.remote());
        remote.forwarder.owner_responded(room, peer);
        if admitted.durability == Durability::Ephemeral {
            remote.silence.note_ephemeral(room);
        }
        let is_answered = |open: &OpenRequest| {
            let continues = open.after.is_none_or(|after| after == admitted.after);
            open.id == admitted.id && (continues || admitted.reset.is_some())
        };
        let Some((open, guard)) = remote.forwarder.take_open(room, admitted.session.0, is_answered) else {
            return;
        };
        let Some(link) = self.rooms.context.audiences.existing(room) else {
            // The audience has ended since. The repeated request has the owner send the state of the stream first.
            let now = Instant::now();
            return remote.forwarder.open(remote, Some(peer), (open, guard), None, now);
        };
        let (reset, opened, gap) = admitted.frames();
        let start = admitted.start;
        let admit = AdmittedSession { session: open.session, reset, opened, gap, start, first, guard };
        drop(link.admit(admitted.epoch, Box::new(admit))); // it has ended: the guard tells the session to ask again
    }

    pub(super) fn deliver(&self, peer: PeerId, batch: WireGroup<'_>, trace: TraceContext) {
        let WireGroup { room, epoch, entries, removed, room_deleted, acks } = batch;
        let room = room.0;
        let remote = self.remote();
        remote.forwarder.owner_responded(room, peer);
        let audiences = &self.rooms.context.audiences;
        let Ok(entries) = wire::entries(&entries) else {
            return tracing::error!(room.id = %room, "the body of a peer's entry is not JSON");
        };
        let removed = removed.map(|(user, code)| (user.0, code));
        let acks: Vec<_> = self.answers(room, &acks).collect();
        let left = match audiences.existing(room) {
            Some(link) => {
                // The owner tells of mentions and deleted messages.
                let delivery =
                    Delivery { entries, removed, room_deleted, trace, ..Delivery::only_acks(acks) };
                link.deliver(epoch, delivery).err().map(|delivery| delivery.acks)
            }
            None => Some(acks),
        };
        if let Some(acks) = left {
            acks.into_iter().for_each(|(to, ack)| audiences.ack(to, ack));
            self.unsubscribe(peer, room);
        }
    }

    pub(super) fn streamed(&self, room: RoomId, epoch: u64, head: Seq, update: &[u8]) {
        let Some(link) = self.rooms.context.audiences.existing(room) else { return };
        match serde_json::from_slice(update) {
            Ok(update) => link.streamed(epoch, head, update),
            Err(_) => tracing::error!(room.id = %room, "can't decode a peer's update of a streamed message"),
        }
    }

    /// Tells the owner that nobody receives the room here, unless a session is opening it: the message could arrive after
    /// that session's admission, and end its subscription.
    pub(super) fn unsubscribe(&self, owner: PeerId, room: RoomId) {
        if !self.remote().forwarder.is_opening(room) {
            self.remote().send_best_effort(owner, &PeerMessage::Unsubscribe { room: RawId(room) });
        }
    }
}
