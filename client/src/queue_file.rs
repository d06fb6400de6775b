//! Keeps unanswered messages in a file, with their numbers, so that they are sent after a restart, and stored once.
//!
//! A message is first sent when the file has it under its number: otherwise a restarted process could give the number to another
//! message, or send the same one under a new number.

use std::{
    fs::{self, File, TryLockError},
    io::ErrorKind,
    path::PathBuf,
    sync::Arc,
};

use anyhow::{Context, Result, bail, ensure};
use protocol::{Body, ErrorCode, Kind, RoomId, Seq, UserId, WriterId};
use serde::{Deserialize, Serialize};

use crate::{
    send_queue::Seal,
    session_file::{beside, private, write_private},
    shared::ClientShared,
};

/// Larger than any file that this module writes: 4,096 bodies of 16 KiB, and what is around them.
const FILE_BYTES: u64 = 128 * 1024 * 1024;

/// Everything in the file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredMessages {
    pub(crate) user: UserId,
    pub(crate) queues: Vec<StoredQueue>,
    /// Messages that wait for a decision of the user.
    #[serde(default)]
    pub(crate) failed: Vec<StoredFailure>,
}

/// The unanswered messages of one room.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredQueue {
    pub(crate) room: RoomId,
    pub(crate) writer: WriterId,
    /// The highest number of the writer that is known to be stored in the room.
    pub(crate) stored_upto: u64,
    pub(crate) messages: Vec<StoredMessage>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_encrypted: bool,
}

/// An unanswered message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredMessage {
    pub(crate) n: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seal: Option<Box<Seal>>,
    /// It was never sent, because it waits for a new writer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_held: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) seen: Option<Seq>,
    #[serde(flatten)]
    pub(crate) content: Content,
}

/// A message that was refused, or whose outcome nobody knows.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredFailure {
    pub(crate) room: RoomId,
    /// Missing if the outcome is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<ErrorCode>,
    #[serde(flatten)]
    pub(crate) content: Content,
}

/// What a message says.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Content {
    pub(crate) kind: Kind,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) target: Option<Seq>,
    /// The body as text, so that it stays the same to the byte.
    #[serde(with = "as_text")]
    pub(crate) body: Body,
}

pub(crate) mod as_text {
    use protocol::Body;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(crate) fn serialize<S: Serializer>(body: &Body, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(body.as_json())
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Body, D::Error> {
        Body::from_stored(String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// The open file. Another process can't use it meanwhile.
#[derive(Debug)]
pub(crate) struct QueueFile {
    path: PathBuf,
    /// Holds the lock.
    _lock: File,
}

impl QueueFile {
    /// Opens the file of a user; also returns what is in it.
    pub(crate) fn open(path: PathBuf, user: UserId) -> Result<(Self, Option<StoredMessages>)> {
        let lock_path = beside(&path, "lock");
        let lock =
            private().open(&lock_path).with_context(|| format!("can't open {}", lock_path.display()))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                bail!("another process uses {}", path.display())
            }
            Err(TryLockError::Error(error)) => return Err(error).context("can't lock the queue file"),
        }
        let stored = match fs::metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error).with_context(|| format!("can't read {}", path.display())),
            Ok(file) => {
                ensure!(file.len() <= FILE_BYTES, "{} has no messages of this client", path.display());
                let text = fs::read(&path).with_context(|| format!("can't read {}", path.display()))?;
                let stored: StoredMessages = serde_json::from_slice(&text)
                    .with_context(|| format!("{} has no messages of this client", path.display()))?;
                ensure!(stored.user == user, "{} has the messages of another user", path.display());
                Some(stored)
            }
        };
        Ok((Self { path, _lock: lock }, stored))
    }

    fn write(&self, messages: &StoredMessages) -> Result<()> {
        Ok(write_private(&self.path, &serde_json::to_vec(messages)?)?)
    }
}

/// Writes the messages into the file whenever they have changed.
pub(crate) async fn run(shared: Arc<ClientShared>, file: QueueFile) {
    let file = Arc::new(file);
    let mut has_failed = false;
    loop {
        let (messages, saved) = shared.until(|state| state.take_unsaved()).await;
        let writer = Arc::clone(&file);
        let written = tokio::task::spawn_blocking(move || writer.write(&messages)).await;
        if let Ok(Err(error)) = written {
            // They are sent nevertheless: only a restart would lose them.
            if !has_failed {
                tracing::warn!(error = format!("{error:#}"), "unsent messages can't be stored");
            }
            has_failed = true;
        }
        shared.state().saved(&saved);
        shared.wake.notify_one();
        shared.notify_changed();
    }
}
