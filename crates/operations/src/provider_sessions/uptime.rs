//! The *uptime* of identity providers: a stored counter that one server advances while a provider works.
//!
//! Grace periods are measured in it, so neither an outage nor a clock that jumps can suspend anybody.

use std::{collections::BTreeMap, time::Duration};

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{documents::Record, kinds::kind};

use super::{GracePeriod, ProviderSessions};
use crate::error::Error;

/// The credentials at an idle provider are tested at this interval.
const TEST_INTERVAL: Duration = Duration::from_secs(60 * 60);

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct ProviderUptime {
    /// The time that servers have counted.
    pub(crate) total: Millis,
    /// The part of it in which each issuer was down.
    pub(crate) outages: BTreeMap<String, Millis>,
    /// When it was last advanced, so that two servers don't count the same time.
    pub(crate) counted_at: Millis,
}

impl Record for ProviderUptime {
    kind! {
        name: "provider_uptime", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it is a measurement"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        Self::KEY
    }
}

impl ProviderUptime {
    const KEY: (u128, u128) = (0, 0);

    pub(crate) fn of(&self, issuer: &str) -> Millis {
        self.total - self.outages.get(issuer).unwrap_or(&0)
    }
}

impl ProviderSessions {
    /// Adds the `elapsed` time to the uptime of the providers that work, and returns whether any does.
    pub async fn count_provider_uptime(&self, elapsed: Duration) -> Result<bool, Error> {
        let mut down = Vec::new();
        for provider in self.providers.iter() {
            down.extend(
                self.is_provider_down(provider, TEST_INTERVAL).await.then_some(&provider.settings.issuer),
            );
        }
        let advance = |stored: Option<ProviderUptime>| {
            let (mut uptime, now) = (stored.unwrap_or_default(), self.clock.now());
            let time = (elapsed.as_millis() as Millis).min(now.abs_diff(uptime.counted_at));
            (uptime.total, uptime.counted_at) = (uptime.total + time, now);
            for &issuer in &down {
                *uptime.outages.entry(issuer.clone()).or_default() += time;
            }
            Some(uptime)
        };
        self.store.records().change(ProviderUptime::KEY, advance).await?;
        Ok(down.len() < self.providers.len())
    }

    pub(crate) async fn restart_grace_period(&self, user: UserId) -> Result<(), Error> {
        self.change_access(user, |access| access.grace = GracePeriod::default()).await.map(drop)
    }

    /// Whether the last word of any of the user's providers was that they may enter.
    pub(crate) async fn is_admitted_by_provider(&self, user: UserId) -> Result<bool, Error> {
        Ok(!self.provider_access(user).await?.wanted.is_empty())
    }

    pub(crate) async fn provider_uptime(&self) -> Result<ProviderUptime, Error> {
        Ok(self.store.records().get(ProviderUptime::KEY).await?.unwrap_or_default())
    }
}
