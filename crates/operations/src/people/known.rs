//! Restricted users: guests, and the users of backends. They know only their own rooms, and the people who are or were in them.

use std::collections::BTreeSet;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, RoomId, UserId};
use store::{
    rules::programs::backends::BackendId,
    traits::{
        accounts::UserRecord,
        members::MemberState,
        paging::{first_joined_rooms, joined_rooms},
    },
};

use crate::{error::Error, people::People, principal::SignedIn};

/// Rooms of the caller that are read at first. They usually decide.
const OWN_ROOMS: usize = 1_000;
/// Rooms of another user that are read. Beyond them, the caller's rooms are asked for that user.
const THEIR_ROOMS: usize = 200;
/// Users who are looked up at the same time.
const CONCURRENT: usize = 8;

/// The rooms that a user has joined.
struct OwnRooms {
    user: UserId,
    some: BTreeSet<RoomId>,
    are_all: bool,
}

impl People {
    /// Refuses a restricted user a room that they are not in, as if it did not exist. Those who are invited or banned pass.
    pub async fn require_own_room(
        &self,
        user: UserId,
        room: RoomId,
        may_have_left: bool,
    ) -> Result<(), Error> {
        match self.store.member(room, user).await?.map(|member| member.state) {
            None => Err(Error::new(ErrorCode::NotFound, "no such room")),
            Some(MemberState::Left | MemberState::Kicked) if !may_have_left => {
                Err(Error::new(ErrorCode::NotAMember, "you are not a member of this room"))
            }
            Some(_) => Ok(()),
        }
    }

    /// Those of these users whose profiles the caller may see. The users of backends are known only in their rooms, and to administrators.
    pub async fn known_among(&self, caller: SignedIn, users: Vec<UserId>) -> Result<Vec<UserId>, Error> {
        let is_restricted = caller.rights.is_restricted();
        let is_open =
            |user: UserId| user == caller.user || (!is_restricted && BackendId::of_user(user).is_none());
        if users.iter().copied().all(is_open)
            || (!is_restricted && self.server_rights.admin_role(caller.into()).await?.is_some())
        {
            return Ok(users);
        }
        let joined = first_joined_rooms(&*self.store, caller.user, OWN_ROOMS, |_| true).await?;
        let some = joined.items.iter().map(|one| one.room.room).collect();
        let own = &OwnRooms { user: caller.user, some, are_all: joined.next.is_none() };
        let known = stream::iter(users)
            .map(|user| async move { Ok((is_open(user) || self.has_met(own, user).await?).then_some(user)) });
        known.buffered(CONCURRENT).try_filter_map(async |user| Ok(user)).try_collect().await
    }

    /// The account of a user whom the caller may see, or `not_found`.
    pub async fn known_user(&self, caller: SignedIn, user: UserId) -> Result<UserRecord, Error> {
        let known = self.known_among(caller, vec![user]).await?.pop();
        self.directory
            .existing_user(known.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such user"))?)
            .await
    }

    async fn has_met(&self, own: &OwnRooms, other: UserId) -> Result<bool, Error> {
        let theirs = self.store.rooms_ever_of(other, None, THEIR_ROOMS).await?;
        if theirs.items.iter().any(|room| own.some.contains(room)) {
            return Ok(true);
        }
        // One of the two may be in very many rooms, such as an agent who answers all customers.
        for room in own.some.iter().filter(|_| theirs.next.is_some()) {
            if self.store.member(*room, other).await?.is_some() {
                return Ok(true);
            }
        }
        for room in theirs.items.iter().filter(|_| !own.are_all) {
            if self.store.member(*room, own.user).await?.is_some_and(|member| member.is_joined()) {
                return Ok(true);
            }
        }
        if !own.are_all && theirs.next.is_some() {
            for one in joined_rooms(&*self.store, own.user, |one| !own.some.contains(&one.room.room)).await? {
                if self.store.member(one.room.room, other).await?.is_some() {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }
}
