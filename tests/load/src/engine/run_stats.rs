//! Statistics of a run: event counts and latencies, for the whole run, for each second and for each room.

use std::ops::Sub;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use super::order_checker::OrderFault;

/// Longest latency that is recorded exactly, in microseconds: ten minutes.
const LONGEST: u64 = 600_000_000;
/// Significant digits of a latency: the error is below a thousandth.
const DIGITS: u8 = 3;
/// Errors that are kept as text.
const MAX_ERRORS: usize = 20;

/// The measured latencies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LatencyKind {
    /// From the time when a message was due until a user receives it.
    Delivery,
    /// From the same time until the `ack`.
    Answer,
    /// From connecting until all rooms of a user are open.
    Entry,
    /// A ping to the server and back.
    Ping,
    /// A page of history.
    Page,
    /// A sign-in with a password.
    SignIn,
}

impl LatencyKind {
    const ALL: [(Self, &str); 6] = [
        (Self::Delivery, "delivery"),
        (Self::Answer, "answer"),
        (Self::Entry, "entry"),
        (Self::Ping, "ping"),
        (Self::Page, "page"),
        (Self::SignIn, "sign-in"),
    ];
}

/// Quantiles of a latency in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Latency {
    pub(crate) count: u64,
    pub(crate) p50: f64,
    pub(crate) p90: f64,
    pub(crate) p95: f64,
    pub(crate) p99: f64,
    pub(crate) p999: f64,
    pub(crate) max: f64,
}

/// The counted events.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct EventCounts {
    /// Sent messages.
    pub(crate) sent: u64,
    /// Acknowledged messages.
    pub(crate) answered: u64,
    /// Refused messages.
    pub(crate) refused: u64,
    /// Messages that users gave up, because others waited for an answer already.
    pub(crate) given_up: u64,
    /// Entries that were received live.
    pub(crate) delivered: u64,
    /// Entries that were received later: they existed before the user connected, or filled a gap.
    pub(crate) caught_up: u64,
    /// Entries that a user never received.
    pub(crate) missing: u64,
    /// Entries that were received twice, and messages that are in a room twice.
    pub(crate) doubled: u64,
    /// Messages that are in front of an earlier one of the same user, and entries that differ between users.
    pub(crate) misordered: u64,
    /// Connections that ended unexpectedly.
    pub(crate) lost_connections: u64,
    /// Errors from the server, and unexpected answers.
    pub(crate) errors: u64,
}

impl Sub for EventCounts {
    type Output = Self;

    fn sub(self, before: Self) -> Self {
        Self {
            sent: self.sent - before.sent,
            answered: self.answered - before.answered,
            refused: self.refused - before.refused,
            given_up: self.given_up - before.given_up,
            delivered: self.delivered - before.delivered,
            caught_up: self.caught_up - before.caught_up,
            missing: self.missing - before.missing,
            doubled: self.doubled - before.doubled,
            misordered: self.misordered - before.misordered,
            lost_connections: self.lost_connections - before.lost_connections,
            errors: self.errors - before.errors,
        }
    }
}

impl EventCounts {
    /// Whether the server has lost, duplicated or reordered anything.
    pub(crate) fn is_broken(&self) -> bool {
        self.missing + self.doubled + self.misordered > 0
    }
}

/// The statistics of all users, which run on one thread.
#[derive(Debug)]
pub(crate) struct RunStats {
    /// Of the whole run.
    pub(crate) counts: EventCounts,
    /// Of each room.
    pub(crate) rooms: Vec<EventCounts>,
    /// The first errors, as text.
    pub(crate) error_texts: Vec<String>,
    /// Whether latencies are recorded for the whole run. Those of the current second always are.
    pub(crate) is_measuring: bool,
    latencies: [Histogram<u32>; LatencyKind::ALL.len()],
    /// Deliveries and answers of the current second.
    current_second: [Histogram<u32>; 2],
}

impl RunStats {
    pub(crate) fn new(rooms: usize) -> Self {
        let histogram = || Histogram::new_with_max(LONGEST, DIGITS).expect("the bounds are sound");
        Self {
            counts: EventCounts::default(),
            rooms: vec![EventCounts::default(); rooms],
            error_texts: Vec::new(),
            is_measuring: false,
            latencies: std::array::from_fn(|_| histogram()),
            current_second: std::array::from_fn(|_| histogram()),
        }
    }

    /// Records a latency in microseconds.
    pub(crate) fn record(&mut self, span: LatencyKind, micros: u64) {
        if self.is_measuring {
            self.latencies[span as usize].saturating_record(micros);
        }
        let [deliveries, answers] = &mut self.current_second;
        match span {
            LatencyKind::Delivery => deliveries.saturating_record(micros),
            LatencyKind::Answer => answers.saturating_record(micros),
            _ => {}
        }
    }

    /// Changes the counts of a room and of the whole run.
    pub(crate) fn count(&mut self, room: usize, change: impl Fn(&mut EventCounts)) {
        change(&mut self.counts);
        change(&mut self.rooms[room]);
    }

    /// Counts missing entries.
    pub(crate) fn missing(&mut self, room: usize, missing: u64, whose: &str) {
        if missing > 0 {
            self.count(room, |counts| counts.missing += missing);
            self.add_error(|| format!("room {room}: {missing} entries are missing {whose}"));
        }
    }

    /// Counts acknowledged messages that nobody has received.
    pub(crate) fn unreceived(&mut self, unreceived: u64) {
        if unreceived > 0 {
            self.counts.missing += unreceived;
            self.add_error(|| {
                format!("{unreceived} messages were acknowledged, but nobody received them at that position")
            });
        }
    }

    /// Counts an entry that was received twice.
    pub(crate) fn duplicate(&mut self, room: usize, seq: u64) {
        self.count(room, |counts| counts.doubled += 1);
        self.add_error(|| format!("room {room}: entry {seq} was received twice"));
    }

    /// Counts a fault in the order of a room.
    pub(crate) fn fault(&mut self, room: usize, seq: u64, fault: OrderFault) {
        self.count(room, |counts| match fault {
            OrderFault::Duplicate => counts.doubled += 1,
            OrderFault::OutOfOrder | OrderFault::Mismatch => counts.misordered += 1,
        });
        let what = match fault {
            OrderFault::Duplicate => "is a message that was stored before",
            OrderFault::OutOfOrder => "is out of order: its sender sent it at another time",
            OrderFault::Mismatch => "differs from what others received",
        };
        self.add_error(|| format!("room {room}: entry {seq} {what}"));
    }

    /// Counts an error.
    pub(crate) fn error(&mut self, what: impl FnOnce() -> String) {
        self.counts.errors += 1;
        self.add_error(what);
    }

    fn add_error(&mut self, what: impl FnOnce() -> String) {
        if self.error_texts.len() < MAX_ERRORS {
            let what = what();
            if !self.error_texts.contains(&what) {
                self.error_texts.push(what);
            }
        }
    }

    /// The latencies of deliveries and of answers since the last call.
    pub(crate) fn second(&mut self) -> [Latency; 2] {
        let latencies = self.current_second.each_ref().map(latency);
        self.current_second.iter_mut().for_each(Histogram::reset);
        latencies
    }

    /// Forgets the latencies that were measured so far.
    pub(crate) fn reset_latencies(&mut self) {
        self.latencies.iter_mut().for_each(Histogram::reset);
    }

    /// A latency of all measured time.
    pub(crate) fn latency(&self, span: LatencyKind) -> Latency {
        latency(&self.latencies[span as usize])
    }

    /// All latencies with at least one value, by name.
    pub(crate) fn latencies(&self) -> impl Iterator<Item = (String, Latency)> {
        let all = LatencyKind::ALL.iter().map(|(span, name)| ((*name).to_owned(), self.latency(*span)));
        all.filter(|(_, latency)| latency.count > 0)
    }
}

fn latency(histogram: &Histogram<u32>) -> Latency {
    let at = |share| histogram.value_at_quantile(share) as f64 / 1_000.0;
    Latency {
        count: histogram.len(),
        p50: at(0.5),
        p90: at(0.9),
        p95: at(0.95),
        p99: at(0.99),
        p999: at(0.999),
        max: histogram.max() as f64 / 1_000.0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_in_milliseconds_and_within_a_thousandth() {
        let mut stats = RunStats::new(1);
        stats.is_measuring = true;
        (1..=1_000).for_each(|millis| stats.record(LatencyKind::Delivery, millis * 1_000));
        let (name, latency) = stats.latencies().next().unwrap();
        assert_eq!((name.as_str(), latency.count), ("delivery", 1_000));
        for (error_texts, truth) in [(latency.p50, 500.0), (latency.p99, 990.0), (latency.max, 1_000.0)] {
            assert!((error_texts / truth - 1.0_f64).abs() < 0.001, "{error_texts} for {truth}");
        }
    }

    #[test]
    fn only_the_measurement_counts_for_the_whole_run() {
        let mut stats = RunStats::new(1);
        stats.record(LatencyKind::Delivery, 5);
        let seconds = [stats.second(), stats.second()].map(|[deliveries, _]| deliveries.count);
        assert_eq!(seconds, [1, 0]);
        assert_eq!(stats.latencies().count(), 0);
    }

    #[test]
    fn only_the_first_errors_are_kept_as_text() {
        let mut stats = RunStats::new(2);
        (0..100).for_each(|seq| stats.duplicate(1, seq));
        assert!(stats.counts.is_broken());
        assert_eq!((stats.rooms[1].doubled, stats.error_texts.len()), (100, MAX_ERRORS));
    }
}
