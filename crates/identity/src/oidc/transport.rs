//! Carries requests to a provider.

use std::{net::IpAddr, pin::Pin, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{HeaderValue, header};
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use outbound::{GuardedClient, OutboundSettings, RequestError};
use serde_json::{Map, Value};

/// Web application firewalls refuse requests without one.
const USER_AGENT: &str = concat!("Rookery/", env!("CARGO_PKG_VERSION"));
/// A longer `Retry-After` is cut to this, so that one response can't suspend the checks of sessions for days.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(60 * 60);
/// Largest response. Tokens and UserInfo responses can list hundreds of groups.
const MAX_RESPONSE_BYTES: usize = 1024 * 1024;
/// Requests to a provider at the same time. Further ones wait, and fail after [`MAX_WAIT`].
const CONCURRENT: usize = 32;
const MAX_WAIT: Duration = Duration::from_secs(5);
/// Generous, because a response that is given up may have a new refresh token, without which its user is signed out.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The settings of a client for providers. The operator names these, so they may be in any network. Only loopback may go without TLS.
pub fn outbound_settings(operators: &OutboundSettings) -> OutboundSettings {
    OutboundSettings {
        allowed: Arc::new(|_| true),
        plain_http: Some(Arc::new(|address: IpAddr| address.to_canonical().is_loopback())),
        ca_file: operators.ca_file.clone(),
        proxy: operators.proxy.clone(),
        timeout: TIMEOUT,
        head_bytes: 64 * 1024,
        at_once: CONCURRENT,
        per_user: CONCURRENT,
        max_wait: MAX_WAIT,
        connections_per_minute: 6_000,
        ..OutboundSettings::default()
    }
}

pub(super) struct Transport(pub(super) GuardedClient);

impl<'c> AsyncHttpClient<'c> for Transport {
    type Error = RequestError;
    type Future = Pin<Box<dyn Future<Output = Result<HttpResponse, RequestError>> + Send + 'c>>;

    fn call(&'c self, mut request: HttpRequest) -> Self::Future {
        request.headers_mut().insert(header::USER_AGENT, HeaderValue::from_static(USER_AGENT));
        Box::pin(async move {
            // A response that is cut off is no valid JSON.
            let response =
                self.0.send_for_start((), request.map(Bytes::from), |_| MAX_RESPONSE_BYTES).await?;
            Ok(response.map(|body| without_empty_texts(&body).unwrap_or_else(|| body.into())))
        })
    }
}

/// `None` if the header is missing, or is a date.
pub(super) fn retry_after(response: &HttpResponse) -> Option<Duration> {
    let seconds = response.headers().get(header::RETRY_AFTER)?.to_str().ok()?.trim().parse().ok()?;
    Some(Duration::from_secs(seconds).min(MAX_RETRY_AFTER))
}

/// Providers send `""` for an absent field, which the library refuses as a URL. `None` unless the body is a JSON object.
fn without_empty_texts(body: &[u8]) -> Option<Vec<u8>> {
    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    fields.retain(|_, value| *value != "");
    serde_json::to_vec(&fields).ok()
}
