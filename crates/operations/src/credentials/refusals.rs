//! What clients are told when they can't be authenticated.

use actors::session::Refusal;
use protocol::ErrorCode;
use store::StoreError;

/// The text of a refusal with this code.
pub fn refusal_text(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::Expired => "the access token has expired: refresh it",
        ErrorCode::Disabled => "the account is disabled",
        ErrorCode::Unauthenticated => "the credentials are not valid",
        ErrorCode::Forbidden => "a socket needs a token with the scope `read`",
        _ => "the credentials can't be checked at the moment: try again",
    }
}

/// The refusal that follows from an error of the store.
pub fn store_failed(error: StoreError) -> Refusal {
    match error {
        StoreError::Invalid(message) => Refusal::new(ErrorCode::Invalid, message),
        StoreError::NotFinalised(_) => Refusal::new(ErrorCode::Conflict, error.to_string()),
        StoreError::Unavailable(_) | StoreError::Full(_) | StoreError::InUse(_) => {
            tracing::warn!(%error, "the database is unavailable");
            Refusal::new(ErrorCode::Unavailable, "the database is unavailable").retry_after(1_000)
        }
        StoreError::Unknown(_) => {
            tracing::warn!(%error, "the outcome of a database write is unknown");
            let mut refusal = Refusal::new(ErrorCode::Unknown, "it is unknown whether the change was stored");
            refusal.definite = false;
            refusal
        }
        error => {
            tracing::error!(%error, "the database failed");
            Refusal::new(ErrorCode::Internal, "the database failed")
        }
    }
}
