use std::time::Duration;

use encryption::Draft;
use protocol::{Body, ErrorCode, Kind, RoomId, server::Refused};

use super::{ClientState, RoomState, StreamState};
use crate::{events::Event, send_queue::Pending};

/// Messages that are sealed at a time: as many as can be in flight.
const BATCH: usize = 32;

/// What decides whether and how the messages of a room are sealed.
#[derive(Default)]
pub(super) struct RoomSealing {
    /// `None`: unknown, so nothing is sent. `Some(true)` is for good.
    is_encrypted: Option<bool>,
    /// Rises whenever the room's key may have changed.
    generation: u64,
    /// The generation in which the device has last asked the server for the key.
    refreshed: Option<u64>,
    /// A task prepares this room.
    is_claimed: bool,
    /// The last step has failed for good. It is tried again only when a message is the oldest, which is then refused.
    has_failed: bool,
}

/// What a room needs before its next message can be sent.
pub(crate) enum SealStep {
    /// Find out whether it is encrypted.
    LookUp,
    Seal(SealBatch),
}

pub(crate) struct SealBatch {
    /// At least one, with their indexes in the record.
    pub(crate) drafts: Vec<(usize, Draft)>,
    pub(crate) refresh: bool,
    generation: u64,
}

impl RoomSealing {
    pub(super) fn is_encrypted(&self) -> bool {
        self.is_encrypted == Some(true)
    }

    /// The room may have got its first key, or a new one.
    pub(super) fn missed_entries(&mut self) {
        self.is_encrypted = self.is_encrypted.filter(|is_encrypted| *is_encrypted);
        self.generation += 1;
    }

    /// Whether the message can be sent as it is.
    pub(super) fn allows(&self, pending: &Pending) -> bool {
        self.is_encrypted.is_some_and(|is_encrypted| {
            !is_encrypted || pending.kind == Kind::Deletion || pending.is_sealed_for(self.generation)
        })
    }
}

impl RoomState {
    fn is_unprepared(&self) -> bool {
        match self.sends.peek() {
            Some(next) => {
                !self.sealing.allows(next) && (!self.sealing.has_failed || self.sends.in_flight() == 0)
            }
            // In advance, so that the first message need not wait.
            None => {
                self.sealing.is_encrypted.is_none()
                    && self.stream == StreamState::Open
                    && !self.sealing.has_failed
            }
        }
    }
}

impl ClientState {
    pub(crate) fn is_encrypted(&self, room: RoomId) -> bool {
        self.rooms.get(&room).is_some_and(|room| room.sealing.is_encrypted())
    }

    pub(crate) fn learn_encryption(&mut self, key: RoomId, is_encrypted: bool) {
        let room = self.room(key);
        if room.sealing.is_encrypted() {
            return;
        }
        (room.sealing.is_encrypted, room.sealing.has_failed) = (Some(is_encrypted), false);
        if room.wanted {
            self.need_sync(key);
        }
        if is_encrypted {
            self.events.send(|| Event::Encrypted(key));
        }
    }

    /// A room for [`Self::next_seal_step`].
    pub(crate) fn claim_unprepared_room(&mut self) -> Option<RoomId> {
        let is_due = |room: &RoomState| self.is_connected && !room.sealing.is_claimed && room.is_unprepared();
        let (key, room) = self.rooms.iter_mut().find(|(_, room)| is_due(room))?;
        room.sealing.is_claimed = true;
        Some(*key)
    }

    /// `None` ends the claim.
    pub(crate) fn next_seal_step(&mut self, key: RoomId) -> Option<SealStep> {
        let room = self.rooms.get_mut(&key)?;
        room.sealing.is_claimed = self.is_connected && room.is_unprepared();
        let RoomSealing { is_claimed: true, generation, refreshed, .. } = room.sealing else { return None };
        if !room.sealing.is_encrypted() {
            return Some(SealStep::LookUp);
        }
        let next = room.sends.pending().skip(room.sends.in_flight()).take(BATCH);
        let unsealed = next.filter(|pending| !room.sealing.allows(pending));
        let drafts = unsealed.map(|pending| (pending.message, pending.draft(self.writer))).collect();
        Some(SealStep::Seal(SealBatch { drafts, refresh: refreshed != Some(generation), generation }))
    }

    /// `bodies` are those of the batch's first messages.
    pub(crate) fn sealed(&mut self, key: RoomId, batch: SealBatch, bodies: Vec<Body>) {
        let room = self.room(key);
        (room.sealing.refreshed, room.sealing.has_failed) = (Some(batch.generation), false);
        for ((message, draft), body) in batch.drafts.into_iter().zip(bodies) {
            room.sends.seal(message, draft.id, body, batch.generation);
        }
        if let Some(unsettled) = &mut self.unsettled {
            unsettled.is_unsaved = true;
        }
    }

    /// A step has failed for good. `message`: the one that it was about; `None` for all.
    pub(crate) fn refuse_unsealable(
        &mut self,
        key: RoomId,
        message: Option<usize>,
        code: ErrorCode,
        now: Duration,
    ) {
        let room = self.room(key);
        room.sealing.has_failed = true;
        let verdict = room.sends.refuse_oldest(key, message, code);
        self.apply(key, verdict, now);
    }

    /// Handles a refusal after which the message is sealed anew. Returns whether it is one.
    pub(super) fn seal_again(&mut self, refused: &Refused, now: Duration) -> bool {
        let Some(room) = self.rooms.get_mut(&refused.room).filter(|_| self.encryption.is_some()) else {
            return false;
        };
        let Some(verdict) = room.sends.unseal(refused) else { return false };
        room.sealing.missed_entries();
        self.learn_encryption(refused.room, true);
        self.apply(refused.room, verdict, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use protocol::{ClientFrame, ServerFrame, UserId, WriterId};
    use serde_json::json;

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const NOW: Duration = Duration::ZERO;

    fn started(writer: u128, file: Option<&str>) -> ClientState {
        let mut state = ClientState::new(UserId::from_u128(2), WriterId::from_u128(writer));
        state.enable_encryption();
        state.restore(file.map(|file| serde_json::from_str(file).unwrap()));
        state.is_connected = true;
        state
    }

    fn save(state: &mut ClientState) -> String {
        let (file, marks) = state.take_unsaved().unwrap();
        state.saved(&marks);
        serde_json::to_string(&file).unwrap()
    }

    /// Returns the id of the draft.
    fn seal(state: &mut ClientState, sealed: &Body) -> String {
        let Some(SealStep::Seal(batch)) = state.next_seal_step(ROOM) else { panic!("nothing to seal") };
        assert!(batch.refresh);
        let id = batch.drafts[0].1.id.clone();
        state.sealed(ROOM, batch, vec![sealed.clone()]);
        id
    }

    fn sent(state: &mut ClientState) -> Option<(u64, Body)> {
        let ClientFrame::Send(send) = state.next_frame(NOW)? else { panic!("another frame") };
        Some((send.n, send.body))
    }

    #[test]
    fn a_seal_is_stored_first_and_repeated_until_the_server_calls_it_stale() {
        let [clear, first, second] = ["clear", "first", "second"].map(|text| Body::text(text).unwrap());
        let mut state = started(3, None);
        state.send(ROOM, Kind::Message, None, clear);
        save(&mut state);
        assert_eq!(sent(&mut state), None, "the room may be encrypted");
        state.learn_encryption(ROOM, true);
        state.learn_encryption(ROOM, false);
        let id = seal(&mut state, &first);
        assert_eq!(sent(&mut state), None, "the file lacks the seal");
        let file = save(&mut state);
        assert_eq!(sent(&mut state), Some((1, first.clone())));

        let mut state = started(4, Some(&file));
        assert_eq!(sent(&mut state), Some((1, first)));
        let writer = WriterId::from_u128(3);
        let stale = json!({ "room": ROOM, "writer": writer, "n": 1, "code": "stale_keys", "message": "", "definite": true });
        state.received(ServerFrame::Refused(serde_json::from_value(stale).unwrap()), NOW);
        assert_eq!((sent(&mut state), seal(&mut state, &second)), (None, id));
        save(&mut state);
        assert_eq!(sent(&mut state), Some((1, second)));
    }
}
