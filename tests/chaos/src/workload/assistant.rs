//! Customers ask questions, and two copies of a backend stream the answers. Each copy is killed again and again: its tasks and
//! connections are dropped without a last request.
//!
//! * [`customer`]: reads a room;
//! * [`promise`]: compares what was written, shown and stored.

mod customer;
mod promise;

use std::{
    collections::BTreeSet,
    convert::Infallible,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use client::{
    Rest,
    rest::HttpMethod,
    streamed::{NewStream, StreamWriter},
};
use futures_util::{StreamExt, stream};
use protocol::Seq;
use rookery_test_support::Random;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use self::{
    customer::Customer,
    promise::{Exercised, RoomHistory},
};
use super::{Access, account::entrance};
use crate::progress::say;

/// The name of the backend.
pub(crate) const BACKEND: &str = "assistant";
/// Enough that each server probably owns one.
const ROOMS: usize = 6;
/// Members of each room. The first one asks.
const CUSTOMERS: usize = 2;
/// Between two questions.
const PACE: Duration = Duration::from_secs(1);
/// The words of an answer, and the time for each. An answer lasts long enough for checkpoints.
const WORDS: (usize, Duration) = (50, Duration::from_millis(100));
/// Bounds of the life of a copy, in milliseconds.
const LIFE_MS: (u64, u64) = (8_000, 30_000);
/// Between two attempts.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// Longest wait for one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(12);
/// Longest time for all attempts.
const PATIENCE: Duration = Duration::from_secs(240);

#[derive(Default)]
struct AssistantState {
    rooms: [RoomHistory; ROOMS],
    /// The room and position of each question whose answer no copy has seen end. It stands for the backend's feed and cursor.
    open: BTreeSet<(usize, Seq)>,
    kills: usize,
}

/// What the tasks of the customers and the copies share.
struct Assistant {
    anonymous: Rest,
    key: String,
    state: Mutex<AssistantState>,
}

/// Asks questions until the faults are over, and checks the promise `streamed-answers`. Returns what was exercised.
pub(crate) async fn run(
    access: Access,
    key: String,
    mut random: Random,
    over: watch::Receiver<bool>,
) -> Result<String> {
    let (server, _relay) = entrance(&access)?;
    let assistant = Arc::new(Assistant { anonymous: Rest::new(server), key, state: Mutex::default() });
    let (mut tasks, mut askers) = (JoinSet::new(), Vec::new());
    for room in 0..ROOMS {
        let members: Vec<_> = (0..CUSTOMERS).map(|number| Customer::name(room, number)).collect();
        for member in &members {
            assistant.put(&format!("users/{member}"), json!({ "name": "Customer" })).await?;
        }
        let created = assistant.put(&format!("rooms/{room}"), json!({ "members": members })).await?;
        let id = Deserialize::deserialize(&created["room_id"])?;
        let customer = |number| Customer { assistant: Arc::clone(&assistant), room, id, number };
        (0..CUSTOMERS).for_each(|number| _ = tasks.spawn(customer(number).read(random.fork())));
        askers.push(customer(0));
    }
    for _ in 0..2 {
        tasks.spawn(Arc::clone(&assistant).run_copy(random.fork()));
    }
    let checked = async {
        assistant.ask(&over).await?;
        assistant.check(&askers).await.context("the promise streamed-answers is broken")
    };
    tokio::select! {
        checked = Box::pin(checked) => checked,
        Some(failed) = tasks.join_next() => failed?.map(|never| match never {}),
    }
}

impl Assistant {
    /// Goes on after the faults of a short run, until a reader has seen one copy replace the other.
    async fn ask(&self, over: &watch::Receiver<bool>) -> Result<()> {
        let mut deadline = None;
        for number in 0.. {
            if *over.borrow() {
                if self.state().rooms.iter().any(RoomHistory::has_takeover) {
                    break;
                }
                let is_in_time = Instant::now() < *deadline.get_or_insert(Instant::now() + PATIENCE);
                ensure!(
                    is_in_time,
                    "the promise streamed-answers was not exercised: no reader saw a takeover"
                );
            }
            let room = number % ROOMS;
            let question = json!({ "from": Customer::name(room, 0), "text": "Where is my order?" });
            let seq = Seq::deserialize(
                &self.put(&format!("rooms/{room}/messages/{number}"), question).await?["seq"],
            )?;
            self.state().rooms[room].attempts.insert(seq, Vec::new());
            self.state().open.insert((room, seq));
            sleep(PACE).await;
        }
        Ok(())
    }

    async fn run_copy(self: Arc<Self>, mut random: Random) -> Result<Infallible> {
        loop {
            let killed_at = Instant::now() + Duration::from_millis(random.between(LIFE_MS.0, LIFE_MS.1));
            let writer = Arc::new(StreamWriter::for_backend(self.backend()));
            let (mut answers, mut begun) = (JoinSet::new(), BTreeSet::new());
            while Instant::now() < killed_at {
                let open = self.state().open.clone();
                for question in open.into_iter().filter(|question| begun.insert(*question)) {
                    answers.spawn(Arc::clone(&self).answer(Arc::clone(&writer), question));
                }
                sleep(Duration::from_millis(random.between(20, 100))).await;
            }
            self.state().kills += 1;
        }
    }

    /// Each attempt has other words, so that a mixture of two attempts shows.
    async fn answer(self: Arc<Self>, writer: Arc<StreamWriter>, (room, seq): (usize, Seq)) {
        let words = {
            let mut state = self.state();
            let attempts = state.rooms[room].attempts.entry(seq).or_default();
            let words: Vec<_> =
                (0..WORDS.0).map(|word| format!("{seq}·{}·{word};", attempts.len())).collect();
            attempts.push(words.concat());
            words
        };
        let words = stream::iter(words).then(|word| async move {
            sleep(WORDS.1).await;
            word
        });
        match writer.send(&NewStream::new(room, format!("answer-{seq}")).reply_to(seq), words).await {
            Ok(_) => _ = self.state().open.remove(&(room, seq)),
            Err(error) => say(&format!(
                "the answer to {seq} in the assistant's room {room} will be repeated: {error:#}"
            )),
        }
    }

    async fn check(&self, askers: &[Customer]) -> Result<String> {
        patiently(|| async {
            let state = self.state();
            ensure!(
                state.open.is_empty(),
                "the answers to these rooms and questions never end: {:?}",
                state.open
            );
            Ok(())
        })
        .await?;
        let mut total = Exercised::default();
        for asker in askers {
            let (room, log) = (asker.room, asker.log().await?);
            let place = || format!("in the assistant's room {room} ({})", asker.id);
            self.state().rooms[room].check_texts(&log, &mut total).with_context(place)?;
            patiently(|| async { self.state().rooms[room].check_readers(&log) }).await.with_context(place)?;
        }
        let (Exercised { answers, interrupted, additions, takeovers }, kills) = (total, self.state().kills);
        Ok(format!(
            "streamed-answers: {answers} questions got one answer each, {interrupted} of them interrupted; \
             backends were killed {kills} times; readers saw {additions} additions and {takeovers} takeovers"
        ))
    }

    async fn put(&self, path: &str, body: Value) -> Result<Value> {
        let (backend, path) = (self.backend(), format!("/v1/backend/{path}"));
        let response = patiently(|| backend.fetch(HttpMethod::PUT, &path, Some(body.clone()))).await;
        response.with_context(|| format!("the assistant's PUT {path} fails"))
    }

    fn backend(&self) -> Rest {
        self.anonymous.clone().with_token(&self.key)
    }

    fn state(&self) -> MutexGuard<'_, AssistantState> {
        self.state.lock().expect("no holder panics")
    }
}

/// Repeats an attempt until it succeeds, or returns its last error.
async fn patiently<T, F: Future<Output = Result<T>>>(attempt: impl Fn() -> F) -> Result<T> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match timeout(ATTEMPT_TIMEOUT, attempt()).await.context("no response in time").flatten() {
            Err(_) if Instant::now() < deadline => {}
            result => return result,
        }
        sleep(RETRY_DELAY).await;
    }
}
