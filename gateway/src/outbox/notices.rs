//! Notices of actors that wait for the session.

use std::collections::VecDeque;

use actors::Notice;

/// Notices that may wait: one for each open room and each unanswered send, and as many again. More mean that the
/// session does not get to run: it is ended, and the client resumes.
const NOTICES: usize = 128;

#[derive(Debug, Default)]
pub(super) struct Notices(VecDeque<Notice>);

/// Too many notices wait.
#[derive(Debug)]
pub(super) struct Overflow;

impl Notices {
    pub(super) fn push(&mut self, notice: Notice) -> Result<(), Overflow> {
        // A room that moves may end more than once before the session gets to run. Its sends are repeated once.
        if matches!(notice, Notice::RoomEnded { .. }) && self.0.contains(&notice) {
            return Ok(());
        }
        // An order to end gets through even then.
        if self.0.len() >= NOTICES && !matches!(notice, Notice::End(_)) {
            return Err(Overflow);
        }
        self.0.push_back(notice);
        Ok(())
    }

    pub(super) fn pop(&mut self) -> Option<Notice> {
        let notice = self.0.pop_front()?;
        if self.0.is_empty() {
            // An idle session keeps no memory for them.
            self.0 = VecDeque::new();
        }
        Some(notice)
    }
}
