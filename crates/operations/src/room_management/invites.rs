//! The invitation links that a room's administrators manage.

use std::collections::HashMap;

use actors::rooms::is_group;
use protocol::{ErrorCode, InviteId, RoomId, UserId, entry::Visibility};
use store::traits::members::{InviteRecord, MAX_INVITES, MemberState, RoomRecord, revoke_invites_of};

use super::RoomManagement;
use crate::{
    audit::Action,
    error::Error,
    links::invitations::{invalid_invite, new_invite},
    principal::SignedIn,
    room_access::RoomAccess,
    validate::Validator,
};

const DAY_S: u64 = 24 * 60 * 60;
/// The default validity, in seconds.
const DEFAULT_S: u64 = 7 * DAY_S;
/// The maximum validity, in seconds.
const MOST_S: u64 = 30 * DAY_S;
/// The maximum of `max_uses`.
const MOST_USES: u32 = 10_000;

impl RoomManagement {
    /// The room's invitation links that are valid.
    pub async fn invite_links(&self, access: RoomAccess) -> Result<Vec<InviteRecord>, Error> {
        let room = access.may_administer()?.id();
        let mut valid = Vec::new();
        let mut makers: HashMap<UserId, bool> = HashMap::new();
        for invite in self.store.invites(room, self.clock.now()).await? {
            let maker = invite.created_by;
            let may_invite = match makers.get(&maker) {
                Some(known) => *known,
                None => self.links.may_invite(room, maker).await?,
            };
            makers.insert(maker, may_invite);
            valid.extend(may_invite.then_some(invite));
        }
        Ok(valid)
    }

    /// Creates an invitation link. Returns the link and its secret.
    pub async fn create_invite_link(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        expires_in_s: Option<u64>,
        max_uses: Option<u32>,
    ) -> Result<(InviteRecord, String), Error> {
        let access = access.may_administer()?;
        let room = access.id();
        let seconds = expires_in_s.unwrap_or(DEFAULT_S);
        let mut rules = Validator::default();
        rules.require((1..=MOST_S).contains(&seconds), "expires_in_s", format!("1 to {MOST_S} seconds"));
        let uses = max_uses.is_none_or(|uses| (1..=MOST_USES).contains(&uses));
        rules.require(uses, "max_uses", format!("1 to {MOST_USES}"));
        rules.finish()?;
        if access.room.visibility == Visibility::Direct || is_group(room) {
            return Err(Error::new(ErrorCode::Forbidden, "conversations have no invitation links"));
        }
        let now = self.clock.now();
        if self.store.invites(room, now).await?.len() >= MAX_INVITES {
            let reason = format!("a room has at most {MAX_INVITES} invitation links: revoke some");
            return Err(Error::new(ErrorCode::TooMany, reason));
        }
        self.new_links.take(&caller.user)?;
        let valid = now..now + seconds * 1000;
        let (invite, secret) = new_invite(&*self.random, room, caller.user, valid, max_uses);
        self.store.create_invite(&invite).await?;
        self.audit.record(caller.action(Action::InviteCreated, invite.invite).with_detail(room)).await;
        Ok((invite, secret))
    }

    /// Revokes an invitation link.
    pub async fn revoke_invite_link(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        invite: InviteId,
    ) -> Result<(), Error> {
        let room = access.may_administer()?.id();
        if !self.store.revoke_invite(room, invite).await? {
            return Err(Error::new(ErrorCode::NotFound, "no such invitation"));
        }
        self.audit.record(caller.action(Action::InviteRevoked, invite).with_detail(room)).await;
        Ok(())
    }

    /// As [`crate::links::Links::valid_invite`], for a user who wants to join. Somebody who was kicked or banned needs an invitation that was made
    /// after that, unless the room is public.
    pub(super) async fn invite_for(
        &self,
        room: RoomId,
        user: UserId,
        secret: &str,
    ) -> Result<InviteRecord, Error> {
        let invite = self.links.valid_invite(room, secret).await?;
        let Some(member) = self.store.member(room, user).await? else { return Ok(invite) };
        let is_public =
            self.store.room(room).await?.is_some_and(|room| room.visibility == Visibility::Public);
        if member.state != MemberState::Kicked || is_public {
            return Ok(invite);
        }
        // Retention may have removed the entry; then the oldest one that is left is younger than it, too.
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0).max(member.changed_seq);
        let since = self.store.rows_after(room, member.changed_seq - 1, head, 1).await?;
        if since.first().is_some_and(|entry| invite.created_at <= entry.at) {
            return Err(invalid_invite());
        }
        Ok(invite)
    }

    /// Withdraws the invitation links of somebody who is no administrator any more. They are invalid already, but would
    /// be valid again if the user became one again.
    pub(super) async fn end_invites_of(&self, room: RoomId, user: UserId) {
        if let Err(error) = revoke_invites_of(&*self.store, room, user, self.clock.now()).await {
            tracing::warn!(room.id = %room, %error, "can't withdraw the invitation links of a former administrator");
        }
    }

    /// A valid invitation link and its room.
    pub async fn preview_invite(
        &self,
        room: RoomId,
        secret: &str,
    ) -> Result<(InviteRecord, RoomRecord), Error> {
        let invite = self.links.valid_invite(room, secret).await?;
        Ok((invite, self.store.room(room).await?.filter(|room| !room.deleted).ok_or_else(invalid_invite)?))
    }
}
