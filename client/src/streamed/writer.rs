//! Takes a streamed message from its start to its end: writes it, or waits while another writer does.

use std::{
    collections::HashSet,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Result, anyhow};
use futures_util::{Stream, StreamExt};
use protocol::{ErrorCode, LeaseId, RoomId, streamed::EndReason};
use serde_json::json;
use tokio::{
    sync::Notify,
    time::{sleep, timeout},
};

use super::{
    message::{NewStream, SentStream, Source, StreamItem, source_of},
    outgoing::OutgoingText,
    requests::{Added, Requests, Started, repeat},
};
use crate::{
    builder::random_writer,
    rest::{HttpMethod, Refusal, Rest},
};

/// Most messages that one text fills.
pub const MAX_PARTS: usize = 20;
/// Between the additions of a writer who has nothing new. With the wait for the shared request, that is twice a second.
const KEEP_ALIVE: Duration = Duration::from_millis(400);
/// Between the additions of a writer who waits for another.
const POLL: Duration = Duration::from_secs(1);

/// A text has filled [`MAX_PARTS`] messages. They are stored, and the rest was not read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the text does not fit into {MAX_PARTS} messages, so its end is missing")]
pub struct TooLong;

/// The text is needed again, although its stream has not failed.
#[derive(Debug, thiserror::Error)]
#[error("another copy has taken the answer over, and has not finished it")]
pub(crate) struct TakenOver;

/// What a writer does when its stream has failed, or is gone because another writer has replaced it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    /// Lets the message end.
    End,
    /// Leaves the message unfinished, because the caller tries again with a new stream.
    Repeat,
}

/// Sends streamed messages. Use one for all messages of a token, because they share its requests. It has no keys, so it refuses an
/// encrypted room before it sends any content.
///
/// ```no_run
/// use futures_util::stream;
/// use rookery_client::{Rest, protocol::RoomId, streamed::{NewStream, StreamWriter}};
///
/// # async fn run(rest: Rest, room: RoomId) -> anyhow::Result<()> {
/// let writer = StreamWriter::new(rest);
/// writer.send(&NewStream::new(room, "report-17"), stream::iter(["The boiler ", "is hot."])).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct StreamWriter {
    requests: Requests,
    is_backend: bool,
    /// The rooms that were not encrypted when they were looked up.
    plain_rooms: Mutex<HashSet<RoomId>>,
}

impl StreamWriter {
    /// The writer of a bot, from [`Rest::sign_in_with_token`]. Call it within a tokio runtime.
    pub fn new(rest: Rest) -> Self {
        Self {
            requests: Requests::new(rest, "/v1", Duration::from_millis(100)),
            is_backend: false,
            plain_rooms: Mutex::default(),
        }
    }

    /// The writer of a backend, from [`Rest::with_token`] with its API key. Call it within a tokio runtime.
    pub fn for_backend(rest: Rest) -> Self {
        Self {
            requests: Requests::new(rest, "/v1/backend", Duration::from_millis(50)),
            is_backend: true,
            plain_rooms: Mutex::default(),
        }
    }

    /// Writes a message, and returns when it has ended. `items` is polled only once this writer holds the message, and is dropped
    /// when a member stops the message or another writer takes over.
    ///
    /// # Errors
    /// The error of a failed item, after the message was stored as interrupted; [`TooLong`]; a [`Refusal`]; or when the server has
    /// been unreachable for two minutes.
    pub async fn send<T: Into<StreamItem>>(
        &self,
        message: &NewStream,
        items: impl Stream<Item = T> + Send,
    ) -> Result<SentStream> {
        self.write(message, source_of(items), OnFailure::End).await?
    }

    /// The inner error is that of the stream, which says nothing about this server.
    pub(crate) async fn write(
        &self,
        message: &NewStream,
        source: Source<'_>,
        on_failure: OnFailure,
    ) -> Result<Result<SentStream>> {
        if let Some(room) = self.encryptable_room(message) {
            Box::pin(repeat(|| self.require_plain(room))).await?;
        }
        let lease = LeaseId::from_u128(random_writer().as_u128());
        let mut attempt = Attempt {
            writer: self,
            on_failure,
            lease,
            source: Some(source),
            has_begun: false,
            text: SharedText::default(),
            sent: SentStream::default(),
            is_too_long: false,
        };
        // Boxed, so that the futures of callers stay small.
        let has_ended = Box::pin(attempt.run(message)).await?;
        let failure = attempt.text.lock().take_failure();
        match failure {
            Some(error) => Ok(Err(error)),
            None if attempt.is_too_long => Err(TooLong.into()),
            None if has_ended => Ok(Ok(attempt.sent)),
            None => Ok(Err(TakenOver.into())),
        }
    }

    /// A backend's rooms are never encrypted.
    fn encryptable_room(&self, message: &NewStream) -> Option<RoomId> {
        message.room.parse().ok().filter(|_| !self.is_backend)
    }

    /// Fails with [`ErrorCode::Encrypted`] if the room is encrypted. A room that is not encrypted is looked up only once.
    pub(crate) async fn require_plain(&self, room: RoomId) -> Result<()> {
        if self.plain_rooms().contains(&room) {
            return Ok(());
        }
        if self.requests.rest.is_encrypted(room).await? {
            let (code, detail) = (
                Some(ErrorCode::Encrypted),
                "the room is encrypted, so the plaintext was not sent".to_owned(),
            );
            return Err(Refusal {
                status: 409,
                code,
                detail,
                retry_after: None,
                seq: None,
                second_factors: None,
            }
            .into());
        }
        self.plain_rooms().insert(room);
        Ok(())
    }

    fn plain_rooms(&self) -> MutexGuard<'_, HashSet<RoomId>> {
        self.plain_rooms.lock().expect("no holder panics")
    }
}

/// The text that a message's stream extends, and that the shared request reads.
#[derive(Clone, Default)]
struct SharedText(Arc<(Mutex<OutgoingText>, Notify)>);

impl SharedText {
    fn lock(&self) -> MutexGuard<'_, OutgoingText> {
        self.0.0.lock().expect("no holder panics")
    }

    /// Takes items until the current part is complete.
    async fn fill_from(&self, source: &mut Source<'_>) {
        while self.lock().end().is_none() {
            let item = source.next().await;
            self.lock().push(item);
            self.0.1.notify_one();
            // A stream that is always ready must not keep the additions from being sent.
            tokio::task::yield_now().await;
        }
    }

    async fn news(&self) {
        while !self.lock().has_news() {
            self.0.1.notified().await;
        }
    }
}

/// What follows after writing a part, or after waiting for it.
enum Next {
    /// A start, which takes the part over or says how it has ended.
    Start,
    Discarded,
    /// The caller's next attempt.
    Repeat,
}

/// One attempt to write a text, with one stream and one lease.
struct Attempt<'a> {
    writer: &'a StreamWriter,
    on_failure: OnFailure,
    lease: LeaseId,
    /// `None` once its text is of no more use.
    source: Option<Source<'a>>,
    /// Whether the stream has been polled.
    has_begun: bool,
    text: SharedText,
    sent: SentStream,
    is_too_long: bool,
}

impl Attempt<'_> {
    /// Returns `false` if the caller has to try again.
    async fn run(&mut self, message: &NewStream) -> Result<bool> {
        for number in 1..=MAX_PARTS {
            if self.source.is_none() {
                // A start could take the next part from the writer who has its text.
                return Ok(self.on_failure == OnFailure::End);
            }
            let has_ended = self.end_part(&message.part(number), number == MAX_PARTS).await?;
            if !has_ended || self.sent.end != Some(EndReason::Continued) {
                return Ok(has_ended);
            }
        }
        self.is_too_long = true;
        Ok(true)
    }

    /// Writes a part or waits for it. Returns as [`Self::run`].
    async fn end_part(&mut self, part: &NewStream, is_last: bool) -> Result<bool> {
        let (path, start) = (part.path(), part.clone().field("lease", self.lease.to_string()).fields);
        let (mut is_first, mut is_own) = (true, false);
        self.sent.end = None;
        loop {
            let started = self.writer.requests.call(HttpMethod::PUT, &path, start.clone()).await?;
            let next = match serde_json::from_value(started)? {
                Started::Open { stream, capacity } => {
                    is_own = true;
                    self.hold(stream, capacity, is_last).await?
                }
                Started::Held { stream } => self.wait(stream).await?,
                Started::Ended { seq, end, text } => {
                    self.sent.seqs.extend(seq);
                    self.sent.end = end;
                    self.pass_part(&text.unwrap_or_default(), is_own);
                    if end == Some(EndReason::Continued) && !is_first && !is_own {
                        // The writer of this part gets the next part first.
                        sleep(POLL).await;
                    }
                    return Ok(true);
                }
            };
            match next {
                Next::Start => is_first = false,
                Next::Discarded => return Ok(true),
                Next::Repeat => return Ok(false),
            }
        }
    }

    /// Notes the stored text of a part. A stream that has begun can only continue its own text.
    fn pass_part(&mut self, stored: &str, is_own: bool) {
        if !self.has_begun {
            self.text.lock().skip(stored);
        } else if !is_own || self.text.lock().part_text() != stored {
            self.source = None;
        }
    }

    /// Writes the part that this writer holds.
    async fn hold(&mut self, stream: String, capacity: usize, is_last: bool) -> Result<Next> {
        let mut source =
            self.source.take().ok_or_else(|| anyhow!("the server has reopened an ended message"))?;
        let text = self.text.clone();
        text.lock().begin_part(capacity);
        self.has_begun = true;
        let fill = async {
            text.fill_from(&mut source).await;
            std::future::pending().await
        };
        let added = tokio::select! {
            added = self.send_additions(&stream, is_last) => added?,
            never = fill => never,
        };
        self.source = (text.lock().end() == Some(EndReason::Continued)).then_some(source);
        match added {
            None => Ok(Next::Repeat),
            Some(Added::Ended { seq }) => Ok(seq.map_or(Next::Discarded, |_| Next::Start)),
            Some(_) => self.wait(stream).await,
        }
    }

    /// Returns the first result that is not `open`, or `None` if the stream has failed and the caller tries again.
    async fn send_additions(&mut self, stream: &str, is_last: bool) -> Result<Option<Added>> {
        let (text, stream, lease) = (self.text.clone(), stream.to_owned(), self.lease);
        let addition = move || {
            let mut outgoing = text.lock();
            let (offset, text, status) = outgoing.next_addition();
            json!({ "stream": stream, "lease": lease, "offset": offset, "text": text, "status": status })
        };
        loop {
            _ = timeout(KEEP_ALIVE, self.text.news()).await;
            let end = self.text.lock().end();
            let added = match end {
                None => self.writer.requests.add(addition.clone()).await?,
                Some(EndReason::Interrupted) if self.on_failure == OnFailure::Repeat => return Ok(None),
                Some(end) => {
                    self.is_too_long = is_last && end == EndReason::Continued;
                    let mut last = addition();
                    last["end"] = json!(if self.is_too_long { EndReason::Interrupted } else { end });
                    self.writer.requests.end(last).await?
                }
            };
            let Added::Open { length } = added else { return Ok(Some(added)) };
            self.text.lock().acknowledge(length)?;
        }
    }

    /// Waits while another writer holds the part.
    async fn wait(&mut self, stream: String) -> Result<Next> {
        if self.has_begun {
            self.source = None;
        }
        let addition = json!({ "stream": stream, "lease": self.lease, "offset": 0 });
        let addition = move || addition.clone();
        loop {
            sleep(POLL).await;
            match self.writer.requests.add(addition.clone()).await? {
                Added::Ended { seq } => return Ok(seq.map_or(Next::Discarded, |_| Next::Start)),
                Added::Held => {}
                _ if self.source.is_some() => return Ok(Next::Start),
                _ if self.on_failure == OnFailure::Repeat => return Ok(Next::Repeat),
                Added::Vacant | Added::Open { .. } => {}
            }
        }
    }
}

#[cfg(test)]
mod tests;
