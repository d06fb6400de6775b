use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

use protocol::{
    Entry, Kind, RoomId, ServerFrame,
    encryption::{changes_keys, is_sealed},
};

use super::ClientState;
use crate::events::Event;

/// Frames that wait to be decrypted: as many as a reader of events may be behind. Further ones become [`Event::Missed`].
const HELD_FRAMES: usize = 4_096;

/// What only a client with encryption has.
#[derive(Default)]
pub(super) struct EncryptionState {
    /// The first one is being decrypted.
    held: VecDeque<(RoomId, ServerFrame)>,
    missed: u64,
    needs: SyncNeeds,
    has_news_in_closed_rooms: bool,
}

/// What the next sync of keys has to look at.
#[derive(Default, PartialEq, Eq)]
pub(crate) struct SyncNeeds {
    pub(crate) account: bool,
    pub(crate) all_rooms: bool,
    pub(crate) rooms: BTreeSet<RoomId>,
}

/// The room and entries of a frame whose order within its room matters.
pub(crate) fn room_frame(frame: &ServerFrame) -> Option<(RoomId, &[Entry])> {
    Some(match frame {
        ServerFrame::Entries(new) => (new.room, &new.entries),
        ServerFrame::Page(page) => (page.room, &page.entries),
        ServerFrame::Opened(opened) => (opened.room, &[]),
        ServerFrame::Closed(closed) => (closed.room, &[]),
        ServerFrame::Gap(gap) => (gap.room, &[]),
        ServerFrame::Reset(reset) => (reset.room, &[]),
        _ => return None,
    })
}

impl ClientState {
    pub(crate) fn enable_encryption(&mut self) {
        self.encryption = Some(EncryptionState::default());
    }

    /// Notes what a frame says about keys.
    pub(super) fn follow_keys(&mut self, frame: &ServerFrame) {
        let heads = self.closed_heads(frame);
        let Some(encryption) = &mut self.encryption else { return };
        let concerns_keys =
            |entry: &Entry| changes_keys(&entry.kind) || matches!(entry.kind, Kind::Membership | Kind::Room);
        match frame {
            ServerFrame::Welcome(_) => {
                self.rooms.values_mut().for_each(|room| room.sealing.missed_entries());
                self.need_full_sync();
            }
            ServerFrame::Heads(_) | ServerFrame::View(_) => {
                for (room, _) in heads {
                    let Some(room) = self.rooms.get_mut(&room) else { continue };
                    encryption.has_news_in_closed_rooms |= room.sealing.is_encrypted();
                    // While the client sends, the news are mostly its own.
                    if room.sends.is_empty() {
                        room.sealing.missed_entries();
                    }
                }
            }
            ServerFrame::Changed(changed) if changed.preferences => self.need_full_sync(),
            ServerFrame::Opened(opened) => self.resync(opened.room),
            ServerFrame::Gap(gap) => self.resync(gap.room),
            ServerFrame::Reset(reset) => self.resync(reset.room),
            ServerFrame::Entries(new)
                if self.is_encrypted(new.room) && new.entries.iter().any(concerns_keys) =>
            {
                self.resync(new.room);
            }
            _ => {}
        }
    }

    fn resync(&mut self, room: RoomId) {
        self.room(room).sealing.missed_entries();
        self.need_sync(room);
    }

    pub(super) fn need_sync(&mut self, room: RoomId) {
        if self.is_encrypted(room)
            && let Some(encryption) = &mut self.encryption
        {
            encryption.needs.rooms.insert(room);
        }
    }

    pub(crate) fn need_full_sync(&mut self) {
        let Some(EncryptionState { needs, .. }) = &mut self.encryption else { return };
        (needs.account, needs.all_rooms) = (true, true);
        let open = self.rooms.iter().filter(|(_, room)| room.wanted && room.sealing.is_encrypted());
        needs.rooms.extend(open.map(|(room, _)| room));
    }

    /// Asks for a sync if closed rooms have had news; returns whether they have.
    pub(crate) fn need_sync_of_closed_rooms(&mut self) -> bool {
        let Some(encryption) = &mut self.encryption else { return false };
        encryption.needs.all_rooms |= encryption.has_news_in_closed_rooms;
        std::mem::take(&mut encryption.has_news_in_closed_rooms)
    }

    pub(crate) fn sync_needs(&self) -> Option<&SyncNeeds> {
        Some(&self.encryption.as_ref()?.needs)
            .filter(|needs| self.is_connected && **needs != SyncNeeds::default())
    }

    pub(crate) fn take_sync_needs(&mut self) -> SyncNeeds {
        self.encryption.as_mut().map(|encryption| std::mem::take(&mut encryption.needs)).unwrap_or_default()
    }

    /// Whether a frame causes no event, because its text would bypass decryption.
    pub(super) fn is_hidden(&self, frame: &ServerFrame) -> bool {
        match frame {
            // In an encrypted room, only the server could have written an unfinished message.
            ServerFrame::Streamed(message) => self.is_encrypted(message.room),
            ServerFrame::StreamedText(added) => self.is_encrypted(added.room),
            ServerFrame::StreamedEnd(end) => self.is_encrypted(end.room),
            ServerFrame::Latest(_) => self.encryption.is_some(),
            _ => false,
        }
    }

    /// Holds back the event for a frame if it has to be decrypted, or has to follow one that does. Returns whether it is held.
    pub(super) fn hold_frame(&mut self, frame: &ServerFrame) -> bool {
        let Some(encryption) = self.encryption.as_mut().filter(|_| self.events.has_readers()) else {
            return false;
        };
        let Some((room, entries)) = room_frame(frame) else { return false };
        let is_held = self.rooms.get(&room).is_some_and(|room| room.sealing.is_encrypted())
            || entries.iter().filter_map(|entry| entry.body.as_ref()).any(is_sealed)
            || encryption.held.iter().any(|(held, _)| *held == room);
        if is_held && (encryption.missed > 0 || encryption.held.len() >= HELD_FRAMES) {
            encryption.missed += 1;
        } else if is_held {
            encryption.held.push_back((room, frame.clone()));
        }
        is_held
    }

    /// The oldest held frame. It stays until [`Self::release_frame`], so that no later one overtakes it.
    pub(crate) fn held_frame(&self) -> Option<(RoomId, ServerFrame)> {
        self.encryption.as_ref()?.held.front().cloned()
    }

    pub(crate) fn release_frame(&mut self, decrypted: ServerFrame) {
        let Some(encryption) = &mut self.encryption else { return };
        encryption.held.pop_front();
        self.events.send(|| Event::Received(Arc::new(decrypted)));
        if encryption.held.is_empty() && encryption.missed > 0 {
            let missed = std::mem::take(&mut encryption.missed);
            self.events.send(|| Event::Missed(missed));
        }
    }
}
