//! Adds a second factor. It needs a setup token, and no session: a user who is required to have a factor gets no session before.

use std::net::IpAddr;

use identity::{passkeys::RegistrationState, totp::TotpSecret};
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{rules::programs::integrations::RecordId, traits::accounts::UserRecord};

use super::{
    passkeys::invalid_credential,
    record::{PasskeyRecord, SecondFactors, normalised},
};
use crate::{
    audit::Action,
    credentials::{resumption::SessionState, secret::RandomSecret, vault::Sealed},
    error::Error,
    links::account_state,
    notices::Notice,
    principal::{Principal, SignedIn},
    sessions::pending::{Pending, Step},
    sign_in::SignIns,
    validate::Validator,
};

/// Most passkeys of one user.
const MAX_PASSKEYS: usize = 20;

/// What a user gets with a new factor. Not `Debug`, because it is secret.
pub struct AddedFactor {
    /// With the first factor: the recovery codes.
    pub recovery_codes: Option<Vec<String>>,
    /// For a user who is not signed in yet: a token that signs them in once.
    pub sign_in_token: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Setup {
    user: UserId,
    /// `None` if the user has only shown their password.
    device: Option<DeviceId>,
    /// A new password makes the token invalid.
    account_state: [u8; 32],
    totp: Option<Sealed>,
    passkey: Option<RegistrationState>,
}

impl Step for Setup {
    const NAME: &'static str = "setup token";
    const LIFETIME: Millis = 15 * 60_000;
}

impl SignIns {
    /// Creates a setup token for the caller.
    ///
    /// # Errors
    /// `conflict` for an account that does not sign in with a password.
    pub async fn begin_factor_setup(
        &self,
        caller: SignedIn,
        password: Option<&str>,
    ) -> Result<String, Error> {
        if !self.policy.passwords || !self.sign_in_methods(caller.into(), caller.user).await?.password {
            return Err(Error::new(
                ErrorCode::Conflict,
                "a second factor is for accounts that sign in with a password",
            ));
        }
        self.sessions.confirm_unless_new(caller, password).await?;
        self.begin_setup(&self.directory.own_record(caller.user).await?, Some(caller.device)).await
    }

    /// Creates the secret for an authenticator app. Returns it as text, and as an `otpauth://` URI.
    pub async fn begin_totp(&self, token: &str) -> Result<(String, String), Error> {
        let (pending, account) = self.valid_setup(token).await?;
        let secret = TotpSecret(*RandomSecret::random(&*self.random).bytes());
        let sealed = self.credentials.vault().await?.seal(account.user, &secret.0, &*self.random);
        self.sessions
            .change_step(&pending, |setup| Some(Setup { totp: Some(sealed.clone()), ..setup }))
            .await?;
        let server = self.server_rights.settings().await?.name.unwrap_or_else(|| "Rookery".to_owned());
        Ok((secret.text(), secret.uri(&server, &account.name)))
    }

    /// Adds that app, in place of an earlier one, if it shows this code.
    pub async fn add_totp(&self, address: IpAddr, token: &str, code: &str) -> Result<AddedFactor, Error> {
        let (pending, account) = self.valid_setup(token).await?;
        let sealed = pending.step.totp.clone().ok_or_else(not_begun)?;
        let secret = self
            .credentials
            .vault()
            .await?
            .open(account.user, &sealed)
            .map(TotpSecret)
            .ok_or_else(not_begun)?;
        let wrong = || Error::field("code", "is wrong: check that the clock of your device is right");
        let step = secret.step_of(&normalised(code), self.clock.now()).ok_or_else(wrong)?;
        self.add_factor(address, pending, &account, "totp", |factors| {
            factors.set_totp(sealed.clone(), step);
            Ok(())
        })
        .await
    }

    /// The options with which a browser creates a passkey.
    pub async fn begin_passkey(&self, token: &str) -> Result<Value, Error> {
        let (pending, UserRecord { user, name, display_name, .. }) = self.valid_setup(token).await?;
        let passkeys = self.second_factors(user).await?.passkeys;
        require_room_for_passkey(&passkeys)?;
        let existing = passkeys.iter().map(|one| &one.passkey);
        let (options, state) = self
            .relying_party()?
            .begin_registration(user.as_u128(), &name, &display_name, existing)
            .map_err(invalid_credential)?;
        self.sessions
            .change_step(&pending, |setup| Some(Setup { passkey: Some(state.clone()), ..setup }))
            .await?;
        Ok(options)
    }

    /// Adds the passkey that the browser has created.
    pub async fn add_passkey(
        &self,
        address: IpAddr,
        token: &str,
        name: Option<&str>,
        credential: &Value,
    ) -> Result<AddedFactor, Error> {
        let (pending, account) = self.valid_setup(token).await?;
        let state = pending.step.passkey.as_ref().ok_or_else(not_begun)?;
        let record = PasskeyRecord {
            id: RecordId::from_u128(self.random.bits()),
            name: Validator::label(name, Some("Passkey")),
            created_at: self.clock.now(),
            last_used_at: None,
            passkey: self
                .relying_party()?
                .finish_registration(credential, state)
                .map_err(invalid_credential)?,
        };
        self.add_factor(address, pending, &account, "passkey", |factors| {
            // This may be the repeat of a write whose outcome was unknown.
            factors.passkeys.retain(|one| one.passkey != record.passkey);
            require_room_for_passkey(&factors.passkeys).map(|()| factors.passkeys.push(record.clone()))
        })
        .await
    }

    pub(super) async fn begin_setup(
        &self,
        account: &UserRecord,
        device: Option<DeviceId>,
    ) -> Result<String, Error> {
        let setup = Setup {
            user: account.user,
            device,
            account_state: account_state(account),
            totp: None,
            passkey: None,
        };
        Ok(self.sessions.begin_step(setup).await?.text())
    }

    async fn valid_setup(&self, token: &str) -> Result<(Pending<Setup>, UserRecord), Error> {
        let pending: Pending<Setup> = self.sessions.pending(token).await?;
        if let Some(device) = pending.step.device
            && self.credentials.session_state(device).await? != SessionState::Active
        {
            return Err(Setup::unknown());
        }
        let account = self.store.user(pending.step.user).await?;
        let account = account
            .filter(|account| !account.is_closed() && account_state(account) == pending.step.account_state);
        Ok((pending, account.ok_or_else(Setup::unknown)?))
    }

    async fn add_factor(
        &self,
        address: IpAddr,
        pending: Pending<Setup>,
        account: &UserRecord,
        kind: &str,
        add: impl Fn(&mut SecondFactors) -> Result<(), Error> + Send + Sync,
    ) -> Result<AddedFactor, Error> {
        let (user, vault) = (account.user, self.credentials.vault().await?);
        let is_signed_in = self.sessions.finish_step(pending).await?.device.is_some();
        self.protect(user).await?;
        let added = self.change_factors(user, |factors| {
            let is_first = !factors.has_any();
            // The password alone is enough only for the first factor.
            if !is_first && !is_signed_in {
                return Err(Setup::unknown());
            }
            add(factors)?;
            Ok(is_first.then(|| factors.renew_recovery_codes(vault, &*self.random)))
        });
        let added = added.await;
        self.settle_protection(user).await?;
        let recovery_codes = added?;
        self.audit
            .record(
                Principal::User(user, address)
                    .action(Action::AccountSecondFactorAdded, user)
                    .with_detail(kind),
            )
            .await;
        // An error would lose the recovery codes, which are shown only once.
        if let Err(error) =
            Box::pin(self.notices.tell_user(account, self.random.bits(), &Notice::SecondFactorAdded)).await
        {
            tracing::warn!(%error, %user, "a user could not be told of their new second factor");
        }
        let sign_in_token = if is_signed_in { None } else { Some(self.create_sign_in_token(account).await?) };
        Ok(AddedFactor { recovery_codes, sign_in_token })
    }
}

fn require_room_for_passkey(passkeys: &[PasskeyRecord]) -> Result<(), Error> {
    Error::limit(passkeys.len() + 1, MAX_PASSKEYS, format!("a user has at most {MAX_PASSKEYS} passkeys"))
}

fn not_begun() -> Error {
    Error::new(ErrorCode::Conflict, "begin the setup of this factor with a POST request first")
}
