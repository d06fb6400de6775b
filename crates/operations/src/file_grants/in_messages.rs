//! Whether a user may read a message that shows a file.

use std::collections::{BTreeSet, HashMap};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Entry, FileId, Kind, RoomId, Seq, UserId, client::HistoryFrom, files::files_of, limits};
use store::traits::files::FileRecord;

use crate::{error::Error, file_grants::FileGrants};

/// Pages of the log that are read at the same time.
const CONCURRENT: usize = 8;

impl FileGrants {
    /// Those of the wanted files that a message shows which the user may read now.
    pub async fn readable_files(
        &self,

        user: UserId,
        room: RoomId,
        wanted: &[(Seq, FileId)],
    ) -> Result<Vec<(Seq, FileRecord)>, Error> {
        // First, and for unknown files too: a refusal must not tell that the room has a file.
        let entries = self.entries(user, room, wanted.iter().map(|(seq, _)| *seq).collect()).await?;
        let ids: Vec<FileId> = wanted.iter().map(|(_, file)| *file).collect();
        let records = self.store.files(&ids).await?;
        let known = wanted.iter().copied().zip(records);
        let known = known.filter_map(|((seq, _), file)| Some((seq, file.filter(|file| file.room == room)?)));
        let known: Vec<_> = known.collect();
        let mut readable = Vec::new();
        for (message, file) in known {
            if entries.get(&message).is_some_and(|entry| shows(entry, &file))
                || self.is_added_by_edit(user, message, &file).await?
            {
                readable.push((message, file));
            }
        }
        Ok(readable)
    }

    /// Whether an edit of the message shows the file.
    async fn is_added_by_edit(&self, user: UserId, message: Seq, file: &FileRecord) -> Result<bool, Error> {
        let uses = self.store.file_uses(file.room, file.file).await?;
        let later = uses.into_iter().filter(|seq| *seq > message).take(CONCURRENT).collect();
        let entries = self.entries(user, file.room, later).await?;
        let is_edit = |entry: &Entry| entry.kind == Kind::Edit && entry.target == Some(message);
        Ok(entries.values().any(|entry| is_edit(entry) && shows(entry, file)))
    }

    /// The entries with these numbers that the user may read.
    async fn entries(
        &self,
        user: UserId,
        room: RoomId,
        wanted: BTreeSet<Seq>,
    ) -> Result<HashMap<Seq, Entry>, Error> {
        let mut pages: Vec<(Seq, Seq)> = Vec::new();
        for seq in wanted.iter().copied().filter(|seq| (1..=limits::MAX_COUNTER).contains(seq)) {
            match pages.last_mut() {
                Some((first, last)) if seq - *first < limits::PAGE_ENTRIES as Seq => *last = seq,
                Some(_) | None => pages.push((seq, seq)),
            }
        }
        let read = |(first, last): (Seq, Seq)| {
            let length = usize::try_from(last - first + 1).unwrap_or(limits::PAGE_ENTRIES);
            self.rooms.page(user, room, Some(HistoryFrom::After(first - 1)), length)
        };
        let pages: Vec<_> = stream::iter(pages).map(read).buffer_unordered(CONCURRENT).try_collect().await?;
        let entries = pages.into_iter().flat_map(|page| page.entries);
        Ok(entries.filter(|entry| wanted.contains(&entry.seq)).map(|entry| (entry.seq, entry)).collect())
    }
}

/// Whether an entry of the file's user shows it. Deleted ones have no body.
fn shows(entry: &Entry, file: &FileRecord) -> bool {
    let Some(body) = &entry.body else { return false };
    entry.from == file.user && files_of(&entry.kind, body).contains(&file.file)
}
