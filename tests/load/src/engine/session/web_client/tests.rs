use std::{
    io::Write,
    sync::{Arc, Mutex},
    time::Duration,
};

use client::{
    Rest,
    net::{Server, Stream},
    rest::Refusal,
};
use flate2::{Compression, write::GzEncoder};
use rand::SeedableRng;
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream, duplex},
    time::timeout,
};

use super::*;
use crate::engine::{order_checker::OrderChecker, run_stats::RunStats, session::RunRecorder};

const OPEN: RoomId = RoomId::from_u128(1);
const CLOSED: RoomId = RoomId::from_u128(2);
const OTHER: RoomId = RoomId::from_u128(3);
const USER: &str = "00000000000000000000000000000009";
const PEER: &str = "0000000000000000000000000000000a";
const SECOND: u64 = 1_000_000;
const PATIENCE: Duration = Duration::from_secs(30);

/// The status and body for a request line.
type Respond = fn(&str) -> (u16, Value);
type Requests = Arc<Mutex<Vec<String>>>;

/// A user whose rooms all have 10 entries, which are read.
struct Fixture {
    session: UserSession,
    recorder: RunRecorder,
    rest: Rest,
    requests: Requests,
    now: u64,
}

fn signed_in() -> Value {
    json!({ "user": { "id": USER, "name": "ada" }, "device": USER, "access_token": "a", "refresh_token": "r" })
}

fn respond(request: &str) -> (u16, Value) {
    match request {
        "POST /v1/sessions/refresh" => (200, signed_in()),
        _ => (200, json!({})),
    }
}

/// An HTTP server for one connection, which compresses if the client accepts that.
async fn serve(stream: DuplexStream, requests: Requests, respond: Respond) -> Option<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).await.ok().filter(|bytes| *bytes > 0)?;
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        stream.read_exact(&mut vec![0; length.unwrap_or(0)]).await.ok()?;
        let request = head.split_once(" HTTP/")?.0.replace(&OPEN.to_string(), "{room}");
        let (status, body) = respond(&request);
        requests.lock().unwrap().push(request);
        let (mut body, mut encoding) = (body.to_string().into_bytes(), "");
        if head.contains("accept-encoding: gzip") {
            let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
            gzip.write_all(&body).unwrap();
            (body, encoding) = (gzip.finish().unwrap(), "content-encoding: gzip\r\n");
        }
        let head = format!("HTTP/1.1 {status} \r\n{encoding}content-length: {}\r\n\r\n", body.len());
        stream.write_all(&[head.as_bytes(), &body].concat()).await.ok()?;
    }
}

impl Fixture {
    fn new(respond: Respond) -> Self {
        let requests = Requests::default();
        let recorded = Arc::clone(&requests);
        let server = Server::through(move || {
            let (ours, theirs) = duplex(1 << 16);
            tokio::spawn(serve(theirs, Arc::clone(&recorded), respond));
            Box::pin(async { Ok(Box::new(ours) as Box<dyn Stream>) })
        });
        let rooms = [(0, OPEN), (1, CLOSED), (2, OTHER)];
        Self {
            session: UserSession::web_client(0, MessageFormat::plain(40), &rooms, 0),
            recorder: RunRecorder { checker: OrderChecker::new(3, 0), stats: RunStats::new(3) },
            rest: Rest::new(server).signed_in(serde_json::from_value(signed_in()).unwrap()),
            requests,
            now: 0,
        }
    }

    async fn connected() -> Self {
        let mut fixture = Self::new(respond);
        fixture.connect(10).await;
        fixture.frames_within(SECOND);
        fixture
    }

    async fn load(&self) -> anyhow::Result<WebPage> {
        let mut page = self.session.web.as_ref().unwrap().page.clone();
        timeout(PATIENCE, page.load(&self.rest, || ())).await?.map(|()| page)
    }

    async fn connect(&mut self, head: Seq) {
        let page = self.load().await.unwrap();
        self.session.page_loaded(page);
        self.session.connect("a token".to_owned(), self.now);
        self.receive(&format!(
            r#"{{"type":"opened","room":"{OPEN}","incarnation":1,"durability":"durable","head":{head},"after":{head},"role":"member"}}"#
        ));
        let direct = json!({ "visibility": "direct", "people": [PEER] });
        let items = json!({ format!("rooms/{OPEN}"): { "read_seq": 10 }, format!("rooms/{OTHER}"): direct });
        self.receive(&format!(r#"{{"type":"view","items":{items},"complete":true}}"#));
    }

    fn receive(&mut self, frame: &str) {
        self.session.receive(frame.as_bytes(), self.now, &mut self.recorder);
        assert_eq!(self.recorder.stats.error_texts, [""; 0]);
    }

    fn entry(&mut self, kind: &str, room: RoomId, seq: Seq, body: &Value) {
        self.receive(&format!(
            r#"{{"type":"{kind}","room":"{room}","entries":[{{"seq":{seq},"body":{body}}}]}}"#
        ));
    }

    /// Sends a message, and receives it at `seq`. Returns the frames.
    fn send(&mut self, seq: Seq) -> Vec<Value> {
        self.session.send(self.now, &mut SmallRng::seed_from_u64(1), &mut self.recorder);
        let frames = self.frames_within(0);
        self.entry("entries", OPEN, seq, &frames.last().unwrap()["body"]);
        frames
    }

    /// Lets so many microseconds pass, in which the session wakes only for its timers.
    fn frames_within(&mut self, time: u64) -> Vec<Value> {
        let (end, mut frames) = (self.now + time, self.session.outgoing(self.now));
        while let Some(due) = self.session.next_send_at(self.now).filter(|due| *due <= end) {
            self.now = due;
            frames.extend(self.session.outgoing(due));
        }
        self.now = end;
        frames.iter().map(|frame| serde_json::from_str(frame).unwrap()).collect()
    }

    /// Compares the requests, these frames and all that follow with a step of the profile.
    fn assert_step(&mut self, step: &str, mut frames: Vec<Value>) {
        frames.extend(self.frames_within(5 * SECOND));
        let mut sent = std::mem::take(&mut *self.requests.lock().unwrap());
        sent.extend(frames.iter().map(notation));
        assert_eq!(sent, PROFILE[step], "{step}");
    }
}

fn notation(frame: &Value) -> String {
    let features =
        frame.as_object().unwrap().iter().filter(|(name, value)| **value == true || *name == "view");
    features.fold(frame["type"].as_str().unwrap().to_owned(), |line, (name, _)| format!("{line} {name}"))
}

#[tokio::test]
async fn the_profile_sends_what_its_file_lists() {
    let mut fixture = Fixture::new(respond);
    fixture.connect(10).await;
    fixture.assert_step("connect", Vec::new());

    fixture.entry("entries", OPEN, 11, &json!({}));
    fixture.assert_step("message in the open room", Vec::new());

    fixture.entry("latest", CLOSED, 11, &json!({}));
    fixture.receive(&format!(r#"{{"type":"view","updates":{{"rooms/{CLOSED}":{{"head":11}}}}}}"#));
    fixture.assert_step("message in a closed room", Vec::new());

    let frames = fixture.send(12);
    fixture.assert_step("type and send", frames);

    fixture.session.lost(fixture.now, &mut fixture.recorder);
    fixture.connect(12).await;
    fixture.assert_step("reconnect", Vec::new());
    assert_eq!(PROFILE.len(), 6, "the file has a step that this script lacks");
}

#[tokio::test]
async fn entries_within_the_interval_share_a_read_mark() {
    let mut fixture = Fixture::connected().await;
    fixture.entry("entries", OPEN, 11, &json!({}));
    assert!(fixture.frames_within(READ_AFTER - 1).is_empty());
    fixture.entry("entries", OPEN, 12, &json!({}));
    assert_eq!(fixture.frames_within(1), [json!({ "type": "read", "room": OPEN, "seq": 12 })]);
    fixture.entry("entries", OPEN, 13, &json!({}));
    assert!(fixture.frames_within(SECOND - 1).is_empty());
    assert_eq!(fixture.frames_within(1).len(), 1);
    assert!(fixture.frames_within(SECOND).is_empty());
}

#[tokio::test]
async fn an_own_message_replaces_a_waiting_read_mark_and_typing_is_limited() {
    let mut fixture = Fixture::connected().await;
    fixture.entry("entries", OPEN, 11, &json!({}));
    assert_eq!([12, 13].map(|seq| fixture.send(seq).len()), [2, 1]);
    assert!(fixture.frames_within(SECOND).is_empty());
}

#[tokio::test]
async fn the_peers_of_direct_rooms_are_watched_after_the_snapshot() {
    let mut fixture = Fixture::new(respond);
    fixture.connect(10).await;
    let frames = fixture.frames_within(0);
    assert_eq!(frames[0]["view"]["rooms"], 100);
    assert_eq!(frames.last(), Some(&json!({ "type": "watch", "users": [USER, PEER] })));
}

#[tokio::test]
async fn a_page_load_fails_at_a_refused_request_and_continues_there() {
    let fixture = Fixture::new(|request| match request {
        "GET /v1/rooms/{room}/pins" => (403, json!({})),
        _ => respond(request),
    });
    let mut page = WebPage::new(OPEN);
    for _ in 0..2 {
        fixture.requests.lock().unwrap().clear();
        let error = timeout(PATIENCE, page.load(&fixture.rest, || ())).await.unwrap().unwrap_err();
        assert_eq!(error.downcast_ref::<Refusal>().unwrap().status, 403);
    }
    assert_eq!(*fixture.requests.lock().unwrap(), ["GET /v1/rooms/{room}/pins"]);
}
