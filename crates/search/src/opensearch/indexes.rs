//! The two indexes: creates them, and notices when one was lost or replaced.
//!
//! No request changes both at once, and several servers use them. So each position names the UUID of the index of messages that it
//! describes, and counts for no other.

use std::sync::{Mutex, MutexGuard, PoisonError};

use protocol::Seq;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::watch;

use super::{client::Client, queries};
use crate::index::IndexError;

/// A document of the index of rooms.
#[derive(Serialize, Deserialize)]
pub(super) struct Position {
    pub(super) upto: Seq,
    /// The UUID of the index of messages. Older servers don't write it.
    pub(super) messages: Option<String>,
}

#[derive(Clone, PartialEq, Eq)]
struct Identity {
    uuid: String,
    created_at: u64,
}

/// The indexes at one moment.
#[derive(Clone, Default)]
pub(super) struct Existing {
    messages: Option<Identity>,
    rooms: Option<Identity>,
    /// There is an index in place of `messages` that OpenSearch has made by itself, for a write that came just after a loss. It has the
    /// wrong fields.
    is_auto_created: bool,
}

impl Existing {
    pub(super) fn is_described_by(&self, position: &Position) -> bool {
        let (Some(messages), Some(rooms)) = (&self.messages, &self.rooms) else { return false };
        match &position.messages {
            Some(uuid) => *uuid == messages.uuid,
            // Every server creates the index of rooms second. One that is older is left over from other messages.
            None => rooms.created_at >= messages.created_at,
        }
    }
}

/// What this server knows of the indexes.
#[derive(Default)]
pub(super) struct Indexes {
    known: Mutex<Known>,
    losses: watch::Sender<u64>,
}

#[derive(Default)]
struct Known {
    existing: Existing,
    /// Whether there was a loss since the last change.
    is_lost: bool,
}

impl Indexes {
    pub(super) fn losses(&self) -> watch::Receiver<u64> {
        self.losses.subscribe()
    }

    /// What exists, as far as the node that answers knows. That needs no cluster manager.
    pub(super) async fn look(&self, client: &Client) -> Result<Existing, IndexError> {
        self.read(client, true).await
    }

    /// Creates what is missing before a change, and returns the UUID of the index of messages.
    ///
    /// # Errors
    /// Also once after each loss: the change continues from positions that count no more.
    pub(super) async fn prepare(&self, client: &Client) -> Result<String, IndexError> {
        let mut existing = self.read(client, false).await?;
        if existing.messages.is_none() {
            // First, because older servers believe every position.
            client.delete_index("rooms").await?;
            if existing.is_auto_created {
                client.delete_index("messages").await?;
            }
            client.create_index("messages", &queries::messages_index()).await?;
        }
        if existing.messages.is_none() || existing.rooms.is_none() {
            client.create_index("rooms", &queries::rooms_index()).await?;
            existing = self.read(client, false).await?;
        }
        let is_lost = std::mem::take(&mut self.known().is_lost);
        match existing.messages {
            Some(messages) if !is_lost => Ok(messages.uuid),
            _ => Err(IndexError::Unavailable("an index was lost, and is built anew".to_owned())),
        }
    }

    /// Deletes both. That is no loss: the caller knows of it.
    pub(super) async fn delete(&self, client: &Client) -> Result<(), IndexError> {
        client.delete_index("rooms").await?;
        client.delete_index("messages").await?;
        *self.known() = Known::default();
        Ok(())
    }

    async fn read(&self, client: &Client, is_local: bool) -> Result<Existing, IndexError> {
        let (messages, rooms) =
            tokio::try_join!(client.describe("messages", is_local), client.describe("rooms", is_local))?;
        let is_auto_created =
            messages.as_ref().is_some_and(|index| index["mappings"]["properties"]["room"]["type"] == "text");
        let messages = messages.filter(|_| !is_auto_created).as_ref().map(identity).transpose()?;
        let existing =
            Existing { messages, rooms: rooms.as_ref().map(identity).transpose()?, is_auto_created };
        let mut known = self.known();
        let before = std::mem::replace(&mut known.existing, existing.clone());
        let is_gone = |before: Option<Identity>, now: &Option<Identity>| before.is_some() && before != *now;
        if is_gone(before.messages, &existing.messages) || is_gone(before.rooms, &existing.rooms) {
            known.is_lost = true;
            self.losses.send_modify(|losses| *losses += 1);
        }
        Ok(existing)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn identity(index: &Value) -> Result<Identity, IndexError> {
    let setting = |name: &str| index["settings"]["index"][name].as_str();
    match (setting("uuid"), setting("creation_date").and_then(|date| date.parse().ok())) {
        (Some(uuid), Some(created_at)) => Ok(Identity { uuid: uuid.to_owned(), created_at }),
        _ => Err(IndexError::Unavailable("OpenSearch has not said which index it has".to_owned())),
    }
}
