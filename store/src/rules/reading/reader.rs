//! The current state of a room, and what a user may read of its log.
//!
//! Any server can read a log, and the derived tables may lag behind it. So the reader first reads the head
//! linearizably, then the tables, and then replays the log from there: membership entries up to the head before it
//! grants access, and deletions before it shows a body.

use std::collections::BTreeMap;

use protocol::{
    Body, Entry, InviteId, Kind, RoomId, Seq, UserId,
    encryption::COMMIT,
    entry::{Durability, HistoryAccess, Mask, MembershipChange, RoomChange, Visibility},
    moderation::PermissionsEntry,
};

use crate::{
    Store, StoreError,
    rules::{
        programs::bots,
        reading::{
            all_members,
            openings::{self, Opening},
        },
    },
    traits::{
        log::{Row, newest_bucket},
        members::{DerivedUpdates, MemberRecord, MemberState, RoomRecord},
    },
};

/// Rows per query while replaying.
const REPLAY_ROWS: usize = 1000;

/// Why a user can't read a room's history.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// The room does not exist, is deleted, or is ephemeral and so has no stored messages; or the user may not know that
    /// it exists.
    #[error("no such room")]
    NotFound,
    /// Only members can read it.
    #[error("not a member")]
    NotAMember,
    /// The user is banned.
    #[error("banned")]
    Banned,
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// As what a user reads a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadAs {
    /// Whatever the user may read: former members and strangers read public rooms, too.
    Anybody,
    /// Only as a member: for the entries that a live stream has left out.
    Member,
}

/// A room with all its members, as of one entry of its log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoomMembers {
    /// The room.
    pub room: RoomRecord,
    /// Everybody who appears in the log, including former members, by user id.
    pub members: Vec<MemberRecord>,
    /// The newest entries that opened the room to more readers, in order.
    pub openings: Vec<Opening>,
}

/// The room and its members as of `member_seq`, from the derived tables and the newer entries of the log. `None` if the
/// log has no room entry.
///
/// The tables are read in several queries. Unless called by the room's owner, single members may be from a later entry.
///
/// # Errors
/// When the store fails.
pub async fn room_members(
    store: &dyn Store,
    room: RoomId,
    member_seq: Seq,
) -> Result<Option<RoomMembers>, StoreError> {
    load_room_members(store, room, store.room(room).await?, member_seq).await
}

/// As [`room_members`], if the room's record is known.
async fn load_room_members(
    store: &dyn Store,
    room: RoomId,
    record: Option<RoomRecord>,
    member_seq: Seq,
) -> Result<Option<RoomMembers>, StoreError> {
    let openings = store.openings(room).await?;
    let members = all_members::read(store, room, record.as_ref().map_or(0, |record| record.joined)).await?;
    let members = members.into_iter().map(|member| (member.user, member)).collect();
    let mut replay = StateReplay { room, record, members, openings };
    replay.catch_up(store, member_seq).await?;
    let members: Vec<_> = replay.members.into_values().collect();
    let joined = members.iter().filter(|member| member.is_joined()).count() as u64;
    let openings = replay.openings;
    Ok(replay.record.map(|room| RoomMembers { room: RoomRecord { joined, ..room }, members, openings }))
}

/// As [`room_members`], for the room's owner. It also updates the derived tables, because a previous owner may have
/// crashed before it did.
///
/// If it is unknown whether the use of an invitation was counted already, it is counted again: an invitation may end
/// one use early, but never late.
///
/// # Errors
/// When the store fails.
pub async fn room_members_for_owner(
    store: &dyn Store,
    room: RoomId,
    member_seq: Seq,
) -> Result<Option<RoomMembers>, StoreError> {
    let record = store.room(room).await?;
    let before = record.as_ref().map_or(0, |record| record.applied_seq);
    let found = load_room_members(store, room, record, member_seq).await?;
    if let Some(roster) = found.as_ref().filter(|roster| roster.room.applied_seq > before) {
        let members: Vec<_> =
            roster.members.iter().filter(|member| member.changed_seq > before).copied().collect();
        let mut joins: BTreeMap<InviteId, u32> = BTreeMap::new();
        for invite in members.iter().filter(|member| member.joined_seq > before).filter_map(|one| one.invite)
        {
            *joins.entry(invite).or_default() += 1;
        }
        let mut invites = Vec::new();
        for (invite, joined) in joins {
            let kept = store.invite(room, invite).await?;
            invites.extend(kept.map(|kept| (invite, kept.uses.saturating_add(joined))));
        }
        let openings = roster.openings.iter().filter(|opening| opening.seq > before).copied().collect();
        let record = Some(roster.room.clone());
        let derived =
            DerivedUpdates { room: record, members, openings, invites, ..DerivedUpdates::default() };
        store.put_derived(room, &derived).await?;
    }
    Ok(found)
}

/// A room and some of its members while the log is replayed.
struct StateReplay {
    room: RoomId,
    record: Option<RoomRecord>,
    members: BTreeMap<UserId, MemberRecord>,
    openings: Vec<Opening>,
}

impl StateReplay {
    /// Replays the log from the state of the tables up to `member_seq`.
    async fn catch_up(&mut self, store: &dyn Store, member_seq: Seq) -> Result<(), StoreError> {
        let mut after = self.record.as_ref().map_or(0, |room| room.applied_seq);
        while after < member_seq {
            let rows = store.rows_after(self.room, after, member_seq, REPLAY_ROWS).await?;
            let Some(last) = rows.last() else { break };
            after = last.seq;
            for row in rows.iter().filter(|row| row.changes_room()) {
                self.apply(row).map_err(|error| {
                    StoreError::Corrupt(format!(
                        "room {}: entry {} is not a valid {} entry: {error}",
                        self.room, row.seq, row.kind
                    ))
                })?;
            }
        }
        Ok(())
    }

    fn apply(&mut self, row: &Row) -> Result<(), serde_json::Error> {
        // These entries are never erased. If a body were missing, nothing would have changed.
        let Some(body) = &row.body else { return Ok(()) };
        if row.kind == Kind::Room {
            let change: RoomChange = body.parse()?;
            let record = self.record.get_or_insert_with(|| created(self.room, row, &change));
            // The tables may have it already.
            let is_newer = self.openings.last().is_none_or(|newest| newest.seq < row.seq);
            self.openings.extend(Opening::in_entry(record, &change, body, row.seq).filter(|_| is_newer));
            record.apply(&change);
            record.permissions =
                body.parse().map_or(record.permissions, |PermissionsEntry { permissions }| permissions);
        } else if row.kind == Kind::Membership {
            let change: MembershipChange = body.parse()?;
            let member =
                self.members.entry(change.user).or_insert_with(|| MemberRecord::non_member(change.user));
            if member.changed_seq < row.seq {
                member.apply_entry(&change, body, row.seq);
            }
            if let Some(record) = &mut self.record {
                record.apply_membership(change.change, row.seq);
            }
        } else if let Some(record) = &mut self.record {
            match row.kind.as_str() {
                COMMIT => record.apply_commit(&body.parse()?, row.seq),
                _ => record.outdate_key(row.seq),
            }
        }
        if let Some(record) = &mut self.record {
            record.applied_seq = record.applied_seq.max(row.seq);
        }
        Ok(())
    }
}

/// The room after its first entry.
fn created(room: RoomId, row: &Row, change: &RoomChange) -> RoomRecord {
    RoomRecord {
        room,
        visibility: change.visibility.unwrap_or(Visibility::Private),
        durability: change.durability.unwrap_or(Durability::Durable),
        history: change.history.unwrap_or(HistoryAccess::SinceJoined),
        name: String::new(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: row.at,
        created_by: row.from,
        joined: 0,
        deleted: false,
        applied_seq: row.seq,
        avatar: None,
        encryption: None,
    }
}

/// The first entry that `user` may read, according to the memberships up to `member_seq`.
pub(crate) async fn lowest_readable(
    store: &dyn Store,
    user: UserId,
    read_as: ReadAs,
    room: RoomId,
    member_seq: Seq,
) -> Result<Seq, ReadError> {
    let UserAccess { record, member, openings } = access_of(store, user, room, member_seq).await?;
    if record.deleted || record.durability == Durability::Ephemeral {
        return Err(ReadError::NotFound);
    }
    if record.visibility != Visibility::Public && !member.is_known() {
        return Err(ReadError::NotFound);
    }
    match (member.state, record.history, record.visibility) {
        (MemberState::Banned, _, _) => Err(ReadError::Banned),
        (MemberState::Joined, history, _) => {
            Ok(openings::first_for_member(history, &openings, member.joined_seq))
        }
        (_, HistoryAccess::All, Visibility::Public) if read_as == ReadAs::Anybody => {
            if is_restricted(store, user).await? {
                return Err(ReadError::NotFound);
            }
            Ok(openings::first_for_visitor(&openings))
        }
        (MemberState::Invited | MemberState::Left | MemberState::Kicked, _, _) => Err(ReadError::NotAMember),
    }
}

/// Whether a user may not visit public rooms.
///
/// # Errors
/// When the store fails.
pub async fn is_restricted(store: &dyn Store, user: UserId) -> Result<bool, StoreError> {
    Ok(store.user(user).await?.is_some_and(|account| account.kind.is_restricted()))
}

/// What decides about the access of one user to a room.
struct UserAccess {
    record: RoomRecord,
    member: MemberRecord,
    /// Empty if nobody reads further back than to their joining, or all do.
    openings: Vec<Opening>,
}

async fn access_of(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
    member_seq: Seq,
) -> Result<UserAccess, ReadError> {
    // Read first, because it shows up to which entry the members are complete.
    let rules = store.access_rules(room, member_seq).await?;
    let (record, openings) =
        rules.map_or_else(Default::default, |rules| (Some(rules.record), rules.openings));
    let member = store.member(room, user).await?;
    let mut members: BTreeMap<_, _> = member.map(|member| (user, member)).into_iter().collect();
    let owner = bots::owner_of(store, user).await?;
    if let Some(owner) = owner {
        members.extend(store.member(room, owner).await?.map(|member| (owner, member)));
    }
    let mut replay = StateReplay { room, record, members, openings };
    replay.catch_up(store, member_seq).await?;
    let record = replay.record.ok_or(ReadError::NotFound)?;
    let member_of = |user| replay.members.get(&user).copied().unwrap_or(MemberRecord::non_member(user));
    let own = member_of(user);
    let member = owner.map_or(own, |owner| own.limited_by(&member_of(owner), &record));
    Ok(UserAccess { record, member, openings: replay.openings })
}

/// Whether the user is a member of a room now, according to its log. Ephemeral rooms log their members, too.
///
/// # Errors
/// When there is no such room, or the store fails.
pub async fn is_member(store: &dyn Store, user: UserId, room: RoomId) -> Result<bool, ReadError> {
    let (end, _) = store.log_bounds(room).await?.ok_or(ReadError::NotFound)?;
    let access = access_of(store, user, room, end.member_seq).await?;
    Ok(access.member.is_joined() && !access.record.deleted)
}

/// The room according to its log, except for its number of members.
///
/// # Errors
/// When the store fails.
pub async fn current_room(store: &dyn Store, room: RoomId) -> Result<Option<RoomRecord>, StoreError> {
    let Some((_, header)) = newest_bucket(store, room).await? else { return Ok(None) };
    let record = store.room(room).await?;
    let mut replay = StateReplay { room, record, members: BTreeMap::new(), openings: Vec::new() };
    replay.catch_up(store, header.member_seq).await?;
    Ok(replay.record)
}

/// Converts a row for clients. Only its own sender (`reader`) sees the writer and its counter. A deletion has no content,
/// though earlier versions have stored what clients sent with it.
pub fn to_entry(row: &Row, reader: Option<UserId>) -> Entry {
    let own = reader == Some(row.from) && row.n > 0;
    Entry {
        seq: row.seq,
        at: row.at,
        from: row.from,
        kind: row.kind.clone(),
        target: row.target,
        body: if row.kind == Kind::Deletion {
            row.body.as_ref().map(|_| Body::empty())
        } else {
            row.body.clone()
        },
        masked: row.body.is_none().then_some(Mask::Erased),
        writer: own.then_some(row.writer),
        n: own.then_some(row.n),
    }
}
