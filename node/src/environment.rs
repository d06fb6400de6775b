//! The clock and the source of random numbers. All other code gets them as arguments, so that tests can replace them.

use std::{
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicI64, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use actors::{Clock, Now, SecureRandom};
use protocol::Millis;
use tokio::sync::Notify;

/// The system's wall clock.
#[expect(clippy::disallowed_methods, reason = "this is the clock that everybody else is given")]
fn system_time() -> Millis {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |since| u64::try_from(since.as_millis()).unwrap_or(Millis::MAX))
}

/// Larger corrections of the system's time take effect at once, in milliseconds. With them, other nodes may have rejected
/// this one's gossip.
const MAX_GRADUAL: u64 = 30_000;
/// Longest time between two readings that counts for a correction, in milliseconds.
const MAX_INTERVAL: Millis = 100;
/// After a larger jump, in milliseconds, the clock has to be compared with the note in the database again.
pub(crate) const MAX_UNCHECKED_JUMP: i64 = 60_000;

/// The system's wall clock without small jumps. When the system's time is corrected, this clock runs half as fast or half as
/// fast again until both agree. So entries that follow each other have dates in that order.
pub(crate) struct SteadyClock {
    started_at: Instant,
    /// What has to be added to the uptime, in milliseconds.
    offset: AtomicI64,
    /// The uptime at the last correction.
    corrected_at: AtomicU64,
    /// The last reading that was found to be believable, unless a later one was not.
    trusted: Mutex<Option<Now>>,
    checked: Notify,
}

impl SteadyClock {
    /// A clock that is not trusted yet.
    pub(crate) fn start() -> Self {
        Self::at(system_time())
    }

    fn at(now: Millis) -> Self {
        let offset = AtomicI64::new(now.cast_signed());
        Self {
            started_at: Instant::now(),
            offset,
            corrected_at: AtomicU64::new(0),
            trusted: Mutex::default(),
            checked: Notify::new(),
        }
    }

    /// Trusts the clock for as long as it does not jump ahead of this reading; with `None`, not at all.
    pub(crate) fn set_trusted(&self, reading: Option<Now>) {
        *self.trusted.lock().unwrap_or_else(PoisonError::into_inner) = reading;
        self.checked.notify_waiters();
    }

    /// The time, as soon as the clock is trusted.
    pub(crate) async fn when_trusted(&self) -> Millis {
        loop {
            let checked = self.checked.notified();
            if let Some(now) = self.trusted_now() {
                return now;
            }
            checked.await;
        }
    }

    fn follow(&self, uptime: Millis, system: Millis) -> Millis {
        let (offset, last) = (self.offset.load(Relaxed), self.corrected_at.load(Relaxed));
        let missing = system.cast_signed() - uptime.cast_signed() - offset;
        let most = (uptime.saturating_sub(last).min(MAX_INTERVAL) / 2).cast_signed();
        // Only one of several threads corrects it for the same time.
        if missing == 0
            || most == 0
            || self.corrected_at.compare_exchange(last, uptime, Relaxed, Relaxed).is_err()
        {
            return uptime.saturating_add_signed(offset);
        }
        let change = if missing.unsigned_abs() > MAX_GRADUAL { missing } else { missing.clamp(-most, most) };
        self.offset.store(offset + change, Relaxed);
        uptime.saturating_add_signed(offset + change)
    }
}

impl Clock for SteadyClock {
    fn now(&self) -> Millis {
        self.read().wall
    }

    fn uptime(&self) -> Duration {
        self.started_at.elapsed()
    }

    fn trusted_now(&self) -> Option<Millis> {
        let (now, trusted) = (self.read(), *self.trusted.lock().unwrap_or_else(PoisonError::into_inner));
        trusted.filter(|trusted| jump(*trusted, now) <= MAX_UNCHECKED_JUMP).map(|_| now.wall)
    }

    fn read(&self) -> Now {
        let uptime = self.uptime();
        Now { wall: self.follow(uptime.as_millis() as Millis, system_time()), uptime }
    }
}

/// By how many milliseconds the wall clock was set ahead between two readings. Negative if it was set back.
pub(crate) fn jump(from: Now, to: Now) -> i64 {
    let offset = |now: Now| now.wall.cast_signed() - now.uptime.as_millis() as i64;
    offset(to) - offset(from)
}

/// The operating system's randomness.
pub(crate) struct SystemRandom;

impl SecureRandom for SystemRandom {
    fn bits(&self) -> u128 {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes).expect("the operating system gives random numbers once it has started");
        u128::from_be_bytes(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Readings every 100 ms, first of a right clock, then after its system's time has jumped by `jump` milliseconds.
    fn readings(jump: i64) -> Vec<Millis> {
        let start: i64 = 1_800_000_000_000;
        let clock = SteadyClock::at(start.cast_unsigned());
        let system =
            |uptime: Millis| uptime.saturating_add_signed(start + if uptime > 10_000 { jump } else { 0 });
        (0..1_000).map(|tick| clock.follow(tick * 100, system(tick * 100))).collect()
    }

    #[test]
    fn a_jump_of_the_system_s_time_is_followed_gradually() {
        for jump in [20_000, -20_000, 3] {
            let readings = readings(jump);
            assert_eq!(readings[999], 1_800_000_099_900_u64.saturating_add_signed(jump));
            for pair in readings.windows(2) {
                assert!((50..=150).contains(&(pair[1] - pair[0])), "{jump}: {pair:?}");
            }
        }
    }

    #[test]
    fn trust_ends_with_a_jump_ahead_before_anybody_has_noticed_it() {
        let clock = SteadyClock::start();
        assert_eq!(clock.trusted_now(), None);
        let now = clock.read();
        for (checked_at, is_trusted) in
            [(now.wall, true), (now.wall + 3_600_000, true), (now.wall - 3_600_000, false)]
        {
            clock.set_trusted(Some(Now { wall: checked_at, ..now }));
            assert_eq!(clock.trusted_now().is_some(), is_trusted);
        }
    }

    #[test]
    fn a_clock_that_was_wrong_by_an_hour_is_right_at_once() {
        assert_eq!(readings(3_600_000)[101], 1_800_003_610_100);
        assert_eq!(readings(-3_600_000)[101], 1_799_996_410_100);
    }
}
