//! Why a wait or an attempt to connect has failed.

use protocol::{ErrorCode, Seq};

use crate::{events::Ending, rest::Refusal};

/// Why a wait has ended without its result. Later versions add variants.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WaitError {
    /// The client has ended, and will not connect again.
    #[error(transparent)]
    Ended(#[from] Ending),
    /// The server, or a proxy in front of it, refuses the WebSocket in a way that waiting does not change. The client goes on
    /// trying, in case an operator corrects it.
    #[error("the WebSocket handshake was refused: {0}")]
    Handshake(Refusal),
    /// The room is not open: the server refuses it with this code, or without one the application has closed it.
    #[error("the room is closed{}", .0.map(|code| format!(" ({code})")).unwrap_or_default())]
    Closed(Option<ErrorCode>),
    /// Some entries can't be read any more: retention has deleted them, or the user had not joined yet. Reading can go on behind them.
    #[error("the entries after {after} and up to {upto} can't be read any more")]
    Missing {
        /// The last entry before them.
        after: Seq,
        /// The last of them.
        upto: Seq,
    },
    /// The position is no longer valid: an ephemeral room has restarted, or the server was restored from a backup. Reading can go
    /// on behind `head`.
    #[error("the room's log was replaced, and ends at {head} now")]
    Reset {
        /// The newest entry of the new log.
        head: Seq,
    },
}

/// Why an attempt to connect has failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{reason}")]
#[non_exhaustive]
pub struct ConnectError {
    /// A description for people; don't parse it.
    pub reason: String,
    /// The HTTP response that came instead of the WebSocket, if one did.
    pub refusal: Option<Refusal>,
}

impl ConnectError {
    pub(crate) fn of(error: &anyhow::Error) -> Self {
        Self { reason: format!("{error:#}"), refusal: error.downcast_ref().cloned() }
    }

    /// The refusal, if waiting does not change it.
    pub(crate) fn lasting_refusal(&self) -> Option<&Refusal> {
        self.refusal.as_ref().filter(|refusal| refusal.status < 500 && ![408, 429].contains(&refusal.status))
    }
}
