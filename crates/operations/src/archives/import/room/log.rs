//! Learns from a room's log what is imported already, and appends plans through the room's owner.

use std::{collections::HashMap, time::Duration};

use actors::imported::{ImportBatch, ImportTarget, ImportedContent};
use protocol::{ErrorCode, Kind, Millis, Seq, WriterId};
use store::{
    StoreError,
    traits::log::{MAX_APPEND_ROWS, newest_bucket},
};
use tokio::time::sleep;

use super::{Plan, Planned, RoomImport};
use crate::{
    error::{Error, may_succeed_later},
    principal::OPERATOR,
};

/// Rows that are read at once.
const PAGE: usize = 1_000;
/// A batch ends after the entry that passes so many bytes. The messages of users wait behind at most one batch.
const BATCH_BYTES: usize = 96 * 1024;
/// Attempts for one step. Each pause is longer by [`PAUSE`], so that they outlast an outage of a minute.
const ATTEMPTS: u32 = 50;
const PAUSE: Duration = Duration::from_millis(50);

impl RoomImport<'_> {
    /// Appends what `planner` plans. The report gets the first plan, because a later one lacks what was stored in between.
    pub(super) async fn commit(
        &mut self,
        planner: impl AsyncFn(&mut Self) -> Result<Plan, Error>,
    ) -> Result<(), Error> {
        let (mut attempts, mut is_reported) = (0, false);
        loop {
            let attempt = async {
                if attempts > 0 {
                    self.read_log().await?;
                }
                let Plan { entries, counts, notes, .. } = planner(self).await?;
                if !std::mem::replace(&mut is_reported, true) {
                    self.import.totals.borrow_mut().content.add(&counts);
                    self.import.archive.notes.merge(notes);
                }
                self.append(entries).await
            };
            match Box::pin(attempt).await {
                Err(error) if attempts < ATTEMPTS && is_worth_repeating(&error) => {
                    sleep(PAUSE * attempts).await
                }
                result => return result,
            }
            attempts += 1;
        }
    }

    /// Reads the log from where it was left.
    pub(super) async fn read_log(&mut self) -> Result<(), Error> {
        let (store, staging, number) =
            (&*self.import.operations.store, &self.import.archive.staging, self.target.number);
        let head = newest_bucket(store, self.id).await?.map_or(0, |(_, header)| header.last_seq);
        while self.known_upto < head {
            let rows = store.rows_after(self.id, self.known_upto, head, PAGE).await?;
            for row in &rows {
                self.first_stored = self.first_stored.min(row.seq);
                if row.is_imported() {
                    staging.add_entry(number, row.writer, row.seq)?;
                    let membership = (row.kind == Kind::Membership).then_some(row.seq);
                    self.imported_memberships.extend(membership);
                    self.released_memberships.extend(membership.filter(|_| row.from == OPERATOR));
                }
                if let Some(removed) =
                    row.deletion().map(|deletion| deletion.target).or(row.body.is_none().then_some(row.seq))
                {
                    staging.add_removal(number, removed)?;
                }
                self.forecast.add(row.seq, row.at, false);
            }
            let missing = || StoreError::Unavailable("the newest entries can't be read yet".to_owned());
            self.known_upto = rows.last().ok_or_else(missing)?.seq;
        }
        Ok(())
    }

    /// No entry that retention has removed is newer than this time; 0 if it has removed none.
    pub(super) async fn retention_horizon(&self) -> Result<Millis, Error> {
        let oldest =
            self.import.operations.store.rows_after(self.id, 0, self.known_upto.max(1), 1).await?.pop();
        Ok(oldest.filter(|row| row.seq > 1).map_or(0, |row| row.at))
    }

    /// The position of the entry with this key.
    pub(super) fn stored(&self, key: WriterId) -> Result<Option<Seq>, Error> {
        Ok(self.import.archive.staging.entry(self.target.number, key)?)
    }

    pub(super) fn is_removed(&self, seq: Seq) -> Result<bool, Error> {
        Ok(self.import.archive.staging.is_removed(self.target.number, seq)?)
    }

    async fn append(&mut self, planned: Vec<Planned>) -> Result<(), Error> {
        let mut planned = planned.into_iter().peekable();
        while planned.peek().is_some() {
            let (mut entries, mut places, mut bytes) = (Vec::new(), HashMap::new(), 0);
            while entries.len() < MAX_APPEND_ROWS
                && bytes < BATCH_BYTES
                && let Some(Planned { mut entry, target: key }) = planned.next()
            {
                if let (ImportedContent::Post { target, .. }, Some(key)) = (&mut entry.content, key) {
                    *target = match places.get(&key) {
                        Some(index) => Some(ImportTarget::InBatch(*index)),
                        None => self.stored(key)?.map(ImportTarget::Stored),
                    };
                }
                bytes += entry.bytes();
                places.insert(entry.key, entries.len() as u64);
                entries.push(entry);
            }
            self.append_batch(ImportBatch { known_upto: self.known_upto, entries }).await?;
        }
        Ok(())
    }

    async fn append_batch(&mut self, batch: ImportBatch) -> Result<(), Error> {
        let count = batch.entries.len() as u64;
        let mut last = self.known_upto + count;
        if !self.import.options.is_dry_run {
            (last, _) = self.import.operations.rooms.import(self.id, batch.clone()).await?;
            // The room may have put entries of its own between these.
            if batch.entries.iter().any(|entry| matches!(entry.content, ImportedContent::Member { .. })) {
                return self.read_log().await;
            }
        }
        for (entry, seq) in batch.entries.iter().zip(last + 1 - count..) {
            self.import.archive.staging.add_entry(self.target.number, entry.key, seq)?;
            self.forecast.add(
                seq,
                entry.at,
                matches!(&entry.content, ImportedContent::Post { kind, .. } if kind.is_message()),
            );
        }
        self.known_upto = last;
        Ok(())
    }
}

fn is_worth_repeating(error: &Error) -> bool {
    match error {
        Error::Refused(refusal) => refusal.code == ErrorCode::Conflict || may_succeed_later(refusal),
        Error::Store(error) => !matches!(error, StoreError::Corrupt(_) | StoreError::Invalid(_)),
        Error::Fields { .. } | Error::SecondFactor(_) | Error::NextStep(_) => false,
    }
}
