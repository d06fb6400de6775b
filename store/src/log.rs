//! A room's log, and the operations that a database must support.
//!
//! Rows are stored in buckets of [`BUCKET_ROWS`]: bucket `b` holds the sequence numbers `b·4096 + 1 ..= (b + 1)·4096`.
//! Each bucket has a [`BucketHeader`], and every write is conditional on it. The epoch fences off a replaced owner, and
//! the last sequence number makes an append idempotent. A database only has to support conditional writes within one
//! partition.

mod operations;

use protocol::{
    Body, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId, encryption::changes_keys,
    mentions::Mentions, moderation::PINS, threads::ThreadReply,
};

pub use self::operations::{AppendPermit, ReadTask, RoomLog, newest_bucket};
use crate::{
    StoreError,
    marks::AuthorMark,
    members::{DeletionRecord, DerivedUpdates},
    unread::DeletedMessages,
};

/// Rows per bucket.
pub const BUCKET_ROWS: u64 = 4096;
/// Most rows of one append.
pub const MAX_APPEND_ROWS: usize = 256;
/// Most bytes of message bodies in one append. A single larger row is appended alone.
pub const MAX_APPEND_BYTES: usize = 64 * 1024;
/// Most rows by which the writer marks may lag behind the log. Bounds what a new owner has to read.
pub const MAX_MARK_LAG: u64 = 1024;
/// Rows that a new owner reads at least, if there are so many. They fill the room's cache of recent entries.
pub const RECENT_ROWS: usize = 100;

/// The incarnation of every durable room, without [`RoomLog::incarnation_offset`].
pub const DURABLE_INCARNATION: Incarnation = Incarnation(1);

/// The bucket that holds a sequence number, which starts at 1.
pub const fn bucket_of(seq: Seq) -> u64 {
    (seq - 1) / BUCKET_ROWS
}

/// A stored entry. It never changes, except that erasure removes its body, or a name from it.
#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    /// The position in the log, from 1 without gaps.
    pub seq: Seq,
    /// The epoch of the owner that wrote it. Never decreases along the log.
    pub epoch: u64,
    /// The writer that `n` belongs to.
    pub writer: WriterId,
    /// The writer's counter, from 1 without gaps. Entries created by the server have the nil writer and `n` 0.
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

/// The end of a room's log, as somebody sees it who has read up to an earlier entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LogCounts {
    /// The newest entry.
    pub head: Seq,
    /// The messages up to the newest entry.
    pub total: MessageCounts,
    /// The messages up to the earlier entry, and those that are not stored any more.
    pub read: MessageCounts,
    /// The last entry that is not stored any more, if the earlier entry is gone, too; otherwise 0.
    pub removed_upto: Seq,
    /// The deleted messages among the others.
    pub deleted: DeletedMessages,
    /// The read marks that follow from the newest entries, in order. They may not be stored yet.
    pub authors: Vec<AuthorMark>,
}

impl LogCounts {
    /// The counts of a log with this newest row, for somebody who has read up to `mark`. `first` is the first row from there on.
    /// Knows of no deletions.
    pub(crate) fn of(newest: Option<&Row>, first: Option<&Row>, mark: Seq) -> Self {
        let Some(newest) = newest else { return Self::default() };
        let (head, total) = (newest.seq, newest.counts());
        let first = first.filter(|_| mark < head);
        Self {
            head,
            total,
            read: first.map_or(total, |row| row.counts_upto(mark)),
            removed_upto: first.filter(|row| row.seq > mark).map_or(0, |row| row.seq - 1),
            deleted: DeletedMessages::default(),
            authors: newest.author_mark().filter(|_| mark < head).into_iter().collect(),
        }
    }

    /// The messages behind the earlier entry that are not deleted.
    pub fn unread(&self) -> MessageCounts {
        self.total.since(self.read).since(self.deleted.between(0, self.head))
    }
}

impl Row {
    /// CRC-32 (IEEE) over all fields but the counts. Stored with the row and checked at each read.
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
        Mentions::of(&self.kind, self.body.as_ref()?).filter(|_| self.is_room_message())
    }

    fn is_room_message(&self) -> bool {
        ThreadReply::is_room_message(&self.kind, self.target, self.body.as_ref())
    }

    pub(crate) fn own_counts(&self) -> MessageCounts {
        let is_room_mention = self.mentions().is_some_and(|mentions| mentions.room);
        MessageCounts {
            messages: u64::from(self.is_room_message()),
            room_mentions: u64::from(is_room_mention),
        }
    }

    /// The messages up to this row.
    pub fn counts(&self) -> MessageCounts {
        self.counts.unwrap_or(MessageCounts::of_uncounted(self.seq))
    }

    /// The messages up to `seq`, if this is the first row from there on.
    pub fn counts_upto(&self, seq: Seq) -> MessageCounts {
        if self.seq <= seq { self.counts() } else { self.counts().since(self.own_counts()) }
    }

    /// Whether it changes the room's settings, members or keys, so that [`BucketHeader::member_seq`] has to include it.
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

    /// The same room entry with another body. Every store calls this in [`RoomLog::replace_body`].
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
    /// they were. A reply without its body may have been in a thread.
    pub fn author_mark(&self) -> Option<AuthorMark> {
        let is_known = self.counts.is_some() && (self.body.is_some() || self.kind == Kind::Message);
        (is_known && self.is_room_message()).then_some(AuthorMark { user: self.from, seq: self.seq })
    }

    /// The deletion that this row describes, if it is one.
    pub fn deletion(&self) -> Option<DeletionRecord> {
        let target = self.target.filter(|_| self.kind == Kind::Deletion)?;
        Some(DeletionRecord { target, by: self.seq })
    }
}

/// The metadata of a bucket, on which all writes to it are conditional.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BucketHeader {
    /// The current owner's epoch.
    pub epoch: u64,
    /// The newest row; `bucket · 4096` while the bucket is empty.
    pub last_seq: Seq,
    /// The owner's nonce. An owner recognises its claim by it when the response was lost.
    pub owner: u128,
    /// The id of the last append. An owner recognises its append by it when the response was lost.
    pub write_id: u128,
    /// All rows up to this one are included in the writer marks.
    pub marks_upto: Seq,
    /// The newest entry of the whole log that [changes the room](Row::changes_room), not only of this bucket.
    pub member_seq: Seq,
}

impl BucketHeader {
    /// Whether the bucket is full. `bucket` is its number.
    pub const fn is_full(&self, bucket: u64) -> bool {
        self.last_seq >= (bucket + 1) * BUCKET_ROWS
    }
}

/// The progress of retention in a room. Both numbers only increase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionState {
    /// The oldest bucket that can be read.
    pub oldest: u64,
    /// Buckets below this one are empty. The ones between it and `oldest` are still to be emptied.
    pub emptied: u64,
}

impl RetentionState {
    /// The first sequence number that can be read.
    pub const fn first(&self) -> Seq {
        self.oldest * BUCKET_ROWS + 1
    }

    /// Checks that a bucket is the next one to be emptied. Every store calls this first.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] for a bucket that can still be read, or is not the next one.
    pub fn check_emptying(&self, bucket: u64) -> Result<(), StoreError> {
        if bucket < self.oldest && bucket == self.emptied {
            return Ok(());
        }
        let Self { oldest, emptied } = self;
        Err(StoreError::Invalid(format!(
            "bucket {bucket} can't be emptied: {emptied} is the next one, and {oldest} the oldest to keep"
        )))
    }
}

/// A conditional append. Either all of it takes effect or nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct Append {
    /// The room.
    pub room: RoomId,
    /// Condition: the bucket's epoch …
    pub epoch: u64,
    /// … and its `last_seq`.
    pub expected_last: Seq,
    /// A random id. Retries of the same append keep it.
    pub write_id: u128,
    /// The new [`BucketHeader::marks_upto`].
    pub marks_upto: Seq,
    /// The new [`BucketHeader::member_seq`].
    pub member_seq: Seq,
    /// The rows from `expected_last + 1` on; at least one, all in one bucket.
    pub rows: Vec<Row>,
    /// Updates of the derived tables for these rows, and for earlier ones above `marks_upto`. A store writes them
    /// together with the rows or later: see [`Appended::derived_upto`].
    pub derived: DerivedUpdates,
}

impl Append {
    /// The bucket that the rows belong to.
    pub const fn bucket(&self) -> u64 {
        self.expected_last / BUCKET_ROWS
    }

    /// The last row.
    pub fn last(&self) -> Seq {
        self.expected_last + self.rows.len() as u64
    }

    /// Whether this is the last append that has taken effect in the bucket with this header.
    pub(crate) fn is_last_in(&self, header: &BucketHeader) -> bool {
        (header.epoch, header.write_id, header.last_seq) == (self.epoch, self.write_id, self.last())
    }

    /// Checks that the rows have no gaps, are in one bucket, belong to the epoch, and fit into one append. Every store
    /// calls this first, so that a faulty caller can't damage a log.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] with the reason.
    pub fn check(&self) -> Result<(), StoreError> {
        let first = self.expected_last + 1;
        let invalid =
            |what: String| Err(StoreError::Invalid(format!("append after {}: {what}", self.expected_last)));
        if self.rows.is_empty() || self.rows.len() > MAX_APPEND_ROWS {
            return invalid(format!("{} rows, 1 to {MAX_APPEND_ROWS} are allowed", self.rows.len()));
        }
        if bucket_of(self.last()) != self.bucket() {
            return invalid(format!("row {} is beyond the bucket", self.last()));
        }
        if self.last() > protocol::limits::MAX_COUNTER {
            return invalid("the log has reached its maximum length".to_owned());
        }
        if let Some((row, seq)) = self.rows.iter().zip(first..).find(|(row, seq)| row.seq != *seq) {
            return invalid(format!("row {} where {seq} belongs", row.seq));
        }
        if let Some(row) = self.rows.iter().find(|row| row.epoch != self.epoch) {
            return invalid(format!("row {} has epoch {} instead of {}", row.seq, row.epoch, self.epoch));
        }
        let bytes: usize =
            self.rows.iter().filter_map(|row| row.body.as_ref()).map(|body| body.as_json().len()).sum();
        if self.rows.len() > 1 && bytes > MAX_APPEND_BYTES {
            return invalid(format!("{bytes} bytes of bodies, at most {MAX_APPEND_BYTES} are allowed"));
        }
        Ok(())
    }
}

/// Checks the argument of [`RoomLog::erase`]: at least one row, in rising order, all in one bucket, with bodies, and
/// without membership and room entries. Every store calls this first.
///
/// # Errors
/// [`StoreError::Invalid`] with the reason.
pub fn check_erasure(rows: &[Row]) -> Result<(), StoreError> {
    let invalid = |what: &str| Err(StoreError::Invalid(format!("erasing {} rows: {what}", rows.len())));
    let Some(first) = rows.first().filter(|_| rows.len() <= MAX_APPEND_ROWS) else {
        return invalid("1 to 256 are allowed");
    };
    if rows.iter().any(|row| bucket_of(row.seq) != bucket_of(first.seq)) {
        return invalid("they are of several buckets");
    }
    if !rows.is_sorted_by(|one, next| one.seq < next.seq) {
        return invalid("they are not in order");
    }
    if rows.iter().any(|row| row.body.is_none() || row.changes_room()) {
        return invalid("some have no content, or one that stays");
    }
    Ok(())
}

/// The definite result of a conditional write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CasOutcome<T = ()> {
    /// The condition was met and the write took effect.
    Applied(T),
    /// The condition was not met. Holds the current header; `None` if the bucket does not exist.
    Refused(Option<BucketHeader>),
}

/// The result of a successful append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    /// All rows up to this one are included in the derived tables. This is the last row if the store has written
    /// [`Append::derived`] too, and `marks_upto` otherwise.
    pub derived_upto: Seq,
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
