//! Commands: changes of the room and its members, which become entries of the log.

use protocol::{
    Body, ErrorCode, Kind, Millis, Seq, UserId, WriterId,
    encryption::{COMMIT, CommitEntry, KEYS_CHANGED},
    entry::{Membership, MembershipChange, Role, RoomChange, Visibility},
    moderation::PermissionsEntry,
};
use store::{
    rules::reading::openings::{MAX_OPENINGS, Opening},
    traits::members::{MemberRecord, MemberState, RoomRecord},
};
use telemetry::{Span, TraceContext};

use super::{RoomState, direct::joined, io::RoomOutput};
use crate::{
    messages::{CommandResponder, NewEntry, NewRoom, RoomCommand},
    room::{
        pending::{EntryEffect, PendingEntry},
        permissions,
    },
    session::Refusal,
};

/// Invited users who are told of a change of the room. Each costs a message to every node.
const MAX_ANNOUNCED_INVITATIONS: usize = 500;
/// Creating and changing the room.
impl RoomState {
    pub(super) fn create(
        &mut self,
        new: NewRoom,
        reply: CommandResponder,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        if let Some(record) = &self.record {
            let same = record.visibility == Visibility::Direct && new.visibility == Visibility::Direct;
            let result = if same && !record.deleted {
                let record = record.clone();
                // Up to release 0.3.0, a crash could leave a direct room with only its creator.
                if self.add_first_members(&new, now) {
                    return self.respond_when_durable(reply);
                }
                Ok(record)
            } else {
                Err(Refusal::new(ErrorCode::Conflict, "the room exists already"))
            };
            return self.answer(RoomOutput::AnswerCommand { to: reply, result }, out);
        }
        let change = self.begin_record(&new, now);
        self.enqueue_room(new.by, &change, now, TraceContext::NONE);
        self.add_first_members(&new, now);
        self.respond_when_durable(reply);
    }

    /// Adds the creator and the peer, unless they have been members before. Returns whether it added one.
    fn add_first_members(&mut self, new: &NewRoom, now: Millis) -> bool {
        let before = self.last_log_seq;
        for (user, role) in
            std::iter::once((new.by, Role::Owner)).chain(new.peer.map(|peer| (peer, Role::Member)))
        {
            if !self.member(user).is_known() {
                self.enqueue_member(new.by, &joined(user, role), now, TraceContext::NONE);
            }
        }
        self.last_log_seq > before
    }

    /// Sets the record of a new room, and returns its first entry.
    pub(super) fn begin_record(&mut self, new: &NewRoom, now: Millis) -> RoomChange {
        self.record = Some(RoomRecord {
            room: self.id,
            visibility: new.visibility,
            durability: new.durability,
            history: new.history,
            name: new.name.clone(),
            topic: new.topic.clone(),
            slow_mode_s: 0,
            archived: false,
            permissions: Default::default(),
            created_at: now,
            created_by: new.by,
            joined: 0,
            deleted: false,
            applied_seq: 0,
            avatar: None,
            encryption: None,
        });
        let named = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        RoomChange {
            created: true,
            name: named(&new.name),
            topic: named(&new.topic),
            visibility: Some(new.visibility),
            history: Some(new.history),
            durability: Some(new.durability),
            ..RoomChange::default()
        }
    }

    pub(super) fn command(
        &mut self,
        by: UserId,
        command: RoomCommand,
        reply: CommandResponder,
        trace: TraceContext,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        let result = match self.check_command(by, &command, now) {
            Ok(true) => {
                self.stop_streamed_before(by, &command, now);
                self.remove_bots_before(by, &command, now, trace);
                self.apply_command(by, command, now, trace);
                return self.respond_when_durable(reply);
            }
            Ok(false) => self.existing_record().cloned(),
            Err(refusal) => Err(refusal),
        };
        self.answer(RoomOutput::AnswerCommand { to: reply, result }, out);
    }

    fn check_command(&self, by: UserId, command: &RoomCommand, now: Millis) -> Result<bool, Refusal> {
        if let RoomCommand::Administer(command) = command {
            return self.check_admin_command(by, *command);
        }
        let actor = self.member(by);
        let subject = self.subject(by, command).map(|user| self.member(user));
        let invite = match command {
            RoomCommand::Join { invite } => invite.as_ref(),
            _ => None,
        };
        // Who has an invitation knows the room.
        let room = if invite.is_some() { self.existing_record()? } else { self.visible_record(by)? };
        let invite_uses =
            invite.and_then(|invite| self.invite_uses.get(&invite.invite)).copied().unwrap_or(0);
        let is_change = permissions::may_command(
            command,
            &permissions::CommandContext {
                room,
                actor: &actor,
                subject: subject.as_ref(),
                has_other_people: self.members.has_other_people(by),
                has_other_owner: self.members.has_other_owner(by),
                inviter: invite.and_then(|invite| self.members.get(invite.created_by)),
                removed_at: self.removed_at.get(&by).copied(),
                invite_uses,
                now,
            },
        )?;
        if !is_change {
            return Ok(false);
        }
        self.check_bot_admission(room, by, command)?;
        self.check_openings(room, command)?;
        self.check_encryption(room, by, command, now)
    }

    /// With [`MAX_OPENINGS`], the oldest members would lose the history from before they joined.
    fn check_openings(&self, room: &RoomRecord, command: &RoomCommand) -> Result<(), Refusal> {
        let RoomCommand::Update { visibility, history, .. } = *command else { return Ok(()) };
        let (change, most) = (RoomChange { visibility, history, ..RoomChange::default() }, MAX_OPENINGS - 1);
        if self.openings.len() >= most && Opening::of(room, &change, self.last_log_seq + 1).is_some() {
            let rule = format!("a room can be opened to more readers at most {most} times");
            return Err(Refusal::new(ErrorCode::TooMany, rule));
        }
        Ok(())
    }

    /// The member whom a command concerns, if that is not the one who gives it.
    fn subject(&self, by: UserId, command: &RoomCommand) -> Option<UserId> {
        match command {
            RoomCommand::Invite(user)
            | RoomCommand::Kick(user)
            | RoomCommand::Ban(user)
            | RoomCommand::Unban(user)
            | RoomCommand::Unmute(user)
            | RoomCommand::Mute { user, .. }
            | RoomCommand::SetRole { user, .. } => Some(*user),
            RoomCommand::Block | RoomCommand::Unblock => self.members.peer_of(by),
            RoomCommand::Join { .. }
            | RoomCommand::Leave
            | RoomCommand::Update { .. }
            | RoomCommand::Delete
            | RoomCommand::SetAvatar(_)
            | RoomCommand::Commit { .. }
            | RoomCommand::KeysChanged
            | RoomCommand::SetPermissions(_)
            | RoomCommand::Administer(_) => None,
        }
    }

    fn apply_command(&mut self, by: UserId, command: RoomCommand, now: Millis, trace: TraceContext) {
        let subject = self.subject(by, &command).unwrap_or(by);
        let mut change = MembershipChange {
            user: subject,
            change: Membership::Joined,
            role: None,
            until: None,
            invite: None,
        };
        match command {
            RoomCommand::Join { invite } => {
                if let Some(invite) = invite {
                    let uses = self.invite_uses.entry(invite.invite).or_insert(0);
                    *uses = invite.uses.max(*uses) + 1;
                    change.invite = Some(invite.invite);
                }
                if self.is_direct() || self.is_group {
                    change.role = Some(Role::Owner);
                }
            }
            RoomCommand::Leave => change.change = Membership::Left,
            RoomCommand::Invite(_) => change.change = Membership::Invited,
            RoomCommand::Kick(_) => change.change = Membership::Kicked,
            RoomCommand::Ban(_) => change.change = Membership::Banned,
            RoomCommand::Unban(_) => change.change = Membership::Unbanned,
            RoomCommand::Mute { until, .. } => {
                change.change = Membership::Muted;
                change.until = until;
            }
            RoomCommand::Unmute(_) => change.change = Membership::Unmuted,
            RoomCommand::SetRole { role, .. } => {
                change.change = Membership::Role;
                change.role = Some(role);
            }
            RoomCommand::Block => change.change = Membership::Blocked,
            RoomCommand::Unblock => change.change = Membership::Unblocked,
            RoomCommand::Update { name, topic, visibility, history, slow_mode_s } => {
                let change =
                    RoomChange { name, topic, visibility, history, slow_mode_s, ..RoomChange::default() };
                return self.enqueue_room(by, &change, now, trace);
            }
            RoomCommand::SetPermissions(change) => {
                let Some(record) = &mut self.record else { return };
                record.permissions = change.applied_to(record.permissions);
                let body = to_body(&PermissionsEntry { permissions: record.permissions });
                return self.enqueue_room_with_body(by, &RoomChange::default(), body, now, trace);
            }
            RoomCommand::SetAvatar(avatar) => {
                let change = RoomChange { avatar: Some(avatar), ..RoomChange::default() };
                return self.enqueue_room(by, &change, now, trace);
            }
            RoomCommand::Commit { entry, .. } => return self.enqueue_keys(by, Some(&entry), now, trace),
            RoomCommand::KeysChanged => return self.enqueue_keys(by, None, now, trace),
            RoomCommand::Administer(command) => return self.apply_admin_command(by, command, now, trace),
            RoomCommand::Delete => {
                let change = RoomChange { deleted: true, ..RoomChange::default() };
                return self.enqueue_room(by, &change, now, trace);
            }
        }
        self.enqueue_member(by, &change, now, trace);
    }

    pub(super) fn enqueue_room(&mut self, by: UserId, change: &RoomChange, now: Millis, trace: TraceContext) {
        self.enqueue_room_with_body(by, change, to_body(change), now, trace);
    }

    /// For a `body` that says more than `change`.
    pub(super) fn enqueue_room_with_body(
        &mut self,
        by: UserId,
        change: &RoomChange,
        body: Body,
        now: Millis,
        trace: TraceContext,
    ) {
        let Some(record) = &mut self.record else { return };
        let opening = Opening::in_entry(record, change, &body, self.last_log_seq + 1);
        self.openings.extend(opening);
        self.openings.drain(..self.openings.len().saturating_sub(MAX_OPENINGS));
        record.apply(change);
        self.room_changed_seq = self.last_log_seq + 1;
        let invitations = self.members.invitations().take(MAX_ANNOUNCED_INVITATIONS).collect();
        let effect = EntryEffect { invitations, ..EntryEffect::of_room(record.clone(), change, opening) };
        self.enqueue_change(by, Kind::Room, body, effect, now, trace);
    }

    /// Adds a `commit`, or else `keys_changed`.
    fn enqueue_keys(&mut self, by: UserId, commit: Option<&CommitEntry>, now: Millis, trace: TraceContext) {
        let Some(record) = &mut self.record else { return };
        let (kind, body) = if let Some(commit) = commit {
            record.apply_commit(commit, self.last_log_seq + 1);
            (COMMIT, to_body(commit))
        } else {
            record.outdate_key(self.last_log_seq + 1);
            (KEYS_CHANGED, Body::empty())
        };
        let effect = EntryEffect::of_room(record.clone(), &RoomChange::default(), None);
        self.enqueue_change(by, Kind::from_name(kind), body, effect, now, trace);
    }

    pub(super) fn enqueue_member(
        &mut self,
        by: UserId,
        change: &MembershipChange,
        now: Millis,
        trace: TraceContext,
    ) {
        self.enqueue_member_with_body(by, change, to_body(change), now, trace);
    }

    /// For a `body` that says more than `change`.
    pub(super) fn enqueue_member_with_body(
        &mut self,
        by: UserId,
        change: &MembershipChange,
        body: Body,
        now: Millis,
        trace: TraceContext,
    ) {
        let mut member = self.member(change.user);
        let (was_in, invitation) = (member.is_joined(), invitation_of(&member));
        member.apply_entry(change, &body, self.last_log_seq + 1);
        self.members.put(member);
        if matches!(member.state, MemberState::Kicked | MemberState::Banned) {
            self.removed_at.insert(change.user, now);
        }
        let Some(record) = &mut self.record else { return };
        record.apply_membership(change.change, self.last_log_seq + 1);
        match (was_in, member.is_joined()) {
            (false, true) => record.joined += 1,
            (true, false) => record.joined = record.joined.saturating_sub(1),
            (true, true) | (false, false) => {}
        }
        let code =
            if change.change == Membership::Banned { ErrorCode::Banned } else { ErrorCode::NotAMember };
        let effect = EntryEffect {
            room: record.clone(),
            member: Some(member),
            opening: None,
            invite_uses: change.invite.and_then(|invite| Some((invite, *self.invite_uses.get(&invite)?))),
            removed: (was_in && !member.is_joined()).then_some((change.user, code)),
            invitations: Vec::from_iter(
                invitation.filter(|_| !member.is_joined() && member.state != MemberState::Invited),
            ),
            deleted: false,
        };
        self.enqueue_change(by, Kind::Membership, body, effect, now, trace);
    }

    fn enqueue_change(
        &mut self,
        by: UserId,
        kind: Kind,
        body: Body,
        change: EntryEffect,
        now: Millis,
        trace: TraceContext,
    ) {
        self.last_seq += 1;
        self.last_log_seq += 1;
        self.queue.push_back(PendingEntry {
            seq: self.last_seq,
            log_seq: self.last_log_seq,
            at: now,
            entry: NewEntry {
                user: by,
                writer: WriterId::from_u128(0),
                n: 0,
                kind,
                target: None,
                body,
                trace,
                seen: Default::default(),
            },
            change: Some(Box::new(change)),
            replies: Vec::new(),
            commands: Vec::new(),
            span: Span::NONE,
            permit: None,
        });
    }

    /// Answers a command once the entry that it has just added is durable.
    fn respond_when_durable(&mut self, reply: CommandResponder) {
        self.queue.back_mut().expect("the command has added an entry").commands.push(reply);
    }
}

pub(super) fn to_body(change: &impl serde::Serialize) -> Body {
    let value = serde_json::to_value(change).expect("changes have string keys");
    Body::new(&value).expect("names, topics and lists of people are bounded below a body's limit")
}

/// The user and the entry that has invited them, if they are invited.
fn invitation_of(member: &MemberRecord) -> Option<(UserId, Seq)> {
    (member.state == MemberState::Invited).then_some((member.user, member.changed_seq))
}
