//! The sealed form of queued messages. It is replaced only when the server can't have stored it.

use encryption::Draft;
use protocol::{Body, ErrorCode, Kind, RoomId, WriterId, server::Refused};
use serde::{Deserialize, Serialize};

use super::{Pending, SendQueue, Verdict};

/// Each further refusal of a message's key adds the first to the wait, in milliseconds, up to the second.
const STALE_WAIT_MS: (u64, u64) = (20, 5_000);

/// What is sent instead of a message's body. The queue file has it, too.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Seal {
    /// See [`Draft::id`].
    id: String,
    #[serde(with = "crate::queue_file::as_text")]
    body: Body,
    /// The message may have been stored in the clear, before its room was encrypted.
    replaces_clear: bool,
    /// The room's generation of keys when it was sealed. `None` after a restart.
    #[serde(skip)]
    generation: Option<u64>,
    #[serde(skip)]
    stale_refusals: u64,
}

impl Pending {
    /// The body of its `send` frame.
    pub(crate) fn wire_body(&self) -> &Body {
        self.seal.as_ref().map_or(&self.body, |seal| &seal.body)
    }

    /// Whether it has a seal that is current, or has to be repeated.
    pub(crate) fn is_sealed_for(&self, generation: u64) -> bool {
        self.seal.as_ref().is_some_and(|seal| self.attempts > 0 || seal.generation == Some(generation))
    }

    /// `client`: a writer that no other client has. The message's own writer and number may change.
    pub(crate) fn draft(&self, client: WriterId) -> Draft {
        let id =
            self.seal.as_ref().map_or_else(|| format!("{client}-{}", self.message), |seal| seal.id.clone());
        Draft { id, kind: self.kind.clone(), target: self.target, body: self.body.clone() }
    }

    /// What a code means for this message: other content under its number may be its own, in the clear.
    pub(super) fn meaning_of(&self, code: ErrorCode) -> ErrorCode {
        let replaces_clear = self.seal.as_ref().is_some_and(|seal| seal.replaces_clear);
        if replaces_clear && code == ErrorCode::Conflict { ErrorCode::Stored } else { code }
    }
}

impl SendQueue {
    pub(crate) fn seal(&mut self, message: usize, id: String, body: Body, generation: u64) {
        let found = self.queue.iter_mut().find(|pending| pending.message == message && !pending.in_flight);
        let Some(pending) = found else { return };
        let stale_refusals = pending.seal.as_ref().map_or(0, |seal| seal.stale_refusals);
        let (replaces_clear, generation) = (pending.attempts > 0, Some(generation));
        pending.seal = Some(Box::new(Seal { id, body, replaces_clear, generation, stale_refusals }));
        // The number has other content now, which the queue file must have first.
        self.numbering += 1;
    }

    /// Handles a refusal that asks for a first or a new seal; `None` for others.
    pub(crate) fn unseal(&mut self, refused: &Refused) -> Option<Verdict> {
        let index = self.queue.iter().position(|pending| pending.n == refused.n && pending.in_flight)?;
        let pending = &mut self.queue[index];
        let asks = if pending.seal.is_some() { ErrorCode::StaleKeys } else { ErrorCode::Encrypted };
        if refused.writer != self.writer || refused.code != asks || pending.kind == Kind::Deletion {
            return None;
        }
        // The room looks for repeats first, so no earlier attempt is stored either.
        pending.attempts = 0;
        let wait_ms = pending.seal.as_mut().map(|seal| {
            seal.stale_refusals += 1;
            ((seal.stale_refusals - 1) * STALE_WAIT_MS.0).min(STALE_WAIT_MS.1)
        });
        self.clear_in_flight(index);
        Some(Verdict { wait_ms, ..self.verdict(None) })
    }

    /// Refuses the oldest message as the server would, if none is in flight. With `message`, only if it is that one.
    pub(crate) fn refuse_oldest(&mut self, room: RoomId, message: Option<usize>, code: ErrorCode) -> Verdict {
        let is_meant = |next: &&Pending| self.in_flight == 0 && message.is_none_or(|one| one == next.message);
        let Some(n) = self.peek().filter(is_meant).map(|next| next.n) else { return Verdict::default() };
        self.take();
        let (writer, message) = (self.writer, String::new());
        let (expected, seq, retry_after_ms) = (None, None, None);
        self.refused(&Refused {
            room,
            writer,
            n,
            code,
            message,
            definite: true,
            expected,
            seq,
            retry_after_ms,
        })
    }
}
