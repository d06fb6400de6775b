//! Decides when old entries are removed, one run at a time.

use protocol::Seq;
use store::{StoreError, rules::removal::retention::RemovedEntries, traits::log::BUCKET_ROWS};

use super::{RoomState, io::RoomOutput};
use crate::{
    messages::{Responder, RetentionOutcome},
    room::pending::PendingEntry,
    session::Refusal,
};

/// A retention run, and who waits for it.
#[derive(Debug, Default)]
pub(super) struct RetentionRun {
    is_running: bool,
    /// Whether a request came after the current step began: it may have missed a changed policy.
    is_requested_again: bool,
    removed: u64,
    replies: Vec<Responder<RetentionOutcome>>,
}

impl RetentionRun {
    pub(super) fn is_idle(&self) -> bool {
        !self.is_running
    }
}

impl RoomState {
    /// Starts a run, or has the current one look again.
    pub(super) fn start_retention(
        &mut self,
        reply: Option<Responder<RetentionOutcome>>,
        out: &mut Vec<RoomOutput>,
    ) {
        let retention = &mut self.retention;
        retention.replies.extend(reply);
        if retention.is_running {
            retention.is_requested_again = true;
            return;
        }
        retention.is_running = true;
        out.push(RoomOutput::Retain);
    }

    /// One step of the run is done.
    pub(super) fn retention_part_done(
        &mut self,
        part: Result<RemovedEntries, StoreError>,
        out: &mut Vec<RoomOutput>,
    ) {
        let asked_again = std::mem::take(&mut self.retention.is_requested_again);
        let result = match part {
            Ok(removed) => {
                self.retention.removed += removed.entries();
                self.forget_below(removed.first, out);
                if removed.more || asked_again {
                    return out.push(RoomOutput::Retain);
                }
                Ok(RetentionOutcome { first: removed.first, removed: self.retention.removed })
            }
            Err(error) => Err(Refusal::unavailable(&error)),
        };
        let ended = std::mem::take(&mut self.retention);
        out.extend(
            ended.replies.into_iter().map(|to| RoomOutput::AnswerRetention { to, result: result.clone() }),
        );
    }

    fn forget_below(&mut self, first: Seq, out: &mut Vec<RoomOutput>) {
        if first > self.first_kept {
            self.first_kept = first;
            self.recent_entries.expire_below(first);
            out.push(RoomOutput::DropBelow { below: first });
        }
    }
}

/// Whether a group starts a bucket: then older ones may be too many.
pub(super) fn begins_a_bucket(group: &[PendingEntry]) -> bool {
    group.first().is_some_and(|first| first.log_seq > BUCKET_ROWS && first.log_seq % BUCKET_ROWS == 1)
}

/// Whether a room with so many entries is checked when it is claimed.
pub(crate) fn may_have_old_buckets(log_head: Seq) -> bool {
    log_head > BUCKET_ROWS
}
