//! Commits are too large for the log, which only orders them:
//!
//! 1. A checked commit is stored under its number and a random id.
//! 2. The room appends an entry with that id, unless another commit came first.
//! 3. Whoever next reads the room's newest commit stores its summary by number, and removes what is left of the number before.
//!
//! Step 3 of a commit comes before step 1 of the next. So the room's record leads to the newest commit, and summaries to all others.

use actors::{rooms::RoomCommand, session::Refusal};
use encryption::{
    api::{Commit, RecoveryKeys},
    server::{CheckedCommit, StoredGroup},
};
use protocol::{DeviceId, RoomId, Seq, UserId, encryption::CommitEntry};
use store::{StoreError, rules::encryption::summary_parent, traits::members::RoomRecord};

use super::{
    KeyStore,
    records::{CommitName, CommitRecord, GroupRecord, SummaryRecord},
};
use crate::credentials::refusals::store_failed;

/// An answer ends with the commit that brings it to so many bytes.
const PAGE_BYTES: usize = 1 << 20;

impl KeyStore {
    /// Steps 1 and 2, for a commit that was checked against the log up to `checked_upto`.
    pub(crate) async fn append_commit(
        &self,
        name: CommitName,
        by: UserId,
        checked: CheckedCommit,
        checked_upto: Seq,
    ) -> Result<(), Refusal> {
        let CheckedCommit { group, summary, commit, is_start: started, needs_commit, added, removed, people } =
            checked;
        let CommitName { room, number, id } = name;
        let entry =
            CommitEntry { number, key: summary.key.to_string(), id, started, needs_commit, added, removed };
        // The group first: step 3 finds what is left by it.
        self.records().create(&GroupRecord { name, group }).await.map_err(store_failed)?;
        self.records().create(&CommitRecord { name, commit, summary, people }).await.map_err(store_failed)?;
        let appended = self.rooms.command(room, by, RoomCommand::Commit { entry, checked_upto }).await;
        if appended.as_ref().is_err_and(|refusal| refusal.definite) {
            self.discard(name).await.map_err(store_failed)?;
        }
        appended.map(drop)
    }

    /// The newest commit of a room, after step 3; `None` if the room is not encrypted.
    pub(crate) async fn newest_commit(&self, room: &RoomRecord) -> Result<Option<SummaryRecord>, StoreError> {
        let Some(newest) = &room.encryption else { return Ok(None) };
        let name = CommitName { room: room.room, number: newest.number, id: newest.id };
        if let Some(summary) = self.summary(name.room, name.number).await? {
            return Ok(Some(summary));
        }
        let CommitRecord { summary, people, .. } = self.commit(name).await?;
        if let Some(before) = self.summary(name.room, name.number - 1).await? {
            self.keep_only(before.name).await?;
        }
        let summary = SummaryRecord { name, seq: newest.seq, summary, people };
        self.records().create(&summary).await?;
        Ok(Some(summary))
    }

    /// The group after a commit; `None` if a later commit has replaced it.
    pub(crate) async fn group(&self, name: CommitName) -> Result<Option<StoredGroup>, StoreError> {
        Ok(self.records::<GroupRecord>().get(name.key()).await?.map(|record| record.group))
    }

    /// Consecutive summaries from the number `from` on, at most up to `newest`.
    pub(crate) async fn summaries(
        &self,
        newest: &SummaryRecord,
        from: u64,
    ) -> Result<Vec<SummaryRecord>, StoreError> {
        let (parent, first) = SummaryRecord::key_of(newest.name.room, from);
        let mut summaries = self.records::<SummaryRecord>().list_from(parent, first).await?;
        summaries.retain(|summary| summary.name.number <= newest.name.number);
        Ok(summaries)
    }

    /// The same for commits, as this device gets them.
    pub(crate) async fn commits(
        &self,
        newest: &SummaryRecord,
        from: u64,
        device: DeviceId,
    ) -> Result<Vec<Commit>, StoreError> {
        let (mut commits, mut bytes) = (Vec::new(), 0);
        for summary in self.summaries(newest, from).await? {
            let commit = self.commit(summary.name).await?.commit.for_device(device);
            let parts = [&commit.message, &commit.welcome, &commit.shared_keys];
            bytes += parts.into_iter().flatten().map(|part| part.len()).sum::<usize>();
            commits.push(commit);
            if bytes >= PAGE_BYTES {
                break;
            }
        }
        Ok(commits)
    }

    /// What the newest commit up to `upto` has for a user's recovery code. It searches the summaries that are stored together.
    pub(crate) async fn recovery_keys(
        &self,
        room: RoomId,
        upto: u64,
        user: UserId,
    ) -> Result<RecoveryKeys, StoreError> {
        let mut summaries = self.records::<SummaryRecord>().list(summary_parent(room, upto)).await?;
        summaries.retain(|summary| summary.name.number <= upto);
        for SummaryRecord { name, .. } in
            summaries.iter().rev().filter(|summary| summary.people.contains(&user))
        {
            if let Some(sealed) = self.commit(*name).await?.commit.recovery_keys(user) {
                return Ok(RecoveryKeys { number: name.number, sealed: Some(sealed) });
            }
        }
        Ok(RecoveryKeys { number: summaries.first().map_or(0, |oldest| oldest.name.number), sealed: None })
    }

    async fn summary(&self, room: RoomId, number: u64) -> Result<Option<SummaryRecord>, StoreError> {
        self.records().get(SummaryRecord::key_of(room, number)).await
    }

    async fn commit(&self, name: CommitName) -> Result<CommitRecord, StoreError> {
        let missing =
            || StoreError::Corrupt(format!("room {}: commit {} is missing", name.room, name.number));
        self.records().get(name.key()).await?.ok_or_else(missing)
    }

    /// Removes all groups of a number, and its commits but the one in the log.
    async fn keep_only(&self, winner: CommitName) -> Result<(), StoreError> {
        let groups = self.records::<GroupRecord>();
        groups.delete(winner.key()).await?;
        for loser in groups.list(winner.key().0).await? {
            if loser.name != winner {
                self.discard(loser.name).await?;
            }
        }
        Ok(())
    }

    async fn discard(&self, name: CommitName) -> Result<(), StoreError> {
        self.records::<CommitRecord>().delete(name.key()).await?;
        self.records::<GroupRecord>().delete(name.key()).await.map(drop)
    }
}
