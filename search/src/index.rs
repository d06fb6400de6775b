//! What an index has to do. All implementations pass the suite in `tests/message_index`.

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
    /// In any of these rooms.
    pub rooms: Vec<RoomId>,
    /// By this author.
    pub from: Option<UserId>,
    /// Which mention this user, or everybody.
    pub mentions: Option<UserId>,
    /// With files.
    pub has_file: bool,
    /// With links.
    pub has_link: bool,
    /// From this time on.
    pub since: Option<Millis>,
    /// Before this time.
    pub until: Option<Millis>,
    /// Only messages that come after this place, in the order of candidates.
    pub after: Option<Place>,
    /// The maximum number of candidates; at least 1.
    pub limit: usize,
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
    /// Where to continue; `None` if there are no more.
    pub next: Option<Place>,
}

/// An index of messages.
#[async_trait]
pub trait MessageIndex: Send + Sync {
    /// Up to which entry each of these rooms is indexed, in the same order; 0 if not at all.
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError>;

    /// Applies changes. All of them count as soon as the call has succeeded; after an error, some may. Repeating them changes
    /// nothing.
    async fn update(&self, updates: Vec<RoomUpdate>) -> Result<(), IndexError>;

    /// Removes messages. The positions of rooms stay, except for those that are forgotten with all their messages.
    async fn forget(&self, what: Forget) -> Result<(), IndexError>;

    /// Finds messages, newest first. May end early, if it takes long, and say where to continue.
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
