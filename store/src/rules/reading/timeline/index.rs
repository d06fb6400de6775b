//! One reader's view of the index: what is stored, completed from the log up to the reader's head.

use std::collections::BTreeMap;

use protocol::{RoomId, Seq};

use super::indexing::{Changes, catch_up, merge};
use crate::{
    Store, StoreError,
    rules::reading::readable::Readable,
    traits::{
        log::{BUCKET_ROWS, bucket_of},
        log_index::{BucketLayout, Change},
    },
};

/// The layouts on each side of a needed one that are read with it. Each has at most 1 KiB.
const NEIGHBOURS: u64 = 8;

pub(super) struct Index<'a> {
    store: &'a dyn Store,
    room: RoomId,
    head: Seq,
    layouts: BTreeMap<u64, BucketLayout>,
    /// The changes that this reader has found in the log.
    found: Changes,
}

impl<'a> Index<'a> {
    pub(super) fn new(log: &Readable<'a>) -> Self {
        Self::upto(log.store(), log.room(), log.head())
    }

    pub(super) fn upto(store: &'a dyn Store, room: RoomId, head: Seq) -> Self {
        let (layouts, found) = Default::default();
        Self { store, room, head, layouts, found }
    }

    /// The layout of a bucket, at least up to the head.
    pub(super) async fn layout(&mut self, bucket: u64) -> Result<&BucketLayout, StoreError> {
        if !self.layouts.contains_key(&bucket) {
            let (first, last) = (bucket.saturating_sub(NEIGHBOURS), bucket + NEIGHBOURS);
            let stored = self.store.timeline_layouts(self.room, first, last).await?;
            for layout in stored.into_iter().chain((first..=last).map(BucketLayout::empty)) {
                self.layouts.entry(layout.bucket).or_insert(layout);
            }
        }
        if !self.is_complete(bucket, self.layouts[&bucket].upto) {
            let (layout, found) =
                catch_up(self.store, self.room, self.layouts[&bucket].clone(), self.head).await?;
            found.iter().for_each(|(target, changes)| merge(&mut self.found, *target, changes));
            self.layouts.insert(bucket, layout);
        }
        Ok(&self.layouts[&bucket])
    }

    /// All changes of these messages up to the head. Messages without changes may be missing.
    pub(super) async fn changes(&mut self, targets: &[Seq]) -> Result<Changes, StoreError> {
        let mut all = Changes::new();
        let Some(oldest) = targets.iter().min() else { return Ok(all) };
        // First, because a position vouches only for the records that are read after it.
        self.complete_from(bucket_of(*oldest)).await?;
        for list in self.store.timeline_changes(self.room, targets).await? {
            merge(&mut all, list.target, &list.changes);
        }
        for (target, changes) in targets.iter().filter_map(|target| self.found.get_key_value(target)) {
            merge(&mut all, *target, changes);
        }
        for changes in all.values_mut() {
            // Another reader may have indexed beyond this head.
            if changes.split_off(&(self.head + 1)).values().any(|later| *later == Change::Reaction) {
                restore_replaced(changes);
            }
        }
        Ok(all)
    }

    async fn complete_from(&mut self, first: u64) -> Result<(), StoreError> {
        let last = bucket_of(self.head);
        let mut positions = BTreeMap::new();
        if last > first + NEIGHBOURS {
            positions.extend(self.store.timeline_positions(self.room, first).await?);
        }
        for bucket in first..=last {
            if !positions.get(&bucket).is_some_and(|upto| self.is_complete(bucket, *upto)) {
                self.layout(bucket).await?;
            }
        }
        Ok(())
    }

    fn is_complete(&self, bucket: u64, upto: Seq) -> bool {
        upto >= self.head.min((bucket + 1) * BUCKET_ROWS)
    }
}

/// The entries that make this change, in order.
pub(super) fn seqs_of(changes: &BTreeMap<Seq, Change>, wanted: Change) -> Vec<Seq> {
    changes.iter().filter(|(_, change)| **change == wanted).map(|(seq, _)| *seq).collect()
}

/// Lets all reactions count again, because one that may have replaced others does not count.
pub(super) fn restore_replaced(changes: &mut BTreeMap<Seq, Change>) {
    for change in changes.values_mut().filter(|change| **change == Change::ReplacedReaction) {
        *change = Change::Reaction;
    }
}
