//! The requests of a writer: one at a time for the additions of all its messages, and separate ones to start and end a message.

use std::{
    collections::{HashSet, VecDeque},
    time::Duration,
};

use anyhow::{Context, Error, Result, anyhow};
use protocol::{
    ErrorCode, Seq,
    streamed::{EndReason, MAX_ADDITIONS},
};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};

use crate::{
    backoff::ReconnectBackoff,
    builder::random_writer,
    rest::{Answer, HttpMethod, Refusal, Rest},
};

/// Bytes of the additions in one request, which may have 64 KiB.
const BATCH_BYTES: usize = 63 * 1024;
/// Additions that wait for the shared request: enough to fill it. Further messages wait in turn.
const QUEUED: usize = MAX_ADDITIONS;
/// Longest wait for the shared request. A lease of 10 s outlasts several attempts.
const SHARED_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for a request that needs the database.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Upper bounds of the wait after a first failure, and after any.
const WAITS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));
/// A request is repeated for so long. By then, the room has stored the message as interrupted.
const PATIENCE: Duration = Duration::from_secs(120);

/// The response to a start.
#[derive(Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(super) enum Started {
    Open { stream: String, capacity: usize },
    Held { stream: String },
    Ended { seq: Option<Seq>, end: Option<EndReason>, text: Option<String> },
}

/// The result of an addition that was not refused.
#[derive(Deserialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(super) enum Added {
    Open { length: usize },
    Held,
    Vacant,
    Ended { seq: Option<Seq> },
}

struct Queued {
    /// Called when the request is sent, so that the addition has the newest text.
    addition: Box<dyn Fn() -> Value + Send>,
    result: oneshot::Sender<Result<Added>>,
}

#[derive(Debug)]
pub(super) struct Requests {
    pub(super) rest: Rest,
    /// The beginning of all paths.
    base: &'static str,
    queue: mpsc::Sender<Queued>,
    _task: JoinSet<()>,
}

impl Requests {
    /// `interval` is the shortest time between two shared requests.
    pub(super) fn new(rest: Rest, base: &'static str, interval: Duration) -> Self {
        let ((queue, queued), mut task) = (mpsc::channel(QUEUED), JoinSet::new());
        task.spawn(send_batches(rest.clone(), format!("{base}/streams"), interval, queued));
        Self { rest, base, queue, _task: task }
    }

    /// Sends a separate request.
    pub(super) async fn call(&self, method: HttpMethod, path: &str, body: Value) -> Result<Value> {
        let path = format!("{}/{path}", self.base);
        repeat(|| call_once(&self.rest, method.clone(), &path, body.clone(), TIMEOUT)).await
    }

    /// Sends an addition in the shared request.
    pub(super) async fn add(
        &self,
        addition: impl Fn() -> Value + Clone + Send + Sync + 'static,
    ) -> Result<Added> {
        repeat(|| async {
            let (result, added) = oneshot::channel();
            // The task stops only with the runtime, and then `added` fails.
            _ = self.queue.send(Queued { addition: Box::new(addition.clone()), result }).await;
            added.await?
        })
        .await
    }

    /// Sends an addition that ends its message.
    pub(super) async fn end(&self, addition: Value) -> Result<Added> {
        let (path, body) = (format!("{}/streams", self.base), json!({ "additions": [addition] }));
        repeat(|| async {
            result_of(&call_once(&self.rest, HttpMethod::POST, &path, body.clone(), TIMEOUT).await, 0)
        })
        .await
    }
}

async fn send_batches(rest: Rest, path: String, interval: Duration, mut queue: mpsc::Receiver<Queued>) {
    let mut waiting = VecDeque::new();
    loop {
        if waiting.is_empty() {
            let Some(first) = queue.recv().await else { return };
            waiting.push_back(first);
        }
        let free = MAX_ADDITIONS - waiting.len();
        waiting.extend(std::iter::from_fn(|| queue.try_recv().ok()).take(free));
        let additions = batch(waiting.iter().map(|queued| (queued.addition)()));
        let (count, next) = (additions.len(), Instant::now() + interval);
        let body = json!({ "additions": additions });
        let response = call_once(&rest, HttpMethod::POST, &path, body, SHARED_TIMEOUT).await;
        for (index, queued) in waiting.drain(..count).enumerate() {
            // The application may have dropped the message.
            _ = queued.result.send(result_of(&response, index));
        }
        sleep_until(next).await;
    }
}

/// The first additions that fit into one request, and at least one. A request may name a message only once.
fn batch(additions: impl Iterator<Item = Value>) -> Vec<Value> {
    let (mut batch, mut bytes) = (Vec::<Value>::new(), 0);
    let mut streams = HashSet::new();
    for addition in additions {
        bytes += addition.to_string().len() + 1;
        if !streams.insert(addition["stream"].to_string()) || (bytes > BATCH_BYTES && !batch.is_empty()) {
            break;
        }
        batch.push(addition);
    }
    batch
}

fn result_of(response: &Result<Value>, index: usize) -> Result<Added> {
    let copy = |error: &Error| {
        error.downcast_ref::<Refusal>().map_or_else(|| anyhow!("{error:#}"), |refusal| refusal.clone().into())
    };
    let result = &response.as_ref().map_err(copy)?["results"][index];
    if result["state"] == "refused" {
        return Err(Refusal::of(&Answer { status: 200, body: result.clone() }).into());
    }
    Added::deserialize(result).context("unexpected result of an addition")
}

async fn call_once(
    rest: &Rest,
    method: HttpMethod,
    path: &str,
    body: Value,
    limit: Duration,
) -> Result<Value> {
    timeout(limit, rest.call(method, path, Some(body))).await.context("no response in time")??.parse()
}

pub(super) async fn repeat<T, F: Future<Output = Result<T>>>(request: impl Fn() -> F) -> Result<T> {
    let (begun, mut waits) = (Instant::now(), ReconnectBackoff::new(WAITS, random_writer().as_u128() as u64));
    loop {
        let error = match request().await {
            Err(error) if is_transient(&error) && begun.elapsed() < PATIENCE => error,
            result => return result,
        };
        let asked = error.downcast_ref::<Refusal>().and_then(|refusal| refusal.retry_after);
        sleep(waits.wait().max(asked.unwrap_or_default())).await;
    }
}

/// Whether the same request may succeed soon.
pub(crate) fn is_transient(error: &Error) -> bool {
    error.downcast_ref::<Refusal>().is_none_or(|refusal| {
        matches!(refusal.status, 408 | 429 | 500..)
            || refusal.code.is_some_and(|code| code.is_transient() || code == ErrorCode::Unknown)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_ends_at_its_size_or_at_a_repeated_message() {
        let count = |streams: &[u8], bytes| {
            batch(streams.iter().map(|stream| json!({ "stream": stream, "text": "x".repeat(bytes) }))).len()
        };
        assert_eq!(count(&[1, 2, 3, 4, 5], 10), 5);
        assert_eq!(count(&[1, 2, 3, 4, 5], 16_300), 3);
        assert_eq!(count(&[1, 2, 1, 3], 10), 2);
    }
}
