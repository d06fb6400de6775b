//! All replies of threads, and all versions of a message.

use protocol::{Entry, RoomId, Seq};

use super::index::{Index, seqs_of};
use crate::{
    Store, StoreError,
    rules::reading::readable::Readable,
    traits::{
        log_index::{Change, MAX_EDITS},
        threads::ThreadEntry,
    },
};

/// Most replies that are read from the table of threads, which has a row for each. The index has two bytes for each.
const TABLE_ROWS: usize = 10_000;

/// As [`crate::Threads::thread_entries`], without a limit.
///
/// # Errors
/// When the store fails.
pub async fn thread_replies(
    store: &dyn Store,
    room: RoomId,
    first: Seq,
    last: Seq,
) -> Result<Vec<ThreadEntry>, StoreError> {
    let mut replies = store.thread_entries(room, first, last, TABLE_ROWS).await?;
    if replies.len() == TABLE_ROWS
        && let Some(log) = Readable::unrestricted(store, room).await?
    {
        replies.clear();
        for (root, changes) in Index::new(&log).changes(&Vec::from_iter(first.max(1)..=last)).await? {
            replies.extend(seqs_of(&changes, Change::Reply).into_iter().map(|seq| ThreadEntry { root, seq }));
        }
    }
    Ok(replies)
}

/// A message as it was sent, and then the undeleted ones of its newest [`MAX_EDITS`] edits before `before`; and `before` of the
/// previous page, if there is one. Empty if the message is deleted, or the user may not read it.
///
/// # Errors
/// When the store fails.
pub async fn versions(
    log: &Readable<'_>,
    seq: Seq,
    before: Seq,
) -> Result<(Vec<Entry>, Option<Seq>), StoreError> {
    let message = log.entries(&[seq]).await?.remove(&seq);
    let Some(message) = message.filter(|message| message.kind.is_message() && message.body.is_some()) else {
        return Ok((Vec::new(), None));
    };
    let changes = Index::new(log).changes(&[seq]).await?.remove(&seq).unwrap_or_default();
    let mut older = seqs_of(&changes, Change::Edit);
    older.retain(|edit| *edit < before);
    let newest = older.split_off(older.len().saturating_sub(MAX_EDITS));
    let mut edits = log.entries(&newest).await?;
    edits.retain(|_, edit| edit.body.is_some() && edit.from == message.from);
    let versions = [message].into_iter().chain(edits.into_values()).collect();
    Ok((versions, newest.first().copied().filter(|_| !older.is_empty())))
}
