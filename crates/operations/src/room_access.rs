//! Who may read what of a room, by the members table. Changes are checked by the room itself.

use std::sync::Arc;

use actors::{rooms::is_group, session::Refusal};
use protocol::{
    ErrorCode, Millis, RoomId, UserId,
    entry::{Role, Visibility},
    moderation::{BAN_REASON, BanReason, Permitted, RoomPermissions},
};
use store::{
    Store,
    rules::programs::bots::owner_of,
    traits::{
        log::newest_bucket,
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

use crate::error::{Error, FieldError};

/// Entries after a ban among which its reason is looked for: others may have written at the same time.
const NEAR: usize = 100;

/// A room and the membership of a user, whose permissions can be checked.
#[derive(Clone)]
pub struct RoomAccess {
    /// The room.
    pub room: RoomRecord,
    /// Also for users who never were members. That of a bot is [limited by its owner's](MemberRecord::limited_by).
    pub member: MemberRecord,
}

/// A room whose final check is part of the operation. It hides the room's id, so it is only good for operations that check.
#[derive(Clone, Copy)]
pub struct DeferredRoom(pub(crate) RoomId);

impl DeferredRoom {
    /// Hides the id of a room.
    pub const fn new(room: RoomId) -> Self {
        Self(room)
    }

    /// Only for the operations of encrypted rooms, which accept an id and check the membership themselves.
    pub const fn unchecked_id(self) -> RoomId {
        self.0
    }
}

impl RoomAccess {
    /// The id of the room.
    pub const fn id(&self) -> RoomId {
        self.room.room
    }

    /// Members and invited users; in a public room everybody who is not banned.
    pub fn may_see(self) -> Result<Self, Error> {
        if self.member.state == MemberState::Invited { Ok(self) } else { self.may_read() }
    }

    /// Members; in a public room everybody who is not banned.
    pub fn may_read(self) -> Result<Self, Error> {
        if self.room.visibility != Visibility::Public || self.member.state == MemberState::Banned {
            require_joined(self.member.state)?;
        }
        Ok(self)
    }

    /// Members who are neither muted nor blocked, unless the room is archived. The room itself checks that again for each message.
    pub fn may_send(self, now: Millis) -> Result<Self, Error> {
        require_joined(self.member.state)?;
        if self.room.archived {
            return Err(Error::new(ErrorCode::Forbidden, "this room is archived"));
        }
        if self.member.blocked {
            return Err(Error::new(ErrorCode::Blocked, "the other user has blocked you"));
        }
        match self.member.muted_until {
            Some(until) if until > now => Err(Error::new(ErrorCode::Muted, "you are muted in this room")),
            Some(_) | None => Ok(self),
        }
    }

    /// Refuses a feature for which the server would have to read or write in the clear. `feature` is a plural.
    pub fn not_encrypted(self, feature: &str) -> Result<Self, Error> {
        if self.room.encryption.is_some() {
            return Err(Error::new(ErrorCode::Encrypted, format!("{feature} don't work in encrypted rooms")));
        }
        Ok(self)
    }

    /// Administrators and owners; also those who may send, if the room permits it to its members.
    pub fn is_permitted(
        self,
        permitted: impl Fn(RoomPermissions) -> Permitted,
        now: Millis,
    ) -> Result<Self, Error> {
        if !self.member.administers() && self.member.is_among(permitted(self.room.permissions)) {
            self.may_send(now)
        } else {
            self.may_administer()
        }
    }

    /// Administrators and owners.
    pub fn may_administer(self) -> Result<Self, Error> {
        require_joined(self.member.state)?;
        if !self.member.administers() {
            return Err(Error::new(ErrorCode::Forbidden, "only administrators of this room may do this"));
        }
        Ok(self)
    }
}

/// Refuses everybody who is not a member.
pub fn require_joined(state: MemberState) -> Result<(), Error> {
    match state {
        MemberState::Joined => Ok(()),
        MemberState::Banned => Err(Error::new(ErrorCode::Banned, "you are banned from this room")),
        MemberState::Invited | MemberState::Left | MemberState::Kicked => {
            Err(Error::new(ErrorCode::NotAMember, "you are not a member of this room"))
        }
    }
}

/// Refuses banned users.
pub fn require_not_banned(member: &MemberRecord) -> Result<(), Error> {
    if member.state == MemberState::Banned { require_joined(member.state) } else { Ok(()) }
}

/// Refuses everybody but members with at least this role.
pub fn require_room_role(member: &MemberRecord, role: Role) -> Result<(), Error> {
    require_joined(member.state)?;
    if member.role < role {
        return Err(Error::new(ErrorCode::Forbidden, "your role in this room does not allow this"));
    }
    Ok(())
}

/// Decides who may see a room.
pub struct AccessChecks {
    pub(crate) store: Arc<dyn Store>,
}

impl AccessChecks {
    /// Refuses a change whose author certainly breaks `rule`. The room's actor decides all other cases: a members table that lags behind
    /// the log, users without a membership, deleted rooms, and conversations, which have rules of their own.
    pub async fn precheck(
        &self,
        room: RoomId,
        user: UserId,
        rule: impl Fn(&MemberRecord) -> Result<(), Error>,
    ) -> Result<DeferredRoom, Error> {
        let check = |member: Option<MemberRecord>| member.as_ref().map_or(Ok(()), &rule);
        if check(self.store.member(room, user).await?).is_err() && self.members_table_decides(room).await? {
            // The table may have caught up since the first read.
            check(self.store.member(room, user).await?)?;
        }
        Ok(DeferredRoom(room))
    }

    async fn members_table_decides(&self, room: RoomId) -> Result<bool, Error> {
        let Some((_, header)) = newest_bucket(&*self.store, room).await? else { return Ok(false) };
        Ok(self.store.room(room).await?.is_some_and(|record| {
            let is_conversation = record.visibility == Visibility::Direct || is_group(room);
            record.applied_seq >= header.member_seq && !record.deleted && !is_conversation
        }))
    }

    /// Looks up a room and the membership of `user`. A private room that the user does not know is `not_found`, like one that does not exist.
    pub async fn of(&self, room: RoomId, user: UserId) -> Result<RoomAccess, Error> {
        let (found, member) =
            futures_util::future::try_join(self.store.room(room), self.store.member(room, user)).await?;
        let found =
            found.filter(|room| !room.deleted && (room.visibility == Visibility::Public || member.is_some()));
        let room = found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such room"))?;
        let mut member = member.unwrap_or(MemberRecord::non_member(user));
        if let Some(owner) = owner_of(&*self.store, user).await? {
            let owner = self.store.member(room.room, owner).await?.unwrap_or(MemberRecord::non_member(owner));
            member = member.limited_by(&owner, &room);
        }
        Ok(RoomAccess { room, member })
    }

    /// Refuses everybody who is not a member, in the same way for rooms that don't exist.
    pub async fn require_member(&self, room: RoomId, user: UserId) -> Result<MemberRecord, Error> {
        let member = self.store.member(room, user).await?.unwrap_or(MemberRecord::non_member(user));
        require_joined(member.state).map(|()| member)
    }

    /// A room that `user` may see. The refusal of a banned user has the field `reason`, if the ban has one.
    pub async fn visible(&self, room: RoomId, user: UserId) -> Result<RoomAccess, Error> {
        let access = self.of(room, user).await?;
        if access.member.state != MemberState::Banned {
            return access.may_see();
        }
        // The reason is an entry that follows the ban.
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0);
        let rows = self.store.rows_after(room, access.member.changed_seq, head, NEAR).await?;
        let reasons = rows.iter().filter(|row| row.kind.as_str() == BAN_REASON);
        let reason = reasons
            .filter_map(|row| row.body.as_ref()?.parse::<BanReason>().ok())
            .find(|ban| ban.user == user);
        let fields =
            Vec::from_iter(reason.map(|ban| FieldError { field: "reason", message: ban.reason.into() }));
        Err(Error::Fields {
            refusal: Refusal::new(ErrorCode::Banned, "you are banned from this room"),
            fields,
        })
    }
}
