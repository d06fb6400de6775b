//! Passkeys: discoverable WebAuthn credentials that verify their user, so that one of them is enough to sign in.
//!
//! Options and credentials have the JSON forms of WebAuthn level 3. The states and [`Passkey`] are stored formats of `webauthn-rs`.

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
pub use webauthn_rs::prelude::{
    DiscoverableAuthentication as AuthenticationState, Passkey, PasskeyRegistration as RegistrationState,
};
use webauthn_rs::prelude::{PublicKeyCredential, Url, Uuid, Webauthn, WebauthnBuilder, WebauthnError};

/// Position of the flags in authenticator data, and the flag "backup eligible" (WebAuthn level 3, section 6.1).
const FLAGS_AT: usize = 32;
const BACKUP_ELIGIBLE: u8 = 1 << 3;

/// Why a credential was not accepted.
#[derive(Debug, thiserror::Error)]
pub enum PasskeyError {
    /// The client has sent something else than a credential.
    #[error("is no WebAuthn credential")]
    Malformed,
    /// The signature, the challenge or the origin is wrong, or the user was not verified.
    #[error("is not valid: {0}")]
    Refused(#[from] WebauthnError),
}

/// This server, as authenticators know it.
#[derive(Debug)]
pub struct RelyingParty {
    origin: String,
    webauthn: Webauthn,
}

/// The response of an authenticator that is asked to sign in. Nothing in it is verified yet.
#[derive(Debug)]
pub struct Assertion(PublicKeyCredential);

impl Assertion {
    /// Reads the JSON of a browser.
    ///
    /// # Errors
    /// When it has another form.
    pub fn parse(credential: &Value) -> Result<Self, PasskeyError> {
        parse(credential).map(Self)
    }

    /// The id of the user that the passkey claims to belong to.
    pub fn user(&self) -> Option<u128> {
        self.0.get_user_unique_id()?.try_into().ok().map(u128::from_be_bytes)
    }

    /// Whether it claims to come from this passkey.
    pub fn is_from(&self, passkey: &Passkey) -> bool {
        self.0.get_credential_id() == passkey.cred_id().as_slice()
    }
}

impl RelyingParty {
    /// The server with this public URL. `None` if browsers offer no passkeys there: they need HTTPS and a host name, or `localhost`,
    /// which therefore stands for a loopback address.
    pub fn at(public_url: &str) -> Option<Self> {
        let mut url = Url::parse(public_url).ok()?;
        if matches!(url.host_str()?, "127.0.0.1" | "[::1]") {
            url.set_host(Some("localhost")).ok()?;
        }
        let origin = url.origin().ascii_serialization();
        let host = url
            .domain()
            .filter(|host| url.scheme() == "https" || host.rsplit('.').next() == Some("localhost"))?;
        let webauthn = WebauthnBuilder::new(host, &Url::parse(&origin).ok()?).ok()?.build().ok()?;
        Some(Self { origin, webauthn })
    }

    /// The origin of the pages that can use passkeys.
    pub fn origin(&self) -> &str {
        &self.origin
    }

    /// The options for `navigator.credentials.create`. An authenticator that has one of the `existing` passkeys refuses.
    ///
    /// # Errors
    /// When a name is empty.
    pub fn begin_registration<'a>(
        &self,
        user: u128,
        name: &str,
        display_name: &str,
        existing: impl Iterator<Item = &'a Passkey>,
    ) -> Result<(Value, RegistrationState), PasskeyError> {
        let existing = existing.map(|passkey| passkey.cred_id().clone()).collect();
        let (challenge, state) = self.webauthn.start_passkey_registration(
            Uuid::from_u128(user),
            name,
            display_name,
            Some(existing),
        )?;
        let mut options = json!(challenge.public_key);
        // The library leaves this to the authenticator, but users sign in without typing their name.
        options["authenticatorSelection"]["residentKey"] = "required".into();
        options["authenticatorSelection"]["requireResidentKey"] = true.into();
        Ok((options, state))
    }

    /// The new passkey.
    ///
    /// # Errors
    /// When the credential is no valid response to these options.
    pub fn finish_registration(
        &self,
        credential: &Value,
        state: &RegistrationState,
    ) -> Result<Passkey, PasskeyError> {
        Ok(self.webauthn.finish_passkey_registration(&parse(credential)?, state)?)
    }

    /// The options for `navigator.credentials.get`. The caller must accept the state only once.
    pub fn begin_authentication(&self) -> (Value, AuthenticationState) {
        let (challenge, state) =
            self.webauthn.start_discoverable_authentication().expect("the library has chosen all parameters");
        (json!(challenge.public_key), state)
    }

    /// Verifies an assertion, and updates the passkey's counter and backup flags, which the caller has to store.
    ///
    /// # Errors
    /// When it is no valid response of this passkey to these options.
    pub fn finish_authentication(
        &self,
        assertion: &Assertion,
        state: AuthenticationState,
        passkey: &mut Passkey,
    ) -> Result<(), PasskeyError> {
        let mut updated = with_eligibility_of(assertion, passkey)?;
        let result = self.webauthn.finish_discoverable_authentication_v2(&assertion.0, state, &updated)?;
        updated.update_credential(&result);
        *passkey = updated;
        Ok(())
    }
}

/// The standard forbids a change of the flag "backup eligible", and the library refuses it, but iCloud Keychain and KeePassXC make
/// that change. No rule here depends on the flag, and the signature covers it.
fn with_eligibility_of(assertion: &Assertion, passkey: &Passkey) -> Result<Passkey, PasskeyError> {
    let flags = assertion.0.response.authenticator_data.get(FLAGS_AT).copied().unwrap_or_default();
    let mut stored = json!(passkey);
    stored["cred"]["backup_eligible"] = (flags & BACKUP_ELIGIBLE != 0).into();
    parse(&stored)
}

fn parse<T: DeserializeOwned>(credential: &Value) -> Result<T, PasskeyError> {
    Deserialize::deserialize(credential).map_err(|_| PasskeyError::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passkeys_exist_only_where_browsers_offer_them() {
        let origin = |url| RelyingParty::at(url).map(|party| party.origin);
        assert_eq!(origin("https://example.com/chat").as_deref(), Some("https://example.com"));
        assert_eq!(origin("http://127.0.0.1:8080").as_deref(), Some("http://localhost:8080"));
        assert_eq!([origin("http://chat.lan"), origin("https://192.0.2.1")], [None, None]);
    }
}
