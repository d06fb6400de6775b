//! Error codes, the same in frames (`refused`, `error`) and in REST (problem+json).

use std::fmt;

use serde::{
    Deserialize, Deserializer, Serialize,
    de::{self, DeserializeSeed, EnumAccess, VariantAccess, Visitor},
};

/// Why a request or message was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ErrorCode {
    /// The request is malformed or breaks a rule.
    Invalid,
    /// This server does not support the frame, kind or option.
    Unsupported,
    /// No valid credentials.
    Unauthenticated,
    /// The access token has expired: refresh it.
    Expired,
    /// The user is not allowed to do this.
    Forbidden,
    /// It does not exist, or the user may not know of it.
    NotFound,
    /// Only members of the room may do this.
    NotAMember,
    /// The user is banned from the room.
    Banned,
    /// The user may read in the room, but not send.
    Muted,
    /// The other user has blocked this one.
    Blocked,
    /// The account is disabled.
    Disabled,
    /// The name or address is in use.
    Taken,
    /// The present state does not allow it, or an `n` was used again with other content.
    Conflict,
    /// A send skipped a number; `expected` says where to continue.
    OutOfOrder,
    /// The message is already in the log, and too old to be compared; `seq` says where, if the server knows.
    Stored,
    /// Nobody can tell whether it was delivered (ephemeral rooms only).
    Unknown,
    /// Too many requests; `retry_after_ms` says when to try again.
    RateLimited,
    /// The server is overloaded; `retry_after_ms` says when to try again.
    Overloaded,
    /// It exceeds a size limit.
    TooLarge,
    /// It exceeds a limit on how many there may be at once.
    TooMany,
    /// The invitation does not exist, has expired or is used up.
    InviteInvalid,
    /// The server can't reach something that it needs, such as its database. Nothing was changed; try again.
    Unavailable,
    /// An error in the server.
    Internal,
    /// A code of a later version.
    Other,
    /// The room is encrypted: it takes no body in the clear, and some features don't work there.
    Encrypted,
    /// The body is not sealed with the room's newest key, or the room needs a commit first.
    StaleKeys,
    /// The message hook of the room's backend has rejected the message. The description is its reason, for the sender.
    Rejected,
}

impl ErrorCode {
    /// All codes that this version sends.
    pub const ALL: &[Self] = &[
        Self::Invalid,
        Self::Unsupported,
        Self::Unauthenticated,
        Self::Expired,
        Self::Forbidden,
        Self::NotFound,
        Self::NotAMember,
        Self::Banned,
        Self::Muted,
        Self::Blocked,
        Self::Disabled,
        Self::Taken,
        Self::Conflict,
        Self::OutOfOrder,
        Self::Stored,
        Self::Unknown,
        Self::RateLimited,
        Self::Overloaded,
        Self::TooLarge,
        Self::TooMany,
        Self::InviteInvalid,
        Self::Unavailable,
        Self::Internal,
        Self::Encrypted,
        Self::StaleKeys,
        Self::Rejected,
    ];

    /// The name in frames.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::Unsupported => "unsupported",
            Self::Unauthenticated => "unauthenticated",
            Self::Expired => "expired",
            Self::Forbidden => "forbidden",
            Self::NotFound => "not_found",
            Self::NotAMember => "not_a_member",
            Self::Banned => "banned",
            Self::Muted => "muted",
            Self::Blocked => "blocked",
            Self::Disabled => "disabled",
            Self::Taken => "taken",
            Self::Conflict => "conflict",
            Self::OutOfOrder => "out_of_order",
            Self::Stored => "stored",
            Self::Unknown => "unknown",
            Self::RateLimited => "rate_limited",
            Self::Overloaded => "overloaded",
            Self::TooLarge => "too_large",
            Self::TooMany => "too_many",
            Self::InviteInvalid => "invite_invalid",
            Self::Unavailable => "unavailable",
            Self::Internal => "internal",
            Self::Other => "other",
            Self::Encrypted => "encrypted",
            Self::StaleKeys => "stale_keys",
            Self::Rejected => "rejected",
        }
    }

    /// The HTTP status of a REST answer with this code.
    pub fn http_status(self) -> u16 {
        match self {
            Self::Invalid => 400,
            Self::Unauthenticated | Self::Expired => 401,
            Self::Forbidden
            | Self::NotAMember
            | Self::Banned
            | Self::Muted
            | Self::Blocked
            | Self::Rejected
            | Self::Disabled => 403,
            Self::NotFound => 404,
            Self::Taken
            | Self::Conflict
            | Self::OutOfOrder
            | Self::Stored
            | Self::TooMany
            | Self::Encrypted
            | Self::StaleKeys => 409,
            Self::InviteInvalid => 410,
            Self::TooLarge => 413,
            Self::RateLimited => 429,
            Self::Unsupported => 501,
            Self::Overloaded | Self::Unavailable => 503,
            Self::Unknown | Self::Internal | Self::Other => 500,
        }
    }

    /// Whether the same request may succeed later without a change.
    pub fn is_transient(self) -> bool {
        matches!(self, Self::RateLimited | Self::Overloaded | Self::Unavailable)
    }
}

/// The name of the code, as in frames.
impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

// Not derived: `#[serde(other)]` has to be the last variant, but servers exchange codes by position, so new ones follow it.
impl<'de> Deserialize<'de> for ErrorCode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum("ErrorCode", &[], CodeVisitor)
    }
}

struct CodeVisitor;

impl<'de> DeserializeSeed<'de> for CodeVisitor {
    type Value = ErrorCode;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<ErrorCode, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<'de> Visitor<'de> for CodeVisitor {
    type Value = ErrorCode;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an error code")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<ErrorCode, A::Error> {
        let (code, variant) = data.variant_seed(self)?;
        variant.unit_variant().map(|()| code)
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<ErrorCode, E> {
        Ok(ErrorCode::ALL.iter().copied().find(|code| code.as_str() == name).unwrap_or(ErrorCode::Other))
    }

    fn visit_u64<E: de::Error>(self, position: u64) -> Result<ErrorCode, E> {
        Ok(ErrorCode::ALL.iter().copied().find(|code| *code as u64 == position).unwrap_or(ErrorCode::Other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_shown_as_on_the_wire() {
        assert_eq!(ErrorCode::RateLimited.to_string(), "rate_limited");
        for code in ErrorCode::ALL {
            assert_eq!(serde_json::json!(code), code.as_str());
        }
    }

    #[test]
    fn all_lists_every_code_but_that_of_later_versions() {
        let places = (0..=ErrorCode::Rejected as usize).filter(|place| *place != ErrorCode::Other as usize);
        assert!(ErrorCode::ALL.iter().map(|code| *code as usize).eq(places));
    }
}
