//! What the size of a room costs, on one server with SQLite and on three with a CQL database. `docs/internals/benchmark-tables.md`
//! describes the rows.
//!
//! `cargo bench --package rookery --bench large_room -- [--members 100000] [--rounds 5] [--searches 20] [--only sqlite|cql]`.
//! `ROOKERY_BIN` names another build of the server.

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a program for people"
)]

#[path = "../../tests/cluster/nodes.rs"]
#[allow(dead_code, reason = "tests use the rest")]
mod nodes;
mod population;
#[path = "../../tests/support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "tests use the rest")]
mod support;
#[path = "../../tests/cluster/workload.rs"]
#[allow(dead_code, reason = "tests use the rest")]
mod workload;

use std::{fs, path::PathBuf, time::Instant};

use clap::Parser;
use client::Rest;
use nodes::Nodes;
use population::{CROWD, Database, Room, name};
use rookery_test_support::Random;
use serde_json::Value;
use support::{HIGH_LIMITS, Server, administrators::done, browser::get, on, programs::say, until};

const SETTINGS: &[(&str, &str)] = &[
    ("AUTH__ACCESS_TOKEN_MINUTES", "600"),
    ("LIMITS__REQUESTS_PER_ADDRESS_BURST", "1000000"),
    ("LIMITS__REQUESTS_PER_USER_BURST", "1000000"),
];
/// Members of the room that the others are compared with.
const SMALL: usize = 10;
/// Messages in each room, and those that fill the first screen.
const MESSAGES: usize = 100;
const SCREEN: usize = 50;
/// Joins and kicks in a round: enough for the kernel, which counts CPU time in ticks of 10 ms.
const JOINS: u32 = 100;

#[derive(Parser)]
struct Options {
    /// Members of the largest room, and accounts.
    #[arg(long, default_value_t = 100_000)]
    members: usize,
    /// How often each room is measured.
    #[arg(long, default_value_t = 5)]
    rounds: usize,
    /// Members who are looked up in each room.
    #[arg(long, default_value_t = 20)]
    searches: usize,
    /// Measures only this store.
    #[arg(long, value_parser = ["sqlite", "cql"])]
    only: Option<String>,
    /// The server's binary.
    #[arg(long, env = "ROOKERY_BIN", default_value = env!("CARGO_BIN_EXE_rookery"))]
    rookery: PathBuf,
    /// Cargo passes this.
    #[arg(long, hide = true)]
    bench: bool,
}

#[tokio::main(worker_threads = 2)]
async fn main() {
    let options = Options::parse();
    let program = std::path::absolute(&options.rookery).unwrap();
    let is_wanted = |name| options.only.as_deref().is_none_or(|only| only == name);
    println!("\n| store | measurement | {SMALL} members | {CROWD} members | {} members |", options.members);
    println!("|---|---|---|---|---|");
    if is_wanted("sqlite") {
        let mut server = Server::prepare(&[HIGH_LIMITS, SETTINGS].concat());
        server.set_program(&program);
        server.run();
        let database = Database::Sqlite(server.data());
        Box::pin(run("SQLite", &mut [server], database, &options)).await;
    }
    if is_wanted("cql") {
        let mut nodes = Nodes::three_of(&program, SETTINGS).await;
        Box::pin(run("CQL", &mut nodes.servers, Database::Cql(nodes.keyspace), &options)).await;
    }
}

/// Prints the rows of one store. The rooms take turns, so that they meet the same conditions.
async fn run(store: &str, servers: &mut [Server], database: Database, options: &Options) {
    let (owner, visitor) = (servers[0].user("owner").await, servers[0].user("visitor").await);
    let mut bench = Bench { servers, database, owner, visitor, random: Random(1) };
    let rooms = bench.create_rooms([SMALL, CROWD, options.members]).await;
    let mut results = [(); 3].map(|()| Samples::default());
    for (room, samples) in rooms.iter().zip(&mut results) {
        bench.first_screen(*room, samples).await;
        bench.find_members(*room, options.searches, samples).await;
        bench.join_and_kick(*room, &mut Samples::default()).await; // warms up
    }
    for _ in 0..options.rounds {
        for (room, samples) in rooms.iter().zip(&mut results) {
            bench.join_and_kick(*room, samples).await;
        }
    }
    for _ in 0..options.rounds {
        for (room, samples) in rooms.iter().zip(&mut results) {
            samples.first_message.push(bench.first_message(*room).await);
        }
    }
    let row = |what: &str, digits: usize, figure: fn(&Samples) -> f64| {
        let cells = results.each_ref().map(|samples| format!("{:.digits$}", figure(samples)));
        println!("| {store} | {what} | {} |", cells.join(" | "));
    };
    row("join, ms", 1, |of| median(&of.join));
    row("kick, ms", 1, |of| median(&of.kick));
    row("join and kick, ms CPU", 1, |of| of.cpu / of.join.len() as f64);
    row("first message, ms", 0, |of| median(&of.first_message));
    row("first message, longest ms", 0, |of| of.first_message.iter().copied().fold(0.0, f64::max));
    row("finding a member by prefix, ms", 1, |of| median(&of.by_prefix));
    row("finding a member by name, ms", 1, |of| median(&of.by_name));
    row("first screen, kB", 1, |of| of.screen_bytes as f64 / 1e3);
    row("first screen, requests", 0, |of| of.screen_requests.into());
}

/// What was measured in one room. Times are in milliseconds.
#[derive(Default)]
struct Samples {
    join: Vec<f64>,
    kick: Vec<f64>,
    cpu: f64,
    first_message: Vec<f64>,
    by_prefix: Vec<f64>,
    by_name: Vec<f64>,
    screen_bytes: usize,
    screen_requests: u32,
}

struct Bench<'a> {
    servers: &'a mut [Server],
    database: Database,
    /// Has created the rooms.
    owner: Rest,
    /// Joins them, and is kicked.
    visitor: Rest,
    random: Random,
}

impl Bench<'_> {
    async fn create_rooms(&mut self, sizes: [usize; 3]) -> Vec<Room> {
        let mut rooms = Vec::new();
        for members in sizes {
            let id = self.owner.create_room(&format!("{members} members")).await.unwrap();
            for _ in 0..MESSAGES {
                say(&self.owner, id, &mut self.random).await;
            }
            rooms.push(Room { id, members });
        }
        self.servers.iter_mut().for_each(Server::kill);
        Box::pin(self.database.populate(&rooms)).await;
        std::thread::scope(|scope| {
            self.servers.iter_mut().for_each(|server| _ = scope.spawn(|| server.run()))
        });
        rooms
    }

    fn owning_server(&self, room: Room) -> usize {
        Nodes::owner(room.id, self.servers.len())
    }

    /// In a cluster, it uses a server that does not own the room.
    fn client(&self, user: &Rest, room: Room) -> Rest {
        on(&self.servers[(self.owning_server(room) + 1) % self.servers.len()], user)
    }

    async fn first_screen(&self, room: Room, samples: &mut Samples) {
        let (reader, mut before, mut messages) = (self.client(&self.owner, room), String::new(), 0);
        while messages < SCREEN {
            let path = format!("/v1/rooms/{}/timeline?limit=100&events=true&counts=true{before}", room.id);
            let page = get(&reader, &path).await;
            samples.screen_bytes += page.to_string().len();
            samples.screen_requests += 1;
            let mut shown = items(&page).filter(|item| item["kind"] == "message");
            let is_newest = messages == 0;
            messages += shown.clone().count();
            if let Some(newest) = shown.next_back().filter(|_| is_newest) {
                assert_eq!(newest["reactions"][0]["count"], room.members.min(CROWD));
            }
            before = format!("&before={}", page["older"]);
        }
    }

    async fn find_members(&self, room: Room, searches: usize, samples: &mut Samples) {
        let reader = self.client(&self.owner, room);
        let find = async |query: String, name: &str| {
            let mut cursor = String::new();
            loop {
                let page = get(&reader, &format!("/v1/rooms/{}/members?{query}{cursor}", room.id)).await;
                if items(&page).any(|member| member["user"]["name"] == name) {
                    return;
                }
                cursor = format!("&cursor={}", escaped(page["next"].as_str().expect("the member is found")));
            }
        };
        for name in (0..searches).map(|search| name(search * room.members / searches)) {
            samples.by_prefix.push(timed(find(format!("q={}&limit=20", &name[..4]), &name)).await);
            samples.by_name.push(timed(find(format!("names={name}"), &name)).await);
        }
    }

    async fn join_and_kick(&mut self, room: Room, samples: &mut Samples) {
        let (owner, visitor) = (self.client(&self.owner, room), self.client(&self.visitor, room));
        let kick = format!("POST /v1/rooms/{}/members/{}/kick", room.id, visitor.session().user.id);
        say(&owner, room.id, &mut self.random).await; // loads the room
        let before = self.cpu_ms();
        for _ in 0..JOINS {
            samples.join.push(timed(async { visitor.join(room.id).await.unwrap() }).await);
            samples.kick.push(timed(done(&owner, &kick, Value::Null)).await);
        }
        samples.cpu += self.cpu_ms() - before;
    }

    /// Kills the owning server, and returns how long the next message takes.
    async fn first_message(&mut self, room: Room) -> f64 {
        let (sender, is_alone) = (self.client(&self.owner, room), self.servers.len() == 1);
        say(&sender, room.id, &mut self.random).await;
        let victim = &mut self.servers[self.owning_server(room)];
        victim.kill();
        if is_alone {
            victim.run();
        }
        let time = timed(say(&sender, room.id, &mut self.random)).await;
        if !is_alone {
            victim.run();
            let is_back = || victim.admin(&["where", &room.id.to_string()], "")[0]["active_here"] == true;
            until("the room's return", is_back).await;
            say(&sender, room.id, &mut self.random).await;
        }
        time
    }

    /// The CPU time that the servers and their database have used.
    fn cpu_ms(&self) -> f64 {
        let ticks = |process| -> f64 {
            let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap();
            let fields = stat.rsplit_once(')').unwrap().1.split_whitespace();
            // utime and stime
            fields.skip(11).take(2).map(|field| field.parse::<f64>().unwrap()).sum()
        };
        self.servers.iter().map(Server::process_id).chain(self.database.process_id()).map(ticks).sum::<f64>()
            * 10.0
    }
}

fn items(page: &Value) -> std::slice::Iter<'_, Value> {
    page["items"].as_array().unwrap().iter()
}

fn escaped(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02x}")).collect()
}

async fn timed(request: impl Future) -> f64 {
    let begun = Instant::now();
    request.await;
    begun.elapsed().as_secs_f64() * 1e3
}

fn median(times: &[f64]) -> f64 {
    let mut times = times.to_vec();
    times.sort_by(f64::total_cmp);
    times.get(times.len() / 2).copied().unwrap_or(f64::NAN)
}
