//! The commands.

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use anyhow::{Context, Result};
use clap::{Parser, Subcommand};
use telemetry::{LogFormat, Tracer};
use tokio::{
    runtime::{Builder, Runtime},
    time::timeout,
};

use crate::{
    admin::{caller, request::AdminRequest},
    config::{self, Config, DEFAULTS},
    console::{say, warn},
    migration::{self, MigrationChoices},
    preflight::{self, MissingFiles},
    serve, settings, signals,
};

/// A thread for each core.
const ONE_EACH: usize = 0;
/// The part of a stop that the last traces have to reach their collector.
const TRACES_STOP: Duration = Duration::from_secs(1);

/// Time limit of a health check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(5);

/// A distributed chat backend.
#[derive(Debug, Parser)]
#[command(name = "rookery", version)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the server until it receives SIGTERM or SIGINT. SIGHUP reloads certificates and keys.
    Serve {
        /// Configuration file. Without it, the server uses defaults and environment variables.
        #[arg(long)]
        config: Option<PathBuf>,
    },
    /// Print the default configuration with an explanation of each key.
    Config,
    /// Check a configuration file, and the files that it names, as `serve` does.
    CheckConfig {
        /// Configuration file to check.
        file: PathBuf,
        /// Only warn of named files that don't exist, for the configuration of another machine.
        #[arg(long)]
        skip_missing_files: bool,
    },
    /// Manage a running server, or the database of a stopped one.
    Admin {
        /// Configuration file of the server.
        #[arg(long)]
        config: Option<PathBuf>,
        /// Open the database directly. No server may be running.
        #[arg(long)]
        offline: bool,
        #[command(subcommand)]
        request: AdminRequest,
    },
    /// Check whether the running server is ready. Fails otherwise.
    Health {
        /// Configuration file of the server.
        #[arg(long)]
        config: Option<PathBuf>,
    },
    /// Create the database tables, or update them to this version. Servers only check their version.
    Migrate {
        /// Configuration file of the server.
        #[arg(long)]
        config: Option<PathBuf>,
        #[command(flatten)]
        choices: MigrationChoices,
    },
    /// Do nothing until SIGTERM or SIGINT. It keeps a container running in which you use commands that need a stopped server.
    Wait,
    /// Print the version.
    Version,
    #[cfg(feature = "terminal")]
    #[command(flatten)]
    Terminal(terminal::TerminalCommand),
}

impl Cli {
    /// Does what the command line says.
    pub(crate) fn run(self) -> Result<ExitCode> {
        match self.command {
            #[cfg(feature = "terminal")]
            Command::Terminal(command) => return Ok(command.run()),
            Command::Serve { config } => start(config.as_deref()),
            Command::Config => say(DEFAULTS.trim_end()),
            Command::CheckConfig { file, skip_missing_files } => check(&file, skip_missing_files),
            Command::Admin { config, offline, request } => {
                let config = load_and_warn(config.as_deref())?;
                runtime(ONE_EACH)?
                    .block_on(caller::run(&config, request, offline))
                    .map_err(|error| config.redaction.error(error))
            }
            Command::Health { config } => {
                let config = Config::load(config.as_deref())?;
                runtime(ONE_EACH)?
                    .block_on(async { timeout(HEALTH_TIMEOUT, caller::check_health(&config)).await? })
            }
            Command::Migrate { config, choices } => {
                let config = load_and_warn(config.as_deref())?;
                runtime(ONE_EACH)?
                    .block_on(migration::migrate(&config, choices))
                    .map_err(|error| config.redaction.error(error))
            }
            Command::Wait => runtime(1)?.block_on(async {
                let (mut stop, _reload) = signals::listen()?;
                say("no server runs here: waiting for a signal")?;
                stop.next().await;
                Ok(())
            }),
            Command::Version => say(concat!("rookery ", env!("CARGO_PKG_VERSION"))),
        }?;
        Ok(ExitCode::SUCCESS)
    }
}

fn load_and_warn(file: Option<&Path>) -> Result<Config> {
    let config = Config::load(file)?;
    config.warnings.iter().for_each(|warning| warn(warning));
    Ok(config)
}

fn check(file: &Path, skip_missing_files: bool) -> Result<()> {
    let config = preflight::load(Some(file), MissingFiles::of(file, skip_missing_files))?;
    config.warnings.iter().try_for_each(|warning| say(&format!("warning: {warning}")))?;
    say(&format!("{} is a valid configuration", file.display()))
}

fn start(file: Option<&Path>) -> Result<()> {
    let config = preflight::load(file, MissingFiles::Refuse)?;
    let format = match config.log.format {
        config::LogFormat::Auto => LogFormat::Auto,
        config::LogFormat::Human => LogFormat::Human,
        config::LogFormat::Json => LogFormat::Json,
    };
    let runtime = runtime(config.limits.threads)?;
    let tracer = start_tracer(&config, &runtime)?;
    let repeats = telemetry::start_logs(&config.log.level, format, &tracer).context("log.level")?;
    if !config.warnings.is_empty() {
        // One line, because the log limits the lines from one place.
        tracing::warn!(
            problems = config.warnings.join("; "),
            "parts of the configuration may not mean what was intended"
        );
    }
    let served = runtime.block_on(serve::serve(config, tracer.clone(), &repeats));
    repeats.log_suppressed();
    telemetry::output::log_dropped();
    tracer.stop(TRACES_STOP);
    // Blocking work that hangs, such as a disk, does not keep the process.
    runtime.shutdown_background();
    served
}

/// Starts tracing if a collector is configured.
fn start_tracer(config: &Config, runtime: &Runtime) -> Result<Tracer> {
    let Some(destination) = &config.telemetry.traces else { return Ok(Tracer::off()) };
    let (collector, sampling) =
        (settings::collector(config, destination)?, settings::sampling(&config.telemetry));
    let _within = runtime.enter();
    Tracer::start(&collector, sampling).context("can't export traces to telemetry.endpoint")
}

/// A runtime with so many threads.
fn runtime(threads: usize) -> Result<Runtime> {
    let mut runtime = Builder::new_multi_thread();
    if threads != ONE_EACH {
        runtime.worker_threads(threads);
    }
    runtime.enable_all().build().context("can't start worker threads")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_threads_serve_as_are_chosen() {
        let workers = |threads| runtime(threads).unwrap().metrics().num_workers();
        assert_eq!([workers(1), workers(3)], [1, 3]);
        assert!(workers(ONE_EACH) >= 1);
    }
}
