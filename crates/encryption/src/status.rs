//! What a [`crate::Device`] takes from its user, and what it tells them.

use protocol::{Body, DeviceId, Kind, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use crate::api::MessageKey;

/// Whether this device has its user's keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum AccountStatus {
    /// The user has no keys: [`crate::Device::create_keys`].
    NoKeys,
    /// The user has keys, but not on this device: [`crate::Device::request_approval`] or [`crate::Device::recover`].
    Locked,
    /// It waits for another device.
    Waiting {
        /// What to type there, once that device has begun.
        digits: Option<String>,
    },
    /// Keys have arrived. If the user's other device has accepted the digits: [`crate::Device::finish_approval`].
    Approved,
    /// It has the keys.
    Ready {
        /// The recovery code, until [`crate::Device::forget_recovery_code`].
        recovery_code: Option<String>,
        /// All devices that have the keys.
        devices: Vec<DeviceId>,
        /// Devices that ask for them: [`crate::Device::begin_approval`].
        requests: Vec<DeviceId>,
    },
}

/// Who has the keys of a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RoomStatus {
    /// The room.
    pub room: RoomId,
    /// Whether this device does.
    pub access: Access,
    /// The number of the newest commit that this device has seen.
    pub commit: u64,
    /// Whether it waits for older keys, which any member's device supplies once it is online.
    pub awaits_keys: bool,
    /// Whether people who are added get older keys.
    pub shares_history: bool,
    /// Who has the keys, as the members have signed it, and who waits for them.
    pub people: Vec<PersonStatus>,
}

/// Whether this device can write in a room, and read what is new.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Access {
    /// The room is not encrypted.
    NotEncrypted,
    /// It can.
    Ready,
    /// A member has to let the user in. If nobody can: [`crate::Device::restart`].
    Waiting,
    /// The group comes from people whom nobody known has let in: they are [`Standing::Unconfirmed`]. Either
    /// [`crate::Device::confirm`] them, or [`crate::Device::restart`] without them.
    Unconfirmed,
}

/// A person in an encrypted room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PersonStatus {
    /// The person.
    pub user: UserId,
    /// Whether they have the room's keys.
    pub standing: Standing,
    /// Twelve groups of five digits that they see for this device's user, too, unless somebody is in between.
    pub safety_number: Option<String>,
    /// Whether the user has compared that number.
    pub is_verified: bool,
}

/// Whether a person has the keys of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    /// They have.
    Member,
    /// They were let in with new keys, and lack what was written before: [`crate::Device::share_history`].
    WithoutHistory,
    /// They have not made keys yet.
    NoKeys,
    /// The server calls them a member, but nobody has let them in: [`crate::Device::let_in`].
    Waiting,
    /// The same, and they had other keys before.
    NewKeys,
    /// See [`Access::Unconfirmed`].
    Unconfirmed,
}

/// How far the user's rooms are rid of signed-out devices and of older keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct SignOutProgress {
    /// Rooms in which it is done.
    pub done: usize,
    /// All encrypted rooms of the user.
    pub rooms: usize,
}

/// A message, reply, edit or reaction to be sealed.
#[derive(Debug, Clone, Deserialize)]
pub struct Draft {
    /// Any text that is unique among the user's messages in the room, and stays when this one is sealed again.
    pub id: String,
    /// Its kind.
    pub kind: Kind,
    /// The entry that it is about.
    pub target: Option<Seq>,
    /// Its content.
    pub body: Body,
}

/// What to show of an entry.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum Opened {
    /// The entry as it is: it has no content of a user, or is from before the room was encrypted.
    Unchanged,
    /// Its author, kind and target are proven, and this is its body.
    Decrypted {
        /// The content.
        body: Body,
        /// Whether its author, or this device earlier, got other messages from the server around this place.
        is_out_of_place: bool,
    },
    /// Its key is yet to come: open it again when the account's or the room's status has changed.
    Waiting,
    /// It is from before the user was let in.
    Withheld,
    /// It is forged, moved, repeated, damaged or not encrypted. Don't show its content.
    Rejected {
        /// The rule that it breaks, for logs.
        reason: String,
    },
}

/// One version of a message, for a report.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Evidence {
    /// The message, or an edit of it.
    pub seq: Seq,
    /// When it was written.
    pub at: Millis,
    /// Opens this version and nothing else. `None` if it is from before the room was encrypted.
    pub key: Option<MessageKey>,
    /// What the key reveals, which includes the keys of its files.
    pub body: Body,
}
