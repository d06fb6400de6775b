//! The setup link, with which the first administrator creates their account.

use actors::rooms::NewRoom;
use protocol::{
    ErrorCode, Millis, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use store::{
    rules::programs::backends::BackendId,
    traits::accounts::{AccountKind, UserRecord},
};

use super::Accounts;
use crate::{
    audit::Action,
    credentials::secret::RandomSecret,
    error::Error,
    principal::Principal,
    server_rights::settings::{AdministrationRecord, SetupLink},
};

/// How long a setup link is valid: an hour.
const LIFETIME: Millis = 60 * 60_000;
/// A server with so many accounts or rooms of any kind is in use, and gets no first room.
const FEW: usize = 100;

impl Accounts {
    /// Whether nobody has an account yet.
    pub async fn is_new_server(&self) -> Result<bool, Error> {
        Ok(self.store.all_users(None, 1).await?.items.is_empty())
    }

    /// Whether the server has an administrator.
    pub async fn has_administrator(&self) -> Result<bool, Error> {
        Ok(!self.server_rights.administration().await?.administrators.is_empty())
    }

    /// Creates a setup link for the operator, in place of an earlier one. Returns its URL and when it expires.
    ///
    /// # Errors
    /// `conflict` if the server has an administrator; `forbidden` if passwords are switched off.
    pub async fn create_setup_link(&self) -> Result<(String, Millis), Error> {
        self.server_rights.require_passwords()?;
        let (secret, expires_at) = (RandomSecret::<32>::random(&*self.random), self.clock.now() + LIFETIME);
        let link = SetupLink { hash: secret.hash(), expires_at };
        let inactive = self.administrators.inactive_administrators().await?;
        self.server_rights
            .change_administration(|document| {
                if document.administrators.iter().any(|user| !inactive.contains(user)) {
                    let reason =
                        "this server has an administrator: use `rookery admin appoint` for another one";
                    return Err(Error::new(ErrorCode::Conflict, reason));
                }
                (document.administrators, document.setup_link) = (Vec::new(), Some(link));
                Ok(())
            })
            .await?;
        self.audit.try_record(Principal::Operator.action(Action::SetupLinkCreated, "")).await?;
        Ok((format!("{}/#/setup/{}", self.policy.public_url, secret.text()), expires_at))
    }

    /// Refuses a setup link that can't be used as `invite_invalid`. It does not use the link up.
    pub async fn check_setup_link(&self, token: &str) -> Result<(), Error> {
        self.valid_setup_link(&*self.server_rights.administration().await?, token).map(drop)
    }

    /// The link is used up before the account is stored, so that of several requests only one gets an account.
    pub(super) async fn store_first_administrator(
        &self,
        who: Principal,
        account: &UserRecord,
        token: &str,
    ) -> Result<(), Error> {
        let (user, mut used, is_first_account) = (account.user, None, self.has_no_members().await?);
        self.server_rights
            .change_administration(|document| {
                // This may be the repeat of a write whose outcome was unknown.
                if !document.administrators.contains(&user) {
                    used = Some(self.valid_setup_link(document, token)?);
                    (document.administrators, document.setup_link) = (vec![user], None);
                }
                Ok(())
            })
            .await?;
        match self.directory.store_account(account).await {
            Err(taken @ Error::Fields { .. }) => {
                return self.restore_setup_link(user, used).await.and(Err(taken));
            }
            stored => stored?,
        }
        self.audit.record(who.action(Action::AdministratorAppointed, user)).await;
        if is_first_account && let Err(error) = self.create_general_room(who, user).await {
            tracing::warn!(%error, "can't create the first room: the administrator has to create one");
        }
        Ok(())
    }

    /// Backends and their users don't count.
    async fn has_no_members(&self) -> Result<bool, Error> {
        let accounts = self.store.all_users(None, FEW).await?;
        Ok(accounts.next.is_none()
            && accounts.items.iter().all(|account| account.kind != AccountKind::Member))
    }

    async fn restore_setup_link(&self, user: UserId, link: Option<SetupLink>) -> Result<(), Error> {
        self.server_rights
            .change_administration(|document| {
                document.administrators.retain(|administrator| *administrator != user);
                document.setup_link =
                    document.setup_link.or(link).filter(|_| document.administrators.is_empty());
                Ok(())
            })
            .await
    }

    /// Gives a server without rooms the same first room as the setup link does.
    pub(crate) async fn create_first_room(&self, administrator: UserId) -> Result<(), Error> {
        if self.server_rights.permissions(administrator).await?.needs_setup
            && self.has_only_rooms_of_backends().await?
        {
            self.create_general_room(Principal::Operator, administrator).await?;
        }
        Ok(())
    }

    async fn has_only_rooms_of_backends(&self) -> Result<bool, Error> {
        let rooms = self.directory.named_rooms("", None, FEW).await?.items;
        Ok(rooms.len() < FEW && rooms.iter().all(|room| BackendId::of_room(room.room).is_some()))
    }

    async fn create_general_room(&self, who: Principal, owner: UserId) -> Result<(), Error> {
        let room = RoomId::from_u128(self.random.bits());
        let new = NewRoom {
            room,
            by: owner,
            peer: None,
            name: "general".to_owned(),
            topic: String::new(),
            visibility: Visibility::Public,
            durability: Durability::Durable,
            history: HistoryAccess::All,
        };
        self.rooms.create(new).await?;
        self.audit.record(who.action(Action::RoomCreated, room)).await;
        self.server_rights
            .change_administration(|document| {
                document.settings.default_rooms = vec![room];
                Ok(())
            })
            .await
    }

    fn valid_setup_link(&self, document: &AdministrationRecord, token: &str) -> Result<SetupLink, Error> {
        let (hash, now) = (RandomSecret::<32>::parse(token).map(|secret| secret.hash()), self.clock.now());
        // A link that was made while the clock was far ahead must not last until then.
        let is_valid = |link: &SetupLink| {
            Some(link.hash) == hash && (now + 1..=now + 2 * LIFETIME).contains(&link.expires_at)
        };
        let reason = "this link has expired or was used: the operator creates another one with `rookery admin setup-link`";
        document.setup_link.filter(is_valid).ok_or_else(|| Error::new(ErrorCode::InviteInvalid, reason))
    }
}
