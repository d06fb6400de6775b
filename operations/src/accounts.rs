//! Creates accounts, and lets users change their own.
//!
//! If registration needs an invitation, that is a link to a room or to the server itself. A room counts the users who join it with the
//! link, so the new user joins at once. The uses of links to the server are counted here.

use std::{net::IpAddr, sync::Arc};

use actors::{rooms::RoomCommand, session::Refusal, users::SignOutScope};
use protocol::{CloseCode, ErrorCode, RoomId, UserId, limits};
use store::{
    accounts::{NewUser, ProfileChange, SERVER_INVITES, UserRecord},
    members::DerivedUpdates,
    people::StatusText,
};

use crate::{
    audit::Action,
    auth::sign_ins::SignInTokens,
    context::{Operations, Registration},
    error::{Error, FieldError},
    invitations::invalid_invite,
    principal::{Principal, SignedIn},
    validate::Validator,
};

/// Avatar colours of new accounts; the account's id picks one. Dark enough for white text.
const COLOURS: [&str; 8] =
    ["#b3261e", "#8c4a00", "#5d6200", "#1f6b2c", "#006a6a", "#0061a4", "#4f4cb0", "#8a3d93"];

/// What somebody has entered to create their own account. Not `Debug`, because of the password.
pub struct NewAccount<'a> {
    /// The name to sign in with.
    pub name: &'a str,
    /// The password.
    pub password: &'a str,
    /// An e-mail address, which gets a link to confirm it.
    pub email: Option<&'a str>,
    /// The full name.
    pub full_name: Option<&'a str>,
    /// The room and the secret of an invitation link.
    pub invite: Option<(RoomId, &'a str)>,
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
        let invite = self.needed_invite(new.invite).await?;
        let mut rules = Validator::default();
        let name = rules.user_name(new.name);
        rules.password("password", new.password);
        let email = new.email.map(|email| rules.email(email, self.mailer.as_ref()));
        let full_name = new.full_name.map(|name| rules.full_name(name)).filter(|name| !name.is_empty());
        rules.finish()?;
        let account = self.new_record(UserId::from_u128, name, new.password).await?;
        let account = UserRecord { email, full_name, ..account };
        match invite {
            None => self.store_account(&account).await?,
            Some((SERVER_INVITES, secret)) => self.store_with_server_invite(&account, secret).await?,
            Some((room, secret)) => self.store_with_room_invite(&account, room, secret).await?,
        }
        self.audit(Principal::User(account.user, address).action(Action::AccountCreated, account.user)).await;
        self.ask_new_user_to_confirm(&account);
        Ok(self.auth.create_sign_in(account, label).await?)
    }

    /// Creates an account for somebody else, whatever the [`Registration`].
    ///
    /// # Errors
    /// `forbidden`, `invalid` or `taken`.
    pub async fn create_account(
        &self,
        by: Principal,
        name: &str,
        password: &str,
    ) -> Result<UserRecord, Error> {
        self.require_administrator(by)?;
        let name = Validator::check(|rules| {
            rules.password_length("password", password);
            rules.user_name(name)
        })?;
        let account = self.new_record(UserId::from_u128, name, password).await?;
        self.store_account(&account).await?;
        self.try_audit(by.action(Action::AccountCreated, account.user)).await?;
        Ok(account)
    }

    /// Changes the caller's profile, and returns it.
    pub async fn update_profile(&self, caller: SignedIn, change: ProfileChange) -> Result<UserRecord, Error> {
        let change = Validator::check(|rules| ProfileChange {
            display_name: change.display_name.map(|name| rules.display_name(&name)),
            full_name: change.full_name.map(|name| rules.full_name(&name)),
            colour: change.colour.map(|colour| rules.colour(&colour)),
        })?;
        let account = self.store.update_profile(caller.user, &change).await?;
        self.users.profile_changed(caller.user);
        account.ok_or_else(account_deleted)
    }

    /// Sets the caller's status text. An empty text removes it.
    pub async fn set_status_text(
        &self,
        caller: SignedIn,
        StatusText { text, until }: StatusText,
    ) -> Result<(), Error> {
        let mut rules = Validator::default();
        let text = rules.status_text(&text);
        let is_later = until.is_none_or(|until| until > self.clock.now() && until <= limits::MAX_COUNTER);
        rules.require(is_later, "until", "must be in the future");
        rules.finish()?;
        let status = Some(StatusText { text, until }).filter(|status| !status.text.is_empty());
        self.store.set_status_text(caller.user, status.as_ref()).await?;
        self.users.profile_changed(caller.user);
        Ok(())
    }

    /// Changes the caller's password, and signs out their other devices.
    pub async fn change_password(&self, caller: SignedIn, old: &str, new: &str) -> Result<(), Error> {
        Validator::check(|rules| rules.password("new_password", new))?;
        self.auth.check_password(&self.own_record(caller.user).await?, old, caller.device).await?;
        if !self.store.set_password(caller.user, &self.auth.hash_password(new).await?).await? {
            return Err(account_deleted());
        }
        self.revoke_sessions(caller.user, SignOutScope::AllExcept(Some(caller.device)), CloseCode::SignedOut)
            .await?;
        self.audit(caller.action(Action::AccountPasswordChanged, caller.user)).await;
        Ok(())
    }

    /// The account of a user, or `not_found`.
    pub async fn existing_user(&self, user: UserId) -> Result<UserRecord, Error> {
        let found = self.store.user(user).await?;
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such user"))
    }

    /// The account of a signed-in user.
    pub async fn own_record(&self, user: UserId) -> Result<UserRecord, Error> {
        self.store.user(user).await?.ok_or_else(account_deleted)
    }

    /// The record of any new account. `id` makes its id from random bits.
    pub(crate) async fn new_record(
        &self,
        id: fn(u128) -> UserId,
        name: String,
        password: &str,
    ) -> Result<UserRecord, Error> {
        let password_hash = self.auth.hash_password(password).await?;
        let user = id(self.random.bits());
        Ok(UserRecord {
            user,
            display_name: name.clone(),
            name,
            full_name: None,
            email: None,
            colour: COLOURS[user.as_u128() as usize % COLOURS.len()].to_owned(),
            password_hash,
            disabled: false,
            created_at: self.clock.now(),
            avatar: None,
        })
    }

    /// Stores a new account, unless its name is taken.
    pub(crate) async fn store_account(&self, account: &UserRecord) -> Result<(), Error> {
        match self.store.create_user(account).await? {
            NewUser::Created => Ok(()),
            NewUser::NameTaken => {
                let message = "this name is already taken";
                let fields = vec![FieldError { field: "name", message: message.into() }];
                Err(Error::Fields { refusal: Refusal::new(ErrorCode::Taken, message), fields })
            }
        }
    }

    /// The invitation, if registration needs one. Refuses a client that may not create an account.
    async fn needed_invite<'a>(
        &self,
        shown: Option<(RoomId, &'a str)>,
    ) -> Result<Option<(RoomId, &'a str)>, Error> {
        match (self.policy.registration, shown) {
            (Registration::Open, _) => Ok(None),
            (Registration::Closed, _) => {
                Err(Error::new(ErrorCode::Forbidden, "this server accepts no new accounts"))
            }
            (Registration::Invited, None) => {
                Err(Error::new(ErrorCode::Forbidden, "a new account needs an invitation link"))
            }
            (Registration::Invited, Some((room, secret))) => {
                self.valid_invite(room, secret).await?;
                let is_room = self.store.room(room).await?.is_some_and(|room| !room.deleted);
                if is_room || room == SERVER_INVITES { Ok(shown) } else { Err(invalid_invite()) }
            }
        }
    }

    /// One account at a time, so that this server counts exactly. Several servers may each accept an account for the last use.
    async fn store_with_server_invite(&self, account: &UserRecord, secret: &str) -> Result<(), Error> {
        let _turn = self.server_invites.lock().await;
        let invite = self.valid_invite(SERVER_INVITES, secret).await?;
        self.store_account(account).await?;
        let invites = vec![(invite.invite, invite.uses.saturating_add(1))];
        Ok(self
            .store
            .put_derived(SERVER_INVITES, &DerivedUpdates { invites, ..DerivedUpdates::default() })
            .await?)
    }

    async fn store_with_room_invite(
        &self,
        account: &UserRecord,
        room: RoomId,
        secret: &str,
    ) -> Result<(), Error> {
        let invite = Some(self.valid_invite(room, secret).await?);
        self.store_account(account).await?;
        match self.rooms.command(room, account.user, RoomCommand::Join { invite }).await {
            Ok(_) => Ok(()),
            Err(refusal) if refusal.code == ErrorCode::InviteInvalid => {
                // Other users have used the link up meanwhile, so this account should not exist.
                self.store.set_disabled(account.user, true).await?;
                Err(refusal.into())
            }
            Err(refusal) => {
                tracing::warn!(code = ?refusal.code, "a new user could not join the room of the invitation yet");
                Ok(())
            }
        }
    }
}

/// The refusal for a signed-in user whose account is gone.
fn account_deleted() -> Error {
    Error::new(ErrorCode::Unauthenticated, "this account no longer exists")
}
