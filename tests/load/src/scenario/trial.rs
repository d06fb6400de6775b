//! One measurement: connects the users of a plan, lets them act, and checks what they received.

use std::{rc::Rc, time::Duration};

use anyhow::Result;
use futures_util::FutureExt;
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use tokio::{
    task::JoinSet,
    time::{Instant, MissedTickBehavior, interval, sleep},
};

use super::{
    plan::{Disruption, Plan},
    population::Population,
    report::{ResourceUsage, RoomLine, Second, Trial},
};
use crate::engine::{
    accounts::Account,
    crowd::{Crowd, Measurement},
    progress,
    resources::{CpuUsage, ResourceProbe},
    run_stats::LatencyKind,
    scan::MessageFormat,
    schedule::{ActionMix, ArrivalPattern, SEND_ONLY, Schedule},
    session::{RunRecorder, UserSession},
    virtual_user::{Pace, RunContext, UserCommand, UserPlan},
};

/// New connections a second, unless the scenario defines them.
const CONNECTS_PER_SECOND: f64 = 250.0;
/// Interval of pings.
const PINGS: Duration = Duration::from_millis(100);
/// The number of the user that measures them. It is not among the slow readers, every tenth user.
const PINGER: u32 = u32::MAX;
/// Most sign-ins at the same time. Further ones count as errors.
const SIGN_INS: usize = 1_000;
/// Rooms in the report: those with faults first, then the busiest.
const MAX_LISTED_ROOMS: usize = 20;

/// Runs one measurement.
pub(crate) async fn run(
    population: &mut Population,
    plan: &Plan,
    probe: &ResourceProbe,
    seed: u64,
) -> Result<Trial> {
    population.apply(plan).await?;
    let (epoch, members) = (population.epoch, Rc::clone(&population.members));
    let rooms = population.rooms[..plan.rooms].to_vec();
    let run = RunContext { epoch, rooms, members, ..RunContext::new(plan.rooms, population.next_message) };
    let (every, within) = match plan.disruption {
        Disruption::LateJoiners { before, within } => (before, within),
        _ => (1, Duration::ZERO),
    };
    let (early, late): (Vec<_>, Vec<_>) =
        (0..plan.memberships.len()).partition(|number| number.is_multiple_of(every));
    let user = |number| user(population, plan, seed, number);
    let early = [pinger(population)].into_iter().chain(early.into_iter().map(user)).collect();
    let mut crowd = Crowd::connect(run, early, CONNECTS_PER_SECOND).await?;
    crowd.start();
    let warming = progress::seconds(plan.warm_up);
    warming.set_message("warming up");
    sleep(plan.warm_up).await;
    drop(warming);
    for (place, number) in late.iter().enumerate() {
        crowd.add(user(*number), within.mul_f64(place as f64 / late.len() as f64));
    }
    let mut signing_in = JoinSet::new();
    signing_in.spawn_local(sign_ins(population.accounts.clone(), Rc::clone(&crowd.run), plan.sign_ins, seed));
    let seconds = measure(&crowd, plan, probe).await?;
    drop(signing_in);
    crowd.finish().await;
    let recorder = crowd.run.recorder.borrow();
    population.next_message = recorder.checker.next();
    Ok(trial(plan, &recorder, seconds))
}

/// The user that measures pings, and is in no room.
fn pinger(population: &Population) -> UserPlan {
    let schedule = Schedule::new(ArrivalPattern::Regular, PINGS, 0.5);
    let pace = Pace::OpenLoop(schedule, ActionMix { send: 0, ping: 1, ..SEND_ONLY });
    let session = UserSession::new(PINGER, MessageFormat::plain(0), &[]);
    UserPlan { account: Rc::clone(&population.owner), session, pace, seed: 0 }
}

fn user(population: &Population, plan: &Plan, seed: u64, number: usize) -> UserPlan {
    let count = plan.memberships.len() as f64;
    let pace = Pace::at_rate(plan.rate / count, plan.arrivals, number as f64 / count, plan.mix);
    let (format, rooms) = (MessageFormat::plain(plan.chars), population.rooms_of(number));
    let session = match plan.web_client {
        true => UserSession::web_client(number as u32, format, &rooms, number % rooms.len()),
        false => UserSession::new(number as u32, format, &rooms),
    };
    // A second seed, so that the actions of a user don't depend on the choice of their rooms.
    let seed = SmallRng::seed_from_u64(seed ^ number as u64).random();
    UserPlan { account: Rc::clone(&population.accounts[number]), session, pace, seed }
}

/// Measures second by second.
async fn measure(crowd: &Crowd, plan: &Plan, probe: &ResourceProbe) -> Result<Vec<Second>> {
    let bar = progress::seconds(plan.length);
    let mut ticks = interval(Duration::from_secs(1));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks.tick().await;
    let mut seconds = Vec::new();
    for at in 0..plan.length.as_secs() {
        if at == plan.length.as_secs() / 3 {
            disrupt(crowd, plan.disruption);
        }
        let Measurement { counts, cpu, .. } = crowd.measure(probe, ticks.tick().map(|_| Ok(()))).await?;
        let CpuUsage { server, own, others, .. } = cpu;
        let usage = ResourceUsage { server, server_mib: probe.resident_kib()? as f64 / 1_024.0, own, others };
        let [latency, answers] = crowd.run.recorder.borrow_mut().stats.second();
        let connected = (crowd.connected() as u64).saturating_sub(1); // without the user that measures pings
        let second = Second { at, connected, counts, latency, answers, usage };
        bar.inc(1);
        bar.set_message(second.line());
        seconds.push(second);
    }
    Ok(seconds)
}

fn disrupt(crowd: &Crowd, disruption: Disruption) {
    match disruption {
        Disruption::DropConnections { away } => crowd.command(UserCommand::Disconnect { away }),
        Disruption::StopReading { every, time } => crowd.command(UserCommand::StopReading { every, time }),
        Disruption::None | Disruption::LateJoiners { .. } => {}
    }
}

/// Signs users in at a constant rate, however slow the server is.
async fn sign_ins(accounts: Vec<Rc<Account>>, run: Rc<RunContext>, rate: f64, seed: u64) {
    let Ok(every) = Duration::try_from_secs_f64(1.0 / rate) else { return };
    let (mut random, mut under_way) = (SmallRng::seed_from_u64(seed), JoinSet::new());
    let mut schedule = Schedule::new(ArrivalPattern::Poisson, every, 0.0);
    let begun = Instant::now();
    loop {
        let due = begun + schedule.next(&mut random);
        tokio::time::sleep_until(due).await;
        while under_way.try_join_next().is_some() {}
        if under_way.len() >= SIGN_INS {
            run.error(|| format!("{SIGN_INS} sign-ins are pending already"));
            continue;
        }
        let (account, run) = (Rc::clone(&accounts[random.random_range(0..accounts.len())]), Rc::clone(&run));
        under_way.spawn_local(async move {
            let signed_in = account.try_sign_in().await;
            let stats = &mut run.recorder.borrow_mut().stats;
            match signed_in {
                Ok(()) => stats.record(LatencyKind::SignIn, due.elapsed().as_micros() as u64),
                Err(error) => stats.error(|| format!("a sign-in failed: {error:#}")),
            }
        });
    }
}

fn trial(plan: &Plan, recorder: &RunRecorder, seconds: Vec<Second>) -> Trial {
    let stats = &recorder.stats;
    let mut sizes = vec![0; plan.rooms];
    plan.memberships.iter().flatten().for_each(|room| sizes[*room] += 1);
    let rooms = stats.rooms.iter().zip(sizes).enumerate();
    let mut rooms: Vec<RoomLine> =
        rooms.map(|(room, (counts, members))| RoomLine { room, members, counts: *counts }).collect();
    rooms.sort_by_key(|line| std::cmp::Reverse((line.counts.is_broken(), line.counts.delivered)));
    rooms.truncate(MAX_LISTED_ROOMS);
    Trial {
        people: plan.memberships.len(),
        rooms: plan.rooms,
        rate: plan.rate,
        passed: !stats.counts.is_broken(),
        counts: stats.counts,
        latencies: stats.latencies().collect(),
        seconds,
        busiest: rooms,
        told: stats.error_texts.clone(),
    }
}
