//! The nodes that get a room's new entries with its heads, because they have asked for entries lately. That saves each of them a request
//! for each room and second.
//!
//! Only entries that change nobody's rights and hide nothing are passed on. Any other leaves a gap, after which the nodes ask again.

use std::{collections::HashMap, time::Duration};

use dashmap::DashMap;
use protocol::{Entry, Kind, RoomId};
use tokio::time::Instant;

use crate::{peers::PeerId, recent::size};

/// How long a node follows a room after its request.
pub(super) const FOLLOWED_FOR: Duration = Duration::from_secs(5 * 60);
/// The limits of a `latest` frame.
const MAX_ENTRIES: usize = 100;
const MAX_BYTES: usize = 64 * 1024;

/// By room.
#[derive(Default)]
pub(crate) struct Followers(DashMap<RoomId, FollowedRoom>);

#[derive(Default)]
struct FollowedRoom {
    until: HashMap<PeerId, Instant>,
    /// Consecutive entries that wait for the next heads.
    unsent: Vec<Entry>,
}

/// Whether one `latest` frame can have these entries.
pub(super) fn fit_into_frame(entries: &[Entry]) -> bool {
    entries.len() <= MAX_ENTRIES && entries.iter().map(size).sum::<usize>() <= MAX_BYTES
}

impl Followers {
    pub(crate) fn add(&self, room: RoomId, peer: PeerId) {
        self.0.entry(room).or_default().until.insert(peer, Instant::now() + FOLLOWED_FOR);
    }

    /// A durable room has committed these entries.
    pub(crate) fn committed(&self, room: RoomId, entries: &[Entry]) {
        let Some(mut followed) = self.0.get_mut(&room) else { return };
        let is_content =
            |entry: &Entry| entry.kind.is_message() || matches!(entry.kind, Kind::Edit | Kind::Reaction);
        followed.unsent.extend_from_slice(entries);
        if !entries.iter().all(is_content) || !fit_into_frame(&followed.unsent) {
            followed.unsent = Vec::new();
        }
    }

    /// Removes a room's unsent entries, and returns them with the nodes that get them.
    pub(crate) fn take(&self, room: RoomId) -> (Vec<Entry>, Vec<PeerId>) {
        let Some(mut followed) = self.0.get_mut(&room) else { return Default::default() };
        (std::mem::take(&mut followed.unsent), followed.until.keys().copied().collect())
    }

    pub(super) fn expire(&self, now: Instant) {
        self.0.retain(|_, followed| {
            followed.until.retain(|_, until| *until > now);
            !followed.until.is_empty()
        });
    }
}
