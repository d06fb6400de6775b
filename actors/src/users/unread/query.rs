//! All that the state asks for, and where the answers come from. The state knows neither the store nor the owners of rooms.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::future::{BoxFuture, join_all};
use protocol::{RoomId, Seq, UserId, entry::Durability};
use store::{
    Store, StoreError,
    traits::{
        log::LogCounts,
        marks,
        members::MemberRecord,
        paging::{Pager, joined_rooms},
    },
};
use tokio::time::{sleep, timeout};

use super::{
    EVERYBODY,
    cache::Counted,
    owners::{MAX_ROOMS, Owners},
};
use crate::messages::{LatestEntries, LatestRequest, ReadPosition};

/// How long the owner of an ephemeral room may take to answer. The user's other rooms wait for it.
const OWNER_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause before a failed [`Query::Marks`] is answered, because the state repeats it at once.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Asks the actors of rooms for what the store does not have, or would cost more. `None` if there is no answer.
pub(crate) trait RoomLookups: Send + Sync {
    /// The head of an ephemeral room, and how far a member has read.
    fn ephemeral_position(&self, user: UserId, room: RoomId) -> BoxFuture<'static, Option<ReadPosition>>;

    /// The new entries of a room. Has a deadline.
    fn latest(&self, request: LatestRequest) -> BoxFuture<'static, Option<LatestEntries>>;
}

/// What the state needs to know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Query {
    /// The rooms of a user, with heads, read marks and mentions. `number` tells this query from earlier ones.
    Rooms { user: UserId, number: u64 },
    /// The counts of rooms from these read marks on.
    Marks(Vec<MarkLookup>),
    /// The deleted messages of these rooms.
    Deletions(Vec<DeletionLookup>),
    /// The read marks of a user in these durable rooms.
    ReadMarks(UserId, Vec<RoomId>),
    /// The new entries of rooms, for members who don't have them open.
    Latest(Vec<LatestRequest>),
}

/// A [`Query`] with its result, which is `None` if the store has failed. Each lookup has one [`LogCounts`].
pub(super) enum Answer {
    Rooms { user: UserId, number: u64, loaded: Option<LoadedRooms> },
    Marks(Vec<MarkLookup>, Option<Vec<LogCounts>>),
    Deletions(Vec<DeletionLookup>, Option<Vec<LogCounts>>),
    ReadMarks(UserId, Option<Vec<(RoomId, Seq)>>),
    Latest(Vec<(LatestRequest, Option<LatestEntries>)>),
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

/// Rooms of a user by what is still to be done for them.
#[derive(Default)]
struct SortedRooms {
    counted: Vec<LoadedRoom>,
    /// Durable ones that the store has to count, with the marks.
    uncounted: Vec<(RoomId, Seq)>,
    ephemeral: Vec<RoomId>,
}

/// The rooms among these that the user has joined, each with the sequence number of the join.
fn joins_in(memberships: &[(RoomId, MemberRecord)]) -> Vec<(RoomId, Seq)> {
    let joined = memberships.iter().filter(|(_, member)| member.is_joined());
    joined.map(|(room, member)| (*room, member.joined_seq)).collect()
}

/// Who answers queries.
pub(super) struct Sources {
    store: Arc<dyn Store>,
    pub(super) owners: Owners,
    pub(super) rooms: OnceLock<Box<dyn RoomLookups>>,
}

impl Sources {
    pub(super) fn new(store: Arc<dyn Store>, owners: Owners) -> Self {
        Self { store, owners, rooms: OnceLock::new() }
    }

    pub(super) async fn answer(&self, query: Query) -> Answer {
        match query {
            Query::Rooms { user, number } => {
                let loaded = self.rooms_of(user).await.inspect_err(|error| {
                    tracing::warn!(%error, "can't read a user's rooms: trying again");
                });
                Answer::Rooms { user, number, loaded: loaded.ok() }
            }
            Query::Marks(lookups) => {
                let marks: Vec<_> = lookups.iter().map(|lookup| (lookup.room, lookup.mark)).collect();
                let logs = self.log_counts(&marks).await;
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
            Query::ReadMarks(user, rooms) => {
                let marks = self.store.read_marks(user, &rooms).await;
                if let Err(error) = &marks {
                    tracing::debug!(%error, "can't read a user's read marks: trying again");
                }
                Answer::ReadMarks(user, marks.ok().map(|marks| rooms.into_iter().zip(marks).collect()))
            }
            Query::Latest(requests) => {
                let ask = async |request: LatestRequest| match self.rooms.get() {
                    Some(rooms) => (request.clone(), rooms.latest(request).await),
                    None => (request, None),
                };
                Answer::Latest(join_all(requests.into_iter().map(ask).collect::<Vec<_>>()).await)
            }
        }
    }

    /// How far the user has read those of these rooms that they have joined. Ignore the result for ephemeral and deleted rooms.
    pub(super) async fn positions(
        &self,
        user: UserId,
        memberships: &[(RoomId, MemberRecord)],
    ) -> Result<HashMap<RoomId, ReadPosition>, StoreError> {
        let (store, marks) = (&*self.store, self.marks(user, joins_in(memberships)).await?);
        let by_owners = self.counted_by_owners(user, &marks).await?;
        let uncounted: Vec<_> = marks.iter().copied().filter(|mark| !by_owners.contains_key(mark)).collect();
        let mut logs: Vec<_> = by_owners.into_iter().collect();
        if !uncounted.is_empty() {
            let counted = uncounted.iter().zip(marks::count_unread(store, user, &uncounted).await?);
            logs.extend(counted.map(|((room, _), (mark, log))| ((*room, mark), log)));
        }
        let unread = logs.iter().filter(|(_, log)| log.unread().messages > 0).map(|((room, _), _)| *room);
        let unread: Vec<RoomId> = unread.collect();
        let mentions = if unread.is_empty() {
            Vec::new()
        } else {
            marks::mentions_in_rooms(store, user, &unread).await?
        };
        let position = |((room, mark), log): ((RoomId, Seq), LogCounts)| {
            let by_name = mentions.iter().filter(|(other, _)| *other == room).map(|(_, seq)| *seq);
            (room, ReadPosition::counted(mark, &log, by_name))
        };
        Ok(logs.into_iter().map(position).collect())
    }

    /// As [`store::RoomLog::log_counts`]. Equal marks are counted once, and by the owners of their rooms if possible.
    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError> {
        let distinct = Vec::from_iter(marks.iter().copied().collect::<BTreeSet<_>>());
        let mut logs = self.counted_by_owners(EVERYBODY, &distinct).await?;
        let uncounted: Vec<_> = distinct.into_iter().filter(|mark| !logs.contains_key(mark)).collect();
        if !uncounted.is_empty() {
            logs.extend(uncounted.iter().copied().zip(self.store.log_counts(&uncounted).await?));
        }
        Ok(marks.iter().map(|mark| logs.get(mark).cloned().unwrap_or_default()).collect())
    }

    /// The counts of those rooms whose owners know them. Deleted and ephemeral rooms have nothing to count.
    async fn counted_by_owners(
        &self,
        user: UserId,
        marks: &[(RoomId, Seq)],
    ) -> Result<HashMap<(RoomId, Seq), LogCounts>, StoreError> {
        let mut logs = HashMap::new();
        for marks in marks.chunks(MAX_ROOMS).filter(|_| self.owners.summaries.is_enabled()) {
            for (mark, counted) in marks.iter().zip(self.owners.count(user, marks).await?) {
                match counted {
                    Counted::Durable(log) => _ = logs.insert(*mark, log),
                    Counted::Deleted | Counted::Ephemeral => _ = logs.insert(*mark, LogCounts::default()),
                    Counted::Unknown | Counted::Pending => {}
                }
            }
        }
        Ok(logs)
    }

    async fn rooms_of(&self, user: UserId) -> Result<LoadedRooms, StoreError> {
        let store = &*self.store;
        let SortedRooms { counted: mut rooms, uncounted, ephemeral } =
            match self.owners.summaries.is_enabled() {
                true => self.sort_by_owners(user).await?,
                false => self.sort_by_store(user).await?,
            };
        if !uncounted.is_empty() {
            for (&(room, _), (mark, log)) in
                uncounted.iter().zip(marks::count_unread(store, user, &uncounted).await?)
            {
                rooms.push(LoadedRoom { room, mark, log, is_ephemeral: false });
            }
        }
        let ids: Vec<RoomId> =
            rooms.iter().filter(|loaded| loaded.log.head > loaded.mark).map(|loaded| loaded.room).collect();
        let mentions =
            if rooms.is_empty() { Vec::new() } else { marks::mentions_in_rooms(store, user, &ids).await? };
        for part in ephemeral.chunks(MAX_ROOMS) {
            rooms.extend(self.ask_owners(user, part).await);
        }
        Ok(LoadedRooms { rooms, mentions })
    }

    async fn sort_by_store(&self, user: UserId) -> Result<SortedRooms, StoreError> {
        let rooms = joined_rooms(&*self.store, user, |_| true).await?;
        let (ephemeral, durable): (Vec<_>, Vec<_>) =
            rooms.into_iter().partition(|item| item.room.durability == Durability::Ephemeral);
        let joins = durable.iter().map(|item| (item.room.room, item.unread_after())).collect();
        Ok(SortedRooms {
            counted: Vec::new(),
            uncounted: self.marks(user, joins).await?,
            ephemeral: ephemeral.iter().map(|item| item.room.room).collect(),
        })
    }

    /// Reads only what belongs to the user, unless the owner of a room does not say what it is.
    async fn sort_by_owners(&self, user: UserId) -> Result<SortedRooms, StoreError> {
        let (mut sorted, mut pager) = (SortedRooms::default(), Pager::default());
        while pager.has_more() {
            let page = pager.advance(self.store.memberships_of(user, pager.cursor(), MAX_ROOMS).await?);
            let marks = self.marks(user, joins_in(&page)).await?;
            let mut unknown = Vec::new();
            for (&(room, mark), counted) in marks.iter().zip(self.owners.count(user, &marks).await?) {
                match counted {
                    Counted::Durable(log) => {
                        sorted.counted.push(LoadedRoom { room, mark, log, is_ephemeral: false })
                    }
                    Counted::Ephemeral => sorted.ephemeral.push(room),
                    Counted::Deleted => {}
                    Counted::Unknown | Counted::Pending => unknown.push((room, mark)),
                }
            }
            self.sort_by_records(unknown, &mut sorted).await?;
        }
        Ok(sorted)
    }

    async fn sort_by_records(
        &self,
        marks: Vec<(RoomId, Seq)>,
        sorted: &mut SortedRooms,
    ) -> Result<(), StoreError> {
        if marks.is_empty() {
            return Ok(());
        }
        let ids: Vec<RoomId> = marks.iter().map(|(room, _)| *room).collect();
        for record in self.store.rooms(&ids).await?.into_iter().filter(|record| !record.deleted) {
            match record.durability {
                Durability::Durable => {
                    sorted.uncounted.extend(marks.iter().find(|(room, _)| *room == record.room))
                }
                Durability::Ephemeral => sorted.ephemeral.push(record.room),
            }
        }
        Ok(())
    }

    /// The user's read marks in rooms that they have joined with these entries. Nothing before is unread.
    async fn marks(&self, user: UserId, joins: Vec<(RoomId, Seq)>) -> Result<Vec<(RoomId, Seq)>, StoreError> {
        if joins.is_empty() {
            return Ok(joins);
        }
        let ids: Vec<RoomId> = joins.iter().map(|(room, _)| *room).collect();
        let stored = self.store.read_marks(user, &ids).await?;
        Ok(joins.into_iter().zip(stored).map(|((room, joined), mark)| (room, mark.max(joined))).collect())
    }

    /// Asks all owners at the same time. A room whose owner does not answer is new to the user until something happens in it.
    async fn ask_owners(&self, user: UserId, ephemeral: &[RoomId]) -> Vec<LoadedRoom> {
        let ask = |room: RoomId| {
            let position = self.rooms.get().map(|rooms| rooms.ephemeral_position(user, room));
            (room, position.map(|position| tokio::spawn(timeout(OWNER_TIMEOUT, position))))
        };
        let asked: Vec<_> = ephemeral.iter().copied().map(ask).collect();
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
