//! Decrypts entries. What became of each is kept beside it, where no body can forge it.

use anyhow::Result;
use encryption::{Error, Opened};
use protocol::{Entry, Kind, RoomId, Seq, current::CurrentMessage, encryption::is_sealed};
use serde::Serialize;

use super::{Encryption, host::failure};

/// What decryption has made of an entry. Later versions add variants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EntryState {
    /// It is not encrypted, and need not be: it has no content of a user, or its room was not encrypted then.
    Plain,
    /// Its author, kind, target and body are proven.
    Decrypted,
    /// The same, but its author, or this device earlier, got other messages from the server around this place.
    OutOfPlace,
    /// It has no body until its key arrives.
    Waiting,
    /// It has no body, because it is from before the user was let in.
    Withheld,
    /// It has no body, because it is forged, moved, repeated, damaged or not encrypted.
    Rejected,
}

/// An entry, or a [`CurrentMessage`], with its decrypted body or without any.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct OpenedEntry<T = Entry> {
    /// The entry.
    pub entry: T,
    /// What is known of its body.
    pub state: EntryState,
}

impl<T> OpenedEntry<T> {
    /// An entry in this state.
    pub fn new(entry: T, state: EntryState) -> Self {
        Self { entry, state }
    }
}

impl Encryption {
    /// Decrypts entries that were read by REST, such as those of [`Rest::log`](crate::Rest::log), in any room.
    ///
    /// # Errors
    /// When the folder fails, or the server was needed and has failed.
    pub async fn open(&self, room: RoomId, entries: Vec<Entry>) -> Result<Vec<OpenedEntry>, Error> {
        let opened = self.open_current(room, entries.into_iter().map(CurrentMessage::from).collect()).await?;
        Ok(opened.into_iter().map(|one| OpenedEntry::new(one.entry.entry, one.state)).collect())
    }

    /// The same for messages after their edits: pins, threads, and a room's `last`.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub async fn open_current(
        &self,
        room: RoomId,
        messages: Vec<CurrentMessage>,
    ) -> Result<Vec<OpenedEntry<CurrentMessage>>, Error> {
        let entries = || messages.iter().map(|message| &message.entry);
        // Before servers knew encryption, anybody could send a body that looks sealed.
        let is_encrypted = if entries().filter_map(|entry| entry.body.as_ref()).any(is_sealed) {
            self.is_encrypted(room).await.map_err(failure)?
        } else {
            self.is_known_encrypted(room)
        };
        let results = if is_encrypted && entries().any(has_content) {
            let mut device = self.lock().await?;
            Box::pin(device.open(room, &messages)).await?
        } else {
            vec![Opened::Unchanged; messages.len()]
        };
        Ok(messages.into_iter().zip(results).map(|(message, result)| apply(room, message, result)).collect())
    }

    /// [`Rest::messages`](crate::Rest::messages), decrypted.
    ///
    /// # Errors
    /// As that, and as [`Self::open`].
    pub async fn messages(&self, room: RoomId, seqs: &[Seq]) -> Result<Vec<OpenedEntry<CurrentMessage>>> {
        Ok(self.open_current(room, self.rest().messages(room, seqs).await?).await?)
    }

    /// As [`Self::open`], but after an error all content is [`EntryState::Waiting`].
    pub(crate) async fn open_or_defer(&self, room: RoomId, entries: &[Entry]) -> Vec<OpenedEntry> {
        self.open(room, entries.to_vec()).await.unwrap_or_else(|error| {
            tracing::warn!(%room, %error, "entries can't be decrypted now");
            entries.iter().cloned().map(deferred).collect()
        })
    }
}

fn deferred(entry: Entry) -> OpenedEntry {
    if has_content(&entry) {
        OpenedEntry::new(Entry { body: None, ..entry }, EntryState::Waiting)
    } else {
        OpenedEntry::new(entry, EntryState::Plain)
    }
}

fn has_content(entry: &Entry) -> bool {
    entry.body.is_some() && entry.kind.is_sendable() && entry.kind != Kind::Deletion
}

fn apply(room: RoomId, mut message: CurrentMessage, result: Opened) -> OpenedEntry<CurrentMessage> {
    let (body, state) = match result {
        Opened::Unchanged => (message.entry.body, EntryState::Plain),
        Opened::Decrypted { body, is_out_of_place: false } => (Some(body), EntryState::Decrypted),
        Opened::Decrypted { body, is_out_of_place: true } => (Some(body), EntryState::OutOfPlace),
        Opened::Waiting => (None, EntryState::Waiting),
        Opened::Withheld => (None, EntryState::Withheld),
        Opened::Rejected { reason } => {
            tracing::warn!(%room, seq = message.entry.seq, reason, "an entry of an encrypted room is rejected");
            (None, EntryState::Rejected)
        }
    };
    message.entry.body = body;
    OpenedEntry::new(message, state)
}
