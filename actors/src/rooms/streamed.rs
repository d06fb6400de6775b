//! Requests about streamed messages.

use protocol::RoomId;

use super::Rooms;
use crate::{
    remote::rpc::{RoomRequest, RoomResponse, unknown_outcome},
    session::Refusal,
    streamed::{StreamedReply, StreamedRequest},
};

impl Rooms {
    /// Passes a request to the room.
    ///
    /// # Errors
    /// The room's refusal.
    pub async fn streamed(&self, room: RoomId, request: StreamedRequest) -> Result<StreamedReply, Refusal> {
        match self.request(room, RoomRequest::Streamed(request)).await? {
            RoomResponse::Streamed(reply) => Ok(reply),
            _ => Err(unknown_outcome()),
        }
    }

    /// The number of unfinished messages in the rooms of this node.
    pub fn unfinished_messages(&self) -> usize {
        self.context.unfinished.total()
    }
}
