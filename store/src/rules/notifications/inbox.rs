//! The inbox of a user: messages that mention them, and replies and reactions to their messages.
//!
//! It is derived from the logs and stores references only. What they refer to is read with the rights that the user has now.
//! [`states`] says which items are still new.

pub mod states;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{
    Entry, Kind, Millis, RoomId, Seq, UserId, current::CurrentMessage, mentions::Mentions,
    threads::ThreadReply,
};

use crate::{
    Store, StoreError,
    rules::{
        read_marks::{item_states::ItemStates, read_state::ReadState},
        reading::{readable::Readable, reader::ReadAs},
    },
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::kind,
    },
};
pub use crate::{
    records::inbox::{InboxRecord, InboxUpdate, ReactionChange},
    rules::read_marks::item_states::KEPT_FOR,
};

/// For one page, at most so many times its size of records is looked up.
const MAX_ROUNDS: usize = 5;
/// Records that one request reads.
const RECORDS_PER_READ: usize = 500;
/// Rooms that are read at the same time.
const CONCURRENT: usize = 4;

impl InboxRecord {
    /// Its place in the inbox, where the newest entries come first.
    pub fn place(&self) -> u128 {
        place(self.at, self.room, self.seq)
    }
}

/// 48 bits each of an entry's time and its room, and 32 of its sequence number.
fn place(at: Millis, room: RoomId, seq: Seq) -> u128 {
    let room = room.as_u128() & ((1 << 48) - 1);
    !(u128::from(at) << 80 | room << 32 | u128::from(seq) & u128::from(u32::MAX))
}

/// The last place whose record has not expired. In a CQL database, tombstones follow it, which slow a read down.
fn last_place(now: Millis) -> u128 {
    !(u128::from((now + 1).saturating_sub(KEPT_FOR)) << 80)
}

impl Record for InboxRecord {
    kind! {
        name: "inbox_entry", owner: User, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("inboxes, and the states of their items"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.place())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.at, until: self.at.saturating_add(KEPT_FOR) })
    }
}

/// Why an entry is in an inbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// It mentions the user.
    Mention,
    /// It replies to a message of the user.
    Reply,
    /// It reacts to a message of the user.
    Reaction,
    /// It is another message, whose state the user has set.
    Message,
}

/// An entry of an inbox, as it is now.
#[derive(Debug, Clone, PartialEq)]
pub struct InboxItem {
    /// Why it is there.
    pub reason: Reason,
    /// Its room.
    pub room: RoomId,
    /// The message or the reaction.
    pub entry: CurrentMessage,
    /// The user's message that it replies or reacts to.
    pub target: Option<CurrentMessage>,
    /// Whether it is still new: see [`states`].
    pub is_unread: bool,
    /// Whether the entry is [unread](ReadState::is_unread) by its read mark.
    pub is_after_mark: bool,
    /// Whether `is_unread` is a state of its own, which no read mark changes.
    pub has_state: bool,
}

impl InboxItem {
    fn place(&self) -> u128 {
        place(self.entry.entry.at, self.room, self.entry.entry.seq)
    }
}

/// A page of an inbox.
#[derive(Debug)]
pub struct InboxPage {
    /// The newest first.
    pub items: Vec<InboxItem>,
    /// The place after which the next page begins.
    pub next: Option<u128>,
}

/// Reads a page of an inbox, without deleted entries, removed reactions and entries of blocked users.
///
/// # Errors
/// When the store fails.
pub async fn page(
    store: &dyn Store,
    user: UserId,
    after: Option<u128>,
    limit: usize,
    now: Millis,
) -> Result<InboxPage, StoreError> {
    let records = current_records(store, user, after, MAX_ROUNDS * (limit + 1), now);
    let (records, blocked) = tokio::try_join!(records, store.blocked_by(user))?;
    let (mut items, mut examined) = (Vec::new(), 0);
    for round in records.chunks(limit + 1).take(MAX_ROUNDS) {
        let found = read_items(store, user, round, now).await?;
        items.extend(found.into_iter().filter(|item| !blocked.contains(&item.entry.entry.from)));
        examined += round.len();
        if items.len() > limit {
            items.truncate(limit);
            return Ok(InboxPage { next: items.last().map(InboxItem::place), items });
        }
    }
    Ok(InboxPage { items, next: (examined < records.len()).then(|| records[examined - 1].place()) })
}

/// The newest `limit` items of one room, and all of its items that [have a state](states::page). `newest` are entries that concern
/// the user, and whose records may not be stored yet.
///
/// # Errors
/// When the store fails.
pub async fn in_room(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
    newest: &BTreeSet<Seq>,
    limit: usize,
    now: Millis,
) -> Result<Vec<InboxItem>, StoreError> {
    let (states, blocked) =
        tokio::try_join!(ItemStates::load(store, user, room, now), store.blocked_by(user))?;
    let mut records = Vec::new();
    if limit > 0 {
        records = current_records(store, user, None, MAX_ROUNDS * limit, now).await?;
        records.retain(|record| record.room == room && !newest.contains(&record.seq));
    }
    if !newest.is_empty() {
        let rows = store.rows_at(room, newest).await?;
        let added =
            rows.iter().rev().filter_map(InboxUpdate::of).flat_map(|update| update.records(room, Some(user)));
        records.splice(..0, added.filter(|record| record.user == user));
        let mut reactions = HashSet::new();
        records.retain(|record| {
            record.reaction.is_none_or(|change| reactions.insert(change.key) && !change.is_removal)
        });
    }
    let recorded = BTreeSet::from_iter(records.iter().take(limit).map(|record| record.seq));
    let seqs = Vec::from_iter(recorded.iter().copied().chain(states.deviating()));
    if seqs.is_empty() {
        return Ok(Vec::new());
    }
    let mut items = read_room(store, user, room, &seqs, now).await?;
    items.retain(|InboxItem { reason, entry, is_unread, is_after_mark, has_state, .. }| {
        let is_recorded = *reason != Reason::Message && recorded.contains(&entry.entry.seq);
        !blocked.contains(&entry.entry.from) && (is_recorded || *has_state && (*is_unread || *is_after_mark))
    });
    Ok(items)
}

/// The room and sequence number of a user's newest inbox records. It does not read the entries.
///
/// # Errors
/// When the store fails.
pub async fn newest_recorded(
    store: &dyn Store,
    user: UserId,
    now: Millis,
) -> Result<HashSet<(RoomId, Seq)>, StoreError> {
    let records = current_records(store, user, None, 0, now).await?;
    Ok(records.iter().map(|record| (record.room, record.seq)).collect())
}

/// The records after a place that are neither expired nor replaced: all of them, or more than `enough`. It starts at the newest,
/// because a record replaces older ones.
async fn current_records(
    store: &dyn Store,
    user: UserId,
    after: Option<u128>,
    enough: usize,
    now: Millis,
) -> Result<Vec<InboxRecord>, StoreError> {
    let (mut records, mut reactions, mut next) = (Vec::new(), HashSet::new(), Some(0));
    let last = last_place(now);
    while let Some(first) = next.filter(|first| *first <= last && records.len() <= enough) {
        let mut part = Records::<InboxRecord>::new(store)
            .list_range(user.as_u128(), (first, last), RECORDS_PER_READ)
            .await?;
        next = part.get(RECORDS_PER_READ - 1).and_then(|record| record.place().checked_add(1));
        part.retain(|record| {
            let is_current =
                |change: ReactionChange| reactions.insert((record.room, change.key)) && !change.is_removal;
            record.reaction.is_none_or(is_current) && Some(record.place()) > after
        });
        records.append(&mut part);
    }
    Ok(records)
}

async fn read_items(
    store: &dyn Store,
    user: UserId,
    records: &[InboxRecord],
    now: Millis,
) -> Result<Vec<InboxItem>, StoreError> {
    let mut rooms: BTreeMap<RoomId, Vec<Seq>> = BTreeMap::new();
    for record in records {
        rooms.entry(record.room).or_default().push(record.seq);
    }
    let reads: Vec<_> = rooms.iter().map(|(room, seqs)| read_room(store, user, *room, seqs, now)).collect();
    let mut items: Vec<InboxItem> = stream::iter(reads).buffered(CONCURRENT).try_concat().await?;
    // A reply whose target is gone concerns the user no more.
    items.retain(|item| item.reason != Reason::Message);
    items.sort_by_key(InboxItem::place);
    Ok(items)
}

async fn read_room(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
    seqs: &[Seq],
    now: Millis,
) -> Result<Vec<InboxItem>, StoreError> {
    let Some(readable) = Readable::if_any(store, user, ReadAs::Member, room).await? else {
        return Ok(Vec::new());
    };
    let (mut items, states) =
        tokio::try_join!(items_at(readable, user, seqs), ItemStates::load(store, user, room, now))?;
    for item in &mut items {
        let state = states.is_unread(item.entry.entry.seq);
        (item.is_unread, item.has_state) = (state.unwrap_or(item.is_after_mark), state.is_some());
    }
    Ok(items)
}

/// The items for those of these entries that are messages of other users, or reactions to the user's own. They follow the read marks.
async fn items_at(readable: Readable<'_>, user: UserId, seqs: &[Seq]) -> Result<Vec<InboxItem>, StoreError> {
    let (store, room) = (readable.store(), readable.room());
    let mut rows = readable.rows(seqs).await?;
    rows.retain(|row| row.from != user && (row.kind.is_message() || row.kind == Kind::Reaction));
    let entries = Vec::from_iter(rows.iter().map(|row| readable.entry(row)));
    let targets = readable.rows(&Vec::from_iter(rows.iter().filter_map(|row| row.target))).await?;
    rows.extend(targets.into_iter().filter(|row| row.from == user && row.kind.is_message()));
    let current = readable.current(&rows).await?;
    let message = |seq: Seq| current.get(&seq).filter(|one| one.entry.body.is_some());
    let item = |entry: &Entry| {
        let is_in_thread = ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?).is_some();
        let target =
            entry.target.and_then(message).filter(|target| target.entry.from == user && !is_in_thread);
        let reason = match (&entry.kind, target) {
            (Kind::Reaction, None) => return None,
            (Kind::Reaction, Some(_)) => Reason::Reaction,
            (_, Some(_)) => Reason::Reply,
            (_, None) if mentions(entry, user) => Reason::Mention,
            (_, None) => Reason::Message,
        };
        Some(InboxItem {
            reason,
            room,
            entry: message(entry.seq)?.clone(),
            target: target.cloned(),
            is_unread: false,
            is_after_mark: false,
            has_state: false,
        })
    };
    let mut items: Vec<InboxItem> = entries.iter().filter_map(item).collect();
    let joined_seq = store.member(room, user).await?.map_or(0, |member| member.joined_seq);
    let mut read = ReadState::load(store, user, room, joined_seq).await?;
    for item in &mut items {
        item.is_after_mark = read.is_unread(&item.entry.entry).await?;
        item.is_unread = item.is_after_mark;
    }
    Ok(items)
}

/// Whether a message mentions the user, by name or with everybody.
fn mentions(entry: &Entry, user: UserId) -> bool {
    let mentions = entry.body.as_ref().and_then(|body| Mentions::of(&entry.kind, body));
    mentions.is_some_and(|all| all.room || all.users.contains(&user))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drivers::memory::MemoryStore;

    #[tokio::test]
    async fn reading_stops_with_enough_records_and_before_the_expired_ones() {
        let (store, user, room) = (MemoryStore::new(), UserId::from_u128(1), RoomId::from_u128(1));
        for seq in 1..=1_200 {
            let record = InboxRecord { user, room, seq, at: seq, reaction: None };
            Records::new(&store).create(&record).await.unwrap();
        }
        let oldest = async |enough| {
            let records = current_records(&store, user, None, enough, KEPT_FOR + 100).await.unwrap();
            records.last().unwrap().seq
        };
        assert_eq!(oldest(50).await, 701);
        assert_eq!(oldest(2_000).await, 101);
    }
}
