//! The work of a session that waits. One piece at a time is done, so that one client can't take the store for itself.

use std::{collections::VecDeque, time::Duration};

use crate::session::messages::Work;

/// Requests that wait for the one being done: more than a screen asks for at once. Further ones are refused with
/// `rate_limited`.
const WAITING: usize = 16;

#[derive(Debug, Default)]
pub(super) struct PendingWork {
    waiting: VecDeque<Work>,
    /// Whether a catch-up comes next, if there is one: it takes turns with the client's requests.
    pub(super) catch_up_is_next: bool,
    reconnect_at: Option<Duration>,
}

impl PendingWork {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Puts work that could not be finished back to the front.
    pub(super) fn retry_first(&mut self, work: Work) {
        self.waiting.push_front(work);
    }

    /// Registers with the user's home again, before anything else.
    pub(super) fn reconnect(&mut self) {
        self.reconnect_at = None;
        if !self.waiting.contains(&Work::Connect) {
            self.waiting.push_front(Work::Connect);
        }
    }

    pub(super) fn reconnect_later(&mut self, at: Duration) {
        self.reconnect_at = Some(at);
    }

    pub(super) fn reconnect_at(&self) -> Option<Duration> {
        self.reconnect_at
    }

    pub(super) fn reconnect_if_due(&mut self, now: Duration) {
        if self.reconnect_at.is_some_and(|at| at <= now) {
            self.reconnect();
        }
    }

    /// `false` if too much waits. A later read mark of a room replaces one that waits.
    pub(super) fn add(&mut self, work: Work) -> bool {
        if let Work::Mark(new) = &work {
            let marks = self.waiting.iter_mut().filter_map(|work| match work {
                Work::Mark(mark) => Some(mark),
                _ => None,
            });
            if let Some(mark) =
                marks.into_iter().find(|mark| (mark.room, mark.thread) == (new.room, new.thread))
            {
                mark.seq = mark.seq.max(new.seq);
                return true;
            }
        }
        if self.waiting.len() >= WAITING {
            return false;
        }
        self.waiting.push_back(work);
        true
    }

    /// The next request; pages wait until the outbox is calm.
    pub(super) fn next(&mut self, is_calm: bool) -> Option<Work> {
        let place = self.waiting.iter().position(|work| is_calm || !matches!(work, Work::Page(_)))?;
        let work = self.waiting.remove(place);
        if self.waiting.is_empty() {
            // An idle session keeps no memory for it.
            self.waiting = VecDeque::new();
        }
        work
    }
}
