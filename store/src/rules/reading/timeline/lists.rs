//! All replies of threads, their participants, and all versions of a message and reactions to it.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Entry, RoomId, Seq, UserId};

use super::index::{Index, seqs_of};
use crate::{
    Store, StoreError,
    rules::reading::readable::Readable,
    traits::{
        log_index::{Change, MAX_EDITS, PAGE_ROWS},
        threads::ThreadEntry,
    },
};

/// Most replies that are read from the table of threads, which has a row for each. The index has two bytes for each.
const TABLE_ROWS: usize = 10_000;
/// The newest replies of each thread whose authors are read.
const EXAMINED_REPLIES: usize = 10;
/// Most participants of one thread.
const MAX_PARTICIPANTS: usize = 5;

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

/// The edits of and reactions to these entries up to `head`, and those of and to them in turn.
pub(crate) async fn amendments(
    store: &dyn Store,
    room: RoomId,
    mut targets: Vec<Seq>,
    head: Seq,
) -> Result<BTreeSet<Seq>, StoreError> {
    let (mut index, mut found) = (Index::upto(store, room, head), BTreeSet::new());
    while !targets.is_empty() {
        let part = targets.split_off(targets.len().saturating_sub(PAGE_ROWS));
        let changes = index.changes(&part).await?.into_values().flatten();
        let amending = changes.filter(|(_, change)| *change != Change::Reply).map(|(seq, _)| seq);
        targets.extend(amending.filter(|seq| found.insert(*seq)));
    }
    Ok(found)
}

/// For each of these readable messages that begins a thread: a few authors of its newest undeleted replies, the newest first.
///
/// # Errors
/// When the store fails.
pub async fn participants(
    log: &Readable<'_>,
    roots: &[Seq],
) -> Result<BTreeMap<Seq, Vec<UserId>>, StoreError> {
    let changes = Index::new(log).changes(roots).await?;
    let threads: Vec<Vec<Seq>> = changes.values().map(|changes| seqs_of(changes, Change::Reply)).collect();
    let deleted = log.deleted(threads.concat()).await?;
    let mut newest = Vec::new();
    for replies in threads {
        newest.extend(replies.into_iter().rev().filter(|seq| !deleted.contains(seq)).take(EXAMINED_REPLIES));
    }
    newest.sort_unstable();
    let mut found = BTreeMap::<Seq, Vec<UserId>>::new();
    for seqs in newest.rchunks(PAGE_ROWS) {
        // An erased reply has no body.
        for reply in log.rows(seqs).await?.iter().rev().filter(|reply| reply.body.is_some()) {
            let Some(users) = reply.target.map(|root| found.entry(root).or_default()) else { continue };
            if users.len() < MAX_PARTICIPANTS && !users.contains(&reply.from) {
                users.push(reply.from);
            }
        }
    }
    Ok(found)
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
