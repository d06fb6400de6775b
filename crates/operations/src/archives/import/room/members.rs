//! Plans a room's first entry and its members. What people have decided here stays: who has left, or was removed, is not added again.

use std::collections::HashMap;

use actors::imported::{ImportedContent, ImportedEntry};
use archive::format::MemberRole;
use protocol::{
    Millis, Seq, UserId, WriterId,
    entry::{Membership, MembershipChange, Role, Visibility},
};
use store::traits::members::{MemberRecord, MemberState};

use super::{Plan, RoomImport};
use crate::error::Error;

impl RoomImport<'_> {
    /// Adds the members who read from this time on. With 0, also creates the room.
    pub(super) async fn plan_members(&self, at: Millis) -> Result<Plan, Error> {
        let (target, roster, mut plan) = (&self.target, self.import.roster(self.id).await?, Plan::default());
        if roster.is_none() && at == 0 {
            let content = ImportedContent::Room(Box::new(target.new.clone()));
            plan.push(
                ImportedEntry {
                    key: self.key(&["created"]),
                    from: target.new.by,
                    at: target.created_at,
                    content,
                },
                None,
            );
        }
        let is_direct = roster.as_ref().map_or(target.new.visibility, |roster| roster.room.visibility)
            == Visibility::Direct;
        // Without a plan, nobody has confirmed that the archive's new members may read what the existing room has.
        let is_open = roster.as_ref().is_some_and(|roster| roster.room.visibility == Visibility::Public);
        let is_unconfirmed =
            target.is_chosen && !target.ids.iter().any(|id| self.import.choices.rooms.contains_key(id));
        let known: HashMap<_, _> =
            roster.into_iter().flat_map(|roster| roster.members).map(|one| (one.user, one)).collect();
        let is_new = !known.values().any(MemberRecord::is_joined);
        let caretaker = self.caretaker().filter(|_| is_new && !target.is_chosen);
        // A direct room never gets a third member.
        let is_full = is_direct && known.len() >= 2;
        for (&user, seat) in target.members.iter().filter(|(_, seat)| seat.reads_from == at && !is_full) {
            let member = known.get(&user).copied().unwrap_or(MemberRecord::non_member(user));
            let is_only_author =
                member.joined_seq == 0 && self.imported_memberships.contains(&member.changed_seq);
            let may_return = is_only_author || self.released_memberships.contains(&member.changed_seq);
            let role = match seat.role {
                _ if caretaker == Some(user) => Some(Role::Owner),
                MemberRole::Owner => Some(Role::Owner),
                MemberRole::Admin => Some(Role::Admin),
                MemberRole::Member | MemberRole::Banned => None,
            };
            let is_missing = !member.is_known() || member.state == MemberState::Left && may_return;
            if is_missing && is_unconfirmed && !(is_open && seat.is_active) {
                plan.notes.left_out(
                    "a new member of a room that was merged into an existing one: a plan can confirm them",
                    &target.label,
                );
            } else if is_missing {
                let change =
                    if seat.role == MemberRole::Banned { Membership::Banned } else { Membership::Joined };
                plan.push(self.membership(&member, change, role), None);
                if caretaker == Some(user) && seat.role != MemberRole::Owner {
                    plan.notes.note("a room has no active owner, so a member becomes one", &target.label);
                }
            }
        }
        // An erasure finds a user's messages through the rooms that the user was ever in.
        for &user in target.authors.iter().filter(|user| at == 0 && !is_direct && !known.contains_key(user)) {
            if target.members.get(&user).is_none_or(|seat| seat.reads_from > 0) {
                plan.push(self.membership(&MemberRecord::non_member(user), Membership::Left, None), None);
            }
        }
        Ok(plan)
    }

    /// Removes those whom an import has added, and whom the archive no longer lists, if that keeps its new messages from them.
    /// Only reports them if the archive may be an older one.
    pub(super) async fn plan_departures(&self, is_newer: bool) -> Result<Plan, Error> {
        let (mut plan, seats) = (Plan::default(), &self.target.members);
        let lists_members = seats.len() > usize::from(self.target.details.is_some());
        let Some(roster) = self.import.roster(self.id).await?.filter(|_| lists_members) else {
            return Ok(plan);
        };
        for member in roster.members.iter().filter(|one| one.is_joined()) {
            let change = match seats.get(&member.user).map(|seat| seat.role) {
                None => Membership::Left,
                Some(MemberRole::Banned) => Membership::Banned,
                Some(_) => continue,
            };
            // Without the entry, a member whom the archives know counts as imported.
            let is_forgotten = member.joined_seq < self.first_stored
                && (self.import.people.contains(member.user)
                    || self.import.operations.directory.is_imported(member.user).await?);
            if !is_forgotten && !self.imported_memberships.contains(&member.joined_seq) {
                continue;
            }
            let account = self.import.operations.directory.existing_user(member.user).await?;
            let reads_anyway = roster.room.visibility == Visibility::Public
                && !account.kind.is_restricted()
                && change == Membership::Left;
            // In an existing room, the member may be that of another source.
            let is_own = !self.target.is_chosen
                || self.stored(self.member_key(member.user, 0))? == Some(member.joined_seq);
            if (is_own || is_forgotten) && !reads_anyway && !account.is_erased() {
                let text = if !is_own {
                    "a member whom the export lacks or bans is not removed from a merged room, because retention has removed who added them"
                } else if is_newer {
                    plan.push(self.membership(member, change, None), None);
                    "a member is removed, as in the source"
                } else {
                    "a member whom the export lacks or bans is not removed, because it has no new messages and may be an older one"
                };
                plan.notes.note(text, format_args!("{} from {}", account.name, self.target.label));
            }
        }
        Ok(plan)
    }

    /// An active owner, or else the member who becomes one.
    fn caretaker(&self) -> Option<UserId> {
        let active = self.target.members.iter().filter(|(_, seat)| seat.is_active);
        active
            .max_by_key(|(_, seat)| {
                (seat.role == MemberRole::Owner, seat.role == MemberRole::Admin, seat.reads_from == 0)
            })
            .map(|(user, _)| *user)
    }

    fn member_key(&self, user: UserId, changed_seq: Seq) -> WriterId {
        self.key(&["member", &user.to_string(), &changed_seq.to_string()])
    }

    pub(super) fn membership(
        &self,
        &MemberRecord { user, changed_seq, .. }: &MemberRecord,
        change: Membership,
        role: Option<Role>,
    ) -> ImportedEntry {
        ImportedEntry {
            key: self.member_key(user, changed_seq),
            from: if change == Membership::Banned { self.target.new.by } else { user },
            at: 0,
            content: ImportedContent::Member {
                change: MembershipChange { user, change, role, until: None, invite: None },
                changed_seq,
            },
        }
    }
}
