//! Pages of messages as they are now, from `GET /v1/rooms/{room}/timeline`, and how later entries change them.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    Body, Entry, Incarnation, Kind, Millis, RoomId, Seq, UserId, client::HistoryFrom,
    current::CurrentMessage, encryption::is_sealed, entry::Mask, limits, threads::ThreadReply,
};

/// Which page to read. The default is the newest messages of the room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimelineQuery {
    /// The position; `None` for the newest page.
    pub from: Option<HistoryFrom>,
    /// The number of messages, from 1 to [`MAX_MESSAGES`](crate::current::MAX_MESSAGES).
    pub limit: usize,
    /// The first message of a thread, to read its replies instead of the room.
    pub thread: Option<Seq>,
    /// Whether a room's page also has the entries that the server creates, such as joins.
    pub events: bool,
    /// Whether a room's page also has all thread replies.
    pub replies: bool,
}

impl Default for TimelineQuery {
    fn default() -> Self {
        Self { from: None, limit: limits::PAGE_DEFAULT, thread: None, events: false, replies: false }
    }
}

impl TimelineQuery {
    /// The path and query of the request.
    pub fn path(&self, room: RoomId) -> String {
        let Self { limit, events, replies, .. } = self;
        let from = match self.from {
            None => String::new(),
            Some(HistoryFrom::Before(seq)) => format!("&before={seq}"),
            Some(HistoryFrom::After(seq)) => format!("&after={seq}"),
            Some(HistoryFrom::Around(seq)) => format!("&around={seq}"),
        };
        let thread = self.thread.map(|root| format!("&thread={root}")).unwrap_or_default();
        format!("/v1/rooms/{room}/timeline?limit={limit}&events={events}&replies={replies}{from}{thread}")
    }
}

/// A page of a room or a thread. The response also has profiles, in `users`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TimelinePage {
    /// The room.
    pub room: RoomId,
    /// The incarnation that the sequence numbers belong to.
    pub incarnation: Incarnation,
    /// The page reflects the log up to this entry. The live stream continues after it.
    pub head: Seq,
    /// The oldest entry that the reader may read.
    pub first: Seq,
    /// `before` of the previous page, if there is one.
    pub older: Option<Seq>,
    /// `after` of the next page, if there is one.
    pub newer: Option<Seq>,
    /// Oldest first.
    pub items: Vec<TimelineItem>,
    /// The readable messages that replies in the page refer to, unless they are in the page themselves.
    pub quoted: Vec<TimelineItem>,
    /// In a thread: its first message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<TimelineItem>,
    /// In a thread: whether the reader follows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub following: Option<bool>,
    /// In a thread: the reader's read mark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_seq: Option<Seq>,
}

impl TimelinePage {
    /// The items, the quoted messages and the root.
    pub fn all_items(&self) -> impl Iterator<Item = &TimelineItem> {
        self.items.iter().chain(&self.quoted).chain(&self.root)
    }
}

/// A message as it is now, or an event.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TimelineItem {
    /// The entry, with the body of [`CurrentMessage::entry`].
    #[serde(flatten)]
    pub entry: Entry,
    /// When it was edited last.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_at: Option<Millis>,
    /// The sequence number of that edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edit_seq: Option<Seq>,
    /// If it is edited: its body as it was sent, without `text`, `files` and `cards`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub original: Option<Body>,
    /// In the order of their first [`Reactor::seq`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reactions: Vec<Reaction>,
    /// Whether older reactions are missing, because those of the page were too large.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reactions_truncated: bool,
    /// The thread that begins with it, if that has undeleted replies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<ThreadSummary>,
    /// Whether it is a thread reply that the room does not show.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub thread_only: bool,
    /// Its newest edit and its reactions, if they are sealed, in order. The client decrypts and applies them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<Entry>,
}

/// The users who have reacted to a message with one emoji.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reaction {
    /// As the first of the users has written it.
    pub emoji: String,
    /// The number of users.
    pub count: usize,
    /// Whether the reader is among them.
    pub mine: bool,
    /// All of them, in the order of their entries. With `counts=true` only some, which [`TimelineItem::apply`] does not support.
    pub users: Vec<Reactor>,
}

/// One user's reaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reactor {
    /// The user.
    pub user: UserId,
    /// The user's newest entry with this emoji.
    pub seq: Seq,
    /// As this user has written it.
    pub emoji: String,
}

/// Consecutive joins and leaves that a page with `counts=true` has in `runs`, instead of among its items.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRun {
    /// The first entry.
    pub seq: Seq,
    /// The last entry. No item of the page is between the two.
    pub last_seq: Seq,
    /// The time of the first entry.
    pub at: Millis,
    /// The number of joins.
    pub joined: u64,
    /// The number of leaves.
    pub left: u64,
    /// Whether an import has added them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub imported: bool,
}

/// The undeleted replies in a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadSummary {
    /// Their number.
    pub replies: u64,
    /// The newest reply.
    pub last_seq: Seq,
    /// When that reply was sent.
    pub last_at: Millis,
}

impl From<Entry> for TimelineItem {
    fn from(entry: Entry) -> Self {
        Self {
            edited_at: None,
            edit_seq: None,
            original: None,
            reactions: Vec::new(),
            reactions_truncated: false,
            thread: None,
            thread_only: thread_reply(&entry).is_some_and(|reply| !reply.also_in_room),
            changes: Vec::new(),
            entry,
        }
    }
}

impl TimelineItem {
    /// Applies a later entry, unless its target is another message. `me` is the reader.
    ///
    /// The deletion of an edit, a reaction or a thread reply has that entry as its target: read the page again.
    pub fn apply(&mut self, entry: &Entry, me: UserId) {
        self.apply_all([entry], Some(me));
    }

    /// As [`Self::apply`] for entries in the order of the log.
    pub fn apply_all<'a>(&mut self, entries: impl IntoIterator<Item = &'a Entry>, me: Option<UserId>) {
        let (seq, is_message) = (self.entry.seq, self.entry.kind.is_message());
        let mut reactions = Vec::new();
        for entry in entries.into_iter().filter(|entry| is_message && entry.target == Some(seq)) {
            match entry.kind {
                Kind::Edit => self.edit(entry),
                Kind::Reaction if entry.body.as_ref().is_some_and(is_sealed) => {
                    self.changes.push(entry.clone())
                }
                Kind::Reaction => reactions.extend(Reactor::of(entry)),
                Kind::Deletion => self.entry.masked = Some(Mask::Deleted),
                Kind::Reply if thread_reply(entry).is_some() => {
                    let replies = self.thread.map_or(0, |thread| thread.replies) + 1;
                    self.thread =
                        Some(ThreadSummary { replies, last_seq: entry.seq, last_at: entry.written_at() });
                }
                _ => {}
            }
        }
        if self.entry.masked == Some(Mask::Deleted) {
            let empty = Self::from(Entry { body: None, ..self.entry.clone() });
            *self = Self { thread: self.thread, thread_only: self.thread_only, ..empty };
        } else if !reactions.is_empty() {
            self.react(reactions, me);
        }
    }

    fn edit(&mut self, edit: &Entry) {
        let Some(edited) = CurrentMessage::from(self.entry.clone()).edited(edit) else { return };
        self.changes.retain(|change| change.kind != Kind::Edit);
        if edit.body.as_ref().is_some_and(is_sealed) {
            self.changes.push(edit.clone());
        } else {
            self.original = self.original.take().or_else(|| without_content(self.entry.body.as_ref()?));
            (self.entry, self.edited_at, self.edit_seq) = (edited.entry, edited.edited_at, Some(edit.seq));
        }
    }

    fn react(&mut self, changes: Vec<(Reactor, bool)>, me: Option<UserId>) {
        let before = self.reactions.drain(..).flat_map(|reaction| reaction.users).map(|one| (one, false));
        let mut newest = HashMap::new();
        for (reactor, is_removal) in before.chain(changes) {
            newest.insert((reactor.user, reactor.key()), (!is_removal).then_some(reactor));
        }
        let mut standing: Vec<Reactor> = newest.into_values().flatten().collect();
        standing.sort_by_key(|reactor| reactor.seq);
        let mut places = HashMap::new();
        for reactor in standing {
            let place = *places.entry(reactor.key()).or_insert(self.reactions.len());
            if place == self.reactions.len() {
                let emoji = reactor.emoji.clone();
                self.reactions.push(Reaction { emoji, count: 0, mine: false, users: Vec::new() });
            }
            let reaction = &mut self.reactions[place];
            reaction.count += 1;
            reaction.mine |= Some(reactor.user) == me;
            reaction.users.push(reactor);
        }
    }
}

impl Reactor {
    /// The reaction of an entry, and whether the entry removes it. `None` if it is no readable reaction.
    pub fn of(entry: &Entry) -> Option<(Self, bool)> {
        let body = entry.body.as_ref().filter(|body| entry.kind == Kind::Reaction && !is_sealed(body))?;
        let fields: Value = body.parse().ok()?;
        let emoji = fields["emoji"].as_str()?.to_owned();
        Some((Self { user: entry.from, seq: entry.seq, emoji }, fields["remove"] == true))
    }

    /// The emoji without variation selectors, which only some keyboards add. Reactions with the same key are one.
    pub fn key(&self) -> String {
        self.emoji.replace(['\u{fe0e}', '\u{fe0f}'], "")
    }
}

fn thread_reply(entry: &Entry) -> Option<ThreadReply> {
    ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)
}

fn without_content(body: &Body) -> Option<Body> {
    let mut fields: Value = body.parse().ok()?;
    fields.as_object_mut()?.retain(|name, _| !["text", "files", "cards"].contains(&name.as_str()));
    Body::new(&fields).ok()
}
