//! What happens to a client, as it happens: frames from the server, answers to messages, lost connections.

use std::sync::Arc;

use protocol::{CloseCode, RoomId, ServerFrame};
use tokio::sync::broadcast::{self, error::RecvError};

use crate::{
    encryption::{AccountStatus, OpenedEntry, RoomStatus},
    error::ConnectError,
    record::Outcome,
};

/// Events that one reader may be behind. Beyond that it loses the oldest, and gets [`Event::Missed`].
const BEHIND: usize = 4_096;

/// Something that has happened. Later versions add variants.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Event {
    /// The server has sent a frame: `welcome` when the client is connected, then entries, unread counts, typing, presence.
    /// With [`Encryption`](crate::Encryption), entries are decrypted or have no body, and frames about unfinished messages in
    /// encrypted rooms are left out.
    Received(Arc<ServerFrame>),
    /// A message has its final outcome.
    Answered {
        /// What [`Client::try_send`](crate::Client::try_send) has returned.
        message: usize,
        /// The outcome.
        outcome: Outcome,
    },
    /// The connection is lost, or an attempt to connect has failed. The client tries again by itself.
    Disconnected,
    /// Why an attempt to connect has failed; [`Self::Disconnected`] follows.
    ConnectFailed(ConnectError),
    /// The application has read too slowly: so many events were left out. Read what you show again.
    Missed(u64),
    /// The client has ended, and will not connect again.
    Ended(Ending),
    /// The client has learned that a room is encrypted.
    Encrypted(RoomId),
    /// What decryption has made of entries: right after their frame, and again when their keys have arrived.
    Opened {
        /// Their room.
        room: RoomId,
        /// For [`Timeline::update`](crate::timeline::Timeline::update).
        entries: Arc<[OpenedEntry]>,
    },
    /// Whether this device has its user's keys, after each connection and change. Never with the recovery code.
    AccountStatus(AccountStatus),
    /// Who has the keys of an encrypted room, after it was opened and after each change.
    RoomStatus(RoomStatus),
}

/// Why a client does not connect again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Ending {
    /// The application has dropped it.
    #[error("the client was dropped")]
    Dropped,
    /// The sign-in has ended: sign in again. For a bot, its token was withdrawn, has expired, or may not read.
    #[error("the sign-in has ended: sign in again")]
    SignedOut,
    /// The server would refuse the same client again.
    #[error("the server refuses this client: {}", .0.map_or("unknown close code", CloseCode::reason))]
    Refused(Option<CloseCode>),
}

/// The sending side, which never waits.
#[derive(Debug)]
pub(crate) struct EventSender(Option<broadcast::Sender<Event>>);

impl Default for EventSender {
    fn default() -> Self {
        Self(Some(broadcast::Sender::new(BEHIND)))
    }
}

impl EventSender {
    /// Sends the event that `event` makes, if anybody reads.
    pub(crate) fn send(&self, event: impl FnOnce() -> Event) {
        if let Some(events) = self.0.as_ref().filter(|events| events.receiver_count() > 0) {
            // Without a reader there is nobody to tell.
            let _ = events.send(event());
        }
    }

    pub(crate) fn has_readers(&self) -> bool {
        self.0.as_ref().is_some_and(|events| events.receiver_count() > 0)
    }

    /// Sends the last event.
    pub(crate) fn end(&mut self, ending: Ending) {
        self.send(|| Event::Ended(ending));
        self.0 = None;
    }

    pub(crate) fn subscribe(&self) -> Events {
        let ended = || broadcast::Sender::new(1).subscribe();
        Events(self.0.as_ref().map_or_else(ended, broadcast::Sender::subscribe))
    }
}

/// The events of a client, from [`Client::events`](crate::Client::events).
#[derive(Debug)]
pub struct Events(broadcast::Receiver<Event>);

impl Events {
    /// Waits for the next event. `None` after [`Event::Ended`]. Cancel-safe.
    pub async fn next(&mut self) -> Option<Event> {
        match self.0.recv().await {
            Ok(event) => Some(event),
            Err(RecvError::Lagged(missed)) => Some(Event::Missed(missed)),
            Err(RecvError::Closed) => None,
        }
    }

    /// The next event, if there is one already.
    pub fn try_next(&mut self) -> Option<Event> {
        match self.0.try_recv() {
            Ok(event) => Some(event),
            Err(broadcast::error::TryRecvError::Lagged(missed)) => Some(Event::Missed(missed)),
            Err(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_reader_learns_how_much_it_has_missed() {
        let mut sender = EventSender::default();
        let mut events = sender.subscribe();
        for _ in 0..BEHIND + 3 {
            sender.send(|| Event::Disconnected);
        }
        sender.end(Ending::SignedOut);
        assert!(matches!(events.next().await, Some(Event::Missed(4))));
        for _ in 0..BEHIND - 1 {
            assert!(matches!(events.next().await, Some(Event::Disconnected)));
        }
        assert!(matches!(events.next().await, Some(Event::Ended(Ending::SignedOut))));
        assert!(events.next().await.is_none());
        assert!(sender.subscribe().next().await.is_none(), "nothing happens after the end");
    }
}
