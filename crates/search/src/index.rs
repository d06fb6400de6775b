//! What an index has to do. All implementations pass the suite in `tests/message_index`.

use std::collections::HashMap;

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};
use tokio::sync::watch;

use crate::{document::Document, query::Term};

/// Why an index can't answer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum IndexError {
    /// Later, it may: it is overloaded, or can't be reached.
    #[error("the index is not available: {0}")]
    Unavailable(String),
    /// Its data is damaged, and has to be built again.
    #[error("the index is damaged: {0}")]
    Damaged(String),
}

/// Changes of one room. They are the same whenever they are read from the same part of the log.
#[derive(Debug, Clone, PartialEq)]
pub struct RoomUpdate {
    /// The room.
    pub room: RoomId,
    /// The index has all changes up to this entry then.
    pub upto: Seq,
    /// New messages, and older ones that were edited.
    pub documents: Vec<Document>,
    /// Deleted messages. None of them is in `documents`.
    pub deleted: Vec<Seq>,
    /// Retention has removed what is older than this.
    pub first: Seq,
}

/// What the index forgets, although the log still has the entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forget {
    /// A room with all its messages.
    Room(RoomId),
    /// What somebody has written in a room.
    Author(RoomId, UserId),
    /// Everything.
    All,
}

/// A query whose people and rooms are known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct IndexQuery {
    /// All of them must be found.
    pub terms: Vec<Term>,
    /// None of them must be found.
    pub excluded: Vec<Term>,
    /// In any of these rooms.
    pub rooms: Vec<RoomId>,
    /// For some of the rooms, the first entry that may be found. Older ones leave no trace in the answer.
    pub first: HashMap<RoomId, Seq>,
    /// By any of these authors, if there are some.
    pub from: Vec<UserId>,
    /// By none of these.
    pub not_from: Vec<UserId>,
    /// Which mention this user, or everybody.
    pub mentions: Option<UserId>,
    /// With files, or without.
    pub has_file: Option<bool>,
    /// With links, or without.
    pub has_link: Option<bool>,
    /// From this time on.
    pub since: Option<Millis>,
    /// Before this time.
    pub until: Option<Millis>,
    /// Only messages that come after this place, in the order of candidates.
    pub after: Option<Place>,
    /// The maximum number of candidates; at least 1.
    pub limit: usize,
}

impl IndexQuery {
    /// Whether a message of one of the rooms is late enough to be found.
    pub(crate) fn reaches(&self, room: RoomId, seq: Seq) -> bool {
        self.first.get(&room).is_none_or(|first| seq >= *first)
    }
}

/// A place among all messages, newest first. Only the index that made it can read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place(pub u64);

/// A message that may be wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Candidate {
    /// The room.
    pub room: RoomId,
    /// The message.
    pub seq: Seq,
    /// The entry that has changed it last, as far as the index knows.
    pub edit: Option<Seq>,
    /// Its place.
    pub place: Place,
}

/// The answer of an index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Candidates {
    /// Newest first.
    pub found: Vec<Candidate>,
    /// The place of the last one, if there are as many as were asked for.
    pub next: Option<Place>,
}

/// An index of messages.
#[async_trait]
pub trait MessageIndex: Send + Sync {
    /// Up to which entry each of these rooms is indexed, in the same order; 0 if not at all.
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError>;

    /// The same, without what servers of older versions have indexed: they find other words and links in a message.
    async fn current_positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        self.positions(rooms).await
    }

    /// Applies changes. All of them count as soon as the call has succeeded; after an error, some may. Repeating them changes
    /// nothing.
    async fn update(&self, updates: Vec<RoomUpdate>) -> Result<(), IndexError>;

    /// Removes messages. The positions of rooms stay, except for those that are forgotten with all their messages.
    async fn forget(&self, what: Forget) -> Result<(), IndexError>;

    /// Finds messages, newest first. The answer depends on no message that the query does not find.
    async fn find(&self, query: IndexQuery) -> Result<Candidates, IndexError>;

    /// A number that grows whenever the index notices that it was lost or replaced. Then all rooms have to be compared with it.
    fn losses(&self) -> watch::Receiver<u64> {
        watch::channel(0).1
    }

    /// Looks whether the index was lost or replaced, which searches and changes notice, too.
    async fn check(&self) -> Result<(), IndexError> {
        Ok(())
    }

    /// Whether it uses the disk and the processor that this server's messages need, too.
    fn is_on_this_machine(&self) -> bool {
        false
    }
}
