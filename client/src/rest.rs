//! Requests to the REST API: accounts, rooms, members and history. Each request has its own connection, so that a restart of the
//! server needs no special handling. An expired access token is refreshed, and the request repeated.
//!
//! ```no_run
//! use rookery_client::{Rest, net::Server, rest::HttpMethod};
//! use serde_json::{Value, json};
//!
//! # async fn run() -> anyhow::Result<()> {
//! let rest = Rest::new(Server::at("http://127.0.0.1:8080")?).sign_in("ada", "correct horse battery").await?;
//! let room = rest.create_room("Engines").await?;
//! // There are methods for what almost every program needs; `fetch` sends any other request.
//! let path = format!("/v1/rooms/{room}");
//! let room: Value = rest.fetch(HttpMethod::PATCH, &path, Some(json!({ "topic": "Steam" }))).await?;
//! # Ok(())
//! # }
//! ```

use std::{sync::Arc, time::Duration};

use anyhow::{Context, Result};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::{
    HeaderMap, Method, Request, StatusCode,
    body::Incoming,
    client::conn::http1,
    http::{request, response},
};
use hyper_util::rt::TokioIo;
use protocol::{
    DeviceId, Entry, ErrorCode, RoomId, Seq, StreamedId, UserId,
    current::CurrentMessage,
    limits,
    server::Page,
    timeline::{TimelinePage, TimelineQuery},
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use crate::{credentials::Credentials, net::Server, sign_in::SecondFactor};

/// Longest wait for an answer.
const ANSWER: Duration = Duration::from_secs(30);
/// Longest wait for the server's rate limit to let a request pass.
const RATE_LIMIT: Duration = Duration::from_secs(30);
/// Refreshes for one request. The first may take a token from a session file that has expired, too.
const REFRESHES: usize = 2;

/// Requests to one server, as one user or without credentials. Cheap to clone: copies share their tokens.
#[derive(Clone)]
pub struct Rest {
    server: Server,
    /// The sign-in as it was when this value was made, and its present tokens.
    session: Option<(SignedIn, Arc<Credentials>)>,
    /// Sent instead of the sign-in's access token.
    token: Option<String>,
}

impl std::fmt::Debug for Rest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Rest")
            .field("server", &self.server)
            .field("session", &self.session.as_ref().map(|(session, _)| session))
            .finish_non_exhaustive()
    }
}

/// The server's answer to a sign-in.
#[derive(Clone, Deserialize)]
pub struct SignedIn {
    /// The user who has signed in.
    pub user: Person,
    /// Id of this sign-in; a user has one for each device. Zero with the token of a bot.
    pub device: DeviceId,
    /// Authenticates requests and WebSockets for some minutes.
    pub access_token: String,
    /// Gets the next access token, and is valid once. `None` where the server keeps it in a cookie.
    pub refresh_token: Option<String>,
}

impl std::fmt::Debug for SignedIn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SignedIn").field("user", &self.user.id).finish_non_exhaustive()
    }
}

/// A user.
#[derive(Debug, Clone, Deserialize)]
pub struct Person {
    /// Their id.
    pub id: UserId,
    /// Their name.
    pub name: String,
}

/// A response, whatever its status.
#[derive(Debug)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body as JSON; null if it was empty, a string if it was not JSON.
    pub body: Value,
}

impl Answer {
    pub(crate) fn of(status: StatusCode, bytes: &[u8]) -> Self {
        let text = |_| Value::String(String::from_utf8_lossy(bytes).into_owned());
        let body =
            if bytes.is_empty() { Value::Null } else { serde_json::from_slice(bytes).unwrap_or_else(text) };
        Self { status: status.as_u16(), body }
    }

    /// The body of a successful response.
    ///
    /// # Errors
    /// A [`Refusal`] when the status is not 2xx. Another error when the body does not fit `T`.
    pub fn parse<T: DeserializeOwned>(self) -> Result<T> {
        if !(200..300).contains(&self.status) {
            return Err(Refusal::of(&self).into());
        }
        serde_json::from_value(self.body).context("unexpected answer")
    }

    /// The error code of a refused request, such as `not_found`.
    pub fn code(&self) -> Option<&str> {
        self.body.get("code")?.as_str()
    }
}

/// The server has refused a request. `error.downcast_ref::<Refusal>()` finds it in the errors of [`Rest`]; without one, there was
/// no answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{detail} ({}status {status})", .code.map(|code| format!("{code}, ")).unwrap_or_default())]
#[non_exhaustive]
pub struct Refusal {
    /// The HTTP status.
    pub status: u16,
    /// The reason; `None` if it did not come from Rookery, or a newer version knows it.
    pub code: Option<ErrorCode>,
    /// A description for people; don't parse it.
    pub detail: String,
    /// Wait this long before the next attempt.
    pub retry_after: Option<Duration>,
    /// With [`ErrorCode::Stored`]: the position of the entry, if the server still knows it.
    pub seq: Option<Seq>,
    /// If a password was right but not enough: the account's second factors. Empty if the user first has to set one up in a browser.
    pub second_factors: Option<Box<[SecondFactor]>>,
}

impl Refusal {
    /// Whether the sign-in has ended, or is refused: the user has to sign in again. An expired access token alone can be refreshed.
    pub fn ends_sign_in(&self) -> bool {
        let codes = [ErrorCode::Unauthenticated, ErrorCode::Expired, ErrorCode::Disabled];
        self.code.is_some_and(|code| codes.contains(&code))
    }

    /// With the `Retry-After` of the response, if its body names no wait.
    pub(crate) fn with_headers(answer: &Answer, headers: &HeaderMap) -> Self {
        let seconds = headers.get("retry-after").and_then(|value| value.to_str().ok()?.parse::<u32>().ok());
        let refusal = Self::of(answer);
        let retry_after = refusal.retry_after.or(seconds.map(|seconds| Duration::from_secs(seconds.into())));
        Self { retry_after, ..refusal }
    }

    pub(crate) fn of(answer: &Answer) -> Self {
        let field = |name: &str| answer.body.get(name);
        let text = |name: &str| field(name).and_then(Value::as_str);
        let fields = field("fields").and_then(Value::as_array).into_iter().flatten();
        let fields = fields.filter_map(|field| {
            Some(format!("{}: {}", field.get("field")?.as_str()?, field.get("message")?.as_str()?))
        });
        let fields: Vec<String> = fields.collect();
        let detail = text("detail").or_else(|| text("title")).unwrap_or("the server refuses the request");
        Self {
            status: answer.status,
            code: field("code").and_then(|code| serde_json::from_value(code.clone()).ok()),
            detail: if fields.is_empty() { detail.to_owned() } else { fields.join("; ") },
            retry_after: field("retry_after_ms").and_then(Value::as_u64).map(Duration::from_millis),
            seq: field("seq").and_then(Value::as_u64),
            second_factors: field("second_factor")
                .and_then(|needed| Deserialize::deserialize(&needed["factors"]).ok()),
        }
    }
}

impl Rest {
    /// Requests without credentials; [`Self::register`] and [`Self::sign_in`] return one with them.
    pub fn new(server: Server) -> Self {
        Self { server, session: None, token: None }
    }

    /// The same with this bearer token, which is never refreshed.
    pub fn with_token(mut self, token: &str) -> Self {
        self.token = Some(token.to_owned());
        self
    }

    /// The server that requests go to.
    pub fn server(&self) -> &Server {
        &self.server
    }

    /// The sign-in as it was when this value was made. Its tokens may have been replaced since: see [`Self::current_session`].
    ///
    /// # Panics
    /// Without a sign-in.
    pub fn session(&self) -> &SignedIn {
        &self.session.as_ref().expect("the caller has signed in").0
    }

    /// The sign-in with the tokens that requests carry now. [`SessionFile`](crate::SessionFile) keeps them for later processes.
    ///
    /// # Panics
    /// Without a sign-in.
    pub fn current_session(&self) -> SignedIn {
        self.credentials().session()
    }

    pub(crate) fn credentials(&self) -> &Arc<Credentials> {
        &self.session.as_ref().expect("the caller has signed in").1
    }

    /// Creates an account and signs in.
    ///
    /// # Errors
    /// When the server refuses or is unreachable; so do all requests here.
    pub async fn register(&self, name: &str, password: &str) -> Result<Self> {
        self.authenticate("/v1/accounts", json!({ "name": name, "password": password, "client": "cli" }))
            .await
    }

    /// Signs in with a password.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn sign_in(&self, name: &str, password: &str) -> Result<Self> {
        self.sign_in_resuming(name, password, &[]).await
    }

    /// Signs in as one of these devices, if its session is this user's and has expired or was ended by a restore; otherwise as a new
    /// device. With [`Encryption::stored_devices`](crate::Encryption::stored_devices), the device keeps its encryption keys.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn sign_in_resuming(&self, name: &str, password: &str, devices: &[DeviceId]) -> Result<Self> {
        let body = json!({ "name": name, "password": password, "client": "cli", "resume": devices });
        self.authenticate("/v1/sessions", body).await
    }

    /// Gets a new access token for the same sign-in now, which all copies of this value use, too. Requests do so by themselves when
    /// the token has expired.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn refresh(&self) -> Result<Self> {
        self.refreshed(&self.current_session().access_token).await
    }

    /// The same sign-in with an access token that is newer than `used`.
    pub(crate) async fn refreshed(&self, used: &str) -> Result<Self> {
        let credentials = Arc::clone(self.credentials());
        credentials.refresh(&self.server, used).await?;
        Ok(Self {
            server: self.server.clone(),
            session: Some((credentials.session(), credentials)),
            token: None,
        })
    }

    /// Gets the next tokens from the server.
    pub(crate) async fn exchange_refresh_token(&self, token: &str) -> Result<SignedIn> {
        let body = json!({ "refresh_token": token, "client": "cli" });
        let request = RestRequest::json(Method::POST, "/v1/sessions/refresh", Some(body));
        self.exchange_once(&request, None).await?.1.parse()
    }

    /// Asks why a session has ended.
    pub(crate) async fn session_state(&self, device: DeviceId) -> Result<Value> {
        let path = format!("/v1/sessions/{device}/state");
        self.exchange_once(&RestRequest::json(Method::GET, &path, None), None).await?.1.parse()
    }

    pub(crate) async fn authenticate(&self, path: &str, body: Value) -> Result<Self> {
        let anonymous = Self::new(self.server.clone());
        let session = anonymous.call(Method::POST, path, Some(body)).await?.parse()?;
        Ok(anonymous.signed_in(session))
    }

    /// The same with the credentials of this sign-in. Call it once for a sign-in, and clone the result: each refresh token is valid
    /// once, and its reuse ends the sign-in.
    pub fn signed_in(self, session: SignedIn) -> Self {
        let credentials = Arc::new(Credentials::new(session.clone()));
        Self { session: Some((session, credentials)), token: None, ..self }
    }

    /// The server that the next WebSocket should connect to, by `GET /v1/gateway`.
    ///
    /// # Errors
    /// As [`Self::register`], and as [`Server::advised`].
    pub async fn gateway(&self) -> Result<Server> {
        #[derive(Deserialize)]
        struct Advice {
            url: String,
        }
        let anonymous = Self::new(self.server.clone());
        let advice: Advice = anonymous.call(Method::GET, "/v1/gateway", None).await?.parse()?;
        self.server.advised(&advice.url)
    }

    /// Creates a public room.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn create_room(&self, name: &str) -> Result<RoomId> {
        #[derive(Deserialize)]
        struct Room {
            id: RoomId,
        }
        let body = json!({ "name": name, "visibility": "public" });
        let room: Room = self.fetch(Method::POST, "/v1/rooms", Some(body)).await?;
        Ok(room.id)
    }

    /// Joins a room.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn join(&self, room: RoomId) -> Result<()> {
        let _: Value = self.fetch(Method::POST, &format!("/v1/rooms/{room}/join"), Some(json!({}))).await?;
        Ok(())
    }

    /// Whether the server says that a room is encrypted. Ask before you send plaintext: the server refuses it there, but has seen it.
    /// This also works with a bot token that has only the scope `write`.
    ///
    /// # Errors
    /// As [`Self::fetch`].
    pub async fn is_encrypted(&self, room: RoomId) -> Result<bool> {
        let path = format!("/v1/rooms/{room}");
        match self.fetch::<Value>(Method::GET, &path, None).await {
            Err(error) if error.downcast_ref().is_some_and(|refusal: &Refusal| refusal.status == 403) => {}
            found => return Ok(found?["encrypted"] == true),
        }
        // The token may not read. Every room refuses a reaction to no entry, and an encrypted room does so with its own code.
        let probe = json!({ "kind": "reaction", "target": 0, "body": {} });
        let sent = self.fetch::<Value>(Method::POST, &format!("{path}/entries"), Some(probe)).await;
        match sent.as_ref().err().and_then(|error| error.downcast_ref::<Refusal>()?.code) {
            Some(ErrorCode::Encrypted) => Ok(true),
            Some(ErrorCode::NotFound) => Ok(false),
            _ => sent.map(|_| false),
        }
    }

    /// A page of a room's log, beginning with the first entry after `after`.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn page_after(&self, room: RoomId, after: Seq) -> Result<Page> {
        let path = format!("/v1/rooms/{room}/entries?after={after}&limit={}", limits::PAGE_ENTRIES);
        self.fetch(Method::GET, &path, None).await
    }

    /// Up to 100 messages of a room as they are now, after edits and deletions. What the user may not read is left out.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn messages(&self, room: RoomId, seqs: &[Seq]) -> Result<Vec<CurrentMessage>> {
        #[derive(Deserialize)]
        struct Messages {
            items: Vec<CurrentMessage>,
        }
        if seqs.is_empty() {
            return Ok(Vec::new());
        }
        let seqs: Vec<String> = seqs.iter().map(Seq::to_string).collect();
        let path = format!("/v1/rooms/{room}/messages?seqs={}", seqs.join(","));
        let messages: Messages = self.fetch(Method::GET, &path, None).await?;
        Ok(messages.items)
    }

    /// A page of a room's or a thread's messages as they are now.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn timeline(&self, room: RoomId, query: TimelineQuery) -> Result<TimelinePage> {
        self.fetch(Method::GET, &query.path(room), None).await
    }

    /// Stops an unfinished message, which is stored with its text so far. The user who asked for it and the room's administrators may
    /// do this.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn stop_stream(&self, room: RoomId, id: StreamedId) -> Result<()> {
        self.fetch(Method::POST, &format!("/v1/rooms/{room}/streams/{id}/stop"), Some(json!({}))).await
    }

    /// The whole log of a room, page by page.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn log(&self, room: RoomId) -> Result<Vec<Entry>> {
        let mut log: Vec<Entry> = Vec::new();
        loop {
            let page = self.page_after(room, log.last().map_or(0, |last| last.seq)).await?;
            let is_last = page.entries.last().is_none_or(|last| last.seq >= page.head);
            log.extend(page.entries);
            if is_last {
                return Ok(log);
            }
        }
    }

    /// Sends any request, and returns the body of its successful response. Waits for up to 30 s where the server's rate limit asks
    /// for that, as the methods for rooms do.
    ///
    /// # Errors
    /// As [`Self::call`] and [`Answer::parse`].
    pub async fn fetch<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T> {
        let request = RestRequest::json(method, path, body);
        let begun = Instant::now();
        loop {
            let (headers, answer) = self.exchange(&request).await?;
            let asked = (answer.status == 429).then(|| Refusal::with_headers(&answer, &headers).retry_after);
            match asked.flatten().filter(|wait| begun.elapsed() + *wait < RATE_LIMIT) {
                Some(wait) => sleep(wait).await,
                None => return answer.parse(),
            }
        }
    }

    /// Sends any request, and returns its response, also that of a rate limit.
    ///
    /// # Errors
    /// When there is no response within 30 s. A refusal is a response: see [`Answer::parse`].
    pub async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<Answer> {
        Ok(self.exchange(&RestRequest::json(method, path, body)).await?.1)
    }

    /// Sends a request; again with a new access token if the server does not accept the present one.
    pub(crate) async fn exchange(&self, request: &RestRequest<'_>) -> Result<(HeaderMap, Answer)> {
        let (None, Some((_, credentials))) = (&self.token, &self.session) else {
            return self.exchange_once(request, self.token.as_deref()).await;
        };
        let mut refreshes = if credentials.can_refresh() && !request.is_sign_in() { REFRESHES } else { 0 };
        loop {
            let token = credentials.session().access_token;
            let (headers, answer) = self.exchange_once(request, Some(&token)).await?;
            if answer.status != 401 || refreshes == 0 {
                return Ok((headers, answer));
            }
            refreshes -= 1;
            if let Err(error) = credentials.refresh(&self.server, &token).await {
                let Some(refusal) = error.downcast_ref::<Refusal>() else { return Err(error) };
                // Why there is no new token says more than that the old one has expired.
                let wait = refusal.retry_after.map(|wait| wait.as_millis() as u64);
                let body = json!({ "code": refusal.code, "detail": refusal.detail, "retry_after_ms": wait });
                return Ok((HeaderMap::new(), Answer { status: refusal.status, body }));
            }
        }
    }

    async fn exchange_once(
        &self,
        request: &RestRequest<'_>,
        token: Option<&str>,
    ) -> Result<(HeaderMap, Answer)> {
        let RestRequest { method, path, headers, body, deadline } = request;
        let mut head = self.request(method.clone(), &self.server.with_prefix(path));
        if let Some(token) = token {
            head = head.header("authorization", format!("Bearer {token}"));
        }
        let head = headers.iter().fold(head, |head, (name, value)| head.header(*name, value));
        let exchange = async {
            let mut response = self.send(head.body(Full::new(body.clone()))?).await?;
            anyhow::Ok((std::mem::take(&mut response.head.headers), response.read().await?))
        };
        let what = format!("{method} {}", path.split('?').next().unwrap_or_default());
        // Boxed, so that the futures of all callers stay small.
        timeout(*deadline, Box::pin(exchange))
            .await
            .with_context(|| format!("{what}: no answer in time"))?
            .with_context(|| format!("{what} failed"))
    }

    /// Begins a request without credentials. `path` has the server's prefix already.
    pub(crate) fn request(&self, method: Method, path: &str) -> request::Builder {
        Request::builder()
            .method(method)
            .uri(path)
            .header("host", self.server.authority())
            .header("user-agent", crate::net::USER_AGENT)
    }

    /// Sends a request on a connection of its own.
    pub(crate) async fn send(&self, request: Request<Full<Bytes>>) -> Result<OpenResponse> {
        let stream = self.server.connect().await?;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let mut task = JoinSet::new();
        // Its errors are those of the response.
        task.spawn(async move { _ = connection.await });
        let (head, body) = sender.send_request(request).await?.into_parts();
        Ok(OpenResponse { head, body, _connection: task })
    }
}

/// A request that can be sent several times.
pub(crate) struct RestRequest<'a> {
    pub(crate) method: Method,
    /// Without the server's prefix.
    pub(crate) path: &'a str,
    pub(crate) headers: Vec<(&'a str, String)>,
    pub(crate) body: Bytes,
    /// Longest wait for the response.
    pub(crate) deadline: Duration,
}

impl<'a> RestRequest<'a> {
    fn json(method: Method, path: &'a str, body: Option<Value>) -> Self {
        let headers = body.iter().map(|_| ("content-type", "application/json".to_owned())).collect();
        let body = body.map_or_else(Bytes::new, |body| body.to_string().into());
        Self { method, path, headers, body, deadline: ANSWER }
    }

    /// Whether its status 401 is about the credentials in its body.
    fn is_sign_in(&self) -> bool {
        self.method == Method::POST && self.path.starts_with("/v1/sessions")
    }
}

/// A response whose body may still be on its way. Its connection ends with this value.
pub(crate) struct OpenResponse {
    pub(crate) head: response::Parts,
    pub(crate) body: Incoming,
    _connection: JoinSet<()>,
}

impl OpenResponse {
    /// Waits for the whole body.
    pub(crate) async fn read(self) -> Result<Answer> {
        let Self { head, body, _connection } = self;
        Ok(Answer::of(head.status, &body.collect().await?.to_bytes()))
    }
}

pub use hyper::Method as HttpMethod;
