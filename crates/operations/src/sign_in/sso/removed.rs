//! What remains after the operator has removed a provider from the configuration.

use std::{sync::Arc, time::Duration};

use protocol::UserId;
use store::traits::kinds::SLOTS;
use tokio::time::sleep;

use crate::{error::Error, provider_sessions::ProviderAccess, sign_in::SignIns};

/// Most accounts without a provider that are listed.
const MAX_LISTED: usize = 100;
/// How long the result of the search for them is used.
const SEARCH_LIFETIME: Duration = Duration::from_secs(10 * 60);
/// The pause before the store is asked again after a failure.
const RETRY: Duration = Duration::from_secs(10);

impl SignIns {
    /// Whether there is anything to check: a provider, or a user of a removed one. It waits for a store that is unavailable.
    pub(super) async fn has_provider_or_its_users(&self) -> bool {
        if !self.providers.is_empty() {
            return true;
        }
        loop {
            match self.find_traces_of_provider().await {
                Ok(is_found) => return is_found,
                Err(error) => {
                    tracing::warn!(%error, "can't look for the users of removed identity providers")
                }
            }
            sleep(RETRY).await;
        }
    }

    async fn find_traces_of_provider(&self) -> Result<bool, Error> {
        for slot in 0..SLOTS {
            if !self.store.records::<ProviderAccess>().list(slot).await?.is_empty() {
                if self.is_sso_unenforced().await? {
                    tracing::warn!("single sign-on is required, but no provider is configured");
                }
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether single sign-on is required, although there is no provider.
    pub(crate) async fn is_sso_unenforced(&self) -> Result<bool, Error> {
        Ok(self.providers.is_empty()
            && self.server_rights.administration().await?.settings.sso_required_since.is_some())
    }

    /// The first [`MAX_LISTED`] enabled accounts that can't sign in, because all their providers were removed.
    pub(crate) async fn accounts_without_provider(&self) -> Result<Vec<UserId>, Error> {
        let mut found = Vec::new();
        for &user in self.possibly_without_provider().await?.iter() {
            let identities = self.directory.identities(user).await?;
            if !identities.is_empty()
                && !identities.iter().any(|identity| self.directory.provider_of(&identity.issuer).is_some())
                && self.store.user(user).await?.is_some_and(|account| !account.is_closed())
                && self.may_lack_provider(&self.provider_sessions.provider_access(user).await?)
            {
                found.push(user);
            }
            if found.len() == MAX_LISTED {
                break;
            }
        }
        Ok(found)
    }

    /// The search reads a document for each user of single sign-on, so its result is kept for [`SEARCH_LIFETIME`]. It hardly changes,
    /// because a provider is only removed with a restart.
    async fn possibly_without_provider(&self) -> Result<Arc<[UserId]>, Error> {
        let mut last = self.possibly_without_provider.lock().await;
        let now = self.clock.uptime();
        if let Some((at, users)) = &*last
            && now < *at + SEARCH_LIFETIME
        {
            return Ok(Arc::clone(users));
        }
        let mut users = Vec::new();
        for slot in 0..SLOTS {
            let all = self.store.records::<ProviderAccess>().list_all(slot).await?;
            users
                .extend(all.iter().filter(|access| self.may_lack_provider(access)).map(|access| access.user));
        }
        Ok(Arc::clone(&last.insert((now, users.into())).1))
    }

    fn may_lack_provider(&self, access: &ProviderAccess) -> bool {
        let mut issuers = access.wanted.keys().chain(access.profiles.keys());
        access.link_request.is_none() && !issuers.any(|issuer| self.directory.provider_of(issuer).is_some())
    }
}
