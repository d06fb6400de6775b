//! Compares the CPU time of two servers for the same work. Short alternating turns let other load on the machine affect both alike, and
//! each room has one message at a time, so that no server can combine writes.

use anyhow::{Result, ensure};
use clap::Args;
use protocol::entry::Durability;

use super::{
    clients::{Clients, Workload},
    median, print_head,
};
use crate::{
    peers::baseline,
    print,
    server::{Build, free_address},
    target::{Seating, Target},
};

/// Users of `guard`.
const PEOPLE: usize = 20;
/// Clients in its room: enough for deliveries to dominate the cost of a message.
const MEMBERS: usize = 400;
/// Its turns, and the messages of each.
const TURNS: usize = 7;
const MESSAGES: usize = 100;

#[derive(Debug, Args)]
pub(crate) struct GuardOptions {
    /// Most CPU time of a delivery, as a multiple of the baseline server's.
    #[arg(long)]
    at_most: f64,
}

#[derive(Debug, Args)]
pub(crate) struct TelemetryOptions {
    /// Rounds, each with newly started servers.
    #[arg(long, default_value_t = 20)]
    rounds: usize,
    /// Turns of each server in a round.
    #[arg(long, default_value_t = 8)]
    turns: usize,
    /// Messages in each room in one turn.
    #[arg(long, default_value_t = 100)]
    messages: usize,
    /// Rooms with two members.
    #[arg(long, default_value_t = 50)]
    rooms: usize,
}

/// Compares the CPU time of a delivery with that of the baseline server, within seconds and in any build.
///
/// # Errors
/// When a delivery costs more than the options allow.
pub(crate) async fn guard(build: &Build, options: &GuardOptions) -> Result<()> {
    // The baseline server does not coalesce writes either.
    let rookery = Target::rookery(&build.with(&["rooms.pacing=0"]), PEOPLE).await?;
    let targets = [baseline::target(PEOPLE), rookery.with_rooms(Durability::Ephemeral).await?];
    let turns = compare(&targets, Seating::OneRoom(MEMBERS), TURNS, MESSAGES).await?;
    let [bare, rookery] = [0, 1].map(|side| median(&turns, |cpu_us| cpu_us[side]));
    let ratio = median(turns, |[bare, rookery]| rookery / bare);
    let found = format!(
        "a delivery in a room of {MEMBERS} costs {rookery:.1} µs of CPU, with the baseline server {bare:.1} µs: {ratio:.2} times as much"
    );
    print(&found);
    ensure!(ratio <= options.at_most, "{found}; at most {} times is allowed", options.at_most);
    Ok(())
}

/// The cost of an unsampled message when a trace collector is configured, in rooms with two members, where fan-out can't hide it.
pub(crate) async fn telemetry(build: &Build, options: &TelemetryOptions) -> Result<()> {
    let TelemetryOptions { rounds, turns, messages, rooms } = *options;
    // Nothing is exported, so nothing has to listen there.
    let endpoint = format!("telemetry.endpoint=http://{}", free_address()?);
    let traced = build.with(&[&endpoint, "telemetry.ratio=0", "telemetry.extra_per_second=0"]).apart()?;
    // Two processes of the same program differ by more than that cost as long as they run, so each round starts new ones.
    let stopped = async |build| {
        let mut target = Target::rookery(build, rooms).await?.with_rooms(Durability::Ephemeral).await?;
        target.stop().map(|()| target)
    };
    let targets = [stopped(build).await?, stopped(&traced).await?];
    let mut found = Vec::new();
    for _ in 0..rounds {
        let all = compare(&targets, Seating::Rooms { rooms, members: 2 }, turns, messages).await?;
        // The mean of all turns, because the kernel counts CPU time in steps of 10 ms.
        found.push([0, 1].map(|side| all.iter().map(|cpu_us| cpu_us[side]).sum::<f64>() / turns as f64));
    }
    let [without, with] = [0, 1].map(|side| median(&found, |cpu_us| cpu_us[side]));
    let mut ratios: Vec<f64> = found.iter().map(|[without, with]| with / without).collect();
    ratios.sort_by(f64::total_cmp);
    let (ratio, low, high) = (median(&ratios, |ratio| *ratio), ratios[rounds / 4], ratios[rounds * 3 / 4]);
    print_head(
        &format!("{rooms} ephemeral rooms of two; medians of {rounds} rounds (middle half of all)"),
        "| µs CPU per delivery without a collector | with one | ratio |",
    );
    print(&format!("| {without:.2} | {with:.2} | {ratio:.3} ({low:.3} to {high:.3}) |"));
    Ok(())
}

/// Runs turns of so many messages in each room. Returns the microseconds of CPU for each delivery of both servers, turn by turn.
async fn compare(
    targets: &[Target; 2],
    seating: Seating,
    turns: usize,
    messages: usize,
) -> Result<Vec<[f64; 2]>> {
    let mut sides = Vec::new();
    for target in targets {
        let clients = Clients { sample_every: usize::MAX, ..Clients::seated(target, seating)? };
        sides.push((clients.connect(Workload::OnCommand).await?, clients.server));
    }
    let mut all = vec![[0.0; 2]; turns + 1];
    for (turn, cpu_us) in all.iter_mut().enumerate() {
        // The servers alternate in going first, so that neither always runs after the other.
        for side in if turn % 2 == 0 { [1, 0] } else { [0, 1] } {
            let (crowd, server) = &sides[side];
            let exchanges = async {
                for _ in 0..messages {
                    crowd.exchange(1).await?;
                }
                Ok(())
            };
            cpu_us[side] = crowd.measure(&server.probe(), exchanges).await?.cpu_us();
        }
    }
    Ok(all.split_off(1)) // the first turn warms up
}
