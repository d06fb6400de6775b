//! The keys of a room that a device has, and where in the log each of them is valid.

use std::collections::{BTreeMap, BTreeSet};

use protocol::RoomId;
use serde::{Deserialize, Serialize};

use crate::{
    api::{CommitRange, CommitSummary, KeyId, MAX_WANTED},
    room_key::{Epoch, RoomKey},
};

#[derive(Serialize, Deserialize)]
pub(crate) struct Keyring {
    room: RoomId,
    /// All commits of the server's log, from number 1 on.
    pub(crate) commits: Vec<CommitSummary>,
    keys: BTreeMap<KeyId, RoomKey>,
}

impl Keyring {
    pub(crate) fn new(room: RoomId) -> Self {
        Self { room, commits: Vec::new(), keys: BTreeMap::new() }
    }

    pub(crate) fn head(&self) -> u64 {
        self.commits.len() as u64
    }

    pub(crate) fn commit(&self, number: u64) -> Option<&CommitSummary> {
        self.commits.get(usize::try_from(number.checked_sub(1)?).ok()?)
    }

    pub(crate) fn key(&self, commit: &CommitSummary) -> Option<&RoomKey> {
        self.keys.get(&commit.key).filter(|key| key.epoch == commit.epoch)
    }

    pub(crate) fn len(&self) -> usize {
        self.keys.len()
    }

    /// Adds a key that this device has derived.
    pub(crate) fn insert(&mut self, key: RoomKey) {
        self.keys.insert(key.id(self.room), key);
    }

    /// Adds those of these keys that a commit names.
    pub(crate) fn receive(&mut self, keys: Vec<RoomKey>) {
        let named: BTreeSet<_> = self.commits.iter().map(|commit| commit.key).collect();
        self.keys.extend(
            keys.into_iter().map(|key| (key.id(self.room), key)).filter(|(id, _)| named.contains(id)),
        );
    }

    /// Adds the keys that commits carry, sealed with known ones.
    pub(crate) fn read_back(&mut self) {
        let Some(oldest) = self.commits.iter().position(|commit| self.key(commit).is_none()) else { return };
        for index in (oldest + 1..self.commits.len()).rev() {
            if let Some(last) = self.last_key(&self.commits[index]) {
                self.insert(last);
            }
        }
    }

    /// The fewest keys from which [`Self::read_back`] gets all known keys of the chosen commits, the newest first.
    pub(crate) fn covering(&self, is_chosen: impl Fn(&CommitSummary) -> bool) -> Vec<RoomKey> {
        let mut reached = BTreeSet::new();
        let mut keys = Vec::new();
        for commit in self.commits.iter().rev().filter(|commit| is_chosen(commit)) {
            keys.extend(self.key(commit).filter(|_| !reached.contains(&commit.key)).cloned());
            reached.extend(self.last_key(commit).map(|last| last.id(self.room)));
        }
        keys
    }

    /// The commits from an epoch on whose keys are unknown, the newest first; not those without any entry behind them.
    pub(crate) fn missing(&self, from: Epoch) -> Vec<CommitRange> {
        let lacks = |commit: &CommitSummary| commit.epoch >= from && self.key(commit).is_none();
        let has_entries = |commit: &CommitSummary| {
            self.commit(commit.number + 1).is_none_or(|next| next.seq.saturating_sub(commit.seq) > 1)
        };
        let runs = self.commits.rsplit(|commit| !lacks(commit)).filter(|run| run.iter().any(has_entries));
        runs.map(|run| CommitRange { first: run[0].number, last: run[run.len() - 1].number })
            .take(MAX_WANTED)
            .collect()
    }

    fn last_key(&self, commit: &CommitSummary) -> Option<RoomKey> {
        self.key(commit)?.open_last(commit.last_key.as_ref()?)
    }
}
