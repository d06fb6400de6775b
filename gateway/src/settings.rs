//! Settings of listener and sockets, from the configuration.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use protocol::limits::Rates;

use crate::{limits::Rate, proxies::TrustedProxy};

/// Settings of the gateway's sockets.
#[derive(Debug, Clone)]
pub struct SocketSettings {
    /// The address to listen on. Default 127.0.0.1, port 8080; port 0 takes a free one.
    pub listen: SocketAddr,
    /// The path prefix under which proxies serve this server, such as `/chat`. They may pass it on or remove it. Default none.
    pub path_prefix: String,
    /// Certificate and key for TLS. Default none: plain HTTP.
    pub tls: Option<TlsFiles>,
    /// Origins whose pages may open a socket, besides those of this host: like `https://chat.example` or `https://*.shop.example`. Default
    /// none.
    pub origins: Vec<String>,
    /// Host names under which this machine calls the server without TLS, besides private ones. Default none.
    pub hosts: Vec<String>,
    /// A host name under which only people's files are served. Default none.
    pub files_host: Option<String>,
    /// With TLS: for how long browsers use only HTTPS for this host after each response. Zero: they are not told to. Default
    /// one day.
    pub hsts_max_age: Duration,
    /// Proxies that are trusted to say whom they serve. Default none.
    pub trusted_proxies: Vec<TrustedProxy>,
    /// The header in which they say so. Default `X-Forwarded-For`.
    pub proxy_header: ProxyHeader,

    /// Connections that wait to be accepted. Default 4,096: the usual 128 are too few when all clients reconnect.
    pub backlog: u32,
    /// Maximum number of TCP connections; further ones are closed at once. Default 200,000.
    pub max_connections: usize,
    /// Maximum number of TCP connections from one address (IPv6: one /64 network). Default 512.
    pub max_connections_per_address: u32,
    /// Maximum number of sockets from one address that have not identified yet. Default 64.
    pub max_unidentified_per_address: u32,
    /// The kernel's send buffer, in bytes. Small, so that [`Self::outbox_bytes`] limits what a slow client leaves
    /// unread. Default 64 KiB: with less than one segment (64 KiB on loopback) each write would wait for a delayed
    /// acknowledgement.
    pub send_buffer: usize,
    /// Timeout of a TLS handshake. Default 5 s.
    pub tls_handshake: Duration,
    /// Timeout of a request's headers: from the start of a new connection, otherwise from their first byte. Default 5 s.
    pub header_timeout: Duration,
    /// How long a connection stays open between two requests. Default 130 s: longer than most proxies use it again.
    pub keep_alive: Duration,
    /// Timeout of the `identify` frame and of the check of its credentials. Default 5 s.
    pub identify_timeout: Duration,
    /// Sessions that may be between `identify` and their first unread counts; the others wait. Default 64.
    pub starting_sessions: usize,
    /// Longest wait for that; then the client gets `overloaded`. Default 6 s: the SDKs wait 10 and 15 s for `welcome`.
    pub start_wait: Duration,

    /// How much may wait for one client in the server's memory, in bytes. Default 256 KiB, at least 128 KiB.
    pub outbox_bytes: usize,
    /// A client that reads nothing for this long, although data waits for it, is disconnected. Default 30 s.
    pub write_deadline: Duration,
    /// Interval of the server's pings, varied by up to a tenth. A client that is silent for twice as long is
    /// disconnected. Default 25 s.
    pub heartbeat: Duration,
    /// How long a session may refresh its access token after it has expired. Default 30 s.
    pub expiry_grace: Duration,
    /// A send without an answer is passed to its room again after this time. Default 5 s.
    pub answer_timeout: Duration,
    /// Timeout of requests to the store and the actors; then the client gets `unavailable`. Default 10 s.
    pub work_timeout: Duration,
    /// How long to wait for the client's close frame. Default 3 s.
    pub close_timeout: Duration,

    /// Frames from one session. Default 50 a second, 100 at once.
    pub frames: Rate,
    /// Pings from one session: frames and WebSocket pings. Default 10 a second, 20 at once.
    pub pings: Rate,
    /// Pages of history for one session. Default 10 a second, 30 at once.
    pub history: Rate,
    /// Rooms opened by one session. Default 10 a second, 60 at once.
    pub opens: Rate,
    /// Messages of one user over all sessions, for `welcome`: the user's home counts them. Default 30 a second, 60 at
    /// once.
    pub user_sends: Rate,
    /// Frames beyond [`Self::frames`] that are still answered; then the session is closed. Default 5 a second, 100 at
    /// once.
    pub abuse: Rate,
    /// Over how long clients spread their reconnects after a stop, at most: 1,000 return within a second. Default 10 s.
    pub return_spread: Duration,
}

impl SocketSettings {
    /// The rate limits that clients are told.
    pub fn rates(&self) -> Rates {
        let Self { frames, pings, history, opens, user_sends: sends, .. } = *self;
        Rates { frames, sends, opens, history, pings }
    }
}

impl Default for SocketSettings {
    fn default() -> Self {
        Self {
            listen: SocketAddr::from(([127, 0, 0, 1], 8080)),
            path_prefix: String::new(),
            tls: None,
            origins: Vec::new(),
            hosts: Vec::new(),
            files_host: None,
            hsts_max_age: Duration::from_secs(24 * 60 * 60),
            trusted_proxies: Vec::new(),
            proxy_header: ProxyHeader::XForwardedFor,
            backlog: 4_096,
            max_connections: 200_000,
            max_connections_per_address: 512,
            max_unidentified_per_address: 64,
            send_buffer: 64 * 1024,
            tls_handshake: Duration::from_secs(5),
            header_timeout: Duration::from_secs(5),
            keep_alive: Duration::from_secs(130),
            identify_timeout: Duration::from_secs(5),
            starting_sessions: 64,
            start_wait: Duration::from_secs(6),
            outbox_bytes: 256 * 1024,
            write_deadline: Duration::from_secs(30),
            heartbeat: Duration::from_secs(25),
            expiry_grace: Duration::from_secs(30),
            answer_timeout: Duration::from_secs(5),
            work_timeout: Duration::from_secs(10),
            close_timeout: Duration::from_secs(3),
            frames: Rate { per_second: 50, burst: 100 },
            pings: Rate { per_second: 10, burst: 20 },
            history: Rate { per_second: 10, burst: 30 },
            opens: Rate { per_second: 10, burst: 60 },
            user_sends: Rate { per_second: 30, burst: 60 },
            abuse: Rate { per_second: 5, burst: 100 },
            return_spread: Duration::from_secs(10),
        }
    }
}

/// The header in which trusted proxies say whom they serve. Only one counts: clients can send the other, and proxies pass it on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProxyHeader {
    /// `X-Forwarded-For`: addresses, separated by commas.
    XForwardedFor,
    /// `Forwarded` (RFC 7239): parameters such as `for=192.0.2.1`.
    Forwarded,
}

/// The files of certificate and key. They are loaded again when they change.
#[derive(Debug, Clone)]
pub struct TlsFiles {
    /// The certificate and its chain, PEM.
    pub certificate: PathBuf,
    /// Its private key, PEM.
    pub key: PathBuf,
}
