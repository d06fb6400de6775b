//! Reading and sending messages outside a WebSocket session.
//!
//! * [`timeline`]: pages as a screen shows them; `pins`; `receipts`;
//! * [`threads`], and the list of [`followed_threads`]; `inbox`;
//! * `keyed`: messages that the server completes; [`shared`]: what the views of a room's readers all need.

mod blocked_replies;
pub mod followed_threads;
mod inbox;
mod keyed;
mod pins;
mod receipts;
pub mod shared;
pub mod threads;
pub mod timeline;

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, Users, rooms::NewEntry, session::Refusal};
use protocol::{
    Body, Entry, ErrorCode, Kind, Millis, RoomId, Seq, UserId, WriterId, client::HistoryFrom,
    current::CurrentMessage, server::Page, threads::ThreadReply,
};
use serde::Serialize;
use store::{
    Store,
    rules::reading::{readable::Readable, reader::ReadAs, timeline::versions},
    traits::log::DURABLE_INCARNATION,
};
use telemetry::TraceContext;

use crate::{
    error::Error, people::People, principal::SignedIn, quotas::Quotas, rate_limits::KeyedRateLimiter,
    room_access::DeferredRoom,
};

/// The messages of rooms, as a user may read them.
pub struct Messages {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) people: Arc<People>,
    /// Held while the pinned messages of a room change.
    pub(crate) pins: tokio::sync::RwLock<()>,
    /// Threads that a user follows or reads for the first time without taking part.
    pub(crate) new_threads: KeyedRateLimiter,
    pub(crate) shared_reads: shared::SharedReads,
}

impl Messages {
    /// Those of these messages that the user may read: none for a visitor of a public room that only members read.
    pub async fn current(
        &self,
        user: UserId,
        room: RoomId,
        seqs: &[Seq],
    ) -> Result<Vec<CurrentMessage>, Error> {
        match self.rooms.messages(user, room, seqs).await {
            Err(refusal) if refusal.code == ErrorCode::NotAMember => Ok(Vec::new()),
            found => Ok(found?),
        }
    }

    /// A message that the user may read, deleted or not.
    pub async fn message(&self, user: UserId, room: RoomId, seq: Seq) -> Result<CurrentMessage, Error> {
        self.rooms.messages(user, room, &[seq]).await?.pop().ok_or_else(no_such_message)
    }

    /// A message that the user may read and that is not deleted.
    pub async fn undeleted_message(
        &self,
        user: UserId,
        room: RoomId,
        seq: Seq,
    ) -> Result<CurrentMessage, Error> {
        let message = self.message(user, room, seq).await?;
        if message.entry.masked.is_some() { Err(no_such_message()) } else { Ok(message) }
    }

    /// The first message of the thread that a message is in, or would begin.
    pub async fn thread_root(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, Error> {
        Ok(root_of(&self.undeleted_message(user, room, seq).await?.entry))
    }

    /// A message as it was sent and its edits, and the position of older ones.
    pub async fn versions(
        &self,
        user: UserId,
        room: RoomId,
        seq: Seq,
        before: Option<Seq>,
    ) -> Result<(Vec<Entry>, Option<Seq>), Error> {
        let log =
            Readable::if_any(&*self.store, user, ReadAs::Anybody, room).await?.ok_or_else(no_such_message)?;
        let (items, older) = versions(&log, seq, before.unwrap_or(Seq::MAX)).await?;
        if items.is_empty() { Err(no_such_message()) } else { Ok((items, older)) }
    }

    /// The author of an entry that the user may read.
    pub async fn author(&self, user: UserId, room: RoomId, seq: Seq) -> Result<UserId, Error> {
        let page = self.rooms.page(user, room, Some(HistoryFrom::After(seq.saturating_sub(1))), 1).await?;
        Ok(page.entries.first().filter(|entry| entry.seq == seq).ok_or_else(no_such_message)?.from)
    }

    /// How many messages after `after` would be unread.
    pub async fn unread_after(&self, user: UserId, room: RoomId, after: Seq) -> Result<u64, Error> {
        Ok(self.rooms.unread_after(user, room, after).await?)
    }

    /// The incarnation of all durable logs, which a restore raises.
    pub fn incarnation(&self) -> u64 {
        DURABLE_INCARNATION.0 + self.store.incarnation_offset()
    }

    /// A page of the entries that the caller may read.
    pub async fn history_page(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        from: Option<HistoryFrom>,
        limit: usize,
    ) -> Result<Page, Error> {
        Ok(self.rooms.page(caller.user, room, from, limit).await?)
    }

    /// Advances a member's read mark.
    pub async fn mark_read(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        seq: Seq,
    ) -> Result<(), Error> {
        Ok(self.rooms.mark_read(&self.users, caller.user, room, seq).await?)
    }

    /// Appends an entry. The room detects a duplicate before it checks permissions.
    pub async fn post_entry(
        &self,
        DeferredRoom(room): DeferredRoom,
        entry: NewEntry,
    ) -> Result<(Seq, Millis), Error> {
        Ok(self.rooms.post(room, entry).await?)
    }

    /// As [`Self::post_entry`], for an entry [with a key](Self::post_keyed).
    pub async fn post_keyed_entry(
        &self,
        DeferredRoom(room): DeferredRoom,
        entry: NewEntry,
    ) -> Result<(Seq, Millis), Error> {
        self.post_keyed(room, entry).await
    }

    /// Adds an entry that only administrators of the room may cause, as the first of its writer. Returns its sequence number.
    pub(crate) async fn post_for_administrator(
        &self,
        user: UserId,
        room: RoomId,
        writer: WriterId,
        kind: &str,
        body: &impl Serialize,
    ) -> Result<Seq, Refusal> {
        let body = serde_json::to_value(body).expect("it has string keys");
        let entry = NewEntry {
            user,
            writer,
            n: 1,
            kind: Kind::from_name(kind),
            target: None,
            body: Body::new(&body).expect("it is bounded below a body's limit"),
            trace: TraceContext::current(),
            seen: Default::default(),
        };
        Ok(self.rooms.post(room, entry).await?.0)
    }
}

/// The first message of the thread that an entry is in or begins.
pub(crate) fn root_of(entry: &Entry) -> Seq {
    let reply = entry.body.as_ref().and_then(|body| ThreadReply::of(&entry.kind, entry.target, body));
    reply.map_or(entry.seq, |reply| reply.root)
}

/// The refusal for a message that does not exist, or that the user may not read.
pub fn no_such_message() -> Error {
    Error::new(ErrorCode::NotFound, "no such message")
}
