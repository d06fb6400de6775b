//! Single rooms, the list of all rooms, and the search by name and topic.

use std::collections::{HashMap, hash_map::Entry};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, Seq};
use scylla::client::pager::TypedRowStream;

use super::{
    Core, FAN_OUT,
    codec::{Id, int, limit, position},
    decode::Decode,
    read_each,
};
use crate::{
    Listing, StoreError,
    rules::{
        people::search::RoomSearch,
        reading::openings::{MAX_OPENINGS, OpenedTo, Opening},
    },
    traits::{
        listing,
        log::bucket_of,
        members::{DeletionRecord, RoomRecord},
    },
};

/// Partitions of the list of all rooms: one per first byte of the id, in order.
const INDEX_SLOTS: i32 = 256;
/// Partitions of the directory: one per value of the id's first four bits.
const DIRECTORY_SLOTS: i32 = 16;

/// Behind the names, the directory has topics, in partitions of their own. They use the same columns.
const TOPIC_SLOTS: i32 = DIRECTORY_SLOTS;
/// Topics that a search adds to one partition, so that it takes no longer than a moment. The next one adds others.
const MAX_MISSING_TOPICS: usize = 500;

/// The bucket of `room_state` with the entries that opened a room to more readers. The log has no such bucket.
pub(super) const OPENINGS_BUCKET: i64 = -1;

pub(super) fn index_slot(room: RoomId) -> i32 {
    i32::from(room.to_bytes()[0])
}

pub(super) fn directory_slot(room: RoomId) -> i32 {
    i32::from(room.to_bytes()[0] >> 4)
}

impl Core {
    pub(super) async fn room(&self, room: RoomId) -> Result<Option<RoomRecord>, StoreError> {
        self.first(&self.statements.room, (room.to_bytes(),)).await
    }

    /// Existing rooms in the order of `rooms`.
    pub(super) async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, StoreError> {
        Ok(read_each(rooms.to_vec(), |room| self.room(room)).await?.into_iter().flatten().collect())
    }

    /// Reads the whole directory, because no index supports a search for parts of texts.
    pub(super) async fn search_rooms(
        &self,
        text: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, StoreError> {
        let after: Option<RoomId> = listing::parse_cursor(cursor)?;
        let (search, limit) = (RoomSearch::new(text), listing::clamp_limit(limit));
        let after = match after {
            None => None,
            Some(room) => {
                let last = self.room(room).await?.ok_or_else(listing::invalid_cursor)?;
                Some((listing::name_key(&last.name), room))
            }
        };
        let slots = stream::iter(0..DIRECTORY_SLOTS).map(|slot| self.directory(slot, &search));
        let slots: Vec<Vec<(String, RoomId)>> = slots.buffer_unordered(FAN_OUT).try_collect().await?;
        let mut found: Vec<_> =
            slots.into_iter().flatten().filter(|entry| Some(entry) > after.as_ref()).collect();
        found.sort_unstable();
        found.truncate(limit + 1);
        let ids: Vec<RoomId> = found.into_iter().map(|(_, room)| room).collect();
        Ok(listing::paginate(self.rooms(&ids).await?, limit, |room| room.room.to_string()))
    }

    /// The rooms of one partition that a search finds, each with its place in the list.
    async fn directory(&self, slot: i32, search: &RoomSearch) -> Result<Vec<(String, RoomId)>, StoreError> {
        let mut found = Vec::new();
        // Rooms whose topic decides, with the time of the row, which is the entry that changed the room last.
        let mut others: HashMap<RoomId, (String, i64)> = HashMap::new();
        let mut names = self.directory_rows(slot).await?;
        while let Some(row) = names.next().await {
            let (room, name, listed, at) = row.map_err(|error| StoreError::Unavailable(error.to_string()))?;
            let room = RoomId::decode(room)?;
            match search.matches(&name) {
                _ if !listed => {}
                true => found.push((name, room)),
                false => _ = others.insert(room, (name, at)),
            }
        }
        if others.is_empty() {
            return Ok(found);
        }
        let mut topics = self.directory_rows(slot + TOPIC_SLOTS).await?;
        while let Some(row) = topics.next().await {
            let (room, topic, _, at) = row.map_err(|error| StoreError::Unavailable(error.to_string()))?;
            let Entry::Occupied(other) = others.entry(RoomId::decode(room)?) else { continue };
            if at >= other.get().1 {
                let (room, (name, _)) = other.remove_entry();
                found.extend(search.matches(&topic).then_some((name, room)));
            }
        }
        // The others were changed last by release `d61934f`, which wrote no topics here.
        let missing: Vec<RoomId> = others.keys().copied().take(MAX_MISSING_TOPICS).collect();
        for record in self.rooms(&missing).await? {
            self.put_topic(&record).await?;
            let name = others.remove(&record.room).map(|(name, _)| name);
            found.extend(name.filter(|_| search.matches(&record.topic)).map(|name| (name, record.room)));
        }
        Ok(found)
    }

    async fn directory_rows(
        &self,
        slot: i32,
    ) -> Result<TypedRowStream<(Vec<u8>, String, bool, i64)>, StoreError> {
        let pages = self.connection.execute_pages(&self.statements.directory, &(slot,)).await;
        let pages = pages.map_err(|error| StoreError::Unavailable(error.to_string()))?;
        pages.rows_stream().map_err(super::errors::corrupt)
    }

    /// The timestamp is higher than that of the record, so a late write of the record can't bring the texts back.
    pub(super) async fn erase_room_texts(&self, record: &RoomRecord) -> Result<(), StoreError> {
        let (id, slot, timestamp) =
            (record.room.to_bytes(), directory_slot(record.room), int(record.applied_seq + 1));
        for slot in [slot, slot + TOPIC_SLOTS] {
            self.upsert(&self.statements.put_directory, (slot, id, "", false, timestamp)).await?;
        }
        self.upsert(&self.statements.erase_room_texts, (timestamp, id)).await
    }

    /// Lets others find a room by its topic.
    pub(super) async fn put_topic(&self, record: &RoomRecord) -> Result<(), StoreError> {
        let slot = directory_slot(record.room) + TOPIC_SLOTS;
        let values = (slot, record.room.to_bytes(), &record.topic, true, int(record.applied_seq));
        self.upsert(&self.statements.put_directory, values).await
    }

    pub(super) async fn all_rooms(
        &self,
        cursor: Option<&str>,
        most: usize,
    ) -> Result<Listing<RoomRecord>, StoreError> {
        let after: Option<RoomId> = listing::parse_cursor(cursor)?;
        let most = listing::clamp_limit(most);
        let mut ids: Vec<RoomId> = Vec::new();
        for slot in after.map_or(0, index_slot)..INDEX_SLOTS {
            let from = after.filter(|room| index_slot(*room) == slot);
            let from = from.map_or_else(Vec::new, |room| room.to_bytes().to_vec());
            let values = (slot, from, limit(most + 1 - ids.len()));
            let found: Vec<(RoomId,)> = self.rows(&self.statements.rooms_of_slot, values).await?;
            ids.extend(found.into_iter().map(|(room,)| room));
            if ids.len() > most {
                break;
            }
        }
        let Listing { items, next } = listing::paginate(ids, most, RoomId::to_string);
        Ok(Listing { items: self.rooms(&items).await?, next })
    }

    /// The newest entries that opened the room to more readers, in order.
    pub(super) async fn openings(&self, room: RoomId) -> Result<Vec<Opening>, StoreError> {
        let values: (Id, i64, i64, i64) = (room.to_bytes(), OPENINGS_BUCKET, 0, i64::MAX);
        let found: Vec<(Seq, i64)> = self.rows(&self.statements.deletions, values).await?;
        let older = found.len().saturating_sub(MAX_OPENINGS);
        let newest = found.into_iter().skip(older);
        Ok(newest.map(|(seq, to)| Opening { seq, to: OpenedTo::from_code(to) }).collect())
    }

    /// Deletions whose targets are in the range, in order.
    pub(super) async fn deletions(
        &self,
        room: RoomId,
        from: Seq,
        upto: Seq,
    ) -> Result<Vec<DeletionRecord>, StoreError> {
        let mut deletions = Vec::new();
        if from > upto {
            return Ok(deletions);
        }
        for bucket in bucket_of(from.max(1))..=bucket_of(upto.max(1)) {
            let values: (Id, i64, i64, i64) =
                (room.to_bytes(), bucket.cast_signed(), position(from), position(upto));
            let found = self.rows(&self.statements.deletions, values).await?;
            deletions.extend(found.into_iter().map(|(target, by)| DeletionRecord { target, by }));
        }
        Ok(deletions)
    }
}
