//! What several requests and responses for administrators have in common.

use std::collections::{BTreeSet, HashMap};

use protocol::{RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{rules::removal::retention::RetentionPolicy, traits::members::RoomRecord};
use utoipa::{IntoParams, ToSchema};

use crate::{context::RestContext, problem::Problem, views::Profile};

/// Which items to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchQuery {
    /// What to search for. Case and accents make no difference. Default: all.
    pub(super) q: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50.
    pub(super) limit: Option<usize>,
    /// `next` of the previous page.
    pub(super) cursor: Option<String>,
}

/// A room and its name.
#[derive(Clone, Serialize, ToSchema)]
pub(super) struct RoomName {
    /// The room's id.
    #[schema(value_type = String)]
    id: RoomId,
    /// Its name.
    name: String,
}

impl From<RoomRecord> for RoomName {
    fn from(room: RoomRecord) -> Self {
        Self { id: room.room, name: room.name }
    }
}

/// How much of a room's log is kept. Entries beyond either limit are deleted; without limits, all are kept.
#[derive(Serialize, Deserialize, ToSchema)]
pub(super) struct Retention {
    /// The age beyond which entries are deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) max_age_days: Option<u32>,
    /// The number of newest entries that are kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) max_entries: Option<u64>,
}

impl From<RetentionPolicy> for Retention {
    fn from(RetentionPolicy { max_age_days, max_entries }: RetentionPolicy) -> Self {
        Self { max_age_days, max_entries }
    }
}

/// The users and rooms that the items of a response refer to, read together.
pub(super) struct Referenced {
    users: HashMap<UserId, Profile>,
    rooms: HashMap<RoomId, RoomName>,
}

impl Referenced {
    pub(super) async fn read(
        rest: &RestContext,
        users: BTreeSet<UserId>,
        rooms: BTreeSet<RoomId>,
    ) -> Result<Self, Problem> {
        let (users, rooms) = (Vec::from_iter(users), Vec::from_iter(rooms));
        let (users, rooms) = tokio::try_join!(rest.directory.accounts(&users), rest.directory.rooms(&rooms))?;
        Ok(Self {
            users: users.into_iter().map(|user| (user.user, user.into())).collect(),
            rooms: rooms
                .into_iter()
                .filter(|room| !room.deleted)
                .map(|room| (room.room, room.into()))
                .collect(),
        })
    }

    /// `None` for the operator.
    pub(super) fn user(&self, user: UserId) -> Option<Profile> {
        self.users.get(&user).cloned()
    }

    pub(super) fn users(&self, users: &[UserId]) -> Vec<Profile> {
        users.iter().filter_map(|user| self.user(*user)).collect()
    }

    /// Without those that are deleted.
    pub(super) fn rooms(&self, rooms: &[RoomId]) -> Vec<RoomName> {
        rooms.iter().filter_map(|room| self.rooms.get(room).cloned()).collect()
    }
}
