//! The slowest deliveries in many durable rooms of two, compared with a bare loop of synced writes to the same [`disk`].

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use protocol::entry::Durability;

use super::{
    clients::{Clients, Workload},
    disk::{self, CommitLoad},
    median, print_head, range,
};
use crate::{
    print,
    server::Build,
    target::{Seating, Target},
};

/// Longest round of the bare loop, which has no phases.
const BARE_SECONDS: u32 = 15;

#[derive(Debug, Args)]
pub(crate) struct TailOptions {
    /// Rounds; disk and server alternate.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of the server's round. At the default rate, its write buffer is full after half a minute.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// Rooms, with two clients each.
    #[arg(long, default_value_t = 1_000)]
    rooms: usize,
    /// Messages a second.
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
}

#[derive(Clone, Copy)]
struct Round {
    per_second: f64,
    p50_ms: f64,
    p99_ms: f64,
}

/// Runs the measurement and prints the table.
pub(crate) async fn run(builds: &[Build], options: &TailOptions) -> Result<()> {
    let TailOptions { rounds, seconds, rooms, rate } = *options;
    let (mut servers, mut bare) = (Vec::new(), Vec::new());
    for build in builds {
        let mut target = Target::rookery(build, rooms).await?.with_rooms(Durability::Durable).await?;
        // It runs only in its own rounds, so that its background work does not slow down the bare loop.
        target.stop()?;
        servers.push((target, Vec::new()));
    }
    for _ in 0..rounds {
        let time = Duration::from_secs(seconds.min(BARE_SECONDS).into());
        let disk = disk::append(builds[0].folder.path(), CommitLoad::OpenLoop(rate.into()), time)?;
        bare.push(Round { per_second: disk.rows_per_second, p50_ms: disk.p50_ms, p99_ms: disk.p99_ms });
        for (target, results) in &mut servers {
            let clients = Clients::seated(target, Seating::Rooms { rooms, members: 2 })?;
            let round = clients.round(Workload::OpenLoop { per_second: rate.into() }, seconds).await?;
            results.push(Round {
                per_second: round.per_second() / 2.0,
                p50_ms: round.latency.p50,
                p99_ms: round.latency.p99,
            });
        }
    }
    print_head(
        &format!(
            "{rooms} × 2 members, {rate} messages/s: {rounds} alternating rounds of {seconds} s; medians (lowest to highest)"
        ),
        "| | messages/s | p50 ms | p99 ms | p99 ratio |",
    );
    print_row("synced writes alone", &bare, &bare);
    servers.iter().for_each(|(target, results)| print_row(&target.name, results, &bare));
    Ok(())
}

/// The ratio is relative to the bare loop in the same round.
fn print_row(name: &str, rounds: &[Round], bare: &[Round]) {
    let (low, high) = range(rounds, |round| round.p99_ms);
    print(&format!(
        "| {name} | {:.0} | {:.2} | {:.2} ({low:.2} to {high:.2}) | {:.1} |",
        median(rounds, |round| round.per_second),
        median(rounds, |round| round.p50_ms),
        median(rounds, |round| round.p99_ms),
        median(rounds.iter().zip(bare), |(round, bare)| round.p99_ms / bare.p99_ms),
    ));
}
