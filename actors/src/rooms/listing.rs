//! The list of a user's rooms. Their owners give what is the same for all members, so the store is read for the user's own rows only.

use std::{collections::HashMap, sync::Arc};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, UserId, current::CurrentMessage, entry::Durability};
use store::{
    Listing, StoreError,
    rules::{
        programs::bots::is_bot,
        read_marks::exclusions::Exclusions,
        reading::overview::{RoomOverview, read_people},
    },
    traits::{
        members::{MemberRecord, MemberState, UserRoom},
        paging::{Listed, MAX_EXAMINED},
    },
};

use super::Rooms;
use crate::{
    messages::ReadPosition,
    session::{Refusal, store_is_away},
    users::unread,
};

/// Rooms without an overview that are read from the store at the same time.
const CONCURRENT: usize = 8;
/// Rooms in a page of [`Rooms::survey`].
const SURVEYED: usize = 500;

type Memberships = Listing<(RoomId, MemberRecord)>;

/// A room as one user's list shows it.
#[derive(Debug, Clone, PartialEq)]
pub struct ListedRoom {
    /// The room with the user's membership.
    pub mine: UserRoom,
    /// How far a member has read; `None` for others.
    pub position: Option<ReadPosition>,
    /// The newest message that the room shows and the user may read.
    pub last: Option<CurrentMessage>,
    /// See [`store::rules::reading::overview::people_of`].
    pub people: Vec<UserId>,
}

/// What is known of some rooms of a user.
struct Known {
    /// Whether the overviews may stand in for what the user would read from the store.
    uses_overviews: bool,
    positions: HashMap<RoomId, ReadPosition>,
    overviews: HashMap<RoomId, Arc<RoomOverview>>,
    exclusions: Exclusions,
}

impl Rooms {
    /// A page of at most a few hundred of the rooms that a user has joined or is invited to, by room id.
    ///
    /// # Errors
    /// When the store fails. [`StoreError::Invalid`] for a cursor of another list.
    pub async fn list(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<ListedRoom>, ListError> {
        let (mut items, mut next) = (Vec::new(), cursor.map(str::to_owned));
        // Deleted rooms take none of the places. One more room shows that there is a next page.
        for _ in 0..MAX_EXAMINED.div_ceil(limit + 1) {
            let read = || self.context.environment.store.memberships_of(user, next.as_deref(), limit + 1);
            let part = self.list_part(user, read, overviews_suffice(user)).await?;
            items.extend(part.items);
            next = part.next;
            if items.len() > limit {
                items.truncate(limit);
                next = items.last().map(|listed| listed.mine.cursor());
                break;
            }
            if next.is_none() {
                break;
            }
        }
        Ok(Listing { items, next })
    }

    /// A large page of a user's rooms by id, for choosing among all of them. Pass the chosen ones to [`Self::for_display`].
    ///
    /// # Errors
    /// When the store fails.
    pub async fn survey(&self, user: UserId, cursor: Option<&str>) -> Result<Listing<ListedRoom>, ListError> {
        self.list_part(user, || self.context.environment.store.memberships_of(user, cursor, SURVEYED), true)
            .await
    }

    /// The first page of [`Self::survey`] for a session that hears of all later changes. It takes the counts that this node keeps for
    /// that session, so it reads only the memberships.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn survey_connected(&self, user: UserId) -> Result<Listing<ListedRoom>, ListError> {
        let Some(mut counted) = self.context.unread.list_connected(user, SURVEYED).await? else {
            return self.survey(user, None).await;
        };
        let memberships = self.context.environment.store.memberships_of(user, None, SURVEYED).await?;
        for (room, member) in &memberships.items {
            if !member.is_joined()
                || counted.positions.get(room).is_some_and(|it| it.read < member.joined_seq)
            {
                counted.positions.remove(room);
            }
        }
        self.listed_all(memberships, counted, true).await
    }

    /// As [`Self::survey`], for those of a few rooms that the user has joined or is invited to.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn survey_of(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<ListedRoom>, ListError> {
        Ok(self.list_part(user, || self.memberships_in(user, rooms), true).await?.items)
    }

    /// Removes from surveyed rooms what their user may not read.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn for_display(
        &self,
        user: UserId,
        rooms: Vec<ListedRoom>,
    ) -> Result<Vec<ListedRoom>, Refusal> {
        if overviews_suffice(user) {
            return Ok(rooms);
        }
        stream::iter(rooms).map(|listed| self.describe(listed.mine)).buffered(CONCURRENT).try_collect().await
    }

    async fn memberships_in(&self, user: UserId, rooms: &[RoomId]) -> Result<Memberships, StoreError> {
        let reads: Vec<_> =
            rooms.iter().map(|room| self.context.environment.store.member(*room, user)).collect();
        let members: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        let known = rooms.iter().zip(members).filter_map(|(room, member)| Some((*room, member?)));
        let items =
            known.filter(|(_, member)| matches!(member.state, MemberState::Joined | MemberState::Invited));
        Ok(Listing { items: items.collect(), next: None })
    }

    async fn list_part<F: Future<Output = Result<Memberships, StoreError>>>(
        &self,
        user: UserId,
        read: impl Fn() -> F,
        uses_overviews: bool,
    ) -> Result<Listing<ListedRoom>, ListError> {
        let before = read().await?.items;
        let mut counted = self.context.unread.list(user, &before).await?;
        let memberships = read().await?;
        let before: HashMap<RoomId, MemberRecord> = before.into_iter().collect();
        for (room, _) in memberships.items.iter().filter(|(room, member)| before.get(room) != Some(member)) {
            counted.positions.remove(room);
        }
        self.listed_all(memberships, counted, uses_overviews).await
    }

    /// The memberships have to be read after the overviews, so that nobody gets a message that followed their removal.
    async fn listed_all(
        &self,
        Listing { items: memberships, next }: Memberships,
        unread::Listed { positions, overviews, exclusions }: unread::Listed,
        uses_overviews: bool,
    ) -> Result<Listing<ListedRoom>, ListError> {
        let known = &Known { uses_overviews, positions, overviews, exclusions };
        let rooms = stream::iter(memberships).map(|(room, member)| self.listed(room, member, known));
        let rooms: Vec<_> = rooms.buffered(CONCURRENT).try_collect().await?;
        Ok(Listing { items: rooms.into_iter().flatten().collect(), next })
    }

    /// `None` if the room is deleted.
    async fn listed(
        &self,
        room: RoomId,
        member: MemberRecord,
        known: &Known,
    ) -> Result<Option<ListedRoom>, ListError> {
        let overview = known.overviews.get(&room);
        let record = match overview {
            Some(overview) => Some(overview.rules.record.clone()),
            None => self.context.environment.store.room(room).await?,
        };
        let Some(record) = record.filter(|record| !record.deleted) else { return Ok(None) };
        let is_simple = record.durability == Durability::Durable && known.uses_overviews;
        let (mine, position) = (UserRoom { room: record, member }, known.positions.get(&room).copied());
        let is_blocked = |last: &CurrentMessage| known.exclusions.blocks(last.entry.from);
        Ok(Some(match overview.filter(|overview| !overview.last.as_ref().is_some_and(is_blocked)) {
            Some(overview) if !member.is_joined() || (is_simple && position.is_some()) => ListedRoom {
                mine,
                position,
                last: overview.last_for(&member),
                people: overview.people.clone(),
            },
            Some(_) | None => self.describe(mine).await?,
        }))
    }

    /// Reads a room as the list of this user would show it.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn describe(&self, mine: UserRoom) -> Result<ListedRoom, Refusal> {
        let people = read_people(&*self.context.environment.store, &mine.room).await;
        let people = people.map_err(|error| store_is_away(&error))?;
        if !mine.member.is_joined() {
            return Ok(ListedRoom { mine, position: None, last: None, people });
        }
        let (position, last) = match self.preview(mine.member.user, &mine).await {
            Ok(preview) => preview,
            // Only its owner knows the entries of an ephemeral room. If that can't be reached, they are lost soon.
            Err(_) if mine.room.durability == Durability::Ephemeral => (ReadPosition::default(), None),
            // If the newest message can't be read now, the room is shown without it.
            Err(_) => (self.read_position(mine.member.user, &mine).await?, None),
        };
        Ok(ListedRoom { mine, position: Some(position), last, people })
    }
}

/// What a bot may read depends on its owner, too.
fn overviews_suffice(user: UserId) -> bool {
    !is_bot(user)
}

/// Why a list of rooms can't be read.
#[derive(Debug, thiserror::Error)]
pub enum ListError {
    /// The store failed, or refused the cursor.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// One of the rooms can't be read.
    #[error(transparent)]
    Room(#[from] Refusal),
}
