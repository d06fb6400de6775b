//! One server restarts under a [`Crowd`]. Records what the people on the other servers notice, and what those servers read.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use anyhow::{Context, Result};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{
    cluster::Cluster,
    history::{CrowdRestart, Operation},
    workload::{
        Access,
        crowd::{ConnectedCrowd, Crowd, ROOMS},
    },
};

/// Between two messages in each busy room.
const PACE: Duration = Duration::from_secs(1);
/// For so long before the restart, the reads are counted that the rest of the workload causes.
const BASELINE: Duration = Duration::from_secs(5);
/// Longest wait for a message, and for the last counts.
const PATIENCE: Duration = Duration::from_secs(15);

/// The server is away for `duration`, and the crowd stays for as long again.
pub(super) async fn run(
    cluster: &Cluster,
    crowd: &Crowd,
    victim: usize,
    duration: Duration,
) -> Result<Option<String>> {
    let count = cluster.servers.len();
    let servers: Vec<_> = (0..count).map(|turn| preferring(cluster, victim, turn)).collect();
    let crowd = crowd.connect(&servers).await?;

    let (first, began) = (reads_of_others(cluster, victim).await?, Instant::now());
    while_speaking(&crowd, sleep(BASELINE)).await?;
    let (before, baseline) = (reads_of_others(cluster, victim).await?, began.elapsed());
    let restart = async {
        let mut server = cluster.servers[victim].lock().await;
        let status = server.stop().await?;
        sleep(duration).await;
        server.start().await?;
        sleep(duration).await;
        anyhow::Ok(status.success().then(|| server.name.clone()))
    };
    let (restarted, slowest) = while_speaking(&crowd, restart).await?;
    let (restarted, stale_counts) = (restarted?, crowd.stale_counts(PATIENCE).await);
    let reads = reads_of_others(cluster, victim).await?.saturating_sub(before);
    let baselines = (began.elapsed() - baseline).div_duration_f64(baseline);
    cluster.common.operations.record(Operation::CrowdRestart(CrowdRestart {
        clients: crowd.clients(),
        rooms: ROOMS as u64,
        lost_connections: crowd.lost_connections(true),
        wrong_counts: crowd.wrong_counts(),
        stale_counts,
        slowest_delivery: slowest.as_micros() as u64,
        reads,
        usual_reads: (before.saturating_sub(first) as f64 * baselines) as u64,
    }));
    let moved = crowd.lost_connections(false);
    Ok(restarted.filter(|_| moved > 0).map(|name| format!("{name} restarted, and ended {moved} connections")))
}

/// Leads to the server that is `turn` places after the victim. The victim's own people go on to the next one while it is not ready.
fn preferring(cluster: &Cluster, victim: usize, turn: usize) -> Access {
    let [(own, is_ready), (next, _)] =
        [turn, turn + 1].map(|turn| cluster.health[(victim + turn) % cluster.health.len()].clone());
    Access::Relayed(Arc::new(move || {
        Some(if turn > 0 || is_ready.load(Ordering::Relaxed) { own } else { next })
    }))
}

/// Sends messages until `work` has ended. Also returns the longest time from sending one until the bystanders had it.
async fn while_speaking<T>(crowd: &ConnectedCrowd, work: impl Future<Output = T>) -> Result<(T, Duration)> {
    let done = std::sync::OnceLock::new();
    let speak = async {
        let mut slowest = Duration::ZERO;
        while done.get().is_none() {
            let began = Instant::now();
            // One that takes too long counts as slow.
            timeout(PATIENCE, crowd.speak()).await.unwrap_or(Ok(()))?;
            slowest = slowest.max(began.elapsed());
            sleep_until(began + PACE).await;
        }
        anyhow::Ok(slowest)
    };
    let work = async {
        let result = work.await;
        done.get_or_init(|| ());
        result
    };
    let (result, slowest) = tokio::join!(work, speak);
    Ok((result, slowest?))
}

/// The reads that the database has answered for all servers but the victim.
async fn reads_of_others(cluster: &Cluster, victim: usize) -> Result<u64> {
    let mut reads = 0;
    for (_, server) in cluster.servers.iter().enumerate().filter(|(index, _)| *index != victim) {
        let metrics = server.lock().await.metrics().await?;
        let count = metrics.lines().find_map(|line| line.strip_prefix("rookery_store_reads_total "));
        reads += count.context("a server does not count its reads")?.parse::<u64>()?;
    }
    Ok(reads)
}
