//! Invitation links to rooms and to the server itself. The store has only the hash of a link's secret.

use std::ops::Range;

use actors::SecureRandom;
use protocol::{ErrorCode, InviteId, Millis, RoomId, UserId};
use store::{
    rules::people::{account_policy::Issued, strangers::rooms_ever_of},
    traits::{
        accounts::SERVER_INVITES,
        members::{InviteRecord, revoke_invites_of},
    },
};

use super::Links;
use crate::{credentials::secret::InviteSecret, error::Error, principal::OPERATOR};

impl Links {
    /// The invitation with this secret, if it is valid. The room checks it again, because only the room counts the uses
    /// exactly.
    pub async fn valid_invite(&self, room: RoomId, secret: &str) -> Result<InviteRecord, Error> {
        let secret = InviteSecret::parse(secret).ok_or_else(invalid_invite)?;
        self.valid_invite_by_hash(room, secret.hash()).await
    }

    pub(crate) async fn valid_invite_by_hash(
        &self,
        room: RoomId,
        hash: [u8; 32],
    ) -> Result<InviteRecord, Error> {
        let invite = self.store.invite_by_secret(room, hash).await?.ok_or_else(invalid_invite)?;
        let used_up = invite.max_uses.is_some_and(|most| invite.uses >= most);
        let is_over = invite.revoked || used_up || invite.expires_at <= self.clock.now();
        if is_over || !self.may_invite(room, invite.created_by).await? {
            return Err(invalid_invite());
        }
        Ok(invite)
    }

    /// Whether the invitation links of this user are valid. For a room, the user has to administer it.
    pub async fn may_invite(&self, room: RoomId, user: UserId) -> Result<bool, Error> {
        if room != SERVER_INVITES
            && self.store.member(room, user).await?.is_none_or(|member| !member.administers())
        {
            return Ok(false);
        }
        Ok(user == OPERATOR || Issued::Invitation.is_valid(&*self.store, user).await?)
    }

    /// Revokes the links that a user has created, so that they stay invalid when the account is enabled again.
    pub(crate) async fn revoke_all_invites_of(&self, user: UserId) -> Result<(), Error> {
        for room in rooms_ever_of(&*self.store, user).await?.into_iter().chain([SERVER_INVITES]) {
            revoke_invites_of(&*self.store, room, user, self.clock.now()).await?;
        }
        Ok(())
    }
}

/// A new invitation, and its secret.
pub fn new_invite(
    random: &dyn SecureRandom,
    room: RoomId,
    by: UserId,
    valid: Range<Millis>,
    max_uses: Option<u32>,
) -> (InviteRecord, String) {
    let secret = InviteSecret::random(random);
    let invite = InviteRecord {
        invite: InviteId::from_u128(random.bits()),
        room,
        secret_hash: secret.hash(),
        created_by: by,
        created_at: valid.start,
        expires_at: valid.end,
        max_uses,
        uses: 0,
        revoked: false,
    };
    (invite, secret.text())
}

/// The link that the web client opens; people keep them in mails.
pub fn link(public_url: &str, room: RoomId, secret: &str) -> String {
    format!("{}/#/invite/{room}/{secret}", public_url.trim_end_matches('/'))
}

/// The error for any link that can't be used.
pub fn invalid_invite() -> Error {
    Error::new(ErrorCode::InviteInvalid, "the invitation does not exist, has expired or is used up")
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    #[test]
    fn invitation_links_keep_the_format_that_released_versions_read_and_write() {
        let fixture: serde_json::Value =
            serde_json::from_str(include_str!("../../fixtures/invitation.json")).unwrap();
        let url = fixture["url"].as_str().unwrap();
        let mut parts = url.rsplit('/');
        let (secret, room) = (parts.next().unwrap(), parts.next().unwrap());
        assert_eq!(link("https://chat.example/", room.parse().unwrap(), secret), url);
        assert_eq!(HEXLOWER.encode(&InviteSecret::parse(secret).unwrap().hash()), fixture["hash"]);
    }
}
