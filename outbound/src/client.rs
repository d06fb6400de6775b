//! The client for addresses that users supply.

use std::{error::Error, fmt, hash::Hash, pin::Pin, sync::Arc, time::Duration};

use bytes::Bytes;
use credentials::CredentialError;
use http::{Request, Response, Uri, uri::Scheme};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder, MaybeHttpsStream};
use hyper_util::{
    client::legacy::Client,
    rt::{TokioExecutor, TokioIo, TokioTimer},
};
use tokio::{net::TcpStream, time::timeout};
use tower::util::MapFuture;

use crate::{
    AddressFilter, OutboundSettings,
    addresses::is_public,
    connector::{ConnectError, GuardedConnector},
    limits::{ConnectionLimit, RequestLimits},
};

/// Largest body of a response. The services that are called answer with a few words.
const MAX_RESPONSE_BYTES: usize = 64 * 1024;
/// Largest head of a response, in bytes.
const MAX_HEAD_BYTES: usize = 16 * 1024;
/// Time limit of a new connection with its TLS handshake. If another connection becomes free meanwhile, the request uses that one, and
/// its own deadline no longer ends this one.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long an unused connection is kept for the next request to the same destination.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);

/// Why there is no response.
#[derive(Debug, thiserror::Error)]
pub enum RequestError {
    /// The URL is not one of a server that is called by HTTPS.
    #[error("the URL must begin with https:// and name a host, without user name and password")]
    Url,
    /// The host has no address that may be reached.
    #[error("the host has no address that this server may reach")]
    Forbidden,
    /// There are too many requests to the host, or for the user.
    #[error("too many requests at the moment")]
    Busy,
    /// The response did not come in time.
    #[error("no response in time")]
    Timeout,
    /// The response is too large.
    #[error("the response is larger than {MAX_RESPONSE_BYTES} bytes")]
    TooLarge,
    /// The host can't be reached, its certificate is not trusted, or it does not speak HTTP.
    #[error("{0}")]
    Failed(String),
}

/// Checks that a URL can be called. Whether its addresses may be reached is checked at each connection.
fn check_url(url: &Uri) -> Result<(), RequestError> {
    let is_bare =
        |authority: &http::uri::Authority| !authority.host().is_empty() && !authority.as_str().contains('@');
    let is_usable = url.scheme() == Some(&Scheme::HTTPS) && url.authority().is_some_and(is_bare);
    if is_usable { Ok(()) } else { Err(RequestError::Url) }
}

type Connecting = Pin<
    Box<
        dyn Future<Output = Result<MaybeHttpsStream<TokioIo<TcpStream>>, Box<dyn Error + Send + Sync>>>
            + Send,
    >,
>;
type Connector = MapFuture<HttpsConnector<GuardedConnector>, fn(Connecting) -> Connecting>;

fn with_deadline(connecting: Connecting) -> Connecting {
    Box::pin(async { timeout(HANDSHAKE_TIMEOUT, connecting).await? })
}

/// The client. Cheap to clone; all clones share connections and limits.
#[derive(Clone)]
pub struct GuardedClient {
    http: Client<Connector, Full<Bytes>>,
    limits: Arc<RequestLimits>,
    max_wait: Duration,
    timeout: Duration,
}

impl fmt::Debug for GuardedClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GuardedClient").finish_non_exhaustive()
    }
}

impl GuardedClient {
    /// Creates the client. It trusts the certificate authorities of the system and of [`OutboundSettings::ca_file`].
    ///
    /// # Errors
    /// When that file can't be used.
    pub fn new(settings: &OutboundSettings) -> Result<Self, CredentialError> {
        let tls = credentials::client_config(settings.ca_file.as_deref())?;
        let allowed = Arc::clone(&settings.allowed);
        let allowed: AddressFilter = Arc::new(move |address| is_public(address) || allowed(address));
        let limit = ConnectionLimit::new(settings.connections_per_minute);
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_only()
            .enable_http1()
            .wrap_connector(GuardedConnector { allowed, limit: Arc::new(limit) });
        let http = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .pool_max_idle_per_host(settings.at_once)
            .http1_max_buf_size(MAX_HEAD_BYTES)
            .build(Connector::new(connector, with_deadline));
        let limits = Arc::new(RequestLimits::new(settings));
        Ok(Self { http, limits, max_wait: settings.max_wait, timeout: settings.timeout })
    }

    /// Sends a request to an address that this user has supplied, and reads the whole response, whatever its status is. A redirect is
    /// returned like any other response. Waits while the destination or the user has too many requests.
    ///
    /// # Errors
    /// When there is no complete response. The request may have arrived, except after [`RequestError::Url`],
    /// [`RequestError::Forbidden`] and [`RequestError::Busy`].
    pub async fn send(
        &self,
        user: impl Hash,
        request: Request<Bytes>,
    ) -> Result<Response<Bytes>, RequestError> {
        check_url(request.uri())?;
        let destination = request.uri().authority().map(|authority| authority.as_str().to_ascii_lowercase());
        let destination = destination.unwrap_or_default();
        let admission = timeout(self.max_wait, self.limits.admit(user, &destination)).await;
        let _permit = admission.map_err(|_| RequestError::Busy)?;
        timeout(self.timeout, self.exchange(request)).await.unwrap_or(Err(RequestError::Timeout))
    }

    async fn exchange(&self, request: Request<Bytes>) -> Result<Response<Bytes>, RequestError> {
        let response = self.http.request(request.map(Full::new)).await.map_err(|error| failed(&error))?;
        let (head, body) = response.into_parts();
        let body = Limited::new(body, MAX_RESPONSE_BYTES).collect().await;
        let body = body.map_err(|error| match error.is::<LengthLimitError>() {
            true => RequestError::TooLarge,
            false => failed(&*error),
        })?;
        Ok(Response::from_parts(head, body.to_bytes()))
    }
}

/// The error with its causes, of which the libraries show only the first.
fn failed(error: &(dyn Error + 'static)) -> RequestError {
    let mut causes = Vec::new();
    let mut next = Some(error);
    while let Some(cause) = next {
        match cause.downcast_ref() {
            Some(ConnectError::Forbidden) => return RequestError::Forbidden,
            Some(ConnectError::Busy) => return RequestError::Busy,
            Some(ConnectError::Io(_)) | None => {}
        }
        causes.push(cause.to_string());
        next = cause.source();
    }
    RequestError::Failed(causes.join(": "))
}
