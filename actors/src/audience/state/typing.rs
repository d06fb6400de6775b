//! Pushes `typing` to a few members at a time, so that entries never wait behind it.

use protocol::{Entry, ServerFrame, UserId, server::Typing};

use super::{AudienceState, BURST};
use crate::{
    audience::{MAX_TYPISTS, batch::EncodedFrame},
    session::FrameClass,
};

/// One user's `typing` on its way to all members.
pub(super) struct TypingRound {
    user: UserId,
    frame: EncodedFrame,
    /// The next member to get it.
    next: usize,
}

impl AudienceState {
    /// Queues that a user is typing, unless [`MAX_TYPISTS`] are queued.
    pub(crate) fn add_typing(&mut self, user: UserId) {
        if self.typing.len() < MAX_TYPISTS && self.typing.iter().all(|round| round.user != user) {
            self.typing.push(TypingRound { user, frame: EncodedFrame::default(), next: 0 });
        }
    }

    /// Pushes the oldest queued frame to the next [`BURST`] members. Returns whether more is queued.
    pub(crate) fn push_typing(&mut self) -> bool {
        let Some(TypingRound { user, frame, next }) = self.typing.first_mut() else { return false };
        let typing = ServerFrame::Typing(Typing { room: self.frames.room, user: *user });
        let members = self.members.iter().skip(*next).take(BURST);
        for member in members.filter(|member| member.is_live && member.session.user != *user) {
            let encoding = member.session.outbox.encoding();
            let bytes = frame.get(encoding, || self.frames.encode.encode(&typing, encoding));
            let _ = member.session.outbox.push(&[bytes], FrameClass::Ephemeral); // may be dropped: it is only typing
        }
        *next += BURST;
        if *next >= self.members.len() {
            self.typing.remove(0);
        }
        !self.typing.is_empty()
    }

    /// Drops the queued frames of these entries' authors. After the entries, they would be wrong.
    pub(super) fn end_typing(&mut self, entries: &[Entry]) {
        self.typing.retain(|round| entries.iter().all(|entry| entry.from != round.user));
    }
}
