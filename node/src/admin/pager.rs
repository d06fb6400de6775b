//! Reads a list of the store page by page.

use store::Listing;

/// A position in a list; at first its beginning.
#[derive(Default)]
pub(super) struct Pager {
    cursor: Option<String>,
    has_ended: bool,
}

impl Pager {
    pub(super) fn has_more(&self) -> bool {
        !self.has_ended
    }

    /// The cursor of the next page.
    pub(super) fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    /// Moves behind a page, and returns its items.
    pub(super) fn advance<T>(&mut self, page: Listing<T>) -> Vec<T> {
        (self.has_ended, self.cursor) = (page.next.is_none(), page.next);
        page.items
    }
}
