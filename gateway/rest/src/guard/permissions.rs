//! Enforces the permission that a route declares, after the caller has been authenticated.

use axum::{
    body::{Body, Bytes},
    extract::{FromRequest, FromRequestParts, Request},
};
use http::request::Parts;
use operations::{
    AdminRole, SignedIn,
    room_access::{DeferredRoom, RoomAccess, require_not_banned, require_room_role},
};
use protocol::{ErrorCode, RoomId, UserId, entry::Role};
use store::rules::programs::backends::{BackendId, ExternalId};

use super::checked::{grant, parameter};
use crate::{
    context::Rest,
    extract::unreadable,
    problem::Problem,
    routes::{Access, Owned, Permission, Restricted},
};

/// Refuses the request, or adds to it what its handler may use.
pub(super) async fn enforce(rest: &Rest, access: Access, request: Request) -> Result<Request, Problem> {
    let (parts, body) = request.into_parts();
    let mut check = Check { rest, access, parts, body };
    check.run().await?;
    Ok(Request::from_parts(check.parts, check.body))
}

struct Check<'a> {
    rest: &'a Rest,
    access: Access,
    parts: Parts,
    body: Body,
}

impl Check<'_> {
    async fn run(&mut self) -> Result<(), Problem> {
        let (rest, is_deferred) = (self.rest, self.access.is_deferred);
        match self.access.permission {
            // Authentication is the whole check.
            Permission::Anyone | Permission::Proof | Permission::SignedIn | Permission::Backend(_) => {}
            Permission::LimitedAdministrator => {
                rest.server_rights.require_role(self.caller().await?.into(), AdminRole::Limited).await?;
            }
            Permission::Administrator => {
                rest.server_rights.require_administrator(self.caller().await?.into()).await?;
            }
            Permission::Own(owned) => self.own(owned).await?,
            Permission::Enter | Permission::Leave => {
                let (room, user) = self.room_and_user().await?;
                grant(&mut self.parts, rest.room_access.precheck(room, user, require_not_banned).await?);
            }
            Permission::Admin if is_deferred => self.precheck_role(Role::Admin).await?,
            Permission::Owner if is_deferred => self.precheck_role(Role::Owner).await?,
            // A check here would repeat the operation's reads, and refuse the repeat of a send whose author was muted since.
            Permission::Read | Permission::Member | Permission::Send if is_deferred => {
                let (room, _) = self.room_and_user().await?;
                grant(&mut self.parts, DeferredRoom::new(room));
            }
            Permission::See => {
                let (room, user) = self.room_and_user().await?;
                self.grant_room(rest.room_access.visible(room, user).await?);
            }
            Permission::Member => {
                let (room, user) = self.room_and_user().await?;
                grant(&mut self.parts, rest.room_access.require_member(room, user).await?);
                grant(&mut self.parts, room);
            }
            Permission::Read => self.room(RoomAccess::may_read).await?,
            Permission::Send => self.room(|access| access.may_send(rest.clock.now())).await?,
            Permission::Admin if let Some(permission) = self.access.room_permission => {
                self.room(|access| access.is_permitted(permission, rest.clock.now())).await?;
            }
            Permission::Admin => self.room(RoomAccess::may_administer).await?,
            Permission::OwnerOrStaff | Permission::Staff => self.staff().await?,
            Permission::Owner => {
                self.room(|access| {
                    require_room_role(&access.member, Role::Owner).and(access.may_administer())
                })
                .await?
            }
        }
        // What restricted administrators of a room can't do lets other people or programs into it.
        let lets_in = matches!(self.access.permission, Permission::Admin | Permission::Own(Owned::BotInRoom));
        if lets_in && self.access.restricted != Restricted::All {
            let room = parameter(&mut self.parts, "room").await?;
            rest.backends.refuse_agent(room, self.caller().await?.user).await?;
        }
        Ok(())
    }

    async fn own(&mut self, owned: Owned) -> Result<(), Problem> {
        let (rest, caller) = (self.rest, self.caller().await?);
        let parts = &mut self.parts;
        match owned {
            Owned::Bot => {
                let bot = rest.bots.managed_bot(caller, parameter(parts, "bot").await?).await?;
                grant(parts, bot);
            }
            Owned::BotInRoom => {
                let bot = rest.bots.own_bot(caller, parameter(parts, "bot").await?).await?;
                grant(parts, bot);
                self.room(RoomAccess::may_read).await?;
            }
            Owned::Upload => {
                let (_, upload) = rest.upload_of(caller.user, parameter(parts, "upload").await?).await?;
                grant(parts, upload);
            }
            Owned::CommandRun => {
                let (room, run) = (parameter(parts, "room").await?, parameter(parts, "run").await?);
                grant(parts, rest.bots.own_run(caller, room, run).await?);
            }
            Owned::ExternalRoom => {
                let id = ExternalId::new(parameter::<String>(parts, "id").await?)
                    .map_err(|error| Problem::new(ErrorCode::Invalid, error.to_string()))?;
                let room = rest.backends.room_of_own_backend(caller.user, &id).await?;
                self.grant_room(rest.room_access.visible(room, caller.user).await?);
            }
        }
        Ok(())
    }

    async fn room(
        &mut self,
        rule: impl FnOnce(RoomAccess) -> Result<RoomAccess, operations::Error>,
    ) -> Result<(), Problem> {
        let (room, user) = self.room_and_user().await?;
        let access = self.rest.room_access.of(room, user).await?;
        self.grant_room(rule(access)?);
        Ok(())
    }

    async fn staff(&mut self) -> Result<(), Problem> {
        let (room, user) = self.room_and_user().await?;
        let access = self.rest.room_access.of(room, user).await?;
        let as_owner = require_room_role(&access.member, Role::Owner);
        if self.access.permission == Permission::OwnerOrStaff
            && (as_owner.is_ok() || BackendId::of_room(room).is_none())
        {
            as_owner?;
        } else {
            grant(&mut self.parts, self.rest.backends.require_staff(&access).await?);
        }
        self.grant_room(access);
        Ok(())
    }

    async fn precheck_role(&mut self, role: Role) -> Result<(), Problem> {
        let (room, user) = self.room_and_user().await?;
        let room =
            self.rest.room_access.precheck(room, user, |member| require_room_role(member, role)).await?;
        grant(&mut self.parts, room);
        Ok(())
    }

    fn grant_room(&mut self, access: RoomAccess) {
        grant(&mut self.parts, access.id());
        grant(&mut self.parts, access);
    }

    async fn caller(&mut self) -> Result<SignedIn, Problem> {
        SignedIn::from_request_parts(&mut self.parts, self.rest).await
    }

    /// Waits for the body if the guard's check is final. Otherwise a client could pass the check, and finish its request after a ban.
    async fn room_and_user(&mut self) -> Result<(RoomId, UserId), Problem> {
        let room = parameter(&mut self.parts, "room").await?;
        if !(self.parts.method.is_safe() || self.access.is_transfer || self.access.is_deferred) {
            let request = Request::from_parts(self.parts.clone(), std::mem::take(&mut self.body));
            self.body = Bytes::from_request(request, &()).await.map_err(unreadable)?.into();
        }
        Ok((room, self.caller().await?.user))
    }
}
