//! Requests of the server's administrators, and of backends. Servers of release `8844b0a6` neither understand them nor enforce their results, so they
//! are refused until all servers are updated.

use protocol::{Body, ErrorCode, Kind, Millis, RoomId, Seq, UserId, WriterId};
use store::members::RoomRecord;
use telemetry::TraceContext;

use super::Rooms;
use crate::{
    messages::{AdminCommand, NewEntry, RoomCommand},
    peers::ADMINISTRATION_MESSAGES,
    remote::rpc::{RoomRequest, RoomResponse, unknown_outcome},
    session::Refusal,
};

impl Rooms {
    /// Checks that all servers enforce what administrators decide.
    ///
    /// # Errors
    /// `conflict` while the cluster has a server of the previous release.
    pub fn require_updated_cluster(&self) -> Result<(), Refusal> {
        let is_updated =
            self.other_nodes().iter().all(|peer| self.context.remote.knows(*peer, ADMINISTRATION_MESSAGES));
        let outdated = || {
            Refusal::new(ErrorCode::Conflict, "this is possible once all servers of the cluster are updated")
        };
        is_updated.then_some(()).ok_or_else(outdated)
    }

    /// As [`Self::command`], for a caller who has checked that `by` may do this.
    ///
    /// # Errors
    /// The reason why the room was not changed.
    pub async fn administer(
        &self,
        room: RoomId,
        by: UserId,
        command: AdminCommand,
    ) -> Result<RoomRecord, Refusal> {
        self.require_updated_cluster()?;
        self.command(room, by, RoomCommand::Administer(command)).await
    }

    /// As [`Self::post`], for the backend of the room. A repeat gets the position of the first entry, whatever its content.
    ///
    /// # Errors
    /// The reason why the entry was not added.
    pub async fn post_for_backend(&self, room: RoomId, draft: NewEntry) -> Result<Seq, Refusal> {
        // A backend's listener skips an answer that is refused permanently, so this refusal has to be transient.
        self.require_updated_cluster()
            .map_err(|refusal| Refusal { code: ErrorCode::Unavailable, ..refusal })?;
        match self.request(room, RoomRequest::PostForBackend(draft)).await {
            Ok(RoomResponse::Posted(seq, _))
            | Err(Refusal { code: ErrorCode::Stored, seq: Some(seq), .. }) => Ok(seq),
            Ok(_) => Err(unknown_outcome()),
            Err(refusal) => Err(refusal),
        }
    }

    /// Deletes a message that was reported at this time, in any room.
    ///
    /// # Errors
    /// `not_found` if the message no longer exists.
    pub async fn delete_reported(
        &self,
        room: RoomId,
        seq: Seq,
        by: UserId,
        reported_at: Millis,
    ) -> Result<(), Refusal> {
        self.require_updated_cluster()?;
        let writer = WriterId::from_u128(self.context.environment.random.bits());
        let (kind, target, body, trace) = (Kind::Deletion, Some(seq), Body::empty(), TraceContext::NONE);
        let deletion = NewEntry { user: by, writer, n: 1, kind, target, body, trace };
        self.request(room, RoomRequest::DeleteReported { deletion, reported_at }).await.map(drop)
    }
}
