//! The setting that requires single sign-on of everybody but guests.
//!
//! The password of a member who is not linked then only yields a *link token*, with which a sign-in at a provider links the account.
//! Members who have not linked theirs within the grace period are suspended.

use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    accounts::{AccountKind, Among, UserRecord},
    paging::Pager,
};

use super::access::LinkRequest;
use crate::{
    accounts::mail_links::account_state,
    context::Operations,
    error::{Error, NextStep},
    notices::Notice,
    principal::Principal::Operator,
    sign_in::pending::Step,
};

const DAY: Millis = 24 * 60 * 60_000;
/// Accounts that are read at once.
const PAGE: usize = 500;

#[derive(Clone, Serialize, Deserialize)]
struct LinkToken {
    user: UserId,
    /// A new password makes the token invalid.
    account_state: [u8; 32],
    /// So does replacing the link with which an imported account is claimed.
    claim_link: Option<[u8; 32]>,
}

impl Step for LinkToken {
    const NAME: &'static str = "link token";
    const LIFETIME: Millis = 10 * 60_000;
}

impl Operations {
    /// Asks the members who are not linked to link their accounts, or suspends them once their time is over.
    pub async fn check_unlinked_members(&self) -> Result<(), Error> {
        let required_since = self.settings().await?.sso_required_since.filter(|_| !self.providers.is_empty());
        let Some(required_since) = required_since else { return Ok(()) };
        let uptimes = self.provider_uptime().await?;
        let uptime =
            self.providers.iter().map(|provider| uptimes.of(&provider.settings.issuer)).max().unwrap_or(0);
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in
                pager.advance(self.store.search_users(Among::Enabled, "", pager.cursor(), PAGE).await?)
            {
                if account.kind == AccountKind::Member
                    && !self.is_linked(account.user).await?
                    && !self.is_claimable(&account).await?
                {
                    self.ask_or_suspend(&account, LinkRequest { required_since, uptime }).await?;
                }
            }
        }
        Ok(())
    }

    async fn ask_or_suspend(&self, account: &UserRecord, now: LinkRequest) -> Result<(), Error> {
        let user = account.user;
        let (asked, grace) = (self.provider_access(user).await?.link_request, self.policy.provider_grace);
        match asked.filter(|asked| asked.required_since == now.required_since) {
            Some(asked) if now.uptime >= asked.uptime + grace => {
                self.suspend(Operator, user, "single sign-on is required").await
            }
            Some(_) => Ok(()),
            None => {
                self.tell_user(
                    account,
                    self.random.bits(),
                    &Notice::SsoRequired { days: grace.div_ceil(DAY) },
                )
                .await?;
                self.change_access(user, |access| access.link_request = Some(now)).await.map(drop)
            }
        }
    }

    /// That check reads all accounts, so it runs when the setting is new, and then daily. `last` is the start of the day in which it ran.
    pub(super) async fn check_unlinked_members_if_due(&self, last: &mut Option<Millis>) -> Result<(), Error> {
        let Some(since) = self.settings().await?.sso_required_since else { return Ok(()) };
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
        self.change_administration(|document| {
            document.is_sso_binding |= document.settings.sso_required_since.is_some();
            Ok(())
        })
        .await
    }

    /// Refuses a user who has proved who they are without a provider, if they need one.
    pub(crate) async fn check_provider_requirement(&self, account: &UserRecord) -> Result<(), Error> {
        if !self.settings().await?.requires_provider_of(account.kind) {
            return Ok(());
        }
        if self.providers.is_empty() {
            let reason =
                "this server requires single sign-on, but has no identity provider: ask its operator";
            return Err(Error::new(ErrorCode::Forbidden, reason));
        }
        Err(Error::NextStep(NextStep::UseProvider { link_token: self.create_link_token(account).await? }))
    }

    pub(crate) async fn create_link_token(&self, account: &UserRecord) -> Result<String, Error> {
        let (user, claim_link) = (account.user, self.claim_link_hash(account.user).await?);
        Ok(self
            .begin_step(LinkToken { user, account_state: account_state(account), claim_link })
            .await?
            .text())
    }

    /// Uses a link token up, and returns its user.
    pub(super) async fn take_link_token(&self, secret: &str) -> Result<UserId, Error> {
        let token: LinkToken = self.finish_step(self.pending(secret).await?).await?;
        let account = self.own_record(token.user).await?;
        let is_valid = !account.is_closed()
            && account_state(&account) == token.account_state
            && self.claim_link_hash(token.user).await? == token.claim_link
            && !self.is_linked(token.user).await?;
        is_valid.then_some(token.user).ok_or_else(LinkToken::unknown)
    }
}
