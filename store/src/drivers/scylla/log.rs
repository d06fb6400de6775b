//! Room logs over CQL. Each append is one conditional batch in one partition.

use std::{collections::BTreeSet, sync::Arc, time::Instant};

use async_trait::async_trait;
use futures_util::{FutureExt, StreamExt, TryStreamExt, stream};
use protocol::{Body, Millis, RoomId, Seq, WriterId};
use scylla::statement::prepared::PreparedStatement;

use super::{
    Core, FAN_OUT, ScyllaStore, batch_values,
    codec::{AppendValues, EndColumns, bucket_end, header, int, limit, log_rows, position},
    lists_by_bucket, read_each,
    shared_reads::RowRange,
};
use crate::{
    RoomLog, StoreError,
    records::request_writers::REQUEST_WRITERS,
    rules::read_marks::unread::{NEWEST_ROWS, counts_from_each},
    traits::{
        log::{
            Append, AppendPermit, Appended, BUCKET_ROWS, BucketEnd, BucketHeader, CasOutcome, LogCounts,
            RECENT_ROWS, RetentionState, Row, WriterMark, bucket_of, check_erasure, readable_end_near,
        },
        members::DerivedUpdates,
    },
};

/// The newest rows that are read with the end of a bucket. In a quiet room, they include all above `marks_upto`.
const CHECKED_ROWS: usize = 8;

impl Core {
    async fn header(
        &self,
        query: &PreparedStatement,
        room: RoomId,
        bucket: u64,
    ) -> Result<Option<BucketHeader>, StoreError> {
        self.first(query, (room.to_bytes(), int(bucket))).await?.map_or(Ok(None), header)
    }

    /// The end of a bucket by quorum reads; `None` unless they also find all rows that may belong to an append in progress.
    ///
    /// Such an append may be on one replica only, so a later quorum could lack its rows. Reading them copies them to a quorum. The rows up to
    /// `marks_upto` belong to appends that were answered. `store/tests/model/quorum_reads.rs` checks this.
    async fn complete_end(&self, room: RoomId, bucket: u64) -> Result<Option<BucketEnd>, StoreError> {
        let values = (room.to_bytes(), int(bucket), limit(CHECKED_ROWS));
        let newest: Vec<EndColumns> = self.rows(&self.statements.log_readable_end, values).await?;
        let Some((_, end)) = newest.first().map(bucket_end) else { return Ok(None) };
        let answered = end.marks_upto.max(bucket * BUCKET_ROWS);
        let expected = (answered + 1..=end.last_seq).rev();
        let found = newest.iter().zip(expected).take_while(|(row, seq)| bucket_end(row).0 == *seq).count();
        let upto = end.last_seq - found as u64;
        if upto <= answered {
            return Ok(Some(end));
        }
        let missing = (upto - answered) as usize;
        let (older, _) = self.rows_of_bucket(room, bucket, answered, upto, missing).await?;
        Ok((older.len() == missing).then_some(end))
    }

    /// The result of a write whose condition was not met, with the current header.
    async fn refused<T>(&self, room: RoomId, bucket: u64) -> Result<CasOutcome<T>, StoreError> {
        // The write certainly had no effect. But without the current header, the caller can't draw any conclusion.
        let found = self.header(&self.statements.log_header, room, bucket).await;
        found.map(CasOutcome::Refused).map_err(|error| StoreError::Unknown(error.to_string()))
    }

    async fn append(&self, append: &Append) -> Result<bool, StoreError> {
        let mut statements = vec![&self.statements.log_append];
        let mut values = vec![AppendValues::Condition(append)];
        for row in &append.rows {
            statements.push(&self.statements.log_row);
            values.push(AppendValues::Row(append.room, append.bucket(), row));
        }
        self.cas_batch(&statements, &batch_values(&values)).await
    }

    /// Rows of one bucket in rising order, and the bucket's last entry.
    pub(super) async fn rows_of_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        after: Seq,
        upto: Seq,
        most: usize,
    ) -> Result<(Vec<Row>, Seq), StoreError> {
        let values = (room.to_bytes(), int(bucket), position(after), position(upto), limit(most));
        log_rows(room, self.rows(&self.statements.log_after, values).await?)
    }

    /// The entry from which on the rows of a bucket that ends with `last` are readable. A bucket that is not full is the
    /// newest one, which retention never removes: most reads need no query for this.
    async fn first_readable(&self, room: RoomId, last: Seq) -> Result<Seq, StoreError> {
        if !last.is_multiple_of(BUCKET_ROWS) {
            return Ok(1);
        }
        Ok(self.head(room).await?.kept.first_row())
    }

    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        if after >= upto || limit == 0 {
            return Ok(Vec::new());
        }
        let (mut rows, last) = self.rows_of_bucket(room, bucket_of(after + 1), after, upto, limit).await?;
        let mut at = rows.last().map_or(after, |row| row.seq);
        let gone = self.first_readable(room, last).await? - 1;
        if gone > after {
            // Rows below the oldest readable bucket can be deleted at any moment.
            rows.clear();
            at = gone;
        } else if rows.is_empty() {
            return Ok(rows);
        }
        while rows.len() < limit && at < upto && at.is_multiple_of(BUCKET_ROWS) {
            let most = limit - rows.len();
            let (more, _) = self.rows_of_bucket(room, bucket_of(at + 1), at, upto, most).await?;
            let Some(last) = more.last() else { break };
            at = last.seq;
            rows.extend(more);
        }
        Ok(rows)
    }

    async fn rows_before(&self, room: RoomId, before: Seq, most: usize) -> Result<Vec<Row>, StoreError> {
        let newest = match before {
            0 | 1 => return Ok(Vec::new()),
            // No entry can have this number, so the caller means the end of the log.
            before if before > protocol::limits::MAX_COUNTER => self.head_at_quorum(room).await?,
            before => before - 1,
        };
        if newest == 0 || most == 0 {
            return Ok(Vec::new());
        }
        let (mut rows, last) = self.rows_below(room, newest + 1, most).await?;
        let mut first = self.first_readable(room, last).await?;
        rows.retain(|row| row.seq >= first);
        while let Some(lowest) = rows.last().map(|row| row.seq) {
            // Continue in the bucket below only if this one was read down to its first row.
            if rows.len() >= most || lowest <= first || !(lowest - 1).is_multiple_of(BUCKET_ROWS) {
                break;
            }
            let (mut more, last) = self.rows_below(room, lowest, most - rows.len()).await?;
            first = self.first_readable(room, last).await?;
            more.retain(|row| row.seq >= first);
            if more.is_empty() {
                break;
            }
            rows.extend(more);
        }
        rows.reverse();
        Ok(rows)
    }

    /// The rows of one list of [`lists_by_bucket`], in rising order.
    async fn listed_rows(&self, room: RoomId, seqs: Vec<Seq>) -> Result<Vec<Row>, StoreError> {
        let Some(bucket) = seqs.first().copied().map(bucket_of) else { return Ok(Vec::new()) };
        let values = (room.to_bytes(), int(bucket), seqs.into_iter().map(position).collect::<Vec<_>>());
        let (mut rows, last) = log_rows(room, self.rows(&self.statements.log_at, values).await?)?;
        let first = self.first_readable(room, last).await?;
        rows.retain(|row| row.seq >= first);
        rows.sort_unstable_by_key(|row| row.seq);
        Ok(rows)
    }

    /// The newest rows that a quorum knows, in order, and the entry up to which the derived tables are complete.
    async fn log_end(&self, room: RoomId, most: usize) -> Result<(Vec<Row>, Seq), StoreError> {
        let mut bucket = self.head(room).await?.bucket;
        let mut full = None;
        loop {
            let end = self.bucket_end(room, bucket, most).await?;
            match end.0.last().map(|row| row.seq) {
                Some(last) if last.is_multiple_of(BUCKET_ROWS) => full = Some(end),
                Some(_) => return Ok(end),
                // An owner creates a bucket before it appends to it.
                None if full.is_none() && bucket > 0 => return self.bucket_end(room, bucket - 1, most).await,
                None => return Ok(full.unwrap_or_default()),
            }
            bucket += 1;
        }
    }

    /// As [`Self::log_end`], within one bucket.
    async fn bucket_end(
        &self,
        room: RoomId,
        bucket: u64,
        most: usize,
    ) -> Result<(Vec<Row>, Seq), StoreError> {
        let values = (room.to_bytes(), int(bucket), limit(most));
        let (mut rows, marks_upto) = log_rows(room, self.rows(&self.statements.log_end, values).await?)?;
        rows.reverse();
        Ok((rows, marks_upto))
    }

    /// The highest rows below `before` in one bucket, in falling order, and the bucket's last entry.
    async fn rows_below(
        &self,
        room: RoomId,
        before: Seq,
        most: usize,
    ) -> Result<(Vec<Row>, Seq), StoreError> {
        let values = (room.to_bytes(), int(bucket_of(before - 1)), position(before), limit(most));
        log_rows(room, self.rows(&self.statements.log_before, values).await?)
    }

    /// The newest sequence number that a quorum knows. Cheaper than a linearizable read, and may lag behind by appends
    /// in progress.
    async fn head_at_quorum(&self, room: RoomId) -> Result<Seq, StoreError> {
        let mut bucket = self.head(room).await?.bucket;
        let mut last = 0;
        loop {
            let found = self.header(&self.statements.log_header_quorum, room, bucket).await?;
            let Some(header) = found else { return Ok(last) };
            last = header.last_seq;
            if !header.is_full(bucket) {
                return Ok(last);
            }
            bucket += 1;
        }
    }
}

#[async_trait]
impl RoomLog for ScyllaStore {
    fn incarnation_offset(&self) -> u64 {
        self.incarnation_offset
    }

    /// The semantic conventions have no name for ScyllaDB, which uses the same protocol.
    fn db_system(&self) -> &'static str {
        "cassandra"
    }

    async fn bucket_hint(&self, room: RoomId) -> Result<u64, StoreError> {
        Ok(self.core.head(room).await?.bucket)
    }

    async fn log_bounds(&self, room: RoomId) -> Result<Option<(BucketEnd, RetentionState)>, StoreError> {
        let head = self.core.head(room).await?;
        Ok(readable_end_near(self, room, head.bucket).await?.map(|end| (end, head.kept)))
    }

    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        self.core.header(&self.core.statements.log_header, room, bucket).await
    }

    async fn committed_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        self.core.header(&self.core.statements.log_header_quorum, room, bucket).await
    }

    async fn readable_end(&self, room: RoomId, bucket: u64) -> Result<Option<BucketEnd>, StoreError> {
        match self.core.complete_end(room, bucket).await {
            // Other reads may have copied only a part of a row. The serial read completes its append.
            Ok(None) | Err(StoreError::Corrupt(_)) => {
                Ok(self.bucket_header(room, bucket).await?.map(|header| header.end()))
            }
            found => found,
        }
    }

    async fn create_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        header: BucketHeader,
    ) -> Result<CasOutcome, StoreError> {
        let core = &self.core;
        let values = (
            room.to_bytes(),
            int(bucket),
            int(header.epoch),
            int(header.last_seq),
            header.owner.to_be_bytes(),
            header.write_id.to_be_bytes(),
            int(header.marks_upto),
            int(header.member_seq),
        );
        let _permit = self.limiter.claim_permit().await;
        if !core.cas(&core.statements.log_create, values).await? {
            return core.refused(room, bucket).await;
        }
        if bucket > 0
            && let Err(error) =
                core.upsert(&core.statements.put_head, (int(bucket), int(bucket), room.to_bytes())).await
        {
            // This is only a hint. Readers find the next bucket from the one below.
            tracing::debug!(%room, bucket, %error, "could not store the hint for the newest bucket");
        }
        Ok(CasOutcome::Applied(()))
    }

    async fn take_over(
        &self,
        room: RoomId,
        bucket: u64,
        expected_epoch: u64,
        expected_last: Option<Seq>,
        epoch: u64,
        owner: u128,
    ) -> Result<CasOutcome, StoreError> {
        let core = &self.core;
        let _permit = self.limiter.claim_permit().await;
        let (new, key) = ((int(epoch), owner.to_be_bytes()), (room.to_bytes(), int(bucket)));
        let applied = match expected_last {
            None => {
                let values = (new.0, new.1, key.0, key.1, int(expected_epoch));
                core.cas(&core.statements.log_take_over, values).await?
            }
            Some(last) => {
                let values = (new.0, new.1, key.0, key.1, int(expected_epoch), int(last));
                core.cas(&core.statements.log_take_over_exact, values).await?
            }
        };
        if applied { Ok(CasOutcome::Applied(())) } else { core.refused(room, bucket).await }
    }

    fn try_append_permit(&self) -> Option<AppendPermit> {
        self.limiter.try_permit()
    }

    async fn append_permit(&self) -> AppendPermit {
        self.limiter.permit().await
    }

    async fn append(&self, append: &Append) -> Result<CasOutcome<Appended>, StoreError> {
        append.check()?;
        let begun = Instant::now();
        let applied = self.core.append(append).await;
        self.limiter.record_response(begun.elapsed());
        if applied? {
            return Ok(CasOutcome::Applied(Appended {
                derived_upto: self.derived_writer.write(append).await,
            }));
        }
        let outcome = self.core.refused(append.room, append.bucket()).await?;
        if matches!(outcome, CasOutcome::Refused(Some(found)) if append.is_last_in(&found)) {
            // The answer to an earlier attempt was lost.
            self.derived_writer.write(append).await;
        }
        Ok(outcome)
    }

    fn derived_progress(&self, room: RoomId) -> Option<Seq> {
        self.derived_writer.progress(room)
    }

    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        self.core.rows_after(room, after, upto, limit).await
    }

    async fn rows_before(&self, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        self.core.rows_before(room, before, limit).await
    }

    async fn rows_at(&self, room: RoomId, seqs: &BTreeSet<Seq>) -> Result<Vec<Row>, StoreError> {
        let lists = lists_by_bucket(seqs.iter().copied());
        stream::iter(lists).map(|seqs| self.core.listed_rows(room, seqs)).buffered(FAN_OUT).try_concat().await
    }

    async fn committed_rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Arc<Vec<Row>>, StoreError> {
        let core = self.core.clone();
        let ask = || async move { core.rows_after(room, after, upto, limit).await }.boxed();
        self.shared_reads.clone().share(RowRange::After { room, after, upto, limit }, ask).await
    }

    async fn committed_rows_before(
        &self,
        room: RoomId,
        before: Seq,
        limit: usize,
    ) -> Result<Arc<Vec<Row>>, StoreError> {
        let core = self.core.clone();
        let ask = || async move { core.rows_before(room, before, limit).await }.boxed();
        self.shared_reads.clone().share(RowRange::Before { room, before, limit }, ask).await
    }

    async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        read_each(rooms.to_vec(), |room| self.core.head_at_quorum(room)).await
    }

    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError> {
        let count = |(room, mark)| {
            self.count_batches.count(&self.count_limiter, (room, mark), move |marks| async move {
                let (newest, derived_upto) = self.core.log_end(room, NEWEST_ROWS).await?;
                counts_from_each(self, room, &newest, derived_upto, &marks).await
            })
        };
        read_each(marks.to_vec(), count).await
    }

    async fn log_tail(&self, room: RoomId, near: Seq) -> Result<(Vec<Row>, Seq), StoreError> {
        let read = async {
            let end = self.core.bucket_end(room, bucket_of(near.max(1)), RECENT_ROWS).await?;
            // A bucket that is neither empty nor full is the newest one.
            if end.0.last().is_some_and(|row| !row.seq.is_multiple_of(BUCKET_ROWS)) {
                return Ok(end);
            }
            self.core.log_end(room, RECENT_ROWS).await
        };
        self.count_limiter.run(Box::pin(read)).await
    }

    async fn writer_mark(&self, room: RoomId, writer: WriterId) -> Result<Option<WriterMark>, StoreError> {
        let found = self.core.first(&self.core.statements.mark, (room.to_bytes(), writer.to_bytes())).await?;
        Ok(found.map(|(n, seq)| WriterMark { writer, n, seq }))
    }

    async fn writer_marks(
        &self,
        room: RoomId,
        after: Option<WriterId>,
        most: usize,
    ) -> Result<Vec<WriterMark>, StoreError> {
        // Reads around the marks that expire: Cassandra refuses a read that meets 100,000 tombstones.
        let (core, (first, last), mut found) = (&self.core, REQUEST_WRITERS.into_inner(), Vec::new());
        if after < Some(first) {
            let after = after.map_or_else(Vec::new, |writer| writer.to_bytes().to_vec());
            let values = (room.to_bytes(), after, first.to_bytes(), limit(most));
            found = core.rows(&core.statements.marks_between, values).await?;
        }
        if found.len() < most {
            let values =
                (room.to_bytes(), after.unwrap_or(last).max(last).to_bytes(), limit(most - found.len()));
            found.append(&mut core.rows(&core.statements.marks, values).await?);
        }
        Ok(found.into_iter().map(|(writer, n, seq)| WriterMark { writer, n, seq }).collect())
    }

    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        self.core.put_derived(room, derived).await
    }

    async fn erase(&self, room: RoomId, rows: &[Row]) -> Result<bool, StoreError> {
        check_erasure(rows)?;
        let change = |row: &Row| {
            let (before, after) = (i64::from(row.checksum()), i64::from(row.erased().checksum()));
            (after, room.to_bytes(), int(bucket_of(row.seq)), int(row.seq), before)
        };
        let values: Vec<_> = rows.iter().map(change).collect();
        self.core.cas_batch(&vec![&self.core.statements.log_erase; rows.len()], &batch_values(&values)).await
    }

    async fn replace_body(&self, room: RoomId, row: &Row, body: &Body) -> Result<bool, StoreError> {
        let (before, after) = (i64::from(row.checksum()), i64::from(row.with_body(body)?.checksum()));
        let values = (body.as_json(), after, room.to_bytes(), int(bucket_of(row.seq)), int(row.seq), before);
        self.core.cas(&self.core.statements.log_replace_body, values).await
    }

    async fn retention_state(&self, room: RoomId) -> Result<RetentionState, StoreError> {
        Ok(self.core.head(room).await?.kept)
    }

    async fn set_expired(&self, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        self.core.upsert(&self.core.statements.put_expired, (int(upto), int(upto), room.to_bytes())).await
    }

    async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError> {
        self.core.set_oldest_bucket(room, oldest).await
    }

    async fn empty_bucket(&self, room: RoomId, bucket: u64, now: Millis) -> Result<(), StoreError> {
        self.core.empty_bucket(room, bucket, now).await
    }
}
