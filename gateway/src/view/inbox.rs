//! The items `inbox/ROOM/SEQ`. Those that are kept new count in their rooms, so the view has them even if the client shows no inbox.

use std::collections::BTreeSet;

use operations::Error;
use protocol::{Entry, Kind, RoomId, Seq, UserId, client::Read, mentions::Mentions};
use serde_json::json;
use store::rules::notifications::inbox::{InboxItem, Reason, states::Change};

use super::{
    News, View,
    batch::{Batch, digest},
    rooms::thread_of,
};

#[derive(Default)]
pub(super) struct InboxItems(Vec<Held>);

/// What decides whether an event changes an item.
struct Held {
    room: RoomId,
    seq: Seq,
    /// The message that it replies or reacts to.
    target: Option<Seq>,
    digest: u64,
    /// Whether it is a reply in a thread, and whether only that thread shows it.
    is_thread_reply: bool,
    is_in_thread: bool,
    /// Whether only its state makes it an item.
    is_plain_message: bool,
    is_mention: bool,
    is_reaction: bool,
    is_after_mark: bool,
    /// Whether it is new, if no read mark changes that.
    state: Option<bool>,
}

impl Held {
    fn thread(&self) -> Option<Seq> {
        self.target.filter(|_| self.is_in_thread)
    }

    fn key(&self) -> String {
        format!("inbox/{}/{}", self.room, self.seq)
    }
}

impl InboxItems {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// The new messages that the counts of a room, or of all rooms, lack because they are before the read mark, and the mentions among them.
    pub(super) fn kept(&self, room: Option<RoomId>) -> (u64, u64) {
        let all = self.0.iter().filter(|item| !item.is_reaction && room.is_none_or(|room| room == item.room));
        let kept = all.filter(|item| item.state == Some(true) && !item.is_after_mark && !item.is_in_thread);
        kept.fold((0, 0), |(all, mentions), item| (all + 1, mentions + u64::from(item.is_mention)))
    }

    /// The read mark of a room or a thread is at this entry. Returns whether it has passed an item that stays new.
    pub(super) fn mark_read(
        &mut self,
        room: RoomId,
        thread: Option<Seq>,
        mark: Seq,
        batch: &mut Batch,
    ) -> bool {
        let mut has_kept = false;
        let is_passed = |item: &&mut Held| {
            item.is_after_mark && item.seq <= mark && (item.room, item.thread()) == (room, thread)
        };
        for item in self.0.iter_mut().filter(is_passed) {
            item.is_after_mark = false;
            has_kept |= item.state == Some(true);
            if item.state.is_none() {
                item.digest = 0;
                batch.update_in(room, item.key(), json!({ "unread": false }));
            }
        }
        let is_over =
            |item: &mut Held| item.is_plain_message && !item.is_after_mark && item.state == Some(false);
        self.0.extract_if(.., is_over).for_each(|item| batch.delete(item.key()));
        has_kept
    }

    pub(super) fn remove(&mut self, room: RoomId, batch: &mut Batch) {
        self.0.extract_if(.., |item| item.room == room).for_each(|item| batch.delete(item.key()));
    }
}

impl View {
    pub(super) async fn load_inbox(&mut self, batch: &mut Batch) -> Result<(), Error> {
        let (messages, mut items) = (&self.sources.operations.messages, Vec::new());
        if self.request.inbox > 0 {
            let page = messages.inbox(self.user, None, self.request.inbox).await?;
            (items, self.refill.inbox) = (page.items, page.next.is_some());
        }
        let (listed, shows_inbox) = (
            BTreeSet::from_iter(items.iter().map(|item| (item.room, item.entry.entry.seq))),
            self.request.inbox > 0,
        );
        let is_wanted = |room, seq, is_new| (is_new || shows_inbox) && !listed.contains(&(room, seq));
        let mut next = Some(None);
        while let Some(from) = next {
            let page = messages.inbox_states(self.user, from, is_wanted).await?;
            items.extend(page.items);
            next = page.next.map(Some);
        }
        self.inbox.0 = items.into_iter().map(|item| self.put_inbox_item(item, &[], batch)).collect();
        Ok(())
    }

    /// Reads the items of one room again, and sends those that have changed. `newest` are entries that may be missing in the store's list.
    pub(super) async fn reload_inbox(
        &mut self,
        room: RoomId,
        newest: &BTreeSet<Seq>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let items = self
            .sources
            .operations
            .messages
            .inbox_in_room(self.user, room, newest, self.request.inbox)
            .await?;
        let kept = self.inbox.kept(Some(room));
        let old = Vec::from_iter(self.inbox.0.extract_if(.., |item| item.room == room));
        let new = Vec::from_iter(items.into_iter().map(|item| self.put_inbox_item(item, &old, batch)));
        let find = |all: &[Held], seq: Seq| all.iter().find(|item| item.seq == seq).map(|item| item.state);
        old.iter().filter(|item| find(&new, item.seq).is_none()).for_each(|item| batch.delete(item.key()));
        // A thread does not count the replies that are ticked off.
        let has_new_state = |item: &&Held| find(&old, item.seq).flatten() != find(&new, item.seq).flatten();
        let replies = old.iter().chain(&new).filter(|item| item.is_thread_reply);
        let threads = BTreeSet::from_iter(replies.filter(has_new_state).filter_map(|item| item.target));
        self.inbox.0.extend(new);
        for root in threads {
            self.reload_threads(room, Some(root), batch).await?;
        }
        if self.inbox.kept(Some(room)) != kept {
            self.put_totals(batch);
        }
        Ok(())
    }

    fn put_inbox_item(&self, item: InboxItem, old: &[Held], batch: &mut Batch) -> Held {
        let entry = &item.entry.entry;
        let mut held = Held {
            room: item.room,
            seq: entry.seq,
            target: entry.target,
            digest: 0,
            is_thread_reply: thread_of(entry).is_some(),
            is_plain_message: item.reason == Reason::Message,
            is_in_thread: thread_of(entry).is_some_and(|reply| !reply.also_in_room),
            is_mention: mentions_of(entry).is_some_and(|all| all.room || all.users.contains(&self.user)),
            is_reaction: item.reason == Reason::Reaction,
            is_after_mark: item.is_after_mark,
            state: item.has_state.then_some(item.is_unread),
        };
        let mut item = (self.sources.forms.inbox_item)(item);
        item["has_state"] = held.state.is_some().into();
        held.digest = digest("", &item);
        if !old.iter().any(|old| (old.seq, old.digest) == (held.seq, held.digest)) {
            batch.put_in(held.room, held.key(), item);
        }
        held
    }

    pub(super) async fn update_inbox(&mut self, news: &News<'_>, batch: &mut Batch) -> Result<(), Error> {
        let mut newest = BTreeSet::new();
        for entry in news.entries.iter().filter(|_| self.request.inbox > 0) {
            newest.extend(self.concerns(self.user, news.room, entry).await?.then_some(entry.seq));
        }
        let is_rewritten = |item: &Held| {
            let mut shown =
                [Some(item.seq), item.target.filter(|_| !item.is_in_thread)].into_iter().flatten();
            item.room == news.room && shown.any(|seq| news.rewritten.contains(&seq))
        };
        if !newest.is_empty() || self.inbox.0.iter().any(is_rewritten) {
            self.reload_inbox(news.room, &newest, batch).await?;
        }
        Ok(())
    }

    /// Whether an entry mentions the user by name, or replies or reacts to a message of theirs.
    async fn concerns(&self, user: UserId, room: RoomId, entry: &Entry) -> Result<bool, Error> {
        if entry.from == user || entry.body.is_none() || entry.is_imported() {
            return Ok(false);
        }
        if mentions_of(entry).is_some_and(|all| all.users.contains(&user)) {
            return Ok(true);
        }
        let is_answer = matches!(entry.kind, Kind::Reply | Kind::Reaction) && thread_of(entry).is_none();
        let Some(target) = entry.target.filter(|_| is_answer) else { return Ok(false) };
        Ok(self.origin(room, target).await?.is_some_and(|origin| origin.from == user))
    }

    /// The client has shown everything up to its read mark, so nothing before that stays new.
    pub(super) async fn finish_kept(&self, Read { room, seq, thread }: Read) -> Result<(), Error> {
        let is_shown = |item: &&Held| {
            item.state == Some(true) && item.seq <= seq && (item.room, item.thread()) == (room, thread)
        };
        let done = Vec::from_iter(self.inbox.0.iter().filter(is_shown).map(|item| item.seq));
        if !done.is_empty() && !self.request.keeps {
            let change = Change { done, ..Change::default() };
            self.sources.operations.messages.change_inbox_states(self.user, room, &change).await?;
        }
        Ok(())
    }
}

pub(super) fn mentions_of(entry: &Entry) -> Option<Mentions> {
    Mentions::of(&entry.kind, entry.body.as_ref()?)
}
