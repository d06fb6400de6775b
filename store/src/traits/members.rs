//! Rooms, members and invitations. These tables are derived from the log, never the other way round.
//!
//! Each row stores the sequence number of the entry that it is based on. So an older state never overwrites a newer
//! one, and readers can tell how far the tables lag behind ([`RoomRecord::applied_seq`]).

use async_trait::async_trait;
use protocol::{
    InviteId, Millis, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use serde::{Deserialize, Serialize};

pub use crate::records::{
    derived::{Concern, DerivedUpdates, Mention},
    rooms::{MemberRecord, MemberState, RoomRecord},
    rows::DeletionRecord,
};
use crate::{
    Listing, Store, StoreError,
    records::{derived::Opening, rooms::RetentionPolicy},
};

/// An invitation link. Its secret is stored only as a hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InviteRecord {
    /// The invitation's id.
    pub invite: InviteId,
    /// The room that it leads to.
    pub room: RoomId,
    /// BLAKE3 hash of the secret.
    pub secret_hash: [u8; 32],
    /// The user who created it.
    pub created_by: UserId,
    /// Creation time.
    pub created_at: Millis,
    /// Invalid from this time on.
    pub expires_at: Millis,
    /// Maximum number of uses; `None` is unlimited.
    pub max_uses: Option<u32>,
    /// Uses so far, derived from the log.
    pub uses: u32,
    /// Whether it was withdrawn.
    pub revoked: bool,
}

/// Valid invitation links of one room.
pub const MAX_INVITES: usize = 1_000;

/// Withdraws the invitation links that a user has made for a room.
///
/// # Errors
/// Those of the store.
pub async fn revoke_invites_of(
    store: &dyn Store,
    room: RoomId,
    user: UserId,
    now: Millis,
) -> Result<(), StoreError> {
    for invite in store.invites(room, now).await? {
        if invite.created_by == user {
            store.revoke_invite(room, invite.invite).await?;
        }
    }
    Ok(())
}

/// A room with a user's membership in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserRoom {
    /// The room.
    pub room: RoomRecord,
    /// The user's membership.
    pub member: MemberRecord,
}

impl UserRoom {
    /// The entry after which entries count as unread: nothing from before the user joined does. In an ephemeral room
    /// all count, because its messages are numbered independently of its log.
    pub fn unread_after(&self) -> Seq {
        match self.room.durability {
            Durability::Durable => self.member.joined_seq,
            Durability::Ephemeral => 0,
        }
    }
}

/// What decides who may read a room, apart from its members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccessRules {
    /// The room.
    pub record: RoomRecord,
    /// Empty if nobody reads further back than to their joining, or all do.
    pub openings: Vec<Opening>,
}

impl AccessRules {
    /// Reads them from the derived tables.
    pub(crate) async fn read(
        store: &(impl Members + ?Sized),
        room: RoomId,
    ) -> Result<Option<Self>, StoreError> {
        let Some(record) = store.room(room).await? else { return Ok(None) };
        let has_openings = record.history == HistoryAccess::All && record.visibility != Visibility::Direct;
        let openings = if has_openings { store.openings(room).await? } else { Vec::new() };
        Ok(Some(Self { record, openings }))
    }
}

/// Rooms, members and invitations.
#[async_trait]
pub trait Members: Send + Sync {
    /// The room with this id.
    async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError>;

    /// The room with its openings. A store may answer from memory, with a state that includes the entries up to `member_seq`.
    async fn access_rules(&self, room: RoomId, _member_seq: Seq) -> Result<Option<AccessRules>, StoreError> {
        AccessRules::read(self, room).await
    }

    /// Several rooms, without those that do not exist.
    async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError>;

    /// Public rooms whose name or topic contains `text`, compared by [`fold`](crate::fold()), ordered by name. Deleted rooms
    /// are left out.
    async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError>;

    /// All rooms by id, for operators.
    async fn all_rooms(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<RoomRecord>, StoreError>;

    /// The room's own retention policy; `None` if the server's default applies.
    async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError>;

    /// Sets or removes the room's own retention policy.
    async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError>;

    /// Empties the name and the topic of a deleted room, whose record no longer changes.
    async fn erase_room_texts(&self, record: &RoomRecord) -> Result<(), StoreError>;

    /// A user's membership in a room.
    async fn member(&self, room: RoomId, user: UserId) -> Result<Option<MemberRecord>, StoreError>;

    /// Memberships in one state, or in all if `None`, ordered by user id. Any user id is a valid cursor.
    async fn members(
        &self,
        room: RoomId,
        state: Option<MemberState>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, StoreError>;

    /// Rooms that a user has joined or is invited to, by room id. Deleted rooms are left out.
    async fn rooms_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRoom>, StoreError>;

    /// As [`Self::rooms_of`], without the rooms themselves. So deleted ones may be among them.
    async fn memberships_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<(RoomId, MemberRecord)>, StoreError> {
        let Listing { items, next } = self.rooms_of(user, cursor, limit).await?;
        Ok(Listing { items: items.into_iter().map(|item| (item.room.room, item.member)).collect(), next })
    }

    /// All rooms in which a user is or ever was a member or invited, by room id. Includes deleted rooms.
    async fn rooms_ever_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomId>, StoreError>;

    /// Those of `others` who share a joined room with `user`. A direct room counts if both have accepted it
    /// ([`MemberRecord::has_accepted`]); nothing counts if one of the two has blocked the other.
    async fn sharing_a_room(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError>;

    /// Deletions whose targets are in `from ..= upto`, in order. Deletions by entries above [`Self::deletions_upto`]
    /// may be missing.
    async fn deletions(&self, room: RoomId, from: Seq, upto: Seq) -> Result<Vec<DeletionRecord>, StoreError>;

    /// The newest [`MAX_OPENINGS`](crate::rules::reading::openings::MAX_OPENINGS) entries that opened the room to more readers, in order.
    async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError>;

    /// The entry up to which all deletions are included. Read it before the deletions: an append in between can only
    /// add some.
    async fn deletions_upto(&self, room: RoomId) -> Result<Seq, StoreError>;

    /// Stores a new invitation.
    async fn create_invite(&self, invite: &InviteRecord) -> Result<(), StoreError>;

    /// The invitation with this id.
    async fn invite(&self, room: RoomId, invite: InviteId) -> Result<Option<InviteRecord>, StoreError>;

    /// The invitation with this secret.
    async fn invite_by_secret(
        &self,
        room: RoomId,
        secret_hash: [u8; 32],
    ) -> Result<Option<InviteRecord>, StoreError>;

    /// A room's valid invitations, neither withdrawn nor expired at `now`, newest first; at most [`MAX_INVITES`].
    async fn invites(&self, room: RoomId, now: Millis) -> Result<Vec<InviteRecord>, StoreError>;

    /// Withdraws an invitation; `false` if it does not exist.
    async fn revoke_invite(&self, room: RoomId, invite: InviteId) -> Result<bool, StoreError>;
}
