//! Programs that take part: bots, backends, senders of webhooks, and a receiver that fails.

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    sync::{Arc, Mutex},
    time::SystemTime,
};

use client::{Rest, rest::HttpMethod};
use data_encoding::BASE64URL_NOPAD;
use protocol::{RoomId, Seq};
use ring::hmac;
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    task::JoinHandle,
};

use super::{CANARY, POLL, Server, free_port, until, within};

/// Lets a server call receivers on loopback.
pub(crate) const ALLOW_LOOPBACK: (&str, &str) = ("WEBHOOKS__ALLOWED_NETWORKS", "127.0.0.1/32");

/// What a receiver answers.
pub(crate) const NO_CONTENT: &[u8] = b"HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n";

/// Posts a request that has to create something, and returns that.
pub(crate) async fn create(person: &Rest, path: &str, body: Value) -> Value {
    let answer = person.call(HttpMethod::POST, path, Some(body)).await.unwrap();
    assert_eq!(answer.status, 201, "{path}: {}", answer.body);
    answer.body
}

/// Creates a bot with a token to read. Returns the token, and the path that withdraws it.
pub(crate) async fn create_bot(owner: &Rest, name: &str) -> (String, String) {
    let bot = create(owner, "/v1/bots", json!({ "name": name })).await;
    let tokens = format!("/v1/bots/{}/tokens", bot["id"].as_str().unwrap());
    let token = create(owner, &tokens, json!({ "scopes": ["read"] })).await;
    (token["token"].as_str().unwrap().to_owned(), format!("{tokens}/{}", token["id"].as_str().unwrap()))
}

/// Creates an incoming webhook, and returns its address.
pub(crate) async fn create_hook(admin: &Rest, room: RoomId) -> String {
    let hook = create(admin, &format!("/v1/rooms/{room}/hooks"), json!({ "name": "Alerts" })).await;
    hook["url"].as_str().unwrap().to_owned()
}

/// Sends a message, if need be again after its room has moved.
pub(crate) async fn say(person: &Rest, room: RoomId, random: &mut Random) -> Seq {
    let entry = json!({ "kind": "message", "body": { "text": CANARY }, "writer": random.writer(), "n": 1 });
    within("an acknowledgement", async {
        loop {
            let answer = person
                .call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(entry.clone()))
                .await;
            match answer.ok().and_then(|answer| answer.body["seq"].as_u64()) {
                Some(seq) => return seq,
                None => tokio::time::sleep(POLL).await,
            }
        }
    })
    .await
}

/// The receiver of an outgoing webhook, which can die between reading an event and answering it.
pub(crate) struct Receiver {
    port: u16,
    /// The id and the sequence number of each request, in their order.
    events: Arc<Mutex<Vec<(String, Seq)>>>,
    serving: JoinHandle<()>,
}

impl Receiver {
    /// Starts a receiver for the messages of a room.
    pub(crate) async fn of(admin: &Rest, room: RoomId) -> Self {
        let mut receiver =
            Self { port: free_port(), events: Arc::default(), serving: tokio::spawn(async {}) };
        receiver.restart(usize::MAX).await;
        let url = format!("http://127.0.0.1:{}/", receiver.port);
        create(admin, &format!("/v1/rooms/{room}/outgoing-hooks"), json!({ "url": url })).await;
        receiver
    }

    /// Kills it, and starts one that answers so many requests and dies with the next.
    pub(crate) async fn restart(&mut self, mut answers: usize) {
        self.serving.abort();
        until("the end of the receiver", || self.serving.is_finished()).await;
        let (listener, events) =
            (TcpListener::bind((Ipv4Addr::LOCALHOST, self.port)).await.unwrap(), Arc::clone(&self.events));
        self.serving = tokio::spawn(async move {
            loop {
                let mut stream = BufReader::new(listener.accept().await.unwrap().0);
                // The server may be killed in the middle of a request.
                let Some(event) = read_event(&mut stream).await else { continue };
                events.lock().unwrap().push(event);
                let Some(left) = answers.checked_sub(1) else { return };
                answers = left;
                let _ = stream.write_all(NO_CONTENT).await;
            }
        });
    }

    /// Waits until it has died.
    pub(crate) async fn died(&self) {
        until("the last request of the receiver", || self.serving.is_finished()).await;
    }

    /// Waits for the last of these messages. Asserts that each came before the next, and always with the same id. Returns how many
    /// requests were repeats.
    pub(crate) async fn assert_got(&self, sent: &[Seq]) -> usize {
        until("the last event", || {
            self.events.lock().unwrap().iter().any(|(_, seq)| Some(seq) == sent.last())
        })
        .await;
        let (events, mut ids, mut first_times) = (self.events.lock().unwrap(), BTreeMap::new(), Vec::new());
        for (id, seq) in events.iter() {
            if ids.insert(id, seq).is_none() {
                first_times.push(*seq);
            }
        }
        assert_eq!(first_times, sent);
        events.len() - sent.len()
    }
}

async fn read_event(stream: &mut BufReader<TcpStream>) -> Option<(String, Seq)> {
    let request = ReceivedRequest::read(stream).await?;
    let event: Value = serde_json::from_str(&request.body).unwrap();
    Some((request.header("webhook-id").to_owned(), event["data"]["entry"]["seq"].as_u64().unwrap()))
}

/// An HTTP request of a server to a receiver.
pub(crate) struct ReceivedRequest {
    head: String,
    pub(crate) body: String,
}

impl ReceivedRequest {
    /// `None` if the connection breaks.
    pub(crate) async fn read(stream: &mut BufReader<TcpStream>) -> Option<Self> {
        let mut request = Self { head: String::new(), body: String::new() };
        while !request.head.ends_with("\r\n\r\n") {
            stream.read_line(&mut request.head).await.ok().filter(|bytes| *bytes > 0)?;
        }
        let mut body = vec![0; request.header("content-length").parse().unwrap()];
        stream.read_exact(&mut body).await.ok()?;
        request.body = String::from_utf8(body).unwrap();
        Some(request)
    }

    pub(crate) fn header(&self, name: &str) -> &str {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap()
    }
}

/// Sends a request such as `PUT /v1/backend/…` with an API key or an access token. Without an answer, the status is 0.
pub(crate) async fn ask_with(server: &Server, token: &str, request: &str, body: &Value) -> (u16, Value) {
    let (method, path) = request.split_once(' ').unwrap();
    let request = format!(
        "{method} {path} HTTP/1.0\r\nhost: localhost\r\nauthorization: Bearer {token}\r\ncontent-type: application/json\r\n\
         content-length: {}\r\n\r\n{body}",
        body.to_string().len()
    );
    let exchange = async {
        let (mut stream, mut answer) =
            (TcpStream::connect(server.url().strip_prefix("http://")?).await.ok()?, String::new());
        stream.write_all(request.as_bytes()).await.ok()?;
        stream.read_to_string(&mut answer).await.ok()?;
        Some((
            answer.get(9..12)?.parse().ok()?,
            serde_json::from_str(answer.split_once("\r\n\r\n")?.1).unwrap_or_default(),
        ))
    };
    exchange.await.unwrap_or_default()
}

/// Repeats a backend's request until it succeeds, as its libraries do.
pub(crate) async fn ask_until_done(server: &Server, key: &str, request: &str, body: &Value) -> Value {
    within(request, async {
        loop {
            match ask_with(server, key, request, body).await {
                (200..300, answer) => return answer,
                (0 | 429 | 500.., _) => tokio::time::sleep(POLL).await,
                refused => panic!("{request}: {refused:?}"),
            }
        }
    })
    .await
}

/// Creates the backend `shop`, and returns its key.
pub(crate) fn create_key(server: &Server) -> String {
    server.admin(&["create-key", "shop"], "")[0]["key"].as_str().unwrap().to_owned()
}

/// The token that this backend gives one of its users.
pub(crate) fn customer_token(key: &str, subject: &str) -> String {
    backend_token("shop", key, subject)
}

/// The same for any backend.
pub(crate) fn backend_token(backend: &str, key: &str, subject: &str) -> String {
    backend_token_at(backend, key, subject, SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs())
}

/// The same for a server whose clock shows `now`, in seconds since 1970.
pub(crate) fn backend_token_at(backend: &str, key: &str, subject: &str, now: u64) -> String {
    // Close to the limit of an hour: the session ends with the token, and a long test may run on a slow machine.
    let exp = now + 55 * 60;
    let parts =
        [json!({ "alg": "HS256" }), json!({ "iss": backend, "aud": "rookery", "sub": subject, "exp": exp })];
    let signed = parts.map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), signed.as_bytes());
    format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref()))
}

/// Signs in a user of that backend, and returns the access token.
pub(crate) async fn sign_in_customer(server: &Server, key: &str, subject: &str) -> String {
    let token = json!({ "token": customer_token(key, subject) });
    ask_until_done(server, "", "POST /v1/sessions/external", &token).await["access_token"]
        .as_str()
        .unwrap()
        .to_owned()
}
