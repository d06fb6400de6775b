//! The proxies that are trusted to name their clients. A proxy whose IP addresses change, such as an ingress controller, is
//! known by a host name.

use std::{
    io,
    net::IpAddr,
    str::FromStr,
    sync::{Arc, PoisonError, RwLock},
    time::{Duration, Instant},
};

use tokio_util::sync::CancellationToken;

use crate::limits::Network;

/// The pause between two lookups of a name. A proxy at a new address is not trusted until the next lookup.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// How long a starting server waits for the first lookup of a name.
const FIRST_LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// How long addresses stay trusted while their name does not resolve. The resolver's error does not tell an outage of DNS from
/// a removed proxy, whose addresses other hosts can get.
const KEEP_UNRESOLVED: Duration = Duration::from_secs(15 * 60);

/// An IP address, a network, or a host name that stands for all of its addresses. Clones share the resolved addresses.
#[derive(Debug, Clone)]
pub struct TrustedProxy(Kind);

#[derive(Debug, Clone)]
enum Kind {
    Network(Network),
    Name(Arc<ProxyName>),
}

/// The text does not describe a proxy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not an address, a network such as 10.0.0.0/8, or a host name such as proxy.example")]
pub struct ParseProxyError(String);

impl TrustedProxy {
    /// Whether the proxy has this address now.
    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        match &self.0 {
            Kind::Network(network) => network.contains(address),
            Kind::Name(name) => name.contains(address),
        }
    }

    /// The name that has to be resolved, if the proxy is known by a name.
    pub(crate) fn name(&self) -> Option<Arc<ProxyName>> {
        match &self.0 {
            Kind::Network(_) => None,
            Kind::Name(name) => Some(Arc::clone(name)),
        }
    }
}

impl FromStr for TrustedProxy {
    type Err = ParseProxyError;

    fn from_str(text: &str) -> Result<Self, ParseProxyError> {
        if let Ok(network) = text.parse::<Network>() {
            return Ok(Self(Kind::Network(network)));
        }
        if !is_host_name(text) {
            return Err(ParseProxyError(text.to_owned()));
        }
        let name = ProxyName { host: text.to_owned(), resolved: RwLock::default() };
        Ok(Self(Kind::Name(Arc::new(name))))
    }
}

/// Requires a dot and a last label that begins with a letter, so that neither a mistyped address nor a word such as `all`
/// passes for a name.
fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    let name = text.strip_suffix('.').unwrap_or(text);
    let last = name.rsplit_once('.').map_or("", |(_, last)| last);
    last.starts_with(|first: char| first.is_ascii_alphabetic()) && name.split('.').all(is_label)
}

/// A proxy's host name with its current addresses.
#[derive(Debug)]
pub(crate) struct ProxyName {
    host: String,
    resolved: RwLock<Resolved>,
}

#[derive(Debug, Default)]
struct Resolved {
    addresses: Vec<IpAddr>,
    failing_since: Option<Instant>,
}

impl ProxyName {
    fn contains(&self, address: IpAddr) -> bool {
        let resolved = self.resolved.read().unwrap_or_else(PoisonError::into_inner);
        resolved.addresses.contains(&address.to_canonical())
    }

    /// Resolves the name before the server accepts connections. A failure does not stop the server.
    pub(crate) async fn resolve_first(&self) {
        let result = match tokio::time::timeout(FIRST_LOOKUP_TIMEOUT, look_up(&self.host)).await {
            Ok(result) => result,
            Err(_) => Err(io::Error::from(io::ErrorKind::TimedOut)),
        };
        self.record(result, Instant::now());
    }

    /// Keeps the addresses current until `stop` is cancelled.
    pub(crate) async fn watch(self: Arc<Self>, stop: CancellationToken) {
        let next = || async {
            tokio::time::sleep(LOOKUP_INTERVAL).await;
            look_up(&self.host).await
        };
        while let Some(result) = stop.run_until_cancelled(next()).await {
            self.record(result, Instant::now());
        }
    }

    fn record(&self, result: io::Result<Vec<IpAddr>>, now: Instant) {
        let mut resolved = self.resolved.write().unwrap_or_else(PoisonError::into_inner);
        let failing_since = resolved.failing_since;
        match (result, failing_since) {
            (Ok(addresses), _) => {
                if failing_since.is_some() || addresses != resolved.addresses {
                    tracing::info!(proxy = %self.host, ?addresses, "resolved a trusted proxy");
                }
                *resolved = Resolved { addresses, failing_since: None };
            }
            (Err(error), None) => {
                tracing::warn!(proxy = %self.host, %error, "can't resolve a name in listen.trusted_proxies");
                resolved.failing_since = Some(now);
            }
            (Err(_), Some(since)) => {
                if now.duration_since(since) >= KEEP_UNRESOLVED {
                    resolved.addresses.clear();
                }
            }
        }
    }
}

/// The addresses of a host, sorted, because DNS servers rotate them.
async fn look_up(host: &str) -> io::Result<Vec<IpAddr>> {
    let found = tokio::net::lookup_host((host, 0_u16)).await?;
    let mut addresses: Vec<IpAddr> = found.map(|address| address.ip().to_canonical()).collect();
    addresses.sort_unstable();
    addresses.dedup();
    Ok(addresses)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn named() -> (TrustedProxy, Arc<ProxyName>) {
        let proxy: TrustedProxy = "proxy.example".parse().unwrap();
        let name = proxy.name().unwrap();
        (proxy, name)
    }

    /// The machine resolves this name without a DNS server.
    fn localhost() -> Arc<ProxyName> {
        Arc::new(ProxyName { host: "localhost".to_owned(), resolved: RwLock::default() })
    }

    #[test]
    fn a_proxy_is_an_address_a_network_or_a_name() {
        for text in ["10.0.0.1", "10.0.0.0/8", "::1"] {
            assert!(text.parse::<TrustedProxy>().unwrap().name().is_none(), "{text}");
        }
        for text in ["proxy.example", "proxy.example.", "rookery-proxy-1a.123.svc", "proxy.chat_default"] {
            assert!(text.parse::<TrustedProxy>().unwrap().name().is_some(), "{text}");
        }
        for text in ["", "all", "10.0.0", "10.0.0.256", "10.0.0.0/33", "*.example", "a..b", "a.example:80"] {
            assert!(text.parse::<TrustedProxy>().is_err(), "{text}");
        }
    }

    #[test]
    fn only_the_current_addresses_of_a_name_are_trusted() {
        let (proxy, name) = named();
        assert!(!proxy.contains(ip("10.0.0.1")));
        name.record(Ok(vec![ip("10.0.0.1")]), Instant::now());
        assert!(proxy.contains(ip("10.0.0.1")) && proxy.contains(ip("::ffff:10.0.0.1")));
        assert!(!proxy.contains(ip("10.0.0.2")));
        name.record(Ok(vec![ip("10.0.0.2")]), Instant::now());
        assert!(proxy.contains(ip("10.0.0.2")) && !proxy.contains(ip("10.0.0.1")));
    }

    #[test]
    fn addresses_outlast_each_short_outage_of_dns_but_not_a_long_one() {
        let (proxy, name) = named();
        let (start, address) = (Instant::now(), ip("10.0.0.1"));
        let fail_after = |time: Duration| name.record(Err(io::Error::other("no response")), start + time);
        for begin in [Duration::ZERO, KEEP_UNRESOLVED] {
            name.record(Ok(vec![address]), start + begin);
            fail_after(begin);
            fail_after(begin + KEEP_UNRESOLVED / 2);
            assert!(proxy.contains(address));
        }
        fail_after(KEEP_UNRESOLVED * 2);
        assert!(!proxy.contains(address));
    }

    #[tokio::test]
    async fn the_first_lookup_finds_the_addresses() {
        let name = localhost();
        name.resolve_first().await;
        assert!(name.contains(ip("127.0.0.1")));
    }

    #[tokio::test(start_paused = true)]
    async fn a_watched_name_is_resolved_until_the_gateway_stops() {
        let (name, stop) = (localhost(), CancellationToken::new());
        let watching = tokio::spawn(Arc::clone(&name).watch(stop.clone()));
        let resolved = async {
            while !name.contains(ip("127.0.0.1")) {
                tokio::time::sleep(LOOKUP_INTERVAL).await;
            }
        };
        tokio::time::timeout(LOOKUP_INTERVAL * 10, resolved).await.unwrap();
        stop.cancel();
        watching.await.unwrap();
    }
}
