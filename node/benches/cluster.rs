//! What several nodes cost and how long a failure of one is felt: three nodes of the real binary beside one database, all
//! on this machine.
//!
//! * what a room elsewhere adds to a send's way to its ack;
//! * how long nobody is answered in a room whose owner is killed, falls silent, or is told to stop;
//! * how long a client waits that is connected to the silent node itself.
//!
//! `cargo bench --package rookery --bench cluster -- [--trials 30] [--sends 2000] [--only killed]`. `ROOKERY_BIN` names
//! another build of the server.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a program for people"
)]

#[path = "../tests/cluster/nodes.rs"]
#[allow(dead_code, reason = "tests use the rest")]
mod nodes;
#[path = "../tests/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "tests use the rest")]
mod support;
#[path = "../tests/cluster/workload.rs"]
#[allow(dead_code, reason = "tests use the rest")]
mod workload;

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, Instant},
};

use client::{
    Client, Rest, Settings,
    net::{Connecting, Server, Stream},
    record::Outcome,
};
use nodes::{Nodes, name};
use protocol::{Body, Kind, RoomId, WriterId};
use support::{PATIENCE, within};
use tokio::{net::TcpStream, time::sleep};
use workload::Workload;

/// Between two checks whether a restarted node has its room again.
const RETURN: Duration = Duration::from_millis(100);
/// What a drain takes, from the signal to the end of the process.
const DRAIN: Duration = Duration::from_secs(2);
/// Sends that are not measured: connections, compilers and caches are warm after them.
const WARM_UP: usize = 200;

#[derive(Clone, Copy, PartialEq)]
enum Fault {
    Killed,
    Silent,
    /// The client is connected to the silent node.
    SilentGateway,
    Drained,
    /// To compare with: nothing happens, for as long as a drain takes.
    Spared,
}

const FAULTS: [(&str, Fault); 5] = [
    ("killed", Fault::Killed),
    ("silent", Fault::Silent),
    ("silent, and the client's own", Fault::SilentGateway),
    ("drained", Fault::Drained),
    ("spared", Fault::Spared),
];

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let value = |name: &str| {
        let place = arguments.iter().position(|argument| argument == name)?;
        arguments.get(place + 1).cloned()
    };
    let number = |name: &str, default: usize| value(name).map_or(default, |value| value.parse().unwrap());
    let (trials, sends, only) = (number("--trials", 30), number("--sends", 2_000), value("--only"));
    let is_wanted = |name: &str| only.as_deref().is_none_or(|only| only == name);
    let program = std::env::var("ROOKERY_BIN").unwrap_or_else(|_| env!("CARGO_BIN_EXE_rookery").to_owned());
    let program = std::path::absolute(program).unwrap();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let run = async {
        let mut nodes = Nodes::three_of(&program, &[]).await;
        let mut workload = Workload::start(&nodes).await;
        if is_wanted("latency") {
            latency(&workload, sends).await;
        }
        println!("\n| the room's node is | trials | {HEADS}");
        for (word, fault) in FAULTS.into_iter().filter(|(word, _)| is_wanted(word)) {
            let mut times = Vec::new();
            for trial in 0..trials {
                times.push(trial_of(fault, &mut nodes, &workload, trial % 3).await);
            }
            println!("| {word} | {trials} | {}", percentiles(&mut times));
        }
        workload.finish(&nodes).await;
    };
    runtime.block_on(Box::pin(run));
}

/// What heads the columns of [`percentiles`].
const HEADS: &str = "p50 ms | p90 ms | p99 ms | longest ms |\n|---|---|---|---|---|---|";

/// Percentiles and the longest time, as cells of a table.
fn percentiles(times: &mut [Duration]) -> String {
    times.sort_unstable();
    let at = |percent: usize| times[(times.len() * percent / 100).min(times.len() - 1)].as_secs_f64() * 1e3;
    format!("{:.1} | {:.1} | {:.1} | {:.1} |", at(50), at(90), at(99), at(100))
}

/// One client says something in a room of its own node and in one of another node, in turn, each after the last answer.
async fn latency(workload: &Workload, sends: usize) {
    let (mut here, mut there) = (Vec::new(), Vec::new());
    for turn in 0..WARM_UP + sends {
        for (room, times) in [(0, &mut here), (1, &mut there)] {
            let time = workload.time_to_ack(0, room).await;
            if turn >= WARM_UP {
                times.push(time);
            }
        }
    }
    println!("\n| room | messages | {HEADS}");
    for (name, mut times) in [("on the client's node", here), ("on another node", there)] {
        println!("| {name} | {sends} | {}", percentiles(&mut times));
    }
}

/// Causes the fault on a node; gives the longest time that a client of another node waited for an answer from the node's room.
async fn trial_of(fault: Fault, nodes: &mut Nodes, workload: &Workload, victim: usize) -> Duration {
    let client = (victim + 1) % 3;
    workload.send_everywhere().await;
    let time = match fault {
        Fault::Killed => {
            nodes.servers[victim].kill();
            let time = workload.time_to_ack(client, victim).await;
            nodes.restart(victim);
            time
        }
        Fault::Silent => while_silent(nodes, victim, workload.send(client, victim)).await,
        Fault::SilentGateway => {
            let (client, room) = client_of(nodes, victim, &workload.users[client]).await;
            send(&client, room).await;
            while_silent(nodes, victim, send(&client, room)).await
        }
        Fault::Drained => {
            nodes.servers[victim].signal("TERM");
            let longest = longest(workload, client, victim, nodes.servers[victim].ended()).await;
            nodes.restart(victim);
            longest
        }
        Fault::Spared => longest(workload, client, victim, sleep(DRAIN)).await,
    };
    returned(nodes, workload, victim).await;
    time
}

/// How long `work` takes from the moment at which a node falls silent. The node is then replaced: if it continued, the others would
/// count a false alarm, and wait longer in the next trial.
async fn while_silent<T>(nodes: &mut Nodes, victim: usize, work: impl Future<Output = T>) -> Duration {
    nodes.servers[victim].signal("STOP");
    let begun = Instant::now();
    work.await;
    let time = begun.elapsed();
    nodes.servers[victim].kill();
    nodes.restart(victim);
    time
}

/// A client with the default settings, which has opened a new room of this node. Only its first connection goes to that node.
async fn client_of(nodes: &Nodes, place: usize, user: &Rest) -> (Client, RoomId) {
    let room = loop {
        let room = user.create_room("own node").await.unwrap();
        if Nodes::owner(room, 3) == place {
            break room;
        }
    };
    let addresses = [place, (place + 1) % 3].map(|place| nodes.servers[place].url().replace("http://", ""));
    let has_connected = AtomicBool::new(false);
    let server = Server::through(move || -> Connecting {
        let address = addresses[usize::from(has_connected.swap(true, Ordering::Relaxed))].clone();
        Box::pin(async { Ok(Box::new(TcpStream::connect(address).await?) as Box<dyn Stream>) })
    });
    let rest = Rest::new(server).signed_in(user.session().clone());
    let client =
        Client::start(Settings::new(rest, WriterId::from_u128(room.as_u128())), Instant::now().into());
    client.open(room);
    within("the stream of a room", client.wait_live(room)).await.unwrap();
    (client, room)
}

async fn send(client: &Client, room: RoomId) {
    let message = client.try_send(room, Kind::Message, None, Body::text("Hello").unwrap()).unwrap();
    let outcome = within("an answer", client.wait_answered(message)).await.unwrap();
    assert!(matches!(outcome, Outcome::Acked(_) | Outcome::Stored(_)), "{outcome:?}");
}

/// The longest answer to a client in a room until something has happened.
async fn longest<T>(
    workload: &Workload,
    client: usize,
    room: usize,
    until: impl Future<Output = T>,
) -> Duration {
    let (mut until, mut longest) = (std::pin::pin!(until), Duration::ZERO);
    loop {
        tokio::select! {
            _ = &mut until => return longest,
            time = workload.time_to_ack(client, room) => longest = longest.max(time),
        }
    }
}

/// Waits until a node is ready again and owns its room.
async fn returned(nodes: &Nodes, workload: &Workload, victim: usize) {
    let room = workload.rooms[victim].to_string();
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        let told = nodes.servers[(victim + 1) % 3].output(&["admin", "where", &room], "");
        let lives_there = String::from_utf8_lossy(&told.stdout).contains(&format!("{}.", name(victim)));
        let (status, _) = nodes.servers[victim].ask_listener(None, "/healthz/ready").await;
        if lives_there && status == 200 {
            return workload.send_everywhere().await;
        }
        sleep(RETURN).await;
    }
    panic!("{} does not come back", name(victim));
}
