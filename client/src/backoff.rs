//! Exponential backoff with full jitter: a random wait up to a bound that doubles, so that clients which were disconnected
//! together reconnect spread out.

use std::time::Duration;

/// The waits between the connections of one client.
#[derive(Debug, Clone)]
pub(crate) struct ReconnectBackoff {
    first: Duration,
    most: Duration,
    bound: Duration,
    random: SplitMix64,
}

impl ReconnectBackoff {
    /// The first wait is up to `first`, none is longer than `most`; `seed` decides all of them.
    pub(crate) fn new((first, most): (Duration, Duration), seed: u64) -> Self {
        Self { first, most, bound: first.min(most), random: SplitMix64(seed) }
    }

    /// The next wait, uniformly from 0 to the bound. Doubles the bound.
    pub(crate) fn wait(&mut self) -> Duration {
        let wait = self.bound.mul_f64(self.random.fraction());
        self.bound = self.bound.saturating_mul(2).min(self.most);
        wait
    }

    /// A connection has lasted: the next wait is short again.
    pub(crate) fn reset(&mut self) {
        self.bound = self.first.min(self.most);
    }
}

/// A small generator: good enough to spread reconnects, and the same waits for the same seed.
#[derive(Debug, Clone)]
struct SplitMix64(u64);

impl SplitMix64 {
    /// From 0 to 1.
    fn fraction(&mut self) -> f64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.0;
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        bits ^= bits >> 31;
        bits as f64 / u64::MAX as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: Duration = Duration::from_millis(100);
    const MOST: Duration = Duration::from_secs(5);

    fn waits(seed: u64, count: usize) -> Vec<Duration> {
        let mut backoff = ReconnectBackoff::new((FIRST, MOST), seed);
        std::iter::repeat_with(|| backoff.wait()).take(count).collect()
    }

    #[test]
    fn the_bound_doubles_up_to_the_longest_wait() {
        for seed in 0..1_000 {
            let mut bound = FIRST;
            for wait in waits(seed, 10) {
                assert!(wait <= bound, "{wait:?} is longer than {bound:?}");
                bound = (bound * 2).min(MOST);
            }
        }
    }

    #[test]
    fn waits_are_spread_evenly_up_to_the_bound() {
        let mut tenths = [0; 10];
        for seed in 0..10_000 {
            // The bound reaches its maximum at the seventh wait.
            let wait = waits(seed, 7)[6];
            tenths[((wait.as_secs_f64() / MOST.as_secs_f64() * 10.0) as usize).min(9)] += 1;
        }
        assert!(tenths.iter().all(|count| (800..1_200).contains(count)), "{tenths:?}");
    }

    #[test]
    fn waits_are_short_again_after_a_reset() {
        let mut backoff = ReconnectBackoff::new((FIRST, MOST), 7);
        (0..10).for_each(|_| _ = backoff.wait());
        backoff.reset();
        assert!(backoff.wait() <= FIRST);
    }

    #[test]
    fn no_wait_is_longer_than_the_longest_even_if_the_first_is() {
        let mut backoff = ReconnectBackoff::new((MOST, FIRST), 7);
        assert!(backoff.wait() <= FIRST && backoff.wait() <= FIRST);
        backoff.reset();
        assert!(backoff.wait() <= FIRST);
    }
}
