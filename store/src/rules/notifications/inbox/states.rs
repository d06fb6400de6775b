//! Changes and lists the [stored states](crate::rules::read_marks::item_states) of inbox items.
//!
//! An item without a state is new while it is after the read mark of its room or thread. Only a client knows what it has shown, so
//! it names the entries that its mark [skips](Skipped), and the items among them stay new.

use std::collections::BTreeSet;

use protocol::{Entry, Millis, RoomId, Seq, UserId, threads::ThreadReply};

use super::{InboxItem, KEPT_FOR, Reason, current_records, items_at, mentions};
use crate::{
    Store, StoreError,
    rules::{
        read_marks::item_states::{ItemStates, MAX_STATES},
        reading::{readable::Readable, reader::ReadAs},
    },
    traits::documents::{Record, Records},
};

/// Rooms in one page.
const PAGE_ROOMS: usize = 20;
/// A page ends with the room in which it reaches so many items.
const PAGE_ITEMS: usize = 200;
/// A part of a log with at most so many entries is read. A longer one is halved.
const SCANNED: Seq = 64;

/// Entries that a read mark passes although they were not shown.
#[derive(Debug, Clone, Copy)]
pub struct Skipped {
    /// The entry before them.
    pub after: Seq,
    /// The last of them.
    pub upto: Seq,
    /// The thread whose replies are meant; `None` for what the room's timeline shows.
    pub thread: Option<Seq>,
}

impl Skipped {
    fn contains(self, entry: &Entry) -> bool {
        let reply = entry.body.as_ref().and_then(|body| ThreadReply::of(&entry.kind, entry.target, body));
        let is_there = match self.thread {
            // The room's mark decides about a reply that the room shows, too.
            Some(root) => reply.is_some_and(|reply| reply.root == root && !reply.also_in_room),
            None => reply.is_none_or(|reply| reply.also_in_room),
        };
        is_there && (self.after + 1..=self.upto).contains(&entry.seq)
    }
}

/// A change of a user's items in one room. Its parts apply in this order.
#[derive(Debug, Clone, Default)]
pub struct Change {
    /// The items up to this entry that were kept new are ticked off, unless their read marks have yet to pass them.
    pub done_upto: Option<Seq>,
    /// The mentions and replies among these entries stay new, unless they are ticked off.
    pub keep: Option<Skipped>,
    /// These items are ticked off.
    pub done: Vec<Seq>,
    /// These items are new again.
    pub unread: Vec<Seq>,
}

impl Change {
    /// `kept`: the items among the skipped entries.
    fn apply(&self, states: &mut ItemStates, kept: &[Seq], is_after_mark: impl Fn(Seq) -> bool, now: Millis) {
        let finished = states.items.extract_if(.., |item| item.is_unread && Some(item.seq) <= self.done_upto);
        for seq in Vec::from_iter(finished.map(|item| item.seq).filter(|seq| !is_after_mark(*seq))) {
            states.set(seq, false, now);
        }
        for seq in kept {
            states.set(*seq, states.is_unread(*seq).unwrap_or(true), now);
        }
        self.done.iter().for_each(|seq| states.set(*seq, false, now));
        self.unread.iter().for_each(|seq| states.set(*seq, true, now));
    }
}

/// A page of the items that have a state.
#[derive(Debug)]
pub struct StatesPage {
    /// By room, and the oldest first.
    pub items: Vec<InboxItem>,
    /// The room with which the next page begins.
    pub next: Option<RoomId>,
}

/// Applies a change. Returns the room's items that have a state, and whether any state has changed.
///
/// # Errors
/// When the store fails.
pub async fn change(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
    change: &Change,
    now: Millis,
) -> Result<(Vec<InboxItem>, bool), StoreError> {
    // Before the log's head is read: the item of a state beyond that head would seem to be gone.
    let mut states = ItemStates::load(store, user, room, now).await?;
    let Some(readable) = Readable::if_any(store, user, ReadAs::Member, room).await? else {
        return Ok((Vec::new(), false));
    };
    let candidates = match change.keep {
        Some(skipped) => candidates(readable, user, skipped, now).await?,
        None => Vec::new(),
    };

    let named = change.done.iter().chain(&change.unread).chain(&candidates).copied();
    let examined: BTreeSet<Seq> = states.deviating().chain(named).collect();
    let (items, blocked) =
        items_and_blocks(readable, user, &Vec::from_iter(examined.iter().copied())).await?;
    let item = |seq: Seq| items.iter().find(|item| item.entry.entry.seq == seq);
    let is_kept = |item: &InboxItem| {
        let entry = &item.entry.entry;
        let is_news = item.reason != Reason::Message && !entry.is_imported() && entry.at + KEPT_FOR > now;
        is_news
            && !blocked.contains(&entry.from)
            && change.keep.is_some_and(|skipped| skipped.contains(entry))
    };
    let kept: Vec<Seq> = candidates.into_iter().filter(|seq| item(*seq).is_some_and(is_kept)).collect();
    let apply = |stored: Option<ItemStates>| {
        let old = stored.unwrap_or(ItemStates::none(user, room)).without_expired(now);
        states = old.clone();
        let is_after_mark = |seq| item(seq).is_some_and(|item| item.is_after_mark);
        change.apply(&mut states, &kept, is_after_mark, now);
        states.items.retain(|state| !examined.contains(&state.seq) || item(state.seq).is_some());
        for state in states.items.iter_mut().filter(|state| examined.contains(&state.seq)) {
            state.is_passed = !state.is_unread && !is_after_mark(state.seq);
        }
        states.trim();
        (states != old).then(|| states.clone())
    };
    let is_changed = Records::new(store).change(ItemStates::none(user, room).key(), apply).await?.is_some();
    Ok((with_states(items, &states, &blocked), is_changed))
}

/// Lists the items that are kept new, and those that are done although they are after their read mark. `is_wanted` gets the room and
/// the entry of each, and whether it is new, before it is read.
///
/// # Errors
/// When the store fails.
pub async fn page(
    store: &dyn Store,
    user: UserId,
    from: Option<RoomId>,
    is_wanted: impl Fn(RoomId, Seq, bool) -> bool,
    now: Millis,
) -> Result<StatesPage, StoreError> {
    let ids = (from.map_or(0, RoomId::as_u128), u128::MAX);
    let rooms = Records::<ItemStates>::new(store).list_range(user.as_u128(), ids, PAGE_ROOMS + 1).await?;
    let mut items = Vec::new();
    for (place, states) in rooms.into_iter().map(|states| states.without_expired(now)).enumerate() {
        if place == PAGE_ROOMS || items.len() >= PAGE_ITEMS {
            return Ok(StatesPage { items, next: Some(states.room) });
        }
        let wanted = |seq: &Seq| is_wanted(states.room, *seq, states.is_unread(*seq) == Some(true));
        let seqs = Vec::from_iter(states.deviating().filter(wanted));
        if !seqs.is_empty()
            && let Some(readable) = Readable::if_any(store, user, ReadAs::Member, states.room).await?
        {
            let (found, blocked) = items_and_blocks(readable, user, &seqs).await?;
            items.extend(with_states(found, &states, &blocked));
        }
    }
    Ok(StatesPage { items, next: None })
}

fn with_states(items: Vec<InboxItem>, states: &ItemStates, blocked: &[UserId]) -> Vec<InboxItem> {
    let with_state = |item: InboxItem| {
        let is_unread = states.is_unread(item.entry.entry.seq)?;
        let is_listed = (is_unread || item.is_after_mark) && !blocked.contains(&item.entry.entry.from);
        is_listed.then_some(InboxItem { is_unread, has_state: true, ..item })
    };
    items.into_iter().filter_map(with_state).collect()
}

/// The items among these entries, and the users whom the user has blocked.
async fn items_and_blocks(
    readable: Readable<'_>,
    user: UserId,
    seqs: &[Seq],
) -> Result<(Vec<InboxItem>, Vec<UserId>), StoreError> {
    if seqs.is_empty() {
        return Ok(Default::default());
    }
    tokio::try_join!(items_at(readable, user, seqs), readable.store().blocked_by(user))
}

/// The newest of the skipped entries that may be mentions of the user, or replies to them.
async fn candidates(
    readable: Readable<'_>,
    user: UserId,
    skipped: Skipped,
    now: Millis,
) -> Result<Vec<Seq>, StoreError> {
    let (after, upto) =
        (skipped.after.max(readable.first().saturating_sub(1)), skipped.upto.min(readable.head()));
    let mut records = current_records(readable.store(), user, None, usize::MAX, now).await?;
    records.retain(|record| record.room == readable.room() && record.reaction.is_none());
    let mut seqs: BTreeSet<Seq> =
        records.iter().map(|record| record.seq).filter(|seq| (after + 1..=upto).contains(seq)).collect();
    // The newest part is read in any case, because the inbox gets its records a moment after the log.
    let newest = upto.saturating_sub(SCANNED).max(after);
    let mut parts = vec![(newest, upto)];
    if skipped.thread.is_none() && after < newest && has_room_mentions(readable, after, newest).await? {
        parts.insert(0, (after, newest));
    }
    let mut found = 0;
    while let Some((after, upto)) = parts.pop().filter(|_| found < MAX_STATES) {
        if upto.saturating_sub(after) > SCANNED {
            let middle = after.midpoint(upto);
            for (after, upto) in [(after, middle), (middle, upto)] {
                parts.extend(has_room_mentions(readable, after, upto).await?.then_some((after, upto)));
            }
            continue;
        }
        let entries = readable.range(after, upto, SCANNED as usize).await?;
        let mentioning = entries.iter().filter(|entry| mentions(entry, user));
        seqs.extend(mentioning.map(|entry| entry.seq).inspect(|_| found += 1));
        if entries.first().is_some_and(|oldest| oldest.at + KEPT_FOR <= now) {
            break;
        }
    }
    Ok(seqs.into_iter().rev().take(MAX_STATES).collect())
}

/// Whether a part of a log mentions everybody, by the running totals at its ends. No record lists such mentions.
async fn has_room_mentions(readable: Readable<'_>, after: Seq, upto: Seq) -> Result<bool, StoreError> {
    let rows = readable.rows(&[after + 1, upto]).await?;
    let ends = rows.first().zip(rows.last());
    Ok(ends.is_some_and(|(first, last)| last.counts().room_mentions > first.counts_upto(after).room_mentions))
}
