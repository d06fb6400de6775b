//! Owners that append as fast as possible, and checks of their log.

use std::{
    collections::{BTreeMap, HashSet},
    sync::Mutex,
    time::{Duration, Instant},
};

use protocol::{Body, Seq, WriterId};
use rookery_store::{
    RoomLog,
    drivers::scylla::{ScyllaOptions, ScyllaStore},
    rules::owner::{AppendBatch, AppendResult, Ownership, claim},
    traits::{
        log::{BUCKET_ROWS, Row},
        members::DerivedUpdates,
    },
};

use crate::support::{ROOM, keyspaces::session, message};

/// Longer than any outage of a test.
const PATIENCE: Duration = Duration::from_secs(120);

/// Acknowledged messages, and counts of other results.
#[derive(Default, Debug, Clone)]
pub(crate) struct Told {
    pub(crate) acked: BTreeMap<(u128, u64), Seq>,
    pub(crate) claims: u64,
    pub(crate) fenced: u64,
    pub(crate) refused: u64,
}

/// A client whose messages are appended by a series of owners.
pub(crate) struct Talker<'a> {
    pub(crate) store: &'a ScyllaStore,
    pub(crate) writer: u128,
    pub(crate) told: &'a Mutex<Told>,
}

impl Talker<'_> {
    /// Claims the room, appends, and claims it again after being fenced, until `is_over`.
    pub(crate) async fn talk(&self, mut is_over: impl FnMut(&Told) -> bool) {
        let mut number = 0_u64;
        let mut ownership: Option<(Box<Ownership>, u64)> = None;
        let deadline = Instant::now() + PATIENCE;
        while !is_over(&self.told.lock().unwrap()) {
            assert!(Instant::now() < deadline, "the database is not used again");
            number += 1;
            ownership = match ownership.take() {
                None => self.claim(number).await,
                Some((owner, sent)) => self.append(owner, sent, number).await,
            };
        }
    }

    async fn claim(&self, number: u64) -> Option<(Box<Ownership>, u64)> {
        let mut nonce = (self.writer << 64) | u128::from(number) << 32;
        let mut nonces = || {
            nonce += 1;
            nonce
        };
        let Ok(found) = claim(self.store, ROOM, &mut nonces).await else {
            tokio::time::sleep(Duration::from_millis(20)).await;
            return None;
        };
        self.told.lock().unwrap().claims += 1;
        let writer = WriterId::from_u128(self.writer);
        let recent = found.marks.iter().find(|mark| mark.writer == writer).map(|mark| mark.n);
        let sent = match recent {
            Some(n) => n,
            None => self.store.writer_mark(ROOM, writer).await.ok()?.map_or(0, |mark| mark.n),
        };
        Some((found.ownership, sent))
    }

    async fn append(&self, owner: Box<Ownership>, sent: u64, number: u64) -> Option<(Box<Ownership>, u64)> {
        let count = (1 + number % 20).min(owner.free_rows());
        let rows: Vec<Row> = (1..=count).map(|i| self.row(&owner, i, sent + i)).collect();
        let write_id = (self.writer << 64) | u128::from(number);
        let batch = AppendBatch { rows: rows.clone(), write_id, derived: DerivedUpdates::default() };
        let end = owner.append(self.store, batch).await;
        let mut told = self.told.lock().unwrap();
        let mut stored = |rows: &[Row]| {
            told.acked.extend(rows.iter().map(|row| ((self.writer, row.n), row.seq)));
        };
        match end {
            AppendResult::Committed(owner) => {
                stored(&rows);
                Some((owner, sent + count))
            }
            AppendResult::Refused(owner, _) => {
                told.refused += 1;
                Some((owner, sent))
            }
            AppendResult::Fenced { committed } => {
                if committed {
                    stored(&rows);
                }
                told.fenced += 1;
                None
            }
            AppendResult::Broken(reason) => panic!("the log is broken: {reason}"),
        }
    }

    fn row(&self, owner: &Ownership, place: u64, n: u64) -> Row {
        Row {
            writer: WriterId::from_u128(self.writer),
            body: Some(Body::text(&format!("{} said {n}", self.writer)).unwrap()),
            counts: None,
            ..message(owner.head() + place, owner.epoch(), n)
        }
    }
}

/// A condition for [`Talker::talk`] that ends after `time`.
pub(crate) fn for_a_while(time: Duration) -> impl FnMut(&Told) -> bool {
    let end = Instant::now() + time;
    move |_| Instant::now() >= end
}

/// The columns of a stored row.
type Stored = (i64, i64, Vec<u8>, i64);

/// Reads the log with plain CQL and checks it: no gaps, each message once and in order, epochs that never decrease, and
/// all acknowledged messages where they were said to be. Returns its length.
pub(crate) async fn assert_log(options: &ScyllaOptions, told: &Told) -> u64 {
    let rows = stored_rows(options).await;
    let mut seen: HashSet<(Vec<u8>, i64)> = HashSet::new();
    let mut last: BTreeMap<Vec<u8>, i64> = BTreeMap::new();
    let mut epoch = 0;
    for ((seq, e, writer, n), expected) in rows.iter().zip(1..) {
        assert_eq!(*seq, expected, "the log has no holes");
        assert!(*e >= epoch, "the epoch falls at {seq}");
        epoch = *e;
        assert!(seen.insert((writer.clone(), *n)), "send {n} is stored twice");
        let before = last.insert(writer.clone(), *n).unwrap_or(0);
        assert_eq!(*n, before + 1, "a writer's sends are in order at {seq}");
    }
    for ((writer, n), seq) in &told.acked {
        let (_, _, by, stored) = &rows[*seq as usize - 1];
        assert_eq!(
            (by.as_slice(), *stored),
            (&writer.to_be_bytes()[..], *n as i64),
            "an acknowledged send is there"
        );
    }
    rows.len() as u64
}

async fn stored_rows(options: &ScyllaOptions) -> Vec<Stored> {
    let session = session(options).await;
    let mut rows = Vec::new();
    for bucket in 0_i64.. {
        let query = format!(
            "SELECT seq, e, writer, n FROM {}.room_log WHERE room = ? AND bucket = ? ORDER BY seq ASC",
            options.keyspace
        );
        let found = session.query_unpaged(query, (ROOM.to_bytes(), bucket)).await.unwrap();
        let found = found.into_rows_result().unwrap();
        // A bucket without rows is returned as one row with only its key.
        type Columns = (Option<i64>, Option<i64>, Option<Vec<u8>>, Option<i64>);
        let part: Vec<Columns> = found.rows().unwrap().map(Result::unwrap).collect();
        let before = rows.len();
        rows.extend(part.into_iter().filter_map(|(seq, e, writer, n)| Some((seq?, e?, writer?, n?))));
        if rows.len() < before + BUCKET_ROWS as usize {
            break;
        }
    }
    rows
}
