//! Deleted content leaves the log, too: a run in the background empties the rows that a deletion hides. Until then, readers
//! withhold them.

use protocol::Seq;
use store::traits::log::Row;

use super::io::RoomOutput;

/// Deletions whose targets may still have content.
#[derive(Debug, Default)]
pub(super) struct DeletedContent {
    /// The oldest deletion that waits for a run. The run finds the later ones in the log.
    waiting: Option<Seq>,
    is_running: bool,
}

impl DeletedContent {
    /// Those of the newest deletions in the log: the last owner may have ended before it emptied their targets.
    pub(super) fn recovered(rows: &[Row]) -> Self {
        let has_content = |target: Seq| {
            let row = rows.iter().find(|row| row.seq == target);
            row.is_none_or(|row| row.body.is_some())
        };
        let oldest = rows.iter().filter_map(Row::deletion).find(|deletion| has_content(deletion.target));
        Self { waiting: oldest.map(|deletion| deletion.by), is_running: false }
    }

    /// The deletion with this sequence number has become durable.
    pub(super) fn push(&mut self, deletion: Seq) {
        self.waiting.get_or_insert(deletion);
    }

    /// Starts the next run if none is under way.
    pub(super) fn start(&mut self, head: Seq, out: &mut Vec<RoomOutput>) {
        if let Some(first) = self.waiting.take_if(|_| !self.is_running) {
            self.is_running = true;
            out.push(RoomOutput::EraseDeleted { first, head });
        }
    }

    /// The run has ended, and may have to be repeated.
    pub(super) fn run_done(&mut self, repeat_from: Option<Seq>) {
        self.is_running = false;
        self.waiting = repeat_from.or(self.waiting);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_begins_with_the_oldest_deletion_that_waits_or_has_failed() {
        let (mut deleted, mut out) = (DeletedContent::default(), Vec::new());
        for (deletions, repeat_from) in [(4..6, Some(4)), (6..8, None), (8..10_000, None)] {
            for deletion in deletions {
                deleted.push(deletion);
                deleted.start(deletion, &mut out);
            }
            deleted.run_done(repeat_from);
        }
        for _ in 0..2 {
            deleted.start(10_000, &mut out);
            deleted.run_done(None);
        }
        let runs = out.iter().map(|output| match output {
            RoomOutput::EraseDeleted { first, head } => (*first, *head),
            _ => panic!("it only starts runs"),
        });
        assert_eq!(Vec::from_iter(runs), [(4, 4), (4, 6), (7, 8), (9, 10_000)]);
    }
}
