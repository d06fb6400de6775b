//! Asks the servers how they are doing, and tests the mail server.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::future::join_all;
use protocol::ErrorCode;

use super::{
    Administration,
    integrations::Integration,
    problems::{ClusterHealth, HealthSource},
    secrets::WorkingSecret,
};
use crate::{audit::Action, error::Error, mail, principal::Principal, validate::Validator};

/// The credentials at a provider are tested unless they have worked within this time.
const PROVIDER_TEST_AGE: Duration = Duration::from_secs(60);

impl Administration {
    /// Only the first call has an effect. The reference is weak, because the source holds the operations.
    pub fn set_health_source(&self, source: Weak<dyn HealthSource>) {
        let _ = self.health_source.set(source);
    }

    /// The state of all servers, the outgoing webhooks that fail, and the secrets of disabled, erased and removed users that still work.
    pub async fn cluster_health(
        &self,
        by: Principal,
    ) -> Result<(ClusterHealth, Vec<Integration>, Vec<WorkingSecret>), Error> {
        self.server_rights.require_administrator(by).await?;
        let source = self.running_health_source()?;
        let tests = join_all(
            self.providers
                .iter()
                .map(|provider| self.provider_sessions.is_provider_down(provider, PROVIDER_TEST_AGE)),
        );
        let (mut health, webhooks, are_down) = tokio::join!(source.cluster(), self.failing_webhooks(), tests);
        for (provider, is_down) in self.providers.iter().zip(are_down) {
            health.providers_down.extend(is_down.then(|| provider.settings.label.clone()));
            health.is_open_beside_provider |= self.sign_in.is_open_beside(provider).await?;
        }
        let secrets;
        (health.is_sso_unenforced, health.accounts_without_provider, secrets) = tokio::try_join!(
            self.sign_in.is_sso_unenforced(),
            Box::pin(self.sign_in.accounts_without_provider()),
            Box::pin(self.secrets_of_former_users())
        )?;
        health.expiry_begins_at = self.deletion.announced_expiry().await?;
        health.has_working_secrets = !secrets.is_empty();
        Ok((health, webhooks?, secrets))
    }

    /// Sends a mail, and waits until the mail server has accepted it.
    ///
    /// # Errors
    /// `conflict` with the reason if it has not, or if there is no mail server.
    pub async fn send_test_mail(&self, by: Principal, to: &str) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let mailer = self.mailer.as_ref().ok_or_else(mail::not_configured)?;
        let to = Validator::check(|rules| rules.email_in("to", to, Some(mailer)))?;
        self.accounts.mails_by_administrator.take(&by.author())?;
        self.audit.try_record(by.action(Action::MailTested, "")).await?;
        let sent = self.running_health_source()?.send_now(mail::test(&to, &self.policy.public_url)).await;
        sent.map_err(|reason| Error::new(ErrorCode::Conflict, reason))
    }

    fn running_health_source(&self) -> Result<Arc<dyn HealthSource>, Error> {
        let source = self.health_source.get().and_then(Weak::upgrade);
        source.ok_or_else(|| Error::new(ErrorCode::Unavailable, "this server is starting or stopping"))
    }
}
