//! The program `rookery`: reads the configuration, and assembles, starts and stops a server.
//!
//! In reading order:
//!
//! * `cli`: the commands, and `console`: their output; `times`: makes it readable;
//! * `config`: the configuration, `preflight`: its check before a start, and `settings`: the same as options of the other crates;
//! * `serve`: starts and stops a server, `context`: what its parts start with, `stores`: opens its database, `open_files`: raises
//!   their limit, and `service_manager`: tells systemd; `signals`: stop and reload;
//! * `cluster_join`: joins the cluster, `cluster_database`: tells it whether the database responds, `cluster_view`: its state for
//!   operators and metrics, and `cluster_recovery`: continues without servers that are gone;
//! * `advice`: which server clients should use; `rebalancing`: moves clients to emptier servers;
//! * `mail`: sends mails to users; `file_storage`: opens the storage for files; `message_search`: search in messages;
//!   `scanner_check`: tests the virus scanner's settings; `web_client`: the files of the web client;
//! * `environment`: the clock and the source of random numbers; `clock_check`: whether the clock can be trusted;
//! * `cleanup`: deletes old records; `migration`: updates the tables; `finalisation`: ends an update from the previous release;
//! * `backups`: those that the server makes itself; `recovery`: starts with a restored or copied database; `disk_space`: room for
//!   temporary files;
//! * `admin`: commands and HTTP endpoints for operators;
//! * `metrics`: all metrics, for Prometheus and OpenTelemetry; `health`: what the administrators' page shows of the servers.

mod admin;
mod advice;
mod backups;
mod cleanup;
mod cli;
mod clock_check;
mod cluster_database;
mod cluster_join;
mod cluster_recovery;
mod cluster_view;
mod config;
mod console;
mod context;
mod crashes;
mod disk_space;
mod environment;
mod file_storage;
mod finalisation;
mod health;
mod identity_providers;
mod integrations;
mod mail;
mod message_search;
mod metrics;
mod migration;
mod notifications;
mod open_files;
mod preflight;
#[cfg(test)]
mod public_surface;
mod rebalancing;
mod recovery;
mod scanner_check;
mod serve;
mod service_manager;
mod settings;
mod signals;
mod stores;
mod times;
mod web_client;

use std::process::ExitCode;

use clap::Parser;
use telemetry::output;

fn main() -> ExitCode {
    let code = cli::Cli::parse().run().unwrap_or_else(|error| {
        output::stderr().print(&format!("rookery: {}", with_causes(&error)));
        ExitCode::FAILURE
    });
    output::flush();
    code
}

/// An error and its causes, each once: the texts of some errors end with their cause.
fn with_causes(error: &anyhow::Error) -> String {
    let causes = error.chain().skip(1).map(ToString::to_string);
    causes.fold(
        error.to_string(),
        |text, cause| if text.ends_with(&cause) { text } else { format!("{text}: {cause}") },
    )
}
