//! What credentials allow of that which their account may do.

use actors::session::Refusal;
use protocol::{ErrorCode, RoomId};
use store::bots::{BotToken, Scope};

/// The limits of a bot's token. The default is a person's sign-in, which has none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Rights {
    /// One bit for each scope that is missing.
    missing: u8,
    room: Option<RoomId>,
}

impl Rights {
    pub(crate) fn of(token: &BotToken) -> Self {
        Self {
            missing: token.scopes.iter().fold(u8::MAX, |missing, scope| missing & !bit(*scope)),
            room: token.room,
        }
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
