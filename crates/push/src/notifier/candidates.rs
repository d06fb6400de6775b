//! Whom a message concerns.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::rooms::CommittedMessages;
use protocol::{Millis, RoomId, Seq, UserId};
use store::{
    Store, StoreError,
    traits::{members::MemberState, paging::Pager},
};
use tokio::time::Instant;

use super::Notifier;

/// How long it is remembered who wants to know of all messages of a room. Who has just chosen that waits so long.
const REMEMBERED: Duration = Duration::from_secs(30);
/// Rooms of which it is remembered. Beyond it, everything is forgotten.
const MAX_ROOMS: usize = 10_000;
/// Members in one query.
const PAGE: usize = 500;
/// Messages that are remembered for one notification, in case the best ones are deleted or may not be shown.
const MAX_CHOICES: usize = 8;

/// Somebody whom messages of a room concern.
#[derive(Debug, Clone)]
pub(crate) struct Candidate {
    pub(crate) user: UserId,
    pub(crate) room: RoomId,
    /// Whether the room is a direct room or group conversation.
    pub(crate) is_conversation: bool,
    /// The best first: the newest one counts, but a mention is not hidden by other messages.
    pub(crate) messages: Vec<NewMessage>,
}

/// A message that concerns somebody. What it says is read when the notification is sent.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NewMessage {
    pub(crate) seq: Seq,
    pub(crate) at: Millis,
    pub(crate) from: UserId,
    /// Whether it mentions them, by name or with the whole room.
    pub(crate) is_mentioned: bool,
    /// The message that began the thread which it is in, if it is in one.
    pub(crate) thread: Option<Seq>,
}

impl Candidate {
    /// Adds later messages of the same room.
    pub(crate) fn merge(&mut self, later: Self) {
        later.messages.into_iter().for_each(|message| self.add(message));
    }

    fn add(&mut self, new: NewMessage) {
        match self.messages.iter_mut().find(|known| (known.seq, known.at) == (new.seq, new.at)) {
            Some(known) => known.is_mentioned |= new.is_mentioned,
            None => self.messages.push(new),
        }
        self.messages.sort_by_key(|message| Reverse((message.is_mentioned, message.seq)));
        self.messages.truncate(MAX_CHOICES);
    }
}

/// Who wants to know of all messages, by room, and since when that is remembered.
#[derive(Default)]
pub(crate) struct Watchers(Mutex<WatchersByRoom>);

type WatchersByRoom = HashMap<RoomId, (Instant, Arc<[UserId]>)>;

impl Watchers {
    async fn of(&self, store: &dyn Store, room: RoomId) -> Result<Arc<[UserId]>, StoreError> {
        if let Some((since, users)) = self.rooms().get(&room)
            && since.elapsed() < REMEMBERED
        {
            return Ok(Arc::clone(users));
        }
        let users: Arc<[UserId]> = store.notified_of_all(room).await?.into();
        let mut rooms = self.rooms();
        if rooms.len() >= MAX_ROOMS {
            rooms.clear();
        }
        rooms.insert(room, (Instant::now(), Arc::clone(&users)));
        Ok(users)
    }

    fn rooms(&self) -> MutexGuard<'_, WatchersByRoom> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Notifier {
    /// The people whom these messages concern, without their authors, each once.
    pub(super) async fn candidates(
        &self,
        committed: CommittedMessages,
        watchers: &Watchers,
    ) -> Result<impl Iterator<Item = Candidate> + use<>, StoreError> {
        let CommittedMessages { room, people, messages, .. } = &committed;
        let is_conversation = !people.is_empty();
        let watchers =
            if is_conversation { Arc::default() } else { watchers.of(&*self.store, *room).await? };
        let mut candidates: BTreeMap<UserId, Candidate> = BTreeMap::new();
        for message in messages {
            let mut mentioned = message.mentions.users.clone();
            if message.mentions.room {
                let everybody = if is_conversation { people.clone() } else { self.members(*room).await? };
                mentioned.extend(everybody);
            }
            let thread = message.thread.map(|reply| reply.root);
            // Replies in threads concern only followers, those whom they mention, and the people in a conversation.
            let is_in_room = message.thread.is_none_or(|reply| reply.also_in_room);
            let watchers = if is_in_room { &*watchers } else { &[] };
            let followers = match thread {
                Some(root) => self.followers(*room, root).await?,
                None => Vec::new(),
            };
            let others = people.iter().chain(watchers).chain(&followers).map(|user| (*user, false));
            for (user, is_mentioned) in others.chain(mentioned.into_iter().map(|user| (user, true))) {
                if user == message.from {
                    continue;
                }
                let first = Candidate { user, room: *room, is_conversation, messages: Vec::new() };
                let (seq, at, from) = (message.seq, message.at, message.from);
                candidates.entry(user).or_insert(first).add(NewMessage {
                    seq,
                    at,
                    from,
                    is_mentioned,
                    thread,
                });
            }
        }
        Ok(candidates.into_values())
    }

    /// Who follows a thread, and who has begun it: they may not be listed yet at its first reply.
    async fn followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        let mut followers = self.store.thread_followers(room, root).await?;
        for first in self.store.rows_after(room, root.saturating_sub(1), root, 1).await? {
            let seen = self.store.thread_of(first.from, room, root).await?;
            if seen.following.is_none() {
                followers.push(first.from);
            }
        }
        Ok(followers)
    }

    async fn members(&self, room: RoomId) -> Result<Vec<UserId>, StoreError> {
        let (mut members, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            let page = self.store.members(room, Some(MemberState::Joined), pager.cursor(), PAGE).await?;
            members.extend(pager.advance(page).into_iter().map(|member| member.user));
        }
        Ok(members)
    }
}
