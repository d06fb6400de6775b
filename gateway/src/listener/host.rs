//! Whether a request may name this host. A web page elsewhere can point a name of its own at this machine after the browser
//! has loaded it (DNS rebinding). To the browser, the server then belongs to that page's site, and the page may use it.
//!
//! Such a request comes from this machine without TLS, and has a `Host` header with the page's name and the port that the
//! server listens on. Nothing else is refused: an installation need not list its names, unless one of them looks like that.

use std::net::IpAddr;

use axum::body::Body;
use http::{HeaderMap, Response, StatusCode, header, uri::Authority};

use crate::SocketSettings;

/// Ends of names that exist only within a machine or a private network. Nobody elsewhere can define such a name.
const PRIVATE: [&str; 6] = [".localhost", ".local", ".internal", ".lan", ".test", ".home.arpa"];

/// The port of a URL that names none.
const DEFAULT_PORT: u16 = 80;

/// Whether the host is accepted in a request from `peer`, the other end of the connection, to this `port`.
pub(super) fn is_accepted(peer: IpAddr, port: u16, headers: &HeaderMap, settings: &SocketSettings) -> bool {
    let is_proxy = settings.trusted_proxies.iter().any(|proxy| proxy.contains(peer));
    if settings.tls.is_some() || is_proxy || !peer.is_loopback() {
        // With TLS, the browser compares the name with the certificate.
        return true;
    }
    let Some(host) = named(headers) else { return true };
    if host.port_u16().unwrap_or(DEFAULT_PORT) != port {
        // It came through a proxy: browsers name the port that they connect to.
        return true;
    }
    let name = name_of(&host);
    let is_address = name.starts_with('[') || name.parse::<IpAddr>().is_ok();
    is_address
        || !name.contains('.')
        || PRIVATE.iter().any(|end| name.ends_with(end))
        || settings.hosts.iter().any(|known| known.eq_ignore_ascii_case(&name))
}

/// Whether a request has come through a proxy although the settings name none: it says so, or names a public host.
pub(super) fn shows_undeclared_proxy(headers: &HeaderMap, settings: &SocketSettings) -> bool {
    let is_local = |name: String| {
        let address = name.trim_matches(['[', ']']).parse::<IpAddr>();
        name == "localhost"
            || name.ends_with(".localhost")
            || address.is_ok_and(|address| address.is_loopback() || address.is_unspecified())
            || settings.hosts.iter().any(|known| known.eq_ignore_ascii_case(&name))
    };
    let is_forwarded = [
        "forwarded",
        "via",
        "x-forwarded-for",
        "x-forwarded-host",
        "x-forwarded-proto",
        "x-real-ip",
        "cf-connecting-ip",
    ]
    .iter()
    .any(|name| headers.contains_key(*name));
    settings.trusted_proxies.is_empty()
        && (is_forwarded || named(headers).is_some_and(|host| !is_local(name_of(&host))))
}

/// Whether the request names the host of files, which may be opened there as pages of their own: so it has nothing else that such a
/// page could use.
pub(super) fn is_for_files(headers: &HeaderMap, settings: &SocketSettings) -> bool {
    let Some(files) = &settings.files_host else { return false };
    named(headers).is_some_and(|host| name_of(&host).eq_ignore_ascii_case(files))
}

fn named(headers: &HeaderMap) -> Option<Authority> {
    headers.get(header::HOST)?.to_str().ok()?.parse().ok()
}

/// The name without the port.
fn name_of(host: &Authority) -> String {
    host.host().trim_end_matches('.').to_ascii_lowercase()
}

/// The response to a host that is not accepted.
pub(super) fn refusal() -> Response<Body> {
    let why = "this server is not known by this name: if it should be, add it to listen.hosts\n";
    answer(StatusCode::MISDIRECTED_REQUEST, why)
}

/// The response to a request for anything else at the host of files.
pub(super) fn only_files() -> Response<Body> {
    answer(StatusCode::NOT_FOUND, "there are only files under this host name\n")
}

fn answer(status: StatusCode, why: &'static str) -> Response<Body> {
    let mut response = Response::new(Body::from(why));
    *response.status_mut() = status;
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TlsFiles;

    const HERE: &str = "127.0.0.1";

    fn settings() -> SocketSettings {
        SocketSettings { hosts: vec!["chat.example".into()], ..SocketSettings::default() }
    }

    fn accepts(settings: &SocketSettings, peer: &str, host: &str) -> bool {
        let headers = HeaderMap::from_iter([(header::HOST, host.parse().unwrap())]);
        is_accepted(peer.parse().unwrap(), 8080, &headers, settings)
    }

    #[test]
    fn a_page_that_points_its_name_at_this_machine_is_refused() {
        for host in [
            "evil.example:8080",
            "EVIL.example.:8080",
            "127.0.0.1.evil.example:8080",
            "evil.chat.example:8080",
        ] {
            assert!(!accepts(&settings(), HERE, host), "{host}");
            assert!(!accepts(&settings(), "::1", host), "{host}");
        }
    }

    #[test]
    fn addresses_private_names_and_configured_ones_are_accepted() {
        for host in [
            "127.0.0.1:8080",
            "[::1]:8080",
            "10.0.0.7:8080",
            "localhost:8080",
            "chat.localhost:8080",
            "rookery:8080",
            "rookery.chat.svc.cluster.local:8080",
            "Chat.Example:8080",
        ] {
            assert!(accepts(&settings(), HERE, host), "{host}");
        }
        assert!(is_accepted(HERE.parse().unwrap(), 8080, &HeaderMap::new(), &settings()), "HTTP 1.0");
    }

    #[test]
    fn the_host_of_files_is_told_by_its_name() {
        let settings = SocketSettings { files_host: Some("files.example".into()), ..settings() };
        let is_for_files = |settings: &SocketSettings, host: &str| {
            super::is_for_files(&HeaderMap::from_iter([(header::HOST, host.parse().unwrap())]), settings)
        };
        for host in ["files.example", "Files.Example.:8443"] {
            assert!(is_for_files(&settings, host), "{host}");
            assert!(!is_for_files(&SocketSettings::default(), host), "files have no host of their own");
        }
        for host in ["chat.example", "files.example.evil", "a.files.example"] {
            assert!(!is_for_files(&settings, host), "{host}");
        }
        assert!(!super::is_for_files(&HeaderMap::new(), &settings), "HTTP 1.0");
    }

    #[test]
    fn what_comes_through_a_proxy_or_with_tls_is_accepted_under_any_name() {
        assert!(accepts(&settings(), HERE, "other.example"), "the proxy's port, not ours");
        assert!(accepts(&settings(), HERE, "other.example:8443"));
        assert!(accepts(&settings(), "10.0.0.7", "other.example:8080"));
        let behind = SocketSettings { trusted_proxies: vec![HERE.parse().unwrap()], ..settings() };
        assert!(accepts(&behind, HERE, "other.example:8080"));
        let tls = TlsFiles { certificate: "c".into(), key: "k".into() };
        assert!(accepts(&SocketSettings { tls: Some(tls), ..settings() }, HERE, "other.example:8080"));
    }
}
