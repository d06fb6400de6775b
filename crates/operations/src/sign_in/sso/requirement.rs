//! The setting that requires single sign-on of everybody but guests.
//!
//! The password of a member who is not linked then only yields a *link token*, with which a sign-in at a provider links the account.
//! Members who have not linked theirs within the grace period are suspended.

use protocol::{ErrorCode, Millis};
use store::traits::{
    accounts::{AccountKind, Among, UserRecord},
    paging::Pager,
};

use crate::{
    error::{Error, NextStep},
    notices::Notice,
    principal::Principal::Operator,
    provider_sessions::LinkRequest,
    sign_in::SignIns,
};

const DAY: Millis = 24 * 60 * 60_000;
/// Accounts that are read at once.
const PAGE: usize = 500;

impl SignIns {
    /// Asks the members who are not linked to link their accounts, or suspends them once their time is over.
    pub async fn check_unlinked_members(&self) -> Result<(), Error> {
        let required_since =
            self.server_rights.settings().await?.sso_required_since.filter(|_| !self.providers.is_empty());
        let Some(required_since) = required_since else { return Ok(()) };
        let uptimes = self.provider_sessions.provider_uptime().await?;
        let uptime =
            self.providers.iter().map(|provider| uptimes.of(&provider.settings.issuer)).max().unwrap_or(0);
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in
                pager.advance(self.store.search_users(Among::Enabled, "", pager.cursor(), PAGE).await?)
            {
                if account.kind == AccountKind::Member
                    && !self.directory.is_linked(account.user).await?
                    && !self.directory.is_claimable(&account).await?
                {
                    self.ask_or_suspend(&account, LinkRequest { required_since, uptime }).await?;
                }
            }
        }
        Ok(())
    }

    async fn ask_or_suspend(&self, account: &UserRecord, now: LinkRequest) -> Result<(), Error> {
        let user = account.user;
        let (asked, grace) =
            (self.provider_sessions.provider_access(user).await?.link_request, self.policy.provider_grace);
        match asked.filter(|asked| asked.required_since == now.required_since) {
            Some(asked) if now.uptime >= asked.uptime + grace => {
                self.account_states.suspend(Operator, user, "single sign-on is required").await
            }
            Some(_) => Ok(()),
            None => {
                self.notices
                    .tell_user(
                        account,
                        self.random.bits(),
                        &Notice::SsoRequired { days: grace.div_ceil(DAY) },
                    )
                    .await?;
                self.provider_sessions
                    .change_access(user, |access| access.link_request = Some(now))
                    .await
                    .map(drop)
            }
        }
    }

    /// That check reads all accounts, so it runs when the setting is new, and then daily. `last` is the start of the day in which it ran.
    pub(super) async fn check_unlinked_members_if_due(&self, last: &mut Option<Millis>) -> Result<(), Error> {
        let Some(since) = self.server_rights.settings().await?.sso_required_since else { return Ok(()) };
        let now = self.clock.now().max(since);
        let start = Some(now - (now - since) % self.policy.provider_grace.clamp(1, DAY));
        if start != *last {
            self.check_unlinked_members().await?;
            *last = start;
        }
        Ok(())
    }

    /// Makes a requirement from before 0.5.0 outlast the removal of its providers.
    pub(crate) async fn bind_sso_requirement(&self) -> Result<(), Error> {
        if self.providers.is_empty() {
            return Ok(());
        }
        self.server_rights
            .change_administration(|document| {
                document.is_sso_binding |= document.settings.sso_required_since.is_some();
                Ok(())
            })
            .await
    }

    /// Refuses a user who has proved who they are without a provider, if they need one.
    pub(crate) async fn check_provider_requirement(&self, account: &UserRecord) -> Result<(), Error> {
        if !self.server_rights.settings().await?.requires_provider_of(account.kind) {
            return Ok(());
        }
        if self.providers.is_empty() {
            let reason =
                "this server requires single sign-on, but has no identity provider: ask its operator";
            return Err(Error::new(ErrorCode::Forbidden, reason));
        }
        Err(Error::NextStep(NextStep::UseProvider {
            link_token: self.links.create_link_token(account).await?,
        }))
    }
}
