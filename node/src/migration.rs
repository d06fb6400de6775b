//! `rookery migrate`: updates the tables to this program's version, and prints what was done.

use std::sync::Arc;

use actors::{Clock, SecureRandom};
use anyhow::{Result, bail, ensure};
use clap::Args;
use operations::credentials::{ServerKeyError, unreadable_keys};
use store::{
    StoreError,
    drivers::{
        folder::FolderLock,
        scylla::{self, MigrationOptions, MigrationReport, ScyllaOptions, ScyllaStore},
    },
    rules::recovery::restores,
    traits::updates::Release,
};

use crate::{
    cluster_join,
    config::{Config, StoreKind},
    console::{say, warn},
    environment::{SteadyClock, SystemRandom},
    settings, stores,
};

/// Decisions about an external database.
#[derive(Debug, Args)]
pub(crate) struct MigrationChoices {
    /// Data centre that all servers send their database requests to. To change it, stop all servers.
    #[arg(long, value_name = "NAME")]
    pub(crate) home_data_centre: Option<String>,
    /// Choose the first home data centre while servers run. Safe only if all of them use that one already.
    #[arg(long, requires = "home_data_centre")]
    pub(crate) while_running: bool,
    /// Create or update the keyspace although the database can lose acknowledged messages.
    #[arg(long)]
    pub(crate) accept_risks: bool,
    /// Confirm that the server of an old keyspace has stopped, if it ran without a cluster and with another data folder.
    #[arg(long)]
    pub(crate) server_stopped: bool,
}

pub(crate) async fn migrate(config: &Config, choices: MigrationChoices) -> Result<()> {
    match config.store.kind {
        StoreKind::Sqlite => {
            stores::open_or_create(config).await?;
            say("the tables are up to date: SQLite tables are updated whenever the server opens them")
        }
        StoreKind::Scylla => migrate_keyspace(config, choices).await,
    }
}

async fn migrate_keyspace(config: &Config, choices: MigrationChoices) -> Result<()> {
    let MigrationChoices { home_data_centre, while_running, accept_risks, server_stopped } = choices;
    let chooses_home = home_data_centre.is_some() && !while_running;
    let mut options = settings::scylla(&config.scylla)?;
    options.migration =
        MigrationOptions { home_data_centre, while_running, accept_risks, lock_out_old_releases: false };
    let done = match run(&options).await {
        Err(error) if error.downcast_ref() == Some(&StoreError::OutdatedKeyspace) => {
            if has_server_without_lease(config).await {
                bail!("servers use {}, and {error}", stores::describe(config));
            }
            ensure!(
                config.cluster.enabled
                    || server_stopped
                    || FolderLock::was_ever_acquired(&config.store.folder),
                "{error}. Nothing was changed: a server without a cluster can be found only through its data folder, and none has \
                 used {}. Run this command with that server's folder, or make sure that it has stopped and add --server-stopped",
                config.store.folder.display()
            );
            options.migration.lock_out_old_releases = true;
            run(&options).await?
        }
        done => done?,
    };
    let store = ScyllaStore::open(&options).await?;
    if chooses_home {
        announce_new_home(&store).await?;
    }
    // So that an update with a wrong secret ends before it has replaced a server.
    if let Some(seal) = settings::auth(config).ok().and_then(|auth| auth.seal)
        && let Some(name) = unreadable_keys(&store, Some(&seal)).await?.first()
    {
        return Err(ServerKeyError::Sealed((*name).to_owned()).into());
    }
    if done.to < scylla::SCHEMA_VERSION {
        return say(&format!(
            "the tables are ready for this version, and {} can use them until the update is finalised",
            Release::PREVIOUS
        ));
    }
    if done.from == done.to {
        return say(&format!("the tables already have version {}", done.to));
    }
    say(&format!("updated the tables from version {} to {}", done.from, done.to))
}

/// Runs the store's migration, and prints its steps.
async fn run(options: &ScyllaOptions) -> Result<MigrationReport> {
    let mut told = Ok(());
    let mut progress = |step: &str| {
        if told.is_ok() {
            told = say(step);
        }
    };
    let done = scylla::migrate(options, SystemRandom.bits(), &mut progress).await?;
    told.map(|()| done)
}

/// Looks for the servers that hold no lease on the keyspace: a server outside a cluster, and those of release `d61934f`.
async fn has_server_without_lease(config: &Config) -> bool {
    if stores::is_served_here(config) {
        return true;
    }
    let (clock, random) = (Arc::new(SteadyClock::start()), Arc::new(SystemRandom));
    cluster_join::has_running_seed(&config.cluster, clock, random).await.unwrap_or_else(|error| {
        warn(&format!("can't ask cluster.seeds whether servers run, so only their lease counts: {error:#}"));
        false
    })
}

/// A new home data centre may lack the last messages. This also runs when the command is repeated, which may follow an interruption.
async fn announce_new_home(store: &ScyllaStore) -> Result<()> {
    if store.has_changed_home() && !store.is_in_use().await? {
        restores::begin_incarnation(store, SteadyClock::start().now()).await?;
        say("clients will reload their rooms, and backends will be told of a gap")?;
    }
    Ok(())
}
