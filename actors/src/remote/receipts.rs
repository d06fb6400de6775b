//! Measures the time from a commit until the last subscribed node has the entries, with the owner's monotonic clock
//! alone.
//!
//! For a sample of groups, the owner asks subscribed nodes for a receipt, right behind the group on the same link. The
//! last receipt ends the measurement, which so includes one way back. A node that was not subscribed at the commit can't be
//! asked: it sends a receipt by itself when the state of the stream shows that it has missed entries.

use std::{
    collections::VecDeque,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use protocol::Seq;
use tokio::time::Instant;

/// The nodes that one sample asks. Samples take different ones.
pub(crate) const MAX_SAMPLED_NODES: usize = 4;
/// The pause after a sample, for each node that it has asked. So a node's samples cost one message a second in a cluster of any size.
const PAUSE_PER_NODE: Duration = Duration::from_secs(2);
/// Shortest time between two commits whose time a room notes. A missed entry counts from the last of those before it.
const COMMIT_INTERVAL: Duration = Duration::from_millis(250);
/// For how long commits are remembered: the largest bucket of the histogram. That is 41 of them at most.
const COMMIT_MEMORY: Duration = Duration::from_secs(10);

/// Limits the samples of a node. It holds when the next one is due.
#[derive(Default)]
pub(crate) struct ReceiptSampler(Mutex<Option<Instant>>);

impl ReceiptSampler {
    /// Whether a group that was committed now, for so many nodes, is measured.
    pub(crate) fn take(&self, now: Instant, nodes: usize) -> bool {
        let mut next = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = nodes > 0 && next.is_none_or(|next| now >= next);
        if is_due {
            *next = Some(now + PAUSE_PER_NODE * nodes as u32);
        }
        is_due
    }
}

/// When the groups of a room were committed, and which receipts are missing.
#[derive(Debug, Default)]
pub(crate) struct CommitTimes {
    /// The first entries of groups, oldest first.
    commits: VecDeque<(Seq, Instant)>,
    /// The newest sample, and how many nodes have not answered.
    awaited: Option<(Seq, usize)>,
}

impl CommitTimes {
    /// A group that begins with this entry was committed. Returns whether its time is noted, so that it may be a sample.
    pub(crate) fn committed(&mut self, first: Seq, now: Instant) -> bool {
        if self.commits.back().is_some_and(|(_, last)| now < *last + COMMIT_INTERVAL) {
            return false;
        }
        // One older commit stays, for entries that are later than any bucket.
        while self.commits.get(1).is_some_and(|(_, at)| now > *at + COMMIT_MEMORY) {
            self.commits.pop_front();
        }
        self.commits.push_back((first, now));
        true
    }

    /// So many nodes were asked for a receipt.
    pub(crate) fn requested(&mut self, seq: Seq, nodes: usize) {
        self.awaited = Some((seq, nodes));
    }

    /// A node has received this entry. Returns the time since its commit, unless other nodes have yet to answer, or this
    /// owner has committed nothing.
    pub(crate) fn received(&mut self, seq: Seq, now: Instant) -> Option<Duration> {
        if let Some((_, nodes)) =
            self.awaited.as_mut().filter(|(awaited, nodes)| *awaited == seq && *nodes > 1)
        {
            *nodes -= 1;
            return None;
        }
        let commit = self.commits.iter().rev().find(|(first, _)| *first <= seq).or(self.commits.front());
        commit.map(|(_, at)| now.saturating_duration_since(*at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_last_receipt_ends_a_sample() {
        let (mut times, now) = (CommitTimes::default(), Instant::now());
        assert!(times.committed(7, now) && !times.committed(8, now));
        times.requested(7, 2);
        assert_eq!(times.received(7, now + SECOND), None);
        assert_eq!(times.received(7, now + 2 * SECOND), Some(2 * SECOND));
    }

    #[test]
    fn a_missed_entry_counts_from_its_commit_and_old_commits_are_forgotten() {
        let (mut times, start) = (CommitTimes::default(), Instant::now());
        assert_eq!(times.received(1, start), None, "another owner has committed it");
        (0..100).for_each(|second| _ = times.committed(u64::from(second) * 10, start + second * SECOND));
        let now = start + 100 * SECOND;
        assert_eq!(times.received(965, now), Some(4 * SECOND));
        assert_eq!(times.received(1, now), Some(12 * SECOND));
        assert_eq!(times.commits.len(), 12);
    }

    #[test]
    fn a_node_asks_for_as_many_receipts_in_a_large_cluster_as_in_a_small_one() {
        for nodes in [1, 10] {
            let (sampler, start) = (ReceiptSampler::default(), Instant::now());
            assert_eq!(
                (0..100).filter(|second| sampler.take(start + SECOND * *second, nodes)).count() * nodes,
                50
            );
        }
    }
}
