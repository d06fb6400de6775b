//! Downloads the files of an import. It reaches the same addresses as webhooks do.

use std::{
    fs::File,
    io::{Seek, Write},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use bytes::Bytes;
use hyper::{Request, Response, StatusCode, header};
use integrations::Receivers;
use operations::archives::import::FileFetcher;
use outbound::{GuardedClient, OutboundSettings};
use tokio::time::sleep;
use url::Url;

use crate::{config::Config, notifications::outbound_settings};

/// Time limit for one file.
const TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// Requests for one file, including redirects and repeats.
const REQUESTS: usize = 6;
/// The longest wait that a host can ask for, in seconds.
const MAX_WAIT_S: u64 = 60;

pub(super) struct Fetcher(GuardedClient);

impl Fetcher {
    pub(super) fn new(config: &Config) -> Result<Self> {
        let networks = config.webhooks.networks()?;
        let own = Arc::new(move |address| networks.iter().any(|network| network.contains(address)));
        let settings = OutboundSettings {
            timeout: TIMEOUT,
            ..Receivers::client_settings(own, outbound_settings(config)?)
        };
        Ok(Self(GuardedClient::new(&settings).context("outbound.ca_file")?))
    }

    async fn follow(&self, first: &str, most_bytes: u64, into: &mut File) -> Result<()> {
        let mut url = Url::parse(first).context("its URL is invalid")?;
        let may_be_page = [".html", ".htm"].iter().any(|ending| url.path().to_lowercase().ends_with(ending));
        for _ in 0..REQUESTS {
            let response = self.get(&url, most_bytes, into).await?;
            let value =
                |name| response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
            let is_page = value(header::CONTENT_TYPE).starts_with("text/html")
                && value(header::CONTENT_DISPOSITION).is_empty();
            match response.status() {
                // Slack answers a revoked token with its sign-in page.
                StatusCode::OK if is_page && !may_be_page => {
                    bail!("its host sent a web page instead: the export's token may be revoked")
                }
                StatusCode::OK => return Ok(()),
                StatusCode::TOO_MANY_REQUESTS => {
                    sleep(Duration::from_secs(
                        value(header::RETRY_AFTER).parse().unwrap_or(5).min(MAX_WAIT_S),
                    ))
                    .await;
                }
                status if status.is_redirection() => {
                    url = url.join(value(header::LOCATION)).context("a redirect is invalid")?
                }
                status => bail!("its host answered {status}"),
            }
        }
        bail!("its host has redirected or delayed the request too often")
    }

    /// Replaces the content of the file with the body of the response. An import has its own thread, so writing may block.
    async fn get(&self, url: &Url, most_bytes: u64, into: &mut File) -> Result<Response<()>> {
        let request = Request::get(url.as_str()).header(header::USER_AGENT, "Rookery").body(Bytes::new())?;
        let mut written = into.set_len(0).and_then(|()| into.rewind());
        let write = |part: &[u8]| {
            if written.is_ok() {
                written = into.write_all(part);
            }
        };
        let response = self.0.download((), request, |_| most_bytes as usize, write).await?;
        Ok(written.map(|()| response)?)
    }
}

#[async_trait]
impl FileFetcher for Fetcher {
    async fn fetch(&self, url: &str, most_bytes: u64, into: &mut File) -> Result<(), String> {
        self.follow(url, most_bytes, into).await.map_err(|error| error.to_string())
    }
}
