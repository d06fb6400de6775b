//! Requests of the server's administrators, and of backends.

use protocol::{Body, ErrorCode, Kind, Millis, RoomId, Seq, UserId};
use store::{records::request_writers::request_writer, traits::members::RoomRecord};
use telemetry::TraceContext;

use super::Rooms;
use crate::{
    imported::ImportBatch,
    message_hooks::HookCaller,
    messages::{AdminCommand, NewEntry, RoomCommand},
    remote::rpc::{RoomRequest, RoomResponse, unknown_outcome},
    session::Refusal,
};

impl Rooms {
    /// Sets what calls the backends' message hooks. Until then, messages that need one are refused. Only the first call has an effect.
    pub fn set_hook_caller(&self, caller: impl HookCaller + 'static) {
        let _ = self.context.hook_caller.set(Box::new(caller));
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
        self.command(room, by, RoomCommand::Administer(command)).await
    }

    /// As [`Self::post`], for the backend of the room. A repeat gets the position of the first entry, whatever its content.
    ///
    /// # Errors
    /// The reason why the entry was not added.
    pub async fn post_for_backend(&self, room: RoomId, draft: NewEntry) -> Result<Seq, Refusal> {
        match self.request(room, RoomRequest::PostForBackend(draft)).await {
            Ok(RoomResponse::Posted(seq, _))
            | Err(Refusal { code: ErrorCode::Stored, seq: Some(seq), .. }) => Ok(seq),
            Ok(_) => Err(unknown_outcome()),
            Err(refusal) => Err(refusal),
        }
    }

    /// Appends [imported](crate::imported) entries, and returns the position and the time of the last one.
    ///
    /// # Errors
    /// After any error, also a definite one, only the log tells which of the entries are stored.
    pub async fn import(&self, room: RoomId, batch: ImportBatch) -> Result<(Seq, Millis), Refusal> {
        match self.request(room, RoomRequest::Import(batch)).await? {
            RoomResponse::Posted(seq, at) => Ok((seq, at)),
            _ => Err(unknown_outcome()),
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
        let writer = request_writer(self.context.environment.random.bits());
        let (kind, target, body, trace) = (Kind::Deletion, Some(seq), Body::empty(), TraceContext::NONE);
        let deletion =
            NewEntry { user: by, writer, n: 1, kind, target, body, trace, seen: Default::default() };
        self.request(room, RoomRequest::DeleteReported { deletion, reported_at }).await.map(drop)
    }
}
