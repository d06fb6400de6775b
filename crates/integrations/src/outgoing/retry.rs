//! What follows from an attempt to deliver.

use std::time::Duration;

use store::rules::programs::integrations::{Delivery, HookState, OutgoingHook};

/// Attempts that a webhook remembers for its maker.
const KEPT_DELIVERIES: usize = 10;

/// When failed attempts are repeated. It counts attempts, so that no change of a clock ends a webhook.
#[derive(Debug, Clone, Copy)]
pub struct RetryPolicy {
    /// The pause after the first failure; it doubles. Default 1 s.
    pub first_pause: Duration,
    /// The longest pause. Default 10 minutes.
    pub longest_pause: Duration,
    /// Failures after which the webhook stops. Default 730, which take five days.
    pub most_failures: u32,
}

impl Default for RetryPolicy {
    fn default() -> Self {
        Self {
            first_pause: Duration::from_secs(1),
            longest_pause: Duration::from_secs(600),
            most_failures: 730,
        }
    }
}

impl RetryPolicy {
    /// The pause after so many failures, if the receiver has asked for `asked`.
    pub(crate) fn pause(&self, failures: u32, asked: Duration) -> Duration {
        let doubled = self.first_pause.saturating_mul(1 << failures.saturating_sub(1).min(20));
        doubled.max(asked).min(self.longest_pause)
    }

    /// The webhook after an attempt.
    pub(super) fn after(&self, mut hook: OutgoingHook, attempt: &Delivery) -> OutgoingHook {
        hook.deliveries.insert(0, attempt.clone());
        hook.deliveries.truncate(KEPT_DELIVERIES);
        if is_success(attempt) {
            return OutgoingHook { after: attempt.seq, failures: 0, ..hook };
        }
        hook.failures += 1;
        if attempt.status == Some(410) {
            hook.state = HookState::Gone;
        } else if hook.failures >= self.most_failures {
            hook.state = HookState::Failed;
        }
        hook
    }
}

/// A redirect is a failure.
pub(super) fn is_success(attempt: &Delivery) -> bool {
    matches!(attempt.status, Some(200..300))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_and_fill_five_days() {
        let policy = RetryPolicy::default();
        let seconds = |failures, asked| policy.pause(failures, Duration::from_secs(asked)).as_secs();
        assert_eq!([1, 2, 3, 11].map(|failures| seconds(failures, 0)), [1, 2, 4, 600]);
        assert_eq!([seconds(1, 30), seconds(1, u64::MAX)], [30, 600]);
        assert_eq!((1..policy.most_failures).map(|failures| seconds(failures, 0)).sum::<u64>() / 86_400, 5);
    }
}
