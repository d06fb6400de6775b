//! Repeats what was done in rooms. Changes of a log are appended as new entries.

use std::collections::{HashMap, HashSet};

use actors::rooms::{AdminCommand, PermissionChange, RoomCommand, is_group};
use protocol::{
    Millis, RoomId, UserId,
    entry::{HistoryAccess, Role, Visibility},
    moderation::RoomPermissions,
};
use store::{
    Store,
    rules::{
        owner::derive_again,
        programs::{
            backends::is_system_user,
            bots::is_bot,
            integrations::{Command, IncomingHook, OutgoingHook},
        },
        reading::reader::room_members_for_owner,
    },
    traits::{
        log::newest_bucket,
        members::{MemberRecord, MemberState, RoomRecord},
        paging::Pager,
    },
};

use super::{Comparison, PAGE};
use crate::{
    error::{Error, may_succeed_later},
    principal::{OPERATOR, Principal::Operator},
};

/// A member in the backup, and in the replaced database.
type MemberPair = (MemberRecord, MemberRecord);

impl Comparison<'_> {
    pub(super) async fn repeat_in_rooms(&mut self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for RoomRecord { room, .. } in
                pager.advance(self.restored.store.all_rooms(pager.cursor(), PAGE).await?)
            {
                let records = settled_room(&*self.restored.store, room)
                    .await?
                    .zip(settled_room(self.replaced, room).await?);
                match records.filter(|_| !self.except.contains(&room.as_u128())) {
                    Some((record, later)) if later.deleted => self.delete(&record, &later).await?,
                    Some((record, later)) if !record.deleted => self.repeat_in(&record, &later).await?,
                    Some(_) | None => {}
                }
            }
        }
        Ok(())
    }

    async fn delete(&mut self, record: &RoomRecord, later: &RoomRecord) -> Result<(), Error> {
        if !record.deleted {
            // They would otherwise be back until the purge.
            self.delete_messages(record.room).await?;
            self.restored.delete_as_administrator(Operator, record.room).await?;
            self.count("deleted_rooms");
        }
        // Only a purge leaves a room without a name.
        if later.name.is_empty() && !record.name.is_empty() {
            self.restored.purge_rooms(Operator, Some(record.room)).await?;
        }
        Ok(())
    }

    async fn repeat_in(&mut self, record: &RoomRecord, later: &RoomRecord) -> Result<(), Error> {
        let (room, id) = (record.room, record.room.as_u128());
        let members = self.members(room).await?;
        // A removal makes older links invalid for that user, but a room can't remove somebody who is not in it.
        let came_and_was_removed = |(member, later): &MemberPair| {
            !has_access(member) && later.state == MemberState::Kicked && member != later
        };
        self.revoke_invites(
            room,
            later.visibility != Visibility::Public && members.iter().any(came_and_was_removed),
        )
        .await?;
        let retention = self.replaced.retention_policy(room).await?;
        if retention != self.restored.store.retention_policy(room).await? {
            self.restored.store.set_retention_policy(room, retention).await?;
            self.count("retention_policies");
        }
        self.update("webhooks", id, |_, later: IncomingHook| later).await?;
        // A command of the same name may have been created again, with a bot that the backup lacks.
        self.update("commands", id, |command, later: Command| Command { bot: command.bot, ..later }).await?;
        self.update("webhooks", id, |hook, later: OutgoingHook| OutgoingHook {
            switched_off: later.switched_off,
            created_by: later.created_by,
            ..hook
        })
        .await?;
        self.delete_messages(room).await?;
        if later.encryption.is_some() && record.encryption.is_none() {
            self.result.not_repeated.push(format!("a member has to encrypt room {room} again"));
        }
        if record.visibility == Visibility::Direct || is_group(room) {
            return self.repeat_in_conversation(room, &members).await;
        }
        let owner = self.settle_roles(room, &members).await?;
        let visibility = Some(later.visibility)
            .filter(|new| record.visibility == Visibility::Public && *new != record.visibility);
        let history =
            Some(later.history).filter(|new| record.history == HistoryAccess::All && *new != record.history);
        if visibility.is_some() || history.is_some() {
            let hide =
                RoomCommand::Update { name: None, topic: None, visibility, history, slow_mode_s: None };
            self.command("restricted_rooms", room, owner, hide).await?;
        }
        if later.permissions != record.permissions {
            let RoomPermissions { post, pin, invite, mention_all, .. } = later.permissions;
            let change = PermissionChange {
                post: Some(post),
                pin: Some(pin),
                invite: Some(invite),
                mention_all: Some(mention_all),
            };
            self.command("room_permissions", room, owner, RoomCommand::SetPermissions(change)).await?;
        }
        // The owner last, who may have left an empty room.
        let (owners, others): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|(member, _)| member.user == owner);
        for (member, later) in others.into_iter().chain(owners) {
            self.restrict(room, owner, &member, &later).await?;
        }
        self.mirror("archive_locks", store::traits::kinds::Kind::ArchiveLock, (room.as_u128(), 0)).await?;
        self.mirror("archive_locks", store::traits::kinds::Kind::OwnArchival, (room.as_u128(), 0)).await?;
        if later.archived && !record.archived {
            self.administer("archived_rooms", room, AdminCommand::SetArchived(true)).await?;
        }
        Ok(())
    }

    async fn delete_messages(&mut self, room: RoomId) -> Result<(), Error> {
        let store = &*self.restored.store;
        let head = store.heads(&[room]).await?.pop().unwrap_or(0);
        let known: HashSet<_> =
            store.deletions(room, 1, head).await?.iter().map(|deletion| deletion.target).collect();
        for deletion in self.replaced.deletions(room, 1, head).await? {
            let seq = deletion.target;
            if known.contains(&seq) {
                continue;
            }
            let (ours, theirs) = (
                store.rows_after(room, seq - 1, seq, 1).await?,
                self.replaced.rows_after(room, seq - 1, seq, 1).await?,
            );
            // After an earlier restore, the number may belong to another message.
            if ours.iter().zip(&theirs).all(|(ours, theirs)| (ours.at, ours.from) == (theirs.at, theirs.from))
            {
                self.restored.delete_entry(room, seq, OPERATOR).await?;
                self.count("deleted_messages");
            }
        }
        Ok(())
    }

    /// Everybody who has an account in the backup, and whom the replaced room knows.
    async fn members(&self, room: RoomId) -> Result<Vec<MemberPair>, Error> {
        let store = &*self.restored.store;
        let known: HashMap<_, _> =
            all_members(store, room).await?.into_iter().map(|member| (member.user, member)).collect();
        let mut pairs = Vec::new();
        for later in all_members(self.replaced, room).await? {
            match known.get(&later.user) {
                Some(member) if self.except.contains(&member.user.as_u128()) => {
                    pairs.push((*member, *member))
                }
                Some(member) => pairs.push((*member, later)),
                None => pairs.extend(
                    store.user(later.user).await?.map(|_| (MemberRecord::non_member(later.user), later)),
                ),
            }
        }
        Ok(pairs)
    }

    async fn repeat_in_conversation(&mut self, room: RoomId, members: &[MemberPair]) -> Result<(), Error> {
        for (member, later) in members {
            let other = members.iter().map(|(other, _)| other.user).find(|other| *other != member.user);
            if let Some(other) = other.filter(|_| later.blocked && !member.blocked) {
                self.command("blocks", room, other, RoomCommand::Block).await?;
            }
            if member.is_joined() && !later.is_joined() {
                self.command("removed_members", room, member.user, RoomCommand::Leave).await?;
            }
        }
        Ok(())
    }

    /// Takes the roles that members have lost, and returns an owner. If no owner would remain, the highest remaining member becomes one.
    async fn settle_roles(&mut self, room: RoomId, members: &[MemberPair]) -> Result<UserId, Error> {
        let joined = members.iter().filter(|(member, _)| member.is_joined());
        let role = |later: &MemberRecord| later.is_joined().then_some(later.role);
        let people = joined.clone().filter(|(member, _)| !is_bot(member.user) || is_system_user(member.user));
        let Some((owner, _)) = people.max_by_key(|(member, later)| (role(later), member.role)) else {
            return Ok(OPERATOR);
        };
        let demoted: Vec<_> = joined
            .map(|(member, later)| (member, role(later).unwrap_or(Role::Member)))
            .filter(|(member, role)| *role < member.role && member.user != owner.user)
            .collect();
        if owner.role != Role::Owner && demoted.iter().any(|(member, _)| member.role == Role::Owner) {
            self.administer(
                "new_owners",
                room,
                AdminCommand::SetRole { user: owner.user, role: Role::Owner },
            )
            .await?;
        }
        for (member, role) in demoted {
            self.administer("lowered_roles", room, AdminCommand::SetRole { user: member.user, role }).await?;
        }
        Ok(owner.user)
    }

    async fn restrict(
        &mut self,
        room: RoomId,
        owner: UserId,
        member: &MemberRecord,
        later: &MemberRecord,
    ) -> Result<(), Error> {
        let (user, has_access) = (member.user, has_access(member));
        if member.is_joined() && later.muted_until > member.muted_until.max(Some(self.restored.clock.now())) {
            let until = later.muted_until.filter(|until| *until != Millis::MAX);
            self.command("muted_members", room, owner, RoomCommand::Mute { user, until }).await?;
        }
        let (by, command) = match later.state {
            MemberState::Banned if member.state != MemberState::Banned && user != owner => {
                (owner, RoomCommand::Ban(user))
            }
            MemberState::Kicked if has_access && user != owner => (owner, RoomCommand::Kick(user)),
            MemberState::Banned | MemberState::Kicked | MemberState::Left if has_access => {
                (user, RoomCommand::Leave)
            }
            _ => return Ok(()),
        };
        self.command("removed_members", room, by, command).await
    }

    async fn administer(
        &mut self,
        what: &'static str,
        room: RoomId,
        command: AdminCommand,
    ) -> Result<(), Error> {
        self.command(what, room, OPERATOR, RoomCommand::Administer(command)).await
    }

    async fn command(
        &mut self,
        what: &'static str,
        room: RoomId,
        by: UserId,
        command: RoomCommand,
    ) -> Result<(), Error> {
        match self.restored.rooms.command(room, by, command.clone()).await {
            Ok(_) => self.count(what),
            Err(refusal) if may_succeed_later(&refusal) => return Err(refusal.into()),
            Err(refusal) => self
                .result
                .not_repeated
                .push(format!("{command:?} by {by} in room {room}: {}", refusal.message)),
        }
        Ok(())
    }
}

fn has_access(member: &MemberRecord) -> bool {
    matches!(member.state, MemberState::Joined | MemberState::Invited)
}

/// The record of a room, after the tables have been brought up to its log: a server that crashed may have left them behind.
async fn settled_room(store: &dyn Store, room: RoomId) -> Result<Option<RoomRecord>, Error> {
    if let Some((_, header)) = newest_bucket(store, room).await? {
        room_members_for_owner(store, room, header.member_seq).await?;
        derive_again(store, room, &header).await?;
    }
    Ok(store.room(room).await?)
}

async fn all_members(store: &dyn Store, room: RoomId) -> Result<Vec<MemberRecord>, Error> {
    let (mut members, mut pager) = (Vec::new(), Pager::default());
    while pager.has_more() {
        members.extend(pager.advance(store.members(room, None, pager.cursor(), PAGE).await?));
    }
    Ok(members)
}
