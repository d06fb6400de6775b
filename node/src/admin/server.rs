//! HTTP for operators. A Unix socket that only the server's user can open serves everything. A TCP address serves health checks,
//! metrics and a status page, and admin commands only with the admin token.

use std::{
    convert::Infallible,
    future::poll_fn,
    io,
    net::SocketAddr,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::Arc,
    task::{self, Poll},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use data_encoding::BASE64;
use futures_util::{StreamExt, stream};
use http_body_util::{BodyExt, Full, Limited, StreamBody, combinators::BoxBody};
use hyper::{
    HeaderMap, Method, Request as HttpRequest, Response, StatusCode,
    body::{Frame, Incoming},
    header,
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use rest::Health;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpListener,
    sync::{Notify, Semaphore, mpsc},
    time::{sleep, timeout},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    request::{AdminRequest, ImportArguments, OutputLine},
    service::{AdminService, OUTPUT_QUEUE},
    spool,
};
use crate::{
    config::{self, HostName},
    console::is_pipe,
    metrics::Metrics,
};

/// Concurrent connections of operators. Further ones wait in the listen queue.
const CONNECTIONS: usize = 16;
/// Maximum size of a request.
const REQUEST_BYTES: usize = 64 * 1024;
/// Time limit of a connection. Imports and exports can take hours, so each line of their output starts it again.
const SILENCE: Duration = Duration::from_secs(600);
/// Time limit for the headers of a request, and for its body.
const REQUEST: Duration = Duration::from_secs(5);
/// Time that a response may still take when the server stops.
const LAST: Duration = Duration::from_secs(1);

/// The header with the arguments of an import, as JSON in base64, if the body is its plan and its archive.
pub(super) const ARGUMENTS_HEADER: &str = "rookery-arguments";

/// The status page. It contains no data, so that it needs no token: its script fetches `/cluster.json` with the token that the
/// operator enters.
const PAGE: &str = include_str!("page.html");
/// Placeholder in the page for the nonce of the content security policy.
const NONCE: &str = "{nonce}";

type HttpResponse = Response<BoxBody<Bytes, Infallible>>;

/// What the endpoints need. Cheap to clone.
#[derive(Clone)]
pub(crate) struct AdminServer {
    pub(crate) service: AdminService,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) health: Health,
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
}

/// What a connection may request.
#[derive(Debug, Clone)]
enum Access {
    /// Everything: over the Unix socket.
    Full,
    /// What [`Restrictions`] allow: over TCP.
    Restricted(Arc<Restrictions>),
}

#[derive(Debug)]
struct Restrictions {
    token: Option<Vec<u8>>,
    /// Accepted `Host` headers of requests without a token. They keep pages in an operator's browser from reaching this address
    /// under another name.
    hosts: Vec<HostName>,
}

/// Removes the socket's file when the server stops.
struct SocketFile(PathBuf);

impl Drop for SocketFile {
    fn drop(&mut self) {
        // An error is harmless: the next start replaces a leftover.
        let _ = std::fs::remove_file(&self.0);
    }
}

impl AdminServer {
    /// Serves everything on a Unix socket. This server holds the lock of the data folder, so an existing socket is a leftover.
    pub(crate) fn serve_socket(&self, path: &Path) -> Result<()> {
        if let Err(error) = std::fs::remove_file(path)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(error).with_context(|| format!("admin.socket {} can't be replaced", path.display()));
        }
        let listener = super::socket::bind(path)
            .with_context(|| format!("admin.socket {} can't be opened", path.display()))?;
        let file = SocketFile(path.to_owned());
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600))?;
        let server = self.clone();
        self.tasks.spawn(async move {
            let _file = file;
            server.accept(|cx| listener.poll_accept(cx), Access::Full).await;
        });
        Ok(())
    }

    /// Serves health checks and metrics over TCP; gives the address.
    pub(crate) async fn serve_tcp(
        &self,
        address: SocketAddr,
        config: &config::AdminConfig,
    ) -> Result<SocketAddr> {
        let token = config.has_token().then(|| read_token(&config.token_file)).transpose()?;
        let listener = TcpListener::bind(address)
            .await
            .with_context(|| format!("admin.listen {address} can't be opened"))?;
        let address = listener.local_addr()?;
        let hosts = config.hosts(address);
        let access = Access::Restricted(Arc::new(Restrictions { token, hosts }));
        let server = self.clone();
        self.tasks.spawn(async move {
            server.accept(|cx| listener.poll_accept(cx), access).await;
        });
        Ok(address)
    }

    async fn accept<S: AsyncRead + AsyncWrite + Send + Unpin + 'static, A>(
        &self,
        poll_accept: impl Fn(&mut task::Context<'_>) -> Poll<io::Result<(S, A)>>,
        access: Access,
    ) {
        let places = Arc::new(Semaphore::new(CONNECTIONS));
        loop {
            let place = Arc::clone(&places).acquire_owned();
            let next = async { (place.await, poll_fn(&poll_accept).await.map(|(stream, _)| stream)) };
            let (place, stream) = tokio::select! {
                next = next => next,
                () = self.stop.cancelled() => return,
            };
            let Ok(stream) = stream else {
                // Usually there are no free file descriptors: wait until some are closed.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            let (server, access) = (self.clone(), access.clone());
            self.tasks.spawn(async move {
                let _place = place;
                server.converse(stream, access).await;
            });
        }
    }

    async fn converse(&self, stream: impl AsyncRead + AsyncWrite + Unpin, access: Access) {
        let activity = Arc::new(Notify::new());
        let service = service_fn(|request| async {
            Ok::<_, Infallible>(self.answer(request, &access, &activity).await)
        });
        let mut http = http1::Builder::new();
        http.timer(TokioTimer::new()).header_read_timeout(REQUEST).keep_alive(false);
        let mut connection = std::pin::pin!(http.serve_connection(TokioIo::new(stream), service));
        // Errors on the connection are ignored: the client sees them.
        tokio::select! {
            _ = connection.as_mut() => {}
            () = silence(&activity) => {}
            () = self.stop.cancelled() => {
                connection.as_mut().graceful_shutdown();
                let _ = timeout(LAST, connection).await;
            }
        }
    }

    async fn answer(
        &self,
        request: HttpRequest<Incoming>,
        access: &Access,
        activity: &Arc<Notify>,
    ) -> HttpResponse {
        let path = request.uri().path().to_owned();
        if let Err(refusal) = access.authorize(&path, request.headers()) {
            return refusal;
        }
        // hyper leaves the body out of a response to HEAD.
        let method = if request.method() == Method::HEAD { Method::GET } else { request.method().clone() };
        match (&method, path.as_str()) {
            (&Method::GET, "/healthz/live") => text_response(StatusCode::OK, "ok\n"),
            (&Method::GET, "/healthz/ready") => health_response(self.health.is_ready()),
            (&Method::GET, "/healthz/started") => health_response(self.health.is_started()),
            (&Method::GET, "/metrics") => response_of_type(self.metrics.text(), Metrics::CONTENT_TYPE),
            (&Method::GET, "/" | "/cluster") => page_response(self.service.random.bits()),
            (&Method::GET, "/cluster.json") => self.cluster(),
            (&Method::POST, "/admin") => self.carry_out(request, access, activity).await,
            (&Method::POST, "/admin/import") if matches!(access, Access::Full) => {
                match self.read_import(request, activity).await {
                    Ok(request) => self.respond(request, activity),
                    Err(error) => text_response(StatusCode::BAD_REQUEST, format!("{error:#}\n")),
                }
            }
            _ => text_response(StatusCode::NOT_FOUND, "not found\n"),
        }
    }

    fn cluster(&self) -> HttpResponse {
        let Some(cluster) = &self.service.cluster else { return health_response(false) };
        let mut text = cluster.snapshot().page(self.service.clock.now()).to_string();
        text.push('\n');
        response_of_type(text, "application/json")
    }

    async fn carry_out(
        &self,
        request: HttpRequest<Incoming>,
        access: &Access,
        activity: &Arc<Notify>,
    ) -> HttpResponse {
        let body = Limited::new(request.into_body(), REQUEST_BYTES).collect();
        let Ok(Ok(body)) = timeout(REQUEST, body).await else {
            return text_response(StatusCode::BAD_REQUEST, "the request took too long, or is too large\n");
        };
        let request: AdminRequest = match protocol::input::from_json(&body.to_bytes()) {
            Ok(request) => request,
            Err(error) => {
                return text_response(StatusCode::BAD_REQUEST, format!("invalid request: {error}\n"));
            }
        };
        if request.is_local() && !matches!(access, Access::Full) {
            return text_response(
                StatusCode::FORBIDDEN,
                "this command is only available over the admin socket\n",
            );
        }
        self.respond(request, activity)
    }

    /// An import whose plan and archive are the body of the request.
    async fn read_import(&self, request: HttpRequest<Incoming>, activity: &Notify) -> Result<AdminRequest> {
        let encoded = request.headers().get(ARGUMENTS_HEADER).context("the arguments are missing")?;
        let arguments: ImportArguments = serde_json::from_slice(&BASE64.decode(encoded.as_bytes())?)?;
        let bytes = request.into_body().into_data_stream().inspect(|_| activity.notify_one());
        let length = arguments.plan_length;
        let (plan_content, bytes) =
            spool::split(bytes, move |start| (start.len() >= length).then_some(length)).await?;
        let folder = spool::scratch_folder(&self.service.node.config);
        let input = if is_pipe(&arguments.path) { Some(spool::keep(&folder, bytes).await?) } else { None };
        Ok(AdminRequest::Import(ImportArguments { input, plan_content, ..arguments }))
    }

    fn respond(&self, request: AdminRequest, activity: &Arc<Notify>) -> HttpResponse {
        let is_long = request.is_long();
        let (sender, mut receiver) = mpsc::channel(OUTPUT_QUEUE);
        let service = self.service.clone();
        // Ends with the connection: then sending output fails.
        self.tasks.spawn(async move { service.serve(request, sender).await });
        let activity = is_long.then(|| Arc::clone(activity));
        // The `Channel` of http-body-util can lose the last lines if its sender is dropped while the body is polled.
        let lines = stream::poll_fn(move |cx| receiver.poll_recv(cx)).inspect(move |_| {
            if let Some(activity) = &activity {
                activity.notify_one();
            }
        });
        Response::new(BoxBody::new(StreamBody::new(lines.map(|line| Ok(Frame::data(encoded(&line)))))))
    }
}

/// Ends after [`SILENCE`] without activity.
async fn silence(activity: &Notify) {
    while timeout(SILENCE, activity.notified()).await.is_ok() {}
}

impl Access {
    fn authorize(&self, path: &str, headers: &HeaderMap) -> Result<(), HttpResponse> {
        let Self::Restricted(restrictions) = self else { return Ok(()) };
        // Probes and load balancers name the server by whatever address they have.
        if path.starts_with("/healthz/") {
            return Ok(());
        }
        let told = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let is_page = matches!(path, "/" | "/cluster");
        if let Some(token) = &restrictions.token
            && !is_page
        {
            // Pages of others don't have the token, so the host is of no interest.
            let shown = told(header::AUTHORIZATION).and_then(|value| value.strip_prefix("Bearer "));
            let is_known = shown.is_some_and(|shown| equal_in_constant_time(shown.as_bytes(), token));
            return if is_known { Ok(()) } else { Err(unauthorized()) };
        }
        let host = told(header::HOST).and_then(HostName::parse);
        if !host.is_some_and(|host| restrictions.hosts.iter().any(|known| known.covers(&host))) {
            return Err(text_response(
                StatusCode::MISDIRECTED_REQUEST,
                "unknown host: add it to admin.hosts\n",
            ));
        }
        if is_page || matches!(path, "/metrics" | "/cluster.json") { Ok(()) } else { Err(unauthorized()) }
    }
}

fn unauthorized() -> HttpResponse {
    text_response(StatusCode::UNAUTHORIZED, "the admin token is required\n")
}

/// Compares secrets. The time it takes reveals their length at most.
fn equal_in_constant_time(one: &[u8], other: &[u8]) -> bool {
    one.len() == other.len() && one.iter().zip(other).fold(0, |differs, (a, b)| differs | (a ^ b)) == 0
}

pub(crate) fn read_token(file: &Path) -> Result<Vec<u8>> {
    let text = operator_files::read_text(file)
        .map_err(|error| anyhow::anyhow!(error.reason))
        .with_context(|| format!("can't read admin.token_file {}", file.display()))?;
    let token = text.trim().as_bytes().to_vec();
    if token.len() < config::TOKEN_CHARS {
        bail!(
            "admin.token_file {} has {} characters: expected at least {}",
            file.display(),
            token.len(),
            config::TOKEN_CHARS
        );
    }
    Ok(token)
}

fn encoded(line: &OutputLine) -> Bytes {
    let mut text = serde_json::to_vec(line).expect("output lines have string keys and finite numbers");
    text.push(b'\n');
    text.into()
}

fn health_response(is_healthy: bool) -> HttpResponse {
    if is_healthy {
        text_response(StatusCode::OK, "ok\n")
    } else {
        text_response(StatusCode::SERVICE_UNAVAILABLE, "not now\n")
    }
}

fn text_response(status: StatusCode, text: impl Into<Bytes>) -> HttpResponse {
    let mut answer = Response::new(Full::new(text.into()).boxed());
    *answer.status_mut() = status;
    answer
}

fn response_of_type(text: String, kind: &'static str) -> HttpResponse {
    let mut answer = text_response(StatusCode::OK, text);
    let headers = answer.headers_mut();
    headers.insert(header::CONTENT_TYPE, header::HeaderValue::from_static(kind));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, header::HeaderValue::from_static("nosniff"));
    headers.insert(header::CACHE_CONTROL, header::HeaderValue::from_static("no-store"));
    answer
}

/// The status page, with a policy that allows only its own script and requests to this server.
fn page_response(random: u128) -> HttpResponse {
    let nonce = format!("{random:032x}");
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; connect-src 'self'; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    let mut answer = response_of_type(PAGE.replace(NONCE, &nonce), "text/html; charset=utf-8");
    let headers = answer.headers_mut();
    let policy = policy.parse().expect("it is of printable ASCII");
    headers.insert(header::CONTENT_SECURITY_POLICY, policy);
    headers.insert(header::REFERRER_POLICY, header::HeaderValue::from_static("no-referrer"));
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    fn access(token: Option<&str>) -> Access {
        let hosts = vec![HostName::parse("127.0.0.1:9090").unwrap()];
        Access::Restricted(Arc::new(Restrictions {
            token: token.map(|token| token.as_bytes().to_vec()),
            hosts,
        }))
    }

    fn status(access: &Access, path: &str, host: &str, token: Option<&str>) -> u16 {
        let mut headers = HeaderMap::new();
        headers.insert(header::HOST, host.parse().unwrap());
        if let Some(token) = token {
            headers.insert(header::AUTHORIZATION, format!("Bearer {token}").parse().unwrap());
        }
        access.authorize(path, &headers).map_or_else(|refusal| refusal.status().as_u16(), |()| 200)
    }

    #[tokio::test(start_paused = true)]
    async fn output_extends_the_time_limit() {
        let (activity, began) = (Notify::new(), tokio::time::Instant::now());
        tokio::join!(silence(&activity), async {
            sleep(Duration::from_secs(599)).await;
            activity.notify_one();
        });
        assert_eq!(began.elapsed().as_secs(), 1199);
    }

    #[test]
    fn without_a_token_only_what_changes_nothing_is_served() {
        let access = access(None);
        assert_eq!(status(&access, "/metrics", "127.0.0.1:9090", None), 200);
        assert_eq!(status(&access, "/healthz/ready", "127.0.0.1:9090", None), 200);
        assert_eq!(status(&access, "/cluster.json", "127.0.0.1:9090", None), 200);
        assert_eq!(status(&access, "/admin", "127.0.0.1:9090", None), 401);
        assert_eq!(status(&access, "/admin", "127.0.0.1:9090", Some("guess")), 401);
    }

    #[test]
    fn with_a_token_everything_but_health_and_the_empty_page_needs_it() {
        let access = access(Some("secret"));
        assert_eq!(status(&access, "/healthz/ready", "127.0.0.1:9090", None), 200);
        assert_eq!(status(&access, "/", "127.0.0.1:9090", None), 200);
        for path in ["/metrics", "/admin", "/cluster.json"] {
            assert_eq!(status(&access, path, "127.0.0.1:9090", None), 401);
            assert_eq!(status(&access, path, "127.0.0.1:9090", Some("secreT")), 401);
            assert_eq!(status(&access, path, "127.0.0.1:9090", Some("secret")), 200);
        }
    }

    #[test]
    fn the_page_runs_its_own_scripts_only() {
        let answer = page_response(7);
        let policy = answer.headers()[header::CONTENT_SECURITY_POLICY].to_str().unwrap();
        assert!(policy.starts_with("default-src 'none';"), "{policy}");
        assert!(!policy.contains("unsafe"), "{policy}");
        // One style and one script with the nonce, no inline attributes, nothing from other servers.
        assert_eq!(PAGE.matches(NONCE).count(), 2);
        for bad in ["style=", "onclick", "onsubmit", "src=", "href=", "url(", "innerHTML", "Storage"] {
            assert!(!PAGE.contains(bad), "{bad}");
        }
    }

    #[test]
    fn a_name_that_was_not_told_is_refused_where_no_token_protects() {
        // DNS rebinding: a page in the operator's browser reaches loopback under a host name of its own.
        for path in ["/metrics", "/cluster.json", "/"] {
            assert_eq!(status(&access(None), path, "attacker.example", None), 421);
        }
        assert_eq!(status(&access(Some("secret")), "/", "attacker.example:9090", None), 421);
        assert_eq!(status(&access(Some("secret")), "/admin", "attacker.example:9090", None), 401);
    }

    #[test]
    fn probes_and_whoever_shows_the_token_may_use_any_name() {
        let pod = "10.244.1.7:9090";
        assert_eq!(status(&access(None), "/healthz/ready", pod, None), 200);
        assert_eq!(status(&access(Some("secret")), "/healthz/live", pod, None), 200);
        assert_eq!(status(&access(Some("secret")), "/metrics", pod, Some("secret")), 200);
    }
}
