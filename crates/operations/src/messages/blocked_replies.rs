//! Takes the replies of blocked users out of the summaries of threads. A page has the same summaries for all its readers.

use protocol::{
    RoomId, Seq, UserId,
    timeline::{ThreadSummary, TimelineItem},
};
use store::{
    StoreError,
    rules::reading::{
        readable::Readable, reader::to_entry, thread_readers::without_deleted, timeline::thread_replies,
    },
};

use super::Messages;
use crate::error::Error;

/// The authors of so many of a thread's newest replies are checked. Older replies always count.
const EXAMINED: usize = 1_000;
/// Rows that are in memory at a time.
const READ_ROWS: usize = 100;

impl Messages {
    /// Corrects items that the reader may read, and that are current up to the entry `upto`.
    pub async fn omit_replies_of(
        &self,
        blocked: &[UserId],
        (room, upto): (RoomId, Seq),
        items: &mut [TimelineItem],
    ) -> Result<(), Error> {
        if blocked.is_empty() || items.iter().all(|item| item.thread.is_none()) {
            return Ok(());
        }
        let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(()) };
        for item in items {
            if let Some(all) = item.thread {
                item.thread = self.summary_without(blocked, log.upto(upto), item.entry.seq, all).await?;
            }
        }
        Ok(())
    }

    /// `None` if no other reply is found.
    async fn summary_without(
        &self,
        blocked: &[UserId],
        log: Readable<'_>,
        root: Seq,
        all: ThreadSummary,
    ) -> Result<Option<ThreadSummary>, StoreError> {
        let (store, room) = (&*self.store, log.room());
        let replies = without_deleted(store, room, thread_replies(store, room, root, root).await?).await?;
        // The table of replies may lack the newest one for a moment.
        let older = replies.iter().rev().map(|reply| reply.seq).filter(|seq| *seq < all.last_seq);
        let newest_first = Vec::from_iter(std::iter::once(all.last_seq).chain(older).take(EXAMINED));
        let (mut hidden, mut last) = (0, None);
        for seqs in newest_first.chunks(READ_ROWS) {
            let mut rows = log.rows(seqs).await?;
            hidden += rows.extract_if(.., |row| blocked.contains(&row.from)).count() as u64;
            last = last.or(rows.last().map(|row| (row.seq, to_entry(row, None).written_at())));
        }
        let replies = all.replies.saturating_sub(hidden);
        Ok(last.map(|(last_seq, last_at)| ThreadSummary { replies, last_seq, last_at }))
    }
}
