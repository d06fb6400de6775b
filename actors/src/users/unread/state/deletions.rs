//! Deleted messages don't count as unread. A node keeps one set of them for each room, and each member subtracts those behind their
//! own mark. So a deletion costs nothing for each member, and hearing of it twice does no harm.
//!
//! A room's owner tells which messages are deleted if it has them in memory. Otherwise, for owners of earlier versions, and after
//! a link was down, the node asks the store once for all its members.

use protocol::{RoomId, Seq};
use store::{
    log::LogCounts,
    unread::{DELETION_DEPTH, DeletedMessages},
};

use super::{HeadUpdate, News, RoomHead, UnreadState};

/// A room whose deleted messages have to be read from the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DeletionLookup {
    pub(crate) room: RoomId,
    /// The lowest read mark of its members on this node.
    pub(crate) mark: Seq,
    incomplete_at: Seq,
}

impl RoomHead {
    /// Whether messages behind this mark may be deleted without this node's knowledge.
    pub(super) fn lacks_deletions_after(&self, mark: Seq) -> bool {
        self.incomplete_at > self.looked_up_at.max(mark)
    }

    /// Returns the newest message that was not known to be deleted.
    fn add_deleted(&mut self, deleted: &DeletedMessages) -> Option<Seq> {
        let newest = self.deleted.merge(deleted)?;
        self.deleted.discard_upto(self.head.saturating_sub(DELETION_DEPTH));
        Some(newest)
    }
}

impl UnreadState {
    /// Takes what the owner of a room says of its deletions.
    pub(super) fn note_deletions(&mut self, room: RoomId, update: &HeadUpdate) {
        if update.deletions.is_empty() {
            return;
        }
        let Some(watched) = self.rooms.get_mut(&room).filter(|watched| !watched.is_ephemeral) else { return };
        if watched.add_deleted(&update.deletions.messages.iter().copied().collect()).is_some() {
            self.news.insert(room);
        }
        if update.deletions.is_incomplete {
            watched.incomplete_at = watched.incomplete_at.max(update.head);
            self.deletion_lookups.insert(room);
        }
    }

    /// Takes what the store says of a room. Returns whether it is news for members who are already here.
    pub(super) fn note_log(&mut self, room: RoomId, log: &LogCounts) -> bool {
        let Some(watched) = self.rooms.get_mut(&room) else { return false };
        let is_new = watched.counted(log);
        watched.deleted.discard_upto(log.removed_upto);
        let deleted = watched.add_deleted(&log.deleted);
        is_new || deleted.is_some_and(|seq| self.lowest_mark(room).is_some_and(|mark| mark < seq))
    }

    /// Whether an update has new entries that are no messages.
    pub(crate) fn may_have_deletions(&self, room: RoomId, update: &HeadUpdate) -> bool {
        let Some(watched) = self.rooms.get(&room) else { return true };
        let entries = update.head.saturating_sub(watched.head);
        let messages = update.counts.zip(watched.counts).map(|(now, before)| now.since(before).messages);
        entries > 0 && messages != Some(entries)
    }

    /// The rooms to ask the store about now.
    pub(crate) fn take_deletion_lookups(&mut self) -> Vec<DeletionLookup> {
        let rooms = std::mem::take(&mut self.deletion_lookups);
        let lookup = |room: RoomId| {
            let incomplete_at = self.rooms.get(&room)?.incomplete_at;
            Some(DeletionLookup { room, mark: self.lowest_mark(room)?, incomplete_at })
        };
        rooms.into_iter().filter_map(lookup).collect()
    }

    /// Takes the store's answer; returns what was held back for it.
    pub(crate) fn deletions_read(&mut self, lookups: &[DeletionLookup], logs: &[LogCounts]) -> News {
        for (lookup, log) in lookups.iter().zip(logs) {
            self.note_log(lookup.room, log);
            self.news.remove(&lookup.room);
            if let Some(watched) = self.rooms.get_mut(&lookup.room) {
                watched.looked_up_at = watched.looked_up_at.max(lookup.incomplete_at);
            }
        }
        self.news_of(lookups.iter().map(|lookup| lookup.room))
    }

    /// The store has failed.
    pub(crate) fn look_up_again(&mut self, lookups: &[DeletionLookup]) {
        self.deletion_lookups.extend(lookups.iter().map(|lookup| lookup.room));
    }

    fn lowest_mark(&self, room: RoomId) -> Option<Seq> {
        let readers = self.rooms.get(&room)?.users.iter().filter_map(|user| self.users.get(user));
        readers.filter_map(|reader| Some(reader.rooms.iter().find(|seen| seen.room == room)?.mark)).min()
    }
}
