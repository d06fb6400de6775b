//! Lists the invitation links of all rooms.

use std::cmp::Reverse;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::RoomId;
use store::{
    Listing,
    traits::{
        members::{InviteRecord, MemberRecord},
        paging::Pager,
    },
};

use super::{RoomManagement, by_administrators::CONCURRENT};
use crate::{
    accounts::server_invites::{InviteDetails, SHOWN_USES},
    error::Error,
    principal::Principal,
};

/// Members that are read at once.
const PAGE: usize = 1_000;
/// Pages of a room's members that are searched for the users of its links.
const MAX_PAGES: usize = 10;

impl RoomManagement {
    /// The links of the next `rooms` rooms that are neither revoked nor expired, each with who has joined by it.
    pub async fn room_invites(
        &self,
        by: Principal,
        cursor: Option<String>,
        rooms: usize,
    ) -> Result<Listing<(InviteRecord, InviteDetails)>, Error> {
        self.server_rights.require_administrator(by).await?;
        let Listing { items, next } = self.directory.named_rooms("", cursor, rooms).await?;
        let found = stream::iter(items).map(|room| self.invites_with_users(room.room)).buffered(CONCURRENT);
        Ok(Listing { items: found.try_concat().await?, next })
    }

    async fn invites_with_users(&self, room: RoomId) -> Result<Vec<(InviteRecord, InviteDetails)>, Error> {
        let invites = self.store.invites(room, self.clock.now()).await?;
        let (mut members, mut pager) = (Vec::<MemberRecord>::new(), Pager::default());
        while invites.iter().any(|invite| invite.uses > 0) && pager.has_more() && pager.pages() < MAX_PAGES {
            let page = pager.advance(self.store.members(room, None, pager.cursor(), PAGE).await?);
            members.extend(page.into_iter().filter(|member| member.invite.is_some()));
        }
        members.sort_by_key(|member| Reverse(member.joined_seq));
        let with_details = |record: InviteRecord| {
            let users = members
                .iter()
                .filter(|member| member.invite == Some(record.invite))
                .map(|member| member.user);
            let (invite, used_by) = (record.invite, users.take(SHOWN_USES).collect());
            (record, InviteDetails { invite, rooms: vec![room], used_by, ..InviteDetails::default() })
        };
        Ok(invites.into_iter().map(with_details).collect())
    }
}
