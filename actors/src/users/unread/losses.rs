//! Finds out whether this node may have missed an *announcement*: a head, membership, read mark, sign-out or report to a journal,
//! which a node sends once.
//!
//! A link that stays up loses none, so a change of placement alone needs no repair. When a link begins or ends, a loss is assumed
//! unless the other node rules it out:
//!
//! | event | nothing is lost if the other node |
//! |---|---|
//! | a link comes up | has announced nothing since it started |
//! | a node is gone, or placement changes while its link is down | has said that it has announced everything, and stops |

use std::{
    collections::{HashMap, HashSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

use crate::{
    peers::{PeerId, Priority},
    remote::{
        RemoteNodes,
        wire::{Announcements, PeerMessage},
    },
};

/// How long a node has to say that it has announced nothing before its link came up.
const GREETING_TIMEOUT: Duration = Duration::from_secs(2);
/// A link that is down for so long leads to a node that is alive: gossip would have removed a dead one.
const PARTITION: Duration = Duration::from_secs(10);
/// Nodes that are remembered after they have stopped, because the cluster may report one as gone twice. The oldest one goes first.
const MAX_ENDED: usize = 256;

/// What this node knows of its links. Events return whether announcements may be lost.
pub(super) struct Losses {
    remote: Arc<RemoteNodes>,
    links: Mutex<Links>,
}

#[derive(Default)]
struct Links {
    /// Nodes that were told on their present link whether they lack announcements of this one.
    greeted: HashSet<PeerId>,
    /// Nodes that have not yet told this one, and when their link came up.
    awaited: HashMap<PeerId, Instant>,
    /// Members whose link is down, and since when.
    down: HashMap<PeerId, Instant>,
    /// Nodes that have announced everything, and stop.
    ended: VecDeque<PeerId>,
}

impl Links {
    /// Since when the links are down to nodes that have not said that they stop.
    fn failures(&self) -> impl Iterator<Item = Instant> {
        self.down.iter().filter(|(peer, _)| !self.ended.contains(peer)).map(|(_, since)| *since)
    }
}

impl Losses {
    pub(super) fn new(remote: Arc<RemoteNodes>) -> Self {
        Self { remote, links: Mutex::default() }
    }

    fn links(&self) -> MutexGuard<'_, Links> {
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn link_up(&self, peer: PeerId) {
        let mut links = self.links();
        links.down.remove(&peer);
        links.greeted.remove(&peer);
        links.awaited.entry(peer).or_insert_with(Instant::now);
        self.greet(&mut links);
    }

    pub(super) fn link_lost(&self, peer: PeerId) {
        if self.remote.others().contains(&peer) {
            self.links().down.entry(peer).or_insert_with(Instant::now);
        }
    }

    pub(super) fn peer_gone(&self, peer: PeerId) -> bool {
        let mut links = self.links();
        links.down.remove(&peer);
        links.greeted.remove(&peer);
        !links.ended.contains(&peer)
    }

    pub(super) fn placement_changed(&self) -> bool {
        let mut links = self.links();
        self.greet(&mut links);
        links.failures().next().is_some()
    }

    /// Takes what another node says of its announcements.
    pub(super) fn told(&self, peer: PeerId, announcements: Announcements) -> bool {
        let mut links = self.links();
        match announcements {
            Announcements::NoneYet | Announcements::Incomplete => _ = links.awaited.remove(&peer),
            Announcements::Ended => {
                links.ended.truncate(MAX_ENDED - 1);
                links.ended.push_front(peer);
            }
        }
        announcements == Announcements::Incomplete
    }

    /// To be called each second.
    pub(super) fn tick(&self, now: Instant) -> bool {
        let mut links = self.links();
        self.greet(&mut links);
        links.awaited.extract_if(|_, since| now >= *since + GREETING_TIMEOUT).count() > 0
    }

    /// Whether a node that this one does not hear may be taking its rooms.
    pub(super) fn is_partitioned(&self, now: Instant) -> bool {
        self.links().failures().any(|since| now >= since + PARTITION)
    }

    /// Tells all other nodes.
    pub(super) fn tell(&self, announcements: Announcements) {
        self.remote.broadcast(Priority::Required, &PeerMessage::Announcements(announcements));
    }

    /// Tells each node that announcements reach again whether it has missed some.
    fn greet(&self, links: &mut Links) {
        let others: HashSet<PeerId> = self.remote.others().iter().copied().collect();
        links.greeted.retain(|peer| others.contains(peer));
        for peer in others {
            if links.greeted.contains(&peer) || links.down.contains_key(&peer) {
                continue;
            }
            let so_far =
                if self.remote.has_announced() { Announcements::Incomplete } else { Announcements::NoneYet };
            if self.remote.send(peer, &PeerMessage::Announcements(so_far)).is_ok() {
                links.greeted.insert(peer);
            }
        }
    }
}
