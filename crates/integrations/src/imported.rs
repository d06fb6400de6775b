//! Imported entries are history, and cause no events.

use std::collections::BTreeSet;

use protocol::{Entry, Kind, RoomId, Seq};
use store::{Store, StoreError};

/// Those of these entries that an import has added. Deletions and deleted entries have no body that says so: their rows are read.
pub(crate) async fn imported_among(
    store: &dyn Store,
    room: RoomId,
    entries: &[Entry],
) -> Result<BTreeSet<Seq>, StoreError> {
    // Only a client's entry has a counter.
    let is_unclear =
        |entry: &&Entry| entry.n.is_none() && (entry.body.is_none() || entry.kind == Kind::Deletion);
    let rows =
        store.rows_at(room, &entries.iter().filter(is_unclear).map(|entry| entry.seq).collect()).await?;
    let marked = entries.iter().filter(|entry| entry.is_imported()).map(|entry| entry.seq);
    Ok(rows.iter().filter(|row| row.is_imported()).map(|row| row.seq).chain(marked).collect())
}
