//! Nodes that are silent, but still members. A *substitute* serves each of their durable rooms.
//!
//! Such a node may return, so its users and its ephemeral rooms stay: a move would cost registrations and lose messages. A room's id does
//! not show its durability. Requests therefore go to the substitute unless the room is known to be ephemeral, and the substitute finds
//! out before it claims the room.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use protocol::RoomId;
use tokio::time::Instant;

use super::{
    RemoteNodes,
    wire::{Announcements, PeerMessage},
};
use crate::peers::PeerId;

/// How long an ended silence is remembered: until the failure of a substitute would have been reported as a [loss](super::losses).
const REMEMBERED: Duration = Duration::from_secs(15);

/// What this node knows of silent nodes and their rooms.
#[derive(Default)]
pub(crate) struct Silence(Mutex<State>);

#[derive(Default)]
struct State {
    /// Each node with the end of its silence, if it has ended.
    nodes: BTreeMap<PeerId, Option<Instant>>,
    ephemeral_rooms: BTreeSet<RoomId>,
}

impl Silence {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, silent: &BTreeSet<PeerId>, now: Instant) {
        let nodes = &mut self.state().nodes;
        nodes.values_mut().for_each(|end| _ = end.get_or_insert(now));
        nodes.extend(silent.iter().map(|peer| (*peer, None)));
    }

    pub(crate) fn is_silent(&self, peer: PeerId) -> bool {
        self.state().nodes.get(&peer) == Some(&None)
    }

    pub(crate) fn note_ephemeral(&self, room: RoomId) {
        self.state().ephemeral_rooms.insert(room);
    }

    pub(super) fn is_ephemeral(&self, room: RoomId) -> bool {
        self.state().ephemeral_rooms.contains(&room)
    }

    /// Forgets old silences, and the rooms that are not in use.
    pub(crate) fn sweep(&self, now: Instant, is_used: impl Fn(RoomId) -> bool) {
        let mut state = self.state();
        state.nodes.retain(|_, end| end.is_none_or(|end| now < end + REMEMBERED));
        state.ephemeral_rooms.retain(|room| is_used(*room));
    }
}

impl RemoteNodes {
    /// A node has failed. The nodes that were silent lately can't know that it may have written to their rooms, so they are told.
    pub(crate) fn report_failed_substitute(&self, failed: PeerId) {
        let nodes: Vec<PeerId> = self.silence.state().nodes.keys().copied().collect();
        let message = PeerMessage::Announcements(Announcements::SubstituteFailed).encode().into();
        for peer in nodes.into_iter().filter(|peer| *peer != failed) {
            self.announce_to(peer, &message);
        }
    }
}
