//! What a user does, and when. The times are decided beforehand and don't wait for answers, so a slow server does not get less load.

use std::{f64::consts::PI, time::Duration};

use rand::{RngExt, rngs::SmallRng};

/// The lowest load of a day, as a share of the highest.
const LOWEST_LOAD: f64 = 0.2;

/// The actions of a user who only sends.
pub(crate) const SEND_ONLY: ActionMix =
    ActionMix { send: 1, join: 0, leave: 0, read_history: 0, disconnect: 0, ping: 0 };

/// How often users do what, as parts of the sum.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ActionMix {
    pub(crate) send: u32,
    pub(crate) join: u32,
    pub(crate) leave: u32,
    pub(crate) read_history: u32,
    /// Disconnects for a moment.
    pub(crate) disconnect: u32,
    pub(crate) ping: u32,
}

/// An action of a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum UserAction {
    Send,
    Join,
    Leave,
    ReadHistory,
    Disconnect,
    Ping,
}

impl ActionMix {
    /// Chooses a random action.
    pub(crate) fn draw(&self, random: &mut SmallRng) -> UserAction {
        let parts = [
            (UserAction::Send, self.send),
            (UserAction::Join, self.join),
            (UserAction::Leave, self.leave),
            (UserAction::ReadHistory, self.read_history),
            (UserAction::Disconnect, self.disconnect),
            (UserAction::Ping, self.ping),
        ];
        let mut drawn = random.random_range(0..parts.iter().map(|(_, part)| part).sum());
        for (action, part) in parts {
            if drawn < part {
                return action;
            }
            drawn -= part;
        }
        UserAction::Send
    }
}

/// The distribution of a user's actions over time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum ArrivalPattern {
    /// At regular intervals.
    Regular,
    /// At random, as independent users act: the intervals are exponentially distributed.
    Poisson,
    /// At random, with few actions at both ends of this time and most in the middle.
    Daily(Duration),
    /// At random, with the full load between these times, and this share of it before and after.
    Overload { from: Duration, upto: Duration, normal: f64 },
}

/// The times of one user's actions, since the start of the run.
#[derive(Debug)]
pub(crate) struct Schedule {
    pattern: ArrivalPattern,
    planned_every: Duration,
    phase: f64,
    every: Duration,
    at: Duration,
}

impl Schedule {
    /// One action for each `every` on average. `phase`, from 0 to 1, spreads the first actions of all users.
    pub(crate) fn new(pattern: ArrivalPattern, every: Duration, phase: f64) -> Self {
        // The first call of `next` returns this time itself.
        let at = if pattern == ArrivalPattern::Regular { every.mul_f64(phase) } else { Duration::ZERO };
        Self { pattern, planned_every: every, phase, every, at }
    }

    /// Begins again, at this multiple of the planned rate.
    pub(crate) fn restart(&mut self, speed: f64) {
        let Self { pattern, planned_every, phase, .. } = *self;
        *self = Self { planned_every, ..Self::new(pattern, planned_every.div_f64(speed), phase) };
    }

    pub(crate) fn is_overload(&self) -> bool {
        matches!(self.pattern, ArrivalPattern::Overload { .. })
    }

    /// The next time.
    pub(crate) fn next(&mut self, random: &mut SmallRng) -> Duration {
        if self.pattern == ArrivalPattern::Regular {
            let at = self.at;
            self.at += self.every;
            return at;
        }
        loop {
            self.at += self.every.mul_f64(-(1.0 - random.random::<f64>()).ln());
            if random.random::<f64>() < self.part_of_peak() {
                return self.at;
            }
        }
    }

    /// The load at this time, as a share of the highest.
    fn part_of_peak(&self) -> f64 {
        match self.pattern {
            ArrivalPattern::Regular | ArrivalPattern::Poisson => 1.0,
            ArrivalPattern::Daily(day) => {
                let midday = (PI * self.at.as_secs_f64() / day.as_secs_f64()).sin();
                LOWEST_LOAD + (1.0 - LOWEST_LOAD) * midday * midday
            }
            ArrivalPattern::Overload { from, upto, .. } if (from..upto).contains(&self.at) => 1.0,
            ArrivalPattern::Overload { normal, .. } => normal,
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn times(pattern: ArrivalPattern, phase: f64, until: Duration) -> Vec<Duration> {
        let mut random = SmallRng::seed_from_u64(7);
        let mut schedule = Schedule::new(pattern, SECOND, phase);
        std::iter::repeat_with(|| schedule.next(&mut random)).take_while(|at| *at < until).collect()
    }

    #[test]
    fn regular_times_have_equal_intervals_and_begin_within_the_first_one() {
        let times = times(ArrivalPattern::Regular, 0.25, 4 * SECOND);
        assert_eq!(times, [250, 1_250, 2_250, 3_250].map(Duration::from_millis));
    }

    #[test]
    fn each_restart_is_relative_to_the_planned_rate() {
        let mut random = SmallRng::seed_from_u64(7);
        let mut schedule = Schedule::new(ArrivalPattern::Regular, SECOND, 0.5);
        for (speed, times) in [(2.0, [250, 750]), (0.5, [1_000, 3_000])] {
            schedule.restart(speed);
            assert_eq!([(); 2].map(|()| schedule.next(&mut random).as_millis()), times);
        }
    }

    #[test]
    fn random_times_keep_the_rate_with_exponential_intervals() {
        let times = times(ArrivalPattern::Poisson, 0.0, 10_000 * SECOND);
        assert!((9_700..10_300).contains(&times.len()), "{}", times.len());
        let long = times.windows(2).filter(|pair| pair[1] - pair[0] > SECOND).count();
        // An exponentially distributed interval is longer than the mean with a probability of 1/e.
        assert!((0.34..0.40).contains(&(long as f64 / times.len() as f64)), "{long}");
    }

    #[test]
    fn an_overload_has_more_actions_than_the_time_around_it() {
        let (from, upto) = (3_000 * SECOND, 6_000 * SECOND);
        let times = times(ArrivalPattern::Overload { from, upto, normal: 0.25 }, 0.0, 9_000 * SECOND);
        let within = times.iter().filter(|at| (from..upto).contains(*at)).count();
        assert!((2_800..3_200).contains(&within), "{within}");
        assert!((1_350..1_650).contains(&(times.len() - within)), "{}", times.len());
    }

    #[test]
    fn a_day_has_its_peak_in_the_middle() {
        let times = times(ArrivalPattern::Daily(9_000 * SECOND), 0.0, 9_000 * SECOND);
        let thirds = [0, 1, 2].map(|third| {
            times.iter().filter(|at| (third * 3_000..(third + 1) * 3_000).contains(&at.as_secs())).count()
        });
        assert!(thirds[1] > 2 * thirds[0] && thirds[1] > 2 * thirds[2], "{thirds:?}");
    }
}
