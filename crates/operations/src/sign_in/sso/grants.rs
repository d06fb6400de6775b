//! The administrator's role and the rooms that a user has because of their groups. Only what a provider has given is taken away again.
//!
//! Each gift is noted before it is made, and forgotten after it is taken away, so the next sign-in or check completes interrupted work.

use actors::{
    rooms::{AdminCommand, RoomCommand},
    session::Refusal,
};
use identity::oidc::{Claims, Provider};
use protocol::{ErrorCode, RoomId, UserId};
use store::traits::members::MemberState;

use crate::{
    audit::Action,
    error::{Error, may_succeed_later},
    principal::{OPERATOR, Principal},
    provider_sessions::Grants,
    sign_in::SignIns,
};

impl SignIns {
    /// Brings a user's role, rooms and profile in line with these claims.
    pub(super) async fn apply_claims(
        &self,
        user: UserId,
        provider: &Provider,
        claims: &Claims,
    ) -> Result<(), Error> {
        self.apply_groups(user, provider, claims).await?;
        self.follow_profile(user, provider, claims).await
    }

    /// The same without the profile.
    pub(super) async fn apply_groups(
        &self,
        user: UserId,
        provider: &Provider,
        claims: &Claims,
    ) -> Result<(), Error> {
        let grants = Grants {
            administrator: claims.is_administrator(&provider.settings),
            rooms: claims.rooms(&provider.settings).into_iter().map(RoomId::from_u128).collect(),
        };
        self.grant(user, &provider.settings.issuer, Some(grants)).await
    }

    /// Replaces what this issuer grants. A room that the user has left since it was granted stays left.
    pub(super) async fn grant(
        &self,
        user: UserId,
        issuer: &str,
        grants: Option<Grants>,
    ) -> Result<(), Error> {
        let access = self.provider_sessions.change_access(user, |access| match &grants {
            Some(grants) => _ = access.wanted.insert(issuer.to_owned(), grants.clone()),
            None => _ = access.wanted.remove(issuer),
        });
        let access = access.await?;
        let wanted = Grants {
            administrator: access.wanted.values().any(|grants| grants.administrator),
            rooms: access.wanted.values().flat_map(|grants| &grants.rooms).copied().collect(),
        };
        if wanted.administrator {
            self.give_role(user).await?;
        } else if access.owned.administrator {
            self.take_role(user).await?;
        }
        for &room in access.owned.rooms.difference(&wanted.rooms) {
            self.take_room(user, room).await?;
        }
        for &room in wanted.rooms.difference(&access.applied.rooms) {
            self.give_room(user, room).await?;
        }
        if wanted != access.applied {
            self.provider_sessions.change_access(user, |access| access.applied.clone_from(&wanted)).await?;
        }
        Ok(())
    }

    async fn give_role(&self, user: UserId) -> Result<(), Error> {
        if self.server_rights.administration().await?.administrators.contains(&user) {
            return Ok(());
        }
        self.provider_sessions.change_access(user, |access| access.owned.administrator = true).await?;
        match self.administrators.appoint(Principal::Operator, user).await {
            Err(Error::Refused(refusal))
                if matches!(refusal.code, ErrorCode::Conflict | ErrorCode::TooMany) =>
            {
                tracing::warn!(%user, reason = %refusal.message, "a user does not get the role that their group grants");
                Ok(())
            }
            Err(error) => Err(error),
            Ok(()) => self.accounts.create_first_room(user).await,
        }
    }

    /// Also from the last administrator: the operator can appoint another one.
    async fn take_role(&self, user: UserId) -> Result<(), Error> {
        if self.server_rights.administration().await?.administrators.contains(&user) {
            self.administrators.remove_role(Principal::Operator, user, true).await?;
        }
        self.provider_sessions
            .change_access(user, |access| access.owned.administrator = false)
            .await
            .map(drop)
    }

    async fn give_room(&self, user: UserId, room: RoomId) -> Result<(), Error> {
        if self.store.member(room, user).await?.is_some_and(|member| member.state == MemberState::Joined) {
            return Ok(());
        }
        self.provider_sessions.change_access(user, |access| _ = access.owned.rooms.insert(room)).await?;
        let added = self.rooms.administer(room, OPERATOR, AdminCommand::Add(user)).await;
        self.audit_membership(added.map(drop), Action::MemberAdded, user, room).await
    }

    async fn take_room(&self, user: UserId, room: RoomId) -> Result<(), Error> {
        if self.store.member(room, user).await?.is_some_and(|member| member.state == MemberState::Joined) {
            let left = self.rooms.command(room, user, RoomCommand::Leave).await;
            self.audit_membership(left.map(drop), Action::MemberKicked, user, room).await?;
        }
        self.provider_sessions
            .change_access(user, |access| _ = access.owned.rooms.remove(&room))
            .await
            .map(drop)
    }

    /// A room that is deleted or encrypted, a ban, or the rule for a room's last owner must not keep a user from signing in.
    async fn audit_membership(
        &self,
        result: Result<(), Refusal>,
        action: Action,
        user: UserId,
        room: RoomId,
    ) -> Result<(), Error> {
        match result {
            Ok(()) => self.audit.record(Principal::Operator.action(action, user).with_detail(room)).await,
            Err(refusal) if may_succeed_later(&refusal) => return Err(refusal.into()),
            Err(refusal) => {
                tracing::warn!(%user, %room, reason = %refusal.message, "a membership can't follow the user's groups")
            }
        }
        Ok(())
    }
}
