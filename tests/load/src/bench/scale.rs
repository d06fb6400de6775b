//! The same load of web clients on clusters of several sizes. All figures of servers come from their metrics, so they may run anywhere.
//!
//! With `--share`, it measures the [`capacity`] of the clusters instead, each server with the same [`cpu_share`].

mod capacity;
mod cpu_share;
mod picture;
mod usage;

use std::{collections::BTreeSet, fs, path::PathBuf, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use client::net::Server;
use futures_util::FutureExt;
use tokio::{
    signal::unix::{SignalKind, signal},
    time::{sleep, timeout},
};

use self::{
    capacity::Capacity,
    cpu_share::CpuShare,
    usage::{Monitor, Usage},
};
use super::{
    community::Community,
    highest_rate::{RateOptions, RateSearch},
    nodes, print_head,
};
use crate::{
    engine::{
        accounts::{Account, all},
        crowd::Crowd,
        resources::ResourceProbe,
    },
    print, progress,
    scenario::now,
    server::{Build, free_address},
};

/// Seconds between two messages of a user in the busy rooms, and in the small ones.
const BUSY_EVERY: f64 = 6.0;
const SMALL_EVERY: f64 = 20.0;
/// The same before a capacity is measured, so that most rooms are loaded by then.
const WARM_UP_EVERY: f64 = 3.0;
/// The wait for rooms to move, and for the work that follows new connections.
const SETTLING: Duration = Duration::from_secs(8);
/// The longest wait for the links of new servers.
const JOINING: Duration = Duration::from_secs(120);

#[derive(Debug, Args)]
pub(crate) struct ScaleOptions {
    /// The database for servers on this machine, as `host:port`; `rookery-test-cassandra` starts one and sets it.
    #[arg(long, env = "ROOKERY_TEST_CASSANDRA", required_unless_present = "url")]
    database: Option<String>,
    /// Numbers of servers on this machine, in rising order.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 3, 6, 12], conflicts_with = "url")]
    servers: Vec<usize>,
    /// Measures a running cluster instead. Give it for each server, such as `http://10.0.0.1:8080`.
    #[arg(long)]
    url: Vec<String>,
    /// The `admin.listen` of each of these servers, such as `http://10.0.0.1:9090`.
    #[arg(long, requires = "url")]
    metrics: Vec<String>,
    /// PEM file with the certificates of the authorities to trust for https:// URLs.
    #[arg(long, requires = "url")]
    roots: Option<PathBuf>,
    /// Users of each load.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u32).range(10..))]
    people: u32,
    /// Seconds of each measurement. The idle cost before it and the warm-up take half as long each.
    #[arg(long, default_value_t = 14, value_parser = clap::value_parser!(u32).range(1..))]
    seconds: u32,
    /// Where to write the curve, as SVG.
    #[arg(long)]
    picture: Option<PathBuf>,
    /// Limits each server to so many per cent of a core, and finds the highest rate within the latency limit. Needs root, for cgroups.
    #[arg(long, value_parser = clap::value_parser!(u32).range(10..=100), conflicts_with_all = ["url", "picture", "seconds"])]
    share: Option<u32>,
    #[command(flatten, next_help_heading = "With --share")]
    search: RateOptions,
}

impl ScaleOptions {
    /// Whether servers were given, so that none has to be started.
    pub(crate) fn names_servers(&self) -> bool {
        !self.url.is_empty()
    }
}

/// One kind of use, with its results so far.
struct Load {
    name: &'static str,
    /// Messages a second.
    rate: f64,
    community: Community,
    points: Vec<Point>,
    /// Instead of the points, with `--share`.
    capacities: Vec<Capacity>,
}

/// A load on one cluster.
struct Point {
    /// What each server has used for a message, beyond its idle cost.
    servers: Vec<Usage>,
    p95_ms: f64,
}

impl Point {
    fn busiest(&self) -> f64 {
        self.servers.iter().map(|usage| usage.cpu_us).fold(0.0, f64::max)
    }
}

/// Runs the measurement on new servers of this build, or else on the servers of the options, and prints the table.
pub(crate) async fn run(build: Option<&Build>, options: &ScaleOptions) -> Result<()> {
    let loads = match build {
        Some(build) => until_signal(on_this_machine(build, options)).await?,
        None => on_given_servers(options).await?,
    };
    if let Some(share) = options.share {
        capacity::print_title(options.people, share, &options.search);
        loads.iter().for_each(|load| capacity::print_rows(load.name, &load.capacities));
        return Ok(());
    }
    print_head(
        &format!(
            "{} users of the web client, {} s; for each message, beyond the cost of idle connections, except for reads",
            options.people, options.seconds
        ),
        "| load | servers | µs CPU of the busiest | ratio | µs CPU of all | link messages | link bytes | reads | writes | conditional writes | p95 ms |",
    );
    loads.iter().for_each(Load::print);
    options
        .picture
        .iter()
        .try_for_each(|path| fs::write(path, picture::svg(&loads)).context("the picture can't be written"))
}

/// Drops the measurement when the program is interrupted, which removes its servers and cgroups.
async fn until_signal<T>(measurement: impl Future<Output = Result<T>>) -> Result<T> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::select! {
        result = measurement => result,
        _ = interrupt.recv() => bail!("interrupted"),
        _ = terminate.recv() => bail!("terminated"),
    }
}

async fn on_given_servers(options: &ScaleOptions) -> Result<Vec<Load>> {
    ensure!(options.metrics.len() == options.url.len(), "give --metrics once for each --url");
    let mut seen = BTreeSet::new();
    if let Some(twice) = options.url.iter().chain(&options.metrics).find(|url| !seen.insert(*url)) {
        bail!("{twice} is given twice");
    }
    let server = |url: &String| match &options.roots {
        Some(roots) if url.starts_with("https:") => Server::at_tls(url, roots),
        _ => Server::at(url),
    };
    let servers: Vec<Server> = options.url.iter().map(server).collect::<Result<_>>()?;
    let monitor = Monitor(options.metrics.iter().map(server).collect::<Result<_>>()?);
    ensure!(
        monitor.is_whole_cluster().await?,
        "these are not all servers of one cluster, or some of their links are down"
    );
    let mut loads = Vec::new();
    measure_all(&mut loads, &servers, &monitor, &ResourceProbe(Vec::new()), options).await.map(|()| loads)
}

async fn on_this_machine(build: &Build, options: &ScaleOptions) -> Result<Vec<Load>> {
    let (sizes, database) = (&options.servers, options.database.as_ref().context("no database")?);
    ensure!(
        sizes.is_sorted() && sizes.first() > Some(&0),
        "--servers needs numbers from 1 on, in rising order"
    );
    let mut build = build.clone();
    if let Some(share) = options.share {
        CpuShare::create(share)?; // fails before the long preparation
        // As in a server that starts with at most one core.
        build = build.with_defaults(&["limits.threads=1"]);
    }
    let nodes = nodes::configure(&build, database, &format!("scale_{}", now()), sizes[sizes.len() - 1])?;
    nodes[0].run("migrate", &[])?;
    let (mut running, mut monitor, mut loads) = (Vec::new(), Monitor(Vec::new()), Vec::new());
    for size in sizes {
        for node in &nodes[running.len()..*size] {
            let address = free_address()?;
            running.push(
                node.with_defaults(&["log.level=error"])
                    .with(&[&format!("admin.listen={address}")])
                    .start()?,
            );
            monitor.0.push(Server::at(&format!("http://{address}"))?);
        }
        let joined = async {
            while !monitor.is_whole_cluster().await.unwrap_or(false) {
                sleep(Duration::from_secs(1)).await;
            }
        };
        timeout(JOINING, joined).await.context("the servers don't form a cluster")?;
        sleep(SETTLING).await;
        let servers: Vec<Server> = running.iter().map(|server| server.endpoint()).collect();
        let probe = ResourceProbe(running.iter().flat_map(|server| server.probe().0).collect());
        measure_all(&mut loads, &servers, &monitor, &probe, options).await?;
    }
    Ok(loads)
}

/// Creates the users and rooms if there are no loads yet.
async fn measure_all(
    loads: &mut Vec<Load>,
    servers: &[Server],
    monitor: &Monitor,
    probe: &ResourceProbe,
    options: &ScaleOptions,
) -> Result<()> {
    let (run, count) = (now(), options.people as usize);
    let people = async |kind: &str| {
        let register = |number: usize| {
            Account::register(&servers[number % servers.len()], format!("load-{kind}-{run:x}-{number}"))
        };
        all("accounts", (0..count).map(register)).await.map(Into::into)
    };
    let load = |name, every: f64, community| Load {
        name,
        rate: count as f64 / every,
        community,
        points: Vec::new(),
        capacities: Vec::new(),
    };
    if loads.is_empty() {
        loads.push(load("busy rooms", BUSY_EVERY, Community::in_busy_rooms(people("busy").await?).await?));
        loads.push(load(
            "small rooms",
            SMALL_EVERY,
            Community::in_small_rooms(people("small").await?).await?,
        ));
    }
    for load in loads {
        progress(&format!("servers: {}; {}", servers.len(), load.name));
        match options.share {
            Some(share) => load.measure_capacity(servers, probe, share, &options.search).await?,
            None => load.measure(servers, monitor, Duration::from_secs(options.seconds.into())).await?,
        }
    }
    Ok(())
}

impl Load {
    /// Spreads the users evenly over the servers.
    async fn connect(&mut self, servers: &[Server], rate: f64) -> Result<Crowd> {
        let spread = self.community.people.iter().zip(servers.iter().cycle());
        self.community.people = spread.map(|(person, server)| person.moved_to(server)).collect();
        self.community.connect(0, rate).await
    }

    /// The servers are limited only after the users have connected and used their rooms.
    async fn measure_capacity(
        &mut self,
        servers: &[Server],
        probe: &ResourceProbe,
        share: u32,
        options: &RateOptions,
    ) -> Result<()> {
        let crowd = self.connect(servers, 1.0).await?;
        let search = RateSearch { crowd: &crowd, probe, options };
        search.step(self.community.people.len() as f64 / WARM_UP_EVERY, SETTLING).await?;
        let limit = |pid: &u32| CpuShare::create(share)?.with_process(*pid);
        let shares: Vec<CpuShare> = probe.0.iter().map(limit).collect::<Result<_>>()?;
        let guess = self.capacities.last().and_then(|smaller| smaller.guess_for(servers.len()));
        let rounds = search.rounds(guess.unwrap_or(self.rate)).await?;
        drop(shares);
        self.capacities.push(Capacity { servers: servers.len(), rounds });
        search.finish().await
    }

    async fn measure(&mut self, servers: &[Server], monitor: &Monitor, time: Duration) -> Result<()> {
        let crowd = self.connect(servers, self.rate).await?;
        sleep(SETTLING.min(time)).await;
        let (idle, ()) = monitor.per_second(sleep(time / 2)).await?;
        crowd.start();
        sleep(time / 2).await;
        let (busy, chat) =
            monitor.per_second(crowd.measure(&ResourceProbe(Vec::new()), sleep(time).map(Ok))).await?;
        crowd.finish().await;
        if let Some(problems) = crowd.problems() {
            bail!("{} on {} servers: {problems}", self.name, servers.len());
        }
        let chat = chat?;
        ensure!(chat.counts.sent > 0, "no message was sent: raise --people or --seconds");
        let rate = chat.counts.sent as f64 / chat.cpu.seconds;
        let servers = busy.into_iter().zip(idle).map(|(busy, idle)| busy.per_message(idle, rate)).collect();
        let point = Point { servers, p95_ms: chat.latency.p95 };
        ensure!(
            point.busiest() > 0.0,
            "the servers were no busier than without messages: stop other clients, or raise --people"
        );
        self.points.push(point);
        Ok(())
    }

    /// The busiest server's CPU time, relative to the first cluster.
    fn ratio(&self, point: &Point) -> f64 {
        point.busiest() / self.points[0].busiest()
    }

    fn print(&self) {
        for point in &self.points {
            let sum = |value: fn(&Usage) -> f64| point.servers.iter().map(value).sum::<f64>();
            print(&format!(
                "| {}, {:.0} messages/s | {} | {:.0} | {:.2} | {:.0} | {:.1} | {:.0} | {:.1} | {:.1} | {:.2} | {:.0} |",
                self.name,
                self.rate,
                point.servers.len(),
                point.busiest(),
                self.ratio(point),
                sum(|usage| usage.cpu_us),
                sum(|usage| usage.link_messages),
                sum(|usage| usage.link_bytes),
                sum(|usage| usage.reads),
                sum(|usage| usage.writes),
                sum(|usage| usage.conditional_writes),
                point.p95_ms,
            ));
        }
    }
}
