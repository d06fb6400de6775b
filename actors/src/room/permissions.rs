//! Who may do what in a room, as functions of the room and the memberships involved.

use protocol::{
    ErrorCode, Millis, UserId,
    entry::{HistoryAccess, Role, Visibility},
};
use store::{
    rules::programs::{backends::is_system_user, bots::is_bot},
    traits::members::{InviteRecord, MemberRecord, MemberState, RoomRecord},
};

use crate::{
    groups::{GROUP_MEMBERS, is_group},
    messages::RoomCommand,
    session::Refusal,
};

/// Whether `member` may receive the room.
pub(crate) fn may_open(member: &MemberRecord) -> Result<(), ErrorCode> {
    match member.state {
        MemberState::Joined => Ok(()),
        MemberState::Banned => Err(ErrorCode::Banned),
        MemberState::Invited | MemberState::Left | MemberState::Kicked => Err(ErrorCode::NotAMember),
    }
}

/// Whether `member` may send now. Slow mode and load are checked elsewhere.
pub(crate) fn may_send(member: &MemberRecord, now: Millis) -> Result<(), Refusal> {
    may_open(member).map_err(|code| Refusal::new(code, "only members may send"))?;
    if member.blocked {
        return Err(Refusal::new(ErrorCode::Blocked, "the other user has blocked you"));
    }
    match member.muted_until {
        Some(until) if until > now => {
            let refusal = Refusal::new(ErrorCode::Muted, "you are muted in this room");
            Err(if until == Millis::MAX { refusal } else { refusal.retry_after(until - now) })
        }
        _ => Ok(()),
    }
}

/// Refuses a change of an archived room, or of its messages.
pub(crate) fn not_archived(room: &RoomRecord) -> Result<(), Refusal> {
    if room.archived { Err(forbidden("this room is archived")) } else { Ok(()) }
}

/// Whether `member` may delete an entry of `author`. Nobody moderates conversations of two or a few people: otherwise one of
/// them could delete what proves their own behaviour.
pub(crate) fn may_delete(member: &MemberRecord, author: UserId, is_moderated: bool) -> Result<(), Refusal> {
    if member.user == author {
        return Ok(());
    }
    if !is_moderated {
        return Err(forbidden("only the author may delete an entry of this conversation"));
    }
    if member.administers() {
        return Ok(());
    }
    Err(forbidden("only the author and administrators may delete an entry"))
}

/// Whether `member` may edit an entry of `author`.
pub(crate) fn may_edit(member: &MemberRecord, author: UserId) -> Result<(), Refusal> {
    if member.user == author { Ok(()) } else { Err(forbidden("only the author may edit an entry")) }
}

/// What a command is checked against.
pub(crate) struct CommandContext<'a> {
    /// The room as it is after everything accepted so far.
    pub(crate) room: &'a RoomRecord,
    /// The member who gives the command.
    pub(crate) actor: &'a MemberRecord,
    /// The member whom it concerns, if that is another one.
    pub(crate) subject: Option<&'a MemberRecord>,
    /// Whether anybody else is a member. Bots don't count.
    pub(crate) has_other_people: bool,
    /// Whether one of these people is an owner.
    pub(crate) has_other_owner: bool,
    /// The member who has created the invitation.
    pub(crate) inviter: Option<&'a MemberRecord>,
    /// When the one who gives the command was kicked or banned, if this owner has seen it.
    pub(crate) removed_at: Option<Millis>,
    /// How often the invitation was used.
    pub(crate) invite_uses: u32,
    /// The time, for invitations that expire.
    pub(crate) now: Millis,
}

/// Whether a command may be carried out. `Ok(false)`: the room is in that state already, so nothing has to happen.
pub(crate) fn may_command(command: &RoomCommand, at: &CommandContext<'_>) -> Result<bool, Refusal> {
    let direct = at.room.visibility == Visibility::Direct;
    if is_group(at.room.room) {
        may_command_in_group(command, at)?;
    }
    match command {
        RoomCommand::Join { .. } if direct => return Ok(!at.actor.has_accepted()),
        RoomCommand::Join { invite } => return may_join(invite.as_ref(), at),
        RoomCommand::Leave => return may_leave(at, direct),
        // Somebody who has left may be the only one who can give the other the keys.
        RoomCommand::Commit { .. } if direct && at.actor.is_known() => return Ok(true),
        // Also for muted and blocked members, whose new devices join by a commit.
        RoomCommand::Commit { .. } => needs(at, Role::Member)?,
        RoomCommand::KeysChanged | RoomCommand::Administer(_) => return Ok(true),
        // Also for somebody who has left.
        RoomCommand::Block | RoomCommand::Unblock if direct => {
            return at.subject.map_or(Ok(false), |subject| may_concern(command, at, subject));
        }
        RoomCommand::Block | RoomCommand::Unblock => {
            return Err(forbidden("users can be blocked in direct rooms only"));
        }
        _ if direct => return Err(forbidden("a direct room can't be changed")),
        RoomCommand::SetRole { .. } => needs(at, Role::Owner)?,
        RoomCommand::Delete => {
            needs(at, Role::Owner)?;
            not_archived(at.room)?;
        }
        RoomCommand::SetPermissions(change) => {
            needs(at, Role::Admin)?;
            not_archived(at.room)?;
            return Ok(change.applied_to(at.room.permissions) != at.room.permissions);
        }
        RoomCommand::Invite(_)
            if at.actor.role == Role::Member && at.actor.is_among(at.room.permissions.invite) =>
        {
            may_invite_as_member(at)?;
        }
        RoomCommand::Invite(_)
        | RoomCommand::Kick(_)
        | RoomCommand::Ban(_)
        | RoomCommand::Unban(_)
        | RoomCommand::Mute { .. }
        | RoomCommand::Unmute(_) => needs(at, Role::Admin)?,
        RoomCommand::Update { .. } | RoomCommand::SetAvatar(_) => {
            needs(at, Role::Admin)?;
            not_archived(at.room)?;
        }
    }
    may_open(at.actor).map_err(|code| Refusal::new(code, "only members may do this"))?;
    match at.subject {
        Some(subject) => may_concern(command, at, subject),
        None => Ok(true),
    }
}

/// All members of a group conversation are its owners, and none of them decides about the other people.
fn may_command_in_group(command: &RoomCommand, at: &CommandContext<'_>) -> Result<(), Refusal> {
    let adds_member = match command {
        RoomCommand::Join { .. } => !at.actor.is_joined(),
        RoomCommand::Invite(_) => !at.subject.is_some_and(MemberRecord::is_joined),
        _ => false,
    };
    if adds_member && at.room.joined >= GROUP_MEMBERS as u64 {
        return Err(Refusal::new(
            ErrorCode::TooMany,
            format!("a group conversation has at most {GROUP_MEMBERS} members"),
        ));
    }
    match command {
        RoomCommand::Kick(user) if is_bot(*user) => Ok(()),
        RoomCommand::SetPermissions(_)
        | RoomCommand::SetRole { .. }
        | RoomCommand::Kick(_)
        | RoomCommand::Ban(_)
        | RoomCommand::Mute { .. }
        | RoomCommand::Delete
        | RoomCommand::Update { visibility: Some(_), .. }
        | RoomCommand::Update { history: Some(HistoryAccess::All), .. } => {
            Err(forbidden("this is not possible in a group conversation"))
        }
        _ => Ok(()),
    }
}

fn needs(at: &CommandContext<'_>, role: Role) -> Result<(), Refusal> {
    may_open(at.actor).map_err(|code| Refusal::new(code, "only members may do this"))?;
    if at.actor.role >= role { Ok(()) } else { Err(forbidden("your role in this room does not allow this")) }
}

/// A member can't undo what an administrator has decided.
fn may_invite_as_member(at: &CommandContext<'_>) -> Result<(), Refusal> {
    may_send(at.actor, at.now)?;
    not_archived(at.room)?;
    if at.subject.is_some_and(|subject| subject.state == MemberState::Kicked) {
        return Err(forbidden("only administrators may invite a user who was removed"));
    }
    Ok(())
}

/// Whether the invitation links of this member are valid.
fn may_invite(member: &MemberRecord) -> bool {
    member.administers()
}

fn may_join(invite: Option<&InviteRecord>, at: &CommandContext<'_>) -> Result<bool, Refusal> {
    match at.actor.state {
        MemberState::Joined => return Ok(false),
        MemberState::Banned => return Err(Refusal::new(ErrorCode::Banned, "you are banned from this room")),
        MemberState::Invited => return Ok(true),
        MemberState::Left | MemberState::Kicked => {}
    }
    if let Some(invite) = invite {
        let used_up = invite.max_uses.is_some_and(|most| at.invite_uses.max(invite.uses) >= most);
        let has_ended = !at.inviter.is_some_and(may_invite);
        // Who was put out needs an invitation from after that, except where nobody needs any.
        let is_older = at.room.visibility != Visibility::Public
            && at.removed_at.is_some_and(|removed| invite.created_at <= removed);
        if invite.revoked || invite.expires_at <= at.now || used_up || has_ended || is_older {
            return Err(Refusal::new(
                ErrorCode::InviteInvalid,
                "the invitation has expired, was withdrawn or is used up",
            ));
        }
        return Ok(true);
    }
    if at.room.visibility == Visibility::Public {
        return Ok(true);
    }
    Err(forbidden("this room can be joined by invitation only"))
}

fn may_leave(at: &CommandContext<'_>, direct: bool) -> Result<bool, Refusal> {
    match at.actor.state {
        MemberState::Left | MemberState::Kicked => Ok(false),
        MemberState::Invited => Ok(true),
        MemberState::Banned => Err(Refusal::new(ErrorCode::Banned, "you are banned from this room")),
        MemberState::Joined if direct || is_group(at.room.room) => Ok(true),
        MemberState::Joined if at.actor.role == Role::Owner && !at.has_other_owner && at.has_other_people => {
            Err(Refusal::new(
                ErrorCode::Conflict,
                "the last owner has to make another member owner before leaving",
            ))
        }
        MemberState::Joined => Ok(true),
    }
}

/// Commands that concern another member.
fn may_concern(
    command: &RoomCommand,
    at: &CommandContext<'_>,
    subject: &MemberRecord,
) -> Result<bool, Refusal> {
    let own = subject.user == at.actor.user;
    let outranked = subject.is_joined() && subject.role >= at.actor.role && !own && !is_bot(subject.user);
    match command {
        _ if is_system_user(subject.user) => Err(forbidden("this member belongs to the room's backend")),
        RoomCommand::Invite(_) => match subject.state {
            MemberState::Joined | MemberState::Invited => Ok(false),
            MemberState::Banned => Err(conflict("a banned user has to be unbanned before being invited")),
            MemberState::Left | MemberState::Kicked => Ok(true),
        },
        RoomCommand::Kick(_) | RoomCommand::Ban(_) | RoomCommand::Mute { .. } if own => {
            Err(Refusal::new(ErrorCode::Invalid, "you can't do this to yourself"))
        }
        RoomCommand::Kick(_) | RoomCommand::Ban(_) | RoomCommand::Mute { .. } if outranked => {
            Err(forbidden("this member's role is not below yours"))
        }
        RoomCommand::Kick(_) => match subject.state {
            MemberState::Joined | MemberState::Invited => Ok(true),
            // The webhooks and commands of a former member work until then.
            MemberState::Left => Ok(subject.changed_seq > 0),
            MemberState::Kicked | MemberState::Banned => Ok(false),
        },
        RoomCommand::Ban(_) => Ok(subject.state != MemberState::Banned),
        RoomCommand::Unban(_) => Ok(subject.state == MemberState::Banned),
        RoomCommand::Mute { .. } | RoomCommand::SetRole { .. } if !subject.is_joined() => {
            Err(Refusal::new(ErrorCode::NotFound, "this user is not a member of the room"))
        }
        RoomCommand::Mute { until, .. } => Ok(subject.muted_until != Some(until.unwrap_or(Millis::MAX))),
        RoomCommand::Unmute(_) => Ok(subject.muted_until.is_some()),
        RoomCommand::SetRole { role, .. } => {
            if own && subject.role == Role::Owner && *role < Role::Owner && !at.has_other_owner {
                return Err(conflict("a room needs at least one owner"));
            }
            Ok(subject.role != *role)
        }
        RoomCommand::Block => Ok(!subject.blocked),
        RoomCommand::Unblock => Ok(subject.blocked),
        RoomCommand::Join { .. }
        | RoomCommand::Leave
        | RoomCommand::Update { .. }
        | RoomCommand::Delete
        | RoomCommand::SetAvatar(_)
        | RoomCommand::Commit { .. }
        | RoomCommand::SetPermissions(_)
        | RoomCommand::KeysChanged
        | RoomCommand::Administer(_) => Ok(true),
    }
}

fn forbidden(message: &str) -> Refusal {
    Refusal::new(ErrorCode::Forbidden, message)
}

fn conflict(message: &str) -> Refusal {
    Refusal::new(ErrorCode::Conflict, message)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use protocol::entry::Durability;

    use super::*;
    use crate::groups::group_room;

    #[test]
    fn a_full_group_refuses_new_members_only() {
        let user = UserId::from_u128(1);
        let room = RoomRecord {
            room: group_room(&BTreeSet::from([user]), 0),
            visibility: Visibility::Private,
            durability: Durability::Durable,
            history: HistoryAccess::SinceJoined,
            name: String::new(),
            topic: String::new(),
            slow_mode_s: 0,
            archived: false,
            permissions: Default::default(),
            created_at: 0,
            created_by: user,
            joined: GROUP_MEMBERS as u64,
            deleted: false,
            applied_seq: 1,
            avatar: None,
            encryption: None,
        };
        let join = |state| {
            let actor = MemberRecord { state, ..MemberRecord::non_member(user) };
            let at = CommandContext {
                room: &room,
                actor: &actor,
                subject: None,
                has_other_people: true,
                has_other_owner: true,
                inviter: None,
                removed_at: None,
                invite_uses: 0,
                now: 0,
            };
            may_command(&RoomCommand::Join { invite: None }, &at).map_err(|refusal| refusal.code)
        };
        assert_eq!(join(MemberState::Joined), Ok(false), "there is nothing to do");
        assert_eq!(join(MemberState::Invited), Err(ErrorCode::TooMany));
    }
}
