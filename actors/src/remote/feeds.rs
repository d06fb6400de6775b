//! What servers tell each other about the feeds of backends. One server writes each journal: the owners of rooms report changes to it,
//! and it wakes the servers on which somebody waits for the feed.

use std::{
    collections::{BTreeMap, HashMap},
    time::Duration,
};

use dashmap::DashMap;
use protocol::RoomId;
use store::rules::programs::backends::BackendId;
use tokio::{sync::watch, time::Instant};

use super::{
    Location, RemoteNodes,
    servers::Servers,
    wire::{PeerMessage, RawId},
};
use crate::peers::PeerId;

/// Longer than a request waits for the feed.
const WATCHED_FOR: Duration = Duration::from_secs(60);

/// For each backend, a number that rises when its feed may have changed.
pub type FeedVersions = BTreeMap<BackendId, u64>;

#[derive(Default)]
pub(crate) struct FeedExchange {
    versions: watch::Sender<FeedVersions>,
    /// See [`Servers::cluster_changes`].
    losses: watch::Sender<u64>,
    /// The servers that wait for each journal, and until when.
    watchers: DashMap<BackendId, HashMap<PeerId, Instant>>,
}

impl FeedExchange {
    pub(crate) fn outdate(&self, backend: BackendId) {
        self.versions.send_modify(|versions| *versions.entry(backend).or_default() += 1);
    }

    /// Journals may have moved, or messages of other servers may be lost. Readers wake up, and watch again.
    pub(crate) fn cluster_changed(&self, may_be_lost: bool) {
        self.losses.send_modify(|losses| *losses += u64::from(may_be_lost));
        self.versions.send_modify(|versions| versions.values_mut().for_each(|version| *version += 1));
    }
}

impl RemoteNodes {
    /// `false` unless another server writes this backend's journal, and its link has taken the message.
    fn send_to_journal(&self, backend: BackendId, message: &PeerMessage<'_>) -> bool {
        let Location::Remote(home) = self.home_location(backend.system_user()) else { return false };
        self.announce_to(home, &message.encode().into())
    }

    /// See [`Servers::report_to_journal`].
    pub(crate) fn report_to_journal(&self, room: RoomId) -> bool {
        let report = PeerMessage::FeedRoomChanged { room: RawId(room) };
        BackendId::of_room(room).is_some_and(|backend| self.send_to_journal(backend, &report))
    }

    pub(crate) fn add_feed_watcher(&self, backend: BackendId, peer: PeerId) {
        let (mut watchers, now) = (self.feeds.watchers.entry(backend).or_default(), Instant::now());
        watchers.retain(|_, until| *until > now);
        if watchers.insert(peer, now + WATCHED_FOR).is_none() {
            // A page may have been added since that server has read the journal.
            let _ = self.send(peer, &PeerMessage::FeedChanged { backend: backend.0 });
        }
    }
}

impl Servers {
    /// Whether this server writes a backend's journal, as the home of the backend's system user. While placement changes, no server may do
    /// so, or two.
    pub fn writes_journal(&self, backend: BackendId) -> bool {
        matches!(self.0.home_location(backend.system_user()), Location::Local)
    }

    /// Tells the server that writes the journal that a room has changed. `false` if that is this server, or can't be reached.
    pub fn report_to_journal(&self, room: RoomId) -> bool {
        self.0.report_to_journal(room)
    }

    /// Signals that journals may have moved. The value counts the times when such reports may have been lost.
    pub fn cluster_changes(&self) -> watch::Receiver<u64> {
        self.0.feeds.losses.subscribe()
    }

    /// Follows the changes of the feeds that this server writes or [watches](Self::watch_feed).
    pub fn feed_versions(&self) -> watch::Receiver<FeedVersions> {
        self.0.feeds.versions.subscribe()
    }

    /// Has this server told of a journal's new pages for the next minute.
    pub fn watch_feed(&self, backend: BackendId) {
        self.0.feeds.versions.send_if_modified(|versions| {
            versions.entry(backend).or_default();
            false
        });
        self.0.send_to_journal(backend, &PeerMessage::WatchFeed { backend: backend.0 });
    }

    /// Wakes those who wait for a backend's feed. Only the journal's writer knows on which servers they are.
    pub fn feed_changed(&self, backend: BackendId) {
        self.0.feeds.outdate(backend);
        let changed = PeerMessage::FeedChanged { backend: backend.0 };
        if !self.writes_journal(backend) {
            return self.tell_others(&changed);
        }
        let Some(watchers) = self.0.feeds.watchers.get(&backend) else { return };
        for (peer, _) in watchers.iter().filter(|(_, until)| **until > Instant::now()) {
            let _ = self.0.send(*peer, &changed); // its readers wake up when the link is back
        }
    }
}
