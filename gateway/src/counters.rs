//! Counters of the gateway, for metrics. Deliveries are counted in each session and added up now and then, so that
//! threads don't compete for a cache line.

use std::{sync::Arc, time::Duration};

use http::{Method, StatusCode};
use protocol::{CloseCode, ErrorCode};
use telemetry::metrics::{Counter, Gauge, Histogram};

use crate::uptime::Uptime;

/// HTTP methods with counters of their own; the others share one.
pub const METHODS: [&str; 5] = ["GET", "POST", "PUT", "PATCH", "DELETE"];
/// Classes of HTTP statuses, by the first digit.
pub const STATUSES: [&str; 5] = ["1xx", "2xx", "3xx", "4xx", "5xx"];

/// Counts of a queue in which work waits for the database.
#[derive(Debug, Default)]
pub struct QueueCounters {
    /// Work that waits now.
    pub waiting: Gauge,
    /// Work that was refused because the queue was full, or the wait too long.
    pub refused: Counter,
    /// Work that has run for so long that it lost its slot.
    pub overdue: Counter,
}

/// Counts since the gateway started.
#[derive(Debug, Default)]
pub struct Counters {
    /// The clock of the sessions, to measure acknowledgements with.
    pub(crate) uptime: Uptime,
    /// Open TCP connections, HTTP and WebSocket.
    pub connections: Gauge,
    /// Identified WebSocket sessions.
    pub sessions: Gauge,
    /// Identified WebSockets that wait until their session may start.
    pub session_queue: Arc<QueueCounters>,
    /// WebSockets opened.
    pub sockets: Counter,
    /// Clients that were asked to reconnect, because other servers have fewer.
    pub rebalanced: Counter,
    /// TCP connections refused by a limit or without a TLS handshake.
    pub turned_away: Counter,
    /// Upgrades refused because of handshake, origin or a limit.
    pub upgrades_refused: Counter,
    /// Client frames read.
    pub frames_in: Counter,
    /// Bytes of client frames, without WebSocket headers.
    pub bytes_in: Counter,
    /// Frames sent. Sessions add theirs at each heartbeat and at their end.
    pub frames_out: Counter,
    /// Bytes sent, with WebSocket headers. Added as [`Self::frames_out`].
    pub bytes_out: Counter,
    /// Ephemeral frames dropped because the client was slow.
    pub slow_drops: Counter,
    /// How often a session fell behind the stream of a room, and had to read the log.
    pub catch_ups: Counter,
    /// Pages read to catch up.
    pub catch_up_pages: Counter,
    /// Sends passed to their room, without repeats of unanswered ones.
    pub sends: Counter,
    /// Time from a client's send to its acknowledgement, with retries and the way to other nodes.
    pub ack_times: Histogram,
    /// Sends that sessions have passed to their room again.
    pub resends: Counter,
    refusals: [Counter; ErrorCode::ALL.len() + 1],
    closes: [Counter; CloseCode::ALL.len()],
    /// Time from an HTTP request to the headers of the response, without WebSockets.
    pub request_times: Histogram,
    requests: [[Counter; STATUSES.len()]; METHODS.len() + 1],
}

impl Counters {
    /// `refused` and `error` frames with this code.
    pub fn refusals(&self, code: ErrorCode) -> &Counter {
        &self.refusals[code as usize]
    }

    /// Sockets that the server closed with this code.
    pub fn closes(&self, code: CloseCode) -> &Counter {
        &self.closes[code as usize]
    }

    /// HTTP requests by method and class of status: indices into [`METHODS`], or its length for other methods, and into
    /// [`STATUSES`].
    pub fn requests(&self, method: usize, status: usize) -> &Counter {
        &self.requests[method][status]
    }

    /// An HTTP request was answered.
    pub(crate) fn answered(&self, method: &Method, status: StatusCode, took: Duration) {
        let method = METHODS.iter().position(|known| *known == method.as_str()).unwrap_or(METHODS.len());
        let status = usize::from(status.as_u16() / 100).clamp(1, STATUSES.len()) - 1;
        self.requests(method, status).add(1);
        self.request_times.record_time(took);
    }
}

/// What waits to be sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct UnsentFrames {
    /// Bytes in all outboxes.
    pub bytes: u64,
    /// Sockets with bytes in their outbox.
    pub sockets: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_a_counter_of_its_own() {
        let counters = Counters::default();
        for code in ErrorCode::ALL.iter().chain([&ErrorCode::Other]) {
            counters.refusals(*code).add(1);
            assert_eq!(counters.refusals(*code).get(), 1, "{code:?}");
        }
        for code in CloseCode::ALL {
            counters.closes(*code).add(1);
            assert_eq!(counters.closes(*code).get(), 1, "{code:?}");
        }
    }

    #[test]
    fn requests_are_counted_by_method_and_class() {
        let counters = Counters::default();
        let took = Duration::from_millis(2);
        counters.answered(&Method::POST, StatusCode::CREATED, took);
        counters.answered(&Method::POST, StatusCode::SERVICE_UNAVAILABLE, took);
        counters.answered(&Method::OPTIONS, StatusCode::NO_CONTENT, took);
        let counted = [(1, 1), (1, 4), (METHODS.len(), 1), (0, 1)]
            .map(|(method, status)| counters.requests(method, status).get());
        assert_eq!(counted, [1, 1, 1, 0]);
        assert_eq!(counters.request_times.read().count(), 3);
    }
}
