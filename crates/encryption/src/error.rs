//! Why an operation has failed.

use std::fmt::Display;

use protocol::ErrorCode;

/// Why an operation has failed. Each one may be repeated: it continues where it has ended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The server has refused a request.
    #[error("{message}")]
    Refused {
        /// Its reason.
        code: ErrorCode,
        /// Its explanation.
        message: String,
    },
    /// The network or the device's storage has failed, or other devices have won every race.
    #[error("{0}")]
    Unavailable(String),
    /// This device does not have its user's keys: see [`crate::AccountStatus`].
    #[error("confirm this device on another one, or enter your recovery code")]
    Locked,
    /// This device does not have the room's keys: see [`crate::Access`].
    #[error("this device does not have the keys of the room yet")]
    NoAccess,
    /// The recovery code has a wrong length or check letter.
    #[error("the recovery code has a typing error")]
    MistypedCode,
    /// The recovery code is that of other keys.
    #[error("this is not your current recovery code")]
    WrongCode,
    /// The six digits, or a safety number, are not those of the keys.
    #[error("the numbers don't match")]
    WrongNumber,
    /// The message does not fit into an entry once it is sealed.
    #[error("the message is too long for an encrypted room")]
    TooLarge,
    /// Something breaks a rule, which the text names.
    #[error("{0}")]
    Invalid(String),
}

impl Error {
    /// A name for programs: the server's code, or the variant in snake case.
    pub fn code(&self) -> &str {
        match self {
            Self::Refused { code, .. } => code.as_str(),
            Self::Unavailable(_) => "unavailable",
            Self::Locked => "locked",
            Self::NoAccess => "no_access",
            Self::MistypedCode => "mistyped_code",
            Self::WrongCode => "wrong_code",
            Self::WrongNumber => "wrong_number",
            Self::TooLarge => "too_large",
            Self::Invalid(_) => "invalid",
        }
    }

    pub(crate) fn invalid(reason: impl Display) -> Self {
        Self::Invalid(reason.to_string())
    }

    pub(crate) fn conflict(reason: &str) -> Self {
        Self::Refused { code: ErrorCode::Conflict, message: reason.to_owned() }
    }

    /// Whether somebody else's change came first.
    pub(crate) fn is_conflict(&self) -> bool {
        matches!(self, Self::Refused { code: ErrorCode::Conflict, .. })
    }
}

/// Fails with the rule unless it holds.
pub(crate) fn require(holds: bool, rule: &str) -> Result<(), Error> {
    if holds { Ok(()) } else { Err(Error::invalid(rule)) }
}
