//! What a room knows and decides: inputs in, outputs out. No socket, store or clock, and nothing to await.
//!
//! Inputs are checked against the state at the *end of the queue*: who is a member there, and how far writers have
//! counted. So a send behind a ban is refused although the ban is not durable yet. Members see *committed* entries
//! only. If the store refuses a group, the state at the end of the queue was wrong: the room refuses everything
//! unanswered and ends, and its next use claims it again.

mod administration;
mod backends;
mod bots;
mod commands;
pub(crate) mod commit;
mod deleted;
mod direct;
mod encryption;
mod erasure;
mod import;
pub(crate) mod io;
mod overview;
pub(crate) mod retention;
pub(crate) mod seen;
mod send;
mod streamed;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque},
    time::Duration,
};

use protocol::{
    Entry, ErrorCode, Incarnation, InviteId, Kind, Millis, RoomId, Seq, StreamedId, UserId, WriterId,
    entry::{Durability, Visibility},
    limits,
    server::{Gap, Opened, Page, Reset},
};
use store::{
    rules::reading::{
        openings::{self, Opening},
        reader::RoomMembers,
    },
    traits::{
        log::{DURABLE_INCARNATION, MessageCounts, Row, WriterMark},
        members::{MemberRecord, RoomRecord},
    },
};

use self::{
    deleted::DeletedContent,
    erasure::Erasures,
    import::Imports,
    io::{RoomInput, RoomOutput, TargetEntry, Unconfirmed},
    overview::LastMessage,
    retention::RetentionRun,
};
use super::{
    dedup::Writers, originals::Originals, pending::PendingEntry, permissions, roster::Roster,
    unfinished::Unfinished,
};
use crate::{
    environment::Now,
    messages::{AdmittedSession, BotOwners, OpenAttempt, RecentRequest, SendRequest},
    recent::RecentEntries,
    session::Refusal,
};

/// Entries for a session that does not say where it stopped.
const FIRST_ENTRIES: u64 = 50;
/// Entries that a room holds in memory: as many as a session gets when it resumes.
const RECENT_ENTRIES: usize = limits::RESUME_ENTRIES;

/// What a claim has found in the store.
#[derive(Debug)]
pub(crate) struct Recovery {
    /// See [`store::RoomLog::incarnation_offset`].
    pub(crate) incarnation_offset: u64,
    pub(crate) epoch: u64,
    pub(crate) log_head: Seq,
    pub(crate) counts: MessageCounts,
    pub(crate) rows: Vec<Row>,
    pub(crate) marks: Vec<WriterMark>,
    pub(crate) roster: Option<RoomMembers>,
    pub(crate) bot_owners: BotOwners,
    /// The entries among `rows` that are deleted.
    pub(crate) deleted: HashSet<Seq>,
    /// The oldest entry that is stored.
    pub(crate) first_kept: Seq,
    pub(crate) originals: Option<Box<Originals>>,
}

/// One room.
#[derive(Debug)]
pub(crate) struct RoomState {
    id: RoomId,
    /// Whether it is a group conversation. Its id says so, but to find that out takes a hash.
    is_group: bool,
    incarnation_offset: u64,
    epoch: u64,
    /// `None` until the room is created.
    record: Option<RoomRecord>,
    members: Roster,
    /// Has every user's bot that has joined or is invited.
    bot_owners: BotOwners,
    /// The newest entries that opened the room to more readers, in order.
    openings: Vec<Opening>,
    /// When users were kicked or banned, as far as this owner has seen it.
    removed_at: HashMap<UserId, Millis>,
    /// The newest committed entry of the stream.
    head: Seq,
    /// The messages up to `head`.
    counts: MessageCounts,
    last_message: LastMessage,
    /// The newest durable entry of the log.
    log_head: Seq,
    /// The last accepted entry, committed or not, in the stream and in the log.
    last_seq: Seq,
    last_log_seq: Seq,
    /// The last accepted entry of the log that changes the room itself.
    room_changed_seq: Seq,
    /// The last deletion that this owner has accepted.
    last_deletion_seq: Seq,
    queue: VecDeque<PendingEntry>,
    /// The group that is being appended.
    in_flight: Vec<PendingEntry>,
    recent_entries: RecentEntries,
    /// The recent and accepted messages that leave their authors' read marks where they are.
    kept_marks: BTreeSet<Seq>,
    /// The oldest entry that is stored.
    first_kept: Seq,
    retention: RetentionRun,
    erasures: Erasures,
    imports: Imports,
    deleted_content: DeletedContent,
    writers: Writers,
    parked: HashMap<WriterId, ParkedSends>,
    unfinished: BTreeMap<StreamedId, Box<Unfinished>>,
    invite_uses: HashMap<InviteId, u32>,
    /// The uptime of the last entry that has counted for each user in slow mode.
    last_sent: HashMap<UserId, Duration>,
    /// The monotonic clock at the input that is being handled.
    uptime: Duration,
    /// Whether this node may still append. `false` once another owner was seen.
    is_owner: bool,
    /// Whether the next append was requested and is not yet permitted.
    is_permit_requested: bool,
}

/// Sends of one writer that wait for an answer of the store, in order.
#[derive(Debug, Default)]
struct ParkedSends {
    sends: VecDeque<SendRequest>,
    /// The entry that the store is asked for, and whether its deletion was accepted by now: the answer may be older.
    asked: Option<(Seq, bool)>,
    /// The newest committed entry when the store was asked.
    asked_at: Seq,
    target: Option<(Seq, Option<TargetEntry>)>,
}

impl RoomState {
    pub(crate) fn new(id: RoomId, recovery: Recovery) -> Self {
        let (record, members, openings) = match recovery.roster {
            Some(RoomMembers { room, members, openings }) => (Some(room), Roster::new(members), openings),
            None => (None, Roster::default(), Vec::new()),
        };
        let durable = record.as_ref().is_none_or(|record| record.durability == Durability::Durable);
        let mut recent_entries = RecentEntries::new(RECENT_ENTRIES);
        let mut writers = Writers::default();
        let mut deleted_content = DeletedContent::default();
        if durable {
            deleted_content = DeletedContent::recovered(&recovery.rows);
            writers = Writers::recovered(&recovery.rows, &recovery.marks);
            writers.originals = recovery.originals;
            recovery
                .rows
                .iter()
                .for_each(|row| recent_entries.push(store::rules::reading::reader::to_entry(row, None)));
            recovery.deleted.iter().for_each(|target| recent_entries.mask(*target));
        }
        let head = if durable { recovery.log_head } else { 0 };
        Self {
            id,
            is_group: store::records::groups::is_group(id),
            incarnation_offset: recovery.incarnation_offset,
            epoch: recovery.epoch,
            record,
            members,
            bot_owners: recovery.bot_owners,
            openings,
            removed_at: HashMap::new(),
            head,
            counts: if durable { recovery.counts } else { MessageCounts::default() },
            last_message: LastMessage::of(&recovery.rows),
            log_head: recovery.log_head,
            last_seq: head,
            last_log_seq: recovery.log_head,
            room_changed_seq: 0,
            last_deletion_seq: 0,
            queue: VecDeque::new(),
            in_flight: Vec::new(),
            recent_entries,
            kept_marks: recovery.rows.iter().filter(|row| row.keeps_mark).map(|row| row.seq).collect(),
            first_kept: recovery.first_kept,
            retention: RetentionRun::default(),
            erasures: Erasures::default(),
            imports: Imports::recovered(head, &recovery.rows),
            deleted_content,
            writers,
            parked: HashMap::new(),
            unfinished: BTreeMap::new(),
            invite_uses: HashMap::new(),
            last_sent: HashMap::new(),
            uptime: Duration::ZERO,
            is_owner: true,
            is_permit_requested: false,
        }
    }

    pub(crate) fn handle(&mut self, input: RoomInput, now: Now, out: &mut Vec<RoomOutput>) {
        self.uptime = now.uptime;
        let now = now.wall;
        match input {
            RoomInput::Open(opening) => self.open(opening, out),
            RoomInput::Send(send) => self.send(send, now, out),
            RoomInput::Command { by, command, bots, reply, trace } => {
                self.with_bots(bots, |room| room.command(by, command, reply, trace, now, out));
            }
            RoomInput::Create { new, bots, reply } => {
                self.with_bots(bots, |room| room.create(*new, reply, now, out));
            }
            RoomInput::BlockLoaded { writer, is_blocked } => self.block_loaded(writer, is_blocked, now, out),
            RoomInput::ReadMarkLoaded { writer, mark } => self.read_mark_loaded(writer, mark, now, out),
            RoomInput::HookAnswered { writer, verdict } => self.hook_answered(writer, verdict, now, out),
            RoomInput::WriterLoaded { writer, mark } => self.writer_loaded(writer, mark, now, out),
            RoomInput::TargetLoaded { writer, target, found } => {
                self.target_loaded(writer, target, found, now, out)
            }
            RoomInput::Streamed(call) => self.handle_streamed(*call, now, out),
            RoomInput::Import(call) => self.import(*call, now, out),
            RoomInput::Recent(recent) => self.read_recent(recent, out),
            RoomInput::AppendPermitted => {
                self.is_permit_requested = false;
                return self.append_next_group(true, out);
            }
            RoomInput::Retain { reply } => self.start_retention(reply, out),
            RoomInput::RetentionPartDone(part) => self.retention_part_done(part, out),
            RoomInput::Erase { user, reply } => self.erase(user, reply, out),
            RoomInput::ErasurePartDone(part) => self.erasure_part_done(part, now, out),
            RoomInput::Appended { marked_upto } => {
                let is_new_bucket = retention::begins_a_bucket(&self.in_flight);
                self.commit(out);
                if is_new_bucket {
                    self.start_retention(None, out);
                }
                self.continue_erasure(out);
                // The writers of an ephemeral room exist in this memory only.
                if self.durability() == Durability::Durable {
                    self.writers.trim(marked_upto);
                }
            }
            RoomInput::DeletedErased { repeat_from } => self.deleted_content.run_done(repeat_from),
            RoomInput::AppendRefused(error) => return self.refuse_all(&error, out),
        }
        self.deleted_content.start(self.head, out);
        self.append_next_group(false, out);
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    pub(crate) fn head(&self) -> Seq {
        self.head
    }

    /// The messages up to the newest entry.
    pub(crate) fn counts(&self) -> MessageCounts {
        self.counts
    }

    /// The newest durable entry of the log. In an ephemeral room, only changes of room and members are logged.
    pub(crate) fn log_head(&self) -> Seq {
        self.log_head
    }

    /// The incarnation: positions are valid within one only. An ephemeral room has a new one for each owner.
    pub(crate) fn incarnation(&self) -> Incarnation {
        let Incarnation(own) = match self.durability() {
            Durability::Durable => DURABLE_INCARNATION,
            Durability::Ephemeral => Incarnation(self.epoch),
        };
        Incarnation(self.incarnation_offset + own)
    }

    pub(crate) const fn record(&self) -> Option<&RoomRecord> {
        self.record.as_ref()
    }

    pub(crate) fn durability(&self) -> Durability {
        self.record.as_ref().map_or(Durability::Durable, |record| record.durability)
    }

    /// The memberships that are worth keeping in memory while the room is idle. An ephemeral room has to end, with its content.
    pub(crate) fn memberships_to_keep(&self) -> usize {
        let lasts = |record: &RoomRecord| !record.deleted && record.durability == Durability::Durable;
        if self.record.as_ref().is_some_and(lasts) { self.members.len() } else { 0 }
    }

    /// The newest entries, oldest first.
    pub(crate) fn recent(&self) -> impl Iterator<Item = &Entry> {
        self.recent_entries.iter()
    }

    /// Whether this user may receive the room.
    pub(crate) fn may_read(&self, user: UserId) -> Result<(), ErrorCode> {
        self.visible_record(user).map_err(|refusal| refusal.code)?;
        permissions::may_open(&self.member(user))
    }

    /// Sets whether this node may still append.
    pub(crate) fn set_owner(&mut self, is_owner: bool) {
        self.is_owner = is_owner;
    }

    /// Whether nothing is under way.
    pub(crate) fn is_idle(&self) -> bool {
        self.queue.is_empty()
            && self.in_flight.is_empty()
            && self.parked.is_empty()
            && self.retention.is_idle()
            && self.erasures.is_idle()
    }

    fn existing_record(&self) -> Result<&RoomRecord, Refusal> {
        self.record.as_ref().filter(|record| !record.deleted).ok_or_else(no_such_room)
    }

    /// The room, if it exists for this user. Strangers get the same answer for the rooms of others as for those that
    /// never existed.
    fn visible_record(&self, user: UserId) -> Result<&RoomRecord, Refusal> {
        let record = self.existing_record()?;
        if record.visibility == Visibility::Public || self.members.get(user).is_some() {
            return Ok(record);
        }
        Err(no_such_room())
    }

    fn member(&self, user: UserId) -> MemberRecord {
        self.members.get(user).copied().unwrap_or(MemberRecord::non_member(user))
    }
}

/// Deciding from memory. The room may have another owner since, and accepted entries may never become durable: so an
/// answer waits for both.
impl RoomState {
    /// If a request of this user can't be decided yet: the entry up to which the log has to be durable.
    fn undecided(&self, user: UserId, is_confirmed: bool) -> Option<Seq> {
        let upto = self.member(user).changed_seq.max(self.room_changed_seq);
        (!is_confirmed || upto > self.log_head).then_some(upto)
    }

    /// Gives an answer that was decided from the state at the end of the queue.
    fn answer(&self, answer: RoomOutput, out: &mut Vec<RoomOutput>) {
        let what = Unconfirmed::Answer(Box::new(answer));
        out.push(RoomOutput::Confirm { what, upto: self.last_log_seq });
    }
}

/// Opening the room.
impl RoomState {
    fn open(&self, opening: OpenAttempt, out: &mut Vec<RoomOutput>) {
        if let Some(upto) = self.undecided(opening.open.session.user, opening.is_confirmed) {
            let what = Unconfirmed::Request(Box::new(RoomInput::Open(opening)));
            return out.push(RoomOutput::Confirm { what, upto });
        }
        let OpenAttempt { open, mut guard, permit: _permit, .. } = opening;
        let Ok(record) = self.visible_record(open.session.user) else {
            guard.disarm();
            out.push(RoomOutput::RefuseOpen {
                session: open.session,
                id: open.id,
                code: ErrorCode::NotFound,
            });
            return;
        };
        let member = self.limited_member(open.session.user);
        if let Err(code) = permissions::may_open(&member) {
            guard.disarm();
            out.push(RoomOutput::RefuseOpen { session: open.session, id: open.id, code });
            return;
        }
        let incarnation = self.incarnation();
        let another_life = open.incarnation.is_some_and(|theirs| theirs != incarnation);
        let is_void = open.after.is_some_and(|after| another_life || after > self.head);
        let reset = is_void.then_some(Reset { room: self.id, head: self.head, incarnation });
        let newest = self.head.saturating_sub(FIRST_ENTRIES);
        let after = open.after.filter(|_| !is_void).unwrap_or(newest);
        let readable = self.first_readable(record, &member).saturating_sub(1);
        let start = after.max(readable).max(self.head.saturating_sub(limits::RESUME_ENTRIES as u64));
        let after = if open.after.is_none() || is_void { start } else { after };
        out.push(RoomOutput::Admit(AdmittedSession {
            reset,
            opened: Opened {
                id: open.id,
                room: self.id,
                incarnation,
                durability: record.durability,
                head: self.head,
                after,
                role: member.role,
            },
            gap: (start > after).then_some(Gap { room: self.id, after, upto: start }),
            start,
            first: self.first_allowed(record, &member),
            session: open.session,
            guard,
        }));
    }

    fn read_recent(&self, recent: RecentRequest, out: &mut Vec<RoomOutput>) {
        if let Some(upto) = self.undecided(recent.user, recent.is_confirmed) {
            let what = Unconfirmed::Request(Box::new(RoomInput::Recent(recent)));
            return out.push(RoomOutput::Confirm { what, upto });
        }
        let page = self.visible_record(recent.user).and_then(|record| {
            let member = self.limited_member(recent.user);
            permissions::may_open(&member)
                .map_err(|code| Refusal::new(code, "only members may read this room"))?;
            let first = self.first_readable(record, &member);
            let allowed = self.first_allowed(record, &member);
            let entries = self.recent_entries.page(recent.from, first, recent.limit).into_iter();
            Ok(Page {
                id: None,
                room: self.id,
                incarnation: self.incarnation(),
                head: self.head,
                first,
                entries: entries
                    .map(|entry| store::rules::reading::readable::restricted(entry, allowed))
                    .collect(),
            })
        });
        out.push(RoomOutput::AnswerReader { to: recent.reply, page });
    }

    /// The oldest entry that a member may read and the room can show.
    fn first_readable(&self, record: &RoomRecord, member: &MemberRecord) -> Seq {
        let kept = match record.durability {
            Durability::Durable => self.first_kept,
            Durability::Ephemeral => self.recent_entries.first().unwrap_or(self.head + 1),
        };
        self.first_allowed(record, member).max(kept)
    }

    /// The oldest entry that a member may read, whether the room still has it or not.
    fn first_allowed(&self, record: &RoomRecord, member: &MemberRecord) -> Seq {
        let logged = openings::first_for_member(record.history, &self.openings, member.joined_seq);
        match record.durability {
            Durability::Durable => logged,
            Durability::Ephemeral => self.position_of_change(logged),
        }
    }

    /// In an ephemeral room, which logs only changes: where the change `log_seq` is in the stream. 0 if it is older than
    /// what the room has in memory.
    fn position_of_change(&self, log_seq: Seq) -> Seq {
        let Some(newer) = self.log_head.checked_sub(log_seq) else { return self.head + 1 };
        let is_logged = |entry: &&Entry| matches!(entry.kind, Kind::Membership | Kind::Room);
        let changes: Vec<Seq> = self.recent_entries.iter().filter(is_logged).map(|entry| entry.seq).collect();
        let index = usize::try_from(newer).ok().and_then(|newer| changes.len().checked_sub(newer + 1));
        index.map_or(0, |index| changes[index])
    }
}

fn no_such_room() -> Refusal {
    Refusal::new(ErrorCode::NotFound, "no such room")
}
