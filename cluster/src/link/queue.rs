//! The send queue of a link: bounded, batched, and limited by the peer's credit. Has no clock and no I/O.

use std::{collections::VecDeque, time::Duration};

use actors::peers::{LinkUnavailable, Priority};
use bytes::Bytes;
use telemetry::TraceContext;

use super::frame;

/// A batch of this many bytes is sent without delay. Large enough to make the overhead per frame negligible; at 1
/// Gbit/s, following messages wait 0.3 ms for it.
pub(crate) const BATCH_BYTES: usize = 32 * 1024;

/// At most one smaller batch is sent in each period of this length. Messages queued in the meantime are sent together.
pub(crate) const BATCH_DELAY: Duration = Duration::from_millis(1);

/// Limits of a link's send queue and of the data in flight. Data in flight is lost when a node or the connection fails.
#[derive(Debug, Clone, Copy)]
pub struct LinkLimits {
    /// Maximum number of bytes that were sent and not acknowledged. This also limits the sockets' and mailboxes' memory
    /// on both nodes, since those mailboxes are unbounded. 4 MiB are 30 ms at 1 Gbit/s. Must be at least 2 MiB, so that
    /// a message of maximum length (1 MiB) fits while the acknowledgement of the previous one is in flight.
    pub credit: u64,
    /// Maximum number of bytes in the queue. When it is full, new best-effort messages are dropped. A required message
    /// evicts all queued best-effort messages, and is refused if that does not free enough space.
    pub queue: usize,
    /// Maximum number of messages in the queue. Limits the memory overhead of small messages.
    pub entries: usize,
}

impl Default for LinkLimits {
    fn default() -> Self {
        Self { credit: 4 * 1024 * 1024, queue: 4 * 1024 * 1024, entries: 32 * 1024 }
    }
}

/// What the sender has to do next.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NextBatch {
    /// Send this batch now.
    Batch(Vec<u8>),
    /// Ask again at this time.
    WaitUntil(Duration),
    /// Do nothing until a message is queued or acknowledged.
    Idle,
}

struct QueuedMessage {
    priority: Priority,
    trace: TraceContext,
    payload: Bytes,
}

impl QueuedMessage {
    fn length(&self) -> usize {
        frame::entry_length(self.payload.len(), &self.trace)
    }
}

/// The send queue of one session.
#[derive(Default)]
pub(crate) struct LinkQueue {
    limits: LinkLimits,
    version: u8,
    /// The peer's session number.
    to: u64,
    queue: VecDeque<QueuedMessage>,
    queued: usize,
    best_effort: usize,
    /// Batch bytes sent since the session started, and how many of them the peer has acknowledged.
    sent: u64,
    acked: u64,
    last_batch: Option<Duration>,
    /// Replaces [`BATCH_DELAY`] if it is longer.
    pub(crate) pause: Duration,
    /// Best-effort messages that were evicted to make room for required ones.
    pub(crate) evicted: u64,
}

impl LinkQueue {
    pub(crate) fn new(limits: LinkLimits, version: u8, to: u64) -> Self {
        Self { limits, version, to, ..Self::default() }
    }

    /// Queues a message.
    ///
    /// # Errors
    /// When there is no room for it, or it is longer than [`frame::MAX_PAYLOAD_BYTES`].
    pub(crate) fn push(
        &mut self,
        priority: Priority,
        trace: TraceContext,
        payload: Bytes,
    ) -> Result<(), LinkUnavailable> {
        if payload.len() > frame::MAX_PAYLOAD_BYTES {
            return Err(LinkUnavailable);
        }
        let entry = QueuedMessage { priority, trace, payload };
        if !self.fits(entry.length()) && (priority == Priority::BestEffort || !self.evict_for(entry.length()))
        {
            return Err(LinkUnavailable);
        }
        self.queued += entry.length();
        self.best_effort += usize::from(priority == Priority::BestEffort);
        self.queue.push_back(entry);
        Ok(())
    }

    /// Returns the next batch if it is due and the peer has credit left.
    pub(crate) fn next(&mut self, now: Duration) -> NextBatch {
        let Some(first) = self.queue.front() else { return NextBatch::Idle };
        if !self.has_credit(frame::HEADER + first.length()) {
            return NextBatch::Idle;
        }
        match self.last_batch.map(|last| self.end_of_period(last)) {
            Some(due) if self.queued < BATCH_BYTES && now < due => NextBatch::WaitUntil(due),
            Some(_) | None => NextBatch::Batch(self.build_batch(now)),
        }
    }

    /// Processes an acknowledgement: the total number of bytes that the peer has handled in this session. Totals that
    /// are lower than the last one or higher than what was sent are ignored.
    pub(crate) fn acked(&mut self, consumed: u64) {
        if consumed <= self.sent {
            self.acked = self.acked.max(consumed);
        }
    }

    /// Whether the peer has handled everything.
    pub(crate) fn is_drained(&self) -> bool {
        self.queue.is_empty() && self.acked == self.sent
    }

    /// Makes the next batch due at once.
    pub(crate) fn skip_delay(&mut self) {
        self.last_batch = None;
    }

    /// Queued bytes that were not sent yet.
    pub(crate) fn queued(&self) -> usize {
        self.queued
    }

    /// Bytes that were sent and not acknowledged.
    pub(crate) fn in_flight(&self) -> u64 {
        self.sent - self.acked
    }

    /// All links of a node share these times, so that one wake-up serves them all.
    fn end_of_period(&self, time: Duration) -> Duration {
        let period = self.pause.max(BATCH_DELAY).as_micros() as u64;
        Duration::from_micros((time.as_micros() as u64 + 1).next_multiple_of(period))
    }

    fn fits(&self, length: usize) -> bool {
        self.queued + length <= self.limits.queue && self.queue.len() < self.limits.entries
    }

    fn has_credit(&self, length: usize) -> bool {
        self.in_flight() + length as u64 <= self.limits.credit
    }

    /// Evicts all best-effort messages at once. Evicting them one by one would scan the queue each time.
    fn evict_for(&mut self, length: usize) -> bool {
        if self.best_effort > 0 {
            self.queue.retain(|entry| entry.priority == Priority::Required);
            self.queued = self.queue.iter().map(QueuedMessage::length).sum();
            self.evicted += std::mem::take(&mut self.best_effort) as u64;
        }
        self.fits(length)
    }

    fn build_batch(&mut self, now: Duration) -> Vec<u8> {
        let longest = self.queue.front().map_or(0, QueuedMessage::length);
        let mut frame = frame::batch(self.version, self.to, self.queued.min(BATCH_BYTES).max(longest));
        while let Some(entry) = self.queue.front() {
            let length = frame.len() + entry.length();
            let is_first = frame.len() == frame::HEADER;
            if !is_first && (length > frame::HEADER + BATCH_BYTES || !self.has_credit(length)) {
                break;
            }
            frame::put_entry(&mut frame, entry.priority, &entry.trace, &entry.payload);
            self.queued -= entry.length();
            self.best_effort -= usize::from(entry.priority == Priority::BestEffort);
            self.queue.pop_front();
        }
        self.sent += frame.len() as u64;
        self.last_batch = Some(now);
        frame
    }
}

#[cfg(test)]
mod tests;
