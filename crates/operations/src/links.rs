//! The links that let somebody in: [`invitations`], `resets` of passwords, and the links in mails. The store has only hashes of their secrets.
//!
//! A link in a mail works once. It belongs to the address and the password that the account had when it was made, and is invalid once
//! either has changed. So a new password also ends all links that somebody else has asked for.

pub mod invitations;
mod link_tokens;
pub(crate) mod resets;

use std::sync::Arc;

use actors::{Clock, SecureRandom};
use protocol::{ErrorCode, Millis};
use store::{
    Store, StoreError,
    traits::{
        accounts::UserRecord,
        emails::{LinkPurpose, MailLink},
    },
};

pub use self::resets::ResetLink;
use crate::{
    credentials::secret::RandomSecret, directory::Directory, error::Error, mail::Mailer, policy::Policy,
    server_rights::ServerRights, sessions::Sessions,
};

const MINUTE: Millis = 60_000;

/// How long a link is valid.
const fn lifetime(purpose: LinkPurpose) -> Millis {
    match purpose {
        LinkPurpose::ConfirmEmail => 24 * 60 * MINUTE,
        LinkPurpose::ResetPassword => 30 * MINUTE,
    }
}

/// The page of the web client that the link opens.
const fn page(purpose: LinkPurpose) -> &'static str {
    match purpose {
        LinkPurpose::ConfirmEmail => "confirm-email",
        LinkPurpose::ResetPassword => "reset-password",
    }
}

/// A valid link, and whose it is.
pub(crate) struct ValidLink {
    hash: [u8; 32],
    pub(crate) user: UserRecord,
    /// The address that it was sent to.
    pub(crate) email: String,
}

/// Checks and ends the links that let somebody in.
pub struct Links {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) mailer: Option<Mailer>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) policy: Policy,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) sessions: Arc<Sessions>,
}

impl Links {
    /// The queue of mails. Without a mail server, the operations that need one fail as `not_found`.
    pub fn mailer(&self) -> Result<&Mailer, Error> {
        self.mailer.as_ref().ok_or_else(|| Error::new(ErrorCode::NotFound, "no such route"))
    }

    /// Creates a link for this account that is sent to `email`, and returns its URL.
    pub(crate) async fn create_mail_link(
        &self,
        purpose: LinkPurpose,
        user: &UserRecord,
        email: &str,
    ) -> Result<String, StoreError> {
        let secret = RandomSecret::<32>::random(&*self.random);
        let link = MailLink {
            user: user.user,
            purpose,
            email: email.to_owned(),
            account_state: account_state(user),
            expires_at: self.clock.now() + lifetime(purpose),
        };
        self.store.put_mail_link(secret.hash(), &link).await?;
        Ok(format!("{}/#/{}/{}", self.policy.public_url, page(purpose), secret.text()))
    }

    /// Finds the link with this secret. It can still be used after that, until [`ValidLink::take`].
    pub(crate) async fn valid_mail_link(
        &self,
        secret: &str,
        purpose: LinkPurpose,
    ) -> Result<ValidLink, Error> {
        let hash = RandomSecret::<32>::parse(secret).ok_or_else(invalid_link)?.hash();
        let link = self.store.mail_link(hash, self.clock.now()).await?;
        let link = link.filter(|link| link.purpose == purpose).ok_or_else(invalid_link)?;
        let user = self.store.user(link.user).await?;
        let user = user.filter(|user| !user.is_closed() && account_state(user) == link.account_state);
        if purpose == LinkPurpose::ResetPassword && !self.is_reset_link_allowed(link.user, hash).await? {
            return Err(invalid_link());
        }
        Ok(ValidLink { hash, user: user.ok_or_else(invalid_link)?, email: link.email })
    }
}

impl ValidLink {
    /// Uses the link up. Of several requests at once, one succeeds.
    pub(crate) async fn take(&self, store: &dyn Store) -> Result<(), Error> {
        if store.take_mail_link(self.hash).await? { Ok(()) } else { Err(invalid_link()) }
    }
}

fn invalid_link() -> Error {
    Error::new(ErrorCode::NotFound, "this link is no longer valid")
}

pub(crate) fn account_state(user: &UserRecord) -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    // Neither holds a zero byte.
    for part in [user.email.as_deref().unwrap_or_default(), &user.password_hash] {
        hasher.update(part.as_bytes()).update(&[0]);
    }
    *hasher.finalize().as_bytes()
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use protocol::UserId;

    use super::*;

    /// Otherwise links that were mailed before an update would be invalid after it.
    #[test]
    fn the_state_of_an_account_is_the_same_as_in_release_a36f68c() {
        let user = UserRecord {
            user: UserId::from_u128(1),
            name: "ada".to_owned(),
            display_name: "Ada".to_owned(),
            full_name: None,
            email: Some("ada@example.org".to_owned()),
            colour: "#123456".to_owned(),
            password_hash: "$argon2id$".to_owned(),
            kind: store::traits::accounts::AccountKind::Member,
            protected: false,
            state: store::traits::accounts::AccountState::Active,
            created_at: 2,
            avatar: None,
        };
        let released = include_str!("../fixtures/mail-link-account-state.hex").trim();
        assert_eq!(HEXLOWER.encode(&account_state(&user)), released);
    }
}
