//! The REST requests that the web client makes and the view that it asks for, when it connects and when it reconnects.
//!
//! `tests/load/web-client.json` lists them, together with the frames of each step of a short script. A browser test compares that file with the
//! real web client.

use std::{
    collections::{BTreeSet, HashMap},
    io::read_to_string,
    sync::LazyLock,
    time::Duration,
};

use anyhow::{Context, Result};
use client::{Rest, rest::Answer};
use flate2::read::GzDecoder;
use http_body_util::BodyExt;
use hyper::{Request, Uri, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use protocol::{
    RoomId, Seq, UserId,
    view::{ViewChanges, ViewRequest},
};
use serde::Deserialize;
use serde_json::Value;
use tokio::{task::JoinSet, time::sleep};

/// Most users that a page watches.
const MOST_USERS: usize = 100;
/// Wait after a refusal that names none.
const RETRY_MS: u64 = 500;

/// What each step sends: requests as `METHOD PATH`, and frames as their type, followed by their fields that are `true`. `view` has
/// the fields of the request for a view, as `name=value`.
pub static PROFILE: LazyLock<HashMap<&str, Vec<&str>>> =
    LazyLock::new(|| serde_json::from_str(include_str!("../web-client.json")).expect("a test reads it"));

/// The view that the web client asks for. It names no tags, so each connection gets all items. The server reads the same for both.
///
/// # Panics
/// If the profile is invalid.
pub fn view_request() -> ViewRequest {
    let field = |line: &&str| {
        let (name, value) = line.split_once('=')?;
        Some((name.to_owned(), value.parse::<Value>().ok()?))
    };
    let fields = PROFILE["view"].iter().map(field).collect::<Option<Value>>();
    let request = fields.and_then(|fields| ViewRequest::deserialize(fields).ok()).expect("a test reads it");
    ViewRequest { known: Some(Vec::new()), ..request }
}

/// What one tab of the web client has loaded.
#[derive(Debug, Clone)]
pub struct WebPage {
    open_room: RoomId,
    is_loaded: bool,
    /// The requests of an unfinished load that have succeeded.
    answered: usize,
    /// The users on the page: its own, the peers of direct rooms, and the authors in the open room.
    users: BTreeSet<UserId>,
}

impl WebPage {
    /// A page that shows this room, and has loaded nothing yet.
    pub fn new(open_room: RoomId) -> Self {
        Self { open_room, is_loaded: false, answered: 0, users: BTreeSet::new() }
    }

    /// Takes the peers of the direct rooms in a snapshot. Returns the read mark of the open room, if that is among its items.
    pub fn show(&mut self, ViewChanges { items, .. }: &ViewChanges) -> Option<Seq> {
        for room in items.values().filter(|item| item["visibility"] == "direct") {
            self.add_users(&room["people"], "");
        }
        items.get(&format!("rooms/{}", self.open_room))?["read_seq"].as_u64()
    }

    /// The users whom the page watches.
    pub fn users(&self) -> Vec<UserId> {
        self.users.iter().copied().take(MOST_USERS).collect()
    }

    /// Makes the requests of a page load, or of a reconnect if the page is loaded, one after the other. Requests are repeated as long as
    /// the server is overloaded or limits the rate, so the caller needs a deadline. A session without a refresh token is not refreshed.
    /// `progress` is called after each request. After an error, the next call continues with the request that has failed.
    ///
    /// # Errors
    /// A [`client::rest::Refusal`] when the server refuses a request for another reason. Another error when the connection fails.
    pub async fn load(&mut self, rest: &Rest, mut progress: impl FnMut()) -> Result<()> {
        let step = if self.is_loaded { "reconnect" } else { "connect" };
        let mut http = HttpConnection::open(rest).await?;
        self.users.insert(rest.session().user.id);
        let requests = PROFILE[step].iter().filter(|line| line.contains('/'));
        for line in requests.skip(self.answered) {
            Box::pin(self.request(&mut http, line)).await.context(*line)?;
            self.answered += 1;
            progress();
        }
        (self.is_loaded, self.answered) = (true, 0);
        Ok(())
    }

    async fn request(&mut self, http: &mut HttpConnection<'_>, line: &str) -> Result<()> {
        let (method, route) = line.split_once(' ').context("no method")?;
        let path = route.replace("{room}", &self.open_room.to_string());
        match route.split_once('?').map_or(route, |(route, _)| route) {
            "/v1/sessions/refresh" if http.rest.session().refresh_token.is_none() => {}
            "/v1/sessions/refresh" => _ = http.rest.refresh().await?,
            "/v1/rooms/{room}/timeline" => {
                let page: Value = http.call(method, &path).await?.parse()?;
                self.add_users(&page["items"], "/from");
            }
            route => {
                let answer = http.call(method, &path).await?;
                // A server without file storage has no uploads.
                if !(answer.status == 404 && route.ends_with("/uploads")) {
                    answer.parse::<Value>()?;
                }
            }
        }
        Ok(())
    }

    /// Adds the user at this JSON pointer of each item.
    fn add_users(&mut self, items: &Value, pointer: &str) {
        let ids = items.as_array().into_iter().flatten().filter_map(|item| item.pointer(pointer));
        self.users.extend(ids.filter_map(|id| UserId::deserialize(id).ok()));
    }
}

/// Unlike [`Rest`], and like a browser, it sends many requests over one connection and accepts gzip.
struct HttpConnection<'a> {
    rest: &'a Rest,
    sender: http1::SendRequest<String>,
    _task: JoinSet<()>,
}

impl<'a> HttpConnection<'a> {
    async fn open(rest: &'a Rest) -> Result<Self> {
        let (sender, connection) = http1::handshake(TokioIo::new(rest.server().connect().await?)).await?;
        let mut task = JoinSet::new();
        // Its errors are those of the responses.
        task.spawn(async move { _ = connection.await });
        Ok(Self { rest, sender, _task: task })
    }

    async fn call(&mut self, method: &str, path: &str) -> Result<Answer> {
        loop {
            let answer = self.call_once(method, path).await?;
            if !matches!(answer.status, 429 | 503) {
                return Ok(answer);
            }
            sleep(Duration::from_millis(answer.body["retry_after_ms"].as_u64().unwrap_or(RETRY_MS))).await;
            // The server may have closed the connection by now.
            *self = Self::open(self.rest).await?;
        }
    }

    async fn call_once(&mut self, method: &str, path: &str) -> Result<Answer> {
        let url: Uri = (self.rest.server().url() + path).parse()?;
        let request = Request::builder()
            .method(method)
            .uri(url.path_and_query().context("no path")?.as_str())
            .header(header::HOST, url.authority().context("no host")?.as_str())
            .header(header::AUTHORIZATION, format!("Bearer {}", self.rest.current_session().access_token))
            .header(header::ACCEPT_ENCODING, "gzip")
            .body(String::new())?;
        self.sender.ready().await?;
        let (head, body) = self.sender.send_request(request).await?.into_parts();
        let bytes = body.collect().await?.to_bytes();
        let text = match head.headers.contains_key(header::CONTENT_ENCODING) {
            true => read_to_string(GzDecoder::new(&bytes[..]))?,
            false => read_to_string(&bytes[..])?,
        };
        Ok(Answer { status: head.status.as_u16(), body: serde_json::from_str(&text).unwrap_or_default() })
    }
}
