//! The servers of a run beside their database.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result};
use futures_util::future::join_all;
use rookery_test_cassandra::replication;
use tokio::{
    sync::Mutex as AsyncMutex,
    time::{Instant, sleep},
};

use crate::{
    database::Database,
    disk::Disk,
    history::Recorder,
    network::Network,
    relay::Route,
    servers::{Common, RoomIndexes, Server},
    stored::Source,
};

/// The keyspace of a run; its database has no other.
const KEYSPACE: &str = "chaos";
/// Longest time until a server knows that the last release no longer runs.
const FINALISATION: Duration = Duration::from_secs(60);
/// The library that changes what a process sees of the clock, from Debian's package `libfaketime`.
pub const FAKETIME: &str = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1";

/// Limits that a few busy clients never reach, and logs that say who owns which room.
const VARIABLES: &[(&str, &str)] = &[
    ("LIMITS__USER_SENDS_PER_SECOND", "2000"),
    ("LIMITS__USER_SENDS_BURST", "4000"),
    ("LIMITS__FRAMES_PER_SECOND", "2000"),
    ("LIMITS__FRAMES_BURST", "4000"),
    ("LIMITS__UNIDENTIFIED_PER_ADDRESS", "1000"),
    ("LIMITS__SIGN_INS_PER_ADDRESS_PER_SECOND", "100"),
    ("LIMITS__SIGN_INS_PER_ADDRESS_BURST", "1000"),
    ("LIMITS__REQUESTS_PER_ADDRESS_PER_SECOND", "2000"),
    ("LIMITS__REQUESTS_PER_ADDRESS_BURST", "5000"),
    ("LIMITS__REQUESTS_PER_USER_PER_SECOND", "500"),
    ("LIMITS__REQUESTS_PER_USER_BURST", "5000"),
    ("LIMITS__OUTBOX_KIB", "128"),
    ("LIMITS__RETURN_SPREAD_S", "1"),
    ("AUTH__ACCESS_TOKEN_MINUTES", "60"),
    ("LOG__FORMAT", "json"),
    ("LOG__LEVEL", "info,scylla=warn,rookery_actors::room::ownership=debug"),
];

/// What to start.
#[derive(Debug, Clone)]
pub struct Options {
    /// How the servers are connected.
    pub network: Network,
    /// Gets the folders of the servers.
    pub folder: PathBuf,
    /// The program `rookery`.
    pub program: PathBuf,
    /// The last release, for runs with two versions.
    pub released: Option<PathBuf>,
    /// Number of servers. With one, the store is SQLite, otherwise a CQL database.
    pub servers: u8,
    /// Number of nodes of that database, and of replicas.
    pub database_nodes: u8,
    /// Whether the clocks of servers can be changed.
    pub clocks: bool,
    /// Whether the database's machine can lose its power.
    pub power: bool,
    /// The deliberate bug that all servers have.
    pub bug: Option<String>,
    /// A gossip address that servers look for others at, besides their own.
    pub further_seed: Option<SocketAddr>,
}

/// Running servers.
pub struct Cluster {
    /// What they share.
    pub common: Common,
    /// The servers.
    pub servers: Vec<AsyncMutex<Server>>,
    /// `None` with SQLite.
    pub database: Option<Database>,
    /// The last release.
    pub released: Option<PathBuf>,
    /// Addresses of the servers, and whether a load balancer would use them.
    pub health: Vec<(SocketAddr, Arc<AtomicBool>)>,
}

impl Cluster {
    /// Starts the database and the servers.
    ///
    /// # Errors
    /// When one of them does not start.
    pub async fn start(options: Options, operations: Recorder) -> Result<Self> {
        let Options {
            network,
            folder,
            program,
            released,
            servers: count,
            database_nodes,
            clocks,
            power,
            bug,
            further_seed,
        } = options;
        network.prepare()?;
        fs::create_dir_all(&folder)?;
        let mut variables: BTreeMap<String, String> =
            VARIABLES.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        variables.extend(bug.map(|bug| ("ROOKERY_BUG".to_owned(), bug)));
        let database = if count > 1 {
            variables.extend(cluster_variables(&folder, database_nodes)?);
            let disk = power.then(|| Disk::create(&folder.join("database"))).transpose()?;
            Some(Database::start(network, count, database_nodes, disk).await?)
        } else {
            network.small_disk(&folder.join("node-1").join("data"))?;
            None
        };
        let rooms = Arc::new(Mutex::new(RoomIndexes::default()));
        let common = Common { network, folder, program, variables, operations, rooms };
        let mut servers = Vec::new();
        for number in 1..=count {
            servers.push(Server::prepare(&common, number)?);
        }
        let seeds = servers.iter().map(|server| server.gossip().to_owned());
        let seeds = seeds.chain(further_seed.map(|seed| seed.to_string())).collect::<Vec<_>>().join(",");
        for (index, server) in servers.iter_mut().enumerate() {
            if clocks {
                let file = server.folder().join("clock");
                fs::write(&file, "+0")?;
                server.set("LD_PRELOAD", FAKETIME);
                server.set("FAKETIME_TIMESTAMP_FILE", file.display().to_string());
                server.set("FAKETIME_CACHE_DURATION", "1");
                server.set("FAKETIME_DONT_FAKE_MONOTONIC", "1");
            }
            if let Some(database) = &database {
                server.set("CLUSTER__SEEDS", seeds.clone());
                server.set("SCYLLA__CONTACT_POINTS", database.contact_point(index).to_string());
            }
        }
        if database.is_some() {
            // The release runs only on tables that it has created, and only until the update is finalised.
            for program in released.iter().chain([&common.program]) {
                servers[0].migrate(program)?;
            }
        }
        let starting = servers.iter_mut().map(Server::start);
        for started in join_all(starting).await {
            started?;
        }
        let health = servers.iter().map(|server| (server.address(), server.ready_flag())).collect();
        let servers = servers.into_iter().map(AsyncMutex::new).collect();
        Ok(Self { common, servers, database, released, health })
    }

    /// Creates the API key of a backend.
    pub(crate) async fn create_key(&self, backend: &str) -> Result<String> {
        let printed = self.servers[0].lock().await.admin(&["create-key", backend]).await?;
        Ok(printed
            .first()
            .and_then(|line| line["key"].as_str())
            .context("create-key has printed no key")?
            .to_owned())
    }

    /// Finalises the update from the last release, if that has created the tables. The release can't run afterwards.
    pub(crate) async fn finalise_update(&self) -> Result<()> {
        if self.released.is_none() || self.database.is_none() {
            return Ok(());
        }
        let (server, deadline) = (self.servers[0].lock().await, Instant::now() + FINALISATION);
        loop {
            match server.admin(&["finalise-update"]).await {
                Err(_) if Instant::now() < deadline => sleep(Duration::from_secs(1)).await,
                result => return result.map(drop),
            }
        }
    }

    /// Where the logs of the rooms can be read.
    pub async fn source(&self) -> Source {
        match &self.database {
            Some(database) => Source::Cql(database.contact_point(0), KEYSPACE.to_owned()),
            None => Source::Sqlite(self.servers[0].lock().await.folder().join("data")),
        }
    }

    /// Sends each new connection to the next server that is ready, as a load balancer does.
    pub fn balancer(&self) -> Route {
        let (health, next) = (self.health.clone(), AtomicUsize::new(0));
        Arc::new(move || {
            let first = next.fetch_add(1, Ordering::Relaxed);
            let mut turns = (0..health.len()).map(|turn| &health[(first + turn) % health.len()]);
            let ready = turns.clone().find(|(_, is_ready)| is_ready.load(Ordering::Relaxed));
            ready.or_else(|| turns.next()).map(|(address, _)| *address)
        })
    }
}

fn cluster_variables(folder: &std::path::Path, replicas: u8) -> Result<Vec<(String, String)>> {
    let secret = folder.join("secret");
    fs::write(&secret, "a secret that only this run's servers know")?;
    let variables = [
        ("STORE__KIND", "scylla".to_owned()),
        ("SCYLLA__KEYSPACE", KEYSPACE.to_owned()),
        ("SCYLLA__REPLICATION", replication(replicas.into())),
        ("CLUSTER__ENABLED", "true".to_owned()),
        ("CLUSTER__SECRET_FILE", secret.display().to_string()),
        ("CLUSTER__DEVELOPMENT_TLS", folder.join("tls").display().to_string()),
    ];
    Ok(variables.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}
