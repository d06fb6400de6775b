//! The server with everything around it, and requests to it.

use std::{
    collections::BTreeMap,
    path::Path,
    sync::atomic::{AtomicU16, Ordering},
};

use client::{Rest, rest::Answer};
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::{
    coverage::Coverage,
    cql::EmptyKeyspaces,
    model::Model,
    operator::Backup,
    parameter,
    receivers::Receivers,
    storage::{Engine, Storage},
    support::{POLL, Server, free_port, keys::TestDevice, sign_in::TestProvider, uploads, within},
    violations::Violations,
};

/// The caller of requests without a token.
pub(crate) const ANONYMOUS: &str = "anonymous";
/// Only the members of the workshop can read this.
pub(crate) const WORKSHOP_RULES: &str = "Wear goggles";
/// The number of random characters at the end of a [marker](Installation::marker).
pub(crate) const MARKER_SUFFIX: usize = 12;

const RATES: [&str; 5] =
    ["USER_SENDS", "FRAMES", "REQUESTS_PER_ADDRESS", "REQUESTS_PER_USER", "SIGN_INS_PER_ADDRESS"];

pub(crate) struct Installation {
    pub(crate) server: Server,
    pub(crate) storage: Storage,
    pub(crate) keyspaces: EmptyKeyspaces,
    pub(crate) provider: TestProvider,
    pub(crate) receivers: Receivers,
    pub(crate) random: Random,
    pub(crate) model: Model,
    pub(crate) backup: Option<Backup>,
    pub(crate) rooms: Rooms,
    /// The credentials of all callers, by name. Like the next three fields, they belong to clients, so no restore resets them.
    pub(crate) sessions: BTreeMap<String, Rest>,
    pub(crate) devices: BTreeMap<&'static str, TestDevice>,
    pub(crate) feed_cursor: Option<String>,
    pub(crate) socket_position: Option<protocol::client::Resume>,
    /// The key of the backend `shop`.
    pub(crate) api_key: String,
    pub(crate) coverage: Coverage,
    pub(crate) violations: Violations,
}

/// The ids of the rooms that are never deleted.
#[derive(Clone, Default)]
pub(crate) struct Rooms {
    /// A public room of `ann` with all features.
    pub(crate) square: String,
    /// A room of the backend.
    pub(crate) order: String,
    /// An encrypted room of `ken`.
    pub(crate) vault: String,
    /// Users write here after each step.
    pub(crate) lobby: String,
    /// The backend's user writes here after each step.
    pub(crate) desk: String,
    /// A private room of `ann`, in which [probes](crate::probes) write. Its first message is [`WORKSHOP_RULES`].
    pub(crate) workshop: String,
}

/// A request such as `PUT /v1/me/status`, with the name of its caller.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) by: String,
    pub(crate) request: String,
    pub(crate) body: Value,
}

impl Call {
    pub(crate) fn new(by: &str, request: &str) -> Self {
        Self { by: by.to_owned(), request: request.to_owned(), body: Value::Null }
    }

    pub(crate) fn with(self, body: Value) -> Self {
        Self { body, ..self }
    }
}

#[track_caller]
pub(crate) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Sends a request, and repeats it while the server is unavailable.
pub(crate) async fn call_as(by: &Rest, request: &str, body: &Value) -> Answer {
    let (method, path) = request.split_once(' ').unwrap();
    let attempts = async {
        loop {
            let body = (!body.is_null()).then(|| body.clone());
            let answer = by.call(method.parse().unwrap(), path, body).await.unwrap();
            if answer.status != 503 && (answer.status != 429 || method != "GET") {
                return answer;
            }
            tokio::time::sleep(POLL).await;
        }
    };
    within(request, attempts).await
}

impl Installation {
    pub(crate) async fn start(
        seed: u64,
        engine: Engine,
        keyspaces: usize,
        settings: &[(&str, &str)],
    ) -> Self {
        let (provider, receivers) = (TestProvider::start(), Receivers::start().await);
        // Mail needs the public URL before the start.
        let address = format!("127.0.0.1:{}", free_port());
        let url = format!("http://{address}");
        let own = [
            ("LISTEN__ADDRESS", address.as_str()),
            ("LISTEN__PUBLIC_URL", &url),
            ("LISTEN__STOP_DELAY_S", "0"),
            ("LISTEN__TRUSTED_PROXIES", "127.0.0.1"),
            ("AUTH__ACCESS_TOKEN_MINUTES", "60"),
            ("AUTH__REGISTRATION", "open"),
            ("ROOMS__OFFLINE_AFTER_MS", "100"),
            ("STORE__SYNCHRONOUS", "normal"),
        ];
        let mut server =
            Server::prepare(&[&own[..], settings, &provider.variables(), &receivers.variables()].concat());
        for rate in RATES {
            server.set_variable(&format!("ROOKERY__LIMITS__{rate}_PER_SECOND"), "100000");
            server.set_variable(&format!("ROOKERY__LIMITS__{rate}_BURST"), "100000");
        }
        if let Some(program) = parameter("ROOKERY_BIN") {
            server.set_program(Path::new(&program));
        }
        let keyspaces = EmptyKeyspaces::prepare(&server, keyspaces);
        let mut site = Self {
            storage: Storage::create(&server, &keyspaces, engine).await,
            keyspaces,
            server,
            provider,
            receivers,
            random: Random(seed),
            model: Model::default(),
            backup: None,
            rooms: Rooms::default(),
            sessions: BTreeMap::new(),
            devices: BTreeMap::new(),
            feed_cursor: None,
            socket_position: None,
            api_key: String::new(),
            coverage: Coverage::default(),
            violations: Violations::default(),
        };
        site.run();
        site.provider.register(&site.server).await;
        site.sessions.insert(ANONYMOUS.to_owned(), site.server.rest());
        site
    }

    /// A unique word that begins with `label`.
    pub(crate) fn marker(&mut self, label: &str) -> String {
        format!("{label}{:016x}", self.random.draw())
    }

    pub(crate) async fn call(&self, Call { by, request, body }: &Call) -> Answer {
        call_as(&self.sessions[by], request, body).await
    }

    /// Sends an anonymous request. The tests try many passwords that are no longer valid, and failed sign-ins and password resets
    /// are limited for each network. A rate limit or a failure of the server must not pass for a refusal.
    pub(crate) async fn post_from_new_network(&self, path: &str, body: &Value) -> Answer {
        static NETWORKS: AtomicU16 = AtomicU16::new(0);
        let [high, low] = NETWORKS.fetch_add(1, Ordering::Relaxed).to_be_bytes();
        let (client, body) = (format!("127.{high}.{low}.2"), body.to_string());
        let headers = [("content-type", "application/json"), ("x-forwarded-for", &client)];
        let answer =
            uploads::ask_until_available(&self.server, ("POST", path), &headers, body.as_bytes()).await;
        assert!(answer.status != 429 && answer.status < 500, "POST {path}: {answer:?}");
        Answer { status: answer.status, body: serde_json::from_slice(&answer.body).unwrap_or_default() }
    }

    /// Sends a request whose failure is a violation.
    pub(crate) async fn check_call(&self, call: &Call) -> Option<Value> {
        let Answer { status, body } = self.call(call).await;
        if status >= 300 {
            self.violations.add(format!("{} by {} gets {status}: {}", call.request, call.by, body["detail"]));
        }
        (status < 300).then_some(body)
    }

    /// Sends a request without which the test can't go on.
    pub(crate) async fn send(&self, by: &str, request: &str, body: Value) -> Value {
        self.check_call(&Call::new(by, request).with(body)).await.expect(request)
    }

    /// The same without a body.
    pub(crate) async fn ask(&self, by: &str, request: &str) -> Value {
        self.send(by, request, Value::Null).await
    }

    pub(crate) async fn create_room(&self, owner: &str, name: &str, members: &[&str]) -> String {
        let room = self.send(owner, "POST /v1/rooms", json!({ "name": name, "visibility": "public" })).await;
        let room = text(&room["id"]);
        for member in members {
            self.ask(member, &format!("POST /v1/rooms/{room}/join")).await;
        }
        room
    }

    pub(crate) async fn append(
        &self,
        by: &str,
        room: &str,
        kind: &str,
        target: Option<u64>,
        body: Value,
    ) -> u64 {
        let entry = json!({ "kind": kind, "target": target, "body": body });
        self.send(by, &format!("POST /v1/rooms/{room}/entries"), entry).await["seq"].as_u64().unwrap()
    }

    pub(crate) async fn say(&self, by: &str, room: &str, text: &str) -> u64 {
        self.append(by, room, "message", None, json!({ "text": text })).await
    }
}
