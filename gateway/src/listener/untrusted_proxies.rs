//! Tells the operator about a proxy that is missing in `listen.trusted_proxies`. Its clients share the limits of one IP address.

use std::{
    net::IpAddr,
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use http::HeaderMap;

use crate::SocketSettings;

/// The least time between two warnings, because any client can send the header.
const WARNING_INTERVAL: Duration = Duration::from_secs(10 * 60);

#[derive(Debug, Default)]
pub(crate) struct UntrustedProxies {
    last_warning: Mutex<Option<Instant>>,
}

impl UntrustedProxies {
    /// Logs a warning if `peer`, the other end of the connection, names a client although it is not trusted.
    pub(super) fn log(&self, peer: IpAddr, headers: &HeaderMap, settings: &SocketSettings) {
        if is_untrusted_proxy(peer, headers, settings) && self.is_due(Instant::now()) {
            tracing::warn!(
                %peer,
                "ignored the client address from a peer that is not in listen.trusted_proxies: if the peer is \
                 your proxy, add it, because all of its clients share the limits of one IP address"
            );
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        let mut last_warning = self.last_warning.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = last_warning.is_none_or(|last| now.duration_since(last) >= WARNING_INTERVAL);
        if is_due {
            *last_warning = Some(now);
        }
        is_due
    }
}

/// A server without proxies gets the header from the forward proxies of its clients, which is no mistake.
fn is_untrusted_proxy(peer: IpAddr, headers: &HeaderMap, settings: &SocketSettings) -> bool {
    !settings.trusted_proxies.is_empty()
        && headers.contains_key(settings.proxy_header.name())
        && !settings.trusted_proxies.iter().any(|proxy| proxy.contains(peer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_untrusted_peer_that_names_a_client_is_reported() {
        let trusted_proxies = vec!["10.0.0.1".parse().unwrap()];
        let settings = SocketSettings { trusted_proxies, ..SocketSettings::default() };
        let (proxy, other) = (IpAddr::from([10, 0, 0, 1]), IpAddr::from([10, 0, 0, 2]));
        let mut headers = HeaderMap::new();
        assert!(!is_untrusted_proxy(other, &headers, &settings));
        headers.insert("x-forwarded-for", "192.0.2.9".parse().unwrap());
        assert!(is_untrusted_proxy(other, &headers, &settings));
        assert!(!is_untrusted_proxy(proxy, &headers, &settings));
        assert!(!is_untrusted_proxy(other, &headers, &SocketSettings::default()));
    }

    #[test]
    fn the_warning_is_repeated_only_after_its_interval() {
        let (proxies, start) = (UntrustedProxies::default(), Instant::now());
        assert!(proxies.is_due(start));
        assert!(!proxies.is_due(start + WARNING_INTERVAL / 2));
        assert!(proxies.is_due(start + WARNING_INTERVAL));
    }
}
