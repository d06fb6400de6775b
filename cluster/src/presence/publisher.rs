//! Publishes the users of this node to all other nodes.
//!
//! [`PresencePublisher::flush`] writes the collected changes to gossip, twice per gossip interval. Each batch has a
//! sequence number and overwrites the batch that is 64 numbers older. Gossip thus holds a fixed number of keys, and
//! none is ever deleted. A node that misses no more than the last 64 batches is up to date once it has read them.
//! Otherwise it sends a request, and [`PresencePublisher::answer`] returns the changes since its last known batch, or a
//! full snapshot.

use std::collections::VecDeque;

use protocol::{Millis, UserId, client::PresenceStatus};

use super::{
    record::{TimedStatus, UserKey, UserMap, UserRecord},
    wire::{
        MAX_BATCH_RECORDS, MAX_PAGE_RECORDS, PageHeader, PresenceDecodeError, PresenceHead, SnapshotPage,
        SnapshotRequest, StatusBatch,
    },
};
use crate::NodeName;

/// Number of batches that gossip keeps per node. A reader that is further behind must send a request. 64 are 6.4 s at
/// ten flushes per second, which is longer than it takes to declare a silent node dead. Gossip copies the batches of
/// all nodes in each round: with 128 of them, its thread used a quarter more CPU time at ten nodes and 5,000 changes
/// per second.
pub const SLOTS: u64 = 64;
/// Gossip key of the head: the latest sequence number, with a checksum of all users.
pub const HEAD_KEY: &str = "p/head";

/// Limits of the publisher. Tests use smaller ones.
#[derive(Debug, Clone, Copy)]
pub(super) struct PublisherLimits {
    /// Maximum number of records in a batch. The default fits into a gossip value.
    pub(super) batch: usize,
    /// Maximum number of batches that one flush writes to gossip, which transfers 64 KB per exchange. If there are
    /// more, only the head is written, and readers request the changes through links. The default allows 20,000 changes
    /// per second at ten flushes per second.
    pub(super) slots_at_once: usize,
    /// Maximum number of records in the log of past batches, from which requests for changes are answered. The default
    /// takes 6 MB. When the log is full, the oldest batches are removed, and readers that need them get a full
    /// snapshot.
    pub(super) log: usize,
    /// Maximum number of records in a snapshot page.
    pub(super) page: usize,
}

impl Default for PublisherLimits {
    fn default() -> Self {
        Self { batch: MAX_BATCH_RECORDS, slots_at_once: 4, log: 1 << 18, page: MAX_PAGE_RECORDS }
    }
}

/// Maximum age of logged batches, in milliseconds. After a partition or pause of up to five minutes, readers don't need
/// full snapshots.
const LOG_RETENTION: Millis = 5 * 60 * 1000;

/// Collects and publishes the changes of this node's users. Each generation of a node has its own sequence numbers.
#[derive(Default)]
pub struct PresencePublisher {
    generation: u64,
    limits: PublisherLimits,
    /// Changes since the last flush, one per user. Bounded by the number of users on this node.
    pending: UserMap<TimedStatus>,
    /// All users that are not offline, as of `head`.
    set: UserMap<TimedStatus>,
    head: PresenceHead,
    /// Consecutive past batches. The last one has the sequence number `head.seq`.
    log: VecDeque<LoggedBatch>,
    logged_records: usize,
    /// Whether the head was written at least once.
    head_published: bool,
}

struct LoggedBatch {
    flushed: Millis,
    records: Vec<UserRecord>,
}

/// The result of a flush: values for gossip, and the same changes for this node's own [`Directory`](super::Directory).
#[derive(Debug, Clone, Default)]
pub struct PresenceFlush {
    /// Keys (`p/000` to `p/063`, `p/head`) and values, to be written in this order. Values are ASCII and at most 16 KB
    /// long.
    pub values: Vec<(String, String)>,
    pub(super) batches: Vec<StatusBatch>,
    pub(super) head: PresenceHead,
}

impl PresencePublisher {
    /// Creates a publisher without users for this generation of the node.
    pub fn new(node: &NodeName) -> Self {
        Self::with_limits(node, PublisherLimits::default())
    }

    /// Continues with the same users under a new generation of the node. The next flush publishes all of them.
    pub fn restart(&mut self, node: &NodeName) {
        let mut next = Self::with_limits(node, self.limits);
        next.pending = std::mem::take(&mut self.set);
        for (user, state) in self.pending.drain() {
            match state.status() {
                PresenceStatus::Offline => _ = next.pending.remove(&user),
                _ => _ = next.pending.insert(user, state),
            }
        }
        *self = next;
    }

    pub(super) fn with_limits(node: &NodeName, limits: PublisherLimits) -> Self {
        Self { generation: node.generation(), limits, ..Self::default() }
    }

    /// Sets the status of a user whose home is this node, effective since `at` in milliseconds since 1970. Use
    /// `Offline` also when the user's home moves to another node. Setting the published status again has no effect, and
    /// does not change its time.
    pub fn change(&mut self, user: UserId, status: PresenceStatus, at: Millis) {
        let user = UserKey::new(user);
        let published = self.set.get(&user).map_or(PresenceStatus::Offline, |state| state.status());
        if published == status {
            self.pending.remove(&user);
        } else if self.pending.get(&user).is_none_or(|pending| pending.status() != status) {
            self.pending.insert(user, TimedStatus::new(status, at));
        }
    }

    /// Whether a flush would publish anything.
    pub fn is_due(&self) -> bool {
        !self.pending.is_empty() || !self.head_published
    }

    /// Publishes the collected changes; the result is empty if there are none. Call it twice per gossip interval.
    /// `now`: milliseconds by a clock that never goes back.
    pub fn flush(&mut self, now: Millis) -> PresenceFlush {
        if !self.is_due() {
            return PresenceFlush { head: self.head, ..PresenceFlush::default() };
        }
        self.head_published = true;
        let pending = std::mem::take(&mut self.pending);
        let records: Vec<_> = pending.into_iter().map(|(user, state)| UserRecord { user, state }).collect();
        records.iter().for_each(|record| self.apply(*record));
        let first = self.head.seq + 1;
        let parts = records.chunks(self.limits.batch);
        let batches: Vec<_> =
            (first..).zip(parts).map(|(seq, part)| StatusBatch { seq, records: part.to_vec() }).collect();
        self.head.seq += batches.len() as u64;
        self.log(&batches, now);
        PresenceFlush { values: self.values(&batches), batches, head: self.head }
    }

    fn apply(&mut self, UserRecord { user, state }: UserRecord) {
        let old = if state.is_offline() { self.set.remove(&user) } else { self.set.insert(user, state) };
        self.head.sum.replace(user, old, Some(state));
    }

    fn log(&mut self, batches: &[StatusBatch], now: Millis) {
        for batch in batches {
            self.logged_records += batch.records.len();
            self.log.push_back(LoggedBatch { flushed: now, records: batch.records.clone() });
        }
        while let Some(oldest) = self.log.front() {
            if self.logged_records <= self.limits.log && now.saturating_sub(oldest.flushed) <= LOG_RETENTION {
                break;
            }
            self.logged_records -= oldest.records.len();
            self.log.pop_front();
        }
    }

    /// Batches are written before the head, so a reader that sees a head has been offered all batches up to it. If only
    /// the head is written, readers detect the gap and send a request. A later head does not hide that gap.
    fn values(&self, batches: &[StatusBatch]) -> Vec<(String, String)> {
        let slot_batches = if batches.len() <= self.limits.slots_at_once { batches } else { &[] };
        let slot =
            |batch: &StatusBatch| (slot_key(batch.seq), StatusBatch::encode(batch.seq, &batch.records));
        let mut values: Vec<_> = slot_batches.iter().map(slot).collect();
        values.push((HEAD_KEY.to_owned(), self.head.encode()));
        values
    }

    /// Answers a request of another node with a snapshot, in pages to be sent in order through the link to it. Copies
    /// up to 24 bytes per user of this node; each page is encoded when it is taken from the iterator.
    ///
    /// # Errors
    /// When the bytes are not a valid request, or the request is for another generation of this node.
    pub fn answer(&self, request: &[u8]) -> Result<SnapshotPages, PresenceDecodeError> {
        let request = SnapshotRequest::decode(request)?;
        if request.generation != self.generation {
            return Err(PresenceDecodeError::OtherGeneration);
        }
        let changes = request.since.and_then(|since| self.changes_since(since));
        let is_full = changes.is_none();
        let records = changes.unwrap_or_else(|| self.all_records());
        Ok(SnapshotPages {
            header: PageHeader { request: request.id, index: 0, is_last: false, is_full, head: self.head },
            records,
            page: self.limits.page,
            sent: 0,
        })
    }

    fn all_records(&self) -> Vec<UserRecord> {
        self.set.iter().map(|(user, state)| UserRecord { user: *user, state: *state }).collect()
    }

    /// The last change of each user after batch `since`. `None` if these batches are no longer in the log, or if a full
    /// snapshot is smaller.
    fn changes_since(&self, since: u64) -> Option<Vec<UserRecord>> {
        let behind = usize::try_from(self.head.seq.checked_sub(since)?).ok()?;
        let start = self.log.len().checked_sub(behind)?;
        let batches = self.log.range(start..);
        if batches.clone().map(|batch| batch.records.len()).sum::<usize>()
            > self.set.len().max(self.limits.page)
        {
            return None;
        }
        let newest: UserMap<TimedStatus> =
            batches.flat_map(|batch| &batch.records).map(|record| (record.user, record.state)).collect();
        Some(newest.into_iter().map(|(user, state)| UserRecord { user, state }).collect())
    }

    #[cfg(test)]
    pub(super) fn head(&self) -> PresenceHead {
        self.head
    }

    #[cfg(test)]
    pub(super) fn set(&self) -> &UserMap<TimedStatus> {
        &self.set
    }
}

fn slot_key(seq: u64) -> String {
    format!("p/{:03}", seq % SLOTS)
}

/// The pages of a snapshot: at least one, each at most [`MAX_PAGE_BYTES`](super::MAX_PAGE_BYTES) long.
pub struct SnapshotPages {
    header: PageHeader,
    records: Vec<UserRecord>,
    page: usize,
    sent: usize,
}

impl Iterator for SnapshotPages {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        if self.header.is_last {
            return None;
        }
        let end = self.records.len().min(self.sent + self.page);
        self.header.is_last = end == self.records.len();
        let page = SnapshotPage::encode(self.header, &self.records[self.sent..end]);
        self.sent = end;
        self.header.index += 1;
        Some(page)
    }
}

#[cfg(test)]
mod tests {
    use super::{super::wire::MAX_VALUE_BYTES, *};

    fn publisher() -> PresencePublisher {
        PresencePublisher::new(&NodeName::new("a", 7).unwrap())
    }

    fn user(id: usize) -> UserId {
        UserId::from_u128(id as u128)
    }

    fn online(publisher: &mut PresencePublisher, users: std::ops::Range<usize>) -> PresenceFlush {
        users.for_each(|id| publisher.change(user(id), PresenceStatus::Online, 100));
        publisher.flush(100)
    }

    fn keys(flush: &PresenceFlush) -> Vec<&str> {
        flush.values.iter().map(|(key, _)| key.as_str()).collect()
    }

    /// Requests a snapshot. Returns whether it was full, and its number of records.
    fn request(publisher: &PresencePublisher, since: Option<u64>) -> (bool, usize) {
        let pages = publisher.answer(&SnapshotRequest { id: 1, generation: 7, since }.encode()).unwrap();
        let pages: Vec<_> = pages.map(|page| SnapshotPage::decode(&page).unwrap()).collect();
        let order = pages.iter().map(|page| (page.header.index as usize, page.header.is_last));
        assert!(order.eq((0..pages.len()).map(|index| (index, index == pages.len() - 1))));
        (pages[0].header.is_full, pages.iter().map(|page| page.records.len()).sum())
    }

    #[test]
    fn the_first_flush_publishes_a_head_even_without_users() {
        let mut publisher = publisher();
        assert_eq!(keys(&publisher.flush(1)), ["p/head"]);
        assert!(publisher.flush(2).values.is_empty() && !publisher.is_due());
    }

    #[test]
    fn only_the_last_change_of_a_user_is_published() {
        let mut publisher = publisher();
        online(&mut publisher, 0..1);
        publisher.change(user(0), PresenceStatus::Away, 200);
        publisher.change(user(0), PresenceStatus::Dnd, 201);
        publisher.change(user(1), PresenceStatus::Online, 202);
        publisher.change(user(1), PresenceStatus::Offline, 203);
        let flush = publisher.flush(300);
        assert_eq!(flush.batches[0].records.len(), 1);
        assert_eq!(flush.batches[0].records[0].state, TimedStatus::new(PresenceStatus::Dnd, 201));
        publisher.change(user(0), PresenceStatus::Online, 400);
        publisher.change(user(0), PresenceStatus::Dnd, 401);
        assert!(publisher.flush(500).values.is_empty());
        assert_eq!(publisher.head.sum.users, 1);
    }

    #[test]
    fn batches_overwrite_the_oldest_slot_and_fit_into_gossip_values() {
        let mut publisher = publisher();
        for turn in 0..SLOTS {
            let id = turn as usize;
            assert_eq!(
                keys(&online(&mut publisher, id..id + 1)),
                [&*format!("p/{:03}", (turn + 1) % SLOTS), "p/head"]
            );
        }
        let flush = online(&mut publisher, 1_000..1_000 + 4 * MAX_BATCH_RECORDS);
        assert_eq!(flush.values.len(), 5);
        assert!(flush.values.iter().all(|(key, value)| key.is_ascii() && value.len() <= MAX_VALUE_BYTES));
    }

    #[test]
    fn too_many_changes_are_available_only_on_request() {
        let mut publisher = publisher();
        let flush = online(&mut publisher, 0..4 * MAX_BATCH_RECORDS + 1);
        assert_eq!(keys(&flush), ["p/head"]);
        assert_eq!(publisher.head().seq, 5);
        assert_eq!(request(&publisher, Some(0)), (false, 4 * MAX_BATCH_RECORDS + 1));
    }

    #[test]
    fn requests_return_changes_or_a_full_snapshot() {
        let mut publisher = publisher();
        online(&mut publisher, 0..20_001);
        let known = publisher.head().seq;
        publisher.change(user(0), PresenceStatus::Away, 200);
        publisher.flush(200);
        publisher.change(user(0), PresenceStatus::Offline, 300);
        publisher.flush(300);
        assert_eq!(request(&publisher, None), (true, 20_000));
        assert_eq!(request(&publisher, Some(known)), (false, 1));
        assert_eq!(request(&publisher, Some(known + 2)), (false, 0));
        assert_eq!(
            request(&publisher, Some(known + 3)),
            (true, 20_000),
            "a sequence number that does not exist"
        );
    }

    #[test]
    fn the_log_is_limited_by_age_and_size() {
        let limits = PublisherLimits { log: 10, ..PublisherLimits::default() };
        let mut small = PresencePublisher::with_limits(&NodeName::new("a", 7).unwrap(), limits);
        online(&mut small, 0..6);
        online(&mut small, 6..12);
        assert_eq!((request(&small, Some(1)), request(&small, Some(0))), ((false, 6), (true, 12)));
        let mut publisher = publisher();
        online(&mut publisher, 0..1);
        publisher.change(user(1), PresenceStatus::Away, 200);
        publisher.flush(101 + LOG_RETENTION);
        assert_eq!((request(&publisher, Some(1)), request(&publisher, Some(0))), ((false, 1), (true, 2)));
    }

    #[test]
    fn requests_for_another_generation_are_refused() {
        let request = SnapshotRequest { id: 1, generation: 6, since: None }.encode();
        assert_eq!(publisher().answer(&request).err(), Some(PresenceDecodeError::OtherGeneration));
        assert_eq!(publisher().answer(b"?").err(), Some(PresenceDecodeError::Format(b'?')));
    }
}
