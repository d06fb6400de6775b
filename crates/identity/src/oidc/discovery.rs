//! Fetches a provider's endpoints and keys when they are first needed, and keeps them.

use std::{sync::Arc, time::Duration};

use http::{Request, header::ACCEPT};
use openidconnect::{AsyncHttpClient, DiscoveryError, IssuerUrl, core::CoreProviderMetadata};
use serde_json::Value;
use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};

use super::{OidcError, Provider, causes, unavailable};

/// After this time the metadata is fetched again, so that keys which the provider has withdrawn stop working.
const MAX_AGE: Duration = Duration::from_secs(60 * 60);
/// Least time between two fetches for unknown keys, because anybody can send a logout token.
const NEW_KEYS_INTERVAL: Duration = Duration::from_secs(5);
/// An administrator waits for the result of a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// The lock is held during a fetch, so that simultaneous requests share it.
#[derive(Default)]
pub(super) struct Discovery(Mutex<Cache>);

#[derive(Default)]
struct Cache {
    metadata: Option<(Instant, Arc<CoreProviderMetadata>)>,
    failure: Option<(Instant, OidcError)>,
    new_keys_at: Option<Instant>,
}

impl Provider {
    /// Tests whether the provider is reachable now, with one request that bypasses the cache and takes at most 3 seconds.
    ///
    /// # Errors
    /// [`OidcError::Unavailable`] unless the response is the discovery document of the configured issuer.
    pub async fn probe(&self) -> Result<(), OidcError> {
        let failed = |reason: &str| {
            OidcError::Unavailable(format!("can't read the provider's discovery document: {reason}"))
        };
        let url = format!("{}/.well-known/openid-configuration", self.settings.issuer.trim_end_matches('/'));
        let request =
            Request::get(url).header(ACCEPT, "application/json").body(Vec::new()).map_err(unavailable)?;
        let response = timeout(PROBE_TIMEOUT, self.transport.call(request))
            .await
            .map_err(|_| failed("no response in time"))?
            .map_err(|error| failed(&causes(&error)))?;
        if !response.status().is_success() {
            return Err(failed(&response.status().to_string()));
        }
        let document: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        if document["issuer"] != self.settings.issuer {
            return Err(failed("the response does not name the configured issuer"));
        }
        Ok(())
    }

    pub(super) async fn metadata(&self) -> Result<Arc<CoreProviderMetadata>, OidcError> {
        let asked_at = Instant::now();
        let mut cache = self.discovery.0.lock().await;
        match &cache.metadata {
            Some((fetched_at, metadata)) if fetched_at.elapsed() < MAX_AGE => Ok(Arc::clone(metadata)),
            Some(_) | None => self.fetch_into(&mut cache, asked_at).await,
        }
    }

    /// The same after a signature has failed: the provider may have rotated its keys.
    pub(super) async fn metadata_with_new_keys(&self) -> Result<Arc<CoreProviderMetadata>, OidcError> {
        let asked_at = Instant::now();
        let mut cache = self.discovery.0.lock().await;
        match (&cache.metadata, cache.new_keys_at) {
            (Some((_, metadata)), Some(at)) if at.elapsed() < NEW_KEYS_INTERVAL => Ok(Arc::clone(metadata)),
            _ => {
                cache.new_keys_at = Some(Instant::now());
                self.fetch_into(&mut cache, asked_at).await
            }
        }
    }

    async fn fetch_into(
        &self,
        cache: &mut Cache,
        asked_at: Instant,
    ) -> Result<Arc<CoreProviderMetadata>, OidcError> {
        // Otherwise each waiting request would wait for a timeout of its own.
        if let Some((_, error)) = cache.failure.as_ref().filter(|(failed_at, _)| *failed_at > asked_at) {
            return Err(error.clone());
        }
        let fetched = self.discover().await.map(Arc::new);
        match &fetched {
            Ok(metadata) => cache.metadata = Some((Instant::now(), Arc::clone(metadata))),
            Err(error) => cache.failure = Some((Instant::now(), error.clone())),
        }
        fetched
    }

    /// Fetches the metadata and the keys, without the cache.
    pub(super) async fn discover(&self) -> Result<CoreProviderMetadata, OidcError> {
        let issuer = IssuerUrl::new(self.settings.issuer.clone()).map_err(unavailable)?;
        CoreProviderMetadata::discover_async(issuer, &self.transport).await.map_err(|error| {
            OidcError::Unavailable(match error {
                DiscoveryError::Validation(mismatch) => explain_mismatch(&mismatch),
                error => format!(
                    "can't read the provider's discovery document or keys, so check issuer: {}",
                    causes(&error)
                ),
            })
        })
    }
}

fn explain_mismatch(mismatch: &str) -> String {
    if mismatch.contains("{tenantid}") {
        return "this issuer stands for all tenants of Microsoft Entra: use https://login.microsoftonline.com/TENANT_ID/v2.0".into();
    }
    format!(
        "the configured issuer must be exactly the one that the provider names, including a slash at the end: {mismatch}"
    )
}
