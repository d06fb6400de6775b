//! What the listener and the router both know of a request.

use std::net::IpAddr;

use http::HeaderName;
use tokio_util::sync::CancellationToken;

/// Where WebSockets are opened. The router answers all other paths.
pub(crate) const SOCKET_PATH: &str = "/v1/socket";

/// The header with the method that a `POST` stands for.
pub(crate) const METHOD_OVERRIDE: HeaderName = HeaderName::from_static("x-http-method-override");

/// The client's address: an extension of each request, set by the listener, which knows the trusted proxies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientAddress(pub IpAddr);

/// Ends the connection that a request has come through: an extension of each request. For responses that a client does not read.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionAbort(pub(crate) CancellationToken);
