//! What goes wrong during a run. Each fault also finds out whether it had an effect: one that did not fire proves nothing.

mod clock_ahead;
mod crowd_restart;

use std::{fs, io::Write, net::Ipv4Addr, process::Command, time::Duration};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use rookery_test_support::relay::Gate;
use rustix::process::Signal;
use tokio::time::{Instant, sleep};

use crate::{
    cluster::Cluster,
    database::Database,
    network::Loss,
    servers::{Server, ask, is_healthy},
    workload::crowd::Crowd,
};

/// Packets of a hundred that get lost.
const LOST_PERCENT: u8 = 20;
/// Longest time that packets wait on a slow network.
const SLOW_NETWORK_MS: u32 = 400;
/// Seconds by which a clock jumps. Servers accept each other's news up to 30.
const CLOCK_JUMP: u64 = 20;
/// More than the disk of a run has, in bytes.
const MAX_FILLER: usize = 1 << 30;
/// Servers that come and go are numbered from here.
const GUEST: u8 = 100;
/// Servers that join in the fault `joins`.
const GUESTS: u32 = 3;
/// Delay between servers and their database meanwhile. Rooms then have appends under way when they move, as under load.
const BUSY_DATABASE: Duration = Duration::from_millis(30);

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, ValueEnum)]
pub enum Fault {
    /// A server is killed and started again.
    Kill,
    /// A server stands still and goes on later.
    Pause,
    /// A server and the others can't reach each other. Its clients and the database still reach it.
    Isolate,
    /// A server can't send to another one, but hears it.
    OneWay,
    /// A server hears none of the others, which still hear it.
    Deaf,
    /// A server is cut off from everything.
    Unplug,
    /// A server loses every fifth packet to and from the others.
    Loss,
    /// The network of a server is slow.
    SlowNetwork,
    /// A server's clock jumps by 20 s.
    Clock,
    /// A server starts once with a clock that is far ahead, and with retention on.
    ClockAhead,
    /// A server can open no more files and connections.
    Descriptors,
    /// All servers are stopped and started again, one after the other.
    Restart,
    /// A server is stopped and started again while people with 60 rooms each are connected to all servers.
    CrowdRestart,
    /// Another server joins, and leaves again.
    Join,
    /// Three servers join, one after the other, while the database answers slowly; then they leave.
    Joins,
    /// A server is replaced by the last release, and updated again.
    Versions,
    /// The disk of a server with SQLite is full.
    DiskFull,
    /// A server can't reach its database.
    DatabaseCut,
    /// The database answers slowly.
    DatabaseSlow,
    /// A database node stands still.
    DatabasePause,
    /// A database node is killed and started again.
    DatabaseKill,
    /// The database's machine loses its power, and whatever was not synced.
    DatabasePower,
    /// A node joins the database, once in a run.
    DatabaseJoin,
}

/// A fault with its place and duration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Planned {
    /// What happens.
    pub fault: Fault,
    /// To which server, from 0.
    pub victim: usize,
    /// For how long.
    pub duration: Duration,
}

/// The names of the faults in which rooms are handed over to servers that join.
pub(crate) const JOIN_FAULTS: [&str; 4] = ["join", "joins", "restart", "crowd-restart"];

impl Fault {
    /// Its name on the command line.
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// Whether it kills a server or the database.
    pub(crate) fn is_crash(self) -> bool {
        matches!(self, Self::Kill | Self::DatabaseKill | Self::DatabasePower)
    }

    /// Whether it needs a network of its own for each server.
    pub fn needs_namespaces(self) -> bool {
        matches!(
            self,
            Self::Isolate
                | Self::OneWay
                | Self::Deaf
                | Self::Unplug
                | Self::Loss
                | Self::SlowNetwork
                | Self::DiskFull
        )
    }

    /// Whether it is about a database that servers share.
    pub fn needs_database(self) -> bool {
        matches!(
            self,
            Self::DatabaseCut
                | Self::DatabaseSlow
                | Self::DatabasePause
                | Self::DatabaseKill
                | Self::DatabasePower
                | Self::DatabaseJoin
                | Self::CrowdRestart
                | Self::Join
                | Self::Joins
        )
    }

    /// Whether it concerns all servers, so that nothing else can happen at the same time.
    pub fn is_global(self) -> bool {
        matches!(
            self,
            Self::Restart
                | Self::CrowdRestart
                | Self::Joins
                | Self::DatabasePause
                | Self::DatabaseKill
                | Self::DatabasePower
                | Self::DatabaseSlow
                | Self::DatabaseJoin
        )
    }
}

impl Planned {
    /// Makes it happen and repairs it again. Gives what proves that it had an effect.
    ///
    /// # Errors
    /// When it can't be done or repaired.
    pub(crate) async fn run(self, cluster: &Cluster, crowd: Option<&Crowd>) -> Result<Option<String>> {
        let Self { fault, victim, duration } = self;
        match fault {
            Fault::Restart => return restart_all(cluster).await,
            Fault::CrowdRestart => {
                return crowd_restart::run(cluster, crowd.context("there is no crowd")?, victim, duration)
                    .await;
            }
            Fault::Join => return join(cluster, duration).await,
            Fault::Joins => return joins(cluster, duration).await,
            Fault::DatabaseCut => return Ok(database(cluster)?.cut_off(victim, duration).await),
            Fault::DatabaseSlow => return Ok(database(cluster)?.slow_down(duration).await),
            Fault::DatabasePause => return database(cluster)?.pause(victim, duration).await,
            Fault::DatabaseKill => return database(cluster)?.kill(victim, duration).await,
            Fault::DatabasePower => return database(cluster)?.cut_power(duration).await,
            Fault::DatabaseJoin => return database(cluster)?.join(duration).await,
            _ => {}
        }
        let others: Vec<Ipv4Addr> = {
            let mut others = Vec::new();
            for (index, server) in cluster.servers.iter().enumerate() {
                if index != victim {
                    others.push(server.lock().await.plug.address);
                }
            }
            others
        };
        let mut server = cluster.servers[victim].lock().await;
        let losses: Vec<Loss> = match fault {
            Fault::Kill => return kill(&mut server, duration).await,
            Fault::Pause => return pause(&server, duration).await,
            Fault::Clock => return clock(&server, duration).await,
            Fault::ClockAhead => return clock_ahead::run(&mut server, duration).await,
            Fault::Descriptors => return descriptors(&server, duration).await,
            Fault::DiskFull => return disk_full(&server, duration).await,
            Fault::Versions => {
                let released = cluster.released.as_ref().context("there is no released program")?;
                return versions(&mut server, released, duration).await;
            }
            Fault::SlowNetwork => {
                server.plug.slow_down(Some(SLOW_NETWORK_MS))?;
                sleep(duration).await;
                let waited = server.plug.slow_down(None)?;
                return Ok((waited > 0).then(|| format!("packets had to wait {waited} times")));
            }
            Fault::Isolate => others.into_iter().map(Loss::Both).collect(),
            Fault::OneWay => others.into_iter().take(1).map(Loss::Outgoing).collect(),
            Fault::Deaf => others.into_iter().map(Loss::Incoming).collect(),
            Fault::Loss => others.into_iter().map(|other| Loss::Some(other, LOST_PERCENT)).collect(),
            _ => vec![Loss::Everything],
        };
        server.plug.lose(&losses)?;
        sleep(duration).await;
        let dropped = server.plug.heal()?;
        Ok((dropped > 0).then(|| format!("{dropped} packets were dropped")))
    }
}

async fn kill(server: &mut Server, away: Duration) -> Result<Option<String>> {
    let signal = server.kill()?;
    sleep(away).await;
    server.start().await?;
    Ok((signal == Some(Signal::KILL.as_raw())).then(|| "ended by signal 9".to_owned()))
}

async fn pause(server: &Server, duration: Duration) -> Result<Option<String>> {
    let pid = server.pid()?;
    server.signal(Signal::STOP)?;
    sleep(duration).await;
    let status = fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero()))?;
    server.signal(Signal::CONT)?;
    // The state follows the name, which stands in brackets.
    let is_stopped = status.rsplit_once(") ").is_some_and(|(_, state)| state.starts_with('T'));
    Ok(is_stopped.then(|| "the process stood still".to_owned()))
}

async fn clock(server: &Server, duration: Duration) -> Result<Option<String>> {
    let file = server.folder().join("clock");
    let before = clock_of(server).await;
    fs::write(&file, format!("+{CLOCK_JUMP}"))?;
    sleep(duration).await;
    let after = clock_of(server).await;
    fs::write(&file, "+0")?;
    let (Some(before), Some(after)) = (before, after) else { return Ok(None) };
    let jump = (after + 86_400 - before) % 86_400;
    let passed = duration.as_secs();
    Ok((jump >= passed + CLOCK_JUMP / 2).then(|| format!("its clock moved by {jump} s in {passed} s")))
}

/// The second of the day by a server's clock, from the header `date` of an answer.
async fn clock_of(server: &Server) -> Option<u64> {
    let answer = ask(server.address(), "/healthz/live").await.ok()?;
    let date = answer.lines().find(|line| line.to_ascii_lowercase().starts_with("date:"))?;
    let time = date.split(' ').find(|word| word.len() == 8 && word.contains(':'))?;
    time.split(':').try_fold(0, |sum, part| Some(sum * 60 + part.parse::<u64>().ok()?))
}

async fn descriptors(server: &Server, duration: Duration) -> Result<Option<String>> {
    let pid = server.pid()?.as_raw_nonzero();
    let limit = |limit: &str| -> Result<String> {
        let output =
            Command::new("prlimit").args(["--pid", &pid.to_string()]).args(limit.split(' ')).output()?;
        ensure!(output.status.success(), "prlimit: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    };
    let before = limit("--nofile --output SOFT --noheadings --raw")?;
    let (until, mut refused) = (Instant::now() + duration, 0);
    while Instant::now() < until {
        // Again and again, because clients that leave make room for others.
        limit(&format!("--nofile={}:", lowest_free(&format!("/proc/{pid}/fd"))?))?;
        refused += u32::from(!is_healthy(server.address()).await);
        sleep(Duration::from_millis(100)).await;
    }
    limit(&format!("--nofile={before}:"))?;
    Ok((refused > 0).then(|| format!("{refused} connections were not accepted")))
}

/// The number that a new file would get. The limit is one for numbers, not for how many are open.
fn lowest_free(open: &str) -> Result<u32> {
    let names = fs::read_dir(open)?.map(|entry| Ok(entry?.file_name().into_string()));
    let names = names.collect::<Result<Vec<_>>>()?;
    let open: std::collections::BTreeSet<u32> =
        names.into_iter().flatten().flat_map(|name| name.parse()).collect();
    (0..).find(|number| !open.contains(number)).context("there are not so many numbers")
}

async fn disk_full(server: &Server, duration: Duration) -> Result<Option<String>> {
    let path = server.folder().join("data").join("filler");
    let mut file = fs::File::create(&path)?;
    let mut written = 0;
    // Smaller pieces at the end, so that nothing is left.
    for size in [1 << 20, 1 << 12] {
        while file.write_all(&vec![0; size]).is_ok() {
            written += size;
            ensure!(written < MAX_FILLER, "the disk of a run must be a small one of its own");
        }
    }
    sleep(duration).await;
    fs::remove_file(&path)?;
    Ok((written > 0).then(|| format!("{} MiB were free and were used up", written >> 20)))
}

async fn versions(
    server: &mut Server,
    released: &std::path::Path,
    duration: Duration,
) -> Result<Option<String>> {
    let stopped = server.stop().await?;
    server.start_program(released).await?;
    sleep(duration).await;
    let other = server.stop().await?;
    server.start().await?;
    Ok((stopped.success() && other.success())
        .then(|| "it ran as the last release, and as this build again".to_owned()))
}

async fn restart_all(cluster: &Cluster) -> Result<Option<String>> {
    let mut clean = 0;
    for server in &cluster.servers {
        let mut server = server.lock().await;
        clean += usize::from(server.stop().await?.success());
        server.start().await?;
    }
    Ok((clean == cluster.servers.len()).then(|| format!("{clean} servers stopped without an error")))
}

/// Starts another server, and waits until it is ready.
async fn start_guest(cluster: &Cluster) -> Result<Server> {
    use std::sync::atomic::{AtomicU8, Ordering};
    static NEXT: AtomicU8 = AtomicU8::new(GUEST);
    let number = NEXT.fetch_add(1, Ordering::Relaxed);
    let mut guest = Server::prepare(&cluster.common, number)?;
    {
        let model = cluster.servers[0].lock().await;
        for key in ["CLUSTER__SEEDS", "SCYLLA__CONTACT_POINTS"] {
            guest.set(key, model.variable(key));
        }
    }
    guest.start().await?;
    Ok(guest)
}

async fn join(cluster: &Cluster, duration: Duration) -> Result<Option<String>> {
    let mut guest = start_guest(cluster).await?;
    sleep(duration).await;
    Ok(guest.stop().await?.success().then(|| format!("{} was ready, and left without an error", guest.name)))
}

async fn joins(cluster: &Cluster, duration: Duration) -> Result<Option<String>> {
    database(cluster)?.set_gates(Gate { delay: BUSY_DATABASE, ..Gate::OPEN });
    let mut guests = Vec::new();
    for _ in 0..GUESTS {
        guests.push(start_guest(cluster).await?);
        sleep(duration / GUESTS).await;
    }
    let mut clean = 0;
    for guest in &mut guests {
        clean += u32::from(guest.stop().await?.success());
    }
    database(cluster)?.set_gates(Gate::OPEN);
    Ok((clean == GUESTS).then(|| format!("{GUESTS} servers were ready, and left without an error")))
}

fn database(cluster: &Cluster) -> Result<&Database> {
    cluster.database.as_ref().context("the servers share no database")
}
