//! Pages through what somebody may see: filter first, then limit. Otherwise hidden items push visible ones out of a page,
//! and its length tells that they exist.

use protocol::UserId;

use crate::{
    Listing, Store, StoreError,
    traits::members::{RoomRecord, UserRoom},
};

/// Items per query.
const BATCH: usize = 500;
/// Most items that are examined for one page. Beyond it the page ends early, and the next one continues.
pub const MAX_EXAMINED: usize = 10_000;

/// The position in a list that is read to its end, a page at a time.
#[derive(Debug, Default)]
pub struct Pager {
    cursor: Option<String>,
    pages: usize,
}

impl Pager {
    /// Whether there is a page left to read.
    pub fn has_more(&self) -> bool {
        self.pages == 0 || self.cursor.is_some()
    }

    /// How many pages were read.
    pub fn pages(&self) -> usize {
        self.pages
    }

    /// The cursor of that page.
    pub fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    /// Moves behind a page, and returns its items.
    pub fn advance<T>(&mut self, page: Listing<T>) -> Vec<T> {
        *self = Self { cursor: page.next, pages: self.pages + 1 };
        page.items
    }
}

/// An item of a store's list.
pub trait Listed {
    /// The cursor with which its list continues behind it.
    fn cursor(&self) -> String;
}

impl Listed for RoomRecord {
    fn cursor(&self) -> String {
        self.room.to_string()
    }
}

impl Listed for UserRoom {
    fn cursor(&self) -> String {
        self.room.room.to_string()
    }
}

/// The first `limit` visible items behind `cursor`. `read` gets a cursor and a limit, and reads the unfiltered list.
/// Unless [`MAX_EXAMINED`] is reached, neither the page nor its cursor depends on hidden items.
///
/// # Errors
/// Those of `read`.
pub async fn visible_page<T: Listed, F: Future<Output = Result<Listing<T>, StoreError>>>(
    mut cursor: Option<String>,
    limit: usize,
    read: impl Fn(Option<String>, usize) -> F,
    is_visible: impl Fn(&T) -> bool,
) -> Result<Listing<T>, StoreError> {
    let mut items = Vec::new();
    for _ in 0..MAX_EXAMINED / BATCH {
        let batch = read(cursor, BATCH).await?;
        items.extend(batch.items.into_iter().filter(&is_visible));
        if items.len() > limit {
            return Ok(crate::traits::listing::paginate(items, limit, T::cursor));
        }
        cursor = batch.next;
        if cursor.is_none() {
            break;
        }
    }
    Ok(Listing { items, next: cursor })
}

/// All rooms that a user has joined and that are wanted, by id.
///
/// # Errors
/// When the store fails.
pub async fn joined_rooms(
    store: &dyn Store,
    user: UserId,
    is_wanted: impl Fn(&UserRoom) -> bool,
) -> Result<Vec<UserRoom>, StoreError> {
    let (mut rooms, mut pager) = (Vec::new(), Pager::default());
    while pager.has_more() {
        let page = pager.advance(store.rooms_of(user, pager.cursor(), BATCH).await?);
        rooms.extend(page.into_iter().filter(|one| one.member.is_joined() && is_wanted(one)));
    }
    Ok(rooms)
}

/// The first `limit` of [`joined_rooms`]. Unless `next` is `None`, there may be more.
///
/// # Errors
/// When the store fails.
pub async fn first_joined_rooms(
    store: &dyn Store,
    user: UserId,
    limit: usize,
    is_wanted: impl Fn(&UserRoom) -> bool,
) -> Result<Listing<UserRoom>, StoreError> {
    let read =
        |cursor: Option<String>, limit| async move { store.rooms_of(user, cursor.as_deref(), limit).await };
    visible_page(None, limit, read, |one: &UserRoom| one.member.is_joined() && is_wanted(one)).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traits::listing;

    impl Listed for usize {
        fn cursor(&self) -> String {
            self.to_string()
        }
    }

    /// A page of two of the visible ones among the numbers up to `last`.
    async fn page(last: usize, visible: &[usize], cursor: Option<&str>) -> (Vec<usize>, Option<String>) {
        let read = |cursor: Option<String>, limit: usize| async move {
            let after: usize = listing::parse_cursor(cursor.as_deref())?.unwrap_or(0);
            Ok(listing::paginate((after + 1..=last).take(limit + 1).collect(), limit, usize::cursor))
        };
        let page = visible_page(cursor.map(str::to_owned), 2, read, |item: &usize| visible.contains(item));
        let Listing { items, next } = page.await.unwrap();
        (items, next)
    }

    #[tokio::test]
    async fn hidden_items_change_neither_a_page_nor_its_cursor() {
        let visible = [3, 1_700, 2_900];
        assert_eq!(page(5_000, &visible, None).await, (vec![3, 1_700], Some("1700".to_owned())));
        assert_eq!(page(5_000, &visible, Some("3")).await, (vec![1_700, 2_900], None));
    }

    #[tokio::test]
    async fn the_work_for_a_page_is_bounded_and_the_next_one_continues() {
        let (last, visible) = (MAX_EXAMINED + 9, [MAX_EXAMINED + 5]);
        let (items, next) = page(last, &visible, None).await;
        assert_eq!((items.len(), next.is_some()), (0, true));
        assert_eq!(page(last, &visible, next.as_deref()).await, (visible.to_vec(), None));
    }
}
