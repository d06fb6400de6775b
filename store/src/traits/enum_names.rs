//! Enums that databases store by name, so that their tables can be read without a list of codes.

use protocol::entry::{Durability, HistoryAccess, Role, Visibility};

use crate::{
    StoreError,
    traits::{
        accounts::{AccountKind, AccountState},
        emails::{DigestChoice, LinkPurpose},
        members::MemberState,
    },
};

/// An enum with a stored name for each value.
pub(crate) trait NamedEnum: Copy + PartialEq + 'static {
    const NAMES: &'static [(Self, &'static str)];

    fn name(self) -> &'static str {
        Self::NAMES.iter().find(|(value, _)| *value == self).map_or("", |(_, name)| name)
    }

    fn from_name(name: &str) -> Result<Self, StoreError> {
        let found = Self::NAMES.iter().find(|(_, known)| *known == name);
        found
            .map(|(value, _)| *value)
            .ok_or_else(|| StoreError::Corrupt(format!("{name:?} is not a known name")))
    }
}

impl NamedEnum for Visibility {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::Public, "public"), (Self::Private, "private"), (Self::Direct, "direct")];
}

impl NamedEnum for Durability {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::Durable, "durable"), (Self::Ephemeral, "ephemeral")];
}

impl NamedEnum for HistoryAccess {
    const NAMES: &'static [(Self, &'static str)] = &[(Self::All, "all"), (Self::SinceJoined, "since_joined")];
}

impl NamedEnum for Role {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::Member, "member"), (Self::Admin, "admin"), (Self::Owner, "owner")];
}

impl NamedEnum for MemberState {
    const NAMES: &'static [(Self, &'static str)] = &[
        (Self::Joined, "joined"),
        (Self::Invited, "invited"),
        (Self::Left, "left"),
        (Self::Kicked, "kicked"),
        (Self::Banned, "banned"),
    ];
}

impl NamedEnum for LinkPurpose {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::ConfirmEmail, "confirm_email"), (Self::ResetPassword, "reset_password")];
}

impl NamedEnum for DigestChoice {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::Off, "off"), (Self::Rooms, "rooms"), (Self::Messages, "messages")];
}

impl NamedEnum for AccountKind {
    const NAMES: &'static [(Self, &'static str)] = &[
        (Self::Member, "member"),
        (Self::Guest, "guest"),
        (Self::BackendUser, "backend_user"),
        (Self::Bot, "bot"),
        (Self::RoomBot, "room_bot"),
        (Self::System, "system"),
    ];
}

impl NamedEnum for AccountState {
    const NAMES: &'static [(Self, &'static str)] = &[
        (Self::Active, "active"),
        (Self::Suspended, "suspended"),
        (Self::Disabled, "disabled"),
        (Self::Deleted, "deleted"),
        (Self::Erasing, "erasing"),
        (Self::Erased, "erased"),
    ];
}
