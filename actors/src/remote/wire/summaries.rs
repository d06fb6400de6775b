//! Updates and summaries of rooms in the fixed layout of [`super`].

use std::{sync::Arc, time::Duration};

use protocol::{Entry, FileId, Millis, RoomId, Seq, UserId, current::CurrentMessage};
use serde::{Deserialize, Serialize};
use store::{
    rules::{
        encryption::RoomEncryption,
        read_marks::log_summary::RecentMentions,
        reading::{
            openings::{OpenedTo, Opening},
            overview::RoomOverview,
        },
    },
    traits::{
        log::{LogCounts, MessageCounts},
        marks::AuthorMark,
        members::{AccessRules, Concern, Mention, RoomRecord},
    },
};

use super::RawId;
use crate::{
    room_counts::{Deletions, HeadUpdate, RoomCounts},
    room_summary::{Counts, Reply, Request, Summary},
};

/// Messages, and those of them that mention everybody.
type Totals = (u64, u64);
/// A [`Mention`], with its [`Concern::column`].
type WireMention = (RawId<UserId>, Seq, Option<bool>);

/// A [`HeadUpdate`] without its entries.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireUpdate {
    pub(crate) room: RawId<RoomId>,
    /// Always present.
    after: Option<Seq>,
    head: Seq,
    totals: Option<Totals>,
    mentions: Vec<WireMention>,
    deleted: Vec<(Seq, bool)>,
    lacks_deletions: bool,
}

/// A [`Request`].
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireRequest {
    room: RawId<RoomId>,
    mark: Option<Seq>,
    with_overview: bool,
    max_age_ms: Option<u64>,
}

/// A [`Reply`]. The overview is a [`WireOverview`] in JSON.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum WireReply {
    Pending,
    Failed,
    Found { counts: WireLog, overview: Option<String> },
}

/// [`Counts`].
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum WireLog {
    Unknown,
    Deleted,
    Ephemeral,
    Durable {
        head: Seq,
        total: Totals,
        read: Totals,
        removed_upto: Seq,
        deleted: Vec<(Seq, bool)>,
        authors: Vec<(RawId<UserId>, Seq)>,
        mentions_after: Seq,
        mentions: Vec<WireMention>,
    },
}

/// A [`RoomOverview`].
#[derive(Serialize, Deserialize)]
pub(crate) struct WireOverview {
    record: RoomRecord,
    /// The JSON of `record` has neither this nor `encryption`.
    avatar: Option<FileId>,
    encryption: Option<RoomEncryption>,
    openings: Vec<(Seq, i64)>,
    last: Option<(Entry, Option<Millis>)>,
    people: Vec<UserId>,
}

fn totals_to_wire(counts: MessageCounts) -> Totals {
    (counts.messages, counts.room_mentions)
}

fn totals_from_wire((messages, room_mentions): Totals) -> MessageCounts {
    MessageCounts { messages, room_mentions }
}

fn mentions_to_wire(mentions: &[Mention]) -> Vec<WireMention> {
    mentions.iter().map(|mention| (RawId(mention.user), mention.seq, mention.concern.column())).collect()
}

fn mentions_from_wire(mentions: Vec<WireMention>) -> Vec<Mention> {
    let mention = |(RawId(user), seq, own)| Mention { user, seq, concern: Concern::from_column(own) };
    mentions.into_iter().map(mention).collect()
}

impl WireUpdate {
    pub(crate) fn new(room: RoomId, update: &HeadUpdate) -> Self {
        Self {
            room: RawId(room),
            after: Some(update.after),
            head: update.head.seq,
            totals: update.head.totals.map(totals_to_wire),
            mentions: mentions_to_wire(&update.mentioned),
            deleted: update.deletions.messages.clone(),
            lacks_deletions: update.deletions.is_incomplete,
        }
    }

    pub(crate) fn into_update(self) -> (RoomId, HeadUpdate) {
        let head = RoomCounts { seq: self.head, totals: self.totals.map(totals_from_wire) };
        let deletions = Deletions { messages: self.deleted, is_incomplete: self.lacks_deletions };
        let mentioned = mentions_from_wire(self.mentions);
        (
            self.room.0,
            HeadUpdate { after: self.after.unwrap_or(0), head, mentioned, deletions, entries: Vec::new() },
        )
    }

    /// About its encoded size.
    pub(crate) fn bytes(&self) -> usize {
        40 + 24 * self.mentions.len() + 6 * self.deleted.len()
    }
}

impl From<Request> for WireRequest {
    fn from(Request { room, mark, with_overview, max_age }: Request) -> Self {
        Self { room: RawId(room), mark, with_overview, max_age_ms: max_age.map(|age| age.as_millis() as u64) }
    }
}

impl From<WireRequest> for Request {
    fn from(WireRequest { room, mark, with_overview, max_age_ms }: WireRequest) -> Self {
        Self { room: room.0, mark, with_overview, max_age: max_age_ms.map(Duration::from_millis) }
    }
}

impl WireReply {
    /// About its encoded size.
    pub(crate) fn bytes(&self) -> usize {
        let Self::Found { counts, overview } = self else { return 1 };
        let lists = match counts {
            WireLog::Durable { deleted, authors, mentions, .. } => {
                6 * deleted.len() + 24 * (authors.len() + mentions.len())
            }
            WireLog::Unknown | WireLog::Deleted | WireLog::Ephemeral => 0,
        };
        40 + lists + overview.as_ref().map_or(0, String::len)
    }
}

impl From<Reply> for WireReply {
    fn from(reply: Reply) -> Self {
        let Reply::Found(Summary { counts, overview }) = reply else {
            return if reply == Reply::Pending { Self::Pending } else { Self::Failed };
        };
        let counts = match counts {
            Counts::Unknown => WireLog::Unknown,
            Counts::Deleted => WireLog::Deleted,
            Counts::Ephemeral => WireLog::Ephemeral,
            Counts::Durable(log, mentions) => WireLog::Durable {
                head: log.head,
                total: totals_to_wire(log.total),
                read: totals_to_wire(log.read),
                removed_upto: log.removed_upto,
                deleted: log.deleted.after(0).collect(),
                authors: log.authors.iter().map(|author| (RawId(author.user), author.seq)).collect(),
                mentions_after: mentions.after,
                mentions: mentions_to_wire(&mentions.all),
            },
        };
        let json =
            |overview| serde_json::to_string(&WireOverview::from(overview)).expect("all keys are texts");
        Self::Found { counts, overview: overview.map(json) }
    }
}

impl From<WireReply> for Reply {
    fn from(reply: WireReply) -> Self {
        let WireReply::Found { counts, overview } = reply else {
            return if reply == WireReply::Pending { Self::Pending } else { Self::Failed };
        };
        let counts = match counts {
            WireLog::Unknown => Counts::Unknown,
            WireLog::Deleted => Counts::Deleted,
            WireLog::Ephemeral => Counts::Ephemeral,
            WireLog::Durable {
                head,
                total,
                read,
                removed_upto,
                deleted,
                authors,
                mentions_after,
                mentions,
            } => {
                let (total, read) = (totals_from_wire(total), totals_from_wire(read));
                let authors =
                    authors.into_iter().map(|(RawId(user), seq)| AuthorMark { user, seq }).collect();
                let log = LogCounts {
                    head,
                    total,
                    read,
                    removed_upto,
                    deleted: deleted.into_iter().collect(),
                    authors,
                };
                Counts::Durable(
                    Box::new(log),
                    RecentMentions { after: mentions_after, all: mentions_from_wire(mentions) },
                )
            }
        };
        // An unreadable overview is read from the store.
        let overview = overview.and_then(|json| serde_json::from_str::<WireOverview>(&json).ok());
        Self::Found(Summary { counts, overview: overview.map(Into::into) })
    }
}

impl From<Arc<RoomOverview>> for WireOverview {
    fn from(overview: Arc<RoomOverview>) -> Self {
        let RoomOverview { rules: AccessRules { mut record, openings }, last, people } =
            Arc::unwrap_or_clone(overview);
        Self {
            avatar: record.avatar,
            encryption: record.encryption.take(),
            record,
            openings: openings.iter().map(|opening| (opening.seq, opening.to.code())).collect(),
            last: last.map(|last| (last.entry, last.edited_at)),
            people,
        }
    }
}

impl From<WireOverview> for Arc<RoomOverview> {
    fn from(WireOverview { record, avatar, encryption, openings, last, people }: WireOverview) -> Self {
        let openings = openings.into_iter().map(|(seq, to)| Opening { seq, to: OpenedTo::from_code(to) });
        let rules =
            AccessRules { record: RoomRecord { avatar, encryption, ..record }, openings: openings.collect() };
        let last = last.map(|(entry, edited_at)| CurrentMessage { entry, edited_at });
        Self::new(RoomOverview { rules, last, people })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As nodes write it. Never change it: nodes of two versions have to read it.
    const FIXTURE: &str = include_str!("../../../fixtures/overview.json");

    #[test]
    fn an_overview_is_written_as_it_was_read() {
        let overview = Arc::<RoomOverview>::from(serde_json::from_str::<WireOverview>(FIXTURE).unwrap());
        assert!(overview.rules.record.avatar.is_some() && overview.rules.record.encryption.is_some());
        let written = serde_json::to_value(WireOverview::from(overview)).unwrap();
        assert_eq!(written, serde_json::from_str::<serde_json::Value>(FIXTURE).unwrap());
    }
}
