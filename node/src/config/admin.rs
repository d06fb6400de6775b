//! `[admin]`: how operators reach this server.

use std::{net::SocketAddr, path::PathBuf};

use anyhow::{Result, bail};
use protocol::UserId;
use serde::Deserialize;

use super::{HostName, checks::address};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AdminConfig {
    pub(super) socket: PathBuf,
    listen: String,
    pub(crate) token_file: PathBuf,
    pub(super) hosts: Vec<String>,
    pub(crate) accounts: Vec<UserId>,
}

impl AdminConfig {
    /// The address for health checks and metrics, if there is one.
    pub(crate) fn address(&self) -> Option<SocketAddr> {
        address("admin.listen", &self.listen).ok()
    }

    /// The hosts that requests to this address may name. A tunnel to loopback can have any port.
    pub(crate) fn hosts(&self, address: SocketAddr) -> Vec<HostName> {
        let is_on_loopback = address.ip().to_canonical().is_loopback() || address.ip().is_unspecified();
        let loopback: &[&str] = if is_on_loopback { &["localhost", "127.0.0.1", "[::1]"] } else { &[] };
        let own = address.to_string();
        let names = self.hosts.iter().chain([&own]).map(String::as_str).chain(loopback.iter().copied());
        names.filter_map(HostName::parse).collect()
    }

    /// Whether that address also serves admin commands.
    pub(crate) fn has_token(&self) -> bool {
        !self.token_file.as_os_str().is_empty()
    }

    pub(super) fn check(&self) -> Result<()> {
        if self.listen.is_empty() {
            return Ok(());
        }
        let address = address("admin.listen", &self.listen)?;
        if !address.ip().is_loopback() && !self.has_token() {
            bail!(
                "admin.listen is {address}, which other machines can reach: use a loopback address, or set \
                 admin.token_file"
            );
        }
        Ok(())
    }
}
