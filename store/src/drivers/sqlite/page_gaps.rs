//! Overwrites the last copies of deleted rows.
//!
//! `secure_delete` overwrites a row where it is stored now. But when the SQLite of a release up to 0.3.0 moved a row to another page,
//! an old copy could remain in the first page's gap: the unallocated space between the cell pointers and the cells. SQLite never reads a
//! gap. See "B-tree Pages" in <https://sqlite.org/fileformat.html>.

use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::unix::fs::FileExt,
    time::{Duration, Instant},
};

use rusqlite::{Connection, Transaction, TransactionBehavior};

/// Why gaps were left. The database is intact in each case.
#[derive(Debug, thiserror::Error)]
pub enum GapError {
    /// The time limit has passed.
    #[error("the file is too large for the time limit")]
    TimedOut,
    /// The write-ahead log is not empty.
    #[error("another connection uses the write-ahead log")]
    InUse,
    /// A query failed.
    #[error(transparent)]
    Sqlite(#[from] rusqlite::Error),
    /// The file can't be read or written.
    #[error(transparent)]
    File(#[from] io::Error),
}

/// Fills the gaps of all pages with zeros, and syncs the file. Blocks other writers meanwhile, but not readers.
///
/// `file` is the database of `db`, open for reading and writing. It must outlive all connections, because closing any descriptor
/// releases their locks. The write-ahead log must have been truncated.
///
/// # Errors
/// See [`GapError`].
pub fn clear(db: &Connection, file: &File, time_limit: Duration) -> Result<(), GapError> {
    let began = Instant::now();
    // With this lock and an empty log, no commit and no checkpoint can change the file.
    let lock = Transaction::new_unchecked(db, TransactionBehavior::Immediate)?;
    if db.path().is_some_and(|path| fs::metadata(format!("{path}-wal")).is_ok_and(|log| log.len() > 0)) {
        return Err(GapError::InUse);
    }
    // The first page starts with the file's header, and has only the schema.
    let sql = "SELECT pgoffset, pgsize FROM dbstat WHERE pagetype IN ('internal', 'leaf') AND pageno > 1";
    let mut page = Vec::new();
    for place in lock.prepare(sql)?.query_map([], |row| Ok((row.get::<_, i64>(0)?, row.get::<_, u32>(1)?)))? {
        if began.elapsed() > time_limit {
            return Err(GapError::TimedOut);
        }
        let (offset, size) = place?;
        page.resize(size as usize, 0);
        clear_page(file, offset.cast_unsigned(), &mut page)?;
    }
    lock.rollback()?;
    // The connection would write its cached pages again, with their old gaps.
    db.execute_batch("PRAGMA shrink_memory")?;
    Ok(file.sync_data()?)
}

fn clear_page(file: &File, offset: u64, page: &mut [u8]) -> io::Result<()> {
    file.read_exact_at(page, offset)?;
    let Some(range) = gap(page) else { return Ok(()) };
    let (start, gap) = (range.start as u64, &mut page[range]);
    if gap.iter().all(|byte| *byte == 0) {
        return Ok(());
    }
    gap.fill(0);
    file.write_all_at(gap, offset + start)
}

/// The gap of a b-tree page, or `None` if the page is damaged.
fn gap(page: &[u8]) -> Option<Range<usize>> {
    let number = |bytes: &[u8]| usize::from(u16::from_be_bytes([bytes[0], bytes[1]]));
    let header_bytes = match page[0] {
        2 | 5 => 12,
        10 | 13 => 8,
        _ => return None,
    };
    let gap = header_bytes + 2 * number(&page[3..])..number(&page[5..]);
    page.get(gap.clone())?;
    let mut cells = page[header_bytes..gap.start].as_chunks::<2>().0.iter().map(|pair| number(pair));
    cells.all(|cell| cell >= gap.end).then_some(gap)
}

#[cfg(test)]
mod tests {
    use std::path::{Path, PathBuf};

    use super::*;

    const NO_LIMIT: Duration = Duration::MAX;

    /// A database with an empty log, whose gaps have copies of deleted rows.
    fn database(folder: &Path) -> (Connection, File, PathBuf) {
        let path = folder.join("db");
        let db = Connection::open(&path).unwrap();
        db.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA secure_delete = ON;
             CREATE TABLE log (room, seq, body, PRIMARY KEY (room, seq)) WITHOUT ROWID;
             WITH RECURSIVE n (seq) AS (SELECT 1 UNION ALL SELECT seq + 1 FROM n WHERE seq < 5000)
             INSERT INTO log SELECT seq * seq % 41, seq, iif(seq % 2, 'secret', 'kept') || printf('%.*c', seq * 37 % 200, '.') FROM n;
             INSERT INTO log VALUES (0, 0, printf('%.*c', 20000, char(13)));
             UPDATE log SET body = NULL WHERE seq % 2;
             PRAGMA wal_checkpoint(TRUNCATE)",
        )
        .unwrap();
        drop(db);
        rookery_test_support::add_stray_copies(&path, "secret");
        assert!(has_secret(&path));
        // The query fills the connection's cache with these pages.
        let db = Connection::open(&path).unwrap();
        db.execute_batch("PRAGMA secure_delete = ON; PRAGMA busy_timeout = 0; SELECT count(body) FROM log")
            .unwrap();
        (db, File::options().read(true).write(true).open(&path).unwrap(), path)
    }

    fn has_secret(path: &Path) -> bool {
        String::from_utf8_lossy(&fs::read(path).unwrap()).contains("secret")
    }

    fn content(path: &Path) -> (String, String) {
        let sql =
            "SELECT (SELECT * FROM pragma_integrity_check), group_concat(concat(room, seq, body)) FROM log";
        Connection::open(path).unwrap().query_row(sql, [], |row| row.try_into()).unwrap()
    }

    #[test]
    fn deleted_rows_leave_the_file_for_good_and_the_others_stay() {
        let folder = tempfile::tempdir().unwrap();
        let (db, file, path) = database(folder.path());
        let before = content(&path);
        clear(&db, &file, NO_LIMIT).unwrap();
        assert!(!has_secret(&path));
        assert_eq!(content(&path), before);

        db.execute_batch("UPDATE log SET body = upper(body); PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
        assert!(!has_secret(&path));
    }

    #[test]
    fn the_file_is_not_touched_while_another_connection_may_change_it_or_after_the_time_limit() {
        let folder = tempfile::tempdir().unwrap();
        let (db, file, path) = database(folder.path());
        let before = fs::read(&path).unwrap();
        assert!(matches!(clear(&db, &file, Duration::ZERO), Err(GapError::TimedOut)));
        let other = Connection::open(&path).unwrap();
        other.execute_batch("BEGIN; DELETE FROM log WHERE seq = 2").unwrap();
        assert!(matches!(clear(&db, &file, NO_LIMIT), Err(GapError::Sqlite(_))));
        other.execute_batch("COMMIT").unwrap();
        assert!(matches!(clear(&db, &file, NO_LIMIT), Err(GapError::InUse)));
        assert!(fs::read(&path).unwrap() == before);
    }

    #[test]
    fn a_damaged_page_has_no_gap() {
        let leaf = |cells: u8, content: u8, cell: u8| {
            gap(&[&[13, 0, 0, 0, cells, 0, content, 0, 0, cell][..], &[0; 90]].concat())
        };
        assert_eq!(leaf(1, 80, 80), Some(10..80));
        assert_eq!([leaf(1, 80, 79), leaf(1, 101, 101), leaf(40, 80, 80)], [None, None, None]);
    }
}
