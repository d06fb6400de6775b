//! The users of a backend.
//!
//! Such an account is erased if it has no [`ExternalIdentity`]: that is stored before the account, and an erasure deletes it before it
//! clears the profile. So whoever changes a user and still finds the identity afterwards has not undone an erasure.

use protocol::{ErrorCode, UserId};
use store::{
    rules::programs::backends::{
        Backend, BackendId, DataObject, ExternalId, ExternalIdentity, OwnData, UserDetails,
    },
    traits::{
        accounts::{AccountKind, ProfileChange, UserRecord},
        documents::Record,
    },
};

use super::{BackendCaller, Backends};
use crate::{audit::Action, error::Error, principal::SignedIn, validate::Validator};

/// The display name of a user until the backend gives one. The product's id may be an e-mail address, which others must not see.
const UNNAMED: &str = "Guest";
/// Most bytes of the URL of a picture.
const PICTURE_BYTES: usize = 2_000;

/// A user of a backend.
#[derive(Debug)]
pub struct BackendUser {
    /// The account.
    pub account: UserRecord,
    /// Its picture and data.
    pub details: UserDetails,
}

/// What a backend says about a user. What is absent stays.
#[derive(Debug, Default)]
pub struct UserChange {
    /// The display name. A long one is cut, because the product's rules for names are not ours.
    pub name: Option<String>,
    /// The URL of a picture. An empty one removes it.
    pub picture: Option<String>,
    /// The product's data.
    pub own: OwnData,
    /// Whether the user is kept out.
    pub disabled: Option<bool>,
    /// Whether the user is a program.
    pub is_bot: Option<bool>,
}

impl Backends {
    /// Creates or changes a user.
    ///
    /// # Errors
    /// `invalid`; `conflict` if the user is erased.
    pub async fn put_user(
        &self,
        caller: &BackendCaller,
        id: &ExternalId,
        change: UserChange,
    ) -> Result<BackendUser, Error> {
        let display_name = Validator::check(|rules| {
            rules.picture(change.picture.as_deref().unwrap_or_default());
            rules.own_data("data", change.own.data.as_ref());
            rules.own_data("trusted", change.own.trusted.as_ref());
            change
                .name
                .as_deref()
                .map(|name| rules.display_name(&Validator::label(Some(name), Some(UNNAMED))))
        })?;
        let before = self.create_user(caller, id, display_name.as_deref()).await?.ok_or_else(erased)?;
        let user = before.user;
        let update = |old: UserDetails| UserDetails {
            user,
            picture: change.picture.clone().or(old.picture).filter(|url| !url.is_empty()),
            own: old.own.changed(&change.own),
            is_bot: change.is_bot.unwrap_or(old.is_bot),
        };
        let (details, mut is_changed) = self.change_details(user, update).await?;
        if display_name.as_ref().is_some_and(|name| *name != before.display_name) {
            self.store
                .update_profile(user, &ProfileChange { display_name, ..ProfileChange::default() })
                .await?;
            is_changed = true;
        }
        if let Some(disabled) = change.disabled {
            is_changed |= self.set_user_disabled(caller, &before, disabled).await?;
        }
        if !is_changed {
            return Ok(BackendUser { account: before, details });
        }
        self.users.profile_changed(user);
        Ok(BackendUser { account: self.unless_erased_meanwhile(caller, user).await?, details })
    }

    /// A user; `not_found` if there is none, or it is erased.
    pub async fn backend_user(&self, backend: &Backend, id: &ExternalId) -> Result<BackendUser, Error> {
        let account = self.live_account(backend, backend.user(id)).await?;
        let account = account.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such user"))?;
        Ok(BackendUser { details: UserDetails::of(&*self.store, account.user).await?, account })
    }

    /// Erases a user for good. One that does not exist is created first, so that a token which is under way can't do that later.
    pub async fn erase_backend_user(&self, caller: &BackendCaller, id: &ExternalId) -> Result<(), Error> {
        self.create_user(caller, id, None).await?;
        self.deletion.start_erasure(caller.principal(), caller.user(id), &()).await
    }

    /// Replaces the `data` of a backend's user, for that user.
    pub async fn set_own_data(&self, caller: SignedIn, data: DataObject) -> Result<(), Error> {
        let refusal = || Error::new(ErrorCode::Forbidden, "only the users of a backend have data");
        let backend = BackendId::of_user(caller.user).ok_or_else(refusal)?;
        let backend = self.credentials.backend(backend).await?.ok_or_else(refusal)?;
        super::refuse_unchecked_data(&backend)?;
        Validator::check(|rules| rules.own_data("data", Some(&data)))?;
        let own = OwnData { data: Some(data), trusted: None };
        let (_, is_changed) =
            self.change_details(caller.user, |old| UserDetails { own: old.own.changed(&own), ..old }).await?;
        if is_changed {
            self.users.profile_changed(caller.user);
            self.unless_erased_meanwhile(&backend, caller.user).await?;
        }
        Ok(())
    }

    /// The account of a user, which is created if it is new. `None` if it is erased.
    pub(crate) async fn create_user(
        &self,
        backend: &Backend,
        id: &ExternalId,
        display_name: Option<&str>,
    ) -> Result<Option<UserRecord>, Error> {
        let user = backend.user(id);
        if let Some(account) = self.store.user(user).await? {
            return Ok(backend.subject_of(&*self.store, user).await?.map(|_| account));
        }
        let identity = ExternalIdentity { user, issuer: backend.name.clone(), subject: id.to_string() };
        self.store.records().create(&identity).await?;
        // Nobody can guess it, and so take it first.
        let name = format!("zz-{:024x}", backend.derive("name", &[id.as_bytes()]) >> 32);
        let display_name = display_name.unwrap_or(UNNAMED).to_owned();
        let account = UserRecord {
            display_name,
            kind: AccountKind::BackendUser,
            ..self.directory.blank_record(user, name)
        };
        // Another request may have created it meanwhile, and then even erased it.
        self.store.create_user(&account).await?;
        let stored = self.store.user(user).await?;
        let stored = stored.ok_or_else(|| Error::new(ErrorCode::Unavailable, "the user is being created"))?;
        if stored.is_erased() {
            self.store.records::<ExternalIdentity>().delete(identity.key()).await?;
            return Ok(None);
        }
        Ok(Some(stored))
    }

    /// The account of a user, unless it is erased.
    pub(super) async fn live_account(
        &self,
        backend: &Backend,
        user: UserId,
    ) -> Result<Option<UserRecord>, Error> {
        let account = self.store.user(user).await?;
        Ok(backend.subject_of(&*self.store, user).await?.and(account))
    }

    /// Call this after a change: if an erasure has overtaken it, it is undone.
    async fn unless_erased_meanwhile(&self, backend: &Backend, user: UserId) -> Result<UserRecord, Error> {
        if let Some(account) = self.live_account(backend, user).await? {
            return Ok(account);
        }
        self.store.erase_profile(user).await?;
        self.store.records::<UserDetails>().delete(UserDetails::empty(user).key()).await?;
        Err(erased())
    }

    /// The new details, and whether they differ from the old ones.
    async fn change_details(
        &self,
        user: UserId,
        change: impl Fn(UserDetails) -> UserDetails + Send + Sync,
    ) -> Result<(UserDetails, bool), Error> {
        let mut details = UserDetails::empty(user);
        let key = details.key();
        let apply = |stored: Option<UserDetails>| {
            let old = stored.unwrap_or(UserDetails::empty(user));
            details = change(old.clone());
            (details != old).then(|| details.clone())
        };
        let is_changed = self.store.records().change(key, apply).await?.is_some();
        Ok((details, is_changed))
    }

    /// Whether that is a change.
    async fn set_user_disabled(
        &self,
        caller: &BackendCaller,
        account: &UserRecord,
        disabled: bool,
    ) -> Result<bool, Error> {
        let is_change = disabled != account.is_closed();
        if disabled {
            // Also in a repeat, because the first request may have ended before it closed the sockets.
            self.account_states.disable(account.user).await?;
        } else if is_change {
            self.account_states.enable(account.user).await?;
        }
        if is_change {
            let action = if disabled { Action::AccountDisabled } else { Action::AccountEnabled };
            self.audit.record(caller.principal().action(action, account.user)).await;
        }
        Ok(is_change)
    }
}

impl Validator {
    pub(crate) fn picture(&mut self, url: &str) {
        let is_url = ["https://", "http://"].iter().any(|scheme| url.starts_with(scheme));
        self.require(url.is_empty() || is_url, "picture", "must begin with https:// or http://");
        self.require(url.len() <= PICTURE_BYTES, "picture", "must have at most 2,000 bytes");
    }
}

pub(super) fn erased() -> Error {
    Error::new(ErrorCode::Conflict, "this user is erased, and the id can't be used again")
}
