//! Users block each other.

use actors::rooms::{RoomCommand, direct_room};
use actors::session::OwnChange;
use protocol::{ErrorCode, UserId};
use store::{
    rules::programs::{backends::BackendId, bots::owner_of},
    traits::accounts::{MAX_BLOCKS, UserRecord},
};

use crate::{error::Error, notices::NOTICES_BOT, people::People, principal::SignedIn};

impl People {
    /// The users whom `user` has blocked.
    pub async fn blocked_by(&self, user: UserId) -> Result<Vec<UserRecord>, Error> {
        Ok(self.store.users(&self.store.blocked_by(user).await?).await?)
    }

    /// Blocks a user whom the caller knows.
    pub async fn block(&self, caller: SignedIn, other: UserId) -> Result<(), Error> {
        if other == caller.user {
            return Err(Error::new(ErrorCode::Invalid, "you can't block yourself"));
        }
        if other == NOTICES_BOT {
            return Err(Error::new(ErrorCode::Invalid, "the server's notices can't be blocked"));
        }
        self.known_user(caller, other).await?;
        let blocked = self.store.blocked_by(caller.user).await?;
        if blocked.len() >= MAX_BLOCKS && !blocked.contains(&other) {
            return Err(Error::new(ErrorCode::TooMany, format!("you can block at most {MAX_BLOCKS} users")));
        }
        self.store.block(caller.user, other).await?;
        self.users.blocked(caller.user);
        self.users.own_state_changed(caller.user, OwnChange::Blocks);
        self.in_direct_room(caller.user, other, RoomCommand::Block).await?;
        self.backend_events.tell_backend_of_block(caller.user, other, true).await?;
        Ok(())
    }

    /// Lifts a block.
    pub async fn unblock(&self, user: UserId, other: UserId) -> Result<(), Error> {
        // First, because a repeat after a failure would find no block.
        if BackendId::of_user(user).is_some() && self.blocks(user, other).await? {
            self.backend_events.tell_backend_of_block(user, other, false).await?;
        }
        self.store.unblock(user, other).await?;
        self.users.own_state_changed(user, OwnChange::Blocks);
        self.in_direct_room(user, other, RoomCommand::Unblock).await?;
        Ok(())
    }

    /// Whether `user` has blocked `other`.
    pub(crate) async fn blocks(&self, user: UserId, other: UserId) -> Result<bool, Error> {
        Ok(self.store.blocked_by(user).await?.contains(&other))
    }

    /// Refuses `caller` if `user` has blocked them, or the owner of a calling bot.
    pub(crate) async fn require_not_blocked(&self, user: UserId, caller: UserId) -> Result<(), Error> {
        let (blocked, owner) = tokio::try_join!(self.store.blocked_by(user), owner_of(&*self.store, caller))?;
        let is_blocked = blocked.iter().any(|one| *one == caller || Some(*one) == owner);
        if is_blocked { Err(Error::new(ErrorCode::Blocked, "this user has blocked you")) } else { Ok(()) }
    }

    /// Runs a command in the direct room of the two users, if there is one.
    async fn in_direct_room(&self, user: UserId, other: UserId, command: RoomCommand) -> Result<(), Error> {
        let room = direct_room(user, other);
        if self.store.room(room).await?.is_some_and(|room| !room.deleted) {
            self.rooms.command(room, user, command).await?;
        }
        Ok(())
    }
}
