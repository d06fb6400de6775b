//! Settings of signing in, from the configuration.

use std::path::PathBuf;

use protocol::Millis;

use super::{keys::seal::Seal, passwords::PasswordSettings, throttle::ThrottlePolicy};

const DAY_MS: Millis = 24 * 60 * 60_000;

/// Lifetimes and costs.
#[derive(Debug, Clone)]
pub struct AuthSettings {
    /// `iss` and `aud` of access tokens, which name the installation. Default `rookery`.
    pub issuer: String,
    /// How long an access token is valid, in milliseconds. Default 10 minutes.
    pub access_ms: Millis,
    /// How long a sign-in lasts without a refresh, in milliseconds. Default 30 days.
    pub sign_in_ms: Millis,
    /// How long a ticket is valid, in milliseconds. Default 30 s.
    pub ticket_ms: Millis,
    /// How long a key in the store signs until it is replaced, in milliseconds. Default 30 days.
    pub key_ms: Millis,
    /// Encrypts the signing keys in the store. All nodes need the same secret. Default none: whoever can read the store
    /// can sign tokens.
    pub seal: Option<Seal>,
    /// Files with the signing keys, instead of the store: Ed25519 keys in PKCS #8 and PEM. The first signs, all verify,
    /// and `key_ms` and `seal` have no effect. Default none.
    pub key_files: Vec<PathBuf>,
    /// Whether people can sign in with their confirmed e-mail address. Default no.
    pub by_email: bool,
    /// Costs of passwords.
    pub passwords: PasswordSettings,
    /// Wrong passwords for one account from one network; and those of a device that is or was signed in to it, which count
    /// apart.
    pub per_account: ThrottlePolicy,
    /// Wrong passwords for one account from all networks together.
    pub per_account_everywhere: ThrottlePolicy,
    /// Failed sign-ins from one network.
    pub per_address: ThrottlePolicy,
}

impl Default for AuthSettings {
    fn default() -> Self {
        Self {
            issuer: "rookery".into(),
            access_ms: 10 * 60_000,
            sign_in_ms: 30 * DAY_MS,
            ticket_ms: 30_000,
            key_ms: 30 * DAY_MS,
            seal: None,
            key_files: Vec::new(),
            by_email: false,
            passwords: PasswordSettings::default(),
            per_account: ThrottlePolicy::ACCOUNT,
            per_account_everywhere: ThrottlePolicy::ACCOUNT_EVERYWHERE,
            per_address: ThrottlePolicy::ADDRESS,
        }
    }
}
