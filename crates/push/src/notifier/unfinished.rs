//! Says how far back a crash would lose notifications, and derives them from the log again after one.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use actors::{
    committed::{CONVERSATION_MEMBERS, CommittedRange},
    rooms::is_group,
};
use protocol::{Millis, entry::Visibility};
use store::{
    StoreError,
    rules::programs::backends::BackendId,
    traits::{
        log::Row,
        members::{MemberState, RoomRecord},
    },
};
use tokio::sync::Notify;

use super::Notifier;
use crate::web_push::TTL;

#[derive(Default)]
pub(super) struct Unfinished {
    /// The number of pieces of work, by the time of their oldest message.
    times: Mutex<BTreeMap<Millis, usize>>,
    progress: Notify,
}

/// Counts a piece of work until it is dropped.
pub(super) struct Hold(Arc<Unfinished>, Millis);

impl Unfinished {
    pub(super) fn hold(self: &Arc<Self>, oldest: Millis) -> Hold {
        *self.times().entry(oldest).or_default() += 1;
        Hold(Arc::clone(self), oldest)
    }

    pub(super) fn note_progress(&self) {
        self.progress.notify_one();
    }

    fn times(&self) -> MutexGuard<'_, BTreeMap<Millis, usize>> {
        self.times.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut times = self.0.times();
        match times.get_mut(&self.1) {
            Some(count @ 2..) => *count -= 1,
            _ => _ = times.remove(&self.1),
        }
    }
}

impl Notifier {
    /// Waits until a notification for a user with a browser or an app was begun since the last call.
    pub async fn progressed(&self) {
        self.unfinished.progress.notified().await;
    }

    /// The time of the oldest message that has left the queue, and whose notifications are not finished.
    pub fn oldest_unfinished(&self) -> Option<Millis> {
        let held = self.unfinished.times().first_key_value().map(|(oldest, _)| *oldest);
        held.into_iter().chain(self.broadcasts.oldest()).min()
    }

    /// Notifies of these consecutive entries of a room again, as far as they are unread and recent.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn repeat(&self, room: &RoomRecord, entries: &[Row]) -> Result<(), StoreError> {
        let is_recent = |entry: &&Row| entry.at + TTL.as_millis() as Millis > self.clock.now();
        let Some((first, last)) = entries.iter().find(is_recent).zip(entries.last()) else { return Ok(()) };
        let is_conversation = room.visibility == Visibility::Direct
            || is_group(room.room)
            || BackendId::of_room(room.room).is_some() && room.joined <= CONVERSATION_MEMBERS as u64;
        let mut people = Vec::new();
        if is_conversation {
            let members =
                self.store.members(room.room, Some(MemberState::Joined), None, CONVERSATION_MEMBERS);
            people.extend(members.await?.items.iter().map(|member| member.user));
        }
        self.queue.push_range(CommittedRange {
            room: room.room,
            people,
            after: first.seq - 1,
            upto: last.seq,
        });
        Ok(())
    }
}
