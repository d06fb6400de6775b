//! Read marks, last-seen times and the audit log.

use std::collections::HashMap;

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};

use super::{
    Core, MAX_LISTED, ScyllaStore,
    codec::{Id, int, limit, position},
    decode::Decode,
    write_each,
};
use crate::{
    Audit, Listing, Marks, StoreError, Threads,
    traits::{
        audit::{AuditRecord, Redaction},
        listing,
        marks::{AuthorMark, MAX_MENTIONS, ReadMark, WRONG_CLOCK},
        members::{Concern, Mention},
        paging::Pager,
        threads::MAX_FOLLOWED,
    },
};

const DAY: Millis = 24 * 60 * 60 * 1000;

/// Days per query for days with audit records.
const DAYS: i32 = 32;

impl Core {
    pub(super) async fn put_read_marks(
        &self,
        room: RoomId,
        marks: Vec<AuthorMark>,
    ) -> Result<(), StoreError> {
        write_each(marks, |AuthorMark { user, seq }| self.put_read_mark(user, room, seq)).await
    }

    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        self.upsert(&self.statements.put_read_mark, (int(seq), int(seq), user.to_bytes(), room.to_bytes()))
            .await
    }

    async fn audit_of_day(
        &self,
        day: i64,
        before: &AuditPosition,
        most: usize,
    ) -> Result<Vec<(AuditPosition, AuditRecord)>, StoreError> {
        let values = (day, before.at, &before.id[..], limit(most));
        type Columns = (i64, Vec<u8>, Vec<u8>, String, String, String, String);
        let found: Vec<Columns> = self.rows(&self.statements.audit, values).await?;
        let record = |(at, id, actor, action, subject, address, detail): Columns| {
            let actor = if actor.is_empty() { None } else { Some(UserId::decode(actor)?) };
            let address = Some(address).filter(|address| !address.is_empty());
            let record = AuditRecord { at: at.cast_unsigned(), actor, action, subject, address, detail };
            Ok((AuditPosition { at, id }, record))
        };
        found.into_iter().map(record).collect()
    }
}

#[async_trait]
impl Marks for ScyllaStore {
    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, StoreError> {
        let core = &self.core;
        let seq = seq.min(position(seq).cast_unsigned());
        core.put_read_mark(user, room, seq).await?;
        Ok(self.read_marks(user, &[room]).await?.into_iter().fold(seq, Seq::max))
    }

    async fn put_read_marks(&self, marks: &[ReadMark]) -> Result<(), StoreError> {
        write_each(marks.to_vec(), |ReadMark { user, room, seq }| self.core.put_read_mark(user, room, seq))
            .await
    }

    async fn read_marks(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        let (core, mut marks) = (&self.core, Vec::with_capacity(rooms.len()));
        for rooms in rooms.chunks(MAX_LISTED) {
            let ids: Vec<_> = rooms.iter().map(|room| room.to_bytes()).collect();
            // A row that a restore has inserted outlasts the deletion of its mark.
            let found: Vec<(RoomId, Option<Seq>)> =
                core.rows(&core.statements.read_marks, (user.to_bytes(), &ids)).await?;
            let mark = |id: &RoomId| {
                found.iter().find(|(room, _)| room == id).and_then(|(_, seq)| *seq).unwrap_or(0)
            };
            marks.extend(rooms.iter().map(mark));
        }
        Ok(marks)
    }

    async fn mentions(&self, user: UserId) -> Result<Vec<(RoomId, Mention)>, StoreError> {
        let found =
            self.core.rows(&self.core.statements.mentions, (user.to_bytes(), limit(MAX_MENTIONS))).await?;
        let mention = |(room, seq, own)| (room, Mention { user, seq, concern: Concern::from_column(own) });
        Ok(found.into_iter().map(mention).collect())
    }

    async fn mentions_upto(&self, user: UserId, room: RoomId, upto: Seq) -> Result<Vec<Mention>, StoreError> {
        let values = (user.to_bytes(), room.to_bytes(), int(upto), limit(MAX_MENTIONS));
        let found = self.core.rows(&self.core.statements.mentions_upto, values).await?;
        let mention = |(seq, own)| Mention { user, seq, concern: Concern::from_column(own) };
        Ok(found.into_iter().rev().map(mention).collect())
    }

    async fn delete_mentions(&self, user: UserId, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        let values = (int(upto), user.to_bytes(), room.to_bytes(), int(upto));
        self.core.upsert(&self.core.statements.drop_mentions, values).await
    }

    async fn put_last_seen(&self, user: UserId, at: Millis) -> Result<(), StoreError> {
        let (core, at) = (&self.core, position(at));
        let found: Option<(i64, i64)> =
            core.first(&core.statements.last_seen_written, (user.to_bytes(),)).await?;
        let (seen, written) = found.unwrap_or_default();
        if (at..=at.saturating_add(int(WRONG_CLOCK))).contains(&seen) {
            return Ok(());
        }
        // The time is its own timestamp, unless a clock that was ahead has used a higher one.
        core.upsert(&core.statements.put_last_seen, (at.max(written + 1), at, user.to_bytes())).await
    }

    /// Each value is deleted with its own timestamp, so that later marks of an account that is enabled again still count.
    async fn delete_marks(&self, user: UserId, room: RoomId) -> Result<(), StoreError> {
        let core = &self.core;
        for seq in self.read_marks(user, &[room]).await? {
            core.upsert(
                &core.statements.put_read_mark,
                (int(seq), None::<i64>, user.to_bytes(), room.to_bytes()),
            )
            .await?;
        }
        loop {
            let mut threads = self.threads_in(user, room).await?;
            threads.retain(|thread| thread.following.is_some() || thread.read > 0);
            let has_more = threads.len() == MAX_FOLLOWED;
            write_each(threads, |thread| core.delete_followed_thread(user, thread)).await?;
            if !has_more {
                return Ok(());
            }
        }
    }

    async fn delete_last_seen(&self, user: UserId) -> Result<(), StoreError> {
        let core = &self.core;
        let found: Option<(i64, i64)> =
            core.first(&core.statements.last_seen_written, (user.to_bytes(),)).await?;
        let Some((_, written)) = found else { return Ok(()) };
        core.upsert(&core.statements.drop_last_seen, (written, user.to_bytes())).await
    }

    async fn last_seen(&self, users: &[UserId]) -> Result<Vec<Option<Millis>>, StoreError> {
        let found = self.core.rows_of_users(&self.core.statements.last_seen, users).await?;
        let seen: HashMap<UserId, Millis> = found.into_iter().collect();
        Ok(users.iter().map(|user| seen.get(user).copied()).collect())
    }
}

/// The position of an audit record. Records of the same millisecond are ordered by id, in the order in which a server
/// wrote them.
#[derive(Debug, Clone, PartialEq, Eq)]
struct AuditPosition {
    at: i64,
    id: Vec<u8>,
}

impl AuditPosition {
    fn day(&self) -> i64 {
        self.at / int(DAY)
    }

    fn cursor(&self) -> String {
        let id: String = self.id.iter().map(|byte| format!("{byte:02x}")).collect();
        format!("{}.{id}", self.at)
    }

    fn parse(cursor: &str) -> Option<Self> {
        let (at, id) = cursor.split_once('.')?;
        let id = u128::from_str_radix(id, 16).ok().filter(|_| id.len() == 32)?;
        Some(Self { at: at.parse().ok()?, id: id.to_be_bytes().to_vec() })
    }
}

impl Core {
    async fn put_audit(&self, position: &AuditPosition, record: &AuditRecord) -> Result<(), StoreError> {
        let values = (
            position.day(),
            position.at,
            &position.id[..],
            record.actor.map_or_else(Vec::new, |actor| actor.to_bytes().to_vec()),
            &record.action,
            &record.subject,
            record.address.as_deref().unwrap_or_default(),
            &record.detail,
        );
        self.upsert(&self.statements.put_audit, values).await
    }

    async fn audit_page(
        &self,
        cursor: Option<&str>,
        most: usize,
    ) -> Result<Listing<(AuditPosition, AuditRecord)>, StoreError> {
        let most = listing::clamp_limit(most);
        let newest = AuditPosition { at: i64::MAX, id: vec![0xff; 16] };
        let before = match cursor {
            None => newest,
            Some(cursor) => AuditPosition::parse(cursor).ok_or_else(listing::invalid_cursor)?,
        };
        let mut found = Vec::new();
        let mut day = before.day();
        'walk: loop {
            let values = (day, DAYS);
            let days: Vec<(i64,)> = self.rows(&self.statements.audit_days, values).await?;
            for (day,) in &days {
                found.extend(self.audit_of_day(*day, &before, most + 1 - found.len()).await?);
                if found.len() > most {
                    break 'walk;
                }
            }
            match days.last() {
                Some((last,)) if days.len() == DAYS as usize => day = last - 1,
                _ => break,
            }
        }
        Ok(listing::paginate(found, most, |(position, _)| position.cursor()))
    }
}

#[async_trait]
impl Audit for ScyllaStore {
    async fn record(&self, record: &AuditRecord) -> Result<(), StoreError> {
        let core = &self.core;
        let position = AuditPosition { at: position(record.at), id: self.next_audit_id().to_vec() };
        core.upsert(&core.statements.put_audit_day, (position.day(),)).await?;
        core.put_audit(&position, record).await
    }

    async fn audit(&self, cursor: Option<&str>, most: usize) -> Result<Listing<AuditRecord>, StoreError> {
        let Listing { items, next } = self.core.audit_page(cursor, most).await?;
        Ok(Listing { items: items.into_iter().map(|(_, record)| record).collect(), next })
    }

    async fn redact_audit(&self, redaction: &Redaction) -> Result<(), StoreError> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for (position, record) in pager.advance(self.core.audit_page(pager.cursor(), usize::MAX).await?) {
                if record.at < redaction.since {
                    return Ok(());
                }
                if let Some(redacted) = redaction.apply(&record) {
                    self.core.put_audit(&position, &redacted).await?;
                }
            }
        }
        Ok(())
    }

    /// Deletes whole days, which are one partition each.
    async fn delete_audit_before(&self, at: Millis) -> Result<bool, StoreError> {
        let core = &self.core;
        let last_over = position(at) / int(DAY) - 1;
        let days: Vec<(i64,)> = core.rows(&core.statements.audit_days, (last_over, DAYS)).await?;
        for (day,) in &days {
            core.upsert(&core.statements.drop_audit, (day,)).await?;
            // Must be last: until then, the next run finds the day again.
            core.upsert(&core.statements.drop_audit_day, (day,)).await?;
        }
        Ok(days.len() == DAYS as usize)
    }
}

impl ScyllaStore {
    /// A unique id, larger than all earlier ones of this process.
    fn next_audit_id(&self) -> Id {
        let count = self.audit_count.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let mut id: Id = [0; 16];
        id[..8].copy_from_slice(&count.to_be_bytes());
        // The driver creates a random id per session.
        id[8..].copy_from_slice(&self.core.session().session_id().as_bytes()[8..]);
        id
    }
}
