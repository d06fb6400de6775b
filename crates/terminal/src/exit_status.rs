//! The exit codes of the commands. Scripts depend on them: never change what one means.

use std::process::ExitCode;

use anyhow::Error;
use client::{encryption::EncryptionError, rest::Refusal};
use protocol::ErrorCode;

/// Why a command has failed, where neither the server nor the network says it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("not signed in: run `rookery login URL`")]
    NotSignedIn,
    #[error("the token was withdrawn, has expired, or lacks the scope `read`")]
    TokenEnded,
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Ambiguous(String),
    #[error("no answer in time: the message may be stored, or not")]
    Unknown,
    #[error("the server can't be reached")]
    Unreachable,
    #[error("{0}")]
    NoKeys(String),
}

const OTHER: u8 = 1;
// 2 is a wrong command line, from clap.
const SIGNED_OUT: u8 = 3;
const NOT_FOUND: u8 = 4;
const TRY_AGAIN: u8 = 5;
const UNKNOWN: u8 = 6;
const NO_KEYS: u8 = 7;

/// The exit code for an error.
pub(crate) fn status_of(error: &Error) -> ExitCode {
    ExitCode::from(code_of(error))
}

/// Whether the same call may succeed later, without anybody's help.
pub(crate) fn may_pass(error: &EncryptionError) -> bool {
    match error {
        EncryptionError::Unavailable(_) => true,
        EncryptionError::Refused { code, .. } => {
            code.is_transient()
                || matches!(code, ErrorCode::Conflict | ErrorCode::Internal | ErrorCode::Unknown)
        }
        _ => false,
    }
}

fn code_of(error: &Error) -> u8 {
    if let Some(failure) = error.downcast_ref::<Failure>() {
        return match failure {
            Failure::NotSignedIn | Failure::TokenEnded => SIGNED_OUT,
            Failure::NotFound(_) => NOT_FOUND,
            Failure::Ambiguous(_) => OTHER,
            Failure::Unknown => UNKNOWN,
            Failure::Unreachable => TRY_AGAIN,
            Failure::NoKeys(_) => NO_KEYS,
        };
    }
    if let Some(error) = error.downcast_ref() {
        return match error {
            EncryptionError::Locked | EncryptionError::NoAccess => NO_KEYS,
            EncryptionError::Refused { code, .. } if code.http_status() == 401 => SIGNED_OUT,
            EncryptionError::Refused { code: ErrorCode::NotFound, .. } => NOT_FOUND,
            _ if may_pass(error) => TRY_AGAIN,
            _ => OTHER,
        };
    }
    if let Some(refusal) = error.downcast_ref::<Refusal>() {
        return match refusal.code {
            _ if refusal.ends_sign_in() => SIGNED_OUT,
            Some(ErrorCode::NotFound) => NOT_FOUND,
            Some(ErrorCode::Unknown) => UNKNOWN,
            Some(code)
                if code.is_transient() || matches!(code, ErrorCode::Internal | ErrorCode::StaleKeys) =>
            {
                TRY_AGAIN
            }
            // A proxy in front of a server that is down.
            None if refusal.status >= 500 => TRY_AGAIN,
            _ => OTHER,
        };
    }
    let is_network = error.chain().any(|cause| {
        cause.downcast_ref::<std::io::Error>().is_some_and(|error| {
            use std::io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, TimedOut};
            [ConnectionRefused, ConnectionReset, ConnectionAborted, TimedOut].contains(&error.kind())
        })
    });
    if is_network { TRY_AGAIN } else { OTHER }
}

#[cfg(test)]
mod tests {
    use std::io;

    use anyhow::Context;

    use super::*;

    #[test]
    fn a_code_says_what_a_script_can_do() {
        let refused: Error = io::Error::from(io::ErrorKind::ConnectionRefused).into();
        let refused = Err::<(), _>(refused).context("GET /v1/rooms failed").unwrap_err();
        for (error, code) in [
            (Failure::NotSignedIn.into(), 3),
            (Failure::NotFound("no room".to_owned()).into(), 4),
            (refused, 5),
            (Failure::Unreachable.into(), 5),
            (Failure::Unknown.into(), 6),
            (anyhow::anyhow!("something else"), 1),
        ] {
            assert_eq!(code_of(&error), code, "{error}");
        }
    }
}
