//! Rooms, appends and deliveries.

use actors::counters::{AppendOutcome, MailboxDepth, RoomCounters};
use telemetry::metrics::Family;

pub(super) fn read(counts: &RoomCounters, waiting: MailboxDepth, unfinished: usize) -> Vec<Family> {
    let appends =
        AppendOutcome::ALL.map(|outcome| (outcome.word().to_owned(), counts.appends(outcome).get()));
    vec![
        Family::gauge("rookery_room_waiting", "Messages queued for rooms", waiting.messages),
        Family::gauge(
            "rookery_room_waiting_longest",
            "Messages queued for the busiest room",
            waiting.longest,
        ),
        Family::gauge(
            "rookery_audience_waiting_bytes",
            "Bytes of entries queued for delivery to subscribers",
            waiting.audience_bytes,
        ),
        Family::total("rookery_entries", "Entries ordered by rooms on this server", counts.entries.get()),
        Family::total(
            "rookery_deliveries",
            "Entries delivered live, counted once for each receiving session",
            counts.deliveries.get(),
        ),
        Family::histogram(
            "rookery_fan_out_seconds",
            "Time to deliver a batch to all sessions of a room on this server",
            &counts.fan_out_times,
        ),
        Family::histogram(
            "rookery_propagation_seconds",
            "Time from a commit until the last server with subscribers has confirmed the entries, for a sample",
            &counts.propagation_times,
        ),
        Family::gauge(
            "rookery_streamed_unfinished",
            "Streamed messages that are being written",
            unfinished as u64,
        ),
        Family::total(
            "rookery_streamed_checkpoint_bytes",
            "Bytes stored for unfinished messages",
            counts.checkpoint_bytes.get(),
        ),
        Family::totals("rookery_appends", "Appends to room logs, by outcome", "outcome", appends),
        Family::histogram(
            "rookery_append_seconds",
            "Time until the outcome of an append is known",
            &counts.append_times,
        ),
        Family::histogram("rookery_append_entries", "Entries in each append", &counts.append_sizes),
    ]
}
