//! No entries follow the answer to `close`. A session gives that answer at once, while its `Leave` may wait in the audience's
//! mailbox behind groups. So it is noted here first, and the audience looks here before each burst of pushes.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard},
};

use protocol::SessionId;

/// The sessions whose `Leave` is in the mailbox of an audience.
#[derive(Debug, Default)]
pub(super) struct Leaving {
    sessions: Mutex<Sessions>,
    /// The audience holds it during a burst. Locked after `sessions`.
    burst: Mutex<()>,
}

#[derive(Debug, Default)]
struct Sessions {
    leaving: BTreeSet<SessionId>,
    /// The receivers of the last burst, which may still be under way on another thread.
    receivers: Vec<SessionId>,
}

/// Pushes that are under way. They end when this is dropped.
pub(super) struct Burst<'a> {
    skipped: Vec<SessionId>,
    _under_way: MutexGuard<'a, ()>,
}

impl Leaving {
    /// When this returns, the session gets no more entries. It blocks only for the rest of a burst that includes the session.
    pub(super) fn add(&self, session: SessionId) {
        let mut sessions = self.sessions();
        sessions.leaving.insert(session);
        if sessions.receivers.contains(&session) {
            // With `sessions` still locked, so that the next burst can't begin first. One that has panicked is over, too.
            drop(self.burst.lock());
        }
    }

    /// The audience has handled the session's `Leave`.
    pub(super) fn remove(&self, session: SessionId) {
        self.sessions().leaving.remove(&session);
    }

    /// The audience is about to push entries to these sessions.
    pub(super) fn begin_burst(&self, next: impl IntoIterator<Item = SessionId>) -> Burst<'_> {
        let mut sessions = self.sessions();
        let Sessions { leaving, receivers } = &mut *sessions;
        receivers.clear();
        receivers.extend(next);
        let skipped = receivers.iter().copied().filter(|session| leaving.contains(session)).collect();
        Burst { skipped, _under_way: self.burst.lock().expect("an audience that panics pushes no more") }
    }

    fn sessions(&self) -> MutexGuard<'_, Sessions> {
        self.sessions.lock().expect("no holder panics")
    }
}

impl Burst<'_> {
    /// Whether this receiver is leaving, and must not get entries.
    pub(super) fn skips(&self, session: SessionId) -> bool {
        self.skipped.contains(&session)
    }
}
