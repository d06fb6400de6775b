//! Renews the sessions of one user at their providers, and ends those that a provider no longer confirms. Such sessions expire, so their
//! devices keep their encryption keys.

use std::time::Duration;

use identity::oidc::{OidcError, Provider, Renewal, UserInfoResult};
use protocol::{Millis, UserId};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::{
    error::Error,
    provider_sessions::{ProviderAccess, ProviderSession, UserInfoLevel, uptime::ProviderUptime},
    sign_in::SignIns,
};

/// How long a session lasts while its provider is down, or can't be asked about it.
const MAX_UNCONFIRMED: Millis = 24 * 60 * 60_000;
/// A younger session may not be listed yet.
const LISTING_TIME: Millis = 60_000;
/// A session ends after so many checks in a row that suggest a disabled user, but could also be a passing failure.
const MAX_DOUBTS: u32 = 3;
/// Attempts to store a new refresh token. With the pauses between them, they last about an hour.
const STORE_TRIES: u32 = 120;
/// The pause grows by this time with each attempt.
const STORE_PAUSE: Duration = Duration::from_millis(500);

/// What the checks of all users in a slot share.
pub(super) struct Round<'a> {
    /// The time between two checks of a user.
    pub(super) period: Duration,
    pub(super) uptime: &'a ProviderUptime,
    pub(super) stop: &'a CancellationToken,
}

impl SignIns {
    pub(super) async fn check_user(&self, seen: ProviderAccess, round: &Round<'_>) -> Result<(), Error> {
        let (user, now) = (seen.user, self.clock.now());
        let mut gone = Vec::new();
        for device in seen.devices() {
            if self.store.committed_sign_in(device).await?.is_none_or(|session| session.expires_at <= now) {
                gone.push(device);
            }
        }
        // A crash may have interrupted the linking of this account.
        if seen.checked_at == 0 {
            self.provider_sessions.expire_strays(user, now.saturating_sub(LISTING_TIME)).await?;
        }
        // Only one server may use a refresh token: a provider takes a second use for theft.
        let mut is_claimed = false;
        let claim = |access: &mut ProviderAccess| {
            is_claimed = access.sessions == seen.sessions
                && u128::from(now.abs_diff(access.checked_at)) >= round.period.as_millis() / 2;
            if is_claimed {
                access.checked_at = now;
                access.release(&gone);
                access.start_grace_period(round.uptime);
            }
        };
        let claimed = self.provider_sessions.change_access(user, claim).await?;
        if !is_claimed {
            return Ok(());
        }
        for session in &claimed.sessions {
            self.check_session(user, session, round).await?;
        }
        Ok(())
    }

    async fn check_session(
        &self,
        user: UserId,
        session: &ProviderSession,
        round: &Round<'_>,
    ) -> Result<(), Error> {
        let (provider, now) = (self.directory.provider_of(&session.issuer), self.clock.now());
        let age = Duration::from_millis(now.saturating_sub(session.issued_at));
        if provider.and_then(|provider| provider.settings.max_session).is_some_and(|longest| age >= longest) {
            return self.end_unless_renewed(user, session, "the session has reached its longest age").await;
        }
        if let Some(provider) =
            provider.filter(|provider| self.provider_sessions.remaining_pause(provider).is_zero())
        {
            self.renew(user, provider, session, round).await?;
        }
        if now < session.confirmed_at + MAX_UNCONFIRMED {
            return Ok(());
        }
        self.end_unless_renewed(user, session, "no provider has confirmed the session for a day").await
    }

    async fn renew(
        &self,
        user: UserId,
        provider: &Provider,
        session: &ProviderSession,
        round: &Round<'_>,
    ) -> Result<(), Error> {
        let vault = self.credentials.vault().await?;
        let Some(credential) = session.credential.as_ref().and_then(|sealed| vault.open(user, sealed)) else {
            return Ok(());
        };
        match Box::pin(provider.renew(&session.subject, credential, self.clock.now())).await {
            Ok(Some(renewal)) => self.accept_renewal(user, provider, session, renewal, round).await?,
            Ok(None) => {}
            Err(OidcError::Replaced) => self.join_newest_or_end(user, session).await?,
            Err(OidcError::Refused(reason)) => self.end_unless_renewed(user, session, &reason).await?,
            Err(OidcError::RateLimited(asked)) => {
                self.provider_sessions.pause_provider(provider, asked, round.period)
            }
            // Dex reports a user whom its connector refuses like an outage of that connector.
            Err(OidcError::Failed(_))
                if self.provider_sessions.has_renewed_within(provider, round.period) =>
            {
                let doubted = ProviderSession { doubts: session.doubts + 1, ..session.clone() };
                self.store_result(user, session, &doubted, round).await?;
            }
            Err(error) => {
                self.provider_sessions.note_provider_works(provider, false);
                tracing::warn!(provider = provider.settings.name, %error, "can't ask an identity provider about a session");
            }
        }
        Ok(())
    }

    async fn accept_renewal(
        &self,
        user: UserId,
        provider: &Provider,
        session: &ProviderSession,
        renewal: Renewal,
        round: &Round<'_>,
    ) -> Result<(), Error> {
        self.provider_sessions.note_renewal(provider);
        if let UserInfoResult::RateLimited(asked) = renewal.user_info {
            self.provider_sessions.pause_provider(provider, asked, round.period);
        }
        let credential = Some(self.credentials.vault().await?.seal(user, &renewal.credential, &*self.random));
        let mut renewed = ProviderSession { credential, ..session.clone() };
        // Some providers renew the tokens of a disabled user, and only say less about that user than before.
        match UserInfoLevel::of(renewal.user_info) {
            Some(level) if level < session.user_info => renewed.doubts += 1,
            // An outage of UserInfo does not clear an earlier doubt.
            None if session.doubts > 0 && session.user_info > UserInfoLevel::Nothing => {}
            level => {
                renewed.user_info = level.unwrap_or(session.user_info);
                (renewed.doubts, renewed.confirmed_at) = (0, self.clock.now());
            }
        }
        let is_current = self.store_result(user, session, &renewed, round).await?;
        // A renewed ID token may repeat the name and the address of the first one.
        let has_profile = matches!(renewal.user_info, UserInfoResult::Profile | UserInfoResult::NotOffered);
        match renewal.claims {
            Ok(Some(claims)) if is_current => match claims.admit(&provider.settings) {
                Ok(()) if has_profile => Box::pin(self.apply_claims(user, provider, &claims)).await,
                Ok(()) => Box::pin(self.apply_groups(user, provider, &claims)).await,
                Err(reason) => Box::pin(self.shut_out(user, provider, &claims, &reason.to_string())).await,
            },
            Ok(_) => Ok(()),
            Err(error) => {
                tracing::warn!(provider = provider.settings.name, %error, "can't update a user's groups");
                Ok(())
            }
        }
    }

    /// Stores what a check has made of a session, and returns whether that session goes on. A failed write is repeated, because the
    /// provider has used up the stored refresh token.
    async fn store_result(
        &self,
        user: UserId,
        old: &ProviderSession,
        new: &ProviderSession,
        round: &Round<'_>,
    ) -> Result<bool, Error> {
        if new.doubts >= MAX_DOUBTS {
            return self
                .end_unless_renewed(user, old, "the provider has repeatedly not confirmed the user")
                .await
                .map(|()| false);
        }
        let replace = |access: &mut ProviderAccess| {
            let Some(stored) = access.sessions.iter_mut().find(|stored| is_same(stored, old)) else { return };
            *stored = ProviderSession {
                devices: stored.devices.clone(),
                earlier_sids: stored.earlier_sids.clone(),
                ..new.clone()
            };
            if new.doubts == 0 {
                access.confirm(&new.issuer, round.uptime);
            }
        };
        let mut stored = self.provider_sessions.change_access(user, replace).await;
        for attempt in 1..STORE_TRIES {
            let Err(error) = &stored else { break };
            tracing::warn!(%error, "can't store a provider's new refresh token: trying again");
            let is_stopping = round.stop.run_until_cancelled(sleep(STORE_PAUSE * attempt)).await.is_none();
            stored = self.provider_sessions.change_access(user, replace).await;
            if is_stopping {
                break;
            }
        }
        Ok(stored?.sessions.iter().any(|stored| is_same(stored, new)))
    }

    async fn join_newest_or_end(&self, user: UserId, session: &ProviderSession) -> Result<(), Error> {
        let join = |access: &mut ProviderAccess| {
            if let Some(place) = access.sessions.iter().position(|stored| is_same(stored, session)) {
                access.join_newest(place);
            }
        };
        self.provider_sessions.change_access(user, join).await?;
        self.end_unless_renewed(user, session, "the provider no longer accepts the refresh token").await
    }

    async fn end_unless_renewed(
        &self,
        user: UserId,
        session: &ProviderSession,
        reason: &str,
    ) -> Result<(), Error> {
        self.provider_sessions
            .end_provider_sessions(user, |stored| is_same(stored, session), None, reason)
            .await
    }
}

/// A sign-in during the check replaces the credential, and makes the result of the check outdated.
fn is_same(stored: &ProviderSession, checked: &ProviderSession) -> bool {
    stored.credential == checked.credential && stored.sid == checked.sid
}
