//! Deleted content leaves the log, too: a run in the background empties the rows that a deletion hides. Until then, readers
//! withhold them.

use protocol::{Kind, Seq};
use store::traits::log::Row;

use super::io::RoomOutput;

/// Deleted entries that wait for a run. Those beyond it are still hidden, and are emptied if the next owner finds their
/// deletion among the newest entries.
const MAX_WAITING: usize = 4_096;

/// Deleted entries whose rows may still have content.
#[derive(Debug, Default)]
pub(super) struct DeletedContent {
    waiting: Vec<Seq>,
    is_running: bool,
}

impl DeletedContent {
    /// Those of the newest deletions in the log: the last owner may have ended before it emptied them.
    pub(super) fn recovered(rows: &[Row]) -> Self {
        let has_content = |target: &Seq| {
            let row = rows.iter().find(|row| row.seq == *target);
            row.is_none_or(|row| row.body.is_some())
        };
        let deletions = rows.iter().filter(|row| row.kind == Kind::Deletion);
        let mut waiting: Vec<Seq> = deletions.filter_map(|row| row.target).filter(has_content).collect();
        waiting.truncate(MAX_WAITING);
        Self { waiting, is_running: false }
    }

    /// A deletion has become durable.
    pub(super) fn push(&mut self, target: Seq) {
        if self.waiting.len() < MAX_WAITING {
            self.waiting.push(target);
        }
    }

    /// Starts the next run if none is under way.
    pub(super) fn start(&mut self, upto: Seq, out: &mut Vec<RoomOutput>) {
        if !self.waiting.is_empty() && !self.is_running {
            self.is_running = true;
            out.push(RoomOutput::EraseDeleted { targets: std::mem::take(&mut self.waiting), upto });
        }
    }

    /// The run has ended, and has to be repeated for the entries in `left`.
    pub(super) fn run_done(&mut self, left: Vec<Seq>) {
        self.is_running = false;
        left.into_iter().for_each(|target| self.push(target));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_that_failed_is_repeated() {
        let (mut deleted, mut out) = (DeletedContent::default(), Vec::new());
        deleted.push(4);
        deleted.start(5, &mut out);
        deleted.run_done(vec![4]);
        deleted.start(5, &mut out);
        deleted.run_done(Vec::new());
        deleted.start(5, &mut out);
        assert!(matches!(&out[..], [_, RoomOutput::EraseDeleted { targets, upto: 5 }] if *targets == [4]));
    }
}
