//! `[listen]`: where clients reach this server.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
};

use anyhow::{Context, Result, bail};
use gateway::TrustedProxy;
use serde::Deserialize;

use super::{
    ProxyHeader,
    checks::{address, at_least, host_name, is_near, page_origin, public_url},
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListenConfig {
    address: String,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) behind_proxy: bool,
    trusted_proxies: Vec<String>,
    pub(crate) proxy_header: ProxyHeader,
    pub(crate) public_url: String,
    pub(crate) origins: Vec<String>,
    pub(crate) hosts: Vec<String>,
    pub(crate) hsts_max_age_s: u32,
    pub(crate) keep_alive_s: u32,
    pub(crate) stop_delay_s: u32,
}

impl ListenConfig {
    /// The address for clients.
    pub(crate) fn address(&self) -> SocketAddr {
        address("listen.address", &self.address).expect("checked when the configuration was loaded")
    }

    /// Replaces the address by its final form, such as one with a free port instead of port 0.
    pub(crate) fn settle(&mut self, how: impl FnOnce(SocketAddr) -> Result<SocketAddr>) -> Result<()> {
        self.address = how(self.address())?.to_string();
        Ok(())
    }

    /// Proxies that are trusted to name the client they serve.
    pub(crate) fn trusted_proxies(&self) -> Result<Vec<TrustedProxy>> {
        let parse =
            |text: &String| text.parse().with_context(|| format!("listen.trusted_proxies contains {text:?}"));
        self.trusted_proxies.iter().map(parse).collect()
    }

    /// Whether this server terminates TLS itself.
    pub(crate) fn has_tls(&self) -> bool {
        !self.certificate.as_os_str().is_empty()
    }

    /// Whether the configuration lets other machines reach this server, directly or through a proxy.
    pub(crate) fn is_reachable_by_others(&self) -> bool {
        let is_local_url =
            self.public_url.is_empty() || self.public_url.parse().is_ok_and(|url| is_near(&url));
        !(self.address().ip().is_loopback() && self.trusted_proxies.is_empty() && is_local_url)
    }

    pub(super) fn check(&self) -> Result<()> {
        let address = address("listen.address", &self.address)?;
        let proxies = self.trusted_proxies()?;
        at_least("listen.keep_alive_s", self.keep_alive_s, 1)?;
        if self.has_tls() == self.key.as_os_str().is_empty() {
            bail!("set both listen.certificate and listen.key, or neither");
        }
        if self.behind_proxy && proxies.is_empty() {
            bail!(
                "listen.behind_proxy is true, but listen.trusted_proxies is empty: add the proxy's address"
            );
        }
        if !address.ip().is_loopback() && !self.has_tls() && !self.behind_proxy {
            bail!(
                "listen.address is {address}, which other machines can reach without encryption: use a loopback \
                 address, set listen.certificate and listen.key, or set listen.behind_proxy = true and \
                 listen.trusted_proxies"
            );
        }
        for url in &self.origins {
            page_origin("listen.origins", url)?;
        }
        for host in &self.hosts {
            host_name("listen.hosts", host)?;
        }
        if self.public_url.is_empty() { Ok(()) } else { public_url("listen.public_url", &self.public_url) }
    }
}

/// An address at which this machine can reach the server: loopback in place of an address that means all interfaces.
pub(crate) fn reachable(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(std::net::Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(std::net::Ipv6Addr::LOCALHOST),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}
