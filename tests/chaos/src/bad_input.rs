//! Sends millions of broken inputs to real servers, beside users who only want to chat. Their messages have to arrive as ever.
//!
//! * [`breaker`]: takes valid input and breaks it;
//! * [`senders`]: send it: frames, requests, gossip datagrams, and bytes on the links between servers.
//!
//! Everything happens on the loopback interface.

pub mod breaker;
pub mod senders;

use std::{
    fmt, fs,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use client::{Rest, net::Server as Address};
use protocol::Encoding;
use rcgen::{BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair};
use rookery_test_support::Random;
use rustls::{
    ClientConfig, RootCertStore,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};
use tokio::{net::UdpSocket, task::JoinSet, time::sleep};
use tokio_rustls::TlsConnector;

use self::{
    breaker::Breaker,
    senders::{ServerErrors, Tally, send_datagrams, send_frames, send_link_bytes, send_requests},
};
use crate::{
    cluster::{Cluster, Options},
    network::Network,
    progress::say,
    report::Report,
    run::Recording,
    servers::watch_health,
    usage,
    workload::{Access, Size},
};

/// Users who send broken frames, each over one socket of each encoding, and broken requests.
const SENDERS: u64 = 6;
/// Between two lines about the progress.
const TELL_EVERY: Duration = Duration::from_secs(20);
/// Between two looks at the counts.
const POLL: Duration = Duration::from_millis(100);
/// Errors that the report shows.
const SHOWN: usize = 10;

/// What to do.
#[derive(Debug, Clone, clap::Args)]
pub struct BadInputPlan {
    /// The program `rookery`.
    #[arg(long)]
    pub program: PathBuf,
    /// Broken inputs in total.
    #[arg(long, default_value_t = 10_000_000)]
    pub inputs: u64,
    /// Repeats the inputs of an earlier run. Default: a random one.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Number of servers. With one, which uses SQLite, there is no gossip and there are no links.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..=3))]
    pub servers: u8,
    /// Where the history and the report go. Default: a folder in the temporary folder.
    #[arg(long)]
    pub folder: Option<PathBuf>,
}

/// What a run has found.
#[derive(Debug)]
pub struct Outcome {
    /// Inputs by kind, and how many connections the servers have closed.
    pub sent: Vec<(&'static str, u64, u64)>,
    /// Panics, ends of servers, and answers with a server error.
    pub problems: Vec<String>,
    /// What the users saw.
    pub report: Report,
}

impl Outcome {
    /// Whether no server failed, and nobody else noticed anything.
    pub fn is_sound(&self) -> bool {
        self.problems.is_empty() && self.report.is_sound()
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.report)?;
        for (kind, sent, closed) in &self.sent {
            writeln!(f, "{sent:>10} broken {kind}; {closed} connections closed")?;
        }
        for problem in self.problems.iter().take(SHOWN) {
            writeln!(f, "{problem}")?;
        }
        write!(f, "{}", if self.is_sound() { "no effect on others" } else { "FAILED" })
    }
}

/// Starts servers and users, and sends broken input until all of it is sent.
///
/// # Errors
/// When the run could not be carried out. Servers that fail are no error, but part of the outcome.
pub async fn run(plan: BadInputPlan, seed: u64) -> Result<Outcome> {
    say(&format!("seed {seed}"));
    let mut random = Random(seed);
    let folder =
        plan.folder.unwrap_or_else(|| std::env::temp_dir().join(format!("rookery-bad-input-{seed}")));
    let program =
        plan.program.canonicalize().with_context(|| format!("{} does not exist", plan.program.display()))?;
    let gossip = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let mut recording = Recording::start(seed, "bad input".to_owned(), folder.clone())?;
    let options = Options {
        network: Network::Loopback,
        folder: recording.folder.0.canonicalize()?.join("servers"),
        program,
        released: None,
        servers: plan.servers,
        database_nodes: 1,
        clocks: false,
        bug: None,
        power: false,
        further_seed: Some(gossip.local_addr()?),
    };
    let cluster = Arc::new(Cluster::start(options, recording.operations.clone()).await?);
    let mut helpers = JoinSet::new();
    helpers.spawn(watch_health(cluster.health.clone()));
    helpers.spawn(usage::sample(Arc::clone(&cluster)));
    let size = Size { users: 8, watchers: 0, rooms: 4, rate: 20.0 };
    let mut workload = recording.workload(&size, &Access::Relayed(cluster.balancer()), &mut random).await?;
    // Answers are due as soon as ever, from the beginning.
    recording.run.calm_from = recording.operations.now();
    let processes = processes(&cluster).await?;

    let users: Vec<_> = recording.run.clients.iter().map(|client| client.user.to_string()).collect();
    let rooms: Vec<_> = recording.run.rooms.iter().map(|room| room.id.to_string()).collect();
    let is_cluster = plan.servers > 1;
    let share = |thousandths: u64| Arc::new(Tally::of(plan.inputs * thousandths / 1_000));
    let tallies = if is_cluster {
        vec![
            ("frames", share(550)),
            ("requests", share(4)),
            ("datagrams", share(441)),
            ("link frames", share(5)),
        ]
    } else {
        vec![("frames", share(996)), ("requests", share(4))]
    };
    let errors = ServerErrors::default();
    let mut senders = JoinSet::new();
    for number in 0..SENDERS {
        let (address, _) = cluster.health[number as usize % cluster.health.len()];
        let rest = Rest::new(Address::at(&format!("http://{address}"))?);
        let rest = rest.register(&format!("broken-{number}-{:x}", seed & 0xffff), "a long password").await?;
        // They could join the rooms of the others by a request, and be rightly heard there.
        let own_room = rest.create_room(&format!("broken-{number}")).await?.to_string();
        let own_ids = [users.as_slice(), &[own_room]].concat();
        for encoding in Encoding::ALL {
            let breaker = Breaker::new(random.fork(), [own_ids.as_slice(), &rooms].concat());
            senders.spawn(send_frames(rest.clone(), encoding, breaker, Arc::clone(&tallies[0].1)));
        }
        let breaker = Breaker::new(random.fork(), own_ids);
        senders.spawn(send_requests(rest, breaker, Arc::clone(&tallies[1].1), Arc::clone(&errors)));
    }
    if is_cluster {
        let (mut gossips, mut links) = (Vec::new(), Vec::new());
        for server in &cluster.servers {
            let server = server.lock().await;
            gossips.push(server.gossip().parse::<SocketAddr>()?);
            links.push((server.name.clone(), server.variable("CLUSTER__LINK").parse::<SocketAddr>()?));
        }
        let breaker = Breaker::new(random.fork(), Vec::new());
        senders.spawn(send_datagrams(gossip, gossips, breaker, Arc::clone(&tallies[2].1)));
        let tls = connector(&recording.folder.0.join("servers").join("tls"))?;
        let breaker = Breaker::new(random.fork(), Vec::new());
        senders.spawn(send_link_bytes(links, tls, breaker, Arc::clone(&tallies[3].1)));
    }
    tell_until_done(&mut senders, &tallies, plan.inputs).await?;

    say("waiting until everything has arrived");
    workload.settle().await?;
    cluster.source().await.write(&recording.run.rooms, &recording.folder.stored()).await?;
    let mut problems = failures(&cluster, &processes).await?;
    problems.extend(std::mem::take(&mut *errors.lock().expect("no holder panics")));
    helpers.shutdown().await;
    let report = recording.finish(workload)?;
    let sent = tallies
        .iter()
        .map(|(kind, tally)| (*kind, tally.sent(), tally.closed.load(std::sync::atomic::Ordering::Relaxed)));
    Ok(Outcome { sent: sent.collect(), problems, report })
}

async fn tell_until_done(
    senders: &mut JoinSet<()>,
    tallies: &[(&'static str, Arc<Tally>)],
    inputs: u64,
) -> Result<()> {
    let mut told = tokio::time::Instant::now();
    while !senders.is_empty() {
        while let Some(ended) = senders.try_join_next() {
            ended?;
        }
        if told.elapsed() >= TELL_EVERY {
            told = tokio::time::Instant::now();
            let sent: Vec<_> =
                tallies.iter().map(|(kind, tally)| format!("{} {kind}", tally.sent())).collect();
            say(&format!("of {inputs}: {}", sent.join(", ")));
        }
        sleep(POLL).await;
    }
    Ok(())
}

async fn processes(cluster: &Cluster) -> Result<Vec<rustix::process::Pid>> {
    let mut processes = Vec::new();
    for server in &cluster.servers {
        processes.push(server.lock().await.pid()?);
    }
    Ok(processes)
}

/// Panics in the logs, and servers that have ended.
async fn failures(cluster: &Cluster, processes: &[rustix::process::Pid]) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for (server, process) in cluster.servers.iter().zip(processes) {
        let server = server.lock().await;
        let log = fs::read_to_string(server.folder().join("server.log"))?;
        found.extend(
            log.lines()
                .filter(|line| line.contains("panicked"))
                .map(|line| format!("{}: {line}", server.name)),
        );
        if rustix::process::test_kill_process(*process).is_err() || !is_running(*process) {
            found.push(format!("{} has ended", server.name));
        }
    }
    Ok(found)
}

/// A process that has ended stays in the table until somebody asks for its status.
fn is_running(process: rustix::process::Pid) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/stat", process.as_raw_nonzero())).unwrap_or_default();
    status.rsplit_once(") ").is_some_and(|(_, rest)| !rest.starts_with('Z'))
}

/// Connects as a node of the cluster, with a certificate that its authority has signed.
fn connector(tls: &Path) -> Result<TlsConnector> {
    let ca = tls.join("ca").join("ca.pem");
    let mut authority = CertificateParams::default();
    authority.distinguished_name.push(DnType::CommonName, "Rookery development CA");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let key = KeyPair::from_pem(&fs::read_to_string(tls.join("ca").join("key.pem"))?)?;
    let issuer = Issuer::new(authority, key);
    let mut params = CertificateParams::new(vec!["node-9".to_owned()])?;
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    let key = KeyPair::generate()?;
    let certificate = params.signed_by(&key, &issuer)?;
    let mut roots = RootCertStore::empty();
    for authority in CertificateDer::pem_file_iter(&ca)? {
        roots.add(authority?)?;
    }
    ensure!(!roots.is_empty(), "{} has no certificate", ca.display());
    let key = PrivateKeyDer::from_pem_slice(key.serialize_pem().as_bytes())?;
    #[expect(
        deprecated,
        reason = "ring lacks post-quantum key exchange, but the alternative needs a large C library"
    )]
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_client_auth_cert(vec![certificate.der().clone()], key)?;
    Ok(TlsConnector::from(Arc::new(config)))
}
