//! Connects to a host only at addresses that are allowed. The addresses that are checked are the ones that are connected to, so
//! that a name can't change in between. A proxy resolves the name again, so it has to refuse private addresses, too.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use http::{Uri, uri::Scheme};
use hyper_util::rt::TokioIo;
use tokio::{
    net::{TcpStream, lookup_host},
    time::timeout,
};
use tower::Service;

use crate::{AddressFilter, limits::ConnectionLimit, proxy::Proxy, stream::Stream};

/// Addresses of one host that are tried, one after the other.
const MAX_ADDRESSES: usize = 4;
/// Time limit for each. The deadline of the request limits them together.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    /// None of the host's addresses may be reached.
    #[error("the host has no address that this server may reach")]
    Forbidden,
    /// It has just got too many connections.
    #[error("the host gets no more connections at the moment")]
    Busy,
    /// The name can't be resolved, or nobody answers.
    #[error(transparent)]
    Io(#[from] io::Error),
}

#[derive(Clone)]
pub(crate) struct GuardedConnector {
    pub(crate) allowed: AddressFilter,
    pub(crate) plain_http: Option<AddressFilter>,
    pub(crate) limit: Arc<ConnectionLimit>,
    pub(crate) proxy: Option<Proxy>,
}

impl Service<Uri> for GuardedConnector {
    type Response = Stream;
    type Error = ConnectError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, ConnectError>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), ConnectError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, destination: Uri) -> Self::Future {
        let connector = self.clone();
        let is_to_proxy = self.proxy.is_some() && destination.scheme() != Some(&Scheme::HTTPS);
        Box::pin(async move {
            Ok(Stream { io: TokioIo::new(connector.connect(&destination).await?), is_to_proxy })
        })
    }
}

impl GuardedConnector {
    /// Whether this URL may be called at this address.
    pub(crate) fn allows(&self, url: &Uri, address: IpAddr) -> bool {
        let is_plain_allowed = || self.plain_http.as_ref().is_some_and(|allowed| allowed(address));
        (self.allowed)(address) && (url.scheme() == Some(&Scheme::HTTPS) || is_plain_allowed())
    }

    /// The proxy chooses among the host's addresses, so all of them have to be allowed.
    fn admit_for_proxy(&self, destination: &Uri, addresses: Vec<SocketAddr>) -> Result<(), ConnectError> {
        if !addresses.iter().all(|address| self.allows(destination, address.ip())) {
            return Err(ConnectError::Forbidden);
        }
        match addresses.first() {
            Some(address) if !self.limit.admits(address.ip()) => Err(ConnectError::Busy),
            // Plain HTTP may be allowed for some networks only.
            None if destination.scheme() != Some(&Scheme::HTTPS) => Err(ConnectError::Forbidden),
            Some(_) | None => Ok(()),
        }
    }

    async fn connect(&self, destination: &Uri) -> Result<TcpStream, ConnectError> {
        let host = destination.host().unwrap_or_default().trim_matches(['[', ']']);
        let port = destination.port_u16().unwrap_or(if destination.scheme() == Some(&Scheme::HTTP) {
            80
        } else {
            443
        });
        // Also for an address instead of a name: it may be written in ways that only the resolver understands.
        let addresses = lookup_host((host, port)).await;
        if let Some(proxy) = &self.proxy {
            // Behind a proxy, this server often can't resolve public names. The proxy has to check those.
            self.admit_for_proxy(destination, addresses.map(Vec::from_iter).unwrap_or_default())?;
            return Ok(proxy.connect(destination).await?);
        }
        let addresses = addresses?;
        let addresses: Vec<SocketAddr> =
            addresses.filter(|address| self.allows(destination, address.ip())).take(MAX_ADDRESSES).collect();
        let mut last = ConnectError::Forbidden;
        for address in addresses {
            if !self.limit.admits(address.ip()) {
                last = ConnectError::Busy;
                continue;
            }
            match timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => {
                    stream.set_nodelay(true)?;
                    return Ok(stream);
                }
                Ok(Err(error)) => last = error.into(),
                Err(_) => last = io::Error::from(io::ErrorKind::TimedOut).into(),
            }
        }
        Err(last)
    }
}
