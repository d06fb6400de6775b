//! The cursors that the server keeps for a backend's loops over its feed.

use std::collections::BTreeMap;

use protocol::ErrorCode;
use store::rules::programs::{
    backends::Backend,
    feed::{FeedCursor, Journal, StoredCursors},
};

use crate::{
    backends::{BackendCaller, Backends},
    error::Error,
};

/// Most cursors that are kept for a backend.
const MAX_CURSORS: usize = 20;
/// No event has a longer id.
const EVENT_ID_BYTES: usize = 128;

impl Backends {
    /// The cursor with this name, and the later events that are finished.
    pub async fn stored_cursor(
        &self,
        caller: &BackendCaller,
        name: &str,
    ) -> Result<(Option<FeedCursor>, Option<Vec<String>>), Error> {
        let stored = self.store.records::<StoredCursors>().get(Backend::key_of(caller.id)).await?;
        Ok(stored.map_or_default(|mut stored| (stored.cursors.remove(name), stored.finished.remove(name))))
    }

    /// Moves that cursor forward.
    pub async fn advance_cursor(
        &self,
        caller: &BackendCaller,
        name: &str,
        cursor: FeedCursor,
        finished: &[String],
    ) -> Result<(), Error> {
        if finished.len() > StoredCursors::MAX_FINISHED || finished.iter().any(|id| id.len() > EVENT_ID_BYTES)
        {
            return Err(Error::field("finished", "must be at most 200 ids of events"));
        }
        let journal = Journal::of(&*self.store, caller.id);
        // A refusal would stop the loop, which gets `gap` with its next read and then continues at the right place.
        if journal.has_lost(cursor).await? {
            return Ok(());
        }
        // It could never be corrected.
        if cursor.place() > journal.end().await? {
            return Err(Error::field("cursor", "is after the end of the feed"));
        }
        let mut has_room = true;
        let advance = |stored: Option<StoredCursors>| {
            let none =
                StoredCursors { backend: caller.id, cursors: BTreeMap::new(), finished: BTreeMap::new() };
            let mut stored = stored.unwrap_or(none);
            let has_changed = stored.advance(name, cursor, finished);
            has_room = stored.cursors.len() <= MAX_CURSORS;
            (has_room && has_changed).then_some(stored)
        };
        self.store.records().change(Backend::key_of(caller.id), advance).await?;
        let too_many =
            || Error::new(ErrorCode::TooMany, format!("a backend has at most {MAX_CURSORS} cursors"));
        has_room.then_some(()).ok_or_else(too_many)
    }
}
