//! Version and resource use of the process, with the metric names that Prometheus client libraries use.

use procfs::{
    ProcResult,
    process::{LimitValue, Process},
};
use telemetry::{
    ProblemCounter, SpanExportCounts,
    metrics::{Family, Labels, Number, Values},
};
use tokio::runtime::RuntimeMetrics;

pub(super) fn build() -> Family {
    let labels: Labels = vec![("version", env!("CARGO_PKG_VERSION").to_owned())];
    Family {
        name: "rookery_build_info",
        help: "Version of this server",
        values: Values::Gauge(vec![(labels, Number::Whole(1))]),
    }
}

/// Empty where `/proc` is not available.
pub(super) fn read() -> Vec<Family> {
    usage().unwrap_or_default()
}

fn usage() -> ProcResult<Vec<Family>> {
    let process = Process::myself()?;
    let stat = process.stat()?;
    let ticks = procfs::ticks_per_second() as f64;
    let started = procfs::boot_time_secs()? as f64 + stat.starttime as f64 / ticks;
    let mut families = vec![
        Family::total(
            "process_cpu_seconds",
            "User and system CPU time",
            (stat.utime + stat.stime) as f64 / ticks,
        ),
        Family::gauge("process_resident_memory_bytes", "Resident memory", stat.rss * procfs::page_size()),
        Family::gauge("process_virtual_memory_bytes", "Virtual memory", stat.vsize),
        Family::gauge("process_start_time_seconds", "Start time as a Unix timestamp", started),
        Family::gauge("process_open_fds", "Open file descriptors", process.fd_count()? as u64),
    ];
    if let LimitValue::Value(most) = process.limits()?.max_open_files.soft_limit {
        families.push(Family::gauge("process_max_fds", "Limit of open file descriptors", most));
    }
    Ok(families)
}

pub(super) fn dropped_lines() -> Family {
    let help =
        "Lines that were dropped because standard output or standard error was too slow, closed or full";
    Family::total("rookery_log_lines_dropped", help, telemetry::output::dropped_lines())
}

/// Warnings and errors by the module that logs them.
pub(super) fn problems(counts: Vec<ProblemCounter>) -> Family {
    let value = |ProblemCounter { target, is_error, count }| {
        let level = if is_error { "error" } else { "warn" };
        (vec![("level", level.to_owned()), ("target", target.to_owned())], count.into())
    };
    Family {
        name: "rookery_problems",
        help: "Warnings and errors by module, including repeated ones that were not logged",
        values: Values::Total(counts.into_iter().map(value).collect()),
    }
}

/// Errors of all modules. Unlike [`problems`], it is there before the first one, so that an alert sees that one, too.
pub(super) fn errors(counts: &[ProblemCounter]) -> Family {
    let errors = counts.iter().filter(|counter| counter.is_error).map(|counter| counter.count);
    Family::total(
        "rookery_errors",
        "Errors, including repeated ones that were not logged",
        errors.sum::<u64>(),
    )
}

pub(super) fn clock(is_trusted: bool) -> Family {
    let help = "1 if the clock is trusted, 0 while deletions for age wait";
    Family::gauge("rookery_clock_trusted", help, u64::from(is_trusted))
}

/// Exported and dropped spans.
pub(super) fn spans(SpanExportCounts { sent, dropped }: SpanExportCounts) -> Family {
    let values = [("sent", sent), ("dropped", dropped)].map(|(outcome, count)| (outcome.to_owned(), count));
    Family::totals("rookery_spans", "Trace spans for the collector, by outcome", "outcome", values)
}

/// The worker threads. SQLite and password hashing have threads of their own.
pub(super) fn runtime(runtime: &RuntimeMetrics) -> Vec<Family> {
    let busy = (0..runtime.num_workers()).map(|worker| runtime.worker_total_busy_duration(worker));
    vec![
        Family::gauge("rookery_runtime_threads", "Worker threads", runtime.num_workers() as u64),
        Family::total(
            "rookery_runtime_busy_seconds",
            "Time that worker threads were busy, summed over all of them",
            busy.sum::<std::time::Duration>().as_secs_f64(),
        ),
        Family::gauge("rookery_runtime_tasks", "Running tasks", runtime.num_alive_tasks() as u64),
        Family::gauge(
            "rookery_runtime_queued_tasks",
            "Tasks in the queue that all worker threads share",
            runtime.global_queue_depth() as u64,
        ),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_knows_what_it_takes() {
        let families = read();
        let gauge = |name: &str| {
            let found = families.iter().find(|family| family.name == name).unwrap();
            match &found.values {
                Values::Gauge(values) => values[0].1,
                other => panic!("{other:?}"),
            }
        };
        let Number::Whole(resident) = gauge("process_resident_memory_bytes") else { panic!() };
        assert!((1 << 20..1 << 40).contains(&resident), "{resident}");
        let (Number::Whole(open), Number::Whole(most)) =
            (gauge("process_open_fds"), gauge("process_max_fds"))
        else {
            panic!()
        };
        assert!(0 < open && open <= most, "{open} of {most}");
    }
}
