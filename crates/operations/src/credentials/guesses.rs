//! Decides who may try a password now. Guesses of strangers must not keep the owner of an account out, so failures are
//! counted by who causes them:
//!
//! | who asks | failures that count |
//! |---|---|
//! | a device that is signed in | its own |
//! | a device that was signed in to this account before | its own |
//! | anybody else | of the same network for this account; of all networks for this account; of the network for all accounts |
//!
//! The second limit is looser than the first: it only slows down those who guess from many networks.

use std::{
    hash::{BuildHasher, RandomState},
    time::Duration,
};

use actors::Clock;
use protocol::{DeviceId, Millis};
use tokio::sync::{RwLock, RwLockReadGuard};

use super::{
    settings::AuthSettings,
    throttle::{Throttle, ThrottlePolicy},
};

/// Guessers share this many locks.
const LOCKS: u64 = 256;

/// Who tries a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Guesser {
    /// A device that is signed in.
    SignedIn(DeviceId),
    /// A device that has proved that it was signed in to this account before.
    Known(DeviceId),
    /// Anybody in this network.
    Stranger(u128),
}

/// What failures are counted by.
#[derive(Hash)]
enum CountedBy<'a> {
    Device(Guesser),
    AccountAndNetwork(&'a str, u128),
    Account(&'a str),
    Network(u128),
}

/// Failed attempts of everybody.
pub(crate) struct Guesses {
    devices: Throttle,
    accounts: Throttle,
    accounts_everywhere: Throttle,
    networks: Throttle,
    /// Each attempt holds a read lock until its result is counted.
    undecided: Vec<RwLock<()>>,
    hasher: RandomState,
}

impl Guesses {
    pub(crate) fn new(settings: &AuthSettings) -> Self {
        let throttle = |policy: ThrottlePolicy| Throttle::new(policy);
        Self {
            devices: throttle(settings.per_account),
            accounts: throttle(settings.per_account),
            accounts_everywhere: throttle(settings.per_account_everywhere),
            networks: throttle(settings.per_address),
            undecided: (0..LOCKS).map(|_| RwLock::default()).collect(),
            hasher: RandomState::new(),
        }
    }

    /// Starts an attempt for the account with this name, which counts as a failure until [`Self::succeeded`] or
    /// [`Self::not_checked`]. An error is the wait in milliseconds.
    pub(crate) fn begin(&self, who: Guesser, name: &str, uptime: Duration) -> Result<(), Millis> {
        let counts = self.counts(who, name);
        for (place, (throttle, key)) in counts.iter().enumerate() {
            if let Err(wait) = throttle.attempt(key, uptime) {
                counts[..place].iter().for_each(|(throttle, key)| throttle.take_back(key));
                return Err(wait);
            }
        }
        Ok(())
    }

    /// As [`Self::begin`], but before a refusal it waits for the attempts under way, which may be successes of colleagues. Keep the guard
    /// until the result is counted.
    pub(crate) async fn begin_after_others(
        &self,
        who: Guesser,
        name: &str,
        clock: &dyn Clock,
    ) -> Result<RwLockReadGuard<'_, ()>, Millis> {
        let lock = &self.undecided[(self.hasher.hash_one(who) % LOCKS) as usize];
        let shared = lock.read().await;
        if self.begin(who, name, clock.uptime()).is_ok() {
            return Ok(shared);
        }
        drop(shared);
        let exclusive = lock.write().await;
        self.begin(who, name, clock.uptime()).map(|()| exclusive.downgrade())
    }

    /// The password was right.
    pub(crate) fn succeeded(&self, who: Guesser, name: &str) {
        self.not_checked(who, name);
        match who {
            Guesser::SignedIn(_) | Guesser::Known(_) => self.devices.reset(&CountedBy::Device(who)),
            Guesser::Stranger(network) => self.accounts.reset(&CountedBy::AccountAndNetwork(name, network)),
        }
    }

    /// The password was neither wrong nor right: takes the attempt back.
    pub(crate) fn not_checked(&self, who: Guesser, name: &str) {
        self.counts(who, name).iter().for_each(|(throttle, key)| throttle.take_back(key));
    }

    /// Starts to check a refresh token that is not accepted, as [`Self::begin`] does. It concerns no account: only the
    /// network counts.
    pub(crate) fn begin_token(&self, network: u128, uptime: Duration) -> Result<(), Millis> {
        self.networks.attempt(&CountedBy::Network(network), uptime)
    }

    /// The token was not made up, or could not be checked.
    pub(crate) fn token_was_issued(&self, network: u128) {
        self.networks.take_back(&CountedBy::Network(network));
    }

    fn counts<'a>(&self, who: Guesser, name: &'a str) -> Vec<(&Throttle, CountedBy<'a>)> {
        match who {
            Guesser::SignedIn(_) | Guesser::Known(_) => vec![(&self.devices, CountedBy::Device(who))],
            Guesser::Stranger(network) => vec![
                (&self.networks, CountedBy::Network(network)),
                (&self.accounts, CountedBy::AccountAndNetwork(name, network)),
                (&self.accounts_everywhere, CountedBy::Account(name)),
            ],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEVICE: DeviceId = DeviceId::from_u128(1);

    fn guesses() -> Guesses {
        let free = |free| ThrottlePolicy { free, ..ThrottlePolicy::ACCOUNT };
        Guesses::new(&AuthSettings {
            per_account: free(2),
            per_account_everywhere: free(9),
            per_address: free(5),
            ..AuthSettings::default()
        })
    }

    /// How many attempts are admitted at once.
    fn admitted(guesses: &Guesses, who: Guesser, name: &str) -> usize {
        (0..100).take_while(|_| guesses.begin(who, name, Duration::ZERO).is_ok()).count()
    }

    #[test]
    fn strangers_delay_neither_other_networks_nor_known_devices() {
        let guesses = guesses();
        assert_eq!(admitted(&guesses, Guesser::Stranger(1), "ann"), 3);
        assert_eq!(admitted(&guesses, Guesser::Stranger(2), "ann"), 3);
        assert_eq!(admitted(&guesses, Guesser::Known(DEVICE), "ann"), 3);
        assert_eq!(admitted(&guesses, Guesser::SignedIn(DEVICE), "ann"), 3);
    }

    #[test]
    fn many_networks_together_have_to_wait_too() {
        let guesses = guesses();
        let all: usize = (0..50).map(|network| admitted(&guesses, Guesser::Stranger(network), "ann")).sum();
        assert_eq!(all, 10);
        assert_eq!(admitted(&guesses, Guesser::Stranger(99), "bob"), 3, "another account is not affected");
        assert_eq!(admitted(&guesses, Guesser::Known(DEVICE), "ann"), 3);
    }

    #[test]
    fn a_refused_attempt_counts_nowhere() {
        let guesses = guesses();
        assert_eq!(admitted(&guesses, Guesser::Stranger(1), "ann"), 3);
        for _ in 0..50 {
            assert!(guesses.begin(Guesser::Stranger(1), "ann", Duration::ZERO).is_err());
        }
        assert_eq!(admitted(&guesses, Guesser::Stranger(1), "bob"), 3, "the network has 3 failures of 6");
    }

    #[test]
    fn a_right_password_clears_the_failures_of_its_own_network_only() {
        let guesses = guesses();
        for network in [1, 2] {
            guesses.begin(Guesser::Stranger(network), "ann", Duration::ZERO).unwrap();
            guesses.begin(Guesser::Stranger(network), "ann", Duration::ZERO).unwrap();
        }
        guesses.begin(Guesser::Stranger(1), "ann", Duration::ZERO).unwrap();
        guesses.succeeded(Guesser::Stranger(1), "ann");
        assert_eq!(admitted(&guesses, Guesser::Stranger(1), "ann"), 3);
        assert_eq!(admitted(&guesses, Guesser::Stranger(2), "ann"), 1);
    }
}
