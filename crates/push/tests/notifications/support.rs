//! Rooms and users over a store in memory, a push service on loopback, and browsers that read what it gets.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use actors::{
    Actors, Clock, Environment, FrameEncoder, Notice, Outbox, SecureRandom, Session,
    rooms::{NewEntry, NewRoom, RoomCommand, direct_room, group_room},
    session::{FrameClass, PushOutcome},
};
use bytes::Bytes;
use futures_util::future::Either;
use http::{HeaderMap, Response, StatusCode};
use outbound::{GuardedClient, OutboundSettings};
use protocol::{
    Body, DeviceId, Encoding, Kind, Millis, RoomId, Seq, ServerFrame, SessionId, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
};
use ring::signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey};
use rookery_push::{Fcm, FcmUrls, Notifier, NotifierSettings, VapidKey, WebPush};
use rookery_test_fakes::{
    fcm::{FakeFcm, TOKEN_PATH, private_key},
    web_push::{PUBLIC, SECRET, bytes, decrypt},
};
use rookery_test_support::https::HttpsServer;
use serde_json::{Value, json};
use store::{
    Store,
    drivers::memory::MemoryStore,
    rules::programs::backends::BackendId,
    traits::{
        accounts::{AccountKind, AccountState, SignIn, TokenFamily, UserRecord},
        notifications::PushSubscription,
    },
};
use telemetry::{TraceContext, Tracer};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub(crate) const NOW: Millis = 1_800_000_000_000;
/// An address that the server may not reach.
pub(crate) const FORBIDDEN: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const CONTACT: &str = "mailto:admin@chat.example";
/// Longest wait for a notification: a test that reaches it fails.
const PATIENCE: Duration = Duration::from_secs(20);

/// Stands still, and is trusted until a test says otherwise.
#[derive(Default)]
pub(crate) struct FixedClock {
    pub(crate) is_ahead: AtomicBool,
}

impl Clock for FixedClock {
    fn now(&self) -> Millis {
        if self.is_ahead.load(Relaxed) { 2 * NOW } else { NOW }
    }

    fn uptime(&self) -> Duration {
        Duration::ZERO
    }

    fn trusted_now(&self) -> Option<Millis> {
        (!self.is_ahead.load(Relaxed)).then_some(NOW)
    }
}

#[derive(Default)]
struct Counting(AtomicU64);

impl SecureRandom for Counting {
    fn bits(&self) -> u128 {
        u128::from(self.0.fetch_add(1, Relaxed)) << 64 | 1
    }
}

struct NullEncoder;

impl FrameEncoder for NullEncoder {
    fn encode(&self, _: &ServerFrame, _: Encoding) -> Bytes {
        Bytes::new()
    }
}

struct NullOutbox;

impl Outbox for NullOutbox {
    fn encoding(&self) -> Encoding {
        Encoding::Json
    }

    fn push(&self, _: &[Bytes], _: FrameClass) -> PushOutcome {
        PushOutcome::Taken
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        true
    }

    fn notify(&self, _: Notice) {}
}

/// A notification as the push service got it.
#[derive(Debug, Clone)]
pub(crate) struct Received {
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    body: Bytes,
}

/// Everything that a test needs.
pub(crate) struct Scene {
    pub(crate) store: Arc<dyn Store>,
    /// That of the notifier.
    pub(crate) clock: Arc<FixedClock>,
    pub(crate) actors: Actors,
    pub(crate) public_key: String,
    pub(crate) notifier: Arc<Notifier>,
    pub(crate) fcm: Arc<FakeFcm>,
    server: HttpsServer,
    received: Arc<Mutex<Vec<Received>>>,
    sends: AtomicU64,
    released: CancellationToken,
    push: Arc<WebPush>,
    to_fcm: Arc<Fcm>,
    running: JoinHandle<()>,
    stop: CancellationToken,
}

impl Drop for Scene {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Received {
    /// Decrypts the payload, as a browser does.
    pub(crate) fn payload(&self) -> Value {
        decrypt(&self.body)
    }

    /// Checks the signature of the sender, as a push service does, and returns the claims.
    pub(crate) fn claims(&self, public_key: &str) -> Value {
        let authorization = self.headers["authorization"].to_str().unwrap();
        let (token, key) = authorization.strip_prefix("vapid t=").unwrap().split_once(", k=").unwrap();
        assert_eq!(key, public_key);
        let (signed, signature) = token.rsplit_once('.').unwrap();
        let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, bytes(key));
        key.verify(signed.as_bytes(), &bytes(signature)).unwrap();
        let (header, claims) = signed.split_once('.').unwrap();
        assert_eq!(serde_json::from_slice::<Value>(&bytes(header)).unwrap()["alg"], "ES256");
        serde_json::from_slice(&bytes(claims)).unwrap()
    }
}

/// A server with a push service. That answers the first request for `/first/STATUS` or `/first/STATUS/RETRY_AFTER` as the path says,
/// with `_` for a space. It answers requests for `/held/…` only after [`Scene::release`].
pub(crate) async fn scene() -> Scene {
    scene_with(settings(), always()).await
}

/// With short delays.
pub(crate) fn settings() -> NotifierSettings {
    NotifierSettings {
        delay: Duration::from_millis(100),
        connected_delay: Duration::from_millis(150),
        retry: Duration::from_millis(20),
        attempts: 3,
        ..NotifierSettings::default()
    }
}

/// For [`scene_with`]: the database answers from the beginning.
pub(crate) fn always() -> CancellationToken {
    let answers = CancellationToken::new();
    answers.cancel();
    answers
}

/// The same, with other settings, and a database that doesn't say whom to notify until `answers`
/// is cancelled.
pub(crate) async fn scene_with(settings: NotifierSettings, answers: CancellationToken) -> Scene {
    let received = Arc::new(Mutex::new(Vec::<Received>::new()));
    let (log, released) = (Arc::clone(&received), CancellationToken::new());
    let held = released.clone();
    let fcm = Arc::new(FakeFcm::default());
    let fake = Arc::clone(&fcm);
    let server = HttpsServer::start(move |request| {
        if let Some(response) = fake.respond(&request, NOW / 1_000) {
            return Either::Left(std::future::ready(response));
        }
        let path = request.uri().path().to_owned();
        let (head, body) = request.into_parts();
        let is_first = {
            let mut log = log.lock().unwrap();
            log.push(Received { path: path.clone(), headers: head.headers, body });
            log.iter().filter(|received| received.path == path).count() == 1
        };
        let mut response = Response::builder().status(StatusCode::CREATED);
        if is_first && let Some(answer) = path.strip_prefix("/first/") {
            let mut parts = answer.split('/');
            response = response.status(parts.next().unwrap()).header("date", "Mon, 01 Jan 2024 12:00:00 GMT");
            if let Some(after) = parts.next() {
                response = response.header("retry-after", after.replace('_', " "));
            }
        }
        let held = if path.starts_with("/held/") { held.clone() } else { always() };
        Either::Right(async move {
            held.cancelled().await;
            response.body(Bytes::new()).unwrap()
        })
    })
    .await;
    let memory = MemoryStore::new();
    let asked = memory.shared(Arc::new(move || Box::pin(answers.clone().cancelled_owned())));
    let store: Arc<dyn Store> = Arc::new(memory);
    let environment = Environment {
        clock: Arc::new(FixedClock::default()),
        random: Arc::<Counting>::default(),
        store: Arc::clone(&store),
        encode: Arc::new(NullEncoder),
        peers: None,
        tracer: Tracer::off(),
        settings: Arc::default(),
    };
    let actors = Actors::start(environment).await.unwrap();
    let outbound = OutboundSettings {
        allowed: Arc::new(|address: IpAddr| address.is_loopback() && address != FORBIDDEN),
        ca_file: Some(server.ca_file.clone()),
        per_second: 10_000,
        ..OutboundSettings::default()
    };
    let key = VapidKey::from_pkcs8(&VapidKey::generate()).unwrap();
    let public_key = key.public();
    let client = GuardedClient::new(&outbound).unwrap();
    let (clock, stop) = (Arc::new(FixedClock::default()), CancellationToken::new());
    let urls = FcmUrls::new(&server.url(""), &server.url(TOKEN_PATH)).unwrap();
    let to_fcm = Fcm::new(
        &client,
        urls,
        store.clone(),
        clock.clone(),
        Box::new(|_, _| Box::pin(async { Ok(Some(private_key())) })),
    );
    let push = WebPush::new(client, key, Some(CONTACT.to_owned()));
    let notifier = Notifier::new(
        Arc::new(asked),
        &actors,
        clock.clone(),
        push.clone(),
        Some(to_fcm.clone()),
        settings,
        stop.clone(),
    );
    let (running, sends) = (tokio::spawn(Arc::clone(&notifier).run()), AtomicU64::new(0));
    Scene {
        store,
        clock,
        actors,
        public_key,
        notifier,
        fcm,
        server,
        received,
        sends,
        released,
        push,
        to_fcm,
        running,
        stop,
    }
}

pub(crate) fn user(number: u128) -> UserId {
    UserId::from_u128(number)
}

impl Scene {
    /// Lets the push service answer the requests that it holds, and all later ones.
    pub(crate) fn release(&self) {
        self.released.cancel();
    }

    /// Stops the notifier, as a server that shuts down does.
    pub(crate) async fn stop_notifier(&mut self) {
        self.stop.cancel();
        tokio::time::timeout(PATIENCE, &mut self.running).await.expect("the notifier stops").unwrap();
    }

    /// Starts another notifier, with a database that answers.
    pub(crate) fn start_notifier(&mut self) {
        self.stop = CancellationToken::new();
        let (store, clock, push) = (self.store.clone(), self.clock.clone(), self.push.clone());
        self.notifier = Notifier::new(
            store,
            &self.actors,
            clock,
            push,
            Some(self.to_fcm.clone()),
            settings(),
            self.stop.clone(),
        );
        self.running = tokio::spawn(Arc::clone(&self.notifier).run());
    }

    /// The origin of the push service.
    pub(crate) fn origin(&self) -> String {
        self.server.url("")
    }

    /// Creates a user without a browser.
    pub(crate) async fn create_account(&self, number: u128) -> UserId {
        let user = user(number);
        let account = UserRecord {
            user,
            name: format!("user{number}"),
            display_name: format!("User {number}"),
            full_name: None,
            email: None,
            colour: "#123456".to_owned(),
            password_hash: String::new(),
            kind: AccountKind::Member,
            protected: false,
            state: AccountState::Active,
            created_at: NOW,
            avatar: None,
        };
        self.store.create_user(&account).await.unwrap();
        user
    }

    /// Creates a user who is signed in on one device, with a browser that is subscribed at this path.
    pub(crate) async fn sign_up(&self, number: u128, path: &str) -> UserId {
        let (user, device) = (self.create_account(number).await, DeviceId::from_u128(number));
        let sign_in = SignIn {
            device,
            user,
            label: String::new(),
            created_at: NOW,
            last_used_at: NOW,
            expires_at: NOW + 1_000,
            tokens: TokenFamily { current: [1; 32], previous: None, rotated_at: NOW },
        };
        self.store.create_sign_in(&sign_in).await.unwrap();
        let subscription = PushSubscription {
            id: number.to_be_bytes(),
            user,
            device,
            endpoint: self.server.url(path),
            public_key: bytes(PUBLIC),
            secret: bytes(SECRET),
            created_at: NOW,
        };
        self.store.put_push_subscription(&subscription).await.unwrap();
        user
    }

    /// A socket of the user's, without an end.
    pub(crate) async fn connect(&self, user: UserId) -> Session {
        let (id, device) = (SessionId::from_u128(user.as_u128()), DeviceId::from_u128(user.as_u128()));
        let session = Session { id, user, device, outbox: Arc::new(NullOutbox) };
        self.actors.users.connect(session.clone()).await.unwrap();
        session
    }

    /// A public room of the first of these users, joined by the others.
    pub(crate) async fn create_room(&self, members: &[UserId]) -> RoomId {
        let room = RoomId::from_u128(0xc1);
        self.create(room, members[0], None, Visibility::Public).await;
        self.join(room, &members[1..]).await;
        room
    }

    pub(crate) async fn join(&self, room: RoomId, users: &[UserId]) {
        for user in users {
            self.actors.rooms.command(room, *user, RoomCommand::Join { invite: None }).await.unwrap();
        }
    }

    /// A group conversation of the first of these users with the others.
    pub(crate) async fn create_group(&self, people: &[UserId]) -> RoomId {
        let room = group_room(&people.iter().copied().collect(), 0);
        self.create(room, people[0], None, Visibility::Private).await;
        for user in &people[1..] {
            self.actors.rooms.command(room, people[0], RoomCommand::Invite(*user)).await.unwrap();
        }
        self.join(room, &people[1..]).await;
        room
    }

    /// A room of a backend, with this owner.
    pub(crate) async fn create_backend_room(&self, owner: UserId) -> RoomId {
        let room = BackendId(1).first_room();
        self.create(room, owner, None, Visibility::Private).await;
        room
    }

    /// The direct room of two users.
    pub(crate) async fn create_direct(&self, one: UserId, other: UserId) -> RoomId {
        let room = direct_room(one, other);
        self.create(room, one, Some(other), Visibility::Direct).await;
        room
    }

    pub(crate) async fn create(
        &self,
        room: RoomId,
        by: UserId,
        peer: Option<UserId>,
        visibility: Visibility,
    ) {
        let name = if peer.is_none() { "Club".to_owned() } else { String::new() };
        let (durability, history) = (Durability::Durable, HistoryAccess::All);
        let new = NewRoom { room, by, peer, name, topic: String::new(), visibility, durability, history };
        self.actors.rooms.create(new).await.unwrap();
    }

    /// Sends a message that mentions these users.
    pub(crate) async fn send(&self, room: RoomId, from: UserId, text: &str, mentioned: &[UserId]) -> Seq {
        let mut body = json!({ "text": text });
        if !mentioned.is_empty() {
            body["mentions"] = json!({ "users": mentioned });
        }
        self.post(room, from, &body).await
    }

    /// Posts a message, or a reply if the body has the field `to`.
    pub(crate) async fn post(&self, room: RoomId, from: UserId, body: &Value) -> Seq {
        let target = body["to"].as_u64();
        let kind = if target.is_some() { Kind::Reply } else { Kind::Message };
        self.post_entry(room, from, (kind, target), body).await
    }

    /// Posts an entry of any kind.
    pub(crate) async fn post_entry(
        &self,
        room: RoomId,
        from: UserId,
        (kind, target): (Kind, Option<Seq>),
        body: &Value,
    ) -> Seq {
        let writer = WriterId::from_u128(self.sends.fetch_add(1, Relaxed).into());
        let body = Body::new(body).unwrap();
        let entry = NewEntry {
            user: from,
            writer,
            n: 1,
            kind,
            target,
            body,
            trace: TraceContext::default(),
            seen: Default::default(),
        };
        self.actors.rooms.post(room, entry).await.unwrap().0
    }

    /// Waits until a user's subscriptions have ended.
    pub(crate) async fn has_no_subscription(&self, user: UserId) {
        let ended = async {
            while !self.store.push_subscriptions(user).await.unwrap().is_empty() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(PATIENCE, ended).await.expect("the subscription ends");
    }

    /// What the push service has got so far.
    pub(crate) fn requests(&self) -> Vec<Received> {
        self.received.lock().unwrap().clone()
    }

    /// Waits until no notification is being prepared or sent any more, and returns all that the push service has got.
    pub(crate) async fn all_received(&self) -> Vec<Received> {
        until("the end of all notifications", || self.notifier.under_way() == 0).await;
        self.requests()
    }

    /// Waits until the push service has got so many notifications at this path, and returns all that it has got.
    pub(crate) async fn received(&self, path: &str, count: usize) -> Vec<Received> {
        let is_there = || self.requests().iter().filter(|received| received.path == path).count() >= count;
        until(&format!("{count} notifications at {path}"), is_there).await;
        self.requests()
    }
}

pub(crate) async fn until(what: &str, holds: impl Fn() -> bool) {
    let wait = async {
        while !holds() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(PATIENCE, wait).await.expect(what);
}
