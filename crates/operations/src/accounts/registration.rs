//! Creates the account of a client that is not signed in.
//!
//! If registration needs an invitation, that is a link to a room or to the server itself. A room counts the users who join it with the
//! link, so the new user joins at once. The uses of links to the server are counted here.

use std::{net::IpAddr, sync::Arc};

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{ErrorCode, InviteId, RoomId, UserId};
use store::{
    accounts::{SERVER_INVITES, UserRecord},
    members::{DerivedUpdates, InviteRecord},
};

use crate::{
    accounts::invitations::invalid_invite,
    audit::Action,
    auth::sign_ins::SignInTokens,
    context::Operations,
    error::{Error, may_succeed_later},
    jobs::Job,
    principal::{OPERATOR, Principal},
    server::settings::Registration,
    validate::Validator,
};

/// What somebody has entered to create their own account. Not `Debug`, because of the password.
pub struct NewAccount<'a> {
    /// The name to sign in with.
    pub name: &'a str,
    /// The password.
    pub password: &'a str,
    /// An e-mail address, which gets a link to confirm it.
    pub email: Option<&'a str>,
    /// The name that others see. Default: `name`.
    pub display_name: Option<&'a str>,
    /// The full name.
    pub full_name: Option<&'a str>,
    /// The room and the secret of an invitation link.
    pub invite: Option<(RoomId, &'a str)>,
    /// The secret of the setup link.
    pub setup_token: Option<&'a str>,
    /// Whether the client asks for the rooms that newcomers join.
    pub joins_default_rooms: bool,
}

/// Why a client may create an account.
#[derive(Clone, Copy)]
enum Admission<'a> {
    Open,
    Setup(&'a str),
    ServerInvite(&'a str),
    RoomInvite(RoomId, &'a str),
}

impl Operations {
    /// Creates an account for a client that is not signed in, and signs it in as the device `label`.
    ///
    /// # Errors
    /// `forbidden` or `invite_invalid` by the [`Registration`]; `invalid`; `taken`.
    pub async fn register(
        self: &Arc<Self>,
        address: IpAddr,
        new: NewAccount<'_>,
        label: &str,
    ) -> Result<SignInTokens, Error> {
        let admission = self.admission(&new).await?;
        let account = self.checked_account(&new).await?;
        let new_user = Principal::User(account.user, address);
        let invite = match admission {
            Admission::Open => self.store_account(&account).await.map(|()| None)?,
            Admission::Setup(token) => {
                self.store_first_administrator(new_user, &account, token).await.map(|()| None)?
            }
            Admission::ServerInvite(secret) => Some(self.store_with_server_invite(&account, secret).await?),
            Admission::RoomInvite(room, secret) => {
                Some(self.store_with_room_invite(&account, room, secret).await?)
            }
        };
        let detail = invite.map(|invite| invite.to_string()).unwrap_or_default();
        self.audit(new_user.action(Action::AccountCreated, account.user).with_detail(detail)).await;
        self.join_first_rooms(account.user, invite, new.joins_default_rooms).await;
        self.ask_new_user_to_confirm(&account);
        self.usage.note_active(account.user, self.clock.now());
        Ok(self.auth.create_sign_in(account, label).await?)
    }

    /// The invitation with this secret, if an account can be created with it now. Otherwise `invite_invalid`.
    pub async fn invite_for_new_account(&self, room: RoomId, secret: &str) -> Result<InviteRecord, Error> {
        let invite = self.valid_invite(room, secret).await?;
        let is_room = self.store.room(room).await?.is_some_and(|room| !room.deleted);
        let document = self.administration().await?;
        let registration = self.settings_in(&document).registration;
        let is_allowed = match invite.created_by {
            OPERATOR => registration != Registration::Closed,
            // Nobody needs this link for an account, and the room decides whom it admits.
            _ if is_room && registration == Registration::Open => true,
            creator => self.permissions_in(&document, creator).invite,
        };
        if is_allowed && (is_room || room == SERVER_INVITES) { Ok(invite) } else { Err(invalid_invite()) }
    }

    /// Makes a new user a member of the rooms of their invitation, and of those for all newcomers. After a failure, a job goes on.
    pub(crate) async fn join_first_rooms(
        &self,
        user: UserId,
        invite: Option<InviteId>,
        wants_defaults: bool,
    ) {
        if self.first_rooms(invite, wants_defaults).await.is_ok_and(|rooms| rooms.is_empty()) {
            return;
        }
        let work = Box::pin(self.admit_to_first_rooms(user, invite, wants_defaults));
        if let Err(error) =
            self.jobs.run_now(Job::JoinFirstRooms { user, invite, wants_defaults }, work).await
        {
            tracing::warn!(%error, "a new user could not join their first rooms yet");
        }
    }

    pub(crate) async fn admit_to_first_rooms(
        &self,
        user: UserId,
        invite: Option<InviteId>,
        wants_defaults: bool,
    ) -> Result<(), Error> {
        for room in self.first_rooms(invite, wants_defaults).await? {
            match self.rooms.administer(room, user, AdminCommand::Admit).await {
                Err(refusal) if may_succeed_later(&refusal) => return Err(refusal.into()),
                // The room was deleted or encrypted after it was chosen.
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    async fn first_rooms(
        &self,
        invite: Option<InviteId>,
        wants_defaults: bool,
    ) -> Result<Vec<RoomId>, Error> {
        let settings = self.settings().await?;
        let mut rooms = if wants_defaults || settings.default_rooms_for_api {
            settings.default_rooms
        } else {
            Vec::new()
        };
        if let Some(invite) = invite {
            rooms.extend(self.invite_details(invite).await?.rooms);
        }
        Ok(rooms)
    }

    async fn admission<'a>(&self, new: &NewAccount<'a>) -> Result<Admission<'a>, Error> {
        self.require_passwords()?;
        if let Some(token) = new.setup_token {
            return self.check_setup_link(token).await.map(|()| Admission::Setup(token));
        }
        match (self.settings().await?.registration, new.invite) {
            (Registration::Closed, _) => {
                Err(Error::new(ErrorCode::Forbidden, "this server accepts no new accounts"))
            }
            (Registration::Invited, None) => {
                Err(Error::new(ErrorCode::Forbidden, "a new account needs an invitation link"))
            }
            (Registration::Invited, Some((room, secret))) => {
                self.invite_for_new_account(room, secret).await?;
                let is_to_server = room == SERVER_INVITES;
                Ok(if is_to_server {
                    Admission::ServerInvite(secret)
                } else {
                    Admission::RoomInvite(room, secret)
                })
            }
            (Registration::Open, Some((SERVER_INVITES, secret))) => {
                match self.invite_for_new_account(SERVER_INVITES, secret).await {
                    Ok(_) => Ok(Admission::ServerInvite(secret)),
                    Err(Error::Refused(_)) => Ok(Admission::Open),
                    Err(error) => Err(error),
                }
            }
            (Registration::Open, _) => Ok(Admission::Open),
        }
    }

    async fn checked_account(&self, new: &NewAccount<'_>) -> Result<UserRecord, Error> {
        let mut rules = Validator::default();
        let name = rules.user_name(new.name);
        rules.password("password", new.password);
        let email = new.email.map(|email| rules.email(email, self.mailer.as_ref()));
        let display_name = new.display_name.map_or_else(|| name.clone(), |name| rules.display_name(name));
        let full_name = new.full_name.map(|name| rules.full_name(name)).filter(|name| !name.is_empty());
        rules.finish()?;
        let account = self.new_record(UserId::from_u128, name, new.password).await?;
        Ok(UserRecord { email, display_name, full_name, ..account })
    }

    /// One account at a time, so that this server counts exactly. Several servers may each accept an account for the last use.
    async fn store_with_server_invite(&self, account: &UserRecord, secret: &str) -> Result<InviteId, Error> {
        let _turn = self.server_invites.lock().await;
        let InviteRecord { invite, uses, .. } = self.valid_invite(SERVER_INVITES, secret).await?;
        self.store_account(account).await?;
        let counted =
            DerivedUpdates { invites: vec![(invite, uses.saturating_add(1))], ..DerivedUpdates::default() };
        self.store.put_derived(SERVER_INVITES, &counted).await?;
        if let Err(error) = self.note_invite_use(invite, account.user).await {
            tracing::warn!(%error, "a new user is missing from the list of those who have used an invitation");
        }
        Ok(invite)
    }

    async fn store_with_room_invite(
        &self,
        account: &UserRecord,
        room: RoomId,
        secret: &str,
    ) -> Result<InviteId, Error> {
        let invite = self.valid_invite(room, secret).await?;
        let id = invite.invite;
        self.store_account(account).await?;
        match self.rooms.command(room, account.user, RoomCommand::Join { invite: Some(invite) }).await {
            Ok(_) => {}
            Err(refusal) if refusal.code == ErrorCode::InviteInvalid => {
                // Other users have used the link up meanwhile, so this account should not exist.
                self.disable(account.user).await?;
                return Err(refusal.into());
            }
            Err(refusal) => {
                tracing::warn!(code = ?refusal.code, "a new user could not join the room of the invitation yet");
            }
        }
        Ok(id)
    }
}
