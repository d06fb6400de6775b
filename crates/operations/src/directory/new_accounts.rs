//! Builds and stores the records of new accounts.

use actors::session::Refusal;
use protocol::{ErrorCode, UserId};
use store::{
    rules::programs::bots::bot_id,
    traits::accounts::{AccountKind, AccountState, NewUser, UserRecord},
};

use super::Directory;
use crate::{
    credentials::secret::RandomSecret,
    error::{Error, FieldError, NextStep},
};

/// Avatar colours of new accounts; the account's id picks one. Dark enough for white text.
const COLOURS: [&str; 8] =
    ["#b3261e", "#8c4a00", "#5d6200", "#1f6b2c", "#006a6a", "#0061a4", "#4f4cb0", "#8a3d93"];

impl Directory {
    pub(crate) async fn new_bot_account(
        &self,
        name: String,
        display_name: String,
    ) -> Result<UserRecord, Error> {
        // Every account has a password hash. Nobody knows this password.
        let account =
            self.new_record(bot_id, name, &RandomSecret::<32>::random(&*self.random).text()).await?;
        Ok(UserRecord { display_name, kind: AccountKind::Bot, ..account })
    }

    /// The record of any new account. `id` makes its id from random bits.
    pub(crate) async fn new_record(
        &self,
        id: fn(u128) -> UserId,
        name: String,
        password: &str,
    ) -> Result<UserRecord, Error> {
        let password_hash = self.credentials.hash_password(password).await?;
        Ok(UserRecord { password_hash, ..self.blank_record(id(self.random.bits()), name) })
    }

    /// The record of a new member without a password.
    pub(crate) fn blank_record(&self, user: UserId, name: String) -> UserRecord {
        UserRecord {
            user,
            display_name: name.clone(),
            name,
            full_name: None,
            email: None,
            colour: colour_of(user),
            password_hash: String::new(),
            kind: AccountKind::Member,
            state: AccountState::Active,
            protected: false,
            created_at: self.clock.now(),
            avatar: None,
        }
    }

    /// Stores a new account, unless its name is taken.
    pub(crate) async fn store_account(&self, account: &UserRecord) -> Result<(), Error> {
        match self.store.create_user(account).await? {
            NewUser::Created => Ok(()),
            NewUser::NameTaken => match self.store.user_by_name(&account.name).await? {
                Some(holder) if self.is_claimable(&holder).await? => {
                    Err(Error::NextStep(NextStep::ClaimAccount))
                }
                Some(_) | None => Err(name_taken()),
            },
        }
    }
}

/// The colour of a new account.
fn colour_of(user: UserId) -> String {
    COLOURS[user.as_u128() as usize % COLOURS.len()].to_owned()
}

pub(crate) fn name_taken() -> Error {
    let message = "this name is already taken";
    let fields = vec![FieldError { field: "name", message: message.into() }];
    Error::Fields { refusal: Refusal::new(ErrorCode::Taken, message), fields }
}
