//! Commands for invitations to the server: links with which people create accounts.

use anyhow::Result;
use operations::{Principal::Operator, accounts::server_invites::InviteWish};
use protocol::RoomId;
use serde_json::{Value, json};
use store::traits::members::InviteRecord;

use super::service::{AdminService, OutputSender, send_item};

const DAY_MS: u64 = 24 * 60 * 60_000;

impl AdminService {
    pub(super) async fn create_invite(
        &self,
        max_uses: u32,
        days: u32,
        rooms: Vec<RoomId>,
        guest: bool,
        output: &OutputSender,
    ) -> Result<()> {
        let wish = InviteWish {
            lifetime: u64::from(days) * DAY_MS,
            max_uses: Some(max_uses),
            rooms,
            email: None,
            guest,
        };
        let (invite, url) = self.accounts.create_server_invite(Operator, wish).await?;
        let mut line = shown(&invite);
        line["url"] = url.into();
        send_item(output, line).await
    }

    pub(super) async fn list_invites(&self, output: &OutputSender) -> Result<()> {
        let invites = self.accounts.server_invites(Operator).await?.into_iter();
        for invite in invites.filter(|invite| invite.max_uses.is_none_or(|most| invite.uses < most)) {
            send_item(output, shown(&invite)).await?;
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
