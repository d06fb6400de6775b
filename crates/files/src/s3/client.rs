//! The HTTP client for the bucket, with TLS by the certificate authorities of the system.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use http_body_util::{BodyExt, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::{
    client::legacy::{Client, connect::HttpConnector as TcpConnector},
    rt::{TokioExecutor, TokioTimer},
};
use object_store::{
    ClientOptions,
    client::{
        HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse,
        HttpResponseBody, HttpService,
    },
};
use tokio::time::timeout;
use tower_http::timeout::TimeoutBody;

use crate::FileError;

/// Web application firewalls refuse requests without one.
const USER_AGENT: &str = concat!("Rookery/", env!("CARGO_PKG_VERSION"));
/// Time limit of a new connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit from a request to the head of its response. A request has up to 32 MiB.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the next bytes of a response may take.
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// How long an unused connection is kept.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Memory of a connection for bytes that are sent or received.
const BUFFER_BYTES: usize = 64 * 1024;
/// Largest answer other than a file. A page of a listing has up to 1,000 names.
const MAX_ANSWER_BYTES: usize = 4 * 1024 * 1024;

#[derive(Debug, Clone)]
pub(super) struct BucketClient {
    http: Client<HttpsConnector<TcpConnector>, HttpRequestBody>,
    /// Noted here, because `object_store` does not pass on the response to a deletion.
    has_seen_versioning: Arc<AtomicBool>,
}

impl BucketClient {
    pub(super) fn new(ca_file: Option<&Path>) -> Result<Self, FileError> {
        let tls =
            operator_files::client_config(ca_file).map_err(|error| FileError::Settings(error.to_string()))?;
        let mut tcp = TcpConnector::new();
        tcp.enforce_http(false);
        tcp.set_connect_timeout(Some(CONNECT_TIMEOUT));
        tcp.set_nodelay(true);
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .wrap_connector(tcp);
        let http = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(IDLE_TIMEOUT)
            .http1_max_buf_size(BUFFER_BYTES)
            .build(connector);
        Ok(Self { http, has_seen_versioning: Arc::default() })
    }

    /// Whether the bucket keeps versions of objects, so that a plain deletion only hides them.
    pub(super) fn has_seen_versioning(&self) -> bool {
        self.has_seen_versioning.load(Ordering::Relaxed)
    }
}

impl HttpConnector for BucketClient {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for BucketClient {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        request
            .headers_mut()
            .entry(http::header::USER_AGENT)
            .or_insert(http::HeaderValue::from_static(USER_AGENT));
        let is_file = request.method() == http::Method::GET && request.uri().query().is_none();
        let is_deletion = request.method() == http::Method::DELETE;
        let response = timeout(RESPONSE_TIMEOUT, self.http.request(request)).await;
        let response = response.map_err(|elapsed| HttpError::new(HttpErrorKind::Timeout, elapsed))?;
        let (head, body) = response.map_err(failed)?.into_parts();
        if is_deletion && has_kept_a_version(&head.headers) || has_version(&head.headers) {
            self.has_seen_versioning.store(true, Ordering::Relaxed);
        }
        let body = TimeoutBody::new(READ_TIMEOUT, body);
        let broken = |error| HttpError::new_boxed(HttpErrorKind::Interrupted, error);
        let body = match is_file && head.status.is_success() {
            true => HttpResponseBody::new(body.map_err(broken)),
            false => HttpResponseBody::new(Limited::new(body, MAX_ANSWER_BYTES).map_err(broken)),
        };
        Ok(HttpResponse::from_parts(head, body))
    }
}

/// The responses to writes and reads name the version of their object.
fn has_version(headers: &http::HeaderMap) -> bool {
    headers.get("x-amz-version-id").is_some_and(|version| version != "null" && !version.is_empty())
}

/// While versioning is suspended, a delete marker has the version `null`, and replaces the object.
fn has_kept_a_version(headers: &http::HeaderMap) -> bool {
    let has = |name: &str, value: &str| headers.get(name).is_some_and(|found| found == value);
    has("x-amz-delete-marker", "true") && !has("x-amz-version-id", "null")
}

/// All requests can be repeated, so it does not matter how far this one came. After `Interrupted`, `object_store` would not repeat a
/// deletion.
fn failed(error: hyper_util::client::legacy::Error) -> HttpError {
    let kind = if error.is_connect() { HttpErrorKind::Connect } else { HttpErrorKind::Request };
    HttpError::new(kind, error)
}
