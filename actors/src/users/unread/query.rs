//! All that the state asks for, and where the answers come from. The state knows neither the store nor the owners of rooms.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::future::BoxFuture;
use protocol::{RoomId, Seq, UserId, entry::Durability};
use store::{Store, StoreError, log::LogCounts, marks, members::UserRoom, paging::joined_rooms};
use tokio::time::{sleep, timeout};

use crate::messages::ReadPosition;

/// How long the owner of an ephemeral room may take to answer. The user's other rooms wait for it.
const OWNER_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause before a failed [`Query::Marks`] is answered, because the state repeats it at once.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Asks the owner of an ephemeral room for its head: the store has none. `None` if there is no answer.
pub(crate) type OwnerLookup =
    Box<dyn Fn(UserId, UserRoom) -> BoxFuture<'static, Option<ReadPosition>> + Send + Sync>;

/// What the state needs to know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Query {
    /// The rooms of a user, with heads, read marks and mentions. `number` tells this query from earlier ones.
    Rooms { user: UserId, number: u64 },
    /// The counts of rooms from these read marks on.
    Marks(Vec<MarkLookup>),
    /// The deleted messages of these rooms.
    Deletions(Vec<DeletionLookup>),
}

/// A [`Query`] with its result, which is `None` if the store has failed. Each lookup has one [`LogCounts`].
pub(super) enum Answer {
    Rooms { user: UserId, number: u64, loaded: Option<LoadedRooms> },
    Marks(Vec<MarkLookup>, Option<Vec<LogCounts>>),
    Deletions(Vec<DeletionLookup>, Option<Vec<LogCounts>>),
}

/// A read mark whose unread count does not follow from what this node knows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct MarkLookup {
    pub(super) user: UserId,
    pub(super) room: RoomId,
    pub(super) mark: Seq,
    /// Whether the user has just set the mark, so that all their sessions are told.
    pub(super) is_new_mark: bool,
}

/// A room in which messages may be deleted without this node's knowledge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct DeletionLookup {
    pub(super) room: RoomId,
    /// The lowest read mark of its members on this node.
    pub(super) mark: Seq,
    /// The newest head that had come without all its deletions when the lookup began.
    pub(super) incomplete_at: Seq,
}

/// The rooms of a user.
pub(super) struct LoadedRooms {
    pub(super) rooms: Vec<LoadedRoom>,
    /// Whether the user is in no other rooms.
    pub(super) are_all: bool,
    /// The messages that mention the user by name.
    pub(super) mentions: Vec<(RoomId, Seq)>,
}

/// One of them, counted from the user's read mark on.
pub(super) struct LoadedRoom {
    pub(super) room: RoomId,
    pub(super) mark: Seq,
    pub(super) log: LogCounts,
    pub(super) is_ephemeral: bool,
}

/// Who answers queries.
pub(super) struct Sources {
    store: Arc<dyn Store>,
    pub(super) owners: OnceLock<OwnerLookup>,
}

impl Sources {
    pub(super) fn new(store: Arc<dyn Store>) -> Self {
        Self { store, owners: OnceLock::new() }
    }

    pub(super) async fn answer(&self, query: Query) -> Answer {
        match query {
            Query::Rooms { user, number } => {
                let loaded = self.rooms_of(user).await.inspect_err(|error| {
                    tracing::warn!(%error, "can't read a user's rooms: new sessions are closed and will reconnect");
                });
                Answer::Rooms { user, number, loaded: loaded.ok() }
            }
            Query::Marks(lookups) => {
                let marks: Vec<_> = lookups.iter().map(|lookup| (lookup.room, lookup.mark)).collect();
                let logs = self.store.log_counts(&marks).await;
                if let Err(error) = &logs {
                    tracing::debug!(%error, "can't count unread messages: trying again");
                    sleep(RETRY_PAUSE).await;
                }
                Answer::Marks(lookups, logs.ok())
            }
            Query::Deletions(lookups) => {
                let marks: Vec<_> = lookups.iter().map(|lookup| (lookup.room, lookup.mark)).collect();
                let logs = self.store.log_counts(&marks).await;
                if let Err(error) = &logs {
                    tracing::debug!(%error, "can't read which messages are deleted: trying again");
                }
                Answer::Deletions(lookups, logs.ok())
            }
        }
    }

    async fn rooms_of(&self, user: UserId) -> Result<LoadedRooms, StoreError> {
        let store = &*self.store;
        let listing = joined_rooms(store, user, |_| true).await?;
        let (ephemeral, durable): (Vec<_>, Vec<_>) =
            listing.items.into_iter().partition(|item| item.room.durability == Durability::Ephemeral);
        let (mut rooms, mut mentions) = (Vec::new(), Vec::new());
        if !durable.is_empty() {
            let ids: Vec<RoomId> = durable.iter().map(|item| item.room.room).collect();
            let stored = store.read_marks(user, &ids).await?.into_iter().zip(&durable);
            let marks: Vec<_> =
                stored.map(|(mark, item)| (item.room.room, mark.max(item.unread_after()))).collect();
            for (&room, (mark, log)) in ids.iter().zip(marks::count_unread(store, user, &marks).await?) {
                rooms.push(LoadedRoom { room, mark, log, is_ephemeral: false });
            }
            mentions = marks::mentions_in_rooms(store, user, &ids).await?;
        }
        rooms.extend(self.ask_owners(user, ephemeral).await);
        Ok(LoadedRooms { rooms, are_all: listing.next.is_none(), mentions })
    }

    /// Asks all owners at the same time. A room whose owner does not answer is new to the user until something happens in it.
    async fn ask_owners(&self, user: UserId, ephemeral: Vec<UserRoom>) -> Vec<LoadedRoom> {
        let ask = |item: UserRoom| {
            (
                item.room.room,
                self.owners.get().map(|ask| tokio::spawn(timeout(OWNER_TIMEOUT, ask(user, item)))),
            )
        };
        let asked: Vec<_> = ephemeral.into_iter().map(ask).collect();
        let mut rooms = Vec::with_capacity(asked.len());
        for (room, answer) in asked {
            let position = match answer {
                Some(answer) => answer.await.ok().and_then(Result::ok).flatten(),
                None => None,
            };
            let ReadPosition { head, read: mark, .. } = position.unwrap_or_default();
            let log = LogCounts { head, ..LogCounts::default() };
            rooms.push(LoadedRoom { room, mark, log, is_ephemeral: true });
        }
        rooms
    }
}
