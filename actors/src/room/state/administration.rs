//! What the administrators of the server do to a room. They need no role in it, so the members see each change in the log.

use protocol::{
    ErrorCode, Kind, Millis, Seq, UserId,
    entry::{Durability, Membership, MembershipChange, Role, RoomChange},
    moderation::BY_ADMINISTRATOR,
    unread::UNREAD,
};
use serde_json::json;
use store::{
    rules::programs::backends::is_system_user,
    traits::members::{MemberState, RoomRecord},
};
use telemetry::TraceContext;

use super::{RoomState, commands::to_body, send::SendCheck};
use crate::{
    messages::{AdminCommand, NewEntry},
    session::Refusal,
};

impl RoomState {
    /// Whether a command may be carried out. `Ok(false)`: nothing has to happen.
    pub(super) fn check_admin_command(&self, by: UserId, command: AdminCommand) -> Result<bool, Refusal> {
        let record = self.existing_record()?;
        if !self.is_moderated() {
            let reason = "administrators can't change direct rooms and group conversations";
            return Err(Refusal::new(ErrorCode::Forbidden, reason));
        }
        match command {
            AdminCommand::Admit if self.member(by).is_known() => Ok(false),
            AdminCommand::Admit => self.may_add(record, by),
            AdminCommand::Assign(user) | AdminCommand::Add(user) => self.may_add(record, user),
            AdminCommand::Remove(user) => self.may_remove(by, user),
            AdminCommand::SetRole { user, role } => self.may_set_role(user, role),
            AdminCommand::SetArchived(archived) => Ok(record.archived != archived),
            AdminCommand::Announce | AdminCommand::Delete => Ok(true),
        }
    }

    fn may_add(&self, record: &RoomRecord, user: UserId) -> Result<bool, Refusal> {
        match self.member(user).state {
            MemberState::Joined => Ok(false),
            MemberState::Banned => {
                Err(Refusal::new(ErrorCode::Conflict, "this user is banned from the room"))
            }
            // The members' devices would give the new member the room's key.
            _ if record.encryption.is_some() => {
                Err(Refusal::new(ErrorCode::Encrypted, "only its members can add users to an encrypted room"))
            }
            MemberState::Invited | MemberState::Left | MemberState::Kicked => Ok(true),
        }
    }

    fn may_remove(&self, by: UserId, user: UserId) -> Result<bool, Refusal> {
        let backend_remains_owner = is_system_user(by) && self.member(by).role == Role::Owner;
        match self.member(user).state {
            MemberState::Joined if backend_remains_owner => Ok(true),
            // That refuses the last owner.
            MemberState::Joined => self.may_set_role(user, Role::Member).map(|_| true),
            MemberState::Invited => Ok(true),
            MemberState::Left | MemberState::Kicked | MemberState::Banned => Ok(false),
        }
    }

    fn may_set_role(&self, user: UserId, role: Role) -> Result<bool, Refusal> {
        let member = self.member(user);
        if !member.is_joined() {
            return Err(Refusal::new(ErrorCode::NotFound, "this user is not a member of the room"));
        }
        if member.role == Role::Owner && role != Role::Owner && !self.members.has_other_owner(user) {
            return Err(Refusal::new(ErrorCode::Conflict, "a room needs at least one owner"));
        }
        Ok(member.role != role)
    }

    pub(super) fn apply_admin_command(
        &mut self,
        by: UserId,
        command: AdminCommand,
        now: Millis,
        trace: TraceContext,
    ) {
        let change = |user, change, role| MembershipChange { user, change, role, until: None, invite: None };
        let change = match command {
            AdminCommand::Admit => {
                return self.enqueue_member(by, &change(by, Membership::Joined, None), now, trace);
            }
            AdminCommand::Assign(user) | AdminCommand::Add(user) => change(user, Membership::Joined, None),
            AdminCommand::Remove(user) => change(user, Membership::Kicked, None),
            AdminCommand::SetRole { user, role } => change(user, Membership::Role, Some(role)),
            AdminCommand::SetArchived(archived) => {
                let change = RoomChange { archived: Some(archived), ..RoomChange::default() };
                return self.enqueue_room(by, &change, now, trace);
            }
            AdminCommand::Announce => return self.enqueue_room(by, &RoomChange::default(), now, trace),
            AdminCommand::Delete => {
                return self.enqueue_room(
                    by,
                    &RoomChange { deleted: true, ..RoomChange::default() },
                    now,
                    trace,
                );
            }
        };
        let mut fields = json!(change);
        if matches!(command, AdminCommand::Assign(_)) {
            fields[UNREAD] = true.into();
        } else if !is_system_user(by) {
            // A backend owns its rooms, so its changes are ordinary ones.

            fields[BY_ADMINISTRATOR] = true.into();
        }
        self.enqueue_member_with_body(by, &change, to_body(&fields), now, trace);
    }

    /// Checks the deletion of a reported message.
    pub(super) fn check_reported(
        &self,
        deletion: &NewEntry,
        reported_at: Millis,
    ) -> Result<SendCheck, Refusal> {
        self.existing_record()?;
        let gone = || Refusal::new(ErrorCode::NotFound, "the message no longer exists");
        // An ephemeral room numbers its messages anew when it restarts.
        let is_newer = |target: Seq| {
            self.durability() == Durability::Ephemeral
                && self.recent_entries.get(target).is_some_and(|entry| entry.at > reported_at)
        };
        let is_there = |target: &Seq| (1..=self.head).contains(target) && !is_newer(*target);
        let target =
            deletion.target.filter(|_| deletion.kind == Kind::Deletion).filter(is_there).ok_or_else(gone)?;
        match self.target(deletion.writer, target) {
            _ if self.is_deletion_pending(target) => Err(gone()),
            Some(Some(found)) if found.is_user_content && !found.is_masked => Ok(SendCheck::Allowed),
            Some(_) => Err(gone()),
            None => Ok(SendCheck::NeedsTarget(target)),
        }
    }
}
