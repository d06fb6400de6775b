//! The MLS group of an encrypted room: its commits, its members' public keys, and their backups.

use actors::session::OwnChange;
use std::{sync::Arc, time::Duration};

use actors::{rooms::RoomCommand, session::Refusal};
use encryption::{
    api::{Backup, Commits, Directory, GroupInfo, GroupState, MAX_PEOPLE, NewCommit, Packages, RecoveryKeys},
    server::{CheckedCommit, check_commit},
};
use protocol::{
    DeviceId, ErrorCode, Incarnation, RoomId, Seq, UserId,
    entry::{HistoryAccess, Visibility},
    limits,
};
use store::{
    rules::{
        programs::bots::Scope,
        reading::reader::{RoomMembers, room_members},
    },
    traits::{
        documents::Record,
        log::{DURABLE_INCARNATION, newest_bucket},
        members::{MemberState, RoomRecord},
    },
};
use tokio::{task::spawn_blocking, time::timeout};

use super::Encryption;
use crate::{
    audit::Action,
    error::Error,
    key_store::records::{CommitName, RoomBackup, SummaryRecord},
    principal::SignedIn,
    room_access::require_joined,
};

/// How long a commit waits for its turn to be checked. Then its sender has to repeat it.
const TURN_DEADLINE: Duration = Duration::from_secs(10);

impl Encryption {
    /// The state of a room's encryption, with summaries of its commits from the number `from` on.
    pub async fn group_state(
        &self,
        caller: SignedIn,
        room: RoomId,
        from: Option<u64>,
    ) -> Result<GroupState, Error> {
        let GroupRoom { record, members, absent, newest, .. } =
            GroupRoom::read(self, room, caller.user).await?;
        let needs_commit = record.encryption.as_ref().is_some_and(|newest| newest.needs_commit());
        let (summaries, people) = match newest {
            Some(newest) => (self.keys.summaries(&newest, from.unwrap_or(1).max(1)).await?, newest.people),
            None => Default::default(),
        };
        let unknown = members.iter().copied().filter(|user| needs_commit || !people.contains(user)).collect();
        let identities = self.keys.identities(unknown).await?;
        if let Some(absent) = absent.filter(|absent| people == [*absent] && *absent != caller.user)
            && identities.iter().any(|identity| identity.user == caller.user)
            && self.keys.note_owed(absent, room).await?
        {
            // Their clients look for work in encrypted rooms whenever they hear this.
            self.users.own_state_changed(absent, OwnChange::Settings);
        }
        Ok(GroupState {
            incarnation: Incarnation(DURABLE_INCARNATION.0 + self.store.incarnation_offset()),
            head: record.commits(),
            needs_commit,
            shares_history: record.history == HistoryAccess::All,
            identities,
            members,
            commits: summaries.iter().map(|one| one.summary.for_device(one.seq, caller.device)).collect(),
        })
    }

    /// A page of a room's commits, from the number `from` on.
    pub async fn commits(&self, caller: SignedIn, room: RoomId, from: Option<u64>) -> Result<Commits, Error> {
        let commits = match GroupRoom::read(self, room, caller.user).await?.newest {
            Some(newest) => self.keys.commits(&newest, from.unwrap_or(1).max(1), caller.device).await?,
            None => Vec::new(),
        };
        Ok(Commits { commits })
    }

    /// Gives a room a new key. The first commit turns encryption on. `bytes` is the size of the request, for the rate limit.
    ///
    /// # Errors
    /// `conflict` if another commit came first, or if the members or their keys have changed.
    pub async fn add_commit(
        &self,
        caller: SignedIn,
        room: RoomId,
        new: NewCommit,
        bytes: usize,
    ) -> Result<(), Error> {
        let found = GroupRoom::read(self, room, caller.user).await?;
        if new.number != found.record.commits() + 1 {
            return Err(lost_race());
        }
        admit(self, caller, &new, bytes).await?;
        let name =
            CommitName { room, number: new.number, id: self.random.bits() as u64 % limits::MAX_COUNTER };
        let directory = self.keys.directory(found.members.clone()).await?;
        let devices = devices_in(&directory);
        let checked = check(self, caller, &found, new, directory).await?;
        self.keys.append_commit(name, caller.user, checked, found.upto).await?;
        if name.number == 1 {
            self.audit.record(caller.action(Action::RoomEncrypted, room)).await;
            // A sign-out since the check has passed this room over, because it was not encrypted yet.
            if devices_in(&self.keys.directory(found.members).await?) != devices {
                self.rooms.command(room, caller.user, RoomCommand::KeysChanged).await?;
            }
        }
        Ok(())
    }

    /// What a device needs to join a room's group by itself.
    pub async fn group_info(&self, caller: SignedIn, room: RoomId) -> Result<GroupInfo, Error> {
        let group = GroupRoom::read(self, room, caller.user).await?.group(self).await?;
        group.ok_or_else(|| Error::new(ErrorCode::NotFound, "this room is not encrypted"))
    }

    /// The newest room keys up to the commit `upto` that are sealed to the caller's recovery code.
    pub async fn recovery_keys(
        &self,
        caller: SignedIn,
        room: RoomId,
        upto: Option<u64>,
    ) -> Result<RecoveryKeys, Error> {
        let head = GroupRoom::read(self, room, caller.user).await?.record.commits();
        Ok(self.keys.recovery_keys(room, upto.unwrap_or(head).min(head), caller.user).await?)
    }

    /// The public keys of a room's members and of their devices.
    pub async fn member_keys(&self, caller: SignedIn, room: RoomId) -> Result<Directory, Error> {
        let members = GroupRoom::read(self, room, caller.user).await?.members;
        Ok(self.keys.directory(members).await?)
    }

    /// Uses up one key package of each device of these members, except the caller's.
    pub async fn claim_key_packages(
        &self,
        caller: SignedIn,
        room: RoomId,
        users: &[UserId],
    ) -> Result<Packages, Error> {
        let mut members = GroupRoom::read(self, room, caller.user).await?.members;
        self.key_limits.package_claims.take(&self.quotas.quota_holder(caller.user).await?)?;
        members.retain(|member| users.contains(member));
        Ok(Packages { packages: self.keys.claim_packages(members, caller.device).await? })
    }

    /// The caller's sealed keys of a room.
    pub async fn key_backup(&self, caller: SignedIn, room: RoomId) -> Result<Backup, Error> {
        require_group_member(self, room, caller.user).await?;
        let stored = self.store.records::<RoomBackup>().get((room.as_u128(), caller.user.as_u128())).await?;
        Ok(stored.map(|stored| stored.backup).unwrap_or_default())
    }

    /// Replaces the caller's sealed keys of a room.
    ///
    /// # Errors
    /// `conflict` unless the version is the next one.
    pub async fn replace_key_backup(
        &self,
        caller: SignedIn,
        room: RoomId,
        backup: Backup,
    ) -> Result<(), Error> {
        require_group_member(self, room, caller.user).await?;
        self.own_key_box(caller).await?;
        let new = RoomBackup { room, user: caller.user, backup };
        let replace = |stored: Option<RoomBackup>| {
            (new.backup.version == stored.map_or(0, |stored| stored.backup.version) + 1).then(|| new.clone())
        };
        match self.store.records().change(new.key(), replace).await? {
            Some(_) => Ok(()),
            None => Err(Error::new(ErrorCode::Conflict, "another backup came first")),
        }
    }
}

/// A room that is encrypted or could be, as its log has it.
struct GroupRoom {
    record: RoomRecord,
    /// The entry up to which it was read.
    upto: Seq,
    /// Who may have its keys.
    members: Vec<UserId>,
    /// Who has left a direct room, unless one of the two has blocked the other.
    absent: Option<UserId>,
    newest: Option<SummaryRecord>,
}

impl GroupRoom {
    /// Refuses everybody who has not joined, and does not owe the room's keys.
    async fn read(operations: &Encryption, room: RoomId, user: UserId) -> Result<Self, Error> {
        // Before all members of a large room are read.
        require_group_member(operations, room, user).await?;
        let upto = newest_bucket(&*operations.store, room).await?.ok_or_else(no_such_room)?.1.member_seq;
        let found = room_members(&*operations.store, room, upto).await?.filter(|found| !found.room.deleted);
        let RoomMembers { room: record, members, .. } = found.ok_or_else(no_such_room)?;
        let is_open = record.visibility == Visibility::Direct && members.iter().all(|one| !one.blocked);
        let absent = members.iter().find(|one| is_open && !one.is_joined()).map(|one| one.user);
        if absent != Some(user) {
            require_joined(
                members.iter().find(|one| one.user == user).map_or(MemberState::Left, |own| own.state),
            )?;
        }
        let members: Vec<_> =
            members.iter().filter(|one| record.may_have_keys(one)).map(|one| one.user).collect();
        require_encryptable(&record, members.len() as u64)?;
        let newest = operations.keys.newest_commit(&record).await?;
        Ok(Self { record, upto, members, absent, newest })
    }

    /// The group after the newest commit, if there is one.
    async fn group(&self, operations: &Encryption) -> Result<Option<GroupInfo>, Error> {
        let Some(newest) = &self.newest else { return Ok(None) };
        operations.keys.group(newest.name).await?.map(Some).ok_or_else(lost_race)
    }
}

async fn require_group_member(operations: &Encryption, room: RoomId, user: UserId) -> Result<(), Error> {
    if let Err(refusal) = operations.room_access.require_member(room, user).await
        && !operations.keys.owes_keys(user, room).await?
    {
        return Err(refusal);
    }
    let record = operations.store.room(room).await?.filter(|room| !room.deleted).ok_or_else(no_such_room)?;
    require_encryptable(&record, record.joined)
}

fn require_encryptable(room: &RoomRecord, people: u64) -> Result<(), Error> {
    match room.encryption {
        None if !room.is_encryptable() => {
            Err(Error::new(ErrorCode::Forbidden, "public and ephemeral rooms can't be encrypted"))
        }
        None if people > MAX_PEOPLE as u64 => {
            Err(Error::new(ErrorCode::TooMany, format!("an encrypted room has at most {MAX_PEOPLE} people")))
        }
        Some(_) | None => Ok(()),
    }
}

fn no_such_room() -> Error {
    Error::new(ErrorCode::NotFound, "no such room")
}

fn lost_race() -> Error {
    Error::new(ErrorCode::Conflict, "another commit came first")
}

async fn admit(
    operations: &Encryption,
    caller: SignedIn,
    new: &NewCommit,
    bytes: usize,
) -> Result<(), Error> {
    if new.number == 1 {
        caller.rights.require(Scope::Write)?;
    }
    let holder = operations.quotas.quota_holder(caller.user).await?;
    if new.message.is_none() {
        operations.key_limits.group_starts.take(&holder)?;
    }
    operations.key_limits.commits.take(&holder)?;
    Ok(operations.key_limits.commit_kib.take_many(&holder, bytes.div_ceil(1024) as u32)?)
}

async fn check(
    operations: &Encryption,
    SignedIn { user, device, .. }: SignedIn,
    found: &GroupRoom,
    new: NewCommit,
    directory: Directory,
) -> Result<CheckedCommit, Error> {
    let overloaded = || {
        Error::from(Refusal::new(ErrorCode::Overloaded, "too many commits are waiting").retry_after(2_000))
    };
    let _place = operations.key_limits.waiting_commits.try_acquire().map_err(|_| overloaded())?;
    let (room, last) = (found.record.room, found.group(operations).await?);
    let Ok(Ok(turn)) =
        timeout(TURN_DEADLINE, Arc::clone(&operations.key_limits.commit_checks).acquire_owned()).await
    else {
        return Err(overloaded());
    };
    let checked = spawn_blocking(move || {
        let _turn = turn;
        check_commit(room, user, device, last.as_ref(), new, &directory)
    });
    Ok(checked.await??)
}

fn devices_in(directory: &Directory) -> Vec<DeviceId> {
    directory.members.iter().flat_map(|member| &member.devices).map(|one| one.keys.device).collect()
}
