//! Keeps parts of room logs that many readers ask for one after the other: clients that have fallen behind in a busy room all
//! read the same entries.

use std::{
    ops::RangeInclusive,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use lru::LruCache;
use protocol::{Body, RoomId, Seq};

use crate::traits::log::Row;

/// Rows of a block. Less than a page of history, so that most of what is read is used.
pub(super) const BLOCK_ROWS: usize = 64;
/// What all blocks may take in memory together.
const MAX_BYTES: usize = 16 << 20;
/// What one block may take. Large messages are not worth the memory: to read them costs little compared with sending them.
const MAX_BLOCK_BYTES: usize = 64 << 10;

/// Complete blocks of rows that are in the log.
#[derive(Debug)]
pub(super) struct RowCache(Mutex<Blocks>);

#[derive(Debug)]
struct Blocks {
    /// By room and first row. The one that was used least recently goes first.
    rows: LruCache<(RoomId, Seq), Arc<Vec<Row>>>,
    bytes: usize,
    /// Rises when rows have changed.
    generation: u64,
}

/// The block that a row belongs to.
pub(super) fn block_of(seq: Seq) -> RangeInclusive<Seq> {
    let first = seq - (seq - 1) % BLOCK_ROWS as Seq;
    first..=first + BLOCK_ROWS as Seq - 1
}

fn bytes_of(rows: &[Row]) -> usize {
    let bodies = rows.iter().filter_map(|row| row.body.as_ref()).map(|body: &Body| body.as_json().len());
    bodies.sum::<usize>() + size_of_val(rows)
}

impl Default for RowCache {
    fn default() -> Self {
        Self(Mutex::new(Blocks { rows: LruCache::unbounded(), bytes: 0, generation: 0 }))
    }
}

impl RowCache {
    fn blocks(&self) -> MutexGuard<'_, Blocks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn bytes(&self) -> usize {
        self.blocks().bytes
    }

    /// The block that begins with `first`; or, if it is not kept, what [`Self::keep`] needs after reading it.
    pub(super) fn get(&self, room: RoomId, first: Seq) -> Result<Arc<Vec<Row>>, u64> {
        let mut blocks = self.blocks();
        let generation = blocks.generation;
        blocks.rows.get(&(room, first)).cloned().ok_or(generation)
    }

    /// Keeps a complete block, unless rows have changed since `generation`.
    pub(super) fn keep(&self, generation: u64, room: RoomId, rows: &Arc<Vec<Row>>) {
        let Some(first) = rows.first().map(|row| row.seq).filter(|_| rows.len() == BLOCK_ROWS) else {
            return;
        };
        let bytes = bytes_of(rows);
        let mut blocks = self.blocks();
        if blocks.generation != generation || bytes > MAX_BLOCK_BYTES {
            return;
        }
        blocks.bytes += bytes;
        if let Some(replaced) = blocks.rows.put((room, first), Arc::clone(rows)) {
            blocks.bytes -= bytes_of(&replaced);
        }
        while blocks.bytes > MAX_BYTES
            && let Some((_, oldest)) = blocks.rows.pop_lru()
        {
            blocks.bytes -= bytes_of(&oldest);
        }
    }

    /// Rows of this room have changed or were removed.
    pub(super) fn forget(&self, room: RoomId) {
        let mut blocks = self.blocks();
        blocks.generation += 1;
        let known: Vec<_> = blocks.rows.iter().map(|(key, _)| *key).filter(|(of, _)| *of == room).collect();
        for key in known {
            if let Some(rows) = blocks.rows.pop(&key) {
                blocks.bytes -= bytes_of(&rows);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::{Kind, UserId, WriterId};

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);

    fn block(first: Seq, text: &str) -> Arc<Vec<Row>> {
        let row = |seq| Row {
            seq,
            epoch: 1,
            writer: WriterId::from_u128(1),
            n: seq,
            from: UserId::from_u128(1),
            at: 1,
            kind: Kind::Message,
            target: None,
            body: Some(Body::text(text).unwrap()),
            counts: None,
            keeps_mark: false,
        };
        Arc::new(block_of(first).map(row).collect())
    }

    #[test]
    fn blocks_begin_at_every_64th_entry() {
        assert_eq!([1, 64, 65, 200].map(block_of), [1..=64, 1..=64, 65..=128, 193..=256]);
    }

    #[test]
    fn what_was_read_before_a_change_is_not_kept() {
        let cache = RowCache::default();
        let generation = cache.get(ROOM, 1).unwrap_err();
        cache.keep(generation, ROOM, &block(1, "a"));
        assert_eq!(cache.get(ROOM, 1), Ok(block(1, "a")));
        let generation = cache.get(ROOM, 65).unwrap_err();
        cache.forget(ROOM);
        cache.keep(generation, ROOM, &block(65, "a"));
        assert!(cache.get(ROOM, 1).is_err() && cache.get(ROOM, 65).is_err());
        assert_eq!(cache.blocks().bytes, 0);
    }

    #[test]
    fn memory_is_limited_and_large_or_incomplete_blocks_are_not_kept() {
        let cache = RowCache::default();
        let text = "x".repeat(500);
        for first in (1..=64 * 1_000).step_by(BLOCK_ROWS) {
            cache.keep(0, ROOM, &block(first, &text));
        }
        let bytes = cache.blocks().bytes;
        assert!((MAX_BYTES - MAX_BLOCK_BYTES..=MAX_BYTES).contains(&bytes), "{bytes}");
        assert!(cache.get(ROOM, 1).is_err() && cache.get(ROOM, 64 * 999 + 1).is_ok());
        cache.keep(0, ROOM, &block(1, &"x".repeat(1_000)));
        cache.keep(0, ROOM, &Arc::new(block(1, "a")[..9].to_vec()));
        assert!(cache.get(ROOM, 1).is_err());
    }
}
