//! The cost of deliveries, at low load and at saturation. Servers take alternating rounds, so that other load on the machine affects all
//! alike.

use std::time::Duration;

use anyhow::Result;
use clap::{Args, ValueEnum};
use tokio::time::sleep;

use super::{
    baseline_and,
    clients::{Clients, Workload},
    median, print_head, range,
};
use crate::{engine::crowd::Measurement, print, server::Build, target::Seating};

/// Deliveries a second at low load, where the system call for each write dominates.
const DELIVERIES: f64 = 4_000.0;
/// Messages a second in [`RoomShape::TenHundred`]: ten times as many deliveries.
pub(super) const BUSY_RATE: u32 = 400;
/// Time after a round for the server to notice the closed connections.
const PAUSE_BETWEEN_ROUNDS: Duration = Duration::from_millis(1_500);

#[derive(Debug, Args)]
pub(crate) struct FanoutOptions {
    /// Rounds of each server.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of a round.
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// Users, and rooms with two members.
    #[arg(long, default_value_t = 1_000)]
    people: usize,
    /// Messages a second in ten rooms of 100.
    #[arg(long, default_value_t = BUSY_RATE)]
    rate: u32,
    /// Measures only rooms of this size.
    #[arg(long)]
    only: Option<RoomShape>,
    /// Also measures each build with its own TLS listener and a self-signed certificate.
    #[arg(long)]
    tls: bool,
}

#[derive(Debug, Args)]
pub(crate) struct SaturateOptions {
    /// Rounds of each server.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of a round.
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// Rooms.
    #[arg(long, default_value_t = 10)]
    rooms: usize,
    /// Members of each room.
    #[arg(long, default_value_t = 100)]
    members: usize,
    /// Members of each room that send.
    #[arg(long, default_value_t = 4)]
    senders: usize,
    /// Unanswered messages of each sender, at most 32. It sends the next one when it receives its own.
    #[arg(long, default_value_t = 8)]
    window: usize,
}

/// Sizes of rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum RoomShape {
    /// One room with 100 members.
    Hundred,
    /// One room with 1,000 members.
    Thousand,
    /// Many rooms with two members.
    Pairs,
    /// Ten rooms with 100 members each, at a rate that keeps a small server busy.
    TenHundred,
}

impl RoomShape {
    /// The rooms and their members as text, the same as a value, and the messages a second.
    pub(super) fn plan(self, people: usize, busy_rate: u32) -> (String, Seating, f64) {
        let (rooms, members) = match self {
            Self::Hundred => (1, 100),
            Self::Thousand => (1, 1_000),
            Self::Pairs => (people, 2),
            Self::TenHundred => (10, 100),
        };
        let seating = if rooms == 1 { Seating::OneRoom(members) } else { Seating::Rooms { rooms, members } };
        let per_second =
            if self == Self::TenHundred { busy_rate.into() } else { DELIVERIES / members as f64 };
        (format!("{rooms} × {members}"), seating, per_second)
    }
}

/// CPU and latency of a delivery in rooms of several sizes. A single durable room is also measured with a mention in each message.
pub(crate) async fn fanout(builds: &[Build], options: &FanoutOptions) -> Result<()> {
    let FanoutOptions { rounds, seconds, people, rate, only, tls } = *options;
    let mut variants = builds.to_vec();
    if tls {
        variants.extend(builds.iter().map(Build::with_tls).collect::<Result<Vec<_>>>()?);
    }
    let targets = baseline_and(&variants, people.max(10)).await?;
    for shape in RoomShape::value_variants().iter().filter(|shape| only.is_none_or(|only| only == **shape)) {
        let (rooms, seating, per_second) = shape.plan(people, rate);
        let mut all: Vec<_> =
            targets.iter().map(|target| Clients::seated(target, seating)).collect::<Result<_>>()?;
        let has_mentions = matches!(seating, Seating::OneRoom(_));
        for target in targets.iter().filter(|target| has_mentions && target.stored.is_some()) {
            let mut clients = Clients::seated(target, seating)?;
            clients.name += ", each message mentions somebody";
            clients.format.mention = Some(target.people[1].rest.session().user.id);
            all.push(clients);
        }
        let title = format!("{rooms} members, {per_second} messages/s");
        compare(&title, &all, Workload::OpenLoop { per_second }, rounds, seconds).await?;
    }
    Ok(())
}

/// Saturation throughput: every sender sends its next message when the last one arrives, so the server can combine many writes. It is
/// measured with coalesced writes, the default, and without.
pub(crate) async fn saturate(builds: &[Build], options: &SaturateOptions) -> Result<()> {
    let SaturateOptions { rounds, seconds, rooms, members, senders, window } = *options;
    let mut variants = Vec::new();
    for build in builds {
        let name = format!("{} without pacing", build.name);
        variants.extend([build.clone(), Build { name, ..build.with(&["rooms.pacing=0"]).apart()? }]);
    }
    let targets = baseline_and(&variants, rooms).await?;
    let all = targets.iter().map(|target| Clients::seated(target, Seating::Rooms { rooms, members }));
    let all: Vec<_> = all.collect::<Result<_>>()?;
    let title =
        format!("{rooms} × {members} members, {senders} × {window} unacknowledged messages in each room");
    compare(&title, &all, Workload::ClosedLoop { senders, window }, rounds, seconds).await
}

/// Runs alternating rounds and prints the table. Ratios are relative to the first server.
async fn compare(
    title: &str,
    all: &[Clients],
    workload: Workload,
    rounds: usize,
    seconds: u32,
) -> Result<()> {
    let mut results = vec![Vec::new(); all.len()];
    for _ in 0..rounds {
        for (clients, rounds) in all.iter().zip(&mut results) {
            rounds.push(clients.round(workload, seconds).await?);
            sleep(PAUSE_BETWEEN_ROUNDS).await;
        }
    }
    print_head(
        &format!("{title}: {rounds} alternating rounds of {seconds} s; medians (lowest to highest)"),
        "| server | µs CPU per delivery | ratio | deliveries/s | p50 ms | p95 ms | p99 ms | cores: server, clients, others |",
    );
    for (clients, rounds) in all.iter().zip(&results) {
        let (low, high) = range(rounds, Measurement::cpu_us);
        print(&format!(
            "| {} | {:.2} ({low:.2} to {high:.2}) | {:.2} | {:.0} | {:.2} | {:.2} | {:.2} | {:.2}, {:.2}, {:.2} |",
            clients.name,
            median(rounds, Measurement::cpu_us),
            median(rounds.iter().zip(&results[0]), |(round, first)| round.cpu_us() / first.cpu_us()),
            median(rounds, Measurement::per_second),
            median(rounds, |round| round.latency.p50),
            median(rounds, |round| round.latency.p95),
            median(rounds, |round| round.latency.p99),
            median(rounds, |round| round.cpu.server),
            median(rounds, |round| round.cpu.own),
            median(rounds, |round| round.cpu.others),
        ));
    }
    Ok(())
}
