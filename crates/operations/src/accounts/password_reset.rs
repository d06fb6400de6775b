//! Replaces a forgotten password by way of a link, which comes in a mail or from an administrator.

use std::{net::IpAddr, sync::Arc, time::Duration};

use actors::users::SignOutScope;
use protocol::{CloseCode, ErrorCode};
use store::traits::emails::{LinkPurpose, confirmed_email};
use tokio::time::timeout;
use tracing::Instrument;

use super::Accounts;
use crate::{
    audit::Action, directory::imported::ImportedHolder, error::Error, mail, principal::Principal,
    rate_limits::network_of, validate::Validator,
};

/// Longest time to look up the account and to queue its mail.
const MAIL_DEADLINE: Duration = Duration::from_secs(30);

impl Accounts {
    /// Mails a link if `login` names an account with a confirmed address. Neither the result nor its timing reveals whether it does.
    /// Without a mail server, it fails as `not_found`.
    pub fn request_password_reset(self: &Arc<Self>, address: IpAddr, login: String) -> Result<(), Error> {
        self.links.mailer()?;
        self.server_rights.require_passwords()?;
        self.mails_by_network.take(&network_of(address))?;
        let operations = Arc::clone(self);
        let send = async move {
            if !matches!(
                timeout(MAIL_DEADLINE, operations.send_reset(address, login.trim())).await,
                Ok(Ok(()))
            ) {
                tracing::warn!("a mail to reset a password could not be written");
            }
        };
        self.tasks.spawn(send.in_current_span());
        Ok(())
    }

    /// Sets a password with the secret of such a link, and signs out all devices.
    ///
    /// # Errors
    /// With `unless_keys`: `conflict` for a user who has encryption keys. The link then stays valid.
    pub async fn reset_password(
        &self,
        address: IpAddr,
        secret: &str,
        password: &str,
        unless_keys: bool,
    ) -> Result<(), Error> {
        Validator::check(|rules| rules.password("new_password", password))?;
        let link = self.links.valid_mail_link(secret, LinkPurpose::ResetPassword).await?;
        let user = link.user.user;
        if unless_keys && self.keys.key_box(user).await?.is_some() {
            return Err(Error::new(
                ErrorCode::Conflict,
                "this would delete the encryption keys on all devices",
            ));
        }
        let hash = self.credentials.hash_password(password).await?;
        let sign_out =
            || self.sessions.revoke_sessions(user, SignOutScope::AllExcept(None), CloseCode::SignedOut);
        // Before the link is used up: if the store fails here, the request can be repeated.
        sign_out().await?;
        link.take(&*self.store).await?;
        self.store.set_password(user, &hash).await?;
        // Somebody may have signed in with the old password meanwhile.
        sign_out().await?;
        self.audit.record(Principal::User(user, address).action(Action::AccountPasswordReset, user)).await;
        Ok(())
    }

    async fn send_reset(&self, address: IpAddr, login: &str) -> Result<(), Error> {
        let user = match self.credentials.find_user(login).await? {
            None if let Some(ImportedHolder::Unclaimed { account, .. }) =
                self.directory.imported_holder(login).await? =>
            {
                account
            }
            Some(user) if !user.is_closed() => user,
            Some(_) | None => return Ok(()),
        };
        if let Some(email) = &user.email
            && self.directory.is_claimable(&user).await?
        {
            // It has no link, because the administrators decide when people move in.
            if self.resets_of_user.take(&user.user).is_ok() {
                self.links.mailer()?.send(mail::unclaimed_account(
                    email,
                    &user.name,
                    &self.policy.public_url,
                ));
            }
            return Ok(());
        }
        let Some(email) = confirmed_email(&*self.store, &user).await? else { return Ok(()) };
        // The latest mail is still valid when the next one is allowed. A linked account has no use for a password.
        if self.resets_of_user.take(&user.user).is_err() || self.directory.is_linked(user.user).await? {
            return Ok(());
        }
        let link = self.links.create_mail_link(LinkPurpose::ResetPassword, &user, &email).await?;
        self.links.mailer()?.send(mail::reset_password(&email, &user.name, &self.policy.public_url, &link));
        self.audit
            .record(Principal::Anonymous(address).action(Action::AccountPasswordResetRequested, user.user))
            .await;
        Ok(())
    }
}
