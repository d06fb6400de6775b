//! What retention will remove of the messages that an import adds to a room.

use protocol::{Millis, Seq};
use store::{rules::removal::retention::RetentionPolicy, traits::log::BUCKET_ROWS};

const DAY: Millis = 24 * 60 * 60_000;

pub(super) struct Forecast {
    max_entries: Option<u64>,
    /// Earlier entries are too old.
    cutoff: Millis,
    newest: Millis,
    messages: u64,
    /// Messages that are too old.
    pub(super) too_old: u64,
    /// The last entry of each full bucket, its time, and the messages up to it.
    buckets: Vec<(Seq, Millis, u64)>,
}

impl Forecast {
    pub(super) fn new(RetentionPolicy { max_age_days, max_entries }: RetentionPolicy, now: Millis) -> Self {
        let cutoff = max_age_days.map_or(0, |days| now.saturating_sub(Millis::from(days) * DAY));
        Self { max_entries, cutoff, newest: 0, messages: 0, too_old: 0, buckets: Vec::new() }
    }

    /// Takes the entries of the log in order.
    pub(super) fn add(&mut self, seq: Seq, at: Millis, is_new_message: bool) {
        self.newest = self.newest.max(at);
        self.messages += u64::from(is_new_message);
        self.too_old += u64::from(is_new_message && self.newest < self.cutoff);
        if seq.is_multiple_of(BUCKET_ROWS) {
            self.buckets.push((seq, self.newest, self.messages));
        }
    }

    /// Whether a message of this time is too old, but would stay for as long as the newer entries before it.
    pub(super) const fn would_outlast_limit(&self, at: Millis) -> bool {
        at < self.cutoff && self.newest >= self.cutoff
    }

    /// The messages that the next run removes from a log with this head.
    pub(super) fn removed(&self, head: Seq) -> u64 {
        let is_removed = |&&(last, at, _): &&(Seq, Millis, u64)| {
            last < head && (at < self.cutoff || self.max_entries.is_some_and(|most| head - last >= most))
        };
        self.buckets.iter().rfind(is_removed).map_or(0, |(_, _, messages)| *messages).max(self.too_old)
    }
}
