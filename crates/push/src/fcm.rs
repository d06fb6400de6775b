//! Sends a notification to an Android or iOS app through the HTTP v1 API of Firebase Cloud Messaging, with its backend's credentials.
//!
//! In reading order: [`Fcm`]; `access`: gets access tokens; `message`: the request; `outcome`: what a response means.

mod access;
mod message;
mod outcome;

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use actors::{Clock, session::Refusal};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{Request, StatusCode, Uri, header};
use outbound::{GuardedClient, OutboundSettings, Repeatable, Turn};
use protocol::UserId;
use store::{
    Store, StoreError,
    rules::{
        notifications::{devices::AppOptions, fcm::FcmCredentials},
        programs::{
            backends::{Backend, BackendId},
            integrations::RecordId,
        },
    },
    traits::documents::Records,
};
use tokio::time::Instant;

pub(crate) use self::access::Access;
use self::{access::AccessTokens, outcome::Failure};
use crate::{
    payload::Payload,
    web_push::{MAX_WAIT, PushError, USER_AGENT},
};

/// A server stores a backend's failures with the same status at most once in this time.
const FAILURE_INTERVAL: Duration = Duration::from_secs(10);

/// Decrypts the [`FcmCredentials::sealed_key`] of a backend. `None` if that is no longer possible.
pub type OpenKey =
    Box<dyn Fn(BackendId, String) -> BoxFuture<'static, Result<Option<Vec<u8>>, Refusal>> + Send + Sync>;

/// The only URLs that are called. They come from the operator, and never from a backend's credentials.
#[derive(Debug, Clone)]
pub struct FcmUrls {
    /// Without a slash at its end.
    api: String,
    token: Uri,
}

impl FcmUrls {
    /// `None` unless both are HTTPS URLs without a user name or query.
    pub fn new(api: &str, token: &str) -> Option<Self> {
        let parse = |text: &str| {
            let url: Uri = text.parse().ok()?;
            (url.scheme_str() == Some("https") && !text.contains(['@', '?', '#'])).then_some(url)
        };
        parse(api)?;
        Some(Self { api: api.trim_end_matches('/').to_owned(), token: parse(token)? })
    }
}

/// When a failure was last stored, and for which version of the credentials.
type RecordedFailures = HashMap<(BackendId, Option<StatusCode>), (RecordId, Instant)>;

/// Sends notifications. A server has at most one.
pub struct Fcm {
    client: GuardedClient,
    api: String,
    tokens: AccessTokens,
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    recorded: Mutex<RecordedFailures>,
}

impl Fcm {
    /// Shares the connections and limits of `client`.
    pub fn new(
        client: &GuardedClient,
        urls: FcmUrls,
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        open_key: OpenKey,
    ) -> Arc<Self> {
        let tokens = AccessTokens::new(client.clone(), urls.token, open_key);
        let client = client.with_deadlines(MAX_WAIT, OutboundSettings::default().timeout);
        Arc::new(Self { client, api: urls.api, tokens, store, clock, recorded: Mutex::default() })
    }

    /// They are read for each notification, so a change applies at once on all servers.
    pub(crate) async fn credentials(&self, backend: BackendId) -> Result<Option<FcmCredentials>, StoreError> {
        Records::new(&*self.store).get(Backend::key_of(backend)).await
    }

    /// An access token for these credentials.
    pub(crate) async fn access(&self, credentials: FcmCredentials) -> Result<Access, PushError> {
        match self.tokens.get(&credentials, &*self.clock).await {
            Ok(authorization) => Ok(Access { credentials, authorization }),
            Err(failure) => Err(self.record(&credentials, failure).await),
        }
    }

    /// Waits until the limits of FCM's host and of the user allow another request.
    pub(crate) async fn wait_for_turn(&self, user: UserId, access: &Access) -> Result<Turn<'_>, PushError> {
        match self.client.wait_for_turn(user, &self.url(access)?).await {
            Ok(turn) => Ok(turn),
            Err(error) => Err(self.record(&access.credentials, Failure::unreachable("FCM", error)).await),
        }
    }

    /// Sends a notification to the app with this registration token or installation id. If FCM rejects the access token, the next call of
    /// [`Self::access`] gets a new one. `may_renew` says that the caller then tries again.
    pub(crate) async fn send(
        &self,
        turn: Turn<'_>,
        access: &Access,
        (address, app): (&str, AppOptions),
        payload: &Payload,
        may_renew: bool,
    ) -> Result<(), PushError> {
        let request = Request::post(self.url(access)?)
            // A duplicate replaces the first notification on the device.
            .extension(Repeatable)
            .header(header::AUTHORIZATION, &access.authorization)
            .header(header::CONTENT_TYPE, "application/json")
            .header(header::USER_AGENT, USER_AGENT)
            .body(Bytes::from(message::request(address, app, payload, self.clock.now()).to_string()))
            .map_err(|_| PushError::InvalidUrl)?;
        let failure = match turn.send(request).await {
            Ok(response) if response.status().is_success() => return Ok(()),
            Ok(response) => Failure::of_fcm(&response, self.clock.now()),
            Err(error) => Failure::unreachable("FCM", error),
        };
        if failure.is_unauthenticated() {
            self.tokens.discard(access).await;
            if may_renew {
                return Err(PushError::TokenExpired);
            }
        }
        Err(self.record(&access.credentials, failure).await)
    }

    fn url(&self, access: &Access) -> Result<Uri, PushError> {
        let url = format!("{}/v1/projects/{}/messages:send", self.api, access.credentials.project_id);
        url.parse().map_err(|_| PushError::InvalidUrl)
    }

    /// Stores a failure for the backend's developer.
    async fn record(&self, credentials: &FcmCredentials, failure: Failure) -> PushError {
        if !failure.is_routine() && self.is_record_due(credentials, failure.status) {
            let add = |stored: Option<FcmCredentials>| {
                let stored = stored.filter(|stored| stored.version == credentials.version)?;
                Some(FcmCredentials {
                    last_failure: Some((self.clock.now(), failure.text.clone())),
                    ..stored
                })
            };
            if let Err(error) =
                Records::new(&*self.store).change(Backend::key_of(credentials.backend), add).await
            {
                tracing::warn!(%error, "can't store the failure of a request to FCM");
            }
        }
        failure.into()
    }

    fn is_record_due(&self, credentials: &FcmCredentials, status: Option<StatusCode>) -> bool {
        let mut recorded = self.recorded.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (credentials.backend, status);
        let is_due = recorded
            .get(&key)
            .is_none_or(|(version, at)| *version != credentials.version || at.elapsed() >= FAILURE_INTERVAL);
        recorded.extend(is_due.then_some((key, (credentials.version, Instant::now()))));
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_https_urls_are_accepted() {
        let valid = "https://fcm.example/";
        assert_eq!(FcmUrls::new(valid, valid).unwrap().api, "https://fcm.example");
        for wrong in
            ["", "fcm.example", "http://fcm.example", "https://me@fcm.example", "https://fcm.example/?a"]
        {
            assert!(FcmUrls::new(wrong, valid).or(FcmUrls::new(valid, wrong)).is_none(), "{wrong}");
        }
    }
}
