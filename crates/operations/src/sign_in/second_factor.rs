//! Second factors of accounts with a password: passkeys, an authenticator app (TOTP), and recovery codes.
//!
//! * `record`: what is stored of a user, and whether a code is right; `setup`: adds a factor; `passkeys`: signs in and confirms with one.

pub(crate) mod passkeys;
pub(crate) mod record;
pub(crate) mod setup;

use std::net::IpAddr;

use protocol::{ErrorCode, UserId};
use store::{
    rules::programs::integrations::RecordId,
    traits::{accounts::UserRecord, documents::Record},
};

use self::record::SecondFactors;
pub use self::{record::PasskeyRecord, setup::AddedFactor};
use super::SignIns;
use crate::{
    audit::Action,
    credentials::events::AuthMethod,
    error::{Error, SecondFactorNeeded},
    notices::Notice,
    principal::{Principal, SignedIn},
};

impl SignIns {
    /// Removes the caller's authenticator app.
    ///
    /// # Errors
    /// `not_found`; `conflict` for the last factor of a user who needs one.
    pub async fn remove_totp(&self, caller: SignedIn, password: Option<&str>) -> Result<(), Error> {
        self.remove_factor(caller, password, "totp", SecondFactors::remove_totp).await
    }

    /// The same for a passkey.
    pub async fn remove_passkey(
        &self,
        caller: SignedIn,
        id: RecordId,
        password: Option<&str>,
    ) -> Result<(), Error> {
        self.remove_factor(caller, password, "passkey", |factors| factors.remove_passkey(id)).await
    }

    /// Replaces the caller's recovery codes, and returns the new ones.
    ///
    /// # Errors
    /// `conflict` for a user without a second factor.
    pub async fn renew_recovery_codes(
        &self,
        caller: SignedIn,
        password: Option<&str>,
    ) -> Result<Vec<String>, Error> {
        self.sessions.confirm_unless_new(caller, password).await?;
        let vault = self.credentials.vault().await?;
        let renew = |factors: &mut SecondFactors| match factors.has_any() {
            true => Ok(factors.renew_recovery_codes(vault, &*self.random)),
            false => Err(Error::new(ErrorCode::Conflict, "add a passkey or an authenticator app first")),
        };
        let codes = self.change_factors(caller.user, renew).await?;
        self.audit.record(caller.action(Action::AccountRecoveryCodesCreated, caller.user)).await;
        Ok(codes)
    }

    /// Removes all second factors of a user who has lost them, and tells that user.
    ///
    /// # Errors
    /// `conflict` if they have none.
    pub async fn reset_second_factor(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let account = self.directory.person(user).await?;
        let factors = self.second_factors(user).await?;
        if !factors.has_any() {
            // An earlier attempt may have failed at this step.
            self.settle_protection(user).await?;
            return Err(Error::new(ErrorCode::Conflict, "this user has no second factor"));
        }
        self.notices
            .tell_user(
                &account,
                self.random.bits(),
                &Notice::SecondFactorReset { by: self.directory.name_of(by).await? },
            )
            .await?;
        self.audit.try_record(by.action(Action::AccountSecondFactorReset, user)).await?;
        self.store.records::<SecondFactors>().delete(factors.key()).await?;
        self.settle_protection(user).await
    }

    /// Decides whether a user whose password was right may sign in.
    pub(super) async fn check_second_factor(
        &self,
        account: &UserRecord,
        code: Option<&str>,
        address: IpAddr,
    ) -> Result<(), Error> {
        let (user, factors) = (account.user, self.second_factors(account.user).await?);
        let needed = |setup_token| {
            Err(Error::SecondFactor(SecondFactorNeeded { factors: factors.kinds(), setup_token }))
        };
        if !factors.has_any() {
            let is_required = self.server_rights.permissions(user).await?.second_factor_required;
            return if is_required { needed(Some(self.begin_setup(account, None).await?)) } else { Ok(()) };
        }
        let Some(code) = code else { return needed(None) };
        let checked = self.counted(AuthMethod::Code, self.use_code(user, code).await);
        if matches!(checked, Err(Error::Fields { .. })) {
            self.audit
                .record(
                    Principal::Anonymous(address)
                        .action(Action::SessionRefused, &account.name)
                        .with_detail("wrong code"),
                )
                .await;
        }
        checked
    }

    pub(super) async fn second_factors(&self, user: UserId) -> Result<SecondFactors, Error> {
        let none = SecondFactors::none(user);
        Ok(self.store.records().get(none.key()).await?.unwrap_or(none))
    }

    /// The code is checked, counted and used up by one compare-and-set, so neither simultaneous requests nor several servers allow more.
    async fn use_code(&self, user: UserId, code: &str) -> Result<(), Error> {
        let (vault, now) = (self.credentials.vault().await?, self.clock.now());
        let is_right = self.change_factors(user, |factors| Ok(factors.use_code(code, vault, now)?)).await?;
        is_right.then_some(()).ok_or_else(|| Error::field("code", "is wrong, or was used before"))
    }

    async fn remove_factor(
        &self,
        caller: SignedIn,
        password: Option<&str>,
        kind: &str,
        remove: impl Fn(&mut SecondFactors) -> bool + Send + Sync,
    ) -> Result<(), Error> {
        self.sessions.confirm_unless_new(caller, password).await?;
        let is_required = self.sign_in_methods(caller.into(), caller.user).await?.second_factor_required;
        self.change_factors(caller.user, |factors| {
            if !remove(factors) {
                return Err(Error::new(ErrorCode::NotFound, "no such second factor"));
            }
            if is_required && !factors.has_any() {
                return Err(Error::new(
                    ErrorCode::Conflict,
                    "this server requires a second factor: add another one first",
                ));
            }
            Ok(())
        })
        .await?;
        self.audit
            .record(caller.action(Action::AccountSecondFactorRemoved, caller.user).with_detail(kind))
            .await;
        self.settle_protection(caller.user).await
    }

    /// Stores what `change` does, unless it fails. It is called again if another change came first.
    async fn change_factors<T: Send>(
        &self,
        user: UserId,
        change: impl Fn(&mut SecondFactors) -> Result<T, Error> + Send + Sync,
    ) -> Result<T, Error> {
        let mut outcome = None;
        let apply = |stored: Option<SecondFactors>| {
            let mut factors = stored.unwrap_or_else(|| SecondFactors::none(user));
            outcome.insert(change(&mut factors)).is_ok().then_some(factors)
        };
        self.store.records().change(SecondFactors::none(user).key(), apply).await?;
        outcome.expect("a change that has not failed was tried")
    }
}
