//! Adds the rows of a bucket to the index.
//!
//! Several servers may do that at once. Each record that they write is complete up to their position, and the store keeps the record
//! with the highest position.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use protocol::{Entry, Kind, RoomId, Seq, UserId, threads::ThreadReply, timeline::Reactor};

use crate::{
    Store, StoreError,
    rules::reading::reader::to_entry,
    traits::{
        log::{BUCKET_ROWS, Row, bucket_of},
        log_index::{BucketLayout, Change, ChangeList, FEW_ROWS, PAGE_ROWS, Place},
    },
};

/// The entries that change each message.
pub(super) type Changes = BTreeMap<Seq, BTreeMap<Seq, Change>>;

/// Adds changes of one message. A reaction that either side knows as replaced is replaced.
pub(super) fn merge(all: &mut Changes, target: Seq, more: &BTreeMap<Seq, Change>) {
    let changes = all.entry(target).or_default();
    for (seq, change) in more {
        changes.entry(*seq).and_modify(|known| *known = (*known).max(*change)).or_insert(*change);
    }
}

/// Reads the rows that a layout lacks, up to `head`, and stores the result unless they are few. Returns the new layout, and at least
/// the changes in these rows.
pub(super) async fn catch_up(
    store: &dyn Store,
    room: RoomId,
    layout: BucketLayout,
    head: Seq,
) -> Result<(BucketLayout, Changes), StoreError> {
    let (known, end) = (layout.upto, (layout.bucket + 1) * BUCKET_ROWS);
    let mut scan =
        Scan { store, room, layout, changes: Changes::new(), keys: HashMap::new(), threads: HashMap::new() };
    scan.read(end.min(head)).await?;
    let added = scan.layout.upto - known;
    let is_worth_it = added >= FEW_ROWS as u64 || (added > 0 && scan.layout.upto == end);
    if is_worth_it && let Err(error) = scan.save(known).await {
        tracing::debug!(%room, %error, "can't extend the index of a timeline: the next reader tries again");
    }
    Ok((scan.layout, scan.changes))
}

struct Scan<'a> {
    store: &'a dyn Store,
    room: RoomId,
    layout: BucketLayout,
    changes: Changes,
    /// The user and emoji of each readable reaction. Hashed, because any text can be an emoji.
    keys: HashMap<Seq, (UserId, blake3::Hash)>,
    /// The replies of the threads that were looked up.
    threads: HashMap<Seq, HashSet<Seq>>,
}

impl Scan<'_> {
    async fn read(&mut self, end: Seq) -> Result<(), StoreError> {
        while self.layout.upto < end {
            let upto = self.layout.upto;
            // With the row before, whose counts tell whether a deleted reply was in the room.
            let rows =
                self.store.committed_rows_after(self.room, upto.saturating_sub(1), end, PAGE_ROWS).await?;
            for (position, row) in rows.iter().enumerate() {
                if row.seq == self.layout.upto + 1 {
                    self.push(row, rows[..position].last()).await?;
                }
            }
            if self.layout.upto == upto {
                break; // retention has just removed the bucket
            }
        }
        Ok(())
    }

    async fn push(&mut self, row: &Row, before: Option<&Row>) -> Result<(), StoreError> {
        let (place, change) = match (&row.kind, &row.body, row.target) {
            (Kind::Reply, None, Some(target)) => self.classify_masked_reply(row, target, before).await?,
            _ => classify(&to_entry(row, None)),
        };
        self.layout.push(place);
        if let (Some(target @ 1..), Some(change)) = (row.target, change) {
            self.changes.entry(target).or_default().insert(row.seq, change);
            self.note_key(row);
        }
        Ok(())
    }

    /// Without its body, a reply does not say where it was shown.
    async fn classify_masked_reply(
        &mut self,
        row: &Row,
        target: Seq,
        before: Option<&Row>,
    ) -> Result<(Place, Option<Change>), StoreError> {
        if before.is_some_and(|before| before.counts().messages == row.counts().messages) {
            return Ok((Place::Thread, Some(Change::Reply)));
        }
        if !self.threads.contains_key(&target) {
            let replies = self.store.thread_entries(self.room, target, target, usize::MAX).await?;
            self.threads.insert(target, replies.iter().map(|reply| reply.seq).collect());
        }
        Ok((Place::Room, self.threads[&target].contains(&row.seq).then_some(Change::Reply)))
    }

    fn note_key(&mut self, row: &Row) {
        if let Some((reactor, _)) = Reactor::of(&to_entry(row, None)) {
            self.keys.insert(row.seq, (reactor.user, blake3::hash(reactor.key().as_bytes())));
        }
    }

    /// `known` is the position at which the scan began.
    async fn save(&mut self, known: Seq) -> Result<(), StoreError> {
        let bucket = self.layout.bucket;
        if self.changes.keys().next().is_some_and(|oldest| bucket_of(*oldest) < bucket) {
            // Retention would never come back for the records of a message that it has removed.
            self.changes = self.changes.split_off(&self.store.retention_state(self.room).await?.first());
        }
        if known > bucket * BUCKET_ROWS && !self.changes.is_empty() {
            self.add_stored().await?;
        }
        self.mark_replaced();
        let lists: Vec<_> = (self.changes.iter())
            .map(|(target, changes)| ChangeList { target: *target, bucket, changes: changes.clone() })
            .collect();
        self.store.put_timeline(self.room, &self.layout, &lists).await
    }

    /// Adds the bucket's earlier changes of the same messages, because their records are replaced.
    async fn add_stored(&mut self) -> Result<(), StoreError> {
        let targets: Vec<Seq> = self.changes.keys().copied().collect();
        let mut reactions = Vec::new();
        for list in self.store.timeline_changes(self.room, &targets).await? {
            if list.bucket == self.layout.bucket {
                let standing = list.changes.iter().filter(|(_, change)| **change == Change::Reaction);
                reactions.extend(standing.map(|(seq, _)| *seq));
                merge(&mut self.changes, list.target, &list.changes);
            }
        }
        for seqs in reactions.chunks(PAGE_ROWS) {
            let seqs: BTreeSet<Seq> = seqs.iter().copied().collect();
            self.store.rows_at(self.room, &seqs).await?.iter().for_each(|row| self.note_key(row));
        }
        Ok(())
    }

    fn mark_replaced(&mut self) {
        for changes in self.changes.values_mut() {
            let mut later = HashSet::new();
            for (seq, change) in changes.iter_mut().rev() {
                if self.keys.get(seq).is_some_and(|key| !later.insert(key)) {
                    *change = Change::ReplacedReaction;
                }
            }
        }
    }
}

/// Where an entry is shown, and what it does to its target.
pub(super) fn classify(entry: &Entry) -> (Place, Option<Change>) {
    let reply = entry.body.as_ref().and_then(|body| ThreadReply::of(&entry.kind, entry.target, body));
    match (&entry.kind, reply) {
        (_, Some(ThreadReply { also_in_room: true, .. })) => (Place::Room, Some(Change::Reply)),
        (_, Some(_)) => (Place::Thread, Some(Change::Reply)),
        (Kind::Message | Kind::Reply, None) => (Place::Room, None),
        (Kind::Edit, None) => (Place::Nowhere, Some(Change::Edit)),
        (Kind::Reaction, None) => (Place::Nowhere, Some(Change::Reaction)),
        (Kind::Deletion, None) => (Place::Nowhere, None),
        (Kind::Membership | Kind::Room | Kind::Other(_), None) => (Place::Event, None),
    }
}

/// Tells a room's owner when it has filled a bucket.
#[derive(Debug, Default)]
pub struct BucketWatch {
    /// The newest consecutive entries of the kind `message`.
    messages: std::ops::Range<Seq>,
}

impl BucketWatch {
    /// Takes the next entry of the log.
    pub fn push(&mut self, entry: &Entry) -> Option<FullBucket> {
        if entry.kind != Kind::Message {
            self.messages.start = entry.seq + 1;
        } else if self.messages.end != entry.seq {
            self.messages.start = entry.seq;
        }
        self.messages.end = entry.seq + 1;
        let has_only_messages = self.messages.end - self.messages.start >= BUCKET_ROWS;
        entry.seq.is_multiple_of(BUCKET_ROWS).then_some(FullBucket { last: entry.seq, has_only_messages })
    }
}

/// A bucket that has just received its last entry.
#[derive(Debug, Clone, Copy)]
pub struct FullBucket {
    last: Seq,
    has_only_messages: bool,
}

impl FullBucket {
    /// Indexes what readers have not, so that a page of old messages need not read the log after them.
    ///
    /// # Errors
    /// When the store fails. The first reader who needs the bucket indexes it then.
    pub async fn index(self, store: &dyn Store, room: RoomId) -> Result<(), StoreError> {
        let empty = BucketLayout::empty(bucket_of(self.last));
        if self.has_only_messages {
            return store.put_timeline(room, &BucketLayout { upto: self.last, ..empty }, &[]).await;
        }
        let known = store.timeline_layouts(room, empty.bucket, empty.bucket).await?.pop();
        catch_up(store, room, known.unwrap_or(empty), self.last).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_bucket_is_not_read_again_only_if_its_owner_has_seen_nothing_but_messages() {
        let message = json!({ "seq": 0, "at": 0, "from": UserId::from_u128(1), "kind": "message" });
        let message: Entry = serde_json::from_value(message).unwrap();
        let mut watch = BucketWatch::default();
        let seqs = (2..=4 * BUCKET_ROWS).filter(|seq| *seq != 3 * BUCKET_ROWS + 9);
        let kind = |seq| if seq == BUCKET_ROWS + 1 { Kind::Edit } else { Kind::Message };
        let full = seqs.filter_map(|seq| watch.push(&Entry { seq, kind: kind(seq), ..message.clone() }));
        assert_eq!(full.map(|full| full.has_only_messages).collect::<Vec<_>>(), [false, false, true, false]);
    }
}
