//! When each user is checked at their provider.
//!
//! OpenID Connect has no event for a disabled user or a changed group, so each session is renewed at intervals. Providers limit the rate
//! of requests, so each server spreads the users of its own slots evenly over the interval. A user without a session costs no request.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt, stream};
use store::traits::kinds::SLOTS;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::renewals::Round;
use crate::{error::Error, provider_sessions::ProviderAccess, sign_in::SignIns};

/// Users who are checked at the same time, if the provider is slow.
const CONCURRENT: usize = 16;
/// The pause of a provider that has renewed nothing for this long does not hold up the checks at other providers.
const LONGEST_HOLD_UP: Duration = Duration::from_secs(10 * 60);

impl SignIns {
    /// Checks each user once in this period, until `stop`. In a cluster, call it after the server has joined.
    ///
    /// Without a provider, it lets the sessions of removed ones expire. It returns at once if they have left no user.
    pub async fn watch_provider_sessions(self: Arc<Self>, period: Duration, stop: CancellationToken) {
        if stop.run_until_cancelled(Box::pin(self.has_provider_or_its_users())).await != Some(true) {
            return;
        }
        let grace_periods = stop.run_until_cancelled(Box::pin(self.watch_grace_periods(period)));
        tokio::join!(Box::pin(self.check_own_slots(period, &stop)), grace_periods);
    }

    /// Checks the users in one of the [`SLOTS`] in the course of `window`, except those whom a server has checked within half the `period`.
    /// After `stop`, it finishes the checks that it has begun: a refresh token that is renewed but not stored would sign its user out.
    pub async fn check_provider_sessions(
        &self,
        slot: u128,
        period: Duration,
        window: Duration,
        stop: &CancellationToken,
    ) -> Result<(), Error> {
        let all = self.store.records::<ProviderAccess>().list_all(slot).await?;
        if all.is_empty() {
            return Ok(());
        }
        let (absent, present): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|access| access.sessions.is_empty());
        let round = &Round { period, uptime: &self.provider_sessions.provider_uptime().await?, stop };
        let gap = window / (present.len() as u32 + 1);
        let wait = |access: ProviderAccess| async move {
            sleep(gap.max(self.pause_before(&access))).await;
            access
        };
        let check = |access: ProviderAccess| async move {
            if let Err(error) = Box::pin(self.check_user(access, round)).await {
                tracing::warn!(%error, "can't check a user's sessions at their identity provider");
            }
        };
        stream::iter(present)
            .then(wait)
            .take_until(stop.cancelled())
            .for_each_concurrent(CONCURRENT, check)
            .await;
        stop.run_until_cancelled(Box::pin(self.check_grace_periods(absent, round.uptime)))
            .await
            .unwrap_or(Ok(()))
    }

    async fn check_own_slots(&self, period: Duration, stop: &CancellationToken) {
        for slot in (0..SLOTS).cycle() {
            let own_slots = (0..SLOTS).filter(|slot| self.rooms.is_home(*slot)).count() as u32;
            let mut end = Instant::now();
            if own_slots == 0 {
                end += period / SLOTS as u32;
            } else if self.rooms.is_home(slot) {
                end += period / own_slots;
                if let Err(error) = self.check_provider_sessions(slot, period, period / own_slots, stop).await
                {
                    tracing::warn!(%error, "can't check the users of identity providers");
                }
            }
            if stop.run_until_cancelled(sleep_until(end)).await.is_none() {
                return;
            }
        }
    }

    /// Waiting for a provider's pause, instead of skipping its users, keeps the same users from being skipped in every round.
    fn pause_before(&self, access: &ProviderAccess) -> Duration {
        let providers =
            access.sessions.iter().filter_map(|session| self.directory.provider_of(&session.issuer));
        let working =
            providers.filter(|provider| self.provider_sessions.has_renewed_within(provider, LONGEST_HOLD_UP));
        working.map(|provider| self.provider_sessions.remaining_pause(provider)).max().unwrap_or_default()
    }
}
