//! The setting that requires single sign-on of everybody but guests.
//!
//! The password of a member who is not linked then only yields a *link token*, with which a sign-in at a provider links the account.
//! Members who have not linked theirs within the grace period are suspended.

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    accounts::{AccountKind, Among, UserRecord},
    paging::Pager,
};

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
}

impl Step for LinkToken {
    const NAME: &'static str = "link token";
    const LIFETIME: Millis = 10 * 60_000;
}

impl Operations {
    /// Asks the members who are not linked to link their accounts, or suspends them once their time is over.
    pub async fn check_unlinked_members(&self) -> Result<(), Error> {
        let Some((since, now)) = self.settings().await?.sso_required_since.zip(self.clock.trusted_now())
        else {
            return Ok(());
        };
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in
                pager.advance(self.store.search_users(Among::Enabled, "", pager.cursor(), PAGE).await?)
            {
                if account.kind != AccountKind::Member || self.is_linked(account.user).await? {
                    continue;
                }
                let id = account.user.as_u128() ^ u128::from(since);
                match (since.max(account.created_at) + self.policy.provider_grace).saturating_sub(now) {
                    0 => self.suspend(Operator, account.user, "single sign-on is required").await?,
                    remaining => {
                        self.send_notice(
                            account.user,
                            id,
                            &Notice::SsoRequired { days: remaining.div_ceil(DAY) },
                        )
                        .await?
                    }
                }
            }
        }
        Ok(())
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

    /// Refuses a user who has proved who they are without a provider, if they need one.
    pub(crate) async fn check_provider_requirement(&self, account: &UserRecord) -> Result<(), Error> {
        if self.providers.is_empty() || !self.settings().await?.requires_provider_of(account.kind) {
            return Ok(());
        }
        let token =
            self.begin_step(LinkToken { user: account.user, account_state: account_state(account) }).await?;
        Err(Error::NextStep(NextStep::UseProvider { link_token: token.text() }))
    }

    /// Uses a link token up, and returns its user.
    pub(super) async fn take_link_token(&self, secret: &str) -> Result<UserId, Error> {
        let token: LinkToken = self.finish_step(self.pending(secret).await?).await?;
        let account = self.own_record(token.user).await?;
        let is_valid = !account.is_closed()
            && account_state(&account) == token.account_state
            && !self.is_linked(token.user).await?;
        is_valid.then_some(token.user).ok_or_else(LinkToken::unknown)
    }
}
