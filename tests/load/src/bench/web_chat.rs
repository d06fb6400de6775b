//! The cost of a message among users of the web client, with the typing, read marks and previews that it causes. Servers take alternating
//! rounds with the same schedule.

use std::{rc::Rc, time::Duration};

use anyhow::Result;
use clap::Args;
use client::{Rest, net::Server, rest::HttpMethod};
use futures_util::FutureExt;
use protocol::{RoomId, entry::Durability};
use tokio::time::sleep;

use super::{
    clients::{MESSAGES, WARM_UP},
    median, print_head, range,
};
use crate::{
    engine::{
        accounts::all,
        crowd::{Crowd, Measurement},
        schedule::{ArrivalPattern, SEND_ONLY},
        session::UserSession,
        virtual_user::{Pace, RunContext, UserPlan},
    },
    print,
    server::{Build, free_address},
    target::Target,
};

/// Each user has a direct room with so many users before them, and so many after them.
const NEIGHBOURS: usize = 3;
/// Members of the two larger rooms of each user.
const SIZES: [usize; 2] = [20, 200];
/// The store's reads and its commits.
const METRICS: [&str; 2] = ["rookery_store_read_seconds_count", "rookery_store_commits_total"];

#[derive(Debug, Args)]
pub(crate) struct WebChatOptions {
    /// Rounds of each server.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Seconds of a round.
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// Users. Each is in six direct rooms, a room of 20 and a room of 200, and has one of these open.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(10..))]
    people: u32,
    /// Messages a second of all users together.
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    rate: u32,
}

/// A running server with the users and their rooms.
struct ChatServer {
    target: Target,
    operators: Rest,
    /// The number of rooms.
    rooms: usize,
    /// The rooms of each user: the larger ones, the direct ones with the following users, and those with the preceding users.
    memberships: Vec<Vec<(usize, RoomId)>>,
}

struct Round {
    /// Microseconds of CPU for the page load and the connection of a user.
    page_load_us: f64,
    chat: Measurement,
    /// The [`METRICS`] for each message, if the server has them.
    store: [Option<f64>; 2],
}

impl Round {
    fn cpu_us(&self) -> f64 {
        self.chat.cpu.server_micros() / self.chat.counts.sent as f64
    }
}

/// The place of the open room among a user's rooms.
fn open_room(person: usize) -> usize {
    let (following, preceding) = (SIZES.len(), SIZES.len() + NEIGHBOURS);
    match person % 10 {
        // Two users have the same direct room open.
        0 | 2 => following,
        1 | 3 => preceding,
        // The peer has it closed.
        4..=6 => following + 1,
        7 | 8 => 0,
        _ => 1,
    }
}

/// Runs the measurement and prints the table. Ratios are relative to the first server.
pub(crate) async fn run(builds: &[Build], options: &WebChatOptions) -> Result<()> {
    let WebChatOptions { rounds, seconds, people, rate } = *options;
    let mut servers = Vec::new();
    for build in builds {
        servers.push(ChatServer::start(build, people as usize).await?);
    }
    let mut results: Vec<Vec<Round>> = servers.iter().map(|_| Vec::new()).collect();
    for round in 0..rounds {
        for (server, rounds) in servers.iter().zip(&mut results) {
            rounds.push(server.round(round, rate.into(), seconds).await?);
        }
    }
    print_head(
        &format!(
            "{people} users of the web client, {rate} messages/s: {rounds} alternating rounds of {seconds} s; medians (lowest to highest)"
        ),
        "| server | µs CPU per message | ratio | store reads per message | commits per message | p50 ms | p99 ms | µs CPU per page load \
         | cores: server, clients, others |",
    );
    for (server, rounds) in servers.iter().zip(&results) {
        print_row(&server.target.name, rounds, &results[0]);
    }
    Ok(())
}

fn print_row(name: &str, rounds: &[Round], first: &[Round]) {
    let (low, high) = range(rounds, Round::cpu_us);
    let [reads, commits] = [0, 1].map(|metric| {
        let values: Option<Vec<f64>> = rounds.iter().map(|round| round.store[metric]).collect();
        values.map_or_else(String::new, |values| format!("{:.2}", median(values, |value| value)))
    });
    print(&format!(
        "| {name} | {:.0} ({low:.0} to {high:.0}) | {:.2} | {reads} | {commits} | {:.2} | {:.2} | {:.0} | {:.2}, {:.2}, {:.2} |",
        median(rounds, Round::cpu_us),
        median(rounds.iter().zip(first), |(round, first)| round.cpu_us() / first.cpu_us()),
        median(rounds, |round| round.chat.latency.p50),
        median(rounds, |round| round.chat.latency.p99),
        median(rounds, |round| round.page_load_us),
        median(rounds, |round| round.chat.cpu.server),
        median(rounds, |round| round.chat.cpu.own),
        median(rounds, |round| round.chat.cpu.others),
    ));
}

impl ChatServer {
    async fn start(build: &Build, count: usize) -> Result<Self> {
        let address = free_address()?;
        let operators = Rest::new(Server::at(&format!("http://{address}"))?);
        let target = Target::rookery(&build.with(&[&format!("admin.listen={address}")]), count).await?;
        let people = Rc::clone(&target.people);
        let mut server = Self { target, operators, rooms: 0, memberships: vec![Vec::new(); count] };
        for size in SIZES {
            let create =
                people.iter().step_by(size).map(|owner| owner.create_room("bench", Durability::Durable));
            let rooms = all("rooms", create).await?;
            all("members", (0..count).map(|person| people[person].join(rooms[person / size]))).await?;
            server.add_rooms((0..count).map(|person| (person / size, rooms[person / size])));
            server.rooms += rooms.len();
        }
        // Both users open a direct room: otherwise they don't see each other's presence.
        for is_following in [true, false] {
            for distance in 1..=NEIGHBOURS {
                let peer =
                    |person: usize| (person + if is_following { distance } else { count - distance }) % count;
                let open = (0..count).map(|person| people[person].open_direct(&people[peer(person)]));
                let rooms = all("direct rooms", open).await?.into_iter().enumerate();
                let index =
                    |person| (distance - 1) * count + if is_following { person } else { peer(person) };
                server.add_rooms(rooms.map(|(person, room)| (index(person), room)));
            }
        }
        server.rooms += NEIGHBOURS * count;
        Ok(server)
    }

    /// Gives each user one more room. Indexes count from the rooms so far.
    fn add_rooms(&mut self, rooms: impl Iterator<Item = (usize, RoomId)>) {
        for (own, (index, room)) in self.memberships.iter_mut().zip(rooms) {
            own.push((self.rooms + index, room));
        }
    }

    async fn round(&self, round: usize, rate: f64, seconds: u32) -> Result<Round> {
        let (probe, count) = (self.target.server()?.probe(), self.memberships.len());
        let user = |person: usize| UserPlan {
            account: Rc::new(self.target.people[person].clone()),
            session: UserSession::web_client(
                person as u32,
                MESSAGES,
                &self.memberships[person],
                open_room(person),
            ),
            pace: Pace::at_rate(rate / count as f64, ArrivalPattern::Poisson, 0.0, SEND_ONLY),
            seed: (round * count + person) as u64,
        };
        let (run, meter) =
            (RunContext { reconnects: false, ..RunContext::new(self.rooms, 0) }, probe.start_meter()?);
        let crowd = Crowd::connect(run, (0..count).map(user).collect(), f64::INFINITY).await?;
        let page_load_us = meter.read()?.server_micros() / count as f64;
        crowd.start();
        sleep(WARM_UP).await;
        let before = self.metrics().await?;
        let chat = crowd.measure(&probe, sleep(Duration::from_secs(seconds.into())).map(Ok)).await?;
        let after = self.metrics().await?;
        crowd.finish().await;
        if let Some(problems) = crowd.problems() {
            print(&format!("{}: {problems}", self.target.name));
        }
        let store = [0, 1].map(|metric| Some((after[metric]? - before[metric]?) / chat.counts.sent as f64));
        Ok(Round { page_load_us, chat, store })
    }

    async fn metrics(&self) -> Result<[Option<f64>; 2]> {
        let text: String = self.operators.fetch(HttpMethod::GET, "/metrics", None).await?;
        Ok(METRICS.map(|name| text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok())))
    }
}
