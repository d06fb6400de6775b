//! Removes the names of erased users from the names of group conversations.

use std::time::Duration;

use actors::rooms::is_group;
use protocol::{ErrorCode, RoomId, Seq, UserId};
use store::{
    rules::people::{group_names, strangers::rooms_ever_of},
    traits::paging::Pager,
};
use tokio::time::sleep;

use super::Deletion;
use crate::error::Error;

/// Accounts per query.
const PAGE: usize = 500;
/// Between two queries for accounts, so that a server that has just started has time for its clients.
const PAUSE: Duration = Duration::from_millis(50);
/// No entry is from this user. Erasing them only makes a room's owner look at its names.
const NOBODY: UserId = UserId::from_u128(0);

impl Deletion {
    /// Removes the names that releases before `8844b0a6` have left.
    pub(crate) async fn erase_leftover_names(&self) -> Result<(), Error> {
        let (mut result, mut pager) = (Ok(()), Pager::default());
        while pager.has_more() {
            if pager.cursor().is_some() {
                sleep(PAUSE).await;
            }
            let accounts = pager.advance(self.store.all_users(pager.cursor(), PAGE).await?);
            for account in accounts.into_iter().filter(|account| account.is_erased()) {
                for group in self.groups_of(account.user).await? {
                    result = result.and(self.erase_leftovers_in(group).await);
                }
            }
        }
        result
    }

    /// Erases a user's display name in the logs of their groups, while it is still known. The rooms' owners do the rest when they
    /// erase the user's messages.
    pub(super) async fn erase_name_in_groups(&self, user: UserId) -> Result<(), Error> {
        for group in self.groups_of(user).await? {
            group_names::erase(&*self.store, group, Seq::MAX, Some(user)).await?;
        }
        Ok(())
    }

    /// The group conversations in which a user is or was a member or invited.
    async fn groups_of(&self, user: UserId) -> Result<Vec<RoomId>, Error> {
        Ok(rooms_ever_of(&*self.store, user).await?.into_iter().filter(|room| is_group(*room)).collect())
    }

    /// Does not start the room's actor if there is nothing to do.
    async fn erase_leftovers_in(&self, group: RoomId) -> Result<(), Error> {
        if self.erase_names_in_log(group).await? {
            return Ok(());
        }
        self.rooms.erase(group, NOBODY).await?;
        let unchanged = || {
            Error::new(ErrorCode::Unavailable, format!("the server of room {group} has not changed its name"))
        };
        self.erase_names_in_log(group).await?.then_some(()).ok_or_else(unchanged)
    }

    /// Returns whether that has left nothing to do for the room's owner.
    async fn erase_names_in_log(&self, group: RoomId) -> Result<bool, Error> {
        let Some(names) = group_names::erase(&*self.store, group, Seq::MAX, None).await? else {
            return Ok(true);
        };
        Ok(!names.has_changed && self.store.room(group).await?.is_none_or(|room| room.name == names.name))
    }
}
