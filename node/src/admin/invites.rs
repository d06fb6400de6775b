//! Commands for invitations to the server: links with which people create accounts.

use anyhow::{Result, bail};
use gateway::rest::registration::create_server_invite;
use protocol::{InviteId, UserId};
use serde_json::{Value, json};
use store::{
    accounts::SERVER_INVITES,
    members::{InviteRecord, revoke_invites_of},
    strangers::rooms_ever_of,
};

use super::service::{AdminService, OutputSender, send_item};
use crate::{config::Registration, settings};

const DAY_MS: u64 = 24 * 60 * 60_000;

impl AdminService {
    pub(super) async fn create_invite(&self, max_uses: u32, days: u32, output: &OutputSender) -> Result<()> {
        if self.config.auth.registration == Registration::Closed {
            bail!("nobody can create an account with a link while auth.registration is \"closed\"");
        }
        let now = self.clock.now();
        let expires_at = now + u64::from(days) * DAY_MS;
        let server = settings::public_url(&self.config.listen);
        let made = create_server_invite(&*self.store, &*self.random, &server, now, expires_at, max_uses);
        let (invite, url) = made.await?;
        self.note("invite.created", invite.invite).await?;
        let mut line = shown(&invite);
        line["url"] = url.into();
        send_item(output, line).await
    }

    /// Lists the links that are valid, newest first.
    pub(super) async fn list_invites(&self, output: &OutputSender) -> Result<()> {
        let invites = self.store.invites(SERVER_INVITES, self.clock.now()).await?;
        let is_used_up = |invite: &InviteRecord| invite.max_uses.is_some_and(|most| invite.uses >= most);
        for invite in invites.iter().filter(|invite| !is_used_up(invite)) {
            send_item(output, shown(invite)).await?;
        }
        Ok(())
    }

    pub(super) async fn revoke_invite(&self, invite: InviteId) -> Result<()> {
        if self.store.invite(SERVER_INVITES, invite).await?.is_none() {
            bail!("there is no invitation {invite}");
        }
        self.store.revoke_invite(SERVER_INVITES, invite).await?;
        self.note("invite.revoked", invite).await
    }

    /// Withdraws the links that a user has made for rooms, so that they stay invalid when the account is enabled again.
    pub(super) async fn end_invites_of(&self, user: UserId) -> Result<()> {
        for room in rooms_ever_of(&*self.store, user).await? {
            revoke_invites_of(&*self.store, room, user, self.clock.now()).await?;
        }
        Ok(())
    }
}

fn shown(invite: &InviteRecord) -> Value {
    json!({
        "invite": invite.invite, "created_at": invite.created_at, "expires_at": invite.expires_at,
        "max_uses": invite.max_uses, "uses": invite.uses,
    })
}
