//! Whether a file is still in use. [`crate::traits::files`] says when that is asked.

use crate::{
    Store, StoreError,
    rules::reading::deleted,
    traits::{
        files::{FilePurpose, FileRecord, FileUse},
        log::{Row, newest_bucket},
    },
};

/// Rows per query for entries that the table may lack.
const REPLAY_ROWS: usize = 256;

/// Whether anything shows a file: a message or edit of the user who has uploaded it, that can be read and was not deleted; or an
/// account or room whose picture it is.
///
/// # Errors
/// When the store fails.
pub async fn is_shown(store: &dyn Store, file: &FileRecord) -> Result<bool, StoreError> {
    if file.purpose == FilePurpose::UserAvatar {
        let user = store.user(file.user).await?;
        return Ok(user.is_some_and(|user| user.avatar == Some(file.file)));
    }
    let Some(room) = store.room(file.room).await?.filter(|room| !room.deleted) else { return Ok(false) };
    if file.purpose == FilePurpose::RoomAvatar {
        return Ok(room.avatar == Some(file.file));
    }
    // Read first: it says up to which entry the table is complete.
    let Some((_, header)) = newest_bucket(store, file.room).await? else { return Ok(false) };
    let mut entries = store.file_uses(file.room, file.file).await?;
    let mut after = header.marks_upto;
    while after < header.last_seq {
        let rows = store.rows_after(file.room, after, header.last_seq, REPLAY_ROWS).await?;
        let Some(last) = rows.last() else { break };
        after = last.seq;
        entries.extend(
            rows.iter().flat_map(FileUse::of).filter(|used| used.file == file.file).map(|used| used.seq),
        );
    }
    for seq in entries {
        let rows = store.rows_after(file.room, seq - 1, seq, 1).await?;
        let shows = rows.iter().any(|row| shows(row, file));
        // It may name other entries, too.
        if shows && !deleted::deleted_entries(store, file.room, &rows, header.last_seq).await?.contains(&seq)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn shows(row: &Row, file: &FileRecord) -> bool {
    row.from == file.user && FileUse::of(row).any(|used| used.file == file.file)
}
