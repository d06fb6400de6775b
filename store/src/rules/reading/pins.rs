//! The pinned messages of a room. Each change is an entry of the log with the whole list ([`Pins`]). A read mark that
//! belongs to no user has the position of the newest one, so that it is found without reading the log. It is derived from
//! the log, like the read marks of authors.
//!
//! Two servers may change the same list at the same time. Both then send their entry with the same [`writer`] and counter, of
//! which the room accepts one.

use protocol::{
    RoomId, Seq, UserId, WriterId,
    moderation::{PINS, Pins},
};

use crate::{
    Marks, RoomLog, Store, StoreError,
    records::{derived::DerivedUpdates, rows::AuthorMark},
};

/// Turns a room's id into the id of the mark's owner: each room has its own, so that no partition of a database grows
/// large.
const OWNER: u128 = u128::from_be_bytes(*b"pinned messages!");
/// Most pinned messages of a room.
pub const MAX_PINS: usize = 50;
/// Entries that are read at once to find a list.
const PAGE: usize = 200;

pub(crate) fn owner(room: RoomId) -> UserId {
    UserId::from_u128(room.as_u128() ^ OWNER)
}

/// Who writes the change that follows the list in the entry `position`.
pub fn writer(position: Seq) -> WriterId {
    WriterId::from_u128(OWNER ^ u128::from(position))
}

/// The pinned messages, the latest pin first.
///
/// # Errors
/// When the store fails.
pub async fn read(store: &dyn Store, room: RoomId) -> Result<Vec<Seq>, StoreError> {
    read_at(store, room, position(store, room).await?).await
}

/// The pinned messages after the change in the entry `position`.
///
/// # Errors
/// When the store fails.
pub async fn read_at(store: &dyn Store, room: RoomId, position: Seq) -> Result<Vec<Seq>, StoreError> {
    if position == 0 {
        return Ok(Vec::new());
    }
    let rows = store.rows_after(room, position - 1, position, 1).await?;
    let body = rows.first().and_then(|row| row.body.as_ref());
    // Retention may have removed the entry, and then the older messages that it names.
    Ok(body.and_then(|body| body.parse::<Pins>().ok()).unwrap_or_default().pins)
}

/// The newest recorded entry with a list; 0 if there is none.
///
/// # Errors
/// When the store fails.
pub async fn position<S: Marks + ?Sized>(store: &S, room: RoomId) -> Result<Seq, StoreError> {
    Ok(store.read_marks(owner(room), &[room]).await?.first().copied().unwrap_or(0))
}

/// Finds the newest entry with a list in the log, and records it if it is newer than `known`: another server may have added it
/// just now, or may have ended before it recorded it.
///
/// # Errors
/// When the store fails.
pub async fn find_newer<S: RoomLog + Marks + ?Sized>(
    store: &S,
    room: RoomId,
    known: Seq,
) -> Result<(), StoreError> {
    let mut before = Seq::MAX;
    while before > known + 1 {
        let rows = store.rows_before(room, before, PAGE).await?;
        if let Some(newest) = rows.iter().rfind(|row| row.kind.as_str() == PINS) {
            return set_position(store, room, newest.seq).await;
        }
        before = rows.first().map_or(0, |row| row.seq);
    }
    Ok(())
}

/// Records that the entry `seq` has the newest list.
///
/// # Errors
/// When the store fails.
pub async fn set_position<S: Marks + ?Sized>(store: &S, room: RoomId, seq: Seq) -> Result<(), StoreError> {
    store.put_read_mark(owner(room), room, seq).await.map(drop)
}

impl DerivedUpdates {
    /// All read marks to move in this room: those of authors, and the one that records where the pins are.
    pub(crate) fn read_marks(&self, room: RoomId) -> Vec<AuthorMark> {
        let pins = self.pins.map(|seq| AuthorMark { user: owner(room), seq });
        self.author_marks.iter().copied().chain(pins).collect()
    }
}
