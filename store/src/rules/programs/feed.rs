//! The feed of a backend: one journal for all its rooms, which says in which order their logs have grown.
//!
//! The journal has no messages, only ranges of entries. Its pages are numbered without gaps: a page is created by compare-and-set after
//! the one before. A range may be listed twice, but never before all earlier entries of its room. [`JournalWriter`] adds pages.

mod notices;
mod writer;

use std::{collections::BTreeMap, fmt, num::NonZeroU64, str::FromStr};

use protocol::{Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

pub use self::{
    notices::{FeedNotice, Happening, ReportReason},
    writer::JournalWriter,
};
use crate::{
    Store, StoreError,
    rules::programs::{
        backends::{Backend, BackendId},
        integrations::Receiver,
    },
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::{SLOTS, kind},
    },
};

/// How long a page is kept: 30 days.
pub const KEPT_FOR: Millis = 30 * 24 * 60 * 60 * 1_000;
/// Pages with one parent, which are read together.
const PAGES_PER_PARENT: u64 = 16;

/// How far a room is in the journal, at least: see [`JournalWriter::current`].
/// It outlives the room, whose deletion has to get there, too.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedRoom {
    /// The room.
    pub room: RoomId,
    /// The product's id for it.
    pub id: String,
    /// The journal has all entries up to this one.
    pub upto: Seq,
    /// It says who has not read the messages up to this entry.
    pub checked: Seq,
}

impl FeedRoom {
    /// The key of a room's record.
    pub const fn key_of(room: RoomId) -> (u128, u128) {
        (room.as_u128() % SLOTS, room.as_u128())
    }
}

impl Record for FeedRoom {
    kind! {
        name: "feed_room", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.room)
    }
}

/// Entries of one room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedItem {
    /// The room.
    pub room: RoomId,
    /// The product's id for it.
    pub id: String,
    /// The entry before the first one.
    pub after: Seq,
    /// The last one.
    pub upto: Seq,
    /// If set, the item does not announce the entries, but says that this user has not read the last one. If that is
    /// deleted, an earlier one takes its place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_by: Option<UserId>,
    /// If set, the item has no entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice: Option<FeedNotice>,
}

/// A page of the journal. It never changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedPage {
    backend: BackendId,
    /// Its place, from 0.
    pub number: u64,
    at: Millis,
    /// At least one.
    pub items: Vec<FeedItem>,
    /// [`FeedCursor::incarnation`] when it was written. `None` before the first restore, and in pages of version 0.2.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    incarnation: Option<NonZeroU64>,
    /// The first page that the [`FeedRoom`]s may not include yet. `None` if each page's writer stores them right after it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    replay_from: Option<u64>,
    /// New values of [`FeedRoom::checked`], in the page that has the last of their items.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    checked: Vec<(RoomId, Seq)>,
}

const fn page_key(backend: BackendId, number: u64) -> (u128, u128) {
    ((backend.0 as u128) << 64 | (number / PAGES_PER_PARENT) as u128, number as u128)
}

impl Record for FeedPage {
    kind! {
        name: "feed_page", owner: Nobody, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it describes the restored log"),
        archive: Omitted("the API keys, staff, hooks and feeds of backends"),
    }

    fn key(&self) -> (u128, u128) {
        page_key(self.backend, self.number)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.at, until: self.at + KEPT_FOR })
    }
}

/// The number of the next page, or a little less. It stays when all pages have expired, so that no number is used again.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct FeedEnd {
    backend: BackendId,
    next: u64,
}

impl Record for FeedEnd {
    kind! {
        name: "feed_end", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        Backend::key_of(self.backend)
    }
}

/// The place of the next event. Later places compare as greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FeedCursor {
    /// [`RoomLog::incarnation_offset`](crate::RoomLog::incarnation_offset). A restored backup uses the numbers of pages again.
    pub incarnation: u64,
    /// The page.
    pub page: u64,
    /// The item in it.
    pub item: usize,
    /// How many entries of that item lie before the place.
    pub skipped: u64,
    /// The time of the page with the last event before the place. It shows a restore that has kept the incarnation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<Millis>,
}

impl FeedCursor {
    /// The beginning of a page of the same journal.
    #[must_use]
    pub const fn at_page(self, page: u64) -> Self {
        Self { page, item: 0, skipped: 0, check: None, ..self }
    }

    /// The place alone, without the check value.
    #[must_use]
    pub const fn place(self) -> Self {
        Self { check: None, ..self }
    }

    /// The page with the last event before the place.
    const fn last_page(self) -> Option<u64> {
        if self.item == 0 && self.skipped == 0 { self.page.checked_sub(1) } else { Some(self.page) }
    }
}

impl fmt::Display for FeedCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}-{}", self.incarnation, self.page, self.item, self.skipped)?;
        self.check.map_or(Ok(()), |check| write!(f, "-{check}"))
    }
}

impl FromStr for FeedCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let numbers: Vec<u64> =
            text.splitn(5, '-').map(str::parse).collect::<Result<_, _>>().map_err(drop)?;
        let [incarnation, page, item, skipped, ..] = numbers[..] else { return Err(()) };
        let check = numbers.get(4).copied();
        Ok(Self { incarnation, page, item: item.try_into().map_err(drop)?, skipped, check })
    }
}

/// The cursors that the server keeps for a backend's loops.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredCursors {
    /// The backend.
    pub backend: BackendId,
    /// By their names.
    pub cursors: BTreeMap<String, FeedCursor>,
    /// For some cursors: the ids of later events that are finished, oldest first. Losing them only repeats these events.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub finished: BTreeMap<String, Vec<String>>,
}

impl StoredCursors {
    /// Most events that are kept as finished beside one cursor.
    pub const MAX_FINISHED: usize = 200;

    /// Stores a cursor unless it is behind the stored one. `finished` is added to the events of an equal cursor, and replaces those of an
    /// earlier one. Returns whether anything has changed.
    pub fn advance(&mut self, name: &str, cursor: FeedCursor, finished: &[String]) -> bool {
        let stored = self.cursors.get(name).copied();
        if stored > Some(cursor) {
            return false;
        }
        let mut all = self.finished.remove(name).filter(|_| stored == Some(cursor)).unwrap_or_default();
        let new: Vec<String> = finished.iter().filter(|id| !all.contains(id)).cloned().collect();
        let has_changed = stored != Some(cursor) || !new.is_empty();
        all.extend(new);
        all.drain(..all.len().saturating_sub(Self::MAX_FINISHED));
        self.cursors.insert(name.to_owned(), cursor);
        self.finished.extend((!all.is_empty()).then(|| (name.to_owned(), all)));
        has_changed
    }
}

impl Record for StoredCursors {
    kind! {
        name: "feed_cursors", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        Backend::key_of(self.backend)
    }
}

/// The receiver of a backend's feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedWebhook {
    /// The backend.
    pub backend: BackendId,
    /// Where events go.
    pub receiver: Receiver,
    /// All events before this place are delivered.
    pub cursor: FeedCursor,
    /// Failed attempts since the last success.
    pub failures: u32,
    /// Why the last of them has failed.
    pub last_error: Option<String>,
    /// The key that has set it, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_by: Option<super::backends::KeyId>,
}

impl Record for FeedWebhook {
    kind! {
        name: "feed_webhook", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("server"), archive: Omitted("the API keys, staff, hooks and feeds of backends"),
    }

    fn key(&self) -> (u128, u128) {
        Backend::key_of(self.backend)
    }
}

/// The journal of one backend. All methods fail when the store does.
#[derive(Clone, Copy)]
pub struct Journal<'a> {
    store: &'a dyn Store,
    backend: BackendId,
}

/// What [`Journal::read`] has found.
#[derive(Debug, PartialEq, Eq)]
pub struct JournalPart {
    /// Where the pages begin: at the cursor that was given, unless events are missing there.
    pub from: FeedCursor,
    /// Whether events before `from` are missing.
    pub has_gap: bool,
    /// Consecutive pages; none at the end of the journal.
    pub pages: Vec<FeedPage>,
}

/// What the check value of a cursor shows.
enum Verdict {
    /// The journal has the page that the reader has read last.
    Valid,
    /// The cursor has no check value, or its page has expired.
    Unknown,
    /// A restore has lost the page, which had the time `at`. From page `new` on, all pages were written since.
    Lost { at: Millis, new: u64 },
}

impl<'a> Journal<'a> {
    /// That of this backend.
    pub fn of(store: &'a dyn Store, backend: BackendId) -> Self {
        Self { store, backend }
    }

    /// The place after the newest event.
    pub async fn end(&self) -> Result<FeedCursor, StoreError> {
        let known = Records::<FeedEnd>::new(self.store).get(Backend::key_of(self.backend)).await?;
        let mut next = known.map_or(0, |end| end.next);
        while let Some(last) = self.pages_from(next).await?.last() {
            next = last.number + 1;
        }
        Ok(self.start().at_page(next))
    }

    /// Some pages from a place on; without one, from the oldest page that is kept.
    pub async fn read(&self, cursor: Option<FeedCursor>) -> Result<JournalPart, StoreError> {
        let wanted = self.continuation(cursor.unwrap_or(self.start())).await?;
        let has_gap = |from: FeedCursor| cursor.is_some_and(|cursor| cursor.place() != from.place());
        let is_current = wanted.incarnation == self.start().incarnation;
        let pages = self.pages_from(wanted.page).await?;
        if is_current && !pages.is_empty() {
            return Ok(JournalPart { from: wanted, has_gap: has_gap(wanted), pages });
        }
        let end = self.end().await?;
        let is_known = is_current && wanted.page <= end.page;
        let first = self.first_page(if is_known { wanted.page } else { 0 }, end.page, |_| true).await?;
        // The page may have been added a moment ago.
        let from = if is_known && first == wanted.page { wanted } else { end.at_page(first) };
        let pages = if first < end.page { self.pages_from(first).await? } else { Vec::new() };
        Ok(JournalPart { from, has_gap: has_gap(from), pages })
    }

    /// A place within `part`, or at its end, with its check value.
    pub async fn checked(&self, cursor: FeedCursor, part: &JournalPart) -> Result<FeedCursor, StoreError> {
        let Some(last) = cursor.last_page() else { return Ok(cursor.place()) };
        let verified = part.from.check.filter(|_| part.from.last_page() == Some(last));
        let known = verified.or(part.pages.iter().find(|page| page.number == last).map(|page| page.at));
        let check = match known {
            Some(at) => Some(at),
            None => self.time_of(last).await?,
        };
        Ok(FeedCursor { check, ..cursor })
    }

    /// Whether the check value of a cursor shows that a restore has lost its place.
    pub async fn has_lost(&self, cursor: FeedCursor) -> Result<bool, StoreError> {
        Ok(matches!(self.verify(cursor).await?, Verdict::Lost { .. }))
    }

    async fn verify(&self, cursor: FeedCursor) -> Result<Verdict, StoreError> {
        let Some((at, last)) = cursor.check.zip(cursor.last_page()) else { return Ok(Verdict::Unknown) };
        let mut found = self.time_of(last).await?;
        if found.is_none() {
            let end = self.end().await?.page;
            if last >= end {
                return Ok(Verdict::Lost { at, new: end });
            }
            // The page may have been added a moment ago.
            found = self.time_of(last).await?;
        }
        Ok(match found {
            Some(found) if found == at => Verdict::Valid,
            Some(_) => Verdict::Lost { at, new: last },
            None => Verdict::Unknown,
        })
    }

    /// Where a cursor continues. It keeps its check value only if that is verified.
    async fn continuation(&self, cursor: FeedCursor) -> Result<FeedCursor, StoreError> {
        let start = self.start();
        Ok(match self.verify(cursor).await? {
            Verdict::Valid => FeedCursor { incarnation: start.incarnation, ..cursor },
            // The pages of the backup are older than the lost one, and those since the restore are newer.
            Verdict::Lost { at, new } => start.at_page(self.first_page(0, new, |page| page.at > at).await?),
            Verdict::Unknown if cursor.incarnation < start.incarnation => {
                self.after_restore(cursor.place()).await?
            }
            Verdict::Unknown => cursor.place(),
        })
    }

    async fn time_of(&self, page: u64) -> Result<Option<Millis>, StoreError> {
        Ok(self.pages().get(page_key(self.backend, page)).await?.map(|page| page.at))
    }

    /// Where a cursor from before a restore continues: at its own place if the backup had that, and otherwise at the end of the backup.
    async fn after_restore(&self, cursor: FeedCursor) -> Result<FeedCursor, StoreError> {
        let end = self.end().await?;
        let is_newer = |page: &FeedPage| page.incarnation > NonZeroU64::new(cursor.incarnation);
        let backup_end = end.at_page(self.first_page(0, end.page, is_newer).await?);
        Ok(backup_end.min(FeedCursor { incarnation: end.incarnation, ..cursor }))
    }

    /// The first page in a range that exists and is wanted, or the range's end. All later pages must be wanted, too. Pages expire in
    /// their order.
    async fn first_page(
        &self,
        mut low: u64,
        mut high: u64,
        is_wanted: impl Fn(&FeedPage) -> bool,
    ) -> Result<u64, StoreError> {
        while low < high {
            let middle = low.midpoint(high);
            match self.pages().get(page_key(self.backend, middle)).await?.filter(&is_wanted) {
                Some(_) => high = middle,
                None => low = middle + 1,
            }
        }
        Ok(low)
    }

    /// The consecutive pages that begin with this one and have its parent.
    async fn pages_from(&self, number: u64) -> Result<Vec<FeedPage>, StoreError> {
        let (parent, id) = page_key(self.backend, number);
        let pages = self.pages().list_from(parent, id).await?.into_iter().enumerate();
        Ok(pages
            .take_while(|(place, page)| page.number - number == *place as u64)
            .map(|(_, page)| page)
            .collect())
    }

    async fn raise_end(&self, next: u64) -> Result<(), StoreError> {
        let backend = self.backend;
        let raised =
            |end: Option<FeedEnd>| end.is_none_or(|end| end.next < next).then_some(FeedEnd { backend, next });
        Records::new(self.store).change(Backend::key_of(backend), raised).await.map(drop)
    }

    fn start(&self) -> FeedCursor {
        FeedCursor { incarnation: self.store.incarnation_offset(), ..FeedCursor::default() }
    }

    fn pages(&self) -> Records<'a, FeedPage> {
        Records::new(self.store)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::try_join_all;

    use super::*;
    use crate::{Accounts, drivers::memory::MemoryStore};

    const SHOP: BackendId = BackendId(7);

    fn item(upto: Seq) -> FeedItem {
        FeedItem {
            room: RoomId::from_u128(upto.into()),
            id: "order".to_owned(),
            after: 0,
            upto,
            unread_by: None,
            notice: None,
        }
    }

    async fn append(journal: Journal<'_>, upto: Seq, now: Millis) -> Result<(), StoreError> {
        loop {
            let mut writer = JournalWriter::open(journal).await?;
            if writer.append(&[item(upto)], &[], now).await? {
                return writer.close().await;
            }
        }
    }

    /// The items from a page on, and whether there was a gap before them.
    async fn read_all(journal: Journal<'_>, mut cursor: Option<FeedCursor>) -> (Vec<Seq>, bool) {
        let (mut all, mut has_gap) = (Vec::new(), false);
        loop {
            let part = journal.read(cursor).await.unwrap();
            has_gap |= part.has_gap;
            let Some(last) = part.pages.last() else { return (all, has_gap) };
            cursor = Some(part.from.at_page(last.number + 1));
            all.extend(part.pages.iter().flat_map(|page| &page.items).map(|item| item.upto));
        }
    }

    fn at(page: u64) -> Option<FeedCursor> {
        Some(FeedCursor::default().at_page(page))
    }

    #[tokio::test(start_paused = true)]
    async fn pages_of_several_writers_are_all_read_and_belong_to_one_backend() {
        let store = MemoryStore::new();
        let journal = Journal::of(&store, SHOP);
        try_join_all((1..=40).map(|upto| async move { append(journal, upto, 0).await })).await.unwrap();
        let (mut all, has_gap) = read_all(journal, None).await;
        all.sort_unstable();
        assert_eq!((all, has_gap), (Vec::from_iter(1..=40), false));
        assert_eq!(read_all(Journal::of(&store, BackendId(8)), None).await, (vec![], false));
    }

    #[tokio::test]
    async fn after_restores_a_reader_gets_nothing_old_again_and_skips_nothing_new() {
        let store = MemoryStore::new();
        let (journal, mut ends) = (Journal::of(&store, SHOP), Vec::new());
        for pages in [0..3, 3..5, 5..6] {
            for upto in pages {
                append(journal, upto, 0).await.unwrap();
            }
            ends.push(journal.end().await.unwrap());
            crate::rules::recovery::restores::begin_incarnation(&store, 0).await.unwrap();
        }
        assert_eq!(read_all(journal, at(2)).await, (vec![2, 3, 4, 5], true));
        assert_eq!(
            read_all(journal, at(5)).await,
            (vec![3, 4, 5], true),
            "it had read two pages that are lost"
        );
        assert_eq!(read_all(journal, Some(ends[1].at_page(9))).await, (vec![5], true));
        assert_eq!(read_all(journal, Some(ends[2])).await, (vec![], true));
    }

    /// The place after the newest event, as a reader has it who has read everything.
    async fn checked_end(journal: Journal<'_>) -> FeedCursor {
        let end = journal.end().await.unwrap();
        let checked = journal.checked(end, &journal.read(Some(end)).await.unwrap()).await.unwrap();
        checked.to_string().parse().unwrap()
    }

    #[tokio::test]
    async fn a_check_value_shows_a_restore_that_has_kept_the_incarnation() {
        let stores = [MemoryStore::new(), MemoryStore::new()];
        let [original, restored] = stores.each_ref().map(|store| Journal::of(store, SHOP));
        for upto in 0..3 {
            append(original, upto, upto).await.unwrap();
            append(restored, upto, upto).await.unwrap();
        }
        let kept = checked_end(original).await;
        for upto in 3..6 {
            append(original, upto, upto).await.unwrap();
        }
        let lost = checked_end(original).await;
        assert_eq!((kept.to_string(), lost.to_string()), ("0-3-0-0-2".to_owned(), "0-6-0-0-5".to_owned()));

        // The journal grows to the reader's place, and beyond it.
        for count in 0..5 {
            let new = Vec::from_iter(10..10 + count);
            assert_eq!(read_all(restored, Some(lost)).await, (new.clone(), true));
            assert_eq!(read_all(restored, Some(kept)).await, (new, false));
            assert!(restored.has_lost(lost).await.unwrap() && !restored.has_lost(kept).await.unwrap());
            append(restored, 10 + count, 10 + count).await.unwrap();
        }
        crate::rules::recovery::restores::begin_incarnation(&stores[1], 0).await.unwrap();
        assert_eq!(
            read_all(restored, Some(lost)).await,
            (Vec::from_iter(10..15), true),
            "announced too late"
        );
    }

    #[tokio::test]
    async fn a_cursor_has_no_check_value_after_its_page_has_expired() {
        let store = MemoryStore::new();
        let journal = Journal::of(&store, SHOP);
        append(journal, 0, 5).await.unwrap();
        let cursor = checked_end(journal).await;
        while store.delete_expired(KEPT_FOR + 6).await.unwrap() {}
        let part = journal.read(Some(cursor)).await.unwrap();
        assert_eq!((journal.checked(part.from, &part).await.unwrap(), part.has_gap), (cursor.place(), false));
    }

    #[tokio::test]
    async fn a_reader_learns_of_expired_pages_and_of_a_restored_backup() {
        let store = MemoryStore::new();
        let journal = Journal::of(&store, SHOP);
        for upto in 0..20 {
            append(journal, upto, upto).await.unwrap();
        }
        while store.delete_expired(KEPT_FOR + 17).await.unwrap() {}
        assert_eq!(read_all(journal, None).await, (vec![18, 19], false));
        assert_eq!(read_all(journal, at(3)).await, (vec![18, 19], true));
        assert_eq!(read_all(journal, at(19)).await, (vec![19], false));
        assert_eq!(read_all(journal, at(21)).await, (vec![18, 19], true));
        let restored = at(19).map(|cursor| FeedCursor { incarnation: 1, ..cursor });
        assert_eq!(read_all(journal, restored).await, (vec![18, 19], true));

        while store.delete_expired(2 * KEPT_FOR).await.unwrap() {}
        append(journal, 20, 2 * KEPT_FOR).await.unwrap();
        assert_eq!(read_all(journal, at(20)).await, (vec![20], false), "no number is used again");
    }
}
