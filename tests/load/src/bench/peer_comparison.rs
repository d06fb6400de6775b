//! Compares Rookery with other chat servers: the same number of connections, the same texts and rates, on the same machine.
//!
//! Every measurement starts all servers anew, in short rounds in turn, so that none profits from an earlier one and other load on the
//! machine affects all alike. Servers that can't take part, or fail, are listed with the reason.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::{Args, ValueEnum};
use tokio::time::timeout;

use super::{
    baseline_and,
    clients::{Clients, Workload},
    comparison_table::ComparisonTable,
    connections::measure_reconnects,
    deliveries::{BUSY_RATE, RoomShape},
    stopped_reader::{alone_and_beside_stopped, readers},
};
use crate::{
    engine::crowd::Measurement,
    peers::{self, PEERS},
    print, progress,
    server::Build,
    target::{Seating, Target},
};

/// Characters of each message while one reader has stopped. With short ones the slowest servers would take minutes; Rookery accepts
/// at most 16 KiB.
const LONG_TEXT_CHARS: usize = 16_000;
/// Longest time for one measurement of one server.
const PATIENCE: Duration = Duration::from_secs(90);

#[derive(Debug, Args)]
pub(crate) struct PeersOptions {
    /// Rounds of each server in each measurement.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of a round.
    #[arg(long, default_value_t = 4)]
    seconds: u32,
    /// Users, and rooms with two members.
    #[arg(long, default_value_t = 1_000)]
    people: usize,
    /// Connections for the measurements of idle and reconnecting clients.
    #[arg(long, default_value_t = 2_000)]
    connections: usize,
    /// MB sent while one reader has stopped.
    #[arg(long, default_value_t = 100)]
    mb: usize,
}

const LATENCIES: &[fn(&Measurement) -> f64] = &[|round| round.latency.p50, |round| round.latency.p99];

/// Runs all measurements and prints the table.
pub(crate) async fn run(build: &Build, options: &PeersOptions) -> Result<()> {
    let build = Build { name: "Rookery".to_owned(), ..build.clone() };
    let version = build.version()?;
    let mut targets = baseline_and(&[build], options.people).await?;
    for rookery in &mut targets[1..] {
        rookery.version = version.clone();
        rookery.stop()?;
    }
    targets.rotate_left(1); // Rookery first: ratios are relative to it
    progress("Installing the other chat servers; the first time takes minutes.");
    let mut missing = Vec::new();
    for (name, key) in PEERS {
        match peers::prepare(name, key, options.people).await {
            Ok(peer) => targets.push(peer),
            Err(error) => missing.push(format!("{name} is not part of the comparison: {error:#}")),
        }
    }
    let mut comparison =
        PeerComparison { table: ComparisonTable::new(&targets), targets, other_cores: Vec::new() };
    missing.iter().for_each(|reason| comparison.table.note_failure(reason));
    comparison.deliveries(options).await;
    comparison.connections(options).await;
    comparison.stopped_reader(options).await;
    print(&comparison.table.to_markdown("rounds in turn", &comparison.other_cores));
    Ok(())
}

struct PeerComparison {
    targets: Vec<Target>,
    table: ComparisonTable,
    /// Cores that other processes used, for each round.
    other_cores: Vec<f64>,
}

impl PeerComparison {
    /// CPU and latency of a delivery in rooms of several sizes, and the saturation throughput.
    async fn deliveries(&mut self, options: &PeersOptions) {
        for shape in RoomShape::value_variants() {
            let (rooms, seating, per_second) = shape.plan(options.people, BUSY_RATE);
            let title = format!("{rooms}, {per_second} messages/s");
            let all = self.rounds(&title, seating, Workload::OpenLoop { per_second }, options).await;
            self.table.ratios(&format!("{title}: µs CPU per delivery"), &all, Measurement::cpu_us);
            self.table.medians("p50 / p99 ms", &all, LATENCIES);
        }
        let (title, seating) = ("10 × 100, saturated", Seating::Rooms { rooms: 10, members: 100 });
        let all = self.rounds(title, seating, Workload::ClosedLoop { senders: 4, window: 8 }, options).await;
        self.table.ratios(&format!("{title}: deliveries/s"), &all, Measurement::per_second);
        self.table.ratios("µs CPU per delivery", &all, Measurement::cpu_us);
        self.table.medians("p50 / p99 ms", &all, LATENCIES);
    }

    async fn rounds(
        &mut self,
        title: &str,
        seating: Seating,
        workload: Workload,
        options: &PeersOptions,
    ) -> Vec<Vec<Measurement>> {
        let round = async |target: &Target| {
            let round = Clients::seated(target, seating)?.round(workload, options.seconds).await?;
            ensure!(round.counts.delivered > 0, "no message arrived");
            Ok([round])
        };
        let all = self.measure(title, options.rounds, round).await;
        self.other_cores.extend(all.iter().flatten().map(|round| round.cpu.others));
        all
    }

    /// Memory of a connection, and the cost of reconnecting all at once.
    async fn connections(&mut self, &PeersOptions { connections, rounds, .. }: &PeersOptions) {
        let title = format!("{connections} connections");
        let all = self
            .measure(&title, rounds, async |target| measure_reconnects(target, connections, 1).await)
            .await;
        self.table.ratios(&format!("{title}, idle: KiB each"), &all, |one| one.kib);
        self.table.ratios(&format!("{title} reconnect: µs CPU each"), &all, |one| one.cpu_us);
        self.table.ratios("ms until all are back", &all, |one| one.ms);
    }

    /// The effect of one reader that has stopped, on the server and on the other members of its room.
    async fn stopped_reader(&mut self, &PeersOptions { mb, rounds, .. }: &PeersOptions) {
        let title = format!("{mb} MB to a stopped reader");
        let both = async |target: &Target| {
            Ok([alone_and_beside_stopped(&readers(target, LONG_TEXT_CHARS)?, mb * 1_000_000).await?])
        };
        let (all, table) = (self.measure(&title, rounds, both).await, &mut self.table);
        table.medians(
            &format!("{title}: growth in MiB"),
            &all,
            &[|[_, beside]| beside.growth_kib as f64 / 1_024.0],
        );
        let title = "p99 ms of the others, before / beside it";
        table.medians(title, &all, &[|[alone, _]| alone.p99_ms, |[_, beside]| beside.p99_ms]);
        table.medians(
            "% received once it reads again",
            &all,
            &[|[_, beside]| beside.caught_up.unwrap_or_default().0],
        );
    }

    /// Measures all servers in turn, so many times, beginning with another one each time. Returns the results of each server;
    /// failures are noted in the table.
    async fn measure<R: IntoIterator>(
        &mut self,
        title: &str,
        times: usize,
        measure: impl AsyncFn(&Target) -> Result<R>,
    ) -> Vec<Vec<R::Item>> {
        let mut all: Vec<_> = self.targets.iter().map(|_| Vec::new()).collect();
        let count = self.targets.len();
        for time in 0..times {
            for index in (0..count).map(|turn| (time * count / times + turn) % count) {
                let (target, results) = (&self.targets[index], &mut all[index]);
                let result = timeout(PATIENCE, measure(target))
                    .await
                    .context("it took too long")
                    .and_then(|result| result);
                results.extend(self.table.ok_or_note(&target.name, title, result).into_iter().flatten());
            }
        }
        all
    }
}
