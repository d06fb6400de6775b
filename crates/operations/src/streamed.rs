//! Streamed messages. The room has the text and decides; these operations load and store what its replies ask for
//! (`docs/internals/decisions/0031-streamed-messages.md`).
//!
//! ```text
//!   start ──▶ reserve in the room ──▶ job ──▶ checkpoint ──▶ additions … ──▶ entry ──▶ delete the checkpoint
//! ```
//!
//! The job exists before the checkpoint, and is renewed until the checkpoint is gone. So every message ends, whichever step fails.

use std::sync::Arc;

use actors::{
    Clock, Rooms,
    streamed::{Addition, INTERRUPTED_AFTER, StreamedReply, StreamedRequest, WriteAccess, final_entry},
};
use protocol::{
    Body, Entry, ErrorCode, LeaseId, RoomId, Seq, StreamedId, UserId,
    streamed::{EndReason, StreamedMark},
};
use store::{
    Store,
    rules::{
        programs::{
            backends::{DataObject, is_system_user},
            streamed::{UnfinishedMessage, streamed_id},
        },
        reading::readable::Readable,
    },
    traits::documents::Record,
};
use telemetry::TraceContext;

use crate::{
    error::{Error, may_succeed_later},
    jobs::{JobQueue, job::Job},
};

/// A message to start.
#[derive(Debug)]
pub struct NewStream {
    /// Its room.
    pub room: RoomId,
    /// Its idempotency key, and who writes it.
    pub access: WriteAccess,
    /// Its author.
    pub from: UserId,
    /// The entry that it replies to.
    pub target: Option<Seq>,
    /// The user who may stop it.
    pub asked_by: Option<UserId>,
    /// Its body without the text.
    pub fields: Body,
}

/// A message as a writer finds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamState {
    /// This writer holds it.
    Open {
        /// The bytes that the room has of this writer's text.
        length: usize,
        /// The most bytes of the text in JSON.
        capacity: usize,
    },
    /// Another writer holds it.
    Held,
    /// The other writer is silent, and a start takes it over.
    Vacant,
    /// It is this entry, or was discarded.
    Ended(Option<Seq>),
}

/// Messages that are being written.
pub struct Streams {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) jobs: Arc<JobQueue>,
}

impl Streams {
    /// Starts a message, or takes it over from a silent writer. The caller has checked the author's account.
    ///
    /// # Errors
    /// The room's refusals for the author.
    pub async fn start_stream(&self, new: NewStream) -> Result<StreamState, Error> {
        let NewStream { room, access, .. } = new;
        match self.write(room, access, StreamedRequest::Write(access, None)).await? {
            StreamedReply::Ended(None) => self.create_stream(new).await?,
            StreamedReply::Vacant(message) => self.take_over(*message, access.lease).await?,
            reply => return state_of(&reply),
        }
        state_of(&self.write(room, access, StreamedRequest::Write(access, None)).await?)
    }

    /// Applies an addition. If it ends the message, the body gets `last_fields`, and this returns when the entry is stored.
    ///
    /// # Errors
    /// `invalid` or `too_large` for the addition; the room's refusal of the entry, which discards the message.
    pub async fn add_to_stream(
        &self,
        room: RoomId,
        access: WriteAccess,
        addition: Addition,
        last_fields: Option<Body>,
    ) -> Result<StreamState, Error> {
        let request = match last_fields {
            Some(fields) => StreamedRequest::End(access, addition, fields),
            None => StreamedRequest::Write(access, Some(addition)),
        };
        let reply = self.write(room, access, request).await?;
        let state = state_of(&reply)?;
        if let StreamedReply::Open { author_to_check, checkpoint, .. } = reply {
            if let Some(author) = author_to_check {
                self.require_author(room, streamed_id(access.writer), author).await?;
            }
            if let Some(checkpoint) = checkpoint {
                self.store_checkpoint(*checkpoint).await?;
            }
        }
        Ok(state)
    }

    /// Stores the text so far, unless the message has ended.
    ///
    /// # Errors
    /// `forbidden` unless `by` has asked for the message, has written it, or administers the room.
    pub async fn stop_stream(&self, room: RoomId, id: StreamedId, by: UserId) -> Result<(), Error> {
        self.ask_and_settle(room, id, StreamedRequest::Stop(id, by)).await.map(drop)
    }

    /// How the streamed message at `seq` has ended, with its text. `None` if it was not streamed, or is deleted.
    pub async fn ended_stream(&self, room: RoomId, seq: Seq) -> Result<Option<(EndReason, String)>, Error> {
        let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(None) };
        let ended = |entry: Entry| {
            let body = entry.body?;
            let text = body.parse::<DataObject>().ok()?.get("text")?.as_str()?.to_owned();
            Some((StreamedMark::of(&body)?.end, text))
        };
        Ok(log.entries(&[seq]).await?.remove(&seq).and_then(ended))
    }

    /// The job of a message: interrupts it, or enqueues itself for the time at which that may be due.
    pub(crate) async fn expire_stream(&self, room: RoomId, id: StreamedId) -> Result<(), Error> {
        // Most messages have ended by now, and their rooms need not be claimed.
        if self.checkpoint(room, id).await?.is_none() {
            return Ok(());
        }
        match self.ask_and_settle(room, id, StreamedRequest::Expire(id)).await {
            Ok(StreamedReply::Held(left)) => {
                Ok(self.jobs.enqueue(Job::ExpireStream { room, id }, left).await?)
            }
            Err(Error::Refused(refusal)) if !may_succeed_later(&refusal) => {
                self.remove_stream(room, id, None).await
            }
            other => other.map(drop),
        }
    }

    async fn create_stream(&self, new: NewStream) -> Result<(), Error> {
        let NewStream {
            room,
            access: WriteAccess { writer, account, lease },
            from,
            target,
            asked_by,
            fields,
        } = new;
        let message = UnfinishedMessage {
            room,
            writer,
            account,
            from,
            target,
            asked_by,
            fields,
            lease,
            started_at: self.clock.now(),
            attempt: 1,
            text: String::new(),
            is_text_inherited: false,
        };
        let id = message.id();
        let reserved = self.rooms.streamed(room, StreamedRequest::Reserve(Box::new(message.clone()))).await?;
        if let StreamedReply::Reserved(Some((person, owner))) = reserved
            && self.store.blocked_by(person).await?.contains(&owner)
        {
            self.remove_stream(room, id, None).await?;
            return Err(Error::new(ErrorCode::Blocked, "the other user has blocked the bot's owner"));
        }
        self.jobs.enqueue(Job::ExpireStream { room, id }, INTERRUPTED_AFTER).await?;
        // Of two writers that start at once, the one whose checkpoint is stored holds the message.
        if self.store.records().create(&message).await? {
            self.count_checkpoint(&message);
            self.rooms.streamed(room, StreamedRequest::Restore(Box::new(message))).await?;
        }
        Ok(())
    }

    /// The store decides between two writers, and keeps the replaced writer out if the room moves.
    async fn take_over(&self, vacant: UnfinishedMessage, lease: LeaseId) -> Result<(), Error> {
        let (room, id, attempt) = (vacant.room, vacant.id(), vacant.attempt);
        self.replace_checkpoint(vacant.taken_over(lease), |stored| stored.attempt == attempt).await?;
        let request = match self.checkpoint(room, id).await? {
            Some(stored) => StreamedRequest::Restore(Box::new(stored)),
            None => StreamedRequest::Remove(id, None),
        };
        Ok(self.rooms.streamed(room, request).await.map(drop)?)
    }

    async fn store_checkpoint(&self, message: UnfinishedMessage) -> Result<(), Error> {
        let (attempt, length) = (message.attempt, message.own_text().len());
        self.replace_checkpoint(message, |stored| {
            stored.attempt == attempt && stored.own_text().len() < length
        })
        .await
    }

    async fn replace_checkpoint(
        &self,
        new: UnfinishedMessage,
        is_outdated: impl Fn(&UnfinishedMessage) -> bool + Sync,
    ) -> Result<(), Error> {
        let change = |stored: Option<UnfinishedMessage>| stored.filter(&is_outdated).map(|_| new.clone());
        if let Some(stored) = self.store.records().change(new.key(), change).await? {
            self.count_checkpoint(&stored);
        }
        Ok(())
    }

    fn count_checkpoint(&self, message: &UnfinishedMessage) {
        self.rooms
            .counters()
            .checkpoint_bytes
            .add(serde_json::to_vec(message).map_or(0, |json| json.len() as u64));
    }

    async fn checkpoint(&self, room: RoomId, id: StreamedId) -> Result<Option<UnfinishedMessage>, Error> {
        Ok(self.store.records().get(UnfinishedMessage::key_of(room, id)).await?)
    }

    /// A message that neither the room nor the store knows counts as discarded.
    async fn write(
        &self,
        room: RoomId,
        access: WriteAccess,
        request: StreamedRequest,
    ) -> Result<StreamedReply, Error> {
        match self.ask_and_settle(room, streamed_id(access.writer), request).await? {
            StreamedReply::Unknown => Ok(StreamedReply::Ended(
                self.store.writer_mark(room, access.writer).await?.map(|mark| mark.seq),
            )),
            reply => Ok(reply),
        }
    }

    /// Asks the room, and completes a message that is ending or has ended.
    async fn ask_and_settle(
        &self,
        room: RoomId,
        id: StreamedId,
        request: StreamedRequest,
    ) -> Result<StreamedReply, Error> {
        let seq = match self.ask_room(room, id, request).await? {
            StreamedReply::Ending(message, end) => self.store_entry(&message, end).await?,
            StreamedReply::Ended(seq) if self.checkpoint(room, id).await?.is_some() => seq,
            reply => return Ok(reply),
        };
        self.remove_stream(room, id, seq).await?;
        Ok(StreamedReply::Ended(seq))
    }

    /// Gives the room the checkpoint if it lacks the message. `Unknown` then means that there is no checkpoint.
    async fn ask_room(
        &self,
        room: RoomId,
        id: StreamedId,
        request: StreamedRequest,
    ) -> Result<StreamedReply, Error> {
        let reply = match self.rooms.streamed(room, request.clone()).await {
            // The same as for a message that never existed, so that nobody can probe for rooms.
            Err(refusal) if refusal.code == ErrorCode::NotFound => return Ok(StreamedReply::Ended(None)),
            reply => reply?,
        };
        if reply != StreamedReply::Unknown {
            return Ok(reply);
        }
        let Some(stored) = self.checkpoint(room, id).await? else {
            // It may have ended since the first request.
            return Ok(self.rooms.streamed(room, request).await?);
        };
        self.require_author(room, id, stored.from).await?;
        let reply = match self.rooms.streamed(room, StreamedRequest::Restore(Box::new(stored))).await? {
            StreamedReply::Done => self.rooms.streamed(room, request).await?,
            ended => ended,
        };
        if reply == StreamedReply::Unknown { Err(changed_meanwhile()) } else { Ok(reply) }
    }

    /// Discards the message if the room refuses its entry for good.
    async fn store_entry(&self, message: &UnfinishedMessage, end: EndReason) -> Result<Option<Seq>, Error> {
        let (room, id) = (message.room, message.id());
        let Some(mut entry) = final_entry(message, end) else { return Ok(None) };
        entry.trace = TraceContext::current();
        self.require_author(room, id, message.from).await?;
        let posted = if is_system_user(message.account) {
            self.rooms.post_for_backend(room, entry).await
        } else {
            self.rooms.post(room, entry).await.map(|(seq, _)| seq)
        };
        match posted {
            Ok(seq) => Ok(Some(seq)),
            // Another entry has its key. The room says so at the next request.
            Err(refusal) if matches!(refusal.code, ErrorCode::Conflict | ErrorCode::Stored) => {
                refusal.seq.map(Some).ok_or_else(changed_meanwhile)
            }
            Err(refusal) if may_succeed_later(&refusal) => Err(refusal.into()),
            Err(refusal) => self.remove_stream(room, id, None).await.and(Err(refusal.into())),
        }
    }

    /// Discards the message if its author's account is out of use.
    async fn require_author(&self, room: RoomId, id: StreamedId, author: UserId) -> Result<(), Error> {
        if is_system_user(author) || self.store.user(author).await?.is_some_and(|account| account.may_act()) {
            return Ok(());
        }
        self.remove_stream(room, id, None).await?;
        Err(Error::new(ErrorCode::Disabled, "the author is disabled or erased"))
    }

    /// The room comes first: while the checkpoint exists, the job repeats this.
    async fn remove_stream(&self, room: RoomId, id: StreamedId, seq: Option<Seq>) -> Result<(), Error> {
        let removed = self.rooms.streamed(room, StreamedRequest::Remove(id, seq)).await;
        if let Some(refusal) = removed.err().filter(may_succeed_later) {
            return Err(refusal.into());
        }
        self.store.records::<UnfinishedMessage>().delete(UnfinishedMessage::key_of(room, id)).await?;
        Ok(())
    }
}

fn state_of(reply: &StreamedReply) -> Result<StreamState, Error> {
    Ok(match *reply {
        StreamedReply::Open { length, capacity, .. } => StreamState::Open { length, capacity },
        StreamedReply::Held(_) => StreamState::Held,
        StreamedReply::Vacant(_) => StreamState::Vacant,
        StreamedReply::Ended(seq) => StreamState::Ended(seq),
        StreamedReply::Done
        | StreamedReply::Reserved(_)
        | StreamedReply::Unknown
        | StreamedReply::Ending(..) => {
            return Err(changed_meanwhile());
        }
    })
}

/// The refusal of a request that has lost a race, and succeeds when it is repeated.
pub fn changed_meanwhile() -> Error {
    Error::new(ErrorCode::Unavailable, "the message has changed meanwhile: try again")
}
