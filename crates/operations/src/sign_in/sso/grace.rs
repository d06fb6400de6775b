//! Suspends users whom no provider has confirmed for the grace period, which is measured in the uptime of their provider.

use std::time::Duration;

use identity::oidc::{Claims, Provider};
use protocol::{Millis, UserId};
use store::traits::accounts::UserRecord;
use tokio::time::sleep;

use crate::{
    error::Error,
    principal::Principal::Operator,
    provider_sessions::{Grants, ProviderAccess, uptime::ProviderUptime},
    sign_in::SignIns,
};

/// Accounts that are read at once.
const PAGE: usize = 200;

impl ProviderAccess {
    /// Starts the period for each issuer that has none running.
    pub(super) fn start_grace_period(&mut self, uptime: &ProviderUptime) {
        for issuer in self.wanted.keys() {
            self.grace.since.entry(issuer.clone()).or_insert(uptime.of(issuer));
        }
    }

    pub(super) fn confirm(&mut self, issuer: &str, uptime: &ProviderUptime) {
        self.grace.since.insert(issuer.to_owned(), uptime.of(issuer));
    }

    /// How long no provider has confirmed the user; for ever if none admits them. `None` if the period has not been started.
    fn unconfirmed_for(&self, uptime: &ProviderUptime) -> Option<Millis> {
        let mut times = self
            .wanted
            .keys()
            .map(|issuer| Some(uptime.of(issuer).saturating_sub(*self.grace.since.get(issuer)?)));
        times.try_fold(Millis::MAX, |shortest, time| Some(shortest.min(time?)))
    }

    /// The warning comes with two sevenths of the period left, so that a weekend does not cause it.
    fn next_step(&self, uptime: &ProviderUptime, grace: Millis) -> Option<GraceStep> {
        match self.unconfirmed_for(uptime) {
            _ if !self.sessions.is_empty() || self.wanted.is_empty() && self.link_request.is_some() => None,
            None => Some(GraceStep::Start),
            Some(time) if time >= grace => Some(GraceStep::Suspend),
            Some(time) if time >= grace / 7 * 5 && !self.grace.is_warned => {
                Some(GraceStep::Warn(grace - time))
            }
            Some(_) => None,
        }
    }
}

enum GraceStep {
    Start,
    /// With the remaining time.
    Warn(Millis),
    Suspend,
}

impl SignIns {
    /// Never returns. The server of the first slot does the work.
    pub(super) async fn watch_grace_periods(&self, period: Duration) {
        let mut last_scan = None;
        loop {
            sleep(period).await;
            let step = async {
                if self.rooms.is_home(0) && self.provider_sessions.count_provider_uptime(period).await? {
                    self.check_unlinked_members_if_due(&mut last_scan).await?;
                }
                Ok::<_, Error>(())
            };
            if let Err(error) = step.await {
                tracing::warn!(%error, "can't advance the grace periods of users without a session");
            }
        }
    }

    /// Takes away all that a user has from a provider whose limits they no longer meet, and suspends them unless they have another one.
    pub(super) async fn shut_out(
        &self,
        user: UserId,
        provider: &Provider,
        claims: &Claims,
        reason: &str,
    ) -> Result<(), Error> {
        let issuer = &provider.settings.issuer;
        if claims.omits_groups(&provider.settings) && claims.admit_domain(&provider.settings).is_ok() {
            // They may well be in an admitted group, so the grace period applies.
            self.follow_profile(user, provider, claims).await?;
            self.grant(user, issuer, Some(Grants::default())).await?;
        } else {
            self.grant(user, issuer, None).await?;
        }
        if !self.provider_sessions.is_admitted_by_provider(user).await? {
            self.account_states.suspend(Operator, user, reason).await?;
        }
        // Last, so that the next check repeats the other steps after a failure.
        self.provider_sessions
            .end_provider_sessions(user, |session| session.issuer == *issuer, None, reason)
            .await
    }

    /// Warns or suspends those of these users whose time has come.
    pub(super) async fn check_grace_periods(
        &self,
        users: Vec<ProviderAccess>,
        uptime: &ProviderUptime,
    ) -> Result<(), Error> {
        let is_due = |access: &ProviderAccess| access.next_step(uptime, self.policy.provider_grace).is_some();
        let due: Vec<UserId> = users.into_iter().filter(is_due).map(|access| access.user).collect();
        for page in due.chunks(PAGE) {
            for account in self.store.users(page).await? {
                if account.may_act()
                    && let Err(error) = self.take_grace_step(&account, uptime).await
                {
                    tracing::warn!(%error, user = %account.user, "can't warn or suspend a user whom no provider confirms");
                }
            }
        }
        Ok(())
    }

    async fn take_grace_step(&self, account: &UserRecord, uptime: &ProviderUptime) -> Result<(), Error> {
        let user = account.user;
        // The user may have signed in or unlinked their account since the list was read.
        let access = self.provider_sessions.provider_access(user).await?;
        match access.next_step(uptime, self.policy.provider_grace) {
            Some(GraceStep::Start) => {
                _ = self
                    .provider_sessions
                    .change_access(user, |access| access.start_grace_period(uptime))
                    .await?
            }
            Some(GraceStep::Warn(remaining)) => {
                let id = user.as_u128() ^ u128::from(access.grace.since.values().sum::<Millis>());
                self.account_states.warn_of_suspension(account, id, remaining).await?;
                self.provider_sessions
                    .change_access(user, |access| access.grace.is_warned = !access.grace.since.is_empty())
                    .await?;
            }
            Some(GraceStep::Suspend) if self.directory.is_linked(user).await? => {
                self.account_states.suspend(Operator, user, "no provider has confirmed the user").await?
            }
            Some(GraceStep::Suspend) | None => {}
        }
        Ok(())
    }
}
