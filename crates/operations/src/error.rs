//! Why an operation has failed.

use std::borrow::Cow;

use actors::{rooms::ListError, session::Refusal};
use protocol::ErrorCode;
use serde::Serialize;
use store::StoreError;
use tokio::task::JoinError;

use crate::rate_limits::RateLimited;

/// Why an operation has failed. Its text is for operators: that of a store error must not reach clients.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The operation is not allowed, or not possible now.
    #[error("{}", .0.message)]
    Refused(Refusal),
    /// Some fields of the input are wrong.
    #[error("{}", fields.iter().map(FieldError::to_string).collect::<Vec<_>>().join("; "))]
    Fields {
        /// `invalid`, or `taken` for a value that must be unique.
        refusal: Refusal,
        /// What is wrong with each field.
        fields: Vec<FieldError>,
    },
    /// The password is right, but not enough.
    #[error("{}", .0.message())]
    SecondFactor(SecondFactorNeeded),
    /// A sign-in can go on in another way.
    #[error("{}", .0.message())]
    NextStep(NextStep),
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// A kind of second factor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Factor {
    /// An authenticator app.
    Totp,
    /// A passkey.
    Passkey,
    /// A recovery code.
    RecoveryCode,
}

/// How a user whose password was right can go on.
#[derive(Clone)]
pub struct SecondFactorNeeded {
    /// The factors that they have.
    pub factors: Vec<Factor>,
    /// If they have none: the secret with which they set one up.
    pub setup_token: Option<String>,
}

impl SecondFactorNeeded {
    /// For people.
    pub const fn message(&self) -> &'static str {
        match self.setup_token {
            Some(_) => "this server requires a second factor: set one up in a browser",
            None => "this account needs a second factor besides its password",
        }
    }
}

impl std::fmt::Debug for SecondFactorNeeded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SecondFactorNeeded").field("factors", &self.factors).finish_non_exhaustive()
    }
}

/// How a refused sign-in can go on.
#[derive(Clone)]
pub enum NextStep {
    /// Ask the provider to authenticate the user again.
    Reauthenticate,
    /// Sign in to the existing account, and link it.
    LinkAccount,
    /// Open the link that claims an imported account.
    ClaimAccount,
    /// Sign in at a provider.
    UseProvider {
        /// The secret with which that sign-in links the account.
        link_token: String,
    },
}

impl NextStep {
    /// For people.
    pub const fn message(&self) -> &'static str {
        match self {
            Self::Reauthenticate => "the provider has to authenticate you again: please sign in once more",
            Self::LinkAccount => {
                "an account with your e-mail address exists: sign in to it as before and link the provider, or ask an administrator"
            }
            Self::ClaimAccount => {
                "this name or e-mail address belongs to an imported account: its user takes it over with a link, which an administrator sends"
            }
            Self::UseProvider { .. } => "this server requires single sign-on: link your account in a browser",
        }
    }
}

impl std::fmt::Debug for NextStep {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.message())
    }
}

/// A wrong field of the input.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {message}")]
pub struct FieldError {
    /// The name of the field in the REST API.
    pub field: &'static str,
    /// What is wrong with it.
    pub message: Cow<'static, str>,
}

impl Error {
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self::Refused(Refusal::new(code, message))
    }

    /// Refuses a `count` above `most` as `too_many`. `rule` states the limit.
    pub fn limit(count: usize, most: usize, rule: String) -> Result<(), Self> {
        if count > most { Err(Self::new(ErrorCode::TooMany, rule)) } else { Ok(()) }
    }

    pub(crate) fn invalid(fields: Vec<FieldError>) -> Self {
        Self::Fields { refusal: Refusal::new(ErrorCode::Invalid, "some fields are invalid"), fields }
    }

    pub(crate) fn field(field: &'static str, message: impl Into<Cow<'static, str>>) -> Self {
        Self::invalid(vec![FieldError { field, message: message.into() }])
    }
}

impl Error {
    /// What a WebSocket's client is told, which has no details. A failure of the store is logged.
    pub fn into_refusal(self) -> Refusal {
        match self {
            Self::Refused(refusal) | Self::Fields { refusal, .. } => refusal,
            Self::Store(error) => actors::session::store_is_away(&error),
            Self::SecondFactor(_) | Self::NextStep(_) => Refusal::new(ErrorCode::Forbidden, self.to_string()),
        }
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<ListError> for Error {
    fn from(error: ListError) -> Self {
        match error {
            ListError::Store(error) => error.into(),
            ListError::Room(refusal) => refusal.into(),
        }
    }
}

impl From<RateLimited> for Error {
    fn from(limited: RateLimited) -> Self {
        Refusal::new(ErrorCode::RateLimited, limited.to_string()).retry_after(limited.retry_after_ms).into()
    }
}

impl From<encryption::Error> for Error {
    fn from(error: encryption::Error) -> Self {
        match error {
            encryption::Error::Refused { code, message } => Self::new(code, message),
            error => Self::new(ErrorCode::Invalid, error.to_string()),
        }
    }
}

impl From<JoinError> for Error {
    fn from(panic: JoinError) -> Self {
        tracing::error!(%panic, "a request handler panicked");
        Self::new(ErrorCode::Internal, "internal server error")
    }
}

/// Whether a request to a room is worth repeating.
pub(crate) fn may_succeed_later(refusal: &Refusal) -> bool {
    refusal.code.is_transient() || refusal.code == ErrorCode::Unknown
}
