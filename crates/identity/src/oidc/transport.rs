//! Carries the library's requests to a provider.

use std::{net::IpAddr, pin::Pin, sync::Arc, time::Duration};

use bytes::Bytes;
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use outbound::{GuardedClient, OutboundSettings, RequestError};
use serde_json::{Map, Value};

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

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            // A response that is cut off is no valid JSON.
            let response =
                self.0.send_for_start((), request.map(Bytes::from), |_| MAX_RESPONSE_BYTES).await?;
            Ok(response.map(|body| standardised(&body).unwrap_or_else(|| body.into())))
        })
    }
}

/// Corrects what providers are known to send in a JSON object, and the library refuses or misreads. `None` for any other body.
fn standardised(body: &[u8]) -> Option<Vec<u8>> {
    let mut fields: Map<String, Value> = serde_json::from_slice(body).ok()?;
    fields.retain(|_, value| *value != "");
    if let Some(lifetime) = fields.get_mut("expires_in") {
        let seconds = lifetime.as_f64().or_else(|| lifetime.as_str()?.parse().ok());
        *lifetime = seconds.map(|seconds| seconds as u64).into();
    }
    if fields.contains_key("access_token") {
        fields.entry("token_type").or_insert("bearer".into());
    }
    serde_json::to_vec(&fields).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn empty_texts_are_absent_and_a_lifetime_may_be_a_text_or_a_fraction() {
        for lifetime in [json!("3599"), json!(3599.5)] {
            let sent = json!({ "access_token": "a", "refresh_token": "", "expires_in": lifetime });
            let read: Value =
                serde_json::from_slice(&standardised(sent.to_string().as_bytes()).unwrap()).unwrap();
            assert_eq!(read, json!({ "access_token": "a", "token_type": "bearer", "expires_in": 3599 }));
        }
    }
}
