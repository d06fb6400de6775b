//! The address of a client behind proxies.

use std::net::{IpAddr, SocketAddr};

use http::HeaderMap;

use crate::{ProxyHeader, proxies::TrustedProxy};

/// The client's address: the peer's, unless that is a trusted proxy. Then it is the right-most address in the header that is not
/// a trusted proxy. Anything left of it may be forged.
pub(super) fn client(
    peer: IpAddr,
    headers: &HeaderMap,
    header: ProxyHeader,
    proxies: &[TrustedProxy],
) -> IpAddr {
    let is_proxy = |address: IpAddr| proxies.iter().any(|proxy| proxy.contains(address));
    let mut client = peer;
    if !is_proxy(peer) {
        return client;
    }
    let lines: Vec<&str> =
        headers.get_all(header.name()).iter().filter_map(|line| line.to_str().ok()).collect();
    for hop in lines.iter().rev().flat_map(|line| line.rsplit(',')) {
        let Some(address) = header.node(hop).and_then(parse) else { break };
        client = address;
        if !is_proxy(address) {
            break;
        }
    }
    client
}

impl ProxyHeader {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::XForwardedFor => "x-forwarded-for",
            Self::Forwarded => "forwarded",
        }
    }

    /// The address in what one proxy has added.
    fn node(self, hop: &str) -> Option<&str> {
        match self {
            Self::XForwardedFor => Some(hop.trim()),
            Self::Forwarded => hop.split(';').find_map(|pair| {
                let (name, value) = pair.split_once('=')?;
                name.trim().eq_ignore_ascii_case("for").then(|| value.trim().trim_matches('"'))
            }),
        }
    }
}

/// Some proxies add a port, and some write IPv6 addresses in brackets.
fn parse(node: &str) -> Option<IpAddr> {
    let bare = node.strip_prefix('[').and_then(|node| node.strip_suffix(']')).unwrap_or(node);
    let address = bare.parse().or_else(|_| node.parse().map(|address: SocketAddr| address.ip()));
    address.ok().map(|address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(peer: &str, lines: &[&str]) -> String {
        ask_for(ProxyHeader::XForwardedFor, peer, lines)
    }

    fn ask_for(header: ProxyHeader, peer: &str, lines: &[&str]) -> String {
        let proxies = ["10.0.0.0/8".parse().unwrap(), "::1".parse().unwrap()];
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append(header.name(), line.parse().unwrap());
        }
        client(peer.parse().unwrap(), &headers, header, &proxies).to_string()
    }

    #[test]
    fn the_header_of_an_untrusted_peer_is_ignored() {
        assert_eq!(ask("192.0.2.1", &["198.51.100.7"]), "192.0.2.1");
    }

    #[test]
    fn behind_a_proxy_the_right_most_untrusted_address_counts() {
        assert_eq!(ask("10.0.0.1", &["198.51.100.7"]), "198.51.100.7");
        assert_eq!(ask("10.0.0.1", &["203.0.113.9, 198.51.100.7, 10.0.0.2"]), "198.51.100.7");
        assert_eq!(ask("::1", &["203.0.113.9", "198.51.100.7:4711"]), "198.51.100.7");
    }

    #[test]
    fn an_unreadable_address_ends_the_search() {
        assert_eq!(ask("10.0.0.1", &["198.51.100.7, unknown, 10.0.0.2"]), "10.0.0.2");
        assert_eq!(ask("10.0.0.1", &[]), "10.0.0.1");
    }

    #[test]
    fn addresses_may_have_brackets_and_ports() {
        for node in ["2001:db8::1", "[2001:db8::1]", "[2001:db8::1]:4711"] {
            assert_eq!(ask("10.0.0.1", &[node]), "2001:db8::1", "{node}");
        }
        assert_eq!(ask("10.0.0.1", &["[::ffff:198.51.100.7]"]), "198.51.100.7");
    }

    #[test]
    fn the_standard_header_is_read_if_it_is_the_one_that_proxies_set() {
        let ask = |lines: &[&str]| ask_for(ProxyHeader::Forwarded, "10.0.0.1", lines);
        assert_eq!(ask(&["for=198.51.100.7;proto=https;by=10.0.0.1"]), "198.51.100.7");
        assert_eq!(
            ask(&["for=203.0.113.9, By=x; For=\"[2001:db8::1]:4711\"", "for=10.0.0.2"]),
            "2001:db8::1"
        );
        assert_eq!(ask(&["for=203.0.113.9, for=_hidden"]), "10.0.0.1");
        assert_eq!(ask(&["for=\"203.0.113.9, for=198.51.100.7"]), "198.51.100.7", "a forged quotation mark");
        assert_eq!(ask(&["proto=https"]), "10.0.0.1");
    }
}
