//! Entries that are accepted and not yet durable, in the order of the log, and how they are cut into groups.

use std::collections::VecDeque;

use protocol::{
    Entry, ErrorCode, InviteId, Millis, RoomId, Seq, UserId,
    entry::{Durability, RoomChange, Visibility},
    server::Ack,
};
use store::{
    rules::reading::openings::Opening,
    traits::{
        log::{BUCKET_ROWS, MAX_APPEND_BYTES, MAX_APPEND_ROWS, Row},
        members::{DerivedUpdates, MemberRecord, RoomRecord},
    },
};
use telemetry::Span;

use crate::{
    admission::AdmissionPermit,
    messages::{CommandResponder, NewEntry, ReplyTo},
};

/// Answers that can wait for one send: two sessions with some attempts each. Another one replaces the oldest.
const MAX_REPLIES: usize = 8;
/// The entry with which the creator joins a room, right after its first one.
const CREATOR_JOINS: Seq = 2;

/// An accepted entry on its way into the log.
#[derive(Debug)]
pub(crate) struct PendingEntry {
    /// Its position in the room's stream.
    pub(crate) seq: Seq,
    /// Its position in the room's log. Differs in ephemeral rooms, whose log has only changes of room and members.
    pub(crate) log_seq: Seq,
    pub(crate) at: Millis,
    /// The entry as it was sent. One that the server makes has writer 0 and `n` 0.
    pub(crate) entry: NewEntry,
    /// What it changes besides the log; `None` for what users send.
    pub(crate) change: Option<Box<EntryEffect>>,
    pub(crate) replies: Vec<ReplyTo>,
    pub(crate) commands: Vec<CommandResponder>,
    /// Covers the send until it is durable; empty if it is not traced.
    pub(crate) span: Span,
    /// Held until the entry is durable.
    pub(crate) permit: Option<AdmissionPermit>,
}

/// The state of room and member right after an entry that changes them.
#[derive(Debug, Clone)]
pub(crate) struct EntryEffect {
    pub(crate) room: RoomRecord,
    pub(crate) member: Option<MemberRecord>,
    /// Set if the entry opens the room to more readers.
    pub(crate) opening: Option<Opening>,
    /// How often an invitation was used, with this entry.
    pub(crate) invite_uses: Option<(InviteId, u32)>,
    /// The user whose membership ends with this entry, and why.
    pub(crate) removed: Option<(UserId, ErrorCode)>,
    /// The invitations that the entry ends, or whose room it changes, each with the entry that made it.
    pub(crate) invitations: Vec<(UserId, Seq)>,
    /// The entry deletes the room.
    pub(crate) deleted: bool,
}

impl EntryEffect {
    /// A change of the room that concerns no member.
    pub(crate) fn of_room(room: RoomRecord, change: &RoomChange, opening: Option<Opening>) -> Self {
        Self {
            room,
            member: None,
            opening,
            invite_uses: None,
            removed: None,
            invitations: Vec::new(),
            deleted: change.deleted,
        }
    }

    /// Whether members have to learn of it before the next entry. In a direct room, that entry may be the message that
    /// brings somebody back. But such a room is stored with both people at once, or a crash would leave it with one.
    fn ends_group(&self) -> bool {
        let changes_member = self.member.is_some_and(|member| member.changed_seq != CREATOR_JOINS);
        let changes_direct = self.room.visibility == Visibility::Direct && changes_member;
        self.removed.is_some() || self.deleted || changes_direct
    }
}

impl PendingEntry {
    /// Adds somebody who waits for the same answer.
    pub(crate) fn add_reply(&mut self, reply: ReplyTo) {
        if let Some(earlier) = self.replies.iter_mut().find(|earlier| earlier.is_same_session(&reply)) {
            *earlier = reply;
            return;
        }
        if self.replies.len() == MAX_REPLIES {
            self.replies.remove(0);
        }
        self.replies.push(reply);
    }

    /// The entry as members get it.
    pub(crate) fn to_entry(&self) -> Entry {
        Entry {
            seq: self.seq,
            at: self.at,
            from: self.entry.user,
            kind: self.entry.kind.clone(),
            target: self.entry.target,
            body: Some(self.entry.body.clone()),
            masked: None,
            writer: None,
            n: None,
        }
    }

    /// The answer to its senders.
    pub(crate) fn ack(&self, room: RoomId) -> Ack {
        Ack { room, writer: self.entry.writer, n: self.entry.n, seq: self.seq, at: self.at }
    }

    fn row(&self, epoch: u64) -> Row {
        Row {
            seq: self.log_seq,
            epoch,
            writer: self.entry.writer,
            n: self.entry.n,
            from: self.entry.user,
            at: self.at,
            kind: self.entry.kind.clone(),
            target: self.entry.target,
            body: Some(self.entry.body.clone()),
            counts: None,
            keeps_mark: false,
        }
    }

    fn bytes(&self) -> usize {
        self.entry.body.as_json().len()
    }
}

/// Takes the next group off the queue. A group becomes durable, and then visible, as a whole.
///
/// It has at most [`MAX_APPEND_ROWS`] entries and [`MAX_APPEND_BYTES`], all in one bucket of the log. The end of a membership
/// also ends the group: that user gets nothing after it. So does every membership entry of a direct room but its creator's. In an
/// ephemeral room a group has either logged entries or messages.
pub(crate) fn take_group(queue: &mut VecDeque<PendingEntry>, durability: Durability) -> Vec<PendingEntry> {
    let Some(first) = queue.front() else { return Vec::new() };
    let logged = |waiting: &PendingEntry| durability == Durability::Durable || waiting.change.is_some();
    let first_logged = logged(first);
    let free = usize::try_from(BUCKET_ROWS - (first.log_seq - 1) % BUCKET_ROWS).unwrap_or(MAX_APPEND_ROWS);
    let most = if first_logged { MAX_APPEND_ROWS.min(free) } else { MAX_APPEND_ROWS };
    let mut bytes = 0;
    let mut count = 0;
    for waiting in queue.iter().take(most) {
        bytes += waiting.bytes();
        if logged(waiting) != first_logged || (count > 0 && bytes > MAX_APPEND_BYTES) {
            break;
        }
        count += 1;
        if waiting.change.as_ref().is_some_and(|change| change.ends_group()) {
            break;
        }
    }
    queue.drain(..count).collect()
}

/// The rows of a group, and the updates of derived tables that can't be read from the rows.
pub(crate) fn rows_and_derived(group: &[PendingEntry], epoch: u64) -> (Vec<Row>, DerivedUpdates) {
    let rows = group.iter().map(|waiting| waiting.row(epoch)).collect();
    let mut derived = DerivedUpdates::default();
    for waiting in group {
        if let Some(change) = &waiting.change {
            derived.room = Some(RoomRecord { applied_seq: waiting.log_seq, ..change.room.clone() });
            if let Some(member) = change.member {
                derived.members.retain(|earlier| earlier.user != member.user);
                derived.members.push(member);
            }
            derived.openings.extend(change.opening);
            if let Some((invite, uses)) = change.invite_uses {
                derived.invites.retain(|(earlier, _)| *earlier != invite);
                derived.invites.push((invite, uses));
            }
        }
    }
    (rows, derived)
}
