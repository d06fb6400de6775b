//! Sends broken input: as a signed-in client, as a program that uses REST, and as a machine in the network of the servers.

use std::{
    collections::VecDeque,
    net::SocketAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result};
use client::{Rest, net::Socket};
use protocol::{
    ClientFrame, Encoding,
    client::{Identify, Ping},
};
use rustls::pki_types::ServerName;
use serde_json::json;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpStream, UdpSocket},
    time::{MissedTickBehavior, interval, sleep, timeout},
};
use tokio_rustls::TlsConnector;

use super::breaker::{Breaker, body};

/// Frames that are written together. They count once the server has answered the ping behind them.
const BATCH: usize = 200;
/// Shortest time between two batches: a session may send 10 pings and 2,000 frames a second.
const FRAME_PACE: Duration = Duration::from_millis(105);
/// Of so many batches, one is followed by a broken WebSocket frame, which ends the connection.
const BROKEN_SOCKET: u64 = 20;
/// Datagrams that are sent together, and the pause after them. More would be lost in the kernel together with those of others.
const DATAGRAMS: usize = 32;
const DATAGRAM_PACE: Duration = Duration::from_millis(3);
/// Received datagrams that are kept to be broken.
const SAMPLES: usize = 64;
/// Before a refused connection is tried again.
const PAUSE: Duration = Duration::from_millis(50);
/// Longest wait for an answer.
const ANSWER: Duration = Duration::from_secs(10);
/// Broken frames that are sent over one link.
const LINK_FRAMES: usize = 20;

/// How much of one kind is still to be sent, and what became of it.
#[derive(Debug, Default)]
pub struct Tally {
    left: AtomicU64,
    sent: AtomicU64,
    /// Connections that the server has ended.
    pub closed: AtomicU64,
}

impl Tally {
    /// So many have to be sent.
    pub fn of(count: u64) -> Self {
        Self { left: AtomicU64::new(count), ..Self::default() }
    }

    /// Inputs that were sent.
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }

    fn is_done(&self) -> bool {
        self.sent() >= self.left.load(Ordering::Relaxed)
    }

    fn add(&self, count: usize) {
        self.sent.fetch_add(count as u64, Ordering::Relaxed);
    }
}

/// Sends broken frames over sockets of one user.
pub(super) async fn send_frames(rest: Rest, encoding: Encoding, mut breaker: Breaker, tally: Arc<Tally>) {
    while !tally.is_done() {
        if let Err(_closed) = over_one_socket(&rest, encoding, &mut breaker, &tally).await {
            tally.closed.fetch_add(1, Ordering::Relaxed);
            sleep(PAUSE).await;
        }
    }
}

async fn over_one_socket(
    rest: &Rest,
    encoding: Encoding,
    breaker: &mut Breaker,
    tally: &Tally,
) -> Result<()> {
    let socket = Socket::connect(rest.server(), encoding, "").await?;
    let (mut answers, mut socket) = tokio::io::split(socket.into_stream());
    let ping = masked(encoding, &encoding.encode_client(&ClientFrame::Ping(Ping { id: None })));
    let token = Some(rest.session().access_token.clone());
    let identify = Identify { token, ..Identify::default() };
    let identify = encoding.encode_client(&ClientFrame::Identify(Box::new(identify)));
    socket.write_all(&masked(encoding, &identify)).await?;
    let mut pace = interval(FRAME_PACE);
    pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while !tally.is_done() {
        pace.tick().await;
        let is_json = encoding == Encoding::Json;
        let mut batch: Vec<u8> = (0..BATCH).flat_map(|_| masked(encoding, &breaker.frame(is_json))).collect();
        batch.extend(&ping);
        // Read meanwhile: a server stops reading from clients that don't read.
        timeout(ANSWER, async {
            tokio::try_join!(async { Ok(socket.write_all(&batch).await?) }, pong(&mut answers))
        })
        .await
        .context("no answer")??;
        tally.add(BATCH);
        if breaker.random.once_in(BROKEN_SOCKET) {
            let mut last = masked(encoding, b"{}");
            breaker.bytes(&mut last);
            socket.write_all(&last).await?;
        }
    }
    Ok(())
}

/// Reads until the answer to a ping. No other answer contains its name.
async fn pong(answers: &mut (impl AsyncReadExt + Unpin)) -> Result<()> {
    const NAME: &[u8] = b"pong";
    let mut buffer = Vec::with_capacity(64 * 1024);
    while !buffer.windows(NAME.len()).any(|window| window == NAME) {
        // It may have arrived in two parts.
        buffer.drain(..buffer.len().saturating_sub(NAME.len() - 1));
        anyhow::ensure!(answers.read_buf(&mut buffer).await? > 0, "the server has closed the connection");
    }
    Ok(())
}

/// A WebSocket frame. Its mask is zero, which leaves the content as it is.
fn masked(encoding: Encoding, payload: &[u8]) -> Vec<u8> {
    // In a text frame, invalid UTF-8 ends the connection.
    let text;
    let payload = match encoding {
        Encoding::Json => {
            text = String::from_utf8_lossy(payload).into_owned();
            text.as_bytes()
        }
        Encoding::MessagePack => payload,
    };
    let mut frame = vec![if encoding == Encoding::Json { 0x81 } else { 0x82 }];
    match payload.len() {
        length @ 0..=125 => frame.push(0x80 | length as u8),
        length @ 126..=0xffff => {
            frame.push(0x80 | 126);
            frame.extend((length as u16).to_be_bytes());
        }
        length => {
            frame.push(0x80 | 127);
            frame.extend((length as u64).to_be_bytes());
        }
    }
    frame.extend([0; 4]);
    frame.extend(payload);
    frame
}

/// Answers that no input may cause: the server's own errors, with their requests.
pub(super) type ServerErrors = Arc<Mutex<Vec<String>>>;

/// Sends broken requests, one after another.
pub(super) async fn send_requests(rest: Rest, mut breaker: Breaker, tally: Arc<Tally>, errors: ServerErrors) {
    while !tally.is_done() {
        if over_one_connection(&rest, &mut breaker, &tally, &errors).await.is_err() {
            tally.closed.fetch_add(1, Ordering::Relaxed);
            sleep(PAUSE).await;
        }
    }
}

async fn over_one_connection(
    rest: &Rest,
    breaker: &mut Breaker,
    tally: &Tally,
    errors: &ServerErrors,
) -> Result<()> {
    let mut server = rest.server().connect().await?;
    let mut buffer = Vec::new();
    while !tally.is_done() {
        let request = request(rest, breaker);
        server.write_all(&request).await?;
        let status = timeout(ANSWER, read_status(&mut server, &mut buffer)).await.context("no answer")??;
        tally.add(1);
        // 501 says that a kind of entry is not known, and 503 that the server is busy.
        if status >= 500 && ![501, 503].contains(&status) {
            let text = String::from_utf8_lossy(&request);
            let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
            let (line, body) =
                (head.lines().next().unwrap_or(""), body.chars().take(500).collect::<String>());
            errors.lock().expect("no holder panics").push(format!("{status} to {line} {body}"));
        }
    }
    Ok(())
}

/// The paths of requests with a body, and what is in it.
fn request(rest: &Rest, breaker: &mut Breaker) -> Vec<u8> {
    let id = "0000000000000000000000000000000b";
    let name = ("name", json!("a name"));
    let requests = [
        (
            "POST",
            "/v1/rooms",
            body(&[name.clone(), ("visibility", json!("private")), ("topic", json!("none"))]),
        ),
        ("PATCH", "/v1/rooms/{}", body(&[name.clone(), ("slow_mode_s", json!(5))])),
        (
            "POST",
            "/v1/rooms/{}/entries",
            body(&[
                ("kind", json!("message")),
                ("body", json!({ "text": "a" })),
                ("writer", json!(id)),
                ("n", json!(1)),
            ]),
        ),
        ("PUT", "/v1/rooms/{}/read", body(&[("seq", json!(1))])),
        ("POST", "/v1/rooms/{}/join", body(&[("invite", json!("a.b"))])),
        ("POST", "/v1/rooms/{}/invites", body(&[("max_uses", json!(1)), ("expires_in_s", json!(60))])),
        ("PUT", "/v1/rooms/{}/members/{}/role", body(&[("role", json!("moderator"))])),
        ("POST", "/v1/rooms/{}/members/{}/mute", body(&[("minutes", json!(1))])),
        ("PATCH", "/v1/me", body(&[("display_name", json!("a")), ("colour", json!("#aabbcc"))])),
        ("POST", "/v1/users/query", body(&[("users", json!([id]))])),
        ("POST", "/v1/invites/preview", body(&[("invite", json!("a.b"))])),
        ("GET", "/v1/rooms/{}/entries?after=1&limit=5", json!(null)),
        ("GET", "/v1/users?prefix=a&limit=5", json!(null)),
        ("GET", "/v1/rooms/public?cursor=a", json!(null)),
        ("GET", "/v1/rooms/{}/members?limit=5", json!(null)),
    ];
    let (method, path, value) = breaker.random.pick(&requests).clone();
    let value = breaker.value(value);
    let content = if value.is_null() { Vec::new() } else { breaker.json(&value) };
    let parts: Vec<&str> = path.split("{}").collect();
    let path = parts.iter().skip(1).fold(parts[0].to_owned(), |path, part| path + &breaker.id() + part);
    let path = breaker.path(path);
    let token = &rest.session().access_token;
    let head = format!(
        "{method} {path} HTTP/1.1\r\nhost: test\r\nauthorization: Bearer {token}\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n",
        content.len()
    );
    [head.into_bytes(), content].concat()
}

/// Reads one answer; gives its status.
async fn read_status(server: &mut (impl AsyncReadExt + Unpin), buffer: &mut Vec<u8>) -> Result<u16> {
    loop {
        if let Some(end) = buffer.windows(4).position(|window| window == b"\r\n\r\n") {
            let head = String::from_utf8_lossy(&buffer[..end]).to_ascii_lowercase();
            let status = head.get(9..12).context("no status")?.parse()?;
            let length = head.lines().find_map(|line| line.strip_prefix("content-length:"));
            let whole = end + 4 + length.map_or(Ok(0), |length| length.trim().parse::<usize>())?;
            while buffer.len() < whole {
                anyhow::ensure!(server.read_buf(buffer).await? > 0, "the answer ends early");
            }
            buffer.drain(..whole);
            return Ok(status);
        }
        anyhow::ensure!(server.read_buf(buffer).await? > 0, "the server has closed the connection");
    }
}

/// Sends broken datagrams to the gossip addresses of servers. They also send theirs to this socket, because it is one of their
/// seeds, so that there is something to break.
pub(super) async fn send_datagrams(
    socket: UdpSocket,
    servers: Vec<SocketAddr>,
    mut breaker: Breaker,
    tally: Arc<Tally>,
) {
    let mut samples: VecDeque<Vec<u8>> = VecDeque::new();
    let mut buffer = [0; 2_048];
    let mut pace = interval(DATAGRAM_PACE);
    while !tally.is_done() {
        pace.tick().await;
        while let Ok(length) = socket.try_recv(&mut buffer) {
            samples.push_back(buffer[..length].to_vec());
            if samples.len() > SAMPLES {
                samples.pop_front();
            }
        }
        if samples.is_empty() {
            continue;
        }
        for _ in 0..DATAGRAMS {
            let index = breaker.random.below(samples.len() as u64) as usize;
            let mut datagram = samples[index].clone();
            // Some are sent as they were: to the wrong server, and again.
            if !breaker.random.once_in(20) {
                breaker.bytes(&mut datagram);
            }
            let server = *breaker.random.pick(&servers);
            // Empty and long ones are allowed, but no system sends more than 64 KiB.
            datagram.truncate(60_000);
            if socket.send_to(&datagram, server).await.is_ok() {
                tally.add(1);
            }
        }
    }
}

/// Sends broken bytes to the link addresses of servers: without TLS, or with the certificate of a node.
pub(super) async fn send_link_bytes(
    servers: Vec<(String, SocketAddr)>,
    tls: TlsConnector,
    mut breaker: Breaker,
    tally: Arc<Tally>,
) {
    while !tally.is_done() {
        let (name, address) = breaker.random.pick(&servers).clone();
        let Ok(socket) = TcpStream::connect(address).await else {
            sleep(PAUSE).await;
            continue;
        };
        if breaker.random.once_in(4) {
            let mut socket = socket;
            // A greeting of TLS.
            let mut bytes = vec![0x16, 3, 1, 0, 60, 1, 0, 0, 56, 3, 3];
            bytes.extend((0..7).flat_map(|_| breaker.random.draw().to_le_bytes()));
            breaker.bytes(&mut bytes);
            write_until_closed(&mut socket, [bytes], &tally).await;
        } else if let Ok(name) = ServerName::try_from(name)
            && let Ok(Ok(mut link)) = timeout(ANSWER, tls.connect(name, socket)).await
        {
            let frames: Vec<_> = (0..LINK_FRAMES).map(|_| link_frame(&mut breaker)).collect();
            write_until_closed(&mut link, frames, &tally).await;
        }
        tally.closed.fetch_add(1, Ordering::Relaxed);
    }
}

async fn write_until_closed<S: AsyncReadExt + AsyncWriteExt + Unpin>(
    socket: &mut S,
    frames: impl IntoIterator<Item = Vec<u8>>,
    tally: &Tally,
) {
    for frame in frames {
        if socket.write_all(&frame).await.is_err() || socket.flush().await.is_err() {
            return;
        }
        tally.add(1);
    }
    let _ = socket.shutdown().await;
    let _ = timeout(PAUSE, socket.read(&mut [0; 1_024])).await;
}

/// A length of eight bytes and a message of Protocol Buffers: first the name of a node, which is what a link begins with.
fn link_frame(breaker: &mut Breaker) -> Vec<u8> {
    let field = |number: u8, content: &[u8]| [&[number << 3 | 2, content.len() as u8], content].concat();
    let version = [1 << 3, 1];
    let name =
        [field(1, b"node-9@host"), field(2, &version), field(3, b"127.0.0.1:1"), vec![4 << 3, 7]].concat();
    let mut message = field(1, &field(1, &name));
    breaker.bytes(&mut message);
    let mut frame = (message.len() as u64).to_be_bytes().to_vec();
    frame.extend(message);
    if breaker.random.once_in(3) {
        breaker.bytes(&mut frame);
    }
    frame
}
