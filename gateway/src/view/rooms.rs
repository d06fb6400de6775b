//! The items `rooms/ROOM` and `totals`.

use std::collections::{BTreeMap, BTreeSet};

use actors::rooms::{ListedRoom, is_group};
use operations::{
    Error,
    room_lists::{others, recent::RecentQuery},
};
use protocol::{
    Entry, Kind, RoomId, Seq,
    current::CurrentMessage,
    encryption::changes_keys,
    entry::{Durability, MembershipChange, Visibility},
    server::{Head, Totals},
    threads::ThreadReply,
};
use serde_json::{Value, json};
use store::traits::members::UserRoom;

use super::{
    News, View,
    batch::{Batch, fields_of},
};

/// The rooms that the client has, and the sums over all rooms.
#[derive(Default)]
pub(super) struct RoomRows {
    /// By room.
    rows: Vec<Row>,
    totals: Totals,
}

#[derive(Clone, Copy)]
struct Row {
    room: RoomId,
    /// The item follows from the log up to this entry.
    upto: Seq,
    /// Its last message; 0 if it has none.
    last: Seq,
}

impl RoomRows {
    pub(super) fn len(&self) -> usize {
        self.rows.len()
    }

    fn get(&mut self, room: RoomId) -> Option<&mut Row> {
        let place = self.rows.binary_search_by_key(&room, |row| row.room).ok()?;
        Some(&mut self.rows[place])
    }

    fn set(&mut self, row: Row) {
        match self.rows.binary_search_by_key(&row.room, |row| row.room) {
            Ok(place) => self.rows[place] = row,
            Err(place) => self.rows.insert(place, row),
        }
    }

    pub(super) fn remove(&mut self, room: RoomId, batch: &mut Batch) {
        self.rows.retain(|row| row.room != room);
        batch.delete(key(room));
    }
}

impl View {
    /// To be called after the inbox is loaded, whose kept items count.
    pub(super) async fn load_rooms(&mut self, batch: &mut Batch) -> Result<Vec<UserRoom>, Error> {
        self.rooms.rows = Vec::new();
        if self.request.rooms == 0 {
            return Ok(Vec::new());
        }
        let query = RecentQuery { limit: self.request.rooms, is_followed: true, ..RecentQuery::default() };
        let rooms = self.read_rooms(query, batch).await?;
        self.rooms.rows.shrink_to_fit();
        self.refill.rooms = self.rooms.len() == self.request.rooms;
        self.put_totals(batch);
        Ok(rooms)
    }

    async fn reload_rooms(&mut self, ids: BTreeSet<RoomId>, batch: &mut Batch) -> Result<(), Error> {
        if ids.is_empty() || self.request.rooms == 0 {
            return Ok(());
        }
        ids.iter().for_each(|room| self.rooms.remove(*room, batch));
        self.read_rooms(RecentQuery { limit: ids.len(), ids: Some(ids), ..RecentQuery::default() }, batch)
            .await
            .map(drop)
    }

    async fn read_rooms(
        &mut self,
        query: RecentQuery<'_>,
        batch: &mut Batch,
    ) -> Result<Vec<UserRoom>, Error> {
        let page = self.sources.operations.room_lists.recent_of(self.user, None, &query, None).await?;
        let rooms = page.rooms.iter().map(|listed| listed.mine.clone()).collect();
        for listed in page.rooms {
            self.put_room(listed, batch).await?;
        }
        Ok(rooms)
    }

    async fn put_room(&mut self, listed: ListedRoom, batch: &mut Batch) -> Result<(), Error> {
        let (room, position) = (listed.mine.room.room, listed.position.unwrap_or_default());
        let is_conversation = is_group(room) || listed.mine.room.visibility == Visibility::Direct;
        let people = Vec::from_iter(others(&listed));
        people.iter().for_each(|user| batch.need_profile(*user, Some(room)));
        self.rooms.set(Row {
            room,
            upto: position.head,
            last: listed.last.as_ref().map_or(0, |last| last.entry.seq),
        });
        let last = last_line(listed.last.as_ref(), listed.mine.room.created_at);
        let (unread, mentions) = (position.unread, position.mentions);
        let counts =
            self.counts(Head { room, head: position.head, unread, mentions, read_seq: Some(position.read) });

        let mut item = fields_of((self.sources.forms.room)(self.sources.operations.clone(), listed).await?);
        // Each join would change it for all members.
        item.remove("member_count");
        item.extend(is_conversation.then(|| ("people".to_owned(), json!(people))));
        item.extend(fields_of(last).into_iter().chain(fields_of(counts)));
        batch.put_in(room, key(room), item.into());
        Ok(())
    }

    fn counts(&self, Head { room, head, unread, mentions, read_seq }: Head) -> Value {
        let (kept, kept_mentions) = self.inbox.kept(Some(room));
        json!({ "head": head, "read_seq": read_seq, "unread": unread + kept, "mentions": mentions + kept_mentions })
    }

    pub(super) fn set_totals(&mut self, totals: Totals, batch: &mut Batch) {
        self.rooms.totals = totals;
        self.put_totals(batch);
    }

    pub(super) fn put_totals(&self, batch: &mut Batch) {
        let ((kept, kept_mentions), Totals { rooms, unread_rooms, unread, mentions }) =
            (self.inbox.kept(None), self.rooms.totals);
        if self.request.rooms > 0 {
            batch.put(
                "totals".to_owned(),
                json!({ "rooms": rooms, "unread_rooms": unread_rooms, "unread": unread + kept, "mentions": mentions + kept_mentions }),
            );
        }
    }

    /// A head follows the entries that it announces. If these are missing, whatever they may have changed is read again.
    pub(super) async fn take_heads(&mut self, heads: Vec<Head>, batch: &mut Batch) -> Result<(), Error> {
        // Each with whether entries are missing.
        let mut outdated = BTreeMap::new();
        for head in heads {
            if self.inbox.mark_read(head.room, None, head.read_seq.unwrap_or(0), batch) {
                self.put_totals(batch);
            }
            match self.rooms.get(head.room).map(|row| row.upto) {
                // Only the head of an invitation has no read mark.
                Some(upto) if upto == head.head && head.read_seq.is_some() => {
                    batch.update_in(head.room, key(head.room), self.counts(head));
                }
                Some(upto) => _ = outdated.insert(head.room, upto < head.head),
                // The user may have returned to a room in which they still have items.
                None => _ = outdated.insert(head.room, self.request.rooms > 0 && head.read_seq.is_some()),
            }
        }
        for (room, _) in outdated.iter().filter(|(_, lacks_entries)| **lacks_entries) {
            self.reload_inbox(*room, &BTreeSet::new(), batch).await?;
            self.reload_threads(*room, None, batch).await?;
            self.reload_drafts(*room, None, batch).await?;
        }
        self.reload_rooms(outdated.into_keys().collect(), batch).await
    }

    pub(super) async fn update_room(&mut self, news: &News<'_>, batch: &mut Batch) -> Result<(), Error> {
        let (room, user) = (news.room, self.user);
        let Some(mut row) = self.rooms.get(room).copied() else { return Ok(()) };
        let new = &news.entries[news.entries.partition_point(|entry| entry.seq <= row.upto)..];
        if new.is_empty() || new.len() as Seq != news.upto - row.upto {
            return Ok(());
        }
        let changes_item = |entry: &Entry| match entry.kind {
            Kind::Membership => {
                let change = entry.body.as_ref().and_then(|body| body.parse::<MembershipChange>().ok());
                is_group(room) || change.is_some_and(|change| change.user == user)
            }
            // Without its body, only the store knows whether a reply is in a thread.
            Kind::Reply => entry.body.is_none(),
            ref kind => *kind == Kind::Room || changes_keys(kind),
        };
        if new.iter().any(changes_item) {
            return self.reload_rooms([room].into(), batch).await;
        }
        let newest = new
            .iter()
            .rfind(|entry| ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()));
        (row.upto, row.last) = (news.upto, newest.map_or(row.last, |entry| entry.seq));
        let mut last = newest.cloned().map(CurrentMessage::from);
        if news.rewritten.contains(&row.last) {
            if self.sources.rooms.durability(room).await? == Durability::Ephemeral {
                return self.reload_rooms([room].into(), batch).await;
            }
            last = self.sources.operations.messages.shared_message(room, row.last, news.upto).await?;
        }
        self.rooms.set(row);
        if last.is_some() {
            batch.update_in(room, key(room), last_line(last.as_ref(), 0));
        }
        Ok(())
    }
}

fn key(room: RoomId) -> String {
    format!("rooms/{room}")
}

fn last_line(last: Option<&CurrentMessage>, created_at: u64) -> Value {
    json!({ "last": last, "active_at": last.map_or(created_at, |last| last.entry.at) })
}

pub(super) fn thread_of(entry: &Entry) -> Option<ThreadReply> {
    ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)
}
