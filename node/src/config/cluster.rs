//! `[cluster]`: several servers that work as one.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
};

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use super::{
    ServerRole, StoreKind,
    checks::{address, socket_url},
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterConfig {
    pub(crate) enabled: bool,
    pub(crate) node: String,
    pub(crate) id: String,
    gossip: String,
    link: String,
    advertise: String,
    pub(crate) seeds: Vec<String>,
    pub(crate) roles: Vec<ServerRole>,
    pub(crate) socket_url: String,
    pub(crate) rebalance: bool,
    pub(crate) secret_file: PathBuf,
    pub(crate) previous_secret_file: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) ca: PathBuf,
    pub(crate) development_tls: PathBuf,
    pub(crate) interval_ms: u32,
    pub(crate) zone: String,
    pub(crate) finalise_after_s: u32,
}

impl ClusterConfig {
    /// The address for gossip.
    pub(crate) fn gossip(&self) -> SocketAddr {
        address("cluster.gossip", &self.gossip).expect("checked when the configuration was loaded")
    }

    /// The port for gossip, which is also that of a seed that names none.
    pub(super) fn gossip_port(&self) -> Option<u16> {
        self.gossip.parse().ok().map(|address: SocketAddr| address.port())
    }

    /// The address for links from other servers.
    pub(crate) fn link(&self) -> SocketAddr {
        address("cluster.link", &self.link).expect("checked when the configuration was loaded")
    }

    /// The IP address under which other servers reach this one.
    pub(crate) fn advertise(&self) -> Result<IpAddr> {
        let ip = match self.advertise.as_str() {
            "" => address("cluster.gossip", &self.gossip)?.ip(),
            text => text.parse().with_context(|| {
                format!("cluster.advertise is {text:?}: expected an IP address, such as \"10.0.0.1\"")
            })?,
        };
        if ip.is_unspecified() {
            bail!(
                "cluster.gossip listens on all interfaces: set cluster.advertise to the address that the other servers use"
            );
        }
        Ok(ip)
    }

    pub(super) fn check(&self, store: StoreKind) -> Result<()> {
        if !self.enabled {
            return Ok(());
        }
        if store == StoreKind::Sqlite {
            bail!(
                "cluster.enabled is true, but store.kind is \"sqlite\", which only one server can use: set it to \"scylla\""
            );
        }
        address("cluster.gossip", &self.gossip)?;
        address("cluster.link", &self.link)?;
        self.advertise()?;
        if self.secret_file.as_os_str().is_empty() {
            bail!("cluster.secret_file is empty: expected a file with a secret of at least 32 bytes");
        }
        let files = [&self.certificate, &self.key, &self.ca].map(|file| !file.as_os_str().is_empty());
        let makes_its_own = !self.development_tls.as_os_str().is_empty();
        if files.contains(&makes_its_own) {
            bail!(
                "set cluster.certificate, cluster.key and cluster.ca; or, for tests on one machine, cluster.development_tls \
                 alone"
            );
        }
        if self.roles.is_empty() {
            bail!("cluster.roles is empty: expected \"rooms\", \"gateway\", or both");
        }
        if !self.socket_url.is_empty() {
            socket_url("cluster.socket_url", &self.socket_url)?;
        }
        if !(20..=1_000).contains(&self.interval_ms) {
            bail!("cluster.interval_ms is {}: expected 20 to 1000", self.interval_ms);
        }
        Ok(())
    }
}
