//! The backups of a server with SQLite.

use std::time::Duration;

use clap::ValueEnum;
use telemetry::metrics::Family;

use crate::backups::problems::{RecoveryProblem, RecoveryProblems};

pub(super) fn read(
    age: Option<Duration>,
    interval: Option<Duration>,
    failures: u64,
    problems: &RecoveryProblems,
) -> Vec<Family> {
    let presence = |problem: &RecoveryProblem| {
        Some((problem.to_possible_value()?.get_name().to_owned(), u64::from(problems.contains(problem))))
    };
    let seconds =
        |name, help, time: Option<Duration>| time.map(|time| Family::gauge(name, help, time.as_secs()));
    [
        seconds("rookery_backup_age_seconds", "Time since the last complete backup was begun", age),
        seconds("rookery_backup_interval_seconds", "Time between two scheduled backups", interval),
        Some(Family::total(
            "rookery_backup_failures",
            "Attempts of scheduled backups that have failed",
            failures,
        )),
        Some(Family::gauges(
            "rookery_recovery_problem",
            "Whether a restore or a snapshot has left a problem that the operator has to resolve",
            "problem",
            RecoveryProblem::value_variants().iter().filter_map(presence),
        )),
    ]
    .into_iter()
    .flatten()
    .collect()
}
