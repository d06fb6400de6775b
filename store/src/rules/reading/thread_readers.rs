//! What remains of a [thread](crate::traits::threads) for its readers: the replies that are not deleted, and the followers who may read it.

use futures_util::future::try_join_all;
use protocol::{RoomId, Seq, UserId, entry::HistoryAccess, limits::MAX_COUNTER};

use crate::{
    Store, StoreError,
    rules::reading::{
        deleted::{LogEnd, deleted_among},
        openings::first_for_member,
    },
    traits::{members::RoomRecord, threads::ThreadEntry},
};

/// Memberships of followers that are read at the same time.
const CONCURRENT: usize = 16;

/// Those of these replies that are not deleted.
///
/// # Errors
/// When the store fails.
pub async fn without_deleted(
    store: &dyn Store,
    room: RoomId,
    mut replies: Vec<ThreadEntry>,
) -> Result<Vec<ThreadEntry>, StoreError> {
    if replies.is_empty() {
        return Ok(replies);
    }
    let seqs = replies.iter().map(|reply| reply.seq).collect();
    let deleted = deleted_among(store, room, seqs, LogEnd::read(store, room, MAX_COUNTER).await?).await?;
    replies.retain(|reply| !deleted.contains(&reply.seq));
    Ok(replies)
}

/// As [`crate::Threads::thread_followers`], without those who may not read as far back as the thread begins. They follow it because they
/// were mentioned before they joined, or have left and returned.
///
/// # Errors
/// When the store fails.
pub async fn followers_who_may_read(
    store: &dyn Store,
    room: RoomId,
    root: Seq,
) -> Result<Vec<UserId>, StoreError> {
    let (followers, record, openings) =
        tokio::try_join!(store.thread_followers(room, root), store.room(room), store.openings(room))?;
    let Some(RoomRecord { history, .. }) = record else { return Ok(Vec::new()) };
    if history == HistoryAccess::All && openings.is_empty() {
        return Ok(followers);
    }
    let mut readers = Vec::new();
    for users in followers.chunks(CONCURRENT) {
        let members: Vec<_> = users.iter().map(|user| store.member(room, *user)).collect();
        for member in try_join_all(members).await?.into_iter().flatten() {
            if first_for_member(history, &openings, member.joined_seq) <= root {
                readers.push(member.user);
            }
        }
    }
    Ok(readers)
}
