//! Sends a notification to a browser through its push service (RFC 8030).

use std::{sync::Arc, time::Duration};

use actors::Clock;
use bytes::Bytes;
use http::{Request, StatusCode, Uri, header};
use outbound::{GuardedClient, OutboundSettings, Repeatable, RequestError, Turn, retry_after};
use protocol::UserId;

use crate::{
    encryption::{Receiver, encrypt},
    payload::{Payload, Urgency},
    vapid::VapidKey,
};

/// How long a push service keeps a notification for a browser that is not running.
pub(crate) const TTL: Duration = Duration::from_secs(24 * 60 * 60);
/// How long a notification waits for its turn at a push service, or for the database. At the default rate, a working push service
/// takes all waiting notifications in a third of this time.
pub(crate) const MAX_WAIT: Duration = Duration::from_secs(30 * 60);
/// Longest `Retry-After` that is waited for. After a longer one the notification would be outdated, so it is given up.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(5 * 60);
/// Sent with every request.
pub(crate) const USER_AGENT: &str = concat!("Rookery/", env!("CARGO_PKG_VERSION"));

/// Why a notification was not taken.
#[derive(Debug, thiserror::Error)]
pub enum PushError {
    /// The subscription has ended.
    #[error("the subscription has ended")]
    Gone,
    /// Nothing can be encrypted for the subscription.
    #[error("the key of the subscription is invalid")]
    InvalidKey,
    /// This server can't call the subscription's URL.
    #[error("the URL of the subscription is invalid")]
    InvalidUrl,
    /// Its turn has not come in time.
    #[error("too many notifications wait for the push service")]
    Busy,
    /// It may be taken later, after this time if the push service says so.
    #[error("the push service is not available: {reason}")]
    Later {
        /// What happened.
        reason: String,
        /// How long to wait.
        after: Option<Duration>,
    },
    /// The push service takes nothing for longer than a notification waits.
    #[error("the push service takes no notifications for {} seconds", .0.as_secs())]
    Throttled(Duration),
    /// The push service does not take it.
    #[error("the push service answered {0}")]
    Refused(StatusCode),
    /// FCM or its token service does not take it.
    #[error("{0}")]
    RefusedByFcm(String),
    /// FCM needs a new access token.
    #[error("the access token has expired")]
    TokenExpired,
}

impl PushError {
    /// A temporary failure, after which the push service may ask for a pause.
    pub(crate) fn later(reason: String, after: Option<Duration>) -> Self {
        match after {
            Some(after) if after > MAX_RETRY_AFTER => Self::Throttled(after),
            after => Self::Later { reason, after },
        }
    }
}

impl From<RequestError> for PushError {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Url => Self::InvalidUrl,
            RequestError::Busy => Self::Busy,
            // Forbidden addresses may come from a wrong answer of a resolver.
            RequestError::Forbidden
            | RequestError::Timeout
            | RequestError::TooLarge
            | RequestError::Failed(_) => Self::Later { reason: error.to_string(), after: None },
        }
    }
}

/// Sends notifications. A server has one.
#[derive(Debug)]
pub struct WebPush {
    client: GuardedClient,
    key: VapidKey,
    contact: Option<String>,
}

impl WebPush {
    /// `contact` is a `mailto:` or `https:` URL under which push services reach the operator.
    pub fn new(client: GuardedClient, key: VapidKey, contact: Option<String>) -> Arc<Self> {
        let client = client.with_deadlines(MAX_WAIT, OutboundSettings::default().timeout);
        Arc::new(Self { client, key, contact })
    }

    /// Waits until the limits of the push service and of the user allow another request.
    pub(crate) async fn wait_for_turn(&self, user: UserId, endpoint: &str) -> Result<Turn<'_>, PushError> {
        let endpoint: Uri = endpoint.parse().map_err(|_| PushError::InvalidUrl)?;
        Ok(self.client.wait_for_turn(user, &endpoint).await?)
    }

    /// Encrypts a payload and hands it to the browser's push service. While the browser is not running, a later notification
    /// with the same topic replaces it there.
    ///
    /// # Errors
    /// When the push service does not take it.
    pub(crate) async fn send(
        &self,
        turn: Turn<'_>,
        endpoint: &str,
        receiver: &Receiver<'_>,
        payload: &Payload,
        topic: Option<&str>,
        clock: &dyn Clock,
    ) -> Result<(), PushError> {
        let endpoint: Uri = endpoint.parse().map_err(|_| PushError::InvalidUrl)?;
        let body = encrypt(&payload.for_browser(), receiver).map_err(|_| PushError::InvalidKey)?;
        let origin = format!("https://{}", endpoint.authority().map_or("", |authority| authority.as_str()));
        let authorization = self.key.authorization(&origin, self.contact.as_deref(), clock.now());
        let urgency = match payload.urgency {
            Urgency::Normal => "normal",
            Urgency::High => "high",
        };
        let request =
            topic.into_iter().fold(Request::post(endpoint), |request, topic| request.header("topic", topic));
        let request = request
            .extension(Repeatable)
            .header(header::AUTHORIZATION, authorization)
            .header(header::CONTENT_ENCODING, "aes128gcm")
            .header(header::CONTENT_TYPE, "application/octet-stream")
            .header(header::USER_AGENT, USER_AGENT)
            .header("ttl", TTL.as_secs())
            .header("urgency", urgency)
            .body(Bytes::from(body))
            .map_err(|_| PushError::InvalidUrl)?;
        let response = turn.send(request).await?;
        match response.status() {
            status if status.is_success() => Ok(()),
            StatusCode::NOT_FOUND | StatusCode::GONE => Err(PushError::Gone),
            status if is_temporary(status) => {
                Err(PushError::later(status.to_string(), retry_after(response.headers(), clock.now())))
            }
            status => Err(PushError::Refused(status)),
        }
    }
}

/// Microsoft's push service throttles with 406.
fn is_temporary(status: StatusCode) -> bool {
    matches!(status, StatusCode::NOT_ACCEPTABLE | StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS)
        || status.is_server_error()
}
