//! A bot in one room: reads behind its position, calls the handler, sends the answer, saves the position.

mod current;
mod history;

use std::{
    collections::HashMap,
    convert::Infallible,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Error, Result, anyhow, ensure};
use protocol::{
    Body, Entry, ErrorCode, Kind, Millis, RoomId, Seq, UserId, encryption::is_sealed, mentions::Mentions,
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::sleep;

use self::{current::CurrentPage, history::history_end};
use super::{
    Bot, BotAnswer, BotMessage, BotProblem,
    message::{AnswerStream, with_last_words},
};
use crate::{
    backoff::ReconnectBackoff,
    builder::random_writer,
    encryption::{Draft, EncryptionError, EntryState, OpenedEntry, lasting_refusal},
    error::WaitError,
    rest::{HttpMethod, Refusal},
    streamed::{NewStream, OnFailure, TakenOver, TooLong, is_transient},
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
    /// The time of that entry, if it was handled in this run.
    check: Option<Millis>,
    /// The last one of which the server knows that.
    saved: Seq,
    /// Messages that were handled since the position was saved.
    unsaved: usize,
    /// The keys of messages from this time on include it.
    dated_keys_from: Option<Millis>,
}

impl Progress {
    fn move_to(&mut self, seq: Seq, at: Millis) {
        (self.position, self.check) = (seq, Some(at));
    }
}

/// How an attempt to answer has ended.
enum Attempt {
    Ended,
    /// The handler or its stream has failed, which counts towards the bot's attempts.
    Failed(Error),
    /// The text is needed again for another reason.
    Lost(Error),
}

#[derive(Deserialize)]
struct Position {
    after: Seq,
    check: Option<Millis>,
    dated_keys_from: Option<Millis>,
}

pub(super) struct RoomBot<'a> {
    bot: &'a Bot,
    room: RoomId,
    me: UserId,
    /// A first start leaves out the entries from before this time.
    history_end: Millis,
    progress: Mutex<Progress>,
}

impl<'a> RoomBot<'a> {
    pub(super) fn new(bot: &'a Bot, room: RoomId) -> Self {
        let history_end = if bot.includes_history { 0 } else { history_end() };
        Self { bot, room, me: bot.rest.session().user.id, history_end, progress: Mutex::default() }
    }

    pub(super) async fn run(
        self,
        mut handler: impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<()> {
        // First, because its refusal says better than that of the socket what is wrong with the token or the room.
        let after = self.load_position().await?;
        if let Some(encryption) = &self.bot.encryption {
            // The first messages may be from before the room was encrypted.
            self.repeat(None, || encryption.is_encrypted(self.room)).await?;
        }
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
        let (mut is_bot, mut page) = (HashMap::new(), None);
        loop {
            match entries.wait_opened().await {
                Ok(OpenedEntry { entry, state: EntryState::Waiting }) => {
                    self.report_retrying(Some(entry.seq), anyhow!("this device does not have its key yet"));
                }
                Ok(OpenedEntry { entry, state }) => {
                    self.check_readable(&entry, state).await?;
                    let is_handled = self.is_for_handler(&entry, &mut is_bot).await?;
                    if is_handled {
                        self.handle(&entry, &mut page, handler).await?;
                    }
                    self.advance(&entry, is_handled).await?;
                }
                Err(missing @ WaitError::Missing { .. }) => self.report_skipped(None, missing.into()),
                // The server was restored from a backup, which has another position, too.
                Err(WaitError::Reset { .. }) => {
                    page = None;
                    entries = self.bot.client.entries(self.room, Some(self.load_position().await?));
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Reports an entry that will have no body. Fails at a sealed one without keys, so that the position stays before it.
    async fn check_readable(&self, entry: &Entry, state: EntryState) -> Result<()> {
        let seq = Some(entry.seq);
        match state {
            EntryState::Withheld => self.report_skipped(seq, anyhow!("it is from before the bot was let in")),
            EntryState::Rejected => self.report_skipped(seq, anyhow!("it is forged or damaged")),
            _ if self.bot.encryption.is_none() && entry.body.as_ref().is_some_and(is_sealed) => {
                let room: Value =
                    self.request(HttpMethod::GET, &format!("/v1/rooms/{}", self.room), None, seq).await?;
                ensure!(room["encrypted"] != true, "the room is encrypted: use `Bot::with_encryption`");
            }
            _ => {}
        }
        Ok(())
    }

    async fn is_for_handler(&self, entry: &Entry, is_bot: &mut HashMap<UserId, bool>) -> Result<bool> {
        if !entry.kind.is_message() || entry.body.is_none() || entry.from == self.me || entry.is_imported() {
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

    /// Calls the handler until it succeeds or has no attempt left, and sends its answer or the failure text.
    async fn handle(
        &self,
        sent: &Entry,
        page: &mut Option<CurrentPage>,
        handler: &mut impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<()> {
        let (mut waits, mut attempts_left) = (waits(), self.bot.attempts.get());
        while let Some(entry) = self.as_it_is_now(sent, page).await? {
            let message = BotMessage::new(self.me, self.room, entry.clone(), self.progress().dated_keys_from);
            let is_last = attempts_left == 1;
            let outcome = match handler(message).await {
                Ok(Some(answer)) if answer.stream.is_some() => self.stream(&entry, &answer, is_last).await?,
                Ok(Some(answer)) => return self.send(&entry, &answer).await,
                Ok(None) => break,
                Err(error) if is_last => return self.give_up(&entry, error).await,
                Err(error) => Attempt::Failed(error),
            };
            let error = match outcome {
                Attempt::Ended => break,
                Attempt::Failed(error) => {
                    attempts_left -= 1;
                    error
                }
                Attempt::Lost(error) => error,
            };
            self.report_retrying(Some(entry.seq), error);
            sleep(waits.wait()).await;
            *page = None;
        }
        Ok(())
    }

    async fn give_up(&self, entry: &Entry, error: Error) -> Result<()> {
        self.report_skipped(Some(entry.seq), error);
        match self.bot.failure_text.as_str() {
            "" => Ok(()),
            text => self.send(entry, &BotAnswer::text(text)).await,
        }
    }

    async fn send(&self, entry: &Entry, answer: &BotAnswer) -> Result<()> {
        let refused = match answer.draft_for(entry) {
            Ok(draft) => match self.deliver(entry, &draft).await {
                Err(error) if is_about_answer(&error, &draft.kind, &draft.body) => error,
                sent => return sent,
            },
            Err(error) => error.into(),
        };
        self.report_skipped(Some(entry.seq), refused);
        Ok(())
    }

    /// Writes a streamed answer until it has ended. In the last attempt, a failure ends it with the failure text.
    async fn stream(&self, entry: &Entry, answer: &BotAnswer, is_last: bool) -> Result<Attempt> {
        let skip = |error| {
            self.report_skipped(Some(entry.seq), error);
            Ok(Attempt::Ended)
        };
        // The server would refuse it, but must not be trusted to do so.
        if self.bot.encryption.as_ref().is_some_and(|encryption| encryption.is_known_encrypted(self.room)) {
            return skip(anyhow!("an answer can't be streamed in an encrypted room"));
        }
        let Some(source) = answer.stream.as_ref().and_then(AnswerStream::take) else {
            return skip(anyhow!("a clone of this answer has used its stream"));
        };
        let Draft { kind, target, body, .. } = answer.draft_for(entry)?;
        let message = NewStream::new(self.room, format!("answer-{}", entry.seq))
            .field("reply_to", target)
            .field("question", entry.seq)
            .field("body", json!(body));
        let (source, on_failure) = if is_last {
            (with_last_words(source, self.bot.failure_text.clone()), OnFailure::End)
        } else {
            (source, OnFailure::Repeat)
        };
        let error = match self.bot.writer.write(&message, source, on_failure).await {
            Ok(Ok(_)) => return Ok(Attempt::Ended),
            Ok(Err(error)) if error.is::<TakenOver>() => return Ok(Attempt::Lost(error)),
            Ok(Err(error)) if is_last => return skip(error),
            Ok(Err(error)) => return Ok(Attempt::Failed(error)),
            Err(error) => error,
        };
        let is_refused = has_code(&error, ErrorCode::Encrypted) || has_code(&error, ErrorCode::TooLarge);
        if is_refused || error.is::<TooLong>() || is_about_answer(&error, &kind, &body) {
            return skip(error);
        }
        if is_transient(&error) || has_code(&error, ErrorCode::Muted) {
            Ok(Attempt::Lost(error))
        } else {
            Err(error)
        }
    }

    /// Sends an answer, sealed if the room is encrypted. The server keeps the first one, whatever later ones contain.
    async fn deliver(&self, entry: &Entry, draft: &Draft) -> Result<()> {
        let Some(encryption) = &self.bot.encryption else {
            // The message may be from before the room was encrypted.
            self.repeat(Some(entry.seq), || self.bot.writer.require_plain(self.room)).await?;
            return self.put(entry, draft, &draft.body).await;
        };
        if !encryption.is_known_encrypted(self.room) {
            match self.put(entry, draft, &draft.body).await {
                Err(error) if has_code(&error, ErrorCode::Encrypted) => {
                    encryption.remember_encrypted(self.room)
                }
                sent => return sent,
            }
        }
        let (mut retries, mut refresh) = (encryption.retries(), false);
        loop {
            match encryption.seal(self.room, draft, refresh).await {
                Ok(body) => match self.put(entry, draft, &body).await {
                    Err(error) if has_code(&error, ErrorCode::StaleKeys) => {}
                    sent => return sent,
                },
                Err(error) if lasting_refusal(&error).is_some() => return Err(error.into()),
                Err(error) => self.report_retrying(Some(entry.seq), error.into()),
            }
            if std::mem::replace(&mut refresh, true) {
                retries.wait().await;
            }
        }
    }

    async fn put(&self, &Entry { seq, at, .. }: &Entry, draft: &Draft, body: &Body) -> Result<()> {
        let (path, request) = (
            self.path(&format!("entries/{seq}/answer")),
            json!({ "body": body, "kind": draft.kind, "check": at }),
        );
        self.request::<Value>(HttpMethod::PUT, &path, Some(request), Some(seq)).await.map(drop)
    }

    async fn load_position(&self) -> Result<Seq> {
        *self.progress() = Progress::default();
        let Position { after, check, dated_keys_from } =
            self.request(HttpMethod::GET, &self.path("position"), None, None).await?;
        *self.progress() = Progress { position: after, saved: after, dated_keys_from, ..Progress::default() };
        let mut start = (after, check);
        if check.unwrap_or(0) < self.history_end
            && let Some((seq, at)) = self.skip_history(after).await?
        {
            start = (seq, Some(at));
        }
        let (after, check) = start;
        if let Some(at) = check {
            self.bot.client.note_entry(self.room, after, at);
        }
        Ok(after)
    }

    async fn advance(&self, entry: &Entry, is_handled: bool) -> Result<()> {
        let is_due = {
            let mut progress = self.progress();
            progress.move_to(entry.seq, entry.at);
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
            let Progress { position, check, saved, unsaved, .. } = *self.progress();
            if position > saved {
                let body = Some(json!({ "after": position, "check": check }));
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

fn has_code(error: &Error, code: ErrorCode) -> bool {
    error.downcast_ref::<Refusal>().is_some_and(|refusal| refusal.code == Some(code))
}

/// Whether the server refuses only this answer. What it would refuse for every message ends the bot instead, which loses none.
fn is_about_answer(error: &Error, kind: &Kind, body: &Body) -> bool {
    if let Some(error) = error.downcast_ref() {
        return matches!(error, EncryptionError::TooLarge | EncryptionError::Invalid(_));
    }
    error.downcast_ref::<Refusal>().is_some_and(|refusal| match refusal.code {
        Some(ErrorCode::Invalid | ErrorCode::NotFound) => true,
        Some(ErrorCode::Forbidden) => Mentions::of(kind, body).is_some_and(|mentions| mentions.room),
        _ => refusal.status == 413,
    })
}
