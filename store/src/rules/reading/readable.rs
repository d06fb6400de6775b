//! Whether a user may read an entry, and messages as they are now. Whatever shows a message apart from its room reads it
//! here.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use protocol::{
    Body, Entry, Kind, Millis, RoomId, Seq, UserId,
    current::CurrentMessage,
    moderation::{PINS, Pins},
    threads::ThreadReply,
};

use crate::{
    Store, StoreError,
    rules::reading::{
        deleted::{LogEnd, deleted_among, deleted_in_page, withhold_deleted},
        reader::{ReadAs, ReadError, lowest_readable, to_entry},
    },
    traits::{
        log::{BucketEnd, BucketHeader, RetentionState, Row},
        log_index::{self, EditRecord},
    },
};

/// Entries that are read to find a room's last message if the newest one is left out.
pub const SEARCHED_FOR_LAST: usize = 200;

/// The entries of a durable room that a user may read, at the moment when it was asked.
#[derive(Clone, Copy)]
pub struct Readable<'a> {
    store: &'a dyn Store,
    /// `None` if each entry is shown as its author sees it.
    user: Option<UserId>,
    room: RoomId,
    first: Seq,
    /// `None` if it was not read. Expired entries then count as entries without content.
    kept: Option<RetentionState>,
    end: LogEnd,
}

impl<'a> Readable<'a> {
    /// Looks up what a user may read of a room.
    ///
    /// # Errors
    /// When the user may read nothing, or the store fails.
    pub async fn of(
        store: &'a dyn Store,
        user: UserId,
        read_as: ReadAs,
        room: RoomId,
    ) -> Result<Self, ReadError> {
        let (end, kept) = store.log_bounds(room).await?.ok_or(ReadError::NotFound)?;
        Ok(Self { kept: Some(kept), ..Self::at(store, user, read_as, room, end).await? })
    }

    /// As [`Self::of`], if the end of the log was just read.
    pub(crate) async fn at(
        store: &'a dyn Store,
        user: UserId,
        read_as: ReadAs,
        room: RoomId,
        end: BucketEnd,
    ) -> Result<Self, ReadError> {
        let first = lowest_readable(store, user, read_as, room, end.member_seq).await?;
        Ok(Self { store, user: Some(user), room, first: first.max(1), kept: None, end: LogEnd::of(end) })
    }

    /// The whole log, for a caller who applies the rights of each reader later.
    pub(crate) fn whole(store: &'a dyn Store, room: RoomId, header: &BucketHeader) -> Self {
        Self { store, user: None, room, first: 1, kept: None, end: LogEnd::of(header.end()) }
    }

    /// The whole log, for a caller who has checked the reader's rights in another way. `None` if the room has none.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn unrestricted(store: &'a dyn Store, room: RoomId) -> Result<Option<Self>, StoreError> {
        let whole =
            |(end, kept)| Self { store, user: None, room, first: 1, kept: Some(kept), end: LogEnd::of(end) };
        Ok(store.log_bounds(room).await?.map(whole))
    }

    /// The log as it was after this entry. Later deletions and erasures may apply, too.
    #[must_use]
    pub fn upto(self, head: Seq) -> Self {
        let head = head.min(self.end.head);
        Self { end: LogEnd { head, deletions_upto: self.end.deletions_upto.min(head) }, ..self }
    }

    /// As [`Self::of`], with `None` if the user may read nothing.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn if_any(
        store: &'a dyn Store,
        user: UserId,
        read_as: ReadAs,
        room: RoomId,
    ) -> Result<Option<Self>, StoreError> {
        match Self::of(store, user, read_as, room).await {
            Ok(readable) => Ok(Some(readable)),
            Err(ReadError::NotFound | ReadError::NotAMember | ReadError::Banned) => Ok(None),
            Err(ReadError::Store(error)) => Err(error),
        }
    }

    /// The room.
    pub const fn room(&self) -> RoomId {
        self.room
    }

    /// The first entry that the user may read. Retention may have removed it.
    pub const fn first(&self) -> Seq {
        self.first
    }

    /// The newest entry.
    pub const fn head(&self) -> Seq {
        self.end.head
    }

    /// Whether the user may read this entry.
    pub fn contains(&self, seq: Seq) -> bool {
        (self.first..=self.head()).contains(&seq) && self.kept.is_none_or(|kept| kept.expired < seq)
    }

    /// The first entry that retention has left.
    pub(crate) async fn first_kept(&self) -> Result<Seq, StoreError> {
        Ok(match self.kept {
            Some(kept) => kept.first(),
            None => self.store.retention_state(self.room).await?.first(),
        })
    }

    /// These messages and replies as they are now, in the same order and each once. Other entries, and what the user may not
    /// read, are left out.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn messages(&self, seqs: &[Seq]) -> Result<Vec<CurrentMessage>, StoreError> {
        let mut rows = self.rows(seqs).await?;
        rows.retain(|row| row.kind.is_message());
        let mut messages = self.current(&rows).await?;
        Ok(seqs.iter().filter_map(|seq| messages.remove(seq)).collect())
    }

    /// These [rows](Self::rows) of messages and reactions as they are now.
    pub(crate) async fn current(&self, rows: &[Row]) -> Result<BTreeMap<Seq, CurrentMessage>, StoreError> {
        let Self { store, room, end, .. } = *self;
        let is_editable = |row: &&Row| row.kind.is_message() && row.body.is_some();
        let targets: BTreeSet<Seq> = rows.iter().filter(is_editable).map(|row| row.seq).collect();
        let mut edits = log_index::edits_of(store, room, &targets, end.head).await?;
        let all: Vec<Seq> = rows.iter().map(|row| row.seq).chain(edits.iter().map(|edit| edit.seq)).collect();
        let deleted = deleted_among(store, room, all, end).await?;
        edits.retain(|edit| !deleted.contains(&edit.seq) && !deleted.contains(&edit.target));
        let sent = |row: &Row| (row.seq, withhold_deleted(self.entry(row), &deleted).into());
        let mut messages: BTreeMap<Seq, CurrentMessage> = rows.iter().map(sent).collect();
        self.apply_newest(&mut messages, edits).await?;
        Ok(messages)
    }

    /// The version that a message had at this time: the message itself, or its newest edit until then that is not deleted.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn version_at(&self, seq: Seq, at: Millis) -> Result<Option<Entry>, StoreError> {
        let edits = log_index::edits_of(self.store, self.room, &BTreeSet::from([seq]), self.head()).await?;
        let newest = edits.iter().rev().take(log_index::MAX_EDITS).map(|edit| edit.seq);
        let mut versions = self.entries(&Vec::from_iter(newest.chain([seq]))).await?;
        let Some(message) = versions.remove(&seq).filter(|message| message.kind.is_message()) else {
            return Ok(None);
        };
        let applies = |edit: &Entry| edit.from == message.from && edit.at <= at && edit.body.is_some();
        Ok(versions.into_values().rfind(applies).or(Some(message)))
    }

    /// Those of these entries that the user may read, by sequence number. One that is deleted itself has no body. An edit or a reaction
    /// keeps its body if only its target is deleted, so ask for the target too.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn entries(&self, seqs: &[Seq]) -> Result<BTreeMap<Seq, Entry>, StoreError> {
        let rows = self.rows(seqs).await?;
        let deleted =
            deleted_among(self.store, self.room, rows.iter().map(|row| row.seq).collect(), self.end).await?;
        let shown = |row: &Row| restricted(withhold_deleted(self.entry(row), &deleted), self.first);
        Ok(rows.iter().map(|row| (row.seq, shown(row))).collect())
    }

    /// The first `limit` entries after `after`, up to `upto`, without deleted content.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn range(&self, after: Seq, upto: Seq, limit: usize) -> Result<Vec<Entry>, StoreError> {
        let (after, upto) = (after.max(self.first - 1), upto.min(self.head()));
        if after >= upto {
            return Ok(Vec::new());
        }
        let rows = self.store.committed_rows_after(self.room, after, upto, limit).await?;
        let deleted = deleted_in_page(self.store, self.room, &rows, self.end).await?;
        Ok(rows
            .iter()
            .map(|row| restricted(withhold_deleted(self.entry(row), &deleted), self.first))
            .collect())
    }

    /// The newest message that the room shows and the user may read, as it is now.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn last_message(&self) -> Result<Option<CurrentMessage>, StoreError> {
        match log_index::last_message(self.store, self.room, self.first, self.head()).await? {
            Some(seq) => Ok(self.messages(&[seq]).await?.pop()),
            None => Ok(None),
        }
    }

    /// As [`Self::last_message`], without the messages of some authors. It is `None` if only such messages are among the newest
    /// [`SEARCHED_FOR_LAST`] entries up to `upto`.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn last_message_without(
        &self,
        upto: Seq,
        is_left_out: impl Fn(UserId) -> bool,
    ) -> Result<Option<CurrentMessage>, StoreError> {
        let entries =
            self.range(upto.saturating_sub(SEARCHED_FOR_LAST as Seq), upto, SEARCHED_FOR_LAST).await?;
        let is_shown = |entry: &&Entry| {
            entry.body.is_some()
                && !is_left_out(entry.from)
                && ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref())
        };
        match entries.iter().rfind(is_shown) {
            Some(entry) => Ok(self.messages(&[entry.seq]).await?.pop()),
            None => Ok(None),
        }
    }

    /// The rows of those of these entries that the user may read, in rising order. Deleted ones may still have their bodies.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn rows(&self, seqs: &[Seq]) -> Result<Vec<Row>, StoreError> {
        let wanted = seqs.iter().copied().filter(|seq| self.contains(*seq)).collect();
        self.store.rows_at(self.room, &wanted).await
    }

    pub(crate) const fn store(&self) -> &'a dyn Store {
        self.store
    }

    pub(crate) const fn user(&self) -> Option<UserId> {
        self.user
    }

    /// Deleted entries, among them all of `seqs` that are deleted themselves.
    pub(crate) async fn deleted(&self, seqs: Vec<Seq>) -> Result<HashSet<Seq>, StoreError> {
        deleted_among(self.store, self.room, seqs, self.end).await
    }

    pub(crate) fn entry(&self, row: &Row) -> Entry {
        to_entry(row, self.user.or(Some(row.from)))
    }

    /// Applies the newest edit of each message. One that does not count, because it has just been deleted, gives way to the one
    /// before.
    async fn apply_newest(
        &self,
        messages: &mut BTreeMap<Seq, CurrentMessage>,
        mut edits: BTreeSet<EditRecord>,
    ) -> Result<(), StoreError> {
        while !edits.is_empty() {
            let newest: BTreeMap<Seq, Seq> = edits.iter().map(|edit| (edit.target, edit.seq)).collect();
            let seqs: Vec<Seq> = newest.values().copied().collect();
            for row in self.rows(&seqs).await? {
                let Some(message) = row.target.and_then(|target| messages.get_mut(&target)) else { continue };
                if let Some(edited) = message.edited(&to_entry(&row, None)) {
                    *message = edited;
                }
            }
            let is_open = |target: &Seq| messages.get(target).is_some_and(|one| one.edited_at.is_none());
            edits.retain(|edit| is_open(&edit.target) && newest.get(&edit.target) != Some(&edit.seq));
        }
        Ok(())
    }
}

/// The oldest earlier entry of which this one tells more than its number: an edit has the text of its target, and a list of pins
/// says which messages are pinned. Who may not read that entry gets this one [`restricted`].
pub fn oldest_revealed(entry: &Entry) -> Option<Seq> {
    match &entry.kind {
        Kind::Edit => entry.target.filter(|_| entry.body.is_some()),
        Kind::Other(_) => {
            pins_of(entry).and_then(|Pins { pins, changed }| pins.into_iter().chain([changed]).min())
        }
        _ => None,
    }
}

/// The entry for somebody who may read nothing before `first`.
pub fn restricted(entry: Entry, first: Seq) -> Entry {
    if oldest_revealed(&entry).is_none_or(|oldest| oldest >= first) {
        return entry;
    }
    let pins = pins_of(&entry).and_then(|Pins { mut pins, changed }| {
        pins.retain(|seq| *seq >= first);
        let pins = Pins { pins, changed: if changed >= first { changed } else { 0 } };
        Body::new(&serde_json::to_value(pins).ok()?).ok()
    });
    Entry { body: Some(pins.unwrap_or_else(Body::empty)), ..entry }
}

fn pins_of(entry: &Entry) -> Option<Pins> {
    entry.body.as_ref().filter(|_| entry.kind.as_str() == PINS)?.parse().ok()
}
