//! The messages of open rooms and threads as they are now: `messages/ROOM/SEQ`, `quoted/ROOM/SEQ` and `replies/ROOM/ROOT/SEQ`, with one
//! item `open/ROOM` or `open/ROOM/ROOT` for each list.

use std::collections::{BTreeSet, VecDeque};

use operations::Error;
use protocol::{
    Entry, ErrorCode, Kind, RoomId, Seq, UserId,
    client::{HistoryFrom, RequestId},
    current,
    entry::Durability,
    server,
    threads::ThreadReply,
    timeline::{TimelineItem, TimelineQuery},
    view::{MAX_MESSAGES, MAX_OPEN_THREADS},
};
use serde_json::json;
use store::rules::reading::timeline::abridge_items;

use super::{
    View,
    batch::{Batch, UNTAGGED},
    rooms::thread_of,
};

/// Messages that one list keeps current. With more, its oldest ones are removed.
const MAX_HELD: usize = 2 * MAX_MESSAGES;

#[derive(Default)]
pub(super) struct Timelines {
    lists: Vec<Timeline>,
    /// The rooms whose streams have begun. A page from before that could end before the stream.
    streaming: Vec<RoomId>,
}

/// An open room or thread.
struct Timeline {
    room: RoomId,
    thread: Option<Seq>,
    /// The request that has opened it, and the number of messages that it has asked for.
    id: RequestId,
    wanted: usize,
    /// The items follow from the log up to this entry.
    upto: Seq,
    /// The first entry that the user may read.
    first: Seq,
    /// In order.
    messages: VecDeque<Seq>,
    /// Older messages that replies refer to.
    quoted: BTreeSet<Seq>,
}

impl Timeline {
    fn open_key(&self) -> String {
        let room = self.room;
        self.thread.map_or_else(|| format!("open/{room}"), |root| format!("open/{room}/{root}"))
    }

    fn prefix(&self) -> String {
        let room = self.room;
        self.thread.map_or_else(|| format!("messages/{room}/"), |root| format!("replies/{room}/{root}/"))
    }

    /// `None` unless the client has this message.
    fn key(&self, seq: Seq) -> Option<String> {
        if self.thread == Some(seq) || self.messages.binary_search(&seq).is_ok() {
            return Some(format!("{}{seq}", self.prefix()));
        }
        self.quoted.contains(&seq).then(|| format!("quoted/{}/{seq}", self.room))
    }

    fn put(&self, mut item: TimelineItem, reader: UserId, batch: &mut Batch) {
        let Some(key) = self.key(item.entry.seq) else { return };
        for reaction in &mut item.reactions {
            reaction.mine = reaction.users.iter().any(|one| one.user == reader);
        }
        abridge_items(std::iter::once(&mut item), reader, None);
        batch.put_in(self.room, key, json!(item));
    }

    fn clear(&mut self, batch: &mut Batch) {
        (self.messages, self.quoted) = Default::default();
        batch.delete(self.open_key());
        batch.remove(self.prefix());
        if self.thread.is_none() {
            batch.remove(format!("quoted/{}/", self.room));
        }
    }

    fn is_place_of(&self, entry: &Entry) -> bool {
        match self.thread {
            None => ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()),
            Some(root) => thread_of(entry).is_some_and(|reply| reply.root == root),
        }
    }

    /// Adds a new message. Returns the message that it quotes, if the client lacks that.
    fn add(&mut self, entry: &Entry, reader: UserId, batch: &mut Batch) -> Option<Seq> {
        self.messages.push_back(entry.seq);
        self.put(entry.clone().into(), reader, batch);
        if self.messages.len() > MAX_HELD
            && let Some(oldest) = self.messages.pop_front()
        {
            batch.delete(format!("{}{oldest}", self.prefix()));
            batch.update_in(self.room, self.open_key(), json!({ "has_older": true }));
        }
        let may_quote = entry.kind == Kind::Reply && self.thread.is_none() && self.quoted.len() < MAX_HELD;
        let quoted = entry
            .target
            .filter(|target| may_quote && *target >= self.first && self.key(*target).is_none())?;
        self.quoted.insert(quoted).then_some(quoted)
    }
}

impl Timelines {
    pub(super) fn hide(&mut self, room: RoomId, batch: &mut Batch) {
        self.streaming.retain(|other| *other != room);
        self.lists.retain(|list| list.room != room);
        UNTAGGED.into_iter().for_each(|prefix| batch.remove(format!("{prefix}{room}")));
    }
}

impl View {
    /// With no messages, the list is closed.
    pub(super) async fn show_timeline(
        &mut self,
        id: RequestId,
        room: RoomId,
        thread: Option<Seq>,
        wanted: usize,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let lists = &mut self.timelines.lists;
        lists
            .extract_if(.., |list| (list.room, list.thread) == (room, thread))
            .for_each(|mut list| list.clear(batch));
        if wanted == 0 {
            batch.complete();
        } else if thread.is_some()
            && lists.iter().filter(|list| list.thread.is_some()).count() >= MAX_OPEN_THREADS
        {
            batch.refuse(refusal(
                id,
                room,
                ErrorCode::TooMany,
                format!("at most {MAX_OPEN_THREADS} threads are open"),
            ));
        } else {
            let (messages, quoted) = Default::default();
            lists.push(Timeline { room, thread, id, wanted, upto: Seq::MAX, first: 0, messages, quoted });
            if !self.needs_snapshot {
                self.load_timelines(batch, Some((room, Some(thread)))).await?;
            }
        }
        Ok(())
    }

    /// The room's stream begins, or does not continue where it was.
    pub(super) async fn stream_began(&mut self, room: RoomId, batch: &mut Batch) -> Result<(), Error> {
        let Timelines { lists, streaming } = &mut self.timelines;
        streaming.extend(
            (!streaming.contains(&room) && lists.iter().any(|list| list.room == room)).then_some(room),
        );
        if self.needs_snapshot { Ok(()) } else { self.load_timelines(batch, Some((room, None))).await }
    }

    /// Reads all lists again, or those of one room, or one of them.
    pub(super) async fn load_timelines(
        &mut self,
        batch: &mut Batch,
        only: Option<(RoomId, Option<Option<Seq>>)>,
    ) -> Result<(), Error> {
        let is_meant = |list: &Timeline| {
            only.is_none_or(|(room, thread)| {
                room == list.room && thread.is_none_or(|thread| thread == list.thread)
            })
        };
        let (Timelines { lists, streaming }, mut refused) = (&mut self.timelines, Vec::new());
        for list in lists.iter_mut().filter(|list| is_meant(list) && streaming.contains(&list.room)) {
            match load(&self.sources.rooms, self.user, list, batch).await {
                Ok(mut items) => {
                    self.sources
                        .operations
                        .messages
                        .omit_replies_of(&self.blocked, (list.room, list.upto), &mut items)
                        .await?;
                    items.into_iter().for_each(|item| list.put(item, self.user, batch));
                    batch.complete();
                }
                Err(error) if error.code.is_transient() => return Err(error.into()),
                Err(error) => {
                    list.clear(batch);
                    refused.push((list.room, list.thread));
                    batch.refuse(refusal(list.id, list.room, error.code, error.message));
                }
            }
        }
        lists.retain(|list| !refused.contains(&(list.room, list.thread)));
        Ok(())
    }

    pub(super) async fn add_to_timelines(
        &mut self,
        room: RoomId,
        entries: &[Entry],
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let known = self.timelines.lists.iter().filter(|list| list.room == room).map(|list| list.upto).min();
        let entries = &entries[entries.partition_point(|entry| entry.seq <= known.unwrap_or(Seq::MAX))..];
        let news = self.news(room, entries).await?;
        let mut outdated = Vec::new();
        for (place, list) in self
            .timelines
            .lists
            .iter_mut()
            .enumerate()
            .filter(|(_, list)| list.room == room && list.upto < news.upto)
        {
            let (mut changed, upto) =
                (&news.rewritten | &news.answered, std::mem::replace(&mut list.upto, news.upto));
            for entry in entries.iter().filter(|entry| entry.seq > upto) {
                if list.is_place_of(entry) {
                    changed.extend(list.add(entry, self.user, batch));
                    // Without its body, only the store knows whether a reply is in a thread.
                    changed.extend(entry.body.is_none().then_some(entry.seq));
                }
            }
            outdated
                .extend(changed.into_iter().filter(|seq| list.key(*seq).is_some()).map(|seq| (place, seq)));
        }
        if !outdated.is_empty() && self.sources.rooms.durability(room).await? == Durability::Ephemeral {
            return self.load_timelines(batch, Some((room, None))).await;
        }
        for (place, seq) in outdated {
            let list = &self.timelines.lists[place];
            let messages = &self.sources.operations.messages;
            let mut item = messages.shared_item(room, seq, news.upto).await?;
            messages.omit_replies_of(&self.blocked, (room, news.upto), item.as_mut_slice()).await?;
            match item.filter(|item| !item.thread_only || list.thread.is_some() || list.quoted.contains(&seq))
            {
                Some(item) => list.put(item, self.user, batch),
                None => list.key(seq).into_iter().for_each(|key| batch.delete(key)),
            }
        }
        Ok(())
    }
}

/// Clears a list, and returns the items of its newest pages, with as many messages as it has or wants.
async fn load(
    rooms: &actors::Rooms,
    user: UserId,
    list: &mut Timeline,
    batch: &mut Batch,
) -> Result<Vec<TimelineItem>, actors::session::Refusal> {
    let (wanted, mut from, mut items) = (list.wanted.max(list.messages.len()), None, Vec::new());
    list.clear(batch);
    loop {
        let limit = current::MAX_MESSAGES.min(wanted - list.messages.len());
        let query = TimelineQuery { from, limit, thread: list.thread, ..TimelineQuery::default() };
        let no_thread = || actors::session::Refusal::new(ErrorCode::NotFound, "no such message");
        let page = rooms.timeline(user, list.room, query).await?.ok_or_else(no_thread)?;
        if from.is_none() {
            (list.upto, list.first) = (page.head, page.first);
        }
        page.items.iter().rev().for_each(|item| list.messages.push_front(item.entry.seq));
        list.quoted.extend(page.quoted.iter().filter(|_| list.thread.is_none()).map(|item| item.entry.seq));
        items.extend(page.quoted.into_iter().chain(page.root).chain(page.items));
        from = page.older.map(HistoryFrom::Before);
        if from.is_none() || list.messages.len() >= wanted {
            break;
        }
    }
    batch.put(list.open_key(), json!({ "has_older": from.is_some() }));
    Ok(items)
}

fn refusal(id: RequestId, room: RoomId, code: ErrorCode, message: String) -> server::Error {
    server::Error { id: Some(id), code, message, room: Some(room), retry_after_ms: None }
}
