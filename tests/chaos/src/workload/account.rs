//! A user and their requests. Requests that get no answer are repeated until a deadline: servers fail all the time here.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Mutex,
    time::Duration,
};

use anyhow::{Result, bail};
use client::{
    Client, Rest, Settings,
    net::{Received, Server, Socket},
    rest::{Answer, HttpMethod},
};
use protocol::{ClientFrame, Encoding, RoomId, ServerFrame, UserId, client::Identify, view::ViewRequest};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::Access;
use crate::relay::RoutedRelay;

/// Longest time for a request with all its repetitions.
const PATIENCE: Duration = Duration::from_secs(60);
/// Longest wait for one answer.
const ANSWER: Duration = Duration::from_secs(12);
/// Between two attempts.
const PAUSE: Duration = Duration::from_millis(250);
/// These accounts exist for one run.
const PASSWORD: &str = "correct horse battery chaos";

/// A user.
pub(super) struct Account {
    name: String,
    user: UserId,
    rest: Mutex<Rest>,
    /// Requests go through it, if there is one.
    relay: Option<RoutedRelay>,
}

/// Gives the server that a client has just connected to, for its history.
fn connected_to(server: &Server, relay: Option<&RoutedRelay>) -> impl Fn() -> String + Send + Sync + use<> {
    let (url, newest) = (server.url(), relay.map(RoutedRelay::newest));
    move || {
        let address = newest.as_ref().and_then(|newest| *newest.lock().expect("no holder panics"));
        address.map_or_else(|| url.clone(), |address| address.to_string())
    }
}

/// The address that leads to the servers, and the relay behind it.
pub(super) fn entrance(access: &Access) -> Result<(Server, Option<RoutedRelay>)> {
    match access {
        Access::Direct(server) => Ok((server.clone(), None)),
        Access::Relayed(route) => {
            let relay = RoutedRelay::start(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), route.clone())?;
            Ok((Server::at(&format!("http://{}", relay.address()))?, Some(relay)))
        }
    }
}

impl Account {
    /// Creates an account.
    pub(super) async fn register(access: &Access, name: &str) -> Result<Self> {
        let (server, relay) = entrance(access)?;
        let anonymous = Rest::new(server);
        let deadline = Instant::now() + PATIENCE;
        loop {
            match anonymous.register(name, PASSWORD).await {
                Ok(rest) => return Ok(Self::new(name, rest, relay)),
                Err(error) if Instant::now() > deadline => {
                    return Err(error.context(format!("no account {name}")));
                }
                // An earlier attempt may have created it, or the server limits new accounts.
                Err(_) => {}
            }
            if let Ok(rest) = anonymous.sign_in(name, PASSWORD).await {
                return Ok(Self::new(name, rest, relay));
            }
            sleep(PAUSE).await;
        }
    }

    fn new(name: &str, rest: Rest, relay: Option<RoutedRelay>) -> Self {
        Self { name: name.to_owned(), user: rest.session().user.id, rest: Mutex::new(rest), relay }
    }

    /// The same user on another device.
    pub(super) async fn another(&self, access: &Access) -> Result<Self> {
        let (server, relay) = entrance(access)?;
        let rest = sign_in(&Rest::new(server), &self.name).await?;
        Ok(Self::new(&self.name, rest, relay))
    }

    pub(super) fn user(&self) -> UserId {
        self.user
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// The server that the newest request went to.
    pub(super) fn last_server(&self) -> String {
        connected_to(self.rest().server(), self.relay.as_ref())()
    }

    /// Signs in for a socket. Gives the settings of its client, its relay, and its [`connected_to`].
    pub(super) async fn device(
        &self,
        access: &Access,
        random: &mut Random,
    ) -> Result<(Settings, Option<RoutedRelay>, impl Fn() -> String + Send + Sync + use<>)> {
        let (server, relay) = entrance(access)?;
        // A sign-in of its own, whose tokens the client refreshes.
        let rest = sign_in(&Rest::new(server.clone()), &self.name).await?;
        let backoff = (Duration::from_millis(50), Duration::from_secs(1));
        let encoding = *random.pick(&Encoding::ALL);
        let settings = Settings { encoding, backoff, ..Settings::new(rest, random.writer()) };
        let connected = connected_to(&server, relay.as_ref());
        Ok((settings, relay, connected))
    }

    /// Connects with the login session of the requests.
    pub(super) fn connect(&self, random: &mut Random) -> Client {
        Client::start(Settings::new(self.rest(), random.writer()), Instant::now())
    }

    /// Opens a bare socket with a view. Fails if the server has no views.
    pub(super) async fn view_socket(&self, view: ViewRequest) -> Result<Socket> {
        // This renews an expired token.
        self.try_call(HttpMethod::GET, "/v1/me", None).await?;
        let rest = self.rest();
        let mut socket = Socket::connect(rest.server(), Encoding::Json, "").await?;
        let (token, view) = (Some(rest.session().access_token.clone()), Some(Box::new(view)));
        socket
            .send(&ClientFrame::Identify(Box::new(Identify { token, view, ..Identify::default() })))
            .await?;
        loop {
            match socket.receive().await {
                Received::Frame(frame) if matches!(&*frame, ServerFrame::Welcome(welcome) if welcome.view) => {
                    return Ok(socket);
                }
                Received::Alive => {}
                other => bail!("no welcome with a view, but {other:?}"),
            }
        }
    }

    fn rest(&self) -> Rest {
        self.rest.lock().expect("no holder panics").clone()
    }

    /// Sends a request once.
    pub(super) async fn try_call(
        &self,
        method: HttpMethod,
        path: &str,
        body: Option<Value>,
    ) -> Result<Answer> {
        let answer = tokio::time::timeout(ANSWER, self.rest().call(method, path, body)).await??;
        if answer.status == 401 {
            let renewed = sign_in(&self.rest(), &self.name).await?;
            *self.rest.lock().expect("no holder panics") = renewed;
            bail!("the access token had expired");
        }
        Ok(answer)
    }

    /// Sends a request that may be repeated, until the answer is final.
    pub(super) async fn call(&self, method: HttpMethod, path: &str, body: Option<Value>) -> Result<Answer> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let failure = match self.try_call(method.clone(), path, body.clone()).await {
                Ok(answer) if !is_transient(&answer) => return Ok(answer),
                Ok(answer) => format!("{}", answer.body),
                Err(error) => format!("{error:#}"),
            };
            if Instant::now() > deadline {
                bail!("{method} {path}: {failure}");
            }
            sleep(PAUSE).await;
        }
    }

    pub(super) async fn create_room(&self, name: &str) -> Result<RoomId> {
        let body = json!({ "name": name, "visibility": "public" });
        let answer = self.call(HttpMethod::POST, "/v1/rooms", Some(body)).await?;
        let created: Value = answer.parse()?;
        Ok(serde_json::from_value(created["id"].clone())?)
    }

    /// Joins a room, unless the user is a member.
    pub(super) async fn join(&self, room: RoomId) -> Result<()> {
        let answer = self.call(HttpMethod::POST, &format!("/v1/rooms/{room}/join"), Some(json!({}))).await?;
        if answer.status >= 300 && answer.code() != Some("conflict") {
            bail!("{} can't join {room}: {}", self.name, answer.body);
        }
        Ok(())
    }
}

/// Whether the same request may succeed later.
pub(super) fn is_transient(answer: &Answer) -> bool {
    answer.status >= 500 || answer.status == 429
}

/// Signs in, with some patience.
pub(super) async fn sign_in(rest: &Rest, name: &str) -> Result<Rest> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match rest.sign_in(name, PASSWORD).await {
            Ok(signed_in) => return Ok(signed_in),
            Err(error) if Instant::now() > deadline => return Err(error),
            Err(_) => sleep(PAUSE).await,
        }
    }
}
