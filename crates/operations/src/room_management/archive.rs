//! Members archive a room and reopen it, but never one that an administrator of the server has archived.

use actors::rooms::{AdminCommand, is_group};
use protocol::{ErrorCode, RoomId, UserId, entry::Visibility};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::backends::BackendId,
    traits::{documents::Record, kinds::kind, members::RoomRecord},
};

use super::RoomManagement;
use crate::{audit::Action, error::Error, principal::SignedIn, room_access::RoomAccess};

/// Marks a room that a member has archived at some time. Rooms that administrators archived with version 0.2.0 have no lock, and are
/// recognised by the lack of this mark.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct OwnArchival {
    room: RoomId,
}

impl Record for OwnArchival {
    kind! {
        name: "own_archival", owner: Room, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("archive_locks"), archive: Omitted("who may make an archived room writable"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), 0)
    }
}

impl RoomManagement {
    /// Lets the administrators of a room undo the archival that an import is about to make.
    pub(crate) async fn allow_unarchiving(&self, room: RoomId) -> Result<(), Error> {
        Ok(self.store.records().create(&OwnArchival { room }).await.map(drop)?)
    }

    /// The agent of a backend's room may have left the company while it was closed.
    pub(crate) async fn change_archival(
        &self,
        room: RoomId,
        by: UserId,
        archived: bool,
    ) -> Result<RoomRecord, Error> {
        let record = self.rooms.administer(room, by, AdminCommand::SetArchived(archived)).await?;
        self.backend_events.tell_backend_if_unattended(&record, None, record.applied_seq.into()).await?;
        Ok(record)
    }

    /// Makes a room read-only or writable again, for a caller whose right to do so has been checked.
    pub async fn archive_as_member(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        archived: bool,
    ) -> Result<(), Error> {
        let (room, mark) = (access.id(), OwnArchival { room: access.id() });
        if access.room.visibility == Visibility::Direct || is_group(room) {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "direct rooms and group conversations can't be archived",
            ));
        }
        if access.room.archived == archived {
            return Ok(());
        }
        if archived {
            self.store.records().create(&mark).await?;
        } else {
            self.require_no_archive_lock(room).await?;
            // A backend archives its rooms without a mark.
            if BackendId::of_room(room).is_none()
                && self.store.records::<OwnArchival>().get(mark.key()).await?.is_none()
            {
                return Err(Error::new(
                    ErrorCode::Forbidden,
                    "an administrator of the server has archived this room",
                ));
            }
        }
        self.change_archival(room, caller.user, archived).await?;
        self.audit
            .record(caller.action(if archived { Action::RoomArchived } else { Action::RoomUnarchived }, room))
            .await;
        Ok(())
    }
}
