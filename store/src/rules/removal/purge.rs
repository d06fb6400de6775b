//! Removes everything that users have written from a deleted room: messages, name, topic, and the reports to its administrators.
//!
//! The rows stay without their content, as after an [erasure](crate::rules::removal::erasure): a backend's feed may still have to announce them. The
//! bucket headers stay because they fence old owners, and the record stays because it says that the room is deleted. Nothing is appended
//! to a deleted room and nobody reads its caches, so any server may purge it.

use protocol::{Body, Kind, RoomId};
use serde_json::Value;

use crate::{
    Store, StoreError,
    rules::{reading::reader::room_members_for_owner, removal::erasure::erase},
    traits::{
        log::{MAX_APPEND_ROWS, Row, bucket_of, newest_bucket},
        paging::Pager,
    },
};

/// Reports that are read at once.
const PAGE: usize = 200;

/// Purges a room if it is deleted, and returns whether it is.
///
/// # Errors
/// When the store fails. Run it again.
pub async fn run(store: &dyn Store, room: RoomId) -> Result<bool, StoreError> {
    let Some((_, header)) = newest_bucket(store, room).await? else { return Ok(false) };
    // The owner may have crashed before it wrote the record.
    room_members_for_owner(store, room, header.member_seq).await?;
    let Some(record) = store.room(room).await?.filter(|record| record.deleted) else { return Ok(false) };
    let mut after = 0;
    loop {
        let rows = store.rows_after(room, after, header.last_seq, MAX_APPEND_ROWS).await?;
        let Some(last) = rows.last() else { break };
        after = last.seq;
        purge_rows(store, room, rows).await?;
    }
    let mut pager = Pager::default();
    while pager.has_more() {
        for report in pager.advance(store.reports(room, pager.cursor(), PAGE).await?) {
            store.delete_reports(room, room, report.seq).await?;
        }
    }
    store.erase_room_texts(&record).await.map(|()| true)
}

async fn purge_rows(store: &dyn Store, room: RoomId, mut rows: Vec<Row>) -> Result<(), StoreError> {
    for row in &rows {
        if let Some(body) = without_texts(row)
            && !store.replace_body(room, row, &body).await?
        {
            return Err(StoreError::Unavailable(format!("row {} has changed meanwhile", row.seq)));
        }
    }
    rows.retain(|row| row.body.is_some() && row.is_erasable(row.from));
    for bucket in rows.chunk_by(|one, next| bucket_of(one.seq) == bucket_of(next.seq)) {
        erase(store, room, bucket.to_vec()).await?;
    }
    Ok(())
}

/// The body of a room entry with an empty name and topic; `None` if nothing has to change.
fn without_texts(row: &Row) -> Option<Body> {
    let stored: Value = row.body.as_ref().filter(|_| row.kind == Kind::Room)?.parse().ok()?;
    let mut fields = stored.clone();
    for name in ["name", "topic"] {
        fields.get_mut(name).into_iter().for_each(|text| *text = "".into());
    }
    Body::new(&fields).ok().filter(|_| fields != stored)
}
