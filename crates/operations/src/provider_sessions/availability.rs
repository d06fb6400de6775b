//! Whether a provider works, and whether it has asked for a pause.

use std::time::Duration;

use identity::oidc::{Outcome, Provider};
use tokio::time::timeout;

use super::{ProviderSessions, observations::Observation};

/// For this long, a failure counts as an outage without a further test.
const FAILURE_LIFETIME: Duration = Duration::from_secs(60);
/// The longest pause after a 429, and the pause if the provider names none.
const LONGEST_PAUSE: Duration = Duration::from_secs(5 * 60);
const DEFAULT_PAUSE: Duration = Duration::from_secs(10);
/// A provider that needs longer for a test counts as down.
const TEST_DEADLINE: Duration = Duration::from_secs(5);

impl ProviderSessions {
    /// Whether users can't sign in through a provider, because it is unreachable or refuses this server's credentials. The credentials
    /// are tested unless they have worked within `max_age`.
    pub(crate) async fn is_provider_down(&self, provider: &Provider, max_age: Duration) -> bool {
        let test = async {
            match self.observe(provider, |seen, now| seen.last.map(|(at, works)| (now - at, works))) {
                Some((age, false)) if age < FAILURE_LIFETIME => false,
                Some((age, true)) if age < max_age => provider.probe().await.is_ok(),
                Some(_) | None => {
                    let checks = provider.diagnose().await;
                    let works =
                        checks.iter().any(|check| check.name == "client" && check.outcome != Outcome::Error);
                    self.observe(provider, |seen, now| seen.last = works.then_some((now, true)));
                    works
                }
            }
        };
        timeout(TEST_DEADLINE, Box::pin(test)).await != Ok(true)
    }

    pub(crate) fn note_provider_works(&self, provider: &Provider, works: bool) {
        self.observe(provider, |seen, now| seen.last = Some((now, works)));
    }

    pub(crate) fn note_renewal(&self, provider: &Provider) {
        self.observe(provider, |seen, now| (seen.last, seen.renewed_at) = (Some((now, true)), Some(now)));
    }

    /// Whether the provider has renewed any session within this time.
    pub(crate) fn has_renewed_within(&self, provider: &Provider, time: Duration) -> bool {
        self.observe(provider, |seen, now| seen.renewed_at.is_some_and(|at| now - at <= time))
    }

    /// The company's other applications share the provider's rate limit, so all checks there pause.
    pub(crate) fn pause_provider(&self, provider: &Provider, asked: Option<Duration>, period: Duration) {
        let pause = asked.unwrap_or(DEFAULT_PAUSE.min(period)).min(LONGEST_PAUSE);
        tracing::warn!(
            provider = provider.settings.name,
            ?pause,
            "an identity provider limits the rate of checks: consider a longer auth.provider_check_s"
        );
        self.observe(provider, |seen, now| seen.paused_until = now + pause);
    }

    pub(crate) fn remaining_pause(&self, provider: &Provider) -> Duration {
        self.observe(provider, |seen, now| seen.paused_until.saturating_sub(now))
    }

    fn observe<T>(&self, provider: &Provider, with: impl FnOnce(&mut Observation, Duration) -> T) -> T {
        self.provider_observations.with(&provider.settings.name, |seen| with(seen, self.clock.uptime()))
    }
}
