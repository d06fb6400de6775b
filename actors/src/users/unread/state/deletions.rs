//! Deleted messages don't count as unread. A node keeps one set of them for each room, and each member subtracts those behind their
//! own mark. So a deletion costs nothing for each member, and hearing of it twice does no harm.
//!
//! A room's owner tells which messages are deleted if it has them in memory. Otherwise, and after a link was down, the node looks
//! them up once for all its members.

use protocol::{RoomId, Seq};
use store::{
    rules::read_marks::unread::{DELETION_DEPTH, DeletedMessages},
    traits::log::LogCounts,
};

use super::{Output, UnreadState, WatchedRoom, news::Recipients};
use crate::{
    room_counts::{HeadUpdate, RoomCounts},
    users::unread::query::{DeletionLookup, Query},
};

impl WatchedRoom {
    /// Whether messages behind this mark may be deleted without this node's knowledge.
    pub(super) fn lacks_deletions_after(&self, mark: Seq) -> bool {
        self.incomplete_at > self.looked_up_at.max(mark)
    }

    /// Returns the newest message that was not known to be deleted.
    fn add_deleted(&mut self, deleted: &DeletedMessages) -> Option<Seq> {
        let newest = self.deleted.merge(deleted)?;
        self.deleted.discard_upto(self.head.seq.saturating_sub(DELETION_DEPTH));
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
            watched.incomplete_at = watched.incomplete_at.max(update.head.seq);
            self.deletion_lookups.insert(room);
        }
    }

    /// Takes what the answer to a query says of a room. Returns whether its head is new.
    pub(super) fn note_log(&mut self, room: RoomId, log: &LogCounts) -> bool {
        let Some(watched) = self.rooms.get_mut(&room) else { return false };
        self.totals.room_changed(room);
        let is_new = watched.head.advance(RoomCounts::new(log.head, log.total));
        watched.deleted.discard_upto(log.removed_upto);
        let deleted = watched.add_deleted(&log.deleted);
        if deleted.is_some_and(|seq| self.lowest_mark(room).is_some_and(|mark| mark < seq)) {
            self.news.insert(room);
        }
        is_new
    }

    /// Whether some of the new entries up to this head may be no messages.
    pub(super) fn may_have_deletions(&self, room: RoomId, head: RoomCounts) -> bool {
        let Some(watched) = self.rooms.get(&room) else { return true };
        let (entries, messages) = head.since(watched.head);
        entries > 0 && messages.is_none_or(|new| new.messages != entries)
    }

    /// A member's load has read the log up to `head`. Later deletions are looked up again, because an earlier lookup may have begun
    /// behind this member's mark. Returns whether there are any. The room's heads then wait for that lookup.
    pub(super) fn look_up_again_after(&mut self, room: RoomId, head: Seq) -> bool {
        let Some(watched) = self.rooms.get_mut(&room).filter(|it| it.incomplete_at > head) else {
            return false;
        };
        watched.looked_up_at = watched.looked_up_at.min(head);
        self.deletion_lookups.insert(room);
        true
    }

    /// Asks for the deletions that rooms lack. To be called each second.
    pub(crate) fn look_up_deletions(&mut self, out: &mut Vec<Output>) {
        let rooms = std::mem::take(&mut self.deletion_lookups);
        let lookup = |room: RoomId| {
            let incomplete_at = self.rooms.get(&room)?.incomplete_at;
            Some(DeletionLookup { room, mark: self.lowest_mark(room)?, incomplete_at })
        };
        let lookups: Vec<_> = rooms.into_iter().filter_map(lookup).collect();
        if !lookups.is_empty() {
            out.push(Output::Query(Query::Deletions(lookups)));
        }
    }

    /// Takes the answer, and sends the heads that were held back for it.
    pub(super) fn deletions_found(
        &mut self,
        lookups: &[DeletionLookup],
        logs: &[LogCounts],
        out: &mut Vec<Output>,
    ) {
        let mut complete = Vec::new();
        for (lookup, log) in lookups.iter().zip(logs) {
            self.note_log(lookup.room, log);
            if self.lowest_mark(lookup.room).is_some_and(|mark| mark < lookup.mark) {
                // A member with an earlier mark has connected since the lookup began.
                self.deletion_lookups.insert(lookup.room);
                continue;
            }
            complete.push((lookup.room, Recipients::ALL, None));
            self.news.remove(&lookup.room);
            self.grown.remove(&lookup.room);
            if let Some(watched) = self.rooms.get_mut(&lookup.room) {
                watched.looked_up_at = watched.looked_up_at.max(lookup.incomplete_at);
            }
        }
        self.send_heads(complete.into_iter(), out);
    }

    fn lowest_mark(&self, room: RoomId) -> Option<Seq> {
        let members = self.rooms.get(&room)?.members.iter();
        members.filter_map(|user| Some(self.membership(*user, room)?.mark.seq)).min()
    }
}
