//! What the client may reach, and how often.

use std::{net::IpAddr, path::PathBuf, sync::Arc, time::Duration};

use crate::proxy::Proxy;

/// Says which addresses may be reached although they are not public.
pub type AddressFilter = Arc<dyn Fn(IpAddr) -> bool + Send + Sync>;

/// Settings of the client.
#[derive(Clone)]
pub struct OutboundSettings {
    /// Which addresses may be reached besides public ones. Default none.
    pub allowed: AddressFilter,
    /// Which of the reachable addresses may be called without TLS. Default: URLs with `http` are refused.
    pub plain_http: Option<AddressFilter>,
    /// A PEM file with certificate authorities that are trusted besides those of the system. Default none.
    pub ca_file: Option<PathBuf>,
    /// The proxy through which all requests go. Default none.
    pub proxy: Option<Proxy>,
    /// Timeout of a request, from the first attempt to connect to the end of the response. Default 10 s.
    pub timeout: Duration,
    /// Largest head of a response, in bytes; at least 8 KiB. Default 16 KiB.
    pub head_bytes: usize,
    /// Requests to one host and port each second. Further ones wait. Default 100.
    pub per_second: u32,
    /// Requests to one host and port at the same time. Further ones wait. Default 16.
    pub at_once: usize,
    /// Requests for one user at the same time. Further ones wait. Default 8.
    pub per_user: usize,
    /// All requests at the same time. Further ones wait. Default 1,024.
    pub total: usize,
    /// How long a request may wait because of these limits. Default 2 minutes.
    pub max_wait: Duration,
    /// New connections to one IP address each minute. Requests that need further ones fail. Default 300.
    pub connections_per_minute: u32,
}

impl Default for OutboundSettings {
    fn default() -> Self {
        Self {
            allowed: Arc::new(|_| false),
            plain_http: None,
            ca_file: None,
            proxy: None,
            timeout: Duration::from_secs(10),
            head_bytes: 16 * 1024,
            per_second: 100,
            at_once: 16,
            per_user: 8,
            total: 1_024,
            max_wait: Duration::from_secs(2 * 60),
            connections_per_minute: 300,
        }
    }
}
