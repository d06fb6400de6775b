//! What a session remembers for its [`SocketReport`](super::reports::SocketReport): errors and pings. Nothing is allocated before the
//! first error or report.

use std::time::Duration;

use protocol::{Millis, ServerFrame};

use super::reports::SocketError;

/// Errors that a session remembers. One more replaces the oldest.
const LAST_ERRORS: usize = 4;

/// A ping without an answer is repeated after this time, because a client may answer only the latest of several.
const PING_AGAIN: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Diagnostics(Option<Box<Details>>);

#[derive(Debug, Default)]
struct Details {
    /// Oldest first.
    errors: Vec<SocketError>,
    /// When the unanswered ping was sent, by the gateway's uptime.
    pinged_at: Option<Duration>,
    round_trip: Option<Duration>,
}

impl Diagnostics {
    /// Remembers a frame for the client if it is an error. Repeats are counted.
    pub(super) fn sent(&mut self, at: Millis, frame: &ServerFrame) {
        let (code, room) = match frame {
            ServerFrame::Error(error) => (error.code, error.room),
            ServerFrame::Refused(refused) => (refused.code, Some(refused.room)),
            ServerFrame::Closed(closed) => match closed.code {
                Some(code) => (code, Some(closed.room)),
                None => return,
            },
            _ => return,
        };
        let errors = &mut self.0.get_or_insert_default().errors;
        let same = errors.iter().position(|error| (error.code, error.room) == (code, room));
        let times = same.map_or(0, |place| errors.remove(place).times).saturating_add(1);
        if errors.len() == LAST_ERRORS {
            errors.remove(0);
        }
        errors.push(SocketError { at, code, room, times });
    }

    /// The payload of a ping to send now, unless one is under way.
    pub(super) fn ping(&mut self, now: Duration) -> Option<[u8; 8]> {
        let details = self.0.get_or_insert_default();
        if details.pinged_at.is_some_and(|at| now < at + PING_AGAIN) {
            return None;
        }
        details.pinged_at = Some(now);
        Some(payload(now))
    }

    /// Takes a pong. Returns whether it answers the ping that is under way.
    pub(super) fn pong(&mut self, now: Duration, answer: &[u8]) -> bool {
        let Some(details) = &mut self.0 else { return false };
        let Some(sent_at) = details.pinged_at.take_if(|at| answer == payload(*at)) else { return false };
        details.round_trip = Some(now.saturating_sub(sent_at));
        true
    }

    pub(super) fn errors(&self) -> Vec<SocketError> {
        self.0.as_ref().map(|details| details.errors.clone()).unwrap_or_default()
    }

    pub(super) fn pinged_at(&self) -> Option<Duration> {
        self.0.as_ref()?.pinged_at
    }

    /// That of the last answered ping.
    pub(super) fn round_trip(&self) -> Option<Duration> {
        self.0.as_ref()?.round_trip
    }
}

fn payload(sent_at: Duration) -> [u8; 8] {
    (sent_at.as_micros() as u64).to_be_bytes()
}

#[cfg(test)]
mod tests {
    use actors::session::Refusal;
    use protocol::{ErrorCode, RoomId, server::Pong};

    use super::*;
    use crate::session::messages::error_frame;

    #[test]
    fn the_last_errors_are_kept_and_repeats_are_counted() {
        let mut diagnostics = Diagnostics::default();
        diagnostics.sent(1, &ServerFrame::Pong(Pong { id: None, server_time: 1 }));
        assert!(diagnostics.0.is_none(), "a session without errors allocates nothing");
        for (at, room) in (1..).zip([1, 2, 3, 4, 2, 5]) {
            let refusal = Refusal::new(ErrorCode::Forbidden, "no");
            diagnostics.sent(at, &error_frame(None, Some(RoomId::from_u128(room)), refusal));
        }
        let errors = diagnostics.errors();
        let kept = errors.iter().map(|error| (error.room.unwrap().as_u128(), error.at, error.times));
        assert_eq!(kept.collect::<Vec<_>>(), [(3, 3, 1), (4, 4, 1), (2, 5, 2), (5, 6, 1)]);
    }

    #[test]
    fn one_ping_is_under_way_and_only_its_own_pong_counts() {
        let (mut diagnostics, second) = (Diagnostics::default(), Duration::from_secs(1));
        let first = diagnostics.ping(second).unwrap();
        assert_eq!(diagnostics.ping(2 * second), None);
        let again = diagnostics.ping(second + PING_AGAIN).unwrap();
        let now = 3 * second + PING_AGAIN;
        assert!(!diagnostics.pong(now, &first) && !diagnostics.pong(now, b""));
        assert!(diagnostics.pong(now, &again) && !diagnostics.pong(now, &again));
        assert_eq!((diagnostics.round_trip(), diagnostics.pinged_at()), (Some(2 * second), None));
    }
}
