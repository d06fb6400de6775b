//! What servers use during a soak test, and whether that still grows at its end.

use std::{array, fmt, time::Duration};

use anyhow::{Context, Result};

/// Periods of a run. Each is a row of its table.
pub(super) const PERIODS: u32 = 24;
/// The factor by which a level may exceed that of the run's second quarter in its last quarter.
const TOLERANCE: f64 = 1.1;

struct Resource {
    name: &'static str,
    /// Their values are added, with all labels.
    metrics: &'static [&'static str],
    /// The unit in that of the metrics.
    unit: f64,
    /// Tolerated besides [`TOLERANCE`], because small values vary by chance.
    noise: f64,
}

const RESOURCES: [Resource; 7] = [
    Resource {
        name: "memory, MiB",
        metrics: &["process_resident_memory_bytes"],
        unit: 1_048_576.0,
        noise: 0.0,
    },
    Resource { name: "file descriptors", metrics: &["process_open_fds"], unit: 1.0, noise: 10.0 },
    Resource { name: "tasks", metrics: &["rookery_runtime_tasks"], unit: 1.0, noise: 10.0 },
    Resource { name: "active rooms", metrics: &["rookery_rooms_active"], unit: 1.0, noise: 5.0 },
    Resource { name: "active users", metrics: &["rookery_users_homed"], unit: 1.0, noise: 5.0 },
    Resource {
        name: "queued items",
        metrics: &[
            "rookery_room_waiting",
            "rookery_sessions_waiting",
            "rookery_reads_waiting",
            "rookery_notifications_waiting",
            "rookery_jobs_backlog",
            "rookery_store_rooms_behind",
        ],
        unit: 1.0,
        noise: 5.0,
    },
    Resource {
        name: "queued KiB",
        metrics: &["rookery_outbox_bytes", "rookery_audience_waiting_bytes", "rookery_link_queued_bytes"],
        unit: 1024.0,
        noise: 16.0,
    },
];

/// A value for each of the [`RESOURCES`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Sample([f64; RESOURCES.len()]);

impl Sample {
    /// Reads Prometheus's text format. A missing metric is an error, because it would look like a level of 0.
    pub(super) fn parse(metrics: &str) -> Result<Self> {
        let mut values = [0.0; RESOURCES.len()];
        for (resource, value) in RESOURCES.iter().zip(&mut values) {
            for name in resource.metrics {
                let lines = metrics.lines().filter(|line| line.split([' ', '{']).next() == Some(name));
                let numbers = lines.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok());
                let sum = numbers.reduce(|sum, number| sum + number);
                *value += sum.with_context(|| format!("a server has no metric {name}"))? / resource.unit;
            }
        }
        Ok(Self(values))
    }

    fn median(samples: &[Self]) -> Self {
        Self(array::from_fn(|index| {
            let mut values = Vec::from_iter(samples.iter().map(|sample| sample.0[index]));
            values.sort_by(f64::total_cmp);
            values[values.len() / 2]
        }))
    }

    fn max(self, other: Self) -> Self {
        Self(array::from_fn(|index| self.0[index].max(other.0[index])))
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.map(|value| format!("{value:.0}")).join(" | "))
    }
}

/// For each period, the median of each resource on the server that uses most of it. It is displayed as a Markdown table.
#[derive(Debug)]
pub struct Levels {
    period: Duration,
    periods: Vec<Sample>,
}

impl Levels {
    pub(super) const fn new(period: Duration) -> Self {
        Self { period, periods: Vec::new() }
    }

    /// Adds a period with the samples of each server, and returns its levels.
    pub(super) fn add(&mut self, servers: &[Vec<Sample>]) -> Sample {
        let medians = servers.iter().map(|samples| Sample::median(samples));
        let level = medians.fold(Sample([0.0; RESOURCES.len()]), Sample::max);
        self.periods.push(level);
        level
    }

    /// A sentence for each resource that has not levelled off. Caches may fill during the first quarter.
    pub fn still_growing(&self) -> Vec<String> {
        let quarter = self.periods.len() / 4;
        let [early, late] = [1, 3].map(|index| Sample::median(&self.periods[index * quarter..][..quarter]));
        let compared = RESOURCES.iter().zip(early.0).zip(late.0);
        compared
            .filter(|((resource, early), late)| *late > early * TOLERANCE + resource.noise)
            .map(|((resource, early), late)| format!("{}: grew from {early:.0} to {late:.0}", resource.name))
            .collect()
    }
}

impl fmt::Display for Levels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "| minute | {} |", RESOURCES.map(|resource| resource.name).join(" | "))?;
        writeln!(f, "|---|{}", "---|".repeat(RESOURCES.len()))?;
        for (number, level) in (1..).zip(&self.periods) {
            writeln!(f, "| {} | {level} |", (self.period * number).as_secs() / 60)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn metrics(descriptors: u32) -> String {
        let names = RESOURCES.iter().flat_map(|resource| resource.metrics);
        let idle = String::from_iter(names.map(|name| format!("# TYPE {name} gauge\n{name} 0\n")));
        format!("{idle}process_open_fds{{a=\"b c\"}} {descriptors}\nprocess_open_fds_total 9999\n")
    }

    fn still_growing(descriptors: impl Fn(u32) -> u32) -> Vec<String> {
        let mut levels = Levels::new(Duration::from_mins(5));
        for period in 0..PERIODS {
            levels
                .add(&[100, descriptors(period)].map(|count| vec![Sample::parse(&metrics(count)).unwrap()]));
        }
        levels.still_growing()
    }

    #[test]
    fn a_leak_on_one_server_is_found_but_neither_a_warm_up_nor_a_spike() {
        assert_eq!(still_growing(|period| 100 + 3 * period), ["file descriptors: grew from 127 to 163"]);
        assert_eq!(still_growing(|period| 100 * period.min(5)), [""; 0]);
        assert_eq!(still_growing(|period| if period == 22 { 900 } else { 100 }), [""; 0]);
    }

    #[test]
    fn a_missing_metric_is_an_error() {
        let error = Sample::parse(&metrics(1).replace("rookery_runtime_tasks", "renamed")).unwrap_err();
        assert_eq!(error.to_string(), "a server has no metric rookery_runtime_tasks");
    }
}
