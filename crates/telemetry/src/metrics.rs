//! Counters, gauges and histograms, and how they are read and exported.
//!
//! Each part of the program owns its [`Counter`]s, [`Gauge`]s and [`Histogram`]s as plain fields. Recording is one or
//! two atomic additions, without names, locks or allocations. The exporters read them on demand as [`Family`] values,
//! which add the names. An [`Exporter`] sends them to an OpenTelemetry collector.

mod export;
mod family;

pub use export::{ExportError, Exporter, Period};
pub use family::{Family, Labels, Number, Values};

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

/// Upper bounds of the buckets for durations, in microseconds: 100 µs to 10 s.
///
/// All durations use the same buckets, so that a part can be compared with the whole. With three buckets per decade, a
/// quantile is accurate within a factor of 2.5, which is enough to tell a slow disk from a busy one. SQLite's commits
/// and Cassandra's conditional writes take between 100 µs and 100 ms, and after 10 s every request has timed out.
pub const TIMES_US: &[u64] = &[
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 5_000_000, 10_000_000,
];

/// Upper bounds of the buckets for sizes of groups. They double up to 256, the largest group that a room appends.
pub const SIZES: &[u64] = &[1, 2, 4, 8, 16, 32, 64, 128, 256];

/// When a rare event has last happened.
#[derive(Debug, Default)]
pub struct LastEvent(Mutex<Option<Instant>>);

impl LastEvent {
    /// It happens now.
    pub fn note(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    /// Whether it has happened within this time.
    pub fn is_within(&self, time: Duration) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < time)
    }
}

/// A number that only increases.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Increases it.
    pub fn add(&self, amount: u64) {
        self.0.fetch_add(amount, Relaxed);
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }
}

/// A number that increases and decreases.
#[derive(Debug, Default)]
pub struct Gauge(AtomicU64);

impl Gauge {
    /// Increases it by one.
    pub fn enter(&self) {
        self.0.fetch_add(1, Relaxed);
    }

    /// Decreases it by one.
    pub fn leave(&self) {
        self.0.fetch_sub(1, Relaxed);
    }

    /// The current value.
    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }
}

/// Counts values by size.
#[derive(Debug)]
pub struct Histogram {
    bounds: &'static [u64],
    /// How many recorded values make one of the exported unit. Dividing by it gives 0.1, where a factor gives 0.09999999999999999.
    per_unit: f64,
    /// One count per bound, and one for larger values.
    counts: Box<[AtomicU64]>,
    sum: AtomicU64,
}

/// A histogram of times, which most are.
impl Default for Histogram {
    fn default() -> Self {
        Self::of_times()
    }
}

impl Histogram {
    /// For durations, exported in seconds; see [`TIMES_US`].
    pub fn of_times() -> Self {
        Self::new(TIMES_US, 1e6)
    }

    /// For sizes of groups; see [`SIZES`].
    pub fn of_sizes() -> Self {
        Self::new(SIZES, 1.0)
    }

    fn new(bounds: &'static [u64], per_unit: f64) -> Self {
        let counts = std::iter::repeat_with(AtomicU64::default).take(bounds.len() + 1).collect();
        Self { bounds, per_unit, counts, sum: AtomicU64::default() }
    }

    /// Adds a value.
    pub fn record(&self, size: u64) {
        let place = self.bounds.partition_point(|bound| *bound < size);
        self.counts[place].fetch_add(1, Relaxed);
        self.sum.fetch_add(size, Relaxed);
    }

    /// Adds a duration.
    pub fn record_time(&self, took: Duration) {
        self.record(u64::try_from(took.as_micros()).unwrap_or(u64::MAX));
    }

    /// The current counts. Values recorded at the same time may be missing from either the counts or the sum.
    pub fn read(&self) -> Distribution {
        let bounds = self.bounds.iter().map(|bound| *bound as f64 / self.per_unit).chain([f64::INFINITY]);
        let counts = self.counts.iter().map(|count| count.load(Relaxed));
        Distribution {
            buckets: bounds.zip(counts).collect(),
            sum: self.sum.load(Relaxed) as f64 / self.per_unit,
        }
    }
}

/// The counts of a histogram, in the exported unit.
#[derive(Debug, Clone, PartialEq)]
pub struct Distribution {
    /// Upper bounds in rising order, the last one infinite, each with the number of values since the bound before.
    pub buckets: Vec<(f64, u64)>,
    /// The sum of all values.
    pub sum: f64,
}

impl Distribution {
    /// The number of values.
    pub fn count(&self) -> u64 {
        self.buckets.iter().map(|(_, count)| count).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_on_a_bound_counts_below_it() {
        let sizes = Histogram::of_sizes();
        [0, 1, 2, 3, 256, 257].into_iter().for_each(|size| sizes.record(size));
        let read = sizes.read();
        let counts: Vec<u64> = read.buckets.iter().map(|(_, count)| *count).collect();
        assert_eq!(counts, [2, 1, 1, 0, 0, 0, 0, 0, 1, 1]);
        assert_eq!((read.count(), read.sum), (6, 519.0));
    }

    #[test]
    fn times_are_shown_in_seconds() {
        let times = Histogram::of_times();
        times.record_time(Duration::from_millis(3));
        times.record_time(Duration::from_secs(3_600));
        let read = times.read();
        assert!((read.sum - 3_600.003).abs() < 1e-9);
        let hit: Vec<f64> =
            read.buckets.iter().filter(|(_, count)| *count > 0).map(|(bound, _)| *bound).collect();
        assert_eq!(hit, [0.005, f64::INFINITY]);
    }

    #[test]
    fn bounds_are_round_numbers() {
        let read = Histogram::of_times().read();
        let bounds: Vec<String> = read.buckets.iter().map(|(bound, _)| bound.to_string()).collect();
        assert_eq!(
            bounds.join(" "),
            "0.0001 0.00025 0.0005 0.001 0.0025 0.005 0.01 0.025 0.05 0.1 0.25 0.5 1 2.5 5 10 inf"
        );
    }

    #[test]
    fn bounds_rise() {
        for bounds in [TIMES_US, SIZES] {
            assert!(bounds.is_sorted_by(|one, next| one < next));
        }
    }
}
