//! Load tests: simulates users on any server, checks everything that they receive, and writes a report.
//!
//! The workload is *open*: the time of each action is decided beforehand and latency counts from then, so a slow server does not
//! get less load. In reading order:
//!
//! * [`plan`]: scenarios as data;
//! * [`population`]: creates accounts, rooms and memberships;
//! * [`trial`]: one measurement, on the [engine](crate::engine); [`search`]: several, up to the limit of the server;
//! * [`report`]: the report of a run, and the comparison of two.

mod plan;
mod population;
mod report;
pub(crate) mod search;
mod trial;

use std::{
    collections::BTreeMap,
    fs,
    path::PathBuf,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use anyhow::{Result, ensure};
use clap::Args;
use client::net;
use protocol::entry::Durability;

use crate::{
    engine::{resources::ResourceProbe, schedule::ArrivalPattern},
    print,
    server::Build,
};
use plan::{Plan, PlanOptions, Scenario};
use population::Population;
use report::{Report, Trial};
use search::LoadSearch;

/// Default latency limits of a search in milliseconds: for p99 in `capacity`, for p95 in `ceiling`.
const CAPACITY_BOUND: f64 = 100.0;
const CEILING_BOUND: f64 = 500.0;
/// The share of all messages that must be acknowledged for a step to pass.
const ANSWERED: f64 = 0.95;

#[derive(Debug, Args)]
pub(crate) struct RunOptions {
    /// What the users do.
    scenario: Scenario,
    /// A server, such as `http://127.0.0.1:8080`. Given several times, the nodes of one cluster, over which users are spread.
    /// Default: starts a server on this machine, with a folder of its own and high limits.
    #[arg(long)]
    url: Vec<String>,
    /// PEM file with the certificates of the authorities to trust for https:// URLs.
    #[arg(long)]
    roots: Option<PathBuf>,
    /// Process id of the server, to measure its CPU time and memory. Give it for each server process on this machine.
    #[arg(long)]
    pid: Vec<u32>,
    #[command(flatten)]
    plan_options: PlanOptions,
    /// Use rooms that store no messages.
    #[arg(long)]
    ephemeral: bool,
    /// Latency limit of a search in milliseconds.
    #[arg(long)]
    bound_ms: Option<f64>,
    /// Decides who is in which room and acts when.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Where to write the report. The figures are written next to it as JSON.
    #[arg(long, default_value = "rookery-load.html")]
    report: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct CompareOptions {
    /// The JSON file of the first run.
    a: PathBuf,
    /// The JSON file of the second run.
    b: PathBuf,
    /// Where to write the page that compares both.
    #[arg(long, default_value = "rookery-load-compare.html")]
    report: PathBuf,
}

/// Runs a scenario on a new server of this build, or else on the servers of the options, and writes its report.
///
/// # Errors
/// When the run fails; and, after the report was written, when the server has lost, duplicated or reordered anything.
pub(crate) async fn run(options: &RunOptions, build: Option<&Build>) -> Result<()> {
    let report = if let Some(build) = build {
        let server = build.start()?;
        measure(options, vec![server.endpoint()], &server.probe(), Some(build)).await?
    } else {
        let server = |url: &String| match &options.roots {
            Some(roots) => net::Server::at_tls(url, roots),
            None => net::Server::at(url),
        };
        let servers = options.url.iter().map(server).collect::<Result<_>>()?;
        measure(options, servers, &ResourceProbe(options.pid.clone()), None).await?
    };
    print(&report.text());
    report.write(&options.report)?;
    print(&format!("{}", options.report.display()));
    ensure!(!report.is_broken(), "the server lost, duplicated or reordered messages: see the report");
    Ok(())
}

async fn measure(
    options: &RunOptions,
    servers: Vec<net::Server>,
    probe: &ResourceProbe,
    build: Option<&Build>,
) -> Result<Report> {
    let started_with = build.map_or_else(|| "given by URL".to_owned(), |build| build.settings.join(" "));
    let (began, conditions) = (now(), conditions(options, &servers, started_with));
    let durability = if options.ephemeral { Durability::Ephemeral } else { Durability::Durable };
    let mut population =
        Population::new(servers, build.and_then(Build::database), format!("load-{began:x}"), durability)
            .await?;
    let (trials, search) = match options.scenario {
        Scenario::Capacity | Scenario::Ceiling => {
            let (trials, search) = find_limit(options, &mut population, probe).await?;
            (trials, Some(search))
        }
        _ => (vec![trial::run(&mut population, &options.plan(), probe, options.seed).await?], None),
    };
    let passed = trials.iter().enumerate().filter(|(_, trial)| search.is_some() && trial.passed);
    let best =
        passed.max_by(|(_, a), (_, b)| options.level(a).total_cmp(&options.level(b))).map(|(place, _)| place);
    Ok(Report {
        program: concat!("rookery-load ", env!("CARGO_PKG_VERSION")).to_owned(),
        scenario: options.scenario.name(),
        about: options.scenario.about(),
        began,
        conditions,
        found: match search {
            Some(search) => Some(options.found(&search, best.map(|best| &trials[best]))),
            None => options.overload(&trials),
        },
        warnings: warnings(&trials, best),
        best,
        trials,
    })
}

/// Finds the highest load that passes. All trials use the same accounts.
async fn find_limit(
    options: &RunOptions,
    population: &mut Population,
    probe: &ResourceProbe,
) -> Result<(Vec<Trial>, LoadSearch)> {
    let RunOptions { scenario, plan_options, seed, .. } = options;
    let (first, varies_users) = (options.plan(), *scenario == Scenario::Ceiling);
    let mut search = LoadSearch::new(if varies_users { first.memberships.len() as f64 } else { first.rate });
    let mut trials = Vec::new();
    while let Some(level) = search.level() {
        let plan_options = match varies_users {
            true => PlanOptions { users: Some(level.round() as usize), ..plan_options.clone() },
            false => PlanOptions { rate: Some(level), ..plan_options.clone() },
        };
        let mut trial = trial::run(population, &scenario.plan(&plan_options, *seed), probe, *seed).await?;
        trial.passed &= options.passes(&trial);
        crate::progress(&format!("{level:.0}: {}", if trial.passed { "passed" } else { "failed" }));
        search.record(trial.passed);
        trials.push(trial);
    }
    Ok((trials, search))
}

impl RunOptions {
    /// Whether servers were given, so that none has to be started.
    pub(crate) fn names_servers(&self) -> bool {
        !self.url.is_empty()
    }

    fn plan(&self) -> Plan {
        self.scenario.plan(&self.plan_options, self.seed)
    }

    /// The value that a search varies.
    fn level(&self, trial: &Trial) -> f64 {
        if self.scenario == Scenario::Ceiling { trial.people as f64 } else { trial.rate }
    }

    fn bound(&self) -> f64 {
        let defaults = if self.scenario == Scenario::Ceiling { CEILING_BOUND } else { CAPACITY_BOUND };
        self.bound_ms.unwrap_or(defaults)
    }

    fn passes(&self, trial: &Trial) -> bool {
        let latency = trial.latency("delivery");
        let latency = if self.scenario == Scenario::Ceiling { latency.p95 } else { latency.p99 };
        let answered = trial.counts.answered as f64 >= ANSWERED * trial.counts.sent as f64;
        // Otherwise a server would pass by refusing read marks.
        let is_served = !self.plan_options.web_client || trial.counts.errors == 0;
        answered && is_served && latency <= self.bound() && trial.counts.lost_connections == 0
    }

    /// What an overload has done, as text.
    fn overload(&self, trials: &[Trial]) -> Option<String> {
        let plan = self.plan();
        let ArrivalPattern::Overload { from, upto, .. } = plan.arrivals else { return None };
        let second = |at: Duration| at.saturating_sub(plan.warm_up).as_secs() as usize;
        Some(trials.first()?.overload(second(from)..second(upto)))
    }

    /// The result of a search, as text.
    fn found(&self, search: &LoadSearch, best: Option<&Trial>) -> String {
        let (what, share) = match self.scenario {
            Scenario::Ceiling => ("people", 95),
            _ => ("messages a second", 99),
        };
        let bound = self.bound();
        let Some(best) = best else {
            return format!("In no step, {share} of 100 deliveries took at most {bound} ms.");
        };
        let failed = search.worst.map_or_else(String::new, |worst| format!(" {worst:.0} were too many."));
        format!(
            "{:.0} {what}, {:.0} deliveries a second, {share} of 100 of them within {bound} ms.{failed}",
            self.level(best),
            best.deliveries(),
        )
    }
}

/// The warnings of the run; in a search, of its best step only, since other steps are meant to fail.
fn warnings(trials: &[Trial], best: Option<usize>) -> Vec<String> {
    trials.get(best.unwrap_or(0)).map(Trial::warnings).unwrap_or_default()
}

fn conditions(
    options: &RunOptions,
    servers: &[net::Server],
    started_with: String,
) -> BTreeMap<String, String> {
    let (RunOptions { seed, ephemeral, .. }, plan) = (options, options.plan());
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let urls: Vec<String> = servers.iter().map(net::Server::url).collect();
    let conditions = [
        ("servers", urls.join(", ")),
        ("started with", started_with),
        ("cores of this machine", cores.to_string()),
        ("measured", format!("{} s after {} s of load", plan.length.as_secs(), plan.warm_up.as_secs())),
        ("rooms", if *ephemeral { "ephemeral" } else { "durable" }.to_owned()),
        ("clients", if plan.web_client { "like the web client" } else { "messages only" }.to_owned()),
        ("characters of a message", plan.chars.to_string()),
        ("seed", seed.to_string()),
    ];
    conditions.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Milliseconds since the Unix epoch.
#[expect(clippy::disallowed_methods, reason = "the report contains the time of the run")]
pub(crate) fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}

/// Compares two reports.
pub(crate) fn compare(comparison: &CompareOptions) -> Result<()> {
    let reports = [Report::read(&comparison.a)?, Report::read(&comparison.b)?];
    print(&report::table(&reports));
    let [a, b] = &reports;
    fs::write(&comparison.report, report::page(&[a, b])?)?;
    print(&format!("{}", comparison.report.display()));
    Ok(())
}
