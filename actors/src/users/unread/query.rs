//! All that the state asks for, and where the answers come from. The state knows neither the store nor the owners of rooms.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::{
    FutureExt, Stream, StreamExt,
    future::{BoxFuture, join_all},
    stream::{self, FuturesUnordered},
};
use protocol::{RoomId, Seq, UserId, entry::Durability};
use store::{
    StoreError,
    rules::read_marks::{
        exclusions::{Authorship, Exclusions, UnreadPart},
        log_summary::RecentMentions,
        unread::DeletedMessages,
    },
    traits::{
        log::LogCounts,
        marks::{self, MAX_MENTIONS},
        members::{MemberState, Mention},
        paging::{Pager, joined_rooms},
    },
};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{
    latest_frame::NewEntries,
    owners::{Owners, Wanted},
    summaries::{FRESH, MAX_ROOMS},
};
use crate::{
    environment::Clock,
    messages::{LatestEntries, LatestRequest, ReadPosition},
    room_counts::RoomCounts,
    room_summary::{Counts, Request, Summary},
};

/// How long the owner of an ephemeral room may take to answer.
const OWNER_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause before a failure is answered, because the state repeats the query at once.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// How long the results of one query wait for each other, so that a session gets them in one frame.
const TOGETHER: Duration = Duration::from_millis(500);
/// Rooms of one query whose excluded messages are read at the same time.
const EXCLUSION_LOOKUPS_AT_ONCE: usize = 8;
/// Users in one request for entries: some 85 KB.
const MAX_USERS: usize = 5_000;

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
    /// What belongs to one user. `number` tells this query from earlier ones, and `rooms` are those for [`Scope::Marks`].
    User { user: UserId, number: u64, scope: Scope, rooms: Vec<RoomId> },
    /// The summaries of rooms.
    Rooms(Vec<Lookup>),
    /// The new entries of rooms, for members who don't have them open.
    Latest(Vec<LatestRequest>),
    /// The messages that don't count for a member.
    Excluded(Vec<ExclusionLookup>),
}

/// A request for the messages that a member's exclusions take out of a count.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ExclusionLookup {
    pub(super) user: UserId,
    pub(super) exclusions: Arc<Exclusions>,
    pub(super) part: UnreadPart,
    /// The counts up to the end of `part`.
    pub(super) head: RoomCounts,
}

/// The result of a [`Query`], or a part of it. It is `None` after a failure.
pub(super) enum Answer {
    User { user: UserId, number: u64, loaded: Option<LoadedUser> },
    Rooms(Vec<(Lookup, Option<Counted>)>),
    Latest(Vec<(LatestRequest, Option<NewEntries>)>),
    Excluded(Vec<(ExclusionLookup, Option<DeletedMessages>)>),
}

/// What is read of a user. Each includes the earlier ones, and costs more reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    Marks,
    Memberships,
    Exclusions,
    Mentions,
}

/// What the store has of a user.
#[derive(Default)]
pub(super) struct LoadedUser {
    /// Each with the user's read mark, and its durability if that was read, too.
    pub(super) rooms: Vec<(RoomId, Seq, Option<Durability>)>,
    pub(super) mentions: Vec<(RoomId, Mention)>,
    /// Each with the entry that has invited the user.
    pub(super) invitations: Vec<(RoomId, Seq)>,
    pub(super) exclusions: Option<Exclusions>,
}

/// A request for the counts of a room after a read mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Lookup {
    pub(super) room: RoomId,
    pub(super) mark: Seq,
    /// Whether `mark` comes from the announcement of a join, so the store may have a later one.
    pub(super) checks_join: bool,
    pub(super) purpose: Purpose,
    /// The number of the event with which this node began to watch the room, its head, and its durability, as the state knew them.
    pub(super) watched_since: u64,
    pub(super) head: Seq,
    pub(super) durability: Option<Durability>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// The count of this member.
    Member(UserId),
    /// The deletions that an update has not named.
    Deletions,
    /// All that updates before this time would have said.
    Loss(Instant),
}

/// What a [`Lookup`] has found.
#[derive(Debug)]
pub(super) enum Counted {
    Deleted,
    Ephemeral(ReadPosition),
    /// From this mark on. It is later than that of the lookup if the member has written or read since.
    Durable(Seq, Box<LogCounts>, RecentMentions),
}

/// Who answers queries.
pub(super) struct Sources {
    pub(super) owners: Owners,
    pub(super) rooms: OnceLock<Box<dyn RoomLookups>>,
    pub(super) authorship: Authorship,
    pub(super) clock: Arc<dyn Clock>,
}

impl Sources {
    /// Calls `tell` with the answer, or with its parts as they come.
    pub(super) async fn answer(&self, query: Query, tell: impl Fn(Answer) + Send + Sync) {
        match query {
            Query::User { user, number, scope, rooms } => {
                let loaded = self.load(user, scope, rooms).await;
                if let Err(error) = &loaded {
                    tracing::warn!(%error, "can't read a user's rooms: trying again");
                    sleep(RETRY_PAUSE).await;
                }
                tell(Answer::User { user, number, loaded: loaded.ok() });
            }
            Query::Rooms(lookups) => {
                let mut shared: BTreeMap<Wanted, Vec<Lookup>> = BTreeMap::new();
                let (count, now) = (lookups.len(), Instant::now());
                lookups
                    .into_iter()
                    .for_each(|lookup| shared.entry(lookup.wanted(now)).or_default().push(lookup));
                let (wanted, lookups): (Vec<_>, Vec<_>) = shared.into_iter().unzip();
                let found = self.owners.get(&wanted).flat_map(|(place, summary)| {
                    stream::iter(Vec::from_iter(
                        lookups[place].iter().map(|lookup| self.complete(*lookup, summary.clone()).boxed()),
                    ))
                });
                in_parts(found.buffer_unordered(count).boxed(), |part| tell(Answer::Rooms(part))).await;
            }
            Query::Latest(requests) => {
                let found =
                    FuturesUnordered::from_iter(requests.into_iter().map(|request| self.latest(request)));
                in_parts(found, |part| tell(Answer::Latest(part))).await;
            }
            Query::Excluded(requests) => {
                let found = stream::iter(Vec::from_iter(
                    requests.into_iter().map(|request| self.find_excluded(request).boxed()),
                ));
                in_parts(found.buffer_unordered(EXCLUSION_LOOKUPS_AT_ONCE), |part| {
                    tell(Answer::Excluded(part))
                })
                .await;
            }
        }
    }

    async fn load(&self, user: UserId, scope: Scope, known: Vec<RoomId>) -> Result<LoadedUser, StoreError> {
        let (store, mut loaded) = (&*self.owners.store, LoadedUser::default());
        if scope == Scope::Marks {
            loaded.rooms.extend(known.into_iter().map(|room| (room, 0, None)));
        } else if self.owners.summaries.keeps_counts {
            let mut pager = Pager::default();
            while pager.has_more() {
                let page = pager.advance(store.memberships_of(user, pager.cursor(), MAX_ROOMS).await?);
                let invited = page.iter().filter(|(_, member)| member.state == MemberState::Invited);
                loaded.invitations.extend(invited.map(|(room, member)| (*room, member.changed_seq)));
                let joined = page.into_iter().filter(|(_, member)| member.is_joined());
                loaded.rooms.extend(joined.map(|(room, member)| (room, member.joined_seq, None)));
            }
        } else {
            // With a database in this process, the records of the rooms come in the same read.
            let rooms = joined_rooms(store, user, |_| true).await?.into_iter();
            loaded
                .rooms
                .extend(rooms.map(|mine| (mine.room.room, mine.unread_after(), Some(mine.room.durability))));
        }
        if scope >= Scope::Exclusions {
            loaded.exclusions = Some(Exclusions::load(store, user, self.clock.now()).await?);
        }
        if loaded.rooms.is_empty() {
            return Ok(loaded);
        }
        let ids = Vec::from_iter(loaded.rooms.iter().map(|(room, ..)| *room));
        for ((_, mark, _), stored) in loaded.rooms.iter_mut().zip(store.read_marks(user, &ids).await?) {
            *mark = stored.max(*mark);
        }
        if scope == Scope::Mentions {
            loaded.mentions = store.mentions(user).await?;
        }
        if loaded.mentions.len() >= MAX_MENTIONS {
            // Further ones take a read for each room, which only the unread rooms are worth.
            let wanted = loaded
                .rooms
                .iter()
                .map(|(room, mark, _)| (Request { mark: Some(*mark), ..Request::of(*room) }, true));
            let summaries = self.owners.get_all(&Vec::from_iter(wanted)).await?;
            let unread = ids.into_iter().zip(summaries).filter(|(_, summary)| summary.counts.has_unread());
            loaded.mentions =
                marks::mentions_in_rooms(store, user, &Vec::from_iter(unread.map(|(room, _)| room))).await?;
        }
        Ok(loaded)
    }

    async fn complete(
        &self,
        lookup: Lookup,
        summary: Result<Summary, StoreError>,
    ) -> (Lookup, Option<Counted>) {
        let failed =
            |error: &StoreError| tracing::debug!(%error, "can't count unread messages: trying again");
        let counted = match (summary.inspect_err(failed).map(|summary| summary.counts), lookup.purpose) {
            (Ok(Counts::Durable(log, mentions)), Purpose::Member(user))
                if lookup.may_be_outdated(&log) || log.authors.iter().any(|it| it.user == user) =>
            {
                let counted = Box::pin(self.after_stored_mark(user, lookup.room, lookup.mark, *log)).await;
                let counted = counted.inspect_err(failed);
                counted.ok().map(|(mark, log)| Counted::Durable(mark, Box::new(log), mentions))
            }
            (Ok(Counts::Durable(log, mentions)), _) => Some(Counted::Durable(lookup.mark, log, mentions)),
            (Ok(Counts::Ephemeral), Purpose::Member(user)) => {
                self.ephemeral_position(user, lookup.room).await.map(Counted::Ephemeral)
            }
            (Ok(Counts::Deleted), _) => Some(Counted::Deleted),
            (Ok(Counts::Ephemeral | Counts::Unknown) | Err(_), _) => None,
        };
        if counted.is_none() {
            sleep(RETRY_PAUSE).await;
        }
        (lookup, counted)
    }

    /// The user's stored mark with the counts after it, or `counted_from` and `log` if the stored one is not later.
    ///
    /// A room whose owner has crashed lacks the read marks of its last authors until it is used again. So the user's is stored here,
    /// before anybody sees it.
    pub(super) async fn after_stored_mark(
        &self,
        user: UserId,
        room: RoomId,
        counted_from: Seq,
        log: LogCounts,
    ) -> Result<(Seq, LogCounts), StoreError> {
        let store = &self.owners.store;
        let mark =
            match log.authors.iter().filter(|author| author.user == user).map(|author| author.seq).max() {
                Some(written) => store.put_read_mark(user, room, written).await?,
                None => store.read_marks(user, &[room]).await?.pop().unwrap_or(0),
            };
        if mark <= counted_from {
            return Ok((counted_from, log));
        }
        let wanted = (Request { mark: Some(mark), ..Request::of(room) }, true);
        match self.owners.get_all(&[wanted]).await?.pop().map(|summary| summary.counts) {
            Some(Counts::Durable(log, _)) => Ok((mark, *log)),
            _ => Err(StoreError::Unavailable("the room was deleted meanwhile".to_owned())),
        }
    }

    async fn find_excluded(&self, request: ExclusionLookup) -> (ExclusionLookup, Option<DeletedMessages>) {
        let excluded =
            self.authorship.excluded(&*self.owners.store, &request.exclusions, &request.part).await;
        if let Err(error) = &excluded {
            tracing::debug!(%error, "can't read which messages don't count: trying again");
            sleep(RETRY_PAUSE).await;
        }
        (request, excluded.ok())
    }

    async fn ephemeral_position(&self, user: UserId, room: RoomId) -> Option<ReadPosition> {
        timeout(OWNER_TIMEOUT, self.rooms.get()?.ephemeral_position(user, room)).await.ok()?
    }

    async fn latest(&self, request: LatestRequest) -> (LatestRequest, Option<NewEntries>) {
        let Some(rooms) = self.rooms.get() else { return (request, None) };
        let parts = request.users.chunks(MAX_USERS);
        let ask = |users: &[UserId]| rooms.latest(LatestRequest { users: users.to_vec(), ..request });
        let (answers, mut found) = (join_all(Vec::from_iter(parts.clone().map(ask))).await, None);
        for (users, answer) in parts.zip(answers) {
            let Some(LatestEntries { entries, firsts, has_previews }) = answer else { continue };
            let new: &mut NewEntries = found.get_or_insert_default();
            (new.entries, new.has_previews) = (entries, has_previews);
            new.firsts.extend(users.iter().zip(firsts).filter_map(|(user, first)| Some((*user, first?))));
        }
        (request, found)
    }
}

impl Lookup {
    /// Whether a removal may have followed the join. A log with only messages after it has none, which saves a read.
    fn may_be_outdated(self, log: &LogCounts) -> bool {
        let has_only_messages = self.mark + log.total.since(log.read).messages == log.head;
        self.checks_join && (!has_only_messages || log.head < self.head)
    }

    fn wanted(self, now: Instant) -> Wanted {
        let max_age = if let Purpose::Loss(at) = self.purpose { Some(now - at + FRESH) } else { None };
        let request = Request { mark: Some(self.mark), max_age, ..Request::of(self.room) };
        (request, self.durability == Some(Durability::Durable))
    }
}

/// Passes results on: all at once if they are quick, and otherwise those of each [`TOGETHER`].
async fn in_parts<T>(mut results: impl Stream<Item = T> + Unpin, tell: impl Fn(Vec<T>)) {
    let mut has_ended = false;
    while !has_ended {
        let (mut part, deadline) = (Vec::new(), Instant::now() + TOGETHER);
        while !has_ended && let Ok(next) = timeout_at(deadline, results.next()).await {
            has_ended = next.is_none();
            part.extend(next);
        }
        if !part.is_empty() {
            tell(part);
        }
    }
}
