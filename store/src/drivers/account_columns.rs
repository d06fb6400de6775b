//! How the kind, the state and the password of an account are stored. Nothing else knows the encoding of version 0.2.0.
//!
//! That version has only the columns `password_hash` and `disabled`. It sets `disabled` for every account that a password alone must not
//! open, and keeps the real state of restricted and protected accounts as a mark before the hash.

use protocol::UserId;

use crate::{
    StoreError,
    rules::programs::{
        backends::{BackendId, is_system_user},
        bots::{bot_id, is_bot},
    },
    traits::{
        accounts::{AccountKind, AccountState, ERASED_NAME, ROOM_BOT_PREFIX, UserRecord},
        enum_names::NamedEnum,
    },
};

/// The marks. Each is followed by [`ENABLED`] or [`DISABLED`].
const RESTRICTED: &str = "restricted";
const PROTECTED: &str = "protected";
const ENABLED: &str = ":";
const DISABLED: &str = "-disabled:";

/// What the columns mean.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Access {
    pub(crate) password_hash: String,
    pub(crate) kind: AccountKind,
    pub(crate) state: AccountState,
    pub(crate) protected: bool,
}

/// The columns. The last three are empty in a row of version 0.2.0 that is not converted yet.
#[derive(Clone, Default)]
pub(crate) struct AccessColumns {
    pub(crate) password_hash: String,
    pub(crate) disabled: bool,
    pub(crate) kind: Option<String>,
    pub(crate) state: Option<String>,
    pub(crate) protected: Option<bool>,
}

impl Access {
    pub(crate) fn of(account: &UserRecord) -> Self {
        let UserRecord { kind, state, protected, .. } = *account;
        Self { password_hash: account.password_hash.clone(), kind, state, protected }
    }

    pub(crate) fn columns(self) -> AccessColumns {
        AccessColumns {
            disabled: self.disabled_column(),
            kind: Some(self.kind.name().to_owned()),
            state: Some(self.state.name().to_owned()),
            protected: Some(self.protected),
            password_hash: self.password_hash,
        }
    }

    fn disabled_column(&self) -> bool {
        self.state != AccountState::Active
            || self.protected
            || !matches!(self.kind, AccountKind::Member | AccountKind::Bot)
    }
}

impl AccessColumns {
    pub(crate) fn decode(self, user: UserId, name: &str, display_name: &str) -> Result<Access, StoreError> {
        if let (Some(kind), Some(state), Some(protected)) = (&self.kind, &self.state, self.protected) {
            let (kind, state) = (NamedEnum::from_name(kind)?, NamedEnum::from_name(state)?);
            let access = Access { password_hash: self.password_hash.clone(), kind, state, protected };
            // A server of version 0.2.0 that was starting while that version was locked out may have disabled the account since.
            if access.disabled_column() || !self.disabled {
                return Ok(access);
            }
        }
        Ok(self.decode_old(user, name, display_name))
    }

    fn decode_old(&self, user: UserId, name: &str, display_name: &str) -> Access {
        let (restricted, rest) = strip_mark(&self.password_hash, RESTRICTED);
        let (protected, hash) = strip_mark(rest, PROTECTED);
        let kind = match (is_bot(user), BackendId::of_user(user)) {
            (true, _) if user == bot_id(0) || is_system_user(user) => AccountKind::System,
            (true, _) if self.disabled && is_room_bot_name(name) => AccountKind::RoomBot,
            (true, _) => AccountKind::Bot,
            (false, Some(_)) => AccountKind::BackendUser,
            (false, None) if restricted.is_some() => AccountKind::Guest,
            (false, None) => AccountKind::Member,
        };
        let state = match kind {
            _ if !self.disabled => protected.or(restricted).unwrap_or(AccountState::Active),
            _ if display_name == ERASED_NAME => AccountState::Erased,
            AccountKind::System | AccountKind::RoomBot => AccountState::Active,
            _ => protected.or(restricted).unwrap_or(AccountState::Disabled),
        };
        Access { password_hash: hash.to_owned(), kind, state, protected: protected.is_some() }
    }
}

/// The state that the mark names if the column begins with it, and the rest of the column.
fn strip_mark<'a>(column: &'a str, mark: &str) -> (Option<AccountState>, &'a str) {
    [(ENABLED, AccountState::Active), (DISABLED, AccountState::Disabled)]
        .into_iter()
        .find_map(|(end, state)| Some((Some(state), column.strip_prefix(mark)?.strip_prefix(end)?)))
        .unwrap_or((None, column))
}

fn is_room_bot_name(name: &str) -> bool {
    name.strip_prefix(ROOM_BOT_PREFIX).is_some_and(|id| id.len() == 16 && u64::from_str_radix(id, 16).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traits::accounts::{AccountKind::*, AccountState::*};

    const PERSON: UserId = UserId::from_u128(7);

    #[test]
    fn the_columns_of_0_2_0_are_read_and_converted() {
        for (user, name, hash, disabled, expected) in [
            (PERSON, "ann", "$h", false, (Member, Active, false)),
            (PERSON, "ann", "$h", true, (Member, Disabled, false)),
            (PERSON, "ann", "protected:$h", true, (Member, Active, true)),
            (PERSON, "ann", "restricted:$h", true, (Guest, Active, false)),
            (PERSON, "ann", "restricted-disabled:protected-disabled:$h", true, (Guest, Disabled, true)),
            (PERSON, ERASED_NAME, "$h", true, (Member, Erased, false)),
            (PERSON, ERASED_NAME, "$h", false, (Member, Active, false)),
            (bot_id(u128::MAX), "bot-helper", "$h", true, (Bot, Disabled, false)),
            (bot_id(u128::MAX), "bot-0123456789abcdef", "$h", true, (RoomBot, Active, false)),
            (bot_id(0), "rookery:notices", "$h", true, (System, Active, false)),
        ] {
            let old = AccessColumns { password_hash: hash.into(), disabled, ..AccessColumns::default() };
            let access = old.decode(user, name, name).unwrap();
            assert_eq!(
                ((access.kind, access.state, access.protected), &*access.password_hash),
                (expected, "$h")
            );
            assert!(access.clone().columns().decode(user, name, name).unwrap() == access, "{expected:?}");
        }
    }

    #[test]
    fn an_old_server_can_disable_a_converted_account_but_cannot_enable_it() {
        for (state, disabled, expected) in [(Active, true, Disabled), (Suspended, false, Suspended)] {
            let columns =
                Access { password_hash: String::new(), kind: Member, state, protected: false }.columns();
            assert_eq!(
                AccessColumns { disabled, ..columns }.decode(PERSON, "ann", "Ann").unwrap().state,
                expected
            );
        }
    }
}
