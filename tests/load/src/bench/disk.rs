//! A program that only commits messages to SQLite or to a plain file, as durably as the server does: it shows what the disk can do.

use std::{
    io::Write,
    ops::Range,
    path::Path,
    thread,
    time::{Duration, Instant},
};

use anyhow::Result;
use rusqlite::{Connection, params};

/// Most messages of one commit: as many as a room of the server appends at once.
const MAX_ROWS_PER_COMMIT: usize = 256;

/// How messages arrive.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CommitLoad {
    /// So many for each commit, at once.
    ClosedLoop(usize),
    /// So many a second; a commit takes those that have arrived.
    OpenLoop(f64),
}

/// The result.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommitStats {
    pub(crate) rows_per_second: f64,
    /// Messages of one commit.
    pub(crate) rows_per_commit: f64,
    /// From the arrival of a message until it is durable.
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
}

/// Commits to a new file in `folder` for this time.
pub(crate) fn commit(folder: &Path, offer: CommitLoad, time: Duration) -> Result<CommitStats> {
    let folder = tempfile::tempdir_in(folder)?;
    let mut db = open(&folder.path().join("bare.db"))?;
    measure(offer, time, |messages| {
        let group = db.transaction()?;
        {
            let sql = "INSERT INTO log VALUES (?1, ?2, 1, ?3, ?2, ?3, ?2, 'message', NULL, ?4, 0)";
            let mut insert = group.prepare_cached(sql)?;
            for number in messages {
                let room = ((number % 100) as u128).to_be_bytes();
                insert.execute(params![room, number as i64 + 1, [7_u8; 16], BODY])?;
            }
        }
        Ok(group.commit()?)
    })
}

/// The same without a database: appends the messages to a file, and syncs it.
pub(crate) fn append(folder: &Path, offer: CommitLoad, time: Duration) -> Result<CommitStats> {
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    measure(offer, time, |messages| {
        file.write_all(BODY.repeat(messages.len()).as_bytes())?;
        Ok(file.as_file().sync_all()?)
    })
}

/// `store` makes the messages with these numbers durable.
fn measure(
    offer: CommitLoad,
    time: Duration,
    mut store: impl FnMut(Range<usize>) -> Result<()>,
) -> Result<CommitStats> {
    let (began, mut seq, mut commits) = (Instant::now(), 0_usize, 0_usize);
    let mut latencies = Vec::new();
    while began.elapsed() < time {
        let came = match offer {
            CommitLoad::ClosedLoop(rows) => vec![began.elapsed(); rows],
            CommitLoad::OpenLoop(per_second) => wait_due(began, seq, per_second),
        };
        store(seq..seq + came.len())?;
        seq += came.len();
        commits += 1;
        let done = began.elapsed();
        latencies.extend(came.into_iter().map(|came| done.saturating_sub(came)));
    }
    let took = began.elapsed().as_secs_f64();
    latencies.sort_unstable();
    let quantile =
        |share: f64| latencies[((latencies.len() - 1) as f64 * share).round() as usize].as_secs_f64() * 1e3;
    Ok(CommitStats {
        rows_per_second: seq as f64 / took,
        rows_per_commit: seq as f64 / commits as f64,
        p50_ms: quantile(0.5),
        p99_ms: quantile(0.99),
    })
}

/// As long as the messages of the benchmark clients.
const BODY: &str = concat!(
    r#"{"text":"0000000000000000 "#,
    "....................................................................................................",
    r#""}"#
);

/// The arrival times of all waiting messages; waits for the first.
fn wait_due(began: Instant, seq: usize, per_second: f64) -> Vec<Duration> {
    let at = |number: usize| Duration::from_secs_f64(number as f64 / per_second);
    thread::sleep(at(seq).saturating_sub(began.elapsed()));
    let now = began.elapsed();
    (seq..seq + MAX_ROWS_PER_COMMIT).map(at).take_while(|at| *at <= now).collect()
}

/// The table and settings of the server.
fn open(file: &Path) -> Result<Connection> {
    let db = Connection::open(file)?;
    db.execute_batch(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA wal_autocheckpoint = 8192;
         CREATE TABLE log (room BLOB, seq INTEGER, epoch INTEGER, writer BLOB, n INTEGER, sender BLOB, at INTEGER, kind TEXT,
             target INTEGER, body TEXT, crc INTEGER, PRIMARY KEY (room, seq)) WITHOUT ROWID;",
    )?;
    Ok(db)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_messages_are_committed() {
        let folder = tempfile::tempdir().unwrap();
        let groups = commit(folder.path(), CommitLoad::ClosedLoop(10), Duration::from_millis(50)).unwrap();
        assert_eq!(groups.rows_per_commit, 10.0);
        let paced = commit(folder.path(), CommitLoad::OpenLoop(1_000.0), Duration::from_millis(200)).unwrap();
        assert!(paced.rows_per_second <= 1_010.0 && paced.p50_ms > 0.0, "{paced:?}");
    }
}
