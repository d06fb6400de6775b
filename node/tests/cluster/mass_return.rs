//! People with 60 rooms each connect to three servers at once. Then all connections are cut, and they resume on another server.
//! Both times they also make the REST requests of the web client.
//!
//! * [`layout`]: who is in which room, and what is unread;
//! * [`population`] and [`memberships`]: write that into the database;
//! * [`clients`]: their clients, in processes of their own.

mod clients;
mod layout;
mod memberships;
pub(crate) mod population;

use std::{
    path::Path,
    time::{Duration, Instant},
};

use protocol::CloseCode;
use tokio::task::block_in_place;

use self::{
    clients::{ClientProcesses, Tally},
    population::Database,
};
use crate::{nodes::Nodes, support::PATIENCE};

/// All people have one address.
const ONE_ADDRESS: &[(&str, &str)] = &[
    ("LIMITS__CONNECTIONS_PER_ADDRESS", "1000000"),
    ("LIMITS__UNIDENTIFIED_PER_ADDRESS", "1000000"),
    ("LIMITS__REQUESTS_PER_ADDRESS_PER_SECOND", "1000000"),
    ("LIMITS__REQUESTS_PER_ADDRESS_BURST", "1000000"),
];
/// As operators have them. With the long ones of the other tests, servers that overload their database would pass.
const DEFAULT_TIMEOUTS: &[(&str, &str)] =
    &[("SCYLLA__CONDITIONAL_TIMEOUT_MS", "4000"), ("SCYLLA__REQUEST_TIMEOUT_MS", "2000")];
/// Between two tallies.
const POLL: Duration = Duration::from_millis(100);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_few_people_with_many_rooms_return_at_once() {
    connect_and_return(&Nodes::three_with(ONE_ADDRESS).await, 12).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-return"]
#[expect(clippy::disallowed_methods, reason = "the parameters of the test")]
async fn thousands_of_people_with_many_rooms_return_at_once() {
    let people = std::env::var("ROOKERY_PEOPLE").map_or(20_000, |people| people.parse().unwrap());
    let program = std::env::var("ROOKERY_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_rookery").to_owned());
    let nodes = Nodes::three_of(Path::new(&program), &[ONE_ADDRESS, DEFAULT_TIMEOUTS].concat()).await;
    connect_and_return(&nodes, people).await;
}

#[expect(clippy::print_stdout, reason = "the figures are a result of the test")]
async fn connect_and_return(nodes: &Nodes, people: usize) {
    let (database, begun) = (Database::open(&nodes.keyspace).await, Instant::now());
    let tokens = database.create_accounts(people).await;
    println!("{people} accounts were written after {:.1?}", begun.elapsed());
    let rooms = database.create_rooms(people).await;
    println!("{rooms} rooms were written after {:.1?}", begun.elapsed());
    memberships::write(&nodes.keyspace, people).await;
    println!("memberships and read marks were written after {:.1?}", begun.elapsed());
    let speed = database.reads_per_second(people).await;
    println!("the idle database answers this one client {speed:.0} reads a second");

    let mut clients = block_in_place(|| ClientProcesses::start(&nodes.servers, &tokens));
    for round in ["connecting to servers that have seen no room", "resuming on another server"] {
        let (before, begun) = (reads(nodes).await, Instant::now());
        let tally = block_in_place(|| connect_all(&mut clients, people));
        let (took, reads) = (begun.elapsed(), (reads(nodes).await - before) as f64);
        println!(
            "{round}: {} people had their counts and pages after {took:.1?} and {} attempts; \
             {reads} reads, {:.1} a person and {:.0} a second, for which that client would need {:.1} s",
            tally.served,
            tally.attempts,
            reads / people as f64,
            reads / took.as_secs_f64(),
            reads / speed,
        );
        assert_eq!(tally.problems, [""; 0], "{round}; the servers have closed {:?}", closes(nodes).await);
        assert_eq!(tally.served, people, "{round}: no progress for {PATIENCE:?}");
    }
    nodes.servers.iter().for_each(|server| server.assert_quiet(&[]));
}

/// Ends when everybody is served, at the first problem, or when there is no progress. A slow database alone fails nothing.
fn connect_all(clients: &mut ClientProcesses, people: usize) -> Tally {
    clients.connect();
    let (mut steps, mut progressed) = (0, Instant::now());
    loop {
        let tally = clients.tally();
        if tally.served + tally.responses > steps {
            (steps, progressed) = (tally.served + tally.responses, Instant::now());
        }
        if tally.served == people || !tally.problems.is_empty() || progressed.elapsed() > PATIENCE {
            return tally;
        }
        std::thread::sleep(POLL);
    }
}

/// How often a server has closed a session, by close code.
async fn closes(nodes: &Nodes) -> Vec<(u16, u64)> {
    let mut closes = Vec::new();
    for server in &nodes.servers {
        for code in CloseCode::ALL.iter().map(|code| code.code()) {
            closes.push((code, server.metric(&format!("rookery_closes_total{{code=\"{code}\"}}")).await));
        }
    }
    closes.retain(|(_, count)| *count > 0);
    closes
}

/// The reads that the database has answered for all servers.
async fn reads(nodes: &Nodes) -> u64 {
    let mut reads = 0;
    for server in &nodes.servers {
        reads += server.metric("rookery_store_reads_total").await;
    }
    reads
}
