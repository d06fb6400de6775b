//! Signs in with a passkey alone, or confirms an action with one.

use identity::passkeys::{Assertion, AuthenticationState, PasskeyError, RelyingParty};
use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    credentials::{events::AuthMethod, sign_ins::SignInTokens},
    error::{Error, FieldError},
    principal::SignedIn,
    sessions::{confirmation::RECENT, pending::Step},
    sign_in::{NewDevice, SignIns},
};

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Challenge(AuthenticationState);

impl Step for Challenge {
    const NAME: &'static str = "challenge";
    const LIFETIME: Millis = 10 * 60_000;
}

impl SignIns {
    /// The origin of the pages that can use passkeys, if there is one.
    pub fn passkey_origin(&self) -> Option<&str> {
        self.relying_party.as_ref().map(RelyingParty::origin)
    }

    /// Creates a challenge for any passkey. Returns its secret, and the options for the browser.
    pub async fn create_passkey_challenge(&self) -> Result<(String, Value), Error> {
        let (options, state) = self.relying_party()?.begin_authentication();
        Ok((self.sessions.begin_step(Challenge(state)).await?.text(), options))
    }

    /// Signs in the user whose passkey has answered this challenge.
    ///
    /// # Errors
    /// `unauthenticated` for an unknown passkey or a wrong signature; `forbidden` for an account that signs in through a provider.
    pub async fn sign_in_with_passkey(
        &self,
        challenge: &str,
        credential: &Value,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        self.server_rights.require_passwords()?;
        let assertion = Assertion::parse(credential).map_err(invalid_credential)?;
        let user = UserId::from_u128(assertion.user().unwrap_or_default());
        self.use_passkey(user, challenge, &assertion, ErrorCode::Unauthenticated).await?;
        self.directory.refuse_linked(user).await?;
        self.start_session_without_provider(self.directory.own_record(user).await?, device).await
    }

    /// Lets the caller's device do grave actions for a few minutes.
    ///
    /// # Errors
    /// `forbidden` unless one of the caller's passkeys has answered this challenge.
    pub async fn confirm_with_passkey(
        &self,
        caller: SignedIn,
        challenge: &str,
        credential: &Value,
    ) -> Result<(), Error> {
        let assertion = Assertion::parse(credential).map_err(invalid_credential)?;
        self.use_passkey(caller.user, challenge, &assertion, ErrorCode::Forbidden).await?;
        self.sessions.note_confirmation(caller.user, caller.device, RECENT).await
    }

    pub(super) fn relying_party(&self) -> Result<&RelyingParty, Error> {
        let reason = "passkeys need a host name and HTTPS in listen.public_url";
        self.relying_party.as_ref().ok_or_else(|| Error::new(ErrorCode::Conflict, reason))
    }

    async fn use_passkey(
        &self,
        user: UserId,
        challenge: &str,
        assertion: &Assertion,
        refusal: ErrorCode,
    ) -> Result<(), Error> {
        let (party, now) = (self.relying_party()?, self.clock.now());
        let Challenge(state) = self.sessions.finish_step(self.sessions.pending(challenge).await?).await?;
        let used = self.change_factors(user, |factors| {
            let found = factors.passkeys.iter_mut().find(|one| assertion.is_from(&one.passkey));
            let record = found.ok_or_else(|| {
                Error::new(refusal, "this passkey was removed, or belongs to another account")
            })?;
            record.last_used_at = Some(now);
            let verified = party.finish_authentication(assertion, state.clone(), &mut record.passkey);
            verified.map_err(|error| Error::new(refusal, format!("the passkey's response {error}")))
        });
        self.counted(AuthMethod::Passkey, used.await)
    }
}

pub(super) fn invalid_credential(error: PasskeyError) -> Error {
    Error::invalid(vec![FieldError { field: "credential", message: error.to_string().into() }])
}
