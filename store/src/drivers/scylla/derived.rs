//! Writes the derived tables after the log. An append is acknowledged before that, unless it changes the room or its
//! members, or has a reply in a thread. Failed writes are repeated, and only the newest state of each room is kept in memory.

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use protocol::{FileId, RoomId, Seq, entry::Visibility};
use scylla::{
    serialize::{row::SerializeRow, value::SerializeValue},
    statement::prepared::PreparedStatement,
};
use tokio::{sync::Notify, time::timeout};

use super::{
    Core, batch, batch_values,
    codec::{int, member_values},
    rooms::{OPENINGS_BUCKET, directory_slot, index_slot},
    write_each,
};
use crate::{
    StoreError,
    backoff::Backoff,
    records::request_writers::REQUEST_MARK_MS,
    rules::reading::openings::Opening,
    traits::{
        enum_names::NamedEnum,
        listing,
        log::{Append, MAX_MARK_LAG, WriterMark, bucket_of},
        members::{DeletionRecord, DerivedUpdates, MemberRecord, Mention, RoomRecord},
    },
};

/// Upserts per batch, all in one partition.
const BATCH_ROWS: usize = 100;

/// Rooms whose progress is kept in memory. Forgetting one costs a repeated upsert.
const MAX_TRACKED_ROOMS: usize = 100_000;

/// The marks of writers and authors are delayed until this many rows are missing in them, …
const MAX_DELAYED_ROWS: u64 = MAX_MARK_LAG / 4;

/// … or for this time. Otherwise each message of a quiet room would cost a second write. A new owner reads the newest
/// rows anyway.
const MAX_DELAY: Duration = Duration::from_millis(500);

/// Writes derived tables in the background.
pub(super) struct DerivedWriter {
    core: Arc<Core>,
    rooms: Arc<Mutex<HashMap<RoomId, RoomProgress>>>,
}

/// The derived tables of one room.
#[derive(Default)]
struct RoomProgress {
    /// The tables include the log up to this entry.
    upto: Seq,
    /// The state of the room's task.
    task: TaskState,
    /// The updates to write next, with the entry that they lead to. Includes everything that may be missing in the
    /// tables.
    next: Option<(Seq, DerivedUpdates)>,
}

/// The background task that writes the tables of a room.
#[derive(Default)]
enum TaskState {
    #[default]
    None,
    /// Waits for further updates or the notification.
    Delayed(Arc<Notify>),
    Writing,
}

impl RoomProgress {
    /// Whether the updates can be delayed: only marks, for few rows.
    fn can_wait(&self) -> bool {
        self.next.as_ref().is_none_or(|(upto, derived)| {
            derived.has_only_marks() && upto.saturating_sub(self.upto) < MAX_DELAYED_ROWS
        })
    }

    /// Removes the read marks, mentions and inbox updates that are written. An owner learns of that one append later, and each costs a request.
    fn discard_written(&self, derived: &mut DerivedUpdates) {
        derived.author_marks.retain(|mark| mark.seq > self.upto);
        derived.mentions.retain(|mention| mention.seq > self.upto);
        derived.inbox.retain(|update| update.seq > self.upto);
    }
}

impl DerivedWriter {
    pub(super) fn new(core: Arc<Core>) -> Self {
        Self { core, rooms: Arc::default() }
    }

    /// Writes or schedules the updates of an append that is in the log. Returns the entry up to which the tables are known to be
    /// complete.
    pub(super) async fn write(&self, append: &Append) -> Seq {
        let Append { room, marks_upto, ref derived, .. } = *append;
        // A user who changes the room or its members usually reads the tables next. And a reply in a thread is not unread in the
        // room: after a crash, nothing would lead its followers to open the room, which has it claimed.
        let has_reply = derived.participants.last().is_some_and(|reply| reply.seq > append.expected_last);
        if (derived.room.is_some() || has_reply)
            && Box::pin(self.write_now(room, append.last(), derived.clone())).await
        {
            return append.last();
        }
        self.write_later(room, marks_upto, append.last(), derived).max(marks_upto)
    }

    /// One attempt to write the updates up to `upto`. Returns whether it succeeded.
    async fn write_now(&self, room: RoomId, upto: Seq, mut derived: DerivedUpdates) -> bool {
        if let Some(progress) = lock(&self.rooms).get(&room) {
            progress.discard_written(&mut derived);
        }
        let is_written = self.core.put_derived(room, &derived).await.is_ok();
        if is_written && let Some(progress) = lock(&self.rooms).get_mut(&room) {
            progress.upto = progress.upto.max(upto);
            progress.next.take_if(|(scheduled, _)| *scheduled <= upto);
        }
        is_written
    }

    /// Schedules updates for the log after `since` up to `upto`. They must include all earlier updates that were not
    /// confirmed. Returns the entry up to which the tables are known to be complete.
    fn write_later(&self, room: RoomId, since: Seq, upto: Seq, derived: &DerivedUpdates) -> Seq {
        let mut rooms = lock(&self.rooms);
        if rooms.len() >= MAX_TRACKED_ROOMS {
            rooms.retain(|_, room| !matches!(room.task, TaskState::None));
        }
        let progress = rooms.entry(room).or_default();
        progress.upto = progress.upto.max(since);
        progress.next = Some((upto, derived.clone()));
        let can_wait = progress.can_wait();
        match &progress.task {
            TaskState::Writing => {}
            TaskState::Delayed(woken) if !can_wait => woken.notify_one(),
            TaskState::Delayed(_) => {}
            TaskState::None => {
                let woken = Arc::new(Notify::new());
                progress.task = TaskState::Delayed(woken.clone());
                if !can_wait {
                    woken.notify_one();
                }
                tokio::spawn(write(self.core.clone(), self.rooms.clone(), room, woken));
            }
        }
        progress.upto
    }

    /// The entry up to which the tables of a room are known to be complete.
    pub(super) fn progress(&self, room: RoomId) -> Option<Seq> {
        lock(&self.rooms).get(&room).map(|progress| progress.upto)
    }

    /// Number of rooms whose tables are being written now.
    pub(super) fn writing(&self) -> u64 {
        lock(&self.rooms).values().filter(|room| matches!(room.task, TaskState::Writing)).count() as u64
    }
}

fn lock(rooms: &Mutex<HashMap<RoomId, RoomProgress>>) -> MutexGuard<'_, HashMap<RoomId, RoomProgress>> {
    rooms.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes the updates of a room until there are none left.
async fn write(
    core: Arc<Core>,
    rooms: Arc<Mutex<HashMap<RoomId, RoomProgress>>>,
    room: RoomId,
    woken: Arc<Notify>,
) {
    let mut backoff = Backoff::new(room.as_u128());
    loop {
        // Writes now in either case: after the notification or the delay.
        let _ = timeout(MAX_DELAY, woken.notified()).await;
        let Some((upto, derived)) = next(&rooms, room) else { return };
        match core.put_derived(room, &derived).await {
            Ok(()) => {
                backoff = Backoff::new(room.as_u128());
                if let Some(progress) = lock(&rooms).get_mut(&room) {
                    progress.upto = progress.upto.max(upto);
                }
            }
            Err(error) => {
                if backoff.tries() == 0 {
                    tracing::warn!(%room, %error, "could not write derived tables, trying again");
                }
                if let Some(progress) = lock(&rooms).get_mut(&room) {
                    progress.next.get_or_insert((upto, derived));
                }
                backoff.wait().await;
            }
        }
        schedule_next(&rooms, room, &woken);
    }
}

/// Takes the next updates, or marks the task as ended if there are none.
fn next(rooms: &Mutex<HashMap<RoomId, RoomProgress>>, room: RoomId) -> Option<(Seq, DerivedUpdates)> {
    match lock(rooms).entry(room) {
        Entry::Vacant(_) => None,
        Entry::Occupied(mut progress) => {
            let mut next = progress.get_mut().next.take();
            if let Some((_, derived)) = &mut next {
                progress.get().discard_written(derived);
            }
            progress.get_mut().task = if next.is_some() { TaskState::Writing } else { TaskState::None };
            next
        }
    }
}

/// Delays the next write, unless there are urgent updates.
fn schedule_next(rooms: &Mutex<HashMap<RoomId, RoomProgress>>, room: RoomId, woken: &Arc<Notify>) {
    if let Some(progress) = lock(rooms).get_mut(&room) {
        progress.task = TaskState::Delayed(woken.clone());
        if !progress.can_wait() {
            woken.notify_one();
        }
    }
}

impl Core {
    /// Upserts that ignore older states, because their timestamps are sequence numbers.
    pub(super) async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        self.put_members(room, &derived.members).await?;
        let independent = async {
            tokio::try_join!(
                self.put_deletions(room, &derived.deletions),
                self.put_mentions(room, &derived.mentions),
                self.put_inbox_updates(room, &derived.inbox),
                self.put_thread_entries(room, &derived.thread_entries),
                self.put_followers(room, &derived.participants),
                self.put_file_uses(room, &derived.file_uses),
                self.put_openings(room, &derived.openings),
                self.put_marks(room, &derived.marks),
                self.put_read_marks(room, derived.read_marks(room)),
            )
        };
        Box::pin(independent).await?;
        // After the replies and their followers: once an author has read a reply, these are complete.
        self.put_thread_marks(room, &derived.participants).await?;
        for (invite, uses) in &derived.invites {
            let values = (i64::from(*uses), i64::from(*uses), room.to_bytes(), invite.to_bytes());
            self.upsert(&self.statements.put_invite_uses, values).await?;
        }
        // The room's record comes last, because it shows up to which entry the other tables are complete.
        match &derived.room {
            Some(record) => self.put_room(record).await,
            None => Ok(()),
        }
    }

    async fn put_room(&self, record: &RoomRecord) -> Result<(), StoreError> {
        let id = record.room.to_bytes();
        self.upsert(&self.statements.put_index, (index_slot(record.room), id)).await?;
        let listed = record.visibility == Visibility::Public && !record.deleted;
        let directory = (
            directory_slot(record.room),
            id,
            listing::name_key(&record.name),
            listed,
            int(record.applied_seq),
        );
        self.upsert(&self.statements.put_directory, directory).await?;
        self.put_topic(record).await?;
        // The driver takes tuples of at most 16 values.
        let values: &[&(dyn SerializeValue + Sync)] = &[
            &id,
            &record.visibility.name(),
            &record.durability.name(),
            &record.history.name(),
            &record.name,
            &record.topic,
            &i64::from(record.slow_mode_s),
            &int(record.created_at),
            &record.created_by.to_bytes(),
            &int(record.joined),
            &record.deleted,
            &int(record.applied_seq),
            &record.avatar.map(FileId::to_bytes),
            &record.encryption_column(),
            &record.archived,
            &record.permissions_column(),
            &int(record.applied_seq),
        ];
        self.upsert(&self.statements.put_room, values).await
    }

    async fn put_members(&self, room: RoomId, members: &[MemberRecord]) -> Result<(), StoreError> {
        let values: Vec<_> = members.iter().map(|member| member_values(room, member)).collect();
        self.upsert_partition(&self.statements.put_member, &values).await?;
        let put = |member| self.upsert(&self.statements.put_user_room, member_values(room, &member));
        write_each(members.to_vec(), put).await
    }

    async fn put_deletions(&self, room: RoomId, deletions: &[DeletionRecord]) -> Result<(), StoreError> {
        for deletions in
            deletions.chunk_by(|one, next| bucket_of(one.target.max(1)) == bucket_of(next.target.max(1)))
        {
            let values = deletions.iter().map(|deletion| {
                let bucket = int(bucket_of(deletion.target.max(1)));
                (room.to_bytes(), bucket, int(deletion.target), int(deletion.by), int(deletion.by))
            });
            self.upsert_partition(&self.statements.put_mask, &values.collect::<Vec<_>>()).await?;
        }
        Ok(())
    }

    async fn put_mentions(&self, room: RoomId, mentions: &[Mention]) -> Result<(), StoreError> {
        let put = |Mention { user, seq, concern }| async move {
            let (user, room, seq) = (user.to_bytes(), room.to_bytes(), int(seq));
            match concern.column() {
                None => self.upsert(&self.statements.put_mention, (user, room, seq, seq)).await,
                Some(own) => self.upsert(&self.statements.put_own_message, (user, room, seq, own, seq)).await,
            }
        };
        write_each(mentions.to_vec(), put).await
    }

    async fn put_openings(&self, room: RoomId, openings: &[Opening]) -> Result<(), StoreError> {
        let values = openings.iter().map(|opening| {
            let seq = int(opening.seq);
            (room.to_bytes(), OPENINGS_BUCKET, seq, opening.to.code(), seq)
        });
        self.upsert_partition(&self.statements.put_mask, &values.collect::<Vec<_>>()).await
    }

    async fn put_marks(&self, room: RoomId, marks: &[WriterMark]) -> Result<(), StoreError> {
        let values = marks.iter().map(|mark| {
            let ttl = if mark.expires() { (REQUEST_MARK_MS / 1_000) as i32 } else { 0 };
            (room.to_bytes(), mark.writer.to_bytes(), int(mark.n), int(mark.seq), ttl, int(mark.seq))
        });
        self.upsert_partition(&self.statements.put_mark, &values.collect::<Vec<_>>()).await
    }

    /// Upserts rows of one partition in batches.
    async fn upsert_partition<V: SerializeRow + Sync>(
        &self,
        statement: &PreparedStatement,
        values: &[V],
    ) -> Result<(), StoreError> {
        for values in values.chunks(BATCH_ROWS) {
            if let [values] = values {
                self.upsert(statement, values).await?;
                continue;
            }
            let mut batch = batch(&vec![statement; values.len()]);
            batch.set_is_idempotent(true);
            let began = Instant::now();
            let done = self.connection.execute_batch(&batch, &batch_values(values)).await;
            self.counts.metrics.write(began, self.record_upsert(done))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use protocol::WriterId;

    use super::*;
    use crate::traits::members::DeletionRecord;

    fn marks() -> DerivedUpdates {
        let mark = WriterMark { writer: WriterId::from_u128(1), n: 1, seq: 1 };
        DerivedUpdates { marks: vec![mark], ..DerivedUpdates::default() }
    }

    fn room(upto: Seq, next: Option<(Seq, DerivedUpdates)>) -> RoomProgress {
        RoomProgress { upto, next, ..RoomProgress::default() }
    }

    #[test]
    fn only_writer_marks_of_few_rows_are_delayed() {
        assert!(room(10, None).can_wait());
        assert!(room(10, Some((10 + MAX_DELAYED_ROWS - 1, marks()))).can_wait());
        assert!(!room(10, Some((10 + MAX_DELAYED_ROWS, marks()))).can_wait(), "enough of them");
        let deletion = DerivedUpdates { deletions: vec![DeletionRecord { target: 1, by: 11 }], ..marks() };
        assert!(!room(10, Some((11, deletion))).can_wait(), "readers ask for deletions");
    }
}
