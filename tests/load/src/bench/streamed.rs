//! What streamed answers cost in storage and traffic, and how soon readers see their words. The server has its default limits.

use std::{
    cell::RefCell,
    collections::HashMap,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{Context, Result, ensure};
use clap::Args;
use client::{Client, Event, Events, Rest, net::Server, rest::HttpMethod, streamed::UnfinishedMessages};
use data_encoding::BASE64URL_NOPAD;
use futures_util::future::try_join_all;
use protocol::{Encoding, Kind, LeaseId, RoomId, ServerFrame};
use ring::hmac;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::{Instant, interval, timeout};

use super::print_head;
use crate::{
    engine::accounts::all,
    print,
    server::{Build, free_address},
};

const BACKEND: &str = "assistant";
const WORD: &str = " word";
/// The model produces a word this often.
const WORD_MS: usize = 20;
/// Between the requests for many answers, as in the SDKs. A single answer has a request for each word.
const BATCH_MS: usize = 50;
/// Rooms that one reader has open. The default limits allow few sign-ins from one IP address.
const READER_ROOMS: usize = 20;
/// Each message has only one writer.
const LEASE: LeaseId = LeaseId::from_u128(1);
/// Longest time for one row of the table.
const PATIENCE: Duration = Duration::from_secs(300);

#[derive(Debug, Args)]
pub(crate) struct StreamedOptions {
    /// Words in an answer. One row has half as many, and one twice as many.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u16).range(2..=1_500))]
    words: u16,
    /// Answers at once in the last row, each in a room of its own.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..=256))]
    answers: u16,
}

/// Runs the measurement and prints the table.
pub(crate) async fn run(build: &Build, options: &StreamedOptions) -> Result<()> {
    let words = usize::from(options.words);
    print_head(
        &format!("a word of {} bytes every {WORD_MS} ms; entries and kB are for each answer", WORD.len()),
        "| answers at once | words | seconds | log entries | kB stored | kB to a reader | delay p50 ms | p99 ms | refused additions |",
    );
    for (answers, words) in [(1, words / 2), (1, words), (1, words * 2), (options.answers.into(), words)] {
        let row = timeout(PATIENCE, Box::pin(measure(build, answers, words))).await;
        print(&row.context("the answers have not ended in time")??);
    }
    Ok(())
}

/// Measures a new server, and returns the row.
async fn measure(build: &Build, answers: usize, words: usize) -> Result<String> {
    let (build, operators) = (Build { has_high_limits: false, ..build.apart()? }, free_address()?);
    let socket = format!("admin.socket={}", build.folder.path().join("admin").display());
    let build = build.with(&[&socket, &format!("admin.listen={operators}")]);
    let server = build.start()?;
    let created: Value = serde_json::from_slice(&build.run("admin", &["create-key", BACKEND])?)?;
    let backend =
        Backend { anonymous: Rest::new(server.endpoint()), key: String::deserialize(&created["key"])? };
    let rooms: Vec<usize> = (0..answers).collect();
    let mut readers =
        all("readers", rooms.chunks(READER_ROOMS).map(|rooms| Reader::start(&backend, rooms))).await?;

    let sent_at = RefCell::default();
    let reading = try_join_all(readers.iter_mut().map(|reader| reader.read(&sent_at)));
    let (refused, _) = tokio::try_join!(backend.write(answers, words, &sent_at), reading)?;
    let seconds = sent_at.borrow()[0].elapsed().as_secs_f64();

    let metrics: String = Rest::new(Server::at(&format!("http://{operators}"))?)
        .fetch(HttpMethod::GET, "/metrics", None)
        .await?;
    let checkpoints =
        metrics.lines().find_map(|line| line.strip_prefix("rookery_streamed_checkpoint_bytes_total "));
    let checkpoints: usize = checkpoints.context("the server does not count its checkpoints")?.parse()?;
    let entries = try_join_all(readers.iter().map(|reader| reader.entry_sizes(words))).await?.concat();
    let mut delays: Vec<Duration> = readers.iter().flat_map(|reader| &reader.delays).copied().collect();
    delays.sort_unstable();
    let [p50, p99] = [50, 99].map(|percent| delays[delays.len() * percent / 100].as_secs_f64() * 1e3);
    let bytes =
        [checkpoints + entries.iter().sum::<usize>(), readers.iter().map(|reader| reader.bytes).sum()];
    let [stored, received] = bytes.map(|bytes| bytes as f64 / 1e3 / answers as f64);
    let entries = entries.len() as f64 / answers as f64;
    Ok(format!(
        "| {answers} | {words} | {seconds:.1} | {entries} | {stored:.1} | {received:.1} | {p50:.0} | {p99:.0} | {refused} |"
    ))
}

struct Backend {
    anonymous: Rest,
    key: String,
}

impl Backend {
    fn rest(&self) -> Rest {
        self.anonymous.clone().with_token(&self.key)
    }

    async fn put(&self, path: String, body: Value) -> Result<Value> {
        self.rest().fetch(HttpMethod::PUT, &format!("/v1/backend/{path}"), Some(body)).await
    }

    async fn sign_in(&self, user: usize) -> Result<Rest> {
        let expiry = UNIX_EPOCH.elapsed()?.as_secs() + 600;
        let parts = [
            json!({ "alg": "HS256" }),
            json!({ "iss": BACKEND, "aud": "rookery", "sub": user, "exp": expiry }),
        ];
        let signed = parts.map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
        let signature =
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, self.key.as_bytes()), signed.as_bytes());
        let request = json!({ "token": format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref())) });
        let session: Value =
            self.anonymous.fetch(HttpMethod::POST, "/v1/sessions/external", Some(request)).await?;
        self.anonymous.sign_in_with_token(session["access_token"].as_str().context("no access token")?).await
    }

    /// Writes all answers in step, and notes when each word is first sent. Returns the number of refused additions.
    async fn write(&self, answers: usize, words: usize, sent_at: &RefCell<Vec<Instant>>) -> Result<usize> {
        let start = |room| self.put(format!("rooms/{room}/streams/answer"), json!({ "lease": LEASE }));
        let started = all("answers", (0..answers).map(start)).await?;
        let mut open: Vec<(&Value, usize)> = started.iter().map(|started| (&started["stream"], 0)).collect();
        let (text, pace_ms) = (WORD.repeat(words), if answers == 1 { WORD_MS } else { BATCH_MS });
        let (mut ticks, mut time_ms, mut refused) = (interval(Duration::from_millis(pace_ms as u64)), 0, 0);
        while !open.is_empty() {
            ticks.tick().await;
            time_ms += pace_ms;
            let (due, end) =
                (words.min(time_ms / WORD_MS), (sent_at.borrow().len() == words).then_some("finished"));
            let additions = open.iter().map(|(stream, offset)| {
                let text = &text[*offset..due * WORD.len()];
                json!({ "stream": stream, "lease": LEASE, "offset": offset, "text": text, "end": end })
            });
            let request = json!({ "additions": additions.collect::<Value>() });
            sent_at.borrow_mut().resize(due, Instant::now());
            let response = self.rest().call(HttpMethod::POST, "/v1/backend/streams", Some(request)).await?;
            let response: Value = if response.status == 429 { Value::Null } else { response.parse()? };
            for (index, (stream, offset)) in std::mem::take(&mut open).into_iter().enumerate() {
                let result = &response["results"][index];
                if result["state"] != "ended" {
                    refused += usize::from(result["state"] != "open");
                    open.push((stream, usize::deserialize(&result["length"]).unwrap_or(offset)));
                }
            }
        }
        Ok(refused)
    }
}

/// The only member of some rooms.
struct Reader {
    rest: Rest,
    _client: Client,
    events: Events,
    rooms: Vec<RoomId>,
    /// Of the JSON frames with the answers and their entries.
    bytes: usize,
    /// For each word, from its request until it is shown.
    delays: Vec<Duration>,
}

impl Reader {
    async fn start(backend: &Backend, names: &[usize]) -> Result<Self> {
        let (rest, mut rooms) = (backend.sign_in(names[0]).await?, Vec::new());
        let client = Client::builder(rest.clone()).streamed().start()?;
        for name in names {
            let created = backend.put(format!("rooms/{name}"), json!({ "members": [names[0]] })).await?;
            let room = RoomId::deserialize(&created["room_id"])?;
            client.open(room);
            client.wait_live(room).await?;
            rooms.push(room);
        }
        Ok(Self { rest, events: client.events(), _client: client, rooms, bytes: 0, delays: Vec::new() })
    }

    /// Reads until each room has its answer.
    async fn read(&mut self, sent_at: &RefCell<Vec<Instant>>) -> Result<()> {
        let (mut unfinished, mut seen, mut ended) = (UnfinishedMessages::default(), HashMap::new(), 0);
        while ended < self.rooms.len() {
            let event = self.events.next().await.context("a reader has ended")?;
            ensure!(
                !matches!(event, Event::Missed(_) | Event::Disconnected),
                "a reader has failed: {event:?}"
            );
            unfinished.apply(&event, Duration::ZERO);
            let (room, words) = match &event {
                Event::Received(frame) if !matches!(**frame, ServerFrame::Entries(_)) => {
                    let room = match &**frame {
                        ServerFrame::Streamed(whole) => Some(whole.room),
                        ServerFrame::StreamedText(added) => Some(added.room),
                        ServerFrame::StreamedEnd(_) => None,
                        _ => continue,
                    };
                    self.bytes += Encoding::Json.encode_server(frame).len();
                    let Some(room) = room else { continue };
                    let Some(shown) = unfinished.of(room).first() else { continue };
                    (room, shown.message.text.len() / WORD.len())
                }
                Event::Received(frame) => {
                    let ServerFrame::Entries(new) = &**frame else { continue };
                    if !new.entries.iter().any(|entry| entry.kind.is_message()) {
                        continue;
                    }
                    self.bytes += Encoding::Json.encode_server(frame).len();
                    ended += 1;
                    (new.room, sent_at.borrow().len())
                }
                _ => continue,
            };
            let (sent_at, before) = (sent_at.borrow(), seen.insert(room, words).unwrap_or(0));
            let new = sent_at.get(before..words).context("a reader has lost words, or has too many")?;
            self.delays.extend(new.iter().map(Instant::elapsed));
        }
        Ok(())
    }

    /// The bytes of each entry that the answers have added, as JSON. Fails unless each room ends with the whole text.
    async fn entry_sizes(&self, words: usize) -> Result<Vec<usize>> {
        let mut sizes = Vec::new();
        for room in &self.rooms {
            let log = self.rest.log(*room).await?;
            let last: Value =
                log.last().and_then(|entry| entry.body.as_ref()).context("no answer")?.parse()?;
            ensure!(last["text"] == WORD.repeat(words), "the stored text of an answer is wrong");
            for entry in log.iter().filter(|entry| !matches!(entry.kind, Kind::Room | Kind::Membership)) {
                sizes.push(serde_json::to_vec(entry)?.len());
            }
        }
        Ok(sizes)
    }
}
