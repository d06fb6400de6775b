//! Tells a slow room from a server that has lost its power or network: while a message has no response, a silent server is pinged.

use std::time::Duration;

use protocol::{RoomId, ServerFrame, client::Send};
use tokio::time::Instant;

/// Silence after a message before the client pings.
const PING_AFTER: Duration = Duration::from_secs(1);
/// How long a message without a response causes pings.
const WATCHED_FOR: Duration = Duration::from_secs(30);
/// Shortest and longest wait for any frame after that ping.
const MIN_PONG_TIMEOUT: Duration = Duration::from_millis(2_500);
const MAX_PONG_TIMEOUT: Duration = Duration::from_secs(15);
/// How long the wait stays doubled after a connection was given up. Otherwise a slow network would end each connection in the same way.
const RAISED_FOR: Duration = Duration::from_secs(600);

/// When to ping, and how long to wait then. It outlasts a connection.
#[derive(Default)]
pub(super) struct Liveness {
    /// The room and number of the last message and when it was sent, until it has a response.
    awaited: Option<((RoomId, u64), Instant)>,
    ping_at: Option<Instant>,
    /// The wait for the ping that is under way.
    pinged: Option<Duration>,
    /// How long this connection's handshake took: a few round trips.
    handshake: Duration,
    /// A raised wait, and until when it applies.
    raised: Option<(Duration, Instant)>,
}

impl Liveness {
    pub(super) fn connected(&mut self, handshake: Duration) {
        *self = Self { handshake, raised: self.raised, ..Self::default() };
    }

    pub(super) fn sent(&mut self, send: &Send, now: Instant) {
        self.awaited = Some(((send.room, send.n), now));
        if self.pinged.is_none() {
            self.ping_at.get_or_insert(now + PING_AFTER);
        }
    }

    /// A frame has arrived, or with `None` any other data.
    pub(super) fn received(&mut self, frame: Option<&ServerFrame>, now: Instant) {
        let answered = match frame {
            Some(ServerFrame::Ack(ack)) => Some((ack.room, ack.n)),
            Some(ServerFrame::Refused(refused)) => Some((refused.room, refused.n)),
            _ => None,
        };
        self.awaited
            .take_if(|(message, sent_at)| Some(*message) == answered || now >= *sent_at + WATCHED_FOR);
        (self.ping_at, self.pinged) = (self.awaited.map(|_| now + PING_AFTER), None);
    }

    pub(super) fn ping_at(&self) -> Option<Instant> {
        self.ping_at
    }

    /// A ping is sent. Returns when to give the connection up.
    pub(super) fn ping(&mut self, now: Instant) -> Instant {
        let raised = self.raised.filter(|(_, until)| now < *until).map_or(Duration::ZERO, |(wait, _)| wait);
        let wait = raised.max(2 * self.handshake).clamp(MIN_PONG_TIMEOUT, MAX_PONG_TIMEOUT);
        (self.ping_at, self.pinged) = (None, Some(wait));
        now + wait
    }

    pub(super) fn gave_up(&mut self, now: Instant) {
        self.raised = self.pinged.map(|wait| (2 * wait, now + RAISED_FOR)).or(self.raised);
    }
}
