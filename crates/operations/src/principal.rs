//! Who is acting.

use std::net::IpAddr;

use protocol::{DeviceId, UserId};

use crate::credentials::rights::Rights;

pub(crate) const OPERATOR: UserId = UserId::from_u128(0);

/// A user whose access token has been checked.
#[derive(Debug, Clone, Copy)]
pub struct SignedIn {
    /// The user.
    pub user: UserId,
    /// The login session.
    pub device: DeviceId,
    /// What the token allows. The REST API has checked that for the route and the room in its path.
    pub rights: Rights,
    /// The client's IP address.
    pub address: IpAddr,
}

/// Who performs an operation.
#[derive(Debug, Clone, Copy)]
pub enum Principal {
    /// Whoever runs `rookery admin`, and may do everything.
    Operator,
    /// A user, from this IP address.
    User(UserId, IpAddr),
    /// A client that is not signed in, from this IP address.
    Anonymous(IpAddr),
}

impl Principal {
    /// The author in a room's log and of an invitation. The operator has the id 0, which no account has.
    pub(crate) const fn author(self) -> UserId {
        match self {
            Self::User(user, _) => user,
            Self::Operator | Self::Anonymous(_) => OPERATOR,
        }
    }
}

impl From<SignedIn> for Principal {
    fn from(caller: SignedIn) -> Self {
        Self::User(caller.user, caller.address)
    }
}
