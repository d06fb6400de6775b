//! `[bots]`, `[webhooks]` and `[previews]`: other programs and servers.

use anyhow::{Context, Result, anyhow};
use gateway::limits::Network;
use integrations::previews::BlockedDomains;
use serde::Deserialize;

use super::checks::at_least;

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BotsConfig {
    pub(crate) creators: super::BotCreators,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WebhooksConfig {
    pub(crate) incoming_per_second: u32,
    pub(crate) incoming_burst: u32,
    allowed_networks: Vec<String>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreviewsConfig {
    pub(crate) enabled: bool,
    blocked_domains: Vec<String>,
}

impl WebhooksConfig {
    /// Networks in which receivers may be, besides public addresses.
    pub(crate) fn networks(&self) -> Result<Vec<Network>> {
        let parse = |text: &String| {
            text.parse().with_context(|| format!("webhooks.allowed_networks contains {text:?}"))
        };
        self.allowed_networks.iter().map(parse).collect()
    }

    pub(super) fn check(&self) -> Result<()> {
        self.networks()?;
        at_least("webhooks.incoming_per_second", self.incoming_per_second, 1)?;
        at_least("webhooks.incoming_burst", self.incoming_burst, 1)
    }
}

impl PreviewsConfig {
    pub(crate) fn blocked(&self) -> Result<BlockedDomains> {
        BlockedDomains::parse(&self.blocked_domains).map_err(|text| {
            anyhow!("previews.blocked_domains contains {text:?}: expected a domain such as \"example.org\"")
        })
    }
}
