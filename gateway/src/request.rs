//! What the listener and the router both know of a request.

use std::{borrow::Cow, net::IpAddr};

use http::{HeaderName, Uri};
use percent_encoding::percent_decode_str;
use tokio_util::sync::CancellationToken;

/// Where WebSockets are opened. The router answers all other paths.
pub const SOCKET_PATH: &str = "/v1/socket";

/// The header with the method that a `POST` stands for.
pub(crate) const METHOD_OVERRIDE: HeaderName = HeaderName::from_static("x-http-method-override");

/// The client's address: an extension of each request, set by the listener, which knows the trusted proxies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientAddress(pub IpAddr);

/// An extension of a request that has come through a proxy or a tunnel, although the settings name none.
#[derive(Debug, Clone, Copy)]
pub struct UndeclaredProxy;

/// Ends the connection that a request has come through: an extension of each request. For responses that a client does not read.
#[derive(Debug, Clone)]
pub struct ConnectionAbort(pub CancellationToken);

/// The token in the path of a sender's request, decoded as its handler gets it; `None` for other requests.
pub fn sender_token(path: &str) -> Option<Cow<'_, str>> {
    let rest = path.strip_prefix("/v1/hooks/").or_else(|| path.strip_prefix("/v1/command-responses/"))?;
    rest.split('/').next().map(|token| percent_decode_str(token).decode_utf8_lossy())
}

/// The address of a sender's request without the slash that some add at its end; `None` if there is nothing to change.
pub(crate) fn without_last_slash(uri: &Uri) -> Option<Uri> {
    sender_token(uri.path())?;
    uri.path().strip_suffix('/')?.parse().ok()
}
