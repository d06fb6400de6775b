//! Conversion between values and columns.

use protocol::{Body, InviteId, Kind, Millis, RoomId, Seq, UserId, WriterId, entry::Role};
use scylla::{
    DeserializeRow,
    serialize::{
        SerializationError,
        row::{RowSerializationContext, SerializeRow},
        writers::RowWriter,
    },
    value::MaybeUnset,
};

use super::decode::Decode;
use crate::{
    StoreError,
    traits::{
        enum_names::NamedEnum,
        log::{Append, BucketEnd, BucketHeader, MessageCounts, Row},
        members::{InviteRecord, MemberRecord, MemberState, RoomRecord},
    },
};

/// An id or nonce.
pub(super) type Id = [u8; 16];

/// A number as the database stores it. The bits are the same, so `Millis::MAX` becomes negative.
pub(super) const fn int(number: u64) -> i64 {
    number.cast_signed()
}

/// A sequence number for comparisons. Callers pass very large ones for "no limit", which would become negative.
pub(super) fn position(seq: Seq) -> i64 {
    i64::try_from(seq).unwrap_or(i64::MAX)
}

/// A limit for `LIMIT`.
pub(super) fn limit(rows: usize) -> i32 {
    i32::try_from(rows).unwrap_or(i32::MAX)
}

/// The header of a bucket as columns.
pub(super) type HeaderColumns =
    (Option<u64>, Option<Seq>, Option<u128>, Option<u128>, Option<Seq>, Option<Seq>);

/// `None` if the partition is not a bucket.
pub(super) fn header(columns: HeaderColumns) -> Result<Option<BucketHeader>, StoreError> {
    match columns {
        (None, ..) => Ok(None),
        (Some(epoch), Some(last_seq), Some(owner), Some(write_id), Some(marks_upto), Some(member_seq)) => {
            Ok(Some(BucketHeader { epoch, last_seq, owner, write_id, marks_upto, member_seq }))
        }
        _ => Err(StoreError::Corrupt("the header of a bucket is incomplete".to_owned())),
    }
}

/// A log row as columns, and last a static column of its bucket.
pub(super) type LogColumns = (
    Seq,
    u64,
    WriterId,
    u64,
    UserId,
    Millis,
    String,
    Option<Seq>,
    Option<String>,
    i64,
    Option<u64>,
    Option<u64>,
    Option<bool>,
    Option<Seq>,
);

/// A log row as columns, and the [`BucketEnd`] of its bucket.
pub(super) type EndColumns = (
    Seq,
    u64,
    WriterId,
    u64,
    UserId,
    Millis,
    String,
    Option<Seq>,
    Option<String>,
    i64,
    Option<u64>,
    Option<u64>,
    Option<bool>,
    Seq,
    Seq,
    Seq,
);

/// The sequence number of such a row, and that end.
pub(super) fn bucket_end(&(seq, .., last_seq, marks_upto, member_seq): &EndColumns) -> (Seq, BucketEnd) {
    (seq, BucketEnd { last_seq, marks_upto, member_seq })
}

/// Converts log rows and verifies their checksums. Also returns the static column; 0 without rows.
pub(super) fn log_rows(room: RoomId, found: Vec<LogColumns>) -> Result<(Vec<Row>, Seq), StoreError> {
    let of_bucket = found.last().and_then(|columns| columns.13).unwrap_or(0);
    let rows: Result<_, _> = found.into_iter().map(|columns| log_row(room, columns)).collect();
    Ok((rows?, of_bucket))
}

fn log_row(room: RoomId, columns: LogColumns) -> Result<Row, StoreError> {
    let (seq, epoch, writer, n, from, at, kind, target, body, crc, messages, room_mentions, keeps_mark, _) =
        columns;
    let corrupt = |what: &str| StoreError::Corrupt(format!("room {room}: row {seq}: {what}"));
    let body = body.filter(|text| !text.is_empty()).map(Body::from_stored).transpose();
    let body = body.map_err(|_| corrupt("its body is not JSON"))?;
    let counts = messages
        .zip(room_mentions)
        .map(|(messages, room_mentions)| MessageCounts { messages, room_mentions });
    let (kind, keeps_mark) = (Kind::from_name(&kind), keeps_mark == Some(true));
    let row = Row { seq, epoch, writer, n, from, at, kind, target, body, counts, keeps_mark };
    if i64::from(row.checksum()) != crc {
        return Err(corrupt("its checksum is wrong"));
    }
    Ok(row)
}

/// The values of one statement in an append's batch.
pub(super) enum AppendValues<'a> {
    Condition(&'a Append),
    Row(RoomId, u64, &'a Row),
}

impl SerializeRow for AppendValues<'_> {
    fn serialize(
        &self,
        context: &RowSerializationContext<'_>,
        writer: &mut RowWriter<'_>,
    ) -> Result<(), SerializationError> {
        match self {
            Self::Condition(append) => (
                int(append.last()),
                append.write_id.to_be_bytes(),
                int(append.marks_upto),
                int(append.member_seq),
                append.room.to_bytes(),
                int(append.bucket()),
                int(append.epoch),
                int(append.expected_last),
            )
                .serialize(context, writer),
            Self::Row(room, bucket, row) => (
                room.to_bytes(),
                int(*bucket),
                int(row.seq),
                int(row.epoch),
                row.writer.to_bytes(),
                int(row.n),
                row.from.to_bytes(),
                int(row.at),
                row.kind.as_str(),
                row.target.map_or(MaybeUnset::Unset, |target| MaybeUnset::Set(int(target))),
                row.body.as_ref().map_or(MaybeUnset::Unset, |body| MaybeUnset::Set(body.as_json())),
                i64::from(row.checksum()),
                row.counts.map_or(MaybeUnset::Unset, |counts| MaybeUnset::Set(int(counts.messages))),
                row.counts.map_or(MaybeUnset::Unset, |counts| MaybeUnset::Set(int(counts.room_mentions))),
                if row.keeps_mark { MaybeUnset::Set(true) } else { MaybeUnset::Unset },
            )
                .serialize(context, writer),
        }
    }

    fn is_empty(&self) -> bool {
        false
    }
}

/// The bit in the column `slow_mode_s` with which version 0.2.0 marks an archived room.
const ARCHIVED_BIT: i64 = 1 << 30;

#[derive(DeserializeRow)]
pub(super) struct RoomRow {
    room: Vec<u8>,
    visibility: String,
    durability: String,
    history: String,
    name: String,
    topic: String,
    slow_mode_s: i64,
    created_at: i64,
    created_by: Vec<u8>,
    joined: i64,
    deleted: bool,
    applied_seq: i64,
    avatar: Option<Vec<u8>>,
    encryption: Option<String>,
    archived: Option<bool>,
    permissions: Option<String>,
}

impl Decode for RoomRecord {
    type Stored = RoomRow;

    fn decode(row: RoomRow) -> Result<Self, StoreError> {
        let room = RoomId::decode(row.room)?;
        let record = Self {
            room,
            visibility: NamedEnum::from_name(&row.visibility)?,
            durability: NamedEnum::from_name(&row.durability)?,
            history: crate::records::groups::history_of(room, NamedEnum::from_name(&row.history)?),
            name: row.name,
            topic: row.topic,
            slow_mode_s: small(row.slow_mode_s & !ARCHIVED_BIT)?,
            archived: row.archived == Some(true) || row.slow_mode_s & ARCHIVED_BIT != 0,
            permissions: Self::permissions_from_column(row.permissions)?,
            created_at: row.created_at.cast_unsigned(),
            created_by: UserId::decode(row.created_by)?,
            joined: row.joined.cast_unsigned(),
            deleted: row.deleted,
            applied_seq: row.applied_seq.cast_unsigned(),
            avatar: Decode::decode(row.avatar)?,
            encryption: None,
        };
        record.with_encryption_column(row.encryption)
    }
}

/// Reads a number of 32 bits.
fn small(number: i64) -> Result<u32, StoreError> {
    u32::try_from(number).map_err(|_| StoreError::Corrupt(format!("{number} is out of range")))
}

/// A membership as columns. The first is its user if it was found by room, and its room if it was found by user.
pub(super) type MemberColumns<Key> = (Key, MemberState, Role, Millis, bool, Seq, Seq, u128);

pub(super) fn member_record<Key>(user: UserId, columns: MemberColumns<Key>) -> MemberRecord {
    let (_, state, role, muted_until, blocked, joined_seq, changed_seq, invite) = columns;
    let muted_until = Some(muted_until).filter(|until| *until != 0);
    let invite = Some(invite).filter(|id| *id != 0).map(InviteId::from_u128);
    MemberRecord { user, state, role, muted_until, blocked, joined_seq, changed_seq, invite }
}

/// The values of a membership's upsert, for both tables.
pub(super) type MemberValues = (Id, Id, &'static str, &'static str, i64, bool, i64, i64, Id, i64);

pub(super) fn member_values(room: RoomId, member: &MemberRecord) -> MemberValues {
    (
        room.to_bytes(),
        member.user.to_bytes(),
        member.state.name(),
        member.role.name(),
        int(member.muted_until.unwrap_or(0)),
        member.blocked,
        int(member.joined_seq),
        int(member.changed_seq),
        member.invite.map_or([0; 16], InviteId::to_bytes),
        int(member.changed_seq),
    )
}

/// An invitation as columns. `uses` and `revoked` are absent until they are first written.
#[derive(DeserializeRow)]
pub(super) struct InviteRow {
    invite: Vec<u8>,
    secret_hash: Option<Vec<u8>>,
    created_by: Option<Vec<u8>>,
    created_at: Option<i64>,
    expires_at: Option<i64>,
    max_uses: Option<i64>,
    uses: Option<i64>,
    revoked: Option<bool>,
}

impl Decode for InviteRow {
    type Stored = Self;

    fn decode(row: Self) -> Result<Self, StoreError> {
        Ok(row)
    }
}

impl InviteRow {
    /// `None` if only the number of uses is stored.
    pub(super) fn record(self, room: RoomId) -> Result<Option<InviteRecord>, StoreError> {
        let (Some(secret), Some(by), Some(at), Some(expires), Some(max_uses)) =
            (self.secret_hash, self.created_by, self.created_at, self.expires_at, self.max_uses)
        else {
            return Ok(None);
        };
        Ok(Some(InviteRecord {
            invite: InviteId::decode(self.invite)?,
            room,
            secret_hash: Decode::decode(secret)?,
            created_by: UserId::decode(by)?,
            created_at: at.cast_unsigned(),
            expires_at: expires.cast_unsigned(),
            max_uses: small(max_uses).ok().filter(|_| max_uses >= 0),
            uses: small(self.uses.unwrap_or(0))?,
            revoked: self.revoked.unwrap_or(false),
        }))
    }
}
