//! The cost of connections that are signed in and have one room open: their memory, and the CPU time when all reconnect at once.
//!
//! Servers are restarted after the accounts were created: the allocator keeps the memory of that work and would give it to
//! connections, so that these would seem to need less.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use protocol::entry::Durability;
use tokio::time::{Instant, sleep};

use super::{
    baseline_and,
    clients::{Clients, Workload},
    median, print_head, range,
};
use crate::{
    engine::{accounts::all, crowd::Crowd},
    print,
    server::Build,
    target::{Seating, Target, in_turn},
};

/// Connections before the measurement, for what the server allocates only once.
const WARM_UP_CONNECTIONS: usize = 100;
/// Wait after clients have connected or disconnected, until the server is idle again.
const SETTLING: Duration = Duration::from_secs(2);
/// How long idle clients are disconnected before they reconnect, and how long their CPU time is measured.
const AWAY: Duration = Duration::from_secs(3);
const IDLE: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub(crate) struct IdleOptions {
    /// Connections.
    #[arg(long, default_value_t = 5_000)]
    connections: usize,
    /// Users that they belong to.
    #[arg(long, default_value_t = 1_000)]
    people: usize,
    /// Durable rooms; every user is in one.
    #[arg(long, default_value_t = 10)]
    rooms: usize,
    /// Most new connections a second.
    #[arg(long, default_value_t = 1_000)]
    per_second: u32,
    /// Seconds before the measurement: a user's actor becomes passive 30 s after their last connection has closed.
    #[arg(long, default_value_t = 45)]
    seconds: u64,
}

#[derive(Debug, Args)]
pub(crate) struct ReconnectOptions {
    /// Connections.
    #[arg(long, default_value_t = 1_000)]
    connections: usize,
    /// Users that they belong to.
    #[arg(long, default_value_t = 500)]
    people: usize,
    /// How often all connections are cut.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
}

/// The cost of each connection, and the time until all are back.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reconnect {
    /// Of the first connection.
    pub(super) kib: f64,
    pub(super) cpu_us: f64,
    pub(super) ms: f64,
}

/// The server's memory before the measured clients have connected.
struct EmptyServer {
    kib: u64,
    _warm_up: Crowd,
}

impl EmptyServer {
    async fn warm_up(clients: &Clients) -> Result<Self> {
        let logins = clients.logins.iter().take(WARM_UP_CONNECTIONS).cloned().collect();
        let _warm_up = connect(&Clients { logins, ..clients.clone() }, SETTLING).await?;
        Ok(Self { kib: clients.server.probe().resident_kib()?, _warm_up })
    }

    /// The growth of memory since then, for each client.
    fn kib_each(&self, clients: &Clients) -> Result<f64> {
        let grown = clients.server.probe().resident_kib()?.saturating_sub(self.kib);
        Ok(grown as f64 / clients.logins.len() as f64)
    }
}

/// Connects all clients, and leaves them idle for this time.
async fn connect(clients: &Clients, idle: Duration) -> Result<Crowd> {
    let crowd = clients.connect(Workload::OnCommand).await?;
    sleep(idle).await;
    Ok(crowd)
}

/// Memory of an idle connection.
pub(crate) async fn idle(build: &Build, options: &IdleOptions) -> Result<()> {
    let IdleOptions { connections, people, rooms, per_second, seconds } = *options;
    let mut target = Target::rookery(build, people).await?;
    let owners = target.people.iter().take(rooms);
    let ids = all("rooms", owners.map(|owner| owner.create_room("bench", Durability::Durable))).await?;
    let logins = in_turn(&target.join(&ids).await?, connections);
    target.stop()?;
    let clients = Clients { per_second: per_second.into(), ..Clients::new(&target, logins)? };
    let empty = EmptyServer::warm_up(&clients).await?;
    let crowd = connect(&clients, SETTLING).await?;
    let fresh = empty.kib_each(&clients)?;
    drop(crowd);
    sleep(AWAY).await;
    let crowd = connect(&clients, Duration::from_secs(seconds)).await?;
    let (back, meter) = (empty.kib_each(&clients)?, clients.server.probe().start_meter()?);
    sleep(IDLE).await;
    let (empty, cpu) = (empty.kib, meter.read()?.server * 100.0);
    let title = format!("{connections} connections of {people} people in {rooms} durable rooms");
    print_head(&title, "| state | KiB per connection |");
    print(&format!("| just connected | {fresh:.1} |"));
    print(&format!("| {seconds} s after all have reconnected | {back:.1} |\n"));
    print(&format!(
        "The server without connections: {empty} KiB. Its CPU with all of them idle: {cpu:.1} % of a core."
    ));
    clients.print_problems(&crowd);
    Ok(())
}

/// CPU time of a connection when all clients reconnect at once: each connects, authenticates and opens its room.
pub(crate) async fn reconnect(builds: &[Build], options: &ReconnectOptions) -> Result<()> {
    let ReconnectOptions { connections, people, rounds } = *options;
    let mut targets = baseline_and(builds, people).await?;
    targets.iter_mut().try_for_each(Target::stop)?;
    print_head(
        &format!("{connections} connections reconnect at once, {rounds} times; medians (lowest to highest)"),
        "| server | µs CPU per connection | ms until all are back | KiB per connection |",
    );
    for target in &targets {
        let all = measure_reconnects(target, connections, rounds).await?;
        let (cpu_us, ms) = (median(&all, |one| one.cpu_us), median(&all, |one| one.ms));
        let (low, high) = range(&all, |one| one.cpu_us);
        let (name, kib) = (&target.name, median(&all, |one| one.kib));
        print(&format!("| {name} | {cpu_us:.0} ({low:.0} to {high:.0}) | {ms:.0} | {kib:.1} |"));
    }
    Ok(())
}

/// Connects all clients to one room, then cuts and reconnects them so many times.
pub(super) async fn measure_reconnects(
    target: &Target,
    connections: usize,
    times: usize,
) -> Result<Vec<Reconnect>> {
    let clients = Clients::seated(target, Seating::OneRoom(connections))?;
    let empty = EmptyServer::warm_up(&clients).await?;
    let mut crowd = connect(&clients, SETTLING).await?;
    let (kib, mut all) = (empty.kib_each(&clients)?, Vec::new());
    for _ in 0..times {
        drop(crowd);
        sleep(SETTLING).await;
        let (meter, began) = (clients.server.probe().start_meter()?, Instant::now());
        crowd = clients.connect(Workload::OnCommand).await?;
        let ms = began.elapsed().as_secs_f64() * 1_000.0;
        // Includes work that follows the connections, such as presence.
        sleep(SETTLING).await;
        all.push(Reconnect { kib, cpu_us: meter.read()?.server_micros() / connections as f64, ms });
    }
    Ok(all)
}
