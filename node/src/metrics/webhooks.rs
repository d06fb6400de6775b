//! Incoming and outgoing webhooks.

use integrations::HookCounters;
use telemetry::metrics::{Counter, Family};

pub(super) fn read(counters: &HookCounters) -> Vec<Family> {
    let HookCounters { accepted, postponed, refused, delivered, failed } = counters;
    let count = |(outcome, counter): (&str, &Counter)| (outcome.to_owned(), counter.get());
    let incoming = [("accepted", accepted), ("postponed", postponed), ("refused", refused)].map(count);
    let outgoing = [("delivered", delivered), ("failed", failed)].map(count);
    vec![
        Family::totals(
            "rookery_webhook_requests",
            "Requests to incoming webhooks, by outcome",
            "outcome",
            incoming,
        ),
        Family::totals(
            "rookery_webhook_deliveries",
            "Attempts of outgoing webhooks, by outcome",
            "outcome",
            outgoing,
        ),
    ]
}
