//! A row of a log, and what follows from one row.

use protocol::{
    Body, Kind, Millis, Seq, UserId, WriterId, encryption::changes_keys, mentions::Mentions,
    moderation::PINS, threads::ThreadReply, unread::marks_read,
};

use crate::StoreError;

/// A stored entry. It never changes, except that erasure removes its body, or a name from it.
#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    /// The position in the log, from 1 without gaps.
    pub seq: Seq,
    /// The epoch of the owner that wrote it. Never decreases along the log.
    pub epoch: u64,
    /// The writer that `n` belongs to.
    pub writer: WriterId,
    /// The writer's counter, from 1 without gaps. Entries created by the server have the nil writer and `n` 0. An imported entry has
    /// `n` 0, and its idempotency key as its writer.
    pub n: u64,
    /// The user who sent it or caused it.
    pub from: UserId,
    /// When the owner ordered it, for display only. The order is that of `seq`.
    pub at: Millis,
    /// The kind of entry.
    pub kind: Kind,
    /// The earlier entry that this one refers to.
    pub target: Option<Seq>,
    /// The content; `None` once erased.
    pub body: Option<Body>,
    /// The messages in the log up to this entry. `None` before they are appended, and in rows of release `d61934f`.
    pub counts: Option<MessageCounts>,
    /// Whether the message leaves its author's read mark where it is, because the author had not been shown an earlier one.
    pub keeps_mark: bool,
}

impl Row {
    /// CRC-32 (IEEE) over all fields but `counts` and `keeps_mark`. Stored with the row and checked at each read.
    pub fn checksum(&self) -> u32 {
        let mut crc = crc32fast::Hasher::new();
        for number in [self.seq, self.epoch, self.n, self.at, self.target.unwrap_or(0)] {
            crc.update(&number.to_be_bytes());
        }
        crc.update(&self.writer.to_bytes());
        crc.update(&self.from.to_bytes());
        crc.update(self.kind.as_str().as_bytes());
        crc.update(&[u8::from(self.body.is_some())]);
        crc.update(self.body.as_ref().map_or("", Body::as_json).as_bytes());
        crc.finalize()
    }

    /// Whom it mentions in the room. Who is mentioned in a thread follows that.
    pub fn mentions(&self) -> Option<Mentions> {
        Mentions::of(&self.kind, self.body.as_ref()?).filter(|_| self.is_counted())
    }

    /// Whether an import has added it. Unlike the mark in its body, this outlasts deletion and erasure.
    pub fn is_imported(&self) -> bool {
        self.n == 0 && self.writer != WriterId::default()
    }

    /// Whether it counts among the room's unread messages.
    pub(crate) fn is_counted(&self) -> bool {
        !self.is_imported() && ThreadReply::is_room_message(&self.kind, self.target, self.body.as_ref())
    }

    pub(crate) fn own_counts(&self) -> MessageCounts {
        let is_room_mention = self.mentions().is_some_and(|mentions| mentions.room);
        MessageCounts { messages: u64::from(self.is_counted()), room_mentions: u64::from(is_room_mention) }
    }

    /// The messages up to this row.
    pub fn counts(&self) -> MessageCounts {
        self.counts.unwrap_or(MessageCounts::of_uncounted(self.seq))
    }

    /// The messages up to `seq`, if this is the first row from there on.
    pub fn counts_upto(&self, seq: Seq) -> MessageCounts {
        if self.seq <= seq { self.counts() } else { self.counts().since(self.own_counts()) }
    }

    /// Whether it changes the room's settings, members or keys, so that [`crate::traits::log::BucketHeader::member_seq`] has to
    /// include it.
    pub fn changes_room(&self) -> bool {
        matches!(self.kind, Kind::Membership | Kind::Room) || changes_keys(&self.kind)
    }

    /// Whether it changes or comments on its target, so that its content is deleted with it.
    pub fn is_amendment(&self) -> bool {
        matches!(self.kind, Kind::Edit | Kind::Reaction)
    }

    /// Whether erasing this user's content removes its body. Membership and room entries keep theirs, because the
    /// members are derived from them; lists of pinned messages have numbers only.
    pub fn is_erasable(&self, user: UserId) -> bool {
        self.from == user && !self.changes_room() && self.kind.as_str() != PINS
    }

    /// The same row without its body.
    pub fn erased(&self) -> Self {
        Self { body: None, ..self.clone() }
    }

    /// The same room entry with another body. Every store calls this in [`crate::RoomLog::replace_body`].
    ///
    /// # Errors
    /// [`StoreError::Invalid`] for other kinds of entries.
    pub fn with_body(&self, body: &Body) -> Result<Self, StoreError> {
        if self.kind != Kind::Room {
            return Err(StoreError::Invalid(format!("row {} is no room entry", self.seq)));
        }
        Ok(Self { body: Some(body.clone()), ..self.clone() })
    }

    /// The writer mark after this row; `None` for entries created by the server.
    pub fn mark(&self) -> Option<WriterMark> {
        (self.n > 0).then_some(WriterMark { writer: self.writer, n: self.n, seq: self.seq })
    }

    /// The read mark of its author, if it is a message in the room. Release `d61934f` moved no marks, and its rows stay as unread as
    /// they were. An erased row moves none either: it may have been in a thread, or have had `"mark_read": false`.
    pub fn author_mark(&self) -> Option<AuthorMark> {
        let is_known = self.counts.is_some() && self.body.is_some();
        let reads = !self.keeps_mark && marks_read(&self.kind, self.target, self.body.as_ref());
        (is_known && !self.is_imported() && reads).then_some(AuthorMark { user: self.from, seq: self.seq })
    }

    /// The deletion that this row describes, if it is one.
    pub fn deletion(&self) -> Option<DeletionRecord> {
        let target = self.target.filter(|_| self.kind == Kind::Deletion)?;
        Some(DeletionRecord { target, by: self.seq })
    }
}

/// A number of messages and replies in a log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct MessageCounts {
    /// All of them.
    pub messages: u64,
    /// Those that mention everybody in the room.
    pub room_mentions: u64,
}

impl MessageCounts {
    /// The counts up to an entry of release `d61934f`, which did not count: as if every entry were a message.
    pub const fn of_uncounted(seq: Seq) -> Self {
        Self { messages: seq, room_mentions: 0 }
    }

    /// The counts after one more row.
    #[must_use]
    pub fn with(self, row: &Row) -> Self {
        let Self { messages, room_mentions } = row.own_counts();
        Self { messages: self.messages + messages, room_mentions: self.room_mentions + room_mentions }
    }

    /// What has come since `earlier`.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Self {
        Self {
            messages: self.messages.saturating_sub(earlier.messages),
            room_mentions: self.room_mentions.saturating_sub(earlier.room_mentions),
        }
    }
}

/// The newest entry of a writer in a room. Repeated sends are detected with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WriterMark {
    /// The writer.
    pub writer: WriterId,
    /// The highest `n` in the log.
    pub n: u64,
    /// The sequence number of that entry.
    pub seq: Seq,
}

impl WriterMark {
    /// Whether it is that of a [request's writer](super::request_writers).
    pub fn expires(&self) -> bool {
        super::request_writers::REQUEST_WRITERS.contains(&self.writer)
    }
}

/// The newest message of a user in a room. Whoever sends a message has read the room up to it, unless the message keeps the mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AuthorMark {
    /// The author.
    pub user: UserId,
    /// The message.
    pub seq: Seq,
}

/// A deleted entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletionRecord {
    /// The deleted entry.
    pub target: Seq,
    /// The entry that deletes it.
    pub by: Seq,
}
