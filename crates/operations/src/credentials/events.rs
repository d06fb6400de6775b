//! Counts authentications by method and outcome, for metrics.

use protocol::ErrorCode;
use telemetry::metrics::Counter;

/// What a client authenticated with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthMethod {
    /// Name and password, to sign in.
    Password,
    /// A refresh token.
    Refresh,
    /// An access token: each request and each socket.
    Token,
    /// A ticket.
    Ticket,
    /// The code of an authenticator app, or a recovery code.
    Code,
    /// A passkey.
    Passkey,
    /// The response of an identity provider.
    Provider,
}

/// How an authentication ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AuthOutcome {
    /// Successfully.
    Accepted,
    /// The credentials are not valid.
    Refused,
    /// The credentials have expired.
    Expired,
    /// The account is disabled.
    Disabled,
    /// Refused unchecked after too many failures.
    Throttled,
    /// A replaced refresh token was used again: it may have been stolen.
    Reused,
    /// The credentials could not be checked: the store is unavailable, or the server is overloaded.
    Failed,
}

impl AuthMethod {
    /// All of them.
    pub const ALL: [Self; 7] =
        [Self::Password, Self::Refresh, Self::Token, Self::Ticket, Self::Code, Self::Passkey, Self::Provider];

    /// The value of the metric's label.
    pub fn word(self) -> &'static str {
        match self {
            Self::Password => "password",
            Self::Refresh => "refresh",
            Self::Token => "token",
            Self::Ticket => "ticket",
            Self::Code => "code",
            Self::Passkey => "passkey",
            Self::Provider => "provider",
        }
    }
}

impl AuthOutcome {
    /// All of them.
    pub const ALL: [Self; 7] = [
        Self::Accepted,
        Self::Refused,
        Self::Expired,
        Self::Disabled,
        Self::Throttled,
        Self::Reused,
        Self::Failed,
    ];

    /// The value of the metric's label.
    pub fn word(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Refused => "refused",
            Self::Expired => "expired",
            Self::Disabled => "disabled",
            Self::Throttled => "throttled",
            Self::Reused => "reused",
            Self::Failed => "failed",
        }
    }
}

impl From<ErrorCode> for AuthOutcome {
    fn from(code: ErrorCode) -> Self {
        match code {
            ErrorCode::Unauthenticated | ErrorCode::Forbidden => Self::Refused,
            ErrorCode::Expired => Self::Expired,
            ErrorCode::Disabled => Self::Disabled,
            ErrorCode::RateLimited => Self::Throttled,
            _ => Self::Failed,
        }
    }
}

/// One counter for each method and outcome.
#[derive(Debug, Default)]
pub struct AuthCounters([[Counter; AuthOutcome::ALL.len()]; AuthMethod::ALL.len()]);

impl AuthCounters {
    /// The counter.
    pub fn count(&self, proof: AuthMethod, outcome: AuthOutcome) -> &Counter {
        &self.0[proof as usize][outcome as usize]
    }

    /// Counts a result and returns it.
    pub(crate) fn counted<T, E>(
        &self,
        proof: AuthMethod,
        result: Result<T, E>,
        outcome: impl FnOnce(&E) -> AuthOutcome,
    ) -> Result<T, E> {
        let outcome = result.as_ref().map_or_else(outcome, |_| AuthOutcome::Accepted);
        self.count(proof, outcome).add(1);
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_outcome_of_every_proof_has_a_counter_of_its_own() {
        let events = AuthCounters::default();
        for proof in AuthMethod::ALL {
            for outcome in AuthOutcome::ALL {
                let counted: Result<(), AuthOutcome> =
                    events.counted(proof, Err(outcome), |outcome| *outcome);
                assert_eq!((counted, events.count(proof, outcome).get()), (Err(outcome), 1));
            }
        }
    }
}
