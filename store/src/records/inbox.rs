//! What a row of a log adds to the inboxes of users.

use protocol::{Kind, Millis, RoomId, Seq, UserId, mentions::Mentions, threads::ThreadReply};
use serde::{Deserialize, Serialize};

use super::rows::Row;

/// An entry that concerns particular users: it mentions them, or it replies or reacts to a message of theirs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboxUpdate {
    /// The entry.
    pub seq: Seq,
    /// Its time.
    pub at: Millis,
    /// Its author, whose own inbox does not get it.
    pub author: UserId,
    /// The users whom it is known to concern.
    pub users: Vec<UserId>,
    /// The message that it replies or reacts to, if the store has to look up its author.
    pub unresolved_target: Option<Seq>,
    /// Present if it is a reaction.
    pub reaction: Option<ReactionChange>,
}

/// A reaction that is added or removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReactionChange {
    /// A checksum of the target, the author and the emoji. A change replaces earlier ones in its room with the same key.
    pub key: u32,
    /// Whether the reaction is removed.
    pub is_removal: bool,
}

/// An entry in the inbox of a user. It is stored as a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboxRecord {
    /// Whose inbox it is in.
    pub user: UserId,
    /// The room of the entry.
    pub room: RoomId,
    /// The entry.
    pub seq: Seq,
    /// Its time.
    pub at: Millis,
    /// Present if it is a reaction.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reaction: Option<ReactionChange>,
}

impl InboxUpdate {
    /// That of a row; `None` if it concerns nobody in particular. The replies of a thread are listed with their thread.
    pub fn of(row: &Row) -> Option<Self> {
        let body = row.body.as_ref().filter(|_| !row.is_imported())?;
        let users = Mentions::of(&row.kind, body).unwrap_or_default().users;
        let is_answer = matches!(row.kind, Kind::Reply | Kind::Reaction)
            && ThreadReply::of(&row.kind, row.target, body).is_none();
        let unresolved_target = row.target.filter(|_| is_answer);
        if users.is_empty() && unresolved_target.is_none() {
            return None;
        }
        let reaction = ReactionChange::of(row);
        Some(Self { seq: row.seq, at: row.at, author: row.from, users, unresolved_target, reaction })
    }

    /// The records to store, with the author of the unresolved target if that was found.
    pub(crate) fn records(&self, room: RoomId, target_author: Option<UserId>) -> Vec<InboxRecord> {
        let Self { seq, at, reaction, .. } = *self;
        let mut users: Vec<UserId> = self.users.iter().copied().chain(target_author).collect();
        users.retain(|user| *user != self.author);
        users.sort_unstable();
        users.dedup();
        users.into_iter().map(|user| InboxRecord { user, room, seq, at, reaction }).collect()
    }
}

impl ReactionChange {
    /// A sealed body has neither field, so each sealed reaction replaces its author's earlier ones to the same message.
    fn of(row: &Row) -> Option<Self> {
        #[derive(Default, Deserialize)]
        #[serde(default)]
        struct Reaction {
            emoji: String,
            remove: bool,
        }
        let body = row.body.as_ref().filter(|_| row.kind == Kind::Reaction)?;
        let Reaction { emoji, remove } = body.parse().unwrap_or_default();
        let mut key = crc32fast::Hasher::new();
        key.update(&row.target?.to_be_bytes());
        key.update(&row.from.to_bytes());
        key.update(emoji.replace(['\u{fe0e}', '\u{fe0f}'], "").as_bytes());
        Some(Self { key: key.finalize(), is_removal: remove })
    }
}
