//! What a room costs its owner as its members become more: three nodes share one database, and all clients are connected to the two
//! nodes that don't own the room.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use protocol::{RoomId, entry::Durability};
use tokio::time::sleep;

use super::{
    clients::{Clients, Workload},
    nodes, print_head,
};
use crate::{
    engine::{accounts::Account, resources::ResourceProbe},
    print,
    server::Build,
    target::{Target, in_turn},
};

/// Nodes; the first one owns the room.
const NODES: usize = 3;
/// New connections a second, to each node.
const PER_SECOND: f64 = 500.0;
/// Wait after connecting: the actors of users become passive after 30 s.
const SETTLING: Duration = Duration::from_secs(40);
/// Only every so many clients measure latencies.
const SAMPLE_EVERY: usize = 50;

#[derive(Debug, Args)]
pub(crate) struct GrowthOptions {
    /// The database, as `host:port`; `rookery-test-cassandra` starts one and sets it.
    #[arg(long, env = "ROOKERY_TEST_CASSANDRA")]
    database: String,
    /// Numbers of connected clients, measured one after the other.
    #[arg(long, value_delimiter = ',', default_values_t = [100, 1_000, 10_000])]
    listeners: Vec<usize>,
    /// Users that the clients belong to. Each costs a password hash before the measurement.
    #[arg(long, default_value_t = 100)]
    people: usize,
    /// Messages a second.
    #[arg(long, default_value_t = 10)]
    rate: u32,
    /// Seconds without messages, and then with messages.
    #[arg(long, default_value_t = 30)]
    seconds: u64,
}

/// Runs the measurement and prints the table.
pub(crate) async fn run(build: &Build, options: &GrowthOptions) -> Result<()> {
    let GrowthOptions { ref database, ref listeners, people, rate, seconds } = *options;
    let nodes = nodes::configure(build, database, "growth", NODES)?;
    nodes[0].run("migrate", &[])?;
    let (mut owner, third) = (nodes[0].start()?, nodes[2].start()?);
    let mut second = Target::rookery(&nodes[1], people).await?;
    let mut third = Target { running: Some(third.into()), ..second.clone() };
    let logins = second.join(&[room_on(&nodes[0], &second.people[0]).await?]).await?;
    print_head(
        &format!(
            "A durable room on the first of three nodes, its members connected to the others; {rate} messages a second, {seconds} s"
        ),
        "| subscribers | owner without messages | owner: µs CPU per message | others: µs CPU per delivery | p50 ms | p99 ms |",
    );
    for listeners in listeners {
        let half = |node| {
            let clients = Clients::new(node, in_turn(&logins, listeners / 2))?;
            anyhow::Ok(Clients { sample_every: SAMPLE_EVERY, per_second: PER_SECOND, ..clients })
        };
        measure(&owner.probe(), [half(&second)?, half(&third)?], rate, Duration::from_secs(seconds)).await?;
    }
    owner.stop().and_then(|()| second.stop()).and_then(|()| third.stop())
}

/// Creates rooms until this node owns one.
async fn room_on(node: &Build, person: &Account) -> Result<RoomId> {
    loop {
        let room = person.create_room("bench", Durability::Durable).await?;
        let told = node.run("admin", &["where", &room.to_string()])?;
        let told: serde_json::Value =
            serde_json::from_slice(&told).context("the command returned no JSON")?;
        if told["here"] == true {
            return Ok(room);
        }
    }
}

/// Connects half of the clients to each of the two other nodes. One client of the first half sends, and that half measures latencies.
async fn measure(owner: &ResourceProbe, halves: [Clients; 2], rate: u32, time: Duration) -> Result<()> {
    let near = halves[0].connect(Workload::OpenLoop { per_second: rate.into() }).await?;
    let far = halves[1].connect(Workload::OnCommand).await?;
    let others = ResourceProbe(halves.iter().flat_map(|half| half.server.probe().0).collect());
    let listeners = 2 * halves[0].logins.len();
    sleep(SETTLING).await;
    let (of_owner, of_others) = (owner.start_meter()?, others.start_meter()?);
    sleep(time).await;
    let (silent_owner, silent_others) = (of_owner.read()?.server, of_others.read()?.server);

    let of_others = others.start_meter()?;
    let talking = async {
        near.start();
        sleep(time).await;
        near.finish().await;
        far.wait_delivered(near.counts().delivered).await
    };
    let talk = near.measure(owner, talking).await?;
    let micros_each = |cores: f64| cores * talk.cpu.seconds * 1e6 / talk.counts.sent as f64;
    print(&format!(
        "| {listeners} | {:.1} % | {:.0} | {:.2} | {:.1} | {:.1} |",
        silent_owner * 100.0,
        micros_each(talk.cpu.server - silent_owner),
        micros_each(of_others.read()?.server - silent_others) / listeners as f64,
        talk.latency.p50,
        talk.latency.p99,
    ));
    near.problems().or(far.problems()).map_or(Ok(()), |problems| bail!(problems))
}
