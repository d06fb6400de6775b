//! A user's inbox: mentions, and replies and reactions to their messages.

use actors::session::OwnChange;
use protocol::{RoomId, Seq, UserId};
use std::collections::BTreeSet;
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

    /// See [`inbox::in_room`].
    pub async fn inbox_in_room(
        &self,
        user: UserId,
        room: RoomId,
        newest: &BTreeSet<Seq>,
        limit: usize,
    ) -> Result<Vec<InboxItem>, Error> {
        Ok(inbox::in_room(&*self.store, user, room, newest, limit, self.clock.now()).await?)
    }

    /// A page of the items that have a state of their own. See [`states::page`].
    pub async fn inbox_states(
        &self,
        user: UserId,
        from: Option<RoomId>,
        is_wanted: impl Fn(RoomId, Seq, bool) -> bool,
    ) -> Result<StatesPage, Error> {
        Ok(states::page(&*self.store, user, from, is_wanted, self.clock.now()).await?)
    }

    /// Changes the states in a room, and tells the user's devices. Returns all of the room's items that have one.
    pub async fn change_inbox_states(
        &self,
        user: UserId,
        room: RoomId,
        change: &Change,
    ) -> Result<Vec<InboxItem>, Error> {
        let (items, is_changed) = states::change(&*self.store, user, room, change, self.clock.now()).await?;
        // The request may repeat one whose write took effect although it seemed to fail.
        if is_changed || !change.done.is_empty() || !change.unread.is_empty() {
            self.users.own_state_changed(user, OwnChange::Inbox(room));
        }
        Ok(items)
    }
}
