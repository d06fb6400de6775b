//! Tells sessions that an invitation has begun, changed or ended, so that their clients request its room. A node that fails may have
//! stored that without announcing it. So in a cluster, each load compares a user's invitations with those of the last one.

use std::collections::{BTreeMap, HashMap};

use protocol::{RoomId, Seq, UserId, server::Head};

use super::{Output, UnreadSession, UnreadState, heads_frame};
use crate::session::FrameClass;

/// Only of connected users who have any.
pub(super) type Invitations = HashMap<UserId, BTreeMap<RoomId, Invitation>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Invitation {
    /// The last load has found it, by this entry.
    Stored(Seq),
    /// Sessions were told of it since the last load, so what the next one finds is no news.
    Announced,
}

impl UnreadState {
    pub(super) fn invitation_announced(
        &mut self,
        user: UserId,
        room: RoomId,
        head: Seq,
        out: &mut Vec<Output>,
    ) {
        // An owner that was cut off may tell late of an invitation. Its head would reset the counts of a member.
        let Some(connected) = self.users.get(&user).filter(|connected| !connected.is_in(room)) else {
            return;
        };
        out.extend(connected.sessions.iter().map(|to| push(to, room, head)));
        if !self.is_alone {
            self.invitations.entry(user).or_default().insert(room, Invitation::Announced);
        }
    }

    /// Takes all invitations of a user, after their memberships. Clients request their rooms when they connect.
    pub(super) fn invitations_found(&mut self, user: UserId, found: &[(RoomId, Seq)], out: &mut Vec<Output>) {
        let known = self.invitations.remove(&user).unwrap_or_default();
        let stored = BTreeMap::from_iter(found.iter().map(|&(room, seq)| (room, Invitation::Stored(seq))));
        let is_new = |(room, seq): &(RoomId, Seq)| match known.get(room) {
            Some(Invitation::Stored(before)) => before != seq,
            Some(Invitation::Announced) => false,
            None => true,
        };
        let ended = known.iter().filter_map(|(room, invitation)| match invitation {
            Invitation::Stored(seq) if !stored.contains_key(room) => Some((*room, *seq)),
            _ => None,
        });
        for (room, head) in found.iter().copied().filter(is_new).chain(ended) {
            if self.membership(user, room).is_none() {
                out.extend(self.told_sessions(user).map(|to| push(to, room, head)));
            }
        }
        if !stored.is_empty() {
            self.invitations.insert(user, stored);
        }
    }
}

fn push(to: &UnreadSession, room: RoomId, head: Seq) -> Output {
    let frame = heads_frame(vec![Head { room, head, unread: 0, mentions: 0 }]);
    Output::Push(to.session.clone(), frame, FrameClass::Answer)
}
