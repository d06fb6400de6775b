//! Whoever sends a message has read the room up to it. The store derives these read marks from the log; the owner of the room tells
//! the authors' sessions. It tells only of marks that are stored, so that no session sees one go back.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use dashmap::DashMap;
use futures_util::{StreamExt, stream};
use protocol::{RoomId, Seq, UserId};
use store::StoreError;
use tokio::time::timeout;

use super::Users;
use crate::ticks::Ticks;

/// How often sessions are told: each author costs at most one read for each room in this time.
const TELL_EVERY: Duration = Duration::from_secs(1);
/// Marks that are read at the same time.
const CONCURRENT: usize = 32;

/// The messages of each author in the rooms of this node, until their sessions were told.
#[derive(Clone)]
pub(crate) struct AuthorMarks {
    untold: Arc<DashMap<(UserId, RoomId), Untold>>,
    /// Rounds that have taken marks out, and have not ended. One that is cancelled has lost them.
    open_rounds: Arc<AtomicUsize>,
    ticks: Arc<Ticks>,
}

impl Default for AuthorMarks {
    fn default() -> Self {
        Self {
            untold: Arc::default(),
            open_rounds: Arc::default(),
            ticks: Arc::new(Ticks::every(TELL_EVERY)),
        }
    }
}

/// Messages of one author in one room.
#[derive(Clone, Copy)]
struct Untold {
    oldest: Seq,
    newest: Seq,
    /// The store has derived the marks of all entries up to this one.
    derived_upto: Seq,
    /// Whether the store has had the time to derive the oldest one's mark.
    is_due: bool,
}

impl AuthorMarks {
    /// Notes a stored message. The store is known to have derived the marks of entries up to `derived_upto`.
    pub(crate) fn sent(&self, author: UserId, room: RoomId, seq: Seq, derived_upto: Seq) {
        self.add((author, room), Untold { oldest: seq, newest: seq, derived_upto, is_due: false });
    }

    /// The user's sessions were told of a stored mark, which may make their own messages no news.
    pub(crate) fn told(&self, user: UserId, room: RoomId, mark: Seq) {
        self.untold.remove_if(&(user, room), |_, untold| untold.newest <= mark);
    }

    fn add(&self, key: (UserId, RoomId), new: Untold) {
        let mut known = self.untold.entry(key).or_insert(new);
        known.oldest = known.oldest.min(new.oldest);
        known.newest = known.newest.max(new.newest);
        known.derived_upto = known.derived_upto.max(new.derived_upto);
        known.is_due |= new.is_due;
        self.ticks.request();
    }

    /// Tells sessions until the task is aborted.
    pub(crate) async fn run(self, users: Users) {
        loop {
            self.ticks.next().await;
            self.tell_all(&users).await;
        }
    }

    /// Tells of the last marks before the node stops, without waiting for the store to derive them. Returns whether all
    /// were told.
    pub(crate) async fn finish(&self, users: &Users, deadline: Duration) -> bool {
        self.untold.alter_all(|_, untold| Untold { oldest: untold.newest, is_due: true, ..untold });
        if timeout(deadline, self.tell_all(users)).await.is_err() {
            tracing::debug!(
                "some authors find their last messages unread until their servers load them again"
            );
        }
        self.untold.is_empty() && self.open_rounds.load(Ordering::Relaxed) == 0
    }

    async fn tell_all(&self, users: &Users) {
        self.open_rounds.fetch_add(1, Ordering::Relaxed);
        let mut all = Vec::new();
        self.untold.retain(|key, untold| {
            all.push((*key, *untold));
            false
        });
        let tell = |(key, untold): (_, Untold)| async move {
            let told = users.tell_author(key, untold).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "can't read the mark of an author: trying again");
                0
            });
            if told < untold.newest {
                self.add(key, Untold { oldest: untold.oldest.max(told + 1), is_due: true, ..untold });
            }
        };
        stream::iter(all).for_each_concurrent(CONCURRENT, tell).await;
        self.open_rounds.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Users {
    /// Tells an author of their stored mark if it is one of these messages. Returns the mark, or 0 if it is not stored yet.
    async fn tell_author(&self, (author, room): (UserId, RoomId), untold: Untold) -> Result<Seq, StoreError> {
        let store = &self.environment.store;
        let mut mark = match store.derived_progress(room) {
            upto if untold.newest <= untold.derived_upto.max(upto.unwrap_or(0)) => untold.newest,
            Some(upto) if upto < untold.oldest && !untold.is_due => return Ok(0),
            _ => store.read_marks(author, &[room]).await?.first().copied().unwrap_or(0),
        };
        if mark < untold.oldest && untold.is_due {
            mark = store.put_read_mark(author, room, untold.newest).await?;
        }
        // If the author has read more meanwhile, the sessions know.
        if (untold.oldest..=untold.newest).contains(&mark) {
            self.show_read_mark(author, room, mark);
        }
        Ok(mark)
    }
}
