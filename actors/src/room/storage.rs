//! What a room asks of the store. Each request runs in a task that casts the answer to the actor, so the room never
//! waits.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use protocol::{RoomId, Seq, UserId, WriterId};
use ractor::ActorRef;
use store::{
    Store, StoreError,
    records::groups::is_group,
    rules::{
        owner::{AppendBatch, AppendResult},
        people::group_names,
        removal::{
            erasure::{self, EraseError},
            retention::{self, RunTime},
        },
    },
    traits::log::AppendPermit,
};
use telemetry::TraceContext;

use super::{
    Phase, RoomActor, RoomActorState, RoomMessage, spans,
    state::io::{ErasedPart, RoomInput, TargetEntry},
};
use crate::messages::ReadPosition;

/// Buckets that one step of a retention run handles. A stopping server may have to wait for one step.
const BUCKETS_AT_ONCE: u64 = 8;
/// The pause before deleted content is removed again after the store has failed.
const ERASE_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// Requests to the store.
impl RoomActor {
    pub(super) fn request_append_permit(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let store = Arc::clone(&self.context.environment.store);
        if let Some(permit) = store.try_append_permit() {
            return self.append_permitted(myself, actor, permit);
        }
        let myself = myself.clone();
        tokio::spawn(async move { myself.cast(RoomMessage::AppendPermitted(store.append_permit().await)) });
    }

    pub(super) fn append_permitted(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        permit: AppendPermit,
    ) {
        actor.append_permit = Some(permit);
        self.decide(myself, actor, RoomInput::AppendPermitted);
        // Returned to the store if there was nothing to append.
        actor.append_permit = None;
    }

    pub(super) fn append(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        (rows, derived): (Vec<store::traits::log::Row>, store::traits::members::DerivedUpdates),
        traces: &[TraceContext],
    ) {
        let Phase::Serving { ownership, .. } = &mut actor.phase else { return };
        let ownership = ownership.take().expect("the state has one append in flight at most");
        let (store, myself) = (Arc::clone(&self.context.environment.store), myself.clone());
        actor.write_id = actor.write_id.wrapping_add(1);
        let batch = AppendBatch { rows, write_id: actor.write_id, derived };
        let (permit, span) = (actor.append_permit.take(), self.begin_append_span(traces, batch.rows.len()));
        let counters = Arc::clone(&self.context.audiences.counters);
        tokio::spawn(async move {
            let (entries, began) = (batch.rows.len(), Instant::now());
            let end = ownership.append(&*store, batch).await;
            drop(permit);
            counters.appended(entries, began.elapsed(), &end);
            let trace = span.context();
            spans::end_append_span(span, &end);
            // If the actor has ended, the next claim finds out whether the append was stored.
            let _ = myself.cast(RoomMessage::Appended { end, trace });
        });
    }

    pub(super) fn appended(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        end: AppendResult,
    ) {
        let (input, returned) = match end {
            AppendResult::Committed(ownership) => {
                (Some(RoomInput::Appended { marked_upto: ownership.marks_upto() }), Some(ownership))
            }
            AppendResult::Refused(ownership, error) => {
                tracing::warn!(room.id = %self.id, %error, "the database refused an append");
                (Some(RoomInput::AppendRefused(error)), Some(ownership))
            }
            AppendResult::Fenced { committed } => {
                tracing::info!(room.id = %self.id, committed, "another owner has the room");
                if let (false, Phase::Serving { state, .. }) = (committed, &mut actor.phase) {
                    state.return_group();
                }
                (committed.then_some(RoomInput::Appended { marked_upto: 0 }), None)
            }
            AppendResult::Broken(reason) => {
                tracing::error!(room.id = %self.id, reason, "the log contradicts its owner: the room stops");
                (None, None)
            }
        };
        let is_owner = returned.is_some() && !actor.is_replaced;
        if let Phase::Serving { ownership, state } = &mut actor.phase {
            *ownership = returned;
            state.set_owner(is_owner);
        }
        if let Some(input) = input {
            self.decide(myself, actor, input);
            self.appended_upto(myself, actor);
        }
        if !is_owner {
            // Whoever waits for an answer asks the next owner.
            self.retire(myself, actor);
            self.announce_end(actor);
        }
    }

    pub(super) fn load_writer(&self, myself: &ActorRef<RoomMessage>, writer: WriterId) {
        let (store, id, myself) = (Arc::clone(&self.context.environment.store), self.id, myself.clone());
        tokio::spawn(async move {
            let mark = store.writer_mark(id, writer).await;
            let _ = myself.cast(RoomMessage::WriterLoaded { writer, mark });
        });
    }

    pub(super) fn load_block(
        &self,
        myself: &ActorRef<RoomMessage>,
        writer: WriterId,
        person: UserId,
        owner: UserId,
    ) {
        let (store, myself) = (Arc::clone(&self.context.environment.store), myself.clone());
        tokio::spawn(async move {
            let is_blocked = store.blocked_by(person).await.map(|blocked| blocked.contains(&owner));
            myself.cast(RoomMessage::BlockLoaded { writer, is_blocked })
        });
    }

    pub(super) fn load_read_mark(
        &self,
        myself: &ActorRef<RoomMessage>,
        writer: WriterId,
        user: UserId,
        thread: Option<Seq>,
        mentions_upto: Seq,
    ) {
        let (store, room, myself) = (Arc::clone(&self.context.environment.store), self.id, myself.clone());
        tokio::spawn(async move {
            let mark = match thread {
                Some(root) => store.thread_of(user, room, root).await.map(|thread| thread.read),
                None => seen_upto(&*store, user, room, mentions_upto).await,
            };
            myself.cast(RoomMessage::ReadMarkLoaded { writer, mark })
        });
    }

    pub(super) fn load_target(&self, myself: &ActorRef<RoomMessage>, writer: WriterId, target: Seq) {
        let (store, id, myself) = (Arc::clone(&self.context.environment.store), self.id, myself.clone());
        tokio::spawn(async move {
            let found = target_of(&*store, id, target).await;
            let _ = myself.cast(RoomMessage::TargetLoaded { writer, target, found });
        });
    }

    /// Removes old entries. Runs beside the appends and never delays them.
    pub(super) fn retain(&self, myself: &ActorRef<RoomMessage>) {
        let (environment, id, myself) = (self.context.environment.clone(), self.id, myself.clone());
        tokio::spawn(async move {
            let (default, clock) = (environment.settings.retention, &environment.clock);
            let now = clock.trusted_now().map_or_else(|| RunTime::Untrusted(clock.now()), RunTime::Trusted);
            let part = retention::run(&*environment.store, id, default, now, BUCKETS_AT_ONCE).await;
            match &part {
                Ok(removed) if removed.buckets > 0 => {
                    tracing::info!(room.id = %id, buckets = removed.buckets, first = removed.first, "old entries removed");
                }
                Ok(_) => {}
                Err(error) => tracing::warn!(room.id = %id, %error, "old entries not removed"),
            }
            // If the actor has ended, the next one continues.
            let _ = myself.cast(RoomMessage::RetentionPartDone(part));
        });
    }

    /// Removes the content of deleted entries. Runs beside the appends.
    pub(super) fn erase_deleted(&self, myself: &ActorRef<RoomMessage>, first: Seq, head: Seq) {
        let (environment, id, myself) = (self.context.environment.clone(), self.id, myself.clone());
        tokio::spawn(async move {
            let now = environment.clock.now();
            let run = erasure::run_deleted(&*environment.store, id, first, head, now);
            let run = run.await.inspect_err(|error| {
                tracing::warn!(room.id = %id, %error, "deleted content is hidden, but not yet removed from the database");
            });
            // If the actor has ended, the next one looks for what is left.
            match run {
                Ok(_) | Err(StoreError::Corrupt(_) | StoreError::Invalid(_)) => {
                    let _ = myself.cast(RoomMessage::DeletedErased { repeat_from: None });
                }
                Err(_) => drop(myself.send_after(ERASE_AGAIN_AFTER, move || RoomMessage::DeletedErased {
                    repeat_from: Some(first),
                })),
            }
        });
    }

    /// Removes what a user has written from these entries. Runs beside the appends: the two meet in the database only
    /// when a row of the newest bucket is erased.
    pub(super) fn erase(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &RoomActorState,
        user: UserId,
        after: Seq,
        upto: Seq,
    ) {
        let Phase::Serving { state, .. } = &actor.phase else { return };
        let (store, id, myself) = (Arc::clone(&self.context.environment.store), self.id, myself.clone());
        let epoch = state.epoch();
        tokio::spawn(async move {
            let part = erase_part(&*store, id, epoch, user, after, upto).await;
            if let Err(error) = &part {
                tracing::warn!(room.id = %id, %error, "erasure not finished");
            }
            // If the actor has ended, the caller is told to ask again.
            let _ = myself.cast(RoomMessage::ErasurePartDone(part));
        });
    }
}

/// Names and counts first: the erasure of the user's rows ends with the check that this is still the owner.
async fn erase_part(
    store: &dyn Store,
    id: RoomId,
    epoch: u64,
    user: UserId,
    after: Seq,
    upto: Seq,
) -> Result<ErasedPart, EraseError> {
    let names = if is_group(id) { group_names::erase(store, id, upto, None).await? } else { None };
    store::rules::read_marks::unread::erased::record(store, id, Some(user), after, upto).await?;
    let rows = erasure::run(store, id, epoch, user, after, upto).await?;
    Ok(ErasedPart { rows, names: names.map(Box::new) })
}

/// The user's read mark, or `mentions_upto` if that is later and no unread message mentions the user.
async fn seen_upto(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
    mentions_upto: Seq,
) -> Result<Seq, StoreError> {
    let mark = store.read_marks(user, &[room]).await?.pop().unwrap_or(0);
    if mark >= mentions_upto {
        return Ok(mark);
    }
    let marks = [(room, mark)];
    let (mut logs, mentions) = tokio::try_join!(store.log_counts(&marks), store.mentions_in(user, room))?;
    let unread = ReadPosition::counted(mark, &logs.pop().unwrap_or_default(), mentions.into_iter());
    Ok(if unread.mentions == 0 { mentions_upto } else { mark })
}

/// Reads what has to be known of an entry to edit or delete it.
async fn target_of(store: &dyn Store, id: RoomId, target: Seq) -> Result<Option<TargetEntry>, StoreError> {
    let found = store::rules::reading::deleted::row_at(store, id, target).await?;
    Ok(found.map(|(row, is_masked)| TargetEntry::new(row.from, &row.kind, row.body.as_ref(), is_masked)))
}
