//! The cost of durable messages, compared with a program that only commits to the [`disk`]: how many a second are acknowledged, and the latency
//! at half of that rate and at a fixed one.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;
use client::{Rest, net::Server, rest::HttpMethod};
use protocol::entry::Durability;
use tokio::time::sleep;

use super::{
    clients::{Clients, Workload, round_seconds},
    disk::{self, CommitLoad, CommitStats},
    median, print_head,
};
use crate::{
    print,
    server::{Build, free_address},
    target::{Seating, Target},
};

/// Wait between two measurements, for the disk to become idle.
const REST: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct SendsOptions {
    /// Rounds; server and disk alternate.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of each measurement. A round has six.
    #[arg(long, default_value_t = 8)]
    seconds: u32,
    /// Rooms, with one sender each.
    #[arg(long, default_value_t = 400)]
    rooms: usize,
    /// Unanswered messages of each sender, at most 32. Many rooms with a small window don't reach that limit at half of the rate, even
    /// when the disk stalls.
    #[arg(long, default_value_t = 4)]
    window: usize,
    /// Messages a second of the last measurement.
    #[arg(long, default_value_t = 5_000.0)]
    rate: f64,
}

/// Runs the measurement and prints the table.
pub(crate) async fn run(build: &Build, options: &SendsOptions) -> Result<()> {
    let SendsOptions { rounds, seconds, rooms, window, rate } = *options;
    let address = free_address()?;
    let operators = Rest::new(Server::at(&format!("http://{address}"))?);
    let target = Target::rookery(&build.with(&[&format!("admin.listen={address}")]), rooms).await?;
    let target = target.with_rooms(Durability::Durable).await?;
    let clients = Clients::seated(&target, Seating::Rooms { rooms, members: 1 })?;
    // The server, and then the disk with the same load.
    let measure = async |workload| -> Result<[CommitStats; 2]> {
        let server = measure_server(&clients, &operators, workload, seconds).await?;
        let load = match workload {
            Workload::OpenLoop { per_second } => CommitLoad::OpenLoop(per_second),
            _ => CommitLoad::ClosedLoop(server.rows_per_commit.round().max(1.0) as usize),
        };
        let disk = disk::commit(build.folder.path(), load, Duration::from_secs(seconds.into()))?;
        sleep(REST).await;
        Ok([server, disk])
    };
    let mut all = Vec::new();
    for _ in 0..rounds {
        let full = measure(Workload::ClosedLoop { senders: 1, window }).await?;
        let half = measure(Workload::OpenLoop { per_second: full[0].rows_per_second / 2.0 }).await?;
        all.push([full, half, measure(Workload::OpenLoop { per_second: rate }).await?]);
    }
    let title = format!(
        "{rooms} rooms with one sender each: first with {window} unacknowledged messages per sender all the time, then at half \
         of the resulting rate, then at {rate} a second; medians of {rounds} alternating rounds of {seconds} s"
    );
    print_head(&title, "| load | messages/s | ratio | messages per commit | p50 ms | p99 ms | p99 ratio |");
    for (index, load) in ["saturated", "half of that rate", &format!("{rate} a second")].iter().enumerate() {
        let rounds: Vec<_> = all.iter().map(|round| round[index]).collect();
        print_row(&format!("SQLite alone, {load}"), &rounds, 1);
        print_row(&format!("Rookery, {load}"), &rounds, 0);
    }
    Ok(())
}

async fn measure_server(
    clients: &Clients,
    operators: &Rest,
    workload: Workload,
    seconds: u32,
) -> Result<CommitStats> {
    let before = commits(operators).await?;
    let round = clients.round(workload, seconds).await?;
    let commits = commits(operators).await? - before;
    ensure!(commits > 0.0, "the server committed nothing");
    // The server counts commits from the first message, the clients count messages after the warm-up. Both have the same rate.
    let rows_per_commit = round.per_second() * round_seconds(seconds) / commits;
    let (p50_ms, p99_ms) = (round.latency.p50, round.latency.p99);
    Ok(CommitStats { rows_per_second: round.per_second(), rows_per_commit, p50_ms, p99_ms })
}

/// The number of transactions that the server has committed.
async fn commits(operators: &Rest) -> Result<f64> {
    let metrics: String = operators.fetch(HttpMethod::GET, "/metrics", None).await?;
    let count = metrics.lines().find_map(|line| line.strip_prefix("rookery_store_commits_total "));
    Ok(count.context("the server has no metric of commits")?.parse()?)
}

/// Medians of all rounds, for the server (side 0) or the disk. The ratios are relative to the disk in the same round.
fn print_row(name: &str, rounds: &[[CommitStats; 2]], side: usize) {
    print(&format!(
        "| {name} | {:.0} | {:.2} | {:.0} | {:.2} | {:.2} | {:.2} |",
        median(rounds, |both| both[side].rows_per_second),
        median(rounds, |both| both[side].rows_per_second / both[1].rows_per_second),
        median(rounds, |both| both[side].rows_per_commit),
        median(rounds, |both| both[side].p50_ms),
        median(rounds, |both| both[side].p99_ms),
        median(rounds, |both| both[side].p99_ms / both[1].p99_ms),
    ));
}
