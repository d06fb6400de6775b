//! Reads the entries that a journal names, and turns them into events with the product's own ids.

use std::collections::{BTreeSet, HashMap, HashSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{
    Entry, Kind, Millis, RoomId, Seq, UserId,
    entry::{Mask, MembershipChange},
};
use serde::Serialize;
use store::{
    Store, StoreError,
    rules::{
        programs::{
            backends::Backend,
            feed::{FeedCursor, FeedItem, FeedNotice, Happening, Journal, ReportReason},
            staff::Staff,
        },
        reading::readable::Readable,
    },
    traits::documents::Records,
};

use super::{CONCURRENT, event::FeedEvent, recipients::Search};
use crate::imported::imported_among;

/// A batch ends after so many events or items of the journal.
const BATCH_EVENTS: usize = 100;
/// Or after the event that passes so many bytes. Web frameworks often accept only 100 kB.
const BATCH_BYTES: usize = 64 * 1024;
/// What an imported entry counts as: a batch passes over about 4,000 of them.
const SKIPPED_BYTES: usize = 16;

/// Some events of a feed.
#[derive(Debug, Serialize)]
pub struct FeedBatch {
    /// In order.
    pub events: Vec<FeedEvent>,
    /// The place after them.
    #[serde(serialize_with = "as_text")]
    pub cursor: FeedCursor,
    /// Whether events before these are missing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub gap: bool,
    /// Whether the journal had nothing to read.
    #[serde(skip)]
    pub is_at_end: bool,
}

fn as_text<S: serde::Serializer>(cursor: &FeedCursor, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(cursor)
}

/// The next events from a place on; without one, from the oldest that is kept.
///
/// # Errors
/// When the store fails.
pub(super) async fn read_events(
    store: &dyn Store,
    backend: &Backend,
    cursor: Option<FeedCursor>,
) -> Result<FeedBatch, StoreError> {
    let journal = Journal::of(store, backend.id);
    let part = journal.read(cursor).await?;
    let (mut reader, mut cursor) = (EventReader::new(store, backend), part.from);
    let items: Vec<_> = part
        .pages
        .iter()
        .flat_map(|page| &page.items)
        .skip(cursor.item)
        .filter(|item| item.notice.is_none())
        .collect();
    reader.read_ahead(&items).await?;
    'pages: for page in &part.pages {
        for item in page.items.iter().skip(cursor.item) {
            if let Some(last) = reader.read_item(item, item.after.saturating_add(cursor.skipped)).await? {
                cursor.skipped = last - item.after;
                break 'pages;
            }
            (cursor.item, cursor.skipped) = (cursor.item + 1, 0);
        }
        cursor = cursor.at_page(page.number + 1);
    }
    let cursor = journal.checked(cursor, &part).await?;
    Ok(FeedBatch { events: reader.events, cursor, gap: part.has_gap, is_at_end: part.pages.is_empty() })
}

/// The first `limit` entries after `after` of the room that the product calls `id`.
///
/// # Errors
/// When the store fails.
pub(super) async fn read_room(
    store: &dyn Store,
    backend: &Backend,
    id: &str,
    after: Seq,
    limit: usize,
) -> Result<Vec<FeedEvent>, StoreError> {
    let mut reader = EventReader::new(store, backend);
    let item = FeedItem {
        room: backend.room(id),
        id: id.to_owned(),
        after,
        upto: Seq::MAX,
        unread_by: None,
        notice: None,
    };
    for entry in reader.entries(&item, after, limit).await? {
        reader.add(&item, entry).await?;
    }
    Ok(reader.events)
}

/// The product's id for an account, and its user name if it is staff.
type Names = (Option<String>, Option<String>);

/// Collects a batch. It looks up each room and each user once.
struct EventReader<'a> {
    store: &'a dyn Store,
    backend: &'a Backend,
    logs: HashMap<RoomId, Option<Readable<'a>>>,
    deleted_rooms: HashSet<RoomId>,
    /// The entries of whole items, by room, `after` and `upto`.
    ahead: HashMap<(RoomId, Seq, Seq), Vec<Entry>>,
    names: HashMap<UserId, Names>,
    events: Vec<FeedEvent>,
    items: usize,
    bytes: usize,
}

impl<'a> EventReader<'a> {
    fn new(store: &'a dyn Store, backend: &'a Backend) -> Self {
        Self {
            store,
            backend,
            logs: HashMap::new(),
            deleted_rooms: HashSet::new(),
            ahead: HashMap::new(),
            names: HashMap::new(),
            events: Vec::new(),
            items: 0,
            bytes: 0,
        }
    }

    fn is_full(&self) -> bool {
        self.events.len().max(self.items) >= BATCH_EVENTS || self.bytes >= BATCH_BYTES
    }

    /// Reads as many of these items as a batch can have, all at the same time.
    async fn read_ahead(&mut self, items: &[&FeedItem]) -> Result<(), StoreError> {
        let mut count = 0;
        let fits = |item: &&&FeedItem| {
            count += if item.unread_by.is_some() { 1 } else { item.upto - item.after };
            count <= BATCH_EVENTS as u64
        };
        let items = &items[..items.iter().take_while(fits).count()];
        self.open_logs(items.iter().map(|item| item.room).collect()).await?;
        let mut reads = Vec::new();
        for &&FeedItem { room, after, upto, unread_by, .. } in items {
            if let (Some(log), None) = (self.logs[&room], unread_by) {
                reads.push(async move {
                    Ok::<_, StoreError>(((room, after, upto), log.range(after, upto, BATCH_EVENTS).await?))
                });
            }
        }
        self.ahead = stream::iter(reads).buffer_unordered(CONCURRENT).try_collect().await?;
        Ok(())
    }

    async fn open_logs(&mut self, mut rooms: BTreeSet<RoomId>) -> Result<(), StoreError> {
        rooms.retain(|room| !self.logs.contains_key(room));
        let store = self.store;
        let open = |room| async move {
            Ok::<_, StoreError>((room, Readable::unrestricted(store, room).await?, store.room(room).await?))
        };
        let reads: Vec<_> = rooms.into_iter().map(open).collect();
        let found: Vec<_> = stream::iter(reads).buffer_unordered(CONCURRENT).try_collect().await?;
        for (room, log, record) in found {
            self.logs.insert(room, log);
            self.deleted_rooms.extend(record.is_some_and(|record| record.deleted).then_some(room));
        }
        Ok(())
    }

    /// Adds the entries of an item after `after`. If the batch is full before the item's end, returns the last entry that was read.
    async fn read_item(&mut self, item: &FeedItem, mut after: Seq) -> Result<Option<Seq>, StoreError> {
        if let Some(notice) = &item.notice {
            if self.is_full() {
                return Ok(Some(after));
            }
            self.add_notice(item, notice).await?;
        }
        while after < item.upto {
            if self.is_full() {
                return Ok(Some(after));
            }
            let entries = self.entries(item, after, BATCH_EVENTS - self.events.len()).await?;
            // Retention has removed the rest.
            if entries.is_empty() {
                break;
            }
            let imported = imported_among(self.store, item.room, &entries).await?;
            for entry in entries {
                after = if item.unread_by.is_some() { item.upto } else { entry.seq };
                if imported.contains(&entry.seq) {
                    // It is no event, but counts, so that a batch ends in bounded time.
                    self.bytes += SKIPPED_BYTES;
                } else {
                    self.add(item, entry).await?;
                }
                if self.is_full() {
                    break;
                }
            }
        }
        self.items += 1;
        Ok(None)
    }

    async fn entries(&mut self, item: &FeedItem, after: Seq, limit: usize) -> Result<Vec<Entry>, StoreError> {
        self.open_logs([item.room].into()).await?;
        let Some(log) = self.logs[&item.room] else { return Ok(Vec::new()) };
        let mut entries = match item.unread_by {
            Some(user) => Vec::from_iter(self.unread_message(log, item, user).await?),
            None if let Some(entries) = self.ahead.remove(&(item.room, after, item.upto)) => entries,
            None => log.range(after, item.upto, limit).await?,
        };
        if self.deleted_rooms.contains(&item.room) {
            for entry in
                entries.iter_mut().filter(|entry| !matches!(entry.kind, Kind::Room | Kind::Membership))
            {
                (entry.body, entry.masked) = (None, Some(Mask::Deleted));
            }
        }
        Ok(entries)
    }

    /// The message of an `unread` event as it is now: a notification must not quote what was edited away. If its content is gone,
    /// the newest earlier message of the item that still notifies.
    async fn unread_message(
        &self,
        log: Readable<'a>,
        item: &FeedItem,
        user: UserId,
    ) -> Result<Option<Entry>, StoreError> {
        let newest = log.messages(&[item.upto]).await?.pop().map(|message| message.entry);
        let Some(gone) = newest.as_ref().filter(|entry| entry.body.is_none()) else { return Ok(newest) };
        let due = gone.at + Millis::from(self.backend.unread_after_s) * 1_000;
        let member = self.store.member(item.room, user).await?.filter(|member| member.is_joined());
        let search = Search { store: self.store, log, after: item.after, upto: item.upto - 1, now: due };
        let Some((_, seq)) = search.run(member.as_slice()).await?.pop() else { return Ok(None) };
        Ok(log.messages(&[seq]).await?.pop().map(|message| message.entry))
    }

    async fn add(&mut self, item: &FeedItem, entry: Entry) -> Result<(), StoreError> {
        let answer = self.backend.has_answered_with(item.room, &entry);
        let Entry { seq, at, from: from_id, kind, target, body, masked, .. } = entry;
        let membership =
            body.as_ref().filter(|_| kind == Kind::Membership).and_then(|body| body.parse().ok());
        let (user, staff) =
            self.names(item.unread_by.or(membership.map(|change: MembershipChange| change.user))).await?;
        // With the time: after a backup was restored, a sequence number may belong to another entry.
        let id = format!("{}_{seq}_{at}", item.room);
        let (id, kind) = match item.unread_by {
            // The message was deleted since, or the user was erased.
            Some(_) if body.is_none() || user.is_none() => return Ok(()),
            Some(reader) => (format!("{id}_{reader}"), "unread"),
            None => (id, kind.as_str()),
        };
        let (from, from_staff) = self.names(Some(from_id)).await?;
        let event = FeedEvent::new(id, kind, item, at, from_id);
        self.push(FeedEvent { seq, from, from_staff, answer, target, body, masked, user, staff, ..event });
        Ok(())
    }

    /// A notice is an event of the system, which the SDKs of version 0.2.0 don't pass to handlers.
    async fn add_notice(&mut self, item: &FeedItem, notice: &FeedNotice) -> Result<(), StoreError> {
        let mut event = FeedEvent::new(
            notice.id.to_string(),
            notice.what.name(),
            item,
            notice.at,
            self.backend.id.system_user(),
        );
        (event.user, event.staff) = self.names(Some(notice.user)).await?;
        match &notice.what {
            Happening::Report { seq, author } => {
                let reason = Records::<ReportReason>::new(self.store)
                    .get((notice.user.as_u128(), notice.id.as_u128()))
                    .await?;
                (event.seq, event.target, event.reason) =
                    (*seq, Some(*seq), reason.map(|reason| reason.text));
                (event.other, event.other_staff) = self.names(Some(*author)).await?;
            }
            Happening::Block { other } | Happening::Unblock { other } => {
                (event.other, event.other_staff) = self.names(Some(*other)).await?
            }
            Happening::Erasure => (event.user, event.user_id) = (None, Some(notice.user)),
            Happening::Unattended => event.user_id = Some(notice.user),
        }
        self.push(event);
        Ok(())
    }

    fn push(&mut self, event: FeedEvent) {
        self.bytes += event.bytes();
        self.events.push(event);
    }

    async fn names(&mut self, user: Option<UserId>) -> Result<Names, StoreError> {
        let Some(user) = user else { return Ok((None, None)) };
        if !self.names.contains_key(&user) {
            let subject = self.backend.subject_of(self.store, user).await?;
            let staff = Staff::account_for(self.store, self.backend.id, user).await?;
            self.names.insert(user, (subject, staff.map(|account| account.shown_name())));
        }
        Ok(self.names[&user].clone())
    }
}
