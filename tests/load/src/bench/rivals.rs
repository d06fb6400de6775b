//! Compares Rookery with chat servers that store history. Their throughput differs too much for the fixed loads of
//! [`peer_comparison`](super::peer_comparison), so each gets the same low rate, and then its own highest rate.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use clap::Args;

use super::{
    clients::{Clients, Workload},
    comparison_table::ComparisonTable,
    highest_rate::{RateOptions, RateSearch, Step},
};
use crate::{
    peers::{ejabberd, rival::Rival, synapse},
    print, progress,
    server::Build,
};

/// Messages a second while each room gets one, which fills the server's caches.
const WARM_UP_RATE: f64 = 10.0;
/// Messages a second that every server can handle.
const LOW_RATE: f64 = 3.0;
/// The low rate lasts as long as so many steps, so that it has enough messages.
const LOW_RATE_STEPS: u32 = 6;

#[derive(Debug, Args)]
pub(crate) struct RivalsOptions {
    /// Users, each with one client.
    #[arg(long, default_value_t = 200)]
    people: usize,
    /// Sizes of rooms, measured one after the other.
    #[arg(long, value_delimiter = ',', default_values_t = [2, 10])]
    members: Vec<usize>,
    #[command(flatten)]
    search: RateOptions,
}

/// The results of one server with one size of room; empty if it has failed.
#[derive(Default)]
struct Outcome {
    low: Option<Step>,
    highest: Vec<Option<Step>>,
}

/// Runs all measurements and prints the table.
pub(crate) async fn run(build: &Build, options: &RivalsOptions) -> Result<()> {
    let RivalsOptions { people, ref members, ref search } = *options;
    ensure!(
        people > 0 && members.iter().all(|size| people.is_multiple_of(*size)),
        "--people must be a multiple of each of --members"
    );
    progress("Installing ejabberd and Synapse, and creating users and rooms.");
    let rivals = [
        Rival::rookery(build, people, members).await?,
        ejabberd::prepare(people, members).context("ejabberd")?,
        synapse::prepare(people, members).await.context("Synapse")?,
    ];
    let mut table = ComparisonTable::new(&rivals.each_ref().map(|rival| rival.target.clone()));
    let mut other_cores = Vec::new();
    for (index, size) in members.iter().enumerate() {
        let (title, mut outcomes) = (format!("{} × {size}", people / size), Vec::new());
        for rival in &rivals {
            progress(&format!("{}, {title}", rival.target.name));
            let outcome = measure(rival, index, options).await;
            outcomes.push(table.ok_or_note(&rival.target.name, &title, outcome).unwrap_or_default());
        }
        let steps =
            outcomes.iter().flat_map(|outcome| outcome.highest.iter().chain([&outcome.low])).flatten();
        other_cores.extend(steps.map(|step| step.measured.cpu.others));
        add_rows(&mut table, &title, &outcomes);
    }
    print(&table.to_markdown(&search.to_string(), &other_cores));
    Ok(())
}

/// Starts the server for the rooms with this index of size. Fails unless each message has reached all members and the database.
async fn measure(rival: &Rival, index: usize, options: &RivalsOptions) -> Result<Outcome> {
    let clients = Clients::new(&rival.target, rival.logins[index].clone())?;
    let stored_before = (rival.count_stored)(&clients.server)?;
    let (crowd, probe) = (clients.connect(Workload::InTurn).await?, clients.server.probe());
    let search = RateSearch { crowd: &crowd, probe: &probe, options: &options.search };
    let rooms = options.people / options.members[index];
    search.step(WARM_UP_RATE, Duration::from_secs_f64(rooms as f64 / WARM_UP_RATE)).await?;
    let low = search.step(LOW_RATE, options.search.step_time() * LOW_RATE_STEPS).await?;
    // Begins with the rate that would take one core.
    let highest = search.rounds(low.rate() / low.measured.cpu.server.max(0.001)).await?;
    let sent = crowd.counts().sent;
    crowd.wait_delivered(sent * options.members[index] as u64).await?;
    search.finish().await?;
    let stored = (rival.count_stored)(&clients.server)? - stored_before;
    ensure!(stored == sent, "the database has {stored} of {sent} messages");
    progress(&format!("  all {sent} messages are delivered and stored"));
    Ok(Outcome { low: Some(low), highest })
}

fn add_rows(table: &mut ComparisonTable, title: &str, outcomes: &[Outcome]) {
    let low = Vec::from_iter(outcomes.iter().map(|outcome| Vec::from_iter(outcome.low)));
    table.ratios(&format!("{title}, {LOW_RATE} messages/s: µs CPU per message"), &low, Step::cpu_us);
    table.medians(
        "p50 / p95 ms",
        &low,
        &[|step| step.measured.latency.p50, |step| step.measured.latency.p95],
    );
    table.ratios("MiB of memory", &low, |step| step.mib);

    let rounds = Vec::from_iter(outcomes.iter().map(|outcome| outcome.highest.clone()));
    table.ratios(&format!("{title}, highest rate: messages/s"), &rounds, |best| {
        best.as_ref().map_or(0.0, Step::rate)
    });
    let best: Vec<Vec<Step>> = rounds.into_iter().map(|own| own.into_iter().flatten().collect()).collect();
    table.ratios("µs CPU per message", &best, Step::cpu_us);
    table.ratios("MiB of memory", &best, |step| step.mib);
    table.medians(
        "cores: server / clients",
        &best,
        &[|step| step.measured.cpu.server, |step| step.measured.cpu.own],
    );
}
