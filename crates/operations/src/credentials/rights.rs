//! What credentials allow of that which their account may do.

use actors::session::Refusal;
use protocol::{ErrorCode, RoomId};
use store::{
    rules::programs::bots::{BotToken, Scope},
    traits::accounts::UserRecord,
};

/// The limits of a bot's token, or of a restricted user. The default is an ordinary sign-in, which has none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rights {
    /// One bit for each scope that is missing.
    missing: u8,
    room: Option<RoomId>,
    is_restricted: bool,
}

impl Rights {
    pub(crate) fn of(token: &BotToken) -> Self {
        Self {
            missing: token.scopes.iter().fold(u8::MAX, |missing, scope| missing & !bit(*scope)),
            room: token.room,
            is_restricted: false,
        }
    }

    pub(crate) const fn of_account(self, account: &UserRecord) -> Self {
        Self { is_restricted: account.kind.is_restricted(), ..self }
    }

    /// Whether the account is a guest, or the user of a backend. Only requests of the REST API know that: no frame reaches a stranger.
    pub const fn is_restricted(self) -> bool {
        self.is_restricted
    }

    /// The only room that may be used.
    pub const fn only_room(self) -> Option<RoomId> {
        self.room
    }

    /// Whether the token has this scope.
    pub const fn has(self, scope: Scope) -> bool {
        self.missing & bit(scope) == 0
    }

    /// Refuses a token without this scope as `forbidden`.
    pub fn require(self, scope: Scope) -> Result<(), Refusal> {
        let name = match scope {
            _ if self.has(scope) => return Ok(()),
            Scope::Read => "read",
            Scope::Write => "write",
            Scope::Join => "join",
            Scope::Files => "files",
        };
        Err(Refusal::new(ErrorCode::Forbidden, format!("this token lacks the scope `{name}`")))
    }

    /// `None` stands for all rooms.
    pub fn require_room(self, room: Option<RoomId>) -> Result<(), Refusal> {
        if self.room.is_none() || self.room == room {
            return Ok(());
        }
        Err(Refusal::new(ErrorCode::Forbidden, "this token is limited to one room"))
    }
}

const fn bit(scope: Scope) -> u8 {
    1 << scope as u8
}
