//! What a program can wait for. No wait outlasts the client.

use protocol::{RoomId, Seq};

use super::Client;
use crate::{error::WaitError, events::Ending, record::Outcome, state::ClientState};

/// Each wait ends with an error when the client ends. While the server is only unreachable it goes on: set a deadline.
impl Client {
    /// Waits until the client is connected and identified.
    ///
    /// # Errors
    /// When the client has ended, or [the handshake is refused](WaitError::Handshake).
    pub async fn wait_connected(&self) -> Result<(), WaitError> {
        self.wait(|state| if state.is_connected() { Some(Ok(())) } else { refused(state).map(Err) }).await?
    }

    /// Waits until a room is open.
    ///
    /// # Errors
    /// As [`Self::wait_connected`], and when the server refuses the room or it is closed.
    pub async fn wait_live(&self, room: RoomId) -> Result<(), WaitError> {
        self.wait(|state| match state.closed_error(room).or_else(|| refused(state)) {
            Some(error) => Some(Err(error)),
            None => state.is_live(room).then_some(Ok(())),
        })
        .await?
    }

    /// Waits until every message has an answer, which may be a refusal.
    ///
    /// # Errors
    /// When the client has ended before.
    pub async fn wait_settled(&self) -> Result<(), Ending> {
        self.wait(|state| (state.unsettled() == 0).then_some(())).await
    }

    /// Waits until a message has an answer, and returns it.
    ///
    /// # Errors
    /// When the client has ended before. The message may be stored, or not; a queue file keeps it for the next client.
    ///
    /// # Panics
    /// When [`Self::send`] or [`Self::try_send`] has not returned this index.
    pub async fn wait_answered(&self, message: usize) -> Result<Outcome, Ending> {
        self.wait(|state| Some(state.record.messages[message].outcome).filter(|now| *now != Outcome::Open))
            .await
    }

    /// Waits until all entries of a room up to `seq` were received, those in gaps included.
    ///
    /// # Errors
    /// When the client has ended, or the room is closed before.
    pub async fn wait_caught_up(&self, room: RoomId, seq: Seq) -> Result<(), WaitError> {
        self.wait(|state| {
            if state.is_caught_up(room, seq) { Some(Ok(())) } else { state.closed_error(room).map(Err) }
        })
        .await?
    }

    /// Waits until the client has ended, and returns why.
    pub async fn ended(&self) -> Ending {
        self.shared.until(|state| state.ending()).await
    }

    /// Waits until `look` finds something, or the client has ended.
    pub(super) async fn wait<T>(
        &self,
        mut look: impl FnMut(&mut ClientState) -> Option<T>,
    ) -> Result<T, Ending> {
        self.shared.until(|state| look(state).map(Ok).or_else(|| state.ending().map(Err))).await
    }
}

fn refused(state: &ClientState) -> Option<WaitError> {
    let error = state.connect_error().filter(|_| state.ending().is_none())?;
    error.lasting_refusal().cloned().map(WaitError::Handshake)
}
