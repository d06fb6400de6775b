//! How fast an index is written. One on this machine shares its disk and processor with the messages of those who write meanwhile.

use std::{sync::Arc, time::Duration};

use actors::ChangedRooms;

/// What is written to the index together, and the pause after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Pace {
    /// Rows of the log.
    pub(super) rows: usize,
    /// Bytes of messages after which no more rows are read.
    pub(super) bytes: usize,
    /// So many times as long as the writing took.
    pause: u32,
}

/// For an index elsewhere, and while nobody writes.
const FAST: Pace = Pace { rows: 16_000, bytes: 1024 * 1024, pause: 0 };
/// While people write. The disk needs some milliseconds for such a part, and a message that is stored then waits for it.
const GENTLE: Pace = Pace { rows: 1_000, bytes: 128 * 1024, pause: 9 };
/// Longest pause.
const MAX_PAUSE: Duration = Duration::from_secs(1);

impl Pace {
    /// The pace for the next part.
    pub(super) fn next(is_on_this_machine: bool, changed: Option<&Arc<ChangedRooms>>) -> Self {
        let people_write = || changed.is_some_and(|changed| changed.take_activity());
        if is_on_this_machine && people_write() { GENTLE } else { FAST }
    }

    pub(super) fn pause_after(self, took: Duration) -> Duration {
        took.saturating_mul(self.pause).min(MAX_PAUSE)
    }
}

#[cfg(test)]
mod tests {
    use protocol::RoomId;

    use super::*;

    #[test]
    fn an_index_on_this_machine_is_written_gently_while_people_write() {
        let changed = Arc::new(ChangedRooms::default());
        changed.start();
        let next = |is_on_this_machine| Pace::next(is_on_this_machine, Some(&changed));
        assert_eq!(next(true), FAST);
        changed.add(RoomId::from_u128(1));
        assert_eq!((next(false), next(true), next(true)), (FAST, GENTLE, FAST));
        assert_eq!(GENTLE.pause_after(Duration::from_millis(20)), Duration::from_millis(180));
        assert_eq!(GENTLE.pause_after(Duration::from_secs(5)), MAX_PAUSE);
        assert_eq!(FAST.pause_after(MAX_PAUSE), Duration::ZERO);
    }
}
