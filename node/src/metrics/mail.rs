//! Mails to users.

use operations::mail::MailCounters;
use telemetry::metrics::Family;

pub(super) fn read(counters: &MailCounters) -> Vec<Family> {
    let outcomes = [("sent", &counters.sent), ("failed", &counters.failed), ("dropped", &counters.dropped)];
    vec![
        Family::totals(
            "rookery_mails",
            "Mails to users, by outcome",
            "outcome",
            outcomes.into_iter().map(|(outcome, count)| (outcome.to_owned(), count.get())),
        ),
        Family::gauge("rookery_mails_waiting", "Mails that wait to be sent", counters.waiting.get()),
    ]
}
