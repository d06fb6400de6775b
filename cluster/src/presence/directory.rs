//! The users of all nodes, as known on this node, and their visible status.

use std::collections::BTreeMap;

use protocol::{Millis, UserId, client::PresenceStatus};

use super::{
    changes::ChangeQueue,
    publisher::{HEAD_KEY, PresenceFlush},
    record::{TimedStatus, UserKey, UserRecord, visible_status},
    replica::{NodeLiveness, NodeReplica, PageOutcome, ReceivedSnapshot, SyncGap, SyncState},
    table::{MAX_REPLICAS, PresenceTable, ReplicaId},
    wire::{PresenceDecodeError, PresenceHead, SnapshotPage, StatusBatch},
};
use crate::{NodeName, mix::SeededRandom};

/// Users of an unreachable node stay visible for this long, because their clients are expected to reconnect to other
/// nodes. Milliseconds.
const OFFLINE_DELAY: Millis = 10_000;
/// Users of a dead node are removed in steps of this size, with a pause in between, to spread the notifications: those
/// for 85,000 users take 8 s.
const DROPS_PER_STEP: usize = 1_000;
const DROP_INTERVAL: Millis = 100;
/// Maximum number of snapshots that are requested at once. Each can be tens of megabytes, and shares the links with
/// room traffic.
const MAX_REQUESTS: usize = 2;
/// Maximum number of changes that one poll reports. The next poll is then due at once.
const CHANGES_PER_POLL: usize = 10_000;

/// An action for the caller of [`Directory::poll`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DirectoryOutput {
    /// The visible status of a user has changed. Never `Invisible`, which is shown as `Offline`.
    StatusChanged {
        /// The user.
        user: UserId,
        /// The new visible status.
        status: PresenceStatus,
        /// Time of the change, by the clock of the node that published it. For users of a dead node, the time at which
        /// contact was lost.
        at: Millis,
    },
    /// These users were on a dead node, and are on no other node now. No other node reports this. At most 1,000 users
    /// at once.
    WentOffline {
        /// The users.
        users: Vec<UserId>,
        /// Time at which contact with the node was lost.
        at: Millis,
    },
    /// Send this request to [`PresencePublisher::answer`](super::PresencePublisher::answer) on the given node, and pass
    /// the returned pages in order to [`Directory::receive_page`]. Lost messages are requested again.
    SendRequest {
        /// The node to ask.
        node: NodeName,
        /// The encoded request, less than 64 bytes.
        request: Vec<u8>,
    },
}

/// The result of [`Directory::poll`].
#[derive(Debug, Default)]
pub struct DirectoryPoll {
    /// Actions to carry out, in this order.
    pub outputs: Vec<DirectoryOutput>,
    /// When to poll again if no event happens before. A time in the past means at once.
    pub next: Option<Millis>,
}

/// Counters of rare events since the start, for metrics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SyncCounters {
    /// Missing batches were detected.
    pub gaps: u64,
    /// The users of a node differed from its checksum. This indicates a bug.
    pub mismatches: u64,
    /// Snapshot requests sent to other nodes.
    pub asked: u64,
    /// Snapshot requests that failed or timed out.
    pub failed: u64,
    /// Gossip values and snapshot pages that could not be decoded.
    pub malformed: u64,
    /// Batches dropped because too many were waiting for an earlier one.
    pub overflows: u64,
}

/// The users of all nodes.
pub struct Directory {
    own: NodeName,
    table: PresenceTable,
    replicas: BTreeMap<NodeName, NodeReplica>,
    free_ids: Vec<ReplicaId>,
    next_id: u16,
    changes: ChangeQueue,
    isolated: bool,
    /// When the next users of dead nodes may be removed.
    next_drop: Millis,
    /// Added to `now` for the time at which users went offline.
    wall_offset: Millis,
    random: SeededRandom,
    counters: SyncCounters,
}

impl Directory {
    /// Creates an empty directory for this node. `random`: a seed that differs between nodes.
    pub fn new(own: &NodeName, random: u64) -> Self {
        let mut directory = Self {
            own: own.clone(),
            table: PresenceTable::default(),
            replicas: BTreeMap::new(),
            free_ids: Vec::new(),
            next_id: 0,
            changes: ChangeQueue::default(),
            isolated: false,
            next_drop: 0,
            wall_offset: 0,
            random: SeededRandom::new(random),
            counters: SyncCounters::default(),
        };
        directory.add(own);
        directory
    }

    /// Continues under a new generation of this node's name, to which all further flushes belong. Call [`Self::left`]
    /// for the old generation after the users were flushed again.
    pub fn restart(&mut self, own: &NodeName) {
        self.own = own.clone();
        self.add(own);
    }

    /// Tells the directory what the wall clock shows at `now`.
    pub fn set_wall_clock(&mut self, wall: Millis, now: Millis) {
        self.wall_offset = wall.wrapping_sub(now);
    }

    /// The visible status of a user, as far as it is known here.
    pub fn status(&self, user: UserId) -> PresenceStatus {
        visible_status(self.table.winner(UserKey::new(user)))
    }

    /// Number of users on all nodes, including invisible ones.
    pub fn users(&self) -> usize {
        self.table.len()
    }

    /// Number of nodes whose users are not completely known. 0 means that a joining node has caught up.
    pub fn unknown(&self) -> usize {
        let unknown = |(name, replica): &(&NodeName, &NodeReplica)| **name != self.own && !replica.is_known();
        self.replicas.iter().filter(unknown).count()
    }

    /// Whether all users of this node are known.
    pub fn knows(&self, node: &NodeName) -> bool {
        self.replicas.get(node).is_some_and(NodeReplica::is_known)
    }

    /// Current counters.
    pub fn counters(&self) -> SyncCounters {
        self.counters
    }

    /// Applies a flush of this node's own publisher.
    pub fn flushed(&mut self, flush: &PresenceFlush) {
        let Some(mut replica) = self.replicas.remove(&self.own) else { return };
        for batch in &flush.batches {
            batch.records.iter().for_each(|record| self.put(&mut replica, *record));
        }
        replica.applied.seq = flush.head.seq;
        replica.add_head(flush.head);
        self.replicas.insert(self.own.clone(), replica);
    }

    /// A node has become reachable, for the first time or again. `values`: all its gossip values, in any order; keys
    /// that don't start with `p/` are ignored. Users of its earlier generations are removed without delay. Ignored if a
    /// later generation is known.
    pub fn alive<'a>(
        &mut self,
        node: &NodeName,
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
        now: Millis,
    ) {
        if self.is_superseded(node) {
            return;
        }
        self.drop_earlier(node, now);
        let Some(replica) = self.replicas.get_mut(node) else {
            self.add(node);
            return self.update(node, values, now);
        };
        if matches!(replica.liveness, NodeLiveness::Dropping { .. }) {
            replica.request_all(now, &mut self.random);
        }
        replica.liveness = NodeLiveness::Alive;
        self.update(node, values, now);
    }

    /// Applies gossip values of a node. They are ignored if the node is dead or has left, because gossip keeps delivering
    /// the values of such nodes. The values of one call can be in any order. Across calls, a head must not arrive before
    /// the batches that were written before it.
    pub fn update<'a>(
        &mut self,
        node: &NodeName,
        values: impl IntoIterator<Item = (&'a str, &'a str)>,
        now: Millis,
    ) {
        let Some(mut replica) = self.replicas.remove(node) else { return };
        if *node != self.own && !matches!(replica.liveness, NodeLiveness::Dropping { .. }) {
            for (key, value) in values {
                if self.receive_value(&mut replica, key, value).is_err() {
                    self.counters.malformed += 1;
                }
            }
            self.advance(&mut replica, now);
        }
        self.replicas.insert(node.clone(), replica);
    }

    /// Processes a snapshot page from a node. Unexpected and repeated pages are ignored.
    pub fn receive_page(&mut self, node: &NodeName, page: &[u8], now: Millis) {
        let Ok(page) = SnapshotPage::decode(page) else {
            self.counters.malformed += 1;
            return;
        };
        let Some(mut replica) = self.replicas.remove(node) else { return };
        match replica.add_page(page, now) {
            PageOutcome::Unexpected | PageOutcome::Partial => {}
            PageOutcome::Failed => {
                self.counters.failed += 1;
                replica.fail(now, &mut self.random);
            }
            PageOutcome::Complete(answer) => {
                self.apply(&mut replica, &answer, now);
                self.advance(&mut replica, now);
            }
        }
        self.replicas.insert(node.clone(), replica);
    }

    /// A node has become unreachable. Its users stay visible for 10 s.
    pub fn lost(&mut self, node: &NodeName, now: Millis) {
        let Some(replica) = self.replicas.get_mut(node).filter(|_| *node != self.own) else { return };
        if matches!(replica.liveness, NodeLiveness::Alive) {
            replica.liveness = NodeLiveness::Suspect { until: now + OFFLINE_DELAY };
        }
    }

    /// A node has left the cluster, after its users moved to other nodes. Any remaining users are removed without
    /// delay.
    pub fn left(&mut self, node: &NodeName, now: Millis) {
        if *node != self.own {
            self.start_dropping(node, now);
        }
    }

    /// Sets whether this node may be cut off from the cluster. While it is, no users of other nodes are removed.
    /// Afterwards, the users of unreachable nodes stay visible for another 10 s.
    pub fn isolate(&mut self, isolated: bool, now: Millis) {
        if self.isolated && !isolated {
            for replica in self.replicas.values_mut() {
                if let NodeLiveness::Suspect { until } = &mut replica.liveness {
                    *until = now + OFFLINE_DELAY;
                }
            }
        }
        self.isolated = isolated;
    }

    /// Applies all timeouts, and returns the actions to carry out.
    pub fn poll(&mut self, now: Millis) -> DirectoryPoll {
        let mut outputs = Vec::new();
        self.expire_suspects(now);
        self.drop_users(now, &mut outputs);
        self.send_requests(now, &mut outputs);
        self.report_changes(&mut outputs);
        DirectoryPoll { outputs, next: self.next_poll(now) }
    }

    fn add(&mut self, node: &NodeName) {
        let id = match self.free_ids.pop() {
            Some(id) => id,
            None if self.next_id < MAX_REPLICAS => {
                self.next_id += 1;
                ReplicaId::new(self.next_id - 1)
            }
            // Gossip can't handle this many nodes, so this never happens in practice. The users of this node stay
            // unknown.
            None => return,
        };
        self.replicas.insert(node.clone(), NodeReplica::new(id));
    }

    /// Whether this is the local node, or an earlier generation of a known node.
    fn is_superseded(&self, node: &NodeName) -> bool {
        let later = |known: &NodeName| known.id() == node.id() && known.generation() > node.generation();
        *node == self.own || self.replicas.keys().any(later)
    }

    fn drop_earlier(&mut self, node: &NodeName, now: Millis) {
        let earlier = |known: &&NodeName| known.id() == node.id() && known.generation() < node.generation();
        let earlier: Vec<_> = self.replicas.keys().filter(earlier).cloned().collect();
        earlier.iter().for_each(|node| self.start_dropping(node, now));
    }

    fn start_dropping(&mut self, node: &NodeName, now: Millis) {
        let Some(replica) = self.replicas.get_mut(node) else { return };
        if !matches!(replica.liveness, NodeLiveness::Dropping { .. }) {
            replica.start_dropping(now);
        }
    }

    fn receive_value(
        &mut self,
        replica: &mut NodeReplica,
        key: &str,
        value: &str,
    ) -> Result<(), PresenceDecodeError> {
        if key == HEAD_KEY {
            replica.add_head(PresenceHead::decode(value)?);
        } else if key.starts_with("p/") {
            self.counters.overflows += u64::from(!replica.add_batch(StatusBatch::decode(value)?));
        }
        Ok(())
    }

    /// Applies all consecutive batches, and schedules a request if any are missing.
    fn advance(&mut self, replica: &mut NodeReplica, now: Millis) {
        while let Some(records) = replica.next_batch() {
            records.into_iter().for_each(|record| self.put(replica, record));
        }
        let gap = replica.gap();
        if replica.schedule_sync(gap, now, &mut self.random) {
            self.counters.gaps += u64::from(gap == SyncGap::MissingBatches);
            self.counters.mismatches += u64::from(gap == SyncGap::Mismatch);
        }
    }

    /// Applies a snapshot. Changes are reported only by the next poll, so nobody sees a part of it.
    fn apply(&mut self, replica: &mut NodeReplica, answer: &ReceivedSnapshot, now: Millis) {
        if answer.is_full {
            replica.mark = replica.mark.other();
        }
        answer.records.iter().for_each(|record| self.put(replica, *record));
        if answer.is_full {
            for user in self.table.stale_users(replica.id, replica.mark) {
                let state = TimedStatus::new(PresenceStatus::Offline, now.wrapping_add(self.wall_offset));
                self.put(replica, UserRecord { user, state });
            }
        }
        self.counters.mismatches += u64::from(replica.verify(answer, now, &mut self.random));
    }

    fn put(&mut self, replica: &mut NodeReplica, record: UserRecord) {
        let changed = self.table.put(replica.id, replica.mark, record);
        replica.applied.sum.replace(record.user, changed.previous, Some(record.state));
        self.changes.record(record.user, &changed, record.state.at());
    }

    fn expire_suspects(&mut self, now: Millis) {
        if self.isolated {
            return;
        }
        for replica in self.replicas.values_mut() {
            if let NodeLiveness::Suspect { until } = replica.liveness
                && until <= now
            {
                replica.start_dropping(until - OFFLINE_DELAY);
            }
        }
    }

    fn drop_users(&mut self, now: Millis, outputs: &mut Vec<DirectoryOutput>) {
        if self.isolated || now < self.next_drop {
            return;
        }
        let mut remaining = DROPS_PER_STEP;
        while remaining > 0
            && let Some(node) = self.next_dropping()
        {
            remaining -= self.drop_users_of(&node, remaining, outputs);
            self.next_drop = now + DROP_INTERVAL;
        }
    }

    fn next_dropping(&self) -> Option<NodeName> {
        let mut replicas = self.replicas.iter();
        replicas
            .find(|(_, replica)| matches!(replica.liveness, NodeLiveness::Dropping { .. }))
            .map(|(node, _)| node.clone())
    }

    /// Removes up to `limit` users of a dead node, and the node itself after the last one. Returns the number of
    /// removed users.
    fn drop_users_of(&mut self, node: &NodeName, limit: usize, outputs: &mut Vec<DirectoryOutput>) -> usize {
        let Some(mut replica) = self.replicas.remove(node) else { return 0 };
        let NodeLiveness::Dropping { cursor, since } = &mut replica.liveness else { return 0 };
        let users = self.table.users_of(replica.id, cursor, limit);
        let at = since.wrapping_add(self.wall_offset);
        let state = TimedStatus::new(PresenceStatus::Offline, at);
        users.iter().for_each(|user| self.put(&mut replica, UserRecord { user: *user, state }));
        let offline = users.iter().filter(|user| self.table.winner(**user).is_none()).map(|user| user.id());
        let offline: Vec<UserId> = offline.collect();
        if !offline.is_empty() {
            outputs.push(DirectoryOutput::WentOffline { users: offline, at });
        }
        if users.len() < limit {
            self.free_ids.push(replica.id);
        } else {
            self.replicas.insert(node.clone(), replica);
        }
        users.len()
    }

    fn send_requests(&mut self, now: Millis, outputs: &mut Vec<DirectoryOutput>) {
        let mut in_progress = 0;
        for replica in self.replicas.values_mut() {
            if replica.times_out_at().is_some_and(|at| at <= now) {
                self.counters.failed += 1;
                replica.fail(now, &mut self.random);
            }
            in_progress += usize::from(matches!(replica.sync, SyncState::Requested(_)));
        }
        let due_at = |(node, replica): (&NodeName, &NodeReplica)| {
            replica.request_at().filter(|at| *at <= now).map(|at| (at, node.clone()))
        };
        let mut due: Vec<_> = self.replicas.iter().filter_map(due_at).collect();
        due.sort_unstable();
        for (_, node) in due.into_iter().take(MAX_REQUESTS.saturating_sub(in_progress)) {
            let replica = self.replicas.get_mut(&node);
            let request =
                replica.and_then(|replica| replica.start_request(node.generation(), now, &mut self.random));
            if let Some(request) = request {
                self.counters.asked += 1;
                outputs.push(DirectoryOutput::SendRequest { node, request: request.encode() });
            }
        }
    }

    fn report_changes(&mut self, outputs: &mut Vec<DirectoryOutput>) {
        let changes = std::iter::from_fn(|| self.changes.next(&self.table)).take(CHANGES_PER_POLL);
        outputs.extend(changes.map(|(user, status, at)| DirectoryOutput::StatusChanged {
            user: user.id(),
            status,
            at,
        }));
    }

    fn next_poll(&self, now: Millis) -> Option<Millis> {
        let pending = (!self.changes.is_empty()).then_some(now);
        let replicas = self.replicas.values();
        let timeouts = replicas.clone().filter_map(NodeReplica::times_out_at);
        let in_progress = timeouts.clone().count();
        let requests =
            replicas.clone().filter_map(NodeReplica::request_at).filter(|_| in_progress < MAX_REQUESTS);
        let drops = replicas.filter(|_| !self.isolated).filter_map(|replica| match replica.liveness {
            NodeLiveness::Alive => None,
            NodeLiveness::Suspect { until } => Some(until),
            NodeLiveness::Dropping { .. } => Some(self.next_drop),
        });
        pending.into_iter().chain(timeouts).chain(requests).chain(drops).min()
    }

    /// The records of a node, in no particular order; `None` if the node is unknown.
    #[cfg(test)]
    pub(super) fn of_node(&self, node: &NodeName) -> Option<Vec<UserRecord>> {
        self.replicas.get(node).map(|replica| self.table.records_of(replica.id))
    }

    /// The sequence number and checksum up to which a node's users are known.
    #[cfg(test)]
    pub(super) fn head_of(&self, node: &NodeName) -> Option<PresenceHead> {
        self.replicas.get(node).map(|replica| replica.applied)
    }
}

#[cfg(test)]
mod tests;
