//! Connections, frames, requests and authentication.

use gateway::{
    Counters,
    counters::{METHODS, QueueCounters, STATUSES, UnsentFrames},
};
use operations::credentials::events::{AuthCounters, AuthMethod, AuthOutcome};
use protocol::{CloseCode, ErrorCode};
use telemetry::metrics::{Family, Values};

pub(super) fn read(counters: &Counters, unsent: UnsentFrames) -> Vec<Family> {
    let refusals = ErrorCode::ALL.iter().map(|code| (code.to_string(), counters.refusals(*code).get()));
    let closes = CloseCode::ALL.iter().map(|code| (code.code().to_string(), counters.closes(*code).get()));
    vec![
        Family::gauge("rookery_connections", "Open TCP connections", counters.connections.get()),
        Family::gauge("rookery_sessions", "Authenticated WebSocket connections", counters.sessions.get()),
        Family::gauge(
            "rookery_sessions_waiting",
            "Authenticated WebSockets that wait for their session to start",
            counters.session_queue.waiting.get(),
        ),
        Family::gauge("rookery_outbox_bytes", "Bytes waiting to be sent to clients", unsent.bytes),
        Family::gauge("rookery_outbox_sockets", "WebSockets with data waiting to be sent", unsent.sockets),
        Family::total("rookery_sockets", "WebSockets opened", counters.sockets.get()),
        Family::total(
            "rookery_connections_turned_away",
            "TCP connections rejected because of a limit or a missing TLS handshake",
            counters.turned_away.get(),
        ),
        Family::total(
            "rookery_upgrades_refused",
            "WebSocket upgrades rejected",
            counters.upgrades_refused.get(),
        ),
        Family::total(
            "rookery_sockets_rebalanced",
            "Clients asked to reconnect because other servers have fewer",
            counters.rebalanced.get(),
        ),
        Family::total("rookery_frames_in", "Frames received from clients", counters.frames_in.get()),
        Family::total("rookery_bytes_in", "Bytes of frames received from clients", counters.bytes_in.get()),
        Family::total("rookery_frames_out", "Frames sent to clients", counters.frames_out.get()),
        Family::total("rookery_bytes_out", "Bytes of frames sent to clients", counters.bytes_out.get()),
        Family::total("rookery_sends", "Messages received over WebSockets", counters.sends.get()),
        Family::histogram(
            "rookery_ack_seconds",
            "Time from receiving a message to acknowledging it",
            &counters.ack_times,
        ),
        Family::totals(
            "rookery_refusals",
            "Messages and requests refused on WebSockets, by error code",
            "code",
            refusals,
        ),
        Family::totals("rookery_closes", "WebSockets closed by this server, by close code", "code", closes),
        Family::total(
            "rookery_slow_drops",
            "Typing and presence frames dropped because a client was slow",
            counters.slow_drops.get(),
        ),
        Family::total(
            "rookery_catch_ups",
            "Times that a slow client was switched to reading from the log",
            counters.catch_ups.get(),
        ),
        Family::total(
            "rookery_catch_up_pages",
            "Pages read from the log for clients that catch up",
            counters.catch_up_pages.get(),
        ),
        Family::total(
            "rookery_resends",
            "Messages passed to their room again because it had not answered",
            counters.resends.get(),
        ),
        requests(counters),
        Family::histogram(
            "rookery_http_request_seconds",
            "Time from an HTTP request to the head of its response",
            &counters.request_times,
        ),
    ]
}

/// The queue of `GET` requests.
pub(super) fn read_queue(queue: &QueueCounters) -> Vec<Family> {
    vec![
        Family::gauge("rookery_reads_waiting", "GET requests that wait for their turn", queue.waiting.get()),
        Family::total(
            "rookery_reads_refused",
            "GET requests refused because too many were waiting",
            queue.refused.get(),
        ),
        Family::total(
            "rookery_reads_overdue",
            "GET requests that ran so long that they lost their slot",
            queue.overdue.get(),
        ),
    ]
}

fn requests(counters: &Counters) -> Family {
    let methods = METHODS.into_iter().chain(["other"]).enumerate();
    let values = methods.flat_map(|(method, name)| {
        STATUSES.iter().enumerate().map(move |(status, class)| {
            let labels = vec![("method", name.to_owned()), ("status", (*class).to_owned())];
            (labels, counters.requests(method, status).get().into())
        })
    });
    Family {
        name: "rookery_http_requests",
        help: "HTTP requests answered, by method and status, without WebSocket upgrades",
        values: Values::Total(values.collect()),
    }
}

/// Authentication attempts.
pub(super) fn proofs(events: &AuthCounters) -> Family {
    let values = AuthMethod::ALL.into_iter().flat_map(|proof| {
        AuthOutcome::ALL.into_iter().map(move |outcome| {
            let labels = vec![("proof", proof.word().to_owned()), ("outcome", outcome.word().to_owned())];
            (labels, events.count(proof, outcome).get().into())
        })
    });
    Family {
        name: "rookery_auth_attempts",
        help: "Authentication attempts by method and outcome",
        values: Values::Total(values.collect()),
    }
}
