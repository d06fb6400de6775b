//! Turns committed messages into notifications, only as fast as places become free.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use actors::committed::{CommittedMessages, CommittedRange};
use futures_util::future::join_all;
use protocol::{Entry, entry::Durability};
use store::rules::reading::readable::Readable;
use tokio::time::{Instant, sleep_until};

use super::{
    CONCURRENT_LOOKUPS, LookupError, Notifier,
    candidates::{Candidate, Watchers},
};

/// How long batches collect in the queue after others were taken. Otherwise each message would wake the notifier, and with it
/// another thread.
const COLLECT: Duration = Duration::from_millis(50);
/// Entries in one read of a log.
const PAGE: usize = 500;

/// The work that was taken from the queue. Each step removes its input only when it has its result, so a stop loses nothing.
#[derive(Default)]
pub(super) struct Intake {
    pub(super) ranges: VecDeque<CommittedRange>,
    pub(super) batches: VecDeque<CommittedMessages>,
    pub(super) candidates: VecDeque<Candidate>,
    watchers: Watchers,
}

impl Intake {
    /// Never returns.
    pub(super) async fn run(&mut self, notifier: &Arc<Notifier>) {
        loop {
            if self.ranges.is_empty() {
                self.ranges = notifier.queue.take_ranges().into();
            }
            if self.ranges.is_empty() {
                notifier.queue.filled().await;
            }
            let next = Instant::now() + COLLECT;
            self.batches = notifier.queue.take_batches().into();
            // The time of a range is not known.
            let times =
                self.batches.iter().map(|batch| batch.messages[0].at).chain(self.ranges.front().map(|_| 0));
            let unfinished = times.min().map(|oldest| notifier.unfinished.hold(oldest));
            self.read_ranges(notifier).await;
            while !self.batches.is_empty() {
                self.find_candidates(notifier).await;
                self.start_candidates(notifier).await;
            }
            let _ranges_left = unfinished.filter(|_| !self.ranges.is_empty());
            sleep_until(next).await;
        }
    }

    /// Reads a page of each of the first ranges. The rest of a range waits behind the others.
    async fn read_ranges(&mut self, notifier: &Notifier) {
        let first = self.ranges.iter().take(CONCURRENT_LOOKUPS);
        let pages = join_all(first.map(|range| notifier.look_up(move || read_page(notifier, range)))).await;
        let read: Vec<_> = self.ranges.drain(..pages.len()).collect();
        for (range, page) in read.into_iter().zip(pages) {
            let page = page.unwrap_or_default();
            self.batches.extend(CommittedMessages::among(range.room, &page, || range.people.clone()));
            if let Some(last) = page.last().filter(|last| last.seq < range.upto) {
                self.ranges.push_back(CommittedRange { after: last.seq, ..range });
            }
        }
    }

    async fn find_candidates(&mut self, notifier: &Notifier) {
        let (first, watchers) = (self.batches.iter().take(CONCURRENT_LOOKUPS), &self.watchers);
        let found = join_all(first.map(|batch| {
            notifier.look_up(move || async move {
                let has_devices = notifier.notifies_backend_users(batch.room).await?;
                Ok((notifier.candidates(batch, watchers, has_devices).await?, has_devices))
            })
        }));
        let found = found.await;
        for (batch, found) in self.batches.drain(..found.len()).zip(found) {
            let (candidates, has_devices) = found.unwrap_or_default();
            notifier.broadcasts.add_messages(batch, has_devices);
            self.candidates.extend(candidates);
        }
    }

    async fn start_candidates(&mut self, notifier: &Arc<Notifier>) {
        while !self.candidates.is_empty() {
            let place = notifier.free_place().await;
            let candidate = self.candidates.pop_front().expect("the loop has checked that");
            notifier.add(candidate, Instant::now(), place);
        }
    }
}

async fn read_page(notifier: &Notifier, range: &CommittedRange) -> Result<Vec<Entry>, LookupError> {
    let store = &*notifier.store;
    if store.room(range.room).await?.is_some_and(|room| room.durability != Durability::Durable) {
        notifier.give_up(1, "the queue was full, and an ephemeral room has no log");
        return Ok(Vec::new());
    }
    let Some(log) = Readable::unrestricted(store, range.room).await? else { return Ok(Vec::new()) };
    Ok(log.range(range.after, range.upto, PAGE).await?)
}
