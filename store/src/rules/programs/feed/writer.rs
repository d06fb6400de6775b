//! Appends to a journal with one conditional write for each page.
//!
//! The positions of rooms are stored minutes later, each once for all its pages of that time. The next writer finds those that are
//! missing by replaying the last pages. A writer whose page number was taken is outdated, so two writers never list a range twice.

use std::{
    collections::{HashMap, VecDeque},
    num::NonZeroU64,
    time::Duration,
};

use futures_util::future::try_join_all;
use protocol::{Millis, RoomId, Seq};
use tokio::time::Instant;

use super::{FeedItem, FeedPage, FeedRoom, Journal, page_key};
use crate::{StoreError, traits::documents::Records};

/// Most items of a page.
const PAGE_ITEMS: usize = 200;
/// A position is stored after this time, or after so many further pages. That limits a replay to about 130 reads.
const POSITION_DELAY: Duration = Duration::from_secs(5 * 60);
const POSITION_PAGES: u64 = 2_048;
/// [`super::FeedEnd`] is stored after this time.
const END_DELAY: Duration = Duration::from_secs(1);
/// Positions that are stored at the same time.
const CONCURRENT: usize = 32;

/// Drop it if an append fails: the journal may have a page that it does not know of. All methods fail when the store does.
pub struct JournalWriter<'a> {
    journal: Journal<'a>,
    next: u64,
    end_due: Option<Instant>,
    /// [`FeedRoom::upto`] and [`FeedRoom::checked`] of the rooms in `unstored`.
    positions: HashMap<RoomId, (Seq, Seq)>,
    /// The oldest first.
    unstored: VecDeque<Unstored>,
}

/// A room whose stored position lacks this page, and maybe later ones.
struct Unstored {
    room: RoomId,
    page: u64,
    since: Instant,
}

impl<'a> JournalWriter<'a> {
    /// Continues where the last writer has stopped.
    pub async fn open(journal: Journal<'a>) -> Result<Self, StoreError> {
        let next = journal.end().await?.page;
        let (positions, unstored) = Default::default();
        let mut writer = Self { journal, next, end_due: None, positions, unstored };
        let last = journal.pages().get(page_key(journal.backend, next.saturating_sub(1))).await?;
        let mut from = last.and_then(|page| page.replay_from).filter(|from| *from < next);
        while let Some(number) = from {
            let pages = journal.read(Some(journal.start().at_page(number))).await?.pages;
            pages.iter().for_each(|page| writer.note_page(page));
            from = pages.last().map(|page| page.number + 1).filter(|from| *from < next);
        }
        Ok(writer)
    }

    /// How far a room is in the journal; `None` if it is no room of a backend.
    pub async fn current(&self, room: RoomId) -> Result<Option<FeedRoom>, StoreError> {
        Ok(self.rooms().get(FeedRoom::key_of(room)).await?.map(|stored| self.advanced(stored)))
    }

    /// Adds items, in this order, and then sets [`FeedRoom::checked`] of these rooms. `false` if another writer came first: drop this one.
    pub async fn append(
        &mut self,
        items: &[FeedItem],
        checked: &[(RoomId, Seq)],
        now: Millis,
    ) -> Result<bool, StoreError> {
        let mut parts = items.chunks(PAGE_ITEMS).peekable();
        while let Some(items) = parts.next() {
            let mut page = FeedPage {
                backend: self.journal.backend,
                number: self.next,
                at: now,
                items: items.to_vec(),
                incarnation: NonZeroU64::new(self.journal.store.incarnation_offset()),
                replay_from: Some(self.unstored.front().map_or(self.next, |oldest| oldest.page)),
                checked: if parts.peek().is_none() { checked.to_vec() } else { Vec::new() },
            };
            while !self.journal.pages().create(&page).await? {
                // Any server adds notices, which change no position.
                let taken = self.journal.pages().get(page_key(page.backend, page.number)).await?;
                if !taken.is_some_and(|taken| taken.items.iter().all(|item| item.notice.is_some())) {
                    return Ok(false);
                }
                self.next += 1;
                page.number = self.next;
            }
            self.note_page(&page);
            self.next += 1;
        }
        checked.iter().for_each(|(room, checked)| self.note(*room, (0, *checked), self.next));
        Ok(true)
    }

    /// When [`Self::store_due`] has something to do; `None` if everything is stored.
    pub fn due_at(&self) -> Option<Instant> {
        self.unstored.front().map(|oldest| self.due_at_of(oldest)).into_iter().chain(self.end_due).min()
    }

    /// Stores some of what is due at this time.
    pub async fn store_due(&mut self, now: Instant) -> Result<(), StoreError> {
        if self.end_due.is_some_and(|due| due <= now) {
            self.journal.raise_end(self.next).await?;
            self.end_due = None;
        }
        let due = self.unstored.iter().take(CONCURRENT).take_while(|one| self.due_at_of(one) <= now);
        let writes: Vec<_> = due.map(|one| self.store_position(one.room)).collect();
        let count = try_join_all(writes).await?.len();
        self.unstored.drain(..count).for_each(|one| _ = self.positions.remove(&one.room));
        Ok(())
    }

    /// Stores everything.
    pub async fn close(mut self) -> Result<(), StoreError> {
        while self.due_at().is_some() {
            self.store_due(Instant::now() + POSITION_DELAY).await?;
        }
        Ok(())
    }

    fn due_at_of(&self, one: &Unstored) -> Instant {
        if one.page + POSITION_PAGES < self.next { one.since } else { one.since + POSITION_DELAY }
    }

    async fn store_position(&self, room: RoomId) -> Result<(), StoreError> {
        let raised =
            |old: Option<FeedRoom>| Some(self.advanced(old.clone()?)).filter(|new| Some(new) != old.as_ref());
        self.rooms().change(FeedRoom::key_of(room), raised).await.map(drop)
    }

    fn advanced(&self, stored: FeedRoom) -> FeedRoom {
        let (upto, checked) = self.positions.get(&stored.room).copied().unwrap_or_default();
        FeedRoom { upto: upto.max(stored.upto), checked: checked.max(stored.checked), ..stored }
    }

    fn note_page(&mut self, page: &FeedPage) {
        page.items
            .iter()
            .filter(|item| item.notice.is_none())
            .for_each(|item| self.note(item.room, (item.upto, 0), page.number));
        page.checked.iter().for_each(|(room, checked)| self.note(*room, (0, *checked), page.number));
        self.end_due.get_or_insert_with(|| Instant::now() + END_DELAY);
    }

    fn note(&mut self, room: RoomId, (upto, checked): (Seq, Seq), page: u64) {
        let position = self.positions.entry(room).or_insert_with(|| {
            self.unstored.push_back(Unstored { room, page, since: Instant::now() });
            (0, 0)
        });
        *position = (position.0.max(upto), position.1.max(checked));
    }

    fn rooms(&self) -> Records<'a, FeedRoom> {
        Records::new(self.journal.store)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{drivers::memory::MemoryStore, rules::programs::backends::BackendId};

    const ROOMS: [RoomId; 2] = [RoomId::from_u128(1), RoomId::from_u128(2)];

    async fn open(store: &MemoryStore) -> JournalWriter<'_> {
        for room in ROOMS {
            Records::new(store)
                .create(&FeedRoom { room, id: String::new(), upto: 0, checked: 0 })
                .await
                .unwrap();
        }
        JournalWriter::open(Journal::of(store, BackendId(7))).await.unwrap()
    }

    async fn append(writer: &mut JournalWriter<'_>, room: RoomId, upto: Seq) -> bool {
        let item = FeedItem { room, id: String::new(), after: upto - 1, upto, unread_by: None, notice: None };
        writer.append(&[item], &[(room, upto - 1)], 0).await.unwrap()
    }

    async fn position(writer: &JournalWriter<'_>, room: RoomId) -> (Seq, Seq) {
        writer.current(room).await.unwrap().map(|feed| (feed.upto, feed.checked)).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_writer_knows_every_position_and_the_previous_one_is_refused() {
        let store = MemoryStore::new();
        let mut first = open(&store).await;
        assert!(append(&mut first, ROOMS[0], 5).await);
        for upto in 1..=40 {
            assert!(append(&mut first, ROOMS[1], upto).await);
        }
        assert!(append(&mut open(&store).await, ROOMS[1], 41).await);
        assert!(!append(&mut first, ROOMS[1], 41).await);
        let third = open(&store).await;
        assert_eq!([position(&third, ROOMS[0]).await, position(&third, ROOMS[1]).await], [(5, 4), (41, 40)]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_position_is_stored_after_some_minutes_and_then_needs_no_replay() {
        let store = MemoryStore::new();
        let mut writer = open(&store).await;
        append(&mut writer, ROOMS[0], 5).await;
        for (delay, stored) in [(END_DELAY, 0), (POSITION_DELAY, 5)] {
            assert_eq!(writer.due_at(), Some(Instant::now() + delay));
            writer.store_due(Instant::now() + delay).await.unwrap();
            assert_eq!(writer.rooms().get(FeedRoom::key_of(ROOMS[0])).await.unwrap().unwrap().upto, stored);
        }
        assert_eq!(writer.due_at(), None);
        append(&mut writer, ROOMS[1], 1).await;
        assert!(open(&store).await.positions.keys().eq(&ROOMS[1..]));
    }
}
