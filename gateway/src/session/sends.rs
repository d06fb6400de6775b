//! A client's sends on their way to a room: the window of unanswered ones, and the retries.

use std::time::Duration;

use actors::{
    Notice,
    rooms::{NewEntry, Seen},
    session::Refusal,
};
use protocol::{ErrorCode, Millis, RoomId, WriterId, client::Send};
use store::records::request_writers::REQUEST_WRITERS;
use telemetry::{Span, TraceContext};

use super::{
    messages::{Now, refused_frame},
    session_context::SessionContext,
};
use crate::send_window::{self, EnterResult, RefusalResult, UnansweredSend};

/// When a client may retry a room that does not answer. Even a client that then repeats a whole window of small sends
/// stays within the rate of frames.
const UNRESPONSIVE_RETRY_MS: u64 = 2_000;

impl SessionContext {
    /// Passes a new send to its room. Returns the refusal if it is refused at once.
    pub(super) fn send(&self, now: Now, send: Send) -> Option<RefusedSend> {
        let (room, writer, n) = (send.room, send.writer, send.n);
        if let Err(refusal) = check_writer(writer) {
            return Some(RefusedSend { room, writer, n, refusal });
        }
        let (entry, span) = self.entry_of(send);
        let entered = self.outbox.window(|window| window.enter(room, &entry, now.uptime));
        let mut send = UnansweredSend::new(room, entry, now.uptime);
        let refusal = match entered {
            EnterResult::New => match self.allowance.take(now.uptime.as_millis() as Millis) {
                Ok(()) => {
                    if span.is_some() {
                        self.outbox.window(|window| window.keep_span(room, writer, n, span));
                    }
                    self.gateway.counters.sends.add(1);
                    return self.try_send(now, send);
                }
                Err(wait) => {
                    self.outbox.window(|window| window.take(room, writer, n));
                    too_often(wait)
                }
            },
            EnterResult::Waiting => return None,
            EnterResult::Full => send_window::full(),
            EnterResult::Unresponsive => unresponsive(),
            EnterResult::Conflict => conflict(),
        };
        send.span = span;
        Some(self.refuse(send, refusal))
    }

    /// The entry of a send, and the span that traces it.
    pub(super) fn entry_of(&self, send: Send) -> (NewEntry, Span) {
        let Send { room, writer, n, kind, target, body, traceparent, seen, .. } = send;
        let (user, trace) = (self.session.user, TraceContext::NONE);
        // A view may show only a thread of the room, and its client says what it has read.
        let is_in_view = self.view.as_ref().is_some_and(|view| view.shows(room));
        let seen =
            Seen::of(user, seen, if is_in_view { Seen::Marked } else { self.state.seen_by_default(room) });
        let mut entry = NewEntry { user, writer, n, kind, target, body, seen, trace };
        let span =
            self.gateway.send_tracer.sends(room, &mut entry, traceparent.as_deref().map(String::as_str));
        (entry, span)
    }

    /// Ends the trace of a refused send and makes the refusal for the client.
    fn refuse(&self, send: UnansweredSend, refusal: Refusal) -> RefusedSend {
        let (room, writer, n) = (send.room, send.entry.writer, send.entry.n);
        self.gateway.send_tracer.refused(send, &refusal);
        RefusedSend { room, writer, n, refusal }
    }

    /// Passes the room's unanswered sends to it again, in order. If it has not answered for too long, it gets only the
    /// first, and the client has to retry the others.
    pub(super) fn resend(&self, now: Now, room: RoomId) -> Vec<RefusedSend> {
        let before = now.uptime.checked_sub(self.gateway.settings.answer_timeout);
        let (given_up, again) = self.outbox.window(|window| {
            let given_up = before.map(|before| window.keep_probe(room, before)).unwrap_or_default();
            (given_up, window.retry(room, now.uptime))
        });
        self.gateway.counters.resends.add(again.len() as u64);
        let refused = given_up.into_iter().map(|send| self.refuse(send, unresponsive()));
        refused.chain(again.into_iter().filter_map(|send| self.try_send(now, send))).collect()
    }

    /// The same for rooms that have not answered for too long.
    pub(super) fn resend_overdue(&self, now: Now) -> Vec<RefusedSend> {
        let Some(before) = now.uptime.checked_sub(self.gateway.settings.answer_timeout) else {
            return Vec::new();
        };
        let rooms = self.outbox.window(|window| window.overdue_rooms(before));
        rooms.into_iter().flat_map(|room| self.resend(now, room)).collect()
    }

    fn try_send(&self, now: Now, send: UnansweredSend) -> Option<RefusedSend> {
        let UnansweredSend { room, entry, attempt, .. } = send;
        let (writer, n) = (entry.writer, entry.n);
        let refusal = self.gateway.rooms.send(room, entry, &self.session, attempt).err()?;
        self.refused(now, room, writer, n, attempt, refusal)
    }

    /// Handles a room's refusal. Returns what the client is told, if anything.
    pub(super) fn refused(
        &self,
        now: Now,
        room: RoomId,
        writer: WriterId,
        n: u64,
        attempt: u32,
        refusal: Refusal,
    ) -> Option<RefusedSend> {
        let (result, sent) = self.outbox.window(|window| window.refuse(room, writer, n, attempt, refusal));
        match result {
            RefusalResult::Final(refusal) => {
                let refusal = self.spread_retry(now, refusal);
                Some(match sent {
                    Some(sent) => self.refuse(sent, refusal),
                    None => RefusedSend { room, writer, n, refusal },
                })
            }
            RefusalResult::OutOfOrder => {
                // As if the room had restarted: the session then sends all of its sends again, in order.
                self.session.outbox.notify(Notice::RoomEnded { room });
                None
            }
            RefusalResult::Stale => None,
        }
    }

    /// A room may refuse a whole window with the same short wait. Half of the rate of frames is left for other frames.
    fn spread_retry(&self, now: Now, refusal: Refusal) -> Refusal {
        let Some(wait) = refusal.retry_after_ms.map(Duration::from_millis) else { return refusal };
        let interval = 2 * Duration::from_secs(1) / self.gateway.settings.frames.per_second.max(1);
        let wait = self.outbox.window(|window| window.retries.next(now.uptime, wait, interval));
        refusal.retry_after(wait.as_millis() as u64)
    }
}

pub(super) fn check_writer(writer: WriterId) -> Result<(), Refusal> {
    if REQUEST_WRITERS.contains(&writer) {
        return Err(Refusal::new(
            ErrorCode::Invalid,
            "this writer is reserved for the server: choose a random id",
        ));
    }
    Ok(())
}

/// A refusal that the client is told.
pub(super) struct RefusedSend {
    pub(super) room: RoomId,
    pub(super) writer: WriterId,
    n: u64,
    refusal: Refusal,
}

impl RefusedSend {
    pub(super) fn frame(self) -> protocol::ServerFrame {
        refused_frame(self.room, self.writer, self.n, self.refusal)
    }
}

/// Not definite: an earlier connection may have tried the same counter.
fn conflict() -> Refusal {
    let refusal =
        Refusal::new(ErrorCode::Conflict, "a send with this n and other content has not been answered yet");
    Refusal { definite: false, ..refusal }
}

/// Not definite: an earlier try may still reach the room.
fn unresponsive() -> Refusal {
    let refusal = Refusal::new(ErrorCode::Unavailable, "the room can't be reached at the moment")
        .retry_after(UNRESPONSIVE_RETRY_MS);
    Refusal { definite: false, ..refusal }
}

fn too_often(wait: u64) -> Refusal {
    let refusal = Refusal::new(ErrorCode::RateLimited, "too many sends").retry_after(wait);
    Refusal { definite: false, ..refusal }
}
