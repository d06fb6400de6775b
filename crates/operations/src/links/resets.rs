//! The links to a new password that administrators have created.

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::people::account_policy::Issued,
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
    },
};

use super::Links;
use crate::{error::Error, principal::OPERATOR};

/// A link that an administrator has created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResetLink {
    /// Whose password it sets.
    pub user: UserId,
    /// The administrator; 0 for the operator.
    pub created_by: UserId,
    /// Invalid from this time on.
    pub expires_at: Millis,
    /// The key of its [`MailLink`](store::traits::emails::MailLink).
    pub(crate) hash: [u8; 32],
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

impl Links {
    /// `false` if an administrator has created the link with this hash, and has lost the right to do so.
    pub(super) async fn is_reset_link_allowed(&self, user: UserId, hash: [u8; 32]) -> Result<bool, Error> {
        let link = self.store.records::<ResetLink>().get(key_of(user)).await?;
        Ok(match link.filter(|link| link.hash == hash).map(|link| link.created_by) {
            None | Some(OPERATOR) => true,
            Some(creator) => {
                self.server_rights.administration().await?.administrators.contains(&creator)
                    && Issued::ResetLink.is_valid(&*self.store, creator).await?
            }
        })
    }

    /// `false` if the user has none.
    pub(crate) async fn delete_reset_link(&self, user: UserId) -> Result<bool, Error> {
        let Some(link) = self.store.records::<ResetLink>().get(key_of(user)).await? else { return Ok(false) };
        self.store.take_mail_link(link.hash).await?;
        self.store.records::<ResetLink>().delete(link.key()).await?;
        Ok(true)
    }

    pub(crate) async fn delete_reset_links(
        &self,
        is_chosen: impl Fn(&ResetLink) -> bool,
    ) -> Result<(), Error> {
        for link in self.store.records::<ResetLink>().list_slots().await? {
            if is_chosen(&link) {
                self.delete_reset_link(link.user).await?;
            }
        }
        Ok(())
    }
}
