//! Takes the messages of blocked users, and those that are ticked off, out of the counts. Only the log knows which they are, so such a
//! member's room is searched for them up to its head before it is counted. Other members cost nothing here.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use protocol::{
    RoomId, ServerFrame, UserId,
    server::{Blocks, Changed},
};
use store::rules::read_marks::{
    exclusions::{Exclusions, UnreadPart},
    unread::DeletedMessages,
};

use super::{Membership, Output, UnreadSession, UnreadState};
use crate::{
    room_counts::RoomCounts,
    session::{FrameClass, Notice, OwnChange},
    users::unread::query::{ExclusionLookup, Scope},
};

/// What is known and asked of the excluded messages of members.
#[derive(Default)]
pub(super) struct ExclusionLookups {
    known: HashMap<(UserId, RoomId), FoundExclusions>,
    asked: HashSet<(UserId, RoomId)>,
    /// Those that have yet to begin.
    pub(super) requests: Vec<ExclusionLookup>,
    /// Members whose rooms have grown during their lookups.
    behind: HashSet<(UserId, RoomId)>,
}

struct FoundExclusions {
    head: RoomCounts,
    excluded: DeletedMessages,
    /// The round of news in which it was found. During that round, it is counted up to `head` even if the room has grown: a busy room
    /// would otherwise never be counted.
    round: u64,
}

impl ExclusionLookups {
    pub(super) fn forget(&mut self, user: UserId, room: RoomId) {
        self.known.remove(&(user, room));
    }
}

/// How a member's count has to be corrected.
pub(super) enum Correction<'a> {
    None,
    /// The count ends at this head, and leaves these messages out.
    Known(RoomCounts, &'a DeletedMessages),
    Unknown,
}

impl UnreadState {
    pub(super) fn exclusions(&self, user: UserId) -> Option<&Arc<Exclusions>> {
        self.users.get(&user)?.exclusions.as_ref()
    }

    pub(super) fn blocked_by(&self, user: UserId) -> &[UserId] {
        self.exclusions(user).map_or(&[], |exclusions| exclusions.blocked())
    }

    pub(super) fn correction(
        &self,
        user: UserId,
        Membership { room, mark }: Membership,
        head: RoomCounts,
    ) -> Correction<'_> {
        let Some(exclusions) = self.exclusions(user).filter(|it| it.apply_after(room, mark.seq)) else {
            return Correction::None;
        };
        let Some(found) = self.excluded.known.get(&(user, room)) else { return Correction::Unknown };
        let has_all =
            exclusions.blocked().is_empty() && exclusions.done_after(room, found.head.seq).is_empty();
        if has_all || found.head.seq >= head.seq {
            Correction::Known(head, &found.excluded)
        } else if found.round == self.round && found.head.seq > mark.seq {
            Correction::Known(found.head, &found.excluded)
        } else {
            Correction::Unknown
        }
    }

    /// Asks for a member's excluded messages, unless that is under way.
    pub(super) fn ask_for_excluded(&mut self, user: UserId, Membership { room, mark }: Membership) {
        let (Some(exclusions), Some(watched)) = (self.exclusions(user).cloned(), self.rooms.get(&room))
        else {
            return;
        };
        if self.excluded.asked.insert((user, room)) {
            let mentions =
                self.mentions.get(&(user, room)).into_iter().flat_map(|all| all.keys().copied()).collect();
            let has_room_mentions = watched.head.since(mark).1.is_none_or(|unread| unread.room_mentions > 0);
            let part =
                UnreadPart { room, mark: mark.seq, head: watched.head.seq, mentions, has_room_mentions };
            self.excluded.requests.push(ExclusionLookup { user, exclusions, part, head: watched.head });
        }
    }

    /// Takes the answers, and sends what has waited for them.
    pub(super) fn excluded_found(
        &mut self,
        answers: Vec<(ExclusionLookup, Option<DeletedMessages>)>,
        out: &mut Vec<Output>,
    ) {
        let mut users = BTreeSet::new();
        for (ExclusionLookup { user, exclusions, part: UnreadPart { room, .. }, head }, excluded) in answers {
            self.excluded.asked.remove(&(user, room));
            users.insert(user);
            let is_wanted =
                self.exclusions(user) == Some(&exclusions) && self.membership(user, room).is_some();
            if let Some(excluded) = excluded.filter(|_| is_wanted) {
                self.excluded
                    .known
                    .insert((user, room), FoundExclusions { head, excluded, round: self.round });
                if self.rooms.get(&room).is_some_and(|watched| watched.head.seq > head.seq) {
                    self.excluded.behind.insert((user, room));
                }
            }
        }
        for user in users {
            self.send_owed(user, out);
            self.send_awaited_totals(user, out);
        }
    }

    /// Has the counts sent again that ended before their rooms' heads. To be called at the beginning of a round.
    pub(super) fn catch_up_exclusions(&mut self) {
        for (user, room) in std::mem::take(&mut self.excluded.behind) {
            self.owe_head(user, room);
            self.totals.user_changed(user);
        }
    }

    /// A part of a user's own state has changed.
    pub(crate) fn own_state_changed(&mut self, user: UserId, change: OwnChange, out: &mut Vec<Output>) {
        if matches!(change, OwnChange::Settings | OwnChange::Later) || !self.users.contains_key(&user) {
            return;
        }
        self.repairs.add_user(user, Scope::Exclusions, true);
        // A view adds the items that are kept new to these counts.
        if let OwnChange::Inbox(room) = change {
            self.owe_head_to_views(user, room);
            self.send_owed(user, out);
        }
    }

    /// Takes what a load has found, and owes the counts that it changes.
    pub(super) fn exclusions_found(&mut self, user: UserId, new: Exclusions, out: &mut Vec<Output>) {
        let old = self.exclusions(user).cloned().unwrap_or_default();
        if *old == new {
            return;
        }
        let has_new_blocks = old.blocked() != new.blocked();
        if has_new_blocks {
            out.extend(self.told_sessions(user).map(|to| blocks_frame(to, new.blocked())));
        }
        for Membership { room, mark } in Vec::from_iter(self.memberships(user)) {
            if has_new_blocks || old.done_after(room, mark.seq) != new.done_after(room, mark.seq) {
                self.excluded.forget(user, room);
                if self.rooms.get(&room).is_some_and(|watched| watched.head.seq > mark.seq) {
                    self.owe_head(user, room);
                }
            }
        }
        self.totals.user_changed(user);
        let new = Some(new).filter(|new| *new != Exclusions::default()).map(Arc::new);
        self.users.entry(user).and_modify(|connected| connected.exclusions = new);
    }

    /// A node has failed, perhaps between storing a change of this user and announcing it.
    pub(super) fn tell_of_unknown_changes(&self, user: UserId, out: &mut Vec<Output>) {
        let changed = ServerFrame::Changed(Changed { profiles: Vec::new(), preferences: true, all: true });
        for to in self.told_sessions(user) {
            out.push(Output::Push(to.session.clone(), changed.clone(), FrameClass::Answer));
            out.extend(
                to.wants_view.then(|| Output::Notify(to.session.clone(), Notice::Changed(OwnChange::Any))),
            );
        }
    }
}

/// A view needs all blocked users, and cuts the frame itself.
pub(super) fn blocks_frame(to: &UnreadSession, blocked: &[UserId]) -> Output {
    let users =
        blocked.iter().take(if to.wants_view { usize::MAX } else { Blocks::MAX_USERS }).copied().collect();
    Output::Push(to.session.clone(), ServerFrame::Blocks(Blocks { users }), FrameClass::Answer)
}
