//! The scenarios as data: who is in which room, who does what and how often, and which disruption happens.

use std::time::Duration;

use clap::{Args, ValueEnum};
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::index};

use crate::engine::schedule::{ActionMix, ArrivalPattern, SEND_ONLY};

/// What the users do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Scenario {
    /// All users are connected, nobody sends.
    Idle,
    /// All users are in one room.
    Room,
    /// Many rooms, a few large and many small ones (Zipf's law); every user is in five.
    Rooms,
    /// Rooms with two members.
    Pairs,
    /// A day in a minute: many rooms, most messages in the middle; users also disconnect, join, leave and read history.
    Day,
    /// Four fifths of a room's members connect within two seconds while the others exchange messages.
    JoinStorm,
    /// All connections are cut at once; all users reconnect and resume.
    ReconnectStorm,
    /// A tenth of a busy room stops reading for ten seconds or a third of the time, then continues.
    SlowReaders,
    /// Four of five actions read a page of history, the others send a message.
    HistoryReaders,
    /// Users sign in with their passwords while others exchange messages.
    SignInStorm,
    /// `rooms` with more and more messages a second, until the latency exceeds its limit.
    Capacity,
    /// `rooms` with half as many messages as the server can take, then with `--factor` times as many, then with half again.
    /// `--rate` says what it can take.
    Overload,
    /// A published test with 425 users in ten channels: each acts every 6 s, and receives two thirds of all messages.
    Replay,
    /// `replay` with more and more users, until the latency exceeds its limit.
    Ceiling,
}

/// Values that replace the defaults of a scenario.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct PlanOptions {
    /// Users. Each needs an account, which costs the server a password hash.
    #[arg(long)]
    pub(crate) users: Option<usize>,
    /// Rooms, if the scenario does not define their number.
    #[arg(long)]
    pub(crate) rooms: Option<usize>,
    /// Actions a second of all users together: messages, in most scenarios.
    #[arg(long)]
    pub(crate) rate: Option<f64>,
    /// Seconds that are measured; in a search, for each step.
    #[arg(long)]
    pub(crate) seconds: Option<u32>,
    /// Seconds of load before the measurement.
    #[arg(long)]
    pub(crate) warm_up: Option<u32>,
    /// Characters of a message.
    #[arg(long)]
    pub(crate) chars: Option<usize>,
    /// How many times `--rate` is sent in an `overload`. Default: 2.
    #[arg(long, value_parser = overload_factor)]
    pub(crate) factor: Option<f64>,
    /// Users behave like the web client: they load its page, have one room open, and send typing and read marks.
    #[arg(long)]
    pub(crate) web_client: bool,
}

fn overload_factor(text: &str) -> Result<f64, String> {
    let factor = text.parse().ok().filter(|factor| (1.0..=1000.0).contains(factor));
    factor.ok_or_else(|| "a number from 1 to 1000 is needed".to_owned())
}

/// What happens to many users at once.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Disruption {
    /// Nothing.
    None,
    /// Only every so many users are connected at first. The others connect when the measurement begins, within this time.
    LateJoiners { before: usize, within: Duration },
    /// All connections are cut, after a third of the measurement.
    DropConnections { away: Duration },
    /// Every so many users stop reading, after a third of the measurement.
    StopReading { every: usize, time: Duration },
}

/// A scenario with all its values.
#[derive(Debug, Clone)]
pub(crate) struct Plan {
    /// Number of rooms.
    pub(crate) rooms: usize,
    /// The initial rooms of each user.
    pub(crate) memberships: Vec<Vec<usize>>,
    /// Actions a second of all users together.
    pub(crate) rate: f64,
    pub(crate) arrivals: ArrivalPattern,
    pub(crate) mix: ActionMix,
    pub(crate) disruption: Disruption,
    /// Additional sign-ins a second.
    pub(crate) sign_ins: f64,
    /// Characters of a message.
    pub(crate) chars: usize,
    pub(crate) warm_up: Duration,
    pub(crate) length: Duration,
    /// Whether users behave like the web client.
    pub(crate) web_client: bool,
}

/// Rooms of each user in `rooms` and the scenarios based on it.
const ROOMS_PER_USER: usize = 5;
/// Zipf's law: the room of rank r has 1/r of the members of the largest one.
const ZIPF_EXPONENT: f64 = 1.0;

/// The channels of the published test, and how many of them each user is in.
const CHANNELS: usize = 10;
const CHANNELS_EACH: std::ops::RangeInclusive<usize> = 3..=CHANNELS;
/// Longest time for which a slow reader stops: below the default deadlines of the server.
const STALL: Duration = Duration::from_secs(10);
/// How many times what the server can take is sent in an `overload`.
const OVERLOAD_FACTOR: f64 = 2.0;
/// The load before and after an `overload`, as a share of what the server can take.
const NORMAL_LOAD: f64 = 0.5;
/// How long `overload` lasts less than the measurement, on both sides.
const BEFORE_OVERLOAD: Duration = Duration::from_secs(10);
/// Seconds between two actions of a user in the published test.
const REPLAY_EVERY: f64 = 6.0;

impl Scenario {
    /// Its name on the command line.
    pub(crate) fn name(self) -> String {
        self.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// Its description.
    pub(crate) fn about(self) -> String {
        let help = self.to_possible_value().and_then(|value| value.get_help().map(ToString::to_string));
        help.map_or_else(String::new, |help| format!("{help}."))
    }

    /// The scenario with these options, and its defaults for the rest.
    pub(crate) fn plan(self, options: &PlanOptions, seed: u64) -> Plan {
        let defaults = ScenarioDefaults::of(self);
        let users = options.users.unwrap_or(defaults.users).max(1);
        let rooms = self.rooms(users, options.rooms.unwrap_or(defaults.rooms).max(1));
        let seconds =
            |value: Option<u32>, defaults: u32| Duration::from_secs(value.unwrap_or(defaults).into());
        let length = seconds(options.seconds, defaults.seconds).max(Duration::from_secs(1));
        let warm_up = seconds(options.warm_up, defaults.warm_up);
        let factor = options.factor.unwrap_or(OVERLOAD_FACTOR);
        let rate = match self {
            Self::Replay | Self::Ceiling => users as f64 / REPLAY_EVERY,
            Self::Overload => factor * options.rate.unwrap_or(defaults.rate),
            _ => options.rate.unwrap_or(defaults.rate),
        };
        let before = BEFORE_OVERLOAD.min(length / 4);
        let overload = warm_up + before..warm_up + length - before;
        Plan {
            rooms,
            memberships: self.memberships(users, rooms, seed),
            rate,
            arrivals: match self {
                Self::Replay | Self::Ceiling => ArrivalPattern::Regular,
                Self::Day => ArrivalPattern::Daily(warm_up + length),
                Self::Overload => ArrivalPattern::Overload {
                    from: overload.start,
                    upto: overload.end,
                    normal: NORMAL_LOAD / factor,
                },
                _ => ArrivalPattern::Poisson,
            },
            mix: self.mix(),
            disruption: self.disruption(length),
            sign_ins: if self == Self::SignInStorm { defaults.sign_ins } else { 0.0 },
            chars: options.chars.unwrap_or(defaults.chars),
            warm_up,
            length,
            web_client: options.web_client,
        }
    }

    fn rooms(self, users: usize, requested: usize) -> usize {
        match self {
            Self::Room | Self::JoinStorm | Self::SlowReaders | Self::SignInStorm => 1,
            Self::Pairs => users.div_ceil(2),
            Self::Replay | Self::Ceiling => CHANNELS,
            _ => requested,
        }
    }

    fn memberships(self, users: usize, rooms: usize, seed: u64) -> Vec<Vec<usize>> {
        let weights: Vec<f64> = (1..=rooms).map(|rank| (rank as f64).powf(-ZIPF_EXPONENT)).collect();
        let rooms_of = |user: usize| {
            // Seeded for each user, so that a larger number of users leaves the others in their rooms.
            let mut random = SmallRng::seed_from_u64(seed ^ user as u64);
            match self {
                Self::Room | Self::JoinStorm | Self::SlowReaders | Self::SignInStorm => vec![0],
                Self::Pairs => vec![user / 2],
                Self::Idle | Self::HistoryReaders => vec![user % rooms],
                Self::Replay | Self::Ceiling => {
                    let count = random.random_range(CHANNELS_EACH);
                    index::sample(&mut random, rooms, count).into_vec()
                }
                Self::Rooms | Self::Day | Self::ReconnectStorm | Self::Capacity | Self::Overload => {
                    let sample = index::sample_weighted(
                        &mut random,
                        rooms,
                        |room| weights[room],
                        ROOMS_PER_USER.min(rooms),
                    );
                    sample.expect("all weights are positive").into_vec()
                }
            }
        };
        (0..users).map(rooms_of).collect()
    }

    fn mix(self) -> ActionMix {
        match self {
            Self::Replay | Self::Ceiling => ActionMix { send: 94, join: 3, leave: 3, ..SEND_ONLY },
            Self::Day => ActionMix { send: 80, join: 2, leave: 2, read_history: 10, disconnect: 6, ping: 0 },
            Self::HistoryReaders => ActionMix { send: 2, read_history: 8, ..SEND_ONLY },
            _ => SEND_ONLY,
        }
    }

    fn disruption(self, length: Duration) -> Disruption {
        match self {
            Self::JoinStorm => Disruption::LateJoiners { before: 5, within: Duration::from_secs(2) },
            Self::ReconnectStorm => Disruption::DropConnections { away: Duration::from_secs(1) },
            Self::SlowReaders => Disruption::StopReading { every: 10, time: STALL.min(length / 3) },
            _ => Disruption::None,
        }
    }
}

/// The default values of a scenario.
struct ScenarioDefaults {
    users: usize,
    rooms: usize,
    rate: f64,
    sign_ins: f64,
    chars: usize,
    warm_up: u32,
    seconds: u32,
}

impl ScenarioDefaults {
    fn of(scenario: Scenario) -> Self {
        let defaults =
            Self { users: 500, rooms: 100, rate: 50.0, sign_ins: 10.0, chars: 120, warm_up: 3, seconds: 30 };
        match scenario {
            Scenario::Idle => Self { users: 1_000, rooms: 10, rate: 0.0, ..defaults },
            Scenario::Room => Self { rate: 20.0, ..defaults },
            Scenario::Pairs => Self { rate: 200.0, ..defaults },
            Scenario::Day => Self { seconds: 60, ..defaults },
            Scenario::JoinStorm => Self { rate: 10.0, ..defaults },
            // More than the kernel and the server buffer for a reader that has stopped.
            Scenario::SlowReaders => Self { users: 200, rate: 100.0, chars: 2_000, ..defaults },
            Scenario::HistoryReaders => Self { users: 200, rooms: 10, rate: 500.0, ..defaults },
            Scenario::SignInStorm => Self { users: 200, rate: 10.0, ..defaults },
            Scenario::Capacity => Self { seconds: 8, ..defaults },
            Scenario::Overload => Self { rate: 1_000.0, seconds: 80, ..defaults },
            // Texts of 1 to 10 random words have 30 characters on average. The warm-up covers one action of each user.
            Scenario::Replay => Self { users: 425, chars: 30, warm_up: 7, ..defaults },
            Scenario::Ceiling => Self { users: 425, chars: 30, warm_up: 7, seconds: 15, ..defaults },
            Scenario::Rooms | Scenario::ReconnectStorm => defaults,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::schedule::UserAction;

    fn plan(scenario: Scenario, options: PlanOptions) -> Plan {
        scenario.plan(&options, 1)
    }

    #[test]
    fn room_sizes_follow_zipf_s_law() {
        let plan = plan(Scenario::Rooms, PlanOptions { users: Some(20_000), ..PlanOptions::default() });
        let mut sizes = vec![0_u32; plan.rooms];
        plan.memberships.iter().flatten().for_each(|room| sizes[*room] += 1);
        // Nobody is in a room twice, so the largest ones have a little less.
        for rank in [2, 4, 8] {
            let ratio = f64::from(sizes[0]) / f64::from(sizes[rank - 1]);
            assert!((0.6..1.1).contains(&(ratio / rank as f64)), "rank {rank}: {ratio}");
        }
        assert!(sizes[9] > 4 * sizes[99], "{sizes:?}");
    }

    #[test]
    fn the_published_test_has_its_published_rates() {
        let plan = plan(Scenario::Replay, PlanOptions::default());
        assert_eq!((plan.memberships.len(), plan.rooms), (425, 10));
        // 0.157 messages a second of each user, each received by 0.64 of all.
        let sent = plan.rate * f64::from(plan.mix.send) / 100.0;
        assert!((sent / 425.0 - 0.157).abs() < 0.001, "{sent}");
        let received = plan.memberships.iter().map(Vec::len).sum::<usize>() as f64 / 10.0 / 425.0;
        assert!((0.62..0.68).contains(&received), "{received}");
    }

    #[test]
    fn an_overload_leaves_the_load_around_it_as_it_is() {
        for factor in [None, Some(8.0)] {
            let plan =
                plan(Scenario::Overload, PlanOptions { rate: Some(100.0), factor, ..PlanOptions::default() });
            let ArrivalPattern::Overload { normal, .. } = plan.arrivals else {
                panic!("{:?}", plan.arrivals)
            };
            assert_eq!((plan.rate, plan.rate * normal), (100.0 * factor.unwrap_or(2.0), 50.0));
        }
    }

    #[test]
    fn more_users_leave_the_others_in_their_rooms() {
        let few = plan(Scenario::Ceiling, PlanOptions { users: Some(50), ..PlanOptions::default() });
        let many = plan(Scenario::Ceiling, PlanOptions { users: Some(90), ..PlanOptions::default() });
        assert_eq!(few.memberships, many.memberships[..50]);
    }

    #[test]
    fn nobody_is_in_a_room_twice_or_in_one_that_is_not_there() {
        for scenario in Scenario::value_variants() {
            let plan =
                plan(*scenario, PlanOptions { users: Some(31), rooms: Some(3), ..PlanOptions::default() });
            for rooms_of in &plan.memberships {
                let mut rooms = rooms_of.clone();
                rooms.sort_unstable();
                rooms.dedup();
                assert_eq!(rooms.len(), rooms_of.len(), "{scenario:?}");
                assert!(rooms.iter().all(|room| *room < plan.rooms), "{scenario:?}: {rooms:?}");
            }
        }
    }

    #[test]
    fn actions_are_chosen_as_often_as_planned() {
        let (mix, mut random) = (Scenario::Replay.mix(), SmallRng::seed_from_u64(3));
        let sent = (0..10_000).filter(|_| mix.draw(&mut random) == UserAction::Send).count();
        assert!((9_300..9_500).contains(&sent), "{sent}");
    }
}
