//! What this node knows of a room's summary, and the one rule by which updates and lookups add to it.
//!
//! A newer head wins, and deletions only accumulate, so the order in which they come does not matter. Each update names the head
//! before it. If the updates don't lead up to the newest known head, one is late or lost.

use std::collections::HashSet;

use protocol::{Seq, UserId, entry::Durability};
use store::rules::read_marks::unread::{DELETION_DEPTH, DeletedMessages};
use tokio::time::Instant;

use super::{latest::Fetch, news::Announced};
use crate::{peers::PeerId, room_counts::RoomCounts};

/// Former owners of a room that are remembered.
const MAX_OWNERS: usize = 4;
/// Separate runs of updates that wait for an earlier one. With more, the room is looked up.
const MAX_AHEAD: usize = 8;

/// A room with members on this node.
pub(super) struct WatchedRoom {
    pub(super) members: HashSet<UserId>,
    /// When this node began to watch it, and the number of that event.
    pub(super) since: (Instant, u64),
    pub(super) durability: Option<Durability>,
    /// Whether a lookup has found it. Until then its members have no counts.
    pub(super) is_known: bool,
    pub(super) head: RoomCounts,
    /// The deleted messages after the marks of `members`, and maybe earlier ones.
    pub(super) deleted: DeletedMessages,
    /// No update is missing up to this entry.
    pub(super) received: Seq,
    /// Updates that have come before their predecessors: the head before each run, and its own.
    ahead: Vec<(Seq, Seq)>,
    /// While its owner does not answer: how often it is asked again for the newest mentions, which the store may lack.
    pub(super) retries_left: Option<u8>,
    /// The other nodes that have owned it, the newest last.
    pub(super) owners: Vec<PeerId>,
    pub(super) announced: Announced,
    pub(super) fetch: Option<Box<Fetch>>,
}

impl WatchedRoom {
    /// `announced`: its entries up to this one need not be sent.
    pub(super) fn new(event: u64, announced: Seq) -> Self {
        Self {
            members: HashSet::new(),
            since: (Instant::now(), event),
            durability: None,
            is_known: false,
            head: RoomCounts::default(),
            deleted: DeletedMessages::default(),
            received: 0,
            ahead: Vec::new(),
            retries_left: None,
            owners: Vec::new(),
            announced: Announced::upto(announced),
            fetch: None,
        }
    }

    /// Whether the room counts its entries anew when it restarts. All of them count as messages.
    pub(super) fn is_ephemeral(&self) -> bool {
        self.durability == Some(Durability::Ephemeral)
    }

    /// The head that sessions are told. It stays while entries are fetched: a head beyond them would make clients read the store.
    pub(super) fn shown_head(&self) -> RoomCounts {
        self.fetch.as_ref().map_or(self.head, |fetch| fetch.head)
    }

    /// Returns whether a deletion is new.
    pub(super) fn merge(&mut self, head: RoomCounts, deleted: &DeletedMessages) -> bool {
        self.head.advance(head);
        let has_deletions = self.deleted.merge(deleted).is_some();
        if has_deletions {
            self.deleted.discard_upto(self.head.seq.saturating_sub(DELETION_DEPTH));
        }
        has_deletions
    }

    /// Notes that this node has all deletions and mentions of the entries after `after`, up to `upto`.
    pub(super) fn receive(&mut self, after: Seq, upto: Seq) {
        if after <= self.received {
            self.received = self.received.max(upto);
        } else if let Some(run) = self.ahead.iter_mut().find(|run| (run.0..=run.1).contains(&after)) {
            run.1 = run.1.max(upto);
        } else if self.ahead.len() < MAX_AHEAD {
            self.ahead.push((after, upto));
        }
        if let Some(next) = self.ahead.iter().position(|(after, _)| *after <= self.received) {
            let (after, upto) = self.ahead.swap_remove(next);
            self.receive(after, upto);
        }
    }

    pub(super) fn lacks_updates(&self) -> bool {
        self.is_known
            && !self.is_ephemeral()
            && (self.received < self.head.seq || self.retries_left.is_some())
    }

    pub(super) fn add_owner(&mut self, owner: Option<PeerId>) {
        if let Some(owner) = owner.filter(|owner| self.owners.last() != Some(owner)) {
            self.owners.retain(|other| *other != owner);
            self.owners.drain(..(self.owners.len() + 1).saturating_sub(MAX_OWNERS));
            self.owners.push(owner);
        }
    }
}
