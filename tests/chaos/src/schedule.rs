//! Which faults happen when: drawn from the seed, and printed before the run.

use std::{fmt, time::Duration};

use rookery_test_support::Random;

use crate::faults::{Fault, JOIN_FAULTS, Planned};

/// Time without faults between two steps, in milliseconds: enough for everything to go on.
const QUIET_MS: (u64, u64) = (2_000, 5_000);
/// Duration of faults that others should notice, in milliseconds: a silent server is replaced after 3.5 s.
const LONG_MS: (u64, u64) = (5_000, 9_000);
/// The same for faults with a deadline by which rooms have to move: well beyond that.
const FAILOVER_MS: (u64, u64) = (10_000, 12_000);
/// Duration of those that should pass unnoticed.
const SHORT_MS: (u64, u64) = (100, 2_500);

/// Faults that happen at the same time, and the time before them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// Time without faults.
    pub quiet: Duration,
    /// On different servers.
    pub faults: Vec<Planned>,
}

/// What a schedule may look like.
#[derive(Debug, Clone, Copy)]
pub struct ScheduleOptions {
    /// How long faults happen.
    pub time: Duration,
    /// Whether two may happen at the same time.
    pub may_combine: bool,
    /// How long each lasts, if that is not drawn.
    pub fault_time: Option<Duration>,
}

/// The steps of a run, in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schedule(pub Vec<Step>);

impl Schedule {
    /// Draws a schedule in which every kind happens once in each round, until the time is filled; at least one round. Later
    /// rounds combine faults if they may.
    pub fn draw(kinds: &[Fault], servers: usize, options: ScheduleOptions, random: &mut Random) -> Self {
        let ScheduleOptions { time, may_combine, fault_time } = options;
        let plan = |fault, round, random: &mut Random| {
            let planned = plan(fault, round, servers, random);
            Planned { duration: fault_time.unwrap_or(planned.duration), ..planned }
        };
        let mut steps = Vec::new();
        let mut planned = Duration::ZERO;
        let mut round = 0;
        let mut kinds = kinds.to_vec();
        while !kinds.is_empty() && (round == 0 || planned < time) {
            let mut order = kinds.clone();
            random.shuffle(&mut order);
            for fault in order {
                if round > 0 && planned >= time {
                    break;
                }
                let quiet = Duration::from_millis(random.between(QUIET_MS.0, QUIET_MS.1));
                let mut faults = vec![plan(fault, round, random)];
                let second = *random.pick(&[Fault::Kill, Fault::Pause]);
                if may_combine && round > 0 && servers > 2 && !fault.is_global() && random.once_in(3) {
                    let other = plan(second, round, random);
                    faults.push(Planned { victim: (faults[0].victim + 1) % servers, ..other });
                }
                let longest = faults.iter().map(|planned| planned.duration).max();
                planned += quiet + longest.unwrap_or_default() + cost(fault);
                let backoff = steps.last().map_or(Duration::ZERO, |previous| tcp_backoff(previous, fault));
                steps.push(Step { quiet: quiet + backoff, faults });
            }
            // There is one spare database node.
            kinds.retain(|fault| *fault != Fault::DatabaseJoin);
            round += 1;
        }
        Self(steps)
    }

    /// Moves the steps with this fault to the beginning, and returns their number.
    pub(crate) fn begin_with(&mut self, fault: Fault) -> usize {
        let has_fault = |step: &Step| step.faults.iter().any(|planned| planned.fault == fault);
        self.0.sort_by_key(|step| !has_fault(step));
        self.0.partition_point(has_fault)
    }

    /// The faults, without their order.
    pub fn faults(&self) -> impl Iterator<Item = Planned> {
        self.0.iter().flat_map(|step| step.faults.iter().copied())
    }
}

fn plan(fault: Fault, round: usize, servers: usize, random: &mut Random) -> Planned {
    // The first time, everybody should notice.
    let is_long = round == 0 || random.once_in(2);
    let (low, high) = match fault {
        Fault::Kill => SHORT_MS,
        // A server reads the changed time once a second, and a free number for a file may turn up at first.
        Fault::Clock | Fault::Descriptors => (2_500, LONG_MS.1),
        // The reads that follow a change of placement need time to show.
        Fault::CrowdRestart => LONG_MS,
        Fault::Deaf | Fault::DatabaseCut if is_long => FAILOVER_MS,
        _ if is_long => LONG_MS,
        _ => SHORT_MS,
    };
    let duration = Duration::from_millis(random.between(low, high));
    Planned { fault, victim: random.below(servers as u64) as usize, duration }
}

/// The additional wait before a fault with a deadline for deliveries. TCP doubles the time between retransmissions, so the clients
/// of a server that was unplugged may receive nothing for as long again.
fn tcp_backoff(previous: &Step, next: Fault) -> Duration {
    let has_deadline = JOIN_FAULTS.contains(&next.name().as_str());
    let unplugged = previous.faults.iter().find(|planned| planned.fault == Fault::Unplug);
    unplugged.filter(|_| has_deadline).map_or(Duration::ZERO, |planned| planned.duration)
}

/// About how long a fault takes besides its duration, because processes have to start.
fn cost(fault: Fault) -> Duration {
    Duration::from_secs(match fault {
        Fault::CrowdRestart => 25,
        Fault::Restart | Fault::Joins | Fault::ClockAhead | Fault::DatabaseJoin => 20,
        Fault::Versions | Fault::Join | Fault::DatabaseKill | Fault::DatabasePower => 12,
        Fault::Kill => 3,
        _ => 0,
    })
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, Step { quiet, faults }) in self.0.iter().enumerate() {
            let faults: Vec<String> = faults
                .iter()
                .map(|Planned { fault, victim, duration }| match fault.is_global() {
                    true => format!("{} for {duration:?}", fault.name()),
                    false => format!("{} on node-{} for {duration:?}", fault.name(), victim + 1),
                })
                .collect();
            writeln!(f, "{:>3}. after {quiet:?}: {}", number + 1, faults.join(" and "))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use clap::ValueEnum;

    use super::*;

    #[test]
    fn only_a_join_waits_for_the_retransmissions_after_an_unplug() {
        let minute = Duration::from_secs(60);
        let options = ScheduleOptions { time: 60 * minute, may_combine: false, fault_time: Some(minute) };
        let Schedule(steps) =
            Schedule::draw(&[Fault::Unplug, Fault::Joins, Fault::Kill], 3, options, &mut Random(7));
        assert!(steps.iter().any(|step| step.quiet > minute));
        for pair in steps.windows(2) {
            let faults = (pair[0].faults[0].fault, pair[1].faults[0].fault);
            assert_eq!(pair[1].quiet > minute, faults == (Fault::Unplug, Fault::Joins));
        }
    }

    #[test]
    fn a_seed_repeats_its_schedule_and_every_fault_is_in_it() {
        let all = Fault::value_variants();
        let options = ScheduleOptions { time: Duration::from_secs(600), may_combine: true, fault_time: None };
        let draw = |seed| Schedule::draw(all, 3, options, &mut Random(seed));
        let schedule = draw(7);
        assert_eq!(schedule, draw(7));
        assert_ne!(schedule, draw(8));
        for fault in Fault::value_variants() {
            assert!(schedule.faults().any(|planned| planned.fault == *fault), "{fault:?}");
        }
        assert_eq!(schedule.faults().filter(|planned| planned.fault == Fault::DatabaseJoin).count(), 1);
        assert!(schedule.0.iter().any(|step| step.faults.len() > 1));
        for step in schedule.0.iter().filter(|step| step.faults.len() > 1) {
            assert_ne!(step.faults[0].victim, step.faults[1].victim);
        }
        let minute = Duration::from_secs(60);
        let options = ScheduleOptions { may_combine: false, fault_time: Some(minute), ..options };
        let single = Schedule::draw(all, 3, options, &mut Random(7));
        assert!(single.0.iter().all(|step| step.faults.len() == 1));
        assert!(single.faults().all(|planned| planned.duration == minute));
    }
}
