//! Joins the cluster from the configuration, claims the database for it, and hands rooms over before the server stops.

use std::{path::Path, sync::Arc, time::Duration};

use actors::{Actors, Clock, Peers, SecureRandom};
use anyhow::{Context, Result, anyhow, bail};
use cluster::{
    Cluster, ClusterPeers, ClusterSettings, NodeName,
    gossip::{self, ClusterSecret, ClusterSecrets, Gossip, GossipSettings, NodeMetadata, NodeRole},
    link::{NodeTls, NodeTlsFiles},
};
use operator_files::SharedSecret;
use store::{
    StoreError,
    drivers::scylla::{LEASE_DURATION, LeaseMark, ScyllaStore},
    traits::updates::Release,
};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{
    cluster_view::own_load, config, context::NodeContext, settings, settings::node_name, stores::OpenStore,
};

/// Between two checks whether all rooms were handed over.
const DRAIN_POLL: Duration = Duration::from_millis(10);
/// Time limit for the first claim on the keyspace; longer than the timeout of a single request.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(15);
/// Between two attempts to claim the keyspace.
const CLAIM_RETRY: Duration = Duration::from_millis(200);
/// Refusals that are repeated: a server that starts at the same time may not have written the alias of its mark yet.
const CLAIM_REFUSALS: u32 = 5;

/// The part of the cluster that actors need before the server joins.
pub(crate) struct ClusterJoin {
    name: NodeName,
    peering: Arc<ClusterPeers>,
}

impl ClusterJoin {
    /// `None` for a server that belongs to no cluster.
    pub(crate) fn new(config: &config::ClusterConfig, started_at: protocol::Millis) -> Result<Option<Self>> {
        if !config.enabled {
            return Ok(None);
        }
        let id = node_name(config)?;
        // The start time makes each start a new generation of this node; other nodes tell them apart by it.
        let name = NodeName::new(&id, started_at * 1_000).context("cluster.node")?;
        let peering = ClusterPeers::new(&name);
        Ok(Some(Self { name, peering }))
    }

    /// The other nodes, as actors see them.
    pub(crate) fn peers(&self) -> Arc<dyn Peers> {
        Arc::clone(&self.peering) as _
    }

    /// Joins the cluster. Also gives the certificate of its links.
    pub(crate) async fn join(self, node: &NodeContext, actors: &Actors) -> Result<(Cluster, NodeTls)> {
        let NodeContext { config, clock, random, .. } = node;
        let own = &config.cluster;
        let tls = tls(own, self.name.id())?;
        let roles = own.roles.iter().map(|role| match role {
            config::ServerRole::Rooms => NodeRole::Rooms,
            config::ServerRole::Gateway => NodeRole::Gateway,
        });
        let cluster = ClusterSettings {
            gossip: own.gossip(),
            link: own.link(),
            advertise: own.advertise()?,
            seeds: own.seeds.clone(),
            cluster_id: own.id.clone(),
            secrets: secrets(own)?,
            interval: Duration::from_millis(own.interval_ms.into()),
            roles: roles.collect(),
            public: Some(settings::public_url(&config.listen)),
            socket: Some(own.socket_url.clone()).filter(|url| !url.is_empty()),
            zone: Some(own.zone.clone()).filter(|zone| !zone.is_empty()),
            build: env!("CARGO_PKG_VERSION").to_owned(),
            tls: tls.clone(),
            clock: clock.clone(),
            random: random.clone(),
            name: self.name,
        };
        let (rooms, users) = (actors.rooms.clone(), actors.users.clone());
        let busy = Box::new(move || own_load(&rooms, &users));
        let inbound = Arc::new(actors.inbound.clone());
        let joined = Cluster::join(cluster, self.peering, inbound, busy).await;
        Ok((joined.context("can't join the cluster")?, tls))
    }
}

/// Whether a server of the configured cluster responds to gossip. For a command, which listens on a port of its own.
pub(crate) async fn has_running_seed(
    config: &config::ClusterConfig,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
) -> Result<bool> {
    if !config.enabled || config.seeds.is_empty() {
        return Ok(false);
    }
    let (listen, advertise) = ((config.gossip().ip(), 0).into(), (config.advertise()?, 0).into());
    let meta = NodeMetadata {
        protocol: gossip::PROTOCOL,
        build: env!("CARGO_PKG_VERSION").to_owned(),
        roles: Vec::new(),
        link: advertise,
        public: None,
        socket: None,
        zone: None,
        messages: actors::peers::KNOWN_MESSAGES,
    };
    let settings = GossipSettings {
        name: NodeName::new("rookery-migrate", clock.now() * 1_000)?,
        listen,
        advertise,
        seeds: config.seeds.clone(),
        cluster_id: config.id.clone(),
        secrets: secrets(config)?,
        interval: gossip::INTERVAL,
        meta,
        clock,
        random,
    };
    Ok(Gossip::probe(settings).await?)
}

/// Claims the keyspace for this server's cluster. Returns the task that renews the claim; `None` outside a cluster.
///
/// # Errors
/// When another cluster uses the keyspace: the servers of both would keep claiming each other's rooms.
pub(crate) async fn claim_keyspace(
    config: &config::ClusterConfig,
    opened: &OpenStore,
) -> Result<Option<impl Future<Output = ()> + use<>>> {
    let OpenStore::Scylla(store) = opened else { return Ok(None) };
    if !config.enabled {
        return Ok(None);
    }
    let ClusterSecrets { current, also } = secrets(config)?;
    let mark_of = |secret: ClusterSecret| LeaseMark {
        mark: secret.fingerprint(&config.id),
        alias: secret.decoded().map(|decoded| decoded.fingerprint(&config.id)),
    };
    let (mark, also) = (mark_of(current), also.map(mark_of));
    if !claim_first(store, mark, also).await.context("can't check which cluster uses the database")? {
        bail!(
            "servers with another cluster.secret_file or cluster.id use this keyspace. Give all servers the same ones, or \
             this cluster a keyspace of its own. After the last server of the other cluster has stopped, wait {} s",
            LEASE_DURATION.as_secs()
        );
    }
    Ok(Some(renew_claim(Arc::clone(store), mark, also)))
}

async fn renew_claim(store: Arc<ScyllaStore>, mark: LeaseMark, also: Option<LeaseMark>) {
    loop {
        sleep(LEASE_DURATION / 3).await;
        match store.acquire_lease(mark, also).await {
            Ok(true) => {}
            Ok(false) => {
                tracing::error!(
                    "servers with another cluster.secret_file or cluster.id now use this keyspace"
                );
            }
            Err(error @ StoreError::Invalid(_)) => {
                tracing::error!(%error, "this server can overwrite what others store");
            }
            Err(error) => tracing::warn!(%error, "can't renew this cluster's claim on the keyspace"),
        }
    }
}

/// Whether the keyspace could be claimed; repeats requests that fail.
async fn claim_first(
    store: &ScyllaStore,
    mark: LeaseMark,
    also: Option<LeaseMark>,
) -> Result<bool, StoreError> {
    let deadline = Instant::now() + CLAIM_TIMEOUT;
    let mut refusals = 0;
    loop {
        match store.acquire_lease(mark, also).await {
            Err(error) if !matches!(error, StoreError::Invalid(_)) && Instant::now() < deadline => {
                tracing::warn!(%error, "can't check which cluster uses the database: trying again");
                sleep(CLAIM_RETRY).await;
            }
            Ok(false) if refusals < CLAIM_REFUSALS => {
                refusals += 1;
                sleep(CLAIM_RETRY).await;
            }
            answer => return answer,
        }
    }
}

/// Waits until the cluster turns out to have a server that this version can't run beside. Returns why this one can't start.
pub(crate) async fn refusal(cluster: Option<&Cluster>) -> anyhow::Error {
    let Some(cluster) = cluster else { return std::future::pending().await };
    let outdated = cluster.outdated_node().await;
    anyhow!(
        "the server {} of this cluster is older than {}, and version {} can't run beside it. Stop that server",
        outdated.id(),
        Release::PREVIOUS,
        env!("CARGO_PKG_VERSION")
    )
}

/// Hands all rooms over to other servers, as far as the time allows.
pub(crate) async fn drain(cluster: &Cluster, rooms: &actors::Rooms, deadline: Instant) {
    cluster.drain();
    let moved = async {
        while rooms.active() > 0 {
            sleep(DRAIN_POLL).await;
        }
    };
    if timeout_at(deadline, moved).await.is_err() {
        tracing::warn!(
            rooms = rooms.active(),
            "some rooms were not handed over in time: the other servers claim them"
        );
    }
}

pub(crate) fn secrets(config: &config::ClusterConfig) -> Result<ClusterSecrets> {
    let current = secret("cluster.secret_file", &config.secret_file)?;
    let mut secrets = ClusterSecrets::only(current);
    if !config.previous_secret_file.as_os_str().is_empty() {
        secrets.also = Some(secret("cluster.previous_secret_file", &config.previous_secret_file)?);
    }
    Ok(secrets)
}

/// Datagrams name the secret by the first byte of its hash. Text that is long enough only in its encoding has one form.
fn secret(key: &str, file: &Path) -> Result<ClusterSecret> {
    let secret = SharedSecret::read(file).with_context(|| format!("can't use {key}"))?;
    let form = |bytes: &[u8]| ClusterSecret::new(blake3::hash(bytes).as_bytes()[0], bytes);
    if let Some((encoding, _)) = secret.unmarked_utf16().filter(|(_, text)| form(text.as_bytes()).is_ok()) {
        bail!(
            "{key} {file} is ambiguous: it may be binary, or text without a byte order mark. Make a copy with `iconv -f {encoding} \
             -t UTF-8 {file} > COPY`, and set {key} to that copy. It holds the same secret, so nodes can change one at a time",
            file = file.display()
        );
    }
    let literal = form(secret.literal()).with_context(|| format!("can't use {key} {}", file.display()))?;
    Ok(match secret.decoded().map(form) {
        Some(Ok(decoded)) => literal.with_decoded(decoded),
        Some(Err(_)) | None => literal,
    })
}

pub(crate) fn tls(config: &config::ClusterConfig, id: &str) -> Result<NodeTls> {
    if !config.development_tls.as_os_str().is_empty() {
        tracing::warn!(folder = ?config.development_tls, "links use self-made certificates from cluster.development_tls: for tests only");
        return NodeTls::development(&config.development_tls, id).context("cluster.development_tls");
    }
    let files = NodeTlsFiles {
        certificate: config.certificate.clone(),
        key: config.key.clone(),
        ca: config.ca.clone(),
    };
    NodeTls::from_files(files).context("cluster.certificate, cluster.key and cluster.ca")
}

/// Fails if other servers would not accept that name.
pub(crate) fn check_name(config: &config::ClusterConfig) -> Result<()> {
    NodeName::new(&node_name(config)?, 0).map(drop).context("cluster.node")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(content: &[u8]) -> Result<ClusterSecret> {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), content).unwrap();
        secret("cluster.secret_file", file.path())
    }

    #[test]
    fn a_secret_in_utf16_needs_a_byte_order_mark_if_its_text_is_a_secret_too() {
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let text = "0123456789abcdef0123456789abcdef\r\n";
        let clean = read(text.as_bytes()).unwrap();
        assert_eq!(read(&utf16(&format!("\u{feff}{text}"))).unwrap().decoded(), Some(&clean));
        let error = read(&utf16(text)).unwrap_err().to_string();
        assert!(error.contains("`iconv -f UTF-16LE -t UTF-8 /") && !error.contains("abcdef"), "{error}");
        for binary in [utf16("0123456789abcdef"), vec![0; 32], Vec::from_iter(100..164)] {
            assert_eq!(read(&binary).unwrap().decoded(), None);
        }
    }
}
