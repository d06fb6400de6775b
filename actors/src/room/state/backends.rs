//! What only a backend may do in its rooms.

use std::collections::BTreeMap;

use protocol::{ErrorCode, current::TRUSTED};
use serde::de::IgnoredAny;
use store::backends::BackendId;

use super::RoomState;
use crate::{messages::SendRequest, session::Refusal};

impl RoomState {
    /// Refuses the field `trusted` from anybody else.
    pub(super) fn check_trusted(&self, send: &SendRequest) -> Result<(), Refusal> {
        if send.is_from_backend || BackendId::of_room(self.id).is_none() {
            return Ok(());
        }
        // Parsed, because JSON has many spellings of a name.
        match send.entry.body.parse::<BTreeMap<String, IgnoredAny>>() {
            Ok(fields) if !fields.contains_key(TRUSTED) => Ok(()),
            Ok(_) | Err(_) => Err(Refusal::new(ErrorCode::Forbidden, "only the backend can write `trusted`")),
        }
    }
}
