//! Rate limits of a session, and limits on connections by address.

use std::{
    collections::{HashMap, hash_map},
    net::IpAddr,
    str::FromStr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use operations::rate_limits::network_of;
pub use protocol::limits::Rate;

/// Most refused frames whose retries are spread; the ones after that are told the same time as the last of them. More
/// than a client has waiting that keeps to the window of sends.
const SPREAD_RETRIES: u32 = 2 * protocol::limits::WINDOW_SENDS as u32;

/// Tells refused frames when to come again: one after the other. With the same time for all of them, a client that keeps
/// to it would exceed the limit again with each round, until it is closed for flooding.
///
/// Times are nanoseconds, measured from any fixed moment: one number is half as large as a [`Duration`].
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct RetrySchedule {
    last: u64,
}

impl RetrySchedule {
    /// How long the next refused frame has to wait, if the first one fits after `wait`, and then one after each
    /// `interval`.
    pub(crate) fn next(&mut self, now: Duration, wait: Duration, interval: Duration) -> Duration {
        let first = nanos(now + wait);
        self.last = (self.last + nanos(interval)).clamp(first, first + nanos(interval * SPREAD_RETRIES));
        Duration::from_nanos(self.last) - now
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

/// A token bucket for a [`Rate`]. One number is enough: the time at which the bucket will be full again.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct TokenBucket {
    /// In nanoseconds, as in [`RetrySchedule`].
    full_at: u64,
    retries: RetrySchedule,
}

impl TokenBucket {
    /// Takes one token at `now`, measured from any fixed moment. An error says how long to wait. Who is refused later
    /// waits longer.
    pub(crate) fn take(&mut self, rate: Rate, now: Duration) -> Result<(), Duration> {
        let one = Duration::from_secs(1) / rate.per_second.max(1);
        let full_at = Duration::from_nanos(self.full_at).max(now);
        let room_from = (full_at + one).saturating_sub(one * rate.burst.max(1));
        if room_from > now {
            return Err(self.retries.next(now, room_from - now, one));
        }
        self.full_at = nanos(full_at + one);
        Ok(())
    }
}

/// A network in CIDR notation. An address without a prefix is a network of one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Network {
    address: IpAddr,
    prefix: u8,
}

/// The text is not a network.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an address or a network such as 10.0.0.0/8")]
pub struct ParseNetworkError(String);

impl Network {
    /// Whether the address belongs to it.
    pub fn contains(&self, address: IpAddr) -> bool {
        match (self.address, address.to_canonical()) {
            (IpAddr::V4(network), IpAddr::V4(address)) => {
                (network.to_bits() ^ address.to_bits()).leading_zeros() >= u32::from(self.prefix)
            }
            (IpAddr::V6(network), IpAddr::V6(address)) => {
                (network.to_bits() ^ address.to_bits()).leading_zeros() >= u32::from(self.prefix)
            }
            (IpAddr::V4(_), IpAddr::V6(_)) | (IpAddr::V6(_), IpAddr::V4(_)) => false,
        }
    }
}

impl FromStr for Network {
    type Err = ParseNetworkError;

    fn from_str(text: &str) -> Result<Self, ParseNetworkError> {
        let wrong = || ParseNetworkError(text.to_owned());
        let (address, prefix) = text.split_once('/').map_or((text, None), |(at, prefix)| (at, Some(prefix)));
        let address: IpAddr = address.parse().map_err(|_| wrong())?;
        let longest = if address.is_ipv4() { 32 } else { 128 };
        let prefix = prefix.map_or(Ok(longest), |prefix| prefix.parse().map_err(|_| wrong()))?;
        if prefix > longest {
            return Err(wrong());
        }
        // Addresses are compared as IPv4 if they are, also if a socket for IPv6 shows them as `::ffff:10.0.0.1`.
        if address != address.to_canonical() && prefix >= 96 {
            return Ok(Self { address: address.to_canonical(), prefix: prefix - 96 });
        }
        Ok(Self { address, prefix })
    }
}

/// Limits what one address may have, such as connections.
#[derive(Debug)]
pub(crate) struct AddressLimiter {
    most: u32,
    /// By [`network_of`].
    held: Mutex<HashMap<u128, u32>>,
}

/// Counts against the limit of an address until it is dropped.
#[derive(Debug)]
pub(crate) struct AddressPermit {
    addresses: Arc<AddressLimiter>,
    network: u128,
}

impl AddressLimiter {
    pub(crate) fn new(most: u32) -> Arc<Self> {
        Arc::new(Self { most, held: Mutex::default() })
    }

    /// `None` if the address has reached its limit.
    pub(crate) fn admit(self: &Arc<Self>, address: IpAddr) -> Option<AddressPermit> {
        let network = network_of(address);
        let mut held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        let count = held.entry(network).or_default();
        if *count >= self.most {
            return None;
        }
        *count += 1;
        Some(AddressPermit { addresses: self.clone(), network })
    }

    /// Whether the address has more than half of what it may have.
    pub(crate) fn is_half_used(&self, address: IpAddr) -> bool {
        let held = self.held.lock().unwrap_or_else(PoisonError::into_inner);
        held.get(&network_of(address)).is_some_and(|count| *count > self.most / 2)
    }
}

impl Drop for AddressPermit {
    fn drop(&mut self) {
        let mut held = self.addresses.held.lock().unwrap_or_else(PoisonError::into_inner);
        if let hash_map::Entry::Occupied(mut count) = held.entry(self.network) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_gives_its_burst_at_once_and_then_its_rate() {
        let rate = Rate { per_second: 10, burst: 3 };
        let mut bucket = TokenBucket::default();
        let start = Duration::from_secs(5);
        assert!((0..3).all(|_| bucket.take(rate, start).is_ok()));
        assert_eq!(bucket.take(rate, start), Err(Duration::from_millis(100)));
        assert_eq!(bucket.take(rate, start + Duration::from_millis(100)), Ok(()));
        assert!(bucket.take(rate, start + Duration::from_millis(100)).is_err());
        let later = start + Duration::from_secs(60);
        assert!((0..3).all(|_| bucket.take(rate, later).is_ok()));
        assert!(bucket.take(rate, later).is_err(), "rest does not add to the burst");
    }

    #[test]
    fn everybody_who_comes_again_when_told_is_accepted() {
        let rate = Rate { per_second: 10, burst: 3 };
        let mut bucket = TokenBucket::default();
        let start = Duration::from_secs(5);
        let waits: Vec<_> = (0..33).filter_map(|_| bucket.take(rate, start).err()).collect();
        assert_eq!(waits, (1..=30).map(|place| Duration::from_millis(100 * place)).collect::<Vec<_>>());
        assert!(waits.iter().all(|wait| bucket.take(rate, start + *wait).is_ok()));
    }

    #[test]
    fn the_wait_is_bounded_however_often_somebody_comes_too_early() {
        let rate = Rate { per_second: 10, burst: 1 };
        let mut bucket = TokenBucket::default();
        let start = Duration::from_secs(5);
        let longest = (0..10_000).filter_map(|_| bucket.take(rate, start).err()).max().unwrap();
        assert_eq!(longest, Duration::from_millis(100) * (SPREAD_RETRIES + 1));
    }

    #[test]
    fn a_network_holds_its_addresses_and_no_others() {
        let network: Network = "10.1.0.0/16".parse().unwrap();
        assert!(network.contains("10.1.255.255".parse().unwrap()));
        assert!(network.contains("::ffff:10.1.2.3".parse().unwrap()));
        assert!(!network.contains("10.2.0.0".parse().unwrap()));
        assert!(!network.contains("::1".parse().unwrap()));
        assert!("::/0".parse::<Network>().unwrap().contains("2001:db8::1".parse().unwrap()));
        assert_eq!("::ffff:10.1.0.0/112".parse(), Ok(network));
        assert_eq!("::ffff:10.1.2.3".parse::<Network>(), "10.1.2.3".parse());
        for wrong in ["", "10.0.0.0/33", "ten/8", "::1/129", "10.0.0.0/-1"] {
            assert!(wrong.parse::<Network>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_dropped_permit_can_be_taken_again() {
        let addresses = AddressLimiter::new(2);
        let mine = "192.0.2.1".parse().unwrap();
        let first = addresses.admit(mine).unwrap();
        let _second = addresses.admit(mine).unwrap();
        assert!(addresses.admit(mine).is_none());
        assert!(addresses.admit("192.0.2.2".parse().unwrap()).is_some());
        drop(first);
        assert!(addresses.admit(mine).is_some());
    }

    #[test]
    fn addresses_of_one_ipv6_network_count_together() {
        let addresses = AddressLimiter::new(1);
        let _one = addresses.admit("2001:db8::1".parse().unwrap()).unwrap();
        assert!(addresses.admit("2001:db8::2".parse().unwrap()).is_none());
        assert!(addresses.admit("2001:db8:0:1::1".parse().unwrap()).is_some());
    }

    #[test]
    fn an_address_without_permits_uses_no_memory() {
        let addresses = AddressLimiter::new(1);
        drop(addresses.admit("192.0.2.1".parse().unwrap()));
        assert!(addresses.held.lock().unwrap().is_empty());
    }
}
