//! A user's e-mail address. It counts once the user has opened the link in a confirmation mail: then they can sign in and reset their
//! password with it. Without a mail server, these operations fail as `not_found`.

use std::{net::IpAddr, sync::Arc};

use protocol::ErrorCode;
use store::traits::{
    accounts::UserRecord,
    emails::{EmailConfirmation, LinkPurpose, confirmed_email},
};
use tracing::Instrument;

use super::Accounts;
use crate::{
    audit::Action,
    error::Error,
    mail,
    principal::{Principal, SignedIn},
    validate::Validator,
};

impl Accounts {
    /// Mails a confirmation link to `email`, or removes the caller's address if `email` is empty. Any other address than the present
    /// one needs the `password`, or another confirmation.
    pub async fn change_email(
        &self,
        caller: SignedIn,
        email: &str,
        password: Option<&str>,
    ) -> Result<(), Error> {
        let (mailer, is_removal) = (self.links.mailer()?, email.trim().is_empty());
        let email =
            Validator::check(
                |rules| if is_removal { String::new() } else { rules.email(email, Some(mailer)) },
            )?;
        let user = self.directory.own_record(caller.user).await?;
        let is_known = user.email.as_ref() == Some(&email);
        match password {
            _ if is_known => {}
            Some(password) => self.credentials.check_password(&user, password, caller.device).await?,
            None => self.sessions.require_confirmation(caller).await?,
        }
        if is_removal {
            let old = confirmed_email(&*self.store, &user).await?;
            self.store.remove_email(caller.user).await?;
            self.tell_old_address(&user, old)?;
            self.audit.record(caller.action(Action::AccountEmailRemoved, caller.user)).await;
        } else if !is_known || confirmed_email(&*self.store, &user).await?.is_none() {
            self.mails_by_user.take(&caller.user)?;
            self.mails_to_address.take(&email.to_lowercase())?;
            self.send_confirmation(&user, &email).await?;
        }
        Ok(())
    }

    /// Confirms an e-mail address with the secret of the link that was mailed to it.
    pub async fn confirm_email(&self, address: IpAddr, secret: &str) -> Result<(), Error> {
        self.links.mailer()?;
        let link = self.links.valid_mail_link(secret, LinkPurpose::ConfirmEmail).await?;
        let user = &link.user;
        let old =
            confirmed_email(&*self.store, user).await?.filter(|old| !old.eq_ignore_ascii_case(&link.email));
        // The link is used up last, so that an interrupted request can be repeated with it.
        match self.store.confirm_email(user.user, &link.email).await? {
            EmailConfirmation::Confirmed => {}
            EmailConfirmation::Taken => {
                return Err(Error::new(ErrorCode::Taken, "another account has confirmed this address"));
            }
            EmailConfirmation::NoAccount => {
                return Err(Error::new(ErrorCode::NotFound, "this account no longer exists"));
            }
        }
        link.take(&*self.store).await?;
        self.tell_old_address(user, old)?;
        self.audit
            .record(Principal::User(user.user, address).action(Action::AccountEmailConfirmed, user.user))
            .await;
        Ok(())
    }

    /// Works in the background, because the account exists even if the mail fails.
    pub(super) fn ask_new_user_to_confirm(self: &Arc<Self>, user: &UserRecord, email: Option<String>) {
        let Some(email) = email.filter(|_| self.mailer.is_some()) else { return };
        // Otherwise somebody could fill a stranger's mailbox by creating accounts.
        if self.mails_to_address.take(&email.to_lowercase()).is_err() {
            return;
        }
        let (operations, user) = (Arc::clone(self), user.clone());
        let send = async move {
            if operations.send_confirmation(&user, &email).await.is_err() {
                tracing::warn!("a new user was not asked to confirm an e-mail address");
            }
        };
        self.tasks.spawn(send.in_current_span());
    }

    async fn send_confirmation(&self, user: &UserRecord, email: &str) -> Result<(), Error> {
        let link = self.links.create_mail_link(LinkPurpose::ConfirmEmail, user, email).await?;
        self.links.mailer()?.send(mail::confirm_email(email, &user.name, &self.policy.public_url, &link));
        Ok(())
    }

    fn tell_old_address(&self, user: &UserRecord, old: Option<String>) -> Result<(), Error> {
        if let Some(old) = old {
            self.links.mailer()?.send(mail::email_changed(&old, &user.name, &self.policy.public_url));
        }
        Ok(())
    }
}
