//! What the handle and the connection task share: the settings, and the state that both work on.

use std::{
    sync::{Mutex, MutexGuard},
    time::Duration,
};

use protocol::{Encoding, ErrorCode, RoomId, ServerFrame, WriterId, encryption::changes_keys};
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use crate::{
    encryption::Encryption,
    rest::Rest,
    state::{ClientState, encrypted::room_frame},
};

/// How a client connects and sends.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The server and the sign-in. The client shares its tokens with all copies of this value.
    pub rest: Rest,
    /// JSON or MessagePack.
    pub encoding: Encoding,
    /// Numbers this client's messages, so that a repeated send is recognised. Random, and never shared with another running
    /// client.
    pub writer: WriterId,
    /// Seeds the jitter of reconnects.
    pub seed: u64,
    /// Upper bounds of the wait before a reconnect: of the first one, and of any. The bound doubles in between. It is the
    /// first one again after a connection that has lasted as long as the second, unless it was closed as `overloaded`.
    pub backoff: (Duration, Duration),
    /// Ask `GET /v1/gateway` before each connection which server of a cluster to use. Without an answer, the client connects to
    /// the server that it asked.
    pub asks: bool,
}

impl Settings {
    /// JSON, reconnects after up to 100 ms at first and up to 5 s later, always to the same server.
    pub fn new(rest: Rest, writer: WriterId) -> Self {
        let backoff = (Duration::from_millis(100), Duration::from_secs(5));
        // The writer is random already, so half of it can seed the jitter.
        Self { rest, encoding: Encoding::Json, writer, seed: writer.as_u128() as u64, backoff, asks: false }
    }
}

/// The state, and the signals between the handle and the connection task.
pub(crate) struct ClientShared {
    state: Mutex<ClientState>,
    started: Instant,
    /// Rises with every change of the state.
    changed: watch::Sender<u64>,
    /// Wakes the connection task: there may be something to send.
    pub(crate) wake: Notify,
    /// Tells the connection task to drop its socket.
    pub(crate) disconnect: Notify,
    pub(crate) encryption: Option<Encryption>,
}

impl ClientShared {
    pub(crate) fn new(state: ClientState, started: Instant) -> Self {
        Self {
            state: Mutex::new(state),
            started,
            changed: watch::Sender::new(0),
            wake: Notify::new(),
            disconnect: Notify::new(),
            encryption: None,
        }
    }

    pub(crate) fn with_encryption(self, encryption: Option<Encryption>) -> Self {
        Self { encryption, ..self }
    }

    /// Tells the state if the device knows a room as encrypted: the application or another process may have switched it on.
    pub(crate) fn check_encryption(&self, state: &mut ClientState, room: RoomId) {
        if self.encryption.as_ref().is_some_and(|encryption| encryption.is_known_encrypted(room)) {
            state.learn_encryption(room, true);
        }
    }

    /// Notes whether a frame's room is encrypted, before the state gets the frame.
    pub(crate) fn check_frame(&self, frame: &ServerFrame) {
        let Some(encryption) = &self.encryption else { return };
        let (room, says_encrypted) = match (frame, room_frame(frame)) {
            (ServerFrame::Refused(refused), _) => (refused.room, refused.code == ErrorCode::Encrypted),
            (ServerFrame::Heads(heads), _) => {
                return heads
                    .rooms
                    .iter()
                    .for_each(|head| self.check_encryption(&mut self.state(), head.room));
            }
            (ServerFrame::View(changes), _) => {
                return changes.heads().for_each(|(room, _)| self.check_encryption(&mut self.state(), room));
            }
            (_, Some((room, entries))) => (room, entries.iter().any(|entry| changes_keys(&entry.kind))),
            (_, None) => return,
        };
        if says_encrypted {
            encryption.remember_encrypted(room);
        }
        self.check_encryption(&mut self.state(), room);
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, ClientState> {
        self.state.lock().expect("no holder panics")
    }

    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    pub(crate) fn instant(&self, at: Duration) -> Instant {
        self.started + at
    }

    /// Waits until `look` finds something in the state.
    pub(crate) async fn until<T>(&self, mut look: impl FnMut(&mut ClientState) -> Option<T>) -> T {
        // Subscribed before the first look, so that no change in between is missed.
        let mut changed = self.changed.subscribe();
        loop {
            if let Some(found) = look(&mut self.state()) {
                return found;
            }
            changed.changed().await.expect("the sender lives as long as this value");
        }
    }

    /// Wakes whoever waits for a change of the state.
    pub(crate) fn notify_changed(&self) {
        self.changed.send_modify(|version| *version += 1);
    }
}
