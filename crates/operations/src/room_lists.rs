//! Lists of rooms. [`recent`] orders a user's rooms by their activity, and [`members`] lists the people in one.

pub mod members;
pub mod recent;

use std::sync::Arc;

use actors::{
    Clock, Rooms,
    rooms::{ListedRoom, direct_room},
};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, UserId, entry::Visibility};
use store::{
    Listing, Store,
    rules::programs::bots::is_bot,
    traits::{
        accounts::UserRecord,
        members::{MemberState, RoomRecord, UserRoom},
    },
};

use crate::{error::Error, principal::SignedIn, room_access::RoomAccess};

/// Most people of a room, and the members among whom they are looked for.
const MAX_PEOPLE: usize = 4;
const READ_MEMBERS: usize = 20;

/// Rooms that are read at the same time.
const CONCURRENT: usize = 8;

/// Lists rooms and their members.
pub struct RoomLists {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
}

impl RoomLists {
    /// The rooms that the caller is a member of or invited to.
    pub async fn own(
        &self,
        caller: SignedIn,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<ListedRoom>, Error> {
        Ok(match caller.rights.only_room() {
            Some(room) => {
                Listing { items: Vec::from_iter(self.own_room(room, caller.user).await?), next: None }
            }
            None => self.rooms.list(caller.user, cursor, limit).await?,
        })
    }

    /// The room, if it is in the user's list.
    async fn own_room(&self, room: RoomId, user: UserId) -> Result<Option<ListedRoom>, Error> {
        let Some((room, member)) = self.store.room(room).await?.zip(self.store.member(room, user).await?)
        else {
            return Ok(None);
        };
        if room.deleted || !matches!(member.state, MemberState::Joined | MemberState::Invited) {
            return Ok(None);
        }
        Ok(Some(self.rooms.describe(UserRoom { room, member }).await?))
    }

    /// One room as that list would show it.
    pub async fn describe(&self, RoomAccess { room, member }: RoomAccess) -> Result<ListedRoom, Error> {
        Ok(self.rooms.describe(UserRoom { room, member }).await?)
    }

    /// The public rooms whose names have this text.
    pub async fn public(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, Error> {
        Ok(self.store.search_rooms(text, cursor, limit).await?)
    }

    /// Who has invited a user to a room, while the user has not joined it.
    pub async fn inviter(&self, invited: &UserRoom) -> Result<Option<UserRecord>, Error> {
        let UserRoom { room, member } = invited;
        if member.state != MemberState::Invited {
            return Ok(None);
        }
        let rows = self
            .store
            .rows_after(room.room, member.changed_seq.saturating_sub(1), member.changed_seq, 1)
            .await?;
        let Some(invitation) = rows.first() else { return Ok(None) };
        Ok(self.store.user(invitation.from).await?)
    }

    /// A few other people in each of these rooms that the user has joined.
    pub async fn some_members(
        &self,
        user: UserId,
        rooms: &[RoomId],
    ) -> Result<Vec<(RoomId, Vec<UserId>)>, Error> {
        let rooms = self.store.rooms(rooms).await?.into_iter().filter(|room| !room.deleted);
        let reads: Vec<_> = rooms.map(|room| self.some_members_of(user, room.room)).collect();
        let found: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        Ok(found.into_iter().flatten().collect())
    }

    async fn some_members_of(
        &self,
        user: UserId,
        room: RoomId,
    ) -> Result<Option<(RoomId, Vec<UserId>)>, Error> {
        if !self.store.member(room, user).await?.is_some_and(|member| member.is_joined()) {
            return Ok(None);
        }
        let members = self.store.members(room, Some(MemberState::Joined), None, READ_MEMBERS).await?.items;
        let others =
            members.iter().map(|member| member.user).filter(|other| *other != user && !is_bot(*other));
        Ok(Some((room, others.take(MAX_PEOPLE).collect())))
    }
}

/// The people after whom a room is named. A room for notes to oneself is named after its only member.
pub fn others(listed: &ListedRoom) -> impl Iterator<Item = UserId> {
    let UserRoom { room, member } = &listed.mine;
    let is_own = room.visibility == Visibility::Direct && room.room == direct_room(member.user, member.user);
    listed.people.iter().copied().filter(move |other| is_own || *other != member.user)
}
