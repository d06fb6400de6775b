//! `[limits]`: what clients may use.

use anyhow::{Result, bail};
use serde::Deserialize;

use super::checks::at_least;

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LimitsConfig {
    pub(crate) threads: usize,
    pub(crate) connections: usize,
    pub(crate) connections_per_address: u32,
    pub(crate) unidentified_per_address: u32,
    pub(crate) sockets_per_user: usize,
    pub(crate) user_sends_per_second: u32,
    pub(crate) user_sends_burst: u32,
    pub(crate) frames_per_second: u32,
    pub(crate) frames_burst: u32,
    pub(crate) outbox_kib: usize,
    pub(crate) write_deadline_s: u32,
    pub(crate) heartbeat_s: u32,
    pub(crate) requests_per_address_per_second: u32,
    pub(crate) requests_per_address_burst: u32,
    pub(crate) requests_per_user_per_second: u32,
    pub(crate) requests_per_user_burst: u32,
    pub(crate) sign_ins_per_address_per_second: u32,
    pub(crate) sign_ins_per_address_burst: u32,
    pub(crate) return_spread_s: u32,
}

impl LimitsConfig {
    pub(super) fn check(&self) -> Result<()> {
        let Self { threads, connections, sockets_per_user, outbox_kib, .. } = *self;
        if threads > 1_024 {
            bail!("limits.threads is {threads}: expected 0 to 1024");
        }
        at_least("limits.connections", connections, 1)?;
        at_least("limits.connections_per_address", self.connections_per_address, 1)?;
        at_least("limits.unidentified_per_address", self.unidentified_per_address, 1)?;
        at_least("limits.sockets_per_user", sockets_per_user, 1)?;
        at_least("limits.user_sends_per_second", self.user_sends_per_second, 1)?;
        at_least("limits.user_sends_burst", self.user_sends_burst, 1)?;
        at_least("limits.frames_per_second", self.frames_per_second, 1)?;
        at_least("limits.frames_burst", self.frames_burst, 1)?;
        at_least("limits.requests_per_address_per_second", self.requests_per_address_per_second, 1)?;
        at_least("limits.requests_per_address_burst", self.requests_per_address_burst, 1)?;
        at_least("limits.requests_per_user_per_second", self.requests_per_user_per_second, 1)?;
        at_least("limits.requests_per_user_burst", self.requests_per_user_burst, 1)?;
        at_least("limits.sign_ins_per_address_per_second", self.sign_ins_per_address_per_second, 1)?;
        at_least("limits.sign_ins_per_address_burst", self.sign_ins_per_address_burst, 1)?;
        at_least("limits.outbox_kib", outbox_kib, 128)?;
        at_least("limits.write_deadline_s", self.write_deadline_s, 1)?;
        at_least("limits.heartbeat_s", self.heartbeat_s, 1)
    }
}
