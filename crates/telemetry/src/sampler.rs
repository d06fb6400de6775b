//! The sampling decision: a share of all messages, and a limited number of further ones.

use std::num::NonZeroU32;

use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};

/// Decides once, at the start of a trace.
#[derive(Debug)]
pub(crate) struct Sampler {
    /// A random number up to this one means sampled; `None` samples nothing.
    threshold: Option<u64>,
    /// Shared by clients that ask for a trace, refusals and slow messages, so that no client can cause unlimited
    /// tracing.
    extra: Option<DefaultDirectRateLimiter>,
}

impl Sampler {
    pub(crate) fn new(ratio: f64, extra_per_second: u32) -> Self {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a share of all numbers")]
        let threshold = (ratio > 0.0).then_some((ratio.min(1.0) * u64::MAX as f64) as u64);
        let extra =
            NonZeroU32::new(extra_per_second).map(|rate| RateLimiter::direct(Quota::per_second(rate)));
        Self { threshold, extra }
    }

    /// Whether to trace a new message. `is_asked`: the client's own trace is sampled.
    pub(crate) fn should_sample(&self, is_asked: bool, random: impl FnOnce() -> u64) -> bool {
        self.threshold.is_some_and(|threshold| random() <= threshold) || is_asked && self.allow_extra()
    }

    /// Whether the limit for further traces allows one more.
    pub(crate) fn allow_extra(&self) -> bool {
        self.extra.as_ref().is_some_and(|extra| extra.check().is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_configured_share_is_sampled() {
        let quarter = Sampler::new(0.25, 0);
        let random = (0..1000_u64).map(|number| (2 * number + 1) * (u64::MAX / 2000));
        assert_eq!(random.filter(|number| quarter.should_sample(false, || *number)).count(), 250);
        assert!(Sampler::new(1.0, 0).should_sample(false, || u64::MAX));
        assert!(!Sampler::new(0.0, 0).should_sample(false, || 0));
    }

    #[test]
    fn clients_that_ask_are_sampled_within_the_limit() {
        let sampler = Sampler::new(0.0, 5);
        assert!(!sampler.should_sample(false, || 0));
        let followed = (0..1000).filter(|_| sampler.should_sample(true, || 0)).count();
        assert!((5..100).contains(&followed), "{followed}: five at once, and five a second");
        assert!(!Sampler::new(0.0, 0).should_sample(true, || 0));
    }
}
