//! Remembers the settings of rooms that were read lately. The header of a log names the last entry that changed them, so a reader
//! knows whether they still hold, and nothing has to invalidate them.

use std::{
    num::NonZeroUsize,
    sync::{Mutex, MutexGuard, PoisonError},
};

use lru::LruCache;
use protocol::{RoomId, Seq};

use crate::traits::members::AccessRules;

/// Rooms that are remembered: some 5 MB.
const MAX_ROOMS: NonZeroUsize = NonZeroUsize::new(10_000).expect("not zero");

pub(super) struct RulesCache(Mutex<LruCache<RoomId, AccessRules>>);

impl RulesCache {
    pub(super) fn new() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_ROOMS)))
    }

    /// The rules of a room, if they include the entries up to `member_seq`.
    pub(super) fn get(&self, room: RoomId, member_seq: Seq) -> Option<AccessRules> {
        self.rooms().get(&room).filter(|rules| rules.record.applied_seq >= member_seq).cloned()
    }

    pub(super) fn put(&self, rules: AccessRules) {
        self.rooms().put(rules.record.room, rules);
    }

    fn rooms(&self) -> MutexGuard<'_, LruCache<RoomId, AccessRules>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
