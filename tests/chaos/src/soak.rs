//! A soak test: a cluster runs for hours without faults, under the usual workload and with [visitors](crate::workload) who come and go.
//! The promises have to hold, and each server's use of resources has to [level off](levels).

mod levels;

use std::{path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use rookery_test_support::Random;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until},
};

pub use self::levels::Levels;
use self::levels::{PERIODS, Sample};
use crate::{
    cluster::{Cluster, Options},
    network::Network,
    progress::say,
    report::Report,
    run::{Recording, calm, version_of},
    servers::watch_health,
    usage,
    workload::{Access, Size, visitors},
};

/// Samples of each server in one period.
const SAMPLES: u32 = 10;

/// What to do.
#[derive(Debug, Clone, clap::Args)]
pub struct SoakPlan {
    /// The program `rookery`.
    #[arg(long)]
    pub program: PathBuf,
    /// How long users are active.
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u32).range(1..=24 * 60))]
    pub minutes: u32,
    /// Repeats the workload of an earlier run. Default: a random one.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Where the history and the report go. Default: a folder in the temporary folder.
    #[arg(long)]
    pub folder: Option<PathBuf>,
}

/// Runs three servers with a database, and returns their levels and the checker's report.
///
/// # Errors
/// When the run could not be carried out, or a visit has failed.
pub async fn run(plan: SoakPlan, seed: u64) -> Result<(Levels, Report)> {
    say(&format!("seed {seed}"));
    let mut random = Random(seed);
    let folder = plan.folder.unwrap_or_else(|| std::env::temp_dir().join(format!("rookery-soak-{seed}")));
    let program =
        plan.program.canonicalize().with_context(|| format!("{} does not exist", plan.program.display()))?;
    let mut recording = Recording::start(seed, version_of(&program)?, folder)?;
    let options = Options {
        network: Network::Loopback,
        folder: recording.folder.0.canonicalize()?.join("servers"),
        program,
        released: None,
        servers: 3,
        database_nodes: 1,
        clocks: false,
        bug: None,
        power: false,
        further_seed: None,
    };
    let cluster = Arc::new(Cluster::start(options, recording.operations.clone()).await?);
    let mut helpers = JoinSet::new();
    helpers.spawn(watch_health(cluster.health.clone()));
    helpers.spawn(usage::sample(Arc::clone(&cluster)));
    let (size, access) =
        (Size { users: 16, watchers: 8, rooms: 8, rate: 20.0 }, Access::Relayed(cluster.balancer()));
    let mut workload = recording.workload(&size, &access, &mut random).await?;
    let early = cluster.common.rooms.lock().expect("no holder panics").set(&recording.run.rooms);
    early.into_iter().for_each(|claim| recording.operations.record(claim));

    let time = Duration::from_mins(plan.minutes.into());
    let (levels, visits) = tokio::join!(measure(&cluster, time), visitors::run(access, random.fork(), time));
    let levels = levels?;
    std::fs::write(recording.folder.0.join("levels.md"), levels.to_string())?;

    recording.run.calm_from = recording.operations.now();
    workload.calm();
    calm().await;
    workload.settle().await?;
    cluster.source().await.write(&recording.run.rooms, &recording.folder.stored()).await?;
    helpers.shutdown().await;
    let report = recording.finish(workload)?;
    say(&visits.with_context(|| report.to_string())?);
    Ok((levels, report))
}

async fn measure(cluster: &Cluster, time: Duration) -> Result<Levels> {
    let (mut due, period) = (Instant::now(), time / PERIODS);
    let mut levels = Levels::new(period);
    for number in 1..=PERIODS {
        let mut servers = vec![Vec::new(); cluster.servers.len()];
        for _ in 0..SAMPLES {
            due += period / SAMPLES;
            sleep_until(due).await;
            for (server, samples) in cluster.servers.iter().zip(&mut servers) {
                samples.push(Sample::parse(&server.lock().await.metrics().await?)?);
            }
        }
        say(&format!("period {number} of {PERIODS}: {}", levels.add(&servers)));
    }
    Ok(levels)
}
