//! Bots in a room. A user's bot never sees or does more than its owner may: it enters only where its owner is or may be, leaves with
//! its owner, and is muted with its owner. The bots of webhooks and commands belong to the room, and only the server writes for them.

use protocol::{
    Body, ErrorCode, Millis, UserId, WriterId,
    entry::{HistoryAccess, Membership, MembershipChange, Role, Visibility},
};
use serde_json::Value;
use store::{
    StoreError,
    rules::programs::bots::is_bot,
    traits::members::{MemberRecord, MemberState, RoomRecord},
};
use telemetry::TraceContext;

use super::{RoomState, io::RoomOutput};
use crate::{
    messages::{AdminCommand, BotOwners, NewEntry, RoomCommand},
    room::permissions,
    session::Refusal,
};

/// Whether everybody who is not banned reads all that a new member reads. There a bot may be without its owner.
fn is_open(visibility: Visibility, history: HistoryAccess) -> bool {
    (visibility, history) == (Visibility::Public, HistoryAccess::All)
}

/// The `user` in the field `command` of a body: see [`protocol::cards::AnsweredCommand`].
fn command_user(body: &Body) -> Option<Value> {
    // Most bodies have no such field, and need not be parsed.
    let fields: Value = body.as_json().contains("\"command\"").then(|| body.parse().ok())??;
    fields.get("command")?.get("user").cloned()
}

impl RoomState {
    /// Handles a request that names these bots. The room remembers only those that it has a membership for afterwards.
    pub(super) fn with_bots(&mut self, bots: BotOwners, handle: impl FnOnce(&mut Self)) {
        self.bot_owners.extend(&bots);
        handle(self);
        for bot in bots.keys().filter(|bot| self.members.get(**bot).is_none()) {
            self.bot_owners.remove(bot);
        }
    }

    /// A membership as it counts for reading and sending.
    pub(super) fn limited_member(&self, user: UserId) -> MemberRecord {
        let member = self.member(user);
        match (self.bot_owners.get(&user), &self.record) {
            (Some(owner), Some(record)) => member.limited_by(&self.member(*owner), record),
            _ => member,
        }
    }

    /// Whether this is the bot of a webhook or command.
    pub(super) fn is_room_bot(&self, user: UserId) -> bool {
        is_bot(user) && !self.bot_owners.contains_key(&user)
    }

    /// Refuses a command that would bring a user's bot where its owner is not.
    pub(super) fn check_bot_admission(
        &self,
        record: &RoomRecord,
        by: UserId,
        command: &RoomCommand,
    ) -> Result<(), Refusal> {
        let (bot, is_invitation) = match command {
            RoomCommand::Join { .. } => (by, false),
            RoomCommand::Invite(user) => (*user, true),
            _ => return Ok(()),
        };
        let Some(owner) = self.bot_owners.get(&bot).filter(|_| !self.is_direct()) else { return Ok(()) };
        match self.member(*owner).state {
            MemberState::Banned => {
                Err(Refusal::new(ErrorCode::Banned, "the bot's owner is banned from this room"))
            }
            MemberState::Joined => Ok(()),
            MemberState::Invited if is_invitation => Ok(()),
            _ if is_open(record.visibility, record.history) => Ok(()),
            _ => Err(Refusal::new(
                ErrorCode::Forbidden,
                "a bot can only be in this room while its owner is a member",
            )),
        }
    }

    /// Removes the bots that would be without their owner after a command. Their entries precede that of the command, so a crash in
    /// between leaves no such bot.
    pub(super) fn remove_bots_before(
        &mut self,
        by: UserId,
        command: &RoomCommand,
        now: Millis,
        trace: TraceContext,
    ) {
        let Some(record) = self.record.as_ref().filter(|_| !self.is_direct()) else { return };
        let loses_access = |owner: UserId| match command {
            RoomCommand::Leave => owner == by,
            RoomCommand::Kick(user)
            | RoomCommand::Ban(user)
            | RoomCommand::Administer(AdminCommand::Remove(user)) => owner == *user,
            RoomCommand::Update { visibility, history, .. } => {
                is_open(record.visibility, record.history)
                    && !is_open(visibility.unwrap_or(record.visibility), history.unwrap_or(record.history))
                    && !self.member(owner).is_joined()
            }
            _ => false,
        };
        let is_present =
            |bot: &UserId| matches!(self.member(*bot).state, MemberState::Joined | MemberState::Invited);
        let owned = self.bot_owners.iter().filter(|(_, owner)| loses_access(**owner));
        let bots: Vec<UserId> = owned.map(|(bot, _)| *bot).filter(is_present).collect();
        for bot in bots {
            let (by, change) = match command {
                RoomCommand::Leave => (bot, Membership::Left),
                _ => (by, Membership::Kicked),
            };
            let change = MembershipChange { user: bot, change, role: None, until: None, invite: None };
            self.enqueue_member(by, &change, now, trace);
        }
    }

    /// Only the server can state that a user has run a command. It posts no answer for a user who has been silenced since.
    pub(super) fn check_command_claim(&self, entry: &NewEntry, now: Millis) -> Result<(), Refusal> {
        let Some(user) = command_user(&entry.body) else { return Ok(()) };
        if !self.is_room_bot(entry.user) {
            return Err(Refusal::new(ErrorCode::Forbidden, "only the server can say who has run a command"));
        }
        match user.as_str().and_then(|user| user.parse().ok()).map(|user| self.member(user)) {
            Some(member) if member.state != MemberState::Left => permissions::may_send(&member, now),
            Some(_) | None => Ok(()),
        }
    }

    /// The user for whom an entry counts in slow mode and in an announcement room; `None` if the entry is exempt. A bot's entries count for
    /// its owner, and the answer to a command for the user who has run it.
    pub(super) fn limited_author(&self, entry: &NewEntry) -> Option<UserId> {
        let is_limited = |user: &UserId| self.limited_member(*user).role < Role::Admin;
        let author = Some(entry.user).filter(is_limited)?;
        if self.is_room_bot(author) {
            let user = command_user(&entry.body).filter(|_| entry.kind.is_message())?;
            return user.as_str()?.parse().ok().filter(is_limited);
        }
        Some(self.bot_owners.get(&author).copied().filter(is_limited).unwrap_or(author))
    }

    /// For an entry of a user's bot in a direct room: asks whether the other member has blocked the bot's owner.
    pub(super) fn block_question(&self, entry: &NewEntry) -> Option<RoomOutput> {
        let (person, owner) = self.possible_block(entry.user)?;
        Some(RoomOutput::LoadBlock { writer: entry.writer, person, owner })
    }

    /// For a user's bot in a direct room: the other member, and the bot's owner, whom that member may have blocked.
    pub(super) fn possible_block(&self, author: UserId) -> Option<(UserId, UserId)> {
        let owner = *self.bot_owners.get(&author).filter(|_| self.is_direct())?;
        let person = self.members.peer_of(author)?;
        (person != owner && !is_bot(person)).then_some((person, owner))
    }

    /// Takes the answer to [`Self::block_question`].
    pub(super) fn block_loaded(
        &mut self,
        writer: WriterId,
        is_blocked: Result<bool, StoreError>,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        let is_blocked = match is_blocked {
            Ok(is_blocked) => is_blocked,
            Err(error) => return self.refuse_parked(writer, &error, out),
        };
        let Some(parked) = self.parked.get_mut(&writer) else { return };
        if let Some(send) = parked.sends.pop_front_if(|_| is_blocked) {
            self.refuse(
                send,
                Refusal::new(ErrorCode::Blocked, "the other user has blocked the bot's owner"),
                out,
            );
        } else if let Some(send) = parked.sends.front_mut() {
            send.is_block_checked = true;
        }
        self.unpark(writer, now, out);
    }
}
