//! Carries the library's requests to a provider.

use std::{net::IpAddr, pin::Pin, sync::Arc, time::Duration};

use bytes::Bytes;
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use outbound::{GuardedClient, OutboundSettings, RequestError};

/// Largest response. Tokens and UserInfo responses can list hundreds of groups.
const MAX_RESPONSE_BYTES: usize = 1024 * 1024;
/// Requests to a provider at the same time. Further ones wait, and fail after [`MAX_WAIT`].
const CONCURRENT: usize = 32;
const MAX_WAIT: Duration = Duration::from_secs(5);

/// The settings of a client for providers. The operator names these, so they may be in any network. Only loopback may go without TLS.
pub fn outbound_settings(operators: &OutboundSettings) -> OutboundSettings {
    OutboundSettings {
        allowed: Arc::new(|_| true),
        plain_http: Some(Arc::new(|address: IpAddr| address.to_canonical().is_loopback())),
        ca_file: operators.ca_file.clone(),
        proxy: operators.proxy.clone(),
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
            Ok(response.map(Vec::from))
        })
    }
}
