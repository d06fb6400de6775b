//! Asks for the counts that don't follow from what this node knows, and takes the answers.

use std::collections::BTreeSet;

use protocol::{ErrorCode, RoomId, Seq, UserId, entry::Durability, server::Head};
use store::{rules::read_marks::log_summary::RecentMentions, traits::log::LogCounts};

use super::{Missing, Output, UnreadState};
use crate::{
    messages::ReadPosition,
    room_counts::RoomCounts,
    room_summary::NO_OWNER,
    users::unread::query::{Counted, Lookup, Purpose, Scope},
};

/// How often an owner that has not answered is asked again: for about a minute.
const OWNER_RETRIES: u8 = 15;

impl UnreadState {
    /// A member's count. If it is not known, it is looked up.
    pub(super) fn count_or_ask(&mut self, user: UserId, room: RoomId) -> Option<Head> {
        let membership = self.membership(user, room)?;
        match self.count(user, membership) {
            Ok(head) => return Some(head),
            Err(Missing::Summary) => self.ask(user, room),
            Err(Missing::Excluded) => self.ask_for_excluded(user, membership),
        }
        None
    }

    /// One lookup at a time for each member, or they would pile up while the store is slow.
    pub(super) fn ask(&mut self, user: UserId, room: RoomId) {
        if let Some(membership) = self.membership(user, room)
            && self.asked.insert((user, room))
        {
            self.lookups.extend(self.lookup(room, membership.mark.seq, Purpose::Member(user)));
        }
    }

    pub(super) fn lookup(&self, room: RoomId, mark: Seq, purpose: Purpose) -> Option<Lookup> {
        let watched = self.rooms.get(&room)?;
        let (watched_since, head, durability) = (watched.since.1, watched.head.seq, watched.durability);
        let checks_join =
            matches!(purpose, Purpose::Member(user) if self.unchecked_joins.contains(&(user, room)));
        Some(Lookup { room, mark, checks_join, purpose, watched_since, head, durability })
    }

    /// Takes the answers, and sends what has waited for them.
    pub(super) fn rooms_found(&mut self, answers: Vec<(Lookup, Option<Counted>)>, out: &mut Vec<Output>) {
        let mut users = BTreeSet::new();
        for (lookup, counted) in answers {
            let room = lookup.room;
            if !matches!(lookup.purpose, Purpose::Member(_)) {
                self.repairs.room_ended(lookup, counted.is_some());
            }
            // Updates may have passed while the room was not watched.
            if self.rooms.get(&room).is_none_or(|watched| watched.since.1 != lookup.watched_since) {
                continue;
            }
            if let Purpose::Member(user) = lookup.purpose {
                self.asked.remove(&(user, room));
                users.insert(user);
                if counted.is_some() && lookup.checks_join {
                    self.unchecked_joins.remove(&(user, room));
                }
                let is_counted = counted.is_some() && !self.unchecked_joins.contains(&(user, room));
                if is_counted { self.stop_awaiting(user, room) } else { self.ask(user, room) }
            }
            match counted {
                Some(Counted::Durable(mark, log, mentions)) => {
                    self.log_found(lookup, mark, &log, mentions, out)
                }
                Some(Counted::Ephemeral(position)) => self.position_found(lookup, position),
                Some(Counted::Deleted) => self.remove_members(room, ErrorCode::NotFound, out),
                None => {}
            }
        }
        for user in users {
            self.send_owed(user, out);
            self.send_awaited_totals(user, out);
        }
    }

    fn log_found(
        &mut self,
        lookup: Lookup,
        mark: Seq,
        log: &LogCounts,
        mentions: RecentMentions,
        out: &mut Vec<Output>,
    ) {
        let room = lookup.room;
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        let mut lacks_mentions = watched.received < mentions.after.min(log.head);
        let needs_owner = !self.is_alone && mentions.after == NO_OWNER && log.unread().messages > 0;
        if !matches!(lookup.purpose, Purpose::Loss(_)) {
            watched.retries_left = watched.retries_left.or(needs_owner.then_some(OWNER_RETRIES));
        } else if needs_owner && watched.retries_left != Some(0) {
            watched.retries_left = Some(watched.retries_left.map_or(OWNER_RETRIES, |left| left - 1));
        } else {
            lacks_mentions |= watched.retries_left.take().is_some();
        }
        if watched.retries_left.is_some() {
            self.repairs.note_behind(room, log.head);
        }
        watched.deleted.discard_upto(log.removed_upto);
        watched.durability = Some(Durability::Durable);
        if !watched.is_known || matches!(lookup.purpose, Purpose::Loss(_)) {
            watched.receive(0, log.head);
        }
        self.merge_found(room, RoomCounts::new(log.head, log.total), log);
        for mention in mentions.all {
            if self.add_mention(room, mention) {
                self.owe_head(mention.user, room);
            }
        }
        match lookup.purpose {
            Purpose::Member(user) => {
                if mark > lookup.mark {
                    self.mark_found(user, room, mark, out);
                }
                if let Some(known) = self.mark_mut(user, room).filter(|known| known.seq == mark) {
                    known.totals = Some(log.read);
                }
            }
            Purpose::Deletions => {}
            Purpose::Loss(_) => {
                // Their lookups store the marks that the last owner has not.
                for author in &log.authors {
                    if self.membership(author.user, room).is_some_and(|it| it.mark.seq < author.seq) {
                        self.ask(author.user, room);
                    }
                }
                for user in self.members_of(room).into_iter().filter(|_| lacks_mentions) {
                    self.repairs.add_user(user, Scope::Mentions, false);
                }
            }
        }
    }

    fn position_found(&mut self, lookup: Lookup, ReadPosition { head, read, .. }: ReadPosition) {
        let (Purpose::Member(user), room) = (lookup.purpose, lookup.room) else { return };
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        watched.durability = Some(Durability::Ephemeral);
        if head < lookup.head {
            self.restart(room);
        }
        self.merge_found(room, RoomCounts::without_totals(head), &LogCounts::default());
        let Some(mark) = self.mark_mut(user, room) else { return };
        // The mark of the lookup may be a position in the stored log, which has none of the room's messages.
        let seq = if mark.seq == lookup.mark { read } else { read.max(mark.seq) };
        let has_moved = seq > std::mem::replace(mark, RoomCounts::without_totals(seq)).seq;
        if has_moved {
            self.owe_head(user, room);
        }
    }

    /// The first answer is no news: no session has been told of the room.
    fn merge_found(&mut self, room: RoomId, head: RoomCounts, log: &LogCounts) {
        let Some(watched) = self.rooms.get_mut(&room).filter(|watched| !watched.is_known) else {
            return self.merge(room, head, &log.deleted);
        };
        watched.is_known = true;
        watched.merge(head, &log.deleted);
        watched.announced.lower_to(head.seq);
        if watched.head.seq > head.seq {
            self.merge(room, head, &log.deleted);
            self.grown.insert(room);
        }
    }
}
