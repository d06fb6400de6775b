//! Converts what webhooks and the programs of commands have sent.

use actors::session::Refusal;
use axum::body::Bytes;
use cards::{PayloadError, People, Person};
use operations::credentials::refusals::store_failed;
use protocol::RoomId;

use crate::context::RestContext;

impl RestContext {
    /// Converts a payload for a room. `convert` also returns whom the payload mentions: if anybody, it runs again with these users.
    pub(super) async fn convert_with_people<T: Send + 'static>(
        &self,
        room: RoomId,
        payload: Bytes,
        convert: impl FnOnce(&[u8], &People) -> Result<(T, Vec<Person>), PayloadError> + Clone + Send + 'static,
    ) -> Result<Result<T, PayloadError>, Refusal> {
        let first = convert.clone();
        let mut converted =
            self.convert(payload.clone(), move |payload| first(payload, &People::default())).await?;
        if let Ok((_, wanted)) = &mut converted
            && !wanted.is_empty()
        {
            let people =
                self.bots.mentioned_people(room, std::mem::take(wanted)).await.map_err(store_failed)?;
            converted = self.convert(payload, move |payload| convert(payload, &people)).await?;
        }
        Ok(converted.map(|(result, _)| result))
    }
}
