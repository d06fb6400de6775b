//! `[scylla]`: the external database.

use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use store::drivers::scylla::Replication;

use super::{HiddenText, checks::at_least};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ScyllaConfig {
    pub(crate) contact_points: Vec<String>,
    pub(crate) keyspace: String,
    replication: String,
    pub(crate) local_data_centre: String,
    pub(crate) user: String,
    pub(crate) password: HiddenText,
    pub(crate) password_file: PathBuf,
    pub(crate) ca_file: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) server_name: String,
    pub(crate) connections: usize,
    pub(crate) appends_in_flight: usize,
    pub(crate) connect_timeout_ms: u32,
    pub(crate) conditional_timeout_ms: u32,
    pub(crate) request_timeout_ms: u32,
}

impl ScyllaConfig {
    /// The replication factor: a number, or a number for each data centre.
    pub(crate) fn replication(&self) -> Result<Replication> {
        let text = &self.replication;
        if text.is_empty() {
            return Ok(Replication::Automatic);
        }
        let number = |text: &str| text.trim().parse::<u32>().ok().filter(|copies| (1..=9).contains(copies));
        if let Some(copies) = number(text) {
            return Ok(Replication::Simple(copies));
        }
        let centre = |part: &str| {
            let (name, copies) = part.split_once(':')?;
            let is_name = |sign: char| sign.is_ascii_alphanumeric() || "-_.".contains(sign);
            let name = Some(name.trim()).filter(|name| !name.is_empty() && name.chars().all(is_name))?;
            Some((name.to_owned(), number(copies)?))
        };
        let centres: Option<Vec<_>> = text.split(',').map(centre).collect();
        centres.map(Replication::Network).with_context(|| {
            format!(
                "scylla.replication is {text:?}: expected a number from 1 to 9, or one for each data centre, \
                 such as \"east:3,west:3\""
            )
        })
    }

    pub(super) fn check(&self) -> Result<()> {
        self.replication()?;
        if self.contact_points.iter().all(String::is_empty) {
            bail!("scylla.contact_points is empty: expected hosts, such as \"10.0.0.1:9042\"");
        }
        if !self.password.0.is_empty() && !self.password_file.as_os_str().is_empty() {
            bail!("set scylla.password or scylla.password_file, not both");
        }
        if self.certificate.as_os_str().is_empty() != self.key.as_os_str().is_empty() {
            bail!("set both scylla.certificate and scylla.key, or neither");
        }
        if self.ca_file.as_os_str().is_empty()
            && !(self.certificate.as_os_str().is_empty() && self.server_name.is_empty())
        {
            bail!("scylla.certificate and scylla.server_name need scylla.ca_file");
        }
        at_least("scylla.connections", self.connections, 1)?;
        at_least("scylla.appends_in_flight", self.appends_in_flight, 1)?;
        at_least("scylla.connect_timeout_ms", self.connect_timeout_ms, 1)?;
        at_least("scylla.conditional_timeout_ms", self.conditional_timeout_ms, 1)?;
        at_least("scylla.request_timeout_ms", self.request_timeout_ms, 1)
    }
}
