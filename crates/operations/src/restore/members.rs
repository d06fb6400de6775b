//! Gives a room the members and settings that it has in the replaced database. Each change is a command, and so a new entry of the log.

use actors::rooms::{AdminCommand, PermissionChange, RoomCommand, is_group};
use protocol::{
    Millis, Seq, UserId,
    entry::{HistoryAccess, Role, Visibility},
    moderation::RoomPermissions,
};
use store::{
    rules::{
        programs::{backends::is_system_user, bots::is_bot},
        reading::reader::RoomMembers,
    },
    traits::{
        accounts::AccountKind,
        members::{MemberRecord, MemberState},
    },
};

use super::{
    Comparison,
    logs::{NEWCOMER, SharedHead, member_in, roster},
};
use crate::{
    error::{Error, may_succeed_later},
    principal::OPERATOR,
};

/// What a command does, with the name under which it is counted.
#[derive(Clone, Copy)]
enum Change {
    /// If the room refuses it, the operator has to act.
    Restricts(&'static str),
    /// If the room refuses it, that is only a difference.
    Grants(&'static str),
}

pub(super) struct RoomChanges<'a, 'b> {
    comparison: &'a mut Comparison<'b>,
    /// The restored room.
    roster: RoomMembers,
    /// Whether a command has changed the room since `roster` was read.
    is_outdated: bool,
    later: RoomMembers,
    shared: SharedHead,
    /// What each membership should become. Bots come last, because they need their owners.
    wanted: Vec<MemberRecord>,
}

impl<'a, 'b> RoomChanges<'a, 'b> {
    pub(super) async fn new(
        comparison: &'a mut Comparison<'b>,
        roster: RoomMembers,
        later: RoomMembers,
        shared: SharedHead,
    ) -> Result<Self, Error> {
        let is_excepted = |member: &MemberRecord| comparison.except.contains(&member.user.as_u128());
        let mut wanted = Vec::from_iter(roster.members.iter().copied().filter(is_excepted));
        for member in later.members.iter().filter(|member| !is_excepted(member)) {
            if member_in(&roster, member.user).is_known()
                || comparison.account_afterwards(member.user).await?.is_some_and(|one| !one.is_erased())
            {
                wanted.push(*member);
            }
        }
        wanted.sort_by_key(|member| is_bot(member.user));
        Ok(Self { comparison, roster, is_outdated: false, later, shared, wanted })
    }

    pub(super) async fn repeat(mut self) -> Result<(), Error> {
        if self.roster.room.visibility == Visibility::Direct || is_group(self.roster.room.room) {
            return self.repeat_in_conversation().await;
        }
        self.revoke_invites().await?;
        // Members who joined before a room was opened read more of its history than those who joined afterwards.
        for may_open in [false, true] {
            self.change_settings(may_open).await?;
            self.lift_bans_and_mutes().await?;
            self.admit().await?;
            self.mute().await?;
            self.raise_roles().await?;
        }
        let last_owner = self.lower_roles().await?;
        self.mute().await?;
        self.remove(last_owner).await?;
        self.invite().await?;
        self.set_archived(self.later.room.archived).await
    }

    async fn repeat_in_conversation(&mut self) -> Result<(), Error> {
        let is_direct = self.roster.room.visibility == Visibility::Direct;
        if !is_direct {
            self.admit().await?;
            self.invite().await?;
        }
        for (member, later) in self.pairs() {
            if is_direct && later.has_accepted() && !member.has_accepted() {
                let accept = RoomCommand::Join { invite: None };
                self.command(Change::Grants("added_members"), member.user, accept).await?;
            }
            let other =
                self.roster.members.iter().map(|other| other.user).find(|other| *other != member.user);
            match (other, member.blocked, later.blocked) {
                (Some(other), false, true) => {
                    self.command(Change::Restricts("blocks"), other, RoomCommand::Block).await?
                }
                (Some(other), true, false) => {
                    self.command(Change::Grants("blocks"), other, RoomCommand::Unblock).await?
                }
                _ => {}
            }
            if loses_access(&member, &later) {
                self.command(Change::Restricts("removed_members"), member.user, RoomCommand::Leave).await?;
            }
        }
        Ok(())
    }

    async fn revoke_invites(&mut self) -> Result<(), Error> {
        // A removal makes older links invalid for that user, but a room can't remove somebody who is not in it.
        let came_and_was_removed = |(member, later): &(MemberRecord, MemberRecord)| {
            matches!(member.state, MemberState::Left | MemberState::Kicked)
                && later.state == MemberState::Kicked
                && member != later
        };
        let all =
            self.later.room.visibility != Visibility::Public && self.pairs().iter().any(came_and_was_removed);
        self.comparison.revoke_invites(self.roster.room.room, all).await
    }

    async fn change_settings(&mut self, may_open: bool) -> Result<(), Error> {
        let (record, later) = (&self.roster.room, &self.later.room);
        let visibility = Some(later.visibility)
            .filter(|new| *new != record.visibility && (may_open || *new != Visibility::Public));
        let history = Some(later.history)
            .filter(|new| *new != record.history && (may_open || *new != HistoryAccess::All));
        let slow_mode_s = Some(later.slow_mode_s).filter(|new| *new != record.slow_mode_s);
        let mut changes = Vec::new();
        if visibility.is_some() || history.is_some() || slow_mode_s.is_some() {
            let change =
                if may_open { Change::Grants("opened_rooms") } else { Change::Restricts("restricted_rooms") };
            let update = RoomCommand::Update { name: None, topic: None, visibility, history, slow_mode_s };
            changes.push((change, update));
        }
        if later.permissions != record.permissions {
            let RoomPermissions { post, pin, invite, mention_all, .. } = later.permissions;
            let permissions = PermissionChange {
                post: Some(post),
                pin: Some(pin),
                invite: Some(invite),
                mention_all: Some(mention_all),
            };
            changes.push((Change::Restricts("room_permissions"), RoomCommand::SetPermissions(permissions)));
        }
        // A room without administrators may get one in the first pass.
        let Some(by) = self.moderator() else { return Ok(()) };
        for (change, command) in changes {
            self.set_archived(false).await?;
            self.command(change, by, command).await?;
        }
        self.refresh().await
    }

    async fn set_archived(&mut self, archived: bool) -> Result<(), Error> {
        if self.roster.room.archived != archived {
            let change = if archived {
                Change::Restricts("archived_rooms")
            } else {
                Change::Grants("unarchived_rooms")
            };
            self.administer(change, AdminCommand::SetArchived(archived)).await?;
        }
        self.refresh().await
    }

    async fn lift_bans_and_mutes(&mut self) -> Result<(), Error> {
        let (by, now) = (self.moderator().unwrap_or(OPERATOR), self.comparison.restored.clock.now());
        for (member, later) in self.pairs() {
            if member.state == MemberState::Banned && later.state != MemberState::Banned {
                self.command(Change::Grants("lifted_bans"), by, RoomCommand::Unban(member.user)).await?;
            }
            if mute_of(&member, now).is_some() && mute_of(&later, now).is_none() {
                self.command(Change::Grants("lifted_mutes"), by, RoomCommand::Unmute(member.user)).await?;
            }
        }
        self.refresh().await
    }

    async fn admit(&mut self) -> Result<(), Error> {
        let (by, added) = (self.moderator().unwrap_or(OPERATOR), Change::Grants("added_members"));
        for (member, later) in self.pairs() {
            let (user, has_unread) = (member.user, later.joined_seq == MemberRecord::FROM_START);
            let joined = if has_unread { MemberRecord::FROM_START } else { NEWCOMER };
            if member.is_joined() || !later.is_joined() || !self.may_enter(joined, later.joined_seq) {
                continue;
            }
            // Only these commands check the owner of a bot, and only they work in a group conversation.
            if is_bot(user) || is_group(self.roster.room.room) {
                self.command(Change::Grants("invited_members"), by, RoomCommand::Invite(user)).await?;
                self.command(added, user, RoomCommand::Join { invite: None }).await?;
            } else {
                let add = if has_unread { AdminCommand::Assign(user) } else { AdminCommand::Add(user) };
                self.administer(added, add).await?;
            }
        }
        self.refresh().await
    }

    async fn invite(&mut self) -> Result<(), Error> {
        let by = self.moderator().unwrap_or(OPERATOR);
        for (member, later) in self.pairs() {
            if later.state == MemberState::Invited
                && !has_access(&member)
                && self.may_enter(NEWCOMER, NEWCOMER)
            {
                self.command(Change::Grants("invited_members"), by, RoomCommand::Invite(member.user)).await?;
            }
        }
        self.refresh().await
    }

    /// Whether a user who joins with this entry reads no more than in the replaced room. Only members hand out the keys of an encrypted room.
    fn may_enter(&self, joined: Seq, joined_later: Seq) -> bool {
        self.roster.room.encryption.is_none()
            && self.shared.first_readable(&self.roster, joined)
                >= self.shared.first_readable(&self.later, joined_later)
    }

    /// Leaves out the members whom the moderator does not outrank, at present.
    async fn mute(&mut self) -> Result<(), Error> {
        let Some(by) = self.moderator().map(|by| member_in(&self.roster, by)) else { return Ok(()) };
        let now = self.comparison.restored.clock.now();
        for (member, later) in self.pairs() {
            let until = mute_of(&later, now).filter(|until| Some(*until) != member.muted_until);
            if until.is_some() && member.is_joined() && (member.role < by.role || is_bot(member.user)) {
                let mute = RoomCommand::Mute {
                    user: member.user,
                    until: until.filter(|until| *until != Millis::MAX),
                };
                self.command(Change::Restricts("muted_members"), by.user, mute).await?;
            }
        }
        self.refresh().await
    }

    async fn raise_roles(&mut self) -> Result<(), Error> {
        for (member, MemberRecord { user, role, .. }) in self.pairs() {
            if member.is_joined() && role > member.role {
                self.administer(Change::Grants("raised_roles"), AdminCommand::SetRole { user, role }).await?;
            }
        }
        self.refresh().await
    }

    /// Returns the member who is an owner only because the room needs one.
    async fn lower_roles(&mut self) -> Result<Option<UserId>, Error> {
        let last_owner = self.substitute_owner().await?;
        if let Some(user) = last_owner.filter(|user| member_in(&self.roster, *user).role != Role::Owner) {
            let promotion = AdminCommand::SetRole { user, role: Role::Owner };
            self.administer(Change::Restricts("new_owners"), promotion).await?;
        }
        // The role of a user who is no member is the lowest.
        for (member, MemberRecord { user, role, .. }) in self.pairs() {
            if role < member.role && Some(user) != last_owner {
                self.administer(Change::Restricts("lowered_roles"), AdminCommand::SetRole { user, role })
                    .await?;
            }
        }
        self.refresh().await.map(|()| last_owner)
    }

    /// If all owners lose that role: the highest remaining member who is active and no guest, or else one of these owners.
    async fn substitute_owner(&self) -> Result<Option<UserId>, Error> {
        let mut people = self.pairs();
        people.retain(|(member, _)| member.is_joined() && !is_bot(member.user));
        let owners = || people.iter().filter(|(member, _)| member.role == Role::Owner);
        if owners().next().is_none() || owners().any(|(_, later)| later.role == Role::Owner) {
            return Ok(None);
        }
        people.sort_by_key(|(member, later)| (later.is_joined(), later.role, member.role));
        for (member, _) in people.iter().rev().filter(|(_, later)| later.is_joined()) {
            let account = self.comparison.account_afterwards(member.user).await?;
            if account.is_some_and(|account| account.may_act() && account.kind == AccountKind::Member) {
                return Ok(Some(member.user));
            }
        }
        Ok(people.iter().rfind(|(member, _)| member.role == Role::Owner).map(|(member, _)| member.user))
    }

    async fn remove(&mut self, last_owner: Option<UserId>) -> Result<(), Error> {
        let (by, removed) = (self.moderator().unwrap_or(OPERATOR), Change::Restricts("removed_members"));
        let mut pairs = self.pairs();
        // Bots first, because they would be removed with their owners. The last owner can leave only an empty room.
        pairs.sort_by_key(|(member, _)| (Some(member.user) == last_owner, !is_bot(member.user)));
        for (member, later) in pairs {
            let (user, is_removable) = (member.user, Some(member.user) != last_owner);
            if later.state == MemberState::Banned && member.state != MemberState::Banned && is_removable {
                self.command(removed, by, RoomCommand::Ban(user)).await?;
            } else if !loses_access(&member, &later) {
                continue;
            } else if later.state == MemberState::Kicked && is_removable {
                self.administer(removed, AdminCommand::Remove(user)).await?;
            } else {
                self.command(removed, user, RoomCommand::Leave).await?;
            }
        }
        self.refresh().await
    }

    /// The memberships that may need a change: each as it is, and as it should become.
    fn pairs(&self) -> Vec<(MemberRecord, MemberRecord)> {
        self.wanted.iter().map(|later| (member_in(&self.roster, later.user), *later)).collect()
    }

    /// The member in whose name the commands are given that administrators of the server don't have.
    fn moderator(&self) -> Option<UserId> {
        let may_moderate = |member: &&MemberRecord| {
            member.administers() || (member.is_joined() && is_system_user(member.user))
        };
        let rank = |member: &&MemberRecord| (member.role, member_in(&self.later, member.user).role);
        self.roster.members.iter().filter(may_moderate).max_by_key(rank).map(|member| member.user)
    }

    async fn refresh(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.is_outdated)
            && let Some(newer) = roster(&*self.comparison.restored.store, self.roster.room.room).await?
        {
            self.roster = newer;
        }
        Ok(())
    }

    async fn administer(&mut self, change: Change, command: AdminCommand) -> Result<(), Error> {
        self.command(change, OPERATOR, RoomCommand::Administer(command)).await
    }

    async fn command(&mut self, change: Change, by: UserId, command: RoomCommand) -> Result<(), Error> {
        let room = self.roster.room.room;
        match (Box::pin(self.comparison.restored.rooms.command(room, by, command.clone())).await, change) {
            (Ok(_), Change::Restricts(what) | Change::Grants(what)) => {
                self.is_outdated = true;
                self.comparison.count(what);
            }
            (Err(refusal), _) if may_succeed_later(&refusal) => return Err(refusal.into()),
            (Err(refusal), Change::Restricts(_)) => {
                let reason = format!("{command:?} by {by} in room {room}: {}", refusal.message);
                self.comparison.result.not_repeated.push(reason);
            }
            (Err(_), Change::Grants(_)) => {}
        }
        Ok(())
    }
}

fn has_access(member: &MemberRecord) -> bool {
    matches!(member.state, MemberState::Joined | MemberState::Invited)
}

/// That includes a member who has left, and was invited again.
fn loses_access(member: &MemberRecord, later: &MemberRecord) -> bool {
    has_access(member) && !later.is_joined() && later.state != member.state
}

/// The end of a mute that is not over.
pub(super) fn mute_of(member: &MemberRecord, now: Millis) -> Option<Millis> {
    member.muted_until.filter(|until| *until > now)
}
