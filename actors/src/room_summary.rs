//! The summary of a room: what its members need who don't have it open. Its version is the room's head.

use std::{sync::Arc, time::Duration};

use protocol::{RoomId, Seq};
use store::{
    rules::{read_marks::log_summary::RecentMentions, reading::overview::RoomOverview},
    traits::log::LogCounts,
};

/// Which part of a room's summary is wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Request {
    pub(crate) room: RoomId,
    /// The read mark to count from, if counts are wanted.
    pub(crate) mark: Option<Seq>,
    pub(crate) with_overview: bool,
    /// If the summary was last known to be current longer ago, it is read from the store again.
    pub(crate) max_age: Option<Duration>,
}

impl Request {
    /// Wants nothing yet.
    pub(crate) const fn of(room: RoomId) -> Self {
        Self { room, mark: None, with_overview: false, max_age: None }
    }
}

/// The wanted part. The overview is not older than the counts.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Summary {
    pub(crate) counts: Counts,
    /// `None` if it was not wanted, or only the store knows it.
    pub(crate) overview: Option<Arc<RoomOverview>>,
}

/// The counts of a room after a read mark.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Counts {
    /// They were not wanted, or only the store knows them.
    #[default]
    Unknown,
    Deleted,
    /// Only the room's actor knows them.
    Ephemeral,
    Durable(Box<LogCounts>, RecentMentions),
}

/// [`RecentMentions::after`] of counts that come from the store.
pub(crate) const NO_OWNER: Seq = Seq::MAX;

impl Counts {
    /// From the store, because no owner has answered.
    pub(crate) fn without_owner(log: LogCounts) -> Self {
        Self::Durable(Box::new(log), RecentMentions { after: NO_OWNER, all: Vec::new() })
    }

    pub(crate) fn has_unread(&self) -> bool {
        matches!(self, Self::Durable(log, _) if log.unread().messages > 0)
    }
}

/// What the node on which a room is placed says to a [`Request`].
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Reply {
    /// It is reading the store: ask again.
    Pending,
    /// The store has failed. Further reads would only slow it down.
    Failed,
    Found(Summary),
}
