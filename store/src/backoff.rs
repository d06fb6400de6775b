//! Exponential backoff with jitter.

use std::{
    hash::{BuildHasher, RandomState},
    time::Duration,
};

const BASE_DELAY: Duration = Duration::from_millis(20);
const MAX_DELAY: Duration = Duration::from_secs(1);

/// Delays of 20 ms · 2^i, up to one second. A random part of the upper half is left out.
#[derive(Debug)]
pub(crate) struct Backoff {
    seed: u64,
    tries: u32,
}

impl Backoff {
    /// For changes that collide: they have nothing that tells them apart, and have to wait for different times.
    pub(crate) fn unseeded() -> Self {
        Self::new(RandomState::new().hash_one(()).into())
    }

    /// The jitter depends on `seed`: callers that collided wait differently if they use different random ids.
    pub(crate) const fn new(seed: u128) -> Self {
        Self { seed: (seed >> 64) as u64 ^ seed as u64, tries: 0 }
    }

    /// The number of delays so far.
    pub(crate) const fn tries(&self) -> u32 {
        self.tries
    }

    /// Waits for the next delay.
    pub(crate) async fn wait(&mut self) {
        let delay = self.next_delay();
        tokio::time::sleep(delay).await;
    }

    fn next_delay(&mut self) -> Duration {
        let delay = BASE_DELAY.saturating_mul(1 << self.tries.min(6)).min(MAX_DELAY);
        self.tries = self.tries.saturating_add(1);
        let jitter = mix(self.seed.wrapping_add(u64::from(self.tries)));
        delay / 2 + (delay / 2).mul_f64((jitter >> 11) as f64 / (1u64 << 53) as f64)
    }
}

/// One step of SplitMix64: spreads the bits of a counter.
fn mix(counter: u64) -> u64 {
    let mut bits = counter.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_a_second_and_keep_at_least_their_half() {
        let mut backoff = Backoff::new(7);
        for expected in [20, 40, 80, 160, 320, 640, 1000, 1000, 1000] {
            let delay = backoff.next_delay();
            assert!(
                delay >= Duration::from_millis(expected / 2) && delay <= Duration::from_millis(expected),
                "{delay:?}"
            );
        }
    }

    #[test]
    fn different_seeds_wait_differently() {
        assert_ne!(Backoff::new(1).next_delay(), Backoff::new(2).next_delay());
    }
}
