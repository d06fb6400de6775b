//! Links to reset a password that an administrator passes on. They work like those in mails, and a user has at most one.

use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::people::account_policy::Issued,
    traits::{
        documents::Record,
        emails::{LinkPurpose, MailLink, confirmed_email},
        kinds::{kind, SLOTS},
    },
};

use crate::{
    accounts::mail_links::account_state,
    audit::Action,
    auth::secret::RandomSecret,
    context::Operations,
    error::Error,
    mail,
    notices::Notice,
    principal::{OPERATOR, Principal},
};

/// How long such a link is valid: 24 hours.
const LIFETIME: Millis = 24 * 60 * 60_000;

/// A link that an administrator has created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetLink {
    /// Whose password it sets.
    pub user: UserId,
    /// The administrator; 0 for the operator.
    pub created_by: UserId,
    /// Invalid from this time on.
    pub expires_at: Millis,
    /// The key of its [`MailLink`].
    hash: [u8; 32],
}

impl Record for ResetLink {
    kind! {
        name: "reset_link", owner: ListedUser, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Mirror("reset_links"), archive: Omitted("invitation links and reset links"),
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.user)
    }
}

const fn key_of(user: UserId) -> (u128, u128) {
    (user.as_u128() % SLOTS, user.as_u128())
}

impl Operations {
    /// Creates a link in place of the user's earlier one, and returns its URL and when it expires. Its holder can take over the
    /// account, so no link is made unless the user has been told and the activity log has it.
    pub async fn create_reset_link(&self, by: Principal, user: UserId) -> Result<(String, Millis), Error> {
        self.require_administrator(by).await?;
        let account = self.enabled_person(user).await?;
        self.require_passwords()?;
        if self.is_linked(user).await? {
            return Err(Error::new(
                ErrorCode::Conflict,
                "this account signs in through an identity provider: unlink it first",
            ));
        }
        self.send_notice(user, self.random.bits(), &Notice::ResetLink { by: self.name_of(by).await? })
            .await?;
        if let (Some(mailer), Some(email)) = (&self.mailer, confirmed_email(&*self.store, &account).await?) {
            mailer.send(mail::reset_link_created(&email, &account.name, &self.policy.public_url));
        }
        self.try_audit(by.action(Action::AccountResetLinkCreated, user)).await?;
        self.delete_reset_link(user).await?;
        let (secret, expires_at) = (RandomSecret::<32>::random(&*self.random), self.clock.now() + LIFETIME);
        if !self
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
        self.require_administrator(by).await?;
        let mut valid = Vec::new();
        for link in self.records::<ResetLink>().list_slots().await? {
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
        self.require_administrator(by).await?;
        if !self.delete_reset_link(user).await? {
            return Err(Error::new(ErrorCode::NotFound, "this user has no reset link"));
        }
        self.try_audit(by.action(Action::AccountResetLinkRevoked, user)).await
    }

    /// `false` if an administrator has created the link with this hash, and has lost the right to do so.
    pub(crate) async fn is_reset_link_allowed(&self, user: UserId, hash: [u8; 32]) -> Result<bool, Error> {
        let link = self.records::<ResetLink>().get(key_of(user)).await?;
        Ok(match link.filter(|link| link.hash == hash).map(|link| link.created_by) {
            None | Some(OPERATOR) => true,
            Some(creator) => {
                self.administration().await?.administrators.contains(&creator)
                    && Issued::ResetLink.is_valid(&*self.store, creator).await?
            }
        })
    }

    /// `false` if the user has none.
    pub(crate) async fn delete_reset_link(&self, user: UserId) -> Result<bool, Error> {
        let Some(link) = self.records::<ResetLink>().get(key_of(user)).await? else { return Ok(false) };
        self.store.take_mail_link(link.hash).await?;
        self.records::<ResetLink>().delete(link.key()).await?;
        Ok(true)
    }

    pub(crate) async fn delete_reset_links(
        &self,
        is_chosen: impl Fn(&ResetLink) -> bool,
    ) -> Result<(), Error> {
        for link in self.records::<ResetLink>().list_slots().await? {
            if is_chosen(&link) {
                self.delete_reset_link(link.user).await?;
            }
        }
        Ok(())
    }
}
