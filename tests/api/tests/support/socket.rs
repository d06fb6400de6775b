//! A gateway on a loopback port over the real actors and a store in memory, and clients that speak to it.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use actors::{
    Actors, Environment,
    environment::ActorSettings,
    rooms::{NewRoom, RoomCommand},
};
use async_trait::async_trait;
use axum::{Extension, Router, routing::get};
use futures_util::{SinkExt, StreamExt};
use operations::credentials::{Credential, Identifier, Identity};
use protocol::{
    DeviceId, ErrorCode, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_gateway::{ClientAddress, Frames, Gateway, GatewayParts, SocketSettings, limits::Rate};
use rookery_test_fakes::{FakeClock, FakeRandom, START};
use serde_json::{Value, json};
use store::{Store, drivers::memory::MemoryStore};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
    time::timeout,
};
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{Error, Message, client::IntoClientRequest, handshake::client::Request},
};
use tokio_util::sync::CancellationToken;

use super::{PATIENCE, rest::RestServer};

/// A sign-in that has ended.
pub const ENDED: DeviceId = DeviceId::from_u128(99);
/// A sign-in whose check waits for [`SocketServer::slow_sign_ins`].
pub const SLOW: DeviceId = DeviceId::from_u128(9_898);

/// A token is `<user>` or `<user>.<device>`, or the name of a refusal; a ticket is `ticket-<user>`.
struct FakeIdentifier {
    slow_sign_ins: CancellationToken,
}

#[async_trait]
impl Identifier for FakeIdentifier {
    async fn prove(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode> {
        let text = match credential {
            Credential::Token("expired") => return Err(ErrorCode::Expired),
            Credential::Token("disabled") => return Err(ErrorCode::Disabled),
            Credential::Token("away") => return Err(ErrorCode::Unavailable),
            Credential::Token("never") => std::future::pending().await,
            Credential::Token(token) => token,
            Credential::Ticket(ticket) => ticket.strip_prefix("ticket-").ok_or(ErrorCode::Unauthenticated)?,
        };
        let (user, device) = text.split_once('.').unwrap_or((text, "1"));
        let number = |text: &str| text.parse().map_err(|_| ErrorCode::Unauthenticated);
        let expires_at = START + 600_000;
        let (user, device) = (UserId::from_u128(number(user)?), DeviceId::from_u128(number(device)?));
        Ok(Identity {
            user,
            device,
            expires_at,
            rights: operations::credentials::Rights::default(),
            refresh_mark: None,
            api_key: None,
        })
    }

    async fn check_sign_in(&self, identity: Identity) -> Result<(), ErrorCode> {
        if identity.device == SLOW {
            self.slow_sign_ins.cancelled().await;
        }
        if identity.device == ENDED { Err(ErrorCode::Unauthenticated) } else { Ok(()) }
    }
}

/// A gateway that listens on a loopback port.
pub struct SocketServer {
    pub gateway: Gateway,
    pub actors: Actors,
    pub store: Arc<dyn Store>,
    pub clock: Arc<FakeClock>,
    /// Ends the checks of [`SLOW`].
    pub slow_sign_ins: CancellationToken,
}

/// Settings of a test: any port, nothing that takes long, and no rate that a test runs into by accident.
pub fn settings() -> SocketSettings {
    SocketSettings {
        listen: SocketAddr::from(([127, 0, 0, 1], 0)),
        close_timeout: Duration::from_secs(1),
        frames: Rate { per_second: 100_000, burst: 100_000 },
        ..SocketSettings::default()
    }
}

pub async fn server() -> SocketServer {
    server_with(settings()).await
}

pub async fn server_with(settings: SocketSettings) -> SocketServer {
    server_of(
        settings,
        ActorSettings { user_sends_per_s: 100_000, user_sends_burst: 100_000, ..ActorSettings::default() },
    )
    .await
}

pub async fn server_of(settings: SocketSettings, actors: ActorSettings) -> SocketServer {
    let (clock, random) = (Arc::<FakeClock>::default(), Arc::<FakeRandom>::default());
    let store: Arc<dyn Store> = Arc::new(MemoryStore::new());
    let environment = Environment {
        clock: clock.clone(),
        random: random.clone(),
        store: Arc::clone(&store),
        encode: Arc::new(Frames),
        peers: None,
        tracer: telemetry::Tracer::off(),
        settings: Arc::new(actors),
    };
    let actors = Actors::start(environment).await.unwrap();
    let whoami =
        |Extension(ClientAddress(address)): Extension<ClientAddress>| async move { address.to_string() };
    let slow_sign_ins = CancellationToken::new();
    let parts = GatewayParts {
        rooms: actors.rooms.clone(),
        users: actors.users.clone(),
        identifier: Arc::new(FakeIdentifier { slow_sign_ins: slow_sign_ins.clone() }),
        operations: None,
        router: Router::new().route("/whoami", get(whoami)).route("/v1/files/{token}/{name}", get(whoami)),
        views: rookery_gateway_rest::VIEWS,
        clock: clock.clone(),
        random,
        tracer: telemetry::Tracer::off(),
        settings,
    };
    SocketServer { gateway: Gateway::start(parts).await.unwrap(), actors, store, clock, slow_sign_ins }
}

/// A gateway for the users and rooms of a server with the REST API.
pub async fn gateway_of(rest: &RestServer) -> Gateway {
    let parts = GatewayParts {
        rooms: rest.actors.rooms.clone(),
        users: rest.actors.users.clone(),
        identifier: rest.auth.clone(),
        operations: Some(rest.operations.clone()),
        router: rest.router.clone(),
        views: rookery_gateway_rest::VIEWS,
        clock: rest.clock.clone(),
        random: rest.random.clone(),
        tracer: telemetry::Tracer::off(),
        settings: settings(),
    };
    Gateway::start(parts).await.unwrap()
}

pub fn user(number: u128) -> UserId {
    UserId::from_u128(number)
}

pub fn room(number: u128) -> RoomId {
    RoomId::from_u128(number)
}

impl SocketServer {
    pub fn address(&self) -> SocketAddr {
        self.gateway.local_addr()
    }

    /// A public room of user 1's, joined by these.
    pub async fn create_room(&self, number: u128, members: &[u128]) -> RoomId {
        self.create_room_with(number, members, Durability::Durable).await
    }

    pub async fn create_room_with(&self, number: u128, members: &[u128], durability: Durability) -> RoomId {
        let new = NewRoom {
            room: room(number),
            by: user(1),
            peer: None,
            name: format!("room {number}"),
            topic: String::new(),
            visibility: Visibility::Public,
            durability,
            history: HistoryAccess::All,
        };
        self.actors.rooms.create(new).await.unwrap();
        for member in members {
            self.command(number, *member, RoomCommand::Join { invite: None }).await;
        }
        room(number)
    }

    /// A direct room that one user has opened with another.
    pub async fn create_direct(&self, number: u128, by: u128, peer: u128) {
        let new = NewRoom {
            room: room(number),
            by: user(by),
            peer: Some(user(peer)),
            name: String::new(),
            topic: String::new(),
            visibility: Visibility::Direct,
            durability: Durability::Durable,
            history: HistoryAccess::All,
        };
        self.actors.rooms.create(new).await.unwrap();
    }

    pub async fn command(&self, number: u128, by: u128, command: RoomCommand) {
        self.actors.rooms.command(room(number), user(by), command).await.unwrap();
    }

    /// A client that has said nothing yet.
    pub async fn connect(&self) -> SocketClient {
        self.connect_with(self.request(&[])).await.unwrap()
    }

    pub async fn connect_with(&self, request: Request) -> Result<SocketClient, Error> {
        let socket = TcpStream::connect(self.address()).await.unwrap();
        let writer = socket.local_addr().unwrap().port().into();
        let (socket, _) = timeout(PATIENCE, client_async(request, socket)).await.unwrap()?;
        Ok(SocketClient::new(socket, writer))
    }

    pub fn request(&self, headers: &[(&'static str, &str)]) -> Request {
        self.request_to("/v1/socket", headers)
    }

    pub fn request_to(&self, path: &str, headers: &[(&'static str, &str)]) -> Request {
        let mut request = format!("ws://{}{path}", self.address()).into_client_request().unwrap();
        for (name, value) in headers {
            request.headers_mut().append(*name, value.parse().unwrap());
        }
        request
    }

    /// The HTTP status with which an upgrade is refused; 101 if it is not.
    pub async fn status(&self, request: Request) -> u16 {
        match self.connect_with(request).await {
            Ok(_) => 101,
            Err(Error::Http(response)) => response.status().as_u16(),
            Err(error) => panic!("no answer: {error}"),
        }
    }

    /// A client of this user's.
    pub async fn client(&self, number: u128) -> SocketClient {
        self.client_with(json!({ "type": "identify", "token": number.to_string() })).await
    }

    pub async fn client_with(&self, identify: Value) -> SocketClient {
        let mut client = self.connect().await;
        client.send_frame(identify).await;
        client.receive("welcome").await;
        client
    }
}

/// A client of a [`SocketServer`].
pub struct SocketClient<S = TcpStream> {
    pub socket: WebSocketStream<S>,
    /// Frames that were heard while waiting for another kind.
    pub set_aside: Vec<Value>,
    /// Who counts its sends; no other client's.
    pub writer: u128,
}

impl SocketClient {
    /// A client that the gateway has welcomed.
    pub async fn identified(gateway: &Gateway, token: &str) -> Self {
        Self::identified_by(gateway, json!({ "type": "identify", "token": token })).await
    }

    pub async fn identified_by(gateway: &Gateway, identify: Value) -> Self {
        let (address, url) = (gateway.local_addr(), format!("ws://{}/v1/socket", gateway.local_addr()));
        let mut client =
            Self::new(client_async(url, TcpStream::connect(address).await.unwrap()).await.unwrap().0, 1);
        client.send_frame(identify).await;
        client.receive("welcome").await;
        client
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> SocketClient<S> {
    pub fn new(socket: WebSocketStream<S>, writer: u128) -> Self {
        Self { socket, set_aside: Vec::new(), writer }
    }

    pub async fn send_frame(&mut self, frame: Value) {
        self.send(Message::text(frame.to_string())).await;
    }

    pub async fn send(&mut self, message: Message) {
        timeout(PATIENCE, self.socket.send(message)).await.unwrap().unwrap();
    }

    /// The next frame, of whatever kind.
    pub async fn next(&mut self) -> Value {
        loop {
            match self.message().await {
                Message::Text(text) => return serde_json::from_str(&text).unwrap(),
                Message::Ping(_) | Message::Pong(_) => {}
                other => panic!("no frame: {other:?}"),
            }
        }
    }

    async fn message(&mut self) -> Message {
        let message = timeout(PATIENCE, self.socket.next()).await.expect("something is heard in time");
        message.expect("the socket is open").expect("the socket is whole")
    }

    /// The next frame of this kind; others that come before it are set aside.
    pub async fn receive(&mut self, kind: &str) -> Value {
        if let Some(place) = self.set_aside.iter().position(|frame| frame["type"] == kind) {
            return self.set_aside.remove(place);
        }
        loop {
            let frame = self.next().await;
            if frame["type"] == kind {
                return frame;
            }
            self.set_aside.push(frame);
        }
    }

    /// How the server closes the socket; frames before it are set aside.
    pub async fn close_code(&mut self) -> u16 {
        loop {
            match timeout(PATIENCE, self.socket.next()).await.expect("the socket ends in time") {
                Some(Ok(Message::Close(Some(close)))) => return close.code.into(),
                Some(Ok(Message::Text(text))) => self.set_aside.push(serde_json::from_str(&text).unwrap()),
                Some(Ok(_)) => {}
                other => panic!("not closed: {other:?}"),
            }
        }
    }

    /// Opens a room after this entry, and waits until it is.
    pub async fn open(&mut self, number: u128, after: Option<u64>) -> Value {
        let mut frame = json!({ "type": "open", "id": 1, "room": room(number) });
        if let Some(after) = after {
            frame["after"] = after.into();
        }
        self.send_frame(frame).await;
        self.receive("opened").await
    }

    pub async fn send_message(&mut self, number: u128, n: u64, text: &str) {
        self.send_frame(message_frame(number, self.writer, n, text)).await;
    }

    /// Entries of a room in the order of arrival, up to this one.
    pub async fn entries_upto(&mut self, seq: u64) -> Vec<u64> {
        let mut seqs = Vec::new();
        while seqs.last().is_none_or(|last| *last < seq) {
            let frame = self.receive("entries").await;
            seqs.extend(
                frame["entries"].as_array().unwrap().iter().map(|entry| entry["seq"].as_u64().unwrap()),
            );
        }
        seqs
    }
}

pub fn message_frame(number: u128, writer: u128, n: u64, text: &str) -> Value {
    json!({
        "type": "send",
        "room": room(number),
        "writer": protocol::WriterId::from_u128(writer),
        "n": n,
        "kind": "message",
        "body": { "text": text },
    })
}
