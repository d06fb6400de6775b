//! Memberships and invitations.

use async_trait::async_trait;
use protocol::{InviteId, Millis, RoomId, Seq, UserId};

use super::{
    Core, ScyllaStore,
    codec::{InviteRow, MemberColumns, int, limit, member_record},
    member_locks::{LockedMember, unlocked},
};
use crate::{
    Accounts, Listing, Members, RoomLog, StoreError,
    rules::{reading::openings::Opening, removal::retention::RetentionPolicy},
    traits::{
        listing,
        log::newest_bucket,
        members::{
            AccessRules, DeletionRecord, InviteRecord, MemberRecord, MemberState, RoomRecord, UserRoom,
        },
    },
};

/// Rows per query.
pub(super) const PAGE_ROWS: usize = 1000;

impl Core {
    /// Members after `after`, by user id.
    async fn members_after(
        &self,
        room: RoomId,
        after: &[u8],
        most: usize,
    ) -> Result<Vec<MemberRecord>, StoreError> {
        let values = (room.to_bytes(), after, limit(most));
        let found: Vec<LockedMember> = self.rows(&self.statements.members, values).await?;
        Ok(found.into_iter().map(unlocked).collect())
    }

    /// A user's memberships in rooms after `after`, in any state.
    pub(super) async fn rooms_after(
        &self,
        user: UserId,
        after: &[u8],
        most: usize,
    ) -> Result<Vec<(RoomId, MemberRecord)>, StoreError> {
        let values = (user.to_bytes(), after, limit(most));
        let found: Vec<MemberColumns<RoomId>> = self.rows(&self.statements.rooms_of_user, values).await?;
        Ok(found.into_iter().map(|columns| (columns.0, member_record(user, columns))).collect())
    }

    async fn invites_after(
        &self,
        room: RoomId,
        after: &[u8],
    ) -> Result<(Vec<InviteRecord>, Vec<u8>), StoreError> {
        let values = (room.to_bytes(), after, limit(PAGE_ROWS));
        let found: Vec<InviteRow> = self.rows(&self.statements.invites, values).await?;
        let is_last = found.len() < PAGE_ROWS;
        let mut invites = Vec::new();
        for row in found {
            invites.extend(row.record(room)?);
        }
        let last = invites.last().filter(|_| !is_last);
        let last = last.map_or_else(Vec::new, |invite| invite.invite.to_bytes().to_vec());
        Ok((invites, last))
    }
}

#[async_trait]
impl Members for ScyllaStore {
    async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError> {
        self.core.room(room).await
    }

    async fn access_rules(&self, room: RoomId, member_seq: Seq) -> Result<Option<AccessRules>, StoreError> {
        if let Some(rules) = self.rules.get(room, member_seq) {
            return Ok(Some(rules));
        }
        Ok(AccessRules::read(self, room).await?.inspect(|rules| self.rules.put(rules.clone())))
    }

    async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError> {
        self.core.rooms(rooms).await
    }

    async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError> {
        self.core.search_rooms(text, cursor, limit).await
    }

    async fn all_rooms(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<RoomRecord>, StoreError> {
        self.core.all_rooms(cursor, limit).await
    }

    async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError> {
        self.core.retention_policy(room).await
    }

    async fn erase_room_texts(&self, record: &RoomRecord) -> Result<(), StoreError> {
        self.core.erase_room_texts(record).await
    }

    async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError> {
        self.core.set_retention_policy(room, policy).await
    }

    async fn member(&self, room: RoomId, user: UserId) -> Result<Option<MemberRecord>, StoreError> {
        let (core, values) = (&self.core, (room.to_bytes(), user.to_bytes()));
        let found: Option<LockedMember> = core.first(&core.statements.member, values).await?;
        Ok(found.map(unlocked))
    }

    async fn members(
        &self,
        room: RoomId,
        state: Option<MemberState>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, StoreError> {
        let (mut after, limit) = listing::page_by_id(cursor, limit)?;
        let mut items = Vec::new();
        loop {
            let part = self.core.members_after(room, &after, limit + 1).await?;
            let is_last = part.len() <= limit;
            after = part.last().map_or_else(Vec::new, |member| member.user.to_bytes().to_vec());
            items.extend(part.into_iter().filter(|member| state.is_none_or(|state| member.state == state)));
            if is_last || items.len() > limit {
                return Ok(listing::paginate(items, limit, |member| member.user.to_string()));
            }
        }
    }

    async fn rooms_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRoom>, StoreError> {
        let (mut after, limit) = listing::page_by_id(cursor, limit)?;
        let mut items: Vec<UserRoom> = Vec::new();
        loop {
            let part = self.core.rooms_after(user, &after, limit + 1).await?;
            let is_last = part.len() <= limit;
            after = part.last().map_or_else(Vec::new, |(room, _)| room.to_bytes().to_vec());
            let part: Vec<_> = part
                .into_iter()
                .filter(|(_, member)| matches!(member.state, MemberState::Joined | MemberState::Invited))
                .collect();
            let ids: Vec<RoomId> = part.iter().map(|(room, _)| *room).collect();
            let mut members = part.into_iter().peekable();
            for room in self.core.rooms(&ids).await?.into_iter().filter(|room| !room.deleted) {
                let member = members.find(|(id, _)| *id == room.room).map(|(_, member)| member);
                items.extend(member.map(|member| UserRoom { room, member }));
            }
            if is_last || items.len() > limit {
                return Ok(listing::paginate(items, limit, |of| of.room.room.to_string()));
            }
        }
    }

    async fn memberships_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<(RoomId, MemberRecord)>, StoreError> {
        let (mut after, limit) = listing::page_by_id(cursor, limit)?;
        let mut items = Vec::new();
        loop {
            // With some to spare for rooms that the user has left.
            let most = 2 * limit + 1;
            let part = self.core.rooms_after(user, &after, most).await?;
            let is_last = part.len() < most;
            after = part.last().map_or_else(Vec::new, |(room, _)| room.to_bytes().to_vec());
            let is_listed =
                |member: &MemberRecord| matches!(member.state, MemberState::Joined | MemberState::Invited);
            items.extend(part.into_iter().filter(|(_, member)| is_listed(member)));
            if is_last || items.len() > limit {
                return Ok(listing::paginate(items, limit, |(room, _)| room.to_string()));
            }
        }
    }

    async fn rooms_ever_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomId>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let items = self.core.rooms_after(user, &after, limit + 1).await?;
        let items = items.into_iter().map(|(room, _)| room).collect();
        Ok(listing::paginate(items, limit, RoomId::to_string))
    }

    async fn sharing_a_room(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError> {
        if others.is_empty() {
            return Ok(Vec::new());
        }
        self.core.sharing_a_room(user, others, &self.blocked_by(user).await?).await
    }

    async fn deletions(&self, room: RoomId, from: Seq, upto: Seq) -> Result<Vec<DeletionRecord>, StoreError> {
        self.core.deletions(room, from, upto).await
    }

    async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError> {
        self.core.openings(room).await
    }

    async fn deletions_upto(&self, room: RoomId) -> Result<Seq, StoreError> {
        // An older value is true, too. So this needs no serial read, which would contend with the room's appends.
        let bucket = self.bucket_hint(room).await?;
        if let Some(header) =
            self.committed_header(room, bucket).await?.filter(|header| !header.is_full(bucket))
        {
            return Ok(header.marks_upto);
        }
        Ok(newest_bucket(self, room).await?.map_or(0, |(_, header)| header.marks_upto))
    }

    async fn create_invite(&self, invite: &InviteRecord) -> Result<(), StoreError> {
        let core = &self.core;
        let (room, id) = (invite.room.to_bytes(), invite.invite.to_bytes());
        let secret = (room, invite.secret_hash, id);
        core.upsert(&core.statements.put_invite_secret, secret).await?;
        let values = (
            room,
            id,
            invite.secret_hash,
            invite.created_by.to_bytes(),
            int(invite.created_at),
            int(invite.expires_at),
            invite.max_uses.map_or(-1, i64::from),
        );
        core.upsert(&core.statements.put_invite, values).await?;
        if invite.uses > 0 {
            let uses = i64::from(invite.uses);
            core.upsert(&core.statements.put_invite_uses, (uses, uses, room, id)).await?;
        }
        if invite.revoked {
            core.upsert(&core.statements.revoke_invite, (room, id)).await?;
        }
        Ok(())
    }

    async fn invite(&self, room: RoomId, invite: InviteId) -> Result<Option<InviteRecord>, StoreError> {
        let values = (room.to_bytes(), invite.to_bytes());
        let found: Option<InviteRow> = self.core.first(&self.core.statements.invite, values).await?;
        found.map_or(Ok(None), |row| row.record(room))
    }

    async fn invite_by_secret(
        &self,
        room: RoomId,
        secret_hash: [u8; 32],
    ) -> Result<Option<InviteRecord>, StoreError> {
        match self.core.first(&self.core.statements.invite_by_secret, (room.to_bytes(), secret_hash)).await? {
            Some((invite,)) => self.invite(room, invite).await,
            None => Ok(None),
        }
    }

    async fn invites(&self, room: RoomId, now: Millis) -> Result<Vec<InviteRecord>, StoreError> {
        let mut good: Vec<InviteRecord> = Vec::new();
        let mut after = Vec::new();
        loop {
            let (part, last) = self.core.invites_after(room, &after).await?;
            good.extend(part.into_iter().filter(|invite| !invite.revoked && invite.expires_at > now));
            after = last;
            if after.is_empty() {
                break;
            }
        }
        good.sort_by_key(|invite| (std::cmp::Reverse(invite.created_at), invite.invite));
        good.truncate(1000);
        Ok(good)
    }

    async fn revoke_invite(&self, room: RoomId, invite: InviteId) -> Result<bool, StoreError> {
        if self.invite(room, invite).await?.is_none() {
            return Ok(false);
        }
        let core = &self.core;
        core.upsert(&core.statements.revoke_invite, (room.to_bytes(), invite.to_bytes())).await?;
        Ok(true)
    }
}
