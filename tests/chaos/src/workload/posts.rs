//! Messages through REST, one after another, each repeated under its number until the answer is definite.

use std::{sync::Arc, time::Duration};

use client::{record::Fingerprint, rest::HttpMethod};
use protocol::{Body, ErrorCode, Kind, Millis, Seq, WriterId};
use rookery_test_support::Random;
use serde::Deserialize;
use serde_json::json;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use super::{
    account::{Account, is_transient},
    recording::Rooms,
};
use crate::history::{ClientEvent, Recorder, SentMessage, SentOutcome};

/// Between two messages.
const PACE: Duration = Duration::from_millis(250);
/// Between two attempts.
const AGAIN: Duration = Duration::from_millis(200);
/// Longest time until a message is answered.
const PATIENCE: Duration = Duration::from_secs(90);

/// A program that posts into rooms.
pub(super) struct Poster {
    account: Account,
    rooms: Arc<Rooms>,
    /// The rooms that it posts into, each with the number of messages that are stored.
    counts: Vec<(usize, u64)>,
    writer: WriterId,
    recorder: Recorder,
    random: Random,
}

#[derive(Deserialize)]
struct Posted {
    seq: Seq,
    at: Millis,
}

impl Poster {
    pub(super) fn new(
        account: Account,
        own: Vec<usize>,
        rooms: Arc<Rooms>,
        recorder: Recorder,
        random: &mut Random,
    ) -> Self {
        let counts = own.into_iter().filter(|room| rooms.is_direct(*room)).map(|room| (room, 0)).collect();
        Self { account, rooms, counts, writer: random.writer(), recorder, random: random.fork() }
    }

    pub(super) async fn run(mut self, mut over: watch::Receiver<bool>) {
        while timeout(PACE, over.wait_for(|over| *over)).await.is_err() {
            let index = self.random.below(self.counts.len() as u64) as usize;
            self.post(index).await;
        }
    }

    async fn post(&mut self, index: usize) {
        let (room, n) = (self.counts[index].0, self.counts[index].1 + 1);
        let body =
            Body::text(&format!("posted {:016x}", self.random.draw())).expect("a short text is a valid body");
        let Fingerprint(print) = Fingerprint::of(self.account.user(), &Kind::Message, None, &body);
        let request = json!({ "kind": "message", "body": body, "writer": self.writer, "n": n });
        let path = format!("/v1/rooms/{}/entries", self.rooms.id(room));
        let due = self.recorder.now();
        let deadline = Instant::now() + PATIENCE;
        let mut outcome = SentOutcome::Open;
        while Instant::now() < deadline {
            let answer = self.account.try_call(HttpMethod::POST, &path, Some(request.clone())).await;
            self.recorder.record(ClientEvent::Requested { server: self.account.last_server() });
            match answer {
                Ok(answer) if answer.status < 300 => {
                    let Ok(Posted { seq, at }) = answer.parse() else { continue };
                    self.recorder.record(ClientEvent::Acked { room, writer: self.writer, n, seq, at });
                    outcome = SentOutcome::Acked(seq);
                    break;
                }
                // It belongs to the room for ever: no refusal is final.
                Ok(answer) if !is_transient(&answer) => {
                    let code = answer.code().and_then(|code| serde_json::from_value(code.into()).ok());
                    outcome = match code {
                        Some(ErrorCode::Stored) => SentOutcome::Stored(None),
                        _ => SentOutcome::Unknown,
                    };
                    break;
                }
                failed => {
                    let message = match failed {
                        Ok(answer) => answer.body.to_string(),
                        Err(error) => format!("{error:#}"),
                    };
                    self.recorder.record(ClientEvent::Error { code: ErrorCode::Unavailable, message });
                    tokio::time::sleep(AGAIN).await;
                }
            }
        }
        let settled = (outcome != SentOutcome::Open).then(|| self.recorder.now());
        let writer = self.writer;
        let message = SentMessage { room, writer, n, print, due, sent: Some(due), settled, outcome };
        self.recorder.record(ClientEvent::Message(message));
        match outcome {
            SentOutcome::Acked(_) | SentOutcome::Stored(_) => self.counts[index].1 = n,
            // Nobody knows which number comes next.
            SentOutcome::Open | SentOutcome::Refused(_) | SentOutcome::Unknown => {
                self.writer = self.random.writer();
                self.counts.iter_mut().for_each(|(_, stored)| *stored = 0);
            }
        }
    }
}
