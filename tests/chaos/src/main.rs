//! The command `rookery-chaos`: see docs/internals/reliability.md.

use std::{
    path::PathBuf,
    process::ExitCode,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, bail};
use clap::{Parser, Subcommand, ValueEnum};
use client::net::Server;
use rookery_chaos::{
    bad_input::{self, BadInputPlan},
    bugs::BugOptions,
    check::{History, check},
    cluster::{FAKETIME, Options},
    disk::Disk,
    faults::Fault,
    history::Folder,
    network::{Network, isolate},
    power_loss::{self, PowerLossPlan},
    progress::say,
    run::{Plan, possible, report, run},
    sample,
    schedule::ScheduleOptions,
    soak::{self, SoakPlan},
    target::{Pods, TargetPlan, run_target},
    workload::Size,
};

/// Injects faults into Rookery servers under load, and checks that the promises of the protocol hold.
#[derive(Parser)]
#[command(name = "rookery-chaos", version)]
struct Cli {
    #[command(subcommand)]
    command: Commands,
}

#[derive(Subcommand)]
enum Commands {
    /// Start servers and a database, and let them fail.
    Run(Box<RunOptions>),
    /// Use servers that run already, such as a staging cluster, through their public protocol.
    Target(TargetOptions),
    /// Start servers that have deliberate bugs, one after the other, and expect that the check finds each.
    Bugs(BugOptions),
    /// Record a server with SQLite, cut its power again and again, and look for what was acknowledged.
    PowerLoss(PowerLossPlan),
    /// Send broken frames, requests, datagrams and links to servers, and check that other users notice nothing.
    BadInput(BadInputPlan),
    /// Run a cluster for hours while users and rooms come and go, and print whether its use of resources levels off.
    Soak(SoakPlan),
    /// Check the history of an earlier run again.
    Check {
        /// The folder of the run.
        folder: PathBuf,
    },
    /// Write a history without servers, and measure how long its check takes.
    Measure {
        /// Where it goes.
        folder: PathBuf,
        /// Number of deliveries.
        #[arg(long, default_value_t = 10_000_000)]
        deliveries: u64,
    },
}

#[derive(clap::Args)]
struct RunOptions {
    /// The program `rookery`.
    #[arg(long)]
    program: PathBuf,
    /// The last release of it, for runs with two versions.
    #[arg(long)]
    released: Option<PathBuf>,
    /// How long faults happen.
    #[arg(long, default_value_t = 8.0)]
    minutes: f64,
    /// Repeats the schedule and the workload of an earlier run. Default: a random one.
    #[arg(long)]
    seed: Option<u64>,
    /// The faults that may happen, separated by commas. Default: all that are possible here.
    #[arg(long, value_delimiter = ',')]
    faults: Vec<Fault>,
    /// Never let two faults happen at the same time: measures what each costs.
    #[arg(long)]
    single: bool,
    /// How many seconds each fault lasts. Default: drawn from the seed, up to 12.
    #[arg(long)]
    fault_seconds: Option<u64>,
    /// Number of servers. One server uses SQLite, several share Cassandra, or the ScyllaDB program in `ROOKERY_TEST_SCYLLA`.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=5))]
    servers: u8,
    /// Number of database nodes, and of replicas.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=3))]
    database_nodes: u8,
    /// Users.
    #[arg(long, default_value_t = 16)]
    users: usize,
    /// Further users, who have no room open and are told what is unread.
    #[arg(long, default_value_t = 8)]
    watchers: usize,
    /// Also let two copies of a backend make the same calls at once, erase users, and stream answers.
    #[arg(long)]
    backend: bool,
    /// Messages a second.
    #[arg(long, default_value_t = 60.0)]
    rate: f64,
    /// Where the history and the report go. Default: a folder in the temporary folder.
    #[arg(long)]
    folder: Option<PathBuf>,
    /// A deliberate bug that the servers have: see `rookery-chaos bugs`.
    #[arg(long, hide = true)]
    bug: Option<String>,
    /// Set by this program when it runs itself inside its own namespaces.
    #[arg(long, hide = true)]
    isolated: bool,
}

#[derive(clap::Args)]
struct TargetOptions {
    /// The common address of the servers, such as `https://chat.example`. Accounts and rooms are created there.
    url: String,
    /// For https: a PEM file with the certificates of the authorities to trust.
    #[arg(long, default_value = "/etc/ssl/certs/ca-certificates.crt")]
    ca: PathBuf,
    /// Delete pods meanwhile: the namespace and the label selector of the servers, such as chat/app=rookery.
    #[arg(long, value_name = "NAMESPACE/SELECTOR")]
    kubernetes: Option<String>,
    /// Fail also if a client saw an error, or lost its connection without being told to reconnect.
    #[arg(long)]
    no_errors: bool,
    /// How long users are active.
    #[arg(long, default_value_t = 8.0)]
    minutes: f64,
    /// Repeats the workload of an earlier run. Default: a random one.
    #[arg(long)]
    seed: Option<u64>,
    /// Users.
    #[arg(long, default_value_t = 16)]
    users: usize,
    /// Messages a second.
    #[arg(long, default_value_t = 20.0)]
    rate: f64,
    /// Where the history and the report go. Default: a folder in the temporary folder.
    #[arg(long)]
    folder: Option<PathBuf>,
}

fn main() -> ExitCode {
    match execute(Cli::parse()) {
        Ok(code) => code,
        Err(error) => {
            say(&format!("rookery-chaos: {error:#}"));
            ExitCode::from(2)
        }
    }
}

fn execute(cli: Cli) -> Result<ExitCode> {
    let report = match cli.command {
        Commands::Check { folder } => report(&Folder(folder))?,
        Commands::Measure { folder, deliveries } => return measure(&Folder(folder), deliveries),
        Commands::Bugs(options) => {
            return Ok(if options.run()? { ExitCode::SUCCESS } else { ExitCode::FAILURE });
        }
        Commands::PowerLoss(plan) => {
            let seed = plan.seed.unwrap_or_else(random_seed);
            let outcome = runtime()?.block_on(power_loss::run(plan, seed))?;
            say(&outcome.to_string());
            return Ok(if outcome.is_sound() { ExitCode::SUCCESS } else { ExitCode::FAILURE });
        }
        Commands::BadInput(plan) => {
            let seed = plan.seed.unwrap_or_else(random_seed);
            let outcome = runtime()?.block_on(bad_input::run(plan, seed))?;
            say(&outcome.to_string());
            return Ok(if outcome.is_sound() { ExitCode::SUCCESS } else { ExitCode::FAILURE });
        }
        Commands::Soak(plan) => return run_soak(plan),
        Commands::Target(options) => {
            let no_errors = options.no_errors;
            let report = runtime()?.block_on(run_target(target(options)?))?;
            if no_errors && report.is_passed() && report.noticed() > 0 {
                say(&report.to_string());
                return Ok(ExitCode::FAILURE);
            }
            report
        }
        Commands::Run(options) => {
            if !options.isolated
                && let Some(status) = isolate(std::env::args().skip(1))?
            {
                let code = status.code().and_then(|code| u8::try_from(code).ok());
                return Ok(ExitCode::from(code.unwrap_or(2)));
            }
            runtime()?.block_on(run(plan(*options)?))?
        }
    };
    say(&report.to_string());
    Ok(if report.is_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn run_soak(plan: SoakPlan) -> Result<ExitCode> {
    let seed = plan.seed.unwrap_or_else(random_seed);
    let (levels, report) = runtime()?.block_on(soak::run(plan, seed))?;
    print!("{levels}");
    say(&report.to_string());
    let growing = levels.still_growing();
    growing.iter().for_each(|resource| say(&format!("FAILED: {resource}")));
    Ok(if report.is_passed() && growing.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn measure(folder: &Folder, deliveries: u64) -> Result<ExitCode> {
    sample::write(folder, deliveries)?;
    let began = Instant::now();
    let outcome = check(History::open(folder)?)?;
    let took = began.elapsed();
    let status = std::fs::read_to_string("/proc/self/status")?;
    let memory = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or("unknown").trim();
    say(&format!(
        "{} deliveries were checked in {took:.1?} with at most {memory} of memory",
        outcome.delivered
    ));
    Ok(if outcome.is_sound() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn plan(options: RunOptions) -> Result<Plan> {
    let RunOptions { program, released, faults, servers, database_nodes, bug, isolated, .. } = options;
    let seed = options.seed.unwrap_or_else(random_seed);
    let folder = options.folder.unwrap_or_else(|| default_folder(seed));
    std::fs::create_dir_all(&folder)?;
    let folder = folder.canonicalize()?;
    let program = program.canonicalize().with_context(|| format!("{} does not exist", program.display()))?;
    let network = if isolated { Network::Namespaces } else { Network::Loopback };
    let wanted = if faults.is_empty() { Fault::value_variants().to_vec() } else { faults };
    let clocks = wanted.iter().any(|fault| matches!(fault, Fault::Clock | Fault::ClockAhead))
        && std::path::Path::new(FAKETIME).exists();
    let power = isolated
        && servers > 1
        && database_nodes == 1
        && wanted.contains(&Fault::DatabasePower)
        && Disk::is_possible();
    let cluster = Options {
        network,
        folder: folder.join("servers"),
        program,
        released,
        servers,
        database_nodes,
        clocks,
        power,
        bug,
        further_seed: None,
    };
    let (faults, left_out) = possible(&wanted, &cluster);
    let size = Size { users: options.users, watchers: options.watchers, rooms: 8, rate: options.rate };
    let schedule = ScheduleOptions {
        time: Duration::from_secs_f64(options.minutes * 60.0),
        may_combine: !options.single,
        fault_time: options.fault_seconds.map(Duration::from_secs),
    };
    Ok(Plan { seed, schedule, faults, size, has_backend: options.backend, folder, cluster, left_out })
}

fn target(options: TargetOptions) -> Result<TargetPlan> {
    let TargetOptions { url, ca, kubernetes, no_errors: _, minutes, seed, users, rate, folder } = options;
    let seed = seed.unwrap_or_else(random_seed);
    let folder = folder.unwrap_or_else(|| default_folder(seed));
    let server = if url.starts_with("https:") { Server::at_tls(&url, &ca)? } else { Server::at(&url)? };
    let pods = match kubernetes.as_deref().map(|pods| pods.split_once('/')) {
        None => None,
        Some(None) => bail!("--kubernetes needs a namespace, a slash and a label selector"),
        Some(Some((namespace, selector))) => Some(Pods {
            kubectl: "kubectl".into(),
            namespace: namespace.to_owned(),
            selector: selector.to_owned(),
        }),
    };
    let (time, size) = (Duration::from_secs_f64(minutes * 60.0), Size { users, watchers: 2, rooms: 8, rate });
    Ok(TargetPlan { seed, time, size, folder, server, pods })
}

fn default_folder(seed: u64) -> PathBuf {
    std::env::temp_dir().join(format!("rookery-chaos-{seed}"))
}

fn runtime() -> Result<tokio::runtime::Runtime> {
    Ok(tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?)
}

fn random_seed() -> u64 {
    use std::hash::{BuildHasher, Hasher};
    // Short enough to be typed.
    std::collections::hash_map::RandomState::new().build_hasher().finish() >> 32
}
