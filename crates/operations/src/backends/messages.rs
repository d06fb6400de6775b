//! Messages that a backend sends, edits and deletes.
//!
//! Each request has a writer of its own, which follows from what identifies the request. The room stores one entry for a writer and its
//! counter, so a repeat is recognised in the same way as that of any client.

use actors::{rooms::NewEntry, streamed::WriteAccess};
use protocol::{
    Body, Entry, ErrorCode, Kind, LeaseId, RoomId, Seq, UserId, WriterId,
    current::{REPLACED, TRUSTED, UNEDITABLE},
    entry::BodyError,
    files::files_of,
    mentions::Mentions,
    threads::ThreadReply,
    unread::MARK_READ,
};
use serde_json::json;
use store::{
    rules::{
        programs::{
            backends::{ANSWER_ID, Backend, BackendId, DataObject, ExternalId, OwnData},
            bots::ANSWER_PREFIX,
        },
        reading::readable::Readable,
    },
    traits::files::FileRecord,
};
use telemetry::TraceContext;

use super::{Backends, attachments::Attachments};
use crate::{error::Error, streamed::NewStream};

/// How often an edit is made again because another one came first.
const EDIT_TRIES: usize = 10;

/// A message of a backend.
#[derive(Debug)]
pub struct NewMessage {
    /// Its text.
    pub text: String,
    /// Its author; `None` for the system.
    pub from: Option<ExternalId>,
    /// The message that it answers.
    pub reply_to: Option<Seq>,
    /// Whether it goes into the thread of that message.
    pub thread: bool,
    /// Whom it mentions.
    pub mentions: Vec<ExternalId>,
    /// Whether its author has read the room up to it.
    pub mark_read: bool,
    /// What it shows besides its text.
    pub attachments: Attachments,
    /// The product's data.
    pub own: OwnData,
}

/// Changes to a message. What is absent stays.
#[derive(Debug, Clone)]
pub struct MessageChange {
    /// Its text.
    pub text: Option<String>,
    /// What it shows besides its text.
    pub attachments: Attachments,
    /// The product's data.
    pub own: OwnData,
}

impl Backends {
    /// Stores a message, unless the room has one with this `id`. Returns the position of the stored one.
    ///
    /// # Errors
    /// `invalid`, `too_large`, `not_found`, and the room's refusals for the author.
    pub async fn send_for_backend(
        &self,
        backend: &Backend,
        room: &ExternalId,
        id: &ExternalId,
        message: NewMessage,
    ) -> Result<Seq, Error> {
        let room = backend.room(room);
        let (user, target, fields) = self.compose(backend, room, id, message).await?;
        let kind = if target.is_some() { Kind::Reply } else { Kind::Message };
        self.post_once(room, backend.writer_of_message(room, id), user, (kind, target), to_body(fields)?)
            .await
    }

    /// The streamed message with this `id`, which the author of the entry `question` may stop.
    ///
    /// # Errors
    /// `invalid`, `too_large`, `not_found`, and the refusals of an author who is no member or is disabled.
    pub async fn stream_of_backend(
        &self,
        backend: &Backend,
        (room, id): (&ExternalId, &ExternalId),
        message: NewMessage,
        lease: LeaseId,
        question: Option<Seq>,
    ) -> Result<NewStream, Error> {
        let room = backend.room(room);
        let asked_by = match question.or(message.reply_to) {
            Some(question) => Some(self.backend_entry(room, question).await?.from),
            None => None,
        };
        let (from, target, fields) = self.compose(backend, room, id, message).await?;
        let access = WriteAccess {
            writer: backend.writer_of_message(room, id),
            account: backend.id.system_user(),
            lease,
        };
        Ok(NewStream { room, access, from, target, asked_by, fields: encode(fields)? })
    }

    /// The author, the target and the fields of the body of a message.
    async fn compose(
        &self,
        backend: &Backend,
        room: RoomId,
        id: &str,
        message: NewMessage,
    ) -> Result<(UserId, Option<Seq>, DataObject), Error> {
        let user = self.author_for_backend(backend, room, message.from.as_ref()).await?;
        let (mut fields, mut target) = (DataObject::new(), message.reply_to);
        if message.thread {
            let answered = target.ok_or_else(|| Error::field("thread", "needs `reply_to`"))?;
            let Entry { kind, target: root, body, .. } = self.backend_entry(room, answered).await?;
            target = Some(
                body.and_then(|body| ThreadReply::of(&kind, root, &body))
                    .map_or(answered, |reply| reply.root),
            );
            fields.insert("thread".to_owned(), true.into());
        }
        if !message.mentions.is_empty() {
            let users = message.mentions.iter().map(|id| backend.user(id)).collect();
            fields.insert("mentions".to_owned(), json!(Mentions { users, room: false }));
        }
        if message.from.is_some() && !message.mark_read {
            fields.insert(MARK_READ.to_owned(), false.into());
        }
        if message.from.is_some() && id.starts_with(ANSWER_PREFIX) {
            fields.insert(ANSWER_ID.to_owned(), id.into());
        }
        let change =
            MessageChange { text: Some(message.text), attachments: message.attachments, own: message.own };
        Ok((user, target, changed(fields, user, change)?))
    }

    /// Edits a message of the system or of one of the backend's users, in the name of its author.
    pub async fn edit_for_backend(
        &self,
        backend: &Backend,
        room: &ExternalId,
        seq: Seq,
        change: MessageChange,
    ) -> Result<(), Error> {
        let room = backend.room(room);
        // Only one edit follows each version, because it has that version's writer. So simultaneous edits don't undo each other.
        let mut previous = 0;
        for _ in 0..EDIT_TRIES {
            let (mut versions, _) =
                store::rules::reading::timeline::versions(&self.backend_log(room).await?, seq, Seq::MAX)
                    .await?;
            let newest = versions.pop().ok_or_else(no_message)?;
            let Some(body) = edited(backend, &newest, change.clone())? else { return Ok(()) };
            let writer = backend.derive("edit", &[&room.to_bytes(), &newest.seq.max(previous).to_be_bytes()]);
            previous = self
                .post_once(
                    room,
                    WriterId::from_u128(writer),
                    newest.from,
                    (Kind::Edit, Some(seq)),
                    body.clone(),
                )
                .await?;
            if self.backend_entry(room, previous).await?.body == Some(body) {
                return Ok(());
            }
        }
        Err(Error::new(ErrorCode::Unavailable, "too many simultaneous edits of this message: try again"))
    }

    /// Deletes a message of anybody, unless that has happened.
    pub async fn delete_for_backend(
        &self,
        backend: &Backend,
        room: &ExternalId,
        seq: Seq,
    ) -> Result<(), Error> {
        let room = backend.room(room);
        if self.backend_entry(room, seq).await?.masked.is_some() {
            return Ok(());
        }
        let deleted = self.rooms.delete_reported(room, seq, backend.id.system_user(), self.clock.now()).await;
        // Another request may have been faster.
        if deleted.is_ok() || self.backend_entry(room, seq).await?.masked.is_some() {
            return Ok(());
        }
        Ok(deleted?)
    }

    async fn post_once(
        &self,
        room: RoomId,
        writer: WriterId,
        user: UserId,
        (kind, target): (Kind, Option<Seq>),
        body: Body,
    ) -> Result<Seq, Error> {
        let trace = TraceContext::current();
        Ok(self
            .rooms
            .post_for_backend(
                room,
                NewEntry { user, writer, n: 1, kind, target, body, trace, seen: Default::default() },
            )
            .await?)
    }

    /// Whether a message, or one of its edits, shows this file of its author.
    pub async fn shows_file(&self, seq: Seq, file: &FileRecord) -> Result<bool, Error> {
        let entry = self.backend_entry(file.room, seq).await?;
        let (versions, _) =
            store::rules::reading::timeline::versions(&self.backend_log(file.room).await?, seq, Seq::MAX)
                .await?;
        let shows = |entry: &Entry| {
            entry.body.as_ref().is_some_and(|body| files_of(&entry.kind, body).contains(&file.file))
        };
        Ok(entry.from == file.user && (shows(&entry) || versions.iter().any(shows)))
    }

    /// The user `from`, or else the system. The room checks the rest, after it has looked for a repeat.
    pub async fn author_for_backend(
        &self,
        backend: &Backend,
        room: RoomId,
        from: Option<&ExternalId>,
    ) -> Result<UserId, Error> {
        let Some(user) = from.map(|id| backend.user(id)) else { return Ok(backend.id.system_user()) };
        if self.store.member(room, user).await?.is_none() {
            self.directory.named_room(room).await?;
            return Err(Error::new(ErrorCode::NotAMember, "`from` is not a member of this room"));
        }
        let account = self.live_account(backend, user).await?.filter(|account| account.may_act());
        account.map(|_| user).ok_or_else(|| Error::new(ErrorCode::Disabled, "`from` is disabled or erased"))
    }

    async fn backend_entry(&self, room: RoomId, seq: Seq) -> Result<Entry, Error> {
        self.backend_log(room).await?.entries(&[seq]).await?.remove(&seq).ok_or_else(no_message)
    }

    async fn backend_log(&self, room: RoomId) -> Result<Readable<'_>, Error> {
        self.directory.named_room(room).await?;
        Readable::unrestricted(&*self.store, room).await?.ok_or_else(no_message)
    }
}

/// The body of the edit that follows the `newest` version of a message; `None` if nothing would change.
fn edited(backend: &Backend, newest: &Entry, change: MessageChange) -> Result<Option<Body>, Error> {
    let is_system = newest.from == backend.id.system_user();
    if !is_system && BackendId::of_user(newest.from) != Some(backend.id) {
        return Err(Error::new(ErrorCode::Forbidden, "its author is no user of this backend"));
    }
    let mut before: DataObject = newest.body.as_ref().and_then(|body| body.parse().ok()).unwrap_or_default();
    // The author can edit all other messages, and could put other words beside it.
    if change.own.trusted.is_some() && !is_system && !before.contains_key(TRUSTED) {
        return Err(Error::field("trusted", "can't be added to a user's message that was sent without it"));
    }
    before.retain(|field, _| !UNEDITABLE.contains(&field.as_str()));
    if change.text.is_some() {
        before.remove(REPLACED);
    }
    let after = changed(before.clone(), newest.from, change)?;
    (after != before).then(|| to_body(after)).transpose()
}

fn changed(
    mut fields: DataObject,
    author: UserId,
    MessageChange { text, attachments, own }: MessageChange,
) -> Result<DataObject, Error> {
    attachments.apply(&mut fields, author, text)?;
    fields.extend(own.data.map(|data| ("data".to_owned(), data.into())));
    fields.extend(own.trusted.map(|trusted| (TRUSTED.to_owned(), trusted.into())));
    Ok(fields)
}

fn to_body(fields: DataObject) -> Result<Body, Error> {
    let is_blank =
        fields.get("text").and_then(|text| text.as_str()).is_none_or(|text| text.trim().is_empty());
    if is_blank
        && !["data", TRUSTED, "files"]
            .iter()
            .any(|field| fields.get(*field).is_some_and(|value| *value != json!({})))
    {
        return Err(Error::field("text", "must not be empty"));
    }
    encode(fields)
}

fn encode(fields: DataObject) -> Result<Body, Error> {
    Body::new(&fields.into()).map_err(|error| match error {
        BodyError::TooLarge => Error::new(ErrorCode::TooLarge, error.to_string()),
        _ => Error::new(ErrorCode::Invalid, error.to_string()),
    })
}

fn no_message() -> Error {
    Error::new(ErrorCode::NotFound, "no such message")
}
