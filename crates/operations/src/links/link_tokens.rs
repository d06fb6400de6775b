//! A *link token* lets a user who has proved who they are link their account to an identity provider.

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::accounts::UserRecord;

use super::{Links, account_state};
use crate::{error::Error, sessions::pending::Step};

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

impl Links {
    pub(crate) async fn create_link_token(&self, account: &UserRecord) -> Result<String, Error> {
        let (user, claim_link) = (account.user, self.directory.claim_link_hash(account.user).await?);
        Ok(self
            .sessions
            .begin_step(LinkToken { user, account_state: account_state(account), claim_link })
            .await?
            .text())
    }

    /// Uses a link token up, and returns its user.
    pub(crate) async fn take_link_token(&self, secret: &str) -> Result<UserId, Error> {
        let token: LinkToken = self.sessions.finish_step(self.sessions.pending(secret).await?).await?;
        let account = self.directory.own_record(token.user).await?;
        let is_valid = !account.is_closed()
            && account_state(&account) == token.account_state
            && self.directory.claim_link_hash(token.user).await? == token.claim_link
            && !self.directory.is_linked(token.user).await?;
        is_valid.then_some(token.user).ok_or_else(LinkToken::unknown)
    }
}
