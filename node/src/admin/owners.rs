//! Gives rooms to another member when nobody is left who could.

use anyhow::{Result, anyhow, bail};
use protocol::{RoomId, entry::Role};
use serde_json::json;
use store::{
    members::{MemberRecord, MemberState},
    paging::Pager,
};

use super::service::{AdminService, OutputSender, PAGE, send_item};

impl AdminService {
    /// Makes a member owner of a room in the name of an owner whose account is disabled or erased.
    pub(super) async fn set_owner(&self, room: RoomId, user: &str, output: &OutputSender) -> Result<()> {
        let user = self.find(user).await?;
        let owners = self.owners(room).await?;
        for owner in &owners {
            if let Some(account) = self.store.user(owner.user).await?
                && !account.disabled
            {
                bail!("{} owns this room and can make others owners", account.name);
            }
        }
        let Some(owner) = owners.first() else { bail!("room {room} has no owner") };
        let command = actors::rooms::RoomCommand::SetRole { user: user.user, role: Role::Owner };
        self.rooms.command(room, owner.user, command).await.map_err(|refusal| anyhow!(refusal.message))?;
        self.note("room.owner_set", room).await?;
        send_item(output, json!({ "room": room, "owner": user.user, "name": user.name })).await
    }

    async fn owners(&self, room: RoomId) -> Result<Vec<MemberRecord>> {
        let (mut owners, joined) = (Vec::new(), Some(MemberState::Joined));
        let mut pager = Pager::default();
        while pager.has_more() {
            let members = pager.advance(self.store.members(room, joined, pager.cursor(), PAGE).await?);
            owners.extend(members.into_iter().filter(|member| member.role == Role::Owner));
        }
        Ok(owners)
    }
}
