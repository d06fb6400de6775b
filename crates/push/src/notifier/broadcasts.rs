//! A *broadcast* notifies all members of a room of an `@room`. It reads them page by page, as fast as the push services allow. In a
//! large room of a backend, one also notifies that backend's users of every other message.
//!
//! Broadcasts have their own few places, and send only a few notifications at a time. So their memory does not grow with the room, and
//! a personal notification never waits behind them for long.

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use actors::committed::{CommittedMessage, CommittedMessages};
use protocol::{RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{rules::programs::backends::BackendId, traits::members::MemberState};
use tokio::{
    sync::{Notify, Semaphore},
    time::Instant,
};

use super::{
    Notifier,
    candidates::{Candidate, MAX_CHOICES, NewMessage},
    turns::Turns,
};

/// Members in one query. Rooms take turns page by page.
const PAGE: usize = 200;
/// Notifications of broadcasts that wait or are being sent. The next page is read when its members fit.
const UNDER_WAY: usize = 1_000;

/// The broadcasts of a node: at most one for each room.
pub(super) struct Broadcasts {
    rooms: Mutex<BTreeMap<RoomId, Broadcast>>,
    added: Notify,
    under_way: Arc<Semaphore>,
    pub(super) turns: Turns,
}

/// A pass over the members of a room. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Broadcast {
    room: RoomId,
    mentions: Vec<RoomMention>,
    /// Where the next page of members begins.
    cursor: Option<String>,
    /// The mentions that came during this pass, and wait for the next one.
    later: Vec<RoomMention>,
    #[serde(skip, default = "Instant::now")]
    since: Instant,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct RoomMention {
    message: NewMessage,
    /// The users whom it also mentions by name. They get a personal notification instead.
    named: Vec<UserId>,
}

impl Broadcast {
    fn new(room: RoomId, mentions: Vec<RoomMention>) -> Self {
        Self { room, mentions, cursor: None, later: Vec::new(), since: Instant::now() }
    }

    /// `None` if none of the mentions is for this member.
    fn candidate(&self, user: UserId) -> Option<Candidate> {
        let mut candidate = Candidate { is_broadcast: true, ..Candidate::new(user, self.room, false) };
        for RoomMention { message, named } in &self.mentions {
            let is_concerned = message.is_mentioned || BackendId::of_user(user).is_some();
            if is_concerned && message.from != user && !named.contains(&user) {
                candidate.add(*message);
            }
        }
        (!candidate.messages.is_empty()).then_some(candidate)
    }
}

impl Default for Broadcasts {
    fn default() -> Self {
        Self {
            rooms: Mutex::default(),
            added: Notify::new(),
            under_way: Arc::new(Semaphore::new(UNDER_WAY)),
            turns: Turns::default(),
        }
    }
}

impl Broadcasts {
    /// Starts a broadcast for each `@room` in a batch, and for all that the room shows if its backend `has_devices`. The few people of a
    /// conversation get personal notifications instead.
    pub(super) fn add_messages(&self, batch: CommittedMessages, has_devices: bool) {
        let is_for_all = |one: &CommittedMessage| {
            one.mentions.room
                || has_devices && !one.is_assignment && one.thread.is_none_or(|reply| reply.also_in_room)
        };
        for message in batch.messages.into_iter().filter(|one| batch.people.is_empty() && is_for_all(one)) {
            let mention = RoomMention {
                message: NewMessage::of(&message, message.mentions.room),
                named: message.mentions.users,
            };
            self.add(Broadcast::new(batch.room, vec![mention]));
        }
    }

    pub(super) fn add(&self, new: Broadcast) {
        let mut rooms = self.rooms();
        let Some(Broadcast { later, .. }) = rooms.get_mut(&new.room) else {
            rooms.insert(new.room, new);
            return self.added.notify_one();
        };
        later.extend(new.mentions.into_iter().chain(new.later));
        // Other messages must not displace an `@room`.
        later.sort_by_key(|one| one.message.is_mentioned);
        later.drain(..later.len().saturating_sub(MAX_CHOICES));
    }

    /// The time of the oldest message whose pass is not over.
    pub(super) fn oldest(&self) -> Option<protocol::Millis> {
        self.rooms().values().flat_map(|broadcast| &broadcast.mentions).map(|one| one.message.at).min()
    }

    pub(super) fn take_all(&self) -> Vec<Broadcast> {
        std::mem::take(&mut *self.rooms()).into_values().collect()
    }

    /// Waits for the broadcast whose turn follows that of the `last` room.
    async fn next_after(&self, last: Option<RoomId>) -> Broadcast {
        let later = (last.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded);
        loop {
            let next = {
                let rooms = self.rooms();
                rooms.range(later).chain(&*rooms).next().map(|(_, next)| next.clone())
            };
            match next {
                Some(next) => return next,
                None => self.added.notified().await,
            }
        }
    }

    /// Without a `cursor`, the pass is over.
    fn advance(&self, room: RoomId, cursor: Option<String>) {
        let mut rooms = self.rooms();
        let Some(broadcast) = rooms.remove(&room) else { return };
        if cursor.is_some() {
            rooms.insert(room, Broadcast { cursor, ..broadcast });
        } else if !broadcast.later.is_empty() {
            rooms.insert(room, Broadcast::new(room, broadcast.later));
        }
    }

    fn rooms(&self) -> MutexGuard<'_, BTreeMap<RoomId, Broadcast>> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Notifier {
    /// Never returns.
    pub(super) async fn broadcast_forever(self: &Arc<Self>) {
        let mut last = None;
        loop {
            let broadcast = self.broadcasts.next_after(last).await;
            let cursor = self.start_page(&broadcast).await;
            self.broadcasts.advance(broadcast.room, cursor);
            last = Some(broadcast.room);
        }
    }

    /// Starts the notifications of the next page of members, and returns the cursor after it.
    async fn start_page(self: &Arc<Self>, broadcast: &Broadcast) -> Option<String> {
        let places = Arc::clone(&self.broadcasts.under_way).acquire_many_owned(PAGE as u32).await;
        let mut places = places.expect("the semaphore is never closed");
        let (room, cursor) = (broadcast.room, broadcast.cursor.as_deref());
        let read = || async { Ok(self.store.members(room, Some(MemberState::Joined), cursor, PAGE).await?) };
        let page = self.look_up(read).await?;
        for candidate in page.items.iter().filter_map(|member| broadcast.candidate(member.user)) {
            self.add(candidate, broadcast.since, places.split(1).expect("each member of a page has a place"));
        }
        page.next
    }
}
