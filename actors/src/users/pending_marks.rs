//! Stores the read marks of open rooms together, at most once a second. Sessions are told of a mark only when it is stored, so a
//! confirmed one survives a crash.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use protocol::{RoomId, Seq, UserId};
use store::{StoreError, traits::marks::ReadMark};
use tokio::{
    sync::Notify,
    time::{Instant, sleep_until, timeout},
};

use super::{Users, authors::AuthorMarks};

/// The least time between two rounds. The first mark after a pause is stored at once.
const STORE_EVERY: Duration = Duration::from_secs(1);
/// Marks in one commit, which delays the appends of SQLite by a few milliseconds.
const BATCH: usize = 1_000;
/// Marks that may wait: some 5 MB.
const MAX_PENDING: usize = 100_000;

/// The marks that wait to be stored. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct PendingMarks {
    marks: Arc<Mutex<HashMap<(UserId, RoomId), Seq>>>,
    added: Arc<Notify>,
}

impl PendingMarks {
    fn marks(&self) -> MutexGuard<'_, HashMap<(UserId, RoomId), Seq>> {
        self.marks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the mark of a member, at an entry that is in the log. `false` if too many wait.
    pub(crate) fn add(&self, user: UserId, room: RoomId, seq: Seq) -> bool {
        let mut marks = self.marks();
        if marks.len() >= MAX_PENDING {
            return false;
        }
        let mark = marks.entry((user, room)).or_default();
        *mark = seq.max(*mark);
        self.added.notify_one();
        true
    }

    /// Stores marks until the task is aborted.
    pub(crate) async fn run(self, users: Users, authors: AuthorMarks) {
        loop {
            self.added.notified().await;
            let next = Instant::now() + STORE_EVERY;
            if let Err(error) = self.store_all(&users, &authors).await {
                tracing::warn!(%error, "can't store read marks: trying again");
                self.added.notify_one();
            }
            sleep_until(next).await;
        }
    }

    /// Stores the last marks before the node stops. Returns whether it did.
    pub(crate) async fn finish(&self, users: &Users, authors: &AuthorMarks, deadline: Duration) -> bool {
        matches!(timeout(deadline, self.store_all(users, authors)).await, Ok(Ok(())))
    }

    /// A mark stays until it is stored, so neither an error nor a cancelled round loses one.
    async fn store_all(&self, users: &Users, authors: &AuthorMarks) -> Result<(), StoreError> {
        let mut all: Vec<_> =
            self.marks().iter().map(|(&(user, room), &seq)| ReadMark { user, room, seq }).collect();
        // In the order of the table, so that a commit touches few pages.
        all.sort_unstable_by_key(|mark| (mark.user, mark.room));
        for batch in all.chunks(BATCH) {
            users.environment.store.put_read_marks(batch).await?;
            users.show_read_marks(batch);
            for &ReadMark { user, room, seq } in batch {
                authors.told(user, room, seq);
                let mut marks = self.marks();
                if marks.get(&(user, room)) == Some(&seq) {
                    marks.remove(&(user, room));
                }
            }
        }
        Ok(())
    }
}
