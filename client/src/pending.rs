//! Messages that are not stored yet, with their content: an application shows them, and lets people decide about those that have
//! failed.

use std::collections::BTreeMap;

use protocol::{Body, Kind, RoomId, Seq};

use crate::record::Outcome;

/// A message that has no answer yet, was refused, or whose outcome nobody knows.
#[derive(Debug, Clone, PartialEq)]
pub struct PendingMessage {
    /// What [`Client::try_send`](crate::Client::try_send) has returned.
    pub message: usize,
    /// The room that it is for.
    pub room: RoomId,
    /// The kind of entry that it becomes.
    pub kind: Kind,
    /// The entry that it is about.
    pub target: Option<Seq>,
    /// The content.
    pub body: Body,
    /// [`Outcome::Open`] while it waits; otherwise [`Outcome::Refused`] or [`Outcome::Unknown`].
    pub outcome: Outcome,
}

/// All such messages of a client.
#[derive(Debug, Default)]
pub(crate) struct Unsettled {
    pub(crate) messages: BTreeMap<usize, PendingMessage>,
    /// They are kept in a file.
    pub(crate) is_stored: bool,
    /// They have changed since the file was last written.
    pub(crate) is_unsaved: bool,
    /// The file is being written.
    pub(crate) is_saving: bool,
}

impl Unsettled {
    pub(crate) fn settle(&mut self, message: usize, outcome: Outcome) {
        self.is_unsaved = true;
        match outcome {
            Outcome::Acked(_) | Outcome::Stored(_) => _ = self.messages.remove(&message),
            Outcome::Open | Outcome::Refused(_) | Outcome::Unknown => {
                if let Some(message) = self.messages.get_mut(&message) {
                    message.outcome = outcome;
                }
            }
        }
    }

    /// Takes a message that has failed.
    pub(crate) fn take_failed(&mut self, message: usize) -> Option<PendingMessage> {
        self.messages.get(&message).filter(|message| message.outcome != Outcome::Open)?;
        self.is_unsaved = true;
        self.messages.remove(&message)
    }
}
