//! Measures the cost of presence over real gossip, and the delay until a change is seen. All nodes run in this process,
//! each with its own sockets, gossip thread, and a runtime of one thread for links and the directory.
//!
//! `cargo bench -p rookery-cluster --bench gossip -- [--nodes 10] [--seconds 20] [--changes 5000]`
//!
//! `--changes` is the number of changes a second of all nodes together; without it, several rates are measured. Every
//! change is timed on every other node, from the call that makes it until the directory reports it. CPU time is read
//! from `/proc`, and 0 where that doesn't exist; the thread that makes the changes is not counted.

#![allow(clippy::unwrap_used, clippy::print_stdout, missing_docs, reason = "a failure ends the measurement")]

#[path = "../tests/presence/node.rs"]
mod node;

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    thread::sleep,
    time::{Duration, Instant},
};

use actors::{Clock, ClusterHandler, PeerId};
use node::{Common, Elapsed, Node};
use protocol::{Millis, UserId, client::PresenceStatus};
use rookery_cluster::gossip::{INTERVAL, RejectReason};
use rookery_test_support::switch::NodeAddresses;
use telemetry::TraceContext;

/// Users of each node.
const USERS: u64 = 10_000;
/// Rates that are measured without `--changes`, in changes a second of all nodes together.
const RATES: [u64; 4] = [0, 1_000, 5_000, 20_000];
/// Interval between checks for due changes.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Duration of the warm-up before each measurement, at the same rate. It is long enough to write every slot of the
/// published presence once.
const WARM_UP: Duration = Duration::from_secs(15);
/// Longer delays are counted as this one, in milliseconds.
const MAX_DELAY_MS: usize = 10_000;
/// Time limit for the nodes to find each other, and for the last changes to be seen.
const DEADLINE: Duration = Duration::from_secs(30);

fn main() {
    let arguments: Vec<_> = std::env::args().collect();
    let number = |name: &str| {
        let value = arguments.iter().skip_while(|argument| *argument != name).nth(1);
        value.map(|value| value.parse::<u64>().unwrap())
    };
    // `cargo test --all-targets` runs this too, and only needs to see that it works.
    let is_bench = arguments.iter().any(|argument| argument == "--bench");
    let nodes = number("--nodes").unwrap_or(if is_bench { 10 } else { 3 });
    let seconds = number("--seconds").unwrap_or(if is_bench { 20 } else { 1 });
    let rates = number("--changes").map_or(RATES.to_vec(), |rate| vec![rate]);
    let cluster = TestCluster::start(nodes);
    println!("{nodes} nodes of {USERS} users, {seconds} s each\n");
    println!(
        "| changes/s | CPU of gossip | CPU of directory and links | sent, KB/s (highest) | seen after p50 | p99 | all | never seen | \
         gaps, snapshots requested, dropped |"
    );
    println!("|---|---|---|---|---|---|---|---|---|");
    let mut next = 0;
    for rate in rates {
        cluster.measure(rate, Duration::from_secs(seconds), &mut next);
    }
}

struct TestCluster {
    clock: Arc<Elapsed>,
    nodes: Vec<(Node, Arc<Watcher>)>,
    _folder: tempfile::TempDir,
}

impl TestCluster {
    /// Starts the nodes, and waits until each knows the users of all.
    fn start(count: u64) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let clock = Arc::new(Elapsed(Instant::now()));
        let mut nodes: Vec<(Node, Arc<Watcher>)> = Vec::new();
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        for index in 0..count {
            let addresses = NodeAddresses { gossip: any, link: any, advertise: any.ip() };
            let seeds = nodes.iter().take(2).map(|(node, _)| node.cluster.gossip_addr().to_string());
            let (folder, seeds) = (folder.path(), seeds.collect());
            let common = Common { folder, clock: Arc::clone(&clock), interval: INTERVAL, seeds };
            let watcher = Arc::new(Watcher::new(index, Arc::clone(&clock)));
            let node =
                Node::start(&format!("n{index}"), addresses, common, Arc::clone(&watcher) as _).unwrap();
            nodes.push((node, watcher));
        }
        let cluster = Self { clock, nodes, _folder: folder };
        cluster.until("all nodes are ready", |node, _| node.cluster.is_ready());
        let now = cluster.clock.now();
        for index in 0..count * USERS {
            cluster.nodes[(index % count) as usize].0.change(user(index, count), PresenceStatus::Online, now);
        }
        cluster.until("all users are known", |node, _| node.cluster.presence().online_users == count * USERS);
        cluster
    }

    fn until(&self, what: &str, mut condition: impl FnMut(&Node, &Watcher) -> bool) {
        let started_at = Instant::now();
        while !self.nodes.iter().all(|(node, watcher)| condition(node, watcher)) {
            assert!(started_at.elapsed() < DEADLINE, "not in time: {what}");
            sleep(POLL_INTERVAL);
        }
    }

    /// Makes changes at a constant rate for this time, and returns their number. `next` is the number of the next
    /// change; changes go through all users of all nodes in turn.
    fn change(&self, rate: u64, span: Duration, next: &mut u64) -> u64 {
        const STATUSES: [PresenceStatus; 4] =
            [PresenceStatus::Away, PresenceStatus::Dnd, PresenceStatus::Offline, PresenceStatus::Online];
        let count = self.nodes.len() as u64;
        let (started_at, mut made) = (Instant::now(), 0);
        while started_at.elapsed() < span {
            let due = (started_at.elapsed().as_secs_f64() * rate as f64) as u64;
            let now = self.clock.now();
            while made < due {
                let status = STATUSES[(*next / (count * USERS) % 4) as usize];
                self.nodes[(*next % count) as usize].0.change(user(*next, count), status, now);
                made += 1;
                *next += 1;
            }
            sleep(POLL_INTERVAL);
        }
        made
    }

    fn measure(&self, rate: u64, span: Duration, next: &mut u64) {
        // A test run is too short for a whole warm-up.
        self.change(rate, WARM_UP.min(span), next);
        // Changes of the warm-up and of the measurement must not share a millisecond, because their time tells them
        // apart.
        sleep(POLL_INTERVAL);
        self.nodes.iter().for_each(|(_, watcher)| watcher.reset());
        let (started_at, before) = (Instant::now(), self.usage());
        let made = self.change(rate, span, next);
        let (seconds, after) = (started_at.elapsed().as_secs_f64(), self.usage());
        let others = self.nodes.len() as u64 - 1;
        let seen = || self.nodes.iter().map(|(_, watcher)| watcher.seen()).sum::<u64>();
        let waiting = Instant::now();
        while seen() < made * others && waiting.elapsed() < DEADLINE {
            sleep(POLL_INTERVAL);
        }
        let delays = Delays::of(self.nodes.iter().map(|(_, watcher)| &**watcher));
        let count = self.nodes.len() as f64;
        let share = |ns: u64| ns as f64 / 1e7 / seconds / count;
        let sent: Vec<_> =
            after.sent.iter().zip(&before.sent).map(|(a, b)| (a - b) as f64 / 1e3 / seconds).collect();
        println!(
            "| {:.0} | {:.2} % | {:.2} % | {:.0} ({:.0}) | {} ms | {} ms | {} ms | {} | {}, {}, {} |",
            made as f64 / seconds,
            share(after.gossip_ns - before.gossip_ns),
            share(after.node_ns - before.node_ns),
            sent.iter().sum::<f64>() / count,
            sent.iter().copied().fold(0.0, f64::max),
            delays.percentile(0.5),
            delays.percentile(0.99),
            delays.percentile(1.0),
            (made * others).saturating_sub(seen()),
            after.gaps - before.gaps,
            after.snapshot_requests - before.snapshot_requests,
            after.dropped - before.dropped,
        );
    }

    fn usage(&self) -> Usage {
        let mut usage = Usage { gossip_ns: cpu_ns("gossip"), node_ns: cpu_ns("node "), ..Usage::default() };
        for (node, _) in &self.nodes {
            let (gossip, presence) = (node.cluster.gossip(), node.cluster.presence());
            usage.sent.push(gossip.bytes_out.load(Relaxed));
            usage.gaps += presence.sync.gaps;
            usage.snapshot_requests += presence.sync.asked;
            usage.dropped += gossip.values_dropped.load(Relaxed) + gossip.unsent.load(Relaxed);
            usage.dropped += RejectReason::ALL.into_iter().map(|reason| gossip.rejected(reason)).sum::<u64>();
        }
        usage
    }
}

/// The resources that all nodes have used since they started.
#[derive(Default)]
struct Usage {
    gossip_ns: u64,
    node_ns: u64,
    /// Bytes sent in gossip datagrams, for each node.
    sent: Vec<u64>,
    gaps: u64,
    snapshot_requests: u64,
    /// Dropped datagrams and values.
    dropped: u64,
}

/// A user id that looks random, and contains the number of its node.
fn user(index: u64, nodes: u64) -> UserId {
    let (node, number) = (index % nodes, index / nodes % USERS);
    let spread = (number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    UserId::from_u128(
        u128::from(spread) << 64 | u128::from(spread.rotate_left(32) ^ node) << 8 | u128::from(node),
    )
}

fn node_of(user: UserId) -> u64 {
    (user.as_u128() & 0xff) as u64
}

/// Measures when the directory of one node reports changes of other nodes' users.
struct Watcher {
    node: u64,
    clock: Arc<Elapsed>,
    since: AtomicU64,
    delays: Vec<AtomicU64>,
}

impl Watcher {
    fn new(node: u64, clock: Arc<Elapsed>) -> Self {
        let delays = (0..=MAX_DELAY_MS).map(|_| AtomicU64::new(0)).collect();
        Self { node, clock, since: AtomicU64::new(u64::MAX), delays }
    }

    /// Discards earlier results, and counts only changes made from now on.
    fn reset(&self) {
        self.delays.iter().for_each(|count| count.store(0, Relaxed));
        self.since.store(self.clock.now(), Relaxed);
    }

    fn seen(&self) -> u64 {
        self.delays.iter().map(|count| count.load(Relaxed)).sum()
    }
}

impl ClusterHandler for Watcher {
    fn link_up(&self, _: PeerId) {}
    fn link_lost(&self, _: PeerId) {}
    fn peer_gone(&self, _: PeerId) {}
    fn received(&self, _: PeerId, _: &[u8], _: TraceContext) {}
    fn rejoined(&self) {}
    fn users_dropped(&self, _: Vec<UserId>, _: Millis) {}
    fn placement_changed(&self) {}

    fn status_changed(&self, user: UserId, _: PresenceStatus, at: Millis) {
        if node_of(user) != self.node && at >= self.since.load(Relaxed) {
            let delay = self.clock.now().saturating_sub(at) as usize;
            self.delays[delay.min(MAX_DELAY_MS)].fetch_add(1, Relaxed);
        }
    }
}

/// Number of changes by their delay in milliseconds, on all nodes together.
struct Delays(Vec<u64>);

impl Delays {
    fn of<'a>(watchers: impl Iterator<Item = &'a Watcher>) -> Self {
        let mut all = vec![0; MAX_DELAY_MS + 1];
        for watcher in watchers {
            all.iter_mut().zip(&watcher.delays).for_each(|(sum, count)| *sum += count.load(Relaxed));
        }
        Self(all)
    }

    /// The delay in milliseconds within which this fraction of the changes was seen.
    fn percentile(&self, part: f64) -> usize {
        let wanted = (self.0.iter().sum::<u64>() as f64 * part).ceil() as u64;
        let mut seen = 0;
        let reached = |count: &u64| {
            seen += count;
            seen >= wanted
        };
        self.0.iter().position(reached).unwrap_or(MAX_DELAY_MS)
    }
}

/// CPU time of all threads whose name begins with `name`, in nanoseconds.
fn cpu_ns(name: &str) -> u64 {
    let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let read = |task: std::fs::DirEntry| {
        let comm = std::fs::read_to_string(task.path().join("comm")).ok()?;
        let stat = std::fs::read_to_string(task.path().join("schedstat")).ok()?;
        comm.starts_with(name).then(|| stat.split(' ').next()?.parse::<u64>().ok()).flatten()
    };
    tasks.filter_map(read).sum()
}
