//! The queue of background jobs.

use operations::jobs::JobQueue;
use telemetry::metrics::Family;

pub(super) fn read(queue: &JobQueue) -> Vec<Family> {
    let attempts =
        [("succeeded".to_owned(), queue.succeeded.get()), ("failed".to_owned(), queue.failed.get())];
    vec![
        Family::gauge(
            "rookery_jobs_backlog",
            "Background jobs that are overdue or wait for another attempt",
            queue.backlog() as u64,
        ),
        Family::totals(
            "rookery_job_attempts",
            "Attempts of background jobs, by outcome",
            "outcome",
            attempts,
        ),
    ]
}
