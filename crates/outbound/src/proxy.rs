//! The operator's HTTP proxy. HTTPS goes through a tunnel (`CONNECT`), and plain HTTP is sent to the proxy with the whole URL.

use std::{borrow::Cow, io, str::FromStr};

use data_encoding::BASE64;
use http::{HeaderValue, Uri, uri::Scheme};
use hyper_util::client::legacy::connect::{HttpConnector, proxy::Tunnel};
use percent_encoding::percent_decode_str;
use tokio::net::TcpStream;
use tower::ServiceExt;

/// A proxy, parsed from `http://HOST:PORT` or `http://USER:PASSWORD@HOST:PORT`.
#[derive(Debug, Clone)]
pub struct Proxy {
    address: Uri,
    pub(crate) authorization: Option<HeaderValue>,
}

/// The text is not the URL of a proxy. It is not repeated here, because it may have a password.
#[derive(Debug, thiserror::Error)]
#[error("expected http://HOST:PORT or http://USER:PASSWORD@HOST:PORT")]
pub struct InvalidProxy;

impl FromStr for Proxy {
    type Err = InvalidProxy;

    fn from_str(text: &str) -> Result<Self, InvalidProxy> {
        let authority = text.strip_prefix("http://").ok_or(InvalidProxy)?.trim_end_matches('/');
        let (credentials, host) =
            authority.rsplit_once('@').map_or((None, authority), |(pair, host)| (Some(pair), host));
        let address: Uri = format!("http://{host}").parse().map_err(|_| InvalidProxy)?;
        if address.path() != "/" || address.port_u16().is_none() {
            return Err(InvalidProxy);
        }
        let authorization = credentials.map(|pair| {
            let basic = format!("Basic {}", BASE64.encode(&Cow::from(percent_decode_str(pair))));
            let mut value = HeaderValue::try_from(basic).expect("base64 is printable");
            value.set_sensitive(true);
            value
        });
        Ok(Self { address, authorization })
    }
}

impl Proxy {
    /// A tunnel to an `https` destination, or else a connection to the proxy itself.
    pub(crate) async fn connect(&self, destination: &Uri) -> io::Result<TcpStream> {
        let failed = |error: &dyn std::error::Error| io::Error::other(format!("the proxy failed: {error}"));
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        if destination.scheme() != Some(&Scheme::HTTPS) {
            return Ok(connector
                .oneshot(self.address.clone())
                .await
                .map_err(|error| failed(&error))?
                .into_inner());
        }
        let mut tunnel = Tunnel::new(self.address.clone(), connector);
        if let Some(authorization) = &self.authorization {
            tunnel = tunnel.with_auth(authorization.clone());
        }
        Ok(tunnel.oneshot(destination.clone()).await.map_err(|error| failed(&error))?.into_inner())
    }
}
