//! Finds the unread messages of one room for a digest.

use std::collections::BTreeSet;

use protocol::{Entry, Millis, Seq, UserId, mentions::Mentions, threads::ThreadReply};
use store::{
    Store, StoreError,
    rules::{
        notifications::notify::NotificationRule,
        read_marks::read_state::ReadState,
        reading::{readable::Readable, reader::ReadAs},
    },
};

use super::{Candidate, MAX_ENTRIES};

/// Younger messages wait for the next mail: people may just be reading them.
const MIN_AGE: Millis = 60 * 60 * 1_000;

/// An unread message that is for the user.
pub(super) struct Unread {
    pub(super) from: UserId,
    pub(super) text: String,
}

struct Search<'a> {
    store: &'a dyn Store,
    candidate: &'a Candidate,
    rule: &'a NotificationRule,
    log: Readable<'a>,
    read: ReadState<'a>,
    now: Millis,
}

/// The messages that notify the user and are old enough, as they are after later edits and deletions. If there are any, it finds some.
pub(super) async fn find(
    store: &dyn Store,
    candidate: &Candidate,
    rule: &NotificationRule,
    now: Millis,
) -> Result<Vec<Unread>, StoreError> {
    let (user, room) = (candidate.member.user, candidate.room.room);
    let Some(log) = Readable::if_any(store, user, ReadAs::Member, room).await? else {
        return Ok(Vec::new());
    };
    let read = ReadState::new(store, user, room, candidate.member.joined_seq, candidate.mark);
    let mut search = Search { store, candidate, rule, log, read, now };
    let mut seqs = search.addressed().await?;
    if candidate.has_counted {
        seqs.append(&mut search.counted().await?);
    }
    let messages = search.log.messages(&Vec::from_iter(seqs)).await?.into_iter();
    Ok(messages
        .map(|message| Unread { from: message.entry.from, text: message.plain_text().unwrap_or_default() })
        .collect())
}

impl Search<'_> {
    /// Among [`Candidate::addressed`], from the newest on.
    async fn addressed(&mut self) -> Result<BTreeSet<Seq>, StoreError> {
        for part in Vec::from_iter(self.candidate.addressed.iter().copied()).rchunks(MAX_ENTRIES) {
            let entries = self.log.entries(part).await?.into_values().collect();
            let found = self.listed(entries).await?;
            if !found.is_empty() {
                return Ok(found);
            }
        }
        Ok(BTreeSet::new())
    }

    /// Among the messages that the room's totals count, from the read mark on.
    async fn counted(&mut self) -> Result<BTreeSet<Seq>, StoreError> {
        let (mut after, head, mut found) = (self.candidate.mark, self.log.head(), BTreeSet::new());
        while after < head && found.is_empty() {
            let mut page = self.log.range(self.skip_uncounted(after).await?, head, MAX_ENTRIES).await?;
            after = page.last().map_or(head, |last| last.seq);
            page.retain(|entry| ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()));
            found = self.listed(page).await?;
        }
        Ok(found)
    }

    /// A position from `after` on, at most one page before the next counted message. It bisects the running totals, so any number of
    /// joins and reactions in between costs only a few reads.
    async fn skip_uncounted(&self, after: Seq) -> Result<Seq, StoreError> {
        let (mut low, mut high, mut base) = (after, self.log.head(), None);
        while high - low > MAX_ENTRIES as Seq {
            if base.is_none() {
                base = self.total_upto(after).await?;
            }
            let middle = low.midpoint(high);
            if self.total_upto(middle).await? == base { low = middle } else { high = middle }
        }
        Ok(low)
    }

    async fn total_upto(&self, seq: Seq) -> Result<Option<u64>, StoreError> {
        let next = self.store.rows_after(self.log.room(), seq, self.log.head(), 1).await?;
        let totals = next.first().map(|next| next.counts_upto(seq));
        Ok(totals
            .map(|totals| if self.candidate.only_mentions { totals.room_mentions } else { totals.messages }))
    }

    /// Those of these entries that belong in the mail.
    async fn listed(&mut self, entries: Vec<Entry>) -> Result<BTreeSet<Seq>, StoreError> {
        let Candidate { member, only_mentions, is_conversation, .. } = self.candidate;
        let mut seqs = BTreeSet::new();
        for entry in entries {
            // The age of a message from the future is unknown.
            let is_old = entry.at.abs_diff(self.now) >= MIN_AGE;
            let is_wanted = !only_mentions || mentions(&entry, member.user);
            if is_old && is_wanted && self.rule.notifies(&mut self.read, *is_conversation, &entry).await? {
                seqs.insert(entry.seq);
            }
        }
        Ok(seqs)
    }
}

fn mentions(entry: &Entry, user: UserId) -> bool {
    let mentions = entry.body.as_ref().and_then(|body| Mentions::of(&entry.kind, body));
    mentions.is_some_and(|mentions| mentions.room || mentions.users.contains(&user))
}
