//! Requests to OpenSearch.

use std::{collections::HashMap, path::PathBuf, time::Duration};

use bytes::Bytes;
use http::{HeaderValue, Method, Request, StatusCode, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::{
    client::legacy::{Client as HttpClient, connect::HttpConnector},
    rt::TokioExecutor,
};
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::{Value, json};

use crate::index::IndexError;

/// The largest answer that is read: that of a search has some 100 bytes for each of a thousand messages.
const ANSWER_BYTES: usize = 4 * 1024 * 1024;
/// Deadline of a search.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);
/// Deadline of a change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Where OpenSearch is.
#[derive(Clone, Default)]
pub struct OpenSearchOptions {
    /// Its address, such as `https://search.example:9200`.
    pub url: String,
    /// The beginning of the names of the indexes.
    pub prefix: String,
    /// User and password; `None` without authentication.
    pub credentials: Option<(String, String)>,
    /// CA certificates that are trusted besides those of the system, as a PEM file.
    pub ca_file: Option<PathBuf>,
    /// Whether changes can be found at once, which is slow: for tests.
    pub refresh: bool,
}

/// An error of OpenSearch. Its text is not read, because it may have what somebody has written or looked for.
#[derive(Default, Deserialize)]
pub(super) struct Cause {
    #[serde(rename = "type")]
    pub(super) kind: String,
}

impl Cause {
    fn of(answer: &Bytes) -> Self {
        #[derive(Deserialize)]
        struct Failed {
            error: Cause,
        }
        serde_json::from_slice(answer).map(|Failed { error }| error).unwrap_or_default()
    }

    pub(super) fn is_missing_index(&self) -> bool {
        self.kind == "index_not_found_exception"
    }
}

/// The answer to a bulk request, if OpenSearch is available.
#[derive(PartialEq, Eq)]
pub(super) enum BulkOutcome {
    Done,
    /// The request is too large, or something in it is invalid. Other operations in it may be done.
    Refused(String),
}

pub(super) struct Client {
    http: HttpClient<HttpsConnector<HttpConnector>, Full<Bytes>>,
    options: OpenSearchOptions,
    authorization: Option<HeaderValue>,
}

impl Client {
    pub(super) fn new(options: OpenSearchOptions) -> Result<Self, IndexError> {
        let invalid = |what: String| IndexError::Unavailable(what);
        let tls = operator_files::client_config(options.ca_file.as_deref());
        let tls = tls.map_err(|error| invalid(error.to_string()))?;
        let connector =
            HttpsConnectorBuilder::new().with_tls_config(tls).https_or_http().enable_http1().build();
        let authorization = options.credentials.as_ref().map(|(user, password)| {
            let encoded = data_encoding::BASE64.encode(format!("{user}:{password}").as_bytes());
            HeaderValue::from_str(&format!("Basic {encoded}")).map(|mut value| {
                value.set_sensitive(true);
                value
            })
        });
        let authorization = authorization.transpose().map_err(|error| invalid(error.to_string()))?;
        let http = HttpClient::builder(TokioExecutor::new()).build(connector);
        Ok(Self { http, options, authorization })
    }

    /// Some settings and mappings of an index; `None` if it does not exist. `is_local`: without asking the cluster manager.
    pub(super) async fn describe(&self, index: &str, is_local: bool) -> Result<Option<Value>, IndexError> {
        const WANTED: &str =
            "*.settings.index.uuid,*.settings.index.creation_date,*.mappings.properties.room.type";
        let path = format!("?local={is_local}&filter_path={WANTED}");
        let timeout = if is_local { SEARCH_TIMEOUT } else { CHANGE_TIMEOUT };
        let indexes: Option<HashMap<String, Value>> =
            self.call(Method::GET, index, &path, String::new(), timeout).await?;
        // By its own name, which differs if ours is an alias.
        Ok(indexes.map(|indexes| indexes.into_values().next().unwrap_or_default()))
    }

    /// Creates an index, unless it exists.
    pub(super) async fn create_index(&self, index: &str, settings: &Value) -> Result<(), IndexError> {
        let (status, answer) =
            self.send(Method::PUT, index, "", settings.to_string(), CHANGE_TIMEOUT).await?;
        match status.is_success() {
            true => check_complete(&answer),
            false if Cause::of(&answer).kind == "resource_already_exists_exception" => Ok(()),
            false => Err(failed(status, &Cause::of(&answer))),
        }
    }

    /// Deletes an index, if it exists.
    pub(super) async fn delete_index(&self, index: &str) -> Result<(), IndexError> {
        self.change(Method::DELETE, index, "", String::new()).await
    }

    /// A request that changes nothing. `None` if the index does not exist.
    pub(super) async fn post<T: DeserializeOwned>(
        &self,
        index: &str,
        path: &str,
        body: &Value,
    ) -> Result<Option<T>, IndexError> {
        self.call(Method::POST, index, path, body.to_string(), SEARCH_TIMEOUT).await
    }

    /// Deletes all documents that match, now and as they are at that moment.
    pub(super) async fn delete_by_query(&self, index: &str, query: &Value) -> Result<(), IndexError> {
        // Only what is refreshed is found.
        self.change(Method::POST, index, "_refresh", String::new()).await?;
        let body = json!({ "query": query }).to_string();
        self.change(Method::POST, index, "_delete_by_query?refresh=true&conflicts=proceed", body).await
    }

    /// Changes several documents. That a newer version exists is no error, nor that a deleted one did not exist.
    pub(super) async fn bulk(&self, index: &str, body: String) -> Result<BulkOutcome, IndexError> {
        #[derive(Deserialize)]
        struct Done {
            items: Vec<HashMap<String, Item>>,
        }
        #[derive(Deserialize)]
        struct Item {
            status: u16,
            error: Option<Cause>,
        }
        let path =
            format!("_bulk?filter_path=items.*.status,items.*.error.type&refresh={}", self.options.refresh);
        let (status, answer) = self.send(Method::POST, index, &path, body, CHANGE_TIMEOUT).await?;
        if !status.is_success() {
            return bulk_failure(status, &Cause::of(&answer));
        }
        let Done { items } = parse(&answer)?;
        let mut outcome = BulkOutcome::Done;
        for Item { status, error } in items.into_iter().flat_map(HashMap::into_values) {
            if let Some(cause) = error.filter(|_| status != StatusCode::CONFLICT) {
                outcome = bulk_failure(StatusCode::from_u16(status).unwrap_or_default(), &cause)?;
            }
        }
        Ok(outcome)
    }

    async fn change(&self, method: Method, index: &str, path: &str, body: String) -> Result<(), IndexError> {
        self.call::<IgnoredAny>(method, index, path, body, CHANGE_TIMEOUT).await.map(drop)
    }

    /// The answer to a request that was carried out completely; `None` if the index does not exist.
    async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        index: &str,
        path: &str,
        body: String,
        timeout: Duration,
    ) -> Result<Option<T>, IndexError> {
        let (status, answer) = self.send(method, index, path, body, timeout).await?;
        if status.is_success() {
            check_complete(&answer)?;
            return parse(&answer).map(Some);
        }
        // Not every 404: a proxy answers so, too, while it has no route to OpenSearch.
        let cause = Cause::of(&answer);
        if cause.is_missing_index() { Ok(None) } else { Err(failed(status, &cause)) }
    }

    async fn send(
        &self,
        method: Method,
        index: &str,
        path: &str,
        body: String,
        timeout: Duration,
    ) -> Result<(StatusCode, Bytes), IndexError> {
        let OpenSearchOptions { url, prefix, .. } = &self.options;
        let slash = if path.starts_with('_') { "/" } else { "" };
        let url = format!("{}/{prefix}-{index}{slash}{path}", url.trim_end_matches('/'));
        let mut request = Request::builder()
            .method(method)
            .uri(url)
            .header("user-agent", concat!("Rookery/", env!("CARGO_PKG_VERSION")));
        request = request.header(header::CONTENT_TYPE, "application/json");
        if let Some(authorization) = &self.authorization {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        let request =
            request.body(Full::from(body)).map_err(|error| IndexError::Unavailable(error.to_string()))?;
        let exchange = async {
            let answer = match self.http.request(request.clone()).await {
                // OpenSearch or a proxy may have closed an idle connection. All requests can be repeated.
                Err(error) if !error.is_connect() => self.http.request(request).await,
                answer => answer,
            };
            let (parts, body) = answer.map_err(|error| error.to_string())?.into_parts();
            let body = Limited::new(body, ANSWER_BYTES).collect().await.map_err(|error| error.to_string())?;
            Ok::<_, String>((parts.status, body.to_bytes()))
        };
        match tokio::time::timeout(timeout, exchange).await {
            Ok(answer) => answer.map_err(|error| IndexError::Unavailable(format!("OpenSearch: {error}"))),
            Err(_) => Err(IndexError::Unavailable(format!("OpenSearch has not answered for {timeout:?}"))),
        }
    }
}

fn parse<T: DeserializeOwned>(answer: &Bytes) -> Result<T, IndexError> {
    serde_json::from_slice(answer)
        .map_err(|error| IndexError::Unavailable(format!("OpenSearch has answered something else: {error}")))
}

/// Fails if an answer with the status 200 says that only a part of the work was done.
fn check_complete(answer: &Bytes) -> Result<(), IndexError> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Report {
        timed_out: bool,
        acknowledged: Option<bool>,
        failures: Vec<IgnoredAny>,
        #[serde(rename = "_shards")]
        shards: Shards,
    }
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Shards {
        failed: u64,
    }
    let Report { timed_out, acknowledged, failures, shards } = parse(answer)?;
    if timed_out || acknowledged == Some(false) {
        return Err(IndexError::Unavailable("OpenSearch has run out of time".to_owned()));
    }
    if shards.failed > 0 || !failures.is_empty() {
        return Err(IndexError::Unavailable("OpenSearch has failed in a part of the index".to_owned()));
    }
    Ok(())
}

/// What the failure of a bulk request, or of one of its operations, means.
fn bulk_failure(status: StatusCode, cause: &Cause) -> Result<BulkOutcome, IndexError> {
    match status {
        StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE if cause.kind != "index_closed_exception" => {
            Ok(BulkOutcome::Refused(format!("{status}: {}", cause.kind)))
        }
        _ => Err(failed(status, cause)),
    }
}

fn failed(status: StatusCode, cause: &Cause) -> IndexError {
    IndexError::Unavailable(format!("OpenSearch has answered {status}: {}", cause.kind))
}
