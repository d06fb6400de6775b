//! The queue of background jobs.

use telemetry::metrics::Family;

pub(super) fn read(backlog: usize, succeeded: u64, failed: u64) -> Vec<Family> {
    let attempts = [("succeeded".to_owned(), succeeded), ("failed".to_owned(), failed)];
    vec![
        Family::gauge(
            "rookery_jobs_backlog",
            "Background jobs that are overdue or wait for another attempt",
            backlog as u64,
        ),
        Family::totals(
            "rookery_job_attempts",
            "Attempts of background jobs, by outcome",
            "outcome",
            attempts,
        ),
    ]
}
