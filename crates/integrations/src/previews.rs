//! Previews of links. An address is fetched when the first reader of a room asks for it, by one node, and is then kept in the store.
//! The page sees the address of this server, never that of a reader.
//!
//! In reading order: this file, which decides who fetches; `fetch`, which does; `domains`.

mod domains;
mod fetch;

use std::{sync::Arc, time::Duration};

use actors::{Clock, SecureRandom};
use data_encoding::BASE64;
use files::FileStorage;
use outbound::{GuardedClient, OutboundSettings};
use protocol::{Millis, RoomId, UserId};
use store::{
    KeyedLock, Store, StoreError,
    rules::programs::integrations::{CachedPreview, PagePreview, PreviewPicture, PreviewState, RecordId},
    traits::documents::{Lifetime, Record, Records},
};
use tokio::time::{sleep, timeout};
use url::Url;

pub use self::domains::BlockedDomains;
use self::fetch::{FetchError, Fetcher, Found};

/// For how long a preview is kept.
const FOUND: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// A preview that is this much older than a message is fetched again, in milliseconds.
const FRESH: Millis = 60 * 60 * 1_000;
/// After this time an address without a preview is tried again.
const NOTHING: Duration = Duration::from_secs(60 * 60);
/// After this time another node takes over from one that has begun to fetch.
const CLAIM: Duration = Duration::from_secs(30);
/// Time limit for a page with its redirects and its picture.
const FETCH_DEADLINE: Duration = Duration::from_secs(10);
/// How long a reader waits for another one's request, and how often the store is asked meanwhile.
const WAIT_DEADLINE: Duration = Duration::from_secs(12);
const WAIT_INTERVAL: Duration = Duration::from_millis(250);

/// What previews need.
pub struct PreviewParts {
    /// The database.
    pub store: Arc<dyn Store>,
    /// A client of [`Previews::client_settings`].
    pub client: GuardedClient,
    /// Domains that are never fetched.
    pub blocked: BlockedDomains,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of the ids of pictures.
    pub random: Arc<dyn SecureRandom>,
}

/// A link in a room, and who asks for its preview.
#[derive(Clone, Copy)]
pub struct PreviewRequest<'a> {
    /// The reader.
    pub user: UserId,
    /// The room of the message.
    pub room: RoomId,
    /// The link.
    pub url: &'a str,
    /// When the message was written or last edited.
    pub written_at: Millis,
    /// Makes pictures smaller. Without it previews have none.
    pub pictures: Option<&'a FileStorage>,
}

/// Fetches and keeps previews.
pub struct Previews {
    parts: PreviewParts,
    /// Readers of one address on this node wait in line, so that only one asks the store.
    turns: KeyedLock<RecordId>,
}

impl Previews {
    /// The settings of the client for previews. It reaches public addresses only, whatever `shared` allows.
    pub fn client_settings(shared: OutboundSettings) -> OutboundSettings {
        OutboundSettings {
            allowed: Arc::new(|_| false),
            plain_http: Some(Arc::new(|_| true)),
            timeout: Duration::from_secs(5),
            max_wait: Duration::from_secs(4),
            // Large sites have long security policies.
            head_bytes: 64 * 1024,
            // Each may hold a picture of 5 MiB.
            total: 16,
            ..shared
        }
    }

    /// Previews with these parts.
    pub fn new(parts: PreviewParts) -> Arc<Self> {
        Arc::new(Self { parts, turns: KeyedLock::default() })
    }

    /// The preview of a link, if it has one. `may_fetch` is asked before a request to another server.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn get(
        &self,
        request: PreviewRequest<'_>,
        may_fetch: impl Fn() -> bool + Send + Sync,
    ) -> Result<Option<PagePreview>, StoreError> {
        let Some(url) = Url::parse(request.url).ok().and_then(|url| self.parts.blocked.admit(url)) else {
            return Ok(None);
        };
        let id = CachedPreview::id_of(request.room, url.as_str());
        let mut state = self.cached(id, request.written_at).await?;
        if matches!(state, None | Some(PreviewState::Fetching)) {
            let Ok(_turn) = timeout(WAIT_DEADLINE, self.turns.lock(id)).await else { return Ok(None) };
            state = match self.cached(id, request.written_at).await? {
                None if may_fetch() => Box::pin(self.fetch_or_wait(id, url, request)).await?,
                Some(PreviewState::Fetching) => self.wait(id, request.written_at).await?,
                state => state,
            };
        }
        Ok(if let Some(PreviewState::Found(preview)) = state { Some(preview) } else { None })
    }

    /// The picture of a preview, as WebP.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn picture(&self, id: RecordId) -> Result<Option<Vec<u8>>, StoreError> {
        let found = Records::<PreviewPicture>::new(&*self.parts.store).get((id.as_u128(), 0)).await?;
        Ok(found.and_then(|picture| BASE64.decode(picture.webp.as_bytes()).ok()))
    }

    async fn fetch_or_wait(
        &self,
        id: RecordId,
        url: Url,
        PreviewRequest { user, pictures, written_at, .. }: PreviewRequest<'_>,
    ) -> Result<Option<PreviewState>, StoreError> {
        let claim = CachedPreview { id, state: PreviewState::Fetching, lifetime: self.lifetime(CLAIM) };
        let take = |old: Option<CachedPreview>| {
            old.is_none_or(|old| !self.is_valid(&old, written_at)).then(|| claim.clone())
        };
        if self.records().change(claim.key(), take).await?.is_none() {
            return self.wait(id, written_at).await;
        }
        let fetcher = Fetcher { client: &self.parts.client, blocked: &self.parts.blocked, user, pictures };
        let (state, lifetime) = match timeout(FETCH_DEADLINE, fetcher.preview(url)).await {
            Ok(Ok(found)) => (PreviewState::Found(self.keep_picture(found).await?), self.lifetime(FOUND)),
            Ok(Err(FetchError::NoPreview)) | Err(_) => (PreviewState::Nothing, self.lifetime(NOTHING)),
            Ok(Err(FetchError::Busy)) => return self.records().delete(claim.key()).await.map(|_| None),
        };
        let fetched = CachedPreview { id, state, lifetime };
        self.records().change(claim.key(), |_| Some(fetched.clone())).await?;
        Ok(Some(fetched.state))
    }

    async fn keep_picture(&self, Found { preview, picture }: Found) -> Result<PagePreview, StoreError> {
        let Some((webp, size)) = picture else { return Ok(preview) };
        let id = RecordId::from_u128(self.parts.random.bits());
        let picture =
            PreviewPicture { id, webp: BASE64.encode(&webp), lifetime: self.lifetime(FOUND + NOTHING) };
        Records::new(&*self.parts.store).create(&picture).await?;
        Ok(PagePreview { picture: Some((id, size.width, size.height)), ..preview })
    }

    /// Waits for the node that is fetching.
    async fn wait(&self, id: RecordId, written_at: Millis) -> Result<Option<PreviewState>, StoreError> {
        let fetched = async {
            loop {
                sleep(WAIT_INTERVAL).await;
                match self.cached(id, written_at).await {
                    Ok(Some(PreviewState::Fetching)) => {}
                    other => return other,
                }
            }
        };
        timeout(WAIT_DEADLINE, fetched).await.unwrap_or(Ok(None))
    }

    async fn cached(&self, id: RecordId, written_at: Millis) -> Result<Option<PreviewState>, StoreError> {
        let found = self.records().get((id.as_u128(), 0)).await?;
        Ok(found.filter(|found| self.is_valid(found, written_at)).map(|found| found.state))
    }

    fn is_valid(&self, cached: &CachedPreview, written_at: Millis) -> bool {
        let now = self.parts.clock.now();
        cached.lifetime.until > now && cached.lifetime.from + FRESH >= written_at.min(now)
    }

    fn lifetime(&self, duration: Duration) -> Lifetime {
        let from = self.parts.clock.now();
        Lifetime { from, until: from + duration.as_secs() * 1_000 }
    }

    fn records(&self) -> Records<'_, CachedPreview> {
        Records::new(&*self.parts.store)
    }
}

#[cfg(test)]
mod tests {
    use outbound::RequestError;

    use super::*;

    #[test]
    fn the_networks_that_an_operator_allows_never_apply_to_previews() {
        let everything = OutboundSettings { allowed: Arc::new(|_| true), ..OutboundSettings::default() };
        let client = GuardedClient::new(&Previews::client_settings(everything)).unwrap();
        let check = |host: &str| {
            client.check(&Url::parse(&format!("http://{host}/")).unwrap().as_str().parse().unwrap())
        };
        for own in [
            "127.0.0.1",
            "10.0.0.1",
            "169.254.169.254",
            "[::1]",
            "[::ffff:10.0.0.1]",
            "2130706433",
            "0x7f.1",
            "0",
        ] {
            assert!(matches!(check(own), Err(RequestError::Forbidden)), "{own}");
        }
        assert!(check("1.1.1.1").is_ok());
    }
}
