//! What programs that were written for Slack expect when they post: `ok`, or a plain word for an error. They drop what gets 429,
//! and repeat what gets 503.

use std::{sync::Arc, time::Duration};

use actors::session::Refusal;
use axum::{
    body::{Body as RequestBody, Bytes, HttpBody, to_bytes},
    extract::Request,
    middleware::Next,
    response::{IntoResponse, Response},
};
use cards::PayloadError;
use http::{HeaderMap, StatusCode, header};
use operations::rate_limits::{RateLimited, network_of};
use protocol::ErrorCode;
use store::StoreError;
use tokio::{sync::SemaphorePermit, task::spawn_blocking, time::timeout};

use crate::{context::RestContext, extract::address, problem::Problem};

/// The body of a success. Some senders compare it exactly.
pub(crate) const OK: &str = "ok";
/// Most bytes of a request.
const PAYLOAD_BYTES: usize = 1024 * 1024;
/// The same from GitHub, which lists the changed paths of every commit, and sends nothing that is larger.
const GITHUB_PAYLOAD_BYTES: usize = 25 * 1024 * 1024;
/// Payloads beyond [`PAYLOAD_BYTES`] that are in memory at once. Further ones wait for [`TURN_DEADLINE`], and then get 503.
pub(crate) const HUGE_PAYLOADS: usize = 2;
/// Time limit for receiving such a payload. GitHub gives up after 10 s.
const HUGE_PAYLOAD_DEADLINE: Duration = Duration::from_secs(10);
/// Up to this size, converting it takes milliseconds at worst.
const SMALL_BYTES: usize = 16 * 1024;
/// How long a larger one waits for its turn. Then its sender has to repeat it.
const TURN_DEADLINE: Duration = Duration::from_secs(2);

/// An error for a sender.
#[derive(Debug)]
pub(crate) struct SenderError {
    status: StatusCode,
    word: String,
    retry_after_ms: Option<u64>,
}

impl SenderError {
    pub(crate) fn new(status: StatusCode, word: impl ToString) -> Self {
        Self { status, word: word.to_string(), retry_after_ms: None }
    }

    fn later(word: &str, retry_after_ms: u64) -> Self {
        Self { retry_after_ms: Some(retry_after_ms), ..Self::new(StatusCode::SERVICE_UNAVAILABLE, word) }
    }
}

impl From<Refusal> for SenderError {
    fn from(refusal: Refusal) -> Self {
        let wait = refusal.retry_after_ms.unwrap_or(1_000);
        match refusal.code {
            ErrorCode::NotFound => Self::new(StatusCode::NOT_FOUND, "channel_not_found"),
            ErrorCode::NotAMember | ErrorCode::Banned | ErrorCode::Muted | ErrorCode::Forbidden => {
                Self::new(StatusCode::FORBIDDEN, "action_prohibited")
            }
            ErrorCode::Encrypted => Self::new(StatusCode::FORBIDDEN, "channel_is_encrypted"),
            ErrorCode::Invalid | ErrorCode::TooLarge => PayloadError::InvalidPayload.into(),
            ErrorCode::RateLimited => Self::later("rate_limited", wait),
            _ => Self::later("service_unavailable", wait),
        }
    }
}

impl From<PayloadError> for SenderError {
    fn from(error: PayloadError) -> Self {
        Self::new(StatusCode::BAD_REQUEST, error)
    }
}

impl From<StoreError> for SenderError {
    fn from(error: StoreError) -> Self {
        // The conversion logs it.
        drop(Problem::from(error));
        Self::later("service_unavailable", 1_000)
    }
}

impl From<RateLimited> for SenderError {
    fn from(limited: RateLimited) -> Self {
        Self::later("rate_limited", limited.retry_after_ms)
    }
}

impl IntoResponse for SenderError {
    fn into_response(self) -> Response {
        let wait = self.retry_after_ms.map(|millis| [(header::RETRY_AFTER, millis.div_ceil(1_000).max(1))]);
        (self.status, wait, self.word).into_response()
    }
}

/// The body of a sender's request.
pub(crate) async fn payload(body: RequestBody) -> Result<Bytes, SenderError> {
    payload_within(body, PAYLOAD_BYTES).await
}

async fn payload_within(body: RequestBody, bytes: usize) -> Result<Bytes, SenderError> {
    to_bytes(body, bytes).await.map_err(|_| SenderError::new(StatusCode::BAD_REQUEST, "payload_too_large"))
}

pub(crate) fn header_text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

impl RestContext {
    /// Limits and counts the requests of senders, before the database is asked. They have limits of their own, and the token's comes
    /// first: a flood takes nothing from people or other webhooks at the same address.
    pub(crate) async fn serve_sender(&self, token: String, request: Request, next: Next) -> Response {
        let (rates, counters) = (&self.rates, &self.integrations.counters);
        let network = network_of(address(request.extensions()));
        let response = match rates.hooks.take(&token).and_then(|()| rates.senders.take(&network)) {
            Ok(()) => next.run(request).await,
            Err(limited) => SenderError::from(limited).into_response(),
        };
        match response.status() {
            status if status.is_success() => counters.accepted.add(1),
            status if status.is_server_error() => counters.postponed.add(1),
            _ => counters.refused.add(1),
        }
        response
    }

    /// The body of GitHub's request. A huge one comes with a permit, which the caller keeps until it has converted the payload.
    pub(crate) async fn github_payload(
        &self,
        body: RequestBody,
    ) -> Result<(Bytes, Option<SemaphorePermit<'_>>), SenderError> {
        if body.size_hint().upper().is_some_and(|bytes| bytes <= PAYLOAD_BYTES as u64) {
            return Ok((payload(body).await?, None));
        }
        let busy = |_| SenderError::later("service_unavailable", 1_000);
        let permit = timeout(TURN_DEADLINE, self.huge_payloads.acquire()).await.map_err(busy)?;
        let payload = timeout(HUGE_PAYLOAD_DEADLINE, payload_within(body, GITHUB_PAYLOAD_BYTES))
            .await
            .map_err(busy)??;
        Ok((payload, permit.ok()))
    }

    /// Turns a payload into a message. Large ones take turns on another thread, so that people don't wait for them.
    pub(crate) async fn convert<T: Send + 'static>(
        &self,
        payload: Bytes,
        convert: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        if payload.len() <= SMALL_BYTES {
            return Ok(convert(&payload));
        }
        let turn = timeout(TURN_DEADLINE, Arc::clone(&self.conversions).lock_owned()).await;
        let turn =
            turn.map_err(|_| Refusal::new(ErrorCode::Overloaded, "too many large payloads at once"))?;
        let converted = spawn_blocking(move || {
            // Held by the work, not by its caller, who may give up.
            let _held = turn;
            convert(&payload)
        });
        converted.await.map_err(|_| Refusal::new(ErrorCode::Internal, "the payload could not be read"))
    }
}
