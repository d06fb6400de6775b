//! Tells sessions that an invitation has begun, changed or ended, so that their clients request its room. A node that fails may have
//! stored that without announcing it. So in a cluster, each load compares a user's invitations with those that the sessions know.

use std::collections::{BTreeMap, HashMap, HashSet};

use protocol::{RoomId, Seq, UserId, server::Head};

use super::{Output, UnreadSession, UnreadState, heads_frame};
use crate::session::FrameClass;

/// Only of connected users who have any.
pub(super) type Invitations = HashMap<UserId, BTreeMap<RoomId, Invitation>>;

pub(super) struct Invitation {
    /// The entry that has invited the user.
    seq: Seq,
    /// The user was removed, and sessions don't know that yet. The owner announces the invitation once more, unless it fails first.
    is_ending: bool,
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
            let known = self.invitations.entry(user).or_default();
            if known.insert(room, Invitation { seq: head, is_ending: false }).is_some_and(|it| it.is_ending) {
                known.remove(&room);
            }
        }
    }

    /// The user has left a room, or was removed from it.
    pub(super) fn end_invitation(&mut self, user: UserId, room: RoomId) {
        if let Some(invitation) = self.invitations.get_mut(&user).and_then(|known| known.get_mut(&room)) {
            invitation.is_ending = true;
        }
    }

    /// The user has joined, so sessions hear of the room as of any other.
    pub(super) fn forget_invitation(&mut self, user: UserId, room: RoomId) {
        if let Some(known) = self.invitations.get_mut(&user) {
            known.remove(&room);
        }
    }

    /// Takes all invitations of a user, after their memberships. What was announced of the `changed` rooms is newer. Sessions that
    /// wait for this load are not told: clients request their rooms when they connect.
    pub(super) fn invitations_found(
        &mut self,
        user: UserId,
        found: Vec<(RoomId, Seq)>,
        changed: &HashSet<RoomId>,
        out: &mut Vec<Output>,
    ) {
        let mut before = self.invitations.remove(&user).unwrap_or_default();
        let mut known = BTreeMap::from_iter(before.extract_if(.., |room, _| changed.contains(room)));
        let mut news = Vec::new();
        for (room, seq) in found.into_iter().filter(|(room, _)| !changed.contains(room)) {
            known.insert(room, Invitation { seq, is_ending: false });
            if before.remove(&room).is_none_or(|it| it.is_ending) {
                news.push((room, seq));
            }
        }
        news.extend(before.into_iter().map(|(room, ended)| (room, ended.seq)));
        for (room, head) in news.into_iter().filter(|(room, _)| self.membership(user, *room).is_none()) {
            out.extend(self.told_sessions(user).map(|to| push(to, room, head)));
        }
        if !known.is_empty() {
            self.invitations.insert(user, known);
        }
    }
}

fn push(to: &UnreadSession, room: RoomId, head: Seq) -> Output {
    let frame = heads_frame(vec![Head { room, head, unread: 0, mentions: 0, read_seq: None }]);
    Output::Push(to.session.clone(), frame, FrameClass::Answer)
}
