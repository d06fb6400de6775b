//! Passes the room's stream to its audience on this node, and once to each node that is subscribed.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use protocol::{Entry, Kind, Millis, Seq, UserId, entry::Durability, server::Ack, unread::marks_read};
use ractor::ActorRef;
use store::{
    rules::{
        owner::Ownership, programs::backends::BackendId, reading::timeline::BucketWatch,
        removal::erasure::Erased,
    },
    traits::{
        log_index::BucketIndexer,
        members::{DerivedUpdates, MemberState},
    },
};
use tokio::time::Instant;

use super::{
    Phase, RoomActor, RoomActorState, RoomMessage, remote_subscribers::RemoteSubscribers, spans,
    state::RoomState,
};
use crate::{
    committed::CommittedMessages,
    messages::{AdmittedSession, Delivery, ReplyTo, Responder, RoomSnapshot},
    peers::{PeerId, Priority},
    remote::{
        receipts::MAX_SAMPLED_NODES,
        wire::{PeerMessage, RawId, WireAck, WireAdmission, WireEntry, WireGroup, WireSnapshot},
    },
    room_counts::{Deletions, HeadUpdate, MAX_MENTIONED, RoomCounts},
    session::Refusal,
    streamed::StreamedUpdate,
    users::unread::Summaries,
};

/// Longest time from the last entry of an owner to the next owner, in milliseconds. Sessions have read older entries from the
/// store.
const OWNER_CHANGE: Millis = 10 * 60 * 1_000;

impl RoomActor {
    /// Tells those who follow the log in the background.
    fn note_change(&self) {
        self.context.changed_rooms.add(self.id);
        if BackendId::of_room(self.id).is_some() && !self.context.remote.report_to_journal(self.id) {
            self.context.changed_backend_rooms.add(self.id);
        }
    }

    fn snapshot(&self, state: &RoomState) -> RoomSnapshot {
        RoomSnapshot {
            epoch: state.epoch(),
            incarnation: state.incarnation(),
            head: state.head(),
            recent: state.recent().cloned().collect(),
        }
    }

    /// Sends the state of the stream to everybody who receives the room: it has a new owner, whose claim has derived this again.
    pub(super) fn announce_owner(
        &self,
        actor: &mut RoomActorState,
        state: &RoomState,
        derived: &DerivedUpdates,
    ) {
        let context = &self.context;
        let last = state.recent().last().map_or(0, |entry| entry.at);
        if state.durability() == Durability::Durable && last + OWNER_CHANGE > context.environment.clock.now()
        {
            self.announce_newest(state, derived);
        }
        if let Some(link) = context.audiences.existing(self.id) {
            link.snapshot(self.snapshot(state));
            actor.audience = Some(link);
        }
        for peer in context.remote.subscriptions.subscribers(self.id) {
            self.send_snapshot(&mut actor.remote_subscribers, state, peer);
        }
    }

    /// Announces what follows from the newest entries: the last owner may have ended before it did.
    fn announce_newest(&self, state: &RoomState, derived: &DerivedUpdates) {
        for mark in &derived.author_marks {
            self.context.author_marks.sent(mark.user, self.id, mark.seq, 0);
        }
        for reply in &derived.participants {
            self.context.threads.replied(
                self.id,
                reply.root,
                reply.seq,
                reply.marks_read.then_some(reply.author),
            );
        }
        let mentioned = derived.mentions.iter().copied().take(MAX_MENTIONED).collect();
        let deletions = Deletions { messages: Vec::new(), is_incomplete: !derived.deletions.is_empty() };
        let head = RoomCounts::new(state.head(), state.counts());
        self.context
            .unread
            .head_changed(self.id, HeadUpdate { mentioned, deletions, ..HeadUpdate::new(head) });
        self.note_change();
    }

    /// Sends a node the state of the stream. From then on it gets every group.
    fn send_snapshot(&self, remote_subscribers: &mut RemoteSubscribers, state: &RoomState, peer: PeerId) {
        let snapshot = PeerMessage::Snapshot(WireSnapshot {
            room: RawId(self.id),
            epoch: state.epoch(),
            incarnation: state.incarnation().0,
            head: state.head(),
            recent: state.recent().map(WireEntry::new).collect(),
        });
        if self.context.remote.send(peer, &snapshot).is_ok() {
            remote_subscribers.subscribe(peer);
            state.streamed_snapshot().for_each(|update| self.send_streamed(state, &[peer], &update));
        } else {
            self.interrupt_stream(remote_subscribers, peer);
        }
    }

    /// The link to a node has refused a message. The node gets the state of the stream again soon, and reads what it has
    /// missed in the log.
    fn interrupt_stream(&self, remote_subscribers: &mut RemoteSubscribers, peer: PeerId) {
        remote_subscribers.unsubscribe(peer);
        self.context.remote.interrupted_streams.add((self.id, peer));
    }

    /// Sends the stream to a node that does not get it. A room that is being claimed does so afterwards.
    pub(super) fn resume_stream(&self, actor: &mut RoomActorState, peer: PeerId) {
        if let Phase::Serving { state, .. } = &actor.phase
            && !actor.remote_subscribers.is_subscribed(peer)
        {
            self.send_snapshot(&mut actor.remote_subscribers, state, peer);
        }
    }

    /// Notes when a group was committed, and asks subscribed nodes for a receipt if it is a sample.
    fn request_receipts(&self, actor: &mut RoomActorState, seq: Seq) {
        let (remote, now) = (&self.context.remote, Instant::now());
        let is_noted = actor.commit_times.committed(seq, now);
        let all = actor.remote_subscribers.subscribers();
        let count = all.len().min(MAX_SAMPLED_NODES);
        if !(is_noted && remote.receipt_sampler.take(now, count)) {
            return;
        }
        let request = PeerMessage::RequestReceipt { room: RawId(self.id), seq };
        let peers = all.iter().cycle().skip(seq as usize % all.len()).take(count);
        let asked = peers.filter(|peer| remote.send(**peer, &request).is_ok()).count();
        actor.commit_times.requested(seq, asked);
    }

    pub(super) fn receipt(&self, actor: &mut RoomActorState, seq: Seq) {
        if let Some(took) = actor.commit_times.received(seq, Instant::now()) {
            self.context.audiences.counters.propagation_times.record_time(took);
        }
    }

    /// A node has subscribed or renewed its lease, and has the stream up to `head` of this epoch.
    pub(super) fn node_subscribed(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        peer: PeerId,
        (head, epoch): (Seq, u64),
    ) {
        let RoomActorState { phase, remote_subscribers, .. } = actor;
        match phase {
            Phase::Unclaimed => self.claim_for_subscribers(myself, actor),
            // Another owner that the node has heard of. If a read is under way, the next renewal comes back to it.
            Phase::Serving { state, .. } if epoch > state.epoch() => self.read_epoch(myself, actor),
            Phase::Serving { state, .. } if !remote_subscribers.is_subscribed(peer) => {
                self.send_snapshot(remote_subscribers, state, peer)
            }
            Phase::Serving { state, .. } if state.head() != head => {
                let (room, epoch, head) = (RawId(self.id), state.epoch(), state.head());
                self.context.remote.send_best_effort(peer, &PeerMessage::Head { room, epoch, head });
            }
            // After the claim, all subscribed nodes get the state of the stream.
            Phase::Serving { .. } | Phase::Claiming(_) | Phase::Stopped => {}
        }
    }

    /// Has authors told that they have read these entries, and followers of replies in their threads.
    fn tell_users(&self, state: &RoomState, entries: &[Entry], derived_upto: Seq) {
        for entry in entries.iter().filter(|entry| !entry.is_imported()) {
            if moves_mark(state, entry) {
                self.context.author_marks.sent(entry.from, self.id, entry.seq, derived_upto);
            }
            self.context.threads.sent(self.id, entry, state.keeps_mark(entry.seq));
        }
    }

    /// Stores the index of a bucket that these entries complete. If that fails, the first reader who needs it does.
    fn index(&self, indexer: &mut BucketIndexer, entries: &[Entry]) {
        for (index, edits) in entries.iter().filter_map(|entry| indexer.push(entry)) {
            let (store, room) = (Arc::clone(&self.context.environment.store), self.id);
            tokio::spawn(async move {
                if let Err(error) = store.put_bucket_index(room, index, &edits).await {
                    tracing::debug!(room.id = %room, %error, "can't store the index of a bucket");
                }
            });
        }
    }

    /// The same for the index behind pages of messages.
    fn index_timeline(&self, watch: &mut BucketWatch, entries: &[Entry]) {
        for bucket in entries.iter().filter_map(|entry| watch.push(entry)) {
            let (store, room) = (Arc::clone(&self.context.environment.store), self.id);
            tokio::spawn(async move {
                if let Err(error) = bucket.index(&*store, room).await {
                    tracing::debug!(room.id = %room, %error, "can't index the timeline of a bucket");
                }
            });
        }
    }

    pub(super) fn deliver(&self, actor: &mut RoomActorState, mut delivery: Delivery) {
        let Phase::Serving { state, ownership } = &actor.phase else { return };
        let epoch = state.epoch();
        spans::link_order_spans(&mut delivery);
        delivery.entries.iter().for_each(|entry| actor.typists.sent(entry.from));
        let mentioned = std::mem::take(&mut delivery.mentioned);
        let deletions = std::mem::take(&mut delivery.deletions);
        let head = RoomCounts::new(state.head(), state.counts());
        if state.durability() == Durability::Durable {
            self.tell_users(
                state,
                &delivery.entries,
                ownership.as_ref().map_or(0, |owner| owner.marks_upto()),
            );
            self.context.unread.followers.committed(self.id, &delivery.entries);
            self.index(&mut actor.bucket_indexer, &delivery.entries);
            self.index_timeline(&mut actor.bucket_watch, &delivery.entries);
            self.context.changed_rooms.keep_traces(self.id, std::mem::take(&mut delivery.entry_traces));
            self.note_change();
        }
        let after = head.seq.saturating_sub(delivery.entries.len() as Seq);
        let update = HeadUpdate { after, head, mentioned, deletions, entries: Vec::new() };
        let reading = delivery.entries.iter().filter(|entry| moves_mark(state, entry));
        self.summaries().committed(self.id, state.durability(), &update, reading);
        self.update_overview(state, ownership.as_deref());
        self.context.unread.head_changed(self.id, update);
        self.pass_on_messages(state, &delivery.entries);
        self.pass_on_changes(state, &delivery.entries);
        let counters = &self.context.audiences.counters;
        counters.entries.add(delivery.entries.len() as u64);
        counters.messages.add(delivery.entries.iter().filter(|entry| entry.kind.is_message()).count() as u64);
        let remote_acks = take_remote_acks(&mut delivery.acks);
        if actor.remote_subscribers.has_any() || !remote_acks.is_empty() {
            self.deliver_remote(actor, epoch, &delivery, remote_acks);
        }
        if let (Some(_), Some(first)) = (self.context.remote.peers(), delivery.entries.first()) {
            self.request_receipts(actor, first.seq);
        }
        let undelivered = match &actor.audience {
            Some(link) => link.deliver(epoch, delivery).err(),
            None => Some(Box::new(delivery)),
        };
        if let Some(delivery) = undelivered {
            actor.audience = None; // It has ended, or nobody receives the room here: only those who wait for an answer are left.
            delivery.acks.into_iter().for_each(|(to, ack)| self.context.audiences.ack(to, ack));
        }
    }

    pub(super) fn summaries(&self) -> &Summaries {
        self.context.unread.summaries()
    }

    /// To be called after a commit, before anybody is told of it.
    fn update_overview(&self, state: &RoomState, ownership: Option<&Ownership>) {
        let Some(ownership) = ownership else { return self.summaries().set_overview(self.id, None) };
        let member_seq = ownership.member_seq();
        if !state.last_message().is_ok_and(|last| self.summaries().set_last(self.id, member_seq, last)) {
            // Readers take their memberships from the tables, which must not lack a removal.
            let are_tables_complete = ownership.marks_upto() >= member_seq;
            self.summaries()
                .set_overview(self.id, are_tables_complete.then(|| state.overview(member_seq)).flatten());
        }
    }

    fn pass_on_changes(&self, state: &RoomState, entries: &[Entry]) {
        let Some((observer, record)) = self.context.change_observer.get().zip(state.record()) else { return };
        let changes = entries.iter().filter(|entry| matches!(entry.kind, Kind::Deletion | Kind::Membership));
        changes.filter(|entry| !entry.is_imported()).for_each(|entry| observer(record, entry));
    }

    /// Passes committed messages to whoever notifies users who are not connected. Never waits.
    fn pass_on_messages(&self, state: &RoomState, entries: &[Entry]) {
        let Some(committed) = self.context.committed.get() else { return };
        if let Some(batch) = CommittedMessages::among(self.id, entries, || state.people()) {
            committed.push(batch);
        }
    }

    /// Sends the group to all subscribed nodes. It is encoded once; the answers for a node's own sessions are
    /// appended to it.
    fn deliver_remote(
        &self,
        actor: &mut RoomActorState,
        epoch: u64,
        delivery: &Delivery,
        mut acks: HashMap<PeerId, Vec<WireAck>>,
    ) {
        let (remote, room) = (&self.context.remote, RawId(self.id));
        if actor.remote_subscribers.has_any() {
            let batch = SharedGroup::new(WireGroup {
                room,
                epoch,
                entries: delivery.entries.iter().map(WireEntry::new).collect(),
                removed: delivery.removed.map(|(user, code)| (RawId(user), code)),
                room_deleted: delivery.room_deleted,
                acks: Vec::new(),
            });
            for peer in actor.remote_subscribers.subscribers().to_vec() {
                let bytes = batch.with(acks.get(&peer));
                if remote.send_bytes(peer, Priority::Required, bytes, delivery.trace).is_ok() {
                    acks.remove(&peer);
                } else {
                    self.interrupt_stream(&mut actor.remote_subscribers, peer);
                }
            }
        }
        for (peer, acks) in acks {
            // If they are lost, the sessions repeat their sends, and the room recognises the repeats.
            let _ = remote.send(peer, &PeerMessage::Acks { room, acks });
        }
    }

    pub(super) fn admit(&self, actor: &mut RoomActorState, admit: AdmittedSession) {
        let Phase::Serving { state, .. } = &actor.phase else { return };
        if let Some(peer) = admit.session.outbox.peer() {
            return self.admit_remote(actor, peer, admit);
        }
        let mut admit = Box::new(admit);
        if let Some(link) = &actor.audience {
            match link.admit(state.epoch(), admit) {
                Ok(()) => return,
                Err(back) => admit = back,
            }
        }
        let snapshot = self.snapshot(state);
        actor.audience = self.context.audiences.start(self.id, snapshot);
        let left = match &actor.audience {
            Some(link) => {
                state
                    .streamed_snapshot()
                    .for_each(|update| link.streamed(state.epoch(), state.head(), update));
                link.admit(state.epoch(), admit).err()
            }
            None => Some(admit),
        };
        drop(left); // its guard tells the session to ask again
    }

    fn admit_remote(&self, actor: &mut RoomActorState, peer: PeerId, admit: AdmittedSession) {
        let AdmittedSession { session, reset, opened, gap, start, first, mut guard } = admit;
        let RoomActorState { phase: Phase::Serving { state, .. }, remote_subscribers, .. } = actor else {
            return;
        };
        self.context.remote.subscriptions.subscribe(self.id, peer, Instant::now());
        if !remote_subscribers.is_subscribed(peer) {
            // Sent before the admission: the node starts its audience with it.
            self.send_snapshot(remote_subscribers, state, peer);
        }
        let (epoch, head) = (state.epoch(), state.head());
        let admission = WireAdmission {
            room: RawId(self.id),
            epoch,
            session: RawId(session.id),
            id: opened.id,
            incarnation: opened.incarnation.0,
            durability: opened.durability,
            head,
            after: opened.after,
            role: opened.role,
            reset: reset.map(|reset| reset.head),
            gap: gap.map(|gap| (gap.after, gap.upto)),
            start,
        };
        if self.context.remote.send(peer, &PeerMessage::AdmitFrom { admission, first }).is_ok() {
            guard.disarm();
        }
    }

    pub(super) fn typing(&self, actor: &mut RoomActorState, user: UserId) {
        let Phase::Serving { state, .. } = &actor.phase else { return };
        if !state.may_show_typing(user) || !actor.typists.admit(user, Instant::now()) {
            return;
        }
        if let Some(link) = &actor.audience {
            link.typing(user);
        }
        for peer in actor.remote_subscribers.subscribers() {
            let types = PeerMessage::OthersTyping { room: RawId(self.id), user: RawId(user) };
            self.context.remote.send_best_effort(*peer, &types);
        }
    }

    pub(super) fn announce_streamed(&self, actor: &RoomActorState, update: StreamedUpdate) {
        let Phase::Serving { state, .. } = &actor.phase else { return };
        if actor.remote_subscribers.has_any() {
            self.send_streamed(state, actor.remote_subscribers.subscribers(), &update);
        }
        if let Some(link) = &actor.audience {
            link.streamed(state.epoch(), state.head(), update);
        }
    }

    fn send_streamed(&self, state: &RoomState, peers: &[PeerId], update: &StreamedUpdate) {
        let update = &serde_json::to_vec(update).expect("an update has a JSON form");
        let message =
            PeerMessage::Streamed { room: RawId(self.id), epoch: state.epoch(), head: state.head(), update };
        for peer in peers {
            // In order with the entries. If it is lost, the next refresh has the whole text.
            let _ = self.context.remote.send(*peer, &message);
        }
    }

    /// Removes what this user has written from the memory of everybody who receives the room.
    pub(super) fn erase_from_memory(&self, actor: &mut RoomActorState, user: UserId) {
        self.summaries().set_overview(self.id, None);
        self.context.unread.followers.take(self.id);
        if let Some(link) = self.context.audiences.existing(self.id) {
            link.erase_user(user);
        }
        self.send_to_subscribers(actor, &PeerMessage::EraseUser { room: RawId(self.id), user: RawId(user) });
    }

    /// Has all nodes count the room's unread messages again, and then answers.
    pub(super) fn answer_erasure(
        &self,
        actor: &RoomActorState,
        to: Responder<Erased>,
        result: Result<Erased, Refusal>,
    ) {
        if let Phase::Serving { state, .. } = &actor.phase
            && result.as_ref().is_ok_and(|rows| rows.erased + rows.already > 0)
        {
            self.count_again(state);
        }
        to.send(result);
    }

    /// Messages are gone without a new entry.
    fn count_again(&self, state: &RoomState) {
        self.summaries().forget(self.id);
        let deletions = Deletions { messages: Vec::new(), is_incomplete: true };
        let head = RoomCounts::new(state.head(), state.counts());
        self.context.unread.head_changed(self.id, HeadUpdate { deletions, ..HeadUpdate::new(head) });
    }

    /// Tells everybody who receives the room that older entries are gone.
    pub(super) fn drop_below(&self, actor: &mut RoomActorState, below: Seq) {
        self.note_change();
        if let Phase::Serving { state, .. } = &actor.phase {
            self.count_again(state);
        }
        if let Some(link) = &actor.audience {
            link.drop_below(below);
        }
        self.send_to_subscribers(actor, &PeerMessage::DropBelow { room: RawId(self.id), below });
    }

    fn send_to_subscribers(&self, actor: &mut RoomActorState, message: &PeerMessage<'_>) {
        for peer in actor.remote_subscribers.subscribers().to_vec() {
            if self.context.remote.send(peer, message).is_err() {
                self.interrupt_stream(&mut actor.remote_subscribers, peer);
            }
        }
    }

    /// A user's membership has changed: updates their list of rooms on all nodes.
    pub(super) fn announce_membership(&self, user: UserId, state: MemberState, head: Seq) {
        let context = &self.context;
        context.membership_changed(self.id, user, state, head);
        let (room, user, state) = (RawId(self.id), RawId(user), state.into());
        context.remote.announce(&PeerMessage::Member { room, user, state, head });
    }
}

/// Takes out the answers for sessions on other nodes.
fn take_remote_acks(acks: &mut Vec<(ReplyTo, Ack)>) -> HashMap<PeerId, Vec<WireAck>> {
    let mut remote: HashMap<PeerId, Vec<WireAck>> = HashMap::new();
    acks.retain(|(to, ack)| {
        let ReplyTo::Session { session, attempt } = to else { return true };
        let Some(peer) = session.outbox.peer() else { return true };
        remote.entry(peer).or_default().push(WireAck::new(session.id, *attempt, ack));
        false
    });
    remote
}

/// An encoded group that all nodes share. The answers differ from node to node, so they come last in the message.
struct SharedGroup(Bytes);

impl SharedGroup {
    /// Encodes a group without answers. Their number, 0, is the last byte.
    fn new(batch: WireGroup<'_>) -> Self {
        debug_assert!(batch.acks.is_empty(), "they are added for each node");
        Self(PeerMessage::Group(batch).encode().into())
    }

    fn with(&self, acks: Option<&Vec<WireAck>>) -> Bytes {
        let Some(acks) = acks else { return self.0.clone() };
        let mut bytes = self.0[..self.0.len() - 1].to_vec();
        bytes.extend(postcard::to_vec(acks).expect("acknowledgements have a known length"));
        bytes.into()
    }
}

/// Whether a committed entry moves its author's read mark in the room.
fn moves_mark(state: &RoomState, entry: &Entry) -> bool {
    !state.keeps_mark(entry.seq) && marks_read(&entry.kind, entry.target, entry.body.as_ref())
}
