//! A whole cluster in one thread: the real clients, sessions, actors, placement and presence, on a network, a database and a clock
//! that are simulated. What happens is drawn from a seed. In the end the promises of docs/internals/reliability.md are checked, with the same
//! checks as for real servers.
//!
//! In reading order:
//!
//! * [`run`]: repeats a run exactly;
//! * [`event`]: what can happen, and [`world`]: makes it happen, and checks the promises;
//! * [`person`]: a user's client, and [`watcher`]: one that opens no room; [`connection`]: their way to a server;
//! * [`servers`]: the machines, and [`server`]: what runs on them; [`process`]: whether it does;
//! * [`network`]: between servers, and [`peer`]: what each knows of the others;
//! * [`database`]: loses, delays and repeats writes and answers.
//!
//! Variables choose what runs:
//!
//! | variable | meaning | default |
//! |---|---|---|
//! | `ROOKERY_SEED` | the first seed | 0 |
//! | `ROOKERY_SEEDS` | how many seeds | 24; 1 if the first is given |
//! | `ROOKERY_STEPS` | steps of each run | 500 |

mod connection;
mod database;
mod event;
mod network;
mod peer;
mod person;
mod process;
mod random;
mod run;
mod server;
mod servers;
mod watcher;
mod world;

use std::{
    collections::BTreeMap,
    str::FromStr,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use protocol::Kind;
use rookery_test_support::Random;

use self::{
    event::{Event, Extra, Step},
    run::{Outcome, run},
    servers::PLACES,
};

/// How long a failing run is made shorter.
const SHORTENING: Duration = Duration::from_secs(60);
/// Most steps of it that are listed.
const LISTED: usize = 100;

fn steps(seed: u64, count: usize) -> Vec<Step> {
    Step::draw(&mut Random(seed ^ 0x5eed), count)
}

/// What is wrong, without the names and numbers in it.
fn kind(wrong: &str) -> Vec<&str> {
    wrong.split_whitespace().filter(|word| !word.contains(|c: char| c.is_ascii_digit())).take(5).collect()
}

/// Leaves out as many steps as possible of a run that fails, so that it still does, in the same way.
fn shorten(seed: u64, mut steps: Vec<Step>, wrong: &str, bug: Option<&str>) -> Vec<Step> {
    let deadline = Instant::now() + SHORTENING;
    let mut size = steps.len().div_ceil(2);
    loop {
        let mut from = 0;
        while from < steps.len() && Instant::now() < deadline {
            let upto = steps.len().min(from + size);
            let rest = [&steps[..from], &steps[upto..]].concat();
            if run(seed, &rest, bug).wrong.iter().any(|found| kind(found) == kind(wrong)) {
                steps = rest;
            } else {
                from = upto;
            }
        }
        if size == 1 || Instant::now() >= deadline {
            return steps;
        }
        size = size.div_ceil(2);
    }
}

/// Describes a failure with the fewest steps that lead to it.
fn describe(seed: u64, count: usize, wrong: &[String]) -> String {
    let short = shorten(seed, steps(seed, count), &wrong[0], None);
    let last = run(seed, &short, None).wrong;
    let list = |lines: &[String]| lines.iter().take(8).map(|line| format!("\n  {line}")).collect::<String>();
    let mut shown: Vec<String> = short.iter().take(LISTED).map(|step| format!("{step:?}")).collect();
    if short.len() > LISTED {
        shown.push(format!("and {} more", short.len() - LISTED));
    }
    format!(
        "seed {seed} with {count} steps breaks promises:{}\n{} steps are enough for:{}\nThese are:\n  {}\n\
         Run it again with ROOKERY_SEED={seed} ROOKERY_STEPS={count}",
        list(wrong),
        short.len(),
        list(&last),
        shown.join("\n  ")
    )
}

#[expect(clippy::disallowed_methods, reason = "an option of a test")]
fn option<T: FromStr>(name: &str) -> Option<T> {
    std::env::var(name).ok()?.parse().ok()
}

#[test]
fn a_seed_always_gives_the_same_run() {
    let steps = steps(1, 1_000);
    assert_eq!(run(1, &steps, None), run(1, &steps, None));
}

#[test]
fn somebody_who_leaves_while_their_server_is_cut_off_goes_offline() {
    let pause = Event::Pause { place: 0, time: Duration::from_millis(4_087) };
    let outcome = run(13, &[Step { after: Duration::from_millis(6), event: pause }], None);
    assert_eq!(outcome.wrong, Vec::<String>::new());
}

#[test]
fn a_client_whose_messages_nobody_takes_notices_that_its_connection_is_closed() {
    let ms = Duration::from_millis;
    let steps = [
        (18, Event::NoDatabase { time: ms(3_612) }),
        (4, Event::CutClient { who: 2, tells_server: true }),
        (16, Event::Say { who: 1, room: 1, kind: Kind::Message, which: 0, bytes: 0, extra: Extra::None }),
        (4, Event::StallClient { who: 2, time: ms(7_204) }),
        (16, Event::Flood { who: 2, room: 1 }),
    ];
    let outcome = run(1, &steps.map(|(after, event)| Step { after: ms(after), event }), None);
    assert_eq!(outcome.wrong, Vec::<String>::new());
}

#[test]
fn promises_hold_while_clients_servers_network_and_database_fail() {
    let first: Option<u64> = option("ROOKERY_SEED");
    let count = option("ROOKERY_SEEDS").unwrap_or(if first.is_some() { 1 } else { 24 });
    let length = option("ROOKERY_STEPS").unwrap_or(500);
    let seeds = first.unwrap_or(0)..first.unwrap_or(0) + count;
    let (next, total) =
        (AtomicU64::new(seeds.start), Mutex::new((BTreeMap::<String, usize>::new(), Vec::new())));
    let work = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= seeds.end {
                return;
            }
            let Outcome { wrong, happened } = run(seed, &steps(seed, length), None);
            let mut total = total.lock().unwrap();
            happened.into_iter().for_each(|(what, count)| *total.0.entry(what).or_default() += count);
            if !wrong.is_empty() {
                total.1.push((seed, wrong));
            }
        }
    };
    std::thread::scope(|scope| (0..2).for_each(|_| _ = scope.spawn(work)));
    let (mut happened, failed) = total.into_inner().unwrap();
    println!("{happened:?}");
    if let Some((seed, wrong)) = failed.first() {
        let seeds: Vec<u64> = failed.iter().map(|(seed, _)| *seed).collect();
        panic!("seeds {seeds:?} fail. {}", describe(*seed, length, wrong));
    }
    if first.is_none() || count > 1 {
        happened.remove("false alarms"); // the next test causes them
        assert!(happened.values().all(|count| *count > 0), "something never happens: {happened:?}");
    }
}

/// The faults of ordinary runs overlap so much that the other servers seldom agree on a silent one.
#[test]
fn promises_hold_while_a_silent_server_returns() {
    let (first, mut false_alarms) = (option("ROOKERY_SEED").unwrap_or(0), 0);
    for seed in first..first + option("ROOKERY_SEEDS").unwrap_or(6) {
        let (mut random, mut steps) = (Random(seed), steps(seed, 200));
        steps.retain(|step| !step.event.affects_servers());
        let (place, time) = (random.index(PLACES), Duration::from_millis(1_200 + random.below(1_200)));
        steps[20].event =
            if seed % 2 == 0 { Event::Pause { place, time } } else { Event::Isolate { place, time } };
        if seed % 3 == 2 {
            let event =
                Event::Kill { place: (place + 1) % PLACES, with_machine: random.percent(50), away: time };
            steps.push(Step { after: Duration::ZERO, event });
        }
        let Outcome { wrong, happened } = run(seed, &steps, None);
        assert!(wrong.is_empty(), "seed {seed}: {wrong:?}");
        false_alarms += happened["false alarms"];
    }
    assert!(false_alarms > 0);
}

/// Those that are missing here are found by `make chaos-bugs`.
#[test]
#[ignore = "needs a build with the deliberate bugs: make simulation-bugs"]
fn deliberate_bugs_are_found() {
    const SEEDS: u64 = 8;
    const STEPS: usize = 300;
    for (bug, promise) in [
        "early-ack",
        "early-delivery",
        "forgotten-repeats",
        "any-order",
        "stored-refusal",
        "skipped-entry",
        "silent-overflow",
        "same-epoch",
        "short-page",
        "kept-member",
    ]
    .map(|bug| (bug, ""))
    .into_iter()
    .chain([
        ("counted-deletion", "Counts"),
        ("dropped-mention", "StaysNew"),
        ("late-counts", "FirstCounts"),
        ("untold-mark", "MarksAnnounced"),
        ("unseen-read", "ReadsOnlyShown"),
        ("revived-tick", "TicksFinal"),
        ("untold-change", "ChangesAnnounced"),
    ]) {
        let breaks =
            |seed| run(seed, &steps(seed, STEPS), Some(bug)).wrong.iter().any(|it| it.starts_with(promise));
        let found = (0..SEEDS).any(breaks);
        assert!(found, "nobody notices {bug}");
    }
}

#[test]
#[ignore = "needs a build with the deliberate bugs: make simulation-bugs"]
fn a_failing_run_is_shortened() {
    let (long, bug) = (steps(1, 300), Some("skipped-entry"));
    let wrong = run(1, &long, bug).wrong;
    let short = shorten(1, long.clone(), &wrong[0], bug);
    let still_fails = !run(1, &short, bug).wrong.is_empty();
    assert!(still_fails && short.len() < long.len() / 4, "{} steps are left", short.len());
}
