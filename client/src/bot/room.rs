//! A bot in one room: reads behind its position, calls the handler, sends the answer, saves the position.

use std::{
    collections::HashMap,
    convert::Infallible,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Error, Result};
use protocol::{Body, Entry, ErrorCode, Kind, RoomId, Seq, UserId, mentions::Mentions};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{Bot, BotAnswer, BotMessage, BotProblem};
use crate::{
    backoff::ReconnectBackoff,
    builder::random_writer,
    error::WaitError,
    rest::{HttpMethod, Refusal},
};

/// The position is saved after so many messages: at most these are handled again after a crash.
const SAVE_MESSAGES: usize = 20;
/// It is also saved this often, if it has moved.
const SAVE_EVERY: Duration = Duration::from_secs(1);
/// Upper bounds of the wait after a first failure, and after any.
const WAITS: (Duration, Duration) = (Duration::from_millis(400), Duration::from_secs(30));
/// Authors of whom it is remembered whether they are bots. Beyond that, all are looked up again.
const AUTHORS: usize = 10_000;

/// How far the room is handled.
#[derive(Debug, Default, Clone, Copy)]
struct Progress {
    /// The last entry that is handled.
    position: Seq,
    /// The last one of which the server knows that.
    saved: Seq,
    /// Messages that were handled since the position was saved.
    unsaved: usize,
}

#[derive(Deserialize)]
struct Position {
    after: Seq,
}

pub(super) struct RoomBot<'a> {
    bot: &'a Bot,
    room: RoomId,
    me: UserId,
    progress: Mutex<Progress>,
}

impl<'a> RoomBot<'a> {
    pub(super) fn new(bot: &'a Bot, room: RoomId) -> Self {
        Self { bot, room, me: bot.rest.session().user.id, progress: Mutex::default() }
    }

    pub(super) async fn run(
        self,
        mut handler: impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<()> {
        // First, because its refusal says better than that of the socket what is wrong with the token or the room.
        let after = self.load_position().await?;
        tokio::select! {
            failed = self.read(after, &mut handler) => failed,
            failed = self.save_regularly() => failed,
            never = self.watch_connection() => match never {},
            // Also while a handler runs.
            ending = self.bot.client.ended() => Err(WaitError::Ended(ending).into()),
        }
    }

    async fn read(
        &self,
        after: Seq,
        handler: &mut impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<()> {
        let mut entries = self.bot.client.entries(self.room, Some(after));
        let mut is_bot = HashMap::new();
        loop {
            match entries.wait_next().await {
                Ok(entry) => {
                    let is_handled = self.is_for_handler(&entry, &mut is_bot).await?;
                    if is_handled && let Some(answer) = self.call_handler(&entry, handler).await? {
                        self.send(&entry, &answer).await?;
                    }
                    self.advance(entry.seq, is_handled).await?;
                }
                Err(missing @ WaitError::Missing { .. }) => self.report_skipped(None, missing.into()),
                // The server was restored from a backup, which has another position, too.
                Err(WaitError::Reset { .. }) => {
                    entries = self.bot.client.entries(self.room, Some(self.load_position().await?));
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    async fn is_for_handler(&self, entry: &Entry, is_bot: &mut HashMap<UserId, bool>) -> Result<bool> {
        if !entry.kind.is_message() || entry.body.is_none() || entry.from == self.me {
            return Ok(false);
        }
        if self.bot.includes_bots {
            return Ok(true);
        }
        if !is_bot.contains_key(&entry.from) {
            let query = Some(json!({ "ids": [entry.from] }));
            let users: Value =
                self.request(HttpMethod::POST, "/v1/users/query", query, Some(entry.seq)).await?;
            if is_bot.len() >= AUTHORS {
                is_bot.clear();
            }
            is_bot.insert(entry.from, users["items"][0]["bot"] == true);
        }
        Ok(!is_bot[&entry.from])
    }

    async fn call_handler(
        &self,
        entry: &Entry,
        handler: &mut impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<Option<BotAnswer>> {
        let mut waits = waits();
        loop {
            match handler(BotMessage::new(self.me, self.room, entry.clone())).await {
                Ok(answer) => return Ok(answer),
                Err(error) => self.report_retrying(Some(entry.seq), error),
            }
            sleep(waits.wait()).await;
            if self.is_gone(entry.seq).await? {
                return Ok(None);
            }
        }
    }

    /// Whether a message has been deleted or removed since it was read.
    async fn is_gone(&self, seq: Seq) -> Result<bool> {
        let path = self.path(&format!("entries?limit=1&after={}", seq.saturating_sub(1)));
        let page: Value = self.request(HttpMethod::GET, &path, None, Some(seq)).await?;
        let now = &page["entries"][0];
        Ok(now["seq"] != seq || now["body"].is_null())
    }

    async fn send(&self, entry: &Entry, answer: &BotAnswer) -> Result<()> {
        let (path, seq) = (self.path(&format!("entries/{}/answer", entry.seq)), Some(entry.seq));
        let refused = match answer.body_for(entry) {
            Ok(body) => {
                let request = Some(json!({ "body": body, "kind": answer.kind }));
                match self.request::<Value>(HttpMethod::PUT, &path, request, seq).await {
                    Err(error) if is_about_answer(&error, &answer.kind, &body) => error,
                    sent => return sent.map(drop),
                }
            }
            Err(error) => error.into(),
        };
        self.report_skipped(seq, refused);
        Ok(())
    }

    async fn load_position(&self) -> Result<Seq> {
        *self.progress() = Progress::default();
        let Position { after } = self.request(HttpMethod::GET, &self.path("position"), None, None).await?;
        *self.progress() = Progress { position: after, saved: after, unsaved: 0 };
        Ok(after)
    }

    async fn advance(&self, seq: Seq, is_handled: bool) -> Result<()> {
        let is_due = {
            let mut progress = self.progress();
            progress.position = seq;
            progress.unsaved += usize::from(is_handled);
            progress.unsaved >= SAVE_MESSAGES
        };
        if is_due { self.save().await } else { Ok(()) }
    }

    async fn save_regularly(&self) -> Result<()> {
        loop {
            sleep(SAVE_EVERY).await;
            self.save().await?;
        }
    }

    async fn save(&self) -> Result<()> {
        let path = self.path("position");
        // Each attempt takes the position anew: it may have gone back meanwhile.
        let attempt = || async {
            let Progress { position, saved, unsaved } = *self.progress();
            if position > saved {
                let body = Some(json!({ "after": position }));
                self.bot.rest.fetch::<Value>(HttpMethod::PUT, &path, body).await?;
                let mut progress = self.progress();
                progress.saved = position.min(progress.position);
                progress.unsaved = progress.unsaved.saturating_sub(unsaved);
            }
            Ok(())
        };
        self.repeat(None, attempt).await
    }

    /// Reports why there is no connection, once for each reason.
    async fn watch_connection(&self) -> Infallible {
        let mut reported = None;
        loop {
            sleep(SAVE_EVERY).await;
            let error = self.bot.client.connect_error();
            if let Some(error) = error.clone().filter(|_| error != reported) {
                self.report_retrying(None, error.into());
            }
            reported = error;
        }
    }

    async fn request<T: DeserializeOwned>(
        &self,
        method: HttpMethod,
        path: &str,
        body: Option<Value>,
        seq: Option<Seq>,
    ) -> Result<T> {
        self.repeat(seq, || self.bot.rest.fetch(method.clone(), path, body.clone())).await
    }

    /// Repeats a request until it succeeds, or waiting does not help. `Rest::fetch` has done the short waits for the rate limit.
    async fn repeat<T, F: Future<Output = Result<T>>>(
        &self,
        seq: Option<Seq>,
        request: impl Fn() -> F,
    ) -> Result<T> {
        let mut waits = waits();
        loop {
            let error = match request().await {
                Err(error) if error.downcast_ref().is_none_or(may_pass) => error,
                answer => return answer,
            };
            let asked = error.downcast_ref::<Refusal>().and_then(|refusal| refusal.retry_after);
            self.report_retrying(seq, error);
            sleep(asked.unwrap_or_else(|| waits.wait())).await;
        }
    }

    fn path(&self, rest: &str) -> String {
        format!("/v1/rooms/{}/{rest}", self.room)
    }

    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("no holder panics")
    }

    fn report_retrying(&self, seq: Option<Seq>, error: Error) {
        (self.bot.report)(BotProblem { room: self.room, seq, is_skipped: false, error });
    }

    fn report_skipped(&self, seq: Option<Seq>, error: Error) {
        (self.bot.report)(BotProblem { room: self.room, seq, is_skipped: true, error });
    }
}

fn waits() -> ReconnectBackoff {
    ReconnectBackoff::new(WAITS, random_writer().as_u128() as u64)
}

/// Whether the same request may succeed later.
fn may_pass(refusal: &Refusal) -> bool {
    refusal.code == Some(ErrorCode::Muted) || refusal.status >= 500 || [408, 429].contains(&refusal.status)
}

/// Whether the server refuses only this answer. What it would refuse for every message ends the bot instead, which loses none.
fn is_about_answer(error: &Error, kind: &Kind, body: &Body) -> bool {
    error.downcast_ref::<Refusal>().is_some_and(|refusal| match refusal.code {
        Some(ErrorCode::Invalid | ErrorCode::NotFound) => true,
        Some(ErrorCode::Forbidden) => Mentions::of(kind, body).is_some_and(|mentions| mentions.room),
        _ => refusal.status == 413,
    })
}
