//! Reads what a new entry has changed, once for all readers of its room on this server.
//!
//! Nothing here checks rights. A caller may ask only for a message that its reader may read, as of an entry that the room has given to
//! that reader. So nothing that follows the reader's removal can show.

use std::{
    hash::Hash,
    num::NonZeroUsize,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use lru::LruCache;
use protocol::{
    Kind, RoomId, Seq, UserId,
    client::HistoryFrom,
    current::CurrentMessage,
    timeline::{TimelineItem, TimelineQuery},
};
use store::{
    StoreError,
    rules::reading::{readable::Readable, timeline},
};
use tokio::sync::OnceCell;

use super::Messages;
use crate::error::Error;

/// How long a result is shared: longer than the readers of one entry are apart, and short enough for an erasure.
const SHARED_FOR: Duration = Duration::from_secs(2);
/// Results of each kind that are kept. Beyond them, those go that were used least recently.
const MAX_RESULTS: NonZeroUsize = NonZeroUsize::new(256).expect("not zero");

/// What never changes of an entry.
#[derive(Debug, Clone, Copy)]
pub struct Origin {
    /// Its author.
    pub from: UserId,
    /// The entry that it edits or reacts to.
    pub amends: Option<Seq>,
    /// The message that it replies to.
    pub replies_to: Option<Seq>,
}

/// A message of a room, as of an entry.
type Version = (RoomId, Seq, Seq);

#[derive(Default)]
pub(crate) struct SharedReads {
    origins: Shared<(RoomId, Seq), Option<Origin>>,
    messages: Shared<Version, Option<CurrentMessage>>,
    items: Shared<Version, Option<TimelineItem>>,
}

/// A read, and when it began.
type Read<V> = (Instant, Arc<OnceCell<V>>);

struct Shared<K, V>(Mutex<LruCache<K, Read<V>>>);

impl<K: Hash + Eq, V> Default for Shared<K, V> {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_RESULTS)))
    }
}

impl<K: Hash + Eq, V: Clone> Shared<K, V> {
    async fn get(&self, key: K, read: impl Future<Output = Result<V, StoreError>>) -> Result<V, Error> {
        let result = {
            let (mut all, new) =
                (self.0.lock().unwrap_or_else(PoisonError::into_inner), || (Instant::now(), Arc::default()));
            let known = all.get_or_insert_mut(key, new);
            if known.0.elapsed() > SHARED_FOR {
                *known = new();
            }
            Arc::clone(&known.1)
        };
        Ok(result.get_or_try_init(|| read).await?.clone())
    }
}

impl Messages {
    /// `None` if the entry is not stored.
    pub async fn shared_origin(&self, room: RoomId, seq: Seq) -> Result<Option<Origin>, Error> {
        let read = async {
            Ok(self.store.rows_at(room, &[seq].into()).await?.pop().map(|row| Origin {
                from: row.from,
                amends: row.target.filter(|_| row.is_amendment()),
                replies_to: row.target.filter(|_| row.kind == Kind::Reply),
            }))
        };
        self.shared_reads.origins.get((room, seq), read).await
    }

    /// A message with its edits up to the entry `upto`.
    pub async fn shared_message(
        &self,
        room: RoomId,
        seq: Seq,
        upto: Seq,
    ) -> Result<Option<CurrentMessage>, Error> {
        let read = async {
            let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(None) };
            Ok(log.upto(upto).messages(&[seq]).await?.pop())
        };
        self.shared_reads.messages.get((room, seq, upto), Box::pin(read)).await
    }

    /// The same with all its reactions and its thread.
    pub async fn shared_item(
        &self,
        room: RoomId,
        seq: Seq,
        upto: Seq,
    ) -> Result<Option<TimelineItem>, Error> {
        let read = async {
            let Some(log) = Readable::unrestricted(&*self.store, room).await? else { return Ok(None) };
            let from = Some(HistoryFrom::After(seq.saturating_sub(1)));
            let query = TimelineQuery { from, limit: 1, replies: true, ..TimelineQuery::default() };
            let page = timeline::page(&log.upto(upto), query).await?;
            Ok(page.and_then(|page| page.items.into_iter().find(|item| item.entry.seq == seq)))
        };
        self.shared_reads.items.get((room, seq, upto), Box::pin(read)).await
    }
}
