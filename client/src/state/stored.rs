use std::time::Duration;

use protocol::{RoomId, WriterId};

use super::{ClientState, RoomState};
use crate::{
    pending::{PendingMessage, Unsettled},
    queue_file::{Content, StoredFailure, StoredMessage, StoredMessages, StoredQueue},
    record::{Fingerprint, Message, Outcome},
    send_queue::SendQueue,
};

/// What a written file has of a room: its numbering, and the highest number.
pub(crate) type Saved = Vec<(RoomId, (u64, u64))>;

impl ClientState {
    /// Lists unanswered messages from now on; the record gets only what was sent.
    pub(crate) fn list_unsettled(&mut self) {
        self.unsettled = Some(Unsettled::default());
    }

    /// Keeps unanswered messages in a file, which has these already.
    pub(crate) fn restore(&mut self, stored: Option<StoredMessages>) {
        self.unsettled.get_or_insert_default().is_stored = true;
        let Some(StoredMessages { queues, failed, .. }) = stored else { return };
        for StoredQueue { room, writer, stored_upto, messages, is_encrypted } in queues {
            let mut sends = SendQueue::restored(writer, stored_upto);
            for stored in messages {
                sends.restore(self.remember(room, writer, stored.n, &stored.content, Outcome::Open), stored);
            }
            let (saved, verdict) = (saved(&sends), sends.lost());
            self.rooms.insert(room, RoomState { sends, saved, ..RoomState::new(writer) });
            self.apply(room, verdict, Duration::ZERO);
            if is_encrypted {
                self.learn_encryption(room, true);
            }
        }
        for StoredFailure { room, code, content } in failed {
            let outcome = code.map_or(Outcome::Unknown, Outcome::Refused);
            self.remember(room, self.writer, 0, &content, outcome);
        }
    }

    pub(super) fn remember(
        &mut self,
        room: RoomId,
        writer: WriterId,
        n: u64,
        Content { kind, target, body }: &Content,
        outcome: Outcome,
    ) -> usize {
        let message = self.record.messages.len();
        let print = Fingerprint::of(self.user, kind, *target, body);
        let (asked_at, settled_at) = (None, None);
        self.record.messages.push(Message { room, writer, n, print, asked_at, settled_at, outcome });
        if let Some(unsettled) = &mut self.unsettled {
            let (kind, target, body) = (kind.clone(), *target, body.clone());
            unsettled.messages.insert(message, PendingMessage { message, room, kind, target, body, outcome });
        }
        message
    }

    pub(crate) fn is_stored(&self) -> bool {
        self.unsettled.as_ref().is_some_and(|unsettled| unsettled.is_stored)
    }

    /// Whether the file has all unanswered messages.
    pub(crate) fn is_saved(&self) -> bool {
        self.unsettled.as_ref().is_none_or(|all| !all.is_stored || !(all.is_unsaved || all.is_saving))
    }

    /// Messages that are not stored in their rooms.
    pub(crate) fn pending(&self) -> Vec<PendingMessage> {
        self.unsettled.iter().flat_map(|unsettled| unsettled.messages.values().cloned()).collect()
    }

    /// Takes a message that has failed, to send it again or to forget it.
    pub(crate) fn take_failed(&mut self, message: usize) -> Option<PendingMessage> {
        self.unsettled.as_mut()?.take_failed(message)
    }

    /// What the file should contain, if that has changed.
    pub(crate) fn take_unsaved(&mut self) -> Option<(StoredMessages, Saved)> {
        let unsettled = self.unsettled.as_mut().filter(|all| all.is_stored && all.is_unsaved)?;
        (unsettled.is_unsaved, unsettled.is_saving) = (false, true);
        let rooms = self.rooms.iter().filter(|(_, room)| !room.sends.is_empty());
        let (queues, marks) =
            rooms.map(|(key, room)| (stored(*key, room), (*key, saved(&room.sends)))).unzip();
        let failed = unsettled.messages.values().filter_map(|message| {
            let code = match message.outcome {
                Outcome::Refused(code) => Some(code),
                Outcome::Unknown => None,
                Outcome::Open | Outcome::Acked(_) | Outcome::Stored(_) => return None,
            };
            let (kind, target, body) = (message.kind.clone(), message.target, message.body.clone());
            Some(StoredFailure { room: message.room, code, content: Content { kind, target, body } })
        });
        let failed = failed.collect();
        Some((StoredMessages { user: self.user, queues, failed }, marks))
    }

    /// The file has been written: what is in it may be sent.
    pub(crate) fn saved(&mut self, marks: &Saved) {
        for (room, saved) in marks {
            self.room(*room).saved = *saved;
        }
        if let Some(unsettled) = &mut self.unsettled {
            unsettled.is_saving = false;
        }
    }
}

fn saved(sends: &SendQueue) -> (u64, u64) {
    (sends.numbering(), sends.pending().map(|pending| pending.n).max().unwrap_or(0))
}

fn stored(room: RoomId, RoomState { sends, sealing, .. }: &RoomState) -> StoredQueue {
    let messages = sends.pending().map(|pending| {
        let (kind, target, body) = (pending.kind.clone(), pending.target, pending.body.clone());
        let (seal, is_held) = (pending.seal.clone(), sends.holds(pending));
        StoredMessage {
            n: pending.n,
            seal,
            is_held,
            seen: pending.seen,
            content: Content { kind, target, body },
        }
    });
    let messages = messages.collect();
    StoredQueue {
        room,
        writer: sends.writer(),
        stored_upto: sends.stored_upto(),
        messages,
        is_encrypted: sealing.is_encrypted(),
    }
}
