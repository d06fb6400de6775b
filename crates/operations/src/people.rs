//! What users may know of each other, and who may approach whom.
//!
//! `known` decides whose profile a user may see, `blocks` keeps users apart, and `strangers` limits invitations.

mod blocks;
mod known;
pub(crate) mod strangers;

use std::{collections::HashSet, sync::Arc};

use actors::{Clock, Rooms, Users};
use protocol::{RoomId, UserId, entry::Visibility};
use store::{
    Listing, Store,
    rules::people::strangers::StrangerLimits,
    traits::{
        accounts::UserRecord,
        members::RoomRecord,
        paging::{first_joined_rooms, joined_rooms},
    },
};

use crate::{
    backend_events::BackendEvents, directory::Directory, error::Error, quotas::Quotas,
    rate_limits::KeyedRateLimiter, server_rights::ServerRights,
};

/// Rooms of another user that are read in any case. Beyond them, the caller's rooms are asked for that user.
const THEIR_ROOMS: usize = 1_000;

/// What users have to do with each other.
pub struct People {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) stranger_limits: StrangerLimits,
    /// Invitations by name and new direct rooms, by sender.
    pub(crate) invitations: KeyedRateLimiter,
}

impl People {
    /// Finds users by the beginning of their name, or of a word in their display name.
    pub async fn find(
        &self,
        prefix: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRecord>, Error> {
        Ok(self.store.users_by_prefix(prefix, cursor, limit).await?)
    }

    /// The rooms that both have joined, without direct rooms.
    pub async fn shared_rooms(&self, caller: UserId, user: UserId) -> Result<Vec<RoomRecord>, Error> {
        let mine =
            joined_rooms(&*self.store, caller, |one| one.room.visibility != Visibility::Direct).await?;
        // The other user may be in far more rooms, such as the system user of a backend.
        let theirs = first_joined_rooms(&*self.store, user, THEIR_ROOMS.max(mine.len()), |_| true).await?;
        let known: HashSet<RoomId> = theirs.items.iter().map(|one| one.room.room).collect();
        let mut items = Vec::new();
        for room in mine.into_iter().map(|one| one.room) {
            let is_shared = known.contains(&room.room)
                || (theirs.next.is_some()
                    && self.store.member(room.room, user).await?.is_some_and(|member| member.is_joined()));
            items.extend(is_shared.then_some(room));
        }
        Ok(items)
    }
}
