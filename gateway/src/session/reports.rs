//! Reports on the sockets of one user, for operators. Sessions measure nothing until they are asked.
//!
//! ```text
//!   SocketReports::of ──signal──▶ session ──ping──▶ client
//!          ▲◀───── report ─────────┘ ◀──────pong──────┘
//!          └────── report again, with the round trip
//! ```
//!
//! Nodes exchange these types as JSON: only add optional fields.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::Users;
use protocol::{DeviceId, ErrorCode, Millis, RoomId, SessionId, UserId};
use serde::{Deserialize, Serialize};
use tokio::{
    sync::broadcast,
    time::{Instant, timeout_at},
};

/// How long a report waits for the clients' pongs.
const PONG_TIMEOUT: Duration = Duration::from_secs(2);

/// Open sockets in one report; further ones are only counted. So a report fits into one message between nodes.
const MAX_OPEN: usize = 64;

/// Closed sockets in one report: the newest ones.
const MAX_CLOSED: usize = 10;

/// Closed sockets of all users that a server remembers, in about 0.5 MB. One more replaces the oldest.
const REMEMBERED: usize = 4_096;

/// Reports of sessions that were not collected yet. If there are more, the oldest are lost and count as missing.
const REPORT_QUEUE: usize = 512;

/// A user's sockets on one server.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct UserSockets {
    /// Oldest first.
    pub open: Vec<SocketReport>,
    /// Open sockets without a report: they are still identifying, have just closed, or are too many.
    pub unreported: usize,
    /// Newest first.
    pub closed: Vec<ClosedSocket>,
}

/// The state of an open socket.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SocketReport {
    /// The connection.
    pub session: SessionId,
    /// Its sign-in.
    pub device: DeviceId,
    /// When the client identified itself.
    pub connected_at: Millis,
    /// The round trip of the last answered ping, in microseconds. A ping waits behind all other frames.
    pub round_trip_us: Option<u64>,
    /// For how long the latest ping has had no answer; `None` if it has one.
    pub ping_unanswered_ms: Option<u64>,
    /// Bytes that wait for the client, besides those in the kernel's buffer.
    pub outbox_bytes: u64,
    /// Sends of the client that their rooms have not answered.
    pub unanswered_sends: u64,
    /// The age of the oldest of them.
    pub oldest_send_ms: Option<u64>,
    /// Rooms that are open or being opened.
    pub open_rooms: u64,
    /// Those of them that the client reads from the log, each with the last entry that it was given.
    pub rooms_behind: Vec<(RoomId, u64)>,
    /// Oldest first.
    pub errors: Vec<SocketError>,
}

/// An error that a client was sent.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct SocketError {
    /// When it was last sent.
    pub at: Millis,
    /// The code in the frame.
    pub code: ErrorCode,
    /// The room that it was about.
    pub room: Option<RoomId>,
    /// How often it was sent.
    pub times: u32,
}

/// A socket that has closed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClosedSocket {
    /// The connection.
    pub session: SessionId,
    /// Its sign-in.
    pub device: DeviceId,
    /// When the client identified itself.
    pub connected_at: Millis,
    /// When its session ended.
    pub closed_at: Millis,
    /// The server's close code; `None` if the client has left or the connection broke.
    pub close_code: Option<u16>,
    /// Oldest first.
    pub errors: Vec<SocketError>,
}

/// Collects reports from the sessions of a gateway.
pub struct SocketReports {
    reports: broadcast::Sender<Arc<SocketReport>>,
    closed: Mutex<VecDeque<(UserId, ClosedSocket)>>,
}

impl Default for SocketReports {
    fn default() -> Self {
        Self { reports: broadcast::Sender::new(REPORT_QUEUE), closed: Mutex::default() }
    }
}

impl SocketReports {
    /// Asks the user's sessions on this server, which ping their clients. Takes at most 2 s.
    pub async fn of(&self, users: &Users, user: UserId) -> UserSockets {
        let mut reports = self.reports.subscribe();
        let (asked, beyond_limit) = users.request_session_reports(user, MAX_OPEN);
        let deadline = Instant::now() + PONG_TIMEOUT;
        let mut latest = BTreeMap::<SessionId, (Instant, Arc<SocketReport>)>::new();
        while latest.values().filter(|(_, report)| report.ping_unanswered_ms.is_none()).count() < asked.len()
        {
            let Ok(received) = timeout_at(deadline, reports.recv()).await else { break };
            if let Some(report) = received.ok().filter(|report| asked.contains(&report.session)) {
                latest.insert(report.session, (Instant::now(), report));
            }
        }
        let closed = self.closed_of(user);
        let has_closed = |session: &SessionId| closed.iter().any(|socket| socket.session == *session);
        let unreported = asked.iter().filter(|session| !latest.contains_key(session) && !has_closed(session));
        let unreported = beyond_limit + unreported.count();
        let open = latest.into_values().filter(|(_, report)| !has_closed(&report.session));
        let mut open: Vec<SocketReport> = open
            .map(|(received_at, report)| {
                let waited = received_at.elapsed().as_millis() as u64;
                let ping_unanswered_ms = report.ping_unanswered_ms.map(|ms| ms + waited);
                SocketReport { ping_unanswered_ms, ..Arc::unwrap_or_clone(report) }
            })
            .collect();
        open.sort_by_key(|report| report.connected_at);
        UserSockets { open, unreported, closed }
    }

    pub(super) fn submit(&self, report: SocketReport) {
        let _ = self.reports.send(Arc::new(report)); // nobody waits any more
    }

    pub(super) fn socket_closed(&self, user: UserId, socket: ClosedSocket) {
        let mut closed = self.closed();
        if closed.len() == REMEMBERED {
            closed.pop_front();
        }
        closed.push_back((user, socket));
    }

    fn closed_of(&self, user: UserId) -> Vec<ClosedSocket> {
        let closed = self.closed();
        let own = closed.iter().rev().filter(|(owner, _)| *owner == user);
        own.take(MAX_CLOSED).map(|(_, socket)| socket.clone()).collect()
    }

    fn closed(&self) -> MutexGuard<'_, VecDeque<(UserId, ClosedSocket)>> {
        self.closed.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_newest_closed_sockets_are_remembered() {
        let reports = SocketReports::default();
        let (first, other) = (UserId::from_u128(1), UserId::from_u128(2));
        let (session, device) = (SessionId::from_u128(3), DeviceId::from_u128(4));
        for closed_at in 0..=REMEMBERED as Millis {
            let socket = ClosedSocket {
                session,
                device,
                connected_at: 0,
                closed_at,
                close_code: None,
                errors: Vec::new(),
            };
            reports.socket_closed(if closed_at == 0 { first } else { other }, socket);
        }
        assert!(reports.closed_of(first).is_empty());
        let newest = reports.closed_of(other);
        assert_eq!((newest.len(), newest[0].closed_at), (MAX_CLOSED, REMEMBERED as Millis));
    }
}
