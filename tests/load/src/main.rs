//! The program `rookery-load`: load tests for operators, and benchmarks for developers of the server.
//!
//! Both run on one engine, which simulates users, checks everything that they receive, and measures. In reading order:
//!
//! * [`engine`]: the simulated users, their socket, the checks, latencies, CPU time and memory;
//! * the library `web_page`: the REST requests of a user who behaves like the web client. The server's tests use it too;
//! * [`scenario`]: the commands `run` and `compare`: scenarios on any server, with a report;
//! * [`server`]: starts a server on a free port, with high limits and a folder of its own;
//! * [`target`]: such a server with users and rooms; [`copied_accounts`]: creates its users quickly;
//! * [`mod@bench`]: all other commands. Each plans the clients of its targets, and prints a table;
//! * [`peers`]: the servers that Rookery is compared with: the baseline, which does nothing but fan-out, and other chat servers.
//!
//! ```text
//!   scenario ──plan──┐                       ┌──▶ any Rookery server, by URL
//!                    ├──▶ engine ──frames────┤
//!   bench ───clients─┘       │               └──▶ a started server: Rookery or one of the peers
//!                            └──▶ counts, latencies, CPU and memory (/proc) ──▶ report or table
//! ```

mod bench;
mod copied_accounts;
mod engine;
mod peers;
mod scenario;
mod server;
mod target;

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::{Parser, Subcommand};
use tokio::{runtime::Builder, task::LocalSet};

use bench::{
    connections, deliveries, growth, interference, paired, peer_comparison, reads, rivals, scale, sends,
    stopped_reader, streamed, tail, web_chat,
};

/// Load tests and benchmarks for Rookery.
#[derive(Debug, Parser)]
#[command(name = "rookery-load", version)]
struct Cli {
    /// The server's binary. Default: builds target/release/rookery. Given twice, `reconnect`, `fanout`, `saturate`, `tail` and `web-chat`
    /// compare both builds.
    #[arg(long, global = true)]
    rookery: Vec<PathBuf>,
    /// A setting of the server, such as store.synchronous=normal.
    #[arg(long = "set", global = true, value_name = "KEY=VALUE")]
    settings: Vec<String>,
    #[command(subcommand)]
    command: LoadCommand,
}

#[derive(Debug, Subcommand)]
enum LoadCommand {
    /// Memory of an idle connection.
    Idle(connections::IdleOptions),
    /// CPU time of a connection when all clients reconnect at once.
    Reconnect(connections::ReconnectOptions),
    /// CPU time and latency of a delivery at low load.
    Fanout(deliveries::FanoutOptions),
    /// Saturation throughput: the most deliveries a second.
    Saturate(deliveries::SaturateOptions),
    /// CPU time of a message among users who behave like the web client.
    WebChat(web_chat::WebChatOptions),
    /// Memory that the server needs for a reader that has stopped.
    Stopped(stopped_reader::StoppedReaderOptions),
    /// Durable messages a second and their latency, compared with SQLite alone.
    Sends(sends::SendsOptions),
    /// The 99th percentile of durable deliveries in rooms of two, compared with a bare loop of synced writes.
    Tail(tail::TailOptions),
    /// Storage, traffic and delay of streamed answers.
    Streamed(streamed::StreamedOptions),
    /// Pages of history a second and their latency, from memory and from a long log.
    History(reads::HistoryOptions),
    /// How soon a user with many rooms sees what is unread.
    ManyRooms(reads::ManyRoomsOptions),
    /// Latency of messages while many users sign in at once.
    SignIns(interference::SignInOptions),
    /// Latency of messages while pictures are uploaded.
    Pictures(interference::PicturesOptions),
    /// Latency and rate of messages while the search index is built.
    Indexing(interference::IndexingOptions),
    /// CPU time of an unsampled message, with and without a trace collector.
    Telemetry(paired::TelemetryOptions),
    /// Fails if a delivery costs too much CPU time. Takes a few seconds, for tests.
    Guard(paired::GuardOptions),
    /// Compares all of this with other chat servers, which it installs first: `make bench-peers`.
    Peers(peer_comparison::PeersOptions),
    /// Compares stored messages with ejabberd and Synapse, which it installs first: `make bench-peers`.
    Rivals(rivals::RivalsOptions),
    /// What a room costs its owner, one of three nodes, as the room gets more members.
    Growth(growth::GrowthOptions),
    /// What the same web clients cost the busiest server, the links and the database, as servers are added; with --share, how much
    /// load the servers carry.
    Scale(scale::ScaleOptions),
    /// Load test: simulates users on any server, checks what they receive, and writes a report.
    Run(scenario::RunOptions),
    /// Compares the reports of two runs.
    Compare(scenario::CompareOptions),
    /// The baseline server of the comparisons; runs until it is killed.
    #[command(hide = true)]
    Bare,
}

fn main() -> Result<()> {
    let cli = Cli::parse();
    server::raise_descriptor_limit();
    if let LoadCommand::Bare = cli.command {
        // With as many threads as the servers that it is compared with.
        return Builder::new_multi_thread().enable_all().build()?.block_on(peers::baseline::serve());
    }
    // One thread is enough for all clients, and leaves the other cores to the server.
    let runtime = Builder::new_current_thread().enable_all().build().context("the runtime does not start")?;
    LocalSet::new().block_on(&runtime, execute(&cli))
}

async fn execute(cli: &Cli) -> Result<()> {
    let builds = || server::builds(&cli.rookery, &cli.settings);
    let build = || builds().map(|mut builds| builds.swap_remove(0));
    match &cli.command {
        LoadCommand::Idle(options) => connections::idle(&build()?, options).await,
        LoadCommand::Reconnect(options) => connections::reconnect(&builds()?, options).await,
        LoadCommand::Fanout(options) => deliveries::fanout(&builds()?, options).await,
        LoadCommand::Saturate(options) => deliveries::saturate(&builds()?, options).await,
        LoadCommand::WebChat(options) => web_chat::run(&builds()?, options).await,
        LoadCommand::Stopped(options) => stopped_reader::run(&build()?, options).await,
        LoadCommand::Sends(options) => sends::run(&build()?, options).await,
        LoadCommand::Tail(options) => tail::run(&builds()?, options).await,
        LoadCommand::Streamed(options) => streamed::run(&build()?, options).await,
        LoadCommand::History(options) => reads::history(&build()?, options).await,
        LoadCommand::ManyRooms(options) => reads::many_rooms(&build()?, options).await,
        LoadCommand::SignIns(options) => interference::sign_ins(&build()?, options).await,
        LoadCommand::Pictures(options) => interference::pictures(&build()?, options).await,
        LoadCommand::Indexing(options) => interference::indexing(&build()?, options).await,
        LoadCommand::Telemetry(options) => paired::telemetry(&build()?, options).await,
        LoadCommand::Guard(options) => paired::guard(&build()?, options).await,
        LoadCommand::Peers(options) => peer_comparison::run(&build()?, options).await,
        LoadCommand::Rivals(options) => rivals::run(&build()?, options).await,
        LoadCommand::Growth(options) => growth::run(&build()?, options).await,
        LoadCommand::Scale(options) if options.names_servers() => scale::run(None, options).await,
        LoadCommand::Scale(options) => scale::run(Some(&build()?), options).await,
        LoadCommand::Run(options) if options.names_servers() => scenario::run(options, None).await,
        LoadCommand::Run(options) => scenario::run(options, Some(&build()?)).await,
        LoadCommand::Compare(options) => scenario::compare(options),
        LoadCommand::Bare => unreachable!("it has a runtime of its own"),
    }
}

/// Prints progress to stderr.
fn progress(line: &str) {
    eprintln!("{line}");
}

/// Prints a line of the results to stdout.
fn print(line: &str) {
    println!("{line}");
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use rookery_test_surface::{assert_kept, commands};

    #[test]
    fn public_surface_of_the_commands_is_kept() {
        assert_kept("load-commands", &commands::lines(&super::Cli::command()));
    }
}
