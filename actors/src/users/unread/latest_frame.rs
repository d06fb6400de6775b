//! The `latest` frames of a room, which all sessions with the same rights share.

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use protocol::{Encoding, Entry, RoomId, Seq, server::Latest};
use store::readable::{oldest_revealed, restricted};

use crate::session::FrameEncoder;

/// A frame that is encoded once for each encoding.
#[derive(Debug)]
pub(super) struct LatestFrame {
    pub(super) latest: Latest,
    json: OnceLock<Bytes>,
    message_pack: OnceLock<Bytes>,
}

impl LatestFrame {
    pub(super) fn encoded(&self, encoder: &dyn FrameEncoder, encoding: Encoding) -> Bytes {
        let bytes = match encoding {
            Encoding::Json => &self.json,
            Encoding::MessagePack => &self.message_pack,
        };
        bytes.get_or_init(|| encoder.encode_latest(&self.latest, encoding)).clone()
    }
}

/// Makes the frames for the readers of some entries.
pub(super) struct LatestFrames {
    room: RoomId,
    entries: Vec<Entry>,
    /// Who may read from here on gets the entries as they are.
    oldest_shown: Seq,
    by_first: HashMap<Seq, Option<Arc<LatestFrame>>>,
}

impl LatestFrames {
    pub(super) fn new(room: RoomId, entries: Vec<Entry>) -> Self {
        let oldest_shown = entries.iter().map(|entry| oldest_revealed(entry).unwrap_or(entry.seq)).min();
        Self { room, entries, oldest_shown: oldest_shown.unwrap_or(0), by_first: HashMap::new() }
    }

    /// The frame for somebody who may read nothing before `first`; `None` if it would be empty.
    pub(super) fn for_reader(&mut self, first: Seq) -> Option<Arc<LatestFrame>> {
        let frame = || {
            let readable = self.entries.iter().filter(|entry| entry.seq >= first);
            let entries: Vec<Entry> = readable.map(|entry| restricted(entry.clone(), first)).collect();
            let latest =
                Some(Latest { room: self.room, entries }).filter(|latest| !latest.entries.is_empty())?;
            Some(Arc::new(LatestFrame { latest, json: OnceLock::new(), message_pack: OnceLock::new() }))
        };
        self.by_first.entry(first.max(self.oldest_shown)).or_insert_with(frame).clone()
    }
}
