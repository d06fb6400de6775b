//! The inbox items whose state does not follow from a read mark: those that a mark has passed although they were never shown, and
//! those that the user has ticked off. Reading a room in order stores nothing here.

use protocol::{Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::kind,
    },
};

/// How long an inbox keeps an entry, and the state of an item: 30 days.
pub const KEPT_FOR: Millis = 30 * 24 * 60 * 60 * 1_000;
/// Most states of one user in one room. Beyond it, the oldest items follow the read mark again, first those for which that changes
/// nothing.
pub const MAX_STATES: usize = 500;

/// The states of one user's items in one room. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemStates {
    user: UserId,
    pub(crate) room: RoomId,
    /// By sequence number.
    pub(crate) items: Vec<ItemState>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ItemState {
    pub(crate) seq: Seq,
    pub(crate) is_unread: bool,
    /// When the state was set.
    pub(crate) at: Millis,
    /// Whether it is ticked off, and its read mark has passed it too. It is stored only so that a late request can't keep the item new.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_passed: bool,
}

impl Record for ItemStates {
    kind! {
        name: "inbox_states", owner: UserAndRoom, retention: Expiring, since: V0_4, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("inboxes, and the states of their items"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.room.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        let from = self.items.iter().map(|item| item.at).max().unwrap_or(0);
        Some(Lifetime { from, until: from.saturating_add(KEPT_FOR) })
    }
}

impl ItemStates {
    pub(crate) const fn none(user: UserId, room: RoomId) -> Self {
        Self { user, room, items: Vec::new() }
    }

    pub(crate) async fn load(
        store: &dyn Store,
        user: UserId,
        room: RoomId,
        now: Millis,
    ) -> Result<Self, StoreError> {
        let none = Self::none(user, room);
        Ok(Records::<Self>::new(store).get(none.key()).await?.unwrap_or(none).without_expired(now))
    }

    pub(crate) fn without_expired(mut self, now: Millis) -> Self {
        self.items.retain(|item| item.at.saturating_add(KEPT_FOR) > now);
        self
    }

    /// `None` if the item follows its read mark.
    pub(crate) fn is_unread(&self, seq: Seq) -> Option<bool> {
        self.place_of(seq).ok().map(|place| self.items[place].is_unread)
    }

    pub(crate) fn set(&mut self, seq: Seq, is_unread: bool, at: Millis) {
        let state = ItemState { seq, is_unread, at, is_passed: false };
        match self.place_of(seq) {
            Ok(place) if self.items[place].is_unread == is_unread => {}
            Ok(place) => self.items[place] = state,
            Err(place) => self.items.insert(place, state),
        }
    }

    /// The items whose states may differ from what their read marks say.
    pub(crate) fn deviating(&self) -> impl Iterator<Item = Seq> {
        self.items.iter().filter(|item| !item.is_passed).map(|item| item.seq)
    }

    /// The items that are ticked off, and that their read marks may not have passed.
    pub(crate) fn done(&self) -> Vec<Seq> {
        self.items.iter().filter(|item| !item.is_unread && !item.is_passed).map(|item| item.seq).collect()
    }

    /// Keeps at most [`MAX_STATES`].
    pub(crate) fn trim(&mut self) {
        let excess = self.items.len().saturating_sub(MAX_STATES);
        let removed = self.items.extract_if(.., |item| item.is_passed).take(excess).count();
        self.items.drain(..excess - removed);
    }

    fn place_of(&self, seq: Seq) -> Result<usize, usize> {
        self.items.binary_search_by_key(&seq, |item| item.seq)
    }
}
