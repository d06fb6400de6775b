//! Accepts connections, speaks TLS and HTTP, and tells WebSocket upgrades from other requests. Whatever a client can
//! delay has a deadline and waits in a task of its own.

mod address;
mod host;
mod keep_alive;
mod method_override;
mod path_prefix;
mod refused_origins;
mod turn_away;
mod untrusted_proxies;
mod upgrade;

use std::{
    convert::Infallible,
    io,
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use axum::{Router, body::Body};
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use hyper::{body::Incoming, server::conn::http1, service::service_fn, upgrade::OnUpgrade};
use hyper_util::rt::{TokioIo, TokioTimer};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::Semaphore,
};
use tokio_rustls::server::TlsStream;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use tower::ServiceExt;

pub(crate) use self::turn_away::MAX_TURNED_AWAY;
use self::{
    keep_alive::{RequestTimer, WatchedStream},
    turn_away::FullReason,
    upgrade::{Upgrade, UpgradeRefusal},
};
use crate::{
    Counters, SocketSettings,
    limits::{AddressLimiter, AddressPermit},
    request::{ClientAddress, ConnectionAbort, SOCKET_PATH, UndeclaredProxy, without_last_slash},
    session::{self, GatewayContext, UpgradedSocket},
    stream::Transport,
    tls::Certificates,
};

/// Where people's files are downloaded: all that is served under a host name of their own.
const FILES_PATH: &str = "/v1/files/";

/// The maximum size of a request's headers, in bytes. Browsers also send the cookies of other applications of the domain. The
/// buffer starts at 8 KiB, and a WebSocket does not keep it.
const HEADER_BYTES: usize = 32 * 1024;

/// How long to wait after a failed accept, which may lack a file descriptor.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// How long hyper may take to write the response to an upgrade.
const UPGRADE_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Listener {
    pub(crate) context: Arc<GatewayContext>,
    /// The port that it listens on.
    pub(crate) port: u16,
    /// The value of `Strict-Transport-Security`, if responses have that header.
    pub(crate) transport_security: Option<HeaderValue>,
    pub(crate) router: Router,
    pub(crate) certificates: Option<Arc<Certificates>>,
    pub(crate) connections: Arc<AddressLimiter>,
    pub(crate) unidentified: Arc<AddressLimiter>,
    /// For connections beyond a limit, which get an answer but are not served.
    pub(crate) turned_away: Arc<Semaphore>,
    pub(crate) refused_origins: refused_origins::RefusedOrigins,
    pub(crate) untrusted_proxies: untrusted_proxies::UntrustedProxies,
    pub(crate) tasks: TaskTracker,
    /// Ends accepting, and open connections after their current request.
    pub(crate) stop: CancellationToken,
    /// Ends connections at once, even in the middle of a request.
    pub(crate) abort: CancellationToken,
}

/// An accepted connection, counted until it is dropped: also after an upgrade.
struct Connection {
    counters: Arc<Counters>,
    address: IpAddr,
    /// `None` for trusted proxies: the sockets of their clients are counted instead.
    permit: Option<AddressPermit>,
    abort: CancellationToken,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.counters.connections.leave();
    }
}

/// The header that makes browsers use only HTTPS for this host, if the server speaks TLS.
pub(crate) fn transport_security(settings: &SocketSettings) -> Option<HeaderValue> {
    let seconds = settings.hsts_max_age.as_secs();
    let is_sent = settings.tls.is_some() && seconds > 0;
    is_sent.then(|| HeaderValue::try_from(format!("max-age={seconds}")).expect("digits are visible"))
}

/// Listens with a backlog that is large enough for all clients to reconnect at once.
pub(crate) fn listen(settings: &SocketSettings) -> io::Result<TcpListener> {
    let address = settings.listen;
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(i32::try_from(settings.backlog).unwrap_or(i32::MAX))?;
    TcpListener::from_std(socket.into())
}

impl Listener {
    /// Accepts connections until it is stopped.
    pub(crate) async fn accept(self: Arc<Self>, listener: TcpListener) {
        while let Some(accepted) = self.stop.run_until_cancelled(listener.accept()).await {
            match accepted {
                Ok((socket, peer)) => self.admit(socket, peer),
                Err(error) if is_of_one_connection(&error) => {}
                Err(error) => {
                    tracing::warn!(%error, "can't accept connections");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Serves a connection in a task of its own, or only tells the client why not when a limit is reached.
    fn admit(self: &Arc<Self>, socket: TcpStream, peer: SocketAddr) {
        if let Err(error) = prepare(&socket, &self.context.settings) {
            tracing::debug!(%error, "a connection closed before it was set up");
            return;
        }
        let abort = self.abort.clone();
        match self.register(peer.ip().to_canonical()) {
            Ok(connection) => {
                let serving = self.clone().serve(socket, Arc::new(connection));
                self.tasks.spawn(async move { abort.run_until_cancelled(serving).await });
            }
            Err(reason) => {
                self.context.counters.turned_away.add(1);
                let Ok(permit) = Arc::clone(&self.turned_away).try_acquire_owned() else { return };
                let answering = self.clone().turn_away(socket, reason, permit);
                self.tasks.spawn(async move { abort.run_until_cancelled(answering).await });
            }
        }
    }

    fn register(&self, address: IpAddr) -> Result<Connection, FullReason> {
        let GatewayContext { settings, counters, .. } = &*self.context;
        if counters.connections.get() >= settings.max_connections as u64 {
            return Err(FullReason::Server);
        }
        let is_proxy = settings.trusted_proxies.iter().any(|proxy| proxy.contains(address));
        let permit = match is_proxy {
            true => None,
            false => Some(self.connections.admit(address).ok_or(FullReason::Address)?),
        };
        counters.connections.enter();
        Ok(Connection { counters: counters.clone(), address, permit, abort: CancellationToken::new() })
    }

    async fn serve(self: Arc<Self>, socket: TcpStream, connection: Arc<Connection>) {
        let Some(certificates) = self.certificates.clone() else {
            return self.serve_http(socket, connection).await;
        };
        let handshake = certificates.accept(socket);
        match tokio::time::timeout(self.context.settings.tls_handshake, handshake).await {
            Ok(Ok(stream)) => self.serve_http(stream, connection).await,
            Ok(Err(_)) | Err(_) => self.context.counters.turned_away.add(1),
        }
    }

    async fn serve_http<S>(self: Arc<Self>, stream: S, connection: Arc<Connection>)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let (stop, abort) = (self.stop.clone(), connection.abort.clone());
        let (stream, mut http) = (WatchedStream::new(stream), self.http());
        http.timer(RequestTimer::new(&stream, self.clone(), connection.clone()));
        let service = service_fn(move |request| self.clone().respond(request, connection.clone()));
        let mut connection = pin!(http.serve_connection(TokioIo::new(stream), service).with_upgrades());
        // Errors are ignored: they concern one client, which knows.
        let served = async {
            tokio::select! {
                result = connection.as_mut() => result,
                () = stop.cancelled() => {
                    connection.as_mut().graceful_shutdown();
                    connection.await
                }
            }
        };
        let _ = abort.run_until_cancelled(served).await;
    }

    fn http(&self) -> http1::Builder {
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new())
            .header_read_timeout(self.context.settings.header_timeout)
            .max_header_size(HEADER_BYTES)
            .max_buf_size(HEADER_BYTES);
        http
    }

    async fn respond(
        self: Arc<Self>,
        mut request: Request<Incoming>,
        connection: Arc<Connection>,
    ) -> Result<Response<Body>, Infallible> {
        let settings = &self.context.settings;
        if !host::is_accepted(connection.address, self.port, request.headers(), settings) {
            return Ok(host::refusal());
        }
        self.untrusted_proxies.log(connection.address, request.headers(), settings);
        let address = address::client(
            connection.address,
            request.headers(),
            settings.proxy_header,
            &settings.trusted_proxies,
        );
        if let Some(uri) = path_prefix::strip(request.uri(), &settings.path_prefix) {
            *request.uri_mut() = uri;
        }
        if let Some(uri) = without_last_slash(request.uri()) {
            *request.uri_mut() = uri;
        }
        if host::is_for_files(request.headers(), settings) && !request.uri().path().starts_with(FILES_PATH) {
            return Ok(host::only_files());
        }
        self.refused_origins.log(&request, settings);
        if request.uri().path() == SOCKET_PATH {
            return Ok(self.upgrade(request, address, connection).unwrap_or_else(|response| {
                self.context.counters.upgrades_refused.add(1);
                *response
            }));
        }
        request.extensions_mut().insert(ClientAddress(address));
        if host::shows_undeclared_proxy(request.headers(), settings) {
            request.extensions_mut().insert(UndeclaredProxy);
        }
        request.extensions_mut().insert(ConnectionAbort(connection.abort.clone()));
        let is_overridden = method_override::apply(&mut request);
        let (method, begun) = (request.method().clone(), Instant::now());
        let mut answer = self.router.clone().oneshot(request.map(Body::new)).await?;
        if is_overridden && method == Method::HEAD {
            // The router has removed the body, but the client has sent POST and would wait for it.
            answer.headers_mut().remove(header::CONTENT_LENGTH);
        }
        if let Some(value) = &self.transport_security {
            answer.headers_mut().insert(header::STRICT_TRANSPORT_SECURITY, value.clone());
        }
        self.context.counters.answered(&method, answer.status(), begun.elapsed());
        Ok(answer)
    }

    /// Answers an upgrade, and serves the WebSocket in a task of its own. An error is the response to a refused one.
    fn upgrade(
        self: &Arc<Self>,
        mut request: Request<Incoming>,
        address: IpAddr,
        connection: Arc<Connection>,
    ) -> Result<Response<Body>, Box<Response<Body>>> {
        if self.stop.is_cancelled() {
            let stops = UpgradeRefusal(StatusCode::SERVICE_UNAVAILABLE, "the server is shutting down");
            return Err(Box::new(stops.response()));
        }
        let on_upgrade = hyper::upgrade::on(&mut request);
        let request = request.map(drop);
        let upgrade = upgrade::check(&request, &self.context.settings)
            .map_err(|refusal| Box::new(refusal.response()))?;
        let full = |reason: FullReason| Box::new((self.context.views.problem)(reason.refusal()));
        let permit = self.unidentified.admit(address).ok_or_else(|| full(FullReason::Unidentified))?;
        let through_proxy = match connection.permit {
            Some(_) => None,
            None => Some(self.connections.admit(address).ok_or_else(|| full(FullReason::Address))?),
        };
        let Upgrade { response, encoding, ticket } = upgrade;
        let context = self.context.clone();
        // Boxed, so that the task does not keep the space for it.
        let opening = Box::pin(async move {
            let (transport, early) = transport(on_upgrade).await?;
            Some(session::run(context, UpgradedSocket { transport, early, encoding, ticket, permit }))
        });
        self.tasks.spawn(async move {
            let Some(session) = opening.await else { return };
            session.await;
            drop((connection, through_proxy));
        });
        Ok(response.map(|()| Body::empty()))
    }
}

/// The connection after hyper has answered the upgrade, with the bytes that hyper has read already.
async fn transport(on_upgrade: OnUpgrade) -> Option<(Transport, bytes::Bytes)> {
    let upgraded = tokio::time::timeout(UPGRADE_TIMEOUT, on_upgrade).await.ok()?.ok()?;
    let upgraded = match upgraded.downcast::<TokioIo<WatchedStream<TcpStream>>>() {
        Ok(parts) => return Some((Transport::Plain(Arc::new(parts.io.into_inner().stream)), parts.read_buf)),
        Err(upgraded) => upgraded,
    };
    let parts = upgraded.downcast::<TokioIo<WatchedStream<TlsStream<TcpStream>>>>().ok()?;
    Some((Transport::Tls(Box::new(parts.io.into_inner().stream)), parts.read_buf))
}

fn prepare(socket: &TcpStream, settings: &SocketSettings) -> io::Result<()> {
    // Nagle's algorithm would delay small frames by some 40 ms, until the one before is acknowledged.
    socket.set_nodelay(true)?;
    SockRef::from(socket).set_send_buffer_size(settings.send_buffer)
}

/// Whether an accept failed because the client has gone: then the next one may succeed at once.
fn is_of_one_connection(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}
