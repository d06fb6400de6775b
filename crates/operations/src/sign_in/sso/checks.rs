//! Ends a user's sessions here when their session at the provider has ended.
//!
//! OpenID Connect has no event for a disabled user or a changed group, so each session is renewed at intervals. A user without a session
//! costs the provider nothing. Sessions that end in this way expire, so their devices keep their encryption keys.

use std::{sync::Arc, time::Duration};

use futures_util::{StreamExt, stream};
use identity::oidc::{Logout, OidcError, Provider, Renewal};
use protocol::{Millis, UserId};
use store::{documents::MAX_DOCUMENTS, kinds::SLOTS};
use tokio::time::{MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::{
    access::{ProviderAccess, ProviderSession},
    refusal,
};
use crate::{context::Operations, error::Error};

/// Users who are checked at the same time.
const CONCURRENT: usize = 16;
/// How long a session lasts while its provider is down, or can't be asked about it.
const MAX_UNCONFIRMED: Millis = 24 * 60 * 60_000;
/// A younger session may not be listed yet.
const LISTING_TIME: Millis = 60_000;

impl Operations {
    /// Checks the sessions of each user once in this period, until `stop`. In a cluster, call it after the server has joined.
    pub async fn watch_provider_sessions(self: Arc<Self>, period: Duration, stop: CancellationToken) {
        let mut ticks = interval(period / SLOTS as u32);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for slot in (0..SLOTS).cycle() {
            if stop.run_until_cancelled(ticks.tick()).await.is_none() {
                return;
            }
            if self.rooms.is_home(slot) {
                self.check_provider_sessions(slot, period, &stop).await;
            }
        }
    }

    /// Checks the users in one of the [`SLOTS`], except those whom a server has checked within half the `period`. After `stop`, it
    /// finishes the checks that it has begun: a refresh token that is renewed but not stored would sign its user out.
    pub async fn check_provider_sessions(&self, slot: u128, period: Duration, stop: &CancellationToken) {
        let check = |access: ProviderAccess| async move {
            if let Err(error) = Box::pin(self.check_user(access, period)).await {
                tracing::warn!(%error, "can't check a user's sessions at their identity provider");
            }
        };
        match self.users_with_sessions(slot).await {
            Ok(users) => {
                stream::iter(users).take_until(stop.cancelled()).for_each_concurrent(CONCURRENT, check).await
            }
            Err(error) => tracing::warn!(%error, "can't read the sessions at identity providers"),
        }
    }

    /// Accepts a provider's back-channel logout. `form` is the body of its request.
    ///
    /// # Errors
    /// `invalid` unless the provider has signed it for this server.
    pub async fn log_out_by_provider(&self, provider: &str, form: &[u8]) -> Result<(), Error> {
        let provider = self.provider(provider)?;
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
            Some(subject) => users.extend(self.owner_of(issuer, subject).await?),
            None => {
                for slot in 0..SLOTS {
                    let all = self.users_with_sessions(slot).await?;
                    users.extend(
                        all.iter()
                            .filter(|access| access.sessions.iter().any(is_meant))
                            .map(|access| access.user),
                    );
                }
            }
        }
        for user in users {
            self.end_provider_sessions(user, is_meant, None, "logout at the provider").await?;
        }
        Ok(())
    }

    /// Takes away all that a user has from a provider whose limits they no longer meet.
    pub(super) async fn shut_out(
        &self,
        user: UserId,
        provider: &Provider,
        reason: &str,
    ) -> Result<(), Error> {
        self.end_provider_sessions(user, |session| session.issuer == provider.settings.issuer, None, reason)
            .await?;
        self.apply_claims(user, provider, None).await
    }

    async fn users_with_sessions(&self, slot: u128) -> Result<Vec<ProviderAccess>, Error> {
        let (mut users, mut next) = (Vec::new(), Some(0));
        while let Some(first) = next {
            let page: Vec<ProviderAccess> = self.records().list_from(slot, first).await?;
            next = page.get(MAX_DOCUMENTS - 1).and_then(|last| last.user.as_u128().checked_add(1));
            users.extend(page.into_iter().filter(|access| !access.sessions.is_empty()));
        }
        Ok(users)
    }

    async fn check_user(&self, seen: ProviderAccess, period: Duration) -> Result<(), Error> {
        let (user, now) = (seen.user, self.clock.now());
        let mut gone = Vec::new();
        for device in seen.devices() {
            if self.store.committed_sign_in(device).await?.is_none_or(|session| session.expires_at <= now) {
                gone.push(device);
            }
        }
        // A crash may have interrupted the linking of this account.
        if seen.checked_at == 0 {
            self.expire_strays(user, now.saturating_sub(LISTING_TIME)).await?;
        }
        // Only one server may use a refresh token: a provider takes a second use for theft.
        let mut is_claimed = false;
        let claim = |access: &mut ProviderAccess| {
            is_claimed = access.sessions == seen.sessions
                && u128::from(now.abs_diff(access.checked_at)) >= period.as_millis() / 2;
            if is_claimed {
                access.checked_at = now;
                access.release(&gone);
            }
        };
        let claimed = self.change_access(user, claim).await?;
        if !is_claimed {
            return Ok(());
        }
        for session in &claimed.sessions {
            self.check_session(user, session).await?;
        }
        Ok(())
    }

    async fn check_session(&self, user: UserId, session: &ProviderSession) -> Result<(), Error> {
        let (vault, now) = (self.auth.vault().await?, self.clock.now());
        let credential = session.credential.as_ref().and_then(|sealed| vault.open(user, sealed));
        if let Some((provider, credential)) = self.provider_of(&session.issuer).zip(credential) {
            match Box::pin(provider.renew(&session.subject, credential, now)).await {
                Ok(Some(renewal)) => return self.accept_renewal(user, provider, session, renewal).await,
                Ok(None) => {}
                Err(OidcError::Replaced) => return self.join_newest_or_end(user, session).await,
                Err(OidcError::Refused(reason)) => {
                    return self.end_unless_renewed(user, session, &reason).await;
                }
                Err(error) => {
                    tracing::warn!(provider = provider.settings.name, %error, "can't ask an identity provider about a session")
                }
            }
        }
        if now < session.confirmed_at + MAX_UNCONFIRMED {
            return Ok(());
        }
        self.end_unless_renewed(user, session, "no provider has confirmed the session for a day").await
    }

    async fn accept_renewal(
        &self,
        user: UserId,
        provider: &Provider,
        session: &ProviderSession,
        renewal: Renewal,
    ) -> Result<(), Error> {
        let sealed = self.auth.vault().await?.seal(user, &renewal.credential, &*self.random);
        let mut is_current = false;
        let renew = |access: &mut ProviderAccess| {
            let found = access.sessions.iter_mut().find(|stored| is_same(stored, session));
            is_current = found
                .map(|stored| {
                    (stored.credential, stored.confirmed_at) = (Some(sealed.clone()), self.clock.now())
                })
                .is_some();
        };
        self.change_access(user, renew).await?;
        match renewal.claims {
            Ok(Some(claims)) if is_current => match claims.admit(&provider.settings) {
                Ok(()) => self.apply_claims(user, provider, Some(&claims)).await,
                Err(reason) => self.shut_out(user, provider, &reason.to_string()).await,
            },
            Ok(_) => Ok(()),
            Err(error) => {
                tracing::warn!(provider = provider.settings.name, %error, "can't update a user's groups");
                Ok(())
            }
        }
    }

    async fn join_newest_or_end(&self, user: UserId, session: &ProviderSession) -> Result<(), Error> {
        let join = |access: &mut ProviderAccess| {
            if let Some(place) = access.sessions.iter().position(|stored| is_same(stored, session)) {
                access.join_newest(place);
            }
        };
        self.change_access(user, join).await?;
        self.end_unless_renewed(user, session, "the provider no longer accepts the refresh token").await
    }

    async fn end_unless_renewed(
        &self,
        user: UserId,
        session: &ProviderSession,
        reason: &str,
    ) -> Result<(), Error> {
        self.end_provider_sessions(user, |stored| is_same(stored, session), None, reason).await
    }
}

/// A sign-in during the check replaces the credential, and makes the result of the check outdated.
fn is_same(stored: &ProviderSession, checked: &ProviderSession) -> bool {
    stored.credential == checked.credential && stored.sid == checked.sid
}
