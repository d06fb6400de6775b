//! Files that users upload and open.

use operations::file_service::FileCounters;
use telemetry::metrics::Family;

pub(super) fn read(counters: &FileCounters) -> Vec<Family> {
    let outcomes =
        [("accepted", &counters.accepted), ("refused", &counters.refused), ("failed", &counters.failures)];
    vec![
        Family::totals(
            "rookery_files_processed",
            "Complete uploads, by outcome. Failed ones are processed again",
            "outcome",
            outcomes.into_iter().map(|(outcome, count)| (outcome.to_owned(), count.get())),
        ),
        Family::gauge(
            "rookery_files_processing",
            "Uploads that are being processed",
            counters.processing.get(),
        ),
        Family::histogram(
            "rookery_file_processing_seconds",
            "Time from the last byte of an upload until its file could be used",
            &counters.processing_times,
        ),
        Family::total(
            "rookery_files_removed",
            "Files removed because nothing showed them any more",
            counters.removed.get(),
        ),
        Family::total(
            "rookery_file_bytes_in",
            "Bytes of files received from clients",
            counters.bytes_in.get(),
        ),
        Family::total("rookery_file_bytes_out", "Bytes of files sent to clients", counters.bytes_out.get()),
    ]
}
