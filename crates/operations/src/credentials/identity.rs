//! Credentials, the identities that they prove, and the trait that checks them.

use async_trait::async_trait;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::rules::programs::backends::KeyId;

use super::{events::AuthMethod, rights::Rights};

/// What a client authenticates with.
#[derive(Clone, Copy)]
pub enum Credential<'a> {
    /// An access token, or the token of a bot.
    Token(&'a str),
    /// A ticket.
    Ticket(&'a str),
}

impl Credential<'_> {
    pub(crate) fn proof(self) -> AuthMethod {
        match self {
            Self::Token(_) => AuthMethod::Token,
            Self::Ticket(_) => AuthMethod::Ticket,
        }
    }
}

/// A user on a device.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    /// The user.
    pub user: UserId,
    /// The sign-in, which has a device id.
    pub device: DeviceId,
    /// When the credentials expire, in milliseconds since 1970.
    pub expires_at: Millis,
    /// What they allow.
    pub rights: Rights,
    /// For an access token from a refresh: the [mark](crate::credentials::family::mark) of the refresh token that came with it.
    pub refresh_mark: Option<u32>,
    /// For a backend's user: the key that has signed their token.
    pub api_key: Option<KeyId>,
}

/// Checks credentials.
#[async_trait]
pub trait Identifier: Send + Sync + 'static {
    /// The identity that the credentials prove, whether or not the sign-in has ended since.
    ///
    /// # Errors
    /// `unauthenticated`, `expired`, or `unavailable` when they can't be checked.
    async fn prove(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode>;

    /// Checks that the sign-in has not ended and the account is enabled.
    ///
    /// # Errors
    /// `unauthenticated` or `disabled` if not, `unavailable` when it can't be checked.
    async fn check_sign_in(&self, identity: Identity) -> Result<(), ErrorCode>;
}
