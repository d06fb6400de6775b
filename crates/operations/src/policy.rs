//! What the operator has configured.

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::rules::removal::retention::RetentionPolicy;

/// What the operator has configured.
#[derive(Debug, Clone)]
pub struct Policy {
    /// The URL under which users reach the server, for links. It has no slash at the end.
    pub public_url: String,
    /// Who may create an account; `None` leaves that to the administrators.
    pub registration: Option<Registration>,
    /// Whether other machines can reach the server. Then it admits only invited people until somebody chooses otherwise.
    pub is_reachable_by_others: bool,
    /// Whether users can sign in without an identity provider: with a password or a passkey.
    pub passwords: bool,
    /// How long a user whom no identity provider confirms stays active.
    pub provider_grace: Millis,
    /// The users with the role [`Limited`](crate::server_rights::AdminRole::Limited).
    pub administrators: Vec<UserId>,
    /// Who may create bots; `None` leaves that to the administrators.
    pub bot_creators: Option<Allowed>,
    /// The retention of rooms that have none of their own.
    pub retention: RetentionPolicy,
    /// Days after which a deleted room is purged, unless it belongs to a backend.
    pub deleted_room_days: u32,
    /// Time between two mails about unread messages to one user, in milliseconds; 0: none are sent.
    pub digest_interval: Millis,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            public_url: "http://127.0.0.1:8080".into(),
            registration: None,
            is_reachable_by_others: false,
            passwords: true,
            provider_grace: 7 * 24 * 60 * 60_000,
            administrators: Vec::new(),
            bot_creators: None,
            retention: RetentionPolicy::default(),
            deleted_room_days: 30,
            digest_interval: 0,
        }
    }
}

/// Who may create an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Registration {
    /// Everybody.
    #[default]
    Open,
    /// Everybody with an invitation link.
    Invited,
    /// Nobody. The operator creates accounts.
    Closed,
}

/// Which users may do something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Allowed {
    /// All users.
    #[default]
    Everybody,
    /// The administrators of the server.
    Administrators,
}
