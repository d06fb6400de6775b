//! Memory that the server needs for a reader that has stopped, while others continue; and whether that reader receives everything later.

use std::time::{Duration, Instant};

use anyhow::Result;
use clap::Args;
use protocol::entry::Durability;
use tokio::time::sleep;

use super::{
    clients::{Clients, MESSAGES, Workload},
    print_head,
};
use crate::{
    engine::{crowd::Crowd, scan::MessageFormat, virtual_user::UserCommand},
    print,
    server::Build,
    target::{Target, in_turn},
};

/// Other readers in the room.
const READERS: usize = 10;
/// Long deadlines, so that the server does not disconnect the stopped reader.
const LONG_DEADLINES: [&str; 2] = ["limits.write_deadline_s=3600", "limits.heartbeat_s=3600"];
/// Short messages that are sent at once; the readers have received them before the next ones.
const AT_ONCE: usize = 32;
/// Bytes of long messages that are sent at once: less than any server buffers for a reader.
const AT_ONCE_BYTES: usize = 128 * 1024;
/// How often the server's memory is measured.
const MEMORY_SAMPLES: usize = 50;
/// A reader that receives nothing for so long will receive no more.
const SILENCE: Duration = Duration::from_secs(3);

#[derive(Debug, Args)]
pub(crate) struct StoppedReaderOptions {
    /// MiB of messages that are sent while the reader has stopped.
    #[arg(long, default_value_t = 20)]
    mib: usize,
}

/// The result of one run.
#[derive(Debug, Clone, Copy)]
pub(super) struct StoppedReaderResult {
    /// Highest growth of the server's memory.
    pub(super) growth_kib: u64,
    /// Latency of the other readers.
    pub(super) p99_ms: f64,
    /// The percentage of all messages that the stopped reader received once it continued, and the seconds it took.
    pub(super) caught_up: Option<(f64, f64)>,
}

/// Runs the measurement and prints the table.
pub(crate) async fn run(build: &Build, options: &StoppedReaderOptions) -> Result<()> {
    let target = Target::rookery(&build.with_defaults(&LONG_DEADLINES), 1).await?;
    let target = target.with_rooms(Durability::Durable).await?;
    let (readers, bytes) = (readers(&target, MESSAGES.chars)?, options.mib * 1024 * 1024);
    // A first run for what the server allocates only once: its page cache is full after some 60,000 messages.
    send(&readers, bytes / 2, None).await?;
    let results = alone_and_beside_stopped(&readers, bytes).await?;
    print_head(
        &format!("{} messages to a durable room with {READERS} readers", bytes / MESSAGES.chars),
        "| readers | memory growth KiB | p99 ms of the others | caught up |",
    );
    for (name, result) in ["all read", "one more has stopped"].iter().zip(results) {
        let caught_up = result.caught_up.map(|(percent, took)| format!("{percent:.0} % in {took:.1} s"));
        let (growth, p99) = (result.growth_kib, result.p99_ms);
        print(&format!("| {name} | {growth} | {p99:.1} | {} |", caught_up.unwrap_or_default()));
    }
    Ok(())
}

/// The readers that don't stop: clients of one user, whose messages have so many characters.
pub(super) fn readers(target: &Target, chars: usize) -> Result<Clients> {
    let clients = Clients::new(target, in_turn(&target.layouts.shared_room[..1], READERS))?;
    Ok(Clients { format: MessageFormat { chars, ..MESSAGES }, ..clients })
}

/// Sends so many bytes to the readers, and then again while one more has stopped.
pub(super) async fn alone_and_beside_stopped(
    readers: &Clients,
    bytes: usize,
) -> Result<[StoppedReaderResult; 2]> {
    let alone = send(readers, bytes, None).await?;
    let one = Clients { logins: in_turn(&readers.logins, 1), ..readers.clone() };
    let stopped = one.connect(Workload::OnCommand).await?;
    Ok([alone, send(readers, bytes, Some(&stopped)).await?])
}

/// Sends messages as fast as the readers receive them.
async fn send(readers: &Clients, bytes: usize, stopped: Option<&Crowd>) -> Result<StoppedReaderResult> {
    let (crowd, probe) = (readers.connect(Workload::OnCommand).await?, readers.server.probe());
    sleep(Duration::from_secs(1)).await;
    if let Some(stopped) = stopped {
        stopped.command(UserCommand::StopReading { every: 1, time: Duration::MAX });
    }
    let at_once = (AT_ONCE_BYTES / readers.format.chars).clamp(1, AT_ONCE);
    let times = bytes / readers.format.chars / at_once;
    let (before, mut most) = (probe.resident_kib()?, 0);
    let exchanges = async {
        for time in 1..=times {
            crowd.exchange(at_once).await?;
            if time % times.div_ceil(MEMORY_SAMPLES) == 0 || time == times {
                most = most.max(probe.resident_kib()?);
            }
        }
        Ok(())
    };
    let p99_ms = crowd.measure(&probe, exchanges).await?.latency.p99;
    readers.print_problems(&crowd);
    let caught_up = match stopped {
        Some(stopped) => Some(catch_up(stopped, (times * at_once) as u64).await),
        None => None,
    };
    Ok(StoppedReaderResult { growth_kib: most.saturating_sub(before), p99_ms, caught_up })
}

/// Lets the reader continue until it has everything, is disconnected, or receives nothing any more.
async fn catch_up(stopped: &Crowd, messages: u64) -> (f64, f64) {
    let began = Instant::now();
    let (mut received, mut at) = (0, began);
    stopped.command(UserCommand::Listen);
    while received < messages && at.elapsed() < SILENCE && stopped.counts().lost_connections == 0 {
        sleep(Duration::from_millis(1)).await;
        if stopped.counts().delivered > received {
            (received, at) = (stopped.counts().delivered, Instant::now());
        }
    }
    (100.0 * received as f64 / messages as f64, (at - began).as_secs_f64())
}
