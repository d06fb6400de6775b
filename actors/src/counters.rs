//! Counters of rooms and audiences, for metrics. Updated once per group, never once per listener.

use std::time::Duration;

use store::rules::owner::AppendResult;
use telemetry::metrics::{Counter, Histogram};

/// What the rooms and audiences of this node have done.
#[derive(Debug)]
pub struct RoomCounters {
    /// Entries that rooms of this node have ordered, durable ones after they were stored.
    pub entries: Counter,
    /// The messages and replies among them.
    pub messages: Counter,
    /// Entries given to sessions of this node as part of the stream: one entry for a hundred sessions counts as a
    /// hundred.
    pub deliveries: Counter,
    /// Bytes of the checkpoints of streamed messages that this node has stored.
    pub checkpoint_bytes: Counter,
    /// Time from the first to the last session of a fan-out.
    pub fan_out_times: Histogram,
    /// Time from a commit until the last subscribed node has confirmed the entries, for a sample.
    pub propagation_times: Histogram,
    /// Time from asking the store for an append to its definite answer, retries included.
    pub append_times: Histogram,
    /// Entries in one append.
    pub append_sizes: Histogram,
    appends: [Counter; AppendOutcome::ALL.len()],
}

/// The result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppendOutcome {
    /// It is in the log.
    Committed,
    /// It is not in the log, and its senders were told.
    Refused,
    /// Another node owns the room by now.
    Fenced,
    /// The log contradicts its owner: the room has stopped.
    Broken,
}

impl AppendOutcome {
    /// Every outcome, in the order of the counters.
    pub const ALL: [Self; 4] = [Self::Committed, Self::Refused, Self::Fenced, Self::Broken];

    /// The value of the metric's label.
    pub fn word(self) -> &'static str {
        match self {
            Self::Committed => "committed",
            Self::Refused => "refused",
            Self::Fenced => "fenced",
            Self::Broken => "broken",
        }
    }
}

impl Default for RoomCounters {
    fn default() -> Self {
        Self {
            entries: Counter::default(),
            messages: Counter::default(),
            deliveries: Counter::default(),
            checkpoint_bytes: Counter::default(),
            fan_out_times: Histogram::of_times(),
            propagation_times: Histogram::of_times(),
            append_times: Histogram::of_times(),
            append_sizes: Histogram::of_sizes(),
            appends: Default::default(),
        }
    }
}

impl RoomCounters {
    /// How many appends had this result.
    pub fn appends(&self, outcome: AppendOutcome) -> &Counter {
        &self.appends[outcome as usize]
    }

    /// Counts an append of so many entries that took so long.
    pub(crate) fn appended(&self, entries: usize, took: Duration, end: &AppendResult) {
        let outcome = match end {
            AppendResult::Committed(_) => AppendOutcome::Committed,
            AppendResult::Refused(..) => AppendOutcome::Refused,
            AppendResult::Fenced { .. } => AppendOutcome::Fenced,
            AppendResult::Broken(_) => AppendOutcome::Broken,
        };
        self.appends(outcome).add(1);
        self.append_sizes.record(entries as u64);
        self.append_times.record_time(took);
    }
}

/// What waits in the mailboxes of rooms and audiences.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct MailboxDepth {
    /// Messages that wait in all rooms.
    pub messages: u64,
    /// Messages that wait in the fullest room; `[rooms] waiting` is the limit.
    pub longest: u64,
    /// Bytes of entries that wait in audiences.
    pub audience_bytes: u64,
}
