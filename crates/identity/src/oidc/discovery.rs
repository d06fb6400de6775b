//! Fetches a provider's endpoints and keys when they are first needed, and keeps them.

use std::{sync::Arc, time::Duration};

use openidconnect::{DiscoveryError, IssuerUrl, core::CoreProviderMetadata};
use tokio::{sync::Mutex, time::Instant};

use super::{OidcError, Provider, causes, unavailable};

/// After this time the metadata is fetched again, so that keys which the provider has withdrawn stop working.
const MAX_AGE: Duration = Duration::from_secs(60 * 60);
/// Least time between two fetches for unknown keys, because anybody can send a logout token.
const NEW_KEYS_INTERVAL: Duration = Duration::from_secs(5);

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
