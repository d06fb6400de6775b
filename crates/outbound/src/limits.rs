//! How many requests and connections one destination gets, so that nobody can use this server to flood another one; and how many
//! requests one user has, so that they don't hold up those of others.

use std::{
    hash::{BuildHasher, Hash, RandomState},
    net::IpAddr,
    num::NonZeroU32,
};

use governor::{DefaultKeyedRateLimiter, Quota, RateLimiter};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::OutboundSettings;

/// Users and destinations are hashed to one of so many places, so that their number does not use up the memory. Those with the same
/// place share its limits.
const PLACES: usize = 1 << 10;

#[derive(Default)]
struct Places(RandomState);

impl Places {
    fn of(&self, key: impl Hash) -> usize {
        self.0.hash_one(key) as usize % PLACES
    }
}

/// The limits of requests.
pub(crate) struct RequestLimits {
    places: Places,
    rates: DefaultKeyedRateLimiter<usize>,
    of_users: Vec<Semaphore>,
    of_destinations: Vec<Semaphore>,
    total: Semaphore,
}

/// Counts as a request until it is dropped.
pub(crate) struct RequestPermit<'a> {
    _of_user: SemaphorePermit<'a>,
    _of_destination: SemaphorePermit<'a>,
    _of_total: SemaphorePermit<'a>,
}

impl RequestLimits {
    pub(crate) fn new(settings: &OutboundSettings) -> Self {
        let semaphores = |permits: usize| (0..PLACES).map(|_| Semaphore::new(permits.max(1))).collect();
        Self {
            places: Places::default(),
            rates: RateLimiter::keyed(Quota::per_second(at_least_one(settings.per_second))),
            of_users: semaphores(settings.per_user),
            of_destinations: semaphores(settings.at_once),
            total: Semaphore::new(settings.total.max(1)),
        }
    }

    /// Waits until this user may send a request to this host and port. What many share comes last, so that a slow destination does
    /// not hold up the others.
    pub(crate) async fn admit(&self, user: impl Hash, destination: &str) -> RequestPermit<'_> {
        let never_closed = "the semaphores are never closed";
        let of_user = self.of_users[self.places.of(user)].acquire().await.expect(never_closed);
        let place = self.places.of(destination);
        let of_destination = self.of_destinations[place].acquire().await.expect(never_closed);
        self.rates.until_key_ready(&place).await;
        RequestPermit {
            _of_user: of_user,
            _of_destination: of_destination,
            _of_total: self.total.acquire().await.expect(never_closed),
        }
    }
}

/// Limits connections by IP address, because a flooded server can have any number of names.
pub(crate) struct ConnectionLimit {
    places: Places,
    rates: DefaultKeyedRateLimiter<usize>,
}

impl ConnectionLimit {
    pub(crate) fn new(per_minute: u32) -> Self {
        let rates = RateLimiter::keyed(Quota::per_minute(at_least_one(per_minute)));
        Self { places: Places::default(), rates }
    }

    /// Whether there may be one more connection now.
    pub(crate) fn admits(&self, address: IpAddr) -> bool {
        self.rates.check_key(&self.places.of(address)).is_ok()
    }
}

fn at_least_one(number: u32) -> NonZeroU32 {
    NonZeroU32::new(number).unwrap_or(NonZeroU32::MIN)
}
