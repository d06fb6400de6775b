//! Ends sessions when a provider reports a logout.

use identity::oidc::{Logout, OidcError};
use store::traits::kinds::SLOTS;

use super::refusal;
use crate::{
    error::Error,
    provider_sessions::{ProviderAccess, ProviderSession},
    sign_in::SignIns,
};

impl SignIns {
    /// Accepts a provider's back-channel logout. `form` is the body of its request.
    ///
    /// # Errors
    /// `invalid` unless the provider has signed it for this server.
    pub async fn log_out_by_provider(&self, provider: &str, form: &[u8]) -> Result<(), Error> {
        let provider = self.directory.provider(provider)?;
        let verified = Box::pin(provider.verify_logout(form, self.clock.now())).await;
        if let Err(OidcError::Invalid(reason)) = &verified {
            tracing::warn!(provider = provider.settings.name, reason, "a back-channel logout was refused");
        }
        let Logout { subject, session: sid, issued_at } =
            verified.map_err(|error| refusal(provider, error))?;
        let issuer = &provider.settings.issuer;
        let is_meant = |session: &ProviderSession| {
            let is_named = sid.as_ref().is_none_or(|sid| match &session.sid {
                Some(own) => own == sid || session.earlier_sids.contains(sid),
                None => subject.is_some(),
            });
            session.issuer == *issuer && session.issued_at <= issued_at && is_named
        };
        let mut users = Vec::new();
        match &subject {
            Some(subject) => users.extend(self.directory.owner_of(issuer, subject).await?),
            None => {
                for slot in 0..SLOTS {
                    let all = self.store.records::<ProviderAccess>().list_all(slot).await?;
                    users.extend(
                        all.iter()
                            .filter(|access| access.sessions.iter().any(is_meant))
                            .map(|access| access.user),
                    );
                }
            }
        }
        for user in users {
            self.provider_sessions
                .end_provider_sessions(user, is_meant, None, "logout at the provider")
                .await?;
        }
        Ok(())
    }
}
