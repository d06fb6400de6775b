//! Throughput of a CQL database on nodes that this program starts: conditional writes and messages per second for 1 to
//! 1,000 rooms, with single messages and with group commit; latency at half of that load, next to the driver alone with
//! the same number of conditional writes; the time to start a room; disk and CPU usage.
//!
//! `cargo bench -p rookery-store --bench cql -- [--nodes 3] [--seconds 10] [--rooms 100]`

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a program for people"
)]

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use protocol::{Body, Kind, RoomId, UserId, WriterId};
use rookery_store::{
    RoomLog,
    drivers::scylla::{Replication, ScyllaOptions, ScyllaStore, migrate},
    rules::owner::{AppendBatch, AppendResult, Ownership, claim},
    traits::{
        log::{AppendPermit, MAX_APPEND_ROWS, Row},
        members::DerivedUpdates,
    },
};
use rookery_test_cassandra::{Cluster, ClusterOptions};
use rookery_test_support::Random;
use scylla::{
    client::{session::Session, session_builder::SessionBuilder},
    statement::batch::{Batch as CqlBatch, BatchType},
};
use tokio::sync::Notify;

/// Bytes of text per message.
const TEXT_BYTES: usize = 200;
/// Most queued messages per room; further ones are not generated.
const WAITING: usize = 1024;
/// More messages per second than a database on a small machine can take.
const TOO_MANY: u64 = 60_000;
/// Vocabulary for the texts. The first words are far more frequent, as in natural language (Zipf's law).
const WORDS: u64 = 2_000;
/// Time limit for the database to finish the work of an earlier load.
const SETTLING: Duration = Duration::from_secs(60);
/// JVM options for measurements. The harness's defaults are for tests, and optimise for start-up time and memory.
const JAVA: &[&str] = &[
    "-Xms2g",
    "-Xmx2g",
    "-Xmn512m",
    "-XX:MaxDirectMemorySize=1g",
    "-XX:-UseSerialGC",
    "-XX:+UseParallelGC",
    "-XX:TieredStopAtLevel=4",
];
const YAML: &str = "\
memtable_heap_space: 512MiB
memtable_offheap_space: 512MiB
file_cache_size: 256MiB
key_cache_size: 64MiB
commitlog_segment_size: 32MiB
commitlog_total_space: 2048MiB
concurrent_reads: 32
concurrent_writes: 32
native_transport_max_threads: 64
";
/// Time for the JVM to compile the database's code before anything is measured.
const WARM_UP: Duration = Duration::from_secs(40);

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let number = |name: &str, default: u64| {
        let place = arguments.iter().position(|argument| argument == name);
        place.and_then(|place| arguments.get(place + 1)?.parse().ok()).unwrap_or(default)
    };
    let (nodes, seconds, rooms) = (number("--nodes", 1), number("--seconds", 10), number("--rooms", 0));
    let rooms = if rooms == 0 { vec![1, 10, 100, 1000] } else { vec![usize::try_from(rooms).unwrap()] };
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(Box::pin(run(usize::try_from(nodes).unwrap(), &rooms, Duration::from_secs(seconds))));
}

async fn run(nodes: usize, rooms: &[usize], time: Duration) {
    let java = JAVA.iter().map(|&argument| argument.to_owned()).collect();
    let cluster = ClusterOptions { nodes, java, yaml: YAML.to_owned(), ..Default::default() };
    let cluster = tokio::task::spawn_blocking(move || Cluster::start(cluster));
    let cluster = cluster.await.unwrap().unwrap();
    let options = ScyllaOptions {
        contact_points: cluster.contact_points().iter().map(ToString::to_string).collect(),
        replication: Replication::Simple(u32::try_from(nodes).unwrap()),
        conditional_timeout: Duration::from_secs(20),
        request_timeout: Duration::from_secs(20),
        ..ScyllaOptions::default()
    };
    migrate(&options, 1, &mut |_| {}).await.unwrap();
    println!("{nodes} node(s), a copy on each; messages of {TEXT_BYTES} bytes; {} s a run\n", time.as_secs());
    warm_up(&options).await;
    let bare = Bare::open(&options).await;
    println!("| rooms | group commit | writes/s | messages/s | p50 | p99 | CPU per write |");
    println!("| --- | --- | --- | --- | --- | --- | --- |");
    let session = SessionBuilder::new().known_nodes(&options.contact_points).build().await.unwrap();
    let mut first = 1;
    for rooms in rooms.iter().copied() {
        let store = Arc::new(ScyllaStore::open(&options).await.unwrap());
        let started = start_rooms(&store, first, rooms).await;
        first += rooms as u128;
        let (hands, starts) = started;
        let bare_hands = bare.rooms(first, rooms).await;
        let single = Load { group: 1, rate: TOO_MANY, time };
        let (alone, hands) = single.run(hands).await;
        println!("| {rooms} | no | {alone} |");
        let grouped = Load { group: MAX_APPEND_ROWS, rate: TOO_MANY, time };
        let (most, hands) = grouped.run(hands).await;
        println!("| {rooms} | yes | {most} |");
        settle(&store, &session).await;
        let half = Load { group: MAX_APPEND_ROWS, rate: (most.messages / 2).max(1), time };
        let (under, hands) = half.run(hands).await;
        println!("| {rooms} | yes, half of what groups took | {under} |");
        let half = Load { group: MAX_APPEND_ROWS, rate: (alone.messages / 2).max(1), time };
        for (name, hands) in [("bare driver", bare_hands), ("yes", hands)] {
            settle(&store, &session).await;
            let (under, _) = half.run(hands).await;
            println!("| {rooms} | {name}, half of what single writes took | {under} |");
        }
        println!(
            "| {rooms} | claim to first ack | | | {:.1} ms | {:.1} ms | |",
            starts.at(50),
            starts.at(99)
        );
    }
    if nodes == 1 {
        bytes_on_disk(&cluster, &options).await;
    }
}

/// Sorted durations in milliseconds.
struct Times(Vec<f64>);

impl Times {
    fn new(mut times: Vec<Duration>) -> Self {
        times.sort_unstable();
        Self(times.into_iter().map(|time| time.as_secs_f64() * 1e3).collect())
    }

    fn at(&self, percent: usize) -> f64 {
        let place = (self.0.len() * percent / 100).min(self.0.len().saturating_sub(1));
        self.0.get(place).copied().unwrap_or(f64::NAN)
    }
}

/// A load like the measured ones, whose results are ignored.
async fn warm_up(options: &ScyllaOptions) {
    let store = Arc::new(ScyllaStore::open(options).await.unwrap());
    let (hands, _) = start_rooms(&store, 1_000_000, 100).await;
    let single = Load { group: 1, rate: TOO_MANY, time: WARM_UP / 2 };
    let (_, hands) = single.run(hands).await;
    let grouped = Load { group: MAX_APPEND_ROWS, rate: TOO_MANY / 30, time: WARM_UP / 2 };
    grouped.run(hands).await;
}

/// A text that compresses like natural language: words of random syllables.
fn text(number: u64) -> String {
    let mut random = Random(number);
    let mut text = String::with_capacity(TEXT_BYTES + 16);
    while text.len() < TEXT_BYTES {
        // With a uniformly distributed logarithm, a word's frequency is proportional to 1/rank.
        let mut word = (WORDS as f64).powf(random.fraction()) as u64 * 7_919;
        for _ in 0..1 + word % 3 {
            text.push(char::from(b"bdfghklmnprstvw"[(word % 15) as usize]));
            text.push(char::from(b"aeiou"[(word / 15 % 5) as usize]));
            word /= 75;
        }
        text.push(' ');
    }
    text.truncate(TEXT_BYTES);
    text
}

/// The driver alone, as an upper bound for any store.
struct Bare {
    session: Session,
    table: String,
}

/// A partition written by the driver alone.
struct BareRoom {
    bare: Arc<Bare>,
    batch: CqlBatch,
    seq: i64,
}

impl Bare {
    async fn open(options: &ScyllaOptions) -> Arc<Self> {
        let session = SessionBuilder::new().known_nodes(&options.contact_points).build().await.unwrap();
        let table = format!("{}.bare", options.keyspace);
        let columns = "room bigint, seq bigint, last_seq bigint static, body text, PRIMARY KEY (room, seq)";
        session.query_unpaged(format!("CREATE TABLE {table} ({columns})"), ()).await.unwrap();
        Arc::new(Self { session, table })
    }

    async fn rooms(self: &Arc<Self>, first: u128, rooms: usize) -> Vec<Hand> {
        let mut made = Vec::new();
        for room in (0..rooms).map(|number| first + number as u128) {
            let Self { session, table } = &**self;
            let begin = format!("INSERT INTO {table} (room, last_seq) VALUES ({room}, 0) IF NOT EXISTS");
            session.query_unpaged(begin, ()).await.unwrap();
            let update = format!("UPDATE {table} SET last_seq = ? WHERE room = {room} IF last_seq = ?");
            let insert = format!("INSERT INTO {table} (room, seq, body) VALUES ({room}, ?, ?)");
            let mut batch = CqlBatch::new(BatchType::Unlogged);
            batch.append_statement(session.prepare(update).await.unwrap());
            batch.append_statement(session.prepare(insert).await.unwrap());
            made.push(Hand::Bare(BareRoom { bare: self.clone(), batch, seq: 0 }));
        }
        made
    }
}

impl BareRoom {
    /// Writes a conditional batch with one row.
    async fn append(mut self) -> Self {
        let text = text(self.seq.cast_unsigned());
        let values = ((self.seq + 1, self.seq), (self.seq + 1, text.as_str()));
        self.bare.session.batch(&self.batch, values).await.unwrap();
        self.seq += 1;
        self
    }
}

/// Writes to a room, through the store or the driver alone.
enum Hand {
    Store(Arc<ScyllaStore>, Box<Ownership>),
    Bare(BareRoom),
}

impl Hand {
    async fn append_permit(&self) -> Option<AppendPermit> {
        let Self::Store(store, _) = self else { return None };
        match store.try_append_permit() {
            Some(permit) => Some(permit),
            None => Some(store.append_permit().await),
        }
    }

    /// The maximum number of messages in the next write.
    fn most(&self) -> u64 {
        match self {
            Self::Store(_, owner) => owner.free_rows(),
            Self::Bare(_) => 1,
        }
    }

    async fn append(self, count: u64) -> Self {
        match self {
            Self::Store(store, owner) => {
                let owner = append(&store, owner, count).await;
                Self::Store(store, owner)
            }
            Self::Bare(room) => Self::Bare(room.append().await),
        }
    }
}

/// Claims rooms and appends one message to each, several at a time.
async fn start_rooms(store: &Arc<ScyllaStore>, first: u128, rooms: usize) -> (Vec<Hand>, Times) {
    use futures_util::StreamExt;
    let started: Vec<(Hand, Duration)> = futures_util::stream::iter(0..rooms as u128)
        .map(|number| async move {
            let begun = Instant::now();
            let mut nonce = (first + number) << 32;
            let mut nonces = || {
                nonce += 1;
                nonce
            };
            let found = claim(&**store, RoomId::from_u128(first + number), &mut nonces).await.unwrap();
            let owner = append(store, found.ownership, 1).await;
            (Hand::Store(store.clone(), owner), begun.elapsed())
        })
        .buffer_unordered(4)
        .collect()
        .await;
    let (hands, times): (Vec<_>, Vec<_>) = started.into_iter().unzip();
    (hands, Times::new(times))
}

/// Waits until the database has finished its background work, so that it does not affect the next load.
async fn settle(store: &ScyllaStore, session: &Session) {
    let begun = Instant::now();
    let mut idle_since = None;
    while begun.elapsed() < SETTLING {
        let tasks =
            session.query_unpaged("SELECT progress FROM system_views.sstable_tasks", ()).await.unwrap();
        let is_idle = store.stats().rooms_behind == 0 && tasks.into_rows_result().unwrap().rows_num() == 0;
        let since = *idle_since.get_or_insert_with(Instant::now);
        match is_idle {
            true if since.elapsed() > Duration::from_secs(2) => return,
            true => {}
            false => idle_since = None,
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn append(store: &Arc<ScyllaStore>, owner: Box<Ownership>, count: u64) -> Box<Ownership> {
    let row = |place: u64| Row {
        seq: owner.head() + place,
        epoch: owner.epoch(),
        writer: WriterId::from_u128(7),
        n: owner.head() + place,
        from: UserId::from_u128(1),
        at: 1_700_000_000_000,
        kind: Kind::Message,
        target: None,
        body: Some(Body::text(&text(owner.head() + place)).unwrap()),
        counts: None,
        keeps_mark: false,
    };
    let write_id = (owner.room().as_u128() << 64) | u128::from(owner.head() + 1);
    let batch =
        AppendBatch { rows: (1..=count).map(row).collect(), write_id, derived: DerivedUpdates::default() };
    match owner.append(&**store, batch).await {
        AppendResult::Committed(owner) => owner,
        end => panic!("{end:?}"),
    }
}

/// Messages per second over all rooms, in groups of limited size.
struct Load {
    group: usize,
    rate: u64,
    time: Duration,
}

struct Measured {
    writes: u64,
    messages: u64,
    times: Times,
    cpu: Duration,
}

impl std::fmt::Display for Measured {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (p50, p99) = (self.times.at(50), self.times.at(99));
        let cpu = self.cpu.as_micros();
        write!(f, "{} | {} | {p50:.1} ms | {p99:.1} ms | {cpu} µs", self.writes, self.messages)
    }
}

/// Completed writes and messages.
#[derive(Default)]
struct Done {
    writes: AtomicU64,
    messages: AtomicU64,
}

/// A room's queued messages with their arrival times.
#[derive(Default)]
struct Queue {
    waiting: Mutex<VecDeque<Instant>>,
    came: Notify,
}

impl Load {
    /// Returns rates per second. The CPU time is that of this process, including the load generator.
    async fn run(&self, hands: Vec<Hand>) -> (Measured, Vec<Hand>) {
        let queues: Arc<Vec<Queue>> = Arc::new(hands.iter().map(|_| Queue::default()).collect());
        let (over, done) = (Arc::new(AtomicBool::new(false)), Arc::new(Done::default()));
        let (begun, cpu) = (Instant::now(), cpu_time());
        let rooms = hands.into_iter().enumerate().map(|(place, hand)| {
            let (queues, over, done) = (queues.clone(), over.clone(), done.clone());
            let group = self.group as u64;
            tokio::spawn(async move { talk(hand, &queues[place], group, &over, &done).await })
        });
        let rooms: Vec<_> = rooms.collect();
        self.offer(&queues).await;
        over.store(true, Relaxed);
        queues.iter().for_each(|queue| queue.came.notify_one());
        let (elapsed, cpu) = (begun.elapsed(), cpu_time() - cpu);
        // Later responses do not count for this run.
        let (written, messages) = (done.writes.load(Relaxed), done.messages.load(Relaxed));
        let (mut hands, mut times) = (Vec::new(), Vec::new());
        for room in rooms {
            let (hand, theirs) = room.await.unwrap();
            hands.push(hand);
            times.extend(theirs);
        }
        let second = |count: u64| (count as f64 / elapsed.as_secs_f64()) as u64;
        let messages = second(messages);
        let cpu = cpu / u32::try_from(written.max(1)).unwrap();
        (Measured { writes: second(written), messages, times: Times::new(times), cpu }, hands)
    }

    async fn offer(&self, queues: &[Queue]) {
        let (begun, mut offered, mut place) = (Instant::now(), 0, 0);
        while begun.elapsed() < self.time {
            let due = (begun.elapsed().as_secs_f64() * self.rate as f64) as u64;
            for _ in offered..due {
                let queue = &queues[place % queues.len()];
                place += 1;
                let mut waiting = queue.waiting.lock().unwrap();
                if waiting.len() < WAITING {
                    waiting.push_back(Instant::now());
                    queue.came.notify_one();
                }
            }
            offered = due;
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
}

async fn talk(
    mut hand: Hand,
    queue: &Queue,
    group: u64,
    over: &AtomicBool,
    done: &Done,
) -> (Hand, Vec<Duration>) {
    let mut times = Vec::new();
    while !over.load(Relaxed) {
        if queue.waiting.lock().unwrap().is_empty() {
            queue.came.notified().await;
            continue;
        }
        let permit = hand.append_permit().await;
        let most = usize::try_from(group.min(hand.most())).unwrap();
        let came: Vec<Instant> = {
            let mut waiting = queue.waiting.lock().unwrap();
            let count = most.min(waiting.len());
            waiting.drain(..count).collect()
        };
        hand = hand.append(came.len() as u64).await;
        drop(permit);
        done.writes.fetch_add(1, Relaxed);
        done.messages.fetch_add(came.len() as u64, Relaxed);
        times.extend(came.iter().map(Instant::elapsed));
    }
    (hand, times)
}

/// CPU time used by this process.
fn cpu_time() -> Duration {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat.rsplit(") ").next().unwrap().split(' ').collect();
    // The fields utime and stime, in hundredths of a second on Linux.
    let ticks: u64 = fields[11].parse::<u64>().unwrap() + fields[12].parse::<u64>().unwrap();
    Duration::from_millis(ticks * 10)
}

/// Restarts the nodes, which flushes their memory to disk, and then reads the disk usage.
async fn bytes_on_disk(cluster: &Cluster, options: &ScyllaOptions) {
    tokio::task::block_in_place(|| {
        cluster.node(0).kill().unwrap();
        cluster.node(0).restart().unwrap();
    });
    let session = SessionBuilder::new().known_nodes(&options.contact_points).build().await.unwrap();
    let query = format!(
        "SELECT mebibytes FROM system_views.disk_usage WHERE keyspace_name = '{}' AND table_name = 'room_log'",
        options.keyspace
    );
    let found = session.query_unpaged(query, ()).await.unwrap().into_rows_result().unwrap();
    let (mebibytes,) = found.first_row::<(i64,)>().unwrap();
    let query = format!("SELECT DISTINCT room, bucket, last_seq FROM {}.room_log", options.keyspace);
    let found = session.query_iter(query, ()).await.unwrap();
    let mut rows = found.rows_stream::<(Vec<u8>, i64, i64)>().unwrap();
    let mut messages = 0;
    use futures_util::StreamExt;
    while let Some(row) = rows.next().await {
        let (_, bucket, last) = row.unwrap();
        messages += last - bucket * 4096;
    }
    let bytes = (mebibytes << 20) / messages.max(1);
    println!("\non disk, compressed: {mebibytes} MiB for {messages} messages, {bytes} bytes each");
}
