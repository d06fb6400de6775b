//! The REST API without sockets: the router over an in-memory store and the real actors.

use std::sync::{Arc, LazyLock, Mutex};

use actors::{
    Actors, Environment, Notice, Outbox, Peers, SecureRandom, Session,
    session::{FrameClass, PushOutcome},
};
use axum::Router;
use files::{FileStorage, ProcessingOptions, ScannerAddress, StorageOptions};
use identity::oidc::Provider;
use operations::{
    OperationParts, Operations, Policy,
    credentials::{AuthSettings, CredentialService, passwords::PasswordSettings},
    file_service::{FileAccess, FileParts, FileService, FileSettings},
    mail::{Mail, Mailer},
};
use protocol::{DeviceId, Encoding, RoomId, Seq, ServerFrame, SessionId, UserId, WriterId, server::Changed};
use rookery_gateway::{Frames, limits::Rate};
use rookery_gateway_rest::{
    Advice, Health, MessageSearch, RestParts, RestSettings, route_list, router, routes::Route,
};
use rookery_test_fakes::{FakeClock, FakeRandom};
use search::{EmbeddedIndex, Finder, Indexer, IndexerHandle, MessageIndex};
use serde_json::{Value, json};
use store::{Store, drivers::memory::MemoryStore};
use tokio::sync::mpsc;
use tokio_tungstenite::tungstenite::protocol::frame::FrameSocket;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

pub use super::requests::*;
use super::{empty_index::EmptyIndex, other_servers::integrations};

pub static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(route_list);

pub const PASSWORD: &str = "correct horse battery";
pub const ORIGIN: &str = "http://chat.test";
/// A PNG file with two red and two green pixels.
pub const PICTURE: &[u8] = b"\x89PNG\x0d\x0a\x1a\x0a\x00\x00\x00\x0dIHDR\x00\x00\x00\x02\x00\x00\x00\x02\x08\x02\x00\x00\x00\xfd\xd4\x9as\x00\x00\x00\x11IDATx\x9cc\xf8\xcf\xc0\x00D`\xe2?\x03\x00\x1d\xf0\x03\xfd\xa03\x09\x89\x00\x00\x00\x00IEND\xaeB`\x82";

/// The outbox of a socket that only records what the actors tell its session, and `changed` frames.
#[derive(Default)]
pub struct RecordingOutbox(Mutex<Vec<Notice>>, Mutex<Vec<Changed>>);

impl RecordingOutbox {
    pub fn notices(&self) -> Vec<Notice> {
        self.0.lock().unwrap().clone()
    }

    pub fn changes(&self) -> Vec<Changed> {
        self.1.lock().unwrap().clone()
    }
}

impl Outbox for RecordingOutbox {
    fn encoding(&self) -> Encoding {
        Encoding::Json
    }

    fn push(&self, frames: &[bytes::Bytes], _: FrameClass) -> PushOutcome {
        for bytes in frames {
            let payload = FrameSocket::new(&bytes[..]).read(None).unwrap().unwrap().into_payload();
            if let ServerFrame::Changed(changed) = Encoding::Json.decode_server(&payload).unwrap() {
                self.1.lock().unwrap().push(changed);
            }
        }
        PushOutcome::Taken
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        true
    }

    fn notify(&self, notice: Notice) {
        self.0.lock().unwrap().push(notice);
    }
}

/// The router and everything behind it.
pub struct RestServer {
    pub router: Router,
    pub clock: Arc<FakeClock>,
    pub random: Arc<FakeRandom>,
    pub store: Arc<dyn Store>,
    pub auth: Arc<CredentialService>,
    /// Jobs are carried out only if a test runs them.
    pub operations: Arc<Operations>,
    pub actors: Actors,
    pub health: Health,
    /// What `GET /v1/gateway` answers.
    pub advice: Arc<Mutex<Option<Advice>>>,
    pub mailer: Mailer,
    pub indexer: IndexerHandle,
    /// Outgoing webhooks deliver only if a test runs them.
    pub integrations: integrations::Integrations,
    /// Mails that wait to be sent.
    mails: tokio::sync::Mutex<mpsc::Receiver<Mail>>,
    tasks: TaskTracker,
    pub files: Arc<FileService>,
    pub storage: FileStorage,
    _folder: tempfile::TempDir,
}

/// A user who is signed in.
#[derive(Clone, Debug)]
pub struct SignedInUser {
    pub id: UserId,
    pub name: String,
    pub device: DeviceId,
    pub token: String,
    pub refresh: String,
}

/// Cheap passwords and rates that no test runs into by accident.
pub fn lenient() -> (AuthSettings, RestSettings) {
    let passwords = PasswordSettings { memory_kib: 8, passes: 1, ..PasswordSettings::default() };
    let auth = AuthSettings { passwords, ..AuthSettings::default() };
    let many = Rate { per_second: 100_000, burst: 100_000 };
    let rest = RestSettings {
        public_url: ORIGIN.into(),
        secure_cookies: true,
        push_key: Some("a public key".into()),
        has_fcm: true,
        per_address: many,
        per_stranger: many,
        per_user: many,
        per_hook: many,
        ..RestSettings::default()
    };
    (auth, rest)
}

pub async fn server() -> RestServer {
    let (auth, rest) = lenient();
    server_with(auth, rest).await
}

pub async fn server_with(auth: AuthSettings, settings: RestSettings) -> RestServer {
    server_on(Arc::new(MemoryStore::new()), auth, settings).await
}

/// A server with search in messages, which indexes them within two seconds.
pub async fn server_with_search(folder: &std::path::Path) -> RestServer {
    server_with_index(Arc::new(EmbeddedIndex::open(folder, 0).unwrap())).await
}

pub async fn server_with_index(index: Arc<dyn MessageIndex>) -> RestServer {
    let (auth, rest) = lenient();
    start(Arc::new(MemoryStore::new()), auth, rest, Surroundings { index, ..Surroundings::default() }).await
}

pub async fn server_on(store: Arc<dyn Store>, auth: AuthSettings, settings: RestSettings) -> RestServer {
    start(store, auth, settings, Surroundings::default()).await
}

pub async fn server_with_policy(store: Arc<dyn Store>, policy: Policy) -> RestServer {
    let (auth, rest) = lenient();
    start(store, auth, rest, Surroundings { policy, ..Surroundings::default() }).await
}

/// A server in a cluster, whose other members are as `peers` says and use this store.
pub async fn server_sharing(store: Arc<dyn Store>, peers: Arc<dyn Peers>) -> RestServer {
    let (auth, rest) = lenient();
    let surroundings = Surroundings { peers: Some(peers), ..Surroundings::default() };
    start(store, auth, rest, surroundings).await
}

/// A server whose virus scanner is at this address.
pub async fn server_with_scanner(address: String) -> RestServer {
    let (auth, rest) = lenient();
    let surroundings =
        Surroundings { scanner: Some(ScannerAddress::Tcp(address)), ..Surroundings::default() };
    start(Arc::new(MemoryStore::new()), auth, rest, surroundings).await
}

/// A server with these limits for files.
pub async fn server_with_files(files: FileSettings) -> RestServer {
    let (auth, rest) = lenient();
    start(Arc::new(MemoryStore::new()), auth, rest, Surroundings { files, ..Surroundings::default() }).await
}

/// The public URL of [`server_with_providers`], at which passkeys work.
pub const SECURE_ORIGIN: &str = "https://chat.test";

pub async fn server_with_providers(
    store: Arc<dyn Store>,
    providers: Vec<Provider>,
    policy: Policy,
) -> RestServer {
    let (auth, rest) = lenient();
    let rest = RestSettings { public_url: SECURE_ORIGIN.into(), ..rest };
    start(store, auth, rest, Surroundings { providers, policy, ..Surroundings::default() }).await
}

pub async fn server_with_previews() -> RestServer {
    let (auth, rest) = lenient();
    start(
        Arc::new(MemoryStore::new()),
        auth,
        rest,
        Surroundings { fetches_previews: true, ..Surroundings::default() },
    )
    .await
}

pub async fn server_without_mail() -> RestServer {
    let (auth, rest) = lenient();
    let surroundings = Surroundings { sends_mail: false, ..Surroundings::default() };
    start(Arc::new(MemoryStore::new()), auth, rest, surroundings).await
}

/// A server on another store, which goes on with the clock and the random numbers of an earlier one.
pub async fn server_after(earlier: &RestServer, store: Arc<dyn Store>) -> RestServer {
    let (auth, rest) = lenient();
    let (clock, random) = (earlier.clock.clone(), earlier.random.clone());
    start(store, auth, rest, Surroundings { clock, random, ..Surroundings::default() }).await
}

/// What a server works with besides its store.
struct Surroundings {
    clock: Arc<FakeClock>,
    random: Arc<FakeRandom>,
    policy: Policy,
    providers: Vec<Provider>,
    sends_mail: bool,
    index: Arc<dyn MessageIndex>,
    peers: Option<Arc<dyn Peers>>,
    scanner: Option<ScannerAddress>,
    files: FileSettings,
    /// Off by default, because the links of most tests lead to other hosts.
    fetches_previews: bool,
}

impl Default for Surroundings {
    fn default() -> Self {
        let files =
            FileSettings { file_bytes: 3_000_000, user_bytes: Some(5_000_000), ..FileSettings::default() };
        Self {
            policy: Policy { digest_interval: 24 * 60 * 60_000, ..Policy::default() },
            providers: Vec::new(),
            clock: Arc::default(),
            random: Arc::default(),
            sends_mail: true,
            index: Arc::new(EmptyIndex),
            peers: None,
            scanner: None,
            files,
            fetches_previews: false,
        }
    }
}

async fn start(
    store: Arc<dyn Store>,
    auth: AuthSettings,
    settings: RestSettings,
    surroundings: Surroundings,
) -> RestServer {
    let Surroundings {
        clock,
        random,
        policy,
        providers,
        sends_mail,
        index,
        peers,
        scanner,
        files,
        fetches_previews,
    } = surroundings;
    let (mailer, mails) = Mailer::new();
    let (mails, tasks) = (tokio::sync::Mutex::new(mails), TaskTracker::new());
    let environment = Environment {
        clock: Arc::clone(&clock) as _,
        random: Arc::clone(&random) as _,
        store: Arc::clone(&store),
        encode: Arc::new(Frames),
        peers,
        tracer: telemetry::Tracer::off(),
        settings: Arc::default(),
    };
    let actors = Actors::start(environment).await.unwrap();
    let auth = AuthSettings { by_email: sends_mail, ..auth };
    let auth =
        CredentialService::start(Arc::clone(&store), Arc::clone(&clock) as _, Arc::clone(&random) as _, auth);
    let auth = Arc::new(auth.await.unwrap());
    let (indexer, handle) = Indexer::new(Arc::clone(&store), Arc::clone(&index), Arc::new(|_| true));
    tokio::spawn(indexer.run(actors.rooms.changed_rooms(), CancellationToken::new()));
    let search =
        Some(MessageSearch { finder: Finder::new(Arc::clone(&store), index), indexer: handle.clone() });
    let health = Health::default();
    let advice = Arc::new(Mutex::new(None::<Advice>));
    let advised = Arc::clone(&advice);
    let folder = tempfile::tempdir().unwrap();
    let storage = StorageOptions::Folder(folder.path().join("files"));
    let storage = FileStorage::open(storage, ProcessingOptions { scanner, ..ProcessingOptions::default() })
        .await
        .unwrap();
    let files = FileService::new(FileParts {
        store: Arc::clone(&store),
        storage: storage.clone(),
        rooms: actors.rooms.clone(),
        clock: Arc::clone(&clock) as _,
        random: Arc::clone(&random) as _,
        tasks: tasks.clone(),
        key: [7; 32],
        settings: files,
    });
    let access = FileAccess::pending();
    access.open(Arc::clone(&files));
    let integrations = integrations(&store, &actors.rooms, &clock, &random, fetches_previews);
    let operations = Operations::new(OperationParts {
        store: Arc::clone(&store),
        rooms: actors.rooms.clone(),
        users: actors.users.clone(),
        credentials: Arc::clone(&auth),
        mailer: sends_mail.then(|| mailer.clone()),
        providers: providers.into(),
        indexer: Some(handle.clone()),
        clock: Arc::clone(&clock) as _,
        random: Arc::clone(&random) as _,
        tasks: tasks.clone(),
        policy: Policy { public_url: settings.public_url.clone(), ..policy },
    });
    let router = router(RestParts {
        web_assets: &[rookery_gateway_rest::Asset {
            path: "/index.html",
            kind: "text/html; charset=utf-8",
            bytes: b"<!doctype html>",
        }],
        operations: Arc::clone(&operations),
        files: access,
        search,
        integrations: integrations.clone(),
        health: health.clone(),
        advise: Arc::new(move || advised.lock().unwrap().clone()),
        sockets: Arc::new(Vec::new),
        tracer: telemetry::Tracer::off(),
        read_counters: Arc::default(),
        settings,
    });
    RestServer {
        router,
        indexer: handle,
        integrations,
        clock,
        random,
        store,
        auth,
        operations,
        actors,
        health,
        advice,
        mailer,
        mails,
        tasks,
        files,
        storage,
        _folder: folder,
    }
}

impl RestServer {
    pub fn run_jobs(&self) {
        tokio::spawn(Arc::clone(&self.operations).run_jobs());
    }

    pub async fn sign_up(&self, name: &str) -> SignedInUser {
        let body = json!({ "name": name, "password": PASSWORD, "client": "test" });
        signed_in(&self.post("/v1/accounts").json(body).send().await.expect(201))
    }

    pub async fn sign_in(&self, name: &str) -> SignedInUser {
        let body = json!({ "name": name, "password": PASSWORD, "client": "test" });
        signed_in(&self.post("/v1/sessions").json(body).send().await.expect(200))
    }

    pub async fn me(&self, person: &SignedInUser) -> Value {
        self.get("/v1/me").by(person).send().await.expect(200).json()
    }

    pub async fn refresh(&self, token: &str) -> TestResponse {
        self.post("/v1/sessions/refresh").json(json!({ "refresh_token": token })).send().await
    }

    /// A socket of this sign-in.
    pub async fn connect(&self, person: &SignedInUser) -> Arc<RecordingOutbox> {
        let socket = Arc::new(RecordingOutbox::default());
        let session = Session {
            id: SessionId::from_u128(self.random.bits()),
            user: person.id,
            device: person.device,
            outbox: Arc::clone(&socket) as _,
        };
        self.actors.users.connect(session).await.unwrap();
        socket
    }

    /// Waits until all requests and the work behind them are done.
    pub async fn idle(&self) {
        self.tasks.close();
        self.tasks.wait().await;
    }

    /// The mails that wait to be sent, once the server is idle.
    pub async fn mails(&self) -> Vec<Mail> {
        self.idle().await;
        let mut mails = self.mails.lock().await;
        std::iter::from_fn(|| mails.try_recv().ok()).collect()
    }

    pub async fn actions(&self) -> Vec<String> {
        let records = self.store.audit(None, 1_000).await.unwrap().items;
        records.into_iter().rev().map(|record| record.action).collect()
    }

    pub async fn create_room(&self, owner: &SignedInUser, wish: Value) -> RoomId {
        let room = self.post("/v1/rooms").by(owner).json(wish).send().await.expect(201);
        room.json()["id"].as_str().unwrap().parse().unwrap()
    }

    pub async fn send_message(&self, person: &SignedInUser, room: RoomId, text: &str) -> Seq {
        let body = json!({ "kind": "message", "body": { "text": text } });
        let reply = self.post(&format!("/v1/rooms/{room}/entries")).by(person).json(body).send().await;
        reply.expect(201).json()["seq"].as_u64().unwrap()
    }

    /// Uploads a file, and returns its descriptor.
    pub async fn upload(&self, person: &SignedInUser, room: RoomId, name: &str, bytes: &[u8]) -> Value {
        let begun = self.begin_upload(person, room, name, bytes.len()).await.expect(201);
        let path = begun.headers["location"].to_str().unwrap().to_owned();
        self.append(person, &path, 0, bytes).await.expect(204);
        let upload = self.get(&path).by(person).send().await.expect(200).json();
        assert_eq!(upload["state"], "ready", "{upload}");
        upload["file"].clone()
    }

    pub async fn begin_upload(
        &self,
        person: &SignedInUser,
        room: RoomId,
        name: &str,
        length: usize,
    ) -> TestResponse {
        let name = data_encoding::BASE64.encode(name.as_bytes());
        let ask = self.post(&format!("/v1/rooms/{room}/uploads")).by(person);
        let ask = ask.header("tus-resumable", "1.0.0").header("upload-length", &length.to_string());
        ask.header("upload-metadata", &format!("filename {name},filetype dGV4dA==")).send().await
    }

    pub async fn append(
        &self,
        person: &SignedInUser,
        path: &str,
        offset: usize,
        bytes: &[u8],
    ) -> TestResponse {
        let ask = self.patch(path).by(person).header("tus-resumable", "1.0.0");
        let ask = ask.header("content-type", "application/offset+octet-stream");
        ask.header("upload-offset", &offset.to_string()).raw(bytes.to_vec()).send().await
    }

    /// Sends a message with files, and returns its sequence number.
    pub async fn send_files(&self, person: &SignedInUser, room: RoomId, files: &[&Value]) -> Seq {
        let body = json!({ "kind": "message", "body": { "text": "", "files": files } });
        let sent = self.post(&format!("/v1/rooms/{room}/entries")).by(person).json(body).send().await;
        sent.expect(201).json()["seq"].as_u64().unwrap()
    }

    /// The links to files that somebody gets.
    pub async fn links(&self, person: &SignedInUser, room: RoomId, files: &[(Seq, &Value)]) -> Vec<Value> {
        let files: Vec<_> =
            files.iter().map(|(seq, file)| json!({ "seq": seq, "file": file["id"] })).collect();
        let ask = self.post(&format!("/v1/rooms/{room}/links")).by(person).json(json!({ "files": files }));
        ask.send().await.expect(200).json()["links"].as_array().unwrap().clone()
    }

    pub async fn join(&self, person: &SignedInUser, room: RoomId) {
        self.post(&format!("/v1/rooms/{room}/join")).by(person).send().await.expect(200);
    }
}

/// The user of a response that signs somebody in.
pub fn signed_in(session: &TestResponse) -> SignedInUser {
    let session = session.json();
    SignedInUser {
        id: session["user"]["id"].as_str().unwrap().parse().unwrap(),
        name: session["user"]["name"].as_str().unwrap().to_owned(),
        device: session["device"].as_str().unwrap().parse().unwrap(),
        token: session["access_token"].as_str().unwrap().to_owned(),
        refresh: session["refresh_token"].as_str().unwrap_or_default().to_owned(),
    }
}
