//! Copies everything from one store to another, of the same or another kind, while no server uses either.
//!
//! A copy can be resumed, if its [`marks`] allow that: existing data is not written again. Logs are copied with the same conditional writes that
//! owners use, in groups and with the original epochs, so a room that a server has begun to use in the new store is
//! refused. At the end, both stores are read again and compared.

mod accounts;
mod documents;
mod files;
pub mod marks;

use async_trait::async_trait;
use protocol::{DeviceId, Millis, RoomId, Seq, UserId};

use crate::{
    Store, StoreError,
    rules::{
        owner::derive_again,
        reading::{pins, reader::room_members_for_owner},
    },
    traits::{
        accounts::Ticket,
        files::FileUse,
        inventory::RowCounts,
        log::{
            Append, BUCKET_ROWS, BucketHeader, CasOutcome, MAX_APPEND_BYTES, MAX_APPEND_ROWS, Row,
            newest_bucket,
        },
        members::DerivedUpdates,
        paging::Pager,
        threads::ThreadEntry,
        updates::{Release, repeat_conversions, require_finalised},
    },
};

/// Items per query.
const PAGE_ITEMS: usize = 500;

/// What was copied, including what an earlier attempt had copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CopyReport {
    /// Accounts.
    pub accounts: u64,
    /// Current sign-ins.
    pub sign_ins: u64,
    /// Rooms.
    pub rooms: u64,
    /// Entries in room logs.
    pub entries: u64,
    /// Memberships, including former ones.
    pub members: u64,
    /// Files. Their bytes are copied apart from the store.
    pub files: u64,
    /// Entries of the audit log.
    pub acts: u64,
    /// CRC-32 over the checksums of all entries, ordered by room id. The same in both stores.
    pub checksum: u32,
}

/// Receives the progress of a copy.
#[async_trait]
pub trait Progress: Send {
    /// A room was copied and compared.
    async fn room(&mut self, room: RoomId, entries: u64);
}

#[async_trait]
impl Progress for () {
    async fn room(&mut self, _: RoomId, _: u64) {}
}

/// Copies everything except connection tickets and unfinished uploads.
///
/// # Errors
/// * [`StoreError::Invalid`]: the target is the source, or holds different data under the same id or name;
/// * [`StoreError::Corrupt`]: the copy differs from the source, or the source is inconsistent;
/// * [`StoreError::NotFinalised`]: the previous release may still use the target, and might misread the source's data;
/// * those of the stores. Call it again to resume.
pub async fn copy(
    from: &dyn Store,
    to: &dyn Store,
    now: Millis,
    progress: &mut dyn Progress,
) -> Result<CopyReport, StoreError> {
    ensure_distinct(from, to).await?;
    if from.is_finalised(Release::CURRENT).await? {
        require_finalised(to, Release::CURRENT, "copying into this database").await?;
    }
    repeat_conversions(to).await?;
    to.set_incarnation_offset(from.incarnation_offset()).await?;
    let mut copied = CopyReport::default();
    accounts::copy(from, to, &mut copied).await?;
    let mut checksum = crc32fast::Hasher::new();
    let mut pager = Pager::default();
    while pager.has_more() {
        let items = pager.advance(from.all_rooms(pager.cursor(), PAGE_ITEMS).await?);
        for room in items.iter().map(|record| record.room) {
            let one = RoomCopy { from, to, room };
            one.copy_log().await?;
            copied.members += one.copy_derived().await?;
            let entries = one.compare(&mut checksum).await?;
            copied.rooms += 1;
            copied.entries += entries;
            progress.room(room, entries).await;
        }
    }
    accounts::copy_marks(from, to).await?;
    let left_out = files::copy(from, to, now, &mut copied).await?;
    // After the rooms, which complete the inboxes.
    documents::copy(from, to, now).await?;
    let source = from.row_counts().await?;
    compare_counts(
        RowCounts { files: source.files.saturating_sub(left_out), ..source },
        to.row_counts().await?,
    )?;
    copied.checksum = checksum.finalize();
    Ok(copied)
}

/// Checks that two stores are not one database. Their configurations can't show that, because a database has many addresses.
///
/// # Errors
/// [`StoreError::Invalid`] if they are, and those of the stores.
pub async fn ensure_distinct(one: &dyn Store, other: &dyn Store) -> Result<(), StoreError> {
    // No secret has this hash.
    let (hash, probe) =
        ([0; 32], Ticket { user: UserId::from_u128(0), device: DeviceId::from_u128(0), expires_at: 1 });
    other.put_ticket(hash, probe).await?;
    one.take_ticket(hash, 0).await?;
    let is_untouched = other.take_ticket(hash, 0).await?.is_some();
    is_untouched
        .then_some(())
        .ok_or_else(|| StoreError::Invalid("both configurations name the same database".to_owned()))
}

/// Finds what a listing has left out.
fn compare_counts(source: RowCounts, target: RowCounts) -> Result<(), StoreError> {
    for (what, expected, found) in [
        ("accounts", source.accounts, target.accounts),
        ("rooms", source.rooms, target.rooms),
        ("files", source.files, target.files),
        ("documents", source.documents, target.documents),
    ] {
        if found < expected {
            return Err(StoreError::Corrupt(format!(
                "the source has {expected} {what}, and the copy only {found}"
            )));
        }
    }
    Ok(())
}

fn differs(what: impl std::fmt::Display) -> StoreError {
    StoreError::Invalid(format!("{what}: the target store holds different data"))
}

/// The copy of one room.
struct RoomCopy<'a> {
    from: &'a dyn Store,
    to: &'a dyn Store,
    room: RoomId,
}

impl RoomCopy<'_> {
    async fn copy_log(&self) -> Result<(), StoreError> {
        let Self { from, to, room } = *self;
        let Some((newest, header)) = newest_bucket(from, room).await? else { return Ok(()) };
        // A server that was killed may not have updated the derived tables.
        room_members_for_owner(from, room, header.member_seq).await?;
        derive_again(from, room, &header).await?;
        let kept = from.retention_state(room).await?;
        for bucket in 0..=newest {
            let source = from.bucket_header(room, bucket).await?;
            let source = source
                .ok_or_else(|| StoreError::Corrupt(format!("room {room}: bucket {bucket} is missing")))?;
            self.copy_bucket(bucket, &source, bucket >= kept.oldest).await?;
        }
        if kept.expired > 0 {
            to.set_expired(room, kept.expired).await?;
        }
        if kept.oldest > 0 {
            to.set_oldest_bucket(room, kept.oldest).await?;
        }
        Ok(())
    }

    async fn copy_bucket(
        &self,
        bucket: u64,
        source: &BucketHeader,
        has_rows: bool,
    ) -> Result<(), StoreError> {
        let begin = bucket * BUCKET_ROWS;
        let empty = BucketHeader {
            last_seq: begin,
            marks_upto: source.marks_upto.min(begin),
            member_seq: source.member_seq.min(begin),
            ..*source
        };
        let made = if has_rows { empty } else { *source };
        let mut now = match self.to.create_bucket(self.room, bucket, made).await? {
            CasOutcome::Applied(()) => made,
            CasOutcome::Refused(found) => found.ok_or_else(|| differs(format!("room {}", self.room)))?,
        };
        while now.last_seq < source.last_seq {
            let rows =
                self.from.rows_after(self.room, now.last_seq, source.last_seq, MAX_APPEND_ROWS).await?;
            let rows = next_append(rows);
            let epoch = rows.first().map(|row| row.epoch).ok_or_else(|| {
                StoreError::Corrupt(format!("room {}: rows after {} are missing", self.room, now.last_seq))
            })?;
            now = self.become_owner(bucket, now, epoch, source.owner).await?;
            now = self.append(now, rows).await?;
        }
        if now.last_seq == source.last_seq {
            self.become_owner(bucket, now, source.epoch, source.owner).await?;
        }
        Ok(())
    }

    async fn become_owner(
        &self,
        bucket: u64,
        now: BucketHeader,
        epoch: u64,
        owner: u128,
    ) -> Result<BucketHeader, StoreError> {
        if now.epoch == epoch {
            return Ok(now);
        }
        let last = Some(now.last_seq);
        match self.to.take_over(self.room, bucket, now.epoch, last, epoch, owner).await? {
            CasOutcome::Applied(()) => Ok(BucketHeader { epoch, owner, ..now }),
            CasOutcome::Refused(_) => Err(differs(format!("room {}", self.room))),
        }
    }

    async fn append(&self, now: BucketHeader, rows: Vec<Row>) -> Result<BucketHeader, StoreError> {
        let roster = rows.iter().rev().find(|row| row.changes_room()).map(|row| row.seq);
        // Taken from the rows, because the source's tables may lag behind.
        let deletions = rows.iter().filter_map(Row::deletion).collect();
        // No request outlasts a copy.
        let marks = rows.iter().filter_map(Row::mark).filter(|mark| !mark.expires()).collect();
        let thread_entries = rows.iter().filter_map(ThreadEntry::of).collect();
        let file_uses = rows.iter().flat_map(FileUse::of).collect();
        let append = Append {
            room: self.room,
            epoch: now.epoch,
            expected_last: now.last_seq,
            write_id: u128::from(now.last_seq) + 1,
            // The marks of earlier rows were written after their append.
            marks_upto: now.last_seq,
            member_seq: roster.unwrap_or(now.member_seq),
            rows,
            derived: DerivedUpdates::default(),
        };
        match self.to.append(&append).await? {
            CasOutcome::Applied(_) => {}
            CasOutcome::Refused(_) => return Err(differs(format!("room {}", self.room))),
        }
        let derived =
            DerivedUpdates { marks, deletions, thread_entries, file_uses, ..DerivedUpdates::default() };
        self.to.put_derived(self.room, &derived).await?;
        Ok(BucketHeader {
            last_seq: append.last(),
            marks_upto: append.marks_upto,
            member_seq: append.member_seq,
            ..now
        })
    }

    /// Copies members, writer marks, deletions, openings, invitations, the retention policy, reports and pins, and the room's record last,
    /// because it marks the others as complete. Returns the number of members.
    async fn copy_derived(&self) -> Result<u64, StoreError> {
        let Self { from, to, room } = *self;
        let mut count = 0;
        let mut pager = Pager::default();
        while pager.has_more() {
            let items = pager.advance(from.members(room, None, pager.cursor(), PAGE_ITEMS).await?);
            count += items.len() as u64;
            to.put_derived(room, &DerivedUpdates { members: items, ..DerivedUpdates::default() }).await?;
        }
        let mut after = None;
        loop {
            let marks = from.writer_marks(room, after, PAGE_ITEMS).await?;
            after = marks.last().map(|mark| mark.writer);
            if after.is_none() {
                break;
            }
            to.put_derived(room, &DerivedUpdates { marks, ..DerivedUpdates::default() }).await?;
        }
        let head = from.heads(&[room]).await?.first().copied().unwrap_or(0);
        let deletions = if head > 0 { from.deletions(room, 1, head).await? } else { Vec::new() };
        for deletions in deletions.chunks(PAGE_ITEMS) {
            to.put_derived(
                room,
                &DerivedUpdates { deletions: deletions.to_vec(), ..DerivedUpdates::default() },
            )
            .await?;
        }
        for invite in from.invites(room, 0).await? {
            to.create_invite(&invite).await?;
        }
        if let Some(policy) = from.retention_policy(room).await? {
            to.set_retention_policy(room, Some(policy)).await?;
        }
        accounts::copy_reports(from, to, room).await?;
        let pinned = pins::position(from, room).await?;
        if pinned > 0 {
            pins::set_position(to, room, pinned).await?;
        }
        let record = from.room(room).await?;
        let openings = from.openings(room).await?;
        to.put_derived(room, &DerivedUpdates { room: record, openings, ..DerivedUpdates::default() }).await?;
        Ok(count)
    }

    /// Compares the room in both stores, and returns its number of entries.
    async fn compare(&self, checksum: &mut crc32fast::Hasher) -> Result<u64, StoreError> {
        let Self { from, to, room } = *self;
        let unequal = |what: &str| StoreError::Corrupt(format!("room {room}: {what} differ after the copy"));
        let tops = (newest_bucket(from, room).await?, newest_bucket(to, room).await?);
        let head = |top: Option<(u64, BucketHeader)>| {
            top.map_or((0, 0, 0), |(_, header)| (header.last_seq, header.epoch, header.member_seq))
        };
        if head(tops.0) != head(tops.1) {
            return Err(unequal("the ends of the logs"));
        }
        let (last, ..) = head(tops.0);
        let (mut at, mut count): (Seq, u64) = (0, 0);
        loop {
            let ours = from.rows_after(room, at, last, PAGE_ITEMS).await?;
            if ours != to.rows_after(room, at, last, PAGE_ITEMS).await? {
                return Err(unequal("the entries"));
            }
            let Some(newest) = ours.last() else { break };
            at = newest.seq;
            count += ours.len() as u64;
            ours.iter().for_each(|row| checksum.update(&row.checksum().to_be_bytes()));
        }
        if from.room(room).await? != to.room(room).await? {
            return Err(unequal("the records"));
        }
        let mut pager = Pager::default();
        while pager.has_more() {
            let ours = from.members(room, None, pager.cursor(), PAGE_ITEMS).await?;
            if ours.items != to.members(room, None, pager.cursor(), PAGE_ITEMS).await?.items {
                return Err(unequal("the members"));
            }
            pager.advance(ours);
        }
        Ok(count)
    }
}

/// The leading rows that one append can take: all of one epoch, within the size limit.
fn next_append(mut rows: Vec<Row>) -> Vec<Row> {
    let epoch = rows.first().map(|row| row.epoch);
    let mut bytes = 0;
    let fits = rows.iter().enumerate().take_while(|(place, row)| {
        bytes += row.body.as_ref().map_or(0, |body| body.as_json().len());
        Some(row.epoch) == epoch && (*place == 0 || bytes <= MAX_APPEND_BYTES)
    });
    let count = fits.count();
    rows.truncate(count);
    rows
}
