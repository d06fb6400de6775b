//! The records of all users from all nodes. Each user is on one node, except while their home moves. Then the records
//! of both nodes are kept, and the greatest [`TimedStatus`] wins.

use super::record::{TimedStatus, UserKey, UserMap, UserRecord};

/// Number of maps in the table. Each map grows on its own, so no call has to rehash all users, and peak memory stays
/// close to what is used. A purge scans one map after the other.
const SHARDS: usize = 256;

/// Identifies the node that published a record. Reused for another node once all records of this one are removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ReplicaId(u16);

/// Maximum number of nodes, including dead ones until their users are removed. Far more than gossip can handle.
pub(super) const MAX_REPLICAS: u16 = 1 << 15;

impl ReplicaId {
    /// The id number `index`, which must be below [`MAX_REPLICAS`].
    pub(super) const fn new(index: u16) -> Self {
        Self(index & (MAX_REPLICAS - 1))
    }
}

/// A mark that alternates with each full snapshot. Records that still have the old mark afterwards were not in the
/// snapshot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SnapshotMark(bool);

impl SnapshotMark {
    pub(super) const fn other(self) -> Self {
        Self(!self.0)
    }
}

/// A status packed with the id of its node and a snapshot mark, which use the free bits of [`TimedStatus`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PackedStatus(u64);

impl PackedStatus {
    fn new(state: TimedStatus, replica: ReplicaId, mark: SnapshotMark) -> Self {
        Self(state.bits() | u64::from(replica.0) << 1 | u64::from(mark.0))
    }

    fn state(self) -> TimedStatus {
        TimedStatus::from_bits(self.0)
    }

    fn replica(self) -> ReplicaId {
        ReplicaId((self.0 >> 1) as u16 & (MAX_REPLICAS - 1))
    }

    fn mark(self) -> SnapshotMark {
        SnapshotMark(self.0 & 1 == 1)
    }
}

/// The effect of a new record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RecordChange {
    /// The previous status from the same node.
    pub(super) previous: Option<TimedStatus>,
    /// The status that applied before, over all nodes.
    pub(super) winner_before: Option<TimedStatus>,
    /// The status that applies now, over all nodes.
    pub(super) winner_after: Option<TimedStatus>,
}

/// The position of a purge in the table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct PurgeCursor(usize);

pub(super) struct PresenceTable {
    /// The winning record of each user.
    shards: Vec<UserMap<PackedStatus>>,
    /// The other records of users that are on several nodes. There are few of them, and they don't last long.
    shadowed: UserMap<Vec<PackedStatus>>,
}

impl Default for PresenceTable {
    fn default() -> Self {
        Self { shards: (0..SHARDS).map(|_| UserMap::default()).collect(), shadowed: UserMap::default() }
    }
}

impl PresenceTable {
    /// The status that applies to a user, over all nodes.
    pub(super) fn winner(&self, user: UserKey) -> Option<TimedStatus> {
        self.shards[shard(user)].get(&user).map(|entry| entry.state())
    }

    /// Number of users on all nodes.
    pub(super) fn len(&self) -> usize {
        self.shards.iter().map(UserMap::len).sum()
    }

    /// Sets a user's record from one node. An offline record removes it.
    pub(super) fn put(&mut self, replica: ReplicaId, mark: SnapshotMark, record: UserRecord) -> RecordChange {
        let UserRecord { user, state } = record;
        let entry = (!state.is_offline()).then(|| PackedStatus::new(state, replica, mark));
        let winners = &mut self.shards[shard(user)];
        let is_of_another = winners.get(&user).is_some_and(|winner| winner.replica() != replica);
        if is_of_another || self.shadowed.contains_key(&user) {
            return self.put_among_several(replica, user, entry);
        }
        let previous = match entry {
            Some(entry) => winners.insert(user, entry),
            None => winners.remove(&user),
        };
        let previous = previous.map(PackedStatus::state);
        RecordChange { previous, winner_before: previous, winner_after: entry.map(PackedStatus::state) }
    }

    fn put_among_several(
        &mut self,
        replica: ReplicaId,
        user: UserKey,
        entry: Option<PackedStatus>,
    ) -> RecordChange {
        let winners = &mut self.shards[shard(user)];
        let mut entries = self.shadowed.remove(&user).unwrap_or_default();
        let winner_before = winners.get(&user).copied();
        entries.extend(winner_before);
        let previous = entries.iter().find(|entry| entry.replica() == replica).map(|entry| entry.state());
        entries.retain(|entry| entry.replica() != replica);
        entries.extend(entry);
        entries.sort_unstable();
        let winner_after = entries.pop();
        match winner_after {
            Some(winner_after) => winners.insert(user, winner_after),
            None => winners.remove(&user),
        };
        if !entries.is_empty() {
            self.shadowed.insert(user, entries);
        }
        RecordChange {
            previous,
            winner_before: winner_before.map(PackedStatus::state),
            winner_after: winner_after.map(PackedStatus::state),
        }
    }

    /// The users of a node whose records don't have this mark.
    pub(super) fn stale_users(&self, replica: ReplicaId, mark: SnapshotMark) -> Vec<UserKey> {
        let stale = |entry: &PackedStatus| entry.replica() == replica && entry.mark() != mark;
        let winners = self.shards.iter().flatten().filter(|(_, entry)| stale(entry));
        let shadowed = self.shadowed.iter().filter(|(_, entries)| entries.iter().any(stale));
        winners.map(|(user, _)| *user).chain(shadowed.map(|(user, _)| *user)).collect()
    }

    /// Returns up to `limit` users of a node, starting at the cursor. The caller must remove them before the next call,
    /// and must not add records of this node in between. Fewer than `limit` users mean that there are no more.
    pub(super) fn users_of(
        &self,
        replica: ReplicaId,
        cursor: &mut PurgeCursor,
        limit: usize,
    ) -> Vec<UserKey> {
        let mut found = Vec::new();
        while let Some(shard) = self.shards.get(cursor.0) {
            let of_replica = shard.iter().filter(|(_, entry)| entry.replica() == replica);
            found.extend(of_replica.map(|(user, _)| *user).take(limit - found.len()));
            if found.len() == limit {
                return found;
            }
            cursor.0 += 1;
        }
        let has = |entries: &[PackedStatus]| entries.iter().any(|entry| entry.replica() == replica);
        let shadowed = self.shadowed.iter().filter(|(_, entries)| has(entries)).map(|(user, _)| *user);
        let shadowed: Vec<_> = shadowed.take(limit - found.len()).collect();
        found.extend(shadowed);
        found
    }

    /// All records of a node, in no particular order.
    #[cfg(test)]
    pub(super) fn records_of(&self, replica: ReplicaId) -> Vec<UserRecord> {
        let shadowed =
            self.shadowed.iter().flat_map(|(user, entries)| entries.iter().map(move |entry| (user, entry)));
        let all = self.shards.iter().flatten().chain(shadowed);
        let own = all.filter(|(_, entry)| entry.replica() == replica);
        own.map(|(user, entry)| UserRecord { user: *user, state: entry.state() }).collect()
    }
}

/// The map that contains a user.
///
/// A map doubles its capacity when it is full. Maps of the same size would all do so at the same number of users.
/// Therefore their sizes are spread evenly over a factor of two. At any number of users, some maps have just grown and
/// others are about to, which keeps the memory per user nearly constant.
fn shard(user: UserKey) -> usize {
    // The map itself uses the highest and lowest bits of the hash, so take others.
    let even = (user.hash64() >> 20 & 0xf_ffff) as f64 / f64::from(1 << 20);
    ((1.0 + even).log2() * SHARDS as f64) as usize % SHARDS
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use protocol::{UserId, client::PresenceStatus};

    use super::*;
    use crate::mix::SeededRandom;

    fn user(id: u64) -> UserKey {
        UserKey::new(UserId::from_u128(u128::from(id)))
    }

    fn put(
        table: &mut PresenceTable,
        replica: u16,
        id: u64,
        status: PresenceStatus,
        at: u64,
    ) -> RecordChange {
        let record = UserRecord { user: user(id), state: TimedStatus::new(status, at) };
        table.put(ReplicaId::new(replica), SnapshotMark::default(), record)
    }

    #[test]
    fn a_table_entry_takes_24_bytes() {
        assert_eq!(size_of::<(UserKey, PackedStatus)>(), 24);
    }

    #[test]
    fn the_newest_record_wins_while_a_user_is_on_two_nodes() {
        let mut table = PresenceTable::default();
        put(&mut table, 0, 1, PresenceStatus::Online, 10);
        let moved = put(&mut table, 1, 1, PresenceStatus::Away, 20);
        let [online, away] = [(PresenceStatus::Online, 10), (PresenceStatus::Away, 20)]
            .map(|(s, at)| Some(TimedStatus::new(s, at)));
        assert_eq!(moved, RecordChange { previous: None, winner_before: online, winner_after: away });
        let old = put(&mut table, 0, 1, PresenceStatus::Offline, 30);
        assert_eq!(old, RecordChange { previous: online, winner_before: away, winner_after: away });
        let last = put(&mut table, 1, 1, PresenceStatus::Offline, 40);
        assert_eq!(last, RecordChange { previous: away, winner_before: away, winner_after: None });
        assert!(table.shadowed.is_empty() && table.len() == 0);
    }

    #[test]
    fn the_table_matches_a_simple_model() {
        let mut random = SeededRandom::new(3);
        let (mut table, mut plain) = (PresenceTable::default(), BTreeMap::new());
        for at in 0..20_000 {
            let (replica, id) = (random.below(4) as u16, random.below(50));
            let status = [PresenceStatus::Offline, PresenceStatus::Online, PresenceStatus::Dnd]
                [random.below(3) as usize];
            let at = at / 3;
            put(&mut table, replica, id, status, at);
            match status {
                PresenceStatus::Offline => drop(plain.remove(&(id, replica))),
                _ => drop(plain.insert((id, replica), TimedStatus::new(status, at))),
            }
            let of_user = plain.range((id, 0)..(id + 1, 0)).map(|(_, state)| *state);
            assert_eq!(table.winner(user(id)), of_user.max());
        }
        for replica in 0..4 {
            let all = table.records_of(ReplicaId::new(replica)).len();
            assert_eq!(all, plain.keys().filter(|(_, of)| *of == replica).count());
        }
    }

    #[test]
    fn users_of_a_node_are_returned_in_steps() {
        let mut table = PresenceTable::default();
        for id in 0..3_000 {
            put(&mut table, 0, id, PresenceStatus::Online, 1);
            put(&mut table, 1 + (id % 2) as u16, id, PresenceStatus::Online, 2);
        }
        for replica in 0..2 {
            let (mut cursor, mut seen) = (PurgeCursor::default(), BTreeSet::new());
            loop {
                let some = table.users_of(ReplicaId::new(replica), &mut cursor, 100);
                for user in &some {
                    assert!(seen.insert(user.id()));
                    let state = TimedStatus::new(PresenceStatus::Offline, 3);
                    table.put(
                        ReplicaId::new(replica),
                        SnapshotMark::default(),
                        UserRecord { user: *user, state },
                    );
                }
                if some.len() < 100 {
                    break;
                }
            }
            assert_eq!(seen.len(), if replica == 0 { 3_000 } else { 1_500 });
        }
        assert_eq!(table.len(), 1_500);
    }

    #[test]
    fn memory_per_user_is_about_40_bytes_for_any_number_of_users() {
        let (mut table, mut next) = (PresenceTable::default(), 50_000);
        for id in 0..400_000 {
            put(&mut table, 0, id, PresenceStatus::Online, 1);
            if id == next {
                // A map of the standard library has a power of two of buckets, keeps an eighth of them free, and needs
                // one more byte for each.
                let buckets = |shard: &UserMap<PackedStatus>| (shard.capacity() * 8 / 7).next_power_of_two();
                let bytes = table.shards.iter().map(buckets).sum::<usize>()
                    * (size_of::<(UserKey, PackedStatus)>() + 1);
                let each = bytes / table.len();
                println!("{} users: {each} bytes each", table.len());
                assert!((36..46).contains(&each), "{each}");
                next += next / 8;
            }
        }
    }

    #[test]
    fn map_sizes_are_spread_over_a_factor_of_two() {
        let mut sizes = vec![0usize; SHARDS];
        (0..256_000).for_each(|id| sizes[shard(user(id))] += 1);
        let (least, most) = (sizes[..8].iter().sum::<usize>(), sizes[SHARDS - 8..].iter().sum::<usize>());
        assert!((1.7..2.2).contains(&(most as f64 / least as f64)), "{least} and {most}");
    }
}
