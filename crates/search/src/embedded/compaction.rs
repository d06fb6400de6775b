//! Removes the words of deleted messages from the file. FTS5 only marks them as deleted, and drops them when it merges the parts
//! of its index. So all parts are merged from time to time, in small steps while nothing else has to be written.

use std::{
    fs::File,
    time::{Duration, Instant},
};

use rusqlite::Connection;
use store::drivers::sqlite::page_gaps;

/// Between two compactions. Until then, the words of a deleted message may be in the file.
const INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);
/// Pages that one step writes: some milliseconds.
const STEP_PAGES: i64 = 200;
/// Between two steps, for others who use the disk.
const PAUSE: Duration = Duration::from_millis(20);
/// How long the last step may delay changes of the index.
const CLEAR_TIME_LIMIT: Duration = Duration::from_secs(10);

/// What the file may still have of deleted messages, as `removed` in the table `about`.
mod removed {
    /// Nothing.
    pub(super) const NOTHING: i64 = 0;
    /// Words that the current compaction removes.
    pub(super) const IN_PART: i64 = 2;
}

/// What remains to be done.
pub(super) struct Compaction {
    /// Whether something was deleted that may still be in the file.
    has_removed: bool,
    /// When the next one begins.
    due: Instant,
    /// Whether one has begun.
    is_running: bool,
}

impl Compaction {
    /// What was deleted before the server started is removed at once.
    pub(super) fn new(db: &Connection) -> Self {
        Self { has_removed: !is_done(db), due: Instant::now(), is_running: false }
    }

    /// After how long without a change the next step is due; `None` if nothing has to be removed.
    pub(super) fn pause(&self) -> Option<Duration> {
        self.has_removed.then(|| self.due.saturating_duration_since(Instant::now()).max(PAUSE))
    }

    /// Looks whether a change has deleted something.
    pub(super) fn look(&mut self, db: &Connection) {
        self.has_removed = self.has_removed || !is_done(db);
    }

    pub(super) fn step(&mut self, db: &Connection, file: &File) {
        if Instant::now() < self.due {
            return;
        }
        match merge(db, file, self.is_running) {
            Ok(true) => self.is_running = true,
            done => {
                if let Err(error) = done {
                    tracing::warn!(%error, "can't compact the search index: trying again later");
                }
                *self = Self { has_removed: !is_done(db), due: Instant::now() + INTERVAL, is_running: false };
            }
        }
    }
}

/// Whether the file has nothing of deleted messages.
pub(super) fn is_done(db: &Connection) -> bool {
    let stored = db.prepare_cached("SELECT value FROM about WHERE key = 'removed'");
    let stored = stored.and_then(|mut stored| stored.query_row([], |row| row.get::<_, i64>(0)));
    stored.is_ok_and(|stored| stored == removed::NOTHING)
}

/// One step. Returns whether there is more to do.
fn merge(db: &Connection, file: &File, is_running: bool) -> rusqlite::Result<bool> {
    let note = |now: i64| db.execute("UPDATE about SET value = ?1 WHERE key = 'removed'", [now]);
    if !is_running {
        note(removed::IN_PART)?;
    }
    // A negative number begins to merge all parts, a positive one continues.
    let pages = if is_running { STEP_PAGES } else { -STEP_PAGES };
    let before = db.total_changes();
    db.execute("INSERT INTO words (words, rank) VALUES ('merge', ?1)", [pages])?;
    // SQLite's documentation: a difference below 2 means that there was nothing to merge.
    if db.total_changes() - before >= 2 {
        return Ok(true);
    }
    // Until a checkpoint, the file and the write-ahead log have the old pages. If a search prevents it, the next step tries again.
    if db.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get("busy"))? {
        return Ok(true);
    }
    if let Err(error) = page_gaps::clear(db, file, CLEAR_TIME_LIMIT) {
        tracing::warn!(%error, "some deleted words may remain in the search index until it is built anew");
    }
    // What was deleted meanwhile has set it to another value.
    db.execute(
        "UPDATE about SET value = ?1 WHERE key = 'removed' AND value = ?2",
        [removed::NOTHING, removed::IN_PART],
    )?;
    Ok(false)
}
