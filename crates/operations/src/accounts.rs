//! Creates accounts for the operator, and lets users change their own.
//!
//! * [`joining`]: what every new user passes; [`registration`], with [`invitations`], [`server_invites`] and [`invite_lists`];
//! * `emails` and `password_reset`, with `mail_links`;
//! * [`claims`]: people take over imported accounts, with [`claim_mails`]; `imported`: keeps them from creating second ones;
//! * [`profile_details`]: job titles and time zones;
//! * [`guests`]: what restricted users may see;
//! * `states`: changes the kind or the state of an account; `suspension`: for users who may have left.

pub mod claim_mails;
pub mod claims;
mod emails;
pub mod guests;
pub(crate) mod imported;
pub mod invitations;
pub mod invite_lists;
pub mod joining;
pub(crate) mod mail_links;
mod password_reset;
pub mod profile_details;
pub mod registration;
pub mod server_invites;
mod states;
mod stored_mails;
mod suspension;

use actors::{session::Refusal, users::SignOutScope};
use protocol::{CloseCode, ErrorCode, UserId, limits};
use store::traits::{
    accounts::{AccountKind, AccountState, NewUser, ProfileChange, UserRecord},
    people::StatusText,
};

use self::{
    joining::{Entrance, Newcomer},
    profile_details::DetailsChange,
};
use crate::{
    audit::Action,
    context::Operations,
    error::{Error, FieldError, NextStep},
    principal::{Principal, SignedIn},
    validate::Validator,
};

/// Avatar colours of new accounts; the account's id picks one. Dark enough for white text.
const COLOURS: [&str; 8] =
    ["#b3261e", "#8c4a00", "#5d6200", "#1f6b2c", "#006a6a", "#0061a4", "#4f4cb0", "#8a3d93"];

impl Operations {
    /// Creates an account for somebody else, whoever may register.
    ///
    /// # Errors
    /// `forbidden`, `invalid` or `taken`.
    pub async fn create_account(
        &self,
        by: Principal,
        name: &str,
        password: &str,
    ) -> Result<UserRecord, Error> {
        self.require_administrator(by).await?;
        let name = Validator::check(|rules| {
            rules.password_length("password", password);
            rules.user_name(name)
        })?;
        let account = self.new_record(UserId::from_u128, name, password).await?;
        let newcomer = Newcomer {
            account,
            entrance: Entrance::Free,
            issuer: None,
            verified_email: None,
            joins_default_rooms: false,
        };
        Box::pin(self.admit(by, newcomer)).await
    }

    /// Changes the caller's profile, and returns it.
    pub async fn update_profile(
        &self,
        caller: SignedIn,
        change: ProfileChange,
        details: DetailsChange,
    ) -> Result<UserRecord, Error> {
        let change = Validator::check(|rules| ProfileChange {
            display_name: change.display_name.map(|name| rules.display_name(&name)),
            full_name: change.full_name.map(|name| rules.full_name(&name)),
            colour: change.colour.map(|colour| rules.colour(&colour)),
        })?;
        self.change_profile_details(caller.user, details).await?;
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
        Ok(UserRecord { password_hash, ..self.blank_record(id(self.random.bits()), name) })
    }

    /// The record of a new member without a password.
    pub(crate) fn blank_record(&self, user: UserId, name: String) -> UserRecord {
        UserRecord {
            user,
            display_name: name.clone(),
            name,
            full_name: None,
            email: None,
            colour: colour_of(user),
            password_hash: String::new(),
            kind: AccountKind::Member,
            state: AccountState::Active,
            protected: false,
            created_at: self.clock.now(),
            avatar: None,
        }
    }

    /// Stores a new account, unless its name is taken.
    pub(crate) async fn store_account(&self, account: &UserRecord) -> Result<(), Error> {
        match self.store.create_user(account).await? {
            NewUser::Created => Ok(()),
            NewUser::NameTaken => match self.store.user_by_name(&account.name).await? {
                Some(holder) if self.is_claimable(&holder).await? => {
                    Err(Error::NextStep(NextStep::ClaimAccount))
                }
                Some(_) | None => Err(name_taken()),
            },
        }
    }
}

/// The colour of a new account.
fn colour_of(user: UserId) -> String {
    COLOURS[user.as_u128() as usize % COLOURS.len()].to_owned()
}

/// The refusal for a signed-in user whose account is gone.
fn account_deleted() -> Error {
    Error::new(ErrorCode::Unauthenticated, "this account no longer exists")
}

pub(crate) fn name_taken() -> Error {
    let message = "this name is already taken";
    let fields = vec![FieldError { field: "name", message: message.into() }];
    Error::Fields { refusal: Refusal::new(ErrorCode::Taken, message), fields }
}
