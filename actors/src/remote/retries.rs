//! Things to try again soon, all in one pass.

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

/// First and longest pause after a pass. It doubles while each pass finds something to do.
const PAUSE: std::ops::RangeInclusive<Duration> = Duration::from_millis(50)..=Duration::from_secs(1);

/// Keys that wait for their next attempt, each once. Whoever sees an attempt fail adds its key again.
pub(crate) struct Retries<K>(Mutex<Waiting<K>>);

struct Waiting<K> {
    keys: BTreeSet<K>,
    /// The end of the pause; `None` if the last pass found nothing.
    due_at: Option<Instant>,
    pause: Duration,
}

impl<K> Default for Retries<K> {
    fn default() -> Self {
        Self(Mutex::new(Waiting { keys: BTreeSet::new(), due_at: None, pause: *PAUSE.start() }))
    }
}

impl<K: Ord> Retries<K> {
    pub(crate) fn add(&self, key: K) {
        self.waiting().keys.insert(key);
    }

    /// Takes all keys, unless the pause after the last pass still lasts.
    pub(crate) fn take_due(&self, now: Instant) -> BTreeSet<K> {
        let mut waiting = self.waiting();
        if waiting.due_at.is_some_and(|due_at| now < due_at) {
            return BTreeSet::new();
        }
        (waiting.due_at, waiting.pause) = match waiting.keys.is_empty() {
            true => (None, *PAUSE.start()),
            false => (Some(now + waiting.pause), (waiting.pause * 2).min(*PAUSE.end())),
        };
        std::mem::take(&mut waiting.keys)
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting<K>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_while_attempts_fail_and_are_short_again_afterwards() {
        let (retries, start) = (Retries::default(), Instant::now());
        let at = |millis| start + Duration::from_millis(millis);
        let attempts = |times: std::ops::Range<u64>| -> Vec<u64> {
            let is_tried = |millis: &u64| {
                retries.add(());
                !retries.take_due(at(*millis)).is_empty()
            };
            times.filter(is_tried).collect()
        };
        assert_eq!(attempts(0..2_551), [0, 50, 150, 350, 750, 1_550, 2_550]);
        assert!(retries.take_due(at(4_000)).is_empty());
        assert_eq!(attempts(4_001..4_100), [4_001, 4_051]);
    }
}
