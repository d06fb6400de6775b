//! A user's inbox: mentions, and replies and reactions to their messages.

use protocol::{RoomId, UserId};
use store::rules::notifications::{
    inbox,
    inbox::{
        InboxItem, InboxPage, states,
        states::{Change, StatesPage},
    },
};

use crate::{error::Error, messages::Messages};

impl Messages {
    /// A page of the inbox, the newest first.
    pub async fn inbox(&self, user: UserId, after: Option<u128>, limit: usize) -> Result<InboxPage, Error> {
        Ok(inbox::page(&*self.store, user, after, limit, self.clock.now()).await?)
    }

    /// A page of the items that have a state of their own.
    pub async fn inbox_states(&self, user: UserId, from: Option<RoomId>) -> Result<StatesPage, Error> {
        Ok(states::page(&*self.store, user, from, self.clock.now()).await?)
    }

    /// Changes the states in a room, and tells the user's devices. Returns all of the room's items that have one.
    pub async fn change_inbox_states(
        &self,
        user: UserId,
        room: RoomId,
        change: &Change,
    ) -> Result<Vec<InboxItem>, Error> {
        let (items, is_changed) = states::change(&*self.store, user, room, change, self.clock.now()).await?;
        if is_changed {
            self.users.preferences_changed(user);
        }
        Ok(items)
    }
}
