//! Checks of single values. Each error names the key, its value and what is allowed.

use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    path::Path,
};

use anyhow::{Context, Result, bail};
use hyper::Uri;
use rest::split_url;

/// A secret: the first line of the file that `key` names, or `text` if it names none.
pub(crate) fn secret(key: &str, text: &str, file: &Path) -> Result<String> {
    if file.as_os_str().is_empty() {
        return Ok(text.to_owned());
    }
    let content = operator_files::read_text(file).map_err(|error| anyhow::anyhow!(error.reason));
    let content = content.with_context(|| format!("can't read {key} {}", file.display()))?;
    Ok(content.lines().next().unwrap_or_default().to_owned())
}

/// Whether a URL leads to this machine, so that nobody is on the way.
pub(super) fn is_near(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default();
    host == "localhost"
        || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Parses an IP address with a port.
pub(super) fn address(key: &str, text: &str) -> Result<SocketAddr> {
    text.parse().with_context(|| {
        format!("{key} is {text:?}: expected an address and a port, such as \"127.0.0.1:8080\"")
    })
}

/// Checks an origin: scheme, host and port, without a path.
pub(super) fn origin(key: &str, text: &str) -> Result<()> {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://"));
    let host = rest.filter(|host| !host.is_empty() && !host.contains(['/', '?', '#', '@', ' ']));
    if host.is_none() {
        bail!(
            "{key} is {text:?}: expected a scheme and a host, such as \"https://chat.example\", without a path"
        );
    }
    Ok(())
}

/// Checks the origin of another page, which may be that of an app, such as `capacitor://localhost`.
pub(super) fn page_origin(key: &str, text: &str) -> Result<()> {
    let is_scheme = |scheme: &str| {
        scheme.starts_with(|first: char| first.is_ascii_alphabetic())
            && scheme.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte))
            && !matches!(scheme, "ws" | "wss")
    };
    match text.split_once("://") {
        Some((scheme, host)) if is_scheme(scheme) && origin(key, &format!("https://{host}")).is_ok() => {
            Ok(())
        }
        Some(_) | None => origin(key, text),
    }
}

/// The first parts of this server's own paths. A prefix that begins like one could not be told from it.
const OWN_PATHS: [&str; 4] = ["v1", "healthz", ".well-known", "assets"];

/// Checks the address of the web client: an origin, and optionally the path under which a proxy serves it.
pub(super) fn public_url(key: &str, text: &str) -> Result<()> {
    let url = text.strip_suffix('/').unwrap_or(text);
    let (start, path) = split_url(url);
    let mut parts = path.split('/').skip(1);
    let is_plain = |part: &str| {
        let is_known = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        !matches!(part, "" | "." | "..") && part.bytes().all(is_known)
    };
    if origin(key, start).is_err() || !parts.clone().all(is_plain) {
        bail!(
            "{key} is {text:?}: expected a scheme and a host, such as \"https://chat.example\", optionally with a path of \
             letters, digits, \"-\", \".\", \"_\" and \"~\", such as \"https://example.com/chat\""
        );
    }
    if let Some(own) = parts.next().filter(|first| OWN_PATHS.contains(first)) {
        bail!("{key} is {text:?}: the path can't begin with \"/{own}\", which the server uses itself");
    }
    Ok(())
}

/// Checks a host name: without scheme, port or path.
pub(super) fn host_name(key: &str, text: &str) -> Result<()> {
    if text.is_empty() || text.contains(['/', ':', '@', ' ']) {
        bail!(
            "{key} contains {text:?}: expected a host name without scheme and port, such as \"chat.example\""
        );
    }
    Ok(())
}

/// Checks the WebSocket URL that clients are given for a server: it must be encrypted, unless it is on this machine.
pub(super) fn socket_url(key: &str, text: &str) -> Result<()> {
    let url = text.parse::<Uri>().ok();
    let is_one = url.is_some_and(|url| {
        let is_safe = match url.scheme_str() {
            Some("wss") => true,
            Some("ws") => is_near(&url),
            _ => false,
        };
        let is_bare = url.authority().is_some_and(|authority| !authority.as_str().contains('@'));
        is_safe && is_bare && url.path().ends_with("/v1/socket") && url.query().is_none()
    });
    if !is_one || text.contains('#') {
        bail!(
            "{key} is {text:?}: expected the WebSocket URL of this server, such as \
             \"wss://a.chat.example/v1/socket\"; \"ws://\" is allowed on this machine only"
        );
    }
    Ok(())
}

/// Checks the URL of a collector: scheme and host, optionally with port and path.
pub(super) fn collector(key: &str, text: &str) -> Result<()> {
    let url = text.parse::<Uri>().ok();
    let is_one = url.is_some_and(|url| {
        let has_host = url.authority().is_some_and(|authority| !authority.as_str().contains('@'));
        matches!(url.scheme_str(), Some("http" | "https")) && has_host && url.query().is_none()
    });
    if !is_one {
        bail!("{key} is {text:?}: expected a scheme and a host, such as \"http://127.0.0.1:4317\"");
    }
    Ok(())
}

/// Checks a minimum.
pub(super) fn at_least<T: PartialOrd + fmt::Display>(key: &str, value: T, least: T) -> Result<()> {
    if value < least {
        bail!("{key} is {value}: expected at least {least}");
    }
    Ok(())
}
