//! Sends what concerns one user to the nodes that have their sessions. Only the user's home knows these, so it passes the messages on.

use std::collections::BTreeMap;

use protocol::UserId;
use store::traits::marks::ReadMark;

use super::Users;
use crate::{
    peers::{PeerId, Priority},
    remote::{
        Location,
        wire::{PeerMessage, RawId},
    },
};

impl Users {
    /// Sends a message to the other nodes of a user, with best effort.
    pub(super) fn send_to_nodes_of(&self, user: UserId, message: &PeerMessage<'_>) {
        let (Some(peers), key) = (self.remote.peers(), user.as_u128()) else { return };
        // A new home may not know all sessions yet.
        let is_settled = |home: &PeerId| peers.last_home(key).is_none_or(|last| last == *home);
        match peers.home(key).filter(is_settled) {
            Some(home) if home == peers.me() => self.map.relay(user, message.encode().into(), None),
            Some(home) => {
                self.remote.send_best_effort(
                    home,
                    &PeerMessage::ForUser { user: RawId(user), message: &message.encode() },
                );
            }
            None => self.remote.broadcast(Priority::BestEffort, message),
        }
    }

    /// Sends up to a thousand stored read marks to their users' sessions, with one message for each home.
    pub(crate) fn show_read_marks(&self, marks: &[ReadMark]) {
        self.unread.mark_read(marks.to_vec());
        self.queue_receipts(marks);
        if self.remote.peers().is_none() {
            return;
        }
        self.remote.note_announcement();
        let mut by_home: BTreeMap<PeerId, Vec<_>> = BTreeMap::new();
        for mark in marks {
            match self.remote.home_location(mark.user) {
                Location::Local => self.relay_read(mark, None),
                Location::Remote(home) => {
                    by_home.entry(home).or_default().push((RawId(mark.user), RawId(mark.room), mark.seq));
                }
                Location::Unknown => {}
            }
        }
        for (home, marks) in by_home {
            self.remote.send_best_effort(home, &PeerMessage::Reads { marks });
        }
    }

    /// Takes read marks from another node. Unless they come from the users' home, this is the home.
    pub(crate) fn read_elsewhere(&self, peer: PeerId, marks: Vec<ReadMark>, from_home: bool) {
        if !from_home {
            marks.iter().for_each(|mark| self.relay_read(mark, Some(peer)));
        }
        self.unread.mark_read(marks);
    }

    fn relay_read(&self, &ReadMark { user, room, seq }: &ReadMark, from: Option<PeerId>) {
        let read = PeerMessage::Read { user: RawId(user), room: RawId(room), seq, from_home: true };
        self.map.relay(user, read.encode().into(), from);
    }
}
