//! Error responses: problem+json (RFC 9457), with the error codes of the WebSocket API.

use std::borrow::Cow;

use actors::session::Refusal;
use axum::{
    Extension, Json,
    response::{IntoResponse, Response},
};
use files::FileError;
use http::{HeaderValue, StatusCode, header};
use operations::{
    Factor, FieldError, NextStep, credentials::refusals::store_failed, file_service::FileServiceError,
    rate_limits::RateLimited,
};
use protocol::{ErrorCode, Seq};
use serde::Serialize;
use store::StoreError;
use tokio::task::JoinError;
use utoipa::ToSchema;

/// An error response.
#[derive(Debug, Clone)]
pub(crate) struct Problem(Box<Details>);

/// The `detail` of a response with a 5xx status, for the log.
#[derive(Clone)]
pub(crate) struct FailureReason(pub(crate) Cow<'static, str>);

/// The body of an error response (RFC 9457).
#[derive(Debug, Clone, Serialize, ToSchema)]
#[schema(as = Problem)]
pub(crate) struct Details {
    /// Always `about:blank`: use `code` to tell errors apart.
    #[serde(rename = "type")]
    kind: &'static str,
    /// The name of the error, the same for each `code`.
    title: &'static str,
    /// The HTTP status.
    status: u16,
    /// Which error it is. The WebSocket API uses the same codes.
    #[schema(value_type = String, example = "not_a_member")]
    code: ErrorCode,
    /// What went wrong, for people. The text may change.
    detail: Cow<'static, str>,
    /// How long to wait before trying again, in milliseconds. The header `Retry-After` has it in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_after_ms: Option<u64>,
    /// The fields of the request that are invalid.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    fields: Vec<FieldProblem>,
    /// With `out_of_order`: the value that the server expects for `n`.
    #[serde(skip_serializing_if = "Option::is_none")]
    expected: Option<u64>,
    /// With `stored`: the sequence number of the entry, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<Seq>,
    /// With `forbidden` for a right password: how to go on.
    #[serde(skip_serializing_if = "Option::is_none")]
    second_factor: Option<SecondFactorProblem>,
    /// How a refused sign-in can go on. `reauthenticate`: begin again with that option. `link_account`: an account has the user's e-mail
    /// address, so sign in to it and link the provider. `use_provider`: sign in at a provider, with `reauthenticate` and `link_token`.
    /// `claim_account`: an imported account has this name or address, and its user needs the link that claims it.
    #[serde(skip_serializing_if = "Option::is_none")]
    next_step: Option<&'static str>,
    /// With `use_provider`: it links the account within 10 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    link_token: Option<String>,
}

/// What a user needs besides their password.
#[derive(Debug, Clone, Serialize, ToSchema)]
struct SecondFactorProblem {
    /// The second factors that they have. Repeat the request with a `code`, or sign in with a passkey.
    #[schema(value_type = Vec<crate::schema::SecondFactor>)]
    factors: Vec<Factor>,
    /// If they have none: the token with which they set one up.
    #[serde(skip_serializing_if = "Option::is_none")]
    setup_token: Option<String>,
}

/// An invalid field of a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, ToSchema)]
pub(crate) struct FieldProblem {
    /// Its name in the request.
    pub(crate) field: Cow<'static, str>,
    /// What is wrong with it, for people. The text may change.
    pub(crate) message: Cow<'static, str>,
}

impl Problem {
    /// An error with a text for people.
    pub(crate) fn new(code: ErrorCode, detail: impl Into<Cow<'static, str>>) -> Self {
        Self(Box::new(Details {
            kind: "about:blank",
            title: title(code),
            status: code.http_status(),
            code,
            detail: detail.into(),
            retry_after_ms: None,
            fields: Vec::new(),
            expected: None,
            seq: None,
            second_factor: None,
            next_step: None,
            link_token: None,
        }))
    }

    /// Some fields are invalid.
    pub(crate) fn fields(fields: Vec<FieldProblem>) -> Self {
        Self::new(ErrorCode::Invalid, "some fields are invalid").with_fields(fields)
    }

    /// One field is invalid.
    pub(crate) fn field(field: &'static str, message: impl Into<Cow<'static, str>>) -> Self {
        Self::fields(vec![FieldProblem { field: field.into(), message: message.into() }])
    }

    pub(crate) fn with_fields(mut self, fields: Vec<FieldProblem>) -> Self {
        self.0.fields = fields;
        self
    }

    /// Says when to try again, in milliseconds.
    pub(crate) fn retry_after(mut self, millis: u64) -> Self {
        self.0.retry_after_ms = Some(millis);
        self
    }

    /// With another HTTP status than that of the code.
    pub(crate) fn with_status(mut self, status: StatusCode) -> Self {
        self.0.status = status.as_u16();
        self
    }

    pub(crate) fn code(&self) -> ErrorCode {
        self.0.code
    }

    pub(crate) fn detail(&self) -> &str {
        &self.0.detail
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        let mut problem = Self::new(refusal.code, refusal.message);
        problem.0.retry_after_ms = refusal.retry_after_ms;
        problem.0.expected = refusal.expected;
        problem.0.seq = refusal.seq;
        problem
    }
}

impl From<operations::Error> for Problem {
    fn from(error: operations::Error) -> Self {
        match error {
            operations::Error::Refused(refusal) => refusal.into(),
            operations::Error::Fields { refusal, fields } => {
                let fields = fields
                    .into_iter()
                    .map(|FieldError { field, message }| FieldProblem { field: field.into(), message });
                Self::from(refusal).with_fields(fields.collect())
            }
            operations::Error::NextStep(step) => {
                let code = if matches!(step, NextStep::ClaimAccount) {
                    ErrorCode::Taken
                } else {
                    ErrorCode::Forbidden
                };
                let mut problem = Self::new(code, step.message());
                (problem.0.next_step, problem.0.link_token) = match step {
                    NextStep::Reauthenticate => (Some("reauthenticate"), None),
                    NextStep::LinkAccount => (Some("link_account"), None),
                    NextStep::ClaimAccount => (Some("claim_account"), None),
                    NextStep::UseProvider { link_token } => (Some("use_provider"), Some(link_token)),
                };
                problem
            }
            operations::Error::SecondFactor(needed) => {
                let mut problem = Self::new(ErrorCode::Forbidden, needed.message());
                problem.0.second_factor =
                    Some(SecondFactorProblem { factors: needed.factors, setup_token: needed.setup_token });
                problem
            }
            operations::Error::Store(error) => error.into(),
        }
    }
}

impl From<JoinError> for Problem {
    fn from(panic: JoinError) -> Self {
        operations::Error::from(panic).into()
    }
}

impl From<StoreError> for Problem {
    fn from(error: StoreError) -> Self {
        store_failed(error).into()
    }
}

impl From<RateLimited> for Problem {
    fn from(limited: RateLimited) -> Self {
        operations::Error::from(limited).into()
    }
}

impl From<FileServiceError> for Problem {
    fn from(error: FileServiceError) -> Self {
        let detail = error.to_string();
        match error {
            FileServiceError::TooLarge(_) => Self::new(ErrorCode::TooLarge, detail),
            FileServiceError::TooMany(_) => Self::new(ErrorCode::TooMany, detail),
            FileServiceError::Overloaded => Self::new(ErrorCode::Overloaded, detail).retry_after(5_000),
            FileServiceError::InUse => Self::new(ErrorCode::Conflict, detail),
            FileServiceError::Processing => Self::new(ErrorCode::Unavailable, detail).retry_after(1_000),
            FileServiceError::RateLimited(limited) => limited.into(),
            FileServiceError::Store(error) => error.into(),
            FileServiceError::Storage(error) => error.into(),
        }
    }
}

impl From<FileError> for Problem {
    fn from(error: FileError) -> Self {
        match error {
            FileError::Unavailable(_) => {
                tracing::warn!(%error, "the storage for files is unavailable");
                Self::new(ErrorCode::Unavailable, "files are not available at the moment").retry_after(2_000)
            }
            FileError::Full(_) => {
                tracing::error!(%error, "there is no space for files");
                Self::new(ErrorCode::Unavailable, "there is no space for files at the moment")
                    .retry_after(60_000)
            }
            FileError::Incomplete { received } => {
                Self::new(ErrorCode::Conflict, format!("{received} bytes have arrived: continue there"))
            }
            FileError::TooLong { .. } => Self::new(ErrorCode::TooLarge, error.to_string()),
            FileError::NotFound => Self::new(ErrorCode::NotFound, "no such file"),
            FileError::NotAPicture(_) | FileError::Infected(_) | FileError::TooLargeToScan => {
                Self::new(ErrorCode::Invalid, error.to_string())
            }
            error => {
                tracing::error!(%error, "a request for a file failed");
                Self::new(ErrorCode::Internal, "internal server error")
            }
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.0.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let seconds = self.0.retry_after_ms.map(|millis| millis.div_ceil(1000).max(1));
        let reason = status.is_server_error().then(|| Extension(FailureReason(self.0.detail.clone())));
        let mut response = (status, reason, Json(*self.0)).into_response();
        let headers = response.headers_mut();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
        if let Some(seconds) = seconds {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}

fn title(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::Invalid => "Invalid request",
        ErrorCode::Unsupported => "Unsupported",
        ErrorCode::Unauthenticated => "Not signed in",
        ErrorCode::Expired => "Token expired",
        ErrorCode::Forbidden => "Not allowed",
        ErrorCode::NotFound => "Not found",
        ErrorCode::NotAMember => "Not a member",
        ErrorCode::Banned => "Banned",
        ErrorCode::Muted => "Muted",
        ErrorCode::Blocked => "Blocked",
        ErrorCode::Disabled => "Account disabled",
        ErrorCode::Taken => "In use",
        ErrorCode::Conflict => "Conflict",
        ErrorCode::OutOfOrder => "Out of order",
        ErrorCode::Stored => "Already stored",
        ErrorCode::Unknown => "Outcome unknown",
        ErrorCode::RateLimited => "Too many requests",
        ErrorCode::Overloaded => "Overloaded",
        ErrorCode::TooLarge => "Too large",
        ErrorCode::TooMany => "Too many",
        ErrorCode::InviteInvalid => "Invitation not valid",
        ErrorCode::Unavailable => "Unavailable",
        ErrorCode::Encrypted => "Encrypted room",
        ErrorCode::StaleKeys => "Keys out of date",
        ErrorCode::Rejected => "Message rejected",
        _ => "Internal error",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_a_title_of_its_own() {
        let titles: std::collections::HashSet<_> = ErrorCode::ALL.iter().map(|code| title(*code)).collect();
        assert_eq!(titles.len(), ErrorCode::ALL.len());
    }

    #[test]
    fn a_refusal_of_the_file_service_has_its_code_and_says_when_to_try_again() {
        for (error, code, wait) in [
            (FileServiceError::TooLarge("no space".into()), ErrorCode::TooLarge, None),
            (FileServiceError::TooMany("too many".into()), ErrorCode::TooMany, None),
            (RateLimited { retry_after_ms: 7 }.into(), ErrorCode::RateLimited, Some(7)),
            (FileServiceError::Overloaded, ErrorCode::Overloaded, Some(5_000)),
            (FileServiceError::InUse, ErrorCode::Conflict, None),
            (FileServiceError::Processing, ErrorCode::Unavailable, Some(1_000)),
        ] {
            let text = error.to_string();
            let Problem(details) = error.into();
            assert_eq!((details.code, details.retry_after_ms, &*details.detail), (code, wait, &*text));
        }
    }

    #[test]
    fn the_header_rounds_the_wait_up_to_whole_seconds() {
        for (millis, seconds) in [(1, "1"), (1_000, "1"), (1_001, "2"), (0, "1")] {
            let response = Problem::new(ErrorCode::RateLimited, "").retry_after(millis).into_response();
            assert_eq!(response.headers()[header::RETRY_AFTER], seconds);
        }
    }
}
