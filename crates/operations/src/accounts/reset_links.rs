//! Links to reset a password that an administrator passes on. They work like those in mails, and a user has at most one.

use protocol::{ErrorCode, Millis, UserId};
use store::traits::emails::{LinkPurpose, MailLink, confirmed_email};

use super::Accounts;
use crate::{
    audit::Action,
    credentials::secret::RandomSecret,
    error::Error,
    links::{account_state, resets::ResetLink},
    mail,
    notices::Notice,
    principal::Principal,
};

/// How long such a link is valid: 24 hours.
const LIFETIME: Millis = 24 * 60 * 60_000;

impl Accounts {
    /// Creates a link in place of the user's earlier one, and returns its URL and when it expires. Its holder can take over the
    /// account, so no link is made unless the user has been told and the activity log has it.
    pub async fn create_reset_link(&self, by: Principal, user: UserId) -> Result<(String, Millis), Error> {
        self.server_rights.require_administrator(by).await?;
        let account = self.directory.enabled_person(user).await?;
        self.server_rights.require_passwords()?;
        if self.directory.is_linked(user).await? {
            return Err(Error::new(
                ErrorCode::Conflict,
                "this account signs in through an identity provider: unlink it first",
            ));
        }
        self.notices
            .send_notice(
                user,
                self.random.bits(),
                &Notice::ResetLink { by: self.directory.name_of(by).await? },
            )
            .await?;
        if let (Some(mailer), Some(email)) = (&self.mailer, confirmed_email(&*self.store, &account).await?) {
            mailer.send(mail::reset_link_created(&email, &account.name, &self.policy.public_url));
        }
        self.audit.try_record(by.action(Action::AccountResetLinkCreated, user)).await?;
        self.links.delete_reset_link(user).await?;
        let (secret, expires_at) = (RandomSecret::<32>::random(&*self.random), self.clock.now() + LIFETIME);
        if !self
            .store
            .records()
            .create(&ResetLink { user, created_by: by.author(), expires_at, hash: secret.hash() })
            .await?
        {
            return Err(Error::new(ErrorCode::Conflict, "another administrator has just created a link"));
        }
        let (purpose, account_state) = (LinkPurpose::ResetPassword, account_state(&account));
        let link = MailLink { user, purpose, email: String::new(), account_state, expires_at };
        self.store.put_mail_link(secret.hash(), &link).await?;
        Ok((format!("{}/#/reset-password/{}", self.policy.public_url, secret.text()), expires_at))
    }

    /// The links that can still be used, the newest first.
    pub async fn reset_links(&self, by: Principal) -> Result<Vec<ResetLink>, Error> {
        self.server_rights.require_administrator(by).await?;
        let mut valid = Vec::new();
        for link in self.store.records::<ResetLink>().list_slots().await? {
            let (stored, account) = tokio::try_join!(
                self.store.mail_link(link.hash, self.clock.now()),
                self.store.user(link.user)
            )?;
            let is_valid = stored
                .zip(account)
                .is_some_and(|(stored, account)| stored.account_state == account_state(&account));
            valid.extend(is_valid.then_some(link));
        }
        valid.sort_by_key(|link| std::cmp::Reverse(link.expires_at));
        Ok(valid)
    }

    /// Revokes a user's link; `not_found` if they have none.
    pub async fn revoke_reset_link(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        if !self.links.delete_reset_link(user).await? {
            return Err(Error::new(ErrorCode::NotFound, "this user has no reset link"));
        }
        self.audit.try_record(by.action(Action::AccountResetLinkRevoked, user)).await
    }
}
