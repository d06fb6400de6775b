//! Who may read what of a room, by the members table. Changes are checked by the room itself.

use protocol::{
    ErrorCode, Millis, RoomId, UserId,
    entry::{Role, Visibility},
};
use store::members::{MemberRecord, MemberState, RoomRecord};

use crate::rest::{context::RestContext, problem::Problem, views::MembershipState};

/// A room and the membership of a user, whose permissions can be checked.
pub(crate) struct RoomAccess {
    pub(crate) room: RoomRecord,
    /// Also for users who never were members.
    pub(crate) member: MemberRecord,
}

impl RoomAccess {
    /// Members and invited users; in a public room everybody who is not banned.
    pub(crate) fn may_see(self) -> Result<Self, Problem> {
        if self.member.state == MemberState::Invited { Ok(self) } else { self.may_read() }
    }

    /// Members; in a public room everybody who is not banned.
    pub(crate) fn may_read(self) -> Result<Self, Problem> {
        if self.room.visibility != Visibility::Public || self.member.state == MemberState::Banned {
            require_joined(self.member.state)?;
        }
        Ok(self)
    }

    /// Members who are neither muted nor blocked. The room itself checks that again for each message.
    pub(crate) fn may_send(self, now: Millis) -> Result<Self, Problem> {
        require_joined(self.member.state)?;
        if self.member.blocked {
            return Err(Problem::new(ErrorCode::Blocked, "the other user has blocked you"));
        }
        match self.member.muted_until {
            Some(until) if until > now => Err(Problem::new(ErrorCode::Muted, "you are muted in this room")),
            Some(_) | None => Ok(self),
        }
    }

    /// Refuses a feature for which the server would have to read or write in the clear. `feature` is a plural.
    pub(crate) fn not_encrypted(self, feature: &str) -> Result<Self, Problem> {
        if self.room.encryption.is_some() {
            return Err(Problem::new(
                ErrorCode::Encrypted,
                format!("{feature} don't work in encrypted rooms"),
            ));
        }
        Ok(self)
    }

    /// Administrators and owners.
    pub(crate) fn may_administer(self) -> Result<Self, Problem> {
        require_joined(self.member.state)?;
        if self.member.role < Role::Admin {
            return Err(Problem::new(ErrorCode::Forbidden, "only administrators of this room may do this"));
        }
        Ok(self)
    }
}

pub(crate) fn require_joined(state: MemberState) -> Result<(), Problem> {
    match state {
        MemberState::Joined => Ok(()),
        MemberState::Banned => Err(Problem::new(ErrorCode::Banned, "you are banned from this room")),
        MemberState::Invited | MemberState::Left | MemberState::Kicked => {
            Err(Problem::new(ErrorCode::NotAMember, "you are not a member of this room"))
        }
    }
}

impl MembershipState {
    /// The state as the API shows it.
    pub(crate) fn of(state: MemberState) -> Self {
        match state {
            MemberState::Joined => Self::Joined,
            MemberState::Invited => Self::Invited,
            MemberState::Banned => Self::Banned,
            MemberState::Left | MemberState::Kicked => Self::None,
        }
    }
}

impl RestContext {
    /// Looks up a room and the membership of `user`. Strangers get the same answer for the rooms of others as for those that
    /// never existed.
    pub(crate) async fn access(&self, room: RoomId, user: UserId) -> Result<RoomAccess, Problem> {
        let (found, member) =
            futures_util::future::try_join(self.store.room(room), self.store.member(room, user)).await?;
        let found =
            found.filter(|room| !room.deleted && (room.visibility == Visibility::Public || member.is_some()));
        let room = found.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such room"))?;
        Ok(RoomAccess { room, member: member.unwrap_or(MemberRecord::non_member(user)) })
    }

    /// Refuses everybody who is not a member, in the same way for rooms that don't exist.
    pub(crate) async fn require_member(&self, room: RoomId, user: UserId) -> Result<MemberRecord, Problem> {
        let member = self.store.member(room, user).await?.unwrap_or(MemberRecord::non_member(user));
        require_joined(member.state).map(|()| member)
    }
}
