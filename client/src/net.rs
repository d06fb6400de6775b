//! A server's address, and a WebSocket to it.
//!
//! [`Client`](crate::Client) does all of this by itself. A [`Socket`] is for programs that send and receive single frames:
//!
//! ```no_run
//! use rookery_client::{Rest, net::{Received, Server, Socket}};
//! use protocol::{ClientFrame, Encoding, client::Identify};
//!
//! # async fn run() -> anyhow::Result<()> {
//! let server = Server::at("http://127.0.0.1:8080")?;
//! let rest = Rest::new(server.clone()).sign_in("ada", "correct horse battery").await?;
//! let mut socket = Socket::connect(&server, Encoding::Json, "").await?;
//! let token = Some(rest.session().access_token.clone());
//! let identify = Identify { token, ..Identify::default() };
//! socket.send(&ClientFrame::Identify(Box::new(identify))).await?;
//! if let Received::Frame(frame) = socket.receive().await {
//!     println!("{frame:?}"); // Welcome
//! }
//! # Ok(())
//! # }
//! ```

use std::{
    fmt,
    future::poll_fn,
    path::Path,
    pin::Pin,
    sync::Arc,
    task::{self, Poll, Waker},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use futures_util::{SinkExt, StreamExt};
use protocol::{ClientFrame, DecodeError, Encoding, ServerFrame};
use rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, ServerName, pem::PemObject},
};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};
use tokio_rustls::TlsConnector;
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{self, client::IntoClientRequest, http::HeaderValue},
};

use crate::rest::{Answer, Refusal};

pub use tokio_tungstenite::tungstenite::Message;

/// The path of the WebSocket on every server.
const SOCKET: &str = "/v1/socket";
/// Web application firewalls refuse requests without one.
pub(crate) const USER_AGENT: &str = concat!("rookery-rust/", env!("CARGO_PKG_VERSION"));
/// Longest wait for a TCP connection, and for each handshake on it.
const CONNECT: Duration = Duration::from_secs(5);

/// A connection, plain or over TLS.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// A connection that is being made.
pub type Connecting = Pin<Box<dyn Future<Output = Result<Box<dyn Stream>>> + Send>>;

/// A server's address and, for `https`, the certificates that it is trusted by. Cheap to clone.
#[derive(Clone)]
pub struct Server {
    host: String,
    port: u16,
    /// In front of all paths, such as `/chat`, if a proxy serves it under a prefix.
    path_prefix: String,
    tls: Option<Arc<ClientConfig>>,
    /// Makes the connections instead of TCP.
    connector: Option<Arc<dyn Fn() -> Connecting + Send + Sync>>,
}

impl fmt::Debug for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url())
    }
}

impl Server {
    /// The server at an `http://` URL.
    ///
    /// # Errors
    /// When the URL does not begin with `http://`, or has more than a host, a port and a path.
    pub fn at(url: &str) -> Result<Self> {
        let rest = url
            .strip_prefix("http://")
            .with_context(|| format!("{} does not begin with http://", shown(url)))?;
        let (host, port, path_prefix) = host_port_and_path(rest, 80)?;
        Ok(Self { host, port, path_prefix, tls: None, connector: None })
    }

    /// The server at an `http://` or `https://` URL. `https` needs a certificate that this system trusts.
    ///
    /// # Errors
    /// When the URL has another scheme or more than a host, a port and a path, or when the system has no root certificates.
    pub fn new(url: &str) -> Result<Self> {
        if !url.starts_with("https://") {
            return Self::at(url);
        }
        let mut store = RootCertStore::empty();
        // Some systems have certificates that nobody can read; the others are enough.
        let found = rustls_native_certs::load_native_certs();
        store.add_parsable_certificates(found.certs);
        if store.is_empty() {
            bail!("this system has no root certificates: install the package ca-certificates");
        }
        Self::with_roots(url, store)
    }

    /// The server to which these connections lead: those of a tunnel, or of a test without a network.
    pub fn through(connect: impl Fn() -> Connecting + Send + Sync + 'static) -> Self {
        let (host, path_prefix) = ("server".to_owned(), String::new());
        Self { host, port: 80, path_prefix, tls: None, connector: Some(Arc::new(connect)) }
    }

    /// The server at an `https://` URL. `roots` is a PEM file with the certificates of the authorities to trust.
    ///
    /// # Errors
    /// When the URL does not begin with `https://` or has more than a host, a port and a path, or when the file has an
    /// invalid certificate.
    pub fn at_tls(url: &str, roots: &Path) -> Result<Self> {
        let mut store = RootCertStore::empty();
        for certificate in
            CertificateDer::pem_file_iter(roots).context("the root certificates can't be read")?
        {
            store.add(certificate.context("not a certificate")?)?;
        }
        Self::with_roots(url, store)
    }

    fn with_roots(url: &str, store: RootCertStore) -> Result<Self> {
        let rest = url
            .strip_prefix("https://")
            .with_context(|| format!("{} does not begin with https://", shown(url)))?;
        let (host, port, path_prefix) = host_port_and_path(rest, 443)?;
        let provider = crypto_provider();
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(store)
            .with_no_client_auth();
        Ok(Self { host, port, path_prefix, tls: Some(Arc::new(config)), connector: None })
    }

    /// The server that this one advises in the `url` of `GET /v1/gateway`: a WebSocket URL, or a path on this server. It is
    /// trusted by the same certificates.
    ///
    /// # Errors
    /// When it is not the URL of a WebSocket, or leads from `https` to an unencrypted connection.
    pub fn advised(&self, url: &str) -> Result<Self> {
        let base = url.strip_suffix(SOCKET).with_context(|| format!("{url} does not end with {SOCKET}"))?;
        let (rest, default, tls) = match base.split_once("://") {
            None if base.is_empty() || base.starts_with('/') => {
                return Ok(Self { path_prefix: base.to_owned(), ..self.clone() });
            }
            Some(("wss", rest)) => (
                rest,
                443,
                Some(self.tls.clone().context(
                    "a plain server can't advise an encrypted one: its certificate could not be checked",
                )?),
            ),
            Some(("ws", rest)) if self.tls.is_none() => (rest, 80, None),
            _ => bail!("{url} is no valid advice from {}", self.url()),
        };
        let (host, port, path_prefix) = host_port_and_path(rest, default)?;
        Ok(Self { host, port, path_prefix, tls, connector: None })
    }

    /// The server and the path of a link that this server has given: a path on itself, or a URL elsewhere.
    pub(crate) fn linked(&self, link: &str) -> Result<(Self, String)> {
        if link.starts_with('/') {
            return Ok((Self { path_prefix: String::new(), ..self.clone() }, link.to_owned()));
        }
        let (scheme, rest) = link.split_once("://").context("the server gives a link without a scheme")?;
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        match (scheme, &self.tls) {
            ("https", Some(tls)) => {
                let (host, port, path_prefix) = host_port_and_path(authority, 443)?;
                let tls = Some(Arc::clone(tls));
                Ok((Self { host, port, path_prefix, tls, connector: None }, path.to_owned()))
            }
            ("https" | "http", None) => Ok((Self::new(&format!("{scheme}://{authority}"))?, path.to_owned())),
            _ => bail!("the server gives a link that is not encrypted"),
        }
    }

    /// Its URL without a slash at the end.
    pub fn url(&self) -> String {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}{}", self.authority(), self.path_prefix)
    }

    /// The path with the server's prefix.
    pub(crate) fn with_prefix(&self, path: &str) -> String {
        format!("{}{path}", self.path_prefix)
    }

    pub(crate) fn authority(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    /// A new connection, with TLS if the URL says so.
    ///
    /// # Errors
    /// When it fails, or takes more than five seconds.
    pub async fn connect(&self) -> Result<Box<dyn Stream>> {
        if let Some(connector) = &self.connector {
            return timeout(CONNECT, connector()).await.context("no connection in time")?;
        }
        let connecting = TcpStream::connect((self.host.trim_matches(['[', ']']), self.port));
        let stream = timeout(CONNECT, connecting).await.context("no connection in time")??;
        stream.set_nodelay(true)?;
        let Some(tls) = &self.tls else { return Ok(Box::new(stream)) };
        let name = ServerName::try_from(self.host.trim_matches(['[', ']']).to_owned())?;
        let handshake = TlsConnector::from(Arc::clone(tls)).connect(name, stream);
        Ok(Box::new(timeout(CONNECT, handshake).await.context("no TLS handshake in time")??))
    }
}

/// The parts of a URL behind its scheme.
fn host_port_and_path(rest: &str, default: u16) -> Result<(String, u16, String)> {
    let rest = rest.trim_end_matches('/');
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    if authority.is_empty() || rest.contains(['@', '?', '#', ' ']) {
        bail!("{} is not a host with an optional port and path", shown(rest));
    }
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, port.parse().context("no port")?),
        _ => (authority, default),
    };
    Ok((host.to_owned(), port, path.to_owned()))
}

#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but the alternative needs a large C library"
)]
fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A URL for an error message, unless it may hold a password or a token.
fn shown(url: &str) -> &str {
    if url.contains(['@', '?', '#']) { "a URL with a user name, a query or a fragment" } else { url }
}

/// What [`Socket::receive`] returns.
#[derive(Debug)]
pub enum Received {
    /// A frame.
    Frame(Box<ServerFrame>),
    /// A frame that can't be decoded.
    Unreadable(DecodeError),
    /// A WebSocket ping or pong. Pings are answered automatically.
    Alive,
    /// The connection has ended: with the code and reason of the close frame, or without one.
    End(Option<(u16, String)>),
}

/// One WebSocket. It sends whatever it is given, even frames that break the protocol: tests of the server need that.
pub struct Socket {
    stream: WebSocketStream<Box<dyn Stream>>,
    encoding: Encoding,
    /// Frames wait because the connection takes no more.
    is_blocked: bool,
}

impl Socket {
    /// Connects and upgrades. `query` is appended to the path, such as `?ticket=…`.
    ///
    /// # Errors
    /// A [`Refusal`] when an HTTP response comes instead of the upgrade. Another error when the server is unreachable.
    pub async fn connect(server: &Server, encoding: Encoding, query: &str) -> Result<Self> {
        let stream = server.connect().await?;
        let url = format!("ws://{}{}{query}", server.authority(), server.with_prefix(SOCKET));
        let mut request = url.into_client_request()?;
        let subprotocol = HeaderValue::from_static(encoding.subprotocol());
        request.headers_mut().insert("sec-websocket-protocol", subprotocol);
        request.headers_mut().insert("user-agent", HeaderValue::from_static(USER_AGENT));
        match timeout(CONNECT, client_async(request, stream)).await.context("no upgrade in time")? {
            Ok((stream, _)) => Ok(Self { stream, encoding, is_blocked: false }),
            Err(tungstenite::Error::Http(response)) => {
                let answer = Answer::of(response.status(), response.body().as_deref().unwrap_or_default());
                let refusal = Refusal::with_headers(&answer, response.headers());
                Err(anyhow::Error::new(refusal).context("the WebSocket handshake was refused"))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Sends a frame.
    ///
    /// # Errors
    /// When the connection is gone.
    pub async fn send(&mut self, frame: &ClientFrame) -> Result<()> {
        let message = self.encode(frame)?;
        self.send_raw(message).await
    }

    fn encode(&self, frame: &ClientFrame) -> Result<Message> {
        let bytes = self.encoding.encode_client(frame);
        Ok(match self.encoding {
            Encoding::Json => Message::text(String::from_utf8(bytes)?),
            Encoding::MessagePack => Message::binary(bytes),
        })
    }

    /// Sends frames without waiting, until there is none or the connection takes no more. Then [`Self::receive_or_unblock`] says
    /// when to go on.
    pub(crate) fn send_while_ready(&mut self, mut next: impl FnMut() -> Option<ClientFrame>) -> Result<()> {
        let context = &mut task::Context::from_waker(Waker::noop());
        self.is_blocked = true;
        loop {
            let Poll::Ready(ready) = self.stream.poll_ready_unpin(context) else { return Ok(()) };
            ready?;
            let Some(frame) = next() else { break };
            let message = self.encode(&frame)?;
            self.stream.start_send_unpin(message)?;
        }
        if let Poll::Ready(sent) = self.stream.poll_flush_unpin(context) {
            sent?;
            self.is_blocked = false;
        }
        Ok(())
    }

    /// Waits for the next frame or the end; `None` when a blocked connection takes frames again. Cancel-safe.
    pub(crate) async fn receive_or_unblock(&mut self) -> Option<Received> {
        poll_fn(|context| {
            // First what the server says: it may have closed the connection for a reason.
            if let Poll::Ready(message) = self.stream.poll_next_unpin(context) {
                return Poll::Ready(Some(self.received(message)));
            }
            if !self.is_blocked {
                return Poll::Pending;
            }
            self.stream.poll_flush_unpin(context).map(|sent| sent.err().map(|_| Received::End(None)))
        })
        .await
    }

    /// Sends a WebSocket message as it is.
    ///
    /// # Errors
    /// When the connection is gone.
    pub async fn send_raw(&mut self, message: Message) -> Result<()> {
        Ok(self.stream.send(message).await?)
    }

    /// Writes raw bytes below the WebSocket layer, such as broken frames.
    ///
    /// # Errors
    /// When the connection is gone.
    pub async fn write_bytes(&mut self, bytes: &[u8]) -> Result<()> {
        use tokio::io::AsyncWriteExt;
        let stream = self.stream.get_mut();
        stream.write_all(bytes).await?;
        Ok(stream.flush().await?)
    }

    /// Waits for the next frame or the end. Cancel-safe.
    pub async fn receive(&mut self) -> Received {
        let message = self.stream.next().await;
        self.received(message)
    }

    fn received(&self, message: Option<Result<Message, tungstenite::Error>>) -> Received {
        match message {
            Some(Ok(Message::Text(text))) => self.decode(text.as_bytes()),
            Some(Ok(Message::Binary(bytes))) => self.decode(&bytes),
            Some(Ok(Message::Close(frame))) => {
                Received::End(frame.map(|frame| (frame.code.into(), frame.reason.to_string())))
            }
            Some(Ok(Message::Ping(_) | Message::Pong(_) | Message::Frame(_))) => Received::Alive,
            Some(Err(_)) | None => Received::End(None),
        }
    }

    fn decode(&self, bytes: &[u8]) -> Received {
        match self.encoding.decode_server(bytes) {
            Ok(frame) => Received::Frame(Box::new(frame)),
            Err(error) => Received::Unreadable(error),
        }
    }

    /// The underlying connection, for programs that read and write WebSocket frames themselves. Call it right after
    /// [`Self::connect`]: frames that were already buffered are lost.
    pub fn into_stream(self) -> Box<dyn Stream> {
        self.stream.into_inner()
    }

    /// Sends a close frame, and waits up to a second for the answer.
    pub async fn close(mut self) {
        let closing = async {
            if self.stream.close(None).await.is_ok() {
                while let Some(Ok(_)) = self.stream.next().await {}
            }
        };
        // Without an answer, dropping the value closes the connection.
        let _ = timeout(Duration::from_secs(1), closing).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_tls() -> Server {
        let provider = crypto_provider();
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth();
        let (host, path_prefix) = ("chat.example".into(), String::new());
        Server { host, port: 443, path_prefix, tls: Some(Arc::new(config)), connector: None }
    }

    #[test]
    fn advice_is_a_path_on_the_asked_server_or_another_server() {
        let plain = Server::at("http://127.0.0.1:8081").unwrap();
        assert_eq!(plain.advised("/v1/socket").unwrap().url(), "http://127.0.0.1:8081");
        assert_eq!(plain.advised("ws://[::1]:8082/v1/socket").unwrap().url(), "http://[::1]:8082");
        let safe = with_tls();
        assert_eq!(
            safe.advised("wss://a.chat.example/v1/socket").unwrap().url(),
            "https://a.chat.example:443"
        );
    }

    #[test]
    fn a_server_under_a_path_has_its_own_paths_there() {
        let server = Server::at("http://example.com/chat/").unwrap();
        assert_eq!(
            (server.url().as_str(), server.with_prefix("/v1/me").as_str()),
            ("http://example.com:80/chat", "/chat/v1/me")
        );
        assert_eq!(server.advised("/chat/v1/socket").unwrap().url(), server.url());
        let other = server.advised("ws://a.example.com/team/v1/socket").unwrap();
        assert_eq!(other.url(), "http://a.example.com:80/team");
        for url in ["http:///chat", "http://a/chat?x", "http://me@a/chat"] {
            assert!(Server::at(url).is_err(), "{url}");
        }
    }

    #[test]
    fn an_error_does_not_show_the_credentials_of_a_url() {
        for url in ["http://me:canary@a", "ftp://me:canary@a", "http://a/?token=canary"] {
            assert!(Server::at(url).is_err_and(|error| !format!("{error:#}").contains("canary")), "{url}");
        }
    }

    #[test]
    fn advice_without_encryption_or_with_an_invalid_url_is_refused() {
        assert!(with_tls().advised("ws://a.chat.example/v1/socket").is_err());
        let plain = Server::at("http://127.0.0.1:8081").unwrap();
        for url in ["wss://a.chat.example/v1/socket", "ws://a/", "a/v1/socket", "ws:///v1/socket", ""] {
            assert!(plain.advised(url).is_err(), "{url}");
        }
    }
}
