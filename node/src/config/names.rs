//! Host names and origins in the form in which browsers and other clients send them.

use std::{fmt, net::Ipv6Addr};

use rest::split_url;

/// A host name or an IP address, optionally with a port.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HostName {
    /// Lower-case ASCII; an IPv6 address in its shortest form, in brackets.
    pub(super) name: String,
    pub(super) port: Option<u16>,
}

impl HostName {
    /// `None` for what no client can send, such as a pattern with `*`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let ipv6 = |text: &str| Some(format!("[{}]", text.parse::<Ipv6Addr>().ok()?));
        if let Some(name) = ipv6(text) {
            return Some(Self { name, port: None });
        }
        let (name, port) = match text.rsplit_once(':') {
            Some((name, "")) => (name, None),
            Some((name, port)) if !text.ends_with(']') => (name, Some(port.parse().ok()?)),
            Some(_) | None => (text, None),
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
        let name = match name.strip_prefix('[') {
            Some(rest) => ipv6(rest.strip_suffix(']')?)?,
            None => idna::domain_to_ascii(name)
                .ok()
                .filter(|name| !name.is_empty() && name.bytes().all(is_plain))?,
        };
        Some(Self { name, port })
    }

    /// The name without the dot that may end it.
    pub(super) fn bare(&self) -> &str {
        self.name.trim_end_matches('.')
    }

    /// Whether a request's `Host` header means this host. Without a port, this one stands for all ports.
    pub(crate) fn covers(&self, asked: &Self) -> bool {
        let is_port = match (self.port, asked.port) {
            (None, _) | (Some(80 | 443), None) => true,
            (own, asked) => own == asked,
        };
        is_port && self.bare() == asked.bare()
    }
}

impl fmt::Display for HostName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// The URL with its origin as browsers write it, and without a slash at the end. `None` if no browser has such an origin.
pub(super) fn normal_url(url: &str) -> Option<String> {
    let url = url.trim();
    let (origin, path) = split_url(url.strip_suffix('/').filter(|url| !url.ends_with('/')).unwrap_or(url));
    let (scheme, host) = origin.split_once("://")?;
    let (scheme, mut host) = (scheme.to_ascii_lowercase(), HostName::parse(host)?);
    let default_port = if scheme == "https" { 443 } else { 80 };
    host.port = host.port.filter(|port| *port != default_port);
    Some(format!("{scheme}://{host}{path}"))
}

/// The same for the origin of another page, whose host may begin with `*.`.
pub(super) fn normal_origin(origin: &str) -> Option<String> {
    match origin.split_once("://*.") {
        Some((scheme, domain)) => {
            Some(normal_url(&format!("{scheme}://{domain}"))?.replacen("://", "://*.", 1))
        }
        None => normal_url(origin),
    }
}
