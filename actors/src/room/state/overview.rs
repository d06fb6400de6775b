//! What a room gives to members who don't have it open: its overview for their room lists, and its new entries.

use protocol::{Seq, UserId, WriterId, current::CurrentMessage, entry::Durability, limits::PAGE_ENTRIES};
use store::{
    rules::reading::overview::{RoomOverview, people_of},
    traits::{
        log::Row,
        log_index::last_message_in,
        members::{AccessRules, RoomRecord},
    },
};

use super::RoomState;
use crate::{
    messages::{LatestEntries, LatestRequest},
    recent::size,
    room::permissions,
};

/// Most bytes of bodies in a `latest` frame.
const LATEST_BYTES: usize = 64 * 1024;
/// Up to so many members, previews would save little.
const SMALL_ROOM: u64 = 10;

/// The newest committed message that the room shows.
#[derive(Debug, Clone, Copy)]
pub(super) enum LastMessage {
    /// The rows that the claim has read contain no message, but older rows may.
    Unknown,
    None,
    At {
        seq: Seq,
        writer: WriterId,
        n: u64,
    },
}

impl LastMessage {
    /// Of a log that ends with these rows.
    pub(super) fn of(rows: &[Row]) -> Self {
        match last_message_in(rows).and_then(|seq| rows.iter().rfind(|row| row.seq == seq)) {
            Some(&Row { seq, writer, n, .. }) => Self::At { seq, writer, n },
            None if rows.first().is_none_or(|row| row.seq == 1) => Self::None,
            None => Self::Unknown,
        }
    }
}

/// The last message is not in the room's memory.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NotInMemory;

impl RoomState {
    /// See [`RoomOverview::last`].
    pub(crate) fn last_message(&self) -> Result<Option<CurrentMessage>, NotInMemory> {
        let (seq, writer, n) = match self.last_message {
            _ if self.durability() == Durability::Ephemeral => return Ok(None),
            LastMessage::Unknown => return Err(NotInMemory),
            LastMessage::None => return Ok(None),
            LastMessage::At { seq, writer, n } => (seq, writer, n),
        };
        let mut sent = CurrentMessage::from(self.recent_entries.get(seq).ok_or(NotInMemory)?.clone());
        if n > 0 {
            (sent.entry.writer, sent.entry.n) = (Some(writer), Some(n));
        }
        let mut later = (seq + 1..=self.head).rev().filter_map(|seq| self.recent_entries.get(seq));
        Ok(Some(later.find_map(|edit| sent.edited(edit)).unwrap_or(sent)))
    }

    /// The room as of its newest committed entry. `member_seq` is the newest of these that changes the room or its members. `None`
    /// while another such change waits, because the state includes it already, and if the last message is not in memory.
    pub(crate) fn overview(&self, member_seq: Seq) -> Option<RoomOverview> {
        if self.in_flight.iter().chain(&self.queue).any(|waiting| waiting.change.is_some()) {
            return None;
        }
        let last = self.last_message().ok()?;
        let record = RoomRecord { applied_seq: member_seq, ..self.record.clone()? };
        let people = people_of(&record, self.members.scan());
        Some(RoomOverview { rules: AccessRules { record, openings: self.openings.clone() }, last, people })
    }

    /// The newest of the requested entries that fit into a frame, and who may read them. This needs no confirmation: a replaced owner
    /// has only entries that these users could read when it had them.
    pub(crate) fn latest(&self, request: &LatestRequest) -> LatestEntries {
        let (seqs, mut space) = ((request.after + 1..=request.upto).rev().take(PAGE_ENTRIES), LATEST_BYTES);
        let fitting = seqs.map_while(|seq| {
            let entry = self.recent_entries.get(seq)?;
            space = space.checked_sub(size(entry))?;
            Some(entry.clone())
        });
        let mut entries: Vec<_> = fitting.collect();
        entries.reverse();
        LatestEntries {
            entries,
            firsts: request.users.iter().map(|user| self.first_for(*user)).collect(),
            has_previews: self.has_previews(),
        }
    }

    /// Every message of a conversation notifies, and clients need all entries of an encrypted room.
    fn has_previews(&self) -> bool {
        let is_large_and_plain =
            |record: &RoomRecord| record.joined > SMALL_ROOM && record.encryption.is_none();
        self.is_moderated()
            && self.durability() == Durability::Durable
            && self.record.as_ref().is_some_and(is_large_and_plain)
    }

    /// `None` if the user may read nothing, or that depends on an entry that is not committed.
    fn first_for(&self, user: UserId) -> Option<Seq> {
        let (record, member) = (self.visible_record(user).ok()?, self.limited_member(user));
        let may_read = self.undecided(user, true).is_none() && permissions::may_open(&member).is_ok();
        may_read.then(|| self.first_allowed(record, &member))
    }
}
