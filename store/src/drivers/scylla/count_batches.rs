//! Combines the unread counts of one room while they wait for the database. After a room has moved, each of its members needs a count
//! from another read mark, and most of the reads for these are the same.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use protocol::{RoomId, Seq};
use tokio::sync::OnceCell;

use super::count_limiter::CountLimiter;
use crate::{StoreError, traits::log::LogCounts};

/// The most read marks in one batch.
const MAX_MARKS: usize = 100;

/// The counts after each read mark of a batch.
type Answer = Result<BTreeMap<Seq, LogCounts>, StoreError>;

/// The batches that further counts may join. A batch is closed before its reads begin, so no result is older than its request.
#[derive(Default)]
pub(super) struct CountBatches {
    open: Mutex<HashMap<RoomId, Arc<Batch>>>,
}

#[derive(Default)]
struct Batch {
    marks: Mutex<BTreeSet<Seq>>,
    answer: OnceCell<Answer>,
}

impl CountBatches {
    /// Counts after a read mark. One caller of each batch runs its `read` for all, once the limiter allows it. If that caller is
    /// cancelled, the next one takes over.
    pub(super) async fn count<F: Future<Output = Answer>>(
        &self,
        limiter: &CountLimiter,
        (room, mark): (RoomId, Seq),
        read: impl FnOnce(BTreeSet<Seq>) -> F,
    ) -> Result<LogCounts, StoreError> {
        let member = self.join(room, mark);
        let close_and_read = async {
            member.close();
            let marks = lock(&member.batch.marks).clone();
            read(marks).await
        };
        let answer = member.batch.answer.get_or_init(|| limiter.run(close_and_read)).await;
        answer.as_ref().map(|counts| counts[&mark].clone()).map_err(Clone::clone)
    }

    fn join(&self, room: RoomId, mark: Seq) -> Member<'_> {
        let mut open = lock(&self.open);
        let batch = open.entry(room).or_default();
        if lock(&batch.marks).len() >= MAX_MARKS {
            *batch = Arc::default();
        }
        lock(&batch.marks).insert(mark);
        Member { batches: self, room, batch: Arc::clone(batch) }
    }
}

/// A count in a batch. It closes the batch when it ends in any way, so that no abandoned batch remains.
struct Member<'a> {
    batches: &'a CountBatches,
    room: RoomId,
    batch: Arc<Batch>,
}

impl Member<'_> {
    fn close(&self) {
        let mut open = lock(&self.batches.open);
        if open.get(&self.room).is_some_and(|batch| Arc::ptr_eq(batch, &self.batch)) {
            open.remove(&self.room);
        }
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        self.close();
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::future::try_join_all;
    use tokio::time::{sleep, timeout};

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const READ_TIME: Duration = Duration::from_secs(1);

    /// A slow database, which answers each mark with a head of the same number.
    struct Database {
        batches: CountBatches,
        limiter: CountLimiter,
        /// The number of marks in each read.
        reads: Mutex<Vec<usize>>,
    }

    impl Database {
        fn new() -> Self {
            Self { batches: CountBatches::default(), limiter: CountLimiter::new(), reads: Mutex::default() }
        }

        async fn count(&self, mark: Seq) -> Result<Seq, StoreError> {
            let read = |marks: BTreeSet<Seq>| async move {
                lock(&self.reads).push(marks.len());
                sleep(READ_TIME).await;
                Ok(marks.into_iter().map(|head| (head, LogCounts { head, ..LogCounts::default() })).collect())
            };
            Ok(self.batches.count(&self.limiter, (ROOM, mark), read).await?.head)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_counts_share_a_read_and_do_not_join_a_running_one() {
        let database = Database::new();
        let heads = try_join_all((0..24).map(|mark| database.count(mark))).await.unwrap();
        assert_eq!(heads, Vec::from_iter(0..24));
        assert_eq!(*lock(&database.reads), [1, 1, 1, 1, 20]);
    }

    #[test]
    fn a_batch_is_bounded_and_ends_with_its_counts() {
        let batches = CountBatches::default();
        let members = Vec::from_iter((0..=MAX_MARKS as Seq).map(|mark| batches.join(ROOM, mark)));
        let sizes = [0, MAX_MARKS].map(|place| lock(&members[place].batch.marks).len());
        assert_eq!(sizes, [MAX_MARKS, 1]);
        drop(members);
        assert!(lock(&batches.open).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_cancelled_count_does_not_fail_the_others_of_its_batch() {
        for patience in [READ_TIME / 2, READ_TIME * 3 / 2] {
            let database = Database::new();
            let running = try_join_all((0..4).map(|mark| database.count(mark)));
            let (_, cancelled, other) =
                tokio::join!(biased; running, timeout(patience, database.count(4)), database.count(5));
            assert!(cancelled.is_err());
            assert_eq!(other, Ok(5));
        }
    }
}
