//! Counts the different users of a day, in a form that servers can merge in any order and any number of times.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
};

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};

pub(crate) const DAY: Millis = 24 * 60 * 60_000;
/// Hashes in a sketch. Up to this many users the count is exact, and beyond it the standard error is about 3 %.
const SKETCH_SIZE: usize = 1_000;

/// A k-minimum-values sketch: the smallest hashes of a set. The more members the set has, the smaller these are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserSketch(BTreeSet<u32>);

impl UserSketch {
    /// Whether the sketch has changed.
    fn insert(&mut self, hash: u32) -> bool {
        self.0.insert(hash) && (self.0.len() <= SKETCH_SIZE || self.0.pop_last() != Some(hash))
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|hash| _ = self.insert(*hash));
    }

    pub(crate) fn count(&self) -> u64 {
        match self.0.last().filter(|_| self.0.len() == SKETCH_SIZE) {
            Some(largest) => ((SKETCH_SIZE as u64 - 1) << u32::BITS) / u64::from(*largest),
            None => self.0.len() as u64,
        }
    }
}

/// What this server has seen.
#[derive(Default)]
pub(crate) struct UsageCounter {
    /// By day since 1970: the users, and whether some of them are not stored yet.
    days: Mutex<BTreeMap<u64, (UserSketch, bool)>>,
    /// The messages of this server's rooms that are stored in the counts. Held while counts are being stored.
    pub(crate) stored_messages: tokio::sync::Mutex<u64>,
}

impl UsageCounter {
    pub(crate) fn note_active(&self, user: UserId, now: Millis) {
        let day = now / DAY;
        let hash = blake3::Hasher::new().update(&day.to_be_bytes()).update(&user.to_bytes()).finalize();
        let hash = u32::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
        let mut days = self.days();
        days.retain(|other, _| other.abs_diff(day) <= 1);
        let (sketch, is_changed) = days.entry(day).or_default();
        *is_changed |= sketch.insert(hash);
    }

    /// The days with users that are not stored yet.
    pub(crate) fn changed(&self) -> BTreeMap<u64, UserSketch> {
        self.days()
            .iter()
            .filter(|(_, (_, is_changed))| *is_changed)
            .map(|(day, (sketch, _))| (*day, sketch.clone()))
            .collect()
    }

    pub(crate) fn note_stored(&self, day: u64, stored: &UserSketch) {
        if let Some((sketch, is_changed)) = self.days().get_mut(&day) {
            *is_changed &= sketch != stored;
        }
    }

    fn days(&self) -> MutexGuard<'_, BTreeMap<u64, (UserSketch, bool)>> {
        self.days.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sketch_of(users: std::ops::Range<u128>) -> UserSketch {
        let counter = UsageCounter::default();
        users.for_each(|user| counter.note_active(UserId::from_u128(user), 0));
        counter.changed().remove(&0).unwrap()
    }

    #[test]
    fn users_that_two_servers_have_seen_count_once() {
        let mut both = sketch_of(0..600);
        both.merge(&sketch_of(300..900));
        assert_eq!(both.count(), 900);
    }

    #[test]
    fn many_users_are_counted_within_ten_percent_in_bounded_space() {
        let sketch = sketch_of(0..30_000);
        assert!(sketch.count().abs_diff(30_000) < 3_000, "{}", sketch.count());
        assert_eq!(sketch.0.len(), SKETCH_SIZE);
    }

    #[test]
    fn a_user_who_is_stored_causes_no_further_write() {
        let (counter, user) = (UsageCounter::default(), UserId::from_u128(1));
        counter.note_active(user, 0);
        counter.note_stored(0, &counter.changed()[&0]);
        counter.note_active(user, 1);
        assert!(counter.changed().is_empty());
    }
}
