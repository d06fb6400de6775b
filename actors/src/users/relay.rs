//! Sends what concerns one user to the nodes that have their sessions. Only the user's home knows these, so it passes the messages on.

use std::collections::BTreeMap;

use protocol::UserId;
use store::traits::marks::ReadMark;

use super::Users;
use crate::{
    peers::PeerId,
    remote::{
        Location,
        wire::{PeerMessage, RawId},
    },
};

impl Users {
    /// A user's home, if it can be relied on to know all their sessions. A new home may not know them yet, and while nodes disagree
    /// about the members, sessions may be registered at another one.
    fn settled_home(&self, user: UserId) -> Location {
        let Some(peers) = self.remote.peers() else { return Location::Local };
        let has_moved =
            peers.last_home(user.as_u128()).is_some_and(|last| Some(last) != peers.home(user.as_u128()));
        if has_moved || self.remote.losses.is_membership_in_doubt() {
            Location::Unknown
        } else {
            self.remote.home_location(user)
        }
    }

    /// Announces a message to the other nodes of a user. If their home fails, it may arrive twice.
    pub(super) fn send_to_nodes_of(&self, user: UserId, message: &PeerMessage<'_>) {
        match self.settled_home(user) {
            _ if self.remote.peers().is_none() => {}
            Location::Local => self.map.relay(user, message.encode().into(), None),
            Location::Remote(home) => {
                let message = message.encode();
                let for_user = PeerMessage::ForUser { user: RawId(user), message: &message };
                self.remote.announce_to(home, &for_user.encode().into());
                self.remote.note_relayed(home, message.into());
            }
            Location::Unknown => self.remote.announce(message),
        }
    }

    /// Sends up to a thousand stored read marks to their users' sessions, with one message for each home.
    pub(crate) fn show_read_marks(&self, marks: &[ReadMark]) {
        self.unread.mark_read(marks.to_vec());
        self.queue_receipts(marks);
        if self.remote.peers().is_none() {
            return;
        }
        let mut by_home: BTreeMap<Option<PeerId>, Vec<_>> = BTreeMap::new();
        for mark in marks {
            let wire = (RawId(mark.user), RawId(mark.room), mark.seq);
            match self.settled_home(mark.user) {
                Location::Local => self.relay_read(mark, None),
                Location::Remote(home) => by_home.entry(Some(home)).or_default().push(wire),
                Location::Unknown => by_home.entry(None).or_default().push(wire),
            }
        }
        for (home, marks) in by_home {
            match home {
                Some(home) => {
                    _ = self.remote.announce_to(home, &PeerMessage::Reads { marks }.encode().into())
                }
                None => self.remote.announce(&PeerMessage::Reads { marks }),
            }
        }
    }

    /// Takes read marks from another node. Unless they come from the users' home, this node may be the home.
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
