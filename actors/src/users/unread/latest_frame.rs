//! The `latest` frames of a room, which all sessions with the same rights share.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use protocol::{Encoding, Entry, Kind, RoomId, Seq, ServerFrame, UserId, server::Latest};
use store::rules::reading::readable::{oldest_revealed, restricted};

use super::preview::preview_of;
use crate::session::{FrameEncoder, Outbox};

/// A frame that is encoded once for each encoding.
#[derive(Debug)]
pub(super) struct LatestFrame {
    pub(super) frame: ServerFrame,
    json: OnceLock<Bytes>,
    message_pack: OnceLock<Bytes>,
}

impl LatestFrame {
    pub(super) fn encoded(&self, encoder: &dyn FrameEncoder, encoding: Encoding) -> Bytes {
        let bytes = match encoding {
            Encoding::Json => &self.json,
            Encoding::MessagePack => &self.message_pack,
        };
        bytes.get_or_init(|| encoder.encode(&self.frame, encoding)).clone()
    }
}

/// What a session wants with the heads of rooms that it does not have open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    HeadsOnly,
    Entries,
    /// Short previews of large rooms, and the entries of the others.
    Previews,
}

impl Detail {
    pub(super) fn wanted_by(outbox: &dyn Outbox) -> Self {
        match (outbox.wants_latest(), outbox.wants_previews()) {
            (false, _) => Self::HeadsOnly,
            (true, false) => Self::Entries,
            (true, true) => Self::Previews,
        }
    }
}

/// The new entries of a room, and who may read them.
#[derive(Default)]
pub(super) struct NewEntries {
    /// Consecutive.
    pub(super) entries: Vec<Entry>,
    /// The first entry that each user may read. Other users get none.
    pub(super) firsts: HashMap<UserId, Seq>,
    pub(super) has_previews: bool,
}

/// Makes the frames for the readers of such entries.
pub(super) struct LatestFrames<'a> {
    room: RoomId,
    new: &'a NewEntries,
    /// Who may read from here on gets the entries as they are.
    oldest_shown: Seq,
    /// By the arguments of [`Self::for_reader`], with the user's first entry in place of the user.
    frames: BTreeMap<(Seq, Seq, bool), Option<Arc<LatestFrame>>>,
}

impl<'a> LatestFrames<'a> {
    pub(super) fn new(room: RoomId, new: &'a NewEntries) -> Self {
        let oldest_shown = new.entries.iter().map(|entry| oldest_revealed(entry).unwrap_or(entry.seq)).min();
        Self { room, new, oldest_shown: oldest_shown.unwrap_or(0), frames: BTreeMap::new() }
    }

    /// The frame for a session that has the entries up to `after`; `None` if it would be empty. `blocked` is in order.
    pub(super) fn for_reader(
        &mut self,
        user: UserId,
        blocked: &[UserId],
        after: Seq,
        detail: Detail,
    ) -> Option<Arc<LatestFrame>> {
        let first = *self.new.firsts.get(&user).filter(|_| detail != Detail::HeadsOnly)?;
        let is_preview = detail == Detail::Previews && self.new.has_previews;
        let is_hidden = |entry: &Entry| {
            blocked.binary_search(&entry.from).is_ok()
                && entry.kind.is_sendable()
                && entry.kind != Kind::Deletion
        };
        let frame = || {
            let readable = self
                .new
                .entries
                .iter()
                .filter(|entry| entry.seq >= first && entry.seq > after && !is_hidden(entry));
            let entries: Vec<Entry> = readable.map(|entry| restricted(entry.clone(), first)).collect();
            let entries = if is_preview { preview_of(entries) } else { entries };
            let latest =
                Some(Latest { room: self.room, entries }).filter(|latest| !latest.entries.is_empty())?;
            Some(Arc::new(LatestFrame {
                frame: ServerFrame::Latest(latest),
                json: OnceLock::new(),
                message_pack: OnceLock::new(),
            }))
        };
        if !blocked.is_empty() && self.new.entries.iter().any(is_hidden) {
            return frame();
        }
        self.frames.entry((first.max(self.oldest_shown), after, is_preview)).or_insert_with(frame).clone()
    }
}
