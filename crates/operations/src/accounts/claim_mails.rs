//! Lists the people who have not claimed their imported accounts, and mails them their links.

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, UserId};
use serde::Serialize;
use store::traits::accounts::UserRecord;

use super::{Accounts, MailedLink, claims::WaitingAccount};
use crate::{error::Error, mail, principal::Principal, validate::Validator};

/// Most users that one request names.
const MAX_USERS: usize = 500;
/// Accounts that are handled at the same time.
const CONCURRENT: usize = 16;

/// What has become of the mail to one user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ClaimMailOutcome {
    /// The mail is queued.
    Mailed,
    /// The account has no address that the mail server accepts.
    NoAddress,
    /// The account is claimed, disabled or not imported.
    NotWaiting,
    /// Too many mails were sent lately, or are waiting to be sent.
    RateLimited,
}

impl Accounts {
    /// The imported accounts that nobody has claimed, by name.
    pub async fn waiting_accounts(&self, by: Principal) -> Result<Vec<WaitingAccount>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.unclaimed_accounts().await
    }

    /// Mails a new link to each of these users. Default: to everybody who has no valid link from a mail, so a repeat continues.
    ///
    /// # Errors
    /// `forbidden`; `too_many`; `conflict` without a mail server.
    pub async fn mail_claim_links(
        &self,
        by: Principal,
        users: Option<&[UserId]>,
    ) -> Result<Vec<(UserRecord, ClaimMailOutcome)>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.mailer.as_ref().ok_or_else(mail::not_configured)?;
        let mut accounts = Vec::new();
        if let Some(users) = users {
            Error::limit(users.len(), MAX_USERS, format!("a request names at most {MAX_USERS} users"))?;
            for user in std::collections::BTreeSet::from_iter(users) {
                accounts.push(self.directory.person(*user).await?);
            }
        } else {
            let waiting = self.unclaimed_accounts().await?.into_iter();
            accounts.extend(waiting.filter(|one| one.mailed_at.is_none()).map(|one| one.account));
        }
        stream::iter(accounts)
            .map(|account| self.with_outcome(by, account))
            .buffered(CONCURRENT)
            .try_collect()
            .await
    }

    async fn with_outcome(
        &self,
        by: Principal,
        account: UserRecord,
    ) -> Result<(UserRecord, ClaimMailOutcome), Error> {
        self.mail_claim_link(by, &account).await.map(|outcome| (account, outcome))
    }

    pub(super) async fn mail_claim_link(
        &self,
        by: Principal,
        account: &UserRecord,
    ) -> Result<ClaimMailOutcome, Error> {
        let mailer = self.links.mailer()?;
        let is_accepted = |email: &&str| Validator::check(|rules| rules.email(email, Some(mailer))).is_ok();
        let Some(email) = account.email.as_deref().filter(is_accepted) else {
            return Ok(ClaimMailOutcome::NoAddress);
        };
        // The other mails of this request may be about to enter the queue.
        if mailer.free_places() < CONCURRENT
            || self.mails_by_administrator.take(&by.author()).is_err()
            || self.mails_to_address.take(&email.to_lowercase()).is_err()
        {
            return Ok(ClaimMailOutcome::RateLimited);
        }
        let link = match self.replace_claim_link(by, account, true).await {
            Err(Error::Refused(refusal)) if refusal.code == ErrorCode::Conflict => {
                return Ok(ClaimMailOutcome::NotWaiting);
            }
            result => result?.0,
        };
        let mail = mail::claim_account(
            email,
            self.server_rights.settings().await?.name.as_deref(),
            &account.name,
            &link,
        );
        self.send_stored(MailedLink::ImportedAccount(account.user), mail).await?;
        Ok(ClaimMailOutcome::Mailed)
    }
}
