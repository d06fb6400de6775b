//! The cost of a message among users of the web client, with the typing, read marks and items of views that it causes. Servers take alternating
//! rounds with the same schedule.

use std::{rc::Rc, time::Duration};

use anyhow::Result;
use clap::Args;
use client::{Rest, net::Server, rest::HttpMethod};
use futures_util::FutureExt;
use tokio::time::sleep;

use super::{clients::WARM_UP, community::Community, median, print_head, range};
use crate::{
    engine::crowd::Measurement,
    print,
    server::{Build, free_address},
    target::Target,
};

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
    community: Community,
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
        let community = Community::in_small_rooms(Rc::clone(&target.people)).await?;
        Ok(Self { target, operators, community })
    }

    async fn round(&self, round: usize, rate: f64, seconds: u32) -> Result<Round> {
        let (probe, count) = (self.target.server()?.probe(), self.community.people.len());
        let meter = probe.start_meter()?;
        let crowd = self.community.connect(round, rate).await?;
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
