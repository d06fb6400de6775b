//! A download URL lends the rights of the device that has asked for it, and stops working when that device loses them.

mod in_messages;

use std::sync::Arc;

use actors::Rooms;
use protocol::{DeviceId, ErrorCode, RoomId, UserId};
use store::{
    Store,
    rules::{people::account_policy::Issued, programs::bots::owner_of},
};

use crate::{
    credentials::CredentialService,
    error::Error,
    principal::SignedIn,
    room_access::AccessChecks,
    server_rights::{AdminRole, ServerRights},
};

/// Why a user may open a file. The numbers are part of URLs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// They may read its room.
    Room = 0,
    /// It was reported, and they administer the server.
    Report = 1,
}

/// Whose rights a download URL lends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grant {
    pub(crate) user: UserId,
    pub(crate) device: DeviceId,
    pub(crate) basis: Basis,
}

impl Grant {
    /// The rights of the caller's device.
    pub const fn of(SignedIn { user, device, .. }: SignedIn, basis: Basis) -> Self {
        Self { user, device, basis }
    }
}

/// Checks the rights that download URLs lend.
pub struct FileGrants {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) room_access: Arc<AccessChecks>,
    pub(crate) rooms: Rooms,
}

impl FileGrants {
    /// Whether a grant for a file of this room still holds.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn is_grant_valid(&self, grant: Grant, room: RoomId) -> Result<bool, Error> {
        let Grant { user, device, basis } = grant;
        let (may_act, has_basis) =
            tokio::try_join!(self.device_may_act(user, device), self.has_basis(user, basis, room))?;
        Ok(may_act && has_basis)
    }

    async fn device_may_act(&self, user: UserId, device: DeviceId) -> Result<bool, Error> {
        match self.credentials.require_device(user, device).await {
            Ok(_) => {}
            Err(code @ ErrorCode::Unavailable) => {
                return Err(Error::new(code, "the database is not available"));
            }
            Err(_) => return Ok(false),
        }
        match owner_of(&*self.store, user).await? {
            Some(owner) => Ok(Issued::Bot(user).is_valid(&*self.store, owner).await?),
            None => Ok(true),
        }
    }

    async fn has_basis(&self, user: UserId, basis: Basis, room: RoomId) -> Result<bool, Error> {
        match basis {
            Basis::Report => {
                Ok(self.server_rights.permissions(user).await?.administration == Some(AdminRole::Full))
            }
            Basis::Room => match self.room_access.of(room, user).await {
                Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound => Ok(false),
                access => Ok(access?.may_read().is_ok()),
            },
        }
    }
}
