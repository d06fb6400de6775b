//! Encrypted rooms. The room knows the number and the key id of the newest commit, and whether that key is outdated. The gateway
//! checks and stores the commits themselves.

use protocol::{
    ErrorCode, Kind, Millis, Seq, UserId,
    encryption::{CommitEntry, MAX_PEOPLE, SealedBody},
    entry::Visibility,
};
use store::traits::members::RoomRecord;

use super::RoomState;
use crate::{
    messages::{NewEntry, RoomCommand},
    room::permissions,
    session::Refusal,
};

/// What users write is sealed with the room's newest key, if it has one, and otherwise not at all.
pub(super) fn check_body(entry: &NewEntry, record: &RoomRecord) -> Result<(), Refusal> {
    if !entry.kind.is_sendable() || entry.kind == Kind::Deletion {
        return Ok(());
    }
    let stale = |message| Err(Refusal::new(ErrorCode::StaleKeys, message));
    match (&record.encryption, SealedBody::of(&entry.body)) {
        (None, None) => Ok(()),
        (None, Some(_)) => stale("this room has no keys"),
        (Some(_), None) => Err(Refusal::new(
            ErrorCode::Encrypted,
            "this room is encrypted, and takes only sealed messages: update your app",
        )),
        (Some(newest), Some(body)) if (body.commit, &body.key) != (newest.number, &newest.key) => {
            stale("this is not the room's newest key")
        }
        (Some(newest), Some(_)) if newest.needs_commit() => stale("the room needs a new key first"),
        (Some(_), Some(_)) => Ok(()),
    }
}

impl RoomState {
    /// What encryption asks of a command that [`permissions`] allow. `Ok(false)`: nothing has to happen.
    pub(super) fn check_encryption(
        &self,
        record: &RoomRecord,
        by: UserId,
        command: &RoomCommand,
        now: Millis,
    ) -> Result<bool, Refusal> {
        match command {
            RoomCommand::Commit { entry, checked_upto } => {
                if record.encryption.is_none() {
                    self.may_encrypt(record, by, now)?;
                }
                self.check_commit(record, entry, *checked_upto)
            }
            RoomCommand::KeysChanged => {
                Ok(record.encryption.is_some() && record.may_have_keys(&self.member(by)))
            }
            _ if record.encryption.is_none() => Ok(true),
            RoomCommand::Update { visibility: Some(Visibility::Public), .. } => {
                Err(Refusal::new(ErrorCode::Encrypted, "an encrypted room can't become public"))
            }
            RoomCommand::Invite(user) => self.check_size(record, *user).map(|()| true),
            RoomCommand::Join { .. } => self.check_size(record, by).map(|()| true),
            _ => Ok(true),
        }
    }

    fn may_encrypt(&self, record: &RoomRecord, by: UserId, now: Millis) -> Result<(), Refusal> {
        let forbidden = |message| Err(Refusal::new(ErrorCode::Forbidden, message));
        let member = self.limited_member(by);
        permissions::may_send(&member, now)?;
        permissions::not_archived(record)?;
        if !record.is_encryptable() {
            return forbidden("public and ephemeral rooms can't be encrypted");
        }
        if self.is_moderated() && !member.administers() {
            return forbidden("only administrators of this room may switch encryption on");
        }
        self.check_size(record, by)
    }

    /// Whether the room is small enough with this user.
    fn check_size(&self, record: &RoomRecord, with: UserId) -> Result<(), Refusal> {
        let others = self.members.scan().filter(|other| other.user != with && record.may_have_keys(other));
        if others.count() < MAX_PEOPLE {
            return Ok(());
        }
        let rule = format!("an encrypted room has at most {MAX_PEOPLE} people, with those who are invited");
        Err(Refusal::new(ErrorCode::TooMany, rule))
    }

    fn check_commit(
        &self,
        record: &RoomRecord,
        commit: &CommitEntry,
        checked_upto: Seq,
    ) -> Result<bool, Refusal> {
        let outdated_seq = match &record.encryption {
            // A repeat after a lost answer.
            Some(newest) if (newest.number, newest.id) == (commit.number, commit.id) => return Ok(false),
            Some(newest) => newest.outdated_seq,
            None => {
                let gone = self.members.scan().filter(|member| !record.may_have_keys(member));
                gone.map(|member| member.changed_seq).max().unwrap_or(0)
            }
        };
        if commit.number != record.commits() + 1 {
            return Err(Refusal::new(ErrorCode::Conflict, "another commit came first"));
        }
        if outdated_seq > checked_upto {
            return Err(Refusal::new(ErrorCode::Conflict, "the members or their keys have changed"));
        }
        Ok(true)
    }
}
