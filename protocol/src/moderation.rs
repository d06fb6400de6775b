//! Entries that the server adds for administrators.

use serde::{Deserialize, Serialize};

use crate::{Kind, Seq, UserId};

/// The kind of [`Pins`].
pub const PINS: &str = "pins";
/// The kind of [`BanReason`].
pub const BAN_REASON: &str = "ban_reason";

/// The body of a `pins` entry: a message was pinned or unpinned.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pins {
    /// All messages that are pinned now, by their sequence numbers: the one that was pinned last comes first.
    pub pins: Vec<Seq>,
    /// The message that was pinned, or unpinned if it is not in `pins`.
    pub changed: Seq,
}

/// The body of a `ban_reason` entry. It follows the `membership` entry of the ban.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BanReason {
    /// The user who was banned.
    pub user: UserId,
    /// Why, in the administrator's words.
    pub reason: String,
}

/// Whether only administrators of the room may cause entries of this kind, unless its [`RoomPermissions`] say otherwise.
pub fn is_for_administrators(kind: &Kind) -> bool {
    [PINS, BAN_REASON].contains(&kind.as_str())
}

/// The field of a `membership` entry that is `true` if an administrator of the server has made the change.
pub const BY_ADMINISTRATOR: &str = "by_administrator";

/// Who may do something in a room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Permitted {
    /// The room has not decided: see [`RoomPermissions`].
    #[default]
    Default,
    /// All members.
    Members,
    /// Administrators and owners.
    Admins,
}

impl Permitted {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
    fn is_default(&self) -> bool {
        *self == Self::Default
    }
}

/// Who may do what in a room. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct RoomPermissions {
    /// Who may send messages outside threads. Default: members.
    #[serde(skip_serializing_if = "Permitted::is_default")]
    pub post: Permitted,
    /// Who may pin and unpin messages. Default: administrators.
    #[serde(skip_serializing_if = "Permitted::is_default")]
    pub pin: Permitted,
    /// Who may invite users. Default: administrators.
    #[serde(skip_serializing_if = "Permitted::is_default")]
    pub invite: Permitted,
    /// Who may mention everybody. Default: administrators, and members in [small rooms](crate::mentions::FREE_ROOM_MEMBERS).
    #[serde(skip_serializing_if = "Permitted::is_default")]
    pub mention_all: Permitted,
}

impl RoomPermissions {
    /// Whether the room has decided nothing.
    pub fn are_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The body of the `room` entry that changes permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PermissionsEntry {
    /// All permissions from now on.
    pub permissions: RoomPermissions,
}
