//! Retention over CQL.

use protocol::{Millis, RoomId};

use super::{
    Core,
    codec::{int, position},
};
use crate::{
    StoreError,
    rules::removal::retention::RetentionPolicy,
    traits::log::{BUCKET_ROWS, RetentionState},
};

/// The timestamp of a deletion is this far in the future, in milliseconds. Rows have the timestamps of whichever node
/// coordinated their append, so it must exceed any difference between clocks. Databases refuse timestamps more than
/// three days ahead.
const AHEAD: Millis = 24 * 60 * 60 * 1000;

/// The bounds of a room's log. The newest bucket is only a hint.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Head {
    pub(super) bucket: u64,
    pub(super) kept: RetentionState,
}

impl Core {
    pub(super) async fn head(&self, room: RoomId) -> Result<Head, StoreError> {
        let found = self.first(&self.statements.head, (room.to_bytes(),)).await?;
        let (bucket, oldest, emptied, expired) = found.unwrap_or_default();
        let [bucket, oldest, emptied, expired]: [u64; 4] =
            [bucket, oldest, emptied, expired].map(Option::unwrap_or_default);
        Ok(Head { bucket, kept: RetentionState { oldest, emptied, expired } })
    }

    pub(super) async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError> {
        self.upsert(&self.statements.put_oldest, (int(oldest), int(oldest), room.to_bytes())).await
    }

    pub(super) async fn empty_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        now: Millis,
    ) -> Result<(), StoreError> {
        self.head(room).await?.kept.check_emptying(bucket)?;
        let micros = position(now.saturating_add(AHEAD).saturating_mul(1000));
        let (before, last) = (int(bucket * BUCKET_ROWS), int((bucket + 1) * BUCKET_ROWS));
        let values = (micros, room.to_bytes(), int(bucket), before, last);
        self.upsert(&self.statements.log_empty, values).await?;
        self.upsert(&self.statements.drop_threads, (room.to_bytes(), int(bucket))).await?;
        self.upsert(&self.statements.drop_edits, (room.to_bytes(), int(bucket))).await?;
        self.upsert(&self.statements.drop_bucket_index, (room.to_bytes(), int(bucket))).await?;
        self.upsert(&self.statements.drop_timeline_changes, (room.to_bytes(), int(bucket))).await?;
        self.upsert(&self.statements.drop_timeline_layout, (room.to_bytes(), int(bucket))).await?;
        self.drop_file_uses(room, bucket).await?;
        let next = int(bucket + 1);
        self.upsert(&self.statements.put_emptied, (next, next, room.to_bytes())).await
    }

    pub(super) async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError> {
        let found: Option<(bool, i64, i64)> =
            self.first(&self.statements.retention, (room.to_bytes(),)).await?;
        let limit = |number: i64| Some(number.cast_unsigned()).filter(|number| *number > 0);
        let chosen = found.filter(|(chosen, ..)| *chosen);
        Ok(chosen.map(|(_, days, entries)| RetentionPolicy {
            max_age_days: limit(days).and_then(|days| u32::try_from(days).ok()),
            max_entries: limit(entries),
        }))
    }

    pub(super) async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError> {
        let RetentionPolicy { max_age_days, max_entries } = policy.unwrap_or_default();
        let (days, entries) = (max_age_days.map_or(0, i64::from), max_entries.map_or(0, int));
        self.upsert(&self.statements.put_retention, (room.to_bytes(), policy.is_some(), days, entries)).await
    }
}
