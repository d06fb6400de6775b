//! The client for addresses that users supply.

use std::{
    error::Error,
    fmt,
    hash::Hash,
    pin::Pin,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use bytes::Bytes;
use http::{
    Extensions, HeaderMap, Request, Response, Uri,
    header::PROXY_AUTHORIZATION,
    uri::{Authority, Scheme},
};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder, MaybeHttpsStream};
use hyper_util::{
    client::legacy::{self, Client},
    rt::{TokioExecutor, TokioTimer},
};
use operator_files::CredentialError;
use rustls::ClientConfig;
use tokio::time::timeout;
use tower::util::MapFuture;

use crate::{
    AddressFilter, OutboundSettings,
    addresses::is_public,
    connector::{ConnectError, GuardedConnector},
    limits::{ConnectionLimit, RequestLimits, RequestPermit},
    stream::{HasResponded, Stream},
};

/// Largest body of a response. The services that are called answer with a few words.
const MAX_RESPONSE_BYTES: usize = 64 * 1024;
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

/// The extension of a request that may arrive twice, although its method does not say so.
///
/// A server may close an idle connection just as a request is on its way. Such a request, and one with an idempotent method, is then sent
/// again. All other requests get a new connection.
#[derive(Debug, Clone, Copy)]
pub struct Repeatable;

type Connecting =
    Pin<Box<dyn Future<Output = Result<MaybeHttpsStream<Stream>, Box<dyn Error + Send + Sync>>> + Send>>;
type Connector = MapFuture<HttpsConnector<GuardedConnector>, fn(Connecting) -> Connecting>;

fn with_deadline(connecting: Connecting) -> Connecting {
    Box::pin(async { timeout(HANDSHAKE_TIMEOUT, connecting).await? })
}

/// The client. Cheap to clone; all clones share connections and limits.
#[derive(Clone)]
pub struct GuardedClient {
    pooled: Client<Connector, Full<Bytes>>,
    unpooled: Client<Connector, Full<Bytes>>,
    tls: Arc<ClientConfig>,
    connector: GuardedConnector,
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
        Ok(Self::trusting(Arc::new(operator_files::client_config(settings.ca_file.as_deref())?), settings))
    }

    /// Another client, with connections and limits of its own. It trusts the same authorities, which are not read again.
    pub fn with_settings(&self, settings: &OutboundSettings) -> Self {
        Self::trusting(Arc::clone(&self.tls), settings)
    }

    fn trusting(tls: Arc<ClientConfig>, settings: &OutboundSettings) -> Self {
        let allowed = Arc::clone(&settings.allowed);
        let allowed: AddressFilter = Arc::new(move |address| is_public(address) || allowed(address));
        let limit = ConnectionLimit::new(settings.connections_per_minute);
        let connector = GuardedConnector {
            allowed,
            plain_http: settings.plain_http.clone(),
            limit: Arc::new(limit),
            proxy: settings.proxy.clone(),
        };
        let secured = HttpsConnectorBuilder::new()
            .with_tls_config((*tls).clone())
            .https_or_http()
            .enable_http1()
            .wrap_connector(connector.clone());
        let [pooled, unpooled] = [settings.at_once, 0].map(|max_idle| {
            Client::builder(TokioExecutor::new())
                .pool_timer(TokioTimer::new())
                .pool_idle_timeout(IDLE_TIMEOUT)
                .pool_max_idle_per_host(max_idle)
                .http1_max_buf_size(settings.head_bytes)
                .build(Connector::new(secured.clone(), with_deadline))
        });
        let limits = Arc::new(RequestLimits::new(settings));
        Self {
            pooled,
            unpooled,
            tls,
            connector,
            limits,
            max_wait: settings.max_wait,
            timeout: settings.timeout,
        }
    }

    /// Checks what can be known of a URL without asking anybody. The addresses of a name are checked at each connection.
    ///
    /// # Errors
    /// [`RequestError::Url`] and [`RequestError::Forbidden`].
    pub fn check(&self, url: &Uri) -> Result<(), RequestError> {
        let is_plain = url.scheme() == Some(&Scheme::HTTP) && self.connector.plain_http.is_some();
        let has_scheme = is_plain || url.scheme() == Some(&Scheme::HTTPS);
        let authority = url.authority().filter(|authority| has_scheme && !authority.as_str().contains('@'));
        let host = authority.map(Authority::host).filter(|host| !host.is_empty()).ok_or(RequestError::Url)?;
        match host.trim_matches(['[', ']']).parse() {
            Ok(address) if !self.connector.allows(url, address) => Err(RequestError::Forbidden),
            Ok(_) | Err(_) => Ok(()),
        }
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
        self.wait_for_turn(user, request.uri()).await?.send(request).await
    }

    /// The waiting part of [`Self::send`], for a caller who writes the request only when it can be sent.
    ///
    /// # Errors
    /// [`RequestError::Url`], [`RequestError::Forbidden`] and [`RequestError::Busy`].
    pub async fn wait_for_turn(&self, user: impl Hash, url: &Uri) -> Result<Turn<'_>, RequestError> {
        self.check(url)?;
        let destination = url.authority().map(|authority| authority.as_str().to_ascii_lowercase());
        let destination = destination.unwrap_or_default();
        let admission = timeout(self.max_wait, self.limits.admit(user, &destination)).await;
        Ok(Turn { client: self, _permit: admission.map_err(|_| RequestError::Busy)? })
    }

    /// The same client, with other limits for the wait before a request and for the request itself.
    #[must_use]
    pub fn with_deadlines(&self, max_wait: Duration, timeout: Duration) -> Self {
        Self { max_wait, timeout, ..self.clone() }
    }

    /// As [`Self::send`], but reads only so many bytes of the body as `most_bytes` says when it has seen the headers.
    ///
    /// # Errors
    /// As [`Self::send`], but never [`RequestError::TooLarge`].
    pub async fn send_for_start(
        &self,
        user: impl Hash,
        request: Request<Bytes>,
        most_bytes: fn(&HeaderMap) -> usize,
    ) -> Result<Response<Bytes>, RequestError> {
        let mut bytes = Vec::new();
        let response = self.download(user, request, most_bytes, |part| bytes.extend_from_slice(part)).await?;
        Ok(response.map(|()| bytes.into()))
    }

    /// As [`Self::send_for_start`], but passes the body to `write` as it arrives.
    ///
    /// # Errors
    /// As [`Self::send_for_start`].
    pub async fn download(
        &self,
        user: impl Hash,
        request: Request<Bytes>,
        most_bytes: impl FnOnce(&HeaderMap) -> usize,
        write: impl FnMut(&[u8]),
    ) -> Result<Response<()>, RequestError> {
        self.wait_for_turn(user, request.uri()).await?.download(request, most_bytes, write).await
    }

    async fn exchange(
        &self,
        mut request: Request<Bytes>,
        most_bytes: impl FnOnce(&HeaderMap) -> usize,
        mut write: impl FnMut(&[u8]),
    ) -> Result<Response<()>, RequestError> {
        // Not inside a tunnel, where the destination would get it.
        let proxy = self.connector.proxy.as_ref().filter(|_| request.uri().scheme() == Some(&Scheme::HTTP));
        request
            .headers_mut()
            .extend(proxy.and_then(|proxy| Some((PROXY_AUTHORIZATION, proxy.authorization.clone()?))));
        let response = self.request(request.map(Full::new)).await.map_err(|error| failed(&error))?;
        let (head, mut body) = response.into_parts();
        let mut left = most_bytes(&head.headers);
        while left > 0
            && let Some(frame) = body.frame().await
        {
            let data = frame.map_err(|error| failed(&error))?.into_data().unwrap_or_default();
            write(&data[..data.len().min(left)]);
            left = left.saturating_sub(data.len());
        }
        Ok(Response::from_parts(head, ()))
    }

    /// See [`Repeatable`].
    async fn request(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, legacy::Error> {
        if request.method().is_idempotent() || request.extensions().get::<Repeatable>().is_some() {
            match self.pooled.request(request.clone()).await {
                Ok(response) => {
                    if let Some(HasResponded(flag)) = response.extensions().get() {
                        flag.store(true, Relaxed);
                    }
                    return Ok(response);
                }
                Err(error) if !is_of_reused_connection(&error) => return Err(error),
                Err(_) => {}
            }
        }
        self.unpooled.request(request).await
    }
}

fn is_of_reused_connection(error: &legacy::Error) -> bool {
    let mut extras = Extensions::new();
    error.connect_info().inspect(|connection| connection.get_extras(&mut extras));
    extras.get().is_some_and(|HasResponded(flag)| flag.load(Relaxed))
}

/// The permission for one request to the URL that it was granted for.
pub struct Turn<'a> {
    client: &'a GuardedClient,
    _permit: RequestPermit<'a>,
}

impl Turn<'_> {
    /// Sends the request, and reads the whole response.
    ///
    /// # Errors
    /// As [`GuardedClient::send`].
    pub async fn send(self, request: Request<Bytes>) -> Result<Response<Bytes>, RequestError> {
        let mut body = Vec::new();
        let head =
            self.download(request, |_| MAX_RESPONSE_BYTES + 1, |part| body.extend_from_slice(part)).await?;
        if body.len() > MAX_RESPONSE_BYTES {
            Err(RequestError::TooLarge)
        } else {
            Ok(head.map(|()| body.into()))
        }
    }

    async fn download(
        self,
        request: Request<Bytes>,
        most_bytes: impl FnOnce(&HeaderMap) -> usize,
        write: impl FnMut(&[u8]),
    ) -> Result<Response<()>, RequestError> {
        self.client.check(request.uri())?;
        let exchange = self.client.exchange(request, most_bytes, write);
        timeout(self.client.timeout, exchange).await.unwrap_or(Err(RequestError::Timeout))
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
