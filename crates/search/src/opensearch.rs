//! The index of several servers: OpenSearch, in which each room's owner writes what its log has.
//!
//! * `messages`: a document for each message, whose id is its room and number. Its version is that of the log, so that a late write
//!   of a replaced owner changes nothing;
//! * `rooms`: up to which entry a room is indexed, and in which index of messages. Written after its messages: after an interruption,
//!   some are written again.
//!
//! Servers of all versions share both. So a room has two positions: one that all of them write, and one for each `VERSION` of
//! what is indexed. A server continues from the latter, and replaces the documents of older servers while they can still be found.
//!
//! In reading order: [`indexes`] creates both and notices their loss; [`bulk`] changes documents; [`queries`] has mappings and
//! searches; [`client`] sends the requests, each with a deadline and a limit on the answer.

mod bulk;
mod client;
mod indexes;
mod queries;

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::{
    document::{Content, Document},
    index::{Candidate, Candidates, Forget, IndexError, IndexQuery, MessageIndex, Place, RoomUpdate},
};
use bulk::Operation;
pub use client::OpenSearchOptions;
use client::{Cause, Client};
use indexes::{Indexes, Position};

/// Bits of a place that tell messages of the same millisecond apart.
const SAME_TIME_BITS: u32 = 20;
/// The version of how texts are divided, and of what counts as a link.
const VERSION: u32 = 2;
/// Hits per request, if some are left out afterwards.
const SIFTED_HITS: usize = 1_000;

/// The index.
pub struct OpenSearchIndex {
    client: Client,
    indexes: Indexes,
}

impl OpenSearchIndex {
    /// An index that need not be reachable yet.
    ///
    /// # Errors
    /// When the options are invalid.
    pub fn new(options: OpenSearchOptions) -> Result<Self, IndexError> {
        Ok(Self { client: Client::new(options)?, indexes: Indexes::default() })
    }

    async fn read_positions(&self, ids: Vec<String>) -> Result<Vec<Seq>, IndexError> {
        #[derive(Deserialize)]
        struct Found {
            docs: Vec<Doc>,
        }
        #[derive(Deserialize)]
        struct Doc {
            #[serde(rename = "_source")]
            source: Option<Position>,
            /// Such as a shard that is starting.
            error: Option<Cause>,
        }
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let wanted = json!({ "ids": ids });
        let (existing, found) =
            tokio::try_join!(self.indexes.look(&self.client), self.client.post("rooms", "_mget", &wanted))?;
        let Some(Found { docs }) = found else { return Ok(vec![0; ids.len()]) };
        if docs.len() != ids.len() {
            return Err(IndexError::Unavailable("OpenSearch has answered for other rooms".to_owned()));
        }
        let position = |Doc { source, error }| match error {
            Some(cause) if !cause.is_missing_index() => {
                Err(IndexError::Unavailable(format!("OpenSearch can't read a position: {}", cause.kind)))
            }
            _ => Ok(source
                .filter(|position| existing.is_described_by(position))
                .map_or(0, |position| position.upto)),
        };
        docs.into_iter().map(position).collect()
    }

    async fn search(&self, request: &Value) -> Result<Vec<Candidate>, IndexError> {
        #[derive(Deserialize)]
        struct Found {
            hits: Hits,
        }
        #[derive(Deserialize)]
        struct Hits {
            hits: Vec<Hit>,
        }
        #[derive(Deserialize)]
        struct Hit {
            #[serde(rename = "_source")]
            source: Stored,
        }
        let found =
            self.client.post("messages", "_search?allow_partial_search_results=false", request).await?;
        let Some(Found { hits }) = found else { return Ok(Vec::new()) };
        let candidate = |Hit { source }: Hit| {
            let Stored { room, seq, edit, place } = source;
            Candidate { room, seq, edit, place: Place(place) }
        };
        Ok(hits.hits.into_iter().map(candidate).collect())
    }
}

/// The id of the position that only servers of this [`VERSION`] write.
fn current_position(room: RoomId) -> String {
    format!("{room}-v{VERSION}")
}

/// The place of a message: its time, and a number that differs from those of its neighbours.
fn place(room: RoomId, seq: Seq, at: Millis) -> u64 {
    let same_time = (1 << SAME_TIME_BITS) - 1;
    let id = room.as_u128();
    let hash = (id ^ (id >> 64)) as u64;
    first_place(at) | (hash.wrapping_add(seq) & same_time)
}

/// The lowest place of this time.
fn first_place(at: Millis) -> u64 {
    at.min((i64::MAX as u64) >> SAME_TIME_BITS) << SAME_TIME_BITS
}

/// A message in the index, as far as it is read.
#[derive(Deserialize)]
struct Stored {
    room: RoomId,
    seq: Seq,
    edit: Option<Seq>,
    place: u64,
}

fn source(room: RoomId, document: &Document) -> Value {
    let content = Content::of(&document.body);
    let Document { seq, edit, at, from, mentions, body: _ } = document;
    json!({
        "room": room, "seq": seq, "edit": edit, "place": place(room, *seq, *at), "from": from,
        "mentions": mentions.users, "everybody": mentions.room,
        "file": !content.files.is_empty(), "link": content.has_link(), "text": content.folded(),
    })
}

#[async_trait]
impl MessageIndex for OpenSearchIndex {
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        self.read_positions(rooms.iter().map(RoomId::to_string).collect()).await
    }

    async fn current_positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        self.read_positions(rooms.iter().copied().map(current_position).collect()).await
    }

    async fn update(&self, updates: Vec<RoomUpdate>) -> Result<(), IndexError> {
        let uuid = self.indexes.prepare(&self.client).await?;
        let (mut messages, mut positions) = (Vec::new(), Vec::new());
        for RoomUpdate { room, upto, documents, deleted, first } in &updates {
            for document in documents {
                let version = document.edit.unwrap_or(document.seq);
                messages.push(Operation::index(
                    format!("{room}-{}", document.seq),
                    version,
                    &source(*room, document),
                ));
            }
            // Newer than every edit of it.
            messages.extend(deleted.iter().map(|seq| Operation::delete(format!("{room}-{seq}"), *upto)));
            if *first > 1 {
                self.client.delete_by_query("messages", &queries::below(*room, *first)).await?;
            }
            let position = Position { upto: *upto, messages: Some(uuid.clone()) };
            for id in [current_position(*room), room.to_string()] {
                positions.push(Operation::index(id, *upto, &json!(position)));
            }
        }
        bulk::write(&self.client, "messages", &messages).await?;
        bulk::write(&self.client, "rooms", &positions).await
    }

    async fn forget(&self, what: Forget) -> Result<(), IndexError> {
        match what {
            Forget::Author(room, author) => {
                self.client.delete_by_query("messages", &queries::by_author(room, author)).await
            }
            Forget::Room(room) => {
                // First, so that the room is read again if this is interrupted.
                let ids = [room.to_string(), current_position(room)];
                self.client.delete_by_query("rooms", &json!({ "ids": { "values": ids } })).await?;
                self.client.delete_by_query("messages", &json!({ "term": { "room": room } })).await
            }
            Forget::All => self.indexes.delete(&self.client).await,
        }
    }

    async fn find(&self, query: IndexQuery) -> Result<Candidates, IndexError> {
        if query.rooms.is_empty() {
            return Ok(Candidates::default());
        }
        let limit = query.limit.max(1);
        let size =
            if query.first.len() > queries::MAX_FIRST_ENTRIES { limit.max(SIFTED_HITS) } else { limit };
        let (mut found, mut after) = (Vec::<Candidate>::new(), query.after);
        loop {
            let page = self.search(&queries::search(&query, after, size)).await?;
            after = page.last().filter(|_| page.len() == size).map(|last| last.place);
            found.extend(page.into_iter().filter(|one| query.reaches(one.room, one.seq)));
            if found.len() >= limit || after.is_none() {
                break;
            }
        }
        found.truncate(limit);
        let next = found.last().filter(|_| found.len() == limit).map(|last| last.place);
        Ok(Candidates { found, next })
    }

    fn losses(&self) -> watch::Receiver<u64> {
        self.indexes.losses()
    }

    async fn check(&self) -> Result<(), IndexError> {
        self.indexes.look(&self.client).await.map(drop)
    }
}
