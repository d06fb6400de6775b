//! Whom a message concerns.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::committed::{CommittedMessage, CommittedMessages};
use protocol::{Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    rules::{
        programs::backends::{BackendId, is_system_user},
        reading::readable::Readable,
    },
};
use tokio::time::Instant;

use super::{LookupError, Notifier};

/// How long it is remembered who wants to know of all messages of a room. Who has just chosen that waits so long.
const REMEMBERED: Duration = Duration::from_secs(30);
/// Rooms of which it is remembered. Beyond it, everything is forgotten.
const MAX_ROOMS: usize = 10_000;
/// Messages that are remembered for one notification, in case the best ones are deleted or may not be shown.
pub(super) const MAX_CHOICES: usize = 8;
/// Entries before an assignment among which the waiting message is searched.
const ENTRIES_BEFORE: usize = 100;

/// Somebody whom messages of a room concern. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Candidate {
    pub(crate) user: UserId,
    pub(crate) room: RoomId,
    /// Whether the room is a direct room or group conversation.
    pub(crate) is_conversation: bool,
    /// Whether the messages concern them only as one of all members.
    pub(crate) is_broadcast: bool,
    /// The best first: the newest one counts, but a mention is not hidden by other messages.
    pub(crate) messages: Vec<NewMessage>,
}

/// A message that concerns somebody. What it says is read when the notification is sent.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct NewMessage {
    pub(crate) seq: Seq,
    pub(crate) at: Millis,
    pub(crate) from: UserId,
    /// Whether it mentions them, by name or with the whole room.
    pub(crate) is_mentioned: bool,
    /// The message that began the thread which it is in, if it is in one.
    pub(crate) thread: Option<Seq>,
}

impl NewMessage {
    pub(super) fn of(message: &CommittedMessage, is_mentioned: bool) -> Self {
        let CommittedMessage { seq, at, from, thread, .. } = *message;
        Self { seq, at, from, is_mentioned, thread: thread.map(|reply| reply.root) }
    }
}

impl Candidate {
    pub(super) const fn new(user: UserId, room: RoomId, is_conversation: bool) -> Self {
        Self { user, room, is_conversation, is_broadcast: false, messages: Vec::new() }
    }

    /// The time of its oldest message.
    pub(super) fn oldest(&self) -> Millis {
        self.messages.iter().map(|message| message.at).min().unwrap_or(Millis::MAX)
    }

    /// Adds later messages of the same room.
    pub(crate) fn merge(&mut self, later: Self) {
        self.is_broadcast &= later.is_broadcast;
        later.messages.into_iter().for_each(|message| self.add(message));
    }

    pub(super) fn add(&mut self, new: NewMessage) {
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
    /// Whether the room belongs to a backend whose users may have devices.
    pub(super) async fn notifies_backend_users(&self, room: RoomId) -> Result<bool, LookupError> {
        let Some(backend) = BackendId::of_room(room) else { return Ok(false) };
        Ok(self.rooms.backend(backend).await?.is_some_and(|backend| backend.push.is_used))
    }

    /// The people whom these messages concern personally, without their authors, each once. A backend's users count only if it `has_devices`.
    pub(super) async fn candidates(
        &self,
        batch: &CommittedMessages,
        watchers: &Watchers,
        has_devices: bool,
    ) -> Result<Vec<Candidate>, LookupError> {
        let CommittedMessages { room, people, messages } = batch;
        let is_conversation = !people.is_empty();
        let watchers =
            if is_conversation { Arc::default() } else { watchers.of(&*self.store, *room).await? };
        let mut candidates: BTreeMap<UserId, Candidate> = BTreeMap::new();
        for message in messages {
            if message.is_assignment {
                let user = message.mentions.users[0];
                for waiting in self.messages_before(*room, message.seq).await? {
                    candidates
                        .entry(user)
                        .or_insert(Candidate::new(user, *room, is_conversation))
                        .add(waiting);
                }
                continue;
            }
            let mut others = people.clone();
            // A broadcast reaches all members of other rooms.
            if is_conversation || !message.mentions.room {
                // Replies in threads concern only followers, those whom they mention, and the people in a conversation.
                if message.thread.is_none_or(|reply| reply.also_in_room) {
                    others.extend(&*watchers);
                }
                if let Some(reply) = message.thread {
                    others.extend(self.followers(*room, reply.root).await?);
                }
            }
            let others =
                others.into_iter().map(|user| (user, message.mentions.room && people.contains(&user)));
            let named = message.mentions.users.iter().map(|user| (*user, true));
            for (user, is_mentioned) in others.chain(named).filter(|(user, _)| *user != message.from) {
                let first = Candidate::new(user, *room, is_conversation);
                candidates.entry(user).or_insert(first).add(NewMessage::of(message, is_mentioned));
            }
        }
        if !has_devices {
            candidates.retain(|user, _| BackendId::of_user(*user).is_none());
        }
        Ok(candidates.into_values().collect())
    }

    /// The newest messages before an assignment.
    async fn messages_before(&self, room: RoomId, seq: Seq) -> Result<Vec<NewMessage>, StoreError> {
        let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(Vec::new()) };
        let mut entries = log.range(seq.saturating_sub(ENTRIES_BEFORE as Seq), seq, ENTRIES_BEFORE).await?;
        entries.retain(|entry| entry.kind.is_message() && entry.body.is_some());
        if entries.iter().any(|entry| !is_system_user(entry.from)) {
            // The customer's question says more than the backend's greeting.
            entries.retain(|entry| !is_system_user(entry.from));
        }
        let messages = CommittedMessages::among(room, &entries, Vec::new).map(|found| found.messages);
        Ok(messages.iter().flatten().map(|message| NewMessage::of(message, false)).collect())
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
}
