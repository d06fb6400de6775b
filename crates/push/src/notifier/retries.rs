//! Repeats the notifications that a push service could not take. They wait apart from the others, and so hold none of them up.

use std::{
    collections::HashMap,
    hash::{DefaultHasher, Hash, Hasher},
    slice,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use protocol::{RoomId, UserId};
use store::rules::programs::integrations::RecordId;
use tokio::time::sleep;

use super::{Notifier, candidates::Candidate, delivery::Unavailable, targets::Target, turns::Turns};

/// Notifications that wait for another attempt, at about 1 KiB each. Further ones are given up.
const MAX_RETRIES: usize = 100_000;
/// The pause between two attempts doubles up to this multiple of the first.
const MAX_PAUSE_FACTOR: u32 = 30;

/// A user, one of their browsers or apps, and a room.
type Key = (UserId, RecordId, RoomId);

#[derive(Default)]
pub(super) struct Retries {
    /// Each key has a task. Its notification is `None` while it is being sent, and after a newer one has replaced it.
    waiting: Mutex<HashMap<Key, Option<Candidate>>>,
    turns: Turns,
}

impl Retries {
    fn waiting(&self) -> MutexGuard<'_, HashMap<Key, Option<Candidate>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn take(&self, to: &Target, room: RoomId) -> Option<Candidate> {
        self.waiting().get_mut(&(to.user, to.id, room))?.take()
    }

    pub(super) fn take_all(&self) -> Vec<Candidate> {
        std::mem::take(&mut *self.waiting()).into_values().flatten().collect()
    }

    /// Returns whether the key is new.
    fn put(&self, key: Key, candidate: Candidate) -> bool {
        let mut waiting = self.waiting();
        let Some(Some(other)) = waiting.get_mut(&key) else {
            return waiting.insert(key, Some(candidate)).is_none();
        };
        other.merge(candidate);
        false
    }

    /// Removes a key without a notification, and returns whether it did.
    fn finish(&self, key: Key) -> bool {
        let mut waiting = self.waiting();
        matches!(waiting.get(&key), Some(None)) && waiting.remove(&key).is_some()
    }
}

impl Notifier {
    /// The first attempt has failed. `after` is the pause that the push service asks for.
    pub(super) fn retry_later(self: &Arc<Self>, to: &Target, candidate: &Candidate, after: Option<Duration>) {
        if self.retries.waiting().len() >= MAX_RETRIES {
            return self.give_up(1, "too many notifications wait for an unavailable push service");
        }
        let key = (to.user, to.id, candidate.room);
        if self.retries.put(key, candidate.clone()) {
            let (retry, unfinished) =
                (Arc::clone(self).retry(key, to.clone(), after), self.unfinished.hold(candidate.oldest()));
            self.tasks.spawn(async move {
                retry.await;
                drop(unfinished);
            });
        }
    }

    /// If the notifier stops first, the notification stays among the waiting ones.
    async fn retry(self: Arc<Self>, key: Key, to: Target, mut after: Option<Duration>) {
        let mut failures = 1;
        while !self.retries.finish(key) {
            let factor = MAX_PAUSE_FACTOR.min(2_u32.saturating_pow(failures - 1));
            let pause = with_jitter(after.take().unwrap_or(self.settings.retry * factor), key, failures);
            let due = async {
                sleep(pause).await;
                self.retries.turns.wait(slice::from_ref(&to)).await
            };
            let Some(_turn) = self.stop.run_until_cancelled(due).await else { return };
            let Some(candidate) = self.retries.take(&to, key.2) else { continue };
            let sent = self.stop.run_until_cancelled(Box::pin(self.deliver_to(&to, None, &candidate))).await;
            match sent {
                Some(Ok(())) => failures = 1,
                Some(Err(Unavailable { reason, .. })) if failures + 1 >= self.settings.attempts => {
                    self.give_up(1, reason);
                    failures = 1;
                }
                Some(Err(unavailable)) => {
                    (failures, after) = (failures + 1, unavailable.after);
                    self.retries.put(key, candidate);
                }
                None => _ = self.retries.put(key, candidate),
            }
        }
    }
}

/// Lengthens a pause by up to a half, so that the notifications of an outage don't return together.
fn with_jitter(pause: Duration, key: Key, failures: u32) -> Duration {
    let mut hasher = DefaultHasher::new();
    (key, failures).hash(&mut hasher);
    pause.mul_f64(1.0 + f64::from(hasher.finish() as u8) / 512.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NotifierSettings;

    #[test]
    fn first_retries_are_spread_over_the_time_from_10_to_15_seconds() {
        let key = |user| (UserId::from_u128(user), RecordId::from_u128(1), RoomId::from_u128(1));
        let seconds =
            (0..100).map(|user| with_jitter(NotifierSettings::default().retry, key(user), 1).as_secs());
        assert_eq!(std::collections::BTreeSet::from_iter(seconds), (10..15).collect());
    }
}
