//! The members of a room, with the counts that spare commands and messages a scan of all of them.

use std::collections::{BTreeMap, HashMap};

use protocol::{Seq, UserId, entry::Role};
use store::{
    rules::programs::bots::is_bot,
    traits::members::{MemberRecord, MemberState},
};

/// Everybody who appears in a room's log, including former members.
#[derive(Debug, Default)]
pub(super) struct Roster {
    members: HashMap<UserId, MemberRecord>,
    /// Joined members who are not bots, and the owners among them.
    people: usize,
    owners: usize,
    /// The invited users, each with the entry of their last change.
    invited: BTreeMap<UserId, Seq>,
}

fn is_person(member: &MemberRecord) -> bool {
    member.is_joined() && !is_bot(member.user)
}

fn is_owner(member: &MemberRecord) -> bool {
    is_person(member) && member.role == Role::Owner
}

impl Roster {
    pub(super) fn new(members: Vec<MemberRecord>) -> Self {
        let mut roster = Self { members: HashMap::with_capacity(members.len()), ..Self::default() };
        members.into_iter().for_each(|member| roster.put(member));
        roster
    }

    /// Adds or replaces a membership.
    pub(super) fn put(&mut self, member: MemberRecord) {
        if let Some(before) = self.members.insert(member.user, member) {
            self.people -= usize::from(is_person(&before));
            self.owners -= usize::from(is_owner(&before));
            self.invited.remove(&before.user);
        }
        self.people += usize::from(is_person(&member));
        self.owners += usize::from(is_owner(&member));
        if member.state == MemberState::Invited {
            self.invited.insert(member.user, member.changed_seq);
        }
    }

    pub(super) fn get(&self, user: UserId) -> Option<&MemberRecord> {
        self.members.get(&user)
    }

    pub(super) fn len(&self) -> usize {
        self.members.len()
    }

    /// The number of joined members who are not bots.
    pub(super) fn people(&self) -> usize {
        self.people
    }

    pub(super) fn has_other_people(&self, user: UserId) -> bool {
        self.people > usize::from(self.get(user).is_some_and(is_person))
    }

    /// A bot does not count as an owner.
    pub(super) fn has_other_owner(&self, user: UserId) -> bool {
        self.owners > usize::from(self.get(user).is_some_and(is_owner))
    }

    pub(super) fn invitations(&self) -> impl Iterator<Item = (UserId, Seq)> {
        self.invited.iter().map(|(user, seq)| (*user, *seq))
    }

    /// In a direct room: the other member.
    pub(super) fn peer_of(&self, user: UserId) -> Option<UserId> {
        self.members.keys().copied().find(|other| *other != user)
    }

    /// All memberships. Only for rooms of a limited size: conversations and encrypted rooms.
    pub(super) fn scan(&self) -> impl Iterator<Item = &MemberRecord> {
        self.members.values()
    }

    /// As [`Self::scan`], for the joined members who are not bots.
    pub(super) fn scan_people(&self) -> impl Iterator<Item = &MemberRecord> {
        self.scan().filter(|member| is_person(member))
    }
}

#[cfg(test)]
mod tests {
    use store::rules::programs::bots::bot_id;

    use super::*;
    use crate::test_support::{ANN, BOB};

    #[test]
    fn the_counts_agree_with_a_scan_after_any_three_changes() {
        let (users, mut changes) = ([ANN, BOB, bot_id(1)], Vec::new());
        for user in users {
            for state in [MemberState::Joined, MemberState::Invited, MemberState::Kicked] {
                let member = |role| MemberRecord { state, role, ..MemberRecord::non_member(user) };
                changes.extend([Role::Admin, Role::Owner].map(member));
            }
        }
        let count = changes.len();
        for case in 0..count.pow(3) {
            let roster = Roster::new((0..3).map(|step| changes[case / count.pow(step) % count]).collect());
            assert_eq!(roster.people(), roster.scan_people().count());
            for user in users {
                let others = || roster.scan_people().filter(|member| member.user != user);
                assert_eq!(roster.has_other_people(user), others().next().is_some());
                assert_eq!(roster.has_other_owner(user), others().any(|member| member.role == Role::Owner));
                let is_invited = roster.get(user).is_some_and(|member| member.state == MemberState::Invited);
                assert_eq!(roster.invitations().any(|(invited, _)| invited == user), is_invited);
            }
        }
    }
}
