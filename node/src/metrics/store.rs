//! The database.

use store::drivers::{
    metrics::{ErrorClass, StoreMetrics},
    scylla::{Risk, ScyllaStats},
    sqlite::SqliteStats,
};
use telemetry::metrics::Family;

use crate::stores::OpenStore;

pub(super) fn read(store: &OpenStore) -> Vec<Family> {
    let (meter, mut families) = match store {
        OpenStore::Sqlite(store) => (store.metrics(), sqlite(store.stats())),
        OpenStore::Scylla(store) => (store.metrics(), scylla(store.stats())),
    };
    families.extend(both(meter));
    families
}

pub(super) fn both(meter: &StoreMetrics) -> [Family; 3] {
    let errors = ErrorClass::ALL.map(|class| (class.name().to_owned(), meter.errors(class).get()));
    [
        Family::histogram(
            "rookery_store_read_seconds",
            "Time of a database read, including queueing",
            &meter.reads,
        ),
        Family::histogram(
            "rookery_store_write_seconds",
            "Time of a database write, including queueing",
            &meter.writes,
        ),
        Family::totals("rookery_store_errors", "Failed database requests, by error class", "class", errors),
    ]
}

pub(super) fn sqlite(stats: SqliteStats) -> Vec<Family> {
    vec![
        Family::total("rookery_store_commits", "SQLite transactions committed", stats.commits),
        Family::total("rookery_store_writes", "Writes in committed SQLite transactions", stats.writes),
        Family::total("rookery_store_failures", "SQLite transactions that failed as a whole", stats.failures),
        Family::gauge(
            "rookery_store_largest_group",
            "Largest number of writes in one SQLite transaction",
            stats.largest_group,
        ),
    ]
}

pub(super) fn scylla(stats: ScyllaStats) -> Vec<Family> {
    let risks = Risk::ALL.iter().zip(stats.risks);
    let risks = risks.map(|(risk, is_present)| (risk.name().to_owned(), u64::from(is_present)));
    vec![
        Family::total(
            "rookery_store_conditional_writes",
            "Conditional writes (lightweight transactions) answered by the database",
            stats.conditional,
        ),
        Family::total(
            "rookery_store_conditional_refused",
            "Conditional writes whose condition was not met",
            stats.refused,
        ),
        Family::total(
            "rookery_store_unknown_outcomes",
            "Writes with an unknown outcome, such as a timeout",
            stats.unknown,
        ),
        Family::total("rookery_store_upserts", "Unconditional writes", stats.upserts),
        Family::total("rookery_store_reads", "Reads answered by the database", stats.reads),
        Family::total("rookery_store_failures", "Requests that failed without effect", stats.failures),
        Family::gauge(
            "rookery_store_rooms_behind",
            "Rooms whose derived tables are behind their log",
            stats.rooms_behind,
        ),
        Family::gauges(
            "rookery_store_risk",
            "1 if acknowledged messages can be lost because of this property of the database",
            "property",
            risks,
        ),
    ]
}
