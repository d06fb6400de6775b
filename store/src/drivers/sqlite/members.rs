//! Rooms, members and invitations in SQLite.

use async_trait::async_trait;
use protocol::{FileId, InviteId, Millis, RoomId, Seq, UserId};
use rusqlite::{Connection, Row, params};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    documents::put_inbox_update,
    marks,
    query::ConnectionExt,
    retention, threads,
};
use crate::{
    Listing, Members, RoomLog, StoreError,
    records::request_writers::REQUEST_MARK_MS,
    rules::{
        people::search::RoomSearch,
        reading::openings::{MAX_OPENINGS, OpenedTo, Opening},
        removal::retention::RetentionPolicy,
    },
    traits::{
        enum_names::NamedEnum,
        listing,
        log::WriterMark,
        members::{
            DeletionRecord, DerivedUpdates, InviteRecord, MemberRecord, MemberState, RoomRecord, UserRoom,
        },
    },
};

const ROOM: &str = "room.room, visibility, durability, history, name, topic, slow_mode_s, created_at, created_by, \
                    joined, deleted, applied_seq, room.avatar, encryption, archived, permissions";
const MEMBER: &str =
    "member.user, member.state, role, muted_until, blocked, joined_seq, changed_seq, member.invite";
const INVITE: &str = "room, invite, secret_hash, created_by, created_at, expires_at, max_uses, uses, revoked";
/// Number of columns in [`ROOM`]. Those of [`MEMBER`] follow them in joined rows.
const ROOM_COLUMNS: usize = 16;
/// The `expires_at` of a writer mark until [`expire_marks`] finds it. An append has no trusted clock.
const UNDATED: i64 = i64::MAX;

#[async_trait]
impl Members for SqliteStore {
    async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError> {
        self.read(move |db| self::room(db, room)).await
    }

    async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError> {
        let rooms = rooms.to_vec();
        self.read(move |db| rooms.into_iter().filter_map(|room| self::room(db, room).transpose()).collect())
            .await
    }

    async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError> {
        let after: Option<RoomId> = listing::parse_cursor(cursor)?;
        let (search, limit) = (RoomSearch::new(text), listing::clamp_limit(limit));
        self.read(move |db| {
            let (name, room) = match after {
                None => (String::new(), RoomId::from_u128(0)),
                Some(room) => {
                    let last = self::room(db, room)?.ok_or_else(listing::invalid_cursor)?;
                    (listing::name_key(&last.name), room)
                }
            };
            let sql = format!(
                "SELECT {ROOM} FROM room WHERE visibility = 'public' AND deleted = 0
                 AND (name_key, room) > (?1, ?2) ORDER BY name_key, room"
            );
            let mut query = db.prepare_cached(&sql)?;
            let mut rows = query.query(params![name, room.to_bytes()])?;
            let mut items = Vec::new();
            while items.len() <= limit
                && let Some(row) = rows.next()?
            {
                items.extend(Some(room_record(row)?).filter(|room| search.finds(room)));
            }
            Ok(listing::paginate(items, limit, |room| room.room.to_string()))
        })
        .await
    }

    async fn all_rooms(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<RoomRecord>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let sql = format!("SELECT {ROOM} FROM room WHERE room > ?1 ORDER BY room LIMIT ?2");
        let items = self.all(sql, (after, codec::rows(limit + 1)), room_record).await?;
        Ok(listing::paginate(items, limit, |room| room.room.to_string()))
    }

    async fn retention_policy(&self, room: RoomId) -> Result<Option<RetentionPolicy>, StoreError> {
        self.read(move |db| retention::policy(db, room)).await
    }

    async fn erase_room_texts(&self, record: &RoomRecord) -> Result<(), StoreError> {
        self.run(
            "UPDATE room SET name = '', name_key = '', topic = '' WHERE room = ?1",
            [record.room.to_bytes()],
        )
        .await
    }

    async fn set_retention_policy(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), StoreError> {
        self.write(move |db| retention::set_policy(db, room, policy)).await
    }

    async fn member(&self, room: RoomId, user: UserId) -> Result<Option<MemberRecord>, StoreError> {
        let sql = format!("SELECT {MEMBER} FROM member WHERE room = ?1 AND user = ?2");
        self.first(sql, [room.to_bytes(), user.to_bytes()], |row| member_record(row, 0)).await
    }

    async fn members(
        &self,
        room: RoomId,
        state: Option<MemberState>,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let sql = format!(
            "SELECT {MEMBER} FROM member WHERE room = ?1 AND user > ?2 AND (?3 IS NULL OR state = ?3)
                 ORDER BY user LIMIT ?4"
        );
        let values = (room.to_bytes(), after, state.map(MemberState::name), codec::rows(limit + 1));
        let items = self.all(sql, values, |row| member_record(row, 0)).await?;
        Ok(listing::paginate(items, limit, |member| member.user.to_string()))
    }

    async fn rooms_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRoom>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let sql = format!(
            "SELECT {ROOM}, {MEMBER} FROM member JOIN room ON room.room = member.room
                 WHERE member.user = ?1 AND member.room > ?2 AND member.state IN ('joined', 'invited')
                 AND room.deleted = 0 ORDER BY member.room LIMIT ?3"
        );
        let user_room = |row: &Row<'_>| {
            Ok(UserRoom { room: room_record(row)?, member: member_record(row, ROOM_COLUMNS)? })
        };
        let items = self.all(sql, (user.to_bytes(), after, codec::rows(limit + 1)), user_room).await?;
        Ok(listing::paginate(items, limit, |room| room.room.room.to_string()))
    }

    async fn rooms_ever_of(
        &self,
        user: UserId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomId>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let sql = "SELECT room FROM member WHERE user = ?1 AND room > ?2 ORDER BY room LIMIT ?3";
        let values = (user.to_bytes(), after, codec::rows(limit + 1));
        let items = self.all(sql, values, |row| codec::room_id(row, 0)).await?;
        Ok(listing::paginate(items, limit, RoomId::to_string))
    }

    async fn sharing_a_room(&self, user: UserId, others: &[UserId]) -> Result<Vec<UserId>, StoreError> {
        let others = others.to_vec();
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT 1 FROM member AS theirs
                 JOIN member AS own ON own.room = theirs.room AND own.user = ?1 AND own.state = 'joined'
                 JOIN room ON room.room = theirs.room AND room.deleted = 0
                 WHERE theirs.user = ?2 AND theirs.state = 'joined'
                 AND (room.visibility != 'direct' OR (own.role = 'owner' AND theirs.role = 'owner'))
                 AND NOT EXISTS (SELECT 1 FROM block WHERE user = ?1 AND other = ?2)
                 AND NOT EXISTS (SELECT 1 FROM block WHERE user = ?2 AND other = ?1) LIMIT 1",
            )?;
            let mut sharing = Vec::new();
            for other in others {
                if query.exists([user.to_bytes(), other.to_bytes()])? {
                    sharing.push(other);
                }
            }
            Ok(sharing)
        })
        .await
    }

    async fn deletions(&self, room: RoomId, from: Seq, upto: Seq) -> Result<Vec<DeletionRecord>, StoreError> {
        let sql =
            "SELECT target, by_seq FROM mask WHERE room = ?1 AND target BETWEEN ?2 AND ?3 ORDER BY target";
        let deletion = |row: &Row<'_>| Ok(DeletionRecord { target: row.number(0)?, by: row.number(1)? });
        self.all(sql, (room.to_bytes(), int(from), int(upto)), deletion).await
    }

    async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError> {
        let sql = "SELECT target, by_seq FROM mask WHERE room = ?1 AND target < 0 ORDER BY target LIMIT ?2";
        let opening = |row: &Row<'_>| {
            let seq: i64 = row.value(0)?;
            Ok(Opening { seq: seq.unsigned_abs(), to: OpenedTo::from_code(row.value(1)?) })
        };
        let mut openings = self.all(sql, (room.to_bytes(), codec::rows(MAX_OPENINGS)), opening).await?;
        openings.reverse();
        Ok(openings)
    }

    async fn deletions_upto(&self, room: RoomId) -> Result<Seq, StoreError> {
        // Deletions are written together with the rows.
        Ok(self.heads(&[room]).await?.first().copied().unwrap_or(0))
    }

    async fn create_invite(&self, invite: &InviteRecord) -> Result<(), StoreError> {
        let sql = format!(
            "INSERT INTO invite ({INVITE}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) ON CONFLICT DO NOTHING"
        );
        let values = (
            invite.room.to_bytes(),
            invite.invite.to_bytes(),
            invite.secret_hash,
            invite.created_by.to_bytes(),
            int(invite.created_at),
            int(invite.expires_at),
            invite.max_uses,
            invite.uses,
            invite.revoked,
        );
        self.run(sql, values).await
    }

    async fn invite(&self, room: RoomId, invite: InviteId) -> Result<Option<InviteRecord>, StoreError> {
        let sql = format!("SELECT {INVITE} FROM invite WHERE room = ?1 AND invite = ?2");
        self.first(sql, [room.to_bytes(), invite.to_bytes()], invite_record).await
    }

    async fn invite_by_secret(
        &self,
        room: RoomId,
        secret_hash: [u8; 32],
    ) -> Result<Option<InviteRecord>, StoreError> {
        let sql = format!("SELECT {INVITE} FROM invite WHERE room = ?1 AND secret_hash = ?2");
        self.first(sql, (room.to_bytes(), secret_hash), invite_record).await
    }

    async fn invites(&self, room: RoomId, now: Millis) -> Result<Vec<InviteRecord>, StoreError> {
        let sql = format!(
            "SELECT {INVITE} FROM invite WHERE room = ?1 AND revoked = 0 AND expires_at > ?2
                 ORDER BY created_at DESC, invite LIMIT 1000"
        );
        self.all(sql, (room.to_bytes(), int(now)), invite_record).await
    }

    async fn revoke_invite(&self, room: RoomId, invite: InviteId) -> Result<bool, StoreError> {
        let sql = "UPDATE invite SET revoked = 1 WHERE room = ?1 AND invite = ?2";
        self.modify(sql, [room.to_bytes(), invite.to_bytes()]).await
    }
}

fn room(db: &Connection, room: RoomId) -> Result<Option<RoomRecord>, SqliteError> {
    db.first(&format!("SELECT {ROOM} FROM room WHERE room = ?1"), [room.to_bytes()], room_record)
}

fn room_record(row: &Row<'_>) -> Result<RoomRecord, SqliteError> {
    let room = codec::room_id(row, 0)?;
    let record = RoomRecord {
        room,
        visibility: row.named(1)?,
        durability: row.named(2)?,
        history: crate::records::groups::history_of(room, row.named(3)?),
        name: row.value(4)?,
        topic: row.value(5)?,
        slow_mode_s: row.value(6)?,
        archived: row.value(14)?,
        permissions: RoomRecord::permissions_from_column(row.value(15)?)?,
        created_at: row.number(7)?,
        created_by: codec::user_id(row, 8)?,
        joined: row.number(9)?,
        deleted: row.value(10)?,
        applied_seq: row.number(11)?,
        avatar: codec::optional_file_id(row, 12)?,
        encryption: None,
    };
    Ok(record.with_encryption_column(row.value(13)?)?)
}

/// Reads a member from the columns starting at `at`.
fn member_record(row: &Row<'_>, at: usize) -> Result<MemberRecord, SqliteError> {
    let invite: Option<[u8; 16]> = row.value(at + 7)?;
    Ok(MemberRecord {
        user: codec::user_id(row, at)?,
        state: row.named(at + 1)?,
        role: row.named(at + 2)?,
        muted_until: row.optional_number(at + 3)?,
        blocked: row.value(at + 4)?,
        joined_seq: row.number(at + 5)?,
        changed_seq: row.number(at + 6)?,
        invite: invite.map(InviteId::from_bytes),
    })
}

fn invite_record(row: &Row<'_>) -> Result<InviteRecord, SqliteError> {
    Ok(InviteRecord {
        room: codec::room_id(row, 0)?,
        invite: codec::invite_id(row, 1)?,
        secret_hash: row.value(2)?,
        created_by: codec::user_id(row, 3)?,
        created_at: row.number(4)?,
        expires_at: row.number(5)?,
        max_uses: row.value(6)?,
        uses: row.value(7)?,
        revoked: row.value(8)?,
    })
}

/// Upserts that ignore older states.
pub(super) fn put_derived(
    db: &Connection,
    room: RoomId,
    derived: &DerivedUpdates,
) -> Result<(), SqliteError> {
    if let Some(record) = &derived.room {
        put_room(db, room, record)?;
    }
    for member in &derived.members {
        put_member(db, room, member)?;
    }
    for deletion in &derived.deletions {
        let sql = "INSERT INTO mask (room, target, by_seq) VALUES (?1, ?2, ?3)
             ON CONFLICT DO UPDATE SET by_seq = excluded.by_seq WHERE excluded.by_seq > by_seq";
        db.run(sql, (room.to_bytes(), int(deletion.target), int(deletion.by)))?;
    }
    for mention in &derived.mentions {
        let sql = "INSERT INTO mention (user, room, seq, own_mentions_room) VALUES (?1, ?2, ?3, ?4) ON CONFLICT DO NOTHING";
        db.run(sql, (mention.user.to_bytes(), room.to_bytes(), int(mention.seq), mention.concern.column()))?;
    }
    for update in &derived.inbox {
        put_inbox_update(db, room, update)?;
    }
    for reply in &derived.participants {
        threads::put_participants(db, room, reply)?;
    }
    for entry in &derived.thread_entries {
        let sql = "INSERT INTO thread_entry (room, root, seq) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
        db.run(sql, (room.to_bytes(), int(entry.root), int(entry.seq)))?;
    }
    marks::put_read_marks(db, room, &derived.read_marks(room))?;
    for used in &derived.file_uses {
        let sql = "INSERT INTO file_use (room, seq, file) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
        db.run(sql, (room.to_bytes(), int(used.seq), used.file.to_bytes()))?;
    }
    for opening in &derived.openings {
        // Below zero, where no query for deletions looks.
        let sql = "INSERT INTO mask (room, target, by_seq) VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
        db.run(sql, (room.to_bytes(), -int(opening.seq), opening.to.code()))?;
    }
    for (invite, uses) in &derived.invites {
        let sql = "UPDATE invite SET uses = max(uses, ?3) WHERE room = ?1 AND invite = ?2";
        db.run(sql, (room.to_bytes(), invite.to_bytes(), uses))?;
    }
    put_marks(db, room, &derived.marks)
}

fn put_room(db: &Connection, room: RoomId, record: &RoomRecord) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO room (room, visibility, durability, history, name, name_key, topic, slow_mode_s, created_at,
             created_by, joined, deleted, applied_seq, avatar, encryption, archived, permissions)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17)
         ON CONFLICT DO UPDATE SET visibility = excluded.visibility, durability = excluded.durability,
             history = excluded.history, name = excluded.name, name_key = excluded.name_key, topic = excluded.topic,
             slow_mode_s = excluded.slow_mode_s, created_at = excluded.created_at, created_by = excluded.created_by,
             joined = excluded.joined, deleted = excluded.deleted, applied_seq = excluded.applied_seq,
             avatar = excluded.avatar, encryption = excluded.encryption, archived = excluded.archived,
             permissions = excluded.permissions
         WHERE excluded.applied_seq > applied_seq OR (excluded.applied_seq = applied_seq AND NOT deleted)",
    )?;
    upsert.execute(params![
        room.to_bytes(),
        record.visibility.name(),
        record.durability.name(),
        record.history.name(),
        record.name,
        listing::name_key(&record.name),
        record.topic,
        record.slow_mode_s,
        int(record.created_at),
        record.created_by.to_bytes(),
        int(record.joined),
        record.deleted,
        int(record.applied_seq),
        record.avatar.map(FileId::to_bytes),
        record.encryption_column(),
        record.archived,
        record.permissions_column(),
    ])?;
    Ok(())
}

fn put_member(db: &Connection, room: RoomId, member: &MemberRecord) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO member (room, user, state, role, muted_until, blocked, joined_seq, changed_seq, invite)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)
         ON CONFLICT DO UPDATE SET state = excluded.state, role = excluded.role,
             muted_until = excluded.muted_until, blocked = excluded.blocked, joined_seq = excluded.joined_seq,
             changed_seq = excluded.changed_seq, invite = excluded.invite
         WHERE excluded.changed_seq >= changed_seq",
    )?;
    upsert.execute(params![
        room.to_bytes(),
        member.user.to_bytes(),
        member.state.name(),
        member.role.name(),
        member.muted_until.map(int),
        member.blocked,
        int(member.joined_seq),
        int(member.changed_seq),
        member.invite.map(InviteId::to_bytes),
    ])?;
    Ok(())
}

pub(super) fn put_marks(db: &Connection, room: RoomId, marks: &[WriterMark]) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO writer_mark (room, writer, n, seq, expires_at) VALUES (?1, ?2, ?3, ?4, ?5)
         ON CONFLICT DO UPDATE SET n = excluded.n, seq = excluded.seq WHERE excluded.seq > seq",
    )?;
    for mark in marks {
        let expiry = mark.expires().then_some(UNDATED);
        upsert.execute(params![
            room.to_bytes(),
            mark.writer.to_bytes(),
            int(mark.n),
            int(mark.seq),
            expiry
        ])?;
    }
    Ok(())
}

/// Begins the lifetime of new writer marks that expire, and deletes those whose lifetime is over. Returns whether there may be more.
pub(super) fn expire_marks(db: &Connection, now: Millis) -> Result<bool, SqliteError> {
    let date = "UPDATE writer_mark SET expires_at = ?3
         WHERE (room, writer) IN (SELECT room, writer FROM writer_mark WHERE expires_at = ?1 LIMIT ?2)";
    let delete = "DELETE FROM writer_mark
         WHERE (room, writer) IN (SELECT room, writer FROM writer_mark WHERE expires_at <= ?1 LIMIT ?2)";
    let most = codec::rows(marks::DELETE_ROWS);
    let dated = db.prepare_cached(date)?.execute([UNDATED, most, int(now + REQUEST_MARK_MS)])?;
    let deleted = db.prepare_cached(delete)?.execute([int(now), most])?;
    Ok(dated.max(deleted) == marks::DELETE_ROWS)
}
