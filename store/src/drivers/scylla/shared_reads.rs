//! Shares queries between concurrent reads of the same rows. When the clients of a popular room reconnect together,
//! they all read the same page.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use futures_util::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use protocol::{RoomId, Seq};
use tokio::task::JoinError;

use crate::{StoreError, traits::log::Row};

/// A read of a room's rows, which identifies the query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum RowRange {
    After { room: RoomId, after: Seq, upto: Seq, limit: usize },
    Before { room: RoomId, before: Seq, limit: usize },
}

type Answer = Result<Arc<Vec<Row>>, StoreError>;

/// The running queries.
#[derive(Default)]
pub(super) struct SharedReads {
    running: Mutex<HashMap<RowRange, Shared<BoxFuture<'static, Answer>>>>,
}

impl SharedReads {
    /// Joins a running query for the range, or starts one with `ask`. All rows of the range must already be in the log
    /// when this is called, because the query may have started earlier.
    pub(super) async fn share(
        self: Arc<Self>,
        range: RowRange,
        ask: impl FnOnce() -> BoxFuture<'static, Result<Vec<Row>, StoreError>>,
    ) -> Answer {
        let query = {
            let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
            let begin = || {
                let (reads, query) = (self.clone(), ask());
                // A separate task, so that the query completes even if all callers are gone.
                let answer = tokio::spawn(async move {
                    let _ended = RunningRead { reads, range };
                    query.await.map(Arc::new)
                });
                let failed = |error: JoinError| Err(StoreError::Unavailable(error.to_string()));
                answer.map(move |answer| answer.unwrap_or_else(failed)).boxed().shared()
            };
            running.entry(range).or_insert_with(begin).clone()
        };
        query.await
    }
}

/// Removes the query from the map when it ends in any way.
struct RunningRead {
    reads: Arc<SharedReads>,
    range: RowRange,
}

impl Drop for RunningRead {
    fn drop(&mut self) {
        let gone = self.reads.running.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.range);
        // Outside the lock, because this may drop the last reference to the store.
        drop(gone);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::Semaphore;

    use super::*;

    const RANGE: RowRange = RowRange::Before { room: RoomId::from_u128(1), before: 9, limit: 5 };

    #[tokio::test]
    async fn those_who_ask_at_once_share_a_query_and_later_ones_do_not() {
        let (reads, asked) = (Arc::new(SharedReads::default()), Arc::new(AtomicUsize::new(0)));
        let answer = Arc::new(Semaphore::new(0));
        let ask = |range| {
            let (asked, answer) = (asked.clone(), answer.clone());
            reads.clone().share(range, move || {
                asked.fetch_add(1, Ordering::Relaxed);
                async move {
                    drop(answer.acquire().await);
                    Ok(Vec::new())
                }
                .boxed()
            })
        };
        let other = RowRange::Before { room: RoomId::from_u128(2), before: 9, limit: 5 };
        let all = futures_util::future::join4(ask(RANGE), ask(RANGE), ask(other), ask(RANGE));
        let ((one, two, three, four), ()) = tokio::join!(all, async { answer.add_permits(8) });
        assert!([one, two, three, four].iter().all(Result::is_ok));
        assert_eq!(asked.load(Ordering::Relaxed), 2, "one for each range");
        ask(RANGE).await.unwrap();
        assert_eq!(asked.load(Ordering::Relaxed), 3, "what was answered is not kept");
    }

    #[tokio::test]
    async fn a_query_ends_without_those_who_asked_and_a_failure_is_not_kept() {
        let reads = Arc::new(SharedReads::default());
        let answer = Arc::new(Semaphore::new(0));
        let held = answer.clone();
        let unavailable = || StoreError::Unavailable("away".to_owned());
        let ask = move || {
            async move {
                drop(held.acquire().await);
                Err(unavailable())
            }
            .boxed()
        };
        assert!(reads.clone().share(RANGE, ask).now_or_never().is_none(), "whoever asked has gone");
        let waiting = reads.clone().share(RANGE, || unreachable!("the first is under way"));
        let (failed, ()) = tokio::join!(waiting, async { answer.add_permits(1) });
        assert_eq!(failed, Err(unavailable()));
        assert!(reads.running.lock().unwrap().is_empty());
    }
}
