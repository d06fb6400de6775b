//! Finds accounts, bots and rooms, without any check of rights.
//!
//! * `new_accounts`: the records of new accounts; `identities`: which accounts are linked to identity providers;
//! * `unclaimed` and `imported`: accounts that an import has created.

pub(crate) mod identities;
pub(crate) mod imported;
pub(crate) mod new_accounts;
pub(crate) mod unclaimed;

use std::sync::Arc;

use actors::{Clock, SecureRandom, rooms::is_group};
use identity::oidc::Provider;
use protocol::{ErrorCode, RoomId, UserId, entry::Visibility};
use store::{
    Listing, Store, fold,
    rules::programs::{
        backends::{BackendId, RoomDetails},
        bots::{Bot, OwnedBot, is_bot},
    },
    traits::{
        accounts::{AccountState::Erasing, UserRecord},
        emails::confirmed_email,
        members::RoomRecord,
        paging::visible_page,
    },
};

use crate::{credentials::CredentialService, error::Error, principal::Principal};

/// Finds accounts, bots and rooms, and stores new accounts.
pub struct Directory {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
}

impl Directory {
    /// The bots that a user owns, without those of webhooks and commands.
    pub async fn bots_of(&self, owner: UserId) -> Result<Vec<UserId>, Error> {
        Ok(self
            .store
            .records::<OwnedBot>()
            .list(owner.as_u128())
            .await?
            .iter()
            .map(|owned| owned.bot)
            .collect())
    }

    pub(crate) async fn bot(&self, account: UserId) -> Result<Option<Bot>, Error> {
        Ok(self.store.records().get((account.as_u128(), 0)).await?)
    }

    /// The user name of an administrator; `None` for the operator.
    pub(crate) async fn name_of(&self, who: Principal) -> Result<Option<String>, Error> {
        Ok(self.store.user(who.author()).await?.map(|account| account.name))
    }

    /// The account of a user, or `not_found`.
    pub async fn existing_user(&self, user: UserId) -> Result<UserRecord, Error> {
        let found = self.store.user(user).await?;
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such user"))
    }

    /// The account of a signed-in user.
    pub async fn own_record(&self, user: UserId) -> Result<UserRecord, Error> {
        self.store.user(user).await?.ok_or_else(account_deleted)
    }

    /// The room, or `not_found` if it is deleted, a direct room or a group conversation.
    pub async fn named_room(&self, room: RoomId) -> Result<RoomRecord, Error> {
        self.store
            .room(room)
            .await?
            .filter(is_named)
            .ok_or_else(|| Error::new(ErrorCode::NotFound, "no such room"))
    }

    pub(crate) async fn named_rooms(
        &self,
        text: &str,
        cursor: Option<String>,
        limit: usize,
    ) -> Result<Listing<RoomRecord>, Error> {
        let text = fold(text.trim().trim_start_matches('#'));
        let read = |cursor: Option<String>, limit| async move {
            self.store.all_rooms(cursor.as_deref(), limit).await
        };
        Ok(visible_page(cursor, limit, read, |room| is_named(room) && fold(&room.name).contains(&text))
            .await?)
    }

    /// The account of a person, or `not_found`.
    pub(crate) async fn person(&self, user: UserId) -> Result<UserRecord, Error> {
        let found = self.store.user(user).await?.filter(|_| !is_bot(user));
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such user"))
    }

    /// The same, but the operator can also name a bot.
    pub(crate) async fn managed_account(&self, by: Principal, user: UserId) -> Result<UserRecord, Error> {
        if matches!(by, Principal::Operator) {
            self.existing_user(user).await
        } else {
            self.person(user).await
        }
    }

    /// The account of a person who can sign in; `conflict` if it is disabled, or belongs to a backend.
    pub(crate) async fn enabled_person(&self, user: UserId) -> Result<UserRecord, Error> {
        let account = self.person(user).await?;
        refuse_backend_user(user)?;
        if account.is_closed() {
            return Err(Error::new(
                ErrorCode::Conflict,
                format!("the account {} is disabled", account.shown_name()),
            ));
        }
        Ok(account)
    }

    /// The same, and `conflict` for a guest.
    pub(crate) async fn unrestricted_person(&self, user: UserId) -> Result<UserRecord, Error> {
        let account = self.enabled_person(user).await?;
        if account.kind.is_restricted() {
            return Err(Error::new(
                ErrorCode::Conflict,
                format!("the account {} is a guest", account.shown_name()),
            ));
        }
        Ok(account)
    }

    /// The product's id and data of a backend's room. `None` for other rooms, without a request to the store.
    pub async fn room_details(&self, room: RoomId) -> Result<Option<RoomDetails>, Error> {
        if BackendId::of_room(room).is_none() {
            return Ok(None);
        }
        Ok(self.store.records().get(RoomDetails::key_of(room)).await?)
    }

    /// The account of a user, if there is one.
    pub async fn account(&self, user: UserId) -> Result<Option<UserRecord>, Error> {
        Ok(self.store.user(user).await?)
    }

    /// Those of these accounts that exist.
    pub async fn accounts(&self, users: &[UserId]) -> Result<Vec<UserRecord>, Error> {
        Ok(self.store.users(users).await?)
    }

    /// Those of these rooms that exist or were deleted.
    pub async fn rooms(&self, rooms: &[RoomId]) -> Result<Vec<RoomRecord>, Error> {
        Ok(self.store.rooms(rooms).await?)
    }

    /// Whether the user has confirmed the account's e-mail address.
    pub async fn has_confirmed_email(&self, account: &UserRecord) -> Result<bool, Error> {
        Ok(confirmed_email(&*self.store, account).await?.is_some())
    }
}

/// The refusal for a signed-in user whose account is gone.
pub(crate) fn account_deleted() -> Error {
    Error::new(ErrorCode::Unauthenticated, "this account no longer exists")
}

/// Whether it is an existing room with a name, and so neither a direct room nor a group conversation.
pub(crate) fn is_named(room: &RoomRecord) -> bool {
    !room.deleted && room.visibility != Visibility::Direct && !is_group(room.room)
}

/// Refuses a suspended user as the new owner of something, because they may have left.
pub(crate) fn require_active(account: &UserRecord) -> Result<(), Error> {
    if account.may_act() {
        return Ok(());
    }
    Err(Error::new(ErrorCode::Conflict, format!("the account {} is suspended", account.shown_name())))
}

/// Refuses the user of a backend as `conflict`: only that backend manages the user's rooms and credentials.
pub fn refuse_backend_user(user: UserId) -> Result<(), Error> {
    match BackendId::of_user(user) {
        Some(_) => Err(Error::new(ErrorCode::Conflict, "this user belongs to a backend")),
        None => Ok(()),
    }
}

/// Whether the erasure of an account has begun. It may also have finished.
pub fn is_being_erased(account: &UserRecord) -> bool {
    account.state == Erasing || account.is_erased()
}
