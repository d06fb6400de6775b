//! Accounts, and the REST requests that create users, rooms and memberships.

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use anyhow::{Context, Result};
use client::{
    Rest,
    net::Server,
    rest::{HttpMethod, SignedIn},
};
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use protocol::{RoomId, entry::Durability};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use super::{dialect::RoomLogin, progress};

/// Requests at the same time.
const AT_ONCE: usize = 8;
/// Longest wait for a request that the server delays: by default it allows few registrations a second.
const PATIENCE: Duration = Duration::from_secs(1_800);
/// Access tokens are refreshed at this age; servers let them expire after ten minutes.
const RENEWED_AT: Duration = Duration::from_secs(300);
const PASSWORD: &str = "a long enough password";

/// A user's account on a server.
#[derive(Debug, Clone)]
pub(crate) struct Account {
    /// Requests with this user's credentials.
    pub(crate) rest: Rest,
    token: RefCell<String>,
    renewal: Cell<Option<Instant>>,
}

impl Account {
    /// Registers a user. That costs the server a password hash, about 20 ms of CPU.
    pub(crate) async fn register(server: &Server, name: String) -> Result<Self> {
        let anonymous = Rest::new(server.clone());
        let session = post(&anonymous, "/v1/accounts", credentials(&name)).await;
        let session = session.with_context(|| format!("{name} was not registered"))?;
        Ok(Self::signed_in(anonymous.signed_in(serde_json::from_value(session)?)))
    }

    /// Continues a sign-in with its refresh token.
    pub(crate) async fn refreshed(server: &Server, session: SignedIn) -> Result<Self> {
        let rest = Rest::new(server.clone()).signed_in(session).refresh().await;
        Ok(Self::signed_in(rest.context("a sign-in was not refreshed")?))
    }

    /// The same sign-in on another server of the cluster. Don't use this value afterwards: its tokens are no longer the newest.
    pub(crate) fn moved_to(&self, server: &Server) -> Self {
        let moved = Self::signed_in(Rest::new(server.clone()).signed_in(self.rest.current_session()));
        Self { renewal: Cell::new(Some(Instant::now())), ..moved }
    }

    fn signed_in(rest: Rest) -> Self {
        let token = RefCell::new(rest.session().access_token.clone());
        Self { rest, token, renewal: Cell::new(Some(Instant::now() + RENEWED_AT)) }
    }

    /// An account of which only a token is known, which is never refreshed.
    pub(crate) fn with_token(server: Server, token: &str) -> Self {
        let rest = Rest::new(server).with_token(token);
        Self { rest, token: RefCell::new(token.to_owned()), renewal: Cell::new(None) }
    }

    /// An access token that is valid for some minutes.
    pub(crate) async fn token(&self) -> Result<String> {
        if self.renewal().is_some_and(|at| at <= Instant::now()) {
            // Set first, so that a failed refresh is not repeated at once.
            self.renewal.set(Some(Instant::now() + RENEWED_AT));
            let renewed = self.rest.refresh().await.context("the access token was not refreshed")?;
            self.token.replace(renewed.session().access_token.clone());
        }
        Ok(self.token.borrow().clone())
    }

    /// When to refresh the access token.
    pub(crate) fn renewal(&self) -> Option<Instant> {
        self.renewal.get()
    }

    /// Access to a room, with the present token.
    pub(crate) fn login_to(&self, room: RoomId) -> RoomLogin {
        RoomLogin { token: self.token.borrow().clone(), room: room.to_string() }
    }

    /// Signs in again with the password. A refusal is an error.
    pub(crate) async fn try_sign_in(&self) -> Result<()> {
        self.rest.sign_in(&self.rest.session().user.name, PASSWORD).await.map(drop)
    }

    /// Signs in again with the password, as soon as the server allows it.
    pub(crate) async fn sign_in(&self) -> Result<()> {
        post(&self.rest, "/v1/sessions", credentials(&self.rest.session().user.name)).await.map(drop)
    }

    /// Creates a public room.
    pub(crate) async fn create_room(&self, name: &str, durability: Durability) -> Result<RoomId> {
        let request = json!({ "name": name, "visibility": "public", "durability": durability });
        let room = post(&self.rest, "/v1/rooms", request).await.context("no room was created")?;
        Ok(RoomId::deserialize(&room["id"])?)
    }

    /// Opens the direct room with another user.
    pub(crate) async fn open_direct(&self, peer: &Self) -> Result<RoomId> {
        let path = format!("/v1/direct/{}", peer.rest.session().user.id);
        let room: Value = self.rest.fetch(HttpMethod::PUT, &path, None).await.context("no direct room")?;
        Ok(RoomId::deserialize(&room["id"])?)
    }

    /// Joins a room.
    pub(crate) async fn join(&self, room: RoomId) -> Result<()> {
        post(&self.rest, &format!("/v1/rooms/{room}/join"), json!({})).await.map(drop).context("join")
    }

    /// Leaves a room.
    pub(crate) async fn leave(&self, room: RoomId) -> Result<()> {
        post(&self.rest, &format!("/v1/rooms/{room}/leave"), json!({})).await.map(drop).context("leave")
    }
}

fn credentials(name: &str) -> Value {
    json!({ "name": name, "password": PASSWORD, "client": "cli" })
}

/// Sends a request, and repeats it as long as the server is overloaded or limits the rate. Returns the body of its success.
pub(crate) async fn post(rest: &Rest, path: &str, body: Value) -> Result<Value> {
    let asking = async {
        loop {
            let answer = rest.call(HttpMethod::POST, path, Some(body.clone())).await?;
            if !matches!(answer.status, 429 | 503) {
                return answer.parse();
            }
            sleep(Duration::from_millis(answer.body["retry_after_ms"].as_u64().unwrap_or(500))).await;
        }
    };
    timeout(PATIENCE, asking).await.context("the server delayed a request for too long")?
}

/// Runs all requests, some at the same time, with a progress bar.
pub(crate) async fn all<T>(
    what: &'static str,
    requests: impl ExactSizeIterator<Item = impl Future<Output = Result<T>>>,
) -> Result<Vec<T>> {
    let bar = progress::count(what, requests.len());
    let requests = requests.map(|request| request.inspect(|_| bar.inc(1)));
    stream::iter(requests).buffered(AT_ONCE).try_collect().await
}
